/* loop/process_monitor.h: runs the failure detector (election/detector.h) for one process: its
 * timer, its probes, and the report of a port that cannot be probed.
 */
#ifndef HF_LOOP_PROCESS_MONITOR_H
#define HF_LOOP_PROCESS_MONITOR_H

#include "loop/probe.h"

/* Connected processes, by whether their port can be probed. */
struct hf_probe_counts {
    uint64_t reachable;
    uint64_t unreachable;
};

struct hf_monitor_options {
    uint64_t grace_ms; /* see struct hf_detector */
    const char *name;  /* of the process, for the log; copied */
    /* Outlives the monitor. NULL: a port that cannot be probed is neither counted nor logged. */
    struct hf_probe_counts *counts;
    void *arg;
    /* After each step, and never within a function of this header. A final verdict is the last
     * call. The monitor may be closed from here. */
    void (*verdict)(void *arg, enum hf_liveness verdict);
    /* For hf_monitor_inherit: whether clients are waiting to connect, so that the absence of the
     * process means nothing yet. May be NULL. */
    bool (*is_busy)(void *arg);
};

struct hf_monitor;

/* The process counts as connected. NULL: no memory. */
struct hf_monitor *hf_monitor_new(uv_loop_t *loop, const struct hf_monitor_options *options);
/* Probes this target from now on. The current target again changes nothing, and an RPC port is not
 * replaced by another kind of port. Without memory the target is not probed. */
void hf_monitor_target(struct hf_monitor *monitor, const struct hf_probe_target *target);
/* NULL: there is none. */
const struct hf_probe_target *hf_monitor_current_target(const struct hf_monitor *monitor);
/* Updates the target and the evidence in a record. While it is unknown whether the probe works, the
 * record keeps its result for the same target. */
void hf_monitor_record(const struct hf_monitor *monitor, struct hf_probe_record *record);
/* Continues from a stored record; see hf_detector_inherited. The first probe starts after delay_ms,
 * which spreads the probes of a fleet. */
void hf_monitor_inherit(struct hf_monitor *monitor, const struct hf_probe_record *record,
                        bool is_closed, uint64_t delay_ms);
/* The detector, to pass it one or more events. Its next step follows in the next turn of the
 * loop. */
struct hf_detector *hf_monitor_event(struct hf_monitor *monitor);
/* hf_detector_heard, which needs no step. */
void hf_monitor_heard(struct hf_monitor *monitor);
/* No callback runs after this. The memory is freed in a later turn of the loop. NULL is fine. */
void hf_monitor_close(struct hf_monitor *monitor);

#endif
