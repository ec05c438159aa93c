/* maintenance/sources/job_result.h: whether Flink's job result store shows that a job has ended, although
 * Flink's own HA metadata still has the job. The answer is only reported, and never releases a file. */
#ifndef HF_MAINTENANCE_SOURCES_JOB_RESULT_H
#define HF_MAINTENANCE_SOURCES_JOB_RESULT_H

#include "gc/orphans/evidence.h"
#include "maintenance/sources/result_stores.h"
#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* "finished", "canceled", "failed" or "unknown", as in the record of a run. NULL: there is no result. */
const char *hf_job_result_of_evidence(const struct hf_evidence *e, const char *job, bool is_led);

struct hf_job_pointers {
    const char *cluster_id;
    const char *job;
    /* The files of the job graph and of the newest checkpoint. Either may be NULL. */
    const char *graph;
    const char *checkpoint;
    /* A JobManager leads the cluster. */
    bool is_led;
    bool checks_dirty_results;
    /* As the cluster's workload names them. May be NULL. */
    const struct hf_result_stores *stores;
    /* As in hf_result_stores_complete. Without one for this cluster, the default store is read. */
    const json_t *configurations;
};

/* Sets `unread` if the job result store of the evidence could not be read. */
void hf_job_result_check_read(const struct hf_evidence *e, struct hf_error *unread);

/* hf_job_result_of_evidence for callers without evidence. Blocks. If it returns NULL, `doubt` may
 * receive the reason why the job could have ended nevertheless, or with `checks_dirty_results` the error
 * of hf_evidence_check_dirty_results. */
const char *hf_job_result_read(struct hf_files_by_uri *places, const struct hf_job_pointers *job,
                               struct hf_error *doubt);

#endif
