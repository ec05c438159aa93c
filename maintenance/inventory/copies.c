#include "maintenance/inventory/copies.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/text.h"
#include "gc/newest.h"
#include "maintenance/inventory/trash.h"
#include "maintenance/mirror/series.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/confinement.h"

struct search {
    /* Visits the series. */
    struct hf_inventory mirror;
    const struct hf_inventory_job *job;
    const struct hf_job_history *history;
    const char *directory;
    struct hf_copies *out;
};

/* ---------------------------------------------------------------------------- mirrors */

static bool has_other_cluster(const struct hf_inventory_job *mirrored,
                              const struct hf_inventory_job *job)
{
    return hf_text_or(mirrored->shown_cluster, NULL) != NULL && job->cluster != NULL &&
           !hf_is_same_cluster(mirrored->shown_cluster, job->cluster);
}

bool hf_copies_are_of(const struct hf_inventory_job *mirrored, const struct hf_inventory_job *job,
                      const char *directory)
{
    const bool has_clusters =
        hf_text_or(mirrored->shown_cluster, NULL) != NULL && job->cluster != NULL;

    if (strcmp(mirrored->history.job, job->history.job) != 0 || has_other_cluster(mirrored, job))
        return false;
    if (has_clusters || hf_is_same_directory(mirrored->original, directory))
        return true;
    return !hf_job_id_is_fixed(job->history.job) &&
           (directory[0] == '\0' || hf_text_or(mirrored->original, NULL) == NULL);
}

/* After an import, the job's older restore points are under the name of its former cluster. */
static void on_series(struct hf_inventory *inventory, struct hf_inventory_job *mirrored)
{
    const struct search *s = HF_CONTAINER_OF(inventory, struct search, mirror);
    const bool is_own = hf_copies_are_of(mirrored, s->job, s->directory);
    json_t *point;
    size_t i;

    if (!is_own && !hf_is_same_directory(mirrored->original, s->directory))
        return;
    json_array_append_new(s->out->series, json_string(mirrored->found_in));
    json_array_foreach(mirrored->history.recorded, i, point)
    {
        if (!is_own)
            json_object_set_new(point, "doubt",
                                json_sprintf("it may belong to cluster %s, which has the same job "
                                             "ID",
                                             mirrored->shown_cluster));
        json_array_append(s->out->candidates, point);
    }
}

static bool may_be_of(const char *series, const char *job)
{
    const char *rest = hf_location_name(series) + strlen("mirror-");

    return strlen(rest) == HF_MIRROR_KEY_SIZE || strncmp(rest, job, HF_GC_JOB_SIZE) == 0;
}

static void search_mirrors(struct search *s, struct hf_inventory *inventory)
{
    struct hf_storage_index *index = &inventory->index;
    const char *spelled;
    json_t *uri;

    hf_storage_index_search_mirrors(index, inventory->places, s->job->cluster);
    s->out->unread_mirror = index->unsearched_mirror;
    json_object_foreach(index->series, spelled, uri)
    {
        if (may_be_of(spelled, s->history->job))
            hf_inventory_of_series(&s->mirror, json_string_value(uri), &s->out->unread_mirror);
    }
}

/* ---------------------------------------------------------------------------- the trash */

static bool lists(const json_t *candidates, const char *path)
{
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        if (hf_is_same_directory(hf_json_text(json_array_get(candidates, i), "path"), path))
            return true;
    }
    return false;
}

static bool is_own_path(const struct search *s, const char *path)
{
    const struct hf_job_history *h = s->history;
    const char *name = hf_location_name(path);
    char parent[HF_GC_FILES_PATH_MAX];
    char prefix[32];

    hf_location_parent(path, parent);
    snprintf(prefix, sizeof prefix, "savepoint-%.6s-", h->job);
    if (strncmp(name, "chk-", 4) == 0 && hf_is_same_directory(parent, s->directory))
        return true;
    return (hf_savepoint_prefix_is_unique(h->job) && strncmp(name, prefix, strlen(prefix)) == 0) ||
           hf_is_same_directory(path, h->start) || lists(h->recorded, path) ||
           lists(h->declared, path);
}

static void read_trash(const struct search *s, struct hf_inventory *inventory, const char *uri)
{
    struct hf_error why = {0};

    if (hf_text_or(uri, NULL) != NULL &&
        hf_trash_read(&inventory->index, inventory->places, uri, &why) != HF_OK)
        s->out->unread_trash = why;
}

static void read_trash_beside(const struct search *s, struct hf_inventory *inventory,
                              const char *path)
{
    char parent[HF_GC_FILES_PATH_MAX];

    if (hf_text_or(path, NULL) == NULL || !hf_location_spell(HF_BYTES_OF_STRING(path), parent))
        return;
    hf_location_parent(parent, parent);
    read_trash(s, inventory, parent);
}

/* A plan also lists the files that an interrupted run has not moved, or that were put back. */
static bool is_trashed(const struct search *s, const char *trashed, const char *path)
{
    char metadata[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_error why = {0};

    if (hf_gc_path_in(metadata, NULL, path, "_metadata") != HF_OK ||
        hf_confinement_check(path, NULL) != HF_OK ||
        hf_files_by_uri_look(s->mirror.places, metadata, &entry, NULL) == HF_OK)
        return false;
    enum hf_status status = hf_files_by_uri_look(s->mirror.places, trashed, &entry, &why);
    if (status != HF_OK && status != HF_NOT_FOUND)
        hf_error_set(&s->out->unread_trash, HF_UNAVAILABLE, "%.200s may be in the trash: %.280s",
                     path, why.text);
    return status == HF_OK;
}

static void search_trash(const struct search *s, struct hf_inventory *inventory)
{
    const struct hf_job_history *h = s->history;
    const char *uri;
    json_t *each;
    size_t i;

    read_trash(s, inventory, s->directory);
    read_trash_beside(s, inventory, h->start);
    json_array_foreach(h->recorded, i, each)
        read_trash_beside(s, inventory, hf_json_text(each, "path"));
    json_array_foreach(h->declared, i, each)
        read_trash_beside(s, inventory, hf_json_text(each, "path"));
    json_array_foreach(h->savepoint_directories, i, each)
        read_trash(s, inventory, json_string_value(each));
    json_object_foreach(inventory->index.trashed, uri, each)
    {
        const char *path = hf_json_text(each, "path");
        if (is_own_path(s, path) && is_trashed(s, uri, path))
            json_array_append(s->out->candidates, each);
    }
}

void hf_copies_find(struct hf_inventory *inventory, const struct hf_inventory_job *job,
                    const struct hf_job_history *history, const char *directory,
                    struct hf_copies *out)
{
    struct search s = {.mirror = {.places = inventory->places,
                                  .gate = inventory->gate,
                                  .job = history->job,
                                  .visit = on_series,
                                  .warn = inventory->warn},
                       .job = job,
                       .history = history,
                       .directory = directory,
                       .out = out};

    *out = (struct hf_copies){.candidates = json_array(), .series = json_array()};

    search_trash(&s, inventory);
    search_mirrors(&s, inventory);
}

void hf_copies_release(struct hf_copies *copies)
{
    json_decref(copies->candidates);
    json_decref(copies->series);
}
