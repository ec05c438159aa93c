#include "maintenance/verify/newer_state.h"

#include "base/memory.h"
#include "base/quarantine_reason.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/roots/waiting_result.h"
#include "maintenance/verify/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FROM_BACKUP \
    "job %s would resume from checkpoint %" PRIu64 " of a restored backup, although "
#define ALLOW_OLDER "start the JobManager with holdfast.recovery.allow-older-checkpoint: true"
#define DELETE_IF_ENDED                                                                 \
    "if it has ended, stop its JobManagers, and run `holdfast jobs delete`, or for an " \
    "application `holdfast clusters delete`"
#define RESUBMIT                                                                                \
    "stop the cluster, run `holdfast jobs delete`, and start the job from the checkpoint that " \
    "`holdfast recover` names"

/* An import may spell the scheme and the authority differently. */
static uint64_t directory_hash(const char *uri, size_t size)
{
    const struct hf_uri parsed = hf_uri_parse_bytes((struct hf_bytes){(const uint8_t *)uri, size});

    return hf_text_hash(HF_TEXT_HASH, parsed.path, parsed.path_size);
}

void hf_newer_state_set_checkpoint(struct hf_newer_state_search *search, const char *object,
                                   uint64_t completed_ms)
{
    const char *slash = strrchr(object, '/');

    search->has_checkpoint = true;
    search->completed_ms = completed_ms;
    search->has_object =
        slash != NULL && hf_object_name_parse(HF_BYTES_OF_STRING(slash + 1), &search->object);
    if (search->has_object)
        search->object_directory = directory_hash(object, (size_t)(slash - object));
    else
        search->object = (struct hf_object_name){0};
}

void hf_newer_state_request(struct hf_job_recovery *job, const struct hf_newer_state_search *search,
                            const char *storage_dir, const char *cluster_id)
{
    char uri[HF_GC_FILES_PATH_MAX];

    if (storage_dir[0] == '\0' || search->store_id[0] == '\0')
        return;
    job->newer = *search;
    if (search->is_accepted) {
        job->newer.is_foreign_run = false;
        return;
    }
    if (search->run[0] == '\0' ||
        (search->has_checkpoint && search->completed_ms >= search->store.made_ms))
        job->newer.is_foreign_run = false;
    if ((search->has_checkpoint
             ? hf_is_from_backup(search->store, search->object.token, search->completed_ms)
             : !search->has_discards &&
                   (search->set_aside_ms == 0 || search->set_aside_ms < search->store.made_ms)) &&
        hf_gc_path(uri, NULL, "%.*s/%s/checkpoints_%s", (int)hf_path_size(storage_dir, 0),
                   storage_dir, cluster_id, job->job) == HF_OK)
        job->objects_dir = hf_job_recovery_keep(job, HF_BYTES_OF_STRING(uri));
}

struct object {
    struct hf_object_name name;
    uint64_t written_ms;
};

struct listing {
    const struct hf_newer_state_search *search;
    size_t files; /* that were written after search->set_aside_ms */
    struct object *objects;
    size_t count;
    char foreign_store[HF_STORE_ID_DIGITS + 1]; /* of a submission record */
    bool has_run_file;                          /* of any run */
    bool has_foreign_run;
};

static enum hf_status on_file(void *arg, const struct hf_gc_entry *entry)
{
    struct listing *l = arg;
    const struct hf_bytes name = HF_BYTES_OF_STRING(entry->path);
    struct object object = {.written_ms = entry->modified_ms};
    struct hf_store_ids own = {0};

    l->files += l->search->set_aside_ms == 0 || entry->modified_ms > l->search->set_aside_ms;
    memcpy(own.at[0], l->search->store_id, sizeof own.at[0]);
    if (hf_submission_record_of(name, &own) == HF_FOREIGN_RECORD)
        hf_submission_record_store(name, l->foreign_store);
    if (hf_is_run_file(entry->path)) {
        l->has_run_file = true;
        l->has_foreign_run |= strcmp(entry->path + strlen(HF_RUN_FILE_PREFIX), l->search->run) == 0;
    }
    if (!hf_object_name_parse(name, &object.name))
        return HF_OK;
    struct object *objects = hf_grow(l->objects, l->count, sizeof *objects);
    if (objects == NULL)
        return HF_NO_MEMORY;
    objects[l->count++] = object;
    l->objects = objects;
    return HF_OK;
}

