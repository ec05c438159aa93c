/* One request is served at a time:
 *
 *   listing_start   loop     submits a barrier
 *   barrier_done    loop     takes a reference to the confirmed state
 *   list_run        worker   lists the roots, and adds the restore paths that are cached
 *   graph_next      loop     reads one job graph that is not cached
 *   parse_run       worker   adds its restore path; then graph_next again
 *   finish_run      worker   removes what the client may not see
 *
 * Restore paths are cached by the SHA-256 of the graph, so a process reads a graph at most once. */
#include "daemon/gc/root_lister.h"

#include "backends/hdfs/yarn.h"
#include "base/memory.h"
#include "daemon/common/internal_txn.h"
#include "daemon/gc/catalog_roots.h"
#include "loop/worker.h"
#include "maintenance/sources/job_graph.h"
#include "rpc/access.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* limit.payload may have been higher when a graph was stored. A Java array holds no more. */
enum { GRAPH_BYTES_MAX = INT32_MAX };

struct restore_path {
    struct hf_hash digest;
    char *uri; /* "": the graph has none. NULL: the graph is not understood. */
    bool is_used;
};

struct hf_root_lister {
    struct hf_service *service;
    struct hf_worker *worker;
    STAILQ_HEAD(, hf_root_request) waiting;
    struct hf_root_request *current; /* NULL: none, or it was canceled */
    bool is_busy;
    bool is_closing;
    struct hf_internal_txn barrier;
    struct hf_blob_req read;
    /* The worker owns the remaining fields while `job` is submitted. */
    struct hf_job job;
    char clusters[HF_ACCESS_CLUSTERS_MAX + 1];
    bool has_teams;
    struct hf_keyspace ks;
    uint64_t revision;
    struct hf_roots roots;
    struct hf_unstarted_graphs unread;
    struct restore_path *cache; /* sorted by digest */
    size_t cache_count;
    /* Whether Hadoop's configuration was read, and names a ResourceManager. */
    bool has_read_hadoop;
    bool has_yarn;
};

static struct hf_root_lister *lister_of(struct hf_job *job)
{
    return HF_CONTAINER_OF(job, struct hf_root_lister, job);
}

/* ---------------------------------------------------------------------------- on the worker */

static int by_digest(const void *digest, const void *entry)
{
    return memcmp(digest, &((const struct restore_path *)entry)->digest, sizeof(struct hf_hash));
}

static size_t cache_place(const struct hf_root_lister *l, const struct hf_hash *digest)
{
    return hf_search(digest, l->cache, l->cache_count, sizeof *l->cache, by_digest);
}

/* False: the graph is not cached. */
static bool restore_path_add(struct hf_root_lister *l, const struct hf_unstarted_graph *graph)
{
    size_t at = cache_place(l, &graph->digest);

    if (at == l->cache_count || by_digest(&graph->digest, &l->cache[at]) != 0)
        return false;
    const char *uri = l->cache[at].uri;
    l->cache[at].is_used = true;
    if (uri == NULL)
        hf_roots_not_checked(&l->roots,
                             "the restore path of job %s in cluster %s, whose job graph the daemon "
                             "cannot parse",
                             graph->job, graph->cluster.text);
    else if (uri[0] != '\0')
        hf_roots_add(&l->roots, &(struct hf_root){.kind = HF_ROOT_CHECKPOINT,
                                                  .state = HF_ROOT_DECLARED,
                                                  .uri = uri,
                                                  .source = "holdfast",
                                                  .cluster = graph->cluster.text,
                                                  .job = graph->job,
                                                  .run = graph->revision});
    return true;
}

static void cache_drop_unused(struct hf_root_lister *l)
{
    size_t kept = 0;

    for (size_t i = 0; i < l->cache_count; i++) {
        if (l->cache[i].is_used)
            l->cache[kept++] = (struct restore_path){l->cache[i].digest, l->cache[i].uri, false};
        else
            hf_free(l->cache[i].uri);
    }
    l->cache_count = kept;
}

static void list_run(struct hf_job *job)
{
    struct hf_root_lister *l = lister_of(job);
    char servers[HF_CONFIG_TEXT_MAX];
    struct hf_error ignored;
    size_t unread = 0;

    hf_catalog_roots(l->ks, l->service->config->orphans_zookeeper_root, &l->roots, &l->unread);
    if (l->has_teams)
        hf_catalog_roots_mark_unverified(l->ks, &l->roots);
    if (!l->has_read_hadoop)
        l->has_yarn = hf_yarn_resource_managers(l->service->config, servers, &ignored) == HF_OK;
    l->has_read_hadoop = true;
    l->roots.services.knows_yarn |= l->has_yarn;
    for (size_t i = 0; i < l->unread.count; i++) {
        if (!restore_path_add(l, &l->unread.at[i]))
            l->unread.at[unread++] = l->unread.at[i];
    }
    l->unread.count = unread;
    cache_drop_unused(l);
}

static void parse_run(struct hf_job *job)
{
    struct hf_root_lister *l = lister_of(job);
    const struct hf_unstarted_graph *graph = &l->unread.at[l->unread.count];
    struct restore_path entry = {.digest = graph->digest};

    if (restore_path_add(l, graph))
        return;
    struct restore_path *cache = hf_grow(l->cache, l->cache_count, sizeof *cache);
    if (cache != NULL)
        l->cache = cache;
    if (cache == NULL || !hf_restore_path_of_graph(hf_buf_bytes(&l->read.data), &entry.uri)) {
        hf_roots_fail(&l->roots, HF_NO_MEMORY, "no memory for the restore path of a job graph");
        return;
    }
    size_t at = cache_place(l, &entry.digest);
    memmove(cache + at + 1, cache + at, (l->cache_count++ - at) * sizeof *cache);
    cache[at] = entry;
    restore_path_add(l, graph);
}

