/* One handle of the ZooKeeper library, made safe for the loop thread. The library has two
 * threads of its own, and its functions to open and close may block for seconds.
 *
 *    open   a job on the worker calls zookeeper_init2, session_open_done tells the listener
 *    calls  are sent from the loop; a thread of the library copies the answer and posts it as mail
 *    news   of connection and watches go the same way, through `news_mail`
 *    close  a job calls zookeeper_close, then last_mail frees the session
 *
 * Who touches what: the loop thread owns the session; the worker has it while its job is under
 * way; the library's threads reach only the fields below `lock` and the call whose answer they
 * bring. zookeeper_close has joined them before the last mail is posted, so nothing uses the
 * session after that mail. */
#include "backends/zookeeper/zookeeper_session.h"

#include "base/memory.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

struct hf_zk_session {
    struct hf_mailbox *box;
    struct hf_worker *worker;
    struct hf_zk_login login;
    struct hf_zk_listener listener;
    struct hf_job job; /* opening, later closing */
    bool opened;       /* the opening job has come back: calls may be made */
    bool closing;
    struct hf_zk_view view; /* the loop's copy of the news below */
    struct hf_mail last_mail;
    zhandle_t *zh; /* the worker's until `opened`; NULL: could not be opened */
    struct hf_error open_error;

    /* Guards everything below: the news of the library's threads. news_posted is set while
     * news_mail is on its way, since a mail may be posted only once at a time. */
    pthread_mutex_t lock;
    struct hf_mail news_mail;
    bool news_posted;
    bool watch_fired;
    enum hf_zk_state state;
    uint64_t timeout_ms;
    int64_t id;
};

/* -------------------------------------------------------- from the library's threads */

/* On the loop: copies the news into the view, and tells the listener. */
static void news_deliver(struct hf_mail *mail)
{
    struct hf_zk_session *s = HF_CONTAINER_OF(mail, struct hf_zk_session, news_mail);

    pthread_mutex_lock(&s->lock);
    bool watch_fired = s->watch_fired;
    s->news_posted = false;
    s->watch_fired = false;
    if (s->view.state != HF_ZK_FAILED)
        s->view.state = s->state;
    s->view.timeout_ms = s->timeout_ms;
    s->view.id = s->id;
    pthread_mutex_unlock(&s->lock);
    if (s->opened && !s->closing)
        s->listener.changed(s->listener.arg, watch_fired);
}

/* The caller holds the lock. Several news may go with one mail: the last state counts. */
static void news_post(struct hf_zk_session *s)
{
    if (s->news_posted)
        return;
    s->news_posted = true;
    hf_mailbox_post(s->box, &s->news_mail);
}

/* The library tells of the connection. CONNECTING is noted only after CONNECTED: a final state
 * stays, and so does the first attempt to connect. */
static void session_watcher_cb(zhandle_t *zh, int type, int state, const char *path, void *context)
{
    struct hf_zk_session *s = context;

    (void)path;
    if (type != ZOO_SESSION_EVENT)
        return;
    pthread_mutex_lock(&s->lock);
    if (state == ZOO_CONNECTED_STATE) {
        s->state = HF_ZK_CONNECTED;
        s->timeout_ms = (uint64_t)zoo_recv_timeout(zh);
        s->id = zoo_client_id(zh)->client_id;
    } else if (state == ZOO_EXPIRED_SESSION_STATE) {
        s->state = HF_ZK_EXPIRED;
    } else if (state == ZOO_AUTH_FAILED_STATE) {
        s->state = HF_ZK_AUTH_FAILED;
    } else if (s->state == HF_ZK_CONNECTED) {
        s->state = HF_ZK_CONNECTING;
    }
    news_post(s);
    pthread_mutex_unlock(&s->lock);
}

static void node_watcher_cb(zhandle_t *zh, int type, int state, const char *path, void *context)
{
    struct hf_zk_session *s = context;

    (void)zh;
    (void)state;
    (void)path;
    if (type == ZOO_SESSION_EVENT) /* the library tells every watch of the connection, too */
        return;
    pthread_mutex_lock(&s->lock);
    s->watch_fired = true;
    news_post(s);
    pthread_mutex_unlock(&s->lock);
}

/* On the loop: ends a call. `done` may start the next call in the same struct, so the answer's
 * memory is remembered before and freed after it. */
