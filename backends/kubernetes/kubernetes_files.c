#include "backends/kubernetes/kubernetes_files.h"

#include "backends/kubernetes/kubernetes_config.h"
#include "backends/kubernetes/kubernetes_documents.h"
#include "backends/kubernetes/kubernetes_json.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "base/memory.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    DEPTH_MAX = 8, /* of folders within folders */
    NAMESPACES_BYTES_MAX = 16 * 1024 * 1024,
};

struct hf_kube_files {
    json_t *objects; /* {resource: {namespace: {name: packed object}}} */
    /* A list that kubectl made has all objects of its kinds and namespaces, which proves that no
     * others exist: [{resources: {name: true}, namespaces: {name: true}}] */
    json_t *lists;
    struct hf_buf namespaces; /* "a,b" with its NUL */
    char lacking[256];
    bool is_complete;
    bool is_openshift;
    uint64_t saved_ms;
    size_t file_count;
    /* of the file that is being read */
    uint64_t path_ms;
    size_t documents;
    struct hf_error *err;
};

/* The kinds that are asked for. is_extra: not every Kubernetes has it, and where it is missing
 * nothing is lacking: a FlinkSessionJob owns nothing without its FlinkDeployment, and OpenShift
 * shows in its objects. */
static const struct kind {
    const char *name;
    const char *group;
    const char *resource;
    bool is_extra;
} kinds[] = {
    {"ConfigMap", "", "configmaps", false},
    {"Pod", "", "pods", false},
    {"Deployment", "apps", "deployments", false},
    {"StatefulSet", "apps", "statefulsets", false},
    {"Job", "batch", "jobs", false},
    {"CronJob", "batch", "cronjobs", false},
    {"DaemonSet", "apps", "daemonsets", false},
    {"ReplicaSet", "apps", "replicasets", false},
    {"ReplicationController", "", "replicationcontrollers", false},
    {"FlinkDeployment", "flink.apache.org", "flinkdeployments", false},
    {"FlinkSessionJob", "flink.apache.org", "flinksessionjobs", true},
    {"FlinkStateSnapshot", "flink.apache.org", "flinkstatesnapshots", true},
    {"DeploymentConfig", "apps.openshift.io", "deploymentconfigs", true},
};

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "no memory for the objects in files");
}

/* ------------------------------------------------------------------------------- objects */

static const struct kind *kind_of(const json_t *object)
{
    const char *version = hf_json_text(object, "apiVersion");
    const char *slash = strchr(version, '/');
    size_t size = slash != NULL ? (size_t)(slash - version) : 0;

    for (size_t i = 0; i < HF_COUNT_OF(kinds); i++) {
        if (strcmp(kinds[i].name, hf_json_text(object, "kind")) == 0 &&
            strlen(kinds[i].group) == size && strncmp(kinds[i].group, version, size) == 0)
            return &kinds[i];
    }
    return NULL;
}

/* Pods of OpenShift have annotations of its own, and each namespace has this ConfigMap. */
static bool is_of_openshift(const json_t *meta)
{
    const char *key;
    json_t *value;

    json_object_foreach(json_object_get(meta, "annotations"), key, value)
    {
        if (strstr(key, "openshift.io/") != NULL)
            return true;
    }
    return strcmp(hf_json_text(meta, "name"), "openshift-service-ca.crt") == 0;
}

static int text_append(const char *text, size_t size, void *buf)
{
    return hf_buf_append(buf, text, size) ? 0 : -1;
}

/* Objects are kept as JSON text, which takes a tenth of the memory of a tree. NULL: no memory. */
static json_t *object_pack(const json_t *object)
{
    hf_auto_buf struct hf_buf text = HF_BUF(SIZE_MAX / 4);

    return json_dump_callback(object, text_append, &text, JSON_COMPACT) == 0
               ? json_stringn_nocheck((const char *)text.data, text.size)
               : NULL;
}

/* A new reference. NULL: no memory. */
static json_t *object_unpack(json_t *packed)
{
    return json_is_string(packed) ? json_loads(json_string_value(packed), 0, NULL)
                                  : json_incref(packed);
}

/* An item without a kind gets that of its list later, so it stays a tree until then. */
static json_t *item_pack(json_t *item)
{
    if (json_is_object(item) && json_object_get(item, "kind") == NULL)
        return item;
    json_t *packed = kind_of(item) != NULL ? object_pack(item) : json_null();
    json_decref(item);
    return packed;
}

/* Keeps an object of a kind that matters. One that was read before is replaced. list: what it was
 * listed with; NULL: it stood alone. */
static enum hf_status take_object(struct hf_kube_files *f, json_t *object, json_t *list)
{
    const struct kind *kind = kind_of(object);
    json_t *meta = json_object_get(object, "metadata");

