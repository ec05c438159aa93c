/* Objects as files of a folder. Every call of the port is a `struct task` that runs on a worker
 * thread and is answered on the loop. A create takes these steps:
 *
 *   1. a fresh file below tmp/, written and flushed
 *   2. link to its name             (EEXIST: the name is taken)
 *   3. unlink of the temporary name
 *   4. flush of the folder of the name
 *
 * What fails before step 2 is certainly not there. A failed flush of the file is never tried again
 * on the same descriptor: the kernel has dropped the pages and would report success. A failed flush
 * of the folder leaves the name visible and perhaps not durable: the outcome is unknown, and the
 * store is poisoned until the process starts again (its takeover settles what it reads).
 *
 * The flush of step 1 is fsync, not fdatasync: the size of a new file has to be written either way,
 * so the latter saves nothing (measured: the same). A file that is
 * there and has the right size is another matter: blob_folder_reuse.c.
 */
#include "backends/folder/blob_file.h"

#include "backends/common/backend.h"
#include "backends/folder/blob_folder.h"
#include "backends/common/blob_deferred.h"
#include "base/memory.h"
#include "base/uri.h"
#include "loop/clock.h"
#include "loop/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <unistd.h>

enum { WORKERS_DEFAULT = 4 };

enum { READ_TRIES = 100 };

struct blob_file {
    struct hf_blob base;
    struct hf_worker *worker;
    struct hf_folder folder;
    struct hf_blob_turn turn; /* for calls that there was no memory for */
    _Atomic bool closing;     /* base.is_closing, for the workers */
    /* One job removes all objects that were to be removed when it began, and those to be removed
     * meanwhile wait for the next one: so they share flushes, and leave the other threads to
     * whoever creates. */
    struct hf_job removal;
    bool removes; /* the job is with a worker, and `removed` with it */
    STAILQ_HEAD(task_list, task) removed;
    struct task_list to_remove;
};

/* One call on its way to a worker and back. Only one side has the task at a time, and the request
 * with it, so there is no lock. */
struct task {
    struct hf_job job;
    enum hf_status (*run)(struct task *task); /* on a worker; NULL: a removal */
    struct blob_file *blob;
    struct hf_blob_req *req;
    struct writer *writer; /* the writer that the task is part of; NULL: the task is allocated */
    char name[HF_BLOB_NAME_MAX + 1]; /* of a list: the prefix */
    char after[HF_BLOB_NAME_MAX + 1];
    struct hf_bytes body;
    struct hf_folder_call call;
    uint64_t offset;
    uint64_t length;
    size_t limit;
    enum hf_status status;
    struct hf_folder_spare spare; /* of a removal */
    STAILQ_ENTRY(task) link;      /* of a removal */
};

struct writer {
    struct hf_blob_writer base;
    struct task task; /* one call at a time */
    char temp[HF_FOLDER_PATH_MAX];
    int fd;                /* -1: not open yet */
    struct hf_error error; /* the first failure */
};

static struct blob_file *file_of(struct hf_blob *blob)
{
    return HF_CONTAINER_OF(blob, struct blob_file, base);
}

/* --------------------------------------------------------------------------- creating */

/* All steps once. A failure of the first one removes the temporary file. */
static enum hf_status create_once(struct task *task)
{
    char temp[HF_FOLDER_PATH_MAX];

    int fd = hf_folder_spare_open(&task->blob->folder, task->name, task->body.size, temp);
    bool is_spare = fd >= 0;
    if (!is_spare)
        fd = hf_folder_temp_open(&task->blob->folder, temp);
    if (fd < 0)
        return hf_folder_fail_write(&task->call, "create", temp, errno);
    int result = hf_folder_write(&task->call, fd, task->body);
    if (result == 0)
        result = is_spare ? hf_file_calls.fdatasync(fd) : hf_file_calls.fsync(fd);
    int error = errno;
    close(fd);
    if (result != 0) {
        hf_file_calls.unlink(temp);
        return hf_folder_fail_write(&task->call, "write", temp, error);
    }
    return hf_folder_publish(&task->call, temp, task->name);
}

/* The second try is for a disk that was full at another step than the write: the new file's entry,
 * the folder or the link need room too. */
