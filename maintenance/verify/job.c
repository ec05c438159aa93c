/* Checks everything that a JobManager reads to recover a job. */
#include "backends/common/json_buf.h"
#include "base/quarantine_reason.h"
#include "maintenance/roots/checkpoint_object.h"
#include "maintenance/verify/check.h"

#include <string.h>

void hf_job_recovery_release(struct hf_job_recovery *job)
{
    json_decref(job->older_handles);
    json_decref(job->snapshots);
    json_decref(job->memory);
    *job = (struct hf_job_recovery){0};
}

const char *hf_job_recovery_keep(struct hf_job_recovery *job, struct hf_bytes bytes)
{
    json_t *copy = json_stringn_nocheck(bytes.size > 0 ? (const char *)bytes.data : "", bytes.size);

    if (job->memory == NULL)
        job->memory = json_array();
    if (json_array_append_new(job->memory, copy) == 0)
        return json_string_value(copy);
    hf_error_set(&job->obstacle, HF_NO_MEMORY, "out of memory");
    return NULL;
}

void hf_job_recovery_add_snapshot(struct hf_job_recovery *job, struct hf_bytes pointer)
{
    if (job->snapshots == NULL)
        job->snapshots = json_array();
    if (pointer.size == 0 || memchr(pointer.data, '/', pointer.size) == NULL ||
        json_array_size(job->snapshots) >= HF_VERIFY_SNAPSHOTS_MAX)
        return;
    if (json_array_append_new(job->snapshots,
                              json_stringn_nocheck((const char *)pointer.data, pointer.size)) != 0)
        hf_error_set(&job->obstacle, HF_NO_MEMORY, "out of memory");
}

const char *hf_verify_state_id(const json_t *properties, uint64_t completed_ms)
{
    return completed_ms != 0 ? hf_json_text(properties, "state_id") : "";
}

void hf_job_recovery_set_entry(struct hf_job_recovery *job, const json_t *entry,
                               const json_t *lists)
{
    static const char *const names[] = {"discards", "checkpoints"};
    const char *state_id = hf_verify_state_id(json_object_get(entry, "properties"),
                                              (uint64_t)hf_json_int(entry, "completed_ms"));
    const json_t *other;
    size_t i;

    job->checkpoint_id = (uint64_t)hf_json_int(entry, "id");
    job->is_checkpoint_zero = job->checkpoint_id == 0;
    job->checkpoint = hf_job_recovery_keep(job, HF_BYTES_OF_STRING(hf_json_text(entry, "pointer")));
    job->object = hf_job_recovery_keep(job, HF_BYTES_OF_STRING(hf_checkpoint_object(entry)));
    job->state_id = hf_job_recovery_keep(job, HF_BYTES_OF_STRING(state_id));
    job->lacks_metadata = hf_json_text(entry, "inline")[0] == '\0';
    for (size_t k = 0; k < HF_COUNT_OF(names); k++) {
        json_array_foreach(json_object_get(lists, names[k]), i, other)
            hf_job_recovery_add_snapshot(job, HF_BYTES_OF_STRING(hf_json_text(other, "pointer")));
    }
}

/* The JobManager parses the newest handle like the others. Only the tasks read the state files. */
void hf_job_recovery_omit_state(struct hf_job_recovery *job)
{
    json_t *handles = job->older_handles != NULL ? json_copy(job->older_handles) : json_array();

    json_decref(job->older_handles);
    job->older_handles = handles;
    if (handles == NULL ||
        (job->handle_uri != NULL && job->handle_uri[0] != '\0' &&
         json_array_append_new(handles, json_string_nocheck(job->handle_uri)) != 0))
        hf_error_set(&job->obstacle, HF_NO_MEMORY, "out of memory");
    job->handle_uri = NULL;
}

