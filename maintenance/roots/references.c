/* Reads the roots job by job, because the roots of one job stand in for each other: a running job
 * deletes a checkpoint only after it has completed a later one, and from then on it needs no file
 * that the later one does not reference. */
#include "maintenance/roots/references.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "maintenance/roots/lenders.h"
#include "maintenance/roots/root_reader.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/concurrent.h"

#include <stdlib.h>
#include <string.h>

enum {
    LOADS_MAX = 4,
    /* With transient storages: the jobs that are read at a time, and the open buckets at which
     * they are closed. */
    TRANSIENT_JOBS_MAX = 16,
    TRANSIENT_STORAGES_MAX = 8,
};
#define CORRUPT_LOAN "its entry in the metadata store is corrupt"

/* A root and what became of it. A handle is replaced by the root that it contains. */
struct item {
    struct hf_root root;
    char *owned_uri;
    enum hf_root_outcome outcome;
    char *cause;
};

static bool is_pending_discard(const struct hf_root *root)
{
    return root->kind == HF_ROOT_FILES && root->uri[0] == '\0' && root->object[0] != '\0' &&
           !hf_root_has_checkpoint(root);
}

static enum hf_status read_item(struct hf_root_reader *r, struct item *item)
{
    struct hf_root *root = &item->root;
    char uri[HF_GC_FILES_PATH_MAX];
    uint64_t started_ms = 0;

    item->outcome = HF_ROOT_READ;
    if (root->workload[0] != '\0')
        return HF_OK;
    /* A pending discard needs its checkpoint object only to find the files to delete, so it does not keep a trash. */
    if (r->options->is_for_trash && is_pending_discard(root) && !HF_MUTANT(discard_blocks_purge))
        return HF_OK;
    if (root->object[0] != '\0' && hf_location_spell(HF_BYTES_OF_STRING(root->object), uri))
        hf_reference_index_add_file(r->index, root, uri);
    if (root->uri[0] == '\0' && root->kind != HF_ROOT_CHECKPOINT)
        return HF_OK;
    if (root->kind == HF_ROOT_FILES && hf_location_spell(HF_BYTES_OF_STRING(root->uri), uri))
        hf_reference_index_add_tree(r->index, root, uri);
    if (root->kind == HF_ROOT_HANDLE)
        item->outcome = hf_root_read_handle(r, root, uri, &started_ms);
    if (root->kind == HF_ROOT_HANDLE && item->outcome == HF_ROOT_READ &&
        (uri[0] != '\0' || hf_root_has_checkpoint(root))) {
        item->owned_uri = hf_strdup(uri);
        if (item->owned_uri == NULL)
            return HF_NO_MEMORY;
        root->kind = HF_ROOT_CHECKPOINT;
        root->object = hf_root_has_checkpoint(root) ? root->uri : "";
        root->uri = item->owned_uri;
        root->started_ms = started_ms;
        if (!hf_root_has_checkpoint(root))
            root->state = HF_ROOT_DECLARED;
    }
    if (r->options->on_root != NULL && root->uri[0] != '\0') {
        hf_concurrent_lock(r->reporting);
        r->options->on_root(r->options->on_root_arg, root);
        hf_concurrent_unlock(r->reporting);
    }
    if (root->kind == HF_ROOT_CHECKPOINT)
        item->outcome = hf_root_read_checkpoint(r, root);
    if (item->outcome == HF_ROOT_READ)
        return HF_OK;
    item->cause = hf_strdup(r->why.text);
    return item->cause != NULL ? HF_OK : HF_NO_MEMORY;
}

struct job {
    struct item *items;
    size_t count;
    /* The latest checkpoint that was read and that the job goes on from; 0: none. */
    uint64_t latest;
    bool has_writer;
    /* The job's restore path is in the scope, so the job may use files there. */
    bool is_restored_from_scope;
};

static bool is_job_graph(const struct hf_root *root)
{
    return root->kind == HF_ROOT_HANDLE && !hf_root_has_checkpoint(root);
}

