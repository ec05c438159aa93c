/* `holdfast jobs [CLUSTER]`: jobs as the daemon stores them, of one cluster or of all.
 *
 * NEXT is the id of the job's next checkpoint. DISCARDS are checkpoints that
 * were given up and whose files are not deleted yet: a number that grows means
 * that neither Flink nor the daemon gets on with it (`holdfast gc status`).
 * NAME is Flink's name of the job (cli/service/job_names.c).
 * NOTE says why a graph is quarantined; such a job is not recovered.
 *
 * A cluster that is named is asked for first: one that is not registered has no
 * jobs, and an empty list would hide a typing mistake. */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/service/job_names.h"

#include <string.h>

/* Adds the jobs of one cluster to the list, each with its cluster. */
static enum hf_status add_jobs(struct hf_cli *cli, const json_t *cluster, json_t *list,
                               struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    json_auto_t *answer = NULL;
    json_t *job;
    size_t i;

    if (!hf_cli_entry_path(cli, cluster, path, sizeof path))
        return HF_OK; /* the daemon sends no such name */
    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/jobs", path);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status; /* it has gone meanwhile */
    if (cli->output != HF_CLI_NAME || cli->opt.selector != NULL)
        hf_cli_job_names(cli, path, json_object_get(answer, "jobs"));
    json_array_foreach(json_object_get(answer, "jobs"), i, job)
    {
        json_object_set(job, "namespace", json_object_get(cluster, "namespace"));
        json_object_set(job, "cluster", json_object_get(cluster, "cluster"));
        json_object_set(job, "holder", json_object_get(cluster, "holder"));
        json_array_append(list, job);
    }
    return HF_OK;
}

/* The cluster that is named, or all in the namespace of -n, or with -A of all namespaces. */
static enum hf_status get_clusters(struct hf_cli *cli, json_t **out_clusters, struct hf_error *err)
{
    json_auto_t *answer = NULL;

    if (cli->arg_count > 0) {
        enum hf_status found = hf_cli_get_cluster(cli, cli->args[0], &answer, err);
        if (found == HF_OK)
            *out_clusters = json_pack("[O]", answer);
        return found;
    }
    enum hf_status status = hf_cli_get_all(cli, "/v1/clusters", &answer, err);
    if (status != HF_OK)
        return status;
    *out_clusters = json_incref(json_object_get(answer, "clusters"));
    hf_cli_select_namespace(cli, *out_clusters);
    return HF_OK;
}

static const char *state_cell(const json_t *job, char *out)
{
    (void)out;
    return hf_cli_job_state(job, hf_cli_text(job, "holder", NULL) != NULL);
}

static const char *note_cell(const json_t *job, char *out)
{
    const char *why = hf_cli_text(json_object_get(job, "graph"), "quarantined", NULL);

    if (why == NULL)
        return "";
    snprintf(out, HF_CLI_CELL_SIZE, "quarantined: %s", why);
    return out;
}

static const struct hf_cli_list jobs = {
    .name = {.key = "id"},
    .spare = "NAMESPACE,GRAPH,DISCARDS,NEXT,NEWEST,CHECKPOINTS,NOTE",
    .columns = {{"NAMESPACE", .key = "namespace"},
                {"CLUSTER", .key = "cluster"},
                {"JOB", .key = "id"},
                {"STATE", .cell = state_cell},
                {"CHECKPOINTS", .key = "checkpoints", HF_CLI_NUMBER},
                {"NEWEST", .key = "latest", HF_CLI_NUMBER, "-"},
                {"NEXT", .key = "next_id", HF_CLI_NUMBER},
                {"DISCARDS", .key = "discards", HF_CLI_NUMBER},
                {"GRAPH", .key = "graph.size", HF_CLI_BYTES, "-"},
                {"NAME", .key = "name"},
                {"NOTE", .cell = note_cell}},
};

static int run_jobs(struct hf_cli *cli)
{
    const char *cluster = cli->arg_count > 0 ? cli->args[0] : NULL;
    json_auto_t *clusters = NULL;
    struct hf_error err;
    json_auto_t *list = json_array();

    enum hf_status status = get_clusters(cli, &clusters, &err);
    size_t count = json_array_size(clusters);
    for (size_t i = 0; status == HF_OK && i < count; i++)
        status = add_jobs(cli, json_array_get(clusters, i), list, &err);
    if (status == HF_OK)
        status = hf_cli_select(cli, list, &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    struct hf_cli_table *table = hf_cli_list_table(cli, &jobs, list);
    if (cluster != NULL) {
        hf_cli_table_hide(table, "NAMESPACE");
        hf_cli_table_hide(table, "CLUSTER");
        hf_cli_list_empty(table, "no jobs in cluster %s", cluster);
    } else {
        hf_cli_list_empty(table, "no jobs in %s%s (%zu cluster(s) checked)",
                          cli->opt.all_namespaces ? "all namespaces" : "namespace ",
                          cli->opt.all_namespaces ? "" : cli->namespace_, count);
    }
    if (cli->opt.all_namespaces)
        hf_cli_table_spare(table, "GRAPH,DISCARDS,NEXT,CHECKPOINTS,NEWEST,NAMESPACE,NOTE");
    return hf_cli_list_end(cli, table, json_pack("{s:O}", "jobs", list));
}

const struct hf_cli_command hf_command_jobs = {
    .name = "jobs",
    .args = "[CLUSTER]",
    .summary = "List jobs with their job graphs and checkpoints",
    .description =
        "NEXT is the ID of the next checkpoint. DISCARDS counts subsumed checkpoints whose files "
        "are not deleted yet. NOTE shows why a job graph is quarantined.",
    .run = run_jobs,
    .options = HF_CLI_DAEMON HF_CLI_LIST "namespace all-namespaces",
    .outputs = "wide json name",
    .rules = {{"namespace", .excludes = "all-namespaces"},
              {"all-namespaces", .excludes = "CLUSTER"}},
    .examples = {{"jobs orders", "List the jobs of the cluster orders"},
                 {"jobs -A -l state=running", "List the running jobs of all clusters"}},
    .exits = {{4, "the cluster is not registered"}},
};
