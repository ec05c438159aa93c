/* cli/common/ha_sources.h: HA metadata of Flink clusters that are not on Holdfast:
 * ConfigMaps (--kubernetes, --kubeconfig, --context) and znodes (--zookeeper).
 * Only reads. maintenance/orphans/orphans.h does the looking; this turns options into its
 * settings and keeps alive what those borrow. */
#ifndef HF_CLI_COMMON_HA_SOURCES_H
#define HF_CLI_COMMON_HA_SOURCES_H

#include "cli/common/cli.h"
#include "maintenance/orphans/orphans.h"

struct hf_ha_sources {
    /* With what was observed, in `kubernetes` and `zookeeper`. */
    struct hf_orphans orphans;
    /* These borrow from the members below, so the object must stay where it is. */
    struct hf_orphans_settings settings;
    struct hf_zk_login login;
    /* Of --config, or NULL: keys of buckets, and the login to ZooKeeper. */
    struct hf_config *config;
    char state_dir[HF_GC_FILES_PATH_MAX];
    const char *files[HF_CLI_OPTIONS_MAX];
};

/* What the files did not show, with the command that adds it, for people; nothing if they did. */
void hf_ha_files_tell(const struct hf_orphans *orphans);
/* HF_INVALID: -f is given, and the command would change something. */
HF_MUST_USE enum hf_status hf_ha_files_refuse(const struct hf_cli *cli, const char *command,
                                              struct hf_error *err);

/* Whether an option names such a source. */
bool hf_ha_sources_given(const struct hf_cli *cli);
/* Whether Kubernetes is looked at without -A. Another namespace may then have a
 * cluster of the same id, whose files must not be taken for left over. */
bool hf_ha_sources_partial(const struct hf_cli *cli);

/* Makes the settings of the options; connects to nothing yet. On HF_OK the
 * caller closes the object; after a failure there is none. */
HF_MUST_USE enum hf_status hf_ha_sources_new(struct hf_cli *cli, struct hf_ha_sources **out_sources,
                                             struct hf_error *err);
/* hf_ha_sources_new, then connects and looks once. cluster: reads this one
 * alone, with the files of all its checkpoints, and *out_evidence has what was
 * seen; NULL: all clusters, and out_evidence is not used. The object may be there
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
