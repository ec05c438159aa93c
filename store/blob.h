/* store/blob.h: what the store asks of a place that keeps immutable objects.
 *
 * A backend is one file in backends/ and one line in backends/registry.c
 * (docs/internals/add-a-backend.md); every backend must pass tests/contract. Names are relative, with '/'
 * between segments of [A-Za-z0-9._-]. No name is another name's folder: beside "a/b" there must
 * be no object "a", since a folder store cannot hold both. Rules for all calls:
 *    - the request lives in the caller's memory until its callback has run;
 *    - the callback runs exactly once, on the loop thread, never before the call that started it
 *      has returned;
 *    - name and body are copied or consumed before the call returns, except where said otherwise;
 *    - after the callback has been entered the backend does not touch the request.
 *
 * The journal rests on two promises of `create`, which the start tests on every store
 * (backends/common/blob_probe.h): of two writers of one name a single one succeeds, and what was answered
 * with HF_OK is read by everybody from then on. All else may fail at any time, and is tried again
 * by the caller. An answer that may be wrong in either direction is HF_UNKNOWN, never a guess. */
#ifndef HF_STORE_BLOB_H
#define HF_STORE_BLOB_H

#include "base/bytes.h"
#include "base/closed.h"
#include "base/error.h"

enum {
    HF_BLOB_NAME_MAX = 512,
    HF_BLOB_PATH_MAX = 1024,     /* of names that others chose: see has_foreign_names */
    HF_BLOB_LIST_PAGE_MAX = 1000 /* entries of one page, as many as S3 gives */
};

struct hf_blob;
struct hf_blob_req;
struct hf_blob_writer;

/* Ends a call. The request may be used for the next one, or freed, within the callback. */
typedef void (*hf_blob_cb)(struct hf_blob_req *req, enum hf_status status);

/* One object of a listing. Owned by the request. */
struct hf_blob_entry {
    char *name;
    uint64_t size;
    uint64_t modified_ms; /* when it was written, by the store's clock; 0: not known */
    bool is_archived;     /* in an archive storage class, and not restored */
    /* The first 8 bytes of the content's MD5; 0: not listed. It may come from an ETag, which only looks
     * like an MD5 if the object is encrypted with a KMS key. */
    uint64_t md5;
};

/* The server's position behind a page of a listing. Opaque to callers, and owned by the request.
 * The first member of each backend's own struct. */
struct hf_blob_cursor {
    /* Lists the next page into a request that has begun, and frees the cursor. */
    void (*resume)(struct hf_blob *blob, struct hf_blob_req *req, struct hf_blob_cursor *cursor);
    void (*release)(struct hf_blob_cursor *cursor);
};

/* For the listener and the metrics. */
enum hf_blob_call {
    HF_BLOB_CREATE,
    HF_BLOB_READ,
    HF_BLOB_LIST,
    HF_BLOB_REMOVE,
    HF_BLOB_SETTLE,
    HF_BLOB_WRITE, /* this and the next two: calls of a writer */
    HF_BLOB_COMMIT,
    HF_BLOB_ABORT,
    HF_BLOB_CALLS
};

/* One operation. Zeroed before its first use; the caller sets the first three fields, the rest
 * belongs to the call. Results stay until the request is used again or released. `data` may be
 * stolen (hf_buf_steal). */
struct hf_blob_req {
    void *arg;
    /* Of a create: may use the room that a store keeps back for when it is full. */
    bool uses_reserve;
    /* Of a create that only tests the store, beside others of the same name: if the store limits
     * the write rate of a name, it fails with `throttled` instead of being retried. */
    bool may_yield;
    hf_blob_cb cb;
    struct hf_error error;         /* text for people when status is not HF_OK */
    struct hf_buf data;            /* read */
    uint64_t size;                 /* read: size of the whole object */
    struct hf_blob_entry *entries; /* list: sorted by name (memcmp order) */
    size_t entry_count;
    /* list: for hf_blob_list_next. NULL if the listing has ended, or continues only by name. */
    struct hf_blob_cursor *cursor;
    bool more;       /* list: there are names after the last one */
    bool denied;     /* the storage refuses this process's user, until a person changes that */
    bool forbidden;  /* an object store responded with 403, which new credentials may end */
    bool archived;   /* a read has failed because the object is in an archive storage class */
    bool key_failed; /* the storage cannot use the object's encryption key */
    bool throttled;  /* a create with may_yield has given up */
    void *impl;      /* for the backend, during the call */
    /* for the listener */
    struct hf_blob *blob;
    enum hf_blob_call call;
    uint64_t sent_bytes;  /* of the body or the piece */
    uint64_t observed_at; /* when the call began, by the listener's clock */
};

