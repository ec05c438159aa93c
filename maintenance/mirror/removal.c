#include "maintenance/mirror/removal.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "maintenance/mirror/keep_notes.h"
#include "maintenance/mirror/replaced_jobs.h"
#include "maintenance/roots/locations.h"

#include <inttypes.h>
#include <string.h>

/* The source may have the same URIs on another server. */
static bool is_in_mirror(const void *arg, const char *uri)
{
    const struct hf_mirror_removal *r = arg;
    const char *series = hf_mirror_series_part(uri);
    size_t size = series != NULL ? (size_t)(series - uri) : hf_path_size(uri, 0);

    /* The executor locates a directory by the name "x" in it. */
    if (series == NULL && size > 2 && strcmp(uri + size - 2, "/x") == 0)
        size -= 2;
    return json_object_getn(r->homes, uri, size) != NULL;
}

void hf_mirror_removal_open(struct hf_mirror_removal *r)
{
    r->cache = hf_reference_cache_new();
    r->homes = json_object();
    r->target = (struct hf_files_by_uri){.config = r->target_config};
    r->others = (struct hf_files_by_uri){.config = r->source_config,
                                         .detour = &r->target,
                                         .takes_detour = is_in_mirror,
                                         .detour_arg = r};
    r->claimants = (struct hf_mirror_claimants){.roots = &r->all_roots,
                                                .registrations = r->registrations,
                                                .storages = &r->others,
                                                .cache = r->cache,
                                                .mirror = r->home};
}

void hf_mirror_removal_forget(struct hf_mirror_removal *r)
{
    if (r->home[0] != '\0')
        hf_mirror_deleter_release(&r->deleter);
    r->home[0] = '\0';
    hf_mirror_claimants_release(&r->claimants);
    hf_roots_release(&r->loaded);
    r->is_loaded = false;
}

void hf_mirror_removal_close(struct hf_mirror_removal *r)
{
    hf_mirror_removal_forget(r);
    hf_reference_cache_free(r->cache);
    json_decref(r->homes);
    hf_files_by_uri_release(&r->others);
    hf_files_by_uri_release(&r->target);
}

struct hf_executor_run hf_mirror_removal_run(struct hf_mirror_removal *r, const char *id)
{
    return (struct hf_executor_run){.id = id,
                                    .reason = "RETIRED",
                                    .sources = {.roots = &r->roots,
                                                .storages = &r->others,
                                                .cache = r->cache,
                                                .registrations = r->registrations},
                                    .is_mirror = true};
}

/* The trash is beside the series, so that it has the permissions of the namespace. */
struct hf_file_set *hf_mirror_removal_set(struct hf_file_sets *sets, const char *uri,
                                          const char *job)
{
    char home[HF_GC_FILES_PATH_MAX];

    hf_location_parent(uri, home);
    return hf_file_sets_add(sets, "restore points", job, uri, home);
}

/* The series in one directory share one reading of the evidence. */
static enum hf_status prepare(struct hf_mirror_removal *r, const struct hf_mirror_series *s,
                              const char *home, struct hf_error *err)
{
    char canonical[HF_GC_FILES_PATH_MAX];

    if (!hf_uri_canonical(home, canonical, sizeof canonical))
        return hf_error_set(err, HF_INVALID, "%.300s: the path is too long", home);
    if (strcmp(canonical, r->home) != 0) {
        hf_mirror_removal_forget(r);
        memcpy(r->home, canonical, sizeof r->home);
        snprintf(r->home_path, sizeof r->home_path, "%.*s", (int)(strrchr(s->path, '/') - s->path),
                 s->path);
        json_object_setn_new_nocheck(r->homes, r->home, hf_path_size(r->home, 0), json_true());
        hf_mirror_deleter_init(&r->deleter, hf_mirror_removal_run(r, "").sources, s->storage,
                               s->uri, r->home_path, true);
        r->deleter.recheck.uri = r->home;
    }
    enum hf_status status = r->is_loaded ? HF_OK : r->roots.load(r->roots.arg, &r->loaded, err);
    r->is_loaded = true;
    return status == HF_OK && r->loaded.incomplete.status != HF_OK
               ? hf_error_set(err, r->loaded.incomplete.status, "%s", r->loaded.incomplete.text)
               : status;
}

/* ---------------------------------------------------------------------------- the job */

static bool is_same(const char *one, const char *other)
{
    char spelled[2][HF_GC_FILES_PATH_MAX];

    return hf_location_spell(HF_BYTES_OF_STRING(one), spelled[0]) &&
           hf_location_spell(HF_BYTES_OF_STRING(other), spelled[1]) &&
           strcmp(spelled[0], spelled[1]) == 0;
}

