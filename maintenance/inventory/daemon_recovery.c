#include "maintenance/inventory/daemon_recovery.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "gc/formats/ha_files.h"
#include "gc/recovery_choice.h"
#include "maintenance/roots/failsafe_records.h"
#include "maintenance/orphans/archive.h"
#include "maintenance/roots/checkpoint_object.h"

#include <stdio.h>
#include <string.h>

static const char *keep(struct hf_job_recovery *out, const char *text)
{
    return hf_job_recovery_keep(out, HF_BYTES_OF_STRING(text));
}

/* Returns the entry, or NULL. The daemon lists checkpoints oldest first. */
static const json_t *take_checkpoint(const json_t *lists, struct hf_job_recovery *out)
{
    enum hf_recovery_choice choice = HF_RECOVERS_NOTHING;
    const json_t *chosen = NULL;
    const json_t *entry;
    const char *reason = "";
    size_t i;

    json_array_foreach(json_object_get(lists, "checkpoints"), i, entry)
    {
        reason = hf_json_text(entry, "quarantined");
        if (hf_recovery_choice_offer(&choice, HF_BYTES_OF_STRING(reason)))
            chosen = entry;
    }
    if (chosen != NULL)
        hf_job_recovery_set_entry(out, chosen, lists);
    else if (reason[0] != '\0')
        hf_error_set(&out->obstacle, HF_CORRUPT, "all checkpoints of the job are quarantined: %s",
                     reason);
    return chosen;
}

/* For a job without a connected leader. `newest` is its checkpoint entry, or NULL. */
static void seek_newer_state(struct hf_daemon_api api, const json_t *cluster, const json_t *lists,
                             const json_t *newest, struct hf_job_recovery *out)
{
    struct hf_newer_state_search search = {0};
    json_auto_t *daemon = NULL;
    struct hf_error why = {0};

    if (newest != NULL)
        hf_newer_state_set_checkpoint(
            &search, hf_text_or(hf_json_text(newest, "object"), hf_checkpoint_object(newest)),
            (uint64_t)hf_json_int(newest, "completed_ms"));
    const json_t *origin = json_object_get(lists, "origin");
    search.has_discards = json_array_size(json_object_get(lists, "discards")) > 0;
    /* An older daemon does not report the time. */
    if (json_array_size(json_object_get(lists, "of_former_owners")) > 0)
        search.set_aside_ms = json_object_get(lists, "set_aside_ms") != NULL
                                  ? (uint64_t)hf_json_int(lists, "set_aside_ms")
                                  : UINT64_MAX;
    const json_t *revision = json_object_get(lists, "revision");
    const bool is_current =
        newest == NULL
            ? search.has_discards || search.set_aside_ms == UINT64_MAX
            : json_object_get(newest, "completed_ms") == NULL ||
                  (revision != NULL && !hf_is_restore_step(search.object.token,
                                                           (uint64_t)json_integer_value(revision)));
    if ((is_current && origin == NULL) || out->job == NULL)
        return;
    /* A trash entry does not describe the store, and neither does a daemon up to 0.8.0. */
    const bool is_described = json_object_get(lists, "store_id") != NULL;
    const enum hf_status status =
        is_described ? HF_OK : api.get(api.arg, "/v1/status", &daemon, &why);
    const json_t *store = is_described ? lists : daemon;
    /* Only a checkpoint's fencing token gives a reason to suspect a restore. */
    if (status == HF_FORBIDDEN && newest == NULL) {
        out->note = hf_text_or(
            out->note,
            "not checked for state in another metadata store, which requires a read-only token");
    } else if (status != HF_OK) {
        out->newer_state_failure =
            keep(out, status == HF_FORBIDDEN ? "that requires a read-only token" : why.text);
    }
    hf_text_copy(search.store_id, sizeof search.store_id, hf_json_text(store, "store_id"));
    search.is_accepted = strcmp(hf_json_text(lists, "leader"), "silent") == 0;
    search.has_moved = json_object_get(origin, "former_run") != NULL;
    hf_text_copy(search.run, sizeof search.run,
                 hf_json_text(origin, search.has_moved ? "former_run" : "run"));
    search.is_foreign_run = strcmp(hf_json_text(origin, "store_id"), search.store_id) != 0;
    search.store = (struct hf_store_age){(uint64_t)hf_json_int(store, "store_made_ms"),
                                         (uint64_t)hf_json_int(store, "revision")};
    hf_newer_state_request(out, &search, hf_json_text(cluster, "storage_dir"),
                           hf_json_text(cluster, "cluster"));
}

