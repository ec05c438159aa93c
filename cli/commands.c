/* To add a command, define its row as hf_command_NAME in the command's file, and list NAME here. */
#include "cli/commands.h"

/* clang-format off */
#define COMMANDS(X) \
    X(status) \
    \
    X(clusters_list) \
    X(clusters_show) \
    X(clusters_adopt) \
    X(clusters_discard) \
    X(clusters_delete) \
    X(clusters_undo) \
    \
    X(jobs) \
    X(jobs_delete) \
    \
    X(checkpoints_list) \
    X(checkpoints_show) \
    X(checkpoints_verify) \
    X(checkpoints_restore_advice) \
    X(checkpoints_copy) \
    X(checkpoints_mirror) \
    X(checkpoints_pin) \
    X(checkpoints_unpin) \
    X(checkpoints_delete) \
    \
    X(usage) \
    \
    X(prune) \
    \
    X(gc_plan) \
    X(gc_run) \
    X(gc_status) \
    X(gc_undo) \
    X(gc_purge) \
    \
    X(orphans_list) \
    X(orphans_explain) \
    X(orphans_clean) \
    X(orphans_undo) \
    \
    X(alerts_list) \
    X(alerts_test) \
    \
    X(export) \
    \
    X(import) \
    \
    X(repair) \
    \
    X(undo_list) \
    X(undo) \
    \
    X(leaders) \
    \
    X(events) \
    \
    X(observed) \
    X(observed_forget) \
    \
    X(drill) \
    \
    X(metadata_show) \
    X(metadata_diff) \
    \
    X(doctor) \
    \
    X(backup) \
    X(backup_show) \
    X(backup_verify) \
    \
    X(restore) \
    \
    X(store_copy) \
    \
    X(context_list) \
    X(context_use) \
    X(context_set) \
    X(context_delete) \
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
