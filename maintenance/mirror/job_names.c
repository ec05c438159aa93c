#include "maintenance/mirror/job_names.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/mirror/replaced_jobs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A record can have only 256 values outside its files. */
enum { RESTARTS_LISTED = 32 };

/* The newest restore point if the checkpoint's ID or its operators do not continue it, or NULL. */
static const struct hf_mirror_point *point_before_restart(const struct hf_mirror_series *s,
                                                          uint64_t id, const char *digest,
                                                          const char *operators)
{
    const struct hf_mirror_point *newest = hf_mirror_series_newest(s);
    const char *earlier = newest != NULL ? hf_mirror_point_operators(newest) : "";
    const bool has_other_operators = earlier[0] != '\0' && strcmp(earlier, operators) != 0;

    return newest != NULL &&
                   (id <= (uint64_t)hf_json_int(newest->record, "checkpoint") ||
                    has_other_operators) &&
                   strcmp(digest, hf_json_text(newest->record, "sha256")) != 0
               ? newest
               : NULL;
}

static const char *writer_of(const struct hf_mirror_point *point)
{
    const char *writer =
        point != NULL ? hf_json_text(json_object_get(point->record, "job"), "writer") : "";

    return strcmp(writer, HF_MIRROR_UNLISTED) != 0 ? writer : "";
}

/* A job that has just shared the directory and is no longer listed, if the checkpoint can be its final one. */
static const char *ended_writer(const struct hf_mirror_series *s, const struct hf_mirror_job *job,
                                uint64_t id)
{
    if (writer_of(hf_mirror_series_newest(s))[0] == '\0')
        return NULL;
    for (size_t i = s->point_count; i-- > 0;) {
        const char *writer = writer_of(&s->points[i]);
        if (s->points[i].state == HF_POINT_COMPLETE && writer[0] != '\0' &&
            json_object_get(job->writers, writer) == NULL)
            return (uint64_t)hf_json_int(s->points[i].record, "checkpoint") < id ? writer : NULL;
    }
    return NULL;
}

static void mark_writer(const struct hf_mirror_series *s, const struct hf_mirror_job *job,
                        uint64_t id, json_t *names)
{
    char name[32];
    const char *writer;
    json_t *newest;

    snprintf(name, sizeof name, "chk-%" PRIu64, id);
    json_object_foreach((json_t *)(uintptr_t)job->writers, writer, newest)
    {
        if (strcmp(hf_text_or(json_string_value(newest), ""), name) == 0) {
            json_object_set_new(names, "writer", json_string(writer));
            return;
        }
    }
    writer = ended_writer(s, job, id);
    json_object_set_new(names, "writer", json_string(writer != NULL ? writer : HF_MIRROR_UNLISTED));
    if (writer != NULL)
        json_object_set_new(names, "is_assumed", json_true());
}

static void drop_names(json_t *names)
{
    static const char *const inherited[] = {"id",        "name",    "cluster", "flink_version",
                                            "directory", "resource"};

    for (size_t i = 0; i < HF_COUNT_OF(inherited); i++)
        json_object_del(names, inherited[i]);
}

/* The names of the previous restore point. If a successor was starting then, a later checkpoint is the successor's. */
static json_t *inherited_names(const struct hf_mirror_series *s, const struct hf_mirror_job *job,
                               const char *digest)
{
    const struct hf_mirror_point *newest = hf_mirror_series_newest(s);
    json_t *successor = json_object_get(hf_mirror_series_names(s), "successor");
    json_t *names = json_object();

    json_object_update(names, hf_mirror_series_names(s));
    if (!json_is_string(successor) ||
        (newest != NULL && strcmp(digest, hf_json_text(newest->record, "sha256")) == 0))
        return names;
    json_object_del(names, "successor");
    if (!job->is_starting || strcmp(hf_text_or(job->id, ""), json_string_value(successor)) != 0) {
        drop_names(names);
        json_object_set(names, "id", successor);
    }
    return names;
}

