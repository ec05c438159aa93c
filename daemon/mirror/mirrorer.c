/* A worker lists the jobs whenever the state has changed. A job is due when the listing shows a new
 * checkpoint, after a pause if its last copy failed, and otherwise every HF_MIRROR_RECHECK_MS. The
 * job that has been due for longest gets the next free task.
 *
 * A worker gets no pointer into the table. Nothing waits for a worker, except the stop. */
#include "daemon/mirror/mirrorer_parts.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "rpc/patterns.h"

#include <inttypes.h>
#include <string.h>

enum {
    TICK_MS = 100,
    /* The pause after a listing is this many times its CPU time. */
    LISTING_PAUSE_FACTOR = 20,
    ALERTS_MS = 1000,
    SLOW_MS = 10 * 1000,
    RETRY_MS = 250, /* doubles with each failure */
    RETRY_DOUBLINGS_MAX = 7,
    QUIET_FAILURES = 2,
    STOP_MS = 1000,
    STOP_POLL_MS = 10,
};

static void tasks_start(struct hf_mirrorer *m);

/* ---------------------------------------------------------------------------- the table */

static int by_names(const void *names, const void *job)
{
    const char *const *key = names;

    return -hf_listed_job_order(&((const struct hf_mirrored_job *)job)->listed, key[0], key[1]);
}

size_t hf_mirrorer_place(const struct hf_mirrorer *m, const char *cluster, const char *id)
{
    const char *const names[] = {cluster, id};

    return hf_search(names, m->jobs, m->count, sizeof *m->jobs, by_names);
}

static struct hf_mirrored_job *job_find(const struct hf_mirrorer *m, const char *cluster,
                                        const char *id)
{
    size_t at = hf_mirrorer_place(m, cluster, id);

    return at < m->count && hf_listed_job_order(&m->jobs[at].listed, cluster, id) == 0
               ? &m->jobs[at]
               : NULL;
}

static void job_release(struct hf_mirrored_job *job)
{
    hf_free(job->error);
    hf_free(job->listed.cluster);
}

/* Takes over listed->cluster. */
static void job_update(struct hf_mirrored_job *job, struct hf_listed_job *listed, uint64_t now)
{
    if (listed->after_newest == 0) {
        job->behind_at = job->news_at = 0;
    } else if (listed->after_newest != job->listed.after_newest ||
               listed->graph_revision != job->listed.graph_revision) {
        job->news_at = job->news_at != 0 ? job->news_at : now;
        job->behind_at = job->behind_at != 0 ? job->behind_at : now;
        if (!job->backs_off && job->due_at > now)
            job->due_at = now;
    }
    hf_free(job->listed.cluster);
    job->listed = *listed;
    listed->cluster = NULL;
}

/* Makes the table match the listing. False: no memory, and the table is unchanged. */
static bool table_merge(struct hf_mirrorer *m, struct hf_job_listing *listing)
{
    struct hf_mirrored_job *jobs = hf_calloc(listing->count, sizeof *jobs);
    const uint64_t now = hf_clock_now_ms();
    size_t count = 0;
    size_t old = 0;

    if (jobs == NULL)
        return false;
    for (size_t i = 0; i < listing->count; i++) {
        struct hf_listed_job *listed = &listing->at[i];
        int order = 1;
        /* The records of a cluster remain after it is no longer observed. */
        if (listed->kind == HF_SOURCE_OBSERVED &&
            !hf_observer_watches(m->observer, listed->cluster))
            continue;
        while (old < m->count &&
               (order = hf_listed_job_order(&m->jobs[old].listed, listed->cluster, listed->id)) < 0)
            job_release(&m->jobs[old++]);
        jobs[count] = order == 0 ? m->jobs[old++] : (struct hf_mirrored_job){.due_at = now};
        job_update(&jobs[count++], listed, now);
    }
    while (old < m->count)
        job_release(&m->jobs[old++]);
    hf_free(m->jobs);
    m->jobs = jobs;
    m->count = count;
    return true;
}

/* ---------------------------------------------------------------------------- the listing */

