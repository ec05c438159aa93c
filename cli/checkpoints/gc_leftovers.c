/* The roots say which files in high-availability.storageDir are needed. This file adds what they do
 * not show: whether the sources are authoritative for a cluster's directory, and whether evidence
 * contradicts --ended-cluster or --sole. gc/sweep/storage_dir.h then judges each file. */
#include "cli/checkpoints/gc_leftovers.h"

#include "base/mutant.h"
#include "base/text.h"
#include "cli/checkpoints/gc.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "maintenance/inventory/run_records.h"
#include "maintenance/roots/hidden_clusters.h"

#include <string.h>

enum { HOUR = 60 * 60 * 1000 };

struct finding {
    struct hf_cli *cli;
    struct hf_gc_target *target;
    struct hf_storage_dir *dir;
    /* The last segments of the IDs of the clusters that have a root or a leader in a source. */
    struct hf_gc_refs known;
    /* The directory name of --ended-cluster, or NULL; and its NAMESPACE/CLUSTER, if given so. */
    const char *ended;
    const char *ended_name;
    struct hf_known_fallbacks *known_fallbacks;
    /* Owners that cannot be listed stop the command. */
    bool requires_owners;
};

static struct hf_bytes last_segment(const char *path)
{
    const char *slash = strrchr(path, '/');

    return HF_BYTES_OF_STRING(slash != NULL ? slash + 1 : path);
}

static enum hf_status take_leader(struct finding *f, const char *cluster)
{
    enum hf_status status =
        hf_storage_dir_cluster(f->dir, HF_BYTES_OF_STRING(cluster), true, false);

    return status == HF_OK ? hf_gc_refs_add(&f->known, last_segment(cluster)) : status;
}

/* HA metadata that was not understood may reference any file. A plan can still show that. */
static enum hf_status take_roots(struct finding *f, const struct hf_roots *roots,
                                 struct hf_error *err)
{
    enum hf_status status = roots->incomplete.status;

    if (status != HF_OK && (status != HF_FOREIGN || f->cli->command->changes))
        return hf_error_set(err, status, "%s", roots->incomplete.text);
    if (status != HF_OK) {
        hf_cli_warn("no file can be deleted: %s", roots->incomplete.text);
        status = hf_storage_dir_cluster(f->dir, HF_BYTES_OF_STRING(""), false, true);
    }
    if (roots->not_checked[0] != '\0')
        hf_cli_warn("not checked: %s", roots->not_checked);
    for (size_t i = 0; status == HF_OK && i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        const char *slash = strchr(root->cluster, '/');
        if (f->ended != NULL && hf_cluster_is_alias(root->cluster))
            return hf_error_set(err, HF_FORBIDDEN,
                                "a cluster that your access rule does not cover may be running in "
                                "the directory '%.100s'; for --ended-cluster, use a token for all "
                                "clusters",
                                f->ended);
        if (f->ended != NULL && f->ended_name != NULL && slash != NULL &&
            strcmp(slash + 1, f->ended) == 0 && strcmp(root->cluster, f->ended_name) != 0)
            return hf_error_set(
                err, HF_CONFLICT,
                "the directory '%.100s' may belong to the cluster %.200s instead of "
                "%.200s; to select the directory, use --ended-cluster %.100s",
                f->ended, root->cluster, f->ended_name, f->ended);
        status = hf_gc_refs_add(&f->known, last_segment(root->cluster));
        if (status == HF_OK && root->uri[0] != '\0')
            status = hf_storage_dir_name(f->dir, HF_BYTES_OF_STRING(root->uri));
        if (status == HF_OK && root->object[0] != '\0')
            status = hf_storage_dir_name(f->dir, HF_BYTES_OF_STRING(root->object));
        if (status == HF_OK && root->job[0] != '\0')
            status = hf_storage_dir_job(f->dir, HF_BYTES_OF_STRING(root->job));
    }
    return status;
}

/* ---------------------------------------------------------------------------- the daemon */

static enum hf_status on_newer_handle(void *arg, const struct hf_gc_entry *entry)
{
    const uint64_t *since_ms = arg;

    return hf_storage_dir_state_name(HF_BYTES_OF_STRING(entry->path)) > 0 &&
                   entry->modified_ms >= *since_ms
               ? HF_EXISTS
               : HF_OK;
}

