/* Writes the ConfigMaps or znodes of an import, in the form in which Flink's own HA
 * leaves them after an orderly stop, and removes them for an undo.
 *
 * Kubernetes: one ConfigMap for each job with its counter and checkpoints, and last the
 * cluster's, which has the plans. All are compared before the first is written.
 *
 *   <cluster-id>-<job id>-config-map     counter, checkpointID-<19 digits>
 *   <cluster-id>-cluster-config-map      jobGraph-<job id> or executionPlan-…, application-…
 *
 * ZooKeeper: one list of nodes, parents before children and plans last, written in one
 * request if it fits.
 *
 *   <root>/<cluster-id>/jobs/<job id>/checkpoints/<19 digits>, …/checkpoint_id_counter
 *   <root>/<cluster-id>/jobgraphs/<job id> or execution-plans/…, applications/… */
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "maintenance/orphans/change_set.h"
#include "gc/formats/rewrite.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATH_SIZE = 2048, NAME_SIZE = 320, HANDLE_BYTES_MAX = 64 * 1024 };

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "out of memory during the import");
}

/* ------------------------------------------------------------------------------ entries */

enum entry_kind { ENTRY_COUNTER, ENTRY_CHECKPOINT, ENTRY_PLAN, ENTRY_APPLICATION };

/* What an HA store keeps of a job or an application: a pointer to a file of the plan, or the
 * counter of a job's checkpoints. */
struct entry {
    enum entry_kind kind;
    size_t index; /* of the job or application in its list */
    const char *id;
    json_int_t number; /* of the checkpoint, or the counter */
    const json_t *file;
};
typedef enum hf_status (*entry_visit)(void *arg, const struct entry *entry, struct hf_error *err);

/* Visits an entry whose file has this index; null: there is none. */
static enum hf_status pointer_visit(const struct hf_import *m, struct entry entry,
                                    const json_t *file, entry_visit visit, void *arg,
                                    struct hf_error *err)
{
    if (!json_is_integer(file))
        return HF_OK;
    entry.file =
        json_array_get(json_object_get(m->plan, "files"), (size_t)json_integer_value(file));
    return visit(arg, &entry, err);
}

static enum hf_status plans_visit(const struct hf_import *m, enum entry_kind kind, const char *list,
                                  entry_visit visit, void *arg, struct hf_error *err)
{
    const json_t *item;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->plan, list), i, item)
    {
        const struct entry entry = {.kind = kind, .index = i, .id = hf_json_text(item, "id")};
        if (status == HF_OK)
            status = pointer_visit(m, entry, json_object_get(item, "plan"), visit, arg, err);
    }
    return status;
}

/* The plans come last, because they make a JobManager start jobs. */
static enum hf_status entries_visit(const struct hf_import *m, entry_visit visit, void *arg,
                                    struct hf_error *err)
{
    const json_t *job;
    const json_t *checkpoint;
    size_t i;
    size_t j;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        struct entry entry = {.kind = ENTRY_COUNTER,
                              .index = i,
                              .id = hf_json_text(job, "id"),
                              .number = hf_json_int(job, "counter")};
        if (status == HF_OK)
            status = visit(arg, &entry, err);
        entry.kind = ENTRY_CHECKPOINT;
        json_array_foreach(json_object_get(job, "checkpoints"), j, checkpoint)
        {
            entry.number = hf_json_int(checkpoint, "id");
            if (status == HF_OK)
                status =
                    pointer_visit(m, entry, json_object_get(checkpoint, "entry"), visit, arg, err);
        }
    }
    if (status == HF_OK)
        status = plans_visit(m, ENTRY_PLAN, "jobs", visit, arg, err);
    return status == HF_OK ? plans_visit(m, ENTRY_APPLICATION, "applications", visit, arg, err)
                           : status;
}

/* Appends a state handle for the entry's file, which is what the HA store keeps. */
static enum hf_status handle_of(const struct entry *entry, bool marker, struct hf_buf *out,
                                struct hf_error *err)
{
    return hf_write_handle(hf_json_text(entry->file, "uri"),
                           (uint64_t)hf_json_int(entry->file, "size"), marker, out, err);
}

/* --------------------------------------------------------------------------- ConfigMaps */

