/* A link is identified by the job ID and the path below the job's directory, as in gc/sweep/plan.h.
 *
 * A checkpoint that cannot be read may reference any file, so nothing is reclaimable. One that is
 * corrupt for certain cannot be restored, and affects only the jobs beside it, as in a sweep. */
#include "maintenance/usage/links.h"

#include "base/mutant.h"
#include "base/text.h"
#include "gc/formats/misplaced_files.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/usage/layout.h"
#include "maintenance/usage/problems.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Listings after the first. See gc/sweep/sibling_jobs.c. */
enum { CONFIRMATIONS = 2 };

struct hf_survey_links {
    struct hf_gc_refs lenders; /* job IDs */
    struct hf_gc_refs files;
    struct hf_gc_refs folders;    /* of merged files */
    struct hf_gc_refs savepoints; /* names */
    struct hf_gc_refs misplaced;  /* names of files, in any checkpoint or savepoint */
    bool has_expired_savepoint;
    /* Each `_metadata` that was read, by its path, size and time. */
    struct hf_gc_refs read;
    /* The directories whose jobs lie beside a corrupt checkpoint. */
    struct hf_gc_refs corrupt_parents;
};

enum hf_status hf_survey_links_open(struct hf_surveying *s, struct hf_error *err)
{
    struct hf_survey_links *links = s->links = hf_calloc(1, sizeof *links);

    if (links == NULL)
        return hf_surveying_no_memory(err);
    hf_gc_refs_init(&links->lenders, HF_GC_REFS_MAX);
    hf_gc_refs_init(&links->files, HF_GC_REFS_MAX);
    hf_gc_refs_init(&links->folders, HF_GC_REFS_MAX);
    hf_gc_refs_init(&links->savepoints, HF_GC_REFS_MAX);
    hf_gc_refs_init(&links->misplaced, HF_GC_REFS_MAX);
    hf_gc_refs_init(&links->read, HF_GC_REFS_MAX);
    hf_gc_refs_init(&links->corrupt_parents, HF_GC_REFS_MAX);
    for (size_t i = 0; i < s->is.count; i++) {
        const struct hf_survey_directory *d = s->is.directories[i];
        if (d->kind == HF_SURVEY_SAVEPOINT && d->is_expired)
            links->has_expired_savepoint = true;
    }
    return HF_OK;
}

void hf_survey_links_close(struct hf_surveying *s)
{
    struct hf_survey_links *links = s->links;

    if (links == NULL)
        return;
    hf_gc_refs_release(&links->lenders);
    hf_gc_refs_release(&links->files);
    hf_gc_refs_release(&links->folders);
    hf_gc_refs_release(&links->savepoints);
    hf_gc_refs_release(&links->misplaced);
    hf_gc_refs_release(&links->read);
    hf_gc_refs_release(&links->corrupt_parents);
    hf_free(links);
    s->links = NULL;
}

static struct hf_bytes job_bytes(const char *job)
{
    return (struct hf_bytes){(const uint8_t *)job, HF_GC_JOB_SIZE};
}

static struct hf_bytes key_of(const char *job, struct hf_gc_ref name,
                              uint8_t out[HF_GC_JOB_SIZE + sizeof name])
{
    memcpy(mempcpy(out, job, HF_GC_JOB_SIZE), &name, sizeof name);
    return (struct hf_bytes){out, HF_GC_JOB_SIZE + sizeof name};
}

static struct hf_gc_ref identity_of(const char *folder, const struct hf_gc_checkpoint *checkpoint)
{
    struct hf_gc_ref ref = hf_gc_ref_of(HF_BYTES_OF_STRING(folder));

    ref.high = (ref.high + checkpoint->size * 0x9e3779b97f4a7c15u + checkpoint->modified_ms) | 1;
    return ref;
}

static struct hf_bytes ref_bytes(const struct hf_gc_ref *ref)
{
    return (struct hf_bytes){(const uint8_t *)ref, sizeof *ref};
}

/* The directory that has the job directories beside `d`. */
static struct hf_bytes parent_of(const struct hf_surveyed *d)
{
    const char *slash = strrchr(d->is.path, '/');

