#include "cli/context_sources.h"

#include "cli/checkpoints/checkpoint.h"
#include "cli/checkpoints/gc_runs.h"
#include "cli/common/command.h"
#include "cli/common/flink_access.h"
#include "cli/common/ha_sources.h"
#include "cli/common/installation.h"

#include <string.h>

enum { ALL_KINDS = HF_INSTALLATION_KUBERNETES | HF_INSTALLATION_ZOOKEEPER };

/* Whether the context lists every HA service of a directory's jobs. */
static bool is_complete_for(const struct hf_cli *cli, const char *directory)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    return hf_gc_location(directory, uri, &ignored) == HF_OK && hf_installation_contains(cli, uri);
}

/* ---------------------------------------------------------------------------- addresses */

/* As with --flink-conf on a command line, so that a printed command reads the same znodes. */
static enum hf_status take_zookeeper_root(struct hf_cli *cli, struct hf_error *err)
{
    struct hf_cli_options *saved = &cli->installation->opt;
    const json_t *access;

    if (saved->zookeeper == NULL || saved->zookeeper_root != NULL)
        return HF_OK;
    if (hf_installation_flink_access(cli, &access, err) != HF_OK)
        return err->status;
    saved->zookeeper_root = hf_flink_access_root(access);
    return HF_OK;
}

enum hf_status hf_cli_context_addresses_take(struct hf_cli *cli, struct hf_error *err)
{
    const struct hf_cli_options *saved = hf_installation_options(cli);
    struct hf_cli_options *opt = &cli->opt;
    const char *text = opt->from != NULL ? opt->from : opt->in;
    struct hf_ha_service from = {.kind = HF_HA_HOLDFAST};

    /* cli/ha/ha_address.h completes the services of these commands. They report an unreadable Flink
     * configuration when they need it. */
    if (cli->installation != NULL && hf_cli_has_word("import undo", cli->command->name))
        (void)take_zookeeper_root(cli, &(struct hf_error){0});
    if (cli->installation == NULL || !cli->command->has_ha_source)
        return HF_OK;
    if (take_zookeeper_root(cli, err) != HF_OK ||
        (text != NULL &&
         hf_ha_service_parse(opt->from != NULL ? "from" : "in", text, &from, err) != HF_OK))
        return err->status;
    if (from.kind == HF_HA_ZOOKEEPER && from.hosts[0] == '\0')
        hf_installation_add(cli, HF_INSTALLATION_ZOOKEEPER, opt);
    const char *hosts = from.hosts[0] != '\0' ? from.hosts : opt->zookeeper;
    if (hosts != NULL && saved->zookeeper != NULL && strcmp(hosts, saved->zookeeper) == 0 &&
        from.root == NULL && opt->zookeeper_root == NULL)
        opt->zookeeper_root = saved->zookeeper_root;
    if ((opt->kubernetes || from.kind == HF_HA_KUBERNETES) && from.context == NULL &&
        opt->kubeconfig == NULL && opt->context == NULL && opt->file.count == 0) {
        opt->kubeconfig = saved->kubeconfig;
        opt->context = saved->context;
    }
    return HF_OK;
}

/* ------------------------------------------------------------------------------ sources */

static bool takes(const struct hf_cli *cli, const char *option)
{
    return hf_cli_has_word(cli->command->options, option);
}

static bool has_daemon(const struct hf_cli *cli)
{
    return cli->endpoints_are_given || hf_installation_options(cli)->holdfast;
}

/* `orphans clean` deletes the daemon's clusters only with a typed --holdfast. */
static bool may_imply_daemon(const struct hf_cli *cli)
{
    return has_daemon(cli) && takes(cli, "holdfast") &&
           !(cli->command->context_sources == HF_SOURCES_OF_ORPHANS && cli->command->changes);
}

/* The directory that the options or the first argument select, or NULL. */
static const char *directory_of(const struct hf_cli *cli)
{
    const struct hf_cli_options *opt = &cli->opt;
    const char *first = cli->args[0];

    if (cli->command->context_sources == HF_SOURCES_OF_ORPHANS)
        return NULL;
    if (first == NULL || hf_gc_is_run_id(first) || hf_gc_job_is_valid(HF_BYTES_OF_STRING(first)))
        return opt->job_folder != NULL ? opt->job_folder
               : opt->folder != NULL   ? opt->folder
                                       : opt->ha_folder;
    return hf_gc_is_location(first) || hf_cli_checkpoint_is_path(cli) ||
                   strstr(cli->command->args, "CLUSTER") == NULL
               ? first
               : NULL;
}

static bool is_in_storage(const struct hf_cli *cli, const char *directory)
{
    if (strstr(cli->command->args, "CLUSTER") != NULL)
        return directory != NULL && is_complete_for(cli, directory);
    for (size_t i = 0; i < cli->all_arg_count; i++) {
        if (!is_complete_for(cli, cli->all_args[i]))
            return false;
    }
    return true;
}

