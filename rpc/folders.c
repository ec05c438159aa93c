/* The `folder` lines of the access file. Folders are compared in a normal form, byte by byte: a
 * rule for "s3://bucket/flink" holds for "s3a://Bucket/flink/" and for everything below it, but
 * not for "s3://bucket/flink2".
 */
#include "rpc/folders.h"

#include "base/memory.h"
#include "base/uri.h"
#include "rpc/access.h"

#include <stdio.h>
#include <string.h>

struct hf_folder_rule {
    char clusters[HF_ACCESS_CLUSTERS_MAX + 1];
    char folder[HF_FOLDER_SIZE];
};

/* Returns false if the URI is too long, or if "." or ".." would defeat the prefix comparison. */
static bool normal_form(const char *uri, char out[HF_FOLDER_SIZE])
{
    return strlen(uri) < HF_FOLDER_SIZE && !hf_uri_has_dot_segment(uri) &&
           hf_uri_canonical(uri, out, HF_FOLDER_SIZE);
}

const char *hf_folders_add(struct hf_folders *folders, const char *clusters, const char *folder)
{
    char normal[HF_FOLDER_SIZE];

    if (folders->count == HF_FOLDERS_MAX)
        return "there are more than 100,000 folder rules";
    if (strlen(clusters) > HF_ACCESS_CLUSTERS_MAX)
        return "the cluster list is too long; split it across several lines";
    if ((strchr(folder, ':') == NULL && folder[0] != '/') || !normal_form(folder, normal))
        return "the directory must be a URI or an absolute path of at most 1,023 bytes, without "
               "'..'";
    struct hf_folder_rule *rules = hf_grow(folders->rules, folders->count, sizeof *folders->rules);
    if (rules == NULL)
        return "no memory";
    folders->rules = rules;
    for (const char *at = clusters; *at != '\0'; at += *at == ',') {
        size_t size = strcspn(at, ",");
        if (!hf_prefix_index_add(&folders->by_cluster, hf_pattern_prefix(at, size), folders->count))
            return "no memory";
        at += size;
    }
    struct hf_folder_rule *rule = &rules[folders->count++];
    snprintf(rule->clusters, sizeof rule->clusters, "%s", clusters);
    snprintf(rule->folder, sizeof rule->folder, "%s", normal);
    return NULL;
}

void hf_folders_release(struct hf_folders *folders)
{
    hf_prefix_index_release(&folders->by_cluster);
    hf_free(folders->rules);
    *folders = (struct hf_folders){0};
}

/* Whether `path` is the folder or lies below it. "/a" covers "/a/b", not "/ab". */
static bool folder_covers(const char *folder, const char *path)
{
    size_t size = strlen(folder);

    return strncmp(path, folder, size) == 0 &&
           (path[size] == '\0' || path[size] == '/' || (size > 0 && folder[size - 1] == '/'));
}

struct search {
    const struct hf_folders *folders;
    const char *ns;
    const char *cluster;
    char path[HF_FOLDER_SIZE];
    struct hf_buf *found;
};

/* False: the rule is for other clusters. */
static bool folder_of(const struct search *search, size_t at, char out[HF_FOLDER_SIZE])
{
    const struct hf_folder_rule *rule = &search->folders->rules[at];

    return hf_clusters_fit(rule->clusters, search->ns, search->cluster) &&
           hf_namespace_fill(rule->folder, search->ns, out, HF_FOLDER_SIZE);
}

static bool rule_fits(const void *arg, size_t at)
{
    const struct search *search = arg;
    char folder[HF_FOLDER_SIZE];

    return folder_of(search, at, folder) && folder_covers(folder, search->path);
}

/* Accepts no rule, so the search visits all of them. */
static bool rule_collect(const void *arg, size_t at)
{
    const struct search *search = arg;
    char folder[HF_FOLDER_SIZE];

    if (folder_of(search, at, folder))
        hf_buf_append(search->found, folder, strlen(folder) + 1);
    return false;
}

bool hf_folders_of(const struct hf_folders *folders, const char *ns, const char *cluster,
                   struct hf_buf *out)
{
    const struct search search = {folders, ns, cluster, "", out};
    char name[HF_ACCESS_CLUSTERS_MAX + 1];

    snprintf(name, sizeof name, "%s/%s", ns, cluster);
    if (folders->count > 0)
        hf_prefix_index_first(&folders->by_cluster, HF_BYTES_OF_STRING(name), rule_collect,
                              &search);
    return folders->count > 0;
}

bool hf_folders_allow(const struct hf_folders *folders, const char *ns, const char *cluster,
                      const char *uri)
{
    struct search search = {folders, ns, cluster, "", NULL};
    char name[HF_ACCESS_CLUSTERS_MAX + 1];

    if (folders->count == 0)
        return true;
    snprintf(name, sizeof name, "%s/%s", ns, cluster);
    return normal_form(uri, search.path) &&
           hf_prefix_index_first(&folders->by_cluster, HF_BYTES_OF_STRING(name), rule_fits,
                                 &search) != SIZE_MAX;
}
