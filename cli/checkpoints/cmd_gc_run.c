/* `holdfast gc run` and `holdfast checkpoints delete`: the commands that carry out a GC plan
 * (docs/concepts/gc.md).
 *
 *   1. Find the job's directories and retained checkpoints       maintenance/request/request.h
 *   2. Read every _metadata, and classify every file             maintenance/sweep/planning.h
 *   3. Store the plan durably, and ask for confirmation
 *   4. Move or delete each file, with an audit line              maintenance/executor/apply.h */
#include "cli/checkpoints/delete_series.h"
#include "cli/checkpoints/delete_target.h"
#include "cli/checkpoints/gc_folders.h"
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/gc_tree.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/space.h"
#include "maintenance/sweep/discard_identity.h"
#include "maintenance/sweep/review.h"

#include <inttypes.h>

enum { RATE_MAX = 1000 * 1000 };

/* Removes a plan that is not carried out, so that `gc status` lists only what
 * was run. */
static void forget_plan(struct hf_gc_cli_plan *p, const char *id)
{
    struct hf_error err;

    if (hf_gc_planning_forget(&p->plan, id, &err) != HF_OK)
        hf_cli_print(stderr, "holdfast: cannot delete the unused plan %s: %s\n", id, err.text);
    hf_gc_store_abandon(&p->plan.target->store);
}

/* Prints what was done. "changed": files that were written since the plan was
 * made, which may be in use again, and stay. */
static int tell_run(struct hf_gc_cli_plan *p, const char *id, const struct hf_gc_done *done,
                    bool trash)
{
    FILE *out = p->cli->out;
    char folder[HF_CLI_TRASH_ARGUMENTS_SIZE];
    char bytes[32];
    char obstacle[2 * HF_ERROR_TEXT_MAX];
    const char *unreadable = hf_gc_plan_obstacle(&p->plan, obstacle, sizeof obstacle);
    const struct hf_cli_space space = {.deleted_bytes = trash ? 0 : done->bytes,
                                       .files = p->plan.target->store.files,
                                       .trash_bytes = trash ? done->bytes : 0,
                                       .purge_arguments = folder};

    hf_cli_trash_arguments(p->cli, p->plan.leftovers != NULL ? "ha-folder" : "job-folder",
                           p->plan.target->uri, folder);
    if (p->cli->output == HF_CLI_JSON) {
        json_t *answer =
            json_pack("{s:s, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:s*}", "plan", id, "trash", trash,
                      "files", (json_int_t)done->files, "bytes", (json_int_t)done->bytes, "changed",
                      (json_int_t)done->changed, "kept",
                      (json_int_t)hf_gc_planning_sum(p->plan.count, HF_GC_KEEP), "uncertain",
                      (json_int_t)hf_gc_planning_sum(p->plan.count, HF_GC_UNCERTAIN), "planned",
                      (json_int_t)hf_gc_planning_sum(p->plan.count, HF_GC_DELETE), "unreadable",
                      unreadable[0] != '\0' ? unreadable : NULL);
        hf_gc_add_extent(answer, hf_gc_evidence_extent(&p->evidence));
        return hf_cli_end_json(p->cli, hf_cli_space_json(answer, &space));
    }
    if (p->cli->output == HF_CLI_NAME) {
        hf_cli_print(out, "%s\n", id);
        return 0;
    }
    hf_cli_print(out, "%" PRIu64 " file(s), %s, %s\n", done->files,
                 hf_cli_bytes((json_int_t)done->bytes, bytes),
                 trash ? "moved to the trash" : "deleted");
    if (unreadable[0] != '\0' && done->files > 0 && p->plan.discarded)
        hf_cli_print(out, "the remaining files were kept for a later `holdfast gc run`: %s\n",
                     unreadable);
    if (done->large > 0)
        hf_cli_print(out, "%" PRIu64 " file(s) are too large to copy to the trash: use --delete\n",
                     done->large);
    if (done->changed > 0)
        hf_cli_print(out,
                     "%" PRIu64 " file(s) were kept because they changed after the plan was made\n",
                     done->changed);
    hf_cli_space_print(p->cli, &space);
    if (trash && done->files > 0)
        hf_cli_print(out, "to undo, run: holdfast undo %s %s\n", id, folder);
    return 0;
}

