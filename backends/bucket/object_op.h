/* backends/bucket/object_op.h: one operation on a bucket, for the files behind object_store.h.
 *
 * Every call of a store is one or more operations. An operation sends one kind of request until an
 * answer settles it:
 *
 *   hf_object_op_start   lets the protocol prepare the body, once
 *   hf_object_op_try     the bucket's check, the keys, the signature, the request
 *   the answer           success, a refusal for good, or another try after a random pause
 *   `done`               called once with the outcome; has to free the operation
 *
 * `done` may run within the call that started the operation, so the starter must not touch it
 * afterwards. Requests of the store's user are answered through store->turn alone, so none of his
 * callbacks runs while operations are looked through.
 *
 * All of it runs on the loop's thread, so nothing here is locked.
 */
#ifndef HF_BACKENDS_BUCKET_OBJECT_OP_H
#define HF_BACKENDS_BUCKET_OBJECT_OP_H

#include "backends/common/blob_deferred.h"
#include "backends/bucket/object_protocol.h"
#include "backends/common/retry.h"
#include "backends/cloud/xml.h"
#include "loop/http_client.h"

#include <sys/queue.h>

/* Bounds, in bytes where no other unit is given. */
enum {
    ANSWER_RESERVED = 2 * 1024,        /* so that the answer to a write needs no memory */
    LIST_ANSWER_MAX = 8 * 1024 * 1024, /* a page of 1000 names, or the answer to 1000 removals */
    BUCKET_MAX = 255,                  /* S3: 63, and 255 for old buckets in us-east-1 */
    HOST_MAX = 512,
    ETAG_MAX = 128,       /* of one part; a longer one fails the upload */
    UPLOAD_ID_MAX = 2048, /* with the end; a longer one fails the upload */
    ENDPOINT_PATH_MAX = 128,
    KEY_MAX = HF_OBJECT_PREFIX_MAX + HF_BLOB_PATH_MAX + 8, /* a name with the store's prefix */
};

/* Whether put-if-absent can work in this bucket. Only OSS needs the question: it ignores the
 * condition in a bucket that has, or had, versioning. Stores of other dialects begin as IS_FIT. */
enum hf_object_fitness {
    FITNESS_IS_UNKNOWN,
    IS_FIT,
    IS_UNFIT, /* final until the store is opened again: nothing is sent any more */
};

struct hf_object_store;
struct hf_object_writer;
STAILQ_HEAD(hf_object_ops, hf_object_op);

/* An upload in parts. Owned by its writer. */
struct hf_object_upload {
    char id[UPLOAD_ID_MAX]; /* "" while everything still fits into one part */
    /* What the server has confirmed, without the part that is being sent. */
    unsigned parts;
    uint64_t bytes;
    /* For the protocol: what the completion must contain, such as the list of parts. */
    struct hf_buf form;
    uint32_t checksum; /* for the protocol: of the confirmed bytes */
};

/* One operation. Made by hf_object_op_new, freed by `done`. The dialect reads the request in it and
 * adds headers. */
struct hf_object_op {
    struct hf_object_store *store;
    enum hf_object_call call;
    /* The caller's request, answered at the end; NULL for steps of a writer and for the store's own
     * questions. */
    struct hf_blob_req *req;
    struct hf_object_writer *writer;
    struct hf_object_upload *upload; /* of INITIATE, PART, COMPLETE and ABORT */
    void *arg;                       /* for a `done` of the protocol */
    struct json_t *policy;           /* receives the response; see bucket_policy.h */
    /* Takes the outcome, with its text in `error`, and frees the operation. May start others. */
    void (*done)(struct hf_object_op *op, enum hf_status status);
    /* Of the list in which it waits: for the bucket's check, for the next turn, or in a batch. */
    STAILQ_ENTRY(hf_object_op) link;
    struct hf_retry retry;
    /* One of the tries may have been carried out by the server. A write then ends as HF_OK,
     * HF_EXISTS or HF_UNKNOWN, never as "not written". */
    bool maybe_done;
    struct hf_error error;
    struct hf_s3_wait wait;
    /* The request that is under way. After a read its response buffer is handed to the caller. */
    struct hf_http_request http;

