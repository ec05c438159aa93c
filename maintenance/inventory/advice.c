#include "maintenance/inventory/advice.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/newest.h"
#include "maintenance/inventory/copies.h"
#include "maintenance/inventory/final_savepoint.h"
#include "maintenance/inventory/missing_files.h"
#include "maintenance/inventory/programs.h"
#include "maintenance/inventory/restore_paths.h"

/* A running job can subsume its checkpoint while the checkpoint is verified. */
enum { ATTEMPTS_WHILE_RUNNING = 3 };

struct advising {
    struct hf_inventory *inventory;
    const struct hf_inventory_job *job;
    /* The job's, with the additions below. It owns `recorded`, `declared`, `foreign` and `savepoint_directories`. */
    struct hf_job_history history;
    char directory[HF_GC_FILES_PATH_MAX];
    /* The record of an earlier run with this job ID whose state is among the candidates. */
    const json_t *earlier_run;
    struct hf_advice *out;
};

/* ---------------------------------------------------------------------------- the history */

/* `folder` may be the job's own directory. */
static bool directory_in(const char *folder, const char *job, char out[HF_GC_FILES_PATH_MAX])
{
    size_t size = hf_path_size(folder, 1);
    bool is_own =
        size > HF_GC_JOB_SIZE && strncmp(folder + size - HF_GC_JOB_SIZE, job, HF_GC_JOB_SIZE) == 0;

    return hf_gc_path(out, NULL, "%.*s%s%s", (int)size, folder, is_own ? "" : "/",
                      is_own ? "" : job) == HF_OK;
}

static void set_directory(struct advising *a, const char *directory)
{
    snprintf(a->directory, sizeof a->directory, "%s", directory);
    a->history.directory = a->directory;
}

static void add_savepoint_directory(const struct advising *a, const char *uri)
{
    json_t *all = a->history.savepoint_directories;

    for (size_t i = 0; i < json_array_size(all); i++) {
        if (hf_is_same_directory(json_string_value(json_array_get(all, i)), uri))
            return;
    }
    if (uri[0] != '\0')
        json_array_append_new(all, json_string(uri));
}

/* `folder` replaces a directory that is unknown, and an assumed one if it has checkpoints of the
 * job. */
static void take_folder(struct advising *a, const char *folder)
{
    struct hf_job_history *history = &a->history;
    char directory[HF_GC_FILES_PATH_MAX];
    json_auto_t *found = json_array();
    struct hf_error err = {0};

    add_savepoint_directory(a, folder);
    if (!directory_in(folder, history->job, directory))
        return;
    if (history->assumption != NULL &&
        hf_checkpoints_list(a->inventory->places, directory, "chk-", found, &(struct hf_error){0},
                            &err) == HF_OK &&
        json_array_size(found) > 0) {
        history->assumption = NULL;
        history->other_directory = NULL;
        history->directory = NULL;
    }
    if (hf_text_or(history->directory, NULL) == NULL)
        set_directory(a, directory);
}

/* The last checkpoint or savepoint of a run. NULL: it has none of its own with a path. */
static json_t *last_of(const json_t *run, const char *key)
{
    const json_t *last = json_object_get(run, key);
    const char *path = hf_json_text(last, "path");

    if (strchr(path, '/') == NULL || hf_is_same_directory(path, hf_json_text(run, "restored_from")))
        return NULL;
    return json_pack("{s:s, s:I, s:I, s:b}", "path", path, "id", hf_json_int(last, "id"),
                     "completed_ms", hf_json_int(last, "time"), "savepoint",
                     strcmp(key, "last_savepoint") == 0 || strstr(path, "/savepoint-") != NULL);
}

