#include "maintenance/mirror/cleanup.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "loop/clock.h"
#include "maintenance/mirror/grace.h"
#include "maintenance/mirror/inspection.h"
#include "maintenance/mirror/keep_notes.h"
#include "maintenance/mirror/replaced_jobs.h"

#include <stdio.h>
#include <string.h>

enum {
    /* The latest, whose files the next attempt reuses, and that of a second process. */
    ATTEMPTS_KEPT = 2,
    /* An attempt that wrote its record after its deletion would look like a claim. */
    UNRECORDED_MS = 60 * 60 * 1000,
    /* The checkpoints before a submission may include one that was still being copied, and one whose deletion waited. */
    SUBMISSION_MARGIN = 2,
};

struct cleaning {
    struct hf_mirror_series *series;
    struct hf_mirror_deleter *deleter;
    const struct hf_mirror_freshness *freshness;
    struct hf_mirror_teams *teams;
    struct hf_mirror_claimants *claimants;
    const char *directory; /* of the mirrored job */
    struct hf_mirror_work *work;
    /* Another process has changed the series, and cleans it up. */
    bool is_outrun;
    /* The roots are older than the deletion of restore points in this cleanup. */
    bool keeps_expired_files;
    /* They or the search of the storage are older than the expiry of a restore point. */
    bool keeps_expired_points;
};

static void on_unknown(void *arg, const struct hf_need *need)
{
    const struct cleaning *c = arg;

    hf_mirror_teams_explain(c->teams, need, &c->work->cleanup);
}

static enum hf_status look(const struct hf_mirror_series *s, const char *point, const char *suffix)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    enum hf_status status = hf_gc_path(path, NULL, "%s/%s%s", s->path, point, suffix);

    return status == HF_OK ? s->storage->ops->stat(s->storage, path, &entry, NULL) : status;
}

/* ---------------------------------------------------------------------------- restore points */

static enum hf_status delete_point(struct cleaning *c, struct hf_mirror_point *point,
                                   struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_need need;
    enum hf_status status = hf_gc_path_in(path, err, c->series->path, point->name);

    if (status == HF_OK)
        status = hf_mirror_delete_point(c->deleter, path, point->is_visible,
                                        hf_mirror_keep_note(c->series, point) != NULL, &need, err);
    if (status == HF_OK && !c->deleter->recheck.dry_run)
        status = hf_mirror_keep_note_write(c->series, point, &need, err);
    if (status != HF_OK)
        return status;
    if (need.kind == HF_NEED_UNKNOWN)
        on_unknown(c, &need);
    point->is_deleted = need.kind == HF_NOT_NEEDED;
    c->work->points_deleted += point->is_deleted && point->is_visible;
    return HF_OK;
}

static bool begins_period(const struct hf_mirror_series *s, size_t index, uint64_t every_ms)
{
    for (size_t i = index; i-- > 0;) {
        if (s->points[i].state == HF_POINT_COMPLETE || s->points[i].state == s->points[index].state)
            return hf_mirror_point_time(&s->points[i]) / every_ms !=
                   hf_mirror_point_time(&s->points[index]) / every_ms;
    }
    return true;
}

/* What lies before a restore point, going from the newest to the oldest. */
struct newer {
    const struct hf_mirror_point *newest;
    const char *digest;
    uint64_t checkpoints;
    uint64_t attempts;
};

static bool is_kept_for_period(const struct hf_mirror_series *s, size_t index,
                               const struct hf_mirror_retention *retention,
                               const struct newer *newer)
{
    return retention->every_ms != 0 &&
           hf_mirror_point_time(&s->points[index]) + retention->for_ms >=
               hf_mirror_point_time(newer->newest) &&
           begins_period(s, index, retention->every_ms);
}

