/* A job can be in three places, for example after a migration. The first of these counts:
 *
 *   the catalog, if a JobManager with the plugin leads the cluster
 *   the ZooKeeper tree of server mode
 *   the catalog
 *   what the observer has recorded */
#include "daemon/verify/stored_jobs.h"

#include "base/memory.h"
#include "base/metric.h"
#include "base/quarantine_reason.h"
#include "base/text.h"
#include "daemon/gc/collect_zookeeper.h"
#include "daemon/tasks/runner.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/handle.h"
#include "gc/recovery_choice.h"
#include "loop/background.h"
#include "maintenance/verify/stock_flink.h"
#include "rpc/jobs/leader_state.h"
#include "rpc/jobs/zookeeper_jobs.h"
#include "rpc/patterns.h"
#include "store/clusters.h"
#include "store/job_origin.h"
#include "store/observed.h"
#include "znode/flink_paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ZNODE_COUNTS "/zk/c"

enum { PATH_SIZE = HF_ZNODE_PATH_MAX + 128 };

/* ---------------------------------------------------------------------------- the catalog */

static void catalog_entry_add(struct hf_running_job *job, const struct hf_checkpoint_info *info)
{
    hf_running_job_add_entry(job, info->id, info->completed_ms, info->pointer, info->properties,
                             info->inline_.size > 0);
}

/* `list` is "discards" or "checkpoints". */
static void catalog_snapshots_add(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                  const char *list, struct hf_job_recovery *recovery)
{
    struct hf_checkpoint_info info;
    struct hf_walk walk;
    char suffix[64];

    snprintf(suffix, sizeof suffix, "/jobs/%.32s/%s/", recovery->job, list);
    hf_walk_init(&walk, ks, ref->path, suffix);
    for (int i = 0; i < HF_VERIFY_SNAPSHOTS_MAX && hf_walk_step(&walk); i++) {
        if (hf_checkpoint_decode(walk.entry.value, &info))
            hf_job_recovery_add_snapshot(recovery, info.pointer);
    }
}

/* A checkpoint that needs a retry is no fallback for one that does not. */
static void catalog_checkpoints_add(struct hf_keyspace ks, const char *prefix,
                                    struct hf_running_job *job)
{
    enum hf_recovery_choice choice = HF_RECOVERS_NOTHING;
    struct hf_checkpoint_info info;
    struct hf_walk walk;

    hf_walk_init(&walk, ks, prefix, "");
    while (hf_walk_step(&walk)) {
        const enum hf_recovery_choice before = choice;
        if (!hf_checkpoint_decode(walk.entry.value, &info)) {
            hf_error_set(&job->recovery.obstacle, HF_UNAVAILABLE,
                         "the entry of checkpoint %.20s in the metadata store cannot be read",
                         walk.rest);
        } else if (hf_recovery_choice_offer(&choice, info.quarantined)) {
            job->count = choice == before ? job->count : 0;
            catalog_entry_add(job, &info);
        }
    }
}

static void catalog_blob_dir(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                             struct hf_running_job *job)
{
    struct hf_cluster_info info;
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    char directory[HF_GC_FILES_PATH_MAX];

    if (!hf_cluster_get(ks, ref, &info) || info.storage_dir[0] == '\0' ||
        !hf_cluster_ref_names(ref->path, ns, name, sizeof ns) ||
        !hf_ha_blob_directory(info.storage_dir, name, directory, sizeof directory))
        return;
    job->recovery.blob_dir = hf_job_recovery_keep(&job->recovery, HF_BYTES_OF_STRING(directory));
}

static bool catalog_read(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                         struct hf_stored_job *out)
{
    struct hf_running_job *job = &out->job;
    char prefix[HF_KEY_SIZE_MAX];
    struct hf_leader_info leader;
    struct hf_walk walk;

    snprintf(prefix, sizeof prefix, "%s/jobs/%s/checkpoints/", ref->path, job->recovery.job);
    hf_walk_init(&walk, ks, prefix, "");
    bool has_checkpoints = hf_walk_step(&walk);
    if (hf_payload_get(ks, ref, "graphs", job->recovery.job, &out->graph))
        out->graph_revision = out->graph.revision;
    else
        out->graph = (struct hf_payload_info){.revision = 0};
    if (out->graph_revision == 0 && !has_checkpoints)
        return false;
    out->kind = HF_SOURCE_PLUGIN;
    catalog_blob_dir(ks, ref, job);
    catalog_snapshots_add(ks, ref, "discards", &job->recovery);
    catalog_snapshots_add(ks, ref, "checkpoints", &job->recovery);
    catalog_checkpoints_add(ks, prefix, job);
    if (has_checkpoints && job->count == 0 && job->recovery.obstacle.status == HF_OK)
        hf_error_set(&job->recovery.obstacle, HF_CORRUPT,
                     "all checkpoints of the job are quarantined");
    if (hf_quarantine_is_obstacle(out->graph.quarantined, hf_leader_get(ks, ref->path, &leader)))
        hf_job_recovery_quarantine(&job->recovery, out->graph.quarantined);
    return true;
}

