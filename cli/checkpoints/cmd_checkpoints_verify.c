/* `holdfast checkpoints verify`: whether Flink can restore one checkpoint, or recover one job. */
#include "base/text.h"
#include "base/uri.h"
#include "cli/checkpoints/checkpoint.h"
#include "cli/checkpoints/verify_fleet.h"
#include "cli/checkpoints/verify_mirror.h"
#include "cli/common/client.h"
#include "cli/common/daemon_api.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "maintenance/inventory/daemon_recovery.h"
#include "maintenance/verify/stock_flink.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct command {
    struct hf_cli *cli;
    /* The storages, unless `sources` provides them. */
    struct hf_gc_evidence storage;
    struct hf_ha_sources *sources;
    struct hf_verifier *verifier;
    struct hf_job_recovery job;
    /* "": the command is about a directory. */
    char job_id[HF_CLI_JOB_SIZE];
    /* The job graph and the JARs were checked too. */
    bool is_whole_job;
    struct hf_verification result;
    /* The other job of the cluster that is being checked. NULL: the selected one. */
    const char *neighbour;
    /* Why another job or a job result stops the JobManager. The verdict is about the selected job alone. */
    struct hf_error blocker;
};

/* uri: decides whether remote storage is contacted without --config. */
static enum hf_status open_verifier(struct command *c, const char *uri, struct hf_error *err)
{
    char mount[HF_GC_FILES_PATH_MAX];
    enum hf_status status =
        c->sources == NULL ? hf_gc_evidence_open(c->cli, uri, &c->storage, err) : HF_OK;

    c->storage.storages.shows_placeholders = true;
    c->verifier =
        hf_verifier_new(c->sources != NULL ? &c->sources->orphans.places : &c->storage.storages);
    if (status != HF_OK || c->cli->opt.job_folder == NULL)
        return status;
    status = hf_gc_location(c->cli->opt.job_folder, mount, err);
    if (status == HF_OK)
        status = hf_verifier_set_mount(c->verifier, mount, err);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "--job-folder");
}

/* --------------------------------------------------------------------------- directory */

static enum hf_status verify_directory(struct command *c, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    enum hf_status status = hf_cli_checkpoint_uri(c->cli, uri, err);
    if (status == HF_OK)
        status = hf_gc_without_cluster(c->cli, err);
    if (status == HF_OK)
        status = open_verifier(c, uri, err);
    if (status == HF_OK)
        status = hf_files_by_uri_find(&c->storage.storages, uri, &files, path, err);
    if (status != HF_OK)
        return status;
    hf_verify_checkpoint(c->verifier, uri, &c->result);
    return c->result.is_absent
               ? hf_error_set(err, HF_NOT_FOUND, "%s does not exist", c->result.directory)
               : HF_OK;
}

/* -------------------------------------------------------------------------- the daemon */

static enum hf_status load_retained(void *arg, struct hf_job_recovery *job, struct hf_error *err)
{
    struct command *c = arg;
    json_auto_t *lists = NULL;
    const json_t *entry = NULL;

    enum hf_status status = hf_cli_checkpoint_entry(c->cli, &lists, &entry, err);
    if (status == HF_OK) {
        job->job = c->job_id;
        hf_job_recovery_set_entry(job, entry, lists);
    }
    return status;
}

static enum hf_status verify_in_daemon(struct command *c, struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];

    enum hf_status status = hf_cli_checkpoint_job(c->cli, path, c->job_id, err);
    if (status == HF_OK)
        status = c->is_whole_job ? hf_daemon_job_recovery(hf_cli_daemon_api(c->cli), path,
                                                          c->job_id, &c->job, err)
                                 : load_retained(c, &c->job, err);
    if (status == HF_OK)
        status =
            open_verifier(c,
                          hf_text_or(c->job.checkpoint,
                                     hf_text_or(c->job.object, hf_text_or(c->job.blob_dir, ""))),
                          err);
    if (status == HF_OK && c->is_whole_job)
        hf_daemon_job_verify(hf_cli_daemon_api(c->cli), path, c->verifier, &c->job, &c->result);
    else if (status == HF_OK)
        hf_verify_live_job(c->verifier, &c->job, load_retained, c, &c->result);
    return status;
}