/* A root of the mirrored job. Several clusters can have one job ID, and then differ in their directories. */
static const struct hf_root *find_job(const struct hf_roots *roots, const json_t *names)
{
    const char *job = hf_json_text(names, "id");
    json_auto_t *elsewhere = json_object();

    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->kind != HF_ROOT_WRITER || root->uri[0] == '\0')
            continue;
        if (is_same(root->uri, hf_json_text(names, "directory")))
            return root;
        if (strcmp(root->job, job) == 0 &&
            strcmp(root->cluster, hf_json_text(names, "cluster")) != 0)
            json_object_set_new_nocheck(elsewhere, root->cluster, json_true());
    }
    for (size_t i = 0; job[0] != '\0' && i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->kind != HF_ROOT_BORROWER && root->state <= HF_ROOT_QUARANTINED &&
            strcmp(root->job, job) == 0 && json_object_get(elsewhere, root->cluster) == NULL)
            return root;
    }
    return NULL;
}

/* When the job completed its last checkpoint, as far as the mirror and the source show. */
static uint64_t last_checkpoint_ms(struct hf_mirror_removal *r, const struct hf_mirror_series *s,
                                   const char *directory)
{
    struct hf_gc_checkpoints there = {0};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;
    uint64_t ms = s->point_count > 0 ? hf_mirror_point_time(&s->points[s->point_count - 1]) : 0;

    if (hf_files_by_uri_find(&r->others, directory, &files, path, &ignored) == HF_OK)
        (void)!hf_gc_checkpoints_list(files, path, NULL, &there, &ignored);
    for (size_t i = 0; i < there.count; i++)
        ms = there.list[i].modified_ms > ms ? there.list[i].modified_ms : ms;
    hf_free(there.list);
    return ms;
}

static void check_job(struct hf_mirror_removal *r, const struct hf_mirror_series *s,
                      struct hf_file_set *set)
{
    const json_t *names = hf_mirror_series_names(s);
    const struct hf_root *root = find_job(&r->loaded, names);

    for (size_t i = s->point_count; root == NULL && hf_mirror_previous_job(s, &i);)
        root = find_job(&r->loaded, json_object_get(s->points[i].record, "job"));
    if (root != NULL)
        hf_file_set_keep(set, HF_CONFLICT,
                         "the job has not ended: the cluster %.200s (%s) still has it",
                         root->cluster, root->source);
    else if (r->min_age_ms > 0 &&
             last_checkpoint_ms(r, s, hf_json_text(names, "directory")) + r->min_age_ms >
                 hf_clock_wall_ms())
        hf_file_set_keep(set, HF_CONFLICT,
                         "the job may be running: it has completed a checkpoint within the last "
                         "%" PRIu64 " s. Retry later, or lower --min-age",
                         r->min_age_ms / 1000);
    for (size_t i = 0; i < s->point_count && !r->is_unclaimed; i++) {
        const struct hf_mirror_point *point = &s->points[i];
        if (point->state == HF_POINT_CLAIMED && point->file_count > 0)
            hf_file_set_keep(set, HF_CONFLICT,
                             "a job has claimed %s, and may still use its files. If that job has "
                             "ended, add --unclaimed",
                             point->name);
    }
}

/* ---------------------------------------------------------------------------- the files */

static enum hf_status on_file(void *arg, const struct hf_gc_entry *entry)
{
    struct hf_file_sets *sets = arg;

    if (entry->kind == HF_GC_FILE && (hf_mirror_point_name_size(entry->path) > 0 ||
                                      strncmp(entry->path, "files/", strlen("files/")) == 0 ||
                                      hf_mirror_note_time(entry->path, &(uint64_t){0})))
        hf_file_set_add(sets, sets->at[sets->count - 1], entry);
    return HF_OK;
}

/* NULL: the source's storage was not searched. */
static struct hf_mirror_search *search_source(struct hf_mirror_removal *r,
                                              const struct hf_mirror_series *s,
                                              struct hf_file_set *set)
{
    const char *directory = hf_json_text(hf_mirror_series_names(s), "directory");
    struct hf_mirror_search *search = NULL;
    struct hf_error why = {0};

    if (directory[0] == '\0')
        hf_error_set(&why, HF_UNAVAILABLE, "no record names the job's checkpoint directory");
    else if (hf_mirror_claimants_search(&r->claimants, s, directory, &search, &why) == HF_OK)
        return search;
    if (r->is_unclaimed)
        hf_text_copy(r->not_checked, sizeof r->not_checked, why.text);
    else
        hf_file_set_keep(set, HF_UNAVAILABLE,
                         "not checked: whether a job uses its files. If none does, add "
                         "--unclaimed. The cause: %.380s",
                         why.text);
    return NULL;
}

/* An unknown restore path is in the roots, so this check needs no search of the storage. */
static void check_workloads(struct hf_mirror_removal *r, const struct hf_mirror_series *s,
                            struct hf_file_set *set)
{
    struct hf_stored_roots *stored =
        hf_stored_roots_new(&(struct hf_stored_options){.storages = &r->others, .cache = r->cache});
    struct hf_stored_waiting waiting = {0};

