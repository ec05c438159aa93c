/* cli/ha/undo.h: the undo of each kind of archive, shared by its own command and `holdfast undo`.
 * Each function confirms, honours --dry-run, prints the result and returns the exit code. */
#ifndef HF_CLI_HA_UNDO_H
#define HF_CLI_HA_UNDO_H

#include "cli/ha/ha_address.h"

/* The place of the archives in --state-dir, which is not opened. */
HF_MUST_USE enum hf_status hf_cli_archive_store(const struct hf_cli *cli, struct hf_gc_store *out,
                                                struct hf_error *err);

/* name: the path of the archive, or its ID below --state-dir. */
int hf_cli_cleanup_undo(struct hf_cli *cli, const struct hf_ha_address *address, const char *name);
/* Whether the ID is that of a clean-up of several clusters below --state-dir. */
bool hf_cli_is_batch(const struct hf_cli *cli, const char *id);
/* is_trusted: see hf_ha_address_of_archive. */
int hf_cli_batch_undo(struct hf_cli *cli, const char *id, bool is_trusted);
int hf_cli_repair_undo(struct hf_cli *cli, const struct hf_ha_address *address, const char *path);
/* path: the note of an import, or the archive that was imported. */
int hf_cli_import_undo(struct hf_cli *cli, const struct hf_ha_address *address, const char *path);

#endif
