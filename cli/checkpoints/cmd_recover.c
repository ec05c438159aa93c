/* `holdfast recover`: the newest restorable state of one job, with an offer to put missing files back. */
#include "base/uri.h"
#include "cli/checkpoints/restore_output.h"
#include "cli/checkpoints/restore_search.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "maintenance/inventory/missing_files.h"

static bool is_set(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

static bool is_text(const struct hf_cli *cli)
{
    return cli->output != HF_CLI_JSON && cli->output != HF_CLI_NAME;
}

static int print(struct hf_cli *cli, const struct hf_restore_result *result)
{
    if (cli->output != HF_CLI_JSON)
        hf_restore_print(cli, result->answer);
    const int code = cli->output == HF_CLI_JSON ? hf_cli_print_json(cli, result->answer) : 0;
    return code != 0 ? code : hf_status_exit(result->status);
}

/* A script is not asked if the mirror already has the same state. */
static bool offers_files(const struct hf_cli *cli, const struct hf_restore_result *result)
{
    return result->put_back != NULL && (is_text(cli) || cli->opt.yes || result->status != HF_OK);
}

static bool confirm(struct hf_cli *cli, const struct hf_restore_result *result, int *out_code)
{
    const json_t *offer = json_object_get(result->answer, "put_back");
    const struct hf_cli_change change = {.action = "Put back",
                                         .count = (uint64_t)hf_json_int(offer, "files"),
                                         .unit = "file",
                                         .bytes = (uint64_t)hf_json_int(offer, "bytes"),
                                         .scope = hf_json_text(offer, "path")};

    if (is_text(cli))
        hf_restore_print(cli, result->answer);
    if (hf_cli_confirm(cli, &change, out_code))
        return true;
    const int code = !is_text(cli) ? print(cli, result) : 0;
    /* With -q, exit code 0 promises a path. */
    if (*out_code == 0 && cli->output == HF_CLI_NAME)
        *out_code = code;
    return false;
}

static bool has_remote_trash(const struct hf_restore_result *result)
{
    const json_t *file;
    size_t i;

    json_array_foreach(json_object_get(result->put_back, "files"), i, file)
    {
        if (hf_uri_is_remote(hf_json_text(file, "directory")))
            return true;
    }
    return false;
}

/* Searches again, so that the answer is the verifier's. */
static int put_back(struct hf_cli *cli, struct hf_restore_access *access,
                    const struct hf_restore_result *before)
{
    json_t *offer = json_object_get(before->answer, "put_back");
    char state_dir[HF_GC_FILES_PATH_MAX] = "";
    struct hf_restore_result after = {0};
    struct hf_error err = {0};

    if ((hf_cli_state_dir(cli, state_dir, &err) != HF_OK && has_remote_trash(before)) ||
        hf_missing_files_put_back(before->put_back, &access->places, &access->mirrors, state_dir,
                                  &err) != HF_OK)
        return hf_cli_fail(&err);
    if (is_text(cli))
        hf_cli_print(cli->out, "\n%lld file(s) put back\n", (long long)hf_json_int(offer, "files"));
    int code = hf_restore_search(cli, access, &after, &err) == HF_OK
                   ? 0
                   : hf_restore_refuse(cli, after.answer, &err);
    const bool is_healed = is_set(offer, "heals_job") && after.status == HF_OK &&
                           json_array_size(json_object_get(after.answer, "skipped")) == 0;
    json_object_set(after.answer, "files_put_back", json_object_get(offer, "files"));
    if (code == 0 && is_healed && is_text(cli))
        hf_cli_print(cli->out,
                     "%s is restorable again. The job recovers at its next restart, or with the "
                     "cluster's next JobManager; do not resubmit it\n",
                     hf_json_text(after.answer, "path"));
    else if (code == 0)
        code = print(cli, &after);
    hf_restore_result_release(&after);
    return code;
}

static int run_recover(struct hf_cli *cli)
{
    struct hf_restore_access access = {0};
    struct hf_restore_result result = {0};
    struct hf_error err = {0};
    int code = 0;

    if (hf_restore_access_open(cli, &access, &err) != HF_OK ||
        hf_restore_search(cli, &access, &result, &err) != HF_OK)
        code = hf_restore_refuse(cli, result.answer, &err);
    else if (!offers_files(cli, &result))
        code = print(cli, &result);
    else if (confirm(cli, &result, &code))
        code = put_back(cli, &access, &result);
    hf_restore_result_release(&result);
    hf_restore_access_close(&access);
    return code;
}

const struct hf_cli_command hf_command_recover = {
    .name = "recover",
    .args = "NAME|CLUSTER|DIR [JOB]",
    .summary = "Find a job's newest restorable state, and put missing files back",
    .description =
        "NAME is a job's name or ID, or the name of its cluster or FlinkDeployment. After CLUSTER "
        "or DIR, JOB is a name or an ID. The command verifies the checkpoints and savepoints of "
        "all "
        "runs of the job, also in the trash and the mirror. If those have the missing files of a "
        "newer checkpoint, it offers to put them back. Otherwise it prints the command that starts "
        "the job. With -q it prints one path, and only if the exit code is 0. DIR is a checkpoint "
        "directory or a mirror, and needs no daemon.",
    .run = run_recover,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE
    "holdfast file namespace all-namespaces config to-config folder storage older-than "
    "state-dir",
    .outputs = "json name",
    .changes = true,
    .confirms = true,
    .has_ha_source = true,
    .rules = {HF_CLI_HA_SOURCE_RULES,
              {"folder", .help = "a further directory with checkpoints, savepoints or a mirror"},
              {"storage", .help = "a storage root to search, as in a context (repeatable)"},
              {"to-config",
               .help = "holdfastd configuration file with the mirror's storage settings, if they "
                       "differ"},
              {"older-than",
               .help =
                   "if DIR is a mirror, choose the newest restore point that is older than this"}},
    .examples = {{"recover orders", "Show the newest state of the job, however it ended"},
                 {"recover orders -q", "Print only the path, for `flink run -s`"},
                 {"recover flink/orders --kubernetes",
                  "Print the patch that restores a FlinkDeployment"},
                 {"recover s3://bucket/checkpoints/orders",
                  "Search an application's directory, without a daemon"}},
    .exits = {{4, "no job matches, or the job has no checkpoint"},
              {5, "unrelated jobs match, or another run holds the lock of the trash"},
              {8, "state that may be newer was not checked"},
              {10, "the job has checkpoints, but none is restorable"}},
};
