#include "cli/checkpoints/mirror_jobs.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "cli/common/ha_sources.h"
#include "cli/common/roots.h"
#include "maintenance/roots/locations.h"
#include "maintenance/selection/selection.h"

/* A source may list a new job only after its directory has appeared. */
enum { NAMES_MS = 5 * 60 * 1000 };
/* Flink writes a _metadata before it adds the checkpoint to the HA metadata. */
enum { COMMIT_MS = 1000 };

#define REMEDY "Give each job its own checkpoint directory"

struct search {
    struct hf_restore_visitor visitor;
    struct hf_cli_mirror_jobs *jobs;
    json_t *found;
};

/* ---------------------------------------------------------------------------- names */

static void on_named_job(struct hf_inventory *inventory, struct hf_inventory_job *job)
{
    const struct search *s = HF_CONTAINER_OF(inventory, struct search, visitor.is);
    const char *newest = hf_json_text(json_array_get(job->history.recorded, 0), "path");
    const char *cluster = hf_text_or(job->cluster, "");
    char directory[HF_GC_FILES_PATH_MAX];
    uint64_t id;

    if (hf_location_spell(HF_BYTES_OF_STRING(newest), directory) &&
        hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(directory)), &id))
        hf_location_parent(directory, directory);
    else if (!hf_location_spell(HF_BYTES_OF_STRING(hf_text_or(job->history.directory, "")),
                                directory))
        return;
    /* A job that has just claimed a checkpoint has none in a directory of its own. */
    const char *name = hf_location_name(directory);
    if (hf_gc_job_is_valid(HF_BYTES_OF_STRING(name)) && strcmp(name, job->history.job) != 0)
        return;
    const bool lacks_own =
        newest[0] == '\0' || hf_is_same_directory(newest, hf_text_or(job->history.start, ""));
    const char *written = lacks_own ? "" : hf_location_name(newest);
    json_t *other = json_object_get(s->found, directory);
    if (other == NULL) {
        json_object_set_new(
            s->found, directory,
            json_pack("{s:s, s:s, s:s, s:s, s:s*, s:o*, s:o*, s:{s:s}}", "id", job->history.job,
                      "name", hf_text_or(job->name, ""), "cluster", cluster, "newest", newest,
                      "flink_version", job->flink_version, "resource",
                      json_deep_copy(job->resource), "is_starting", lacks_own ? json_true() : NULL,
                      "writers", job->history.job, written));
        return;
    }
    const char *first = hf_json_text(other, "newest");
    json_object_set_new(json_object_get(other, "writers"), job->history.job, json_string(written));
    if (!lacks_own)
        json_object_del(other, "is_starting");
    if (strcmp(hf_json_text(other, "cluster"), cluster) != 0 ||
        strcmp(hf_json_text(other, "id"), job->history.job) != 0)
        json_object_set_new(
            other, "also",
            json_sprintf("job %s of %s and job %s of %s", hf_json_text(other, "id"),
                         hf_json_text(other, "cluster"), job->history.job, cluster));
    if (first[0] == '\0')
        json_object_set_new(other, "newest", json_string(newest));
    else if (newest[0] != '\0' && strcmp(hf_location_name(first), hf_location_name(newest)) != 0)
        json_object_set_new(other, "is_contested", json_true());
}

static const json_t *names_of(const struct hf_cli_mirror_jobs *jobs, size_t index)
{
    char directory[HF_GC_FILES_PATH_MAX];

    return hf_location_spell(HF_BYTES_OF_STRING(jobs->at[index].directory), directory)
               ? json_object_get(jobs->names, directory)
               : NULL;
}

static bool is_starting(const struct hf_cli_mirror_jobs *jobs, size_t index)
{
    return jobs->at[index].id[0] == '\0' &&
           json_object_get(names_of(jobs, index), "is_starting") != NULL;
}

