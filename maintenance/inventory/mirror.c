/* A job's restore points in a mirror. Their records have everything that the advice needs. */
#include "backends/common/json_buf.h"
#include "base/text.h"
#include "loop/clock.h"
#include "maintenance/inventory/inventory.h"
#include "maintenance/mirror/replaced_jobs.h"

#include <stdio.h>
#include <string.h>

#include <strings.h>

static const char *state_name(const struct hf_mirror_point *point)
{
    if (point->state == HF_POINT_CLAIMED && !point->is_visible)
        return "claimed";
    if (point->state == HF_POINT_UNUSABLE)
        return "archived";
    return point->missing_count > 0 || point->state == HF_POINT_DAMAGED ? "incomplete" : "complete";
}

/* For a restore point without a job ID, or with that of the newest one. */
static const char *doubt_of_writer(const struct hf_mirror_series *s,
                                   const struct hf_mirror_point *point)
{
    const json_t *newest = hf_mirror_series_names(s);
    const char *operators = hf_mirror_point_operators(point);
    const char *follows = hf_json_text(newest, "follows");

    if (operators[0] != '\0' &&
        strcmp(operators, hf_text_or(hf_json_text(newest, "operators"), operators)) != 0)
        return "this checkpoint has other operators than the newest one, so another application or "
               "an earlier version of the job wrote it";
    if (hf_mirror_point_job(point)[0] != '\0')
        return point != hf_mirror_series_newest(s) && hf_mirror_is_last_of_run(s, point)
                   ? "the checkpoint IDs have restarted since this checkpoint, so it is the last "
                     "one of an earlier run"
                   : NULL;
    if (hf_json_text(newest, "id")[0] != '\0')
        return "no HA source has listed the job of this checkpoint, so it may be of an earlier job "
               "in the same directory";
    return follows[0] != '\0' && strcmp(point->name, follows) <= 0
               ? "the checkpoint IDs have restarted since this checkpoint, so it may be of an "
                 "earlier job in the same directory"
               : NULL;
}

static const char *warning_of(const struct hf_mirror_series *s, const struct hf_mirror_point *point,
                              const char *replaced)
{
    const json_t *names = json_object_get(point->record, "job");
    const char *job = hf_json_text(names, "id");

    if (json_is_true(json_object_get(names, "is_assumed")))
        return "no HA source has confirmed the job, so this checkpoint may be of a later job in "
               "the same directory";
    if (json_is_true(json_object_get(names, "is_ambiguous")))
        return "several jobs wrote to the original directory, and this checkpoint may be of any of "
               "them";
    if (replaced != NULL)
        return "another job has followed in the same directory, and may have continued from a "
               "later state; --all "
               "without the job ID lists all restore points";
    if (job[0] != '\0' && strcmp(job, hf_json_text(hf_mirror_series_names(s), "id")) != 0)
        return "an earlier job with another ID wrote this checkpoint to the same directory";
    const char *doubt = doubt_of_writer(s, point);
    if (doubt != NULL)
        return doubt;
    for (size_t i = 0; i < s->file_count; i++) {
        if (s->files[i].is_claimed && hf_mirror_point_has(point, i))
            return "a job has claimed another restore point, and may delete files that this one "
                   "shares with it";
    }
    return NULL;
}

/* The path of the restore point that the mirror has kept beside this one, because its checkpoint was
 * written later (maintenance/mirror/choice.h). NULL: there is none. */
static json_t *rival_of(const struct hf_inventory *inventory, const struct hf_mirror_series *s,
                        const struct hf_mirror_point *point)
{
    const struct hf_mirror_point *rival = NULL;
    uint64_t latest_ms = hf_mirror_point_written(point);

    for (const struct hf_mirror_point *each = s->points; each < point; each++) {
        const uint64_t written_ms = (uint64_t)hf_json_int(each->record, "written_ms");
        if (each->is_visible && written_ms > latest_ms &&
            (!inventory->has_min_age || written_ms + inventory->min_age_ms <= hf_clock_wall_ms())) {
            rival = each;
            latest_ms = written_ms;
        }
    }
    return rival != NULL ? json_sprintf("%s/%s", s->uri, rival->name) : NULL;
}

static bool is_wanted(const struct hf_inventory *inventory, const struct hf_mirror_point *point,
                      const char *only)
{
    return (only == NULL || strcmp(only, point->name) == 0) &&
           (!inventory->has_min_age ||
            hf_mirror_point_written(point) + inventory->min_age_ms <= hf_clock_wall_ms());
}

static bool is_searched(const char *typed, const char *id, const json_t *names)
{
    return strcmp(typed, hf_json_text(names, "name")) == 0 ||
           (strlen(typed) >= HF_INVENTORY_ID_PREFIX_MIN &&
            strncasecmp(typed, id, strlen(typed)) == 0);
}

/* The job that the caller asks for, if another one has followed it in this series. Otherwise NULL. */
static const char *replaced_job(const struct hf_inventory *inventory,
                                const struct hf_mirror_series *s)
{
    const json_t *newest = hf_mirror_series_names(s);
    const char *typed = inventory->job == NULL ? hf_text_or(inventory->searched_name, NULL) : NULL;

    for (size_t i = s->point_count; typed != NULL &&
                                    !is_searched(typed, hf_json_text(newest, "id"), newest) &&
                                    hf_mirror_previous_job(s, &i);) {
        const char *job = hf_mirror_point_job(&s->points[i]);
        if (strlen(job) == HF_GC_JOB_SIZE && strcmp(job, hf_json_text(newest, "id")) != 0 &&
            is_searched(typed, job, json_object_get(s->points[i].record, "job")))
            return job;
    }
    if (inventory->job == NULL || inventory->job[0] == '\0' ||
        strcmp(inventory->job, hf_json_text(hf_mirror_series_names(s), "id")) == 0)
        return NULL;
    for (size_t i = 0; i < s->point_count; i++) {
        if (s->points[i].is_visible &&
            strcmp(hf_mirror_point_job(&s->points[i]), inventory->job) == 0)
            return inventory->job;
    }
    return NULL;
}