    if (stored == NULL) {
        hf_file_set_keep(set, HF_NO_MEMORY, "out of memory");
        return;
    }
    hf_stored_roots_explain(stored, &r->loaded);
    if (s->point_count > 0 && hf_stored_roots_unknown_start(stored, s->uri, &waiting))
        hf_file_set_keep(set, HF_CONFLICT, "%s", waiting.text);
    hf_stored_roots_free(stored);
}

static enum hf_status check_files(struct hf_mirror_removal *r, const struct hf_mirror_series *s,
                                  struct hf_file_set *set, struct hf_error *err)
{
    const struct hf_mirror_search *search = search_source(r, s, set);
    const char *cluster =
        search != NULL ? hf_stored_roots_unexplained(search->stored, set->job, false) : NULL;
    char path[HF_GC_FILES_PATH_MAX];
    char why[2 * HF_ERROR_TEXT_MAX];
    struct hf_need need;

    if (cluster != NULL)
        hf_file_set_keep(set, HF_CONFLICT,
                         "the job may not have ended, or another job may start from it: the "
                         "cluster %.60s has HA files for it. Name "
                         "that cluster's HA service. %s",
                         cluster, hf_stored_roots_advice(search->stored, cluster, why));
    for (size_t i = 0; i < set->count; i++) {
        const char *name = set->files[i].uri + strlen(set->uri) + 1;
        enum hf_status status = hf_gc_path_in(path, err, s->path, name);
        if (status == HF_OK)
            status = hf_recheck_file(&r->deleter.recheck, path, &need, err);
        if (status != HF_OK)
            return status;
        if (need.kind == HF_NOT_NEEDED && search != NULL)
            need = hf_mirror_series_file(s, name) != NULL
                       ? hf_mirror_search_find(search, s, name)
                       : hf_stored_roots_find(search->stored, s->uri, path, NULL);
        if (need.kind != HF_NOT_NEEDED)
            hf_file_set_keep(set, need.kind == HF_NEEDED ? HF_CONFLICT : HF_UNAVAILABLE, "%s",
                             hf_need_text(&need, why, sizeof why));
    }
    for (size_t i = 0; i < s->point_count && !r->is_unclaimed && set->why.status == HF_OK; i++) {
        if (s->points[i].is_visible && hf_mirror_keep_note(s, &s->points[i]) != NULL &&
            !r->deleter.recheck.covers_kubernetes)
            hf_file_set_keep(set, HF_CONFLICT,
                             "a resource on Kubernetes has named %s. Add --kubernetes -A, or "
                             "--unclaimed if that resource no longer exists",
                             s->points[i].name);
    }
    for (size_t i = 0; i < s->point_count && search != NULL && set->why.status == HF_OK; i++) {
        struct hf_error lost;
        if (hf_stored_roots_check_snapshot(search->stored, s->uri,
                                           hf_mirror_point_time(&s->points[i]), r->is_unclaimed,
                                           &lost) != HF_OK)
            hf_file_set_keep(set, HF_CONFLICT, "%s", lost.text);
    }
    if (search == NULL && set->why.status == HF_OK && !HF_MUTANT(removal_needs_a_search))
        check_workloads(r, s, set);
    const char *gap =
        hf_text_or(hf_recheck_not_checked(&r->deleter.recheck),
                   search != NULL ? hf_stored_roots_extent(search->stored)->left_out : "");
    if (set->count > 0 && r->not_checked[0] == '\0')
        hf_text_copy(r->not_checked, sizeof r->not_checked, gap);
    if (set->count > 0 && search != NULL && !r->is_unclaimed && s->point_count > 0) {
        const struct hf_stored_waiting waiting =
            hf_stored_roots_waiting(search->stored, UINT64_MAX);
        hf_stored_note_lapse(&waiting, hf_mirror_point_time(&s->points[0]), r->not_checked);
    }
    return HF_OK;
}

enum hf_status hf_mirror_removal_plan(struct hf_mirror_removal *r, const struct hf_mirror_series *s,
                                      struct hf_file_sets *sets, struct hf_error *err)
{
    struct hf_file_set *set =
        hf_mirror_removal_set(sets, s->uri, hf_json_text(hf_mirror_series_names(s), "id"));
    struct hf_error why = s->unread;

    if (set == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = prepare(r, s, set->home, err);
    if (status != HF_OK)
        return status;
    if (why.status != HF_OK ||
        s->storage->ops->list(s->storage, s->path, true, on_file, sets, &why) != HF_OK)
        hf_file_set_keep(set, HF_UNAVAILABLE, "%s", why.text);
    check_job(r, s, set);
    if (set->why.status == HF_OK)
        status = check_files(r, s, set, err);
    if (set->why.status != HF_OK)
        hf_file_set_keep(set, set->why.status, "%s", set->why.text);
    return status == HF_OK && sets->is_incomplete ? hf_error_set(err, HF_NO_MEMORY, "out of memory")
                                                  : status;
}
