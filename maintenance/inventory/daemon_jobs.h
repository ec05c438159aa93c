/* maintenance/inventory/daemon_jobs.h: the jobs of a cluster that keeps its HA metadata in the daemon,
 * or that the daemon observes. */
#ifndef HF_MAINTENANCE_INVENTORY_DAEMON_JOBS_H
#define HF_MAINTENANCE_INVENTORY_DAEMON_JOBS_H

#include "maintenance/inventory/daemon_api.h"
#include "maintenance/inventory/inventory.h"

struct hf_daemon_cluster_request {
    struct hf_daemon_api api;
    /* "/v1/clusters/…" */
    const char *path;
    /* Each job names its cluster. */
    bool is_one_of_many;
    /* The stored HA metadata is wanted even if the daemon also observes the cluster. */
    bool skips_observed;
    /* Sets the name of an entry of GET …/jobs, if the daemon has not read it. May be NULL. */
    void (*fill_name)(void *arg, const char *path, json_t *job);
    void *arg;
};

/* HF_NOT_FOUND: the daemon does not know the cluster. */
HF_MUST_USE enum hf_status hf_inventory_of_daemon(struct hf_inventory *inventory,
                                                  const struct hf_daemon_cluster_request *request,
                                                  struct hf_error *err);
/* The same for a cluster in the daemon's ZooKeeper tree, from its znodes alone. */
HF_MUST_USE enum hf_status hf_inventory_of_daemon_tree(struct hf_inventory *inventory,
                                                       const struct hf_daemon_api *api,
                                                       const char *id, bool is_one_of_many,
                                                       struct hf_error *err);
/* The job name in the graph at `path` ("…/graphs/<job>") as a new reference, which is JSON null if the
 * graph has no name. NULL: the graph cannot be read. */
json_t *hf_daemon_graph_name(const struct hf_daemon_api *api, const char *path);
/* The checkpoint directory of a job for which the daemon stores no checkpoint; "" if it is unknown.
 * job: an entry of GET /v1/jobs. Returns false if the directory is only the cluster's default. */
bool hf_daemon_job_directory(const struct hf_daemon_api *api, const json_t *job,
                             char out[HF_GC_FILES_PATH_MAX]);

#endif