/* The copying does not depend on the names. */
static void read_names(struct hf_cli_mirror_jobs *jobs)
{
    struct search s = {hf_restore_visitor_of(jobs->cli, jobs->places, on_named_job), jobs,
                       json_object()};
    enum hf_status failure = HF_OK;
    struct hf_error err = {0};

    s.visitor.is.wants_doubtful_starts = !HF_MUTANT(mirror_names_restored_checkpoint);
    if (hf_ha_sources_given(jobs->cli) &&
        hf_restore_from_stock_flink(&s.visitor, NULL, true, &err) != HF_OK)
        hf_cli_warn("the names of the jobs are not recorded: %s", err.text);
    if (hf_cli_daemon_is_source(jobs->cli) &&
        hf_restore_from_all_clusters(&s.visitor, &failure, &err) != HF_OK)
        hf_cli_warn("the names of the jobs are not recorded: %s", err.text);
    hf_inventory_release(&s.visitor.is);
    json_decref(jobs->names);
    jobs->names = s.found;
    jobs->named_at_ms = hf_clock_now_ms();
    for (size_t i = 0; i < jobs->count; i++) {
        const json_t *names = names_of(jobs, i);
        if (json_object_get(names, "also") != NULL &&
            json_object_get(names, "is_contested") == NULL)
            hf_cli_warn("%s both use %s, so its restore points may belong to either. " REMEDY,
                        hf_json_text(names, "also"), jobs->at[i].directory);
    }
}

static const json_t *last_of(const json_t *found)
{
    const json_t *last = NULL;
    const json_t *each;
    size_t i;

    json_array_foreach(found, i, each)
    {
        if (last == NULL || hf_json_int(each, "written_ms") > hf_json_int(last, "written_ms"))
            last = each;
    }
    return last;
}

/* The listed job's newest checkpoint among the `found` ones, or NULL. */
static const json_t *listed_of(const json_t *names, const json_t *found)
{
    const char *newest = hf_location_name(hf_json_text(names, "newest"));
    const json_t *each;
    size_t i;

    json_array_foreach(found, i, each)
    {
        if (strcmp(hf_location_name(hf_json_text(each, "path")), newest) == 0 &&
            json_object_get(names, "also") == NULL)
            return each;
    }
    return NULL;
}

/* The sources are read after the listing, so they have each checkpoint of the job that it shows, or a later one. */
void hf_cli_mirror_job_check(struct hf_cli_mirror_jobs *jobs, size_t index)
{
    struct hf_cli_mirrored *job = &jobs->at[index];
    json_auto_t *found = json_array();

    if (job->id[0] != '\0' ||
        (jobs->are_names_new && names_of(jobs, index) == NULL && job->listed_ms == 0) ||
        HF_MUTANT(mirror_trusts_listed_job) ||
        hf_checkpoints_in(jobs->places, job->directory, "chk-", found, &(struct hf_error){0}) !=
            HF_OK)
        return;
    const uint64_t last_ms = (uint64_t)hf_json_int(last_of(found), "written_ms");
    const json_t *listed = listed_of(names_of(jobs, index), found);
    for (unsigned round = 0; round < 2 && last_ms != job->checked_ms &&
                             (uint64_t)hf_json_int(listed, "written_ms") < last_ms &&
                             (round == 0 || listed != NULL || is_starting(jobs, index));
         round++) {
        uv_sleep(round * COMMIT_MS);
        read_names(jobs);
        listed = listed_of(names_of(jobs, index), found);
    }
    job->checked_ms = last_ms;
    job->listed_id = (uint64_t)hf_json_int(listed, "id");
    job->listed_ms = (uint64_t)hf_json_int(listed, "written_ms");
}

static bool has_foreign_checkpoint(const struct hf_cli_mirrored *job)
{
    return job->listed_ms != 0 && job->listed_ms < job->checked_ms;
}

static bool is_contested(const json_t *names)
{
    return json_object_get(names, "is_contested") != NULL && json_object_get(names, "also") != NULL;
}

enum hf_status hf_cli_mirror_job_require_sole(const struct hf_cli_mirror_jobs *jobs, size_t index,
                                              struct hf_error *err)
{
    const json_t *names = names_of(jobs, index);

    if (has_foreign_checkpoint(&jobs->at[index]))
        return hf_error_set(err, HF_UNAVAILABLE,
                            "the last checkpoint in %.150s is not one of job %.32s of %.100s, "
                            "which uses that directory, so the "
                            "newest restore point may be of another job. " REMEDY,
                            jobs->at[index].directory, hf_json_text(names, "id"),
                            hf_json_text(names, "cluster"));
    if (!is_contested(names))
        return HF_OK;
    return hf_error_set(
        err, HF_UNAVAILABLE,
        "%.200s both use %.150s, and only the newest checkpoint there is mirrored. " REMEDY,
        hf_json_text(names, "also"), jobs->at[index].directory);
}

struct hf_mirror_job hf_cli_mirror_job(const struct hf_cli_mirror_jobs *jobs, size_t index)
{
    const json_t *names = names_of(jobs, index);
    const char *cluster = jobs->cli->opt.cluster_id;
    const bool has_several_jobs = is_contested(names) || has_foreign_checkpoint(&jobs->at[index]);
    const json_t *writers = json_object_get(names, "writers");

