/* Every event ends in one function, election_step. It looks at what is known and
 * starts the one action that is due, so the order in which answers arrive does not matter:
 *
 *    the Lease is not known, or in doubt     read it
 *    this replica holds it                   renew it each retry period
 *    another replica holds it                watch it; where that is forbidden, read it at times
 *    it was given up, or its holder is dead  claim it
 *    it has not changed for its duration     read it once more, then claim it
 *
 * Everything runs on the loop's thread. One call is in flight at a time: a read, a claim or a
 * release. A watch runs beside it and reports changes by other replicas. Responses to calls are
 * authoritative, while a watch event may be stale. Therefore a holder gives way to a watch event
 * only after a call has confirmed it.
 *
 * What can fail:
 *
 *    - The answer to a claim is lost. The claim may have been applied, or may still be. The
 *      Lease is in doubt and grants nothing until it has been read again.
 *    - A conflict (409). The Lease is read again, the first time at once.
 *    - The API server is away. The lease ends by this process's own clock (lost) and is renewed
 *      when the server is back, unless another replica took it first. To avoid that, a candidate
 *      that could not see the Lease for some time leaves its holder a moment after the server is
 *      back.
 *    - The Lease is deleted by hand. Its holder makes it again at once; other replicas wait
 *      until it would have run out. */
#include "backends/kubernetes/election_kubernetes.h"

#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_access.h"
#include "backends/kubernetes/kubernetes_lease.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "base/config.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"
#include "loop/http_client.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* Largest answer, and largest event of the watch, that is read. */
    ANSWER_BYTES_MAX = 256 * 1024,
    URL_MAX = HF_KUBE_SERVER_MAX + 1024,
    /* Reserved at the start, so that a renewal needs no new buffer. */
    ANSWER_BYTES_USUAL = 8 * 1024,
    CLAIM_BYTES_MAX = 256 * 1024,
    LEAVE_MS_MAX = 3000, /* a resignation that takes longer is given up; the Lease then runs out */
    /* Longest wait of the timer. libuv's timers stand still while the machine sleeps, the clock
     * of the lease does not: a longer timer would tell the end of a lease too late. */
    TURN_MS_MAX = 1000,
    DEPOSE_TRIES = 2, /* so many conflicts show that a holder taken for dead still renews */
    RETRY_AFTER_S_MAX = 60,
    CONFLICT_MS = 20, /* first pause after repeated conflicts; doubles up to the retry period */
    /* timeoutSeconds of a watch. add_jitter() makes it up to twice that, so that the watches of all
     * replicas do not end together. */
    WATCH_S = 240,
    /* A watch that lived for so long is opened again without a growing pause. */
    WATCH_GOOD_MS = 10 * 1000,
    WATCH_STALL_MS = 180 * 1000, /* the server sends a bookmark each minute */
    WATCH_PAUSE_MS_MAX = 60 * 1000,
    WATCH_REFUSED_MS = 300 * 1000, /* after a 403: the right may have been granted meanwhile */
    TROUBLE_LOG_MS = 60 * 1000, /* one line of the log in that time while the API server is away */
};

/* CALL_RELEASE writes the Lease with an empty holder, so that a successor need not wait. */
enum call { CALL_NONE, CALL_READ, CALL_CLAIM, CALL_RELEASE };

/* One candidate, from hf_election_kubernetes_open until `closed` is called. Times are those of
 * hf_clock_now_ms, which goes on while the machine is suspended; 0 means "at once". */
struct election {
    struct hf_lease base;
    uv_timer_t timer;
    /* Of the election alone, so that a renewal never waits behind requests of other parts. */
    struct hf_http_client *client;
    /* Read again before each call when its token has changed on disk. */
    struct hf_kube_access access;
    char lease_namespace[HF_KUBE_NAMESPACE_MAX + 1];
    char lease_name[HF_KUBE_NAME_MAX + 1];
    char replica_name[HF_KUBE_REPLICA_MAX + 1];
    /* Random for each process: one that was restarted under the same name is another holder. */
    char incarnation[HF_KUBE_INCARNATION_SIZE + 1];
    /* Each is longer than the next. Others wait for the first one, counted from the last change
     * that they saw; the holder gives up after the second, counted from when it sent its last
     * renewal. The difference is what keeps two replicas from leading at once. */
    uint64_t lease_duration_ms;
    uint64_t renew_deadline_ms;
    uint64_t retry_period_ms; /* between two renewals */
    uint64_t call_ms_max;     /* for one call: leaves time for two more before the deadline */
    char list_url[URL_MAX];   /* to create the Lease, and to watch it */
    char item_url[URL_MAX];   /* to read and to replace it */

