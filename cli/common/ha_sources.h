/* cli/common/ha_sources.h: how a command line names an HA source, and read access to the HA metadata
 * in ConfigMaps and znodes. maintenance/orphans/orphans.h does the scan; this module makes its
 * settings from the options and owns what the settings borrow. */
#ifndef HF_CLI_COMMON_HA_SOURCES_H
#define HF_CLI_COMMON_HA_SOURCES_H

#include "cli/common/daemon_tree.h"
#include "cli/common/ha_service.h"
#include "cli/common/names.h"
#include "maintenance/migrate/import.h"
#include "maintenance/orphans/orphans.h"

/* For the row of a command with hf_cli_command.has_ha_source. Add "holdfast" to the options if the
 * daemon can be the source, and "file complete" if saved kubectl output can. */
#define HF_CLI_HA_SOURCE "from in kubernetes kubeconfig context zookeeper zookeeper-root "
/* Lists for `needs` and `excludes`. --kubeconfig, --context and -f imply --kubernetes. */
#define HF_CLI_ON_KUBERNETES "kubernetes kubeconfig context file "
#define HF_CLI_ON_STOCK_HA HF_CLI_ON_KUBERNETES "zookeeper "
#define HF_CLI_HA_SOURCE_RULES                 \
    {                                          \
        "zookeeper-root", .needs = "zookeeper" \
    }

/* Ends a message that a cluster has no HA metadata. */
#define HF_HA_RESTORE_HINT                                                                  \
    ". To restore its job, run `holdfast checkpoints restore-advice` with the name of its " \
    "FlinkDeployment and --kubernetes, or with --folder DIR"

/* If the options name ZooKeeper, takes the hosts and the root that they omit from --flink-conf, and
 * reports that on stderr. Call it before hf_ha_source_take. */
void hf_ha_source_complete(struct hf_cli *cli);

/* Translates --from and --in into their aliases, before the rules are checked. Rules and commands
 * therefore read only --holdfast, --kubernetes, --context, --zookeeper and --zookeeper-root.
 * HF_INVALID: another option contradicts --from, or the command cannot read that source. */
HF_MUST_USE enum hf_status hf_ha_source_take(struct hf_cli *cli, struct hf_error *err);

struct hf_ha_sources {
    /* With what was observed, in `kubernetes` and `zookeeper`. */
    struct hf_orphans orphans;
    /* These borrow from the members below, so the object must stay where it is. */
    struct hf_orphans_settings settings;
    struct hf_zk_login login;
    struct hf_daemon_tree tree;
    /* Of --config, or NULL: keys of buckets, and the login to ZooKeeper. */
    struct hf_config *config;
    char state_dir[HF_GC_FILES_PATH_MAX];
    const char *files[HF_CLI_OPTIONS_MAX];
    struct hf_cli_cluster cluster;
    /* The scan succeeded, but found no HA metadata of the cluster that the user named. */
    bool lacks_cluster;
};

/* What the files did not show, with the command that adds it, for people; nothing if they did. */
void hf_ha_files_tell(const struct hf_orphans *orphans);

/* Whether an option names such a source. */
bool hf_ha_sources_given(const struct hf_cli *cli);

/* Makes the settings of the options. It connects to nothing but the daemon, and only if its tree is
 * named. On HF_OK the caller closes the object; after a failure there is none. */
HF_MUST_USE enum hf_status hf_ha_sources_new(struct hf_cli *cli, struct hf_ha_sources **out_sources,
                                             struct hf_error *err);
/* Replaces the ZooKeeper of the settings. hosts: an ensemble, the daemon's tree, or NULL for none.
 * root NULL: the default. Both are borrowed. */
HF_MUST_USE enum hf_status hf_ha_sources_set_zookeeper(struct hf_cli *cli,
                                                       struct hf_ha_sources *sources,
                                                       const char *hosts, const char *root,
                                                       struct hf_error *err);
/* hf_ha_sources_new, then connects and scans once. cluster: CLUSTER, NAMESPACE/CLUSTER or /CLUSTER;
 * with --zookeeper a slash belongs to the id. Only that cluster is read, with the files of all its
 * checkpoints, into *out_evidence.
 * NULL: all clusters, and out_evidence is not used. The object may be there
 * after a failure as well: close it in any case, with *out_sources NULL before
 * the call. The evidence belongs to it.
 *
 * HF_NOT_FOUND: there is no such cluster. HF_CONFLICT: several have this id, in
 * two namespaces or in two stores; a command must not choose one by chance.
 *
 * It blocks until every page of ConfigMaps and workloads, and every znode below the
 * clusters' paths, has been read. What changes meanwhile may be seen half, so nothing
 * is deleted by one look alone. */
HF_MUST_USE enum hf_status hf_ha_sources_observe(struct hf_cli *cli, const char *cluster,
                                                 struct hf_ha_sources **out_sources,
                                                 const struct hf_evidence **out_evidence,
                                                 struct hf_error *err);
/* NULL is fine. */
void hf_ha_sources_close(struct hf_ha_sources *sources);

#endif