    if (has_several_jobs || json_object_get(names, "also") != NULL)
        names = NULL;
    return (struct hf_mirror_job){.directory = jobs->at[index].directory,
                                  .owner = cluster,
                                  .has_several_jobs = has_several_jobs,
                                  .writers = writers,
                                  .is_starting = is_starting(jobs, index),
                                  .listed_id = jobs->at[index].listed_id,
                                  .listed_ms = jobs->at[index].listed_ms,
                                  .id = hf_text_or(jobs->at[index].id, hf_json_text(names, "id")),
                                  .name = hf_json_text(names, "name"),
                                  .cluster = hf_text_or(cluster, hf_json_text(names, "cluster")),
                                  .flink_version = hf_json_text(names, "flink_version"),
                                  .resource = json_object_get(names, "resource")};
}

/* ---------------------------------------------------------------------------- directories */

static void on_directory(struct hf_inventory *inventory, struct hf_inventory_job *job)
{
    const struct search *s = HF_CONTAINER_OF(inventory, struct search, visitor.is);

    json_object_set_new(s->found, job->history.directory, json_string(job->history.job));
}

enum hf_status hf_cli_mirror_jobs_find(struct hf_cli_mirror_jobs *jobs, struct hf_error *err)
{
    json_auto_t *found = json_object();
    struct search s = {hf_restore_visitor_of(jobs->cli, jobs->places, on_directory), jobs, found};
    const char *directory;
    json_t *id;
    size_t count = 0;

    s.visitor.is.wants_job_directories = true;
    enum hf_status status = hf_inventory_of_directory(&s.visitor.is, jobs->from, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "cannot list %.300s", jobs->from);
    jobs->is_incomplete = s.visitor.is.is_incomplete;
    struct hf_cli_mirrored *at = hf_calloc(json_object_size(found) + 1, sizeof *at);
    if (at == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0; i < jobs->count; i++) {
        if (json_object_del(found, jobs->at[i].directory) == 0)
            at[count++] = jobs->at[i];
        else
            hf_free(jobs->at[i].directory);
    }
    json_object_foreach(found, directory, id)
    {
        snprintf(at[count].id, sizeof at[count].id, "%s", json_string_value(id));
        if ((at[count].directory = hf_strdup(directory)) == NULL)
            status = hf_error_set(err, HF_NO_MEMORY, "out of memory");
        else
            count++;
    }
    hf_free(jobs->at);
    jobs->at = at;
    jobs->count = count;
    jobs->are_names_new = json_object_size(found) > 0 ||
                          (count > 0 && hf_clock_now_ms() - jobs->named_at_ms > NAMES_MS);
    if (jobs->are_names_new)
        read_names(jobs);
    return status;
}

static enum hf_status load_roots(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct hf_cli_mirror_jobs *jobs = arg;
    const struct hf_roots_loader loader = hf_cli_roots_loader(jobs->cli);

    for (size_t i = 0; i < jobs->count && !HF_MUTANT(mirror_ignores_source_jobs); i++)
        hf_roots_add(out, &(struct hf_root){.kind = HF_ROOT_WRITER,
                                            .uri = jobs->at[i].directory,
                                            .source = "storage",
                                            .job = jobs->at[i].id});
    if (jobs->is_incomplete)
        hf_roots_fail(out, HF_UNAVAILABLE, "a directory below %.300s was not searched", jobs->from);
    const enum hf_status status = loader.load(loader.arg, out, err);
    if (out->not_checked[0] != '\0' && !jobs->has_reported_gap) {
        hf_cli_warn("not checked for jobs that use a restore point: %s", out->not_checked);
        jobs->has_reported_gap = true;
    }
    return status;
}

enum hf_status hf_cli_mirror_check_starts(void *jobs, uint64_t loaded_at, struct hf_roots *roots,
                                          struct hf_error *err)
{
    return hf_cli_check_yarn_starts(((struct hf_cli_mirror_jobs *)jobs)->cli, loaded_at, roots,
                                    err);
}

struct hf_roots_loader hf_cli_mirror_roots(struct hf_cli_mirror_jobs *jobs)
{
    return (struct hf_roots_loader){load_roots, jobs};
}

void hf_cli_mirror_jobs_release(struct hf_cli_mirror_jobs *jobs)
{
    for (size_t i = 0; i < jobs->count; i++)
        hf_free(jobs->at[i].directory);
    hf_free(jobs->at);
    json_decref(jobs->names);
}