static void call_deliver(struct hf_mail *mail)
{
    struct hf_zk_call *call = HF_CONTAINER_OF(mail, struct hf_zk_call, mail);
    char *names = call->names;

    call->busy = false;
    if (!call->session->closing)
        call->done(call);
    hf_free(names);
}

/* On a thread of the library. Nothing may touch the call after this: it belongs to the loop
 * again. */
static void call_answer(struct hf_zk_call *call, int rc)
{
    call->rc = rc;
    hf_mailbox_post(call->session->box, &call->mail);
}

static struct hf_zk_call *call_of(const void *data)
{
    return (struct hf_zk_call *)(uintptr_t)data;
}

static void call_create_cb(int rc, const char *path, const void *data)
{
    struct hf_zk_call *call = call_of(data);
    const char *name = rc == ZOK && path != NULL ? strrchr(path, '/') : NULL;

    if (name != NULL)
        snprintf(call->text, sizeof call->text, "%s", name + 1);
    call_answer(call, rc);
}

static void call_list_cb(int rc, const struct String_vector *names, const void *data)
{
    struct hf_zk_call *call = call_of(data);
    struct hf_buf out;

    hf_buf_init(&out, HF_ZK_NAMES_MAX);
    rc = hf_zk_names_take(&out, rc, names);
    call->names = (char *)hf_buf_steal(&out, &call->names_size);
    call_answer(call, rc);
}

static void call_get_cb(int rc, const char *value, int length, const struct Stat *stat,
                        const void *data)
{
    struct hf_zk_call *call = call_of(data);

    (void)stat;
    if (rc == ZOK && value != NULL && length > 0)
        snprintf(call->text, sizeof call->text, "%.*s", length, value);
    call_answer(call, rc);
}

static void call_set_cb(int rc, const struct Stat *stat, const void *data)
{
    struct hf_zk_call *call = call_of(data);

    if (rc == ZOK && stat != NULL)
        call->owner = stat->ephemeralOwner;
    call_answer(call, rc);
}

static void call_void_cb(int rc, const void *data)
{
    call_answer(call_of(data), rc);
}

static void call_sync_cb(int rc, const char *path, const void *data)
{
    (void)path;
    call_answer(call_of(data), rc);
}

/* ----------------------------------------------------------------- opening and closing */

/* On the worker: opening may take seconds. */
static void session_open_job(struct hf_job *job)
{
    struct hf_zk_session *s = HF_CONTAINER_OF(job, struct hf_zk_session, job);

    s->zh = hf_zk_handle_open(&s->login, session_watcher_cb, s, &s->open_error);
}

static void session_close_job(struct hf_job *job)
{
    struct hf_zk_session *s = HF_CONTAINER_OF(job, struct hf_zk_session, job);

    zookeeper_close(s->zh);
}

/* The last mail of a session: the library's threads have ended, and no other mail is left. */
static void last_mail_deliver(struct hf_mail *mail)
{
    struct hf_zk_session *s = HF_CONTAINER_OF(mail, struct hf_zk_session, last_mail);
    struct hf_zk_listener listener = s->listener;

    pthread_mutex_destroy(&s->lock);
    hf_free(s);
    listener.closed(listener.arg);
}

static void session_end(struct hf_zk_session *s)
{
    s->last_mail.deliver = last_mail_deliver;
    hf_mailbox_post(s->box, &s->last_mail);
}

static void session_close_done(struct hf_job *job)
{
    session_end(HF_CONTAINER_OF(job, struct hf_zk_session, job));
}

static void session_close_submit(struct hf_zk_session *s)
{
    if (s->zh == NULL) {
        session_end(s);
        return;
    }
    s->job.run = session_close_job;
    s->job.done = session_close_done;
    hf_worker_submit(s->worker, &s->job);
}

/* On the loop. A session that was closed while it opened is closed now that its handle is known. */
static void session_open_done(struct hf_job *job)
{
    struct hf_zk_session *s = HF_CONTAINER_OF(job, struct hf_zk_session, job);

    s->opened = true;
    if (s->closing) {
        session_close_submit(s);
        return;
    }
    if (s->zh == NULL) {
        s->view.state = HF_ZK_FAILED;
        s->view.error = s->open_error;
    }
    s->listener.changed(s->listener.arg, false);
}

