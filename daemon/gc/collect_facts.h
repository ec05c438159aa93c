/* daemon/gc/collect_facts.h: fills a garbage collection task from the confirmed state: the job's
 * state, its directory and its due discards. Runs on the loop. Which files are needed follows from
 * the roots, which the task process loads afterwards. */
#ifndef HF_DAEMON_GC_COLLECT_FACTS_H
#define HF_DAEMON_GC_COLLECT_FACTS_H

#include "daemon/gc/collect_task.h"

/* Whether a recorded deletion is older than the grace period (gc.discard-grace). Until then
 * its JobManager is expected to delete the files. The age counts from when the record was
 * written, by the leader's clock (store/write_times.h), since times that clients send are not
 * trusted. False also while that time is not known yet. */
bool hf_collect_is_due(struct hf_keyspace ks, const struct hf_entry *discard, uint64_t grace_ms,
                       uint64_t now_ms);

/* The keys below which a job's recorded deletions are: "<cluster path>/jobs/<job>/discards/". */
void hf_collect_discards_path(const char *cluster, const char *job, char out[HF_KEY_SIZE_MAX]);

/* Set `what`, `config`, `cluster` and `id` of the task first. False: no memory. Else look at
 * task->status: anything but HF_OK is why the job cannot be collected, with a text in
 * task->err.
 *
 * task->root NULL with HF_OK: there are no files to look for. Either nothing is due, or the
 * discards are of checkpoints whose state is in the store, and only their records have to go.
 *
 * One task takes at most 500 discards, all in one directory. It starts at the ID in
 * task->discards_from, or with the first discard if no later one is due. */
HF_MUST_USE bool hf_collect_task_fill(struct hf_collect_task *task, struct hf_keyspace ks,
                                      uint64_t now_ms);
/* Sets the job's state, and the minimum ages that follow from it. */
void hf_collect_settings(struct hf_collect_task *task, enum hf_gc_state state);
/* The age that a file must have before a sweep in this state deletes it. */
uint64_t hf_collect_min_age(const struct hf_config *config, enum hf_gc_state state);
/* Adds the directories of the jobs that were restored from the job directory with this name. False:
 * no memory. */
HF_MUST_USE bool hf_collect_borrowers(struct hf_collect_task *task, struct hf_keyspace ks,
                                      const char *lender);

/* Writes "<checkpoint_dir>/<job>". False: the cluster has registered no checkpoint directory. */
enum { HF_COLLECT_DIRECTORY_SIZE = 1024 + 64 };
bool hf_collect_registered(struct hf_keyspace ks, const char *cluster, const char *job,
                           char out[HF_COLLECT_DIRECTORY_SIZE]);

/* Whether the cluster has a graph, a result or any other entry of the job. */
bool hf_collect_has_had_job(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                            const char *id);

#endif