static bool has_discards(struct hf_keyspace ks, const char *cluster, const char *id)
{
    struct hf_walk walk;
    char suffix[64];

    snprintf(suffix, sizeof suffix, "/jobs/%.32s/discards/", id);
    hf_walk_init(&walk, ks, cluster, suffix);
    return hf_walk_step(&walk);
}

void hf_stored_job_seek_newer_state(struct hf_service *service, const char *cluster,
                                    struct hf_stored_job *source)
{
    struct hf_running_job *job = &source->job;
    struct hf_newer_state_search search = {0};
    const struct hf_keyspace ks = service->ops->confirmed(service, &search.store.revision);
    const enum hf_leader_state leader = hf_leader_state_get(service, ks, cluster);
    struct hf_cluster_info info;
    struct hf_job_origin origin;
    struct hf_cluster_ref ref;
    char data[HF_KEY_SIZE_MAX + 1];
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    snprintf(ref.path, sizeof ref.path, "%s", cluster);
    if (source->kind != HF_SOURCE_PLUGIN || service->store_id == NULL ||
        service->store_made_ms == NULL || leader == HF_LEADER_CONNECTED ||
        !hf_cluster_get(ks, &ref, &info) || !hf_cluster_ref_names(cluster, ns, name, sizeof ns))
        return;
    hf_hex_encode(service->store_id->bytes, sizeof service->store_id->bytes, search.store_id);
    if (job->count == 0) {
        search.has_discards = has_discards(ks, cluster, job->recovery.job);
        search.set_aside_ms = hf_job_set_aside_ms(ks, &ref, job->recovery.job);
    }
    snprintf(data, sizeof data, "%s/jobs/%.32s", ref.path, job->recovery.job);
    if (hf_job_origin_get(ks, data, info.storage_dir, &origin)) {
        memcpy(search.run, origin.run, sizeof search.run);
        search.is_foreign_run = strcmp(origin.store_id, search.store_id) != 0;
        search.has_moved = origin.has_moved;
    }
    search.is_accepted = leader == HF_LEADER_SILENT;
    search.store.made_ms = *service->store_made_ms;
    if (job->count > 0)
        hf_newer_state_set_checkpoint(&search, hf_text_or(job->recovery.object, ""),
                                      job->retained[job->count - 1].completed_ms);
    hf_newer_state_request(&job->recovery, &search, info.storage_dir, name);
}

/* ---------------------------------------------------------------------------- ZooKeeper tree */

/* Goes through the children of a znode. */
struct children {
    struct hf_walk walk; /* walk.rest is the child's name */
    const char *parent;
    char path[PATH_SIZE];
};

/* False: the path is invalid. */
static bool children_init(struct children *c, struct hf_keyspace ks, const char *parent)
{
    if (!hf_znode_path_is_valid(HF_BYTES_OF_STRING(parent)))
        return false;
    const struct hf_znode_key key = hf_znode_key_children(HF_BYTES_OF_STRING(parent));
    c->parent = parent;
    hf_walk_init(&c->walk, ks, key.text, "");
    return true;
}

static bool children_next(struct children *c)
{
    if (!hf_walk_step(&c->walk))
        return false;
    snprintf(c->path, sizeof c->path, "%s/%s", c->parent, c->walk.rest);
    return true;
}

static bool has_locks(struct hf_keyspace ks, const char *path)
{
    char locks[PATH_SIZE + 8];
    struct hf_znode_node node;

    snprintf(locks, sizeof locks, "%s/locks", path);
    return hf_znode_node_get(ks, HF_BYTES_OF_STRING(locks), &node);
}

static bool handle_read(const char *path, const struct hf_znode_node *node, struct hf_handle *out,
                        struct hf_running_job *job)
{
    struct hf_error why = {0};

