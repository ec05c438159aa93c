/* The jobs that are looked after, and what is due for each: a table, and a round over the durable
 * state that fills it, some hundred jobs in each tick. */
#include "daemon/gc/collector_parts.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "daemon/gc/collect_zookeeper.h"
#include "daemon/gc/collect_facts.h"
#include "daemon/gc/collect_folder.h"
#include "loop/clock.h"
#include "store/claimed_discards.h"
#include "store/clusters.h"
#include "store/write_times.h"

#include <stdio.h>
#include <string.h>

enum {
    LOOKS_MAX = 300,      /* jobs in one tick */
    STEPS_MAX = 2000,     /* keys in one tick, for jobs with many discards */
    NOTE_MS = 600 * 1000, /* between notes of the time, with gc.discard-grace: 0 */
    /* Added to gc.min-age after a failover, so that files written in its last moment are old
     * enough, too. */
    SLACK_MS = 1000,
    /* See hf_collector_sweep_at. */
    WAVE_JOBS_MIN = 100,
    WAVES = 4, /* in each gc.interval */
    WAVE_MAX_MS = 90 * 60 * 1000,
    QUICK_RETRIES = 3,
};

/* ---------------------------------------------------------------------------- the table */

/* names: of the cluster and of the job. */
static int by_names(const void *names, const void *watched)
{
    const char *const *key = names;
    const struct hf_watched *w = *(struct hf_watched *const *)watched;
    int order = strcmp(key[0], w->cluster);

    return order != 0 ? order : strcmp(key[1], w->id);
}

size_t hf_collector_place(const struct hf_collector *c, const char *cluster, const char *id,
                          bool *out_is)
{
    const char *const names[] = {cluster, id};
    size_t at = hf_search(names, c->jobs, c->count, sizeof *c->jobs, by_names);

    *out_is = at < c->count && by_names(names, &c->jobs[at]) == 0;
    return at;
}

struct hf_watched *hf_collector_find(const struct hf_collector *c, const char *cluster,
                                     const char *id)
{
    bool is;
    size_t at = hf_collector_place(c, cluster, id, &is);

    return is ? c->jobs[at] : NULL;
}

struct hf_watched *hf_collector_job_of(const struct hf_task *task, size_t *out_kind)
{
    if (task->tag == 0)
        return NULL;
    *out_kind = task->tag - 1;
    return HF_CONTAINER_OF((struct hf_task *)(uintptr_t)(task - *out_kind), struct hf_watched,
                           tasks);
}

static void watched_free(struct hf_watched *w)
{
    hf_task_remove(&w->tasks[HF_OF_DISCARDS]);
    hf_task_remove(&w->tasks[HF_OF_SWEEPS]);
    hf_free(w->last[0]);
    hf_free(w->last[1]);
    hf_free(w->final_directory);
    hf_free(w->cluster);
    hf_free(w);
}

/* Finds the job or adds it. NULL: no memory; the next round meets the job again. */
static struct hf_watched *job_watch(struct hf_collector *c, const char *cluster, const char *id)
{
    bool is;
    size_t at = hf_collector_place(c, cluster, id, &is);

    if (is)
        return c->jobs[at];
    struct hf_watched **jobs = hf_grow(c->jobs, c->count, sizeof *jobs);
    if (jobs == NULL)
        return NULL;
    c->jobs = jobs;
    struct hf_watched *w = hf_calloc(1, sizeof *w);
    if (w == NULL)
        return NULL;
    w->cluster = hf_strdup(cluster);
    if (w->cluster == NULL) {
        hf_free(w);
        return NULL;
    }
    snprintf(w->id, sizeof w->id, "%s", id);
    for (unsigned i = 0; i < HF_COUNT_OF(w->tasks); i++) {
        w->tasks[i] = (struct hf_task){.due_at = hf_clock_now_ms(),
                                       .team = hf_task_team(cluster),
                                       .is_urgent = i == HF_OF_DISCARDS,
                                       .tag = i + 1};
        hf_task_add(c->queue, &w->tasks[i]);
    }
    memmove(c->jobs + at + 1, c->jobs + at, (c->count - at) * sizeof *c->jobs);
    c->jobs[at] = w;
    c->count++;
    return w;
}

/* A job's entries are deleted when it ends, before the files that it left are old enough for a
 * sweep. Returns whether the job stays in the table for that sweep. */
