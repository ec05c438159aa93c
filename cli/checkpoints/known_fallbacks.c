#include "cli/checkpoints/known_fallbacks.h"

#include "base/memory.h"
#include "base/uri.h"
#include "cli/common/client.h"
#include "cli/common/settings.h"

static enum hf_status open_storages(struct hf_cli *cli, const char *uri,
                                    struct hf_known_fallbacks *k, struct hf_error *err)
{
    if (hf_cli_config(cli, &k->config, err) != HF_OK)
        return err->status;
    if (k->config == NULL && hf_uri_is_remote(uri)) {
        if ((k->config = hf_calloc(1, sizeof *k->config)) == NULL)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
        hf_config_init(k->config);
    }
    k->storages.config = k->config;
    k->is.storages = &k->storages;
    return HF_OK;
}

enum hf_status hf_known_fallbacks_load(struct hf_cli *cli, const char *uri,
                                       const struct hf_roots *roots,
                                       struct hf_known_fallbacks **out, struct hf_error *err)
{
    struct hf_known_fallbacks *k = *out = hf_calloc(1, sizeof *k);
    struct hf_error why = {0};
    const json_t *each;
    size_t i;

    if (k == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = hf_cli_get_all(cli, "/v1/clusters", &k->clusters, err);
    if (status != HF_OK)
        return status;
    status = hf_cli_get_all(cli, "/v1/runs?limit=5000", &k->runs, &why);
    if (status != HF_OK && status != HF_NOT_FOUND)
        return hf_error_set(err, status, "%s", why.text);
    k->is.stores = hf_services_stores(&roots->services);
    json_array_foreach(json_object_get(k->clusters, "clusters"), i, each)
        hf_fallbacks_add_cluster(&k->is, each);
    json_array_foreach(json_object_get(k->runs, "runs"), i, each)
        hf_fallbacks_add_run(&k->is, each);
    hf_fallbacks_add_roots(&k->is, roots);
    return open_storages(cli, uri, k, err);
}

void hf_known_fallbacks_free(struct hf_known_fallbacks *k)
{
    if (k == NULL)
        return;
    hf_fallbacks_release(&k->is);
    hf_files_by_uri_release(&k->storages);
    json_decref(k->clusters);
    json_decref(k->runs);
    hf_free(k->config);
    hf_free(k);
}
