#include "maintenance/mirror/claimants.h"

#include "base/mutant.h"
#include "base/uri.h"
#include "loop/clock.h"
#include "maintenance/roots/locations.h"

#include <stdio.h>
#include <string.h>

/* Between the clocks of the source's storage and the mirror's. */
enum { STORAGE_SKEW_MS = 60 * 60 * 1000 };
/* On average, searches before HF_MIRROR_CLAIMANTS_MS has passed take a hundredth of the time. */
enum { RENEW_FACTOR = 100 };

static void on_unread(void *arg, uint64_t modified_ms, const struct hf_error *why)
{
    struct hf_mirror_search *search = arg;
    const uint64_t ms = modified_ms != 0 ? modified_ms : hf_clock_wall_ms();

    if (ms < search->unread_ms)
        return;
    search->unread_ms = ms;
    search->unread = *why;
}

static void search_release(struct hf_mirror_search *search)
{
    hf_stored_roots_free(search->stored);
    *search = (struct hf_mirror_search){.stored = NULL};
}

static enum hf_status search_begin(struct hf_mirror_claimants *c, struct hf_mirror_search *search,
                                   struct hf_error *err)
{
    struct hf_roots roots = {0};
    const char *job;
    json_t *value;

    search->began_at = hf_clock_now_ms();
    search->began_ms = hf_clock_wall_ms();
    search->stored =
        hf_stored_roots_new(&(struct hf_stored_options){.storages = c->storages,
                                                        .cache = c->cache,
                                                        .has_no_misplaced_files = true,
                                                        .registrations = c->registrations,
                                                        .is_shared = true,
                                                        .recent_ms = HF_STORED_LOST_JOB_MS,
                                                        .on_unread = on_unread,
                                                        .arg = search});
    enum hf_status status = search->stored != NULL
                                ? c->roots->load(c->roots->arg, &roots, err)
                                : hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (status == HF_OK)
        hf_stored_roots_explain(search->stored, &roots);
    else
        search_release(search);
    json_object_foreach(status == HF_OK ? c->ended_jobs : NULL, job, value)
        hf_stored_roots_explain_end(search->stored, c->ended_cluster, job, 0);
    hf_roots_release(&roots);
    return status;
}

/* Saves up the time for one slow search, or for several quick ones. */
static uint64_t next_due_at(const struct hf_mirror_search *search)
{
    const uint64_t cost_ms = RENEW_FACTOR * search->spent_ms;
    const uint64_t earliest =
        search->began_at > HF_MIRROR_CLAIMANTS_MS ? search->began_at - HF_MIRROR_CLAIMANTS_MS : 0;

    return (search->due_at > earliest ? search->due_at : earliest) +
           (cost_ms < HF_MIRROR_CLAIMANTS_MS ? cost_ms : HF_MIRROR_CLAIMANTS_MS);
}

/* Drops the results, but not the time that they have cost. */
static void search_expire(struct hf_mirror_search *search)
{
    struct hf_mirror_search next = {.due_at = next_due_at(search), .began_at = search->began_at};

    memcpy(next.storage, search->storage, sizeof next.storage);
    search_release(search);
    *search = next;
}

/* The search of the directory's storage, or an empty one in the place of the oldest. */
static struct hf_mirror_search *search_of(struct hf_mirror_claimants *c, const char *directory)
{
    const uint64_t now = hf_clock_now_ms();
    const uint64_t now_ms = hf_clock_wall_ms();
    struct hf_mirror_search *oldest = c->searches;
    char storage[sizeof oldest->storage];

    if (!hf_uri_storage(directory, storage, sizeof storage))
        snprintf(storage, sizeof storage, "/");
    for (struct hf_mirror_search *s = c->searches; s < c->searches + HF_COUNT_OF(c->searches);
         s++) {
        /* The monotonic clock stops while a host is suspended. */
        const uint64_t reused_ms = s->spent_ms + HF_MIRROR_CLAIMANTS_MS;
        if (s->stored != NULL &&
            (now - s->began_at >= reused_ms || now_ms - s->began_ms >= reused_ms))
            search_expire(s);
        if (strcmp(s->storage, storage) == 0)
            return s;
        oldest = s->began_at < oldest->began_at ? s : oldest;
    }
    search_release(oldest);
    memcpy(oldest->storage, storage, sizeof storage);
    return oldest;
}

/* Flink retains the restore point as a checkpoint until the job's own checkpoints have subsumed it.
 * Checks whether `paths` has `expiring`, or without it a restore point that is gone. */
static enum hf_status check_starting_jobs(const struct hf_stored_roots *stored, json_t *paths,
                                          const struct hf_mirror_series *series,
                                          const struct hf_mirror_point *expiring,
                                          struct hf_error *err)
{
    const char *own = hf_location_name(series->uri);
    const char *path;
    json_t *cluster;

