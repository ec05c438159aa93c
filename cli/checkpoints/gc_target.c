/* Finds a job for `gc` and `checkpoints`: its directories, its state, and how old a file has to be.
 *
 *   CLUSTER JOB                 the daemon knows the directory, the state and the discards
 *   CLUSTER JOB --zookeeper …   Flink's own HA metadata knows the directory and the state
 *   --job-folder DIR            only the directory is known
 *
 * In every form, the roots of all named sources decide which files are needed. They are loaded
 * before the directories are listed: a checkpoint that the roots lack is then newer than the roots,
 * and its files are young or referenced by an older checkpoint. */
#include "base/memory.h"
#include "base/uri.h"
#include "cli/checkpoints/gc.h"
#include "cli/checkpoints/job_owner.h"
#include "cli/common/client.h"
#include "cli/common/ha_sources.h"
#include "cli/common/installation.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/settings.h"
#include "maintenance/sources/ha_roots.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Milliseconds. */
enum { MINUTE = 60 * 1000, HOUR = 60 * MINUTE };

/* Only a bucket needs settings and the state folder; a mounted folder works
 * without either. */
enum hf_status hf_gc_add_root(struct hf_cli *cli, struct hf_gc_target *target, const char *uri,
                              struct hf_error *err)
{
    char local[HF_GC_FILES_PATH_MAX] = "";
    hf_auto_free struct hf_config *config = NULL;

    if (hf_uri_is_remote(uri) &&
        (hf_cli_state_dir(cli, local, err) != HF_OK || hf_cli_config(cli, &config, err) != HF_OK))
        return err->status;
    return hf_gc_target_root(target, uri, config, local, err);
}

enum hf_status hf_gc_add_checkpoint(struct hf_cli *cli, struct hf_gc_target *target,
                                    const char *uri, char out_folder[HF_GC_FILES_PATH_MAX],
                                    struct hf_error *err)
{
    char parent[HF_GC_FILES_PATH_MAX];
    size_t size = hf_path_size(uri, 0);

    /* Flink takes a checkpoint's folder and the file in it, and so do we. */
    if (size > 10 && strncmp(uri + size - 10, "/_metadata", 10) == 0)
        size -= 10;
    const char *name = memrchr(uri, '/', size);
    if (name == NULL || size >= sizeof parent)
        return hf_error_set(err, HF_INVALID, "'%s' is not a checkpoint directory", uri);
    snprintf(parent, sizeof parent, "%.*s", (int)(name - uri), uri);
    enum hf_status status = hf_gc_add_root(cli, target, parent, err);
    if (status != HF_OK)
        return status;
    int n = snprintf(out_folder, HF_GC_FILES_PATH_MAX, "%s%.*s", target->roots[0],
                     (int)(size - (size_t)(name - uri)), name);
    if (n < 0 || n >= HF_GC_FILES_PATH_MAX)
        return hf_error_set(err, HF_INVALID, "'%.200s…' is too long", uri);
    return HF_OK;
}

enum hf_status hf_gc_folder_of_cluster(struct hf_cli *cli, const char *cluster, const char *remedy,
                                       char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    json_auto_t *answer = NULL;
    enum hf_status status = hf_cli_get_cluster(cli, cluster, &answer, err);

    if (status != HF_OK)
        return status;
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s", hf_cli_text(answer, "checkpoint_dir", ""));
    return out[0] != '\0'
               ? HF_OK
               : hf_error_set(err, HF_NOT_FOUND,
                              "the cluster has not registered a checkpoint directory%s", remedy);
}

/* Updates `directory` and *is_shared with each entry that shows where the job writes. A restored
 * snapshot, which has no completion time, counts only in a directory with the job's ID. */