/* The result counts no directories, so the confirmation and the progress do not either. */
static uint64_t count_files(const struct hf_gc_cli_plan *p)
{
    return hf_gc_planning_sum(p->plan.count, HF_GC_DELETE) - p->plan.count[HF_GC_EMPTY];
}

/* False: stop with *out_code. */
static bool confirm(struct hf_gc_cli_plan *p, int *out_code)
{
    const uint64_t files = count_files(p);
    const uint64_t directories = p->plan.count[HF_GC_EMPTY];
    const bool has_only_directories = files == 0 && directories > 0;
    const struct hf_cli_change change = {
        .action = has_only_directories  ? "Delete empty directories"
                  : p->cli->opt.delete_ ? "Delete permanently"
                                        : "Move to the trash",
        .count = has_only_directories ? directories : files,
        .unit = has_only_directories ? "path" : "file",
        .bytes = hf_gc_planning_sum(p->plan.bytes, HF_GC_DELETE),
        .scope = p->plan.target->uri,
        .warnings = {hf_gc_cli_plan_warning(p)},
    };

    return hf_cli_confirm(p->cli, &change, out_code);
}

struct going {
    struct hf_cli_progress progress;
    uint64_t planned;
};

/* True: the run goes on. */
static bool print_progress(void *arg, const struct hf_gc_done *done)
{
    struct going *going = arg;

    hf_cli_progress(&going->progress, done->files, going->planned);
    return true;
}

/* The plan for --ha-folder needs no evidence, but the checks before a deletion do. */
static enum hf_status load_evidence(struct hf_gc_cli_plan *p, struct hf_error *err)
{
    return p->evidence.is_loaded
               ? HF_OK
               : hf_gc_evidence_load(p->cli, p->plan.target->uri, &p->evidence, err);
}

static enum hf_status check_sources(struct hf_gc_cli_plan *p, struct hf_error *err)
{
    if (hf_gc_planning_sum(p->plan.count, HF_GC_DELETE) == 0)
        return HF_OK;
    enum hf_status status = load_evidence(p, err);
    if (status == HF_OK)
        status = hf_gc_check_recorded_sources(p->plan.target, &p->evidence.roots.services, err);
    if (status != HF_OK || !p->cli->opt.delete_)
        return status;
    status = hf_gc_discard_check_permanent(p->plan.target, err);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "omit --delete to use the trash");
}

/* Prints the plan without storing it, for --dry-run or a missing --apply. */
static enum hf_status preview(struct hf_gc_cli_plan *p, int *out_code, struct hf_error *err)
{
    p->show = true;
    enum hf_status status = hf_gc_planning_make(&p->plan, err);
    if (status != HF_OK)
        return status;
    hf_gc_cli_plan_summary(p);
    status = check_sources(p, err);
    if (status != HF_OK)
        return status;
    uint64_t planned = hf_gc_planning_sum(p->plan.count, HF_GC_DELETE);
    if (p->cli->opt.dry_run) {
        (void)!confirm(p, out_code);
    } else if (planned > 0) {
        if (hf_gc_cli_plan_warning(p) != NULL)
            hf_cli_warn("%s", hf_gc_cli_plan_warning(p));
        hf_cli_print(p->cli->output == HF_CLI_TABLE ? p->cli->out : stderr,
                     "nothing was changed: use --apply\n");
    }
    return HF_OK;
}

/* Takes the lock before it plans, so that no other run changes the files meanwhile. */
static enum hf_status perform(struct hf_gc_cli_plan *p, int *out_code, struct hf_error *err)
{
    bool trash = !p->cli->opt.delete_;
    struct hf_gc_done done = {0};
    char id[HF_GC_ID_SIZE];