/* The plugin's reason begins with the cause and ends with the remedy, so its middle is omitted. */
void hf_job_recovery_quarantine(struct hf_job_recovery *job, const char *reason)
{
    enum { HEAD = 220, TAIL = 220 };
    size_t size = strlen(reason);
    const char *remedy = strstr(reason, ". ");

    if (hf_quarantine_is_for_start_check(reason) && remedy != NULL) {
        hf_error_set(&job->obstacle, HF_CORRUPT, "%.*s, so the last JobManager did not start it",
                     (int)(remedy - reason), reason);
        job->note = hf_job_recovery_keep(job, HF_BYTES_OF_STRING(remedy + 2));
        return;
    }
    if (size <= HEAD + TAIL) {
        hf_error_set(&job->obstacle, HF_CORRUPT, "the job graph is quarantined: %s", reason);
        return;
    }
    const char *cut = reason + HEAD;
    const char *tail = reason + size - TAIL;
    while (cut > reason && (*cut & 0xc0) == 0x80)
        cut--;
    while ((*tail & 0xc0) == 0x80)
        tail++;
    hf_error_set(&job->obstacle, HF_CORRUPT, "the job graph is quarantined: %.*s…%s",
                 (int)(cut - reason), reason, tail);
}

static bool is_given(const char *text)
{
    return text != NULL && text[0] != '\0';
}

/* Flink uses the restore path only until the job has a checkpoint. */
static void check_start(struct hf_check *c, const struct hf_graph_file *graph)
{
    if (graph->is_restore_path_unknown)
        hf_check_problem(c, HF_NOT_CHECKED, "",
                         "the restore path in the job graph was not checked (limits "
                         "HF_JAVA_OUTLINE_ELEMENT_BYTES and HF_GC_FILES_PATH_MAX)");
    else if (graph->restore_path[0] != '\0')
        hf_check_restore_path(c, graph->restore_path);
    else if (!hf_quarantine_is_refusal(c->out->reason.text))
        hf_check_note(c, "the job has no checkpoint, and would start with empty state");
}

static void notes_add(struct hf_check *c, const char *text)
{
    while (is_given(text)) {
        const char *next = strstr(text, ". To ");
        hf_check_note(c, "%.*s", (int)(next != NULL ? (size_t)(next - text) : strlen(text)), text);
        text = next != NULL ? next + 2 : NULL;
    }
}

void hf_verify_job(struct hf_verifier *verifier, const struct hf_job_recovery *job,
                   struct hf_verification *out)
{
    bool has_graph = job->graph.size > 0 || is_given(job->graph_uri);
    bool has_checkpoint =
        hf_check_has_id(job) || is_given(job->handle_uri) || is_given(job->checkpoint);
    struct hf_graph_file graph;
    struct hf_check c;
    const json_t *uri;
    size_t i;

    if (!hf_check_begin(&c, verifier, out))
        return;
    c.part = has_graph && !hf_quarantine_is_for_start_check(job->obstacle.text)
                 ? HF_VERIFY_CHECKPOINT
                 : HF_VERIFY_GRAPH;
    if (job->obstacle.status != HF_OK)
        hf_check_problem(&c,
                         job->obstacle.status == HF_CORRUPT ? HF_NOT_RESTORABLE : HF_NOT_CHECKED,
                         "", "%s", job->obstacle.text);
    notes_add(&c, job->note);
    /* Such a finding also explains missing JARs, and no older checkpoint avoids it. */
    c.part = HF_VERIFY_GRAPH;
    if (job->obstacle.status != HF_CORRUPT)
        hf_check_newer_state(&c, job);
    /* The checkpoint comes first, because a running job soon replaces it. */
    c.part = HF_VERIFY_CHECKPOINT;
    out->checkpoint_id = job->checkpoint_id;
    out->has_checkpoint_id = hf_check_has_id(job);
    if (is_given(job->handle_uri))
        hf_check_handle(&c, job);
    else if (is_given(job->object) || is_given(job->checkpoint))
        hf_check_entry(&c, job);
    if (has_graph && hf_check_graph(&c, job, &graph) && !has_checkpoint) {
        c.part = HF_VERIFY_CHECKPOINT;
        check_start(&c, &graph);
    }
    if (!has_graph && !has_checkpoint && out->verdict == HF_RESTORABLE)
        hf_check_problem(&c, HF_NOT_CHECKED, "", "the job has no job graph and no checkpoint");
    c.part = HF_VERIFY_OLDER_HANDLE;
    json_array_foreach(job->older_handles, i, uri)
        hf_check_older_handle(&c, json_string_value(uri));
    if (out->verdict == HF_NOT_RESTORABLE && out->part == HF_VERIFY_OLDER_HANDLE)
        hf_check_note(&c,
                      "Flink reads the files of all retained checkpoints at recovery; `holdfast "
                      "repair` removes the pointer to the older checkpoint");
}
