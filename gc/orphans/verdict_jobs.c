/* What the next JobManager of this cluster-id would do with each job that the HA
 * metadata names.
 *
 * 1. hf_verdict_list_jobs collects the ids of all rows, each once and sorted.
 * 2. hf_verdict_take_rows chooses the rows that count for each: its plan, its newest
 *    checkpoint, the newest readable one, a missing file, a result.
 * 3. hf_verdict_judge_job derives the behaviour from these, as Flink's Dispatcher
 *    would.
 * 4. hf_verdict_write_job puts it into a sentence, once ownership is decided.
 *
 * Whichever order the rows have, the choice is the same: ties are broken by every field
 * that appears in a text. */
#include "gc/orphans/verdict_parts.h"

#include "base/memory.h"
#include "base/mutant.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The states of Flink's JobStatus in which a job runs or will run by itself. FINISHED,
 * CANCELED, FAILED, CANCELLING and SUSPENDED are not among them. */
bool hf_verdict_job_is_active(const char *state)
{
    static const char *const active[] = {"CREATED",    "INITIALIZING", "RUNNING",
                                         "RESTARTING", "FAILING",      "RECONCILING"};

    for (size_t i = 0; i < HF_COUNT_OF(active); i++) {
        if (strcmp(state, active[i]) == 0)
            return true;
    }
    return false;
}

/* ---------------------------------------------------------------------------- jobs */

/* Java's String.hashCode of the cluster-id, sign-extended to the upper half of the job
 * id; the lower half is zero. Example: "a" gives 0000000000000061 and 16 zeros. Beyond
 * ASCII, hashCode works on UTF-16 units, which are not at hand here. */
bool hf_verdict_derived_job(const char *cluster_id, char out_job[33])
{
    uint32_t hash = 0;

    for (const unsigned char *at = (const unsigned char *)cluster_id; *at != 0; at++) {
        if (*at >= 0x80)
            return false;
        hash = 31 * hash + *at;
    }
    uint64_t lower = hash < 0x80000000u ? hash : UINT64_C(0xffffffff00000000) | hash;
    snprintf(out_job, 33, "%016llx%016d", (unsigned long long)lower, 0);
    return true;
}

bool hf_verdict_may_derive(const char *cluster_id, const char *job)
{
    char derived[33];
    char slash[HF_EVIDENCE_TEXT_MAX + 2];

    snprintf(slash, sizeof slash, "/%s", cluster_id + strspn(cluster_id, "/"));
    return !hf_verdict_derived_job(slash, derived) || strcmp(derived, job) == 0 ||
           (hf_verdict_derived_job(slash + 1, derived) && strcmp(derived, job) == 0);
}

/* By id, as hf_verdict_list_jobs leaves them: for bsearch. */
static int job_compare(const void *a, const void *b)
{
    return strcmp(((const struct hf_verdict_job *)a)->id, ((const struct hf_verdict_job *)b)->id);
}

/* Leaves out->jobs and judge->facts as parallel arrays of job_count elements. */
enum hf_status hf_verdict_list_jobs(struct hf_verdict_judge *judge)
{
    static const enum hf_ev_list sources[] = {HF_EV_LIST_object, HF_EV_LIST_pointer,
                                              HF_EV_LIST_counter, HF_EV_LIST_registry,
                                              HF_EV_LIST_result};
    struct hf_verdict *out = judge->out;
    size_t max = 0;

