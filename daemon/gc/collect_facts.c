/* Reads from the catalog what a garbage-collection task has to know. Leaving something out
 * here would delete files that a job needs, so every place is asked that may retain a
 * checkpoint in the job's folder:
 *
 *   take_discards    recorded deletions that are due; they decide on the folder
 *   take_namesakes   jobs of the same id: in other clusters, of a former owner, in the trash
 *   take_observed    the same, of clusters that are only observed
 *   take_listed_of   what the job itself retains
 *   take_borrowers   jobs that were started from one of this job's checkpoints
 *
 * The functions return false without memory only. Damaged entries go to task->status, which
 * stops the task.
 */
#include "daemon/gc/collect_facts.h"

#include "base/memory.h"
#include "rpc/access.h"
#include "rpc/json.h"
#include "store/clusters.h"
#include "store/observed.h"
#include "store/write_times.h"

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

/* A job without a graph may run all the same, as an application that keeps its graph
 * elsewhere. When recorded deletions are all that is left of it, its cluster was deleted: after
 * its end, or after a move, and then the job goes on in this folder. The deletions are of before
 * that, so they are finished as after an end. For all else the job may run. */
static enum hf_gc_state state_of(struct hf_keyspace ks, const struct hf_collect_task *task)
{
    struct hf_cluster_ref ref;

    snprintf(ref.path, sizeof ref.path, "%s", task->cluster);
    switch (hf_job_state_get(ks, &ref, task->id)) {
    case HF_JOB_ENDED:
        return HF_GC_ENDED;
    case HF_JOB_NO_GRAPH:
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

/* Longer ages make up for what is not known. Files that TaskManagers own need seven times the
 * age, as docs/gc.md explains. */
void hf_collect_settings(struct hf_collect_task *task, enum hf_gc_state state)
{
    struct hf_gc_settings *s = &task->settings;

    s->state = state;
    s->min_age_ms = task->config->gc_min_age;
    if (state == HF_GC_UNKNOWN && s->min_age_ms < UNKNOWN_AGE_MS)
        s->min_age_ms = UNKNOWN_AGE_MS;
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

/* "<checkpoint_dir>/<job>", as Flink names it. */
static void folder_of(const char *checkpoint_dir, const char *job, char *out, size_t size)
{
    size_t n = hf_path_size(checkpoint_dir, 1);

    snprintf(out, size, "%.*s/%s", (int)n, checkpoint_dir, job);
}

/* The first folder becomes the task's; later ones have to be the same. False: another folder,
 * or no memory; then task->root is NULL. */
static bool root_take(struct hf_collect_task *task, struct hf_bytes root)
{
    if (task->root != NULL)
        return hf_bytes_equal(HF_BYTES_OF_STRING(task->root), root);
    return hf_collect_task_root(task, root);
}

/* ---------------------------------------------------------------------------- what is retained */

/* What a damaged entry names is not known, so the task must not delete anything. */
static void checkpoint_is_damaged(struct hf_collect_task *task, const char *id)
{
    task->status = hf_error_set(&task->err, HF_CORRUPT, "the stored entry of checkpoint %.40s", id);
}

/* Adds the checkpoints below "<prefix>/checkpoints/" to what is retained. out_newest: the
 * folder of the last one. A damaged entry ends the task, since its files are not known. */
static bool take_listed_of(struct hf_keyspace ks, struct hf_collect_task *task, const char *prefix,
                           struct hf_bytes *out_newest)
{
    struct hf_walk walk;
    struct hf_checkpoint_info info;

    hf_walk_init(&walk, ks, prefix, "/checkpoints/");
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info)) {
            checkpoint_is_damaged(task, walk.rest);
            return true;
        }
        if (!hf_collect_task_list(task, &info))
            return false;
        hf_collect_root(info.pointer, task->id, out_newest);
    }
    return true;
}

/* Checkpoints of a job with the same id that a former owner of this cluster left, or that are
 * in the trash. Their numbers are lower, so they are listed before the job's own. Such a job
 * may not have ended, even if this one has. */
static bool take_aside(struct hf_keyspace ks, struct hf_collect_task *task, const char *prefix)
{
    struct hf_bytes elsewhere = {0};
    size_t before = task->listed.count;

    if (!take_listed_of(ks, task, prefix, &elsewhere))
        return false;
    if (task->listed.count > before && task->settings.state == HF_GC_ENDED)
        hf_collect_settings(task, HF_GC_UNKNOWN);
    return true;
}

/* ---------------------------------------------------------------------------- other clusters */

/* Adds a checkpoint that another cluster retains, when it lies in a folder of a job with this
 * id. Others cannot share files with it. */
static bool take_other_pointer(struct hf_collect_task *task, const char *cluster, uint64_t id,
                               uint64_t started_ms, struct hf_bytes pointer)
{
    struct hf_bytes root;

    return !hf_collect_root(pointer, task->id, &root) ||
           hf_collect_add(&task->others, cluster, root, id, started_ms) != NULL;
}

