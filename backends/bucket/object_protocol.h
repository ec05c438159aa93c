/* backends/bucket/object_protocol.h: the wire format of an object store.
 *
 * A protocol builds the request for each call (enum hf_object_call) and parses the response. The
 * rest of backends/bucket/ decides what to send and what a response means for the caller: retries,
 * the outcome of a write, batching, paging and the steps of an upload.
 *
 * Everything runs on the loop. The functions for protocols are declared in object_op.h.
 */
#ifndef HF_BACKENDS_BUCKET_OBJECT_PROTOCOL_H
#define HF_BACKENDS_BUCKET_OBJECT_PROTOCOL_H

#include "backends/bucket/object_store.h"

struct hf_object_page;

/* The meaning of a response that is not 2xx. */
enum hf_object_refusal {
    HF_OBJECT_BY_CODE,         /* the HTTP status decides, as described in object_store.h */
    HF_OBJECT_MISSING,         /* the object or upload does not exist; never the bucket */
    HF_OBJECT_TAKEN,           /* the name exists; only with op->if_absent */
    HF_OBJECT_FULL,            /* no space or quota */
    HF_OBJECT_BAD_CREDENTIALS, /* retried if the source can supply new credentials */
    HF_OBJECT_THROTTLED,       /* by the service itself, so certainly not applied; retried */
    HF_OBJECT_TRANSIENT,       /* not applied; retried */
    HF_OBJECT_ARCHIVED,        /* the object must be restored first; not retried */
    HF_OBJECT_FINAL,           /* not applied; not retried */
};

struct hf_object_protocol {
    /* The size of store->state, a copy of options->protocol_state (zero without that). The copy
     * is shallow, and is freed with the store. */
    size_t state_size;

    /* Optional. Called once for each operation, before its first attempt: sets a body that the
     * protocol generates, and computes checksums. False: no memory. */
    bool (*prepare)(struct hf_object_op *op);
    /* Optional. Replaces the first hf_object_op_try, so that another request can precede it. */
    void (*start)(struct hf_object_op *op);
    /* Optional. Writes advice on a refusal that depends on the request, with "; " in front. */
    void (*advise)(const struct hf_object_op *op, char *out, size_t size);
    /* Called for each attempt, with an empty path, query and header list. Sets op->http.method and
     * op->path, adds parameters, calls hf_object_op_make_url and adds the headers. May replace
     * op->body. False: no memory. */
    bool (*request)(struct hf_object_op *op, const struct hf_s3_keys *keys);
    /* Fills op->said from a response that is not 2xx. */
    enum hf_object_refusal (*parse_error)(struct hf_object_op *op);
    /* Sees every complete response except HF_OBJECT_TAKEN. True: the protocol has ended, failed or
     * resent the operation, which must not be accessed again. False: the shared rules apply, under
     * which 2xx is success and HF_OBJECT_SIZE is a HEAD request. */
    bool (*judge)(struct hf_object_op *op);

    /* Optional. Replaces hf_object_list_start, for a server that needs more than one listing to
     * return the names in order. */
    void (*list)(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                 const char *after, bool by_folder);
    /* Parses a listing: calls hf_object_page_add for each entry and sets the public fields of
     * `page`. Calls hf_object_page_set_token last, and only on success. */
    enum hf_status (*parse_page)(struct hf_object_op *op, struct hf_object_page *page,
                                 struct hf_error *err);

    /* The number of removals in one HF_OBJECT_REMOVE_MANY. */
    unsigned batch_max;
    /* Optional. False: this name must be removed by a request of its own. */
    bool (*fits_batch)(const char *name);
    /* Sets is_removed in each of op->members that the response confirms. */
    enum hf_status (*parse_batch)(struct hf_object_op *op, struct hf_error *err);

    /* The source of a copy can be in another bucket (op->is_across). */
    bool copies_across;
    /* The number of parts in one upload. */
    unsigned parts_max;
    /* The server has no upload sessions: HF_OBJECT_INITIATE and HF_OBJECT_ABORT are not sent, and
     * the ID of an upload is 32 random hexadecimal digits. Otherwise `judge` stores the ID. */
    bool has_no_sessions;
    /* The last part is the body of HF_OBJECT_COMPLETE instead of an HF_OBJECT_PART. */
    bool completes_with_last_part;

    /* The server throttles frequent writes to one name with 429; see may_yield in store/blob.h. */
    bool limits_writes_per_name;
    /* HF_OBJECT_SOFT_DELETE exists; `judge` sets op->req->size. */
    bool has_soft_delete;
};

/* The XML protocol of S3 and OSS (s3_protocol.c). */
extern const struct hf_object_protocol hf_object_protocol_s3;

#endif
