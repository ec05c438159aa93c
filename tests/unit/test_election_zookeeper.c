/* What a candidate does when a server refuses it something. The sessions are in this file, in place
 * of backends/zookeeper/zookeeper_session.c; the contract itself is in tests/contract. */
#include "tests/lib/hf_test.h"

#include "backends/zookeeper/election_zookeeper.h"
#include "backends/zookeeper/zookeeper_session.h"
#include "base/config.h"
#include "base/memory.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

enum { SESSION_ID = 7, CALLS = 3 };

struct hf_zk_session {
    struct hf_zk_listener listener;
    bool is_open;
    struct hf_zk_call *calls[CALLS]; /* to be answered on the next turn */
    size_t count;
    char own[HF_ZK_TEXT_MAX + 1];   /* the candidate's node */
    char ghost[HF_ZK_TEXT_MAX + 1]; /* one of an earlier session of the same process */
    unsigned removals;
};

static struct hf_zk_session session;

struct hf_zk_session *hf_zk_session_open(struct hf_mailbox *box, struct hf_worker *worker,
                                         const struct hf_zk_login *login,
                                         const struct hf_zk_listener *listener)
{
    (void)box;
    (void)worker;
    (void)login;
    session.listener = *listener;
    session.is_open = true;
    return &session;
}

void hf_zk_session_close(struct hf_zk_session *s)
{
    s->is_open = false;
}

void hf_zk_session_view(const struct hf_zk_session *s, struct hf_zk_view *out_view)
{
    (void)s;
    *out_view =
        (struct hf_zk_view){.state = HF_ZK_CONNECTED, .timeout_ms = 15000, .id = SESSION_ID};
}

void hf_zk_session_check(struct hf_zk_session *s)
{
    (void)s;
}

static void answer(struct hf_zk_session *s, struct hf_zk_call *call, int rc)
{
    cr_assert_lt(s->count, CALLS);
    call->busy = true;
    call->rc = rc;
    call->sent_ms = hf_clock_now_ms();
    call->owner = SESSION_ID;
    call->names = NULL;
    s->calls[s->count++] = call;
}

/* A candidate's name is "candidate-", 16 digits for the process, 8 for the try, and the number. */
void hf_zk_create(struct hf_zk_session *s, struct hf_zk_call *call, const char *path,
                  const char *data, bool is_candidate)
{
    const char *name = strrchr(path, '/') + 1;

    (void)data;
    if (is_candidate) {
        snprintf(s->own, sizeof s->own, "%s0000000002", name);
        snprintf(s->ghost, sizeof s->ghost, "%.26sffffffff-0000000001", name);
        snprintf(call->text, sizeof call->text, "%s", s->own);
    }
    answer(s, call, ZOK);
}

void hf_zk_list(struct hf_zk_session *s, struct hf_zk_call *call, const char *path, bool watch)
{
    size_t own = strlen(s->own) + 1;
    size_t ghost = strlen(s->ghost) + 1;

    (void)path;
    (void)watch;
    answer(s, call, ZOK);
    call->names_size = own + ghost;
    call->names = hf_malloc(own + ghost);
    memcpy(call->names, s->own, own);
    memcpy(call->names + own, s->ghost, ghost);
}

void hf_zk_get(struct hf_zk_session *s, struct hf_zk_call *call, const char *path)
{
    (void)path;
    call->text[0] = '\0';
    answer(s, call, ZOK);
}

void hf_zk_set(struct hf_zk_session *s, struct hf_zk_call *call, const char *path, const char *data)
{
    (void)path;
    (void)data;
    answer(s, call, ZOK);
}

void hf_zk_remove(struct hf_zk_session *s, struct hf_zk_call *call, const char *path)
{
    cr_expect_str_eq(strrchr(path, '/') + 1, s->ghost);
    s->removals++;
    answer(s, call, ZNOAUTH);
}

void hf_zk_sync(struct hf_zk_session *s, struct hf_zk_call *call, const char *path)
{
    (void)path;
    answer(s, call, ZOK);
}

/* Answers the calls that were made up to now. */
static void session_turn(void)
{
    struct hf_zk_call *calls[CALLS];
    size_t count = session.count;

    memcpy(calls, session.calls, sizeof calls);
    session.count = 0;
    for (size_t i = 0; i < count; i++) {
        char *names = calls[i]->names;
        calls[i]->busy = false;
        calls[i]->done(calls[i]);
        hf_free(names);
    }
}

static void granted_cb(void *arg)
{
    *(bool *)arg = true;
}

static void lost_cb(void *arg, const struct hf_error *reason)
{
    (void)arg;
    cr_expect_fail("lost: %s", reason->text);
}

static void leader_changed_cb(void *arg, const char *address)
{
    (void)arg;
    (void)address;
}

static void closed_cb(void *arg)
{
    *(bool *)arg = true;
}

HF_TEST(election_zookeeper, leaves_an_old_node_alone_that_it_may_not_remove)
{
    bool is_granted = false;
    bool is_closed = false;
    const struct hf_lease_listener listener = {&is_granted, granted_cb, lost_cb, leader_changed_cb};
    struct hf_lease *lease;
    static struct hf_config config;
    struct hf_error err = {0};
    uv_loop_t loop;

    hf_config_init(&config);
    snprintf(config.zookeeper_quorum, sizeof config.zookeeper_quorum, "127.0.0.1:1");
    cr_assert_eq(uv_loop_init(&loop), 0);
    cr_assert_eq(hf_election_zookeeper_open(&lease, &loop, &config, &listener, &err), HF_OK);
    hf_lease_campaign(lease, "here:1");
    while (!session.is_open)
        uv_run(&loop, UV_RUN_ONCE);
    session.listener.changed(session.listener.arg, false);
    for (unsigned turn = 0; turn < 100; turn++) {
        session_turn();
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    cr_expect(is_granted);
    cr_expect_eq(session.removals, 1);
    hf_lease_close(lease, closed_cb, &is_closed);
    session_turn();
    session.listener.closed(session.listener.arg);
    while (!is_closed)
        uv_run(&loop, UV_RUN_ONCE);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&loop), 0);
}