    /* The candidate. The caller changes `stands`, and the rest follows in the next step. */
    bool stands;
    bool holds;        /* what the listener was told last */
    bool is_leaving;   /* resigned; the Lease may still name this process */
    bool is_closing;   /* the listener hears nothing any more; the Lease is still given up */
    bool is_finishing; /* its handles are being closed: callbacks leave everything as it is */
    char address[HF_LEASE_ADDRESS_MAX + 1];
    char identity[HF_KUBE_HOLDER_MAX + 1];      /* holderIdentity of this process */
    char leader_told[HF_LEASE_ADDRESS_MAX + 1]; /* last reported; "": no leader */
    char leader_ip[HF_LEASE_IP_MAX + 1];        /* of leader_told */
    char own_ip[HF_LEASE_IP_MAX + 1];           /* $HOLDFAST_POD_IP, or "" */
    uint64_t valid_until_ms; /* last confirmed renewal: when it was sent + renew deadline */
    uint64_t leave_until_ms; /* a resignation that is not confirmed by then is given up */
    uint64_t claim_us;       /* renewTime of the last claim, microseconds since 1970 */

    /* The Lease as last seen. After a deletion only its version and transitions are kept, so
     * that older events of the watch are recognised. */
    struct hf_kube_lease seen;
    uint64_t free_at_ms;                  /* when it may be taken if it does not change before */
    bool is_checked;                      /* it was read again after free_at_ms */
    bool had_grace;                       /* its holder has had the moment that trouble_end gives */
    char deposed[HF_KUBE_HOLDER_MAX + 1]; /* holder whose process is known to be dead */
    unsigned depose_tries; /* conflicts that are left until it counts as alive after all */

    /* The one call under way, with everything that the HTTP client borrows until its end. */
    struct hf_http_request request;
    struct hf_http_field retry_after;
    char retry_after_text[16];
    struct hf_http_header headers[HF_KUBE_HEADERS_MAX];
    struct hf_buf body; /* of a claim; its room is reserved at the start */
    enum call call;
    uint64_t sent_ms;     /* a lease counts from here, since others may have seen the claim since */
    uint64_t next_ms;     /* no call before this time: a pause after a failure */
    uint64_t renew_at_ms; /* the holder: when the next renewal is due */
    uint64_t poll_at_ms;  /* other replicas, without a watch: when to read the Lease */
    bool must_read;       /* what is known may be wrong: read before anything else */
    bool is_in_doubt;     /* a claim whose outcome is not known */
    bool missed_event;    /* the watch told of a change by others while a claim was under way */
    unsigned conflicts;   /* in a row: each makes the pause before the next read longer */
    uint64_t conflict_ms;
    uint64_t trouble_ms;     /* since when calls fail; 0: they work */
    uint64_t trouble_log_ms; /* when the log was told of it last */
    struct hf_error trouble; /* the last failure, for the log and for the reason of a loss */

    /* The watch, which runs beside the calls. It only saves time: without the right to watch, the
     * Lease is read now and then. */
    struct hf_http_request watch;
    struct hf_http_header watch_headers[HF_KUBE_HEADERS_MAX];
    /* resourceVersion of the last bookmark; "": begin at that of `seen`. */
    char watch_version[HF_KUBE_VERSION_MAX + 1];
    /* The version that a call has seen and the watch has yet to report, by due_ms. A watch that
     * does not is dead, although its connection is open. "": none is expected. */
    char due_version[HF_KUBE_VERSION_MAX + 1];
    uint64_t due_ms;
    bool is_watching; /* the request of the watch is under way */
    bool sees;        /* the API server has accepted it */
    bool is_left;     /* canceled by this replica, as it resigned: no failure */
    bool is_refused;  /* a 403 was logged; it is not logged again */
    uint64_t watch_started_ms;
    uint64_t watch_next_ms;  /* none is opened before */
    uint64_t watch_pause_ms; /* doubles while watches end soon after their beginning */
};

/* The Lease names this process. That alone is no leadership: see holds and valid_until_ms. */
static inline bool is_ours(const struct election *e)
{
    return e->seen.object != NULL && strcmp(e->seen.holder, e->identity) == 0;
}

/* Returns ms, made longer by a random part of up to `percent` per cent, so that replicas do not
 * all call at one moment. */
static uint64_t add_jitter(uint64_t ms, unsigned percent)
{
    uint32_t random;

    hf_random_bytes(&random, sizeof random);
    return ms + ms * percent / 100 * (random >> 8) / (1 << 24);
}

static bool is_deposed(const struct election *e)
{
    return e->seen.object != NULL && e->deposed[0] != '\0' &&
           strcmp(e->seen.holder, e->deposed) == 0;
}

static void timer_cb(uv_timer_t *timer);
static void election_step(struct election *e);