static void listing_run(struct hf_job *work)
{
    struct hf_mirrorer *m = HF_CONTAINER_OF(work, struct hf_mirrorer, listing.work);
    const uint64_t before_ns = hf_thread_cpu_ns();

    hf_stored_jobs_list(m->listing.ks, m->config, m->settings.clusters, &m->listing.jobs);
    m->listing.cpu_ms = (hf_thread_cpu_ns() - before_ns) / 1000000;
}

static void listing_done(struct hf_job *work)
{
    struct hf_mirrorer *m = HF_CONTAINER_OF(work, struct hf_mirrorer, listing.work);

    hf_background_enter();
    hf_keyspace_unref(m->listing.ks);
    m->listing.is_busy = false;
    m->listing.due_at = hf_clock_now_ms() + m->listing.cpu_ms * LISTING_PAUSE_FACTOR;
    if (!m->listing.is_canceled && !m->listing.jobs.is_incomplete &&
        table_merge(m, &m->listing.jobs)) {
        m->is_listed = true;
        tasks_start(m);
    } else {
        m->listing.revision = 0;
    }
    hf_job_listing_release(&m->listing.jobs);
    hf_background_leave();
}

/* The observer can find or lose a cluster without a change of the state. */
static void listing_start(struct hf_mirrorer *m, uint64_t now)
{
    uint64_t revision;
    const struct hf_keyspace ks = m->service->ops->confirmed(m->service, &revision);

    if (m->listing.is_busy ||
        now < m->listing.due_at + (revision == m->listing.revision ? SLOW_MS : 0))
        return;
    m->listing.is_busy = true;
    m->listing.is_canceled = false;
    m->listing.revision = revision;
    m->listing.ks = hf_keyspace_ref(ks);
    m->listing.work.run = listing_run;
    m->listing.work.done = listing_done;
    hf_worker_submit(m->listing.worker, &m->listing.work);
}

/* ---------------------------------------------------------------------------- the copies */

/* Only the beginning of a series of failures is logged. */
static void job_error_set(struct hf_mirrored_job *job, const struct hf_error *error)
{
    if (error->status != HF_OK && job->error == NULL)
        hf_log_warn("mirror.failed", "cluster=%s job=%s error=%s",
                    hf_cluster_label(job->listed.cluster).text, job->listed.id,
                    hf_log_quote(error->text).text);
    hf_free(job->error);
    job->error = error->status != HF_OK ? hf_strdup(error->text) : NULL;
}

static void result_take(struct hf_mirrorer *m, struct hf_mirrored_job *job,
                        const struct hf_mirror_task *task)
{
    const enum hf_status status = task->outcome.status;
    const uint64_t now = hf_clock_now_ms();
    /* The job has replaced the checkpoint. The next copy reuses the files of this one. */
    const bool is_overtaken = status == HF_GONE && job->news_at != 0;
    /* A merged file may not be visible yet, or the listing may not show the successor yet. */
    const bool lacks_file = status == HF_GONE || status == HF_CORRUPT;

    job->is_busy = job->backs_off = false;
    job->is_slow = now - task->started_at > SLOW_MS;
    job->state = task->state;
    job->directory = task->directory;
    if (task->state.work.has_published)
        hf_log_debug("mirror.copied",
                     "cluster=%s job=%s checkpoint=%" PRIu64 " files=%" PRIu64 " bytes=%" PRIu64,
                     hf_cluster_label(task->cluster).text, task->id, task->state.newest_id,
                     task->state.work.files_copied, task->state.work.bytes_copied);
    if (status == HF_OK || status == HF_NOT_FOUND) {
        job->failures = 0;
        job->has_succeeded = true;
        job->behind_at = job->news_at;
        job->due_at = job->news_at != 0 ? now : now + HF_MIRROR_RECHECK_MS;
        job_error_set(job, &task->state.work.cleanup);
    } else if (is_overtaken) {
        job->failures = 0;
        job->due_at = now;
    } else {
        job->backs_off = !lacks_file;
        job->due_at =
            now + (lacks_file && job->news_at != 0 ? 0 : (uint64_t)RETRY_MS << job->failures);
        job->failures += job->failures < RETRY_DOUBLINGS_MAX;
        job->behind_at = job->behind_at != 0 ? job->behind_at : now;
        if (!lacks_file || job->failures > QUIET_FAILURES) {
            m->failures_total++;
            job_error_set(job, &task->outcome);
        }
    }
}

