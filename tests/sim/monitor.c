/* Runs the failure detector for one process, as loop/process_monitor.c does, on the world's clock. */
#include "sim.h"

enum { RESULTS = HF_PROBE_UNREACHABLE + 1 };

static void step_at(struct monitor *m, uint64_t at_us)
{
    event_at(at_us, EV_MONITOR_STEP, m->proc, m, ++m->timer);
}

struct hf_detector *monitor_event(struct monitor *m)
{
    step_at(m, sim->now_us);
    return &m->detector;
}

void monitor_probed(struct monitor *m, enum hf_probe_result result, uint64_t in_us)
{
    event_in(in_us, EV_MONITOR_PROBED, m->proc, m, m->probes * RESULTS + result);
}

/* A restarted process has the same port. */
void monitor_probe_client(struct monitor *m)
{
    const struct proc *p = &sim->procs[m->target];
    uint64_t round_trip_us = 2 * latency(sim->profile.net_us);

    if (!reaches(m->proc, m->target) || !reaches(m->target, m->proc))
        monitor_probed(m, HF_PROBE_UNREACHABLE, PROBE_CONNECT_US);
    else if (!p->alive)
        monitor_probed(m, HF_PROBE_REFUSED, round_trip_us);
    else if (p->paused_until_us > sim->now_us)
        monitor_probed(m, HF_PROBE_ACCEPTED, PROBE_REPLY_US);
    else
        monitor_probed(m, HF_PROBE_REPLIED, 2 * round_trip_us);
}

static void step(struct monitor *m)
{
    const struct proc *p = &sim->procs[m->target];
    struct hf_detector_step next = hf_detector_step(&m->detector, local_ms(m->proc));

    if (next.probe) {
        m->probes++;
        m->probe(m);
    }
    if (next.next_ms != UINT64_MAX)
        step_at(m, local_to_world_us(m->proc, next.next_ms * 1000));
    if (next.verdict == HF_LIVENESS_DEAD && p->alive && p->life == m->target_life)
        fail("live process dead", "process %d is alive, and the verdict is DEAD", m->target);
    m->is_stopped = hf_liveness_is_final(next.verdict);
    m->verdict(m, next.verdict);
}

void monitor_dispatch(const struct event *ev)
{
    struct monitor *m = ev->data;

    if (m->is_stopped)
        return;
    if (ev->kind == EV_MONITOR_STEP && ev->number == m->timer)
        step(m);
    if (ev->kind == EV_MONITOR_PROBED && ev->number / RESULTS == m->probes) {
        enum hf_probe_result result = (enum hf_probe_result)(ev->number % RESULTS);
        trace("process %d probes %d: %s", m->proc, m->target, hf_probe_result_word(result));
        hf_detector_probed(monitor_event(m), result, local_ms(m->proc));
    }
}

struct monitor *monitor_new(struct monitor settings)
{
    struct monitor *m = sim_alloc(sizeof *m);

    *m = settings;
    hf_detector_target(monitor_event(m), local_ms(m->proc));
    return m;
}