/* Runs election_step on the next turn of the loop, since the port forbids callbacks within a call
 * (election/lease.h). */
static void election_step_soon(struct election *e)
{
    uv_timer_start(&e->timer, timer_cb, 0, 0);
}

/* ---------------------------------------------------------------- what the listener is told */

/* Ends the grant. The listener is notified once per grant, and never after close. */
static void grant_end(struct election *e, enum hf_status status, const char *why)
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
    const char *ip = address[0] != '\0' ? e->seen.ip : "";
    if (strcmp(address, e->leader_told) == 0 && strcmp(ip, e->leader_ip) == 0)
        return;
    snprintf(e->leader_ip, sizeof e->leader_ip, "%s", ip);
    memcpy(e->leader_told, address, sizeof address);
    e->base.listener.leader_changed(e->base.listener.arg, address);
}

static void tell_leader(struct election *e)
{
    tell_leader_as(e, e->holds);
}

/* A claim was confirmed, up to e->valid_until_ms. The listener is told of the first one. */
static void grant_begin(struct election *e)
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
    grant_end(e, HF_UNAVAILABLE, why.text);
}

/* ------------------------------------------------------------------------- what is known */

/* Remembers a Lease that a call or the watch has brought; moves `lease` and leaves it zeroed.
 *
 * After each change the Lease may not be taken for the duration that it states, by this
 * process's own clock. renewTime is not looked at: the clocks of two machines may differ. A new
 * holder ends this replica's grant at once. */
static void lease_seen(struct election *e, struct hf_kube_lease *lease, uint64_t now)
{
    bool is_new = e->seen.object == NULL || strcmp(lease->version, e->seen.version) != 0 ||
                  strcmp(lease->uid, e->seen.uid) != 0;
    uint64_t duration_ms = lease->duration_ms != 0 ? lease->duration_ms : e->lease_duration_ms;
    char why[HF_KUBE_HOLDER_MAX + 64];

    hf_kube_lease_release(&e->seen);
    e->seen = *lease;
    *lease = (struct hf_kube_lease){0};
    if (is_new) {
        e->free_at_ms = e->seen.holder[0] == '\0' ? now : now + duration_ms;
        e->is_checked = e->seen.holder[0] == '\0';
        e->had_grace = false;
        e->watch_version[0] = '\0';
    }
    if (!is_deposed(e))
        e->deposed[0] = '\0';
    if (e->stands && e->holds && !is_ours(e)) {
        if (e->seen.holder[0] == '\0')
            snprintf(why, sizeof why, "the lease was released by another client");
        else
            snprintf(why, sizeof why, "the lease was taken by %s", e->seen.holder);
        grant_end(e, HF_CONFLICT, why);
    }
}

/* The Lease does not exist. A replica may make a new one at once if it held the old one, if that
 * one was free, or if there never was one. Otherwise the holder may still lead: wait until
 * free_at_ms. */
static void lease_gone(struct election *e, const char *version, uint64_t now)
{
    char kept[HF_KUBE_VERSION_MAX + 1];
    int64_t transitions = e->seen.transitions;
    bool is_free = e->seen.version[0] == '\0' || is_ours(e) || is_deposed(e) ||
                   (e->seen.object != NULL && e->seen.holder[0] == '\0');

    if (is_free)
        e->free_at_ms = now;
    if (e->seen.object != NULL)
        hf_log_warn("election.lease_gone", "lease=%s/%s holder=%s", e->lease_namespace,
                    e->lease_name, hf_log_quote(e->seen.holder).text);
    snprintf(kept, sizeof kept, "%s", version);
    hf_kube_lease_release(&e->seen);
    memcpy(e->seen.version, kept, sizeof kept);
    e->seen.transitions = transitions;
    e->is_checked = is_free;
    e->had_grace = true;
    e->deposed[0] = '\0';
}

/* The Lease may be claimed: its holder has given it up, is dead, or has not renewed it for its
 * duration. */
static bool lease_may_take(const struct election *e, uint64_t now)
{
    if (is_deposed(e))
        return true;
    return now >= e->free_at_ms && e->is_checked;
}

/* ------------------------------------------------------------------------------- trouble */

/* Remembers since when the API server fails, without a line in the log. */
static void trouble_note(struct election *e, uint64_t now)
{
    if (e->trouble_ms != 0)
        return;
    e->trouble_ms = now;
    e->trouble_log_ms = 0;
    e->trouble.text[0] = '\0';
}

