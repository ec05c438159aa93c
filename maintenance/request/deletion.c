#include "maintenance/request/deletion.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "loop/clock.h"
#include "maintenance/executor/original_times.h"
#include "maintenance/request/request.h"
#include "maintenance/roots/locations.h"
#include "maintenance/sweep/target_roots.h"
#include "maintenance/selection/selection.h"

#include <inttypes.h>
#include <string.h>

/* A job is restored from its newest checkpoint, so the absence of a root is not enough to delete
 * that: the job may use an HA service that the command does not name, or none. written_ms: 0 if the
 * checkpoint is not complete. */
static enum hf_status check_newest(const struct hf_deletion_request *request, uint64_t written_ms,
                                   struct hf_error *err)
{
    const struct hf_gc_target *target = request->target;

    if (target->writer[0] != '\0') {
        if (written_ms != 0 && written_ms + HF_GC_COMMIT_MS < target->sweep.settings.now_ms)
            return HF_OK;
        return hf_error_set(err, HF_CONFLICT,
                            "chk-%" PRIu64
                            " is the newest checkpoint in the directory, and %.300s may be about "
                            "to retain it; retry after the job's next checkpoint",
                            request->id, target->writer);
    }
    if (request->is_ended || request->names_stock_ha ||
        request->has_ended_on_daemon(request->arg) || HF_MUTANT(delete_takes_the_newest))
        return HF_OK;
    return hf_error_set(err, HF_CONFLICT,
                        "chk-%" PRIu64
                        " is the newest checkpoint in the directory, or may be the newest "
                        "restorable one, and its job may "
                        "still need it; name the job's HA service with %s--kubernetes or "
                        "--zookeeper, or use --ended if the job has ended",
                        request->id,
                        request->names_daemon ? "--endpoint (another daemon), " : "--endpoint, ");
}

/* The daemon keeps the directory of a job's checkpoint objects only in failsafe mode. */
static enum hf_status check_failsafe(const struct hf_deletion_request *request,
                                     const struct hf_roots *roots, struct hf_error *err)
{
    for (size_t i = 0; i < roots->count && request->id > request->target->newest_listed; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->kind == HF_ROOT_FILES && strcmp(root->job, request->job) == 0 &&
            strncmp(hf_location_name(root->uri), "checkpoints_", 12) == 0)
            return hf_error_set(err, HF_CONFLICT,
                                "cluster %.300s may have completed chk-%" PRIu64
                                " in failsafe mode; retry after the job's next checkpoint",
                                root->cluster, request->id);
    }
    return HF_OK;
}

/* A run continues with the IDs after its newest checkpoint. A deletion also spares the highest ID and
 * the checkpoint that was written last, because either may be the newest if the times mislead. */
static bool may_be_newest(const struct hf_gc_checkpoints *there, const char *job, uint64_t id)
{
    const struct hf_gc_checkpoint *own = hf_gc_checkpoints_find(there, id);
    bool is_highest = true;
    bool is_last = own != NULL;
    uint64_t newest;

    for (size_t i = 0; i < there->count; i++) {
        const struct hf_gc_checkpoint *each = &there->list[i];
        is_highest = is_highest && each->id <= id;
        is_last = is_last && (each->modified_ms < own->modified_ms ||
                              (each->modified_ms == own->modified_ms && each->id <= id));
    }
    return is_highest || is_last || !hf_gc_checkpoints_newest(there, job, &newest) ||
           id == newest || (id > newest && own == NULL);
}

/* HA files that no named source explains may be those of a stopped job. That job can have the ID of one
 * that a source lists, or whose end the daemon has recorded. */
static enum hf_status check_unexplained(const struct hf_deletion_request *request,
                                        struct hf_gc_evidence *evidence, struct hf_error *err)
{
    const bool is_listed = request->target->writer[0] != '\0';

