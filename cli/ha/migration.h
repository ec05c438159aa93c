/* cli/ha/migration.h: runs maintenance/migrate/daemon_cluster.h against the daemon that the command
 * line names. `path` is "/v1/clusters/<ns>/<cluster>". Each function returns HF_CONFLICT if a
 * JobManager runs. */
#ifndef HF_CLI_HA_MIGRATION_H
#define HF_CLI_HA_MIGRATION_H

#include "cli/ha/ha_migration.h"
#include "maintenance/migrate/daemon_cluster.h"

/* Exports the cluster to this absolute path, or with --dry-run into a dry archive that borrows from
 * the place. Release x after a failure too. */
HF_MUST_USE enum hf_status hf_export_make(struct hf_cli *cli, struct hf_ha_place *place,
                                          const char *path, struct hf_export *x,
                                          struct hf_error *err);

HF_MUST_USE enum hf_status hf_cli_daemon_export(struct hf_cli *cli, const char *path,
                                                struct hf_export *x, json_t **out_head,
                                                struct hf_error *err);
/* As hf_cli_daemon_export, but also while a JobManager runs. */
HF_MUST_USE enum hf_status hf_cli_daemon_read(struct hf_cli *cli, const char *path,
                                              struct hf_export *x, json_t **out_head,
                                              struct hf_error *err);
HF_MUST_USE enum hf_status hf_cli_daemon_import_check(struct hf_cli *cli, const char *path,
                                                      struct hf_import *m, struct hf_error *err);
/* Writes the state and reads it back, as the leader of the cluster. */
HF_MUST_USE enum hf_status hf_cli_daemon_import(struct hf_cli *cli, const char *path,
                                                struct hf_import *m, struct hf_error *err);
/* Deletes the cluster if it holds only the state of the plan. HF_OK also if it does not exist.
 * look_only: adds the number of its jobs and applications to m->created instead. */
HF_MUST_USE enum hf_status hf_cli_daemon_remove(struct hf_cli *cli, const char *path,
                                                struct hf_import *m, enum hf_daemon_removal removal,
                                                bool look_only, struct hf_error *err);

#endif
