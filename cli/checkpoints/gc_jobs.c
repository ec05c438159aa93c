/* `gc plan CLUSTER`, or --folder with an option for single jobs (gc_tree.h): one line for each job folder, each
 * judged as a whole by the same rules as with `gc plan CLUSTER JOB`. All jobs share one
 * search of the storage. Old folders are found as well:
 * a job that was cancelled and submitted again has a new id, and what the former
 * one left is in a folder that the daemon does not list.
 *
 * Nothing is changed. A job that cannot be judged gets its error in the column
 * NOTE, and the others go on. */
#include "base/memory.h"
#include "base/uri.h"
#include "cli/checkpoints/folder_survey.h"
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/job_owner.h"
#include "cli/common/client.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "maintenance/inventory/run_records.h"
#include "maintenance/usage/survey.h"

#include <string.h>

/* A folder with more is refused. */
enum { JOBS_MAX = 10 * 1000 };
/* Attempts to read the listed checkpoints of a job that replaces them meanwhile. */
enum { TRIES = 3 };

struct job {
    char id[33];
    bool is_known;     /* by the daemon, as a job of the cluster */
    bool is_suspended; /* known, and `holdfast jobs` does not show it as running */
    bool is_ending;
};

/* The folders that were found, and the list that is made of them. */
struct jobs {
    struct hf_cli *cli;
    /* The folder that holds the jobs' folders. */
    const char *uri;
    /* NULL: with --folder alone no daemon is asked. */
    const char *cluster;
    bool is_led;
    struct job *jobs;
    size_t count;
    struct hf_gc_evidence evidence;
    struct hf_stored_extent extent;
    json_t *list;
};

static enum hf_status find_jobs(struct jobs *jobs, struct hf_error *err)
{
    const struct hf_survey_options options = {.uri = jobs->uri,
                                              .storages = &jobs->evidence.storages,
                                              .skips_state = true,
                                              .is_shallow = true};
    struct hf_survey *survey = NULL;

    enum hf_status status = hf_survey_find(&options, &survey, err);
    for (size_t i = 0; status == HF_OK && i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (d->job[0] == '\0' || strcmp(d->path, d->job) != 0)
            continue;
        if (jobs->count == JOBS_MAX)
            status =
                hf_error_set(err, HF_TOO_LARGE, "%s has more than %d jobs", jobs->uri, JOBS_MAX);
        else
            memcpy(jobs->jobs[jobs->count++].id, d->job, sizeof d->job);
    }
    hf_survey_free(survey);
    return status;
}

/* Whether the daemon lists the job for the cluster. If not, the job has ended, or its cluster
 * uses another HA service. */
static bool is_known(struct jobs *jobs, struct job *job)
{
    char path[HF_CLI_PATH_MAX];
    struct hf_error ignored;
    json_auto_t *answer = NULL;

    if (jobs->cluster == NULL || !hf_cli_cluster_path(jobs->cli, jobs->cluster, path, sizeof path))
        return false;
    if (hf_cli_get_at(jobs->cli, &answer, &ignored, "%s/jobs/%s", path, job->id) != HF_OK)
        return false;
    job->is_suspended = strcmp(hf_cli_job_state(answer, jobs->is_led), "running") != 0;
    job->is_ending = strcmp(hf_cli_job_state(answer, jobs->is_led), "ending") == 0;
    return true;
}

static void omit_other_clusters(struct jobs *jobs)
{
    char name[HF_CLI_CELL_SIZE];
    size_t kept = 0;

    hf_cli_cluster_name(jobs->cli, jobs->cluster, name);
    for (size_t i = 0; i < jobs->count; i++) {
        struct job *job = &jobs->jobs[i];
        const char *other = hf_gc_other_owner(&jobs->evidence.roots, name, job->id);
        if (other == NULL || hf_is_same_cluster(other, name) || is_known(jobs, job))
            jobs->jobs[kept++] = *job;
    }
    jobs->count = kept;
}

/* Adds the outcome for one job to the list. */
static void add_job(struct jobs *jobs, const char *job, const char *state,
                    const struct hf_gc_planning *p, const char *note)
{
    const struct hf_gc_marks *marks = &p->marks;
    json_t *entry = json_pack("{s:s, s:s, s:I, s:I}", "job", job, "state", state, "checkpoints",
                              (json_int_t)marks->kept, "newest", (json_int_t)marks->newest);

    hf_gc_add_sums(entry, p);
    json_object_set_new(entry, "note", json_string(note));
    json_array_append_new(jobs->list, entry);
}

static const char *newest_cell(const json_t *job, char *out)
{
    return hf_json_int(job, "checkpoints") > 0 ? hf_cli_number(hf_json_int(job, "newest"), out)
                                               : "-";
}

/* The daemon is queried only for a job that it lists. NULL: err has the cause. */
static struct hf_gc_target *find_one(struct jobs *jobs, const struct job *job, struct hf_error *err)
{
    char folder[HF_GC_FILES_PATH_MAX];

    hf_gc_path_in(folder, NULL, jobs->uri, job->id);
    const struct hf_gc_scope scope = {.cluster = job->is_known ? jobs->cluster : NULL,
                                      .job = job->is_known ? job->id : NULL,
                                      .job_folder = folder};
    return hf_gc_find(jobs->cli, &scope, &jobs->evidence, err);
}