    if (d->is.kind == HF_SURVEY_CHECKPOINTS)
        return HF_BYTES_OF_STRING(d->is.path);
    return (struct hf_bytes){(const uint8_t *)d->is.path,
                             slash != NULL ? (size_t)(slash - d->is.path) : 0};
}

/* ---------------------------------------------------------------------------- one checkpoint */

struct reading {
    struct hf_survey_links *links;
    const char *name; /* of the checkpoint's directory */
    struct hf_metadata_visitor plan;
    struct hf_survey_wanted *wanted; /* may be NULL */
};

static enum hf_status on_link(void *arg, const struct hf_gc_link *link)
{
    const struct reading *r = arg;
    uint8_t key[HF_GC_JOB_SIZE + sizeof link->name];

    if (link->kind == HF_GC_LINK_UNCLEAR)
        return HF_INVALID;
    enum hf_status status = hf_gc_refs_add(&r->links->lenders, job_bytes(link->job));
    if (status != HF_OK)
        return status;
    return hf_gc_refs_add(link->kind == HF_GC_LINK_FOLDER ? &r->links->folders : &r->links->files,
                          key_of(link->job, link->name, key));
}

/* A job that has claimed a native savepoint continues to use its files. */
static enum hf_status note_savepoints(const struct reading *r, struct hf_bytes path)
{
    static const char prefix[] = "savepoint-";
    const uint8_t *end = path.data + path.size;
    enum hf_status status = HF_OK;

    for (const uint8_t *at = path.data;
         status == HF_OK &&
         (at = memmem(at, (size_t)(end - at), prefix, sizeof prefix - 1)) != NULL;
         at++) {
        const uint8_t *slash = memchr(at, '/', (size_t)(end - at));
        const struct hf_bytes name = {at, (size_t)((slash != NULL ? slash : end) - at)};
        if (!hf_bytes_equal(name, HF_BYTES_OF_STRING(r->name)))
            status = hf_gc_refs_add(&r->links->savepoints, name);
    }
    return status;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    const struct reading *r = arg;
    enum hf_status status = HF_OK;

    if (r->links->has_expired_savepoint && handle->kind != HF_METADATA_INLINE &&
        handle->path.size > 0)
        status = note_savepoints(r, handle->path);
    if (status == HF_OK && hf_handle_may_be_misplaced(handle, r->name))
        status = hf_gc_refs_add(&r->links->misplaced, handle->path);
    if (status == HF_OK && r->wanted != NULL)
        status = hf_survey_wanted_add(r->wanted, handle);
    return status == HF_OK && r->plan.handle != NULL ? r->plan.handle(r->plan.arg, handle) : status;
}

static enum hf_status on_folder(void *arg, struct hf_bytes uri, bool shared)
{
    const struct reading *r = arg;

    return r->plan.folder != NULL ? r->plan.folder(r->plan.arg, uri, shared) : HF_OK;
}

static bool is_corrupt(struct hf_gc_files *files, const char *path)
{
    struct hf_gc_source file;
    struct hf_error ignored;

    if (hf_gc_source_open(&file, files, path, &ignored) != HF_OK)
        return false;
    bool is_damaged = hf_metadata_is_damaged(&file.source, &ignored);
    hf_gc_source_close(&file);
    return is_damaged;
}

/* Other programs, such as Parquet, also write files called `_metadata`. A savepoint references
 * nothing outside its own directory. */
static enum hf_status note_unreadable(struct hf_surveying *s, struct hf_surveyed *d,
                                      const char *path, uint64_t id, const struct hf_error *why)
{
    bool is_savepoint = strstr(path, "/savepoint-") != NULL && id == 0;
    bool is_damaged = why->status == HF_INVALID && is_corrupt(s->is.files, path);
    bool is_foreign = is_damaged && id == 0 && !is_savepoint && (d == NULL || d->is.job[0] == '\0');

    if (is_foreign && d != NULL && d->is.checkpoint_count == 1)
        d->is.kind = HF_SURVEY_OTHER;
    if (is_foreign)
        return HF_OK;
    hf_surveying_skip(
        s, why->text,
        !is_savepoint && (!is_damaged || d == NULL) && !HF_MUTANT(survey_ignores_unreadable));
    if (d == NULL)
        return HF_OK;
    d->is_blocked = true;
    d->is.note = hf_text_or(hf_surveying_text(s, why->text), "a checkpoint is unreadable");
    return is_damaged && !is_savepoint ? hf_gc_refs_add(&s->links->corrupt_parents, parent_of(d))
                                       : HF_OK;
}

