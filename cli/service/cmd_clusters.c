/* `holdfast clusters` and `holdfast leaders`: clusters on the plugin, and what
 * a former owner of a cluster-id left (docs/orphans.md, "Clusters on the
 * plugin").
 *
 *   $ holdfast clusters show orders
 *   cluster      default/orders, Flink 1.20.5
 *   leader       jm-1:6123
 *   owner        orders (7c9e…)
 *   jobs         1, 2 checkpoint(s)
 *   quarantine 5f3a…, for 2h: left by orders (1b2c…) when orders (7c9e…) came
 *
 * A new Deployment with an old name finds no jobs: those of the former one are
 * in quarantine. A person decides: `adopt` gives them back, `discard` moves
 * them to the trash, and `undo` takes them out of it. */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"

#include <string.h>

/* Empty for most clusters, so that those with one stand out. */
static const char *quarantines_cell(const json_t *cluster, char *out)
{
    json_int_t count = hf_json_int(cluster, "quarantines");

    return count > 0 ? hf_cli_number(count, out) : "";
}

static const struct hf_cli_list registered_list = {
    .name = {.cell = hf_cli_cluster_cell},
    .spare = "REGISTERED,CHECKPOINTS,QUARANTINES,NAMESPACE",
    .columns = {{"NAMESPACE", .key = "namespace"},
                {"CLUSTER", .key = "cluster"},
                {"FLINK", .key = "flink_version"},
                {"LEADER", .key = "holder", .none = "none"},
                {"JOBS", .key = "jobs", HF_CLI_NUMBER},
                {"CHECKPOINTS", .key = "checkpoints", HF_CLI_NUMBER},
                {"REGISTERED", .key = "registered_ms", HF_CLI_WHEN},
                {"QUARANTINES", .cell = quarantines_cell},
                {"HA", .key = "ha", .none = "holdfast"}},
};
/* Clusters without the plugin, which a daemon lists that Flink takes for its ZooKeeper. They have
 * no registration, so nobody has told their version. */
static const struct hf_cli_list unmodified_list = {
    .name = {.cell = hf_cli_cluster_cell},
    .columns = {{"NAMESPACE", .key = "namespace"},
                {"CLUSTER", .key = "cluster"},
                {"FLINK", .key = "flink_version"},
                {"LEADER", .key = "rest"},
                {"JOBS", .key = "jobs", HF_CLI_NUMBER},
                {"CHECKPOINTS", .key = "checkpoints", HF_CLI_NUMBER},
                {"REGISTERED", .key = "since_ms", HF_CLI_WHEN},
                {"QUARANTINES", .cell = quarantines_cell},
                {"HA", .key = "ha"}},
};

/* Narrows the list as hf_cli_get_list did that of the registered clusters. These have other members,
 * so a selector that fits those and not these is no mistake. */
static enum hf_status select_unmodified(struct hf_cli *cli, json_t *list, bool is_known,
                                        struct hf_error *err)
{
    if (cli->output != HF_CLI_JSON || cli->namespace_is_given)
        hf_cli_select_namespace(cli, list);
    enum hf_status status = hf_cli_select(cli, list, err);
    if (status == HF_OK || !is_known)
        return status;
    json_array_clear(list);
    return HF_OK;
}

static int clusters_list(struct hf_cli *cli)
{
    struct hf_error err;
    json_auto_t *answer = NULL;
    size_t looked_at;

    if (hf_cli_get_list(cli, "/v1/clusters", &answer, &looked_at, &err) != HF_OK)
        return hf_cli_fail(&err);
    json_t *unmodified = json_object_get(answer, "unmodified");
    size_t others = json_array_size(unmodified);
    if (select_unmodified(cli, unmodified, looked_at > 0, &err) != HF_OK)
        return hf_cli_fail(&err);
    struct hf_cli_table *table =
        hf_cli_list_table(cli, &registered_list, json_object_get(answer, "clusters"));
    hf_cli_list_rows(cli, table, &unmodified_list, unmodified);
    hf_cli_list_empty_in(cli, table, "clusters", looked_at + others);
    if (unmodified == NULL) /* all clusters have the plugin */
        hf_cli_table_hide(table, "HA");
    return hf_cli_list_end(cli, table, json_incref(answer));
}

