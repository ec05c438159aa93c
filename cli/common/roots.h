/* cli/common/roots.h: loads the roots (maintenance/roots/roots.h) of all sources that a command
 * line or its context names. Every command that deletes uses this loader. */
#ifndef HF_CLI_COMMON_ROOTS_H
#define HF_CLI_COMMON_ROOTS_H

#include "cli/common/cli.h"
#include "maintenance/roots/roots.h"

/* Whether the daemon is a source: --holdfast, --endpoint, the environment or a context names it, or
 * the command has already had a response from the default endpoint. */
bool hf_cli_daemon_is_source(const struct hf_cli *cli);
/* Whether the command line or the context names Kubernetes HA or ZooKeeper HA. */
bool hf_cli_stock_ha_is_source(const struct hf_cli *cli);

/* Each load connects again and reads the daemon, Kubernetes (or the files of -f) and ZooKeeper, as
 * far as they are named. A source that cannot be read makes the roots incomplete. Without a source,
 * source_count is 0. For a deletion, it also reads the context's services that an option replaces. */
struct hf_roots_loader hf_cli_roots_loader(struct hf_cli *cli);
/* One load of that loader for a permanent deletion, which always concerns YARN's applications. */
HF_MUST_USE enum hf_status hf_cli_roots_load_for_purge(struct hf_cli *cli, struct hf_roots *out);
/* hf_yarn_starts_check with the command's options. */
HF_MUST_USE enum hf_status hf_cli_check_yarn_starts(const struct hf_cli *cli, uint64_t loaded_at,
                                                    struct hf_roots *roots, struct hf_error *err);
/* Whether --unrelated has the value HF_OTHER_NAMESPACES. */
bool hf_cli_excludes_other_namespaces(const struct hf_cli *cli);
/* Warns about each --unrelated that matches neither a loaded root nor a YARN application. */
void hf_cli_check_unrelated(const struct hf_cli *cli, const struct hf_roots *roots);
/* The same loader, reduced to what a deletion in high-availability.storageDir needs
 * (hf_roots_reduce_to_ha_files). */
struct hf_roots_loader hf_cli_ha_files_loader(struct hf_cli *cli);
/* One load of that loader. Returns whether Kubernetes or ZooKeeper was read only in part. */
bool hf_cli_ha_files_load(struct hf_cli *cli, struct hf_roots *out);
/* For a command that reads the Kubernetes and ZooKeeper of its options itself: the daemon, and the HA
 * files of the context's other services. `load` is NULL if there is no such source. */
struct hf_roots_loader hf_cli_other_sources_loader(struct hf_cli *cli);

#endif
