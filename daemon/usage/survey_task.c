#include "daemon/usage/survey_task.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/mutant.h"
#include "base/text.h"
#include "daemon/gc/collect_task.h"
#include "daemon/gc/root_loader.h"
#include "daemon/usage/known_jobs.h"
#include "daemon/usage/store_progress.h"
#include "maintenance/executor/original_times.h"
#include "maintenance/executor/run_marks.h"
#include "maintenance/sweep/claims.h"
#include "maintenance/executor/history.h"
#include "maintenance/usage/report.h"
#include "rpc/json.h"

#include <inttypes.h>
#include <string.h>

struct survey_task {
    struct hf_slot *slot;
    const struct hf_config *config;
    struct hf_survey_order order;
    struct hf_files_by_uri storages;
    struct hf_retention_run run;
    struct hf_store_progress progress; /* zero: the run was not recorded */
    struct hf_reference_cache *cache;  /* may be NULL */
    struct hf_survey *survey;          /* NULL: `error` has the cause */
    struct hf_error error;
    struct hf_retention_outcome outcome;
};

static bool goes_on(void *arg)
{
    return hf_slot_goes_on(((struct survey_task *)arg)->slot);
}

static bool apply_goes_on(void *arg, const struct hf_gc_done *done)
{
    (void)done;
    return goes_on(arg);
}

/* ---------------------------------------------------------------------------- the survey */

static enum hf_status roots_load(void *arg, struct hf_roots *out, struct hf_error *err)
{
    const struct survey_task *task = arg;
    const uint64_t loaded_at = hf_clock_now_ms();
    struct hf_error why = {0};
    enum hf_status status = hf_root_loader_for_retention(task->slot, out, err);

    if (status == HF_OK && task->order.directory.has_retention &&
        hf_root_loader_check_yarn(task->slot, loaded_at, out, &why) != HF_OK)
        hf_roots_not_checked(out, "%s", why.text);
    return status;
}

/* The CLI shows such a gap to the user, who then decides. The daemon has no such confirmation. */
static enum hf_status coverage_check(const struct hf_roots *roots, struct hf_error *err)
{
    if (roots->not_checked[0] == '\0' || HF_MUTANT(retention_accepts_gaps))
        return HF_OK;
    return hf_error_set(err, HF_UNAVAILABLE,
                        "nothing is deleted, because a stopped job may be missing from the HA "
                        "sources. Not checked: %.380s",
                        roots->not_checked);
}

static enum hf_status roots_load_for_deletion(void *arg, struct hf_roots *out, struct hf_error *err)
{
    enum hf_status status = roots_load(arg, out, err);

    return status == HF_OK ? coverage_check(out, err) : status;
}

static enum hf_status survey_with_roots(struct survey_task *task, struct hf_survey_options options,
                                        struct hf_survey **out, struct hf_error *err)
{
    const uint64_t min_age = task->config->gc_min_age;
    struct hf_known_jobs known;

    enum hf_status status = hf_known_jobs_load(&known, task->slot, err);
    options.uri = task->order.directory.uri;
    options.storages = &task->storages;
    options.cache = task->cache;
    options.known = known.at;
    options.known_count = HF_MUTANT(retention_knows_only_roots) ? 0 : known.count;
    options.registrations = hf_registrations_of(task->slot);
    /* gc.min-age can only raise the survey's own minimum ages, an hour and a day. */
    options.has_min_age = min_age > 3600 * HF_SEC && !HF_MUTANT(retention_ignores_min_age);
    options.min_age_ms = min_age > HF_DAY ? min_age : HF_DAY;
    options.go_on = goes_on;
    options.arg = task;
    if (status == HF_OK)
        status = hf_survey_run(&options, out, err);
    hf_known_jobs_release(&known);
    return status;
}

static enum hf_status survey_directory(void *arg, struct hf_survey_options options,
                                       struct hf_survey **out, struct hf_error *err)
{
    struct survey_task *task = arg;
    struct hf_roots roots = {0};

