/* Decides when this replica takes over and when it gives up, from three inputs: the lease
 * (granted, lost), the replica (stepped down), and the leader's process (gone).
 *
 *   follows      lease granted            -> takes over, then leads
 *   takes over   lease lost               -> follows
 *   leads        lease lost               -> leads, with a proof by the storage each second
 *   leads        another replica's seal   -> follows; stands for election all the time
 *   leads        step-down asked for      -> gives the lease up, stands again after PAUSE_MS
 *
 * `holds` and `elected` are the two sides that `reconcile` brings together: what the election
 * says, and what the replica was told. They differ while a leader goes on without a lease.
 */
#include "daemon/candidate.h"

#include "base/closed.h"
#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"
#include "loop/process_monitor.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* PAUSE_MS: long enough for a standby to take a lease that was given up, on any backend.
 * Without any standby nobody leads for so long. */
enum { PROOF_PERIOD_MS = 1000, PAUSE_MS = 3000 };

/* For how long a successor is expected soon. An election that takes longer may never end, while the
 * former leader continues without a lease. A longer takeover must not starve health checks. */
enum { ELECTION_MS = 2000, TAKEOVER_MS = 10000 };

struct hf_candidate {
    struct hf_lease *lease;
    struct hf_replica *replica;
    bool probes;                /* election.proof-of-death */
    struct hf_monitor *monitor; /* of the leading replica; NULL: none */
    uv_timer_t proof_timer;     /* runs while the candidate stands */
    uv_timer_t reconcile_turn;  /* of 0 ms: outside of the journal's step */
    uv_timer_t pause;
    /* This replica's address, and the leader's as the election last showed it; "": none. */
    char address[HF_LEASE_ADDRESS_MAX + 1];
    char leader[HF_LEASE_ADDRESS_MAX + 1];
    char leader_ip[HF_LEASE_IP_MAX + 1];
    bool stands; /* from hf_candidate_start to hf_candidate_stop */
    bool holds;  /* the lease, as the backend has told */
    /* Whether holding the lease proves that no other replica leads. True when it was held as
     * the present reign began, or when the storage has shown since it was given back that no
     * other replica had taken over meanwhile. */
    bool lease_counts;
    /* Whether the proof that is under way was begun after the lease was granted. Only then
     * can it make lease_counts true. */
    bool proof_is_later;
    bool elected;               /* what the replica was last told */
    bool pauses;                /* has stepped down on request and does not stand yet */
    bool has_taken_own_place;   /* see leader_changed_cb */
    bool proving;               /* a proof is under way */
    uint64_t election_until_ms; /* the leader has gone, and no other is known yet */
    uint64_t takeover_until_ms;
    uint64_t proof_started_ms;
    uint64_t proof_ms; /* when the last good proof was begun; 0: none in this reign */
    struct hf_service_done proof_done;
    struct hf_submission proof; /* a barrier: HF_OK proves leadership */
    struct hf_closed closed;
    int handles; /* that have to be closed before the memory is freed */
};

/* False after hf_candidate_stop. The replica is closed before the lease, so a lease that is granted
 * in between finds no replica any more. */
static bool candidate_leads(const struct hf_candidate *c)
{
    return c->stands && hf_journal_state(hf_replica_journal(c->replica)) == HF_JOURNAL_LEADING;
}

/* Tells the replica what the election says. A replica that leads is not told that the lease
 * is lost, see daemon/candidate.h. Not to be called within a step of the journal, since it
 * takes one. */
static void replica_reconcile(struct hf_candidate *c)
{
    if (!c->stands || c->pauses)
        return;
    if (c->holds && !c->elected) {
        c->elected = true;
        c->takeover_until_ms = hf_clock_now_ms() + TAKEOVER_MS;
        hf_replica_elected(c->replica);
    } else if (!c->holds && c->elected && !candidate_leads(c)) {
        c->elected = false;
        hf_replica_unelected(c->replica);
    }
}

static void reconcile_turn_cb(uv_timer_t *timer)
{
    replica_reconcile(timer->data);
}

/* ------------------------------------------------------------ proofs by the storage */

/* The proof counts from its start: at that moment no other replica had sealed the log. */
static void proof_done(struct hf_service_done *done, struct hf_submission *submission)
{
    struct hf_candidate *c = HF_CONTAINER_OF(done, struct hf_candidate, proof_done);

    c->proving = false;
    if (submission->status != HF_OK)
        return;
    c->proof_ms = c->proof_started_ms;
    if (c->proof_is_later)
        c->lease_counts = true;
}

/* Asks the storage whether this replica still leads: a barrier comes back with HF_OK only
 * after the journal has looked at the log's next slot and found no seal there. */
static void proof_start(struct hf_candidate *c)
{
    if (c->proving || !candidate_leads(c))
        return;
    c->proving = true;
    c->proof_is_later = c->holds;
    c->proof_started_ms = hf_clock_now_ms();
    c->proof_done.done = proof_done;
    c->proof = (struct hf_submission){.answer = HF_OK, .arg = &c->proof_done};
    hf_replica_submit(c->replica, &c->proof);
}

