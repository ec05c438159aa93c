/* maintenance/verify/newer_state.h: finds state of a job that is in high-availability.storageDir but
 * not in the metadata store, as after the restore of a backup, or signs that the job has ended since.
 * The plugin does not start such a job (OutdatedBackup.java, MissingJobCheck.java, RunFiles.java).
 * While a connected JobManager leads, its own check decides, and only a waiting result counts. */
#ifndef HF_MAINTENANCE_VERIFY_NEWER_STATE_H
#define HF_MAINTENANCE_VERIFY_NEWER_STATE_H

#include "gc/formats/submission_record.h"
#include "gc/store_age.h"
#include "gc/sweep/storage_dir.h"

/* Has no pointers, so it can be copied to another process. */
struct hf_newer_state_search {
    /* "": there is no search. */
    char store_id[HF_STORE_ID_DIGITS + 1];
    struct hf_store_age store;
    /* Of the job's origin, or "". */
    char run[HF_STORE_ID_DIGITS + 1];
    bool is_foreign_run; /* the job last ran on another store */
    bool has_moved;      /* the cluster's storageDir has changed since */
    /* A leader that is now silent has started the job on this store, so only a later end counts. */
    bool is_accepted;
    /* That leader counts as connected, which it does for some seconds after a network fault. */
    bool is_connected;
    /* A discard explains the objects of a job without checkpoints. */
    bool has_discards;
    /* As hf_job_set_aside_ms. Such checkpoints explain them too, but those of a backup only up to this time. */
    uint64_t set_aside_ms;
    /* Of the job's newest checkpoint in the store. */
    bool has_checkpoint;
    uint64_t completed_ms;
    bool has_object;
    struct hf_object_name object;
    uint64_t object_directory; /* the hash of its path */
};

/* Sets the members that describe the newest checkpoint. `object` is a URI, or "". */
void hf_newer_state_set_checkpoint(struct hf_newer_state_search *search, const char *object,
                                   uint64_t completed_ms);

struct hf_job_recovery;
/* Makes hf_verify_job search the storage, unless the job has checkpointed since the last restore. */
void hf_newer_state_request(struct hf_job_recovery *job, const struct hf_newer_state_search *search,
                            const char *storage_dir, const char *cluster_id);

#endif
