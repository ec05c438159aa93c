#include "cli/checkpoints/gc_runs.h"

#include "cli/checkpoints/gc_folders.h"
#include "cli/checkpoints/gc_search.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/usage/survey.h"

#include <string.h>

bool hf_gc_is_run_id(const char *text)
{
    return strlen(text) >= 21 && text[8] == 'T' && text[15] == 'Z' && text[16] == '-';
}

const char *hf_gc_run_argument(const struct hf_cli *cli)
{
    const struct hf_cli_options *opt = &cli->opt;
    bool has_folder = opt->job_folder != NULL || opt->folder != NULL || opt->ha_folder != NULL;

    return cli->arg_count == 1 && (has_folder || (hf_gc_is_run_id(cli->args[0]) &&
                                                  !hf_gc_is_location(cli->args[0])))
               ? cli->args[0]
               : NULL;
}

/* The store is next to a job's directory, so for the parent directory a job "x" is appended. */
static enum hf_status open_store(struct hf_cli *cli, const char *folder, bool is_job,
                                 struct hf_gc_runs *runs, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];

    if (strspn(folder, "/") == 0 && strchr(folder, ':') == NULL)
        return hf_error_set(err, HF_INVALID, "'%.300s' is neither an absolute path nor a URI",
                            folder);
    snprintf(runs->folder, sizeof runs->folder, "%s", folder);
    enum hf_status status =
        is_job ? hf_gc_path(uri, err, "%s", folder) : hf_gc_path_in(uri, err, folder, "x");
    if (status == HF_OK)
        status = hf_gc_add_root(cli, runs->target, uri, err);
    if (status != HF_OK)
        return status;
    const char *slash = strrchr(runs->target->roots[0], '/');
    if (is_job)
        runs->job = slash != NULL ? slash + 1 : runs->target->roots[0];
    return hf_gc_target_ready(runs->target, err);
}

static void add_nested(struct hf_cli *cli, const char *folder, json_t *places)
{
    json_auto_t *nested = hf_gc_runs_find_nested(cli, &(struct hf_gc_scope){.folder = folder});
    json_t *uri;
    size_t i;

    json_array_foreach(nested, i, uri)
        json_array_append_new(places, json_pack("{s:O}", "folder", uri));
}

static void add_below_storage(struct hf_cli *cli, json_t *places)
{
    const struct hf_cli_values *storage = &hf_installation_options(cli)->storage;

    for (size_t i = 0; i < storage->count; i++)
        add_nested(cli, storage->at[i], places);
}

static enum hf_status open_place(struct hf_cli *cli, const json_t *place, struct hf_gc_runs *runs,
                                 struct hf_error *err)
{
    json_auto_t *access = NULL;
    struct hf_cli with_access;

    enum hf_status status = hf_gc_search_access(cli, place, &with_access, &access, err);
    return status == HF_OK
               ? open_store(&with_access, hf_cli_text(place, "folder", ""), false, runs, err)
               : status;
}

/* Searches the places of hf_gc_runs_list, the cheapest first. */
static enum hf_status search_store(struct hf_cli *cli, struct hf_gc_runs *runs,
                                   struct hf_error *err)
{
    json_auto_t *place = NULL;

    for (int step = 0; step < 3 && place == NULL && hf_gc_store_id_is_valid(runs->id); step++) {
        json_auto_t *places = json_array();
        if (step == 0)
            hf_gc_folders_add_noted(cli, places);
        else if (step == 1)
            hf_gc_folders_add_registered(cli, places);
        else
            add_below_storage(cli, places);
        place = hf_gc_search_find(cli, places, runs->id);
    }
    if (place != NULL)
        return open_place(cli, place, runs, err);
    return hf_error_set(err, HF_NOT_FOUND,
                        "unknown ID '%.100s'; `holdfast undo` lists the IDs. For a GC run, specify "
                        "its --folder, --job-folder or --ha-folder; if the command had a "
                        "--state-dir, specify that too",
                        runs->id);
}

static enum hf_status check_run(const struct hf_gc_runs *runs, struct hf_error *err)
{
    struct hf_gc_history run;
    enum hf_status status =
        hf_gc_history_read(&runs->target->store, runs->id, HF_GC_HEADS, &run, err);

