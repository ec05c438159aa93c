#include "daemon/records/recorder.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "base/mutant.h"
#include "base/text.h"
#include "daemon/gc/stored_gaps.h"
#include "daemon/records/held_jobs.h"
#include "daemon/records/record_task.h"
#include "daemon/tasks/cluster_rules.h"
#include "daemon/verify/job_table.h"
#include "loop/clock.h"
#include "rpc/patterns.h"
#include "maintenance/roots/fallback_place.h"

#include <stdio.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    LISTING_PAUSE_MIN_MS = 10 * 1000,
    LISTING_PAUSE_FACTOR = 200, /* times the CPU time of a listing */
    /* In this time, the plugin writes its own record, or a failover ends. */
    DELAY_MS = 20 * 1000,
    RECHECK_MS = 3600 * 1000,
    /* A plugin up to 0.8.0 that ends the job in another store deletes all records of the job, and a link can
     * get another target. */
    SHORT_RECHECK_MS = 60 * 1000,
    /* limit.payload may have been higher when a graph was stored. A Java array holds no more. */
    GRAPH_BYTES_MAX = INT32_MAX,
};

/* One copy of a job. entry.listed.cluster is its place. */
struct recorded_job {
    struct hf_tabled_job entry;
    char *directory;         /* NULL: it has no record to remove yet */
    char *name;              /* of the record that the last attempt has found or written, or NULL */
    uint64_t graph_revision; /* as of the last attempt */
    bool is_restored;
    bool has_other_store;
    bool is_linked;  /* see struct hf_fallback */
    bool is_running; /* with a leader and a checkpoint */
    bool is_checked; /* since its submission */
    bool is_dropped; /* by the last listing */
    char *failure;   /* NULL: the last attempt has succeeded */
    bool needs_fallback;
    /* The hf_fallback_parent of the newest checkpoint at the last attempt, or NULL. */
    char *checkpoint_parent;
    char *fallbacks[HF_FALLBACK_PLACES]; /* see struct hf_fallback */
};

struct attempt {
    struct hf_run *run;
    enum hf_record_action action;
    struct hf_held_job held;
    struct hf_blob_req graph;
};

struct hf_recorder {
    struct hf_job_table table;
    const uint64_t *store_made_ms;
    uint64_t lists_at;
    bool has_listed;
    bool is_needed; /* a JobManager has depended on the daemon for its records */
    struct attempt attempts[HF_RECORD_SLOTS];
};

static struct hf_recorder *recorder_of(struct hf_job_table *table)
{
    return HF_CONTAINER_OF(table, struct hf_recorder, table);
}

/* NULL: the lead has changed since the run began. */
static struct recorded_job *job_of(const struct hf_run *run)
{
    return run->task != NULL ? HF_CONTAINER_OF(run->task, struct recorded_job, entry.task) : NULL;
}

static struct hf_keyspace state_of(const struct hf_recorder *r)
{
    return r->table.service->ops->confirmed(r->table.service, NULL);
}

/* The records of a store that is only inspected would keep files after that store is gone. */
static bool is_off(const struct hf_recorder *r)
{
    return strcmp(r->table.service->config->gc_policy, "off") == 0 &&
           (!r->is_needed || HF_MUTANT(gc_off_writes_no_records)) &&
           !HF_MUTANT(rehearsal_writes_records);
}

static void text_replace(char **text, const char *value)
{
    hf_free(*text);
    *text = value != NULL && value[0] != '\0' ? hf_strdup(value) : NULL;
}

static void schedule(struct recorded_job *job, uint64_t delay_ms)
{
    const uint64_t due_at = hf_clock_now_ms() + delay_ms;

    if (due_at < job->entry.task.due_at)
        job->entry.task.due_at = due_at;
}

void hf_recorder_submitted(struct hf_recorder *r, const char *cluster_path, const char *id)
{
    struct hf_held_job held;

    const bool was_off = is_off(r);
    r->is_needed = true;
    if (was_off && !is_off(r))
        hf_job_table_refresh(&r->table);
    if (is_off(r) || !hf_held_job_read(state_of(r), cluster_path, id, &held))
        return;
    struct hf_tabled_job *entry = hf_job_table_find(&r->table, cluster_path, id);
    if (entry == NULL && (entry = hf_job_table_add(&r->table, cluster_path, id)) == NULL)
        return;
    struct recorded_job *job = (struct recorded_job *)entry;
    entry->task.storage = hf_task_storage(held.directory);
    entry->task.is_urgent = true;
    job->is_checked = job->is_dropped = false;
    schedule(job, 0);
    hf_queue_kick(r->table.queue);
}

