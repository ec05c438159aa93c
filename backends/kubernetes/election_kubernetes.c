/* Every event ends in one function, hf_kube_election_step. It looks at what is known and
 * starts the one action that is due, so the order in which answers arrive does not matter:
 *
 *    the Lease is not known, or in doubt     read it
 *    this replica holds it                   renew it each retry period
 *    another replica holds it                watch it; where that is forbidden, read it at times
 *    it was given up, or its holder is dead  claim it
 *    it has not changed for its duration     read it once more, then claim it
 *
 * How the API server is asked, and what its answers mean, is told in election_kubernetes_calls.c.
 *
 * What can fail:
 *
 *    - The answer to a claim is lost. The Lease is in doubt, is read again, and carries nothing
 *      until then.
 *    - A conflict (409). The Lease is read again, the first time at once.
 *    - The API server is away. The lease ends by this process's own clock (lost) and is renewed
 *      when the server is back, unless another replica took it first. To avoid that, a candidate
 *      that could not see the Lease for some time leaves its holder a moment after the server is
 *      back.
 *    - The Lease is deleted by hand. Its holder makes it again at once; other replicas wait
 *      until it would have run out. */
#include "backends/kubernetes/election_kubernetes_parts.h"

#include "backends/kubernetes/kubernetes_names.h"
#include "base/config.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    /* Reserved at the start, so that a renewal needs no new buffer. */
    ANSWER_BYTES_USUAL = 8 * 1024,
    CLAIM_BYTES_MAX = 256 * 1024,
    LEAVE_MS_MAX = 3000, /* a resignation that takes longer is given up; the Lease then runs out */
    /* Longest wait of the timer. libuv's timers stand still while the machine sleeps, the clock
     * of the lease does not: a longer timer would tell the end of a lease too late. */
    TURN_MS_MAX = 1000,
    DEPOSE_TRIES = 2, /* so many conflicts show that a holder taken for dead still renews */
};

static void timer_cb(uv_timer_t *timer);

void hf_kube_election_soon(struct election *e)
{
    uv_timer_start(&e->timer, timer_cb, 0, 0);
}

/* ---------------------------------------------------------------- what the listener is told */

void hf_kube_election_lost(struct election *e, enum hf_status status, const char *why)
{
    struct hf_error reason;

    e->valid_until_ms = 0;
    if (!e->holds)
        return;
    e->holds = false;
    hf_error_set(&reason, status, "election: %s", why);
    if (!e->is_closing)
        e->base.listener.lost(e->base.listener.arg, &reason);
}

static void tell_leader_as(struct election *e, bool leads)
{
    char address[HF_LEASE_ADDRESS_MAX + 1] = "";

    if (e->is_closing)
        return;
    /* A Lease that names this process while it does not lead was lost or is being given up. No
     * leader is told then, so that clients do not come here. */
    if (e->stands && e->seen.object != NULL && (leads || !is_ours(e)))
        hf_kube_holder_address(e->seen.holder, address, sizeof address);
    if (strcmp(address, e->leader_told) == 0)
        return;
    memcpy(e->leader_told, address, sizeof address);
    e->base.listener.leader_changed(e->base.listener.arg, address);
}

static void tell_leader(struct election *e)
{
    tell_leader_as(e, e->holds);
}

void hf_kube_election_granted(struct election *e)
{
    if (e->holds)
        return;
    tell_leader_as(e, true);
    if (!e->stands || e->is_closing) /* the callback above has resigned or closed */
        return;
    e->holds = true;
    e->base.listener.granted(e->base.listener.arg);
}

/* Ends the grant when no renewal was confirmed for the renew deadline. That is shorter than the
 * lease duration, so it happens before any other replica may take the Lease. */
static void grant_expire(struct election *e, uint64_t now)
{
    struct hf_error why;

    if (!e->stands || !e->holds || now < e->valid_until_ms)
        return;
    hf_error_set(&why, HF_UNAVAILABLE,
                 "no renewal of lease %s/%s was confirmed in %" PRIu64 " ms%s%.300s",
                 e->lease_namespace, e->lease_name, e->renew_deadline_ms,
                 e->trouble_ms != 0 ? ": " : "", e->trouble_ms != 0 ? e->trouble.text : "");
    hf_kube_election_lost(e, HF_UNAVAILABLE, why.text);
}

