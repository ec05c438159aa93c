/* The check "flink.downtime": how long a job is down after each of four losses, and which setting
 * shortens that time at what price. The figures are computed from Flink's and the daemon's
 * settings; docs/operations/doctor.md has the formulas. No server is contacted.
 *
 * A figure ends when Flink can begin to deploy the job again. What follows, such as restoring
 * state, does not depend on these settings and is named in `excludes`. Where the result depends on
 * a fact that is not known, the finding gives each case and says which fact was not checked. */
#include "cli/doctor/flink_rules.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum {
    /* Measured: from kill -9 until a standby leads, when the daemon's probe proves the crash, and
     * when a standby JobManager confirms it. */
    PROBED_MS = 100,
    CONFIRMED_MS = 300,
    /* What the handover adds to holdfast.lost-node.timeout. */
    LOST_NODE_HANDOVER_MS = 700,
    /* Longer durations are rejected, so that no sum overflows. */
    DURATION_MAX_DAYS = 365,
    /* YARN's default expiry of a silent node or ApplicationMaster, and that of the latter in Hadoop 3.4. */
    YARN_EXPIRY_MS = 600000,
    YARN_MASTER_EXPIRY_MAX_MS = 900000,
};

#define ID "flink.downtime"
#define NO_BOUND HF_DOCTOR_NO_BOUND

#define SESSION_TIMEOUT "holdfast.session.timeout"
#define LOST_NODE_TIMEOUT "holdfast.lost-node.timeout"
#define ZOOKEEPER_TIMEOUT "high-availability.zookeeper.client.session-timeout"
#define ELECTION "high-availability.kubernetes.leader-election."
#define THRESHOLD "heartbeat.rpc-failure-threshold"

/* The finding for one loss while it is computed. */
struct estimate {
    struct hf_doctor *d;
    const struct hf_flink_conf *conf;
    const struct hf_flink_deployment *deployment;
    bool is_killed;

    enum hf_doctor_state state;
    /* The text is final: the loss was not checked, or the job does not recover. */
    bool is_final;
    const char *change;
    char text[HF_DOCTOR_TEXT_MAX];
    struct hf_doctor_downtime downtime;
};

/* An interval of time, in milliseconds. */
struct range {
    int64_t min;
    int64_t max;
};

/* ---------------------------------------------------------------------------- text */

/* Returned by value, so that several fit into one call of printf. */
struct phrase {
    char text[64];
};

static struct phrase number_of_seconds(int64_t ms)
{
    int64_t tenths = (ms + 50) / 100;
    struct phrase out;

    if (tenths % 10 == 0)
        snprintf(out.text, sizeof out.text, "%" PRId64, tenths / 10);
    else
        snprintf(out.text, sizeof out.text, "%" PRId64 ".%" PRId64, tenths / 10, tenths % 10);
    return out;
}

/* "24 to 30 s", "up to 60 s" or "0.1 s". */
static struct phrase span(struct range range)
{
    struct phrase max = number_of_seconds(range.max);
    struct phrase out;

    if (range.min == NO_BOUND)
        snprintf(out.text, sizeof out.text, "up to %.24s s", max.text);
    else if (strcmp(number_of_seconds(range.min).text, max.text) == 0)
        snprintf(out.text, sizeof out.text, "%.24s s", max.text);
    else
        snprintf(out.text, sizeof out.text, "%.24s to %.24s s", number_of_seconds(range.min).text,
                 max.text);
    return out;
}

static struct range exactly(int64_t ms)
{
    return (struct range){ms, ms};
}

static struct phrase seconds(int64_t ms)
{
    return span(exactly(ms));
}

HF_PRINTF(2, 3) static void append(struct estimate *e, const char *format, ...)
{
    size_t used = strlen(e->text);
    va_list args;

    if (e->is_final)
        return;
    va_start(args, format);
    vsnprintf(e->text + used, sizeof e->text - used, format, args);
    va_end(args);
}

