/* store/observed.h: what was seen of jobs through JobManagers' REST interfaces, as keys and
 * values, and what to restore from. For clusters of unmodified Flink, which do not use Holdfast
 * for high availability. Pure, as store/catalog.h is: a look at a job and a keyspace go in, a
 * transaction comes out.
 *
 *   /observed/clusters/<ns>/<cluster>                               struct hf_observed_cluster
 *   /observed/absent/<ns>/<cluster>                                 since when it is not found
 *   /observed/jobs/<ns>/<cluster>/<job>                             struct hf_observed_job
 *   /observed/checkpoints/<ns>/<cluster>/<job>/<run>/<id>           struct hf_observed_checkpoint
 *   (<run> has 10 digits, <id> 19, so that keys sort by number)
 *
 * A life of a job is one JobManager's time with it: Flink counts checkpoints anew after each
 * failover. A run is a time in which ids of checkpoints only grow; it spans lives, and ends
 * when a job is submitted anew under the same id. A checkpoint is known by job, run and id, so
 * looking twice never records it twice.
 *
 * After each answer of a JobManager the leader calls, on the pending state and with one
 * transaction:
 *
 *   hf_observed_merge    what the look has added; often nothing, and then nothing is written
 *   hf_observed_prune    room for it, if it has added checkpoints
 *
 * Two looks that are merged one after the other need not wait for each other's write: the second
 * one sees the first one's in the pending state. */
#ifndef HF_STORE_OBSERVED_H
#define HF_STORE_OBSERVED_H

#include "store/catalog.h"

/* Beyond its jobs a cluster loses the one that ended first; running ones stay. */
enum {
    HF_OBSERVED_JOBS_MAX = 1000,    /* of a cluster */
    HF_OBSERVED_ENTRIES_MAX = 4000, /* checkpoints in one look */
    HF_OBSERVED_STATES_MAX = 16,    /* changes of state that are remembered of a job */
    HF_OBSERVED_PATH_MAX = 4096,    /* a checkpoint with a longer path is recorded without it */
};

/* hf_cluster_ref_find for a cluster that is or will be watched. Unlike one on Holdfast it may have
 * slashes in its name, as cluster-ids on ZooKeeper do; "%2F" stands for one too, since no part of
 * a request's path has a slash. */
bool hf_observed_ref_find(struct hf_cluster_ref *ref, struct hf_keyspace ks, const char *ns,
                          const char *cluster);

/* A cluster that is, or was, watched. */
struct hf_observed_cluster {
    char url[1024]; /* of its REST interface, where it was last found */
    char flink_version[64];
    uint64_t since_ms; /* wall clock of the first look */
};

/* A change of state: its name as Flink writes it, like "RUNNING", and when it was seen. */
struct hf_observed_state {
    uint64_t at_ms;
    char name[24];
};

/* All that is known of a job. Times are wall clock. It is also all that the next look is compared
 * with, so that another replica can go on with it after a failover. */
struct hf_observed_job {
    char name[256];
    uint64_t started_ms; /* of this life, as its JobManager says */
    uint64_t ended_ms;   /* 0: it has not ended */
    uint64_t first_ms;   /* when it was first seen */
    uint64_t run;        /* the present one; counts from 1 */
    uint64_t newest_id;  /* of a completed one in this run */
    uint64_t newest_started_ms;
    /* As this life's JobManager last counted them. Flink begins each life with 0, so lower numbers
     * at the next look show that another one has begun. */
    uint64_t completed;
    uint64_t failed;
    /* Checkpoints by what became of them. The first three together are all that the job is known to
     * have completed. */
    uint64_t recorded;     /* in all lives */
    uint64_t before;       /* completed before the job was watched */
    uint64_t missed;       /* completed between two looks, and in neither of them */
    uint64_t maybe_missed; /* at most so many more, at the end of lives that was not seen */
    uint64_t failures;     /* of checkpoints, in all lives */
    uint64_t lives;        /* JobManagers' times with it that were seen */
    uint64_t interval_ms;  /* between checkpoints, as configured; 0: not known */
    /* Under way when the job was last seen; 0: none. If the job has ended since, this savepoint may
     * be complete although no look has shown it. */
    uint64_t savepoint_id;
    bool retains;         /* its newest checkpoint outlives a cancellation */
    bool retains_failed;  /* its newest checkpoint outlives a failure of the job */
    bool is_final;        /* it has ended, and its last checkpoints are known */
    bool is_counted;      /* `completed` and `failed` are of this life */
    unsigned state_count; /* the newest is the last */
    struct hf_observed_state states[HF_OBSERVED_STATES_MAX];
};

