/* maintenance/inventory/missing_files.h: finds the missing files of a checkpoint in the trash and in
 * mirrors, and has them put back. All calls block.
 *
 * A plan is {checkpoint, files, bytes, from_trash, from_mirror}: the candidate of
 * maintenance/selection/selection.h, the entries of maintenance/executor/put_back.h, and their sums. */
#ifndef HF_MAINTENANCE_INVENTORY_MISSING_FILES_H
#define HF_MAINTENANCE_INVENTORY_MISSING_FILES_H

#include "maintenance/inventory/storage_index.h"

/* `series` has the URIs of the job's directories in mirrors. *out is a new plan. HF_NOT_FOUND: the
 * checkpoint would not become restorable. After any other failure, that is unknown. */
HF_MUST_USE enum hf_status hf_missing_files_plan(struct hf_storage_index *index,
                                                 struct hf_files_by_uri *places, json_t *candidate,
                                                 const json_t *series, json_t **out,
                                                 struct hf_error *err);

/* Copies the files of mirrors, which `mirrors` opens, and moves those of the trash. No file is replaced,
 * and `_metadata` comes last. `state_dir` has the lock and the audit log of a trash on remote storage.
 * After a failure, make a new plan. */
HF_MUST_USE enum hf_status hf_missing_files_put_back(const json_t *plan,
                                                     struct hf_files_by_uri *places,
                                                     struct hf_files_by_uri *mirrors,
                                                     const char *state_dir, struct hf_error *err);

#endif