/* The plugin writes no handle files, so one shows that the cluster has used another HA service. It
 * may have moved there, or have stayed there after an import, which also registers the cluster. */
static bool has_handle_since(const struct finding *f, const char *id, uint64_t since_ms)
{
    struct hf_gc_files *files = f->target->sweep.files;
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    return !HF_MUTANT(leftovers_trust_old_registration) &&
           (hf_gc_path(directory, &ignored, "%s/%s", f->target->roots[0], id) != HF_OK ||
            files->ops->list(files, directory, false, on_newer_handle, &since_ms, &ignored) !=
                HF_OK);
}

/* With --holdfast, a cluster's registration proves that the daemon is authoritative for the cluster's
 * directory in the registered storageDir. */
static enum hf_status take_registration(struct finding *f, const json_t *cluster)
{
    const char *id = hf_cli_text(cluster, "cluster", "");
    const char *storage = hf_cli_text(cluster, "storage_dir", "");
    bool has_leader = hf_cli_text(cluster, "holder", NULL) != NULL;
    char place[HF_GC_FILES_PATH_MAX];
    enum hf_status status = has_leader ? take_leader(f, id) : HF_OK;

    if (status == HF_OK)
        status = hf_storage_dir_activity(f->dir, HF_BYTES_OF_STRING(id),
                                         (uint64_t)hf_json_int(cluster, "registered_ms"));
    const bool is_here = storage[0] != '\0' &&
                         hf_gc_target_path(f->target, storage, place) != NULL &&
                         strcmp(place, f->target->roots[0]) == 0;
    if (status == HF_OK && f->cli->opt.holdfast && is_here &&
        !has_handle_since(f, id, has_leader ? (uint64_t)hf_json_int(cluster, "registered_ms") : 0))
        status = hf_storage_dir_prove(f->dir, HF_BYTES_OF_STRING(id));
    return status;
}

static enum hf_status take_run(struct finding *f, const json_t *run)
{
    return strcmp(hf_cli_text(run, "ha", ""), "holdfast") == 0
               ? hf_storage_dir_run(f->dir, HF_BYTES_OF_STRING(hf_cli_text(run, "cluster", "")),
                                    HF_BYTES_OF_STRING(hf_cli_text(run, "job_id", "")),
                                    hf_cli_text(run, "restored_from", ""),
                                    hf_run_record_last_ms(run))
               : HF_OK;
}

static enum hf_status take_daemon(struct finding *f, const struct hf_roots *roots,
                                  struct hf_error *err)
{
    const json_t *each;
    size_t i;

    enum hf_status status =
        hf_known_fallbacks_load(f->cli, f->cli->opt.ha_folder, roots, &f->known_fallbacks, err);
    if (status != HF_OK)
        return status;
    json_array_foreach(json_object_get(f->known_fallbacks->clusters, "clusters"), i, each)
    {
        if (status == HF_OK)
            status = take_registration(f, each);
    }
    json_array_foreach(json_object_get(f->known_fallbacks->runs, "runs"), i, each)
    {
        if (status == HF_OK)
            status = take_run(f, each);
    }
    return status;
}

/* ------------------------------------------------------------- evidence against the options */

static enum hf_status candidate_add(struct hf_observation *candidates, const char *id)
{
    const struct hf_ev_cluster cluster = {
        .namespace_ = "", .id = id, .backend = HF_EV_FILES, .observed_ms = hf_clock_wall_ms()};

    return hf_observation_get(candidates, &cluster) != NULL ? HF_OK : HF_NO_MEMORY;
}

static enum hf_status on_cluster_directory(void *arg, const struct hf_gc_entry *entry)
{
    return entry->kind == HF_GC_DIRECTORY ? candidate_add(arg, entry->path) : HF_OK;
}

/* Describes something that runs the cluster or would start it again. False: there is none. */
static bool owner_of(const struct hf_evidence *e, char *out, size_t size)
{
    if (e->count_resource > 0) {
        snprintf(out, size, "Flink resource %s/%s", e->rows_resource[0].namespace_,
                 e->rows_resource[0].name);
        return true;
    }
    for (size_t i = 0; i < e->count_workload; i++) {
        const struct hf_ev_workload *workload = &e->rows_workload[i];
        if (!workload->ended && workload->unread[0] == '\0') {
            snprintf(out, size, "workload %s/%s", workload->namespace_, workload->name);
            return true;
        }
    }
    for (size_t i = 0; i < e->count_pod; i++) {
        const struct hf_ev_pod *pod = &e->rows_pod[i];
        if (strcmp(pod->phase, "Succeeded") != 0 && strcmp(pod->phase, "Failed") != 0) {
            snprintf(out, size, "pod %s/%s", pod->namespace_, pod->name);
            return true;
        }
    }
    return false;
}

