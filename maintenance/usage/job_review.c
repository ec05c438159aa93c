/* Applies the evidence on the storage to each job of a survey, with the rules of a sweep
 * (maintenance/sweep/storage_review.h). */
#include "maintenance/usage/links.h"

#include "base/memory.h"
#include "base/text.h"
#include "maintenance/sweep/storage_review.h"

#include <string.h>

struct reviewing {
    struct hf_surveying *s;
    struct hf_storage_review review;
    /* The job's directory, and its changelog or NULL. */
    struct hf_surveyed *parts[2];
    size_t root;
};

struct visiting {
    hf_gc_judged visit;
    void *arg;
    size_t root;
};

static enum hf_status on_record(void *arg, const struct hf_gc_entry *entry,
                                enum hf_gc_reason *reason)
{
    const struct visiting *v = arg;

    return v->visit(v->arg, v->root, entry, *reason);
}

static void each_file(void *arg, hf_gc_judged visit, void *visit_arg)
{
    const struct reviewing *r = arg;

    for (size_t root = 0; root < HF_COUNT_OF(r->parts) && r->parts[root] != NULL; root++) {
        if (hf_records_each(&r->parts[root]->records, on_record,
                            &(struct visiting){visit, visit_arg, root}) != HF_OK)
            return;
    }
}

static void explain(const struct reviewing *r, enum hf_gc_reason reason, const struct hf_need *need)
{
    struct hf_survey_directory *d = &r->parts[r->root]->is;
    char why[2 * HF_ERROR_TEXT_MAX];

    if (d->note[0] != '\0')
        return;
    if (reason == HF_GC_MAYBE_CLAIMED)
        d->note = HF_CLAIM_NOTE;
    else if (reason == HF_GC_HA_UNEXPLAINED)
        d->note = hf_gc_reason_text(reason);
    else if (reason == HF_GC_UNREADABLE && r->s->blocked != NULL)
        d->note = r->s->blocked;
    else if (need->kind == HF_NEED_UNKNOWN &&
             hf_stored_roots_corrupt_neighbour(r->review.stored, r->review.job_uri) != NULL)
        d->note = "a checkpoint of a job beside it is corrupt";
    else if (need->kind == HF_NEED_UNKNOWN)
        d->note = hf_text_or(hf_surveying_text(r->s, hf_need_text(need, why, sizeof why)), "");
}

static enum hf_status review_file(void *arg, const struct hf_gc_entry *entry,
                                  enum hf_gc_reason *reason)
{
    struct reviewing *r = arg;
    const enum hf_gc_reason planned = *reason;
    struct hf_need need;

    if ((r->s->blocked != NULL || r->parts[0]->is_blocked) &&
        hf_gc_reason_verdict(planned) == HF_GC_DELETE)
        *reason = HF_GC_UNREADABLE;
    *reason = hf_storage_review_file(&r->review, r->root, entry, *reason, &need);
    if (*reason != planned)
        explain(r, *reason, &need);
    return HF_OK;
}

static bool has_recorded_claim(const struct hf_surveying *s, const char *job, const char *job_uri)
{
    const struct hf_roots *roots = s->options->roots;

    for (size_t i = 0; roots != NULL && i < roots->count; i++) {
        if (roots->at[i].kind == HF_ROOT_BORROWER && strcmp(roots->at[i].job, job) == 0 &&
            hf_claim_is_recorded(&roots->at[i], job_uri))
            return true;
    }
    return false;
}

static void review_job(struct hf_surveying *s, struct hf_surveyed *d, struct hf_removals *removals)
{
    struct reviewing r = {.s = s, .parts = {d, d->partner}};
    char paths[HF_COUNT_OF(r.parts)][HF_GC_FILES_PATH_MAX];
    const char *directories[] = {
        hf_survey_path(&s->is, &d->is, paths[0]),
        d->partner != NULL ? hf_survey_path(&s->is, &d->partner->is, paths[1]) : NULL};
    char uri[HF_GC_FILES_PATH_MAX];

    hf_survey_uri(&s->is, &d->is, uri);
    r.review = (struct hf_storage_review){
        .stored = hf_survey_links_stored(s),
        .files = s->is.files,
        .job_uri = uri,
        .directories = directories,
        .job = d->is.job,
        .state = d->planned_state,
        .is_claim_excluded =
            (d->is.checkpoint_count > 0 && d->is.is_expired) || s->options->is_unclaimed,
        .has_recorded_claim = has_recorded_claim(s, d->is.job, uri),
        .idle_since_ms = d->is.state == HF_SURVEY_ENDED ? UINT64_MAX : d->idle_since_ms,
        .removals = removals,
        .each_file = each_file,
        .arg = &r};
    for (size_t i = 0; i < d->is.checkpoint_count; i++) {
        const struct hf_survey_checkpoint *one = &d->is.checkpoints[i];
        if (hf_gc_checkpoints_add(
                &r.review.kept, &(struct hf_gc_checkpoint){one->id, one->size, one->modified_ms}) !=
            HF_OK)
            d->is_blocked = true;
    }
    for (; r.root < HF_COUNT_OF(r.parts) && r.parts[r.root] != NULL; r.root++)
        hf_records_each(&r.parts[r.root]->records, review_file, &r);
    hf_free(r.review.kept.list);
}

/* Below the URI, the listing has shown every `.holdfast`. */
static bool may_have_plans(const void *arg, const char *directory)
{
    const struct hf_surveying *s = arg;
    const char *below = hf_surveying_below(s->is.path, directory);
    char path[HF_GC_FILES_PATH_MAX];

    return below == NULL ||
           (hf_gc_path(path, NULL, "%s%s.holdfast", below, below[0] != '\0' ? "/" : "") == HF_OK &&
            hf_surveying_find(s, HF_SURVEY_TRASH, HF_BYTES_OF_STRING(path)) != NULL);
}

void hf_survey_review_jobs(struct hf_surveying *s)
{
    struct hf_removals removals = {.may_have_plans = may_have_plans, .arg = s};

    for (size_t i = 0; i < s->job_count; i++) {
        struct hf_surveyed *d = s->jobs[i];
        if (d->is.kind != HF_SURVEY_CHANGELOG || d->partner == NULL)
            review_job(s, d, &removals);
    }
    hf_removals_release(&removals);
}
