/* daemon/mirror/mirrorer_parts.h: what the files of the mirrorer share.
 *
 *   mirrorer.c          the table of jobs, and their schedule
 *   mirror_task.c       one copy, from the daemon's state to the call of maintenance/mirror
 *   mirrorer_report.c   the alert, JSON and metrics
 *
 * Times that end in _at are monotonic, and those that end in _ms are wall times or durations. */
#ifndef HF_DAEMON_MIRROR_MIRRORER_PARTS_H
#define HF_DAEMON_MIRROR_MIRRORER_PARTS_H

#include "daemon/mirror/mirrorer.h"
#include "daemon/verify/stored_jobs.h"
#include "loop/worker.h"
#include "maintenance/mirror/mirror.h"

enum {
    /* Jobs that are copied at the same time. */
    HF_MIRROR_TASKS = 8,
    /* Of those, jobs whose previous copy was slow. */
    HF_MIRROR_SLOW_TASKS = 6,
    /* A quarter of HF_ALERTS_MAX, so that an unreachable mirror leaves room for other alerts. */
    HF_MIRROR_ALERTS_MAX = 500,
};

struct hf_mirrored_job {
    struct hf_listed_job listed; /* as of the last listing */
    struct hf_mirror_state state;
    uint64_t directory; /* a hash of the directory that `state` is about */
    /* Since when the job has had a checkpoint that the mirror lacks. 0: it has none. */
    uint64_t behind_at;
    /* When the listing first showed a checkpoint after the start of the last copy; or 0. */
    uint64_t news_at;
    uint64_t due_at;
    unsigned failures; /* in a row */
    bool is_busy;
    bool is_slow;
    bool backs_off;     /* a storage has failed, so a new checkpoint waits for `due_at` too */
    bool has_succeeded; /* under this leader */
    char *error;        /* of the last copy or its cleanup, or NULL */
};

/* While it is busy, the loop reads only the members above `source`, and the atomic ones. */
struct hf_mirror_task {
    struct hf_mirrorer *mirrorer;
    struct hf_job work;
    bool is_busy;
    bool is_slow;
    uint64_t started_at;
    char cluster[HF_PATH_MAX];
    char id[HF_JOB_ID_SIZE];
    _Atomic bool is_canceled;
    _Atomic uint64_t held; /* the ID of the checkpoint that is being read, or 0 */

    struct hf_stored_job source;
    struct hf_mirror_checkpoint checkpoint;
    bool may_list; /* no other job is known to use the directory */
    char name[HF_JOB_NAME_SIZE];
    char flink_version[64];
    struct hf_cluster_owner owner;
    struct hf_mirror *mirror; /* kept between copies, for its connections */
    struct hf_mirror_state state;
    uint64_t directory;
    struct hf_error outcome;
};

/* The settings, in the form that the copies use. */
struct hf_mirror_settings {
    struct hf_config *target; /* NULL: the daemon's own storage settings apply */
    char *clusters;           /* patterns as in hf_identity */
    struct hf_mirror_options options;
};

struct hf_mirrorer {
    const struct hf_config *config;
    struct hf_service *service;
    struct hf_alerts *alerts;
    const struct hf_observer *observer;
    struct hf_mirror_settings settings;
    struct hf_copy_rate rate;
    uv_timer_t timer;
    bool leads;
    struct hf_mirrored_job *jobs; /* sorted by cluster and ID */
    size_t count;
    bool is_listed;
    uint64_t alerts_at;
    uint64_t copies_total, bytes_total, failures_total;
    struct hf_worker *pool;
    struct hf_mirror_task tasks[HF_MIRROR_TASKS];
    struct {
        struct hf_worker *worker;
        struct hf_job work;
        bool is_busy;
        bool is_canceled;
        uint64_t revision;
        uint64_t due_at;
        uint64_t cpu_ms;
        struct hf_keyspace ks;
        struct hf_job_listing jobs;
    } listing;
    /* All tasks use one loader, in turn. */
    struct {
        struct hf_root_lister *lister;
        struct hf_root_loader loader;
        struct hf_roots_loader shared;
        pthread_mutex_t lock;
        bool is_open;
    } roots;
    _Atomic bool is_stopping;
    bool is_abandoned;
    uint64_t stops_at;
    void (*stopped)(void *arg);
    void *stopped_arg;
};

/* mirrorer.c: the index at which the job is, or would be inserted. */
size_t hf_mirrorer_place(const struct hf_mirrorer *m, const char *cluster, const char *id);

/* mirror_task.c */

/* Release the settings also after a failure. */
HF_MUST_USE enum hf_status hf_mirror_settings_read(const struct hf_config *config,
                                                   struct hf_mirror_settings *out,
                                                   struct hf_error *err);
void hf_mirror_settings_release(struct hf_mirror_settings *settings);
/* On the loop: reads the job's newest checkpoint and names. False: the job has none, or has ended.
 * Otherwise hf_mirror_task_run must follow. */
bool hf_mirror_task_fill(struct hf_mirror_task *task, const struct hf_mirrored_job *job);
/* On a worker: sets `state`, `directory` and `outcome`. HF_NOT_FOUND: there is nothing to copy. */
void hf_mirror_task_run(struct hf_job *work);

/* mirrorer_report.c: one round of the alert. */
void hf_mirrorer_alert(const struct hf_mirrorer *m);

#endif
