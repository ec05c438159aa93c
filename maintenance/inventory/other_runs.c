#include "maintenance/inventory/other_runs.h"

#include "backends/common/json_buf.h"

#include <string.h>

/* An import or a repair also leads the cluster for a moment, but runs no job. */
static bool starts_job_manager(const json_t *event)
{
    return strcmp(hf_json_text(event, "type"), "leader-elected") == 0 &&
           strncmp(hf_json_text(event, "holder"), "holdfast ", 9) != 0;
}

static bool resumes_run(const json_t *event, const struct hf_job_history *history)
{
    const json_t *recorded;
    size_t i;

    if (strcmp(hf_json_text(event, "type"), "job-resumed") != 0 ||
        strcmp(hf_json_text(event, "job"), history->job) != 0)
        return false;
    json_array_foreach(history->recorded, i, recorded)
    {
        if (hf_json_int(event, "checkpoint") == hf_json_int(recorded, "id"))
            return true;
    }
    return strcmp(hf_json_text(event, "source"), "unknown") == 0;
}

/* A checkpoint after the newest recorded one is another run's if its JobManager did not resume this
 * run. One before it is another run's if it has a higher ID and an earlier JobManager wrote it. */
bool hf_is_of_other_run(const json_t *events, const struct hf_job_history *history,
                        const json_t *found)
{
    const json_t *newest = json_array_get(history->recorded, 0);
    const json_int_t newest_ms = hf_json_int(newest, "completed_ms");
    const json_int_t found_ms = hf_json_int(found, "written_ms");
    const bool is_later = found_ms > newest_ms;
    bool is_other = false;
    const json_t *event;
    size_t i;

    if (newest_ms == 0 || (!is_later && hf_json_int(found, "id") < hf_json_int(newest, "id")))
        return false;
    json_array_foreach(events, i, event)
    {
        const json_int_t time_ms = hf_json_int(event, "time_ms");
        if ((time_ms > newest_ms) == (time_ms > found_ms))
            continue;
        if (starts_job_manager(event))
            is_other = true;
        else if (is_later && resumes_run(event, history))
            is_other = false;
    }
    return is_other;
}
