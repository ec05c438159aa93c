#include "maintenance/inventory/final_savepoint.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "gc/newest.h"
#include "gc/paths.h"
#include "maintenance/inventory/run_times.h"

#include <strings.h>

struct check {
    const struct hf_final_savepoint_query *query;
    const struct hf_selection *selection;
    /* The newest candidate, restorable or not; or NULL. */
    const json_t *newest;
};

static bool has_text(const json_t *object, const char *key, const char *text)
{
    return strcmp(hf_json_text(object, key), text) == 0;
}

static bool is_savepoint(const json_t *candidate)
{
    return json_is_true(json_object_get(candidate, "savepoint"));
}

static bool is_start(const struct check *c, const json_t *candidate)
{
    return has_text(candidate, "origin", "start") ||
           hf_is_same_directory(hf_json_text(candidate, "path"),
                                hf_json_text(c->query->job->run, "restored_from"));
}

static json_int_t last_checkpoint_id(const json_t *run)
{
    return hf_json_int(json_object_get(run, "last_checkpoint"), "id");
}

/* Whether the JobManager of an observed job has listed `path` as the savepoint of a stop. */
static bool is_observed_stop(const json_t *observed, const char *path)
{
    const json_t *from = json_object_get(json_object_get(observed, "restore"), "from");

    return path[0] != '\0' && has_text(from, "type", "SYNC_SAVEPOINT") &&
           hf_is_same_directory(path, hf_json_text(from, "path"));
}

/* Whether the newest candidate is the savepoint with which the run was stopped. `run` may be NULL. */
static bool is_final(const struct check *c, const json_t *run)
{
    const json_t *stops_job = json_object_get(c->newest, "stops_job");
    const char *path = hf_json_text(c->newest, "path");
    const json_int_t id = hf_json_int(c->newest, "id");

    if (is_observed_stop(c->query->job->observed, path))
        return true;
    if (!is_savepoint(c->newest) || (id != 0 && id <= last_checkpoint_id(run)))
        return false;
    /* The plugin reports the job's latest savepoint with the job's result. */
    if (has_text(run, "ha", "holdfast") && has_text(run, "status", "finished") &&
        hf_is_same_directory(path, hf_json_text(json_object_get(run, "last_savepoint"), "path")))
        return true;
    if (stops_job != NULL)
        return json_is_true(stops_job);
    /* Up to Flink 1.15, `_metadata` does not record the kind of a savepoint. */
    return is_start(c, c->newest) || hf_is_within_directory(path, c->query->folder) ||
           hf_candidate_time(c->newest) + HF_NEWEST_TOLERANCE_MS > hf_json_int(run, "ended_at");
}

/* A directory with only checkpoints or a mirror was named for those. */
static bool names_savepoint_directory(const struct hf_final_savepoint_query *q)
{
    const struct hf_storage_index *index = &q->inventory->index;
    json_t *const others[] = {index->jobs, index->series};
    const char *key;
    const char *uri;
    json_t *parents;
    json_t *value;

    json_object_foreach(index->savepoints, key, parents)
    {
        json_object_foreach(parents, uri, value)
        {
            if (hf_is_within_directory(uri, q->folder))
                return true;
        }
    }
    for (size_t i = 0; i < HF_COUNT_OF(others); i++) {
        json_object_foreach(others[i], uri, value)
        {
            if (hf_is_within_directory(uri, q->folder))
                return false;
        }
    }
    return q->inventory->has_directory;
}

static bool is_kept(const struct check *c, const json_t *candidate, json_int_t min_id)
{
    char metadata[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    if (hf_json_text(candidate, "path")[0] == '\0' || is_savepoint(candidate) ||
        is_start(c, candidate) || hf_json_int(candidate, "id") < min_id)
        return false;
    return json_object_get(candidate, "trash") != NULL ||
           (!has_text(candidate, "origin", "copy") &&
            hf_gc_path_in(metadata, NULL, hf_json_text(candidate, "path"), "_metadata") == HF_OK &&
            hf_files_by_uri_look(c->query->inventory->places, metadata, &entry, NULL) !=
                HF_NOT_FOUND);
}

static bool is_any_kept(const struct check *c, const json_t *candidates, json_int_t min_id)
{
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        if (is_kept(c, json_array_get(candidates, i), min_id))
            return true;
    }
    return false;
}

/* Whether Flink has left a checkpoint of the run with at least this ID. The selection has no candidate
 * that is older than the chosen one. */
static bool keeps_checkpoint(const struct check *c, json_int_t min_id)
{
    const char *directory = c->query->advice->directory;
    json_auto_t *listed = json_array();
    struct hf_error ignored;

    if (is_kept(c, c->selection->chosen, min_id) || is_any_kept(c, c->selection->skipped, min_id))
        return true;
    return directory[0] != '\0' &&
           hf_checkpoints_list(c->query->inventory->places, directory, "chk-", listed, &ignored,
                               &ignored) == HF_OK &&
           is_any_kept(c, listed, min_id);
}

static bool knows_savepoint_directory(const struct hf_final_savepoint_query *q)
{
    return hf_text_or(q->job->savepoint_directory, NULL) != NULL ||
           hf_json_text(q->job->run, "savepoint_dir")[0] != '\0' ||
           json_array_size(q->job->history.savepoint_directories) > 0 ||
           json_object_size(q->inventory->savepoint_directories) > 0;
}

