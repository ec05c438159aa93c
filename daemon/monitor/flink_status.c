/* Reads the answers of a JobManager's REST interface (Flink's documentation, "REST API"). They
 * come over the network from software of many versions, so a missing field reads as 0 or "",
 * numbers and lists are bounded, and only the fields that make an answer recognisable are
 * required. */
#include "daemon/monitor/flink_status.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/quantity.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Flink's defaults of web.checkpoints.history and web.refresh-interval. */
enum { HISTORY_DEFAULT = 10, STALE_MS_DEFAULT = 3000, STALE_MS_MAX = 10 * 60 * 1000 };

/* Greatest number that is taken: sums of a few of them cannot overflow. */
#define NUMBER_MAX ((json_int_t)1 << 53)

static json_t *json_parse(struct hf_bytes body)
{
    return json_loadb((const char *)body.data, body.size, 0, NULL);
}

/* A number; 0: it is missing, negative (Flink's -1 for "not yet") or above NUMBER_MAX
 * (Long.MAX_VALUE, Flink's interval for "never"). */
static uint64_t number_of(const json_t *object, const char *key)
{
    json_int_t number = json_integer_value(json_object_get(object, key));

    return number > 0 && number <= NUMBER_MAX ? (uint64_t)number : 0;
}

/* HF_FOREIGN: something else than a JobManager answers at this address. */
static enum hf_status error_foreign(struct hf_error *err, const char *what)
{
    return hf_error_set(err, HF_FOREIGN, "the response is not a JobManager's description of its %s",
                        what);
}

/* ---------------------------------------------------------------------------- jobs */

enum hf_status hf_flink_jobs_parse(struct hf_bytes body, struct hf_flink_jobs *out,
                                   struct hf_error *err)
{
    json_auto_t *answer = json_parse(body);
    const json_t *jobs = json_object_get(answer, "jobs");
    size_t size = json_array_size(jobs);
    const json_t *job;
    size_t i;

    memset(out, 0, sizeof *out);
    if (!json_is_array(jobs))
        return error_foreign(err, "jobs");
    size_t room = size < HF_OBSERVED_JOBS_MAX ? size : HF_OBSERVED_JOBS_MAX;
    out->jobs = hf_calloc(room + 1, sizeof *out->jobs);
    if (out->jobs == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for a list of jobs");
    json_array_foreach(jobs, i, job)
    {
        struct hf_flink_job *row = &out->jobs[out->count];
        if (out->count == room || !hf_job_id_is_valid(hf_json_text(job, "jid"))) {
            out->more++;
            continue;
        }
        snprintf(row->id, sizeof row->id, "%s", hf_json_text(job, "jid"));
        hf_text_copy(row->name, sizeof row->name, hf_json_text(job, "name"));
        hf_text_copy(row->state, sizeof row->state, hf_json_text(job, "state"));
        row->started_ms = number_of(job, "start-time");
        row->ended_ms = number_of(job, "end-time");
        out->count++;
    }
    return HF_OK;
}

void hf_flink_jobs_release(struct hf_flink_jobs *jobs)
{
    hf_free(jobs->jobs);
    memset(jobs, 0, sizeof *jobs);
}

/* -------------------------------------------------------------------- checkpoints */

/* Path of a checkpoint. Flink writes "<checkpoint-not-externally-addressable>" for one that has
 * none. */
static struct hf_bytes path_of(const json_t *entry)
{
    const char *path = hf_json_text(entry, "external_path");

