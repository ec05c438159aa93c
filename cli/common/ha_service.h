/* cli/common/ha_service.h: the name of an HA service, as --from, --to and a context write it. */
#ifndef HF_CLI_COMMON_HA_SERVICE_H
#define HF_CLI_COMMON_HA_SERVICE_H

#include "cli/common/cli.h"
#include "maintenance/migrate/import.h"

/* The names of the HA services, in --from and --to and in archives. */
extern const char *const hf_ha_kinds[HF_HA_KIND_COUNT];

/* A parsed "holdfast", "kubernetes[:CONTEXT]" or "zookeeper[:HOSTS[/ROOT]]". A part that the text
 * omits is NULL or "". The pointers point into the text. */
struct hf_ha_service {
    enum hf_ha_kind kind;
    const char *context;
    const char *root;
    bool has_default_root; /* set by cli/ha/ha_address.h when it fills in `root` */
    char hosts[HF_CLI_HOSTS_SIZE];
};
/* option: the option's name, for the error. */
HF_MUST_USE enum hf_status hf_ha_service_parse(const char *option, const char *text,
                                               struct hf_ha_service *out, struct hf_error *err);

/* Sets the options that name the service, beside those of other kinds. `hosts` receives the text that
 * opt->zookeeper points to. HF_INVALID: the text is wrong, or `opt` has a service of that kind. */
HF_MUST_USE enum hf_status hf_ha_service_add(const char *text, struct hf_cli_options *opt,
                                             char hosts[HF_CLI_HOSTS_SIZE], struct hf_error *err);

/* --kubeconfig or --context alone means Kubernetes as well. */
static inline bool hf_ha_names_kubernetes(const struct hf_cli_options *opt)
{
    return opt->kubernetes || opt->kubeconfig != NULL || opt->context != NULL;
}

#endif
