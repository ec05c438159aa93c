#include "maintenance/migrate/job_start.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "gc/formats/java.h"

#include <stdio.h>
#include <string.h>

/* Flink accepts a checkpoint's directory, with or without a final slash, or its _metadata. */
static void set_directory(struct hf_job_start *start, struct hf_bytes path)
{
    static const char name[] = "/_metadata";
    size_t size = path.size;

    if (size >= sizeof name - 1 &&
        memcmp(path.data + size - (sizeof name - 1), name, sizeof name - 1) == 0)
        size -= sizeof name - 1;
    while (size > 0 && path.data[size - 1] == '/')
        size--;
    if (size >= sizeof start->directory - sizeof name)
        hf_error_set(&start->not_checked, HF_TOO_LARGE, "the path is too long");
    else
        snprintf(start->directory, sizeof start->directory, "%.*s", (int)size,
                 (const char *)path.data);
}

static void read_graph(struct hf_bytes graph, struct hf_job_start *start)
{
    struct hf_java_stream *stream = NULL;

    if (hf_java_read(graph, &stream, &start->not_checked) != HF_OK)
        return;
    const struct hf_java *settings = hf_java_child(
        hf_java_count(stream) == 1 ? hf_java_at(stream, 0) : NULL, "savepointRestoreSettings");
    const struct hf_java *path = hf_java_child(settings, "restorePath");
    const char *field =
        hf_java_field(settings, "restoreMode") != NULL ? "restoreMode" : "recoveryClaimMode";
    const struct hf_java *mode = hf_java_child(settings, field);

    if (hf_java_field(settings, "restorePath") == NULL)
        hf_error_set(&start->not_checked, HF_INVALID,
                     "the job graph has no known restore settings");
    else
        start->predates_claim_mode = hf_java_field(settings, field) == NULL;
    if (path != NULL && path->kind == HF_JAVA_STRING && !HF_MUTANT(migrate_no_restore_path))
        set_directory(start, path->text);
    start->is_claimed = mode != NULL && hf_bytes_equal(mode->text, HF_BYTES_OF_STRING("CLAIM"));
    hf_java_stream_free(stream);
}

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
        read_graph(hf_buf_bytes(&graph), out);
    }
    if (newest != NULL) {
        out->not_checked = (struct hf_error){0};
        snprintf(out->directory, sizeof out->directory, "%s", hf_json_text(newest, "pointer"));
        out->is_claimed = is_claimed(json_object_get(newest, "properties"));
    }
    return HF_OK;
}
