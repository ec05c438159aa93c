/* Every event ends in one function, election_run. It compares who leads with what the
 * listener was told last, tells the difference, opens a session when a candidate has none, and
 * starts the calls that are due.
 *
 * Everything runs on the loop's thread. The threads of the ZooKeeper library report through the
 * mailbox. Opening and closing a session may block, so the worker does both.
 *
 * This replica leads while its node is the first one and its last confirmed write carries.
 * A candidate without faults goes through these steps:
 *
 *    1. open a session, create the candidate's own ephemeral node, list the folder;
 *    2. not the lowest number: watch the node before its own, read the leader's address;
 *    3. the lowest number: write to its own node, hold the lease for as long as that write carries.
 *
 * Until when a write carries. The servers end a session when they have not heard of it for its
 * timeout T. A server that the client talks to passes on what it heard with the leader's next
 * ping, half a tick later at most, and T is two ticks at least. A confirmed write had reached a
 * majority, so the session lived then and cannot end before 0.75 T after the write was sent. 0.7
 * T are claimed, and never more than 0.95 T after the answered call before it, in case that one
 * was long ago. A read proves less: a server that has lost the others still answers it for some
 * time.
 *
 * What can fail:
 *
 *    - The connection is lost. The session and the node stay, and the lease runs on by this
 *      process's own clock. When it runs out first, `lost` is told, and `granted` again once a
 *      write succeeds.
 *    - The answer to a create is lost. It may have made a node: the next list finds it by the
 *      token in its name. Nodes of this process that no longer count are removed.
 *    - The library does not answer for T, or servers accept connections and answer nothing. The
 *      session is given up and a new one is opened. */
#include "backends/zookeeper/election_zookeeper.h"

#include "backends/zookeeper/zookeeper_session.h"
#include "base/config.h"
#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

enum {
    HOSTS_MAX = 2048, /* of election.zookeeper.quorum with its ports, bytes */
    FOLDER_MAX = 512, /* of the path in which the candidates have their nodes */
    NODE_MAX = 63,    /* "candidate-<token>-<number>" */
    TOKEN_SIZE = 24,  /* 16 digits of the process, 8 of the attempt */
    PROCESS_SIZE = 16,
    PATH_MAX_ = FOLDER_MAX + NODE_MAX + 2,
    NUMBER_SIZE = 10,     /* ZooKeeper appends 10 digits to a sequential node */
    OPEN_RETRY_MS = 1000, /* pause before a new session; doubles until a server answers */
    OPEN_RETRY_MS_MAX = 10 * 1000,
    STEP_RETRY_MS = 100, /* pause after a failed step; doubles */
    STEP_RETRY_MS_MAX = 2000,
    REFUSED_MS = 60 * 1000, /* before old nodes are removed again, where the right is missing */
    /* without a connection for so long: a new handle looks up the names again */
    UNCONNECTED_MS_MIN = 30 * 1000,
    MUTE_CONNECTIONS_MAX = 3, /* connections in a row that brought no answer to any call */
    TURN_MS_MAX = 1000,       /* longest timer: timers stand still while the machine is suspended */
};

/* Calls of a candidate that wait for each other, one at a time. step_choose says which one is
 * next. Writes to this candidate's node and removals of old ones run beside them. */
enum step {
    STEP_FOLDER,       /* makes one part of the folder's path; repeated until all are there */
    STEP_CREATE,       /* this candidate's node */
    STEP_SYNC,         /* after a lost answer: the next list then sees what was created */
    STEP_LIST,         /* reads all candidates: which is first, which stands before this one */
    STEP_LEADER,       /* reads the leader's address */
    STEP_WATCH_BEFORE, /* the end of that node makes this candidate the next, or the leader */
    STEP_WATCH_LEADER, /* its end changes the address that clients are told */
};

/* A session of ZooKeeper, and everything that ends with it: the node, the watches, the lease.
 * Zeroed by seat_left_cb before the next session opens. Times are those of
 * hf_clock_now_ms.
 *
 * Its three calls run beside each other, each at most once. A renewal must not wait for a step: the
 * lease depends on it. */
struct seat {
    struct hf_zk_session *zk; /* NULL: none */
    bool closing;             /* no new call; seat_left_cb will come */
    bool connected;           /* calls are made only then; the session outlives the connection */
    int64_t id;
    uint64_t timeout_ms; /* as the servers have granted it; 0: not known yet */
    uint64_t unconnected_since_ms;
    unsigned mute_connections; /* in a row, without an answer to any call */
    struct hf_zk_call call;    /* of the step */
    struct hf_zk_call renewal; /* the first candidate's write to its own node */
    struct hf_zk_call removal; /* of the election's `doomed` node */
    enum step step;            /* the one under way, or the last one */
    uint64_t step_at_ms;       /* no step before this time, after a failure */
    uint64_t step_pause_ms;    /* the last pause; 0 after a success */
    size_t folder_done;        /* bytes of the folder's path that are known to exist */
    bool folder_missing;
    /* Part of the node's name, new for each attempt to make one: so a list shows whether an attempt
     * without an answer has succeeded. */
    char token[TOKEN_SIZE + 1];
    bool create_unknown;    /* a create had no answer: a node with the token may exist */
    bool synced;            /* the server has caught up since then */
    char own[NODE_MAX + 1]; /* name of this candidate's node; "": none yet */
    bool first;             /* this candidate's node has the lowest number */
    bool list_due;          /* something has changed: list the candidates */
    uint64_t list_at_ms;    /* the next list without a cause, as a sign of life */
    bool folder_watched;    /* by the first candidate, whom a lower number would overtake */
    /* The node before its own, and the leader's; beside each, the name that a watch is set on.
     * When the two differ, the watch has to be set. */
    char before[NODE_MAX + 1];
    char before_watched[NODE_MAX + 1];
    char leader[NODE_MAX + 1];
    char leader_watched[NODE_MAX + 1];
    char leader_read[NODE_MAX + 1]; /* node whose data is in leader_address */
    char leader_address[HF_LEASE_ADDRESS_MAX + 1];
    uint64_t renew_at_ms;    /* when the next renewal is due */
    uint64_t remove_at_ms;   /* no removal before, after one that was refused */
    uint64_t ghosts_at_ms;   /* earlier nodes of this process are left alone until then */
    uint64_t answered_ms;    /* when the last call that a server answered was sent */
    uint64_t valid_until_ms; /* until when the last confirmed write carries */
};

