/* `holdfast clusters delete` and `jobs delete`. The daemon makes the plan, and deletes only if
 * the plan's ID still describes its data (store/catalog_deletion.h). */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/follow_up.h"
#include "cli/common/job_names.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/service/yarn_check.h"

#include <string.h>

static const char *next_start_cell(const json_t *job, char *out)
{
    const json_t *checkpoint = json_object_get(job, "checkpoint");
    bool is_quarantined = hf_cli_text(json_object_get(job, "graph"), "quarantined", NULL) != NULL;

    if (!json_is_true(json_object_get(job, "recovered")))
        return "not recovered";
    if (!json_is_object(checkpoint))
        return is_quarantined ? "restarts if readable; no checkpoint" : "restarts; no checkpoint";
    snprintf(out, HF_CLI_CELL_SIZE, "resumes from checkpoint %lld%s",
             (long long)hf_json_int(checkpoint, "id"), is_quarantined ? " if readable" : "");
    return out;
}

static void print_jobs(struct hf_cli *cli, const json_t *jobs)
{
    static const struct hf_cli_list list = {
        .columns = {{"JOB", .key = "id"},
                    {"NAME", .key = "name"},
                    {"IF NOT DELETED", .cell = next_start_cell},
                    {"COMPLETED", .key = "checkpoint.completed_ms", HF_CLI_WHEN}},
    };
    struct hf_cli_table *table = hf_cli_list_table(cli, &list, jobs);
    const json_t *job;
    size_t i;

    hf_cli_table_print(table, cli->out);
    hf_cli_table_free(table);
    json_array_foreach(jobs, i, job)
    {
        const char *path = hf_cli_text(json_object_get(job, "checkpoint"), "path", "");
        if (path[0] != '\0')
            hf_cli_print(cli->out, "latest checkpoint of %.8s: %s\n", hf_cli_text(job, "id", ""),
                         path);
    }
}

