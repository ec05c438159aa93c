/* maintenance/roots/waiting_result.h: reads the result of a job that has ended during an outage, which waits
 * on the storage until a leader reports it to the daemon (PendingResults.java). All calls block. */
#ifndef HF_MAINTENANCE_ROOTS_WAITING_RESULT_H
#define HF_MAINTENANCE_ROOTS_WAITING_RESULT_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* Each function returns a new reference in `out`, or leaves it NULL if no result waits. The value is as "unreported"
 * of hf_failsafe_records_add, and empty for a damaged file. HF_UNAVAILABLE: the storage is not accessible from here. */

struct hf_waiting_result_query {
    /* As from hf_ha_blob_directory. */
    const char *blob_dir;
    /* For an application, both are its ID. */
    const char *job;
    const char *run;
    /* The job was running at this time, so an earlier result is not its last. */
    uint64_t since_ms;
};

HF_MUST_USE enum hf_status hf_waiting_result_read(struct hf_files_by_uri *places,
                                                  struct hf_waiting_result_query query,
                                                  json_t **out, struct hf_error *err);

/* `cluster` is the response of GET on the cluster, and `lists` that of GET …/jobs/{job}/checkpoints. */
HF_MUST_USE enum hf_status hf_waiting_result_of_job(struct hf_files_by_uri *places,
                                                    const json_t *cluster, const char *job,
                                                    const json_t *lists, json_t **out,
                                                    struct hf_error *err);

/* For a job whose HA metadata is deleted or quarantined. `run` is the daemon's record of its run, and `cluster`
 * may be NULL. A damaged file does not show its job, so it counts for each. The records of failsafe mode count too.
 * `has_files`: the storageDir must still have files of the job. */
HF_MUST_USE enum hf_status hf_waiting_result_of_run(struct hf_files_by_uri *places,
                                                    const json_t *cluster, const json_t *run,
                                                    bool has_files, json_t **out,
                                                    struct hf_error *err);

#endif
