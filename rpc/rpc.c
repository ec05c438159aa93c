/* Connects the HTTP server to the routes: turns each request into a call (rpc/call.c), and starts
 * and stops the server. */
#include "rpc/rpc.h"

#include "base/memory.h"
#include "rpc/guard.h"
#include "rpc/liveness.h"
#include "rpc/rpc_state.h"
#include "rpc/sliced_call.h"
#include "rpc/streams.h"

enum { SWEEP_MS = 500 }; /* between two checks of the calls' deadlines */

/* A request's header is complete (struct hf_http_handler). */
static void on_request(void *arg, struct hf_http_exchange *req)
{
    struct hf_rpc *rpc = arg;
    struct hf_call *call = hf_call_new(rpc, req);

    if (call == NULL)
        return;
    const struct hf_route *route = hf_router_find(
        rpc->routes, hf_http_method(req), hf_http_path(req), call->params, &call->path_known);
    call->route = route;
    if (route == NULL) {
        hf_guard(call, HF_NEED_ANY, false);
        return;
    }
    call->kind = route->kind;
    call->makes_room = (route->flags & HF_ROUTE_FREES) != 0;
    call->mutates = (route->flags & HF_ROUTE_MUTATES) != 0;
    bool is_open = (route->flags & HF_ROUTE_PAGE) != 0 && rpc->service->config->page_open;
    hf_guard(call, is_open ? HF_NEED_NOTHING : route->need, hf_route_is_of_cluster(route));
}

void hf_rpc_get(struct hf_rpc *rpc, const struct hf_identity *who, const char *target,
                struct hf_http_local *local)
{
    struct hf_http_exchange *req = hf_http_local_request(rpc->http, target, local);

    if (req == NULL) {
        local->done(local);
        return;
    }
    struct hf_call *call = hf_call_new(rpc, req);
    if (call == NULL)
        return;
    const struct hf_route *route =
        hf_router_find(rpc->routes, "GET", hf_http_path(req), call->params, &call->path_known);
    call->route = route;
    call->kind = route != NULL ? route->kind : NULL;
    call->who = *who;
    if (route == NULL ||
        hf_identity_may(who, route->need, hf_route_is_of_cluster(route) ? call->params[0] : NULL,
                        call->params[1]))
        hf_call_start(call);
    else
        hf_call_refuse(call, HF_FORBIDDEN, "%s is not allowed to read this", who->name);
}

/* The owner is the call, or the stream or transfer that has taken the request over; NULL: it has
 * been answered. */
static void on_closed(struct hf_http_exchange *req, enum hf_http_end end)
{
    struct hf_rpc_owner *owner = hf_http_arg(req);

    if (owner != NULL)
        owner->closed(owner, end);
}

/* --------------------------------------------------------------------------- server */

static void sweep_cb(uv_timer_t *timer)
{
    struct hf_rpc *rpc = timer->data;

    hf_calls_expire(rpc);
    if (hf_http_server_was_behind(rpc->http))
        hf_sessions_postpone(rpc->service->sessions, rpc->service->ops->now_ms(rpc->service));
}

static bool needs_cpu(void *arg)
{
    struct hf_rpc *rpc = arg;

    return hf_service_succession(rpc->service) == HF_SUCCESSION_SOON;
}

struct hf_rpc *hf_rpc_new(uv_loop_t *loop, const struct hf_route *routes,
                          struct hf_service *service, const struct hf_tls_context *tls)
{
    struct hf_http_options options;
    struct hf_rpc *rpc = hf_calloc(1, sizeof *rpc);

    if (rpc == NULL)
        return NULL;
    hf_json_set_up();
    struct hf_http_handler handler = {
        .arg = rpc, .on_request = on_request, .on_closed = on_closed, .needs_cpu = needs_cpu};
    hf_http_options_default(&options, service->config);
    options.tls = tls;
    options.admission = &service->admission;
    rpc->routes = routes;
    rpc->service = service;
    rpc->recent = hf_recent_new();
    rpc->http = rpc->recent != NULL ? hf_http_server_new(loop, &options, &handler) : NULL;
    if (rpc->http == NULL) {
        hf_recent_free(rpc->recent);
        hf_free(rpc);
        return NULL;
    }
    uv_timer_init(loop, &rpc->sweep);
    rpc->sweep.data = rpc;
    uv_timer_start(&rpc->sweep, sweep_cb, SWEEP_MS, SWEEP_MS);
    hf_rpc_streams_init(rpc, loop);
    hf_held_calls_init(&rpc->held, loop);
    rpc->held.timer.data = rpc;
    return rpc;
}

enum hf_status hf_rpc_listen(struct hf_rpc *rpc, const char *address, int *out_port,
                             struct hf_error *err)
{
    return hf_http_listen(rpc->http, address, out_port, err);
}

/* The last of the timers frees the server's state: libuv uses their memory until this
 * callback. */
static void rpc_handle_closed(uv_handle_t *handle)
{
    struct hf_rpc *rpc = handle->data;

    if (--rpc->closing_left > 0)
        return;
    hf_recent_free(rpc->recent);
    hf_closed_free(rpc, rpc->closed);
}

static void rpc_http_closed(void *arg)
{
    struct hf_rpc *rpc = arg;

    hf_liveness_forget_all(rpc);
    hf_slices_stop(&rpc->beats);
    hf_sliced_cancel_all(rpc);
    rpc->closing_left = 3;
    uv_close((uv_handle_t *)&rpc->held.timer, rpc_handle_closed);
    uv_close((uv_handle_t *)&rpc->sweep, rpc_handle_closed);
    uv_close((uv_handle_t *)&rpc->heartbeat, rpc_handle_closed);
}

void hf_rpc_close(struct hf_rpc *rpc, void (*closed)(void *arg), void *arg)
{
    rpc->closed = (struct hf_closed){closed, arg};
    hf_sliced_cancel_all(rpc);
    hf_http_server_close(rpc->http, rpc_http_closed, rpc);
}

void hf_rpc_stats(const struct hf_rpc *rpc, struct hf_rpc_stats *out_stats)
{
    *out_stats = rpc->stats;
    hf_http_server_stats(rpc->http, &out_stats->http);
}
