#include "cli/common/ha_service.h"

#include <string.h>
#include <strings.h>

const char *const hf_ha_kinds[HF_HA_KIND_COUNT] = {"holdfast", "kubernetes", "zookeeper"};

static enum hf_status parse_address(const char *option, const char *address,
                                    struct hf_ha_service *out, struct hf_error *err)
{
    size_t size = strcspn(address, "/");

    if (out->kind == HF_HA_HOLDFAST)
        return hf_error_set(err, HF_INVALID, "--%s holdfast takes no address; use --endpoint",
                            option);
    if (out->kind == HF_HA_KUBERNETES && address[0] != '\0') {
        out->context = address;
        return HF_OK;
    }
    if (size == 0 || size >= sizeof out->hosts)
        return hf_error_set(err, HF_INVALID,
                            "--%s: the address '%.200s' is empty or too long; use "
                            "kubernetes:CONTEXT or zookeeper:HOST:PORT,...[/ROOT]",
                            option, address);
    memcpy(out->hosts, address, size);
    out->root = address[size] == '/' ? address + size : NULL;
    return HF_OK;
}

enum hf_status hf_ha_service_parse(const char *option, const char *text, struct hf_ha_service *out,
                                   struct hf_error *err)
{
    size_t size = strcspn(text, ":");

    *out = (struct hf_ha_service){.kind = HF_HA_HOLDFAST};
    for (size_t i = 0; i < HF_HA_KIND_COUNT; i++) {
        if (strlen(hf_ha_kinds[i]) == size && strncasecmp(text, hf_ha_kinds[i], size) == 0) {
            out->kind = (enum hf_ha_kind)i;
            return text[size] == ':' ? parse_address(option, text + size + 1, out, err) : HF_OK;
        }
    }
    return hf_error_set(err, HF_INVALID,
                        "--%s must be holdfast, kubernetes or zookeeper, not %.200s", option, text);
}

enum hf_status hf_ha_service_add(const char *text, struct hf_cli_options *opt,
                                 char hosts[HF_CLI_HOSTS_SIZE], struct hf_error *err)
{
    struct hf_ha_service service;

    if (hf_ha_service_parse("from", text, &service, err) != HF_OK)
        return HF_INVALID;
    if ((service.kind == HF_HA_KUBERNETES && (opt->kubernetes || opt->context != NULL)) ||
        (service.kind == HF_HA_ZOOKEEPER && opt->zookeeper != NULL))
        return hf_error_set(err, HF_INVALID,
                            "%s is named twice, but only one service of each kind can be read",
                            hf_ha_kinds[service.kind]);
    if (service.kind == HF_HA_ZOOKEEPER && service.hosts[0] == '\0')
        return hf_error_set(err, HF_INVALID, "zookeeper needs the hosts; use zookeeper:HOSTS");
    opt->holdfast = opt->holdfast || service.kind == HF_HA_HOLDFAST;
    opt->kubernetes = opt->kubernetes || service.kind == HF_HA_KUBERNETES;
    if (service.context != NULL)
        opt->context = service.context;
    if (service.root != NULL)
        opt->zookeeper_root = service.root;
    if (service.hosts[0] != '\0')
        opt->zookeeper = memcpy(hosts, service.hosts, sizeof service.hosts);
    return HF_OK;
}
