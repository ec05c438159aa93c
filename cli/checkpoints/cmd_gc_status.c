/* `holdfast gc status`: the daemon's automatic garbage collection, or the past runs in a directory.
 *
 * For the daemon, GARBAGE and BYTES are what the last sweep found, and GONE is what it deleted:
 * nothing with gc.policy `report`. */
#include "base/text.h"
#include "cli/checkpoints/gc_runs.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/output.h"

#include <string.h>

/* The column NOTE: the message of a failure, files that are too young, or the
 * id of the last plan for `gc undo`. Discards come first, as they were ordered
 * and must be finished. */
static const char *note_cell(const json_t *job, char *out)
{
    static const char *const keys[] = {"last_discards", "last_sweep"};

    for (size_t i = 0; i < HF_COUNT_OF(keys); i++) {
        const json_t *last = json_object_get(job, keys[i]);
        const char *message = hf_cli_text(last, "message", NULL);
        if (message != NULL) {
            snprintf(out, HF_CLI_CELL_SIZE, "%s: %s", hf_cli_text(last, "what", ""), message);
            return out;
        }
        if (hf_json_int(last, "waiting") > 0) {
            snprintf(out, HF_CLI_CELL_SIZE,
                     "waiting for %lld shared file(s) to reach the minimum age",
                     (long long)hf_json_int(last, "waiting"));
            return out;
        }
    }
    const char *plan = hf_cli_text(json_object_get(job, "last_sweep"), "plan", NULL);
    snprintf(out, HF_CLI_CELL_SIZE, plan != NULL ? "plan %s" : "%s", plan != NULL ? plan : "");
    return out;
}

/* The sums, and the job that is being worked on. */
static void show_head(struct hf_cli *cli, const json_t *status)
{
    const json_t *now = json_object_get(status, "now");
    const json_t *totals = json_object_get(status, "totals");
    const json_t *records = json_object_get(status, "records");
    char bytes[32];

    hf_cli_print(
        cli->out,
        "policy %s: %lld job(s), %lld discard(s) to finish, %lld failing; %lld discard(s) "
        "finished, %lld file(s) removed, %s%s\n",
        hf_cli_text(status, "policy", "-"), (long long)hf_json_int(status, "jobs"),
        (long long)hf_json_int(status, "discards"), (long long)hf_json_int(status, "failing"),
        (long long)hf_json_int(totals, "discards_finished"),
        (long long)hf_json_int(totals, "files"), hf_cli_bytes(hf_json_int(totals, "bytes"), bytes),
        json_is_true(json_object_get(status, "scoped")) ? " in the whole installation" : "");
    if (hf_json_int(status, "requests_expected") > 0)
        hf_cli_print(cli->out, "about %lld storage request(s) per gc.interval\n",
                     (long long)hf_json_int(status, "requests_expected"));
    if (json_is_false(json_object_get(records, "listed")))
        hf_cli_print(cli->out, "submission records are not checked%s\n",
                     strcmp(hf_cli_text(status, "policy", ""), "off") == 0
                         ? ", because gc.policy is off"
                         : " yet");
    if (hf_json_int(records, "pending") > 0)
        hf_cli_print(cli->out, "%lld submission record(s) still to check\n",
                     (long long)hf_json_int(records, "pending"));
    if (hf_json_int(records, "failing") > 0)
        hf_cli_print(cli->out,
                     "%lld submission record(s) cannot be checked or written, so cleanups that do "
                     "not name this daemon may miss those jobs; %s\n",
                     (long long)hf_json_int(records, "failing"),
                     hf_cli_text(records, "error", "-"));
    if (json_is_object(now))
        hf_cli_print(cli->out, "in progress: %s of %s/%s %s, %lld of %lld file(s), %lld s\n",
                     hf_cli_text(now, "what", "-"), hf_cli_text(now, "namespace", "-"),
                     hf_cli_text(now, "cluster", "-"), hf_cli_text(now, "job", "-"),
                     (long long)hf_json_int(now, "done"), (long long)hf_json_int(now, "planned"),
                     (long long)hf_json_int(now, "took_ms") / 1000);
}