/* ------------------------------------------------------------ what former owners left */

/* The cluster that the second argument names: its path, and what is quarantined
 * of it. */
static enum hf_status ask_quarantines(struct hf_cli *cli, char path[HF_CLI_PATH_MAX],
                                      json_t **out_answer, struct hf_error *err)
{
    if (cli->arg_count < 2 || !hf_cli_cluster_path(cli, cli->args[1], path, HF_CLI_PATH_MAX))
        return hf_error_set(err, HF_INVALID, "name one cluster, or namespace/cluster");
    return hf_cli_get_at(cli, out_answer, err, "%s/quarantines", path);
}

/* "name (id)", or the id alone: an owner's id is a uid of Kubernetes, which
 * tells a person nothing. */
static const char *owner_of(const json_t *object, const char *id, const char *name, char *out,
                            size_t size)
{
    const char *text = hf_cli_text(object, name, "");
    const char *uid = hf_cli_text(object, id, "-");

    snprintf(out, size, text[0] != '\0' && uid[0] != '\0' ? "%s (%s)" : "%s%s", text, uid);
    return out;
}

/* One quarantine: whose it was, since when, and its jobs. */
static void show_quarantine(struct hf_cli *cli, const json_t *quarantine)
{
    static const struct hf_cli_list jobs = {
        .columns = {{"JOB", .key = "id"},
                    {"STATE", .key = "state"},
                    {"CHECKPOINTS", .key = "checkpoints", HF_CLI_NUMBER},
                    {"NEWEST", .key = "latest", HF_CLI_NUMBER, "-"}},
    };
    char before[1024];
    char next[1024];
    char age[32];

    owner_of(quarantine, "owner", "owner_name", before, sizeof before);
    owner_of(quarantine, "next_owner", "next_owner_name", next, sizeof next);
    hf_cli_print(cli->out, "quarantine %s, for %s: left by %s when %s came\n",
                 hf_cli_text(quarantine, "id", "-"),
                 hf_cli_age(hf_json_int(quarantine, "since_ms"), age), before, next);
    size_t applications = json_array_size(json_object_get(quarantine, "applications"));
    if (applications > 0)
        hf_cli_print(cli->out, "with %zu application(s)\n", applications);
    struct hf_cli_table *table = hf_cli_list_table(cli, &jobs, json_object_get(quarantine, "jobs"));
    hf_cli_table_print(table, cli->out);
    hf_cli_table_free(table);
}

