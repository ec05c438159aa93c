/* Applies the evidence on the storage to each job of a survey, with the rules of a sweep
 * (maintenance/sweep/storage_review.h). */
#include "maintenance/usage/links.h"

#include "base/memory.h"
#include "base/text.h"
#include "maintenance/roots/locations.h"
#include "maintenance/sweep/storage_review.h"

#include <string.h>

struct reviewing {
    struct hf_surveying *s;
    struct hf_storage_review review;
    /* The job's directory, and its changelog or NULL. */
    struct hf_surveyed *parts[2];
    size_t root;
    /* For `review`. */
    char uri[HF_GC_FILES_PATH_MAX];
    char paths[2][HF_GC_FILES_PATH_MAX];
    const char *directories[2];
};

struct visiting {
    const struct hf_gc_refs *referenced;
    hf_gc_judged visit;
    void *arg;
    size_t root;
};

static enum hf_status on_record(void *arg, const struct hf_gc_entry *entry,
                                enum hf_gc_reason *reason)
{
    const struct visiting *v = arg;
    const bool is_referenced =
        v->referenced->count > 0 &&
        hf_gc_refs_has(v->referenced, HF_BYTES_OF_STRING(hf_location_name(entry->path)));

    return v->visit(v->arg, v->root, entry, is_referenced ? HF_GC_NAMED : *reason);
}

static void each_file(void *arg, hf_gc_judged visit, void *visit_arg)
{
    const struct reviewing *r = arg;

    for (size_t root = 0; root < HF_COUNT_OF(r->parts) && r->parts[root] != NULL; root++) {
        if (hf_records_each(&r->parts[root]->records, on_record,
                            &(struct visiting){&r->s->expiring, visit, visit_arg, root}) != HF_OK)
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

/* The caller frees `review.kept.list`. */
static void reviewing_init(struct reviewing *r, struct hf_surveying *s, struct hf_surveyed *d,
                           struct hf_removals *removals)
{
    *r = (struct reviewing){.s = s, .parts = {d, d->partner}};
    for (size_t i = 0; i < HF_COUNT_OF(r->parts) && r->parts[i] != NULL; i++)
        r->directories[i] = hf_survey_path(&s->is, &r->parts[i]->is, r->paths[i]);
    hf_survey_uri(&s->is, &d->is, r->uri);
    r->review = (struct hf_storage_review){
        .stored = hf_survey_links_stored(s),
        .files = s->is.files,
        .job_uri = r->uri,
        .directories = r->directories,
        .job = d->is.job,
        .state = d->planned_state,
        .is_expired = d->is.checkpoint_count > 0 && d->is.is_expired,
        .is_unclaimed = s->options->is_unclaimed,
        .has_recorded_claim = has_recorded_claim(s, d->is.job, r->uri),
        .has_last_checkpoint = d->is.has_last_checkpoint && d->is.checkpoint_count > 0,
        .idle_since_ms = d->is.state == HF_SURVEY_ENDED ? UINT64_MAX : d->idle_since_ms,
        .removals = removals,
        .store = s->options->store,
        .each_file = each_file,
        .arg = r};
    for (size_t i = 0; i < d->is.checkpoint_count; i++) {
        const struct hf_survey_checkpoint *one = &d->is.checkpoints[i];
        if (one->modified_ms != one->written_ms && one->modified_ms > r->review.restored_ms)
            r->review.restored_ms = one->modified_ms;
        if (hf_gc_checkpoints_add(
                &r->review.kept, &(struct hf_gc_checkpoint){one->id, one->size, one->written_ms}) !=
            HF_OK)
            d->is_blocked = true;
    }
}

static void review_job(struct hf_surveying *s, struct hf_surveyed *d, struct hf_removals *removals)
{
    struct reviewing r;

    reviewing_init(&r, s, d, removals);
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
    struct hf_removals removals = {
        .may_have_plans = may_have_plans, .arg = s, .own_run = s->options->run_id};

    for (size_t i = 0; i < s->job_count; i++) {
        struct hf_surveyed *d = s->jobs[i];
        if (d->is.kind != HF_SURVEY_CHANGELOG || d->partner == NULL)
            review_job(s, d, &removals);
    }
    hf_removals_release(&removals);
}

/* ---------------------------------------------------------------------------- jobs that expire */

static bool finds_claim(struct hf_surveying *s, struct hf_surveyed *d, struct hf_removals *removals)
{
    struct reviewing r;

    reviewing_init(&r, s, d, removals);
    const bool result = hf_storage_review_finds_claim(&r.review);
    hf_free(r.review.kept.list);
    return result;
}

/* The review later finds the files that the job's checkpoints reference. */
static enum hf_status keep_file(void *arg, const struct hf_gc_entry *entry,
                                enum hf_gc_reason *reason)
{
    (void)arg;
    if (hf_gc_reason_verdict(*reason) != HF_GC_DELETE)
        return HF_OK;
    if (entry->kind == HF_GC_DIRECTORY)
        *reason = HF_GC_FOLDER;
    else if (strcmp(hf_location_name(entry->path), "_metadata") == 0)
        *reason = HF_GC_METADATA;
    else
        *reason = HF_GC_MAYBE_CLAIMED;
    return HF_OK;
}

/* A claimant also uses files of the remaining checkpoints, and only those checkpoints show the trace
 * to the next run. The whole job is therefore kept. Without checkpoints, the review decides for each file. */
enum hf_status hf_survey_keep_claimed(struct hf_surveying *s, struct hf_error *err)
{
    struct hf_removals removals = {
        .may_have_plans = may_have_plans, .arg = s, .own_run = s->options->run_id};
    bool has_candidate = false;

    for (size_t i = 0; i < s->job_count && !s->options->is_unclaimed && s->blocked == NULL; i++) {
        struct hf_surveyed *d = s->jobs[i];
        d->may_be_claimed = d->is.is_expired && !d->is_blocked && d->is.kind == HF_SURVEY_JOB &&
                            finds_claim(s, d, &removals);
        has_candidate = has_candidate || d->may_be_claimed;
    }
    const enum hf_status status = has_candidate ? hf_survey_read_expiring(s, err) : HF_OK;
    for (size_t i = 0; status == HF_OK && i < s->job_count; i++) {
        struct hf_surveyed *d = s->jobs[i];
        d->may_be_claimed =
            d->may_be_claimed && d->is.checkpoint_count > 0 && finds_claim(s, d, &removals);
        if (!d->may_be_claimed)
            continue;
        d->is.note = HF_CLAIM_NOTE;
        hf_records_each(&d->records, keep_file, NULL);
        if (d->partner != NULL)
            hf_records_each(&d->partner->records, keep_file, NULL);
    }
    hf_removals_release(&removals);
    return status;
}
