/* The reply is `true` and a job, for each job, and then `false`. */
#include "daemon/usage/known_jobs.h"

#include "base/memory.h"
#include "daemon/gc/root_loader.h"
#include "loop/background.h"
#include "rpc/jobs/job_walk.h"

#include <stdio.h>

struct answer {
    struct hf_slices slices;
    struct hf_question *question;
    struct hf_job_walk walk;
    struct hf_walk runs; /* follows the jobs */
};

static bool job_wire(struct hf_wire *w, struct hf_survey_known_job *job)
{
    bool has_job = job != NULL;

    HF_WIRE(w, has_job);
    if (!has_job || job == NULL)
        return false;
    hf_wire_borrowed(w, &job->job);
    hf_wire_borrowed(w, &job->cluster);
    hf_wire_borrowed(w, &job->name);
    HF_WIRE(w, job->is_run);
    if (job->is_run) {
        hf_wire_borrowed(w, &job->status);
        hf_wire_borrowed(w, &job->directory);
    }
    HF_WIRE(w, job->ended_ms);
    HF_WIRE(w, job->has_ended);
    HF_WIRE(w, job->is_ending);
    HF_WIRE(w, job->is_abandoned);
    HF_WIRE(w, job->state);
    return hf_wire_is_good(w);
}

static void job_write(struct hf_wire *w, const struct hf_job_walk *walk)
{
    const struct hf_job_cluster *c = &walk->cluster;
    const enum hf_job_status status = hf_job_status_get(c, walk->id);
    char cluster[2 * HF_NAME_MAX + 2];
    char name[HF_JOB_NAME_SIZE];

    if (c->source == HF_SOURCE_ZOOKEEPER)
        snprintf(cluster, sizeof cluster, "%s", c->name);
    else
        snprintf(cluster, sizeof cluster, "%s/%s", c->ns, c->name);
    hf_job_name_get(walk->service, walk->ks, c->ref.path, walk->id, name);
    struct hf_survey_known_job job = {.job = walk->id, .cluster = cluster, .name = name};
    hf_survey_known_job_set_state(&job, hf_job_status_name(status), c->is_led);
    job.is_abandoned = hf_yarn_has_ended(c->yarn) && c->source != HF_SOURCE_OBSERVED;
    job_wire(w, &job);
}

/* False: there are no more ended runs. */
static bool run_write(struct hf_wire *w, struct hf_walk *runs)
{
    struct hf_cluster_ref ref;
    struct hf_job_run run;
    char name[HF_JOB_NAME_SIZE];
    char directory[HF_RUNS_PATH_MAX + 1];

    if (!hf_walk_step(runs))
        return false;
    if (hf_runs_decode(&runs->entry, &ref, &run) && run.status != HF_RUN_OPEN) {
        const struct hf_cluster_label cluster = hf_cluster_label(ref.path);
        job_wire(w, &(struct hf_survey_known_job){
                        .job = run.job,
                        .cluster = cluster.text,
                        .name = hf_bytes_text(run.name, name, sizeof name) ? name : "",
                        .is_run = true,
                        .status = hf_job_result_name(run.status),
                        .directory = hf_bytes_text(hf_runs_parent(run.checkpoint.path), directory,
                                                   sizeof directory)
                                         ? directory
                                         : "",
                        .ended_ms = run.ended_ms});
    }
    return true;
}

static bool answer_step(struct hf_slices *slices)
{
    struct answer *a = HF_CONTAINER_OF(slices, struct answer, slices);
    const bool leads = a->walk.service->ops->leads(a->walk.service);
    const enum hf_job_step step = leads ? hf_job_walk_step(&a->walk) : HF_JOBS_ENDED;

    if (step == HF_JOB_FOUND)
        job_write(&a->question->reply, &a->walk);
    if (step != HF_JOBS_ENDED || (leads && run_write(&a->question->reply, &a->runs)))
        return true;
    job_wire(&a->question->reply, NULL);
    if (!leads)
        hf_wire_fail(&a->question->reply);
    hf_question_reply(a->question);
    hf_keyspace_unref(a->walk.ks);
    hf_free(a);
    return false;
}

void hf_known_jobs_answer(uv_loop_t *loop, struct hf_service *service, struct hf_question *question)
{
    struct answer *a = hf_calloc(1, sizeof *a);

    if (a == NULL) {
        hf_question_reply(question);
        return;
    }
    a->slices.step = answer_step;
    a->question = question;
    a->walk = (struct hf_job_walk){.service = service,
                                   .ks = hf_keyspace_ref(service->ops->confirmed(service, NULL)),
                                   .clusters = "*"};
    hf_runs_walk(&a->runs, a->walk.ks, true, "");
    hf_slices_start(&a->slices, loop);
}

enum hf_status hf_known_jobs_load(struct hf_known_jobs *known, struct hf_slot *slot,
                                  struct hf_error *err)
{
    struct hf_survey_known_job job = {0};

    *known = (struct hf_known_jobs){.reply = hf_question_of(HF_ASK_KNOWN_JOBS)};
    enum hf_status status = hf_slot_ask(slot, &known->reply, NULL);
    while (status == HF_OK && job_wire(&known->reply, &job)) {
        struct hf_survey_known_job *all = hf_grow(known->at, known->count, sizeof *all);
        if (all == NULL) {
            status = HF_NO_MEMORY;
        } else {
            known->at = all;
            all[known->count++] = job;
        }
    }
    if (status == HF_OK && !hf_wire_is_good(&known->reply))
        status = HF_NO_MEMORY;
    return status == HF_OK ? HF_OK
                           : hf_error_set(err, status, "cannot list the daemon's jobs: %s",
                                          hf_status_text(status));
}

void hf_known_jobs_release(struct hf_known_jobs *known)
{
    hf_wire_release(&known->reply);
    hf_free(known->at);
}
