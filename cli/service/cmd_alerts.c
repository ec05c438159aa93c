/* `holdfast alerts`: what is wrong now, and a test message through each channel
 * (docs/alerts.md).
 *
 *   $ holdfast alerts test --channel slack
 *   CHANNEL   SENT   TOOK     ERROR
 *   slack     yes    412 ms   - */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"

#include <string.h>

/* The daemon answers a test when every channel has been tried, for
 * alerts.timeout at most, which is limited to two minutes. */
enum { TEST_MS_MIN = 150 * 1000 };

/* "namespace/cluster job", or "-" for an alert about the installation itself. */
static const char *cluster_cell(const json_t *alert, char *out)
{
    const char *ns = hf_cli_text(alert, "namespace", "");
    const char *cluster = hf_cli_text(alert, "cluster", "");
    const char *job = hf_cli_text(alert, "job", "");

    if (ns[0] == '\0')
        return "-";
    snprintf(out, HF_CLI_CELL_SIZE, "%s%s%s%s%s", ns, cluster[0] != '\0' ? "/" : "", cluster,
             job[0] != '\0' ? " " : "", job);
    return out;
}

static const char *state_cell(const json_t *alert, char *out)
{
    (void)out;
    return json_is_true(json_object_get(alert, "silenced")) ? "silenced"
                                                            : hf_cli_text(alert, "state", "-");
}

/* The number of channels that have taken the alert. */
static const char *told_cell(const json_t *alert, char *out)
{
    return hf_cli_number((json_int_t)json_array_size(json_object_get(alert, "told")), out);
}

static const struct hf_cli_list alert_list = {
    .name = {.key = "rule"},
    .spare = "TOLD TO,STATE",
    .columns = {{"SEVERITY", .key = "severity"},
                {"STATE", .cell = state_cell},
                {"SINCE", .key = "since_ms", HF_CLI_WHEN},
                {"RULE", .key = "rule"},
                {"CLUSTER", .cell = cluster_cell},
                {"TOLD TO", .cell = told_cell},
                {"TEXT", .key = "text"}},
};

/* A standby knows only what is about itself. When one answers, the leader that
 * it names is asked; without a leader the standby's answer is better than none,
 * and a note says so. */
static enum hf_status alerts_ask(struct hf_cli *cli, json_t **out, struct hf_error *err)
{
    json_auto_t *status = NULL;
    json_t *of_leader = NULL;
    char url[512];
    struct hf_error ignored;

    if (hf_cli_get(cli, "/v1/alerts", out, err) != HF_OK)
        return err->status;
    if (json_is_true(json_object_get(*out, "leads")) || cli->endpoint_count == 0)
        return HF_OK;
    if (hf_cli_get(cli, "/v1/status", &status, &ignored) == HF_OK) {
        const char *leader = hf_cli_text(status, "leader", "");
        if (leader[0] != '\0') {
            hf_cli_leader_url(cli->endpoints[0], leader, url, sizeof url);
            if (hf_cli_get_from(cli, url, "/v1/alerts", &of_leader, &ignored) == HF_OK) {
                json_decref(*out);
                *out = of_leader;
            }
        }
    }
    if (of_leader == NULL)
        hf_cli_print(stderr, "holdfast: no leader answers; this is what replica %s has\n",
                     hf_cli_text(*out, "replica", "-"));
    return HF_OK;
}

static int alerts_list(struct hf_cli *cli)
{
    struct hf_error err;
    json_t *answer;

    if (alerts_ask(cli, &answer, &err) != HF_OK)
        return hf_cli_fail(&err);
    size_t count = json_array_size(json_object_get(answer, "alerts"));
    return hf_cli_list_print(cli, &alert_list, answer, "alerts",
                             count > 0 ? "no alerts that -l asks for (%zu looked at)" : "no alerts",
                             count);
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

    if (channel != NULL) {
        if (!hf_cli_segment(channel, segment, sizeof segment))
            return hf_cli_refuse(HF_INVALID, "--channel: the name is too long");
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

int hf_cmd_alerts(struct hf_cli *cli)
{
    if (cli->arg_count == 0 || strcmp(cli->args[0], "list") == 0)
        return alerts_list(cli);
    if (strcmp(cli->args[0], "test") == 0)
        return channels_test(cli);
    return hf_cli_refuse(HF_INVALID, "'alerts %s': there are alerts list and test", cli->args[0]);
}

const struct hf_cli_command hf_command_alerts = {
    .name = "alerts",
    .args = "[list|test]",
    .summary = "lists present alerts, or sends a test message through every configured channel",
    .run = hf_cmd_alerts,
    .options = HF_CLI_DAEMON "namespace all-namespaces no-headers yes channel selector watch",
    .outputs = "wide json name",
    .examples = {{"alerts", "what is wrong now"},
                 {"alerts test --channel slack", "sends a message there"}},
};
