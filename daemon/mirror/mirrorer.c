/* The jobs are listed whenever the state has changed. A job is due when the listing shows a new
 * checkpoint or its end, after a pause if its last copy failed or deletions wait, and otherwise every
 * HF_MIRROR_RECHECK_MS. */
#include "daemon/mirror/mirrorer_parts.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "daemon/tasks/cluster_rules.h"
#include "loop/clock.h"
#include "rpc/patterns.h"
#include "store/observed.h"
#include "store/runs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    TICK_MS = 100,
    /* The pause after a listing is this many times its CPU time. */
    LISTING_PAUSE_FACTOR = 20,
    /* The observer can find or lose a cluster without a change of the state. */
    UNCHANGED_MS = 10 * 1000,
    ALERTS_MS = 1000,
    /* The first pause before waiting deletions are retried. It doubles with each attempt. */
    CLEANUP_MS = 30 * 1000,
    QUIET_FAILURES = 2,
    /* How long the last copy of an ended job is retried while a storage fails. */
    ENDED_MS = 24 * 3600 * 1000,
};

static struct hf_mirrorer *mirrorer_of(struct hf_job_table *table)
{
    return HF_CONTAINER_OF(table, struct hf_mirrorer, table);
}

/* ---------------------------------------------------------------------------- the order */

bool hf_mirrorer_order(const struct hf_mirrorer *m, struct hf_keyspace ks,
                       const struct hf_listed_job *job, struct hf_mirror_order *out)
{
    struct hf_observed_cluster observed;
    struct hf_stored_job source;
    struct hf_cluster_info info;
    struct hf_cluster_ref ref;
    struct hf_job_run run;

    if (!hf_stored_job_read(ks, m->config, job->cluster, job->id, &source) &&
        !hf_stored_job_read_observed(ks, job->cluster, job->id, &source))
        return false;
    const bool has_checkpoint = source.job.count > 0;
    if (has_checkpoint) {
        const struct hf_retained *newest = &source.job.retained[source.job.count - 1];
        *out =
            (struct hf_mirror_order){.is_handle = newest->is_handle,
                                     .completed_ms = newest->completed_ms,
                                     .held_id = source.kind == HF_SOURCE_PLUGIN ? newest->id : 0};
        snprintf(out->uri, sizeof out->uri, "%s", newest->uri);
    }
    hf_job_recovery_release(&source.job.recovery);
    if (!has_checkpoint)
        return false;
    snprintf(out->cluster, sizeof out->cluster, "%s", job->cluster);
    snprintf(ref.path, sizeof ref.path, "%s", job->cluster);
    memcpy(out->id, job->id, sizeof out->id);
    hf_job_name_get(m->service, ks, out->cluster, out->id, out->name);
    snprintf(out->flink_version, sizeof out->flink_version, "%s",
             hf_cluster_get(ks, &ref, &info)                ? info.flink_version
             : hf_observed_cluster_get(ks, &ref, &observed) ? observed.flink_version
                                                            : "");
    if (!hf_cluster_owner_get(ks, &ref, &out->owner))
        out->owner.name[0] = '\0';
    if (hf_runs_newest(ks, job->cluster, job->id, &run) && run.origin == HF_ORIGIN_EMPTY)
        out->started_empty_ms = run.started_ms;
    return true;
}

/* ---------------------------------------------------------------------------- the table */

/* The records of a cluster remain after it is no longer observed. */
static bool job_is_wanted(struct hf_job_table *table, const struct hf_listed_job *listed,
                          const struct hf_tabled_job *known)
{
    (void)known;
    return listed->kind != HF_SOURCE_OBSERVED ||
           hf_observer_watches(mirrorer_of(table)->observer, listed->cluster);
}

static void news_note(struct hf_mirrored_job *job)
{
    const uint64_t now = hf_clock_now_ms();

    job->news_at = job->news_at != 0 ? job->news_at : now;
    job->behind_at = job->behind_at != 0 ? job->behind_at : now;
    if (!job->backs_off && job->entry.task.due_at > now)
        job->entry.task.due_at = now;
}

