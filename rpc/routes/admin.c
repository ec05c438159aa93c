/* What people and monitoring call: docs/reference/http-api.md section 7. Lists are pages: at most ?limit=
 * entries, and "next" is what to pass as ?after= for the page behind. A list across clusters
 * leaves out those that the caller may not see.
 *
 * Status and health are this replica's own and answered at once; everything from the
 * store waits for a barrier (hf_call_read), so that it is never older than the request.
 */
#include "rpc/routes/handlers.h"

#include "rpc/jobs/cluster_workload.h"
#include "rpc/routes/cluster_list.h"
#include "rpc/routes/trashed_jars.h"
#include "rpc/sliced_call.h"
#include "store/catalog_deletion.h"
#include "store/clusters.h"
#include "rpc/jobs/run_view.h"
#include "rpc/patterns.h"
#include "store/former_directories.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PAGE_DEFAULT = 500, PAGE_MAX = 5000 };

/* For probes, without credentials: alive, and with ?ready also whether a leader is known.
 * Nothing else is told, since every client may ask. */
void hf_handler_healthz(struct hf_call *call)
{
    const struct hf_service_ops *ops = call->service->ops;
    bool ready = ops->leads(call->service) || ops->leader(call->service) != NULL;

    if (ready || strncmp(hf_http_query(call->req), "ready", 5) != 0)
        hf_call_answer(call, json_pack("{s:s}", "status", "OK"));
    else
        hf_call_refuse(call, HF_UNAVAILABLE, "not ready");
}

/* For monitoring: ready means that a leader is known, which may be another replica. */
void hf_handler_readyz(struct hf_call *call)
{
    bool leads = call->service->ops->leads(call->service);

    if (leads || call->service->ops->leader(call->service) != NULL)
        hf_call_answer(call, hf_leader_add(call->service, json_pack("{s:s, s:b}", "status", "OK",
                                                                    "leads", leads)));
    else
        hf_call_refuse(call, HF_UNAVAILABLE, "no leading replica is known");
}

/* Runs once the entry in the audit trail is durable: a replica without the lead could not write
 * it. */
static void step_down(struct hf_call *call)
{
    enum hf_status status = call->service->ops->step_down(call->service, &call->error);

    if (status != HF_OK)
        hf_call_fail(call, status);
    else
        hf_call_answer(call, json_pack("{s:b}", "stepping_down", 1));
}

void hf_handler_step_down(struct hf_call *call)
{
    hf_call_audit(call, step_down);
}

void hf_handler_status(struct hf_call *call)
{
    if (hf_call_is_scoped(call))
        hf_scoped_status(call);
    else
        hf_call_answer(call, call->service->ops->status(call->service));
}

/* ------------------------------------------------------------------------ clusters */

static uint64_t count_below(struct hf_keyspace ks, const char *path, const char *suffix)
{
    char prefix[HF_KEY_SIZE_MAX];

    snprintf(prefix, sizeof prefix, "%s%s", path, suffix);
    return hf_keyspace_weight(ks, HF_BYTES_OF_STRING(prefix)).entries;
}

/* Counts the different job ids below /jobs/. The keys are sorted, so those of one job stand
 * together. */
static void jobs_count(struct hf_keyspace ks, const char *path, uint64_t *out_jobs,
                       uint64_t *out_checkpoints)
{
    struct hf_walk walk;
    char last[HF_JOB_ID_SIZE] = "";

    *out_jobs = 0;
    *out_checkpoints = 0;
    hf_walk_init(&walk, ks, path, "/jobs/");
    while (hf_walk_step(&walk)) {
        if (strncmp(walk.rest, last, HF_JOB_ID_SIZE - 1) != 0) {
            snprintf(last, sizeof last, "%.32s", walk.rest);
            (*out_jobs)++;
        }
        *out_checkpoints += strncmp(walk.rest + HF_JOB_ID_SIZE - 1, "/checkpoints/", 13) == 0;
    }
}

