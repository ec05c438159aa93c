#include "cli/ha/ha_address.h"

#include "cli/common/command.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "gc/orphans/cluster_path.h"

#include <string.h>

bool hf_ha_service_of_aliases(const struct hf_cli *cli, struct hf_ha_service *out)
{
    const struct hf_cli_options *opt = &cli->opt;

    *out = (struct hf_ha_service){.kind = HF_HA_KUBERNETES};
    if (opt->holdfast)
        out->kind = HF_HA_HOLDFAST;
    else if (opt->zookeeper != NULL && !opt->kubernetes)
        out->kind = HF_HA_ZOOKEEPER;
    return opt->holdfast || hf_ha_sources_given(cli);
}

static bool is_same(const char *a, const char *b)
{
    return a != NULL && b != NULL && strcmp(a, b) == 0;
}

/* The kubeconfig of the CLI's context applies to its Kubernetes context, which an archive may record. */
static bool is_contexts_kubernetes(const struct hf_cli *cli, const struct hf_ha_service *service)
{
    const struct hf_cli_options *saved = hf_installation_options(cli);

    return service->kind == HF_HA_KUBERNETES && cli->opt.kubeconfig == NULL &&
           cli->opt.context == NULL && cli->opt.file.count == 0 &&
           (service->context == NULL || is_same(service->context, saved->context));
}

/* The options supply what the service lacks, and then the CLI's context. */
static enum hf_status service_complete(const struct hf_cli *cli, struct hf_ha_service *service,
                                       struct hf_error *err)
{
    const struct hf_cli_options *opt = &cli->opt;
    const struct hf_cli_options *saved = hf_installation_options(cli);
    const bool lacks_hosts = service->kind == HF_HA_ZOOKEEPER && service->hosts[0] == '\0';
    const char *hosts = opt->zookeeper != NULL ? opt->zookeeper : saved->zookeeper;

    if (service->context == NULL)
        service->context = is_contexts_kubernetes(cli, service) ? saved->context : opt->context;
    if (lacks_hosts && opt->zookeeper == NULL && opt->zookeeper_root == NULL &&
        service->root == NULL)
        service->root = saved->zookeeper_root;
    service->has_default_root = service->root == NULL && opt->zookeeper_root == NULL;
    if (service->root == NULL)
        service->root = opt->zookeeper_root != NULL ? opt->zookeeper_root : "/flink";
    if (!lacks_hosts)
        return HF_OK;
    if (hosts == NULL || strlen(hosts) >= sizeof service->hosts)
        return hf_error_set(err, HF_INVALID,
                            "the ZooKeeper hosts are missing or too long; use --zookeeper HOSTS");
    snprintf(service->hosts, sizeof service->hosts, "%s", hosts);
    return HF_OK;
}

const char *hf_ha_service_kubeconfig(const struct hf_cli *cli, const struct hf_ha_service *service)
{
    return is_contexts_kubernetes(cli, service) ? hf_installation_options(cli)->kubeconfig
                                                : cli->opt.kubeconfig;
}

/* Whether the address uses an option that was given. */
static bool address_uses(const struct hf_cli_options *opt, const struct hf_ha_address *address,
                         const char *option)
{
    const struct hf_ha_service *service = &address->service;
    bool on_zookeeper = service->kind == HF_HA_ZOOKEEPER;
    /* With --kubeconfig, Kubernetes is queried for the owner of a cluster on ZooKeeper HA. */
    bool has_kube = service->kind == HF_HA_KUBERNETES || (on_zookeeper && opt->kubeconfig != NULL);

    if (strcmp(option, "zookeeper") == 0)
        return on_zookeeper && is_same(service->hosts, opt->zookeeper);
    if (strcmp(option, "zookeeper-root") == 0)
        return on_zookeeper && is_same(service->root, opt->zookeeper_root);
    if (strcmp(option, "kubeconfig") == 0)
        return has_kube;
    if (strcmp(option, "context") == 0)
        return has_kube && is_same(service->context, opt->context);
    if (strcmp(option, "namespace") == 0)
        return (has_kube || !on_zookeeper) && is_same(address->namespace_, opt->namespace_);
    if (strcmp(option, "skew") == 0)
        return service->kind != HF_HA_HOLDFAST;
    if (on_zookeeper && hf_cli_has_word(HF_CLI_DAEMON, option))
        return hf_daemon_tree_is_named(service->hosts);
    return service->kind ==
           (hf_cli_has_word("kubernetes file", option) ? HF_HA_KUBERNETES : HF_HA_HOLDFAST);
}