/* ------------------------------------------------------------------------- stock Flink */

static enum hf_status select_job(struct command *c, const struct hf_evidence *evidence,
                                 struct hf_error *err)
{
    const char *cluster = c->cli->args[0];
    const char *prefix = c->cli->arg_count > 1 ? c->cli->args[1] : "";
    size_t count = 0;

    for (size_t i = 0; i < evidence->count_pointer; i++) {
        const char *job = evidence->rows_pointer[i].job;
        if (strncmp(job, prefix, strlen(prefix)) == 0 && hf_evidence_is_first_of_job(evidence, i)) {
            snprintf(c->job_id, sizeof c->job_id, "%s", job);
            count++;
        }
    }
    if (count == 0)
        return hf_error_set(err, HF_NOT_FOUND, "%s has no job%s%s", cluster,
                            prefix[0] != '\0' ? " " : "", prefix);
    if (count > 1)
        return hf_error_set(
            err, HF_INVALID,
            "%zu jobs of %s match; specify JOB (`holdfast orphans explain` lists them)", count,
            cluster);
    return HF_OK;
}

static enum hf_status take_observed(const struct command *c, const struct hf_evidence *evidence,
                                    struct hf_job_recovery *job, struct hf_error *err)
{
    if (c->neighbour != NULL)
        return hf_job_startup_of_evidence(evidence, c->neighbour, job, err);
    if (c->is_whole_job)
        return hf_job_recovery_of_evidence(evidence, c->job_id, job, err);
    for (size_t i = 0; i < evidence->count_pointer; i++) {
        const struct hf_ev_pointer *row = &evidence->rows_pointer[i];
        char id[32];
        if (row->kind != HF_EV_CHECKPOINT || row->marked || strcmp(row->job, c->job_id) != 0 ||
            strcmp(hf_cli_number((json_int_t)row->checkpoint, id), c->cli->args[2]) != 0)
            continue;
        job->job = c->job_id;
        job->checkpoint_id = row->checkpoint;
        job->is_checkpoint_zero = row->checkpoint == 0;
        job->handle_uri = hf_job_recovery_keep(job, HF_BYTES_OF_STRING(row->path));
        return HF_OK;
    }
    return hf_error_set(err, HF_NOT_FOUND, "job %s of %s retains no checkpoint %s", c->job_id,
                        c->cli->args[0], c->cli->args[2]);
}

static enum hf_status observe_again(void *arg, struct hf_job_recovery *job, struct hf_error *err)
{
    const struct command *c = arg;
    struct hf_ha_sources *sources = NULL;
    const struct hf_evidence *evidence = NULL;

    enum hf_status status =
        hf_ha_sources_observe(c->cli, c->cli->args[0], &sources, &evidence, err);
    if (status == HF_OK)
        status = take_observed(c, evidence, job, err);
    hf_ha_sources_close(sources);
    return status;
}

static void verify_observed(struct command *c, const struct hf_job_recovery *job,
                            struct hf_verification *out)
{
    if (c->sources->orphans.files != NULL)
        hf_verify_job(c->verifier, job, out);
    else
        hf_verify_live_job(c->verifier, job, observe_again, c, out);
}

/* On Flink's own HA, the JobManager exits if it cannot start one of the jobs that it recovers. */
static void verify_neighbours(struct command *c, const struct hf_evidence *evidence)
{
    for (size_t i = 0; i < evidence->count_pointer && c->blocker.status == HF_OK; i++) {
        struct hf_job_recovery job = {0};
        struct hf_verification v = {.verdict = HF_RESTORABLE};
        c->neighbour = evidence->rows_pointer[i].job;
        if (strcmp(c->neighbour, c->job_id) != 0 && hf_evidence_is_first_of_job(evidence, i) &&
            take_observed(c, evidence, &job, NULL) == HF_OK)
            verify_observed(c, &job, &v);
        if (v.verdict == HF_NOT_RESTORABLE)
            hf_error_set(&c->blocker, HF_CORRUPT, HF_VERIFY_BLOCKED, c->neighbour, v.reason.text);
        hf_verification_release(&v);
        hf_job_recovery_release(&job);
    }
    c->neighbour = NULL;
}

