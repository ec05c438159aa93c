/* Reads kubeconfigs: turns the YAML of all files into JSON, and looks for context, cluster and user
 * by their names in one file after the other.
 *
 * The files are the user's own but may come from elsewhere. Size, depth and the memory of the
 * result are bounded, as YAML's aliases can make a small file a huge tree. */
#include "backends/kubernetes/kubernetes_config.h"

#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_selection.h"
#include "backends/kubernetes/yaml_json.h"
#include "base/memory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct document {
    json_t *root;
    char path[HF_KUBE_PATH_MAX + 1];
};

struct config {
    struct document *documents; /* in the order of the list: the first file that has a name wins */
    size_t count;
    const char *path; /* the list, for messages */
    struct hf_error *err;
};

enum hf_status hf_kube_file_read(struct hf_buf *out, const char *path, size_t limit,
                                 struct hf_error *err)
{
    FILE *file = fopen(path, "re");
    enum hf_status status = HF_OK;
    char piece[4096];
    size_t n;

    hf_buf_init(out, limit);
    if (file == NULL)
        return hf_error_set(err, HF_INVALID, "%s: %s", path, strerror(errno));
    while (status == HF_OK && (n = fread(piece, 1, sizeof piece, file)) > 0) {
        if (!hf_buf_append(out, piece, n))
            status = hf_error_set(err, out->failed == HF_NO_MEMORY ? HF_NO_MEMORY : HF_INVALID,
                                  "%s: larger than %zu bytes, or no memory for it", path, limit);
    }
    if (status == HF_OK && ferror(file))
        status = hf_error_set(err, HF_INVALID, "%s: %s", path, strerror(errno));
    fclose(file);
    if (status != HF_OK)
        hf_buf_release(out);
    return status;
}

/* A relative path counts from the folder of its kubeconfig, as for kubectl, not from where the
 * program runs. */
enum hf_status hf_kube_config_path(const char *path, const char *value,
                                   char out[HF_KUBE_PATH_MAX + 1], struct hf_error *err)
{
    const char *slash = strrchr(path, '/');
    int folder = value[0] == '\0' || value[0] == '/' || slash == NULL ? 0 : (int)(slash + 1 - path);

    if (snprintf(out, HF_KUBE_PATH_MAX + 1, "%.*s%s", folder, path, value) > HF_KUBE_PATH_MAX)
        return hf_error_set(err, HF_INVALID, "%s: the path %.100s… is longer than %d bytes", path,
                            value, HF_KUBE_PATH_MAX);
    return HF_OK;
}

/* ----------------------------------------------------------------------------------- files */

static enum hf_status document_load(struct document *d, struct hf_error *err)
{
    struct hf_yaml_reader reader;
    hf_auto_buf struct hf_buf content = {0};
    enum hf_status status = hf_kube_file_read(&content, d->path, HF_KUBE_CONFIG_BYTES_MAX, err);

    if (status != HF_OK)
        return status;
    if (!hf_yaml_reader_init(&reader, hf_buf_bytes(&content)))
        return hf_error_set(err, HF_NO_MEMORY, "%s: no memory to read it", d->path);
    status = hf_yaml_next(&reader, &d->root);
    hf_yaml_reader_release(&reader);
    if (status != HF_OK)
        return hf_error_set(err, status == HF_NO_MEMORY ? status : HF_INVALID, "%s:%zu: %s",
                            d->path, reader.line, reader.problem);
    if (d->root == NULL)
        d->root = json_object();
    return d->root != NULL ? HF_OK
                           : hf_error_set(err, HF_NO_MEMORY, "%s: no memory to read it", d->path);
}

static void config_release(struct config *c)
{
    for (size_t i = 0; i < c->count; i++)
        json_decref(c->documents[i].root);
    hf_free(c->documents);
}

/* Takes the next file of a list with colons between; without is_list the whole text is one path.
 * False: no more. */
static bool next_path(const char **at, bool is_list, const char **out, size_t *out_size)
{
    while (is_list && **at == ':')
        ++*at;
    *out = *at;
    *out_size = is_list ? strcspn(*at, ":") : strlen(*at);
    *at += *out_size;
    return *out_size > 0;
}

/* Loads all files. Of a list, missing files are passed over, as kubectl does; a file that is
 * named alone must exist. */
static enum hf_status config_load(struct config *c, bool is_list)
{
    const char *at = c->path;
    const char *path;
    size_t size;
    size_t files = 0;

