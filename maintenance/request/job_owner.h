/* maintenance/request/job_owner.h: what an HA service says about one job: its cluster, its directory
 * and its state. Clusters may share a checkpoint directory, so a job's directory does not show its
 * cluster. */
#ifndef HF_MAINTENANCE_REQUEST_JOB_OWNER_H
#define HF_MAINTENANCE_REQUEST_JOB_OWNER_H

#include "gc/sweep/sweep.h"
#include "maintenance/inventory/daemon_api.h"
#include "maintenance/roots/references.h"

struct hf_evidence;

/* Zeroed: no job is named. */
struct hf_job_owner {
    /* As in struct hf_root. `job` is borrowed. */
    const char *source;
    char cluster[HF_DAEMON_PATH_MAX];
    const char *job;
    /* The job's directory as its cluster spells it. "": `no_directory` has the cause. */
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_error no_directory;
    /* As in struct hf_gc_settings. */
    enum hf_gc_state state;
    uint64_t restarted_ms;
    /* The daemon's list, or NULL. */
    json_t *discards;
    /* Roots that a loader may not show: the job's borrowers, for a client that may not see all
     * clusters; or those of a cluster outside the namespace that the loader reads. */
    struct hf_roots roots;
};

/* The daemon's responses, in the order in which they must be requested. */
struct hf_daemon_job_responses {
    json_t *cluster;
    /* The cluster's entry of /v1/leaders, or NULL. */
    json_t *leader;
    json_t *job;
    json_t *checkpoints;
};
void hf_daemon_job_responses_release(struct hf_daemon_job_responses *responses);

/* Both take a zeroed owner. Release it in any case. */
void hf_job_owner_of_daemon(struct hf_job_owner *owner, const char *job,
                            const struct hf_daemon_job_responses *responses);
/* For Flink's own HA. HF_UNAVAILABLE: part of the HA metadata is unknown. */
HF_MUST_USE enum hf_status hf_job_owner_of_evidence(struct hf_job_owner *owner, const char *job,
                                                    const struct hf_evidence *e,
                                                    const char *cluster_name,
                                                    struct hf_files_by_uri *places,
                                                    struct hf_error *err);
void hf_job_owner_release(struct hf_job_owner *owner);

/* The cluster that has the job, if that is not `cluster`. NULL: `cluster` has the job, or no
 * cluster has it. Clusters are named as in hf_root.cluster. */
const char *hf_gc_other_owner(const struct hf_roots *roots, const char *cluster, const char *job);
/* HF_NOT_FOUND if the job belongs to another cluster. */
HF_MUST_USE enum hf_status hf_gc_check_owner(const struct hf_roots *roots, const char *cluster,
                                             const char *job, struct hf_error *err);

/* Visits the checkpoint directories of `clusters`, the list of GET /v1/clusters, as
 * struct hf_registrations does. */
void hf_daemon_registrations_visit(const struct hf_daemon_api *api, const json_t *clusters,
                                   const char *job, hf_registration_visit visit, void *arg);

/* Whether one of the daemon's `clusters` has recorded the end of the job that wrote to the directory
 * `job_uri`. */
bool hf_daemon_has_seen_end(const struct hf_daemon_api *api, const json_t *clusters,
                            struct hf_files_by_uri *storages, const char *job, const char *job_uri);

/* Where the job's ID begins in "…/<job ID>/chk-N". NULL: the path has another form, as that of a
 * savepoint. */
const char *hf_gc_job_in(const char *path);

#endif
