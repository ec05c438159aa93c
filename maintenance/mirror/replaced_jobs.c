#include "maintenance/mirror/replaced_jobs.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/paths.h"

#include <string.h>

const char *hf_mirror_point_job(const struct hf_mirror_point *point)
{
    const json_t *names = json_object_get(point->record, "job");

    return hf_text_or(hf_json_text(names, "id"), hf_json_text(names, "writer"));
}

const char *hf_mirror_point_operators(const struct hf_mirror_point *point)
{
    return hf_json_text(json_object_get(point->record, "job"), "operators");
}

/* Such a restore point is the job's final one, or one of a successor. It replaces no confirmed one. */
static bool is_assumed(const struct hf_mirror_point *point)
{
    return json_object_get(json_object_get(point->record, "job"), "is_assumed") != NULL;
}

static bool is_of_job(const struct hf_mirror_point *point, const char *job)
{
    return point->state == HF_POINT_COMPLETE && strcmp(hf_mirror_point_job(point), job) == 0;
}

/* If the job had ended, the first assumed restore point is its final one. If its HA source was missing, the last one is. */
static bool is_first_assumed(const struct hf_mirror_series *series, size_t index)
{
    const char *job = hf_mirror_point_job(&series->points[index]);

    while (index-- > 0) {
        if (is_of_job(&series->points[index], job))
            return !is_assumed(&series->points[index]);
    }
    return true;
}

static bool lacks_job_directory(const json_t *names)
{
    const char *directory = hf_json_text(names, "directory");
    const size_t size = hf_path_size(directory, 1);

    return size <= HF_GC_JOB_SIZE || directory[size - HF_GC_JOB_SIZE - 1] != '/' ||
           !hf_gc_job_is_valid((struct hf_bytes){(const uint8_t *)directory + size - HF_GC_JOB_SIZE,
                                                 HF_GC_JOB_SIZE});
}

/* Unlisted jobs, and those with a fixed job ID, share one name, but different applications have different operators. */
static bool is_last_of_application(const struct hf_mirror_point *point,
                                   const struct hf_mirror_point *newest)
{
    const char *job = hf_mirror_point_job(point);
    const char *operators = hf_mirror_point_operators(point);

    if (operators[0] == '\0' || !lacks_job_directory(json_object_get(point->record, "job")) ||
        HF_MUTANT(mirror_ignores_operators))
        return false;
    for (const struct hf_mirror_point *later = point + 1; later <= newest; later++) {
        if (is_of_job(later, job) && strcmp(hf_mirror_point_operators(later), operators) == 0)
            return false;
    }
    return true;
}

static bool has_restart(const struct hf_mirror_point *marker, const struct hf_mirror_point *point)
{
    const json_t *names = json_object_get(marker->record, "job");
    const json_t *name;
    size_t i;

    if (strcmp(point->name, hf_json_text(names, "restarts_until")) <= 0)
        return true;
    json_array_foreach(json_object_get(names, "restarts"), i, name)
    {
        if (strcmp(hf_text_or(json_string_value(name), ""), point->name) == 0)
            return true;
    }
    return false;
}

static bool is_rival(const struct hf_mirror_point *point)
{
    return json_object_get(point->record, "written_ms") != NULL;
}

static bool have_same(const struct hf_mirror_point *one, const struct hf_mirror_point *other,
                      const char *key)
{
    return strcmp(hf_json_text(one->record, key), hf_json_text(other->record, key)) == 0;
}

/* Times can be equal, because a bucket's are whole seconds. */
static bool is_written_before(const struct hf_mirror_point *one,
                              const struct hf_mirror_point *other)
{
    if (hf_mirror_point_written(one) != hf_mirror_point_written(other))
        return hf_mirror_point_written(one) < hf_mirror_point_written(other);
    return is_rival(one) || is_rival(other)
               ? hf_json_int(one->record, "started_ms") < hf_json_int(other->record, "started_ms")
               : one < other;
}

/* The restore point of the next checkpoint that can take the place of this one. NULL: there is none. */
static const struct hf_mirror_point *written_next(const struct hf_mirror_series *series,
                                                  const struct hf_mirror_point *point)
{
    const struct hf_mirror_point *next = NULL;

    for (size_t i = 0; i < series->point_count; i++) {
        const struct hf_mirror_point *each = &series->points[i];
        if ((each->state == HF_POINT_COMPLETE || each->state == point->state) &&
            each->record != NULL && is_written_before(point, each) &&
            !have_same(point, each, "sha256") && (next == NULL || is_written_before(each, next)))
            next = each;
    }
    return next;
}

