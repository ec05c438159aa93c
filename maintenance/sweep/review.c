#include "maintenance/sweep/needs.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/sweep/linked_files.h"
#include "maintenance/executor/original_times.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/distant_loans.h"
#include "maintenance/sweep/discard_identity.h"

#include <inttypes.h>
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
    hf_gc_refs_release(&needs->unlisted_merged);
    hf_free(needs->kept.list);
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

struct unlisted {
    const struct hf_metadata_visitor *plan;
    struct hf_gc_refs *merged;
};

static struct hf_bytes last_segment(struct hf_bytes path)
{
    while (path.size > 0 && path.data[path.size - 1] == '/')
        path.size--;
    const uint8_t *slash = path.size > 0 ? memrchr(path.data, '/', path.size) : NULL;
    return slash != NULL ? (struct hf_bytes){slash + 1, path.size - (size_t)(slash + 1 - path.data)}
                         : path;
}

static enum hf_status on_unlisted_handle(void *arg, const struct hf_metadata_handle *handle)
{
    const struct unlisted *u = arg;

    return u->plan->handle(u->plan->arg, handle);
}

static enum hf_status on_unlisted_directory(void *arg, struct hf_bytes uri, bool shared)
{
    const struct unlisted *u = arg;
    const enum hf_status status = hf_gc_refs_add(u->merged, last_segment(uri));

    return status == HF_OK ? u->plan->folder(u->plan->arg, uri, shared) : status;
}

/* A checkpoint that no source lists may be that of another job with this ID. The end or restart of the
 * known job does not close the merged files of that job. */
static bool may_be_merged_by_namesake(const struct hf_gc_target *target,
                                      const struct hf_gc_entry *entry)
{
    const char *slash = strrchr(entry->path, '/');

    if (target->is_declared_ended || slash == NULL || HF_MUTANT(gc_frees_merged_files_of_namesake))
        return false;
    const struct hf_bytes parent = {(const uint8_t *)entry->path, (size_t)(slash - entry->path)};
    return hf_gc_refs_has(&target->needs->unlisted_merged, last_segment(parent));
}

enum hf_status hf_gc_review_read(void *arg, const char *folder,
                                 const struct hf_gc_checkpoint *checkpoint, bool is_discarded,
                                 const struct hf_metadata_source *source,
                                 const struct hf_metadata_visitor *plan, struct hf_error *err)
{
    const struct hf_gc_target *target = arg;
    struct hf_gc_needs *needs = target->needs;
    const struct hf_gc_checkpoint unknown = {0};
    struct hf_stored_checkpoint one = {.files = is_discarded ? NULL : target->sweep.files,
                                       .storage_uri = target->uri,
                                       .folder = folder,
                                       .checkpoint = checkpoint != NULL ? checkpoint : &unknown,
                                       .source = source,
                                       .next = plan};

    if (needs == NULL || needs->stored == NULL)
        return hf_gc_metadata_read_linked(one.files, folder, source, plan, err);
    const struct hf_metadata_visitor unlisted = {
        .arg = &(struct unlisted){plan, &needs->unlisted_merged},
        .handle = on_unlisted_handle,
        .folder = on_unlisted_directory};
    if (checkpoint != NULL)
        needs->own_sum += hf_stored_checkpoint_sum(checkpoint->id);
    if (checkpoint != NULL && !is_discarded) {
        const enum hf_status status = hf_gc_checkpoints_add(&needs->kept, checkpoint);
        if (status != HF_OK)
            return status;
        needs->idle_since_ms = hf_claim_idle_since(&target->sweep);
        if (!hf_gc_ids_have(target->sweep.listed, target->sweep.listed_count, checkpoint->id))
            one.next = &unlisted;
    }
    return hf_stored_roots_parse(needs->stored, &one, err);
}

/* ---------------------------------------------------------------------------- other roots */

struct sharers {
    const char *job;
    const char *changelog;
    struct hf_roots roots;
    /* Many clusters register the same directory. */
    struct hf_gc_refs added;
};