/* As the JobManager shows it. */
enum hf_observed_outcome {
    HF_OBSERVED_UNDER_WAY,
    HF_OBSERVED_COMPLETED,
    HF_OBSERVED_FAILED,
};

/* One checkpoint or savepoint, as it was seen or as it is stored. */
struct hf_observed_checkpoint {
    uint64_t run; /* merging sets it */
    uint64_t id;
    enum hf_observed_outcome outcome; /* only completed ones are stored */
    bool is_savepoint;
    bool is_discarded; /* as far as that was seen */
    /* No look has shown it: it is known because the job was restored from it. Times, size and type
     * are not known then. */
    bool was_restored;
    uint64_t started_ms;
    uint64_t completed_ms; /* 0: not known */
    uint64_t size;         /* bytes of the state */
    uint64_t written; /* bytes of it that this checkpoint wrote; an incremental one writes fewer */
    char type[40];    /* "CHECKPOINT", "UNALIGNED_CHECKPOINT", "SYNC_SAVEPOINT" … */
    struct hf_bytes path; /* borrowed */
};

/* One look at a job: what the JobManager said. All of it is borrowed during the merge. What a
 * JobManager was not asked for, or did not answer, is left out by has_counts and has_config, and
 * what was known of it stays. */
struct hf_observed_look {
    uint64_t at_ms; /* wall */
    const char *name;
    const char *state; /* Flink's JobStatus, or HF_OBSERVED_GONE */
    /* By the JobManager's clock. Another start than before is another life of the job. */
    uint64_t started_ms;
    uint64_t ended_ms; /* 0: it has not ended */
    bool is_last; /* the job had ended before its checkpoints were asked for, so none can follow */
    bool has_counts; /* completed, failed, the entries and what was restored are set */
    uint64_t completed;
    uint64_t failed;
    uint64_t interval_ms;
    bool has_config; /* interval_ms, retains… */
    bool retains;
    bool retains_failed;
    const struct hf_observed_checkpoint *entries; /* in any order, perhaps twice */
    size_t count;
    uint64_t restored_id; /* what this life began with; 0 without a path: nothing */
    bool restored_savepoint;
    struct hf_bytes restored_path;
};

/* What a look has added, for metrics and the log. It is true only once the transaction is
 * durable. */
struct hf_observed_merged {
    struct hf_observed_job job; /* as it is now */
    uint64_t recorded;
    uint64_t missed;
    uint64_t maybe_missed;
    bool is_new_life;
};

/* Readers. False: not there, or damaged, which counts as not there. */
bool hf_observed_cluster_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                             struct hf_observed_cluster *out);
bool hf_observed_job_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *job,
                         struct hf_observed_job *out);
bool hf_observed_job_decode(struct hf_bytes value, struct hf_observed_job *out);
bool hf_observed_checkpoint_decode(const struct hf_entry *entry,
                                   struct hf_observed_checkpoint *out);
/* Moves `ref` to the next cluster that is recorded, in the order of keys; an empty path begins.
 * False: there is none. */
bool hf_observed_next(struct hf_keyspace ks, struct hf_cluster_ref *ref);
/* Walks over what was seen of a cluster. `rest` is "<job>" for jobs and "<run>/<id>" for the
 * checkpoints of one job. With job NULL, the checkpoints of all jobs are walked, and `rest` is
 * "<job>/<run>/<id>". */
void hf_observed_walk_jobs(struct hf_walk *walk, struct hf_keyspace ks,
                           const struct hf_cluster_ref *ref);
