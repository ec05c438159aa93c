/* A request brings a token; hf_review_start finds out whose it is:
 *
 *   known and fresh       answered at once from the table (daemon/token_cache.h); when half of its time
 *                         is over, the API server is asked again meanwhile
 *   known, out of date    asked again; when no answer comes within HF_REVIEWS_PATIENCE_MS, or the
 *                         API server fails, the last answer counts until stale_ms
 *   unknown               asked; the request waits, with all others that bring the same token
 *
 * Questions run on two desks with threads and places of their own: one for tokens that are
 * known to be good, one for all others. So a flood of bad tokens delays only other unknown
 * ones.
 */
#include "daemon/token_reviews.h"

#include "base/log.h"
#include "base/memory.h"
#include "daemon/token_cache.h"
#include "loop/clock.h"
#include "loop/worker.h"

#include <stdio.h>
#include <string.h>

/* THREADS: of each desk. RETRY_MS: pause before the API server is asked again after a
 * failure. REFUSED_MS: how long a refusal holds; short, since an account may be allowed a
 * moment later. */
enum { THREADS = 2, RETRY_MS = 5000, REFUSED_MS = 10 * 1000 };

/* One question to the API server. The worker writes account, status and error; the loop has
 * the rest. The token's text follows the struct and is wiped when the answer is there. */
struct hf_asking {
    struct hf_job job;
    struct desk *desk;
    struct hf_token *about;
    /* Whose share of the places the question takes: a client address, or for a known token
     * the token itself. */
    uint64_t from;
    struct hf_token_account account;
    enum hf_status status;
    struct hf_error error;
    char token[];
};

/* Threads and places for one kind of question. */
struct desk {
    struct hf_reviews *reviews;
    struct hf_worker *worker;
    struct hf_token_reviewer *reviewer;
    struct hf_asking *places[HF_REVIEWS_UNDER_WAY_MAX];
};

struct hf_reviews {
    const struct hf_config *config;
    uv_timer_t told;     /* answers in a turn of their own, never within hf_review_start */
    uv_timer_t patience; /* runs while a request waits for which an older answer would do */
    struct desk known;
    struct desk unknown;
    struct hf_review *ready; /* answered, `done` not called yet */
    bool was_away;           /* the API server, at the last answer: for the log */
    bool closing;
    int open; /* handles and workers that are not closed yet */
    struct hf_token_cache tokens;
};

/* ------------------------------------------------------------------------------ telling */

/* The list is read anew each time, since a callback may start another review. */
static void told_cb(uv_timer_t *timer)
{
    struct hf_reviews *reviews = timer->data;

    while (reviews->ready != NULL) {
        struct hf_review *review = reviews->ready;
        reviews->ready = review->next;
        review->done(review);
    }
}

static void review_answer(struct hf_reviews *reviews, struct hf_review *review,
                          enum hf_status status, const char *text)
{
    review->status = status;
    hf_error_set(&review->error, status, "%s", text);
    review->next = reviews->ready;
    reviews->ready = review;
    uv_timer_start(&reviews->told, told_cb, 0, 0);
}

static void tell_verdict(struct hf_reviews *reviews, const struct hf_token *token,
                         struct hf_review *review)
{
    snprintf(review->ns, sizeof review->ns, "%s", token->account.ns);
    snprintf(review->name, sizeof review->name, "%s", token->account.name);
    review_answer(reviews, review, token->status, "");
}

/* Answers all requests that wait for this token. HF_OK: with what is known of the token,
 * which may be a refusal. */
static void tell_waiting(struct hf_reviews *reviews, struct hf_token *token, enum hf_status status,
                         const char *text)
{
    struct hf_review *waiting = token->waiting;

    token->waiting = NULL;
    while (waiting != NULL) {
        struct hf_review *review = waiting;
        waiting = review->next;
        if (status == HF_OK)
            tell_verdict(reviews, token, review);
        else
            review_answer(reviews, review, status, text);
    }
}

/* ----------------------------------------------------------------------------- verdicts */

static uint64_t earlier_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Notes a new answer. Only the answer for a good token outlives an outage of the API server:
 * a refusal that is out of date must not lock an account out. */
static void verdict_keep(struct hf_reviews *reviews, const struct hf_asking *asking, uint64_t now)
{
    const struct hf_config *config = reviews->config;
    struct hf_token *token = asking->about;
    bool is_good = asking->status == HF_OK;
    uint64_t fresh = is_good ? config->token_cache : earlier_of(config->token_cache, REFUSED_MS);

    token->account = asking->account;
    token->renew_ms = now + fresh / 2;
    token->fresh_ms = now + fresh;
    token->stale_ms = now + (is_good && config->token_stale > fresh ? config->token_stale : fresh);
    hf_token_cache_use(&reviews->tokens, token, asking->status);
}