/* The record of a job that has ended takes the place of its HA metadata. Returns whether it has one. */
static bool take_last(const struct advising *a, const json_t *run, bool replaces_ha)
{
    static const char *const keys[] = {"last_checkpoint", "last_savepoint"};
    json_t *recorded = a->history.recorded;
    bool has_any = false;

    for (size_t i = 0; i < HF_COUNT_OF(keys); i++) {
        json_auto_t *last = last_of(run, keys[i]);
        const json_t *other = json_array_get(recorded, 0);
        has_any = has_any || last != NULL;
        if (last == NULL ||
            hf_is_same_directory(hf_json_text(last, "path"), hf_json_text(other, "path")))
            continue;
        if (replaces_ha && hf_json_int(last, "id") != 0 && hf_json_int(last, "completed_ms") != 0)
            json_array_insert(recorded, hf_json_int(last, "id") < hf_json_int(other, "id"), last);
        else if (replaces_ha || json_is_true(json_object_get(last, "savepoint")) ||
                 run != a->job->run)
            json_array_append(a->history.declared, last);
    }
    return has_any;
}

static bool have_other_names(const json_t *one, const json_t *other)
{
    const char *first = hf_json_text(one, "name");
    const char *second = hf_json_text(other, "name");

    return first[0] != '\0' && second[0] != '\0' && strcmp(first, second) != 0;
}

/* Each deployment of an application can have the same job ID. */
static void take_earlier_run(struct advising *a, const char *start)
{
    const struct hf_inventory_job *job = a->job;
    const size_t known = json_array_size(a->history.declared);
    const json_t *run = job->run;

    do
        run = hf_run_record_of(&a->inventory->runs, job->cluster, job->history.job, run);
    while (run != NULL && (have_other_names(run, job->run) || !take_last(a, run, false)));
    a->earlier_run = run;
    for (size_t i = json_array_size(a->history.declared); i-- > known;) {
        json_t *candidate = json_array_get(a->history.declared, i);
        if (hf_is_same_directory(hf_json_text(candidate, "path"), start))
            json_array_remove(a->history.declared, i);
        else
            json_object_set_new(
                candidate, "warning",
                json_sprintf("an earlier run with this job ID wrote it, and the last run started "
                             "%s%s",
                             start[0] != '\0' ? "from " : "without state", start));
    }
}

/* When the first later job began to use the run's directory, as with create-subdir: false. 0: none has. */
static json_int_t takeover_ms(const struct advising *a, const char *directory)
{
    const json_t *run = a->job->run;
    const json_t *other;
    json_int_t first_ms = 0;
    size_t i;

    json_array_foreach(a->inventory->runs.all, i, other)
    {
        const json_int_t ms = hf_json_int(other, "started_at");
        if (ms >= hf_json_int(run, "ended_at") && (first_ms == 0 || ms < first_ms) &&
            strcmp(hf_json_text(other, "job_id"), a->history.job) != 0 &&
            hf_is_same_directory(hf_json_text(other, "checkpoint_dir"), directory))
            first_ms = ms;
    }
    return first_ms;
}

/* A later job can even reuse the path of a recorded checkpoint that Flink has deleted. */
static void exclude_later_jobs(const struct advising *a, const char *directory)
{
    const json_int_t ended_ms = hf_json_int(a->job->run, "ended_at");
    json_auto_t *found = json_array();
    struct hf_error ignored;
    const json_t *each;
    size_t i;

    if (a->job->is_unfinished || ended_ms == 0 || strstr(directory, a->history.job) != NULL)
        return;
    const json_int_t since_ms = takeover_ms(a, directory);
    if (hf_checkpoints_list(a->inventory->places, directory, "chk-", found, &ignored, &ignored) !=
        HF_OK)
        return;
    json_array_foreach(found, i, each)
    {
        const char *path = hf_json_text(each, "path");
        if (since_ms != 0 && hf_candidate_time(each) >= since_ms)
            json_array_append_new(a->history.foreign, json_string(path));
        for (size_t k = 0; hf_candidate_time(each) > ended_ms + HF_NEWEST_SAME_TIME_MS &&
                           k < json_array_size(a->history.recorded);
             k++) {
            json_t *recorded = json_array_get(a->history.recorded, k);
            if (hf_is_same_directory(hf_json_text(recorded, "path"), path))
                json_object_set_new(recorded, "doubt",
                                    json_string("it was written after the job had ended, so it is "
                                                "of a later job in the same directory"));
        }
    }
}

