/* Looks at the parts of the daemon and at the state, and raises what is wrong. The order of a
 * tick:
 *
 *   every LOOK_MS    look_at_replica: store, certificate, leader, lease (each replica for itself)
 *   every ROUND_MS   round_step: all clusters, as background work (leader only)
 *   every SLOW_MS    leader changes, lost sessions, garbage, orphans (leader only)
 *
 * Conditions are raised as soon as they are seen. How long one has to last before people are
 * told is in alerts/rules.h.
 */
#include "daemon/alert_sources.h"

#include "base/memory.h"
#include "base/text.h"
#include "backends/common/blob_meter.h"
#include "base/yarn.h"
#include "daemon/candidate.h"
#include "daemon/capacity.h"
#include "daemon/gc/collector.h"
#include "daemon/monitor/job_alerts.h"
#include "daemon/orphans/scanner.h"
#include "daemon/security.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "store/clusters.h"
#include "store/events.h"
#include "store/flapping.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    LOOK_MS = 1000,         /* between looks at what concerns this replica */
    SLOW_MS = 5000,         /* between looks that walk over a list */
    ROUND_MS = 2000,        /* least time between the beginnings of two rounds over all clusters */
    ROUND_PAUSE_FACTOR = 4, /* the pause after a round is at least this many times its duration */
    ROUND_PAUSE_MAX_MS = 30 * 1000,
    STUCK_MS = 30 * 1000, /* no call to the storage has ended for so long */
    BUCKETS = 30,         /* parts of alerts.window in which lost sessions are counted */
};

struct hf_alert_sources {
    struct hf_alert_inputs in;
    uint64_t look_at_ms;
    uint64_t slow_at_ms;
    /* Calls to the storage as they were counted at the last look, by outcome. */
    uint64_t good;
    uint64_t bad;
    uint64_t full;
    uint64_t written;
    bool is_bad;
    bool is_full;
    uint64_t moved_ms; /* monotonic; when a call last ended, or none was under way */
    /* Lost sessions, in a ring of spans of time. lost_at has the span that a place counts
     * for. */
    uint64_t lost[BUCKETS];
    uint64_t lost_at[BUCKETS];
    struct hf_job_alerts *jobs;
    /* The round over all clusters: `at` is the cluster that was looked at last. */
    struct hf_slices slices;
    enum { ROUND_OVER, ROUND_QUOTAS, ROUND_JOBS, ROUND_HISTORIES } part;
    uint64_t round_at_ms; /* when the current round began, or the next one begins */
    struct hf_cluster_ref at;
};

/* Whether this leader may clear a condition that is counted since the lead began. An alert that
 * another leader has raised is left to the engine, which ends it when it was not raised again for a
 * whole window: this leader has not counted for long enough to know. */
static bool has_counted(struct hf_alert_sources *s, enum hf_alert_rule rule,
                        const struct hf_alert_labels *labels)
{
    const struct hf_alert *alert = hf_alerts_find(s->in.alerts, rule, labels);

    return alert != NULL && !alert->unconfirmed;
}

/* ---------------------------------------------------------------------------- this replica */

/* Outcomes that show a storage that does not serve us. NOT_FOUND and EXISTS are answers. */
static bool is_harm(enum hf_status status)
{
    return status == HF_UNAVAILABLE || status == HF_UNKNOWN || status == HF_TIMEOUT ||
           status == HF_INTERNAL || status == HF_FORBIDDEN || status == HF_UNAUTHENTICATED ||
           status == HF_LIMIT || status == HF_FULL;
}

/* From the meter's counts: calls failed and none succeeded since the last look, or none has
 * ended for STUCK_MS. Without a call nothing new is known, so the last finding stays. A store
 * is full until a write succeeds: reads say nothing about room. */
