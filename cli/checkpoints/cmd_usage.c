/* `holdfast usage`: what a bucket or directory holds, and how much of it can be reclaimed. */
#include "base/memory.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "cli/checkpoints/folder_survey.h"
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/gc_retention.h"
#include "cli/checkpoints/kept_jobs.h"
#include "cli/common/follow_up.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/space.h"
#include "cli/common/table.h"
#include "maintenance/retention/run.h"
#include "maintenance/usage/report.h"

#include <inttypes.h>
#include <string.h>

enum { COMMAND_SIZE = 4 * HF_GC_FILES_PATH_MAX, PROBLEMS_SHOWN = 10 };

/* ---------------------------------------------------------------------------- the command */

static bool has_source(const struct hf_cli *cli)
{
    return hf_gc_names_ha(cli) || hf_cli_daemon_is_source(cli) || hf_cli_stock_ha_is_source(cli);
}

static bool is_one_job(const struct hf_survey *survey)
{
    return survey->count > 0 && survey->directories[0]->path[0] == '\0' &&
           survey->directories[0]->kind == HF_SURVEY_JOB;
}

/* NULL: no run is known to have caused the directory's problem. */
static const char *undo_of(const struct hf_cli *cli, const struct hf_survey_directory *d,
                           char out[COMMAND_SIZE + 64])
{
    char arguments[HF_CLI_TRASH_ARGUMENTS_SIZE];

    if (d->run[0] == '\0')
        return NULL;
    snprintf(out, COMMAND_SIZE + 64, "holdfast undo %.40s %s", d->run,
             hf_cli_trash_arguments(cli, "folder", d->run_folder, arguments));
    return out;
}

/* The `prune`, or else the `gc run`, that removes the reclaimable files, but for a source if none is
 * named. NULL: it is too long. */
static const char *command_of(const struct hf_cli *cli, const struct hf_survey *survey,
                              bool is_prune, struct hf_buf *line)
{
    const bool is_job = is_one_job(survey);

    hf_buf_append_string(line, is_prune ? "holdfast prune"
                               : is_job ? "holdfast gc run --job-folder"
                                        : "holdfast gc run --folder");
    hf_shell_word_add(line, survey->uri);
    if (!is_job && hf_gc_names_ha(cli))
        hf_cli_options_add(cli, "older-than keep savepoints-older-than", line);
    hf_cli_options_add(cli, "min-age unrelated timeout", line);
    hf_cli_access_add(cli, HF_ACCESS_STORAGE | HF_ACCESS_SOURCES, line);
    if (!hf_cli_stock_ha_is_source(cli) && !is_job)
        hf_cli_options_add(cli, "no-ha", line);
    if (hf_cli_stock_ha_is_source(cli) && !is_prune)
        hf_buf_append_string(line, " --apply");
    return hf_buf_append_u8(line, 0) ? (const char *)line->data : NULL;
}

/* ---------------------------------------------------------------------------- JSON */

static json_t *problems_json(const struct hf_cli *cli, const struct hf_survey *survey)
{
    json_t *problems = json_array();
    char undo[COMMAND_SIZE + 64];

    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (d->problem[0] != '\0')
            json_array_append_new(problems, json_pack("{s:o, s:o, s:o, s:o}", "path",
                                                      hf_survey_text_json(hf_text_or(d->path, ".")),
                                                      "problem", hf_survey_text_json(d->problem),
                                                      "run", hf_survey_text_json(d->run), "command",
                                                      hf_survey_text_json(undo_of(cli, d, undo))));
    }
    return problems;
}

static json_t *usage_json(const struct hf_cli *cli, const struct hf_survey *survey,
                          const char *command)
{
    json_auto_t *zero = hf_survey_sum_json((struct hf_survey_sum){0, 0});
    json_t *answer = json_pack(
        "{s:o, s:o, s:I, s:o, s:o}", "uri", hf_survey_text_json(survey->uri), "totals",
        hf_survey_totals_json(survey), "skipped", (json_int_t)survey->skipped, "not_checked",
        hf_survey_text_json(
            hf_text_or(survey->skipped_why,
                       hf_text_or(survey->unread_source.text,
                                  hf_text_or(survey->not_checked, survey->unread_results.text)))),
        "command",
        hf_survey_text_json(
            has_source(cli) && survey->sums[HF_SURVEY_RECLAIMABLE].files > 0 ? command : NULL));

    hf_gc_add_extent(answer, &survey->extent);
    json_object_set_new(answer, "problems", problems_json(cli, survey));
    if (!cli->opt.summary) {
        json_t *directories = json_array();
        for (size_t i = 0; i < survey->count; i++)
            json_array_append_new(directories,
                                  hf_survey_directory_json(survey, survey->directories[i], zero));
        json_object_set_new(answer, "directories", directories);
    }
    return answer;
}

