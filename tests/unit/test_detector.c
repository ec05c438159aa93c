/* One case for each rule of election/detector.h. tests/sim/detection.c combines the faults. */
#include "tests/lib/hf_test.h"

#include "election/detector.h"

enum { START_MS = 1000, GRACE_MS = 10000, LOST_MS = 5000, REPORT_MS = 200, LONG_MS = 25000 };

/* A detector whose probes find `port` at once. */
struct bench {
    struct hf_detector detector;
    enum hf_probe_result port;
    uint64_t now_ms;
};

static enum hf_liveness run(struct bench *b, uint64_t for_ms)
{
    uint64_t end_ms = b->now_ms + for_ms;

    for (;;) {
        struct hf_detector_step step = hf_detector_step(&b->detector, b->now_ms);
        if (step.probe)
            hf_detector_probed(&b->detector, b->port, b->now_ms);
        else if (b->now_ms == end_ms)
            return step.verdict;
        else
            b->now_ms = step.next_ms < end_ms ? step.next_ms : end_ms;
    }
}

static struct bench connected(enum hf_probe_result port, uint64_t grace_ms)
{
    struct bench b = {.detector.grace_ms = grace_ms, .port = port, .now_ms = START_MS};

    hf_detector_target(&b.detector, b.now_ms);
    hf_detector_connected(&b.detector, b.now_ms);
    cr_assert_eq(run(&b, 0), HF_LIVENESS_ALIVE);
    return b;
}

/* The probe found `before` while the process was connected, and finds `after` from now on. */
static struct bench closed(enum hf_probe_result before, enum hf_probe_result after,
                           uint64_t grace_ms)
{
    struct bench b = connected(before, grace_ms);

    b.port = after;
    hf_detector_closed(&b.detector, true, b.now_ms);
    return b;
}

static enum hf_liveness report(struct bench *b, enum hf_probe_result result)
{
    hf_detector_reported(&b->detector, result, b->now_ms);
    return run(b, 0);
}

/* The standby reports an unreachable leader, now and for `for_ms`. */
static enum hf_liveness suspect(struct bench *b, uint64_t for_ms)
{
    for (; for_ms >= REPORT_MS; for_ms -= REPORT_MS) {
        report(b, HF_PROBE_UNREACHABLE);
        run(b, REPORT_MS);
    }
    return report(b, HF_PROBE_UNREACHABLE);
}

/* A leader that the standby has reached, and whose host has just stopped answering. */
static struct bench cut_off(uint64_t lost_node_ms)
{
    struct bench b = connected(HF_PROBE_REPLIED, GRACE_MS);

    report(&b, HF_PROBE_REPLIED);
    hf_detector_armed(&b.detector, lost_node_ms);
    b.port = HF_PROBE_UNREACHABLE;
    return b;
}

HF_TEST(detector, a_closed_connection_is_no_proof)
{
    struct bench b = closed(HF_PROBE_REPLIED, HF_PROBE_REPLIED, GRACE_MS);

    cr_assert_eq(run(&b, LONG_MS), HF_LIVENESS_ALIVE);
}

HF_TEST(detector, three_refusals_of_a_port_that_accepted_prove_death)
{
    struct bench b = closed(HF_PROBE_ACCEPTED, HF_PROBE_REFUSED, 0);

    cr_assert_eq(run(&b, 19), HF_LIVENESS_UNKNOWN);
    cr_assert_eq(run(&b, 1), HF_LIVENESS_DEAD);
    hf_detector_connected(&b.detector, b.now_ms);
    cr_assert_eq(run(&b, 0), HF_LIVENESS_DEAD, "the verdict is final");
}

HF_TEST(detector, refusals_after_two_closed_connections_do_not_add_up)
{
    struct bench b = closed(HF_PROBE_REPLIED, HF_PROBE_REFUSED, 0);

    cr_assert_eq(run(&b, 15), HF_LIVENESS_UNKNOWN);
    hf_detector_closed(&b.detector, true, b.now_ms);
    cr_assert_eq(run(&b, 15), HF_LIVENESS_UNKNOWN);
}

HF_TEST(detector, a_port_that_always_refused_proves_nothing)
{
    struct bench b = closed(HF_PROBE_REFUSED, HF_PROBE_REFUSED, 0);

    cr_assert_eq(run(&b, LONG_MS), HF_LIVENESS_UNKNOWN);
    cr_assert_eq(hf_detector_reach(&b.detector), HF_REACH_NO);
}