/* Sees every call of a store begin and end, on the loop: the meter behind the storage metrics. */
struct hf_blob_listener {
    void (*begun)(struct hf_blob_listener *listener, struct hf_blob_req *req);
    void (*ended)(struct hf_blob_listener *listener, const struct hf_blob_req *req,
                  enum hf_status status);
};

/* Takes one counter of a backend, with its help text for GET /metrics. Both texts are constants of
 * the backend. */
typedef void (*hf_blob_counter_cb)(void *arg, const char *name, const char *help, uint64_t value);

/* The port that a backend fills. Callers use the functions at the end of this file, which check
 * names and prepare the request. */
struct hf_blob_ops {
    const char *scheme; /* for logs and metrics: "file" in file:///path */

    /* Fails requests in flight with HF_CANCELED (HF_UNKNOWN for creates that may have been carried
     * out), then frees the store and calls blob->closed once, on the loop
     * (backends/common/blob_deferred.h). */
    void (*close)(struct hf_blob *blob);

    /* Put-if-absent: creates `name` with exactly `body`, durable before HF_OK, never visible in
     * part. `body` is borrowed until the callback. The log rests on these statuses:
     *   HF_EXISTS                 the name is taken, perhaps by this very request, sent twice; the
     *                             object is as it was
     *   HF_FULL, HF_UNAVAILABLE   certainly not written, and will not be
     *   HF_UNKNOWN                may have been carried out, or may still be */
    void (*create)(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                   struct hf_bytes body);

    /* Reads `length` bytes from offset, fewer only where the object ends (length 0: all that is
     * left); more than `limit` bytes is HF_TOO_LARGE. Sets req->size to the size of the whole
     * object. HF_NOT_FOUND. HF_INVALID for an offset past the end. An answer that was cut short
     * is never HF_OK. */
    void (*read)(struct hf_blob *blob, struct hf_blob_req *req, const char *name, uint64_t offset,
                 uint64_t length, size_t limit);

    /* One page of the names that start with `prefix` and come after `after` ("" for the first),
     * sorted. A name that was there before the call and is not removed during it must be in the
     * answer: a takeover trusts the list to show what stands in the log. A page with `more` is never
     * empty: the backend follows the server's cursor across empty pages. */
    void (*list)(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                 const char *after);

    /* Durable before HF_OK; an absent name is HF_OK. */
    void (*remove)(struct hf_blob *blob, struct hf_blob_req *req, const char *name);

    /* Makes everything that can be read durable: HF_OK means no crash, not even of the machine,
     * takes back what a read before this call has shown. Stores whose reads show durable data
     * only answer HF_OK at once. */
    void (*settle)(struct hf_blob *blob, struct hf_blob_req *req);

    /* A large object, piece by piece: open, write..., then commit (put-if-absent, statuses as
     * create) or abort. Nothing is visible before commit. One call at a time. The writer is
     * made by writer_open at once (NULL: no memory) and freed by the callback of commit or
     * abort, so one of the two must follow. */
    struct hf_blob_writer *(*writer_open)(struct hf_blob *blob, const char *name);
    void (*writer_write)(struct hf_blob_writer *writer, struct hf_blob_req *req,
                         struct hf_bytes piece); /* piece is borrowed until the callback */
    void (*writer_commit)(struct hf_blob_writer *writer, struct hf_blob_req *req);
    void (*writer_abort)(struct hf_blob_writer *writer, struct hf_blob_req *req);

    /* What this backend counts beside its calls, each with a name like "retries_total". May be
     * NULL. */
    void (*counters)(const struct hf_blob *blob, hf_blob_counter_cb take, void *arg);

    /* Whether a failed flush has left the durability of the store unknown, so that the process
     * must restart. May be NULL. */
    bool (*is_poisoned)(struct hf_blob *blob);
};

