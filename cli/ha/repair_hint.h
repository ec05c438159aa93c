/* cli/ha/repair_hint.h: prints the command that deals with a job or an application that is not
 * restorable. `verdicts` are those of the jobs in `place`. Nothing is printed if all are restorable or
 * not checked. */
#ifndef HF_CLI_HA_REPAIR_HINT_H
#define HF_CLI_HA_REPAIR_HINT_H

#include "cli/ha/ha_migration.h"

void hf_repair_hint_repair(struct hf_cli *cli, const struct hf_ha_place *place,
                           const json_t *verdicts);
/* For the jobs that a repair cannot make restorable. */
void hf_repair_hint_drop(const struct hf_cli *cli, const struct hf_ha_place *place,
                         const json_t *verdicts);
/* `applications` is the result of hf_applications_verify. */
void hf_repair_hint_drop_applications(const struct hf_cli *cli, const struct hf_ha_place *place,
                                      const json_t *applications);

#endif