    enum hf_status status = options.is_for_deletion ? roots_load_for_deletion(task, &roots, err)
                                                    : roots_load(task, &roots, err);
    if (status == HF_OK && task->order.directory.has_retention &&
        coverage_check(&roots, &task->outcome.error) != HF_OK)
        task->run.retention = (struct hf_retention){0};
    options.roots = &roots;
    options.loader = (struct hf_roots_loader){roots_load, task};
    options.check_sources = options.is_for_deletion ? NULL : hf_retention_check_sources;
    if (status == HF_OK)
        status = survey_with_roots(task, options, out, err);
    if (status == HF_OK && task->order.directory.has_retention &&
        task->outcome.error.status == HF_OK)
        task->outcome.error = (*out)->unread_source;
    hf_roots_release(&roots);
    return status;
}

/* A new, restored or outdated metadata store lacks jobs that have not ended. Each of them gets a full
 * retention period, and at least a day, to start again. */
static struct hf_retention_age age_of(const struct survey_task *task, uint64_t ms,
                                      uint64_t *earliest_ms)
{
    const uint64_t made_ms = task->order.store_made_ms;
    const uint64_t outdated_ms = task->progress.outdated_ms;
    const uint64_t from_ms =
        (outdated_ms > made_ms ? outdated_ms : made_ms) + (ms > HF_DAY ? ms : HF_DAY);
    const bool has_waited =
        hf_clock_wall_ms() >= from_ms || HF_MUTANT(retention_trusts_a_new_store);

    if (ms > 0 && from_ms < *earliest_ms)
        *earliest_ms = from_ms;
    return (struct hf_retention_age){ms > 0 && has_waited, ms};
}

static struct hf_run_marks marks_of(struct survey_task *task)
{
    const struct hf_id *id = &task->order.store_id;
    struct hf_run_marks marks = {.storages = &task->storages, .uri = task->order.directory.uri};

    _Static_assert(sizeof marks.store_id > 2 * sizeof id->bytes, "two digits for each byte");
    hf_hex_encode(id->bytes, sizeof id->bytes, marks.store_id);
    return marks;
}

static enum hf_status progress_check(struct survey_task *task, struct hf_error *err)
{
    const struct hf_run_marks marks = marks_of(task);
    uint64_t marked_run;

    enum hf_status status = hf_run_marks_read(&marks, &marked_run, err);
    if (status == HF_OK)
        status = hf_store_progress_advance(task->slot, marked_run, &task->progress, err);
    return status == HF_OK
               ? HF_OK
               : hf_error_wrap(err, status,
                               "nothing is deleted, because the metadata store may be an old copy");
}

static void progress_mark(struct survey_task *task)
{
    const struct hf_run_marks marks = marks_of(task);
    struct hf_error why = {0};

    if (task->progress.run == 0)
        return;
    const enum hf_status status = hf_run_marks_write(&marks, task->progress.run, &why);
    if (status != HF_OK && task->outcome.error.status == HF_OK)
        hf_error_set(&task->outcome.error, status,
                     "cannot record the run in .holdfast/progress: %.400s", why.text);
}

static void retention_set(struct survey_task *task)
{
    struct hf_retention *retention = &task->run.retention;
    uint64_t earliest_ms = UINT64_MAX;

    if (!task->order.directory.has_retention && !HF_MUTANT(retention_covers_measured_directories))
        return;
    if (progress_check(task, &task->outcome.error) != HF_OK)
        return;
    retention->jobs = age_of(task, task->config->retention_jobs, &earliest_ms);
    retention->savepoints = age_of(task, task->config->retention_savepoints, &earliest_ms);
    retention->keep = task->config->retention_keep;
    if (!retention->jobs.is_set && !retention->savepoints.is_set)
        task->outcome.waits_until_ms = earliest_ms;
}

static bool has_garbage(const struct hf_survey *survey)
{
    return survey->sums[HF_SURVEY_RECLAIMABLE].files > 0;
}

/* The trash of other runs is in the `.holdfast` of their own directories. */
static bool has_trash(const struct hf_survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (d->sums[HF_SURVEY_IN_TRASH].files > 0 && strchr(d->path, '/') == NULL)
            return true;
    }
    return false;
}