static bool has_expired(const struct hf_mirror_series *s, size_t index,
                        const struct hf_mirror_retention *retention, struct newer *newer)
{
    const struct hf_mirror_point *point = &s->points[index];

    switch (point->state) {
    case HF_POINT_COMPLETE:
        newer->newest = newer->newest != NULL ? newer->newest : point;
        /* Two processes may have copied the same checkpoint. */
        newer->checkpoints += strcmp(newer->digest, hf_json_text(point->record, "sha256")) != 0;
        newer->digest = hf_json_text(point->record, "sha256");
        return newer->checkpoints + (HF_MUTANT(mirror_counts_attempts) ? newer->attempts : 0) >
                   retention->count &&
               !is_kept_for_period(s, index, retention, newer) &&
               !hf_mirror_is_last_of_replaced_job(s, index);
    case HF_POINT_UNUSABLE:
        return newer->newest != NULL && newer->checkpoints >= retention->count &&
               !is_kept_for_period(s, index, retention, newer) &&
               (!hf_mirror_is_last_of_replaced_job(s, index) ||
                HF_MUTANT(mirror_forgets_archived_job));
    case HF_POINT_PENDING:
        return newer->newest != NULL || ++newer->attempts > ATTEMPTS_KEPT;
    case HF_POINT_DAMAGED:
        return true;
    case HF_POINT_UNRECORDED:
        return point->is_visible ? newer->newest != NULL
                                 : point->pending_ms + UNRECORDED_MS < s->last_write_ms;
    default:
        return false;
    }
}

/* A listing can miss both names of a _metadata that is being moved. */
static bool is_claim_over(const struct hf_mirror_series *s, const struct hf_mirror_point *point)
{
    return point->state == HF_POINT_CLAIMED && point->file_count == 0 && !point->is_visible &&
           look(s, point->name, HF_MIRROR_PENDING) == HF_NOT_FOUND &&
           look(s, point->name, "/_metadata") == HF_NOT_FOUND;
}

/* Returns whether a restore point expires that may be restorable. `is_common` then tells the files
 * that all those have. */
static bool find_expired(const struct hf_mirror_series *s,
                         const struct hf_mirror_retention *retention, bool *is_expired,
                         bool *is_common)
{
    struct newer newer = {.digest = ""};
    const struct hf_mirror_point *rival = hf_mirror_series_rival(s);
    bool is_found = false;

    for (size_t i = s->point_count; i-- > 0;) {
        const struct hf_mirror_point *point = &s->points[i];
        is_expired[i] = has_expired(s, i, retention, &newer) && point != rival;
        if (!is_expired[i] || !point->is_visible || point->state == HF_POINT_DAMAGED)
            continue;
        for (size_t k = 0; k < s->file_count; k++)
            is_common[k] = (is_common[k] || !is_found) && hf_mirror_point_has(point, k);
        is_found = true;
    }
    return is_found;
}

/* The last restorable point must not expire. A fault in a file that an expired one has too does not
 * make that one the better, so only the other files of the newest are verified. */
static enum hf_status choose_expired(struct cleaning *c,
                                     const struct hf_mirror_retention *retention, bool *is_expired,
                                     struct hf_error *err)
{
    struct hf_mirror_series *s = c->series;
    hf_auto_free bool *is_common = hf_calloc(s->file_count + 1, sizeof *is_common);
    enum hf_status status;

