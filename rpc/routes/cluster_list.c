/* The lists of clusters: "Clusters and jobs" in docs/reference/http-api.md. A page has these phases:
 * the clusters with a path, those on the ZooKeeper-compatible endpoint, and the counts. */
#include "rpc/routes/cluster_list.h"

#include "base/text.h"
#include "rpc/routes/pages.h"
#include "rpc/sliced_call.h"
#include "store/catalog_deletion.h"
#include "store/clusters.h"

#include <stdio.h>
#include <string.h>

#define CLUSTERS "/clusters/"

struct page {
    struct hf_sliced_call sliced;
    const struct hf_cluster_list *list;
    char ns[HF_CALL_PARAM_SIZE];
    char name[HF_CALL_PARAM_SIZE];
    char match[HF_CALL_PARAM_SIZE * 2];
    uint64_t limit;
    bool pages_zookeeper;
    struct hf_cluster_range range;
    struct hf_cluster_ref ref;
    char id[HF_ZOOKEEPER_ID_SIZE];
    /* The position after the last entry: "<namespace> <cluster>" as encoded in the path, or a blank
     * and an encoded ZooKeeper cluster ID. A query parameter cannot contain a slash. */
    char marker[HF_CALL_AFTER_SIZE];
    bool is_first;
    bool is_marker_stale; /* no marker can express the ID of the last entry */
    uint64_t listed;
    bool has_next;
    /* Of the registered clusters that the caller may see. */
    json_int_t clusters;
    json_int_t without_leader;
};

/* ?match= is compared with "namespace cluster", in any case. */
static bool is_selected(const struct page *p, const char *ns, const char *name)
{
    char both[2 * HF_KEY_SIZE_MAX];

    snprintf(both, sizeof both, "%s %s", ns, name);
    return hf_clusters_fit(p->sliced.call->who.clusters, ns, name) &&
           (p->ns[0] == '\0' || strcmp(p->ns, ns) == 0) &&
           (p->name[0] == '\0' || strcmp(p->name, name) == 0) && strcasestr(both, p->match) != NULL;
}

/* ---------------------------------------------------------------------------- counts */

static void counts_begin(struct page *p)
{
    p->ref.path[0] = '\0';
    hf_cluster_range_init(&p->range, p->sliced.call->who.clusters, NULL, NULL);
}

/* False: all clusters have been counted. */
static bool count_next(struct page *p)
{
    struct hf_keyspace ks = p->sliced.ks;
    struct hf_leader_info leader;
    char trash[33];

    if (!hf_cluster_range_next(&p->range, hf_cluster_next, ks, &p->ref))
        return false;
    if (!hf_clusters_fit_path(p->sliced.call->who.clusters, p->ref.path))
        return true;
    if (hf_leader_get(ks, p->ref.path, &leader)) {
        p->clusters++;
    } else if (!hf_cluster_is_deleted(ks, &p->ref, trash)) {
        p->clusters++;
        p->without_leader++;
    }
    return true;
}

static bool counts_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);

    if (count_next(p))
        return true;
    hf_sliced_member(
        sliced, "counts",
        json_pack("{s:I, s:I}", "clusters", p->clusters, "without_leader", p->without_leader));
    return false;
}

static bool status_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);
    struct hf_service *service = sliced->call->service;

    if (count_next(p))
        return true;
    json_auto_t *status = service->ops->status(service);
    hf_sliced_members(sliced, status, "clusters");
    hf_sliced_member(sliced, "clusters", json_integer(p->clusters));
    hf_sliced_member(sliced, "scoped", json_true());
    return false;
}

void hf_scoped_status(struct hf_call *call)
{
    struct page *p = hf_sliced_new(call, sizeof *p, status_step);

    if (p == NULL)
        return;
    counts_begin(p);
    hf_sliced_run(&p->sliced);
}

/* ---------------------------------------------------------------------------- pages */

static bool page_end(struct page *p)
{
    if (p->has_next)
        hf_sliced_member(&p->sliced, "next", json_string(p->marker));
    counts_begin(p);
    p->sliced.step = counts_step;
    return p->list->is_complete && hf_call_query_true(p->sliced.call, "counts");
}