    if (hf_handle_read(node->data, out, &why) == HF_OK && out->kind == HF_HANDLE_FILE)
        return true;
    hf_error_set(&job->recovery.obstacle, HF_INVALID, "the znode %.300s does not reference a file",
                 path);
    return false;
}

static void tree_graph_take(const char *path, const struct hf_znode_node *node,
                            struct hf_stored_job *out)
{
    struct hf_running_job *job = &out->job;
    struct hf_handle handle;

    out->graph_revision = node->modified;
    if (handle_read(path, node, &handle, job))
        hf_job_recovery_set_graph_file(&job->recovery, handle.path);
}

/* The children of a znode are in the order of their IDs, which have a fixed width. */
static void tree_checkpoint_add(struct hf_running_job *job, const char *name, const char *uri)
{
    struct hf_job_recovery *recovery = &job->recovery;

    if (recovery->older_handles == NULL)
        recovery->older_handles = json_array();
    if (recovery->handle_uri != NULL &&
        json_array_append_new(recovery->older_handles, json_string_nocheck(recovery->handle_uri)) !=
            0)
        hf_error_set(&recovery->obstacle, HF_NO_MEMORY, "out of memory");
    hf_running_job_add(job, strtoull(name, NULL, 10), 0, true, HF_BYTES_OF_STRING(uri));
}

/* Since Flink 1.15, an entry in use has the child "locks". Flink deletes that child, then the
 * files, and then the entry. Earlier versions have no such child. */
static bool tree_read(struct hf_keyspace ks, const char *base, struct hf_stored_job *out)
{
    struct hf_running_job *job = &out->job;
    char graph_path[PATH_SIZE];
    char parent[PATH_SIZE];
    struct hf_znode_node graph;
    struct hf_znode_node node;
    struct hf_handle handle;
    struct children c;
    const struct hf_flink_path of = {.cluster = HF_BYTES_OF_STRING(base),
                                     .id = HF_BYTES_OF_STRING(job->recovery.job)};
    const bool has_graph =
        hf_flink_node_find(ks, &of, HF_FLINK_JOB_GRAPH, graph_path, &graph).size > 0;

    if (hf_flink_node_find(ks, &of, HF_FLINK_CHECKPOINTS, parent, &node).size == 0)
        parent[0] = '\0';
    bool uses_locks = has_graph && has_locks(ks, graph_path);
    for (bool is = children_init(&c, ks, parent); is && !uses_locks && children_next(&c);)
        uses_locks = has_locks(ks, c.path);
    for (bool is = children_init(&c, ks, parent); is && children_next(&c);) {
        if ((!uses_locks || has_locks(ks, c.path)) &&
            hf_znode_node_get(ks, HF_BYTES_OF_STRING(c.path), &node) &&
            handle_read(c.path, &node, &handle, job))
            tree_checkpoint_add(job, c.walk.rest, handle.path);
    }
    if (has_graph && (!uses_locks || has_locks(ks, graph_path)))
        tree_graph_take(graph_path, &graph, out);
    out->kind = HF_SOURCE_ZOOKEEPER;
    return out->graph_revision != 0 || job->count > 0 || job->recovery.obstacle.status != HF_OK;
}

static enum hf_job_absence tree_absence(struct hf_keyspace ks, const struct hf_config *config,
                                        const char *name, const char *id)
{
    char address[HF_HANDLE_ADDRESS_MAX];

    if (!hf_zookeeper_leader(ks, config, name, address, sizeof address))
        return HF_ABSENCE_OF_LEADER;
    return hf_zookeeper_job_has(ks, config, name, id, HF_FLINK_JOB_ADDRESS)
               ? HF_ABSENCE_NONE
               : HF_ABSENCE_OF_JOBMASTER;
}

/* The clusters of the tree count as clusters of the namespace "default". */
static bool tree_base(const struct hf_config *config, const char *cluster, char out[PATH_SIZE])
{
    const char *root = config->orphans_zookeeper_root;
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    return hf_collect_zookeeper_has_jobs(config) &&
           hf_cluster_ref_names(cluster, ns, name, sizeof ns) && strcmp(ns, "default") == 0 &&
           snprintf(out, PATH_SIZE, "%.*s/%s", (int)hf_path_size(root, 0), root, name) <
               HF_ZNODE_PATH_MAX;
}

/* ---------------------------------------------------------------------------- observed jobs */

/* Flink does not recover from a savepoint, unless the job was started from it. It reports the path
 * "<checkpoint-not-externally-addressable>" for state in the JobManager. */