struct hf_zk_session *hf_zk_session_open(struct hf_mailbox *box, struct hf_worker *worker,
                                         const struct hf_zk_login *login,
                                         const struct hf_zk_listener *listener)
{
    struct hf_zk_session *s = hf_calloc(1, sizeof *s);

    if (s == NULL)
        return NULL;
    pthread_mutex_init(&s->lock, NULL);
    s->box = box;
    s->worker = worker;
    s->login = *login;
    s->listener = *listener;
    s->news_mail.deliver = news_deliver;
    s->job.run = session_open_job;
    s->job.done = session_open_done;
    hf_worker_submit(worker, &s->job);
    return s;
}

void hf_zk_session_close(struct hf_zk_session *s)
{
    s->closing = true;
    if (s->opened)
        session_close_submit(s);
}

void hf_zk_session_view(const struct hf_zk_session *s, struct hf_zk_view *out_view)
{
    *out_view = s->view;
    /* The library may connect before the opening job has come back. No call may be made until
     * then. */
    if (!s->opened && out_view->state == HF_ZK_CONNECTED)
        out_view->state = HF_ZK_CONNECTING;
    hf_zk_complaint(out_view->complaint);
}

void hf_zk_session_check(struct hf_zk_session *s)
{
    if (!s->opened || s->closing || s->zh == NULL || zoo_state(s->zh) != ZOO_AUTH_FAILED_STATE)
        return;
    pthread_mutex_lock(&s->lock);
    if (s->state != HF_ZK_AUTH_FAILED) {
        s->state = HF_ZK_AUTH_FAILED;
        news_post(s);
    }
    pthread_mutex_unlock(&s->lock);
}

/* ------------------------------------------------------------------------------ calls */

/* Prepares a call for its answer, and returns it as the library's context pointer. */
static const void *call_start(struct hf_zk_session *s, struct hf_zk_call *call)
{
    hf_assert(!call->busy);
    hf_assert(s->opened);
    call->busy = true;
    call->session = s;
    call->mail.deliver = call_deliver;
    call->sent_ms = hf_clock_now_ms();
    call->text[0] = '\0';
    call->owner = 0;
    call->names = NULL;
    call->names_size = 0;
    return call;
}

/* A call that could not be sent ends like all others: by mail, after this function. */
static void call_sent(struct hf_zk_call *call, int rc)
{
    if (rc != ZOK)
        call_answer(call, rc);
}

void hf_zk_create(struct hf_zk_session *s, struct hf_zk_call *call, const char *path,
                  const char *data, bool is_candidate)
{
    const struct ACL_vector *acl =
        s->login.creator_only ? &ZOO_CREATOR_ALL_ACL : &ZOO_OPEN_ACL_UNSAFE;

    call_sent(call, zoo_acreate(s->zh, path, data, (int)strlen(data), acl,
                                is_candidate ? ZOO_EPHEMERAL_SEQUENTIAL : ZOO_PERSISTENT,
                                call_create_cb, call_start(s, call)));
}

void hf_zk_list(struct hf_zk_session *s, struct hf_zk_call *call, const char *path, bool watch)
{
    call_sent(call, zoo_awget_children(s->zh, path, watch ? node_watcher_cb : NULL,
                                       watch ? s : NULL, call_list_cb, call_start(s, call)));
}

void hf_zk_get(struct hf_zk_session *s, struct hf_zk_call *call, const char *path)
{
    call_sent(call, zoo_awget(s->zh, path, NULL, NULL, call_get_cb, call_start(s, call)));
}

void hf_zk_set(struct hf_zk_session *s, struct hf_zk_call *call, const char *path, const char *data)
{
    call_sent(call,
              zoo_aset(s->zh, path, data, (int)strlen(data), -1, call_set_cb, call_start(s, call)));
}

void hf_zk_remove(struct hf_zk_session *s, struct hf_zk_call *call, const char *path)
{
    call_sent(call, zoo_adelete(s->zh, path, -1, call_void_cb, call_start(s, call)));
}

void hf_zk_sync(struct hf_zk_session *s, struct hf_zk_call *call, const char *path)
{
    call_sent(call, zoo_async(s->zh, path, call_sync_cb, call_start(s, call)));
}
