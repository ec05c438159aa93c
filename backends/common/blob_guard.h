/* backends/common/blob_guard.h: does a bucket still refuse a put of a name that was taken long ago?
 *
 * Some servers look for the name only where they would write it now. A MinIO that was expanded by a
 * pool of drives draws the pool by free space: fresh names (blob_probe.h) may all land in the new
 * pool and be refused there, while what lies in the old one is overwritten. So the mark of the
 * store is put again, with its own bytes, at the start, and once a minute while the log is written.
 *
 * A put that is let through leaves a second copy, which hides the fault from then on. So the fact
 * is kept in the store itself, and no daemon serves from that store any more.
 */
#ifndef HF_BACKENDS_COMMON_BLOB_GUARD_H
#define HF_BACKENDS_COMMON_BLOB_GUARD_H

#include "store/blob.h"

/* Object that exists once a put was let through; its text is for people. See docs/concepts/stores.md,
 * "Servers". */
#define HF_BLOB_GUARD_FOUND_NAME "meta/overwritten"

struct hf_blob_guard;

/* HF_OK: the store refused the put, as it must. HF_INVALID: it let a put through, this time or
 * earlier, and the daemon has to stop serving. Any other: the status with which the store failed to
 * answer; a put that waits for the guard must not be made then, but may ask again later. err is
 * valid during the call only, and NULL with HF_OK. */
typedef void (*hf_blob_guard_cb)(void *arg, enum hf_status status, const struct hf_error *err);

/* One caller that waits for an answer. Lives in the caller's memory until its callback has run. */
struct hf_blob_guard_wait {
    hf_blob_guard_cb cb;
    void *arg;
    struct hf_blob_guard_wait *next;
};

/* mark: the bytes that the store has as HF_STORE_META_NAME; copied. Other bytes would damage the
 * store where a put is let through. `blob` has to stay open until the guard is freed. NULL: no
 * memory. */
struct hf_blob_guard *hf_blob_guard_new(struct hf_blob *blob, struct hf_bytes mark);

/* Only when no caller waits: every callback has run. NULL is allowed. */
void hf_blob_guard_free(struct hf_blob_guard *guard);

/* Whether to ask before the next put, since the last good answer is a minute old. Always false unless
 * the store is an object store: a file system has one location for each name. */
bool hf_blob_guard_is_due(const struct hf_blob_guard *guard);

/* Asks the store: nine small requests. Joins a question that is under way already. cb runs on the
 * loop, never within this call. */
void hf_blob_guard_ask(struct hf_blob_guard *guard, struct hf_blob_guard_wait *wait,
                       hf_blob_guard_cb cb, void *arg);

#endif
