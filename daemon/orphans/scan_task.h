/* daemon/orphans/scan_task.h: one orphan scan with its cleanup, in the task process. The request is a
 * struct hf_scan_order, followed by the table of workloads.h, the clusters of yarn_clusters.h, and the znodes
 * if it is of the daemon's own endpoint. The result has the applications of those clusters, the table and a
 * struct hf_scan_summary, followed after a success by the JSON of the pairs and of each cluster. */
#ifndef HF_DAEMON_ORPHANS_SCAN_TASK_H
#define HF_DAEMON_ORPHANS_SCAN_TASK_H

#include "daemon/tasks/kind.h"
#include "gc/orphans/verdict.h"

extern const struct hf_task_kind hf_scan_kind;

struct hf_scan_order {
    char state_dir[HF_CONFIG_TEXT_MAX];
    char zookeeper[HF_CONFIG_TEXT_MAX]; /* servers; "": none */
    bool is_own_door;                   /* they are this daemon */
    char door_identity[128];            /* for the daemon's endpoint; "": none is needed */
    bool has_sources;                   /* Kubernetes or ZooKeeper, and not only YARN */
    bool cleans;                        /* the policy does, and this replica led at the start */
};

struct hf_scan_summary {
    struct hf_error error;
    uint64_t verdicts[HF_VERDICT_COUNT];
    uint64_t files_not_read; /* running clusters whose files no scan has read since they changed */
    uint64_t at_ms;          /* wall */
    uint64_t took_ms;
    uint64_t cleaned;
    uint64_t clean_failures;
};

#endif