    while (next_path(&at, is_list, &path, &size))
        files++;
    if (files > HF_KUBE_CONFIG_FILES_MAX)
        return hf_error_set(c->err, HF_INVALID, "KUBECONFIG lists %zu files; the limit is %d",
                            files, HF_KUBE_CONFIG_FILES_MAX);
    c->documents = hf_calloc(files + 1, sizeof *c->documents);
    if (c->documents == NULL)
        return hf_error_set(c->err, HF_NO_MEMORY, "%.200s: no memory to read it", c->path);
    for (at = c->path; next_path(&at, is_list, &path, &size);) {
        struct document *d = &c->documents[c->count];
        if (size > HF_KUBE_PATH_MAX)
            return hf_error_set(c->err, HF_INVALID, "%.100s…: the path is longer than %d bytes",
                                path, HF_KUBE_PATH_MAX);
        snprintf(d->path, sizeof d->path, "%.*s", (int)size, path);
        if (is_list && access(d->path, F_OK) != 0 && errno == ENOENT)
            continue;
        enum hf_status status = document_load(d, c->err);
        if (status != HF_OK)
            return status;
        c->count++;
    }
    if (c->count == 0)
        return hf_error_set(c->err, HF_INVALID, "KUBECONFIG: none of its files exists: %.300s",
                            c->path);
    return HF_OK;
}

/* Looks for `name` in the lists "contexts", "clusters" or "users" ([{name: …, <kind>: {…}}]) of
 * all files. Returns the first one, and the file that it is in. */
static enum hf_status config_find(struct config *c, const char *kind, const char *name,
                                  json_t **out, char path[HF_KUBE_PATH_MAX + 1])
{
    char list[16];
    json_t *item;
    size_t k;

    snprintf(list, sizeof list, "%ss", kind);
    for (size_t i = 0; i < c->count; i++) {
        json_array_foreach(json_object_get(c->documents[i].root, list), k, item)
        {
            json_t *found = json_object_get(item, kind);
            if (found == NULL || strcmp(hf_json_text(item, "name"), name) != 0)
                continue;
            memcpy(path, c->documents[i].path, HF_KUBE_PATH_MAX + 1);
            *out = json_incref(found);
            return HF_OK;
        }
    }
    return hf_error_set(c->err, HF_INVALID, "%.250s: no %s '%.100s'", c->path, kind, name);
}

/* The first file that states a current-context decides. */
static const char *current_context(struct config *c)
{
    const char *name = "";

    for (size_t i = 0; i < c->count && name[0] == '\0'; i++)
        name = hf_json_text(c->documents[i].root, "current-context");
    return name;
}

/* Follows the names: the context names a cluster and a user, each perhaps in another file. */
static enum hf_status context_take(struct config *c, const char *name, struct hf_kube_context *out)
{
    char path[HF_KUBE_PATH_MAX + 1];
    json_auto_t *context = NULL;

    if (name == NULL || name[0] == '\0')
        name = current_context(c);
    if (name[0] == '\0')
        return hf_error_set(c->err, HF_INVALID,
                            "%.250s: there is no current-context, and no context was specified",
                            c->path);
    enum hf_status status = config_find(c, "context", name, &context, path);
    if (status != HF_OK)
        return status;
    const char *user = hf_json_text(context, "user");
    status = config_find(c, "cluster", hf_json_text(context, "cluster"), &out->cluster,
                         out->cluster_path);
    if (status == HF_OK && user[0] != '\0')
        status = config_find(c, "user", user, &out->user, out->user_path);
    else if (status == HF_OK && (out->user = json_object()) == NULL)
        status = hf_error_set(c->err, HF_NO_MEMORY, "%.250s: no memory to read it", c->path);
    if (status == HF_OK &&
        (size_t)snprintf(out->namespace_, sizeof out->namespace_, "%s",
                         hf_json_text(context, "namespace")) >= sizeof out->namespace_)
        status = hf_error_set(c->err, HF_INVALID, "%s: namespace is longer than %d bytes", path,
                              HF_KUBE_NAMESPACE_MAX);
    return status;
}

enum hf_status hf_kube_context_read(struct hf_kube_context *out_context, const char *path,
                                    bool is_list, const char *name, struct hf_error *err)
{
    struct hf_error own;
    struct config config = {.path = path, .err = err != NULL ? err : &own};

    *out_context = (struct hf_kube_context){0};
    enum hf_status status = config_load(&config, is_list);
    if (status == HF_OK)
        status = context_take(&config, name, out_context);
    config_release(&config);
    return status;
}

bool hf_kube_config_selects_nothing(const char *path)
{
    struct hf_error ignored;
    struct config config = {.path = path, .err = &ignored};
    bool is_empty = config_load(&config, false) == HF_OK && current_context(&config)[0] == '\0';

    config_release(&config);
    return is_empty;
}

void hf_kube_config_current(const char *path, bool is_list, struct hf_kube_selection *out)
{
    struct hf_error ignored;
    struct config config = {.path = path, .err = &ignored};
    struct stat st;

    /* A pipe has been read already, and opening it again could block. */
    if (stat(path, &st) == 0 && !S_ISREG(st.st_mode))
        return;
    if (config_load(&config, is_list) == HF_OK &&
        strlen(current_context(&config)) < sizeof out->context)
        snprintf(out->context, sizeof out->context, "%s", current_context(&config));
    config_release(&config);
}

void hf_kube_context_release(struct hf_kube_context *context)
{
    json_decref(context->cluster);
    json_decref(context->user);
    context->cluster = context->user = NULL;
}
