#include "daemon/records/recorder.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "base/mutant.h"
#include "base/text.h"
#include "daemon/records/record_task.h"
#include "daemon/tasks/cluster_rules.h"
#include "daemon/verify/job_table.h"
#include "gc/formats/ha_files.h"
#include "loop/clock.h"
#include "rpc/access.h"
#include "rpc/patterns.h"
#include "store/clusters.h"
#include "store/events.h"
#include "store/value.h"

#include <stdio.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    LISTING_PAUSE_MIN_MS = 10 * 1000,
    LISTING_PAUSE_FACTOR = 200, /* times the CPU time of a listing */
    /* The plugin writes its own record in this time, and a failover is not slowed down. */
    DELAY_MS = 20 * 1000,
    /* limit.payload may have been higher when a graph was stored. A Java array holds no more. */
    GRAPH_BYTES_MAX = INT32_MAX,
};

/* Each change of it calls for another check. */
struct life {
    uint64_t changed_ms; /* of the cluster's leadership */
    bool has_jobmanager;
    bool has_checkpointed; /* under that JobManager */
};

struct recorded_job {
    struct hf_tabled_job entry;
    struct life life; /* as of the last listing */
    bool is_restored; /* as of the last attempt */
    bool is_checked;  /* since the last change */
    char *failure;    /* NULL: the last attempt has succeeded */
};

struct attempt {
    struct hf_run *run;
    struct hf_blob_req graph;
};

struct hf_recorder {
    struct hf_job_table table;
    const uint64_t *store_made_ms;
    uint64_t lists_at;
    bool has_listed;
    struct attempt attempts[HF_RECORD_SLOTS];
};

static struct hf_recorder *recorder_of(struct hf_job_table *table)
{
    return HF_CONTAINER_OF(table, struct hf_recorder, table);
}

/* NULL: the job has ended, or the lead has changed, since the run began. */
static struct recorded_job *job_of(const struct hf_run *run)
{
    return run->task != NULL ? HF_CONTAINER_OF(run->task, struct recorded_job, entry.task) : NULL;
}

static struct hf_keyspace state_of(const struct hf_recorder *r)
{
    return r->table.service->ops->confirmed(r->table.service, NULL);
}

static bool is_off(const struct hf_recorder *r)
{
    return strcmp(r->table.service->config->gc_policy, "off") == 0 &&
           !HF_MUTANT(rehearsal_writes_records);
}

/* False: the cluster has registered no storageDir. */
static bool cluster_read(const struct hf_recorder *r, const char *cluster,
                         struct hf_cluster_info *out)
{
    struct hf_cluster_ref ref;

    hf_text_copy(ref.path, sizeof ref.path, cluster);
    return hf_cluster_get(state_of(r), &ref, out) && out->storage_dir[0] != '\0';
}

/* An import or a repair leads a cluster without running its jobs. */
static bool is_jobmanager(struct hf_bytes holder)
{
    return !hf_bytes_start_with(holder, HF_BYTES_OF_STRING("holdfast "));
}

static struct life life_of(const struct hf_recorder *r, const struct hf_listed_job *job)
{
    const struct hf_keyspace ks = state_of(r);
    char checkpoints[HF_JOB_ID_SIZE + sizeof "/jobs//checkpoints/"];
    struct hf_leader_info leader;
    struct hf_walk walk;

    if (!hf_leader_get(ks, job->cluster, &leader) ||
        !is_jobmanager(HF_BYTES_OF_STRING(leader.holder)))
        return (struct life){.changed_ms = hf_events_leader_changed_ms(ks, job->cluster)};
    struct life life = {.changed_ms = leader.granted_ms, .has_jobmanager = true};
    snprintf(checkpoints, sizeof checkpoints, "/jobs/%s/checkpoints/", job->id);
    hf_walk_init(&walk, ks, job->cluster, checkpoints);
    while (!life.has_checkpointed && hf_walk_step(&walk))
        life.has_checkpointed = walk.entry.create_revision > leader.fence;
    return life;
}