/* One candidate, from hf_election_zookeeper_open until `closed` is called. It outlives its
 * sessions: what a new one has to know of the last is here. */
struct election {
    struct hf_lease base;
    uv_loop_t *loop;
    struct hf_mailbox box;    /* for the library's threads */
    struct hf_worker *worker; /* of one thread: one handle is opened or closed at a time */
    uv_timer_t timer;
    struct hf_zk_login login;
    char hosts[HOSTS_MAX];   /* with ports, without the chroot */
    char folder[FOLDER_MAX]; /* with the chroot in front */
    /* Random hex digits: tell this process's nodes from others. */
    char process[PROCESS_SIZE + 1];
    uint32_t attempts;                      /* to make a node: the rest of a token */
    char address[HF_LEASE_ADDRESS_MAX + 1]; /* under which this replica stands */
    bool stands;
    bool holds; /* what the listener was told last */
    bool closing;
    struct hf_error reason; /* told with the next `lost`; "": no write was confirmed in time */
    /* The leader's address as it is known, and as the listener was told it; "": none. */
    char leader[HF_LEASE_ADDRESS_MAX + 1];
    char leader_told[HF_LEASE_ADDRESS_MAX + 1];
    /* A node to remove: an earlier one of this process, or that of a leader known to be dead. */
    char doomed[NODE_MAX + 1];
    /* No session is opened before; the pause doubles until a server answers. */
    uint64_t open_at_ms;
    uint64_t open_pause_ms;
    struct seat seat;
};

static void election_run(struct election *e);
static void seat_left_cb(void *arg);

static const char node_prefix[] = "candidate-";

static struct election *election_of_call(struct hf_zk_call *call, size_t offset)
{
    return (struct election *)(void *)((char *)call - offset);
}

/* The timeout that the servers granted; before the first connection, the one asked for. */
static uint64_t session_ms(const struct election *e)
{
    return e->seat.timeout_ms != 0 ? e->seat.timeout_ms : (uint64_t)e->login.timeout_ms;
}

static void reason_set(struct election *e, enum hf_status status, const char *text)
{
    hf_error_set(&e->reason, status, "election: %s", text);
}

static void path_of(const struct election *e, const char *name, char out[PATH_MAX_])
{
    snprintf(out, PATH_MAX_, "%s/%s", e->folder, name);
}

/* Takes "candidate-<24 hex digits>-<10 digits>" apart. False: another program wrote this node,
 * and it does not take part in the election. */
static bool node_parse(const char *name, uint64_t *out_number)
{
    static const size_t prefix_size = sizeof node_prefix - 1;
    uint64_t number = 0;

    if (strncmp(name, node_prefix, prefix_size) != 0)
        return false;
    name += prefix_size;
    if (strspn(name, "0123456789abcdef") != TOKEN_SIZE || name[TOKEN_SIZE] != '-')
        return false;
    name += TOKEN_SIZE + 1;
    if (strspn(name, "0123456789") != NUMBER_SIZE || name[NUMBER_SIZE] != '\0')
        return false;
    for (; *name != '\0'; name++)
        number = number * 10 + (uint64_t)(*name - '0');
    *out_number = number;
    return true;
}

static bool node_has_token(const char *name, const char *token, size_t size)
{
    return memcmp(name + sizeof node_prefix - 1, token, size) == 0;
}

static void name_set(char out[NODE_MAX + 1], const char *name)
{
    snprintf(out, NODE_MAX + 1, "%s", name != NULL ? name : "");
}

/* -------------------------------------------------------------------------- the session */

/* Ends the session, and with it the node. seat_left_cb follows. If the replica still
 * stands, the next session is opened from open_at_ms on. */
static void seat_leave(struct election *e)
{
    struct seat *seat = &e->seat;

    seat->first = false;
    seat->connected = false;
    seat->valid_until_ms = 0;
    if (seat->zk != NULL && !seat->closing) {
        seat->closing = true;
        hf_zk_session_close(seat->zk);
    }
}

/* This candidate's node was deleted, or belongs to another session. The candidate queues up
 * again with a new node and a new token. */
static void seat_lose_node(struct election *e, const char *why)
{
    struct seat *seat = &e->seat;

    hf_log_warn("election.node_lost", "node=%s reason=%s", seat->own, hf_log_quote(why).text);
    reason_set(e, HF_UNAVAILABLE, why);
    seat->own[0] = '\0';
    seat->first = false;
    seat->valid_until_ms = 0;
    seat->create_unknown = false;
}

