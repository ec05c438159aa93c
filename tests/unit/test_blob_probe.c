/* The probe and the guard against stores that lie: each lie is found, and named. */
#include "tests/lib/blob_failure.h"
#include "tests/lib/hf_test.h"

#include "backends/common/blob_guard.h"
#include "backends/common/blob_memory.h"
#include "backends/common/blob_probe.h"

#include <string.h>

static uv_loop_t loop;
static struct hf_blob *blob;
static const struct hf_blob_ops *honest;
static struct hf_blob_ops lying;
static bool answered;
static enum hf_status answer;
static struct hf_error answer_error;
static hf_blob_cb told; /* the probe's own callback, behind ours */

static void probe_cb(void *arg, enum hf_status status, const struct hf_error *err)
{
    (void)arg;
    cr_assert(!answered);
    answered = true;
    answer = status;
    if (err != NULL)
        answer_error = *err;
}

static void closed_cb(void *arg)
{
    (void)arg;
}

static void probe_begin(void)
{
    struct hf_error err;

    answered = false;
    cr_assert_eq(uv_loop_init(&loop), 0);
    cr_assert_eq(hf_blob_memory_open(&blob, &loop, &err), HF_OK);
    honest = blob->ops;
    lying = *honest;
}

static void probe_run(void)
{
    blob->ops = &lying;
    hf_blob_probe(blob, probe_cb, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert(answered);
    blob->ops = honest;
}

static void probe_end(void)
{
    hf_blob_close(blob, closed_cb, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&loop), 0);
}

static void check_found(const char *word)
{
    probe_run();
    cr_assert_eq(answer, HF_INVALID, "%s", hf_status_name(answer));
    cr_assert_not_null(strstr(answer_error.text, word), "%s", answer_error.text);
    probe_end();
}

static void exists_as_ok_cb(struct hf_blob_req *req, enum hf_status status)
{
    told(req, status == HF_EXISTS ? HF_OK : status);
}

/* Ignores the condition, as some look-alikes of S3 do. */
static void create_unconditional(struct hf_blob *b, struct hf_blob_req *req, const char *name,
                                 struct hf_bytes body)
{
    told = req->cb;
    req->cb = exists_as_ok_cb;
    honest->create(b, req, name, body);
}

HF_TEST(blob_probe, finds_a_store_that_ignores_the_condition)
{
    probe_begin();
    lying.create = create_unconditional;
    check_found("a second put of the same object was not rejected");
}

/* As a daemon does that is told to stop while it starts. */
HF_TEST(blob_probe, ends_when_the_store_is_closed)
{
    probe_begin();
    hf_blob_probe(blob, probe_cb, NULL);
    probe_end();
    cr_assert(answered);
    cr_assert_eq(answer, HF_CANCELED, "%s", hf_status_name(answer));
}

/* Checks the condition, but not against a put that is under way. */
static void create_racy(struct hf_blob *b, struct hf_blob_req *req, const char *name,
                        struct hf_bytes body)
{
    if (strstr(name, "race") != NULL)
        create_unconditional(b, req, name, body);
    else
        honest->create(b, req, name, body);
}

HF_TEST(blob_probe, finds_a_store_that_lets_two_racers_win)
{
    probe_begin();
    lying.create = create_racy;
    check_found("more than one concurrent put");
}

static void list_nothing(struct hf_blob *b, struct hf_blob_req *req, const char *prefix,
                         const char *after)
{
    (void)prefix;
    honest->list(b, req, "nothing/", after);
}

HF_TEST(blob_probe, finds_a_store_whose_lists_come_late)
{
    probe_begin();
    lying.list = list_nothing;
    check_found("a listing did not show");
}

static void remove_nothing(struct hf_blob *b, struct hf_blob_req *req, const char *name)
{
    (void)name;
    honest->remove(b, req, "nothing");
}