static bool awaits_final_sweep(const struct hf_collector *c, struct hf_keyspace ks,
                               struct hf_watched *w)
{
    char directory[HF_COLLECT_DIRECTORY_SIZE];
    struct hf_cluster_ref ref;

    if (w->final_directory != NULL)
        return !w->is_swept;
    if (w->is_on_door || strcmp(c->config->gc_policy, "clean") != 0 ||
        !hf_collect_registered(ks, w->cluster, w->id, directory) || HF_MUTANT(gc_forgets_ended_job))
        return false;
    snprintf(ref.path, sizeof ref.path, "%s", w->cluster);
    w->ended = hf_job_state_get(ks, &ref, w->id) == HF_JOB_ENDED;
    w->final_directory = hf_strdup(directory);
    w->discards = w->oldest_ms = w->tasks[HF_OF_DISCARDS].failures = 0;
    w->discards_due = w->is_led = false;
    w->is_prompt = true;
    w->tasks[HF_OF_SWEEPS].due_at =
        hf_clock_now_ms() + SLACK_MS +
        hf_collect_min_age(c->config, w->ended ? HF_GC_ENDED : HF_GC_UNKNOWN);
    return w->final_directory != NULL;
}

/* After a whole round: jobs that it has not met are not in the state. */
static void forget_gone(struct hf_collector *c, struct hf_keyspace ks)
{
    size_t kept = 0;

    for (size_t i = 0; i < c->count; i++) {
        if (c->jobs[i]->round == c->round || awaits_final_sweep(c, ks, c->jobs[i]))
            c->jobs[kept++] = c->jobs[i];
        else
            watched_free(c->jobs[i]);
    }
    c->count = kept;
}

/* The job has been submitted again. */
static void final_sweep_cancel(struct hf_watched *w)
{
    hf_free(w->final_directory);
    w->final_directory = NULL;
    w->is_swept = false;
}

void hf_collector_forget_all(struct hf_collector *c)
{
    hf_collect_tasks_free(&c->ready);
    c->round++;
    while (c->count > 0)
        watched_free(c->jobs[--c->count]);
    c->cursor[0] = '\0';
    c->part = HF_ROUND_JOBS;
    c->has_all = false;
    c->newest_discard = 0;
}

/* ---------------------------------------------------------------------------- looking */

/* A part of `range` that depends on the folder only, whose jobs are swept together. Without it
 * all folders would be swept at once after each change of leader. */
static uint64_t folder_offset(const struct hf_watched *w, uint64_t range)
{
    return range > 0 ? w->folder % range : 0;
}

/* Each load of the roots reads the new checkpoints of all jobs. If many jobs had a load each, the
 * requests would grow with the square of their number. Their sweeps therefore start in waves, which
 * share loads. */
uint64_t hf_collector_sweep_at(const struct hf_collector *c, const struct hf_watched *w)
{
    uint64_t wave = c->config->gc_interval / WAVES;

    if (c->count <= WAVE_JOBS_MIN ||
        (w->tasks[HF_OF_SWEEPS].failures > 0 && w->tasks[HF_OF_SWEEPS].failures <= QUICK_RETRIES))
        return w->tasks[HF_OF_SWEEPS].due_at;
    uint64_t most = w->is_prompt ? c->config->gc_min_age / WAVES + 1 : WAVE_MAX_MS;
    wave = wave < most ? wave : most;
    return (w->tasks[HF_OF_SWEEPS].due_at + wave - 1) / wave * wave;
}

/* Files in the job's folder, as far as the last sweep has seen them. */
static uint64_t files_of(const struct hf_watched *w)
{
    const struct hf_outcome *last = w->last[1];

    return last != NULL ? last->result.kept + last->result.to_go + last->result.uncertain : 0;
}

/* Adds the discards below a prefix to `w`, except claimed snapshots that are in use. They are sorted
 * by checkpoint ID, so the first one is the oldest, and it decides whether any is due. */
static void look_at_discards(struct hf_collector *c, struct hf_keyspace ks, const char *prefix,
                             struct hf_watched *w, uint64_t *steps)
{
    const uint64_t wall_ms = c->service->ops->wall_ms(c->service);
    struct hf_checkpoint_info info;
    struct hf_walk walk;
    bool has_oldest = false;

