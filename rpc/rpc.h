/* rpc/rpc.h: the resources of docs/reference/http-api.md over the HTTP server.
 *
 * The daemon makes one hf_rpc and tells it about changes of leadership. Everything runs on the
 * loop thread.
 */
#ifndef HF_RPC_RPC_H
#define HF_RPC_RPC_H

#include "loop/process_monitor.h"
#include "rpc/http/http_server.h"
#include "rpc/service.h"
#include "rpc/router.h"

struct hf_rpc;

/* `routes` (rpc/routes/table.h), `service` and `tls` (NULL: plain HTTP) are borrowed until the
 * server is closed. NULL: no memory. */
struct hf_rpc *hf_rpc_new(uv_loop_t *loop, const struct hf_route *routes,
                          struct hf_service *service, const struct hf_tls_context *tls);
/* Listens on "host:port"; see hf_http_listen. */
HF_MUST_USE enum hf_status hf_rpc_listen(struct hf_rpc *rpc, const char *address, int *out_port,
                                         struct hf_error *err);
/* Ends every connection, then calls `closed` once and is freed. Submissions that are under way
 * must have come back before: they point into calls. */
void hf_rpc_close(struct hf_rpc *rpc, void (*closed)(void *arg), void *arg);

/* Serves a GET for the daemon itself, with the permissions of `who`. The route must not be a stream.
 * `local->done` may be called within this function. */
void hf_rpc_get(struct hf_rpc *rpc, const struct hf_identity *who, const char *target,
                struct hf_http_local *local);

/* Sends the leader map of this cluster to everyone who watches it. Call it once the change is
 * durable. */
void hf_rpc_leader_changed(struct hf_rpc *rpc, const char *cluster_path);
/* Writes an event to a session's stream. `arg` is the stream as hf_session_view has it; only for
 * sessions that have one. The event is not repeated: when it cannot be sent, the stream ends, and
 * the client learns the same from the answer to its next one. */
void hf_rpc_session_granted(void *arg, const char *leader_session, uint64_t fence,
                            uint64_t remaining_ms);
/* A session's end is durable. Its stream `arg` gets the event and is closed; NULL: it had none. */
void hf_rpc_session_ended(struct hf_rpc *rpc, struct hf_session_id sid, void *arg,
                          const char *reason);
/* The cluster has another leader or other contenders: its leader and the first standby receive
 * "peer" events (rpc/liveness.h). */
void hf_rpc_line_changed(struct hf_rpc *rpc, const char *cluster_path);
/* This replica has taken over and loaded the sessions: monitors the leading JobManagers from their
 * stored probe records. */
void hf_rpc_sessions_inherited(struct hf_rpc *rpc);
/* This replica leads no more: ends every stream within a few turns, so that clients look for the new leader, and
 * forgets the recent checkpoints. Calls under way are answered when the journal gives them back. */
void hf_rpc_lost_lead(struct hf_rpc *rpc);

/* Counters for the metrics, since the start of the process, except `streams`,
 * `calls_waiting` and `probes`, which are of this moment. */
struct hf_rpc_stats {
    struct hf_http_stats http;
    uint64_t streams;
    uint64_t calls_waiting;
    struct hf_probe_counts probes;
    /* By status; an answer that could not be built counts as the error that was sent. */
    uint64_t answers[HF_STATUS_COUNT];
    /* New owners of a cluster (docs/reference/http-api.md section 2, Owners): how often the state of the
     * earlier one was quarantined ... */
    uint64_t owner_quarantines;
    /* ... given to the new one, or taken back out of quarantine ... */
    uint64_t owner_adoptions;
    /* ... and how often a session was refused because a JobManager of another owner was alive. */
    uint64_t owner_refusals;
};
void hf_rpc_stats(const struct hf_rpc *rpc, struct hf_rpc_stats *out_stats);

#endif
