/* GET /v1/jobs/summary: what the first screen of the status page shows. The daemon counts, filters
 * and sorts, so that the response stays small however many jobs there are. */
#include "rpc/routes/handlers.h"

#include "base/heap.h"
#include "rpc/jobs/job_counts.h"
#include "rpc/jobs/job_walk.h"
#include "rpc/routes/pages.h"
#include "rpc/sliced_call.h"
#include "store/events.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ROWS_DEFAULT = 50,
    ROWS_MAX = 200,
    FAILOVERS_MAX = 24, /* listed for one job; the others are only counted */
    FAILOVERS_WINDOW_MS = 24 * 3600 * 1000,
};

enum sort { BY_HEALTH, BY_NAME, BY_CLUSTER, BY_STATE, BY_CHECKPOINT, SORTS };

struct query {
    char ns[HF_CALL_PARAM_SIZE];
    char match[HF_CALL_PARAM_SIZE * 4];
    int health; /* negative: any, as for the next one */
    int status;
    int sort;
    bool is_reversed;
};

/* A job that matches the query. */
struct row {
    struct hf_heap_node node; /* first */
    const struct query *query;
    uint64_t key;
    size_t position; /* in the walk */
    enum hf_job_source source;
    char id[HF_JOB_ID_SIZE];
    const char *name; /* follows the path */
    char path[];      /* the cluster's */
};

/* A heap sorts the rows one step at a time, and only as far as the page needs them. */
struct summary {
    struct hf_sliced_call sliced;
    struct query query;
    struct hf_job_walk walk;
    struct hf_job_counts counts;
    struct hf_heap rows;
    uint64_t skipped; /* rows before the page that are left */
    uint64_t left;
};

/* ---------------------------------------------------------------------------- the query */

static const char *health_name(int value)
{
    return value < HF_JOB_HEALTHS ? hf_job_health_name((enum hf_job_health)value) : NULL;
}

static const char *status_name(int value)
{
    return value < HF_JOB_STATUSES ? hf_job_status_name((enum hf_job_status)value) : NULL;
}

static const char *sort_name(int value)
{
    static const char *const names[SORTS] = {"health", "name", "cluster", "state", "checkpoint"};

    return value < SORTS ? names[value] : NULL;
}

/* Leaves *out unchanged if the parameter is absent. False: the call has been refused. */
static bool choice_parse(struct hf_call *call, const char *parameter, const char *(*name)(int),
                         int *out)
{
    char text[64];
    char names[256] = "";

    if (!hf_page_filter(call, parameter, text, sizeof text))
        return false;
    for (int i = 0; name(i) != NULL; i++) {
        size_t used = strlen(names);
        snprintf(names + used, sizeof names - used, "%s%s", i > 0 ? ", " : "", name(i));
        if (strcmp(name(i), text) == 0) {
            *out = i;
            return true;
        }
    }
    return text[0] == '\0' ||
           hf_call_refuse(call, HF_INVALID, "?%s= must be one of: %s", parameter, names);
}

static bool query_parse(struct hf_call *call, struct query *out)
{
    *out = (struct query){
        .health = -1, .status = -1, .is_reversed = hf_call_query_true(call, "reverse")};
    return hf_page_filter(call, "namespace", out->ns, sizeof out->ns) &&
           hf_page_filter(call, "match", out->match, sizeof out->match) &&
           choice_parse(call, "health", health_name, &out->health) &&
           choice_parse(call, "state", status_name, &out->status) &&
           choice_parse(call, "sort", sort_name, &out->sort);
}

static bool text_matches(const struct query *query, const struct hf_job_view *view)
{
    char cluster[2 * HF_NAME_MAX + 2];

    if (query->match[0] == '\0')
        return true;
    snprintf(cluster, sizeof cluster, "%s/%s", view->cluster->ns, view->cluster->name);
    return strcasestr(view->name, query->match) != NULL ||
           strcasestr(cluster, query->match) != NULL || strcasestr(view->id, query->match) != NULL;
}

/* ---------------------------------------------------------------------------- rows */

/* Each order begins with what needs attention. A job without a restorable checkpoint is older than
 * any other, unless it has ended. */
static uint64_t key_of(const struct query *query, const struct hf_job_view *view)
{
    const json_t *restorable = json_object_get(view->recovery, "last_restorable");

    switch (query->sort) {
    case BY_HEALTH:
        return view->health;
    case BY_STATE:
        return view->status;
    case BY_CHECKPOINT:
        return view->health == HF_HEALTH_INACTIVE
                   ? UINT64_MAX
                   : (uint64_t)json_integer_value(json_object_get(restorable, "completed_ms"));
    default:
        return 0;
    }
}

static bool row_add(struct summary *s, const struct hf_job_view *view)
{
    size_t path_size = strlen(view->cluster->ref.path) + 1;
    size_t name_size = strlen(view->name) + 1;
    struct row *row = hf_malloc(sizeof *row + path_size + name_size);

    if (row == NULL)
        return false;
    *row = (struct row){.query = &s->query,
                        .key = key_of(&s->query, view),
                        .position = s->rows.count,
                        .source = view->cluster->source,
                        .name = row->path + path_size};
    memcpy(row->id, view->id, sizeof view->id);
    memcpy(row->path, view->cluster->ref.path, path_size);
    memcpy(row->path + path_size, view->name, name_size);
    if (hf_heap_add(&s->rows, &row->node))
        return true;
    hf_free(row);
    return false;
}

static void rows_release(struct hf_sliced_call *sliced)
{
    struct hf_heap *rows = &HF_CONTAINER_OF(sliced, struct summary, sliced)->rows;

    for (size_t i = 0; i < rows->count; i++)
        hf_free(HF_CONTAINER_OF(rows->nodes[i], struct row, node));
    hf_heap_release(rows);
}

