#include "cli/checkpoints/gc_tree.h"

#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "cli/checkpoints/folder_survey.h"
#include "cli/checkpoints/gc_folders.h"
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/gc_retention.h"
#include "cli/checkpoints/kept_jobs.h"
#include "cli/checkpoints/tree_leftovers.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/settings.h"
#include "cli/common/space.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/retention/run.h"
#include "maintenance/sweep/claims.h"
#include "maintenance/usage/report.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

struct hf_gc_tree {
    struct hf_cli *cli;
    const char *uri;
    struct hf_gc_evidence evidence;
    struct hf_retention_run run;
    /* The survey of the plan. */
    struct hf_survey *survey;
    struct hf_retention_planned planned;
    struct hf_gc_store store;
    bool has_leftovers;
    /* With -o json, after the run. */
    json_t *result;
};

bool hf_gc_is_tree(const struct hf_cli *cli, const struct hf_gc_scope *scope)
{
    const struct hf_cli_options *opt = &cli->opt;

    return scope->folder != NULL && scope->cluster == NULL && scope->job_folder == NULL &&
           scope->ha_folder == NULL && !opt->ended && !opt->unlisted &&
           opt->changelog_folder.count == 0;
}

/* ---------------------------------------------------------------------------- the survey */

static void add_checkpoints(const struct hf_survey *survey,
                            const struct hf_survey_directory *directory, struct hf_roots *roots)
{
    char home[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX + 32];

    hf_survey_uri(survey, directory, home);
    for (size_t i = 0; i < directory->checkpoint_count; i++) {
        const uint64_t id = directory->checkpoints[i].id;
        const bool is_numbered = id != 0 || directory->kind == HF_SURVEY_JOB;
        snprintf(uri, sizeof uri, "%s/chk-%" PRIu64, home, id);
        hf_roots_add(roots, &(struct hf_root){.kind = HF_ROOT_CHECKPOINT,
                                              .uri = is_numbered ? uri : home,
                                              .source = "--also",
                                              .job = directory->job,
                                              .checkpoint = id,
                                              .is_checkpoint_zero = is_numbered && id == 0});
    }
}

enum { ALSO_LINKS_MAX = 8 };

/* `depth` counts the symbolic links that have led to the URI. */
static enum hf_status add_tree(struct hf_gc_evidence *evidence, const char *uri, json_t *seen,
                               int depth, struct hf_error *err)
{
    const struct hf_survey_options options = {.uri = uri, .storages = &evidence->storages};
    struct hf_survey *survey = NULL;
    struct stat st;

    if (json_object_get(seen, uri) != NULL ||
        (depth > 0 && stat(uri, &st) == 0 && !S_ISDIR(st.st_mode)))
        return HF_OK;
    if (depth > ALSO_LINKS_MAX)
        return hf_error_set(err, HF_TOO_LARGE, "--also: more than %d symbolic links lead to %.300s",
                            ALSO_LINKS_MAX, uri);
    json_object_set_new_nocheck(seen, uri, json_true());
    enum hf_status status = hf_survey_find(&options, &survey, err);
    if (status != HF_OK)
        return status;
    if (survey->skipped > survey->skipped_links)
        status = hf_error_set(err, HF_UNAVAILABLE,
                              "--also: %.200s was not read completely. Allow reading all of it, or "
                              "pass its readable subdirectories: %.250s",
                              uri, survey->skipped_why);
    for (size_t i = 0; status == HF_OK && i < survey->count; i++)
        add_checkpoints(survey, survey->directories[i], &evidence->roots);
    for (size_t i = 0; status == HF_OK && i < survey->linked_count; i++)
        status = add_tree(evidence, survey->linked[i], seen, depth + 1, err);
    hf_survey_free(survey);
    return status;
}

/* A value of --also without any checkpoint is probably mistyped. */
static enum hf_status add_also(struct hf_gc_evidence *evidence, const char *uri,
                               struct hf_error *err)
{
    const size_t before = evidence->roots.count;
    json_auto_t *seen = json_object();

    const enum hf_status status = add_tree(evidence, uri, seen, 0, err);
    if (status == HF_OK && evidence->roots.count == before)
        return hf_error_set(err, HF_NOT_FOUND, "--also: %.300s has no checkpoint or savepoint",
                            uri);
    return status;
}

