/* daemon/gc/collect_facts.h: fills a garbage-collection task from the durable state: which
 * checkpoints of a job are retained, by this cluster or by others, which are to be deleted,
 * and in which folder the files are. Runs on the loop; the task that comes out needs nothing
 * of the daemon.
 */
#ifndef HF_DAEMON_GC_COLLECT_FACTS_H
#define HF_DAEMON_GC_COLLECT_FACTS_H

#include "daemon/gc/collect_task.h"
#include "rpc/service.h"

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
 * One task takes at most 500 recorded deletions, all in one folder. The next task takes the
 * others. */
HF_MUST_USE bool hf_collect_task_fill(struct hf_collect_task *task, struct hf_keyspace ks,
                                      uint64_t now_ms);
/* Parts of hf_collect_task_fill, for daemon/gc/collect_zookeeper.h. The ages of files that may go,
 * by the state of the job: */
void hf_collect_settings(struct hf_collect_task *task, enum hf_gc_state state);
/* and what is on Holdfast of jobs with this id: what this cluster retains there, if it has
 * moved, and other clusters, those that are observed too; and jobs that were started from one of
 * its checkpoints. False: no memory. */
HF_MUST_USE bool hf_collect_others_take(struct hf_collect_task *task, struct hf_keyspace ks);
/* New reference; NULL: no memory, or an entry that cannot be read, and err says which. What other
 * clusters have of a job with the same id, as a list of {"namespace", "cluster", "folder", "id"}:
 * the folder in which such a job writes (id 0), and each checkpoint that it retains. `clusters` has
 * the patterns of the caller's hf_identity; clusters that do not match are left out. */
json_t *hf_collect_others(struct hf_service *service, const char *clusters, const char *cluster,
                          const char *job, struct hf_error *err);

#endif
