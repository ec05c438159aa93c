/* daemon/verify/check_task.h: one attempt to verify a job, in the task process. The request is a struct
 * hf_check_order and the cluster's rules. The result is the history, the verdict and how the job has
 * ended. */
#ifndef HF_DAEMON_VERIFY_CHECK_TASK_H
#define HF_DAEMON_VERIFY_CHECK_TASK_H

#include "daemon/tasks/kind.h"
#include "daemon/verify/stored_jobs.h"

enum {
    HF_VERIFY_SLOTS = 16,
    /* A storage that hangs cannot occupy all slots. */
    HF_VERIFY_SLOTS_PER_STORAGE = 8,
};

extern const struct hf_task_kind hf_verify_kind;

struct hf_check_order {
    struct hf_running_job *job;
    struct hf_job_history *history;
    uint64_t known_at;
    /* For the job result store. The job may lack `graph_uri`, so that its graph is not verified. */
    enum hf_job_absence absence;
    json_t *result_stores; /* as hf_result_stores_json returns them, or NULL */
    const char *graph_uri;
    char cluster_id[HF_NAME_MAX + 1];
    /* The job graph in the metadata store, and the outcome of reading it. */
    struct hf_payload_info payload;
    struct hf_bytes graph;
    struct hf_error graph_error;
};

void hf_check_order_wire(struct hf_wire *w, struct hf_check_order *order);
void hf_check_result_wire(struct hf_wire *w, struct hf_job_history *history,
                          struct hf_job_verdict *verdict, enum hf_run_status *end);

#endif