/* Adds the folder in which the other cluster's job writes, and what it retains. */
static bool take_other(struct hf_keyspace ks, struct hf_collect_task *task,
                       const struct hf_namesake *other)
{
    struct hf_cluster_info info = {0};
    struct hf_checkpoint_info checkpoint;
    struct hf_cluster_ref ref;
    struct hf_walk walk;

    snprintf(ref.path, sizeof ref.path, "%s", other->cluster);
    if (!other->is_kept_aside && hf_cluster_get(ks, &ref, &info) &&
        info.checkpoint_dir[0] != '\0') {
        char root[sizeof info.checkpoint_dir + 64];
        folder_of(info.checkpoint_dir, task->id, root, sizeof root);
        if (hf_collect_add(&task->others, other->cluster, HF_BYTES_OF_STRING(root), 0, 0) == NULL)
            return false;
    }
    hf_walk_init(&walk, ks, other->prefix, "/checkpoints/");
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &checkpoint))
            checkpoint_is_damaged(task, walk.rest);
        else if (!take_other_pointer(task, other->cluster, checkpoint.id, checkpoint.started_ms,
                                     checkpoint.pointer))
            return false;
    }
    return true;
}

/* Ids of applications follow from the cluster-id, so several clusters may have a job of one
 * id. */
static bool take_namesakes(struct hf_keyspace ks, struct hf_collect_task *task)
{
    struct hf_namesake other = {0};

    while (hf_namesake_next(ks, task->id, &other)) {
        bool own = strcmp(other.cluster, task->cluster) == 0;
        if (own && other.is_kept_aside && !take_aside(ks, task, other.prefix))
            return false;
        if (!own && !take_other(ks, task, &other))
            return false;
    }
    return true;
}

/* Clusters without Holdfast, as their JobManagers' REST interface shows them. */
static bool take_observed(struct hf_keyspace ks, struct hf_collect_task *task)
{
    struct hf_observed_checkpoint checkpoint;
    struct hf_cluster_ref ref = {""};
    struct hf_walk walk;

    while (hf_observed_next(ks, &ref)) {
        if (strcmp(ref.path, task->cluster) == 0)
            continue;
        hf_observed_walk_checkpoints(&walk, ks, &ref, task->id);
        while (hf_walk_step(&walk)) {
            if (!hf_observed_checkpoint_decode(&walk.entry, &checkpoint))
                checkpoint_is_damaged(task, walk.rest);
            else if (!checkpoint.is_discarded &&
                     !take_other_pointer(task, ref.path, checkpoint.id, checkpoint.started_ms,
                                         checkpoint.path))
                return false;
        }
    }
    return true;
}

/* ---------------------------------------------------------------------------- what is to go */

/* Takes the recorded deletions that are due and lie in one folder; those of another folder
 * come with a later task. A checkpoint whose state is in the store has no files, so its
 * record can be struck off at once. A pointer of an unknown form is left alone, with the
 * reason in task->err. */
static bool take_discards(struct hf_keyspace ks, const char *prefix, uint64_t now_ms,
                          struct hf_collect_task *task)
{
    struct hf_walk walk;
    struct hf_checkpoint_info info;
    struct hf_bytes root;

    hf_walk_init(&walk, ks, prefix, "");
    while (task->discard_count < BLOCK_MAX && hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info) ||
            !hf_collect_is_due(ks, &walk.entry, task->config->gc_grace, now_ms))
            continue;
        if (info.pointer.size > 0 && !hf_collect_root(info.pointer, task->id, &root)) {
            hf_error_set(&task->err, HF_INVALID,
                         "'%.*s' is in no folder of the job: it is not known whose files those "
                         "are, and they stay",
                         (int)(info.pointer.size < 300 ? info.pointer.size : 300),
                         (const char *)info.pointer.data);
            continue;
        }
        if (info.pointer.size > 0 && !root_take(task, root)) {
            if (task->root == NULL)
                return false;
            continue; /* in another folder: a later task takes it */
        }
        if (!hf_collect_task_discard(task, info.id))
            return false;
    }
    return true;
}

/* Which folder to sweep: that of the newest checkpoint, else the one below the checkpoint
 * directory that the cluster has told of. */
static bool folder_take(struct hf_keyspace ks, struct hf_collect_task *task, struct hf_bytes newest)
{
    struct hf_cluster_ref ref;
    struct hf_cluster_info info = {0};
    char root[sizeof info.checkpoint_dir + 64];

    if (task->root != NULL)
        return true;
    if (newest.size > 0)
        return root_take(task, newest);
    snprintf(ref.path, sizeof ref.path, "%s", task->cluster);
    if (!hf_cluster_get(ks, &ref, &info) || info.checkpoint_dir[0] == '\0') {
        task->status = hf_error_set(&task->err, HF_NOT_FOUND,
                                    "the cluster has not told where its checkpoints are");
        return true;
    }
    folder_of(info.checkpoint_dir, task->id, root, sizeof root);
    return root_take(task, HF_BYTES_OF_STRING(root));
}

