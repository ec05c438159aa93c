/* rpc/jobs/zookeeper_jobs.h: reads Flink's jobs from the tree of the ZooKeeper-compatible endpoint,
 * for display. `cluster` is a cluster ID: the path below orphans.zookeeper.path.root. */
#ifndef HF_RPC_JOBS_ZOOKEEPER_JOBS_H
#define HF_RPC_JOBS_ZOOKEEPER_JOBS_H

#include "base/config.h"
#include "base/flink_znodes.h"
#include "store/catalog.h"

/* Writes the key prefix that the job IDs follow in a form with a `*`. False: it is too long. */
bool hf_zookeeper_jobs_prefix(const struct hf_config *config, const char *cluster,
                              const struct hf_flink_form *form, char out[HF_KEY_SIZE_MAX + 1]);
/* Whether the job has a node of a kind. HF_FLINK_CHECKPOINTS and HF_FLINK_JOB_ADDRESS do not count
 * while they are empty. */
bool hf_zookeeper_job_has(struct hf_keyspace ks, const struct hf_config *config,
                          const char *cluster, const char *job, enum hf_flink_znode kind);

/* How often the job's checkpoint counter has been written, including its creation. */
uint64_t hf_zookeeper_counter_writes(struct hf_keyspace ks, const struct hf_config *config,
                                     const char *cluster, const char *job);

/* Whether a JobManager leads. `out` receives its REST address, or "". */
bool hf_zookeeper_leader(struct hf_keyspace ks, const struct hf_config *config, const char *cluster,
                         char *out, size_t size);
/* The number of retained checkpoints. Sets the ID of the newest and the time of its znode. */
uint64_t hf_zookeeper_checkpoints(struct hf_keyspace ks, const struct hf_config *config,
                                  const char *cluster, const char *job,
                                  struct hf_checkpoint_info *out_newest);

#endif
