#include "election/detector.h"

#include "base/assert.h"
#include "base/mutant.h"

#include <string.h>

enum {
    /* A firewall that reloads its rules can refuse connections for several milliseconds. */
    EVIDENCE_NEEDED = 3,
    EVIDENCE_PAUSE_MS = 10,
    /* Pauses between probes double: up to PAUSE_MS while the process is in doubt, and from there
     * up to HF_DETECTOR_RECHECK_MS while it is connected. */
    PAUSE_MIN_MS = 5,
    PAUSE_MS = 1000,
    /* A replica that takes over probes all leaders of a fleet, most of which soon reconnect. */
    INHERITED_PAUSE_MS = 4000,
    /* Steps are at most this far apart while the grace runs, so that a stall is noticed. */
    TICK_MS = 250,
    /* A request can arrive this long after its sender has died. */
    IN_FLIGHT_MS = 1000,
    /* While their probes fail, JobManagers probe and report at this interval (PeerWatch.java). */
    PEER_PERIOD_MS = 200,
    /* A report that follows the previous one by more than this may have been delayed. */
    REPORT_LATE_MS = PEER_PERIOD_MS + 50,
    /* A report that follows a late one sooner cannot be from a new probe. After a pause, a standby sends
     * its queued report, and then the result of the probe that the pause has interrupted. */
    REPORT_BURST_MS = PEER_PERIOD_MS - 50,
    /* Failed probes before a port is reported as unreachable: one for each candidate address. */
    MISSES_TO_REPORT = 2,
};

static const char *const words[] = {
    [HF_PROBE_NONE] = "none",         [HF_PROBE_REPLIED] = "replied",
    [HF_PROBE_ACCEPTED] = "accepted", [HF_PROBE_CLOSED] = "closed",
    [HF_PROBE_REFUSED] = "refused",   [HF_PROBE_UNREACHABLE] = "unreachable",
};

const char *hf_probe_result_word(enum hf_probe_result result)
{
    return words[result];
}

enum hf_probe_result hf_probe_result_of(const char *word)
{
    for (size_t i = 0; i < HF_COUNT_OF(words); i++) {
        if (strcmp(word, words[i]) == 0)
            return (enum hf_probe_result)i;
    }
    return HF_PROBE_NONE;
}

/* ------------------------------------------------------------------------- one observer */

static bool is_present(enum hf_probe_result result)
{
    return result == HF_PROBE_REPLIED ||
           (result == HF_PROBE_ACCEPTED && !HF_MUTANT(silence_is_absence));
}

static bool indicates_death(const struct hf_probe_history *history, enum hf_probe_result result)
{
    if (result == HF_PROBE_REFUSED)
        return (history->best != HF_PROBE_NONE || HF_MUTANT(refusal_without_baseline)) &&
               !HF_MUTANT(refusal_ignored);
    if (result == HF_PROBE_CLOSED)
        return (history->best == HF_PROBE_REPLIED || HF_MUTANT(proxy_close_without_baseline)) &&
               !HF_MUTANT(proxy_close_ignored);
    return result == HF_PROBE_UNREACHABLE && HF_MUTANT(unreachable_is_death);
}

/* A port may close while the process is still connected, as in an orderly shutdown. So results
 * are evidence only once the connection has ended. */
static void history_add(struct hf_probe_history *history, enum hf_probe_result result,
                        bool is_closed, uint64_t now_ms)
{
    history->last = result;
    bool counts = is_closed || HF_MUTANT(evidence_while_connected);
    history->evidence = counts && indicates_death(history, result) ? history->evidence + 1 : 0;
    if (is_present(result)) {
        history->misses = 0;
        if (history->best != HF_PROBE_REPLIED)
            history->best = result;
    } else if (history->misses++ == 0) {
        history->missed_since_ms = now_ms;
    }
    if (history->best != HF_PROBE_NONE && result != HF_PROBE_UNREACHABLE)
        history->answered_ms = now_ms;
}

/* The process is known to be alive. If the probe has been failing, the probe is at fault. */
static void history_refute(struct hf_probe_history *history, uint64_t now_ms)
{
    if (history->misses == 0 || now_ms < history->missed_since_ms + IN_FLIGHT_MS ||
        HF_MUTANT(stale_baseline_kept))
        return;
    history->best = HF_PROBE_NONE;
    history->evidence = 0;
}

/* -------------------------------------------------------------------------------- events */

static void probe_now(struct hf_detector *d, uint64_t now_ms)
{
    d->probe_at_ms = now_ms;
    d->pause_ms = 0;
}

static void quiet_restart(struct hf_detector *d, uint64_t now_ms)
{
    d->quiet_since_ms = now_ms;
    d->has_successor = false;
}

