/* maintenance/inventory/answer.h: the advice for one job as JSON, as `holdfast recover` and `holdfast
 * checkpoints restore-advice` print it. docs/openapi.yaml describes the fields. */
#ifndef HF_MAINTENANCE_INVENTORY_ANSWER_H
#define HF_MAINTENANCE_INVENTORY_ANSWER_H

#include "maintenance/inventory/advice.h"

/* Returns a new reference. */
json_t *hf_answer_of(const struct hf_inventory_job *job, const struct hf_advice *advice);

#endif