static const char *state_of(const struct jobs *jobs, const struct job *job, enum hf_gc_state state)
{
    static const char *const states[] = {"unknown", "running", "ended"};
    char name[HF_CLI_CELL_SIZE];

    if (!job->is_known && jobs->cluster != NULL) {
        hf_cli_cluster_name(jobs->cli, jobs->cluster, name);
        return hf_roots_job_is_deleted(&jobs->evidence.roots, name, job->id) ? "deleted"
                                                                             : "not listed";
    }
    if (job->is_suspended && state == HF_GC_RUNNING)
        return job->is_ending ? "ending" : "suspended";
    return states[state];
}

/* A job is tried again if the roots list a checkpoint that has been deleted. */
static void judge_job(struct jobs *jobs, struct job *job)
{
    struct hf_gc_planning p = {.target = NULL};
    struct hf_error err = {0};
    char text[2 * HF_ERROR_TEXT_MAX];
    enum hf_status status = HF_CONFLICT;

    job->is_known = is_known(jobs, job);
    for (int tries = 0; status == HF_CONFLICT && tries < TRIES; tries++) {
        jobs->evidence.is_loaded = jobs->evidence.is_loaded && tries == 0;
        hf_gc_target_free(p.target);
        p = (struct hf_gc_planning){.target = find_one(jobs, job, &err)};
        if (p.target != NULL)
            p.target->checks_order = true;
        status = p.target != NULL ? hf_gc_planning_make(&p, &err) : HF_INVALID;
    }
    if (status == HF_OK && p.target->rival_id != 0)
        hf_cli_warn_of_order(p.target->uri, p.marks.newest, p.target->rival_id);
    const char *state =
        p.target != NULL ? state_of(jobs, job, p.target->sweep.settings.state) : "-";
    /* A later search replaces the extent. */
    if (jobs->extent.left_out[0] == '\0' && hf_gc_evidence_extent(&jobs->evidence)->root[0] != '\0')
        jobs->extent = *hf_gc_evidence_extent(&jobs->evidence);
    add_job(jobs, job->id, state, &p,
            status == HF_OK ? hf_gc_plan_obstacle(&p, text, sizeof text) : err.text);
    hf_gc_target_free(p.target);
}

int hf_gc_plan_jobs(struct hf_cli *cli, const struct hf_gc_scope *scope)
{
    static const struct hf_cli_list list = {
        .name = {.key = "job"},
        .spare = "UNCERTAIN,NEWEST,CHECKPOINTS",
        .columns = {{"JOB", .key = "job"},
                    {"STATE", .key = "state"},
                    {"CHECKPOINTS", .key = "checkpoints", HF_CLI_NUMBER},
                    {"NEWEST", .cell = newest_cell},
                    {"KEEP", .key = "keep.bytes", HF_CLI_BYTES},
                    {"DELETE", .key = "delete.bytes", HF_CLI_BYTES},
                    {"UNCERTAIN", .key = "uncertain.bytes", HF_CLI_BYTES},
                    {"NOTE", .key = "note", .none = ""}},
    };
    char uri[HF_GC_FILES_PATH_MAX];
    hf_auto_free struct job *found = hf_calloc(JOBS_MAX, sizeof *found);
    struct jobs jobs = {.cli = cli,
                        .uri = uri,
                        .cluster = scope->cluster,
                        .jobs = found,
                        .evidence.is_shared = true};
    json_auto_t *cluster = NULL;
    struct hf_error err = {0};

    hf_assert(found != NULL);
    enum hf_status status = HF_OK;
    if (scope->folder == NULL)
        status = hf_gc_folder_of_cluster(cli, jobs.cluster, "; use --folder", uri, &err);
    else
        status = hf_gc_path(uri, &err, "%s", scope->folder);
    if (status == HF_OK && jobs.cluster != NULL)
        status = hf_cli_get_cluster(cli, jobs.cluster, &cluster, &err);
    jobs.is_led = json_is_string(json_object_get(cluster, "holder"));
    if (status == HF_OK) {
        uri[hf_path_size(uri, 1)] = '\0';
        status = hf_gc_evidence_load(cli, uri, &jobs.evidence, &err);
    }
    if (status == HF_OK)
        status = find_jobs(&jobs, &err);
    if (status != HF_OK) {
        hf_gc_evidence_release(&jobs.evidence);
        return hf_cli_end(status, &err);
    }
    if (jobs.cluster != NULL)
        omit_other_clusters(&jobs);
    jobs.list = json_array();
    for (size_t i = 0; i < jobs.count; i++)
        judge_job(&jobs, &jobs.jobs[i]);
    if (jobs.evidence.roots.not_checked[0] != '\0')
        hf_cli_warn("not checked: %s", jobs.evidence.roots.not_checked);
    hf_gc_warn_of_extent(&jobs.extent);
    hf_gc_evidence_release(&jobs.evidence);
    return hf_cli_list_print(
        cli, &list, hf_gc_add_extent(json_pack("{s:o}", "jobs", jobs.list), &jobs.extent), "jobs",
        "no jobs have files in %.300s; deeper directories were not searched", uri);
}
