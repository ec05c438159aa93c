#include "maintenance/inventory/namesakes.h"

#include "base/uri.h"
#include "gc/orphans/cluster_path.h"
#include "maintenance/inventory/resources.h"

/* On ZooKeeper, a cluster's name lacks the namespace that the operator and the observer give it. */
static bool is_same_cluster(const struct hf_root *root, const char *cluster)
{
    const char *name = hf_cluster_path_name(cluster);
    size_t size = strlen(root->cluster);

    if (strcmp(root->cluster, cluster) == 0)
        return true;
    if (strcmp(root->source, "kubernetes") == 0)
        return strchr(cluster, '/') == NULL &&
               strcmp(hf_cluster_path_name(root->cluster), cluster) == 0;
    return strcmp(root->source, "zookeeper") == 0 &&
           (strcmp(root->cluster, name) == 0 ||
            (size < strlen(cluster) && cluster[strlen(cluster) - size - 1] == '/' &&
             strcmp(cluster + strlen(cluster) - size, root->cluster) == 0));
}

/* Whether the roots show that the cluster of `of` keeps the job's checkpoints in another directory. */
static bool writes_elsewhere(const struct hf_roots *roots, const struct hf_root *of,
                             const char *directory)
{
    char wanted[HF_GC_FILES_PATH_MAX];
    bool is_elsewhere = false;

    hf_uri_canonical(directory, wanted, sizeof wanted);
    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        char own[HF_GC_FILES_PATH_MAX];
        char canonical[HF_GC_FILES_PATH_MAX];
        if (strcmp(root->job, of->job) != 0 || strcmp(root->cluster, of->cluster) != 0 ||
            (root->kind != HF_ROOT_WRITER && !hf_job_directory_of(root->uri, root->job, own)))
            continue;
        hf_uri_canonical(root->kind == HF_ROOT_WRITER ? root->uri : own, canonical,
                         sizeof canonical);
        if (strcmp(canonical, wanted) == 0)
            return false;
        is_elsewhere = true;
    }
    return is_elsewhere;
}

static bool is_own_root(const struct hf_inventory_job *job, const struct hf_root *root)
{
    const json_t *resource = job->resource;
    char name[HF_RESOURCE_NAME_SIZE];

    return is_same_cluster(root, job->cluster) ||
           (json_object_get(resource, "cluster") != NULL &&
            strcmp(root->cluster, hf_resource_cluster(resource, name)) == 0);
}

const char *hf_namesake_among_roots(const struct hf_roots *roots,
                                    const struct hf_inventory_job *own, const char *directory)
{
    const char *job = own->history.job;

    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->cluster[0] == '\0' || root->kind == HF_ROOT_BORROWER ||
            strncmp(root->job, job, HF_SAVEPOINT_PREFIX_SIZE) != 0)
            continue;
        bool has_same_id = strcmp(root->job, job) == 0;
        if (has_same_id && is_own_root(own, root))
            continue;
        if (directory == NULL || (has_same_id && !writes_elsewhere(roots, root, directory)))
            return root->cluster;
    }
    return NULL;
}