static void take_run(struct advising *a)
{
    const struct hf_inventory_job *job = a->job;
    struct hf_job_history *h = &a->history;
    const char *start = hf_json_text(job->run, "restored_from");
    const char *directory = hf_json_text(job->run, "checkpoint_dir");
    const bool replaces_ha = !job->is_unfinished && json_array_size(h->recorded) == 0;

    if (!take_last(a, job->run, replaces_ha) && replaces_ha && hf_run_record_has_ended(job->run)) {
        take_earlier_run(a, start);
        if (start[0] != '\0') /* it has completed no checkpoint, in any directory */
            h->assumption = NULL;
    }
    if (strchr(start, '/') != NULL &&
        (hf_text_or(h->start, NULL) == NULL || h->start_doubt != NULL)) {
        h->start = start;
        h->start_doubt = NULL;
    }
    if (!h->runs)
        add_savepoint_directory(a, hf_json_text(job->run, "savepoint_dir"));
    if (directory[0] != '\0') {
        set_directory(a, directory);
        exclude_later_jobs(a, directory);
        h->assumption = NULL;
        h->other_directory = NULL;
    }
}

/* A local directory that does not exist here may be one of the cluster's hosts, or may never have been used. */
static void take_configured(const struct advising *a, const char *uri)
{
    json_auto_t *found = json_array();
    struct hf_error ignored;

    if (hf_uri_is_remote(uri) ||
        (strchr(uri, '/') != NULL && hf_checkpoints_list(a->inventory->places, uri, "chk-", found,
                                                         &ignored, &ignored) != HF_NOT_FOUND))
        add_savepoint_directory(a, uri);
}

/* A job's next savepoint is usually beside the one that it was started from. Nothing states that, so a
 * directory that cannot be read is left out. */
static void take_start_directory(const struct advising *a)
{
    const char *start = hf_text_or(a->history.start, "");
    const char *name = strstr(start, "/savepoint-");
    char parent[HF_GC_FILES_PATH_MAX];
    json_auto_t *found = json_array();
    struct hf_error ignored;

    if (name == NULL || !hf_savepoint_prefix_is_unique(a->history.job))
        return;
    snprintf(parent, sizeof parent, "%.*s", (int)(name - start), start);
    if (hf_checkpoints_list(a->inventory->places, parent, "chk-", found, &ignored, &ignored) ==
        HF_OK)
        add_savepoint_directory(a, parent);
}

static void take_storage(struct advising *a)
{
    struct hf_storage_index *index = &a->inventory->index;
    char prefix[7];
    const char *uri;
    json_t *value;

    hf_storage_index_search_roots(index, a->inventory->places);
    snprintf(prefix, sizeof prefix, "%.6s", a->history.job);
    json_object_foreach(json_object_get(index->savepoints, prefix), uri, value)
        add_savepoint_directory(a, uri);
    json_object_foreach(a->inventory->savepoint_directories, uri, value) take_configured(a, uri);
    take_configured(a, hf_text_or(a->job->savepoint_directory, ""));
    take_start_directory(a);
    if (hf_job_id_is_fixed(a->history.job) || a->job->found_in != NULL ||
        (a->history.assumption == NULL && hf_text_or(a->history.directory, NULL) != NULL))
        return;
    json_object_foreach(index->jobs, uri, value)
    {
        if (strcmp(json_string_value(value), a->history.job) == 0)
            take_folder(a, uri);
    }
}

