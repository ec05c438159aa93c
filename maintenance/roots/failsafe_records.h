/* maintenance/roots/failsafe_records.h: reads the checkpoints that a leader has confirmed in failsafe
 * mode and not yet reported to the daemon (docs/internals/storage-format.md). All calls block. */
#ifndef HF_MAINTENANCE_ROOTS_FAILSAFE_RECORDS_H
#define HF_MAINTENANCE_ROOTS_FAILSAFE_RECORDS_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* `lists` is the response of GET …/jobs/{job}/checkpoints. Appends the checkpoints that a successor would
 * adopt to its "checkpoints", each with "unreported": true. Its own "unreported" receives the record's
 * "savepoint", as a candidate, and its "result", such as "canceled". Fails only if no leader is left that would
 * report the records, and they cannot be read, which includes `places` NULL. */
HF_MUST_USE enum hf_status hf_failsafe_records_add(struct hf_files_by_uri *places, const char *job,
                                                   json_t *lists, struct hf_error *err);

/* New reference: that "unreported" for a record with the plugin's "savepoint" and "result". */
json_t *hf_unreported_end(const json_t *record);

/* For a job that the daemon no longer has: *out receives that value if the job's newest record in `directory` has a
 * result. */
HF_MUST_USE enum hf_status hf_failsafe_end_read(struct hf_files_by_uri *places,
                                                const char *directory, const char *job,
                                                json_t **out, struct hf_error *err);

#endif
