#include "cli/common/roots.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "cli/common/command.h"
#include "cli/common/daemon_roots.h"
#include "cli/common/ha_sources.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "cli/common/replaced_services.h"
#include "cli/common/settings.h"
#include "loop/clock.h"
#include "maintenance/roots/hidden_clusters.h"
#include "maintenance/roots/locations.h"
#include "maintenance/sources/ha_roots.h"
#include "maintenance/sources/yarn_starts.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

bool hf_cli_daemon_is_source(const struct hf_cli *cli)
{
    return cli->opt.holdfast || hf_installation_options(cli)->holdfast ||
           cli->endpoints_are_given || cli->answered[0] != '\0';
}

bool hf_cli_stock_ha_is_source(const struct hf_cli *cli)
{
    const struct hf_cli_options *saved = hf_installation_options(cli);

    return hf_ha_sources_given(cli) || saved->kubernetes || saved->zookeeper != NULL;
}

static enum hf_workload_roots workload_roots(const struct hf_cli *cli)
{
    if (cli->opt.older_than.given || cli->opt.savepoints_older_than.given || cli->opt.unlisted ||
        hf_cli_deletes_snapshots(cli) || strcmp(cli->command->name, "prune") == 0)
        return HF_WORKLOAD_ROOTS_ALL;
    /* No purge follows that could keep the shared files of a workload's checkpoint in the trash. */
    if (cli->opt.delete_ && cli->opt.ha_folder == NULL)
        return HF_WORKLOAD_ROOTS_ALL;
    return strcmp(cli->command->name, "checkpoints mirror") == 0 ? HF_WORKLOAD_ROOTS_IN_MIRRORS
                                                                 : HF_WORKLOAD_ROOTS_NONE;
}

static void add_stock_ha(struct hf_cli *cli, struct hf_cli_options named,
                         enum hf_orphans_roots which, struct hf_roots *roots)
{
    const struct hf_cli_options own = cli->opt;
    struct hf_ha_sources *sources = NULL;
    struct hf_error err = {0};

    cli->opt = named;
    enum hf_status status = hf_ha_sources_new(cli, &sources, &err);
    cli->opt = own;
    if (status == HF_OK) {
        sources->settings.workloads = workload_roots(cli);
        status = hf_orphans_open(&sources->orphans, &sources->settings, &err);
    }
    if (status == HF_OK)
        hf_orphans_add_roots(&sources->orphans, which, roots);
    else
        hf_roots_fail(roots, status, "%s", err.text);
    hf_ha_sources_close(sources);
}

static bool is_command(const struct hf_cli *cli, const char *name)
{
    return strcmp(cli->command->name, name) == 0;
}

/* Previews count, because they must agree with the deletion. */
static bool decides_deletions(const struct hf_cli *cli)
{
    return cli->command->context_sources == HF_SOURCES_OF_DIRECTORY ||
           (cli->command->changes && !is_command(cli, "checkpoints copy"));
}

/* The clusters of another service get a prefix, so that none is taken for the selected cluster.
 * Releases `more`. */
static void append_replaced(const struct hf_cli *cli, enum hf_service_kind kind,
                            struct hf_roots *more, struct hf_roots *out)
{
    const char *identity = more->services.identities[kind];
    const bool is_same = identity[0] != '\0' && hf_services_include(&out->services, kind, identity);

    for (size_t i = 0; i < more->count; i++) {
        struct hf_root root = more->at[i];
        char cluster[HF_ORPHANS_NAME_SIZE];
        snprintf(cluster, sizeof cluster, "context:%.60s/%s", cli->installation->name,
                 root.cluster);
        if (!is_same && root.cluster[0] != '\0' && !hf_cluster_is_alias(root.cluster))
            root.cluster = cluster;
        /* Only Kubernetes shows other credentials less. */
        if (!is_same || kind == HF_SERVICE_KUBERNETES)
            hf_roots_add(out, &root);
    }
    if (!is_same)
        hf_text_copy(out->services.replaced[kind], HF_SERVICE_IDENTITY_SIZE, identity);
    /* The records of scopes name no Kubernetes cluster, so a wide scope must not hide a narrow one. */
    if (!is_same && kind == HF_SERVICE_KUBERNETES &&
        !hf_kubernetes_scope_is_partial(&out->services.kubernetes, NULL) &&
        hf_kubernetes_scope_is_partial(&more->services.kubernetes, NULL))
        out->services.kubernetes = more->services.kubernetes;
    hf_store_gaps_append(&out->services.gaps, &more->services.gaps);
    hf_roots_append_retirements(out, more);
    out->services.knows_yarn |= more->services.knows_yarn;
    if (more->objects > out->objects)
        out->objects = more->objects;
    if (more->incomplete.status != HF_OK)
        hf_roots_fail(out, hf_replaced_services_fail(cli, &more->incomplete), "%s",
                      more->incomplete.text);
    hf_roots_not_checked(out, "%s", more->not_checked);
    hf_roots_release(more);
}

