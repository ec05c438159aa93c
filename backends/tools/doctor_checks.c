/* Tries a store for `holdfast doctor`, one right after the other, so that the report names the one
 * that is missing: open, create, read, list, remove; then the promises (blob_probe.h), and on a
 * bucket that holds a store the guard (blob_guard.h). Each call is started and then waited for, on
 * a loop of its own. */
#include "backends/tools/doctor_checks.h"

#include "backends/bucket/bucket_policy.h"
#include "backends/common/blob_guard.h"
#include "backends/common/blob_wait.h"
#include "backends/folder/blob_file.h"
#include "backends/registry.h"
#include "backends/tools/store_fence.h"
#include "loop/clock.h"
#include "loop/wait.h"
#include "store/marker.h"
#include "store/moved.h"
#include "store/record.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { FOLDER_MAX = 2048, FOLDER_DEPTH = 4, NAME_SIZE = 64, BODY_MAX = 64, MARK_MAX = 4096 };

/* One trial: the store that is open, and what is waited for. */
struct attempt {
    struct hf_store_trial *trial;
    uv_loop_t loop;
    struct hf_blob *blob;
    struct hf_blob_waited call;
};

/* The outcome of the guard, which makes many calls. */
struct probing {
    bool is_done;
    enum hf_status status;
    struct hf_error error;
};

static void probe_cb(void *arg, enum hf_status status, const struct hf_error *err)
{
    struct probing *p = arg;

    p->is_done = true;
    p->status = status;
    if (err != NULL)
        p->error = *err;
}

/* Records the outcome of a step. True when it went well. */
static bool trial_note(struct hf_store_trial *trial, enum hf_trial_step step, enum hf_status status,
                       const struct hf_error *err)
{
    trial->steps[step] = (struct hf_trial_result){.was_tried = true, .status = status};
    if (status != HF_OK)
        trial->steps[step].error = *err;
    return status == HF_OK;
}

/* Waits for the call that was started last, and records its outcome. */
static bool attempt_finish(struct attempt *a, enum hf_trial_step step)
{
    struct hf_error err;
    enum hf_status status = hf_blob_wait(&a->loop, &a->call, &err);

    return trial_note(a->trial, step, status, &err);
}

/* Tries create, read, list and remove one by one. False when one is missing. */
static bool try_rights(struct attempt *a, const char *name)
{
    struct hf_store_trial *trial = a->trial;
    bool fine;

    trial->before_ms = hf_clock_wall_ms();
    hf_blob_create(a->blob, &a->call.req, name, HF_BYTES_OF_STRING("doctor"), hf_blob_waited_cb);
    if (!attempt_finish(a, HF_TRIAL_CREATE))
        return false;
    trial->after_ms = hf_clock_wall_ms();
    hf_blob_read(a->blob, &a->call.req, name, 0, 0, BODY_MAX, hf_blob_waited_cb);
    fine = attempt_finish(a, HF_TRIAL_READ);
    hf_blob_list(a->blob, &a->call.req, name, "", hf_blob_waited_cb);
    if (!attempt_finish(a, HF_TRIAL_LIST))
        fine = false;
    else if (a->call.req.entry_count == 1)
        trial->modified_ms = a->call.req.entries[0].modified_ms;
    hf_blob_remove(a->blob, &a->call.req, name, hf_blob_waited_cb);
    return attempt_finish(a, HF_TRIAL_REMOVE) && fine;
}

/* Only where the bucket holds a store already: an object that was written long ago must be refused
 * too. */
