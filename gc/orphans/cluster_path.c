#include "gc/orphans/cluster_path.h"

#include "base/uri.h"
#include "gc/orphans/evidence.h"

#include <stdio.h>
#include <string.h>

const char *hf_cluster_path_name(const char *id)
{
    const char *slash = strrchr(id, '/');

    return slash != NULL ? slash + 1 : id;
}

struct hf_bytes hf_cluster_path_namespace(const char *id)
{
    const char *name = hf_cluster_path_name(id);
    const char *end = name > id ? name - 1 : id;
    const char *start = end;

    while (start > id && start[-1] != '/')
        start--;
    return (struct hf_bytes){(const uint8_t *)start, (size_t)(end - start)};
}

bool hf_cluster_path_is_in(const char *id, const char *namespace_)
{
    return namespace_[0] != '\0' &&
           hf_bytes_equal(hf_cluster_path_namespace(id), HF_BYTES_OF_STRING(namespace_));
}

/* The root may be relative to a chroot, so only the end of the cluster's path is compared. */
bool hf_cluster_path_may_belong_to(const char *store, const char *id, const char *namespace_,
                                   const char *root)
{
    char path[2 * HF_EVIDENCE_TEXT_MAX + 2];
    char end[sizeof path];

    root += strspn(root, "/");
    if (root[0] == '\0' || strchr(root, '$') != NULL || strchr(id, '/') == NULL ||
        hf_cluster_path_is_in(id, namespace_))
        return true;
    size_t size =
        (size_t)snprintf(path, sizeof path, "%.*s/%s", (int)hf_path_size(store, 0), store, id);
    size_t end_size = (size_t)snprintf(end, sizeof end, "/%.*s/%s", (int)hf_path_size(root, 0),
                                       root, hf_cluster_path_name(id));
    return size >= sizeof path || (end_size <= size && strcmp(path + size - end_size, end) == 0);
}