/* Whether the last answer may still be used when the API server gives no newer one. */
static bool token_holds(const struct hf_token *token, uint64_t now)
{
    return token->status == HF_OK && now <= token->stale_ms;
}

/* The API server gave no newer answer. Uses the old one for a moment longer, so that not each
 * request has to wait until it finds that out again. */
static void verdict_extend(struct hf_token *token, uint64_t now)
{
    token->renew_ms = now + RETRY_MS;
    if (token->fresh_ms < now + 2 * RETRY_MS)
        token->fresh_ms = earlier_of(now + 2 * RETRY_MS, token->stale_ms);
}

/* Requests with known tokens have waited long enough: answers them by the last answer. The
 * question goes on. */
static void patience_cb(uv_timer_t *timer)
{
    struct hf_reviews *reviews = timer->data;
    uint64_t now = hf_clock_now_ms();

    for (size_t i = 0; i < HF_REVIEWS_UNDER_WAY_MAX; i++) {
        const struct hf_asking *asking = reviews->known.places[i];
        if (asking == NULL || asking->about->waiting == NULL || !token_holds(asking->about, now))
            continue;
        verdict_extend(asking->about, now);
        tell_waiting(reviews, asking->about, HF_OK, "");
    }
}

/* ------------------------------------------------------------------------------- asking */

/* On a worker thread. Blocks for HF_REVIEWS_CALL_MS at most. */
static void ask_run(struct hf_job *job)
{
    struct hf_asking *asking = HF_CONTAINER_OF(job, struct hf_asking, job);

    asking->status =
        hf_token_review(asking->desk->reviewer, asking->token, &asking->account, &asking->error);
}

/* Logs the beginning and the end of an outage, not each failure. */
static void away_log(struct hf_reviews *reviews, const struct hf_asking *asking)
{
    bool away = asking->status == HF_UNAVAILABLE;

    if (away && !reviews->was_away)
        hf_log_warn("access.reviews_away", "error=%s in_force=\"cached token reviews\"",
                    hf_log_quote(asking->error.text).text);
    else if (!away && reviews->was_away)
        hf_log_info("access.reviews_back", "api=answers");
    reviews->was_away = away;
}

/* A free place at the desk. NULL: none for this sender, which has as many places already as
 * are left free. So one address can never fill a desk. */
static struct hf_asking **place_for(struct desk *desk, uint64_t from)
{
    struct hf_asking **place = NULL;
    unsigned own = 0;
    unsigned left = 0;

    for (size_t i = 0; i < HF_REVIEWS_UNDER_WAY_MAX; i++) {
        struct hf_asking **one = &desk->places[i];
        if (*one == NULL) {
            place = one;
            left++;
        } else if ((*one)->from == from) {
            own++;
        }
    }
    return own < left ? place : NULL;
}

static void place_leave(const struct hf_asking *asking)
{
    size_t i = 0;

    while (asking->desk->places[i] != asking)
        i++;
    asking->desk->places[i] = NULL;
}

/* The API server has answered, or failed. A token of which nothing is known after that is
 * forgotten, so that the next request asks again. */
static void ask_done(struct hf_job *job)
{
    struct hf_asking *asking = HF_CONTAINER_OF(job, struct hf_asking, job);
    struct hf_reviews *reviews = asking->desk->reviews;
    struct hf_token *token = asking->about;
    uint64_t now = hf_clock_now_ms();
    bool answered = asking->status == HF_OK || asking->status == HF_UNAUTHENTICATED;

    place_leave(asking);
    away_log(reviews, asking);
    if (answered)
        verdict_keep(reviews, asking, now);
    else if (token_holds(token, now))
        verdict_extend(token, now);
    token->asking = NULL;
    if (reviews->closing)
        tell_waiting(reviews, token, HF_CANCELED, "this replica is shutting down");
    else if (answered || token_holds(token, now))
        tell_waiting(reviews, token, HF_OK, "");
    else
        tell_waiting(reviews, token, HF_UNAVAILABLE, asking->error.text);
    if (token->status == HF_UNKNOWN)
        hf_token_cache_forget(&reviews->tokens, token);
    explicit_bzero(asking->token, strlen(asking->token));
    hf_free(asking);
}

/* HF_LIMIT: no place. Else the question is under way and token->asking is set. */
static enum hf_status token_ask(struct hf_reviews *reviews, struct hf_token *token,
                                const struct hf_review *review)
{
    bool is_known = token->status == HF_OK;
    struct desk *desk = is_known ? &reviews->known : &reviews->unknown;
    uint64_t from = is_known ? (uint64_t)(uintptr_t)token : review->from;
    struct hf_asking **place = place_for(desk, from);
    size_t size = strlen(review->token) + 1;

    if (place == NULL)
        return HF_LIMIT;
    struct hf_asking *asking = hf_calloc(1, sizeof *asking + size);
    if (asking == NULL)
        return HF_NO_MEMORY;
    memcpy(asking->token, review->token, size);
    asking->desk = desk;
    asking->about = token;
    asking->from = from;
    asking->job.run = ask_run;
    asking->job.done = ask_done;
    token->asking = asking;
    *place = asking;
    hf_worker_submit(desk->worker, &asking->job);
    return HF_OK;
}