/* One cluster for the lists and for GET of the cluster. NULL: not registered. */
static json_t *cluster_json(struct hf_call *call, struct hf_keyspace ks,
                            const struct hf_cluster_ref *ref)
{
    struct hf_cluster_info info = {0};
    struct hf_leader_info leader;
    struct hf_cluster_owner owner;
    struct hf_former_info former;
    char former_id[33] = "";
    char trash_id[33];
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    uint64_t jobs;
    uint64_t checkpoints;
    uint64_t quarantines = 0;

    if (!hf_cluster_get(ks, ref, &info) || !hf_cluster_ref_names(ref->path, ns, name, sizeof ns))
        return NULL;
    bool led = hf_leader_get(ks, ref->path, &leader);
    jobs_count(ks, ref->path, &jobs, &checkpoints);
    bool owned = hf_cluster_owner_get(ks, ref, &owner);
    while (hf_former_next(ks, ref, former_id, &former))
        quarantines++;
    const uint64_t hidden_ms =
        strcmp(call->who.clusters, "*") == 0
            ? 0
            : hf_former_directories_hidden_ms(ks, ref, hf_clusters_fit_path, call->who.clusters,
                                              call->service->ops->wall_ms(call->service));
    return json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:I, s:s?, s:s?, s:I, s:I, s:I, s:I, s:I, s:s?, s:s?, s:I, s:s, "
        "s:s?, s:o, s:o*}",
        "namespace", ns, "cluster", name, "flink_version", info.flink_version, "storage_dir",
        info.storage_dir, "checkpoint_dir", info.checkpoint_dir, "registered_ms",
        (json_int_t)info.registered_ms, "holder", led ? leader.holder : NULL, "leader_session",
        led ? leader.leader_session : NULL, "waiting",
        (json_int_t)hf_sessions_waiting(call->service->sessions, ref->path), "graphs",
        (json_int_t)count_below(ks, ref->path, "/graphs/"), "jobs", (json_int_t)jobs, "checkpoints",
        (json_int_t)checkpoints, "results", (json_int_t)count_below(ks, ref->path, "/results/"),
        "owner", owned ? owner.id : NULL, "owner_name", owned ? owner.name : NULL, "quarantines",
        (json_int_t)quarantines, "ha", "holdfast", "deleted",
        hf_cluster_is_deleted(ks, ref, trash_id) ? trash_id : NULL, "workload_scanned",
        hf_workload_scanned_on_plugin(ks, call->service->config, ref), "former_checkpoint_dirs",
        hf_former_directories_json(ks, ref, hidden_ms));
}

/* The JobManager that leads a cluster. NULL: there is none. */
static json_t *leader_json(struct hf_call *call, struct hf_keyspace ks,
                           const struct hf_cluster_ref *ref)
{
    struct hf_leader_info leader;
    struct hf_address_info page;
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    char sid[33];

    if (!hf_leader_get(ks, ref->path, &leader) ||
        !hf_cluster_ref_names(ref->path, ns, name, sizeof ns))
        return NULL;
    hf_hex_encode(leader.session.bytes, sizeof leader.session.bytes, sid);
    bool has_page = hf_address_get(ks, ref->path, "rest_server", &page);
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:I, s:s?}", "namespace", ns, "cluster",
                     name, "holder", leader.holder, "session", sid, "leader_session",
                     leader.leader_session, "fence", (json_int_t)leader.fence, "granted_ms",
                     (json_int_t)leader.granted_ms, "waiting",
                     (json_int_t)hf_sessions_waiting(call->service->sessions, ref->path), "rest",
                     has_page ? page.address : NULL);
}

void hf_handler_clusters(struct hf_call *call)
{
    static const struct hf_cluster_list list = {"clusters", hf_cluster_next, cluster_json, true};

    hf_cluster_list_answer(call, &list);
}

void hf_handler_leaders(struct hf_call *call)
{
    static const struct hf_cluster_list list = {"leaders", hf_cluster_next, leader_json, false};

    hf_cluster_list_answer(call, &list);
}

