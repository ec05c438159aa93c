/* The rules that compare Flink's and the plugin's timeouts with those of the daemon. */
#include "cli/doctor/flink_rules.h"

#include <inttypes.h>

enum {
    /* holdfast.session.timeout of the plugin. */
    SESSION_DEFAULT_MS = 30000,
    /* holdfast.lost-node.timeout of the plugin. */
    LOST_NODE_DEFAULT_MS = 5000,
    /* While Holdfast is away the plugin holds a completed checkpoint back for
     * so long, before it fails. */
    HELD_BACK_MS = 40000,
    /* Flink's execution.checkpointing.timeout: 10 min. */
    CHECKPOINT_TIMEOUT_DEFAULT_MS = 600000
};

/* The session has to outlast the daemon's failover: a silent leader is replaced
 * after the election's lease, and no session can be renewed until then. */
static void check_session(const struct rules *r)
{
    const struct hf_config *c = r->d->config;
    const char *lease_key = NULL;
    uint64_t lease_ms = hf_doctor_lease_ms(c, &lease_key);
    const char *text = setting_get(r, NAMES("holdfast.session.timeout"));
    const char *set = "holdfast.session.timeout: 30 s";
    uint64_t ms = SESSION_DEFAULT_MS;

    if (text != NULL && !hf_flink_duration(text, &ms))
        hf_doctor_fail(r->d, r->id, set, "'%.100s' is not a duration", text);
    else if (!r->d->config_is_good)
        hf_doctor_not_asked(r->d, r->id, "requires the daemon's settings; use --config FILE");
    else if (ms < c->session_ttl_min || ms > c->session_ttl_max)
        hf_doctor_fail(r->d, r->id, set,
                       "%" PRIu64 " ms is not between the daemon's session.ttl-min (%" PRIu64
                       " ms) and session.ttl-max (%" PRIu64 " ms)",
                       ms, c->session_ttl_min, c->session_ttl_max);
    else if (lease_ms > 0 && ms <= lease_ms)
        hf_doctor_fail(r->d, r->id, set,
                       "%" PRIu64 " ms does not exceed %s (%" PRIu64
                       " ms): if the leading replica stops responding, sessions expire before the "
                       "next replica leads, and all jobs restart",
                       ms, lease_key, lease_ms);
    else
        hf_doctor_ok(r->d, r->id, "%" PRIu64 " ms", ms);
}

static void check_lost_node(const struct rules *r)
{
    const char *text = setting_get(r, NAMES("holdfast.lost-node.timeout"));
    const char *set = "holdfast.lost-node.timeout: 5 s, or 0 to disable lost-node detection";
    uint64_t ms = LOST_NODE_DEFAULT_MS;

    if (text != NULL && !hf_flink_duration(text, &ms))
        hf_doctor_fail(r->d, r->id, set, "'%.100s' is not a duration", text);
    else if (ms == 0)
        hf_doctor_ok(r->d, r->id, "0: lost-node detection is disabled");
    else if (ms < HF_FLINK_LOST_NODE_MIN_MS)
        hf_doctor_fail(r->d, r->id, set, "%" PRIu64 " ms is below the minimum of 1 s", ms);
    else
        hf_doctor_ok(r->d, r->id, "%" PRIu64 " ms", ms);
}

/* Flink restarts a job when more checkpoints fail than
 * execution.checkpointing.tolerable-failed-checkpoints allows: none, by
 * default. The plugin holds a checkpoint back for 40 s at most while Holdfast
 * is away. An outage that is longer than that and shorter than the session
 * would restart jobs whose leadership is untouched. */
static void check_outage(const struct rules *r)
{
    const char *tolerable =
        setting_get(r, NAMES("execution.checkpointing.tolerable-failed-checkpoints"));
    const char *session = setting_get(r, NAMES("holdfast.session.timeout"));
    const char *change =
        "execution.checkpointing.tolerable-failed-checkpoints: the number of checkpoints that fit "
        "into holdfast.session.timeout";
    uint64_t ms = SESSION_DEFAULT_MS;

    if (tolerable != NULL && strcmp(tolerable, "0") != 0)
        hf_doctor_ok(r->d, r->id, "%.20s failed checkpoint(s) are tolerated", tolerable);
    else if (setting_get(r, NAMES("holdfast.commit.timeout")) != NULL)
        hf_doctor_warn(r->d, r->id, change,
                       "holdfast.commit.timeout is set: a checkpoint that takes longer to commit "
                       "restarts its job");
    else if (session != NULL && hf_flink_duration(session, &ms) && ms > HELD_BACK_MS)
        hf_doctor_warn(r->d, r->id, change,
                       "the leadership survives an outage of %" PRIu64
                       " ms, but a checkpoint that cannot be committed for 40 s restarts its job",
                       ms);
    else
        hf_doctor_ok(r->d, r->id,
                     "no failed checkpoint is tolerated, but an outage fails none before the "
                     "session expires");
}

/* The daemon takes unnamed files that are older than gc.min-age for left over.
 * A checkpoint that may take longer than that has files of that age which no
 * _metadata names yet. */
static void check_timeout(const struct rules *r)
{
    const char *text = setting_get(r, NAMES("execution.checkpointing.timeout"));
    uint64_t ms = CHECKPOINT_TIMEOUT_DEFAULT_MS;

    if (text != NULL && !hf_flink_duration(text, &ms))
        hf_doctor_fail(r->d, r->id, "execution.checkpointing.timeout: 10 min",
                       "'%.100s' is not a duration", text);
    else if (!r->d->config_is_good)
        hf_doctor_not_asked(r->d, r->id, "requires the daemon's settings; use --config FILE");
    else if (ms >= r->d->config->gc_min_age)
        hf_doctor_fail(
            r->d, r->id, "set gc.min-age of holdfastd higher than execution.checkpointing.timeout",
            "a checkpoint may take %" PRIu64
            " ms, but the daemon treats unreferenced files older than gc.min-age (%" PRIu64
            " ms) as garbage",
            ms, r->d->config->gc_min_age);
    else
        hf_doctor_ok(r->d, r->id, "%" PRIu64 " ms, gc.min-age %" PRIu64 " ms", ms,
                     r->d->config->gc_min_age);
}

const struct hf_flink_rule hf_flink_timeout_rules[] = {
    {"flink.session-timeout", HOLDFAST_HA, check_session},
    {"flink.lost-node-timeout", HOLDFAST_HA, check_lost_node},
    {"flink.failed-checkpoints", HOLDFAST_HA, check_outage},
    {"flink.checkpoint-timeout", ANY_FLINK, check_timeout},
    {NULL, ANY_FLINK, NULL},
};