static bool is_named_in_scope(const struct hf_root_reader *r, const struct hf_root *root)
{
    for (size_t i = 0; i < r->scope_count; i++) {
        if (hf_root_is_named_in(root, r->scope[i].spelled))
            return true;
    }
    return false;
}

static bool is_restore_path_in_scope(struct hf_root_reader *r, const struct hf_root *root)
{
    char directory[HF_GC_FILES_PATH_MAX];

    return root->kind == HF_ROOT_CHECKPOINT && root->state == HF_ROOT_DECLARED &&
           r->scope_count > 0 && root->uri[0] != '\0' && hf_root_directory(root, directory) &&
           hf_reference_index_covers(r->index, directory) &&
           !HF_MUTANT(references_ignore_restore_path);
}

static void add_unknown(struct hf_root_reader *r, const struct hf_root *root, const char *cause)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    bool has_directory = root->kind != HF_ROOT_HANDLE && hf_root_directory(root, directory);

    if (has_directory)
        hf_root_home(directory, home);
    bool is_unrelated = root->is_unrelated && !root->is_related;
    if (is_unrelated)
        hf_reference_index_add_not_checked(r->index, root, "unreadable, and named by --unrelated");
    if (has_directory && (root->self_contained || is_unrelated))
        hf_reference_index_add_unknown(r->index, root, home, cause);
    else if (!is_unrelated)
        hf_reference_index_add_unknown(r->index, root, NULL, cause);
}

/* A directory that is mounted for each cluster or job cannot be told from one that was deleted. */
static void report_missing_directory(struct hf_root_reader *r, const struct hf_root *root,
                                     const char *home)
{
    char why[HF_ERROR_TEXT_MAX];

    snprintf(why, sizeof why, "files in %.200s were deleted or are not mounted here", home);
    hf_reference_index_add_not_checked(r->index, root, why);
}

/* Other files in the cluster's directory show that the handle's file was deleted. Without them, the
 * file may exist where the cluster runs, and point to any checkpoint. */
static void settle_missing_handle(struct hf_root_reader *r, const struct hf_root *handle)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char cause[HF_ERROR_TEXT_MAX];
    struct hf_root unknown = *handle;

    if (!hf_location_spell(HF_BYTES_OF_STRING(handle->uri), directory))
        return;
    hf_location_parent(directory, directory);
    report_missing_directory(r, handle, directory);
    if (!hf_root_is_vacant(r, directory) || HF_MUTANT(references_missing_handle_is_free))
        return;
    snprintf(cause, sizeof cause, "%.300s is empty or missing here", directory);
    unknown.state = HF_ROOT_DECLARED;
    add_unknown(r, &unknown, cause);
}

/* A root whose file is gone, and that no later root of its job replaces. */
static void follow_vanished(struct hf_root_reader *r, struct job *job, const struct item *item)
{
    const struct hf_root *root = &item->root;
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX] = "";
    bool is_active = root->state == HF_ROOT_ACTIVE && !is_job_graph(root);
    enum hf_root_outcome outcome = HF_ROOT_GONE;

    if (root->kind == HF_ROOT_CHECKPOINT && hf_root_directory(root, directory) &&
        hf_root_is_checkpoint_name(hf_location_name(directory)))
        hf_root_home(directory, home);
    for (size_t i = 0; outcome == HF_ROOT_GONE && i < job->count; i++) {
        const struct hf_root *writer = &job->items[i].root;
        if (writer->kind == HF_ROOT_WRITER && writer->uri[0] != '\0')
            outcome = hf_root_read_writer(r, root, writer->uri, root->checkpoint);
    }
    if (outcome == HF_ROOT_GONE && hf_root_has_checkpoint(root) &&
        root->state != HF_ROOT_IN_TRASH && home[0] != '\0')
        outcome = hf_root_read_later(r, root, home, root->checkpoint);
    if (outcome == HF_ROOT_READ) {
        job->latest = root->checkpoint + 1;
        return;
    }
    r->vanished += hf_gc_ref_of(HF_BYTES_OF_STRING(root->uri)).low;
    if (r->options->is_for_trash && is_active && home[0] != '\0' &&
        !HF_MUTANT(purge_takes_files_of_missing_root))
        hf_reference_index_add_unknown(r->index, root, home, item->cause);
    if (outcome != HF_ROOT_GONE)
        add_unknown(r, root, r->why.text);
    else if (is_active && (job->has_writer || job->is_restored_from_scope || home[0] == '\0' ||
                           !hf_root_home_is_gone(r, home)))
        add_unknown(r, root, item->cause);
    else if (root->kind == HF_ROOT_HANDLE)
        settle_missing_handle(r, root);
    else if (is_active)
        report_missing_directory(r, root, home);
}

