/* The roots of all named sources decide which files are needed. They are loaded before the
 * directories are listed: a checkpoint that the roots lack is then newer than the roots, and its files
 * are young or referenced by an older checkpoint. */
#include "maintenance/request/request.h"

#include "backends/common/json_buf.h"
#include "maintenance/roots/recorded_sources.h"
#include "maintenance/sweep/target_roots.h"
#include "maintenance/sweep/unlisted.h"

#include <stdio.h>
#include <string.h>

enum { HOUR_MS = 60 * 60 * 1000 };

static enum hf_status add_directories(const struct hf_gc_request *request,
                                      struct hf_gc_target *target, struct hf_error *err)
{
    const struct hf_job_owner *owner = request->owner;
    struct hf_gc_entry entry;

    if (request->directory == NULL && owner->directory[0] == '\0')
        return hf_error_set(err, owner->no_directory.status, "%s", owner->no_directory.text);
    enum hf_status status = request->add_directory(
        request->arg, target, request->directory != NULL ? request->directory : owner->directory,
        err);
    if (status == HF_OK)
        status = target->sweep.files->ops->stat(target->sweep.files, target->roots[0], &entry, err);
    for (size_t i = 0; status == HF_OK && i < request->changelog_count; i++)
        status =
            request->add_directory(request->arg, target, request->changelog_directories[i], err);
    for (size_t i = 0; status == HF_OK && i < request->also_count; i++)
        status = hf_gc_target_also(target, request->also[i], err);
    return status;
}

/* ---------------------------------------------------------------------------- the roots */

static bool has_root(const struct hf_roots *roots, const struct hf_root *root)
{
    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *other = &roots->at[i];
        if (other->kind == root->kind && strcmp(other->cluster, root->cluster) == 0 &&
            strcmp(other->job, root->job) == 0 &&
            (root->kind != HF_ROOT_BORROWER || strcmp(other->uri, root->uri) == 0))
            return true;
    }
    return false;
}

/* The loaded roots are the more recent ones, so a job that they contain is left as it is. */
static void add_missing(struct hf_roots *roots, const struct hf_roots *more)
{
    const size_t loaded = roots->count;

    for (size_t i = 0; i < more->count; i++) {
        if (!has_root(&(struct hf_roots){.at = roots->at, .count = loaded}, &more->at[i]))
            hf_roots_add(roots, &more->at[i]);
    }
    if (more->incomplete.status != HF_OK)
        hf_roots_fail(roots, more->incomplete.status, "%s", more->incomplete.text);
}

/* The minimum age is an hour, or a day if neither the owner nor the user gives the job's state.
 * TaskManagers' files need seven times that, because a checkpoint may reference them hours after they
 * were written. The storage's clock may differ from this one by as much as the minimum age. */
static void take_settings(const struct hf_gc_request *request, struct hf_gc_settings *s)
{
    const bool is_known = request->owner->state != HF_GC_UNKNOWN || request->is_ended;

    s->state = request->owner->state;
    s->restarted_ms = request->owner->restarted_ms;
    s->now_ms = hf_clock_wall_ms();
    s->min_age_ms = request->has_min_age ? request->min_age_ms : is_known ? HOUR_MS : 24 * HOUR_MS;
    s->task_owned_age_ms = 7 * s->min_age_ms;
}

/* An older daemon reports no limit. Without any time, the limit covers no file. */
static uint64_t written_by(const json_t *discard)
{
    static const char *const fields[] = {"written_by_ms", "completed_ms", "started_ms"};

    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        if (hf_json_int(discard, fields[i]) > 0)
            return (uint64_t)hf_json_int(discard, fields[i]);
    }
    return 1;
}

/* Checkpoints whose deletion Flink has begun and not reported as finished. */
static enum hf_status take_discards(struct hf_gc_target *target, const json_t *discards,
                                    struct hf_error *err)
{
    enum hf_status status = HF_OK;
    const json_t *entry;
    size_t i;

