/* cli/ha/ha_migration.h: where `export`, `import` and `repair` find a cluster's HA
 * state, and whether the cluster rests. All three are for clusters without a
 * running JobManager: one that runs would write its own state in between. */
#ifndef HF_CLI_HA_HA_MIGRATION_H
#define HF_CLI_HA_HA_MIGRATION_H

#include "cli/ha/ha_address.h"
#include "maintenance/migrate/import.h"

/* --wait: the lease or session of a killed JobManager has to run out. It is
 * looked for every 0.5 s, for 10 minutes at most. */
enum { HF_HA_WAIT_STEP_MS = 500, HF_HA_WAIT_MAX_MS = 10 * 60 * 1000 };

enum { HF_HA_SCOPE_SIZE = 2048 };

/* The connections to an address. */
struct hf_ha_place {
    enum hf_ha_kind kind;
    const char *cluster;
    /* HF_HA_HOLDFAST: "/v1/clusters/<ns>/<cluster>". */
    char path[HF_CLI_PATH_MAX];
    /* Clients for Kubernetes or ZooKeeper, and for storage. HF_HA_HOLDFAST has only the latter. */
    struct hf_ha_sources *sources;
    /* The result of the last hf_ha_place_look, if it has succeeded. */
    const struct hf_evidence *evidence;
};

/* Connects. The place borrows from the address. Close the place after a failure too. */
HF_MUST_USE enum hf_status hf_ha_place_open(struct hf_cli *cli, const struct hf_ha_address *address,
                                            struct hf_ha_place *place, struct hf_error *err);
/* "cluster flink/orders on https://...", for a confirmation. Returns `out`. */
const char *hf_ha_place_scope(const struct hf_cli *cli, const struct hf_ha_place *place,
                              char out[HF_HA_SCOPE_SIZE]);
void hf_ha_place_close(struct hf_ha_place *place);

/* Looks at a cluster on Kubernetes or ZooKeeper; with --wait again and again
 * while it seems to run. HF_OK: the cluster rests, or *out_evidence is NULL and
 * no HA metadata of it is there. HF_CONFLICT: it runs, is about to, or that
 * cannot be told. The evidence belongs to the place, until the next look or its
 * end. */
HF_MUST_USE enum hf_status hf_ha_place_look(struct hf_cli *cli, struct hf_ha_place *place,
                                            const struct hf_evidence **out_evidence,
                                            struct hf_error *err);

/* The same of a cluster in Holdfast. HF_CONFLICT: it has a leader, or a
 * JobManager waits to lead it. HF_NOT_FOUND: no such cluster. *out_cluster is what the daemon says
 * of it, the caller's; or out_cluster is NULL. */
HF_MUST_USE enum hf_status hf_ha_daemon_rests(struct hf_cli *cli, const char *path,
                                              json_t **out_cluster, struct hf_error *err);

/* The verdicts of the cluster's jobs, as a new [{id, verdict, reason}], or NULL if hf_ha_place_look
 * has found no stopped cluster. Fails if the daemon does not list the jobs. */
HF_MUST_USE enum hf_status hf_ha_place_verify(struct hf_cli *cli, struct hf_ha_place *place,
                                              json_t **out_verdicts, struct hf_error *err);

/* HF_CORRUPT: the plugin would not start a job of the place, because the storage shows newer state or
 * the job's end. The target of a migration could not detect that. */
HF_MUST_USE enum hf_status hf_ha_place_check_current(struct hf_cli *cli, struct hf_ha_place *place,
                                                     struct hf_error *err);

/* HF_INVALID: --flink is neither 1 nor 2. */
HF_MUST_USE enum hf_status hf_ha_check_flink(const struct hf_cli *cli, struct hf_error *err);

/* The name of an archive, as typed, as an absolute path. HF_INVALID: it is too
 * long, or the working folder has no path. */
HF_MUST_USE enum hf_status hf_ha_archive_path(const char *argument, char out[HF_GC_FILES_PATH_MAX],
                                              struct hf_error *err);

#endif