/* An object is deleted when its checkpoint is subsumed, and the next load has the successor. */
static void settle_without_directory(struct hf_root_reader *r, const struct job *job,
                                     const struct item *item)
{
    const struct hf_root *root = &item->root;

    for (size_t i = 0; i < job->count; i++) {
        const struct item *other = &job->items[i];
        if (item->outcome == HF_ROOT_GONE && other->outcome == HF_ROOT_READ &&
            other->root.kind == HF_ROOT_CHECKPOINT && other->root.checkpoint > root->checkpoint)
            return;
    }
    if (item->outcome == HF_ROOT_GONE && root->state != HF_ROOT_ACTIVE)
        return;
    if (item->outcome == HF_ROOT_GONE)
        r->vanished += hf_gc_ref_of(HF_BYTES_OF_STRING(root->object)).low;
    add_unknown(r, root, item->cause);
}

/* Decides what a root that was not read means for the files. */
static void settle(struct hf_root_reader *r, struct job *job, const struct item *item)
{
    const struct hf_root *root = &item->root;
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    bool is_replaced = job->latest > root->checkpoint;

    if (root->uri[0] == '\0') {
        settle_without_directory(r, job, item);
        return;
    }
    if (item->outcome == HF_ROOT_GONE) {
        if (r->options->is_for_trash && !is_replaced && root->kind == HF_ROOT_CHECKPOINT &&
            hf_root_directory(root, directory) && !HF_MUTANT(purge_takes_missing_root))
            hf_reference_index_add_tree(r->index, root, directory);
        if (!is_replaced && root->state != HF_ROOT_QUARANTINED && root->state != HF_ROOT_PINNED &&
            !HF_MUTANT(references_vanished_is_free))
            follow_vanished(r, job, item);
        return;
    }
    if (root->kind == HF_ROOT_CHECKPOINT && hf_root_directory(root, directory)) {
        hf_reference_index_add_tree(r->index, root, directory);
        hf_root_home(directory, home);
        /* The storage may be mounted here under another path, and the checkpoint be replaced. */
        if (item->outcome == HF_ROOT_UNREACHABLE && root->state == HF_ROOT_ACTIVE &&
            strcmp(home, directory) != 0 &&
            hf_root_read_later_in_stand_in(r, root, home, root->checkpoint))
            return;
    }
    /* A job that has a checkpoint does not go back to its restore path. */
    if ((job->latest != 0 || root->is_superseded) &&
        (root->state == HF_ROOT_DECLARED || is_job_graph(root)))
        return;
    struct hf_root unknown = *root;
    /* Otherwise one storageDir that is absent here would prevent all discards. listed_starts.c keeps the snapshots. */
    if (is_job_graph(root) && item->outcome == HF_ROOT_UNREACHABLE) {
        unknown.state = HF_ROOT_DECLARED;
        hf_reference_index_add_not_checked(r->index, root, "its job graph is not accessible here");
    }
    add_unknown(r, &unknown, item->cause);
}

/* A savepoint references nothing outside itself, so it says nothing about the job's next
 * checkpoint. */