    if (status == HF_OK && !hf_gc_history_is_of(&run, runs->job))
        return hf_error_set(err, HF_NOT_FOUND, "run %s belongs to %.300s, not to %.300s", runs->id,
                            run.head.roots[0], runs->folder);
    return status;
}

/* Stops the listing at the first selected run. */
static enum hf_status on_run(void *arg, const struct hf_gc_history *run)
{
    const struct hf_gc_runs *runs = arg;

    return hf_gc_history_is_of(run, runs->job) ? HF_EXISTS : HF_OK;
}

/* Distinguishes a mistyped directory from one without runs. A job's directory may have been deleted
 * since its runs, and an empty prefix of a bucket does not exist. */
static enum hf_status check_folder(struct hf_gc_runs *runs, struct hf_error *err)
{
    struct hf_gc_files *files = runs->target->sweep.files;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    enum hf_status status =
        hf_gc_history_list(&runs->target->store, HF_GC_HEADS, on_run, runs, err);
    if (status != HF_OK)
        return status == HF_EXISTS ? HF_OK : status;
    if ((runs->job == NULL && files->ops->flat) ||
        hf_gc_target_path(runs->target, runs->folder, path) == NULL)
        return HF_OK;
    return files->ops->stat(files, path, &entry, err);
}

json_t *hf_gc_runs_find_nested(struct hf_cli *cli, const struct hf_gc_scope *scope)
{
    struct hf_gc_evidence evidence = {.is_loaded = false};
    const struct hf_survey_options options = {.uri = scope->folder, .storages = &evidence.storages};
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_survey *survey = NULL;
    struct hf_error err = {0};

    if (scope->folder == NULL)
        return NULL;
    json_t *nested = json_array();
    enum hf_status status = hf_gc_evidence_open(cli, scope->folder, &evidence, &err);
    if (status == HF_OK)
        status = hf_survey_find(&options, &survey, &err);
    for (size_t i = 0; status == HF_OK && i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (d->kind != HF_SURVEY_TRASH || strchr(d->path, '/') == NULL)
            continue;
        hf_survey_uri(survey, d, uri);
        *strrchr(uri, '/') = '\0';
        json_array_append_new(nested, json_string_nocheck(uri));
    }
    if (status == HF_OK ? survey->skipped > 0 : status != HF_NOT_FOUND)
        hf_cli_warn("not checked: the runs in some subdirectories: %s",
                    status == HF_OK ? survey->skipped_why : err.text);
    hf_survey_free(survey);
    hf_gc_evidence_release(&evidence);
    return nested;
}

enum hf_status hf_gc_runs_each(struct hf_cli *cli, const struct hf_gc_runs *runs,
                               const json_t *nested, hf_gc_runs_visit visit, void *arg,
                               struct hf_error *err)
{
    struct hf_gc_files *files = runs->target->store.files;
    enum hf_status status = visit(arg, runs, err);

    for (size_t i = 0; status == HF_OK && i < json_array_size(nested); i++) {
        struct hf_gc_runs one = {.target = hf_gc_target_new(), .id = runs->id};
        hf_assert(one.target != NULL);
        if (files != hf_files_folder())
            hf_gc_target_lend(one.target, files);
        status = open_store(cli, json_string_value(json_array_get(nested, i)), false, &one, err);
        if (status == HF_OK)
            status = visit(arg, &one, err);
        hf_gc_target_free(one.target);
    }
    return status;
}

/* HF_EXISTS: the run is in this directory, whose URI is written to `arg`. */
static enum hf_status on_directory(void *arg, const struct hf_gc_runs *runs, struct hf_error *err)
{
    if (check_run(runs, err) != HF_OK)
        return HF_OK;
    memcpy(arg, runs->folder, sizeof runs->folder);
    return HF_EXISTS;
}