/* Ends the session and opens the next one after a pause, which doubles until a server answers. */
static void seat_leave_for_a_while(struct election *e, uint64_t now)
{
    e->open_pause_ms = e->open_pause_ms == 0 ? OPEN_RETRY_MS : 2 * e->open_pause_ms;
    if (e->open_pause_ms > OPEN_RETRY_MS_MAX)
        e->open_pause_ms = OPEN_RETRY_MS_MAX;
    e->open_at_ms = now + e->open_pause_ms;
    seat_leave(e);
}

/* The library tells of its connection, or a watch has fired. The states lead here:
 *
 *    connected            renew, list the candidates
 *    connecting           wait: the session may live on, and the lease with it
 *    expired              a new session at once
 *    credentials refused  a new session after 10 s
 *    not opened           a new session after a growing pause */
static void seat_changed_cb(void *arg, bool watch_fired)
{
    struct election *e = arg;
    struct seat *seat = &e->seat;
    struct hf_zk_view view;
    uint64_t now = hf_clock_now_ms();

    hf_zk_session_view(seat->zk, &view);
    if (watch_fired) {
        seat->list_due = true;
        seat->folder_watched = false;
    }
    switch (view.state) {
    case HF_ZK_CONNECTED:
        if (seat->connected)
            break;
        hf_log_info("election.connected", "session=%#" PRIx64 " timeout_ms=%" PRIu64 " asked_ms=%d",
                    (uint64_t)view.id, view.timeout_ms, e->login.timeout_ms);
        if (++seat->mute_connections > MUTE_CONNECTIONS_MAX) {
            /* Each connection keeps the session alive, and with it the node that others wait
             * for, even if no call is ever answered. */
            hf_log_warn("election.mute", "hosts=%s then=%s", hf_log_quote(e->hosts).text,
                        "\"opening a new session\"");
            seat_leave_for_a_while(e, now);
            break;
        }
        seat->connected = true;
        seat->id = view.id;
        seat->timeout_ms = view.timeout_ms;
        seat->list_due = true;
        seat->synced = false;
        seat->renew_at_ms = now;
        seat->step_at_ms = now;
        break;
    case HF_ZK_CONNECTING:
        if (!seat->connected)
            break;
        hf_log_warn("election.disconnected", "session=%#" PRIx64, (uint64_t)view.id);
        seat->connected = false;
        seat->unconnected_since_ms = now;
        break;
    case HF_ZK_EXPIRED:
        hf_log_warn("election.expired", "session=%#" PRIx64, (uint64_t)view.id);
        reason_set(e, HF_UNAVAILABLE, "the ZooKeeper session has expired");
        e->open_at_ms = now;
        seat_leave(e);
        break;
    case HF_ZK_AUTH_FAILED:
        hf_log_error("election.auth_failed", "hosts=%s error=%s", hf_log_quote(e->hosts).text,
                     hf_log_quote(view.complaint).text);
        reason_set(e, HF_UNAVAILABLE, "ZooKeeper rejected the credentials");
        e->open_at_ms = now + OPEN_RETRY_MS_MAX;
        seat_leave(e);
        break;
    case HF_ZK_FAILED:
        hf_log_warn("election.not_opened", "error=%s", hf_log_quote(view.error.text).text);
        seat_leave_for_a_while(e, now);
        break;
    }
    election_run(e);
}

/* Opens a session. Without memory there is none, and e->open_at_ms says when to try again. */
static void seat_open(struct election *e, uint64_t now)
{
    struct hf_zk_listener listener = {e, seat_changed_cb, seat_left_cb};

    e->seat = (struct seat){.unconnected_since_ms = now};
    e->seat.zk = hf_zk_session_open(&e->box, e->worker, &e->login, &listener);
    if (e->seat.zk == NULL)
        e->open_at_ms = now + OPEN_RETRY_MS;
}

static bool call_is_overdue(const struct hf_zk_call *call, uint64_t now, uint64_t limit_ms)
{
    return call->busy && now > call->sent_ms && now - call->sent_ms > limit_ms;
}

/* Gives up a session whose library hangs. It tells of an expired session only once it has
 * reached a server, and where it hangs itself (in a look-up of names) it tells nothing at all. */
static void seat_check(struct election *e, uint64_t now)
{
    struct seat *seat = &e->seat;
    uint64_t limit_ms = session_ms(e);
    uint64_t unconnected_ms_max =
        3 * limit_ms > UNCONNECTED_MS_MIN ? 3 * limit_ms : UNCONNECTED_MS_MIN;
    struct hf_zk_view view;

    if (seat->zk == NULL || seat->closing)
        return;
    hf_zk_session_check(seat->zk);
    if (call_is_overdue(&seat->call, now, limit_ms) ||
        call_is_overdue(&seat->renewal, now, limit_ms) ||
        call_is_overdue(&seat->removal, now, limit_ms)) {
        hf_log_warn("election.silent", "session=%#" PRIx64 " then=%s", (uint64_t)seat->id,
                    "\"opening a new session\"");
    } else if (!seat->connected && now - seat->unconnected_since_ms > unconnected_ms_max) {
        hf_zk_session_view(seat->zk, &view);
        hf_log_warn("election.unconnected", "hosts=%s for_ms=%" PRIu64 " then=%s error=%s",
                    hf_log_quote(e->hosts).text, now - seat->unconnected_since_ms,
                    "\"opening a new session\"", hf_log_quote(view.complaint).text);
    } else {
        return;
    }
    e->open_at_ms = now;
    seat_leave(e);
}

/* ------------------------------------------------------------------------- answers of calls */

/* True when a server has answered, be it with an error of the node. Such an answer proves that
 * the session lived when the call was sent; errors of the connection prove nothing. */