static enum hf_status task_create(struct task *task)
{
    task->call.uses_reserve = task->call.uses_reserve || task->req->uses_reserve;
    enum hf_status status = hf_folder_space_check(&task->call);
    if (status != HF_OK)
        return status;
    status = create_once(task);
    if (status == HF_FULL && task->call.uses_reserve && hf_folder_space_release(&task->call))
        status = create_once(task);
    return status;
}

/* ---------------------------------------------------------------------------- reading */

/* Objects never change, so a file whose size differs before and after the read is damaged or was
 * tampered with: an error, never a short answer. */
static enum hf_status read_range(struct task *task, int fd, const char *path)
{
    struct stat st;

    if (fstat(fd, &st) != 0)
        return hf_folder_fail(&task->call, HF_UNAVAILABLE, "stat", path, errno);
    if (!S_ISREG(st.st_mode))
        return hf_error_set(&task->req->error, HF_NOT_FOUND, "'%s' is not a file", path);
    task->req->size = (uint64_t)st.st_size;
    if (task->offset > task->req->size)
        return hf_error_set(&task->req->error, HF_INVALID, "'%s' ends before byte %" PRIu64, path,
                            task->offset);
    uint64_t left = task->req->size - task->offset;
    uint64_t want = task->length == 0 || task->length > left ? left : task->length;
    if (want > task->limit)
        return hf_error_set(&task->req->error, HF_TOO_LARGE,
                            "cannot read %" PRIu64 " bytes of '%s': the limit is %zu", want, path,
                            task->limit);
    if (!hf_buf_reserve(&task->req->data, (size_t)want))
        return hf_error_set(&task->req->error, HF_NO_MEMORY, "no memory to read '%s'", path);
    while (task->req->data.size < want) {
        ssize_t n = hf_file_calls.pread(fd, task->req->data.data + task->req->data.size,
                                        (size_t)want - task->req->data.size,
                                        (off_t)(task->offset + task->req->data.size));
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return hf_folder_fail(&task->call, HF_UNAVAILABLE, "read", path, errno);
        if (n == 0)
            return hf_error_set(&task->req->error, HF_UNAVAILABLE,
                                "'%s' was truncated while it was being read", path);
        task->req->data.size += (size_t)n;
    }
    if (fstat(fd, &st) != 0 || (uint64_t)st.st_size != task->req->size)
        return hf_error_set(&task->req->error, HF_UNAVAILABLE, "'%s' changed while it was read",
                            path);
    return HF_OK;
}

static enum hf_status read_once(struct task *task)
{
    char path[HF_FOLDER_PATH_MAX];

    hf_folder_path(&task->blob->folder, task->name, path);
    int fd = hf_file_calls.open(path, O_RDONLY | O_CLOEXEC, 0);
    if (fd < 0 && (errno == ENOENT || errno == ENOTDIR))
        return hf_error_set(&task->req->error, HF_NOT_FOUND, "'%s' does not exist", path);
    if (fd < 0)
        return hf_folder_fail(&task->call, HF_UNAVAILABLE, "open", path, errno);
    enum hf_status status = read_range(task, fd, path);
    close(fd);
    if (status != HF_OK)
        hf_buf_release(&task->req->data);
    return status;
}

/* A file that was removed while it was read may have been written into meanwhile. Such files are so
 * small that hardly a second read meets another write. */
static enum hf_status task_read(struct task *task)
{
    struct hf_folder *folder = &task->blob->folder;

    for (unsigned tries = 0; tries < READ_TRIES; tries++) {
        uint64_t rewrites = atomic_load(&folder->rewrites);
        enum hf_status status = read_once(task);
        if (rewrites == atomic_load(&folder->rewrites) ||
            !hf_folder_may_be_spare(folder, task->name, task->req->size))
            return status;
        hf_buf_release(&task->req->data);
        task->req->size = 0;
    }
    return hf_error_set(&task->req->error, HF_UNAVAILABLE, "'%s' changed while it was read",
                        task->name);
}

/* ------------------------------------------------------------ list, remove, settle */

static enum hf_status task_list(struct task *task)
{
    return hf_folder_list(&task->call, task->name, task->after);
}

