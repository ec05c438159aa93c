/* maintenance/request/request.h: turns a user's request for one job into the target of a sweep
 * (maintenance/sweep/target.h). All calls block. */
#ifndef HF_MAINTENANCE_REQUEST_REQUEST_H
#define HF_MAINTENANCE_REQUEST_REQUEST_H

#include "maintenance/request/evidence.h"
#include "maintenance/request/job_owner.h"
#include "maintenance/sweep/target.h"

struct hf_gc_request {
    /* Zeroed if only the directory is known. */
    const struct hf_job_owner *owner;
    /* Replaces the owner's directory, which may be mounted elsewhere. NULL requires an owner. */
    const char *directory;
    const char *const *changelog_directories;
    size_t changelog_count;
    /* Further checkpoints and savepoints to keep. */
    const char *const *also;
    size_t also_count;
    /* Otherwise the minimum age follows from the job's state. */
    bool has_min_age;
    uint64_t min_age_ms;
    /* --ended, --unclaimed and --unlisted. */
    bool is_ended;
    bool is_unclaimed;
    bool discards_unlisted;
    /* Calls hf_gc_target_root with the user's settings. */
    enum hf_status (*add_directory)(void *arg, struct hf_gc_target *target, const char *uri,
                                    struct hf_error *err);
    /* Prepares and refreshes the evidence, if it is not loaded. */
    enum hf_status (*load_evidence)(void *arg, const char *directory,
                                    struct hf_gc_evidence *evidence, struct hf_error *err);
    void *arg;
};

/* Returns a target that is ready for planning, and that the caller frees. NULL: err has the cause. */
struct hf_gc_target *hf_gc_request_target(const struct hf_gc_request *request,
                                          struct hf_gc_evidence *evidence, struct hf_error *err);

/* Applies --ended to a filled target. HF_CONFLICT: a source shows that the job is running. */
HF_MUST_USE enum hf_status hf_gc_declare_ended(struct hf_gc_target *target, struct hf_error *err);

/* Call before a run deletes files. HF_CONFLICT: one of the target's directories, or a directory above
 * it, has recorded an HA service that is not among `services` (maintenance/roots/recorded_sources.h). */
HF_MUST_USE enum hf_status hf_gc_check_recorded_sources(const struct hf_gc_target *target,
                                                        const struct hf_services *services,
                                                        struct hf_error *err);

#endif
