/* base/probe_record.h: the failure detector's knowledge of a leading JobManager, in the form in which
 * it is stored for the next leading replica (store/probe_records.h). */
#ifndef HF_BASE_PROBE_RECORD_H
#define HF_BASE_PROBE_RECORD_H

#include "base/session_id.h"

#include <stdbool.h>

enum { HF_PROBE_ADDRESS_SIZE = 320 };

/* The enums are those of loop/probe.h and election/detector.h. Their numbers are stored. */
struct hf_probe_record {
    /* The fields of struct hf_probe_target. An empty host means that there is no target. */
    char host[256];
    char fallback[48];
    uint64_t port;
    unsigned protocol;
    struct {
        bool is_rpc;
    } flags;
    unsigned own; /* enum hf_probe_result: the best result of the replica's probes */

    /* The remaining fields are set only for plugin sessions. */
    char address[HF_PROBE_ADDRESS_SIZE]; /* that the standby probes */
    struct hf_session_id standby;
    unsigned standby_result; /* the best result of the standby's probes */
    uint64_t lost_node_ms;   /* 0: the leader is not armed */
};

#endif
