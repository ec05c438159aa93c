#include "maintenance/verify/running_job.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/quarantine_reason.h"
#include "base/text.h"
#include "loop/clock.h"
#include "maintenance/verify/check.h"

#include <string.h>

#define TOO_FAST "the job replaces its checkpoints faster than they are checked"

static void recovery_set(struct hf_job_recovery *recovery, const struct hf_retained *c)
{
    recovery->checkpoint_id = c->id;
    recovery->is_checkpoint_zero = c->id == 0;
    recovery->handle_uri = c->is_handle ? c->uri : NULL;
    recovery->checkpoint = c->is_handle ? NULL : c->uri;
    recovery->object = c->object;
    recovery->state_id = c->state_id;
    recovery->lacks_metadata = c->lacks_metadata;
}

static void retained_add(struct hf_running_job *job, const struct hf_retained *c)
{
    struct hf_retained *list = job->retained;

    if (c->uri == NULL || (job->count == HF_VERIFY_RETAINED_MAX && c->id < list[0].id))
        return;
    if (job->count == HF_VERIFY_RETAINED_MAX)
        memmove(list, list + 1, --job->count * sizeof *list);
    size_t at = job->count++;
    for (; at > 0 && list[at - 1].id > c->id; at--)
        list[at] = list[at - 1];
    list[at] = *c;
    if (at + 1 == job->count)
        recovery_set(&job->recovery, c);
}

void hf_running_job_add(struct hf_running_job *job, uint64_t id, uint64_t completed_ms,
                        bool is_handle, struct hf_bytes uri)
{
    retained_add(job, &(struct hf_retained){.id = id,
                                            .completed_ms = completed_ms,
                                            .is_handle = is_handle,
                                            .uri = hf_job_recovery_keep(&job->recovery, uri)});
}

void hf_running_job_add_entry(struct hf_running_job *job, uint64_t id, uint64_t completed_ms,
                              struct hf_bytes pointer, struct hf_bytes properties, bool has_inline)
{
    struct hf_retained c = {.id = id, .completed_ms = completed_ms, .lacks_metadata = !has_inline};
    json_auto_t *parsed = properties.size > 0
                              ? json_loadb((const char *)properties.data, properties.size, 0, NULL)
                              : json_object();

    if (parsed == NULL) {
        hf_error_set(&job->recovery.obstacle, HF_NO_MEMORY, "out of memory");
        return;
    }
    c.uri = hf_job_recovery_keep(&job->recovery, pointer);
    c.object =
        hf_job_recovery_keep(&job->recovery, HF_BYTES_OF_STRING(hf_json_text(parsed, "object")));
    c.state_id = hf_job_recovery_keep(&job->recovery,
                                      HF_BYTES_OF_STRING(hf_verify_state_id(parsed, completed_ms)));
    retained_add(job, &c);
}

/* ---------------------------------------------------------------------------- verdicts */

void hf_job_verdict_set(struct hf_job_verdict *v, enum hf_restorability verdict, const char *format,
                        ...)
{
    struct hf_error reason;
    va_list args;

    va_start(args, format);
    hf_error_vset(&reason, HF_INVALID, format, args);
    va_end(args);
    hf_free(v->reason);
    v->reason = hf_strdup(reason.text);
    v->verdict = verdict;
    v->is_suspected = false;
}

static json_t *checkpoint_json(const struct hf_job_checkpoint *c)
{
    if (c->path == NULL)
        return json_null();
    return json_pack("{s:I, s:s, s:I}", "id", (json_int_t)c->id, "path", c->path, "completed_ms",
                     (json_int_t)c->completed_ms);
}

json_t *hf_job_verdict_json(const struct hf_job_verdict *v, uint64_t checked_ms)
{
    return json_pack("{s:s, s:s, s:I, s:o, s:o}", "verdict", hf_restorability_name(v->verdict),
                     "reason", hf_text_or(v->reason, ""), "checked_ms", (json_int_t)checked_ms,
                     "checkpoint", checkpoint_json(&v->checkpoint), "last_restorable",
                     checkpoint_json(&v->last_restorable));
}

void hf_job_verdict_release(struct hf_job_verdict *v)
{
    hf_free(v->reason);
    hf_free(v->blocks);
    hf_free(v->checkpoint.path);
    hf_free(v->last_restorable.path);
    *v = (struct hf_job_verdict){.reason = NULL};
}

