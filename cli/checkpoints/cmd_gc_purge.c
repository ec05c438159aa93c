/* `holdfast gc purge`: permanently deletes files in the trash. */
#include "base/memory.h"
#include "cli/checkpoints/gc_leftovers.h"
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/gc_purge.h"
#include "cli/checkpoints/gc_runs.h"
#include "cli/checkpoints/job_owner.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/space.h"
#include "maintenance/executor/pins.h"

#include <inttypes.h>
#include <string.h>

/* A cluster alone is refused, because other clusters may share its checkpoint directory. */
static enum hf_status take_cluster(struct hf_cli *cli, struct hf_gc_scope *scope,
                                   struct hf_error *err)
{
    char folder[HF_GC_FILES_PATH_MAX];

    if (hf_gc_scope_has_folder(scope))
        return hf_cli_unused(cli, err, "CLUSTER JOB together with a directory");
    if (hf_ha_sources_given(cli))
        return hf_error_set(err, HF_INVALID,
                            "CLUSTER JOB selects a job of the daemon; with --kubernetes or "
                            "--zookeeper, specify the run's ID or the job's checkpoint directory");
    if (scope->job != NULL) {
        scope->job_folder = scope->folder_storage;
        return hf_gc_folder_of_job(cli, scope->cluster, scope->job, scope->folder_storage, err);
    }
    enum hf_status status =
        hf_gc_folder_of_cluster(cli, scope->cluster, "; use --job-folder", folder, err);
    if (status != HF_OK)
        return status;
    return hf_error_set(err, HF_INVALID,
                        "specify JOB, or use --folder %.300s to purge the trash of all jobs in "
                        "that directory, including those of other clusters",
                        folder);
}

static void print_held(const struct hf_gc_held *held, const char *prefix)
{
    hf_cli_print(stderr, "holdfast: %sthe trash of %" PRIu64 " run(s) is kept, because run %s ",
                 prefix, held->count, held->id);
    if (held->path[0] != '\0')
        hf_cli_print(stderr, "deleted %s and ", held->path);
    hf_cli_print(stderr, "%s\n", held->why);
}

static int report_held(const struct hf_cli *cli, const struct hf_gc_runs *runs,
                       const struct hf_gc_purge *purge)
{
    const struct hf_gc_held *held = purge->needed.count > 0 ? &purge->needed : &purge->unknown;

    if (purge->elsewhere.status != HF_OK && held->count == 0)
        return hf_cli_fail(&purge->elsewhere);
    if (purge->elsewhere.status != HF_OK)
        hf_cli_warn("%s", purge->elsewhere.text);
    if (held->count == 0)
        return 0;
    if (held != &purge->unknown && purge->unknown.count > 0)
        print_held(&purge->unknown, "warning: ");
    print_held(held, "");
    const int code = hf_status_exit(held == &purge->needed ? HF_CONFLICT : HF_UNAVAILABLE);
    if (held->path[0] == '\0')
        return code;
    hf_cli_print(stderr, "to restore the file, run: holdfast undo %s %s\n", held->id,
                 hf_cli_trash_arguments(cli, runs->job != NULL ? "job-folder" : "folder",
                                        runs->folder, (char[HF_CLI_TRASH_ARGUMENTS_SIZE]){0}));
    return code;
}

static void add_held(struct hf_gc_held *sum, const struct hf_gc_held *one)
{
    uint64_t count = sum->count + one->count;

    if (sum->count == 0)
        *sum = *one;
    sum->count = count;
}

struct remainder {
    /* NULL unless the purge has kept a run for a job. */
    const struct hf_gc_purge *blocked;
    struct hf_cli_space *space;
};

static enum hf_status add_remaining(void *arg, const struct hf_gc_history *run)
{
    const struct remainder *r = arg;

    if (r->blocked != NULL && hf_gc_purge_selects(r->blocked, run)) {
        r->space->held_bytes += run->bytes;
        return HF_OK;
    }
    r->space->trash_bytes += run->bytes;
    if (run->files > 0 && run->marks.changed_ms > r->space->trashed_ms)
        r->space->trashed_ms = run->marks.changed_ms;
    return HF_OK;
}

static enum hf_status count_remaining(void *arg, const struct hf_gc_runs *runs,
                                      struct hf_error *err)
{
    const struct hf_gc_history_filter filter = {.job = runs->job, .has_trash = true};

    return hf_gc_history_measure(&runs->target->store, &filter, add_remaining, arg, err);
}

