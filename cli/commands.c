/* To add a command, define its row as hf_command_NAME in the command's file, and list NAME here. */
#include "cli/commands.h"

/* clang-format off */
#define COMMANDS(X) \
    X(status) \
    \
    X(clusters) \
    \
    X(jobs) \
    \
    X(checkpoints_list) \
    X(checkpoints_show) \
    X(checkpoints_verify) \
    X(checkpoints_restore_advice) \
    X(checkpoints_pin) \
    X(checkpoints_unpin) \
    X(checkpoints_delete) \
    \
    X(gc_plan) \
    X(gc_run) \
    X(gc_status) \
    X(gc_undo) \
    X(gc_purge) \
    \
    X(orphans) \
    \
    X(alerts) \
    \
    X(export) \
    \
    X(import) \
    \
    X(repair) \
    \
    X(undo) \
    \
    X(leaders) \
    \
    X(observed) \
    \
    X(drill) \
    \
    X(metadata_show) \
    \
    X(doctor) \
    \
    X(backup) \
    \
    X(restore) \
    \
    X(store) \
    \
    X(context) \
    \
    X(completion) \
    \
    X(manual) \
    \
    X(token) \
    \
    X(audit) \
    \
    X(version)
/* clang-format on */

#define DECLARE(name) extern const struct hf_cli_command hf_command_##name;
COMMANDS(DECLARE)

#define ROW(name) &hf_command_##name,
const struct hf_cli_command *const hf_cli_commands[] = {COMMANDS(ROW) NULL};
