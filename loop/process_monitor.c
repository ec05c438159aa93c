#include "loop/process_monitor.h"

#include "base/log.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

/* A proxy that closes every connection after one reply must not cause a busy loop. */
enum { DISCONNECT_PAUSE_MS = 1000 };

struct hf_monitor {
    uv_timer_t timer;
    struct hf_monitor_options options;
    struct hf_detector detector;
    struct hf_probe *probe; /* NULL: no target */
    enum hf_probe_result result;
    enum hf_probe_reach counted;
    bool is_reported; /* as unreachable, in the log */
    uint64_t disconnected_ms;
    char name[];
};

static void count_as(struct hf_monitor *monitor, enum hf_probe_reach reach)
{
    struct hf_probe_counts *counts = monitor->options.counts;

    if (counts == NULL)
        return;
    counts->reachable -= monitor->counted == HF_REACH_YES;
    counts->unreachable -= monitor->counted == HF_REACH_NO;
    counts->reachable += reach == HF_REACH_YES;
    counts->unreachable += reach == HF_REACH_NO;
    monitor->counted = reach;
}

static void reach_report(struct hf_monitor *monitor)
{
    const struct hf_detector *detector = &monitor->detector;
    enum hf_probe_reach reach =
        detector->is_closed ? HF_REACH_UNKNOWN : hf_detector_reach(detector);

    count_as(monitor, reach);
    if (monitor->options.counts == NULL || reach == HF_REACH_UNKNOWN ||
        monitor->is_reported == (reach == HF_REACH_NO))
        return;
    const struct hf_probe_target *target = hf_probe_target(monitor->probe);
    monitor->is_reported = reach == HF_REACH_NO;
    if (monitor->is_reported)
        hf_log_warn("probe.unreachable", "client=%s address=%s:%d result=%s remedy=%s",
                    monitor->name, target->host, target->port,
                    hf_probe_result_word(monitor->result),
                    "failover after a crash is slow until holdfastd can connect to this port; see "
                    "docs/concepts/failure-detection.md");
    else
        hf_log_info("probe.reachable", "client=%s address=%s:%d", monitor->name, target->host,
                    target->port);
}

static void step_cb(uv_timer_t *timer)
{
    struct hf_monitor *monitor = timer->data;
    const struct hf_monitor_options *options = &monitor->options;
    uint64_t now = hf_clock_now_ms();

    if (monitor->detector.is_inherited && options->is_busy != NULL &&
        options->is_busy(options->arg))
        hf_detector_postpone(&monitor->detector, now + HF_DETECTOR_INHERITED_MS);
    struct hf_detector_step step = hf_detector_step(&monitor->detector, now);
    if (step.probe)
        hf_probe_start(monitor->probe);
    hf_timer_at(timer, step_cb, step.next_ms);
    reach_report(monitor);
    monitor->options.verdict(monitor->options.arg, step.verdict);
}

struct hf_detector *hf_monitor_event(struct hf_monitor *monitor)
{
    if (!hf_liveness_is_final(monitor->detector.final_verdict))
        uv_timer_start(&monitor->timer, step_cb, 0, 0);
    return &monitor->detector;
}

void hf_monitor_heard(struct hf_monitor *monitor)
{
    hf_detector_heard(&monitor->detector, hf_clock_now_ms());
}

static void probed_cb(void *arg, enum hf_probe_result result)
{
    struct hf_monitor *monitor = arg;

    monitor->result = result;
    hf_detector_probed(hf_monitor_event(monitor), result, hf_clock_now_ms());
}

static void disconnected_cb(void *arg)
{
    struct hf_monitor *monitor = arg;
    uint64_t now = hf_clock_now_ms();

    if (now < monitor->disconnected_ms + DISCONNECT_PAUSE_MS)
        return;
    monitor->disconnected_ms = now;
    hf_detector_closed(hf_monitor_event(monitor), true, now);
}

const struct hf_probe_target *hf_monitor_current_target(const struct hf_monitor *monitor)
{
    return monitor->probe != NULL ? hf_probe_target(monitor->probe) : NULL;
}

void hf_monitor_target(struct hf_monitor *monitor, const struct hf_probe_target *target)
{
    const struct hf_probe_target *old = hf_monitor_current_target(monitor);

    if (old != NULL && ((old->is_rpc && !target->is_rpc) ||
                        (old->port == target->port && strcmp(old->host, target->host) == 0)))
        return;
    struct hf_probe *probe =
        hf_probe_new(monitor->timer.loop, target,
                     (struct hf_probe_listener){monitor, probed_cb, disconnected_cb});
    if (probe == NULL)
        return;
    hf_probe_close(monitor->probe);
    monitor->probe = probe;
    hf_detector_target(hf_monitor_event(monitor), hf_clock_now_ms());
}

void hf_monitor_record(const struct hf_monitor *monitor, struct hf_probe_record *record)
{
    static const struct hf_probe_target none;
    const struct hf_detector *detector = &monitor->detector;
    const struct hf_probe_target *target = hf_monitor_current_target(monitor);

    if (target == NULL)
        target = &none;
    if (hf_detector_reach(detector) != HF_REACH_UNKNOWN || record->port != (uint64_t)target->port ||
        strcmp(record->host, target->host) != 0)
        record->own = detector->own.best;
    memcpy(record->host, target->host, sizeof record->host);
    memcpy(record->fallback, target->fallback, sizeof record->fallback);
    record->port = (uint64_t)target->port;
    record->protocol = target->protocol;
    record->flags.is_rpc = target->is_rpc;
    record->standby_result = detector->standby.best;
    record->lost_node_ms = detector->lost_node_ms;
}

void hf_monitor_inherit(struct hf_monitor *monitor, const struct hf_probe_record *record,
                        bool is_closed, uint64_t delay_ms)
{
    struct hf_probe_target target = {
        .protocol = record->protocol == HF_PROBE_PEKKO ? HF_PROBE_PEKKO : HF_PROBE_CONNECT,
        .is_rpc = record->flags.is_rpc,
        .port = (int)(record->port & UINT16_MAX)};
    uint64_t now = hf_clock_now_ms();

    snprintf(target.host, sizeof target.host, "%s", record->host);
    snprintf(target.fallback, sizeof target.fallback, "%s", record->fallback);
    if (target.host[0] != '\0')
        hf_monitor_target(monitor, &target);
    hf_detector_inherited(hf_monitor_event(monitor), record, is_closed, now);
    hf_detector_postpone(&monitor->detector, now + delay_ms);
}

struct hf_monitor *hf_monitor_new(uv_loop_t *loop, const struct hf_monitor_options *options)
{
    size_t size = strlen(options->name) + 1;
    struct hf_monitor *monitor = hf_calloc(1, sizeof *monitor + size);

    if (monitor == NULL)
        return NULL;
    monitor->options = *options;
    monitor->detector.grace_ms = options->grace_ms;
    memcpy(monitor->name, options->name, size);
    uv_timer_init(loop, &monitor->timer);
    monitor->timer.data = monitor;
    return monitor;
}

void hf_monitor_close(struct hf_monitor *monitor)
{
    if (monitor == NULL)
        return;
    count_as(monitor, HF_REACH_UNKNOWN);
    hf_probe_close(monitor->probe);
    uv_close((uv_handle_t *)&monitor->timer, hf_timer_free);
}