static bool seat_answered(struct election *e, const struct hf_zk_call *call)
{
    struct seat *seat = &e->seat;

    if (call->rc == ZSESSIONCLOSEDREQUIRESASLAUTH && !seat->closing) {
        hf_log_error("election.sasl_required", "hosts=%s", hf_log_quote(e->hosts).text);
        e->open_at_ms = hf_clock_now_ms() + OPEN_RETRY_MS_MAX;
        seat_leave(e);
    }
    if (call->rc != ZOK && call->rc != ZNONODE && call->rc != ZNODEEXISTS && call->rc != ZNOAUTH)
        return false;
    e->open_pause_ms = 0;
    seat->mute_connections = 0;
    if (call->sent_ms > seat->answered_ms)
        seat->answered_ms = call->sent_ms;
    return true;
}

/* The write to this candidate's node. Its answer extends the lease by the rule at the top of
 * this file.
 *
 * is_bound: the last answer before this one was so long ago that the shorter limit holds. The
 * next write then goes out at once, as it can claim the full time. */
static void renewal_done(struct hf_zk_call *call)
{
    struct election *e = election_of_call(call, offsetof(struct election, seat.renewal));
    struct seat *seat = &e->seat;
    uint64_t before_ms = seat->answered_ms;
    uint64_t session = session_ms(e);
    uint64_t now = hf_clock_now_ms();

    if (!seat_answered(e, call)) {
        seat->renew_at_ms = now + STEP_RETRY_MS;
    } else if (call->rc == ZOK && call->owner == seat->id) {
        uint64_t until_ms = call->sent_ms + session * 7 / 10;
        uint64_t bound_ms = before_ms + session * 95 / 100;
        bool is_bound = bound_ms < until_ms;
        until_ms = is_bound ? bound_ms : until_ms;
        if (until_ms > seat->valid_until_ms)
            seat->valid_until_ms = until_ms;
        seat->renew_at_ms = is_bound ? now : call->sent_ms + session / 6;
    } else if (call->rc == ZNOAUTH) {
        seat_lose_node(e, "no permission to write this replica's znode");
    } else {
        seat_lose_node(e, call->rc == ZOK ? "this replica's znode belongs to another session"
                                          : "this replica's znode was deleted");
    }
    election_run(e);
}

/* An old node is gone, or may not be removed (ZNOAUTH). The list that follows shows who leads
 * without it, and must not ask for the same removal again at once. */
static void removal_done(struct hf_zk_call *call)
{
    struct election *e = election_of_call(call, offsetof(struct election, seat.removal));

    if (seat_answered(e, call)) {
        if (call->rc == ZNOAUTH) {
            hf_log_warn("election.node_not_removed", "node=%s error=%s", e->doomed,
                        hf_log_quote(zerror(call->rc)).text);
            e->seat.ghosts_at_ms = hf_clock_now_ms() + REFUSED_MS;
        }
        e->doomed[0] = '\0';
        e->seat.list_due = true;
    } else {
        e->seat.remove_at_ms = hf_clock_now_ms() + STEP_RETRY_MS;
    }
    election_run(e);
}

/* ---------------------------------------------------------------------------------- steps */

struct candidates {
    const char *own;
    const char *first;
    const char *before; /* the one to wait for */
    const char *ghost;  /* of an earlier attempt of this process: to be removed */
};

/* Goes through the names of a list, each of which ends with a NUL. NULL: no more. */
static const char *names_next(const struct hf_zk_call *list, const char *name)
{
    name = name == NULL ? list->names : name + strlen(name) + 1;
    return name != NULL && name < list->names + list->names_size ? name : NULL;
}

/* finds this candidate's node, the first one, and the greatest number below its own. Nodes of
 * earlier attempts of this process do not count, or it would wait for itself. */
static struct candidates candidates_of(const struct election *e, const struct hf_zk_call *list)
{
    const char *token = e->seat.token;
    struct candidates found = {0};
    uint64_t own_number = 0;
    uint64_t first_number = 0;
    uint64_t before_number = 0;
    uint64_t number;

    for (const char *name = names_next(list, NULL); name != NULL; name = names_next(list, name)) {
        if (!node_parse(name, &number))
            continue;
        if (node_has_token(name, token, TOKEN_SIZE)) {
            found.own = name;
            own_number = number;
        } else if (node_has_token(name, e->process, PROCESS_SIZE)) {
            found.ghost = name;
            continue;
        }
        if (found.first == NULL || number < first_number) {
            found.first = name;
            first_number = number;
        }
    }
    for (const char *name = names_next(list, NULL); name != NULL; name = names_next(list, name)) {
        if (!node_parse(name, &number) || number >= own_number || found.own == NULL ||
            node_has_token(name, e->process, PROCESS_SIZE))
            continue;
        if (found.before == NULL || number > before_number) {
            found.before = name;
            before_number = number;
        }
    }
    return found;
}

/* Learns from a list which node leads, and which one to wait for. */
static void list_take(struct election *e)
{
    struct seat *seat = &e->seat;
    struct candidates found = candidates_of(e, &seat->call);

    if (found.ghost != NULL && e->doomed[0] == '\0' && hf_clock_now_ms() >= seat->ghosts_at_ms)
        name_set(e->doomed, found.ghost);
    if (found.own == NULL) {
        if (seat->own[0] != '\0')
            seat_lose_node(e, "this replica's znode was deleted");
        seat->create_unknown = false;
        return;
    }
    name_set(seat->own, found.own);
    seat->create_unknown = false;
    name_set(seat->before, found.before);
    name_set(seat->leader, found.first);
    if (found.before == NULL && !seat->first) {
        seat->first = true;
        seat->renew_at_ms = 0;
        /* once more, with a watch on the folder: a lower number may still appear */
        seat->list_due = true;
    } else if (found.before != NULL && seat->first) {
        hf_log_warn("election.overtaken", "node=%s by=%s", seat->own, found.before);
        reason_set(e, HF_UNAVAILABLE, "a znode with a lower sequence number has appeared");
        seat->first = false;
        seat->valid_until_ms = 0;
    }
}

