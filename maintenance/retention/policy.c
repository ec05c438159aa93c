#include "maintenance/retention/policy.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/formats/submission_record.h"
#include "gc/sweep/job_results.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/verify/verifier.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static bool is_older(const struct hf_survey *survey, uint64_t written_ms,
                     struct hf_retention_age age)
{
    return age.is_set && written_ms != 0 && written_ms <= survey->now_ms &&
           (survey->now_ms - written_ms >= age.ms || HF_MUTANT(retention_ignores_age));
}

static bool is_older_after_gaps(const struct hf_survey *survey, uint64_t written_ms,
                                struct hf_retention_age age)
{
    const uint64_t start_ms =
        hf_store_gaps_age_start(&survey->services.gaps, written_ms, survey->now_ms);

    return is_older(survey, start_ms, age) || HF_MUTANT(retention_ignores_store_gaps);
}

static void expire_by_age(const struct hf_survey *survey, struct hf_survey_directory *directory,
                          struct hf_retention_age age)
{
    const uint64_t written_ms = directory->last_write_ms;

    if (!is_older(survey, written_ms, age))
        return;
    if (!is_older_after_gaps(survey, written_ms, age))
        directory->note =
            "the last write is from about the time of an outage or a restore. The metadata store "
            "may lack the job, so the age counts from the daemon's next start";
    else if (written_ms <= survey->lost_submission_ms &&
             !is_older_after_gaps(survey, survey->lost_submission_ms, age))
        directory->note =
            "it may be the restore path of a job that the metadata store lacks after an outage or "
            "a restore, so the age counts from the daemon's next start";
    else if (hf_survey_awaited_by(survey, directory) != NULL)
        directory->note =
            hf_text_or(directory->unknown_start,
                       "a job has no known restore path, and may be waiting to start from it");
    else
        directory->is_expired = true;
    directory->is_postponed = !directory->is_expired;
}

static size_t parent_size(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? (size_t)(slash + 1 - path) : 0;
}

/* Flink names a savepoint savepoint-<6 digits>-<12 digits>. A user has chosen any other name, for a
 * copy that is meant to stay. */
static bool is_flinks_savepoint(const struct hf_survey_directory *directory)
{
    const struct hf_bytes name = HF_BYTES_OF_STRING(directory->path + parent_size(directory->path));

    if (directory->kind != HF_SURVEY_SAVEPOINT)
        return false;
    return (name.size == 29 && hf_hex_is((struct hf_bytes){name.data + 10, 6}, 6) &&
            name.data[16] == '-' && hf_hex_is((struct hf_bytes){name.data + 17, 12}, 12)) ||
           HF_MUTANT(retention_takes_copies);
}

static bool has_copy(const struct hf_survey_directory *directory)
{
    return directory->has_copy && !HF_MUTANT(retention_ignores_copies);
}

static bool is_ended_job(const struct hf_survey_directory *directory)
{
    return directory->kind == HF_SURVEY_JOB &&
           (directory->state == HF_SURVEY_ENDED || HF_MUTANT(retention_counts_listed_jobs));
}

/* ---------------------------------------------------------------------------- the newest */

static uint64_t newest_checkpoint_ms(const struct hf_survey_directory *directory)
{
    uint64_t newest_ms = 0;

    for (size_t i = 0; i < directory->checkpoint_count; i++) {
        if (directory->checkpoints[i].written_ms > newest_ms)
            newest_ms = directory->checkpoints[i].written_ms;
    }
    return newest_ms;
}

struct candidate {
    struct hf_survey_directory *directory;
    uint64_t written_ms;
};

static int by_group(const struct candidate *a, const struct candidate *b)
{
    const size_t size = parent_size(a->directory->path);
    const size_t other_size = parent_size(b->directory->path);

    if (a->directory->kind != b->directory->kind)
        return a->directory->kind < b->directory->kind ? -1 : 1;
    if (HF_MUTANT(retention_keeps_across_directories))
        return 0;
    if (size != other_size)
        return size < other_size ? -1 : 1;
    return memcmp(a->directory->path, b->directory->path, size);
}

static int by_group_newest_first(const void *one, const void *other)
{
    const struct candidate *a = one;
    const struct candidate *b = other;
    const int order = by_group(a, b);

    return order != 0 ? order : (a->written_ms < b->written_ms) - (a->written_ms > b->written_ms);
}

static bool is_restorable(const struct hf_survey *survey,
                          const struct hf_survey_directory *directory)
{
    struct hf_verifier *verifier = hf_verifier_new(survey->storages);
    const bool is_job = directory->kind == HF_SURVEY_JOB;
    char home[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX + 32];
    struct hf_error ignored;
    bool is_found = HF_MUTANT(retention_counts_broken_checkpoints);

    hf_survey_uri(survey, directory, home);
    /* Flink may reach a mounted directory by another path, so a second attempt assumes that. */
    for (int attempt = 0; attempt < 1 + is_job && !is_found; attempt++) {
        if (attempt > 0 &&
            (verifier == NULL || hf_verifier_set_mount(verifier, home, &ignored) != HF_OK))
            break;
        for (size_t i = directory->checkpoint_count; i-- > 0 && !is_found;) {
            struct hf_verification result;
            snprintf(uri, sizeof uri, "%s/chk-%" PRIu64, home, directory->checkpoints[i].id);
            hf_verify_checkpoint(verifier, is_job ? uri : home, &result);
            is_found = result.verdict == HF_RESTORABLE;
            hf_verification_release(&result);
        }
    }
    hf_verifier_free(verifier);
    return is_found;
}