/* An option selects a service, but does not hide the context's service of that kind from a deletion. */
static void add_replaced(const struct hf_cli *cli, enum hf_orphans_roots which,
                         struct hf_roots *out)
{
    struct hf_roots more = {0};
    struct hf_error err = {0};
    struct hf_cli own;

    if (!decides_deletions(cli))
        return;
    if (hf_replaced_services_find(cli, &own, &err) != HF_OK)
        hf_roots_fail(out, hf_replaced_services_fail(cli, &err), "%s", err.text);
    struct hf_cli_options one = own.opt;
    one.zookeeper = one.zookeeper_root = NULL;
    if (out->incomplete.status == HF_OK && one.kubernetes) {
        add_stock_ha(&own, one, which, &more);
        append_replaced(cli, HF_SERVICE_KUBERNETES, &more, out);
    }
    one = own.opt;
    one.kubernetes = false;
    one.kubeconfig = one.context = NULL;
    if (out->incomplete.status == HF_OK && one.zookeeper != NULL) {
        add_stock_ha(&own, one, which, &more);
        append_replaced(cli, HF_SERVICE_ZOOKEEPER, &more, out);
    }
    if (out->incomplete.status == HF_OK && one.holdfast) {
        hf_cli_daemon_roots(&own, &more);
        append_replaced(cli, HF_SERVICE_HOLDFAST, &more, out);
    }
    hf_replaced_services_release(&own);
}

bool hf_cli_excludes_other_namespaces(const struct hf_cli *cli)
{
    for (size_t k = 0; k < cli->opt.unrelated.count; k++) {
        if (strcmp(cli->opt.unrelated.at[k], HF_OTHER_NAMESPACES) == 0)
            return true;
    }
    return false;
}

/* `value` is a name, or a namespace with a slash and an asterisk. */
static bool is_selected(const struct hf_root *root, const char *value)
{
    const char *name = hf_root_unrelated_name(root);
    const size_t size = strcspn(value, "/");

    return strcmp(name, value) == 0 ||
           (size > 0 && strcmp(value + size, "/*") == 0 && strncmp(name, value, size + 1) == 0);
}

/* Whether the value of --unrelated is a URI, or a path that is absolute or exists. `out` then has the absolute form. */
static bool is_directory(const char *value, char out[HF_GC_FILES_PATH_MAX])
{
    struct stat st;

    if (value[0] == '/' || strstr(value, ":/") != NULL)
        return hf_gc_path(out, NULL, "%s", value) == HF_OK;
    return lstat(value, &st) == 0 && hf_cli_absolute(value, out, HF_GC_FILES_PATH_MAX);
}

static void mark_unrelated(const struct hf_cli *cli, struct hf_roots *roots)
{
    roots->services.kubernetes.needs_confirmation =
        workload_roots(cli) != HF_WORKLOAD_ROOTS_NONE && !hf_cli_excludes_other_namespaces(cli);
    for (size_t k = 0; k < cli->opt.unrelated.count; k++) {
        struct hf_location directory;
        char uri[HF_GC_FILES_PATH_MAX];
        hf_services_add_unrelated(&roots->services, cli->opt.unrelated.at[k]);
        if (is_directory(cli->opt.unrelated.at[k], uri) && hf_location_init(&directory, uri)) {
            hf_services_add_unrelated_directory(&roots->services, directory.resolved);
            hf_location_release(&directory);
        }
    }
    for (size_t i = 0; i < roots->count; i++) {
        struct hf_root *root = &roots->at[i];
        for (size_t k = 0; root->cluster[0] != '\0' && k < cli->opt.unrelated.count; k++)
            root->is_unrelated = root->is_unrelated || is_selected(root, cli->opt.unrelated.at[k]);
    }
}

/* Whether the value of --unrelated can exclude a YARN application that has not ended. */
static bool is_active_application(const struct hf_cli *cli, const char *id)
{
    hf_auto_free struct hf_config *config = NULL;
    struct hf_yarn_application application = {0};
    struct hf_error ignored;

    if (strncmp(id, "application_", strlen("application_")) != 0 ||
        hf_cli_config(cli, &config, &ignored) != HF_OK)
        return false;
    if (strchr(id, '*') != NULL)
        return true;
    struct hf_flink_yarn yarn = {.config = config, .only = ""};
    hf_flink_yarn_get(&yarn, id, &application);
    hf_flink_yarn_release(&yarn);
    return application.state != HF_YARN_UNKNOWN;
}