static void find_directory(const struct advising *a)
{
    const json_t *recorded = a->history.recorded;

    for (size_t i = 0; i < json_array_size(recorded); i++) {
        if (hf_job_directory_of(hf_json_text(json_array_get(recorded, i), "path"), a->history.job,
                                a->out->directory))
            return;
    }
    snprintf(a->out->directory, sizeof a->out->directory, "%s",
             hf_text_or(a->history.directory, ""));
}

/* ---------------------------------------------------------------------------- the selection */

static void select_again(const struct advising *a)
{
    struct hf_selection *s = &a->out->selection;
    int attempt = 0;

    do {
        hf_selection_release(s);
        hf_select_checkpoint(a->inventory->places, &a->history, s);
    } while (++attempt < ATTEMPTS_WHILE_RUNNING && a->history.runs &&
             s->verdict == HF_NOT_RESTORABLE && json_array_size(s->skipped) > 0);
}

static void doubt(const struct advising *a, const struct hf_error *why)
{
    struct hf_selection *s = &a->out->selection;

    if (why->status == HF_OK || s->incomplete.status != HF_OK)
        return;
    s->incomplete = *why;
    if (s->chosen == NULL) {
        s->verdict = HF_NOT_CHECKED;
        s->reason = *why;
    }
}

/* The newest candidate of the selection, restorable or not. */
static const json_t *newest_of(const struct hf_selection *s)
{
    return json_array_size(s->skipped) > 0 ? json_array_get(s->skipped, 0) : s->chosen;
}

static bool may_continue(const struct advising *a, const json_t *savepoint, uint64_t *out_id)
{
    const json_t *newest = newest_of(&a->out->selection);
    const char *path = hf_json_text(savepoint, "path");
    struct hf_verification v;

    if (hf_candidate_time(savepoint) < hf_candidate_time(newest) ||
        hf_candidate_time(savepoint) < hf_json_int(a->job->run, "started_at") ||
        (hf_run_record_has_ended(a->job->run) && hf_json_int(a->job->run, "ended_at") != 0 &&
         hf_candidate_time(savepoint) >
             hf_json_int(a->job->run, "ended_at") + HF_NEWEST_TOLERANCE_MS))
        return false;
    struct hf_verifier *verifier = hf_verifier_new(a->inventory->places);
    const bool is_read = hf_verify_metadata(verifier, path, &v);
    *out_id = v.checkpoint_id;
    hf_verification_release(&v);
    hf_verifier_free(verifier);
    return !is_read ||
           ((json_int_t)*out_id > hf_json_int(newest, "id") &&
            !hf_programs_differ(a->inventory->places, path, hf_json_text(newest, "path")));
}

/* The savepoints of applications have the same prefix. One counts as the job's if it alone can follow the
 * job's last checkpoint, has the next ID, and was written when the job finished. */
static void check_unowned(struct advising *a)
{
    const struct hf_selection *s = &a->out->selection;
    const json_t *run = a->job->run;
    json_auto_t *found = NULL;
    uint64_t found_id = 0;
    struct hf_error why = {0};
    size_t count = 0;
    json_t *savepoint;
    size_t i;

    if (a->history.runs ||
        (hf_run_record_has_ended(run) && json_is_true(json_object_get(newest_of(s), "savepoint")) &&
         strcmp(hf_json_text(newest_of(s), "origin"), "recorded") == 0))
        return;
    json_array_foreach(s->unowned, i, savepoint)
    {
        uint64_t id = 0;
        if (!may_continue(a, savepoint, &id))
            continue;
        if (count++ == 0 || hf_candidate_time(savepoint) > hf_candidate_time(found)) {
            json_decref(found);
            found = json_incref(savepoint);
            found_id = id;
        }
    }
    if (count == 1 && strcmp(hf_json_text(run, "status"), "finished") == 0 &&
        (json_int_t)found_id == hf_json_int(newest_of(s), "id") + 1 &&
        hf_candidate_time(found) + HF_NEWEST_TOLERANCE_MS > hf_json_int(run, "ended_at")) {
        json_object_set_new(found, "why",
                            json_string("it follows the job's last checkpoint, and was written "
                                        "when the job finished"));
        json_array_append(a->history.declared, found);
        select_again(a);
    } else if (count > 0) {
        hf_error_set(&why, HF_UNAVAILABLE,
                     "%.300s may be this job's savepoint, but its name does not identify the job",
                     hf_json_text(found, "path"));
        doubt(a, &why);
    }
}

