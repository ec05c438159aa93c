/* The evidence of many clusters, found by namespace and cluster-id: `clusters` holds them in order,
 * and `names` is a tree of the C library (tsearch) with the same ones.
 *
 * The second half reads what Flink writes the same way on Kubernetes and ZooKeeper: addresses,
 * and pointers to files. */
#include "maintenance/sources/observation.h"

#include "base/memory.h"
#include "gc/formats/handle.h"
#include "gc/sweep/storage_dir.h"
#include "maintenance/storage/activity.h"

#include <jansson.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void evidence_free(struct hf_evidence *evidence)
{
    hf_evidence_free(evidence);
    hf_free(evidence);
}

/* The table borrows from the clusters. */
static void name_free(void *name)
{
    (void)name;
}

void hf_observation_release(struct hf_observation *o)
{
    tdestroy(o->names, name_free);
    for (size_t i = 0; i < o->count; i++)
        evidence_free(o->clusters[i]);
    hf_free(o->clusters);
    *o = (struct hf_observation){0};
}

/* Order of the table. */
void hf_observation_count(struct hf_observation *o)
{
    o->items++;
    hf_activity_add(HF_ACTIVITY_LISTED, 1);
}

static int by_name(const void *a, const void *b)
{
    const struct hf_ev_cluster *x = a;
    const struct hf_ev_cluster *y = b;
    int order = strcmp(x->namespace_, y->namespace_);

    return order != 0 ? order : strcmp(x->id, y->id);
}

/* Those on ZooKeeper, which have no namespace, come last. */
static int by_place(const void *a, const void *b)
{
    const struct hf_ev_cluster *x = &(*(struct hf_evidence *const *)a)->cluster;
    const struct hf_ev_cluster *y = &(*(struct hf_evidence *const *)b)->cluster;
    int order = (x->namespace_[0] == '\0') - (y->namespace_[0] == '\0');

    return order != 0 ? order : by_name(x, y);
}

struct hf_evidence *hf_observation_find(const struct hf_observation *o, const char *namespace_,
                                        const char *id)
{
    const struct hf_ev_cluster key = {.namespace_ = namespace_, .id = id};
    void *const *found = tfind(&key, &o->names, by_name);

    return found != NULL ? HF_CONTAINER_OF(*found, struct hf_evidence, cluster) : NULL;
}

/* Adds a cluster that is not there yet. False: no memory, or too many. */
static bool clusters_add(struct hf_observation *o, struct hf_evidence *evidence)
{
    struct hf_evidence **clusters = o->count < HF_OBSERVATION_CLUSTERS_MAX
                                        ? hf_grow(o->clusters, o->count, sizeof *clusters)
                                        : NULL;

    if (clusters == NULL)
        return false;
    o->clusters = clusters;
    if (tsearch(&evidence->cluster, &o->names, by_name) == NULL)
        return false;
    o->clusters[o->count++] = evidence;
    return true;
}

struct hf_evidence *hf_observation_get(struct hf_observation *o,
                                       const struct hf_ev_cluster *cluster)
{
    struct hf_evidence *evidence = hf_observation_find(o, cluster->namespace_, cluster->id);

    if (evidence != NULL)
        return evidence;
    evidence = hf_malloc(sizeof *evidence);
    if (evidence == NULL)
        return NULL;
    hf_evidence_init(evidence);
    if (hf_evidence_set_cluster(evidence, cluster) == HF_OK && clusters_add(o, evidence))
        return evidence;
    evidence_free(evidence);
    return NULL;
}

enum hf_status hf_observation_take(struct hf_observation *o, struct hf_observation *from)
{
    for (; from->count > 0; from->count--) {
        struct hf_evidence *evidence = from->clusters[from->count - 1];
        if (hf_observation_find(o, evidence->cluster.namespace_, evidence->cluster.id) != NULL)
            evidence_free(evidence);
        else if (!clusters_add(o, evidence))
            return HF_NO_MEMORY;
    }
    o->requests += from->requests;
    o->items += from->items;
    o->lacks_namespaces |= from->lacks_namespaces;
    const size_t used = strlen(o->skipped);
    if (strstr(o->skipped, from->skipped) == NULL)
        snprintf(o->skipped + used, sizeof o->skipped - used, "%s%s", used > 0 ? "; " : "",
                 from->skipped);
    hf_observation_release(from);
    return HF_OK;
}