/* False if the command searches no storage, or if a local path does not exist. */
static bool excludes_directory(const struct hf_roots *roots, const char *value)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_location directory;
    struct stat st;

    if (!is_directory(value, uri) || !hf_location_init(&directory, uri))
        return false;
    const bool result =
        hf_services_is_unrelated_directory(&roots->services, directory.resolved) &&
        (directory.spelled[0] != '/' || lstat(directory.spelled, &st) == 0 || errno != ENOENT);
    hf_location_release(&directory);
    return result;
}

void hf_cli_check_unrelated(const struct hf_cli *cli, const struct hf_roots *roots)
{
    for (size_t k = 0; k < cli->opt.unrelated.count; k++) {
        const char *cluster = cli->opt.unrelated.at[k];
        size_t i = 0;
        while (i < roots->count && !is_selected(&roots->at[i], cluster))
            i++;
        if (strcmp(cluster, HF_OTHER_NAMESPACES) == 0) {
            if (!hf_cli_stock_ha_is_source(cli) &&
                cli->command->context_sources != HF_SOURCES_OF_ORPHANS)
                hf_cli_warn("--unrelated %s has no effect without --kubernetes", cluster);
        } else if (i == roots->count && !excludes_directory(roots, cluster) &&
                   !is_active_application(cli, cluster))
            hf_cli_warn(
                "--unrelated %s has no effect: no source lists a job of that cluster. Use "
                "NAMESPACE/CLUSTER, the cluster ID on ZooKeeper, or the ID of a YARN application "
                "that has not ended",
                cluster);
    }
}

static enum hf_status check_yarn_of(const struct hf_cli *cli, const struct hf_config *config,
                                    uint64_t loaded_at, struct hf_roots *roots,
                                    struct hf_error *err)
{
    struct hf_flink_yarn yarn = {.config = config,
                                 .unrelated = cli->opt.unrelated.at,
                                 .unrelated_count = cli->opt.unrelated.count};
    const enum hf_status status = hf_yarn_starts_check(&yarn, loaded_at, roots, err);

    hf_flink_yarn_release(&yarn);
    return status;
}

/* The keytab of the context's settings must not become the identity for the command's HDFS requests. */
static enum hf_status check_replaced_yarn(const struct hf_cli *cli, const struct hf_config *config,
                                          uint64_t loaded_at, struct hf_roots *roots,
                                          struct hf_error *err)
{
    static const char *const names[] = {"KRB5_CLIENT_KTNAME", "KRB5CCNAME"};
    struct hf_services selected = roots->services;
    char values[HF_COUNT_OF(names)][PATH_MAX];

    for (size_t i = 0; i < HF_COUNT_OF(names); i++)
        hf_text_copy(values[i], sizeof values[i], hf_text_or(getenv(names[i]), ""));
    roots->services.identities[HF_SERVICE_YARN][0] = '\0';
    const enum hf_status status = check_yarn_of(cli, config, loaded_at, roots, err);
    for (size_t i = 0; config->hdfs_keytab[0] != '\0' && i < HF_COUNT_OF(names); i++) {
        if (values[i][0] != '\0')
            setenv(names[i], values[i], 1);
        else
            unsetenv(names[i]);
    }
    const char *identity = roots->services.identities[HF_SERVICE_YARN];
    if (!hf_services_include(&selected, HF_SERVICE_YARN, identity))
        hf_text_copy(selected.replaced[HF_SERVICE_YARN], HF_SERVICE_IDENTITY_SIZE, identity);
    roots->services = selected;
    return status;
}

enum hf_status hf_cli_check_yarn_starts(const struct hf_cli *cli, uint64_t loaded_at,
                                        struct hf_roots *roots, struct hf_error *err)
{
    hf_auto_free struct hf_config *config = NULL;
    hf_auto_free struct hf_config *replaced = NULL;
    enum hf_status status = hf_cli_config(cli, &config, err);

    if (status == HF_OK)
        status = check_yarn_of(cli, config, loaded_at, roots, err);
    if (status != HF_OK)
        return status;
    status = hf_replaced_yarn_find(cli, &replaced, err);
    if (replaced != NULL)
        status = check_replaced_yarn(cli, replaced, loaded_at, roots, err);
    return status == HF_OK ? HF_OK : hf_replaced_services_fail(cli, err);
}

