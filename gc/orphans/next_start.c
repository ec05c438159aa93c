#include "gc/orphans/next_start.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The pointers of one job that matter to this start. Each may be NULL. */
struct pointers {
    const struct hf_ev_pointer *plan; /* from which it would recover the job */
    const struct hf_ev_pointer *newest;
    const struct hf_ev_pointer *broken;
};

static bool reads_plan(const struct hf_start *start, enum hf_ev_pointer_kind kind)
{
    if (kind == HF_EV_POINTER_APPLICATION)
        return start->flink == 0 || start->flink >= 203;
    return start->mode != HF_START_OPERATOR_APPLICATION &&
           (start->flink == 0 || (start->flink >= 200) == (kind == HF_EV_EXECUTION_PLAN));
}

static struct pointers pointers_of(const struct hf_start *start, const struct hf_evidence *evidence,
                                   const char *job)
{
    struct pointers found = {0};

    for (size_t i = 0; i < evidence->count_pointer; i++) {
        const struct hf_ev_pointer *p = &evidence->rows_pointer[i];
        bool is_checkpoint = p->kind == HF_EV_CHECKPOINT;
        if (p->marked || strcmp(p->job, job) != 0 ||
            (!is_checkpoint && !reads_plan(start, p->kind)))
            continue;
        if (hf_ev_pointer_is_broken(p))
            found.broken = p;
        if (!is_checkpoint)
            found.plan = p;
        else if (found.newest == NULL || p->checkpoint > found.newest->checkpoint)
            found.newest = p;
    }
    return found;
}

/* Whether the workload's own job gets this ID, and with it the checkpoints. */
static bool takes_id(const struct hf_start *start, const struct hf_evidence *evidence,
                     const char *job)
{
    if (start->job[0] != '\0')
        return strcmp(start->job, job) == 0;
    return start->mode == HF_START_WORKLOAD && evidence->cluster.mode != HF_EV_SESSION &&
           hf_verdict_may_derive(evidence->cluster.id, job);
}

/* For an application, the operator replaces only the directory of the job results. */
static bool reads_result(const struct hf_start *start, const struct hf_ev_result *result)
{
    if (result->folder[0] != '\0')
        return false;
    if (result->application && !reads_plan(start, HF_EV_POINTER_APPLICATION))
        return false;
    return start->mode != HF_START_OPERATOR_APPLICATION ||
           (result->application && result->dirty && result->damaged);
}

/* A result in the shared directory stops its job from running, and a corrupt one stops the
 * JobManager. NULL: there is none that this start would read. */
static const struct hf_ev_result *result_of(const struct hf_start *start,
                                            const struct hf_evidence *evidence, const char *job)
{
    const struct hf_ev_result *found = NULL;

    for (size_t i = 0; i < evidence->count_result; i++) {
        const struct hf_ev_result *result = &evidence->rows_result[i];
        if (reads_result(start, result) && strcmp(result->job, job) == 0 &&
            (found == NULL || (result->dirty && result->damaged)))
            found = result;
    }
    return found;
}

static void tell_ignored(const struct hf_start *start, const struct hf_ev_pointer *newest,
                         char *out, size_t size)
{
    bool has_path = strchr(newest->external, '/') != NULL;

    snprintf(
        out, size,
        "checkpoint %" PRIu64
        " of job %s will not be used, because %s. To resume from it, set "
        "%s to %s",
        newest->checkpoint, newest->job,
        start->has_other_ha ? "the new cluster uses another HA service"
                            : "the new job has another ID",
        start->mode == HF_START_WORKLOAD           ? "the savepoint path"
        : start->mode == HF_START_OPERATOR_SESSION ? "the FlinkSessionJob's initialSavepointPath"
                                                   : "initialSavepointPath",
        has_path ? newest->external : "the path that `holdfast checkpoints restore-advice` prints");
}

static enum hf_start_effect job_judge(const struct hf_start *start,
                                      const struct hf_evidence *evidence,
                                      const struct hf_verdict_job *job, char *out, size_t size)
{
    const struct pointers p = pointers_of(start, evidence, job->id);
    const struct hf_ev_result *result = result_of(start, evidence, job->id);
    bool has_id = takes_id(start, evidence, job->id);
    bool has_ended = result != NULL || (start->mode != HF_START_OPERATOR_APPLICATION &&
                                        job->next == HF_VERDICT_NEXT_ENDED);
    char from[48] = "the beginning";

    if (start->has_other_ha || (!has_id && p.plan == NULL && result == NULL)) {
        bool may_expect_state = start->mode == HF_START_OPERATOR_APPLICATION || start->has_other_ha;
        if (p.newest == NULL || start->has_savepoint || has_ended || !may_expect_state)
            return HF_START_UNAFFECTED;
        tell_ignored(start, p.newest, out, size);
        return HF_START_IGNORES_STATE;
    }
    if (p.newest != NULL)
        snprintf(from, sizeof from, "checkpoint %" PRIu64, p.newest->checkpoint);
    if (result != NULL && result->dirty && result->damaged)
        snprintf(out, size, "the JobManager would fail on the corrupt result of %s %s",
                 result->application ? "application" : "job", job->id);
    else if (result != NULL && has_id)
        snprintf(out, size, "job %s would not run, because a job result records that it has ended",
                 job->id);
    else if (has_ended || (p.plan == NULL && p.newest == NULL))
        return HF_START_UNAFFECTED;
    else if (p.broken != NULL)
        snprintf(out, size, "the JobManager would fail on job %s, because %s is missing or corrupt",
                 job->id, p.broken->path);
    else if (p.plan != NULL && p.plan->kind == HF_EV_POINTER_APPLICATION)
        snprintf(out, size, "application %s would be run again by Flink 2.3 and later", job->id);
    else if (p.plan != NULL)
        snprintf(out, size, "job %s would be revived from %s", job->id, from);
    else
        snprintf(out, size, "the new job has the ID %s, so it would start from %s%s", job->id, from,
                 start->has_savepoint ? " and ignore its savepoint" : " of the earlier job");
    return HF_START_HARMED;
}

void hf_start_judge(const struct hf_start *start, const struct hf_evidence *evidence,
                    const struct hf_verdict *verdict, struct hf_start_finding *out)
{
    char text[sizeof out->text];

    *out = (struct hf_start_finding){.effect = HF_START_UNAFFECTED};
    for (size_t i = 0; i < verdict->job_count; i++) {
        enum hf_start_effect effect =
            job_judge(start, evidence, &verdict->jobs[i], text, sizeof text);
        if (effect > out->effect) {
            *out = (struct hf_start_finding){.effect = effect};
            snprintf(out->text, sizeof out->text, "%s", text);
        }
        out->job_count += effect == out->effect;
    }
    hf_evidence_scrub(out->text);
}