    if (evidence->stored == NULL ||
        (request->is_ended && !hf_stored_roots_has_other_stores(evidence->stored)))
        return HF_OK;
    enum hf_status status =
        hf_stored_roots_search(evidence->stored, request->target->uri, HF_STORED_JOB, err);
    const char *cluster = hf_stored_roots_pointer(evidence->stored, request->uri);
    if (cluster == NULL)
        cluster = hf_stored_roots_rival(evidence->stored, request->uri);
    /* --ended concerns the job that the user knows, and not its copy in another store. */
    const bool has_other_store =
        cluster != NULL && hf_stored_roots_other_store(evidence->stored, cluster) != NULL;
    if (request->is_ended && !has_other_store)
        return status;
    const char *unread = hf_text_or(hf_stored_roots_unread(evidence->stored),
                                    hf_stored_roots_unfollowed(evidence->stored, request->job));
    if (status != HF_OK || (cluster == NULL && (unread == NULL || is_listed ||
                                                request->has_ended_on_daemon(request->arg))))
        return status;
    if (cluster == NULL)
        return hf_error_set(err, HF_UNAVAILABLE, "%.450s. If the job has ended, use --ended",
                            unread);
    if (is_listed || has_other_store)
        return hf_error_set(
            err, HF_CONFLICT,
            "cluster %.60s has HA files that point to this checkpoint, and that no "
            "named HA service explains. Name its service. %s",
            cluster,
            hf_stored_roots_advice(evidence->stored, cluster, (char[HF_ERROR_TEXT_MAX]){0}));
    return hf_error_set(
        err, HF_CONFLICT,
        "cluster %.200s has HA files that point to this checkpoint, and that no "
        "named HA service explains. Name its service, or use --ended if the job has ended",
        cluster);
}

/* The state of the checkpoint's job says nothing about another job or a YARN application that waits to
 * restore it. */
static enum hf_status check_borrowers(const struct hf_deletion_request *request,
                                      struct hf_gc_evidence *evidence, struct hf_error *err)
{
    if (evidence->stored == NULL)
        return HF_OK;
    const enum hf_status status = hf_stored_roots_check_borrowers(
        evidence->stored, request->target->uri, request->job, request->uri, err);
    const struct hf_error *why = &hf_stored_roots_extent(evidence->stored)->yarn;
    if (why->status != HF_OK && hf_services_lack_yarn(&evidence->roots.services))
        return hf_error_set(err, why->status, "not checked: %s", why->text);
    const char *cluster =
        status == HF_OK && hf_stored_roots_pointer(evidence->stored, request->uri) == NULL
            ? hf_stored_roots_user(evidence->stored, request->target->uri, request->folder)
            : NULL;
    if (cluster == NULL)
        return status;
    return hf_error_set(
        err, HF_CONFLICT,
        "cluster %.60s has HA files that lead to this checkpoint by another path, "
        "and that no named HA service explains. Name its service. %s",
        cluster, hf_stored_roots_advice(evidence->stored, cluster, (char[HF_ERROR_TEXT_MAX]){0}));
}

static enum hf_status look(const struct hf_deletion_request *request, uint64_t *out_written_ms,
                           bool *out_is_newest, struct hf_error *err)
{
    struct hf_gc_checkpoints there = {0};
    struct hf_gc_entry entry;

    enum hf_status status = hf_gc_checkpoints_list(request->target->sweep.files,
                                                   request->target->roots[0], NULL, &there, err);
    const struct hf_gc_checkpoint *own = hf_gc_checkpoints_find(&there, request->id);
    /* A file can have the time 0, as after a copy that drops the times. */
    *out_written_ms = own == NULL ? 0 : own->modified_ms != 0 ? own->modified_ms : 1;
    request->target->removes_last = own != NULL && there.count == 1;
    if (status == HF_OK)
        status = hf_original_times_apply(
            (struct hf_original_times){.notes.files = request->target->sweep.files},
            request->target->roots[0], &there, err);
    *out_is_newest = may_be_newest(&there, request->job, request->id);
    if (status == HF_OK && own == NULL)
        status = request->target->sweep.files->ops->stat(request->target->sweep.files,
                                                         request->folder, &entry, err);
    hf_free(there.list);
    return status == HF_NOT_FOUND ? hf_error_set(err, status, "%.400s does not exist", request->uri)
                                  : status;
}

