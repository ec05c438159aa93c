/* rpc/session_life.h: how a response states the life of a session. */
#ifndef HF_RPC_SESSION_LIFE_H
#define HF_RPC_SESSION_LIFE_H

#include "rpc/service.h"
#include "store/catalog.h"

/* Adds "remaining_ms" and "opened_ms" to `object`, and returns it. A delayed copy of the opening request can
 * create an expired session again, without its leadership. The client detects that by "opened_ms". */
static inline json_t *hf_session_life_add(struct hf_service *service, struct hf_session_id sid,
                                          uint64_t remaining_ms, json_t *object)
{
    struct hf_session_info session;
    const bool is_stored = hf_session_get(service->ops->confirmed(service, NULL), sid, &session);

    if (json_object_set_new(object, "opened_ms",
                            json_integer(is_stored ? (json_int_t)session.opened_ms : 0)) == 0)
        json_object_set_new(object, "remaining_ms", json_integer((json_int_t)remaining_ms));
    return object;
}

#endif
