/* gc/sweep/job_results.h: tells the job results of earlier deployments from the current ones. Pure.
 *
 * The Flink Kubernetes Operator gives each deployment of a cluster a new result directory,
 * job-result-store/<cluster-id>/<UUID>, and never deletes one. A JobManager reads only its own.
 * Deployments of a cluster follow each other, so a later result in another directory shows that a
 * directory is no longer in use. */
#ifndef HF_GC_SWEEP_JOB_RESULTS_H
#define HF_GC_SWEEP_JOB_RESULTS_H

#include "gc/sweep/newest_times.h"

/* Whether `directory` is "<cluster-id>/<UUID>". Then *out_cluster is the part before the UUID. */
bool hf_job_results_is_deployment(struct hf_bytes directory, struct hf_bytes *out_cluster);
/* Notes a result file in such a directory. Fails only with HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_job_results_note(struct hf_newest_times *results,
                                               struct hf_bytes directory, uint64_t modified_ms);
/* Whether a later deployment has written a result. Call after all results were noted. A directory
 * without results is compared by `modified_ms`. */
bool hf_job_results_is_superseded(const struct hf_newest_times *results, struct hf_bytes directory,
                                  uint64_t modified_ms);

#endif