/* ---------------------------------------------------------------------------- the table */

/* The sums are in the order of enum hf_survey_class, and the last three are for -o wide. */
static const char *const headers[] = {
    "APPLICATION", "KIND",       "JOB",   "NAME",  "STATE", "WRITTEN",   "NEEDED", "RECLAIMABLE",
    "UNCERTAIN",   "SAVEPOINTS", "TRASH", "OTHER", "FILES", "DIRECTORY", "NOTE"};
enum { COLUMN_SUMS = 6, COLUMN_FILES = COLUMN_SUMS + HF_SURVEY_CLASS_COUNT };

static void row_add(struct hf_cli_table *table, const char **cells, struct hf_survey_sum total,
                    const struct hf_survey_sum *sums)
{
    char texts[HF_SURVEY_CLASS_COUNT + 1][32];

    for (size_t i = 0; i < HF_SURVEY_CLASS_COUNT; i++)
        cells[COLUMN_SUMS + i] =
            sums[i].files > 0 ? hf_cli_bytes((json_int_t)sums[i].bytes, texts[i]) : "-";
    cells[COLUMN_FILES] = hf_cli_number((json_int_t)total.files, texts[HF_SURVEY_CLASS_COUNT]);
    hf_cli_table_row(table, cells);
}

static void directory_add(const struct hf_cli *cli, struct hf_cli_table *table,
                          const struct hf_survey_directory *d)
{
    char application[HF_GC_FILES_PATH_MAX];
    char note[HF_CLI_CELL_SIZE];
    char written[32];
    const char *cells[HF_COUNT_OF(headers)] = {
        hf_survey_application(d, application),
        hf_survey_kind_name(d->kind),
        hf_text_or(d->job, "-"),
        hf_text_or(d->name, "-"),
        d->is_expired ? "expired" : hf_text_or(hf_survey_state_of(d), "-"),
        cli->output == HF_CLI_WIDE ? hf_cli_when(cli, (json_int_t)d->last_write_ms, written)
                                   : hf_cli_age((json_int_t)d->last_write_ms, written),
        [COLUMN_FILES + 1] = hf_text_or(d->path, "."),
        hf_kept_job_note(cli, d, note)};

    row_add(table, cells, d->total, d->sums);
}

static int print_table(struct hf_cli *cli, const struct hf_survey *survey)
{
    struct hf_cli_table *table =
        hf_cli_table_new(headers, cli->output == HF_CLI_WIDE ? HF_COUNT_OF(headers) : COLUMN_FILES);
    const char *total[HF_COUNT_OF(headers)] = {"TOTAL", "", "", "", "", "", [COLUMN_FILES + 1] = "",
                                               ""};

    hf_cli_table_spare(table, "OTHER,UNCERTAIN,KIND,NAME,WRITTEN");
    hf_cli_list_empty(table, "no files were found in %.300s", survey->uri);
    for (size_t i = 0; !cli->opt.summary && i < survey->count; i++)
        directory_add(cli, table, survey->directories[i]);
    if (survey->count > 0 && (cli->opt.summary || !cli->opt.no_headers))
        row_add(table, total, survey->total, survey->sums);
    return hf_cli_list_end(cli, table, NULL);
}

