/* backends/common/blob_meter.h: counts the calls of any store by outcome, their time and their
 * bytes, and prints them for Prometheus. The meter is the store's listener (store/blob.h), so
 * backends know nothing of it.
 */
#ifndef HF_BACKENDS_COMMON_BLOB_METER_H
#define HF_BACKENDS_COMMON_BLOB_METER_H

#include "base/bytes.h"
#include "store/blob.h"

/* Buckets of the histogram of times, from 1 ms to 20 s. */
enum { HF_BLOB_METER_BOUNDS = 14 };

/* In the caller's memory. Written on the loop only. */
struct hf_blob_meter {
    struct hf_blob_listener listener;
    struct hf_blob *blob;
    struct {
        /* Calls that have begun, those that have ended by status, and the sum of their
         * milliseconds. */
        uint64_t begun;
        uint64_t ended[HF_STATUS_COUNT];
        /* Calls by the smallest bound that holds their time; the last counter is for those beyond
         * all bounds. */
        uint64_t took[HF_BLOB_METER_BOUNDS + 1];
        uint64_t took_ms;
    } calls[HF_BLOB_CALLS];
    /* Bytes of bodies whose call has ended, whatever its outcome, and of answers to reads. What a
     * backend sends a second time is not in it. */
    uint64_t sent_bytes;
    uint64_t read_bytes;
    /* The last failure, until a call of the same kind succeeds. status HF_OK: none. HF_NOT_FOUND,
     * HF_EXISTS and HF_CANCELED are answers of a store that works, and no failures. */
    struct hf_error failed;
    enum hf_blob_call failed_call;
};

/* Zeroes the meter and sets it as the store's listener, of which a store has one. Only while no
 * call is under way: the end of a call that the meter has not seen begin would be counted. The
 * meter must outlive the store's last call. */
void hf_blob_meter_attach(struct hf_blob_meter *meter, struct hf_blob *blob);

/* Appends the series holdfast_store_*, and the counters that the backend has of its own. Want of
 * memory shows in out->failed. */
void hf_blob_meter_print(const struct hf_blob_meter *meter, struct hf_buf *out);

#endif
