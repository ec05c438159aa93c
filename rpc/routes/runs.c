/* GET /v1/runs: "Runs" in docs/reference/http-api.md. Each page reads all runs in the requested
 * range, and a heap orders as many of them as the page needs. */
#include "rpc/routes/handlers.h"

#include "base/heap.h"
#include "base/text.h"
#include "rpc/jobs/cluster_range.h"
#include "rpc/jobs/run_view.h"
#include "rpc/patterns.h"
#include "rpc/routes/pages.h"
#include "rpc/sliced_call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A run's place in the list. It does not change when the run ends. */
struct place {
    uint64_t started_ms;
    uint64_t hash; /* of cluster and job */
};

struct row {
    struct hf_heap_node node; /* first */
    struct place place;
    struct hf_entry entry;
};

struct page {
    struct hf_sliced_call sliced;
    char ns[HF_CALL_PARAM_SIZE];
    char cluster[HF_CALL_PARAM_SIZE];
    char job[HF_CALL_PARAM_SIZE];
    char name[3 * HF_JOB_NAME_SIZE];
    struct hf_cluster_range range;
    struct hf_walk walk;
    bool is_in_ended;
    struct hf_heap rows;
    struct place after;
    uint64_t left;
};

static bool place_precedes(struct place a, struct place b)
{
    return a.started_ms != b.started_ms ? a.started_ms > b.started_ms : a.hash > b.hash;
}

static bool row_precedes(const struct hf_heap_node *a, const struct hf_heap_node *b)
{
    return place_precedes(((const struct row *)a)->place, ((const struct row *)b)->place);
}

static void rows_release(struct hf_sliced_call *sliced)
{
    struct hf_heap *rows = &HF_CONTAINER_OF(sliced, struct page, sliced)->rows;

    for (size_t i = 0; i < rows->count; i++)
        hf_free(HF_CONTAINER_OF(rows->nodes[i], struct row, node));
    hf_heap_release(rows);
}

static bool write_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);
    struct hf_heap_node *first = hf_heap_first(&p->rows);
    struct hf_cluster_ref ref;
    struct hf_job_run run;

    if (first == NULL)
        return false;
    if (p->left-- == 0) {
        hf_sliced_member(sliced, "next",
                         json_sprintf("%" PRIx64 ".%" PRIx64, p->after.started_ms, p->after.hash));
        return false;
    }
    hf_heap_remove(&p->rows, first);
    hf_auto_free struct row *row = HF_CONTAINER_OF(first, struct row, node);
    p->after = row->place;
    if (hf_runs_decode(&row->entry, &ref, &run))
        hf_sliced_item(sliced, hf_run_json(sliced->call->service, sliced->ks, &ref, &run));
    return true;
}

static bool filter_fits(const char *filter, const char *text)
{
    return filter[0] == '\0' || strcmp(filter, text) == 0;
}

static bool is_requested(const struct page *p, const struct hf_cluster_ref *ref,
                         const struct hf_job_run *run)
{
    const struct hf_call *call = p->sliced.call;
    char ns[HF_NAME_MAX + 1];
    char cluster[HF_NAME_MAX + 1];
    char name[HF_JOB_NAME_SIZE] = "";

    if (!filter_fits(p->job, run->job) ||
        !hf_cluster_ref_names(ref->path, ns, cluster, sizeof ns) || !filter_fits(p->ns, ns) ||
        !filter_fits(p->cluster, cluster) || !hf_clusters_fit_path(call->who.clusters, ref->path))
        return false;
    if (p->name[0] != '\0')
        hf_run_name_get(call->service, p->sliced.ks, ref, run, name);
    return filter_fits(p->name, name);
}

static void row_add(struct page *p, const struct hf_cluster_ref *ref, const struct hf_job_run *run)
{
    uint64_t hash = hf_text_hash(HF_TEXT_HASH, ref->path, strlen(ref->path));
    const struct row found = {
        .place = {run->started_ms, hf_text_hash(hash, run->job, sizeof run->job)},
        .entry = p->walk.entry};

    if (!place_precedes(p->after, found.place))
        return;
    struct row *row = hf_memdup(&found, sizeof found);
    if (row == NULL || !hf_heap_add(&p->rows, &row->node)) {
        hf_free(row);
        p->sliced.text.failed = HF_NO_MEMORY;
    }
}

static bool gather_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);
    struct hf_cluster_ref ref;
    struct hf_job_run run;

    if (hf_walk_step(&p->walk)) {
        if (hf_runs_decode(&p->walk.entry, &ref, &run) && is_requested(p, &ref, &run))
            row_add(p, &ref, &run);
    } else if (!p->is_in_ended) {
        p->is_in_ended = true;
        hf_runs_walk(&p->walk, sliced->ks, true, p->range.first.path);
    } else {
        sliced->step = write_step;
    }
    return true;
}

/* False: the call has been refused. */
static bool after_parse(struct hf_call *call, struct place *out)
{
    char text[64];
    char *end;

    *out = (struct place){UINT64_MAX, UINT64_MAX};
    if (!hf_page_filter(call, "after", text, sizeof text))
        return false;
    if (text[0] == '\0')
        return true;
    out->started_ms = strtoull(text, &end, 16);
    if (*end == '.' && end[1] != '\0') {
        out->hash = strtoull(end + 1, &end, 16);
        if (*end == '\0')
            return true;
    }
    return hf_call_refuse(call, HF_INVALID, "?after= must be the \"next\" of the previous page");
}

void hf_handler_runs(struct hf_call *call)
{
    struct page *p = hf_sliced_new(call, sizeof *p, gather_step);

    if (p == NULL || !hf_page_filter(call, "namespace", p->ns, sizeof p->ns) ||
        !hf_page_filter(call, "cluster", p->cluster, sizeof p->cluster) ||
        !hf_page_filter(call, "job", p->job, sizeof p->job) ||
        !hf_page_filter(call, "name", p->name, sizeof p->name) || !after_parse(call, &p->after))
        return;
    /* The records have cut names. */
    p->name[HF_RUNS_TEXT_MAX] = '\0';
    hf_text_mend(p->name);
    p->left = hf_page_limit(call);
    p->rows.precedes = row_precedes;
    p->sliced.release = rows_release;
    hf_cluster_range_init(&p->range, call->who.clusters, p->ns, p->cluster);
    hf_runs_walk(&p->walk, p->sliced.ks, false, p->range.first.path);
    hf_sliced_list(&p->sliced, "runs");
    hf_sliced_run(&p->sliced);
}
