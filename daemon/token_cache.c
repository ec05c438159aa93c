/* A hash table by the first two bytes of the digest, which are as good as random, and two
 * lists by last use. A token is in the list of its status; with HF_UNKNOWN it is in none,
 * since a question that is under way must not be pushed out by others.
 */
#include "daemon/token_cache.h"

#include "base/memory.h"

static size_t place_of(const struct hf_hash *digest)
{
    return (digest->bytes[0] | (size_t)digest->bytes[1] << 8) % HF_TOKEN_CACHE_PLACES;
}

/* NULL: HF_UNKNOWN, in no list. */
static struct hf_token_cache_list *list_of(struct hf_token_cache *tokens,
                                           const struct hf_token *token)
{
    return token->status == HF_OK                ? &tokens->good
           : token->status == HF_UNAUTHENTICATED ? &tokens->bad
                                                 : NULL;
}

static void list_leave(struct hf_token_cache_list *list, struct hf_token *token)
{
    if (list == NULL)
        return;
    TAILQ_REMOVE(&list->tokens, token, use);
    list->count--;
}

struct hf_token *hf_token_cache_find(const struct hf_token_cache *tokens,
                                     const struct hf_hash *digest)
{
    struct hf_token *one = LIST_FIRST(&tokens->places[place_of(digest)]);

    while (one != NULL && !hf_hash_equal(&one->digest, digest))
        one = LIST_NEXT(one, place);
    return one;
}

struct hf_token *hf_token_cache_add(struct hf_token_cache *tokens, const struct hf_hash *digest)
{
    struct hf_token *made = hf_calloc(1, sizeof *made);

    if (made == NULL)
        return NULL;
    made->digest = *digest;
    made->status = HF_UNKNOWN;
    LIST_INSERT_HEAD(&tokens->places[place_of(digest)], made, place);
    return made;
}

void hf_token_cache_forget(struct hf_token_cache *tokens, struct hf_token *token)
{
    LIST_REMOVE(token, place);
    list_leave(list_of(tokens, token), token);
    hf_free(token);
}

void hf_token_cache_use(struct hf_token_cache *tokens, struct hf_token *token,
                        enum hf_status status)
{
    list_leave(list_of(tokens, token), token);
    token->status = status;
    struct hf_token_cache_list *list = list_of(tokens, token);
    unsigned max = list == &tokens->good ? HF_TOKEN_CACHE_GOOD_MAX : HF_TOKEN_CACHE_BAD_MAX;
    if (list->count++ == 0)
        TAILQ_INIT(&list->tokens); /* zeroed at first */
    TAILQ_INSERT_TAIL(&list->tokens, token, use);
    /* Tokens with a question under way are passed over: its answer has a pointer to them. */
    for (struct hf_token *one = TAILQ_FIRST(&list->tokens); one != token && list->count > max;) {
        struct hf_token *newer = TAILQ_NEXT(one, use);
        if (one->asking == NULL)
            hf_token_cache_forget(tokens, one);
        one = newer;
    }
}

void hf_token_cache_release(struct hf_token_cache *tokens)
{
    for (size_t i = 0; i < HF_TOKEN_CACHE_PLACES; i++) {
        while (!LIST_EMPTY(&tokens->places[i]))
            hf_token_cache_forget(tokens, LIST_FIRST(&tokens->places[i]));
    }
}
