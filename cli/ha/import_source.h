/* cli/ha/import_source.h: the place that `holdfast import --from` takes a cluster's state from. */
#ifndef HF_CLI_HA_IMPORT_SOURCE_H
#define HF_CLI_HA_IMPORT_SOURCE_H

#include "cli/ha/migration.h"

struct hf_import_source {
    struct hf_ha_place place;
    struct hf_export export;
    char archive[HF_GC_FILES_PATH_MAX];
};

/* Exports the cluster into an archive below --state-dir; with --dry-run into a dry archive. Close the
 * source after a failure too. */
HF_MUST_USE enum hf_status hf_import_source_export(struct hf_cli *cli,
                                                   const struct hf_ha_address *address,
                                                   struct hf_import_source *source,
                                                   struct hf_error *err);
void hf_import_source_close(struct hf_import_source *source);

/* For --move: removes what was exported from --from, if the cluster has not gone on there since.
 * Its files stay. target: what was seen there after the import; NULL for Holdfast. moved_to:
 * names it. *out_undo: what `holdfast undo` or `import` brings it back from. HF_CONFLICT: it has
 * changed, or is the target itself under another name, and nothing was removed. */
HF_MUST_USE enum hf_status hf_import_source_remove(
    struct hf_cli *cli, const struct hf_ha_address *address, const char *archive,
    const struct hf_evidence *target, const char *moved_to, char out_undo[HF_GC_FILES_PATH_MAX],
    struct hf_error *err);

#endif