/* The restore path of an application that has not started its job is in no HA metadata. */
static void check_yarn(const struct hf_cli *cli, bool purges, uint64_t loaded_at,
                       struct hf_roots *roots)
{
    const bool expires =
        cli->opt.older_than.given || cli->opt.savepoints_older_than.given || cli->opt.unlisted;
    const bool cleans = is_command(cli, "prune") || is_command(cli, "gc run");
    const bool deletes = purges || is_command(cli, "clusters delete") ||
                         is_command(cli, "checkpoints delete") || (expires && cleans);
    const bool previews = expires && (is_command(cli, "usage") || is_command(cli, "gc plan"));
    struct hf_error why = {0};
    const enum hf_status status =
        deletes || previews ? hf_cli_check_yarn_starts(cli, loaded_at, roots, &why) : HF_OK;

    if (status != HF_OK && deletes)
        hf_roots_fail(roots, status, "not checked: %s", why.text);
    else if (status != HF_OK)
        hf_roots_not_checked(roots, "%s", why.text);
    hf_auto_free struct hf_config *config = NULL;
    if (cleans && hf_cli_config(cli, &config, &why) == HF_OK)
        hf_yarn_starts_identify(&(struct hf_flink_yarn){.config = config}, &roots->services);
}

static enum hf_status load_all(struct hf_cli *cli, bool purges, struct hf_roots *out)
{
    const uint64_t loaded_at = hf_clock_now_ms();

    if (hf_cli_stock_ha_is_source(cli))
        add_stock_ha(cli, hf_installation_sources(cli), HF_ORPHANS_ALL_ROOTS, out);
    if (hf_cli_daemon_is_source(cli) &&
        !(hf_ha_sources_given(cli) && HF_MUTANT(sources_replace_daemon)))
        hf_cli_daemon_roots(cli, out);
    add_replaced(cli, HF_ORPHANS_ALL_ROOTS, out);
    mark_unrelated(cli, out);
    check_yarn(cli, purges, loaded_at, out);
    return HF_OK;
}

static enum hf_status load(void *cli, struct hf_roots *out, struct hf_error *err)
{
    (void)err;
    return load_all(cli, false, out);
}

struct hf_roots_loader hf_cli_roots_loader(struct hf_cli *cli)
{
    return (struct hf_roots_loader){load, cli};
}

enum hf_status hf_cli_roots_load_for_purge(struct hf_cli *cli, struct hf_roots *out)
{
    return load_all(cli, true, out);
}

bool hf_cli_ha_files_load(struct hf_cli *cli, struct hf_roots *out)
{
    if (hf_cli_stock_ha_is_source(cli))
        add_stock_ha(cli, hf_installation_sources(cli), HF_ORPHANS_HA_FILES, out);
    bool is_partial = out->not_checked[0] != '\0';
    if (hf_cli_daemon_is_source(cli))
        hf_cli_daemon_roots(cli, out);
    const size_t gaps = strlen(out->not_checked);
    add_replaced(cli, HF_ORPHANS_HA_FILES, out);
    is_partial = is_partial || strlen(out->not_checked) > gaps;
    hf_roots_reduce_to_ha_files(out);
    return is_partial;
}

static enum hf_status load_ha_files(void *arg, struct hf_roots *out, struct hf_error *err)
{
    (void)err;
    hf_cli_ha_files_load(arg, out);
    return HF_OK;
}

struct hf_roots_loader hf_cli_ha_files_loader(struct hf_cli *cli)
{
    return (struct hf_roots_loader){load_ha_files, cli};
}

/* The context's services of the kinds that the command does not read itself. */
static struct hf_cli_options unread_services(const struct hf_cli *cli)
{
    struct hf_cli_options others = hf_installation_sources(cli);

    if (hf_ha_names_kubernetes(&cli->opt)) {
        others.kubernetes = false;
        others.kubeconfig = others.context = NULL;
    }
    if (cli->opt.zookeeper != NULL)
        others.zookeeper = others.zookeeper_root = NULL;
    return others;
}

static enum hf_status load_others(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct hf_cli *cli = arg;
    const struct hf_cli_options others = unread_services(cli);

    (void)err;
    if (others.kubernetes || others.zookeeper != NULL)
        add_stock_ha(cli, others, HF_ORPHANS_HA_FILES, out);
    if (hf_cli_daemon_is_source(cli))
        hf_cli_daemon_roots(cli, out);
    add_replaced(cli, HF_ORPHANS_HA_FILES, out);
    return HF_OK;
}

struct hf_roots_loader hf_cli_other_sources_loader(struct hf_cli *cli)
{
    const struct hf_cli_options others = unread_services(cli);
    const bool has_any = hf_cli_daemon_is_source(cli) || others.kubernetes ||
                         others.zookeeper != NULL || hf_replaced_services_exist(cli);

    return (struct hf_roots_loader){has_any ? load_others : NULL, cli};
}
