/* `holdfast gc`: finds and removes files that no checkpoint needs (docs/gc.md).
 *
 *   $ holdfast gc run orders 0a1b… --yes
 *   12 file(s), 3.4 GiB, moved to the trash
 *   bring them back with: holdfast gc undo 20261121T081700Z-1f2e --job-folder …
 *
 * `run` goes through these steps:
 *
 *   1. find the job's folders, and what is retained          gc_target.c
 *   2. read every _metadata, judge every file                maintenance/sweep/planning.h
 *   3. write the plan down, durable, and ask
 *   4. carry the plan out, file by file, with an audit line  maintenance/sweep/apply.h
 *
 * `plan` stops after step 2. What is retained is always read before the folders
 * are: a checkpoint that completes meanwhile names files that are young or
 * named already. With --ha-folder the target is high-availability.storageDir,
 * and HA metadata judges in the place of checkpoints (gc_leftovers.c). */
#include "base/text.h"
#include "cli/checkpoints/gc.h"
#include "cli/checkpoints/gc_folders.h"
#include "cli/checkpoints/gc_leftovers.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/verbs.h"
#include "maintenance/sweep/batch.h"

#include <inttypes.h>
#include <string.h>

/* In the order of enum hf_gc_verdict. */
static const char *const verdict_names[] = {"keep", "delete", "uncertain"};

/* A plan that is being made, and how it is shown. */
struct planning {
    struct hf_cli *cli;
    struct hf_gc_planning plan;
    /* Each file is printed. Not with `run --yes`, which prints the sums alone. */
    bool show;
    /* The next file is the first one of the JSON list, so no comma stands
     * before it. */
    bool first;
};

/* Called for each file of the job's folders. Prints it at once: a folder may have
 * millions, which are never held in memory. A table leaves out files that stay, unless
 * -o wide; -o name has only those that go. */
static enum hf_status on_judged(void *arg, size_t root, const struct hf_gc_entry *entry,
                                enum hf_gc_reason reason)
{
    struct planning *p = arg;
    FILE *out = p->cli->out;
    enum hf_gc_verdict verdict = hf_gc_reason_verdict(reason);
    const char *name = entry->path[0] != '\0' ? entry->path : ".";
    char shown[HF_GC_FILES_PATH_MAX];
    char bytes[32];
    char age[32];

    if (!p->show)
        return HF_OK;
    if (p->cli->output == HF_CLI_JSON) {
        if (!hf_text_is_utf8(name)) /* which JSON cannot hold */
            name = hf_text_show(name, shown, sizeof shown);
        json_auto_t *line = json_pack(
            "{s:s, s:s, s:s, s:I, s:I, s:s}", "folder", p->plan.target->sweep.roots[root], "path",
            name, "verdict", verdict_names[verdict], "size", (json_int_t)entry->size, "modified_ms",
            (json_int_t)entry->modified_ms, "reason", hf_gc_reason_name(reason));
        if (line != NULL) {
            hf_cli_print(out, p->first ? "\n  " : ",\n  ");
            hf_cli_dump_json(out, line, JSON_COMPACT);
            p->first = false;
        }
    } else if (p->cli->output == HF_CLI_NAME) {
        if (verdict == HF_GC_DELETE)
            hf_cli_print(out, "%s/%s\n", p->plan.target->sweep.roots[root], name);
    } else if (verdict != HF_GC_KEEP || p->cli->output == HF_CLI_WIDE) {
        hf_cli_print(out, "%-9s %10s %6s  %s%s  (%s)\n", verdict_names[verdict],
                     hf_cli_bytes((json_int_t)entry->size, bytes),
                     hf_cli_age((json_int_t)entry->modified_ms, age), name,
                     entry->kind == HF_GC_DIRECTORY ? "/" : "", hf_gc_reason_text(reason));
    }
    return HF_OK;
}

/* Called when all checkpoints have been read, before the first file: the
 * earliest moment at which output is certain to follow. After HF_CONFLICT the
 * marking begins anew, so nothing may be printed before. */
