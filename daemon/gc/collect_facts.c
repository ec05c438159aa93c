/* The functions return false only without memory. Any other failure is in task->status. */
#include "daemon/gc/collect_facts.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "store/claimed_discards.h"
#include "store/clusters.h"
#include "store/discard_times.h"
#include "store/write_times.h"
#include "store/yarn_records.h"

#include <stdio.h>
#include <string.h>

enum {
    BLOCK_MAX = 500, /* discards in one task; the next task takes the rest */
    /* Least age of files to delete when it is not known whether the job runs: no checkpoint
     * takes longer than a day. */
    UNKNOWN_AGE_MS = 24 * 3600 * 1000,
};

bool hf_collect_is_due(struct hf_keyspace ks, const struct hf_entry *discard, uint64_t grace_ms,
                       uint64_t now_ms)
{
    if (grace_ms == 0)
        return true;
    uint64_t recorded_ms = hf_times_of(ks, discard->mod_revision, now_ms);
    return recorded_ms != 0 && recorded_ms + grace_ms <= now_ms;
}

void hf_collect_discards_path(const char *cluster, const char *job, char out[HF_KEY_SIZE_MAX])
{
    snprintf(out, HF_KEY_SIZE_MAX, "%s/jobs/%s/discards/", cluster, job);
}

/* ---------------------------------------------------------------------------- the job itself */

/* Whether the state has any key of the job. */
static bool job_is_known(struct hf_keyspace ks, const char *cluster, const char *id)
{
    char suffix[64];
    struct hf_walk walk;

    snprintf(suffix, sizeof suffix, "/jobs/%s/", id);
    hf_walk_init(&walk, ks, cluster, suffix);
    return hf_walk_step(&walk);
}

bool hf_collect_has_had_job(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *id)
{
    return hf_job_state_get(ks, ref, id) != HF_JOB_NO_GRAPH || job_is_known(ks, ref->path, id);
}

/* A job without a graph may still be running, like an application that stores its graph elsewhere.
 * If only discards remain of the job, its cluster was deleted: the job has terminated, or it was
 * migrated and continues in this directory. The discards are older than that, so they are finished
 * as for a terminated job. Every other task assumes that the job may be running. */
static enum hf_gc_state state_of(struct hf_keyspace ks, const struct hf_collect_task *task)
{
    struct hf_cluster_ref ref;

    snprintf(ref.path, sizeof ref.path, "%s", task->cluster);
    switch (hf_job_state_get(ks, &ref, task->id)) {
    case HF_JOB_ENDED:
        return HF_GC_ENDED;
    case HF_JOB_NO_GRAPH:
        if (hf_yarn_is_per_job(ks, task->cluster, task->id))
            break;
        return task->what != HF_COLLECT_DISCARDS || job_is_known(ks, task->cluster, task->id)
                   ? HF_GC_UNKNOWN
                   : HF_GC_ENDED;
    case HF_JOB_RUNNING:
    case HF_JOB_QUARANTINED:
    case HF_JOB_ENDING:
        break;
    }
    return HF_GC_RUNNING;
}

uint64_t hf_collect_min_age(const struct hf_config *config, enum hf_gc_state state)
{
    return state == HF_GC_UNKNOWN && config->gc_min_age < UNKNOWN_AGE_MS ? UNKNOWN_AGE_MS
                                                                         : config->gc_min_age;
}

/* Longer ages make up for what is not known. Files that TaskManagers own need seven times the
 * age, as docs/concepts/gc.md explains. */
void hf_collect_settings(struct hf_collect_task *task, enum hf_gc_state state)
{
    struct hf_gc_settings *s = &task->settings;

    s->state = state;
    s->min_age_ms = hf_collect_min_age(task->config, state);
    s->task_owned_age_ms = 7 * s->min_age_ms;
}

/* restarted_ms: all tasks were started after the present JobManager got the lead, so that
 * files of earlier attempts are not being appended to. */