/* Has the request wait for the question that is under way, or for a new one. Where none can
 * be asked, an older answer has to do. */
static void wait_for_answer(struct hf_reviews *reviews, struct hf_token *token,
                            struct hf_review *review, uint64_t now)
{
    enum hf_status status = token->asking != NULL ? HF_OK : token_ask(reviews, token, review);

    if (status == HF_OK) {
        review->next = token->waiting;
        token->waiting = review;
        if (token_holds(token, now) && !uv_is_active((const uv_handle_t *)&reviews->patience))
            uv_timer_start(&reviews->patience, patience_cb, HF_REVIEWS_PATIENCE_MS, 0);
    } else if (token_holds(token, now)) {
        tell_verdict(reviews, token, review);
    } else {
        review_answer(reviews, review, status,
                      "too many token reviews are in progress; retry the request");
        if (token->status == HF_UNKNOWN)
            hf_token_cache_forget(&reviews->tokens, token);
    }
}

void hf_review_start(struct hf_reviews *reviews, struct hf_review *review)
{
    struct hf_hash digest = hf_hash_of(HF_BYTES_OF_STRING(review->token));
    uint64_t now = hf_clock_now_ms();

    if (reviews->closing) {
        review_answer(reviews, review, HF_CANCELED, "this replica is shutting down");
        return;
    }
    struct hf_token *token = hf_token_cache_find(&reviews->tokens, &digest);
    if (token == NULL)
        token = hf_token_cache_add(&reviews->tokens, &digest);
    if (token == NULL) {
        review_answer(reviews, review, HF_NO_MEMORY, "out of memory");
        return;
    }
    if (token->status == HF_UNKNOWN || now > token->fresh_ms) {
        wait_for_answer(reviews, token, review, now);
        return;
    }
    hf_token_cache_use(&reviews->tokens, token, token->status);
    tell_verdict(reviews, token, review);
    if (token->status == HF_OK && now >= token->renew_ms && token->asking == NULL)
        /* Ahead of its end, so that no request has to wait. When there is no place, a later
         * request asks. */
        (void)token_ask(reviews, token, review);
}

/* --------------------------------------------------------------------------- life cycle */

static bool desk_open(struct hf_reviews *reviews, struct desk *desk, uv_loop_t *loop)
{
    desk->reviews = reviews;
    desk->reviewer = hf_token_reviewer_new(reviews->config, HF_REVIEWS_CALL_MS, THREADS);
    desk->worker = desk->reviewer != NULL ? hf_worker_new(loop, THREADS) : NULL;
    return desk->worker != NULL;
}

static void reviews_free(struct hf_reviews *reviews)
{
    hf_token_reviewer_free(reviews->known.reviewer);
    hf_token_reviewer_free(reviews->unknown.reviewer);
    hf_token_cache_release(&reviews->tokens);
    hf_free(reviews);
}

struct hf_reviews *hf_reviews_new(uv_loop_t *loop, const struct hf_config *config)
{
    struct hf_reviews *reviews = hf_calloc(1, sizeof *reviews);

    if (reviews == NULL)
        return NULL;
    reviews->config = config;
    reviews->open = 2; /* the desks' workers */
    if (!desk_open(reviews, &reviews->known, loop) ||
        !desk_open(reviews, &reviews->unknown, loop)) {
        if (reviews->known.worker != NULL)
            hf_worker_close(reviews->known.worker, NULL, NULL);
        reviews_free(reviews);
        return NULL;
    }
    uv_timer_init(loop, &reviews->told);
    uv_timer_init(loop, &reviews->patience);
    reviews->told.data = reviews->patience.data = reviews;
    return reviews;
}

/* `open` counted the two workers first, and then the two timers. */
static void timer_closed_cb(uv_handle_t *handle)
{
    struct hf_reviews *reviews = handle->data;

    if (--reviews->open == 0)
        reviews_free(reviews);
}

/* All questions have ended. The last answers are handed over before the timers go. */
static void worker_closed(void *arg)
{
    struct hf_reviews *reviews = arg;

    if (--reviews->open > 0)
        return;
    told_cb(&reviews->told);
    reviews->open = 2;
    uv_close((uv_handle_t *)&reviews->told, timer_closed_cb);
    uv_close((uv_handle_t *)&reviews->patience, timer_closed_cb);
}

void hf_reviews_close(struct hf_reviews *reviews)
{
    if (reviews == NULL)
        return;
    reviews->closing = true;
    hf_worker_close(reviews->known.worker, worker_closed, reviews);
    hf_worker_close(reviews->unknown.worker, worker_closed, reviews);
}
