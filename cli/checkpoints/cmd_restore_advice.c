/* `checkpoints restore-advice`: the newest restorable checkpoint or savepoint of each job. The files
 * are checked from the machine where the command runs. */
#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "cli/checkpoints/restore_output.h"
#include "cli/checkpoints/restore_peers.h"
#include "cli/checkpoints/scope.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"

#include <unistd.h>

/* A running job can subsume its checkpoint while the checkpoint is verified. */
enum { ATTEMPTS_WHILE_RUNNING = 3 };

struct advice {
    struct hf_restore_visitor visitor;
    /* With a cluster: a further directory to search, or "". */
    char folder[HF_GC_FILES_PATH_MAX];
    struct hf_restore_peers peers;
    json_t *jobs;
    /* A script will restore the named job from the output, so it is printed at the end. */
    bool wants_one_path;
    /* HF_OK, HF_NOT_FOUND, HF_UNAVAILABLE or HF_CORRUPT, in rising order of their exit codes. */
    enum hf_status worst;
};

static void note_status(struct advice *a, enum hf_status status)
{
    if (hf_status_exit(status) > hf_status_exit(a->worst))
        a->worst = status;
}

/* ------------------------------------------------------------------------------- one job */

/* --folder replaces a directory that is unknown, and an assumed one if it has checkpoints of the
 * job. It may be the job's own directory. */
static void take_folder(const struct advice *a, struct hf_job_history *history,
                        char directory[HF_GC_FILES_PATH_MAX])
{
    size_t size = hf_path_size(a->folder, 1);
    bool is_own = size > HF_GC_JOB_SIZE &&
                  strncmp(a->folder + size - HF_GC_JOB_SIZE, history->job, HF_GC_JOB_SIZE) == 0;
    json_auto_t *found = json_array();
    struct hf_error err = {0};

    if (hf_gc_path(directory, &err, "%.*s%s%s", (int)size, a->folder, is_own ? "" : "/",
                   is_own ? "" : history->job) != HF_OK)
        return;
    if (history->assumption != NULL &&
        hf_checkpoints_in(a->visitor.places, directory, "chk-", found, &err) == HF_OK &&
        json_array_size(found) > 0) {
        history->assumption = NULL;
        history->other_directory = NULL;
        history->directory = NULL;
    }
    if (hf_text_or(history->directory, NULL) == NULL)
        history->directory = directory;
}

/* With only a checkpoint ID, the verifier checks just the job graph and its JARs. */
static void check_program(const struct advice *a, struct hf_restore_job *job)
{
    struct hf_verification v;

    if (job->recovery == NULL)
        return;
    const struct hf_job_recovery program = {.job = job->history.job,
                                            .graph = job->recovery->graph,
                                            .graph_uri = job->recovery->graph_uri,
                                            .blob_dir = job->recovery->blob_dir,
                                            .checkpoint_id = 1};
    struct hf_verifier *verifier = hf_verifier_new(a->visitor.places);
    hf_verify_job(verifier, &program, &v);
    if (v.verdict == HF_NOT_RESTORABLE)
        job->lost_program = v.reason;
    hf_verification_release(&v);
    hf_verifier_free(verifier);
}

static void select_for(struct advice *a, const struct hf_restore_job *job, struct hf_selection *out)
{
    struct hf_job_history history = job->history;
    json_auto_t *savepoint_directories = json_array();
    char directory[HF_GC_FILES_PATH_MAX];

    a->peers.visitor = &a->visitor;
    a->peers.job = job;
    history.other_cluster = job->cluster != NULL ? hf_restore_other_cluster : NULL;
    history.arg = &a->peers;
    json_array_extend(savepoint_directories, history.savepoint_directories);
    history.savepoint_directories = savepoint_directories;
    if (a->folder[0] != '\0' && history.job[0] != '\0') {
        json_array_append_new(savepoint_directories, json_string(a->folder));
        take_folder(a, &history, directory);
    }
    hf_select_checkpoint(a->visitor.places, &history, out);
    for (int attempt = 1; attempt < ATTEMPTS_WHILE_RUNNING && history.runs &&
                          out->verdict == HF_NOT_RESTORABLE && json_array_size(out->skipped) > 0;
         attempt++) {
        hf_selection_release(out);
        hf_select_checkpoint(a->visitor.places, &history, out);
    }
}

