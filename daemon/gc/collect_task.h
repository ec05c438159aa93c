/* daemon/gc/collect_task.h: one piece of garbage collection: finishes the recorded deletions of a job,
 * or judges or sweeps its checkpoint directory. The daemon and the task process each have a copy.
 *
 *   daemon    hf_collect_task_new, hf_collect_task_fill: the directory and the discards
 *   process   hf_collect_task_mark, for many tasks in one pass (collect_pass.h): what the roots and
 *             the checkpoints in the directory reference
 *   process   hf_collect_task_run: judges the files, writes the plan, deletes
 *   daemon    removes the finished discards from the state, hf_collect_task_free
 *
 * Hours may pass between the second and the third step, while other tasks run. */
#ifndef HF_DAEMON_GC_COLLECT_TASK_H
#define HF_DAEMON_GC_COLLECT_TASK_H

#include "daemon/tasks/runner.h"
#include "maintenance/roots/root_index.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/sweep/review.h"
#include "maintenance/sweep/target_roots.h"
#include "store/borrowed_files.h"
#include "store/directory_loans.h"

/* The ids of the daemon's plans end like this, so that it empties only its own trash, and
 * never that of `holdfast gc run`. */
#define HF_COLLECT_PLAN_SUFFIX "-auto"

/* What a task does. The collector counts runs by these numbers. */
enum hf_collect_what {
    HF_COLLECT_DISCARDS, /* deletes what recorded deletions name */
    HF_COLLECT_PLAN,     /* judges the folder and counts; changes nothing */
    HF_COLLECT_SWEEP,    /* judges the folder and deletes, or moves to the trash */
};

/* Files named by checkpoints that a task holds in memory at a time, some 32 bytes each. A job
 * whose checkpoints name more is not collected by the daemon; `holdfast gc` can hold 64
 * million. */
enum { HF_COLLECT_NAMES_MAX = 4 * 1024 * 1024 };

/* The figures of a running task (struct hf_slot): files, for GET /v1/gc. */
enum { HF_COLLECT_PLANNED, HF_COLLECT_DONE };

/* What all tasks in the task process share. */
struct hf_collect_shared {
    struct hf_slot *slot;
    char state_dir[HF_CONFIG_TEXT_MAX]; /* for the plans and audit logs of buckets */
    struct hf_roots_loader loader;
    struct hf_root_index *roots; /* of the last load for marks; may be NULL */
    struct hf_services services; /* of that load */
    /* The bucket of the current task, or NULL. It stays open between tasks, because opening one may
     * fetch credentials. */
    struct hf_gc_files *bucket;
    struct hf_files_by_uri storages; /* of the roots */
    struct hf_reference_cache *cache;
    /* The checkpoints on the storage, for as long as `roots`. */
    struct hf_stored_roots *stored;
};

/* A job that was restored from the task's directory (store/borrowed_files.h). */
struct hf_collect_borrower {
    char job[HF_JOB_ID_SIZE];
    /* Instead of `job`, for a loan between directories (store/directory_loans.h). */
    char loan[HF_LOAN_NAME_SIZE];
    uint64_t loan_revision;
    char *uri;
    bool is_gone; /* out: its directory does not exist, so the loan can be removed */
};

/* A due discard. See struct hf_gc_discard. */
struct hf_collect_discard {
    uint64_t id;
    uint64_t written_by_ms;
    char state_id[HF_GC_STATE_ID_SIZE];
};

/* What a task has done, and what it has found. */
struct hf_collect_result {
    bool trash;       /* the files were moved to the trash, as in every sweep */
    char plan_id[40]; /* for `holdfast undo`; "" when no plan was kept */
    uint64_t files;   /* deleted or moved */
    uint64_t bytes;   /* of those files */
    uint64_t to_go;   /* files that the plan names for deletion */
    uint64_t to_go_bytes;
    uint64_t kept;
    uint64_t uncertain; /* files that stay because it is not certain what they are */
    /* Files that only discarded checkpoints share, and that are too young to go. While there is
     * one, no discard of the task is carried out. */
    uint64_t waiting;
    uint64_t reasons[HF_GC_REASON_COUNT]; /* files by the reason of their verdict */
};