/* Remembers why the API server fails, and logs it at most once in TROUBLE_LOG_MS. */
static void trouble_begin(struct election *e, const struct hf_error *why, uint64_t now)
{
    trouble_note(e, now);
    e->trouble = *why;
    if (e->trouble_log_ms != 0 && now - e->trouble_log_ms < TROUBLE_LOG_MS)
        return;
    e->trouble_log_ms = now;
    hf_log_warn("election.unavailable", "lease=%s/%s for_ms=%" PRIu64 " error=%s",
                e->lease_namespace, e->lease_name, now - e->trouble_ms,
                hf_log_quote(why->text).text);
}

/* The API server answers again. */
static void trouble_end(struct election *e, uint64_t now)
{
    uint64_t grace_ms = 3 * e->retry_period_ms;

    if (e->trouble_ms == 0)
        return;
    if (e->trouble_log_ms != 0)
        hf_log_info("election.available", "lease=%s/%s after_ms=%" PRIu64, e->lease_namespace,
                    e->lease_name, now - e->trouble_ms);
    e->trouble_ms = 0;
    /* The holder could not renew the Lease either, and gets three retry periods to do so. Only
     * once for each version of the Lease: with a server that fails now and then, the Lease of a
     * dead holder would never become free. */
    if (!e->had_grace && !is_ours(e) && e->seen.object != NULL && e->seen.holder[0] != '\0' &&
        e->free_at_ms < now + grace_ms) {
        e->free_at_ms = now + grace_ms;
        e->is_checked = false;
        e->had_grace = true;
    }
}

/* Builds the error from the Status object in the body of a refusal, for the log. */
static void error_of_refusal(struct hf_error *out, const char *what,
                             const struct hf_http_request *request)
{
    const struct hf_buf *text = &request->response;
    json_auto_t *body =
        text->size != 0 ? json_loadb((char *)text->data, text->size, 0, NULL) : NULL;
    const char *message = hf_json_text(body, "message");

    hf_error_set(out, HF_UNAVAILABLE, "%s: HTTP %d%s%s%.300s", what, request->code,
                 request->code == 403
                     ? " (the Role needs get, create, update and watch permissions on leases)"
                     : "",
                 message[0] != '\0' ? ": " : "", message);
}

/* --------------------------------------------------------------------------------- calls */

static void call_done(struct hf_http_request *request, enum hf_status status);

/* Writes the Lease into e->body with this process as its holder, or "" for CALL_RELEASE. A release
 * states a duration of 1 s, as client-go does: the API server refuses 0. False: no memory. */
static bool claim_write(struct election *e, enum call call, uint64_t now)
{
    uint64_t us = hf_clock_wall_ms() * 1000;
    struct hf_error why;

    /* renewTime must differ from that of the last claim. The API server keeps the
     * resourceVersion of an object that a PUT leaves as it was, and other replicas would see no
     * renewal. */
    if (us <= e->claim_us && e->claim_us - us < 1000)
        us = e->claim_us + 1;
    e->claim_us = us;
    struct hf_kube_claim claim = {
        .lease_namespace = e->lease_namespace,
        .lease_name = e->lease_name,
        .holder = call == CALL_RELEASE ? "" : e->identity,
        .ip = e->own_ip,
        .duration_s = call == CALL_RELEASE ? 1 : (e->lease_duration_ms + 999) / 1000,
        .now_us = us,
    };
    enum hf_status status = hf_kube_lease_claim(&e->seen, &claim, &e->body);
    if (status == HF_OK)
        return true;
    hf_error_set(&why, status, "no memory to renew the lease");
    trouble_begin(e, &why, now);
    e->next_ms = now + e->retry_period_ms;
    return false;
}

/* Starts the one call that may be under way. e->call stays CALL_NONE when there is no memory for
 * it; e->next_ms then says when to try again. */
static void call_start(struct election *e, enum call call, uint64_t now)
{
    static const char *const methods[] = {
        [CALL_READ] = "GET", [CALL_CLAIM] = "PUT", [CALL_RELEASE] = "PUT"};
    /* A Lease that does not exist is created, another one replaced. */
    bool is_new = call != CALL_READ && e->seen.object == NULL;
    struct hf_buf response = e->request.response;
    struct hf_error err;

    if (call != CALL_READ && !claim_write(e, call, now))
        return;
    if (hf_kube_access_refresh(&e->access, false, now, &err))
        hf_log_info("election.token_read", "file=%s",
                    hf_log_quote(hf_kube_access_source(&e->access)).text);
    hf_buf_clear(&response);
    e->retry_after = (struct hf_http_field){.name = "Retry-After",
                                            .value = e->retry_after_text,
                                            .value_size = sizeof e->retry_after_text};
    e->request = (struct hf_http_request){
        .arg = e,
        .method = is_new ? "POST" : methods[call],
        .url = is_new ? e->list_url : e->item_url,
        .headers = e->headers,
        .header_count =
            hf_kube_access_headers(&e->access, "application/json", call != CALL_READ, e->headers),
        .body = call == CALL_READ ? (struct hf_bytes){0} : hf_buf_bytes(&e->body),
        .may_resend = call == CALL_READ,
        .connect_ms = e->call_ms_max,
        .total_ms = e->call_ms_max,
        .fields = &e->retry_after,
        .field_count = 1,
        .response = response,
    };
    e->call = call;
    e->sent_ms = now;
    e->missed_event = false;
    hf_http_start(e->client, &e->request, call_done);
}