static void look_at_store(struct hf_alert_sources *s, uint64_t now)
{
    const struct hf_blob_meter *m = s->in.meter;
    uint64_t good = 0;
    uint64_t bad = 0;
    uint64_t full = 0;
    uint64_t written = 0;
    uint64_t begun = 0;

    for (int call = 0; call < HF_BLOB_CALLS; call++) {
        begun += m->calls[call].begun;
        for (int status = 0; status < HF_STATUS_COUNT; status++) {
            uint64_t n = m->calls[call].ended[status];
            if (status == HF_FULL)
                full += n;
            else if (is_harm((enum hf_status)status))
                bad += n;
            else
                good += n;
            if (status == HF_OK && (call == HF_BLOB_CREATE || call == HF_BLOB_COMMIT))
                written += n;
        }
    }
    if (good != s->good || bad != s->bad || full != s->full || begun == good + bad + full)
        s->moved_ms = now;
    bool stuck = now - s->moved_ms >= STUCK_MS;
    if (good != s->good)
        s->is_bad = false;
    else if (bad != s->bad)
        s->is_bad = true;
    if (written != s->written)
        s->is_full = false;
    else if (full != s->full)
        s->is_full = true;
    s->good = good;
    s->bad = bad;
    s->full = full;
    s->written = written;
    hf_alerts_set(s->in.alerts, s->is_bad || stuck, HF_ALERT_STORE_UNREACHABLE, NULL,
                  HF_ALERT_CRITICAL,
                  "Requests to the metadata store (%.100s) fail or time out. Jobs keep running, "
                  "but their checkpoints are not acknowledged",
                  s->in.config->store);
    hf_alerts_set(s->in.alerts, s->is_full, HF_ALERT_STORE_FULL, NULL, HF_ALERT_CRITICAL,
                  "The metadata store (%.100s) is out of space, so checkpoints cannot be committed",
                  s->in.config->store);
    hf_alerts_set(s->in.alerts, s->in.is_store_not_atomic, HF_ALERT_STORE_NOT_ATOMIC, NULL,
                  HF_ALERT_CRITICAL,
                  "The server of the metadata store (%.100s) lets concurrent puts overwrite each "
                  "other, so a change of leader can lose HA metadata. Move the store to another "
                  "server with `holdfast store copy`",
                  s->in.config->store);
}

/* A warning before the certificate ends, critical once it has: then clients refuse to
 * connect. */
static void look_at_certificate(struct hf_alert_sources *s)
{
    int64_t ends_s = hf_security_certificate_ends_s(s->in.security);
    int64_t left_s = ends_s - (int64_t)(hf_clock_wall_ms() / 1000);
    bool is = ends_s != 0 && left_s < (int64_t)(s->in.config->alerts_certificate_left / 1000);

    if (is && left_s <= 0)
        hf_alerts_set(s->in.alerts, true, HF_ALERT_CERTIFICATE, NULL, HF_ALERT_CRITICAL,
                      "The certificate in listen.tls.certificate-file has expired");
    else
        hf_alerts_set(s->in.alerts, is, HF_ALERT_CERTIFICATE, NULL, HF_ALERT_WARNING,
                      "The certificate in listen.tls.certificate-file expires in %" PRId64
                      " days and %" PRId64 " hours",
                      left_s / 86400, left_s % 86400 / 3600);
}

/* What each replica sees for itself, whether it leads or not. */
static void look_at_replica(struct hf_alert_sources *s, uint64_t now)
{
    struct hf_service *service = s->in.service;
    bool leads = service->ops->leads(service);

    look_at_store(s, now);
    look_at_certificate(s);
    hf_runner_alert(s->in.runner, s->in.alerts);
    hf_alerts_set(s->in.alerts, service->ops->leader(service) == NULL, HF_ALERT_NO_LEADER, NULL,
                  HF_ALERT_CRITICAL,
                  "This replica sees no leader. JobManagers cannot register, fail over or "
                  "complete checkpoints");
    hf_alerts_set(s->in.alerts, leads && !hf_candidate_holds_lease(s->in.candidate),
                  HF_ALERT_ELECTION_AWAY, NULL, HF_ALERT_WARNING,
                  "This replica leads without a lease because the election backend is unreachable. "
                  "It serves all requests, but no standby can take over");
}

/* ---------------------------------------------------------------------------- counts */

/* Every change of leader interrupts checkpoints for a moment; many of them show a replica
 * that fails again and again. */
static void look_at_leads(struct hf_alert_sources *s)
{
    const struct hf_config *c = s->in.config;
    size_t leads = hf_alerts_leads_within(s->in.alerts, c->alerts_window);

    hf_alerts_set(s->in.alerts, leads > c->alerts_leader_changes, HF_ALERT_LEADER_CHANGES, NULL,
                  HF_ALERT_WARNING,
                  "A replica became the leader %zu times in the last %" PRIu64 " s", leads,
                  c->alerts_window / 1000);
}