static bool zookeeper_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);
    const struct hf_config *config = sliced->call->service->config;
    char encoded[3 * HF_NAME_MAX + 4] = "";

    if (!hf_cluster_range_next_id(&p->range, sliced->ks, config, p->id))
        return page_end(p);
    json_t *cluster = is_selected(p, "default", p->id)
                          ? hf_zookeeper_cluster_json(sliced->ks, config, p->id)
                          : NULL;
    if (cluster != NULL && p->pages_zookeeper) {
        if (p->listed++ >= p->limit && !p->is_marker_stale) {
            json_decref(cluster);
            p->has_next = true;
            return page_end(p);
        }
        /* Clients encode the marker again, which must fit into their request. */
        p->is_marker_stale = !hf_text_is_visible(p->id) ||
                             !hf_percent_encode(encoded, HF_NAME_MAX, p->id, HF_UNRESERVED);
        snprintf(p->marker, sizeof p->marker, " %s", encoded);
    }
    hf_sliced_item(sliced, cluster);
    return true;
}

/* Without ?paged=true, the first page has all clusters on the endpoint. */
static bool zookeeper_begin(struct page *p)
{
    if (!p->list->is_complete || !hf_zookeeper_is_served(p->sliced.call->service->config))
        return page_end(p);
    hf_sliced_list(&p->sliced, "unmodified");
    if (p->pages_zookeeper ? p->has_next : !p->is_first)
        return page_end(p);
    p->sliced.step = zookeeper_step;
    return true;
}

static bool path_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    if (p->marker[0] == ' ' ||
        !hf_cluster_range_next(&p->range, p->list->next, sliced->ks, &p->ref))
        return zookeeper_begin(p);
    if (!hf_cluster_ref_names(p->ref.path, ns, name, sizeof ns) || !is_selected(p, ns, name))
        return true;
    if (p->listed >= p->limit) {
        p->has_next = true;
        return zookeeper_begin(p);
    }
    json_t *cluster = p->list->view(sliced->call, sliced->ks, &p->ref);
    p->listed += cluster != NULL;
    hf_sliced_item(sliced, cluster);
    snprintf(p->marker, sizeof p->marker, "%.*s", HF_PATH_MAX, p->ref.path + strlen(CLUSTERS));
    char *slash = strchr(p->marker, '/');
    if (slash != NULL)
        *slash = ' ';
    return true;
}

/* False: the call has been refused. */
static bool marker_parse(struct page *p)
{
    if (!hf_page_text(p->sliced.call, "after", p->marker, sizeof p->marker))
        return false;
    p->is_first = p->marker[0] == '\0';
    if (p->marker[0] == ' ')
        return hf_name_decode(p->marker + 1, strlen(p->marker + 1), p->id, sizeof p->id) ||
               hf_call_refuse(p->sliced.call, HF_INVALID,
                              "?after= must be the \"next\" of the previous page");
    if (!p->is_first)
        snprintf(p->ref.path, sizeof p->ref.path, CLUSTERS "%s", p->marker);
    for (char *c = p->ref.path; *c != '\0'; c++)
        *c = *c == ' ' ? '/' : *c;
    return true;
}

void hf_cluster_list_answer(struct hf_call *call, const struct hf_cluster_list *list)
{
    struct page *p = hf_sliced_new(call, sizeof *p, path_step);

    if (p == NULL || !marker_parse(p) || !hf_page_filter(call, "namespace", p->ns, sizeof p->ns) ||
        !hf_page_filter(call, "cluster", p->name, sizeof p->name))
        return;
    if (!hf_page_text(call, "match", p->match, sizeof p->match))
        return;
    p->list = list;
    p->limit = hf_page_limit(call);
    p->pages_zookeeper = hf_call_query_true(call, "paged");
    hf_cluster_range_init(&p->range, call->who.clusters, p->ns, p->name);
    hf_sliced_list(&p->sliced, list->field);
    hf_sliced_run(&p->sliced);
}
