/* The references are collected in maintenance/roots/stored_roots.h, as for a sweep. The survey reads the
 * checkpoints below its URI itself, because it has listed them and knows which have expired.
 *
 * A checkpoint that cannot be read may reference any file, so nothing is reclaimable. One that is
 * corrupt for certain cannot be restored, and affects only the jobs beside it, as in a sweep. */
#include "maintenance/usage/links.h"

#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/usage/layout.h"
#include "maintenance/usage/problems.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Listings after the first. See maintenance/inventory/tree/storage_search.h. */
enum { CONFIRMATIONS = 2 };

struct hf_survey_links {
    struct hf_stored_roots *stored;
    /* Each `_metadata` that was read, by its path, size and time. */
    struct hf_gc_refs read;
    bool has_read_ha;
    bool requires_ha;
};

static enum hf_status search_outside(struct hf_surveying *s, struct hf_error *err)
{
    enum hf_stored_start start = HF_STORED_SURVEYED_JOBS;

    for (size_t i = 0; i < s->job_count; i++) {
        if (s->jobs[i]->is.path[0] == '\0')
            start = HF_STORED_JOB;
    }
    for (size_t i = 0; i < s->is.count; i++) {
        char uri[HF_GC_FILES_PATH_MAX];
        if (s->is.directories[i]->kind != HF_SURVEY_TRASH)
            continue;
        hf_location_parent(hf_survey_uri(&s->is, s->is.directories[i], uri), uri);
        hf_stored_roots_take_notes(s->links->stored, uri);
    }
    for (size_t i = 0; i < s->is.linked_count; i++)
        hf_stored_roots_take_link(s->links->stored, s->is.linked[i]);
    return hf_stored_roots_search(s->links->stored, s->is.uri, start, err);
}

struct ha_files {
    const char *directory;
    struct hf_buf uris;
};

static enum hf_status add_ha_file(void *arg, const struct hf_gc_entry *entry,
                                  enum hf_gc_reason *reason)
{
    struct ha_files *files = arg;

    (void)reason;
    if (entry->kind != HF_GC_FILE)
        return HF_OK;
    hf_buf_append(&files->uris, files->directory, strlen(files->directory));
    hf_buf_append(&files->uris, "/", 1);
    hf_buf_append(&files->uris, entry->path, strlen(entry->path) + 1);
    return files->uris.failed;
}

static enum hf_status read_ha_directory(void *arg, size_t index, struct hf_error *err)
{
    struct hf_surveying *s = arg;
    struct hf_surveyed *d = HF_SURVEYED(s->is.directories[index]);
    char uri[HF_GC_FILES_PATH_MAX];

    if (d->is.kind != HF_SURVEY_HA)
        return HF_OK;
    struct ha_files files = {hf_survey_uri(&s->is, &d->is, uri), HF_BUF(SIZE_MAX / 2)};
    enum hf_status status =
        hf_records_each(&d->records, add_ha_file, &files) == HF_OK
            ? hf_stored_roots_read_ha(s->links->stored, hf_buf_bytes(&files.uris),
                                      s->links->requires_ha, err)
            : hf_surveying_no_memory(err);
    hf_buf_release(&files.uris);
    return status;
}

static enum hf_status read_ha(struct hf_surveying *s, bool is_required, struct hf_error *err)
{
    if (s->links->has_read_ha)
        return HF_OK;
    s->links->has_read_ha = true;
    s->links->requires_ha = is_required;
    return hf_concurrent_each(s->is.count, read_ha_directory, s, err);
}

/* A restored store may lack a job whose HA files are outside the search. An outage loses no job, so other gaps
 * count only with such files. */
static uint64_t lost_submission_ms(const struct hf_surveying *s)
{
    const uint64_t submitted_ms = hf_stored_roots_submitted_in_gap(s->links->stored);
    const uint64_t restored_ms = hf_store_gaps_restored_ms(&s->is.services.gaps, s->is.now_ms);

    return restored_ms > submitted_ms ? restored_ms - 1 : submitted_ms;
}