static bool continues_job(const struct item *item)
{
    char directory[HF_GC_FILES_PATH_MAX];

    return item->outcome == HF_ROOT_READ && item->root.kind == HF_ROOT_CHECKPOINT &&
           item->root.state == HF_ROOT_ACTIVE && hf_root_directory(&item->root, directory) &&
           hf_root_is_checkpoint_name(hf_location_name(directory));
}

/* A job may run without any checkpoint among its roots, for example without HA. */
static void read_writers(struct hf_root_reader *r, const struct job *job)
{
    for (size_t i = 0; i < job->count; i++) {
        const struct hf_root *writer = &job->items[i].root;
        if (writer->kind == HF_ROOT_WRITER && writer->uri[0] != '\0' && !writer->self_contained &&
            !hf_root_is_read_by_caller(r, writer->uri) &&
            hf_root_read_writer(r, writer, writer->uri, 0) > HF_ROOT_GONE)
            add_unknown(r, writer, r->why.text);
    }
}

/* A sweep finds the job directories beside its own on the storage (stored_roots.h). */
static bool is_beside_first_scope(const struct hf_root_reader *r, const char *uri)
{
    char parent[HF_GC_FILES_PATH_MAX];
    char own[HF_GC_FILES_PATH_MAX];

    if (!r->options->skips_first_scope || r->options->finds_misplaced_files ||
        !hf_location_spell(HF_BYTES_OF_STRING(uri), parent) ||
        !hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(parent))))
        return false;
    hf_location_parent(parent, parent);
    hf_location_parent(r->scope[0].spelled, own);
    return strcmp(parent, own) == 0;
}

/* A job's directory does not borrow from itself, whatever its spelling. */
static bool is_same_job_directory(const struct hf_root_reader *r, const char *uri)
{
    return hf_root_is_first_scope(r, uri) &&
           hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(r->scope[0].resolved)));
}

/* The scope is mounted, so a directory that is missing from it was deleted. */
static bool is_deleted_from_scope(const struct hf_root_reader *reader, const char *uri)
{
    struct hf_root_reader r = *reader; /* keeps the caller's cause */
    struct hf_location location;

    if (!hf_location_init(&location, uri))
        return false;
    bool is_deleted = hf_path_is_below(location.resolved, r.scope[0].resolved) &&
                      hf_root_home_is_gone(&r, location.spelled);
    hf_location_release(&location);
    return is_deleted;
}

/* The lender's directory may be one of many in the scope. */
static void read_borrower_of_any_job(struct hf_root_reader *r, const struct hf_root *root)
{
    if (root->uri[0] == '\0')
        hf_reference_index_add_unknown_loan(r->index, root, CORRUPT_LOAN);
    else if (hf_root_read_writer(r, root, root->uri, 0) > HF_ROOT_GONE &&
             !is_deleted_from_scope(r, root->uri))
        hf_reference_index_add_unknown_loan(r->index, root, r->why.text);
}

static void read_borrower(struct hf_root_reader *r, const struct hf_roots *roots,
                          const struct hf_root *root)
{
    enum hf_location_match match = hf_lender_match(r, root);

    if (is_beside_first_scope(r, root->uri) || is_same_job_directory(r, root->uri) ||
        (match == HF_LOCATION_DIFFERENT && HF_MUTANT(references_trust_recorded_lender)))
        return;
    if (match == HF_LOCATION_DIFFERENT) {
        if (!hf_root_read_other_borrower(r, root) && r->options->covers_many_jobs &&
            !HF_MUTANT(references_miss_lender_below_scope))
            read_borrower_of_any_job(r, root);
    } else if (root->uri[0] == '\0') {
        add_unknown(r, root, CORRUPT_LOAN);
    } else if (hf_root_read_writer(r, root, root->uri, 0) > HF_ROOT_GONE &&
               (match == HF_LOCATION_SAME || !hf_scope_is_named(r, roots))) {
        add_unknown(r, root, r->why.text);
    }
}

