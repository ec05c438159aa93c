#include "store/observed_runs.h"

#include <string.h>

enum {
    CLOCKS_DIFFER_MS = 60 * 1000, /* at most, between a JobManager and the daemon */
    YOUNG_MS = 10 * 60 * 1000,    /* a job that is first seen at this age has just started */
};

static enum hf_run_status status_of(const char *state)
{
    static const char *const states[] = {[HF_RUN_FINISHED] = "FINISHED",
                                         [HF_RUN_CANCELED] = "CANCELED",
                                         [HF_RUN_FAILED] = "FAILED",
                                         [HF_RUN_UNKNOWN] = HF_OBSERVED_GONE};

    for (size_t i = HF_RUN_FINISHED; i < HF_COUNT_OF(states); i++) {
        if (strcmp(state, states[i]) == 0)
            return (enum hf_run_status)i;
    }
    return HF_RUN_OPEN;
}

/* Flink restores a job before it triggers the first checkpoint. */
static bool has_started_empty(const struct hf_observed_look *look)
{
    return look->has_counts && look->count > 0 && look->restored_path.size == 0 &&
           look->restored_id == 0;
}

/* Whether a job without HA metadata here has lost its state between two lives. */
static bool has_begun_again(const struct hf_job_run *run, const struct hf_observed_look *look)
{
    return run->source == HF_RUN_OF_OBSERVER && has_started_empty(look) &&
           run->flags.has_checkpoint && run->checkpoint.time_ms < look->started_ms;
}

/* Flink deletes the znodes of a job before a poll can show its final state. */
static bool is_about(const struct hf_job_run *ended, const struct hf_observed_look *look,
                     bool has_open)
{
    return ended->life_ms == look->started_ms ||
           (!has_open && ended->source == HF_RUN_OF_ZOOKEEPER && ended->flags.has_graph &&
            look->started_ms < ended->ended_ms + CLOCKS_DIFFER_MS);
}

static void run_find(struct hf_run_edit *edit, const char *job, const struct hf_observed_look *look,
                     uint64_t owner)
{
    bool has_open = hf_runs_open(edit, job);
    struct hf_job_run *run = &edit->run;
    struct hf_job_run ended;

    if (!(has_open && run->life_ms == look->started_ms) &&
        hf_runs_newest_ended(edit->ks, edit->cluster_path, job, &ended) &&
        is_about(&ended, look, has_open)) {
        *run = ended;
        if (!has_open && !run->flags.has_graph && run->status == HF_RUN_UNKNOWN)
            run->status = HF_RUN_OPEN; /* the job was missing from the list for a while */
    } else if (!has_open || run->source == HF_RUN_OF_PLUGIN || has_begun_again(run, look)) {
        hf_runs_begin(edit, job, HF_RUN_OF_OBSERVER, owner);
        run->flags.is_start_known = look->started_ms + YOUNG_MS > look->at_ms;
    }
}

static void snapshots_take(struct hf_run_edit *edit, const struct hf_observed_look *look,
                           bool takes_checkpoints)
{
    for (size_t i = 0; look->has_counts && i < look->count; i++) {
        const struct hf_observed_checkpoint *c = &look->entries[i];
        const struct hf_run_snapshot snapshot = {c->id, c->completed_ms, c->path};
        if (c->outcome != HF_OBSERVED_COMPLETED)
            continue;
        if (c->is_savepoint)
            hf_runs_savepoint(edit, snapshot);
        else if (takes_checkpoints)
            hf_runs_checkpoint(edit, snapshot);
    }
}

/* After a restart of its tasks, a job reports its own checkpoint as restored. */
static bool has_restored_own(const struct hf_observed_look *look)
{
    for (size_t i = 0; i < look->count; i++) {
        if (look->entries[i].id <= look->restored_id)
            return true;
    }
    return false;
}

static void origin_take(struct hf_run_edit *edit, const struct hf_observed_look *look)
{
    struct hf_job_run *run = &edit->run;

    if (run->origin == HF_ORIGIN_EMPTY || run->restored_from.size > 0 || !look->has_counts)
        return;
    if (has_started_empty(look) && run->origin == HF_ORIGIN_UNKNOWN && run->flags.is_start_known)
        run->origin = HF_ORIGIN_EMPTY;
    else if (look->restored_path.size > 0 && !has_restored_own(look) &&
             run->checkpoint.path.size == 0)
        hf_runs_restored(edit, look->restored_path);
}

void hf_observed_runs_merge(struct hf_run_edit *edit, const char *job,
                            const struct hf_observed_look *look, uint64_t owner,
                            const char *flink_version)
{
    enum hf_run_status status = status_of(look->state);
    struct hf_job_run *run = &edit->run;
    struct hf_leader_info leader;

    bool is_known = hf_runs_newest(edit->ks, edit->cluster_path, job, run);
    bool is_of_plugin = is_known && run->source == HF_RUN_OF_PLUGIN;
    if (hf_leader_get(edit->ks, edit->cluster_path, &leader) ||
        (is_of_plugin && look->started_ms < run->ended_ms + CLOCKS_DIFFER_MS)) {
        if (!is_of_plugin)
            return;
        hf_runs_name(edit, look->name);
        snapshots_take(edit, look, false);
        hf_runs_save(edit);
        return;
    }
    run_find(edit, job, look, owner);
    /* A run that its znodes began has found its predecessor without knowing the operator. */
    if (owner != 0 && run->owner == 0) {
        run->unused_job[0] = '\0';
        run->unused_path = (struct hf_bytes){0};
    }
    run->owner = owner != 0 ? owner : run->owner;
    run->life_ms = look->started_ms;
    if (flink_version[0] != '\0')
        run->flink_version = HF_BYTES_OF_STRING(flink_version);
    if (look->has_config) {
        run->flags.is_retention_known = true;
        run->flags.survives_cancellation = look->retains;
        run->flags.survives_failure = look->retains_failed;
        run->flags.is_not_periodic = look->interval_ms == 0;
    }
    hf_runs_name(edit, look->name);
    origin_take(edit, look);
    snapshots_take(edit, look, true);
    if (run->status == HF_RUN_OPEN || (run->status == HF_RUN_UNKNOWN && status != HF_RUN_OPEN))
        run->status = status;
    hf_runs_save(edit);
}
