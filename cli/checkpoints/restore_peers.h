/* cli/checkpoints/restore_peers.h: finds other jobs that could have written a job's checkpoints or
 * savepoints, among the roots of all sources and the daemon's jobs, including ended ones. */
#ifndef HF_CLI_CHECKPOINTS_RESTORE_PEERS_H
#define HF_CLI_CHECKPOINTS_RESTORE_PEERS_H

#include "cli/checkpoints/restore.h"
#include "maintenance/inventory/resources.h"

/* Initially zero. */
struct hf_restore_peers {
    struct hf_restore_visitor *visitor;
    /* The job that is being advised. */
    const struct hf_inventory_job *job;
    bool is_loaded;
    /* A source could not be read, so a cluster with the same job ID may be unknown. */
    bool is_partial;
    /* The entries of GET /v1/jobs. The caller releases them. */
    json_t *at_daemon;
    char name[HF_RESOURCE_NAME_SIZE];
};

/* Sets hf_job_history.other_cluster of a job that is about to be advised. */
void hf_restore_peers_attach(struct hf_restore_peers *peers, struct hf_restore_visitor *visitor,
                             struct hf_inventory_job *job);

#endif