/* A borrower without a checkpoint of its own has no folder to read yet: the checkpoint that
 * it was started from, which is in this job's folder, still names its files. */
static bool take_borrowers(struct hf_keyspace ks, struct hf_collect_task *task)
{
    struct hf_borrower borrower;
    struct hf_walk walk;

    hf_borrowers_walk(&walk, ks, task->id);
    while (hf_borrowers_next(&walk, &borrower)) {
        if (borrower.is_unreadable)
            task->status = hf_error_set(
                &task->err, HF_CORRUPT,
                "job %s was started from a checkpoint of this one, and the entry of where its own "
                "are cannot be read: all files stay until it completes its next one",
                borrower.job);
        if (borrower.root.size == 0)
            continue;
        struct hf_collect_place *place = hf_collect_add(&task->borrowers, "", borrower.root, 0, 0);
        if (place == NULL)
            return false;
        snprintf(place->job, sizeof place->job, "%s", borrower.job);
    }
    return true;
}

/* All that may retain a checkpoint in the job's folder. out_newest: see take_listed_of. */
static bool take_retained(struct hf_keyspace ks, struct hf_collect_task *task,
                          struct hf_bytes *out_newest)
{
    char prefix[HF_KEY_SIZE_MAX];

    snprintf(prefix, sizeof prefix, "%.900s/jobs/%s", task->cluster, task->id);
    return take_namesakes(ks, task) && take_observed(ks, task) &&
           take_listed_of(ks, task, prefix, out_newest) && take_borrowers(ks, task);
}

/* Checkpoints that the cluster retains on Holdfast from before it moved may be deleted by now, by
 * the Flink that goes on with it elsewhere. So none of them has to be there, as with those in
 * quarantine. */
bool hf_collect_others_take(struct hf_collect_task *task, struct hf_keyspace ks)
{
    struct hf_bytes newest;
    struct hf_bytes root;

    if (!take_retained(ks, task, &newest))
        return false;
    for (size_t i = 0; i < task->listed.count; i++) {
        if (hf_collect_root(HF_BYTES_OF_STRING(task->listed.at[i].uri), task->id, &root))
            task->listed.at[i].quarantined = true;
    }
    return true;
}

/* Discards first: without any that are due there is nothing to do, and the rest is not read. */
bool hf_collect_task_fill(struct hf_collect_task *task, struct hf_keyspace ks, uint64_t now_ms)
{
    struct hf_bytes newest = {0};
    char path[HF_KEY_SIZE_MAX];

    settings_fill(ks, task);
    if (task->what == HF_COLLECT_DISCARDS) {
        hf_collect_discards_path(task->cluster, task->id, path);
        if (!take_discards(ks, path, now_ms, task))
            return false;
        hf_handed_path(task->cluster, task->id, path);
        if (!take_discards(ks, path, now_ms, task))
            return false;
        task->discards_given = task->discard_count;
        if (task->discard_count == 0) {
            task->status = task->err.status;
            return true;
        }
    }
    if (!take_retained(ks, task, &newest))
        return false;
    if (task->what == HF_COLLECT_DISCARDS)
        return true;
    return task->status != HF_OK || folder_take(ks, task, newest);
}

/* Uses a task only to gather the list; the task never runs. */
json_t *hf_collect_others(struct hf_service *service, const char *clusters, const char *cluster,
                          const char *job, struct hf_error *err)
{
    struct hf_keyspace ks = service->ops->confirmed(service, NULL);
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    json_auto_t *list = json_array();
    struct hf_collect_task *task = hf_collect_task_new();

    if (task == NULL) {
        hf_error_set(err, HF_NO_MEMORY, "no memory");
        return NULL;
    }
    snprintf(task->cluster, sizeof task->cluster, "%s", cluster);
    snprintf(task->id, sizeof task->id, "%s", job);
    bool known = take_namesakes(ks, task) && take_observed(ks, task);
    for (size_t i = 0; i < task->others.count; i++) {
        const struct hf_collect_place *other = &task->others.at[i];
        if (hf_cluster_ref_names(other->cluster, ns, name, sizeof ns) &&
            hf_clusters_fit(clusters, ns, name))
            json_array_append_new(
                list, json_pack("{s:s, s:s, s:s, s:I}", "namespace", ns, "cluster", name, "folder",
                                other->uri, "id", (json_int_t)other->id));
    }
    if (!known)
        hf_error_set(err, HF_NO_MEMORY, "no memory");
    else if (task->status != HF_OK)
        *err = task->err;
    known = known && task->status == HF_OK;
    hf_collect_task_free(task);
    return known ? json_incref(list) : NULL;
}
