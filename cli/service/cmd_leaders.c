/* `holdfast leaders`. */
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"

/* WAITING: JobManagers that stand in line. FENCE: grows with each grant, and is
 * what every write of the leader carries. WEB PAGE: Flink's own, at the JobManager that leads now. */
static const struct hf_cli_list leader_list = {
    .name = {.cell = hf_cli_cluster_cell},
    .spare = "LEADER SESSION,FENCE,WAITING,NAMESPACE",
    .columns = {{"NAMESPACE", .key = "namespace"},
                {"CLUSTER", .key = "cluster"},
                {"HOLDER", .key = "holder", .none = "none"},
                {"FENCE", .key = "fence", HF_CLI_NUMBER},
                {"WAITING", .key = "waiting", HF_CLI_NUMBER},
                {"SINCE", .key = "granted_ms", HF_CLI_WHEN},
                {"LEADER SESSION", .key = "leader_session"},
                {"WEB UI", .key = "rest"}},
};

/* The one cluster that is named. It is asked for first: without that a slip in its name would look
 * like a cluster that nobody leads. */
static int leader_list_one(struct hf_cli *cli)
{
    char path[HF_CLI_PATH_MAX] = "";
    struct hf_error err;
    json_auto_t *cluster = NULL;
    json_t *leader;

    if (hf_cli_get_cluster(cli, cli->args[0], &cluster, &err) != HF_OK)
        return hf_cli_fail(&err);
    hf_cli_entry_path(cli, cluster, path, sizeof path);
    if (hf_cli_leader_of(cli, path, &leader, &err) != HF_OK)
        return hf_cli_fail(&err);
    json_t *answer = json_pack("{s:[o*]}", "leaders", leader);
    return hf_cli_list_print(cli, &leader_list, answer, "leaders", "%s has no leading JobManager",
                             cli->args[0]);
}

static int run_leaders(struct hf_cli *cli)
{
    return cli->arg_count > 0 ? leader_list_one(cli)
                              : hf_cli_list_all(cli, &leader_list, "/v1/leaders", "leaders");
}

const struct hf_cli_command hf_command_leaders = {
    .name = "leaders",
    .args = "[CLUSTER]",
    .summary = "List the leading JobManager of each cluster",
    .run = run_leaders,
    .options = HF_CLI_DAEMON HF_CLI_LIST "namespace all-namespaces",
    .outputs = "wide json name",
    .rules = {{"namespace", .excludes = "all-namespaces"},
              {"all-namespaces", .excludes = "CLUSTER"}},
    .examples = {{"leaders -n flink", "List the leaders in the namespace flink"},
                 {"leaders orders -w", "Watch the leader of one cluster"}},
    .exits = {{4, "the cluster is not registered"}},
};
