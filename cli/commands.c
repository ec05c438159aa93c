/* To add a command, define its row as hf_command_NAME in the command's file, and list NAME here. */
#include "cli/commands.h"

#include <string.h>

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
    X(recover) \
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

const struct hf_cli_group hf_cli_groups[] = {
    {"See what is running", {"status", "jobs", "events", "alerts list", "doctor"}},
    {"Recover a job",
     {"recover", "checkpoints list", "checkpoints verify", "checkpoints copy",
      "checkpoints mirror"}},
    {"Reclaim storage and retire clusters",
     {"usage", "prune", "orphans list", "orphans clean", "clusters delete", "undo"}},
    {"Operate Holdfast", {"backup", "restore", "drill", "import", "token"}},
    {"Set up this program", {"context set", "context use", "completion", "version"}},
    {NULL, {NULL}},
};

const char *hf_cli_replacement(const struct hf_cli_command *command)
{
    static const struct {
        const char *old;
        const char *current;
    } spellings[] = {{"backup verify", "backup show"},
                     {"clusters undo", "undo"},
                     {"gc undo", "undo"},
                     {"orphans undo", "undo"}};

    for (size_t i = 0; i < HF_COUNT_OF(spellings); i++) {
        if (strcmp(spellings[i].old, command->name) == 0)
            return spellings[i].current;
    }
    return NULL;
}

size_t hf_cli_commands_of_word(const char *word, const struct hf_cli_command **out, size_t max)
{
    size_t count = 0;

    for (const struct hf_cli_command *const *row = hf_cli_commands; *row != NULL; row++) {
        const char *own = hf_cli_command_word(*row);
        if (own == NULL || strcmp(own, word) != 0 || hf_cli_replacement(*row) != NULL)
            continue;
        if (count < max)
            out[count] = *row;
        count++;
    }
    return count;
}