/* 0: no election of a JobManager is recorded. */
static uint64_t last_election_ms(const struct hf_recorder *r, const char *cluster)
{
    struct hf_events_walk walk;
    struct hf_event event;
    uint64_t ms = 0;

    hf_events_leader_walk_init(&walk, state_of(r), cluster);
    while (hf_events_walk_next(&walk, &event)) {
        if (event.type == HF_EVENT_LEADER_ELECTED && is_jobmanager(event.subject))
            ms = event.time_ms;
    }
    return ms;
}

static void role_set(const struct hf_recorder *r, const struct hf_listed_job *listed,
                     const struct hf_cluster_info *cluster, struct hf_record_job *job)
{
    const struct life life = life_of(r, listed);

    job->elected_ms = life.has_jobmanager ? life.changed_ms : last_election_ms(r, listed->cluster);
    if (life.has_jobmanager)
        job->role = life.has_checkpointed ? HF_RECORD_RUNNING : HF_RECORD_STARTED;
    else if (cluster->registered_ms < *r->store_made_ms && job->elected_ms < *r->store_made_ms)
        job->role = HF_RECORD_RESTORED;
    else
        job->role = HF_RECORD_STOPPED;
}

/* ---------------------------------------------------------------------------- an attempt */

static void attempt_end(struct hf_run *run, const struct hf_record_result *result)
{
    struct recorded_job *job = job_of(run);

    if (job != NULL && result->error.status == HF_OK) {
        hf_free(job->failure);
        job->failure = NULL;
        job->entry.task.failures = 0;
    } else if (job != NULL) {
        if (job->failure == NULL)
            hf_log(result->is_missing || job->is_restored ? HF_LOG_WARN : HF_LOG_INFO,
                   "gc.record_failed", "cluster=%s job=%s error=%s",
                   hf_cluster_label(job->entry.listed.cluster).text, job->entry.listed.id,
                   hf_log_quote(result->error.text).text);
        hf_free(job->failure);
        job->failure = hf_strdup(result->error.text);
        const uint64_t pause_ms = hf_task_fail(&job->entry.task);
        if (job->entry.task.due_at == HF_NEVER)
            job->entry.task.due_at = hf_clock_now_ms() + pause_ms;
    }
    if (job != NULL)
        job->is_checked = job->entry.task.due_at == HF_NEVER || result->error.status != HF_OK;
    hf_run_end(run);
}

static void attempt_done(struct hf_run *run, struct hf_wire *reply, const struct hf_error *failure)
{
    struct hf_record_result result = {.is_missing = false};

    if (reply != NULL)
        HF_WIRE(reply, result);
    if (reply == NULL)
        result.error = *failure;
    else if (!hf_wire_is_good(reply))
        hf_error_set(&result.error, HF_NO_MEMORY, "out of memory");
    attempt_end(run, &result);
}

/* Reads the state again, because Flink may have deleted the directory of a job that has ended since the listing. */
static void order_send(struct hf_run *run, struct hf_bytes graph)
{
    const struct hf_recorder *r = run->owner;
    const struct hf_service *service = r->table.service;
    const struct hf_listed_job *listed = &job_of(run)->entry.listed;
    char directory[HF_GC_FILES_PATH_MAX];
    char checkpoint[HF_GC_FILES_PATH_MAX];
    char store_id[2 * sizeof service->store_id->bytes + 1];
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    struct hf_record_job job = {
        .directory = directory, .store_id = store_id, .checkpoint = checkpoint};
    struct hf_wire request = hf_wire_writer();
    struct hf_cluster_info info;
    struct hf_stored_job stored;

    const bool exists =
        hf_stored_job_read(state_of(r), service->config, listed->cluster, listed->id, &stored);
    if (exists) {
        hf_text_copy(checkpoint, sizeof checkpoint,
                     stored.job.count > 0
                         ? hf_text_or(stored.job.retained[stored.job.count - 1].uri, "")
                         : "");
        hf_job_recovery_release(&stored.job.recovery);
    }
    if (!exists || stored.graph_revision != listed->graph_revision ||
        !cluster_read(r, listed->cluster, &info) ||
        !hf_cluster_ref_names(listed->cluster, ns, name, sizeof ns)) {
        job_of(run)->life.changed_ms =
            HF_NEVER; /* a listing that still has the job schedules it again */
        attempt_end(run, &(struct hf_record_result){.is_missing = false});
        return;
    }
    role_set(r, listed, &info, &job);
    job_of(run)->is_restored = job.role == HF_RECORD_RESTORED;
    hf_hex_encode(service->store_id->bytes, sizeof service->store_id->bytes, store_id);
    hf_ha_jar_directory(info.storage_dir, name, "job", listed->id, directory, sizeof directory);
    hf_record_order_wire(&request, &job, &graph);
    hf_named_cluster_rules_write(&request, service->access, ns, name);
    hf_run_send(run, &request, 0);
}

