/* `holdfast clusters delete` and `jobs delete`. The daemon makes the plan, and deletes only if
 * the plan's ID still describes its data (store/catalog_deletion.h). */
#include "base/quarantine_reason.h"
#include "base/memory.h"
#include "cli/checkpoints/checkpoint.h"
#include "cli/checkpoints/file_removal.h"
#include "cli/checkpoints/gc.h"
#include "base/shell_word.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/follow_up.h"
#include "cli/common/ha_sources.h"
#include "cli/common/job_names.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/yarn_check.h"
#include "cli/common/table.h"
#include "cli/service/retire.h"
#include "maintenance/roots/waiting_result.h"
#include "maintenance/orphans/pending_notes.h"

#include <string.h>
#include <unistd.h>

static bool has_unread_records(const json_t *job)
{
    return json_object_get(job, "awaits_adoption") != NULL &&
           json_object_get(job, "records_read") == NULL;
}

static bool is_from_backup(const json_t *job)
{
    return json_is_true(json_object_get(json_object_get(job, "checkpoint"), "from_backup"));
}

/* Why the plugin does not start a job whose files may be intact, or NULL. */
static const char *refusal_of(const json_t *job)
{
    const char *recorded = hf_cli_text(json_object_get(job, "graph"), "quarantined", "");
    const char *found = hf_cli_text(json_object_get(job, "recovery"), "reason", "");

    if (hf_quarantine_is_refusal(recorded))
        return recorded;
    return hf_quarantine_is_refusal(found) ? found : NULL;
}

static const char *next_start_cell(const json_t *job, char *out)
{
    const json_t *checkpoint = json_object_get(job, "checkpoint");
    bool is_quarantined = hf_cli_text(json_object_get(job, "graph"), "quarantined", NULL) != NULL;
    const bool may_have_ended = json_object_get(job, "end_not_checked") != NULL;

    if (json_object_get(job, "result_waits") != NULL)
        return "not recovered: it has ended during an outage";
    if (!json_is_true(json_object_get(job, "recovered")))
        return "not recovered";
    if (has_unread_records(job))
        return "not checked: it may have ended or advanced in failsafe mode";
    if (refusal_of(job) != NULL)
        return "does not start";
    if (json_is_true(json_object_get(job, "from_backup")))
        return "restarts unless it has ended since the backup";
    if (!json_is_object(checkpoint))
        return is_quarantined   ? "restarts if readable; no checkpoint"
               : may_have_ended ? "restarts unless it has ended"
                                : "restarts from its restore path, if any";
    snprintf(out, HF_CLI_CELL_SIZE, "resumes from checkpoint %lld%s",
             (long long)hf_json_int(checkpoint, "id"),
             is_from_backup(job) ? " unless a newer one exists"
             : is_quarantined    ? " if readable"
             : may_have_ended    ? " unless it has ended"
                                 : "");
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
        const char *refusal = refusal_of(job);
        const char *end = refusal != NULL ? strstr(refusal, ". ") : NULL;
        if (refusal != NULL)
            hf_cli_print(cli->out, "%.*s\n",
                         (int)(end != NULL ? (size_t)(end - refusal) : strlen(refusal)), refusal);
        if (path[0] != '\0' && is_from_backup(job))
            hf_cli_print(cli->out,
                         "checkpoint of %.8s in the restored backup: %s\nTo find its latest "
                         "checkpoint, run `holdfast recover %s`.\n",
                         hf_cli_text(job, "id", ""), path, hf_cli_text(job, "id", ""));
        else if (path[0] != '\0')
            hf_cli_print(cli->out, "latest %scheckpoint of %.8s: %s\n",
                         has_unread_records(job) ? "reported " : "", hf_cli_text(job, "id", ""),
                         path);
        if (json_object_get(job, "savepoint") != NULL)
            hf_cli_print(cli->out, "latest savepoint of %.8s: %s\n", hf_cli_text(job, "id", ""),
                         hf_cli_text(json_object_get(job, "savepoint"), "path", ""));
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
    if (cli->opt.with_files) {
        hf_cli_print(cli->out, "\n");
        hf_cli_file_sets_print(cli, json_object_get(plan, "files"));
        hf_cli_print(cli->out,
                     "\nThe HA metadata stays in the daemon's trash for %s (trash.keep), and the "
                     "files stay in the storage's trash until you purge it.\n",
                     duration_text(hf_json_int(plan, "keep_ms"), keep));
        return;
    }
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
        hf_shell_word(cluster, word, sizeof word))
        hf_cli_print(cli->out,
                     "The observed history stays, and protects the checkpoints that it lists. To "
                     "delete it, run `holdfast observed forget %s%s`.\n",
                     word,
                     hf_cli_access_text(cli, HF_ACCESS_DAEMON, (char[HF_CLI_ACCESS_SIZE]){0}));
}

