/* `holdfast backup` and `holdfast restore`: an installation as one file, taken
 * while it runs (docs/guides/back-up-and-restore.md).
 *
 *   $ holdfast backup /var/backups/holdfast/ --keep 14
 *   /var/backups/holdfast/holdfast-20261223T193400Z.backup: 1.2 MiB */
#include "backends/tools/store_restore.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/common/command.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/verbs.h"
#include "cli/service/backup_fetch.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

enum { WHEN_SIZE = 32 };

/* "2026-12-23 19:34:00 UTC" */
static const char *date_text(uint64_t ms, char out[WHEN_SIZE])
{
    return hf_date_text(ms, "%Y-%m-%d %H:%M:%S UTC", out, WHEN_SIZE);
}

/* A path may have any bytes, JSON has UTF-8 only. */
static json_t *path_json(const char *path)
{
    char text[3 * PATH_MAX];
    json_t *as_it_is = json_string(path);

    return as_it_is != NULL ? as_it_is : json_string(hf_text_show(path, text, sizeof text));
}

/* ---------------------------------------------------------------------------- backup */

static enum hf_status keep_parse(const struct hf_cli *cli, const struct hf_backup_target *target,
                                 uint64_t *out_keep, struct hf_error *err)
{
    *out_keep = cli->opt.keep.value;
    if (!cli->opt.keep.given)
        return HF_OK;
    if (*out_keep == 0)
        return hf_error_set(err, HF_INVALID, "--keep must be at least 1");
    if (!target->in_folder)
        return hf_error_set(err, HF_INVALID,
                            "--keep needs a folder to keep them in, and '%.300s' is none",
                            target->path);
    return HF_OK;
}

/* Nothing but the backup goes to the standard output then. */
static int tell_taken(struct hf_cli *cli, const struct hf_backup_target *target)
{
    const struct hf_backup_reader *got = &target->reader;
    char bytes[32];

    if (got->lost > 0)
        hf_cli_print(stderr,
                     "holdfast: the store has lost %" PRIu64
                     " job graph(s), which the backup has not either; the daemon's log names "
                     "them\n",
                     got->lost);
    if (strcmp(target->path, "-") == 0)
        return 0;
    if (cli->output == HF_CLI_JSON)
        return hf_cli_end_json(
            cli, json_pack("{s:o, s:I, s:I, s:I}", "file", path_json(target->path), "bytes",
                           (json_int_t)got->offset, "taken_ms", (json_int_t)got->taken_ms, "lost",
                           (json_int_t)got->lost));
    if (cli->output == HF_CLI_NAME)
        hf_cli_print(cli->out, "%s\n", target->path);
    else
        hf_cli_print(cli->out, "%s: %s\n", target->path,
                     hf_cli_bytes((json_int_t)got->offset, bytes));
    return 0;
}