void hf_observed_walk_checkpoints(struct hf_walk *walk, struct hf_keyspace ks,
                                  const struct hf_cluster_ref *ref, const char *job);

/* Records a cluster. The transaction stays empty when nothing has changed. */
enum hf_status hf_observed_cluster_put(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                       const struct hf_observed_cluster *cluster,
                                       struct hf_txn *txn, struct hf_error *err);
/* Adds one look at a job to what is known of it. A look that shows nothing new leaves the
 * transaction as it was, so watching an idle cluster writes nothing. HF_NO_MEMORY,
 * HF_TOO_LARGE. */
enum hf_status hf_observed_merge(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                 const char *job, const struct hf_observed_look *look,
                                 struct hf_txn *txn, struct hf_observed_merged *out,
                                 struct hf_error *err);
/* Gives a job that has not ended, and whose HA metadata is deleted, the state HF_OBSERVED_GONE. Its history
 * stays, and a later look can change the state again. */
void hf_observed_job_give_up(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                             const char *job, uint64_t wall_ms, struct hf_txn *txn);
/* Makes room for `more` checkpoints that are about to be added, up to checkpoints_max for the
 * cluster. Takes from the job that has most: its oldest first, savepoints last. Each job keeps at
 * least one. Of too many jobs, the one that ended first is forgotten.
 *
 * Call it behind hf_observed_merge, with the same keyspace and transaction: `more` is what that has
 * recorded, and `ks` does not have it yet. HF_NO_MEMORY, HF_TOO_LARGE. */
enum hf_status hf_observed_prune(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                 uint64_t checkpoints_max, uint64_t more, struct hf_txn *txn,
                                 struct hf_error *err);
/* The wall time since which a recorded cluster has not been found. 0: it is not marked as absent. */
uint64_t hf_observed_absent_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref);
/* 0 removes the mark. */
void hf_observed_absent_put(const struct hf_cluster_ref *ref, uint64_t since_ms,
                            struct hf_txn *txn);
/* Deletes everything that is known of the cluster. One that is still watched comes back with the
 * next look, as if seen for the first time. */
void hf_observed_forget(const struct hf_cluster_ref *ref, struct hf_txn *txn);

/* ---------------------------------------------------------------------------- advice */

/* Why a checkpoint is advised. */
enum hf_observed_why {
    HF_OBSERVED_STOPPED_WITH, /* the job was stopped with this savepoint */
    HF_OBSERVED_NEWEST,       /* it is the newest */
    /* The newest savepoint: Flink deleted the checkpoints when the job ended. */
    HF_OBSERVED_CHECKPOINTS_GONE,
    HF_OBSERVED_NOTHING, /* there is nothing to restore from */
};
/* A sentence for people; a constant. */
const char *hf_observed_why_text(enum hf_observed_why why);
/* Whether a job in this state never runs again: FINISHED, CANCELED or FAILED. SUSPENDED is none of
 * these: another JobManager may go on with the job. */
bool hf_observed_state_is_final(const char *state);
/* State of a job that its cluster does not list any more. Flink has no such state. */
#define HF_OBSERVED_GONE "GONE"
/* The newest state; "" when none is known. */
const char *hf_observed_state_of(const struct hf_observed_job *job);

/* An answer to "what do I restore from?". Nobody has looked whether the files are still there. */
struct hf_observed_advice {
    enum hf_observed_why why;
    struct hf_observed_checkpoint checkpoint; /* unless NOTHING; its path is borrowed */
    bool runs; /* the job may be running: a second one would process everything twice */
    bool savepoint_under_way; /* at the last look */
    /* Without high availability Flink deletes a job's checkpoints when its JobManager is
     * stopped, and no look shows that. Then this is the newest savepoint, in case the advised
     * checkpoint is gone. */
    bool has_or_else;
    struct hf_observed_checkpoint or_else;
};
/* What to restore the job from, if it has to be started again. Borrowed from the keyspace. `record`
 * is the job's own, from hf_observed_job_get. Looks at all checkpoints of the job. */
void hf_observed_advise(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *job,
                        const struct hf_observed_job *record, struct hf_observed_advice *out);

#endif
