#include "cli/checkpoints/delete_series.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "cli/checkpoints/copy_access.h"
#include "cli/checkpoints/file_removal.h"
#include "cli/checkpoints/gc_folders.h"
#include "cli/checkpoints/gc_plan.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/space.h"
#include "maintenance/mirror/removal.h"
#include "maintenance/mirror/replaced_jobs.h"

#include <inttypes.h>
#include <string.h>

enum { MIN_AGE_MS = 60 * 60 * 1000 };

struct deleting {
    struct hf_cli *cli;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_copy_access access;
    struct hf_mirror_removal removal;
    struct hf_file_sets planned;
    /* A warning about the earlier jobs in the series, or "". */
    char replaced[HF_ERROR_TEXT_MAX];
};

static bool take_uri(const struct hf_cli *cli, char out[HF_GC_FILES_PATH_MAX])
{
    struct hf_error ignored;

    return cli->arg_count == 1 && hf_copy_take_target(cli->args[0], out, &ignored) == HF_OK &&
           hf_mirror_series_part(out) != NULL;
}

bool hf_cli_names_series(const struct hf_cli *cli)
{
    return take_uri(cli, (char[HF_GC_FILES_PATH_MAX]){0});
}

static enum hf_status check_options(struct deleting *d, struct hf_error *err)
{
    const struct hf_cli *cli = d->cli;

    d->uri[hf_path_size(d->uri, 1)] = '\0';
    const char *below = strchr(hf_mirror_series_part(d->uri) + 1, '/');
    if (below != NULL)
        return hf_error_set(err, HF_INVALID,
                            "restore points share their files, so they are deleted together. "
                            "Specify the job's directory, %.*s",
                            (int)(below - d->uri), d->uri);
    if (cli->opt.delete_ || cli->opt.rate.given)
        return hf_cli_unused(cli, err, "--%s for restore points",
                             cli->opt.delete_ ? "delete" : "rate");
    if (!cli->opt.ended)
        return hf_error_set(err, HF_CONFLICT,
                            "a mirror does not show whether its job has ended, and these may be "
                            "the last copies of its state. To confirm the end, add --ended");
    return hf_gc_check_namespace(cli, false, err);
}

static enum hf_status read_series(struct deleting *d, struct hf_files_by_uri *places,
                                  struct hf_mirror_series *out, struct hf_error *err)
{
    enum hf_status status = hf_mirror_series_read(out, places, d->uri, err);

    return status == HF_OK && out->point_count + out->file_count == 0
               ? hf_error_set(err, HF_NOT_FOUND, "%.300s has no restore points", d->uri)
               : status;
}

/* The records name the job's checkpoint directory, whose storage may need the default credentials. */
static enum hf_status open_evidence(struct deleting *d, struct hf_error *err)
{
    struct hf_cli *cli = d->cli;
    struct hf_mirror_series series = {0};

    enum hf_status status = hf_copy_access_open(cli, d->uri, d->uri, &d->access, err);
    struct hf_files_by_uri target = {.config = d->access.target};
    if (status == HF_OK)
        status = read_series(d, &target, &series, err);
    if (status == HF_OK)
        status =
            hf_gc_evidence_load(cli, hf_json_text(hf_mirror_series_names(&series), "directory"),
                                &d->access.evidence, err);
    hf_mirror_series_release(&series);
    hf_files_by_uri_release(&target);
    d->removal =
        (struct hf_mirror_removal){.source_config = d->access.evidence.config,
                                   .target_config = d->access.target,
                                   .registrations = hf_gc_registrations(cli),
                                   .roots = hf_cli_roots_loader(cli),
                                   .all_roots = hf_cli_roots_loader(cli),
                                   .is_unclaimed = cli->opt.unclaimed,
                                   .min_age_ms = hf_cli_number_or(cli->opt.min_age, MIN_AGE_MS)};
    hf_mirror_removal_open(&d->removal);
    return status;
}

static void describe_replaced_jobs(struct deleting *d, const struct hf_mirror_series *series)
{
    char jobs[HF_ERROR_TEXT_MAX - 128] = "";
    char shown[48];
    size_t count = 0;

    for (size_t i = series->point_count; hf_mirror_previous_job(series, &i); count++) {
        const struct hf_mirror_point *point = &series->points[i];
        const char *name = hf_text_or(hf_json_text(json_object_get(point->record, "job"), "name"),
                                      hf_mirror_point_job(point));
        const size_t used = strlen(jobs);
        snprintf(jobs + used, sizeof jobs - used, "%s%s", used > 0 ? ", " : "",
                 hf_text_show(hf_text_or(name, "an unlisted job"), shown, sizeof shown));
    }
    if (count > 0)
        snprintf(
            d->replaced, sizeof d->replaced,
            "this includes the last restore points of %zu earlier job(s) in the same directory: %s",
            count, jobs);
}

static enum hf_status plan(struct deleting *d, struct hf_file_sets *out, struct hf_error *err)
{
    struct hf_mirror_series series = {0};

    hf_mirror_removal_forget(&d->removal);
    enum hf_status status = read_series(d, &d->removal.target, &series, err);
    if (status == HF_OK)
        status = hf_mirror_removal_plan(&d->removal, &series, out, err);
    describe_replaced_jobs(d, &series);
    hf_mirror_series_release(&series);
    if (status == HF_OK && out->at[0]->why.status != HF_OK)
        return hf_error_set(err, out->at[0]->why.status, "the restore points are kept: %s",
                            out->at[0]->why.text);
    return status;
}