    if (is_common == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    do {
        status = find_expired(s, retention, is_expired, is_common)
                     ? hf_mirror_inspect_newest(s, is_common, err)
                     : HF_OK;
        if (status == HF_CORRUPT)
            c->work->cleanup = *err;
    } while (status == HF_CORRUPT);
    return status;
}

static bool has_visible(const struct hf_mirror_series *s, const bool *is_expired)
{
    for (size_t i = 0; i < s->point_count; i++) {
        if (is_expired[i] && s->points[i].is_visible)
            return true;
    }
    return false;
}

static void postpone(struct cleaning *c, uint64_t until_ms)
{
    if (until_ms > c->work->postponed_until_ms)
        c->work->postponed_until_ms = until_ms;
}

static bool is_postponed(struct cleaning *c, const struct hf_mirror_search *search,
                         uint64_t written_ms)
{
    const uint64_t until_ms = hf_stored_roots_kept_until(search->stored, written_ms);

    postpone(c, until_ms);
    return until_ms != 0;
}

struct sparing {
    struct cleaning *cleaning;
    struct hf_mirror_retention retention;
    bool *is_expired;
};

/* The wait for a job with an unknown restore path has no end, so it is reported again after each period. */
static uint64_t end_of_wait(struct hf_store_gap period)
{
    const uint64_t now_ms = hf_clock_wall_ms();
    const uint64_t age_ms = now_ms > period.until_ms ? now_ms - period.until_ms : 0;

    return period.until_ms + (age_ms / HF_STORED_LOST_JOB_MS + 1) * HF_STORED_LOST_JOB_MS;
}

/* Keeps the restore points that had not expired when the period began, and that existed when it ended. The
 * period is by another clock, which may be ahead or behind. */
static void spare_for_submission(void *arg, struct hf_store_gap period)
{
    const struct sparing *sparing = arg;
    const struct hf_mirror_series *s = sparing->cleaning->series;
    const uint64_t skew_ms = HF_MUTANT(mirror_trusts_clocks) ? 0 : HF_CLOCK_SKEW_MS;
    struct newer newer = {.digest = ""};

    for (size_t i = s->point_count; i-- > 0;) {
        const uint64_t ms = hf_mirror_point_time(&s->points[i]);
        const bool existed = ms + skew_ms > period.from_ms
                                 ? ms <= period.until_ms + skew_ms
                                 : !has_expired(s, i, &sparing->retention, &newer);
        if (existed && sparing->is_expired[i] && s->points[i].is_visible) {
            sparing->is_expired[i] = false;
            postpone(sparing->cleaning, end_of_wait(period));
        }
    }
}

static void note_omission(struct cleaning *c, const struct hf_mirror_search *search)
{
    if (c->work->not_searched[0] == '\0')
        hf_text_copy(c->work->not_searched, sizeof c->work->not_searched,
                     hf_stored_roots_extent(search->stored)->left_out);
}

static void note_waiting_job(struct cleaning *c, const struct hf_mirror_search *search)
{
    const struct hf_stored_waiting waiting = hf_stored_roots_waiting(search->stored, UINT64_MAX);

    /* An outdated store keeps more than a single job does. */
    if (hf_stored_roots_kept_until(search->stored, 0) == 0)
        hf_text_copy(c->work->awaited, sizeof c->work->awaited, waiting.text);
}

static void note_lapse(struct cleaning *c, const struct hf_mirror_search *search,
                       const bool *is_expired)
{
    const struct hf_stored_waiting waiting = hf_stored_roots_waiting(search->stored, UINT64_MAX);

    for (size_t i = 0; i < c->series->point_count; i++) {
        if (is_expired[i] && c->series->points[i].is_visible)
            hf_stored_note_lapse(&waiting, hf_mirror_point_time(&c->series->points[i]),
                                 c->work->not_searched);
    }
}

/* A job that no source lists needs the whole restore point until its first checkpoint. Returns the monotonic time at
 * which the search began, or UINT64_MAX if that was in this call. */
static uint64_t spare_restored(struct cleaning *c, const struct hf_mirror_retention *retention,
                               bool *is_expired)
{
    const struct hf_mirror_series *s = c->series;
    struct hf_mirror_search *search;
    struct hf_error why = {0};
    bool is_new;

    if (!has_visible(s, is_expired) || HF_MUTANT(mirror_ignores_source_storage))
        return UINT64_MAX;
    const enum hf_status status =
        hf_mirror_claimants_renew(c->claimants, s, c->directory, &search, &is_new, &why);
    why.status = status;
    for (size_t i = 0; i < s->point_count; i++) {
        const struct hf_mirror_point *point = &s->points[i];
        if (is_expired[i] && point->is_visible)
            is_expired[i] = status == HF_OK &&
                            hf_mirror_search_check_point(search, s, point, &why) == HF_OK &&
                            !is_postponed(c, search, hf_mirror_point_time(point));
    }
    if (why.status != HF_OK)
        hf_mirror_teams_explain_search(c->teams, &why, &c->work->cleanup);
    struct sparing sparing = {c, *retention, is_expired};
    sparing.retention.count += SUBMISSION_MARGIN;
    if (has_visible(s, is_expired) && !HF_MUTANT(mirror_ignores_submissions))
        hf_stored_roots_each_submission(search->stored, spare_for_submission, &sparing);
    if (status == HF_OK && c->work->postponed_until_ms != 0)
        note_waiting_job(c, search);
    if (has_visible(s, is_expired)) {
        note_omission(c, search);
        note_lapse(c, search, is_expired);
    }
    return is_new ? UINT64_MAX : search->began_at;
}

static bool is_read_after(const struct cleaning *c, uint64_t searched_at,
                          const struct hf_mirror_seen *seen)
{
    return searched_at > seen->at_ms && hf_mirror_freshness_is_after(c->freshness, seen->at_ms);
}

/* A job may have been restored since the roots were loaded or the storage was searched. If either cannot be repeated
 * yet, only the restore points are deleted that had expired before both. */
static void await_evidence(struct cleaning *c, const struct hf_mirror_job *job,
                           const struct hf_mirror_retention *retention,
                           struct hf_mirror_state *state, bool *is_expired)
{
    const struct hf_mirror_series *s = c->series;
    const struct hf_mirror_point *newest = hf_mirror_series_newest(s);
    /* The search can take long, so it precedes the last read of the roots. */
    const uint64_t searched_at = spare_restored(c, retention, is_expired);
    const uint64_t now_ms = hf_clock_now_ms();
    struct newer newer = {.digest = ""};
    bool is_covered = false;

