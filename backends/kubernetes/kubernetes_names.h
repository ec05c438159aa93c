/* backends/kubernetes/kubernetes_names.h: names of Kubernetes' objects, and the API paths that are
 * built from them. Names come from settings, from users and from ConfigMaps, so nothing in them is
 * trusted. */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_NAMES_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_NAMES_H

#include "backends/kubernetes/kubernetes_access.h"

#include <stdbool.h>
#include <stddef.h>

enum { HF_KUBE_NAME_BYTES_MAX = 253, HF_KUBE_MAP_PATH_SIZE = 1024 };

/* A DNS label of RFC 1123 (lower-case letters, digits, dashes; 63 bytes), as a namespace has;
 * and a DNS subdomain (labels with dots between; 253 bytes), as a ConfigMap has. */
bool hf_kube_is_namespace(const char *name);
bool hf_kube_is_name(const char *name);

/* Takes the next namespace of a list such as "a, b", and moves *at behind it; *at is NULL after
 * the last one. An empty text has one entry, "", which stands for all namespaces. The names are
 * not checked. False: the list has ended; or, with *at not NULL, the entry is too long for a name,
 * or the text has separators alone. So a caller looks at *at after its loop: not NULL means that a
 * part of the list was not taken. */
bool hf_kube_next_namespace(const char **at, char out[HF_KUBE_NAMESPACE_MAX + 1]);

/* Builds "/api/v1/namespaces/<namespace>/configmaps/<name>"; name NULL: the path of the whole
 * list. Special characters are encoded, so that a name never leads to another object. False: too
 * long. */
bool hf_kube_map_path(const char *namespace_, const char *name, char out[HF_KUBE_MAP_PATH_SIZE]);

#endif
