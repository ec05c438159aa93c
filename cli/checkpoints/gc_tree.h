/* cli/checkpoints/gc_tree.h: `gc plan`, `gc run` and `prune` for all jobs at any depth below a directory. */
#ifndef HF_CLI_CHECKPOINTS_GC_TREE_H
#define HF_CLI_CHECKPOINTS_GC_TREE_H

#include "cli/checkpoints/scope.h"
#include "cli/common/confirm.h"

/* Whether the command line selects a tree: a directory without a cluster or a job, and no option
 * that describes a single job. */
bool hf_gc_is_tree(const struct hf_cli *cli, const struct hf_gc_scope *scope);

/* Both return the exit code. */
int hf_gc_plan_tree(struct hf_cli *cli, const char *uri);
int hf_gc_run_tree(struct hf_cli *cli, const char *uri);

/* The steps of a run that also deletes HA leftovers. With -o json they print no result. */
struct hf_gc_tree;
/* Makes the plan, and writes nothing. `uri` is borrowed. Close *out in any case. */
HF_MUST_USE enum hf_status hf_gc_tree_open(struct hf_cli *cli, const char *uri,
                                           struct hf_gc_tree **out, struct hf_error *err);
/* Prints the plan and what was not checked. Returns the exit code. */
int hf_gc_tree_show(const struct hf_gc_tree *tree);

/* The confirmation for one or more plans. Zeroed at first. */
struct hf_gc_tree_change {
    struct hf_cli_change change;
    uint64_t checkpoints;
    uint64_t savepoints;
    char expired[128];
};
/* Adds the plan. False: it is empty. */
bool hf_gc_tree_describe(const struct hf_gc_tree *tree, struct hf_gc_tree_change *sum);

/* Returns the exit code. */
int hf_gc_tree_perform(struct hf_gc_tree *tree);
/* The result of the run, or else the plan, as a new reference. */
json_t *hf_gc_tree_json(const struct hf_gc_tree *tree);
void hf_gc_tree_close(struct hf_gc_tree *tree); /* accepts NULL */
/* For a run without files to delete, so that a later run with fewer sources is refused. Returns the
 * exit code. */
int hf_gc_tree_record_sources(struct hf_gc_tree *tree);

#endif
