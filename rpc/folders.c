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
        return "there are more than 10,000 folder rules";
    if (strlen(clusters) > HF_ACCESS_CLUSTERS_MAX)
        return "the cluster list is too long; split it across several lines";
    if ((strchr(folder, ':') == NULL && folder[0] != '/') || !normal_form(folder, normal))
        return "the directory must be a URI or an absolute path of at most 1,023 bytes, without "
               "'..'";
    struct hf_folder_rule *rules =
        hf_realloc(folders->rules, (folders->count + 1) * sizeof *folders->rules);
    if (rules == NULL)
        return "no memory";
    folders->rules = rules;
    struct hf_folder_rule *rule = &rules[folders->count++];
    snprintf(rule->clusters, sizeof rule->clusters, "%s", clusters);
    snprintf(rule->folder, sizeof rule->folder, "%s", normal);
    return NULL;
}

void hf_folders_release(struct hf_folders *folders)
{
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

bool hf_folders_allow(const struct hf_folders *folders, const char *ns, const char *cluster,
                      const char *uri)
{
    char path[HF_FOLDER_SIZE];
    char folder[HF_FOLDER_SIZE];

    if (folders->count == 0)
        return true;
    if (!normal_form(uri, path))
        return false;
    for (size_t i = 0; i < folders->count; i++) {
        const struct hf_folder_rule *rule = &folders->rules[i];
        if (hf_clusters_fit(rule->clusters, ns, cluster) &&
            hf_namespace_fill(rule->folder, ns, folder, sizeof folder) &&
            folder_covers(folder, path))
            return true;
    }
    return false;
}