    for (size_t i = 0; i < HF_COUNT_OF(sources); i++) {
        size_t count;
        hf_evidence_rows(judge->evidence, sources[i], &count);
        max += count;
    }
    hf_auto_free const char **ids = hf_malloc((max + 1) * sizeof *ids);
    if (ids == NULL)
        return HF_NO_MEMORY;
    size_t count = 0;
#define TAKE_IDS(list)                                           \
    for (size_t i = 0; i < judge->evidence->count_##list; i++) { \
        if (judge->evidence->rows_##list[i].job[0] != '\0')      \
            ids[count++] = judge->evidence->rows_##list[i].job;  \
    }
    TAKE_IDS(object)
    TAKE_IDS(pointer)
    TAKE_IDS(counter)
    TAKE_IDS(registry)
    TAKE_IDS(result)
#undef TAKE_IDS
    qsort(ids, count, sizeof *ids, hf_verdict_text_compare);
    size_t different = 0;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || strcmp(ids[i - 1], ids[i]) != 0)
            ids[different++] = ids[i];
    }
    if (different == 0)
        return HF_OK;
    out->jobs = hf_calloc(different, sizeof *out->jobs);
    judge->facts = hf_calloc(different, sizeof *judge->facts);
    if (out->jobs == NULL || judge->facts == NULL)
        return HF_NO_MEMORY;
    out->job_count = different;
    for (size_t i = 0; i < different; i++) {
        snprintf(out->jobs[i].id, sizeof out->jobs[i].id, "%s", ids[i]);
        judge->facts[i].derived = judge->evidence->cluster.mode != HF_EV_SESSION &&
                                  hf_verdict_may_derive(judge->evidence->cluster.id, ids[i]);
    }
    return HF_OK;
}

/* The facts of a job by its id; NULL: no such job, or a row that belongs to none. */
static struct hf_verdict_facts *facts_of(struct hf_verdict_judge *judge, const char *id)
{
    struct hf_verdict_job key;

    if (judge->out->job_count == 0 || id[0] == '\0')
        return NULL;
    snprintf(key.id, sizeof key.id, "%s", id);
    const struct hf_verdict_job *job = bsearch(&key, judge->out->jobs, judge->out->job_count,
                                               sizeof *judge->out->jobs, job_compare);
    return job == NULL ? NULL : &judge->facts[job - judge->out->jobs];
}

/* When a checkpoint was taken, as well as that is known: its completion, else its
 * start, else the time of its file. 0: unknown. */
static uint64_t pointer_ms(const struct hf_ev_pointer *pointer)
{
    if (pointer->completed_ms != 0)
        return pointer->completed_ms;
    return pointer->triggered_ms != 0 ? pointer->triggered_ms : pointer->file_ms;
}

static int number_compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Greater is preferred: plans before checkpoints, then the higher checkpoint id. The
 * remaining fields only make the choice independent of the order of the rows. */
static int pointer_compare(const struct hf_ev_pointer *a, const struct hf_ev_pointer *b)
{
    const int differences[] = {
        (a->kind != HF_EV_CHECKPOINT) - (b->kind != HF_EV_CHECKPOINT),
        number_compare(a->checkpoint, b->checkpoint),
        number_compare(a->kind, b->kind),
        number_compare(pointer_ms(a), pointer_ms(b)),
        a->savepoint - b->savepoint,
        number_compare(a->file, b->file),
        number_compare(a->metadata, b->metadata),
        strcmp(a->path, b->path),
        strcmp(a->name, b->name),
    };

    for (size_t i = 0; i < HF_COUNT_OF(differences); i++) {
        if (differences[i] != 0)
            return differences[i];
    }
    return 0;
}

/* Keeps the better of two pointers in *best. */
static void pointer_prefer(const struct hf_ev_pointer **best, const struct hf_ev_pointer *pointer)
{
    if (*best == NULL || pointer_compare(pointer, *best) > 0 || HF_MUTANT(verdict_last_row))
        *best = pointer;
}

/* Sorts one pointer into the facts of its job. Pointers that are marked for deletion
 * are left out, since Flink passes over them. */
