/* election/detector.h: decides whether a process is dead. Pure: the time comes with every call.
 *
 * This is the only failure detector. It serves plugin sessions, ZooKeeper sessions and replicas;
 * docs/concepts/failure-detection.md explains the rules to operators.
 *
 *   evidence                                                         verdict
 *   the connection was closed                                        none; probe the process
 *   closed, and a port that accepted earlier refuses                 DEAD
 *   closed, and a proxy closes where the process replied earlier     DEAD
 *   the host answers neither this daemon nor the standby             LOST, if the leader is armed
 *   the host accepts, but the process does not reply                 SILENT; wait for the timeout
 *   closed, and no probe gives evidence                              ABANDONED after grace_ms
 *   closed, and another JobManager connects from the same address    DEAD or ABANDONED
 *
 * Probes come from two observers: this daemon and, for a leading JobManager with the plugin, its
 * standby. A probe counts only against what the same observer saw while the process was alive.
 *
 * A leader is "armed" once it has promised to step down when it reaches neither a replica nor its
 * standby for lost_node_ms. LOST comes slightly later, so the two leaders do not overlap.
 *
 * A replica that takes over inherits what its predecessor's probes and the standby's had seen, and
 * the leader's promise. The session counts as closed until the process connects. This replica may be
 * behind a firewall that its predecessor was not, so its own refusals count only after
 * HF_DETECTOR_INHERITED_MS, and only if the standby does not reach the process.
 *
 * Call hf_detector_step after every event and at the time that the last step returned. */
#ifndef HF_ELECTION_DETECTOR_H
#define HF_ELECTION_DETECTOR_H

#include "base/probe_record.h"

#include <stdbool.h>
#include <stdint.h>

enum {
    /* Added to lost_node_ms. The leader needs up to two probe periods more to step down. */
    HF_DETECTOR_LOST_MARGIN_MS = 300,
    /* A longer gap between two reports of the standby interrupts its evidence. */
    HF_DETECTOR_REPORT_GAP_MS = 2000,
    /* A step that is later than this shows that the daemon itself was stalled. */
    HF_DETECTOR_STALL_MS = 1000,
    /* A working probe is repeated at this interval, since firewall rules change. */
    HF_DETECTOR_RECHECK_MS = 60 * 1000,
    /* A live process has found the new leading replica by then, unless that replica is busy. */
    HF_DETECTOR_INHERITED_MS = 2000,
    /* Added to an inherited lost_node_ms. The previous replica may acknowledge one more renewal. */
    HF_DETECTOR_INHERITED_MARGIN_MS = 1000,
};

/* The words are part of the protocol (docs/reference/http-api.md section 2), and the numbers are
 * stored (base/probe_record.h). */
enum hf_probe_result {
    HF_PROBE_NONE,        /* no result yet, or a local error such as a lack of memory */
    HF_PROBE_REPLIED,     /* the process itself replied */
    HF_PROBE_ACCEPTED,    /* the connection was accepted, and no reply came in time */
    HF_PROBE_CLOSED,      /* accepted, then closed or answered by something else than the process */
    HF_PROBE_REFUSED,     /* the host refused the connection */
    HF_PROBE_UNREACHABLE, /* the host did not answer */
};
const char *hf_probe_result_word(enum hf_probe_result result);
/* HF_PROBE_NONE for an unknown word. */
enum hf_probe_result hf_probe_result_of(const char *word);

enum hf_liveness {
    /* Wait for the session timeout. */
    HF_LIVENESS_UNKNOWN,     /* no evidence, or none yet */
    HF_LIVENESS_ALIVE,       /* the process is connected, or replies to the probe */
    HF_LIVENESS_SILENT,      /* its host accepts the probe, but the process does not reply */
    HF_LIVENESS_UNREACHABLE, /* its host answered earlier, and does not answer this daemon now */
    /* Fail over now. These are final. */
    HF_LIVENESS_DEAD,
    HF_LIVENESS_LOST,
    HF_LIVENESS_ABANDONED,
};

static inline bool hf_liveness_is_final(enum hf_liveness verdict)
{
    return verdict >= HF_LIVENESS_DEAD;
}

/* Whether this daemon's probe works. */
enum hf_probe_reach { HF_REACH_UNKNOWN, HF_REACH_YES, HF_REACH_NO };

/* Whether another JobManager has connected with the address of this one. */
enum hf_displacement {
    HF_DISPLACED_NO,
    HF_DISPLACED_BY_OTHER_CLUSTER, /* probes prove no life, but its claim proves no death either */
    HF_DISPLACED_BY_SAME_CLUSTER,
};