static void directory_from_entries(const json_t *entries, const char *job,
                                   char directory[HF_GC_FILES_PATH_MAX], bool *is_shared)
{
    const json_t *entry;
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        const char *pointer = hf_cli_text(entry, "pointer", "");
        const char *name = strrchr(pointer, '/');
        const char *owner = hf_gc_job_in(pointer);
        bool is_own = owner != NULL && memcmp(owner, job, HF_GC_JOB_SIZE) == 0;
        bool is_written = owner == NULL && hf_json_int(entry, "completed_ms") != 0;
        uint64_t id;
        if ((is_own || is_written) && name != NULL &&
            hf_gc_chk_parse(HF_BYTES_OF_STRING(name + 1), &id)) {
            snprintf(directory, HF_GC_FILES_PATH_MAX, "%.*s", (int)(name - pointer), pointer);
            *is_shared = !is_own;
        }
    }
}

/* `about` and `lists` are the daemon's responses for the cluster and for the job's checkpoints. */
static enum hf_status directory_of_job(const json_t *about, const json_t *lists, const char *job,
                                       char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    const char *registered = hf_cli_text(about, "checkpoint_dir", "");
    bool is_shared = false;

    out[0] = '\0';
    directory_from_entries(json_object_get(lists, "discards"), job, out, &is_shared);
    directory_from_entries(json_object_get(lists, "checkpoints"), job, out, &is_shared);
    if (is_shared)
        return hf_error_set(err, HF_INVALID,
                            "the job has no directory of its own: it writes to %.300s with "
                            "execution.checkpointing.create-subdir: false. The owner of a file "
                            "there is unknown, so nothing is deleted",
                            out);
    if (out[0] != '\0')
        return HF_OK;
    if (registered[0] == '\0')
        return hf_error_set(err, HF_NOT_FOUND,
                            "the cluster has not registered a checkpoint directory, and the job "
                            "retains no checkpoint in its own directory; use --job-folder");
    return hf_gc_path_in(out, err, registered, job);
}

enum hf_status hf_gc_folder_of_job(struct hf_cli *cli, const char *cluster, const char *job,
                                   char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    json_auto_t *about = NULL;
    json_auto_t *known = NULL;
    json_auto_t *lists = NULL;

    enum hf_status status = hf_cli_get_cluster(cli, cluster, &about, err);
    if (status == HF_OK)
        status = hf_gc_get_job(cli, cluster, job, &known, err);
    if (status == HF_OK && hf_cli_cluster_path(cli, cluster, path, sizeof path))
        status = hf_cli_get_at(cli, &lists, err, "%s/jobs/%s/checkpoints", path, job);
    return status == HF_OK ? directory_of_job(about, lists, job, out, err) : status;
}

const char *hf_gc_job_in(const char *path)
{
    const char *name = strrchr(path, '/');

    return name != NULL && name - path >= 33 && name[-33] == '/' &&
                   hf_gc_job_is_valid((struct hf_bytes){(const uint8_t *)name - 32, 32})
               ? name - 32
               : NULL;
}

/* ---------------------------------------------------------------------------- roots */

enum hf_status hf_gc_evidence_open(struct hf_cli *cli, const char *directory,
                                   struct hf_gc_evidence *evidence, struct hf_error *err)
{
    if (evidence->config == NULL && hf_cli_config(cli, &evidence->config, err) != HF_OK)
        return err->status;
    if (evidence->config == NULL && hf_uri_is_remote(directory)) {
        /* As for the directory itself, the defaults take credentials from the environment. */
        evidence->config = hf_calloc(1, sizeof *evidence->config);
        if (evidence->config == NULL)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
        hf_config_init(evidence->config);
    }
    evidence->storages.config = evidence->config;
    if (evidence->cache == NULL)
        evidence->cache = hf_reference_cache_new();
    if (evidence->stored == NULL)
        evidence->stored = hf_stored_roots_new(
            &(struct hf_stored_options){.storages = &evidence->storages,
                                        .cache = evidence->cache,
                                        .registrations = hf_gc_registrations(cli),
                                        .is_shared = evidence->is_shared});
    return evidence->stored != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

enum hf_status hf_gc_evidence_load(struct hf_cli *cli, const char *directory,
                                   struct hf_gc_evidence *evidence, struct hf_error *err)
{
    const struct hf_roots_loader loader = hf_cli_roots_loader(cli);