/* NULL: no unexplained HA file leads to a checkpoint of the job. */
static const char *user_of(struct hf_surveying *s, const struct hf_survey_directory *d)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    const char *cluster = hf_stored_roots_unexplained(s->links->stored, d->job, true);

    hf_survey_path(&s->is, d, directory);
    for (size_t i = 0; cluster == NULL && i < d->checkpoint_count; i++) {
        if (hf_gc_path(path, NULL, "%s/chk-%" PRIu64, directory, d->checkpoints[i].id) == HF_OK)
            cluster = hf_stored_roots_user(s->links->stored, s->is.uri, path);
    }
    return cluster;
}

const char *hf_survey_links_explain(struct hf_surveying *s, const char *cluster)
{
    const struct hf_stored_roots *stored = s->links->stored;
    const char *store = hf_stored_roots_other_store(stored, cluster);
    char note[HF_ERROR_TEXT_MAX];

    if (store != NULL)
        snprintf(note, sizeof note, "cluster %.200s " HF_OTHER_STORE_ADVICE, cluster, store,
                 hf_stored_roots_record_directory(stored, cluster), store);
    else
        snprintf(note, sizeof note, HF_SURVEY_UNEXPLAINED, cluster);
    const char *text = hf_text_or(hf_surveying_text(s, note), "");
    s->is.unexplained = hf_text_or(s->is.unexplained, text);
    return text;
}

static void find_waiting_jobs(struct hf_surveying *s, const struct hf_stored_roots *stored)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_stored_waiting waiting;

    if (!s->options->is_unclaimed)
        s->is.waiting = hf_stored_roots_waiting(stored, UINT64_MAX);
    for (size_t i = 0; i < s->is.count; i++) {
        struct hf_survey_directory *d = s->is.directories[i];
        if (d->checkpoint_count > 0 &&
            hf_stored_roots_unknown_start(stored, hf_survey_uri(&s->is, d, uri), &waiting))
            d->unknown_start =
                hf_text_or(hf_surveying_text(s, waiting.text), "a workload may start from it");
    }
    hf_stored_roots_other_workloads(stored, s->is.other_workloads, sizeof s->is.other_workloads);
}

/* A job has not ended while HA files that no source explains reference it. */
static enum hf_status keep_unexplained(struct hf_surveying *s, struct hf_error *err)
{
    struct hf_stored_roots *stored = s->links->stored;
    bool may_expire = false;

    for (size_t i = 0; i < s->is.count; i++) {
        const struct hf_survey_directory *d = s->is.directories[i];
        may_expire = may_expire || d->state == HF_SURVEY_ENDED || d->kind == HF_SURVEY_SAVEPOINT;
    }
    if (!may_expire || (hf_services_are_none(&s->is.services) && !s->options->is_without_ha))
        return HF_OK;
    enum hf_status status = read_ha(s, true, err);
    if (status == HF_OK)
        status = search_outside(s, err);
    if (status == HF_OK && hf_stored_roots_unread(stored) != NULL)
        hf_surveying_skip(s, hf_stored_roots_unread(stored), true);
    s->is.lost_submission_ms = lost_submission_ms(s);
    find_waiting_jobs(s, stored);
    s->is.has_gap_files = hf_stored_roots_has_gap_files(stored);
    for (size_t i = 0; status == HF_OK && i < s->job_count; i++) {
        struct hf_survey_directory *d = &s->jobs[i]->is;
        const char *unfollowed = hf_stored_roots_unfollowed(stored, d->job);
        if (unfollowed != NULL && d->state == HF_SURVEY_ENDED) {
            hf_surveying_skip(s, unfollowed, false);
            d->state = HF_SURVEY_UNKNOWN;
            d->note = hf_text_or(hf_surveying_text(s, unfollowed), "");
        }
        const char *cluster = d->state == HF_SURVEY_ENDED ? user_of(s, d) : NULL;
        if (cluster == NULL)
            continue;
        d->state = HF_SURVEY_UNKNOWN;
        d->cluster = hf_text_or(hf_surveying_text(s, cluster), "");
        d->note = hf_survey_links_explain(s, cluster);
    }
    return status;
}