/* A cluster that uses another HA service has no HA ConfigMaps, so owners are searched by the names
 * of the directories. */
static enum hf_status take_owners(struct finding *f, const struct hf_orphans *orphans,
                                  struct hf_error *err)
{
    const char *ended = hf_text_or(f->ended, "");
    struct hf_gc_files *files = f->target->sweep.files;
    struct hf_observation candidates = {0};
    char owner[HF_ERROR_TEXT_MAX];

    enum hf_status status = ended[0] != '\0' ? candidate_add(&candidates, ended) : HF_OK;
    if (status == HF_OK && f->cli->opt.sole)
        status = files->ops->list(files, f->target->roots[0], false, on_cluster_directory,
                                  &candidates, err);
    if (status == HF_OK)
        hf_orphans_find_owners(orphans, &candidates);
    const struct hf_ev_failure *failure =
        candidates.count > 0 && candidates.clusters[0]->count_failure > 0
            ? &candidates.clusters[0]->rows_failure[0]
            : NULL;
    if (failure != NULL && f->requires_owners && !HF_MUTANT(leftovers_ignore_unread_owners))
        status = hf_error_set(err, HF_UNAVAILABLE,
                              "not checked: %.40s that may own a cluster (%.300s). Use credentials "
                              "that may list them, or omit %s",
                              failure->what, failure->why,
                              ended[0] != '\0' ? "--ended-cluster" : "--sole");
    else if (failure != NULL)
        hf_cli_warn("not checked: %s that may own a cluster: %s", failure->what, failure->why);
    if (candidates.skipped[0] != '\0')
        hf_cli_warn("not checked: %s", candidates.skipped);
    for (size_t i = 0; status == HF_OK && i < candidates.count; i++) {
        const char *id = candidates.clusters[i]->cluster.id;
        if (!owner_of(candidates.clusters[i], owner, sizeof owner))
            continue;
        if (strcmp(id, ended) == 0)
            status = hf_error_set(err, HF_CONFLICT,
                                  "cluster '%.100s' has not ended: %.200s owns it. Delete the "
                                  "owner first, or omit --ended-cluster",
                                  id, owner);
        else if (!hf_gc_refs_has(&f->known, last_segment(id)))
            status = hf_storage_dir_cluster(f->dir, HF_BYTES_OF_STRING(id), false, true);
    }
    hf_observation_release(&candidates);
    return status;
}

static enum hf_status take_observed(struct finding *f, const struct hf_orphans *orphans,
                                    struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < orphans->found.count; i++) {
        const struct hf_evidence *evidence = orphans->found.clusters[i];
        if (hf_verdict_may_run(evidence))
            status = take_leader(f, evidence->cluster.id);
    }
    if (status == HF_OK && orphans->settings.kubernetes && !HF_MUTANT(leftovers_ignore_owners))
        status = take_owners(f, orphans, err);
    return status;
}

/* --sole and --ended-cluster are the user's statement about the namespaces that may not be read. */
static enum hf_status take_all_namespaces(struct finding *f, struct hf_orphans *orphans,
                                          struct hf_error *err)
{
    orphans->settings.namespace_ = NULL;
    f->requires_owners = false;
    enum hf_status status = hf_orphans_observe(orphans, err);
    if (status == HF_FORBIDDEN)
        return HF_OK;
    return status == HF_OK ? take_observed(f, orphans, err) : status;
}

/* The selected namespace is read on its own, because its owners may be the only readable ones. */
static enum hf_status check_options(struct finding *f, struct hf_error *err)
{
    struct hf_ha_sources *sources = NULL;
    enum hf_status status = hf_ha_sources_observe(f->cli, NULL, &sources, NULL, err);

