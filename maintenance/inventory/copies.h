/* maintenance/inventory/copies.h: a job's restore points in the mirrors of the index, and its checkpoints
 * and savepoints in the trash. All calls block. */
#ifndef HF_MAINTENANCE_INVENTORY_COPIES_H
#define HF_MAINTENANCE_INVENTORY_COPIES_H

#include "maintenance/inventory/inventory.h"

struct hf_copies {
    /* For hf_job_history.copies. */
    json_t *candidates;
    /* The URIs of the directories in mirrors that may have the job's files. */
    json_t *series;
    /* Why a mirror, and why a trash, may have further candidates. */
    struct hf_error unread_mirror;
    struct hf_error unread_trash;
};

/* `history` is the job's, with its run's record. `directory` is its own, or "". */
void hf_copies_find(struct hf_inventory *inventory, const struct hf_inventory_job *job,
                    const struct hf_job_history *history, const char *directory,
                    struct hf_copies *out);
/* Whether `mirrored`, a job that hf_inventory_of_mirror has visited, is this job. */
bool hf_copies_are_of(const struct hf_inventory_job *mirrored, const struct hf_inventory_job *job,
                      const char *directory);
void hf_copies_release(struct hf_copies *copies);

#endif