static enum hf_status remove_name(struct task *task)
{
    struct hf_folder *folder = &task->blob->folder;
    char path[HF_FOLDER_PATH_MAX];

    hf_folder_path(folder, task->name, path);
    hf_folder_spare_save(folder, task->name, path, &task->spare);
    int result = hf_file_calls.unlink(path);
    int error = errno;
    /* A file system that copies on write may need room to remove. */
    if (result != 0 && hf_folder_is_full(error) && hf_folder_space_release(&task->call)) {
        result = hf_file_calls.unlink(path);
        error = errno;
    }
    if (result == 0)
        return HF_OK;
    hf_folder_spare_drop(folder, &task->spare);
    task->spare.size = 0;
    return error == ENOENT || error == EISDIR
               ? HF_OK
               : hf_folder_fail_write(&task->call, "remove", path, error);
}

/* Flushes the whole file system. After a takeover the log may hold records that another process
 * wrote and did not live to flush. */
static enum hf_status task_settle(struct task *task)
{
    struct blob_file *blob = task->blob;

    int fd = hf_folder_open(blob->folder.path);
    if (fd < 0)
        return hf_folder_fail(&task->call, HF_UNAVAILABLE, "open", blob->folder.path, errno);
    int result = hf_file_calls.syncfs(fd);
    int error = errno;
    close(fd);
    if (result != 0) {
        hf_folder_poison(&blob->folder, blob->folder.path, error);
        return hf_folder_fail(&task->call, HF_UNAVAILABLE, "flush", blob->folder.path, error);
    }
    return HF_OK;
}

/* ------------------------------------------------------------------------- writers */

/* Appends a piece to the writer's temporary file, which the first piece opens. */
static enum hf_status task_write(struct task *task)
{
    struct writer *w = task->writer;

    if (w->fd < 0) {
        enum hf_status status = hf_folder_space_check(&task->call);
        if (status != HF_OK)
            return status;
        w->fd = hf_folder_temp_open(&task->blob->folder, w->temp);
    }
    if (w->fd < 0) {
        enum hf_status status = hf_folder_fail_write(&task->call, "create", w->temp, errno);
        w->temp[0] = '\0';
        return status;
    }
    return hf_folder_write(&task->call, w->fd, task->body) == 0
               ? HF_OK
               : hf_folder_fail_write(&task->call, "write", w->temp, errno);
}

/* Flushes and publishes. task_abort removes what is left after a failure. */
static enum hf_status task_commit(struct task *task)
{
    struct writer *w = task->writer;

    enum hf_status status = task_write(task); /* of nothing: opens the file of an empty object */
    if (status != HF_OK)
        return status;
    int result = hf_file_calls.fsync(w->fd);
    int error = errno;
    close(w->fd);
    w->fd = -1;
    if (result != 0)
        return hf_folder_fail_write(&task->call, "flush", w->temp, error);
    status = hf_folder_publish(&task->call, w->temp, task->name);
    w->temp[0] = '\0';
    return status;
}

/* Closes and removes what is not published; on a worker thread. */
static enum hf_status task_abort(struct task *task)
{
    struct writer *w = task->writer;

    if (w->fd >= 0)
        close(w->fd);
    w->fd = -1;
    if (w->temp[0] != '\0')
        hf_file_calls.unlink(w->temp);
    w->temp[0] = '\0';
    return HF_OK;
}

/* ---------------------------------------------------------------------------- tasks */

/* Names that the store itself uses in the folder. */
static bool is_reserved(const char *name)
{
    return strcmp(name, "lock") == 0 || strcmp(name, "tmp") == 0 || strncmp(name, "tmp/", 4) == 0;
}

/* Whether the store takes the call; on a worker thread. */
static enum hf_status task_begin(struct task *task)
{
    struct blob_file *blob = task->blob;

