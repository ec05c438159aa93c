/* backends/tools/doctor_checks.h: tries the store and the election that settings name, for `holdfast doctor`.
 * Blocks until the end. Running daemons are not disturbed, with one exception: a bucket that lets a
 * taken name be overwritten is marked as unfit (blob_guard.h), since records can be lost there.
 */
#ifndef HF_BACKENDS_TOOLS_DOCTOR_CHECKS_H
#define HF_BACKENDS_TOOLS_DOCTOR_CHECKS_H

#include "base/config.h"

#include <jansson.h>

/* In the order in which they are tried. After a failure of HF_TRIAL_OPEN or HF_TRIAL_CREATE nothing
 * more is tried; the promises are tried only when everything before went well. */
enum hf_trial_step {
    HF_TRIAL_OPEN,
    HF_TRIAL_CREATE,
    HF_TRIAL_READ,
    HF_TRIAL_LIST,
    HF_TRIAL_REMOVE,
    HF_TRIAL_PROMISES, /* blob_probe.h */
    HF_TRIAL_STEPS
};

/* Outcome of one step. Zero for a step that was not tried. */
struct hf_trial_result {
    bool was_tried;
    enum hf_status status;
    struct hf_error error; /* when it is not HF_OK */
};

/* What hf_trial_store has found out. */
struct hf_store_trial {
    /* Indexed by enum hf_trial_step. */
    struct hf_trial_result steps[HF_TRIAL_STEPS];
    /* HF_FENCED: the store was moved (store/moved.h). */
    struct hf_error moved;
    /* The location has no object, so a daemon would create a store there. */
    bool is_empty;
    /* An object was created between these two moments, by this machine's clock in ms since 1970.
     * modified_ms is when the store's clock says so; 0: it does not tell. The difference shows a
     * wrong clock. */
    uint64_t before_ms;
    uint64_t after_ms;
    uint64_t modified_ms;
    /* An object store: the guard (blob_guard.h) and versioning are checked too. */
    bool is_bucket;
    /* An answer has shown that the bucket keeps removed objects as versions. Known after the
     * promises. */
    bool has_versions;
};

/* Works with objects of random names below probe/, and removes them. On a folder it works in a
 * folder of its own, "doctor-" and random digits, which is removed as well: lock, ballast and
 * objects of a running daemon are left alone. The folder of the store has to exist; a missing one
 * is told as a failure of HF_TRIAL_CREATE. Run it as the daemon's user, whose rights are in
 * question. It then reads the marker, the newest snapshot and the log: if a daemon would refuse
 * them, HF_TRIAL_OPEN has HF_CORRUPT or HF_FOREIGN. */
void hf_trial_store(struct hf_store_trial *trial, const struct hf_config *config);

/* Reads the policy (backends/bucket/bucket_policy.h) of "scheme://bucket/", and writes nothing. If a
 * request has failed, the member MEMBER_error or `error` has the reason. The caller releases it. */
json_t *hf_trial_bucket_policy(const struct hf_config *config, const char *bucket);

/* Whether a store with a server can be opened with these settings and the files that they name. No
 * server is asked. Says HF_OK of a folder, which opening would make. */
HF_MUST_USE enum hf_status hf_trial_store_settings(const struct hf_config *config,
                                                   struct hf_error *err);

/* Opens the election that is set and closes it again, without standing for it, so that no leader is
 * disturbed. HF_INVALID or another status of the backend, with a text for people. */
HF_MUST_USE enum hf_status hf_trial_election(const struct hf_config *config, struct hf_error *err);

/* The path of a folder store, borrowed from config; NULL for any other store. Looks at the text of
 * the setting alone: the folder need not exist. */
const char *hf_trial_folder(const struct hf_config *config);

#endif