static bool observed_read(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                          bool may_have_ended, struct hf_stored_job *out)
{
    struct hf_running_job *job = &out->job;
    struct hf_observed_checkpoint c;
    struct hf_observed_job record;
    struct hf_walk walk;

    if (!hf_observed_job_get(ks, ref, job->recovery.job, &record))
        return false;
    if (!may_have_ended && (hf_observed_state_is_final(hf_observed_state_of(&record)) ||
                            strcmp(hf_observed_state_of(&record), HF_OBSERVED_GONE) == 0))
        return false;
    out->kind = HF_SOURCE_OBSERVED;
    hf_observed_walk_checkpoints(&walk, ks, ref, job->recovery.job);
    while (hf_walk_step(&walk)) {
        if (hf_observed_checkpoint_decode(&walk.entry, &c) && c.run == record.run &&
            !c.is_discarded && (!c.is_savepoint || c.was_restored))
            hf_running_job_add(job, c.id, c.completed_ms, false, c.path);
    }
    if (hf_text_or(job->recovery.checkpoint, "<")[0] == '<')
        hf_error_set(&job->recovery.obstacle, HF_NOT_FOUND,
                     "the JobManager has not reported the path of a checkpoint");
    return true;
}

bool hf_stored_job_read(struct hf_keyspace ks, const struct hf_config *config, const char *cluster,
                        const char *id, struct hf_stored_job *out)
{
    struct hf_cluster_ref ref;
    struct hf_leader_info leader;
    char base[PATH_SIZE];

    *out = (struct hf_stored_job){.job.recovery.job = id};
    snprintf(ref.path, sizeof ref.path, "%s", cluster);
    enum hf_job_state state = hf_job_state_get(ks, &ref, id);
    bool has_ended = state == HF_JOB_ENDING || state == HF_JOB_ENDED;
    bool is_led = hf_leader_get(ks, cluster, &leader);
    if (is_led && !has_ended && catalog_read(ks, &ref, out))
        return true;
    if (tree_base(config, cluster, base) && tree_read(ks, base, out)) {
        out->absence = tree_absence(ks, config,
                                    base + hf_path_size(config->orphans_zookeeper_root, 0) + 1, id);
        return true;
    }
    return !has_ended && (catalog_read(ks, &ref, out) || observed_read(ks, &ref, false, out));
}

bool hf_stored_job_read_observed(struct hf_keyspace ks, const char *cluster, const char *id,
                                 struct hf_stored_job *out)
{
    struct hf_cluster_ref ref;

    *out = (struct hf_stored_job){.job.recovery.job = id};
    snprintf(ref.path, sizeof ref.path, "%s", cluster);
    return observed_read(ks, &ref, true, out);
}

/* ---------------------------------------------------------------------------- the listing */

uint64_t hf_stored_job_after_newest(const struct hf_stored_job *source)
{
    return source->job.count > 0 ? source->job.recovery.checkpoint_id + 1 : 0;
}

int hf_listed_job_order(const struct hf_listed_job *job, const char *cluster, const char *id)
{
    int order = strcmp(job->cluster, cluster);

    return order != 0 ? order : strcmp(job->id, id);
}

/* "<namespace> <cluster> <job>", with the names encoded as in keys. */
json_t *hf_listed_job_marker(const struct hf_listed_job *job)
{
    const char *ns = job->cluster + strlen("/clusters/");
    size_t size = strcspn(ns, "/");

    return json_sprintf("%.*s %s %s", (int)size, ns, ns + size + (ns[size] != '\0'), job->id);
}

const char *hf_listed_job_marker_parse(const char *marker, char cluster[HF_PATH_MAX])
{
    const char *id = strrchr(marker, ' ');

    cluster[0] = '\0';
    if (id == NULL)
        return "";
    snprintf(cluster, HF_PATH_MAX, "/clusters/%.*s", (int)(id - marker), marker);
    char *space = strchr(cluster, ' ');
    if (space != NULL)
        *space = '/';
    return id + 1;
}

const char *hf_listed_job_labels(const struct hf_listed_job *job,
                                 char out[HF_LISTED_JOB_LABELS_SIZE])
{
    char ns[HF_NAME_MAX + 1] = "";
    char name[HF_NAME_MAX + 1] = "";
    char ns_label[2 * HF_NAME_MAX + 1];
    char name_label[2 * HF_NAME_MAX + 1];

    hf_cluster_ref_names(job->cluster, ns, name, sizeof ns);
    snprintf(out, HF_LISTED_JOB_LABELS_SIZE,
             "flink_namespace=\"%s\",flink_cluster=\"%s\",flink_job=\"%s\"",
             hf_metric_label(ns, ns_label, sizeof ns_label),
             hf_metric_label(name, name_label, sizeof name_label), job->id);
    return out;
}