/* `retained` is NULL for the restore path of a job graph. */
static void checkpoint_set(struct hf_job_checkpoint *c, const struct hf_retained *retained,
                           const struct hf_verification *v)
{
    if (retained == NULL && v->directory[0] == '\0')
        return;
    c->id = retained != NULL ? retained->id : v->checkpoint_id;
    c->completed_ms =
        retained != NULL && retained->completed_ms != 0 ? retained->completed_ms : v->completed_ms;
    c->path = hf_strdup(v->directory);
    if (c->path != NULL)
        hf_text_mend(c->path);
}

/* ---------------------------------------------------------------------------- suspects */

static void suspects_forget(struct hf_job_history *history)
{
    hf_free(history->suspects);
    history->suspects = NULL;
    history->count = 0;
}

void hf_job_history_release(struct hf_job_history *history)
{
    suspects_forget(history);
    json_decref(history->blobs);
    history->blobs = NULL;
}

static const struct hf_suspect *suspect_find(const struct hf_suspect *list, size_t count,
                                             uint64_t path)
{
    for (size_t i = 0; i < count; i++) {
        if (list[i].path == path)
            return &list[i];
    }
    return NULL;
}

/* Makes the faults of `v` suspects, and returns a confirmed one, or NULL. That fault becomes the
 * reason of `v`. Earlier suspects stay as far as there is room, because this attempt may have ended
 * at a subsumed `_metadata`. */
static const json_t *fault_confirm(struct hf_job_history *history, struct hf_verification *v,
                                   uint64_t known_at)
{
    size_t room = json_array_size(v->problems) + history->count;
    struct hf_suspect *list = hf_calloc(room, sizeof *list);
    const json_t *confirmed = NULL;
    uint64_t culprit = v->culprit;
    const json_t *problem;
    uint64_t now = hf_clock_now_ms();
    size_t count = 0;
    size_t i;

    if (list == NULL)
        return NULL;
    json_array_foreach(v->problems, i, problem)
    {
        const char *path = hf_json_text(problem, "path");
        uint64_t hash = hf_text_hash(HF_TEXT_HASH, path, strlen(path));
        if (strcmp(hf_json_text(problem, "verdict"), hf_restorability_name(HF_NOT_RESTORABLE)) != 0)
            continue;
        const struct hf_suspect *known = suspect_find(history->suspects, history->count, hash);
        if (known != NULL && known->found_at <= known_at &&
            (confirmed == NULL || (hash == v->culprit && culprit != hash))) {
            confirmed = problem;
            culprit = hash;
        }
        list[count++] = (struct hf_suspect){hash, known != NULL ? known->found_at : now};
    }
    size_t current = count;
    for (i = 0; i < history->count && count < HF_VERIFY_SUSPECTS_MAX; i++) {
        if (suspect_find(list, current, history->suspects[i].path) == NULL)
            list[count++] = history->suspects[i];
    }
    hf_free(history->suspects);
    history->suspects = list;
    history->count = count;
    if (culprit != v->culprit)
        hf_check_reason(v, HF_NOT_RESTORABLE, hf_json_text(confirmed, "path"),
                        hf_json_text(confirmed, "problem"));
    return confirmed;
}

/* ---------------------------------------------------------------------------- an attempt */

/* Searches the first `count` checkpoints, newest first. */
static void restorable_find(struct hf_verifier *verifier, const struct hf_running_job *job,
                            size_t count, struct hf_job_checkpoint *out)
{
    struct hf_verification v;

    while (count-- > 0 && out->path == NULL) {
        const struct hf_retained *c = &job->retained[count];
        struct hf_job_recovery one = {.job = job->recovery.job,
                                      .snapshots = job->recovery.snapshots};
        recovery_set(&one, c);
        hf_verify_job(verifier, &one, &v);
        if (v.verdict == HF_RESTORABLE)
            checkpoint_set(out, c, &v);
        hf_verification_release(&v);
    }
}

/* A JobManager on Flink's own HA exits if it cannot start one of the jobs that have a graph. */
static void blockage_find(struct hf_verifier *verifier, const struct hf_job_recovery *job,
                          uint64_t known_at, struct hf_job_history *history,
                          struct hf_job_verdict *out)
{
    struct hf_job_recovery startup = *job;
    struct hf_verification v;
    struct hf_error text;

    if (job->graph_uri == NULL)
        return;
    startup.obstacle.status = HF_OK;
    json_incref(startup.older_handles);
    hf_job_recovery_omit_state(&startup);
    hf_verify_job(verifier, &startup, &v);
    out->is_suspected =
        v.verdict == HF_NOT_RESTORABLE && fault_confirm(history, &v, known_at) == NULL;
    if (v.verdict == HF_NOT_RESTORABLE && !out->is_suspected) {
        hf_error_set(&text, HF_CORRUPT, HF_VERIFY_BLOCKED, job->job, v.reason.text);
        out->blocks = hf_strdup(text.text);
    }
    hf_verification_release(&v);
    json_decref(startup.older_handles);
}

