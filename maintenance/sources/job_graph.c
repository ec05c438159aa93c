#include "maintenance/sources/job_graph.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/java_text.h"

#include <stdio.h>
#include <string.h>

static void set_directory(struct hf_job_start *start, struct hf_bytes path)
{
    path = hf_restore_directory(path);
    if (path.size >= sizeof start->directory - sizeof "/_metadata")
        hf_error_set(&start->not_checked, HF_TOO_LARGE, "the path is too long");
    else
        snprintf(start->directory, sizeof start->directory, "%.*s", (int)path.size,
                 (const char *)path.data);
}

bool hf_restore_path_of_graph(struct hf_bytes graph, char **out)
{
    struct hf_java_stream *stream = NULL;
    struct hf_error ignored;
    struct hf_bytes uri = HF_BYTES_OF_STRING("");

    *out = NULL;
    if (hf_bytes_start_with(graph, HF_BYTES_OF_STRING("\xac\xed"))) {
        enum hf_status status = hf_java_read(graph, &stream, &ignored);
        if (status != HF_OK)
            return status != HF_NO_MEMORY;
        const struct hf_java *top = hf_java_count(stream) > 0 ? hf_java_at(stream, 0) : NULL;
        const struct hf_java *path =
            hf_java_child(hf_java_child(top, "savepointRestoreSettings"), "restorePath");
        if (path != NULL && path->kind == HF_JAVA_STRING)
            uri = path->text;
    }
    *out = hf_strndup(uri.data, uri.size);
    if (*out != NULL)
        hf_modified_utf8_decode(*out);
    hf_java_stream_free(stream);
    return *out != NULL;
}

void hf_job_start_of_graph(struct hf_bytes graph, struct hf_job_start *start)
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
    hf_modified_utf8_decode(start->directory);
    start->is_claimed = mode != NULL && hf_bytes_equal(mode->text, HF_BYTES_OF_STRING("CLAIM"));
    hf_java_stream_free(stream);
}

/* A map is written as keys and values in turn. A value that the stream has written before is only a
 * reference, and is not found. */
void hf_savepoint_directory_of_graph(struct hf_bytes graph, char out[HF_GC_FILES_PATH_MAX])
{
    struct hf_java_stream *stream = NULL;
    struct hf_error ignored;

    out[0] = '\0';
    if (hf_java_read(graph, &stream, &ignored) != HF_OK)
        return;
    const struct hf_java_list *strings = &hf_java_places(stream)->strings;
    for (size_t i = 1; i < strings->count && out[0] == '\0'; i++) {
        const struct hf_bytes key = strings->items[i - 1]->text;
        if ((hf_bytes_equal(key, HF_BYTES_OF_STRING("execution.checkpointing.savepoint-dir")) ||
             hf_bytes_equal(key, HF_BYTES_OF_STRING("state.savepoints.dir"))) &&
            (!hf_bytes_text(strings->items[i]->text, out, HF_GC_FILES_PATH_MAX) ||
             strchr(out, '/') == NULL))
            out[0] = '\0';
    }
    hf_modified_utf8_decode(out);
    hf_java_stream_free(stream);
}