static void task_done(struct hf_job *work)
{
    struct hf_mirror_task *task = HF_CONTAINER_OF(work, struct hf_mirror_task, work);
    struct hf_mirrorer *m = task->mirrorer;
    struct hf_mirrored_job *job = task->is_canceled ? NULL : job_find(m, task->cluster, task->id);

    hf_background_enter();
    task->is_busy = false;
    m->copies_total += task->state.work.has_published;
    m->bytes_total += task->state.work.bytes_copied;
    if (job != NULL && job->is_busy)
        result_take(m, job, task);
    tasks_start(m);
    hf_background_leave();
}

static struct hf_mirrored_job *job_pick(const struct hf_mirrorer *m, uint64_t now)
{
    struct hf_mirrored_job *best = NULL;
    unsigned slow = 0;

    for (size_t i = 0; i < HF_MIRROR_TASKS; i++) {
        const struct hf_mirror_task *task = &m->tasks[i];
        slow += task->is_busy && (task->is_slow || now - task->started_at > SLOW_MS);
    }
    for (size_t i = 0; i < m->count; i++) {
        struct hf_mirrored_job *job = &m->jobs[i];
        if (job->due_at <= now && !job->is_busy && job->listed.after_newest != 0 &&
            (!job->is_slow || slow < HF_MIRROR_SLOW_TASKS) &&
            (best == NULL || job->due_at < best->due_at))
            best = job;
    }
    return best;
}

static void tasks_start(struct hf_mirrorer *m)
{
    const uint64_t now = hf_clock_now_ms();

    for (size_t i = 0; i < HF_MIRROR_TASKS; i++) {
        struct hf_mirror_task *task = &m->tasks[i];
        if (task->is_busy)
            continue;
        struct hf_mirrored_job *job = job_pick(m, now);
        if (job == NULL)
            return;
        if (!hf_mirror_task_fill(task, job)) {
            job->due_at = now + SLOW_MS;
            continue;
        }
        job->news_at = 0;
        task->is_busy = job->is_busy = true;
        task->is_slow = job->is_slow;
        task->started_at = now;
        task->work.run = hf_mirror_task_run;
        task->work.done = task_done;
        hf_worker_submit(m->pool, &task->work);
    }
}

static void timer_cb(uv_timer_t *timer)
{
    struct hf_mirrorer *m = timer->data;
    const uint64_t now = hf_clock_now_ms();

    hf_background_enter();
    listing_start(m, now);
    tasks_start(m);
    if (m->is_listed && now >= m->alerts_at) {
        m->alerts_at = now + ALERTS_MS;
        hf_mirrorer_alert(m);
    }
    hf_background_leave();
}

bool hf_mirrorer_hold(const struct hf_mirrorer *m, const char *cluster_path, const char *job,
                      uint64_t *out_id)
{
    *out_id = 0;
    if (m == NULL || m->config->mirror_hold == 0 ||
        !hf_clusters_fit_path(m->settings.clusters, cluster_path))
        return false;
    for (size_t i = 0; i < HF_MIRROR_TASKS; i++) {
        const struct hf_mirror_task *task = &m->tasks[i];
        if (task->is_busy && !task->is_canceled && strcmp(task->id, job) == 0 &&
            strcmp(task->cluster, cluster_path) == 0 &&
            hf_clock_now_ms() - task->started_at < m->config->mirror_hold)
            *out_id = task->held;
    }
    return true;
}

/* ---------------------------------------------------------------------------- life cycle */

/* On a worker. */
static enum hf_status roots_load(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct hf_mirrorer *m = arg;
    const struct hf_roots_loader *loader = &m->roots.loader.roots;

    pthread_mutex_lock(&m->roots.lock);
    enum hf_status status = m->is_stopping
                                ? hf_error_set(err, HF_CANCELED, "the daemon is stopping")
                                : loader->load(loader->arg, out, err);
    pthread_mutex_unlock(&m->roots.lock);
    return status;
}

