#include "maintenance/inventory/other_runs.h"

#include "backends/common/json_buf.h"

#include <string.h>

/* A history that has dropped nothing is complete for this time, even if it is empty. */
enum { RECENT_MS = 24 * 60 * 60 * 1000 };
/* The first election follows the registration of a cluster within this time. */
enum { FIRST_ELECTION_MS = 60 * 1000 };

/* An import or a repair also leads the cluster for a moment, but runs no job. */
static bool starts_job_manager(const json_t *event)
{
    return strcmp(hf_json_text(event, "type"), "leader-elected") == 0 &&
           strncmp(hf_json_text(event, "holder"), "holdfast ", 9) != 0;
}

static bool resumes_job(const json_t *event, const char *job)
{
    return strcmp(hf_json_text(event, "type"), "job-resumed") == 0 &&
           strcmp(hf_json_text(event, "job"), job) == 0;
}

static bool resumes_run(const json_t *event, const struct hf_job_history *history)
{
    const json_t *recorded;
    size_t i;

    if (!resumes_job(event, history->job))
        return false;
    json_array_foreach(history->recorded, i, recorded)
    {
        if (hf_json_int(event, "checkpoint") == hf_json_int(recorded, "id"))
            return true;
    }
    return strcmp(hf_json_text(event, "source"), "unknown") == 0;
}

/* Whether no election after this time is missing. Only the oldest leadership events are dropped, but
 * their count starts again once all have expired. */
static bool is_complete_since(const json_t *response, json_int_t since_ms, uint64_t now_ms)
{
    const json_t *events = json_object_get(response, "events");
    const json_t *event;
    size_t i;

    json_array_foreach(events, i, event)
    {
        if (strncmp(hf_json_text(event, "type"), "leader-", 7) == 0 &&
            hf_json_int(event, "time_ms") <= since_ms)
            return true;
    }
    return events != NULL && hf_json_int(response, "dropped") == 0 &&
           since_ms + RECENT_MS > (json_int_t)now_ms;
}

bool hf_history_lacks_end(const json_t *response)
{
    const json_t *events = json_object_get(response, "events");

    for (size_t i = json_array_size(events); i-- > 0;) {
        const json_t *event = json_array_get(events, i);
        const char *reason = hf_json_text(event, "reason");
        if (strncmp(hf_json_text(event, "type"), "leader-", 7) == 0)
            return json_is_null(json_object_get(event, "last_seen_ms")) &&
                   strcmp(reason, "manual") != 0 && strcmp(reason, "closed") != 0 &&
                   strcmp(reason, "released") != 0;
    }
    return false;
}

bool hf_history_is_complete(const json_t *response, const json_t *cluster)
{
    const json_t *first = json_array_get(json_object_get(response, "events"), 0);

    return first != NULL && hf_json_int(response, "dropped") == 0 &&
           hf_json_int(first, "time_ms") <=
               hf_json_int(cluster, "registered_ms") + FIRST_ELECTION_MS;
}

/* The events of jobs have their own limit, so an election can outlast them. */
static bool has_job_events_since(const json_t *response, json_int_t since_ms)
{
    const json_t *event;
    size_t i;

    json_array_foreach(json_object_get(response, "events"), i, event)
    {
        if (hf_json_text(event, "job")[0] != '\0' && hf_json_int(event, "time_ms") <= since_ms)
            return true;
    }
    return hf_json_int(response, "dropped") == 0;
}

/* Nothing dates a run without a checkpoint. It is the only run if each JobManager after the first has
 * resumed the job. */
static bool is_of_only_run(const json_t *response, const char *job, json_int_t found_ms)
{
    bool has_started = false;
    bool awaits_job = false;
    const json_t *event;
    size_t i;

    json_array_foreach(json_object_get(response, "events"), i, event)
    {
        if (resumes_job(event, job))
            awaits_job = false;
        if (!starts_job_manager(event))
            continue;
        if (awaits_job || (!has_started && hf_json_int(event, "time_ms") > found_ms))
            return false;
        awaits_job = has_started;
        has_started = true;
    }
    return has_started && !awaits_job;
}

/* A checkpoint before the recorded ones is this run's if one JobManager wrote it and the next of them.
 * It is no predecessor of theirs if the job has since resumed from a lower ID. */
static enum hf_run run_of_older(const json_t *response, const struct hf_job_history *history,
                                const json_t *found, uint64_t now_ms)
{
    const json_int_t found_ms = hf_json_int(found, "written_ms");
    enum hf_run run = is_complete_since(response, found_ms, now_ms) ? HF_RUN_OWN : HF_RUN_ASSUMED;
    json_int_t next_ms = 0;
    const json_t *each;
    size_t i;

    json_array_foreach(history->recorded, i, each)
    {
        if (hf_json_int(each, "id") > hf_json_int(found, "id"))
            next_ms = hf_json_int(each, "completed_ms");
    }
    json_array_foreach(json_object_get(response, "events"), i, each)
    {
        const json_int_t time_ms = hf_json_int(each, "time_ms");
        if (time_ms <= found_ms || time_ms > next_ms)
            continue;
        if (resumes_job(each, history->job) &&
            strcmp(hf_json_text(each, "source"), "unknown") != 0 &&
            hf_json_int(each, "checkpoint") < hf_json_int(found, "id"))
            return HF_RUN_UNKNOWN;
        if (starts_job_manager(each))
            run = HF_RUN_ASSUMED;
    }
    return run;
}

/* A checkpoint after the newest recorded one is another run's if its JobManager did not resume this
 * run. One before it is another run's if it has a higher ID and an earlier JobManager wrote it. */
enum hf_run hf_run_of(const json_t *response, const json_t *cluster,
                      const struct hf_job_history *history, const json_t *found, uint64_t now_ms)
{
    const json_t *newest = json_array_get(history->recorded, 0);
    const json_int_t newest_ms = hf_json_int(newest, "completed_ms");
    const json_int_t found_ms = hf_json_int(found, "written_ms");
    const bool is_later = found_ms > newest_ms;
    const json_t *event;
    size_t i;

    if (newest_ms == 0)
        return hf_history_is_complete(response, cluster) &&
                       is_of_only_run(response, history->job, found_ms)
                   ? HF_RUN_OWN
                   : HF_RUN_UNKNOWN;
    if (!is_later && hf_json_int(found, "id") < hf_json_int(newest, "id"))
        return run_of_older(response, history, found, now_ms);
    enum hf_run run = is_complete_since(response, is_later ? newest_ms : found_ms, now_ms)
                          ? HF_RUN_OWN
                          : HF_RUN_UNKNOWN;
    json_array_foreach(json_object_get(response, "events"), i, event)
    {
        const json_int_t time_ms = hf_json_int(event, "time_ms");
        if ((time_ms > newest_ms) == (time_ms > found_ms))
            continue;
        if (starts_job_manager(event))
            run = HF_RUN_OTHER;
        else if (is_later && run == HF_RUN_OTHER && resumes_run(event, history))
            run = HF_RUN_OWN;
    }
    return run == HF_RUN_OTHER && is_later && !has_job_events_since(response, newest_ms)
               ? HF_RUN_UNKNOWN
               : run;
}
