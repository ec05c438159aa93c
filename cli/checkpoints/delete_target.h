/* cli/checkpoints/delete_target.h: decides whether `checkpoints delete` may delete a checkpoint. */
#ifndef HF_CLI_CHECKPOINTS_DELETE_TARGET_H
#define HF_CLI_CHECKPOINTS_DELETE_TARGET_H

#include "cli/checkpoints/checkpoint.h"

/* Loads the evidence, and prepares c->target for a plan that discards the checkpoint.
 * HF_NOT_FOUND: its directory does not exist. HF_CONFLICT: a root needs it, or it is the newest of
 * its job and nothing shows that the job has ended. HF_UNAVAILABLE: a root that may need it cannot
 * be read. */
HF_MUST_USE enum hf_status hf_gc_delete_target(struct hf_cli *cli, struct hf_cli_checkpoint *c,
                                               struct hf_gc_evidence *evidence,
                                               bool *out_is_complete, struct hf_error *err);

/* Longer than a JobManager takes from writing _metadata to storing its pointer. */
enum { HF_GC_COMMIT_MS = 60 * 60 * 1000 };

/* Whether the daemon has seen the end of the job that wrote to the checkpoint's directory. */
bool hf_gc_has_ended_on_daemon(struct hf_cli *cli, struct hf_gc_evidence *evidence,
                               const struct hf_cli_checkpoint *c);

#endif
