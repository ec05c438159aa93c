#include "cli/service/backup_contents.h"

#include "base/date.h"
#include "base/text.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>

const char *hf_backup_date(uint64_t ms, char out[HF_BACKUP_DATE_SIZE])
{
    return hf_date_text(ms, "%Y-%m-%d %H:%M:%S UTC", out, HF_BACKUP_DATE_SIZE);
}

json_t *hf_backup_path_json(const char *path)
{
    char text[3 * PATH_MAX];
    json_t *as_it_is = json_string(path);

    return as_it_is != NULL ? as_it_is : json_string(hf_text_show(path, text, sizeof text));
}

enum hf_status hf_backup_open(const char *path, FILE **out_file, struct hf_backup_file *out,
                              struct hf_error *err)
{
    *out = (struct hf_backup_file){0};
    *out_file = fopen(path, "re");
    if (*out_file == NULL)
        return hf_error_set(err, errno == ENOENT ? HF_NOT_FOUND : HF_UNAVAILABLE, "%.300s: %s",
                            path, strerror(errno));
    enum hf_status status = hf_backup_file_read(*out_file, out, err);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "%.300s", path);
}

json_t *hf_backup_json(const char *path, const struct hf_backup_file *b)
{
    const struct hf_backup_counts *counts = &b->counts;
    char id[2 * HF_ID_SIZE + 1];

    hf_hex_encode(b->head.store_id.bytes, HF_ID_SIZE, id);
    return json_pack("{s:o, s:I, s:I, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "file",
                     hf_backup_path_json(path), "bytes", (json_int_t)b->bytes, "taken_ms",
                     (json_int_t)b->taken_ms, "version", b->by, "store_id", id, "epoch",
                     (json_int_t)b->head.at.epoch, "revision", (json_int_t)b->head.revision,
                     "clusters", (json_int_t)counts->clusters, "jobs", (json_int_t)counts->jobs,
                     "checkpoints", (json_int_t)counts->checkpoints, "trash",
                     (json_int_t)counts->trash, "nodes", (json_int_t)counts->nodes, "unusable",
                     (json_int_t)b->unusable);
}

void hf_backup_warn_unusable(const struct hf_backup_file *b)
{
    if (b->unusable > 0)
        hf_cli_print(stderr,
                     "holdfast: %" PRIu64
                     " job graph(s) were lost or corrupt in the store before "
                     "the backup, for example %s\n",
                     b->unusable, b->example);
}
