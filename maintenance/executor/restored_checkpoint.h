/* maintenance/executor/restored_checkpoint.h: checks a checkpoint that an undo has restored. While
 * it was in the trash, Flink or a sweep may have deleted its shared files. */
#ifndef HF_MAINTENANCE_EXECUTOR_RESTORED_CHECKPOINT_H
#define HF_MAINTENANCE_EXECUTOR_RESTORED_CHECKPOINT_H

#include "maintenance/executor/work_dir.h"

/* `metadata` is the path of the `_metadata` file below `root`. If a file is missing, `out` receives
 * a sentence that names it; otherwise "". `*out_is_incomplete`: the file is an exclusive one that
 * is in no trash, so the checkpoint was probably unusable before its deletion. That is never assumed
 * with `lacks_moved_file`, which says that a file that the run had moved no longer exists. Corrupt
 * checkpoints and files on another storage are not checked. */
HF_MUST_USE enum hf_status hf_restored_checkpoint_check(const struct hf_gc_store *store,
                                                        const char *root, const char *metadata,
                                                        bool lacks_moved_file, char *out,
                                                        size_t size, bool *out_is_incomplete,
                                                        struct hf_error *err);

#endif