/* JSON has the quarantines as a member of the cluster. */
static int clusters_show(struct hf_cli *cli)
{
    char path[HF_CLI_PATH_MAX];
    char owner[1024];
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_auto_t *cluster = NULL;
    json_t *quarantine;
    size_t i;

    if (ask_quarantines(cli, path, &answer, &err) != HF_OK ||
        hf_cli_get(cli, path, &cluster, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (cli->output == HF_CLI_JSON) {
        json_object_set(cluster, "quarantined", json_object_get(answer, "quarantines"));
        return hf_cli_print_json(cli, cluster);
    }
    bool owned = hf_cli_text(cluster, "owner", NULL) != NULL;
    const char *version = hf_cli_text(cluster, "flink_version", "");
    hf_cli_print(cli->out, "cluster      %s/%s%s%s\nleader       %s\nowner        %s\n",
                 hf_cli_text(cluster, "namespace", "-"), hf_cli_text(cluster, "cluster", "-"),
                 version[0] != '\0' ? ", Flink " : "", version,
                 hf_cli_text(cluster, "holder", "none"),
                 owned ? owner_of(cluster, "owner", "owner_name", owner, sizeof owner)
                       : "not told: whoever comes is handed what is there");
    hf_cli_print(cli->out, "jobs         %lld, %lld checkpoint(s)\n",
                 (long long)hf_json_int(cluster, "jobs"),
                 (long long)hf_json_int(cluster, "checkpoints"));
    json_array_foreach(json_object_get(answer, "quarantines"), i, quarantine)
        show_quarantine(cli, quarantine);
    return 0;
}

/* The quarantine that is meant: by its id, or the only one. With several and no
 * id it refuses, as the wrong one would run old jobs. */
static enum hf_status quarantine_pick(const struct hf_cli *cli, const json_t *answer,
                                      const json_t **out, struct hf_error *err)
{
    const json_t *list = json_object_get(answer, "quarantines");
    const char *id = cli->arg_count > 2 ? cli->args[2] : NULL;
    size_t count = json_array_size(list);

    for (size_t i = 0; i < count; i++) {
        *out = json_array_get(list, i);
        if (id != NULL ? strcmp(hf_cli_text(*out, "id", ""), id) == 0 : count == 1)
            return HF_OK;
    }
    if (id != NULL || count == 0)
        return hf_error_set(err, HF_NOT_FOUND, "%s has no quarantine%s%s", cli->args[1],
                            id != NULL ? " " : "", id != NULL ? id : "");
    return hf_error_set(err, HF_INVALID,
                        "%s has %zu quarantines: say which, `holdfast clusters show %s`",
                        cli->args[1], count, cli->args[1]);
}

/* Ends the session of the JobManager that leads. A JobManager recovers jobs
 * only when it is granted the leadership, so what was adopted waits for the
 * next grant. Without a leader there is nothing to end. */
static enum hf_status recover_now(struct hf_cli *cli, const char *path, struct hf_error *err)
{
    char full[HF_CLI_PATH_MAX + 64];
    json_auto_t *leader = NULL;
    json_auto_t *ended = NULL;

    enum hf_status status = hf_cli_leader_of(cli, path, &leader, err);
    if (leader == NULL)
        return status;
    snprintf(full, sizeof full, "%s/sessions/%s", path, hf_cli_text(leader, "session", ""));
    return hf_cli_send(cli, &(struct hf_cli_request){.method = "DELETE", .path = full}, &ended,
                       err);
}

/* `adopt` or `discard`: shows the quarantine, asks, and does it. When
 * --recover-now fails the jobs are given back all the same. */
static int quarantine_decide(struct hf_cli *cli, bool adopts)
{
    char path[HF_CLI_PATH_MAX];
    char full[HF_CLI_PATH_MAX + 128];
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_auto_t *done = NULL;
    const json_t *quarantine = NULL;
    bool now = cli->opt.recover_now;

    if (ask_quarantines(cli, path, &answer, &err) != HF_OK ||
        quarantine_pick(cli, answer, &quarantine, &err) != HF_OK)
        return hf_cli_fail(&err);
    bool talks = cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE;
    if (talks)
        show_quarantine(cli, quarantine);
    if (talks && now)
        hf_cli_print(cli->out,
                     "The JobManager that leads the cluster loses its leadership and starts over: "
                     "all its jobs restart from their newest checkpoints.\n");
    if (!hf_cli_ask(cli, adopts ? "Give it back to the cluster?" : "Move it to the trash?"))
        return hf_status_exit(HF_INVALID);
    const char *id = hf_cli_text(quarantine, "id", "");
    snprintf(full, sizeof full, "%s/quarantines/%s/%s", path, id, adopts ? "adopt" : "discard");
    struct hf_cli_request request = {.method = "POST", .path = full};
    if (hf_cli_send(cli, &request, &done, &err) != HF_OK ||
        (now && recover_now(cli, path, &err) != HF_OK))
        return hf_cli_fail(&err);
    if (!talks)
        return hf_cli_print_json(cli, done);
    if (!adopts)
        hf_cli_print(cli->out, "in the trash; `holdfast clusters undo %s` sets it aside again\n",
                     id);
    else if (json_is_true(json_object_get(done, "application")))
        hf_cli_print(cli->out,
                     "given back. This is an application cluster: a job resumes from its "
                     "checkpoints when main() submits its job ID. %s. If the application has "
                     "another job ID, "
                     "redeploy it with $internal.pipeline.job-id set to the adopted job's ID. Jobs "
                     "that are not submitted "
                     "return to quarantine\n",
                     now ? "The JobManager runs main() again now" : "Restart the JobManager");
    else
        hf_cli_print(cli->out,
                     now ? "given back; it is being recovered\n"
                         : "given back; whoever leads the cluster next recovers it (restart its "
                           "JobManager, or adopt with --recover-now)\n");
    return 0;
}

/* Takes a quarantine out of the trash, or a job that was removed without having
 * ended. */
static int clusters_undo(struct hf_cli *cli)
{
    char full[HF_CLI_PATH_MAX];
    char id[256];
    struct hf_error err;
    json_auto_t *done = NULL;

    if (cli->arg_count != 2 || !hf_cli_segment(cli->args[1], id, sizeof id))
        return hf_cli_refuse(HF_INVALID,
                             "name what is in the trash, a quarantine or a job, by its id");
    snprintf(full, sizeof full, "/v1/trash/%s/restore", id);
    struct hf_cli_request request = {.method = "POST", .path = full};
    if (hf_cli_send(cli, &request, &done, &err) != HF_OK)
        return hf_cli_fail(&err);
    const char *job = hf_cli_text(done, "job", NULL);
    if (job == NULL)
        hf_cli_print(cli->out, "quarantined again as %s\n", cli->args[1]);
    else
        hf_cli_print(cli->out, "job %s is back; whoever leads the cluster next recovers it\n", job);
    return 0;
}

int hf_cmd_clusters(struct hf_cli *cli)
{
    const char *what = cli->arg_count > 0 ? cli->args[0] : "list";

    if (strcmp(what, "list") == 0 && cli->arg_count <= 1)
        return clusters_list(cli);
    if (strcmp(what, "show") == 0)
        return clusters_show(cli);
    if (strcmp(what, "adopt") == 0 || strcmp(what, "discard") == 0)
        return quarantine_decide(cli, strcmp(what, "adopt") == 0);
    if (strcmp(what, "undo") == 0)
        return clusters_undo(cli);
    return hf_cli_refuse(HF_INVALID, "clusters: '%s' is none of list, show, adopt, discard, undo",
                         what);
}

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
                {"WEB PAGE", .key = "rest"}},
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
    return hf_cli_list_print(cli, &leader_list, answer, "leaders", "no JobManager leads %s",
                             cli->args[0]);
}