static void on_marked(void *arg)
{
    struct planning *p = arg;

    p->first = true;
    if (p->show && p->cli->output == HF_CLI_JSON)
        fputs("{\"files\": [", p->cli->out);
}

void hf_gc_add_sums(json_t *object, const struct hf_gc_planning *plan)
{
    for (int v = HF_GC_KEEP; v <= HF_GC_UNCERTAIN; v++)
        json_object_set_new(
            object, verdict_names[v],
            json_pack("{s:I, s:I}", "files",
                      (json_int_t)hf_gc_planning_sum(plan->count, (enum hf_gc_verdict)v), "bytes",
                      (json_int_t)hf_gc_planning_sum(plan->bytes, (enum hf_gc_verdict)v)));
}

/* Closes the JSON that on_marked began: it is written piece by piece, as the
 * list of files may not fit into memory. */
static void show_summary_json(struct planning *p)
{
    const struct hf_gc_marks *marks = &p->plan.marks;
    json_t *summary = json_object();
    json_t *reasons = json_object();
    FILE *out = p->cli->out;

    hf_gc_add_sums(summary, &p->plan);
    for (int r = 0; r < HF_GC_REASON_COUNT; r++) {
        if (p->plan.count[r] > 0)
            json_object_set_new(reasons, hf_gc_reason_name((enum hf_gc_reason)r),
                                json_integer((json_int_t)p->plan.count[r]));
    }
    json_object_set_new(summary, "reasons", reasons);
    if (p->plan.leftovers == NULL)
        json_object_set_new(
            summary, "checkpoints",
            json_pack("{s:I, s:I, s:I, s:I}", "kept", (json_int_t)marks->kept, "discarded",
                      (json_int_t)marks->discarded, "elsewhere", (json_int_t)marks->elsewhere,
                      "unreadable", (json_int_t)marks->unreadable));
    if (p->plan.target->sweep.unreadable.text[0] != '\0')
        json_object_set_new(summary, "unreadable",
                            json_string(p->plan.target->sweep.unreadable.text));
    fputs("],\n\"summary\": ", out);
    hf_cli_dump_json(out, summary, JSON_INDENT(2));
    fputs("\n}\n", out);
    json_decref(summary);
}

/* Sums for each reason. A bucket moves nothing, so its requests are counted:
 * they cost money. The last two notes say why less was found, or more could be
 * wrong, than the list shows. */
static void show_summary(struct planning *p)
{
    const struct hf_gc_marks *marks = &p->plan.marks;
    FILE *out = p->cli->out;
    char bytes[32];

    if (p->cli->output == HF_CLI_NAME)
        return;
    if (p->plan.leftovers == NULL)
        hf_cli_print(out,
                     "checkpoints read: %" PRIu64 " kept, %" PRIu64 " discarded, %" PRIu64
                     " elsewhere; they name %" PRIu64 " file(s) here\n",
                     marks->kept, marks->discarded, marks->elsewhere, marks->names);
    for (int r = 0; r < HF_GC_REASON_COUNT; r++) {
        if (p->plan.count[r] > 0)
            hf_cli_print(out, "%-9s %10s in %8" PRIu64 "  %s\n",
                         verdict_names[hf_gc_reason_verdict((enum hf_gc_reason)r)],
                         hf_cli_bytes((json_int_t)p->plan.bytes[r], bytes), p->plan.count[r],
                         hf_gc_reason_text((enum hf_gc_reason)r));
    }
    uint64_t going = p->plan.count[HF_GC_EMPTY];
    going = hf_gc_planning_sum(p->plan.count, HF_GC_DELETE) - going;
    if (going > 0 && p->plan.target->sweep.files->ops->flat)
        hf_cli_print(out,
                     "requests: %" PRIu64 " to delete; to move to the trash %" PRIu64
                     " copies within the bucket as well, and what it holds is paid for until it is "
                     "purged\n",
                     (going + HF_GC_BATCH_MAX - 1) / HF_GC_BATCH_MAX, going);
    if (going > 0 && p->plan.leftovers == NULL && !p->plan.target->knows_borrowers &&
        p->plan.target->sweep.also_count == 0)
        fputs(
            "not looked at: other checkpoint folders. A job that was started from a checkpoint "
            "of this one with claim mode CLAIM may still use its files: name the folder of that "
            "job with --also\n",
            out);
    if (p->plan.target->sweep.unreadable.text[0] != '\0')
        hf_cli_print(out, "NOTHING IS DELETED: %s\n", p->plan.target->sweep.unreadable.text);
}