HF_TEST(blob_probe, finds_a_store_that_does_not_remove)
{
    probe_begin();
    lying.remove = remove_nothing;
    check_found("a deleted object");
}

HF_TEST(blob_probe, reports_a_failing_store_as_failing_and_not_as_lying)
{
    bool happened = true;

    for (unsigned k = 0; happened; k++) {
        cr_assert_lt(k, 100);
        probe_begin();
        failure_set(blob, k, HF_UNAVAILABLE, false);
        lying = *blob->ops;
        probe_run();
        happened = answer != HF_OK;
        if (happened)
            cr_assert_eq(answer, HF_UNAVAILABLE, "%s", answer_error.text);
        else
            cr_assert_geq(k, 26, "call %u failed and nobody saw it", k);
        probe_end();
    }
}

HF_TEST(blob_probe, probes_again_after_an_answer_that_was_lost)
{
    for (unsigned k = 0; k < 26; k++) {
        for (int carried_out = 0; carried_out < 2; carried_out++) {
            probe_begin();
            failure_set(blob, k, HF_UNKNOWN, carried_out != 0);
            lying = *blob->ops;
            probe_run();
            cr_assert_eq(answer, HF_OK, "call %u: %s", k, answer_error.text);
            probe_end();
        }
    }
}

static unsigned twice_left;

static void first_as_exists_cb(struct hf_blob_req *req, enum hf_status status)
{
    if (status == HF_OK && twice_left > 0) {
        twice_left--;
        status = HF_EXISTS;
    }
    told(req, status);
}

/* The network sends some puts twice, and the second answer arrives. */
static void create_sent_twice(struct hf_blob *b, struct hf_blob_req *req, const char *name,
                              struct hf_bytes body)
{
    told = req->cb;
    req->cb = first_as_exists_cb;
    honest->create(b, req, name, body);
}

HF_TEST(blob_probe, takes_a_put_that_was_sent_twice_for_bad_luck_a_few_times)
{
    probe_begin();
    lying.create = create_sent_twice;
    twice_left = 3;
    probe_run();
    cr_assert_eq(answer, HF_OK, "%s", answer_error.text);
    probe_end();

    probe_begin();
    lying.create = create_sent_twice;
    twice_left = 1000;
    check_found("a put of a new object was rejected");
}

static void lost_cb(struct hf_blob_req *req, enum hf_status status)
{
    (void)status;
    told(req, HF_UNKNOWN);
}

static void list_lost(struct hf_blob *b, struct hf_blob_req *req, const char *prefix,
                      const char *after)
{
    told = req->cb;
    req->cb = lost_cb;
    honest->list(b, req, prefix, after);
}

HF_TEST(blob_probe, gives_up_when_answers_are_lost_again_and_again)
{
    probe_begin();
    lying.list = list_lost;
    probe_run();
    cr_assert_eq(answer, HF_UNKNOWN);
    cr_assert_not_null(strstr(answer_error.text, "request failed"), "%s", answer_error.text);
    probe_end();
}

/* ------------------------------------------------------------------ the guard */

#define MARK HF_BYTES_OF_STRING("the mark of a store")

static struct hf_blob_guard *guard;
static unsigned let_through;

static void ignored_cb(struct hf_blob_req *req, enum hf_status status)
{
    cr_assert_eq(status, HF_OK);
    hf_blob_req_release(req);
}

/* A bucket with a mark, and its guard. */
static void guard_begin(void)
{
    struct hf_blob_req req = {0};

    probe_begin();
    blob->is_object_store = true;
    hf_blob_create(blob, &req, "meta/store", MARK, ignored_cb);
    uv_run(&loop, UV_RUN_DEFAULT);
    blob->ops = &lying;
    guard = hf_blob_guard_new(blob, MARK);
    cr_assert_not_null(guard);
}

static enum hf_status guard_ask(void)
{
    struct hf_blob_guard_wait wait;