/* `unreported` is as that of hf_failsafe_records_add. */
static void unreported_apply(json_t *job, const json_t *unreported, bool has_ended)
{
    json_t *savepoint = json_object_get(unreported, "savepoint");

    if (has_ended)
        json_object_set_new(job, "recovered", json_false());
    if (savepoint != NULL)
        json_object_set(job, "savepoint", savepoint);
}

/* Updates the jobs of a plan to what the next leader would adopt from failsafe mode. The deletion itself
 * needs no access to the storage, so a failure only leaves the jobs unchanged. */
static void records_apply(struct hf_cli *cli, const char *cluster, const json_t *jobs)
{
    json_t *job;
    size_t i;

    json_array_foreach(jobs, i, job)
    {
        const char *id = hf_cli_text(job, "id", "");
        json_auto_t *lists = NULL;
        struct hf_error why;
        if (!has_unread_records(job))
            continue;
        if (hf_cli_get_at(cli, &lists, &why, "%s/jobs/%s/checkpoints", cluster, id) != HF_OK ||
            hf_cli_failsafe_records_add(cli, id, lists, &why) != HF_OK)
            return;
        const json_t *all = json_object_get(lists, "checkpoints");
        const json_t *newest = json_array_get(all, json_array_size(all) - 1);
        json_t *result = json_object_get(json_object_get(lists, "unreported"), "result");
        json_object_set_new(job, "records_read", json_true());
        if (json_object_get(newest, "unreported") != NULL)
            json_object_set_new(job, "checkpoint",
                                json_pack("{s:I, s:s, s:I}", "id", hf_json_int(newest, "id"),
                                          "path", hf_json_text(newest, "pointer"), "completed_ms",
                                          hf_json_int(newest, "completed_ms")));
        unreported_apply(job, json_object_get(lists, "unreported"), result != NULL);
    }
}

/* The same for the results that wait on the storage. After one failure, the other jobs are not checked.
 * Returns whether a job can have such a result. */
static bool results_apply(struct hf_cli *cli, const char *cluster, const json_t *jobs)
{
    struct hf_gc_evidence storage = {0};
    json_auto_t *about = NULL;
    struct hf_error why = {0};
    enum hf_status status = HF_OK;

    for (size_t i = 0; i < json_array_size(jobs); i++) {
        json_t *job = json_array_get(jobs, i);
        const char *id = hf_cli_text(job, "id", "");
        json_auto_t *lists = NULL;
        json_auto_t *waiting = NULL;
        if (!json_is_true(json_object_get(job, "recovered")))
            continue;
        if (status == HF_OK)
            status = hf_cli_get_at(cli, &lists, &why, "%s/jobs/%s/checkpoints", cluster, id);
        if (status == HF_OK && json_object_get(lists, "origin") == NULL)
            continue;
        if (status == HF_OK && about == NULL &&
            (status = hf_cli_get_at(cli, &about, &why, "%s", cluster)) == HF_OK)
            status =
                hf_gc_evidence_open(cli, hf_cli_text(about, "storage_dir", ""), &storage, &why);
        if (status == HF_OK)
            status = hf_waiting_result_of_job(&storage.storages, about, id, lists, &waiting, &why);
        if (waiting != NULL) {
            unreported_apply(job, waiting, true);
            json_object_set_new(job, "result_waits", json_true());
        } else if (status != HF_OK) {
            json_object_set_new(job, "end_not_checked", json_true());
        }
    }
    if (status != HF_OK)
        hf_cli_warn("%s", why.text);
    hf_gc_evidence_release(&storage);
    return about != NULL || status != HF_OK;
}

