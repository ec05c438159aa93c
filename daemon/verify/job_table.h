/* daemon/verify/job_table.h: a table with one task for each unfinished job, which follows the daemon's
 * state. The checker, the mirrorer and the recorder each have one. Loop thread only. */
#ifndef HF_DAEMON_VERIFY_JOB_TABLE_H
#define HF_DAEMON_VERIFY_JOB_TABLE_H

#include "daemon/tasks/runner.h"
#include "daemon/verify/stored_jobs.h"

/* The first member of the feature's own struct. It stays in place until it is removed. */
struct hf_tabled_job {
    struct hf_listed_job listed; /* as of the last listing that had it */
    bool is_listed;
    struct hf_task task;
};

struct hf_job_table;

struct hf_job_table_ops {
    size_t job_size;
    /* Runs on the runner's thread. NULL: hf_stored_jobs_list. */
    void (*list)(struct hf_keyspace ks, const struct hf_config *config, const char *clusters,
                 struct hf_job_listing *out);
    /* Whether a listed job belongs in the table. `known` is its entry, or NULL. */
    bool (*wants)(struct hf_job_table *table, const struct hf_listed_job *listed,
                  const struct hf_tabled_job *known);
    /* Called before `job` takes the values of `listed`. A new entry is zero. */
    void (*update)(struct hf_job_table *table, struct hf_tabled_job *job,
                   const struct hf_listed_job *listed);
    /* The job is no longer listed. True: the entry stays. table->previous still has the job if
     * job->is_listed. */
    bool (*outlives)(struct hf_job_table *table, struct hf_tabled_job *job);
    void (*release)(struct hf_tabled_job *job);
    /* After each listing that is not out of date. */
    void (*listed)(struct hf_job_table *table, bool is_merged);
    bool keeps_previous;
};

/* Set the first five members, and zero the others. */
struct hf_job_table {
    const struct hf_job_table_ops *ops;
    struct hf_service *service;
    struct hf_runner *runner;
    struct hf_queue *queue;
    const char *clusters; /* patterns as in hf_identity */

    /* Read-only. */
    struct hf_tabled_job **jobs; /* sorted by cluster and ID */
    size_t count;
    size_t added;                /* by the current merge, so far */
    struct hf_keyspace previous; /* with keeps_previous: the state of the last merge */
    /* The listing that runs, or the last one. */
    bool is_listing;
    uint64_t revision;
    uint64_t started_at;
    uint64_t started_ms; /* wall */
    uint64_t cpu_ms;

    /* private */
    bool is_canceled;
    struct hf_job work;
    struct hf_keyspace ks;
    struct hf_job_listing listing;
};

/* Lists the jobs on the runner's thread, unless a listing runs. */
void hf_job_table_refresh(struct hf_job_table *table);
/* Removes all entries, and drops the result of a running listing. */
void hf_job_table_clear(struct hf_job_table *table);

/* The index at which the job is, or would be inserted. */
size_t hf_job_table_place(const struct hf_job_table *table, const char *cluster, const char *id);
/* NULL: the job is not in the table. */
struct hf_tabled_job *hf_job_table_find(const struct hf_job_table *table, const char *cluster,
                                        const char *id);
/* Adds an entry that is not listed and never due. NULL: no memory, or the table has the job. */
struct hf_tabled_job *hf_job_table_add(struct hf_job_table *table, const char *cluster,
                                       const char *id);
void hf_job_table_remove(struct hf_job_table *table, struct hf_tabled_job *job);

#endif