static void verify_results(struct command *c, const struct hf_evidence *evidence)
{
    struct hf_error why = {0};

    if (hf_evidence_check_dirty_results(evidence, &why) == HF_CORRUPT)
        c->blocker = why;
    else if (c->job.obstacle.status == HF_OK)
        c->job.obstacle = why;
}

static enum hf_status verify_in_stock_ha(struct command *c, struct hf_error *err)
{
    const struct hf_evidence *evidence = NULL;

    enum hf_status status =
        hf_ha_sources_observe(c->cli, c->cli->args[0], &c->sources, &evidence, err);
    if (status == HF_OK)
        status = select_job(c, evidence, err);
    if (status == HF_OK)
        status = take_observed(c, evidence, &c->job, err);
    if (status == HF_OK)
        status = open_verifier(c, "", err);
    if (status == HF_OK && c->is_whole_job)
        verify_results(c, evidence);
    if (status == HF_OK)
        verify_observed(c, &c->job, &c->result);
    if (status == HF_OK && c->is_whole_job)
        verify_neighbours(c, evidence);
    return status;
}

/* ------------------------------------------------------------------------------ output */

static int print_json(struct command *c)
{
    const struct hf_verification *v = &c->result;
    const char *local = hf_uri_local_path(v->directory);
    char folder[HF_GC_FILES_PATH_MAX];

    hf_text_copy(folder, sizeof folder, local != NULL ? local : hf_uri_parse(v->directory).path);
    hf_text_mend(folder);
    json_t *answer =
        json_pack("{s:s, s:s, s:I, s:I, s:I, s:O?, s:I, s:O?, s:O?, s:s*}", "folder", folder,
                  "type", v->type, "id", (json_int_t)v->checkpoint_id, "references",
                  (json_int_t)v->references, "bytes", (json_int_t)v->bytes, "problems", v->problems,
                  "problem_count", (json_int_t)v->problem_count, "outside", v->outside, "notes",
                  v->notes, "job", c->job_id[0] != '\0' ? c->job_id : NULL);
    hf_verification_to_json(v, answer);
    if (c->blocker.status != HF_OK)
        json_object_set_new(answer, "blocked", json_string(c->blocker.text));
    return hf_cli_end_json(c->cli, answer);
}

static void print_text(const struct command *c)
{
    const struct hf_verification *v = &c->result;
    FILE *out = c->cli->out;
    const json_t *item;
    char bytes[32];
    size_t i;

    json_array_foreach(v->problems, i, item)
    {
        const char *path = hf_json_text(item, "path");
        hf_cli_print(out, "%s%s%s\n", path, path[0] != '\0' ? " " : "",
                     hf_json_text(item, "problem"));
    }
    if (v->problem_count > json_array_size(v->problems))
        hf_cli_print(out, "and %" PRIu64 " more problem(s) (limit HF_VERIFY_PROBLEMS_MAX)\n",
                     v->problem_count - json_array_size(v->problems));
    json_array_foreach(v->notes, i, item) hf_cli_print(out, "note: %s\n", json_string_value(item));
    if (c->is_whole_job)
        hf_cli_print(out, "job %s%s", c->job_id, v->has_checkpoint_id ? ", " : ": ");
    if (v->has_checkpoint_id)
        hf_cli_print(out, "%s %" PRIu64 ": %" PRIu64 " reference(s), %s: ",
                     v->type[0] != '-' ? v->type : "checkpoint", v->checkpoint_id, v->references,
                     hf_cli_bytes((json_int_t)v->bytes, bytes));
    hf_cli_print(out, "%s%s\n", hf_restorability_name(v->verdict),
                 v->verdict == HF_RESTORABLE
                     ? " (all files exist; the content of state files is not verified)"
                     : "");
}