/* Adds a handle to a ConfigMap's data, in base64. */
static enum hf_status data_add(json_t *data, const char *key, const struct entry *entry,
                               struct hf_error *err)
{
    hf_auto_buf struct hf_buf handle = HF_BUF(HANDLE_BYTES_MAX);
    hf_auto_buf struct hf_buf text = HF_BUF(2 * HANDLE_BYTES_MAX);

    enum hf_status status = handle_of(entry, true, &handle, err);
    if (status == HF_OK &&
        (!hf_base64_encode(&text, hf_buf_bytes(&handle)) ||
         json_object_set_new(data, key, json_stringn((const char *)text.data, text.size)) != 0))
        status = no_memory(err);
    return status;
}

/* A ConfigMap as Flink's Kubernetes client makes it, and as a JobManager leaves it
 * after an orderly stop: with a leader annotation that has no holder. Without the
 * annotation, the library of Flink 1.x would try to create the object again and again. */
static json_t *map_new(const struct hf_import *m, const char *name, bool is_cluster)
{
    json_auto_t *leader = json_sprintf(
        "{\"holderIdentity\":\"\",\"leaseDuration\":%s,"
        "\"acquireTime\":\"2000-01-01T00:00:00.000000Z\","
        "\"renewTime\":\"2000-01-01T00:00:00.000000Z\","
        "\"leaderTransitions\":0}",
        m->is_flink_1 ? "1.000000000" : "\"PT1S\"");
    json_t *map =
        json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s, s:s, s:s*}, s:{s:O*}}, s:{}}", "apiVersion",
                  "v1", "kind", "ConfigMap", "metadata", "name", name, "namespace", m->namespace_,
                  "labels", "app", m->cluster_id, "type", "flink-native-kubernetes",
                  "configmap-type", m->is_flink_1 ? "high-availability" : NULL, "annotations",
                  "control-plane.alpha.kubernetes.io/leader", is_cluster ? leader : NULL, "data");

    return map;
}

struct maps {
    const struct hf_import *import;
    json_t *list; /* one for each job, and last the cluster's with the plans */
};

/* Makes the ConfigMap of a job. The counter is its first entry. */
static enum hf_status job_map(const struct maps *maps, const struct entry *counter,
                              struct hf_error *err)
{
    char name[NAME_SIZE];
    char text[32];

    snprintf(name, sizeof name, "%s-%s-config-map", maps->import->cluster_id, counter->id);
    snprintf(text, sizeof text, "%" JSON_INTEGER_FORMAT, counter->number);
    json_t *map = map_new(maps->import, name, false);
    json_object_set_new(json_object_get(map, "data"), "counter", json_string(text));
    return json_array_insert_new(maps->list, counter->index, map) == 0 ? HF_OK : no_memory(err);
}

/* Keys of checkpoints have 19 digits, so that their order as texts is that of the checkpoints. */
static enum hf_status map_put(void *arg, const struct entry *entry, struct hf_error *err)
{
    const struct maps *maps = arg;
    char key[NAME_SIZE];
    size_t index = json_array_size(maps->list) - 1;

    if (entry->kind == ENTRY_COUNTER)
        return job_map(maps, entry, err);
    if (entry->kind == ENTRY_CHECKPOINT) {
        index = entry->index;
        snprintf(key, sizeof key, "checkpointID-%019" JSON_INTEGER_FORMAT, entry->number);
    } else {
        snprintf(key, sizeof key, "%s-%s",
                 entry->kind == ENTRY_APPLICATION ? "application"
                 : maps->import->is_flink_1       ? "jobGraph"
                                                  : "executionPlan",
                 entry->id);
    }
    return data_add(json_object_get(json_array_get(maps->list, index), "data"), key, entry, err);
}

/* Whether a key holds state of jobs. Others, such as addresses of leaders, may stay in
 * a ConfigMap that is there. */