static bool is_due(const struct survey_task *task)
{
    return task->run.retention.jobs.is_set || task->run.retention.savepoints.is_set;
}

/* Writes nothing. */
static void survey(struct survey_task *task)
{
    hf_survey_free(task->survey);
    task->survey = NULL;
    task->cache = hf_reference_cache_new();
    task->error.status = hf_retention_survey(&task->run, &task->survey, &task->error);
    hf_reference_cache_free(task->cache);
}

/* A retention that still waits records its sources too, unless they have a gap. */
static bool has_work(const struct survey_task *task)
{
    const struct hf_survey *s = task->survey;

    return s != NULL && ((is_due(task) && (has_garbage(s) || has_trash(s))) ||
                         (task->order.directory.has_retention &&
                          task->outcome.error.status == HF_OK && hf_retention_has_new_sources(s)));
}

/* ---------------------------------------------------------------------------- the retention run */

static enum hf_status done_check(const struct hf_gc_done *done, struct hf_error *err)
{
    if (done->needed > 0)
        return hf_error_set(err, HF_CONFLICT,
                            "%" PRIu64
                            " file(s) of the plan were kept; for the first of them, %.400s",
                            done->needed, done->needed_why);
    if (done->large > 0)
        return hf_error_set(err, HF_CONFLICT,
                            "%" PRIu64
                            " file(s) were kept because they are too large for the "
                            "trash; use `holdfast gc run --folder` with --delete",
                            done->large);
    return HF_OK;
}

static enum hf_status garbage_move(struct survey_task *task, struct hf_gc_store *store,
                                   struct hf_executor_sources sources, struct hf_error *err)
{
    struct hf_retention_outcome *outcome = &task->outcome;
    const struct hf_gc_apply apply = {.store = store,
                                      .id = outcome->plan,
                                      .uri = task->survey->uri,
                                      .sources = sources,
                                      .rate = task->config->gc_rate,
                                      .go_on = apply_goes_on,
                                      .arg = task};
    struct hf_retention_planned planned;
    struct hf_gc_done done = {0};
    struct hf_error ignored;
    char id[HF_GC_ID_SIZE];

    hf_gc_store_id(id);
    snprintf(outcome->plan, sizeof outcome->plan, "%.25s" HF_COLLECT_PLAN_SUFFIX, id);
    enum hf_status status =
        hf_retention_write_plan(&task->run, task->survey, store, apply.id, true, &planned, err);
    const bool is_planned = status == HF_OK && planned.files > 0;
    hf_survey_forget_files(task->survey);
    if (is_planned)
        status = hf_retention_apply(&task->run, &apply, &done, err);
    outcome->files = done.files;
    outcome->bytes = done.bytes;
    /* After any other failure, a request with an unknown outcome may have moved a file. */
    if (!is_planned || (status == HF_CONFLICT && done.files == 0)) {
        hf_gc_plan_unpublish(store, apply.id, &ignored);
        hf_gc_plan_forget(store, apply.id, &ignored);
        outcome->plan[0] = '\0';
    }
    return status == HF_OK ? done_check(&done, err) : status;
}

static enum hf_status trash_purge(struct survey_task *task, struct hf_gc_store *store,
                                  struct hf_executor_sources sources, struct hf_error *err)
{
    struct hf_gc_purge purge = {
        .suffix = HF_MUTANT(retention_purges_any_run) ? NULL : HF_COLLECT_PLAN_SUFFIX,
        .now_ms = hf_clock_wall_ms(),
        .older_ms = HF_MUTANT(retention_purges_early) ? 0 : task->config->trash_keep,
        .sources = sources,
        .uri = task->survey->uri};
    enum hf_status status = hf_gc_history_purge(store, &purge, err);

    task->outcome.purged = purge.files;
    if (status == HF_OK && purge.needed.count == 0 && purge.unknown.count > 0)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "not checked: the trash of run %s is kept, because a job "
                            "may need its files. `holdfast gc purge %s --folder "
                            "%.200s --holdfast --dry-run` shows the cause",
                            purge.unknown.id, purge.unknown.id, task->survey->uri);
    if (status != HF_OK || purge.needed.count == 0)
        return status;
    return hf_error_set(err, HF_CONFLICT,
                        "a job needs a file in the trash of run %s. Restore the file with "
                        "`holdfast undo %s --folder %.300s`",
                        purge.needed.id, purge.needed.id, task->survey->uri);
}

