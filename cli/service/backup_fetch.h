/* cli/service/backup_fetch.h: reads a backup from the leading replica. */
#ifndef HF_CLI_SERVICE_BACKUP_FETCH_H
#define HF_CLI_SERVICE_BACKUP_FETCH_H

#include "backends/tools/backup_target.h"
#include "cli/common/cli.h"

/* Writes the backup to the target, which is open. When the answer breaks off, because another
 * replica has taken over say, it is begun anew, a few times. HF_OK: all of the answer came. */
HF_MUST_USE enum hf_status hf_backup_fetch(struct hf_cli *cli, struct hf_backup_target *target,
                                           struct hf_error *err);

#endif
