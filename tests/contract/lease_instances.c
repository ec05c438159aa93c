#include "tests/contract/lease_instances.h"

#include "backends/kubernetes/election_kubernetes.h"
#include "backends/election_standalone.h"
#include "backends/zookeeper/election_zookeeper.h"
#include "base/config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Filled once, since the elections borrow it. */
static struct hf_config config;

static void take_text(char out[HF_CONFIG_TEXT_MAX], const char *variable)
{
    const char *text = getenv(variable);

    if (text != NULL)
        snprintf(out, HF_CONFIG_TEXT_MAX, "%s", text);
}

static void take_ms(uint64_t *out, const char *variable)
{
    const char *text = getenv(variable);

    if (text != NULL)
        *out = strtoull(text, NULL, 10);
}

static void take_config(void)
{
    if (config.election[0] != '\0')
        return;
    hf_config_init(&config);
    take_text(config.zookeeper_quorum, "HF_TEST_ZOOKEEPER_QUORUM");
    take_ms(&config.zookeeper_session_timeout, "HF_TEST_ZOOKEEPER_SESSION_MS");
    take_text(config.zookeeper_acl, "HF_TEST_ZOOKEEPER_ACL");
    take_text(config.zookeeper_auth_file, "HF_TEST_ZOOKEEPER_AUTH_FILE");
    take_text(config.kubernetes_kubeconfig, "HF_TEST_KUBERNETES_CONFIG");
    take_text(config.kubernetes_context, "HF_TEST_KUBERNETES_CONTEXT");
    take_text(config.kubernetes_namespace, "HF_TEST_KUBERNETES_NAMESPACE");
    take_ms(&config.kubernetes_lease_duration, "HF_TEST_KUBERNETES_LEASE_MS");
    take_ms(&config.kubernetes_renew_deadline, "HF_TEST_KUBERNETES_RENEW_MS");
    take_ms(&config.kubernetes_retry_period, "HF_TEST_KUBERNETES_RETRY_MS");
    snprintf(config.replica_name, sizeof config.replica_name, "contract");
}

static enum hf_status standalone_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                      const char *scope, const struct hf_lease_listener *listener,
                                      struct hf_error *err)
{
    (void)scope;
    return hf_election_standalone_open(out_lease, loop, NULL, listener, err);
}

static enum hf_status zookeeper_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                     const char *scope, const struct hf_lease_listener *listener,
                                     struct hf_error *err)
{
    take_config();
    snprintf(config.zookeeper_path_root, sizeof config.zookeeper_path_root, "/contract/%s", scope);
    return hf_election_zookeeper_open(out_lease, loop, &config, listener, err);
}

static enum hf_status kubernetes_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                      const char *scope, const struct hf_lease_listener *listener,
                                      struct hf_error *err)
{
    take_config();
    snprintf(config.kubernetes_lease, sizeof config.kubernetes_lease, "%s", scope);
    take_text(config.kubernetes_lease, "HF_TEST_KUBERNETES_LEASE");
    return hf_election_kubernetes_open(out_lease, loop, &config, listener, err);
}

static const struct contract_lease instances[] = {
    {.name = "standalone", .open = standalone_open},
    {.name = "zookeeper", .open = zookeeper_open, .has_rivals = true, .has_line = true},
    {.name = "kubernetes", .open = kubernetes_open, .has_rivals = true},
};

const struct contract_lease *contract_lease_find(const char *name)
{
    for (size_t i = 0; i < sizeof instances / sizeof instances[0]; i++) {
        if (strcmp(instances[i].name, name) == 0)
            return &instances[i];
    }
    return NULL;
}

const struct contract_lease *contract_lease_chosen(void)
{
    const char *name = getenv("HF_TEST_ELECTION");

    return contract_lease_find(name != NULL ? name : "standalone");
}
