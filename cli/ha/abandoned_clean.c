#include "cli/ha/abandoned_clean.h"

#include "cli/common/client.h"
#include "cli/common/confirm.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/common/yarn_check.h"
#include "maintenance/orphans/pending_notes.h"

#include <string.h>

/* An item is an entry of "clusters" in the output, and is planned until it gets another result. */
static bool is_planned(const json_t *item)
{
    return strcmp(hf_cli_text(item, "result", ""), "planned") == 0;
}

static void item_end(json_t *item, const char *result, const char *key, const char *text)
{
    json_object_set_new(item, "result", json_string(result));
    json_object_set_new(item, key, json_string(text));
}

static json_t *item_of(const struct hf_orphans_command *c, size_t index)
{
    const struct hf_evidence *evidence = c->orphans->evidences[index];
    const struct hf_verdict *verdict = &c->orphans->verdicts[index];
    char name[HF_ORPHANS_NAME_SIZE];

    hf_orphans_name(&evidence->cluster, name);
    json_t *item =
        json_pack("{s:s, s:s, s:s, s:I}", "cluster", name, "result", "planned", "verdict",
                  hf_verdict_name(verdict->kind), "jobs", (json_int_t)verdict->job_count);
    if (!verdict->orphan)
        item_end(item, "skipped", "reason",
                 verdict->reason_count > 0 ? verdict->reasons[0].text
                                           : hf_verdict_sentence(verdict->kind));
    else if (!hf_orphans_is_older(c->orphans, index, c->older_than_ms))
        item_end(item, "skipped", "reason", "it ran more recently than --older-than allows");
    else
        json_object_set_new(item, "plan", json_sprintf("%.32s", evidence->rows_object[0].version));
    return item;
}

static bool find(const struct hf_orphans_command *c, const char *name, size_t *out_index)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    const char *id = hf_orphans_command_split(c, name, namespace_);

    return hf_orphans_find(c->orphans, namespace_, id, out_index);
}

static enum hf_status plan(struct hf_orphans_command *c, json_t *items, struct hf_error *err)
{
    struct hf_cli *cli = c->cli;
    size_t index;

    c->orphans->settings.namespace_ =
        cli->opt.all && !cli->opt.all_namespaces ? cli->namespace_ : NULL;
    c->daemon.includes_all = !cli->opt.all;
    if (cli->opt.all_namespaces && (cli->opt.namespace_ != NULL || !cli->opt.all))
        return hf_cli_unused(cli, err, "--all-namespaces together with --namespace or CLUSTER");
    json_auto_t *only = json_object();
    for (size_t i = 0; i < cli->all_arg_count; i++) {
        char name[HF_CLI_CELL_SIZE];
        if (hf_cli_namespace_check(cli, cli->all_args[i], err) != HF_OK)
            return err->status;
        json_object_set_new(only, hf_cli_cluster_name(cli, cli->all_args[i], name), json_true());
    }
    c->orphans->settings.only = cli->opt.all ? NULL : only;
    enum hf_status status = hf_orphans_command_scan(c, err);
    c->orphans->settings.only = NULL;
    for (size_t i = 0; status == HF_OK && i < cli->all_arg_count; i++) {
        if (!find(c, cli->all_args[i], &index))
            status = hf_error_set(err, HF_NOT_FOUND,
                                  "the daemon has no cluster '%.200s' on the plugin, or it is "
                                  "already deleted. Nothing was changed",
                                  cli->all_args[i]);
    }
    for (size_t i = 0; status == HF_OK && i < c->orphans->count; i++)
        json_array_append_new(items, item_of(c, i));
    return status;
}

/* The confirmation can take long, so the verdict is that of a new scan. The daemon refuses the plan if
 * the cluster has changed. */