/* Prints each job at once, because a search of many clusters takes time. */
static void advise(struct hf_restore_visitor *visitor, struct hf_restore_job *job)
{
    struct advice *a = HF_CONTAINER_OF(visitor, struct advice, visitor);
    struct hf_selection s;

    select_for(a, job, &s);
    check_program(a, job);
    if (json_array_size(job->history.recorded) == 0 && visitor->cli->opt.older_than.given &&
        json_array_size(json_object_get(job->entry, "restore_points")) > 0)
        hf_error_set(&s.reason, HF_NOT_FOUND,
                     "no restore point is as old as --older-than requires; --all lists them");
    if (s.verdict == HF_NOT_RESTORABLE)
        note_status(a, s.has_metadata ? HF_CORRUPT : HF_NOT_FOUND);
    else if (s.verdict == HF_NOT_CHECKED || s.incomplete.status != HF_OK)
        note_status(a, HF_UNAVAILABLE);
    hf_restore_describe(visitor->cli, job, &s);
    hf_selection_release(&s);
    if (visitor->cli->output == HF_CLI_TABLE && json_array_size(a->jobs) > 0)
        hf_cli_print(visitor->cli->out, "\n");
    if (visitor->cli->output != HF_CLI_JSON && !a->wants_one_path)
        hf_restore_print(visitor->cli, job->entry);
    json_array_append(a->jobs, job->entry);
}

/* ------------------------------------------------------------------------------ the sources */

static enum hf_status advise_daemon(struct advice *a, struct hf_error *err)
{
    struct hf_cli *cli = a->visitor.cli;
    char path[HF_CLI_PATH_MAX];
    char job[HF_CLI_JOB_SIZE];

    if (cli->args[0] == NULL) {
        enum hf_status failure = HF_OK;
        enum hf_status listed = hf_restore_from_all_clusters(&a->visitor, &failure, err);
        note_status(a, failure);
        return listed;
    }
    enum hf_status status = hf_cli_observed_path(cli, cli->args[0], path, err);
    if (status == HF_OK && a->visitor.job != NULL)
        status = hf_cli_job_complete(cli, cli->args[0], &a->visitor.job, job, err);
    if (status == HF_OK)
        status = hf_restore_from_daemon(&a->visitor, path, false, err);
    const char *in_tree = status == HF_NOT_FOUND ? hf_daemon_tree_find(cli, cli->args[0]) : NULL;
    if (in_tree != NULL)
        status = hf_restore_from_tree(&a->visitor, in_tree, false, err);
    a->visitor.job = NULL;
    if (status != HF_NOT_FOUND && status != HF_UNAVAILABLE)
        return status;
    const struct hf_error why = *err;
    return hf_error_set(err, status,
                        "%s. Without the daemon, use --kubernetes for a FlinkDeployment, or only "
                        "--folder DIR",
                        why.text);
}

static enum hf_status advise_directory(struct advice *a, const char *text, const char *job,
                                       struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];

    if (job != NULL && !hf_gc_job_is_valid(HF_BYTES_OF_STRING(job)))
        return hf_error_set(err, HF_NOT_FOUND,
                            "%.300s has no job '%.100s'; after a directory, specify all 32 "
                            "hexadecimal digits of the job ID",
                            text, job);
    a->visitor.job = job;
    a->wants_one_path = job != NULL && a->visitor.cli->output == HF_CLI_NAME;
    enum hf_status status = hf_gc_without_cluster(a->visitor.cli, err);
    if (status == HF_OK)
        status = hf_gc_location(text, directory, err);
    if (status != HF_OK)
        return status;
    directory[hf_path_size(directory, 1)] = '\0';
    status = hf_restore_from_directory(&a->visitor, directory, err);
    if (status == HF_OK && json_array_size(a->jobs) == 0)
        return hf_error_set(err, a->visitor.is_incomplete ? HF_UNAVAILABLE : HF_NOT_FOUND,
                            "no checkpoint or savepoint%s%s was found in %.300s",
                            job != NULL ? " of job " : "", hf_text_or(job, ""), directory);
    if (status != HF_OK || !a->wants_one_path)
        return status;
    if (json_array_size(a->jobs) > 1 && a->visitor.has_mirror)
        return hf_error_set(
            err, HF_INVALID,
            "%zu directories in %.300s have the job ID %s; compare them without -q, "
            "and specify one of them",
            json_array_size(a->jobs), directory, job);
    for (size_t i = 0; i < json_array_size(a->jobs); i++)
        hf_restore_print(a->visitor.cli, json_array_get(a->jobs, i));
    return HF_OK;
}

/* Flink writes a cluster ID as a path too, and on ZooKeeper it may have several segments. */
static bool is_directory(struct hf_cli *cli, const char *text)
{
    return text != NULL && !hf_ha_sources_given(cli) && !cli->opt.holdfast &&
           (hf_gc_is_location(text) ? text[0] != '/' || access(text, F_OK) == 0
                                    : hf_gc_is_relative_directory(cli, text));
}

static enum hf_status advise_scope(struct advice *a, struct hf_error *err)
{
    struct hf_cli *cli = a->visitor.cli;
    const char *folder = cli->opt.job_folder != NULL ? cli->opt.job_folder : cli->opt.folder;
    const char *first = cli->args[0];
    bool has_source = hf_ha_sources_given(cli) || cli->opt.holdfast || cli->opt.all_namespaces;
    bool is_job = cli->arg_count == 1 && hf_gc_job_is_valid(HF_BYTES_OF_STRING(first));
    bool has_directory = is_directory(cli, first);

