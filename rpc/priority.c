#include "rpc/priority.h"

#include <string.h>

static bool route_is(const struct hf_call *call, const char *suffix)
{
    return strcmp(call->route->pattern + strlen(HF_ROUTE_CLUSTER), suffix) == 0;
}

/* The session in the path or in the header. False: the request names none. */
static bool session_of(const struct hf_call *call, struct hf_session_id *out_id)
{
    const char *text = strstr(call->route->pattern, "{sid}") != NULL
                           ? call->params[2]
                           : hf_http_header(call->req, "holdfast-session");

    return text != NULL && hf_sid_parse(text, out_id);
}

/* A replica that does not lead yet knows no sessions, and takes a client's word. */
static enum hf_rank cluster_rank(struct hf_call *call)
{
    struct hf_service *service = call->service;
    bool leads = service->ops->leads(service);
    struct hf_cluster_info cluster;
    struct hf_session_view view;
    struct hf_cluster_ref ref;
    struct hf_session_id id;

    if (route_is(call, "/leader/watch") ||
        !hf_cluster_ref_init(&ref, call->params[0], call->params[1]))
        return HF_RANK_NEW;
    if (hf_call_is_of_person(call->req) || call->route->need == HF_NEED_ADMIN)
        return HF_RANK_OPERATOR;
    if (route_is(call, "/leader"))
        return HF_RANK_NEW;
    if (!leads)
        return HF_RANK_STANDBY;
    if (session_of(call, &id) && hf_sessions_view(service->sessions, id, &view) &&
        strcmp(view.cluster, ref.path) == 0)
        return view.leads ? HF_RANK_LEADER : HF_RANK_STANDBY;
    /* The JobManager that replaces a dead one has no session yet, and reads name none. */
    return hf_cluster_get(service->ops->pending(service), &ref, &cluster) ? HF_RANK_STANDBY
                                                                          : HF_RANK_NEW;
}

bool hf_call_admit(struct hf_call *call)
{
    struct hf_claim claim = {.rank = HF_RANK_OPERATOR};
    bool is_watch = false;

    /* A caller without credentials gets its response in the lobby. */
    if (call->route == NULL || call->need == HF_NEED_NOTHING)
        return true;
    if (call->of_cluster) {
        claim = (struct hf_claim){.rank = cluster_rank(call),
                                  .files = route_is(call, "/sessions/{sid}/events"),
                                  .tenant = call->params[0]};
        is_watch = route_is(call, "/leader/watch");
    } else if (call->service->access != NULL) {
        claim.tenant = call->who.name; /* it counts once the operators' places are taken */
    }
    return hf_http_claim(call->req, claim, is_watch) ||
           hf_call_refuse(call, HF_LIMIT,
                          "the connection limit is reached (limit.connections), or its last tenth "
                          "is reserved for smaller namespaces. Raise the limit, or the daemon's "
                          "open file limit and memory");
}