/* Fills both lists, newest first, and returns the job's names. A restore point without a record is
 * being deleted if there is a newer one. */
static const json_t *list_points(const struct hf_inventory *inventory,
                                 const struct hf_mirror_series *s, const char *only, json_t *points,
                                 json_t *candidates)
{
    const char *replaced = replaced_job(inventory, s);
    const json_t *names = NULL;
    bool has_newer = false;

    for (size_t i = s->point_count; i-- > 0;) {
        const struct hf_mirror_point *point = &s->points[i];
        const char *job = hf_mirror_point_job(point);
        if (replaced != NULL && strcmp(job, replaced) != 0)
            continue;
        names = names != NULL ? names : json_object_get(point->record, "job");
        if ((!point->is_visible && point->state != HF_POINT_CLAIMED) ||
            (!point->has_record && has_newer))
            continue;
        has_newer = has_newer || point->state == HF_POINT_COMPLETE;
        json_auto_t *each =
            json_pack("{s:o, s:I, s:I}", "path", json_sprintf("%s/%s", s->uri, point->name), "id",
                      hf_json_int(point->record, "checkpoint"), "completed_ms",
                      (json_int_t)hf_mirror_point_written(point));
        if (point->is_visible && is_wanted(inventory, point, only))
            json_array_append_new(
                candidates,
                json_pack("{s:b, s:s, s:s*, s:o*}", "savepoint", false, "why",
                          only != NULL ? "it is the specified restore point"
                          : inventory->has_min_age
                              ? "it is the newest restore point of that age"
                              : "it is the job's newest restore point in the mirror",
                          "warning", warning_of(s, point, replaced), "rival",
                          only == NULL && replaced == NULL ? rival_of(inventory, s, point) : NULL));
        json_object_update_missing(json_array_get(candidates, json_array_size(candidates) - 1),
                                   each);
        json_object_set_new(each, "state", json_string(state_name(point)));
        if (job[0] != '\0' && strcmp(job, hf_json_text(names, "id")) != 0)
            json_object_set_new(each, "job", json_string(job));
        if (hf_mirror_is_last_of_run(s, point))
            json_object_set_new(each, "earlier_run", json_true());
        json_array_append(points, each);
    }
    return names;
}

/* For a series without records. Writes "" if its name has no job ID. */
static void job_id_of(const char *uri, char out[HF_GC_JOB_SIZE + 1])
{
    const char *name = hf_mirror_series_part(uri);
    const bool has_id = name != NULL && strcspn(name + 1, "/") > HF_GC_JOB_SIZE;

    snprintf(out, HF_GC_JOB_SIZE + 1, "%s", has_id ? name + strlen("/mirror-") : "");
}

enum hf_status hf_inventory_of_mirror(struct hf_inventory *inventory, const char *uri,
                                      const char *point, struct hf_error *err)
{
    json_auto_t *points = json_array();
    json_auto_t *candidates = json_array();
    struct hf_mirror_series series;

    inventory->has_mirror = true;
    enum hf_status status = inventory->gate != NULL
                                ? inventory->gate->read_series(inventory->gate, &series, uri, err)
                                : hf_mirror_series_read(&series, inventory->places, uri, err);
    const json_t *names =
        status == HF_OK ? list_points(inventory, &series, point, points, candidates) : NULL;
    char named[HF_GC_JOB_SIZE + 1];
    job_id_of(uri, named);
    const char *id = names != NULL
                         ? hf_text_or(replaced_job(inventory, &series), hf_json_text(names, "id"))
                         : named;
    struct hf_inventory_job job = {
        .history = {.job = id, .recorded = candidates, .spans_runs = true},
        .state = "mirrored",
        .name = hf_json_text(names, "name"),
        .shown_cluster = hf_json_text(names, "cluster"),
        .found_in = uri,
        .original = hf_json_text(names, "directory"),
        .restore_points = points,
        .is_replaced = names != NULL && replaced_job(inventory, &series) != NULL,
        .flink_version = hf_json_text(names, "flink_version"),
        .resource = json_object_get(names, "resource")};

    if (status == HF_OK && !hf_text_is_utf8(uri))
        status = hf_error_set(err, HF_INVALID, "its name is not UTF-8");
    if (status == HF_OK && series.point_count > 0 && hf_inventory_wants(inventory, id))
        inventory->visit(inventory, &job);
    hf_mirror_series_release(&series);
    return status;
}

/* Behind a gate, a series that cannot be read may be another team's. */
void hf_inventory_of_series(struct hf_inventory *inventory, const char *uri,
                            struct hf_error *unread)
{
    struct hf_error why = {0};

    enum hf_status status = hf_inventory_of_mirror(inventory, uri, NULL, &why);
    if (status != HF_OK && inventory->gate != NULL)
        hf_error_set(unread, HF_UNAVAILABLE,
                     "a part of the mirror was not searched; `holdfast recover` shows the cause");
    else if (status != HF_OK)
        hf_error_set(unread, HF_UNAVAILABLE, "%.200s was not searched: %.280s", uri, why.text);
}