static enum hf_status check_options(const struct hf_cli *cli, const struct hf_ha_address *addresses,
                                    size_t count, const char *cluster, struct hf_error *err)
{
    const char *names =
        "zookeeper zookeeper-root kubeconfig context namespace skew kubernetes file "
        "holdfast endpoint ca-file cert-file key-file token-file";
    const char *first = hf_ha_kinds[addresses[0].service.kind];
    const char *last = hf_ha_kinds[addresses[count - 1].service.kind];
    char name[32];

    while (hf_cli_next_word(&names, name, sizeof name)) {
        const struct hf_cli_option *option = hf_cli_option_named(name);
        /* The parser has reported the options that the command does not take. */
        bool is_fine =
            !hf_cli_option_is_set(&cli->opt, option) || !hf_cli_command_takes(cli->command, option);
        for (size_t i = 0; i < count; i++)
            is_fine = is_fine || address_uses(&cli->opt, &addresses[i], name);
        if (is_fine)
            continue;
        if (option->class != HF_OPTION_GLOBAL)
            return hf_cli_unused(cli, err, "--%s for the cluster '%.200s' on %s%s%s", name, cluster,
                                 first, count > 1 ? " and " : "", count > 1 ? last : "");
        hf_cli_warn("'%s' does not use --%s for a cluster on %s", cli->command->name, name, first);
    }
    return HF_OK;
}

static bool is_daemons_root(const struct hf_ha_service *service)
{
    return service->kind == HF_HA_ZOOKEEPER && service->has_default_root &&
           hf_daemon_tree_is_named(service->hosts);
}

/* Flink's cluster ID is the last segment of the name, and the others belong to its path.root. That
 * does not apply to "/a/b", or if another ZooKeeper takes the whole name as the ID. */
static void split_nested_name(const char *name, struct hf_ha_address *addresses, size_t count)
{
    const char *id = hf_cluster_path_name(name);

    if (name[0] == '/' || id == name || id[0] == '\0' ||
        (size_t)(id - name) > sizeof addresses->parent)
        return;
    for (size_t i = 0; i < count; i++) {
        if (!is_daemons_root(&addresses[i].service) && strchr(addresses[i].cluster, '/') != NULL)
            return;
    }
    for (struct hf_ha_address *a = addresses; a < addresses + count; a++) {
        if (!is_daemons_root(&a->service))
            continue;
        snprintf(a->parent, sizeof a->parent, "%.*s", (int)(id - name - 1), name);
        snprintf(a->cluster, sizeof a->cluster, "%s", id);
        a->is_qualified = false;
    }
}

enum hf_status hf_ha_addresses_make(const struct hf_cli *cli, const struct hf_ha_service *services,
                                    size_t count, const char *name, struct hf_ha_address *out,
                                    struct hf_error *err)
{
    struct hf_cli_cluster cluster;
    bool has_namespaces = false;

    if (name == NULL || name[strspn(name, "/")] == '\0')
        return hf_error_set(err, HF_INVALID, "the cluster is missing; use --cluster-id CLUSTER");
    for (size_t i = 0; i < count; i++)
        has_namespaces = has_namespaces || services[i].kind != HF_HA_ZOOKEEPER;
    if (!hf_cli_cluster_parse(cli, has_namespaces ? name : "/-", &cluster) ||
        strlen(name) >= sizeof out->cluster || (has_namespaces && strchr(cluster.id, '/') != NULL))
        return hf_error_set(
            err, HF_INVALID,
            "'%.200s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER", name);
    for (size_t i = 0; i < count; i++) {
        out[i] =
            (struct hf_ha_address){.service = services[i],
                                   .namespace_is_given = cluster.namespace_is_given,
                                   .is_qualified = services[i].kind == HF_HA_ZOOKEEPER &&
                                                   has_namespaces && strchr(name + 1, '/') != NULL,
                                   .storage = cli->opt.storage_dir};
        snprintf(out[i].namespace_, sizeof out[i].namespace_, "%s", cluster.namespace_);
        snprintf(out[i].cluster, sizeof out[i].cluster, "%s",
                 has_namespaces ? cluster.id : name + strspn(name, "/"));
        enum hf_status status = service_complete(cli, &out[i].service, err);
        if (status != HF_OK)
            return status;
    }
    split_nested_name(name, out, count);
    return check_options(cli, out, count, name, err);
}

enum hf_status hf_ha_address_of_source(const struct hf_cli *cli, struct hf_ha_address *out,
                                       struct hf_error *err)
{
    struct hf_ha_service service;

    if (!hf_ha_service_of_aliases(cli, &service))
        return hf_error_set(err, HF_INVALID,
                            "the HA service is missing; use --from holdfast, --from kubernetes or "
                            "--from zookeeper:HOSTS");
    return hf_ha_addresses_make(cli, &service, 1, cli->opt.cluster_id, out, err);
}