/* `path` receives the path of the deletion. */
static enum hf_status plan_get(struct hf_cli *cli, char path[HF_CLI_PATH_MAX + 64],
                               json_t **out_plan, bool *out_reads_storage, struct hf_error *err)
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
    if (hf_cli_lacks_route(status, err))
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
    *out_reads_storage = cli->opt.with_files;
    for (size_t i = 0; i < json_array_size(jobs); i++)
        *out_reads_storage |= has_unread_records(json_array_get(jobs, i));
    records_apply(cli, cluster, jobs);
    *out_reads_storage |= results_apply(cli, cluster, jobs);
    return HF_OK;
}

/* A leader in failsafe mode needs no session to run its jobs. */
static enum hf_status failsafe_check(struct hf_cli *cli, const json_t *plan, struct hf_error *err)
{
    if (!json_is_true(json_object_get(plan, "failsafe_leader")))
        return cli->opt.ended
                   ? hf_cli_unused(cli, err, "--ended unless a leader may run in failsafe mode")
                   : HF_OK;
    if (cli->opt.ended)
        return HF_OK;
    return hf_error_set(
        err, HF_UNAVAILABLE,
        "not checked: JobManager %.200s has no session, but may still be running in "
        "failsafe mode. Nothing was changed. If it has stopped, add --ended",
        hf_cli_text(plan, "elected", ""));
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

/* False: stop with *out_code. */
static bool confirm(struct hf_cli *cli, json_t *plan, struct hf_cli_retirement *retirement,
                    int *out_code)
{
    const struct hf_cli_change files =
        retirement != NULL ? hf_cli_retirement_change(retirement) : (struct hf_cli_change){0};
    const size_t jobs = json_array_size(json_object_get(plan, "jobs"));
    const bool is_job = cli->args[1] != NULL;
    char name[HF_CLI_CELL_SIZE];
    struct hf_error owner;

    hf_cli_cluster_name(cli, cli->args[0], name);
    if (cli->output != HF_CLI_JSON && !cli->opt.quiet)
        print_plan(cli, plan, name, is_job);
    bool resubmits = is_job && (json_is_true(json_object_get(plan, "application")) ||
                                json_array_size(json_object_get(plan, "applications")) > 0);
    const struct hf_cli_change change = {
        .action = is_job ? "Move to the trash" : "Move the cluster to the trash",
        .count = jobs,
        .unit = "job",
        .scope = name,
        .warnings = {resubmits ? "the cluster runs an application. If its main() submits the job "
                                 "again, the job starts without these checkpoints"
                               : NULL,
                     jobs > 0 ? owner_warning(cli, &owner) : NULL, files.warnings[0],
                     files.warnings[1]},
        .next = files.count > 0 ? &files : NULL};
    if (hf_cli_confirm(cli, &change, out_code))
        return true;
    json_object_set_new(plan, "dry_run", json_true());
    if (*out_code == 0 && cli->output == HF_CLI_JSON)
        *out_code = hf_cli_print_json(cli, plan);
    return false;
}

static void print_undo(struct hf_cli *cli, const char *id, bool has_files)
{
    hf_auto_buf struct hf_buf option = HF_BUF(HF_CLI_ACCESS_SIZE);

    hf_cli_location_add(&option, "to-config", has_files ? cli->opt.to_config : NULL);
    hf_cli_print(cli->out, "moved to the trash; to undo, run: holdfast undo %s%.*s", id,
                 (int)option.size, option.size > 0 ? (const char *)option.data : "");
    hf_cli_access_print(cli, HF_ACCESS_DAEMON | (has_files ? HF_ACCESS_STORAGE : 0u), cli->out);
    fflush(cli->out);
}

/* The deletion has no settings for buckets, so it writes only the notes on mounted file systems. */
static enum hf_status settle_notes(struct hf_cli *cli, struct hf_error *err)
{
    char state_dir[HF_GC_FILES_PATH_MAX];
    char name[HF_CLI_CELL_SIZE];
    struct hf_files_by_uri mounted = {0};
    struct hf_gc_store store;