static enum hf_status survey_tree(void *arg, struct hf_survey_options options,
                                  struct hf_survey **out, struct hf_error *err)
{
    struct hf_gc_tree *t = arg;
    const struct hf_cli_options *opt = &t->cli->opt;
    /* Without a retention, --older-than is the alias of --min-age that it is for a single job. */
    const bool is_alias = opt->older_than.given && !t->run.retention.jobs.is_set;
    struct hf_tree_leftovers leftovers = {.cli = t->cli};

    options.uri = t->uri;
    options.judge_ha_file = t->has_leftovers ? hf_tree_leftovers_judge : NULL;
    options.judge_arg = &leftovers;
    options.has_min_age = opt->min_age.given || is_alias;
    options.min_age_ms = is_alias ? hf_gc_min_age(t->cli, 0) : opt->min_age.value;
    enum hf_status status = hf_gc_evidence_load(t->cli, t->uri, &t->evidence, err);
    for (size_t i = 0; status == HF_OK && i < opt->also.count; i++)
        status = add_also(&t->evidence, opt->also.at[i], err);
    if (status == HF_OK)
        status = hf_cli_survey(t->cli, options, &t->evidence, out, err);
    json_decref(leftovers.reasons);
    if (status != HF_OK || leftovers.failure.status == HF_OK)
        return status;
    hf_survey_free(*out);
    *out = NULL;
    *err = leftovers.failure;
    return err->status;
}

/* Call tree_close in any case. */
static enum hf_status tree_open(struct hf_gc_tree *t, struct hf_cli *cli, const char *uri,
                                bool has_leftovers, struct hf_error *err)
{
    *t = (struct hf_gc_tree){.cli = cli,
                             .uri = uri,
                             .has_leftovers = has_leftovers,
                             .run = {.survey = survey_tree, .arg = t}};
    enum hf_status status = hf_gc_retention_take(cli, &t->run.retention, err);
    if (status == HF_OK)
        status = hf_retention_survey(&t->run, &t->survey, err);
    return status == HF_OK
               ? hf_retention_write_plan(&t->run, t->survey, NULL, NULL, false, &t->planned, err)
               : status;
}

static void tree_close(struct hf_gc_tree *t)
{
    json_decref(t->result);
    hf_survey_free(t->survey);
    hf_retention_run_release(&t->run);
    hf_gc_evidence_release(&t->evidence);
}

/* ---------------------------------------------------------------------------- the plan */

static json_t *text_of(const char *text)
{
    char shown[HF_GC_FILES_PATH_MAX];

    return json_string(hf_text_is_utf8(text) ? text : hf_text_show(text, shown, sizeof shown));
}

static json_t *sum_of(struct hf_survey_sum sum)
{
    return json_pack("{s:I, s:I}", "files", (json_int_t)sum.files, "bytes", (json_int_t)sum.bytes);
}

static json_t *entry_of(const struct hf_survey_directory *directory)
{
    struct hf_survey_sum keep = directory->sums[HF_SURVEY_NEEDED];
    const size_t count = directory->checkpoint_count;
    json_int_t kept = 0;

    keep.files += directory->sums[HF_SURVEY_IN_SAVEPOINTS].files;
    keep.bytes += directory->sums[HF_SURVEY_IN_SAVEPOINTS].bytes;
    for (size_t i = 0; i < count; i++)
        kept += !directory->checkpoints[i].is_discarded;
    json_t *entry = json_pack(
        "{s:s, s:s, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:s, s:o, s:I, s:b}", "job", directory->job,
        "state", hf_text_or(hf_survey_state_of(directory), hf_survey_state_name(directory->state)),
        "checkpoints", kept, "stored_checkpoints", (json_int_t)count, "newest",
        (json_int_t)(count > 0 ? directory->newest->id : 0), "keep", sum_of(keep), "delete",
        sum_of(directory->sums[HF_SURVEY_RECLAIMABLE]), "uncertain",
        sum_of(directory->sums[HF_SURVEY_UNCERTAIN]), "note", text_of(directory->note), "kind",
        hf_survey_kind_name(directory->kind), "path", text_of(directory->path), "last_write_ms",
        (json_int_t)directory->last_write_ms, "expired", directory->is_expired);
    return hf_survey_job_json(entry, directory);
}

/* `jobs` has the job directories, and `others` the remaining directories with files to delete. If `jobs`
 * has only those with files to delete, `kept_jobs` has the other jobs that no HA service lists. */