static void take_pointer(struct hf_verdict_facts *facts, const struct hf_ev_pointer *pointer)
{
    if (pointer->marked)
        return;
    if (hf_ev_pointer_is_broken(pointer))
        pointer_prefer(&facts->missing, pointer);
    if (pointer->kind != HF_EV_CHECKPOINT) {
        pointer_prefer(&facts->plan, pointer);
        return;
    }
    pointer_prefer(&facts->newest, pointer);
    if ((pointer->file == HF_EV_THERE || pointer->file == HF_EV_INLINE) &&
        pointer->metadata != HF_EV_MISSING && pointer->metadata != HF_EV_DAMAGED)
        pointer_prefer(&facts->readable, pointer);
}

/* A damaged dirty result stops the JobManager, so it outweighs all others. A dirty one
 * comes next, because Flink still has to clean up after it. */
static int result_weight(const struct hf_ev_result *result)
{
    return (result->dirty ? 2 : 0) + (result->dirty && result->damaged ? 2 : 0);
}

/* Keeps the result that matters most. Equal weights are decided by status, for a choice
 * that does not depend on the order of the rows. */
static void take_result(struct hf_verdict_facts *facts, const struct hf_ev_result *result)
{
    /* The Flink Kubernetes Operator gives each deployment its own result folder. The next
     * deployment has another one, and does not see this result. */
    if (result->folder[0] != '\0')
        return;
    if (facts->result == NULL || result_weight(result) > result_weight(facts->result) ||
        (result_weight(result) == result_weight(facts->result) &&
         strcmp(result->status, facts->result->status) < 0))
        facts->result = result;
}

void hf_verdict_take_rows(struct hf_verdict_judge *judge)
{
    const struct hf_evidence *evidence = judge->evidence;
    struct hf_verdict_facts *facts;

    for (size_t i = 0; i < evidence->count_pointer; i++) {
        facts = facts_of(judge, evidence->rows_pointer[i].job);
        if (facts != NULL)
            take_pointer(facts, &evidence->rows_pointer[i]);
    }
    for (size_t i = 0; i < evidence->count_result; i++) {
        facts = facts_of(judge, evidence->rows_result[i].job);
        if (facts != NULL)
            take_result(facts, &evidence->rows_result[i]);
    }
    for (size_t i = 0; i < evidence->count_registry; i++) {
        facts = facts_of(judge, evidence->rows_registry[i].job);
        if (facts != NULL && strcmp(evidence->rows_registry[i].state, "DONE") == 0)
            facts->done = true;
    }
    for (size_t i = 0; i < evidence->count_rest_job; i++) {
        facts = facts_of(judge, evidence->rows_rest_job[i].job);
        if (facts != NULL && hf_verdict_job_is_active(evidence->rows_rest_job[i].state))
            facts->runs = true;
    }
}

/* Flink up to 1.14 leaves the ConfigMap of each job that a session cluster has run. A job that runs
 * has a plan until it ends; only an application of 2.3 keeps one for all of its jobs. */
void hf_verdict_tell_ended(struct hf_verdict_judge *judge)
{
    const struct hf_evidence *evidence = judge->evidence;

    if (!judge->out->living || !hf_evidence_knows(evidence, HF_EV_DOMAIN_OBJECTS) ||
        !hf_evidence_knows(evidence, HF_EV_DOMAIN_ENTRIES))
        return;
    for (size_t i = 0; i < evidence->count_object; i++) {
        const struct hf_ev_object *object = &evidence->rows_object[i];
        const struct hf_verdict_facts *facts =
            object->role == HF_EV_ROLE_JOB ? facts_of(judge, object->job) : NULL;
        uint64_t old_ms = hf_verdict_add(object->modified_ms, judge->min_age_ms);
        if (facts == NULL || facts->plan != NULL || facts->runs || facts->derived ||
            object->layout == HF_EV_LAYOUT_2_3 || old_ms > judge->now_ms)
            continue;
        hf_verdict_show(judge, HF_VERDICT_FOR_ENDED_JOB,
                        "%s belongs to a terminated job, and the cluster does not need it",
                        object->name);
    }
}

/* The order of these tests is that of a JobManager's start: results are read first, and
 * a job with a result is never run. Then every pointer of a job with a plan is opened,
 * and one missing file ends the start. */
