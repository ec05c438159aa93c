/* A round has four parts:
 *
 *   PART_STORED     the unfinished jobs on the plugin and in server mode
 *   PART_OBSERVED   what only Flink's REST API shows
 *   PART_NOTICES    failures and empty starts in all sources, from the records of runs
 *   PART_TRACKED    forgets the intervals of jobs that are gone */
#include "daemon/monitor/job_alerts.h"

#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"
#include "rpc/jobs/job_walk.h"

#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <string.h>

enum {
    AGE_MS_MIN = 60 * 1000,    /* no checkpoint counts as old before */
    END_UNSEEN_MS = 30 * 1000, /* a late poll may still show the end */
    EMPTY_STARTS_MAX = 16,     /* in a row that an alert looks back */
};

/* A job's newest checkpoint seen, and the interval in which they come. */
struct tracked {
    uint64_t key; /* hash of cluster and job */
    uint64_t id;
    uint64_t completed_ms;
    uint64_t seen_ms; /* when this run of the job was first met, by the wall clock */
    uint64_t gap_ms;  /* mean time between checkpoints; 0: not known yet */
    uint64_t round;   /* in which the job was last met */
    LIST_ENTRY(tracked) link;
};

struct hf_job_alerts {
    struct hf_service *service;
    struct hf_alerts *alerts;
    const struct hf_observer *observer;
    void *index; /* tsearch; the same as `tracked` */
    LIST_HEAD(, tracked) tracked;
    uint64_t round;
    enum { PART_STORED, PART_OBSERVED, PART_NOTICES, PART_TRACKED } part;
    struct hf_job_walk walk;
    struct hf_cluster_ref at;
    struct tracked *next_tracked;
};

/* ---------------------------------------------------------------------------- checkpoints */

static int by_key(const void *a, const void *b)
{
    const struct tracked *one = a;
    const struct tracked *other = b;

    return (one->key > other->key) - (one->key < other->key);
}

/* Finds or adds the entry of a job. NULL: no memory. Two jobs with
 * the same hash would share an interval, which costs an alert that comes early or late. */
static struct tracked *tracked_get(struct hf_job_alerts *s, const char *cluster, const char *job)
{
    const struct tracked key = {
        .key = hf_text_hash(hf_text_hash(HF_TEXT_HASH, cluster, strlen(cluster) + 1), job,
                            strlen(job))};
    struct tracked *const *found = tfind(&key, &s->index, by_key);

    if (found != NULL)
        return *found;
    struct tracked *t = hf_memdup(&key, sizeof key);
    if (t == NULL || tsearch(t, &s->index, by_key) == NULL) {
        hf_free(t);
        return NULL;
    }
    LIST_INSERT_HEAD(&s->tracked, t, link);
    return t;
}

static void tracked_free(void *arg)
{
    struct tracked *t = arg;

    LIST_REMOVE(t, link);
    hf_free(t);
}

/* Learns from the checkpoints that are seen in which interval they come. A longer gap counts at
 * once, a shorter one bit by bit (a quarter each time), so that a job that is slow now and then
 * raises no alert. A restored snapshot has no completion time, and a lower ID belongs to a new run,
 * so the measurement begins again after both. */
static struct tracked track(struct hf_job_alerts *s, const char *cluster_path, const char *job,
                            const struct hf_checkpoint_info *newest, uint64_t wall_ms)
{
    struct tracked *slot = tracked_get(s, cluster_path, job);

    if (slot == NULL)
        return (struct tracked){.gap_ms = 0};
    if (slot->round == 0 || newest->id < slot->id ||
        (newest->id != slot->id && (slot->completed_ms == 0 || newest->completed_ms == 0))) {
        slot->id = newest->id;
        slot->completed_ms = newest->completed_ms;
        slot->seen_ms = wall_ms;
        slot->gap_ms = 0;
    }
    slot->round = s->round;
    if (newest->id > slot->id && newest->completed_ms > slot->completed_ms) {
        uint64_t gap_ms = (newest->completed_ms - slot->completed_ms) / (newest->id - slot->id);
        uint64_t before_ms = slot->gap_ms - slot->gap_ms / 4;
        slot->gap_ms = gap_ms > before_ms ? gap_ms : before_ms;
        slot->id = newest->id;
        slot->completed_ms = newest->completed_ms;
    }
    return *slot;
}