/* Jobs without a name follow the others. */
static int by_key_and_name(const struct row *a, const struct row *b)
{
    if (a->key != b->key)
        return a->key < b->key ? -1 : 1;
    if ((a->name[0] == '\0') != (b->name[0] == '\0'))
        return a->name[0] == '\0' ? 1 : -1;
    int order = strcasecmp(a->name, b->name);
    return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

static bool row_precedes(const struct hf_heap_node *left, const struct hf_heap_node *right)
{
    const struct row *a = (const struct row *)left;
    const struct row *b = (const struct row *)right;
    int order = a->query->sort == BY_CLUSTER ? strcmp(a->path, b->path) : 0;

    if (order == 0)
        order = by_key_and_name(a, b);
    return a->query->is_reversed ? order > 0 : order < 0;
}

/* ---------------------------------------------------------------------------- JSON */

/* The cluster's losses of a leader. */
static json_t *failovers_json(struct hf_call *call, struct hf_keyspace ks, const char *path)
{
    uint64_t now = call->service->ops->wall_ms(call->service);
    struct hf_events_walk walk;
    struct hf_event event;
    json_t *recent = json_array();
    json_int_t count = 0;
    uint64_t last_ms = 0;

    hf_events_walk_init(&walk, ks, path);
    while (hf_events_walk_next(&walk, &event)) {
        if (event.type != HF_EVENT_LEADER_LOST)
            continue;
        last_ms = event.time_ms;
        if (event.time_ms + FAILOVERS_WINDOW_MS < now)
            continue;
        if (++count > FAILOVERS_MAX)
            json_array_remove(recent, 0);
        json_array_append_new(recent, json_integer((json_int_t)event.time_ms));
    }
    return json_pack("{s:I, s:o, s:o}", "count", count, "times_ms", recent, "last_ms",
                     last_ms != 0 ? json_integer((json_int_t)last_ms) : json_null());
}

static json_t *row_json(struct hf_call *call, struct hf_keyspace ks, const struct row *row)
{
    struct hf_cluster_ref ref;
    struct hf_job_cluster cluster;
    struct hf_job_view view;

    snprintf(ref.path, sizeof ref.path, "%s", row->path);
    hf_job_cluster_init(&cluster, call->service, ks, row->source, &ref);
    hf_job_view_init(&view, &cluster, row->id);
    json_t *job = hf_job_view_json(&view);
    hf_job_view_release(&view);
    json_object_set_new(
        job, "failovers",
        row->source == HF_SOURCE_OBSERVED ? json_null() : failovers_json(call, ks, row->path));
    return job;
}

static json_t *counts_json(const uint64_t *counts, const char *(*name)(int))
{
    json_t *object = json_object();

    for (int i = 0; name(i) != NULL; i++)
        json_object_set_new(object, name(i), json_integer((json_int_t)counts[i]));
    return object;
}

/* ---------------------------------------------------------------------------- the handler */

static bool page_step(struct hf_sliced_call *sliced)
{
    struct summary *s = HF_CONTAINER_OF(sliced, struct summary, sliced);
    struct hf_heap_node *first = hf_heap_first(&s->rows);

    if (first == NULL || s->left == 0)
        return false;
    hf_heap_remove(&s->rows, first);
    hf_auto_free struct row *row = HF_CONTAINER_OF(first, struct row, node);
    if (s->skipped > 0) {
        s->skipped--;
    } else {
        s->left--;
        hf_sliced_item(sliced, row_json(sliced->call, sliced->ks, row));
    }
    return true;
}

static void page_begin(struct summary *s)
{
    struct hf_sliced_call *sliced = &s->sliced;

    hf_sliced_member(sliced, "total", json_integer((json_int_t)s->counts.jobs));
    hf_sliced_member(sliced, "health", counts_json(s->counts.by_health, health_name));
    hf_sliced_member(sliced, "state", counts_json(s->counts.by_status, status_name));
    hf_sliced_member(sliced, "matched", json_integer((json_int_t)s->rows.count));
    hf_sliced_list(sliced, "jobs");
    s->skipped = hf_call_query_number(sliced->call, "offset", 0, s->rows.count);
    s->left = hf_call_query_number(sliced->call, "limit", ROWS_DEFAULT, ROWS_MAX);
    sliced->step = page_step;
}

static bool gather_step(struct hf_sliced_call *sliced)
{
    struct summary *s = HF_CONTAINER_OF(sliced, struct summary, sliced);
    const struct query *query = &s->query;
    struct hf_job_view view;
    enum hf_job_step step = hf_job_walk_step(&s->walk);

    if (step == HF_JOBS_ENDED)
        page_begin(s);
    if (step != HF_JOB_FOUND)
        return true;
    hf_job_view_init(&view, &s->walk.cluster, s->walk.id);
    if (text_matches(query, &view)) {
        hf_job_counts_add(&s->counts, &view);
        if ((query->health < 0 || query->health == (int)view.health) &&
            (query->status < 0 || query->status == (int)view.status) && !row_add(s, &view))
            sliced->text.failed = HF_NO_MEMORY;
    }
    hf_job_view_release(&view);
    return true;
}

void hf_handler_job_summary(struct hf_call *call)
{
    struct summary *s = hf_sliced_new(call, sizeof *s, gather_step);

    if (s == NULL || !query_parse(call, &s->query))
        return;
    s->walk = (struct hf_job_walk){.service = call->service,
                                   .ks = s->sliced.ks,
                                   .clusters = call->who.clusters,
                                   .ns = s->query.ns,
                                   .includes_failed = true};
    s->rows.precedes = row_precedes;
    s->sliced.release = rows_release;
    hf_sliced_run(&s->sliced);
}