    return path[0] == '<' ? (struct hf_bytes){NULL, 0} : HF_BYTES_OF_STRING(path);
}

/* One checkpoint of the history or of `latest`. The texts stay in the JSON. False: a status that
 * is not known, or no id. */
static bool entry_parse(const json_t *entry, struct hf_observed_checkpoint *out)
{
    const char *status = hf_json_text(entry, "status");
    uint64_t took = number_of(entry, "end_to_end_duration");

    memset(out, 0, sizeof *out);
    out->id = number_of(entry, "id");
    if (strcmp(status, "COMPLETED") == 0)
        out->outcome = HF_OBSERVED_COMPLETED;
    else if (strcmp(status, "FAILED") == 0)
        out->outcome = HF_OBSERVED_FAILED;
    else if (strcmp(status, "IN_PROGRESS") == 0)
        out->outcome = HF_OBSERVED_UNDER_WAY;
    else
        return false;
    out->is_savepoint = json_is_true(json_object_get(entry, "is_savepoint"));
    out->is_discarded = json_is_true(json_object_get(entry, "discarded"));
    out->started_ms = number_of(entry, "trigger_timestamp");
    if (out->outcome != HF_OBSERVED_UNDER_WAY)
        out->completed_ms = out->started_ms + took;
    out->size = number_of(entry, "state_size");
    out->written = number_of(entry, "checkpointed_size");
    hf_text_copy(out->type, sizeof out->type, hf_json_text(entry, "checkpoint_type"));
    out->path = path_of(entry);
    return out->id > 0;
}

/* Failures since the last completed checkpoint. Flink lists the newest first. */
static uint64_t failures_of(const struct hf_flink_checkpoints *checkpoints)
{
    uint64_t count = 0;

    for (size_t i = 0; i < checkpoints->count; i++) {
        if (checkpoints->entries[i].outcome == HF_OBSERVED_COMPLETED)
            break;
        count += checkpoints->entries[i].outcome == HF_OBSERVED_FAILED;
    }
    return count;
}

/* The latest checkpoint and savepoint, which the history may have dropped, and what the job was
 * restored from. */
static void latest_parse(const json_t *latest, struct hf_flink_checkpoints *out)
{
    static const char *const kinds[] = {"completed", "savepoint"};
    const json_t *restored = json_object_get(latest, "restored");

    for (size_t i = 0; i < HF_COUNT_OF(kinds); i++)
        out->count +=
            entry_parse(json_object_get(latest, kinds[i]), &out->entries[out->count]) ? 1 : 0;
    out->restored_id = number_of(restored, "id");
    out->restored_savepoint = json_is_true(json_object_get(restored, "is_savepoint"));
    out->restored_path = path_of(restored);
}

enum hf_status hf_flink_checkpoints_parse(struct hf_bytes body, struct hf_flink_checkpoints *out,
                                          struct hf_error *err)
{
    json_auto_t *answer = json_parse(body);
    const json_t *counts = json_object_get(answer, "counts");
    const json_t *history = json_object_get(answer, "history");
    const json_t *entry;
    size_t i;

