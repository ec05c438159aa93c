/* daemon/gc/collect_zookeeper.h: garbage collection for Flink clusters on door.listen, whose HA
 * metadata are nodes of the tree that this store keeps in ZooKeeper's place. The tree says which
 * checkpoints a job retains, but not where they are: that is in a file of Flink for each, which
 * only the task process may read.
 *
 *   daemon    hf_collect_zookeeper_job_next    finds the jobs
 *   daemon    hf_collect_zookeeper_task_fill   copies the facts; replaces hf_collect_task_fill
 *   process   hf_collect_zookeeper_roots_complete   reads the job's directory from a handle
 *
 * What cannot be read keeps everything. Flink deletes by itself what it no longer retains, so
 * there are no recorded deletions. */
#ifndef HF_DAEMON_GC_COLLECT_ZOOKEEPER_H
#define HF_DAEMON_GC_COLLECT_ZOOKEEPER_H

#include "daemon/gc/collect_task.h"

/* A job with checkpoints in the tree, of Flink 1.13 or later. */
struct hf_collect_zookeeper_job {
    char cluster[HF_PATH_MAX]; /* "/clusters/default/<cluster-id>": ZooKeeper has no namespaces */
    char id[HF_JOB_ID_SIZE];
    /* Revision by which the present JobManager's address was written; 0: none leads. */
    uint64_t led_since;
};

/* Whether the daemon keeps the state of such clusters at all. */
bool hf_collect_zookeeper_has_jobs(const struct hf_config *config);
/* The next job behind the cursor, "" for the first. False with an empty cursor: there are no more;
 * with another one: `most` steps were made. */
bool hf_collect_zookeeper_job_next(struct hf_keyspace ks, const struct hf_config *config,
                                   char cursor[HF_KEY_SIZE_MAX + 2], uint64_t *steps, uint64_t most,
                                   struct hf_collect_zookeeper_job *out);

/* As hf_collect_task_fill. */
HF_MUST_USE bool hf_collect_zookeeper_task_fill(struct hf_collect_task *task,
                                                struct hf_keyspace ks);
/* In the task process. The handles of the tree do not show where a job writes. This function reads that
 * from the newest handle of each ZooKeeper cluster that has a job with the task's ID, and adds it to
 * the roots. For a task of the tree it also sets task->root, or task->status. */
void hf_collect_zookeeper_roots_complete(struct hf_collect_task *task, struct hf_roots *roots);

#endif
