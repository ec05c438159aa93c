/* The processes of the detector's worlds. The JobManagers follow ElectionDriver.java and
 * PeerWatch.java, with the same names and constants; the daemon follows rpc/liveness.c. A ZooKeeper
 * client is modelled as a JobManager without a standby, and a replica as a port without a session. */
#include "detection.h"

#include <string.h>

#define HEARTBEAT (2 * SECOND)
#define REQUEST_TIMEOUT (5 * SECOND)
#define RENEWAL_PERIOD (SESSION_TIMEOUT / 5) /* also the time limit of one renewal */
/* PeerWatch.java and Probe.java */
#define PERIOD (250 * MS)
#define PROBE_TIMEOUT (200 * MS)
#define FAILING_PERIOD PROBE_TIMEOUT
#define SLOW_PERIOD SECOND
#define PAUSE (2 * SECOND)
#define REPORTING (15 * SECOND)
#define ANSWERS_TO_RECOVER 3

static struct jobmanager_model {
    uint64_t life_end_us;
    uint64_t stream;
    bool is_attached;
    uint64_t stream_until_us; /* when the stream counts as silent */
    uint64_t attempt;         /* of a renewal */
    bool is_renewing;
    bool is_connection_kept;
    bool is_queued;
    struct action report;
    /* PeerWatch */
    bool has_peer;
    enum hf_probe_result last;
    bool has_worked;
    bool has_replied;
    bool armed;
    uint64_t last_started_us;
    uint64_t same_since_us;
    unsigned answers;
    uint64_t unreachable_since_us;
    uint64_t acknowledged_us;
} jobmanagers[HOSTS];

static struct {
    struct monitor *monitor;
    uint64_t streams[HOSTS]; /* 0: none */
    uint64_t session_end_us;
    uint64_t renewals[HOSTS]; /* the newest that has arrived */
} holdfastd;

static void renewed(const struct action *a);
static void attached(const struct action *a);
static void stream_event(const struct action *a);
static void peer_event(const struct action *a);

/* ------------------------------------------------------------------------------ daemon */

static void probe_cb(struct monitor *m)
{
    struct probe probe = probe_run(DAEMON, LEADER, PROBE_CONNECT_US, PROBE_REPLY_US);

    monitor_probed(m, probe.result, probe.takes_us);
}

static void verdict_cb(struct monitor *m, enum hf_liveness verdict)
{
    (void)m;
    if (hf_liveness_is_final(verdict))
        leader_replaced(verdict);
}

static void monitor_start(void)
{
    uint64_t grace_ms = detection->kind == CLIENT_PLUGIN ? CLOSE_GRACE / MS : 0;

    if (holdfastd.monitor != NULL)
        holdfastd.monitor->is_stopped = true;
    holdfastd.monitor = monitor_new((struct monitor){.detector.grace_ms = grace_ms,
                                                     .proc = DAEMON,
                                                     .target = LEADER,
                                                     .probe = probe_cb,
                                                     .verdict = verdict_cb});
}

static void stream_send(enum host host, void (*event)(const struct action *a))
{
    if (holdfastd.streams[host] != 0)
        segment_send(DAEMON, host,
                     (struct action){.run = event, .host = host, .id = holdfastd.streams[host]});
}

static void heartbeat(const struct action *a)
{
    stream_send(LEADER, stream_event);
    stream_send(STANDBY, stream_event);
    action_in(HEARTBEAT, DAEMON, *a);
}

static void session_check(const struct action *a)
{
    if (holdfastd.session_end_us <= sim->now_us)
        leader_replaced(HF_LIVENESS_UNKNOWN);
    else
        action_in(holdfastd.session_end_us - sim->now_us, DAEMON, *a);
}

static void respond(struct action a, void (*response)(const struct action *a))
{
    if (a.host == LEADER)
        holdfastd.session_end_us = sim->now_us + SESSION_TIMEOUT;
    a.run = response;
    segment_send(DAEMON, a.host, a);
}

