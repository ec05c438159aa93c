/* backends/kubernetes/kubernetes_config.h: reads kubeconfigs as kubectl does: one file, or several
 * whose entries count together. kubernetes_access.h makes an access to an API server out of them.
 *
 * What kubectl takes is taken, since people have such files already and try them with kubectl
 * first: an entry that is there twice counts as in the first file, paths are relative to the file
 * that names them, and a field that is not known here is passed over. */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_CONFIG_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_CONFIG_H

#include "base/bytes.h"
#include "base/error.h"

#include <jansson.h>

enum {
    HF_KUBE_CONFIG_BYTES_MAX = 1024 * 1024, /* of one file */
    HF_KUBE_CONFIG_FILES_MAX = 64,          /* in $KUBECONFIG */
    HF_KUBE_PATH_MAX = 4095,                /* of a file's name, as Linux takes it */
    HF_KUBE_NAMESPACE_MAX = 63,             /* a DNS label of RFC 1123 */
};

/* A context with its cluster and user, as JSON objects. Plain values are text ("true", "1"),
 * except below `extensions`, where they keep their types. */
struct hf_kube_context {
    json_t *cluster;
    json_t *user;                               /* empty object: the context names no user */
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1]; /* "": the context states none */
    /* Files that cluster and user were found in. Relative names of files in them count from the
     * folder of that kubeconfig: see hf_kube_config_path. */
    char cluster_path[HF_KUBE_PATH_MAX + 1];
    char user_path[HF_KUBE_PATH_MAX + 1];
};

/* Reads a context; name NULL or "": the current one. With is_list, path is a list of files with
 * colons between, as $KUBECONFIG: the first file that has a name wins, and missing files are
 * passed over. HF_INVALID: a file cannot be read or is wrong, or the context does not exist. The
 * caller releases the context, also after a failure. */
HF_MUST_USE enum hf_status hf_kube_context_read(struct hf_kube_context *out_context,
                                                const char *path, bool is_list, const char *name,
                                                struct hf_error *err);
void hf_kube_context_release(struct hf_kube_context *context);

/* Whether the kubeconfig is valid and has no current-context, as an empty file has none. */
bool hf_kube_config_selects_nothing(const char *path);

/* Reads a whole file of up to `limit` bytes. Initialises `out`, which the caller releases; after
 * a failure that has been done. Files that tell no size, like a pipe or /dev/stdin, are read to
 * their end as well. HF_INVALID: it cannot be read, or is larger. */
HF_MUST_USE enum hf_status hf_kube_file_read(struct hf_buf *out, const char *path, size_t limit,
                                             struct hf_error *err);

/* Resolves a name of a file or program that stands in the kubeconfig `path`: a relative one
 * counts from its folder. "" stays "". HF_INVALID: too long. */
HF_MUST_USE enum hf_status hf_kube_config_path(const char *path, const char *value,
                                               char out[HF_KUBE_PATH_MAX + 1],
                                               struct hf_error *err);

#endif