/* The job's first checkpoint, or one in another directory, needs a fallback record beside it. */
static void follow_checkpoint(const struct hf_recorder *r, struct recorded_job *job)
{
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_held_job held;

    if (!job->needs_fallback || HF_MUTANT(fallback_ignores_checkpoints) ||
        !hf_held_job_read(state_of(r), job->entry.listed.cluster, job->entry.listed.id, &held))
        return;
    hf_fallback_parent(held.checkpoint, parent);
    if (strcmp(parent, hf_text_or(job->checkpoint_parent, "")) == 0)
        return;
    job->is_checked = false;
    schedule(job, 0);
    hf_queue_kick(r->table.queue);
}

void hf_recorder_committed(struct hf_recorder *r, const char *cluster_path, const char *id)
{
    struct hf_tabled_job *entry = hf_job_table_find(&r->table, cluster_path, id);

    if (entry != NULL)
        follow_checkpoint(r, (struct recorded_job *)entry);
}

/* ---------------------------------------------------------------------------- an attempt */

static void failure_log(const struct recorded_job *job, const struct hf_record_result *result)
{
    struct hf_cluster_ref cluster;

    hf_held_place_cluster(job->entry.listed.cluster, &cluster);
    hf_log(result->outcome.is_missing || job->is_restored ? HF_LOG_WARN : HF_LOG_INFO,
           "gc.record_failed", "cluster=%s job=%s error=%s", hf_cluster_label(cluster.path).text,
           job->entry.listed.id, hf_log_quote(result->error.text).text);
}

/* The checkpoint objects of a running job protect it too. */
static uint64_t recheck_ms(const struct recorded_job *job)
{
    return job->is_linked || (job->has_other_store && !job->is_running) ? SHORT_RECHECK_MS
                                                                        : RECHECK_MS;
}

static void write_end(struct recorded_job *job, const struct hf_record_result *result)
{
    struct hf_task *task = &job->entry.task;
    const bool has_failed = result->error.status != HF_OK;

    if (has_failed && job->failure == NULL)
        failure_log(job, result);
    text_replace(&job->failure, has_failed ? result->error.text : NULL);
    text_replace(&job->name, has_failed || result->needs_fallback ? NULL : result->outcome.name);
    job->needs_fallback = result->needs_fallback || has_failed;
    for (size_t i = 0; i < HF_COUNT_OF(job->fallbacks); i++) {
        if (result->fallback.at[i][0] != '\0')
            text_replace(&job->fallbacks[i], result->fallback.at[i]);
    }
    job->is_checked = task->due_at == HF_NEVER || has_failed;
    if (!has_failed)
        task->failures = 0;
    job->has_other_store = result->outcome.has_other_store;
    job->is_linked = result->fallback.is_linked;
    schedule(job, has_failed ? hf_task_fail(task) : recheck_ms(job));
}

/* A record that remains only keeps more files, so a failed removal is not repeated. The job may have been submitted
 * again during the removal. */
static void removal_end(struct hf_recorder *r, struct recorded_job *job,
                        const struct hf_record_result *result)
{
    struct hf_cluster_ref cluster;
    char id[HF_JOB_ID_SIZE];

    if (result->error.status != HF_OK && job->failure == NULL)
        failure_log(job, result);
    hf_held_place_active(job->entry.listed.cluster, &cluster);
    memcpy(id, job->entry.listed.id, sizeof id);
    hf_job_table_remove(&r->table, &job->entry);
    hf_recorder_submitted(r, cluster.path, id);
}

static void attempt_end(struct hf_run *run, const struct hf_record_result *result)
{
    struct hf_recorder *r = run->owner;
    const enum hf_record_action action = r->attempts[run->slot].action;
    struct recorded_job *job = job_of(run);

    if (job != NULL && action == HF_RECORD_REMOVE) {
        removal_end(r, job, result);
    } else if (job != NULL && action == HF_RECORD_WRITE) {
        write_end(job, result);
        follow_checkpoint(r, job);
    } else if (job != NULL && result->error.status == HF_OK) {
        schedule(job, recheck_ms(job));
    } else if (job != NULL) {
        job->is_checked = false;
        schedule(job, 0);
    }
    hf_run_end(run);
}