static void renewal_arrives(const struct action *a)
{
    if (a->id < holdfastd.renewals[a->host])
        return; /* a newer report has overtaken it */
    holdfastd.renewals[a->host] = a->id;
    struct hf_detector *detector = monitor_event(holdfastd.monitor);
    trace("daemon: renewal of %d: %s%s", a->host, hf_probe_result_word(a->result),
          a->arms ? ", armed" : "");
    if (a->host == LEADER) {
        hf_detector_heard(detector, local_ms(DAEMON));
        hf_detector_armed(detector, a->arms ? detection->lost_node_us / MS : 0);
    } else {
        hf_detector_reported(detector, a->result, local_ms(DAEMON));
        if (a->result == HF_PROBE_UNREACHABLE)
            stream_send(LEADER, peer_event);
    }
    respond(*a, renewed);
}

static void attach_arrives(const struct action *a)
{
    trace("daemon: %d attaches", a->host);
    holdfastd.streams[a->host] = a->id;
    if (detection->kind == CLIENT_ZOOKEEPER)
        monitor_start(); /* one for each connection */
    if (a->host == LEADER)
        hf_detector_connected(monitor_event(holdfastd.monitor), local_ms(DAEMON));
    else
        hf_detector_reported(monitor_event(holdfastd.monitor), HF_PROBE_NONE, local_ms(DAEMON));
    respond(*a, attached);
}

static void close_arrives(const struct action *a)
{
    if (holdfastd.streams[a->host] != a->id)
        return;
    trace("daemon: the connection of %d is closed", a->host);
    holdfastd.streams[a->host] = 0;
    if (a->host == LEADER)
        hf_detector_closed(monitor_event(holdfastd.monitor), true, local_ms(DAEMON));
}

/* ---------------------------------------------------------------------------- renewals */

static void renewal_start(enum host host);

static void life_check(const struct action *a)
{
    if (jobmanagers[LEADER].life_end_us <= sim->now_us)
        leader_steps_down("its session timed out");
    else
        action_in(jobmanagers[LEADER].life_end_us - sim->now_us, LEADER, *a);
}

static void life_extend(const struct action *a)
{
    uint64_t end_us = a->sent_us + SESSION_TIMEOUT * 95 / 100;

    if (end_us > jobmanagers[a->host].life_end_us)
        jobmanagers[a->host].life_end_us = end_us;
}

static void renew_soon(enum host host)
{
    if (jobmanagers[host].is_renewing)
        jobmanagers[host].is_queued = true;
    else
        renewal_start(host);
}

static void renewal_due(const struct action *a)
{
    renew_soon(a->host);
    action_in(RENEWAL_PERIOD, (int)a->host, *a);
}

static void renewal_end(enum host host)
{
    struct jobmanager_model *jm = &jobmanagers[host];

    jm->is_renewing = false;
    jm->attempt++;
    if (jm->is_queued)
        renewal_start(host);
}

static void renewed(const struct action *a)
{
    struct jobmanager_model *jm = &jobmanagers[a->host];

    if (a->id != jm->attempt)
        return;
    life_extend(a);
    jm->is_connection_kept = true;
    jm->acknowledged_us = a->sent_us;
    jm->armed = a->arms;
    renewal_end(a->host);
}

/* The first attempt, or the next one after a timeout. Each sends the same report. */
static void renewal_attempt(const struct action *a)
{
    struct jobmanager_model *jm = &jobmanagers[a->host];
    uint64_t end_us = jm->report.sent_us + RENEWAL_PERIOD;

    if (a->id != jm->attempt)
        return;
    if (end_us <= sim->now_us) {
        renewal_end(a->host);
        return;
    }
    uint64_t left_us = end_us - sim->now_us;
    uint64_t timeout_us = left_us < REQUEST_TIMEOUT ? left_us : REQUEST_TIMEOUT;
    jm->report.id = ++jm->attempt;
    if (jm->is_connection_kept)
        segment_send(a->host, DAEMON, jm->report);
    else
        segment_connect(a->host, DAEMON, timeout_us, jm->report);
    jm->is_connection_kept = false;
    action_in(timeout_us, (int)a->host,
              (struct action){.run = renewal_attempt, .host = a->host, .id = jm->attempt});
}