/* Raises checkpoint-old when the newest checkpoint is older than alerts.checkpoint-intervals
 * times the learned interval, but not before AGE_MS_MIN (or alerts.checkpoint-age, if that is
 * shorter). While the interval is not known, alerts.checkpoint-age counts. */
static void check_age(struct hf_job_alerts *s, struct hf_keyspace ks, const char *cluster_path,
                      const char *job, uint64_t led_ms)
{
    const struct hf_config *c = s->service->config;
    struct hf_checkpoint_info newest;
    const struct hf_alert_labels labels = {.path = cluster_path, .job = job};

    /* Savepoints are made by people, not by the interval. */
    if (hf_checkpoints_of(ks, cluster_path, job, false, &newest) == 0)
        return;
    uint64_t wall = hf_clock_wall_ms();
    struct tracked tracked = track(s, cluster_path, job, &newest, wall);
    uint64_t gap_ms = tracked.gap_ms;
    bool is_restored = newest.completed_ms == 0;
    uint64_t limit_ms = c->alerts_checkpoint_age;
    if (gap_ms > 0 && gap_ms < UINT64_MAX / 1000) {
        limit_ms = gap_ms * c->alerts_checkpoint_intervals;
        if (limit_ms < AGE_MS_MIN && limit_ms < c->alerts_checkpoint_age)
            limit_ms =
                AGE_MS_MIN < c->alerts_checkpoint_age ? AGE_MS_MIN : c->alerts_checkpoint_age;
    }
    /* After a failover the job has to start first, so its time begins with the new
     * JobManager's lead. */
    uint64_t from_ms = is_restored ? tracked.seen_ms : newest.completed_ms;
    from_ms = from_ms > led_ms ? from_ms : led_ms;
    bool old = wall > from_ms && wall - from_ms > limit_ms;
    const struct hf_alert *told = hf_alerts_find(s->alerts, HF_ALERT_CHECKPOINT_OLD, &labels);
    /* A new leader does not know the interval yet. An alert that is firing stays until a
     * checkpoint has come since it was raised. */
    if (!old && told != NULL && told->state == HF_ALERT_FIRING && gap_ms == 0 &&
        newest.completed_ms < told->since_ms)
        old = true;
    if (old && is_restored)
        hf_alerts_set(s->alerts, true, HF_ALERT_CHECKPOINT_OLD, &labels, HF_ALERT_WARNING,
                      "No checkpoint has completed since the restore from snapshot %" PRIu64
                      "; the limit is %" PRIu64 " s",
                      newest.id, limit_ms / 1000);
    else if (old)
        hf_alerts_set(s->alerts, true, HF_ALERT_CHECKPOINT_OLD, &labels, HF_ALERT_WARNING,
                      "Checkpoint %" PRIu64 " completed %" PRIu64 " s ago; %s%" PRIu64 " s",
                      newest.id, (wall - newest.completed_ms) / 1000,
                      gap_ms > 0 ? "the usual interval is " : "the limit is ",
                      (gap_ms > 0 ? gap_ms : limit_ms) / 1000);
}

/* The conditions under which check_age comes to a finding. */
static bool is_judged_here(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *job)
{
    struct hf_checkpoint_info newest;
    struct hf_leader_info leader;

    return hf_leader_get(ks, ref->path, &leader) &&
           hf_job_state_get(ks, ref, job) == HF_JOB_RUNNING &&
           hf_checkpoints_of(ks, ref->path, job, false, &newest) > 0;
}

/* The observer counts exactly, and tells savepoints apart, so it takes precedence. */
static void check_failures(struct hf_job_alerts *s, const struct hf_job_cluster *cluster,
                           const char *job)
{
    uint64_t failed = hf_job_failed_checkpoints(cluster, job);
    uint64_t lag_ms;

    if (failed >= s->service->config->alerts_checkpoint_failures &&
        !hf_observer_lag(s->observer, cluster->ref.path, job, &lag_ms))
        hf_alerts_set(s->alerts, true, HF_ALERT_CHECKPOINT_FAILING,
                      &(struct hf_alert_labels){.path = cluster->ref.path, .job = job},
                      HF_ALERT_WARNING,
                      "at least %" PRIu64
                      " consecutive checkpoints were triggered and have not "
                      "completed. The JobManager's log has the cause",
                      failed);
}