    hf_roots_release(&evidence->roots);
    enum hf_status status = hf_gc_evidence_open(cli, directory, evidence, err);
    if (status == HF_OK)
        status = loader.load(loader.arg, &evidence->roots, err);
    if (status == HF_OK && evidence->roots.incomplete.status != HF_OK) {
        *err = evidence->roots.incomplete;
        status = err->status;
    }
    if (status == HF_OK) {
        hf_cli_check_unrelated(cli, &evidence->roots);
        hf_stored_roots_forget(evidence->stored);
        hf_stored_roots_explain(evidence->stored, &evidence->roots);
    }
    evidence->is_loaded = status == HF_OK;
    return status;
}

void hf_gc_evidence_release(struct hf_gc_evidence *evidence)
{
    hf_roots_release(&evidence->roots);
    hf_stored_roots_free(evidence->stored);
    hf_files_by_uri_release(&evidence->storages);
    hf_reference_cache_free(evidence->cache);
    hf_free(evidence->config);
    *evidence = (struct hf_gc_evidence){.is_loaded = false};
}

/* What a source says about the job that the command names. */
struct owner {
    const char *source; /* NULL: no job is named */
    char cluster[HF_CLI_PATH_MAX];
    char registered[HF_GC_FILES_PATH_MAX];
    json_t *lists; /* the daemon's response that contains the discards */
    /* Roots that the loader may not show: the job's borrowers, for a client that may not see all
     * clusters; or those of a NAMESPACE/CLUSTER outside the namespace that the options name. */
    struct hf_roots roots;
};

/* ---------------------------------------------------------------------------- the daemon */

/* Queries the directory, the time of the last restart, the job's state and its discards. The state
 * of a job without a graph is unknown. */
static enum hf_status ask_daemon(struct hf_cli *cli, struct hf_gc_target *target,
                                 const char *cluster, const char *job, struct owner *owner,
                                 struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    struct hf_gc_settings *s = &target->sweep.settings;
    json_auto_t *about = NULL;
    json_auto_t *leader = NULL;
    json_auto_t *known = NULL;
    const json_t *entry;
    size_t i;

    if (!hf_cli_cluster_path(cli, cluster, path, sizeof path))
        return hf_error_set(err, HF_INVALID,
                            "'%s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER",
                            cluster);
    enum hf_status status = hf_cli_get(cli, path, &about, err);
    if (status != HF_OK)
        return status;
    owner->source = "holdfast";
    snprintf(owner->cluster, sizeof owner->cluster, "%s/%s", hf_cli_text(about, "namespace", ""),
             hf_cli_text(about, "cluster", ""));
    /* All tasks were restarted after the present JobManager was granted the leadership, so no
     * TaskManager still appends to a file that is older. */
    status = hf_cli_leader_of(cli, path, &leader, err);
    if (leader != NULL)
        s->restarted_ms = (uint64_t)hf_json_int(leader, "granted_ms");
    if (status == HF_OK)
        status = hf_gc_get_job(cli, cluster, job, &known, err);
    if (status != HF_OK)
        return status;
    const char *state = hf_cli_text(known, "state", "");
    s->state = strcmp(state, "ended") == 0      ? HF_GC_ENDED
               : strcmp(state, "no graph") == 0 ? HF_GC_UNKNOWN
                                                : HF_GC_RUNNING;
    status = hf_cli_get_at(cli, &owner->lists, err, "%s/jobs/%s/checkpoints", path, job);
    if (status != HF_OK)
        return status;
    struct hf_error why = {0};
    if (directory_of_job(about, owner->lists, job, owner->registered, &why) != HF_OK) {
        owner->registered[0] = '\0';
        if (target->sweep.root_count == 0)
            return hf_error_set(err, why.status, "%s", why.text);
    } else if (target->sweep.root_count == 0) {
        status = hf_gc_add_root(cli, target, owner->registered, err);
    }
    json_array_foreach(json_object_get(owner->lists, "borrowers"), i, entry)
    {
        const char *uri = hf_cli_text(entry, "folder", "");
        hf_roots_add(&owner->roots,
                     &(struct hf_root){
                         .kind = HF_ROOT_BORROWER, .uri = uri, .source = "holdfast", .job = job});
    }
    return status;
}

/* Checkpoints whose deletion Flink has begun and not reported as finished. */
static enum hf_status take_discards(struct hf_gc_target *target, const json_t *lists,
                                    struct hf_error *err)
{
    enum hf_status status = HF_OK;
    const json_t *entry;
    size_t i;