static bool is_newest(const struct hf_surveyed *d, const struct hf_gc_checkpoint *checkpoint)
{
    return d != NULL && d->is.newest != NULL && d->is.newest->id == checkpoint->id;
}

enum hf_status hf_survey_links_read(struct hf_surveying *s, struct hf_surveyed *d,
                                    const char *folder, const struct hf_gc_checkpoint *checkpoint,
                                    struct hf_gc_plan *plan, struct hf_error *err)
{
    struct reading r = {.links = s->links, .name = strrchr(folder, '/') + 1};
    const struct hf_metadata_visitor visitor = {
        .arg = &r, .handle = on_handle, .folder = on_folder};
    struct hf_gc_linking linking = {
        .folder = folder,
        .files = s->is.files,
        .found = on_link,
        .arg = &r,
        .next = &visitor,
        .includes_own = plan == NULL || (d->has_namesake && !HF_MUTANT(survey_ignores_namesakes))};
    const struct hf_gc_ref identity = identity_of(folder, checkpoint);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_survey_wanted wanted;
    struct hf_gc_source file;
    struct hf_error why = {0};

    enum hf_status status = hf_surveying_go_on(s, err);
    if (status == HF_OK)
        status = hf_gc_path(path, err, "%s/_metadata", folder);
    if (status != HF_OK)
        return status;
    status = hf_gc_source_open(&file, s->is.files, path, &why);
    if (status == HF_OK) {
        hf_survey_wanted_init(&wanted, s, folder);
        r.wanted = s->options->finds_problems && is_newest(d, checkpoint) ? &wanted : NULL;
        status = plan != NULL ? hf_gc_plan_mark(plan, folder, false, &r.plan) : HF_OK;
        if (status == HF_OK) {
            status = hf_gc_links_read(NULL, &(struct hf_gc_identity){.path = path}, &linking,
                                      &file.source, &why);
            if (plan != NULL)
                hf_gc_plan_mark_end(plan, status == HF_NOT_FOUND ? HF_OK : status);
        }
        hf_gc_source_close(&file);
        if (!hf_survey_wanted_end(&wanted) && status == HF_OK && d != NULL)
            d->may_lack_files = true;
        if (status != HF_OK && why.text[0] == '\0')
            hf_error_set(&why, status, "a path in it is too long or contains \"..\"");
        if (status != HF_OK)
            hf_error_wrap(&why, status, "%.300s", path);
    }
    if (status == HF_NOT_FOUND)
        return status;
    if (plan != NULL)
        hf_gc_plan_written(plan, checkpoint->modified_ms);
    if (status != HF_OK && status != HF_NO_MEMORY)
        status = note_unreadable(s, d, path, checkpoint->id, &why);
    if (status == HF_OK)
        status = hf_gc_refs_add(&s->links->read, ref_bytes(&identity));
    return status == HF_OK ? HF_OK : hf_surveying_no_memory(err);
}

/* ---------------------------------------------------------------------------- one directory */

struct directory_reading {
    struct hf_surveying *s;
    struct hf_surveyed *d;
    struct hf_gc_plan *plan;
    struct hf_error *err;
};

static bool is_discarded(const struct hf_surveyed *d, const struct hf_gc_checkpoint *checkpoint)
{
    const struct hf_survey_checkpoint *listed =
        d != NULL ? hf_surveyed_checkpoint(d, checkpoint->id) : NULL;

    return listed != NULL && listed->is_discarded && listed->size == checkpoint->size &&
           listed->modified_ms == checkpoint->modified_ms;
}

static bool is_settled(const struct hf_surveying *s, const struct hf_surveyed *d,
                       const char *folder, const struct hf_gc_checkpoint *checkpoint)
{
    const struct hf_gc_ref identity = identity_of(folder, checkpoint);

    return is_discarded(d, checkpoint) || hf_gc_refs_has(&s->links->read, ref_bytes(&identity));
}