/* Gives the planning a fresh target, when the daemon's list of checkpoints was
 * overtaken by the job while files were read. The store with its lock and audit
 * file moves to the new target; the old one must not close them. */
static struct hf_gc_target *ask_again(void *arg, struct hf_error *err)
{
    struct planning *p = arg;
    struct hf_gc_target *target = hf_gc_find(p->cli, err);

    if (target == NULL)
        return NULL;
    target->store = p->plan.target->store;
    target->store.files = target->sweep.files;
    p->plan.target->store.lock = -1;
    p->plan.target->store.audit = NULL;
    hf_gc_target_free(p->plan.target);
    return target;
}

/* Only a target that the daemon or HA metadata describes can be asked for
 * again. */
static void planning_init(struct planning *p, struct hf_cli *cli, struct hf_gc_target *target)
{
    *p = (struct planning){.cli = cli};
    p->plan = (struct hf_gc_planning){
        .target = target,
        .marked = on_marked,
        .judged = on_judged,
        .again = target->managed ? ask_again : NULL,
        .arg = p,
    };
}

/* What follows the list of files. */
static void tell_plan(struct planning *p)
{
    if (p->show && p->cli->output == HF_CLI_JSON)
        show_summary_json(p);
    else if (p->show)
        show_summary(p);
}

/* Finds the job's folder, or that of --ha-folder. False: it failed, and err
 * says why. */
static bool planning_find(struct planning *p, struct hf_cli *cli, struct hf_error *err)
{
    struct hf_storage_dir *leftovers = NULL;
    struct hf_gc_target *target = cli->opt.ha_folder != NULL
                                      ? hf_gc_find_leftovers(cli, &leftovers, err)
                                      : hf_gc_find(cli, err);

    if (target == NULL)
        return false;
    planning_init(p, cli, target);
    p->plan.leftovers = leftovers;
    return true;
}

static void planning_release(struct planning *p)
{
    hf_storage_dir_free(p->plan.leftovers);
    hf_gc_target_free(p->plan.target);
}

/* Without a job: all jobs of the cluster, a line for each (gc_jobs.c). */
static int gc_plan(struct hf_cli *cli)
{
    struct hf_error err = {0};
    struct planning p;
    bool whole = cli->opt.job_folder == NULL && cli->opt.ha_folder == NULL;

    if (whole && !hf_ha_sources_given(cli) &&
        (cli->arg_count == 2 || (cli->arg_count == 1 && cli->opt.folder != NULL)))
        return hf_gc_plan_jobs(cli);
    if (!planning_find(&p, cli, &err))
        return hf_cli_fail(&err);
    p.show = true;
    enum hf_status status = hf_gc_planning_make(&p.plan, &err);
    if (status == HF_OK)
        tell_plan(&p);
    planning_release(&p);
    return hf_cli_end(status, &err);
}

/* Removes a plan that is not carried out, so that `gc status` lists only what
 * was run. */
static void forget_plan(struct planning *p, const char *id)
{
    struct hf_error err;

    if (hf_gc_planning_forget(&p->plan, id, &err) != HF_OK)
        hf_cli_print(stderr, "holdfast: the plan %s is left: %s\n", id, err.text);
}

/* Prints what was done. "changed": files that were written since the plan was
 * made, which may be in use again, and stay. */
