/* `checkpoints restore-advice`: the checkpoint or savepoint to start each job from.
 *
 * The daemon or the HA metadata (restore.h) knows which checkpoint is the newest, but not whether
 * its files still exist. This command checks that from the machine where it runs. */
#include "base/memory.h"
#include "cli/checkpoints/gc.h"
#include "cli/checkpoints/restore.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"

#include <stdlib.h>
#include <string.h>

/* With NO_CLAIM Flink leaves the checkpoint alone, so that it can be restored
 * again when this start fails. The option is --claimMode since 1.20 and
 * --restoreMode since 1.15; older versions have none. */
static const char *claim_option(const char *version)
{
    long major = strtol(version, NULL, 10);
    const char *dot = strchr(version, '.');
    long minor = dot != NULL ? strtol(dot + 1, NULL, 10) : 0;

    if (version[0] == '\0' || major >= 2 || (major == 1 && minor >= 20))
        return " --claimMode NO_CLAIM";
    return major == 1 && minor >= 15 ? " --restoreMode NO_CLAIM" : "";
}

/* Looks for the checkpoint's `_metadata` from this machine; out: the result for
 * people. False: it is not there, or its folder is not mounted here. A storage
 * that cannot be asked counts as true: it says nothing against the checkpoint. */
static bool checkpoint_look(struct hf_cli *cli, const char *uri, char *out, size_t size)
{
    char folder[HF_GC_FILES_PATH_MAX];
    char file[HF_GC_FILES_PATH_MAX + 16];
    struct hf_gc_entry entry;
    struct hf_error err = {0};
    struct hf_gc_target *target = hf_gc_target_new();

    hf_assert(target != NULL);
    enum hf_status status = hf_gc_add_checkpoint(cli, target, uri, folder, &err);
    if (status == HF_OK) {
        snprintf(file, sizeof file, "%s/_metadata", folder);
        status = target->sweep.files->ops->stat(target->sweep.files, file, &entry, &err);
    }
    bool gone = status == HF_NOT_FOUND;
    if (strchr(uri, '/') == NULL)
        snprintf(out, size, "no: it is not a directory");
    else if (status == HF_OK)
        snprintf(out, size, "yes: its _metadata exists");
    else if (gone)
        snprintf(out, size, "no: its _metadata does not exist, or its storage is not mounted here");
    else
        snprintf(out, size, "not seen: %.200s", err.text);
    hf_gc_target_free(target);
    return !gone;
}

/* The advice for one job, with notes where following it at once would be wrong. */
static void tell_job(struct hf_cli *cli, const json_t *job)
{
    const json_t *restore = json_object_get(job, "restore");
    const json_t *from = json_object_get(restore, "from");
    bool runs = json_is_true(json_object_get(restore, "runs"));
    char id[32];
    char age[32];
    char size[32];

    const char *name = hf_cli_text(job, "name", NULL);
    const char *cluster = hf_cli_text(job, "cluster", NULL);
    if (cluster != NULL)
        hf_cli_print(cli->out, "cluster   %s\n", cluster);
    hf_cli_print(cli->out, "job       %s%s%s%s, %s\n", hf_cli_text(job, "id", "-"),
                 name != NULL ? " (" : "", name != NULL ? name : "", name != NULL ? ")" : "",
                 hf_cli_text(job, "state", "-"));
    if (json_is_object(from)) {
        hf_cli_print(cli->out, "from      %s\n", hf_cli_text(from, "path", "-"));
        bool has_size = json_object_get(from, "size") != NULL; /* Flink's HA metadata has none */
        hf_cli_print(cli->out, "which is  %s %s, %s old%s%s%s\n",
                     json_is_true(json_object_get(from, "savepoint")) ? "savepoint" : "checkpoint",
                     hf_cli_number(hf_json_int(from, "id"), id),
                     hf_cli_age(hf_json_int(from, "completed_ms"), age), has_size ? ", " : "",
                     has_size ? hf_cli_bytes(hf_json_int(from, "size"), size) : "",
                     has_size ? " of state" : "");
        hf_cli_print(cli->out, "because   %s\n", hf_cli_text(restore, "why", "-"));
        hf_cli_print(cli->out, "readable  %s\n", hf_cli_text(job, "readable", "-"));
        hf_cli_print(cli->out, "command   %s\n", hf_cli_text(job, "command", "-"));
    } else {
        hf_cli_print(cli->out, "from      none: %s\n", hf_cli_text(restore, "why", "-"));
    }
    if (runs)
        hf_cli_print(cli->out,
                     "note      the job appears to be running; stop it first (flink stop JOB), "
                     "which takes a newer savepoint\n");
    if (json_is_true(json_object_get(restore, "savepoint_under_way")))
        hf_cli_print(cli->out,
                     "note      a savepoint was in progress at the last poll; check its target "
                     "directory for a newer savepoint\n");
    if (json_is_object(from) && !json_is_true(json_object_get(from, "savepoint")) && !runs)
        hf_cli_print(cli->out,
                     "note      with NO_CLAIM, Flink never deletes the checkpoint's files; delete "
                     "them when they are no longer needed\n");
}