static bool is_state(const char *key)
{
    static const char *const prefixes[] = {"jobGraph-", "executionPlan-", "application-",
                                           "checkpointID-", "counter"};

    for (size_t i = 0; i < HF_COUNT_OF(prefixes); i++) {
        if (strncmp(key, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    }
    return false;
}

/* Compares a ConfigMap with the one that is there. HF_CONFLICT: it holds other state.
 * *out_whole: it has everything already. */
static enum hf_status map_compare(const json_t *map, const json_t *now, bool *out_whole,
                                  struct hf_error *err)
{
    const json_t *wanted = json_object_get(map, "data");
    json_t *there = json_object_get(now, "data");
    size_t same = 0;
    const char *key;
    json_t *value;

    json_object_foreach(there, key, value)
    {
        const json_t *ours = json_object_get(wanted, key);
        if (ours != NULL && json_equal(ours, value))
            same++;
        else if (is_state(key))
            return hf_error_set(err, HF_CONFLICT, "ConfigMap %s already has other state: %s",
                                hf_json_text(json_object_get(map, "metadata"), "name"), key);
    }
    *out_whole = same == json_object_size(wanted);
    return HF_OK;
}

/* An import: the ConfigMap is made, or added to one that a cluster without jobs has left. */
static enum hf_status next_imported(void *arg, const json_t *map, json_t *now, json_t **out_next,
                                    struct hf_error *err)
{
    bool whole = false;

    (void)arg;
    if (now == NULL) {
        *out_next = json_deep_copy(map);
        return *out_next != NULL ? HF_OK : no_memory(err);
    }
    enum hf_status status = map_compare(map, now, &whole, err);
    if (status != HF_OK)
        return status;
    if (whole) {
        *out_next = json_incref(now);
        return HF_OK;
    }
    json_t *data = json_object();
    *out_next = json_pack("{s:o}", "data", data);
    json_object_update(data, json_object_get(now, "data"));
    return json_object_update(data, json_object_get(map, "data")) == 0 ? HF_OK : no_memory(err);
}

/* An undo: the ConfigMap goes, if it is as the import has made it. */
static enum hf_status next_removed(void *arg, const json_t *map, json_t *now, json_t **out_next,
                                   struct hf_error *err)
{
    bool whole = false;
    enum hf_status status = map_compare(map, now, &whole, err);

    (void)arg;
    *out_next = NULL;
    if (status == HF_OK && !whole)
        status = hf_error_set(err, HF_CONFLICT, "ConfigMap %s has changed since the import",
                              hf_json_text(json_object_get(map, "metadata"), "name"));
    return status;
}

static enum hf_status maps_do(const struct hf_import *m, struct hf_change_set *set, bool remove,
                              struct hf_error *err)
{
    struct maps maps = {m, json_array()};
    char name[NAME_SIZE];

    snprintf(name, sizeof name, "%s-cluster-config-map", m->cluster_id);
    enum hf_status status = json_array_append_new(maps.list, map_new(m, name, true)) == 0
                                ? entries_visit(m, map_put, &maps, err)
                                : no_memory(err);
    if (status == HF_OK)
        status = hf_change_maps(set, m->kube, maps.list, remove,
                                remove ? next_removed : next_imported, NULL, err);
    json_decref(maps.list);
    return status;
}

/* ------------------------------------------------------------------------------- znodes */

struct node {
    char *path;
    struct hf_buf data;
    /* Its data are compared: a node of state, not a folder. */
    bool is_entry;
};

struct nodes {
    const struct hf_import *import;
    char own[PATH_SIZE]; /* <root>/<cluster-id> */
    struct node *items;  /* parents before their children */
    size_t count;
};

static void nodes_free(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++) {
        hf_free(nodes->items[i].path);
        hf_buf_release(&nodes->items[i].data);
    }
    hf_free(nodes->items);
}

/* The node of a path, added if it is new. The pointer is valid until the next call.
 * NULL: no memory. */
static struct node *node_add(struct nodes *nodes, const char *path)
{
    for (size_t i = 0; i < nodes->count; i++) {
        if (strcmp(nodes->items[i].path, path) == 0)
            return &nodes->items[i];
    }
    struct node *items = hf_grow(nodes->items, nodes->count, sizeof *items);
    if (items == NULL)
        return NULL;
    nodes->items = items;
    struct node *node = &items[nodes->count];
    *node = (struct node){.path = hf_strdup(path)};
    if (node->path == NULL)
        return NULL;
    hf_buf_init(&node->data, HANDLE_BYTES_MAX);
    nodes->count++;
    return node;
}

/* The node <root>/<cluster-id>/<below>, with all nodes above it. NULL: no memory, or
 * the path is too long. */
static struct node *node_below(struct nodes *nodes, const char *below)
{
    char path[PATH_SIZE];

    if (snprintf(path, sizeof path, "%s/%s", nodes->own, below) >= (int)sizeof path)
        return NULL;
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        const struct node *above = node_add(nodes, path);
        *slash = '/';
        if (above == NULL)
            return NULL;
    }
    return node_add(nodes, path);
}

