#include "daemon/recover/searches.h"

#include "base/memory.h"
#include "base/text.h"
#include "daemon/recover/search_task.h"
#include "daemon/tasks/cluster_rules.h"
#include "daemon/tasks/directory_owners.h"
#include "loop/clock.h"
#include "store/catalog.h"

#include <stdio.h>
#include <string.h>

/* Running and waiting, of all clients and of one. */
enum { SEARCHES_MAX = 256, SEARCHES_PER_CLIENT_MAX = 32 };

struct search {
    struct hf_task task;
    LIST_ENTRY(search) link;
    struct hf_rpc *rpc;
    struct hf_recover_query *query;
};

struct hf_searches {
    struct hf_service *service;
    struct hf_queue *queue;
    LIST_HEAD(, search) list;
    bool leads;
};

/* ---------------------------------------------------------------------------- questions */

struct reading {
    struct hf_http_local response;
    struct hf_question *question;
};

static void read_done(struct hf_http_local *response)
{
    hf_auto_free struct reading *r = HF_CONTAINER_OF(response, struct reading, response);
    enum hf_status status = response->code == 0 ? HF_UNAVAILABLE : response->body.failed;
    struct hf_bytes body = status == HF_OK ? hf_buf_bytes(&response->body) : (struct hf_bytes){0};

    HF_WIRE(&r->question->reply, status);
    HF_WIRE(&r->question->reply, response->code);
    hf_wire_bytes(&r->question->reply, &body);
    hf_buf_release(&response->body);
    hf_question_reply(r->question);
}

static void get_answer(const struct search *search, const char *target, size_t limit,
                       struct hf_question *question)
{
    struct reading *r = hf_malloc(sizeof *r);

    if (r == NULL) {
        hf_question_reply(question);
        return;
    }
    *r = (struct reading){{.body = HF_BUF(limit), .done = read_done}, question};
    hf_rpc_get(search->rpc, &search->query->who, target, &r->response);
}

static void rules_answer(const struct hf_searches *searches, const struct search *search,
                         const char *cluster, struct hf_question *question)
{
    const size_t size = strcspn(cluster, "/");
    char ns[HF_NAME_MAX + 1];

    snprintf(ns, sizeof ns, "%.*s", (int)size, cluster);
    if (cluster[size] == '/' &&
        hf_clusters_fit(search->query->who.clusters, ns, cluster + size + 1))
        hf_named_cluster_rules_write(&question->reply, searches->service, ns, cluster + size + 1);
    hf_question_reply(question);
}

static bool question_answer(void *owner, struct hf_question *question)
{
    struct hf_task *task = question->run->task;
    const char *text = NULL;
    size_t limit = 0;
    uint8_t kind;

    HF_WIRE(&question->asked, kind);
    hf_wire_borrowed(&question->asked, &text);
    HF_WIRE(&question->asked, limit);
    if (task == NULL || text == NULL)
        hf_question_reply(question);
    else if (kind == HF_SEARCH_GET)
        get_answer(HF_CONTAINER_OF(task, struct search, task), text, limit, question);
    else
        rules_answer(owner, HF_CONTAINER_OF(task, struct search, task), text, question);
    return true;
}

/* ---------------------------------------------------------------------------- searches */

static void search_end(struct search *search, json_t *answer, const struct hf_error *failure)
{
    struct hf_recover_query *query = search->query;

    LIST_REMOVE(search, link);
    hf_task_remove(&search->task);
    hf_free(search);
    query->done(query, answer, failure);
}

static void search_start(struct hf_run *run)
{
    const struct hf_recover_query *query = HF_CONTAINER_OF(run->task, struct search, task)->query;
    struct hf_service *service = ((const struct hf_searches *)run->owner)->service;
    const struct hf_access *access = service->access;
    hf_auto_buf struct hf_buf owners = HF_BUF(HF_WIRE_MAX);
    hf_auto_buf struct hf_buf ignored = HF_BUF(0);
    struct hf_search_order order = {
        .request = query->request,
        .has_rules = access != NULL && hf_access_folders_of(access, "", "", &ignored)};
    struct hf_wire request = hf_wire_writer();

    memcpy(order.clusters, query->who.clusters, sizeof order.clusters);
    HF_WIRE(&request, order);
    if (!hf_directory_owners_append(service, order.clusters, &owners))
        hf_wire_fail(&request);
    hf_wire_bytes(&request, &(struct hf_bytes){owners.data, owners.size});
    hf_run_send(run, &request, 0);
}

