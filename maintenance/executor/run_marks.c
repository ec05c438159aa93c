#include "maintenance/executor/run_marks.h"

#include "base/uri.h"
#include "maintenance/storage/destructive.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define MARKS "progress"

/* The digits of a number, and the marks that one run removes. */
enum { DIGITS_MAX = 18, REMOVALS_MAX = 16 };

struct listing {
    struct hf_gc_files *files;
    char path[HF_GC_FILES_PATH_MAX];
    const char *store_id;
    bool has_file;
    uint64_t highest;
    uint64_t runs[REMOVALS_MAX];
    size_t count;
};

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct listing *l = arg;
    const size_t size = strlen(l->store_id);

    l->has_file |= entry->kind == HF_GC_FILE;
    if (strncmp(entry->path, l->store_id, size) != 0 || entry->path[size] != '.')
        return HF_OK;
    const char *number = entry->path + size + 1;
    const size_t digits = strspn(number, "0123456789");
    if (digits == 0 || digits > DIGITS_MAX || number[digits] != '\0')
        return HF_OK;
    const uint64_t run = strtoull(number, NULL, 10);
    l->highest = run > l->highest ? run : l->highest;
    if (l->count < REMOVALS_MAX)
        l->runs[l->count++] = run;
    return HF_OK;
}

/* Lists `.holdfast/<name>`, which may be missing. */
static enum hf_status list(const struct hf_run_marks *marks, const char *name, struct listing *out,
                           struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    *out = (struct listing){.store_id = marks->store_id};
    enum hf_status status = hf_gc_path(uri, err, "%.*s/.holdfast/%s",
                                       (int)hf_path_size(marks->uri, 0), marks->uri, name);
    if (status == HF_OK)
        status = hf_files_by_uri_find(marks->storages, uri, &out->files, out->path, err);
    if (status != HF_OK)
        return status;
    status = out->files->ops->list(out->files, out->path, false, on_entry, out, &why);
    return status == HF_OK || status == HF_NOT_FOUND ? HF_OK
                                                     : hf_error_set(err, status, "%s", why.text);
}

enum hf_status hf_run_marks_read(const struct hf_run_marks *marks, uint64_t *out,
                                 struct hf_error *err)
{
    struct listing l;
    enum hf_status status = list(marks, MARKS, &l, err);

    if (status == HF_OK)
        *out = l.highest;
    return status;
}

static enum hf_status path_of(const struct listing *l, uint64_t run, char out[HF_GC_FILES_PATH_MAX],
                              struct hf_error *err)
{
    return hf_gc_path(out, err, "%s/%s.%" PRIu64, l->path, l->store_id, run);
}

enum hf_status hf_run_marks_write(const struct hf_run_marks *marks, uint64_t run,
                                  struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct listing l;

    enum hf_status status = list(marks, "sources", &l, err);
    if (status != HF_OK || !l.has_file)
        return status;
    status = list(marks, MARKS, &l, err);
    if (status == HF_OK)
        status = path_of(&l, run, path, err);
    if (status == HF_OK)
        status = l.files->ops->create(l.files, path, (struct hf_bytes){0}, err);
    if (status != HF_OK && status != HF_EXISTS)
        return status;
    /* A mark holds no data, and does no harm if it remains. */
    for (size_t i = 0; i < l.count; i++) {
        if (l.runs[i] < run && path_of(&l, l.runs[i], path, NULL) == HF_OK)
            l.files->ops->destructive->remove(l.files, path, &(struct hf_error){0});
    }
    return HF_OK;
}
