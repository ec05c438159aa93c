/* What daemon/token_cache.h remembers of tokens, and what it forgets first. */
#include "daemon/token_cache.h"
#include "tests/lib/hf_test.h"

#include <stdio.h>

static struct hf_token_cache tokens;

static struct hf_hash digest_of(const char *kind, unsigned number)
{
    char text[32];

    snprintf(text, sizeof text, "%s %u", kind, number);
    return hf_hash_of(HF_BYTES_OF_STRING(text));
}

static struct hf_token *add(const char *kind, unsigned number, enum hf_status status)
{
    struct hf_hash digest = digest_of(kind, number);
    struct hf_token *token = hf_token_cache_add(&tokens, &digest);

    cr_assert_not_null(token);
    hf_token_cache_use(&tokens, token, status);
    return token;
}

static struct hf_token *find(const char *kind, unsigned number)
{
    struct hf_hash digest = digest_of(kind, number);

    return hf_token_cache_find(&tokens, &digest);
}

HF_TEST(tokens, guesses_push_out_guesses_only)
{
    add("good", 0, HF_OK);
    for (unsigned i = 0; i < 2 * HF_TOKEN_CACHE_BAD_MAX; i++)
        add("bad", i, HF_UNAUTHENTICATED);
    cr_assert_not_null(find("good", 0));
    cr_assert_null(find("bad", HF_TOKEN_CACHE_BAD_MAX - 1));
    cr_assert_not_null(find("bad", HF_TOKEN_CACHE_BAD_MAX));
    cr_assert_eq(tokens.bad.count, HF_TOKEN_CACHE_BAD_MAX);
    hf_token_cache_release(&tokens);
}

HF_TEST(tokens, forgets_what_was_not_used_for_longest)
{
    struct hf_token *first = add("good", 0, HF_OK);
    struct hf_token *asked = add("good", 1, HF_OK);
    struct hf_asking *somebody = (struct hf_asking *)(void *)&tokens; /* is not looked into */

    asked->asking = somebody;
    for (unsigned i = 2; i < HF_TOKEN_CACHE_GOOD_MAX; i++)
        add("good", i, HF_OK);
    hf_token_cache_use(&tokens, first, HF_OK);
    add("good", HF_TOKEN_CACHE_GOOD_MAX, HF_OK);
    cr_assert_eq(find("good", 0), first);
    cr_assert_eq(find("good", 1), asked, "whoever asks about it comes back to it");
    cr_assert_null(find("good", 2));
    cr_assert_not_null(find("good", 3));
    hf_token_cache_release(&tokens);
}

HF_TEST(tokens, moves_one_that_is_nobodys_any_more)
{
    struct hf_token *token = add("good", 0, HF_OK);

    add("good", 1, HF_OK);
    hf_token_cache_use(&tokens, token, HF_UNAUTHENTICATED);
    cr_assert_eq(tokens.good.count, 1);
    cr_assert_eq(tokens.bad.count, 1);
    cr_assert_null(TAILQ_NEXT(TAILQ_FIRST(&tokens.good.tokens), use));
    hf_token_cache_forget(&tokens, token);
    cr_assert_null(find("good", 0));
    cr_assert(TAILQ_EMPTY(&tokens.bad.tokens));
    hf_token_cache_release(&tokens);
}

HF_TEST(tokens, says_when_there_is_no_memory)
{
    struct hf_hash digest = digest_of("good", 0);

    hf_test_fail_allocation(0);
    cr_assert_null(hf_token_cache_add(&tokens, &digest));
    cr_assert(hf_test_allocations_restore());
    cr_assert_null(hf_token_cache_find(&tokens, &digest));
}