void hf_detector_target(struct hf_detector *d, uint64_t now_ms)
{
    d->can_probe = true;
    d->own = (struct hf_probe_history){0};
    d->has_inherited_baseline = false;
    probe_now(d, now_ms);
}

static enum hf_probe_result baseline_of(unsigned stored)
{
    return stored == HF_PROBE_REPLIED || stored == HF_PROBE_ACCEPTED ? (enum hf_probe_result)stored
                                                                     : HF_PROBE_NONE;
}

void hf_detector_inherited(struct hf_detector *d, const struct hf_probe_record *record,
                           bool is_closed, uint64_t now_ms)
{
    d->own.best = d->can_probe ? baseline_of(record->own) : HF_PROBE_NONE;
    d->standby.best = baseline_of(record->standby_result);
    d->lost_node_ms = record->lost_node_ms;
    d->is_inherited = true;
    d->has_inherited_baseline = d->own.best != HF_PROBE_NONE;
    d->trusted_at_ms = now_ms + HF_DETECTOR_INHERITED_MS;
    d->is_closed = is_closed;
    d->heard_ms = now_ms;
    quiet_restart(d, now_ms);
}

void hf_detector_postpone(struct hf_detector *d, uint64_t until_ms)
{
    if (d->probe_at_ms < until_ms)
        d->probe_at_ms = until_ms;
    if (d->trusted_at_ms < until_ms)
        d->trusted_at_ms = until_ms;
}

void hf_detector_displaced(struct hf_detector *d, enum hf_displacement by)
{
    if (d->own.best != HF_PROBE_NONE && by > d->displaced)
        d->displaced = by;
}

void hf_detector_heard(struct hf_detector *d, uint64_t now_ms)
{
    d->is_inherited = false;
    d->displaced = HF_DISPLACED_NO;
    if (d->has_inherited_baseline)
        hf_detector_target(d, now_ms);
    if (!HF_MUTANT(requests_are_no_sign_of_life)) {
        d->heard_ms = now_ms;
        quiet_restart(d, now_ms);
    }
    /* In a one-way outage of this daemon a request can arrive although the probe is intact. */
    if (!d->is_closed || d->own.last != HF_PROBE_UNREACHABLE || HF_MUTANT(outage_erases_baseline))
        history_refute(&d->own, now_ms);
    /* In a one-way partition requests still arrive from a leader that is about to step down. */
    if (d->standby.last != HF_PROBE_UNREACHABLE)
        history_refute(&d->standby, now_ms);
}

void hf_detector_connected(struct hf_detector *d, uint64_t now_ms)
{
    hf_detector_heard(d, now_ms);
    if (!HF_MUTANT(grace_outlives_attach))
        d->is_closed = false;
    d->own.evidence = 0;
    d->standby.evidence = 0;
    if (d->own.best == HF_PROBE_NONE || d->own.misses > 0)
        probe_now(d, now_ms);
}

void hf_detector_closed(struct hf_detector *d, bool by_peer, uint64_t now_ms)
{
    d->is_closed = true;
    d->is_closed_by_peer = by_peer;
    d->own.last = HF_PROBE_NONE;
    d->own.evidence = 0;
    quiet_restart(d, now_ms);
    probe_now(d, now_ms);
}

static bool is_suspected(const struct hf_detector *d, uint64_t now_ms)
{
    return d->suspected_ms != 0 && (now_ms <= d->suspected_last_ms + HF_DETECTOR_REPORT_GAP_MS ||
                                    HF_MUTANT(report_gaps_ignored));
}

static uint64_t doubled(uint64_t pause_ms, uint64_t min_ms, uint64_t max_ms)
{
    return 2 * pause_ms < min_ms ? min_ms : 2 * pause_ms > max_ms ? max_ms : 2 * pause_ms;
}