static int verify_one(struct hf_cli *cli)
{
    struct command c = {.cli = cli};
    struct hf_error err = {0};
    bool is_stock = hf_ha_sources_given(cli);
    bool is_directory = !is_stock && hf_cli_checkpoint_is_path(cli);
    int code = 0;

    c.is_whole_job = !is_directory && cli->arg_count < 3;
    enum hf_status status = is_directory ? verify_directory(&c, &err)
                            : is_stock   ? verify_in_stock_ha(&c, &err)
                                         : verify_in_daemon(&c, &err);
    const bool is_mirror =
        is_directory && c.result.directory[0] != '\0' && !c.result.is_metadata_read &&
        !c.result.is_absent &&
        hf_cli_verify_mirror(cli, &c.storage.storages, c.verifier, c.result.directory, &code);
    if (is_mirror)
        c.result.reason.status = HF_OK;
    else if (status != HF_OK)
        code = hf_cli_end(status, &err);
    else if (cli->output == HF_CLI_JSON)
        code = print_json(&c);
    else
        print_text(&c);
    fflush(cli->out);
    if (code == 0)
        code = c.blocker.status != HF_OK ? hf_cli_fail(&c.blocker)
                                         : hf_status_exit(c.result.reason.status);
    hf_verification_release(&c.result);
    hf_job_recovery_release(&c.job);
    hf_verifier_free(c.verifier);
    hf_ha_sources_close(c.sources);
    hf_gc_evidence_release(&c.storage);
    return code;
}

static int run_verify(struct hf_cli *cli)
{
    struct hf_error err = {0};

    /* An empty shell variable in place of DIR must not pass as a successful check. */
    if (cli->arg_count == 0 && !cli->opt.all_namespaces && cli->opt.namespace_ == NULL)
        return hf_cli_refuse(HF_INVALID,
                             "too few arguments; usage: holdfast checkpoints verify DIR|CLUSTER "
                             "[JOB] [ID], or -A or -n NAMESPACE for all jobs");
    if (cli->arg_count == 0)
        return hf_cli_verify_fleet(cli);
    if (cli->opt.all_namespaces && !hf_ha_sources_given(cli) &&
        hf_cli_unused(cli, &err, "--all-namespaces together with DIR or CLUSTER") != HF_OK)
        return hf_cli_fail(&err);
    return verify_one(cli);
}

const struct hf_cli_command hf_command_checkpoints_verify = {
    .name = "checkpoints verify",
    .args = "[DIR|CLUSTER] [JOB] [ID]",
    .summary = "Check that Flink can restore a checkpoint or recover a job",
    .description =
        "The verdict is restorable, not restorable or not checked. For DIR, the path or URI of a "
        "checkpoint or savepoint, it applies to `flink run -s DIR`. If DIR is a mirror or a job's "
        "directory in one, it applies to each job's newest restore point. For CLUSTER JOB, it "
        "applies to "
        "the job's next recovery, and covers the job graph, the JARs and the latest checkpoint. "
        "JOB is optional if the cluster has one job. With ID, only that retained checkpoint is "
        "verified. State files are checked for presence and size, and on some storages for zeros. "
        "Their content is not verified, because Flink records no checksums, so a restorable "
        "checkpoint can still have a corrupt state file. With -A "
        "or -n and no arguments, all unfinished jobs are verified. The daemon then checks the "
        "jobs, unless --kubernetes or --zookeeper is given.",
    .run = run_verify,
    .options = HF_CLI_CHECKPOINT_OPTIONS HF_CLI_HA_SOURCE
    "holdfast file job-folder all-namespaces older-than",
    .outputs = "json",
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_JOBS,
    .rules = {HF_CLI_HA_SOURCE_RULES,
              {"holdfast", .excludes = "kubernetes kubeconfig context zookeeper"},
              {"older-than", .excludes = "CLUSTER kubernetes kubeconfig context zookeeper",
               .help = "check only jobs whose last result is older than this, and show the "
                       "recorded results of the others"},
              {"job-folder", .needs = "CLUSTER",
               .help = "the job's checkpoint directory, if it is mounted here at another path than "
                       "in Flink"}},
    .examples = {{"checkpoints verify /checkpoints/JOB_ID/chk-16",
                  "Verify a checkpoint without a daemon"},
                 {"checkpoints verify flink/orders", "Verify the cluster's job"},
                 {"checkpoints verify flink/orders --kubernetes",
                  "Verify a job on Flink's own Kubernetes HA"},
                 {"checkpoints verify -A", "Verify every unfinished job"}},
    .exits = {{4, "the cluster, job or checkpoint does not exist"},
              {8, "not checked: a file could not be reached or read"},
              {10,
               "not restorable: a file is missing, corrupt or of another job; or another job "
               "or a job result stops the JobManager"}},
};