    answered = false;
    hf_blob_guard_ask(guard, &wait, probe_cb, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert(answered);
    return answer;
}

static void guard_end(void)
{
    hf_blob_guard_free(guard);
    blob->ops = honest;
    probe_end();
}

/* Looks for a name in one pool of drives, where what is old is not. */
static void create_in_another_pool(struct hf_blob *b, struct hf_blob_req *req, const char *name,
                                   struct hf_bytes body)
{
    if (strcmp(name, "meta/store") == 0 && let_through > 0) {
        let_through--;
        create_unconditional(b, req, name, body);
    } else {
        honest->create(b, req, name, body);
    }
}

HF_TEST(blob_guard, keeps_in_mind_that_an_old_name_was_overwritten)
{
    guard_begin();
    lying.create = create_in_another_pool;
    let_through = 1; /* the copy hides it from then on */
    cr_assert(hf_blob_guard_is_due(guard));
    cr_assert_eq(guard_ask(), HF_INVALID);
    cr_assert_not_null(strstr(answer_error.text, "overwrite the existing object meta/store"), "%s",
                       answer_error.text);
    cr_assert(hf_blob_guard_is_due(guard));
    cr_assert_eq(guard_ask(), HF_INVALID);
    cr_assert_not_null(strstr(answer_error.text, HF_BLOB_GUARD_FOUND_NAME), "%s",
                       answer_error.text);
    guard_end();
}

HF_TEST(blob_guard, is_content_for_a_while_when_all_is_refused)
{
    guard_begin();
    cr_assert_eq(guard_ask(), HF_OK, "%s", answer_error.text);
    cr_assert(!hf_blob_guard_is_due(guard));
    guard_end();
}

HF_TEST(blob_guard, has_nothing_to_ask_of_folders)
{
    guard_begin();
    blob->is_object_store = false;
    cr_assert(!hf_blob_guard_is_due(guard));
    guard_end();
}

static void count_cb(void *arg, enum hf_status status, const struct hf_error *err)
{
    cr_assert_eq(status, HF_OK, "%s", err == NULL ? "" : err->text);
    ++*(unsigned *)arg;
}

static void canceled_cb(void *arg, enum hf_status status, const struct hf_error *err)
{
    cr_assert_eq(status, HF_CANCELED, "%s", err == NULL ? "" : err->text);
    *(bool *)arg = true;
}

HF_TEST(blob_guard, answers_when_the_store_is_closed)
{
    struct hf_blob_guard_wait wait;
    bool is_answered = false;

    guard_begin();
    lying.create = create_unconditional;
    hf_blob_guard_ask(guard, &wait, canceled_cb, &is_answered);
    probe_end();
    cr_assert(is_answered);
    hf_blob_guard_free(guard);
}

HF_TEST(blob_guard, answers_all_who_wait)
{
    struct hf_blob_guard_wait waits[3];
    unsigned answers = 0;

    guard_begin();
    for (unsigned i = 0; i < HF_COUNT_OF(waits); i++)
        hf_blob_guard_ask(guard, &waits[i], count_cb, &answers);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(answers, HF_COUNT_OF(waits));
    guard_end();
}

static void create_nothing(struct hf_blob *b, struct hf_blob_req *req, const char *name,
                           struct hf_bytes body)
{
    told = req->cb;
    req->cb = lost_cb;
    honest->create(b, req, name, body);
}

HF_TEST(blob_guard, takes_a_failing_store_for_neither_good_nor_bad)
{
    guard_begin();
    failure_set(blob, 0, HF_UNAVAILABLE, false); /* is the note there? */
    cr_assert_eq(guard_ask(), HF_UNAVAILABLE);
    cr_assert(hf_blob_guard_is_due(guard));
    failure_set(blob, 1, HF_UNKNOWN, true); /* one put of several */
    cr_assert_eq(guard_ask(), HF_OK, "%s", answer_error.text);
    lying.create = create_nothing;
    cr_assert_eq(guard_ask(), HF_UNKNOWN);
    guard_end();
}