    hf_walk_init(&walk, ks, prefix, "");
    while (hf_walk_step(&walk)) {
        (*steps)++;
        if (walk.entry.mod_revision > c->newest_discard)
            c->newest_discard = walk.entry.mod_revision;
        bool is_known = !has_oldest && hf_checkpoint_decode(walk.entry.value, &info);
        if (is_known && hf_discard_is_in_use(ks, w->cluster, w->id, &info))
            continue;
        w->discards++;
        if (has_oldest)
            continue;
        w->discards_due =
            w->discards_due || hf_collect_is_due(ks, &walk.entry, c->config->gc_grace, wall_ms);
        if (is_known && info.id < w->in_use_below)
            continue;
        has_oldest = true;
        uint64_t recorded_ms = hf_times_of(ks, walk.entry.mod_revision, wall_ms);
        if (recorded_ms != 0 && (w->oldest_ms == 0 || recorded_ms < w->oldest_ms))
            w->oldest_ms = recorded_ms;
    }
}

bool hf_collector_met_on_door(const struct hf_collector *c, const struct hf_watched *w)
{
    return w->door_round != 0 && w->door_round + 1 >= c->round;
}

static void due_sooner(struct hf_watched *w, uint64_t than)
{
    if (than >= w->tasks[HF_OF_SWEEPS].due_at)
        return;
    w->tasks[HF_OF_SWEEPS].due_at = than;
    w->is_prompt = true;
}

/* A job can have a checkpoint directory other than its cluster's. Writes the one that its newest
 * checkpoint shows, if any. */
static void own_directory_find(struct hf_keyspace ks, const char *cluster, const char *id,
                               char *out, size_t size)
{
    struct hf_checkpoint_info newest;
    struct hf_bytes root;

    if (hf_checkpoints_of(ks, cluster, id, false, &newest) > 0 &&
        hf_collect_root(newest.pointer, id, &root) && !HF_MUTANT(gc_groups_by_registration))
        snprintf(out, size, "%.*s", (int)(root.size - HF_JOB_ID_SIZE), (const char *)root.data);
}

/* Notes what is due for one job. */
static void job_look(struct hf_collector *c, struct hf_keyspace ks, const char *cluster,
                     const char *id, uint64_t *steps)
{
    struct hf_watched *w = job_watch(c, cluster, id);
    struct hf_leader_info leader = {0};
    struct hf_cluster_info info = {0};
    struct hf_cluster_ref ref;
    char path[HF_KEY_SIZE_MAX];
    uint64_t now = hf_clock_now_ms();

    if (w == NULL)
        return;
    final_sweep_cancel(w);
    snprintf(ref.path, sizeof ref.path, "%s", cluster);
    if (!hf_cluster_get(ks, &ref, &info))
        info.checkpoint_dir[0] = '\0';
    own_directory_find(ks, cluster, id, info.checkpoint_dir, sizeof info.checkpoint_dir);
    w->folder = hf_collect_folder(info.checkpoint_dir);
    w->tasks[HF_OF_DISCARDS].storage = w->tasks[HF_OF_SWEEPS].storage =
        hf_task_storage(info.checkpoint_dir);
    w->requests = hf_collect_requests(info.checkpoint_dir, files_of(w));
    if (w->round == 0)
        w->tasks[HF_OF_SWEEPS].due_at =
            now + c->config->gc_min_age + folder_offset(w, c->config->gc_interval);
    w->round = c->round;
    hf_collect_discards_path(cluster, id, path);
    w->discards = w->oldest_ms = 0;
    w->discards_due = false;
    look_at_discards(c, ks, path, w, steps);
    hf_handed_path(cluster, id, path);
    look_at_discards(c, ks, path, w, steps);
    if (w->discards == 0)
        w->in_use_below = 0;
    bool led = hf_leader_get(ks, cluster, &leader);
    bool ended = hf_job_state_get(ks, &ref, id) == HF_JOB_ENDED;
    /* A failover and the end of a job leave files behind that no checkpoint names. They have
     * to reach gc.min-age before a sweep may take them. */
    if ((led && w->fence != 0 && leader.fence != w->fence) || (ended && !w->ended))
        due_sooner(w, now + c->config->gc_min_age + SLACK_MS);
    if (led)
        w->fence = leader.fence;
    w->ended = ended;
    w->is_led = led;
    w->is_on_door = !led && hf_collector_met_on_door(c, w);
}