/* The jobs that are read at the same time share the storages. */
struct sharing {
    /* Jobs that may have a request in progress. */
    size_t busy;
    /* Cleared by a job that waits for the storages to be closed. */
    bool has_room;
};

/* Call between two roots. The last job to arrive closes the storages. */
static void make_room(struct hf_files_by_uri *storages, struct sharing *sharing)
{
    sharing->busy--;
    while (storages != NULL && storages->is_transient &&
           storages->count >= TRANSIENT_STORAGES_MAX) {
        sharing->has_room = sharing->busy == 0;
        if (sharing->has_room)
            hf_files_by_uri_release(storages);
        else
            hf_concurrent_wait(NULL, &sharing->has_room, true);
    }
    sharing->busy++;
}

static enum hf_status read_job(struct hf_root_reader *r, const struct hf_roots *roots,
                               struct job *job, struct sharing *sharing)
{
    const struct hf_references_options *options = r->options;

    for (size_t i = 0; i < job->count; i++) {
        struct item *item = &job->items[i];
        if (options->go_on != NULL && !options->go_on(options->arg))
            return HF_CANCELED;
        make_room(options->storages, sharing);
        enum hf_status status = read_item(r, item);
        if (status != HF_OK)
            return status;
        job->is_restored_from_scope =
            job->is_restored_from_scope || is_restore_path_in_scope(r, &item->root);
        if (continues_job(item) && item->root.checkpoint > job->latest)
            job->latest = item->root.checkpoint;
        job->has_writer = job->has_writer || item->root.kind == HF_ROOT_WRITER;
    }
    for (size_t i = 0; i < job->count; i++) {
        struct hf_root *root = &job->items[i].root;
        root->is_related = job->is_restored_from_scope || is_named_in_scope(r, root);
        make_room(options->storages, sharing);
        if (root->kind == HF_ROOT_BORROWER)
            read_borrower(r, roots, root);
    }
    for (size_t i = 0; i < job->count; i++) {
        make_room(options->storages, sharing);
        struct item *item = &job->items[i];
        if (item->outcome == HF_ROOT_READ)
            continue;
        hf_root_note_superseded(&item->root, roots);
        settle(r, job, item);
    }
    if (job->latest == 0)
        read_writers(r, job);
    return HF_OK;
}

/* ---------------------------------------------------------------------------- all roots */

/* Roots without a cluster come last, because a message names the first root that needs a file. */
static int by_job(const struct hf_root *a, const struct hf_root *b)
{
    int order = strcmp(b->cluster, a->cluster);

    if (order == 0)
        order = strcmp(a->job, b->job);
    return order != 0 ? order : strcmp(a->source, b->source);
}

/* The oldest checkpoint first: it is the next to be deleted. */
static int by_job_and_checkpoint(const void *a, const void *b)
{
    const struct hf_root *one = &((const struct item *)a)->root;
    const struct hf_root *other = &((const struct item *)b)->root;
    int order = by_job(one, other);

    return order != 0
               ? order
               : (one->checkpoint > other->checkpoint) - (one->checkpoint < other->checkpoint);
}

struct reading {
    struct hf_root_reader *reader;
    const struct hf_roots *roots;
    struct job *jobs;
    struct sharing sharing;
};

/* Jobs are read concurrently, so each has its own copy of the reader's state. */
static enum hf_status read_job_task(void *arg, size_t index, struct hf_error *err)
{
    struct reading *reading = arg;
    struct sharing *sharing = &reading->sharing;
    struct hf_root_reader r = *reading->reader;

    (void)err;
    r.vanished = 0;
    sharing->busy++;
    enum hf_status status = read_job(&r, reading->roots, &reading->jobs[index], sharing);
    sharing->has_room |= --sharing->busy == 0;
    reading->reader->vanished += r.vanished;
    return status;
}