    json_object_foreach(paths, path, cluster)
    {
        const char *part = hf_mirror_series_part(path);
        if (part == NULL || strncmp(part + 1, own, strlen(own)) != 0 ||
            part[1 + strlen(own)] != '/')
            continue;
        const char *name = part + strlen(own) + 2;
        const struct hf_mirror_point *point = hf_mirror_series_find(series, name, strlen(name));
        if ((expiring != NULL ? point == expiring : point == NULL || point->is_deleted) &&
            !HF_MUTANT(mirror_ignores_starting_jobs))
            return hf_error_set(
                err, HF_UNAVAILABLE,
                "a job of the cluster %.60s was restored from the expired restore point %.64s. %s",
                json_string_value(cluster), name,
                hf_stored_roots_advice(stored, json_string_value(cluster),
                                       (char[HF_ERROR_TEXT_MAX]){0}));
    }
    return HF_OK;
}

/* If the directory of a namespace is a symbolic link, jobs may be beside the mirror or the link's target. */
static enum hf_status search_around_link(const struct hf_mirror_claimants *c,
                                         struct hf_stored_roots *stored,
                                         const struct hf_mirror_series *series,
                                         struct hf_error *err)
{
    char parent[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_stored_roots_search(stored, c->mirror, HF_STORED_JOBS, err);

    if (status != HF_OK || !series->storage->ops->resolve(series->storage, series->path, parent))
        return status;
    hf_location_parent(parent, parent);
    return hf_stored_roots_search(stored, parent, HF_STORED_JOBS, err);
}

static enum hf_status search_around(struct hf_mirror_claimants *c, struct hf_mirror_search *search,
                                    const struct hf_mirror_series *series, const char *directory,
                                    struct hf_error *err)
{
    const uint64_t begin = hf_clock_now_ms();
    enum hf_status status = search->stored == NULL ? search_begin(c, search, err) : HF_OK;

    if (status != HF_OK)
        return status;
    status = hf_stored_roots_search(search->stored, directory, HF_STORED_JOB, err);
    if (status == HF_OK && hf_uri_local_path(c->mirror) != NULL)
        status = search_around_link(c, search->stored, series, err);
    search->spent_ms += hf_clock_now_ms() - begin;
    return status;
}

enum hf_status hf_mirror_claimants_search(struct hf_mirror_claimants *c,
                                          const struct hf_mirror_series *series,
                                          const char *directory, struct hf_mirror_search **out,
                                          struct hf_error *err)
{
    *out = search_of(c, directory);
    const enum hf_status status = search_around(c, *out, series, directory, err);

    return status == HF_OK
               ? check_starting_jobs((*out)->stored, hf_stored_roots_retained((*out)->stored),
                                     series, NULL, err)
               : status;
}

enum hf_status hf_mirror_claimants_renew(struct hf_mirror_claimants *c,
                                         const struct hf_mirror_series *series,
                                         const char *directory, struct hf_mirror_search **out,
                                         bool *out_is_new, struct hf_error *err)
{
    struct hf_mirror_search *search = *out = search_of(c, directory);

    if (search->stored != NULL && next_due_at(search) < hf_clock_now_ms() &&
        !HF_MUTANT(mirror_reuses_its_search))
        search_expire(search);
    *out_is_new = search->stored == NULL || HF_MUTANT(mirror_reuses_its_search);
    const enum hf_status status = search_around(c, search, series, directory, err);
    const char *failure = status == HF_OK ? hf_stored_roots_failure(search->stored) : NULL;
    return failure != NULL ? hf_error_set(err, HF_UNAVAILABLE, "%s", failure) : status;
}

enum hf_status hf_mirror_search_check_point(const struct hf_mirror_search *search,
                                            const struct hf_mirror_series *series,
                                            const struct hf_mirror_point *point,
                                            struct hf_error *err)
{
    const char *unread = hf_stored_roots_unread(search->stored);

    if (unread != NULL && hf_mirror_point_time(point) <= search->unread_ms + HF_CLOCK_SKEW_MS)
        return hf_error_set(err, HF_UNAVAILABLE, "%s", unread);
    json_auto_t *paths = hf_stored_roots_awaited(search->stored);
    if (paths == NULL || json_object_update(paths, hf_stored_roots_retained(search->stored)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return check_starting_jobs(search->stored, paths, series, point, err);
}

/* A checkpoint cannot reference a file that was copied later. Another team's archived checkpoints therefore
 * do not stop the cleanup. */
struct hf_need hf_mirror_search_find(const struct hf_mirror_search *search,
                                     const struct hf_mirror_series *series, const char *name)
{
    static const struct hf_root unread = {
        .uri = "", .source = HF_SOURCE_STORAGE, .cluster = "", .job = ""};
    const struct hf_mirror_file *file = hf_mirror_series_file(series, name);
    char path[HF_GC_FILES_PATH_MAX];

    if (file == NULL || hf_gc_path_in(path, NULL, series->path, name) != HF_OK)
        return (struct hf_need){HF_NEED_UNKNOWN, NULL, "the path of a file is too long"};
    const struct hf_need need = hf_stored_roots_find(search->stored, series->uri, path, NULL);
    return need.kind == HF_NOT_NEEDED && search->unread_ms != 0 &&
                   file->modified_ms <= search->unread_ms + STORAGE_SKEW_MS
               ? (struct hf_need){HF_NEED_UNKNOWN, &unread, search->unread.text}
               : need;
}

void hf_mirror_claimants_release(struct hf_mirror_claimants *c)
{
    for (size_t i = 0; i < HF_COUNT_OF(c->searches); i++)
        search_release(&c->searches[i]);
}