/* Sets when to call again after a failure: a retry period after the failed call was *sent*, so
 * that a call that timed out does not cost another period. Candidates wait up to 2.2 periods,
 * the holder up to 1.2, so that the holder comes first. Retry-After is obeyed, up to a minute. */
static void retry_later(struct election *e, uint64_t now)
{
    uint64_t pause_ms = e->stands && is_ours(e) ? add_jitter(e->retry_period_ms, 20)
                                                : add_jitter(e->retry_period_ms, 120);
    char *end;

    if (!e->stands)
        pause_ms = e->retry_period_ms / 4;
    e->next_ms = e->sent_ms + pause_ms;
    if (e->next_ms < now + e->retry_period_ms / 10)
        e->next_ms = now + e->retry_period_ms / 10;
    if (e->request.code == 0 || !isdigit((unsigned char)e->retry_after_text[0]))
        return;
    uint64_t seconds = strtoull(e->retry_after_text, &end, 10);
    if (seconds > RETRY_AFTER_S_MAX)
        seconds = RETRY_AFTER_S_MAX;
    if (e->next_ms < now + seconds * 1000)
        e->next_ms = now + seconds * 1000;
}

/* 409: another replica wrote the Lease since it was read. Reads it again, at once after the
 * first conflict and after a growing pause when conflicts follow each other. */
static void call_conflict(struct election *e, uint64_t now)
{
    uint64_t pause_ms;

    if (now - e->conflict_ms > 5 * e->retry_period_ms)
        e->conflicts = 0;
    e->conflict_ms = now;
    pause_ms = e->conflicts == 0 ? 0 : add_jitter((uint64_t)CONFLICT_MS << e->conflicts, 100);
    if (e->conflicts < 16)
        e->conflicts++;
    e->must_read = true;
    e->next_ms = now + (pause_ms < e->retry_period_ms ? pause_ms : e->retry_period_ms);
    if (is_deposed(e) && --e->depose_tries == 0)
        e->deposed[0] = '\0'; /* the holder goes on renewing, so its process is alive */
}

/* Neither the Lease nor a conflict came back. Decides whether a claim may still be carried out,
 * when to call again, and whether a new token helps (401). */
static void call_failed(struct election *e, enum hf_status status, uint64_t now)
{
    const struct hf_http_request *request = &e->request;
    struct hf_error why, token_why = {0};

    if (status != HF_OK)
        why = request->error;
    else
        error_of_refusal(&why, request->method, request);
    if (e->call != CALL_READ) {
        /* After a 4xx, or when the request never reached the server, nothing was written. After
         * any other failure the claim may take effect later: the Lease is in doubt until it has
         * been read. */
        bool is_sure = status == HF_OK ? request->code >= 400 && request->code < 500
                                       : !request->may_have_arrived;
        e->is_in_doubt = e->is_in_doubt || !is_sure;
        e->must_read = e->must_read || !is_sure || request->code == 404;
    }
    retry_later(e, now);
    if (request->code == 401) {
        if (hf_kube_access_refresh(&e->access, true, now, &token_why)) {
            hf_log_info("election.token_read", "file=%s reason=\"the previous token was rejected\"",
                        hf_log_quote(hf_kube_access_source(&e->access)).text);
            e->next_ms = now;
            return;
        }
        if (token_why.text[0] != '\0')
            hf_error_wrap(&why, why.status, "%s", token_why.text);
    }
    trouble_begin(e, &why, now);
}

/* A read has brought the Lease, or lease is NULL: there is none (404). Ends every doubt. A read
 * that took a retry period or longer counts as trouble of the API server, and gives the holder
 * the grace of trouble_end. */
static void read_done(struct election *e, struct hf_kube_lease *lease, uint64_t now)
{
    if (now - e->sent_ms >= e->retry_period_ms)
        trouble_note(e, e->sent_ms);
    if (e->trouble_ms != 0 && e->trouble_log_ms != 0 && !e->is_refused) {
        e->watch_pause_ms = 0;
        e->watch_next_ms = now;
    }
    trouble_end(e, now);
    /* A working watch reports this version, too. If it has not done so in two retry periods,
     * watch_step opens a new one. */
    if (lease != NULL && e->sees && e->due_version[0] == '\0' && e->seen.version[0] != '\0' &&
        hf_kube_lease_is_later(lease, &e->seen)) {
        memcpy(e->due_version, lease->version, sizeof e->due_version);
        e->due_ms = now + 2 * e->retry_period_ms;
    }
    e->must_read = false;
    e->is_in_doubt = false;
    e->poll_at_ms = now + add_jitter(e->lease_duration_ms / 3, 20);
    if (lease != NULL)
        lease_seen(e, lease, now);
    else
        lease_gone(e, e->seen.version, now);
    if (now >= e->free_at_ms)
        e->is_checked = true;
    if (is_ours(e))
        e->renew_at_ms = now;
}