/* ---------------------------------------------------------------------------- clusters */

/* Raises application-two-jobs if `job` runs next to `first`, the first running job found in the
 * same application cluster. A stored graph is not enough: a job runs once its JobMaster has
 * published an address. The jobs of a Flink 2.3 multi-job application count as one. */
static void check_application_job(struct hf_job_alerts *s, struct hf_keyspace ks, const char *path,
                                  const char *job, char first[HF_JOB_ID_SIZE])
{
    struct hf_address_info address;
    char component[HF_JOB_ID_SIZE + 4];
    char names[2][HF_JOB_NAME_SIZE];
    char shown[2][HF_ALERT_NAME_SIZE];

    snprintf(component, sizeof component, "job-%.32s", job);
    if (!hf_address_get(ks, path, component, &address))
        return;
    if (first[0] == '\0')
        snprintf(first, HF_JOB_ID_SIZE, "%.32s", job);
    if (strcmp(first, job) == 0 || hf_job_ids_are_related(first, job))
        return;
    hf_job_name_get(s->service, ks, path, first, names[0]);
    hf_job_name_get(s->service, ks, path, job, names[1]);
    hf_alerts_set(
        s->alerts, true, HF_ALERT_APPLICATION_TWO_JOBS, &(struct hf_alert_labels){.path = path},
        HF_ALERT_CRITICAL,
        "Jobs %s (%s) and %.32s (%s) both run in this application cluster and may write to "
        "the same sinks. Cancel the job that does not belong to the current deployment",
        first, hf_alert_job_name(shown[0], hf_text_or(names[0], "name unknown")), job,
        hf_alert_job_name(shown[1], hf_text_or(names[1], "name unknown")));
}

/* Appends the job's name to a list. False: the name is not known, or does not fit. */
static bool name_append(const struct hf_job_cluster *cluster, const char *job, char *list,
                        size_t size)
{
    char name[HF_JOB_NAME_SIZE];
    char shown[HF_ALERT_NAME_SIZE];
    size_t used = strlen(list);

    hf_job_name_get(cluster->service, cluster->ks, cluster->ref.path, job, name);
    if (name[0] == '\0' || used + strlen(hf_alert_job_name(shown, name)) + sizeof ", " > size)
        return false;
    snprintf(list + used, size - used, "%s%s", used > 0 ? ", " : ": ", shown);
    return true;
}

/* The alert about an application that has ended lasts only as long as that is news. */
static void application_report(struct hf_job_alerts *s, const struct hf_job_cluster *cluster,
                               size_t count, const char *names, const char *more)
{
    const struct hf_alert_labels labels = {.path = cluster->ref.path};

    if (cluster->is_yarn_news)
        hf_alerts_set(s->alerts, true, HF_ALERT_CLUSTER_NO_LEADER, &labels,
                      cluster->yarn == HF_YARN_FAILED ? HF_ALERT_CRITICAL : HF_ALERT_INFO,
                      "The YARN application has ended (%s) with %zu unfinished job(s)%s%s. To "
                      "restore a job, run `holdfast recover %s`",
                      hf_yarn_state_name(cluster->yarn), count, names, more,
                      hf_cluster_label(cluster->ref.path).text);
    else if (!cluster->is_stopped)
        hf_alerts_set(s->alerts, true, HF_ALERT_CLUSTER_NO_LEADER, &labels, HF_ALERT_CRITICAL,
                      "The cluster has %zu unfinished job(s) and no leading JobManager%s%s. %s",
                      count, names, more,
                      cluster->yarn == HF_YARN_ACTIVE
                          ? "Its YARN application has not ended; check the queue and the nodes"
                          : "Its YARN application was not checked; see orphans.not_checked in the "
                            "daemon's log");
}