/* ---------------------------------------------------------------------------- results */

static void set_range(struct estimate *e, struct range range)
{
    if (!e->is_final) {
        e->downtime.min_ms = range.min;
        e->downtime.max_ms = range.max;
    }
}

static void set_advice(struct estimate *e, const char *shorten, const char *price)
{
    if (!e->is_final) {
        e->downtime.shorten = shorten;
        e->downtime.price = price;
    }
}

/* Replaces the finding. The first reason stays, and later results have no effect, so a caller can
 * read all its settings and compute without testing each of them. */
HF_PRINTF(2, 3) static void not_checked(struct estimate *e, const char *format, ...)
{
    char reason[HF_DOCTOR_TEXT_MAX];
    va_list args;

    if (e->is_final)
        return;
    va_start(args, format);
    vsnprintf(reason, sizeof reason, format, args);
    va_end(args);
    e->text[0] = '\0';
    append(e, "not checked: %s", reason);
    set_range(e, exactly(NO_BOUND));
    set_advice(e, NULL, NULL);
    e->state = HF_DOCTOR_SKIPPED;
    e->is_final = true;
}

static void does_not_recover(struct estimate *e, const char *reason, const char *change)
{
    if (e->is_final)
        return;
    append(e, "the job does not recover: %s", reason);
    e->state = HF_DOCTOR_WARN;
    e->change = change;
    e->is_final = true;
}

/* ---------------------------------------------------------------------------- settings */

static bool is_older(const struct estimate *e, int version)
{
    return e->deployment->version > 0 && e->deployment->version < version;
}

static bool is_one_of(const char *text, const char *const *words)
{
    for (; text != NULL && *words != NULL; words++) {
        if (strcasecmp(text, *words) == 0)
            return true;
    }
    return false;
}

static int64_t duration(struct estimate *e, const char *const *names, int64_t default_ms)
{
    const char *text = hf_flink_conf_get(e->conf, names);
    uint64_t ms;

    if (text == NULL)
        return default_ms;
    if (hf_flink_duration(text, &ms) && ms <= DURATION_MAX_DAYS * (uint64_t)HF_DAY)
        return (int64_t)ms;
    not_checked(e, "%s is '%.100s', which is not a duration of at most a year", names[0], text);
    return default_ms;
}

/* For options that became durations in Flink 1.20. Earlier versions reject a unit. */
static int64_t milliseconds(struct estimate *e, const char *const *names, int64_t default_ms)
{
    const char *text = hf_flink_conf_get(e->conf, names);

    if (text != NULL && is_older(e, 120) && text[strspn(text, "0123456789")] != '\0')
        not_checked(e, "%s is '%.100s', but Flink before 1.20 requires a number of milliseconds",
                    names[0], text);
    return duration(e, names, default_ms);
}

static int64_t integer(struct estimate *e, const char *name, int64_t default_value)
{
    const char *text = hf_flink_conf_get(e->conf, NAMES(name));
    char *end;

    if (text == NULL)
        return default_value;
    long long value = strtoll(text, &end, 10);
    if (end != text && *end == '\0' && value >= INT32_MIN && value <= INT32_MAX)
        return value;
    not_checked(e, "%s is '%.100s', which is not an integer", name, text);
    return default_value;
}

static bool has_target(const struct estimate *e, const char *prefix)
{
    const char *target = hf_flink_conf_get(e->conf, NAMES("execution.target"));

    return target != NULL && strncasecmp(target, prefix, strlen(prefix)) == 0;
}

/* The operator overwrites execution.target. */
static bool is_native_kubernetes(const struct estimate *e)
{
    return e->deployment->mode == HF_FLINK_MODE_UNKNOWN
               ? has_target(e, "kubernetes-")
               : e->deployment->mode == HF_FLINK_MODE_NATIVE;
}

