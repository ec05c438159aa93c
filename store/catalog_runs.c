#include "store/catalog_runs.h"

#include "base/text.h"
#include "store/catalog_parts.h"

#include <string.h>

struct change {
    struct hf_run_edit edit;
    struct hf_edit e;
    const struct hf_run_facts *facts;
    struct hf_cluster_info cluster; /* the run borrows its Flink version */
};

static bool has_data(struct hf_edit e, const char *job, const char *part)
{
    return hf_any_below(e.ks, hf_key_of(e.ref->path, "/jobs/%s/%s", job, part).text);
}

static bool job_exists(const struct hf_run_edit *edit, const char *job)
{
    const struct change *c = edit->arg;
    enum hf_job_state state = hf_job_state_get(edit->ks, c->e.ref, job);

    return state == HF_JOB_RUNNING || (state == HF_JOB_NO_GRAPH && has_data(c->e, job, ""));
}

static void change_init(struct change *c, struct hf_edit e, const struct hf_run_facts *facts)
{
    c->e = e;
    c->facts = facts;
    c->edit = (struct hf_run_edit){.ks = e.ks,
                                   .cluster_path = e.ref->path,
                                   .txn = e.txn,
                                   .wall_ms = facts->wall_ms,
                                   .exists = job_exists,
                                   .arg = c};
}

static uint64_t operator_of(struct hf_edit e)
{
    static const char kind[] = "FlinkDeployment ";
    struct hf_deployment_info deployment;
    struct hf_cluster_owner owner;

    if (!hf_cluster_owner_get(e.ks, e.ref, &owner))
        owner = (struct hf_cluster_owner){0};
    if (strncmp(owner.name, kind, sizeof kind - 1) != 0 &&
        !(hf_deployment_get(e.ks, e.ref, &deployment) && deployment.flags.has_marker))
        return 0;
    return hf_text_hash(HF_TEXT_HASH, owner.id, strlen(owner.id));
}

static void run_begin(struct change *c, bool is_start_known)
{
    hf_runs_begin(&c->edit, c->facts->job, HF_RUN_OF_PLUGIN, operator_of(c->e));
    c->edit.run.flags.is_start_known = is_start_known;
    if (hf_cluster_get(c->e.ks, c->e.ref, &c->cluster))
        c->edit.run.flink_version = HF_BYTES_OF_STRING(c->cluster.flink_version);
}

static bool run_open(struct change *c)
{
    return hf_runs_open(&c->edit, c->facts->job) && c->edit.run.source == HF_RUN_OF_PLUGIN;
}

/* A job in per-job mode stores no graph, and a job may be older than this daemon's version. False:
 * the job has a result. */
static bool run_find(struct change *c)
{
    const char *job = c->facts->job;
    struct hf_payload_info graph;
    struct hf_result_info result;

    if (run_open(c))
        return true;
    if (hf_result_get(c->e.ks, c->e.ref, "results", job, &result) &&
        result.state != HF_RESULT_TOMBSTONE)
        return false;
    run_begin(
        c, !hf_payload_get(c->e.ks, c->e.ref, "graphs", job, &graph) && !has_data(c->e, job, ""));
    return true;
}

static void facts_take(struct change *c)
{
    const struct hf_run_facts *facts = c->facts;

    hf_runs_name(&c->edit, facts->name);
    if (facts->savepoint.path.size > 0)
        hf_runs_savepoint(&c->edit, facts->savepoint);
}

/* The job has loaded its state. Flink prefers the checkpoints in the HA metadata to a restore path,
 * and adds a restored snapshot to them, where it has no completion time. */
static bool resumes(struct change *c)
{
    struct hf_job_run *run = &c->edit.run;
    struct hf_checkpoint_info newest;

    if (run->flags.has_checkpoint ||
        hf_checkpoints_of(c->e.ks, c->e.ref->path, run->job, true, &newest) == 0)
        return run->flags.has_checkpoint;
    hf_runs_restored(&c->edit, run->flags.is_start_known || newest.completed_ms == 0
                                   ? newest.pointer
                                   : (struct hf_bytes){0});
    if (!run->flags.is_start_known && newest.completed_ms != 0 && !newest.is_savepoint)
        hf_runs_checkpoint(
            &c->edit, (struct hf_run_snapshot){newest.id, newest.completed_ms, newest.pointer});
    return true;
}

static void origin_decide(struct change *c, bool is_certain)
{
    struct hf_job_run *run = &c->edit.run;

    if (!resumes(c) && run->flags.is_start_known &&
        (run->origin == HF_ORIGIN_NO_PATH || (is_certain && run->origin == HF_ORIGIN_UNKNOWN)))
        run->origin = HF_ORIGIN_EMPTY;
}

