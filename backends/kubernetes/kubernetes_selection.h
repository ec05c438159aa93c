/* backends/kubernetes/kubernetes_selection.h: names the kubeconfig and the context that the defaults of
 * hf_kube_access_find select, so that a printed command can spell them out. */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_SELECTION_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_SELECTION_H

#include "backends/kubernetes/kubernetes_access.h"

struct hf_kube_selection {
    /* "": the pod's service account is used, or no single file of $KUBECONFIG has the whole context. */
    char file[HF_KUBE_PATH_MAX + 1];
    /* "": there is none, or the kubeconfig cannot be read again. */
    char context[1024];
};

void hf_kube_selection_find(const struct hf_kube_lookup *lookup, struct hf_kube_selection *out);

/* Writes the current context of a kubeconfig or a list of them, as for hf_kube_context_read. */
void hf_kube_config_current(const char *path, bool is_list, struct hf_kube_selection *out);

#endif