/* The number of JobManagers; 0: the settings do not tell, as for a standalone cluster. */
static int64_t jobmanager_count(struct estimate *e)
{
    if (e->deployment->jobmanagers > 0)
        return e->deployment->jobmanagers;
    if (e->deployment->mode != HF_FLINK_MODE_UNKNOWN || is_native_kubernetes(e))
        return integer(e, "kubernetes.jobmanager.replicas", 1);
    return hf_flink_is_on_yarn(e->conf, e->deployment) ? 1 : 0;
}

/* ---------------------------------------------------------------------------- JobManagers */

#define PROBE_PRICE "the daemon connects to each JobManager's RPC port"
#define SILENCE_PRICE                                             \
    "a leader that is cut off for longer than " LOST_NODE_TIMEOUT \
    " exits; a JVM pause or a Holdfast outage longer than " SESSION_TIMEOUT " restarts all jobs"
#define PAUSE_PRICE "a JVM pause or an outage of the HA service that lasts longer restarts all jobs"

/* A killed JobManager is replaced at once if the daemon can probe its port, otherwise after
 * `fallback`, which `cause` explains. */
static void by_probe(struct estimate *e, struct range fallback, const char *cause)
{
    const struct hf_doctor_probes *probes = &e->d->probes;

    if (probes->unreachable == 0 &&
        is_one_of(hf_flink_conf_get(e->conf, NAMES("security.ssl.internal.enabled")),
                  NAMES("true"))) {
        set_range(e, (struct range){PROBED_MS, fallback.max});
        append(e,
               "about %s if the daemon can probe the JobManager's RPC port without a sidecar proxy "
               "(not checked, "
               "because of security.ssl.internal.enabled), otherwise %s (%s).",
               seconds(PROBED_MS).text, span(fallback).text, cause);
        return;
    }
    if (probes->reachable > 0 && probes->unreachable == 0) {
        set_range(e, exactly(PROBED_MS));
        append(e, "about %s, because the daemon can probe all connected JobManagers.",
               seconds(PROBED_MS).text);
        return;
    }
    if (probes->reachable == 0 && probes->unreachable > 0) {
        set_range(e, fallback);
        append(e, "%s (%s), because the daemon cannot probe any connected JobManager.",
               span(fallback).text, cause);
    } else {
        set_range(e, (struct range){PROBED_MS, fallback.max});
        append(e,
               "about %s if the daemon can probe the JobManager's RPC port (not checked for this "
               "cluster; see daemon.probes), otherwise %s (%s).",
               seconds(PROBED_MS).text, span(fallback).text, cause);
    }
    set_advice(e, "allow connections from every Holdfast replica to the JobManager's RPC port",
               "the port must be fixed if a firewall rule or a network policy has to name it");
}

static int64_t lost_node_timeout(struct estimate *e)
{
    int64_t timeout = duration(e, NAMES(LOST_NODE_TIMEOUT), 5000);

    if (timeout > 0 && timeout < HF_FLINK_LOST_NODE_MIN_MS)
        not_checked(e, LOST_NODE_TIMEOUT " must be 0 or at least 1 s");
    return timeout;
}