static int tell_run(struct planning *p, const char *id, const struct hf_gc_done *done, bool trash)
{
    FILE *out = p->cli->out;
    char folder[2 * HF_GC_FILES_PATH_MAX];
    char bytes[32];
    const char *unreadable = p->plan.target->sweep.unreadable.text;

    if (p->cli->output == HF_CLI_JSON) {
        json_t *answer =
            json_pack("{s:s, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:s*}", "plan", id, "trash", trash,
                      "files", (json_int_t)done->files, "bytes", (json_int_t)done->bytes, "changed",
                      (json_int_t)done->changed, "kept",
                      (json_int_t)hf_gc_planning_sum(p->plan.count, HF_GC_KEEP), "uncertain",
                      (json_int_t)hf_gc_planning_sum(p->plan.count, HF_GC_UNCERTAIN), "planned",
                      (json_int_t)hf_gc_planning_sum(p->plan.count, HF_GC_DELETE), "unreadable",
                      unreadable[0] != '\0' ? unreadable : NULL);
        return hf_cli_end_json(p->cli, answer);
    }
    if (p->cli->output == HF_CLI_NAME) {
        hf_cli_print(out, "%s\n", id);
        return 0;
    }
    hf_cli_print(out, "%" PRIu64 " file(s), %s, %s\n", done->files,
                 hf_cli_bytes((json_int_t)done->bytes, bytes),
                 trash ? "moved to the trash" : "deleted");
    if (unreadable[0] != '\0' && done->files > 0)
        hf_cli_print(out, "the rest is left to `holdfast gc run`: %s\n", unreadable);
    else if (unreadable[0] != '\0' && !p->show)
        hf_cli_print(out,
                     "NOTHING IS DELETED: %s\nif it is of no use: holdfast checkpoints delete "
                     "FOLDER\n",
                     unreadable);
    if (done->large > 0)
        hf_cli_print(
            out, "%" PRIu64 " file(s) are more than the storage copies in one go: say --delete\n",
            done->large);
    if (done->changed > 0)
        hf_cli_print(out, "%" PRIu64 " file(s) had changed since the plan and were left alone\n",
                     done->changed);
    if (trash && done->files > 0 && hf_cli_shell_word(p->plan.target->uri, folder, sizeof folder))
        hf_cli_print(out, "bring them back with: holdfast gc undo %s --%s %s\n", id,
                     p->plan.leftovers != NULL ? "ha-folder" : "job-folder", folder);
    return 0;
}

