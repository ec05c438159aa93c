#include "maintenance/inventory/storage_index.h"

#include "base/text.h"
#include "base/uri.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/denial.h"
#include "maintenance/usage/survey.h"

#include <string.h>

void hf_storage_index_set(json_t **object, const char *key, json_t *value)
{
    if (*object == NULL)
        *object = json_object();
    json_object_set_new(*object, key, value);
}

static void add_once(json_t **object, const char *uri)
{
    char key[HF_GC_FILES_PATH_MAX];
    const char *known;
    json_t *value;

    snprintf(key, sizeof key, "%.*s", (int)hf_path_size(uri, 1), uri);
    json_object_foreach(*object, known, value)
    {
        if (hf_is_same_directory(known, key))
            return;
    }
    hf_storage_index_set(object, key, json_false());
}

void hf_storage_index_add_root(struct hf_storage_index *index, const char *uri)
{
    add_once(&index->roots, uri);
}

void hf_storage_index_add_mirror(struct hf_storage_index *index, const char *uri)
{
    add_once(&index->mirrors, uri);
}

/* A printed path keeps the scheme by which Flink accesses the mirror. */
static void add_series(struct hf_storage_index *index, const char *uri)
{
    char spelled[HF_GC_FILES_PATH_MAX];

    if (hf_location_spell(HF_BYTES_OF_STRING(uri), spelled) &&
        json_object_get(index->series, spelled) == NULL)
        hf_storage_index_set(&index->series, spelled, json_string(uri));
}

void hf_storage_index_take(struct hf_storage_index *index, const char *uri,
                           const struct hf_survey_directory *directory)
{
    static const char start[] = "/savepoint-";
    const char *name = strrchr(uri, '/');
    char parent[HF_GC_FILES_PATH_MAX];
    char prefix[7];

    if (name == NULL)
        return;
    snprintf(parent, sizeof parent, "%.*s", name > uri ? (int)(name - uri) : 1, uri);
    if (directory->kind == HF_SURVEY_JOB) {
        hf_storage_index_set(&index->jobs, uri, json_string(directory->job));
    } else if (directory->kind == HF_SURVEY_MIRROR) {
        add_series(index, uri);
    } else if (directory->kind == HF_SURVEY_TRASH) {
        hf_storage_index_set(&index->work_directories, parent, json_true());
    } else if (directory->kind == HF_SURVEY_SAVEPOINT &&
               strncmp(name, start, sizeof start - 1) == 0) {
        snprintf(prefix, sizeof prefix, "%.6s", name + sizeof start - 1);
        if (json_object_get(index->savepoints, prefix) == NULL)
            hf_storage_index_set(&index->savepoints, prefix, json_object());
        json_object_set_new(json_object_get(index->savepoints, prefix), parent, json_true());
    }
}

static void fail(struct hf_error *first, const char *uri, const char *why)
{
    if (first->status == HF_OK)
        hf_error_set(first, HF_UNAVAILABLE, "%.200s was not searched: %.280s", uri, why);
}

static void search_root(struct hf_storage_index *index, struct hf_files_by_uri *places,
                        const char *root)
{
    const struct hf_survey_options options = {.uri = root, .storages = places, .skips_state = true};
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_survey *survey = NULL;
    struct hf_error why = {0};

    enum hf_status status = hf_survey_find(&options, &survey, &why);
    if (status != HF_OK && (status != HF_NOT_FOUND || !hf_uri_is_remote(root)))
        fail(&index->unsearched_root, root, why.text);
    if (status != HF_OK)
        return;
    if (survey->skipped > 0)
        fail(&index->unsearched_root, root, survey->skipped_why);
    for (size_t i = 0; i < survey->count; i++)
        hf_storage_index_take(index, hf_survey_uri(survey, survey->directories[i], uri),
                              survey->directories[i]);
    hf_survey_free(survey);
}

void hf_storage_index_search_roots(struct hf_storage_index *index, struct hf_files_by_uri *places)
{
    const char *root;
    json_t *is_searched;

    json_object_foreach(index->roots, root, is_searched)
    {
        if (json_is_true(is_searched))
            continue;
        json_object_set_new(index->roots, root, json_true());
        search_root(index, places, root);
    }
}

/* A directory of the daemon's host need not exist on this one. */
static enum hf_status list_series(struct hf_files_by_uri *places, const char *mirror,
                                  const char *cluster, json_t *series, struct hf_error *err)
{
    char prefix[HF_MIRROR_PREFIX_SIZE];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;

    if (!hf_uri_is_remote(mirror) &&
        hf_files_by_uri_find_to_list(places, mirror, &files, path, err) == HF_OK &&
        files->ops->stat(files, path, &entry, err) == HF_NOT_FOUND)
        return hf_error_set(err, HF_UNAVAILABLE, "it does not exist on this host");
    enum hf_status status = hf_mirror_list_series(places, mirror, series, err);
    hf_mirror_prefix_of_cluster(hf_text_or(cluster, ""), prefix);
    if (status == HF_OK || !hf_storage_is_denial(err) || prefix[0] == '\0' ||
        hf_gc_path(path, NULL, "%s/%.*s", mirror, (int)strlen(prefix) - 1, prefix) != HF_OK)
        return status;
    return hf_mirror_list_series(places, path, series, err);
}

void hf_storage_index_search_mirrors(struct hf_storage_index *index, struct hf_files_by_uri *places,
                                     const char *cluster)
{
    const char *mirror;
    json_t *is_searched;

    json_object_foreach(index->mirrors, mirror, is_searched)
    {
        json_auto_t *series = json_array();
        struct hf_error why = {0};
        if (json_is_true(is_searched))
            continue;
        json_object_set_new(index->mirrors, mirror, json_true());
        /* The daemon's mirror is a setting. A failure can name another team's directory. */
        const struct hf_confinement *confinement = hf_confinement_set(NULL);
        if (list_series(places, mirror, cluster, series, &why) != HF_OK)
            fail(&index->unsearched_mirror, mirror,
                 confinement != NULL ? "`holdfast recover` shows the cause" : why.text);
        hf_confinement_set(confinement);
        for (size_t i = 0; i < json_array_size(series); i++)
            add_series(index, json_string_value(json_array_get(series, i)));
    }
}

void hf_storage_index_release(struct hf_storage_index *index)
{
    json_t *const members[] = {index->roots,      index->mirrors, index->jobs,
                               index->savepoints, index->series,  index->work_directories,
                               index->trash_runs, index->trashed};

    for (size_t i = 0; i < HF_COUNT_OF(members); i++)
        json_decref(members[i]);
    *index = (struct hf_storage_index){0};
}

static bool is_within(const char *uri, const char *outer, bool *out_is_same)
{
    char inner[HF_GC_FILES_PATH_MAX];
    char top[HF_GC_FILES_PATH_MAX];

    if (hf_text_or(uri, NULL) == NULL || hf_text_or(outer, NULL) == NULL ||
        !hf_location_spell(HF_BYTES_OF_STRING(uri), inner) ||
        !hf_location_spell(HF_BYTES_OF_STRING(outer), top))
        return false;
    const size_t size = hf_path_size(top, 0);
    *out_is_same = size == hf_path_size(inner, 0);
    return strncmp(inner, top, size) == 0 && (inner[size] == '\0' || inner[size] == '/');
}

bool hf_is_same_directory(const char *a, const char *b)
{
    bool is_same = false;

    return is_within(a, b, &is_same) && is_same;
}

bool hf_is_within_directory(const char *uri, const char *outer)
{
    bool is_same = false;

    return is_within(uri, outer, &is_same);
}