static void try_guard(struct attempt *a)
{
    struct hf_blob_guard_wait wait;
    struct probing probing = {0};

    hf_blob_read(a->blob, &a->call.req, HF_STORE_META_NAME, 0, 0, MARK_MAX, hf_blob_waited_cb);
    if (hf_blob_wait(&a->loop, &a->call, NULL) != HF_OK)
        return;
    struct hf_blob_guard *guard = hf_blob_guard_new(a->blob, hf_buf_bytes(&a->call.req.data));
    hf_assert(guard != NULL);
    hf_blob_guard_ask(guard, &wait, probe_cb, &probing);
    hf_loop_run_until(&a->loop, &probing.is_done);
    trial_note(a->trial, HF_TRIAL_PROMISES, probing.status, &probing.error);
    hf_blob_guard_free(guard);
}

/* A read that fails is reported by try_rights. */
static void moved_read(struct attempt *a)
{
    hf_blob_read(a->blob, &a->call.req, HF_MOVED_NAME, 0, 0, HF_MOVED_SIZE_MAX, hf_blob_waited_cb);
    if (hf_blob_wait(&a->loop, &a->call, NULL) == HF_OK)
        hf_moved_error(hf_buf_bytes(&a->call.req.data), &a->trial->moved);
}

/* Reads the file directly, because a daemon may hold the store's lock. */
static void moved_read_folder(struct hf_store_trial *trial, const char *folder)
{
    char path[FOLDER_MAX];
    uint8_t note[HF_MOVED_SIZE_MAX];

    snprintf(path, sizeof path, "%s/" HF_MOVED_NAME, folder);
    FILE *file = fopen(path, "rbe");
    if (file == NULL)
        return;
    hf_moved_error((struct hf_bytes){note, fread(note, 1, sizeof note, file)}, &trial->moved);
    fclose(file);
}

static enum hf_status marker_read(struct attempt *a, const char *name, struct hf_error *err)
{
    hf_blob_read(a->blob, &a->call.req, name, 0, 0, MARK_MAX, hf_blob_waited_cb);
    return hf_blob_wait(&a->loop, &a->call, err);
}

/* The read-only part of daemon/store_start.h. HF_OK sets `out_id`, unless the location is empty. */
static enum hf_status marker_check(struct attempt *a, const char *url, struct hf_id *out_id,
                                   struct hf_error *err)
{
    const struct hf_blob_req *req = &a->call.req;
    char example[HF_BLOB_NAME_MAX + 1];
    struct hf_id copy_id;
    uint64_t made_ms;