void hf_observation_sort(struct hf_observation *o)
{
    if (o->count > 0)
        qsort(o->clusters, o->count, sizeof *o->clusters, by_place);
}

bool hf_observation_index(const struct hf_observation *o, const char *namespace_, const char *id,
                          size_t *out_index)
{
    const struct hf_evidence *evidence = hf_observation_find(o, namespace_, id);
    struct hf_evidence **found =
        evidence != NULL ? bsearch(&evidence, o->clusters, o->count, sizeof *o->clusters, by_place)
                         : NULL;

    if (found != NULL)
        *out_index = (size_t)(found - o->clusters);
    return found != NULL;
}

void hf_observation_retain(struct hf_observation *o,
                           bool (*is_wanted)(const void *arg, const struct hf_evidence *evidence),
                           const void *arg)
{
    size_t count = 0;

    for (size_t i = 0; i < o->count; i++) {
        struct hf_evidence *evidence = o->clusters[i];
        if (is_wanted(arg, evidence)) {
            o->clusters[count++] = evidence;
        } else {
            tdelete(&evidence->cluster, &o->names, by_name);
            evidence_free(evidence);
        }
    }
    o->count = count;
}

/* -------------------------------------------------------------------- what layouts share */

bool hf_observation_is_id(const char *text)
{
    return hf_hex_is(HF_BYTES_OF_STRING(text), 32);
}

bool hf_observation_names_file(struct hf_bytes data)
{
    for (size_t i = 1; i < data.size; i++) {
        if (data.data[i - 1] == '/' &&
            hf_storage_dir_state_name((struct hf_bytes){data.data + i, data.size - i}) > 0)
            return true;
    }
    return false;
}

void hf_observation_add_address(struct hf_evidence *evidence, struct hf_ev_address *row)
{
    if (strncmp(row->component, "job-", 4) == 0 && hf_observation_is_id(row->component + 4)) {
        row->job = row->component + 4;
        row->component = "job";
    } else if (strcmp(row->component, "rest_server") == 0) {
        row->component = "restserver";
    } else if (strcmp(row->component, "resource_manager") == 0) {
        row->component = "resourcemanager";
    }
    (void)hf_evidence_add_address(evidence, row);
}

bool hf_observation_storage_of(const char *path, const char *id, char *out, size_t size)
{
    const char *slash = strrchr(path, '/');
    size_t id_size = strlen(id);

    if (slash == NULL || (size_t)(slash - path) < id_size + 1)
        return false;
    const char *folder = slash - id_size;
    if (folder[-1] != '/' || strncmp(folder, id, id_size) != 0)
        return false;
    return snprintf(out, size, "%.*s", (int)(folder - 1 - path), path) < (int)size;
}

/* No object states the storage folder. The path of the first pointer that has the usual form
 * shows it. */
static void tell_storage(struct hf_evidence *evidence)
{
    struct hf_ev_cluster cluster = evidence->cluster;
    char storage[HF_EVIDENCE_TEXT_MAX];

    for (size_t i = 0; i < evidence->count_pointer && cluster.storage[0] == '\0'; i++) {
        if (hf_observation_storage_of(evidence->rows_pointer[i].path, cluster.id, storage,
                                      sizeof storage))
            cluster.storage = storage;
    }
    if (cluster.storage == storage)
        (void)hf_evidence_set_cluster(evidence, &cluster);
}

void hf_observation_finish(struct hf_evidence *evidence, const struct hf_flink_files *files)
{
    hf_evidence_looked(evidence, HF_EV_DOMAIN_OBJECTS);
    hf_evidence_looked(evidence, HF_EV_DOMAIN_LEADERS);
    hf_evidence_looked(evidence, HF_EV_DOMAIN_ENTRIES);
    tell_storage(evidence);
    if (hf_flink_files_want(files, &evidence->cluster))
        hf_evidence_looked(evidence, HF_EV_DOMAIN_FILES);
}