/* Includes PeerWatch.report. */
static void renewal_start(enum host host)
{
    struct jobmanager_model *jm = &jobmanagers[host];
    bool only_standby_is_lost = jm->last == HF_PROBE_UNREACHABLE &&
                                (!jm->armed || jm->acknowledged_us > jm->unreachable_since_us);
    bool arms = host == LEADER && jm->has_worked && !only_standby_is_lost;

    jm->armed = jm->armed || arms;
    jm->is_renewing = true;
    jm->is_queued = false;
    jm->report = (struct action){renewal_arrives, host, 0, sim->now_us, jm->last, arms};
    renewal_attempt(&(struct action){.host = host, .id = jm->attempt});
}

/* --------------------------------------------------------------------------- PeerWatch */

static void peer_probe(const struct action *a);

static bool is_present(enum hf_probe_result result)
{
    return result == HF_PROBE_REPLIED || result == HF_PROBE_ACCEPTED;
}

static void peer_observed(const struct action *a)
{
    struct jobmanager_model *jm = &jobmanagers[a->host];
    uint64_t timeout_us = detection->lost_node_us;
    uint64_t started_us = a->sent_us;
    bool is_news = is_present(a->result) != is_present(jm->last) ||
                   (a->result == HF_PROBE_REPLIED && !jm->has_replied);

    if (a->result != jm->last)
        trace("%d probes its peer: %s", a->host, hf_probe_result_word(a->result));
    bool was_paused = started_us - jm->last_started_us > PAUSE;
    if (a->result != jm->last || was_paused)
        jm->same_since_us = started_us;
    if (jm->answers >= ANSWERS_TO_RECOVER || was_paused)
        jm->unreachable_since_us = started_us;
    jm->answers = a->result == HF_PROBE_UNREACHABLE ? 0 : jm->answers + 1;
    jm->last = a->result;
    jm->last_started_us = started_us;
    jm->has_worked = jm->has_worked || is_present(a->result);
    jm->has_replied = jm->has_replied || a->result == HF_PROBE_REPLIED;
    uint64_t lasted_us = started_us - jm->same_since_us;
    bool is_failing =
        jm->has_worked && !is_present(a->result) && lasted_us < timeout_us + REPORTING;
    bool is_paused =
        !jm->armed && jm->has_replied && a->result == HF_PROBE_ACCEPTED && lasted_us > PAUSE;
    if (jm->armed && a->result == HF_PROBE_UNREACHABLE &&
        started_us - jm->unreachable_since_us >= timeout_us &&
        started_us + FAILING_PERIOD >= jm->acknowledged_us + timeout_us) {
        leader_steps_down("it reaches neither the daemon nor its standby");
        return;
    }
    if (is_news || is_failing)
        renew_soon(a->host);
    uint64_t next_us =
        started_us + (is_failing                                           ? FAILING_PERIOD
                      : jm->armed || (is_present(a->result) && !is_paused) ? PERIOD
                                                                           : SLOW_PERIOD);
    /* A sleeping thread wakes slightly late. */
    action_in((next_us > sim->now_us ? next_us - sim->now_us : 0) + roll(2 * MS), (int)a->host,
              (struct action){.run = peer_probe, .host = a->host});
}

static void peer_probe(const struct action *a)
{
    struct probe probe =
        probe_run(a->host, a->host == LEADER ? STANDBY : LEADER, PROBE_TIMEOUT, PROBE_TIMEOUT);

    action_in(probe.takes_us, (int)a->host,
              (struct action){peer_observed, a->host, 0, sim->now_us, probe.result, false});
}

