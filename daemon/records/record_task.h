/* daemon/records/record_task.h: the task that checks, writes or removes the submission record of one job. */
#ifndef HF_DAEMON_GC_RECORD_TASK_H
#define HF_DAEMON_GC_RECORD_TASK_H

#include "daemon/records/fallback.h"
#include "daemon/tasks/kind.h"

enum { HF_RECORD_SLOTS = 4 };

extern const struct hf_task_kind hf_record_kind;

enum hf_record_action { HF_RECORD_WRITE, HF_RECORD_LOOK, HF_RECORD_REMOVE };

struct hf_record_order {
    enum hf_record_action action;
    struct hf_record_job job;
    const char *cluster; /* path */
    /* HF_RECORD_WRITE. The graph and the newest checkpoint may be empty. */
    struct hf_bytes graph;
    const char *checkpoint;
    const char *expected_home;
    bool has_object;
    /* HF_RECORD_LOOK */
    const char *name;
    /* HF_RECORD_REMOVE */
    struct hf_store_gaps gaps;
    struct hf_fallback fallback;
};

/* The request has the order and the cluster's rules (cluster_rules.h). */
void hf_record_order_wire(struct hf_wire *w, struct hf_record_order *order);

struct hf_record_result {
    struct hf_error error;
    struct hf_record_outcome outcome;
    bool needs_fallback;
    struct hf_fallback fallback;
};

#endif
