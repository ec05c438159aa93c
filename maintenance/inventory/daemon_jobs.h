/* maintenance/inventory/daemon_jobs.h: the jobs of a cluster that keeps its HA metadata in the daemon,
 * or that the daemon observes. */
#ifndef HF_MAINTENANCE_INVENTORY_DAEMON_JOBS_H
#define HF_MAINTENANCE_INVENTORY_DAEMON_JOBS_H

#include "maintenance/inventory/daemon_api.h"
#include "maintenance/inventory/inventory.h"

struct hf_evidence;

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
    /* Returns the HA metadata of an observed cluster of the namespace "default" in the daemon's
     * ZooKeeper tree, or NULL. May be NULL. */
    const struct hf_evidence *(*read_tree)(void *arg, const char *cluster_id);
    void *arg;
};

/* HF_NOT_FOUND: the daemon does not know the cluster. */
HF_MUST_USE enum hf_status hf_inventory_of_daemon(struct hf_inventory *inventory,
                                                  const struct hf_daemon_cluster_request *request,
                                                  struct hf_error *err);
/* The checkpoint directory of a job for which the daemon stores no checkpoint; "" if it is unknown.
 * job: an entry of GET /v1/jobs. Returns false if the directory is only the cluster's default. */
bool hf_daemon_job_directory(const struct hf_daemon_api *api, const json_t *job,
                             char out[HF_GC_FILES_PATH_MAX]);

#endif