const char *hf_unmodified_advice(struct hf_call *call)
{
    char id[2 * HF_CALL_PARAM_SIZE];
    bool is_default = strcmp(call->params[0], "default") == 0;

    /* The ID "flink/orders" arrives as a namespace and a cluster. */
    snprintf(id, sizeof id, "%s%s%s", is_default ? "" : call->params[0], is_default ? "" : "/",
             call->params[1]);
    json_auto_t *cluster =
        hf_clusters_fit(call->who.clusters, "default", id)
            ? hf_zookeeper_cluster_json(hf_call_confirmed(call), call->service->config, id)
            : NULL;

    return cluster != NULL ? ": the cluster uses ZooKeeper HA; list its jobs with `holdfast "
                             "observed`, or show its state with `holdfast orphans explain`. In "
                             "server mode, add --from zookeeper:daemon to commands that accept it"
                           : "";
}

void hf_handler_cluster(struct hf_call *call)
{
    struct hf_keyspace ks = hf_call_confirmed(call);
    json_t *one = cluster_json(call, ks, &call->ref);
    json_auto_t *trashed = hf_trash_as_quarantines(call, ks);
    json_t *count = json_object_get(one, "quarantines");

    json_integer_set(count, json_integer_value(count) + (json_int_t)json_array_size(trashed));
    if (one == NULL)
        hf_call_refuse(call, HF_NOT_FOUND, "cluster %s/%s is not registered%s", call->params[0],
                       call->params[1], hf_unmodified_advice(call));
    else
        hf_call_answer(call, one);
}

/* ---------------------------------------------------------------------------- audit */

/* NULL: the entry cannot be read. */
static json_t *audit_json(const struct hf_entry *entry)
{
    struct hf_audit_info info;
    uint64_t id;

    if (!hf_audit_decode(entry, &id, &info))
        return NULL;
    return json_pack("{s:I, s:I, s:I, s:s, s:s, s:s, s:s}", "id", (json_int_t)id, "revision",
                     (json_int_t)entry->mod_revision, "at_ms", (json_int_t)info.at_ms, "who",
                     info.who, "address", info.address, "method", info.method, "path", info.path);
}

struct audit_page {
    struct hf_sliced_call sliced;
    struct hf_walk walk;
    uint64_t last; /* the ID of the last entry */
    uint64_t left;
};

static bool audit_step(struct hf_sliced_call *sliced)
{
    struct audit_page *p = HF_CONTAINER_OF(sliced, struct audit_page, sliced);

    if (!hf_walk_step(&p->walk))
        return false;
    json_t *one = audit_json(&p->walk.entry);
    if (one != NULL && p->left-- == 0) {
        json_decref(one);
        hf_sliced_member(sliced, "next", json_sprintf("%" PRIu64, p->last));
        return false;
    }
    hf_sliced_item(sliced, one);
    p->last = strtoull(p->walk.rest, NULL, 10);
    return true;
}

/* Entries have consecutive numbers. The newest 10,000 are there. */
void hf_handler_audit(struct hf_call *call)
{
    struct audit_page *p = hf_sliced_new(call, sizeof *p, audit_step);
    char from[32];

    if (p == NULL)
        return;
    /* ?newest=N begins N entries before the end. */
    uint64_t newest = hf_call_query_number(call, "newest", 0, PAGE_MAX);
    uint64_t end = newest > 0 ? hf_audit_next_id(p->sliced.ks) - 1 : 0;
    p->left = hf_call_query_number(call, "limit", newest > 0 ? newest : PAGE_DEFAULT, PAGE_MAX);
    p->last = hf_call_query_number(call, "after", 0, INT64_MAX);
    if (end > newest && end - newest > p->last)
        p->last = end - newest;
    snprintf(from, sizeof from, "/audit/%019" PRIu64, p->last + 1);
    hf_walk_init(&p->walk, p->sliced.ks, "/audit/", "");
    hf_keyspace_seek(&p->walk.iter, p->sliced.ks, HF_BYTES_OF_STRING(from));
    hf_sliced_list(&p->sliced, "audit");
    hf_sliced_run(&p->sliced);
}
