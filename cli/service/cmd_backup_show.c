/* `holdfast backup show`. */
#include "cli/common/command.h"
#include "cli/common/output.h"
#include "cli/service/backup_contents.h"

#include <inttypes.h>

static int backup_show(struct hf_cli *cli)
{
    struct hf_backup_file backup;
    struct hf_error err = {0};
    char taken[HF_BACKUP_DATE_SIZE];
    char bytes[32];
    char age[32];
    FILE *file;
    int code = 0;

    if (hf_backup_open(cli->args[0], &file, &backup, &err) != HF_OK) {
        code = hf_cli_fail(&err);
    } else if (cli->output == HF_CLI_JSON) {
        code = hf_cli_end_json(cli, hf_backup_json(cli->args[0], &backup));
    } else {
        static const char *const names[] = {"clusters", "jobs", "checkpoints", "trash"};
        const struct hf_backup_counts *counts = &backup.counts;
        const uint64_t numbers[] = {counts->clusters, counts->jobs, counts->checkpoints,
                                    counts->trash};
        hf_cli_print(cli->out,
                     "intact       yes, %s\n"
                     "taken        %s, %s ago, by version %s\n",
                     hf_cli_bytes((json_int_t)backup.bytes, bytes),
                     hf_backup_date(backup.taken_ms, taken),
                     hf_cli_age((json_int_t)backup.taken_ms, age), backup.by);
        for (size_t i = 0; i < HF_COUNT_OF(names); i++)
            hf_cli_print(cli->out, "%-12s %" PRIu64 "\n", names[i], numbers[i]);
        hf_cli_print(cli->out, "znodes       %" PRIu64 "\n", counts->nodes);
    }
    if (code == 0)
        hf_backup_warn_unusable(&backup);
    if (file != NULL)
        fclose(file);
    hf_backup_file_release(&backup);
    return code;
}

const struct hf_cli_command hf_command_backup_show = {
    .name = "backup show",
    .args = "FILE",
    .summary = "Verify a backup and show its contents",
    .run = backup_show,
    .outputs = "json",
    .examples = {{"backup show orders.backup", "Check that a backup is intact"}},
    .exits = {{4, "the file does not exist"}, {10, "the backup is incomplete or corrupt"}},
};

const struct hf_cli_command hf_command_backup_verify = {
    .name = "backup verify",
    .args = "FILE",
    .summary = "Alias of `backup show`",
    .run = backup_show,
    .outputs = "json",
    .examples = {{"backup verify orders.backup", "Check that a backup is intact"}},
    .exits = {{4, "the file does not exist"}, {10, "the backup is incomplete or corrupt"}},
};