    if (hf_cli_state_dir(cli, state_dir, err) != HF_OK ||
        hf_orphans_place(&store, state_dir, err) != HF_OK)
        return cli->opt.state_dir != NULL ? err->status : HF_OK;
    if (cli->opt.state_dir == NULL && access(store.folder, X_OK) != 0)
        return HF_OK;
    if (!cli->opt.with_files && access(state_dir, X_OK) != 0)
        return hf_error_set(err, HF_INVALID,
                            "--state-dir %.300s cannot be opened; name the state directory of the "
                            "import. Nothing was changed",
                            state_dir);
    const enum hf_status status = hf_pending_notes_settle(
        &store, &mounted, "holdfast", hf_cli_cluster_name(cli, cli->args[0], name), err);
    hf_files_by_uri_release(&mounted);
    return status;
}

/* The daemon keeps them in the records of the runs, which outlast the files. NULL: there are none. */
static json_t *savepoints_of(const json_t *plan)
{
    json_auto_t *all = json_object();
    const json_t *job;
    size_t i;

    json_array_foreach(json_object_get(plan, "jobs"), i, job)
    {
        if (json_object_get(job, "savepoint") != NULL)
            json_object_set(all, hf_cli_text(job, "id", ""), json_object_get(job, "savepoint"));
    }
    return json_object_size(all) > 0 ? json_incref(all) : NULL;
}

/* An older daemon rejects "savepoints". */
static enum hf_status post(struct hf_cli *cli, const char *path, json_t *fields, json_t **out,
                           struct hf_error *err)
{
    const bool has_savepoints = json_object_get(fields, "savepoints") != NULL;
    enum hf_status status;

    do {
        hf_auto_free char *body = json_dumps(fields, JSON_COMPACT);
        const struct hf_cli_request request = {.method = "POST", .path = path, .body = body};
        status = hf_cli_send(cli, &request, out, err);
    } while (status == HF_INVALID && json_object_del(fields, "savepoints") == 0);
    if (status == HF_OK && has_savepoints && json_object_get(fields, "savepoints") == NULL)
        hf_cli_warn(
            "the daemon is too old to record the savepoints of the plan, so `holdfast recover` "
            "finds them only while the cluster's storageDir has their results");
    return status;
}

static int perform(struct hf_cli *cli, const char *path, json_t *plan,
                   struct hf_cli_retirement *retirement)
{
    const char *id = hf_cli_text(plan, "plan", "");
    json_auto_t *done = NULL;
    json_t *note = NULL;
    char checked[HF_CLI_PATH_MAX + 128];
    struct hf_error err = {0};

