/* Sweeps each job's directory as `gc plan --job-folder` does, but with the files of the survey's
 * listing. A job's plan is freed before the next job's is made, so memory does not grow with the
 * references. job_review.c then applies the evidence on the storage. */
#include "maintenance/usage/links.h"

#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/executor/pins.h"
#include "maintenance/roots/locations.h"
#include "maintenance/roots/root_index.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/sweep/claims.h"
#include "maintenance/sweep/order.h"
#include "maintenance/sweep/review.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct sweeping {
    struct hf_surveying *s;
    struct hf_root_index *index;
    struct hf_references_options options;
    /* Collects what was not checked. */
    struct hf_roots unchecked;
};

struct job {
    struct hf_surveying *s;
    struct hf_surveyed *d;
    struct hf_gc_target *target;
    struct hf_gc_plan *plan;
    size_t root; /* of the target, while its files are judged */
};

static enum hf_status target_open(struct job *job, struct hf_error *err)
{
    const struct hf_surveying *s = job->s;
    struct hf_gc_target *target = job->target = hf_gc_target_new();
    char uri[HF_GC_FILES_PATH_MAX];

    if (target == NULL)
        return hf_surveying_no_memory(err);
    if (s->is.files != hf_files_folder())
        hf_gc_target_lend(target, s->is.files);
    target->sweep.go_on = s->options->go_on;
    target->sweep.arg = s->options->arg;
    /* Nothing is written, so the state directory is not used. */
    enum hf_status status =
        hf_gc_target_root(target, hf_survey_uri(&s->is, &job->d->is, uri), NULL, "/", err);
    if (status == HF_OK && job->d->partner != NULL)
        status = hf_gc_target_root(target, hf_survey_uri(&s->is, &job->d->partner->is, uri), NULL,
                                   "/", err);
    return status;
}

static enum hf_status target_fill(struct sweeping *w, struct job *job, struct hf_error *err)
{
    const struct hf_surveying *s = job->s;
    struct hf_survey_directory *d = &job->d->is;
    struct hf_gc_settings *settings = &job->target->sweep.settings;
    struct hf_roots roots = {0};
    const struct hf_gc_target_facts facts = {.roots = &roots,
                                             .registrations = s->options->registrations,
                                             .storages = s->options->storages,
                                             .cache = s->cache,
                                             .loans = s->is.loans};

    hf_survey_add_own_roots(s, job->d, &roots);
    hf_root_index_add_others(w->index, d->job, job->target->uri, &w->options, &roots);
    enum hf_status status = hf_gc_target_fill(job->target, &facts, err);
    hf_roots_release(&roots);
    if (job->target->writer[0] != '\0') {
        if (d->state != HF_SURVEY_SUSPENDED)
            d->state = HF_SURVEY_RUNNING;
        d->is_expired = false;
    }
    memcpy(settings->job, d->job, sizeof settings->job);
    if (d->is_expired)
        settings->state = HF_GC_ENDED;
    job->d->planned_state = settings->state;
    settings->now_ms = s->is.now_ms;
    settings->min_age_ms = s->options->has_min_age ? s->options->min_age_ms
                           : d->is_expired         ? HF_SURVEY_HOUR_MS
                                                   : HF_SURVEY_DAY_MS;
    settings->task_owned_age_ms = 7 * settings->min_age_ms;
    job->d->idle_since_ms = hf_claim_idle_since(&job->target->sweep);
    return status;
}

/* The listing saves requests. It lacks the pins of the URI's own job, which are beside the URI, and
 * pins behind a symbolic link. */
static enum hf_status is_pinned(const struct job *job, uint64_t id, bool *out, struct hf_error *err)
{
    const char *directory = job->target->roots[0];
    enum hf_pin_state state = HF_PIN_NONE;
    char name[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path(name, err, "%s.chk-%" PRIu64, directory, id);
    if (status == HF_OK && (job->d->is.path[0] == '\0' || !hf_uri_is_remote(job->s->is.uri) ||
                            hf_gc_refs_has(&job->s->pins, HF_BYTES_OF_STRING(name))))
        status = hf_pin_state(job->s->is.files, directory, id, &state, err);
    *out = state != HF_PIN_NONE;
    return status;
}

static enum hf_status discard_checkpoints(struct job *job, struct hf_error *err)
{
    struct hf_survey_directory *d = &job->d->is;
    char uri[HF_GC_FILES_PATH_MAX];
    char why[2 * HF_ERROR_TEXT_MAX];