/* With create-subdir: false, the job's checkpoints are in the registered directory itself. The search of
 * the storage covers a local one, whose absence is already reported for its subdirectory. */
static void add_sharer(void *arg, const char *directory, bool has_had_job)
{
    struct sharers *s = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_root root = {
        .kind = HF_ROOT_BORROWER, .uri = uri, .source = "holdfast", .job = s->job};

    if (!has_had_job || hf_gc_refs_has(&s->added, HF_BYTES_OF_STRING(directory)) ||
        hf_gc_path_in(uri, NULL, directory, s->job) != HF_OK)
        return;
    if (hf_gc_refs_add(&s->added, HF_BYTES_OF_STRING(directory)) != HF_OK)
        hf_roots_fail(&s->roots, HF_NO_MEMORY,
                      "out of memory while listing checkpoint directories");
    hf_roots_add(&s->roots, &root);
    root.uri = directory;
    root.lender = s->changelog;
    if (hf_uri_is_remote(directory) && !HF_MUTANT(gc_changelog_expects_subdirectory))
        hf_roots_add(&s->roots, &root);
}

/* An ended job has no roots, and its checkpoints may be on a storage that is not searched. The
 * registration of each cluster that has had a job with this ID therefore counts as a root. */
static enum hf_status read_sharers(const struct hf_gc_target *target, struct hf_error *err)
{
    const struct hf_registrations *registrations = &target->needs->registrations;
    hf_auto_free struct hf_gc_scope_uris *scope = NULL;
    struct hf_references_options options;
    struct sharers s = {.job = hf_location_name(target->roots[0])};

    enum hf_status status = hf_gc_needs_options(target, &scope, &options, err);
    if (status != HF_OK)
        return status;
    s.changelog = scope->at[target->sweep.root_count - 1];
    hf_gc_refs_init(&s.added, HF_GC_REFS_MAX);
    if (registrations->each != NULL)
        status = registrations->each(registrations->arg, s.job, add_sharer, &s, err);
    if (status == HF_OK)
        status = hf_references_read(&s.roots, &options, &target->needs->sharers, err);
    else
        hf_error_wrap(err, status, "cannot list the jobs that share the changelog");
    hf_gc_refs_release(&s.added);
    hf_roots_release(&s.roots);
    return status;
}

static struct hf_need need_of_roots(const struct hf_gc_target *target, size_t root,
                                    const struct hf_gc_entry *entry)
{
    struct hf_gc_needs *needs = target->needs;
    struct hf_error *err = &needs->sharers_error;
    char path[HF_GC_FILES_PATH_MAX];

    if (hf_gc_path(path, NULL, "%s/%s", target->roots[root], entry->path) != HF_OK)
        return (struct hf_need){HF_NEED_UNKNOWN, NULL, "its path is too long"};
    const struct hf_need need = hf_references_find_path(needs->references, target->uri, path);
    if (need.kind != HF_NOT_NEEDED || entry->kind != HF_GC_FILE ||
        !hf_is_changelog_file(root, entry->path))
        return need;
    if (needs->sharers == NULL && err->status == HF_OK)
        err->status = read_sharers(target, err);
    return needs->sharers != NULL ? hf_references_find_path(needs->sharers, target->uri, path)
                                  : (struct hf_need){HF_NEED_UNKNOWN, NULL, err->text};
}

/* ---------------------------------------------------------------------------- the storage */

/* Extends the search as far as a file in the directory `root` requires. False: it has failed.
 *
 * A search that was made for another job may be older than this job's marks. That matters only if
 * its checkpoints could be claimed in between, which those of a running job cannot. */