/* Without a job ID, the previous names stay only while the checkpoints continue each other. The marks are for replaced_jobs.h. */
static void mark_job(const struct hf_mirror_series *s, const struct hf_mirror_job *job, uint64_t id,
                     const char *digest, json_t *names)
{
    const struct hf_mirror_point *before =
        point_before_restart(s, id, digest, hf_json_text(names, "operators"));
    const json_t *previous = before != NULL ? json_object_get(before->record, "job") : NULL;
    const bool was_named = hf_json_text(previous, "id")[0] != '\0';
    const bool is_named = hf_text_or(job->id, NULL) != NULL;

    json_object_del(names, "is_ambiguous");
    json_object_del(names, "is_assumed");
    json_object_del(names, "writer");
    if (job->has_several_jobs || (!is_named && was_named)) {
        drop_names(names);
        json_object_set_new(names, "is_ambiguous", json_true());
    } else if (!is_named && json_object_get(names, "id") != NULL) {
        json_object_set_new(names, "is_assumed", json_true());
    }
    if (job->has_several_jobs)
        mark_writer(s, job, id, names);
    else if (before != NULL && !was_named && json_object_get(previous, "writer") == NULL)
        json_object_set_new(names, "follows", json_string(before->name));
}

/* Keeps the list sorted. */
static void add_restart(json_t *restarts, const char *point)
{
    size_t at = 0;

    while (at < json_array_size(restarts) &&
           strcmp(json_string_value(json_array_get(restarts, at)), point) < 0)
        at++;
    if (strcmp(hf_text_or(json_string_value(json_array_get(restarts, at)), ""), point) != 0)
        json_array_insert_new(restarts, at, json_string(point));
}

/* A job may have started without its state, or from an older one. The first checkpoints of the new run can count as older
 * than the last one of the earlier run, so the marks of all restore points are merged. Those that do not fit into the
 * list become a bound, up to which nothing expires. */
static void mark_restarts(const struct hf_mirror_series *s, const struct hf_mirror_job *job,
                          uint64_t id, const char *digest, json_t *names)
{
    const struct hf_mirror_point *newest = hf_mirror_series_newest(s);
    json_auto_t *restarts = json_array();

    for (size_t i = 0; i < s->point_count; i++) {
        if (hf_mirror_is_last_of_run(s, &s->points[i]))
            add_restart(restarts, s->points[i].name);
    }
    if (newest != NULL &&
        (id <= (uint64_t)hf_json_int(newest->record, "checkpoint") ||
         hf_mirror_point_time(newest) < job->started_empty_ms) &&
        strcmp(digest, hf_json_text(newest->record, "sha256")) != 0 &&
        !HF_MUTANT(mirror_forgets_earlier_run))
        add_restart(restarts, newest->name);
    json_object_del(names, "restarts_until");
    for (; json_array_size(restarts) > RESTARTS_LISTED; json_array_remove(restarts, 0))
        json_object_set(names, "restarts_until", json_array_get(restarts, 0));
    json_object_del(names, "restarts");
    if (json_array_size(restarts) > 0)
        json_object_set(names, "restarts", restarts);
}

json_t *hf_mirror_job_names(const struct hf_mirror_series *series, const struct hf_mirror_job *job,
                            const struct hf_mirror_options *options,
                            const struct hf_outline *outline, const char *digest)
{
    const struct hf_mirror_job unnamed = {.directory = job->directory};
    json_t *names = inherited_names(series, job, digest);

    if (job->is_starting && !job->has_several_jobs && hf_text_or(job->id, NULL) != NULL &&
        strcmp(hf_json_text(names, "id"), job->id) != 0) {
        json_object_set_new(names, "successor", json_string(job->id));
        job = &unnamed;
    }
    const char *const texts[][2] = {{"id", job->id},
                                    {"name", job->name},
                                    {"cluster", job->cluster},
                                    {"flink_version", job->flink_version},
                                    {"directory", job->directory}};
    const struct hf_mirror_retention *keep = &options->retention;

    json_object_set_new(names, "operators", json_sprintf("%016" PRIx64, outline->operator_sum));
    mark_job(series, job, outline->head.checkpoint_id, digest, names);
    if (!job->has_several_jobs)
        mark_restarts(series, job, outline->head.checkpoint_id, digest, names);
    for (size_t i = 0; i < HF_COUNT_OF(texts); i++) {
        if (hf_text_or(texts[i][1], NULL) != NULL)
            json_object_set_new(names, texts[i][0], json_string(texts[i][1]));
    }
    if (options->is_daemon)
        json_object_set_new(
            names, "retention",
            json_pack("{s:I, s:I, s:I}", "keep", (json_int_t)keep->count, "every_ms",
                      (json_int_t)keep->every_ms, "for_ms", (json_int_t)keep->for_ms));
    if (job->resource != NULL)
        json_object_set_new(
            names, "resource",
            json_pack("{s:s, s:s, s:s}", "kind", hf_json_text(job->resource, "kind"), "namespace",
                      hf_json_text(job->resource, "namespace"), "name",
                      hf_json_text(job->resource, "name")));
    return names;
}