/* Nothing else about a job without checkpoints may require access to this storage. */
static bool list(struct hf_check *c, const char *uri, struct listing *l)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error why = {0};

    enum hf_status status =
        hf_files_by_uri_find_to_list(c->verifier->places, uri, &files, path, &why);
    const bool is_accessible = status == HF_OK;
    if (is_accessible)
        status = files->ops->list(files, path, false, on_file, l, &why);
    if (status == HF_OK || (is_accessible && status == HF_NOT_FOUND))
        return true;
    if (!l->search->has_checkpoint && !l->search->is_foreign_run &&
        (!is_accessible || status == HF_FORBIDDEN))
        hf_check_note(c, "not checked for state in another metadata store: %s", why.text);
    else
        hf_check_problem(c, HF_NOT_CHECKED, uri, "was not checked for newer state: %s", why.text);
    return false;
}

/* The IDs of different runs are not comparable, so an object of another series counts by its time. */
static const struct object *latest_after(const struct listing *l, uint64_t listed_id)
{
    const struct hf_newer_state_search *s = l->search;
    const struct object *latest = NULL;
    uint64_t written_ms = s->completed_ms;

    for (size_t i = 0; s->has_object && i < l->count; i++) {
        if (hf_object_name_equal(&l->objects[i].name, &s->object))
            written_ms = l->objects[i].written_ms;
    }
    for (size_t i = 0; i < l->count; i++) {
        const struct object *o = &l->objects[i];
        const bool is_uncommitted = o->written_ms >= s->store.made_ms &&
                                    !hf_is_restore_step(o->name.token, s->store.revision);
        const bool is_later = s->has_object && strcmp(o->name.series, s->object.series) == 0
                                  ? o->name.id > s->object.id
                                  : o->written_ms > written_ms;
        const bool is_imported_copy = o->name.token == 0 && o->name.id <= listed_id;
        if (!is_uncommitted && !is_imported_copy && is_later &&
            (latest == NULL || o->written_ms > latest->written_ms ||
             (o->written_ms == latest->written_ms && o->name.id > latest->name.id)))
            latest = o;
    }
    return latest;
}

/* A local directory also seems empty if its volume is not mounted here. `uri` is two levels below
 * high-availability.storageDir. */
static bool check_mount(struct hf_check *c, const char *uri)
{
    const char *local = hf_uri_local_path(uri);
    char path[HF_GC_FILES_PATH_MAX];

    hf_text_copy(path, sizeof path, hf_text_or(local, ""));
    for (int level = 0; level < 2 && strrchr(path, '/') != NULL; level++)
        *strrchr(path, '/') = '\0';
    if (path[0] == '\0' || access(path, F_OK) == 0)
        return true;
    hf_check_problem(c, HF_NOT_CHECKED, uri,
                     "was not checked for newer state: it is not mounted here, or it was deleted");
    return false;
}

/* The plugin deletes a run's objects when the run ends. */
static void check_end(struct hf_check *c, const struct hf_job_recovery *job,
                      const struct listing *l)
{
    const struct hf_newer_state_search *s = l->search;
    bool is_gone = s->has_object && s->object_directory ==
                                        directory_hash(job->objects_dir, strlen(job->objects_dir));

    for (size_t i = 0; is_gone && i < l->count; i++)
        is_gone = strcmp(l->objects[i].name.series, s->object.series) != 0;
    if (!is_gone || !check_mount(c, job->objects_dir))
        return;
    hf_check_problem(c, HF_NOT_RESTORABLE, "",
                     FROM_BACKUP "its checkpoint objects are gone, as after a job's end", job->job,
                     job->checkpoint_id);
    hf_check_note(c, DELETE_IF_ENDED);
    hf_check_note(c, "to resume it from that checkpoint, " ALLOW_OLDER);
}

static void check_backup(struct hf_check *c, const struct hf_job_recovery *job,
                         const struct listing *l)
{
    const struct object *later = latest_after(l, job->checkpoint_id);

    if (later == NULL) {
        check_end(c, job, l);
        return;
    }
    hf_check_problem(c, HF_NOT_RESTORABLE, "",
                     FROM_BACKUP "it has since written checkpoint %" PRIu64, job->job,
                     job->checkpoint_id, later->name.id);
    hf_check_note(c, "to keep that state, " RESUBMIT);
    hf_check_note(c, "to repeat the later output instead, " ALLOW_OLDER);
}

