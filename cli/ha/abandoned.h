/* cli/ha/abandoned.h: gathers evidence about the daemon's own clusters, for the `orphans` commands.
 * The verdicts are those of gc/orphans/verdict.h. A cluster's only object has the path of the cluster as
 * its name, the ID of its deletion plan at the start of its version, and its last election as its
 * creation time. */
#ifndef HF_CLI_HA_ABANDONED_H
#define HF_CLI_HA_ABANDONED_H

#include "cli/common/follow_up.h"
#include "cli/common/cli.h"
#include "maintenance/orphans/orphans.h"

/* Must not move while it is open. */
struct hf_abandoned_scan {
    /* For hf_orphans_scan and hf_orphans_close. Its settings select the namespace and cluster. */
    struct hf_orphans orphans;
    /* Also include running clusters, and those without a job to recover. */
    bool includes_all;
    /* private */
    struct hf_cli *cli;
    const struct hf_orphans *stock;
    char state_dir[HF_GC_FILES_PATH_MAX];
};

/* Whether the command line asks for the scan: with --holdfast, or with a configured endpoint if it
 * names no other source. */
bool hf_abandoned_is_wanted(const struct hf_cli *cli);
/* `stock` is the open scan of Flink's own HA services. If it includes Kubernetes, the owners of the
 * daemon's clusters are searched there. */
HF_MUST_USE enum hf_status hf_abandoned_open(struct hf_abandoned_scan *scan, struct hf_cli *cli,
                                             const struct hf_orphans *stock, struct hf_error *err);

enum { HF_ABANDONED_COMMAND_SIZE = 2048 + HF_CLI_ACCESS_SIZE };
/* The command that deletes the cluster. NULL unless it is an orphaned cluster of the daemon. */
const char *hf_abandoned_command(const struct hf_cli *cli, const struct hf_orphans *orphans,
                                 size_t index, char out[HF_ABANDONED_COMMAND_SIZE]);

#endif