/* Keeps what the previous listing knew about a job that has lost its checkpoints since. */
static void end_note(struct hf_job_table *table, struct hf_mirrored_job *job)
{
    const struct hf_mirrorer *m = mirrorer_of(table);
    hf_auto_free struct hf_mirror_order *order = hf_malloc(sizeof *order);

    if (order == NULL || !hf_mirrorer_order(m, table->previous, &job->entry.listed, order))
        return;
    order->has_ended = true;
    order->held_id = 0;
    job->last_order = order;
    order = NULL;
    job->ended_ms = hf_clock_wall_ms();
    job->was_mirrored = job->behind_at == 0;
    news_note(job);
}

/* The job has ended under the previous leader, or since. */
static void inherited_end_note(struct hf_mirrored_job *job)
{
    if (!job->is_inherited)
        return;
    job->is_inherited = false;
    job->ended_ms = job->ended_ms != 0 ? job->ended_ms : hf_clock_wall_ms();
    news_note(job);
}

/* A new run with the same job ID may have another directory, so the ended run still needs its copy. */
static void end_displace(struct hf_mirrorer *m, struct hf_mirrored_job *job)
{
    struct hf_mirrored_job *list = hf_grow(m->displaced, m->displaced_count, sizeof *list);

    if (list == NULL)
        return;
    m->displaced = list;
    list[m->displaced_count++] = (struct hf_mirrored_job){
        .last_order = job->last_order,
        .ended_ms = job->ended_ms,
        .was_mirrored = job->was_mirrored,
        .progress.directory =
            job->progress.directory != NULL ? hf_strdup(job->progress.directory) : NULL};
    job->last_order = NULL;
}

/* Flink removes the checkpoints from the HA metadata before it removes the job. */
static void job_update(struct hf_job_table *table, struct hf_tabled_job *entry,
                       const struct hf_listed_job *listed)
{
    struct hf_mirrored_job *job = (struct hf_mirrored_job *)entry;

    if (listed->after_newest == 0 && entry->is_listed && entry->listed.after_newest != 0)
        end_note(table, job);
    if (listed->after_newest == 0 && job->last_order == NULL) {
        job->behind_at = job->news_at = 0;
        job->backs_off = false;
        entry->task.due_at = HF_NEVER;
    }
    if (listed->after_newest == 0) {
        inherited_end_note(job);
        return;
    }
    if (job->last_order != NULL && job->ended_ms != 0)
        end_displace(mirrorer_of(table), job);
    hf_free(job->last_order);
    job->last_order = NULL;
    job->is_last_copy = job->is_inherited = false;
    job->ended_ms = 0;
    if (!entry->is_listed || listed->after_newest != entry->listed.after_newest ||
        listed->graph_revision != entry->listed.graph_revision)
        news_note(job);
}

static bool job_outlives(struct hf_job_table *table, struct hf_tabled_job *entry)
{
    struct hf_mirrored_job *job = (struct hf_mirrored_job *)entry;

    if (entry->is_listed && entry->listed.after_newest != 0)
        end_note(table, job);
    inherited_end_note(job);
    if (job->last_order == NULL)
        entry->task.due_at = HF_NEVER;
    return job->last_order != NULL || job->saved_version != 0 || job->is_saving;
}

static void job_release(struct hf_tabled_job *entry)
{
    struct hf_mirrored_job *job = (struct hf_mirrored_job *)entry;

    hf_free(job->error);
    hf_free(job->progress.directory);
    hf_free(job->last_order);
}