/* Takes the leader's address from its node. Anyone who may write to ZooKeeper can put bytes
 * there, and the address goes to logs and clients: only printable ASCII without blanks is taken. */
static void leader_take(struct election *e, const char *address)
{
    struct seat *seat = &e->seat;

    for (const char *c = address; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~')
            address = "";
    }
    name_set(seat->leader_read, seat->leader);
    snprintf(seat->leader_address, sizeof seat->leader_address, "%s", address);
    snprintf(e->leader, sizeof e->leader, "%s", address);
}

/* One part of the folder's path was created. Returns false when the step has to be repeated
 * after a pause, as all *_take functions do. */
static bool folder_take(struct election *e, int rc)
{
    struct seat *seat = &e->seat;
    size_t size = strlen(e->folder);
    size_t end = seat->folder_done + 1;

    end += strcspn(e->folder + end, "/");
    /* Without the right to create, the part may still exist: go on to the next one. Only for the
     * last part is that a failure. */
    if (rc != ZOK && rc != ZNODEEXISTS && (rc != ZNOAUTH || end == size))
        return false;
    seat->folder_done = end;
    if (end == size) {
        seat->folder_missing = false;
        seat->folder_done = 0;
    }
    return true;
}

/* This candidate's node was created, or not. Any error of the connection leaves open whether it
 * was: STEP_SYNC and STEP_LIST find out before another one is made. */
static bool create_take(struct election *e, const struct hf_zk_call *call)
{
    struct seat *seat = &e->seat;
    uint64_t number;

    switch (call->rc) {
    case ZOK:
        if (!node_parse(call->text, &number))
            return false;
        name_set(seat->own, call->text);
        seat->list_due = true;
        return true;
    case ZNONODE:
        seat->folder_missing = true;
        return true;
    case ZNOAUTH:
    case ZINVALIDACL:
        return false;
    default:
        seat->create_unknown = true;
        seat->synced = false;
        return false;
    }
}

/* Remembers which node the watch is on. A node that has gone meanwhile makes a new list due. */
static bool watch_take(struct seat *seat, int rc, char watched[NODE_MAX + 1], const char *name)
{
    if (rc == ZOK)
        name_set(watched, name);
    else if (rc == ZNONODE)
        seat->list_due = true;
    return rc == ZOK || rc == ZNONODE;
}

static bool step_take(struct election *e, const struct hf_zk_call *call)
{
    struct seat *seat = &e->seat;

    switch (seat->step) {
    case STEP_FOLDER:
        return folder_take(e, call->rc);
    case STEP_CREATE:
        return create_take(e, call);
    case STEP_SYNC:
        seat->synced = call->rc == ZOK;
        return seat->synced;
    case STEP_LIST:
        if (call->rc == ZOK || call->rc == ZNONODE)
            list_take(e);
        return call->rc == ZOK || call->rc == ZNONODE;
    case STEP_LEADER:
        if (call->rc == ZOK)
            leader_take(e, call->text);
        else if (call->rc == ZNONODE)
            seat->list_due = true;
        return call->rc == ZOK || call->rc == ZNONODE;
    case STEP_WATCH_BEFORE:
        return watch_take(seat, call->rc, seat->before_watched, seat->before);
    case STEP_WATCH_LEADER:
        return watch_take(seat, call->rc, seat->leader_watched, seat->leader);
    }
    return false;
}

/* Ends each step. After a failure the next one waits for a pause that doubles up to
 * STEP_RETRY_MS_MAX. Errors of a connection are logged only once that is reached: they are
 * frequent and pass. */
static void step_done(struct hf_zk_call *call)
{
    static const char *const names[] = {
        [STEP_FOLDER] = "make-folder", [STEP_CREATE] = "create",      [STEP_SYNC] = "sync",
        [STEP_LIST] = "list",          [STEP_LEADER] = "read-leader", [STEP_WATCH_BEFORE] = "watch",
        [STEP_WATCH_LEADER] = "watch",
    };
    struct election *e = election_of_call(call, offsetof(struct election, seat.call));
    struct seat *seat = &e->seat;
    uint64_t now = hf_clock_now_ms();
    bool answered = seat_answered(e, call);

    if (step_take(e, call)) {
        seat->step_pause_ms = 0;
    } else {
        seat->step_pause_ms = seat->step_pause_ms == 0 ? STEP_RETRY_MS : 2 * seat->step_pause_ms;
        if (seat->step_pause_ms > STEP_RETRY_MS_MAX)
            seat->step_pause_ms = STEP_RETRY_MS_MAX;
        seat->step_at_ms = now + seat->step_pause_ms;
        if (seat->step == STEP_LIST)
            seat->list_due = true;
        if (answered || seat->step_pause_ms == STEP_RETRY_MS_MAX)
            hf_log_warn("election.step_failed", "step=%s folder=%s error=%s", names[seat->step],
                        hf_log_quote(e->folder).text, hf_log_quote(zerror(call->rc)).text);
    }
    election_run(e);
}