void hf_detector_probed(struct hf_detector *d, enum hf_probe_result result, uint64_t now_ms)
{
    bool was_working = d->own.best != HF_PROBE_NONE && d->own.misses == 0;

    if (result != HF_PROBE_NONE)
        history_add(&d->own, result, d->is_closed, now_ms);
    if (is_present(result))
        d->has_inherited_baseline = false;
    if (is_present(result) && d->displaced == HF_DISPLACED_NO && !HF_MUTANT(grace_despite_probe))
        quiet_restart(d, now_ms);
    /* The evidence is kept until it counts, because a deleted pod's address soon stops refusing. */
    if (d->has_inherited_baseline && d->own.evidence >= EVIDENCE_NEEDED)
        return;
    if (d->own.evidence > 0 && result != HF_PROBE_NONE)
        d->pause_ms = EVIDENCE_PAUSE_MS;
    else if (d->is_inherited && !is_suspected(d, now_ms))
        d->pause_ms = doubled(d->pause_ms, PAUSE_MS, INHERITED_PAUSE_MS);
    else if (d->is_closed || is_suspected(d, now_ms))
        d->pause_ms = doubled(d->pause_ms, PAUSE_MIN_MS, PAUSE_MS);
    else if (result == HF_PROBE_REPLIED)
        d->pause_ms = HF_DETECTOR_RECHECK_MS;
    else if (was_working && !is_present(result))
        d->pause_ms = PAUSE_MS;
    else
        d->pause_ms = doubled(d->pause_ms, PAUSE_MS, HF_DETECTOR_RECHECK_MS);
    d->probe_at_ms = now_ms + d->pause_ms;
}

void hf_detector_standby_changed(struct hf_detector *d)
{
    d->standby = (struct hf_probe_history){0};
    d->lost_node_ms = 0;
    d->suspected_ms = 0;
}

void hf_detector_armed(struct hf_detector *d, uint64_t lost_node_ms)
{
    d->lost_node_ms = lost_node_ms;
}

static bool grace_runs(const struct hf_detector *d)
{
    return d->is_closed && (d->is_closed_by_peer || d->displaced != HF_DISPLACED_NO) &&
           (d->grace_ms > 0 || HF_MUTANT(grace_for_all));
}

/* Contact with another JobManager shows that this daemon is not cut off at this moment. It says
 * nothing about an earlier probe or a later outage, so it counts only once the grace is over, and
 * the probe is repeated. */
static void successor_heard(struct hf_detector *d, uint64_t now_ms)
{
    if (!grace_runs(d) || d->has_successor ||
        (now_ms < d->quiet_since_ms + d->grace_ms && !HF_MUTANT(early_contact_counts)))
        return;
    d->has_successor = true;
    if (HF_MUTANT(old_probe_counts))
        return;
    d->own.last = HF_PROBE_NONE;
    probe_now(d, now_ms);
}

void hf_detector_reported(struct hf_detector *d, enum hf_probe_result result, uint64_t now_ms)
{
    successor_heard(d, now_ms);
    if (result == HF_PROBE_NONE)
        return;
    history_add(&d->standby, result, d->is_closed, now_ms);
    if (result != HF_PROBE_UNREACHABLE && !HF_MUTANT(lost_without_standby)) {
        d->suspected_ms = 0;
        return;
    }
    if (!is_suspected(d, now_ms)) {
        d->suspected_ms = now_ms;
        probe_now(d, now_ms);
    }
    /* Reports are sent one at a time, so even a delayed one is newer than the previous arrival. */
    bool is_late = now_ms > d->suspected_last_ms + REPORT_LATE_MS && !HF_MUTANT(late_report_counts);
    if (is_late) {
        /* The first report may be from an earlier cut, whose end was never reported. */
        if (d->confirmed_ms < d->suspected_ms && d->suspected_ms <= d->suspected_last_ms)
            d->suspected_ms = d->suspected_last_ms = now_ms;
        d->confirmed_ms = d->suspected_last_ms;
        d->fresh_at_ms = now_ms + REPORT_BURST_MS;
    } else if (now_ms >= d->fresh_at_ms) {
        d->confirmed_ms = now_ms;
    }
    d->suspected_last_ms = now_ms;
}

/* ------------------------------------------------------------------------------ verdicts */

static bool is_dead(const struct hf_detector *d, uint64_t now_ms)
{
    unsigned needed = HF_MUTANT(one_refusal_is_proof) ? 1 : EVIDENCE_NEEDED;
    bool trusts_own =
        !d->has_inherited_baseline || (now_ms >= d->trusted_at_ms && !is_present(d->standby.last));

    return (d->own.evidence >= needed && trusts_own) ||
           (d->is_closed && d->displaced == HF_DISPLACED_BY_SAME_CLUSTER) ||
           (d->standby.evidence >= needed && !HF_MUTANT(standby_proof_ignored)) ||
           (d->is_closed && d->is_closed_by_peer && HF_MUTANT(close_is_proof));
}

/* Measured up to the standby's latest report, not up to the present: the report that decides comes
 * from a probe that started after the leader's last chance to keep its leadership. Reports cannot
 * arrive while this daemon is stalled or cut off, so neither can produce this verdict. */
