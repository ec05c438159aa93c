#include "daemon/common/orphan_sources.h"

#include "base/memory.h"
#include "rpc/json.h"

#include <string.h>

bool hf_orphan_sources_are_own_door(const struct hf_config *config)
{
    char own[HF_CONFIG_TEXT_MAX];

    hf_config_own_door(config, own, sizeof own);
    return own[0] != '\0' && strcmp(config->orphans_zookeeper, own) == 0;
}

struct hf_orphans_settings hf_orphan_sources_of(const struct hf_config *config,
                                                const struct hf_zk_login *zookeeper)
{
    return (struct hf_orphans_settings){
        .kubernetes = config->orphans_kubernetes != 0,
        .kubeconfig = config->orphans_kubeconfig,
        .context = config->orphans_context,
        .prefers_pod = true,
        .namespace_ = config->orphans_namespace[0] != '\0' ? config->orphans_namespace : NULL,
        .zookeeper = zookeeper,
        .zookeeper_root = config->orphans_zookeeper_root,
        .config = config,
        .min_age_ms = config->orphans_min_age,
        .skips_rest = strcmp(config->orphans_rest, "off") == 0,
        .keeps_away = strcmp(config->orphans_rest, "any") != 0,
    };
}

/* The daemon's own ZooKeeper tree is part of the metadata store. */
static bool has_external_zookeeper(const struct hf_config *config)
{
    return config->orphans_zookeeper[0] != '\0' && !hf_orphan_sources_are_own_door(config);
}

bool hf_orphan_sources_are_external(const struct hf_config *config)
{
    return config->orphans_kubernetes || has_external_zookeeper(config);
}

void hf_orphan_sources_add_roots(const struct hf_config *config, enum hf_workload_roots workloads,
                                 struct hf_roots *roots)
{
    struct hf_error err = {0};

    if (!hf_orphan_sources_are_external(config))
        return;
    hf_auto_free struct hf_orphans *orphans = hf_calloc(1, sizeof *orphans);
    const struct hf_zk_login login =
        hf_zk_login_of(config, config->orphans_zookeeper, HF_ORPHAN_SESSION_MS);
    struct hf_orphans_settings settings =
        hf_orphan_sources_of(config, has_external_zookeeper(config) ? &login : NULL);

    settings.state_dir = "/"; /* required, but a listing of roots does not open it */
    settings.workloads = workloads;
    if (orphans == NULL) {
        hf_roots_fail(roots, HF_NO_MEMORY, "no memory for the sources in orphans.*");
        return;
    }
    hf_json_begin();
    enum hf_status status = hf_orphans_open(orphans, &settings, &err);
    if (status == HF_OK)
        hf_orphans_add_roots(orphans, HF_ORPHANS_ALL_ROOTS, roots);
    else
        hf_roots_fail(roots, status, "a source in orphans.* cannot be read: %s", err.text);
    if (hf_json_out_of_memory())
        hf_roots_fail(roots, HF_NO_MEMORY, "no memory for the sources in orphans.*");
    hf_orphans_close(orphans);
}