static enum hf_verdict_next next_of(const struct hf_verdict_facts *facts)
{
    const struct hf_ev_result *result = facts->result;

    if (result != NULL && result->dirty && result->damaged)
        return HF_VERDICT_NEXT_FAILS;
    if (result != NULL && facts->derived)
        return HF_VERDICT_NEXT_OVERRIDES;
    if (result != NULL || facts->done)
        return (result != NULL && result->dirty) || facts->plan != NULL ? HF_VERDICT_NEXT_ENDED
                                                                        : HF_VERDICT_NEXT_IDLE;
    if (facts->missing != NULL && (facts->plan != NULL || facts->derived))
        return HF_VERDICT_NEXT_FAILS;
    if (facts->plan != NULL)
        return HF_VERDICT_NEXT_REVIVED;
    return facts->newest != NULL && facts->derived ? HF_VERDICT_NEXT_OVERRIDES
                                                   : HF_VERDICT_NEXT_IDLE;
}

/* "checkpoint 812 of 3 Nov 2026 14:05 UTC", without the time if none is known. */
static void tell_checkpoint(const struct hf_ev_pointer *pointer, char *out, size_t size)
{
    char text[SHORT_TEXT];
    const char *kind = pointer->savepoint ? "savepoint" : "checkpoint";

    if (pointer_ms(pointer) == 0)
        snprintf(out, size, "%s %llu", kind, (unsigned long long)pointer->checkpoint);
    else
        snprintf(out, size, "%s %llu of %s", kind, (unsigned long long)pointer->checkpoint,
                 hf_verdict_when(pointer_ms(pointer), text));
}

/* `orphan`: no owner exists that would want this job, so its return is called a
 * revival. A cluster with an owner is meant to recover its jobs. The versions in the
 * text tell which Flink reads this kind of plan. */
static void tell_revived(struct hf_verdict_job *job, const struct hf_verdict_facts *facts,
                         bool orphan)
{
    const struct hf_ev_pointer *plan = facts->plan;
    char checkpoint[2 * SHORT_TEXT];
    const char *by = plan->kind == HF_EV_JOB_GRAPH        ? " (by Flink up to 1.20)"
                     : plan->kind == HF_EV_EXECUTION_PLAN ? " (by Flink 2.0 and later)"
                                                          : " (by Flink 2.3 and later)";

    if (plan->kind == HF_EV_POINTER_APPLICATION) {
        snprintf(job->text, sizeof job->text, "application %s would be %s%s", job->id,
                 orphan ? "run again" : "recovered", by);
        return;
    }
    if (facts->newest == NULL)
        snprintf(checkpoint, sizeof checkpoint, "the beginning, because it has no checkpoint");
    else
        tell_checkpoint(facts->newest, checkpoint, sizeof checkpoint);
    snprintf(job->text, sizeof job->text, "job %s would be %s from %s%s%s%s", job->id,
             orphan ? "revived" : "recovered", checkpoint, by, plan->name[0] == '\0' ? "" : ": ",
             plan->name);
}

/* Names the file that is missing, and the newest checkpoint that can be read instead:
 * `holdfast repair` would continue from that one. */