/* ----------------------------------------------------------------------------- decisions */

/* The resignation is over: the Lease is given up, or LEAVE_MS_MAX has passed and it will run
 * out. */
static void election_left(struct election *e)
{
    e->is_leaving = false;
    e->is_in_doubt = false;
    e->valid_until_ms = 0;
    if (e->is_watching && !e->is_finishing) {
        e->is_left = true;
        hf_http_cancel(&e->watch);
    }
}

/* A replica that has resigned: writes an empty holder into a Lease that names it, or may do so
 * after a lost answer. Stops trying after LEAVE_MS_MAX. Like lease_stand_for(), returns when to be
 * called again; UINT64_MAX: the end of a call does that. */
static uint64_t lease_give_up(struct election *e, uint64_t now)
{
    if (!e->is_leaving)
        return UINT64_MAX;
    hf_kube_election_lost(e, HF_CANCELED, "resigned");
    tell_leader(e);
    if (e->stands) /* the listener campaigned again within `lost` */
        return now;
    if (now >= e->leave_until_ms && e->call != CALL_NONE)
        hf_http_cancel(&e->request);
    if (e->call != CALL_NONE)
        return now >= e->leave_until_ms ? UINT64_MAX : e->leave_until_ms;
    if (now >= e->leave_until_ms || (!is_ours(e) && !e->is_in_doubt)) {
        election_left(e);
        return UINT64_MAX;
    }
    if (now < e->next_ms)
        return e->next_ms < e->leave_until_ms ? e->next_ms : e->leave_until_ms;
    hf_kube_election_call(e, e->is_in_doubt || e->must_read ? CALL_READ : CALL_RELEASE, now);
    return e->call != CALL_NONE ? e->leave_until_ms : e->next_ms;
}

/* A candidate or holder: starts the call that is due, after the table at the top of this file. */
static uint64_t lease_stand_for(struct election *e, uint64_t now)
{
    uint64_t due_ms;

    if (e->call != CALL_NONE)
        return UINT64_MAX;
    if (e->must_read || e->is_in_doubt)
        due_ms = 0;
    else if (is_ours(e))
        due_ms = e->renew_at_ms;
    else if (hf_kube_election_may_take(e, now))
        due_ms = 0;
    else
        due_ms = e->sees || e->free_at_ms < e->poll_at_ms ? e->free_at_ms : e->poll_at_ms;
    if (due_ms < e->next_ms)
        due_ms = e->next_ms;
    if (now < due_ms)
        return due_ms;
    bool claims =
        !e->must_read && !e->is_in_doubt && (is_ours(e) || hf_kube_election_may_take(e, now));
    hf_kube_election_call(e, claims ? CALL_CLAIM : CALL_READ, now);
    return e->call != CALL_NONE ? UINT64_MAX : e->next_ms;
}

static void client_closed_cb(void *arg);

/* Ends by closing the HTTP client, once the backend is to be closed and the resignation is over. */
void hf_kube_election_step(struct election *e)
{
    uint64_t now = hf_clock_now_ms();
    uint64_t due_ms, watch_ms;

    if (e->is_finishing)
        return;
    grant_expire(e, now);
    if (e->stands)
        tell_leader(e);
    /* The callbacks above may have resigned, so `stands` is read again. */
    due_ms = e->stands ? lease_stand_for(e, now) : lease_give_up(e, now);
    watch_ms = hf_kube_election_watch(e, now);
    if (watch_ms < due_ms)
        due_ms = watch_ms;
    if (e->holds && e->valid_until_ms < due_ms)
        due_ms = e->valid_until_ms;
    if (e->is_closing && !e->is_leaving) {
        e->is_finishing = true;
        uv_timer_stop(&e->timer);
        hf_http_client_close(e->client, client_closed_cb, e);
    } else if (due_ms != UINT64_MAX) {
        uint64_t wait_ms = due_ms > now ? due_ms - now : 0;
        uv_timer_start(&e->timer, timer_cb, wait_ms < TURN_MS_MAX ? wait_ms : TURN_MS_MAX, 0);
    } else if (!e->stands && !e->is_leaving) {
        uv_timer_stop(&e->timer);
    }
}