/* The API server has accepted a claim or a release, and answers with the Lease as it stands.
 *
 * The lease counts from when the claim was sent, not from its answer: others may have seen it
 * since then. A claim confirmed after the renew deadline grants nothing, and is renewed at once. */
static void claim_done(struct election *e, struct hf_kube_lease *lease, uint64_t now)
{
    bool was_ours = is_ours(e);

    trouble_end(e, now);
    e->conflicts = 0;
    e->is_in_doubt = false;
    e->must_read = e->missed_event;
    lease_seen(e, lease, now);
    if (e->call == CALL_RELEASE || !is_ours(e))
        return;
    if (!was_ours)
        hf_log_info("election.claimed", "lease=%s/%s holder=%s transitions=%" PRId64,
                    e->lease_namespace, e->lease_name, hf_log_quote(e->identity).text,
                    e->seen.transitions);
    e->renew_at_ms = e->sent_ms + e->retry_period_ms;
    if (e->stands && now < e->sent_ms + e->renew_deadline_ms) {
        e->valid_until_ms = e->sent_ms + e->renew_deadline_ms;
        grant_begin(e);
    }
}

/* Ends each call: 200 and 201 bring a Lease, 404 to a read means that there is none, 409 is a
 * conflict. */
static void call_done(struct hf_http_request *request, enum hf_status status)
{
    struct election *e = request->arg;
    uint64_t now = hf_clock_now_ms();
    struct hf_kube_lease lease = {0};
    bool is_good = status == HF_OK && (request->code == 200 || request->code == 201);
    struct hf_error err;

    if (e->is_finishing) {
        e->call = CALL_NONE;
        return;
    }
    if (is_good) {
        status = hf_kube_lease_parse(&lease, hf_buf_bytes(&request->response), &err);
        if (status != HF_OK) {
            request->error = err;
            request->may_have_arrived = true;
            is_good = false;
        }
    }
    if (is_good && e->call == CALL_READ)
        read_done(e, &lease, now);
    else if (is_good)
        claim_done(e, &lease, now);
    else if (status == HF_OK && request->code == 404 && e->call == CALL_READ)
        read_done(e, NULL, now);
    else if (status == HF_OK && request->code == 409)
        call_conflict(e, now);
    else
        call_failed(e, status, now);
    hf_kube_lease_release(&lease);
    e->call = CALL_NONE;
    election_step(e);
}

/* --------------------------------------------------------------------------------- watch */

/* ADDED, MODIFIED or DELETED. Events that are older than what a call has shown are dropped. */
static void watch_event(struct election *e, const char *type, struct hf_kube_lease *lease)
{
    uint64_t now = hf_clock_now_ms();
    bool is_deleted = strcmp(type, "DELETED") == 0;

    e->due_version[0] = '\0';
    if (e->seen.version[0] != '\0' && !hf_kube_lease_is_later(lease, &e->seen))
        return;
    if (e->call == CALL_CLAIM || e->call == CALL_RELEASE) {
        /* Usually the event is the echo of the claim under way. Any other is checked by a read
         * after the answer. */
        e->missed_event = e->missed_event || is_deleted || strcmp(lease->holder, e->identity) != 0;
    } else if (is_ours(e) && (is_deleted || strcmp(lease->holder, e->identity) != 0)) {
        e->must_read = true;
    } else if (is_deleted) {
        lease_gone(e, lease->version, now);
    } else {
        lease_seen(e, lease, now);
    }
}