static void door_look(struct hf_collector *c, const struct hf_collect_zookeeper_job *job)
{
    struct hf_watched *w = job_watch(c, job->cluster, job->id);
    uint64_t now = hf_clock_now_ms();

    if (w == NULL)
        return;
    final_sweep_cancel(w);
    bool is_new = w->round == 0;
    bool is_on_holdfast = w->round == c->round;
    w->round = w->door_round = c->round;
    if (is_new)
        w->tasks[HF_OF_SWEEPS].due_at =
            now + c->config->gc_min_age + folder_offset(w, c->config->gc_interval);
    if (!is_on_holdfast) {
        w->discards = w->oldest_ms = 0;
        w->discards_due = w->ended = w->is_led = false;
    }
    w->is_on_door = !w->is_led;
    if (w->is_led || job->led_since == 0)
        return;
    if (w->fence != 0 && w->fence != job->led_since)
        due_sooner(w, now + c->config->gc_min_age + SLACK_MS);
    w->fence = job->led_since;
}

/* Looks at the next job of the part at hand. False: the part is done, or enough steps were made. */
static bool look_at_next(struct hf_collector *c, struct hf_keyspace ks, uint64_t *steps)
{
    char cluster[HF_PATH_MAX];
    char id[HF_JOB_ID_SIZE];
    struct hf_collect_zookeeper_job job;

    if (c->part == HF_ROUND_DOOR) {
        if (!hf_collect_zookeeper_job_next(ks, c->config, c->cursor, steps, STEPS_MAX, &job))
            return false;
        door_look(c, &job);
        return true;
    }
    if (!hf_job_next(ks, c->part == HF_ROUND_HANDED, c->cursor, steps, STEPS_MAX, cluster, id))
        return false;
    job_look(c, ks, cluster, id, steps);
    return true;
}

bool hf_collector_look_on(struct hf_collector *c)
{
    struct hf_keyspace ks = c->service->ops->confirmed(c->service, NULL);

    if (c->looks++ >= LOOKS_MAX || c->steps >= STEPS_MAX)
        return false;
    if (look_at_next(c, ks, &c->steps) || c->cursor[0] != '\0')
        return true;
    if (c->part == HF_ROUND_JOBS) {
        c->part = HF_ROUND_HANDED;
    } else if (c->part == HF_ROUND_HANDED && hf_collect_zookeeper_has_jobs(c->config)) {
        c->part = HF_ROUND_DOOR;
    } else {
        forget_gone(c, ks);
        c->round++;
        c->part = HF_ROUND_JOBS;
        c->has_all = true;
        return false;
    }
    return true;
}

/* A note that was not written is made again with the next tick. */
static void note_done(struct hf_internal_txn *note, enum hf_status status)
{
    (void)status;
    HF_CONTAINER_OF(note, struct hf_collector, note)->notes = false;
}

/* Writes down which revision is the newest at this time. The age of a recorded deletion is
 * known from these notes alone, so one is needed whenever there are newer deletions, but not
 * more often than an eighth of the grace period. Notes that are older than any deletion needs
 * are dropped. */
void hf_collector_note_time(struct hf_collector *c)
{
    uint64_t grace = c->config->gc_grace;
    uint64_t step = grace > 0 ? grace / 8 : NOTE_MS;
    uint64_t needed = grace + c->config->alerts_discards_age;
    uint64_t now = c->service->ops->wall_ms(c->service);
    uint64_t revision;
    uint64_t last;
    uint64_t last_ms;
    struct hf_keyspace ks = c->service->ops->confirmed(c->service, &revision);

    if (c->notes || c->newest_discard == 0 || hf_times_of(ks, c->newest_discard, now) != 0)
        return;
    if (hf_times_last(ks, &last, &last_ms) && now >= last_ms && now - last_ms < step)
        return;
    hf_internal_txn_init(&c->note);
    hf_times_note(ks, revision, now, now > needed ? now - needed : 0, &c->note.txn);
    c->notes = true;
    hf_internal_txn_submit(&c->note, c->service, note_done);
}

bool hf_collector_is_off(const struct hf_collector *c)
{
    return strcmp(c->config->gc_policy, "off") == 0;
}
