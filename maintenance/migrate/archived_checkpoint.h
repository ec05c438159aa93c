/* maintenance/migrate/archived_checkpoint.h: reads a checkpoint of an export. `checkpoint` is an item
 * of a job's "checkpoints" (export.h). Its "copy" is Flink's serialized checkpoint: a
 * completedCheckpoint file of Flink's own HA, or the plugin's checkpoint object. Both have the same
 * form. */
#ifndef HF_MAINTENANCE_MIGRATE_ARCHIVED_CHECKPOINT_H
#define HF_MAINTENANCE_MIGRATE_ARCHIVED_CHECKPOINT_H

#include "gc/formats/ha_files.h"
#include "maintenance/orphans/archive.h"

/* "": the checkpoint has no directory. The two HA services spell that differently. */
const char *hf_archived_directory(const json_t *checkpoint);
bool hf_archived_has_copy(const json_t *checkpoint);

/* The following functions require a copy. */

/* Calls hf_completed_file_read for the copy. */
HF_MUST_USE enum hf_status hf_archived_copy_read(const struct hf_archive *archive,
                                                 const json_t *checkpoint,
                                                 struct hf_completed_file *completed,
                                                 struct hf_error *err);
/* Corrects the checkpoint's _metadata, which is in `metadata`, as hf_wrong_paths_correct does. */
HF_MUST_USE enum hf_status hf_archived_metadata_correct(const struct hf_archive *archive,
                                                        const json_t *checkpoint,
                                                        struct hf_buf *metadata, size_t *out_count,
                                                        struct hf_error *err);
/* Whether the archive's _metadata of the checkpoint, if there is one, has wrong paths. */
HF_MUST_USE enum hf_status hf_archived_has_wrong_paths(const struct hf_archive *archive,
                                                       const json_t *checkpoint, bool *out,
                                                       struct hf_error *err);
/* New reference: the "inline" of a commit for a checkpoint without a directory. It is the _metadata
 * in base64, or "" if that is too large for the daemon. */
HF_MUST_USE enum hf_status hf_archived_inline(const struct hf_archive *archive,
                                              const json_t *checkpoint, json_t **out,
                                              struct hf_error *err);

#endif