static void plugin_killed(struct estimate *e, struct range session, bool may_have_standby)
{
    const struct hf_config *c = e->d->config;
    int64_t grace = (int64_t)c->session_close_grace;
    struct range unproven = grace < session.min ? exactly(grace) : session;
    const char *limit = grace < session.min ? "session.close-grace" : SESSION_TIMEOUT;
    /* JobManagers probe each other only while lost-node detection is on. */
    bool may_be_confirmed =
        may_have_standby && unproven.min > CONFIRMED_MS && lost_node_timeout(e) > 0;
    char cause[128];

    snprintf(cause, sizeof cause, "%s%s",
             may_be_confirmed ? "the lower figure if a standby confirms the crash, else " : "",
             limit);
    if (may_be_confirmed)
        unproven.min = CONFIRMED_MS;
    if (!e->d->config_is_good) {
        not_checked(e,
                    "it depends on the daemon's settings; use --config FILE. The upper limit is "
                    "%s (" SESSION_TIMEOUT ")",
                    seconds(session.max).text);
    } else if (grace == 0) {
        set_range(e, session);
        append(e, "%s (" SESSION_TIMEOUT "), because session.close-grace is 0.",
               span(session).text);
        set_advice(e, "remove session.close-grace: 0 from the daemon's settings", PROBE_PRICE);
    } else if (!c->session_proof_of_death) {
        set_range(e, unproven);
        append(e, "%s (%s), because session.proof-of-death is false.", span(unproven).text, cause);
        set_advice(e, "session.proof-of-death: true in the daemon's settings", PROBE_PRICE);
    } else {
        by_probe(e, unproven, cause);
    }
}

static void plugin_silent(struct estimate *e, struct range session, bool may_have_standby)
{
    int64_t timeout = lost_node_timeout(e);
    int64_t lost_node = timeout + LOST_NODE_HANDOVER_MS;
    const char *disabled = !may_have_standby          ? "it requires a standby"
                           : timeout == 0             ? LOST_NODE_TIMEOUT " is 0"
                           : lost_node >= session.min ? LOST_NODE_TIMEOUT " is too long"
                                                      : NULL;

    if (disabled != NULL) {
        set_range(e, session);
        append(e,
               "%s (" SESSION_TIMEOUT "). Lost-node detection does not shorten this, because %s.",
               span(session).text, disabled);
        set_advice(e,
                   !may_have_standby ? "lower " SESSION_TIMEOUT
                   : timeout == 0    ? "enable lost-node detection, or lower " SESSION_TIMEOUT
                                     : "lower " LOST_NODE_TIMEOUT " or " SESSION_TIMEOUT,
                   SILENCE_PRICE);
        return;
    }
    set_range(e, (struct range){lost_node, session.max});
    append(e,
           "about %s if its node is lost (" LOST_NODE_TIMEOUT
           "), %s if the process hangs on a live host (" SESSION_TIMEOUT ").",
           seconds(lost_node).text, span(session).text);
    set_advice(e, "lower " LOST_NODE_TIMEOUT " (at least 1 s) or " SESSION_TIMEOUT, SILENCE_PRICE);
}

static void plugin(struct estimate *e, bool may_have_standby)
{
    const struct hf_config *c = e->d->config;
    int64_t timeout = duration(e, NAMES(SESSION_TIMEOUT), 30000);
    /* The plugin renews its session five times per timeout. */
    struct range session = {timeout - timeout / 5, timeout};

    if (e->d->config_is_good &&
        ((uint64_t)timeout < c->session_ttl_min || (uint64_t)timeout > c->session_ttl_max))
        not_checked(e, SESSION_TIMEOUT " is outside session.ttl-min and session.ttl-max");
    if (e->is_killed)
        plugin_killed(e, session, may_have_standby);
    else
        plugin_silent(e, session, may_have_standby);
}

/* The daemon's setting that keeps it from ending the session of a killed ZooKeeper client. */
static const char *early_end_disabled_by(const struct hf_config *c)
{
    return c->session_close_grace == 0  ? "session.close-grace is 0"
           : !c->session_proof_of_death ? "session.proof-of-death is false"
           : !c->door_ends_sessions     ? "door.close-ends-session is false"
                                        : NULL;
}