static void print_result(struct hf_cli *cli, const struct hf_gc_runs *runs, const json_t *nested,
                         const struct hf_gc_purge *request, const struct hf_gc_purge *purge)
{
    char arguments[HF_CLI_TRASH_ARGUMENTS_SIZE];
    struct hf_cli_space space = {
        .deleted_bytes = purge->bytes,
        .files = runs->target->store.files,
        .purge_arguments = hf_cli_trash_arguments(cli, runs->job != NULL ? "job-folder" : "folder",
                                                  runs->folder, arguments)};
    struct remainder remainder = {purge->needed.count + purge->unknown.count > 0 ? request : NULL,
                                  &space};
    struct hf_error err = {0};

    if (hf_gc_runs_each(cli, runs, nested, count_remaining, &remainder, &err) != HF_OK)
        hf_cli_warn("not checked: what remains in the trash: %s", err.text);
    hf_cli_print(cli->out, "permanently deleted %" PRIu64 " file(s) of %" PRIu64 " run(s)\n",
                 purge->files, purge->plans);
    hf_cli_space_print(cli, &space);
}

/* One pass over all directories. */
struct pass {
    /* Selects the runs, and has no results. */
    struct hf_gc_purge request;
    struct hf_gc_purge sum;
    /* The directories in which the counting pass has found a run to purge or to keep. */
    json_t *due;
};

static enum hf_status purge_directory(void *arg, const struct hf_gc_runs *runs,
                                      struct hf_error *err)
{
    struct pass *pass = arg;
    struct hf_gc_store *store = &runs->target->store;
    struct hf_gc_purge one = pass->request;
    const json_t *due = json_object_get(pass->due, runs->folder);
    enum hf_status status = HF_OK;

    one.uri = runs->target->uri;
    if (one.mode == HF_GC_PERFORM) {
        hf_pins_forget_killed_runs(store);
        if (due == NULL)
            return HF_OK;
        if (json_is_true(due))
            status = hf_gc_store_open(store, err);
        else
            one.mode = HF_GC_COUNT;
    }
    if (status == HF_OK)
        status = hf_gc_history_purge(store, &one, err);
    hf_gc_store_close(store); /* `prune` takes the lock again for its run */
    if (one.plans + one.files + one.needed.count + one.unknown.count > 0 ||
        one.elsewhere.status != HF_OK)
        json_object_set_new_nocheck(pass->due, runs->folder,
                                    json_boolean(one.plans + one.files > 0));
    add_held(&pass->sum.needed, &one.needed);
    add_held(&pass->sum.unknown, &one.unknown);
    if (pass->sum.not_checked[0] == '\0')
        memcpy(pass->sum.not_checked, one.not_checked, sizeof one.not_checked);
    pass->sum.has_ended_store |= one.has_ended_store;
    if (pass->sum.elsewhere.status == HF_OK)
        pass->sum.elsewhere = one.elsewhere;
    if (one.mode == pass->request.mode) {
        pass->sum.plans += one.plans;
        pass->sum.files += one.files;
        pass->sum.bytes += one.bytes;
    }
    return status;
}

struct loading {
    struct hf_cli *cli;
    bool was_loaded;
};

static enum hf_status load_roots(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct loading *loading = arg;
    enum hf_status status = hf_cli_roots_load_for_purge(loading->cli, out);

    (void)err;
    if (status != HF_OK || out->incomplete.status != HF_OK || loading->was_loaded)
        return status;
    loading->was_loaded = true;
    hf_cli_check_unrelated(loading->cli, out);
    if (out->not_checked[0] != '\0')
        hf_cli_warn("not checked: %s", out->not_checked);
    return status;
}

struct hf_gc_purging {
    struct loading loading;
    struct hf_roots_loader roots;
    struct hf_gc_runs runs;
    json_t *nested;
    struct hf_gc_evidence evidence;
    struct hf_known_fallbacks *fallbacks;
    struct pass pass;
};

/* Few runs have HA files, so the daemon is asked only for those. */
static enum hf_status get_fallbacks(void *arg, struct hf_fallbacks **out, struct hf_error *err)
{
    struct hf_gc_purging *p = arg;
    struct hf_known_fallbacks *loaded = NULL;
    struct hf_roots roots = {0};
    enum hf_status status = HF_OK;

