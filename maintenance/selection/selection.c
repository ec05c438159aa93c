/* A job's directory can contain checkpoints that its HA metadata does not list: older ones, newer
 * ones after a backup was restored, and, if the job ID is fixed, those of earlier deployments and of
 * other clusters. Neither the ID nor the time alone orders them, so a checkpoint counts as the job's
 * only if both agree with the newest recorded checkpoint. */
#include "maintenance/selection/selection.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/newest.h"
#include "loop/clock.h"
#include "maintenance/executor/original_times.h"
#include "maintenance/storage/mounts.h"
#include "maintenance/verify/lineage.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* The search for a fallback ends after this many candidates that could not be checked. */
    UNCHECKED_MAX = 10,
};

/* ------------------------------------------------------------------------------ job IDs */

static bool is_zero(const char *job)
{
    return job[0] != '\0' && job[strspn(job, "0")] == '\0';
}

bool hf_savepoint_prefix_is_unique(const char *job)
{
    return strncmp(job, "000000", 6) != 0 && strncmp(job, "ffffff", 6) != 0;
}

bool hf_job_directory_of(const char *path, const char *job, char out[HF_GC_FILES_PATH_MAX])
{
    const char *name = strrchr(path, '/');
    uint64_t id;

    return name != NULL && name - path > HF_GC_JOB_SIZE && name[-HF_GC_JOB_SIZE - 1] == '/' &&
           strncmp(name - HF_GC_JOB_SIZE, job, HF_GC_JOB_SIZE) == 0 &&
           hf_gc_chk_parse(HF_BYTES_OF_STRING(name + 1), &id) &&
           snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s", (int)(name - path), path) <
               HF_GC_FILES_PATH_MAX;
}

/* --------------------------------------------------------------------------- directories */

struct listing {
    struct hf_gc_files *files;
    const char *uri;
    const char *prefix;
    char path[HF_GC_FILES_PATH_MAX];
    json_t *found;
    size_t count;
    struct hf_original_times restored;
    struct hf_error failure;
};

static enum hf_status found_add(struct listing *l, struct hf_bytes name, uint64_t written_ms)
{
    uint64_t id = 0;
    bool is_checkpoint = hf_gc_chk_parse(name, &id);

    if (!is_checkpoint && strncmp(l->prefix, "chk-", 4) == 0)
        return HF_OK;
    if (++l->count > HF_SELECTION_FOUND_MAX)
        return hf_error_set(&l->failure, HF_LIMIT,
                            "it has more than %d checkpoints (limit HF_SELECTION_FOUND_MAX)",
                            HF_SELECTION_FOUND_MAX);
    json_t *path = json_sprintf("%.*s/%.*s", (int)hf_path_size(l->uri, 0), l->uri, (int)name.size,
                                (const char *)name.data);
    if (json_array_append_new(
            l->found, json_pack("{s:o, s:I, s:I, s:I, s:b}", "path", path, "id", (json_int_t)id,
                                "completed_ms", (json_int_t)written_ms, "written_ms",
                                (json_int_t)written_ms, "savepoint", !is_checkpoint)) != 0)
        return hf_error_set(&l->failure, HF_NO_MEMORY, "out of memory, or a name is not UTF-8");
    return HF_OK;
}

static enum hf_status on_metadata(void *arg, const struct hf_gc_entry *entry)
{
    const struct hf_bytes name = {(const uint8_t *)entry->path, strcspn(entry->path, "/")};
    struct listing *l = arg;
    char path[HF_GC_FILES_PATH_MAX];
    uint64_t written_ms = entry->modified_ms;

    if (entry->kind != HF_GC_FILE)
        return HF_OK;
    enum hf_status status =
        hf_gc_path(path, &l->failure, "%.*s/%.*s", (int)hf_path_size(l->path, 0), l->path,
                   (int)name.size, entry->path);
    if (status == HF_OK)
        status = hf_original_times_get(&l->restored, path, &written_ms, &l->failure);
    return status == HF_OK ? found_add(l, name, written_ms) : status;
}

static enum hf_status on_directory(void *arg, const struct hf_gc_entry *entry)
{
    struct listing *l = arg;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry metadata;
    struct hf_error err = {0};

    if (entry->kind == HF_GC_FILE || strncmp(entry->path, l->prefix, strlen(l->prefix)) != 0)
        return HF_OK;
    enum hf_status status = hf_gc_path(path, &err, "%s/%s/_metadata", l->path, entry->path);
    if (status == HF_OK)
        status = l->files->ops->stat(l->files, path, &metadata, &err);
    if (status == HF_OK)
        return found_add(l, HF_BYTES_OF_STRING(entry->path), metadata.modified_ms);
    if (status != HF_NOT_FOUND)
        l->failure = err;
    return HF_OK;
}

enum hf_status hf_checkpoints_list(struct hf_files_by_uri *places, const char *directory,
                                   const char *prefix, json_t *found, struct hf_error *undated,
                                   struct hf_error *err)
{
    struct listing l = {.uri = directory, .prefix = prefix, .found = found};
    enum hf_status status = hf_files_by_uri_find_to_list(places, directory, &l.files, l.path, err);

    if (status != HF_OK)
        return status;
    l.path[hf_path_size(l.path, 1)] = '\0';
    const struct hf_gc_files_ops *ops = l.files->ops;
    l.restored.notes.files = l.files;
    status = ops->list_within != NULL
                 ? ops->list_within(l.files, l.path, prefix, "_metadata", on_metadata, &l, err)
                 : ops->list(l.files, l.path, false, on_directory, &l, err);
    hf_original_times_release(&l.restored);
    if (l.restored.notes.denied.status != HF_OK)
        *undated = l.restored.notes.denied;
    if (l.failure.status != HF_OK)
        return hf_error_set(err, l.failure.status, "%s", l.failure.text);
    if (status != HF_NOT_FOUND)
        return status;
    return hf_uri_is_remote(directory) || hf_mount_of_directory(l.path) != HF_MOUNT_UNKNOWN
               ? HF_OK
               : hf_error_set(err, status,
                              "it does not exist, and its storage may not be mounted here");
}