    json_array_foreach(json_object_get(lists, "discards"), i, entry)
    {
        const char *time = hf_json_int(entry, "completed_ms") != 0 ? "completed_ms" : "started_ms";
        struct hf_gc_discard discard = {.uri = hf_cli_text(entry, "pointer", ""),
                                        .written_by_ms = (uint64_t)hf_json_int(entry, time)};
        if (status == HF_OK)
            status = hf_gc_target_add_discard(target, &discard, err);
    }
    return status;
}

/* ---------------------------------------------------------------------------- unmodified Flink */

/* The job's directory is the parent of its newest checkpoint "…/<job id>/chk-N". A savepoint or a
 * checkpoint of another job does not show it. */
static enum hf_status take_directory(struct hf_cli *cli, struct hf_gc_target *target,
                                     const struct hf_evidence *e, const char *job,
                                     struct owner *owner, struct hf_error *err)
{
    uint64_t newest = 0;

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *row = &e->rows_pointer[i];
        if (strcmp(row->job, job) != 0 || row->kind != HF_EV_CHECKPOINT)
            continue;
        if (row->external[0] == '\0')
            return hf_error_set(
                err, HF_UNAVAILABLE,
                "checkpoint %" PRIu64
                " is retained, but %s cannot be read, so the files that it references are unknown",
                row->checkpoint, row->path);
        const char *own = hf_gc_job_in(row->external);
        if (own == NULL || memcmp(own, job, HF_GC_JOB_SIZE) != 0 || row->checkpoint < newest)
            continue;
        newest = row->checkpoint;
        snprintf(owner->registered, sizeof owner->registered, "%.*s",
                 (int)(own + HF_GC_JOB_SIZE - row->external), row->external);
    }
    if (target->sweep.root_count > 0)
        return HF_OK;
    if (owner->registered[0] == '\0')
        return hf_error_set(err, HF_NOT_FOUND,
                            "the job retains no checkpoint in its own directory; use --job-folder");
    return hf_gc_add_root(cli, target, owner->registered, err);
}

static void take_owner(struct owner *owner, const struct hf_evidence *e)
{
    struct hf_evidence *only = (struct hf_evidence *)(uintptr_t)e;
    const struct hf_observation observation = {.clusters = &only, .count = 1};
    const char *namespace_ = e->cluster.namespace_;

    owner->source = e->cluster.backend == HF_EV_ZOOKEEPER ? "zookeeper" : "kubernetes";
    snprintf(owner->cluster, sizeof owner->cluster, "%s%s%s", namespace_,
             namespace_[0] != '\0' ? "/" : "", e->cluster.id);
    hf_observation_add_roots(&observation, &owner->roots);
}

static void take_state(struct hf_gc_settings *s, const struct hf_evidence *e, const char *job)
{
    /* With a job graph, a JobManager runs the job or the next one will. */
    for (size_t i = 0; i < e->count_pointer; i++) {
        if (strcmp(e->rows_pointer[i].job, job) == 0 && e->rows_pointer[i].kind != HF_EV_CHECKPOINT)
            s->state = HF_GC_RUNNING;
    }
    for (size_t i = 0; i < e->count_leader; i++) {
        if (e->rows_leader[i].acquired_ms > s->restarted_ms)
            s->restarted_ms = e->rows_leader[i].acquired_ms;
    }
}

/* The cluster's HA metadata has to be understood completely: an object that was skipped might be
 * the job's graph. */