    f->requires_owners = f->cli->command->changes;
    if (status == HF_OK) {
        sources->orphans.settings.owner_kinds =
            f->requires_owners ? HF_OWNERS_FOR_DELETION : HF_OWNERS_FOR_REPORT;
        status = take_observed(f, &sources->orphans, err);
    }
    if (status == HF_OK && sources->settings.kubernetes && sources->settings.file_count == 0 &&
        sources->orphans.settings.namespace_ != NULL)
        status = take_all_namespaces(f, &sources->orphans, err);
    hf_ha_sources_close(sources);
    return status;
}

/* Creates f->dir, and reports to it what the sources show. */
static enum hf_status read_sources(struct finding *f, struct hf_storage_dir_settings *settings,
                                   struct hf_error *err)
{
    struct hf_roots roots = {0};

    settings->partial = settings->looked && hf_cli_ha_files_load(f->cli, &roots);
    if (settings->partial && settings->ended != NULL && !settings->sole)
        hf_cli_warn(
            "--ended-cluster deletes no file that a cluster in an unread place may reference. Use "
            "credentials for "
            "all namespaces, or add --sole if no such cluster uses any part of this directory");
    settings->lists_objects = roots.objects == HF_OBJECTS_LISTED;
    settings->omits_objects = roots.objects == HF_OBJECTS_OMITTED;
    settings->gaps = roots.services.gaps;
    settings->stores = hf_services_stores(&roots.services);
    f->dir = hf_storage_dir_new(settings);
    enum hf_status status = f->dir != NULL ? take_roots(f, &roots, err) : HF_NO_MEMORY;
    for (size_t i = 0; i < HF_COUNT_OF(settings->stores.at); i++) {
        if (status == HF_OK && settings->ended_store != NULL &&
            strcmp(settings->ended_store, settings->stores.at[i]) == 0)
            status = hf_error_set(err, HF_CONFLICT,
                                  "--ended-store: a named daemon uses the store %s. Pass the ID of "
                                  "the store that is out of use",
                                  settings->ended_store);
    }
    if (status == HF_OK && settings->looked && hf_cli_daemon_is_source(f->cli))
        status = take_daemon(f, &roots, err);
    hf_roots_release(&roots);
    if (status == HF_OK && hf_ha_sources_given(f->cli) &&
        (settings->sole || settings->ended != NULL))
        status = check_options(f, err);
    return status;
}

/* ---------------------------------------------------------------------------- the folder */

/* Opens the folder and puts the store, with its trash, inside it: a folder
 * beside it may be on another file system, where a file cannot be moved by a
 * rename. */
static enum hf_status open_folder(struct finding *f, const char *uri, struct hf_error *err)
{
    char place[HF_GC_FILES_PATH_MAX + 4];
    struct hf_gc_entry entry;
    struct hf_gc_target *target = f->target;

    enum hf_status status = hf_gc_add_root(f->cli, target, uri, err);
    if (status == HF_OK)
        status = target->sweep.files->ops->stat(target->sweep.files, target->roots[0], &entry, err);
    if (status != HF_OK)
        return status;
    snprintf(place, sizeof place, "%s/x", target->store_place);
    hf_gc_store_init(&target->store, place);
    snprintf(place, sizeof place, "%s/x", target->roots[0]);
    hf_gc_store_attach(&target->store, target->sweep.files, place);
    return HF_OK;
}

/* HF_NOT_FOUND: the cluster has neither a directory nor job results. */
static enum hf_status find_cluster(const struct finding *f, const char *id, struct hf_error *err)
{
    static const char *const parents[] = {"", "job-result-store/"};
    struct hf_gc_files *files = f->target->sweep.files;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    enum hf_status status = HF_NOT_FOUND;

    for (size_t i = 0; status == HF_NOT_FOUND && id[0] != '\0' && i < HF_COUNT_OF(parents); i++) {
        status = hf_gc_path(path, err, "%s/%s%s", f->target->roots[0], parents[i], id);
        if (status == HF_OK)
            status = files->ops->stat(files, path, &entry, err);
    }
    return status;
}

/* The name of a cluster's directory has no namespace. */
static enum hf_status take_ended(struct finding *f, const char *name, struct hf_error *err)
{
    struct hf_cli_cluster cluster;