enum hf_status hf_checkpoints_in(struct hf_files_by_uri *places, const char *directory,
                                 const char *prefix, json_t *found, struct hf_error *err)
{
    struct hf_error undated = {0};
    enum hf_status status = hf_checkpoints_list(places, directory, prefix, found, &undated, err);

    return status == HF_OK && undated.status != HF_OK && json_array_size(found) > 1
               ? hf_error_set(err, undated.status, "%s", undated.text)
               : status;
}

bool hf_checkpoints_sort(const char *job, json_t *found)
{
    const size_t count = json_array_size(found);
    hf_auto_free struct hf_dated_checkpoint *dated = hf_calloc(count + 1, sizeof *dated);
    json_auto_t *unsorted = json_copy(found);

    if (dated == NULL || json_array_size(unsorted) != count)
        return false;
    for (size_t i = 0; i < count; i++) {
        const json_t *each = json_array_get(found, i);
        dated[i] = (struct hf_dated_checkpoint){(uint64_t)hf_json_int(each, "id"),
                                                (uint64_t)hf_json_int(each, "written_ms"), i};
        if (HF_MUTANT(mirror_orders_by_id))
            dated[i].written_ms = 0;
    }
    hf_sort_newest_first(job, dated, count);
    for (size_t i = 0; i < count; i++)
        json_array_set(found, i, json_array_get(unsorted, dated[i].index));
    return true;
}

/* ---------------------------------------------------------------------------- candidates */

struct search {
    struct hf_files_by_uri *places;
    const struct hf_job_history *history;
    struct hf_verifier *verifier;
    struct hf_selection *out;
    const char *job;
    char directory[HF_GC_FILES_PATH_MAX];
    /* Newest first. "origin" is "recorded", "directory", "declared", "prefix" (a savepoint that
     * only its name links to the job), "copy" or "start". */
    json_t *candidates;
    /* The newest recorded candidate, or NULL. */
    const json_t *anchor;
    json_int_t tolerance_ms;
    /* The number of checkpoints in `directory`. */
    size_t listed;
    /* Why candidates may be missing, such as a directory that could not be listed. */
    struct hf_error unlisted;
    /* Why the file times of the listed candidates may be wrong. */
    struct hf_error undated;
};

static json_int_t id_of(const json_t *candidate)
{
    return hf_json_int(candidate, "id");
}

json_int_t hf_candidate_time(const json_t *candidate)
{
    json_int_t written_ms = hf_json_int(candidate, "written_ms");

    return written_ms != 0 ? written_ms : hf_json_int(candidate, "completed_ms");
}

static json_int_t time_of(const json_t *candidate)
{
    return hf_candidate_time(candidate);
}

static bool has_origin(const json_t *candidate, const char *origin)
{
    return strcmp(hf_json_text(candidate, "origin"), origin) == 0;
}

static void insert(const struct search *s, size_t index, json_t *candidate, const char *origin)
{
    json_t *copy = json_copy(candidate);

    json_object_set_new(copy, "origin", json_string(origin));
    json_array_insert_new(s->candidates, index, copy);
}

static bool is_same_path(const char *a, const char *b)
{
    char first[HF_GC_FILES_PATH_MAX];
    char second[HF_GC_FILES_PATH_MAX];

    return a[0] != '\0' && hf_uri_canonical(a, first, sizeof first) &&
           hf_uri_canonical(b, second, sizeof second) && strcmp(first, second) == 0;
}

static json_t *candidate_at(const struct search *s, const char *path)
{
    json_t *candidate;
    size_t i;

    json_array_foreach(s->candidates, i, candidate)
    {
        if (is_same_path(hf_json_text(candidate, "path"), path))
            return candidate;
    }
    return NULL;
}

static bool is_foreign(const struct search *s, const json_t *found)
{
    const json_t *path;
    size_t i;

    json_array_foreach(s->history->foreign, i, path)
    {
        if (is_same_path(hf_text_or(json_string_value(path), ""), hf_json_text(found, "path")))
            return true;
    }
    return false;
}

static void add_recorded(struct search *s)
{
    json_t *candidate;
    size_t i;

    json_array_foreach(s->history->recorded, i, candidate)
    {
        insert(s, i, candidate, "recorded");
        if (s->directory[0] == '\0' &&
            !hf_job_directory_of(hf_json_text(candidate, "path"), s->job, s->directory))
            s->directory[0] = '\0';
    }
    s->anchor = json_array_get(s->candidates, 0);
    if (s->directory[0] == '\0')
        snprintf(s->directory, sizeof s->directory, "%s", hf_text_or(s->history->directory, ""));
}

static json_t *list(struct search *s, const char *directory, const char *prefix)
{
    json_t *found = json_array();
    struct hf_error err = {0};
    enum hf_status status =
        hf_checkpoints_list(s->places, directory, prefix, found, &s->undated, &err);

    if (status != HF_OK && s->unlisted.status == HF_OK)
        hf_error_set(&s->unlisted, status, "%.300s was not checked: %s", directory, err.text);
    return found;
}

/* Why the completedCheckpoint file of a candidate gives no path. */
static void verify_handle(const struct search *s, const json_t *candidate,
                          struct hf_verification *out)
{
    const struct hf_job_recovery recovery = {.job = s->job,
                                             .handle_uri = hf_json_text(candidate, "handle")};
    const char *unread = hf_json_text(candidate, "unread");

    *out = (struct hf_verification){.verdict = HF_RESTORABLE};
    if (unread[0] != '\0') {
        out->verdict = HF_NOT_CHECKED;
        hf_error_set(&out->reason, HF_UNAVAILABLE, "%s: %s", recovery.handle_uri, unread);
        return;
    }
    if (recovery.handle_uri[0] != '\0')
        hf_verify_job(s->verifier, &recovery, out);
    if (out->verdict != HF_RESTORABLE)
        return;
    out->verdict = HF_NOT_RESTORABLE;
    hf_error_set(&out->reason, HF_NOT_FOUND, "it has no directory to restore from");
}