/* The number of the span that a moment lies in. */
static uint64_t span_of(const struct hf_alert_sources *s, uint64_t now)
{
    uint64_t span_ms = s->in.config->alerts_window / BUCKETS;

    return now / (span_ms > 0 ? span_ms : 1);
}

void hf_alert_sources_session_lost(struct hf_alert_sources *s)
{
    uint64_t span = span_of(s, hf_clock_now_ms());
    size_t at = (size_t)(span % BUCKETS);

    if (s->lost_at[at] != span) {
        s->lost_at[at] = span;
        s->lost[at] = 0;
    }
    s->lost[at]++;
}

/* Sums the spans that lie within the window. */
static void look_at_sessions(struct hf_alert_sources *s, uint64_t now)
{
    uint64_t span = span_of(s, now);
    uint64_t sum = 0;

    for (size_t i = 0; i < BUCKETS; i++)
        sum += s->lost_at[i] + BUCKETS > span ? s->lost[i] : 0;
    bool is = sum >= s->in.config->alerts_sessions_lost;
    if (is || has_counted(s, HF_ALERT_SESSION_CHURN, NULL))
        hf_alerts_set(s->in.alerts, is, HF_ALERT_SESSION_CHURN, NULL, HF_ALERT_WARNING,
                      "%" PRIu64 " JobManager sessions were lost in the last %" PRIu64 " s", sum,
                      s->in.config->alerts_window / 1000);
}

/* Looks at the next cluster's failover history. False: there are no more. */
static bool histories_step(struct hf_alert_sources *s)
{
    const struct hf_config *c = s->in.config;
    struct hf_keyspace ks = s->in.service->ops->confirmed(s->in.service, NULL);

    if (!hf_events_cluster_next(ks, &s->at))
        return false;
    hf_scanner_note_cluster(s->in.scanner, ks, s->at.path);
    size_t count = hf_flapping_count(ks, s->at.path, hf_clock_wall_ms() - c->alerts_window);
    if (count > c->alerts_jobmanager_changes)
        hf_alerts_set(s->in.alerts, true, HF_ALERT_JOBMANAGER_FLAPPING,
                      &(struct hf_alert_labels){.path = s->at.path}, HF_ALERT_WARNING,
                      "The cluster replaced a failed JobManager %zu times in the last %" PRIu64
                      " s",
                      count, c->alerts_window / 1000);
    return true;
}

/* ---------------------------------------------------------------------------- quotas */

/* Raises quota-near for each quota of a namespace; path NULL: of the whole installation. */
static void look_at_quotas(struct hf_alert_sources *s, struct hf_keyspace ks, const char *path)
{
    struct hf_quota_use uses[HF_QUOTA_MAX];
    char ns[HF_NAME_MAX + 1] = "";
    char name[HF_NAME_MAX + 1];

    hf_quota_uses(ks, &s->in.service->quotas, path, uses);
    if (path != NULL && !hf_cluster_ref_names(path, ns, name, sizeof ns))
        return;
    for (size_t i = 0; i < HF_QUOTA_MAX; i++) {
        const struct hf_quota_use *use = &uses[i];
        uint64_t percent = use->limit > 0 ? use->used * 100 / use->limit : 0;
        if (percent >= HF_CAPACITY_NEAR_PERCENT)
            hf_alerts_set(
                s->in.alerts, true, HF_ALERT_QUOTA,
                &(struct hf_alert_labels){.ns = ns, .job = use->what},
                percent >= 100 ? HF_ALERT_CRITICAL : HF_ALERT_WARNING,
                "%" PRIu64 " of %" PRIu64
                " used (limit.%s%s). At the limit, new clusters and job graphs are rejected",
                use->used, use->limit, path != NULL ? "namespace." : "", use->what);
    }
}

