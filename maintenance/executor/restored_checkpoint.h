/* maintenance/executor/restored_checkpoint.h: checks a checkpoint that an undo has restored. While
 * it was in the trash, Flink or a sweep may have deleted its shared files. */
#ifndef HF_MAINTENANCE_EXECUTOR_RESTORED_CHECKPOINT_H
#define HF_MAINTENANCE_EXECUTOR_RESTORED_CHECKPOINT_H

#include "maintenance/executor/work_dir.h"

/* `metadata` is the path of the `_metadata` file below `root`. If a shared file is missing, `out`
 * receives a sentence that names it; otherwise "". A corrupt checkpoint is not reported. Nor is
 * one that lacks an exclusive file, because it was unusable before its deletion, unless
 * that file is in another run's trash, or `lacks_moved_file`: a file that the run had moved no longer
 * exists. Files on another storage are not checked. */
HF_MUST_USE enum hf_status hf_restored_checkpoint_check(const struct hf_gc_store *store,
                                                        const char *root, const char *metadata,
                                                        bool lacks_moved_file, char *out,
                                                        size_t size, struct hf_error *err);

#endif
