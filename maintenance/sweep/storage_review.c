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

/* ---------------------------------------------------------------------------- claims */

/* Whether a claim could concern the file. */
static bool is_claimable(const struct hf_gc_entry *entry)
{
    const struct hf_bytes top = {(const uint8_t *)entry->path, strcspn(entry->path, "/")};
    uint64_t id;

    return entry->kind == HF_GC_FILE && !hf_gc_chk_parse(top, &id) &&
           !HF_MUTANT(gc_vanished_checkpoint_is_no_claim);
}

/* A job that uses the changelog may only have the same ID, so it is no claimant of the other files. The
 * job's own checkpoints explain the use of a file that is not later than they are. */
static enum hf_status find_claimant(void *arg, size_t root, const struct hf_gc_entry *entry,
                                    enum hf_gc_reason reason)
{
    struct hf_storage_review *review = arg;
    struct hf_claim_evidence *claims = &review->claims;

    if (!is_claimable(entry))
        return HF_OK;
    const bool is_later = entry->modified_ms > review->checkpoint_ms;
    if ((reason != HF_GC_NAMED || !is_later) && need_of(review, root, entry).kind != HF_NEEDED) {
        if (reason != HF_GC_NAMED && entry->modified_ms > claims->unreferenced_ms &&
            hf_gc_is_uuid(HF_BYTES_OF_STRING(hf_location_name(entry->path))))
            claims->unreferenced_ms = entry->modified_ms;
        return HF_OK;
    }
    claims->has_changelog_claimant = true;
    if (hf_is_changelog_file(root, entry->path) && !HF_MUTANT(gc_namesake_is_a_claimant))
        return HF_OK;
    claims->has_state_claimant = true;
    return HF_EXISTS;
}

/* Beside a kept checkpoint, only a file that was written after it shows that a later one is gone. That
 * one may also have been the first to reference an earlier merged or task-owned file. */
static bool may_be_claimed(struct hf_storage_review *review, size_t root,
                           const struct hf_gc_entry *entry)
{
    struct hf_claim_evidence *claims = &review->claims;

    if (review->is_claim_excluded || !is_claimable(entry))
        return false;
    if (review->has_checkpoint &&
        (!review->has_ended || HF_MUTANT(gc_earlier_checkpoint_excludes_claim) ||
         (is_plain(entry) && entry->modified_ms < review->checkpoint_ms)))
        return false;
    if (!claims->is_known) {
        review->each_file(review->arg, find_claimant, review);
        claims->is_known = true;
        if (!claims->has_state_claimant &&
            (!review->has_checkpoint || claims->unreferenced_ms > review->checkpoint_ms))
            claims->removed = hf_removals_find(review->removals, review->files, review->store,
                                               review->directories[0]);
    }
    if (claims->has_state_claimant ||
        (claims->has_changelog_claimant && hf_is_changelog_file(root, entry->path)))
        return false;
    if (!review->has_checkpoint)
        return entry->modified_ms > claims->removed.last_run_ms;
    return claims->unreferenced_ms > review->checkpoint_ms &&
           claims->unreferenced_ms > claims->removed.checkpoint_ms;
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
    const struct hf_need need = need_of(review, root, entry);
    if (need.kind == HF_NEEDED || (need.kind == HF_NEED_UNKNOWN && verdict != HF_GC_UNCERTAIN)) {
        *out_need = need;
        return need.kind == HF_NEEDED ? HF_GC_NAMED : HF_GC_UNREADABLE;
    }
    if (verdict != HF_GC_DELETE || entry->kind != HF_GC_FILE || reason == HF_GC_DISCARDED)
        return reason;
    if (may_be_in_use(review, entry))
        return HF_GC_HA_UNEXPLAINED;
    return may_be_claimed(review, root, entry) ? HF_GC_MAYBE_CLAIMED : reason;
}