    /* ---- what is asked */
    /* Without the store's prefix; "" for requests about the bucket. */
    char name[HF_BLOB_PATH_MAX + 1];
    struct hf_bytes body;
    /* The server has to refuse the request when the object exists: put-if-absent. */
    bool if_absent;
    /* "bytes=0-99"; "" for the whole object. */
    char range[64];
    /* Of a copy: the name of the source, without the store's prefix; a string. With `is_across`,
     * "bucket/key" instead. */
    struct hf_buf from;
    bool is_across;
    /* Of a list or a copy that takes several requests: the server's continuation token, as a
     * string. Empty for the first request. */
    struct hf_buf token;

    /* ---- the same as it is sent, set by the protocol; strings */
    struct hf_s3_pair query[10];
    size_t query_count;
    /* Of a copy: the source as a header carries it; empty for other calls. */
    struct hf_buf source;
    /* Room for the values of parameters and headers, and for hf_object_op_want. */
    char notes[4][128];
    uint32_t checksum;
    /* Encoded, with a '/' in front, and with the bucket when the address has path style. */
    struct hf_buf path;
    /* Where the object's key begins in `path`. OSS signs the key and the bucket apart. */
    size_t key_at;
    struct hf_buf query_text;
    struct hf_buf url;

    /* ---- set by the dialect */
    /* All headers of a try, Host included, since the signature covers them. */
    struct hf_s3_pair headers[HF_OBJECT_HEADERS_MAX];
    size_t header_count;
    /* Once for each body, and kept from try to try: a hash of 8 MiB takes milliseconds of the
     * loop's time. */
    char body_hash[2 * HF_HASH_SIZE + 1];
    char body_md5[HF_S3_MD5_TEXT_SIZE];
    bool omits_md5; /* until the server refuses the request */
    char time[40];  /* of the signature, which goes into a header as well */
    struct hf_buf authorization;

    /* ---- the answer */
    /* The headers that are wanted. The arrays below receive their values. */
    struct hf_http_field fields[10];
    char etag[ETAG_MAX];
    char content_range[96];
    char content_length[24];
    char request_id[64];
    /* Not empty when the bucket keeps versions; "null" (S3) when versioning is suspended. */
    char version_id[128];
    /* Where the bucket really is: S3 says so when the request went to another region. */
    char region[HF_OBJECT_REGION_MAX];
    /* The error document of the last answer. */
    struct hf_s3_error said;
    enum hf_object_refusal refusal;

    /* ---- of a read: what the caller asked for; length 0 is all that is left, `limit` the most it
     * takes */
    uint64_t offset;
    uint64_t length;
    size_t limit;
    /* Bytes that the answer may take time for. Of a read: those asked for. Of a copy and of a
     * completion: an eighth of those that the server moves, since it is quicker than a transfer to
     * here. */
    uint64_t want;

    /* ---- of a list: full keys, with the store's prefix; strings */
    struct hf_buf prefix;
    struct hf_buf after; /* empty: from the first name on */
    /* With a token: the end of the earlier pages. `after` stays as in the first request. */
    struct hf_buf seen;
    /* Names with a '/' behind the prefix stand for their folder. */
    bool by_folder;
    bool asks_restore_status; /* in this try */
    /* Pages without a name of ours that were passed over, up to a bound. */
    unsigned rounds;

    /* ---- of the removal of many, and of a removal in it */
    struct hf_object_ops members;
    struct hf_buf form;
    bool is_removed; /* the answer names this object as removed */
};

