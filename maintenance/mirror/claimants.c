#include "maintenance/mirror/claimants.h"

#include "base/mutant.h"
#include "base/uri.h"
#include "loop/clock.h"
#include "maintenance/roots/locations.h"

#include <stdio.h>
#include <string.h>

static void search_release(struct hf_mirror_search *search)
{
    hf_stored_roots_free(search->stored);
    *search = (struct hf_mirror_search){.stored = NULL};
}

static enum hf_status search_begin(struct hf_mirror_claimants *c, struct hf_mirror_search *search,
                                   struct hf_error *err)
{
    struct hf_roots roots = {0};

    search->stored =
        hf_stored_roots_new(&(struct hf_stored_options){.storages = c->storages,
                                                        .cache = c->cache,
                                                        .has_no_misplaced_files = true,
                                                        .registrations = c->registrations,
                                                        .is_shared = true});
    enum hf_status status = search->stored != NULL
                                ? c->roots->load(c->roots->arg, &roots, err)
                                : hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (status == HF_OK)
        hf_stored_roots_explain(search->stored, &roots);
    else
        search_release(search);
    hf_roots_release(&roots);
    return status;
}

/* The recent search of the directory's storage, or an empty one in the place of the oldest. */
static struct hf_mirror_search *search_of(struct hf_mirror_claimants *c, const char *directory)
{
    const uint64_t now_ms = hf_clock_wall_ms();
    struct hf_mirror_search *oldest = c->searches;
    char storage[sizeof oldest->storage];

    if (!hf_uri_storage(directory, storage, sizeof storage))
        snprintf(storage, sizeof storage, "/");
    for (struct hf_mirror_search *s = c->searches; s < c->searches + HF_COUNT_OF(c->searches);
         s++) {
        if (now_ms < s->began_ms || now_ms - s->began_ms >= HF_MIRROR_CLAIMANTS_MS)
            search_release(s);
        if (strcmp(s->storage, storage) == 0)
            return s;
        oldest = s->began_ms < oldest->began_ms ? s : oldest;
    }
    search_release(oldest);
    memcpy(oldest->storage, storage, sizeof storage);
    oldest->began_ms = now_ms;
    return oldest;
}

/* Flink retains the restore point as a checkpoint until the job's own checkpoints have subsumed it. */
static enum hf_status check_starting_jobs(const struct hf_stored_roots *stored,
                                          const struct hf_mirror_series *series,
                                          struct hf_error *err)
{
    const char *own = hf_location_name(series->uri);
    const char *path;
    json_t *cluster;

    json_object_foreach(hf_stored_roots_retained(stored), path, cluster)
    {
        const char *part = hf_mirror_series_part(path);
        if (part == NULL || strncmp(part + 1, own, strlen(own)) != 0 ||
            part[1 + strlen(own)] != '/')
            continue;
        const char *name = part + strlen(own) + 2;
        const struct hf_mirror_point *point = hf_mirror_series_find(series, name, strlen(name));
        if ((point == NULL || point->is_deleted) && !HF_MUTANT(mirror_ignores_starting_jobs))
            return hf_error_set(
                err, HF_UNAVAILABLE,
                "a job of the cluster %.60s was restored from the expired restore point %.64s, and "
                "may use its files. If that cluster no longer exists, delete its HA files with "
                "`holdfast gc run --ha-folder DIR --ended-cluster %.60s`",
                json_string_value(cluster), name, json_string_value(cluster));
    }
    return HF_OK;
}

enum hf_status hf_mirror_claimants_search(struct hf_mirror_claimants *c,
                                          const struct hf_mirror_series *series,
                                          const char *directory, struct hf_stored_roots **out,
                                          struct hf_error *err)
{
    struct hf_mirror_search *search = search_of(c, directory);
    enum hf_status status = search->stored == NULL ? search_begin(c, search, err) : HF_OK;

    if (status == HF_OK)
        status = hf_stored_roots_search(search->stored, directory, HF_STORED_JOB, err);
    *out = search->stored;
    return status == HF_OK ? check_starting_jobs(search->stored, series, err) : status;
}

void hf_mirror_claimants_release(struct hf_mirror_claimants *c)
{
    for (size_t i = 0; i < HF_COUNT_OF(c->searches); i++)
        search_release(&c->searches[i]);
}