/* One event of the watch: a line of JSON {type, object}. False ends the watch. */
static bool watch_line_cb(struct hf_http_request *request, struct hf_bytes line)
{
    struct election *e = request->arg;
    struct hf_error err;

    if (e->is_finishing)
        return false;
    json_auto_t *event = json_loadb((const char *)line.data, line.size, 0, NULL);
    const char *type = hf_json_text(event, "type");
    json_t *object = json_object_get(event, "object");
    const json_t *metadata = json_object_get(object, "metadata");
    const char *version = hf_json_text(metadata, "resourceVersion");
    struct hf_kube_lease lease = {0};
    bool goes_on = true;

    if (type[0] == '\0' || strcmp(type, "ERROR") == 0) {
        /* Usually 410 Gone: the resourceVersion is too old. Read the Lease again and watch from
         * there. */
        hf_log_debug("election.watch_error", "message=%s",
                     hf_log_quote(hf_json_text(object, "message")).text);
        e->must_read = true;
        e->watch_version[0] = '\0';
        goes_on = false;
    } else if (strcmp(type, "BOOKMARK") == 0) {
        if (version[0] != '\0' && strlen(version) < sizeof e->watch_version)
            snprintf(e->watch_version, sizeof e->watch_version, "%s", version);
    } else if (strcmp(hf_json_text(metadata, "name"), e->lease_name) == 0) {
        if (hf_kube_lease_take(&lease, object, &err) == HF_OK)
            watch_event(e, type, &lease);
        else
            e->must_read = true;
        hf_kube_lease_release(&lease);
    }
    election_step_soon(e);
    return goes_on;
}

static void watch_head_cb(struct hf_http_request *request)
{
    struct election *e = request->arg;

    if (request->code == 200) {
        e->sees = true;
        e->due_version[0] = '\0';
        e->is_refused = false;
        trouble_end(e, hf_clock_now_ms());
    }
}

/* The watch has ended. Sets when to open the next one:
 *
 *    canceled by a resignation      at once
 *    403, no right to watch         after WATCH_REFUSED_MS; until then the Lease is read at times
 *    it worked for WATCH_GOOD_MS    soon: API servers end watches in regular use
 *    anything else                  after a pause that doubles up to WATCH_PAUSE_MS_MAX */
static void watch_done(struct hf_http_request *request, enum hf_status status)
{
    struct election *e = request->arg;
    uint64_t now = hf_clock_now_ms();
    bool was_seeing = e->sees;
    struct hf_error why;

    e->is_watching = false;
    e->sees = false;
    e->due_version[0] = '\0';
    if (e->is_finishing)
        return;
    if (e->is_left) {
        e->is_left = false;
        e->watch_pause_ms = 0;
        e->watch_next_ms = now;
    } else if (!was_seeing && status == HF_OK && request->code == 403) {
        if (!e->is_refused) {
            error_of_refusal(&why, "GET with watch", request);
            hf_log_warn("election.watch_refused", "lease=%s/%s error=%s then=%s",
                        e->lease_namespace, e->lease_name, hf_log_quote(why.text).text,
                        "\"polling the lease instead\"");
        }
        e->is_refused = true;
        e->watch_next_ms = now + WATCH_REFUSED_MS;
    } else if (was_seeing && now - e->watch_started_ms >= WATCH_GOOD_MS) {
        e->watch_pause_ms = 0;
        e->watch_next_ms = now + add_jitter(e->retry_period_ms / 10, 500);
    } else {
        e->watch_pause_ms = e->watch_pause_ms == 0 ? e->retry_period_ms : 2 * e->watch_pause_ms;
        if (e->watch_pause_ms > WATCH_PAUSE_MS_MAX)
            e->watch_pause_ms = WATCH_PAUSE_MS_MAX;
        e->watch_next_ms = now + add_jitter(e->watch_pause_ms, 50);
    }
    if (status == HF_OK && request->code == 410) {
        e->watch_version[0] = '\0';
        e->must_read = true;
    }
    /* A broken watch may mean that the API server is away. A call soon shows whether it is. */
    if (status != HF_OK && status != HF_CANCELED) {
        trouble_note(e, now);
        if (e->poll_at_ms > now + e->retry_period_ms)
            e->poll_at_ms = now + add_jitter(e->retry_period_ms / 2, 100);
    }
    election_step(e);
}

/* Opens a watch of this one Lease, from the newest version that is known. Bookmarks (one a
 * minute) show that the connection is alive, and keep the version fresh. */
static void watch_start(struct election *e, uint64_t now)
{
    unsigned seconds = (unsigned)add_jitter(WATCH_S, 100);
    char url[URL_MAX];

    snprintf(url, sizeof url,
             "%s?watch=1&fieldSelector=metadata.name%%3D%s&resourceVersion=%s"
             "&allowWatchBookmarks=true&timeoutSeconds=%u",
             e->list_url, e->lease_name,
             e->watch_version[0] != '\0' ? e->watch_version : e->seen.version, seconds);
    struct hf_buf response = e->watch.response;
    hf_buf_clear(&response);
    e->watch = (struct hf_http_request){
        .arg = e,
        .method = "GET",
        .url = url,
        .headers = e->watch_headers,
        .header_count =
            hf_kube_access_headers(&e->access, "application/json", false, e->watch_headers),
        .connect_ms = e->call_ms_max,
        .total_ms = (seconds + 30) * 1000ull,
        .stall_ms = WATCH_STALL_MS,
        .on_head = watch_head_cb,
        .on_line = watch_line_cb,
        .line_max = ANSWER_BYTES_MAX,
        .response = response,
    };
    e->is_watching = true;
    e->watch_started_ms = now;
    hf_http_start(e->client, &e->watch, watch_done);
}

