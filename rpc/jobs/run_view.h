/* rpc/jobs/run_view.h: a run (store/runs.h) as users see it. A run whose end is not recorded has
 * the status that the job view gives its job. */
#ifndef HF_RPC_JOBS_RUN_VIEW_H
#define HF_RPC_JOBS_RUN_VIEW_H

#include "rpc/jobs/job_view.h"

/* Whether the job of an open run is still in its source. */
bool hf_run_job_exists(struct hf_service *service, struct hf_keyspace ks,
                       const struct hf_cluster_ref *ref, const struct hf_job_run *run);
/* "" if the name is unknown. */
void hf_run_name_get(struct hf_service *service, struct hf_keyspace ks,
                     const struct hf_cluster_ref *ref, const struct hf_job_run *run,
                     char out[HF_JOB_NAME_SIZE]);
/* New reference: the member `former_checkpoint_dirs` of a cluster. NULL: it has none. `hidden_ms` is a result of
 * hf_former_directories_hidden_ms. */
json_t *hf_former_directories_json(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                   uint64_t hidden_ms);
/* New reference: the run as docs/reference/http-api.md describes it. */
json_t *hf_run_json(struct hf_service *service, struct hf_keyspace ks,
                    const struct hf_cluster_ref *ref, const struct hf_job_run *run);

#endif
