/* backends/cloud/shared_keys.h: the keys that all credentials of one process share, so that a source
 * is asked once and not by every client. Any thread may call these functions, and none of them waits.
 *
 * One client at a time has the claim to fetch, on its own loop. That loop may stop running, for
 * example while its thread waits for another storage, so a claim lapses unless it is renewed. */
#ifndef HF_BACKENDS_CLOUD_SHARED_KEYS_H
#define HF_BACKENDS_CLOUD_SHARED_KEYS_H

#include "backends/cloud/credentials.h"
#include "base/hash.h"

enum {
    /* Sources with different settings. The one that was used longest ago is forgotten. */
    HF_SHARED_KEYS_SOURCES_MAX = 32,
    HF_SHARED_KEYS_CLAIM_MS = 2000,
};

/* One client's view of a source. Initially zero, except for `id`. */
struct hf_shared_keys {
    struct hf_hash id; /* of everything that decides which keys the source returns */
    /* private: the serial numbers of the client's keys, and of the last fetch that it knows */
    uint64_t keys_serial;
    uint64_t fetch_serial;
};

/* The outcome of a fetch. */
struct hf_shared_fetch {
    enum hf_status status;
    struct hf_error error;
    bool is_refused;
};

enum hf_shared_turn {
    HF_SHARED_FETCH,   /* the caller has the claim, and must publish or leave */
    HF_SHARED_WAIT,    /* another client is fetching */
    HF_SHARED_FETCHED, /* another client has ended a fetch since the last hf_shared_keys_take */
};

/* Replaces *keys if another client has fetched newer ones that are still valid, and returns whether
 * it has. Sets *out_tried_ms to the start of the latest fetch by any client, or to 0. */
bool hf_shared_keys_take(struct hf_shared_keys *view, struct hf_s3_keys *keys,
                         uint64_t *out_tried_ms);
/* Takes the claim, unless another client has it. With HF_SHARED_FETCHED, sets *out_fetch,
 * and *out_keys if that fetch has succeeded. */
enum hf_shared_turn hf_shared_keys_claim(struct hf_shared_keys *view,
                                         struct hf_shared_fetch *out_fetch,
                                         struct hf_s3_keys *out_keys);
/* Renews the claim, if the client still has it. */
void hf_shared_keys_renew(const struct hf_shared_keys *view);
/* Ends the claim with an outcome. `keys` are read only after a success. */
void hf_shared_keys_publish(struct hf_shared_keys *view, const struct hf_shared_fetch *fetch,
                            const struct hf_s3_keys *keys);
/* Ends the claim without an outcome, if the client has it. */
void hf_shared_keys_leave(const struct hf_shared_keys *view);

#endif