static enum hf_status read_one(void *arg, const char *folder,
                               const struct hf_gc_checkpoint *checkpoint)
{
    const struct directory_reading *r = arg;

    if (is_settled(r->s, r->d, folder, checkpoint))
        return HF_OK;
    return hf_survey_links_read(r->s, r->d, folder, checkpoint, r->plan, r->err);
}

/* Lists a job's directory until it has no unread checkpoint. */
static enum hf_status read_current(struct directory_reading *r, const char *directory)
{
    struct hf_gc_reading reading = {0};
    enum hf_status status =
        hf_gc_reading_finish(&reading, r->s->is.files, directory, NULL, read_one, r, r->err);

    hf_gc_reading_release(&reading);
    if (status == HF_OK || status == HF_NO_MEMORY || status == HF_CANCELED)
        return status;
    hf_surveying_skip(r->s, r->err->text, true);
    return HF_OK;
}

enum hf_status hf_survey_links_read_all(struct hf_surveying *s, struct hf_surveyed *d,
                                        bool lists_again, struct hf_gc_plan *plan,
                                        struct hf_error *err)
{
    struct directory_reading r = {s, d, plan, err};
    char directory[HF_GC_FILES_PATH_MAX];
    char folder[HF_GC_FILES_PATH_MAX];

    hf_survey_path(&s->is, &d->is, directory);
    directory[hf_path_size(directory, 0)] = '\0';
    for (size_t i = 0; i < d->is.checkpoint_count; i++) {
        const struct hf_survey_checkpoint *one = &d->is.checkpoints[i];
        bool is_numbered = one->id != 0 || d->is.kind == HF_SURVEY_JOB;
        enum hf_status status = is_numbered
                                    ? hf_gc_path(folder, err, "%s/chk-%" PRIu64, directory, one->id)
                                    : hf_gc_path(folder, err, "%s", hf_text_or(directory, "/"));
        if (status == HF_OK)
            status = read_one(&r, folder,
                              &(struct hf_gc_checkpoint){one->id, one->size, one->modified_ms});
        if (status != HF_OK && status != HF_NOT_FOUND)
            return status;
        if (status == HF_NOT_FOUND && is_numbered && !HF_MUTANT(survey_lists_once))
            lists_again = true;
    }
    return lists_again ? read_current(&r, directory) : HF_OK;
}

static enum hf_status read_other_directory(void *arg, size_t index, struct hf_error *err)
{
    struct hf_surveying *s = arg;
    struct hf_surveyed *d = HF_SURVEYED(s->is.directories[index]);

    return d->is.kind == HF_SURVEY_JOB || d->is.checkpoint_count == 0
               ? HF_OK
               : hf_survey_links_read_all(s, d, false, NULL, err);
}

/* ---------------------------------------------------------------------------- new checkpoints */

struct unread {
    char *folder;
    struct hf_gc_checkpoint checkpoint;
    struct hf_surveyed *d;
};

struct search {
    struct hf_surveying *s;
    struct unread *unread;
    size_t count;
};

static enum hf_status on_any_file(void *arg, const struct hf_gc_entry *entry)
{
    static const char suffix[] = "/_metadata";
    struct search *search = arg;
    struct hf_surveying *s = search->s;
    const struct hf_bytes path = HF_BYTES_OF_STRING(entry->path);
    const size_t size = path.size - (sizeof suffix - 1);
    char target[HF_GC_FILES_PATH_MAX];

    if (entry->kind == HF_GC_OTHER && hf_surveying_leads_outside(s, entry->path, target))
        return hf_surveying_follow(s, entry->path, target) ? HF_OK : HF_NO_MEMORY;
    if (path.size < sizeof suffix || strcmp(entry->path + size, suffix) != 0 ||
        entry->kind == HF_GC_DIRECTORY)
        return HF_OK;
    const bool is_below = hf_surveying_below(s->is.path, entry->path) != NULL;
    const size_t top = is_below ? strlen(s->is.path) : 0;
    const struct hf_layout layout = hf_layout_of(path, top, false);
    const size_t skip = top + (layout.size > top);
    if (!layout.is_metadata)
        return HF_OK;
    struct unread one = {
        hf_strndup(entry->path, size),
        {layout.id, entry->size, entry->modified_ms},
        is_below ? hf_surveying_find(s, layout.kind,
                                     (struct hf_bytes){path.data + skip, layout.size - skip})
                 : NULL};
    if (one.folder != NULL && is_settled(s, one.d, one.folder, &one.checkpoint)) {
        hf_free(one.folder);
        return HF_OK;
    }
    struct unread *all =
        one.folder != NULL ? hf_grow(search->unread, search->count, sizeof *all) : NULL;
    if (all == NULL) {
        hf_free(one.folder);
        return HF_NO_MEMORY;
    }
    search->unread = all;
    all[search->count++] = one;
    return HF_OK;
}

