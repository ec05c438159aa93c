/* The jobs that have checkpoints or savepoints below a directory, from a survey that skips their state
 * files. */
#include "backends/common/json_buf.h"
#include "base/text.h"
#include "maintenance/inventory/inventory.h"
#include "maintenance/mirror/series.h"
#include "maintenance/roots/locations.h"
#include "maintenance/usage/survey.h"

struct search {
    struct hf_inventory *inventory;
    /* {id, directory}. The ID is "" for checkpoints outside a job's directory. */
    json_t *jobs;
    /* For each prefix of a job ID, the savepoints with that prefix. */
    json_t *savepoints;
    /* The directories whose savepoints have been added. */
    json_t *savepoint_directories;
    size_t unsearched;
    char first_failure[HF_ERROR_TEXT_MAX];
};

static void not_searched(struct search *s, const char *uri, const struct hf_error *why)
{
    if (s->unsearched++ == 0)
        snprintf(s->first_failure, sizeof s->first_failure, "%.200s: %.300s", uri, why->text);
}

static void add_job(struct search *s, const char *id, const char *uri)
{
    const struct hf_error why = {HF_INVALID, "its name is not UTF-8"};

    if (json_array_append_new(s->jobs, json_pack("{s:s, s:s}", "id", id, "directory", uri)) != 0)
        not_searched(s, uri, &why);
}

/* Savepoints whose prefix does not identify a job are grouped by their directory too. */
static void add_savepoints(struct search *s, const char *uri)
{
    json_auto_t *found = json_array();
    struct hf_error why = {0};
    json_t *savepoint;
    size_t i;

    if (json_object_get(s->savepoint_directories, uri) != NULL)
        return;
    json_object_set_new_nocheck(s->savepoint_directories, uri, json_true());
    if (hf_checkpoints_in(s->inventory->places, uri, "savepoint-", found, &why) != HF_OK)
        not_searched(s, uri, &why);
    json_array_foreach(found, i, savepoint)
    {
        const char *prefix = strrchr(hf_json_text(savepoint, "path"), '/') + strlen("/savepoint-");
        bool is_unique =
            strspn(prefix, "0123456789abcdef") == 6 && hf_savepoint_prefix_is_unique(prefix);
        char key[HF_GC_FILES_PATH_MAX + 8];
        snprintf(key, sizeof key, "%.*s%s", (int)strcspn(prefix, "-"), prefix,
                 is_unique ? "" : uri);
        if (!is_unique)
            json_object_set_new(savepoint, "warning",
                                json_string("the savepoint's name does not identify its job, so "
                                            "check that it belongs to the job that you restore"));
        if (json_object_get(s->savepoints, key) == NULL)
            json_object_set_new(s->savepoints, key, json_array());
        json_array_append(json_object_get(s->savepoints, key), savepoint);
    }
}

/* Whether the directory is a job's in a mirror, or one of its restore points. */
static bool search_mirror(const struct search *s, const char *uri, enum hf_status *out_status,
                          struct hf_error *err)
{
    char series[HF_GC_FILES_PATH_MAX];
    const char *name = strrchr(uri, '/');
    const char *point = name != NULL && hf_mirror_point_name_size(name + 1) > 0 ? name + 1 : NULL;

    snprintf(series, sizeof series, "%.*s",
             (int)(point != NULL ? (size_t)(name - uri) : strlen(uri)), uri);
    name = strrchr(series, '/');
    if (name == NULL || !hf_mirror_is_series_name(HF_BYTES_OF_STRING(name + 1)))
        return false;
    *out_status = s->inventory->wants_job_directories
                      ? HF_OK
                      : hf_inventory_of_mirror(s->inventory, series, point, err);
    return true;
}

static enum hf_status refuse_single(const char *uri, struct hf_error *err)
{
    return hf_error_set(err, HF_INVALID,
                        "%.300s is a single checkpoint or savepoint; check it with `holdfast "
                        "checkpoints verify`, or specify the directory of its job",
                        uri);
}

/* A `_metadata` outside a chk-N has the ID 0, and is the first one. */
static bool is_single(const struct hf_survey_directory *d)
{
    return (d->kind == HF_SURVEY_CHECKPOINTS || d->kind == HF_SURVEY_SAVEPOINT) &&
           d->checkpoint_count > 0 && d->checkpoints[0].id == 0;
}

/* Flink restores a job only from a chk-N, so any other checkpoint in its directory was set aside. */
static bool is_renamed(const char *uri)
{
    char parent[HF_GC_FILES_PATH_MAX];

    hf_location_parent(uri, parent);
    return strncmp(hf_location_name(uri), "chk-", 4) == 0 ||
           hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(parent)));
}

