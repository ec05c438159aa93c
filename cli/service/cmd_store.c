/* `holdfast store copy`: all objects of a store into another one, of any kind,
 * to move it, back it up or bring it back (docs/operations.md, "Moving the
 * store").
 *
 *   $ holdfast store copy --config holdfastd.yaml --to file:///backup/2026-11-21
 *   3013 object(s) (204.0 MiB) copied and read back, 0 were there already: …
 *
 * No daemon may run on either store: the copy would be of no single moment. A
 * folder is locked meanwhile; a bucket cannot be. The store's mark is copied
 * last, so that no daemon starts on half a copy, and the same command goes on
 * after an interruption (backends/tools/store_copy.h). */
#include "backends/tools/store_copy.h"
#include "base/memory.h"
#include "cli/common/command.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/verbs.h"

#include <inttypes.h>
#include <string.h>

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
            cli, json_pack("{s:s, s:s, s:I, s:I, s:I, s:I}", "from", copy->from->store, "to",
                           copy->to->store, "objects", (json_int_t)copy->all, "copied",
                           (json_int_t)copy->copied, "copied_bytes", (json_int_t)copy->copied_bytes,
                           "already_there", (json_int_t)copy->there));
    hf_cli_print(cli->out,
                 "%" PRIu64 " object(s) (%s) copied and read back, %" PRIu64
                 " were there already: %s is the same store as %s\n",
                 copy->copied, hf_cli_bytes((json_int_t)copy->copied_bytes, bytes), copy->there,
                 copy->to->store, copy->from->store);
    return 0;
}

int hf_cmd_store(struct hf_cli *cli)
{
    struct hf_cli_progress progress = {.what = "copying"};
    struct hf_store_copy copy = {.go_on = print_progress, .arg = &progress};
    hf_auto_free struct hf_config *from = NULL;
    hf_auto_free struct hf_config *to = NULL;
    struct hf_error err = {0};

    if (strcmp(cli->args[0], "copy") != 0)
        return hf_cli_refuse(HF_INVALID, "'store %s': there is store copy", cli->args[0]);
    if (hf_cli_store_settings(cli->opt.config, cli->opt.from, "--config FILE or --from URL", &from,
                              &err) != HF_OK ||
        hf_cli_store_settings(cli->opt.to_config, cli->opt.to, "--to-config FILE or --to URL", &to,
                              &err) != HF_OK)
        return hf_cli_fail(&err);
    if (!hf_cli_ask(cli, "Copy %.150s to %.150s? No daemon may run on either of them.", from->store,
                    to->store))
        return hf_status_exit(HF_INVALID);
    copy.from = from;
    copy.to = to;
    enum hf_status status = hf_store_copy(&copy, &err);
    hf_cli_progress_end(&progress);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    int code = print_copied(cli, &copy);
    if (cli->opt.to_config != NULL)
        hf_cli_tell_owner(to);
    return code;
}

const struct hf_cli_command hf_command_store = {
    .name = "store",
    .args = "copy",
    .summary = "copies a stopped store into another one of any kind, to move it",
    .run = hf_cmd_store,
    .options = HF_CLI_DAEMON "namespace all-namespaces no-headers yes config from to-config to",
    .outputs = "wide json name",
    .examples = {{"store copy --config /etc/holdfast/holdfastd.yaml --to-config new.yaml",
                  "moves a stopped store"}},
};