static int by_names(const void *a, const void *b)
{
    const struct hf_listed_job *other = b;

    return hf_listed_job_order(a, other->cluster, other->id);
}

void hf_job_listing_add(struct hf_job_listing *l, const char *cluster, const char *id)
{
    hf_background_yield();
    if (!hf_job_id_is_valid(id))
        return;
    struct hf_listed_job *at = hf_grow(l->at, l->count, sizeof *at);
    char *copy = at != NULL ? hf_strdup(cluster) : NULL;
    if (at != NULL)
        l->at = at;
    if (copy == NULL) {
        l->is_incomplete = true;
        return;
    }
    at[l->count] = (struct hf_listed_job){.cluster = copy};
    memcpy(at[l->count++].id, id, HF_JOB_ID_SIZE);
}

static void catalog_list(struct hf_keyspace ks, struct hf_job_listing *l)
{
    char cursor[HF_KEY_SIZE_MAX + 2] = "";
    char cluster[HF_PATH_MAX];
    char id[HF_JOB_ID_SIZE];
    struct hf_cluster_ref ref = {""};
    struct hf_walk walk;
    uint64_t steps = 0;

    while (hf_job_next(ks, false, cursor, &steps, UINT64_MAX, cluster, id))
        hf_job_listing_add(l, cluster, id);
    while (hf_cluster_next(ks, &ref)) {
        for (hf_walk_init(&walk, ks, ref.path, "/graphs/"); hf_walk_step(&walk);)
            hf_job_listing_add(l, ref.path, walk.rest);
    }
    for (ref.path[0] = '\0'; hf_observed_next(ks, &ref);) {
        for (hf_observed_walk_jobs(&walk, ks, &ref); hf_walk_step(&walk);)
            hf_job_listing_add(l, ref.path, walk.rest);
    }
}

/* `root` is the length of the root's path. */
static bool tree_cluster_find(struct hf_keyspace ks, struct hf_bytes cluster, size_t root,
                              struct hf_cluster_ref *out)
{
    char name[HF_KEY_SIZE_MAX + 1];

    return cluster.size > root + 1 &&
           hf_bytes_text((struct hf_bytes){cluster.data + root + 1, cluster.size - root - 1}, name,
                         sizeof name) &&
           hf_observed_ref_find(out, ks, "default", name);
}

/* Only znodes with children have an entry below ZNODE_COUNTS. */
static void tree_list(struct hf_keyspace ks, const char *root, struct hf_job_listing *l)
{
    const size_t root_size = hf_path_size(root, 0);
    char prefix[HF_CONFIG_TEXT_MAX + 16];
    char path[sizeof prefix + HF_KEY_SIZE_MAX + 1];
    char id[HF_JOB_ID_SIZE];
    struct hf_cluster_ref ref;
    struct hf_flink_path found;
    struct hf_walk walk;
    struct children c;

    snprintf(prefix, sizeof prefix, ZNODE_COUNTS "%.*s/", (int)root_size, root);
    for (hf_walk_init(&walk, ks, prefix, ""); hf_walk_step(&walk);) {
        snprintf(path, sizeof path, "%s%s", prefix + strlen(ZNODE_COUNTS), walk.rest);
        if (hf_flink_path_is(HF_BYTES_OF_STRING(path), HF_FLINK_JOB_GRAPHS, &found)) {
            bool is = tree_cluster_find(ks, found.cluster, root_size, &ref) &&
                      children_init(&c, ks, path);
            while (is && children_next(&c))
                hf_job_listing_add(l, ref.path, c.walk.rest);
        } else if (hf_flink_path_is(HF_BYTES_OF_STRING(path), HF_FLINK_CHECKPOINTS, &found) &&
                   hf_bytes_text(found.id, id, sizeof id) &&
                   tree_cluster_find(ks, found.cluster, root_size, &ref)) {
            hf_job_listing_add(l, ref.path, id);
        }
    }
}