/* First member of each backend's own struct, so that a pointer to one is a pointer to the other. */
struct hf_blob {
    const struct hf_blob_ops *ops;
    struct hf_blob_listener *listener; /* may be NULL */
    /* Set after opening a bucket or HDFS whose objects others wrote, as garbage collection
     * reads them: their names may have any UTF-8. A store of ours takes strict names only. */
    bool has_foreign_names;
    /* An empty `_metadata` is a file, also where Flink creates it before it writes the content. */
    bool shows_placeholders;
    /* The start of the last name that a listing has left out because hf_blob_takes_name rejects
     * it. The reader clears it. */
    char omitted[160];
    /* Set by the registry from the backend's row; enables backends/common/blob_guard.h. */
    bool is_object_store;
    bool is_closing; /* hf_blob_close was called: nothing may be asked any more */
    struct hf_closed closed;
};

struct hf_blob_writer {
    struct hf_blob *blob; /* first member of each backend's own writer */
};

/* The calls below check what every backend may rely on, and prepare the request. A name that is not
 * valid is a mistake of the caller and stops the program. What a call promises, and its statuses,
 * stand at its function in struct hf_blob_ops. */

/* `closed` is called once, after the store's memory is gone, and never within this call. NULL: no
 * call. */
void hf_blob_close(struct hf_blob *blob, void (*closed)(void *arg), void *arg);
void hf_blob_create(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                    struct hf_bytes body, hf_blob_cb cb);
/* The bytes are in req->data. Offset and length 0 read the whole object. */
void hf_blob_read(struct hf_blob *blob, struct hf_blob_req *req, const char *name, uint64_t offset,
                  uint64_t length, size_t limit, hf_blob_cb cb);
/* The names are in req->entries. While req->more is set, the last of them is `after` for the next
 * page: copy it first, since that call frees the entries. */
void hf_blob_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                  const char *after, hf_blob_cb cb);
/* Requests the page at req->cursor, which must be set. That is cheaper than continuing by name, but
 * can miss a name that was created after the first page. */
void hf_blob_list_next(struct hf_blob *blob, struct hf_blob_req *req, hf_blob_cb cb);
void hf_blob_remove(struct hf_blob *blob, struct hf_blob_req *req, const char *name, hf_blob_cb cb);
void hf_blob_settle(struct hf_blob *blob, struct hf_blob_req *req, hf_blob_cb cb);
/* NULL: no memory. Else one of commit and abort has to follow, also after a write that failed. */
struct hf_blob_writer *hf_blob_writer_open(struct hf_blob *blob, const char *name);
void hf_blob_writer_write(struct hf_blob_writer *writer, struct hf_blob_req *req,
                          struct hf_bytes piece, hf_blob_cb cb);
void hf_blob_writer_commit(struct hf_blob_writer *writer, struct hf_blob_req *req, hf_blob_cb cb);
void hf_blob_writer_abort(struct hf_blob_writer *writer, struct hf_blob_req *req, hf_blob_cb cb);
/* "create", "read" and so on: a label in metrics. */
const char *hf_blob_call_name(enum hf_blob_call call);

/* Frees the results of a request that is not under way. Needed once, after its last use: each new
 * call does it for the one before. */
void hf_blob_req_release(struct hf_blob_req *req);

/* For backends: prepares a request for a call that is not part of the port, as the functions above
 * do. */
void hf_blob_req_begin(struct hf_blob *blob, struct hf_blob_req *req, enum hf_blob_call call,
                       size_t sent_bytes, hf_blob_cb cb);
/* For backends: ends a request. Tells the listener and runs the callback, which may free the
 * request: it must not be touched afterwards. */
void hf_blob_req_finish(struct hf_blob_req *req, enum hf_status status);

/* Names hold 1 to HF_BLOB_NAME_MAX bytes of [A-Za-z0-9._-] segments, none empty, "." or "..". */
bool hf_blob_name_is_valid(const char *name);
/* The same; with has_foreign_names up to HF_BLOB_PATH_MAX bytes of any UTF-8 in such segments. */
bool hf_blob_takes_name(const struct hf_blob *blob, const char *name);

#endif