static void graph_read(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_run *run = HF_CONTAINER_OF(req, struct attempt, graph)->run;
    hf_auto_buf struct hf_buf graph = req->data;
    struct hf_record_result result = {.is_missing = false};

    hf_error_set(&result.error, status, "the job graph cannot be read: %.400s", req->error.text);
    req->data = (struct hf_buf){0};
    hf_blob_req_release(req);
    if (status == HF_OK && job_of(run) != NULL)
        order_send(run, hf_buf_bytes(&graph));
    else
        attempt_end(run, &result);
}

static void attempt_start(struct hf_run *run)
{
    struct hf_recorder *r = run->owner;
    struct attempt *attempt = &r->attempts[run->slot];
    const struct hf_listed_job *listed = &job_of(run)->entry.listed;
    struct hf_payload_info graph;
    struct hf_cluster_ref ref;

    run->task->due_at = HF_NEVER;
    *attempt = (struct attempt){.run = run};
    hf_text_copy(ref.path, sizeof ref.path, listed->cluster);
    if (hf_payload_get(state_of(r), &ref, "graphs", listed->id, &graph))
        hf_blob_read(r->table.service->blob, &attempt->graph, graph.blob, 0, 0, GRAPH_BYTES_MAX,
                     graph_read);
    else
        order_send(run, (struct hf_bytes){0});
}

/* ---------------------------------------------------------------------------- the table */

/* A JobManager does not run a job without a job graph. */
static bool job_is_wanted(struct hf_job_table *table, const struct hf_listed_job *listed,
                          const struct hf_tabled_job *known)
{
    const struct hf_recorder *r = recorder_of(table);
    struct hf_cluster_info info;

    return listed->kind == HF_SOURCE_PLUGIN &&
           (known != NULL || cluster_read(r, listed->cluster, &info)) &&
           (listed->graph_revision != 0 || !life_of(r, listed).has_jobmanager);
}

static void job_update(struct hf_job_table *table, struct hf_tabled_job *entry,
                       const struct hf_listed_job *listed)
{
    struct recorded_job *job = (struct recorded_job *)entry;
    const struct life life = life_of(recorder_of(table), listed);

    if (entry->is_listed && entry->listed.graph_revision == listed->graph_revision &&
        job->life.changed_ms == life.changed_ms &&
        job->life.has_jobmanager == life.has_jobmanager &&
        job->life.has_checkpointed == life.has_checkpointed)
        return;
    const uint64_t due_at = hf_clock_now_ms() + (life.has_jobmanager ? DELAY_MS : 0);
    job->life = life;
    job->is_checked = false;
    if (due_at < entry->task.due_at)
        entry->task.due_at = due_at;
}

static bool job_outlives(struct hf_job_table *table, struct hf_tabled_job *entry)
{
    (void)table;
    (void)entry;
    return false;
}

static void job_release(struct hf_tabled_job *entry)
{
    hf_free(((struct recorded_job *)entry)->failure);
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
        if (!hf_clusters_fit_path(clusters, job->entry.listed.cluster))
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

    return json_pack(
        "{s:b, s:b, s:I, s:I, s:o}", "listed", (int)r->has_listed, "working", (int)sums.is_working,
        "pending", (json_int_t)sums.pending, "failing", (json_int_t)sums.failing, "error",
        job != NULL ? json_sprintf("job %s of cluster %s: %s", job->entry.listed.id,
                                   hf_cluster_label(job->entry.listed.cluster).text, job->failure)
                    : json_null());
}

void hf_recorder_metrics(const struct hf_recorder *r, const char *clusters, struct hf_buf *out)
{
    hf_metric(out, "holdfast_gc_failing_records",
              "Number of jobs whose submission record the daemon cannot check or write.",
              sums_of(r, clusters).failing);
}
