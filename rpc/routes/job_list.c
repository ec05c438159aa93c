/* The jobs of one cluster or of all clusters: "Clusters and jobs" in docs/reference/http-api.md. */
#include "rpc/routes/handlers.h"

#include "rpc/jobs/job_walk.h"
#include "rpc/routes/pages.h"
#include "rpc/sliced_call.h"

#include <stdio.h>
#include <string.h>

enum { RANKS = 3 };

static json_t *job_json(const struct hf_job_cluster *cluster, const char *id)
{
    struct hf_job_view view;

    hf_job_view_init(&view, cluster, id);
    json_t *job = hf_job_view_json(&view);
    hf_job_view_release(&view);
    return job;
}

/* Jobs with a graph come first, then those with checkpoints or a counter, then the others. */
static int job_rank(const struct hf_job_cluster *cluster, const char *id)
{
    char suffix[64];
    struct hf_payload_info graph;
    struct hf_walk walk;

    if (hf_payload_get(cluster->ks, &cluster->ref, "graphs", id, &graph))
        return 0;
    snprintf(suffix, sizeof suffix, "/jobs/%.32s/", id);
    hf_walk_init(&walk, cluster->ks, cluster->ref.path, suffix);
    return hf_walk_step(&walk) ? 1 : 2;
}

json_t *hf_jobs_json(struct hf_call *call, const struct hf_cluster_ref *ref)
{
    struct hf_job_cluster cluster;
    char id[HF_JOB_ID_SIZE] = "";
    json_t *list = json_array();

    hf_job_cluster_init(&cluster, call->service, hf_call_confirmed(call), HF_SOURCE_PLUGIN, ref);
    for (int rank = 0; rank < RANKS; rank++) {
        while (hf_job_cluster_next(&cluster, id)) {
            if (job_rank(&cluster, id) == rank)
                json_array_append_new(list, job_json(&cluster, id));
        }
    }
    return list;
}

/* A session cluster can have thousands of jobs. */
struct cluster_jobs {
    struct hf_sliced_call sliced;
    struct hf_job_cluster cluster;
    char id[HF_JOB_ID_SIZE];
    int rank;
    bool includes_failed;
};

/* Follows the ranks. */
static bool failed_step(struct hf_sliced_call *sliced)
{
    struct cluster_jobs *c = HF_CONTAINER_OF(sliced, struct cluster_jobs, sliced);
    struct hf_job_cluster failed = c->cluster;

    failed.source = HF_SOURCE_RUN;
    if (!c->includes_failed || !hf_job_cluster_next(&failed, c->id))
        return false;
    if (!hf_job_cluster_has(&c->cluster, c->id))
        hf_sliced_item(sliced, job_json(&failed, c->id));
    return true;
}

static bool cluster_jobs_step(struct hf_sliced_call *sliced)
{
    struct cluster_jobs *c = HF_CONTAINER_OF(sliced, struct cluster_jobs, sliced);

    if (!hf_job_cluster_next(&c->cluster, c->id))
        sliced->step = ++c->rank < RANKS ? cluster_jobs_step : failed_step;
    else if (job_rank(&c->cluster, c->id) == c->rank)
        hf_sliced_item(sliced, job_json(&c->cluster, c->id));
    return true;
}

void hf_handler_jobs(struct hf_call *call)
{
    struct cluster_jobs *c = hf_sliced_new(call, sizeof *c, cluster_jobs_step);

    if (c == NULL)
        return;
    hf_job_cluster_init(&c->cluster, call->service, c->sliced.ks, HF_SOURCE_PLUGIN, &call->ref);
    c->includes_failed = hf_call_query_true(call, "failed");
    hf_sliced_list(&c->sliced, "jobs");
    hf_sliced_run(&c->sliced);
}

void hf_handler_job(struct hf_call *call)
{
    struct hf_job_cluster cluster;

    hf_job_cluster_init(&cluster, call->service, hf_call_confirmed(call), HF_SOURCE_PLUGIN,
                        &call->ref);
    if (hf_job_cluster_has(&cluster, call->params[2]))
        hf_call_answer(call, job_json(&cluster, call->params[2]));
    else
        hf_call_refuse(call, HF_NOT_FOUND, "job %s was not found%s", call->params[2],
                       hf_unmodified_advice(call));
}

struct page {
    struct hf_sliced_call sliced;
    struct hf_job_walk walk;
    char marker[HF_JOB_MARKER_SIZE];
    char ns[HF_CALL_PARAM_SIZE];
    char cluster[HF_CALL_PARAM_SIZE];
    char id[HF_CALL_PARAM_SIZE];
    uint64_t left;
};

static bool page_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);
    enum hf_job_step step = hf_job_walk_step(&p->walk);

    if (step != HF_JOB_FOUND)
        return step == HF_JOB_NOT_YET;
    if (p->left-- == 0) {
        hf_sliced_member(sliced, "next", json_string(p->marker));
        return false;
    }
    hf_sliced_item(sliced, job_json(&p->walk.cluster, p->walk.id));
    hf_job_walk_marker(&p->walk, p->marker);
    return true;
}

void hf_handler_all_jobs(struct hf_call *call)
{
    struct page *p = hf_sliced_new(call, sizeof *p, page_step);

    if (p == NULL || !hf_page_filter(call, "namespace", p->ns, sizeof p->ns) ||
        !hf_page_filter(call, "cluster", p->cluster, sizeof p->cluster) ||
        !hf_page_filter(call, "id", p->id, sizeof p->id))
        return;
    p->left = hf_page_limit(call);
    p->walk = (struct hf_job_walk){.service = call->service,
                                   .ks = p->sliced.ks,
                                   .clusters = call->who.clusters,
                                   .ns = p->ns,
                                   .name = p->cluster,
                                   .job = p->id,
                                   .includes_failed = hf_call_query_true(call, "failed")};
    if (!hf_page_text(call, "after", p->marker, sizeof p->marker))
        return;
    if (p->marker[0] != '\0' && !hf_job_walk_resume(&p->walk, p->marker)) {
        hf_call_refuse(call, HF_INVALID, "?after= must be the \"next\" of the previous page");
        return;
    }
    hf_sliced_list(&p->sliced, "jobs");
    hf_sliced_run(&p->sliced);
}