static enum hf_status read_unread(void *arg, size_t index, struct hf_error *err)
{
    const struct search *search = arg;
    const struct unread *one = &search->unread[index];
    struct directory_reading r = {search->s, one->d, NULL, err};

    /* The job has not ended after all. */
    if (one->d != NULL && one->d->is.is_expired && one->d->is.kind == HF_SURVEY_JOB) {
        one->d->is_blocked = true;
        one->d->is.note = "the job has completed a checkpoint during the scan";
    }
    enum hf_status status = read_one(&r, one->folder, &one->checkpoint);
    if (status != HF_NOT_FOUND)
        return status;
    *strrchr(one->folder, '/') = '\0';
    return one->checkpoint.id != 0 ? read_current(&r, one->folder) : HF_OK;
}

/* Lists a tree, and reads the checkpoints in it that were neither read nor discarded. */
static enum hf_status read_new(struct hf_surveying *s, const char *directory, struct hf_error *err)
{
    struct search search = {.s = s};
    enum hf_status status = hf_survey_walk(s, directory, false, on_any_file, &search, err);

    if (status == HF_NO_MEMORY)
        hf_surveying_no_memory(err);
    if (status == HF_OK)
        status = hf_concurrent_each(search.count, read_unread, &search, err);
    for (size_t i = 0; i < search.count; i++)
        hf_free(search.unread[i].folder);
    hf_free(search.unread);
    return status;
}

/* If the URI is the directory of one job, the jobs beside it count as they do in a sweep. */
static enum hf_status read_outside(struct hf_surveying *s, struct hf_error *err)
{
    char parent[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;

    if (hf_surveying_find(s, HF_SURVEY_JOB, HF_BYTES_OF_STRING("")) != NULL) {
        snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(s->is.path, '/') - s->is.path),
                 s->is.path);
        status = read_new(s, parent, err);
    }
    for (size_t i = 0; status == HF_OK && i < s->linked_count; i++) {
        status = read_new(s, s->linked[i], err);
        if (status != HF_OK && status != HF_NO_MEMORY && status != HF_CANCELED) {
            hf_surveying_skip(s, err->text, true);
            status = HF_OK;
        }
    }
    return status;
}

static bool is_blocked(const struct hf_surveying *s, const struct hf_surveyed *d)
{
    const struct hf_surveyed *job =
        d->is.kind == HF_SURVEY_CHANGELOG && d->partner != NULL ? d->partner : d;

    return s->blocked != NULL || job->is_blocked ||
           hf_gc_refs_has(&s->links->corrupt_parents, parent_of(job));
}

/* The checkpoints of an expired job are kept if its files are, and then need what they reference. */
static enum hf_status read_blocked(struct hf_surveying *s, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (size_t skipped = SIZE_MAX; status == HF_OK && skipped != s->is.skipped;) {
        skipped = s->is.skipped;
        for (size_t i = 0; status == HF_OK && i < s->job_count; i++) {
            struct hf_surveyed *d = s->jobs[i];
            if (!d->is.is_expired || !is_blocked(s, d))
                continue;
            d->is.is_expired = false;
            for (size_t k = 0; k < d->is.checkpoint_count; k++)
                d->is.checkpoints[k].is_discarded = false;
            if (s->blocked == NULL)
                status = hf_survey_links_read_all(s, d, false, NULL, err);
        }
    }
    return status;
}

enum hf_status hf_survey_links_complete(struct hf_surveying *s, struct hf_error *err)
{
    const int passes =
        s->options->is_for_deletion && !HF_MUTANT(survey_lists_once) ? CONFIRMATIONS : 0;
    enum hf_status status = hf_concurrent_each(s->is.count, read_other_directory, s, err);

