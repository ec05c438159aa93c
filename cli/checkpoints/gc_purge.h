/* cli/checkpoints/gc_purge.h: the steps of `gc purge`, which are also the undo table's
 * `expire` for GC runs (cmd_gc_purge.c). */
#ifndef HF_CLI_CHECKPOINTS_GC_PURGE_H
#define HF_CLI_CHECKPOINTS_GC_PURGE_H

#include "cli/checkpoints/scope.h"
#include "maintenance/executor/history.h"

struct hf_gc_purging;

/* Counts the trash of the run `id`, or with NULL of all runs in the scope, that is older than
 * `older_than`. It changes nothing. Close *out in any case. */
HF_MUST_USE enum hf_status hf_gc_purging_open(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                              const char *id, struct hf_cli_number older_than,
                                              struct hf_gc_purging **out, struct hf_error *err);
/* Deletes what was counted, unless a job has come to need it. */
HF_MUST_USE enum hf_status hf_gc_purging_perform(struct hf_gc_purging *p, struct hf_error *err);
/* What was counted, or after hf_gc_purging_perform, what was deleted. */
const struct hf_gc_purge *hf_gc_purging_sum(const struct hf_gc_purging *p);
/* Reports the runs that are kept for a job, and returns the exit code. */
int hf_gc_purging_end(const struct hf_gc_purging *p);
void hf_gc_purging_close(struct hf_gc_purging *p); /* accepts NULL */

#endif