    const bool is_current = !has_visible(s, is_expired) || c->deleter->recheck.dry_run ||
                            HF_MUTANT(mirror_keeps_old_roots) ||
                            (hf_mirror_freshness_renew(c->freshness, now_ms, job->has_ended) &&
                             searched_at == UINT64_MAX);
    const struct hf_mirror_seen *seen =
        is_read_after(c, searched_at, &state->latest)    ? &state->latest
        : is_read_after(c, searched_at, &state->awaited) ? &state->awaited
                                                         : NULL;
    for (size_t i = s->point_count; !is_current && i-- > 0;) {
        is_covered |= seen != NULL && strcmp(s->points[i].name, seen->point) == 0;
        const bool had_expired = is_covered && has_expired(s, i, retention, &newer);
        if (is_expired[i] && s->points[i].is_visible && !had_expired) {
            is_expired[i] = false;
            c->keeps_expired_points = true;
        }
    }
    if (newest == NULL)
        return;
    snprintf(state->latest.point, sizeof state->latest.point, "%s", newest->name);
    state->latest.at_ms = now_ms;
    if (is_current || seen != NULL)
        state->awaited = state->latest;
}

/* The record of a claim explains the damage of other restore points, so it goes after them. */
static enum hf_status delete_points(struct cleaning *c, const struct hf_mirror_job *job,
                                    const struct hf_mirror_retention *retention,
                                    struct hf_mirror_state *state, struct hf_error *err)
{
    struct hf_mirror_series *s = c->series;
    hf_auto_free bool *is_expired = hf_calloc(s->point_count + 1, sizeof *is_expired);

