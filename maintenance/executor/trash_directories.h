/* maintenance/executor/trash_directories.h: the directories in the trash of a run, once its files have
 * left. They include copies of the empty directories that the run removed. */
#ifndef HF_MAINTENANCE_EXECUTOR_TRASH_DIRECTORIES_H
#define HF_MAINTENANCE_EXECUTOR_TRASH_DIRECTORIES_H

#include "maintenance/executor/plan_file.h"

enum hf_trash_directories_action {
    /* Creates those that are missing at their original paths. */
    HF_TRASH_DIRECTORIES_RESTORE = 1,
    /* Removes the empty ones from the trash. A failure leaves them there. */
    HF_TRASH_DIRECTORIES_REMOVE = 2,
};

HF_MUST_USE enum hf_status hf_trash_directories(const struct hf_gc_store *store, const char *id,
                                                const struct hf_gc_plan_head *head,
                                                unsigned actions, struct hf_error *err);

#endif
