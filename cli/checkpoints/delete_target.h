/* cli/checkpoints/delete_target.h: turns the options of `checkpoints delete` into a request
 * (maintenance/request/deletion.h). */
#ifndef HF_CLI_CHECKPOINTS_DELETE_TARGET_H
#define HF_CLI_CHECKPOINTS_DELETE_TARGET_H

#include "cli/checkpoints/checkpoint.h"
#include "maintenance/request/deletion.h"

/* See hf_deletion_prepare. */
HF_MUST_USE enum hf_status hf_gc_delete_target(struct hf_cli *cli, struct hf_cli_checkpoint *c,
                                               struct hf_gc_evidence *evidence,
                                               bool *out_is_complete, struct hf_error *err);

/* Whether the daemon has seen the end of the job that wrote to the checkpoint's directory. */
bool hf_gc_has_ended_on_daemon(struct hf_cli *cli, struct hf_gc_evidence *evidence,
                               const struct hf_cli_checkpoint *c);

#endif