static void explain_ends(struct hf_stored_roots *stored, const struct hf_survey_options *options)
{
    json_auto_t *ends = json_object();
    char key[HF_ERROR_TEXT_MAX];

    for (size_t i = 0; i < options->known_count; i++) {
        const struct hf_survey_known_job *run = &options->known[i];
        snprintf(key, sizeof key, "%s/%s", run->job, run->cluster);
        if (run->ended_ms > (uint64_t)json_integer_value(json_object_get(ends, key)))
            json_object_set_new_nocheck(ends, key, json_integer((json_int_t)run->ended_ms));
    }
    for (size_t i = 0; i < options->known_count; i++) {
        const struct hf_survey_known_job *job = &options->known[i];
        snprintf(key, sizeof key, "%s/%s", job->job, job->cluster);
        if (job->ha_directory != NULL)
            hf_stored_roots_locate(stored, job->ha_directory);
        if (job->has_ended)
            hf_stored_roots_explain_end(stored, job->cluster, job->job,
                                        (uint64_t)json_integer_value(json_object_get(ends, key)));
    }
}

enum hf_status hf_survey_links_open(struct hf_surveying *s, struct hf_error *err)
{
    const struct hf_survey_options *options = s->options;
    struct hf_survey_links *links = s->links = hf_calloc(1, sizeof *links);

    if (links == NULL)
        return hf_surveying_no_memory(err);
    hf_gc_refs_init(&links->read, HF_GC_REFS_MAX);
    links->stored =
        hf_stored_roots_new(&(struct hf_stored_options){.storages = options->storages,
                                                        .cache = s->cache,
                                                        .go_on = options->go_on,
                                                        .arg = options->arg,
                                                        .recent_ms = options->retention_ms,
                                                        .registrations = options->registrations});
    if (links->stored == NULL)
        return hf_surveying_no_memory(err);
    s->is.loans = json_incref(hf_stored_roots_loans(links->stored));
    if (options->roots != NULL)
        hf_stored_roots_explain(links->stored, options->roots);
    explain_ends(links->stored, options);
    return keep_unexplained(s, err);
}

void hf_survey_links_close(struct hf_surveying *s)
{
    struct hf_survey_links *links = s->links;

    if (links == NULL)
        return;
    if (links->stored != NULL)
        s->is.extent = *hf_stored_roots_extent(links->stored);
    hf_stored_roots_free(links->stored);
    hf_gc_refs_release(&links->read);
    hf_free(links);
    s->links = NULL;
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

/* ---------------------------------------------------------------------------- one checkpoint */

struct reading {
    struct hf_metadata_visitor plan;
    struct hf_survey_wanted *wanted; /* may be NULL */
};

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    const struct reading *r = arg;
    enum hf_status status = r->wanted != NULL ? hf_survey_wanted_add(r->wanted, handle) : HF_OK;

    return status == HF_OK && r->plan.handle != NULL ? r->plan.handle(r->plan.arg, handle) : status;
}

static enum hf_status on_folder(void *arg, struct hf_bytes uri, bool shared)
{
    const struct reading *r = arg;

    return r->plan.folder != NULL ? r->plan.folder(r->plan.arg, uri, shared) : HF_OK;
}

/* Other programs, such as Parquet, also write files called `_metadata`. A savepoint references
 * nothing outside its own directory. */