static json_t *plan_of(const struct hf_gc_tree *t, bool lists_all_jobs)
{
    const struct hf_survey *survey = t->survey;
    json_t *jobs = json_array();
    json_t *others = json_array();
    json_t *kept = lists_all_jobs ? NULL : json_array();

    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *directory = survey->directories[i];
        const bool is_job = directory->kind == HF_SURVEY_JOB;
        if ((is_job && lists_all_jobs) || directory->sums[HF_SURVEY_RECLAIMABLE].files > 0)
            json_array_append_new(is_job ? jobs : others, entry_of(directory));
        else if (t->cli->output == HF_CLI_JSON && hf_kept_job_is(directory))
            json_array_append_new(kept, entry_of(directory));
    }
    json_t *plan =
        json_pack("{s:o, s:o, s:o*, s:o, s:I}", "jobs", jobs, "others", others, "kept_jobs", kept,
                  "delete", sum_of((struct hf_survey_sum){t->planned.files, t->planned.bytes}),
                  "skipped", (json_int_t)survey->skipped);
    if (survey->not_checked[0] != '\0')
        json_object_set_new(plan, "not_checked", hf_survey_text_json(survey->not_checked));
    return hf_gc_add_extent(plan, &survey->extent);
}

static bool is_job(const json_t *entry)
{
    return strcmp(hf_cli_text(entry, "kind", ""), hf_survey_kind_name(HF_SURVEY_JOB)) == 0;
}

static const char *state_cell(const json_t *entry, char *out)
{
    (void)out;
    if (json_is_true(json_object_get(entry, "expired")))
        return "expired";
    return is_job(entry) ? hf_cli_text(entry, "state", "-") : "-";
}

static const char *newest_cell(const json_t *entry, char *out)
{
    return hf_json_int(entry, "newest") > 0 ? hf_cli_number(hf_json_int(entry, "newest"), out)
                                            : "-";
}

static const char *age_cell(const json_t *entry, char *out)
{
    return hf_cli_age(hf_json_int(entry, "last_write_ms"), out);
}

/* For a job, the directory that contains it. */
static const char *directory_cell(const json_t *entry, char *out)
{
    const char *path = hf_cli_text(entry, "path", "");
    const char *slash = strrchr(path, '/');

    if (!is_job(entry))
        return path;
    snprintf(out, HF_CLI_CELL_SIZE, "%.*s", slash != NULL ? (int)(slash - path) : 0, path);
    return slash != NULL ? out : ".";
}

static const struct hf_cli_list columns = {
    .name = {.key = "job"},
    .spare = "UNCERTAIN,NEWEST,CHECKPOINTS,NAME",
    .columns = {{"JOB", .key = "job"},
                {"STATE", .cell = state_cell},
                {"CHECKPOINTS", .key = "stored_checkpoints", HF_CLI_NUMBER},
                {"NEWEST", .cell = newest_cell},
                {"KEEP", .key = "keep.bytes", HF_CLI_BYTES},
                {"DELETE", .key = "delete.bytes", HF_CLI_BYTES},
                {"UNCERTAIN", .key = "uncertain.bytes", HF_CLI_BYTES},
                {"WRITTEN", .cell = age_cell},
                {"DIRECTORY", .cell = directory_cell},
                {"NAME", .key = "name"},
                {"NOTE", .key = "note", .none = ""}},
};

static int print_plan(const struct hf_gc_tree *t, bool lists_all_jobs)
{
    json_t *plan = plan_of(t, lists_all_jobs);
    struct hf_cli_table *table = hf_cli_list_table(t->cli, &columns, json_object_get(plan, "jobs"));

    if (t->cli->output != HF_CLI_NAME)
        hf_cli_list_rows(t->cli, table, &columns, json_object_get(plan, "others"));
    hf_cli_list_empty(
        table, lists_all_jobs ? "no jobs have files in %.300s" : "no files to delete in %.300s",
        t->uri);
    const int code = hf_cli_list_end(t->cli, table, plan);
    fflush(t->cli->out);
    if (!t->cli->opt.quiet && (t->cli->output == HF_CLI_TABLE || t->cli->output == HF_CLI_WIDE))
        hf_kept_jobs_print(t->cli, t->survey, t->cli->notes);
    return code;
}