static bool is_lost(const struct hf_detector *d, uint64_t now_ms)
{
    /* The leader can step down only at the end of a probe. */
    uint64_t periods = (d->lost_node_ms + PEER_PERIOD_MS - 1) / PEER_PERIOD_MS;
    uint64_t wait_ms = periods * PEER_PERIOD_MS + HF_DETECTOR_LOST_MARGIN_MS;
    uint64_t until_ms = d->confirmed_ms;

    if (d->is_inherited)
        wait_ms += HF_DETECTOR_INHERITED_MARGIN_MS;
    if (HF_MUTANT(lost_before_step_down))
        wait_ms = d->lost_node_ms / 2;
    if (HF_MUTANT(lost_without_arming) && d->lost_node_ms == 0)
        wait_ms = 5000 + HF_DETECTOR_LOST_MARGIN_MS;
    else if (d->lost_node_ms == 0 || HF_MUTANT(lost_node_ignored))
        return false;
    if (!is_suspected(d, now_ms) || d->standby.best == HF_PROBE_NONE ||
        d->suspected_ms + wait_ms > until_ms || d->heard_ms + wait_ms > until_ms)
        return false;
    return HF_MUTANT(lost_despite_own_probe) ||
           (!is_present(d->own.last) && d->own.answered_ms + d->lost_node_ms <= until_ms);
}

/* A host that answered earlier and is unreachable now may mean that this daemon is cut off. Contact
 * with another JobManager of the cluster rules that out. */
static bool is_abandoned(const struct hf_detector *d, uint64_t now_ms)
{
    if (!grace_runs(d) || HF_MUTANT(grace_never_ends))
        return false;
    if (d->displaced != HF_DISPLACED_NO)
        return now_ms >= d->quiet_since_ms + d->grace_ms;
    if ((is_present(d->own.last) || is_present(d->standby.last)) && !HF_MUTANT(grace_despite_probe))
        return false;
    if (d->own.best != HF_PROBE_NONE &&
        (d->own.last == HF_PROBE_NONE || (!d->has_successor && !HF_MUTANT(cut_off_daemon_judges))))
        return false;
    return now_ms >= d->quiet_since_ms + d->grace_ms;
}

static enum hf_liveness verdict_of(const struct hf_detector *d, uint64_t now_ms)
{
    if (is_dead(d, now_ms))
        return HF_LIVENESS_DEAD;
    if (is_lost(d, now_ms))
        return HF_LIVENESS_LOST;
    if (is_abandoned(d, now_ms))
        return HF_LIVENESS_ABANDONED;
    if (!d->is_closed || d->own.last == HF_PROBE_REPLIED)
        return HF_LIVENESS_ALIVE;
    if (d->own.last == HF_PROBE_ACCEPTED)
        return HF_LIVENESS_SILENT;
    if (d->own.last == HF_PROBE_UNREACHABLE && d->own.best != HF_PROBE_NONE)
        return HF_LIVENESS_UNREACHABLE;
    return HF_LIVENESS_UNKNOWN;
}

struct hf_detector_step hf_detector_step(struct hf_detector *d, uint64_t now_ms)
{
    struct hf_detector_step step = {.verdict = d->final_verdict, .next_ms = UINT64_MAX};

    if (hf_liveness_is_final(step.verdict))
        return step;
    /* The client's requests may be waiting unread, so the time of a stall does not count. */
    if (d->step_at_ms != 0 && now_ms > d->step_at_ms + HF_DETECTOR_STALL_MS &&
        !HF_MUTANT(stall_ignored))
        quiet_restart(d, now_ms);
    step.verdict = verdict_of(d, now_ms);
    if (hf_liveness_is_final(step.verdict)) {
        d->final_verdict = step.verdict;
        return step;
    }
    step.probe = d->can_probe && d->probe_at_ms <= now_ms;
    if (step.probe)
        d->probe_at_ms = UINT64_MAX;
    if (d->can_probe)
        step.next_ms = d->probe_at_ms;
    if (d->has_inherited_baseline && now_ms < d->trusted_at_ms && d->trusted_at_ms < step.next_ms)
        step.next_ms = d->trusted_at_ms;
    if (grace_runs(d)) {
        uint64_t end_ms = d->quiet_since_ms + d->grace_ms;
        uint64_t tick_ms = end_ms > now_ms && end_ms < now_ms + TICK_MS ? end_ms : now_ms + TICK_MS;
        step.next_ms = tick_ms < step.next_ms ? tick_ms : step.next_ms;
    }
    d->step_at_ms = step.next_ms != UINT64_MAX ? step.next_ms : 0;
    return step;
}

enum hf_probe_reach hf_detector_reach(const struct hf_detector *d)
{
    if (d->own.best != HF_PROBE_NONE)
        return HF_REACH_YES;
    return d->own.misses >= MISSES_TO_REPORT ? HF_REACH_NO : HF_REACH_UNKNOWN;
}
