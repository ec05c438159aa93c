/* Finds the jobs that a source still lists, although they have ended or were deleted. The roots do not
 * include Flink's job result store, because a result releases no file. */
#include "maintenance/usage/survey_parts.h"

#include "base/memory.h"
#include "maintenance/roots/locations.h"
#include "maintenance/sources/job_result.h"
#include "maintenance/sources/observation.h"
#include "maintenance/storage/concurrent.h"

#include <stdio.h>
#include <string.h>

struct search {
    struct hf_surveying *s;
    const struct hf_observation *stopped; /* NULL: there was no scan */
    struct stopped_job {
        struct hf_survey_owner *owner;
        struct hf_error doubt;
    } * jobs;
    size_t count;
};

static bool may_have_result(const struct hf_survey_owner *owner)
{
    for (size_t i = 0; i < owner->roots.count; i++) {
        const struct hf_root *root = &owner->roots.at[i];
        if (root->state == HF_ROOT_ACTIVE && strcmp(root->source, "holdfast") == 0)
            return false;
    }
    return owner->roots.at[0].kind != HF_ROOT_BORROWER && owner->end == HF_SURVEY_MAY_RESUME &&
           !owner->may_run && !owner->is_led && owner->is_surveyed;
}

static const char *cluster_id_of(const struct hf_root *root)
{
    return strcmp(root->source, "zookeeper") == 0 ? root->cluster : hf_location_name(root->cluster);
}

static const struct hf_evidence *evidence_of(const struct hf_observation *stopped,
                                             const struct hf_root *root)
{
    const char *id = cluster_id_of(root);
    char namespace_[HF_EVIDENCE_TEXT_MAX];
    size_t i;

    snprintf(namespace_, sizeof namespace_, "%.*s",
             id > root->cluster ? (int)(id - root->cluster - 1) : 0, root->cluster);
    return stopped != NULL && hf_observation_index(stopped, namespace_, id, &i) &&
                   stopped->clusters[i]->count_result_store > 0
               ? stopped->clusters[i]
               : NULL;
}

static const char *read_by_pointers(const struct hf_surveying *s, const struct hf_roots *roots,
                                    struct hf_error *doubt)
{
    struct hf_job_pointers job = {.job = roots->at[0].job,
                                  .configurations = s->options->configurations};
    uint64_t newest = 0;

    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->kind != HF_ROOT_HANDLE || root->uri[0] == '\0')
            continue;
        job.cluster_id = cluster_id_of(root);
        if (!hf_root_has_checkpoint(root)) {
            job.graph = root->uri;
        } else if (root->checkpoint >= newest) {
            job.checkpoint = root->uri;
            newest = root->checkpoint;
        }
    }
    return hf_job_result_read(s->options->storages, &job, doubt);
}

static enum hf_status read_result(void *arg, size_t index, struct hf_error *err)
{
    const struct search *search = arg;
    struct stopped_job *job = &search->jobs[index];
    const struct hf_roots *roots = &job->owner->roots;
    const struct hf_evidence *e = evidence_of(search->stopped, &roots->at[0]);

    (void)err;
    if (e != NULL)
        hf_job_result_check_read(e, &job->doubt);
    if ((e != NULL ? hf_job_result_of_evidence(e, roots->at[0].job, false)
                   : read_by_pointers(search->s, roots, &job->doubt)) != NULL)
        job->owner->end = HF_SURVEY_ENDING;
    return HF_OK;
}

static void observe_stopped(struct search *search)
{
    const struct hf_survey_options *options = search->s->options;
    struct hf_error *unread = &search->s->is.unread_results;
    json_auto_t *clusters = json_object();

    for (size_t i = 0; i < search->count; i++) {
        const struct hf_root *root = &search->jobs[i].owner->roots.at[0];
        if (strcmp(root->source, "kubernetes") == 0 || strcmp(root->source, "zookeeper") == 0)
            json_object_set_new_nocheck(clusters, root->cluster, json_string(root->source));
    }
    if (options->observe_stopped != NULL && json_object_size(clusters) > 0)
        unread->status =
            options->observe_stopped(options->observe_arg, clusters, &search->stopped, unread);
}

enum hf_status hf_survey_find_ends(struct hf_surveying *s, struct hf_error *err)
{
    struct search search = {.s = s};
    size_t count = 0;

    for (size_t i = 0; i < s->owner_count; i++) {
        struct hf_survey_owner *owner = &s->owners[i];
        const struct hf_root *root = &owner->roots.at[0];
        if (root->kind != HF_ROOT_BORROWER &&
            hf_roots_job_is_deleted(&owner->roots, root->cluster, root->job))
            owner->end = HF_SURVEY_DELETED;
        count += may_have_result(owner);
    }
    hf_auto_free struct stopped_job *jobs = hf_calloc(count + 1, sizeof *jobs);
    if (jobs == NULL)
        return hf_surveying_no_memory(err);
    search.jobs = jobs;
    for (size_t i = 0; i < s->owner_count; i++) {
        if (may_have_result(&s->owners[i]))
            jobs[search.count++].owner = &s->owners[i];
    }
    observe_stopped(&search);
    const enum hf_status status = hf_concurrent_each(search.count, read_result, &search, err);
    for (size_t i = 0; s->is.unread_results.status == HF_OK && i < search.count; i++) {
        if (jobs[i].owner->end != HF_SURVEY_ENDING)
            s->is.unread_results = jobs[i].doubt;
    }
    return status;
}