static uint64_t count_expired(const struct hf_survey *survey, enum hf_survey_kind kind)
{
    uint64_t count = 0;

    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *directory = survey->directories[i];
        for (size_t k = 0; directory->kind == kind && k < directory->checkpoint_count; k++)
            count += directory->checkpoints[k].is_discarded ||
                     (kind == HF_SURVEY_SAVEPOINT && directory->is_expired);
    }
    return count;
}

/* Reports what was skipped. Returns the exit code of a run. */
static int report_gaps(const struct hf_gc_tree *t)
{
    int code = hf_cli_survey_end(t->survey);
    char lapse[HF_ERROR_TEXT_MAX] = "";

    hf_survey_note_lapse(t->survey, lapse);
    if (t->planned.files > 0 && lapse[0] != '\0')
        hf_cli_warn("not checked: %s", lapse);
    if (t->planned.files > 0 && !t->cli->opt.quiet &&
        (t->cli->output == HF_CLI_TABLE || t->cli->output == HF_CLI_WIDE))
        hf_gc_print_extent(t->cli->notes, &t->survey->extent);
    else if (t->planned.files > 0)
        hf_gc_warn_of_extent(&t->survey->extent);
    if (t->planned.maybe_claimed > 0)
        hf_cli_warn("%" PRIu64 " file(s) are kept: " HF_CLAIM_NOTE, t->planned.maybe_claimed);
    if (t->planned.left_out > 0)
        hf_cli_warn("%" PRIu64 " file(s) are kept because their path is not UTF-8 or contains '..'",
                    t->planned.left_out);
    if (code != 0 || t->planned.unreadable == 0)
        return code;
    return hf_cli_refuse(HF_UNAVAILABLE,
                         "%" PRIu64 " file(s) are kept because a checkpoint cannot be read: %s",
                         t->planned.unreadable, t->planned.unreadable_why);
}

int hf_gc_plan_tree(struct hf_cli *cli, const char *uri)
{
    struct hf_error err = {0};
    struct hf_gc_tree t;
    char bytes[32];
    int code = 0;

    enum hf_status status = tree_open(&t, cli, uri, false, &err);
    if (status == HF_OK) {
        code = print_plan(&t, true);
        fflush(cli->out);
        if (t.planned.files > 0 && (cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE))
            hf_cli_print(cli->notes,
                         "to delete: %" PRIu64 " file(s), %s, including %" PRIu64
                         " checkpoint(s) and %" PRIu64 " savepoint(s)\n",
                         t.planned.files, hf_cli_bytes((json_int_t)t.planned.bytes, bytes),
                         count_expired(t.survey, HF_SURVEY_JOB),
                         count_expired(t.survey, HF_SURVEY_SAVEPOINT));
        for (size_t i = 0; i < t.survey->count; i++) {
            if (t.survey->directories[i]->kind == HF_SURVEY_JOB)
                hf_cli_survey_check_order(t.survey, t.survey->directories[i]);
        }
        (void)report_gaps(&t); /* as for one job, an obstacle does not fail a plan */
        if (t.planned.files > 0 && hf_retention_check_sources(t.survey, &err) != HF_OK)
            hf_cli_warn("`gc run` would refuse this plan: %s", err.text);
    }
    tree_close(&t);
    return status == HF_OK ? code : hf_cli_end(status, &err);
}

/* ---------------------------------------------------------------------------- the run */

bool hf_gc_tree_describe(const struct hf_gc_tree *tree, struct hf_gc_tree_change *sum)
{
    const struct hf_cli *cli = tree->cli;
    struct hf_cli_change *change = &sum->change;

    sum->checkpoints += count_expired(tree->survey, HF_SURVEY_JOB);
    sum->savepoints += count_expired(tree->survey, HF_SURVEY_SAVEPOINT);
    snprintf(sum->expired, sizeof sum->expired,
             "this includes %" PRIu64 " retained checkpoint(s) and %" PRIu64 " savepoint(s)",
             sum->checkpoints, sum->savepoints);
    change->action = cli->opt.delete_ ? "Delete permanently" : "Move to the trash";
    change->count += tree->planned.files;
    change->unit = "file";
    change->bytes += tree->planned.bytes;
    change->scope = tree->uri;
    change->warnings[0] = sum->checkpoints + sum->savepoints > 0 ? sum->expired : NULL;
    if (cli->opt.no_ha)
        change->warnings[1] =
            "not checked: jobs outside the searched directories. One that was restored in "
            "CLAIM mode may use these files; name its directory with --also";
    else if (!hf_cli_stock_ha_is_source(cli))
        change->warnings[1] =
            "not checked: jobs on Kubernetes HA or ZooKeeper HA. A stopped job on "
            "such a service counts as ended unless its HA files were found; name it with "
            "--kubernetes or --zookeeper";
    if (tree->survey->not_checked[0] != '\0')
        change->warnings[2] = "a stopped job that was not checked counts as ended";
    return tree->planned.files + tree->planned.empty_directories > 0;
}