static void finish_run(struct hf_job *job)
{
    struct hf_root_lister *l = lister_of(job);

    hf_catalog_roots_restrict(&l->roots, l->clusters);
}

/* ---------------------------------------------------------------------------- on the loop */

static void listing_start(struct hf_root_lister *l);
static void graph_next(struct hf_job *job);

static void lister_free(void *arg)
{
    struct hf_root_lister *l = arg;

    for (size_t i = 0; i < l->cache_count; i++)
        hf_free(l->cache[i].uri);
    hf_free(l->cache);
    hf_free(l);
}

static void listing_end(struct hf_root_lister *l, enum hf_status status)
{
    struct hf_root_request *request = l->current;

    if (request != NULL && status == HF_OK) {
        request->roots = l->roots;
        request->revision = l->revision;
        l->roots = (struct hf_roots){.count = 0};
    }
    hf_roots_release(&l->roots);
    hf_free(l->unread.at);
    l->unread = (struct hf_unstarted_graphs){.count = 0};
    l->current = NULL;
    if (request != NULL)
        request->done(request, status);
    l->is_busy = false;
    if (l->is_closing)
        hf_worker_close(l->worker, lister_free, l);
    else
        listing_start(l);
}

static void job_submit(struct hf_root_lister *l, void (*run)(struct hf_job *job),
                       void (*done)(struct hf_job *job))
{
    l->job.run = run;
    l->job.done = done;
    hf_worker_submit(l->worker, &l->job);
}

static void finish_done(struct hf_job *job)
{
    listing_end(lister_of(job), HF_OK);
}

/* A graph that does not exist was deleted after the barrier, or is lost. No job starts from it. */
static void graph_read(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_root_lister *l = req->arg;
    const struct hf_unstarted_graph *graph = &l->unread.at[l->unread.count];

    if (status == HF_OK) {
        job_submit(l, parse_run, graph_next);
        return;
    }
    if (status != HF_NOT_FOUND)
        hf_roots_fail(&l->roots, HF_UNAVAILABLE,
                      "the job graph of job %s in cluster %.200s cannot be read, so its restore "
                      "path is unknown: %.200s",
                      graph->job, graph->cluster.text, req->error.text);
    graph_next(&l->job);
}

static void graph_next(struct hf_job *job)
{
    struct hf_root_lister *l = lister_of(job);

    hf_blob_req_release(&l->read);
    if (l->current == NULL) {
        listing_end(l, HF_CANCELED);
    } else if (l->unread.count == 0 || l->roots.incomplete.status != HF_OK) {
        job_submit(l, finish_run, finish_done);
    } else {
        l->read = (struct hf_blob_req){.arg = l};
        hf_blob_read(l->service->blob, &l->read, l->unread.at[--l->unread.count].blob, 0, 0,
                     GRAPH_BYTES_MAX, graph_read);
    }
}

static void list_done(struct hf_job *job)
{
    hf_keyspace_unref(lister_of(job)->ks);
    graph_next(job);
}

static void barrier_done(struct hf_internal_txn *barrier, enum hf_status status)
{
    struct hf_root_lister *l = HF_CONTAINER_OF(barrier, struct hf_root_lister, barrier);

    if (status != HF_OK || l->current == NULL) {
        listing_end(l, status);
        return;
    }
    l->ks = hf_keyspace_ref(l->service->ops->confirmed(l->service, &l->revision));
    job_submit(l, list_run, list_done);
}

static void listing_start(struct hf_root_lister *l)
{
    if (l->is_busy || STAILQ_EMPTY(&l->waiting))
        return;
    l->is_busy = true;
    l->current = STAILQ_FIRST(&l->waiting);
    STAILQ_REMOVE_HEAD(&l->waiting, next);
    snprintf(l->clusters, sizeof l->clusters, "%s", l->current->clusters);
    l->has_teams = hf_access_has_teams(l->service->access);
    hf_internal_barrier(&l->barrier, l->service, barrier_done);
}

struct hf_root_lister *hf_root_lister_new(uv_loop_t *loop, struct hf_service *service)
{
    struct hf_root_lister *l = hf_calloc(1, sizeof *l);

    if (l == NULL)
        return NULL;
    l->service = service;
    STAILQ_INIT(&l->waiting);
    l->worker = hf_worker_new_background(loop, 1);
    if (l->worker != NULL)
        return l;
    hf_free(l);
    return NULL;
}

void hf_root_lister_request(struct hf_root_lister *l, struct hf_root_request *request)
{
    if (!l->service->ops->leads(l->service)) {
        request->done(request, HF_NOT_LEADER);
        return;
    }
    STAILQ_INSERT_TAIL(&l->waiting, request, next);
    listing_start(l);
}

void hf_root_lister_cancel(struct hf_root_lister *l)
{
    if (l->current != NULL)
        STAILQ_INSERT_HEAD(&l->waiting, l->current, next);
    l->current = NULL;
    while (!STAILQ_EMPTY(&l->waiting)) {
        struct hf_root_request *request = STAILQ_FIRST(&l->waiting);
        STAILQ_REMOVE_HEAD(&l->waiting, next);
        request->done(request, HF_NOT_LEADER);
    }
}

void hf_root_lister_close(struct hf_root_lister *l)
{
    l->is_closing = true;
    if (!l->is_busy)
        hf_worker_close(l->worker, lister_free, l);
}