    task->call.ballast_releases = atomic_load(&blob->folder.ballast_releases);
    /* Snapshots let old records be removed, and the probe has to pass for a start; what else a
     * daemon cannot do without, the caller marks. */
    task->call.uses_reserve =
        strncmp(task->name, "snap/", 5) == 0 || strncmp(task->name, "probe/", 6) == 0;
    if (atomic_load(&blob->folder.poisoned))
        return hf_error_set(&task->req->error, HF_UNAVAILABLE,
                            "an earlier flush of '%s' failed; restart the daemon",
                            blob->folder.path);
    if (atomic_load(&blob->closing))
        return hf_error_set(&task->req->error, HF_CANCELED, "the store is being closed");
    if (task->run != task_list && is_reserved(task->name))
        return hf_error_set(&task->req->error, HF_INVALID,
                            "'%s' is not a valid object name in a directory store", task->name);
    return HF_OK;
}

/* Removes objects of one folder, up to `end`. It is flushed even when none of the names was there:
 * the process that removed them may have died before its own flush. */
static void remove_from(const char *parent, struct task *first, const struct task *end)
{
    struct hf_folder *folder = &first->blob->folder;
    int fd = hf_folder_open(parent);
    int error = fd < 0 ? errno : 0;
    bool is_changed = false;

    for (struct task *task = first; task != end; task = STAILQ_NEXT(task, link)) {
        task->status = task_begin(task);
        if (task->status != HF_OK || error == ENOENT || error == ENOTDIR)
            continue;
        task->status = error == 0 ? remove_name(task)
                                  : hf_folder_fail(&task->call, HF_UNAVAILABLE,
                                                   "open the directory", parent, error);
        is_changed = is_changed || task->status == HF_OK;
    }
    if (!is_changed) {
        if (fd >= 0)
            close(fd);
        return;
    }
    error = hf_folder_flush(folder, fd, parent) != 0 ? errno : 0;
    for (struct task *task = first; task != end; task = STAILQ_NEXT(task, link)) {
        if (task->status == HF_OK && error != 0)
            task->status =
                hf_folder_fail(&task->call, HF_UNKNOWN, "flush the directory", parent, error);
        else if (task->status == HF_OK)
            hf_folder_spare_add(folder, &task->spare);
    }
}

static void parent_of(const struct task *task, char *out)
{
    char path[HF_FOLDER_PATH_MAX];

    hf_folder_path(&task->blob->folder, task->name, path);
    hf_folder_parent(path, out);
}

/* Removal frees space, so the end is the moment to make the ballast again. */
static void removal_run(struct hf_job *job)
{
    struct blob_file *blob = HF_CONTAINER_OF(job, struct blob_file, removal);
    struct task *first = STAILQ_FIRST(&blob->removed);

    while (first != NULL) {
        char parent[HF_FOLDER_PATH_MAX];
        char other[HF_FOLDER_PATH_MAX];
        struct task *end = first;
        parent_of(first, parent);
        do {
            end = STAILQ_NEXT(end, link);
            if (end != NULL)
                parent_of(end, other);
        } while (end != NULL && strcmp(other, parent) == 0);
        remove_from(parent, first, end);
        first = end;
    }
    if (atomic_load(&blob->folder.ballast_is_out) && !atomic_load(&blob->folder.poisoned))
        hf_folder_space_make(&blob->folder, false);
}

static bool task_ends_writer(const struct task *task)
{
    return task->run == task_commit || task->run == task_abort;
}

/* An abort is carried out even when the store is poisoned or closing, since it only cleans up.
 * After a failure every call of a writer answers that first failure, so that commit cannot publish
 * a file with a gap. */
static void task_run(struct hf_job *job)
{
    struct task *task = HF_CONTAINER_OF(job, struct task, job);
    struct writer *w = task->writer;

    task->status = task->run == task_abort ? HF_OK : task_begin(task);
    if (task->status == HF_OK && w != NULL && w->error.status != HF_OK && task->run != task_abort) {
        task->status = w->error.status;
        task->req->error = w->error;
    } else if (task->status == HF_OK) {
        task->status = task->run(task);
    }
    if (w != NULL && task_ends_writer(task)) {
        (void)task_abort(task);
    } else if (w != NULL && task->status != HF_OK) {
        w->error = task->req->error;
        w->error.status = task->status;
    }
}

/* On the loop. The callback may use the request anew, so it comes last. */
static void task_done(struct hf_job *job)
{
    struct task *task = HF_CONTAINER_OF(job, struct task, job);
    struct hf_blob_req *req = task->req;
    enum hf_status status = task->status;

    if (task->writer == NULL)
        hf_free(task);
    else if (task_ends_writer(task))
        hf_free(task->writer);
    hf_blob_req_finish(req, status);
}

