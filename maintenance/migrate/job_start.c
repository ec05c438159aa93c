#include "maintenance/migrate/job_start.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "maintenance/migrate/archived_checkpoint.h"

#include <stdio.h>
#include <string.h>

/* A checkpoint that was restored in LEGACY mode is not marked as unclaimed, but Flink does not
 * discard it either. */
static bool is_claimed(const json_t *properties)
{
    const json_t *discard_on = json_object_get(properties, "discard_on");
    const json_t *event;
    bool is_discarded = !json_is_array(discard_on);
    size_t i;

    json_array_foreach(discard_on, i, event)
    {
        is_discarded = is_discarded ||
                       (json_is_string(event) && strcmp(json_string_value(event), "subsumed") == 0);
    }
    return (is_discarded && !json_is_true(json_object_get(properties, "unclaimed"))) ||
           HF_MUTANT(migrate_always_claims);
}

enum hf_status hf_job_start_read(const struct hf_archive *archive, const json_t *job,
                                 struct hf_job_start *out, struct hf_error *err)
{
    const json_t *checkpoints = json_object_get(job, "checkpoints");
    const json_t *newest = json_array_get(checkpoints, json_array_size(checkpoints) - 1);
    hf_auto_buf struct hf_buf graph = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);

    *out = (struct hf_job_start){0};
    if (json_is_integer(json_object_get(job, "plan"))) {
        const json_t *ref = json_array_get(json_object_get(archive->manifest, "files"),
                                           (size_t)hf_json_int(job, "plan"));
        enum hf_status status = hf_archive_file(archive, ref, &graph, err);
        if (status != HF_OK)
            return status;
        hf_job_start_of_graph(hf_buf_bytes(&graph), out);
    }
    if (newest != NULL) {
        out->not_checked = (struct hf_error){0};
        snprintf(out->directory, sizeof out->directory, "%s", hf_archived_directory(newest));
        out->is_claimed = is_claimed(json_object_get(newest, "properties"));
    }
    return HF_OK;
}