/* For a job with a connected leader. */
static void seek_end(const json_t *lists, const json_t *newest, struct hf_job_recovery *out)
{
    out->newer.is_connected = true;
    out->newer.completed_ms = (uint64_t)hf_json_int(newest, "completed_ms");
    hf_text_copy(out->newer.run, sizeof out->newer.run,
                 hf_json_text(json_object_get(lists, "origin"), "run"));
}

/* A plugin up to 0.8.0 writes no run file, and an import may have been unable to. */
static bool lacks_run_file_since_backup(const json_t *graph, const json_t *lists)
{
    return json_object_get(json_object_get(lists, "origin"), "store_id") == NULL &&
           hf_is_restore_step((uint64_t)hf_json_int(graph, "revision"),
                              (uint64_t)hf_json_int(lists, "revision"));
}

static enum hf_status take_graph(struct hf_daemon_api api, const char *path, const char *query,
                                 const json_t *graph, bool is_led, struct hf_job_recovery *out,
                                 struct hf_error *err)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    char request[HF_GC_FILES_PATH_MAX];
    const char *reason = hf_json_text(graph, "quarantined");

    if (hf_quarantine_is_obstacle(reason, is_led)) {
        hf_job_recovery_quarantine(out, reason);
        return HF_OK;
    }
    snprintf(request, sizeof request, "%s/graphs/%s%s", path, out->job, query);
    struct hf_error why = {0};
    json_auto_t *info = NULL;
    enum hf_status status =
        hf_daemon_get(&api, &info, &why, "%s/graphs/%s/info%s", path, out->job, query);
    if (status == HF_OK)
        status = api.get_bytes(api.arg, request, hf_json_text(info, "digest"), &bytes, &why);
    if (status == HF_FORBIDDEN || status == HF_NOT_FOUND || status == HF_TOO_LARGE) {
        hf_error_set(&out->obstacle, HF_UNAVAILABLE, "the job graph was not checked: %s", why.text);
        return HF_OK;
    }
    if (status != HF_OK)
        return hf_error_set(err, status, "%s", why.text);
    out->graph.data = (const uint8_t *)hf_job_recovery_keep(out, hf_buf_bytes(&bytes));
    out->graph.size = out->graph.data != NULL ? bytes.size : 0;
    return HF_OK;
}

static void take_blob_dir(const json_t *cluster, struct hf_job_recovery *out)
{
    const char *storage = hf_json_text(cluster, "storage_dir");
    char directory[HF_GC_FILES_PATH_MAX];

    if (storage[0] != '\0' && hf_ha_blob_directory(storage, hf_json_text(cluster, "cluster"),
                                                   directory, sizeof directory))
        out->blob_dir = keep(out, directory);
}

/* Only the daemon knows this. It applies until the job stores another checkpoint. */
static void take_refusal(const json_t *recovery, struct hf_job_recovery *out)
{
    const char *reason = hf_json_text(recovery, "reason");
    const json_int_t checked = hf_json_int(json_object_get(recovery, "checkpoint"), "id");

    if (strncmp(reason, HF_VERIFY_REFUSED, strlen(HF_VERIFY_REFUSED)) == 0 &&
        out->checkpoint_id <= (uint64_t)checked)
        hf_error_set(&out->obstacle, HF_CORRUPT, "%s", reason);
}

/* Call after hf_failsafe_records_add. */
static void take_failsafe_end(const json_t *lists, struct hf_job_recovery *out)
{
    if (out->job != NULL && json_object_get(json_object_get(lists, "unreported"), "result") != NULL)
        hf_error_set(&out->obstacle, HF_CORRUPT,
                     "job %s has ended in failsafe mode, and its result waits on the storage",
                     out->job);
}

bool hf_daemon_leader_may_be_connected(const json_t *lists)
{
    return strcmp(hf_text_or(hf_json_text(lists, "leader"), "connected"), "connected") == 0;
}

/* `places` is for the records of failsafe mode, or NULL. */
static enum hf_status job_read(struct hf_daemon_api api, const char *path, const char *job,
                               struct hf_files_by_uri *places, struct hf_job_recovery *out,
                               struct hf_error *err)
{
    struct hf_error unread = {0};
    json_auto_t *cluster = NULL;
    json_auto_t *about = NULL;
    json_auto_t *lists = NULL;

