/* rpc/patterns.h: the name patterns of the access file. */
#ifndef HF_RPC_PATTERNS_H
#define HF_RPC_PATTERNS_H

#include <stdbool.h>
#include <stddef.h>

/* Whether `text` matches the first `size` bytes of `pattern`. A final '*' matches any suffix. */
bool hf_pattern_fits(const char *pattern, size_t size, const char *text);
/* Whether a cluster fits "*", or one of several patterns "ns/cluster" between commas. Either
 * part may end in '*'. */
bool hf_clusters_fit(const char *patterns, const char *ns, const char *cluster);
/* Whether any cluster of the namespace can fit. */
bool hf_clusters_fit_namespace(const char *patterns, const char *ns);
/* Whether a pattern names clusters below `path`, as "default/team/orders" does for "team". */
bool hf_clusters_are_below(const char *patterns, const char *ns, const char *path);
/* hf_clusters_fit for a cluster's path in the store, such as "/clusters/default/orders". */
bool hf_clusters_fit_path(const char *patterns, const char *cluster_path);
/* Copies a pattern with each {namespace} replaced by `ns`. False: the result is too long. */
bool hf_namespace_fill(const char *pattern, const char *ns, char *out, size_t size);

#endif
