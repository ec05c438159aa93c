/* daemon/records/record_task.h: the task that checks, writes or removes the submission record of one job. */
#ifndef HF_DAEMON_GC_RECORD_TASK_H
#define HF_DAEMON_GC_RECORD_TASK_H

#include "daemon/tasks/kind.h"
#include "maintenance/executor/record_files.h"

enum { HF_RECORD_SLOTS = 4 };

extern const struct hf_task_kind hf_record_kind;

enum hf_record_action { HF_RECORD_WRITE, HF_RECORD_LOOK, HF_RECORD_REMOVE };

struct hf_record_order {
    enum hf_record_action action;
    struct hf_record_job job;
    struct hf_bytes graph;     /* HF_RECORD_WRITE; it may be empty */
    const char *name;          /* HF_RECORD_LOOK */
    struct hf_store_gaps gaps; /* HF_RECORD_REMOVE */
};

/* The request has the order and the cluster's rules (cluster_rules.h). */
void hf_record_order_wire(struct hf_wire *w, struct hf_record_order *order);

struct hf_record_result {
    struct hf_error error;
    struct hf_record_outcome outcome;
};

#endif