    enum hf_status status = hf_gc_store_open(&p->plan.target->store, err);
    if (status == HF_OK)
        status = load_evidence(p, err);
    if (status != HF_OK)
        return status;
    hf_gc_store_id(id);
    p->show = !p->cli->opt.yes;
    status = hf_gc_planning_store(&p->plan, id, trash, err);
    if (status == HF_OK) {
        hf_gc_cli_plan_summary(p);
        status = check_sources(p, err);
    }
    const struct hf_gc_target *target = p->plan.target; /* the planning may have replaced it */
    uint64_t planned = hf_gc_planning_sum(p->plan.count, HF_GC_DELETE);
    const bool is_confirmed = status == HF_OK && (planned == 0 || confirm(p, out_code));
    if (is_confirmed)
        status = hf_gc_review_note_claims(target, err);
    if (status != HF_OK || planned == 0 || !is_confirmed) {
        forget_plan(p, id);
        if (status == HF_OK && !p->show)
            *out_code = tell_run(p, "", &done, trash);
        return status;
    }
    if (trash)
        hf_gc_folder_note(p->cli, target->uri, p->plan.leftovers != NULL);
    struct going going = {{.what = trash ? "moving" : "deleting"}, count_files(p)};
    const struct hf_roots_loader roots =
        p->plan.leftovers != NULL ? hf_cli_ha_files_loader(p->cli) : hf_cli_roots_loader(p->cli);
    const struct hf_gc_apply apply = {
        .store = &p->plan.target->store,
        .id = id,
        .uri = target->uri,
        .sources = {.roots = &roots, .storages = &p->evidence.storages, .cache = p->evidence.cache},
        .rate = p->cli->opt.rate.value,
        .go_on = print_progress,
        .arg = &going,
    };
    status = hf_gc_apply(&apply, &done, err);
    hf_cli_progress_end(&going.progress);
    if (status == HF_OK && p->plan.leftovers != NULL && !target->sweep.files->ops->flat)
        status = hf_gc_planning_tidy(&p->plan, &done.folders, err);
    if (status == HF_OK)
        *out_code = tell_run(p, id, &done, trash);
    if (status == HF_OK && done.needed > 0)
        return hf_error_set(err, HF_CONFLICT,
                            "%" PRIu64
                            " file(s) of the plan were kept; for the first of them, %.400s",
                            done.needed, done.needed_why);
    if (status == HF_OK && (done.large > 0 || (done.changed > 0 && p->plan.discarded)))
        return hf_error_set(err, HF_CONFLICT,
                            "%" PRIu64 " file(s) of the plan were kept because %s",
                            done.large > 0 ? done.large : done.changed,
                            done.large > 0 ? "they are too large for the trash; use --delete"
                                           : "they have changed; run the command again");
    return status;
}

/* A run fails if a checkpoint that could not be read has kept files. `checkpoints delete` succeeds
 * if it deletes the checkpoint itself. */
static enum hf_status check_complete(const struct hf_gc_cli_plan *p, struct hf_error *err)
{
    char obstacle[2 * HF_ERROR_TEXT_MAX];

    if (p->plan.discarded && hf_gc_planning_sum(p->plan.count, HF_GC_DELETE) > 0)
        return HF_OK;
    if (hf_gc_plan_obstacle(&p->plan, obstacle, sizeof obstacle)[0] == '\0')
        return p->deletes_metadata
                   ? hf_error_set(err, HF_CONFLICT,
                                  "nothing was deleted, because the checkpoint or its pin changed "
                                  "while the command ran; run the command again")
                   : HF_OK;
    if (p->plan.marks.unreadable == 0)
        return hf_error_set(err, HF_UNAVAILABLE, "%s", obstacle);
    return hf_error_set(
        err, HF_CORRUPT,
        "NOTHING IS DELETED: %.400s; if that checkpoint is not needed, use `holdfast "
        "checkpoints delete DIR`",
        obstacle);
}

static enum hf_status check_rate(const struct hf_cli *cli, struct hf_error *err)
{
    if (cli->opt.rate.value > RATE_MAX)
        return hf_error_set(err, HF_INVALID, "--rate is at most %d files per second", RATE_MAX);
    return HF_OK;
}