    if (is_expired == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = choose_expired(c, retention, is_expired, err);
    c->is_outrun |= status == HF_CONFLICT;
    if (status == HF_OK)
        await_evidence(c, job, retention, state, is_expired);
    for (size_t i = s->point_count; status == HF_OK && i-- > 0;) {
        if (is_expired[i])
            status = delete_point(c, &s->points[i], err);
    }
    for (size_t i = 0; status == HF_OK && i < s->point_count; i++) {
        if (!c->keeps_expired_points && is_claim_over(s, &s->points[i]))
            status = delete_point(c, &s->points[i], err);
    }
    return status;
}

/* ---------------------------------------------------------------------------- files */

/* HF_EXISTS: a restore point whose files were not counted as used. */
static enum hf_status on_name(void *arg, const struct hf_gc_entry *entry)
{
    const struct hf_mirror_series *s = arg;
    const size_t size = hf_mirror_point_name_size(entry->path);
    const struct hf_mirror_point *point =
        size > 0 ? hf_mirror_series_find(s, entry->path, size) : NULL;
    const char *rest = entry->path + size;

    if (size == 0 || (point != NULL && !point->is_deleted))
        return HF_OK;
    if (rest[0] == '\0')
        return look(s, entry->path, "/_metadata") == HF_NOT_FOUND ? HF_OK : HF_EXISTS;
    return strcmp(rest, HF_MIRROR_RECORD) == 0 ||
                   (point == NULL && strcmp(rest, HF_MIRROR_PENDING) == 0)
               ? HF_EXISTS
               : HF_OK;
}

/* Removes the shared files that a job on the source's storage uses, or may use, from `garbage`. */
static void spare_claimed(struct cleaning *c, struct hf_mirror_garbage *garbage, size_t *count)
{
    struct hf_mirror_search *search = NULL;
    struct hf_error why = {0};
    size_t kept = 0;

    for (size_t i = 0; i < *count; i++) {
        struct hf_need need = {HF_NOT_NEEDED, NULL, ""};
        if (garbage[i].has_had_grace && !HF_MUTANT(mirror_ignores_source_storage)) {
            if (search == NULL)
                why.status = hf_mirror_claimants_search(c->claimants, c->series, c->directory,
                                                        &search, &why);
            const struct hf_mirror_file *file = hf_mirror_series_file(c->series, garbage[i].name);
            if (why.status != HF_OK || (file != NULL && is_postponed(c, search, file->modified_ms)))
                continue;
            need = hf_mirror_search_find(search, c->series, garbage[i].name);
        }
        if (need.kind == HF_NEED_UNKNOWN)
            on_unknown(c, &need);
        if (need.kind == HF_NOT_NEEDED)
            garbage[kept++] = garbage[i];
        if (need.kind == HF_NOT_NEEDED && garbage[i].has_had_grace && search != NULL)
            note_omission(c, search);
    }
    if (why.status != HF_OK)
        hf_mirror_teams_explain_search(c->teams, &why, &c->work->cleanup);
    *count = kept;
}

static enum hf_status delete_garbage(struct cleaning *c, struct hf_mirror_garbage *garbage,
                                     size_t count, struct hf_error *err)
{
    struct hf_mirror_series *s = c->series;
    enum hf_status status = HF_OK;

    /* Another process may have begun to reuse files before their restore point was deleted. */
    if (!c->deleter->recheck.dry_run && !HF_MUTANT(mirror_ignores_new_attempts))
        status = s->storage->ops->list(s->storage, s->path, false, on_name, s, err);
    if (status != HF_OK)
        return status == HF_EXISTS ? HF_OK : status;
    status = hf_mirror_grace_apply(s, c->deleter->recheck.dry_run, garbage, &count, err);
    if (status == HF_OK)
        spare_claimed(c, garbage, &count);
    if (status != HF_OK || count == 0)
        return status;
    status = hf_mirror_delete_files(c->deleter, s->path, garbage, count, on_unknown, c, err);
    for (size_t i = 0; i < count; i++) {
        uint64_t noted_ms;
        if (garbage[i].need == HF_NOT_NEEDED && !garbage[i].is_directory &&
            !hf_mirror_note_time(garbage[i].name, &noted_ms)) {
            c->work->files_deleted++;
            c->work->bytes_deleted += garbage[i].size;
        }
    }
    return status;
}

static enum hf_status delete_files(struct cleaning *c, struct hf_error *err)
{
    const struct hf_mirror_series *s = c->series;
    hf_auto_free bool *is_used = hf_calloc(s->file_count + 1, sizeof *is_used);
    hf_auto_free struct hf_mirror_garbage *garbage =
        hf_calloc(s->file_count + s->point_count + 1, sizeof *garbage);
    hf_auto_free char(*pending)[2 * HF_MIRROR_NAME_SIZE] =
        hf_calloc(s->point_count + 1, sizeof *pending);
    bool has_attempt = false;
    size_t count = 0;