/* "default/orders 0a1b…": both are needed to name a job. */
static const char *job_cell(const json_t *job, char *out)
{
    char name[512];

    snprintf(name, sizeof name, "%s", hf_cli_cluster_cell(job, out));
    snprintf(out, HF_CLI_CELL_SIZE, "%s %s", name, hf_cli_text(job, "job", "-"));
    return out;
}

/* Whether a listed job is in the cluster with this path. Without a cluster, -n selects. */
static bool is_selected(const struct hf_cli *cli, const struct hf_gc_scope *scope,
                        const char *cluster, const json_t *job)
{
    char path[HF_CLI_PATH_MAX];

    if (scope->cluster == NULL)
        return cli->opt.namespace_ == NULL ||
               strcmp(hf_cli_text(job, "namespace", ""), cli->opt.namespace_) == 0;
    return hf_cli_entry_path(cli, job, path, sizeof path) && strcmp(path, cluster) == 0 &&
           (scope->job == NULL || strcmp(hf_cli_text(job, "job", ""), scope->job) == 0);
}

/* Removes the jobs outside the scope. HF_NOT_FOUND: its cluster or job is unknown. */
static enum hf_status select_jobs(struct hf_cli *cli, const struct hf_gc_scope *scope, json_t *jobs,
                                  struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX] = "";
    json_auto_t *known = NULL;

    if (scope->cluster != NULL && hf_cli_observed_path(cli, scope->cluster, path, err) != HF_OK)
        return err->status;
    for (size_t i = json_array_size(jobs); i-- > 0;) {
        if (!is_selected(cli, scope, path, json_array_get(jobs, i)))
            json_array_remove(jobs, i);
    }
    if (scope->cluster == NULL || json_array_size(jobs) > 0)
        return HF_OK;
    if (scope->job != NULL)
        return hf_cli_get_at(cli, &known, err, "%s/jobs/%s", path, scope->job);
    enum hf_status status = hf_cli_get_at(cli, &known, err, "%s/observed", path);
    return status == HF_OK ? HF_OK : hf_cli_get(cli, path, &known, err);
}