    enum hf_status status = marker_read(a, HF_STORE_META_NAME, err);
    if (status == HF_NOT_FOUND) {
        hf_blob_list(a->blob, &a->call.req, "", "", hf_blob_waited_cb);
        status = hf_blob_wait(&a->loop, &a->call, err);
        a->trial->is_empty = status == HF_OK && req->entry_count == 0;
        if (status != HF_OK || a->trial->is_empty)
            return status;
        snprintf(example, sizeof example, "%s", req->entries[0].name);
        status = marker_read(a, HF_STORE_META_NAME, err);
        if (status == HF_NOT_FOUND)
            return hf_marker_missing_error(url, example, err);
    }
    if (status == HF_OK)
        status = hf_marker_check(url, hf_buf_bytes(&req->data), out_id, &made_ms, err);
    if (status != HF_OK)
        return status;
    status = marker_read(a, HF_STORE_COPY_META_NAME, err);
    if (status == HF_OK)
        return hf_marker_check_copy(url, hf_buf_bytes(&req->data), &copy_id, &made_ms, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* Only corruption is a result. Daemons may be running, and try_rights reports failed requests. */
static void log_check(struct attempt *a, const struct hf_id *store_id)
{
    struct hf_store_contents contents = {0};
    struct hf_store_fence fence = {
        .loop = &a->loop, .blob = a->blob, .contents = &contents, .store_id = store_id};
    struct hf_error err = {0};

    if (hf_store_fence_find(&fence, &err) == HF_CORRUPT) {
        if (!fence.has_no_log)
            hf_error_wrap(&err, HF_CORRUPT, "see 'Data corruption' in docs/operations/README.md");
        trial_note(a->trial, HF_TRIAL_OPEN, HF_CORRUPT, &err);
    }
    hf_store_fence_release(&fence);
    hf_store_contents_release(&contents);
}

/* Call it after the trial's own objects were removed, because they make a location non-empty. */
static void contents_check(struct hf_store_trial *trial, const struct hf_config *config)
{
    const struct hf_backend_options options = {
        .folder = {.shared = true, .read_only = true}, .plain = true, .config = config};
    struct attempt a = {.trial = trial};
    struct hf_error err = {0};
    struct hf_id store_id;

    if (uv_loop_init(&a.loop) != 0)
        return;
    if (hf_registry_blob_open(&a.blob, &a.loop, config->store, &options, &err) == HF_OK) {
        const enum hf_status status = marker_check(&a, config->store, &store_id, &err);
        if (status != HF_OK)
            trial_note(trial, HF_TRIAL_OPEN, status, &err);
        else if (!trial->is_empty)
            log_check(&a, &store_id);
    }
    hf_blob_req_release(&a.call.req);
    hf_blob_loop_close(&a.loop, a.blob);
}

static void policy_read(uv_loop_t *loop, struct hf_blob *blob, json_t *policy)
{
    static const struct {
        enum hf_object_call call;
        const char *error;
    } requests[] = {{HF_OBJECT_SOFT_DELETE, "error"},
                    {HF_OBJECT_LIFECYCLE, "rules_error"},
                    {HF_OBJECT_VERSIONING, "has_versions_error"}};
    struct hf_blob_waited calls[HF_COUNT_OF(requests)] = {0};
    bool is_started[HF_COUNT_OF(requests)];
    struct hf_error err;

    for (size_t i = 0; i < HF_COUNT_OF(requests); i++)
        is_started[i] = hf_bucket_policy_request(blob, &calls[i].req, requests[i].call, policy,
                                                 hf_blob_waited_cb);
    for (size_t i = 0; i < HF_COUNT_OF(requests); i++) {
        if (is_started[i] && hf_blob_wait(loop, &calls[i], &err) != HF_OK)
            json_object_set_new(policy, requests[i].error, json_string_nocheck(err.text));
        else if (is_started[i] && requests[i].call == HF_OBJECT_SOFT_DELETE)
            json_object_set_new(policy, "soft_delete_s",
                                json_integer((json_int_t)calls[i].req.size));
        hf_blob_req_release(&calls[i].req);
    }
}

json_t *hf_trial_bucket_policy(const struct hf_config *config, const char *bucket)
{
    const struct hf_backend_options options = {.plain = true, .config = config};
    const struct hf_backend *backend = hf_registry_find_storage(bucket, config);
    json_t *policy = json_object();
    struct hf_blob *blob = NULL;
    struct hf_error err;
    uv_loop_t loop;

    if (backend != NULL && backend->bucket != &hf_object_store_bucket_ops)
        return policy;
    if (uv_loop_init(&loop) != 0) {
        json_object_set_new(policy, "error", json_string("too many open files"));
        return policy;
    }
    if (hf_registry_storage_open(&blob, &loop, bucket, &options, &err) == HF_OK)
        policy_read(&loop, blob, policy);
    else
        json_object_set_new(policy, "error", json_string_nocheck(err.text));
    hf_blob_loop_close(&loop, blob);
    return policy;
}

static void random_name(const char *before, char *out, size_t size)
{
    char hex[17];

    hf_random_hex(hex, 8);
    snprintf(out, size, "%s%s", before, hex);
}

static void try_store(struct hf_store_trial *trial, const struct hf_config *config, const char *url)
{
    const struct hf_backend_options options = {.folder.shared = true, .config = config};
    struct attempt a = {.trial = trial};
    struct hf_error err = {0};
    char name[NAME_SIZE];

    if (uv_loop_init(&a.loop) != 0) {
        hf_error_set(&err, HF_LIMIT, "too many open files");
        trial_note(trial, HF_TRIAL_OPEN, HF_LIMIT, &err);
        return;
    }
    enum hf_status status = hf_registry_blob_open(&a.blob, &a.loop, url, &options, &err);
    if (trial_note(trial, HF_TRIAL_OPEN, status, &err)) {
        const struct hf_backend *backend = hf_registry_find(url);
        trial->is_bucket = backend->kind == HF_BACKEND_OBJECT_STORE;
        random_name("probe/doctor-", name, sizeof name);
        if (try_rights(&a, name)) {
            moved_read(&a);
            status = hf_blob_probe_wait(&a.loop, a.blob, &err);
            if (trial_note(trial, HF_TRIAL_PROMISES, status, &err) && trial->is_bucket)
                try_guard(&a);
            trial->has_versions = trial->is_bucket && backend->bucket->has_versions(a.blob);
        }
        hf_blob_req_release(&a.call.req);
    }
    hf_blob_loop_close(&a.loop, a.blob);
}

static int remove_cb(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

const char *hf_trial_folder(const struct hf_config *config)
{
    const struct hf_backend *backend = hf_registry_find(config->store);

    return backend != NULL && backend->kind == HF_BACKEND_LOCAL
               ? hf_blob_file_directory(config->store)
               : NULL;
}

/* A folder is locked by the daemon that runs on it, so the trial opens a store in a folder of its
 * own below. */
void hf_trial_store(struct hf_store_trial *trial, const struct hf_config *config)
{
    const char *folder = hf_trial_folder(config);
    struct hf_error err = {0};
    char name[NAME_SIZE];
    char own[FOLDER_MAX];

    *trial = (struct hf_store_trial){0};
    if (folder == NULL) {
        try_store(trial, config, config->store);
        if (trial->steps[HF_TRIAL_PROMISES].was_tried)
            contents_check(trial, config);
        return;
    }
    moved_read_folder(trial, folder);
    random_name("doctor-", name, sizeof name);
    snprintf(own, sizeof own, "%s/%s", folder, name);
    if (mkdir(own, 0700) != 0) {
        hf_error_set(&err, HF_UNAVAILABLE, "cannot create the directory '%s': %s", own,
                     strerror(errno));
        trial_note(trial, HF_TRIAL_OPEN, HF_OK, NULL);
        trial_note(trial, HF_TRIAL_CREATE, HF_UNAVAILABLE, &err);
        return;
    }
    try_store(trial, config, own);
    nftw(own, remove_cb, FOLDER_DEPTH, FTW_DEPTH | FTW_PHYS);
    contents_check(trial, config);
}

enum hf_status hf_trial_store_settings(const struct hf_config *config, struct hf_error *err)
{
    /* plain: without the removal of old files, which the store would begin with. */
    const struct hf_backend_options options = {.plain = true, .config = config};
    struct hf_blob *blob = NULL;
    uv_loop_t loop;

    if (hf_trial_folder(config) != NULL)
        return HF_OK;
    if (uv_loop_init(&loop) != 0)
        return hf_error_set(err, HF_LIMIT, "too many open files");
    enum hf_status status = hf_registry_blob_open(&blob, &loop, config->store, &options, err);
    hf_blob_loop_close(&loop, blob);
    return status;
}

/* ---------------------------------------------------------------------------- the election */

enum hf_status hf_trial_election(const struct hf_config *config, struct hf_error *err)
{
    /* A lease tells nothing before it stands for election, nor after it is closed. */
    const struct hf_lease_listener listener = {0};
    struct hf_lease *lease;
    uv_loop_t loop;

    if (uv_loop_init(&loop) != 0)
        return hf_error_set(err, HF_LIMIT, "too many open files");
    enum hf_status status = hf_registry_election_open(&lease, &loop, config, &listener, err);
    if (status == HF_OK)
        hf_lease_close(lease, NULL, NULL);
    hf_blob_loop_close(&loop, NULL);
    return status;
}
