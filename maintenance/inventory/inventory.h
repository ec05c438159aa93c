/* maintenance/inventory/inventory.h: the record of a job, and the sources that find jobs on the storage.
 *
 * A source describes each of its jobs to a visitor. stock_flink.h is the source for Flink's own HA
 * metadata, and daemon_jobs.h for the daemon. advice.h chooses a checkpoint for any of them. All calls
 * block. */
#ifndef HF_MAINTENANCE_INVENTORY_INVENTORY_H
#define HF_MAINTENANCE_INVENTORY_INVENTORY_H

#include "maintenance/inventory/run_records.h"
#include "maintenance/inventory/storage_index.h"
#include "maintenance/roots/roots.h"
#include "maintenance/selection/selection.h"

#include <string.h>

/* Everything is borrowed for the call of the visitor. Any member but history.job may be NULL. Paths
 * have no percent-encoding. */
/* Fewer digits of a job ID would match an ordinary word too often. */
enum { HF_INVENTORY_ID_PREFIX_MIN = 6 };

struct hf_inventory_job {
    struct hf_job_history history;
    /* Such as "running", "no leader" or "mirrored". */
    const char *state;
    const char *name;
    /* As in hf_root.cluster. Without it, the job is defined by its directory. */
    const char *cluster;
    /* The cluster, if the request does not imply it. In a mirror, the recorded one. */
    const char *shown_cluster;
    /* The directory in which a search has found the job. */
    const char *found_in;
    const char *flink_version;
    /* The operator's resource that runs the job (resources.h). */
    const json_t *resource;
    /* What a JobManager would read to recover the job. */
    const struct hf_job_recovery *recovery;
    /* In a mirror: the mirrored directory, and [{path, id, completed_ms, state}], newest first. */
    const char *original;
    json_t *restore_points;
    /* Another job has taken over the mirrored directory. */
    bool is_replaced;
    /* The daemon's entry of an observed job, which the output extends. */
    json_t *observed;
    /* The savepoint directory in the job graph. */
    const char *savepoint_directory;
    /* The last ID that Flink's own HA has issued to a checkpoint or savepoint. 0: unknown. */
    uint64_t issued_id;
    /* HA metadata has the job, so the cluster's next JobManager would recover it. */
    bool is_unfinished;
    /* How the job has ended according to Flink's job result store, in the words of a run's record. */
    const char *result;
    /* Why the cluster's next JobManager may recover no job, or NULL. */
    const char *blocked;
    /* Flink's own HA metadata has its checkpoints, but no job graph. */
    bool lacks_graph;
    /* Its JobManager has the leadership, but is not connected. history.runs is false, because the job may have stopped. */
    bool may_run;
    /* The records of failsafe mode were read, and would show its end. */
    bool has_failsafe_records;
    /* A result on the storage (waiting_result.h) may be that of a stop, and `state` does not reflect it. */
    bool has_unclear_end;
    /* Such a result, or a record of failsafe mode, shows that the job was cancelled. */
    bool is_cancelled;
    /* Why the storage could not be searched for such a result, or NULL. */
    const char *unchecked_end;
    /* The cluster's last JobManager ended while the daemon was down. */
    bool is_end_unseen;
    /* Its record is from a restored backup, and its HA metadata is deleted or quarantined. */
    bool is_from_backup;
    /* The cluster has a leader, and runs other jobs or has outlived this one. */
    bool is_in_session;
    /* The cluster's owner on Kubernetes, such as "Deployment NAMESPACE/NAME". */
    const char *owner;
    /* The daemon's record of the job's last run (run_records.h). hf_advise sets it. */
    const json_t *run;
    /* The cluster's YARN application, as "yarn" of such a record. job_search.h sets it. */
    const json_t *yarn;
};

struct hf_mirror_series;

/* Limits a search in the daemon to what its client may see, and sets the confinement. */
struct hf_inventory_gate {
    /* Precedes the reading of a job's files. `cluster` is "" for a job that only `directory` shows.
     * False: the job is hidden. */
    bool (*enter)(struct hf_inventory_gate *gate, const char *cluster, const char *directory);
    /* As hf_mirror_series_read. A hidden series has no restore points. */
    enum hf_status (*read_series)(struct hf_inventory_gate *gate, struct hf_mirror_series *series,
                                  const char *uri, struct hf_error *err);
};

