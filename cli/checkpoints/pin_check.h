/* cli/checkpoints/pin_check.h: decides whether a pin would hold. Flink ignores pins, so a checkpoint
 * that a job can delete must not be pinned. */
#ifndef HF_CLI_CHECKPOINTS_PIN_CHECK_H
#define HF_CLI_CHECKPOINTS_PIN_CHECK_H

#include "cli/checkpoints/checkpoint.h"

/* From the best to the worst. */
enum hf_pin_outcome {
    HF_PIN_PROTECTS,
    /* Flink can delete the checkpoint after a later restore, or if its HA service was not named. */
    HF_PIN_LIMITED,
    /* A named source or a file was not checked, or a sweep of another directory will not see the pin. */
    HF_PIN_UNCERTAIN,
};

/* Prints a warning for each thing that limits the pin. HF_CONFLICT: a job can
 * delete the checkpoint or one of its files. HF_CORRUPT: it is not restorable. */
HF_MUST_USE enum hf_status hf_cli_pin_check(struct hf_cli *cli, const struct hf_cli_checkpoint *c,
                                            enum hf_pin_outcome *out_outcome, struct hf_error *err);
/* Call after the pin was set. A daemon that may not write to a bucket cannot announce its discards there
 * (pins.h), so its API has to show them. Prints a warning, and returns false if the pin may be too late. */
bool hf_cli_pin_precedes_discards(struct hf_cli *cli, const struct hf_cli_checkpoint *c);

#endif
