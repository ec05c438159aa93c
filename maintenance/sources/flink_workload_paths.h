/* maintenance/sources/flink_workload_paths.h: the checkpoints and savepoints that a workload or
 * a pod names in its settings, as in `--fromSavepoint PATH`. While the workload is stopped,
 * no HA metadata shows that it needs them. */
#ifndef HF_MAINTENANCE_SOURCES_FLINK_WORKLOAD_PATHS_H
#define HF_MAINTENANCE_SOURCES_FLINK_WORKLOAD_PATHS_H

#include "maintenance/sources/flink_kubernetes_settings.h"
#include "maintenance/sources/workload_kinds.h"

struct hf_workload_path {
    /* NULL: the workload restores from a path that its settings do not show, and may not have submitted its job. */
    const char *path;
    /* Flink gives no snapshot this name. */
    bool is_renamed;
    /* A client submits the job to a cluster that may have other jobs. */
    bool is_submitted;
    /* With `is_renamed`: the cluster ID that the workload sets. NULL: it is unknown. */
    const char *cluster_id;
    /* Nothing shows that the workload starts Flink, so the path may be an example. */
    bool is_mention;
};
typedef void (*hf_workload_path_visit)(void *arg, const struct hf_workload_path *found);

/* Visits each of Flink's restore paths, and each path that ends in a name that Flink gives to a snapshot,
 * whichever option has it. False: a ConfigMap of the workload could not be read. */
HF_MUST_USE bool hf_flink_workload_paths(struct hf_flink_settings *settings,
                                         const struct hf_workload_kind *kind,
                                         const json_t *workload, hf_workload_path_visit visit,
                                         void *arg);
/* The same for the pod templates, the job's arguments and the settings in a resource of the operator, as with Beam or an SQL runner. */
HF_MUST_USE bool hf_flink_resource_paths(struct hf_flink_settings *settings, const json_t *resource,
                                         hf_workload_path_visit visit, void *arg);

#endif
