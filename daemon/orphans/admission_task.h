/* daemon/orphans/admission_task.h: the scan for one request of the admission webhook, in the task
 * process. The request and the result are both a struct hf_admission_scan. */
#ifndef HF_DAEMON_ORPHANS_ADMISSION_TASK_H
#define HF_DAEMON_ORPHANS_ADMISSION_TASK_H

#include "daemon/tasks/kind.h"
#include "rpc/admission.h"

enum { HF_ADMISSION_SLOTS = 4 };

extern const struct hf_task_kind hf_admission_kind;

/* Tells the HA metadata of a cluster from what an earlier scan saw. */
struct hf_admission_summary {
    uint64_t changed_ms; /* 0 if the objects have no times */
    uint64_t jobs;
    uint64_t checkpoints; /* the sum of the jobs' newest checkpoint IDs */
};

struct hf_admission_scan {
    struct hf_admission_subject subject;
    uint64_t deadline_ms; /* monotonic */
    /* The result, for each cluster. */
    struct hf_admission_result results[HF_ADMISSION_CLUSTERS_MAX];
    struct hf_admission_summary summaries[HF_ADMISSION_CLUSTERS_MAX];
};

#endif
