/* cli/ha/result_stores.h: finds where a cluster on Flink's own HA stores the results of its jobs and
 * applications. The HA metadata does not show that. */
#ifndef HF_CLI_HA_RESULT_STORES_H
#define HF_CLI_HA_RESULT_STORES_H

#include "cli/ha/ha_migration.h"
#include "maintenance/migrate/export.h"

/* Reads the cluster's FlinkDeployment or workload, or else the Flink configuration of the command
 * line or the context. The place must have evidence. */
void hf_result_stores_find(const struct hf_cli *cli, const struct hf_ha_place *place,
                           struct hf_result_stores *out);

#endif
