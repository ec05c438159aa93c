/* rpc/liveness.h: runs the failure detector for plugin sessions. Private to rpc/.
 *
 * Each session that has attached an event stream has a monitor (loop/process_monitor.h) until the
 * session ends. The leader of a cluster and its first standby receive each other's RPC address in a
 * "peer" event, probe each other, and report the results with their renewals (docs/reference/http-api.md
 * section 2).
 *
 * A leader's evidence is stored (store/probe_records.h), so the next leading replica monitors it
 * too. That includes the leader's promise to exit when it is cut off. The next replica relies on
 * the stored promise, so the leader is released from it only when its removal is durable.
 */
#ifndef HF_RPC_LIVENESS_H
#define HF_RPC_LIVENESS_H

#include "rpc/call.h"

struct hf_jobmanager;

/* Writes an event to a session's stream, as hf_session_view has it, and takes over the reference.
 * If the event cannot be sent, the stream ends within this call. */
typedef void (*hf_liveness_send)(void *stream, json_t *event);

/* The call attaches a stream to the session in call->fence. HF_INVALID, HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_liveness_attaching(struct hf_call *call, hf_liveness_send send_event);
/* The session's stream has ended. by_peer: by a FIN or a reset. */
void hf_liveness_detached(struct hf_rpc *rpc, struct hf_session_id sid, bool by_peer);
/* The cluster's leader map may have changed. A leader that named no address when it attached is
 * probed at a published one. `stream` is the request of the session's event stream. */
void hf_liveness_published(struct hf_rpc *rpc, struct hf_session_id sid,
                           const struct hf_http_exchange *stream);
/* The call renews the session in call->fence. False: its report is malformed, and the call has been
 * refused. */
bool hf_liveness_renewal(struct hf_call *call);

/* Whether the renewal withdraws a promise that may still be stored. Its removal has been submitted,
 * and the renewal must not be acknowledged before hf_liveness_is_promise_stored is false. */
bool hf_liveness_withdraws(struct hf_call *call);
bool hf_liveness_is_promise_stored(struct hf_call *call);

/* The session has ended. */
void hf_liveness_forget(struct hf_rpc *rpc, struct hf_session_id sid);
/* This replica no longer leads. */
void hf_liveness_forget_all(struct hf_rpc *rpc);

#endif
