/* daemon/records/record_task.h: the task that writes the missing submission record of one job. */
#ifndef HF_DAEMON_GC_RECORD_TASK_H
#define HF_DAEMON_GC_RECORD_TASK_H

#include "daemon/tasks/kind.h"
#include "maintenance/executor/record_files.h"

enum { HF_RECORD_SLOTS = 4 };

extern const struct hf_task_kind hf_record_kind;

/* The request has the job, its job graph, which may be empty, and the cluster's rules (cluster_rules.h). */
void hf_record_order_wire(struct hf_wire *w, struct hf_record_job *job, struct hf_bytes *graph);

struct hf_record_result {
    struct hf_error error;
    bool is_missing; /* see hf_record_files_write */
};

#endif