/* A store on one bucket. Made by hf_object_store_open, freed on the loop's turn after its close. */
struct hf_object_store {
    struct hf_blob base;
    struct hf_blob_ops ops;
    const struct hf_object_dialect *dialect;
    struct hf_blob_turn turn;
    struct hf_retries retries;
    struct hf_http_client *client;
    const struct hf_object_protocol *protocol; /* of the dialect */
    void *state;                               /* of the protocol */
    struct hf_s3_credentials *credentials;
    /* Removals of this turn of the loop. */
    struct hf_object_ops removals;
    struct hf_retry removals_turn;
    /* "https://bucket.host:port"; `host` is the same without the scheme, as the Host header has it.
     */
    char base_url[HOST_MAX + 16];
    char host[HOST_MAX];
    char bucket[BUCKET_MAX + 1];
    char root[ENDPOINT_PATH_MAX + BUCKET_MAX + 2]; /* "/bucket" with path style, else "" */
    char prefix[HF_OBJECT_PREFIX_MAX + 2];         /* with '/' at its end, or "" */
    char region[HF_OBJECT_REGION_MAX];
    const char *endpoint_setting; /* for errors */
    char origin[256];             /* likewise; "": none */
    bool has_old_signature;
    bool has_own_chain; /* of credentials: refusals name the source that was used */
    unsigned connections_max;
    uint64_t request_ms;
    size_t part_bytes;
    bool has_archives;       /* a listing has shown an archive storage class */
    bool requires_md5;       /* it has refused a body without Content-MD5 */
    bool has_told_versioned; /* a bucket with versions has been logged once */
    enum hf_object_fitness fitness;
    /* Only for Flink's files: put-if-absent may not work, so a write looks for its name first. */
    bool ignores_conditions;
    struct hf_object_ops unchecked; /* wait for the answer: the first of them has it asked */
    struct hf_error unfit;          /* with IS_UNFIT: the answer to every call */
    /* The server refused a removal of many as unknown (400, 405, 411, 501): objects go one by one
     * from then on. */
    bool has_no_batches;
    /* For the metrics. */
    uint64_t requests;
    uint64_t throttled; /* answers 429 and 503 */
    uint64_t sent_bytes;
    uint64_t got_bytes;
};

/* ------------------------------------------------------------------------------ object_op.c */

/* The store that `blob` is the first member of. blob must come from hf_object_store_open. */
struct hf_object_store *hf_object_store_of(const struct hf_blob *blob);
/* Makes an operation; it does nothing until it is started. name: "" for a request about the bucket.
 * Its `done` answers req, unless the caller sets another. NULL: no memory, which `req` is answered
 * with by this function. */
struct hf_object_op *hf_object_op_new(struct hf_object_store *store, enum hf_object_call call,
                                      struct hf_blob_req *req, const char *name);
/* Frees the operation, and leaves op->req unanswered. */
void hf_object_op_free(struct hf_object_op *op);
/* Prepares the body and makes the first try. The body is borrowed until `done`. */
void hf_object_op_start(struct hf_object_op *op, struct hf_bytes body);
/* Sends the request, or waits for the bucket's check or the keys first. */
void hf_object_op_try(struct hf_object_op *op);
/* Ends the operation; its text is in op->error. HF_UNKNOWN takes the place of a failure for a write
 * that may have been carried out. */
void hf_object_op_end(struct hf_object_op *op, enum hf_status status);
/* The same, unless `again` is set and there is time for another try. */
void hf_object_op_failed(struct hf_object_op *op, enum hf_status status, bool again);
/* Whether a request that may have been carried out is sent again. A write to the metadata store is
 * not: the journal reads the object instead, and has deadlines of its own. */
bool hf_object_op_may_repeat(const struct hf_object_op *op);
/* Ends the operation for want of memory. */
void hf_object_op_no_memory(struct hf_object_op *op);
/* For an answer of 2xx that cannot be the one to this request, from a proxy for example. Counts as
 * no answer: tried again, then HF_UNAVAILABLE. `what` goes into the error's text. */
void hf_object_op_odd_answer(struct hf_object_op *op, const char *what);
/* Ends the operation with `status` and the server's error in op->said. */
void hf_object_op_refuse(struct hf_object_op *op, enum hf_status status);
/* Only sets op->error to that text. */
void hf_object_op_set_refusal(struct hf_object_op *op, enum hf_status status);
/* Ends the operation with HF_EXISTS. */
void hf_object_op_exists(struct hf_object_op *op);
/* Ends HF_OBJECT_SIZE with the size of the object. */
void hf_object_op_take_size(struct hf_object_op *op, uint64_t size);
/* Whether the response has a 2xx status. */
bool hf_object_op_is_good(const struct hf_object_op *op);
/* The bucket has versioning, which disables put-if-absent: every later call of a metadata store
 * fails with `status`. For Flink's files, this sets ignores_conditions instead. */