void hf_catalog_runs_graph(struct hf_edit e, const struct hf_run_facts *facts)
{
    struct hf_payload_info graph;
    struct change c;
    struct hf_job_run *run = &c.edit.run;

    change_init(&c, e, facts);
    if (hf_payload_get(e.ks, e.ref, "graphs", facts->job, &graph) &&
        !hf_payload_is_ended(e.ks, e.ref, "graphs", facts->job, &graph)) {
        if (!run_find(&c))
            return;
    } else if (!run_open(&c) || run->flags.has_graph || !has_data(e, facts->job, "")) {
        run_begin(&c, true); /* but not after the checkpoints of an import */
    }
    run->flags.has_graph = true;
    facts_take(&c);
    if (facts->is_described) {
        run->flags.is_not_periodic = facts->is_not_periodic;
        if (strlen(facts->savepoint_dir) <= HF_RUNS_PATH_MAX)
            run->savepoint_dir = HF_BYTES_OF_STRING(facts->savepoint_dir);
        if (facts->restore_path[0] != '\0' && run->origin == HF_ORIGIN_UNKNOWN)
            hf_runs_restored(&c.edit, HF_BYTES_OF_STRING(facts->restore_path));
        else if (run->origin == HF_ORIGIN_UNKNOWN)
            run->origin = HF_ORIGIN_NO_PATH;
    }
    hf_runs_save(&c.edit);
}

/* The adaptive scheduler loads a restore path later. If the plugin has not described the graph, only
 * the first reservation shows that the job has started empty. */
void hf_catalog_runs_started(struct hf_edit e, const struct hf_run_facts *facts)
{
    struct change c;

    change_init(&c, e, facts);
    if (!run_open(&c))
        return;
    facts_take(&c);
    origin_decide(&c, false);
    hf_runs_save(&c.edit);
}

/* A commit brings the next IDs along, so a JobManager requests more only if it has used up its IDs
 * without completing a checkpoint. The IDs that a previous leader had left do not count. */
void hf_catalog_runs_reserved(struct hf_edit e, const struct hf_run_facts *facts, uint64_t from,
                              uint64_t count)
{
    struct change c;
    struct hf_job_run *run = &c.edit.run;

    change_init(&c, e, facts);
    if (!run_find(&c))
        return;
    facts_take(&c);
    origin_decide(&c, true);
    if (run->attempts_from != 0 && from > run->attempts_from &&
        hf_counter_revision(e, facts->job) > e.fence->revision)
        run->attempts += from - run->attempts_from < count ? from - run->attempts_from : count;
    run->attempts_from = from;
    hf_runs_save(&c.edit);
}

void hf_catalog_runs_committed(struct hf_edit e, const struct hf_run_facts *facts,
                               const struct hf_checkpoint_info *checkpoint,
                               bool survives_cancellation, bool survives_failure)
{
    const struct hf_run_snapshot snapshot = {checkpoint->id, checkpoint->completed_ms,
                                             checkpoint->pointer};
    struct change c;
    struct hf_job_run *run = &c.edit.run;

    change_init(&c, e, facts);
    if (!run_find(&c))
        return;
    facts_take(&c);
    if (checkpoint->completed_ms == 0 ||
        (run->restored_from.size > 0 && hf_bytes_equal(checkpoint->pointer, run->restored_from))) {
        hf_runs_restored(&c.edit, checkpoint->pointer);
    } else if (checkpoint->is_savepoint) {
        hf_runs_savepoint(&c.edit, snapshot);
    } else {
        origin_decide(&c, false);
        hf_runs_checkpoint(&c.edit, snapshot);
        run->flags.is_retention_known = true;
        run->flags.survives_cancellation = survives_cancellation;
        run->flags.survives_failure = survives_failure;
    }
    run->attempts = 0;
    run->attempts_from = checkpoint->id + 1;
    hf_runs_save(&c.edit);
}

void hf_catalog_runs_ended(struct hf_edit e, const struct hf_run_facts *facts,
                           enum hf_run_status status, const char *cause)
{
    struct change c;

    change_init(&c, e, facts);
    if (!run_open(&c))
        run_begin(&c, false);
    facts_take(&c);
    resumes(&c);
    c.edit.run.status = status;
    c.edit.run.cause = HF_BYTES_OF_STRING(cause);
    hf_runs_save(&c.edit);
}

void hf_catalog_runs_savepoint(struct hf_edit e, const struct hf_run_facts *facts)
{
    struct change c;

    change_init(&c, e, facts);
    if (!run_open(&c))
        return;
    facts_take(&c);
    hf_runs_save(&c.edit);
}

void hf_catalog_runs_cleaned(struct hf_edit e, const char *job, uint64_t wall_ms)
{
    const struct hf_run_facts facts = {.job = job, .wall_ms = wall_ms};
    struct change c;

    change_init(&c, e, &facts);
    if (run_open(&c))
        hf_runs_abandon(&c.edit, job);
}