static void attempt_done(struct hf_run *run, struct hf_wire *reply, const struct hf_error *failure)
{
    struct hf_record_result result = {.outcome.is_missing = false};

    if (reply != NULL)
        HF_WIRE(reply, result);
    if (reply == NULL)
        result.error = *failure;
    else if (!hf_wire_is_good(reply))
        hf_error_set(&result.error, HF_NO_MEMORY, "out of memory");
    attempt_end(run, &result);
}

static void order_send(struct hf_run *run, struct hf_bytes graph)
{
    const struct hf_recorder *r = run->owner;
    struct hf_service *service = r->table.service;
    const struct attempt *attempt = &r->attempts[run->slot];
    const struct recorded_job *job = job_of(run);
    char store_id[2 * sizeof service->store_id->bytes + 1];
    char ns[HF_NAME_MAX + 1] = "";
    char name[HF_NAME_MAX + 1] = "";
    struct hf_record_order order = {
        .action = attempt->action,
        .job = {.directory = job->directory != NULL ? job->directory : "",
                .store_id = store_id,
                .creation =
                    attempt->held.is_application ? HF_RECORD_BESIDE_FILES : HF_RECORD_IF_SAFE},
        .graph = graph,
        .checkpoint = attempt->held.checkpoint,
        .expected_home = attempt->held.expected_home,
        .has_object = attempt->held.has_object,
        .name = job->name != NULL ? job->name : ""};
    struct hf_wire request = hf_wire_writer();
    struct hf_cluster_ref cluster;

    hf_held_place_cluster(job->entry.listed.cluster, &cluster);
    hf_cluster_ref_names(cluster.path, ns, name, sizeof ns);
    order.cluster = cluster.path;
    hf_hex_encode(service->store_id->bytes, sizeof service->store_id->bytes, store_id);
    for (size_t i = 0; i < HF_COUNT_OF(job->fallbacks); i++)
        hf_text_copy(order.fallback.at[i], sizeof order.fallback.at[i],
                     hf_text_or(job->fallbacks[i], ""));
    hf_stored_gaps_read(state_of(r), &order.gaps);
    hf_record_order_wire(&request, &order);
    hf_named_cluster_rules_write(&request, service, ns, name);
    hf_run_send(run, &request, 0);
}

static void graph_read(struct hf_blob_req *req, enum hf_status status)
{
    struct attempt *attempt = HF_CONTAINER_OF(req, struct attempt, graph);
    struct hf_run *run = attempt->run;
    struct recorded_job *job = job_of(run);
    hf_auto_buf struct hf_buf graph = req->data;
    struct hf_record_result result = {.outcome.is_missing = false};

    hf_error_set(&result.error, status, "the job graph cannot be read: %.400s", req->error.text);
    req->data = (struct hf_buf){0};
    hf_blob_req_release(req);
    /* Flink may have deleted the directory of a job that has ended during the read. */
    if (job != NULL && !hf_held_job_read(state_of(run->owner), job->entry.listed.cluster,
                                         job->entry.listed.id, &attempt->held)) {
        schedule(job, DELAY_MS);
        hf_run_end(run);
    } else if (status == HF_OK && job != NULL) {
        order_send(run, hf_buf_bytes(&graph));
    } else {
        attempt_end(run, &result);
    }
}

/* All copies of a job in a cluster share one directory. */
static bool has_other_copy(const struct hf_recorder *r, const struct hf_listed_job *job)
{
    const struct hf_job_table *table = &r->table;
    char prefix[HF_KEY_SIZE_MAX];
    struct hf_cluster_ref cluster;
    struct hf_cluster_ref active;
    struct hf_held_job held;

    hf_held_place_cluster(job->cluster, &cluster);
    hf_held_place_active(job->cluster, &active);
    snprintf(prefix, sizeof prefix, "%s/", cluster.path);
    for (size_t i = hf_job_table_place(table, prefix, ""); i < table->count; i++) {
        const struct hf_tabled_job *other = table->jobs[i];
        if (strncmp(other->listed.cluster, prefix, strlen(prefix)) != 0)
            break;
        if (!other->is_listed || strcmp(other->listed.id, job->id) != 0)
            continue;
        hf_held_place_active(other->listed.cluster, &cluster);
        if (strcmp(cluster.path, active.path) == 0)
            return true;
    }
    return hf_held_job_read(state_of(r), active.path, job->id, &held);
}