static void settings_fill(struct hf_keyspace ks, struct hf_collect_task *task)
{
    struct hf_leader_info leader;

    hf_collect_settings(task, state_of(ks, task));
    if (hf_leader_get(ks, task->cluster, &leader))
        task->settings.restarted_ms = leader.granted_ms;
}

bool hf_collect_registered(struct hf_keyspace ks, const char *cluster, const char *job,
                           char out[HF_COLLECT_DIRECTORY_SIZE])
{
    struct hf_cluster_info info;
    struct hf_cluster_ref ref;

    snprintf(ref.path, sizeof ref.path, "%s", cluster);
    if (!hf_cluster_get(ks, &ref, &info) || info.checkpoint_dir[0] == '\0')
        return false;
    snprintf(out, HF_COLLECT_DIRECTORY_SIZE, "%.*s/%s", (int)hf_path_size(info.checkpoint_dir, 1),
             info.checkpoint_dir, job);
    return true;
}

/* Sweeps the directory of the newest checkpoint, or else the registered one. */
static bool directory_take(struct hf_keyspace ks, struct hf_collect_task *task)
{
    struct hf_checkpoint_info info;
    struct hf_bytes newest = {0};
    struct hf_bytes directory;
    struct hf_walk walk;
    char text[HF_COLLECT_DIRECTORY_SIZE];

    snprintf(text, sizeof text, "/jobs/%s/checkpoints/", task->id);
    hf_walk_init(&walk, ks, task->cluster, text);
    while (hf_walk_step(&walk)) {
        if (hf_checkpoint_decode(walk.entry.value, &info) &&
            hf_collect_root(info.pointer, task->id, &directory))
            newest = directory;
    }
    if (newest.size > 0)
        return hf_collect_task_root(task, newest);
    if (task->root != NULL)
        return true;
    if (hf_collect_registered(ks, task->cluster, task->id, text))
        return hf_collect_task_root(task, HF_BYTES_OF_STRING(text));
    task->status = hf_error_set(&task->err, HF_NOT_FOUND,
                                "the cluster has not reported its checkpoint directory");
    return true;
}

/* The loans are among the roots. The task only finds those whose directory has been deleted. A
 * borrower without a checkpoint of its own has no directory yet. */
bool hf_collect_borrowers(struct hf_collect_task *task, struct hf_keyspace ks, const char *lender)
{
    struct hf_borrower borrower;
    struct hf_loan loan;
    struct hf_walk walk;

    snprintf(task->lender, sizeof task->lender, "%s", lender);
    hf_borrowers_walk(&walk, ks, lender);
    while (hf_borrowers_next(&walk, &borrower)) {
        if (borrower.is_unreadable)
            task->status = hf_error_set(&task->err, HF_CORRUPT,
                                        "job %s was restored from a checkpoint of this job, and "
                                        "the entry with its checkpoint directory cannot be read: "
                                        "all files are kept until it completes its next checkpoint",
                                        borrower.job);
        if (borrower.root.size > 0 && !hf_collect_task_borrower(task, &borrower))
            return false;
    }
    if (task->root == NULL)
        return true;
    hf_loans_walk(&walk, ks, task->root);
    while (hf_loans_next(&walk, &loan)) {
        if (!loan.is_corrupt && !hf_collect_task_loan(task, &loan))
            return false;
    }
    return true;
}

/* ---------------------------------------------------------------------------- discards */

/* The job directory of a pointer "…/<any job ID>/chk-<id>". A claimed checkpoint is in the
 * directory of another job. */
static bool directory_of(const struct hf_checkpoint_info *discard, struct hf_bytes *out)
{
    char end[32];
    struct hf_bytes pointer = discard->pointer;
    size_t size = (size_t)snprintf(end, sizeof end, "/chk-%llu", (unsigned long long)discard->id);

    while (pointer.size > 0 && pointer.data[pointer.size - 1] == '/')
        pointer.size--;
    if (pointer.size < size + HF_JOB_ID_SIZE ||
        memcmp(pointer.data + pointer.size - size, end, size) != 0)
        return false;
    *out = (struct hf_bytes){pointer.data, pointer.size - size};
    const uint8_t *slash = out->data + out->size - HF_JOB_ID_SIZE;
    return *slash == '/' && hf_gc_job_is_valid((struct hf_bytes){slash + 1, HF_GC_JOB_SIZE});
}

