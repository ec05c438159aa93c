/* daemon/verify/checker_parts.h: what the files of the checker share.
 *
 *   checker.c          prepares the checks, and takes their results
 *   check_task.c       one check, in the task process
 *   checker_jobs.c     when each job is due
 *   checker_alerts.c   the alert, and the record of it for the next leader
 *   checker_report.c   JSON and metrics
 *
 * Times that end in _at are monotonic, and those that end in _ms are wall times. */
#ifndef HF_DAEMON_VERIFY_CHECKER_PARTS_H
#define HF_DAEMON_VERIFY_CHECKER_PARTS_H

#include "daemon/common/internal_txn.h"
#include "daemon/verify/check_task.h"
#include "daemon/verify/checker.h"
#include "daemon/verify/job_table.h"

enum {
    /* Half of HF_ALERTS_MAX, so that a storage outage leaves room for other alerts. */
    HF_VERIFY_ALERTS_MAX = 1000,
};

struct hf_checked_job {
    /* Not listed: it is known only from the previous leader's record, or from a refused commit. */
    struct hf_tabled_job entry;
    bool is_alerting;
    bool had_checkpoints; /* since its job graph was stored */
    unsigned attempts;    /* that ended with a suspicion, in a row */
    struct hf_job_history history;
    /* The last result. Its check began at checked_ms; 0: there is no result. */
    struct hf_job_verdict result;
    /* From Flink's job result store, until the job changes. HF_RUN_OPEN: the job has no result. */
    enum hf_run_status end;
    /* From the scanner, or NULL. `has_new_stores`: no check has used them yet. */
    json_t *result_stores;
    bool has_new_stores;
    uint64_t checked_ms;
    uint64_t checked_at; /* without a result, when the job was first listed */
    char *failure;       /* the reason of the alert, or NULL */
    /* The URI of a checkpoint that the daemon has refused, or NULL; and the job at that time. */
    char *refused;
    uint64_t refused_graph_revision, refused_after_newest;
};

/* One attempt to verify a job, in one slot of the runner. */
struct hf_attempt {
    struct hf_run *run;
    bool waits_for_graph;
    uint64_t started_ms;
    struct hf_payload_info payload; /* the job graph that `graph` reads */
    struct hf_blob_req graph;
    struct hf_internal_txn barrier;
    /* Of the HA metadata that was sent. */
    uint64_t graph_revision;
    uint64_t after_newest;
    enum hf_job_absence absence;
};

struct hf_checker {
    const struct hf_config *config;
    struct hf_service *service;
    struct hf_alerts *alerts;
    const struct hf_observer *observer;
    const struct hf_scanner *scanner;
    bool has_interval; /* verify.interval is set */
    bool leads;
    uint64_t leads_at;
    struct hf_job_table table; /* of struct hf_checked_job */
    uint64_t lists_at;
    uint64_t listed_ms; /* when the listing in the table began; 0: there is none */
    uint64_t checks_total;
    struct hf_attempt checks[HF_VERIFY_SLOTS];
    bool reads_graph; /* one at a time, so that commits do not wait for the metadata store */
    /* The record of alerts. */
    size_t alerting;
    bool is_dirty;
    bool is_saving;
    struct hf_internal_txn save;
};

static inline struct hf_checked_job *hf_checker_job(const struct hf_checker *c, size_t index)
{
    return (struct hf_checked_job *)c->table.jobs[index];
}

/* checker.c */

/* Records a refused checkpoint of a job as it is now. False: the job does not exist. */
bool hf_checker_refusal_set(const struct hf_checker *c, struct hf_checked_job *job,
                            const char *uri);

/* checker_jobs.c */

extern const struct hf_job_table_ops hf_checker_table_ops;
/* verify.interval. If it is not set, it grows with the number of jobs. */
uint64_t hf_checker_interval_ms(const struct hf_checker *c);
/* The pause between two attempts, in which Flink finishes the cleanup of a job that ends. */
uint64_t hf_checker_pause_ms(const struct hf_checker *c);
/* When the job is due after a result. */
uint64_t hf_checker_next_due(const struct hf_checker *c, const struct hf_checked_job *job);

/* checker_alerts.c */

/* Raises, updates or resolves the alert according to job->result. */
void hf_checker_alert(struct hf_checker *c, struct hf_checked_job *job);
void hf_checker_resolve(struct hf_checker *c, struct hf_checked_job *job, const char *why);
/* Fills the empty table with the jobs for which the previous leader had an alert. */
void hf_checker_record_load(struct hf_checker *c);
/* Writes the record if it has changed. */
void hf_checker_record_save(struct hf_checker *c);

/* checker_report.c */

/* Whether the job's result is too old to count, or its first result is long overdue. */
bool hf_checker_is_stale(const struct hf_checker *c, const struct hf_checked_job *job);
bool hf_checker_is_selected(const struct hf_checked_job *job, const struct hf_verify_query *query);

#endif
