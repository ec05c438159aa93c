/* `gc plan|run --ha-folder DIR`: what clusters left in
 * high-availability.storageDir (docs/gc.md, "Leftovers").
 *
 *   1. open the folder
 *   2. tell gc/sweep/storage_dir.h what HA metadata names:  --holdfast     ask_daemon
 *                                                     --kubernetes,
 *                                                     --zookeeper    ask_sources
 *   3. the caller shows it every file, and it judges  maintenance/sweep/planning.h
 *
 * The time is taken before the metadata is read. A file that is written after
 * that is younger than this moment, and stays. */
#include "cli/checkpoints/gc_leftovers.h"

#include "cli/checkpoints/gc.h"
#include "cli/common/client.h"
#include "cli/common/ha_sources.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"

#include <string.h>

enum { HOUR = 60 * 60 * 1000 };

/* One search for leftovers: `dir` gathers the clusters and jobs that own files, as the daemon and
 * the sources of `target` name them. */
struct finding {
    struct hf_cli *cli;
    struct hf_gc_target *target;
    struct hf_storage_dir *dir;
};

/* ---------------------------------------------------------------------------- Holdfast */

/* Jobs whose files are needed: all that have not ended. */
static enum hf_status take_jobs(struct finding *f, const char *cluster_path, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const json_t *job;
    size_t i;

    enum hf_status status = hf_cli_get_at(f->cli, &answer, err, "%s/jobs", cluster_path);
    if (status != HF_OK)
        return status;
    json_array_foreach(json_object_get(answer, "jobs"), i, job)
    {
        if (status == HF_OK && strcmp(hf_cli_text(job, "state", ""), "ended") != 0)
            status = hf_storage_dir_job(f->dir, HF_BYTES_OF_STRING(hf_cli_text(job, "id", "")));
    }
    return status;
}

/* Quarantined jobs and applications can be resumed, which requires their JARs. */
static enum hf_status take_quarantines(struct finding *f, const char *cluster_path,
                                       struct hf_error *err)
{
    static const char *const lists[] = {"graphs", "applications"};
    json_auto_t *answer = NULL;
    const json_t *quarantine;
    const json_t *id;
    size_t i;
    size_t j;

    enum hf_status status = hf_cli_get_at(f->cli, &answer, err, "%s/quarantines", cluster_path);
    if (status == HF_NOT_FOUND)
        return HF_OK; /* a daemon without quarantines */
    json_array_foreach(json_object_get(answer, "quarantines"), i, quarantine)
    {
        for (size_t list = 0; list < HF_COUNT_OF(lists); list++) {
            json_array_foreach(json_object_get(quarantine, lists[list]), j, id)
            {
                if (status == HF_OK && json_is_string(id))
                    status = hf_storage_dir_job(f->dir, HF_BYTES_OF_STRING(json_string_value(id)));
            }
        }
    }
    return status;
}

/* Takes one registered cluster. When it has registered this very folder as its
 * storageDir, the metadata is proven to be about this folder; else a file that
 * it names has to be found there. */
static enum hf_status take_cluster(struct finding *f, const json_t *cluster, struct hf_error *err)
{
    const char *id = hf_cli_text(cluster, "cluster", "");
    const char *storage = hf_cli_text(cluster, "storage_dir", "");
    char path[HF_CLI_PATH_MAX];
    char place[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_storage_dir_cluster(
        f->dir, HF_BYTES_OF_STRING(id), hf_cli_text(cluster, "holder", NULL) != NULL, false);
    /* The cluster has registered its storageDir: compared as a path, since one
     * folder has several URIs. */
    if (status == HF_OK && storage[0] != '\0' &&
        hf_gc_target_path(f->target, storage, place) != NULL &&
        strcmp(place, f->target->roots[0]) == 0)
        status = hf_storage_dir_prove(f->dir, HF_BYTES_OF_STRING(id));
    if (status == HF_OK && !hf_cli_entry_path(f->cli, cluster, path, sizeof path))
        status = hf_error_set(err, HF_INVALID, "'%s' is too long", id);
    if (status == HF_OK)
        status = take_jobs(f, path, err);
    /* After the jobs: one that is quarantined meanwhile is in one of the two lists. */
    return status == HF_OK ? take_quarantines(f, path, err) : status;
}

/* All clusters of all namespaces that the caller may see. */
static enum hf_status ask_daemon(struct finding *f, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const json_t *cluster;
    size_t i;

    enum hf_status status = hf_cli_get_all(f->cli, "/v1/clusters", &answer, err);
    if (status != HF_OK)
        return status;
    json_array_foreach(json_object_get(answer, "clusters"), i, cluster)
    {
        if (status == HF_OK)
            status = take_cluster(f, cluster, err);
    }
    return status;
}

/* ---------------------------------------------------------------------------- unmodified Flink */

/* ConfigMaps and znodes. All clusters are read: any of them may name a file
 * here. */
static enum hf_status ask_sources(struct finding *f, struct hf_error *err)
{
    struct hf_ha_sources *sources = NULL;

    enum hf_status status = hf_ha_sources_observe(f->cli, NULL, &sources, NULL, err);
    for (size_t i = 0; status == HF_OK && i < sources->orphans.found.count; i++)
        status = hf_storage_dir_take(f->dir, sources->orphans.found.clusters[i]);
    hf_ha_sources_close(sources);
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

/* Options as settings of the judge. A file has to be a day old, as a cluster
 * that is starting writes it before its HA metadata names it. */
static enum hf_status take_settings(struct hf_cli *cli, struct hf_storage_dir_settings *s,
                                    struct hf_error *err)
{
    *s = (struct hf_storage_dir_settings){
        .now_ms = hf_clock_wall_ms(), /* before HA metadata is read */
        .min_age_ms = hf_gc_min_age(cli, 24ull * HOUR),
        .looked = cli->opt.holdfast || hf_ha_sources_given(cli),
        .partial = hf_ha_sources_partial(cli),
        .sole = cli->opt.sole,
        .ended = cli->opt.ended_cluster,
    };
    if (cli->opt.job_folder != NULL || cli->arg_count > 0)
        return hf_error_set(
            err, HF_INVALID,
            "--ha-folder covers all clusters in the directory; omit CLUSTER, JOB and --job-folder");
    return HF_OK;
}

/* Any failure ends it: metadata that was not read names files that are needed. */
struct hf_gc_target *hf_gc_find_leftovers(struct hf_cli *cli, struct hf_storage_dir **out_dir,
                                          struct hf_error *err)
{
    struct hf_storage_dir_settings settings;
    struct finding f = {.cli = cli, .target = hf_gc_target_new()};
    enum hf_status status = take_settings(cli, &settings, err);

    if (status == HF_OK)
        f.dir = hf_storage_dir_new(&settings);
    if (status == HF_OK && (f.dir == NULL || f.target == NULL))
        status = hf_error_set(err, HF_NO_MEMORY, "no memory");
    if (status == HF_OK)
        status = open_folder(&f, cli->opt.ha_folder, err);
    if (status == HF_OK && cli->opt.holdfast)
        status = ask_daemon(&f, err);
    if (status == HF_OK && hf_ha_sources_given(cli))
        status = ask_sources(&f, err);
    if (status == HF_OK) {
        *out_dir = f.dir;
        return f.target;
    }
    if (status == HF_TOO_LARGE || status == HF_NO_MEMORY)
        hf_error_set(err, status, "HA metadata names too many files or clusters");
    hf_storage_dir_free(f.dir);
    hf_gc_target_free(f.target);
    err->status = status;
    return NULL;
}