/* A restore from a path does not read the completedCheckpoint file. */
static void take_path(const struct search *s, json_t *recorded, const json_t *found)
{
    struct hf_verification v;

    verify_handle(s, recorded, &v);
    if (v.verdict == HF_NOT_RESTORABLE) {
        json_object_set(recorded, "path", json_object_get(found, "path"));
        json_object_set(recorded, "completed_ms", json_object_get(found, "completed_ms"));
        json_object_set_new(
            recorded, "warning",
            json_sprintf("a JobManager cannot recover this checkpoint from the HA metadata: %s",
                         v.reason.text));
    }
    hf_verification_release(&v);
}

/* Whether a checkpoint in the directory is a recorded one. Only those are candidates so far. */
static bool match_recorded(const struct search *s, const json_t *found)
{
    json_t *recorded;
    size_t i;

    json_array_foreach(s->candidates, i, recorded)
    {
        const char *path = hf_json_text(recorded, "path");
        if (id_of(recorded) != id_of(found) ||
            (path[0] != '\0' && !is_same_path(path, hf_json_text(found, "path"))))
            continue;
        if (path[0] == '\0')
            take_path(s, recorded, found);
        json_object_set(recorded, "written_ms", json_object_get(found, "written_ms"));
        return true;
    }
    return false;
}

static int by_id(const void *a, const void *b)
{
    json_int_t first = id_of(*(json_t *const *)a);
    json_int_t second = id_of(*(json_t *const *)b);

    return (first < second) - (first > second);
}

/* Whether a checkpoint has a higher ID than the newest recorded one, but was written before it. That
 * needs no tolerance if both clocks agree, because a copy does not change the time in the HA metadata. */
static bool is_of_earlier_run(const struct search *s, const json_t *found)
{
    json_int_t completed_ms = hf_json_int(s->anchor, "completed_ms");
    json_int_t anchor_ms = time_of(s->anchor);
    const bool has_two_clocks = completed_ms != 0 && hf_json_int(s->anchor, "written_ms") != 0 &&
                                json_object_get(s->anchor, "warning") == NULL;

    if (completed_ms != 0 && completed_ms < anchor_ms)
        anchor_ms = completed_ms;
    return id_of(found) > id_of(s->anchor) &&
           time_of(found) + (has_two_clocks ? 0 : s->tolerance_ms) < anchor_ms;
}

/* Marks a checkpoint of an unknown run as doubtful. */
static bool is_of_other_run(const struct search *s, json_t *found)
{
    const struct hf_job_history *h = s->history;
    const enum hf_run run = h->run_of != NULL ? h->run_of(h, found) : HF_RUN_OWN;

    if (run == HF_RUN_UNKNOWN &&
        !is_same_path(hf_text_or(h->start, ""), hf_json_text(found, "path")))
        json_object_set_new(
            found, "doubt",
            json_string("the failover history does not show whether this run of the job or another "
                        "one wrote it. To restore from it, use --folder without the cluster"));
    return run == HF_RUN_OTHER;
}

/* Both lists are ordered by ID. */
static void merge_by_id(const struct search *s, json_t **found, size_t count)
{
    const json_t *earlier = NULL;
    const json_t *other = NULL;
    size_t at = 0;

    qsort((void *)found, count, sizeof *found, by_id);
    for (size_t i = 0; i < count; i++) {
        if (is_of_earlier_run(s, found[i])) {
            earlier = earlier != NULL ? earlier : found[i];
            continue;
        }
        if (is_of_other_run(s, found[i])) {
            other = other != NULL ? other : found[i];
            continue;
        }
        while (at < json_array_size(s->candidates) &&
               id_of(json_array_get(s->candidates, at)) >= id_of(found[i]))
            at++;
        insert(s, at, found[i], "directory");
    }
    if (earlier != NULL)
        json_array_append_new(
            s->out->warnings,
            json_sprintf("%s has a higher ID but is older than the job's checkpoint %lld, so it "
                         "is of an earlier run and was not considered",
                         hf_json_text(earlier, "path"), (long long)id_of(s->anchor)));
    if (other != NULL)
        json_array_append_new(
            s->out->warnings,
            json_sprintf(
                "%s was not considered, because the failover history shows that another run "
                "with this job ID wrote it",
                hf_json_text(other, "path")));
}

/* Flink fails a checkpoint whose _metadata already exists. A running job may have written
 * checkpoints since its counter was read. The daemon skips the IDs of an earlier job that it holds. */
static void check_counter(const struct search *s, const json_t *all)
{
    json_int_t next = (json_int_t)s->history->next_id;
    json_int_t lowest = 0;
    json_int_t highest = 0;
    size_t count = 0;
    const json_t *found;
    size_t i;

    json_array_foreach(all, i, found)
    {
        json_int_t id = id_of(found);
        if (next == 0 || id < next || is_foreign(s, found) ||
            (s->history->runs &&
             time_of(found) + HF_NEWEST_TOLERANCE_MS > (json_int_t)hf_clock_wall_ms()))
            continue;
        lowest = count++ == 0 || id < lowest ? id : lowest;
        highest = id > highest ? id : highest;
    }
    if (count > 0)
        json_array_append_new(
            s->out->warnings,
            json_sprintf("the job's next checkpoint ID is %lld, but its directory already has %zu "
                         "checkpoint(s) with IDs from %lld to %lld. If the job is recovered from "
                         "its HA metadata, checkpoints with these IDs fail; `holdfast repair%s "
                         "--raise-counter` prevents that",
                         (long long)next, count, (long long)lowest, (long long)highest,
                         hf_text_or(s->history->repair_arguments, " OPTIONS")));
}