/* Once a second while the candidate stands. Without a lease each time; with one only when it
 * is about to run out, so that sessions can be renewed without a gap. */
static void proof_timer_cb(uv_timer_t *timer)
{
    struct hf_candidate *c = timer->data;
    uint64_t now = hf_clock_now_ms();
    uint64_t valid_until = c->lease_counts ? hf_lease_valid_until_ms(c->lease) : 0;

    if (valid_until <= now || valid_until - now <= 2 * PROOF_PERIOD_MS)
        proof_start(c);
}

uint64_t hf_candidate_proof_ms(const struct hf_candidate *c, uint64_t now_ms)
{
    uint64_t valid_until = c->lease_counts ? hf_lease_valid_until_ms(c->lease) : 0;
    uint64_t leased_ms = valid_until < now_ms ? valid_until : now_ms;

    return leased_ms > c->proof_ms ? leased_ms : c->proof_ms;
}

/* -------------------------------------------------------------- the leader's process */

static void monitor_stop(struct hf_candidate *c)
{
    hf_monitor_close(c->monitor);
    c->monitor = NULL;
}

static void leader_verdict_cb(void *arg, enum hf_liveness verdict)
{
    struct hf_candidate *c = arg;

    if (verdict != HF_LIVENESS_DEAD)
        return;
    monitor_stop(c);
    if (!c->stands || c->holds || c->pauses)
        return;
    hf_log_warn("election.leader_dead", "address=%s proof=\"refuses connections\"", c->leader);
    c->election_until_ms = hf_clock_now_ms() + ELECTION_MS;
    hf_lease_depose(c->lease, c->leader);
}

/* Without memory or a usable address the lease decides alone. */
static void monitor_start(struct hf_candidate *c)
{
    struct hf_monitor_options options = {.name = c->leader, .arg = c, .verdict = leader_verdict_cb};
    struct hf_probe_target target;

    if (!c->probes || c->monitor != NULL || !hf_probe_target_of_replica(c->leader, &target))
        return;
    if (c->leader_ip[0] != '\0')
        snprintf(target.host, sizeof target.host, "%s", c->leader_ip);
    c->monitor = hf_monitor_new(c->pause.loop, &options);
    if (c->monitor == NULL)
        return;
    hf_monitor_target(c->monitor, &target);
    hf_detector_closed(hf_monitor_event(c->monitor), false, hf_clock_now_ms());
}

/* -------------------------------------------------------------------------- election */

/* The lease is held. A replica that leads already lost it earlier and went on; another one
 * may have led in between, so the lease proves nothing until the storage has been asked. */
static void granted_cb(void *arg)
{
    struct hf_candidate *c = arg;

    hf_log_info("election.granted", "address=%s", c->address);
    c->holds = true;
    c->lease_counts = !candidate_leads(c);
    c->proof_is_later = false;
    monitor_stop(c);
    replica_reconcile(c);
    if (!c->lease_counts)
        proof_start(c);
}

/* The pause after a requested step-down is over. */
static void pause_cb(uv_timer_t *timer)
{
    struct hf_candidate *c = timer->data;

    c->pauses = false;
    hf_lease_campaign(c->lease, c->address);
}

static void pause_start(struct hf_candidate *c)
{
    if (c->stands)
        uv_timer_start(&c->pause, pause_cb, PAUSE_MS, 0);
}

/* The pause begins when the lease is really gone, which lost_cb tells; without a lease it
 * begins at once. */
void hf_candidate_step_down(struct hf_candidate *c)
{
    if (!c->stands || c->pauses)
        return;
    c->pauses = true;
    c->elected = false;
    hf_replica_unelected(c->replica);
    bool held = c->holds;
    hf_lease_resign(c->lease);
    if (!held)
        pause_start(c); /* else lost_cb starts it */
}

/* The lease is gone: another replica has it, the backend does not answer, or it was given up. */
static void lost_cb(void *arg, const struct hf_error *reason)
{
    struct hf_candidate *c = arg;

    if (c->stands && candidate_leads(c))
        hf_log_warn("election.lost", "reason=%s then=%s", hf_log_quote(reason->text).text,
                    "\"continues to lead while the metadata store shows no other leader\"");
    else
        hf_log_info("election.lost", "reason=%s", hf_log_quote(reason->text).text);
    c->holds = false;
    c->lease_counts = false;
    if (c->pauses)
        pause_start(c);
    replica_reconcile(c);
}