/* Only a listing shows whether the job has moved to another place. */
static void absence_start(struct hf_run *run)
{
    struct hf_recorder *r = run->owner;
    struct recorded_job *job = job_of(run);

    if (job->is_dropped && job->directory != NULL &&
        (!has_other_copy(r, &job->entry.listed) || HF_MUTANT(daemon_ignores_other_copies))) {
        r->attempts[run->slot].action = HF_RECORD_REMOVE;
        order_send(run, (struct hf_bytes){0});
        return;
    }
    if (job->is_dropped)
        hf_job_table_remove(&r->table, &job->entry);
    else
        schedule(job, DELAY_MS);
    hf_run_end(run);
}

static void attempt_start(struct hf_run *run)
{
    struct hf_recorder *r = run->owner;
    struct attempt *attempt = &r->attempts[run->slot];
    struct recorded_job *job = job_of(run);
    const struct hf_held_job *held = &attempt->held;
    char parent[HF_GC_FILES_PATH_MAX];

    run->task->due_at = HF_NEVER;
    run->task->is_urgent = false;
    *attempt = (struct attempt){.run = run, .action = HF_RECORD_WRITE};
    if (!hf_held_job_read(state_of(r), job->entry.listed.cluster, job->entry.listed.id,
                          &attempt->held)) {
        absence_start(run);
        return;
    }
    if (job->is_checked && job->name != NULL && job->graph_revision == held->graph.revision &&
        job->directory != NULL && strcmp(job->directory, held->directory) == 0)
        attempt->action = HF_RECORD_LOOK;
    text_replace(&job->directory, held->directory);
    hf_fallback_parent(held->checkpoint, parent);
    text_replace(&job->checkpoint_parent, parent);
    job->graph_revision = held->graph.revision;
    job->is_running =
        held->checkpoint[0] != '\0' &&
        hf_leader_get(state_of(r), job->entry.listed.cluster, &(struct hf_leader_info){.fence = 0});
    job->is_restored = held->registered_ms < *r->store_made_ms;
    if (attempt->action == HF_RECORD_WRITE && held->graph.blob[0] != '\0')
        hf_blob_read(r->table.service->blob, &attempt->graph, held->graph.blob, 0, 0,
                     GRAPH_BYTES_MAX, graph_read);
    else
        order_send(run, (struct hf_bytes){0});
}

/* ---------------------------------------------------------------------------- the table */

static bool job_is_wanted(struct hf_job_table *table, const struct hf_listed_job *listed,
                          const struct hf_tabled_job *known)
{
    (void)table;
    (void)listed;
    (void)known;
    return true;
}

static void job_update(struct hf_job_table *table, struct hf_tabled_job *entry,
                       const struct hf_listed_job *listed)
{
    const struct hf_recorder *r = recorder_of(table);
    struct recorded_job *job = (struct recorded_job *)entry;
    struct hf_leader_info leader;
    struct hf_cluster_ref cluster;
    struct hf_held_job held;

    job->is_dropped = false;
    if (entry->is_listed ? entry->listed.graph_revision == listed->graph_revision
                         : job->is_checked && job->graph_revision == listed->graph_revision)
        return;
    const bool is_aside = hf_held_place_cluster(listed->cluster, &cluster);
    const bool is_led = !is_aside && hf_leader_get(table->ks, cluster.path, &leader);
    const bool is_read = (!is_led || !r->has_listed) &&
                         hf_held_job_read(table->ks, listed->cluster, listed->id, &held);
    /* Flink deletes the record of a job that it ends. */
    if (is_read && !is_led)
        text_replace(&job->directory, held.directory);
    /* A leader from before a copy of the store writes records with the ID of the source. */
    const bool waits =
        is_led &&
        (leader.granted_ms >= *r->store_made_ms || HF_MUTANT(copy_waits_for_the_plugin)) &&
        (r->has_listed || (is_read && held.checkpoint[0] != '\0'));
    job->is_checked = false;
    schedule(job, waits ? DELAY_MS : 0);
}

/* The attempt removes the entry. */
static bool job_outlives(struct hf_job_table *table, struct hf_tabled_job *entry)
{
    struct recorded_job *job = (struct recorded_job *)entry;

    (void)table;
    job->is_dropped = true;
    schedule(job, 0);
    return true;
}

static void job_release(struct hf_tabled_job *entry)
{
    struct recorded_job *job = (struct recorded_job *)entry;

    hf_free(job->directory);
    hf_free(job->name);
    hf_free(job->failure);
    hf_free(job->checkpoint_parent);
    for (size_t i = 0; i < HF_COUNT_OF(job->fallbacks); i++)
        hf_free(job->fallbacks[i]);
}