static enum hf_status note_unreadable(struct hf_surveying *s, struct hf_surveyed *d,
                                      const char *path, uint64_t id, const struct hf_error *why)
{
    bool is_savepoint = strstr(path, "/savepoint-") != NULL && id == 0;
    bool is_damaged = why->status == HF_INVALID && hf_gc_metadata_is_corrupt(s->is.files, path);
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
    return is_damaged && !is_savepoint
               ? hf_stored_roots_note_corrupt(s->links->stored, s->is.uri, path, why->text)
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
    struct reading r = {.wanted = NULL};
    const struct hf_metadata_visitor visitor = {
        .arg = &r, .handle = on_handle, .folder = on_folder};
    const struct hf_gc_ref identity = identity_of(folder, checkpoint);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_survey_wanted wanted;
    struct hf_gc_source file;
    const struct hf_stored_checkpoint stored = {
        .files = s->is.files,
        .storage_uri = s->is.uri,
        .folder = folder,
        .checkpoint = checkpoint,
        .source = &file.source,
        .next = &visitor,
        .is_root = true,
        .is_late = plan == NULL && d != NULL && d->is.kind == HF_SURVEY_JOB};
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
            status = hf_stored_roots_parse(s->links->stored, &stored, &why);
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
    if (plan != NULL && hf_gc_plan_written(plan, checkpoint) != HF_OK)
        status = HF_NO_MEMORY;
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

static enum hf_status read_linked(struct hf_surveying *s, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < s->is.linked_count; i++) {
        status = read_new(s, s->is.linked[i], err);
        if (status != HF_OK && status != HF_NO_MEMORY && status != HF_CANCELED) {
            hf_surveying_skip(s, err->text, true);
            status = HF_OK;
        }
    }
    return status;
}

static bool is_blocked(const struct hf_surveying *s, const struct hf_surveyed *d)
{
    char uri[HF_GC_FILES_PATH_MAX];

    return s->blocked != NULL || d->is_blocked || d->may_be_claimed ||
           hf_stored_roots_corrupt_neighbour(s->links->stored,
                                             hf_survey_uri(&s->is, &d->is, uri)) != NULL;
}

enum hf_status hf_survey_links_read_blocked(struct hf_surveying *s, struct hf_error *err)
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

static enum hf_status stop_at_deletion(void *arg, const struct hf_gc_entry *entry,
                                       enum hf_gc_reason *reason)
{
    (void)arg;
    return entry->kind == HF_GC_FILE && hf_gc_reason_verdict(*reason) == HF_GC_DELETE ? HF_EXISTS
                                                                                      : HF_OK;
}

static bool may_delete(const struct hf_surveying *s)
{
    for (size_t i = 0; i < s->is.count; i++) {
        struct hf_surveyed *d = HF_SURVEYED(s->is.directories[i]);
        if (d->is.is_expired ||
            (d->is.job[0] != '\0' && hf_records_each(&d->records, stop_at_deletion, NULL) != HF_OK))
            return true;
    }
    return false;
}

enum hf_status hf_survey_links_complete(struct hf_surveying *s, struct hf_error *err)
{
    const int passes =
        s->options->is_for_deletion && !HF_MUTANT(survey_lists_once) ? CONFIRMATIONS : 0;
    enum hf_status status = hf_concurrent_each(s->is.count, read_other_directory, s, err);

    if (status == HF_OK)
        status = read_linked(s, err);
    if (s->options->is_for_deletion)
        hf_stored_roots_repeat(s->links->stored);
    if (status == HF_OK && may_delete(s)) {
        status = s->options->roots != NULL ? read_ha(s, false, err) : HF_OK;
        if (status == HF_OK)
            status = search_outside(s, err);
    }
    for (int pass = 0; status == HF_OK && pass < passes; pass++) {
        status = read_new(s, s->is.path, err);
        if (status == HF_OK)
            status = read_linked(s, err);
    }
    return status;
}

struct hf_stored_roots *hf_survey_links_stored(const struct hf_surveying *s)
{
    return s->links->stored;
}
