/* Turns options into settings for a look at unmodified Flink's HA metadata
 * (maintenance/orphans/orphans.h). For ZooKeeper the command line has the hosts, and
 * --config the login. JobManagers are not asked by REST here: only what the
 * metadata names counts. */
#include "cli/common/ha_sources.h"

#include "backends/kubernetes/kubernetes_files.h"
#include "base/memory.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"

#include <string.h>

/* ZOOKEEPER_TIMEOUT_MS: the session timeout that is asked for. OLD_MS: files that were saved
 * earlier may show what is no longer so. */
enum { ZOOKEEPER_TIMEOUT_MS = 30 * 1000, OLD_MS = 3600 * 1000 };

/* --kubeconfig or --context alone means Kubernetes as well. */
static bool has_kubernetes(const struct hf_cli *cli)
{
    return cli->opt.kubernetes || cli->opt.kubeconfig != NULL || cli->opt.context != NULL;
}

/* Takes -f: ConfigMaps and workloads are read from files, of all namespaces unless one is given.
 * Does nothing without it. */
static void take_files(const struct hf_cli *cli, struct hf_ha_sources *sources)
{
    struct hf_orphans_settings *settings = &sources->settings;

    for (size_t i = 0; i < cli->opt.file.count; i++)
        sources->files[settings->file_count++] = cli->opt.file.at[i];
    if (settings->file_count == 0)
        return;
    settings->files = sources->files;
    settings->files_are_complete = cli->opt.complete;
    settings->kubernetes = true;
    settings->skips_rest = true;
    settings->of_context = false;
    settings->namespace_ = cli->namespace_is_given ? cli->namespace_ : NULL;
}

void hf_ha_files_tell(const struct hf_orphans *orphans)
{
    const char *lacking = orphans->files != NULL ? hf_kube_files_lacking(orphans->files) : "";
    const char *namespace_ = orphans->settings.namespace_;
    char age[32];
    bool matters = false;

    if (orphans->files == NULL)
        return;
    if (hf_kube_files_saved_ms(orphans->files) + OLD_MS < hf_clock_wall_ms())
        hf_cli_print(stderr, "holdfast: this is how it was %s ago, when the files were saved\n",
                     hf_cli_age((json_int_t)hf_kube_files_saved_ms(orphans->files), age));
    for (size_t i = 0; i < orphans->count; i++)
        matters = matters || orphans->verdicts[i].kind == HF_VERDICT_UNKNOWN;
    if (matters && lacking[0] != '\0')
        hf_cli_print(stderr,
                     "holdfast: the files do not show all %s; add them:\n"
                     "  kubectl get %s %s%s -o yaml >more.yaml    # and -f more.yaml\n"
                     "or say --complete if there are no others\n",
                     lacking, lacking, namespace_ != NULL ? "-n " : "-A",
                     namespace_ != NULL ? namespace_ : "");
}

enum hf_status hf_ha_files_refuse(const struct hf_cli *cli, const char *command,
                                  struct hf_error *err)
{
    if (cli->opt.file.count == 0)
        return HF_OK;
    return hf_error_set(
        err, HF_INVALID,
        "%s changes the cluster, which files cannot: run it without -f, with access "
        "to Kubernetes (--kubeconfig)",
        command);
}

bool hf_ha_sources_given(const struct hf_cli *cli)
{
    return has_kubernetes(cli) || cli->opt.file.count > 0 || cli->opt.zookeeper != NULL;
}

bool hf_ha_sources_partial(const struct hf_cli *cli)
{
    return has_kubernetes(cli) && !cli->opt.all_namespaces;
}

/* The object is on the heap, as its settings point into it. */
enum hf_status hf_ha_sources_new(struct hf_cli *cli, struct hf_ha_sources **out_sources,
                                 struct hf_error *err)
{
    struct hf_ha_sources *sources = hf_calloc(1, sizeof *sources);
    const char *hosts = cli->opt.zookeeper;
    const char *root = cli->opt.zookeeper_root;

    if (sources == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    enum hf_status status = hf_cli_state_dir(cli, sources->state_dir, err);
    if (status == HF_OK)
        status = hf_cli_config(cli, &sources->config, err);
    if (status != HF_OK) {
        hf_free(sources);
        return status;
    }
    sources->settings = (struct hf_orphans_settings){
        .kubernetes = has_kubernetes(cli),
        .kubeconfig = cli->opt.kubeconfig,
        .context = cli->opt.context,
        .namespace_ = cli->opt.all_namespaces ? NULL : cli->namespace_,
        .of_context = !cli->opt.all_namespaces && !cli->namespace_is_given,
        .zookeeper_root = root != NULL ? root : "/flink",
        .config = sources->config,
        .state_dir = sources->state_dir,
        .skips_rest = true,
        .call_ms = (uint64_t)cli->timeout_ms,
    };
    take_files(cli, sources);
    /* Passwords and certificates come from files that --config names, so that none is in the list
     * of processes. */
    sources->login = hf_zk_login_of(sources->config, hosts, ZOOKEEPER_TIMEOUT_MS);
    if (hosts != NULL)
        sources->settings.zookeeper = &sources->login;
    *out_sources = sources;
    return HF_OK;
}

/* Goes on after the first hit: a second one must be noticed. */
static enum hf_status cluster_find(const struct hf_ha_sources *sources, const char *cluster,
                                   const struct hf_evidence **out_evidence, struct hf_error *err)
{
    const struct hf_observation *found = &sources->orphans.found;
    const struct hf_orphans_settings *settings = &sources->orphans.settings;
    const char *namespace_ = settings->kubernetes ? settings->namespace_ : NULL;

    *out_evidence = NULL;
    for (size_t i = 0; i < found->count; i++) {
        if (strcmp(found->clusters[i]->cluster.id, cluster) != 0)
            continue;
        if (*out_evidence != NULL)
            return hf_error_set(err, HF_CONFLICT, "there is more than one cluster '%s'", cluster);
        *out_evidence = found->clusters[i];
    }
    if (*out_evidence == NULL)
        return hf_error_set(err, HF_NOT_FOUND, "no HA metadata of a cluster '%s' was found%s%s",
                            cluster, namespace_ != NULL ? " in namespace " : "",
                            namespace_ != NULL ? namespace_ : "");
    return HF_OK;
}

/* With one cluster the files of all its checkpoints are read, since each tells
 * where its checkpoint lies; for all clusters at once the newest of each job is
 * enough. */
enum hf_status hf_ha_sources_observe(struct hf_cli *cli, const char *cluster,
                                     struct hf_ha_sources **out_sources,
                                     const struct hf_evidence **out_evidence, struct hf_error *err)
{
    enum hf_status status = hf_ha_sources_new(cli, out_sources, err);

    if (status != HF_OK)
        return status;
    struct hf_ha_sources *sources = *out_sources;
    sources->settings.cluster = cluster;
    sources->settings.reads_all = cluster != NULL;
    status = hf_orphans_open(&sources->orphans, &sources->settings, err);
    if (status == HF_OK)
        status = hf_orphans_observe(&sources->orphans, err);
    return status == HF_OK && cluster != NULL ? cluster_find(sources, cluster, out_evidence, err)
                                              : status;
}

void hf_ha_sources_close(struct hf_ha_sources *sources)
{
    if (sources == NULL)
        return;
    hf_orphans_close(&sources->orphans);
    hf_free(sources->config);
    hf_free(sources);
}
