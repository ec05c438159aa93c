/* An entry of the table has these members. Times are by the wall clock.
 *
 *   namespace, name   what to search for; in server mode "" and the cluster ID
 *   changed_ms        when the cluster lost its leader; the entry is valid only for that loss
 *   added_ms          when the entry was created
 *   noted             see hf_workloads_expire
 *   state, state_ms   an enum hf_workload, and the start of the scan that found it
 *   wanted_ms         since when the cluster should have a leader; NEVER_MS: it should not
 *   result_stores     in server mode, as hf_result_stores_json returns them
 *   answer            only in the task's copy: UNKNOWN, SUSPENDED or STARTING */
#include "daemon/orphans/workloads.h"

#include "backends/kubernetes/kubernetes_names.h"
#include "base/log.h"
#include "loop/clock.h"
#include "maintenance/sources/flink_kubernetes.h"
#include "maintenance/sources/result_stores.h"
#include "rpc/jobs/cluster_workload.h"
#include "store/events.h"

#include <stdio.h>
#include <string.h>

enum {
    /* A failover needs no scan, and a suspension is found before cluster-without-leader fires. */
    SETTLES_MS = 30 * 1000,
    /* The time that an upgrade or an eviction may take, with a new node and an image pull. */
    GRACE_MS = 5 * 60 * 1000,
    KEY_SIZE = HF_PATH_MAX + 16,
};

#define NEVER_MS ((uint64_t)INT64_MAX)

static uint64_t number_of(const json_t *entry, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(entry, key));
}

static void number_set(json_t *entry, const char *key, uint64_t number)
{
    json_object_set_new(entry, key, json_integer((json_int_t)number));
}

/* ---------------------------------------------------------------------------- the table */

static const char *key_of(enum hf_job_source source, const char *cluster_path, char key[KEY_SIZE])
{
    snprintf(key, KEY_SIZE, "%u%s", (unsigned)source, cluster_path);
    return key;
}

/* Borrowed. NULL: the cluster has no valid entry. */
static json_t *entry_find(const json_t *table, const struct hf_job_cluster *c, char key[KEY_SIZE])
{
    json_t *entry = json_object_get(table, key_of(c->source, c->ref.path, key));

    return entry != NULL &&
                   number_of(entry, "changed_ms") == hf_events_leader_changed_ms(c->ks, c->ref.path)
               ? entry
               : NULL;
}

/* NULL: the plugin has reported no owner on Kubernetes. */
static json_t *entry_new(const struct hf_job_cluster *c)
{
    const json_int_t changed_ms = (json_int_t)hf_events_leader_changed_ms(c->ks, c->ref.path);
    struct hf_workload_name workload = {.namespace_ = ""};

    if (c->source == HF_SOURCE_PLUGIN && !hf_workload_name_get(c->ks, &c->ref, &workload))
        return NULL;
    return json_pack("{s:s, s:s, s:I, s:I}", "namespace", workload.namespace_, "name",
                     c->source == HF_SOURCE_PLUGIN ? workload.name : c->name, "changed_ms",
                     changed_ms, "wanted_ms", changed_ms);
}

bool hf_workloads_note(json_t *table, const struct hf_job_cluster *cluster, uint64_t scanned_ms)
{
    char key[KEY_SIZE];
    json_t *entry = entry_find(table, cluster, key);

    if (entry == NULL) {
        entry = entry_new(cluster);
        if (json_object_set_new_nocheck(table, key, entry) != 0)
            return false;
        number_set(entry, "added_ms", hf_clock_wall_ms());
    }
    json_object_set_new(entry, "noted", json_true());
    const uint64_t state = number_of(entry, "state");
    const uint64_t due_ms = state == HF_WORKLOAD_STARTING || state == HF_WORKLOAD_RESUMING
                                ? number_of(entry, "wanted_ms") + GRACE_MS
                                : number_of(entry, "changed_ms") + SETTLES_MS;
    return due_ms <= hf_clock_wall_ms() &&
           (scanned_ms < due_ms || scanned_ms <= number_of(entry, "added_ms"));
}