    out->job = keep(out, job);
    enum hf_status status = api.get(api.arg, path, &cluster, err);
    if (status == HF_OK)
        status = hf_daemon_get(&api, &about, err, "%s/jobs/%s", path, job);
    const json_t *graph = json_object_get(about, "graph");
    const bool is_led = hf_json_text(about, "holder")[0] != '\0';
    if (status == HF_OK && json_is_object(graph))
        status = take_graph(api, path, "", graph, is_led, out, err);
    if (status == HF_OK)
        status = hf_daemon_get(&api, &lists, err, "%s/jobs/%s/checkpoints", path, job);
    if (status != HF_OK)
        return status;
    const bool has_records = hf_failsafe_records_add(places, job, lists, &unread) == HF_OK;
    const json_t *newest = take_checkpoint(lists, out);
    if (!has_records && out->obstacle.status == HF_OK)
        out->obstacle = unread;
    take_failsafe_end(lists, out);
    take_refusal(json_object_get(about, "recovery"), out);
    take_blob_dir(cluster, out);
    if (!is_led || !hf_daemon_leader_may_be_connected(lists))
        seek_newer_state(api, cluster, lists, newest, out);
    else
        seek_end(lists, newest, out);
    if (!is_led && newest == NULL && json_is_object(graph) &&
        lacks_run_file_since_backup(graph, lists))
        out->note = hf_text_or(out->note,
                               "the job is from a backup and has no run file, so only a missing "
                               "JAR would show that it has ended since");
    return HF_OK;
}

enum hf_status hf_daemon_job_recovery(struct hf_daemon_api api, const char *path, const char *job,
                                      struct hf_job_recovery *out, struct hf_error *err)
{
    return job_read(api, path, job, NULL, out, err);
}

void hf_daemon_trashed_job_recovery(struct hf_daemon_api api, const char *path,
                                    const char *trash_id, const json_t *answer, const json_t *job,
                                    struct hf_job_recovery *out)
{
    struct hf_error why = {0};
    char query[48] = "";

    if (trash_id != NULL)
        snprintf(query, sizeof query, "?trash=%.32s", trash_id);
    out->job = keep(out, hf_json_text(job, "id"));
    if (out->job != NULL && take_graph(api, path, query, job, false, out, &why) != HF_OK)
        hf_error_set(&out->obstacle, why.status == HF_CORRUPT ? HF_CORRUPT : HF_UNAVAILABLE,
                     "the job graph could not be read: %s", why.text);
    seek_newer_state(api, answer, job, take_checkpoint(job, out), out);
    take_failsafe_end(job, out);
    take_blob_dir(answer, out);
}

void hf_daemon_application_recovery(struct hf_daemon_api api, const char *path,
                                    const char *trash_id, const json_t *cluster, const json_t *info,
                                    struct hf_job_recovery *out)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    char request[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    out->job = keep(out, hf_json_text(info, "id"));
    out->is_application = true;
    /* An application's waiting result is named after its ID. */
    hf_text_copy(out->newer.run, sizeof out->newer.run, hf_json_text(info, "id"));
    out->checkpoint_id = 1; /* so that the verifier looks for no restore path */
    take_blob_dir(cluster, out);
    snprintf(request, sizeof request, "%s/applications/%s%s%s", path, hf_json_text(info, "id"),
             trash_id != NULL ? "?trash=" : "", trash_id != NULL ? trash_id : "");
    if (json_is_string(json_object_get(info, "quarantined"))) {
        hf_error_set(&out->obstacle, HF_CORRUPT, "it is quarantined: %.400s",
                     hf_json_text(info, "quarantined"));
    } else if (api.get_bytes(api.arg, request, hf_json_text(info, "digest"), &bytes, &why) !=
               HF_OK) {
        hf_error_set(&out->obstacle, why.status == HF_CORRUPT ? HF_CORRUPT : HF_UNAVAILABLE, "%s",
                     why.text);
    } else {
        out->graph.data = (const uint8_t *)hf_job_recovery_keep(out, hf_buf_bytes(&bytes));
        out->graph.size = out->graph.data != NULL ? bytes.size : 0;
    }
}

struct stored_job {
    struct hf_daemon_api api;
    const char *path;
    const char *job;
    struct hf_files_by_uri *places;
};

static enum hf_status reload(void *arg, struct hf_job_recovery *job, struct hf_error *err)
{
    const struct stored_job *stored = arg;

    return job_read(stored->api, stored->path, stored->job, stored->places, job, err);
}

void hf_daemon_job_verify(struct hf_daemon_api api, const char *path, struct hf_verifier *verifier,
                          const struct hf_job_recovery *job, struct hf_verification *out)
{
    struct stored_job stored = {api, path, job->job, hf_verifier_places(verifier)};
    struct hf_job_recovery with_records = {0};
    json_auto_t *lists = NULL;
    struct hf_error ignored;

    if (hf_daemon_get(&api, &lists, &ignored, "%s/jobs/%s/checkpoints", path, job->job) == HF_OK &&
        json_object_get(lists, "failsafe") != NULL &&
        reload(&stored, &with_records, &ignored) == HF_OK)
        job = &with_records;
    hf_verify_live_job(verifier, job, reload, &stored, out);
    hf_job_recovery_release(&with_records);
}
