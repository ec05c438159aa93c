/* maintenance/retention/retirement.h: plans the removal of the files of a cluster on the plugin whose HA
 * metadata is deleted with them: its jobs' checkpoints, JARs, checkpoint objects and restore points.
 *
 * Retirement only withdraws the cluster's own roots. The survey (maintenance/usage/survey.h) and the
 * mirror's evidence (maintenance/mirror/removal.h) still keep what anything else needs. All calls block. */
#ifndef HF_MAINTENANCE_RETENTION_RETIREMENT_H
#define HF_MAINTENANCE_RETENTION_RETIREMENT_H

#include "maintenance/inventory/daemon_api.h"
#include "maintenance/mirror/removal.h"

/* Set the members up to `is_unclaimed`, and zero the others. Pointers are borrowed. */
struct hf_retirement {
    const char *cluster; /* "namespace/cluster" */
    const char *path;    /* of the cluster in the API */
    /* As the cluster has registered them; "": none. */
    const char *checkpoint_dir;
    json_t *former_checkpoint_dirs; /* as in GET /v1/clusters, or NULL */
    const char *storage_dir;
    /* The list of GET /v1/runs, for all clusters. */
    const json_t *runs;
    struct hf_roots_loader all_roots;
    struct hf_daemon_api api;
    struct hf_files_by_uri *storages;
    struct hf_reference_cache *cache;
    struct hf_registrations registrations;
    bool is_unclaimed;

    /* Set this when the HA metadata is in the daemon's trash. Only roots in the trash are then withdrawn. */
    bool is_deleted;
    /* Out: what the sources and the search do not cover; "": nothing. */
    char not_checked[HF_ERROR_TEXT_MAX];
    /* Out: the stores that were read, that of the cluster first. */
    struct hf_store_ids stores;

    /* Private; filled by the first plan. */
    json_t *own_roots;
    json_t *jobs;          /* by ID: why all its files are kept, or "" */
    json_t *held;          /* by ID: the jobs and applications that have not ended */
    json_t *directories;   /* by URI: {job, recorded: [checkpoint IDs], retains, kept} */
    json_t *jars;          /* by URI: the job or application */
    json_t *objects;       /* by name */
    json_t *failsafe_jobs; /* by ID: the directory of its checkpoint objects */
};

/* Adds the sets in the checkpoint directories and in high-availability.storageDir. The first call must
 * precede the deletion of the HA metadata. Fails if a source cannot be read, or with HF_CONFLICT if an
 * earlier run has read another one. */
HF_MUST_USE enum hf_status hf_retirement_plan(struct hf_retirement *retirement,
                                              struct hf_file_sets *sets, struct hf_error *err);
/* After that: adds the sets in the mirror `uri`. */
HF_MUST_USE enum hf_status hf_retirement_plan_mirror(struct hf_retirement *retirement,
                                                     struct hf_mirror_removal *removal,
                                                     const char *uri, struct hf_file_sets *sets,
                                                     struct hf_error *err);

/* The roots without those of the cluster. */
struct hf_roots_loader hf_retirement_roots(struct hf_retirement *retirement);
/* The same for the executor. Only the survey knows which of the cluster's checkpoints remain, so this also
 * omits what those borrow. */
struct hf_roots_loader hf_retirement_executor_roots(struct hf_retirement *retirement);
void hf_retirement_release(struct hf_retirement *retirement);

#endif