static bool discard_add(struct hf_collect_task *task, const struct hf_checkpoint_info *info,
                        uint64_t written_by_ms)
{
    struct hf_collect_discard discard = {.id = info->id, .written_by_ms = written_by_ms};
    json_auto_t *properties =
        json_loadb((const char *)info->properties.data, info->properties.size, 0, NULL);

    hf_text_copy(discard.state_id, sizeof discard.state_id,
                 hf_text_or(json_string_value(json_object_get(properties, "state_id")), ""));
    return (properties != NULL || info->properties.size == 0) &&
           hf_collect_task_discard(task, &discard);
}

/* Takes due discards up to the first one in another directory. A checkpoint without a
 * directory has no files. Neither has a claimed savepoint that the job left behind: it is the user's
 * again, and may have files of a retained checkpoint. A pointer of an unknown form is skipped, with
 * the reason in task->err. */
static bool discards_take(struct hf_keyspace ks, const char *prefix, uint64_t now_ms,
                          struct hf_collect_task *task)
{
    struct hf_checkpoint_info info;
    struct hf_bytes directory;
    struct hf_walk walk;

    hf_walk_init(&walk, ks, prefix, "");
    while (task->discard_count < BLOCK_MAX && hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info) || info.id < task->discards_from ||
            !hf_collect_is_due(ks, &walk.entry, task->config->gc_grace, now_ms) ||
            hf_discard_is_in_use(ks, task->cluster, task->id, &info))
            continue;
        bool has_files = directory_of(&info, &directory);
        if (!has_files && info.pointer.size > 0 && !hf_discard_is_claimed(&info)) {
            hf_error_set(&task->err, HF_INVALID,
                         "'%.*s' is outside the job's directories: the owner of these files is "
                         "unknown, so they are kept",
                         (int)(info.pointer.size < 300 ? info.pointer.size : 300),
                         (const char *)info.pointer.data);
            continue;
        }
        if (task->discard_count > 0 &&
            (has_files != (task->root != NULL) ||
             (has_files && !hf_bytes_equal(HF_BYTES_OF_STRING(task->root), directory))))
            break;
        if (has_files && task->root == NULL && !hf_collect_task_root(task, directory))
            return false;
        if (!discard_add(task, &info, hf_discard_written_by(ks, &walk, &info, now_ms)))
            return false;
    }
    return true;
}

static bool discards_fill(struct hf_keyspace ks, uint64_t now_ms, struct hf_collect_task *task)
{
    char path[HF_KEY_SIZE_MAX];

    hf_handed_path(task->cluster, task->id, path);
    if (!discards_take(ks, path, now_ms, task))
        return false;
    hf_collect_discards_path(task->cluster, task->id, path);
    return task->discard_count > 0 || discards_take(ks, path, now_ms, task);
}

bool hf_collect_task_fill(struct hf_collect_task *task, struct hf_keyspace ks, uint64_t now_ms)
{
    settings_fill(ks, task);
    if (task->what != HF_COLLECT_DISCARDS)
        return directory_take(ks, task) && hf_collect_borrowers(task, ks, task->id);
    if (!discards_fill(ks, now_ms, task))
        return false;
    if (task->discard_count == 0 && task->discards_from != 0) {
        task->discards_from = 0;
        if (!discards_fill(ks, now_ms, task))
            return false;
    }
    if (task->discard_count == 0)
        task->status = task->err.status;
    if (task->root == NULL)
        return true;
    const char *name = strrchr(task->root, '/') + 1;
    if (strcmp(name, task->id) != 0) {
        /* The state of this job says nothing about the job that owns the directory. */
        hf_collect_settings(task, HF_GC_UNKNOWN);
        task->settings.restarted_ms = 0;
        task->is_foreign = !HF_MUTANT(gc_releases_in_foreign_directory);
    }
    return hf_collect_borrowers(task, ks, name);
}