static void table_listed(struct hf_job_table *table, bool is_merged)
{
    struct hf_recorder *r = recorder_of(table);

    r->has_listed |= is_merged;
    r->lists_at = hf_clock_now_ms() + LISTING_PAUSE_MIN_MS + table->cpu_ms * LISTING_PAUSE_FACTOR;
}

static void recorder_tick(void *owner)
{
    struct hf_recorder *r = owner;

    if (!is_off(r) && r->lists_at <= hf_clock_now_ms())
        hf_job_table_refresh(&r->table);
}

void hf_recorder_attached(struct hf_recorder *r, const struct hf_cluster_ref *cluster,
                          bool writes_records)
{
    struct hf_cluster_info info;

    if (!is_off(r))
        return;
    r->is_needed = !writes_records || (hf_cluster_get(state_of(r), cluster, &info) &&
                                       info.registered_ms < *r->store_made_ms);
    recorder_tick(r);
}

static void recorder_lost_lead(void *owner)
{
    struct hf_recorder *r = owner;

    r->lists_at = 0;
    r->has_listed = false;
    hf_job_table_clear(&r->table);
}

struct hf_recorder *hf_recorder_new(struct hf_runner *runner, struct hf_service *service,
                                    const uint64_t *store_made_ms)
{
    static const struct hf_job_table_ops table_ops = {.job_size = sizeof(struct recorded_job),
                                                      .list = hf_held_jobs_list,
                                                      .wants = job_is_wanted,
                                                      .update = job_update,
                                                      .outlives = job_outlives,
                                                      .release = job_release,
                                                      .listed = table_listed};
    static const struct hf_queue_ops ops = {.start = attempt_start,
                                            .done = attempt_done,
                                            .tick = recorder_tick,
                                            .tick_ms = TICK_MS,
                                            .lead = recorder_tick,
                                            .lost_lead = recorder_lost_lead,
                                            .free = hf_free};
    struct hf_recorder *r = hf_calloc(1, sizeof *r);

    if (r == NULL)
        return NULL;
    r->store_made_ms = store_made_ms;
    r->table = (struct hf_job_table){.ops = &table_ops,
                                     .service = service,
                                     .runner = runner,
                                     .queue = hf_queue_new(runner, &hf_record_kind, &ops, r),
                                     .clusters = "*"};
    return r;
}

/* ---------------------------------------------------------------------------- reports */

struct sums {
    uint64_t pending;
    uint64_t failing;
    bool is_working;
    const struct recorded_job *first_failing;
};

static struct sums sums_of(const struct hf_recorder *r, const char *clusters)
{
    const uint64_t now = hf_clock_now_ms();
    struct sums sums = {.is_working = r->table.is_listing || (!is_off(r) && !r->has_listed)};

    for (size_t i = 0; i < r->table.count; i++) {
        const struct recorded_job *job = (const struct recorded_job *)r->table.jobs[i];
        struct hf_cluster_ref cluster;
        hf_held_place_cluster(job->entry.listed.cluster, &cluster);
        if (!hf_clusters_fit_path(clusters, cluster.path))
            continue;
        sums.pending += !job->is_checked;
        sums.is_working |= job->entry.task.run != NULL || job->entry.task.due_at <= now;
        if (job->failure != NULL && sums.failing++ == 0)
            sums.first_failing = job;
    }
    return sums;
}

json_t *hf_recorder_status(const struct hf_recorder *r, const char *clusters)
{
    const struct sums sums = sums_of(r, clusters);
    const struct recorded_job *job = sums.first_failing;
    struct hf_cluster_ref cluster = {""};
    const bool is_aside = job != NULL && hf_held_place_cluster(job->entry.listed.cluster, &cluster);

    return json_pack(
        "{s:b, s:b, s:I, s:I, s:o}", "listed", (int)r->has_listed, "working", (int)sums.is_working,
        "pending", (json_int_t)sums.pending, "failing", (json_int_t)sums.failing, "error",
        job != NULL
            ? json_sprintf("%sjob %s of cluster %s: %s", is_aside ? "deleted or quarantined " : "",
                           job->entry.listed.id, hf_cluster_label(cluster.path).text, job->failure)
            : json_null());
}

void hf_recorder_metrics(const struct hf_recorder *r, const char *clusters, struct hf_buf *out)
{
    hf_metric(out, "holdfast_gc_failing_records",
              "Number of jobs whose submission record the daemon cannot check or write.",
              sums_of(r, clusters).failing);
}