    if (kind == NULL || !json_is_object(meta))
        return HF_OK;
    f->is_openshift = f->is_openshift || kind->group == kinds[HF_COUNT_OF(kinds) - 1].group ||
                      is_of_openshift(meta);
    if (hf_json_text(meta, "namespace")[0] == '\0' &&
        json_object_set_new(meta, "namespace", json_string("default")) != 0)
        return no_memory(f->err);
    const char *namespace_ = hf_json_text(meta, "namespace");
    json_t *there = hf_json_member(hf_json_member(f->objects, kind->resource), namespace_);
    if (json_object_set_new(there, hf_json_text(meta, "name"), object_pack(object)) != 0)
        return no_memory(f->err);
    if (list != NULL &&
        (json_object_set_new(json_object_get(list, "resources"), kind->resource, json_true()) !=
             0 ||
         json_object_set_new(json_object_get(list, "namespaces"), namespace_, json_true()) != 0))
        return no_memory(f->err);
    return HF_OK;
}

/* Empties the items as it goes. */
static enum hf_status take_list(struct hf_kube_files *f, json_t *items)
{
    json_auto_t *list = json_pack("{s:{}, s:{}}", "resources", "namespaces");
    enum hf_status status = list != NULL ? HF_OK : no_memory(f->err);
    json_t *item;
    size_t i;

    json_array_foreach(items, i, item)
    {
        if (status != HF_OK)
            break;
        json_auto_t *object = object_unpack(item);
        status = object != NULL
                     ? take_object(f, object, list)
                     : hf_error_set(f->err, HF_INVALID,
                                    "item %zu is not an object, or there is no memory", i + 1);
        json_array_set_new(items, i, json_null());
    }
    if (status == HF_OK && json_array_append(f->lists, list) != 0)
        status = no_memory(f->err);
    f->saved_ms = f->path_ms < f->saved_ms ? f->path_ms : f->saved_ms;
    return status;
}

/* kubectl writes `kind` behind the items: a list that was cut off has none. */
static enum hf_status document_cb(void *arg, json_t *document)
{
    struct hf_kube_files *f = arg;
    json_t *one;
    size_t i;
    enum hf_status status = HF_OK;

    f->documents++;
    json_array_foreach(document, i, one) /* as `jq -s` makes it */
    {
        status = status == HF_OK ? document_cb(f, one) : status;
    }
    if (json_is_array(document))
        return status;
    json_t *items = json_object_get(document, "items");
    if (hf_json_text(document, "kind")[0] == '\0')
        return hf_error_set(f->err, HF_INVALID,
                            "document %zu has no `kind`: it is truncated, or is not kubectl output",
                            f->documents);
    return json_is_array(items) ? take_list(f, items) : take_object(f, document, NULL);
}

/* --------------------------------------------------------------------------------- files */

static enum hf_status take_path(struct hf_kube_files *f, const char *path, unsigned depth);

static enum hf_status take_file(struct hf_kube_files *f, const char *path, const struct stat *at)
{
    hf_auto_buf struct hf_buf text = {0};

    enum hf_status status = hf_kube_file_read(&text, path, HF_KUBE_DOCUMENTS_BYTES_MAX, f->err);
    if (status != HF_OK)
        return status;
    f->file_count++;
    f->documents = 0;
    f->path_ms = (uint64_t)(S_ISREG(at->st_mode) ? at->st_mtime : time(NULL)) * 1000;
    status = hf_kube_documents_packed(hf_buf_bytes(&text), item_pack, document_cb, f, f->err);
    if (status == HF_OK && f->documents == 0)
        status = hf_error_set(
            f->err, HF_INVALID,
            "the input is empty: kubectl prints nothing if one of the requested kinds is unknown");
    return status == HF_OK ? HF_OK : hf_error_wrap(f->err, status, "%s", path);
}

static bool is_manifest(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL &&
           (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0 || strcmp(dot, ".json") == 0);
}

static enum hf_status take_folder(struct hf_kube_files *f, const char *path, unsigned depth)
{
    struct dirent **entries = NULL;
    char below[HF_KUBE_PATH_MAX + 1];
    int count = scandir(path, &entries, NULL, alphasort);
    enum hf_status status =
        count >= 0 ? HF_OK : hf_error_set(f->err, HF_INVALID, "%s: %s", path, strerror(errno));

    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        struct stat at;
        if (status == HF_OK &&
            snprintf(below, sizeof below, "%s/%s", path, name) >= (int)sizeof below)
            status = hf_error_set(
                f->err, HF_TOO_LARGE,
                "%.600s was not checked: a path in it is too long (limit HF_KUBE_PATH_MAX)", path);
        if (status == HF_OK && name[0] != '.' && stat(below, &at) == 0 &&
            (S_ISDIR(at.st_mode) || is_manifest(name)))
            status = take_path(f, below, depth + 1);
        hf_free(entries[i]);
    }
    hf_free(entries);
    return status;
}