static int print_run(struct deleting *d, const char *id, const struct hf_executor_result *done)
{
    struct hf_cli *cli = d->cli;
    struct hf_cli mirror = hf_cli_for_mirror(cli);
    char folder[HF_CLI_TRASH_ARGUMENTS_SIZE];
    const struct hf_cli_space space = {.trash_bytes = done->bytes,
                                       .purge_arguments = hf_cli_trash_arguments(
                                           &mirror, "folder", d->planned.at[0]->home, folder)};
    char bytes[32];

    if (cli->output == HF_CLI_JSON)
        return hf_cli_end_json(
            cli,
            hf_cli_space_json(json_pack("{s:s, s:b, s:I, s:I}", "plan", id, "trash", true, "files",
                                        (json_int_t)done->files, "bytes", (json_int_t)done->bytes),
                              &space));
    if (cli->output == HF_CLI_NAME) {
        hf_cli_print(cli->out, "%s\n", id);
        return 0;
    }
    hf_cli_print(cli->out, "%" PRIu64 " file(s), %s, moved to the trash\n", done->files,
                 hf_cli_bytes((json_int_t)done->bytes, bytes));
    hf_cli_space_print(cli, &space);
    hf_cli_print(cli->out, "to undo, run: holdfast undo %s %s\n", id, folder);
    fflush(cli->out);
    return 0;
}

/* A job may have been restored while the command waited for the confirmation. */
static enum hf_status perform(struct deleting *d, int *out_code, struct hf_error *err)
{
    const struct hf_cli mirror = hf_cli_for_mirror(d->cli);
    const char *home = d->planned.at[0]->home;
    char id[HF_GC_ID_SIZE];
    struct hf_executor_run run = hf_mirror_removal_run(&d->removal, id);
    struct hf_executor_result done = {0};
    struct hf_file_sets now = {0};
    struct hf_gc_store audit;

    hf_gc_store_id(id);
    enum hf_status status = plan(d, &now, err);
    if (status == HF_OK)
        status = hf_file_sets_limit(&now, &d->planned, err);
    if (status == HF_OK)
        status = hf_cli_audit_open(d->cli, home, &audit, &run, err);
    if (status == HF_OK)
        status = hf_executor_begin(&run, home, NULL, NULL, err);
    if (status == HF_OK) {
        hf_gc_folder_note(&mirror, home, true);
        status = hf_file_sets_trash(&run, &now, &done, err);
    }
    if (run.audit != NULL)
        hf_gc_store_close(&audit);
    hf_file_sets_release(&now);
    if (done.files > 0)
        *out_code = print_run(d, id, &done);
    return status;
}

static enum hf_status confirm_and_perform(struct deleting *d, int *out_code, struct hf_error *err)
{
    struct hf_cli *cli = d->cli;
    const struct hf_file_set *set = d->planned.at[0];
    const bool lacks_apply = hf_ha_sources_given(cli) && !cli->opt.apply && !cli->opt.dry_run;
    const struct hf_cli_change change = {
        .action = "Move to the trash",
        .count = set->count,
        .unit = "file",
        .bytes = set->bytes,
        .scope = d->uri,
        .warnings = {hf_cli_stock_ha_is_source(cli)
                         ? NULL
                         : "not checked: jobs on Kubernetes HA or ZooKeeper HA whose files are "
                           "outside the searched storage; name their service with --kubernetes or "
                           "--zookeeper"}};
    json_auto_t *list = json_array();

    hf_cli_file_sets_json(&d->planned, list);
    if (cli->output == HF_CLI_TABLE)
        hf_cli_file_sets_print(cli, list);
    else if (cli->output == HF_CLI_JSON && (lacks_apply || cli->opt.dry_run))
        *out_code = hf_cli_print_json(cli, json_array_get(list, 0));
    if (d->replaced[0] != '\0')
        hf_cli_warn("%s", d->replaced);
    if (d->removal.not_checked[0] != '\0')
        hf_cli_warn("not checked: %s", d->removal.not_checked);
    if (lacks_apply)
        hf_cli_print(cli->output == HF_CLI_TABLE ? cli->out : stderr,
                     "nothing was changed: use --apply\n");
    return !lacks_apply && *out_code == 0 && hf_cli_confirm(cli, &change, out_code)
               ? perform(d, out_code, err)
               : HF_OK;
}

int hf_cli_delete_series(struct hf_cli *cli)
{
    struct deleting d = {.cli = cli};
    struct hf_error err = {0};
    int code = 0;

    take_uri(cli, d.uri);
    enum hf_status status = check_options(&d, &err);
    if (status == HF_OK)
        status = open_evidence(&d, &err);
    if (status == HF_OK)
        status = plan(&d, &d.planned, &err);
    if (status == HF_OK)
        status = confirm_and_perform(&d, &code, &err);
    hf_file_sets_release(&d.planned);
    hf_mirror_removal_close(&d.removal);
    hf_copy_access_release(&d.access);
    return status == HF_OK ? code : hf_cli_end(status, &err);
}
