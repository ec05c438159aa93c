/* The rule for restarts. A job without a restart attempt fails permanently, and Flink then deletes its
 * HA metadata and, unless they are retained, its checkpoints. */
#include "cli/doctor/flink_rules.h"

#include <stdlib.h>

#define RETAIN RETENTION ": RETAIN_ON_CANCELLATION"

enum { PRACTICALLY_UNLIMITED = 100000 };

struct strategy {
    const char *type; /* NULL: Flink's default, which has no limit */
    enum { UNLIMITED, LIMITED, DISABLED, UNKNOWN } kind;
    char limit[160]; /* when the job fails */
};

static bool is_type(const char *type, const char *name, const char *other_name)
{
    return strcasecmp(type, name) == 0 || strcasecmp(type, other_name) == 0;
}

static void limit_take(struct strategy *s, const char *attempts, const char *scope)
{
    if (attempts == NULL || strtoll(attempts, NULL, 10) >= PRACTICALLY_UNLIMITED)
        return;
    s->kind = LIMITED;
    snprintf(s->limit, sizeof s->limit, "after %.20s restart(s) %s", attempts, scope);
}

static struct strategy strategy_of(const struct rules *r)
{
    struct strategy s = {.type = setting_get(r, is_before(r, 117) ? NAMES("restart-strategy")
                                                                  : NAMES("restart-strategy.type",
                                                                          "restart-strategy"))};
    const char *fixed = setting_get(r, NAMES("restart-strategy.fixed-delay.attempts"));
    const char *rate =
        setting_get(r, NAMES("restart-strategy.failure-rate.max-failures-per-interval"));
    const char *backoff =
        setting_get(r, NAMES("restart-strategy.exponential-delay.attempts-before-reset-backoff"));

    if (s.type == NULL)
        return s;
    if (is_type(s.type, "none", "off") || strcasecmp(s.type, "disable") == 0)
        s.kind = DISABLED;
    else if (is_type(s.type, "fixed-delay", "fixeddelay"))
        limit_take(&s, fixed != NULL ? fixed : "1", "in total");
    else if (is_type(s.type, "failure-rate", "failurerate"))
        limit_take(&s, rate != NULL ? rate : "1", "within its failure-rate-interval");
    else if (is_type(s.type, "exponential-delay", "exponentialdelay"))
        limit_take(&s, is_before(r, 119) ? NULL : backoff, "in a row");
    else
        s.kind = UNKNOWN;
    return s;
}

bool hf_flink_restarts_are_limited(const struct rules *r)
{
    return strategy_of(r).kind != UNLIMITED;
}

bool hf_flink_retains_on_failure(const struct rules *r)
{
    const char *text = setting_get(r, NAMES(RETENTION));

    return text != NULL && is_type(text, "RETAIN_ON_CANCELLATION", "DELETE_ON_CANCELLATION");
}

static void check_restart(const struct rules *r)
{
    const struct strategy s = strategy_of(r);
    const bool retains = hf_flink_retains_on_failure(r);

    if (s.kind == UNKNOWN)
        hf_doctor_not_checked(r->d, r->id, "the restart strategy '%.100s' is not known", s.type);
    else if (s.kind == DISABLED)
        hf_doctor_fail(r->d, r->id,
                       is_before(r, 117) ? "restart-strategy: exponential-delay"
                                         : "restart-strategy.type: exponential-delay",
                       "%.40s: any failure, including a lost TaskManager, terminates the job%s",
                       s.type, retains ? "" : " and deletes all its checkpoints");
    else if (s.kind == LIMITED && !retains)
        hf_doctor_fail(r->d, r->id, RETAIN ", or use a restart strategy without a limit",
                       "%.40s: the job fails permanently %s, and Flink then deletes all its "
                       "checkpoints, unless the job's code retains them",
                       s.type, s.limit);
    else if (s.kind == LIMITED)
        hf_doctor_note(r->d, r->id,
                       "%.40s: the job fails permanently %s, and keeps its checkpoints for "
                       "`holdfast recover`",
                       s.type, s.limit);
    else
        hf_doctor_ok(
            r->d, r->id, "%.100s",
            s.type != NULL ? s.type : "not set: jobs with checkpointing are restarted by default");
}

const struct hf_flink_rule hf_flink_restart_rules[] = {
    {"flink.restart-strategy", ANY_FLINK, check_restart},
    {NULL, ANY_FLINK, NULL},
};