    for (size_t i = 0; i < d->checkpoint_count; i++) {
        struct hf_survey_checkpoint *checkpoint = &d->checkpoints[i];
        struct hf_gc_discard discard = {.uri = uri, .result = HF_GC_DISCARD_ELSEWHERE};
        bool has_pin = false;
        if (checkpoint->is_linked)
            continue;
        enum hf_status status = is_pinned(job, checkpoint->id, &has_pin, err);
        if (status == HF_OK)
            status = hf_gc_path(uri, err, "%s/chk-%" PRIu64, job->target->uri, checkpoint->id);
        if (status == HF_OK && !has_pin)
            status = hf_gc_target_add_discard(job->target, &discard, err);
        if (status != HF_OK)
            return status;
        checkpoint->is_discarded = discard.result == HF_GC_DISCARD_ACCEPTED;
        if (!has_pin && discard.result != HF_GC_DISCARD_HELD)
            continue;
        snprintf(uri, sizeof uri, "checkpoint %" PRIu64 " is kept: %s", checkpoint->id,
                 has_pin ? "it is pinned" : hf_need_text(&discard.need, why, sizeof why));
        d->note = hf_text_or(hf_surveying_text(job->s, uri), "");
    }
    return HF_OK;
}

/* The ID of the newest checkpoint if it may have been committed after the roots were read, or 0. */
static uint64_t successor(const struct job *job, bool is_marked)
{
    const struct hf_survey_checkpoint *listed = job->d->is.newest;
    const struct hf_gc_checkpoint *marked = hf_gc_checkpoints_find(
        hf_gc_plan_checkpoints(job->plan), hf_gc_plan_marks(job->plan).newest);
    struct hf_gc_checkpoint newest = {0};

    if (is_marked && marked != NULL)
        newest = *marked;
    else if (!is_marked && listed != NULL)
        newest = (struct hf_gc_checkpoint){.id = listed->id, .modified_ms = listed->written_ms};
    return newest.modified_ms + HF_SURVEY_HOUR_MS > job->s->is.now_ms ? newest.id : 0;
}

/* The first retained checkpoint that neither exists nor has a successor; 0: none. Before the marks,
 * the listing decides. */
static uint64_t missing_checkpoint(const struct job *job, bool is_marked)
{
    const struct hf_gc_sweep *sweep = &job->target->sweep;
    const uint64_t newest = successor(job, is_marked);

    for (size_t i = 0; i < sweep->listed_count; i++) {
        const uint64_t id = sweep->listed[i];
        if (id > newest && !(is_marked ? hf_gc_plan_keeps(job->plan, id)
                                       : hf_surveyed_checkpoint(job->d, id) != NULL))
            return id;
    }
    return 0;
}

static void block_for_missing(struct hf_surveying *s, struct hf_surveyed *d, uint64_t id)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_error why;

    hf_error_set(&why, HF_CONFLICT, "%.300s: the retained checkpoint %" PRIu64 " does not exist",
                 hf_survey_uri(&s->is, &d->is, uri), id);
    hf_surveying_skip(s, why.text, false);
    d->is_blocked = true;
    d->is.note = hf_text_or(hf_surveying_text(s, why.text), "");
}

static enum hf_status mark(struct job *job, struct hf_error *err)
{
    const struct hf_gc_sweep *sweep = &job->target->sweep;
    struct hf_survey_directory *d = &job->d->is;