    if (has_directory && folder != NULL)
        return hf_error_set(err, HF_INVALID,
                            "specify the directory either as an argument or with an option");
    if (has_directory)
        return advise_directory(a, first, cli->args[1], err);
    if (folder != NULL && !has_source && (first == NULL || is_job))
        return advise_directory(a, folder, first, err);
    enum hf_status status =
        cli->opt.folder != NULL ? hf_gc_location(cli->opt.folder, a->folder, err) : HF_OK;
    a->visitor.job = cli->args[1];
    if (status == HF_OK)
        status = hf_ha_sources_given(cli)
                     ? hf_restore_from_stock_flink(&a->visitor, first, first == NULL, err)
                     : advise_daemon(a, err);
    return status;
}

static int refuse_empty(const struct hf_cli *cli)
{
    bool is_everywhere = cli->opt.all_namespaces || hf_ha_sources_given(cli);

    if (cli->args[0] != NULL)
        return hf_cli_refuse(HF_NOT_FOUND,
                             "no such job is known in cluster %s. For a job that has ended, use "
                             "`holdfast checkpoints restore-advice --folder DIR [JOB]`",
                             cli->args[0]);
    return hf_cli_refuse(HF_NOT_FOUND, "no job is known%s%s", is_everywhere ? "" : " in namespace ",
                         is_everywhere ? "" : cli->namespace_);
}

static int run_restore_advice(struct hf_cli *cli)
{
    hf_auto_free struct hf_config *config = NULL;
    struct hf_error err = {0};

    if (hf_cli_config(cli, &config, &err) != HF_OK)
        return hf_cli_fail(&err);
    /* The defaults take credentials from the environment. */
    if (config == NULL) {
        config = hf_calloc(1, sizeof *config);
        if (config == NULL)
            return hf_cli_refuse(HF_NO_MEMORY, "out of memory");
        hf_config_init(config);
    }
    struct hf_files_by_uri places = {.config = config, .shows_placeholders = true};
    json_auto_t *jobs = json_array();
    struct advice a = {.visitor = {.cli = cli, .places = &places, .visit = advise}, .jobs = jobs};
    enum hf_status status = advise_scope(&a, &err);
    if (status == HF_OK && !a.visitor.has_mirror && (cli->opt.all || cli->opt.older_than.given))
        status = hf_cli_unused(cli, &err, "%s outside a mirror",
                               cli->opt.all ? "--all" : "--older-than");
    hf_roots_release(&a.visitor.roots);
    json_decref(a.peers.at_daemon);
    hf_files_by_uri_release(&places);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    if (cli->output == HF_CLI_JSON)
        hf_cli_end_json(cli, json_pack("{s:O}", "jobs", jobs));
    if (a.visitor.is_incomplete)
        note_status(&a, HF_UNAVAILABLE);
    return json_array_size(jobs) > 0 ? hf_status_exit(a.worst) : refuse_empty(cli);
}

const struct hf_cli_command hf_command_checkpoints_restore_advice = {
    .name = "checkpoints restore-advice",
    .args = "[CLUSTER|DIR] [JOB]",
    .summary = "Show the newest restorable checkpoint or savepoint of each job",
    .description =
        "Verifies the checkpoints in the job's HA metadata and in its directory, newest first. "
        "Prints the first restorable one, the reason for each skipped one, and the `flink run` or "
        "`kubectl patch` command. A directory or a mirror needs no daemon and no HA metadata. With "
        "--kubernetes or -f, CLUSTER may be a FlinkDeployment or FlinkSessionJob whose HA metadata "
        "is gone. Without arguments, covers all clusters of the namespace.",
    .run = run_restore_advice,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE
    "holdfast file namespace all-namespaces config job-folder folder all older-than",
    .outputs = "json name",
    .ignored_args = 1,
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_JOBS,
    .has_observed_cluster = true,
    .rules = {HF_CLI_HA_SOURCE_RULES,
              {"holdfast", .excludes = HF_CLI_ON_STOCK_HA},
              {"folder",
               .help = "the directory to search for jobs; with a cluster, a further directory with "
                       "its checkpoints or savepoints"},
              {"all", .help = "in a mirror, also list all restore points"},
              {"older-than",
               .help = "in a mirror, choose the newest restore point that is older than this"},
              {"job-folder",
               .excludes = HF_CLI_ON_STOCK_HA "holdfast all-namespaces folder CLUSTER",
               .help = "the checkpoint directory of one job"}},
    .examples = {{"checkpoints restore-advice flink/orders",
                  "Show the advice for the jobs of a cluster"},
                 {"checkpoints restore-advice orders 2d387a -q", "Print only the path for one job"},
                 {"checkpoints restore-advice flink/orders --kubernetes",
                  "Print the patch that restores a FlinkDeployment"},
                 {"checkpoints restore-advice --folder s3://bucket/checkpoints",
                  "Show the advice for every job in a directory, without a daemon"}},
    .exits = {{4, "the cluster, job or directory does not exist, or a job has no checkpoint"},
              {8, "a checkpoint that may be the right one was not checked"},
              {10, "a job has checkpoints, but none is restorable"}},
};
