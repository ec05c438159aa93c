/* `holdfast restore` (docs/guides/back-up-and-restore.md). */
#include "backends/tools/store_restore.h"
#include "base/memory.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/service/backup_contents.h"
#include "cli/service/new_store.h"

#include <inttypes.h>

static void print_progress(void *arg, uint64_t done, uint64_t of)
{
    hf_cli_progress(arg, done, of);
}

static int print_json(struct hf_cli *cli, const struct hf_config *to,
                      const struct hf_backup_file *backup)
{
    json_t *answer = hf_backup_json(cli->args[0], backup);

    json_object_set_new(answer, "store", json_string(to->store));
    if (cli->opt.dry_run)
        json_object_set_new(answer, "dry_run", json_true());
    return hf_cli_end_json(cli, answer);
}

static int print_restored(struct hf_cli *cli, const struct hf_config *to,
                          const struct hf_backup_file *backup)
{
    const struct hf_backup_counts *counts = &backup->counts;
    char taken[HF_BACKUP_DATE_SIZE];
    char age[32];

    hf_backup_warn_unusable(backup);
    if (cli->opt.to_config != NULL)
        hf_cli_tell_owner(to);
    if (cli->output == HF_CLI_JSON)
        return print_json(cli, to, backup);
    hf_cli_print(cli->out,
                 "%s: restored %" PRIu64 " cluster(s), %" PRIu64 " job(s), %" PRIu64
                 " checkpoint(s) from a backup taken %s ago (%s)\n",
                 to->store, counts->clusters, counts->jobs, counts->checkpoints,
                 hf_cli_age((json_int_t)backup->taken_ms, age),
                 hf_backup_date(backup->taken_ms, taken));
    if (counts->nodes > 0)
        hf_cli_print(cli->out, "Also restored %" PRIu64 " znode(s).\n", counts->nodes);
    char original[2 * HF_ID_SIZE + 1];
    hf_hex_encode(backup->head.store_id.bytes, HF_ID_SIZE, original);
    hf_cli_print(cli->out,
                 "The store lacks all later changes: newer checkpoints, new jobs and job results.\n"
                 "A JobManager that connects restarts the listed jobs. Review the jobs first, as\n"
                 "described in docs/guides/back-up-and-restore.md.\n");
    hf_print_new_store_advice(cli, original);
    return 0;
}

static int print_plan(struct hf_cli *cli, const struct hf_config *to,
                      const struct hf_backup_file *backup)
{
    const struct hf_cli_change change = {.action = "Restore into a new store",
                                         .count = backup->counts.jobs,
                                         .unit = "job",
                                         .bytes = backup->bytes,
                                         .scope = to->store};

    hf_backup_warn_unusable(backup);
    int code = cli->output == HF_CLI_JSON ? print_json(cli, to, backup) : 0;
    return code != 0 ? code : hf_cli_dry_run(cli, &change);
}

static int run_restore(struct hf_cli *cli)
{
    struct hf_cli_progress progress = {.what = "writing"};
    struct hf_backup_file backup = {0};
    hf_auto_free struct hf_config *to = NULL;
    struct hf_error err = {0};
    FILE *file = NULL;

    enum hf_status status = hf_cli_store_settings(cli, cli->opt.to_config, cli->opt.to,
                                                  "--to-config FILE or --to URL", &to, &err);
    if (status == HF_OK)
        status = hf_backup_open(cli->args[0], &file, &backup, &err);
    if (status == HF_OK && fseek(file, 0, SEEK_SET) != 0)
        status = hf_error_set(&err, HF_INVALID,
                              "%.300s: the backup is read twice, so it must be a regular file",
                              cli->args[0]);
    if (status == HF_OK) {
        struct hf_store_restore restore = {.to = to,
                                           .backup = &backup,
                                           .file = file,
                                           .told = print_progress,
                                           .arg = &progress,
                                           .dry_run = cli->opt.dry_run};
        status = hf_store_restore(&restore, &err);
        hf_cli_progress_end(&progress);
    }
    int code = status != HF_OK    ? hf_cli_fail(&err)
               : cli->opt.dry_run ? print_plan(cli, to, &backup)
                                  : print_restored(cli, to, &backup);
    if (file != NULL)
        fclose(file);
    hf_backup_file_release(&backup);
    return code;
}

const struct hf_cli_command hf_command_restore = {
    .name = "restore",
    .args = "FILE",
    .summary = "Create a new metadata store from a backup",
    .description =
        "The target must be empty, and no daemon may run on it. After an interruption, run the "
        "same command again to resume.",
    .run = run_restore,
    .options = "to to-config",
    .outputs = "json",
    .changes = true,
    .rules = {{"flink-conf", .excludes = "to-config"},
              {"to", .value = "URL", .help = "the target store; overrides `store` of --to-config"}},
    .examples = {{"restore orders.backup --to-config /etc/holdfast/holdfastd.yaml",
                  "Restore into the daemon's configured store"},
                 {"restore orders.backup --to file:///var/lib/holdfast --dry-run",
                  "Check the backup and the target"}},
    .exits = {{4, "the file does not exist"},
              {5, "the target is in use or not empty"},
              {8, "the target is unavailable or full"},
              {10, "the backup is incomplete or corrupt"}},
};