static enum hf_status take_path(struct hf_kube_files *f, const char *path, unsigned depth)
{
    struct stat at;

    if (strcmp(path, "-") == 0)
        path = "/dev/stdin";
    if (stat(path, &at) != 0)
        return hf_error_set(f->err, HF_INVALID, "%s: %s", path, strerror(errno));
    if (!S_ISDIR(at.st_mode))
        return take_file(f, path, &at);
    if (depth >= DEPTH_MAX)
        return hf_error_set(f->err, HF_TOO_LARGE,
                            "%.600s was not checked: more than %d nested directories (limit "
                            "DEPTH_MAX). Pass the directories that contain the files with -f",
                            path, DEPTH_MAX);
    return take_folder(f, path, depth);
}

static enum hf_status name_namespaces(struct hf_kube_files *f)
{
    const char *name;
    json_t *objects;

    json_object_foreach(json_object_get(f->objects, "configmaps"), name, objects)
    {
        hf_buf_append_format(&f->namespaces, "%s%s", f->namespaces.size > 0 ? "," : "", name);
    }
    hf_buf_append(&f->namespaces, "", 1);
    return f->namespaces.failed == HF_OK ? HF_OK : no_memory(f->err);
}

enum hf_status hf_kube_files_open(struct hf_kube_files **out_files, const char *const *paths,
                                  size_t count, bool is_complete, struct hf_error *err)
{
    struct hf_error own;
    struct hf_kube_files *f = hf_calloc(1, sizeof *f);

    if (f == NULL)
        return no_memory(err);
    *f = (struct hf_kube_files){.objects = json_object(),
                                .lists = json_array(),
                                .is_complete = is_complete,
                                .saved_ms = UINT64_MAX,
                                .err = err != NULL ? err : &own};
    hf_buf_init(&f->namespaces, NAMESPACES_BYTES_MAX);
    enum hf_status status = f->objects != NULL && f->lists != NULL ? HF_OK : no_memory(f->err);
    for (size_t i = 0; status == HF_OK && i < count; i++) {
        size_t before = f->file_count;
        status = take_path(f, paths[i], 0);
        if (status == HF_OK && f->file_count == before)
            status = hf_error_set(f->err, HF_INVALID, "%s: contains no .yaml, .yml or .json file",
                                  paths[i]);
    }
    if (f->saved_ms == UINT64_MAX)
        f->saved_ms = f->path_ms;
    if (status == HF_OK)
        status = name_namespaces(f);
    f->err = NULL;
    if (status == HF_OK)
        *out_files = f;
    else
        hf_kube_files_close(f);
    return status;
}

void hf_kube_files_close(struct hf_kube_files *f)
{
    if (f == NULL)
        return;
    json_decref(f->objects);
    json_decref(f->lists);
    hf_buf_release(&f->namespaces);
    hf_free(f);
}

uint64_t hf_kube_files_saved_ms(const struct hf_kube_files *f)
{
    return f->saved_ms;
}

const char *hf_kube_files_namespaces(const struct hf_kube_files *f)
{
    return (const char *)f->namespaces.data;
}

const char *hf_kube_files_lacking(const struct hf_kube_files *f)
{
    return f->lacking;
}

/* --------------------------------------------------------------------------------- calls */

/* "/apis/apps/v1/namespaces/x/deployments/y", without a query. */
struct place {
    const struct kind *kind;
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1]; /* "": all */
    const char *name;                           /* "": the list */
};

static struct place place_of(const char *path)
{
    static const char word[] = "/namespaces/";
    const char *at = strstr(path, word);
    struct place place = {.name = ""};

    if (at != NULL) {
        at += sizeof word - 1;
        snprintf(place.namespace_, sizeof place.namespace_, "%.*s", (int)strcspn(at, "/"), at);
        at += strcspn(at, "/");
    } else {
        at = strrchr(path, '/');
    }
    for (size_t i = 0; at != NULL && i < HF_COUNT_OF(kinds); i++) {
        size_t size = strlen(kinds[i].resource);
        if (*at != '/' || strncmp(at + 1, kinds[i].resource, size) != 0 ||
            (at[1 + size] != '/' && at[1 + size] != '\0'))
            continue;
        place.kind = &kinds[i];
        place.name = at[1 + size] == '/' ? at + 2 + size : "";
    }
    return place;
}

