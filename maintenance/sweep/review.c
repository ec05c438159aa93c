#include "maintenance/sweep/needs.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/sweep/linked_files.h"

#include <string.h>

void hf_gc_needs_free(struct hf_gc_needs *needs)
{
    if (needs == NULL)
        return;
    hf_references_free(needs->references);
    hf_references_free(needs->sharers);
    hf_location_release(&needs->here);
    hf_location_release(&needs->registered);
    hf_roots_release(&needs->unknown_copy);
    hf_free(needs->limits);
    hf_free(needs);
}

enum hf_gc_goal hf_gc_needs_goal(const struct hf_gc_needs *needs)
{
    return needs->goal;
}

struct hf_need hf_gc_needs_unknown(const struct hf_gc_needs *needs)
{
    return needs != NULL ? needs->unknown : (struct hf_need){HF_NOT_NEEDED, NULL, ""};
}

const char *hf_gc_needs_not_checked(const struct hf_gc_needs *needs)
{
    return needs != NULL && needs->references != NULL ? hf_references_not_checked(needs->references)
                                                      : "";
}

enum hf_status hf_gc_needs_options(const struct hf_gc_target *target,
                                   struct hf_gc_scope_uris **out_scope,
                                   struct hf_references_options *out, struct hf_error *err)
{
    char storage[HF_GC_FILES_PATH_MAX];
    struct hf_gc_scope_uris *scope = *out_scope = hf_malloc(sizeof *scope);
    enum hf_status status = HF_OK;

    if (scope == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (!hf_uri_storage(target->uri, storage, sizeof storage))
        storage[0] = '\0';
    for (size_t i = 0; status == HF_OK && i < target->sweep.root_count; i++) {
        status = hf_gc_path(scope->uris[i], err, "%s%s", storage, target->roots[i]);
        scope->at[i] = scope->uris[i];
    }
    *out = (struct hf_references_options){.storages = target->needs->storages,
                                          .scope = scope->at,
                                          .scope_count = target->sweep.root_count,
                                          .skips_first_scope = true,
                                          .go_on = target->sweep.go_on,
                                          .arg = target->sweep.arg};
    return status;
}

/* ---------------------------------------------------------------------------- own checkpoints */

/* Whether a file of chk-<id> was written after the checkpoint that is to be discarded. */
static bool is_later(const struct hf_gc_needs *needs, uint64_t id, uint64_t modified_ms)
{
    bool later = false;

    for (size_t i = 0; needs != NULL && i < needs->limit_count; i++) {
        const struct hf_gc_limit *limit = &needs->limits[i];
        if (limit->id != id)
            continue;
        if (limit->written_by_ms == 0 || modified_ms <= limit->written_by_ms)
            return false;
        later = true;
    }
    return later && !HF_MUTANT(gc_discard_ignores_time);
}

bool hf_gc_review_is_discarded(void *arg, const struct hf_gc_checkpoint *checkpoint)
{
    const struct hf_gc_target *target = arg;

    return !is_later(target->needs, checkpoint->id, checkpoint->modified_ms);
}

enum hf_status hf_gc_review_read(void *arg, const char *folder,
                                 const struct hf_gc_checkpoint *checkpoint, bool is_discarded,
                                 const struct hf_metadata_source *source,
                                 const struct hf_metadata_visitor *plan, struct hf_error *err)
{
    const struct hf_gc_target *target = arg;
    struct hf_gc_needs *needs = target->needs;
    const struct hf_stored_checkpoint one = {.files = is_discarded ? NULL : target->sweep.files,
                                             .storage_uri = target->uri,
                                             .folder = folder,
                                             .checkpoint = checkpoint,
                                             .source = source,
                                             .next = plan};

    if (needs == NULL || needs->stored == NULL)
        return hf_gc_metadata_read_linked(one.files, folder, source, plan, err);
    needs->kept_count += !is_discarded;
    needs->own_sum += hf_stored_checkpoint_sum(checkpoint->id);
    return hf_stored_roots_parse(needs->stored, &one, err);
}

/* ---------------------------------------------------------------------------- other roots */

static struct hf_need sharers_find(const struct hf_gc_target *target, const char *path)
{
    struct hf_gc_needs *needs = target->needs;
    struct hf_error *err = &needs->sharers_error;

