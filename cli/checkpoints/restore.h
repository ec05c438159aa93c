/* cli/checkpoints/restore.h: opens the sources of the inventory (maintenance/inventory/) that the options
 * name. */
#ifndef HF_CLI_CHECKPOINTS_RESTORE_H
#define HF_CLI_CHECKPOINTS_RESTORE_H

#include "cli/common/cli.h"
#include "maintenance/inventory/inventory.h"

struct hf_restore_visitor {
    struct hf_inventory is;
    struct hf_cli *cli;
    /* The daemon's stored HA metadata is wanted even if the daemon also observes the cluster. */
    bool skips_observed;
};

/* Takes the request from the options. Call hf_inventory_release afterwards. */
struct hf_restore_visitor hf_restore_visitor_of(struct hf_cli *cli, struct hf_files_by_uri *places,
                                                void (*visit)(struct hf_inventory *inventory,
                                                              struct hf_inventory_job *job));

/* A cluster that the daemon observes or stores. path: "/v1/clusters/…". With `is_one_of_many`, each
 * entry names its cluster. HF_NOT_FOUND: the daemon does not know the cluster. */
HF_MUST_USE enum hf_status hf_restore_from_daemon(struct hf_restore_visitor *visitor,
                                                  const char *path, bool is_one_of_many,
                                                  struct hf_error *err);
/* All clusters of the daemon in the selected namespaces. A cluster that cannot be read is reported,
 * and sets *out_failure to HF_NOT_FOUND or HF_UNAVAILABLE. */
HF_MUST_USE enum hf_status hf_restore_from_all_clusters(struct hf_restore_visitor *visitor,
                                                        enum hf_status *out_failure,
                                                        struct hf_error *err);
/* Flink's own HA metadata and the operator's resources, in the sources that the options name.
 * cluster NULL: all clusters. HF_NOT_FOUND, HF_CONFLICT: see hf_ha_sources_observe. */
HF_MUST_USE enum hf_status hf_restore_from_stock_flink(struct hf_restore_visitor *visitor,
                                                       const char *cluster, bool is_one_of_many,
                                                       struct hf_error *err);
/* The same for one cluster in the daemon's ZooKeeper tree, which no option names. */
HF_MUST_USE enum hf_status hf_restore_from_tree(struct hf_restore_visitor *visitor,
                                                const char *cluster, bool is_one_of_many,
                                                struct hf_error *err);

#endif