/* Looks for the file of a pointer. When it is missing, the pointer is read once more: Flink
 * deletes a file and its pointer at about the same time, and only a pointer that remains is
 * broken. */
static void look_for_file(struct hf_evidence *evidence, struct hf_observation_pointer *pointer)
{
    struct hf_ev_pointer *row = &pointer->row;
    struct hf_error err = {0};

    if (!hf_flink_files_want(pointer->files, &evidence->cluster))
        return;
    enum hf_status status = pointer->files->look(pointer->files->arg, row, pointer->whole, &err);
    if (status == HF_OK && row->file == HF_EV_MISSING && pointer->again != NULL) {
        /* Flink may be removing this checkpoint at the moment. */
        status = pointer->again(pointer->again_arg, row->key, &err);
        if (status != HF_OK)
            row->file = HF_EV_NOT_LOOKED;
    }
    if (status != HF_OK)
        hf_evidence_fail(evidence, HF_EV_DOMAIN_FILES, row->path, "%s", err.text);
}

/* A handle that cannot be read becomes a failure of the evidence, and the cluster is not judged
 * then. The struct is large (paths), hence the heap. */
void hf_observation_add_pointer(struct hf_evidence *evidence,
                                struct hf_observation_pointer *pointer)
{
    struct hf_ev_pointer *row = &pointer->row;
    hf_auto_free struct hf_handle *handle = hf_calloc(1, sizeof *handle);
    struct hf_error err = {0};

    if (handle == NULL) {
        hf_evidence_fail(evidence, HF_EV_DOMAIN_ENTRIES, row->key, "out of memory");
        return;
    }
    enum hf_status status = hf_handle_read(pointer->bytes, handle, &err);
    if (status != HF_OK) {
        hf_evidence_fail(evidence, HF_EV_DOMAIN_ENTRIES, row->key, "%s", err.text);
        return;
    }
    row->marked = row->marked || handle->is_marked;
    row->path = handle->path;
    row->file_size = handle->size;
    row->file = handle->kind == HF_HANDLE_INLINE ? HF_EV_INLINE : HF_EV_NOT_LOOKED;
    if (handle->kind == HF_HANDLE_FILE)
        look_for_file(evidence, pointer);
    (void)hf_evidence_add_pointer(evidence, row); /* a failure stays in evidence->incomplete */
}

/* Each row is added again in its own place, which copies the texts that the files have supplied. */
void hf_observation_add_files(struct hf_evidence *evidence, const struct hf_flink_files *files)
{
    json_auto_t *newest = json_object(); /* the greatest checkpoint ID of each job */
    size_t count = evidence->count_pointer;

    if ((evidence->looked & 1u << HF_EV_DOMAIN_FILES) != 0)
        return;
    hf_evidence_looked(evidence, HF_EV_DOMAIN_FILES);
    for (size_t i = 0; i < count; i++) {
        const struct hf_ev_pointer *row = &evidence->rows_pointer[i];
        if (row->checkpoint > (uint64_t)json_integer_value(json_object_get(newest, row->job)))
            json_object_set_new(newest, row->job, json_integer((json_int_t)row->checkpoint));
    }
    evidence->count_pointer = 0;
    for (size_t i = 0; i < count; i++) {
        struct hf_observation_pointer pointer = {.row = evidence->rows_pointer[i], .files = files};
        const struct hf_ev_pointer *row = &pointer.row;
        pointer.whole =
            row->kind != HF_EV_CHECKPOINT ||
            row->checkpoint >= (uint64_t)json_integer_value(json_object_get(newest, row->job));
        if (row->file == HF_EV_NOT_LOOKED && row->path[0] != '\0')
            look_for_file(evidence, &pointer);
        (void)hf_evidence_add_pointer(evidence, row);
    }
    hf_observation_finish(evidence, files);
}