    if (needs->sharers == NULL && err->status == HF_OK) {
        hf_auto_free struct hf_gc_scope_uris *scope = NULL;
        struct hf_references_options options;
        struct hf_roots roots = {0};
        hf_changelog_sharers_add(target, &needs->registrations, &roots);
        err->status = hf_gc_needs_options(target, &scope, &options, err);
        if (err->status == HF_OK)
            err->status = hf_references_read(&roots, &options, &needs->sharers, err);
        hf_roots_release(&roots);
    }
    return needs->sharers != NULL ? hf_references_find_path(needs->sharers, target->uri, path)
                                  : (struct hf_need){HF_NEED_UNKNOWN, NULL, err->text};
}

/* A search that was made for another job may be older than this job's marks. That matters only if
 * its checkpoints could be claimed in between, which those of a running job cannot. */
static struct hf_need stored_find(const struct hf_gc_target *target, const char *path, bool is_wide)
{
    struct hf_gc_needs *needs = target->needs;
    struct hf_error *err = &needs->search_error;

    if (needs->searched == HF_GC_NOT_SEARCHED && target->sweep.settings.state != HF_GC_RUNNING)
        hf_stored_roots_expect(needs->stored, target->uri, needs->own_sum);
    if (err->status == HF_OK &&
        needs->searched < (is_wide ? HF_GC_SEARCHED_WIDELY : HF_GC_SEARCHED_NEIGHBOURS)) {
        needs->searched = is_wide ? HF_GC_SEARCHED_WIDELY : HF_GC_SEARCHED_NEIGHBOURS;
        err->status = hf_stored_roots_search(needs->stored, target->uri,
                                             is_wide ? HF_STORED_JOB : HF_STORED_NEIGHBOURS, err);
    }
    if (err->status != HF_OK)
        return (struct hf_need){HF_NEED_UNKNOWN, NULL, err->text};
    const char *corrupt = hf_stored_roots_corrupt_neighbour(needs->stored, target->uri);
    if (corrupt == NULL)
        return hf_stored_roots_find(needs->stored, target->uri, path, target->uri);
    hf_error_set(&needs->corrupt, HF_CORRUPT, "%s", corrupt);
    return (struct hf_need){HF_NEED_UNKNOWN, NULL, needs->corrupt.text};
}

/* On a file system, another job with this ID may be near the changelog and far from this job. */
static void search_around_changelog(const struct hf_gc_target *target, size_t root)
{
    struct hf_gc_needs *needs = target->needs;
    struct hf_error *err = &needs->search_error;

    if (needs->searched_changelog == root || err->status != HF_OK ||
        hf_uri_is_remote(target->uri) || HF_MUTANT(stored_skips_changelog))
        return;
    needs->searched_changelog = root;
    (void)stored_find(target, target->roots[root], true);
    if (err->status == HF_OK)
        err->status =
            hf_stored_roots_search(needs->stored, target->roots[root], HF_STORED_JOB, err);
}

static bool is_covered_by_goal(enum hf_gc_goal goal, enum hf_gc_reason reason)
{
    return goal == HF_GC_SWEEP || reason == HF_GC_DISCARDED ||
           (goal == HF_GC_DISCARD_ALL &&
            (reason == HF_GC_RELEASED || reason == HF_GC_RELEASED_YOUNG));
}

static struct hf_need need_of(const struct hf_gc_target *target, size_t root,
                              const struct hf_gc_entry *entry, enum hf_gc_reason reason)
{
    struct hf_gc_needs *needs = target->needs;
    char path[HF_GC_FILES_PATH_MAX];

    if (hf_gc_path(path, NULL, "%s/%s", target->roots[root], entry->path) != HF_OK)
        return (struct hf_need){HF_NEED_UNKNOWN, NULL, "its path is too long"};
    struct hf_need need = hf_references_find_path(needs->references, target->uri, path);
    if (need.kind != HF_NOT_NEEDED || entry->kind != HF_GC_FILE)
        return need;
    if (hf_changelog_has(root, entry->path))
        need = sharers_find(target, path);
    if (need.kind != HF_NOT_NEEDED || needs->stored == NULL ||
        !is_covered_by_goal(needs->goal, reason))
        return need;
    if (root > 0)
        search_around_changelog(target, root);
    return stored_find(target, path,
                       needs->goal < HF_GC_DISCARD_EXCLUSIVE || reason != HF_GC_DISCARDED);
}

/* A later search of the storage moves the root. The cause is kept as the URI of a second root. */
static void note_unknown(struct hf_gc_needs *needs, const struct hf_need *need)
{
    struct hf_roots *copy = &needs->unknown_copy;

    if (needs->unknown.kind != HF_NOT_NEEDED)
        return;
    hf_roots_add(copy, &(struct hf_root){.uri = need->cause});
    if (need->root != NULL)
        hf_roots_add(copy, need->root);
    needs->unknown = (struct hf_need){HF_NEED_UNKNOWN, copy->count == 2 ? &copy->at[1] : NULL,
                                      copy->count > 0 ? copy->at[0].uri : "out of memory"};
}

/* ---------------------------------------------------------------------------- unknown jobs */

/* The recorded end or restart of one job says nothing about another job with its ID. That job may still
 * append to merged files, and reference a materialization later. */
static bool may_be_in_use(const struct hf_gc_target *target, const struct hf_gc_entry *entry)
{
    const struct hf_gc_settings *settings = &target->sweep.settings;
    const bool is_plain =
        strncmp(entry->path, "shared/", 7) == 0 && strchr(entry->path + 7, '/') == NULL;

    return settings->state != HF_GC_UNKNOWN && !is_plain && strncmp(entry->path, "chk-", 4) != 0 &&
           hf_stored_roots_unexplained(target->needs->stored, settings->job, false) != NULL;
}

struct listing {
    const struct hf_gc_target *target;
    size_t root;
};

static enum hf_status stop_at_claimed(void *arg, const struct hf_gc_entry *entry)
{
    const struct listing *l = arg;