    job->plan = hf_gc_plan_new(&job->target->sweep.settings);
    if (job->plan == NULL)
        return hf_surveying_no_memory(err);
    enum hf_status status = hf_survey_links_read_all(
        job->s, job->d, missing_checkpoint(job, false) != 0, job->plan, err);
    for (size_t i = 0; status == HF_OK && i < d->checkpoint_count; i++) {
        if (d->checkpoints[i].is_discarded &&
            hf_gc_plan_discarded(job->plan, d->checkpoints[i].id) != HF_OK)
            status = hf_surveying_no_memory(err);
    }
    const struct hf_gc_checkpoints *kept = hf_gc_plan_checkpoints(job->plan);
    for (size_t i = 0; i < kept->count; i++) {
        const struct hf_survey_checkpoint *listed =
            hf_surveyed_checkpoint(job->d, kept->list[i].id);
        if (listed != NULL && listed->modified_ms == kept->list[i].modified_ms)
            kept->list[i].modified_ms = listed->written_ms;
    }
    uint64_t newest = 0;
    if (status == HF_OK)
        status = hf_gc_target_newest(job->target, kept, &newest, err);
    if (status == HF_OK && hf_gc_plan_order(job->plan, newest) != HF_OK)
        status = hf_surveying_no_memory(err);
    const uint64_t missing = missing_checkpoint(job, true);
    if (status == HF_OK && missing != 0 && !job->d->is_blocked)
        block_for_missing(job->s, job->d, missing);
    for (size_t i = 0; i < sweep->listed_count && !job->d->is_blocked; i++) {
        if (sweep->listed[i] > job->d->subsumed_id &&
            !hf_gc_plan_keeps(job->plan, sweep->listed[i]))
            job->d->subsumed_id = sweep->listed[i];
    }
    return status;
}

static enum hf_status judge_file(void *arg, const struct hf_gc_entry *entry,
                                 enum hf_gc_reason *reason)
{
    const struct job *job = arg;

    *reason = hf_gc_sweep_judge(&job->target->sweep, job->plan, job->root, entry);
    if (job->d->is.is_expired && hf_gc_reason_verdict(*reason) == HF_GC_DELETE &&
        entry->kind != HF_GC_DIRECTORY)
        *reason = HF_GC_EXPIRED;
    return HF_OK;
}

static void judge(struct sweeping *w, struct job *job)
{
    struct hf_surveyed *d = job->d;
    char why[2 * HF_ERROR_TEXT_MAX];
    char note[HF_GC_FILES_PATH_MAX];

    hf_records_each(&d->records, judge_file, job);
    job->root = 1;
    if (d->partner != NULL)
        hf_records_each(&d->partner->records, judge_file, job);
    const struct hf_need unknown = hf_gc_needs_unknown(job->target->needs);
    if (unknown.kind != HF_NOT_NEEDED && d->is.note[0] == '\0') {
        snprintf(note, sizeof note, "shared state is kept: %s",
                 hf_need_text(&unknown, why, sizeof why));
        d->is.note = hf_text_or(hf_surveying_text(job->s, note), "");
    }
    const char *unchecked = hf_gc_needs_not_checked(job->target->needs);
    if (strstr(w->unchecked.not_checked, unchecked) == NULL)
        hf_roots_not_checked(&w->unchecked, "%s", unchecked);
}

static enum hf_status keep_file(void *arg, const struct hf_gc_entry *entry,
                                enum hf_gc_reason *reason)
{
    (void)arg;
    (void)entry;
    *reason = HF_GC_UNREADABLE;
    return HF_OK;
}

/* A job that cannot be swept keeps its files, and its checkpoints keep what they reference. */
static enum hf_status give_up(struct job *job, const struct hf_error *why, struct hf_error *err)
{
    struct hf_surveyed *d = job->d;

    hf_surveying_skip(job->s, why->text, false);
    d->is_blocked = true;
    d->is.is_expired = false;
    d->is.note = hf_text_or(hf_surveying_text(job->s, why->text), "");
    for (size_t i = 0; i < d->is.checkpoint_count; i++)
        d->is.checkpoints[i].is_discarded = false;
    hf_records_each(&d->records, keep_file, NULL);
    return hf_survey_links_read_all(job->s, d, false, NULL, err);
}

static enum hf_status sweep_job(void *arg, size_t index, struct hf_error *err)
{
    struct sweeping *w = arg;
    struct job job = {.s = w->s, .d = w->s->jobs[index]};
    struct hf_survey_directory *d = &job.d->is;
    struct hf_error why = {0};