    if (p->fallbacks == NULL) {
        status = load_roots(&p->loading, &roots, err);
        if (status == HF_OK)
            status =
                hf_known_fallbacks_load(p->loading.cli, p->runs.target->uri, &roots, &loaded, err);
        hf_roots_release(&roots);
        if (status == HF_OK)
            p->fallbacks = loaded;
        else
            hf_known_fallbacks_free(loaded);
    }
    *out = status == HF_OK ? &p->fallbacks->is : NULL;
    return status;
}

static enum hf_status count(struct hf_gc_purging *p, struct hf_cli_number older_than,
                            struct hf_error *err)
{
    struct hf_cli *cli = p->loading.cli;
    const struct hf_gc_runs *runs = &p->runs;
    struct hf_gc_evidence *evidence = &p->evidence;
    bool has_source = hf_cli_daemon_is_source(cli) || hf_cli_stock_ha_is_source(cli);

    p->roots = (struct hf_roots_loader){load_roots, &p->loading};
    p->pass = (struct pass){
        .request = {.id = runs->id,
                    .job = runs->job,
                    .sources = {.roots = &p->roots,
                                .storages = &evidence->storages,
                                .cache = evidence->cache,
                                .registrations = hf_gc_registrations(cli)},
                    .is_unclaimed = cli->opt.unclaimed,
                    .get_fallbacks = hf_cli_daemon_is_source(cli) ? get_fallbacks : NULL,
                    .fallbacks_arg = p,
                    .ended_store = cli->opt.ended_store,
                    .mode = HF_GC_COUNT,
                    .now_ms = hf_clock_wall_ms(),
                    .older_ms = hf_cli_number_or(older_than, HF_CLI_PURGE_MS)},
        .due = json_object()};
    if (runs->id != NULL && !older_than.given)
        p->pass.request.now_ms = UINT64_MAX; /* any age */
    enum hf_status status = hf_gc_runs_each(cli, runs, p->nested, purge_directory, &p->pass, err);
    if (status != HF_OK)
        return status;
    if (p->pass.sum.files > 0 && !has_source && !cli->opt.no_ha)
        hf_cli_warn(
            "not checked: whether a job needs a file in the trash. To check that, name the "
            "HA services with --holdfast, --kubernetes or --zookeeper");
    if (cli->opt.ended_store != NULL && !p->pass.sum.has_ended_store)
        hf_cli_warn("--ended-store has no effect, because no selected run waits for the store %s",
                    cli->opt.ended_store);
    if (p->pass.sum.not_checked[0] != '\0')
        hf_cli_warn("not checked: %s", p->pass.sum.not_checked);
    return HF_OK;
}

enum hf_status hf_gc_purging_open(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                  const char *id, struct hf_cli_number older_than,
                                  struct hf_gc_purging **out, struct hf_error *err)
{
    struct hf_gc_purging *p = *out = hf_calloc(1, sizeof *p);

