/* daemon/orphans/workloads.h: the part of an orphan scan that finds out whether the daemon's own clusters
 * without a leader should run. The leader notes them in a table, which is a JSON object and is not stored.
 * The task process searches Kubernetes for their workloads, and the leader takes over the answers. */
#ifndef HF_DAEMON_ORPHANS_WORKLOADS_H
#define HF_DAEMON_ORPHANS_WORKLOADS_H

#include "maintenance/orphans/orphans.h"
#include "rpc/jobs/job_view.h"

/* Adds or keeps a cluster that has unfinished jobs and no leader. `scanned_ms`: when the last scan began.
 * True: the cluster needs a newer scan. */
bool hf_workloads_note(json_t *table, const struct hf_job_cluster *cluster, uint64_t scanned_ms);
/* Removes the clusters that were not noted since the last call. */
void hf_workloads_expire(json_t *table);
enum hf_workload hf_workloads_get(const json_t *table, const struct hf_job_cluster *cluster);
/* Borrowed: the result stores that the workload of a cluster in server mode configures. NULL: unknown. */
json_t *hf_workloads_result_stores(const json_t *table, const char *cluster_path);

/* In the task process: adds the answers to a copy of the table. Blocks. */
void hf_workloads_answer(json_t *copy, const struct hf_orphans *orphans);
/* A cluster without an answer keeps its earlier one. */
void hf_workloads_update(json_t *table, json_t *copy, uint64_t scanned_ms);

#endif
