/* rpc/rpc_state.h: the state that all calls and streams of one server share. Private to rpc/. */
#ifndef HF_RPC_RPC_STATE_H
#define HF_RPC_RPC_STATE_H

#include "base/closed.h"
#include "loop/background.h"
#include "rpc/held_calls.h"
#include "rpc/rpc.h"

#include <sys/queue.h>

struct hf_rpc {
    const struct hf_route *routes;
    struct hf_service *service;
    struct hf_http_server *http;
    /* Calls that the journal holds. */
    LIST_HEAD(, hf_call) waiting;
    /* Calls whose response takes several turns: rpc/sliced_call.c. */
    LIST_HEAD(, hf_sliced_call) sliced;
    unsigned sliced_count;
    struct hf_held_calls held;
    /* Two timers: deadlines of waiting calls, and heartbeats. */
    uv_timer_t sweep;
    uv_timer_t heartbeat;
    /* Session events and watches of leader maps, in the order of their next heartbeat and by
     * cluster: rpc/streams.c. */
    TAILQ_HEAD(, stream) streams;
    struct stream_group *stream_groups;
    struct hf_slices beats;
    uint64_t lead_number; /* grows when the leadership is lost */
    /* The rate of POST /v1/verify, by a hash of the caller's name: rpc/routes/verify.c. */
    uint64_t verify_paid_ms[UINT8_MAX + 1];
    /* Monitored sessions, by id and by RPC address: rpc/liveness.c. */
    struct hf_jobmanager *jobmanagers;
    struct hf_jobmanager *jobmanager_addresses;
    struct hf_recent *recent;
    struct hf_rpc_stats stats;
    /* Refused callers since the start, and when the log last told of them: at most one line a
     * second. */
    uint64_t denied;
    uint64_t denied_logged_ms;
    /* Timers that libuv has not closed yet. The last one frees this struct and calls `closed`. */
    int closing_left;
    struct hf_closed closed;
};

#endif
