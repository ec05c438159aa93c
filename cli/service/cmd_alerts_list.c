/* `holdfast alerts list` (docs/operations/alerts.md). */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/service/alert_table.h"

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
    if (hf_cli_get(cli, "/v1/status", &status, &ignored) == HF_OK &&
        hf_cli_leader_take(cli, cli->endpoints[0], status, url, sizeof url) &&
        hf_cli_get_from(cli, url, "/v1/alerts", &of_leader, &ignored) == HF_OK) {
        json_decref(*out);
        *out = of_leader;
    }
    if (of_leader == NULL)
        hf_cli_print(stderr,
                     "holdfast: the leader is unreachable; these are the alerts of replica %s\n",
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
    return hf_cli_list_print(cli, &hf_cli_alert_list, answer, "alerts",
                             count > 0 ? "no alerts match -l (%zu checked)" : "no alerts", count);
}

const struct hf_cli_command hf_command_alerts_list = {
    .name = "alerts list",
    .summary = "List the current alerts of all namespaces",
    .run = alerts_list,
    .options = HF_CLI_DAEMON HF_CLI_LIST,
    .outputs = "wide json name",
    .is_default = true,
    .examples = {{"alerts", "List the current alerts"},
                 {"alerts -l namespace=flink", "List the alerts of one namespace"}},
};