void hf_object_store_set_unfit(struct hf_object_store *store, enum hf_status status);
/* Sets op->path to the store's root, followed by '/' and the encoded key if op->name is set. */
void hf_object_op_set_path(struct hf_object_op *op);
/* Terminates op->path, and builds op->query_text and op->url. False: no memory. */
HF_MUST_USE bool hf_object_op_make_url(struct hf_object_op *op);
/* Requests a response header for this attempt; `value` is "" if the response lacks it. */
void hf_object_op_want(struct hf_object_op *op, const char *name, char *value, size_t value_size);
/* Adds a parameter, whose text is borrowed until `done`. */
void hf_object_op_ask(struct hf_object_op *op, const char *name, const char *value);
/* Adds a header, for the dialects. */
void hf_object_op_header(struct hf_object_op *op, const char *name, const char *value);
/* What the dialect's signature covers, once the time and all other headers are set. */
struct hf_s3_signing hf_object_op_signing(const struct hf_object_op *op,
                                          const struct hf_s3_keys *keys);
/* Reads a decimal number at the start of text, without sign or space. False when there is none, or
 * it does not fit. */
bool hf_object_number(const char *text, const char **out_end, uint64_t *out);

/* ---------------------------------------------------------------------------- object_list.c */

/* One response to a list, while the protocol parses it. */
struct hf_object_page {
    /* Set before the first entry if the server may return names up to op->after: they are skipped. */
    bool repeats_names;
    /* Entries were left to the next page, so the token would skip them. */
    bool has_gap;
    bool is_cut; /* more entries follow */
    /* The same page has to be requested again, with more attributes. */
    bool lacks_attributes;
    /* The document is a listing. Without that, "no more names" would be a guess. */
    bool is_whole;
    /* private */
    struct hf_object_op *op;
    /* The key before the present one, foreign or not; and the folder before it. */
    char last[KEY_MAX];
    char last_folder[KEY_MAX];
    bool no_memory;
};

/* Adds an object, or a folder, whose key ends with '/'. Keys that cannot be names of the store,
 * such as directory markers, are skipped. False: no memory, or the keys are not sorted. */
HF_MUST_USE bool hf_object_page_add(struct hf_object_page *page, const char *key, bool is_folder,
                                    uint64_t size, uint64_t modified_ms, bool is_archived,
                                    struct hf_error *err);
/* Replaces op->token with the server's continuation token; "" if the page has none. */
HF_MUST_USE enum hf_status hf_object_page_set_token(struct hf_object_page *page, const char *token,
                                                    struct hf_error *err);
/* Handles a successful response to a list. */
void hf_object_list_judge(struct hf_object_op *op);
/* Repeats a list by name, after the server has rejected its token. */
void hf_object_list_without_token(struct hf_object_op *op);

/* Starts a list for a request that has begun. */
void hf_object_list_start(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                          const char *after, bool by_folder);
/* The port's `list` (store/blob.h). */
void hf_object_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                    const char *after);

/* -------------------------------------------------------------------------- object_remove.c */

/* The port's `remove`. Waits for the next turn of the loop, so that many removals share a request.
 */
void hf_object_remove(struct hf_blob *blob, struct hf_blob_req *req, const char *name);
/* Handles a successful response to HF_OBJECT_REMOVE_MANY. */
void hf_object_batch_judge(struct hf_object_op *op);
/* The member at `index`; NULL if there is none. */
struct hf_object_op *hf_object_batch_member(const struct hf_object_op *batch, unsigned index);

/* -------------------------------------------------------------------------- object_writer.c */

/* The size of the largest object that fits into the parts of one upload. */
uint64_t hf_object_writer_max(const struct hf_blob *blob);
/* The port's writer. Nothing is sent before a part is full or commit is called. */
struct hf_blob_writer *hf_object_writer_open(struct hf_blob *blob, const char *name);
/* Takes the piece into the part, and sends full parts. Answers once all of the piece is taken. */
void hf_object_writer_write(struct hf_blob_writer *writer, struct hf_blob_req *req,
                            struct hf_bytes piece);
/* Both free the writer before they answer. After a failed write, commit answers with that failure.
 */
void hf_object_writer_commit(struct hf_blob_writer *writer, struct hf_blob_req *req);
void hf_object_writer_abort(struct hf_blob_writer *writer, struct hf_blob_req *req);

#endif