static void zookeeper(struct estimate *e)
{
    const struct hf_config *c = e->d->config;
    int64_t timeout = milliseconds(
        e, NAMES(ZOOKEEPER_TIMEOUT, "recovery.zookeeper.client.session-timeout"), 60000);
    bool is_holdfast = hf_doctor_quorum_is_holdfast(e->d, e->conf);
    /* With its usual tick, ZooKeeper grants at least 4 s and expires a session up to 2 s late. */
    struct range session = {NO_BOUND, timeout > 42000  ? timeout
                                      : timeout > 4000 ? timeout + 2000
                                                       : 6000};
    const char *cause = ZOOKEEPER_TIMEOUT
        "; not checked: the limits of the ZooKeeper servers, which with tickTime=2000 grant 4 to "
        "40 s and expire a session up to 2 s late";

    if (is_holdfast && c->door_upstream[0] == '\0') {
        cause = ZOOKEEPER_TIMEOUT;
        if ((uint64_t)timeout > c->door_timeout_max) {
            timeout = (int64_t)c->door_timeout_max;
            cause = "the session timeout, limited by door.session-timeout-max";
        } else if ((uint64_t)timeout < c->door_timeout_min) {
            timeout = (int64_t)c->door_timeout_min;
            cause = "the session timeout, raised to door.session-timeout-min";
        }
        /* An idle ZooKeeper client pings three times per timeout. */
        session = (struct range){timeout - timeout / 3, timeout};
    }
    if (e->is_killed && is_holdfast && early_end_disabled_by(c) == NULL) {
        by_probe(e, session, cause);
        return;
    }
    set_range(e, session);
    append(e, "%s (%s).", span(session).text, cause);
    if (!e->d->config_is_good)
        append(e, " Not checked: whether the quorum is Holdfast; use --config FILE.");
    if (!e->is_killed) {
        set_advice(e, "lower " ZOOKEEPER_TIMEOUT, PAUSE_PRICE);
    } else if (is_holdfast) {
        append(e, " Crash detection is off, because %s.", early_end_disabled_by(c));
        set_advice(e, "restore the default of that setting of the daemon", PROBE_PRICE);
    } else {
        set_advice(e,
                   "lower " ZOOKEEPER_TIMEOUT
                   ", or connect through Holdfast, which detects a crash "
                   "(docs/concepts/zookeeper-endpoint.md)",
                   "with a lower timeout, " PAUSE_PRICE);
    }
}

/* The leader renews its lease once per retry period. A standby tries to take it at intervals of 1
 * to 2.2 retry periods (the jitter of fabric8's LeaderElector). A crash is not noticed. */