static void check_other_store(struct hf_check *c, const struct hf_job_recovery *job)
{
    struct listing records = {.search = &job->newer};
    char uri[HF_GC_FILES_PATH_MAX];

    if (job->blob_dir != NULL &&
        hf_gc_path(uri, NULL, "%s/job_%s", job->blob_dir, job->job) == HF_OK &&
        list(c, uri, &records) && records.foreign_store[0] != '\0') {
        hf_check_problem(c, HF_NOT_RESTORABLE, "",
                         "job %s would start without its latest state, although another metadata "
                         "store has checkpoints of it",
                         job->job);
        hf_check_note(c, "if the store %s is lost, " RESUBMIT, records.foreign_store);
        hf_check_note(c,
                      "to start without that state, delete the files " HF_SUBMISSION_RECORD_PREFIX
                      "%s-* in %.300s",
                      records.foreign_store, uri);
    }
    hf_free(records.objects);
}

static void check_run_file(struct hf_check *c, const struct hf_job_recovery *job)
{
    struct listing l = {.search = &job->newer};
    char uri[HF_GC_FILES_PATH_MAX];

    const bool is_missing = job->blob_dir != NULL &&
                            hf_gc_path(uri, NULL, "%s/job_%s", job->blob_dir, job->job) == HF_OK &&
                            list(c, uri, &l) && !l.has_foreign_run;

    if (is_missing && !l.has_run_file && job->newer.has_moved) {
        hf_check_problem(c, HF_NOT_CHECKED, "",
                         "job %s is from a backup or a copy of the metadata store, and its run "
                         "file is not in the cluster's new storageDir",
                         job->job);
        hf_check_note(c,
                      "the next JobManager looks in the previous storageDir, and starts the job "
                      "only if it has not ended");
    } else if (is_missing && check_mount(c, job->blob_dir)) {
        hf_check_problem(c, HF_NOT_RESTORABLE, "",
                         "job %s is from a backup or a copy of the metadata store, and %s",
                         job->job,
                         l.has_run_file ? "has since been submitted again"
                                        : "its run file is gone, as after a job's end");
        hf_check_note(c, "%s",
                      l.has_run_file ? "to run the later version, stop its JobManagers, run "
                                       "`holdfast jobs delete`, and submit it again"
                                     : DELETE_IF_ENDED);
        hf_check_note(c, "to run the stored job instead, " ALLOW_OLDER);
    }
    hf_free(l.objects);
}

static void check_waiting_result(struct hf_check *c, const struct hf_job_recovery *job)
{
    const struct hf_waiting_result_query query = {job->blob_dir, job->job, job->newer.run,
                                                  job->newer.completed_ms};
    json_auto_t *waiting = NULL;
    struct hf_error why = {0};

    if (job->blob_dir == NULL)
        return;
    const bool is_checked =
        hf_waiting_result_read(c->verifier->places, query, &waiting, &why) == HF_OK;
    if (waiting != NULL) {
        hf_check_problem(c, HF_NOT_RESTORABLE, "",
                         "%s %s has ended during an outage, and its result waits on the storage",
                         job->is_application ? "application" : "job", job->job);
        hf_check_note(c, "start a JobManager of the cluster, which completes the cleanup");
    } else if (!is_checked && !job->newer.is_connected) {
        hf_check_problem(c, HF_NOT_CHECKED, "", "%s", why.text);
    }
}

void hf_check_newer_state(struct hf_check *c, const struct hf_job_recovery *job)
{
    struct listing l = {.search = &job->newer};

    if (job->newer_state_failure != NULL)
        hf_check_problem(c, HF_NOT_CHECKED, "",
                         "the job was not checked for newer state than the daemon has: %s",
                         job->newer_state_failure);
    if (job->objects_dir != NULL && list(c, job->objects_dir, &l)) {
        if (job->newer.has_checkpoint)
            check_backup(c, job, &l);
        else if (l.files > 0)
            check_other_store(c, job);
    }
    if (job->newer.is_foreign_run && c->out->verdict == HF_RESTORABLE)
        check_run_file(c, job);
    if (job->newer.run[0] != '\0' && c->out->verdict == HF_RESTORABLE) {
        check_waiting_result(c, job);
        c->out->is_about_end = c->out->verdict != HF_RESTORABLE;
    }
    hf_free(l.objects);
}

void hf_verify_newer_state(struct hf_verifier *verifier, const struct hf_job_recovery *job,
                           struct hf_verification *out)
{
    struct hf_check c;

    if (!hf_check_begin(&c, verifier, out))
        return;
    if (hf_quarantine_is_refusal(job->obstacle.text))
        hf_check_problem(&c, HF_NOT_RESTORABLE, "", "%s", job->obstacle.text);
    else
        hf_check_newer_state(&c, job);
}