static void timer_cb(uv_timer_t *timer)
{
    hf_kube_election_step(timer->data);
}

/* ---------------------------------------------------------------------------------- port */

static void kubernetes_campaign(struct hf_lease *lease, const char *address)
{
    struct election *e = HF_CONTAINER_OF(lease, struct election, base);

    hf_assert(!e->stands);
    hf_assert(!e->holds);
    hf_assert(strlen(address) <= HF_LEASE_ADDRESS_MAX);
    snprintf(e->address, sizeof e->address, "%s", address);
    bool fits = hf_kube_holder_format(e->identity, sizeof e->identity, e->replica_name, e->address,
                                      e->incarnation);
    hf_assert(fits);
    e->stands = true;
    e->is_leaving = false;
    e->must_read = true;
    hf_kube_election_soon(e);
}

static uint64_t kubernetes_valid_until_ms(const struct hf_lease *lease)
{
    const struct election *e = HF_CONTAINER_OF((uintptr_t)lease, struct election, base);

    return e->stands && e->holds ? e->valid_until_ms : 0;
}

/* Resigns, for kubernetes_resign and kubernetes_close. After a resignation the listener
 * hears `lost` on the next turn; after close it hears nothing. */
static void leave_begin(struct election *e)
{
    e->stands = false;
    if (!e->is_leaving)
        e->leave_until_ms = hf_clock_now_ms() + LEAVE_MS_MAX;
    e->is_leaving = true;
    e->deposed[0] = '\0';
    e->next_ms = 0;
    hf_kube_election_soon(e);
}

static void kubernetes_resign(struct hf_lease *lease)
{
    struct election *e = HF_CONTAINER_OF(lease, struct election, base);

    if (e->stands)
        leave_begin(e);
}

/* The caller knows by a refused connection that the holder's process is dead. Only the holder
 * under this very address is meant; a holder that has changed meanwhile stays. */
static void kubernetes_depose(struct hf_lease *lease, const char *address)
{
    struct election *e = HF_CONTAINER_OF(lease, struct election, base);
    char holder[HF_LEASE_ADDRESS_MAX + 1];

    if (!e->stands || e->seen.object == NULL || is_ours(e))
        return;
    hf_kube_holder_address(e->seen.holder, holder, sizeof holder);
    if (holder[0] == '\0' || strcmp(holder, address) != 0)
        return;
    hf_log_info("election.deposing", "lease=%s/%s holder=%s", e->lease_namespace, e->lease_name,
                hf_log_quote(e->seen.holder).text);
    memcpy(e->deposed, e->seen.holder, sizeof e->deposed);
    e->depose_tries = DEPOSE_TRIES;
    hf_kube_election_soon(e);
}

static void election_free(struct election *e)
{
    hf_kube_lease_release(&e->seen);
    hf_kube_access_release(&e->access);
    hf_buf_release(&e->body);
    hf_http_request_release(&e->request);
    hf_http_request_release(&e->watch);
    hf_free(e);
}

static void timer_closed_cb(uv_handle_t *handle)
{
    struct election *e = handle->data;
    struct hf_closed closed = e->base.closed;

    election_free(e);
    hf_closed_tell(closed);
}

/* No call is under way any more. Next: the timer is closed, then the memory is freed. */
static void client_closed_cb(void *arg)
{
    struct election *e = arg;

    uv_close((uv_handle_t *)&e->timer, timer_closed_cb);
}

static void kubernetes_close(struct hf_lease *lease)
{
    struct election *e = HF_CONTAINER_OF(lease, struct election, base);

    e->is_closing = true;
    leave_begin(e);
}

static const struct hf_lease_ops kubernetes_ops = {
    .campaign = kubernetes_campaign,
    .valid_until_ms = kubernetes_valid_until_ms,
    .resign = kubernetes_resign,
    .depose = kubernetes_depose,
    .close = kubernetes_close,
};

/* --------------------------------------------------------------------------------- start */

/* Checks the names and builds the two URLs, which stay the same for the life of the backend. */
static enum hf_status names_take(struct election *e, const struct hf_config *config,
                                 struct hf_error *err)
{
    const char *name = config->kubernetes_lease;
    const char *space =
        hf_text_or(config->kubernetes_namespace, hf_text_or(e->access.lease_namespace, "default"));