/* Asks, with the number and size of the files. */
static bool may_go(struct planning *p, uint64_t files)
{
    char bytes[32];

    return hf_cli_ask(
        p->cli, "%s %" PRIu64 " file(s), %s?",
        p->cli->opt.delete_ ? "Delete for good" : "Move to the trash", files,
        hf_cli_bytes((json_int_t)hf_gc_planning_sum(p->plan.bytes, HF_GC_DELETE), bytes));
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

/* Makes the plan, shows it, asks, and carries it out; a dry run ends after the
 * first two. */
static enum hf_status run_plan(struct planning *p, const char *id, int *out_code,
                               struct hf_error *err)
{
    bool trash = !p->cli->opt.delete_;
    /* Clusters that are only observed need --apply: their HA metadata tells
     * less than a daemon knows. */
    bool dry = p->cli->opt.dry_run || (hf_ha_sources_given(p->cli) && !p->cli->opt.apply);
    struct hf_gc_done done = {0};
    uint64_t per_second = p->cli->opt.rate.value;

    if (per_second > 1000000)
        return hf_error_set(err, HF_INVALID, "--rate is at most 1000000 files per second");
    if (trash && !dry && p->plan.target->sweep.files->ops->move == NULL)
        return hf_error_set(
            err, HF_INVALID,
            "this storage moves nothing cheaply, so there is no trash: say --delete");
    p->show = dry || !p->cli->opt.yes;
    enum hf_status status = hf_gc_planning_store(&p->plan, id, trash, err);
    if (status == HF_OK)
        tell_plan(p);
    const struct hf_gc_target *target = p->plan.target; /* a fresh one, perhaps */
    uint64_t planned = hf_gc_planning_sum(p->plan.count, HF_GC_DELETE);
    if (status != HF_OK || dry || planned == 0 || !may_go(p, planned)) {
        forget_plan(p, id);
        if (status == HF_OK && !p->show)
            *out_code = tell_run(p, "", &done, trash);
        if (dry && planned > 0 && p->cli->output == HF_CLI_TABLE)
            hf_cli_print(p->cli->out, "nothing was changed%s\n",
                         !p->cli->opt.dry_run ? ": say --apply" : "");
        return status;
    }
    if (trash)
        hf_gc_folder_note(p->cli, target, p->plan.leftovers != NULL);
    struct going going = {{.what = trash ? "moving" : "deleting"}, planned};
    const struct hf_gc_apply apply = {
        .planning = &p->plan,
        .id = id,
        .trash = trash,
        .rate = per_second,
        .go_on = print_progress,
        .arg = &going,
    };
    status = hf_gc_apply(&apply, &done, err);
    hf_cli_progress_end(&going.progress);
    if (status == HF_OK && p->plan.leftovers != NULL && !target->sweep.files->ops->flat)
        status = hf_gc_planning_tidy(&p->plan, &done.folders, err);
    if (status == HF_OK)
        *out_code = tell_run(p, id, &done, trash);
    return status;
}

/* Runs what was found, and releases it. The store is opened first: its lock keeps a second run away
 * from the plan as well. */
static int run_found(struct planning *p, enum hf_status status, struct hf_error *err)
{
    char id[HF_GC_ID_SIZE];
    int code = 0;

    hf_gc_store_id(id);
    if (status == HF_OK)
        status = hf_gc_store_open(&p->plan.target->store, err);
    if (status == HF_OK)
        status = run_plan(p, id, &code, err);
    planning_release(p);
    return status == HF_OK ? code : hf_cli_end(status, err);
}

static int gc_run(struct hf_cli *cli)
{
    struct hf_error err = {0};
    struct planning p;

    return planning_find(&p, cli, &err) ? run_found(&p, HF_OK, &err) : hf_cli_fail(&err);
}

/* The checkpoint is treated like one whose discard is recorded: its own files
 * go, whatever their age. */
int hf_gc_delete_checkpoint(struct hf_cli *cli, struct hf_gc_target *target, uint64_t id)
{
    struct hf_error err = {0};
    struct planning p;

    planning_init(&p, cli, target);
    p.plan.discarded = true;
    target->sweep.settings.now_ms = hf_clock_wall_ms();
    enum hf_status status = hf_gc_target_discard(target, id, &err);
    if (status == HF_OK)
        status = hf_gc_target_ready(target, &err);
    return run_found(&p, status, &err);
}

int hf_cmd_gc(struct hf_cli *cli)
{
    static const struct {
        const char *name;
        int (*run)(struct hf_cli *cli);
    } verbs[] = {{"plan", gc_plan},
                 {"run", gc_run},
                 {"status", hf_gc_status},
                 {"undo", hf_gc_undo},
                 {"purge", hf_gc_purge}};
    char job[HF_CLI_JOB_SIZE];
    struct hf_error err;

    if (cli->arg_count == 3 &&
        hf_cli_job_complete(cli, cli->args[1], &cli->args[2], job, &err) != HF_OK)
        return hf_cli_fail(&err);
    for (size_t i = 0; i < HF_COUNT_OF(verbs); i++) {
        if (strcmp(verbs[i].name, cli->args[0]) == 0)
            return verbs[i].run(cli);
    }
    return hf_cli_refuse(HF_INVALID, "'gc %s': there are gc plan, run, status, undo and purge",
                         cli->args[0]);
}

const struct hf_cli_command hf_command_gc = {
    .name = "gc",
    .args = "plan|run|status|undo|purge [CLUSTER|ID] [JOB]",
    .summary =
        "deletes files that no checkpoint needs any more. `plan` shows which and why, `undo` "
        "brings them back from the trash",
    .run = hf_cmd_gc,
    .options = HF_CLI_DAEMON
    "namespace all-namespaces no-headers yes config state-dir job-folder changelog-folder folder "
    "ha-folder holdfast sole ended-cluster kubernetes kubeconfig context zookeeper zookeeper-root "
    "also min-age older-than rate ended unlisted delete apply dry-run",
    .outputs = "wide json name",
    .examples = {{"gc plan orders", "which files no checkpoint needs; deletes nothing"},
                 {"gc run orders 2d387a", "asks, and moves them to the trash"}},
};