static void look_at_capacity(struct hf_alert_sources *s)
{
    struct hf_capacity all[HF_CAPACITY_COUNT];

    hf_capacity_get(s->in.service, s->in.door, all);
    for (size_t i = 0; i < HF_CAPACITY_COUNT; i++) {
        const struct hf_quota_use *use = &all[i].use;
        uint64_t percent = use->limit > 0 ? use->used * 100 / use->limit : 0;
        if (percent >= HF_CAPACITY_NEAR_PERCENT)
            hf_alerts_set(s->in.alerts, true, HF_ALERT_QUOTA,
                          &(struct hf_alert_labels){.ns = "", .job = use->what},
                          percent >= 100 ? HF_ALERT_CRITICAL : HF_ALERT_WARNING,
                          "%" PRIu64 " of %" PRIu64
                          " used (%s). At the limit, new clients are rejected",
                          use->used, use->limit, all[i].setting);
    }
}

static const enum hf_alert_rule round_rules[] = {
    HF_ALERT_JOBMANAGER_FLAPPING,  HF_ALERT_CLUSTER_NO_LEADER,
    HF_ALERT_APPLICATION_TWO_JOBS, HF_ALERT_CHECKPOINT_OLD,
    HF_ALERT_CHECKPOINT_FAILING,   HF_ALERT_JOB_FAILED,
    HF_ALERT_STARTED_EMPTY,        HF_ALERT_QUOTA};

static void round_begin(struct hf_alert_sources *s, uint64_t now)
{
    s->round_at_ms = now;
    s->part = ROUND_QUOTAS;
    hf_scanner_begin_round(s->in.scanner);
    hf_job_alerts_begin(s->jobs);
    s->at.path[0] = '\0';
    for (size_t i = 0; i < HF_COUNT_OF(round_rules); i++)
        hf_alerts_begin(s->in.alerts, round_rules[i]);
    look_at_quotas(s, s->in.service->ops->confirmed(s->in.service, NULL), NULL);
    look_at_capacity(s);
    hf_slices_start(&s->slices, s->in.loop);
}

/* Conditions that were not raised within a round are cleared by its end, so a round that is left in
 * the middle clears nothing. */
static void round_end(struct hf_alert_sources *s)
{
    uint64_t pause = (hf_clock_now_ms() - s->round_at_ms) * ROUND_PAUSE_FACTOR;

    for (size_t i = 0; i < HF_COUNT_OF(round_rules); i++)
        hf_alerts_end(s->in.alerts, round_rules[i]);
    pause = pause < ROUND_PAUSE_MAX_MS ? pause : ROUND_PAUSE_MAX_MS;
    s->round_at_ms += pause > ROUND_MS ? pause : ROUND_MS;
    s->part = ROUND_OVER;
}

static bool quotas_step(struct hf_alert_sources *s)
{
    struct hf_keyspace ks = s->in.service->ops->confirmed(s->in.service, NULL);

    if (!hf_namespace_next(ks, &s->at))
        return false;
    look_at_quotas(s, ks, s->at.path);
    return true;
}

static bool round_step(struct hf_slices *slices)
{
    struct hf_alert_sources *s = HF_CONTAINER_OF(slices, struct hf_alert_sources, slices);

    if (!s->in.service->ops->leads(s->in.service)) {
        s->part = ROUND_OVER;
    } else if (s->part == ROUND_QUOTAS) {
        if (!quotas_step(s))
            s->part = ROUND_JOBS;
    } else if (s->part == ROUND_JOBS) {
        if (!hf_job_alerts_step(s->jobs)) {
            s->part = ROUND_HISTORIES;
            s->at.path[0] = '\0';
        }
    } else if (!histories_step(s)) {
        round_end(s);
    }
    return s->part != ROUND_OVER;
}

/* ---------------------------------------------------------------------------- orphans */

/* Orphans of one namespace, which share an alert. */
struct leftovers {
    const char *ns;
    size_t count;
    size_t harmful;  /* a new cluster of the same name would act upon them */
    char names[200]; /* cut when there are more */
};

/* Adds an orphan to its namespace. `list` has room for one namespace for each cluster. */
static void leftover_add(struct leftovers *list, size_t *count, json_t *cluster)
{
    const char *ns;
    const char *name;
    const char *verdict;
    size_t at = 0;

    if (json_unpack(cluster, "{s:s, s:s, s:s}", "namespace", &ns, "cluster", &name, "verdict",
                    &verdict) != 0)
        return;
    while (at < *count && strcmp(list[at].ns, ns) != 0)
        at++;
    if (at == *count)
        list[(*count)++] = (struct leftovers){.ns = ns};
    struct leftovers *l = &list[at];
    size_t used = strlen(l->names);
    snprintf(l->names + used, sizeof l->names - used, "%s%s", used > 0 ? ", " : "", name);
    l->count++;
    /* YARN gives each submission a new ID. */
    l->harmful += !hf_yarn_is_cluster(name) && (strcmp(verdict, "leftover-would-revive") == 0 ||
                                                strcmp(verdict, "leftover-would-override") == 0);
}

