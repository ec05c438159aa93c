#include "daemon/tasks/cluster_rules.h"

#include "rpc/access.h"
#include "store/catalog.h"

static void confinement_wire(struct hf_wire *w, struct hf_confinement *confinement)
{
    HF_WIRE(w, confinement->has_rules);
    hf_wire_bytes(w, &confinement->directories);
}

void hf_named_cluster_rules_write(struct hf_wire *w, const struct hf_access *access, const char *ns,
                                  const char *name)
{
    hf_auto_buf struct hf_buf directories = HF_BUF(HF_WIRE_MAX);
    struct hf_confinement confinement = {
        .has_rules = access != NULL && hf_access_folders_of(access, ns, name, &directories)};
    if (directories.failed != HF_OK)
        hf_wire_fail(w);
    confinement.directories = hf_buf_bytes(&directories);
    confinement_wire(w, &confinement);
}

void hf_cluster_rules_write(struct hf_wire *w, const struct hf_access *access, const char *cluster)
{
    char ns[HF_NAME_MAX + 1] = "";
    char name[HF_NAME_MAX + 1] = "";

    if (!hf_cluster_ref_names(cluster, ns, name, sizeof ns))
        hf_wire_fail(w);
    hf_named_cluster_rules_write(w, access, ns, name);
}

struct hf_confinement hf_cluster_rules_read(struct hf_wire *w)
{
    struct hf_confinement confinement = {0};

    confinement_wire(w, &confinement);
    confinement.has_rules |= !hf_wire_is_good(w);
    return confinement;
}