    json_array_foreach(discards, i, entry)
    {
        struct hf_gc_discard discard = {
            .uri = hf_json_text(entry, "pointer"),
            .written_by_ms = written_by(entry),
            .state_id = hf_json_text(json_object_get(entry, "properties"), "state_id")};
        if (status == HF_OK)
            status = hf_gc_target_add_discard(target, &discard, err);
    }
    return status;
}

static enum hf_status fill(const struct hf_gc_request *request, struct hf_gc_evidence *evidence,
                           struct hf_gc_target *target, struct hf_error *err)
{
    const struct hf_job_owner *owner = request->owner;
    const struct hf_gc_target_facts facts = {
        .roots = &evidence->roots,
        .source = owner->source,
        .cluster = owner->source != NULL ? owner->cluster : NULL,
        .job = owner->job,
        .registered_uri = owner->directory[0] != '\0' ? owner->directory : NULL,
        .is_unclaimed = request->is_unclaimed,
        .stored = evidence->stored,
        .registrations = evidence->registrations,
        .storages = &evidence->storages,
        .cache = evidence->cache,
    };

    add_missing(&evidence->roots, &owner->roots);
    /* The daemon has already rejected a job that is not the cluster's. */
    if (owner->source != NULL && strcmp(owner->source, "holdfast") != 0 &&
        hf_gc_check_owner(&evidence->roots, owner->cluster, owner->job, err) != HF_OK)
        return err->status;
    target->managed = owner->source != NULL;
    take_settings(request, &target->sweep.settings);
    enum hf_status status = hf_gc_target_fill(target, &facts, err);
    if (status == HF_CONFLICT && target->shared_with[0] != '\0')
        return hf_error_wrap(err, status, "cluster %.200s", target->shared_with);
    return status == HF_OK ? take_discards(target, owner->discards, err) : status;
}

/* ---------------------------------------------------------------------------- the user's statements */

/* Evidence that a job writes to the directory outranks --ended. */
enum hf_status hf_gc_declare_ended(struct hf_gc_target *target, struct hf_error *err)
{
    if (target->writer[0] != '\0')
        return hf_error_set(err, HF_CONFLICT, "--ended: %.300s is still running in this directory",
                            target->writer);
    if (target->sweep.settings.state == HF_GC_RUNNING)
        return hf_error_set(err, HF_CONFLICT, "--ended: the job is still running");
    target->sweep.settings.state = HF_GC_ENDED;
    target->is_declared_ended = true;
    return HF_OK;
}

/* ---------------------------------------------------------------------------- the target */

struct hf_gc_target *hf_gc_request_target(const struct hf_gc_request *request,
                                          struct hf_gc_evidence *evidence, struct hf_error *err)
{
    struct hf_gc_target *target = hf_gc_target_new();

    if (target == NULL) {
        hf_error_set(err, HF_NO_MEMORY, "out of memory");
        return NULL;
    }
    enum hf_status status = add_directories(request, target, err);
    if (status == HF_OK && !evidence->is_loaded)
        status = request->load_evidence(request->arg, target->uri, evidence, err);
    if (status == HF_OK)
        status = fill(request, evidence, target, err);
    if (status == HF_OK && request->is_ended)
        status = hf_gc_declare_ended(target, err);
    if (status == HF_OK && request->discards_unlisted)
        status = hf_gc_discard_unlisted(target, err);
    if (status == HF_OK)
        status = hf_gc_target_ready(target, err);
    if (status == HF_OK)
        return target;
    hf_gc_target_free(target);
    err->status = status;
    return NULL;
}

enum hf_status hf_gc_check_recorded_sources(const struct hf_gc_target *target,
                                            const struct hf_services *services,
                                            struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < target->sweep.root_count; i++)
        status = hf_recorded_sources_check(target->sweep.files, target->uri, target->roots[i], true,
                                           services, err);
    return status;
}