static void leader_report(struct hf_job_alerts *s, const struct hf_job_cluster *cluster,
                          size_t count, const char *names, size_t named)
{
    const struct hf_alert_labels labels = {.path = cluster->ref.path};
    char more[48] = "";

    if (named > 0 && named < count)
        snprintf(more, sizeof more, " and %zu more", count - named);
    if (cluster->yarn == HF_YARN_UNKNOWN)
        s->service->ops->workload_wanted(s->service, cluster);
    if (cluster->yarn != HF_YARN_UNKNOWN)
        application_report(s, cluster, count, names, more);
    else if (cluster->is_stopped)
        hf_alerts_set(s->alerts, true, HF_ALERT_CLUSTER_NO_LEADER, &labels, HF_ALERT_INFO,
                      "%s. It has %zu unfinished job(s)%s%s%s", hf_job_cluster_stop_reason(cluster),
                      count, names, more,
                      cluster->workload == HF_WORKLOAD_UNKNOWN
                          ? ". Check its pods, and that orphans.kubernetes covers its namespace"
                          : "");
    else if (cluster->workload == HF_WORKLOAD_OVERDUE)
        hf_alerts_set(s->alerts, true, HF_ALERT_CLUSTER_NO_LEADER, &labels, HF_ALERT_CRITICAL,
                      "The cluster has %zu unfinished job(s) and no leading JobManager%s%s. Its "
                      "workload should run; check the workload's status and its pods",
                      count, names, more);
    else
        hf_alerts_set(s->alerts, true, HF_ALERT_CLUSTER_NO_LEADER, &labels, HF_ALERT_CRITICAL,
                      "The cluster has %zu unfinished job(s) and no leading JobManager%s%s. If the "
                      "cluster is retired, %s",
                      count, names, more,
                      cluster->source == HF_SOURCE_PLUGIN
                          ? "run `holdfast clusters delete`"
                          : "delete its znodes with `holdfast orphans clean`");
}

/* A migration leaves the HA metadata in the source that the cluster no longer uses. */
static bool is_led_elsewhere(const struct hf_job_cluster *cluster)
{
    bool is_plugin = cluster->source == HF_SOURCE_PLUGIN;
    struct hf_job_cluster other;

    if (strcmp(cluster->ns, "default") != 0)
        return false;
    hf_job_cluster_init(&other, cluster->service, cluster->ks,
                        is_plugin ? HF_SOURCE_ZOOKEEPER : HF_SOURCE_PLUGIN, &cluster->ref);
    return other.is_led;
}

static void check_cluster(struct hf_job_alerts *s, struct hf_job_cluster *cluster)
{
    const char *path = cluster->ref.path;
    struct hf_leader_info leader = {0};
    struct hf_deployment_info deployment;
    char first[HF_JOB_ID_SIZE] = "";
    char job[HF_JOB_ID_SIZE] = "";
    char names[256] = "";
    size_t without_leader = 0;
    size_t named = 0;

    bool has_plugin =
        cluster->source == HF_SOURCE_PLUGIN && hf_leader_get(cluster->ks, path, &leader);
    bool is_application = has_plugin && hf_deployment_get(cluster->ks, &cluster->ref, &deployment);
    cluster->skips_results = true;
    while (hf_job_cluster_next(cluster, job)) {
        enum hf_job_status status = hf_job_status_get(cluster, job);
        if (hf_job_lacks_leader(cluster, job, status)) {
            without_leader++;
            named += name_append(cluster, job, names, sizeof names);
        } else if (status == HF_STATUS_RUNNING || (status == HF_STATUS_NO_GRAPH && has_plugin)) {
            check_failures(s, cluster, job);
        }
        if (status == HF_STATUS_RUNNING && has_plugin)
            check_age(s, cluster->ks, path, job, leader.granted_ms);
        if (status == HF_STATUS_RUNNING && is_application)
            check_application_job(s, cluster->ks, path, job, first);
    }
    if (without_leader > 0 && !is_led_elsewhere(cluster))
        leader_report(s, cluster, without_leader, names, named);
}

/* ---------------------------------------------------------------------------- runs */

