/* `holdfast context`: installations by name (cli/common/contexts.h, docs/cli.md).
 *
 *   $ holdfast context set prod --endpoint https://hf-0:7070 --token-file ops.token
 *   $ holdfast context use prod
 *   $ holdfast context
 *   USED   NAME   ENDPOINT            NAMESPACE
 *   *      prod   https://hf-0:7070   - */
#include "cli/common/command.h"
#include "cli/common/contexts.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"

#include <string.h>

static int contexts_list(struct hf_cli *cli, json_t *file)
{
    static const char *const headers[] = {"USED", "NAME", "ENDPOINT", "NAMESPACE"};
    struct hf_cli_table *table = hf_cli_table_new(headers, HF_COUNT_OF(headers));
    const char *current = hf_cli_text(file, "current", "");
    const char *name;
    json_t *context;

    json_object_foreach(json_object_get(file, "contexts"), name, context)
    {
        if (cli->output == HF_CLI_NAME)
            hf_cli_print(cli->out, "%s\n", name);
        const char *cells[] = {strcmp(name, current) == 0 ? "*" : "-", name,
                               hf_cli_text(context, "endpoint", "-"),
                               hf_cli_text(context, "namespace", "-")};
        hf_cli_table_row(table, cells);
    }
    hf_cli_list_empty(table, "no contexts: `holdfast context set NAME --endpoint URL` makes one");
    return hf_cli_list_end(cli, table, json_incref(file));
}

/* A relative path would mean another file in another folder. */
static json_t *file_value(const char *path)
{
    char whole[4096];

    return json_string(hf_cli_absolute(path, whole, sizeof whole) ? whole : path);
}

/* Changes what the options name, and leaves the rest of the context. */
static enum hf_status context_set(const struct hf_cli *cli, json_t *file, const char *name,
                                  struct hf_error *err)
{
    const struct hf_cli_access *access = &cli->access;
    const char *const files[] = {access->ca_file, access->cert_file, access->key_file,
                                 access->token_file};
    json_t *contexts = json_object_get(file, "contexts");
    json_t *context = json_object_get(contexts, name);
    char endpoints[4096] = "";

    if (name[0] == '\0')
        return hf_error_set(err, HF_INVALID, "a context needs a name");
    if (context == NULL) {
        if (cli->endpoint_count == 0)
            return hf_error_set(err, HF_INVALID, "a new context needs --endpoint URL");
        context = json_object();
        json_object_set_new(contexts, name, context);
        if (json_object_size(contexts) == 1)
            json_object_set_new(file, "current", json_string(name));
    }
    for (size_t i = 0; i < cli->endpoint_count; i++) {
        size_t used = strlen(endpoints);
        snprintf(endpoints + used, sizeof endpoints - used, "%s%s", used > 0 ? "," : "",
                 cli->endpoints[i]);
    }
    if (endpoints[0] != '\0')
        json_object_set_new(context, "endpoint", json_string(endpoints));
    if (cli->namespace_ != NULL)
        json_object_set_new(context, "namespace", json_string(cli->namespace_));
    for (size_t i = 0; i < HF_COUNT_OF(files); i++) {
        if (files[i] != NULL)
            json_object_set_new(context, hf_contexts_keys[i + 2], file_value(files[i]));
    }
    return HF_OK;
}

static enum hf_status context_change(const struct hf_cli *cli, json_t *file, struct hf_error *err)
{
    const char *verb = cli->args[0];
    const char *name = cli->arg_count > 1 ? cli->args[1] : "";
    json_t *contexts = json_object_get(file, "contexts");

    if (strcmp(verb, "set") == 0)
        return context_set(cli, file, name, err);
    if (strcmp(verb, "use") != 0 && strcmp(verb, "delete") != 0)
        return hf_error_set(err, HF_INVALID, "context: '%s' is none of list, use, set, delete",
                            verb);
    if (json_object_get(contexts, name) == NULL)
        return hf_error_set(err, HF_NOT_FOUND,
                            "there is no context '%s': `holdfast context` lists them", name);
    if (strcmp(verb, "use") == 0) {
        json_object_set_new(file, "current", json_string(name));
    } else {
        if (strcmp(hf_cli_text(file, "current", ""), name) == 0)
            json_object_del(file, "current");
        json_object_del(contexts, name);
    }
    return HF_OK;
}

/* Runs before the environment and the contexts are taken, so `cli` has what options say, and
 * nothing else. */
int hf_cmd_context(struct hf_cli *cli)
{
    struct hf_error err;
    json_auto_t *file = NULL;

    enum hf_status status = hf_contexts_load(&file, &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    if (cli->arg_count == 0 || strcmp(cli->args[0], "list") == 0)
        return contexts_list(cli, file);
    status = context_change(cli, file, &err);
    if (status == HF_OK)
        status = hf_contexts_save(file, &err);
    const char *current = hf_cli_text(file, "current", NULL);
    if (status == HF_OK && !cli->opt.quiet)
        hf_cli_print(cli->notes,
                     current != NULL ? "context in use: %s\n" : "no context is in use%s\n",
                     current != NULL ? current : "");
    return status == HF_OK ? 0 : hf_cli_fail(&err);
}

const struct hf_cli_command hf_command_context = {
    .name = "context",
    .args = "[list|use|set|delete] [NAME]",
    .summary =
        "installations by name: `set` keeps the endpoint, namespace and files of the options "
        "given, `use` makes one the default",
    .run = hf_cmd_context,
    .options = HF_CLI_DAEMON "namespace all-namespaces no-headers yes ",
    .outputs = "wide json name",
    .without_context = true,
    .examples = {{"context set prod --endpoint https://hf-0:7070 --token-file ops.token",
                  "keeps where an installation is"},
                 {"context use prod", "and makes it the default"}},
};
