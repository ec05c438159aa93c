#include "daemon/monitor/observer_clusters.h"

#include "store/clusters.h"

#include <stdio.h>
#include <string.h>

/* "http://host..." or "https://host...", without a query and without characters that a URL
 * cannot hold. Addresses come from HA metadata as well, which is not trusted. */
static bool is_url(const char *text)
{
    bool secure = strncmp(text, "https://", 8) == 0;

    if (!secure && strncmp(text, "http://", 7) != 0)
        return false;
    const char *host = text + (secure ? 8 : 7);
    return host[0] != '\0' && host[0] != '/' && strpbrk(host, " \"<>\\^`{|}?#") == NULL;
}

/* One entry of observe.clusters, "NAMESPACE/CLUSTER=URL" or "CLUSTER=URL". Changes the text. */
static enum hf_status one_configured(char *text, hf_observer_found_cb found, void *arg,
                                     struct hf_error *err)
{
    struct hf_cluster_ref ref;
    const char *ns = "default";
    char *equals = strchr(text, '=');

    if (equals == NULL || !is_url(equals + 1))
        return hf_error_set(err, HF_INVALID,
                            "observe.clusters: '%.200s' is not NAMESPACE/CLUSTER=http://host:port",
                            text);
    *equals = '\0';
    char *name = strchr(text, '/');
    if (name != NULL) {
        *name++ = '\0';
        ns = text;
    } else {
        name = text;
    }
    if (!hf_cluster_ref_init(&ref, ns, name))
        return hf_error_set(err, HF_INVALID,
                            "observe.clusters: '%.200s' is not a valid cluster name", name);
    if (found != NULL)
        found(arg, ns, name, equals + 1, "setting");
    return HF_OK;
}

enum hf_status hf_observer_configured(const char *text, hf_observer_found_cb found, void *arg,
                                      struct hf_error *err)
{
    char copy[HF_CONFIG_TEXT_MAX];
    char *rest = NULL;
    enum hf_status status = HF_OK;

    snprintf(copy, sizeof copy, "%s", text);
    for (char *one = strtok_r(copy, ", \t\n", &rest); one != NULL && status == HF_OK;
         one = strtok_r(NULL, ", \t\n", &rest))
        status = one_configured(one, found, arg, err);
    return status;
}

/* The leading JobManager publishes its addresses below the cluster's "/leaders/"; that of its
 * REST interface is called rest_server, as in Flink. */
void hf_observer_registered(struct hf_keyspace ks, hf_observer_found_cb found, void *arg)
{
    struct hf_cluster_ref ref = {""};

    while (hf_cluster_next(ks, &ref)) {
        char ns[HF_NAME_MAX + 1];
        char name[HF_NAME_MAX + 1];
        struct hf_address_info address;
        if (hf_address_get(ks, ref.path, "rest_server", &address) && is_url(address.address) &&
            hf_cluster_ref_names(ref.path, ns, name, sizeof ns))
            found(arg, ns, name, address.address, "holdfast");
    }
}

/* A list as the routes show it. Only living clusters: the metadata of a dead one names an address
 * that may belong to another program by now. ZooKeeper has no namespaces, so its clusters are in
 * "default". */
static void listed_report(const json_t *list, const char *source, hf_observer_found_cb found,
                          void *arg)
{
    const json_t *cluster;
    size_t i;

    json_array_foreach(list, i, cluster)
    {
        const char *ns = json_string_value(json_object_get(cluster, "namespace"));
        const char *name = json_string_value(json_object_get(cluster, "cluster"));
        const char *url = json_string_value(json_object_get(cluster, "rest"));
        if (ns != NULL && name != NULL && url != NULL && is_url(url) &&
            !json_is_false(json_object_get(cluster, "living")))
            found(arg, ns[0] != '\0' ? ns : "default", name, url, source);
    }
}

void hf_observer_unmodified(struct hf_service *service, hf_observer_found_cb found, void *arg)
{
    json_auto_t *door = service->ops->unmodified(service);
    json_auto_t *scan = service->ops->orphans(service);

    listed_report(door, "zookeeper", found, arg);
    listed_report(json_object_get(scan, "clusters"), "scan", found, arg);
}