static int backup_take(struct hf_cli *cli)
{
    struct hf_backup_target target;
    struct hf_error err = {0};
    uint64_t keep = 0;

    if (strcmp(cli->args[0], "-") == 0 && isatty(STDOUT_FILENO))
        return hf_cli_refuse(HF_INVALID, "a backup is no text: send it to a file or a program");
    enum hf_status status = hf_backup_target_open(&target, cli->args[0], cli->opt.overwrite, &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    status = keep_parse(cli, &target, &keep, &err);
    if (status == HF_OK)
        status = hf_backup_fetch(cli, &target, &err);
    status = hf_backup_target_close(&target, status, &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    /* The backup counts, whatever becomes of the old ones. */
    if (keep > 0 && hf_backup_target_tidy(&target, keep, &err) != HF_OK)
        hf_cli_fail(&err);
    return tell_taken(cli, &target);
}

/* ---------------------------------------------------------------------------- show */

static enum hf_status backup_read(const char *path, FILE **out_file, struct hf_backup_file *out,
                                  struct hf_error *err)
{
    *out = (struct hf_backup_file){0};
    *out_file = fopen(path, "re");
    if (*out_file == NULL)
        return hf_error_set(err, errno == ENOENT ? HF_NOT_FOUND : HF_UNAVAILABLE, "%.300s: %s",
                            path, strerror(errno));
    enum hf_status status = hf_backup_file_read(*out_file, out, err);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "%.300s", path);
}

static json_t *backup_json(const char *path, const struct hf_backup_file *b)
{
    const struct hf_backup_counts *counts = &b->counts;
    char id[2 * HF_ID_SIZE + 1];

    hf_hex_encode(b->head.store_id.bytes, HF_ID_SIZE, id);
    return json_pack("{s:o, s:I, s:I, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "file",
                     path_json(path), "bytes", (json_int_t)b->bytes, "taken_ms",
                     (json_int_t)b->taken_ms, "version", b->by, "store_id", id, "epoch",
                     (json_int_t)b->head.at.epoch, "revision", (json_int_t)b->head.revision,
                     "clusters", (json_int_t)counts->clusters, "jobs", (json_int_t)counts->jobs,
                     "checkpoints", (json_int_t)counts->checkpoints, "trash",
                     (json_int_t)counts->trash, "nodes", (json_int_t)counts->nodes, "unusable",
                     (json_int_t)b->unusable);
}

static void tell_unusable(const struct hf_backup_file *b)
{
    if (b->unusable > 0)
        hf_cli_print(stderr,
                     "holdfast: %" PRIu64
                     " job graph(s) were lost or damaged in the store before "
                     "the backup, for example %s\n",
                     b->unusable, b->example);
}

static int backup_show(struct hf_cli *cli)
{
    struct hf_backup_file backup;
    struct hf_error err = {0};
    char taken[WHEN_SIZE];
    char bytes[32];
    char age[32];
    FILE *file;
    int code = 0;

    if (backup_read(cli->args[1], &file, &backup, &err) != HF_OK) {
        code = hf_cli_fail(&err);
    } else if (cli->output == HF_CLI_JSON) {
        code = hf_cli_end_json(cli, backup_json(cli->args[1], &backup));
    } else {
        static const char *const names[] = {"clusters", "jobs", "checkpoints", "trash"};
        const struct hf_backup_counts *counts = &backup.counts;
        const uint64_t numbers[] = {counts->clusters, counts->jobs, counts->checkpoints,
                                    counts->trash};
        hf_cli_print(cli->out,
                     "whole        yes, %s\n"
                     "taken        %s, %s ago, by version %s\n",
                     hf_cli_bytes((json_int_t)backup.bytes, bytes),
                     date_text(backup.taken_ms, taken),
                     hf_cli_age((json_int_t)backup.taken_ms, age), backup.by);
        for (size_t i = 0; i < HF_COUNT_OF(names); i++)
            hf_cli_print(cli->out, "%-12s %" PRIu64 "\n", names[i], numbers[i]);
        hf_cli_print(cli->out, "nodes        %" PRIu64 " of ZooKeeper's clients\n", counts->nodes);
    }
    if (code == 0)
        tell_unusable(&backup);
    if (file != NULL)
        fclose(file);
    hf_backup_file_release(&backup);
    return code;
}

int hf_cmd_backup(struct hf_cli *cli)
{
    bool shows = strcmp(cli->args[0], "show") == 0 || strcmp(cli->args[0], "verify") == 0;

    if (shows != (cli->arg_count == 2))
        return hf_cli_refuse(HF_INVALID,
                             "say `backup FILE` to take one, or `backup show FILE` to look at one");
    if (shows)
        return backup_show(cli);
    return backup_take(cli);
}

/* ---------------------------------------------------------------------------- restore */

static void print_progress(void *arg, uint64_t done, uint64_t of)
{
    hf_cli_progress(arg, done, of);
}

static int tell_restored(struct hf_cli *cli, const struct hf_config *to,
                         const struct hf_backup_file *backup)
{
    const struct hf_backup_counts *counts = &backup->counts;
    char taken[WHEN_SIZE];
    char age[32];

    tell_unusable(backup);
    if (cli->opt.to_config != NULL)
        hf_cli_tell_owner(to);
    if (cli->output == HF_CLI_JSON) {
        json_t *answer = backup_json(cli->args[0], backup);
        if (answer != NULL)
            json_object_set_new(answer, "store", json_string(to->store));
        return hf_cli_end_json(cli, answer);
    }
    hf_cli_print(cli->out,
                 "%s: %" PRIu64 " cluster(s), %" PRIu64 " job(s), %" PRIu64
                 " checkpoint(s), as they were %s ago (%s)\n",
                 to->store, counts->clusters, counts->jobs, counts->checkpoints,
                 hf_cli_age((json_int_t)backup->taken_ms, age), date_text(backup->taken_ms, taken));
    if (counts->nodes > 0)
        hf_cli_print(cli->out, "And %" PRIu64 " node(s) of ZooKeeper's clients.\n", counts->nodes);
    hf_cli_print(cli->out,
                 "Unknown to it is what came later: newer checkpoints, new jobs, and that a job "
                 "has ended.\nA JobManager that connects starts the jobs again as they are listed. "
                 "Before one does, look\nat them as docs/guides/back-up-and-restore.md says.\n");
    return 0;
}

int hf_cmd_restore(struct hf_cli *cli)
{
    struct hf_cli_progress progress = {.what = "writing"};
    struct hf_backup_file backup = {0};
    hf_auto_free struct hf_config *to = NULL;
    struct hf_error err = {0};
    FILE *file = NULL;

    enum hf_status status = hf_cli_store_settings(cli->opt.to_config, cli->opt.to,
                                                  "--to-config FILE or --to URL", &to, &err);
    if (status == HF_OK)
        status = backup_read(cli->args[0], &file, &backup, &err);
    if (status == HF_OK && fseek(file, 0, SEEK_SET) != 0)
        status = hf_error_set(&err, HF_INVALID,
                              "%.300s: a backup is read twice, so it has to be a "
                              "file",
                              cli->args[0]);
    if (status == HF_OK) {
        struct hf_store_restore restore = {
            .to = to, .backup = &backup, .file = file, .told = print_progress, .arg = &progress};
        status = hf_store_restore(&restore, &err);
        hf_cli_progress_end(&progress);
    }
    int code = status == HF_OK ? tell_restored(cli, to, &backup) : hf_cli_fail(&err);
    if (file != NULL)
        fclose(file);
    hf_backup_file_release(&backup);
    return code;
}

const struct hf_cli_command hf_command_backup = {
    .name = "backup",
    .args = "FILE|DIR|-|show [FILE]",
    .summary =
        "writes the whole state of a running installation into one file; `show` checks a backup "
        "and says what is in it",
    .run = hf_cmd_backup,
    .options = HF_CLI_DAEMON "namespace all-namespaces no-headers yes keep overwrite",
    .outputs = "wide json name",
    .examples = {{"backup /var/backups/holdfast --keep 14", "one more, beside the newest 13"},
                 {"backup show orders.backup", "what is in it, and whether it is whole"}},
};

const struct hf_cli_command hf_command_restore = {
    .name = "restore",
    .args = "FILE",
    .summary = "makes a new store of a backup; no daemon may run on it",
    .run = hf_cmd_restore,
    .options = HF_CLI_DAEMON "namespace all-namespaces no-headers yes to to-config",
    .outputs = "wide json name",
    .examples = {{"restore orders.backup --to-config /etc/holdfast/holdfastd.yaml",
                  "into the empty place that `store` names there"}},
};