/* A new token for each create, so that a node of an earlier attempt is never taken for this one. */
static void token_renew(struct election *e)
{
    snprintf(e->seat.token, sizeof e->seat.token, "%s%08" PRIx32, e->process, e->attempts++);
}

static void step_start(struct election *e, enum step step)
{
    struct seat *seat = &e->seat;
    char path[PATH_MAX_];
    char name[NODE_MAX + 1];

    seat->step = step;
    seat->call.done = step_done;
    switch (step) {
    case STEP_FOLDER:
        snprintf(path, sizeof path, "%s", e->folder);
        path[seat->folder_done + 1 + strcspn(e->folder + seat->folder_done + 1, "/")] = '\0';
        hf_zk_create(seat->zk, &seat->call, path, "", false);
        break;
    case STEP_CREATE:
        token_renew(e);
        snprintf(name, sizeof name, "%s%s-", node_prefix, seat->token);
        path_of(e, name, path);
        hf_zk_create(seat->zk, &seat->call, path, e->address, true);
        break;
    case STEP_SYNC:
        hf_zk_sync(seat->zk, &seat->call, e->folder);
        break;
    case STEP_LIST:
        seat->list_due = false;
        seat->folder_watched = seat->first;
        hf_zk_list(seat->zk, &seat->call, e->folder, seat->first);
        /* The library sends its own sign of life after a third of the timeout. A list just
         * before takes its place, and shows changes as well. */
        seat->list_at_ms = seat->call.sent_ms + session_ms(e) * 32 / 100;
        break;
    case STEP_LEADER:
        path_of(e, seat->leader, path);
        hf_zk_get(seat->zk, &seat->call, path);
        break;
    case STEP_WATCH_BEFORE:
    case STEP_WATCH_LEADER:
        /* Watches the node's children, which an ephemeral node cannot have. So the watch fires
         * only when the node goes, and not each time that its holder writes to it. */
        path_of(e, step == STEP_WATCH_BEFORE ? seat->before : seat->leader, path);
        hf_zk_list(seat->zk, &seat->call, path, true);
        break;
    }
}

/* Chooses the next step: a node of its own first, then the list, then for a follower the two
 * watches and the leader's address. False: nothing is due. */
static bool step_choose(const struct election *e, uint64_t now, enum step *out_step)
{
    const struct seat *seat = &e->seat;

    if (seat->own[0] == '\0' && seat->create_unknown)
        *out_step = seat->synced ? STEP_LIST : STEP_SYNC;
    else if (seat->own[0] == '\0')
        *out_step = seat->folder_missing ? STEP_FOLDER : STEP_CREATE;
    else if (seat->list_due || (seat->first ? !seat->folder_watched : now >= seat->list_at_ms))
        *out_step = STEP_LIST;
    else if (seat->first)
        return false;
    else if (strcmp(seat->before, seat->before_watched) != 0)
        *out_step = STEP_WATCH_BEFORE;
    else if (strcmp(seat->leader, seat->leader_read) != 0)
        *out_step = STEP_LEADER;
    else if (strcmp(seat->leader, seat->before) != 0 &&
             strcmp(seat->leader, seat->leader_watched) != 0)
        *out_step = STEP_WATCH_LEADER;
    else
        return false;
    return true;
}

/* Starts every call that is due; only with a connection. Returns when to be called again, if no
 * answer comes before. */
static uint64_t seat_act(struct election *e, uint64_t now)
{
    struct seat *seat = &e->seat;
    char path[PATH_MAX_];
    uint64_t due_ms = UINT64_MAX;
    enum step step;

    /* The renewal goes first: the lease depends on it. */
    if (!seat->renewal.busy && seat->first && now >= seat->renew_at_ms) {
        path_of(e, seat->own, path);
        seat->renewal.done = renewal_done;
        hf_zk_set(seat->zk, &seat->renewal, path, e->address);
    }
    if (!seat->removal.busy && e->doomed[0] != '\0' && now >= seat->remove_at_ms) {
        path_of(e, e->doomed, path);
        seat->removal.done = removal_done;
        hf_zk_remove(seat->zk, &seat->removal, path);
    }
    if (!seat->call.busy && now >= seat->step_at_ms && step_choose(e, now, &step))
        step_start(e, step);
    if (!seat->call.busy && seat->step_at_ms > now)
        due_ms = seat->step_at_ms;
    else if (!seat->call.busy && !seat->first)
        due_ms = seat->list_at_ms;
    if (seat->first && !seat->renewal.busy && seat->renew_at_ms < due_ms)
        due_ms = seat->renew_at_ms;
    return due_ms;
}

/* ----------------------------------------------------------------- what the listener knows */

/* This replica may lead: it is the first one, and its last confirmed write still carries. */
static bool is_valid(const struct election *e, uint64_t now)
{
    const struct seat *seat = &e->seat;

    return e->stands && seat->first && !seat->closing && now < seat->valid_until_ms;
}

/* Ends the grant. The address of a leader that has lost is no longer told to clients. */
static void tell_lost(struct election *e)
{
    struct hf_error reason = e->reason;

    if (reason.text[0] == '\0')
        hf_error_set(&reason, HF_UNAVAILABLE,
                     "election: ZooKeeper has confirmed no write for %" PRIu64 " ms",
                     hf_clock_now_ms() - e->seat.answered_ms);
    e->reason.text[0] = '\0';
    e->holds = false;
    if (strcmp(e->leader, e->address) == 0)
        e->leader[0] = '\0';
    e->base.listener.lost(e->base.listener.arg, &reason);
}

