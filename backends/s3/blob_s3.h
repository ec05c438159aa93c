/* backends/s3/blob_s3.h: immutable objects in a bucket (s3://bucket/prefix) of S3 or of a server that
 * speaks its protocol: an object store (object_store.h) whose put-if-absent is `If-None-Match: *`,
 * refused with 412, and whose requests are signed with AWS Signature Version 4.
 */
#ifndef HF_BACKENDS_S3_BLOB_S3_H
#define HF_BACKENDS_S3_BLOB_S3_H

#include "backends/bucket/object_store.h"

/* Checks the settings and makes no request: whether the bucket is there and keeps the promise is
 * found by the probe. HF_INVALID names the setting. The rest is as in hf_object_store_open.
 *
 * Default of the endpoint: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, then AWS's own in the region; of
 * the region: AWS_REGION, AWS_DEFAULT_REGION, us-east-1. */
HF_MUST_USE enum hf_status hf_blob_s3_open(struct hf_blob **out_blob, uv_loop_t *loop,
                                           const struct hf_object_options *options,
                                           struct hf_error *err);

#endif