static enum hf_status read_jobs(struct hf_root_reader *r, const struct hf_roots *roots)
{
    hf_auto_free struct item *items = hf_calloc(roots->count + 1, sizeof *items);
    hf_auto_free struct job *jobs = hf_calloc(roots->count + 1, sizeof *jobs);
    size_t count = 0;

    if (items == NULL || jobs == NULL)
        return HF_NO_MEMORY;
    for (size_t i = 0; i < roots->count; i++)
        items[i].root = roots->at[i];
    qsort(items, roots->count, sizeof *items, by_job_and_checkpoint);
    for (size_t i = 0; i < roots->count; i++) {
        if (i == 0 || by_job(&items[i - 1].root, &items[i].root) != 0)
            jobs[count++].items = &items[i];
        jobs[count - 1].count++;
    }
    const bool is_transient = r->options->storages != NULL && r->options->storages->is_transient;
    enum hf_status status = hf_concurrent_each_limited(
        count, is_transient ? TRANSIENT_JOBS_MAX : HF_CONCURRENT_TASKS_MAX, read_job_task,
        &(struct reading){.reader = r, .roots = roots, .jobs = jobs}, NULL);
    for (size_t i = 0; i < roots->count; i++) {
        hf_free(items[i].owned_uri);
        hf_free(items[i].cause);
    }
    return status;
}

static enum hf_status read_roots(const struct hf_roots *roots,
                                 const struct hf_references_options *options,
                                 struct hf_references **out, uint64_t *out_vanished,
                                 struct hf_error *err)
{
    if (roots->incomplete.status != HF_OK && !HF_MUTANT(references_accept_incomplete_roots))
        return hf_error_set(err, roots->incomplete.status, "%s", roots->incomplete.text);
    struct hf_reference_cache *own = options->cache == NULL ? hf_reference_cache_new() : NULL;
    struct hf_concurrent_lock reporting = {0};
    struct hf_root_reader r = {.options = options,
                               .reporting = &reporting,
                               .index = hf_reference_index_new(options),
                               .cache = own != NULL ? own : options->cache};
    enum hf_status status = HF_NO_MEMORY;
    /* The roots are those of all clusters, and what they contain only keeps files. */
    const struct hf_confinement *confinement = hf_confinement_set(NULL);

    if (r.index != NULL) {
        r.scope = hf_reference_index_scope(r.index, &r.scope_count);
        status = read_jobs(&r, roots);
    }
    if (status == HF_OK)
        status = hf_reference_index_finish(r.index);
    hf_confinement_set(confinement);
    hf_reference_cache_free(own);
    if (status != HF_OK) {
        hf_references_free(r.index);
        return hf_error_set(err, status,
                            "cannot read the references of the retained checkpoints: %s",
                            hf_status_text(status));
    }
    *out = r.index;
    *out_vanished = r.vanished;
    return HF_OK;
}

enum hf_status hf_references_read(const struct hf_roots *roots,
                                  const struct hf_references_options *options,
                                  struct hf_references **out, struct hf_error *err)
{
    uint64_t vanished;

    return read_roots(roots, options, out, &vanished, err);
}

/* If the same roots are gone after a new load, they have no successor. */
enum hf_status hf_references_load(const struct hf_roots_loader *loader,
                                  const struct hf_references_options *options,
                                  struct hf_references **out, struct hf_error *err)
{
    uint64_t before = 0;

    for (int loads = 1;; loads++) {
        struct hf_roots roots = {0};
        struct hf_references *references = NULL;
        uint64_t vanished = 0;
        enum hf_status status = loader->load(loader->arg, &roots, err);
        if (status == HF_OK)
            status = read_roots(&roots, options, &references, &vanished, err);
        hf_roots_release(&roots);
        if (status != HF_OK)
            return status;
        if (vanished == 0 || vanished == before || loads == LOADS_MAX) {
            *out = references;
            return HF_OK;
        }
        hf_references_free(references);
        before = vanished;
    }
}