/* Compares what is true with what the listener knows, and tells the difference: a loss first,
 * then the leader's address, then a grant. Each callback may resign or close, so everything is
 * looked at again after it. */
static void election_settle(struct election *e, uint64_t now)
{
    const struct hf_lease_listener *listener = &e->base.listener;

    if (e->holds && !is_valid(e, now))
        tell_lost(e);
    if (e->closing)
        return;
    if (!e->holds && is_valid(e, now))
        snprintf(e->leader, sizeof e->leader, "%s", e->address);
    if (strcmp(e->leader, e->leader_told) != 0) {
        memcpy(e->leader_told, e->leader, sizeof e->leader);
        listener->leader_changed(listener->arg, e->leader_told);
    }
    if (e->closing || e->holds || !is_valid(e, now))
        return;
    e->holds = true;
    e->reason.text[0] = '\0';
    listener->granted(listener->arg);
}

/* ------------------------------------------------------------------------------ the turns */

static void take_earlier(uint64_t *at_ms, uint64_t other_ms)
{
    if (other_ms < *at_ms)
        *at_ms = other_ms;
}

static void turn_cb(uv_timer_t *timer)
{
    election_run(timer->data);
}

static void turn_in(struct election *e, uint64_t ms)
{
    int started = uv_timer_start(&e->timer, turn_cb, ms, 0);

    hf_assert(started == 0);
}

/* Sets the timer to the earliest time at which something is due. due_ms: the next call. */
static void turn_arm(struct election *e, uint64_t due_ms, uint64_t now)
{
    const struct seat *seat = &e->seat;
    uint64_t at_ms = now + TURN_MS_MAX;

    if (!e->stands) {
        uv_timer_stop(&e->timer);
        return;
    }
    if (e->holds)
        take_earlier(&at_ms, seat->valid_until_ms);
    if (seat->zk == NULL)
        take_earlier(&at_ms, e->open_at_ms);
    take_earlier(&at_ms, due_ms);
    turn_in(e, at_ms > now ? at_ms - now : 1);
}

/* Runs after each event: tells the listener what has changed, and starts what is due. */
static void election_run(struct election *e)
{
    uint64_t now = hf_clock_now_ms();
    uint64_t due_ms = UINT64_MAX;

    if (e->closing)
        return;
    seat_check(e, now);
    election_settle(e, now);
    if (e->closing)
        return;
    if (e->stands && e->seat.zk == NULL && now >= e->open_at_ms)
        seat_open(e, now);
    if (e->stands && e->seat.connected)
        due_ms = seat_act(e, now);
    turn_arm(e, due_ms, now);
}

static void election_campaign(struct hf_lease *lease, const char *address)
{
    struct election *e = HF_CONTAINER_OF(lease, struct election, base);

    hf_assert(!e->stands);
    hf_assert(!e->holds);
    hf_assert(strlen(address) <= HF_LEASE_ADDRESS_MAX);
    snprintf(e->address, sizeof e->address, "%s", address);
    e->stands = true;
    e->open_at_ms = 0;
    turn_in(e, 0);
}

/* Only while the listener has been told of the grant: before that nothing may rely on it. */
static uint64_t election_valid_until_ms(const struct hf_lease *lease)
{
    const struct election *e = HF_CONTAINER_OF((uintptr_t)lease, struct election, base);

    return e->holds && e->stands ? e->seat.valid_until_ms : 0;
}

/* Ends the session. The servers then remove the node, and any node that a create without an
 * answer has left, so the next candidate leads at once. */
static void election_resign(struct hf_lease *lease)
{
    struct election *e = HF_CONTAINER_OF(lease, struct election, base);

    if (!e->stands)
        return;
    e->stands = false;
    e->leader[0] = '\0';
    e->doomed[0] = '\0';
    hf_error_set(&e->reason, HF_CANCELED, "election: resigned");
    seat_leave(e);
    turn_in(e, 0);
}

/* The leader's process is known to be dead. Its node is removed, in place of waiting for its
 * session to end. Only if the node that was read last still leads and has this address. */
static void election_depose(struct hf_lease *lease, const char *address)
{
    struct election *e = HF_CONTAINER_OF(lease, struct election, base);
    const struct seat *seat = &e->seat;

    if (!e->stands || seat->first || seat->leader_read[0] == '\0' || e->doomed[0] != '\0' ||
        strcmp(seat->leader_read, seat->leader) != 0 || strcmp(seat->leader_address, address) != 0)
        return;
    hf_log_info("election.deposing", "node=%s address=%s", seat->leader,
                hf_log_quote(address).text);
    memcpy(e->doomed, seat->leader, sizeof e->doomed);
    turn_in(e, 0);
}

/* ------------------------------------------------------------------------- opening, closing */

static void timer_closed_cb(uv_handle_t *handle)
{
    struct election *e = handle->data;

    hf_closed_free(e, e->base.closed);
}

static void box_closed_cb(void *arg)
{
    struct election *e = arg;

    uv_close((uv_handle_t *)&e->timer, timer_closed_cb);
}

static void worker_closed_cb(void *arg)
{
    struct election *e = arg;

    hf_mailbox_close(&e->box, box_closed_cb, e);
}

/* The session is closed, and the seat is free for the next one. */
static void seat_left_cb(void *arg)
{
    struct election *e = arg;

    e->seat = (struct seat){0};
    if (e->closing)
        hf_worker_close(e->worker, worker_closed_cb, e);
    else
        election_run(e);
}

/* Closes in this order: session, worker, mailbox, timer, memory. Each one may still use the
 * next. */
