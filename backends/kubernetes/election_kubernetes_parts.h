/* backends/kubernetes/election_kubernetes_parts.h: what the files of this election share. All other code
 * includes backends/kubernetes/election_kubernetes.h.
 *
 * election_kubernetes.c decides what is due, tells the listener, and opens and closes.
 * election_kubernetes_calls.c asks the API server, and remembers what is known of the Lease.
 *
 * All of it runs on the loop's thread. Each event, an answer, a line of the watch or the timer,
 * changes the struct below and ends in hf_kube_election_step. So no function waits for another, and
 * none has to know what else is under way. */
#ifndef HF_BACKENDS_KUBERNETES_ELECTION_KUBERNETES_PARTS_H
#define HF_BACKENDS_KUBERNETES_ELECTION_KUBERNETES_PARTS_H

#include "backends/kubernetes/election_kubernetes.h"
#include "backends/kubernetes/kubernetes_access.h"
#include "backends/kubernetes/kubernetes_lease.h"
#include "loop/http_client.h"

#include <string.h>

enum {
    /* Largest answer, and largest event of the watch, that is read. */
    HF_KUBE_ANSWER_BYTES_MAX = 256 * 1024,
    HF_KUBE_URL_MAX = HF_KUBE_SERVER_MAX + 1024,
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
    uint64_t retry_period_ms;       /* between two renewals */
    uint64_t call_ms_max;           /* for one call: leaves time for two more before the deadline */
    char list_url[HF_KUBE_URL_MAX]; /* to create the Lease, and to watch it */
    char item_url[HF_KUBE_URL_MAX]; /* to read and to replace it */

    /* The candidate. The caller changes `stands`, and the rest follows in the next step. */
    bool stands;
    bool holds;        /* what the listener was told last */
    bool is_leaving;   /* resigned; the Lease may still name this process */
    bool is_closing;   /* the listener hears nothing any more; the Lease is still given up */
    bool is_finishing; /* its handles are being closed: callbacks leave everything as it is */
    char address[HF_LEASE_ADDRESS_MAX + 1];
    char identity[HF_KUBE_HOLDER_MAX + 1];      /* holderIdentity of this process */
    char leader_told[HF_LEASE_ADDRESS_MAX + 1]; /* to the listener; "": nobody leads */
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

/* ------------------------------------------------------------- election_kubernetes.c */

/* Runs after each event: starts what is due, and sets the timer for what comes next. */
void hf_kube_election_step(struct election *e);
/* The same on the next turn of the loop, since the port forbids callbacks within a call
 * (election/lease.h). */
void hf_kube_election_soon(struct election *e);

/* Ends the grant. The listener is told once for each grant, and never after close. */
void hf_kube_election_lost(struct election *e, enum hf_status status, const char *why);
/* A claim was confirmed, up to e->valid_until_ms. The listener is told of the first one. */
void hf_kube_election_granted(struct election *e);

/* ------------------------------------------------------- election_kubernetes_calls.c */

/* Starts the one call that may be under way. e->call stays CALL_NONE when there is no memory for
 * it; e->next_ms then says when to try again. */
void hf_kube_election_call(struct election *e, enum call call, uint64_t now);

/* Opens the watch when there is none, and gives up one that is silent. Returns when to come
 * back; UINT64_MAX: no time, the end of the watch wakes the election. */
uint64_t hf_kube_election_watch(struct election *e, uint64_t now);

/* The Lease may be claimed: its holder has given it up, is dead, or has not renewed it for its
 * duration. */
bool hf_kube_election_may_take(const struct election *e, uint64_t now);

#endif
