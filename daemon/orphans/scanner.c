/* A scan is due every orphans.interval, and sooner when a watch of the API server reports that an owner
 * of HA metadata was created or deleted, when the leader of a cluster on YARN has changed, or when
 * workloads.h needs one. A scan that fails changes nothing: the last complete one
 * counts until it is too old (hf_scanner_knows). */
#include "daemon/orphans/scanner.h"

#include "backends/kubernetes/kubernetes_names.h"
#include "backends/kubernetes/kubernetes_watch.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "daemon/common/orphan_sources.h"
#include "daemon/common/state_dir.h"
#include "daemon/orphans/scan_task.h"
#include "daemon/orphans/workloads.h"
#include "daemon/orphans/yarn_clusters.h"
#include "daemon/orphans/znode_copy.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "rpc/access.h"
#include "rpc/json.h"
#include "store/events.h"
#include "store/yarn_records.h"

#include <string.h>

enum {
    /* After a change the scan waits for KICK_MS, so that what belongs together has happened,
     * and until the time since the last scan is SPACING_MS and SPACING_TIMES what that one
     * took. So a busy namespace cannot make the daemon scan all the time. */
    KICK_MS = 2 * 1000,
    SPACING_MS = 10 * 1000,
    SPACING_TIMES = 5,
    /* The ResourceManager reports the end of an application a little after the loss of its leader. */
    YARN_SETTLES_MS = 30 * 1000,
    /* An application can be verified only while its master is registered, which follows the election. */
    YARN_REGISTERS_MS = 3 * 60 * 1000,
    WATCHES_MAX = 64, /* namespaces; each needs a connection for every kind in `owners` */
};

/* What owns HA metadata. ConfigMaps themselves are not watched: each leading JobManager
 * writes its own every few seconds. */
static const struct hf_kube_kind owners[] = {{"apps/v1", "deployments"},
                                             {"apps/v1", "statefulsets"},
                                             {"batch/v1", "jobs"},
                                             {"flink.apache.org/v1beta1", "flinkdeployments"},
                                             {"flink.apache.org/v1beta1", "flinksessionjobs"}};

/* The result of one scan. */
struct scan {
    struct hf_scan_summary summary;
    json_t *clusters;   /* array, an element as hf_orphans_json makes it */
    json_t *pairs;      /* texts about running clusters that use the same data */
    json_t *orphaned;   /* the orphans among the clusters */
    json_t *namespaces; /* of the clusters, as keys; "": ZooKeeper */
};

struct hf_scanner {
    const struct hf_config *config;
    struct hf_service *service;
    uv_loop_t *loop;
    struct hf_runner *runner;
    struct hf_queue *queue;
    struct hf_task task;
    char door[HF_CONFIG_TEXT_MAX]; /* this daemon as a ZooKeeper server, if that is scanned */
    char door_identity[128];
    struct hf_kube_watch *watches[WATCHES_MAX]; /* one for each namespace */
    size_t watch_count;
    uint64_t ended_ms; /* monotonic; the last scan */
    uint64_t took_ms;
    bool is_kicked; /* a change asks for a scan */
    uint64_t kicks;
    bool leads;
    bool has_task;
    bool has_yarn;       /* a cluster of the daemon has run on YARN */
    uint64_t yarn_ms;    /* wall; when a scan last listed those clusters under this lead */
    json_t *workloads;   /* the table of workloads.h; NULL: Kubernetes is not scanned */
    uint64_t started_ms; /* wall; the newest scan */
    /* The running scan. */
    bool is_own_door;
    bool is_deposed;     /* the lead was lost since its start */
    struct hf_wire wire; /* its request, and later its result */
    struct hf_job copying;
    struct hf_keyspace ks; /* whose clusters and znodes `copying` writes */
    bool has_sources;
    bool asks_yarn;
    bool has_teams;
    struct hf_yarn_update yarn;
    struct hf_error outcome;
    struct hf_slices loading;
    struct scan *loaded;
    struct scan *last; /* the last complete scan; NULL: none yet */
    json_t *replaced;  /* clusters of an earlier scan, which `freeing` releases */
    struct hf_slices freeing;
    struct hf_error error; /* of the newest scan; HF_OK: it was complete */
    uint64_t scans;
    uint64_t failures;
    uint64_t cleaned;
};

static void scan_free(struct scan *scan)
{
    if (scan == NULL)
        return;
    json_decref(scan->clusters);
    json_decref(scan->pairs);
    json_decref(scan->orphaned);
    json_decref(scan->namespaces);
    hf_free(scan);
}