    f->ended = name + strspn(name, "/");
    enum hf_status status = find_cluster(f, f->ended, err);
    if (status == HF_NOT_FOUND && f->cli->opt.zookeeper == NULL &&
        hf_cli_cluster_parse(f->cli, name, &cluster) && cluster.id != f->ended) {
        f->ended = cluster.id;
        f->ended_name = name;
        status = hf_cli_namespace_check(f->cli, name, err);
        if (status == HF_OK)
            status = find_cluster(f, f->ended, err);
    }
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, status,
                            "--ended-cluster: %.300s has no files of a cluster '%.200s'",
                            f->cli->opt.ha_folder, f->ended);
    return status;
}

enum hf_status hf_gc_check_ended_store(const struct hf_cli *cli, struct hf_error *err)
{
    const char *id = cli->opt.ended_store;

    return id == NULL || hf_hex_is(HF_BYTES_OF_STRING(id), HF_STORE_ID_DIGITS)
               ? HF_OK
               : hf_error_set(
                     err, HF_INVALID,
                     "--ended-store: a store ID has 32 lowercase hexadecimal digits, as in the "
                     "name of a submission record. `holdfast gc plan --ha-folder DIR --holdfast` "
                     "shows the IDs");
}

/* Options as settings of the judge. A file has to be a day old, as a cluster
 * that is starting writes it before its HA metadata names it. */
static enum hf_status take_settings(struct hf_cli *cli, struct hf_storage_dir_settings *s,
                                    struct hf_error *err)
{
    *s = (struct hf_storage_dir_settings){
        .now_ms = hf_clock_wall_ms(), /* before HA metadata is read */
        .min_age_ms = hf_gc_min_age(cli, 24ull * HOUR),
        .looked = cli->opt.holdfast || hf_ha_sources_given(cli),
        .sole = cli->opt.sole,
        .ended_store = cli->opt.ended_store,
    };
    if (hf_gc_check_ended_store(cli, err) != HF_OK)
        return err->status;
    if (cli->opt.job_folder != NULL || cli->arg_count > 0)
        return hf_error_set(
            err, HF_INVALID,
            "--ha-folder covers all clusters in the directory; omit CLUSTER, JOB and --job-folder");
    /* `prune --no-ha` deletes no HA files, and its retention decides whether they refute the option. */
    if (!s->looked && !cli->opt.no_ha &&
        (cli->command->changes || s->sole || cli->opt.ended_cluster != NULL ||
         s->ended_store != NULL))
        return hf_error_set(err, HF_INVALID,
                            "only HA metadata shows which files in --ha-folder are needed. Name "
                            "each HA service that uses the directory: --holdfast, --kubernetes -A "
                            "or --zookeeper HOSTS");
    return HF_OK;
}

/* Any failure ends it: metadata that was not read names files that are needed. */
struct hf_gc_target *hf_gc_find_leftovers(struct hf_cli *cli, struct hf_storage_dir **out_dir,
                                          struct hf_known_fallbacks **out_known,
                                          struct hf_error *err)
{
    struct hf_storage_dir_settings settings;
    struct finding f = {.cli = cli, .target = hf_gc_target_new()};
    enum hf_status status = take_settings(cli, &settings, err);

    hf_gc_refs_init(&f.known, HF_STORAGE_DIR_CLUSTERS_MAX);
    if (status == HF_OK && f.target == NULL)
        status = HF_NO_MEMORY;
    if (status == HF_OK)
        status = open_folder(&f, cli->opt.ha_folder, err);
    if (status == HF_OK && cli->opt.ended_cluster != NULL)
        status = take_ended(&f, cli->opt.ended_cluster, err);
    settings.ended = f.ended;
    settings.is_fallback =
        status == HF_OK && hf_is_fallback_records(HF_BYTES_OF_STRING(f.target->roots[0]));
    if (status == HF_OK)
        status = read_sources(&f, &settings, err);
    hf_gc_refs_release(&f.known);
    if (status == HF_OK) {
        *out_dir = f.dir;
        *out_known = f.known_fallbacks;
        return f.target;
    }
    if ((status == HF_TOO_LARGE || status == HF_NO_MEMORY) && err->status != status)
        hf_error_set(err, status,
                     "out of memory, or the HA metadata has more than %d files or %d clusters",
                     HF_STORAGE_DIR_NAMES_MAX, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_known_fallbacks_free(f.known_fallbacks);
    hf_storage_dir_free(f.dir);
    hf_gc_target_free(f.target);
    err->status = status;
    return NULL;
}