struct keeping {
    const struct hf_survey *survey;
    uint64_t keep;
    /* Sorted by group, newest first. */
    const struct candidate *all;
    size_t count;
};

/* Keeps the group that begins at `first`, up to its Nth restorable candidate. One that fails the
 * check is kept too, because the cause may be this host's view of the storage. Candidates with the
 * same time cannot be ordered, so all of them are kept. */
static enum hf_status keep_in_group(void *arg, size_t first, struct hf_error *err)
{
    const struct keeping *k = arg;
    const struct candidate *all = k->all;
    size_t end = first; /* after the last expired candidate */
    uint64_t counted = 0;

    (void)err;
    if (first > 0 && by_group(&all[first - 1], &all[first]) == 0)
        return HF_OK;
    for (size_t i = first; i < k->count && by_group(&all[first], &all[i]) == 0; i++)
        end = all[i].directory->is_expired ? i + 1 : end;
    const bool keeps_all = end - first <= k->keep;
    for (size_t i = first; i < end; i++) {
        struct hf_survey_directory *directory = all[i].directory;
        if (counted >= k->keep && all[i].written_ms != all[i - 1].written_ms)
            break;
        if (directory->is_expired && directory->kind == HF_SURVEY_JOB)
            directory->holds |= HF_SURVEY_AMONG_NEWEST;
        directory->is_expired = false;
        if (keeps_all || counted >= k->keep || is_restorable(k->survey, directory))
            counted++;
        else
            directory->note = "it is not restorable from here, so --keep does not count it";
    }
    return HF_OK;
}

static enum hf_status keep_newest(struct hf_survey *survey, uint64_t keep, struct hf_error *err)
{
    hf_auto_free struct candidate *all = hf_calloc(survey->count + 1, sizeof *all);
    size_t count = 0;

    if (all == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0; i < survey->count; i++) {
        struct hf_survey_directory *directory = survey->directories[i];
        if (directory->checkpoint_count > 0 && !has_copy(directory) &&
            (is_ended_job(directory) || is_flinks_savepoint(directory)))
            all[count++] = (struct candidate){directory, newest_checkpoint_ms(directory)};
    }
    qsort(all, count, sizeof *all, by_group_newest_first);
    return hf_concurrent_each(count, keep_in_group, &(struct keeping){survey, keep, all, count},
                              err);
}

/* ---------------------------------------------------------------------------- expiry */

/* Only an HA service writes to high-availability.storageDir. A fallback record protects its own job, and may be beside jobs
 * without HA. */
static enum hf_status check_no_ha(const struct hf_survey *survey, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];

    for (size_t i = 0; i < survey->count && !HF_MUTANT(retention_trusts_no_ha); i++) {
        const struct hf_survey_directory *directory = survey->directories[i];
        if (directory->kind == HF_SURVEY_HA && directory->total.files > 0 &&
            strstr(hf_survey_uri(survey, directory, uri), "/" HF_FALLBACK_RECORDS "/") == NULL)
            return hf_error_set(err, HF_CONFLICT,
                                "%.300s has the files of an HA service, which may still restore a "
                                "job. Name that service instead of stating that there is none",
                                hf_survey_uri(survey, directory, uri));
    }
    return HF_OK;
}

static enum hf_status expire_old(const struct hf_retention *retention, struct hf_survey *survey,
                                 struct hf_error *err)
{
    struct hf_newest_times results = {0};
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < survey->count; i++) {
        const struct hf_survey_directory *directory = survey->directories[i];
        if (directory->is_per_deployment && directory->total.files > 0)
            status = hf_job_results_note(&results, HF_BYTES_OF_STRING(directory->path),
                                         directory->last_write_ms);
    }
    for (size_t i = 0; status == HF_OK && i < survey->count; i++) {
        struct hf_survey_directory *directory = survey->directories[i];
        if (directory->path[0] == '\0' || !hf_gc_plan_can_hold(directory->path))
            continue;
        if (directory->kind == HF_SURVEY_JOB && hf_survey_is_unlisted(directory) &&
            !has_copy(directory) && !is_older(survey, directory->last_write_ms, retention->jobs))
            directory->holds |=
                retention->jobs.is_set ? HF_SURVEY_WITHIN_RETENTION : HF_SURVEY_NO_RETENTION;
        if (has_copy(directory))
            directory->note = "a copy never expires";
        else if (is_flinks_savepoint(directory))
            expire_by_age(
                survey, directory,
                HF_MUTANT(retention_takes_savepoints) ? retention->jobs : retention->savepoints);
        else if (is_ended_job(directory) ||
                 (directory->is_per_deployment &&
                  hf_job_results_is_superseded(&results, HF_BYTES_OF_STRING(directory->path), 0)))
            expire_by_age(survey, directory, retention->jobs);
    }
    hf_newest_times_release(&results);
    return status == HF_OK ? HF_OK : hf_error_set(err, status, "out of memory");
}

void hf_retention_expire(void *retention, struct hf_survey *survey)
{
    struct hf_retention *r = retention;
    struct hf_error err = {0};
    enum hf_status status = r->is_without_ha ? check_no_ha(survey, &err) : HF_OK;

    if (status == HF_OK)
        status = expire_old(r, survey, &err);
    if (status == HF_OK && r->keep > 0)
        status = keep_newest(survey, r->keep, &err);
    r->failure = err;
    r->failure.status = status;
    for (size_t i = 0; status != HF_OK && i < survey->count; i++)
        survey->directories[i]->is_expired = false;
}
