#include "maintenance/inventory/run_records.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "gc/newest.h"

#include <stdio.h>
#include <string.h>

static void add_to(json_t **lists, const char *key, json_t *record)
{
    if (key[0] == '\0')
        return;
    if (*lists == NULL)
        *lists = json_object();
    if (json_object_get(*lists, key) == NULL)
        json_object_set_new(*lists, key, json_array());
    json_array_append(json_object_get(*lists, key), record);
}

void hf_run_records_add(struct hf_run_records *records, json_t *record)
{
    if (records->all == NULL)
        records->all = json_array();
    json_array_append(records->all, record);
    add_to(&records->by_job, hf_json_text(record, "job_id"), record);
    add_to(&records->by_previous, hf_json_text(record, "previous_job_id"), record);
}

enum hf_status hf_run_records_load(struct hf_run_records *records, const struct hf_daemon_api *api,
                                   const char *namespace_, struct hf_error *err)
{
    json_auto_t *all = NULL;
    json_t *record;
    size_t i;

    hf_run_records_release(records);
    enum hf_status status = hf_daemon_get_list(api, "runs", namespace_, &all, err);
    json_array_foreach(all, i, record) hf_run_records_add(records, record);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_hidden_runs_get(const struct hf_daemon_api *api, const char *job,
                                  const char *directory, json_t **out, struct hf_error *err)
{
    char path[HF_DAEMON_PATH_MAX];

    *out = NULL;
    snprintf(path, sizeof path, "/v1/runs/hidden?job=%.32s%s", job,
             directory != NULL ? "&directory=" : "");
    if (directory != NULL && !hf_percent_encode(path, sizeof path, directory, HF_UNRESERVED))
        return hf_error_set(err, HF_INVALID, "%.300s: the path is too long", directory);
    enum hf_status status = api->get(api->arg, path, out, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

void hf_run_records_release(struct hf_run_records *records)
{
    json_decref(records->all);
    json_decref(records->by_job);
    json_decref(records->by_previous);
    *records = (struct hf_run_records){0};
}

const char *hf_run_record_cluster(const json_t *record, char out[HF_RUN_CLUSTER_SIZE])
{
    snprintf(out, HF_RUN_CLUSTER_SIZE, "%s/%s", hf_json_text(record, "namespace"),
             hf_json_text(record, "cluster"));
    return out;
}

static bool is_in_default(const char *qualified, const char *id)
{
    static const char prefix[] = "default/";

    return strncmp(qualified, prefix, sizeof prefix - 1) == 0 &&
           strcmp(qualified + sizeof prefix - 1, id) == 0;
}

bool hf_is_same_cluster(const char *a, const char *b)
{
    return strcmp(a, b) == 0 || is_in_default(a, b) || is_in_default(b, a);
}

const json_t *hf_run_record_of(const struct hf_run_records *records, const char *cluster,
                               const char *job, const json_t *after)
{
    char own[HF_RUN_CLUSTER_SIZE];
    char first[HF_RUN_CLUSTER_SIZE];
    const json_t *found = NULL;
    const json_t *record;
    size_t i;

    json_array_foreach(json_object_get(records->by_job, job), i, record)
    {
        hf_run_record_cluster(record, own);
        if (i == 0)
            memcpy(first, own, sizeof own);
        if (cluster == NULL && strcmp(own, first) != 0)
            return NULL;
        if (cluster != NULL && !hf_is_same_cluster(own, cluster))
            continue;
        found = found == NULL && after == NULL ? record : found;
        after = record == after ? NULL : after;
    }
    return found;
}

static json_int_t last_time(const json_t *record, const char *key)
{
    return hf_json_int(json_object_get(record, key), "time");
}

/* Many clusters have the job ID of all zeros. */
static bool is_child(const json_t *child, const json_t *parent)
{
    const char *job = hf_json_text(parent, "job_id");

    return strcmp(hf_json_text(child, "job_id"), job) != 0 &&
           (job[strspn(job, "0")] != '\0' ||
            json_equal(json_object_get(child, "cluster"), json_object_get(parent, "cluster")));
}

const json_t *hf_run_record_successor(const struct hf_run_records *records, const json_t *record)
{
    const bool is_running = strcmp(hf_json_text(record, "status"), "running") == 0;
    const json_t *renamed = NULL;
    const json_t *child;
    size_t i;

    json_array_foreach(json_object_get(records->by_previous, hf_json_text(record, "job_id")), i,
                       child)
    {
        const json_int_t started_ms = hf_json_int(child, "started_at");
        const bool has_state = json_is_object(json_object_get(child, "last_checkpoint")) ||
                               json_is_object(json_object_get(child, "last_savepoint")) ||
                               !hf_run_record_has_ended(child);
        if (!has_state || !is_child(child, record) ||
            started_ms < hf_json_int(record, "started_at"))
            continue;
        if (strcmp(hf_json_text(child, "name"), hf_json_text(record, "name")) == 0)
            return child;
        /* A job with another name that ran beside its parent is a trial or a fork. */
        if (renamed == NULL && !is_running &&
            started_ms + HF_NEWEST_SAME_TIME_MS >= last_time(record, "last_checkpoint"))
            renamed = child;
    }
    return renamed;
}

bool hf_run_record_has_ended(const json_t *record)
{
    const char *status = hf_json_text(record, "status");

    return strcmp(status, "finished") == 0 || strcmp(status, "canceled") == 0 ||
           strcmp(status, "failed") == 0;
}

uint64_t hf_run_record_last_ms(const json_t *run)
{
    const json_int_t times[] = {hf_json_int(run, "started_at"), hf_json_int(run, "ended_at"),
                                hf_json_int(json_object_get(run, "last_checkpoint"), "time")};
    json_int_t latest = 0;

    for (size_t i = 0; i < HF_COUNT_OF(times); i++)
        latest = times[i] > latest ? times[i] : latest;
    return (uint64_t)latest;
}
