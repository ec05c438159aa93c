#include "daemon/verify/job_table.h"

#include "base/memory.h"
#include "loop/background.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

static int by_names(const void *names, const void *job)
{
    const char *const *key = names;

    return -hf_listed_job_order(&(*(struct hf_tabled_job *const *)job)->listed, key[0], key[1]);
}

size_t hf_job_table_place(const struct hf_job_table *t, const char *cluster, const char *id)
{
    const char *const names[] = {cluster, id};

    return hf_search(names, (const void *)t->jobs, t->count, sizeof *t->jobs, by_names);
}

struct hf_tabled_job *hf_job_table_find(const struct hf_job_table *t, const char *cluster,
                                        const char *id)
{
    const size_t at = hf_job_table_place(t, cluster, id);

    return at < t->count && hf_listed_job_order(&t->jobs[at]->listed, cluster, id) == 0
               ? t->jobs[at]
               : NULL;
}

static struct hf_tabled_job *job_new(const struct hf_job_table *t, const char *cluster)
{
    struct hf_tabled_job *job = hf_calloc(1, t->ops->job_size);

    if (job == NULL)
        return NULL;
    job->task = (struct hf_task){.due_at = HF_NEVER, .team = hf_task_team(cluster)};
    hf_task_add(t->queue, &job->task);
    return job;
}

static void job_free(const struct hf_job_table *t, struct hf_tabled_job *job)
{
    hf_task_remove(&job->task);
    t->ops->release(job);
    hf_free(job->listed.cluster);
    hf_free(job);
}

struct hf_tabled_job *hf_job_table_add(struct hf_job_table *t, const char *cluster, const char *id)
{
    const size_t at = hf_job_table_place(t, cluster, id);

    if (hf_job_table_find(t, cluster, id) != NULL)
        return NULL;
    struct hf_tabled_job **jobs = hf_realloc((void *)t->jobs, (t->count + 1) * sizeof *jobs);
    if (jobs == NULL)
        return NULL;
    t->jobs = jobs;
    char *copy = hf_strdup(cluster);
    struct hf_tabled_job *job = copy != NULL ? job_new(t, cluster) : NULL;
    if (job == NULL) {
        hf_free(copy);
        return NULL;
    }
    job->listed.cluster = copy;
    snprintf(job->listed.id, sizeof job->listed.id, "%s", id);
    memmove((void *)(jobs + at + 1), (void *)(jobs + at), (t->count++ - at) * sizeof *jobs);
    jobs[at] = job;
    return job;
}

void hf_job_table_remove(struct hf_job_table *t, struct hf_tabled_job *job)
{
    const size_t at = hf_job_table_place(t, job->listed.cluster, job->listed.id);

    memmove((void *)(t->jobs + at), (void *)(t->jobs + at + 1),
            (--t->count - at) * sizeof *t->jobs);
    job_free(t, job);
}

void hf_job_table_clear(struct hf_job_table *t)
{
    while (t->count > 0)
        job_free(t, t->jobs[--t->count]);
    hf_free((void *)t->jobs);
    t->jobs = NULL;
    hf_keyspace_unref(t->previous);
    t->previous = (struct hf_keyspace){0};
    t->is_canceled = true;
}

/* ---------------------------------------------------------------------------- the listing */

struct merge {
    struct hf_tabled_job **jobs;
    size_t count;
    size_t old; /* the next entry of the table */
};

/* Passes the entries before `listed`, or all with NULL. Returns the entry of `listed`, or NULL. */
static struct hf_tabled_job *merge_up_to(struct hf_job_table *t, struct merge *m,
                                         const struct hf_listed_job *listed)
{
    for (; m->old < t->count; m->old++) {
        struct hf_tabled_job *job = t->jobs[m->old];
        const int order =
            listed != NULL ? hf_listed_job_order(&job->listed, listed->cluster, listed->id) : -1;
        if (order >= 0)
            return order == 0 ? job : NULL;
        if (t->ops->outlives(t, job)) {
            job->is_listed = false;
            m->jobs[m->count++] = job;
        } else {
            job_free(t, job);
        }
    }
    return NULL;
}

/* False: no memory, and the table is unchanged. The callbacks must not search the table. */
static bool table_merge(struct hf_job_table *t)
{
    struct merge m = {.jobs = hf_calloc(t->listing.count + t->count, sizeof *m.jobs)};

    if (m.jobs == NULL)
        return false;
    t->added = 0;
    for (size_t i = 0; i < t->listing.count; i++) {
        struct hf_listed_job *listed = &t->listing.at[i];
        struct hf_tabled_job *known = merge_up_to(t, &m, listed);
        if (!t->ops->wants(t, listed, known))
            continue;
        struct hf_tabled_job *job = known != NULL ? known : job_new(t, listed->cluster);
        if (job == NULL)
            continue;
        t->ops->update(t, job, listed);
        m.old += known != NULL;
        t->added += known == NULL;
        hf_free(job->listed.cluster);
        job->listed = *listed;
        listed->cluster = NULL;
        job->is_listed = true;
        job->task.storage = listed->storage;
        m.jobs[m.count++] = job;
    }
    merge_up_to(t, &m, NULL);
    hf_free((void *)t->jobs);
    t->jobs = m.jobs;
    t->count = m.count;
    return true;
}

static void listing_run(struct hf_job *work)
{
    struct hf_job_table *t = HF_CONTAINER_OF(work, struct hf_job_table, work);
    const uint64_t before_ns = hf_thread_cpu_ns();

    (t->ops->list != NULL ? t->ops->list : hf_stored_jobs_list)(t->ks, t->service->config,
                                                                t->clusters, &t->listing);
    t->cpu_ms = (hf_thread_cpu_ns() - before_ns) / 1000000;
}

static void listing_done(struct hf_job *work)
{
    struct hf_job_table *t = HF_CONTAINER_OF(work, struct hf_job_table, work);

    hf_background_enter();
    t->is_listing = false;
    const bool is_merged = !t->is_canceled && !t->listing.is_incomplete && table_merge(t);
    if (is_merged && t->ops->keeps_previous) {
        hf_keyspace_unref(t->previous);
        t->previous = hf_keyspace_ref(t->ks);
    }
    hf_keyspace_unref(t->ks);
    hf_job_listing_release(&t->listing);
    if (!t->is_canceled)
        t->ops->listed(t, is_merged);
    hf_queue_kick(t->queue);
    hf_background_leave();
}

void hf_job_table_refresh(struct hf_job_table *t)
{
    if (t->is_listing)
        return;
    t->is_canceled = false;
    t->started_at = hf_clock_now_ms();
    t->started_ms = hf_clock_wall_ms();
    t->ks = hf_keyspace_ref(t->service->ops->confirmed(t->service, &t->revision));
    t->work = (struct hf_job){.run = listing_run, .done = listing_done};
    t->is_listing = hf_runner_offload(t->runner, &t->work);
    if (!t->is_listing)
        hf_keyspace_unref(t->ks);
}