static enum hf_status ask_sources(struct hf_cli *cli, struct hf_gc_target *target,
                                  const char *cluster, const char *job, struct owner *owner,
                                  struct hf_error *err)
{
    struct hf_ha_sources *sources = NULL;
    const struct hf_evidence *e = NULL;

    enum hf_status status = hf_ha_sources_observe(cli, cluster, &sources, &e, err);
    if (status == HF_OK && (e->incomplete != HF_OK || !hf_evidence_knows(e, HF_EV_DOMAIN_OBJECTS) ||
                            !hf_evidence_knows(e, HF_EV_DOMAIN_ENTRIES)))
        status = hf_error_set(err, HF_UNAVAILABLE,
                              "part of the HA metadata of %s cannot be read or parsed%s%s", cluster,
                              e->count_failure > 0 ? ": " : "",
                              e->count_failure > 0 ? e->rows_failure[0].why : "");
    if (status == HF_OK) {
        take_owner(owner, e);
        take_state(&target->sweep.settings, e, job);
        status = take_directory(cli, target, e, job, owner, err);
    }
    hf_ha_sources_close(sources);
    return status;
}

/* ---------------------------------------------------------------------------- options */

uint64_t hf_gc_min_age(const struct hf_cli *cli, uint64_t fallback_ms)
{
    const struct hf_cli_options *opt = &cli->opt;

    if (!opt->min_age.given && !opt->older_than.given)
        return fallback_ms;
    return opt->min_age.value > opt->older_than.value ? opt->min_age.value : opt->older_than.value;
}

/* Evidence that a job writes to the directory outranks --ended. */
enum hf_status hf_gc_take_ended(const struct hf_cli *cli, struct hf_gc_target *target,
                                struct hf_error *err)
{
    if (!cli->opt.ended)
        return HF_OK;
    if (target->writer[0] != '\0')
        return hf_error_set(err, HF_CONFLICT, "--ended: %.300s is still running in this directory",
                            target->writer);
    if (target->sweep.settings.state == HF_GC_RUNNING)
        return hf_error_set(err, HF_CONFLICT, "--ended: the job is still running");
    target->sweep.settings.state = HF_GC_ENDED;
    target->is_declared_ended = true;
    return HF_OK;
}

/* The minimum age is an hour, or a day if neither the named job's source nor --ended gives the
 * job's state. TaskManagers' files need seven times that, because a checkpoint may reference them
 * hours after they were written. */
static void take_times(const struct hf_cli *cli, struct hf_gc_settings *s)
{
    /* The storage's clock decides about ages. It may differ from this one by as much as min_age
     * allows for. */
    s->now_ms = hf_clock_wall_ms();
    s->min_age_ms =
        hf_gc_min_age(cli, s->state == HF_GC_UNKNOWN && !cli->opt.ended ? 24 * HOUR : HOUR);
    s->task_owned_age_ms = 7 * s->min_age_ms;
}

/* For take_unlisted, while it lists the folder. */
struct unlisted {
    struct hf_gc_target *target;
    struct hf_error *err;
};

/* Discards chk-N if it is complete, older than the newest listed checkpoint, old enough, and not
 * needed by any root. */
static enum hf_status on_unlisted(void *arg, const struct hf_gc_entry *entry)
{
    struct unlisted *unlisted = arg;
    struct hf_gc_target *t = unlisted->target;
    const struct hf_gc_settings *s = &t->sweep.settings;
    char path[HF_GC_FILES_PATH_MAX + 64];
    struct hf_gc_entry metadata;
    uint64_t id;

    if (entry->kind != HF_GC_DIRECTORY || !hf_gc_chk_parse(HF_BYTES_OF_STRING(entry->path), &id) ||
        id >= t->newest_listed)
        return HF_OK;
    snprintf(path, sizeof path, "%s/%s/_metadata", t->roots[0], entry->path);
    enum hf_status status =
        t->sweep.files->ops->stat(t->sweep.files, path, &metadata, unlisted->err);
    if (status != HF_OK || metadata.modified_ms + s->min_age_ms > s->begun_ms)
        return status == HF_NOT_FOUND ? HF_OK : status;
    hf_gc_path_in(path, NULL, t->uri, entry->path);
    struct hf_gc_discard discard = {.uri = path, .written_by_ms = s->begun_ms - s->min_age_ms};
    return hf_gc_target_add_discard(t, &discard, unlisted->err);
}