    if (status == HF_OK)
        status = read_outside(s, err);
    for (int pass = 0; status == HF_OK && pass < passes; pass++) {
        status = read_new(s, s->is.path, err);
        if (status == HF_OK)
            status = read_outside(s, err);
    }
    return status == HF_OK ? read_blocked(s, err) : status;
}

/* ---------------------------------------------------------------------------- results */

struct applying {
    const struct hf_survey_links *links;
    const char *job;
    bool is_lender;
    bool is_blocked;
    bool has_kept;
};

static bool is_in(const struct applying *a, const struct hf_gc_refs *set, const char *path,
                  size_t size)
{
    uint8_t key[HF_GC_JOB_SIZE + sizeof(struct hf_gc_ref)];

    return set->count > 0 &&
           hf_gc_refs_has(
               set,
               key_of(a->job, hf_gc_ref_of((struct hf_bytes){(const uint8_t *)path, size}), key));
}

static bool is_misplaced(const struct hf_survey_links *links, const struct hf_gc_entry *entry)
{
    const char *slash = strrchr(entry->path, '/');

    return links->misplaced.count > 0 &&
           hf_gc_refs_has(&links->misplaced,
                          HF_BYTES_OF_STRING(slash != NULL ? slash + 1 : entry->path));
}

static enum hf_status apply_to_file(void *arg, const struct hf_gc_entry *entry,
                                    enum hf_gc_reason *reason)
{
    struct applying *a = arg;
    const enum hf_gc_verdict verdict = hf_gc_reason_verdict(*reason);
    char path[HF_GC_PATH_MAX];
    size_t size;

    if (verdict == HF_GC_KEEP)
        return HF_OK;
    if (is_misplaced(a->links, entry))
        *reason = HF_GC_NAMED;
    if (a->is_lender &&
        hf_gc_path_canonical(HF_BYTES_OF_STRING(entry->path), path, sizeof path, &size)) {
        const char *slash = memrchr(path, '/', size);
        size_t folder = entry->kind == HF_GC_DIRECTORY ? size
                        : slash != NULL                ? (size_t)(slash - path)
                                                       : 0;
        if (is_in(a, &a->links->files, path, size))
            *reason = HF_GC_NAMED;
        else if (is_in(a, &a->links->folders, path, folder))
            *reason = HF_GC_FOLDER_IN_USE;
    }
    if (a->is_blocked && hf_gc_reason_verdict(*reason) == HF_GC_DELETE) {
        *reason = HF_GC_UNREADABLE;
        a->has_kept = true;
    }
    return HF_OK;
}

void hf_survey_links_apply(struct hf_surveying *s, struct hf_surveyed *d)
{
    struct applying a = {.links = s->links,
                         .job = d->is.job,
                         .is_lender = hf_gc_refs_has(&s->links->lenders, job_bytes(d->is.job)) &&
                                      !HF_MUTANT(survey_ignores_links),
                         .is_blocked = is_blocked(s, d)};

    if (a.is_lender || a.is_blocked || s->links->misplaced.count > 0)
        hf_records_each(&d->records, apply_to_file, &a);
    if (a.has_kept && d->is.note[0] == '\0')
        d->is.note = s->blocked != NULL ? s->blocked : "a checkpoint of a job beside it is corrupt";
}

static enum hf_status stop_at_misplaced(void *links, const struct hf_gc_entry *entry,
                                        enum hf_gc_reason *reason)
{
    (void)reason;
    return is_misplaced(links, entry) ? HF_EXISTS : HF_OK;
}

bool hf_survey_links_use_savepoint(const struct hf_surveying *s, struct hf_surveyed *d)
{
    char path[HF_GC_FILES_PATH_MAX];
    const char *name = strrchr(hf_survey_path(&s->is, &d->is, path), '/') + 1;

    return s->blocked != NULL ||
           hf_records_each(&d->records, stop_at_misplaced, s->links) != HF_OK ||
           (hf_gc_refs_has(&s->links->savepoints, HF_BYTES_OF_STRING(name)) &&
            !HF_MUTANT(survey_ignores_claimed_savepoints));
}
