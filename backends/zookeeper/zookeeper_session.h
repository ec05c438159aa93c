/* backends/zookeeper/zookeeper_session.h: one handle of the ZooKeeper library, as the loop thread
 * may use it.
 *
 * The library has threads of its own, looks up names and may take seconds to close. Here its
 * threads only post mail, it is opened and closed on a worker, and every call answers later on
 * the loop.
 *
 * What the library says about the connection is a hint: it learns of an expired session only
 * from a server. Code that needs the session to be alive counts from what a server answered
 * (election_zookeeper.c).
 *
 *    hf_zk_login_check     once, as the session itself does not check its login
 *    hf_zk_session_open    `changed` follows when the handle is open, or could not be opened
 *    hf_zk_session_view    what `changed` is about: calls may be made while it says CONNECTED
 *    hf_zk_session_close   once, from any state; a session in a final one has to be closed as well
 *    `closed`              the memory is gone, and the texts of the login are not used any more
 *
 * A call that ends with a lost connection may have been carried out. Nobody here tries it again:
 * the caller knows how to find out, and whether a second one does harm. */
#ifndef HF_BACKENDS_ZOOKEEPER_ZOOKEEPER_SESSION_H
#define HF_BACKENDS_ZOOKEEPER_ZOOKEEPER_SESSION_H

#include "backends/zookeeper/zookeeper_handle.h"
#include "loop/mailbox.h"
#include "loop/worker.h"

/* From CONNECTING to CONNECTED and back, any number of times. The other states are final. */
enum hf_zk_state {
    HF_ZK_CONNECTING, /* the session may live on after a lost connection */
    HF_ZK_CONNECTED,
    HF_ZK_EXPIRED,     /* final, like those below: close the session */
    HF_ZK_AUTH_FAILED, /* a server refused the credentials */
    HF_ZK_FAILED,      /* the handle could not be opened: see hf_zk_view.error */
};

struct hf_zk_view {
    enum hf_zk_state state;
    uint64_t timeout_ms;                /* as the servers granted it; 0: never connected */
    int64_t id;                         /* of the session: the ephemeralOwner of its nodes */
    struct hf_error error;              /* of HF_ZK_FAILED */
    char complaint[HF_ZK_TEXT_MAX + 1]; /* see hf_zk_complaint */
};

struct hf_zk_session;

/* Both run on the loop thread. */
struct hf_zk_listener {
    void *arg;
    /* The view has changed, or (watch_fired) a node that is watched. Which one is not told: list
     * again. Several changes may come as one. */
    void (*changed)(void *arg, bool watch_fired);
    /* The session and its memory are gone. */
    void (*closed)(void *arg);
};

/* One call under way. The memory is the caller's and must stay until `done` has been entered or,
 * after hf_zk_session_close, until `closed`: a call that is open then gets no `done`. `names`
 * are freed when `done` returns. */
struct hf_zk_call {
    void (*done)(struct hf_zk_call *call); /* on the loop, once, never within the call */
    bool busy;                             /* under way: do not start another one with it */
    /* ZOK, ZNONODE, … of zookeeper.h; an error of the connection leaves open what was done. */
    int rc;
    uint64_t sent_ms; /* hf_clock_now_ms when it was sent */
    /* create: name of the new node, without its folder; get: the data */
    char text[HF_ZK_TEXT_MAX + 1];
    int64_t owner; /* set: the session that the node belongs to */
    char *names;   /* list: names, each with a NUL behind it */
    size_t names_size;
    /* private */
    struct hf_zk_session *session;
    struct hf_mail mail;
};

/* Opens a session in the background; the listener hears of it. The worker must have one thread
 * only, so that one handle is opened or closed at a time. Borrows the texts of login. NULL: no
 * memory. */
struct hf_zk_session *hf_zk_session_open(struct hf_mailbox *box, struct hf_worker *worker,
                                         const struct hf_zk_login *login,
                                         const struct hf_zk_listener *listener);

/* Closes the handle and, when a server can be reached, ends the session there, so that its
 * ephemeral nodes go at once. No callback but `closed` comes after this. */
void hf_zk_session_close(struct hf_zk_session *session);

/* Copies the present state. Cheap, and never waits for the library. */
void hf_zk_session_view(const struct hf_zk_session *session, struct hf_zk_view *out_view);

/* Call about once a second. When SASL fails the library ends the session without telling its
 * watcher; this finds out. */
void hf_zk_session_check(struct hf_zk_session *session);

/* Calls. Allowed only while the view says HF_ZK_CONNECTED and call->busy is false. Paths are
 * absolute and copied by the library. Data is stored without its NUL.
 *
 * hf_zk_create makes a persistent node, or with is_candidate an ephemeral one whose name gets a
 * number of 10 digits. hf_zk_list with watch: `changed` is called once when a child comes or
 * goes, or the node itself goes. hf_zk_set and hf_zk_remove take any version. hf_zk_get cuts data
 * of more than HF_ZK_TEXT_MAX bytes without a word. */
void hf_zk_create(struct hf_zk_session *session, struct hf_zk_call *call, const char *path,
                  const char *data, bool is_candidate);
void hf_zk_list(struct hf_zk_session *session, struct hf_zk_call *call, const char *path,
                bool watch);
void hf_zk_get(struct hf_zk_session *session, struct hf_zk_call *call, const char *path);
void hf_zk_set(struct hf_zk_session *session, struct hf_zk_call *call, const char *path,
               const char *data);
void hf_zk_remove(struct hf_zk_session *session, struct hf_zk_call *call, const char *path);
/* Lets the server catch up with the ensemble's leader. A read after it sees every write that was
 * confirmed before it. */
void hf_zk_sync(struct hf_zk_session *session, struct hf_zk_call *call, const char *path);

#endif
