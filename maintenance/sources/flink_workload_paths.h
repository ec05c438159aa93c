/* maintenance/sources/flink_workload_paths.h: the checkpoints and savepoints that a workload or
 * a pod names in its settings, as in `--fromSavepoint PATH`, or in its annotation. While the workload is stopped,
 * no HA metadata shows that it needs them. */
#ifndef HF_MAINTENANCE_SOURCES_FLINK_WORKLOAD_PATHS_H
#define HF_MAINTENANCE_SOURCES_FLINK_WORKLOAD_PATHS_H

#include "maintenance/sources/flink_kubernetes_settings.h"
#include "maintenance/sources/workload_kinds.h"

struct hf_workload_path {
    /* NULL: the restore path is unknown. */
    const char *path;
    /* Without `path`: the directory that contains it, according to the annotation. "": any directory. */
    const char *directory;
    /* Flink gives no snapshot this name. */
    bool is_renamed;
    /* The annotation states the restore path, or the workload starts no job, so the path stands for no other snapshot. */
    bool is_overridden;
    /* A client submits the job to a cluster that may have other jobs. */
    bool is_submitted;
    /* It runs a JobManager in application mode, and no client. Unless `path` identifies a snapshot, its job is known too. */
    bool runs_application;
    /* As in struct hf_root, or NULL. */
    const char *own_job, *owner;
    /* Unless `path` identifies a snapshot: the cluster ID that the workload sets. NULL: it is unknown. */
    const char *cluster_id;
    /* Nothing shows that the workload starts Flink, so the path may be an example. */
    bool is_mention;
};

/* Set `settings.client`, `visit` and `arg`, and zero the others. Read an owner before the objects that it creates. */
struct hf_workload_reader {
    struct hf_flink_settings settings;
    void (*visit)(void *arg, const struct hf_workload_path *found);
    void *arg;
    /* Read-only: the last object has the annotation. */
    bool is_annotated;
    /* Private: {"Kind namespace/name": its annotation, or true if it has an unknown path} */
    json_t *owners;
};
void hf_workload_reader_release(struct hf_workload_reader *reader);

/* Visits each of Flink's restore paths, and each path that ends in a name that Flink gives to a snapshot,
 * whichever option has it. False: a ConfigMap of the workload could not be read, or no memory. */
HF_MUST_USE bool hf_flink_workload_paths(struct hf_workload_reader *reader,
                                         const struct hf_workload_kind *kind,
                                         const json_t *workload);
/* The same for the pod templates, the job's arguments and the settings in a resource of the operator, as with Beam or an SQL runner. */
HF_MUST_USE bool hf_flink_resource_paths(struct hf_workload_reader *reader, const char *kind,
                                         const json_t *resource);

#endif
