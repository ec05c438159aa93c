/* `holdfast context`: installations by name (cli/common/contexts.h, docs/reference/cli.md). */
#include "base/uri.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/contexts.h"
#include "cli/common/ha_sources.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/table.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

static const char *list_cell(const json_t *list, char out[HF_CLI_CELL_SIZE])
{
    out[0] = '\0';
    for (size_t i = 0; i < json_array_size(list); i++) {
        size_t used = strlen(out);
        snprintf(out + used, HF_CLI_CELL_SIZE - used, "%s%s", i > 0 ? ", " : "",
                 json_string_value(json_array_get(list, i)));
    }
    return out[0] != '\0' ? out : "-";
}

static int run_list(struct hf_cli *cli)
{
    static const char *const headers[] = {"USED",      "NAME",        "ENDPOINT",
                                          "NAMESPACE", "HA SERVICES", "STORAGE"};
    char services[HF_CLI_CELL_SIZE];
    char storage[HF_CLI_CELL_SIZE];
    bool has_installation = false;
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
        const char *cells[] = {strcmp(name, current) == 0 ? "*" : "-",
                               name,
                               hf_cli_text(context, "endpoint", "-"),
                               hf_cli_text(context, "namespace", "-"),
                               list_cell(json_object_get(context, "ha-services"), services),
                               list_cell(json_object_get(context, "storage"), storage)};
        hf_cli_table_row(table, cells);
        has_installation = has_installation || services[0] != '\0' || storage[0] != '\0';
    }
    if (!has_installation) {
        hf_cli_table_hide(table, "HA SERVICES");
        hf_cli_table_hide(table, "STORAGE");
    }
    hf_cli_list_empty(
        table,
        "no contexts; create one with `holdfast context set NAME` and --endpoint or --storage");
    return hf_cli_list_end(cli, table, json_incref(file));
}

/* A relative path would mean another file in another folder. */
static json_t *file_value(const char *path)
{
    char whole[4096];

    return json_string(hf_cli_absolute(path, whole, sizeof whole) ? whole : path);
}

static const char *without_links(const char *root, char out[PATH_MAX])
{
    const char *path = strstr(root, ":/") != NULL ? hf_uri_local_path(root) : root;

    return path != NULL && realpath(path, out) != NULL ? out : root;
}

/* A command would count the same files twice. */
static enum hf_status check_overlap(const struct hf_cli_values *roots, struct hf_error *err)
{
    char inner[PATH_MAX];
    char outer[PATH_MAX];

    for (size_t i = 0; i < roots->count; i++) {
        for (size_t k = 0; k < roots->count; k++) {
            if (i != k && hf_installation_is_within(without_links(roots->at[i], inner),
                                                    without_links(roots->at[k], outer)))
                return hf_error_set(
                    err, HF_INVALID,
                    "--storage %.200s is already covered by --storage %.200s; omit it",
                    roots->at[i], roots->at[k]);
        }
    }
    return HF_OK;
}

static enum hf_status set_storage(const struct hf_cli_values *roots, json_t *context,
                                  struct hf_error *err)
{
    json_auto_t *list = json_array();
    char resolved[PATH_MAX];

    for (size_t i = 0; i < roots->count; i++) {
        const char *root = roots->at[i];
        const bool is_relative = root[0] != '/' && strstr(root, ":/") == NULL;
        if (json_array_append_new(list,
                                  json_string(is_relative ? realpath(root, resolved) : root)) != 0)
            return hf_error_set(err, HF_INVALID, "--storage '%.300s' is not UTF-8", root);
    }
    if (roots->count > 0)
        json_object_set(context, "storage", list);
    return check_overlap(roots, err);
}

/* A service of another kind stays, because a forgotten service would no longer protect its jobs. */
static enum hf_status set_services(const struct hf_cli *cli, const char *name, json_t *context,
                                   struct hf_error *err)
{
    struct hf_cli changed = *cli;

    if (!cli->opt.no_ha && !cli->opt.holdfast && !hf_ha_sources_given(cli))
        return HF_OK;
    if (!cli->opt.no_ha) {
        if (hf_installation_new(name, context, &changed.installation, err) != HF_OK)
            return err->status;
        changed.opt = hf_installation_sources(&changed);
        if (changed.opt.context == NULL)
            changed.opt.context = hf_installation_options(&changed)->context;
    }
    json_t *services = hf_installation_services(&changed.opt);
    hf_installation_free(changed.installation);
    json_object_set_new(context, "ha-services", services);
    if (cli->opt.all_namespaces)
        json_object_set_new(context, "all-namespaces", json_true());
    return HF_OK;
}