static void election_close(struct hf_lease *lease)
{
    struct election *e = HF_CONTAINER_OF(lease, struct election, base);

    hf_assert(!e->closing);
    e->closing = true;
    e->stands = false;
    uv_timer_stop(&e->timer);
    if (e->seat.zk == NULL)
        hf_worker_close(e->worker, worker_closed_cb, e);
    else
        seat_leave(e);
}

static const struct hf_lease_ops election_ops = {
    .campaign = election_campaign,
    .valid_until_ms = election_valid_until_ms,
    .resign = election_resign,
    .depose = election_depose,
    .close = election_close,
};

/* Appends one host of the quorum to e->hosts, without blanks and with port 2181 if it has none.
 * The colons of an IPv6 address in brackets are not those of a port. */
static enum hf_status host_add(struct election *e, const char *host, size_t size,
                               struct hf_error *err)
{
    size_t used = strlen(e->hosts);

    while (size > 0 && host[0] == ' ') {
        host++;
        size--;
    }
    while (size > 0 && host[size - 1] == ' ')
        size--;
    if (size == 0)
        return hf_error_set(err, HF_INVALID, "election.zookeeper.quorum: a host is empty");
    const char *bracket = memchr(host, ']', size);
    const char *port_from = bracket != NULL ? bracket : host;
    bool has_port = memchr(port_from, ':', (size_t)(host + size - port_from)) != NULL;
    int n = snprintf(e->hosts + used, sizeof e->hosts - used, "%s%.*s%s", used > 0 ? "," : "",
                     (int)size, host, has_port ? "" : ":2181");
    if (n < 0 || (size_t)n >= sizeof e->hosts - used)
        return hf_error_set(err, HF_INVALID, "election.zookeeper.quorum: longer than %d bytes",
                            HOSTS_MAX - 1);
    return HF_OK;
}

/* Reads the hosts of the quorum: "a,b:1/chroot" gives "a:2181,b:1". */
static enum hf_status quorum_take(struct election *e, const char *quorum, struct hf_error *err)
{
    const char *end = quorum + strcspn(quorum, "/");

    if (end == quorum)
        return hf_error_set(err, HF_INVALID,
                            "election.zookeeper.quorum is not set; expected host:port,host:port");
    for (const char *at = quorum; at <= end;) {
        size_t size = strcspn(at, ",/");
        if (host_add(e, at, size, err) != HF_OK)
            return HF_INVALID;
        at += size + 1;
    }
    return HF_OK;
}

/* Builds the folder of the candidates. The chroot goes in front of every path here, and not into
 * the library's list of hosts, as the library cannot create it. */
static enum hf_status path_take(struct election *e, const char *chroot, const char *root,
                                struct hf_error *err)
{
    bool is_root = strcmp(root, "/") == 0;

    if (strcmp(chroot, "/") == 0)
        chroot = "";
    int n = snprintf(e->folder, sizeof e->folder, "%s%s/replicas", chroot, is_root ? "" : root);
    if (n < 0 || (size_t)n >= sizeof e->folder)
        return hf_error_set(err, HF_INVALID,
                            "election.zookeeper.path.root: together with the quorum's chroot, the "
                            "path is longer than %d bytes",
                            FOLDER_MAX - 10);
    bool is_valid = root[0] == '/' && strstr(e->folder, "//") == NULL &&
                    strstr(e->folder, "/./") == NULL && strstr(e->folder, "/../") == NULL;
    for (const char *c = e->folder; *c != '\0'; c++)
        is_valid = is_valid && *c > ' ' && *c <= '~';
    if (!is_valid)
        return hf_error_set(err, HF_INVALID,
                            "election.zookeeper.path.root: '%.200s' is not a path like /holdfast",
                            root);
    return HF_OK;
}

static bool election_start(struct election *e)
{
    e->worker = hf_worker_new(e->loop, 1);
    if (e->worker == NULL)
        return false;
    if (!hf_mailbox_init(&e->box, e->loop)) {
        hf_worker_close(e->worker, NULL, NULL);
        return false;
    }
    uv_timer_init(e->loop, &e->timer);
    e->timer.data = e;
    return true;
}

enum hf_status hf_election_zookeeper_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                          const struct hf_config *config,
                                          const struct hf_lease_listener *listener,
                                          struct hf_error *err)
{
    const char *quorum = config->zookeeper_quorum;
    const char *acl = config->zookeeper_acl;
    struct election *e = hf_calloc(1, sizeof *e);
    enum hf_status status;

    if (e == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "election: no memory");
    e->base.ops = &election_ops;
    e->base.listener = *listener;
    e->loop = loop;
    e->login = hf_zk_login_of(config, e->hosts, config->zookeeper_session_timeout);
    e->login.creator_only = strcmp(acl, "creator") == 0;
    hf_random_hex(e->process, PROCESS_SIZE / 2);
    status = quorum_take(e, quorum, err);
    if (status == HF_OK)
        status = path_take(e, quorum + strcspn(quorum, "/"), config->zookeeper_path_root, err);
    if (status == HF_OK && strcmp(acl, "open") != 0 && strcmp(acl, "creator") != 0)
        status = hf_error_set(err, HF_INVALID,
                              "election.zookeeper.acl: '%.100s' is neither open nor creator", acl);
    if (status == HF_OK)
        status = hf_zk_login_check(&e->login, err);
    if (status == HF_OK && !election_start(e))
        status =
            hf_error_set(err, HF_NO_MEMORY, "election: out of memory, threads or file descriptors");
    if (status != HF_OK) {
        hf_free(e);
        return status;
    }
    *out_lease = &e->base;
    return HF_OK;
}