static void task_init(struct task *task, struct hf_blob *blob, struct hf_blob_req *req,
                      enum hf_status (*run)(struct task *task))
{
    task->job.run = task_run;
    task->job.done = task_done;
    task->run = run;
    task->blob = file_of(blob);
    task->call.folder = &task->blob->folder;
    task->call.req = req;
    task->req = req;
}

/* NULL: no memory. The request is answered by this function, and the caller has nothing more to do.
 */
static struct task *task_new(struct hf_blob *blob, struct hf_blob_req *req,
                             enum hf_status (*run)(struct task *task), const char *name)
{
    struct task *task = hf_calloc(1, sizeof *task);

    if (task == NULL) {
        hf_error_set(&req->error, HF_NO_MEMORY, "no memory for a call to the store");
        hf_blob_turn_answer(&file_of(blob)->turn, req, HF_NO_MEMORY);
        return NULL;
    }
    task_init(task, blob, req, run);
    snprintf(task->name, sizeof task->name, "%s", name);
    return task;
}

static void task_start(struct task *task)
{
    if (task != NULL)
        hf_worker_submit(task->blob->worker, &task->job);
}

static void file_create(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                        struct hf_bytes body)
{
    struct task *task = task_new(blob, req, task_create, name);

    if (task != NULL)
        task->body = body;
    task_start(task);
}

static void file_read(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                      uint64_t offset, uint64_t length, size_t limit)
{
    struct task *task = task_new(blob, req, task_read, name);

    if (task != NULL) {
        task->offset = offset;
        task->length = length;
        task->limit = limit;
    }
    task_start(task);
}

static void file_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                      const char *after)
{
    struct task *task = task_new(blob, req, task_list, prefix);

    if (task != NULL)
        snprintf(task->after, sizeof task->after, "%s", after);
    task_start(task);
}

static void removal_start(struct blob_file *blob)
{
    if (blob->removes || STAILQ_EMPTY(&blob->to_remove))
        return;
    blob->removes = true;
    STAILQ_CONCAT(&blob->removed, &blob->to_remove);
    hf_worker_submit(blob->worker, &blob->removal);
}

static void removed_answer(struct task_list *list)
{
    struct task *task;

    while ((task = STAILQ_FIRST(list)) != NULL) {
        STAILQ_REMOVE_HEAD(list, link);
        task_done(&task->job);
    }
}

/* On the loop. Callbacks may have more removed, which begins when all of them have run. */
static void removal_done(struct hf_job *job)
{
    struct blob_file *blob = HF_CONTAINER_OF(job, struct blob_file, removal);

    removed_answer(&blob->removed);
    blob->removes = false;
    if (!atomic_load(&blob->closing)) {
        removal_start(blob);
        return;
    }
    for (struct task *task = STAILQ_FIRST(&blob->to_remove); task != NULL;
         task = STAILQ_NEXT(task, link))
        task->status = task_begin(task); /* HF_CANCELED */
    removed_answer(&blob->to_remove);
}

static void file_remove(struct hf_blob *blob, struct hf_blob_req *req, const char *name)
{
    struct task *task = task_new(blob, req, NULL, name);

    if (task == NULL)
        return;
    STAILQ_INSERT_TAIL(&task->blob->to_remove, task, link);
    removal_start(task->blob);
}

static void file_settle(struct hf_blob *blob, struct hf_blob_req *req)
{
    task_start(task_new(blob, req, task_settle, ""));
}

static struct hf_blob_writer *file_writer_open(struct hf_blob *blob, const char *name)
{
    struct writer *w = hf_calloc(1, sizeof *w);

    if (w == NULL)
        return NULL;
    w->base.blob = blob;
    w->fd = -1;
    snprintf(w->task.name, sizeof w->task.name, "%s", name);
    return &w->base;
}

static void writer_task(struct hf_blob_writer *writer, struct hf_blob_req *req,
                        enum hf_status (*run)(struct task *task), struct hf_bytes piece)
{
    struct writer *w = HF_CONTAINER_OF(writer, struct writer, base);

