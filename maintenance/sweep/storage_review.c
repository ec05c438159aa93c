#include "maintenance/sweep/storage_review.h"

#include "base/mutant.h"
#include "maintenance/roots/locations.h"

#include <string.h>

bool hf_is_changelog_file(size_t root, const char *path)
{
    return !HF_MUTANT(gc_changelog_is_exclusive) &&
           (root > 0 || (strncmp(path, "dstl/", 5) == 0 && !HF_MUTANT(gc_changelog_is_elsewhere)));
}

/* The plan has read the job's own checkpoints, so they do not count here. */
static struct hf_need need_of(const struct hf_storage_review *review, size_t root,
                              const struct hf_gc_entry *entry)
{
    char path[HF_GC_FILES_PATH_MAX];

    if (hf_gc_path_in(path, NULL, review->directories[root], entry->path) != HF_OK)
        return (struct hf_need){HF_NEED_UNKNOWN, NULL, "its path is too long"};
    const struct hf_need need =
        hf_stored_roots_find(review->stored, review->job_uri, path, review->job_uri);
    if (need.kind == HF_NEEDED)
        return need;
    const char *corrupt = hf_stored_roots_corrupt_neighbour(review->stored, review->job_uri);
    return corrupt != NULL ? (struct hf_need){HF_NEED_UNKNOWN, NULL, corrupt} : need;
}

/* A file that the checkpoint during which it is written references, or none. */
static bool is_plain(const struct hf_gc_entry *entry)
{
    return strncmp(entry->path, "shared/", 7) == 0 && strchr(entry->path + 7, '/') == NULL;
}

/* The recorded end or restart of one job says nothing about another job with its ID. That job may still
 * append to merged files, and reference a materialization later. */
static bool may_be_in_use(const struct hf_storage_review *review, const struct hf_gc_entry *entry)
{
    return review->state != HF_GC_UNKNOWN && !is_plain(entry) &&
           strncmp(entry->path, "chk-", 4) != 0 &&
           hf_stored_roots_unexplained(review->stored, review->job, false) != NULL;
}

/* Flink recovers a checkpoint from its HA file, so one without `_metadata` may still be in use. */
static bool is_pointed_to(const struct hf_storage_review *review, const struct hf_gc_entry *entry)
{
    char checkpoint[HF_GC_FILES_PATH_MAX];

    return strncmp(entry->path, "chk-", 4) == 0 &&
           hf_stored_roots_unexplained(review->stored, review->job, true) != NULL &&
           hf_gc_path(checkpoint, NULL, "%s/%.*s", review->job_uri, (int)strcspn(entry->path, "/"),
                      entry->path) == HF_OK &&
           hf_stored_roots_pointer(review->stored, checkpoint) != NULL;
}

/* ---------------------------------------------------------------------------- claims */

/* An HA file of the job itself is no claimant. */
static bool has_claimant(const struct hf_storage_review *review, size_t root,
                         const struct hf_gc_entry *entry)
{
    const struct hf_need need = need_of(review, root, entry);

    return need.kind == HF_NEEDED && need.root->kind != HF_ROOT_HANDLE;
}

/* Whether a claim could concern the file. */
static bool is_claimable(const struct hf_gc_entry *entry)
{
    const struct hf_bytes top = {(const uint8_t *)entry->path, strcspn(entry->path, "/")};
    uint64_t id;

    return entry->kind == HF_GC_FILE && !hf_gc_chk_parse(top, &id) &&
           !HF_MUTANT(gc_vanished_checkpoint_is_no_claim);
}

static uint64_t latest_checkpoint_ms(const struct hf_storage_review *review)
{
    uint64_t latest = 0;

    for (size_t i = 0; i < review->kept.count; i++) {
        if (latest < review->kept.list[i].modified_ms)
            latest = review->kept.list[i].modified_ms;
    }
    return latest;
}

/* A file that an undo has restored with a checkpoint may have been written at any earlier time. */
static bool is_after_checkpoints(const struct hf_storage_review *review, uint64_t modified_ms)
{
    return modified_ms > latest_checkpoint_ms(review) && modified_ms > review->restored_ms;
}

static bool is_earlier(const struct hf_gc_checkpoint *one, const struct hf_gc_checkpoint *other)
{
    return one->modified_ms != other->modified_ms ? one->modified_ms < other->modified_ms
                                                  : one->id < other->id;
}

static bool is_active(const struct hf_storage_review *review)
{
    return review->kept.count > 0 && (latest_checkpoint_ms(review) > review->idle_since_ms ||
                                      HF_MUTANT(gc_earlier_checkpoint_excludes_claim));
}

/* Whether a file of this time follows a kept checkpoint whose successor is missing. Flink subsumes the
 * oldest checkpoint first, so that successor was aborted or claimed. The checkpoints of an active job
 * cannot be claimed, but those of an earlier run can, whose end shows where the IDs start again. */
