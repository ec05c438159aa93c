/* cli/ha/import_source.h: the source of `holdfast import --from`. --move deletes its HA metadata, and
 * the undo of the import restores it. Both record their progress in the import's note, and can be
 * repeated after a kill. */
#ifndef HF_CLI_HA_IMPORT_SOURCE_H
#define HF_CLI_HA_IMPORT_SOURCE_H

#include "cli/ha/import_notes.h"
#include "cli/ha/migration.h"

struct hf_import_source {
    struct hf_cli *cli;
    struct hf_ha_address address;
    struct hf_ha_place place;
    struct hf_import_home home;
    struct hf_export export;
    char archive[HF_GC_FILES_PATH_MAX];
};

/* Close the source after a failure too. */
HF_MUST_USE enum hf_status hf_import_source_open(struct hf_cli *cli,
                                                 const struct hf_ha_address *address,
                                                 struct hf_import_source *source,
                                                 struct hf_error *err);
void hf_import_source_close(struct hf_import_source *source);
/* Exports the cluster into an archive below --state-dir; with --dry-run into a dry archive. */
HF_MUST_USE enum hf_status hf_import_source_export(struct hf_import_source *source,
                                                   struct hf_error *err);
/* The "source" of a note: its address, and the checkpoints from which its jobs would recover. */
HF_MUST_USE enum hf_status hf_import_source_describe(const struct hf_import_source *source,
                                                     const struct hf_import *m, json_t **out,
                                                     struct hf_error *err);

/* Deletes the HA metadata, and no files. target: the observation after the import; NULL for
 * Holdfast. moved_to: its name. HF_CONFLICT: the source differs from `archive`, or is the target
 * under another name, and nothing was deleted. */
HF_MUST_USE enum hf_status hf_import_source_remove(struct hf_import_source *source,
                                                   const char *note, const char *archive,
                                                   const struct hf_evidence *target,
                                                   const char *moved_to, struct hf_error *err);
/* Whether a deletion was interrupted that may have left a part of the HA metadata. */
bool hf_import_source_is_partial(const struct hf_import_source *source, const char *note);
/* Completes such a deletion, if there is one, and marks the move as finished. */
HF_MUST_USE enum hf_status hf_import_source_finish(struct hf_import_source *source,
                                                   const char *note, struct hf_error *err);

/* Restores what hf_import_source_remove has deleted. HF_CONFLICT: the source has other state, or
 * its archive is missing. */
HF_MUST_USE enum hf_status hf_import_source_restore(struct hf_import_source *source,
                                                    const struct hf_archive *note, bool look_only,
                                                    struct hf_error *err);

#endif