/* Without a candidate, there is no older state that could be mistaken for the newest. */
static void check_final_savepoint(const struct advising *a, const char *folder)
{
    const struct hf_selection *s = &a->out->selection;
    const char *evidence = hf_final_savepoint_evidence(
        &(struct hf_final_savepoint_query){a->inventory, a->job, a->out, folder, a->earlier_run});

    if (evidence == NULL)
        return;
    if (evidence == a->job->unchecked_end)
        hf_error_set(
            &a->out->missed_savepoint, HF_UNAVAILABLE,
            "%.320s. Mount the cluster's storageDir, or give access to it with --flink-conf or "
            "--config. "
            "If you know where a stop would have written its savepoint, specify that with --folder",
            evidence);
    else
        hf_error_set(
            &a->out->missed_savepoint, HF_UNAVAILABLE,
            "the job may have been stopped with a savepoint that was not found, because %s. "
            "Specify the directory of its savepoints with --folder",
            evidence);
    if (s->chosen != NULL ||
        (newest_of(s) != NULL && a->job->run != NULL && !a->job->is_unfinished))
        doubt(a, &a->out->missed_savepoint);
}

/* Applications that replace each other in a cluster have the same job ID and directory. */
static void check_writer(const struct advising *a)
{
    const struct hf_inventory_job *job = a->job;
    const char *path = hf_json_text(a->out->selection.chosen, "path");
    const json_t *run = job->run;
    struct hf_error why = {0};

    if (path[0] == '\0' || hf_is_same_directory(path, hf_json_text(run, "restored_from")) ||
        json_is_object(json_object_get(run, "last_checkpoint")))
        return;
    while (run != NULL && !hf_is_same_directory(
                              path, hf_json_text(json_object_get(run, "last_checkpoint"), "path")))
        run = hf_run_record_of(&a->inventory->runs, job->cluster, job->history.job, run);
    if (!have_other_names(run, job->run))
        return;
    hf_error_set(&why, HF_UNAVAILABLE, "%.300s is of the job '%.100s', which had the same ID", path,
                 hf_json_text(run, "name"));
    doubt(a, &why);
}

/* The plugin has recorded each checkpoint of a run that has ended, except one whose commit has failed. Any
 * other is of a job that the daemon does not know, such as one on another HA service. */
static void check_end(const struct advising *a)
{
    const json_t *chosen = a->out->selection.chosen;
    const json_t *run = a->job->run;
    const json_t *last = json_object_get(run, "last_checkpoint");
    const char *origin = hf_json_text(chosen, "origin");
    /* Any job can take over a directory without a job ID, and within seconds. */
    const json_int_t tolerance_ms = strstr(a->out->directory, a->history.job) != NULL
                                        ? HF_NEWEST_TOLERANCE_MS
                                        : HF_NEWEST_SAME_TIME_MS;
    const bool is_late = hf_candidate_time(chosen) > hf_json_int(run, "ended_at") + tolerance_ms;
    struct hf_error why = {0};

    if (a->job->cluster == NULL || a->job->is_unfinished || !hf_run_record_has_ended(run) ||
        strcmp(hf_json_text(run, "ha"), "holdfast") != 0 || !json_is_object(last) ||
        json_is_true(json_object_get(chosen, "savepoint")))
        return;
    if (strcmp(origin, "directory") == 0
            ? is_late || hf_json_int(chosen, "id") > hf_json_int(last, "id") + 1
            : strcmp(origin, "recorded") == 0 && is_late &&
                  json_is_true(json_object_get(last, "discarded")))
        hf_error_set(
            &why, HF_UNAVAILABLE,
            "%.250s is not of the recorded run, which ended at checkpoint %lld. If the job "
            "has continued on another HA service, specify its directory instead",
            hf_json_text(chosen, "path"), (long long)hf_json_int(last, "id"));
    doubt(a, &why);
}

