#include "maintenance/sources/job_result.h"

#include "loop/clock.h"
#include "maintenance/sources/flink_files.h"
#include "maintenance/verify/stock_flink.h"

#include <string.h>

const char *hf_job_result_of_evidence(const struct hf_evidence *e, const char *job, bool is_led)
{
    static const char *const words[][2] = {{"SUCCEEDED", "finished"},
                                           {"FINISHED", "finished"},
                                           {"CANCELED", "canceled"},
                                           {"FAILED", "failed"}};
    const struct hf_ev_result *result = hf_evidence_job_result(e, job, !is_led);

    for (size_t i = 0; result != NULL && i < HF_COUNT_OF(words); i++) {
        if (strcmp(result->status, words[i][0]) == 0)
            return words[i][1];
    }
    return result != NULL ? "unknown" : NULL;
}

void hf_job_result_check_read(const struct hf_evidence *e, struct hf_error *unread)
{
    const char *why = hf_evidence_unread_results(e);

    if (why != NULL)
        hf_error_set(unread, HF_UNAVAILABLE, "the job results of cluster %.200s were not read: %s",
                     e->cluster.id, why);
}

/* Its time shows whether a result is that of an earlier job. False: the time is unknown. */
static bool add_file(struct hf_evidence *e, struct hf_files_by_uri *places, const char *job,
                     const char *uri)
{
    struct hf_gc_entry entry;

    if (uri == NULL)
        return true;
    const enum hf_status status = hf_files_by_uri_look(places, uri, &entry, NULL);
    if (status != HF_OK)
        return status == HF_NOT_FOUND;
    const struct hf_ev_pointer row = {.job = job, .path = uri, .file_ms = entry.modified_ms};
    return hf_evidence_add_pointer(e, &row) == HF_OK;
}

const char *hf_job_result_read(struct hf_files_by_uri *places, const struct hf_job_pointers *job,
                               struct hf_error *doubt)
{
    const char *file = job->graph != NULL ? job->graph : job->checkpoint;
    char storage[HF_EVIDENCE_TEXT_MAX];
    const struct hf_ev_cluster cluster = {
        .id = job->cluster_id, .storage = storage, .observed_ms = hf_clock_wall_ms()};
    struct hf_result_stores stores = {0};
    struct hf_flink_files_reader reader;
    struct hf_evidence e;
    const char *result = NULL;

    if (file == NULL || !hf_observation_storage_of(file, job->cluster_id, storage, sizeof storage))
        return NULL;
    hf_evidence_init(&e);
    hf_flink_files_init(&reader, places, NULL);
    reader.only_job = job->job;
    reader.reads_dirty_results = job->checks_dirty_results;
    if (job->stores != NULL)
        stores = *job->stores;
    hf_result_stores_complete(&stores, job->configurations, job->cluster_id, storage);
    if (hf_evidence_set_cluster(&e, &cluster) == HF_OK)
        hf_flink_files_add_results(&reader, &stores, &e);
    if (!job->is_led) /* so that no result counts as still being written */
        hf_evidence_looked(&e, HF_EV_DOMAIN_LEADERS);
    if (hf_result_store_ignores(job->configurations, job->cluster_id, storage, false,
                                stores.of[0].directory))
        hf_error_set(doubt, HF_UNAVAILABLE, HF_RESULTS_IGNORED_TEXT, HF_JOB_RESULTS_OPTION,
                     "cluster", job->cluster_id, storage);
    hf_job_result_check_read(&e, doubt);
    if (job->checks_dirty_results)
        (void)hf_evidence_check_dirty_results(&e, doubt);
    if (e.count_result > 0 && add_file(&e, places, job->job, job->graph) &&
        add_file(&e, places, job->job, job->checkpoint))
        result = hf_job_result_of_evidence(&e, job->job, job->is_led);
    hf_evidence_free(&e);
    return result;
}