/* Only from a complete and fresh look: a missing cluster would else clear its alert. */
static void look_at_orphans(struct hf_alert_sources *s)
{
    size_t count = 0;
    json_t *item;
    size_t i;

    if (!hf_scanner_knows(s->in.scanner))
        return;
    hf_auto_free struct leftovers *list =
        hf_calloc(json_array_size(hf_scanner_orphans(s->in.scanner)), sizeof *list);
    if (list == NULL)
        return;
    hf_alerts_begin(s->in.alerts, HF_ALERT_ORPHANS);
    hf_alerts_begin(s->in.alerts, HF_ALERT_ZOMBIE_PAIR);
    json_array_foreach(hf_scanner_orphans(s->in.scanner), i, item)
    {
        leftover_add(list, &count, item);
    }
    for (i = 0; i < count; i++)
        hf_alerts_set(s->in.alerts, true, HF_ALERT_ORPHANS,
                      &(struct hf_alert_labels){.ns = list[i].ns},
                      list[i].harmful > 0 ? HF_ALERT_CRITICAL : HF_ALERT_WARNING,
                      "%zu orphaned cluster(s), of which %zu would restart or override jobs: %s. "
                      "Run holdfast orphans list",
                      list[i].count, list[i].harmful, list[i].names);
    json_array_foreach(hf_scanner_pairs(s->in.scanner), i, item)
    {
        hf_alerts_set(s->in.alerts, true, HF_ALERT_ZOMBIE_PAIR,
                      &(struct hf_alert_labels){.job = json_string_value(item)}, HF_ALERT_CRITICAL,
                      "%s", json_string_value(item));
    }
    hf_alerts_end(s->in.alerts, HF_ALERT_ORPHANS);
    hf_alerts_end(s->in.alerts, HF_ALERT_ZOMBIE_PAIR);
}

/* ---------------------------------------------------------------------------- turns */

void hf_alert_sources_tick(struct hf_alert_sources *s)
{
    uint64_t now = hf_clock_now_ms();

    if (now >= s->look_at_ms) {
        s->look_at_ms = now + LOOK_MS;
        look_at_replica(s, now);
    }
    if (!s->in.service->ops->leads(s->in.service))
        return;
    if (s->part == ROUND_OVER && now >= s->round_at_ms)
        round_begin(s, now);
    if (now < s->slow_at_ms)
        return;
    s->slow_at_ms = now + SLOW_MS;
    look_at_leads(s);
    look_at_sessions(s, now);
    hf_collector_alert(s->in.collector, s->in.alerts);
    look_at_orphans(s);
}

void hf_alert_sources_stop(struct hf_alert_sources *s)
{
    if (s == NULL)
        return;
    hf_slices_stop(&s->slices);
    s->part = ROUND_OVER;
    hf_job_alerts_forget(s->jobs);
}

void hf_alert_sources_free(struct hf_alert_sources *s)
{
    hf_alert_sources_stop(s);
    if (s != NULL)
        hf_job_alerts_free(s->jobs);
    hf_free(s);
}

void hf_alert_sources_reset(struct hf_alert_sources *s)
{
    hf_assert(s != NULL);
    hf_alert_sources_stop(s);
    memset(s->lost, 0, sizeof s->lost);
    s->round_at_ms = 0;
    s->slow_at_ms = 0;
}

struct hf_alert_sources *hf_alert_sources_new(const struct hf_alert_inputs *inputs)
{
    struct hf_alert_sources *s = hf_calloc(1, sizeof *s);

    if (s == NULL)
        return NULL;
    s->jobs = hf_job_alerts_new(inputs->service, inputs->alerts, inputs->observer);
    if (s->jobs == NULL) {
        hf_free(s);
        return NULL;
    }
    s->in = *inputs;
    s->slices.step = round_step;
    s->moved_ms = hf_clock_now_ms();
    return s;
}