enum hf_status hf_deletion_prepare(const struct hf_deletion_request *request,
                                   struct hf_gc_evidence *evidence, bool *out_is_complete,
                                   struct hf_error *err)
{
    struct hf_gc_target *target = request->target;
    char uri[HF_GC_FILES_PATH_MAX];
    char why[2 * HF_ERROR_TEXT_MAX];
    struct hf_gc_discard discard = {.uri = uri};
    struct hf_gc_target_facts facts = {
        .roots = &evidence->roots,
        .discards = &discard,
        .discard_count = 1,
        .goal = HF_GC_DELETE_CHECKPOINT,
        .storages = &evidence->storages,
    };
    uint64_t written_ms = 0;
    bool is_newest = true;

    target->sweep.settings.now_ms = hf_clock_wall_ms();
    enum hf_status status = hf_gc_path(uri, err, "%s/chk-%" PRIu64, target->uri, request->id);
    if (status == HF_OK)
        status = look(request, &written_ms, &is_newest, err);
    *out_is_complete = written_ms != 0;
    if (status == HF_OK)
        status = request->load_evidence(request->arg, target->uri, evidence, err);
    if (status == HF_OK && written_ms != 0 && evidence->stored != NULL)
        status = hf_stored_roots_check_daemons(evidence->stored, uri, err);
    facts.registrations = evidence->registrations;
    facts.stored = evidence->stored;
    if (status == HF_OK)
        status = hf_gc_target_fill(target, &facts, err);
    if (status != HF_OK)
        return status;
    if (discard.result == HF_GC_DISCARD_ELSEWHERE)
        return hf_error_set(err, HF_INVALID, "'%.400s' is not a normalized checkpoint path",
                            request->uri);
    if (discard.result == HF_GC_DISCARD_HELD)
        return hf_error_set(err, discard.need.kind == HF_NEEDED ? HF_CONFLICT : HF_UNAVAILABLE,
                            "cannot delete chk-%" PRIu64 ": %s", request->id,
                            hf_need_text(&discard.need, why, sizeof why));
    /* Only the checkpoint's own files are deleted, so the plan does not depend on the job's
     * retained checkpoints staying in place. */
    target->sweep.listed_count = 0;
    if (request->is_ended)
        status = hf_gc_declare_ended(target, err);
    if (status == HF_OK && !is_newest && written_ms != 0 && target->writer[0] == '\0' &&
        !request->is_ended && !request->names_stock_ha)
        is_newest = hf_selection_names(&evidence->storages, request->job, target->uri, request->id);
    if (status == HF_OK)
        status = check_failsafe(request, &evidence->roots, err);
    if (status == HF_OK)
        status = check_borrowers(request, evidence, err);
    /* The refusal for the newest checkpoint suggests --ended, which would be wrong advice here. */
    if (status == HF_OK && evidence->stored != NULL &&
        hf_stored_roots_has_other_stores(evidence->stored))
        status = check_unexplained(request, evidence, err);
    if (status == HF_OK && is_newest)
        status = check_newest(request, written_ms, err);
    if (status == HF_OK)
        status = check_unexplained(request, evidence, err);
    if (status == HF_OK && written_ms != 0 && evidence->stored != NULL && !request->is_unclaimed) {
        const struct hf_stored_waiting waiting =
            hf_stored_roots_waiting(evidence->stored, UINT64_MAX);
        hf_stored_note_lapse(&waiting, written_ms, request->not_checked);
    }
    if (status == HF_OK && written_ms != 0 && evidence->stored != NULL)
        status = hf_stored_roots_check_snapshot(evidence->stored, target->uri, written_ms,
                                                request->is_unclaimed, err);
    return status == HF_OK ? hf_gc_target_ready(target, err) : status;
}