    task_init(&w->task, writer->blob, req, run);
    w->task.writer = w;
    w->task.body = piece;
    task_start(&w->task);
}

static void file_writer_write(struct hf_blob_writer *writer, struct hf_blob_req *req,
                              struct hf_bytes piece)
{
    writer_task(writer, req, task_write, piece);
}

static void file_writer_commit(struct hf_blob_writer *writer, struct hf_blob_req *req)
{
    writer_task(writer, req, task_commit, (struct hf_bytes){NULL, 0});
}

static void file_writer_abort(struct hf_blob_writer *writer, struct hf_blob_req *req)
{
    writer_task(writer, req, task_abort, (struct hf_bytes){NULL, 0});
}

/* ------------------------------------------------------------------- open and close */

static void file_worker_closed_cb(void *arg)
{
    struct blob_file *blob = arg;

    hf_folder_release(&blob->folder);
    hf_blob_turn_close(&blob->turn);
}

/* What a worker has begun is finished rather than broken off: it is short, and its outcome is then
 * known. What waits is canceled. The caller has to end its writers before. */
static void file_close(struct hf_blob *base)
{
    struct blob_file *blob = file_of(base);

    atomic_store(&blob->closing, true);
    hf_worker_close(blob->worker, file_worker_closed_cb, blob);
}

static const struct hf_blob_ops file_ops = {
    .scheme = "file",
    .close = file_close,
    .create = file_create,
    .read = file_read,
    .list = file_list,
    .remove = file_remove,
    .settle = file_settle,
    .writer_open = file_writer_open,
    .writer_write = file_writer_write,
    .writer_commit = file_writer_commit,
    .writer_abort = file_writer_abort,
    .is_poisoned = hf_blob_file_is_poisoned,
};

enum hf_status hf_blob_file_open(struct hf_blob **out_blob, uv_loop_t *loop, const char *folder,
                                 const struct hf_blob_file_options *options, struct hf_error *err)
{
    struct blob_file *blob = hf_calloc(1, sizeof *blob);

    if (blob == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "store: no memory");
    blob->base.ops = &file_ops;
    blob->folder.ballast_bytes = options->ballast_bytes;
    blob->removal.run = removal_run;
    blob->removal.done = removal_done;
    STAILQ_INIT(&blob->removed);
    STAILQ_INIT(&blob->to_remove);
    enum hf_status status = options->read_only
                                ? hf_folder_inspect(&blob->folder, folder, options->shared, err)
                                : hf_folder_claim(&blob->folder, folder, options->shared, err);
    if (status == HF_OK) {
        blob->worker =
            hf_worker_new(loop, options->workers != 0 ? options->workers : WORKERS_DEFAULT);
        if (blob->worker == NULL)
            status = hf_error_set(err, HF_NO_MEMORY, "store: cannot start the file I/O threads");
    }
    if (status != HF_OK) {
        hf_folder_release(&blob->folder);
        hf_free(blob);
        return status;
    }
    hf_blob_turn_init(&blob->turn, &blob->base, loop);
    *out_blob = &blob->base;
    return HF_OK;
}

bool hf_blob_file_is_poisoned(struct hf_blob *blob)
{
    return atomic_load(&file_of(blob)->folder.poisoned);
}

/* The authority is part of the path, so that file://a/b is rejected as a relative path. */
const char *hf_blob_file_directory(const char *url)
{
    return hf_uri_parse(url).authority;
}

static enum hf_status open_url(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                               const struct hf_backend_options *options, struct hf_error *err)
{
    return hf_blob_file_open(out_blob, loop, hf_blob_file_directory(url), &options->folder, err);
}

#define AS_DAEMON_USER " (run this command as the user of holdfastd)"

const struct hf_backend hf_backend_file = {
    .scheme = "file",
    .example = "file:///path",
    .kind = HF_BACKEND_LOCAL,
    .open = open_url,
    .permissions = {.create = "write access to the directory" AS_DAEMON_USER,
                    .read = "read access to the files" AS_DAEMON_USER,
                    .list = "read access to the directory" AS_DAEMON_USER,
                    .remove = "write access to the directory" AS_DAEMON_USER},
};