/* An earlier deployment with a fixed job ID may have used the directory, and this one another. */
static void check_assumption(const struct advising *a)
{
    struct hf_error why = {0};

    if (a->history.assumption != NULL && hf_job_id_is_fixed(a->history.job) &&
        strcmp(hf_json_text(a->out->selection.chosen, "origin"), "directory") == 0)
        hf_error_set(&why, HF_UNAVAILABLE,
                     "no record shows the job's directory, and other deployments have its job ID. "
                     "Specify the directory with --folder");
    doubt(a, &why);
}

/* A backup from before a job's first checkpoint does not show where the job has written it. */
static void check_backup(const struct advising *a, const char *folder)
{
    struct hf_selection *s = &a->out->selection;
    bool is_outdated = a->job->is_from_backup;
    struct hf_error why = {0};

    if (a->job->recovery != NULL && !a->history.runs) {
        struct hf_verifier *verifier = hf_verifier_new(a->inventory->places);
        struct hf_verification v;
        hf_verify_newer_state(verifier, a->job->recovery, &v);
        is_outdated = v.verdict != HF_RESTORABLE && !v.is_about_end;
        if (v.verdict != HF_RESTORABLE)
            json_array_append_new(s->warnings, json_string(v.reason.text));
        hf_verification_release(&v);
        hf_verifier_free(verifier);
    }
    if (is_outdated && folder[0] == '\0' &&
        (s->chosen == NULL ||
         hf_is_same_directory(hf_json_text(s->chosen, "path"), hf_text_or(a->history.start, ""))))
        hf_error_set(&why, HF_UNAVAILABLE,
                     "the job may have written a checkpoint or savepoint after the restored "
                     "backup. Specify its directory with --folder");
    doubt(a, &why);
}

/* Neither the trash nor a mirror has anything newer than the checkpoint that the HA service saw last. */
static bool has_last(const struct advising *a)
{
    const struct hf_selection *s = &a->out->selection;

    return s->verdict == HF_RESTORABLE && json_array_size(s->skipped) == 0 &&
           json_array_size(a->history.recorded) > 0 &&
           (a->job->observed == NULL || a->history.runs);
}

static void plan_put_back(const struct advising *a, const json_t *series)
{
    json_t *skipped;
    size_t i;

    json_array_foreach(a->out->selection.skipped, i, skipped)
    {
        struct hf_error why = {0};
        if (strcmp(hf_json_text(skipped, "verdict"), hf_restorability_name(HF_NOT_RESTORABLE)) != 0)
            continue;
        why.status = hf_missing_files_plan(&a->inventory->index, a->inventory->places, skipped,
                                           series, &a->out->put_back, &why);
        if (why.status == HF_OK)
            return;
        if (why.status != HF_NOT_FOUND &&
            hf_json_int(skipped, "id") != hf_json_int(a->out->selection.chosen, "id"))
            doubt(a, &why);
    }
}

static void take_copies(struct advising *a)
{
    struct hf_selection *s = &a->out->selection;
    struct hf_copies copies;

    hf_copies_find(a->inventory, a->job, &a->history, a->out->directory, &copies);
    a->history.copies = copies.candidates;
    if (json_array_size(copies.candidates) > 0)
        select_again(a);
    check_unowned(a);
    a->history.copies = NULL;
    plan_put_back(a, copies.series);
    doubt(a, &copies.unread_mirror);
    if (s->chosen == NULL || json_array_size(s->skipped) > 0)
        doubt(a, &copies.unread_trash);
    else if (copies.unread_trash.status != HF_OK && s->verdict == HF_RESTORABLE)
        json_array_append_new(s->warnings, json_string(copies.unread_trash.text));
    hf_copies_release(&copies);
}

