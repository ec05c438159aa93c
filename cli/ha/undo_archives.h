/* cli/ha/undo_archives.h: lists the archives and import notes in --state-dir, and makes them known to the
 * other users of the context's storage (maintenance/executor/listings.h). */
#ifndef HF_CLI_HA_UNDO_ARCHIVES_H
#define HF_CLI_HA_UNDO_ARCHIVES_H

#include "cli/common/cli.h"

/* Subdirectories of the state directory. The note of an import is an archive without files. */
#define HF_UNDO_ARCHIVES "archives"
#define HF_UNDO_IMPORTS "imports"

/* Appends {id, what, cluster, job, at_ms} for the archives of one subdirectory that can be undone. The
 * archives of a batch are one entry. */
void hf_undo_archives_list(const struct hf_cli *cli, const char *kind, json_t *list);
/* The same entries for the archives of other users and hosts, by their IDs, with `host`, `user` and
 * `state_dir`. Warns about a storage root that cannot be read. The caller's. */
json_t *hf_undo_archives_elsewhere(const struct hf_cli *cli);

/* Runs a command. If it can create or undo an archive, then updates the listings on the storage. A
 * failure of that is a warning. */
int hf_undo_archives_run(struct hf_cli *cli, int (*run)(struct hf_cli *cli));

#endif