/* --unlisted: complete checkpoints that the daemon does not list. Their
 * JobManager was killed between writing _metadata and the acknowledgement; or a
 * person kept them of an earlier life of the job. Both look the same, so only a
 * person can order it. */
static enum hf_status take_unlisted(struct hf_gc_target *target, struct hf_error *err)
{
    struct unlisted unlisted = {target, err};

    if (!target->managed || target->sweep.settings.state != HF_GC_RUNNING ||
        target->newest_listed == 0)
        return hf_error_set(err, HF_INVALID,
                            "--unlisted requires a running job whose checkpoints the daemon lists");
    return target->sweep.files->ops->list(target->sweep.files, target->roots[0], false, on_unlisted,
                                          &unlisted, err);
}

enum hf_status hf_gc_add_changelog(struct hf_cli *cli, struct hf_gc_target *target,
                                   struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < cli->opt.changelog_folder.count; i++)
        status = hf_gc_add_root(cli, target, cli->opt.changelog_folder.at[i], err);
    return status;
}

/* A directory on the command line replaces the one that the cluster has registered, which may be
 * mounted elsewhere. */
static enum hf_status find_directories(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                       struct hf_gc_target *target, struct owner *owner,
                                       struct hf_error *err)
{
    struct hf_gc_entry entry;
    enum hf_status status = HF_OK;

    if (scope->job_folder != NULL)
        status = hf_gc_add_root(cli, target, scope->job_folder, err);
    if (status == HF_OK && hf_ha_sources_given(cli) && scope->job != NULL)
        status = ask_sources(cli, target, scope->cluster, scope->job, owner, err);
    else if (status == HF_OK && scope->job != NULL)
        status = ask_daemon(cli, target, scope->cluster, scope->job, owner, err);
    else if (status == HF_OK && (scope->cluster != NULL || target->sweep.root_count == 0))
        status = hf_error_set(err, HF_INVALID,
                              "specify one job: CLUSTER JOB, or the job's checkpoint directory");
    if (status == HF_OK)
        status = target->sweep.files->ops->stat(target->sweep.files, target->roots[0], &entry, err);
    if (status == HF_OK)
        status = hf_gc_add_changelog(cli, target, err);
    for (size_t i = 0; status == HF_OK && i < cli->opt.also.count; i++)
        status = hf_gc_target_also(target, cli->opt.also.at[i], err);
    return status;
}

static bool has_root(const struct hf_roots *roots, const struct hf_root *root)
{
    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *other = &roots->at[i];
        if (other->kind == root->kind && strcmp(other->cluster, root->cluster) == 0 &&
            strcmp(other->job, root->job) == 0 &&
            (root->kind != HF_ROOT_BORROWER || strcmp(other->uri, root->uri) == 0))
            return true;
    }
    return false;
}

/* The loaded roots are the more recent ones, so a job that they contain is left as it is. */
static void add_missing(struct hf_roots *roots, const struct hf_roots *more)
{
    const size_t loaded = roots->count;

    for (size_t i = 0; i < more->count; i++) {
        if (!has_root(&(struct hf_roots){.at = roots->at, .count = loaded}, &more->at[i]))
            hf_roots_add(roots, &more->at[i]);
    }
    if (more->incomplete.status != HF_OK)
        hf_roots_fail(roots, more->incomplete.status, "%s", more->incomplete.text);
}

static bool has_had_job(struct hf_cli *cli, const json_t *cluster, const char *job)
{
    char path[HF_GC_FILES_PATH_MAX];
    char name[HF_CLI_PATH_MAX];
    json_auto_t *known = NULL;
    struct hf_error ignored;

    snprintf(name, sizeof name, "%s/%s", hf_cli_text(cluster, "namespace", ""),
             hf_cli_text(cluster, "cluster", ""));
    return hf_cli_cluster_path(cli, name, path, sizeof path) &&
           hf_cli_get_at(cli, &known, &ignored, "%s/jobs/%s", path, job) != HF_NOT_FOUND;
}

