/* What the daemon does about files of old checkpoints: docs/concepts/gc.md, docs/reference/http-api.md section 7.
 * This is the leader's own knowledge, not part of the stored state, so no barrier is needed.
 */
#include "rpc/routes/handlers.h"

#include "base/memory.h"
#include "rpc/routes/pages.h"

#include <stdio.h>
#include <string.h>

void hf_handler_gc(struct hf_call *call)
{
    json_t *answer = call->service->ops->gc_status(call->service, call->who.clusters);
    const json_t *now = json_object_get(answer, "now");

    if (json_is_object(now) && !hf_call_sees(call, now))
        json_object_set_new(answer, "now", json_null());
    if (hf_call_is_scoped(call))
        json_object_set_new(answer, "scoped", json_true());
    hf_call_answer(call, answer);
}

static json_t *jobs_fetch(struct hf_call *call, const char *after, uint64_t limit)
{
    return call->service->ops->gc_jobs(call->service, call->who.clusters, after, limit);
}

void hf_handler_gc_jobs(struct hf_call *call)
{
    hf_page_of_jobs(call, jobs_fetch);
}

/* Paths, totals and causes reveal other clusters, and most directories have no known cluster. */
void hf_handler_usage(struct hf_call *call)
{
    const uint64_t directory = hf_call_query_number(call, "directory", 0, UINT32_MAX);
    const uint64_t after = hf_call_query_number(call, "after", 0, UINT32_MAX);
    const uint64_t limit = hf_page_limit(call);

    hf_page_answer(call,
                   hf_call_is_scoped(call)
                       ? json_pack("{s:b, s:[], s:[]}", "scoped", 1, "directories", "entries")
                       : call->service->ops->usage(call->service, directory, after, limit),
                   "entries", NULL);
}

/* False: the call has been refused. A new job is unknown until the collector has come across it. */
static bool is_known(struct hf_call *call, json_t **out_job)
{
    const struct hf_service_ops *ops = call->service->ops;

    if (ops->gc_job(call->service, call->ref.path, call->params[2], out_job))
        return true;
    return hf_call_refuse(call, HF_NOT_FOUND, "job %s is not tracked by garbage collection (yet)",
                          call->params[2]);
}

void hf_handler_gc_job(struct hf_call *call)
{
    json_t *job = NULL;

    if (is_known(call, &job))
        hf_call_answer(call, job);
}

/* Only asks for it: the work is done later, on a worker thread. */
static void collection_ask(struct hf_call *call, bool run)
{
    enum hf_status status = call->service->ops->gc_ask(call->service, call->ref.path,
                                                       call->params[2], run, &call->error);

    if (status != HF_OK)
        hf_call_fail(call, status);
    else
        hf_call_answer(call, json_pack("{s:b}", "accepted", 1));
}

void hf_handler_gc_plan(struct hf_call *call)
{
    collection_ask(call, false);
}

static void run_asked(struct hf_call *call)
{
    collection_ask(call, true);
}

/* Deletes files, so it is recorded first. */
void hf_handler_gc_run(struct hf_call *call)
{
    if (is_known(call, NULL))
        hf_call_audit(call, run_asked);
}

struct roots_call {
    struct hf_roots_query query;
    struct hf_call *call;
};

/* User code can read a JobManager's token, so that role does not get the paths of other clusters. A
 * root without a cluster may be one of them. */
static void foreign_roots_remove(json_t *page)
{
    json_t *roots = json_object_get(page, "roots");
    size_t count = json_array_size(roots);

    for (size_t i = count; i-- > 0;) {
        const json_t *root = json_array_get(roots, i);
        if (json_is_true(json_object_get(root, "hidden")) ||
            json_string_length(json_object_get(root, "cluster")) == 0)
            json_array_remove(roots, i);
    }
    if (json_array_size(roots) < count)
        json_object_set_new(page, "incomplete",
                            json_string("the role jobmanager cannot list the files that other "
                                        "clusters need; use a read-only or admin token"));
}

static void roots_done(struct hf_roots_query *query, json_t *page)
{
    struct hf_call *call = HF_CONTAINER_OF(query, struct roots_call, query)->call;

    if (call->who.role == HF_ROLE_JOBMANAGER && strcmp(call->who.clusters, "*") != 0)
        foreign_roots_remove(page);
    if (query->error.status != HF_OK)
        hf_call_refuse(call, query->error.status, "%s", query->error.text);
    else
        hf_page_answer(call, page, "roots", NULL);
}

/* The daemon submits the barrier itself, and only for the first page. */
void hf_handler_roots(struct hf_call *call)
{
    struct roots_call *roots = hf_calloc(1, sizeof *roots);

    if (roots == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    call->arg = roots;
    call->arg_free = hf_free;
    roots->call = call;
    roots->query.clusters = call->who.clusters;
    roots->query.limit = hf_page_limit(call);
    roots->query.done = roots_done;
    if (!hf_page_text(call, "after", roots->query.after, sizeof roots->query.after))
        return;
    call->service->ops->roots(call->service, &roots->query);
}
