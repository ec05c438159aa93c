#include "cli/checkpoints/checkpoint.h"

#include "cli/common/client.h"
#include "cli/common/output.h"
#include "gc/sweep/checkpoints.h"
#include "maintenance/executor/pins.h"
#include "maintenance/roots/failsafe_records.h"
#include "maintenance/roots/checkpoint_object.h"

#include <string.h>
#include <unistd.h>

void hf_cli_checkpoint_identify(struct hf_cli_checkpoint *c)
{
    const char *job = hf_gc_job_in(c->folder);

    if (job != NULL && hf_gc_chk_parse(HF_BYTES_OF_STRING(job + 33), &c->id))
        snprintf(c->job, sizeof c->job, "%.32s", job);
}

static enum hf_status open_one(struct hf_cli *cli, struct hf_cli_checkpoint *out, const char *uri,
                               struct hf_error *err)
{
    snprintf(out->uri, sizeof out->uri, "%s", uri);
    out->target = hf_gc_target_new();
    if (out->target == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = hf_gc_add_checkpoint(cli, out->target, uri, out->folder, err);
    if (status != HF_OK)
        return status;
    out->files = out->target->sweep.files;
    hf_cli_checkpoint_identify(out);
    return hf_gc_target_ready(out->target, err);
}

/* A single argument is a cluster only if it cannot be the path of a checkpoint. */
bool hf_cli_checkpoint_is_path(const struct hf_cli *cli)
{
    const char *text = cli->args[0];

    if (cli->arg_count != 1)
        return false;
    return hf_gc_is_location(text) || access(text, F_OK) == 0 || strstr(text, "chk-") != NULL ||
           strstr(text, "savepoint-") != NULL || strstr(text, "_metadata") != NULL;
}

static enum hf_status take_only_job(struct hf_cli *cli, struct hf_gc_scope *scope, const char *path,
                                    struct hf_error *err)
{
    json_auto_t *cluster = NULL;
    json_auto_t *answer = NULL;

    enum hf_status status = hf_cli_get(cli, path, &cluster, err);
    if (status == HF_OK)
        status = hf_cli_get_at(cli, &answer, err, "%s/jobs", path);
    if (status != HF_OK)
        return hf_error_wrap(err, status,
                             "'%s' is not an existing path, and the lookup as a cluster failed",
                             scope->cluster);
    const json_t *jobs = json_object_get(answer, "jobs");
    if (json_array_size(jobs) == 0)
        return hf_error_set(err, HF_NOT_FOUND, "%s has no jobs", scope->cluster);
    if (json_array_size(jobs) > 1)
        return hf_error_set(err, HF_INVALID,
                            "%s has %zu jobs; specify JOB (`holdfast jobs` lists them)",
                            scope->cluster, json_array_size(jobs));
    snprintf(scope->job_storage, sizeof scope->job_storage, "%s",
             hf_cli_text(json_array_get(jobs, 0), "id", ""));
    scope->job = scope->job_storage;
    return HF_OK;
}

enum hf_status hf_cli_checkpoint_job(struct hf_cli *cli, char out_path[HF_CLI_PATH_MAX],
                                     char out_job[HF_CLI_JOB_SIZE], struct hf_error *err)
{
    struct hf_gc_scope scope;

    if (!hf_cli_cluster_path(cli, cli->args[0], out_path, HF_CLI_PATH_MAX))
        return hf_error_set(err, HF_INVALID,
                            "'%s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER",
                            cli->args[0]);
    enum hf_status status = hf_gc_scope_take(cli, cli->arg_count, &scope, err);
    if (status == HF_OK && scope.cluster == NULL)
        return hf_error_set(err, HF_INVALID,
                            "specify the checkpoint's directory, or CLUSTER JOB ID");
    if (status == HF_OK && scope.job == NULL)
        status = take_only_job(cli, &scope, out_path, err);
    if (status == HF_OK)
        snprintf(out_job, HF_CLI_JOB_SIZE, "%s", scope.job);
    return status;
}

enum hf_status hf_cli_failsafe_records_add(struct hf_cli *cli, const char *job, json_t *lists,
                                           struct hf_error *err)
{
    const char *directory = hf_cli_text(json_object_get(lists, "failsafe"), "directory", NULL);
    struct hf_gc_evidence storage = {0};

