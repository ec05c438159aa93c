/* Every event ends in one function, hf_zk_election_run. It compares who leads with what the
 * listener was told last, tells the difference, opens a session when a candidate has none, and
 * starts the calls that are due.
 *
 * This replica leads while its node is the first one and its last confirmed write carries. How a
 * candidate gets there, and what can fail, is told in election_zookeeper_seat.c. */
#include "backends/zookeeper/election_zookeeper_parts.h"

#include "base/config.h"
#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* As for Kubernetes: timers stand still while the machine sleeps. */
enum { TURN_MS_MAX = 1000 };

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
    hf_zk_election_run(timer->data);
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

void hf_zk_election_run(struct election *e)
{
    uint64_t now = hf_clock_now_ms();
    uint64_t due_ms = UINT64_MAX;

    if (e->closing)
        return;
    hf_zk_seat_check(e, now);
    election_settle(e, now);
    if (e->closing)
        return;
    if (e->stands && e->seat.zk == NULL && now >= e->open_at_ms)
        hf_zk_seat_open(e, now);
    if (e->stands && e->seat.connected)
        due_ms = hf_zk_seat_act(e, now);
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
    hf_zk_seat_leave(e);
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

void hf_zk_election_left_cb(void *arg)
{
    struct election *e = arg;

    e->seat = (struct seat){0};
    if (e->closing)
        hf_worker_close(e->worker, worker_closed_cb, e);
    else
        hf_zk_election_run(e);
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
        hf_zk_seat_leave(e);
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
                            HF_ZK_HOSTS_MAX - 1);
    return HF_OK;
}

/* Reads the hosts of the quorum: "a,b:1/chroot" gives "a:2181,b:1". */
static enum hf_status quorum_take(struct election *e, const char *quorum, struct hf_error *err)
{
    const char *end = quorum + strcspn(quorum, "/");

    if (end == quorum)
        return hf_error_set(err, HF_INVALID,
                            "election.zookeeper.quorum is not set: host:port,host:port");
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
                            "election.zookeeper.path.root: with the quorum's path longer than %d",
                            HF_ZK_FOLDER_MAX - 10);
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
    hf_random_hex(e->process, HF_ZK_PROCESS_SIZE / 2);
    status = quorum_take(e, quorum, err);
    if (status == HF_OK)
        status = path_take(e, quorum + strcspn(quorum, "/"), config->zookeeper_path_root, err);
    if (status == HF_OK && strcmp(acl, "open") != 0 && strcmp(acl, "creator") != 0)
        status = hf_error_set(err, HF_INVALID,
                              "election.zookeeper.acl: '%.100s' is neither open nor creator", acl);
    if (status == HF_OK)
        status = hf_zk_login_check(&e->login, err);
    if (status == HF_OK && !election_start(e))
        status = hf_error_set(err, HF_NO_MEMORY, "election: no memory, threads or descriptors");
    if (status != HF_OK) {
        hf_free(e);
        return status;
    }
    *out_lease = &e->base;
    return HF_OK;
}