/* ------------------------------------------------------------------------ event stream */

static void attach(const struct action *a)
{
    struct jobmanager_model *jm = &jobmanagers[a->host];

    if (a->id != jm->stream)
        return;
    jm->stream++;
    jm->is_attached = false;
    jm->stream_until_us = sim->now_us + REQUEST_TIMEOUT;
    segment_connect(
        a->host, DAEMON, REQUEST_TIMEOUT,
        (struct action){
            .run = attach_arrives, .host = a->host, .id = jm->stream, .sent_us = sim->now_us});
}

/* A silent stream stays open until the next one replaces it. A request that timed out is closed. */
static void stream_check(const struct action *a)
{
    struct jobmanager_model *jm = &jobmanagers[a->host];
    struct action stream = {.run = close_arrives, .host = a->host, .id = jm->stream};

    if (jm->stream_until_us <= sim->now_us) {
        if (!jm->is_attached)
            segment_send(a->host, DAEMON, stream);
        attach(&stream);
    }
    uint64_t left_us = jm->stream_until_us - sim->now_us;
    action_in(left_us < REQUEST_TIMEOUT ? left_us : REQUEST_TIMEOUT, (int)a->host, *a);
}

static void stream_event(const struct action *a)
{
    if (a->id == jobmanagers[a->host].stream && jobmanagers[a->host].is_attached)
        jobmanagers[a->host].stream_until_us = sim->now_us + 3 * HEARTBEAT;
}

static void peer_event(const struct action *a)
{
    struct jobmanager_model *jm = &jobmanagers[a->host];

    if (a->id != jm->stream || !detection->has_standby || detection->lost_node_us == 0)
        return;
    if (!jm->has_peer)
        peer_probe(a);
    jm->has_peer = true;
    stream_event(a);
    renew_soon(a->host);
}

static void attached(const struct action *a)
{
    if (a->id != jobmanagers[a->host].stream)
        return;
    jobmanagers[a->host].is_attached = true;
    life_extend(a);
    stream_event(a);
    peer_event(a);
}

/* -------------------------------------------------------------------------------- life */

void connection_ends_at(enum host end)
{
    uint64_t reconnect_us = detection->kind == CLIENT_ZOOKEEPER ? roll(3 * SECOND) : 10 * MS;
    struct action stream = {.run = close_arrives, .host = LEADER, .id = holdfastd.streams[LEADER]};

    if (end == DAEMON) {
        if (stream.id != 0 || detection->kind == CLIENT_REPLICA)
            action_in(roll(MS), DAEMON, stream);
    } else if (detection->kind != CLIENT_REPLICA) {
        stream.run = attach;
        action_in(reconnect_us, LEADER, stream);
    }
}

static void jobmanager_start(enum host host)
{
    jobmanagers[host].life_end_us = SESSION_TIMEOUT;
    jobmanagers[host].is_attached = true;
    jobmanagers[host].answers = ANSWERS_TO_RECOVER;
    action_in(roll(SECOND), (int)host, (struct action){.run = stream_check, .host = host});
    action_in(SECOND + roll(RENEWAL_PERIOD), (int)host,
              (struct action){.run = renewal_due, .host = host});
}

void procs_start(void)
{
    memset(jobmanagers, 0, sizeof jobmanagers);
    memset(&holdfastd, 0, sizeof holdfastd);
    monitor_start();
    if (detection->kind == CLIENT_REPLICA) {
        hf_detector_closed(monitor_event(holdfastd.monitor), false, local_ms(DAEMON));
        return;
    }
    holdfastd.session_end_us = SESSION_TIMEOUT;
    action_in(0, DAEMON, (struct action){.run = session_check});
    action_in(roll(HEARTBEAT), DAEMON, (struct action){.run = heartbeat});
    action_in(0, LEADER, (struct action){.run = life_check});
    jobmanager_start(LEADER);
    if (detection->has_standby)
        jobmanager_start(STANDBY);
}