    return hf_claim_may_cover(entry, HF_GC_UNNAMED) &&
                   need_of(l->target, l->root, entry, HF_GC_UNNAMED).kind == HF_NEEDED
               ? HF_EXISTS
               : HF_OK;
}

static bool may_be_claimed(struct hf_gc_target *target, const struct hf_gc_entry *entry)
{
    struct hf_gc_needs *needs = target->needs;
    struct hf_gc_files *files = target->sweep.files;
    struct hf_removals removals = {.arg = NULL};
    struct hf_error ignored;

    if (needs->kept_count > 0 || needs->is_unclaimed)
        return false;
    for (size_t i = 0; !needs->knows_claims && !needs->has_claimant && i < target->sweep.root_count;
         i++)
        needs->has_claimant = files->ops->list(files, target->roots[i], true, stop_at_claimed,
                                               &(struct listing){target, i}, &ignored) == HF_EXISTS;
    if (!needs->knows_claims && !needs->has_claimant)
        needs->removed_ms = hf_removals_find(&removals, files, &target->store, target->roots[0]);
    hf_removals_release(&removals);
    needs->knows_claims = true;
    return !needs->has_claimant && entry->modified_ms > needs->removed_ms;
}

/* ---------------------------------------------------------------------------- the review */

enum hf_gc_reason hf_gc_review_file(void *arg, size_t root, const struct hf_gc_entry *entry,
                                    enum hf_gc_reason reason)
{
    struct hf_gc_target *target = arg;
    struct hf_gc_needs *needs = target->needs;
    const struct hf_bytes top = {(const uint8_t *)entry->path, strcspn(entry->path, "/")};
    uint64_t id;

    if (needs == NULL || hf_gc_reason_verdict(reason) == HF_GC_UNCERTAIN ||
        (hf_gc_reason_verdict(reason) == HF_GC_KEEP && reason != HF_GC_RELEASED_YOUNG))
        return reason;
    if (reason == HF_GC_DISCARDED && hf_gc_chk_parse(top, &id) &&
        is_later(needs, id, entry->modified_ms))
        return HF_GC_PENDING;
    const struct hf_need need = need_of(target, root, entry, reason);
    if (need.kind == HF_NEEDED && !HF_MUTANT(gc_ignores_roots)) {
        needs->needed_count++;
        return HF_GC_NAMED;
    }
    if (need.kind == HF_NEED_UNKNOWN && !HF_MUTANT(gc_ignores_roots)) {
        note_unknown(needs, &need);
        return HF_GC_UNREADABLE;
    }
    if (needs->stored == NULL || entry->kind != HF_GC_FILE || reason == HF_GC_RELEASED_YOUNG ||
        reason == HF_GC_DISCARDED || !is_covered_by_goal(needs->goal, reason))
        return reason;
    if (may_be_in_use(target, entry))
        return HF_GC_HA_UNEXPLAINED;
    return hf_claim_may_cover(entry, reason) && may_be_claimed(target, entry) ? HF_GC_MAYBE_CLAIMED
                                                                              : reason;
}

enum hf_status hf_gc_review_end(struct hf_gc_target *target, struct hf_gc_marks *marks,
                                struct hf_error *err)
{
    const struct hf_gc_needs *needs = target->needs;

    if (needs == NULL)
        return HF_OK;
    marks->unreadable += needs->corrupt.status != HF_OK;
    if (target->sweep.unreadable.text[0] == '\0')
        target->sweep.unreadable = needs->corrupt;
    marks->names += needs->needed_count;
    if (needs->searched != HF_GC_NOT_SEARCHED)
        marks->elsewhere += hf_stored_roots_extent(needs->stored)->checkpoints;
    return needs->search_error.status == HF_OK
               ? HF_OK
               : hf_error_set(err, needs->search_error.status, "%s", needs->search_error.text);
}