/* In the largest unit that is exact, as trash.keep is usually written. */
static const char *duration_text(json_int_t ms, char out[32])
{
    static const struct {
        json_int_t ms;
        const char *name;
    } units[] = {{86400000, "d"}, {3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};
    size_t i = 0;

    while (ms % units[i].ms != 0)
        i++;
    snprintf(out, 32, "%lld%s", (long long)(ms / units[i].ms), units[i].name);
    return out;
}

static void print_plan(struct hf_cli *cli, const json_t *plan, const char *cluster, bool is_job)
{
    const json_t *jobs = json_object_get(plan, "jobs");
    const json_t *each;
    json_int_t discards = 0;
    char word[4 * HF_CLI_CELL_SIZE];
    char keep[32];
    size_t i;

    if (json_array_size(jobs) > 0)
        print_jobs(cli, jobs);
    json_array_foreach(jobs, i, each) discards += hf_json_int(each, "discards");
    json_array_foreach(is_job ? NULL : json_object_get(plan, "applications"), i, each)
        hf_cli_print(cli->out, "also deleted: application %s\n", json_string_value(each));
    json_array_foreach(json_object_get(plan, "quarantines"), i, each)
        hf_cli_print(cli->out, "also deleted: quarantine %s\n", json_string_value(each));
    hf_cli_print(cli->out,
                 "\nThe HA metadata stays in the daemon's trash for %s (trash.keep), and its files "
                 "are protected.\n"
                 "After that, retained checkpoints and JAR files stay on the storage until you "
                 "delete them.\n",
                 duration_text(hf_json_int(plan, "keep_ms"), keep));
    if (discards > 0)
        hf_cli_print(cli->out,
                     "The daemon then deletes %lld subsumed checkpoint(s) that Flink has not "
                     "deleted, unless gc.policy is off.\n",
                     (long long)discards);
    if (!is_job && json_is_true(json_object_get(plan, "observed")) &&
        hf_cli_shell_word(cluster, word, sizeof word))
        hf_cli_print(cli->out,
                     "The observed history stays, and protects the checkpoints that it lists. To "
                     "delete it, run `holdfast observed forget %s%s`.\n",
                     word,
                     hf_cli_access_text(cli, HF_ACCESS_DAEMON, (char[HF_CLI_ACCESS_SIZE]){0}));
}

/* `path` receives the path of the deletion. */
static enum hf_status plan_get(struct hf_cli *cli, char path[HF_CLI_PATH_MAX + 64],
                               json_t **out_plan, struct hf_error *err)
{
    char cluster[HF_CLI_PATH_MAX];
    char whole[HF_CLI_JOB_SIZE];
    char name[HF_CLI_CELL_SIZE];
    const char *job = cli->args[1];

    if (!hf_cli_cluster_path(cli, cli->args[0], cluster, sizeof cluster))
        return hf_error_set(err, HF_INVALID,
                            "'%s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER",
                            cli->args[0]);
    if (job != NULL && hf_cli_job_complete(cli, cli->args[0], &job, whole, err) != HF_OK)
        return err->status;
    if (job != NULL && job != whole)
        return hf_error_set(err, HF_NOT_FOUND, "no job in %s has the ID or name '%.100s'",
                            cli->args[0], job);
    snprintf(path, HF_CLI_PATH_MAX + 64, "%s%s%s/deletion", cluster, job != NULL ? "/jobs/" : "",
             job != NULL ? job : "");
    enum hf_status status = hf_cli_get(cli, path, out_plan, err);
    if (status == HF_NOT_FOUND && strstr(err->text, "no such path") != NULL)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "the daemon is too old for `holdfast %s`; upgrade holdfastd",
                            cli->command->name);
    if (status != HF_OK)
        return status;
    const char *holder = hf_cli_text(*out_plan, "session", NULL);
    if (holder != NULL)
        return hf_error_set(err, HF_CONFLICT,
                            "JobManager %s of cluster %s has a session. Nothing was changed. %s "
                            "all JobManagers of the cluster, and retry after their sessions have "
                            "ended",
                            holder, hf_cli_cluster_name(cli, cli->args[0], name),
                            job != NULL ? "Cancel the job in Flink; or stop" : "Stop");
    const json_t *jobs = json_object_get(*out_plan, "jobs");
    for (size_t i = 0; i < json_array_size(jobs); i++)
        hf_cli_job_name_fill(cli, cluster, json_array_get(jobs, i), false);
    return HF_OK;
}

/* The operator fails to resume a suspended job whose HA metadata is gone. */
static const char *owner_warning(struct hf_cli *cli, struct hf_error *out)
{
    static const char kind[] = "FlinkDeployment ";
    json_auto_t *cluster = NULL;
    struct hf_error ignored;

    if (hf_cli_get_cluster(cli, cli->args[0], &cluster, &ignored) != HF_OK)
        return "the cluster's owner was not checked";
    const char *owner = hf_cli_text(cluster, "owner_name", "");
    if (strncmp(owner, kind, sizeof kind - 1) != 0)
        return NULL;
    hf_error_set(out, HF_CONFLICT,
                 "%.200s owns the cluster. If it still exists, for example suspended, its job "
                 "cannot resume after the deletion. To check, run `holdfast orphans explain` for "
                 "the cluster",
                 owner);
    return out->text;
}