/* Returns the exit code, and releases the plan. */
static int run_plan(struct hf_gc_cli_plan *p)
{
    const struct hf_cli_options *opt = &p->cli->opt;
    /* Flink's own HA metadata shows less than the daemon knows, so deletion requires --apply. */
    bool lacks_apply = hf_ha_sources_given(p->cli) && !opt->apply;
    struct hf_error err = {0};
    int code = 0;

    enum hf_status status = check_rate(p->cli, &err);
    if (status == HF_OK)
        status = opt->dry_run || lacks_apply ? preview(p, &code, &err) : perform(p, &code, &err);
    if (status == HF_OK && code == 0)
        status = check_complete(p, &err);
    hf_gc_cli_plan_release(p);
    return status == HF_OK ? code : hf_cli_end(status, &err);
}

static int run_gc_run(struct hf_cli *cli)
{
    struct hf_error err = {0};
    struct hf_gc_scope scope;
    struct hf_gc_cli_plan p;

    if (check_rate(cli, &err) != HF_OK || hf_gc_plan_scope(cli, &scope, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (hf_gc_is_tree(cli, &scope))
        return hf_gc_run_tree(cli, scope.folder);
    if (scope.folder != NULL && scope.cluster == NULL)
        return hf_cli_refuse(HF_INVALID,
                             "--ended, --unlisted and --changelog-folder apply to one job; specify "
                             "CLUSTER JOB, or the job's checkpoint directory");
    if (scope.folder != NULL && scope.job == NULL)
        return hf_cli_refuse(HF_INVALID,
                             "specify JOB, or omit CLUSTER to cover all jobs below the directory");
    return hf_gc_cli_plan_find(&p, cli, &scope, &err) ? run_plan(&p) : hf_cli_fail(&err);
}

/* The checkpoint is treated as if its discard were recorded: its exclusive files are deleted
 * regardless of their age. */
static int delete_checkpoint(struct hf_cli *cli, struct hf_cli_checkpoint *c)
{
    char job_folder[HF_GC_FILES_PATH_MAX];
    struct hf_error err = {0};
    struct hf_gc_cli_plan p;
    bool is_pinned;

    if (hf_cli_checkpoint_job_folder(c, job_folder, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (cli->arg_count > 1) /* the daemon lists it */
        return hf_cli_refuse(
            HF_CONFLICT,
            "the job retains chk-%" PRIu64 " for its recovery, so it cannot be deleted", c->id);
    if (hf_cli_checkpoint_read_pin(c, &is_pinned, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (is_pinned)
        return hf_cli_refuse(HF_CONFLICT,
                             "chk-%" PRIu64 " is pinned; use `holdfast checkpoints unpin` first",
                             c->id);
    hf_gc_cli_plan_init(&p, cli, c->target);
    enum hf_status status = hf_gc_check_namespace(cli, false, &err);
    if (status == HF_OK)
        status = hf_gc_delete_target(cli, c, &p.evidence, &p.deletes_metadata, &err);
    c->target = NULL;
    if (status != HF_OK) {
        hf_gc_cli_plan_release(&p);
        return hf_cli_end(status, &err);
    }
    p.plan.discarded = true;
    return run_plan(&p);
}

static int run_delete(struct hf_cli *cli)
{
    const struct hf_cli_options *opt = &cli->opt;
    struct hf_error err = {0};

    if (hf_cli_names_series(cli))
        return hf_cli_delete_series(cli);
    if ((opt->min_age.given || opt->to_config != NULL) &&
        hf_cli_unused(cli, &err, "--%s for a checkpoint",
                      opt->min_age.given ? "min-age" : "to-config") != HF_OK)
        return hf_cli_fail(&err);
    return hf_cli_checkpoint_run(cli, delete_checkpoint);
}

const struct hf_cli_command hf_command_gc_run = {
    .name = "gc run",
    .args = "[CLUSTER|DIR] [JOB]",
    .summary = "Move the files that no checkpoint references to the trash",
    .description =
        "Shows the plan for one job, for all jobs below --folder, or for --ha-folder, asks for "
        "confirmation, and prints a run ID for `holdfast undo`. DIR is a path or URI, and needs no "
        "daemon. Jobs can keep running. A run for all jobs requires --holdfast, --kubernetes, "
        "--zookeeper or --no-ha. With --older-than, it also deletes the retained checkpoints of "
        "ended jobs.",
    .run = run_gc_run,
    .options = HF_GC_PLAN_OPTIONS "state-dir delete rate apply",
    .outputs = "wide json name",
    .changes = true,
    .confirms = true,
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_DIRECTORY,
    .rules = {HF_GC_PLAN_RULES},
    .examples = {{"gc run flink/orders 2d387a", "Clean up the job whose ID begins with 2d387a"},
                 {"gc run /checkpoints/JOB_ID --older-than 30d --yes",
                  "Move unreferenced files older than 30 days, without a daemon"},
                 {"gc run orders JOB_ID --kubernetes --apply",
                  "Clean up a job that uses Kubernetes HA"},
                 {"gc run --folder s3://bucket --older-than 30d --keep 2 --holdfast",
                  "Also delete the checkpoints of jobs that ended over 30 days ago"}},
    .exits =
        {{4, "the cluster, job or directory does not exist"},
         {5,
          "planned files were kept, another run holds the lock, another cluster uses the job's "
          "directory, a recorded HA service is not named, or there is evidence against --ended or "
          "--no-ha"},
         {8, "a source or a retained checkpoint cannot be read, so files were kept"},
         {10, "a _metadata file is corrupt, so nothing was deleted"}},
};

const struct hf_cli_command hf_command_checkpoints_delete = {
    .name = "checkpoints delete",
    .args = HF_CLI_CHECKPOINT_ARGS,
    .summary = "Move a checkpoint and its exclusive files to the trash",
    .description =
        "DIR is the path or URI of the checkpoint. Shared files remain until the next `gc run`. "
        "A checkpoint that a job retains for recovery is refused, and so is CLUSTER JOB ID. The "
        "newest checkpoint of a job requires --ended, unless the job's HA service is named. If DIR "
        "is a job's mirror-* directory, all its restore points move to the trash; that requires "
        "--ended, and is refused if a job uses them.",
    .run = run_delete,
    .options = HF_CLI_CHECKPOINT_OPTIONS HF_CLI_HA_SOURCE
    "state-dir holdfast all-namespaces ended delete rate apply min-age unclaimed unrelated "
    "to-config",
    .outputs = "json name",
    .changes = true,
    .confirms = true,
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_DIRECTORY,
    .rules = {HF_CLI_HA_SOURCE_RULES,
              {"all-namespaces", .needs = "kubernetes kubeconfig context"},
              {"unrelated",
               .help =
                   "confirm that the YARN application with this ID, or the unreadable checkpoints "
                   "or the unknown restore path of this NAMESPACE/CLUSTER, do not use the "
                   "checkpoint (repeatable)"},
              {"ended",
               .help =
                   "confirm that the job has ended, so that its newest checkpoint can be deleted"},
              {"min-age",
               .help = "keep restore points if the job has a younger checkpoint (default: 1h)"},
              {"unclaimed",
               .help = "confirm that no job uses a restore point that was claimed or whose source "
                       "cannot be searched, the restore path of an ended job, or a snapshot that "
                       "is kept for an unlisted job"},
              {"to-config", .help = "holdfastd configuration file for the mirror's storage, if "
                                    "--config describes that of the job"}},
    .examples = {{"checkpoints delete /checkpoints/JOB_ID/chk-16",
                  "Show the files, and ask for confirmation"},
                 {"checkpoints delete /mirror/mirror-JOB_ID-KEY --ended",
                  "Delete the restore points of an ended job"}},
    .exits = {{4, "the cluster, job or checkpoint does not exist"},
              {5,
               "the checkpoint is pinned, retained or the newest of its job, a job may start from "
               "it, a recorded HA service "
               "is not named, restore points may be in use, or another run holds the lock"},
              {8, "a source, or HA files that may point to the checkpoint, cannot be read"}},
};