/* The rest of the cause is omitted, because the message of an exception can contain secrets. */
static void failure_report(struct hf_job_alerts *s, const char *path, const struct hf_job_run *run)
{
    char type[HF_RUNS_TEXT_MAX + 1] = "";

    hf_bytes_text(run->cause, type, sizeof type);
    type[strcspn(type, ": ")] = '\0';
    const char *name = strrchr(type, '.') != NULL ? strrchr(type, '.') + 1 : type;
    bool is_lost = hf_runs_state_left(run).size == 0 && run->flags.has_checkpoint &&
                   hf_runs_checkpoint_is_deleted(run);
    /* Without state of its own, only the cluster leads to that of earlier runs. */
    bool has_state =
        run->flags.has_checkpoint || run->flags.has_savepoint || run->restored_from.size > 0;
    hf_alerts_set(
        s->alerts, true, HF_ALERT_JOB_FAILED,
        &(struct hf_alert_labels){.path = path, .job = run->job}, HF_ALERT_CRITICAL,
        "the job has failed and will not restart%s%.60s%s. %sRun `holdfast recover %s%s%s`",
        name[0] != '\0' ? " (" : "", name, name[0] != '\0' ? ")" : "",
        is_lost ? "Flink does not retain its checkpoints. " : "", hf_cluster_label(path).text,
        has_state ? " " : "", has_state ? run->job : "");
}

static void unseen_end_report(struct hf_job_alerts *s, const char *path,
                              const struct hf_job_run *run)
{
    if (run->status == HF_RUN_UNKNOWN && run->flags.has_checkpoint &&
        run->ended_ms + END_UNSEEN_MS <= s->service->ops->wall_ms(s->service))
        hf_alerts_set(s->alerts, true, HF_ALERT_JOB_FAILED,
                      &(struct hf_alert_labels){.path = path, .job = run->job}, HF_ALERT_WARNING,
                      "the job has ended, and may have failed: its JobManager exited before it "
                      "reported the final status. Unless the job was stopped or has finished, run "
                      "`holdfast recover %s %s`",
                      hf_cluster_label(path).text, run->job);
}

/* Moves *run to the first of several empty starts that followed a run with state. False: the previous run is
 * not one of them. *out_is_reused: a later run has the job ID of the run with that state. */
static bool first_empty_start(struct hf_keyspace ks, const char *path, struct hf_job_run *run,
                              bool *out_is_reused)
{
    char later[(EMPTY_STARTS_MAX + 1) * HF_JOB_ID_SIZE + 1];
    struct hf_job_run each = *run;
    bool is_found = false;

    snprintf(later, sizeof later, "%s ", run->job);
    *out_is_reused = strcmp(run->job, run->unused_job) == 0;
    for (int i = 0;
         i < EMPTY_STARTS_MAX && hf_runs_unused(ks, path, &each) && each.origin == HF_ORIGIN_EMPTY;
         i++) {
        snprintf(later + strlen(later), sizeof later - strlen(later), "%s ", each.job);
        if (each.unused_path.size > 0) {
            *run = each;
            *out_is_reused = strstr(later, each.unused_job) != NULL;
            is_found = true;
        }
    }
    return is_found;
}

/* The files may have been deleted since the run left them, so the text names the command that checks
 * them. `holdfast recover` advises the last run of a job ID. */
static void empty_start_report(struct hf_job_alerts *s, struct hf_keyspace ks, const char *path,
                               const struct hf_job_run *run)
{
    const struct hf_alert_labels labels = {.path = path, .job = run->job};
    const bool has_left = run->unused_path.size > 0;
    struct hf_job_run first = *run;
    struct hf_job_run writer;
    char remedy[HF_ALERT_TEXT_MAX];
    bool is_reused;

    const bool is_repeated = first_empty_start(ks, path, &first, &is_reused);
    const bool is_here = hf_runs_newest(ks, path, first.unused_job, &writer);
    if (is_reused)
        snprintf(remedy, sizeof remedy,
                 "check the path with `holdfast checkpoints verify`; `holdfast undo` lists the "
                 "trash");
    else
        snprintf(remedy, sizeof remedy, "run `holdfast recover %.300s%s%s`",
                 is_here ? hf_cluster_label(path).text : "", is_here ? " " : "", first.unused_job);
    if (is_repeated)
        hf_alerts_set(s->alerts, true, HF_ALERT_STARTED_EMPTY, &labels, HF_ALERT_WARNING,
                      "the job has started without state again. If that is a mistake, cancel it "
                      "and %s. The state before the empty starts was %.*s%s%.*s",
                      remedy, (int)first.unused_path.size, (const char *)first.unused_path.data,
                      has_left ? "; the previous run left " : "", (int)run->unused_path.size,
                      has_left ? (const char *)run->unused_path.data : "");
    else if (!has_left)
        hf_alerts_set(s->alerts, true, HF_ALERT_STARTED_EMPTY, &labels, HF_ALERT_WARNING,
                      "the job has started without state. Its previous run, job %s, has failed "
                      "and left no checkpoint",
                      run->unused_job);
    else
        hf_alerts_set(s->alerts, true, HF_ALERT_STARTED_EMPTY, &labels, HF_ALERT_WARNING,
                      "the job has started without state. If that is a mistake, cancel it and %s. "
                      "Its previous run left %.*s",
                      remedy, (int)run->unused_path.size, (const char *)run->unused_path.data);
}

