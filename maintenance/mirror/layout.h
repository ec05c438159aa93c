/* maintenance/mirror/layout.h: where the series are in a mirror: below the directory of their
 * namespace, or directly in the mirror if they have none or an earlier version has begun them. */
#ifndef HF_MAINTENANCE_MIRROR_LAYOUT_H
#define HF_MAINTENANCE_MIRROR_LAYOUT_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

enum { HF_MIRROR_PREFIX_SIZE = 128 };

/* Writes the directory of a percent-encoded namespace, with a final slash; "" for NULL. A name that
 * means something in Flink's directories becomes "namespace=<name>", and one that is too long or not
 * a plain name becomes "namespace=<hash>". */
void hf_mirror_prefix(const char *name, char out[HF_MIRROR_PREFIX_SIZE]);

/* The same for a cluster that is named NAMESPACE/CLUSTER, and "" for another name. */
void hf_mirror_prefix_of_cluster(const char *cluster, char out[HF_MIRROR_PREFIX_SIZE]);

/* Appends the URIs of the series to a JSON array. `uri` is a mirror, the directory of a namespace, or
 * a series. A failure may follow some results. */
HF_MUST_USE enum hf_status hf_mirror_list_series(struct hf_files_by_uri *places, const char *uri,
                                                 json_t *out, struct hf_error *err);

#endif