static void retire(struct hf_orphans_command *c, json_t *item)
{
    char path[HF_CLI_PATH_MAX + 64];
    char body[64];
    json_auto_t *done = NULL;
    struct hf_error why;
    size_t index;

    if (!find(c, hf_cli_text(item, "cluster", ""), &index) || !c->orphans->verdicts[index].orphan) {
        item_end(item, "failed", "reason", "it is no longer orphaned");
        return;
    }
    snprintf(path, sizeof path, "%s/deletion" HF_CLI_YARN_ENDED HF_CLI_FAILSAFE_ENDED,
             c->orphans->evidences[index]->rows_object[0].name);
    snprintf(body, sizeof body, "{\"plan\":\"%.32s\"}", hf_cli_text(item, "plan", ""));
    const struct hf_cli_request request = {.method = "POST", .path = path, .body = body};
    struct hf_gc_store store;
    if (hf_orphans_place(&store, c->sources->state_dir, &why) == HF_OK &&
        hf_pending_notes_settle(&store, &c->orphans->places, "holdfast",
                                hf_cli_text(item, "cluster", ""), &why) == HF_OK &&
        hf_cli_send(c->cli, &request, &done, &why) == HF_OK)
        item_end(item, "removed", "trash", hf_cli_text(done, "trash", ""));
    else
        item_end(item, "failed", "reason", why.text);
}

static void print_plan(const struct hf_cli *cli, const json_t *items)
{
    static const char *const headers[] = {"CLUSTER", "VERDICT", "JOBS", "ACTION"};
    struct hf_cli_table *table = hf_cli_table_new(headers, HF_COUNT_OF(headers));
    const json_t *item;
    size_t i;

    json_array_foreach(items, i, item)
    {
        char jobs[32];
        const char *cells[] = {hf_cli_text(item, "cluster", ""), hf_cli_text(item, "verdict", ""),
                               hf_cli_number(hf_json_int(item, "jobs"), jobs),
                               is_planned(item) ? "move to the trash" : "keep"};
        hf_cli_table_row(table, cells);
    }
    if (json_array_size(items) > 0)
        hf_cli_table_print(table, cli->out);
    else
        hf_cli_print(cli->out, "no cluster on the plugin has stopped with unfinished jobs\n");
    hf_cli_table_free(table);
}

static int report(struct hf_cli *cli, json_t *items)
{
    size_t refused = 0;
    json_t *item;
    size_t i;

    json_array_foreach(items, i, item)
    {
        const char *name = hf_cli_text(item, "cluster", "");
        const char *result = hf_cli_text(item, "result", "");
        const char *reason = hf_cli_text(item, "reason", NULL);
        refused += reason != NULL && (!cli->opt.all || strcmp(result, "failed") == 0);
        json_object_del(item, "plan");
        if (cli->output == HF_CLI_JSON || is_planned(item))
            continue;
        if (reason != NULL) {
            hf_cli_print(cli->out, "%s %s: %s\n", result, name, reason);
        } else {
            hf_cli_print(cli->out, "%s is in the trash; to undo, run: holdfast undo %s", name,
                         hf_cli_text(item, "trash", ""));
            hf_cli_access_print(cli, HF_ACCESS_DAEMON, cli->out);
        }
    }
    const int code = cli->output != HF_CLI_JSON
                         ? 0
                         : hf_cli_end_json(cli, json_pack("{s:s, s:O}", "result",
                                                          cli->opt.dry_run ? "planned" : "removed",
                                                          "clusters", items));
    fflush(cli->out);
    return code != 0 || refused == 0
               ? code
               : hf_cli_refuse(HF_CONFLICT, "%zu cluster(s) were not moved to the trash", refused);
}

int hf_abandoned_clean(struct hf_orphans_command *c)
{
    struct hf_cli *cli = c->cli;
    struct hf_cli_change change = {
        .action = "Move to the trash", .unit = "cluster", .scope = cli->endpoints[0]};
    json_auto_t *items = json_array();
    struct hf_error err = {0};
    json_t *item;
    size_t i;
    int code;

    c->orphans = &c->daemon.orphans;
    if (plan(c, items, &err) != HF_OK)
        return hf_cli_fail(&err);
    json_array_foreach(items, i, item) change.count += is_planned(item);
    if (cli->output != HF_CLI_JSON)
        print_plan(cli, items);
    if (change.count > 0 && hf_cli_confirm(cli, &change, &code)) {
        if (hf_orphans_scan(c->orphans, &err) != HF_OK)
            return hf_cli_fail(&err);
        json_array_foreach(items, i, item)
        {
            if (is_planned(item))
                retire(c, item);
        }
    } else if (change.count > 0 && !cli->opt.dry_run) {
        return code;
    }
    return hf_orphans_command_end(c, report(cli, items));
}
