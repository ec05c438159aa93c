/* `holdfast observed`: clusters without the plugin, which the daemon polls through their REST API
 * (docs/concepts/observed.md). */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"

/* "not looked at" means that no replica asks the cluster; what is shown was recorded before. */
static const char *answers_cell(const json_t *cluster, char *out)
{
    const json_t *live = json_object_get(cluster, "live");

    (void)out;
    return !json_is_object(live)                               ? "not polled"
           : json_is_true(json_object_get(live, "answers"))    ? "yes"
           : json_string_value(json_object_get(live, "error")) ? "no"
                                                               : "not yet";
}

static int list_clusters(struct hf_cli *cli)
{
    static const struct hf_cli_list clusters = {
        .name = {.cell = hf_cli_cluster_cell},
        .spare = "NAMESPACE,MISSED,FLINK,POLLED",
        .columns = {{"NAMESPACE", .key = "namespace"},
                    {"CLUSTER", .key = "cluster"},
                    {"FLINK", .key = "flink_version"},
                    {"REACHABLE", .cell = answers_cell},
                    {"RUNNING", .key = "running", HF_CLI_NUMBER},
                    {"JOBS", .key = "jobs", HF_CLI_NUMBER},
                    {"MISSED", .key = "missed", HF_CLI_NUMBER},
                    {"POLLED", .key = "live.looked_ms", HF_CLI_WHEN},
                    {"URL", .key = "url"}},
    };
    return hf_cli_list_all(cli, &clusters, "/v1/observed", "observed clusters");
}

/* LIVES counts the starts of the job, failovers of its JobManager included;
 * MISSED the checkpoints that came and went between two looks. */
static int list_jobs(struct hf_cli *cli, const char *path)
{
    static const struct hf_cli_list jobs = {
        .name = {.key = "id"},
        .spare = "LIVES,FAILURES,MISSED,RECORDED",
        .columns = {{"JOB", .key = "id"},
                    {"NAME", .key = "name"},
                    {"STATE", .key = "state"},
                    {"SINCE", .key = "states.since_ms", HF_CLI_WHEN},
                    {"RECORDED", .key = "recorded", HF_CLI_NUMBER},
                    {"MISSED", .key = "missed", HF_CLI_NUMBER},
                    {"FAILURES", .key = "failures", HF_CLI_NUMBER},
                    {"LIVES", .key = "lives", HF_CLI_NUMBER},
                    {"RESTORE", .key = "restore.from.path"}},
    };
    struct hf_error err;
    json_t *answer;

    if (hf_cli_get_at(cli, &answer, &err, "%s/observed", path) != HF_OK)
        return hf_cli_fail(&err);
    return hf_cli_list_print(cli, &jobs, answer, "jobs", "no jobs in cluster %s", cli->args[0]);
}

static const char *took_cell(const json_t *checkpoint, char *out)
{
    json_int_t completed = hf_json_int(checkpoint, "completed_ms");

    if (completed == 0)
        return "-";
    snprintf(out, HF_CLI_CELL_SIZE, "%lld ms",
             (long long)(completed - hf_json_int(checkpoint, "started_ms")));
    return out;
}

static const char *fate_cell(const json_t *checkpoint, char *out)
{
    (void)out;
    return json_is_true(json_object_get(checkpoint, "discarded"))  ? "discarded"
           : json_is_true(json_object_get(checkpoint, "restored")) ? "restored from"
                                                                   : "";
}