static void check_notices(struct hf_job_alerts *s, struct hf_keyspace ks, const char *path)
{
    uint64_t wall_ms = s->service->ops->wall_ms(s->service);
    struct hf_job_run run;

    for (enum hf_notice_kind kind = HF_NOTICE_FAILED; kind <= HF_NOTICE_END_UNSEEN; kind++) {
        char job[HF_JOB_ID_SIZE] = "";
        while (hf_runs_notice_next(ks, path, kind, wall_ms, job)) {
            if (!hf_runs_newest(ks, path, job, &run))
                continue;
            if (kind == HF_NOTICE_STARTED_EMPTY)
                empty_start_report(s, ks, path, &run);
            else
                (kind == HF_NOTICE_FAILED ? failure_report : unseen_end_report)(s, path, &run);
        }
    }
}

/* ---------------------------------------------------------------------------- rounds */

/* A job is forgotten when two rounds have not met it. */
static void tracked_step(struct hf_job_alerts *s)
{
    struct tracked *t = s->next_tracked;

    s->next_tracked = LIST_NEXT(t, link);
    if (t->round + 2 >= s->round)
        return;
    tdelete(t, &s->index, by_key);
    tracked_free(t);
}

/* Each step reads the current state, because the walk keeps only names between two clusters. */
static bool stored_step(struct hf_job_alerts *s, struct hf_keyspace ks)
{
    s->walk.ks = ks;
    if (hf_job_walk_cluster_step(&s->walk) == HF_JOB_FOUND)
        check_cluster(s, &s->walk.cluster);
    return s->walk.source < HF_SOURCE_OBSERVED;
}

bool hf_job_alerts_step(struct hf_job_alerts *s)
{
    struct hf_keyspace ks = s->service->ops->confirmed(s->service, NULL);
    bool has_more;

    switch (s->part) {
    case PART_STORED:
        has_more = stored_step(s, ks);
        break;
    case PART_OBSERVED:
        has_more = hf_observer_alert_checkpoints(s->observer, &s->at, is_judged_here);
        break;
    case PART_NOTICES:
        has_more = hf_runs_notice_cluster_next(ks, &s->at);
        if (has_more)
            check_notices(s, ks, s->at.path);
        break;
    default:
        if (s->next_tracked == NULL)
            return false;
        tracked_step(s);
        return true;
    }
    if (!has_more) {
        s->part++;
        s->at.path[0] = '\0';
        s->next_tracked = LIST_FIRST(&s->tracked);
    }
    return true;
}

void hf_job_alerts_begin(struct hf_job_alerts *s)
{
    s->round++;
    s->part = PART_STORED;
    s->walk = (struct hf_job_walk){.service = s->service, .clusters = "*"};
}

void hf_job_alerts_forget(struct hf_job_alerts *s)
{
    tdestroy(s->index, tracked_free);
    s->index = NULL;
}

struct hf_job_alerts *hf_job_alerts_new(struct hf_service *service, struct hf_alerts *alerts,
                                        const struct hf_observer *observer)
{
    const struct hf_job_alerts jobs = {.service = service, .alerts = alerts, .observer = observer};

    return hf_memdup(&jobs, sizeof jobs);
}

void hf_job_alerts_free(struct hf_job_alerts *s)
{
    hf_job_alerts_forget(s);
    hf_free(s);
}