/* Opens the watch when there is none, and gives up one that is silent. Returns when to come
 * back; UINT64_MAX: no time, the end of the watch wakes the election. */
static uint64_t watch_step(struct election *e, uint64_t now)
{
    if (e->sees && e->due_version[0] != '\0') {
        if (now < e->due_ms)
            return e->due_ms;
        hf_log_warn("election.watch_silent", "lease=%s/%s", e->lease_namespace, e->lease_name);
        e->due_version[0] = '\0';
        e->sees = false;
        hf_http_cancel(&e->watch);
    }
    if (e->is_watching || !e->stands || e->seen.object == NULL || e->must_read)
        return UINT64_MAX;
    if (now < e->watch_next_ms)
        return e->watch_next_ms;
    watch_start(e, now);
    return UINT64_MAX;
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
    grant_end(e, HF_CANCELED, "resigned");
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
    call_start(e, e->is_in_doubt || e->must_read ? CALL_READ : CALL_RELEASE, now);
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
    else if (lease_may_take(e, now))
        due_ms = 0;
    else
        due_ms = e->sees || e->free_at_ms < e->poll_at_ms ? e->free_at_ms : e->poll_at_ms;
    if (due_ms < e->next_ms)
        due_ms = e->next_ms;
    if (now < due_ms)
        return due_ms;
    bool claims = !e->must_read && !e->is_in_doubt && (is_ours(e) || lease_may_take(e, now));
    call_start(e, claims ? CALL_CLAIM : CALL_READ, now);
    return e->call != CALL_NONE ? UINT64_MAX : e->next_ms;
}

static void client_closed_cb(void *arg);

/* Runs after each event: starts what is due, and sets the timer for what comes next.
 * Ends by closing the HTTP client, once the backend is to be closed and the resignation is over. */
static void election_step(struct election *e)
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
    watch_ms = watch_step(e, now);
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
    election_step(timer->data);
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
    election_step_soon(e);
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
    election_step_soon(e);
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
    election_step_soon(e);
}

static const char *kubernetes_leader_ip(const struct hf_lease *lease)
{
    return HF_CONTAINER_OF((uintptr_t)lease, struct election, base)->leader_ip;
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
    .leader_ip = kubernetes_leader_ip,
    .close = kubernetes_close,
};

/* --------------------------------------------------------------------------------- start */

/* Checks the names and builds the two URLs, which stay the same for the life of the backend. */
static enum hf_status names_take(struct election *e, const struct hf_config *config,
                                 struct hf_error *err)
{
    const char *name = config->kubernetes_lease;
    const char *ip = hf_text_or(getenv("HOLDFAST_POD_IP"), "");
    const char *space =
        hf_text_or(config->kubernetes_namespace, hf_text_or(e->access.lease_namespace, "default"));

    if (!hf_kube_is_namespace(space))
        return hf_error_set(err, HF_INVALID, "'%.100s' is not a valid namespace name", space);
    if (!hf_kube_is_name(name))
        return hf_error_set(err, HF_INVALID, "'%.100s' is not a valid Lease name", name);
    if (ip[0] != '\0' && !hf_kube_is_ip(ip))
        return hf_error_set(
            err, HF_INVALID,
            "$HOLDFAST_POD_IP: '%.100s' is not an IP address; set the variable from "
            "the pod's field status.podIP",
            ip);
    snprintf(e->own_ip, sizeof e->own_ip, "%s", ip);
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
                            "the renew deadline of %" PRIu64
                            " ms must be shorter than the lease duration of %" PRIu64 " ms",
                            renew_ms, lease_ms);
    if (renew_ms <= retry_ms * 6 / 5)
        return hf_error_set(err, HF_INVALID,
                            "1.2 times the retry period of %" PRIu64
                            " ms must be shorter than the renew deadline of %" PRIu64 " ms",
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
    /* Not an error, because replicas with this configuration must still start after an upgrade. */
    if (config->kubernetes_kubeconfig[0] == '\0' && config->kubernetes_context[0] != '\0')
        hf_log_warn(
            "election.context_ignored", "context=%s remedy=%s",
            hf_log_quote(config->kubernetes_context).text,
            "\"set election.kubernetes.kubeconfig, or remove election.kubernetes.context\"");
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
    hf_buf_init(&e->request.response, ANSWER_BYTES_MAX);
    hf_buf_init(&e->watch.response, ANSWER_BYTES_MAX);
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
