/* cli/common/daemon_tree.h: opens the daemon's ZooKeeper tree (maintenance/inventory/daemon_znodes.h) with
 * the CLI's endpoints and credentials.
 *
 * On the command line the word `daemon` replaces ZooKeeper's hosts. Archives, notes and sightings
 * have "daemon@STORE_ID", which tells installations apart and is the same through every replica. */
#ifndef HF_CLI_COMMON_DAEMON_TREE_H
#define HF_CLI_COMMON_DAEMON_TREE_H

#include "cli/common/cli.h"
#include "maintenance/inventory/daemon_znodes.h"

struct hf_daemon_tree {
    struct hf_daemon_znodes znodes;
    /* private */
    struct hf_cli *cli;
    void *connection;
};

/* Whether `hosts` is one of the two names. It may be NULL. */
bool hf_daemon_tree_is_named(const char *hosts);

/* Contacts the daemon. `tree` is zeroed, or open already. Close it also after a failure.
 * HF_UNAVAILABLE: the daemon is unreachable or too old. HF_CONFLICT: it stores no tree, or `hosts`
 * names another installation. */
HF_MUST_USE enum hf_status hf_daemon_tree_open(struct hf_daemon_tree *tree, struct hf_cli *cli,
                                               const char *hosts, struct hf_error *err);
void hf_daemon_tree_close(struct hf_daemon_tree *tree);

/* For commands that use the tree without being told to. Any failure counts as "no". */

/* Whether the caller can read the tree, and it has clusters. */
bool hf_daemon_tree_has_clusters(struct hf_cli *cli);
/* As hf_daemon_znodes_find. */
const char *hf_daemon_tree_find(struct hf_cli *cli, const char *name);

#endif