/* With -o json, it only sets t->result. */
static void print_run(struct hf_gc_tree *t, const char *id, const struct hf_gc_done *done)
{
    struct hf_cli *cli = t->cli;
    const bool trash = !cli->opt.delete_;
    char folder[HF_CLI_TRASH_ARGUMENTS_SIZE];
    const struct hf_cli_space space = {
        .deleted_bytes = trash ? 0 : done->bytes,
        .files = t->survey->files,
        .trash_bytes = trash ? done->bytes : 0,
        .purge_arguments = hf_cli_trash_arguments(cli, "folder", t->uri, folder)};
    char bytes[32];

    if (cli->output == HF_CLI_JSON) {
        json_t *result = plan_of(t, false);
        json_object_update_new(
            result, json_pack("{s:s, s:b, s:I, s:I, s:I, s:I}", "plan", id, "trash", trash, "files",
                              (json_int_t)done->files, "bytes", (json_int_t)done->bytes, "changed",
                              (json_int_t)done->changed, "planned", (json_int_t)t->planned.files));
        t->result = hf_cli_space_json(result, &space);
        return;
    }
    if (cli->output == HF_CLI_NAME) {
        hf_cli_print(cli->out, "%s\n", id);
        return;
    }
    hf_cli_print(cli->out, "%" PRIu64 " file(s), %s, %s\n", done->files,
                 hf_cli_bytes((json_int_t)done->bytes, bytes),
                 trash ? "moved to the trash" : "deleted");
    if (trash && done->files > 0)
        hf_cli_print(cli->out, "to undo, run: holdfast undo %s %s\n", id, folder);
    hf_cli_space_print(cli, &space);
}

static enum hf_status check_done(const struct hf_gc_done *done, struct hf_error *err)
{
    if (done->needed > 0)
        return hf_error_set(err, HF_CONFLICT,
                            "%" PRIu64
                            " file(s) of the plan were kept; for the first of them, %.400s",
                            done->needed, done->needed_why);
    if (done->large + done->changed == 0)
        return HF_OK;
    return hf_error_set(err, HF_CONFLICT, "%" PRIu64 " file(s) of the plan were kept because %s",
                        done->large > 0 ? done->large : done->changed,
                        done->large > 0 ? "they are too large for the trash; use --delete"
                                        : "they have changed; run the command again");
}

static enum hf_status perform(struct hf_gc_tree *t, struct hf_error *err)
{
    struct hf_gc_store *store = &t->store;
    struct hf_cli *cli = t->cli;
    const struct hf_roots_loader roots = hf_cli_roots_loader(cli);
    const bool trash = !cli->opt.delete_;
    char id[HF_GC_ID_SIZE];
    const struct hf_gc_apply apply = {
        .store = store,
        .id = id,
        .uri = t->survey->uri,
        .sources = {.roots = &roots, .storages = &t->evidence.storages, .cache = t->evidence.cache},
        .rate = cli->opt.rate.value,
    };
    struct hf_gc_done done;
    struct hf_error ignored;

    hf_gc_store_id(id);
    enum hf_status status = hf_gc_store_open(store, err);
    if (status != HF_OK)
        return status;
    status = hf_retention_write_plan(&t->run, t->survey, store, id, trash, &t->planned, err);
    if (status != HF_OK) {
        hf_gc_plan_forget(store, id, &ignored);
        return status;
    }
    if (trash)
        hf_gc_folder_note(cli, t->uri, true);
    if (!cli->opt.quiet && (cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE))
        hf_cli_print(stderr, "Starting run %s.\n", id);
    status = hf_retention_apply(&t->run, &apply, &done, err);
    if (status == HF_CONFLICT && done.files == 0) {
        hf_gc_plan_unpublish(store, id, &ignored);
        hf_gc_plan_forget(store, id, &ignored);
        hf_gc_store_abandon(store);
    }
    if (status == HF_OK || done.files > 0)
        print_run(t, id, &done);
    return status == HF_OK ? check_done(&done, err) : status;
}