/* Without high availability Flink deletes a job's checkpoints when the
 * JobManager is stopped. When the advised one has gone that way, takes the
 * newest savepoint ("or_else") instead. */
static void restore_choose(struct hf_cli *cli, json_t *restore)
{
    json_t *or_else = json_object_get(restore, "or_else");
    const char *path = json_string_value(json_object_get(json_object_get(restore, "from"), "path"));
    char ignored[300];

    if (!json_is_object(or_else) || path == NULL ||
        checkpoint_look(cli, path, ignored, sizeof ignored))
        return;
    json_object_set(restore, "from", or_else);
    json_object_set_new(restore, "or_else", json_null());
    json_object_set_new(
        restore, "why",
        json_string("it is the newest savepoint, and the newer checkpoints no longer exist. "
                    "Without high availability, Flink deletes them when it stops"));
}

/* Adds "command" and "readable" to the daemon's answer. False: there is nothing
 * to restore from, or it is not there. */
static bool complete_job(struct hf_cli *cli, const json_t *cluster, json_t *job)
{
    json_t *restore = json_object_get(job, "restore");
    restore_choose(cli, restore);
    const json_t *from = json_object_get(restore, "from");
    const char *path = json_string_value(json_object_get(from, "path"));
    char quoted[HF_GC_FILES_PATH_MAX];
    char command[HF_GC_FILES_PATH_MAX + 128];
    char readable[300];

    if (path == NULL || !hf_cli_shell_word(path, quoted, sizeof quoted))
        return false;
    snprintf(command, sizeof command, "flink run -d -s %s%s JAR [ARGUMENTS]", quoted,
             claim_option(hf_cli_text(cluster, "flink_version", "")));
    bool there = checkpoint_look(cli, path, readable, sizeof readable);
    json_object_set_new(job, "command", json_string(command));
    json_object_set_new(job, "readable", json_string(readable));
    return there;
}

/* The advice so far. */
struct advice {
    struct hf_cli *cli;
    const char *job; /* the only one that is asked for, or NULL */
    json_t *jobs;
    bool is_all_there;
    bool has_unchecked;
};

/* Takes the jobs of an answer, and tells them at once: with many clusters the first ones are of use
 * while the others are asked for. */
static void advise(struct advice *a, const json_t *answer)
{
    enum hf_cli_output output = a->cli->output;
    json_t *job;
    size_t i;

    json_array_foreach(json_object_get(answer, "jobs"), i, job)
    {
        if (a->job != NULL && strcmp(hf_cli_text(job, "id", ""), a->job) != 0)
            continue;
        a->is_all_there = complete_job(a->cli, answer, job) && a->is_all_there;
        const json_t *restore = json_object_get(job, "restore");
        const json_t *from = json_object_get(restore, "from");
        if (json_is_true(json_object_get(restore, "not_checked"))) {
            a->has_unchecked = true;
            if (output == HF_CLI_NAME)
                hf_cli_warn("job %s: %s", hf_cli_text(job, "id", "-"),
                            hf_cli_text(restore, "why", "-"));
        }
        if (output == HF_CLI_TABLE || output == HF_CLI_WIDE) {
            hf_cli_print(a->cli->out, json_array_size(a->jobs) > 0 ? "\n" : "");
            tell_job(a->cli, job);
        } else if (output == HF_CLI_NAME && json_is_object(from)) {
            hf_cli_print(a->cli->out, "%s\n", hf_cli_text(from, "path", "-"));
        }
        json_array_append(a->jobs, job);
    }
}

/* Asks the daemon about one cluster, whether it observes it or keeps its HA state. */
static enum hf_status advice_ask(struct hf_cli *cli, const char *path, json_t **out_answer,
                                 struct hf_error *err)
{
    enum hf_status status = hf_cli_get_at(cli, out_answer, err, "%s/observed", path);

    return status == HF_NOT_FOUND ? hf_restore_stored(cli, path, out_answer, err) : status;
}

/* A cluster of a list of the daemon, unless another list had it. One that cannot be asked about is
 * told, and the others follow. */
