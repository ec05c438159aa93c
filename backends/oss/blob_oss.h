/* backends/oss/blob_oss.h: immutable objects in a bucket (oss://bucket/prefix) of Aliyun OSS, an object
 * store (object_store.h) whose put-if-absent is `x-oss-forbid-overwrite: true`, refused with 409
 * FileAlreadyExists. OSS ignores that header in a bucket that has, or had, versioning. So such a
 * bucket is refused before the first request, and a bucket that gets versioning while it is in use
 * is refused from then on. This is OSS's own protocol. OSS speaks S3's as well, but refuses
 * `If-None-Match` on a put there. */
#ifndef HF_BACKENDS_OSS_BLOB_OSS_H
#define HF_BACKENDS_OSS_BLOB_OSS_H

#include "backends/bucket/object_store.h"

/* Checks the settings and makes no request; the first call then asks whether the bucket has
 * versioning, and all others wait for that answer. HF_INVALID names the setting. The rest is as in
 * hf_object_store_open.
 *
 * Of region and endpoint one is enough where the endpoint is one of OSS's own; for a private cloud
 * or a domain of the user's both are needed, since version 4 signs the region. Default of the
 * endpoint: OSS_ENDPOINT, then https://oss-REGION.aliyuncs.com; of the region: OSS_REGION, then the
 * endpoint's. */
HF_MUST_USE enum hf_status hf_blob_oss_open(struct hf_blob **out_blob, uv_loop_t *loop,
                                            const struct hf_object_options *options,
                                            struct hf_error *err);

/* The region in the name of one of OSS's own endpoints, "oss-cn-hangzhou-internal.aliyuncs.com"
 * with or without scheme and port; false when there is none. */
bool hf_oss_region_of_endpoint(const char *endpoint, char out[HF_OBJECT_REGION_MAX]);

#endif
