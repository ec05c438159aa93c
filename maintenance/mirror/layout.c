#include "maintenance/mirror/layout.h"

#include "base/text.h"
#include "maintenance/mirror/series.h"

#include <stdio.h>
#include <string.h>

/* An encoded namespace has no '='. */
#define MARK "namespace="

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* Searches and sweeps would take such a directory for Flink's, or for a part of a mirror. */
static bool is_reserved(const char *name)
{
    static const char *const names[] = {"shared", "taskowned", "dstl", "blob", "files"};
    uint64_t id;

    for (size_t i = 0; i < HF_COUNT_OF(names); i++) {
        if (strcmp(name, names[i]) == 0)
            return true;
    }
    return name[0] == '.' || name[0] == '_' || starts_with(name, "savepoint-") ||
           starts_with(name, "job_") || starts_with(name, "application_") ||
           starts_with(name, "checkpoints_") || hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id) ||
           hf_gc_job_is_valid(HF_BYTES_OF_STRING(name)) ||
           hf_mirror_is_series_name(HF_BYTES_OF_STRING(name)) ||
           hf_mirror_point_name_size(name) > 0;
}

void hf_mirror_prefix(const char *name, char out[HF_MIRROR_PREFIX_SIZE])
{
    char digest[HF_DIGEST_SIZE];

    if (name == NULL || name[0] == '\0') {
        out[0] = '\0';
    } else if (strlen(name) + sizeof MARK "/" > HF_MIRROR_PREFIX_SIZE ||
               strpbrk(name, "/\\:=") != NULL || !hf_gc_path_is_plain(name)) {
        hf_digest_of(HF_BYTES_OF_STRING(name), digest);
        snprintf(out, HF_MIRROR_PREFIX_SIZE, MARK "%s/", digest);
    } else {
        snprintf(out, HF_MIRROR_PREFIX_SIZE, "%s%s/", is_reserved(name) ? MARK : "", name);
    }
}

void hf_mirror_prefix_of_cluster(const char *cluster, char out[HF_MIRROR_PREFIX_SIZE])
{
    char name[256];
    char encoded[3 * sizeof name] = "";

    snprintf(name, sizeof name, "%.*s", (int)strcspn(cluster, "/"), cluster);
    const bool has_namespace = strchr(cluster, '/') != NULL &&
                               hf_percent_encode(encoded, sizeof encoded, name, HF_UNRESERVED);
    hf_mirror_prefix(has_namespace ? encoded : NULL, out);
}

struct listing {
    const char *uri;
    json_t *series;
    json_t *prefixes; /* NULL: they are not wanted */
};

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    const struct listing *l = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    json_t *list = hf_mirror_is_series_name(HF_BYTES_OF_STRING(entry->path)) ? l->series
                   : is_reserved(entry->path)                                ? NULL
                                                                             : l->prefixes;

    if (entry->kind == HF_GC_FILE || list == NULL ||
        hf_gc_path_in(uri, NULL, l->uri, entry->path) != HF_OK)
        return HF_OK;
    return json_array_append_new(list, json_string_nocheck(uri)) == 0 ? HF_OK : HF_NO_MEMORY;
}

static enum hf_status list(struct hf_files_by_uri *places, struct listing l, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    enum hf_status status = hf_files_by_uri_find_to_list(places, l.uri, &files, path, err);

    if (status == HF_OK)
        status = files->ops->list(files, path, false, on_entry, &l, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* One namespace that cannot be listed does not hide the others. */
enum hf_status hf_mirror_list_series(struct hf_files_by_uri *places, const char *uri, json_t *out,
                                     struct hf_error *err)
{
    json_auto_t *prefixes = json_array();
    const char *name = strrchr(uri, '/');

    if (name != NULL && hf_mirror_is_series_name(HF_BYTES_OF_STRING(name + 1)))
        return json_array_append_new(out, json_string_nocheck(uri)) == 0
                   ? HF_OK
                   : hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = list(places, (struct listing){uri, out, prefixes}, err);
    for (size_t i = 0; i < json_array_size(prefixes); i++) {
        const struct listing below = {json_string_value(json_array_get(prefixes, i)), out, NULL};
        const enum hf_status listed = list(places, below, status == HF_OK ? err : NULL);
        status = status == HF_OK ? listed : status;
    }
    return status;
}