static bool is_of_missing_checkpoint(const struct hf_storage_review *review, uint64_t modified_ms)
{
    const struct hf_gc_checkpoint *before = NULL;
    const struct hf_gc_checkpoint *after = NULL;

    for (size_t i = 0; i < review->kept.count; i++) {
        const struct hf_gc_checkpoint *one = &review->kept.list[i];
        if (one->modified_ms < modified_ms && (before == NULL || is_earlier(before, one)))
            before = one;
        if (one->modified_ms >= modified_ms && (after == NULL || is_earlier(one, after)))
            after = one;
    }
    if (before == NULL)
        return review->kept.count == 0;
    if (is_active(review))
        return after != NULL && after->id < before->id;
    return after == NULL || after->id != before->id + 1;
}

/* The same by a listed time, which an undo may have renewed. Only the plans have the original one. */
static bool may_be_of_missing_checkpoint(const struct hf_storage_review *review, uint64_t listed_ms)
{
    return listed_ms <= review->restored_ms || is_of_missing_checkpoint(review, listed_ms);
}

/* Flink's default checkpoint timeout, within which the files of one checkpoint are written. */
enum { CHECKPOINT_MS = 10 * 60 * 1000 };

/* A claimant explains one missing checkpoint: the one with the latest file that the claimant uses.
 * Another job may have claimed any other. The daemon's record has no time, and stands for the last. */
static bool is_explained(const struct hf_storage_review *review, uint64_t modified_ms)
{
    const uint64_t claimed_ms = review->claims.claimed_ms;

    if ((review->has_recorded_claim || review->has_last_checkpoint) &&
        is_after_checkpoints(review, modified_ms))
        return true;
    for (size_t i = 0; i < review->kept.count; i++) {
        const uint64_t kept_ms = review->kept.list[i].modified_ms;
        if ((modified_ms > kept_ms) != (claimed_ms > kept_ms))
            return false;
    }
    return claimed_ms > 0 && modified_ms <= claimed_ms + CHECKPOINT_MS;
}

static void raise_to(uint64_t *latest_ms, uint64_t ms)
{
    if (*latest_ms < ms)
        *latest_ms = ms;
}

/* A job that uses the changelog may only have the same ID, so it is no claimant of the other files. The
 * job's own checkpoints explain the use of a file that is not later than they are. */
static enum hf_status take_evidence(void *arg, size_t root, const struct hf_gc_entry *entry,
                                    enum hf_gc_reason reason)
{
    struct hf_storage_review *review = arg;
    struct hf_claim_evidence *claims = &review->claims;

    if (!is_claimable(entry))
        return HF_OK;
    const bool is_changelog = hf_is_changelog_file(root, entry->path);
    const uint64_t written_ms =
        root == 0 ? hf_removals_original_ms(review->removals, review->directories[0], entry)
                  : entry->modified_ms;
    const bool is_later = is_after_checkpoints(review, written_ms);
    if ((reason == HF_GC_NAMED && is_later) || has_claimant(review, root, entry)) {
        claims->has_changelog_claimant = true;
        if (!is_changelog || HF_MUTANT(gc_namesake_is_a_claimant))
            raise_to(&claims->claimed_ms, written_ms);
    } else if (reason != HF_GC_NAMED &&
               hf_gc_is_uuid(HF_BYTES_OF_STRING(hf_location_name(entry->path))) &&
               is_of_missing_checkpoint(review, written_ms) && !is_explained(review, written_ms) &&
               !hf_removals_is_planned(review->removals, review->directories[0], entry)) {
        raise_to(&claims->unreferenced_ms, written_ms);
        claims->has_restored_trace |= written_ms != entry->modified_ms;
    }
    return HF_OK;
}

static const struct hf_claim_evidence *evidence_of(struct hf_storage_review *review)
{
    struct hf_claim_evidence *claims = &review->claims;

    if (claims->is_known)
        return claims;
    review->each_file(review->arg, take_evidence, review);
    if (review->kept.count == 0 || claims->unreferenced_ms > 0 || review->files->ops->flat)
        claims->removed.last_run_ms = hf_removals_find(review->removals, review->files,
                                                       review->store, review->directories[0]);
    /* Only the plans show which files have their times from an undo, or are being removed. */
    if (json_object_size(review->removals->original_times) > 0 ||
        review->removals->planned.count > 0) {
        claims->claimed_ms = claims->unreferenced_ms = 0;
        review->each_file(review->arg, take_evidence, review);
    }
    /* Only the finished listing shows what the claimants explain. */
    if (claims->claimed_ms > 0 && claims->unreferenced_ms > 0) {
        claims->unreferenced_ms = 0;
        review->each_file(review->arg, take_evidence, review);
    }
    if (claims->unreferenced_ms > 0)
        claims->removed.checkpoint_ms =
            hf_removals_checkpoint_ms(review->removals, review->files, review->directories[0]);
    claims->is_known = true;
    return claims;
}

/* Beside kept checkpoints, a restore path or a file of a missing checkpoint shows that one is gone. That
 * one may also have been the first to reference an earlier merged or task-owned file. A file can have
 * the same time as the checkpoint before it, because a bucket records seconds. */