enum hf_status hf_mirrorer_new(struct hf_mirrorer **out, uv_loop_t *loop,
                               struct hf_service *service, struct hf_alerts *alerts,
                               const struct hf_observer *observer,
                               struct hf_external_roots external, struct hf_error *err)
{
    if (service->config->mirror_target[0] == '\0')
        return HF_OK;
    struct hf_mirrorer *m = *out = hf_calloc(1, sizeof *m);
    if (m == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    m->config = service->config;
    m->service = service;
    m->alerts = alerts;
    m->observer = observer;
    m->rate.bytes_per_s = m->config->mirror_bandwidth;
    m->roots.shared = (struct hf_roots_loader){roots_load, m};
    pthread_mutex_init(&m->roots.lock, NULL);
    uv_timer_init(loop, &m->timer);
    m->timer.data = m;
    for (size_t i = 0; i < HF_MIRROR_TASKS; i++)
        m->tasks[i].mirrorer = m;
    enum hf_status status = hf_mirror_settings_read(m->config, &m->settings, err);
    if (status != HF_OK)
        return status;
    m->settings.options.roots = &m->roots.shared;
    m->settings.options.rate = &m->rate;
    m->listing.worker = hf_worker_new_background(loop, 1);
    m->pool = hf_worker_new_background(loop, HF_MIRROR_TASKS);
    m->roots.lister = hf_root_lister_new(loop, service);
    m->roots.is_open =
        m->roots.lister != NULL &&
        hf_root_loader_init(&m->roots.loader, loop, service, m->roots.lister, external);
    return m->listing.worker != NULL && m->pool != NULL && m->roots.is_open
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory, threads or file descriptors");
}

void hf_mirrorer_lead(struct hf_mirrorer *m)
{
    if (m == NULL)
        return;
    hf_mirrorer_lost_lead(m);
    m->leads = true;
    m->listing.revision = m->listing.due_at = 0;
    uv_timer_start(&m->timer, timer_cb, TICK_MS + hf_background_held_ms(), TICK_MS);
}

void hf_mirrorer_lost_lead(struct hf_mirrorer *m)
{
    if (m == NULL || !m->leads)
        return;
    m->leads = m->is_listed = false;
    m->listing.is_canceled = true;
    uv_timer_stop(&m->timer);
    for (size_t i = 0; i < HF_MIRROR_TASKS; i++)
        m->tasks[i].is_canceled = true;
    hf_root_lister_cancel(m->roots.lister);
    while (m->count > 0)
        job_release(&m->jobs[--m->count]);
}

static void stop_cb(uv_timer_t *timer)
{
    struct hf_mirrorer *m = timer->data;
    bool is_busy = false;

    for (size_t i = 0; i < HF_MIRROR_TASKS; i++)
        is_busy = is_busy || m->tasks[i].is_busy;
    if ((is_busy && hf_clock_now_ms() < m->stops_at) || pthread_mutex_trylock(&m->roots.lock) != 0)
        return;
    pthread_mutex_unlock(&m->roots.lock);
    m->is_abandoned = is_busy;
    if (is_busy)
        hf_worker_abandon(m->pool);
    else if (m->pool != NULL)
        hf_worker_close(m->pool, NULL, NULL);
    if (m->listing.worker != NULL)
        hf_worker_close(m->listing.worker, NULL, NULL);
    if (m->roots.is_open)
        hf_root_loader_close(&m->roots.loader, NULL, NULL);
    if (m->roots.lister != NULL)
        hf_root_lister_close(m->roots.lister);
    uv_close((uv_handle_t *)timer, NULL);
    m->stopped(m->stopped_arg);
}

void hf_mirrorer_stop(struct hf_mirrorer *m, void (*stopped)(void *arg), void *arg)
{
    if (m == NULL) {
        stopped(arg);
        return;
    }
    hf_mirrorer_lost_lead(m);
    m->is_stopping = true;
    m->stopped = stopped;
    m->stopped_arg = arg;
    m->stops_at = hf_clock_now_ms() + STOP_MS;
    uv_timer_start(&m->timer, stop_cb, 0, STOP_POLL_MS);
}

bool hf_mirrorer_free(struct hf_mirrorer *m)
{
    if (m == NULL || m->is_abandoned)
        return m == NULL;
    for (size_t i = 0; i < HF_MIRROR_TASKS; i++)
        hf_mirror_close(m->tasks[i].mirror);
    hf_mirror_settings_release(&m->settings);
    pthread_mutex_destroy(&m->roots.lock);
    hf_free(m->jobs);
    hf_free(m);
    return true;
}