void hf_running_job_verify(struct hf_files_by_uri *places, const struct hf_running_job *job,
                           uint64_t known_at, struct hf_job_history *history,
                           struct hf_job_verdict *out)
{
    const struct hf_retained *newest = job->count > 0 ? &job->retained[job->count - 1] : NULL;
    struct hf_verifier *verifier = hf_verifier_new(places);
    struct hf_verification v;

    if (history->blobs == NULL)
        history->blobs = json_object();
    hf_verifier_set_blob_cache(verifier, history->blobs);
    hf_verify_job(verifier, &job->recovery, &v);
    checkpoint_set(&out->checkpoint, newest, &v);
    const json_t *fault =
        v.verdict == HF_NOT_RESTORABLE ? fault_confirm(history, &v, known_at) : NULL;
    if (v.verdict == HF_RESTORABLE) {
        out->verdict = HF_RESTORABLE;
        checkpoint_set(&out->last_restorable, newest, &v);
        suspects_forget(history);
    } else if (v.verdict == HF_NOT_CHECKED) {
        hf_job_verdict_set(out, HF_NOT_CHECKED, "%s", v.reason.text);
    } else if (fault == NULL) {
        hf_job_verdict_set(out, HF_NOT_CHECKED, TOO_FAST);
        out->is_suspected = true;
    } else {
        const char *path = hf_json_text(fault, "path");
        hf_job_verdict_set(out, HF_NOT_RESTORABLE, "%s", v.reason.text);
        bool skips_newest = newest != NULL && v.part == HF_VERIFY_CHECKPOINT && path[0] != '\0';
        /* The checkpoints of such a job may be outdated, even if they are complete. */
        if (!hf_quarantine_is_for_start_check(v.reason.text))
            restorable_find(verifier, job, job->count - skips_newest, &out->last_restorable);
        blockage_find(verifier, &job->recovery, known_at, history, out);
    }
    hf_verification_release(&v);
    hf_verifier_free(verifier);
}

/* ---------------------------------------------------------------------------- all attempts */

static bool is_unchanged(const struct hf_job_recovery *a, const struct hf_job_recovery *b)
{
    return a->checkpoint_id == b->checkpoint_id && hf_bytes_equal(a->graph, b->graph) &&
           strcmp(hf_text_or(a->checkpoint, ""), hf_text_or(b->checkpoint, "")) == 0 &&
           strcmp(hf_text_or(a->object, ""), hf_text_or(b->object, "")) == 0 &&
           strcmp(hf_text_or(a->handle_uri, ""), hf_text_or(b->handle_uri, "")) == 0 &&
           strcmp(hf_text_or(a->graph_uri, ""), hf_text_or(b->graph_uri, "")) == 0 &&
           json_array_size(a->older_handles) == json_array_size(b->older_handles);
}

/* Unchanged HA metadata confirms a fault at once, which saves the second attempt. */
void hf_verify_live_job(struct hf_verifier *verifier, const struct hf_job_recovery *job,
                        hf_job_loader reload, void *arg, struct hf_verification *out)
{
    struct hf_job_history history = {0};
    struct hf_job_recovery newer = {0};
    struct hf_error why = {0};
    struct hf_check c;

    hf_verify_job(verifier, job, out);
    for (int attempt = 1;
         out->verdict == HF_NOT_RESTORABLE && fault_confirm(&history, out, UINT64_MAX) == NULL;
         attempt++) {
        struct hf_job_recovery now = {0};

        why.status = reload(arg, &now, &why);
        bool is_confirmed = why.status == HF_OK && is_unchanged(job, &now);
        hf_job_recovery_release(&newer);
        newer = now;
        job = &newer;
        if (why.status == HF_OK && !is_confirmed && attempt == HF_VERIFY_ATTEMPTS_MAX)
            hf_error_set(&why, HF_UNAVAILABLE, TOO_FAST);
        if (is_confirmed || why.status != HF_OK)
            break;
        hf_verification_release(out);
        hf_verify_job(verifier, job, out);
    }
    hf_job_recovery_release(&newer);
    hf_job_history_release(&history);
    if (why.status == HF_OK)
        return;
    hf_verification_release(out);
    if (hf_check_begin(&c, verifier, out))
        hf_check_problem(&c, HF_NOT_CHECKED, "", "the job may have changed during the check: %s",
                         why.text);
}