static void add_directory(struct search *s)
{
    json_auto_t *all = list(s, s->directory, "chk-");
    hf_auto_free json_t **unrecorded = hf_calloc(json_array_size(all) + 1, sizeof(json_t *));
    size_t count = 0;
    json_t *found;
    size_t i;

    if (unrecorded == NULL || !hf_checkpoints_sort(s->job, all)) {
        hf_error_set(&s->unlisted, HF_NO_MEMORY, "%.300s was not checked: out of memory",
                     s->directory);
        return;
    }
    json_array_foreach(all, i, found)
    {
        if (!match_recorded(s, found) && !is_foreign(s, found))
            unrecorded[count++] = found;
    }
    s->listed = json_array_size(all);
    check_counter(s, all);
    if (s->anchor != NULL) {
        merge_by_id(s, unrecorded, count);
        return;
    }
    for (i = 0; i < count; i++) {
        if (!is_of_other_run(s, unrecorded[i]))
            insert(s, json_array_size(s->candidates), unrecorded[i], "directory");
    }
}

static void take_time(const struct search *s, json_t *candidate)
{
    const char *uri = hf_json_text(candidate, "path");
    struct hf_original_times restored = {0};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    if (hf_gc_path_in(path, NULL, uri, "_metadata") == HF_OK &&
        hf_files_by_uri_look(s->places, path, &entry, NULL) == HF_OK &&
        hf_files_by_uri_find(s->places, uri, &restored.notes.files, path, NULL) == HF_OK &&
        hf_original_times_get(&restored, path, &entry.modified_ms, NULL) == HF_OK)
        json_object_set_new(candidate, "written_ms", json_integer((json_int_t)entry.modified_ms));
    hf_original_times_release(&restored);
}

/* A candidate of unknown age may be the newest. */
static void add_by_time(const struct search *s, json_t *candidate, const char *origin)
{
    const char *path = hf_json_text(candidate, "path");
    size_t at = 0;

    if (candidate_at(s, path) != NULL)
        return;
    if (time_of(candidate) == 0)
        take_time(s, candidate);
    while (time_of(candidate) != 0 && at < json_array_size(s->candidates) &&
           (time_of(json_array_get(s->candidates, at)) > time_of(candidate) ||
            time_of(json_array_get(s->candidates, at)) == 0))
        at++;
    insert(s, at, candidate, origin);
}

static void add_savepoints(struct search *s, const char *directory)
{
    char prefix[32];
    json_t *found;
    size_t i;

    snprintf(prefix, sizeof prefix, "savepoint-%.6s-", s->job);
    json_auto_t *all = list(s, directory, prefix);
    const size_t unowned = json_array_size(s->out->unowned);
    json_array_foreach(all, i, found)
    {
        if (hf_savepoint_prefix_is_unique(s->job))
            add_by_time(s, found, "prefix");
        else if (candidate_at(s, hf_json_text(found, "path")) == NULL &&
                 !is_same_path(hf_text_or(s->history->start, ""), hf_json_text(found, "path")))
            json_array_append(s->out->unowned, found);
    }
    if (json_array_size(s->out->unowned) > unowned)
        json_array_append_new(s->out->warnings,
                              json_sprintf("%s/%s* was not considered, because the savepoints of "
                                           "other jobs can have the same prefix",
                                           directory, prefix));
}

/* Close times do not order two checkpoints (gc/newest.h), and only a higher ID passes a recorded one. */
static bool precedes(const struct search *s, const json_t *copy, const json_t *other)
{
    const json_int_t later_ms = time_of(copy) - time_of(other);

    if (id_of(copy) == 0 || id_of(other) == 0)
        return time_of(other) != 0 && later_ms > 0;
    if (id_of(copy) > id_of(other))
        return time_of(other) == 0 || later_ms >= -s->tolerance_ms;
    return id_of(copy) < id_of(other) && s->anchor == NULL && later_ms > s->tolerance_ms &&
           hf_job_id_is_fixed(s->job);
}

static void add_copy(const struct search *s, json_t *copy)
{
    json_t *same = candidate_at(s, hf_json_text(copy, "path"));
    json_auto_t *own = json_copy(copy);
    size_t at = 0;

    if (same != NULL) {
        if (json_object_get(copy, "trash") != NULL && json_object_get(same, "trash") == NULL) {
            json_object_set(same, "trash", json_object_get(copy, "trash"));
            json_object_set(same, "written_ms", json_object_get(copy, "written_ms"));
        }
        return;
    }
    const bool is_beyond_anchor = id_of(own) > id_of(s->anchor);
    if (is_foreign(s, own) || (s->anchor != NULL && is_of_earlier_run(s, own)) ||
        (is_beyond_anchor && is_of_other_run(s, own)))
        return;
    while (at < json_array_size(s->candidates) &&
           !precedes(s, own, json_array_get(s->candidates, at)))
        at++;
    insert(s, at, own, "copy");
}

/* With a fixed job ID, the directory also has the checkpoints of the runs before this one. */
static void add_start(const struct search *s, const char *start)
{
    json_auto_t *candidate = json_pack("{s:s, s:i, s:b}", "path", start, "completed_ms", 0,
                                       "savepoint", strstr(start, "/chk-") == NULL);
    size_t at = json_array_size(s->candidates);

    if (at > 0 && s->anchor == NULL && s->history->start_doubt == NULL &&
        hf_job_id_is_fixed(s->job))
        take_time(s, candidate);
    while (at > 0 && time_of(json_array_get(s->candidates, at - 1)) != 0 &&
           time_of(json_array_get(s->candidates, at - 1)) < time_of(candidate))
        at--;
    insert(s, at, candidate, "start");
}

/* The HA metadata orders the recorded candidates. */
static void check_times(struct search *s)
{
    const json_t *candidate;
    size_t i;

    json_array_foreach(s->candidates, i, candidate)
    {
        if (s->unlisted.status == HF_OK && json_array_size(s->candidates) > 1 &&
            (has_origin(candidate, "directory") || has_origin(candidate, "prefix")))
            s->unlisted = s->undated;
    }
}

