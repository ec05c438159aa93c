#include "backends/cloud/shared_keys.h"

#include "loop/clock.h"

#include <pthread.h>
#include <string.h>

/* Keys without an expiry time may be rotated at their source, so a new client takes them only for
 * this long. */
enum { LASTING_KEYS_MS = 15 * 60 * 1000 };

struct source {
    struct hf_hash id;
    uint64_t used_ms;
    const struct hf_shared_keys *claimant; /* only compared; NULL: none */
    uint64_t renewed_ms;
    uint64_t tried_ms;
    struct hf_shared_fetch fetch;
    uint64_t fetch_serial;
    uint64_t fetched_ms;
    struct hf_s3_keys keys;
    uint64_t keys_serial; /* 0: there are no keys */
    uint64_t keys_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct source sources[HF_SHARED_KEYS_SOURCES_MAX];
static size_t source_count;
static uint64_t serial;

/* Takes the lock. */
static struct source *source_lock(const struct hf_shared_keys *view)
{
    struct source *found = NULL;
    struct source *oldest = sources;

    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < source_count && found == NULL; i++) {
        if (hf_hash_equal(&sources[i].id, &view->id))
            found = &sources[i];
        else if (sources[i].used_ms < oldest->used_ms)
            oldest = &sources[i];
    }
    if (found == NULL) {
        found = source_count < HF_SHARED_KEYS_SOURCES_MAX ? &sources[source_count++] : oldest;
        explicit_bzero(found, sizeof *found);
        found->id = view->id;
    }
    found->used_ms = hf_clock_now_ms();
    return found;
}

static bool source_has_keys(const struct source *s)
{
    return s->keys.expires_s != 0 ? s->keys.expires_s > hf_clock_wall_ms() / 1000
                                  : s->used_ms - s->keys_ms < LASTING_KEYS_MS;
}

bool hf_shared_keys_take(struct hf_shared_keys *view, struct hf_s3_keys *keys,
                         uint64_t *out_tried_ms)
{
    const struct source *s = source_lock(view);
    bool takes = s->keys_serial > view->keys_serial && source_has_keys(s);

    if (takes) {
        *keys = s->keys;
        view->keys_serial = s->keys_serial;
    }
    *out_tried_ms = s->tried_ms;
    view->fetch_serial = s->fetch_serial;
    pthread_mutex_unlock(&lock);
    return takes;
}

enum hf_shared_turn hf_shared_keys_claim(struct hf_shared_keys *view,
                                         struct hf_shared_fetch *out_fetch,
                                         struct hf_s3_keys *out_keys)
{
    struct source *s = source_lock(view);
    enum hf_shared_turn turn = HF_SHARED_WAIT;

    /* If the client's loop has not run for a while, only valid keys are still of use. */
    if (s->fetch_serial > view->fetch_serial &&
        (s->used_ms - s->fetched_ms < HF_SHARED_KEYS_CLAIM_MS ||
         (s->fetch.status == HF_OK && source_has_keys(s)))) {
        turn = HF_SHARED_FETCHED;
        *out_fetch = s->fetch;
        if (s->fetch.status == HF_OK) {
            *out_keys = s->keys;
            view->keys_serial = s->keys_serial;
        }
    } else if (s->claimant == NULL || s->used_ms - s->renewed_ms >= HF_SHARED_KEYS_CLAIM_MS) {
        turn = HF_SHARED_FETCH;
        s->claimant = view;
        s->renewed_ms = s->tried_ms = s->used_ms;
    }
    pthread_mutex_unlock(&lock);
    return turn;
}

void hf_shared_keys_renew(const struct hf_shared_keys *view)
{
    struct source *s = source_lock(view);

    if (s->claimant == view)
        s->renewed_ms = s->used_ms;
    pthread_mutex_unlock(&lock);
}

void hf_shared_keys_publish(struct hf_shared_keys *view, const struct hf_shared_fetch *fetch,
                            const struct hf_s3_keys *keys)
{
    struct source *s = source_lock(view);

    /* After a lapsed claim, a timeout says more about the client's loop than about the source. */
    if (fetch->status == HF_OK || s->claimant == view) {
        s->fetch = *fetch;
        s->fetch_serial = ++serial;
        s->fetched_ms = s->used_ms;
    }
    if (fetch->status == HF_OK) {
        s->keys = *keys;
        s->keys_serial = view->keys_serial = s->fetch_serial;
        s->keys_ms = s->used_ms;
    }
    if (s->claimant == view)
        s->claimant = NULL;
    pthread_mutex_unlock(&lock);
}

void hf_shared_keys_leave(const struct hf_shared_keys *view)
{
    struct source *s = source_lock(view);

    if (s->claimant == view)
        s->claimant = NULL;
    pthread_mutex_unlock(&lock);
}