/* The archive of an export describes the source, so only the options can name an import's target. */
static enum hf_status service_of_archive(const struct hf_cli *cli, const json_t *manifest,
                                         struct hf_ha_service *out, struct hf_error *err)
{
    const struct hf_cli_options *opt = &cli->opt;

    if (opt->to != NULL)
        return hf_ha_service_parse("to", opt->to, out, err);
    if (opt->from != NULL)
        return hf_ha_service_parse("from", opt->from, out, err);
    if (opt->in != NULL)
        return hf_ha_service_parse("in", opt->in, out, err);
    if (hf_json_int(manifest, "version") != HF_ARCHIVE_EXPORT)
        return hf_ha_service_parse("from", hf_cli_text(manifest, "backend", "kubernetes"), out,
                                   err);
    return hf_error_set(err, HF_INVALID,
                        "this archive is an export; use --to and --cluster-id as for its import");
}

static enum hf_status service_of_import_source(const struct hf_cli *cli, const json_t *source,
                                               struct hf_ha_service *out, struct hf_error *err)
{
    const char *backend = hf_cli_text(source, "backend", "");
    bool on_zookeeper = strcmp(backend, hf_ha_kinds[HF_HA_ZOOKEEPER]) == 0;
    enum hf_status status = hf_ha_service_parse(
        "from", on_zookeeper ? hf_cli_text(source, "store", "") : backend, out, err);

    out->context = hf_cli_text(source, "context", NULL);
    return status == HF_OK ? service_complete(cli, out, err) : status;
}

enum hf_status hf_ha_address_of_import_source(const struct hf_cli *cli, const json_t *source,
                                              struct hf_ha_address *out, struct hf_error *err)
{
    *out = (struct hf_ha_address){.namespace_is_given = true};
    snprintf(out->namespace_, sizeof out->namespace_, "%s", hf_cli_text(source, "namespace", ""));
    snprintf(out->cluster, sizeof out->cluster, "%s", hf_cli_text(source, "cluster_id", ""));
    return service_of_import_source(cli, source, &out->service, err);
}

enum hf_status hf_ha_address_of_archive(const struct hf_cli *cli, const json_t *manifest,
                                        bool is_trusted, struct hf_ha_address *out,
                                        struct hf_error *err)
{
    static const char prefix[] = "zookeeper:";
    const char *store = hf_cli_text(manifest, "store", "");
    const char *archived = hf_cli_text(manifest, "cluster", "");
    const char *name = cli->opt.cluster_id != NULL ? cli->opt.cluster_id : archived;
    const char *id = name + strspn(name, "/");
    char qualified[HF_CONFIG_TEXT_MAX + 1];
    struct hf_ha_service service = {.kind = HF_HA_HOLDFAST};
    enum hf_status status = service_of_archive(cli, manifest, &service, err);

    if (status == HF_OK && is_trusted && service.kind == HF_HA_ZOOKEEPER &&
        service.hosts[0] == '\0' && cli->opt.zookeeper == NULL &&
        strncmp(store, prefix, sizeof prefix - 1) == 0) {
        status = hf_ha_service_parse("from", store, &service, err);
        if (cli->opt.zookeeper_root != NULL)
            service.root = NULL;
    }
    if (is_trusted && service.context == NULL && cli->opt.context == NULL)
        service.context = hf_cli_text(manifest, "context", NULL);
    /* The undo of a move also uses the options that give access to the source. */
    const json_t *source = json_object_get(manifest, "source");
    struct hf_ha_service services[2] = {service};
    struct hf_ha_address addresses[2];
    if (status == HF_OK && source != NULL)
        status = service_of_import_source(cli, source, &services[1], err);
    if (status != HF_OK)
        return status;
    /* A --cluster-id without a namespace is in the archive's namespace. */
    if (service.kind != HF_HA_ZOOKEEPER && strchr(id, '/') == NULL &&
        strchr(archived, '/') != NULL) {
        snprintf(qualified, sizeof qualified, "%.*s/%s", (int)strcspn(archived, "/"), archived, id);
        name = qualified;
    }
    /* The archive has the ID relative to the root that was used. */
    if (service.kind == HF_HA_ZOOKEEPER && strchr(id, '/') != NULL && strcmp(id, archived) == 0) {
        snprintf(qualified, sizeof qualified, "/%s", id);
        name = qualified;
    }
    status = hf_ha_addresses_make(cli, services, source != NULL ? 2 : 1, name, addresses, err);
    if (status == HF_OK)
        *out = addresses[0];
    return status;
}
