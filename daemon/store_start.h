/* daemon/store_start.h: decides at the start whether the daemon may serve from this store.
 *
 *   mark    meta/store exists and can be read; or the place is empty, and the mark is written
 *   copy    meta/copy can be read, or does not exist
 *   moved   the store has no note of a move (store/moved.h)
 *   probe   puts, reads and lists under new names behave as the log needs (backends/common/blob_probe.h)
 *   guard   a bucket refuses a second put of the mark, an old name (backends/common/blob_guard.h)
 *
 * The first failure ends the start, except that a bucket that already has a log is served although
 * its concurrent puts are not atomic: a refusal would stop every job. In a place that is not empty and has no mark nothing is
 * changed.
 */
#ifndef HF_DAEMON_STORE_START_H
#define HF_DAEMON_STORE_START_H

#include "backends/common/blob_guard.h"
#include "store/blob.h"
#include "store/record.h"

enum { HF_STORE_START_TEXT_MAX = 1024 };

/* A format that takes the store's URL. */
#define HF_STORE_MISSING                                                                       \
    "there is no store at %s, and store.create is false: check the path and that its disk is " \
    "mounted; to create a new store, start once with store.create: true"

/* In the caller's memory until released. */
struct hf_store_start {
    struct hf_id id;                     /* of the store, after HF_OK */
    struct hf_id log_id;                 /* in its records; a copy has that of its source */
    uint64_t made_ms;                    /* when it was created, restored or copied; wall */
    struct hf_blob_guard *guard;         /* for the log's writes: hf_replica_guard */
    char error[HF_STORE_START_TEXT_MAX]; /* after a failure: names the place and the remedy */
    bool is_not_atomic;                  /* after HF_OK: concurrent puts have both succeeded */
    /* internal */
    struct hf_blob *blob;
    const char *url;
    void (*done)(struct hf_store_start *start, enum hf_status status);
    struct hf_blob_req req;
    struct hf_buf mark;
    struct hf_blob_guard_wait wait;
    bool looked_again;
    bool may_create;
};

/* Starts the checks. url is the name of the store in errors, borrowed. may_create: whether a
 * place where nothing is becomes a new store; else HF_NOT_FOUND. done is called once,
 * on the loop:
 *
 *   HF_OK        the store may be served; also when it is full, since reads need no room
 *   HF_FOREIGN   the place holds other data, the mark was lost, or it is of another version
 *   HF_CORRUPT   the mark is damaged
 *   HF_FENCED    the store was moved
 *   HF_INVALID   the storage breaks a promise that the log needs
 *   others       the storage failed to answer
 *
 * When the store is closed meanwhile the status means nothing. */
void hf_store_start(struct hf_store_start *start, struct hf_blob *blob, const char *url,
                    bool may_create,
                    void (*done)(struct hf_store_start *start, enum hf_status status));

/* Frees the guard and the buffers. Call this when the replica is closed and the store has no
 * call under way. */
void hf_store_start_release(struct hf_store_start *start);

#endif