struct hf_inventory {
    struct hf_files_by_uri *places;
    /* NULL: the storage alone decides what the user may read. */
    struct hf_inventory_gate *gate;
    /* The only job that is wanted, or NULL; and the same for several, as the keys of an object. */
    const char *job;
    const json_t *jobs;
    /* A job's name, or its ID or the beginning of that. In a mirror, it selects a job that another one has replaced. */
    const char *searched_name;
    /* In a mirror, only restore points of this age are candidates. */
    bool has_min_age;
    uint64_t min_age_ms;
    /* The user has named a further directory with the jobs' checkpoints. */
    bool has_directory;
    /* A search of a directory visits only the directories that jobs write to. */
    bool wants_job_directories;
    /* See hf_inventory_wants_start. */
    bool wants_doubtful_starts;
    /* A search of a directory adds its savepoints and mirrors to `index`, and visits no mirror. */
    bool defers_mirrors;
    void (*visit)(struct hf_inventory *inventory, struct hf_inventory_job *job);
    void (*warn)(const char *format, ...) HF_PRINTF(1, 2);

    /* Further evidence for hf_advise, which the caller may provide. */
    struct hf_run_records runs;
    struct hf_storage_index index;
    /* Borrowed, or NULL: the savepoint directories of Flink's configuration, as keys. */
    json_t *savepoint_directories;
    /* Borrowed, or NULL: as in hf_orphans_settings. */
    const json_t *configurations;
    void (*on_ignored_option)(const char *option, const char *cluster, const char *storage);

    /* Roots that a source has read anyway. They show which clusters share a job ID. */
    struct hf_roots roots;
    /* The job graphs among the roots that restore_paths.h has read, by URI. */
    json_t *restore_paths;
    /* Set by a source after it has warned of something that it could not search. */
    bool is_incomplete;
    /* Set by a search that has found a mirror. */
    bool has_mirror;
};

static inline bool hf_inventory_wants(const struct hf_inventory *inventory, const char *job)
{
    return (inventory->job == NULL || strcmp(inventory->job, job) == 0) &&
           (inventory->jobs == NULL || json_object_get(inventory->jobs, job) != NULL);
}

/* Whether to read a job's restore path from its graph. Flink lists the snapshot that a job has restored as its first
 * checkpoint, so a checkpoint outside a directory with the job's ID may be that of another job. */
static inline bool hf_inventory_wants_start(const struct hf_inventory *inventory, const char *job,
                                            const json_t *recorded)
{
    const json_t *newest = json_array_get(recorded, 0);
    const char *path = json_string_value(json_object_get(newest, "path"));
    char directory[HF_GC_FILES_PATH_MAX];

    return newest == NULL || (inventory->wants_doubtful_starts && path != NULL &&
                              !hf_job_directory_of(path, job, directory));
}

static inline bool hf_inventory_enters(const struct hf_inventory *inventory, const char *cluster,
                                       const char *directory)
{
    return inventory->gate == NULL || inventory->gate->enter(inventory->gate, cluster, directory);
}

static inline void hf_inventory_release(struct hf_inventory *inventory)
{
    hf_roots_release(&inventory->roots);
    json_decref(inventory->restore_paths);
    inventory->restore_paths = NULL;
    hf_run_records_release(&inventory->runs);
    hf_storage_index_release(&inventory->index);
}

/* All jobs that have checkpoints or savepoints in a directory or below it. They are the jobs that
 * maintenance/usage/survey.h finds. */
HF_MUST_USE enum hf_status hf_inventory_of_directory(struct hf_inventory *inventory,
                                                     const char *directory, struct hf_error *err);
/* One job's directory in a mirror. `point` is the name of the only candidate, or NULL. */
HF_MUST_USE enum hf_status hf_inventory_of_mirror(struct hf_inventory *inventory, const char *uri,
                                                  const char *point, struct hf_error *err);
/* The same for a series of inventory->index. A failure sets `unread`. */
void hf_inventory_of_series(struct hf_inventory *inventory, const char *uri,
                            struct hf_error *unread);

#endif