/* The IDs after the newest candidate, and how many of them have a directory. */
struct gap {
    uint64_t after;
    uint64_t last;
    /* An older directory is of an earlier run. */
    uint64_t since_ms;
    uint64_t directories;
};

static enum hf_status count_directory(void *arg, const struct hf_gc_entry *entry)
{
    struct gap *gap = arg;
    uint64_t id;

    if (hf_gc_chk_parse(HF_BYTES_OF_STRING(entry->path), &id) && id > gap->after &&
        id <= gap->last &&
        (entry->modified_ms == 0 || entry->modified_ms + HF_NEWEST_TOLERANCE_MS >= gap->since_ms))
        gap->directories++;
    return HF_OK;
}

/* A checkpoint that was in progress at a crash leaves its directory. A savepoint creates none. */
static bool has_unexplained_id(const struct check *c)
{
    const struct hf_final_savepoint_query *q = c->query;
    struct gap gap = {(uint64_t)hf_json_int(c->newest, "id"), q->job->issued_id,
                      (uint64_t)hf_candidate_time(c->newest), 0};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;

    if (gap.after == 0 || gap.last <= gap.after)
        return false;
    return q->advice->directory[0] == '\0' ||
           hf_files_by_uri_find(q->inventory->places, q->advice->directory, &files, path,
                                &ignored) != HF_OK ||
           files->ops->list(files, path, false, count_directory, &gap, &ignored) != HF_OK ||
           gap.directories < gap.last - gap.after;
}

/* The HA metadata still has the job. Flink deletes the checkpoints before the job graph. */
static const char *evidence_of_unfinished(const struct check *c)
{
    const struct hf_inventory_job *job = c->query->job;
    const json_t *last = json_array_get(job->history.recorded, 0);
    const json_int_t next_id = (json_int_t)job->history.next_id;
    const bool is_mirrored = has_text(c->selection->chosen, "origin", "copy") &&
                             hf_json_int(c->selection->chosen, "id") <= hf_json_int(last, "id");

    /* A savepoint takes an ID from the checkpoint counter. */
    if ((job->is_end_unseen || (job->may_run && !job->has_failsafe_records)) &&
        next_id != hf_json_int(c->newest, "id") + 1)
        return job->may_run ? "its JobManager is not connected to the daemon"
                            : "its JobManager ended while the daemon was down";
    if ((last_checkpoint_id(job->run) != 0 || (last != NULL && !is_savepoint(last))) &&
        !is_mirrored && c->selection->chosen != NULL && !is_kept(c, last, 0) &&
        !keeps_checkpoint(c, 0))
        return "all its checkpoints were deleted";
    if (!knows_savepoint_directory(c->query) && has_unexplained_id(c))
        return "it has issued a checkpoint ID after its last checkpoint";
    return NULL;
}

/* Nothing shows how the run has ended. */
static const char *evidence_of_unknown(const struct check *c)
{
    const struct hf_final_savepoint_query *q = c->query;
    const json_t *run = q->job->run;
    const json_int_t last_id = last_checkpoint_id(run);

    /* The plugin would have stored a result, and the operator lists its savepoints. */
    if ((has_text(run, "ha", "holdfast") && last_id == 0) ||
        (run == NULL && q->job->resource != NULL) || keeps_checkpoint(c, last_id) ||
        (run == NULL && c->newest == NULL &&
         hf_run_times_of(q->inventory->places, q->advice->directory).is_unused))
        return NULL;
    return "its end was not recorded, and it has left no last checkpoint";
}

const char *hf_final_savepoint_evidence(const struct hf_final_savepoint_query *q)
{
    const struct hf_inventory_job *job = q->job;
    const struct hf_selection *s = &q->advice->selection;
    const struct check c = {
        q, s, json_array_size(s->skipped) > 0 ? json_array_get(s->skipped, 0) : s->chosen};
    const bool is_unfinished =
        job->is_unfinished || (job->result == NULL && has_text(job->run, "status", "suspended"));

    if (job->history.runs || (!is_start(&c, c.newest) && is_final(&c, job->run)))
        return NULL;
    if (!is_unfinished && (has_text(job->run, "status", "finished") ||
                           strcmp(hf_text_or(job->result, ""), "finished") == 0 ||
                           (!hf_run_record_has_ended(job->run) &&
                            strcasecmp(hf_text_or(job->state, ""), "finished") == 0)))
        return "it has finished";
    if (has_text(q->earlier_run, "status", "finished") && !is_final(&c, q->earlier_run))
        return "an earlier run with its job ID has finished";
    if (names_savepoint_directory(q))
        return NULL;
    if (job->has_unclear_end)
        return "it may have ended during an outage, according to a result on the storage";
    if (job->unchecked_end != NULL)
        return job->unchecked_end;
    /* The plugin sees savepoints only after the job's first commit, which includes a restore. */
    if (json_is_true(json_object_get(job->run, "has_triggered")) &&
        json_is_true(json_object_get(job->run, "started_empty")) &&
        last_checkpoint_id(job->run) == 0 &&
        !(is_savepoint(c.newest) &&
          hf_candidate_time(c.newest) >= hf_json_int(job->run, "started_at")))
        return "it has begun a checkpoint or savepoint, and recorded none";
    if (job->is_cancelled || (!is_unfinished && hf_run_record_has_ended(job->run)))
        return NULL;
    return is_unfinished ? evidence_of_unfinished(&c) : evidence_of_unknown(&c);
}