    if (d->kind == HF_SURVEY_CHANGELOG && job.d->partner != NULL)
        return HF_OK;
    d->is_expired = d->is_expired && d->kind == HF_SURVEY_JOB && d->state == HF_SURVEY_ENDED;
    enum hf_status status = hf_surveying_go_on(w->s, &why);
    if (status == HF_OK)
        status = target_open(&job, &why);
    if (status == HF_OK)
        status = target_fill(w, &job, &why);
    if (status == HF_OK && d->is_expired)
        status = discard_checkpoints(&job, &why);
    if (status == HF_OK) {
        status = mark(&job, err);
        if (status == HF_OK)
            judge(w, &job);
    } else if (status == HF_NO_MEMORY || status == HF_CANCELED) {
        hf_error_set(err, status, "%s", why.text);
    } else {
        status = give_up(&job, &why, err);
    }
    hf_gc_plan_free(job.plan);
    hf_gc_target_free(job.target);
    return status;
}

static bool is_retained(struct hf_surveying *s, const struct hf_surveyed *d,
                        const struct hf_root *root)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_location here = {0};
    struct hf_location other = {0};

    if (root->checkpoint != d->subsumed_id || root->kind != HF_ROOT_CHECKPOINT ||
        root->state != HF_ROOT_ACTIVE || !hf_location_spell(HF_BYTES_OF_STRING(root->uri), uri))
        return false;
    hf_location_parent(uri, uri);
    if (strcmp(hf_location_name(uri), d->is.job) != 0)
        return false;
    const bool result =
        !hf_location_init(&other, uri) ||
        !hf_location_init(&here, hf_survey_uri(&s->is, &d->is, uri)) ||
        hf_location_compare(s->options->storages, &here, &other, NULL) != HF_LOCATION_DIFFERENT;
    hf_location_release(&here);
    hf_location_release(&other);
    return result;
}

/* Flink removes a checkpoint from the HA store before it deletes the files. If a missing one is still
 * retained after the listing, the checkpoint with the higher ID is of another run. */
static enum hf_status confirm_successors(struct hf_surveying *s, struct hf_error *err)
{
    const struct hf_roots_loader *loader = &s->options->loader;
    struct hf_roots roots = {0};
    enum hf_status status = HF_OK;
    bool is_loaded = false;

    for (size_t i = 0; status == HF_OK && i < s->job_count; i++) {
        struct hf_surveyed *d = s->jobs[i];
        if (d->subsumed_id == 0 || HF_MUTANT(survey_trusts_successor))
            continue;
        if (!is_loaded)
            status = loader->load(loader->arg, &roots, err);
        is_loaded = true;
        if (status == HF_OK && roots.incomplete.status != HF_OK)
            status = hf_error_set(err, roots.incomplete.status, "%s", roots.incomplete.text);
        for (size_t k = 0; status == HF_OK && k < roots.count && !d->is_blocked; k++) {
            if (is_retained(s, d, &roots.at[k]))
                block_for_missing(s, d, d->subsumed_id);
        }
    }
    hf_roots_release(&roots);
    return status;
}

/* The index reads all roots at its second use, which must not overlap with another use. */
static void index_prepare(struct sweeping *w)
{
    char uri[HF_GC_FILES_PATH_MAX];

    for (int i = 0; i < 2 && w->s->job_count > 1; i++) {
        const struct hf_survey_directory *d = &w->s->jobs[0]->is;
        struct hf_roots ignored = {0};
        hf_root_index_add_others(w->index, d->job, hf_survey_uri(&w->s->is, d, uri), &w->options,
                                 &ignored);
        hf_roots_release(&ignored);
    }
}

enum hf_status hf_survey_sweep_jobs(struct hf_surveying *s, struct hf_error *err)
{
    struct hf_roots copy = {0};
    struct sweeping w = {.s = s,
                         .options = {.storages = s->options->storages,
                                     .cache = s->cache,
                                     .go_on = s->options->go_on,
                                     .arg = s->options->arg}};

    hf_roots_append(&copy, &s->roots);
    if (copy.incomplete.status == HF_OK)
        w.index = hf_root_index_new(&copy);
    hf_roots_release(&copy);
    if (w.index == NULL)
        return hf_surveying_no_memory(err);
    index_prepare(&w);
    memcpy(w.unchecked.not_checked, s->is.not_checked, sizeof s->is.not_checked);
    enum hf_status status = hf_concurrent_each(s->job_count, sweep_job, &w, err);
    memcpy(s->is.not_checked, w.unchecked.not_checked, sizeof s->is.not_checked);
    hf_root_index_free(w.index);
    return status == HF_OK ? confirm_successors(s, err) : status;
}
