/* `holdfast alerts test` (docs/operations/alerts.md). */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/common/table.h"

#include <strings.h>

/* The daemon answers a test when every channel has been tried, for
 * alerts.timeout at most, which is limited to two minutes. */
enum { TEST_MS_MIN = 150 * 1000 };

/* Lists the configured channels that would get a message. */
static int dry_run(struct hf_cli *cli)
{
    static const struct hf_cli_list list = {.name = {.key = "channel"},
                                            .columns = {{"CHANNEL", .key = "channel"}}};
    const char *wanted = cli->opt.channel;
    json_auto_t *answer = NULL;
    json_auto_t *channels = json_array();
    struct hf_error err;
    const json_t *channel;
    size_t i;

    if (hf_cli_get(cli, "/v1/alerts", &answer, &err) != HF_OK)
        return hf_cli_fail(&err);
    json_array_foreach(json_object_get(answer, "channels"), i, channel)
    {
        const char *name = hf_cli_text(channel, "channel", "");
        if (wanted == NULL || strcasecmp(name, wanted) == 0)
            json_array_append_new(channels, json_pack("{s:s}", "channel", name));
    }
    const struct hf_cli_change change = {.action = "Send a test notification",
                                         .count = json_array_size(channels),
                                         .unit = "channel",
                                         .scope = cli->answered};
    if (change.count == 0)
        return hf_cli_refuse(HF_NOT_FOUND,
                             "%s configured in the daemon's alerts.* (docs/operations/alerts.md)",
                             wanted != NULL ? "this channel is not" : "no channel is");
    int code = hf_cli_list_end(cli, hf_cli_list_table(cli, &list, channels),
                               json_pack("{s:b, s:O}", "dry_run", true, "channels", channels));
    return code != 0 ? code : hf_cli_dry_run(cli, &change);
}

/* Sends a real message, so it takes as long as the slowest channel. Exit code 8
 * when one of them failed. */
static int channels_test(struct hf_cli *cli)
{
    static const char *const headers[] = {"CHANNEL", "SENT", "TOOK", "ERROR"};
    const char *channel = cli->opt.channel;
    char path[128] = "/v1/alerts/test";
    char segment[64];
    struct hf_error err;
    json_t *answer;
    const json_t *tried;
    size_t i;

    if (cli->opt.dry_run)
        return dry_run(cli);
    if (channel != NULL) {
        if (!hf_cli_segment(channel, segment, sizeof segment))
            return hf_cli_refuse(HF_INVALID, "--channel: the name is empty or too long");
        snprintf(path, sizeof path, "/v1/alerts/test?channel=%s", segment);
    }
    if (cli->timeout_ms < TEST_MS_MIN)
        cli->timeout_ms = TEST_MS_MIN;
    const struct hf_cli_request request = {.method = "POST", .path = path};
    if (hf_cli_send(cli, &request, &answer, &err) != HF_OK)
        return hf_cli_fail(&err);
    struct hf_cli_table *table = hf_cli_table_new(headers, HF_COUNT_OF(headers));
    json_array_foreach(json_object_get(answer, "channels"), i, tried)
    {
        bool sent = json_is_true(json_object_get(tried, "sent"));
        char took[48];
        if (cli->output == HF_CLI_NAME && sent)
            hf_cli_print(cli->out, "%s\n", hf_cli_text(tried, "channel", "-"));
        snprintf(took, sizeof took, "%" JSON_INTEGER_FORMAT " ms", hf_json_int(tried, "took_ms"));
        const char *error = hf_cli_text(tried, "error", "");
        const char *cells[] = {hf_cli_text(tried, "channel", "-"), sent ? "yes" : "no", took,
                               error[0] != '\0' ? error : "-"};
        hf_cli_table_row(table, cells);
    }
    bool all = hf_json_int(answer, "failed") == 0;
    int code = hf_cli_list_end(cli, table, answer);
    return code != 0 || all ? code : hf_status_exit(HF_UNAVAILABLE);
}

const struct hf_cli_command hf_command_alerts_test = {
    .name = "alerts test",
    .summary = "Send a test notification through each configured channel",
    .description =
        "The daemon sends the notifications. The command waits for the slowest channel, so "
        "--timeout is raised to at least 150 seconds.",
    .run = channels_test,
    .options = HF_CLI_DAEMON "no-headers channel",
    .outputs = "json name",
    .changes = true,
    .examples = {{"alerts test --channel slack", "Test one channel"},
                 {"alerts test --dry-run", "List the configured channels"}},
    .exits = {{4, "no matching channel is configured"},
              {8, "a channel failed, or the daemon is unavailable"}},
};
