/* cli/ha/ha_address.h: resolves which cluster in which HA service a command acts on. */
#ifndef HF_CLI_HA_HA_ADDRESS_H
#define HF_CLI_HA_HA_ADDRESS_H

#include "cli/common/ha_sources.h"

/* One cluster in one HA service, as the command line or an archive names it. */
struct hf_ha_address {
    /* Completed by --context, --zookeeper and --zookeeper-root, or else by the CLI's context. */
    struct hf_ha_service service;
    char namespace_[256];
    bool namespace_is_given;
    /* The cluster-id, without the leading slash of Flink's default ("/default"). */
    char cluster[HF_CONFIG_TEXT_MAX];
    /* In the daemon's tree: the path between the daemon's root and `cluster`, or "". */
    char parent[256];
    /* On ZooKeeper: `cluster` was given as NAMESPACE/CLUSTER, for another HA service. */
    bool is_qualified;
    /* high-availability.storageDir, or NULL. */
    const char *storage;
};

/* The HA service that --holdfast, --kubernetes or --zookeeper names. False: none is given. */
bool hf_ha_service_of_aliases(const struct hf_cli *cli, struct hf_ha_service *out);

/* The kubeconfig for the service of an address. NULL: the default. */
const char *hf_ha_service_kubeconfig(const struct hf_cli *cli, const struct hf_ha_service *service);

/* Makes the addresses of one cluster in `count` HA services, and rejects the connection options
 * that none of the services uses. name: CLUSTER, NAMESPACE/CLUSTER or /CLUSTER. If all services
 * are ZooKeeper, a slash belongs to the id. In the daemon's tree without a root, NAMESPACE/CLUSTER is
 * the cluster that `holdfast clusters` lists under that name. */
HF_MUST_USE enum hf_status hf_ha_addresses_make(const struct hf_cli *cli,
                                                const struct hf_ha_service *services, size_t count,
                                                const char *name, struct hf_ha_address *out,
                                                struct hf_error *err);
/* The address of --cluster-id in the source of a command with hf_cli_command.has_ha_source. */
HF_MUST_USE enum hf_status hf_ha_address_of_source(const struct hf_cli *cli,
                                                   struct hf_ha_address *out, struct hf_error *err);
/* The address at which an archive is undone. The manifest provides what the options omit.
 * is_trusted: the archive is below --state-dir, so its ZooKeeper hosts may receive the passwords of
 * --config. */
HF_MUST_USE enum hf_status hf_ha_address_of_archive(const struct hf_cli *cli,
                                                    const json_t *manifest, bool is_trusted,
                                                    struct hf_ha_address *out,
                                                    struct hf_error *err);
/* The address of the "source" in the note of an import with --from. The note must be trusted. */
HF_MUST_USE enum hf_status hf_ha_address_of_import_source(const struct hf_cli *cli,
                                                          const json_t *source,
                                                          struct hf_ha_address *out,
                                                          struct hf_error *err);

#endif
