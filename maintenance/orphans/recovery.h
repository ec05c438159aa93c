/* maintenance/orphans/recovery.h: collects the files from which Flink would recover the jobs of a
 * cluster, and passes them to the verifier. Every undo that restores HA metadata, or deletes a copy
 * of it, uses this check.
 *
 * The functions that add to `needs` append items of this form to a JSON array:
 *
 *   job         the ID of the job or application
 *   directory   a checkpoint or restore path, with all files that its _metadata references
 *   uri, size   or a single file
 *   pointer     `uri` is the file of a pointer in Flink's own HA; the checkpoint's ID. Only the
 *               newest checkpoint also has `directory`.
 *   graph       true: the item is the job graph or application. Holdfast stores it without a file.
 *   required    true: the check also fails if it cannot read the storage */
#ifndef HF_MAINTENANCE_ORPHANS_RECOVERY_H
#define HF_MAINTENANCE_ORPHANS_RECOVERY_H

#include "gc/orphans/evidence.h"
#include "maintenance/orphans/archive.h"

/* Takes over `need`, which may be NULL after a failed allocation. */
HF_MUST_USE enum hf_status hf_recovery_add(json_t *needs, json_t *need, struct hf_error *err);
/* Adds nothing for a checkpoint that is not externally addressable, because it has no directory. */
HF_MUST_USE enum hf_status hf_recovery_add_directory(json_t *needs, const char *job,
                                                     const char *directory, struct hf_error *err);
/* Adds the file of each pointer, and the newest checkpoint or else the restore path of each job. */
HF_MUST_USE enum hf_status hf_recovery_add_observed(struct hf_files_by_uri *places,
                                                    const struct hf_evidence *evidence,
                                                    json_t *needs, struct hf_error *err);

/* A deleted blob store looks like one that is not mounted, so an archive records the user JARs that
 * exist when it is written. This function lists them, as required. Returns NULL if there are none,
 * or if the storage cannot be listed. */
json_t *hf_recovery_list_jars(struct hf_files_by_uri *places, const struct hf_evidence *evidence);
/* name: "job_<id>/blob_…" or "application_<id>/blob_…". */
bool hf_recovery_is_jar_of(const char *name, const char *id);

/* HF_CORRUPT: a job cannot be recovered, and `err` names the job and the file. `not_checked`
 * receives the reason if an item that is not required could not be checked. */
HF_MUST_USE enum hf_status hf_recovery_check(struct hf_files_by_uri *places, const json_t *needs,
                                             struct hf_error *not_checked, struct hf_error *err);
/* For HA metadata that was broken before the operation that is undone, so that a fault is no failure of
 * the undo. Sets `warning` unless all jobs can be recovered. */
void hf_recovery_check_broken(struct hf_files_by_uri *places, const struct hf_evidence *evidence,
                              struct hf_error *warning);

#endif