    if (is_used == NULL || garbage == NULL || pending == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0; i < s->point_count; i++) {
        const struct hf_mirror_point *point = &s->points[i];
        if ((point->is_deleted && !c->keeps_expired_files) ||
            (!point->is_visible && point->has_pending && HF_MUTANT(mirror_ignores_attempts)))
            continue;
        has_attempt = has_attempt || (point->has_pending && !point->is_visible);
        for (size_t k = 0; k < s->file_count; k++)
            is_used[k] |= hf_mirror_point_has(point, k);
        const struct hf_mirror_file *note = hf_mirror_keep_note(s, point);
        if (note != NULL)
            is_used[note - s->files] = true;
        if (point->has_pending && point->is_visible) { /* a move in a bucket was interrupted */
            snprintf(pending[i], sizeof pending[i], "%s" HF_MIRROR_PENDING, point->name);
            garbage[count++].name = pending[i];
        }
    }
    for (size_t i = 0; i < s->file_count; i++) {
        const struct hf_mirror_file *file = &s->files[i];
        if (!is_used[i] &&
            !(has_attempt && (file->is_directory || hf_gc_path_temporary(file->name) > 0)))
            garbage[count++] = (struct hf_mirror_garbage){
                .name = file->name, .size = file->size, .is_directory = file->is_directory};
    }
    return count > 0 ? delete_garbage(c, garbage, count, err) : HF_OK;
}

/* A job can be restored from a restore point until that is deleted. Only roots that were loaded
 * afterwards show whether such a job uses its files. */
bool hf_mirror_clean(struct hf_mirror_series *series, const struct hf_mirror_job *job,
                     const struct hf_mirror_retention *retention,
                     const struct hf_mirror_freshness *freshness, struct hf_mirror_teams *teams,
                     struct hf_mirror_claimants *claimants, struct hf_mirror_state *state)
{
    struct hf_mirror_work *work = &state->work;
    struct cleaning c = {.series = series,
                         .deleter = freshness->deleter,
                         .freshness = freshness,
                         .teams = teams,
                         .claimants = claimants,
                         .directory = job->directory,
                         .work = work,
                         .is_outrun = series->unread.status == HF_CONFLICT};
    struct hf_error err =
        HF_MUTANT(mirror_ignores_unreadable_records) ? (struct hf_error){0} : series->unread;
    const uint64_t deleted_before = work->points_deleted;
    const uint64_t expired_before = state->expired_at_ms;
    enum hf_status status = err.status;

    if (status == HF_OK)
        status = delete_points(&c, job, retention, state, &err);
    if (work->points_deleted > deleted_before && !c.deleter->recheck.dry_run)
        state->expired_at_ms = hf_clock_now_ms();
    c.keeps_expired_files =
        !hf_mirror_freshness_renew(freshness, state->expired_at_ms, job->has_ended);
    if (status == HF_OK &&
        (!c.keeps_expired_files || hf_mirror_freshness_is_after(freshness, expired_before)))
        status = delete_files(&c, &err);
    if (status != HF_OK && !c.is_outrun)
        hf_error_set(&work->cleanup, status, "%s", err.text);
    return !c.keeps_expired_files && !c.keeps_expired_points;
}
