/* maintenance/inventory/start_command.h: the command that starts a job from a checkpoint or savepoint,
 * for the job's Flink version and deployment target. */
#ifndef HF_MAINTENANCE_INVENTORY_START_COMMAND_H
#define HF_MAINTENANCE_INVENTORY_START_COMMAND_H

#include "maintenance/inventory/inventory.h"

/* Returns the words of a `kubectl patch`, or those of a `flink` command before the JAR, as a new array.
 * `chosen` is a candidate of maintenance/selection/selection.h. Unless it is the job's newest state, the
 * job gets a new ID. Appends the command's preconditions to `notes`. */
json_t *hf_start_command(const struct hf_inventory_job *job, const json_t *chosen, bool is_newest,
                         json_t *notes);

#endif