static void search_done(struct hf_run *run, struct hf_wire *result, const struct hf_error *failure)
{
    struct hf_task *task = run->task;
    struct hf_error err = {0};
    json_auto_t *answer = NULL;

    hf_run_end(run);
    if (task == NULL)
        return;
    hf_json_begin();
    if (result != NULL) {
        hf_wire_error(result, &err);
        hf_wire_json(result, &answer);
    }
    if (result == NULL || !hf_wire_is_good(result))
        hf_error_set(&err, HF_UNAVAILABLE, "the search has failed: %s",
                     result == NULL ? failure->text : "out of memory");
    else if (err.status == HF_OK && answer == NULL)
        hf_error_set(&err, HF_INTERNAL, "the result cannot be encoded as JSON");
    search_end(HF_CONTAINER_OF(task, struct search, task),
               err.status == HF_OK ? json_incref(answer) : NULL, &err);
}

static bool has_room(const struct hf_searches *searches, uint64_t client)
{
    const struct search *search;
    size_t count = 0;
    size_t own = 0;

    LIST_FOREACH(search, &searches->list, link) {
        count++;
        own += search->task.team == client;
    }
    return count < SEARCHES_MAX && own < SEARCHES_PER_CLIENT_MAX;
}

static const struct hf_error not_leading = {HF_NOT_LEADER, "this replica is no longer the leader"};

/* The storage of a job is not known yet, so the clients share the slots by their clusters. */
void hf_searches_start(struct hf_searches *searches, struct hf_rpc *rpc,
                       struct hf_recover_query *query)
{
    static const struct hf_error crowded = {HF_LIMIT,
                                            "too many searches are waiting; retry the request"};
    static const struct hf_error no_memory = {HF_NO_MEMORY, "out of memory"};
    const char *clusters = query->who.clusters;
    const uint64_t client = hf_text_hash(HF_TEXT_HASH, clusters, strlen(clusters));

    if (!searches->leads || !has_room(searches, client)) {
        query->done(query, NULL, searches->leads ? &crowded : &not_leading);
        return;
    }
    struct search *search = hf_malloc(sizeof *search);
    if (search == NULL) {
        query->done(query, NULL, &no_memory);
        return;
    }
    *search =
        (struct search){.task = {.due_at = hf_clock_now_ms(), .storage = client, .team = client},
                        .rpc = rpc,
                        .query = query};
    LIST_INSERT_HEAD(&searches->list, search, link);
    hf_task_add(searches->queue, &search->task);
    hf_queue_kick(searches->queue);
}

static void on_lead(void *owner)
{
    ((struct hf_searches *)owner)->leads = true;
}

static void on_lost_lead(void *owner)
{
    struct hf_searches *searches = owner;

    searches->leads = false;
    for (struct search *search = LIST_FIRST(&searches->list), *next; search != NULL;
         search = next) {
        next = LIST_NEXT(search, link);
        hf_json_begin();
        search_end(search, NULL, &not_leading);
    }
}

struct hf_searches *hf_searches_new(struct hf_runner *runner, struct hf_service *service)
{
    static const struct hf_queue_ops ops = {.start = search_start,
                                            .done = search_done,
                                            .answer = question_answer,
                                            .lead = on_lead,
                                            .lost_lead = on_lost_lead,
                                            .free = hf_free};
    struct hf_searches *searches = hf_calloc(1, sizeof *searches);

    if (searches == NULL)
        return NULL;
    searches->service = service;
    searches->queue = hf_queue_new(runner, &hf_recover_kind, &ops, searches);
    return searches;
}