/* The newest 5,000, the most that the daemon answers at once. */
static int list_checkpoints(struct hf_cli *cli, const char *path)
{
    static const struct hf_cli_list checkpoints = {
        .name = {.key = "id", .form = HF_CLI_NUMBER},
        .spare = "TOOK,SIZE",
        .columns = {{"ID", .key = "id", HF_CLI_NUMBER},
                    {"TYPE", .key = "type"},
                    {"COMPLETED", .key = "completed_ms", HF_CLI_WHEN},
                    {"TOOK", .cell = took_cell},
                    {"SIZE", .key = "size", HF_CLI_BYTES},
                    {"STATE", .cell = fate_cell},
                    {"PATH", .key = "path"}},
    };
    struct hf_error err;
    json_t *answer;

    if (hf_cli_get_at(cli, &answer, &err, "%s/jobs/%.40s/observed?limit=5000", path,
                      cli->args[1]) != HF_OK)
        return hf_cli_fail(&err);
    return hf_cli_list_print(cli, &checkpoints, answer, "checkpoints",
                             "no checkpoints of job %s in cluster %s", cli->args[1], cli->args[0]);
}

static int run_observed(struct hf_cli *cli)
{
    char path[HF_CLI_PATH_MAX];
    struct hf_error err;

    if (cli->arg_count == 0)
        return list_clusters(cli);
    if (hf_cli_observed_path(cli, cli->args[0], path, &err) != HF_OK)
        return hf_cli_fail(&err);
    return cli->arg_count == 1 ? list_jobs(cli, path) : list_checkpoints(cli, path);
}

static int run_forget(struct hf_cli *cli)
{
    char path[HF_CLI_PATH_MAX];
    char full[HF_CLI_PATH_MAX + 32];
    char name[HF_CLI_CELL_SIZE];
    struct hf_cli_request request = {.method = "DELETE", .path = full};
    struct hf_error err;
    json_auto_t *cluster = NULL;
    json_auto_t *answer = NULL;
    int code;

    if (hf_cli_observed_path(cli, cli->args[0], path, &err) != HF_OK)
        return hf_cli_fail(&err);
    snprintf(full, sizeof full, "%s/observed", path);
    if (hf_cli_get(cli, full, &cluster, &err) != HF_OK)
        return hf_cli_fail(&err);
    const struct hf_cli_change change = {.action = "Delete the recorded history",
                                         .count = json_array_size(json_object_get(cluster, "jobs")),
                                         .unit = "job",
                                         .scope = hf_cli_cluster_cell(cluster, name)};
    if (!hf_cli_confirm(cli, &change, &code))
        return code;
    if (hf_cli_send(cli, &request, &answer, &err) != HF_OK)
        return hf_cli_fail(&err);
    bool is_removed = json_is_true(json_object_get(answer, "removed")) || cli->was_repeated;
    hf_cli_print(cli->out, "%s\n", is_removed ? "forgotten" : "nothing was recorded");
    return 0;
}

const struct hf_cli_command hf_command_observed = {
    .name = "observed",
    .args = "[CLUSTER] [JOB]",
    .summary = "List the clusters that the daemon polls through Flink's REST API",
    .description =
        "With CLUSTER, list its jobs. With JOB, list the job's recorded checkpoints and "
        "savepoints.",
    .run = run_observed,
    .has_observed_cluster = true,
    .options = HF_CLI_DAEMON HF_CLI_LIST "namespace all-namespaces",
    .outputs = "wide json name",
    .rules = {{"namespace", .excludes = "all-namespaces"},
              {"all-namespaces", .excludes = "CLUSTER"}},
    .examples = {{"observed -A", "List all observed clusters"},
                 {"observed orders", "List the jobs of the cluster orders"}},
    .exits = {{4, "the cluster or the job is not observed"}},
};

const struct hf_cli_command hf_command_observed_forget = {
    .name = "observed forget",
    .args = "CLUSTER",
    .summary = "Delete the recorded history of an observed cluster",
    .description =
        "No checkpoint file is deleted. If the daemon still polls the cluster, it starts a new "
        "history.",
    .run = run_forget,
    .has_observed_cluster = true,
    .options = HF_CLI_DAEMON "namespace quiet",
    .changes = true,
    .confirms = true,
    .rules = {{"quiet", .help = "do not print the summary before the deletion"}},
    .examples = {{"observed forget prod/orders", "Forget a cluster that no longer exists"}},
    .exits = {{4, "the cluster is not observed"}},
};
