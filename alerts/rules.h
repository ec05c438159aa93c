/* alerts/rules.h: every condition that alerts are raised for, in one table. docs/operations/alerts.md says
 * when each holds and what to do.
 *
 * To add one: a row here, a source in daemon/, and its line in docs/operations/alerts.md.
 *
 * A source says what is wrong now, as often as it looks, and no more: it knows neither channels nor
 * times. alerts/engine.h keeps the alert from being told twice, waits as long as the row says, and
 * tells the end. So a source may be wrong for a moment, after a restart for example, and nobody is
 * woken by it.
 */
#ifndef HF_ALERTS_RULES_H
#define HF_ALERTS_RULES_H

#include <stdbool.h>
#include <stddef.h>

/* In this order: comparisons use it. CRITICAL: a person has to act at once. */
enum hf_alert_severity { HF_ALERT_INFO, HF_ALERT_WARNING, HF_ALERT_CRITICAL, HF_ALERT_SEVERITIES };

/* The scope of a condition says which replica raises its alerts. OF_REPLICA: each replica about
 * itself, whether it leads or not. OF_ALL: the leader alone, about clusters and the installation;
 * these are handed on to the next leader. */
enum hf_alert_scope { HF_ALERT_OF_REPLICA, HF_ALERT_OF_ALL };

/* Sizes of the texts of an alert, in bytes without the NUL. */
enum {
    HF_ALERT_LABEL_MAX = 200, /* namespace, cluster, job */
    HF_ALERT_TEXT_MAX = 480,  /* the sentence */
};

/* clang-format off: a table is read by its columns. */
/*    enum                  name                      scope      true for, s  title
 * `true for`: how long the condition must hold before channels are told. */
#define HF_ALERT_RULES(X)                                                                          \
    X(NO_LEADER, "no-leader", OF_REPLICA, 60, "No Holdfast replica is the leader")                 \
    X(STORE_UNREACHABLE, "store-unreachable", OF_REPLICA, 30, "The metadata store is unreachable") \
    X(STORE_FULL, "store-full", OF_REPLICA, 0, "The metadata store is full")                       \
    X(STORE_NOT_ATOMIC, "store-not-atomic", OF_REPLICA, 0, "The metadata store is unsafe")         \
    X(ELECTION_AWAY, "election-away", OF_REPLICA, 60, "The election backend is unreachable")       \
    X(CERTIFICATE, "certificate-expiring", OF_REPLICA, 0, "A TLS certificate is expiring")         \
    X(TASK_PROCESS, "task-process-failing", OF_REPLICA, 0, "A background task process has failed") \
    X(LEADER_CHANGES, "leader-changes", OF_ALL, 0, "The leading replica changes often")            \
    X(SESSION_CHURN, "session-churn", OF_ALL, 0, "Many JobManager sessions were lost")             \
    X(JOBMANAGER_FLAPPING, "jobmanager-flapping", OF_ALL, 0,                                       \
      "The leading JobManager changes often")                                                      \
    X(CLUSTER_NO_LEADER, "cluster-without-leader", OF_ALL, 120,                                    \
      "A cluster with jobs has no leader")                                                         \
    X(APPLICATION_TWO_JOBS, "application-two-jobs", OF_ALL, 0,                                     \
      "An application cluster runs more than one job")                                             \
    X(NOT_RESTORABLE, "job-not-restorable", OF_ALL, 0, "A job cannot be restored")                 \
    X(MIRROR_BEHIND, "mirror-behind", OF_ALL, 0, "The mirror of a job is behind")                  \
    X(CHECKPOINT_OLD, "checkpoint-old", OF_ALL, 0, "The latest checkpoint is too old")             \
    X(CHECKPOINT_SLOW, "checkpoint-slow", OF_ALL, 0, "Checkpoints are slow")                       \
    X(CHECKPOINT_FAILING, "checkpoint-failing", OF_ALL, 60, "Checkpoints are failing")             \
    X(JOB_RESTARTING, "job-restarting", OF_ALL, 0, "A job restarts repeatedly")                    \
    X(JOB_FAILED, "job-failed", OF_ALL, 0, "A job has failed")                                     \
    X(STARTED_EMPTY, "job-started-empty", OF_ALL, 0, "A job has started without its state")        \
    X(CLUSTER_SILENT, "cluster-silent", OF_ALL, 60, "A cluster's REST endpoint is unreachable")    \
    X(GC_FAILING, "gc-failing", OF_ALL, 0, "Garbage collection of a job is failing")               \
    X(DISCARDS_STUCK, "discards-stuck", OF_ALL, 0, "Checkpoint deletions are overdue")             \
    X(QUOTA, "quota-near", OF_ALL, 0, "A quota is almost exhausted")                               \
    X(ORPHANS, "orphans-found", OF_ALL, 0, "Orphaned HA metadata was found")                       \
    X(ZOMBIE_PAIR, "zombie-pair", OF_ALL, 0, "Two running clusters use the same data")
/* clang-format on */

/* HF_ALERT_NO_LEADER and so on. The order is that of the lists; the record stores names, not
 * numbers. */
enum hf_alert_rule {
#define HF_ALERT_ENUM(name, text, scope, seconds, title) HF_ALERT_##name,
    HF_ALERT_RULES(HF_ALERT_ENUM)
#undef HF_ALERT_ENUM
        HF_ALERT_RULE_COUNT
};

/* A row of the table, by its number. */
struct hf_alert_rule_info {
    const char *name;  /* stands in settings (alerts.silence) and in the record: it never changes */
    const char *title; /* a few words for people, which may change */
    enum hf_alert_scope scope;
    unsigned for_s; /* seconds for which the condition must hold before it is told */
};
extern const struct hf_alert_rule_info hf_alert_rules[HF_ALERT_RULE_COUNT];
/* False: there is no such rule. */
bool hf_alert_rule_parse(const char *name, enum hf_alert_rule *out_rule);
/* "info", "warning" or "critical". */
const char *hf_alert_severity_name(enum hf_alert_severity severity);
/* False: there is no severity of this name. */
bool hf_alert_severity_parse(const char *name, enum hf_alert_severity *out_severity);

#endif