static bool search_storage(const struct hf_gc_target *target, size_t root, bool is_wide)
{
    struct hf_gc_needs *needs = target->needs;
    struct hf_error *err = &needs->search_error;

    if (needs->searched == HF_GC_NOT_SEARCHED && target->sweep.settings.state != HF_GC_RUNNING)
        hf_stored_roots_expect(needs->stored, target->uri, needs->own_sum);
    /* The search for claims is valid only after the job's own checkpoints were read. */
    if (needs->searched == HF_GC_NOT_SEARCHED && needs->has_searched_pointers) {
        hf_stored_roots_repeat(needs->stored);
        needs->has_searched_pointers = false;
    }
    if (err->status == HF_OK &&
        needs->searched < (is_wide ? HF_GC_SEARCHED_WIDELY : HF_GC_SEARCHED_NEIGHBOURS)) {
        needs->searched = is_wide ? HF_GC_SEARCHED_WIDELY : HF_GC_SEARCHED_NEIGHBOURS;
        err->status = hf_stored_roots_search(needs->stored, target->uri,
                                             is_wide ? HF_STORED_JOB : HF_STORED_NEIGHBOURS, err);
    }
    /* On a file system, another job with this ID may be near the changelog and far from this job. */
    if (err->status == HF_OK && root > 0 && needs->searched_changelog != root &&
        !hf_uri_is_remote(target->uri) && !HF_MUTANT(stored_skips_changelog)) {
        needs->searched_changelog = root;
        err->status =
            hf_stored_roots_search(needs->stored, target->roots[root], HF_STORED_JOB, err);
    }
    return err->status == HF_OK;
}

struct listing {
    const struct hf_gc_target *target;
    size_t root;
    hf_gc_judged visit;
    void *arg;
};

static enum hf_status on_listed(void *arg, const struct hf_gc_entry *entry)
{
    const struct listing *l = arg;
    const bool is_needed = need_of_roots(l->target, l->root, entry).kind == HF_NEEDED;

    return l->visit(l->arg, l->root, entry, is_needed ? HF_GC_NAMED : HF_GC_UNNAMED);
}

/* A sweep does not keep its listing. An incomplete one could hide a claim, so it fails the plan. */
static void list_again(void *arg, hf_gc_judged visit, void *visit_arg)
{
    const struct hf_gc_target *target = arg;
    struct hf_gc_files *files = target->sweep.files;
    struct listing l = {target, 0, visit, visit_arg};

    for (; l.root < target->sweep.root_count && search_storage(target, l.root, true); l.root++) {
        struct hf_error why = {0};
        const enum hf_status status =
            files->ops->list(files, target->roots[l.root], true, on_listed, &l, &why);
        if (status != HF_OK && status != HF_NOT_FOUND)
            hf_error_set(&target->needs->search_error, status, "%s",
                         hf_text_or(why.text, hf_status_text(status)));
    }
}

/* The trace of a claim depends on the order of files and checkpoints, which an undo in a bucket changes. */
static void restore_times(const struct hf_gc_target *target)
{
    struct hf_gc_needs *needs = target->needs;
    struct hf_error *err = &needs->search_error;
    struct hf_original_times times = {.notes.files = target->sweep.files,
                                      .skips_plans = needs->idle_since_ms == 0};
    char path[HF_GC_FILES_PATH_MAX];

    while (err->status == HF_OK && needs->dated_count < needs->kept.count) {
        struct hf_gc_checkpoint *one = &needs->kept.list[needs->dated_count++];
        const uint64_t listed_ms = one->modified_ms;
        err->status = hf_gc_path(path, err, "%s/chk-%" PRIu64, target->roots[0], one->id);
        if (err->status == HF_OK)
            err->status = hf_original_times_get(&times, path, &one->modified_ms, err);
        if (listed_ms != one->modified_ms && listed_ms > needs->restored_ms)
            needs->restored_ms = listed_ms;
    }
    if (times.notes.denied.status != HF_OK && needs->idle_since_ms != 0 && !needs->is_unclaimed)
        *err = times.notes.denied;
    hf_original_times_release(&times);
}

