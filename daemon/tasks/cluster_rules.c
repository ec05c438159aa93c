#include "daemon/tasks/cluster_rules.h"

#include "daemon/tasks/directory_owners.h"
#include "rpc/access.h"
#include "store/catalog.h"

static void confinement_wire(struct hf_wire *w, struct hf_confinement *confinement)
{
    HF_WIRE(w, confinement->has_rules);
    hf_wire_bytes(w, &confinement->directories);
    hf_wire_bytes(w, &confinement->owners);
    HF_WIRE(w, confinement->team);
}

static void rules_write(struct hf_wire *w, struct hf_service *service, const char *ns,
                        const char *name, bool with_owners)
{
    const struct hf_access *access = service->access;
    hf_auto_buf struct hf_buf directories = HF_BUF(HF_WIRE_MAX);
    hf_auto_buf struct hf_buf owners = HF_BUF(HF_WIRE_MAX);
    struct hf_confinement confinement = {
        .has_rules = access != NULL && hf_access_folders_of(access, ns, name, &directories),
        .team = hf_directory_team(ns)};

    if (directories.failed != HF_OK ||
        (with_owners && !hf_directory_owners_append(service, "", &owners)))
        hf_wire_fail(w);
    confinement.directories = hf_buf_bytes(&directories);
    confinement.owners = hf_buf_bytes(&owners);
    confinement_wire(w, &confinement);
}

void hf_named_cluster_rules_write(struct hf_wire *w, struct hf_service *service, const char *ns,
                                  const char *name)
{
    rules_write(w, service, ns, name, true);
}

void hf_cluster_rules_write(struct hf_wire *w, struct hf_service *service, const char *cluster,
                            bool with_owners)
{
    char ns[HF_NAME_MAX + 1] = "";
    char name[HF_NAME_MAX + 1] = "";

    if (!hf_cluster_ref_names(cluster, ns, name, sizeof ns))
        hf_wire_fail(w);
    rules_write(w, service, ns, name, with_owners);
}

struct hf_confinement hf_cluster_rules_read(struct hf_wire *w)
{
    struct hf_confinement confinement = {0};

    confinement_wire(w, &confinement);
    confinement.has_rules |= !hf_wire_is_good(w);
    return confinement;
}
