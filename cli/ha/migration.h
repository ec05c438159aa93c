/* cli/ha/migration.h: HA state that goes to or comes from Holdfast: the part of
 * `export` and `import` that calls the daemon. Kubernetes and ZooKeeper are in
 * maintenance/migrate/export.h and maintenance/migrate/import.h. path is always
 * "/v1/clusters/<ns>/<cluster>". */
#ifndef HF_CLI_HA_MIGRATION_H
#define HF_CLI_HA_MIGRATION_H

#include "cli/ha/ha_migration.h"
#include "maintenance/migrate/export.h"
#include "maintenance/migrate/import.h"

/* Reads the whole HA state of a cluster into the archive x; changes nothing.
 * *out_head: the part of the manifest that says where the state comes from, for
 * hf_export_end; the caller's. HF_CONFLICT: a JobManager leads the cluster or
 * waits to. */
HF_MUST_USE enum hf_status hf_export_daemon(struct hf_cli *cli, const char *path,
                                            struct hf_export *x, json_t **out_head,
                                            struct hf_error *err);

/* Exports the cluster to this absolute path; with --dry-run into a dry archive, which borrows from the
 * place. Release x after a failure too. */
HF_MUST_USE enum hf_status hf_export_make(struct hf_cli *cli, struct hf_ha_place *place,
                                          const char *path, struct hf_export *x,
                                          struct hf_error *err);

/* Compares the cluster in the daemon with the plan of the import. HF_OK: it
 * holds nothing but (parts of) what the import writes, so that an import that
 * was cut short can be repeated. HF_CONFLICT: a JobManager runs, or other state
 * is there. */
HF_MUST_USE enum hf_status hf_import_daemon_check(struct hf_cli *cli, const char *path,
                                                  struct hf_import *m, struct hf_error *err);
/* Writes the state and reads it back, as the leader of the cluster: until it is
 * complete no JobManager can lead, and start from half of it. May be repeated
 * after any failure. m->created counts what was written. */
HF_MUST_USE enum hf_status hf_import_daemon(struct hf_cli *cli, const char *path,
                                            struct hf_import *m, struct hf_error *err);
/* Adds to m->created how many jobs and applications of the import the cluster
 * holds, before an undo. HF_CONFLICT: other state is there, or the cluster runs. */
HF_MUST_USE enum hf_status hf_import_daemon_look(struct hf_cli *cli, const char *path,
                                                 struct hf_import *m, struct hf_error *err);
/* Removes the cluster from the daemon if it holds nothing but what was
 * imported. HF_CONFLICT: it has gone on since, and nothing was removed. HF_OK
 * also when it is gone. */
HF_MUST_USE enum hf_status hf_import_daemon_undo(struct hf_cli *cli, const char *path,
                                                 struct hf_import *m, struct hf_error *err);

#endif
