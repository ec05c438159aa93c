/* GET /metrics, in Prometheus text format 0.0.4: the daemon's own figures, then those of the jobs. */
#include "rpc/routes/handlers.h"

#include "rpc/jobs/job_counts.h"
#include "rpc/jobs/job_metrics.h"
#include "rpc/jobs/job_walk.h"
#include "rpc/sliced_call.h"

struct scrape {
    struct hf_sliced_call sliced;
    bool leads; /* when the scrape began */
    struct hf_metrics_cursor cursor;
    struct hf_job_metrics checkpoints;
    struct hf_job_walk walk;
    struct hf_job_counts counts;
};

/* A replica that has lost the leadership meanwhile no longer knows the jobs' health. */
static bool counts_step(struct hf_sliced_call *sliced)
{
    struct scrape *s = HF_CONTAINER_OF(sliced, struct scrape, sliced);
    struct hf_job_view view;
    enum hf_job_step step = hf_job_walk_step(&s->walk);

    if (step == HF_JOB_FOUND) {
        hf_job_view_init(&view, &s->walk.cluster, s->walk.id);
        hf_job_counts_add(&s->counts, &view);
        hf_job_view_release(&view);
    } else if (step == HF_JOBS_ENDED && s->walk.service->ops->leads(s->walk.service)) {
        hf_job_counts_print(&s->counts, &sliced->text);
    }
    return step != HF_JOBS_ENDED;
}

static bool checkpoints_step(struct hf_sliced_call *sliced)
{
    struct scrape *s = HF_CONTAINER_OF(sliced, struct scrape, sliced);

    if (!hf_job_metrics_step(&s->checkpoints, &sliced->text))
        sliced->step = counts_step;
    return true;
}

/* A standby would report stale series of the jobs under the leader's labels. */
static bool daemon_step(struct hf_sliced_call *sliced)
{
    struct scrape *s = HF_CONTAINER_OF(sliced, struct scrape, sliced);
    struct hf_service *service = sliced->call->service;

    if (service->ops->metrics(service, &s->cursor, &sliced->text))
        return true;
    sliced->step = checkpoints_step;
    return s->leads;
}

static void scrape_release(struct hf_sliced_call *sliced)
{
    hf_job_metrics_release(&HF_CONTAINER_OF(sliced, struct scrape, sliced)->checkpoints);
}

void hf_handler_metrics(struct hf_call *call)
{
    struct hf_service *service = call->service;
    const char *clusters = call->who.clusters;
    struct scrape *s = hf_sliced_new(call, sizeof *s, daemon_step);

    if (s == NULL)
        return;
    struct hf_keyspace ks = s->sliced.ks;
    s->leads = service->ops->leads(service);
    s->cursor = (struct hf_metrics_cursor){.ks = ks, .clusters = clusters};
    s->checkpoints = (struct hf_job_metrics){
        .ks = ks, .clusters = clusters, .series_max = service->config->metrics_jobs};
    s->walk = (struct hf_job_walk){
        .service = service, .ks = ks, .clusters = clusters, .includes_failed = true};
    s->sliced.content_type = "text/plain; version=0.0.4; charset=utf-8";
    s->sliced.release = scrape_release;
    hf_sliced_run(&s->sliced);
}