/* With only a checkpoint ID, the verifier checks just the job graph and its JARs. */
static void check_program(struct hf_files_by_uri *places, const struct hf_inventory_job *job,
                          struct hf_error *lost)
{
    struct hf_verification v;

    if (job->recovery == NULL)
        return;
    const struct hf_job_recovery program = {.job = job->history.job,
                                            .graph = job->recovery->graph,
                                            .graph_uri = job->recovery->graph_uri,
                                            .blob_dir = job->recovery->blob_dir,
                                            .checkpoint_id = 1};
    struct hf_verifier *verifier = hf_verifier_new(places);
    hf_verify_job(verifier, &program, &v);
    if (v.verdict == HF_NOT_RESTORABLE)
        *lost = v.reason;
    hf_verification_release(&v);
    hf_verifier_free(verifier);
}

/* ---------------------------------------------------------------------------- the advice */

void hf_advice_add_searched(struct hf_advice *advice, const char *uri)
{
    if (advice->searched == NULL)
        advice->searched = json_array();
    for (size_t i = json_array_size(advice->searched); i-- > 0;) {
        const char *known = json_string_value(json_array_get(advice->searched, i));
        if (hf_is_within_directory(uri, known))
            return;
        if (hf_is_within_directory(known, uri))
            json_array_remove(advice->searched, i);
    }
    if (hf_text_or(uri, NULL) != NULL)
        json_array_append_new(advice->searched, json_string(uri));
}

static void note_searched(const struct advising *a, bool has_roots, bool has_mirrors)
{
    const struct hf_storage_index *index = &a->inventory->index;
    const char *uri;
    json_t *each;
    size_t i;

    hf_advice_add_searched(a->out, a->out->directory);
    json_array_foreach(a->history.savepoint_directories, i, each)
        hf_advice_add_searched(a->out, json_string_value(each));
    json_object_foreach(has_roots ? index->roots : NULL, uri, each)
        hf_advice_add_searched(a->out, uri);
    json_object_foreach(has_mirrors ? index->mirrors : NULL, uri, each)
        hf_advice_add_searched(a->out, uri);
}

static void select_own(struct advising *a, const char *folder)
{
    const bool has_id = a->history.job[0] != '\0';
    const bool searches_roots = has_id && !a->history.runs;

    if (a->job->run != NULL)
        take_run(a);
    if (folder[0] != '\0' && has_id)
        take_folder(a, folder);
    if (searches_roots)
        take_storage(a);
    find_directory(a);
    select_again(a);
    const bool is_settled = has_last(a);
    if (is_settled) {
        check_unowned(a);
    } else {
        hf_storage_index_search_roots(&a->inventory->index, a->inventory->places);
        take_copies(a);
    }
    if (!is_settled || (searches_roots && !hf_run_record_has_ended(a->job->run)))
        doubt(a, &a->inventory->index.unsearched_root);
    check_final_savepoint(a, folder);
    check_writer(a);
    check_end(a);
    check_assumption(a);
    check_backup(a, folder);
    note_searched(a, searches_roots, !is_settled);
}

/* Without a cluster, a fixed job ID does not show whose record it is. */
static void find_run(const struct hf_inventory *inventory, struct hf_inventory_job *job)
{
    const char *cluster =
        job->cluster != NULL ? job->cluster : hf_text_or(job->shown_cluster, NULL);

    if (cluster != NULL || !hf_job_id_is_fixed(job->history.job))
        job->run = hf_run_record_of(&inventory->runs, cluster, job->history.job, NULL);
    job->name = hf_text_or(job->name, hf_json_text(job->run, "name"));
    job->flink_version = hf_text_or(job->flink_version, hf_json_text(job->run, "flink_version"));
}