/* The table cannot change during a listing. */
static void displaced_add(struct hf_mirrorer *m)
{
    char id[HF_JOB_ID_SIZE];

    for (size_t i = 0; i < m->displaced_count; i++) {
        struct hf_mirrored_job *ended = &m->displaced[i];
        hf_random_hex(id, (HF_JOB_ID_SIZE - 1) / 2);
        struct hf_mirrored_job *job =
            (struct hf_mirrored_job *)hf_job_table_add(&m->table, ended->last_order->cluster, id);
        if (job == NULL) {
            job_release(&ended->entry);
            continue;
        }
        job->last_order = ended->last_order;
        job->ended_ms = ended->ended_ms;
        job->was_mirrored = ended->was_mirrored;
        job->progress.directory = ended->progress.directory;
        job->entry.task.storage = hf_task_storage(job->last_order->uri);
        hf_mirrored_job_note_directory(job);
        news_note(job);
    }
    hf_free(m->displaced);
    m->displaced = NULL;
    m->displaced_count = 0;
}

static void table_listed(struct hf_job_table *table, bool is_merged)
{
    struct hf_mirrorer *m = mirrorer_of(table);

    if (is_merged)
        hf_mirrorer_arrivals_settle(m);
    displaced_add(m);
    m->is_listed = m->is_listed || is_merged;
    m->listed_revision = is_merged ? table->revision : 0;
    m->lists_at = hf_clock_now_ms() + table->cpu_ms * LISTING_PAUSE_FACTOR;
}

/* ---------------------------------------------------------------------------- the copies */

static struct hf_mirrored_job *job_of(const struct hf_run *run)
{
    return run->task != NULL ? HF_CONTAINER_OF(run->task, struct hf_mirrored_job, entry.task)
                             : NULL;
}

/* A job's directory is known after its first attempt. */
static bool owns_directory(const struct hf_mirrorer *m, const struct hf_mirrored_job *job)
{
    for (size_t i = 0; i < m->table.count; i++) {
        const struct hf_mirrored_job *other = hf_mirrorer_job(m, i);
        if (other->directory == job->directory && hf_mirrored_job_is_shown(other) &&
            (strcmp(hf_mirrored_job_id(other), hf_mirrored_job_id(job)) != 0 ||
             strcmp(other->entry.listed.cluster, job->entry.listed.cluster) != 0))
            return false;
    }
    return job->directory != 0;
}

static void copy_start(struct hf_run *run)
{
    struct hf_mirrorer *m = run->owner;
    struct hf_mirrored_job *job = job_of(run);
    struct hf_wire request = hf_wire_writer();
    struct hf_mirror_order order;
    char name[HF_MIRROR_PREFIX_SIZE];

    if (job->last_order != NULL) {
        order = *job->last_order;
    } else if (!hf_mirrorer_order(m, m->service->ops->confirmed(m->service, NULL),
                                  &job->entry.listed, &order)) {
        job->entry.task.due_at = hf_clock_now_ms() + UNCHANGED_MS;
        hf_run_end(run);
        return;
    }
    order.may_list = order.held_id == 0 && owns_directory(m, job);
    order.may_be_outdated = job->entry.listed.kind == HF_SOURCE_OBSERVED && job->news_at == 0;
    order.ended_ms = job->ended_ms;
    for (size_t i = 0; i < HF_MIRROR_MARKS; i++) {
        hf_mirror_mark_name(order.cluster, i, name);
        order.expects_mark[i] = json_object_get(m->marks, name) != NULL;
    }
    job->is_last_copy = order.has_ended && job->directory != 0;
    job->news_at = 0;
    HF_WIRE(&request, order);
    hf_mirror_progress_wire(&request, &job->progress);
    hf_cluster_rules_write(&request, m->service, order.cluster, true);
    hf_run_send(run, &request, order.held_id);
}

/* Only the beginning of a series of failures is logged. */
static void job_error_set(struct hf_mirrored_job *job, const struct hf_error *error)
{
    if (error->status != HF_OK && job->error == NULL)
        hf_log_warn("mirror.failed", "cluster=%s job=%s error=%s",
                    hf_cluster_label(job->entry.listed.cluster).text, hf_mirrored_job_id(job),
                    hf_log_quote(error->text).text);
    hf_free(job->error);
    job->error = error->status != HF_OK ? hf_strdup(error->text) : NULL;
}

