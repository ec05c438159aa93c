/* cli/ha/import_source.h: the place that `holdfast import --from` takes a cluster's state from. */
#ifndef HF_CLI_HA_IMPORT_SOURCE_H
#define HF_CLI_HA_IMPORT_SOURCE_H

#include "cli/ha/migration.h"

/* Exports what is at --from into an archive below --state-dir, whose path is `archive`. */
HF_MUST_USE enum hf_status hf_import_source_export(const struct hf_cli *cli,
                                                   char archive[HF_GC_FILES_PATH_MAX],
                                                   struct hf_error *err);
/* For --move: removes what was exported from --from, if the cluster has not gone on there since.
 * Its files stay. target: what was seen there after the import; NULL for Holdfast. moved_to:
 * names it. *out_undo: what `holdfast undo` or `import` brings it back from. HF_CONFLICT: it has
 * changed, or is the target itself under another name, and nothing was removed. */
HF_MUST_USE enum hf_status hf_import_source_remove(const struct hf_cli *cli, const char *archive,
                                                   const struct hf_evidence *target,
                                                   const char *moved_to,
                                                   char out_undo[HF_GC_FILES_PATH_MAX],
                                                   struct hf_error *err);

#endif