static enum hf_gc_reason review_on_storage(struct hf_gc_target *target, size_t root,
                                           const struct hf_gc_entry *entry,
                                           enum hf_gc_reason reason, struct hf_need *out_need)
{
    struct hf_gc_needs *needs = target->needs;
    struct hf_removals removals = {.arg = NULL};

    /* The discards of an active job are no claims, and need no further request. */
    if (needs->goal == HF_GC_SWEEP || needs->idle_since_ms != 0)
        restore_times(target);
    struct hf_storage_review review = {.stored = needs->stored,
                                       .files = target->sweep.files,
                                       .job_uri = target->uri,
                                       .directories = target->sweep.roots,
                                       .job = target->sweep.settings.job,
                                       .state = target->sweep.settings.state,
                                       .is_unclaimed = needs->is_unclaimed,
                                       .has_recorded_claim = needs->has_recorded_claim,
                                       .kept = needs->kept,
                                       .restored_ms = needs->restored_ms,
                                       .idle_since_ms = needs->idle_since_ms,
                                       .removals = &removals,
                                       .store = &target->store,
                                       .each_file = list_again,
                                       .arg = target,
                                       .claims = needs->claims};
    const bool is_wide = needs->goal < HF_GC_DISCARD_EXCLUSIVE || reason != HF_GC_DISCARDED ||
                         hf_is_changelog_file(root, entry->path);

    if (!search_storage(target, root, is_wide)) {
        *out_need = (struct hf_need){HF_NEED_UNKNOWN, NULL, needs->search_error.text};
        return HF_GC_UNREADABLE;
    }
    reason = hf_storage_review_file(&review, root, entry, reason, out_need);
    needs->claims = review.claims;
    hf_removals_release(&removals);
    if (out_need->kind == HF_NEED_UNKNOWN &&
        hf_stored_roots_corrupt_neighbour(needs->stored, target->uri) != NULL)
        hf_error_set(&needs->corrupt, HF_CORRUPT, "%s", out_need->cause);
    return reason;
}

/* ---------------------------------------------------------------------------- the review */

static bool is_covered_by_goal(enum hf_gc_goal goal, enum hf_gc_reason reason)
{
    return goal == HF_GC_SWEEP || reason == HF_GC_DISCARDED ||
           (goal == HF_GC_DISCARD_ALL &&
            (reason == HF_GC_RELEASED || reason == HF_GC_RELEASED_YOUNG));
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
        hf_gc_discard_spares(needs, id, entry->modified_ms))
        return HF_GC_PENDING;
    if (may_be_merged_by_namesake(target, entry))
        return HF_GC_FOLDER_IN_USE;
    struct hf_need need = need_of_roots(target, root, entry);
    if (HF_MUTANT(gc_ignores_roots))
        return reason;
    if (need.kind != HF_NOT_NEEDED)
        reason = need.kind == HF_NEEDED ? HF_GC_NAMED : HF_GC_UNREADABLE;
    else if (needs->stored != NULL && entry->kind == HF_GC_FILE &&
             is_covered_by_goal(needs->goal, reason))
        reason = review_on_storage(target, root, entry, reason, &need);
    needs->needed_count += need.kind == HF_NEEDED;
    if (need.kind == HF_NEED_UNKNOWN)
        note_unknown(needs, &need);
    return reason;
}

enum hf_status hf_gc_review_note_claims(const struct hf_gc_target *target, struct hf_error *err)
{
    const struct hf_gc_needs *needs = target->needs;

    if (needs == NULL || needs->stored == NULL || needs->goal != HF_GC_SWEEP)
        return HF_OK;
    json_t *loans = hf_stored_roots_loans(needs->stored);
    hf_distant_loans_note(loans, needs->storages, target->uri);
    return hf_borrower_notes_write(loans, target->sweep.files, target->uri, target->roots[0], err);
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
               ? hf_gc_discard_confirm(target, err)
               : hf_error_set(err, needs->search_error.status, "%s", needs->search_error.text);
}