HF_TEST(detector, a_probe_that_fails_while_requests_arrive_is_no_longer_trusted)
{
    struct bench b = connected(HF_PROBE_REPLIED, 0);

    b.port = HF_PROBE_REFUSED;
    cr_assert_eq(run(&b, HF_DETECTOR_RECHECK_MS + LONG_MS), HF_LIVENESS_ALIVE);
    cr_assert_eq(hf_detector_reach(&b.detector), HF_REACH_YES);
    hf_detector_heard(&b.detector, b.now_ms);
    cr_assert_eq(hf_detector_reach(&b.detector), HF_REACH_NO);
    hf_detector_closed(&b.detector, true, b.now_ms);
    cr_assert_eq(run(&b, LONG_MS), HF_LIVENESS_UNKNOWN);
}

HF_TEST(detector, a_proxy_that_closes_proves_death_only_where_the_process_replied)
{
    struct bench replied = closed(HF_PROBE_REPLIED, HF_PROBE_CLOSED, 0);
    struct bench accepted = closed(HF_PROBE_ACCEPTED, HF_PROBE_CLOSED, 0);

    cr_assert_eq(run(&replied, 20), HF_LIVENESS_DEAD);
    cr_assert_eq(run(&accepted, LONG_MS), HF_LIVENESS_UNKNOWN);
}

HF_TEST(detector, each_observer_has_its_own_baseline)
{
    struct bench with = closed(HF_PROBE_UNREACHABLE, HF_PROBE_UNREACHABLE, 0);
    struct bench without = closed(HF_PROBE_REPLIED, HF_PROBE_UNREACHABLE, 0);

    report(&with, HF_PROBE_REPLIED);
    for (int i = 1; i <= 3; i++) {
        cr_assert_eq(report(&with, HF_PROBE_REFUSED) == HF_LIVENESS_DEAD, i == 3);
        cr_assert_eq(report(&without, HF_PROBE_REFUSED), HF_LIVENESS_UNREACHABLE);
    }
    without = connected(HF_PROBE_UNREACHABLE, 0);
    hf_detector_armed(&without.detector, LOST_MS);
    cr_assert_eq(suspect(&without, LONG_MS), HF_LIVENESS_ALIVE);
}

HF_TEST(detector, a_silent_process_waits_for_the_timeout)
{
    struct bench b = closed(HF_PROBE_REPLIED, HF_PROBE_ACCEPTED, GRACE_MS);

    report(&b, HF_PROBE_REPLIED);
    hf_detector_armed(&b.detector, LOST_MS);
    cr_assert_eq(suspect(&b, LONG_MS), HF_LIVENESS_SILENT);
}

HF_TEST(detector, an_armed_leader_is_lost_after_it_has_stepped_down)
{
    struct bench b = cut_off(LOST_MS);
    struct bench odd = cut_off(LOST_MS + 1); /* needs one more probe to step down */

    cr_assert_eq(suspect(&b, LOST_MS + REPORT_MS), HF_LIVENESS_ALIVE);
    cr_assert_eq(suspect(&b, REPORT_MS), HF_LIVENESS_LOST);
    cr_assert_eq(suspect(&odd, LOST_MS + 2 * REPORT_MS), HF_LIVENESS_ALIVE);
    cr_assert_eq(suspect(&odd, REPORT_MS), HF_LIVENESS_LOST);
}

HF_TEST(detector, a_leader_that_is_not_armed_is_never_lost)
{
    struct bench b = cut_off(LOST_MS);

    hf_detector_standby_changed(&b.detector);
    report(&b, HF_PROBE_REPLIED);
    cr_assert_eq(suspect(&b, LONG_MS), HF_LIVENESS_ALIVE);
}

HF_TEST(detector, a_request_a_successful_probe_or_a_gap_restarts_the_lost_node_timeout)
{
    struct bench b = cut_off(LOST_MS);

    suspect(&b, LOST_MS);
    hf_detector_heard(&b.detector, b.now_ms);
    cr_assert_eq(suspect(&b, LOST_MS), HF_LIVENESS_ALIVE);
    report(&b, HF_PROBE_ACCEPTED);
    cr_assert_eq(suspect(&b, LOST_MS), HF_LIVENESS_ALIVE);
    run(&b, HF_DETECTOR_REPORT_GAP_MS + 1);
    cr_assert_eq(suspect(&b, LOST_MS), HF_LIVENESS_ALIVE);
    cr_assert_eq(suspect(&b, 2 * REPORT_MS), HF_LIVENESS_LOST);
}

