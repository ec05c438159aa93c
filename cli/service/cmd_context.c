/* `holdfast context`: installations by name (cli/common/contexts.h, docs/reference/cli.md).
 *
 *   $ holdfast context set prod --endpoint https://hf-0:7070 --token-file ops.token
 *   $ holdfast context use prod
 *   $ holdfast context
 *   USED   NAME   ENDPOINT            NAMESPACE
 *   *      prod   https://hf-0:7070   - */
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/contexts.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/table.h"

#include <string.h>

static int run_list(struct hf_cli *cli)
{
    static const char *const headers[] = {"USED", "NAME", "ENDPOINT", "NAMESPACE"};
    json_auto_t *file = NULL;
    struct hf_error err;

    if (hf_contexts_load(&file, &err) != HF_OK)
        return hf_cli_fail(&err);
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
    hf_cli_list_empty(table,
                      "no contexts; create one with `holdfast context set NAME --endpoint URL`");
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

static enum hf_status context_use(const struct hf_cli *cli, json_t *file, const char *name,
                                  struct hf_error *err)
{
    (void)cli;
    if (hf_contexts_find(file, name, err) == NULL)
        return HF_NOT_FOUND;
    json_object_set_new(file, "current", json_string(name));
    return HF_OK;
}

static enum hf_status context_delete(const struct hf_cli *cli, json_t *file, const char *name,
                                     struct hf_error *err)
{
    (void)cli;
    if (hf_contexts_find(file, name, err) == NULL)
        return HF_NOT_FOUND;
    if (strcmp(hf_cli_text(file, "current", ""), name) == 0)
        json_object_del(file, "current");
    json_object_del(json_object_get(file, "contexts"), name);
    return HF_OK;
}

typedef enum hf_status (*edit_fn)(const struct hf_cli *cli, json_t *file, const char *name,
                                  struct hf_error *err);

/* Loads the file, edits the context in the first argument, and saves the file. */
static int file_edit(struct hf_cli *cli, edit_fn edit, const char *verb)
{
    char path[HF_CONTEXTS_PATH_SIZE];
    char action[300];
    struct hf_error err;
    json_auto_t *file = NULL;

    if (hf_contexts_load(&file, &err) != HF_OK || edit(cli, file, cli->args[0], &err) != HF_OK ||
        hf_contexts_path(path, &err) != HF_OK)
        return hf_cli_fail(&err);
    snprintf(action, sizeof action, "%s '%.200s'", verb, cli->args[0]);
    if (cli->opt.dry_run)
        return hf_cli_dry_run(cli,
                              &(struct hf_cli_change){
                                  .action = action, .count = 1, .unit = "context", .scope = path});
    if (hf_contexts_save(file, &err) != HF_OK)
        return hf_cli_fail(&err);
    const char *current = hf_cli_text(file, "current", NULL);
    if (!cli->opt.quiet)
        hf_cli_print(cli->notes,
                     current != NULL ? "context in use: %s\n" : "no context is in use%s\n",
                     current != NULL ? current : "");
    return 0;
}

static int run_use(struct hf_cli *cli)
{
    return file_edit(cli, context_use, "Switch to");
}

static int run_set(struct hf_cli *cli)
{
    return file_edit(cli, context_set, "Save");
}

static int run_delete(struct hf_cli *cli)
{
    return file_edit(cli, context_delete, "Delete");
}

const struct hf_cli_command hf_command_context_list = {
    .name = "context list",
    .summary = "List the saved installations",
    .description =
        "A context stores the endpoints, namespace and credential files of an installation under "
        "a name. Contexts are kept in ~/.config/holdfast/contexts.yaml.",
    .run = run_list,
    .options = "no-headers",
    .outputs = "json name",
    .ignored_args = 1,
    .is_default = true,
    .without_context = true,
    .examples = {{"context", "List the contexts; * marks the current context"}},
};

const struct hf_cli_command hf_command_context_use = {
    .name = "context use",
    .args = "NAME",
    .summary = "Make a context the default",
    .run = run_use,
    .options = "quiet",
    .changes = true,
    .without_context = true,
    .rules = {{"quiet", .help = "do not print the current context"}},
    .examples = {{"context use prod", "Send later commands to prod"}},
    .exits = {{4, "the context does not exist"}},
};

const struct hf_cli_command hf_command_context_set = {
    .name = "context set",
    .args = "NAME",
    .summary = "Create a context, or change the given settings of a context",
    .run = run_set,
    .options = "quiet endpoint namespace ca-file cert-file key-file token-file",
    .changes = true,
    .without_context = true,
    .rules = {{"quiet", .help = "do not print the current context"},
              {"endpoint",
               .help = "addresses of holdfastd, separated by commas; required for a new context"},
              {"namespace", .help = "default namespace"},
              {"ca-file", .help = "PEM file with the CA of the daemon's certificate"},
              {"cert-file", .help = "PEM file with the client certificate"},
              {"key-file", .help = "PEM file with the key of the client certificate"},
              {"token-file", .help = "file with the bearer token"}},
    .examples = {{"context set prod --endpoint https://hf-0:7070 --token-file ops.token",
                  "Save an installation as prod"}},
};

const struct hf_cli_command hf_command_context_delete = {
    .name = "context delete",
    .args = "NAME",
    .summary = "Delete a context",
    .run = run_delete,
    .options = "quiet",
    .changes = true,
    .without_context = true,
    .rules = {{"quiet", .help = "do not print the current context"}},
    .examples = {{"context delete test", "Delete the context test"}},
    .exits = {{4, "the context does not exist"}},
};