static void tell_failing(struct hf_verdict_job *job, const struct hf_verdict_facts *facts)
{
    const struct hf_ev_pointer *missing = facts->missing;
    char checkpoint[2 * SHORT_TEXT] = "no other checkpoint";

    if (missing == NULL) {
        snprintf(
            job->text, sizeof job->text, "JobManagers would fail on the corrupt result of %s %s",
            facts->result != NULL && facts->result->application ? "application" : "job", job->id);
        return;
    }
    if (missing->kind != HF_EV_CHECKPOINT) {
        snprintf(job->text, sizeof job->text,
                 "JobManagers would fail on job %s: its job graph is %s, %s", job->id,
                 missing->file == HF_EV_SHORT     ? "truncated"
                 : missing->file == HF_EV_CORRUPT ? "corrupt"
                                                  : "missing",
                 missing->path);
        return;
    }
    if (facts->readable != NULL)
        tell_checkpoint(facts->readable, checkpoint, sizeof checkpoint);
    /* Flink's own HA needs the state files, but not _metadata. */
    bool is_certain = missing->file == HF_EV_MISSING || missing->file == HF_EV_SHORT ||
                      missing->file == HF_EV_CORRUPT;
    snprintf(job->text, sizeof job->text,
             "JobManagers %s fail on job %s: for checkpoint %llu, %s; %s can be read",
             is_certain ? "would" : "may", job->id, (unsigned long long)missing->checkpoint,
             missing->file == HF_EV_MISSING   ? "the copy in HA storage is missing"
             : missing->file == HF_EV_SHORT   ? "the copy in HA storage is truncated"
             : missing->file == HF_EV_CORRUPT ? "the copy in HA storage is corrupt"
                                              : "_metadata is missing",
             checkpoint);
}

/* Either a result ends the next application before it runs, or old checkpoints win over
 * the savepoint that it is given. */
static void tell_overriding(struct hf_verdict_job *job, const struct hf_verdict_facts *facts)
{
    char checkpoint[2 * SHORT_TEXT];

    if (facts->result != NULL) {
        snprintf(job->text, sizeof job->text,
                 "the next application with this cluster-id would exit without running: a job "
                 "result records that job %s has ended%s%s",
                 job->id, facts->result->status[0] == '\0' ? "" : ", ", facts->result->status);
        return;
    }
    tell_checkpoint(facts->newest, checkpoint, sizeof checkpoint);
    snprintf(job->text, sizeof job->text,
             "the next application with this cluster-id would start from %s of job %s, ignoring "
             "any savepoint that it is given",
             checkpoint, job->id);
}

/* Nothing happens by itself. Checkpoints without a plan are still mentioned, since a
 * job that is started with this id would continue from them. */
static void tell_idle(struct hf_verdict_job *job, const struct hf_verdict_facts *facts)
{
    char checkpoint[2 * SHORT_TEXT];

    if (facts->newest == NULL || facts->result != NULL || facts->done) {
        snprintf(job->text, sizeof job->text, "job %s would not be run", job->id);
        return;
    }
    tell_checkpoint(facts->newest, checkpoint, sizeof checkpoint);
    snprintf(job->text, sizeof job->text,
             "%s of job %s would be used only by a job with the same ID", checkpoint, job->id);
}

void hf_verdict_judge_job(struct hf_verdict_job *job, const struct hf_verdict_facts *facts)
{
    job->next = next_of(facts);
    job->broken = facts->missing != NULL;
    job->has_checkpoint = facts->newest != NULL;
    if (facts->newest != NULL) {
        job->checkpoint = facts->newest->checkpoint;
        job->checkpoint_ms = pointer_ms(facts->newest);
    }
    if (job->broken && facts->readable != NULL) {
        job->can_repair = true;
        job->repair = facts->readable->checkpoint;
    }
}

void hf_verdict_write_job(struct hf_verdict_job *job, const struct hf_verdict_facts *facts,
                          bool orphan)
{
    switch (job->next) {
    case HF_VERDICT_NEXT_REVIVED:
        tell_revived(job, facts, orphan);
        break;
    case HF_VERDICT_NEXT_FAILS:
        tell_failing(job, facts);
        break;
    case HF_VERDICT_NEXT_OVERRIDES:
        tell_overriding(job, facts);
        break;
    case HF_VERDICT_NEXT_ENDED:
        snprintf(job->text, sizeof job->text,
                 "job %s has ended: the next JobManager would only finish its clean-up", job->id);
        break;
    case HF_VERDICT_NEXT_IDLE:
    case HF_VERDICT_NEXT_COUNT:
        tell_idle(job, facts);
        break;
    }
    hf_evidence_scrub(job->text);
}