static void kubernetes(struct estimate *e)
{
    int64_t lease = duration(e, NAMES(ELECTION "lease-duration"), 15000);
    int64_t retry = duration(e, NAMES(ELECTION "retry-period"), 5000);
    struct range range = {lease > retry ? lease - retry : 0, lease + retry * 22 / 10};

    set_range(e, range);
    append(e, "%s (a lease of %s, polled with a retry period of %s).", span(range).text,
           seconds(lease).text, seconds(retry).text);
    set_advice(e, "lower " ELECTION "lease-duration, together with renew-deadline and retry-period",
               "more requests to the API server; a JVM pause or an API server outage longer than "
               "renew-deadline restarts all jobs");
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* The next attempt starts only when the ResourceManager has given up the silent JobManager or its node.
 * It checks three times per expiry interval. The HA service's own timeout runs in the meantime. */
static void yarn_silent(struct estimate *e, struct hf_yarn_limits limits)
{
    const int64_t master = (int64_t)limits.master_expiry_ms;
    const int64_t node =
        limits.node_expiry_ms > 0 ? (int64_t)limits.node_expiry_ms : YARN_EXPIRY_MS;
    const int64_t earliest = master > 0 ? master : YARN_EXPIRY_MS;
    const struct range range = {
        later(e->downtime.min_ms, earliest < node ? earliest : node),
        later(e->downtime.max_ms, (master > 0 ? master : YARN_MASTER_EXPIRY_MAX_MS) * 4 / 3)};

    if (e->is_final)
        return;
    e->text[0] = '\0';
    set_range(e, range);
    append(e,
           "%s, until YARN expires the JobManager or its node (%s) and the HA service has released "
           "the leadership.",
           span(range).text,
           master > 0 ? "yarn-site.xml"
                      : "YARN's defaults; not checked: the ResourceManager's configuration");
    set_advice(
        e,
        "lower yarn.am.liveness-monitor.expiry-interval-ms and "
        "yarn.nm.liveness-monitor.expiry-interval-ms of the ResourceManager",
        "a longer pause of any ApplicationMaster or NodeManager ends its attempt or containers");
}

static void jobmanager(struct estimate *e)
{
    const bool is_on_yarn = hf_flink_is_on_yarn(e->conf, e->deployment);
    const struct hf_yarn_limits limits =
        is_on_yarn ? hf_yarn_limits_read(e->d->config) : (struct hf_yarn_limits){0};
    const char *type = hf_flink_ha_type(e->conf, e->deployment->version);
    int64_t count = jobmanager_count(e);

    if (hf_flink_ha_type(e->conf, 0) == NULL && e->deployment->has_unknown_defaults)
        not_checked(e, "high-availability.type " HF_DOCTOR_MAY_BE_DEFAULT);
    else if (type == NULL || is_one_of(type, NAMES("none", "standalone")))
        does_not_recover(e, "high availability is off",
                         "enable high availability: see flink.ha-type");
    else if (is_on_yarn && hf_yarn_single_attempt(e->conf, limits) != NULL)
        does_not_recover(e, hf_yarn_single_attempt(e->conf, limits),
                         "allow more attempts: see flink.yarn-attempts");
    else if (strcmp(type, HF_FLINK_PLUGIN_FACTORY) == 0 ||
             strcmp(type, HF_FLINK_OPERATOR_FACTORY) == 0)
        plugin(e, count != 1);
    else if (strcasecmp(type, "zookeeper") == 0)
        zookeeper(e);
    else if (strcasecmp(type, "kubernetes") == 0 || strcmp(type, HF_FLINK_KUBERNETES_FACTORY) == 0)
        kubernetes(e);
    else
        not_checked(e, "the HA service '%.200s' is not known", type);
    if (is_on_yarn && !e->is_killed)
        yarn_silent(e, limits);

    e->downtime.excludes = "the time to restore the job's state";
    if (count == 0) {
        append(e, " Not checked: whether a standby JobManager runs.");
        e->downtime.excludes =
            "the time to restore the job's state, and to start a JobManager if no standby runs";
    } else if (count == 1) {
        append(e, " There is no standby, so the job also waits for a new JobManager.");
        e->downtime.excludes = "the time to start a new JobManager and to restore the job's state";
        /* With the plugin, a standby matters most: it also confirms crashes and lost nodes. YARN
         * has no standby JobManagers. */
        if (!is_on_yarn && (e->downtime.shorten == NULL || hf_flink_uses_holdfast(e->conf)))
            set_advice(e,
                       "run a standby: spec.jobManager.replicas: 2 in a FlinkDeployment, otherwise "
                       "kubernetes.jobmanager.replicas: 2",
                       "one more JobManager pod");
    }
}

/* ---------------------------------------------------------------------------- TaskManagers */

/* The delay before the first restart, and a sentence about later ones. */
struct restart {
    int64_t delay_ms;
    char note[200];
};

static void note_backoff(struct restart *restart, int64_t max_ms)
{
    if (max_ms == NO_BOUND)
        snprintf(restart->note, sizeof restart->note, " Repeated failures can raise the delay.");
    else
        snprintf(restart->note, sizeof restart->note,
                 " Repeated failures raise the delay up to %s.", seconds(max_ms).text);
}

/* The default of restart-strategy.exponential-delay.max-backoff changed in 1.19. */
static int64_t default_max_backoff(const struct estimate *e)
{
    return e->deployment->version == 0 ? NO_BOUND : is_older(e, 119) ? 300000 : 60000;
}

static struct restart restart_strategy(struct estimate *e)
{
    const char *change = "restart-strategy.type: exponential-delay";
    const char *type = hf_flink_conf_get(
        e->conf, is_older(e, 117) ? NAMES("restart-strategy")
                                  : NAMES("restart-strategy.type", "restart-strategy"));
    struct restart restart = {.delay_ms = 1000};

    if (is_older(e, 117))
        change = "restart-strategy: fixed-delay, with enough restart-strategy.fixed-delay.attempts";
    if (type == NULL) {
        /* The default strategy ignores the restart-strategy.* options. It is fixed-delay before
         * 1.19 and exponential-delay since, and no restart without checkpointing. */
        if (hf_flink_conf_get(e->conf, NAMES("execution.checkpointing.interval")) == NULL)
            snprintf(restart.note, sizeof restart.note,
                     " Not checked: whether the job enables checkpointing; without it, the job "
                     "fails instead.");
        else if (!is_older(e, 119))
            note_backoff(&restart, default_max_backoff(e));
    } else if (is_one_of(type, NAMES("none", "off", "disable"))) {
        does_not_recover(e, "restarts are disabled", change);
    } else if (is_one_of(type, NAMES("fixed-delay", "fixeddelay"))) {
        int64_t attempts = integer(e, "restart-strategy.fixed-delay.attempts", 1);
        restart.delay_ms = duration(e, NAMES("restart-strategy.fixed-delay.delay"), 1000);
        if (attempts <= 0)
            does_not_recover(e, "restart-strategy.fixed-delay.attempts allows no restart", change);
        else if (attempts < INT32_MAX)
            snprintf(restart.note, sizeof restart.note,
                     " The job fails once it has used its %" PRId64 " restart attempt%s.", attempts,
                     attempts == 1 ? "" : "s");
    } else if (is_one_of(type, NAMES("failure-rate", "failurerate"))) {
        restart.delay_ms = duration(e, NAMES("restart-strategy.failure-rate.delay"), 1000);
        snprintf(restart.note, sizeof restart.note,
                 " The job fails if it exceeds the failure rate.");
    } else if (is_one_of(type, NAMES("exponential-delay", "exponentialdelay"))) {
        restart.delay_ms =
            duration(e, NAMES("restart-strategy.exponential-delay.initial-backoff"), 1000);
        note_backoff(&restart, duration(e, NAMES("restart-strategy.exponential-delay.max-backoff"),
                                        default_max_backoff(e)));
    } else {
        not_checked(e, "the restart strategy '%.100s' is not known", type);
    }
    return restart;
}

/* The number of failed heartbeat requests after which Flink gives a TaskManager up; 0: Flink waits
 * for the timeout, as it always does before 1.14. */
static int64_t rpc_failure_threshold(struct estimate *e)
{
    int64_t threshold = is_older(e, 114) ? -1 : integer(e, THRESHOLD, 2);

    if (threshold == 0 || threshold < -1)
        not_checked(e, THRESHOLD " must be positive or -1");
    return threshold > 0 ? threshold : 0;
}

static bool has_adaptive_scheduler(const struct estimate *e)
{
    return is_one_of(hf_flink_conf_get(e->conf, NAMES("jobmanager.scheduler")),
                     NAMES("adaptive")) ||
           is_one_of(hf_flink_conf_get(e->conf, NAMES("scheduler-mode")), NAMES("reactive"));
}

static void taskmanager(struct estimate *e)
{
    struct restart restart = restart_strategy(e);
    int64_t interval = milliseconds(e, NAMES("heartbeat.interval"), 10000);
    int64_t timeout = milliseconds(e, NAMES("heartbeat.timeout"), 50000);
    int64_t threshold = e->is_killed ? rpc_failure_threshold(e) : 0;
    bool is_reported = e->is_killed && is_native_kubernetes(e);

    if (interval == 0 || timeout < interval) {
        not_checked(e, "Flink requires 0 < heartbeat.interval <= heartbeat.timeout");
        return;
    }
    /* The loss falls anywhere between two heartbeats. */
    bool by_failures = threshold > 0 && threshold <= timeout / interval;
    int64_t detected = by_failures ? threshold * interval : timeout;
    struct range range = {is_reported ? NO_BOUND : detected - interval + restart.delay_ms,
                          detected + restart.delay_ms};

    set_range(e, range);
    if (by_failures)
        append(e, "%s (%" PRId64 " failed heartbeat%s at a heartbeat.interval of %s",
               span(range).text, threshold, threshold == 1 ? "" : "s", seconds(interval).text);
    else
        append(e, "%s (a heartbeat.timeout of %s", span(range).text, seconds(timeout).text);
    append(e, ", then a restart delay of %s).", seconds(restart.delay_ms).text);
    if (is_reported)
        append(e,
               " On native Kubernetes, Flink reacts as soon as the pod is reported as "
               "terminated; that delay is not checked.");
    else if (e->is_killed && hf_flink_is_on_yarn(e->conf, e->deployment))
        append(e, " Not checked: whether YARN reports the container's exit sooner.");
    /* config.yaml implies 1.19 or later. */
    if (by_failures && e->deployment->version == 0 && e->conf->form == HF_FLINK_FLAT)
        append(e, " Not checked: the Flink version; before 1.14, heartbeat.timeout applies.");
    append(e, "%s", restart.note);

    if (restart.delay_ms > detected)
        set_advice(e, "lower the delay of the restart strategy",
                   "a job that keeps failing restarts more often");
    else if (by_failures)
        set_advice(e, "lower heartbeat.interval (in milliseconds), and keep heartbeat.timeout",
                   "more heartbeats; a network fault that lasts for " THRESHOLD
                   " intervals can restart the job");
    else if (e->is_killed && !is_older(e, 114))
        set_advice(e, THRESHOLD ": 2, with a lower heartbeat.interval",
                   "a network fault that lasts for two intervals can restart the job");
    else
        set_advice(e, "lower heartbeat.timeout (in milliseconds) to a few times heartbeat.interval",
                   "a JVM pause or a network fault that lasts longer restarts the job");
    e->downtime.excludes =
        has_adaptive_scheduler(e)
            ? "the adaptive scheduler's wait for slots, and the time to restore the job's state"
            : "the time to restore the job's state, and to start a TaskManager if no slots are "
              "free";
}

/* ---------------------------------------------------------------------------- the check */

void hf_doctor_flink_downtime(struct hf_doctor *d, const struct hf_flink_conf *conf,
                              const struct hf_flink_deployment *deployment)
{
    static const struct {
        const char *id;
        const char *title;
        bool is_killed;
        void (*compute)(struct estimate *e);
    } losses[] = {
        {"jobmanager-killed", "JobManager killed", true, jobmanager},
        {"jobmanager-silent", "JobManager silent", false, jobmanager},
        {"taskmanager-killed", "TaskManager killed", true, taskmanager},
        {"taskmanager-silent", "TaskManager silent", false, taskmanager},
    };

    for (size_t i = 0; i < HF_COUNT_OF(losses); i++) {
        struct estimate e = {
            .d = d,
            .conf = conf,
            .deployment = deployment,
            .is_killed = losses[i].is_killed,
            .downtime = {.loss = losses[i].id, .min_ms = NO_BOUND, .max_ms = NO_BOUND},
        };
        size_t at = d->count;

        losses[i].compute(&e);
        if (e.is_final)
            e.downtime.excludes = NULL;
        hf_doctor_find(d, ID, e.state == HF_DOCTOR_OK ? HF_DOCTOR_NOTE : e.state, e.change,
                       "%s: %s", losses[i].title, e.text);
        if (d->count > at)
            d->findings[at].downtime = e.downtime;
    }
}