static void leader_changed_cb(void *arg, const char *address)
{
    struct hf_candidate *c = arg;
    const char *ip = c->lease != NULL ? hf_lease_leader_ip(c->lease) : "";

    if (strcmp(address, c->leader) != 0 || strcmp(ip, c->leader_ip) != 0) {
        hf_log_info("election.leader", "address=%s", address[0] != '\0' ? address : "none");
        monitor_stop(c);
        bool is_other = address[0] != '\0' && strcmp(address, c->address) != 0;
        c->election_until_ms = is_other ? 0 : hf_clock_now_ms() + ELECTION_MS;
    }
    snprintf(c->leader, sizeof c->leader, "%s", address);
    snprintf(c->leader_ip, sizeof c->leader_ip, "%s", ip);
    if (!c->stands || c->holds || c->pauses)
        return;
    bool own = strcmp(address, c->address) == 0;
    /* This process listens at the address that the election shows, so the process that took
     * the lease there is dead: a restart need not wait for the old lease to run out. Once
     * only: two replicas that were given the same address by mistake would else depose each
     * other for ever. */
    if (own && !c->has_taken_own_place) {
        c->has_taken_own_place = true;
        hf_lease_depose(c->lease, address);
    }
    if (!own)
        monitor_start(c);
}

/* Called within a step of the journal, so the replica is told about the election in a later
 * turn. */
void hf_candidate_stepped_down(struct hf_candidate *c)
{
    c->proof_ms = 0;
    c->lease_counts = c->holds; /* the next reign begins with the lease, if it is held */
    if (c->stands)
        uv_timer_start(&c->reconcile_turn, reconcile_turn_cb, 0, 0);
}

/* The election may still name this replica after it has stepped down: clients must not be
 * sent back here. */
const char *hf_candidate_leader(const struct hf_candidate *c)
{
    return c->leader[0] != '\0' && strcmp(c->leader, c->address) != 0 ? c->leader : NULL;
}

const char *hf_candidate_ip_of(const struct hf_candidate *c, const char *leader)
{
    return strcmp(c->leader, leader) == 0 && c->leader_ip[0] != '\0' ? c->leader_ip : NULL;
}

enum hf_succession hf_candidate_succession(const struct hf_candidate *c)
{
    if (!c->stands)
        return HF_SUCCESSION_NONE;
    enum hf_journal_state state = hf_journal_state(hf_replica_journal(c->replica));
    uint64_t now = hf_clock_now_ms();
    if (state >= HF_JOURNAL_LISTING && state <= HF_JOURNAL_OPENING)
        return now < c->takeover_until_ms ? HF_SUCCESSION_SOON : HF_SUCCESSION_LATE;
    return state == HF_JOURNAL_FOLLOWER && !c->elected && now < c->election_until_ms
               ? HF_SUCCESSION_SOON
               : HF_SUCCESSION_NONE;
}

bool hf_candidate_holds_lease(const struct hf_candidate *c)
{
    return c->holds;
}

/* --------------------------------------------------------------------- start and end */

struct hf_candidate *hf_candidate_new(uv_loop_t *loop, bool proof_of_death)
{
    struct hf_candidate *c = hf_calloc(1, sizeof *c);

    if (c == NULL)
        return NULL;
    c->probes = proof_of_death;
    uv_timer_init(loop, &c->proof_timer);
    uv_timer_init(loop, &c->reconcile_turn);
    uv_timer_init(loop, &c->pause);
    c->proof_timer.data = c;
    c->reconcile_turn.data = c;
    c->pause.data = c;
    return c;
}

struct hf_lease_listener hf_candidate_listener(struct hf_candidate *c)
{
    return (struct hf_lease_listener){
        .arg = c, .granted = granted_cb, .lost = lost_cb, .leader_changed = leader_changed_cb};
}

void hf_candidate_start(struct hf_candidate *c, struct hf_lease *lease, struct hf_replica *replica,
                        const char *address)
{
    c->lease = lease;
    c->replica = replica;
    snprintf(c->address, sizeof c->address, "%s", address);
    c->stands = true;
    uv_timer_start(&c->proof_timer, proof_timer_cb, PROOF_PERIOD_MS, PROOF_PERIOD_MS);
    hf_lease_campaign(lease, c->address);
}

void hf_candidate_stop(struct hf_candidate *c)
{
    c->stands = false;
    uv_timer_stop(&c->proof_timer);
    uv_timer_stop(&c->reconcile_turn);
    uv_timer_stop(&c->pause);
    monitor_stop(c);
}

/* The struct holds the timers' memory, so the last handle that is closed frees it. */
static void part_closed(void *arg)
{
    struct hf_candidate *c = arg;

    if (--c->handles == 0)
        hf_closed_free(c, c->closed);
}

static void timer_closed_cb(uv_handle_t *handle)
{
    part_closed(handle->data);
}

/* Three timers, and the lease when it was opened. The monitor frees itself. */
void hf_candidate_close(struct hf_candidate *c, void (*closed)(void *arg), void *arg)
{
    hf_candidate_stop(c);
    c->closed = (struct hf_closed){closed, arg};
    c->handles = 3 + (c->lease != NULL);
    uv_close((uv_handle_t *)&c->proof_timer, timer_closed_cb);
    uv_close((uv_handle_t *)&c->reconcile_turn, timer_closed_cb);
    uv_close((uv_handle_t *)&c->pause, timer_closed_cb);
    if (c->lease != NULL)
        hf_lease_close(c->lease, part_closed, c);
}
