/* maintenance/request/deletion.h: decides whether a user may delete one checkpoint, and turns that
 * request into the target of a sweep. All calls block. */
#ifndef HF_MAINTENANCE_REQUEST_DELETION_H
#define HF_MAINTENANCE_REQUEST_DELETION_H

#include "maintenance/request/evidence.h"
#include "maintenance/sweep/target.h"

/* Longer than a JobManager takes from writing _metadata to storing its pointer. */
enum { HF_GC_COMMIT_MS = 60 * 60 * 1000 };

struct hf_deletion_request {
    /* Has the job's directory as its only root. */
    struct hf_gc_target *target;
    const char *job;
    uint64_t id;
    /* The checkpoint's directory, as a URI and as a path of the target's storage. */
    const char *uri;
    const char *folder;
    /* --ended, --unclaimed, and the kinds of HA service that the user has named. */
    bool is_ended;
    bool is_unclaimed;
    bool names_daemon;
    bool names_stock_ha;
    /* Receives the text of hf_stored_note_lapse. */
    char *not_checked;
    /* Prepares and refreshes the evidence. */
    enum hf_status (*load_evidence)(void *arg, const char *directory,
                                    struct hf_gc_evidence *evidence, struct hf_error *err);
    /* See hf_daemon_has_seen_end. Called after load_evidence. */
    bool (*has_ended_on_daemon)(void *arg);
    void *arg;
};

/* Loads the evidence, and prepares the target for a plan that discards the checkpoint.
 * HF_NOT_FOUND: its directory does not exist. HF_CONFLICT: a root needs it, or it is the newest of
 * its job and nothing shows that the job has ended. HF_UNAVAILABLE: a root that may need it cannot
 * be read. */
HF_MUST_USE enum hf_status hf_deletion_prepare(const struct hf_deletion_request *request,
                                               struct hf_gc_evidence *evidence,
                                               bool *out_is_complete, struct hf_error *err);

#endif