    if (settle_notes(cli, &err) != HF_OK ||
        (retirement != NULL && hf_cli_retirement_begin(retirement, id, &note, &err) != HF_OK))
        return hf_cli_fail(&err);
    json_auto_t *fields = json_pack("{s:s, s:O*, s:o*}", "plan", id, "files", note, "savepoints",
                                    savepoints_of(plan));
    snprintf(checked, sizeof checked, "%s" HF_CLI_YARN_ENDED "%s", path,
             cli->opt.ended ? HF_CLI_FAILSAFE_ENDED : "");
    if (post(cli, checked, fields, &done, &err) != HF_OK) {
        if (note != NULL)
            hf_cli_retirement_abandon(retirement);
        return hf_cli_fail(&err);
    }
    json_object_update(plan, done);
    const enum hf_status status =
        note != NULL ? hf_cli_retirement_perform(retirement, plan, &err) : HF_OK;
    const int code = cli->output == HF_CLI_JSON ? hf_cli_print_json(cli, plan) : 0;
    if (cli->output != HF_CLI_JSON)
        print_undo(cli, hf_cli_text(done, "trash", ""), note != NULL);
    return status == HF_OK ? code : hf_cli_end(status, &err);
}

static int delete_run(struct hf_cli *cli)
{
    char path[HF_CLI_PATH_MAX + 64];
    struct hf_cli_retirement *retirement = NULL;
    struct hf_error err = {0};
    json_auto_t *plan = NULL;
    bool reads_storage = false;
    int code = 0;

    enum hf_status status = plan_get(cli, path, &plan, &reads_storage, &err);
    if (status == HF_OK && !reads_storage && cli->opt.flink_conf != NULL)
        status =
            hf_cli_unused(cli, &err, "--flink-conf, because it reads no files for this cluster");
    if (status == HF_OK)
        status = hf_cli_yarn_check(cli, plan, reads_storage, &err);
    if (status == HF_OK)
        status = failsafe_check(cli, plan, &err);
    if (status == HF_OK && cli->opt.with_files)
        status = hf_cli_retirement_plan(cli, &retirement, &err);
    if (status == HF_OK && retirement != NULL)
        json_object_set_new(plan, "files", hf_cli_retirement_json(retirement));
    if (status == HF_OK && confirm(cli, plan, retirement, &code))
        code = perform(cli, path, plan, retirement);
    if (status == HF_OK && code == 0 && retirement != NULL)
        status = hf_cli_retirement_check(retirement, &err);
    hf_cli_retirement_close(retirement);
    return status == HF_OK ? code : hf_cli_end(status, &err);
}

#define WITH_FILES(option)            \
    {                                 \
        option, .needs = "with-files" \
    }

#define ENDED_RULE                                                                   \
    {                                                                                \
        "ended", .help = "confirm that the last leader in failsafe mode has stopped" \
    }

const struct hf_cli_command hf_command_clusters_delete = {
    .name = "clusters delete",
    .args = "CLUSTER",
    .summary = "Move the HA metadata of a retired cluster to the trash",
    .description =
        "Deletes the jobs, applications, results and quarantines of a cluster that uses the "
        "plugin, so that the next JobManager with this cluster-id starts empty. All JobManagers of "
        "the cluster must have stopped. With --with-files, its checkpoints, JARs and restore "
        "points move to the storage's trash, except those that another job uses. Savepoints are "
        "kept. `holdfast undo ID` "
        "restores the cluster and its files until trash.keep has passed.",
    .run = delete_run,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE
    "namespace all-namespaces standalone ended with-files mirror config to-config state-dir "
    "storage unclaimed "
    "unrelated",
    .has_ha_source = true,
    .repeats_from = true,
    .rules =
        {HF_CLI_HA_SOURCE_RULES,
         HF_CLI_YARN_RULE,
         ENDED_RULE,
         {"with-files",
          .help = "also move the cluster's checkpoints, JARs and restore points to the trash"},
         {"to-config", .needs = "with-files",
          .help = "holdfastd configuration file for the mirror's storage (default: that of the "
                  "checkpoints)"},
         {"unclaimed", .needs = "with-files",
          .help = "confirm that no job uses the files of a checkpoint or restore point that "
                  "is gone, or that is kept for an unlisted or quarantined job"},
         {"all-namespaces", .needs = "kubernetes kubeconfig context",
          .help = "require the jobs and workloads of all Kubernetes namespaces to be checked"},
         WITH_FILES("all-namespaces"),
         WITH_FILES("mirror"),
         WITH_FILES("storage"),
         {"unrelated",
          .help =
              "confirm that this YARN application uses neither the cluster ID nor "
              "its files, or that the unreadable checkpoints or the unknown restore path of this "
              "NAMESPACE/CLUSTER do not use the files (repeatable)"},
         WITH_FILES("from"),
         WITH_FILES("in"),
         WITH_FILES("kubernetes"),
         WITH_FILES("kubeconfig"),
         WITH_FILES("context"),
         WITH_FILES("zookeeper")},
    .outputs = "wide json",
    .changes = true,
    .confirms = true,
    .examples = {{"clusters delete flink/orders --dry-run", "Show the jobs that would be deleted"},
                 {"clusters delete flink/orders", "Delete the cluster"},
                 {"clusters delete flink/orders --with-files", "Delete it with its state"}},
    .exits = {{4, "the cluster is not registered, or is already deleted"},
              {5,
               "a JobManager has a session, the YARN application has not ended, the cluster or its "
               "files have changed since the plan, or a recorded HA service is not named"},
              {8,
               "the end of the YARN application or of a leader in failsafe mode was not checked, a "
               "source cannot be read, the note of an import cannot be written, or files "
               "were kept because a directory or checkpoint cannot be read"}},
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
    .options = HF_CLI_DAEMON "namespace standalone ended unrelated config state-dir",
    .outputs = "wide json",
    .changes = true,
    .confirms = true,
    .word_may_be_cluster = true,
    .rules =
        {HF_CLI_YARN_RULE,
         ENDED_RULE,
         HF_CLI_UNRELATED_APPLICATION_RULE,
         {"state-dir",
          .help =
              "state directory of an import from this cluster (default: ~/.local/state/holdfast)"}},
    .examples = {{"jobs delete orders a28309f6", "Delete the job whose ID begins with a28309f6"}},
    .exits = {{4, "the cluster or the job does not exist"},
              {5,
               "a JobManager has a session, the YARN application has not ended, the job has a "
               "result, or it has changed since the "
               "plan"},
              {8,
               "the end of the YARN application or of a leader in failsafe mode was not checked, "
               "or the note of an import cannot be written"}},
};