/* URIs keep the spelling of `top`, from which a mirror derives the names of its directories. */
static void take_directory(struct search *s, const char *top, const struct hf_survey_directory *d)
{
    const bool wants_all = !s->inventory->wants_job_directories;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};
    enum hf_status status = d->path[0] != '\0' ? hf_gc_path_in(uri, &why, top, d->path)
                                               : hf_gc_path(uri, &why, "%s", top);

    if (status != HF_OK) {
        not_searched(s, top, &why);
        return;
    }
    if (wants_all && (d->kind != HF_SURVEY_SAVEPOINT || s->inventory->defers_mirrors))
        hf_storage_index_take(&s->inventory->index, uri, d);
    if (d->kind == HF_SURVEY_JOB ||
        (d->kind == HF_SURVEY_CHECKPOINTS && d->checkpoint_count > (size_t)is_single(d)))
        add_job(s, d->job, uri);
    if (d->kind == HF_SURVEY_MIRROR && !s->inventory->defers_mirrors) {
        search_mirror(s, uri, &status, &why);
    } else if (d->kind == HF_SURVEY_SAVEPOINT && wants_all) {
        *strrchr(uri, '/') = '\0';
        add_savepoints(s, hf_text_or(uri, "/"));
    } else if (wants_all && is_single(d) && !is_renamed(uri)) {
        status = refuse_single(uri, &why);
    }
    if (status != HF_OK && status != HF_NOT_FOUND)
        not_searched(s, uri, &why);
}

static enum hf_status search(struct search *s, const char *uri, struct hf_error *err)
{
    const struct hf_survey_options options = {
        .uri = uri, .storages = s->inventory->places, .skips_state = true};
    const char *name = strrchr(uri, '/');
    struct hf_survey *survey = NULL;
    enum hf_status status;

    if (search_mirror(s, uri, &status, err))
        return status;
    status = hf_survey_find(&options, &survey, err);
    if (status != HF_OK)
        return status;
    s->unsearched = survey->skipped;
    memcpy(s->first_failure, survey->skipped_why, sizeof s->first_failure);
    for (size_t i = 0; status == HF_OK && i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (d->path[0] == '\0' && is_single(d))
            status = refuse_single(uri, err);
        else
            take_directory(s, uri, d);
    }
    /* A job that has just started has an empty directory. */
    if (json_array_size(s->jobs) == 0 && name != NULL &&
        hf_gc_job_is_valid(HF_BYTES_OF_STRING(name + 1)))
        add_job(s, name + 1, uri);
    hf_survey_free(survey);
    return status;
}

static void visit(const struct search *s, const char *id, const char *directory, json_t *savepoints)
{
    struct hf_inventory_job job = {
        .history = {.job = id, .directory = directory, .declared = savepoints},
        .state = "state unknown",
        .found_in = directory};

    s->inventory->visit(s->inventory, &job);
}

static json_t *in_doubt(json_t *savepoints, const json_t *other_job)
{
    json_t *copy = json_deep_copy(savepoints);
    json_t *savepoint;
    size_t i;

    json_array_foreach(copy, i, savepoint) json_object_set_new(
        savepoint, "doubt",
        json_sprintf("it may belong to the job in %s", hf_json_text(other_job, "directory")));
    return copy;
}

/* A prefix that several jobs share does not show whose savepoints these are. One job ID in two
 * directories may be two jobs. */
static json_t *take_savepoints(const struct search *s, const json_t *own)
{
    const char *id = hf_json_text(own, "id");
    json_t *savepoints = id[0] != '\0' ? json_object_getn(s->savepoints, id, 6) : NULL;
    const json_t *job;
    size_t i;

    for (i = 0; savepoints != NULL && (job = json_array_get(s->jobs, i)) != NULL; i++) {
        if (job != own && strncmp(hf_json_text(job, "id"), id, 6) == 0)
            return in_doubt(savepoints, job);
    }
    json_incref(savepoints);
    if (savepoints != NULL)
        json_object_deln(s->savepoints, id, 6);
    return savepoints;
}

enum hf_status hf_inventory_of_directory(struct hf_inventory *inventory, const char *directory,
                                         struct hf_error *err)
{
    json_auto_t *jobs = json_array();
    json_auto_t *savepoints = json_object();
    json_auto_t *directories = json_object();
    struct search s = {.inventory = inventory,
                       .jobs = jobs,
                       .savepoints = savepoints,
                       .savepoint_directories = directories};
    bool is_found = false;
    const char *key;
    json_t *each;
    size_t i;

    enum hf_status status = search(&s, directory, err);
    if (status != HF_OK)
        return status;
    json_array_foreach(jobs, i, each)
    {
        const char *id = hf_json_text(each, "id");
        json_auto_t *own = take_savepoints(&s, each);
        is_found = is_found || hf_inventory_wants(inventory, id);
        if (hf_inventory_wants(inventory, id))
            visit(&s, id, hf_json_text(each, "directory"), own);
    }
    json_object_foreach(savepoints, key, each)
    {
        char prefix[7];
        snprintf(prefix, sizeof prefix, "%.*s", (int)strspn(key, "0123456789abcdef"), key);
        if (inventory->job == NULL ||
            (!is_found && strlen(key) == 6 && strncmp(inventory->job, key, 6) == 0))
            visit(&s, inventory->job != NULL ? inventory->job : prefix, NULL, each);
    }
    if (s.unsearched > 0)
        inventory->warn("%zu director%s not searched; the first is %s", s.unsearched,
                        s.unsearched == 1 ? "y was" : "ies were", s.first_failure);
    inventory->is_incomplete = inventory->is_incomplete || s.unsearched > 0;
    return HF_OK;
}