static bool freeing_step(struct hf_slices *slices)
{
    json_t *replaced = HF_CONTAINER_OF(slices, struct hf_scanner, freeing)->replaced;

    return json_array_remove(replaced, json_array_size(replaced) - 1) == 0;
}

static const char *text_of(const json_t *cluster, const char *key)
{
    return json_string_value(json_object_get(cluster, key));
}

/* Borrowed from `clusters`, which has the order of hf_observation_sort. NULL: not there. */
static const json_t *find_in(const json_t *clusters, const char *ns, const char *id)
{
    for (size_t low = 0, high = json_array_size(clusters); low < high;) {
        size_t middle = low + (high - low) / 2;
        const json_t *cluster = json_array_get(clusters, middle);
        const char *its = text_of(cluster, "namespace");
        int order = (ns[0] == '\0') - (its[0] == '\0');
        order = order != 0 ? order : strcmp(ns, its);
        order = order != 0 ? order : strcmp(id, text_of(cluster, "cluster"));
        if (order == 0)
            return cluster;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

/* Logs each orphan once, not with every scan. */
static void tell_new(const struct hf_scanner *scanner, const struct scan *scan)
{
    const json_t *cluster;
    size_t i;

    json_array_foreach(scan->orphaned, i, cluster)
    {
        const json_t *before = scanner->last != NULL
                                   ? find_in(scanner->last->orphaned, text_of(cluster, "namespace"),
                                             text_of(cluster, "cluster"))
                                   : NULL;
        if (before != NULL)
            continue;
        const json_t *job = json_array_get(json_object_get(cluster, "jobs"), 0);
        hf_log_warn("orphans.found", "namespace=%s cluster=%s verdict=%s next_start=%s",
                    text_of(cluster, "namespace"), text_of(cluster, "cluster"),
                    text_of(cluster, "verdict"), job != NULL ? text_of(job, "text") : "");
    }
}

/* Brings the next scan forward, never back. While a scan runs, scan_end calls this again. */
static void scan_soon(struct hf_scanner *scanner)
{
    uint64_t spacing = SPACING_TIMES * scanner->took_ms;
    uint64_t due = hf_clock_now_ms() + KICK_MS;

    if (spacing < SPACING_MS)
        spacing = SPACING_MS;
    if (due < scanner->ended_ms + spacing)
        due = scanner->ended_ms + spacing;
    scanner->is_kicked = true;
    if (scanner->task.run == NULL && due < scanner->task.due_at)
        scanner->task.due_at = due;
    hf_queue_kick(scanner->queue);
}

/* Only a complete scan, scanner->loaded, takes the place of the last one. */
static void scan_end(struct hf_scanner *scanner, const struct hf_error *error)
{
    struct scan *scan = scanner->loaded;

    hf_wire_release(&scanner->wire);
    hf_yarn_update_release(&scanner->yarn);
    scanner->loaded = NULL;
    const bool is_stopped =
        !hf_run_is_current(scanner->task.run) || (scanner->is_own_door && scanner->is_deposed);
    hf_run_end(scanner->task.run);
    scanner->ended_ms = hf_clock_now_ms();
    if (scanner->is_kicked)
        scan_soon(scanner); /* a change was reported during the scan */
    scanner->scans++;
    if (error->status != HF_OK && !is_stopped) {
        scanner->failures++;
        scanner->error = *error;
        hf_log_warn("orphans.not_seen", "error=%s", error->text);
    }
    if (error->status != HF_OK || scan == NULL) {
        scan_free(scan);
        return;
    }
    scanner->error = *error;
    tell_new(scanner, scan);
    if (scanner->last != NULL) {
        json_decref(scanner->replaced);
        scanner->replaced = json_incref(scanner->last->clusters);
        hf_slices_start(&scanner->freeing, scanner->loop);
    }
    scan_free(scanner->last);
    scanner->last = scan;
}

static const struct hf_error no_memory = {HF_NO_MEMORY, "no memory for the scan results"};

/* Handles one cluster of the result. What YARN has reported counts even if the rest has failed. */
static bool loading_step(struct hf_slices *slices)
{
    struct hf_scanner *scanner = HF_CONTAINER_OF(slices, struct hf_scanner, loading);
    struct scan *scan = scanner->loaded;
    json_auto_t *cluster = NULL;

    if (!scanner->is_deposed && hf_run_is_current(scanner->task.run) &&
        hf_yarn_update_step(&scanner->yarn, scanner->service))
        return true;
    if (scan == NULL || !hf_wire_has_more(&scanner->wire)) {
        scan_end(scanner, hf_wire_is_good(&scanner->wire) ? &scanner->outcome : &no_memory);
        return false;
    }
    hf_wire_json(&scanner->wire, &cluster);
    if (json_array_append(scan->clusters, cluster) != 0 ||
        json_object_set_new_nocheck(scan->namespaces, text_of(cluster, "namespace"), json_true()) !=
            0 ||
        (json_is_true(json_object_get(cluster, "orphan")) &&
         json_array_append(scan->orphaned, cluster) != 0))
        hf_wire_fail(&scanner->wire);
    return true;
}

static void scan_done(struct hf_run *run, struct hf_wire *result, const struct hf_error *failure)
{
    struct hf_scanner *scanner = run->owner;
    struct hf_scan_summary summary;
    json_auto_t *workloads = NULL;

    if (result == NULL) {
        const uint64_t retry_at = hf_clock_now_ms() + hf_task_fail(&scanner->task);
        scanner->task.due_at = retry_at < scanner->task.due_at ? retry_at : scanner->task.due_at;
        scan_end(scanner, failure);
        return;
    }
    hf_yarn_update_read(&scanner->yarn, result);
    hf_wire_json(result, &workloads);
    hf_workloads_update(scanner->workloads, workloads, scanner->started_ms);
    HF_WIRE(result, summary);
    scanner->task.failures = 0;
    scanner->took_ms = summary.took_ms;
    scanner->cleaned += summary.cleaned;
    scanner->failures += summary.clean_failures;
    const bool has_findings = summary.error.status == HF_OK && scanner->has_sources;
    scanner->loaded = has_findings ? hf_malloc(sizeof *scanner->loaded) : NULL;
    scanner->outcome = has_findings && scanner->loaded == NULL ? no_memory : summary.error;
    if (scanner->loaded != NULL) {
        *scanner->loaded = (struct scan){summary, json_array(), NULL, json_array(), json_object()};
        hf_wire_json(result, &scanner->loaded->pairs);
    }
    scanner->wire = hf_wire_take(result);
    hf_slices_start(&scanner->loading, scanner->loop);
}

/* An owner of HA metadata has come or gone. It is of interest only in a namespace where the
 * last scan saw HA metadata; ZooKeeper's clusters can have their owners in any. */
static void owner_changed(void *arg, const struct hf_kube_kind *kind, const char *namespace_,
                          const char *name, bool is_gone)
{
    struct hf_scanner *scanner = arg;
    bool is_near = scanner->last == NULL || namespace_[0] == '\0' ||
                   json_object_get(scanner->last->namespaces, "") != NULL ||
                   json_object_get(scanner->last->namespaces, namespace_) != NULL;

    hf_log_debug("orphans.owner", "resource=%s namespace=%s name=%s is=%s near=%d", kind->resource,
                 namespace_, name, is_gone ? "gone" : "new", is_near);
    if (!is_near)
        return;
    scanner->kicks++;
    scan_soon(scanner);
}

/* The ZooKeeper servers to scan now; "": none. */
static const char *zookeeper_of(const struct hf_scanner *scanner)
{
    if (scanner->door[0] == '\0')
        return scanner->config->orphans_zookeeper;
    return scanner->leads ? scanner->door : "";
}

static void request_write(struct hf_job *job)
{
    struct hf_scanner *scanner = HF_CONTAINER_OF(job, struct hf_scanner, copying);

    hf_yarn_clusters_write(&scanner->wire,
                           scanner->asks_yarn ? scanner->ks : (struct hf_keyspace){0},
                           scanner->config, scanner->has_teams);
    if (scanner->is_own_door)
        hf_znode_copy_write(&scanner->wire, scanner->ks);
}

static void request_send(struct hf_job *job)
{
    struct hf_scanner *scanner = HF_CONTAINER_OF(job, struct hf_scanner, copying);

    hf_keyspace_unref(scanner->ks);
    scanner->ks = (struct hf_keyspace){0};
    if (scanner->is_deposed)
        scan_end(scanner, &(struct hf_error){HF_CANCELED, "this replica no longer leads"});
    else
        hf_run_send(scanner->task.run, &scanner->wire, 0);
}

static void scan_start(struct hf_run *run)
{
    struct hf_scanner *scanner = run->owner;
    const char *zookeeper = zookeeper_of(scanner);
    struct hf_scan_order order = {
        .is_own_door = zookeeper == scanner->door,
        .has_sources = zookeeper[0] != '\0' || scanner->config->orphans_kubernetes,
        .cleans = scanner->leads && strcmp(scanner->config->orphans_policy, "report") != 0};

    scanner->task.due_at = run->started_at + scanner->config->orphans_interval;
    scanner->started_ms = hf_clock_wall_ms();
    scanner->is_kicked = scanner->is_deposed = false;
    scanner->is_own_door = order.is_own_door;
    scanner->has_sources = order.has_sources;
    scanner->asks_yarn = scanner->leads && scanner->has_yarn;
    scanner->has_teams = hf_access_has_teams(scanner->service->access);
    if (scanner->asks_yarn)
        scanner->yarn_ms = hf_clock_wall_ms();
    if (!order.has_sources && !scanner->asks_yarn) {
        hf_run_end(run);
        return;
    }
    snprintf(order.state_dir, sizeof order.state_dir, "%s",
             order.has_sources ? hf_state_dir(scanner->config->orphans_state_dir) : "");
    if (order.has_sources && order.state_dir[0] == '\0') {
        scan_end(scanner, &(struct hf_error){
                              HF_UNAVAILABLE,
                              "cannot create a temporary directory; check orphans.state-dir"});
        return;
    }
    snprintf(order.zookeeper, sizeof order.zookeeper, "%s", zookeeper);
    memcpy(order.door_identity, scanner->door_identity, sizeof order.door_identity);
    HF_WIRE(&scanner->wire, order);
    hf_wire_json(&scanner->wire, &scanner->workloads);
    scanner->copying = (struct hf_job){.run = request_write, .done = request_send};
    const bool reads_state = order.is_own_door || scanner->asks_yarn;
    if (reads_state)
        scanner->ks = hf_keyspace_ref(scanner->service->ops->confirmed(scanner->service, NULL));
    else
        request_write(&scanner->copying);
    if (!reads_state || !hf_runner_offload(scanner->runner, &scanner->copying))
        request_send(&scanner->copying);
}

void hf_scanner_note_cluster(struct hf_scanner *scanner, struct hf_keyspace ks,
                             const char *cluster_path)
{
    struct hf_yarn_record record;
    char id[HF_YARN_ID_SIZE];

    if (hf_yarn_last_application(ks, cluster_path, id)[0] == '\0')
        return;
    if (!scanner->has_task)
        hf_task_add(scanner->queue, &scanner->task);
    scanner->has_task = scanner->has_yarn = true;
    const uint64_t changed_ms = hf_events_leader_changed_ms(ks, cluster_path);
    if (!hf_yarn_record_of_cluster(ks, cluster_path, &record))
        record = (struct hf_yarn_record){0};
    const uint64_t window_ms =
        scanner->has_teams && !record.flags.is_verified ? YARN_REGISTERS_MS : YARN_SETTLES_MS;
    if (scanner->yarn_ms == 0 ||
        (scanner->yarn_ms < changed_ms + window_ms && changed_ms <= hf_clock_wall_ms() &&
         !hf_yarn_has_ended(record.application.state)))
        scan_soon(scanner);
}

void hf_scanner_begin_round(struct hf_scanner *scanner)
{
    hf_workloads_expire(scanner->workloads);
}

void hf_scanner_note_leaderless(struct hf_scanner *scanner, const struct hf_job_cluster *cluster)
{
    if (scanner->workloads != NULL &&
        hf_workloads_note(scanner->workloads, cluster, scanner->started_ms))
        scan_soon(scanner);
}

enum hf_workload hf_scanner_workload(const struct hf_scanner *scanner,
                                     const struct hf_job_cluster *cluster)
{
    return hf_workloads_get(scanner->workloads, cluster);
}

json_t *hf_scanner_result_stores(const struct hf_scanner *scanner, const char *cluster_path)
{
    return hf_workloads_result_stores(scanner->workloads, cluster_path);
}

/* If a watch cannot be opened, the daemon still starts and runs the periodic scans. */
static void watch_open(uv_loop_t *loop, struct hf_scanner *scanner, const char *namespace_)
{
    const struct hf_config *config = scanner->config;
    const struct hf_kube_watch_options options = {
        .kubeconfig = config->orphans_kubeconfig,
        .context = config->orphans_context,
        .prefers_pod = true,
        .namespace_ = namespace_[0] != '\0' ? namespace_ : NULL,
        .kinds = owners,
        .kind_count = HF_COUNT_OF(owners),
        .arg = scanner,
        .changed = owner_changed,
    };
    struct hf_error err;

    enum hf_status status =
        scanner->watch_count == WATCHES_MAX
            ? hf_error_set(&err, HF_LIMIT, "%s: only %d namespaces are watched", namespace_,
                           WATCHES_MAX)
            : hf_kube_watch_open(&scanner->watches[scanner->watch_count], loop, &options, &err);
    scanner->watch_count += status == HF_OK;
    if (status != HF_OK)
        hf_log_warn("orphans.not_watched", "error=%s then=\"polling instead\"", err.text);
}

static void watch_all(uv_loop_t *loop, struct hf_scanner *scanner)
{
    const char *at = scanner->config->orphans_namespace;
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];

    if (!scanner->config->orphans_kubernetes || !scanner->config->orphans_watch)
        return;
    /* One more than can be watched, which logs the limit. */
    for (int i = 0; i <= WATCHES_MAX && hf_kube_next_namespace(&at, namespace_); i++)
        watch_open(loop, scanner, namespace_);
}

/* A scan that is running does not see the daemon's own port. */
static void scanner_lead(void *owner)
{
    struct hf_scanner *scanner = owner;

    scanner->leads = true;
    scanner->yarn_ms = 0;
    if (scanner->door[0] != '\0')
        scanner->task.due_at = 0;
    hf_queue_kick(scanner->queue);
}

/* A cleanup ends as soon as no cluster is left half removed. */
static void scanner_lost_lead(void *owner)
{
    struct hf_scanner *scanner = owner;

    scanner->leads = false;
    scanner->is_deposed = true;
    json_object_clear(scanner->workloads);
    if (scanner->task.run != NULL)
        hf_run_stop(scanner->task.run);
}

static void watch_closed(void *arg)
{
    (void)arg;
}

static void scanner_close(void *owner)
{
    struct hf_scanner *scanner = owner;

    hf_slices_stop(&scanner->loading);
    hf_slices_stop(&scanner->freeing);
    while (scanner->watch_count > 0)
        hf_kube_watch_close(scanner->watches[--scanner->watch_count], watch_closed, NULL);
}

static void scanner_free(void *owner)
{
    struct hf_scanner *scanner = owner;

    scan_free(scanner->last);
    scan_free(scanner->loaded);
    json_decref(scanner->replaced);
    json_decref(scanner->workloads);
    hf_wire_release(&scanner->wire);
    hf_yarn_update_release(&scanner->yarn);
    hf_free(scanner);
}

struct hf_scanner *hf_scanner_new(uv_loop_t *loop, struct hf_runner *runner,
                                  struct hf_service *service, int door_port,
                                  const char *door_identity)
{
    static const struct hf_queue_ops ops = {.start = scan_start,
                                            .done = scan_done,
                                            .lead = scanner_lead,
                                            .lost_lead = scanner_lost_lead,
                                            .close = scanner_close,
                                            .free = scanner_free};
    const struct hf_config *config = service->config;
    const char *own = config->orphans_zookeeper;
    struct hf_scanner *scanner = hf_calloc(1, sizeof *scanner);

    if (scanner == NULL)
        return NULL;
    scanner->config = config;
    scanner->service = service;
    scanner->loop = loop;
    scanner->runner = runner;
    scanner->queue = hf_queue_new(runner, &hf_scan_kind, &ops, scanner);
    scanner->workloads = config->orphans_kubernetes ? json_object() : NULL;
    scanner->wire = hf_wire_writer();
    scanner->loading.step = loading_step;
    scanner->freeing.step = freeing_step;
    snprintf(scanner->door_identity, sizeof scanner->door_identity, "%s",
             door_identity != NULL ? door_identity : "");
    /* The setting may have the port 0. */
    if (door_port != 0 && hf_orphan_sources_are_own_door(config))
        snprintf(scanner->door, sizeof scanner->door, "%.*s:%d", (int)(strrchr(own, ':') - own),
                 own, door_port);
    scanner->has_task = config->orphans_kubernetes || own[0] != '\0';
    if (scanner->has_task)
        hf_task_add(scanner->queue, &scanner->task);
    watch_all(loop, scanner);
    return scanner;
}

/* ---------------------------------------------------------------------------- reports */

json_t *hf_scanner_report(const struct hf_scanner *scanner)
{
    const struct scan *last = scanner->last;

    /* Copies, since the routes remove clusters that the caller may not see. */
    return json_pack(
        "{s:b, s:s, s:I, s:b, s:s*, s:I, s:I, s:o, s:o}", "enabled",
        scanner->config->orphans_kubernetes || scanner->config->orphans_zookeeper[0] != '\0',
        "policy", scanner->config->orphans_policy, "interval_ms",
        (json_int_t)scanner->config->orphans_interval, "looking", scanner->task.run != NULL,
        "error", scanner->error.status != HF_OK ? scanner->error.text : NULL, "looked_ms",
        (json_int_t)(last != NULL ? last->summary.at_ms : 0), "took_ms",
        (json_int_t)(last != NULL ? last->summary.took_ms : 0), "clusters",
        last != NULL ? json_copy(last->clusters) : json_array(), "pairs",
        last != NULL ? json_copy(last->pairs) : json_array());
}

const json_t *hf_scanner_find(const struct hf_scanner *scanner, const char *ns, const char *cluster)
{
    return scanner->last != NULL ? find_in(scanner->last->clusters, ns, cluster) : NULL;
}

const json_t *hf_scanner_orphans(const struct hf_scanner *scanner)
{
    return scanner->last != NULL ? scanner->last->orphaned : NULL;
}

const json_t *hf_scanner_pairs(const struct hf_scanner *scanner)
{
    return scanner->last != NULL ? scanner->last->pairs : NULL;
}

/* The time that the scan itself took is added, since a large installation may need longer
 * than an interval. */
bool hf_scanner_knows(const struct hf_scanner *scanner)
{
    return scanner->last != NULL && scanner->last->summary.at_ms +
                                            3 * scanner->config->orphans_interval +
                                            scanner->last->summary.took_ms >=
                                        hf_clock_wall_ms();
}

/* Clusters are counted by verdict, with a sample for each, so that a series does not
 * disappear at 0. */
void hf_scanner_metrics(const struct hf_scanner *scanner, struct hf_buf *out)
{
    const struct scan *last = scanner->last;
    struct hf_kube_watch_stats watch = {0};

    hf_metric_head(out, "holdfast_orphans_clusters",
                   "Number of clusters found by the last orphan scan, by verdict.");
    for (int kind = 0; kind < HF_VERDICT_COUNT; kind++)
        hf_metric_sample(out, "holdfast_orphans_clusters", "verdict",
                         hf_verdict_name((enum hf_verdict_kind)kind),
                         last != NULL ? last->summary.verdicts[kind] : 0);
    hf_metric(out, "holdfast_orphans_files_not_read",
              "Number of running clusters whose HA files no orphan scan has read since the cluster "
              "changed.",
              last != NULL ? last->summary.files_not_read : 0);
    for (size_t i = 0; i < scanner->watch_count; i++)
        hf_kube_watch_stats(scanner->watches[i], &watch);
    hf_metric(out, "holdfast_orphans_watches",
              "Number of open Kubernetes watches on workloads that can own a Flink cluster.",
              watch.open);
    hf_metric(out, "holdfast_orphans_watch_events_total",
              "Number of workload creations and deletions that the orphan scanner's Kubernetes "
              "watches reported.",
              watch.events);
    hf_metric(out, "holdfast_orphans_watch_resumed_total",
              "Number of times a Kubernetes watch of the orphan scanner resumed from its last "
              "resource version.",
              watch.resumed);
    hf_metric(out, "holdfast_orphans_watch_begun_total",
              "Number of times a Kubernetes watch of the orphan scanner started with a new list.",
              watch.begun);
    hf_metric(out, "holdfast_orphans_kicks_total",
              "Number of workload creations and deletions that triggered an orphan scan.",
              scanner->kicks);
    hf_metric(out, "holdfast_orphans_looked_seconds",
              "Start time of the last complete orphan scan, in seconds since the Unix epoch; 0 if "
              "no scan has completed.",
              scanner->last != NULL ? scanner->last->summary.at_ms / 1000 : 0);
    hf_metric(out, "holdfast_orphans_pairs",
              "Number of pairs of running clusters that use the same data, according to the last "
              "orphan scan.",
              scanner->last != NULL ? json_array_size(scanner->last->pairs) : 0);
    hf_metric(out, "holdfast_orphans_looks_total", "Number of orphan scans.", scanner->scans);
    hf_metric(out, "holdfast_orphans_failures_total", "Number of failed orphan scans and cleanups.",
              scanner->failures);
    hf_metric(out, "holdfast_orphans_cleaned_total",
              "Number of clusters whose orphaned HA metadata the daemon archived and deleted.",
              scanner->cleaned);
}