struct visiting {
    hf_registration_visit visit;
    void *arg;
};

static void on_storage_root(void *arg, const char *uri)
{
    const struct visiting *visiting = arg;

    visiting->visit(visiting->arg, uri, true);
}

static enum hf_status each_registration(void *arg, const char *job, hf_registration_visit visit,
                                        void *visit_arg, struct hf_error *err)
{
    struct hf_cli *cli = arg;
    json_auto_t *answer = NULL;
    const json_t *cluster;
    size_t i;

    if (job == NULL)
        hf_installation_each_root(cli, on_storage_root, &(struct visiting){visit, visit_arg});
    enum hf_status status =
        hf_cli_daemon_is_source(cli) ? hf_cli_get_all(cli, "/v1/clusters", &answer, err) : HF_OK;
    json_array_foreach(json_object_get(answer, "clusters"), i, cluster)
    {
        const char *directory = hf_cli_text(cluster, "checkpoint_dir", "");
        if (directory[0] != '\0')
            visit(visit_arg, directory, job != NULL && has_had_job(cli, cluster, job));
    }
    return status;
}

struct hf_registrations hf_gc_registrations(struct hf_cli *cli)
{
    return (struct hf_registrations){each_registration, cli};
}

static enum hf_status fill(struct hf_cli *cli, const struct hf_gc_scope *scope,
                           struct hf_gc_evidence *evidence, struct hf_gc_target *target,
                           const struct owner *owner, struct hf_error *err)
{
    const struct hf_gc_target_facts facts = {
        .roots = &evidence->roots,
        .source = owner->source,
        .cluster = owner->source != NULL ? owner->cluster : NULL,
        .job = scope->job,
        .registered_uri = owner->registered[0] != '\0' ? owner->registered : NULL,
        .is_unclaimed = cli->opt.unclaimed,
        .stored = evidence->stored,
        .registrations = hf_gc_registrations(cli),
        .storages = &evidence->storages,
        .cache = evidence->cache,
    };

    add_missing(&evidence->roots, &owner->roots);
    if (scope->job != NULL && hf_ha_sources_given(cli) &&
        hf_gc_check_owner(&evidence->roots, owner->cluster, scope->job, err) != HF_OK)
        return err->status;
    target->managed = owner->source != NULL;
    take_times(cli, &target->sweep.settings);
    enum hf_status status = hf_gc_target_fill(target, &facts, err);
    if (status == HF_CONFLICT && target->shared_with[0] != '\0')
        return hf_error_wrap(err, status, "cluster %.200s", target->shared_with);
    return status == HF_OK ? take_discards(target, owner->lists, err) : status;
}

struct hf_gc_target *hf_gc_find(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                struct hf_gc_evidence *evidence, struct hf_error *err)
{
    struct hf_gc_target *target = hf_gc_target_new();
    struct owner owner = {.source = NULL};

    if (target == NULL) {
        hf_error_set(err, HF_NO_MEMORY, "out of memory");
        return NULL;
    }
    enum hf_status status = find_directories(cli, scope, target, &owner, err);
    if (status == HF_OK && !evidence->is_loaded)
        status = hf_gc_evidence_load(cli, target->uri, evidence, err);
    if (status == HF_OK)
        status = fill(cli, scope, evidence, target, &owner, err);
    json_decref(owner.lists);
    hf_roots_release(&owner.roots);
    if (status == HF_OK)
        status = hf_gc_take_ended(cli, target, err);
    if (status == HF_OK && cli->opt.unlisted)
        status = take_unlisted(target, err);
    if (status == HF_OK)
        status = hf_gc_target_ready(target, err);
    if (status == HF_OK)
        return target;
    hf_gc_target_free(target);
    err->status = status;
    return NULL;
}