/* The counter is a 4-byte int in ZooKeeper (Curator's SharedCount), so greater ids do
 * not fit. */
static enum hf_status counter_put(struct nodes *nodes, const struct entry *counter,
                                  struct hf_error *err)
{
    char below[NAME_SIZE];

    if (counter->number > INT32_MAX)
        return hf_error_set(err, HF_CONFLICT,
                            "job %s: ZooKeeper's 32-bit counter cannot hold the checkpoint ID "
                            "%" JSON_INTEGER_FORMAT,
                            counter->id, counter->number);
    snprintf(below, sizeof below, "jobs/%s/checkpoint_id_counter", counter->id);
    struct node *node = node_below(nodes, below);
    if (node == NULL || !hf_buf_append_u32(&node->data, (uint32_t)counter->number))
        return no_memory(err);
    node->is_entry = true;
    return HF_OK;
}

/* Adds the node of a pointer and its child `locks`. Flink takes a node without that child for
 * one that is being deleted. */
static enum hf_status node_put(void *arg, const struct entry *entry, struct hf_error *err)
{
    struct nodes *nodes = arg;
    char below[NAME_SIZE];
    char locks[NAME_SIZE + 8];

    if (entry->kind == ENTRY_COUNTER)
        return counter_put(nodes, entry, err);
    if (entry->kind == ENTRY_CHECKPOINT)
        snprintf(below, sizeof below, "jobs/%s/checkpoints/%019" JSON_INTEGER_FORMAT, entry->id,
                 entry->number);
    else
        snprintf(below, sizeof below, "%s/%s",
                 entry->kind == ENTRY_APPLICATION ? "applications"
                 : nodes->import->is_flink_1      ? "jobgraphs"
                                                  : "execution-plans",
                 entry->id);
    struct node *node = node_below(nodes, below);
    if (node == NULL)
        return no_memory(err);
    node->is_entry = true;
    enum hf_status status = handle_of(entry, false, &node->data, err);
    snprintf(locks, sizeof locks, "%s/locks", below);
    return status == HF_OK && node_below(nodes, locks) == NULL ? no_memory(err) : status;
}

/* New nodes get the access list of the nearest node above them that exists. `access`
 * was initialised by the caller. */
static enum hf_status access_of(const struct hf_import *m, const struct nodes *nodes,
                                struct hf_buf *access, struct hf_error *err)
{
    struct hf_bytes found;
    enum hf_status status = HF_NOT_FOUND;

    for (size_t i = nodes->count; status == HF_NOT_FOUND && i-- > 0;)
        status = hf_zk_client_access(m->zookeeper, nodes->items[i].path, &found, err);
    if (status == HF_NOT_FOUND)
        status = hf_zk_client_access(m->zookeeper, "/", &found, err);
    if (status == HF_OK && !hf_buf_append(access, found.data, found.size))
        status = no_memory(err);
    return status;
}

static enum hf_status nodes_do(const struct hf_import *m, struct hf_change_set *set, bool remove,
                               struct hf_error *err)
{
    struct nodes nodes = {.import = m};
    struct hf_znode *items = NULL;
    hf_auto_buf struct hf_buf access = HF_BUF(HANDLE_BYTES_MAX);
    size_t count = 0;

    if (snprintf(nodes.own, sizeof nodes.own, "%s/%s", strcmp(m->root, "/") == 0 ? "" : m->root,
                 m->cluster_id) >= (int)sizeof nodes.own)
        return no_memory(err);
    enum hf_status status = entries_visit(m, node_put, &nodes, err);
    if (status == HF_OK)
        status = access_of(m, &nodes, &access, err);
    if (status == HF_OK && (items = hf_calloc(nodes.count + 1, sizeof *items)) == NULL)
        status = no_memory(err);
    for (size_t i = 0; status == HF_OK && i < nodes.count; i++) {
        const struct node *node = &nodes.items[i];
        /* Nodes above the cluster's own stay when an import is undone, since other clusters may
         * use them. Folders are there whenever the cluster has run: they do not show that an
         * import did. */
        bool is_own = strncmp(node->path, nodes.own, strlen(nodes.own)) == 0;
        if (!remove || (is_own && (node->is_entry || !set->look_only)))
            items[count++] = (struct hf_znode){.path = node->path,
                                               .data = hf_buf_bytes(&node->data),
                                               .access = hf_buf_bytes(&access),
                                               .is_folder = !node->is_entry};
    }
    if (status == HF_OK)
        status = hf_change_znodes(
            set, m->zookeeper, items, count, remove,
            remove ? "it has changed since the import" : "it already has other state", err);
    hf_free(items);
    nodes_free(&nodes);
    return status;
}