/* What one observer has seen. */
struct hf_probe_history {
    enum hf_probe_result best; /* REPLIED, ACCEPTED, or NONE if the probe does not work */
    enum hf_probe_result last;
    unsigned misses;   /* results in a row that were neither REPLIED nor ACCEPTED */
    unsigned evidence; /* results in a row, since the connection closed, that indicate death */
    uint64_t missed_since_ms;
    uint64_t answered_ms; /* when the host last answered a working probe */
};

/* Begins zeroed, which means connected and without a port to probe. Only detector.c writes
 * the fields, except for grace_ms. */
struct hf_detector {
    /* How long a client that has closed its connection may stay away when there is no evidence.
     * 0: until its session times out, as ZooKeeper clients require. */
    uint64_t grace_ms;
    enum hf_liveness final_verdict;
    bool can_probe;
    bool is_closed;
    bool is_closed_by_peer;
    bool has_successor;          /* another JobManager was in contact after the grace was over */
    bool is_inherited;           /* the process has not been heard since hf_detector_inherited */
    bool has_inherited_baseline; /* own.best is the result of another replica */
    enum hf_displacement displaced;
    uint64_t trusted_at_ms; /* from then on, an inherited baseline counts */
    uint64_t heard_ms;
    uint64_t quiet_since_ms; /* the last sign of life, the close or the end of a stall */
    uint64_t probe_at_ms;    /* UINT64_MAX while a probe runs */
    uint64_t pause_ms;       /* before the previous probe */
    uint64_t step_at_ms;
    struct hf_probe_history own;
    struct hf_probe_history standby;
    uint64_t lost_node_ms; /* 0: the leader is not armed */
    uint64_t suspected_ms; /* the first of the standby's UNREACHABLE reports in a row; 0: none */
    uint64_t suspected_last_ms; /* the latest one */
    uint64_t confirmed_ms;      /* the standby's probes are known to have failed until then */
    uint64_t fresh_at_ms;       /* earlier reports are as old as the last late one */
};

/* The process has a port to probe, or a different one. Earlier probes no longer count. */
void hf_detector_target(struct hf_detector *detector, uint64_t now_ms);
/* The process has connected, or connected again. */
void hf_detector_connected(struct hf_detector *detector, uint64_t now_ms);
/* A request of the process has arrived. Cheap, and needs no step. */
void hf_detector_heard(struct hf_detector *detector, uint64_t now_ms);
/* Its connection has ended. by_peer: by a FIN or a reset, not by this daemon. A replica counts as
 * closed from the start, so it is probed continuously. */
void hf_detector_closed(struct hf_detector *detector, bool by_peer, uint64_t now_ms);
/* The result of the probe that the last step requested. */
void hf_detector_probed(struct hf_detector *detector, enum hf_probe_result result, uint64_t now_ms);

/* Continues from another replica's evidence. Call after hf_detector_target, if there is a target.
 * is_closed: false if closed connections are not to be judged. */
void hf_detector_inherited(struct hf_detector *detector, const struct hf_probe_record *record,
                           bool is_closed, uint64_t now_ms);
/* Starts no probe and trusts no inherited baseline before until_ms. */
void hf_detector_postpone(struct hf_detector *detector, uint64_t until_ms);
/* Another JobManager has connected from the probed address. This holds until the process is heard
 * again. It has no effect if the probe has never worked. */
void hf_detector_displaced(struct hf_detector *detector, enum hf_displacement by);

/* For a leading JobManager with the plugin: it has a different standby, or none. Disarms it. */
void hf_detector_standby_changed(struct hf_detector *detector);
/* The leader reports whether it is armed for its current standby; 0: it is not. */
void hf_detector_armed(struct hf_detector *detector, uint64_t lost_node_ms);
/* Another JobManager of the cluster is in contact. `result` is that of its latest probe of the
 * leader; HF_PROBE_NONE if it is not the leader's standby or does not probe. */
void hf_detector_reported(struct hf_detector *detector, enum hf_probe_result result,
                          uint64_t now_ms);

struct hf_detector_step {
    enum hf_liveness verdict;
    bool probe;       /* start a probe now, and cancel one that is still running */
    uint64_t next_ms; /* UINT64_MAX: only after the next event */
};
struct hf_detector_step hf_detector_step(struct hf_detector *detector, uint64_t now_ms);

enum hf_probe_reach hf_detector_reach(const struct hf_detector *detector);

#endif