static void take_all(struct hf_cli *cli)
{
    /* Only a command that always covers whole directories takes --no-ha in every form. */
    if (hf_installation_options(cli)->no_ha && !cli->opt.holdfast && !hf_ha_sources_given(cli))
        cli->opt.no_ha = strstr(cli->command->args, "CLUSTER") == NULL;
    else
        cli->opt = hf_installation_sources(cli);
}

/* `orphans clean` deletes several clusters on only one service, which is ZooKeeper if that is read. */
static bool is_batch(const struct hf_cli *cli)
{
    return cli->command->context_sources == HF_SOURCES_OF_ORPHANS && cli->command->changes &&
           cli->arg_count != 1;
}

static void take_stock_ha(struct hf_cli *cli)
{
    const bool only_kubernetes = is_batch(cli) && hf_installation_options(cli)->kubernetes &&
                                 !cli->opt.standalone && cli->opt.zookeeper_root == NULL;

    hf_installation_add(cli, only_kubernetes ? HF_INSTALLATION_KUBERNETES : ALL_KINDS, &cli->opt);
    cli->installation->selects_zookeeper = cli->opt.zookeeper != NULL;
}

/* A cluster that has moved to another service leaves its registration in the daemon. */
static bool has_moved(struct hf_cli *cli, const json_t *registered)
{
    const struct hf_cli_options own = cli->opt;
    struct hf_ha_sources *sources = NULL;
    const struct hf_evidence *evidence = NULL;
    struct hf_error err = {0};

    if (hf_json_int(registered, "graphs") > 0 || hf_json_int(registered, "checkpoints") > 0 ||
        json_is_string(json_object_get(registered, "holder")))
        return false;
    hf_installation_add(cli, ALL_KINDS, &cli->opt);
    const enum hf_status status =
        hf_ha_sources_observe(cli, cli->args[0], &sources, &evidence, &err);
    const bool has_jobs = status == HF_CONFLICT || (status == HF_OK && evidence->count_pointer > 0);
    if (!has_jobs && status != HF_OK && (sources == NULL || !sources->lacks_cluster)) {
        hf_cli_warn(
            "not checked: whether another service of the context has the cluster's jobs; "
            "select one with --from: %s",
            err.text);
        cli->skips_service = true;
    }
    hf_ha_sources_close(sources);
    cli->opt = own;
    return has_jobs;
}

/* A daemon that does not respond may have the cluster, so the command reports that failure. */
static void take_for_cluster(struct hf_cli *cli)
{
    const struct hf_cli_options *saved = hf_installation_options(cli);
    json_auto_t *cluster = NULL;
    struct hf_error ignored;

    if (!saved->kubernetes && saved->zookeeper == NULL)
        return;
    if (!may_imply_daemon(cli) ||
        hf_cli_get_cluster(cli, cli->args[0], &cluster, &ignored) == HF_NOT_FOUND ||
        (cluster != NULL && has_moved(cli, cluster)))
        take_stock_ha(cli);
    else
        cli->opt.holdfast = true;
}

static void warn_if_unread(struct hf_cli *cli, bool is_unread, const char *kind)
{
    if (!is_unread)
        return;
    hf_cli_warn("not checked: the context's clusters on %s; for those, add --from %s", kind, kind);
    cli->skips_service = true;
}

/* Only `orphans list` reads the daemon and another service in one run. */
static void take_for_all_clusters(struct hf_cli *cli)
{
    const struct hf_cli_options *saved = hf_installation_options(cli);
    const bool is_orphans = cli->command->context_sources == HF_SOURCES_OF_ORPHANS;

    if (!saved->holdfast && !saved->kubernetes && saved->zookeeper == NULL)
        return;
    if (is_orphans || !has_daemon(cli))
        take_stock_ha(cli);
    cli->opt.holdfast = is_orphans && may_imply_daemon(cli);
    warn_if_unread(cli,
                   saved->kubernetes &&
                       (!cli->opt.kubernetes || (is_batch(cli) && cli->opt.zookeeper != NULL)),
                   "kubernetes");
    warn_if_unread(cli, saved->zookeeper != NULL && cli->opt.zookeeper == NULL, "zookeeper");
}

void hf_cli_context_sources_take(struct hf_cli *cli)
{
    const enum hf_cli_context_sources use = cli->command->context_sources;
    const bool names_stock_ha = hf_ha_sources_given(cli);
    const bool names_source = names_stock_ha || cli->opt.holdfast;

    if (cli->installation == NULL || cli->installation->has_other_daemon ||
        use == HF_SOURCES_NONE || cli->opt.no_ha)
        return;
    const char *directory = directory_of(cli);
    if (use == HF_SOURCES_OF_DIRECTORY && is_in_storage(cli, directory))
        take_all(cli);
    else if (directory != NULL || names_source)
        return;
    else if (cli->args[0] != NULL && !hf_gc_is_run_id(cli->args[0]))
        take_for_cluster(cli);
    else if (use != HF_SOURCES_OF_DIRECTORY)
        take_for_all_clusters(cli);
    /* A service that is added to a context must not turn a scheduled run into a dry run. */
    if (!names_stock_ha && takes(cli, "apply"))
        cli->opt.apply = true;
}