/* Says what else could be reclaimed, and how. */
static void print_hints(const struct hf_cli *cli, const struct hf_survey *survey)
{
    char arguments[HF_CLI_TRASH_ARGUMENTS_SIZE];
    bool has_run_to_undo = false;
    uint64_t leftovers = 0;
    size_t notes = 0;
    char bytes[32];

    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (d->kind == HF_SURVEY_HA)
            leftovers += d->sums[HF_SURVEY_UNCERTAIN].bytes;
        has_run_to_undo = has_run_to_undo || d->run[0] != '\0';
        notes += d->note[0] != '\0';
    }
    if (notes > 0 && cli->output != HF_CLI_WIDE)
        hf_cli_print(cli->out, "-o wide shows why files are kept in %zu director%s.\n", notes,
                     notes == 1 ? "y" : "ies");
    if (!has_source(cli))
        hf_cli_print(cli->out,
                     "The jobs' states are unknown. Name their HA service with --holdfast, "
                     "--kubernetes or --zookeeper, or pass --no-ha.\n");
    hf_kept_jobs_print(cli, survey, cli->out);
    if (leftovers > 0)
        hf_cli_print(cli->out, "`holdfast prune` also checks %s of HA files.\n",
                     hf_cli_bytes((json_int_t)leftovers, bytes));
    if (survey->sums[HF_SURVEY_IN_TRASH].files > 0 && !has_run_to_undo &&
        strstr(survey->uri, "/.holdfast") == NULL) {
        hf_cli_purge_command_print(cli,
                                   hf_cli_trash_arguments(cli, "folder", survey->uri, arguments));
        hf_cli_print(cli->out,
                     " empties the trash of runs that are older than 7 days, and with "
                     "`--older-than 0s` of newer runs too. It keeps what a job or a deleted "
                     "cluster needs.\n");
    }
}

static void print_conclusion(const struct hf_cli *cli, const struct hf_survey *survey,
                             const char *command)
{
    const struct hf_survey_sum reclaimable = survey->sums[HF_SURVEY_RECLAIMABLE];
    char bytes[32];

    hf_cli_print(cli->out, "\n%s in %" PRIu64 " file(s).\n",
                 hf_cli_bytes((json_int_t)survey->total.bytes, bytes), survey->total.files);
    print_hints(cli, survey);
    if (reclaimable.files == 0)
        hf_cli_print(cli->out, "Nothing is reclaimable%s.\n",
                     survey->skipped > 0 ? " in what could be checked" : "");
    else if (command != NULL)
        hf_cli_print(cli->out, "To reclaim %s, run%s:\n  %s\n",
                     hf_cli_bytes((json_int_t)reclaimable.bytes, bytes),
                     has_source(cli) ? "" : " with one of those options", command);
}

static void warn_of_problems(const struct hf_cli *cli, const struct hf_survey *survey)
{
    char undo[COMMAND_SIZE + 64];
    size_t count = 0;

    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (d->problem[0] == '\0' || count++ >= PROBLEMS_SHOWN)
            continue;
        if (undo_of(cli, d, undo) != NULL)
            hf_cli_warn("%s. To restore the files, run `%s`", d->problem, undo);
        else
            hf_cli_warn("%s", d->problem);
    }
    if (count > PROBLEMS_SHOWN)
        hf_cli_warn("-o json lists %zu more problem(s)", count - PROBLEMS_SHOWN);
}

static void print_names(const struct hf_cli *cli, const struct hf_survey *survey)
{
    char uri[HF_GC_FILES_PATH_MAX];

    for (size_t i = 0; !cli->opt.summary && i < survey->count; i++)
        hf_cli_print(cli->out, "%s\n", hf_survey_uri(survey, survey->directories[i], uri));
}

/* With -o json, the result is appended to `results`. */
static int print_usage(struct hf_cli *cli, struct hf_survey *survey, json_t *results)
{
    hf_auto_buf struct hf_buf line = HF_BUF(COMMAND_SIZE);
    const char *command =
        command_of(cli, survey, cli->output != HF_CLI_JSON && !is_one_job(survey), &line);

    if (is_one_job(survey) && cli->opt.older_than.given)
        hf_cli_warn("not checked: whether the job has expired. Specify a directory above it");
    hf_survey_rank(survey);
    int code = cli->output != HF_CLI_JSON ? print_table(cli, survey) : 0;
    if (cli->output == HF_CLI_JSON)
        json_array_append_new(results, usage_json(cli, survey, command));
    if (cli->output == HF_CLI_NAME)
        print_names(cli, survey);
    else if (cli->output != HF_CLI_JSON && !cli->opt.no_headers && survey->count > 0)
        print_conclusion(cli, survey, command);
    fflush(cli->out);
    warn_of_problems(cli, survey);
    if (survey->sums[HF_SURVEY_RECLAIMABLE].files > 0)
        hf_gc_warn_of_extent(&survey->extent);
    return code != 0 ? code : hf_cli_survey_end(survey);
}

