/* `holdfast store copy` (docs/operations/README.md, "Moving the store"). */
#include "backends/tools/store_copy.h"
#include "base/memory.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"

#include <inttypes.h>

/* Progress for people; true: the copy goes on. */
static bool print_progress(void *arg, const struct hf_store_copy *copy)
{
    hf_cli_progress(arg, copy->copied + copy->there, copy->all);
    return true;
}

static int print_copied(struct hf_cli *cli, const struct hf_store_copy *copy)
{
    char bytes[32];

    if (cli->output == HF_CLI_JSON)
        return hf_cli_end_json(
            cli, json_pack("{s:s, s:s, s:I, s:I, s:I, s:I, s:o*}", "from", copy->from->store, "to",
                           copy->to->store, "objects", (json_int_t)copy->all, "copied",
                           (json_int_t)copy->copied, "copied_bytes", (json_int_t)copy->copied_bytes,
                           "already_there", (json_int_t)copy->there, "dry_run",
                           cli->opt.dry_run ? json_true() : NULL));
    hf_cli_print(cli->out,
                 "%" PRIu64 " object(s) (%s) copied and verified, %" PRIu64
                 " already present: %s is now a copy of %s\n",
                 copy->copied, hf_cli_bytes((json_int_t)copy->copied_bytes, bytes), copy->there,
                 copy->to->store, copy->from->store);
    return 0;
}

static int run_copy(struct hf_cli *cli)
{
    struct hf_cli_progress progress = {.what = "copying"};
    hf_auto_free struct hf_config *from = NULL;
    hf_auto_free struct hf_config *to = NULL;
    struct hf_error err = {0};
    char action[300];
    int code;

    if (cli->opt.flink_conf != NULL && cli->opt.config != NULL && cli->opt.to_config != NULL &&
        hf_cli_unused(cli, &err, "--flink-conf together with --config and --to-config") != HF_OK)
        return hf_cli_fail(&err);
    if (hf_cli_store_settings(cli, cli->opt.config, cli->opt.from, "--config FILE or --from URL",
                              &from, &err) != HF_OK ||
        hf_cli_store_settings(cli, cli->opt.to_config, cli->opt.to, "--to-config FILE or --to URL",
                              &to, &err) != HF_OK)
        return hf_cli_fail(&err);
    struct hf_store_copy copy = {.from = from, .to = to, .go_on = print_progress, .arg = &progress};
    if (hf_store_copy_plan(&copy, cli->opt.dry_run, &err) != HF_OK)
        return hf_cli_fail(&err);
    snprintf(action, sizeof action, "Copy to %.250s", to->store);
    const struct hf_cli_change change = {.action = action,
                                         .count = copy.copied,
                                         .unit = "object",
                                         .bytes = copy.copied_bytes,
                                         .scope = from->store,
                                         .warnings = {"no daemon may run on either store"}};
    if (!hf_cli_confirm(cli, &change, &code))
        return code == 0 && cli->output == HF_CLI_JSON ? print_copied(cli, &copy) : code;
    enum hf_status status = hf_store_copy(&copy, &err);
    hf_cli_progress_end(&progress);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    code = print_copied(cli, &copy);
    if (cli->opt.to_config != NULL)
        hf_cli_tell_owner(to);
    return code;
}

const struct hf_cli_command hf_command_store_copy = {
    .name = "store copy",
    .summary = "Copy a stopped metadata store to another store of any type",
    .description =
        "Stop all daemons on both stores first: a directory store is locked while in use, but a "
        "bucket has no lock. Every object is read back and compared. After an interruption, run "
        "the same command again to resume.",
    .run = run_copy,
    .options = "quiet config from to-config to",
    .outputs = "json",
    .changes = true,
    .confirms = true,
    .rules = {{"quiet", .help = "do not print the summary before the copy"},
              {"config", .help = "holdfastd configuration file of the source store"},
              {"from", .value = "URL", .help = "the source store; overrides `store` of --config"},
              {"to", .value = "URL", .help = "the target store; overrides `store` of --to-config"}},
    .examples = {{"store copy --config /etc/holdfast/holdfastd.yaml --to-config new.yaml",
                  "Move a store"},
                 {"store copy --from file:///var/lib/holdfast --to file:///mnt/copy --dry-run",
                  "Check both stores and count the objects"}},
    .exits = {{4, "the source is not a Holdfast store"},
              {5, "a store is in use, the target contains other data, or its puts are not atomic"},
              {8, "a store is unavailable"},
              {10, "an object was read back with different content"}},
};