static int delete_run(struct hf_cli *cli)
{
    char path[HF_CLI_PATH_MAX + 64];
    char name[HF_CLI_CELL_SIZE];
    char body[64];
    struct hf_error err;
    struct hf_error owner;
    json_auto_t *plan = NULL;
    json_auto_t *done = NULL;
    bool is_job = cli->args[1] != NULL;
    bool is_json = cli->output == HF_CLI_JSON;
    int code;

    if (plan_get(cli, path, &plan, &err) != HF_OK || hf_cli_yarn_check(cli, plan, &err) != HF_OK)
        return hf_cli_fail(&err);
    hf_cli_cluster_name(cli, cli->args[0], name);
    if (!is_json && !cli->opt.quiet)
        print_plan(cli, plan, name, is_job);
    bool resubmits = is_job && (json_is_true(json_object_get(plan, "application")) ||
                                json_array_size(json_object_get(plan, "applications")) > 0);
    const struct hf_cli_change change = {
        .action = is_job ? "Move to the trash" : "Move the cluster to the trash",
        .count = json_array_size(json_object_get(plan, "jobs")),
        .unit = "job",
        .scope = name,
        .warnings = {resubmits ? "the cluster runs an application. If its main() submits the job "
                                 "again, the job starts without these checkpoints"
                               : NULL,
                     json_array_size(json_object_get(plan, "jobs")) > 0 ? owner_warning(cli, &owner)
                                                                        : NULL}};
    if (!hf_cli_confirm(cli, &change, &code)) {
        json_object_set_new(plan, "dry_run", json_true());
        return code == 0 && is_json ? hf_cli_print_json(cli, plan) : code;
    }
    snprintf(body, sizeof body, "{\"plan\":\"%.32s\"}", hf_cli_text(plan, "plan", ""));
    struct hf_cli_request request = {.method = "POST", .path = path, .body = body};
    if (hf_cli_send(cli, &request, &done, &err) != HF_OK)
        return hf_cli_fail(&err);
    json_object_update(plan, done);
    if (is_json)
        return hf_cli_print_json(cli, plan);
    hf_cli_print(cli->out, "moved to the trash; to undo, run: holdfast undo %s",
                 hf_cli_text(done, "trash", ""));
    hf_cli_access_print(cli, HF_ACCESS_DAEMON, cli->out);
    return 0;
}

const struct hf_cli_command hf_command_clusters_delete = {
    .name = "clusters delete",
    .args = "CLUSTER",
    .summary = "Move the HA metadata of a retired cluster to the trash",
    .description =
        "Deletes the jobs, applications, results and quarantines of a cluster that uses the "
        "plugin, so that the next JobManager with this cluster-id starts empty. All JobManagers of "
        "the cluster must have stopped. Retained checkpoints are not deleted. `holdfast undo ID` "
        "restores the cluster until trash.keep has passed.",
    .run = delete_run,
    .options = HF_CLI_DAEMON "namespace standalone",
    .outputs = "wide json",
    .changes = true,
    .confirms = true,
    .rules = {HF_CLI_YARN_RULE},
    .examples = {{"clusters delete flink/orders --dry-run", "Show the jobs that would be deleted"},
                 {"clusters delete flink/orders", "Delete the cluster"}},
    .exits = {{4, "the cluster is not registered, or is already deleted"},
              {5,
               "a JobManager has a session, the YARN application has not ended, or the cluster has "
               "changed since the plan"},
              {8, "the end of the YARN application was not checked"}},
};

const struct hf_cli_command hf_command_jobs_delete = {
    .name = "jobs delete",
    .args = "CLUSTER JOB",
    .summary = "Move the HA metadata of a job to the trash, so that it is not recovered",
    .description =
        "All JobManagers of the cluster must have stopped; otherwise cancel the job in Flink. "
        "Retained checkpoints are not deleted. `holdfast undo ID` restores the job until "
        "trash.keep has passed. Without arguments, `holdfast jobs delete` lists the jobs of a "
        "cluster named delete.",
    .run = delete_run,
    .options = HF_CLI_DAEMON "namespace standalone",
    .outputs = "wide json",
    .changes = true,
    .confirms = true,
    .word_may_be_cluster = true,
    .rules = {HF_CLI_YARN_RULE},
    .examples = {{"jobs delete orders a28309f6", "Delete the job whose ID begins with a28309f6"}},
    .exits = {{4, "the cluster or the job does not exist"},
              {5,
               "a JobManager has a session, the YARN application has not ended, the job has a "
               "result, or it has changed since the "
               "plan"},
              {8, "the end of the YARN application was not checked"}},
};