/* HF_NOT_FOUND leaves `err` as it is. */
static enum hf_status open_nested_run(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                      struct hf_gc_runs *runs, struct hf_error *err)
{
    json_auto_t *nested = hf_gc_runs_find_nested(cli, scope);
    char folder[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    if (hf_gc_runs_each(cli, runs, nested, on_directory, folder, &ignored) != HF_EXISTS)
        return HF_NOT_FOUND;
    hf_gc_target_free(runs->target);
    runs->target = hf_gc_target_new();
    hf_assert(runs->target != NULL);
    return open_store(cli, folder, false, runs, err);
}

enum hf_status hf_gc_runs_open(struct hf_cli *cli, const struct hf_gc_scope *scope, const char *id,
                               struct hf_gc_runs *out, struct hf_error *err)
{
    const char *parent = scope->ha_folder != NULL ? scope->ha_folder : scope->folder;
    enum hf_status status;

    *out = (struct hf_gc_runs){.target = hf_gc_target_new(), .id = id};
    hf_assert(out->target != NULL);
    if (parent != NULL && scope->job_folder != NULL)
        status = hf_error_set(err, HF_INVALID,
                              "specify only one of --job-folder, --folder and --ha-folder");
    else if (parent != NULL || scope->job_folder != NULL)
        status =
            open_store(cli, parent != NULL ? parent : scope->job_folder, parent == NULL, out, err);
    else if (id != NULL)
        status = search_store(cli, out, err);
    else
        status = hf_error_set(err, HF_INVALID, "specify a run ID, CLUSTER JOB, or a directory");
    if (status == HF_OK) {
        status = id != NULL ? check_run(out, err) : check_folder(out, err);
        if (status == HF_NOT_FOUND && id != NULL && scope->folder != NULL)
            status = open_nested_run(cli, scope, out, err);
    }
    if (status != HF_OK) {
        hf_gc_target_free(out->target);
        out->target = NULL;
        err->status = status;
    }
    return status;
}

/* ---------------------------------------------------------------------------- for an undo */

static const char *directory_of(const struct hf_gc_scope *scope)
{
    return scope->job_folder != NULL  ? scope->job_folder
           : scope->ha_folder != NULL ? scope->ha_folder
                                      : scope->folder;
}

enum hf_status hf_gc_runs_list(struct hf_cli *cli, json_t *list, struct hf_error *err)
{
    json_auto_t *places = json_array();
    struct hf_gc_scope scope;
    struct hf_gc_runs runs;

    if (hf_gc_scope_take(cli, 0, &scope, err) != HF_OK)
        return err->status;
    const char *directory = directory_of(&scope);
    if (directory == NULL) {
        hf_gc_folders_add_registered(cli, places);
        add_below_storage(cli, places);
        hf_gc_folders_add_noted(cli, places);
        return hf_gc_search_list(cli, places, list, err);
    }
    hf_gc_without_daemon(cli);
    json_array_append_new(places, json_pack("{s:s, s:b}", "folder", directory, "named", true));
    hf_gc_folders_add_above(directory, places);
    if (scope.folder != NULL)
        add_nested(cli, scope.folder, places);
    enum hf_status status = hf_gc_search_list(cli, places, list, err);
    if (status != HF_OK || json_array_size(list) > 0)
        return status;
    status = hf_gc_runs_open(cli, &scope, NULL, &runs, err); /* detects a mistyped directory */
    hf_gc_target_free(runs.target);
    return status;
}

/* A run for a whole tree keeps its trash above the directories that it changed. */
enum hf_status hf_gc_undo_find(struct hf_cli *cli, const char *id, struct hf_gc_runs *out,
                               struct hf_error *err)
{
    json_auto_t *places = json_array();
    struct hf_gc_scope scope;

    if (hf_gc_scope_take(cli, 0, &scope, err) != HF_OK)
        return err->status;
    const char *directory = directory_of(&scope);
    enum hf_status status = hf_gc_runs_open(cli, &scope, id, out, err);
    if (status == HF_NOT_FOUND && directory != NULL)
        hf_gc_folders_add_above(directory, places);
    json_auto_t *place = hf_gc_search_find(cli, places, id);
    if (place != NULL)
        status = hf_gc_runs_open(
            cli, &(struct hf_gc_scope){.folder = hf_cli_text(place, "folder", "")}, id, out, err);
    if (status == HF_OK && directory != NULL)
        hf_gc_without_daemon(cli);
    return status;
}