    if (directory == NULL)
        return HF_OK;
    enum hf_status status = hf_gc_evidence_open(cli, directory, &storage, err);
    if (status == HF_OK)
        status = hf_failsafe_records_add(&storage.storages, job, lists, err);
    hf_gc_evidence_release(&storage);
    return status;
}

/* The daemon lists checkpoints oldest first. */
enum hf_status hf_cli_checkpoint_entry(struct hf_cli *cli, json_t **out_lists,
                                       const json_t **out_entry, struct hf_error *err)
{
    const char *wanted = cli->args[2];
    const json_t *found = NULL;
    char path[HF_CLI_PATH_MAX];
    char job[HF_CLI_JOB_SIZE];
    json_auto_t *answer = NULL;
    const json_t *entry;
    size_t i;

    enum hf_status status = hf_cli_checkpoint_job(cli, path, job, err);
    if (status == HF_OK)
        status = hf_cli_get_at(cli, &answer, err, "%s/jobs/%s/checkpoints", path, job);
    if (status != HF_OK)
        return status;
    if (wanted == NULL && hf_cli_failsafe_records_add(cli, job, answer, err) != HF_OK)
        return err->status;
    json_array_foreach(json_object_get(answer, "checkpoints"), i, entry)
    {
        char id[32];
        if (wanted == NULL || strcmp(hf_cli_number(hf_json_int(entry, "id"), id), wanted) == 0)
            found = entry;
    }
    if (found == NULL)
        return hf_error_set(err, HF_NOT_FOUND, "job %s of %s retains no checkpoint%s%s", job,
                            cli->args[0], wanted != NULL ? " " : "", wanted != NULL ? wanted : "");
    *out_lists = json_incref(answer);
    *out_entry = found;
    return HF_OK;
}

static enum hf_status uri_from_daemon(struct hf_cli *cli, char out[HF_GC_FILES_PATH_MAX],
                                      char out_object[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    json_auto_t *lists = NULL;
    const json_t *entry = NULL;
    enum hf_status status = hf_cli_checkpoint_entry(cli, &lists, &entry, err);

    if (status != HF_OK)
        return status;
    snprintf(out_object, HF_GC_FILES_PATH_MAX, "%s", hf_checkpoint_object(entry));
    return hf_gc_path(out, err, "%s", hf_cli_text(entry, "pointer", ""));
}

enum hf_status hf_cli_checkpoint_to_read(struct hf_cli *cli, char out[HF_GC_FILES_PATH_MAX],
                                         char out_object[HF_GC_FILES_PATH_MAX],
                                         struct hf_error *err)
{
    out_object[0] = '\0';
    if (hf_cli_checkpoint_is_path(cli)) {
        enum hf_status status =
            cli->command->has_ha_source ? HF_OK : hf_gc_without_cluster(cli, err);
        return status == HF_OK ? hf_gc_location(cli->args[0], out, err) : status;
    }
    return uri_from_daemon(cli, out, out_object, err);
}

enum hf_status hf_cli_checkpoint_uri(struct hf_cli *cli, char out[HF_GC_FILES_PATH_MAX],
                                     struct hf_error *err)
{
    char object[HF_GC_FILES_PATH_MAX];

    if (cli->command->changes && cli->arg_count < 3 && !hf_cli_checkpoint_is_path(cli))
        return hf_error_set(err, HF_INVALID,
                            "specify the checkpoint's directory, or CLUSTER JOB ID");
    return hf_cli_checkpoint_to_read(cli, out, object, err);
}

int hf_cli_checkpoint_run(struct hf_cli *cli,
                          int (*run)(struct hf_cli *cli, struct hf_cli_checkpoint *c))
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_cli_checkpoint c = {0};
    struct hf_error err = {0};

    enum hf_status status = hf_cli_checkpoint_uri(cli, uri, &err);
    if (status == HF_OK)
        status = open_one(cli, &c, uri, &err);
    int code = status == HF_OK ? run(cli, &c) : hf_cli_end(status, &err);
    hf_gc_target_free(c.target);
    return code;
}

/* ------------------------------------------------------------------------------------ pins */

enum hf_status hf_cli_checkpoint_job_folder(const struct hf_cli_checkpoint *c, char *out,
                                            struct hf_error *err)
{
    if (c->job[0] == '\0')
        return hf_error_set(
            err, HF_INVALID,
            "'%.200s' is not a checkpoint in a job's directory (JOB_ID/chk-N). "
            "Restore points and savepoints are deleted by their retention. To keep one, use "
            "`holdfast checkpoints copy`",
            c->folder);
    return hf_gc_path(out, err, "%.*s", (int)(strrchr(c->folder, '/') - c->folder), c->folder);
}

enum hf_status hf_cli_checkpoint_read_pin(const struct hf_cli_checkpoint *c, bool *is_pinned,
                                          struct hf_error *err)
{
    char job_folder[HF_GC_FILES_PATH_MAX];
    enum hf_pin_state state = HF_PIN_NONE;

    *is_pinned = false;
    if (c->job[0] == '\0')
        return HF_OK;
    enum hf_status status = hf_cli_checkpoint_job_folder(c, job_folder, err);
    if (status == HF_OK)
        status = hf_pin_state(c->files, job_folder, c->id, &state, err);
    *is_pinned = status == HF_OK && state != HF_PIN_NONE;
    return status;
}
