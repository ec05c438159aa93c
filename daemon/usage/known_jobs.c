#include "daemon/usage/known_jobs.h"

#include "base/memory.h"
#include "loop/background.h"

#include <stdio.h>
#include <string.h>

enum { STEPS_PER_TURN = 128 };

/* The three texts of a job share one allocation, which begins with the ID. */
static bool job_add(struct hf_known_jobs *known, const struct hf_job_walk *walk)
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
    struct hf_survey_known_job *all = hf_grow(known->at, known->count, sizeof *all);
    if (all == NULL)
        return false;
    known->at = all;
    const size_t cluster_size = strlen(cluster) + 1;
    const size_t name_size = strlen(name) + 1;
    char *texts = hf_malloc(sizeof walk->id + cluster_size + name_size);
    if (texts == NULL)
        return false;
    all[known->count++] = (struct hf_survey_known_job){
        .job = memcpy(texts, walk->id, sizeof walk->id),
        .cluster = memcpy(texts + sizeof walk->id, cluster, cluster_size),
        .name = memcpy(texts + sizeof walk->id + cluster_size, name, name_size),
        .has_ended = status == HF_STATUS_ENDED,
        .is_running = status == HF_STATUS_RUNNING};
    return true;
}

/* Copies the next few jobs. The worker asks again in a later turn. */
static void copy_on_loop(struct hf_mail *mail)
{
    struct hf_known_jobs *known = HF_CONTAINER_OF(mail, struct hf_known_jobs, mail);
    struct hf_service *service = known->service;

    known->status = service->ops->leads(service) ? HF_OK : HF_CANCELED;
    if (known->status == HF_OK && known->walk.service == NULL) {
        known->state = hf_keyspace_ref(service->ops->confirmed(service, NULL));
        known->walk = (struct hf_job_walk){.service = service, .ks = known->state, .clusters = "*"};
    }
    hf_background_enter();
    for (int i = 0; i < STEPS_PER_TURN && known->status == HF_OK && !known->is_complete; i++) {
        const enum hf_job_step step = hf_job_walk_step(&known->walk);
        known->is_complete = step == HF_JOBS_ENDED;
        if (step == HF_JOB_FOUND && !job_add(known, &known->walk))
            known->status = HF_NO_MEMORY;
    }
    hf_background_leave();
    uv_sem_post(&known->done);
}

/* Only the loop may change the reference counts of a keyspace. */
static void release_on_loop(struct hf_mail *mail)
{
    struct hf_known_jobs *known = HF_CONTAINER_OF(mail, struct hf_known_jobs, mail);

    hf_keyspace_unref(known->state);
    uv_sem_post(&known->done);
}

static void run_on_loop(struct hf_known_jobs *known, void (*deliver)(struct hf_mail *mail))
{
    known->mail = (struct hf_mail){.deliver = deliver};
    hf_mailbox_post(known->mailbox, &known->mail);
    uv_sem_wait(&known->done);
}

enum hf_status hf_known_jobs_load(struct hf_known_jobs *known, struct hf_service *service,
                                  struct hf_mailbox *mailbox, struct hf_error *err)
{
    *known = (struct hf_known_jobs){.service = service, .mailbox = mailbox};
    if (uv_sem_init(&known->done, 0) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    while (known->status == HF_OK && !known->is_complete)
        run_on_loop(known, copy_on_loop);
    if (known->status == HF_OK)
        return HF_OK;
    hf_known_jobs_release(known);
    return hf_error_set(err, known->status, "cannot list the daemon's jobs: %s",
                        hf_status_text(known->status));
}

void hf_known_jobs_release(struct hf_known_jobs *known)
{
    run_on_loop(known, release_on_loop);
    uv_sem_destroy(&known->done);
    for (size_t i = 0; i < known->count; i++)
        hf_free((void *)(uintptr_t)known->at[i].job);
    hf_free(known->at);
}
