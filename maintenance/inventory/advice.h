/* maintenance/inventory/advice.h: decides what to restore a job of the inventory from. */
#ifndef HF_MAINTENANCE_INVENTORY_ADVICE_H
#define HF_MAINTENANCE_INVENTORY_ADVICE_H

#include "maintenance/inventory/inventory.h"

struct hf_advice {
    /* Release it afterwards. */
    struct hf_selection selection;
    /* Why a JobManager cannot use the job graph or a JAR. */
    struct hf_error lost_program;
    /* HF_NOT_FOUND: the job has no checkpoint. HF_CORRUPT: none is restorable. HF_UNAVAILABLE: one that
     * may be the right one was not checked. */
    enum hf_status status;
};

/* `folder` is a further directory with checkpoints or savepoints of the job, or "". */
void hf_advise(const struct hf_inventory *inventory, const struct hf_inventory_job *job,
               const char *folder, struct hf_advice *out);

#endif
