/* rpc/rpc_state.h: the state that all calls and streams of one server share. Private to rpc/. */
#ifndef HF_RPC_RPC_STATE_H
#define HF_RPC_RPC_STATE_H

#include "base/closed.h"
#include "rpc/rpc.h"

#include <sys/queue.h>

struct hf_rpc {
    const struct hf_route *routes;
    struct hf_service *service;
    struct hf_http_server *http;
    /* Calls that the journal holds. */
    LIST_HEAD(, hf_call) waiting;
    /* Two timers: deadlines of waiting calls, and heartbeats on all streams. */
    uv_timer_t sweep;
    uv_timer_t heartbeat;
    /* Session events and watches of leader maps: rpc/streams.c. */
    LIST_HEAD(, stream) streams;
    /* Sessions that have attached a stream, by id: rpc/liveness.c. */
    struct hf_jobmanager *jobmanagers;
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