static int daemon_status(struct hf_cli *cli, const struct hf_gc_scope *scope)
{
    /* A job that was not swept yet has "-" in place of zeros. */
    static const struct hf_cli_list jobs = {
        .name = {.cell = job_cell},
        .spare = "SWEPT,GONE,BYTES",
        .columns = {{"CLUSTER", .cell = hf_cli_cluster_cell},
                    {"JOB", .key = "job"},
                    {"DISCARDS", .key = "discards", HF_CLI_NUMBER},
                    {"GARBAGE", .key = "last_sweep.to_go", HF_CLI_NUMBER, "-"},
                    {"BYTES", .key = "last_sweep.to_go_bytes", HF_CLI_BYTES, "-"},
                    {"GONE", .key = "last_sweep.files", HF_CLI_NUMBER, "-"},
                    {"SWEPT", .key = "last_sweep.at_ms", HF_CLI_WHEN},
                    {"NOTE", .cell = note_cell}},
    };
    struct hf_error err;
    json_auto_t *status = NULL;
    json_t *answer;

    if (hf_cli_get(cli, "/v1/gc", &status, &err) != HF_OK ||
        hf_cli_get_all(cli, "/v1/gc/jobs", &answer, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (select_jobs(cli, scope, json_object_get(answer, "jobs"), &err) != HF_OK) {
        json_decref(answer);
        return hf_cli_fail(&err);
    }
    if (cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE)
        show_head(cli, status);
    json_object_set(answer, "status", status);
    return hf_cli_list_print(cli, &jobs, answer, "jobs", "the daemon collects garbage for no job");
}

static enum hf_status on_status(void *list, const struct hf_gc_history *plan)
{
    json_array_append_new(
        list, json_pack("{s:s, s:s, s:s, s:I, s:I, s:b, s:s}", "id", plan->id, "state", plan->state,
                        "created", plan->head.created, "files", (json_int_t)plan->files, "bytes",
                        (json_int_t)plan->bytes, "trash", plan->head.trash, "folder",
                        hf_text_or(plan->head.roots[0], "/")));
    return HF_OK;
}

static enum hf_status list_runs(void *list, const struct hf_gc_runs *runs, struct hf_error *err)
{
    const struct hf_gc_history_filter filter = {.id = runs->id, .job = runs->job};

    return hf_gc_history_measure(&runs->target->store, &filter, on_status, list, err);
}

static const char *how_cell(const json_t *plan, char *out)
{
    (void)out;
    return json_is_true(json_object_get(plan, "trash")) ? "trash" : "deleted";
}

static int runs_status(struct hf_cli *cli, const struct hf_gc_scope *scope, const char *id)
{
    static const struct hf_cli_list plans = {
        .name = {.key = "id"},
        .spare = "HOW,CREATED",
        .columns = {{"ID", .key = "id"},
                    {"STATE", .key = "state"},
                    {"CREATED", .key = "created"},
                    {"FILES", .key = "files", HF_CLI_NUMBER},
                    {"BYTES", .key = "bytes", HF_CLI_BYTES},
                    {"HOW", .cell = how_cell},
                    {"FOLDER", .key = "folder"}},
    };
    struct hf_error err = {0};
    struct hf_gc_runs runs;

    if (hf_gc_runs_open(cli, scope, id, &runs, &err) != HF_OK)
        return hf_cli_fail(&err);
    json_auto_t *list = json_array();
    json_auto_t *nested = id == NULL ? hf_gc_runs_find_nested(cli, scope) : NULL;
    enum hf_status status = hf_gc_runs_each(cli, &runs, nested, list_runs, list, &err);
    hf_gc_target_free(runs.target);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    return hf_cli_list_print(cli, &plans, json_pack("{s:O}", "plans", list), "plans",
                             "no GC runs are recorded for %.300s", runs.folder);
}

static int run_gc_status(struct hf_cli *cli)
{
    const struct hf_cli_options *opt = &cli->opt;
    bool has_folder = opt->job_folder != NULL || opt->folder != NULL || opt->ha_folder != NULL;
    const char *id = hf_gc_run_argument(cli);
    struct hf_error err = {0};
    struct hf_gc_scope scope;

    if (hf_gc_scope_take(cli, id != NULL || has_folder ? 0 : cli->arg_count, &scope, &err) !=
            HF_OK ||
        (hf_gc_scope_has_folder(&scope) && hf_gc_without_cluster(cli, &err) != HF_OK))
        return hf_cli_fail(&err);
    if (id != NULL || hf_gc_scope_has_folder(&scope))
        return runs_status(cli, &scope, id);
    if (opt->config != NULL || opt->flink_conf != NULL || opt->state_dir != NULL)
        hf_cli_warn("'gc status' does not use --%s without a directory or a run ID",
                    opt->config != NULL       ? "config"
                    : opt->flink_conf != NULL ? "flink-conf"
                                              : "state-dir");
    return daemon_status(cli, &scope);
}

const struct hf_cli_command hf_command_gc_status = {
    .name = "gc status",
    .args = "[CLUSTER|DIR|ID] [JOB]",
    .summary = "Show the daemon's garbage collection, or past GC runs",
    .description =
        "Without a directory, shows the daemon's GC policy and the last sweep of each job. With a "
        "directory or a run ID, lists the recorded runs at any depth and whether they were undone "
        "or purged. FILES and BYTES show what a run has in the trash, or without a trash, what it "
        "removed.",
    .run = run_gc_status,
    .options = HF_CLI_DAEMON "namespace no-headers config state-dir job-folder folder ha-folder",
    .outputs = "wide json name",
    .has_observed_cluster = true,
    .rules =
        {{"folder", .excludes = "ha-folder"},
         {"job-folder",
          .help = "the checkpoint directory of one job; runs of other jobs are excluded"},
         {"ha-folder",
          .help = "the high-availability.storageDir directory of `gc run --ha-folder`"},
         {"JOB", .excludes = "job-folder folder ha-folder"},
         {"namespace",
          .help =
              "namespace of CLUSTER; without CLUSTER, list only this namespace instead of all"}},
    .examples = {{"gc status", "Show the daemon's garbage collection for all clusters"},
                 {"gc status flink/orders", "Show it for one cluster"},
                 {"gc status /checkpoints", "List the runs in a checkpoint directory"}},
    .exits = {{4, "the cluster, job, run or directory does not exist"}},
};
