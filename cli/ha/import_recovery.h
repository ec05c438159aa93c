/* cli/ha/import_recovery.h: the undo of an import deletes the jobs at the target, so it first checks
 * that Flink could recover them at the source (maintenance/orphans/recovery.h). */
#ifndef HF_CLI_HA_IMPORT_RECOVERY_H
#define HF_CLI_HA_IMPORT_RECOVERY_H

#include "cli/ha/import_source.h"
#include "cli/ha/import_target.h"

/* The target's import was opened from a note that has a source. `source` NULL: checks the files that
 * the source referenced at the time of the import, because its HA metadata has yet to be restored or
 * cannot be read. HF_CONFLICT: the target may have the only copy of a job. *out_is_unchecked: it has
 * warned about a job that it could not check. */
HF_MUST_USE enum hf_status hf_import_check_source(const struct hf_import_target *target,
                                                  struct hf_import_source *source,
                                                  bool *out_is_unchecked, struct hf_error *err);
/* Prints how to proceed after that conflict. */
void hf_import_print_remedy(const struct hf_import_target *target);

#endif