static void set_daemon(const struct hf_cli *cli, json_t *context)
{
    char endpoints[4096] = "";

    for (size_t i = 0; i < cli->endpoint_count; i++) {
        size_t used = strlen(endpoints);
        snprintf(endpoints + used, sizeof endpoints - used, "%s%s", used > 0 ? "," : "",
                 cli->endpoints[i]);
    }
    if (endpoints[0] != '\0')
        json_object_set_new(context, "endpoint", json_string(endpoints));
    if (cli->namespace_ != NULL)
        json_object_set_new(context, "namespace", json_string(cli->namespace_));
}

static void set_files(const struct hf_cli_options *opt, json_t *context)
{
    const char *const files[][2] = {
        {"ca-file", opt->ca_file},       {"cert-file", opt->cert_file},
        {"key-file", opt->key_file},     {"token-file", opt->token_file},
        {"kubeconfig", opt->kubeconfig}, {"flink-conf", opt->flink_conf},
        {"config", opt->config}};

    for (size_t i = 0; i < HF_COUNT_OF(files); i++) {
        if (files[i][1] != NULL)
            json_object_set_new(context, files[i][0], file_value(files[i][1]));
    }
}

/* Changes what the options name, and leaves the rest of the context. */
static enum hf_status context_set(const struct hf_cli *cli, json_t *file, const char *name,
                                  struct hf_error *err)
{
    json_t *contexts = json_object_get(file, "contexts");
    json_t *context = json_object_get(contexts, name);

    if (name[0] == '\0')
        return hf_error_set(err, HF_INVALID, "a context needs a name");
    if (cli->opt.flink_conf != NULL && hf_cli_is_pipe(cli->opt.flink_conf))
        return hf_error_set(err, HF_INVALID,
                            "--flink-conf is a pipe, which later commands cannot read; use a file");
    if (context == NULL) {
        if (cli->endpoint_count == 0 && cli->opt.storage.count == 0)
            return hf_error_set(err, HF_INVALID,
                                "a new context needs --endpoint URL or --storage DIR");
        context = json_object();
        json_object_set_new(contexts, name, context);
        if (json_object_size(contexts) == 1)
            json_object_set_new(file, "current", json_string(name));
    }
    set_daemon(cli, context);
    set_files(&cli->opt, context);
    enum hf_status status = set_storage(&cli->opt.storage, context, err);
    return status == HF_OK ? set_services(cli, name, context, err) : status;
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
        "A context describes an installation: its daemon, its storage, its HA services and the "
        "access to them. Contexts are kept in ~/.config/holdfast/contexts.yaml.",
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
    .description =
        "A new context needs --endpoint or --storage. Name every HA service that a job on the "
        "storage uses: `usage`, `prune` and `gc` treat a job that none of them lists as ended. An "
        "HA service replaces only the saved service of the same kind. --storage replaces all saved "
        "directories.",
    .run = run_set,
    .options = HF_CLI_HA_SOURCE
    "quiet endpoint namespace ca-file cert-file key-file token-file "
    "storage holdfast all-namespaces no-ha config",
    .changes = true,
    .without_context = true,
    .has_ha_source = true,
    .repeats_from = true,
    .rules =
        {HF_CLI_HA_SOURCE_RULES,
         {"quiet", .help = "do not print the current context"},
         {"endpoint", .help = "addresses of holdfastd, separated by commas"},
         {"storage",
          .help =
              "a bucket or directory that contains the checkpoint and HA directories (repeatable)"},
         {"from", .help = "an HA service of the jobs: holdfast, kubernetes[:CONTEXT] or "
                          "zookeeper:HOSTS[/ROOT] (repeatable)"},
         {"all-namespaces", .needs = "kubernetes kubeconfig context",
          .help = "delete nothing unless the HA metadata of all namespaces can be read"},
         {"no-ha", .excludes = "holdfast kubernetes kubeconfig context zookeeper",
          .help = "the jobs use no HA service; removes the saved services"},
         {"namespace", .help = "default namespace"},
         {"ca-file", .help = "PEM file with the CA of the daemon's certificate"},
         {"cert-file", .help = "PEM file with the client certificate"},
         {"key-file", .help = "PEM file with the key of the client certificate"},
         {"token-file", .help = "file with the bearer token"}},
    .examples = {{"context set prod --endpoint https://hf-0:7070 --token-file ops.token",
                  "Save a daemon as prod"},
                 {"context set prod --storage s3://bucket/flink --holdfast --zookeeper zk:2181",
                  "Add the storage and its HA services, for `usage` and `prune`"}},
    .exits = {{4, "a directory of --storage does not exist"}},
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