HF_TEST(detector, a_delayed_report_does_not_decide)
{
    struct bench b = cut_off(LOST_MS);

    suspect(&b, LOST_MS - 1000);
    run(&b, 1500);
    cr_assert_eq(report(&b, HF_PROBE_UNREACHABLE), HF_LIVENESS_ALIVE);
    run(&b, 1500);
    cr_assert_eq(report(&b, HF_PROBE_UNREACHABLE), HF_LIVENESS_LOST);
}

HF_TEST(detector, a_burst_of_reports_after_a_pause_does_not_decide)
{
    struct bench b = cut_off(LOST_MS);

    suspect(&b, LOST_MS - 1000);
    run(&b, 1800);
    for (int i = 0; i < 3; i++) {
        cr_assert_eq(report(&b, HF_PROBE_UNREACHABLE), HF_LIVENESS_ALIVE);
        run(&b, 2);
    }
    cr_assert_eq(suspect(&b, REPORT_MS), HF_LIVENESS_LOST);
}

HF_TEST(detector, a_single_report_before_a_gap_does_not_start_the_timeout)
{
    struct bench b = cut_off(LOST_MS);

    report(&b, HF_PROBE_UNREACHABLE);
    run(&b, 1800);
    cr_assert_eq(suspect(&b, LOST_MS), HF_LIVENESS_ALIVE);
    cr_assert_eq(suspect(&b, 2 * REPORT_MS), HF_LIVENESS_LOST);
}

HF_TEST(detector, without_a_probe_a_closed_session_is_abandoned_after_the_grace)
{
    struct bench b = closed(HF_PROBE_UNREACHABLE, HF_PROBE_UNREACHABLE, GRACE_MS);
    struct bench back = b;

    cr_assert_eq(run(&b, GRACE_MS - 1), HF_LIVENESS_UNKNOWN);
    cr_assert_eq(run(&b, 1), HF_LIVENESS_ABANDONED);
    hf_detector_connected(&back.detector, back.now_ms);
    cr_assert_eq(run(&back, LONG_MS), HF_LIVENESS_ALIVE);
    hf_detector_closed(&back.detector, false, back.now_ms);
    cr_assert_eq(run(&back, LONG_MS), HF_LIVENESS_UNKNOWN, "this daemon closed the connection");
}

HF_TEST(detector, a_stall_of_the_daemon_restarts_the_grace)
{
    struct bench b = closed(HF_PROBE_UNREACHABLE, HF_PROBE_UNREACHABLE, GRACE_MS);

    run(&b, 0);
    b.now_ms += LONG_MS;
    cr_assert_eq(run(&b, GRACE_MS - 1), HF_LIVENESS_UNKNOWN);
    cr_assert_eq(run(&b, 1), HF_LIVENESS_ABANDONED);
}

HF_TEST(detector, an_outage_of_the_daemon_does_not_end_the_grace)
{
    struct bench b = closed(HF_PROBE_REPLIED, HF_PROBE_UNREACHABLE, GRACE_MS);

    report(&b, HF_PROBE_NONE); /* just before the outage */
    cr_assert_eq(run(&b, LONG_MS), HF_LIVENESS_UNREACHABLE);
    hf_detector_heard(&b.detector, b.now_ms); /* one direction still works */
    cr_assert_eq(run(&b, LONG_MS), HF_LIVENESS_UNREACHABLE);
    struct bench gone = b;
    cr_assert_eq(report(&gone, HF_PROBE_NONE), HF_LIVENESS_ABANDONED);
    b.port = HF_PROBE_REPLIED;
    cr_assert_eq(report(&b, HF_PROBE_NONE), HF_LIVENESS_ALIVE);
    b.port = HF_PROBE_UNREACHABLE; /* another outage */
    cr_assert_eq(run(&b, LONG_MS), HF_LIVENESS_UNREACHABLE);
}

HF_TEST(detector, probe_results_have_words)
{
    for (enum hf_probe_result r = HF_PROBE_NONE; r <= HF_PROBE_UNREACHABLE; r++)
        cr_assert_eq(hf_probe_result_of(hf_probe_result_word(r)), r);
    cr_assert_eq(hf_probe_result_of("unheard-of"), HF_PROBE_NONE);
}