    if (p == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    p->loading.cli = cli;
    enum hf_status status = hf_gc_runs_open(cli, scope, id, &p->runs, err);
    if (status != HF_OK)
        return status;
    p->nested = id == NULL ? hf_gc_runs_find_nested(cli, scope) : NULL;
    status = hf_gc_evidence_open(cli, p->runs.target->uri, &p->evidence, err);
    return status == HF_OK ? count(p, older_than, err) : status;
}

enum hf_status hf_gc_purging_perform(struct hf_gc_purging *p, struct hf_error *err)
{
    p->pass = (struct pass){.request = p->pass.request, .due = p->pass.due};
    p->pass.request.mode = HF_GC_PERFORM;
    hf_known_fallbacks_free(p->fallbacks); /* the confirmation can take long */
    p->fallbacks = NULL;
    return hf_gc_runs_each(p->loading.cli, &p->runs, p->nested, purge_directory, &p->pass, err);
}

const struct hf_gc_purge *hf_gc_purging_sum(const struct hf_gc_purging *p)
{
    return &p->pass.sum;
}

int hf_gc_purging_end(const struct hf_gc_purging *p)
{
    return report_held(p->loading.cli, &p->runs, &p->pass.sum);
}

void hf_gc_purging_close(struct hf_gc_purging *p)
{
    if (p == NULL)
        return;
    json_decref(p->pass.due);
    json_decref(p->nested);
    hf_known_fallbacks_free(p->fallbacks);
    hf_gc_evidence_release(&p->evidence);
    hf_gc_target_free(p->runs.target);
    hf_free(p);
}

static int purge_runs(struct hf_cli *cli, struct hf_gc_purging *p)
{
    const struct hf_gc_purge *sum = &p->pass.sum;
    struct hf_error err = {0};
    char scope[HF_GC_FILES_PATH_MAX + 64];
    int code;

    snprintf(scope, sizeof scope, "the trash of %" PRIu64 " run%s of %s", sum->plans,
             sum->plans == 1 ? "" : "s", p->runs.folder);
    const struct hf_cli_change change = {.action = "Delete permanently",
                                         .count = sum->files,
                                         .unit = "file",
                                         .bytes = sum->bytes,
                                         .scope = scope};
    if (!hf_cli_confirm(cli, &change, &code)) {
        if (code == 0)
            hf_cli_print(cli->out,
                         "would permanently delete %" PRIu64 " file(s) of %" PRIu64 " run(s)\n",
                         sum->files, sum->plans);
        return code != 0 ? code : hf_gc_purging_end(p);
    }
    enum hf_status status = hf_gc_purging_perform(p, &err);
    if (status == HF_OK || sum->files > 0)
        print_result(cli, &p->runs, p->nested, &p->pass.request, sum);
    return status != HF_OK ? hf_cli_end(status, &err) : hf_gc_purging_end(p);
}

static int run_gc_purge(struct hf_cli *cli)
{
    const char *id = hf_gc_run_argument(cli);
    struct hf_error err = {0};
    struct hf_gc_scope scope;
    struct hf_gc_purging *p = NULL;

    enum hf_status status = id != NULL ? hf_gc_scope_take(cli, 0, &scope, &err)
                                       : hf_gc_scope_take_swept(cli, &scope, &err);
    if (status == HF_OK)
        status = hf_gc_check_ended_store(cli, &err);
    if (status == HF_OK && scope.cluster != NULL)
        status = take_cluster(cli, &scope, &err);
    else if (status == HF_OK)
        status = hf_gc_check_namespace(cli, false, &err);
    if (status == HF_OK)
        status = hf_gc_purging_open(cli, &scope, id, cli->opt.older_than, &p, &err);
    int code = status == HF_OK ? purge_runs(cli, p) : hf_cli_end(status, &err);
    hf_gc_purging_close(p);
    return code;
}

const struct hf_cli_command hf_command_gc_purge = {
    .name = "gc purge",
    .args = "[ID|DIR|CLUSTER] [JOB]",
    .summary = "Permanently delete the files that GC runs moved to the trash",
    .description =
        "Purges one run, the runs of one job, or all runs at any depth below a directory. Shows "
        "the number and size of the files before it asks for confirmation. This cannot be undone. "
        "A run is kept while a job on a named HA service needs a file in its trash, or may need "
        "one. The files of `clusters delete --with-files` are kept while that deletion can be "
        "undone.",
    .run = run_gc_purge,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE
    "holdfast namespace all-namespaces storage unrelated config state-dir job-folder folder "
    "ha-folder unclaimed ended-store "
    "older-than",
    .changes = true,
    .confirms = true,
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_DIRECTORY,
    .rules =
        {HF_CLI_HA_SOURCE_RULES,
         {"all-namespaces", .needs = "kubernetes kubeconfig context"},
         {"folder", .excludes = "ha-folder"},
         {"job-folder",
          .help = "the checkpoint directory of one job; runs of other jobs are excluded"},
         {"ha-folder",
          .help = "the high-availability.storageDir directory of `gc run --ha-folder`"},
         {"unclaimed",
          .help = "confirm that no job waits to start from a snapshot in the trash, needs the "
                  "restore path of an ended job, or is recorded in an unreadable directory"},
         {"ended-store", .help = "a metadata store that is lost or out of use, whose deletions of "
                                 "clusters no longer keep their files"},
         {"older-than",
          .help =
              "purge only runs that are older than this (default: 7d, or any age if ID is given)"}},
    .examples = {{"gc purge /checkpoints", "Purge the runs of all jobs that are older than 7 days"},
                 {"gc purge 20261223T171500Z-04d2", "Purge one run now"}},
    .exits = {{4, "the run, cluster, job or directory does not exist"},
              {5,
               "another run holds the lock, a job needs a file in the trash, or a cluster's "
               "deletion can still be undone"},
              {8,
               "a named HA service, or a checkpoint that may reference a file in the trash, cannot "
               "be read, an unlisted job or a YARN application may be about to restore one, or a "
               "cluster's deletion on an unnamed daemon may still be undone"}},
};
