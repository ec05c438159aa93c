/* cli/checkpoints/restore.h: what `checkpoints restore-advice` has for clusters that no daemon observes. Both
 * functions give the jobs of a cluster with the advice for each, as the daemon answers it for
 * clusters that it observes: {flink_version, jobs: [{id, state, restore}]}. */
#ifndef HF_CLI_CHECKPOINTS_RESTORE_H
#define HF_CLI_CHECKPOINTS_RESTORE_H

#include "cli/common/cli.h"

/* A cluster that keeps its HA state in Holdfast. cluster: its path, "/v1/clusters/…".
 * HF_NOT_FOUND: it is not registered. */
HF_MUST_USE enum hf_status hf_restore_stored(struct hf_cli *cli, const char *cluster,
                                             json_t **out_answer, struct hf_error *err);
/* A cluster with Flink's own HA, whose metadata the options name (cli/common/ha_sources.h). cluster: its
 * cluster-id, on Kubernetes also namespace/cluster-id; NULL: all clusters, and each job names its
 * own as "cluster". HF_NOT_FOUND, HF_CONFLICT: see hf_ha_sources_observe. */
HF_MUST_USE enum hf_status hf_restore_unmodified(struct hf_cli *cli, const char *cluster,
                                                 json_t **out_answer, struct hf_error *err);

#endif