/* A replica has just taken over. Its predecessor's probe and the standby's had worked. */
static struct bench inherited(enum hf_probe_result port, uint64_t lost_node_ms)
{
    struct bench b = {.detector.grace_ms = GRACE_MS, .port = port, .now_ms = START_MS};
    struct hf_probe_record record = {
        .own = HF_PROBE_REPLIED, .standby_result = HF_PROBE_REPLIED, .lost_node_ms = lost_node_ms};

    hf_detector_target(&b.detector, b.now_ms);
    hf_detector_inherited(&b.detector, &record, true, b.now_ms);
    return b;
}

HF_TEST(detector, refusals_after_a_takeover_count_later_even_if_the_address_has_vanished_by_then)
{
    struct bench b = inherited(HF_PROBE_REFUSED, 0);

    run(&b, 100);
    b.port = HF_PROBE_UNREACHABLE;
    cr_assert_not(hf_liveness_is_final(run(&b, HF_DETECTOR_INHERITED_MS - 101)));
    cr_assert_eq(run(&b, 1), HF_LIVENESS_DEAD);
}

HF_TEST(detector, a_firewall_of_the_new_replica_ends_no_live_session)
{
    struct bench reconnects = inherited(HF_PROBE_REFUSED, 0);
    struct bench is_reached = inherited(HF_PROBE_REFUSED, 0);
    struct bench waits = inherited(HF_PROBE_REFUSED, 0);

    run(&reconnects, 1000);
    hf_detector_heard(&reconnects.detector, reconnects.now_ms);
    cr_assert_not(hf_liveness_is_final(run(&reconnects, LONG_MS)));
    report(&is_reached, HF_PROBE_REPLIED);
    cr_assert_not(hf_liveness_is_final(run(&is_reached, LONG_MS)));
    run(&waits, 1000);
    hf_detector_postpone(&waits.detector, waits.now_ms + LONG_MS);
    cr_assert_not(hf_liveness_is_final(run(&waits, LONG_MS - 1)));
}

HF_TEST(detector, the_standby_proves_a_death_at_once_after_a_takeover)
{
    struct bench b = inherited(HF_PROBE_UNREACHABLE, 0);

    report(&b, HF_PROBE_REFUSED);
    report(&b, HF_PROBE_REFUSED);
    cr_assert_eq(report(&b, HF_PROBE_REFUSED), HF_LIVENESS_DEAD);
}

HF_TEST(detector, an_inherited_promise_has_a_larger_margin_and_none_means_no_verdict)
{
    struct bench armed = inherited(HF_PROBE_UNREACHABLE, LOST_MS);
    struct bench unarmed = inherited(HF_PROBE_UNREACHABLE, 0);

    cr_assert_not(hf_liveness_is_final(suspect(&armed, LOST_MS + HF_DETECTOR_INHERITED_MARGIN_MS)));
    cr_assert_eq(suspect(&armed, 2 * REPORT_MS), HF_LIVENESS_LOST);
    cr_assert_not(hf_liveness_is_final(suspect(&unarmed, LONG_MS)));
}

HF_TEST(detector, replies_from_a_reused_address_do_not_keep_a_session)
{
    struct bench same = closed(HF_PROBE_REPLIED, HF_PROBE_REPLIED, GRACE_MS);
    struct bench other = inherited(HF_PROBE_REPLIED, 0);

    hf_detector_displaced(&same.detector, HF_DISPLACED_BY_SAME_CLUSTER);
    cr_assert_eq(run(&same, 0), HF_LIVENESS_DEAD);
    hf_detector_displaced(&other.detector, HF_DISPLACED_BY_OTHER_CLUSTER);
    cr_assert_eq(run(&other, GRACE_MS - 1), HF_LIVENESS_ALIVE);
    cr_assert_eq(run(&other, 1), HF_LIVENESS_ABANDONED);
}

HF_TEST(detector, a_claim_to_the_address_of_a_process_that_is_heard_again_has_no_effect)
{
    struct bench b = connected(HF_PROBE_REPLIED, GRACE_MS);

    hf_detector_displaced(&b.detector, HF_DISPLACED_BY_SAME_CLUSTER);
    cr_assert_eq(run(&b, LONG_MS), HF_LIVENESS_ALIVE);
    hf_detector_heard(&b.detector, b.now_ms);
    hf_detector_closed(&b.detector, true, b.now_ms);
    cr_assert_eq(run(&b, LONG_MS), HF_LIVENESS_ALIVE);
}