static void advise_listed(struct advice *a, const json_t *cluster, json_t *known)
{
    char name[HF_CLI_CELL_SIZE];
    char path[HF_CLI_PATH_MAX];
    struct hf_error err = {0};
    json_auto_t *answer = NULL;
    json_t *job;
    size_t i;

    if (json_object_get(known, hf_cli_cluster_cell(cluster, name)) != NULL ||
        !hf_cli_entry_path(a->cli, cluster, path, sizeof path))
        return;
    json_object_set_new(known, name, json_true());
    if (advice_ask(a->cli, path, &answer, &err) != HF_OK) {
        hf_cli_fail(&err);
        a->is_all_there = false;
        return;
    }
    json_array_foreach(json_object_get(answer, "jobs"), i, job)
        json_object_set_new(job, "cluster", json_string(name));
    advise(a, answer);
}

static enum hf_status advise_all(struct advice *a, struct hf_error *err)
{
    static const char *const paths[] = {"/v1/observed", "/v1/clusters"};
    json_auto_t *known = json_object();
    enum hf_status status = HF_OK;

    for (size_t i = 0; i < HF_COUNT_OF(paths) && status == HF_OK; i++) {
        json_auto_t *answer = NULL;
        json_t *cluster;
        size_t looked_at;
        size_t k;
        status = hf_cli_get_list(a->cli, paths[i], &answer, &looked_at, err);
        if (status != HF_OK)
            break;
        json_array_foreach(hf_cli_list_of(answer, paths[i]), k, cluster)
            advise_listed(a, cluster, known);
    }
    return status;
}

/* Without a job's id all jobs of the cluster, without a cluster those of all clusters. */
static int run_restore_advice(struct hf_cli *cli)
{
    struct advice advice = {.cli = cli, .is_all_there = true};
    const char *cluster = cli->args[0];
    char job[HF_CLI_JOB_SIZE];
    char path[HF_CLI_PATH_MAX] = "";
    struct hf_error err = {0};
    json_auto_t *answer = NULL;
    enum hf_status status;

    if (cluster != NULL && !hf_ha_sources_given(cli) &&
        hf_cli_observed_path(cli, cluster, path, &err) != HF_OK)
        return hf_cli_fail(&err);
    advice.job = cli->args[1];
    if (advice.job != NULL && !hf_ha_sources_given(cli) &&
        hf_cli_job_complete(cli, cluster, &advice.job, job, &err) != HF_OK)
        return hf_cli_fail(&err);
    advice.jobs = json_array();
    if (hf_ha_sources_given(cli))
        status = hf_restore_unmodified(cli, cluster, &answer, &err);
    else if (cluster == NULL)
        status = advise_all(&advice, &err);
    else
        status = advice_ask(cli, path, &answer, &err);
    if (status == HF_OK && answer != NULL)
        advise(&advice, answer);
    bool found = json_array_size(advice.jobs) > 0;
    bool is_everywhere = cli->opt.all_namespaces || hf_ha_sources_given(cli);
    if (status == HF_OK && cli->output == HF_CLI_JSON)
        hf_cli_end_json(cli, json_pack("{s:O}", "jobs", advice.jobs));
    json_decref(advice.jobs);
    if (status == HF_OK && !found)
        status = cluster != NULL ? hf_error_set(&err, HF_NOT_FOUND,
                                                "no such job is known in cluster %s", cluster)
                                 : hf_error_set(&err, HF_NOT_FOUND, "no job is known%s%s",
                                                is_everywhere ? "" : " in namespace ",
                                                is_everywhere ? "" : cli->namespace_);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    if (advice.has_unchecked)
        return hf_status_exit(HF_UNAVAILABLE);
    return advice.is_all_there ? 0 : hf_status_exit(HF_NOT_FOUND);
}

const struct hf_cli_command hf_command_checkpoints_restore_advice = {
    .name = "checkpoints restore-advice",
    .args = "[CLUSTER] [JOB]",
    .summary = "Show which checkpoint or savepoint to restore each job from",
    .description =
        "Prints the path, the reason for the choice, whether the checkpoint is readable from this "
        "machine, and the `flink run` command. Without CLUSTER, covers all clusters of the "
        "namespace.",
    .run = run_restore_advice,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE "holdfast file namespace all-namespaces config",
    .outputs = "json name",
    .ignored_args = 1,
    .has_ha_source = true,
    .has_observed_cluster = true,
    .rules = {HF_CLI_HA_SOURCE_RULES, {"holdfast", .excludes = HF_CLI_ON_STOCK_HA}},
    .examples = {{"checkpoints restore-advice flink/orders",
                  "Show the advice for the jobs of a cluster"},
                 {"checkpoints restore-advice orders 2d387a -q",
                  "Print only the path for one job"}},
    .exits = {{4,
               "the cluster or job does not exist, or a job has no checkpoint whose files exist"},
              {8, "a checkpoint that may be the right one could not be checked"}},
};