/* Flink also deletes the directory of a job that retains nothing, so this raises no alert. */
static bool waits_for_mount(const struct hf_mirrored_job *job)
{
    return job->progress.outcome.status == HF_NOT_FOUND && job->progress.may_be_unmounted &&
           job->last_order != NULL && !job->was_mirrored;
}

static uint64_t idle_pause_ms(struct hf_mirrored_job *job)
{
    const struct hf_mirror_work *work = &job->progress.state.work;

    if (!work->has_garbage)
        job->cleanup_pause_ms = 0;
    else if (job->cleanup_pause_ms == 0 || work->has_published)
        job->cleanup_pause_ms = CLEANUP_MS;
    else if (job->cleanup_pause_ms < HF_MIRROR_RECHECK_MS)
        job->cleanup_pause_ms *= 2;
    return work->has_garbage && job->cleanup_pause_ms < HF_MIRROR_RECHECK_MS ? job->cleanup_pause_ms
                                                                             : HF_MIRROR_RECHECK_MS;
}

static void job_reschedule(struct hf_mirrorer *m, struct hf_mirrored_job *job)
{
    struct hf_task *task = &job->entry.task;
    const enum hf_status status = job->progress.outcome.status;
    const uint64_t now = hf_clock_now_ms();
    /* The job has replaced the checkpoint. The next copy reuses the files of this one. */
    const bool is_overtaken = status == HF_GONE && job->news_at != 0;
    /* A merged file may not be visible yet, or the listing may not show the successor yet. */
    const bool lacks_file = status == HF_GONE || status == HF_CORRUPT;

    job->backs_off = false;
    if (waits_for_mount(job)) {
        struct hf_error why;
        hf_error_set(&why, HF_UNAVAILABLE,
                     "the job has ended, and %.300s is either deleted or not mounted",
                     job->progress.directory);
        job_error_set(job, &why);
        job->behind_at = 0;
        task->due_at = now + hf_task_fail(task);
    } else if (status == HF_OK || status == HF_NOT_FOUND) {
        task->failures = 0;
        job->has_succeeded = true;
        job->behind_at = job->news_at;
        const uint64_t pause_ms = idle_pause_ms(job);
        task->due_at = job->news_at != 0 || job->last_order != NULL ? now : now + pause_ms;
        job_error_set(job, &job->progress.state.work.cleanup);
    } else if (is_overtaken) {
        task->failures = 0;
        task->due_at = now;
    } else {
        const uint64_t pause_ms = hf_task_fail(task);
        job->backs_off = !lacks_file;
        task->due_at = now + (lacks_file && job->news_at != 0 ? 0 : pause_ms);
        job->behind_at = job->behind_at != 0 ? job->behind_at : now;
        if (!lacks_file || task->failures > QUIET_FAILURES) {
            m->failures_total++;
            job_error_set(job, &job->progress.outcome);
        }
    }
}

/* Whether another copy of an ended job is pointless. */
static bool is_finished(const struct hf_mirrored_job *job)
{
    const enum hf_status status = job->progress.outcome.status;

    if (job->last_order == NULL || job->news_at != 0)
        return false;
    if (status == HF_OK || (status == HF_NOT_FOUND && !waits_for_mount(job)))
        return job->is_last_copy || job->directory == 0;
    if (status == HF_GONE || status == HF_CORRUPT || status == HF_FOREIGN)
        return job->entry.task.failures > QUIET_FAILURES;
    return hf_clock_wall_ms() > job->ended_ms + ENDED_MS;
}

void hf_mirrored_job_note_directory(struct hf_mirrored_job *job)
{
    const char *directory = job->progress.directory;

    job->directory =
        directory != NULL ? hf_text_hash(HF_TEXT_HASH, directory, strlen(directory)) | 1 : 0;
}