int hf_cmd_leaders(struct hf_cli *cli)
{
    return cli->arg_count > 0 ? leader_list_one(cli)
                              : hf_cli_list_all(cli, &leader_list, "/v1/leaders", "leaders");
}

const struct hf_cli_command hf_command_clusters = {
    .name = "clusters",
    .args = "[list|show|adopt|discard|undo] [CLUSTER|ID] [ID]",
    .summary =
        "registered Flink clusters; and the jobs that an earlier owner of a cluster-id left: hand "
        "them over (adopt), or end them (discard)",
    .run = hf_cmd_clusters,
    .options = HF_CLI_DAEMON "namespace all-namespaces no-headers yes recover-now selector watch",
    .outputs = "wide json name",
    .examples = {{"clusters -A", "clusters of all namespaces"},
                 {"clusters show flink/orders", "one of them, with what earlier owners left"}},
};

const struct hf_cli_command hf_command_leaders = {
    .name = "leaders",
    .args = "[CLUSTER]",
    .summary = "which JobManager leads each cluster, or this one",
    .run = hf_cmd_leaders,
    .options = HF_CLI_DAEMON "namespace all-namespaces no-headers yes selector watch",
    .outputs = "wide json name",
    .examples = {{"leaders -n flink", "leaders of the clusters in `flink`"}},
};
