#include "cli/ha/undo_owners.h"

#include "base/shell_word.h"
#include "cli/common/command.h"
#include "cli/common/follow_up.h"
#include "cli/common/output.h"
#include "maintenance/storage/lockouts.h"

#include <string.h>

bool hf_cli_is_undo(const struct hf_cli *cli)
{
    return cli->opt.undo || strcmp(cli->command->name, "recover") == 0 ||
           (hf_cli_has_word(cli->command->name, "undo") && cli->command->changes);
}

static void print_remedy(const char *uri, const json_t *entry)
{
    hf_auto_buf struct hf_buf line = HF_BUF((size_t)4 * HF_GC_FILES_PATH_MAX);

    hf_buf_append_string(&line, uri[0] == '/' ? "chown -R" : "hdfs dfs -chown -R");
    if (uri[0] == '/')
        hf_cli_option_add(&line, "from", hf_cli_text(entry, "now", ""));
    hf_shell_word_add(&line, hf_cli_text(entry, "owner", ""));
    hf_shell_word_add(&line, uri);
    if (hf_buf_append_u8(&line, 0))
        hf_cli_print(stderr, "  %s\n", (const char *)line.data);
}

int hf_cli_undo_with_owners(struct hf_cli *cli)
{
    static const struct {
        enum hf_status status;
        const char *effect;
    } outcomes[] = {
        [HF_LOCKOUT_NONE] = {HF_OK, "The original owners still have access"},
        [HF_LOCKOUT_POSSIBLE] = {HF_UNAVAILABLE,
                                 "Flink's user is locked out unless it is in the group of the "
                                 "files, which was not checked because this host does not know it"},
        [HF_LOCKOUT_CERTAIN] = {HF_CONFLICT, "Flink's user is locked out"},
    };
    json_auto_t *entries = NULL;
    const char *uri;
    json_t *entry;

    hf_lockouts_begin();
    const int code = cli->command->run(cli);
    const enum hf_lockout worst = hf_lockouts_end(&entries);
    if (json_object_size(entries) == 0)
        return code;
    fflush(cli->out);
    hf_cli_print(stderr,
                 "holdfast: %sthe owners were not restored, because only a superuser can set them. "
                 "%s. To restore the owners, run as the superuser:\n",
                 worst == HF_LOCKOUT_NONE ? "warning: " : "", outcomes[worst].effect);
    json_object_foreach(entries, uri, entry) print_remedy(uri, entry);
    return code != 0 ? code : hf_status_exit(outcomes[worst].status);
}