static bool may_be_claimed(struct hf_storage_review *review, size_t root,
                           const struct hf_gc_entry *entry, enum hf_gc_reason reason)
{
    const bool has_checkpoint = review->kept.count > 0;
    const bool is_idle = !is_active(review);

    if (review->is_expired || review->is_unclaimed || !is_claimable(entry) ||
        (!is_idle && reason == HF_GC_RELEASED))
        return false;
    if (!has_checkpoint && review->has_recorded_claim)
        return false;
    if (has_checkpoint && is_idle &&
        hf_stored_roots_has_lost_restore_path(review->stored, review->job, review->job_uri,
                                              &review->kept))
        return true;
    if ((is_plain(entry) || !is_idle) &&
        !may_be_of_missing_checkpoint(review, entry->modified_ms) &&
        !is_of_missing_checkpoint(review, entry->modified_ms + 1))
        return false;
    const struct hf_claim_evidence *claims = evidence_of(review);
    if (is_plain(entry) && !claims->has_restored_trace && is_explained(review, entry->modified_ms))
        return false;
    if (claims->claimed_ms == 0 && claims->has_changelog_claimant &&
        hf_is_changelog_file(root, entry->path))
        return false;
    /* A checkpoint that Holdfast has removed does not explain the files of a later one. */
    if (claims->unreferenced_ms > claims->removed.checkpoint_ms)
        return true;
    if (has_checkpoint || hf_removals_is_planned(review->removals, review->directories[0], entry))
        return false;
    return (claims->claimed_ms > 0 ? claims->unreferenced_ms : entry->modified_ms) >
           claims->removed.last_run_ms;
}

static enum hf_status stop_at_trace(void *arg, size_t root, const struct hf_gc_entry *entry,
                                    enum hf_gc_reason reason)
{
    struct hf_storage_review *review = arg;

    (void)root;
    (void)reason;
    if (!is_claimable(entry) || !may_be_of_missing_checkpoint(review, entry->modified_ms))
        return HF_OK;
    review->claims.is_known = false;
    return HF_EXISTS;
}

bool hf_storage_review_finds_claim(struct hf_storage_review *review)
{
    /* For most jobs the times alone show that there is no evidence, which saves a lookup per file. */
    review->claims = (struct hf_claim_evidence){.is_known = true};
    review->each_file(review->arg, stop_at_trace, review);
    const struct hf_claim_evidence *claims = evidence_of(review);
    return claims->unreferenced_ms > claims->removed.checkpoint_ms;
}

/* A purge keeps a checkpoint from which such a job may start, which is of no use without its shared files. */
static bool may_be_awaited(struct hf_storage_review *review, const struct hf_gc_entry *entry)
{
    if (!is_claimable(entry) || is_active(review) || HF_MUTANT(gc_sweeps_files_of_awaited_trash))
        return false;
    if (!review->knows_awaited) {
        review->knows_awaited = true;
        struct hf_stored_waiting waiting =
            hf_stored_roots_awaiting_undo(review->stored, hf_location_name(review->directories[0]));
        hf_stored_roots_unknown_start(review->stored, review->job_uri, &waiting);
        if (waiting.submitted_ms == 0 || (review->is_unclaimed && !waiting.is_of_workload))
            return false;
        (void)hf_removals_find(review->removals, review->files, review->store,
                               review->directories[0]);
        if (hf_removals_checkpoint_ms(review->removals, review->files, review->directories[0]) != 0)
            review->awaited_ms = waiting.submitted_ms;
    }
    return review->awaited_ms != 0 && entry->modified_ms <= review->awaited_ms;
}

/* ---------------------------------------------------------------------------- the rules */

enum hf_gc_reason hf_storage_review_file(struct hf_storage_review *review, size_t root,
                                         const struct hf_gc_entry *entry, enum hf_gc_reason reason,
                                         struct hf_need *out_need)
{
    const enum hf_gc_verdict verdict = hf_gc_reason_verdict(reason);

    *out_need = (struct hf_need){HF_NOT_NEEDED, NULL, ""};
    if ((verdict == HF_GC_KEEP && reason != HF_GC_RELEASED_YOUNG) || HF_MUTANT(gc_ignores_storage))
        return reason;
    hf_stored_roots_read_retainers(review->stored, review->job, &review->kept);
    const struct hf_need need = need_of(review, root, entry);
    if (need.kind == HF_NEEDED || (need.kind == HF_NEED_UNKNOWN && verdict != HF_GC_UNCERTAIN)) {
        *out_need = need;
        return need.kind == HF_NEEDED ? HF_GC_NAMED : HF_GC_UNREADABLE;
    }
    if (verdict != HF_GC_DELETE || entry->kind != HF_GC_FILE || reason == HF_GC_DISCARDED)
        return reason;
    if (may_be_in_use(review, entry) || (root == 0 && is_pointed_to(review, entry)))
        return HF_GC_HA_UNEXPLAINED;
    return may_be_claimed(review, root, entry, reason) || may_be_awaited(review, entry)
               ? HF_GC_MAYBE_CLAIMED
               : reason;
}