static json_t *copy_of(json_t *array)
{
    return array != NULL ? json_copy(array) : json_array();
}

void hf_advise(struct hf_inventory *inventory, struct hf_inventory_job *job, const char *folder,
               struct hf_advice *out)
{
    json_auto_t *recorded = copy_of(job->history.recorded);
    json_auto_t *declared = copy_of(job->history.declared);
    json_auto_t *foreign = copy_of(job->history.foreign);
    json_auto_t *savepoint_directories = copy_of(job->history.savepoint_directories);
    struct advising a = {.inventory = inventory, .job = job, .history = job->history, .out = out};

    *out = (struct hf_advice){.status = HF_OK};
    a.history.recorded = recorded;
    a.history.declared = declared;
    a.history.foreign = foreign;
    a.history.savepoint_directories = savepoint_directories;
    find_run(inventory, job);
    if (job->restore_points == NULL) {
        select_own(&a, folder);
    } else {
        snprintf(out->directory, sizeof out->directory, "%s", hf_text_or(job->original, ""));
        select_again(&a);
        hf_advice_add_searched(out, job->found_in);
    }
    check_program(inventory->places, job, &out->lost_program);
    if (job->run != NULL && !job->history.runs)
        out->successor = hf_run_record_successor(&inventory->runs, job->run);
    if (out->successor == NULL && !job->history.runs)
        out->successor = hf_restore_paths_successor(inventory, job->history.job, out);
    if (json_array_size(recorded) == 0 && inventory->has_min_age &&
        json_array_size(job->restore_points) > 0)
        hf_error_set(&out->selection.reason, HF_NOT_FOUND,
                     "no restore point is as old as --older-than requires; --all lists them");
    hf_advice_set_status(out);
}

static bool is_copy_of(const json_t *chosen, const json_t *skipped)
{
    return strcmp(hf_json_text(chosen, "origin"), "copy") == 0 &&
           hf_json_int(chosen, "id") == hf_json_int(skipped, "id") &&
           strcmp(hf_json_text(chosen, "job"), hf_json_text(skipped, "job")) == 0;
}

bool hf_advice_awaits_files(const struct hf_advice *advice)
{
    return advice->put_back != NULL &&
           !is_copy_of(advice->selection.chosen, json_object_get(advice->put_back, "checkpoint"));
}

void hf_advice_set_status(struct hf_advice *advice)
{
    const struct hf_selection *s = &advice->selection;

    if (s->verdict == HF_NOT_RESTORABLE)
        advice->status = s->has_metadata ? HF_CORRUPT : HF_NOT_FOUND;
    else if (s->verdict == HF_NOT_CHECKED || s->incomplete.status != HF_OK ||
             hf_advice_awaits_files(advice))
        advice->status = HF_UNAVAILABLE;
    else
        advice->status = HF_OK;
}

bool hf_advice_is_newest(const struct hf_inventory_job *job, const struct hf_advice *advice)
{
    const struct hf_selection *s = &advice->selection;
    const bool is_copy = strcmp(hf_json_text(s->chosen, "origin"), "copy") == 0;
    const json_t *skipped;
    size_t i;

    /* Only a record of the HA service shows that a copy is of the last checkpoint. */
    json_array_foreach(s->skipped, i, skipped)
    {
        if (!is_copy_of(s->chosen, skipped) ||
            strcmp(hf_json_text(skipped, "origin"), "recorded") != 0)
            return false;
    }
    return advice->status == HF_OK && advice->successor == NULL && job->restore_points == NULL &&
           (!is_copy || json_array_size(s->skipped) > 0);
}

void hf_advice_release(struct hf_advice *advice)
{
    hf_selection_release(&advice->selection);
    json_decref(advice->put_back);
    json_decref(advice->searched);
    advice->put_back = advice->searched = NULL;
}
