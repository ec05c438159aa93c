/* daemon/mirror/mirrorer_parts.h: what the files of the mirrorer share.
 *
 *   mirrorer.c          the table of jobs, and their schedule
 *   mirror_task.c       one copy, in the task process
 *   mirrorer_arrivals.c the checkpoints of jobs that no listing has shown yet
 *   mirrorer_records.c  the records for the next leader
 *   mirrorer_report.c   the alert, JSON and metrics
 *
 * Times that end in _at are monotonic, and those that end in _ms are wall times or durations. */
#ifndef HF_DAEMON_MIRROR_MIRRORER_PARTS_H
#define HF_DAEMON_MIRROR_MIRRORER_PARTS_H

#include "daemon/common/internal_txn.h"
#include "daemon/mirror/mirror_task.h"
#include "daemon/mirror/mirrorer.h"
#include "daemon/verify/job_table.h"

enum {
    /* A quarter of HF_ALERTS_MAX, so that an unreachable mirror leaves room for other alerts. */
    HF_MIRROR_ALERTS_MAX = 500,
};

struct hf_mirrored_job {
    struct hf_tabled_job entry;
    struct hf_mirror_progress progress;
    uint64_t directory; /* a hash of progress.directory, or 0 */
    /* Not NULL: the job has ended, and stays until its last checkpoint has been copied. */
    struct hf_mirror_order *last_order;
    uint64_t ended_ms;
    bool was_mirrored; /* see struct hf_mirror_duty */
    /* last_order is from the previous leader's record, and the job has not been listed since. */
    bool is_inherited;
    /* Of the job's record; 0: there is none. An entry stays until its record is deleted. */
    uint64_t saved_version;
    bool is_saving;
    /* Since when the job has had a checkpoint that the mirror lacks. 0: it has none. */
    uint64_t behind_at;
    /* When the listing first showed a checkpoint after the start of the last copy; or 0. */
    uint64_t news_at;
    /* The last pause before waiting deletions were retried. 0: none wait. */
    uint64_t cleanup_pause_ms;
    bool is_last_copy;  /* the running copy sees the job's last checkpoint */
    bool backs_off;     /* a storage has failed, so a new checkpoint waits for `due_at` too */
    bool has_succeeded; /* under this leader */
    char *error;        /* of the last copy or its cleanup, or NULL */
};

struct hf_mirrorer {
    const struct hf_config *config;
    struct hf_service *service;
    struct hf_alerts *alerts;
    const struct hf_observer *observer;
    char *clusters;            /* patterns as in hf_identity */
    struct hf_job_table table; /* of struct hf_mirrored_job */
    bool is_listed;
    uint64_t listed_revision;
    uint64_t lists_at;
    uint64_t alerts_at;
    uint64_t copies_total, bytes_total, failures_total;
    /* {name: whether its record is saved} of the directories that have a mark. */
    json_t *marks;
    char canonical[HF_GC_FILES_PATH_MAX]; /* of mirror.target */
    struct hf_mirror_arrival *arrivals;   /* newest first */
    /* Ended runs that get a substitute entry after the current listing, because a new run with the
     * same job ID has taken theirs, or because they never had one. */
    struct hf_mirrored_job *displaced;
    size_t displaced_count;
    /* The transaction that writes the records. */
    struct hf_internal_txn save;
    bool is_saving;
    uint64_t saves_at;
};

static inline struct hf_mirrored_job *hf_mirrorer_job(const struct hf_mirrorer *m, size_t index)
{
    return (struct hf_mirrored_job *)m->table.jobs[index];
}

/* False: the entry only waits for the deletion of its record. */
static inline bool hf_mirrored_job_is_shown(const struct hf_mirrored_job *job)
{
    return job->entry.is_listed || job->last_order != NULL;
}

/* The entry of a displaced run has a substitute. */
static inline const char *hf_mirrored_job_id(const struct hf_mirrored_job *job)
{
    return job->last_order != NULL ? job->last_order->id : job->entry.listed.id;
}

/* mirrorer.c */

/* False: in this state, the job has no checkpoint. */
bool hf_mirrorer_order(const struct hf_mirrorer *m, struct hf_keyspace ks,
                       const struct hf_listed_job *job, struct hf_mirror_order *out);
/* Sets job->directory from job->progress. */
void hf_mirrored_job_note_directory(struct hf_mirrored_job *job);

/* mirrorer_arrivals.c */

/* After a listing: adds the arrivals whose jobs have already ended to m->displaced. */
void hf_mirrorer_arrivals_settle(struct hf_mirrorer *m);
void hf_mirrorer_arrivals_clear(struct hf_mirrorer *m);

/* mirrorer_records.c */

/* Fills the empty table with the jobs that the previous leader has not finished. */
void hf_mirrorer_records_load(struct hf_mirrorer *m);
/* `key` is the job's ID or its substitute. */
void hf_mirrorer_record_put(struct hf_txn *txn, const struct hf_mirror_order *order,
                            const char *key, const struct hf_mirrored_job *job);
/* Writes the records that have changed, and removes the entries that need none. */
void hf_mirrorer_records_save(struct hf_mirrorer *m);

/* mirrorer_report.c: one round of the alert. */
void hf_mirrorer_alert(const struct hf_mirrorer *m);

#endif