    if (!hf_kube_is_namespace(space))
        return hf_error_set(err, HF_INVALID, "'%.100s' is not a valid namespace name", space);
    if (!hf_kube_is_name(name))
        return hf_error_set(err, HF_INVALID, "'%.100s' is not a valid Lease name", name);
    snprintf(e->lease_namespace, sizeof e->lease_namespace, "%s", space);
    snprintf(e->lease_name, sizeof e->lease_name, "%s", name);
    snprintf(e->replica_name, sizeof e->replica_name, "%s", config->replica_name);
    snprintf(e->list_url, sizeof e->list_url, "%s/apis/coordination.k8s.io/v1/namespaces/%s/leases",
             e->access.server, space);
    snprintf(e->item_url, sizeof e->item_url, "%s/%s", e->list_url, name);
    return HF_OK;
}

/* Checks lease duration > renew deadline > 1.2 x retry period, as client-go does. With other
 * relations a leader would lose its lease between two renewals. */
static enum hf_status times_take(struct election *e, const struct hf_config *config,
                                 struct hf_error *err)
{
    uint64_t lease_ms = config->kubernetes_lease_duration;
    uint64_t renew_ms = config->kubernetes_renew_deadline;
    uint64_t retry_ms = config->kubernetes_retry_period;

    if (renew_ms >= lease_ms)
        return hf_error_set(err, HF_INVALID,
                            "a renew deadline of %" PRIu64
                            " ms, which has to be shorter than the lease duration of %" PRIu64
                            " ms",
                            renew_ms, lease_ms);
    if (renew_ms <= retry_ms * 6 / 5)
        return hf_error_set(
            err, HF_INVALID,
            "a retry period of %" PRIu64
            " ms; 1.2 times it has to be shorter than the renew deadline of %" PRIu64 " ms",
            retry_ms, renew_ms);
    e->lease_duration_ms = lease_ms;
    e->renew_deadline_ms = renew_ms;
    e->retry_period_ms = retry_ms;
    e->call_ms_max = renew_ms / 3; /* a server that hangs leaves time for another try */
    return HF_OK;
}

static enum hf_status election_open(struct election *e, uv_loop_t *loop,
                                    const struct hf_config *config, struct hf_error *err)
{
    enum hf_status status;

    e->access.on_loop = true;
    if (config->kubernetes_kubeconfig[0] != '\0')
        status = hf_kube_access_from_file(&e->access, config->kubernetes_kubeconfig,
                                          config->kubernetes_context, err);
    else
        status = hf_kube_access_from_pod(&e->access, NULL, err);
    if (status == HF_OK)
        status = names_take(e, config, err);
    if (status == HF_OK)
        status = times_take(e, config, err);
    if (status != HF_OK)
        return status;
    hf_random_hex(e->incarnation, HF_KUBE_INCARNATION_SIZE / 2);
    hf_buf_init(&e->body, CLAIM_BYTES_MAX);
    hf_buf_init(&e->request.response, HF_KUBE_ANSWER_BYTES_MAX);
    hf_buf_init(&e->watch.response, HF_KUBE_ANSWER_BYTES_MAX);
    if (!hf_buf_reserve(&e->body, ANSWER_BYTES_USUAL) ||
        !hf_buf_reserve(&e->request.response, ANSWER_BYTES_USUAL))
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    struct hf_http_client_options client = hf_kube_access_client(&e->access);
    return hf_http_client_new(&e->client, loop, &client, err);
}

enum hf_status hf_election_kubernetes_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                           const struct hf_config *config,
                                           const struct hf_lease_listener *listener,
                                           struct hf_error *err)
{
    struct election *e = hf_calloc(1, sizeof *e);

    if (e == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "election: no memory");
    enum hf_status status = election_open(e, loop, config, err);
    if (status != HF_OK) {
        election_free(e);
        return hf_error_wrap(err, status, "election: kubernetes");
    }
    e->base.ops = &kubernetes_ops;
    e->base.listener = *listener;
    uv_timer_init(loop, &e->timer);
    e->timer.data = e;
    *out_lease = &e->base;
    return HF_OK;
}
