/* `holdfast prune`: `gc run --folder`, `gc run --ha-folder` and `gc purge` with one plan and one
 * confirmation. It has no deletion rule of its own. */
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/gc_tree.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "cli/common/space.h"
#include "cli/ha/undo_table.h"
#include "maintenance/usage/report.h"

#include <inttypes.h>

struct directory {
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_tree *tree;
    struct hf_undo_expiry expiry;
};

struct pruning {
    struct hf_cli *cli;
    struct directory directories[HF_CLI_OPTIONS_MAX];
    size_t count;
    /* With -o json, one object for each directory. */
    json_t *results;
    /* The exit code of the first failure. */
    int code;
};

static void note_code(struct pruning *p, int code)
{
    if (p->code == 0)
        p->code = code;
}

/* ---------------------------------------------------------------------------- the plan */

/* Two plans must not contain the same file. */
static enum hf_status take_directories(struct pruning *p, struct hf_error *err)
{
    struct hf_cli_values typed;
    enum hf_status status = hf_installation_directories(p->cli, &typed, err);

    for (; status == HF_OK && p->count < typed.count; p->count++) {
        char *uri = p->directories[p->count].uri;
        status = hf_gc_location(typed.at[p->count], uri, err);
        for (size_t i = 0; status == HF_OK && i < p->count; i++) {
            const char *other = p->directories[i].uri;
            if (hf_installation_is_within(uri, other) || hf_installation_is_within(other, uri))
                status = hf_error_set(err, HF_INVALID,
                                      "%.300s and %.300s overlap; specify only the outer directory",
                                      other, uri);
        }
    }
    return status;
}

static enum hf_status plan(struct pruning *p, struct hf_error *err)
{
    enum hf_status status = take_directories(p, err);

    if (status == HF_OK && !hf_gc_names_ha(p->cli))
        return hf_error_set(
            err, HF_INVALID,
            "a directory does not show which of its jobs can still be restored. Name every HA "
            "service of the jobs with --holdfast, --kubernetes or --zookeeper, or pass --no-ha. "
            "`holdfast context set` saves these options for the directories of its --storage");
    if (status == HF_OK)
        status = hf_gc_check_namespace(p->cli, false, err);
    for (size_t i = 0; status == HF_OK && i < p->count; i++) {
        struct directory *d = &p->directories[i];
        status = hf_gc_tree_open(p->cli, d->uri, &d->tree, err);
        d->expiry = (struct hf_undo_expiry){.directory = d->uri, .older_ms = HF_CLI_PURGE_MS};
        if (status == HF_OK)
            status = hf_undo_expire(p->cli, HF_UNDO_PLAN, &d->expiry, err);
    }
    return status;
}

static void print_heading(const struct pruning *p, size_t index)
{
    if (p->count > 1 && p->results == NULL)
        hf_cli_print(p->cli->out, index > 0 ? "\n%s:\n" : "%s:\n", p->directories[index].uri);
}

/* False: there is nothing to do, or the user has not confirmed it. */
static bool confirm(struct pruning *p)
{
    struct hf_gc_tree_change moved = {.change.count = 0};
    struct hf_cli_change purged = {.action = "Delete permanently",
                                   .unit = "file",
                                   .scope = "the trash of runs that are older than 7 days"};
    bool has_work = false;
    char scope[32];
    int code;

    for (size_t i = 0; i < p->count; i++) {
        const struct hf_undo_expiry *sum = &p->directories[i].expiry;
        print_heading(p, i);
        note_code(p, hf_gc_tree_show(p->directories[i].tree));
        has_work |= hf_gc_tree_describe(p->directories[i].tree, &moved) || sum->records > 0;
        purged.count += sum->files;
        purged.bytes += sum->bytes;
    }
    for (size_t i = 0; !has_work && purged.count == 0 && !p->cli->opt.dry_run && i < p->count; i++)
        note_code(p, hf_gc_tree_record_sources(p->directories[i].tree));
    if (!has_work && purged.count == 0)
        return false;
    snprintf(scope, sizeof scope, "%zu directories", p->count);
    if (p->count > 1)
        moved.change.scope = scope;
    moved.change.next = purged.count > 0 ? &purged : NULL;
    const bool is_confirmed = hf_cli_confirm(p->cli, &moved.change, &code);
    if (code != 0)
        p->code = code;
    return is_confirmed;
}

/* ---------------------------------------------------------------------------- the run */

static void purge(struct pruning *p, struct directory *d)
{
    struct hf_error err = {0};
    char bytes[32];

    enum hf_status status = hf_undo_expire(p->cli, HF_UNDO_PERFORM, &d->expiry, &err);
    const struct hf_undo_expiry *sum = &d->expiry;
    if (p->results == NULL && sum->files > 0)
        hf_cli_print(p->cli->out,
                     "%" PRIu64 " file(s), %s, permanently deleted from the trash of %" PRIu64
                     " run(s)\n",
                     sum->files, hf_cli_bytes((json_int_t)sum->bytes, bytes), sum->records);
    fflush(p->cli->out);
    note_code(p, hf_cli_end(status, &err));
}