void hf_workloads_expire(json_t *table)
{
    const char *key;
    json_t *entry;
    void *next;

    json_object_foreach_safe(table, next, key, entry)
    {
        if (json_object_del(entry, "noted") != 0)
            json_object_del(table, key);
    }
}

/* While Kubernetes cannot be read, an old answer stops excusing the cluster, but an alert continues. */
enum hf_workload hf_workloads_get(const json_t *table, const struct hf_job_cluster *cluster)
{
    char key[KEY_SIZE];
    const json_t *entry = entry_find(table, cluster, key);
    const enum hf_workload state = (enum hf_workload)number_of(entry, "state");
    const uint64_t valid_ms = 3 * cluster->service->config->orphans_interval + GRACE_MS;

    return state == HF_WORKLOAD_OVERDUE ||
                   number_of(entry, "state_ms") + valid_ms >= hf_clock_wall_ms()
               ? state
               : HF_WORKLOAD_UNKNOWN;
}

json_t *hf_workloads_result_stores(const json_t *table, const char *cluster_path)
{
    char key[KEY_SIZE];

    return json_object_get(json_object_get(table, key_of(HF_SOURCE_ZOOKEEPER, cluster_path, key)),
                           "result_stores");
}

/* Only a scan that began after the grace period makes a cluster overdue, because the workload may have
 * been suspended since an earlier one. */
void hf_workloads_update(json_t *table, json_t *copy, uint64_t scanned_ms)
{
    const char *key;
    json_t *answered;

    json_object_foreach(copy, key, answered)
    {
        json_t *entry = json_object_get(table, key);
        if (entry == NULL || json_object_get(answered, "answer") == NULL ||
            number_of(entry, "changed_ms") != number_of(answered, "changed_ms"))
            continue;
        const uint64_t before = number_of(entry, "state");
        uint64_t state = number_of(answered, "answer");
        if (state != HF_WORKLOAD_STARTING)
            number_set(entry, "wanted_ms", NEVER_MS);
        else if (number_of(entry, "wanted_ms") > scanned_ms)
            number_set(entry, "wanted_ms", scanned_ms);
        if (number_of(entry, "wanted_ms") + GRACE_MS <= scanned_ms)
            state = HF_WORKLOAD_OVERDUE;
        else if (state == HF_WORKLOAD_STARTING &&
                 (before == HF_WORKLOAD_SUSPENDED || before == HF_WORKLOAD_RESUMING))
            state = HF_WORKLOAD_RESUMING;
        number_set(entry, "state", state);
        number_set(entry, "state_ms", scanned_ms);
        json_object_set(entry, "result_stores", json_object_get(answered, "result_stores"));
    }
}

/* ---------------------------------------------------------------------------- the task */

/* A FlinkDeployment takes precedence, because the operator scales and deletes its Deployment in an upgrade.
 * Only its spec counts: the status is SUSPENDED during an upgrade too. */
static enum hf_workload resources_want(const struct hf_evidence *e)
{
    enum hf_workload found = HF_WORKLOAD_UNKNOWN;

    for (size_t i = 0; i < e->count_resource; i++) {
        const struct hf_ev_resource *r = &e->rows_resource[i];
        if (r->kind != HF_EV_FLINK_DEPLOYMENT || r->deleted_ms != 0 || r->moved)
            continue;
        if (strcmp(r->desired, "suspended") != 0)
            return HF_WORKLOAD_STARTING;
        found = HF_WORKLOAD_SUSPENDED;
    }
    return found;
}

/* In server mode, another program can have the cluster's name, and must not silence its alert. */
static enum hf_workload workloads_want(const struct hf_evidence *e)
{
    enum hf_workload found = HF_WORKLOAD_UNKNOWN;

