/* daemon/gc/collector_parts.h: what the files collector.c, collector_jobs.c and collector_status.c
 * share. Include daemon/gc/collector.h elsewhere.
 *
 *   collector_jobs.c   goes round the state and notes in the table what is due for each job
 *   collector.c        sends passes and tasks to the task process, and takes their results
 *   collector_status.c   reads table and totals for routes, alerts and metrics
 *
 * All of it runs on the loop thread. A job may be
 * forgotten while its task is under way, and hf_collector_find tells at the end whether it is
 * still there. */
#ifndef HF_DAEMON_GC_COLLECTOR_PARTS_H
#define HF_DAEMON_GC_COLLECTOR_PARTS_H

#include "daemon/gc/collect_pass.h"
#include "daemon/gc/collector.h"
#include "daemon/gc/root_pages.h"
#include "daemon/common/internal_txn.h"
#include "loop/background.h"

/* How a job's last task went, for the routes. took_ms has the task's share of the pass in which the
 * marks were made. */
struct hf_outcome {
    enum hf_collect_what what;
    enum hf_status status;
    char text[256]; /* why it went wrong */
    uint64_t at_ms; /* wall */
    uint64_t took_ms;
    uint64_t struck; /* recorded deletions that were finished */
    struct hf_collect_result result;
};

/* The indexes of a job's arrays. Plans count as sweeps. */
enum { HF_OF_DISCARDS, HF_OF_SWEEPS };

/* A job that is looked after. Freed when a whole round has not met the job, or with the lead. */
struct hf_watched {
    /* The cluster and id of the job, by which the table is sorted. */
    char *cluster; /* path */
    char id[HF_JOB_ID_SIZE];
    /* The job in the state, as the last round has seen it. */
    uint64_t round;     /* in which the job was last met; 0: new */
    uint64_t discards;  /* recorded deletions that are not finished */
    uint64_t oldest_ms; /* wall time of the oldest of them; 0: none, or not known */
    bool discards_due;  /* the oldest is past its grace period */
    bool ended;
    /* The job has left the state, and stays in the table until this directory has been swept. */
    char *final_directory;
    bool is_swept; /* that sweep is done */
    bool is_led;   /* by a JobManager on Holdfast */
    /* The job of a Flink without our jar, whose state is in ZooKeeper's tree
     * (daemon/gc/collect_zookeeper.h). After a move between there and Holdfast both may have it:
     * then it is swept as one that is there, with what both retain, unless a JobManager leads it on
     * Holdfast. */
    bool is_on_door;
    uint64_t door_round; /* in which it was last met in the tree; 0: never */
    uint64_t folder;     /* where its cluster has its checkpoints, hf_collect_folder */
    uint64_t requests;   /* that a sweep or plan of it takes, hf_collect_requests */
    uint64_t fence;      /* of the cluster's leader: another one tells of a failover */
    /* Each starts a pass. `due_at` is the earliest time, and only the discards are urgent. */
    struct hf_task tasks[2];
    /* The next task starts at this ID, so discards that cannot be finished block no others. */
    uint64_t discards_from;
    /* A task has found that the discard before this ID is in use, so it is not overdue. */
    uint64_t in_use_below;
    bool is_prompt; /* a failover or the job's end has made it due */
    bool waits[2];  /* for its turn in a pass, or marked by one: it is not picked again */
    bool asked;     /* by a person, through the routes */
    enum hf_collect_what asked_what;
    struct hf_outcome *last[2]; /* may be NULL */
};

/* The collector lives as long as the daemon, and works only while the replica leads.
 *
 * A task goes through these hands: look_on finds that it is due, a pass marks it together with all
 * of its directory, the task process carries it out, and its outcome is logged and committed. */
struct hf_collector {
    const struct hf_config *config;
    struct hf_service *service;
    uv_loop_t *loop;
    struct hf_queue *queue;
    struct hf_root_pages pages;
    /* Monotonic; the task process loaded its roots after it. 0: they must not be reused. */
    uint64_t roots_since;
    struct hf_slices looking; /* continues the round after each tick */
    unsigned looks;           /* since the tick */
    uint64_t steps;           /* keys since the tick */
    /* The table, and the round over the state that fills it. */
    struct hf_watched **jobs; /* sorted by cluster and id */
    size_t count;
    uint64_t round;
    char cursor[HF_KEY_SIZE_MAX + 2]; /* key at which the round goes on; "": at its beginning */
    /* A round goes over three parts of the state: jobs of clusters on Holdfast, those of which
     * only recorded deletions are left, and those of clusters on door.listen. */
    enum { HF_ROUND_JOBS, HF_ROUND_HANDED, HF_ROUND_DOOR } part;
    bool has_all;            /* a whole round has been made since the lead began */
    uint64_t newest_discard; /* revision of the newest recorded deletion that rounds have met */
    /* A note of the time for store/write_times.h, while its transaction is under way. */
    bool notes;
    struct hf_internal_txn note;
    /* The run is a pass that marks tasks, or one task. `ready` has the tasks that are marked and
     * wait for their turn. */
    struct hf_run *run;
    struct hf_collect_pass pass;
    struct hf_collect_task *task;
    struct hf_collect_task *filling; /* of the pass: the next whose facts are to be copied */
    struct hf_wire request;
    struct hf_collect_tasks ready;
    uint64_t tickets;
    uint64_t retries_at;           /* after a pass that was given up */
    struct hf_internal_txn strike; /* takes what the task has finished off the state */
    /* Before each pass, so that its facts are of a moment at which this replica led. */
    struct hf_internal_txn barrier;
    /* Totals since the start of the process; runs by enum hf_collect_what. */
    uint64_t struck;
    uint64_t files;
    uint64_t bytes;
    uint64_t runs[3];
    uint64_t failures;
};

/* collector_jobs.c */

/* Binary search: the index of the job, or the index at which it would have to be inserted. */
size_t hf_collector_place(const struct hf_collector *c, const char *cluster, const char *id,
                          bool *out_is);
/* NULL: it is not looked after. */
struct hf_watched *hf_collector_find(const struct hf_collector *c, const char *cluster,
                                     const char *id);
/* Continues the round with one job. False: that is enough for this tick. A large installation takes
 * many ticks for a round. May free jobs of the table: pointers to them are not valid afterwards. */
bool hf_collector_look_on(struct hf_collector *c);
/* When the job's next sweep or plan may start. */
uint64_t hf_collector_sweep_at(const struct hf_collector *c, const struct hf_watched *w);
/* Whether the last round, or this one, has met the job in ZooKeeper's tree. */
bool hf_collector_met_on_door(const struct hf_collector *c, const struct hf_watched *w);
/* Writes down which revision is the newest now, if the age of a discard will need it. */
void hf_collector_note_time(struct hf_collector *c);
/* The lead is lost. The next one begins with a new table. Frees the tasks that are marked and wait
 * as well, but not those of the run. */
void hf_collector_forget_all(struct hf_collector *c);
/* The job of a task in the queue. NULL: it is the `marked` of a struct hf_collect_task. */
struct hf_watched *hf_collector_job_of(const struct hf_task *task, size_t *out_kind);
/* gc.policy: off. Jobs are still looked at, and a person may still ask for a plan. */
bool hf_collector_is_off(const struct hf_collector *c);

/* collector_status.c */

/* "discards", "plan", "sweep". */
const char *hf_collector_what_name(enum hf_collect_what what);

#endif