static void progress_take(struct hf_mirrored_job *job, struct hf_mirror_progress *progress)
{
    const struct hf_mirror_state *state = &progress->state;

    if (state->work.has_published)
        hf_log_debug("mirror.copied",
                     "cluster=%s job=%s checkpoint=%" PRIu64 " files=%" PRIu64 " bytes=%" PRIu64,
                     hf_cluster_label(job->entry.listed.cluster).text, hf_mirrored_job_id(job),
                     state->newest_id, state->work.files_copied, state->work.bytes_copied);
    hf_free(job->progress.directory);
    job->progress = *progress;
    progress->directory = NULL;
    hf_mirrored_job_note_directory(job);
}

static void copy_done(struct hf_run *run, struct hf_wire *result, const struct hf_error *failure)
{
    struct hf_mirrorer *m = run->owner;
    struct hf_mirrored_job *job = job_of(run);
    struct hf_mirror_progress progress = {0};

    if (result != NULL)
        hf_mirror_progress_wire(result, &progress);
    for (size_t i = 0; job != NULL && i < HF_MIRROR_MARKS; i++) {
        char name[HF_MIRROR_PREFIX_SIZE];
        hf_mirror_mark_name(job->entry.listed.cluster, i, name);
        if (progress.is_marked[i] && json_object_get(m->marks, name) == NULL)
            json_object_set_new(m->marks, name, json_false());
    }
    m->copies_total += progress.state.work.has_published;
    m->bytes_total += progress.state.work.bytes_copied;
    if (job != NULL && result != NULL && hf_wire_is_good(result))
        progress_take(job, &progress);
    else if (job != NULL)
        job->progress.outcome =
            failure != NULL ? *failure : (struct hf_error){HF_NO_MEMORY, "out of memory"};
    hf_free(progress.directory);
    hf_run_end(run);
    if (job == NULL)
        return;
    job_reschedule(m, job);
    if (!is_finished(job))
        return;
    if ((job->behind_at != 0 || waits_for_mount(job)) && job->error != NULL)
        hf_log_error("mirror.abandoned", "cluster=%s job=%s error=%s",
                     hf_cluster_label(job->entry.listed.cluster).text, hf_mirrored_job_id(job),
                     hf_log_quote(job->error).text);
    hf_free(job->last_order);
    job->last_order = NULL;
    job->behind_at = 0;
    job->entry.task.due_at = HF_NEVER;
}

bool hf_mirrorer_hold(const struct hf_mirrorer *m, const char *cluster_path, const char *job,
                      uint64_t *out_id)
{
    *out_id = 0;
    if (m == NULL || m->config->mirror_hold == 0 ||
        !hf_clusters_fit_path(m->clusters, cluster_path))
        return false;
    const struct hf_tabled_job *entry = hf_job_table_find(&m->table, cluster_path, job);
    const struct hf_run *run = entry != NULL ? entry->task.run : NULL;
    if (run != NULL && hf_clock_now_ms() - run->started_at < m->config->mirror_hold)
        *out_id = hf_run_figure(run, 0);
    return true;
}

/* ---------------------------------------------------------------------------- life cycle */

static void mirrorer_tick(void *owner)
{
    struct hf_mirrorer *m = owner;
    const uint64_t now = hf_clock_now_ms();
    uint64_t revision;

    m->service->ops->confirmed(m->service, &revision);
    if (now >= m->lists_at + (revision == m->listed_revision ? UNCHANGED_MS : 0))
        hf_job_table_refresh(&m->table);
    if (m->is_listed)
        hf_mirrorer_records_save(m);
    if (m->is_listed && now >= m->alerts_at) {
        m->alerts_at = now + ALERTS_MS;
        hf_mirrorer_alert(m);
    }
}