    memset(out, 0, sizeof *out);
    if (!json_is_object(counts) || !json_is_integer(json_object_get(counts, "completed")) ||
        !json_is_array(history))
        return error_foreign(err, "checkpoints");
    out->history = json_array_size(history);
    size_t room = out->history < HF_OBSERVED_ENTRIES_MAX ? out->history : HF_OBSERVED_ENTRIES_MAX;
    out->entries = hf_calloc(room + 2, sizeof *out->entries);
    if (out->entries == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for observed checkpoints");
    out->owner = json_incref(answer);
    out->completed = number_of(counts, "completed");
    out->failed = number_of(counts, "failed");
    json_array_foreach(history, i, entry)
    {
        if (out->count < room)
            out->count += entry_parse(entry, &out->entries[out->count]) ? 1 : 0;
    }
    out->shown = out->count;
    out->failures_in_a_row = failures_of(out);
    latest_parse(json_object_get(answer, "latest"), out);
    return HF_OK;
}

void hf_flink_checkpoints_release(struct hf_flink_checkpoints *checkpoints)
{
    hf_free(checkpoints->entries);
    json_decref(checkpoints->owner);
    memset(checkpoints, 0, sizeof *checkpoints);
}

uint64_t hf_flink_checkpoints_spacing(const struct hf_flink_checkpoints *checkpoints)
{
    uint64_t oldest = UINT64_MAX;
    uint64_t newest = 0;
    uint64_t count = 0;

    /* Only the history: the entries behind it can be much older. */
    for (size_t i = 0; i < checkpoints->shown; i++) {
        const struct hf_observed_checkpoint *c = &checkpoints->entries[i];
        if (c->outcome != HF_OBSERVED_COMPLETED)
            continue;
        if (c->completed_ms < oldest)
            oldest = c->completed_ms;
        if (c->completed_ms > newest)
            newest = c->completed_ms;
        count++;
    }
    if (count < 2)
        return 0;
    return newest > oldest ? (newest - oldest + count - 2) / (count - 1) : 1;
}

const struct hf_observed_checkpoint *hf_flink_checkpoints_newest(
    const struct hf_flink_checkpoints *checkpoints)
{
    const struct hf_observed_checkpoint *newest = NULL;

    for (size_t i = 0; i < checkpoints->count; i++) {
        const struct hf_observed_checkpoint *c = &checkpoints->entries[i];
        if (c->outcome == HF_OBSERVED_COMPLETED && (newest == NULL || c->id > newest->id))
            newest = c;
    }
    return newest;
}

/* ------------------------------------------------------------------------ settings */

bool hf_flink_checkpoint_config_parse(struct hf_bytes body, struct hf_flink_checkpoint_config *out)
{
    json_auto_t *answer = json_parse(body);
    const json_t *kept = json_object_get(answer, "externalization");

    if (!json_is_object(kept))
        return false;
    out->interval_ms = number_of(answer, "interval");
    out->retains_failed = json_is_true(json_object_get(kept, "enabled"));
    out->retains =
        out->retains_failed && !json_is_true(json_object_get(kept, "delete_on_cancellation"));
    return true;
}

bool hf_flink_restarts_parse(struct hf_bytes body, uint64_t *out)
{
    json_auto_t *answer = json_parse(body);
    const char *value = json_string_value(json_object_get(json_array_get(answer, 0), "value"));
    bool valid = value != NULL && value[0] >= '0' && value[0] <= '9';

    if (valid)
        *out = strtoull(value, NULL, 10);
    return valid;
}

bool hf_flink_version_parse(struct hf_bytes body, char out[64])
{
    json_auto_t *answer = json_parse(body);
    const char *version = json_string_value(json_object_get(answer, "flink-version"));

    if (version != NULL)
        hf_text_copy(out, 64, version);
    return version != NULL;
}

/* A duration as Flink writes it: "3 s", "3000", "1min". A form that is not known counts as the
 * default, and a long one is cut to STALE_MS_MAX. */
static uint64_t duration_of(const char *text)
{
    uint64_t ms = STALE_MS_DEFAULT;

    hf_time_parse(text, 1, &ms);
    return ms < STALE_MS_MAX ? ms : STALE_MS_MAX;
}

/* How many checkpoints an answer shows. With a history of 0 that is the latest one. A value that is
 * no number counts as the default: too small a guess costs requests, too great a one costs
 * checkpoints that are never seen. */
static uint64_t history_of(const char *text)
{
    char *end;
    uint64_t number = strtoull(text, &end, 10);

    if (text[0] < '0' || text[0] > '9' || *end != '\0')
        return HISTORY_DEFAULT;
    if (number == 0)
        return 1;
    return number < HF_OBSERVED_ENTRIES_MAX ? number : HF_OBSERVED_ENTRIES_MAX;
}

enum { UID_SIZE = 36 };

/* The reference is a list of maps, in a syntax that depends on the Flink version. */
static uint64_t owner_of(const char *reference)
{
    const char *uid = reference;

    if (strstr(reference, "FlinkDeployment") == NULL)
        return 0;
    for (size_t size; *uid != '\0'; uid += size > 0 ? size : 1) {
        size = strspn(uid, "0123456789abcdef-");
        if (size == UID_SIZE)
            break;
    }
    return hf_text_hash(HF_TEXT_HASH, uid, strnlen(uid, UID_SIZE));
}

bool hf_flink_rest_config_parse(struct hf_bytes body, struct hf_flink_rest_config *out)
{
    json_auto_t *answer = json_parse(body);
    const char *refresh = NULL;
    const char *cache = NULL;
    const json_t *row;
    size_t i;

    out->history = HISTORY_DEFAULT;
    out->owner = 0;
    json_array_foreach(answer, i, row)
    {
        const char *key = hf_json_text(row, "key");
        const char *value = hf_json_text(row, "value");
        if (strcmp(key, "web.refresh-interval") == 0)
            refresh = value;
        else if (strcmp(key, "rest.cache.checkpoint-statistics.timeout") == 0)
            cache = value;
        else if (strcmp(key, "web.checkpoints.history") == 0)
            out->history = history_of(value);
        else if (strcmp(key, "kubernetes.jobmanager.owner.reference") == 0)
            out->owner = owner_of(value);
    }
    /* Without rest.cache.checkpoint-statistics.timeout, Flink uses the value of
     * web.refresh-interval. */
    out->stale_ms = cache != NULL     ? duration_of(cache)
                    : refresh != NULL ? duration_of(refresh)
                                      : STALE_MS_DEFAULT;
    return json_is_array(answer);
}