/* A failure in one step does not affect the safety of the others, so they still run. */
static void perform(struct pruning *p)
{
    for (size_t i = 0; i < p->count; i++) {
        print_heading(p, i);
        purge(p, &p->directories[i]);
        note_code(p, hf_gc_tree_perform(p->directories[i].tree));
    }
}

static void report(struct pruning *p, bool is_performed)
{
    for (size_t i = 0; i < p->count; i++) {
        struct directory *d = &p->directories[i];
        struct hf_error err = {0};
        const struct hf_undo_expiry *sum = &d->expiry;
        note_code(p, hf_cli_end(hf_undo_expire(p->cli, HF_UNDO_REPORT, &d->expiry, &err), &err));
        note_code(p, sum->code);
        if (p->results == NULL)
            continue;
        json_t *result = hf_gc_tree_json(d->tree);
        json_object_update_new(
            result, json_pack("{s:o, s:{s:I, s:I, s:I}}", "uri", hf_survey_text_json(d->uri),
                              "purge", "runs", (json_int_t)sum->records, "files",
                              (json_int_t)sum->files, "bytes", (json_int_t)sum->bytes));
        json_array_append_new(p->results, result);
    }
    if (p->results != NULL)
        note_code(p, hf_cli_end_json(p->cli, json_pack("{s:O, s:b}", "storage", p->results,
                                                       "performed", is_performed)));
}

static int run_prune(struct hf_cli *cli)
{
    json_auto_t *results = cli->output == HF_CLI_JSON ? json_array() : NULL;
    struct pruning p = {.cli = cli, .results = results};
    struct hf_error err = {0};

    if (cli->output != HF_CLI_JSON)
        cli->output = HF_CLI_TABLE; /* --quiet omits only the description of the change */
    enum hf_status status = plan(&p, &err);
    if (status == HF_OK) {
        const bool is_confirmed = confirm(&p);
        if (is_confirmed)
            perform(&p);
        report(&p, is_confirmed);
    }
    for (size_t i = 0; i < p.count; i++) {
        hf_gc_tree_close(p.directories[i].tree);
        hf_undo_expiry_release(&p.directories[i].expiry);
    }
    return status == HF_OK ? p.code : hf_cli_end(status, &err);
}

const struct hf_cli_command hf_command_prune = {
    .name = "prune",
    .args = "[DIR...]",
    .summary = "Reclaim storage: expired checkpoints, HA leftovers and old trash",
    .description =
        "Moves unreferenced files, the checkpoints of jobs that ended before --older-than, and "
        "leftovers in high-availability.storageDir to the trash, and prints an ID for `holdfast "
        "undo`. It also permanently deletes the trash of runs that are older than 7 days. It shows "
        "one plan and asks for confirmation. Without DIR, it covers the storage of the context. "
        "The context or the options must name every HA service of the jobs. Jobs can keep running.",
    .run = run_prune,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE HF_GC_RETENTION_OPTIONS
    "holdfast namespace all-namespaces config state-dir storage also unrelated min-age older-than "
    "no-headers",
    .outputs = "json",
    .context_sources = HF_SOURCES_OF_DIRECTORY,
    .changes = true,
    .confirms = true,
    .has_ha_source = true,
    .repeats_from = true,
    .rules = {HF_CLI_HA_SOURCE_RULES,
              HF_GC_RETENTION_RULES,
              {"all-namespaces", .needs = "kubernetes kubeconfig context"},
              {"older-than",
               .help = "delete the checkpoints of ended jobs that have not written for this long, "
                       "and keep younger HA leftovers (default: no job expires)"},
              {"savepoints-older-than",
               .help = "also delete the savepoints that are older than this and that no job needs"},
              {"no-ha", .help = "confirm that the jobs use no HA service"},
              {"min-age",
               .help = "keep files that are younger than this (default: 1h for an expired job, "
                       "otherwise 24h)"}},
    .examples = {{"prune --older-than 30d --dry-run", "Show the plan for the current context"},
                 {"prune --older-than 30d --yes", "Carry it out, for example from cron"},
                 {"prune s3://bucket/flink --older-than 30d --kubernetes -A",
                  "Prune a directory without a context"}},
    .exits = {{4, "a directory does not exist"},
              {5,
               "planned files were kept, a job needs a file in the trash, another run holds the "
               "lock, or there is evidence against --no-ha"},
              {8, "a source, a directory or a checkpoint cannot be read, so files were kept"}},
};