/* `rest` is "<namespace>/<cluster><infix><job><suffix>…". */
static bool key_parse(const char *rest, const char *infix, const char *suffix,
                      char cluster[HF_PATH_MAX], char id[HF_JOB_ID_SIZE])
{
    const char *name = strchr(rest, '/');
    const char *end = name != NULL ? strchr(name + 1, '/') : NULL;

    if (end == NULL || strncmp(end, infix, strlen(infix)) != 0)
        return false;
    const char *job = end + strlen(infix);
    snprintf(cluster, HF_PATH_MAX, "/clusters/%.*s", (int)(end - rest), rest);
    snprintf(id, HF_JOB_ID_SIZE, "%.32s", job);
    return hf_job_id_is_valid(id) && strncmp(job + HF_JOB_ID_SIZE - 1, suffix, strlen(suffix)) == 0;
}

bool hf_stored_job_of_key(struct hf_keyspace ks, const struct hf_config *config,
                          struct hf_bytes key, char cluster[HF_PATH_MAX], char id[HF_JOB_ID_SIZE])
{
    static const char catalog[] = "/clusters/";
    static const char observed[] = "/observed/checkpoints/";
    const char *root = config->orphans_zookeeper_root;
    char text[HF_KEY_SIZE_MAX + HF_ZNODE_PATH_MAX + 1];
    struct hf_flink_path found;
    struct hf_cluster_ref ref;

    if (!hf_bytes_text(key, text, sizeof text))
        return false;
    if (strncmp(text, catalog, strlen(catalog)) == 0)
        return key_parse(text + strlen(catalog), "/jobs/", "/checkpoints/", cluster, id);
    if (strncmp(text, observed, strlen(observed)) == 0)
        return key_parse(text + strlen(observed), "/", "/", cluster, id);
    struct hf_bytes path = hf_znode_key_path(key, text);
    /* An entry counts once it has this child; see tree_read. */
    if (path.size > strlen("/locks") &&
        memcmp(path.data + path.size - strlen("/locks"), "/locks", strlen("/locks")) == 0)
        path.size -= strlen("/locks");
    if (path.size == 0 || !hf_collect_zookeeper_has_jobs(config) ||
        !hf_flink_path_is(path, HF_FLINK_CHECKPOINT, &found) ||
        !hf_bytes_text(found.id, id, HF_JOB_ID_SIZE) ||
        !tree_cluster_find(ks, found.cluster, hf_path_size(root, 0), &ref))
        return false;
    snprintf(cluster, HF_PATH_MAX, "%s", ref.path);
    return true;
}

uint64_t hf_stored_job_storage(const struct hf_stored_job *source)
{
    const struct hf_running_job *job = &source->job;

    return hf_task_storage(hf_text_or(
        job->count > 0 ? job->retained[job->count - 1].uri : job->recovery.blob_dir, ""));
}

void hf_job_listing_finish(struct hf_keyspace ks, const struct hf_config *config,
                           const char *clusters, hf_job_describe describe, struct hf_job_listing *l)
{
    size_t kept = 0;

    if (l->count > 0)
        qsort(l->at, l->count, sizeof *l->at, by_names);
    for (size_t i = 0; i < l->count; i++) {
        struct hf_listed_job job = l->at[i];
        hf_background_yield();
        if ((kept > 0 && by_names(&l->at[kept - 1], &job) == 0) ||
            !hf_clusters_fit_path(clusters, job.cluster) || !describe(ks, config, &job))
            hf_free(job.cluster);
        else
            l->at[kept++] = job;
    }
    l->count = kept;
}

static bool job_describe(struct hf_keyspace ks, const struct hf_config *config,
                         struct hf_listed_job *job)
{
    struct hf_stored_job source;

    if (!hf_stored_job_read(ks, config, job->cluster, job->id, &source))
        return false;
    job->kind = source.kind;
    job->absence = source.absence;
    job->graph_revision = source.graph_revision;
    job->after_newest = hf_stored_job_after_newest(&source);
    job->storage = hf_stored_job_storage(&source);
    hf_job_recovery_release(&source.job.recovery);
    return true;
}

void hf_stored_jobs_list(struct hf_keyspace ks, const struct hf_config *config,
                         const char *clusters, struct hf_job_listing *out)
{
    catalog_list(ks, out);
    if (hf_collect_zookeeper_has_jobs(config))
        tree_list(ks, config->orphans_zookeeper_root, out);
    hf_job_listing_finish(ks, config, clusters, job_describe, out);
}

void hf_job_listing_release(struct hf_job_listing *listing)
{
    for (size_t i = 0; i < listing->count; i++)
        hf_free(listing->at[i].cluster);
    hf_free(listing->at);
    *listing = (struct hf_job_listing){.count = 0};
}