/* Neither step waits for the success of the other. The purge comes first, because a full storage may
 * have no space for a plan. */
static void log_unreadable(const struct hf_survey *survey)
{
    struct hf_retention_run run = {0};
    struct hf_retention_planned planned;

    if (hf_retention_write_plan(&run, survey, NULL, "", true, &planned, &(struct hf_error){0}) ==
            HF_OK &&
        planned.unreadable > 0)
        hf_log_warn("retention.unreadable", "directory=%s kept=%" PRIu64 " cause=%s",
                    hf_log_quote(survey->uri).text, planned.unreadable,
                    hf_log_quote(hf_text_or(planned.unreadable_why, "-")).text);
    hf_retention_run_release(&run);
}

static enum hf_status retain_in(struct survey_task *task, struct hf_gc_store *store,
                                struct hf_error *err)
{
    const struct hf_roots_loader loader = {roots_load_for_deletion, task};
    const struct hf_executor_sources sources = {.roots = &loader,
                                                .storages = &task->storages,
                                                .cache = task->cache,
                                                .registrations = hf_registrations_of(task->slot)};
    struct hf_error why = {0};

    enum hf_status status =
        goes_on(task) ? hf_retention_check_sources(task->survey, err) : HF_CANCELED;
    if (status == HF_OK)
        status = hf_gc_store_open(store, err);
    if (status != HF_OK)
        return status;
    log_unreadable(task->survey);
    const enum hf_status purged = is_due(task) ? trash_purge(task, store, sources, &why) : HF_OK;
    status = is_due(task) && has_garbage(task->survey) ? garbage_move(task, store, sources, err)
                                                       : hf_retention_record(task->survey, err);
    return status != HF_OK || purged == HF_OK ? status : hf_error_set(err, purged, "%s", why.text);
}

/* The daemon keeps the collector from running in between, because both need the same locks. */
static enum hf_status collector_pause(struct survey_task *task, bool pauses, struct hf_error *err)
{
    hf_auto_wire struct hf_wire question = hf_question_of(HF_ASK_PAUSE);

    HF_WIRE(&question, pauses);
    return hf_slot_ask(task->slot, &question, err);
}

static void log_claims(const struct hf_survey *survey)
{
    size_t jobs = 0;

    for (size_t i = 0; i < survey->count; i++)
        jobs += survey->directories[i]->kind == HF_SURVEY_JOB &&
                strcmp(survey->directories[i]->note, HF_CLAIM_NOTE) == 0;
    if (jobs > 0)
        hf_log_warn("retention.maybe_claimed", "directory=%s jobs=%zu",
                    hf_log_quote(survey->uri).text, jobs);
}

static void log_waiting_job(const struct hf_survey *survey)
{
    const char *cause = "";
    const size_t awaited = hf_survey_count_awaited(survey, &cause);

    if (awaited > 0)
        hf_log_warn("retention.waiting_job", "directory=%s kept=%zu cause=%s",
                    hf_log_quote(survey->uri).text, awaited, hf_log_quote(cause).text);
}

static void log_omission(const struct survey_task *task)
{
    char cause[HF_ERROR_TEXT_MAX];

    hf_text_copy(cause, sizeof cause, task->survey->extent.left_out);
    hf_survey_note_lapse(task->survey, cause);
    if (cause[0] != '\0')
        hf_log_warn("retention.not_searched", "directory=%s cause=%s",
                    hf_log_quote(task->order.directory.uri).text, hf_log_quote(cause).text);
    if (task->survey->not_checked[0] != '\0')
        hf_log_warn("retention.not_checked", "directory=%s cause=%s",
                    hf_log_quote(task->order.directory.uri).text,
                    hf_log_quote(task->survey->not_checked).text);
}