struct hf_collect_task {
    uint64_t ticket; /* identifies the task in both processes */
    enum hf_collect_what what;
    const struct hf_config *config;
    char cluster[HF_PATH_MAX]; /* "/clusters/<ns>/<cluster>" */
    char id[HF_JOB_ID_SIZE];
    char *root; /* URI of the job's folder, "s3://bucket/checkpoints/<job>"; NULL: nothing to do */
    /* State and ages of the job, from the daemon. The task process sets now_ms and what it finds out by
     * reading, and these values then hold for the judgement too. */
    struct hf_gc_settings settings;
    /* The job is in the ZooKeeper tree, so the task process finds `root` (collect_zookeeper.h). */
    bool is_on_door;
    /* `root` is the directory of another job, from which this job claimed a checkpoint. */
    bool is_foreign;
    /* A retained checkpoint may use a file in the directory of a discard, and knows only its name. */
    bool finds_misplaced_files;
    /* The job has left the metadata store, and Flink may have deleted its directory. */
    bool is_final;
    /* Clients may be restricted to some clusters, so `err` must not name another cluster. */
    bool hides_names;
    char lender[HF_JOB_ID_SIZE]; /* the name of `root` */
    struct hf_collect_borrower *borrowers;
    size_t borrower_count;
    /* For the log: another cluster that writes to the directory or needs a file in it. */
    char shared_with[2 * HF_NAME_MAX + 2];
    uint64_t discards_from;
    struct hf_collect_discard *given;
    size_t discards_given;
    /* The IDs of `given`. After the run: the finished ones, whose records can be removed. */
    uint64_t *discards;
    size_t discard_count;
    /* How many of `given` have a file that a later checkpoint uses, and the ID after the last. */
    size_t in_use_count;
    uint64_t in_use_below;
    /* Only in the task process. The plan is NULL when there is nothing to judge. */
    struct hf_collect_shared *shared;
    struct hf_confinement confinement; /* owns its directories */
    struct hf_gc_plan *plan;
    struct hf_gc_needs *needs;
    struct hf_gc_found found;   /* files of the discards, where the storage need not be listed */
    struct hf_error unreadable; /* a checkpoint that keeps everything; "": none */
    bool is_gone;               /* the job's folder does not exist */
    /* Only in the daemon. */
    struct hf_task marked; /* in the queue between the two steps */
    uint64_t marks_ms;     /* the task's part of the time that the marks took */
    bool is_asked;         /* by a person */
    STAILQ_ENTRY(hf_collect_task) next;
    /* After the marks: there are files to judge, or the task is left for a later pass. */
    bool has_plan;
    bool is_put_off;
    /* Results. The daemon may set a status as well: then the task is not run. HF_CORRUPT: a
     * checkpoint could not be read, so nothing was deleted. HF_CONFLICT: another cluster uses the
     * folder or the checkpoint, or checkpoints came and went too fast. HF_CANCELED: it was told to
     * stop, and what was deleted by then is counted below. */
    enum hf_status status;
    struct hf_error err;
    struct hf_collect_result result;
};

STAILQ_HEAD(hf_collect_tasks, hf_collect_task);

/* NULL: no memory. */
struct hf_collect_task *hf_collect_task_new(void);
void hf_collect_task_free(struct hf_collect_task *task);    /* NULL is fine */
void hf_collect_tasks_free(struct hf_collect_tasks *tasks); /* all of them, but not the list */
/* Writes or reads the members that both processes use. */
void hf_collect_task_wire(struct hf_wire *w, struct hf_collect_task *task);
/* False: no memory, as in the next three functions. */
bool hf_collect_task_borrower(struct hf_collect_task *task, const struct hf_borrower *borrower);
bool hf_collect_task_loan(struct hf_collect_task *task, const struct hf_loan *loan);
bool hf_collect_task_discard(struct hf_collect_task *task,
                             const struct hf_collect_discard *discard);
/* Sets the job's folder, in the place of the one before. */
bool hf_collect_task_root(struct hf_collect_task *task, struct hf_bytes root);

/* Identifies the storage of a URI: "s3://bucket/", or "file". */
enum { HF_COLLECT_STORAGE_SIZE = 320 };
void hf_collect_storage(const char *root, char out[HF_COLLECT_STORAGE_SIZE]);

/* How the roots name the task's cluster. */
struct hf_cluster_label hf_collect_task_cluster(const struct hf_collect_task *task);

/* In the task process: reads the references of the roots, and the job's own checkpoints. task->status and
 * task->plan have the outcome. */
void hf_collect_task_mark(struct hf_collect_task *task, const struct hf_roots *roots);
/* Requires a plan. Sets task->status and task->result. */
void hf_collect_task_run(struct hf_collect_task *task);

/* The job's folder from the pointer to one of its checkpoints: "s3://b/cp/<job>" of
 * "s3://b/cp/<job>/chk-7". False: the pointer has another form, a savepoint's for example,
 * and it is not known whose files are beside it. out_root borrows from the pointer. */
bool hf_collect_root(struct hf_bytes pointer, const char *job, struct hf_bytes *out_root);

#endif