static void gather(struct search *s)
{
    const char *start = hf_text_or(s->history->start, "");
    json_t *each;
    size_t i;

    if (s->history->not_checked != NULL)
        hf_error_set(&s->unlisted, HF_UNAVAILABLE, "%s", s->history->not_checked);
    add_recorded(s);
    if (s->directory[0] != '\0')
        add_directory(s);
    if (s->history->assumption != NULL)
        json_array_append_new(s->out->warnings, json_string(s->history->assumption));
    json_array_foreach(s->history->declared, i, each) add_by_time(s, each, "declared");
    json_array_foreach(s->history->savepoint_directories, i, each)
        add_savepoints(s, json_string_value(each));
    check_times(s);
    json_array_foreach(s->history->copies, i, each)
    {
        if (!is_same_path(start, hf_json_text(each, "path")))
            add_copy(s, each);
    }
    if (start[0] != '\0' && candidate_at(s, start) == NULL)
        add_start(s, start);
    json_array_foreach(s->history->copies, i, each)
    {
        if (is_same_path(start, hf_json_text(each, "path")))
            add_copy(s, each);
    }
}

/* ---------------------------------------------------------------------------- the choice */

static bool is_doubtful_savepoint(const struct search *s, const json_t *candidate,
                                  struct hf_error *why)
{
    const struct hf_job_history *h = s->history;

    if (is_same_path(hf_text_or(h->start, ""), hf_json_text(candidate, "path")))
        return false;
    const char *other = h->other_cluster(h->arg, s->job, NULL, candidate);
    if (other != NULL)
        hf_error_set(
            why, HF_CONFLICT,
            "it may belong to cluster %.200s, which has a job whose ID also begins with %.6s",
            other, s->job);
    return other != NULL;
}

/* After Flink has deleted a recorded checkpoint, another job can write one with the same path. */
static bool is_rewritten(const struct search *s, const json_t *candidate)
{
    const json_int_t completed_ms = hf_json_int(candidate, "completed_ms");

    return has_origin(candidate, "recorded") && !s->history->runs && completed_ms != 0 &&
           hf_json_int(candidate, "written_ms") > completed_ms + HF_NEWEST_SAME_TIME_MS;
}

/* Whether a candidate that no source lists may be another job's. */
static bool is_doubtful(const struct search *s, const json_t *candidate, struct hf_error *why)
{
    const struct hf_job_history *h = s->history;

    if (json_object_get(candidate, "doubt") != NULL) {
        hf_error_set(why, HF_CONFLICT, "%s", hf_json_text(candidate, "doubt"));
        return true;
    }
    if (has_origin(candidate, "prefix") && h->other_cluster != NULL)
        return is_doubtful_savepoint(s, candidate, why);
    const bool is_unlisted = has_origin(candidate, "directory");
    if (h->other_cluster == NULL || (!is_unlisted && !is_rewritten(s, candidate)))
        return false;
    const char *other = h->other_cluster(h->arg, s->job, s->directory, candidate);
    if (other != NULL)
        hf_error_set(why, HF_CONFLICT, "it may belong to cluster %.200s, which has the same job ID",
                     other);
    else if (is_unlisted && is_zero(s->job))
        hf_error_set(why, HF_CONFLICT,
                     "it may belong to another cluster, because many clusters use this job ID");
    else if (is_unlisted && s->anchor != NULL && hf_job_id_is_fixed(s->job) &&
             id_of(candidate) < id_of(s->anchor) && time_of(s->anchor) != 0 &&
             time_of(candidate) > time_of(s->anchor) + s->tolerance_ms)
        hf_error_set(why, HF_CONFLICT,
                     "it may belong to another deployment, because it is newer than the job's "
                     "checkpoint %lld but has a lower ID",
                     (long long)id_of(s->anchor));
    return why->status != HF_OK;
}

static bool is_savepoint(const json_t *candidate)
{
    return json_is_true(json_object_get(candidate, "savepoint"));
}

/* A savepoint's name does not show its ID. */
static void read_id(const struct search *s, json_t *candidate)
{
    struct hf_verification v;

    if (id_of(candidate) != 0 || !is_savepoint(candidate))
        return;
    hf_verify_metadata(s->verifier, hf_json_text(candidate, "path"), &v);
    json_object_set_new(candidate, "id", json_integer((json_int_t)v.checkpoint_id));
    hf_verification_release(&v);
}

/* The ID by which a candidate can be compared with the job's others. 0: it has none, or it may be
 * another job's. */
static json_int_t comparable_id(const struct search *s, json_t *candidate)
{
    struct hf_error why = {0};

    if (has_origin(candidate, "recorded"))
        return id_of(candidate);
    if (has_origin(candidate, "start") || json_object_get(candidate, "warning") != NULL ||
        is_doubtful(s, candidate, &why))
        return 0;
    read_id(s, candidate);
    return id_of(candidate);
}

/* A copy of a savepoint has a new file time. Moves a savepoint that only its file time dates behind
 * all candidates with higher IDs, and marks it "demoted". Returns whether it has moved. */
static bool demote(const struct search *s, size_t index)
{
    json_t *candidate = json_array_get(s->candidates, index);
    size_t last = json_array_size(s->candidates) - 1;

    if (index == last || !is_savepoint(candidate) || has_origin(candidate, "recorded") ||
        hf_json_int(candidate, "written_ms") == 0 || comparable_id(s, candidate) == 0)
        return false;
    while (last > index &&
           comparable_id(s, json_array_get(s->candidates, last)) <= id_of(candidate))
        last--;
    if (last == index)
        return false;
    json_object_set_new(candidate, "demoted", json_true());
    json_array_insert(s->candidates, last + 1, candidate);
    json_array_remove(s->candidates, index);
    return true;
}

