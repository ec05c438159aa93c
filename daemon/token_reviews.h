/* daemon/token_reviews.h: finds out whose a Kubernetes service account token is. The API server is
 * asked on worker threads (TokenReview), and its answer is kept for
 * security.kubernetes.cache.
 *
 * Running jobs must not lose their sessions because strangers send bad tokens, or because the
 * API server is away. So a token that is known to belong to an account is asked about again
 * ahead of time, on threads and places of its own that unknown tokens cannot fill, and its
 * last answer holds until there is a new one (at most security.kubernetes.stale).
 */
#ifndef HF_DAEMON_TOKEN_REVIEWS_H
#define HF_DAEMON_TOKEN_REVIEWS_H

#include "base/config.h"
#include "rpc/service.h"

#include <uv.h>

enum {
    /* Questions about unknown tokens that are under way at a time; known tokens have as many
     * places of their own. A client address takes no more places than it leaves free; beyond
     * that its requests are refused with HF_LIMIT. */
    HF_REVIEWS_UNDER_WAY_MAX = 128,
    HF_REVIEWS_CALL_MS = 3000, /* one question to the API server, at most */
    /* Longest wait of a request whose token is known: then the last answer counts. */
    HF_REVIEWS_PATIENCE_MS = 1000,
};

struct hf_reviews;

/* NULL: no memory, or no threads. config is borrowed until the reviews are closed. */
struct hf_reviews *hf_reviews_new(uv_loop_t *loop, const struct hf_config *config);
/* The review is in the caller's memory until its `done` has been entered, which runs once and
 * never within this call. Statuses: HF_OK with the account's namespace and name;
 * HF_UNAUTHENTICATED, no valid token for our audience; HF_UNAVAILABLE, the API server gave no
 * answer; HF_LIMIT, too many new tokens at a time; HF_CANCELED, the daemon stops. */
void hf_review_start(struct hf_reviews *reviews, struct hf_review *review);
/* Reviews that wait end with HF_CANCELED; then the memory is freed. NULL is fine. */
void hf_reviews_close(struct hf_reviews *reviews);

#endif