/* -------------------------------------------------------------------------------- both */

enum hf_status hf_import_objects(struct hf_import *m, bool write, struct hf_error *err)
{
    struct hf_change_set set = {.look_only = !write, .whole = m->kube != NULL};
    enum hf_status status =
        m->zookeeper != NULL ? nodes_do(m, &set, false, err) : maps_do(m, &set, false, err);

    m->created += set.changed;
    m->there += set.same;
    return status;
}

enum hf_status hf_import_remove_objects(struct hf_import *m, bool look_only, struct hf_error *err)
{
    struct hf_change_set set = {.may_be_gone = true, .look_only = look_only};
    enum hf_status status =
        m->zookeeper != NULL ? nodes_do(m, &set, true, err) : maps_do(m, &set, true, err);

    m->created += set.changed;
    return status;
}

/* ------------------------------------------------------------------------------ looking */

/* Looks for the file of the plan that a pointer has to lead to, and counts all pointers. */
struct wanted {
    const struct hf_ev_pointer *row; /* NULL: they are only counted */
    const json_t *file;              /* NULL: the plan has no such pointer */
    size_t count;
};

static enum hf_status on_wanted(void *arg, const struct entry *entry, struct hf_error *err)
{
    struct wanted *wanted = arg;
    const struct hf_ev_pointer *row = wanted->row;

    (void)err;
    if (entry->kind == ENTRY_COUNTER)
        return HF_OK;
    wanted->count++;
    enum entry_kind kind = row == NULL                              ? ENTRY_COUNTER
                           : row->kind == HF_EV_CHECKPOINT          ? ENTRY_CHECKPOINT
                           : row->kind == HF_EV_POINTER_APPLICATION ? ENTRY_APPLICATION
                                                                    : ENTRY_PLAN;
    if (entry->kind == kind && strcmp(entry->id, row->job) == 0 &&
        (kind != ENTRY_CHECKPOINT || (uint64_t)entry->number == row->checkpoint))
        wanted->file = entry->file;
    return HF_OK;
}

static struct wanted wanted_find(const struct hf_import *m, const struct hf_ev_pointer *row)
{
    struct wanted wanted = {.row = row};

    entries_visit(m, on_wanted, &wanted, NULL);
    return wanted;
}

enum hf_status hf_import_verify(const struct hf_import *m, const struct hf_evidence *evidence,
                                bool whole, struct hf_error *err)
{
    size_t seen = 0;

    for (size_t i = 0; evidence != NULL && i < evidence->count_pointer; i++) {
        const struct hf_ev_pointer *row = &evidence->rows_pointer[i];
        const json_t *file = wanted_find(m, row).file;
        if (file == NULL || strcmp(hf_json_text(file, "uri"), row->path) != 0)
            return hf_error_set(err, HF_CONFLICT,
                                "the cluster already has other state: %s of job %s", row->key,
                                row->job);
        if (whole && (row->file == HF_EV_MISSING || row->file == HF_EV_SHORT ||
                      row->file == HF_EV_DAMAGED || row->file == HF_EV_CORRUPT))
            return hf_error_set(err, HF_CORRUPT, "%s of job %s cannot be read: %.1000s", row->key,
                                row->job, row->path);
        seen++;
    }
    size_t count = wanted_find(m, NULL).count;
    if (whole && seen != count)
        return hf_error_set(err, HF_CORRUPT, "found %zu pointers, expected %zu", seen, count);
    return HF_OK;
}

bool hf_import_lacks_pointer(const struct hf_import *m, const struct hf_evidence *evidence)
{
    size_t seen = 0;

    for (size_t i = 0; evidence != NULL && i < evidence->count_pointer; i++) {
        const struct hf_ev_pointer *row = &evidence->rows_pointer[i];
        seen += !row->marked && wanted_find(m, row).file != NULL;
    }
    return seen < wanted_find(m, NULL).count;
}