    for (size_t i = 0; i < e->count_workload; i++) {
        const struct hf_ev_workload *w = &e->rows_workload[i];
        if (w->component == HF_EV_TASK_MANAGER || w->unread[0] != '\0' || w->deleted_ms != 0 ||
            w->ended || w->kind == HF_EV_CRON_JOB)
            continue;
        if (w->wanted > 0)
            return HF_WORKLOAD_STARTING;
        if (w->component == HF_EV_JOB_MANAGER || e->cluster.backend == HF_EV_HOLDFAST)
            found = HF_WORKLOAD_SUSPENDED;
    }
    return found;
}

static void entry_answer(json_t *entry, const struct hf_evidence *e)
{
    const enum hf_workload answer = resources_want(e);

    if (answer != HF_WORKLOAD_UNKNOWN)
        number_set(entry, "answer", answer);
    else if (hf_evidence_knows(e, HF_EV_DOMAIN_RESOURCES) &&
             hf_evidence_knows(e, HF_EV_DOMAIN_WORKLOADS))
        number_set(entry, "answer", workloads_want(e));
    else if (e->count_failure > 0)
        hf_log_warn("orphans.not_checked", "what=the workload of %s: %s: %s", e->cluster.id,
                    e->rows_failure[0].what, e->rows_failure[0].why);
}

/* A workload that is gone or unreadable leaves the earlier answer. */
static void entry_find_stores(json_t *entry, struct hf_kube_client *client,
                              const struct hf_evidence *e)
{
    struct hf_result_stores stores;

    hf_result_stores_find(client, e, &stores);
    if (stores.of[0].location != HF_RESULTS_ASSUMED || stores.of[1].location != HF_RESULTS_ASSUMED)
        json_object_set_new(entry, "result_stores", hf_result_stores_json(&stores));
}

/* Searches for the clusters of one namespace; "": of all. With `in_tree`, searches all scanned namespaces
 * for the clusters in server mode. */
static void search(json_t *copy, const struct hf_orphans *orphans, const char *scope, bool in_tree)
{
    struct hf_observation seen = {0};
    char store[HF_CONFIG_TEXT_MAX + 16];
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    struct hf_ev_cluster row = {.store = store,
                                .backend = in_tree ? HF_EV_ZOOKEEPER : HF_EV_HOLDFAST,
                                .place = HF_EV_ON_KUBERNETES};
    const char *key;
    json_t *entry;

    snprintf(store, sizeof store, "zookeeper:daemon%s", orphans->settings.zookeeper_root);
    json_object_foreach(copy, key, entry)
    {
        row.namespace_ = json_string_value(json_object_get(entry, "namespace"));
        row.id = json_string_value(json_object_get(entry, "name"));
        if (in_tree != (row.namespace_[0] == '\0') ||
            (!in_tree && scope[0] != '\0' && strcmp(scope, row.namespace_) != 0))
            continue;
        struct hf_evidence *e = hf_observation_get(&seen, &row);
        /* Only a cluster with HA metadata can have moved to another HA service. */
        if (e != NULL)
            (void)hf_evidence_add_object(e, &(struct hf_ev_object){.name = key});
    }
    while (hf_kube_next_namespace(&scope, namespace_))
        hf_flink_kubernetes_owners(hf_orphans_kubernetes(orphans),
                                   namespace_[0] != '\0' ? namespace_ : NULL, HF_OWNERS_FOR_REPORT,
                                   &seen);
    for (size_t i = 0; i < seen.count; i++) {
        const struct hf_evidence *e = seen.clusters[i];
        for (size_t k = 0; k < e->count_object; k++) {
            entry = json_object_get(copy, e->rows_object[k].name);
            entry_answer(entry, e);
            if (in_tree)
                entry_find_stores(entry, hf_orphans_kubernetes(orphans), e);
        }
    }
    hf_observation_release(&seen);
}

void hf_workloads_answer(json_t *copy, const struct hf_orphans *orphans)
{
    const char *at = orphans->settings.config->orphans_namespace;
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];

    search(copy, orphans, at, true);
    while (hf_kube_next_namespace(&at, namespace_))
        search(copy, orphans, namespace_, false);
}