/* A new record is compared only with the newest restore point. Rivals are sorted by their IDs below that one, whatever their
 * run, so only the order of writing shows a restart next to a rival. The IDs of concurrent writers show none. */
static bool precedes_restart(const struct hf_mirror_series *series,
                             const struct hf_mirror_point *point)
{
    if (point->record == NULL ||
        (point->state != HF_POINT_COMPLETE && point->state != HF_POINT_UNUSABLE))
        return false;
    const struct hf_mirror_point *next = written_next(series, point);
    return next != NULL && (is_rival(point) || is_rival(next)) &&
           json_object_get(json_object_get(next->record, "job"), "writer") == NULL &&
           hf_json_int(next->record, "checkpoint") <= hf_json_int(point->record, "checkpoint");
}

static bool ends_run(const struct hf_mirror_series *series, const struct hf_mirror_point *point)
{
    for (size_t i = series->point_count; i-- > 0;) {
        if (has_restart(&series->points[i], point))
            return true;
    }
    return precedes_restart(series, point) && !HF_MUTANT(mirror_forgets_run_of_rival);
}

/* A rival is copied again when it becomes the newest checkpoint, and its run needs only that copy. */
bool hf_mirror_is_last_of_run(const struct hf_mirror_series *series,
                              const struct hf_mirror_point *point)
{
    for (size_t i = 0; is_rival(point) && i < series->point_count; i++) {
        const struct hf_mirror_point *copy = &series->points[i];
        if (copy->state == HF_POINT_COMPLETE && !is_rival(copy) &&
            have_same(point, copy, "sha256") && have_same(point, copy, "uri") &&
            ends_run(series, copy))
            return false;
    }
    return ends_run(series, point);
}

bool hf_mirror_is_last_of_replaced_job(const struct hf_mirror_series *series, size_t index)
{
    const struct hf_mirror_point *point = &series->points[index];
    const struct hf_mirror_point *newest = hf_mirror_series_newest(series);
    const char *job = hf_mirror_point_job(point);

    if (newest == NULL || newest <= point || HF_MUTANT(mirror_forgets_replaced_job))
        return false;
    if (hf_mirror_is_last_of_run(series, point) ||
        (job[0] == '\0' &&
         strcmp(hf_json_text(json_object_get(newest->record, "job"), "follows"), point->name) == 0))
        return true;
    /* An archived record does not show its job. */
    if (point->record == NULL)
        return lacks_job_directory(json_object_get(newest->record, "job"));
    if (is_last_of_application(point, newest))
        return true;
    const bool may_be_final = !is_assumed(point) || is_first_assumed(series, index);
    for (const struct hf_mirror_point *later = point + 1; later <= newest; later++) {
        if (is_of_job(later, job) && !(may_be_final && is_assumed(later)))
            return false;
    }
    return true;
}

static bool is_same_application(const struct hf_mirror_point *one,
                                const struct hf_mirror_point *other)
{
    const char *operators[] = {hf_mirror_point_operators(one), hf_mirror_point_operators(other)};

    return strcmp(hf_mirror_point_job(one), hf_mirror_point_job(other)) == 0 &&
           (!lacks_job_directory(json_object_get(one->record, "job")) || operators[0][0] == '\0' ||
            operators[1][0] == '\0' || strcmp(operators[0], operators[1]) == 0);
}

/* An archived restore point can become restorable again. If its record is archived too, it may be of any job in its directory. */
static bool has_state(const struct hf_mirror_series *series, size_t index)
{
    const struct hf_mirror_point *point = &series->points[index];

    return point->state == HF_POINT_COMPLETE ||
           (point->state == HF_POINT_UNUSABLE &&
            (point->record != NULL || lacks_job_directory(hf_mirror_series_names(series))) &&
            !HF_MUTANT(mirror_overlooks_archived_job));
}

bool hf_mirror_previous_job(const struct hf_mirror_series *series, size_t *index)
{
    while ((*index)-- > 0) {
        const struct hf_mirror_point *point = &series->points[*index];
        bool is_last = has_state(series, *index);
        bool is_replaced = false;
        for (size_t i = *index + 1; is_last && i < series->point_count; i++) {
            is_replaced |= has_state(series, i);
            is_last = !has_state(series, i) || !is_same_application(point, &series->points[i]);
        }
        if (is_last && is_replaced)
            return true;
    }
    return false;
}