static void mirrorer_lead(void *owner)
{
    hf_mirrorer_records_load(owner);
    hf_job_table_refresh(&((struct hf_mirrorer *)owner)->table);
}

static void mirrorer_lost_lead(void *owner)
{
    struct hf_mirrorer *m = owner;

    m->is_listed = false;
    m->listed_revision = m->lists_at = 0;
    hf_job_table_clear(&m->table);
    hf_mirrorer_arrivals_clear(m);
}

static void mirrorer_free(void *owner)
{
    hf_mirrorer_arrivals_clear(owner);
    json_decref(((struct hf_mirrorer *)owner)->marks);
    hf_free(((struct hf_mirrorer *)owner)->clusters);
    hf_free(owner);
}

static enum hf_status clusters_read(const char *list, char **out, struct hf_error *err)
{
    char *to = *out = hf_calloc(strlen(list) + 1, 3); /* "*" grows to a pattern */

    if (to == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t size; *(list += strspn(list, ",; ")) != '\0'; list += size) {
        size = strcspn(list, ",; ");
        if (size == 1 ? list[0] != '*' : memchr(list, '/', size) == NULL)
            return hf_error_set(err, HF_INVALID,
                                "mirror.clusters: '%.*s' is not namespace/cluster, such as "
                                "default/orders or prod/*",
                                size < 100 ? (int)size : 100, list);
        if (to != *out)
            *to++ = ',';
        memcpy(to, size == 1 ? "*/*" : list, size == 1 ? 3 : size);
        to += strlen(to);
    }
    return to != *out ? HF_OK : hf_error_set(err, HF_INVALID, "mirror.clusters has no entry");
}

enum hf_status hf_mirrorer_check(const struct hf_config *config, struct hf_error *err)
{
    hf_auto_free char *clusters = NULL;
    hf_auto_free struct hf_config *target = NULL;
    struct hf_mirror_options options;
    struct hf_mirror *trial = NULL;

    if (config->mirror_target[0] == '\0')
        return HF_OK;
    enum hf_status status = clusters_read(config->mirror_clusters, &clusters, err);
    if (status == HF_OK)
        status = hf_mirror_options_read(config, &target, &options, err);
    if (status != HF_OK)
        return status;
    status = hf_mirror_open(&options, &trial, err);
    hf_mirror_close(trial);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "the mirror.* settings");
}

enum hf_status hf_mirrorer_new(struct hf_mirrorer **out, struct hf_runner *runner,
                               struct hf_service *service, struct hf_alerts *alerts,
                               const struct hf_observer *observer, struct hf_error *err)
{
    static const struct hf_queue_ops ops = {.start = copy_start,
                                            .done = copy_done,
                                            .tick = mirrorer_tick,
                                            .tick_ms = TICK_MS,
                                            .lead = mirrorer_lead,
                                            .lost_lead = mirrorer_lost_lead,
                                            .free = mirrorer_free};
    static const struct hf_job_table_ops table_ops = {.job_size = sizeof(struct hf_mirrored_job),
                                                      .wants = job_is_wanted,
                                                      .update = job_update,
                                                      .outlives = job_outlives,
                                                      .release = job_release,
                                                      .listed = table_listed,
                                                      .keeps_previous = true};

    if (service->config->mirror_target[0] == '\0')
        return HF_OK;
    struct hf_mirrorer *m = *out = hf_calloc(1, sizeof *m);
    if (m == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    m->config = service->config;
    m->service = service;
    m->alerts = alerts;
    m->observer = observer;
    m->marks = json_object();
    hf_uri_canonical(m->config->mirror_target, m->canonical, sizeof m->canonical);
    enum hf_status status = clusters_read(m->config->mirror_clusters, &m->clusters, err);
    m->table = (struct hf_job_table){.ops = &table_ops,
                                     .service = service,
                                     .runner = runner,
                                     .queue = hf_queue_new(runner, &hf_mirror_kind, &ops, m),
                                     .clusters = m->clusters};
    return status;
}