/* Of the two forms "type=x" and "type notin (x)". */
static bool is_selected(const json_t *object, const char *selector)
{
    static const char not_in[] = " notin (";
    const json_t *labels = hf_kube_below(object, "metadata", "labels");
    const char *at = selector != NULL ? strpbrk(selector, "= ") : NULL;
    char key[64];

    if (at == NULL)
        return true;
    snprintf(key, sizeof key, "%.*s", (int)(at - selector), selector);
    const char *value = hf_json_text(labels, key);
    if (*at == '=')
        return strcmp(value, at + 1) == 0;
    at += sizeof not_in - 1;
    return strlen(value) != strcspn(at, ")") || strncmp(value, at, strlen(value)) != 0;
}

static bool is_listed(const struct hf_kube_files *f, const char *resource, const char *namespace_)
{
    const json_t *list;
    size_t i;

    json_array_foreach(f->lists, i, list)
    {
        const json_t *there = json_object_get(list, "namespaces");
        if (json_object_get(json_object_get(list, "resources"), resource) != NULL &&
            (json_object_size(there) > 1 || json_object_get(there, namespace_) != NULL))
            return true;
    }
    return false;
}

enum hf_status hf_kube_files_prove(struct hf_kube_files *f, const char *resource,
                                   const char *namespace_, struct hf_error *err)
{
    const size_t used = strlen(f->lacking);
    char all[sizeof f->lacking + 2];
    char one[64];

    if (f->is_complete || is_listed(f, resource, namespace_))
        return HF_OK;
    snprintf(all, sizeof all, ",%s,", f->lacking);
    snprintf(one, sizeof one, ",%s,", resource);
    if (strstr(all, one) == NULL)
        snprintf(f->lacking + used, sizeof f->lacking - used, "%s%s", used > 0 ? "," : "",
                 resource);
    return hf_error_set(err, HF_INVALID,
                        "the files may not contain all objects of this kind; add the output of: "
                        "kubectl get %s -n %s -o yaml",
                        resource, namespace_);
}

static enum hf_status visit_all(const json_t *objects, struct hf_kube_list *list,
                                struct hf_error *err)
{
    const char *name;
    json_t *packed;

    json_object_foreach((json_t *)(uintptr_t)objects, name, packed)
    {
        if (list->name != NULL && strcmp(name, list->name) != 0)
            continue;
        json_auto_t *object = object_unpack(packed);
        if (object == NULL)
            return no_memory(err);
        if (!is_selected(object, list->selector))
            continue;
        enum hf_status status = list->visit(list->arg, object);
        if (status != HF_OK)
            return hf_error_set(err, status, "%s: %s", name, hf_status_text(status));
    }
    return HF_OK;
}

enum hf_status hf_kube_files_list(struct hf_kube_files *f, struct hf_kube_list *list,
                                  struct hf_error *err)
{
    const struct place place = place_of(list->path);
    enum hf_status status = HF_OK;
    const char *namespace_;
    json_t *objects;

    if (place.kind == NULL)
        return hf_error_set(err, HF_INVALID, "%s cannot be looked up in files", list->path);
    json_object_foreach(json_object_get(f->objects, place.kind->resource), namespace_, objects)
    {
        bool is_asked = place.namespace_[0] == '\0' || strcmp(place.namespace_, namespace_) == 0;
        if (status == HF_OK && is_asked)
            status = visit_all(objects, list, err);
    }
    if (status != HF_OK)
        return status;
    bool is_openshift = strcmp(place.kind->resource, "deploymentconfigs") == 0 && f->is_openshift;
    if (list->may_be_partial || strcmp(place.kind->resource, "configmaps") == 0 ||
        (place.kind->is_extra && !is_openshift))
        return HF_OK;
    return hf_kube_files_prove(f, place.kind->resource, place.namespace_, err);
}

enum hf_status hf_kube_files_call(struct hf_kube_files *f, struct hf_kube_call *call,
                                  struct hf_error *err)
{
    const struct place place = place_of(call->path);

    if (strcmp(call->method, "GET") != 0)
        return hf_error_set(err, HF_INVALID,
                            "objects that were read from files cannot be modified");
    if (place.kind == NULL || place.name[0] == '\0')
        return hf_error_set(err, HF_INVALID, "%s cannot be looked up in files", call->path);
    const json_t *all = json_object_get(f->objects, place.kind->resource);
    json_t *packed = json_object_get(json_object_get(all, place.namespace_), place.name);
    call->answer = object_unpack(packed);
    if (packed != NULL)
        return call->answer != NULL ? HF_OK : no_memory(err);
    enum hf_status status = hf_kube_files_prove(f, place.kind->resource, place.namespace_, err);
    return status == HF_OK ? hf_error_set(err, HF_NOT_FOUND, "%s is not in the files", place.name)
                           : status;
}