static void retain(struct survey_task *task)
{
    struct hf_retention_outcome *outcome = &task->outcome;
    struct hf_error err = {0};
    struct hf_gc_store store;

    enum hf_status status = collector_pause(task, true, &err);
    outcome->at_ms = hf_clock_wall_ms();
    task->cache = hf_reference_cache_new();
    if (status == HF_OK)
        status = task->order.state_dir[0] != '\0'
                     ? hf_retention_store_init(&store, task->survey, task->order.state_dir, &err)
                     : hf_error_set(&err, HF_UNAVAILABLE,
                                    "cannot create a temporary directory; check gc.state-dir");
    if (status == HF_OK) {
        store.guarded = true;
        status = retain_in(task, &store, &err);
        hf_gc_store_close(&store);
    }
    outcome->error = err;
    outcome->error.status = status;
    hf_reference_cache_free(task->cache);
    (void)collector_pause(task, false, NULL);
    log_claims(task->survey);
    log_waiting_job(task->survey);
    if (outcome->files > 0)
        log_omission(task);
    if (outcome->files + outcome->purged > 0)
        hf_log_info("retention.done",
                    "directory=%s plan=%s files=%" PRIu64 " bytes=%" PRIu64 " purged=%" PRIu64,
                    hf_log_quote(task->order.directory.uri).text,
                    outcome->plan[0] != '\0' ? outcome->plan : "-", outcome->files, outcome->bytes,
                    outcome->purged);
}

/* ---------------------------------------------------------------------------- the task */

/* With its size, so that the daemon can skip to any page. */
static void json_write(struct hf_wire *w, json_t *json)
{
    hf_auto_wire struct hf_wire entry = hf_wire_writer();

    hf_wire_json(&entry, &json);
    struct hf_bytes bytes = hf_buf_bytes(&entry.message);
    hf_wire_bytes(w, &bytes);
    if (json == NULL || hf_json_out_of_memory() || !hf_wire_is_good(&entry))
        hf_wire_fail(w);
    json_decref(json);
}

static void result_write(const struct survey_task *task, struct hf_wire *w)
{
    struct hf_survey_result result = {.error = task->error, .retention = task->outcome};
    struct hf_measurement *m = &result.measurement;
    struct hf_survey *s = task->survey;

    if (s != NULL) {
        hf_survey_rank(s);
        *m = (struct hf_measurement){
            .at_ms = s->now_ms, .total = s->total, .count = s->count, .skipped = s->skipped};
        memcpy(m->sums, s->sums, sizeof m->sums);
        memcpy(m->skipped_why, s->skipped_why, sizeof m->skipped_why);
        hf_text_copy(m->not_checked, sizeof m->not_checked,
                     hf_text_or(s->not_checked, s->unread_results.text));
    }
    HF_WIRE(w, result);
    if (s == NULL)
        return;
    hf_json_begin();
    json_auto_t *zero = hf_survey_sum_json((struct hf_survey_sum){0, 0});
    json_write(w, hf_survey_totals_json(s));
    for (size_t i = 0; i < s->count && hf_slot_goes_on(task->slot); i++)
        json_write(w, hf_survey_directory_json(s, s->directories[i], zero));
}

static void survey_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *result)
{
    struct survey_task task = {.slot = slot,
                               .config = slot->config,
                               .storages.config = slot->config,
                               .run = {.survey = survey_directory, .arg = &task}};

    HF_WIRE(request, task.order);
    if (!hf_wire_is_good(request))
        return;
    hf_original_times_use_state_dir(task.order.state_dir);
    retention_set(&task);
    survey(&task);
    if (has_work(&task))
        retain(&task);
    progress_mark(&task);
    if (task.outcome.files + task.outcome.purged > 0 && goes_on(&task))
        survey(&task);
    result_write(&task, result);
    hf_survey_free(task.survey);
    hf_retention_run_release(&task.run);
    hf_files_by_uri_release(&task.storages);
}

const struct hf_task_kind hf_survey_kind = {.name = "usage",
                                            .slots = 1,
                                            .slots_per_storage = 1,
                                            .retry_ms = 10 * 60 * 1000,
                                            .retry_max_ms = HF_NEVER,
                                            .uses_state_dirs = true,
                                            .run = survey_run};