static int show_directory(struct hf_cli *cli, const char *directory, json_t *results)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_evidence evidence = {.is_loaded = false};
    struct hf_retention retention;
    struct hf_survey *survey = NULL;
    struct hf_error err = {0};
    struct hf_survey_options options = {.uri = uri,
                                        .is_without_ha = cli->opt.no_ha,
                                        .has_min_age = cli->opt.min_age.given,
                                        .min_age_ms = cli->opt.min_age.value,
                                        .finds_problems = true,
                                        .check_sources = hf_retention_check_sources,
                                        .expire = hf_retention_expire,
                                        .expire_arg = &retention};

    enum hf_status status = hf_gc_retention_take(cli, &retention, &err);
    options.retention_ms = status == HF_OK ? hf_retention_longest_ms(&retention) : 0;
    if (status == HF_OK)
        status = hf_gc_location(directory, uri, &err);
    if (status == HF_OK)
        status = hf_cli_survey(cli, options, &evidence, &survey, &err);
    if (status == HF_OK && retention.failure.status != HF_OK) {
        err = retention.failure;
        status = err.status;
    }
    if (status == HF_OK && cli->opt.no_ha && survey->unread_source.status == HF_CONFLICT) {
        err = survey->unread_source;
        status = err.status;
    }
    int code = status == HF_OK ? print_usage(cli, survey, results) : hf_cli_end(status, &err);
    hf_survey_free(survey);
    hf_gc_evidence_release(&evidence);
    return code;
}

static int run_usage(struct hf_cli *cli)
{
    const bool is_table = cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE;
    json_auto_t *results = json_array();
    struct hf_cli_values directories;
    struct hf_error err = {0};
    int code = 0;

    if (hf_gc_check_namespace(cli, false, &err) != HF_OK ||
        hf_installation_directories(cli, &directories, &err) != HF_OK)
        return hf_cli_fail(&err);
    for (size_t i = 0; i < directories.count; i++) {
        if (is_table && cli->arg_count == 0 && !cli->opt.no_headers)
            hf_cli_print(cli->out, i > 0 ? "\n%s:\n" : "%s:\n", directories.at[i]);
        const int one = show_directory(cli, directories.at[i], results);
        code = code != 0 ? code : one;
    }
    if (json_array_size(results) == 0)
        return code;
    const int printed = cli->arg_count > 0
                            ? hf_cli_print_json(cli, json_array_get(results, 0))
                            : hf_cli_end_json(cli, json_pack("{s:O}", "storage", results));
    return code != 0 ? code : printed;
}

const struct hf_cli_command hf_command_usage = {
    .name = "usage",
    .args = "[DIR]",
    .summary = "Show what a bucket or directory holds, and what can be reclaimed",
    .description =
        "Finds the directories of jobs, savepoints, HA metadata and the trash at any depth below "
        "DIR, which is a URI or a path, and lists them, largest first. Without DIR, it covers the "
        "storage of the context. Every file is counted once, "
        "so the total is the size of DIR. RECLAIMABLE is what `prune` and `gc run --folder DIR` "
        "remove with "
        "the same options. UNCERTAIN files are kept because evidence is missing. Job names and "
        "states require an HA source. This command is read-only.",
    .run = run_usage,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE HF_GC_RETENTION_OPTIONS
    "holdfast namespace all-namespaces config storage unrelated min-age older-than summary "
    "no-headers",
    .outputs = "wide json name",
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_DIRECTORY,
    .rules = {HF_CLI_HA_SOURCE_RULES,
              HF_GC_RETENTION_RULES,
              {"all-namespaces", .needs = "kubernetes kubeconfig context holdfast"},
              {"min-age",
               .help = "count files that are younger than this as needed (default: 1h for an "
                       "expired job, otherwise 24h)"},
              {"older-than",
               .help = "count ended jobs as reclaimable if their last write is older than this"}},
    .examples = {{"usage", "Show the storage of the current context"},
                 {"usage s3://bucket", "Show what a bucket holds"},
                 {"usage s3://bucket --kubernetes -A",
                  "Add job names and states from Kubernetes HA"},
                 {"usage /flink/checkpoints --holdfast --older-than 30d",
                  "Show what a retention period of 30 days would reclaim"}},
    .exits = {{4, "the directory does not exist"},
              {5, "--no-ha was given, but the directory has HA metadata or a recorded HA service"},
              {8, "a directory or checkpoint could not be checked"}},
};