int hf_gc_tree_record_sources(struct hf_gc_tree *tree)
{
    const struct hf_survey *survey = tree->survey;
    struct hf_error err = {0};

    if (!hf_retention_has_new_sources(survey) &&
        (survey->count == 0 || json_object_size(survey->loans) == 0))
        return 0;
    enum hf_status status = hf_gc_store_open(&tree->store, &err);
    if (status == HF_OK)
        status = hf_retention_record(survey, &err);
    hf_gc_store_close(&tree->store);
    if (status != HF_OK && json_object_size(survey->loans) == 0) {
        hf_cli_warn("the HA services of %s were not recorded: %s", tree->uri, err.text);
        return 0;
    }
    return hf_cli_end(status, &err);
}

int hf_gc_tree_perform(struct hf_gc_tree *tree)
{
    struct hf_error err = {0};

    if (tree->planned.files + tree->planned.empty_directories == 0)
        return hf_gc_tree_record_sources(tree);
    enum hf_status status = perform(tree, &err);
    hf_gc_store_close(&tree->store);
    fflush(tree->cli->out);
    return hf_cli_end(status, &err);
}

static enum hf_status store_init(struct hf_gc_tree *t, struct hf_error *err)
{
    char state_dir[HF_GC_FILES_PATH_MAX] = "";
    enum hf_status status =
        hf_uri_is_remote(t->uri) ? hf_cli_state_dir(t->cli, state_dir, err) : HF_OK;

    if (status == HF_OK)
        status = hf_retention_check_sources(t->survey, err);
    return status == HF_OK ? hf_retention_store_init(&t->store, t->survey, state_dir, err) : status;
}

static int run_tree(struct hf_gc_tree *t)
{
    struct hf_cli *cli = t->cli;
    const bool is_table = cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE;
    const bool lacks_apply = hf_ha_sources_given(cli) && !cli->opt.apply && !cli->opt.dry_run;
    const bool is_preview = lacks_apply || cli->opt.dry_run;
    struct hf_gc_tree_change sum = {.change.count = 0};
    int code = is_table || is_preview ? print_plan(t, false) : 0;

    fflush(cli->out);
    const int gaps = report_gaps(t);
    if (!hf_gc_tree_describe(t, &sum)) {
        if (!is_preview && code == 0)
            code = hf_gc_tree_record_sources(t);
        if (!is_table && !is_preview)
            print_run(t, "", &(struct hf_gc_done){0});
    } else if (lacks_apply) {
        hf_cli_print(is_table ? cli->out : stderr, "nothing was changed: use --apply\n");
    } else if (code == 0 && hf_cli_confirm(cli, &sum.change, &code)) {
        code = hf_gc_tree_perform(t);
    }
    const int printed = t->result != NULL ? hf_cli_print_json(cli, t->result) : 0;
    return code != 0 ? code : printed != 0 ? printed : gaps;
}

int hf_gc_run_tree(struct hf_cli *cli, const char *uri)
{
    struct hf_error err = {0};
    struct hf_gc_tree t;
    int code = 0;

    enum hf_status status = tree_open(&t, cli, uri, false, &err);
    if (status == HF_OK)
        status = store_init(&t, &err);
    if (status == HF_OK)
        code = run_tree(&t);
    tree_close(&t);
    return status == HF_OK ? code : hf_cli_end(status, &err);
}

enum hf_status hf_gc_tree_open(struct hf_cli *cli, const char *uri, struct hf_gc_tree **out,
                               struct hf_error *err)
{
    *out = hf_calloc(1, sizeof **out);
    if (*out == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = tree_open(*out, cli, uri, true, err);
    return status == HF_OK ? store_init(*out, err) : status;
}

int hf_gc_tree_show(const struct hf_gc_tree *tree)
{
    const int code = tree->cli->output != HF_CLI_JSON ? print_plan(tree, false) : 0;

    fflush(tree->cli->out);
    const int gaps = report_gaps(tree);
    return code != 0 ? code : gaps;
}

json_t *hf_gc_tree_json(const struct hf_gc_tree *tree)
{
    return tree->result != NULL ? json_incref(tree->result) : plan_of(tree, false);
}

void hf_gc_tree_close(struct hf_gc_tree *tree)
{
    if (tree != NULL)
        tree_close(tree);
    hf_free(tree);
}