static bool has_metadata(const struct search *s, const char *path)
{
    char metadata[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    return path[0] != '\0' && hf_gc_path_in(metadata, NULL, path, "_metadata") == HF_OK &&
           hf_files_by_uri_look(s->places, metadata, &entry, NULL) == HF_OK;
}

static enum hf_restorability verify(const struct search *s, json_t *candidate, struct hf_error *why)
{
    const char *path = hf_json_text(candidate, "path");
    struct hf_verification v;

    if (json_object_get(candidate, "trash") != NULL) {
        hf_error_set(why, HF_NOT_FOUND, "%.300s is in the trash of run %s", path,
                     hf_json_text(candidate, "trash"));
        return HF_NOT_RESTORABLE;
    }
    /* With the ID, the verifier also notices the _metadata of another checkpoint. */
    if (path[0] != '\0' && id_of(candidate) != 0 && !is_savepoint(candidate))
        hf_verify_job(s->verifier,
                      &(struct hf_job_recovery){.job = s->job,
                                                .checkpoint_id = (uint64_t)id_of(candidate),
                                                .checkpoint = path,
                                                .state_id = hf_json_text(candidate, "state_id")},
                      &v);
    else if (path[0] != '\0')
        hf_verify_checkpoint(s->verifier, path, &v);
    else
        verify_handle(s, candidate, &v);
    enum hf_restorability verdict = v.verdict;
    *why = v.reason;
    if (strcmp(hf_text_or(v.type, "-"), "-") != 0)
        json_object_set_new(candidate, "savepoint", json_boolean(strcmp(v.type, "savepoint") == 0));
    if (strcmp(hf_text_or(v.type, "-"), "savepoint") == 0)
        json_object_set_new(candidate, "stops_job", json_boolean(v.stops_job));
    if (v.has_changelog)
        json_object_set_new(candidate, "requires_claim", json_true());
    if (id_of(candidate) == 0)
        json_object_set_new(candidate, "id", json_integer((json_int_t)v.checkpoint_id));
    if (hf_json_int(candidate, "completed_ms") == 0)
        json_object_set_new(candidate, "completed_ms", json_integer((json_int_t)v.completed_ms));
    hf_verification_release(&v);
    s->out->has_metadata =
        s->out->has_metadata || verdict == HF_RESTORABLE || has_metadata(s, path);
    return verdict;
}

static void skip(const struct search *s, json_t *candidate, enum hf_restorability verdict,
                 const struct hf_error *why)
{
    json_object_set_new(candidate, "verdict", json_string(hf_restorability_name(verdict)));
    json_object_set_new(candidate, "reason", json_string(why->text));
    json_array_append(s->out->skipped, candidate);
    if (verdict == HF_NOT_CHECKED && s->out->incomplete.status == HF_OK)
        hf_error_set(&s->out->incomplete, HF_UNAVAILABLE, "%s %lld was not checked: %s",
                     is_savepoint(candidate) ? "savepoint" : "checkpoint",
                     (long long)id_of(candidate), why->text);
}

static json_t *find_fallback(const struct search *s, size_t from)
{
    size_t unchecked = 0;

    for (size_t i = from; i < json_array_size(s->candidates) && unchecked < UNCHECKED_MAX; i++) {
        json_t *candidate = json_array_get(s->candidates, i);
        struct hf_error why = {0};
        if (is_doubtful(s, candidate, &why))
            continue;
        enum hf_restorability verdict = verify(s, candidate, &why);
        if (verdict == HF_RESTORABLE)
            return json_incref(candidate);
        unchecked += verdict == HF_NOT_CHECKED;
    }
    return NULL;
}

/* A savepoint with a lower ID is either a copy, or of a later run that began without state. Only a
 * recorded checkpoint shows which run is the current one. */
static void report_demoted(const struct search *s, json_t *chosen)
{
    struct hf_error text = {0};
    const json_t *other;
    size_t i;

    json_array_foreach(s->candidates, i, other)
    {
        if (json_object_get(other, "demoted") == NULL || id_of(other) >= id_of(chosen) ||
            time_of(other) <= time_of(chosen))
            continue;
        hf_error_set(&text, HF_UNAVAILABLE,
                     "%.300s has a newer _metadata but the lower ID %lld. It is a copy, unless the "
                     "job was started again without state",
                     hf_json_text(other, "path"), (long long)id_of(other));
        if (has_origin(chosen, "recorded") || s->out->incomplete.status != HF_OK)
            json_array_append_new(s->out->warnings, json_string(text.text));
        else
            s->out->incomplete = text;
        json_object_set_new(chosen, "why",
                            json_string("it has a higher ID than the newest savepoint"));
        return;
    }
}

static const char *explanation(const struct search *s, const json_t *chosen)
{
    if (json_object_get(chosen, "rival") != NULL)
        return "it is one of two checkpoints that may be the newest";
    if (has_origin(chosen, "copy"))
        return "the mirror has the job's newest restorable copy";
    if (json_array_size(s->out->skipped) > 0)
        return "the newer checkpoints were skipped";
    if (has_origin(chosen, "start"))
        return "the job was started from it, and has no checkpoint of its own";
    if (has_origin(chosen, "directory") && s->anchor != NULL)
        return "it is in the job's directory, and newer than the job's last recorded checkpoint";
    if (has_origin(chosen, "directory") && s->history->assumption != NULL)
        return "it is the newest checkpoint in the assumed directory";
    return hf_text_or(hf_json_text(chosen, "why"),
                      "it is the job's newest checkpoint or savepoint");
}

static void warn_about(const struct search *s, const json_t *chosen)
{
    json_t *warnings = s->out->warnings;
    json_t *other;
    size_t i;

    if (json_is_string(json_object_get(chosen, "warning")))
        json_array_append(warnings, json_object_get(chosen, "warning"));
    if (has_origin(chosen, "start") && json_array_size(s->out->skipped) > 0)
        json_array_append_new(warnings, json_string("the job was started from this path, so it "
                                                    "repeats all work since its start"));
    if (!has_origin(chosen, "directory"))
        return;
    if (hf_job_id_is_fixed(s->job))
        json_array_append_new(
            warnings,
            json_string("other deployments can write to the same directory, because it has no "
                        "random job ID. Check that the checkpoint's age fits this job"));
    if (s->anchor != NULL && id_of(chosen) > id_of(s->anchor))
        json_array_append_new(warnings,
                              json_sprintf("the last recorded checkpoint is %lld, so a JobManager "
                                           "may recover the job from that older checkpoint",
                                           (long long)id_of(s->anchor)));
    json_array_foreach(s->candidates, i, other)
    {
        if (s->anchor != NULL || s->out->is_undecided || time_of(other) >= time_of(chosen) ||
            json_object_get(other, "verdict") != NULL || comparable_id(s, other) <= id_of(chosen))
            continue;
        json_array_append_new(warnings,
                              json_sprintf("%s has a higher ID but an older _metadata. It is of an "
                                           "earlier run, unless a copy has changed the file times",
                                           hf_json_text(other, "path")));
        return;
    }
}

/* ------------------------------------------------------------------------- other runs */

static struct hf_listed_checkpoint listed(const json_t *candidate)
{
    return (struct hf_listed_checkpoint){hf_json_text(candidate, "path"),
                                         (uint64_t)id_of(candidate), (uint64_t)time_of(candidate)};
}

/* The HA metadata orders the newest recorded checkpoint and all before it. */
static bool may_be_newer(const struct search *s, const json_t *other, const json_t *candidate)
{
    struct hf_error why = {0};

    if ((!has_origin(other, "directory") && other != s->anchor) || is_savepoint(other) ||
        json_object_get(other, "path") == NULL || id_of(other) == id_of(candidate))
        return false;
    if (s->anchor != NULL && (id_of(other) < id_of(s->anchor) || id_of(other) > id_of(candidate) ||
                              time_of(other) <= time_of(candidate)))
        return false;
    return !is_doubtful(s, other, &why);
}

/* Compares a checkpoint that only the listing has ordered with the later candidates. Returns whether
 * one of them has taken its place. Otherwise sets "rival" if the order is uncertain. */
static bool gives_way(const struct search *s, size_t index)
{
    json_t *candidate = json_array_get(s->candidates, index);
    bool has_seen_higher = false;

    for (size_t i = index + 1;
         has_origin(candidate, "directory") && i < json_array_size(s->candidates); i++) {
        json_t *other = json_array_get(s->candidates, i);
        const bool is_higher = id_of(other) > id_of(candidate);
        /* A directory can have the leftovers of many deployments. The last one comes first. */
        if ((is_higher && has_seen_higher) || !may_be_newer(s, other, candidate))
            continue;
        has_seen_higher = has_seen_higher || is_higher;
        const struct hf_checkpoint_pair pair = {s->job, listed(is_higher ? other : candidate),
                                                listed(is_higher ? candidate : other), s->listed};
        const enum hf_newer newer = hf_lineage_order(s->places, &pair);
        if (newer == (is_higher ? HF_NEWER_IS_LOWER : HF_NEWER_IS_HIGHER))
            continue;
        if (newer != HF_NEWER_IS_UNKNOWN && json_object_get(other, "displaced") == NULL) {
            json_object_set_new(candidate, "displaced", json_true());
            json_object_del(candidate, "rival");
            return json_array_insert(s->candidates, index, other) == 0 &&
                   json_array_remove(s->candidates, i + 1) == 0;
        }
        if (json_object_get(candidate, "rival") == NULL) {
            json_object_set(candidate, "rival", json_object_get(other, "path"));
            json_object_set_new(candidate, "is_rival_higher", json_boolean(is_higher));
        }
    }
    return false;
}

/* Whether another run may have written a checkpoint that replaces the job's unrestorable newest one. */
static bool is_foreign_fallback(const struct search *s, const json_t *chosen)
{
    const struct hf_job_history *h = s->history;
    const json_t *newest;
    size_t i = 0;

    while ((newest = json_array_get(s->out->skipped, i)) != NULL &&
           (is_savepoint(newest) || id_of(newest) == 0))
        i++;
    if (newest == NULL || has_origin(chosen, "start") ||
        is_same_path(hf_text_or(h->start, ""), hf_json_text(chosen, "path")))
        return false;
    if (id_of(chosen) > id_of(newest))
        return time_of(chosen) < time_of(newest) &&
               hf_lineage_order(s->places,
                                &(struct hf_checkpoint_pair){s->job, listed(chosen), listed(newest),
                                                             s->listed}) != HF_NEWER_IS_HIGHER;
    const bool is_unrecorded = has_origin(chosen, "directory");
    if (is_savepoint(chosen) || (!is_unrecorded && !h->spans_runs) ||
        (h->run_of != NULL && h->run_of(h, chosen) == HF_RUN_OWN))
        return false;
    /* Shared state does not close a gap, because a run that was restored from this job has it too. */
    if (is_unrecorded && (size_t)(id_of(newest) - id_of(chosen)) > json_array_size(s->out->skipped))
        return true;
    return hf_lineage_kinship(s->places, &(struct hf_checkpoint_pair){s->job, listed(newest),
                                                                      listed(chosen), s->listed}) ==
           HF_UNRELATED;
}

static void check_run(const struct search *s, const json_t *chosen)
{
    const char *path = hf_json_text(chosen, "path");
    const char *rival = hf_json_text(chosen, "rival");
    const bool is_lower = json_is_true(json_object_get(chosen, "is_rival_higher"));
    struct hf_selection *out = s->out;

    if (rival[0] != '\0') {
        json_array_append_new(
            out->warnings,
            json_sprintf(
                "if the job was started again with the same job ID, restore from %s. If it "
                "was not, a copy has changed the file times; restore from %s",
                is_lower ? path : rival, is_lower ? rival : path));
        hf_error_set(&out->incomplete, HF_UNAVAILABLE,
                     "the IDs and the times of two checkpoints do not show which is the newer one");
        out->is_undecided = true;
    } else if (out->incomplete.status == HF_OK && is_foreign_fallback(s, chosen)) {
        json_array_append_new(
            out->warnings,
            json_sprintf("restore from %s only if its age and its state fit this job. Otherwise "
                         "repair a skipped checkpoint, or restore from a savepoint",
                         path));
        hf_error_set(&out->incomplete, HF_UNAVAILABLE,
                     "%s %lld may be of another run with the same job ID",
                     is_savepoint(chosen) ? "savepoint" : "checkpoint", (long long)id_of(chosen));
        out->is_undecided = true;
    }
}

/* ------------------------------------------------------------------------- the search */

/* Returns the index after the last candidate that was considered. */
static size_t choose(const struct search *s)
{
    struct hf_selection *out = s->out;
    size_t i = 0;

    while (i < json_array_size(s->candidates)) {
        json_t *candidate = json_array_get(s->candidates, i);
        struct hf_error why = {0};
        if (demote(s, i))
            continue;
        if (is_doubtful(s, candidate, &why)) {
            read_id(s, candidate);
            skip(s, candidate, HF_NOT_CHECKED, &why);
            i++;
            continue;
        }
        enum hf_restorability verdict = verify(s, candidate, &why);
        if (verdict == HF_NOT_RESTORABLE || json_object_get(candidate, "path") == NULL) {
            skip(s, candidate, verdict, &why);
            if (verdict == HF_NOT_CHECKED)
                return i + 1;
            i++;
            continue;
        }
        if (verdict == HF_RESTORABLE && gives_way(s, i))
            continue;
        /* A declared path can be much older than the checkpoints that could not be listed. */
        if (s->unlisted.status != HF_OK && !has_origin(candidate, "recorded") &&
            !has_origin(candidate, "directory"))
            return i;
        if (has_origin(candidate, "start") && s->history->start_doubt != NULL) {
            if (out->incomplete.status == HF_OK)
                hf_error_set(&out->incomplete, HF_UNAVAILABLE, "%s", s->history->start_doubt);
            return i;
        }
        out->chosen = json_incref(candidate);
        out->verdict = verdict;
        out->reason = why;
        report_demoted(s, candidate);
        json_object_set_new(candidate, "why", json_string(explanation(s, candidate)));
        if (verdict == HF_RESTORABLE)
            check_run(s, candidate);
        warn_about(s, candidate);
        return i + 1;
    }
    return i;
}

static void check_other_directory(const struct search *s)
{
    const char *directory = hf_text_or(s->history->other_directory, "");
    json_auto_t *all = json_array();
    struct hf_error err = {0};
    const json_t *found;
    size_t i;

    if (directory[0] == '\0' || is_same_path(directory, s->directory))
        return;
    enum hf_status status = hf_checkpoints_in(s->places, directory, "chk-", all, &err);
    if (status != HF_OK && status != HF_NOT_FOUND)
        hf_error_set(&s->out->incomplete, status, "%.300s was not checked: %s", directory,
                     err.text);
    json_array_foreach(all, i, found)
    {
        if (time_of(found) > time_of(s->out->chosen))
            hf_error_set(&s->out->incomplete, HF_UNAVAILABLE,
                         "%.300s may be this job's too; if so, specify its directory with --folder",
                         hf_json_text(found, "path"));
    }
}

static void explain_nothing(const struct search *s)
{
    struct hf_selection *out = s->out;
    const json_t *newest = json_array_get(out->skipped, 0);

    out->verdict = out->incomplete.status != HF_OK ? HF_NOT_CHECKED : HF_NOT_RESTORABLE;
    if (out->verdict == HF_NOT_CHECKED)
        out->reason = out->incomplete;
    else if (newest != NULL && !out->has_metadata)
        hf_error_set(&out->reason, HF_NOT_FOUND, "the job has no checkpoint left: %s",
                     hf_json_text(newest, "reason"));
    else if (newest != NULL)
        hf_error_set(&out->reason, HF_CORRUPT, "none of its checkpoints is restorable: %s",
                     hf_json_text(newest, "reason"));
    else
        hf_error_set(&out->reason, HF_NOT_FOUND, "the job has no completed checkpoint%s%s",
                     s->directory[0] != '\0' ? " in " : "", s->directory);
}

void hf_select_checkpoint(struct hf_files_by_uri *places, const struct hf_job_history *history,
                          struct hf_selection *out)
{
    json_auto_t *candidates = json_array();
    struct search s = {.places = places,
                       .history = history,
                       .verifier = hf_verifier_new(places),
                       .out = out,
                       .job = hf_text_or(history->job, ""),
                       .candidates = candidates};
    size_t next = 0;

    *out = (struct hf_selection){
        .skipped = json_array(), .unowned = json_array(), .warnings = json_array()};
    s.tolerance_ms = (json_int_t)hf_newest_tolerance_ms(s.job);
    if (s.verifier == NULL || candidates == NULL) {
        hf_error_set(&out->incomplete, HF_NO_MEMORY, "out of memory");
    } else {
        gather(&s);
        next = choose(&s);
    }
    /* If the chosen checkpoint is readable, its storage is mounted. */
    bool is_absent = s.unlisted.status == HF_NOT_FOUND && out->chosen != NULL;
    if (out->incomplete.status == HF_OK && !is_absent)
        out->incomplete = s.unlisted;
    if (out->incomplete.status == HF_OK)
        check_other_directory(&s);
    if (out->chosen == NULL)
        explain_nothing(&s);
    if (out->verdict == HF_NOT_CHECKED && s.verifier != NULL)
        out->fallback = find_fallback(&s, next);
    hf_verifier_free(s.verifier);
}

void hf_selection_release(struct hf_selection *selection)
{
    json_decref(selection->chosen);
    json_decref(selection->fallback);
    json_decref(selection->skipped);
    json_decref(selection->unowned);
    json_decref(selection->warnings);
    *selection = (struct hf_selection){0};
}

bool hf_selection_names(struct hf_files_by_uri *places, const char *job, const char *directory,
                        uint64_t id)
{
    struct hf_selection s;
    uint64_t rival_id;

    hf_select_checkpoint(places, &(struct hf_job_history){.job = job, .directory = directory}, &s);
    const char *rival = strrchr(hf_json_text(s.chosen, "rival"), '/');
    const bool is_named =
        id_of(s.chosen) == (json_int_t)id || id_of(s.fallback) == (json_int_t)id ||
        (rival != NULL && hf_gc_chk_parse(HF_BYTES_OF_STRING(rival + 1), &rival_id) &&
         rival_id == id);
    hf_selection_release(&s);
    return is_named;
}
