/* Garbage collection's view of a bucket or a remote file system, on top of the stores' drivers
 * (store/blob.h). Those run on a loop and garbage collection waits for each answer, so every
 * instance has a loop of its own, which runs while a call waits (concurrent.h).
 *
 * A bucket has no folders: a shallow list makes them up from the names, and empty ones do not
 * exist. It has no rename either. A move is a copy by the server, then a removal of the original,
 * and never the other way round: a crash in between leaves two copies, which a second move
 * recognises as equal (move_compare) and ends. A file system has both, and moves by a rename. */
#include "maintenance/storage/files_object.h"

#include "backends/common/blob_wait.h"
#include "backends/registry.h"
#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/activity.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/destructive.h"
#include "maintenance/storage/object_files.h"
#include "maintenance/storage/restored_times.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <uv.h>

enum {
    FILE_SYSTEM_REQUESTS_MAX = 32,
    /* A further batch of removals waits while this many are in progress. */
    REMOVALS_MAX = 4000,
    /* A storage counts as silent for SILENT_MS after so many failures that each took SILENCE_MS. */
    SILENCES_MAX = 8,
    SILENCE_MS = 2000,
    SILENT_MS = 30 * 1000,
    SAMPLE_BYTES_MAX = 4096,
};

struct hf_blob_req *hf_object_request_begin(struct hf_object_files *of,
                                            struct hf_object_request *call)
{
    hf_background_give_way();
    hf_concurrent_wait(&of->loop, &of->is_busy, false);
    of->is_busy = ++of->requests >= of->requests_max;
    call->req.arg = of;
    call->began_at = hf_clock_now_ms();
    return &call->req;
}

/* req->arg is NULL for a request that has not reserved a connection. */
void hf_object_request_cb(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_object_request *call = HF_CONTAINER_OF(req, struct hf_object_request, req);
    struct hf_object_files *of = req->arg;

    if (of != NULL) {
        of->is_busy = --of->requests >= of->requests_max;
        of->silent_at = hf_clock_now_ms();
        const bool is_silence = (status == HF_UNAVAILABLE || status == HF_TIMEOUT) &&
                                of->silent_at - call->began_at >= SILENCE_MS;
        of->silences = is_silence ? of->silences + 1 : 0;
    }
    req->error.status = status;
    call->is_done = true;
    hf_concurrent_wake();
}

enum hf_status hf_object_request_wait(struct hf_object_files *of, struct hf_object_request *call,
                                      struct hf_error *err)
{
    hf_concurrent_wait(&of->loop, &call->is_done, true);
    call->is_done = false;
    enum hf_status status = call->req.error.status;
    if (status != HF_OK)
        hf_error_set(err, status, "%s", hf_text_or(call->req.error.text, hf_status_text(status)));
    return status;
}

/* Makes a call that is answered already, for what the store is not asked. */
static void call_answer(struct hf_object_request *call, enum hf_status status)
{
    call->is_done = true;
    call->req.error.status = status;
}

bool hf_object_files_name(const struct hf_object_files *of, const char *path,
                          char out[HF_BLOB_PATH_MAX + 1])
{
    while (*path == '/')
        path++;
    int n = snprintf(out, HF_BLOB_PATH_MAX + 1, "%s", path);
    return n > 0 && n <= HF_BLOB_PATH_MAX && hf_blob_takes_name(of->blob, out);
}

enum hf_status hf_object_files_refuse(const char *path, struct hf_error *err)
{
    size_t size = strlen(path);

    if (size == 0 || path[size - 1] == '/')
        return hf_error_set(err, HF_NOT_FOUND, "'%.300s' is not the name of a file", path);
    return hf_error_set(err, HF_INVALID,
                        "the name is not normalized UTF-8, or is longer than %d bytes (limit "
                        "HF_BLOB_PATH_MAX), so it was not checked: %.300s",
                        HF_BLOB_PATH_MAX, path);
}

/* The answer to a create was lost: reads the object. The same bytes mean that it was written. */
static enum hf_status create_resolve(struct hf_object_files *of, struct hf_object_request *call,
                                     const char *name, struct hf_bytes body, struct hf_error *err)
{
    hf_blob_read(of->blob, hf_object_request_begin(of, call), name, 0, 0, body.size + 1,
                 hf_object_request_cb);
    enum hf_status status = hf_object_request_wait(of, call, err);
    if (status == HF_OK && hf_bytes_equal(hf_buf_bytes(&call->req.data), body))
        return HF_OK;
    if (status == HF_OK || status == HF_TOO_LARGE)
        return hf_error_set(err, HF_EXISTS, "%s%s already exists with different content",
                            of->bucket, name);
    return hf_error_set(err, HF_UNKNOWN, "%s%s: the outcome of the write is unknown", of->bucket,
                        name);
}

static enum hf_status object_create(struct hf_gc_files *files, const char *path,
                                    struct hf_bytes body, struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    char name[HF_BLOB_PATH_MAX + 1];
    struct hf_object_request call = {0};

    if (!hf_object_files_name(of, path, name))
        return hf_error_set(err, HF_INVALID, "%s: the object key is invalid or too long", path);
    hf_blob_create(of->blob, hf_object_request_begin(of, &call), name, body, hf_object_request_cb);
    enum hf_status status = hf_object_request_wait(of, &call, err);
    if (status == HF_UNKNOWN)
        status = create_resolve(of, &call, name, body, err);
    else if (call.req.forbidden)
        status = hf_error_set(err, HF_FORBIDDEN, "%s", call.req.error.text);
    of->has_written |= status == HF_OK;
    hf_blob_req_release(&call.req);
    return status;
}

/* Some bytes of an upload, whose content cannot be read twice. */
struct sample {
    uint64_t offset;
    size_t size;
    uint8_t bytes[SAMPLE_BYTES_MAX];
};

/* The size, the beginning and the end of an upload. */
struct written {
    uint64_t size;
    struct sample samples[2];
};

static void written_add(struct written *w, struct hf_bytes piece)
{
    size_t size = piece.size < SAMPLE_BYTES_MAX ? piece.size : SAMPLE_BYTES_MAX;

    if (w->size == 0) {
        w->samples[0].size = size;
        memcpy(w->samples[0].bytes, piece.data, size);
    }
    w->size += piece.size;
    w->samples[1].offset = w->size - size;
    w->samples[1].size = size;
    memcpy(w->samples[1].bytes, piece.data + piece.size - size, size);
}

/* The outcome of a commit is unknown. An object appears only when it is complete, so one with the
 * same size and samples is the upload. If there is none, `err` keeps the cause. */
static enum hf_status upload_resolve(struct hf_object_files *of, struct hf_object_request *call,
                                     const char *name, const struct written *w,
                                     struct hf_error *err)
{
    for (size_t i = 0; i < HF_COUNT_OF(w->samples); i++) {
        const struct sample *sample = &w->samples[i];
        size_t length = sample->size > 0 ? sample->size : 1;
        hf_blob_read(of->blob, hf_object_request_begin(of, call), name, sample->offset, length,
                     length, hf_object_request_cb);
        if (hf_object_request_wait(of, call, NULL) != HF_OK)
            return HF_UNKNOWN;
        if (call->req.size != w->size ||
            !hf_bytes_equal(hf_buf_bytes(&call->req.data),
                            (struct hf_bytes){sample->bytes, sample->size}))
            return hf_error_set(err, HF_EXISTS, "%s%s already exists with different content",
                                of->bucket, name);
    }
    return HF_OK;
}

/* Commit and abort free the writer. A failed abort leaves only an unfinished upload. */
static enum hf_status object_create_from(struct hf_gc_files *files, const char *path,
                                         const struct hf_gc_content *content, struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    char name[HF_BLOB_PATH_MAX + 1];
    struct hf_object_request call = {0};
    struct hf_bytes piece = {0};
    struct written written = {0};
    enum hf_status status;

    if (!hf_object_files_name(of, path, name))
        return hf_error_set(err, HF_INVALID, "%s: the object key is invalid or too long", path);
    struct hf_blob_writer *writer = hf_blob_writer_open(of->blob, name);
    if (writer == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while accessing %s", path);
    while ((status = content->next(content->arg, &piece, err)) == HF_OK && piece.size > 0) {
        hf_blob_writer_write(writer, hf_object_request_begin(of, &call), piece,
                             hf_object_request_cb);
        status = hf_object_request_wait(of, &call, err);
        if (status != HF_OK)
            break;
        written_add(&written, piece);
        hf_activity_add(HF_ACTIVITY_BYTES_WRITTEN, piece.size);
    }
    if (status == HF_OK) {
        hf_blob_writer_commit(writer, hf_object_request_begin(of, &call), hf_object_request_cb);
        status = hf_object_request_wait(of, &call, err);
        if (status == HF_UNKNOWN)
            status = upload_resolve(of, &call, name, &written, err);
    } else {
        hf_blob_writer_abort(writer, hf_object_request_begin(of, &call), hf_object_request_cb);
        (void)!hf_object_request_wait(of, &call, NULL);
    }
    hf_blob_req_release(&call.req);
    return status;
}

/* A policy can allow reading one bucket and writing the other, but not the copy. Streaming the file
 * then works, or reports the cause for the right bucket. */
static enum hf_status copy_across(struct hf_object_files *of, const char *name,
                                  const struct hf_object_files *source, const char *from,
                                  uint64_t size, struct hf_error *err)
{
    struct hf_object_request call = {0};

    if (of->refuses_copy_across)
        return HF_FOREIGN;
    of->backend->bucket->copy_across(of->blob, hf_object_request_begin(of, &call), source->blob,
                                     from, name, size, hf_object_request_cb);
    enum hf_status status = hf_object_request_wait(of, &call, err);
    hf_blob_req_release(&call.req);
    if (status == HF_OK || status == HF_EXISTS)
        return status;
    of->refuses_copy_across = status != HF_NOT_FOUND;
    return HF_FOREIGN;
}

static enum hf_status object_create_copy(struct hf_gc_files *files, const char *path,
                                         struct hf_gc_files *source, const char *from,
                                         uint64_t size, struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    char from_name[HF_BLOB_PATH_MAX + 1];
    char name[HF_BLOB_PATH_MAX + 1];
    struct hf_object_request call = {0};

    if (source->ops != files->ops)
        return HF_FOREIGN;
    const struct hf_object_files *other = HF_CONTAINER_OF(source, struct hf_object_files, files);
    if (other->backend != of->backend || size > of->backend->bucket->copy_max(of->blob) ||
        !hf_object_files_name(other, from, from_name) || !hf_object_files_name(of, path, name))
        return HF_FOREIGN;
    if (strcmp(other->bucket, of->bucket) != 0)
        return copy_across(of, name, other, from_name, size, err);
    of->backend->bucket->copy(of->blob, hf_object_request_begin(of, &call), from_name, name, size,
                              false, hf_object_request_cb);
    enum hf_status status = hf_object_request_wait(of, &call, err);
    hf_blob_req_release(&call.req);
    return status;
}

static uint64_t object_create_max(const struct hf_gc_files *files)
{
    const struct hf_object_files *of =
        HF_CONTAINER_OF((struct hf_gc_files *)(uintptr_t)files, struct hf_object_files, files);

    return of->backend->bucket->upload_max(of->blob);
}

/* One call for each of many files: a removal, a move, or the copy and then the removal that a move
 * is in a bucket. */
struct many {
    struct hf_object_files *of;
    const char *const *paths; /* to be removed; NULL: `moves` says what */
    const struct hf_gc_move *moves;
    /* What is at the targets of the moves. NULL: nothing can be there. */
    const struct hf_gc_stat *targets;
    struct hf_object_request *calls;
    enum hf_status *each;
    struct hf_error *err; /* of copy_compare */
};

/* Starts the calls for the files that have not failed so far, and then waits for them. Returns the
 * worst status. */
static enum hf_status many_call(
    struct many *m, size_t count, void (*start)(struct many *m, size_t i),
    enum hf_status (*end)(struct many *m, size_t i, struct hf_error *err), struct hf_error *err)
{
    enum hf_status worst = HF_OK;

    m->calls = hf_calloc(count, sizeof *m->calls);
    for (size_t i = 0; i < count; i++) {
        if (m->calls == NULL)
            m->each[i] =
                hf_error_set(err, HF_NO_MEMORY, "out of memory while processing a batch of files");
        else if (m->each[i] == HF_OK)
            start(m, i);
    }
    for (size_t i = 0; i < count; i++) {
        if (m->each[i] == HF_OK)
            m->each[i] = end(m, i, err);
        if (m->each[i] != HF_OK)
            worst = m->each[i];
    }
    for (size_t i = 0; m->calls != NULL && i < count; i++)
        hf_blob_req_release(&m->calls[i].req);
    hf_free(m->calls);
    return worst;
}

/* A bucket combines the removals of one turn of the loop into one request, so they do not wait for
 * connections. */
static void removal_start(struct many *m, size_t i)
{
    char name[HF_BLOB_PATH_MAX + 1];

    if (hf_object_files_name(m->of, m->paths != NULL ? m->paths[i] : m->moves[i].from, name))
        hf_blob_remove(m->of->blob,
                       m->of->files.ops->flat ? &m->calls[i].req
                                              : hf_object_request_begin(m->of, &m->calls[i]),
                       name, hf_object_request_cb);
    else
        call_answer(&m->calls[i], HF_INVALID);
}

static enum hf_status removal_end(struct many *m, size_t i, struct hf_error *err)
{
    return hf_object_request_wait(m->of, &m->calls[i], err);
}

static enum hf_status many_remove(struct many *m, size_t count, struct hf_error *err)
{
    struct hf_object_files *of = m->of;

    hf_concurrent_wait(NULL, &of->has_many_removals, false);
    of->has_removed = true;
    of->removals += count;
    of->has_many_removals = of->removals >= REMOVALS_MAX;
    enum hf_status status = many_call(m, count, removal_start, removal_end, err);
    of->removals -= count;
    of->has_many_removals = of->removals >= REMOVALS_MAX;
    return status;
}

static enum hf_status object_remove_many(struct hf_gc_files *files, const char *const *paths,
                                         size_t count, enum hf_status *out_each,
                                         struct hf_error *err)
{
    struct many m = {.of = HF_CONTAINER_OF(files, struct hf_object_files, files),
                     .paths = paths,
                     .each = out_each};

    memset(out_each, 0, count * sizeof *out_each);
    return many_remove(&m, count, err);
}

static enum hf_status object_remove(struct hf_gc_files *files, const char *path,
                                    struct hf_error *err)
{
    enum hf_status each;

    return object_remove_many(files, &path, 1, &each, err);
}

/* ---------------------------------------------------------------------------- moving */

/* Something exists at `to`. HF_OK: it has the same bytes as `from`, since an earlier move was cut
 * off after its copy. HF_EXISTS: other bytes. HF_NOT_FOUND: nothing is at `from`. */
static enum hf_status move_compare(struct hf_gc_files *files, const struct hf_gc_move *move,
                                   struct hf_error *err)
{
    struct hf_gc_stream *one = NULL;
    struct hf_gc_stream *other = NULL;
    uint8_t a[4096];
    uint8_t b[4096];
    size_t n = 1;
    size_t got = 0;

    enum hf_status status = hf_object_stream_open(files, move->from, &one, err);
    if (status == HF_OK)
        status = hf_object_stream_open(files, move->to, &other, err);
    bool same = status == HF_OK && hf_object_stream_size(one) == hf_object_stream_size(other);
    /* The pieces of both are cut at the same places. */
    while (same && n > 0) {
        status = hf_object_stream_read(one, a, sizeof a, &n, err);
        if (status == HF_OK)
            status = hf_object_stream_read(other, b, sizeof b, &got, err);
        same = status == HF_OK && got == n && memcmp(a, b, n) == 0;
    }
    if (one != NULL)
        hf_object_stream_close(one);
    if (other != NULL)
        hf_object_stream_close(other);
    if (status == HF_OK && !same)
        return hf_error_set(err, HF_EXISTS, "%s already exists with different content", move->to);
    return status;
}

/* Starts the copy, or answers for a move that cannot be made. */
static void copy_start(struct many *m, size_t i)
{
    const struct hf_gc_move *move = &m->moves[i];
    struct hf_object_request *copy = &m->calls[i];
    struct hf_error *why = &copy->req.error;
    char from[HF_BLOB_PATH_MAX + 1];
    char to[HF_BLOB_PATH_MAX + 1];
    enum hf_status status = HF_NOT_FOUND;

    if (m->targets != NULL && m->targets[i].status == HF_OK)
        status = hf_error_set(why, HF_EXISTS, "%s already exists", move->to);
    if (status == HF_NOT_FOUND && (!hf_object_files_name(m->of, move->from, from) ||
                                   !hf_object_files_name(m->of, move->to, to)))
        status = hf_error_set(why, HF_INVALID, "%s: the key is invalid, or too long for the trash",
                              move->from);
    if (status == HF_NOT_FOUND && move->size > m->of->backend->bucket->copy_max(m->of->blob))
        status = hf_error_set(why, HF_TOO_LARGE, "%s is too large to move", move->from);
    if (status == HF_NOT_FOUND)
        m->of->backend->bucket->copy(m->of->blob, hf_object_request_begin(m->of, copy), from, to,
                                     move->size, false, hf_object_request_cb);
    else
        call_answer(copy, status);
}

static enum hf_status copy_end(struct many *m, size_t i, struct hf_error *err)
{
    struct hf_error why;
    enum hf_status status = hf_object_request_wait(m->of, &m->calls[i], &why);

    return status == HF_OK || status == HF_EXISTS ? status
                                                  : hf_error_set(err, status, "%s", why.text);
}

static enum hf_status copy_compare(void *arg, size_t i, struct hf_error *err)
{
    struct many *m = arg;

    if (m->each[i] == HF_EXISTS)
        m->each[i] = move_compare(&m->of->files, &m->moves[i], err);
    if (m->each[i] != HF_OK && err->text[0] != '\0' && m->err != NULL)
        *m->err = *err;
    return HF_OK;
}

/* The copy reports a file that is not in the trash. */
static enum hf_status time_announce(void *arg, size_t i, struct hf_error *err)
{
    struct many *m = arg;
    const struct hf_gc_move *move = &m->moves[i];

    if (move->written_ms == 0 || m->targets[i].status == HF_OK)
        return HF_OK;
    enum hf_status status =
        hf_restored_times_announce(&m->of->files, move->from, move->to, move->written_ms, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status time_note(void *arg, size_t i, struct hf_error *err)
{
    struct many *m = arg;
    const struct hf_gc_stat *copy = &m->targets[i];

    if (m->each[i] != HF_OK || m->moves[i].written_ms == 0 || copy->status != HF_OK)
        return HF_OK;
    m->each[i] = hf_restored_times_add(&m->of->files, copy->path, copy->modified_ms,
                                       m->moves[i].written_ms, err);
    if (m->each[i] != HF_OK && m->err != NULL)
        *m->err = *err;
    return HF_OK;
}

/* A file leaves the trash only after its note exists, so a repeated undo completes a killed one. */
static void times_note(struct many *m, struct hf_gc_stat *targets, size_t count)
{
    bool has_time = false;

    for (size_t i = 0; i < count; i++) {
        has_time |= m->each[i] == HF_OK && m->moves[i].written_ms != 0;
        targets[i] = (struct hf_gc_stat){.path = m->moves[i].to};
    }
    if (!has_time)
        return;
    enum hf_status status = hf_gc_files_stat_many(&m->of->files, targets, count, m->err);
    if (status == HF_OK)
        status = hf_concurrent_each(count, time_note, m, m->err);
    for (size_t i = 0; status != HF_OK && i < count; i++)
        m->each[i] = status;
}

/* Originals are removed only once their copy has been confirmed. The targets are checked first,
 * because servers without conditional copies would overwrite them. */
static enum hf_status object_move_many(struct hf_gc_files *files, const struct hf_gc_move *moves,
                                       size_t count, bool fresh, enum hf_status *out_each,
                                       struct hf_error *err)
{
    struct many m = {.of = HF_CONTAINER_OF(files, struct hf_object_files, files),
                     .moves = moves,
                     .each = out_each};
    hf_auto_free struct hf_gc_stat *targets = fresh ? NULL : hf_calloc(count, sizeof *targets);
    enum hf_status status = HF_OK;

    for (size_t i = 0; targets != NULL && i < count; i++)
        targets[i].path = moves[i].to;
    if (!fresh)
        status = targets != NULL ? hf_gc_files_stat_many(files, targets, count, err)
                                 : hf_error_set(err, HF_NO_MEMORY,
                                                "out of memory while processing a batch of files");
    m.targets = targets;
    if (status == HF_OK && targets != NULL)
        status = hf_concurrent_each(count, time_announce, &m, err);
    for (size_t i = 0; i < count; i++)
        out_each[i] = status;
    if (status != HF_OK)
        return status;
    m.err = err;
    (void)many_call(&m, count, copy_start, copy_end, err);
    (void)!hf_concurrent_each(count, copy_compare, &m, NULL);
    if (targets != NULL)
        times_note(&m, targets, count);
    return many_remove(&m, count, err);
}

/* One file, on a bucket and on a file system. */
static enum hf_status object_move(struct hf_gc_files *files, const char *from, const char *to,
                                  struct hf_error *err)
{
    const struct hf_gc_move move = {.from = from, .to = to};
    enum hf_status each;

    return files->ops->destructive->move_many(files, &move, 1, false, &each, err);
}

/* In a bucket, a crash can leave `from` behind. */
static enum hf_status object_overwrite(struct hf_gc_files *files, const struct hf_gc_move *move,
                                       struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    char from[HF_BLOB_PATH_MAX + 1];
    char to[HF_BLOB_PATH_MAX + 1];
    struct hf_object_request call = {0};

    if (!hf_object_files_name(of, move->from, from) || !hf_object_files_name(of, move->to, to))
        return hf_error_set(err, HF_INVALID, "%s: the name is too long or invalid", move->from);
    if (files->ops->flat)
        of->backend->bucket->copy(of->blob, hf_object_request_begin(of, &call), from, to,
                                  move->size, true, hf_object_request_cb);
    else
        of->backend->rename(of->blob, hf_object_request_begin(of, &call), from, to, true,
                            hf_object_request_cb);
    enum hf_status status = hf_object_request_wait(of, &call, err);
    hf_blob_req_release(&call.req);
    return status == HF_OK && files->ops->flat ? object_remove(files, move->from, err) : status;
}

/* ---------------------------------------------------------------------------- file systems */

static void rename_start(struct many *m, size_t i)
{
    const struct hf_gc_move *move = &m->moves[i];
    char from[HF_BLOB_PATH_MAX + 1];
    char to[HF_BLOB_PATH_MAX + 1];

    if (hf_object_files_name(m->of, move->from, from) && hf_object_files_name(m->of, move->to, to))
        m->of->backend->rename(m->of->blob, hf_object_request_begin(m->of, &m->calls[i]), from, to,
                               false, hf_object_request_cb);
    else
        call_answer(&m->calls[i],
                    hf_error_set(&m->calls[i].req.error, HF_INVALID,
                                 "%s: the name is invalid, or too long for the trash", move->from));
}

static enum hf_status rename_end(struct many *m, size_t i, struct hf_error *err)
{
    const struct hf_gc_move *move = &m->moves[i];
    struct hf_gc_entry entry;
    struct hf_error ignored;

    enum hf_status status = hf_object_request_wait(m->of, &m->calls[i], err);
    /* The answer to the rename was lost: the file is at one of the two places. */
    return status == HF_UNKNOWN &&
                   hf_object_files_stat(&m->of->files, move->to, &entry, &ignored) == HF_OK &&
                   hf_object_files_stat(&m->of->files, move->from, &entry, &ignored) == HF_NOT_FOUND
               ? HF_OK
               : status;
}

static bool have_same_directory(const char *a, const char *b)
{
    const size_t size = (size_t)(strrchr(a, '/') - a) + 1;

    return strncmp(a, b, size) == 0 && strchr(b + size, '/') == NULL;
}

struct preparing {
    const struct many *many;
    size_t count;
};

/* Creates the target directory of consecutive moves, for the first of them whose file exists. Without
 * it, the server would create the directory for the caller. */
static enum hf_status directory_prepare(void *arg, size_t first, struct hf_error *err)
{
    const struct preparing *p = arg;
    const struct hf_gc_move *moves = p->many->moves;
    enum hf_status status = HF_NOT_FOUND;

    if (first > 0 && have_same_directory(moves[first - 1].to, moves[first].to))
        return HF_OK;
    for (size_t i = first; (status == HF_NOT_FOUND || status == HF_INVALID) && i < p->count &&
                           have_same_directory(moves[first].to, moves[i].to);
         i++)
        status = hf_access_copy_directories(&p->many->of->files, moves[i].from, moves[i].to, err);
    return status == HF_NOT_FOUND || status == HF_INVALID ? HF_OK : status;
}

static enum hf_status file_system_move_many(struct hf_gc_files *files,
                                            const struct hf_gc_move *moves, size_t count,
                                            bool fresh, enum hf_status *out_each,
                                            struct hf_error *err)
{
    struct many m = {.of = HF_CONTAINER_OF(files, struct hf_object_files, files),
                     .moves = moves,
                     .each = out_each};

    (void)fresh;
    enum hf_status status =
        hf_concurrent_each(count, directory_prepare, &(struct preparing){&m, count}, err);
    for (size_t i = 0; i < count; i++)
        out_each[i] = status;
    return status == HF_OK ? many_call(&m, count, rename_start, rename_end, err) : status;
}

static enum hf_status file_system_create(struct hf_gc_files *files, const char *path,
                                         struct hf_bytes body, struct hf_error *err)
{
    enum hf_status status = hf_access_copy_directories(files, NULL, path, err);

    return status == HF_OK ? object_create(files, path, body, err) : status;
}

static enum hf_status file_system_create_from(struct hf_gc_files *files, const char *path,
                                              const struct hf_gc_content *content,
                                              struct hf_error *err)
{
    enum hf_status status = hf_access_copy_directories(files, NULL, path, err);

    return status == HF_OK ? object_create_from(files, path, content, err) : status;
}

static enum hf_status file_system_create_as(struct hf_gc_files *files, const char *path,
                                            struct hf_bytes body, const struct hf_file_access *like,
                                            struct hf_error *err)
{
    enum hf_status status = file_system_create(files, path, body, err);

    return status == HF_OK ? hf_object_access_set(files, path, like, err) : status;
}

/* The backend refuses to remove a directory that is not empty, with HF_EXISTS. */
static enum hf_status file_system_remove_folder(struct hf_gc_files *files, const char *path,
                                                struct hf_error *err)
{
    enum hf_status status = object_remove(files, path, err);

    return status == HF_EXISTS ? hf_error_set(err, HF_CONFLICT, "%s is not empty", path) : status;
}

/* Most buckets have no directories. Where they exist, listings do not show an empty one, so it is
 * not a failure if it remains. */
static enum hf_status object_remove_folder(struct hf_gc_files *files, const char *path,
                                           struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    struct hf_object_request call = {0};
    char name[HF_BLOB_PATH_MAX + 1];

    (void)err;
    if (of->backend->remove_directory == NULL || !hf_object_files_name(of, path, name))
        return HF_OK;
    of->backend->remove_directory(of->blob, hf_object_request_begin(of, &call), name,
                                  hf_object_request_cb);
    (void)!hf_object_request_wait(of, &call, NULL);
    hf_blob_req_release(&call.req);
    return HF_OK;
}

static bool object_take_omitted(struct hf_gc_files *files, char *out, size_t size)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    bool has_omitted = of->blob->omitted[0] != '\0';

    snprintf(out, size, "%s%s", of->bucket, of->blob->omitted);
    of->blob->omitted[0] = '\0';
    return has_omitted;
}

static const struct hf_destructive_ops object_destructive_ops = {
    .overwrite = object_overwrite,
    .move = object_move,
    .move_many = object_move_many,
    .remove = object_remove,
    .remove_folder = object_remove_folder,
    .remove_many = object_remove_many,
};

static const struct hf_gc_files_ops object_ops = {
    .flat = true,
    .list = hf_object_files_list,
    .list_within = hf_object_files_list_within,
    .take_omitted = object_take_omitted,
    .stat = hf_object_files_stat,
    .stat_many = hf_object_files_stat_many,
    .each = hf_concurrent_each,
    .open = hf_object_stream_open,
    .open_range = hf_object_stream_open_range,
    .read = hf_object_stream_read,
    .close = hf_object_stream_close,
    .probe = hf_object_files_probe,
    .create = object_create,
    .create_from = object_create_from,
    .create_copy = object_create_copy,
    .create_max = object_create_max,
    .destructive = &object_destructive_ops,
};

static const struct hf_destructive_ops file_system_destructive_ops = {
    .overwrite = object_overwrite,
    .move = object_move,
    .move_many = file_system_move_many,
    .remove = object_remove,
    .remove_folder = file_system_remove_folder,
    .remove_many = object_remove_many,
};

static const struct hf_access_ops file_system_access_ops = {
    .get = hf_object_access_get,
    .make_directory = hf_object_access_make_directory,
    .create = file_system_create_as,
    .revoke = hf_object_access_revoke,
};

static const struct hf_gc_files_ops file_system_ops = {
    .list = hf_object_files_list,
    .take_omitted = object_take_omitted,
    .stat = hf_object_files_stat,
    .stat_many = hf_object_files_stat_many,
    .each = hf_concurrent_each,
    .open = hf_object_stream_open,
    .open_range = hf_object_stream_open_range,
    .read = hf_object_stream_read,
    .close = hf_object_stream_close,
    .create = file_system_create,
    .create_from = file_system_create_from,
    .destructive = &file_system_destructive_ops,
    .access = &file_system_access_ops,
};

/* ---------------------------------------------------------------------------- open, close */

/* NULL if the backend is not remote storage. */
static const struct hf_gc_files_ops *ops_of(const struct hf_backend *backend)
{
    if (backend != NULL && backend->kind == HF_BACKEND_OBJECT_STORE)
        return &object_ops;
    return backend != NULL && backend->kind == HF_BACKEND_FILE_SYSTEM ? &file_system_ops : NULL;
}

static enum hf_status unsupported(const char *uri, struct hf_error *err)
{
    char examples[HF_REGISTRY_EXAMPLES_SIZE];

    hf_registry_examples(true, examples);
    return hf_error_set(err, HF_INVALID,
                        "'%.300s' is not %s: map the scheme to an S3 endpoint with s3.schemes, or "
                        "mount other storage and use the mounted directory",
                        uri, examples);
}

/* Without slashes at the end. False for the bucket itself: nothing may be collected from its root.
 */
static bool path_take(const char *rest, char *out_path)
{
    size_t size = hf_path_size(rest, 0);

    if (size == 0 || size >= HF_GC_FILES_PATH_MAX)
        return false;
    memcpy(out_path, rest, size);
    out_path[size] = '\0';
    return true;
}

enum hf_status hf_files_object_check(const char *uri, const struct hf_config *config,
                                     struct hf_error *err)
{
    return ops_of(hf_registry_find_storage(uri, config)) != NULL ? HF_OK : unsupported(uri, err);
}

enum hf_status hf_files_object_open(struct hf_gc_files **out_files, const char *uri,
                                    const struct hf_config *config, char *out_path,
                                    struct hf_error *err)
{
    const struct hf_backend_options options = {.config = config, .plain = true};
    hf_auto_free struct hf_object_files *of = hf_calloc(1, sizeof *of);

    if (of == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    of->backend = hf_registry_find_storage(uri, config);
    of->files.ops = ops_of(of->backend);
    if (of->files.ops == NULL || !hf_uri_storage(uri, of->bucket, sizeof of->bucket))
        return unsupported(uri, err);
    if (hf_path_size(hf_uri_parse(uri).path, 0) == 0)
        return hf_error_set(err, HF_INVALID,
                            "'%.200s' is the root of its storage, but a directory or prefix is "
                            "required here, as in %.*s/PREFIX",
                            uri, (int)hf_path_size(uri, 0), uri);
    if (!path_take(hf_uri_parse(uri).path, out_path))
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", uri);
    if (uv_loop_init(&of->loop) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "cannot create an event loop");
    enum hf_status status =
        hf_registry_storage_open(&of->blob, &of->loop, of->bucket, &options, err);
    if (status != HF_OK) {
        hf_blob_loop_close(&of->loop, NULL);
        return status;
    }
    of->blob->has_foreign_names = true;
    of->requests_max = of->files.ops->flat ? of->backend->bucket->connections_max(of->blob)
                                           : FILE_SYSTEM_REQUESTS_MAX;
    *out_files = &of->files;
    of = NULL;
    return HF_OK;
}

void hf_files_object_close(struct hf_gc_files *files)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);

    hf_blob_loop_close(&of->loop, of->blob);
    json_decref(of->cache);
    hf_free(of);
}

void hf_files_object_show_placeholders(struct hf_gc_files *files)
{
    HF_CONTAINER_OF(files, struct hf_object_files, files)->blob->shows_placeholders = true;
}

bool hf_files_object_path(const struct hf_gc_files *files, const char *uri, char *out_path)
{
    const struct hf_object_files *of =
        HF_CONTAINER_OF((struct hf_gc_files *)(uintptr_t)files, struct hf_object_files, files);
    char bucket[sizeof of->bucket];

    return hf_uri_storage(uri, bucket, sizeof bucket) && strcmp(bucket, of->bucket) == 0 &&
           path_take(hf_uri_parse(uri).path, out_path);
}

static const struct hf_object_files *remote_of(struct hf_gc_files *files)
{
    return files->ops->list == hf_object_files_list
               ? HF_CONTAINER_OF(files, struct hf_object_files, files)
               : NULL;
}

json_t *hf_files_object_cache(struct hf_gc_files *files)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);

    if (remote_of(files) == NULL)
        return json_object();
    if (of->cache == NULL)
        of->cache = json_object();
    return json_incref(of->cache);
}

bool hf_files_object_is_silent(struct hf_gc_files *files)
{
    const struct hf_object_files *of = remote_of(files);

    return of != NULL && of->silences >= SILENCES_MAX &&
           hf_clock_now_ms() - of->silent_at < SILENT_MS;
}

const char *hf_files_object_server(struct hf_gc_files *files)
{
    const struct hf_object_files *of = remote_of(files);

    if (of == NULL)
        return "";
    const char *(*server)(const struct hf_blob *) =
        files->ops->flat ? of->backend->bucket->server : of->backend->server;
    return server != NULL ? server(of->blob) : "";
}

const char *hf_files_object_uri(struct hf_gc_files *files)
{
    return remote_of(files) != NULL ? remote_of(files)->bucket : "";
}

struct hf_files_retention hf_files_object_retention(struct hf_gc_files *files)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    const struct hf_bucket_ops *bucket = of->backend->bucket;
    struct hf_object_request call = {0};

    if (!files->ops->flat || !of->has_removed)
        return (struct hf_files_retention){HF_FILES_FREED, 0};
    if (bucket->has_versions(of->blob))
        return (struct hf_files_retention){HF_FILES_VERSIONED, 0};
    bucket->soft_delete(of->blob, hf_object_request_begin(of, &call), hf_object_request_cb);
    enum hf_status status = hf_object_request_wait(of, &call, NULL);
    hf_blob_req_release(&call.req);
    if (status == HF_OK && call.req.size > 0)
        return (struct hf_files_retention){HF_FILES_SOFT_DELETED, call.req.size};
    if (bucket->has_versions(of->blob))
        return (struct hf_files_retention){HF_FILES_VERSIONED, 0};
    bool knows_versions = of->has_written || of->backend->soft_delete_shows_versions;
    return (struct hf_files_retention){
        status == HF_OK && knows_versions ? HF_FILES_FREED : HF_FILES_NOT_CHECKED, 0};
}

const char *hf_files_object_settings(struct hf_gc_files *files)
{
    return HF_CONTAINER_OF(files, struct hf_object_files, files)->blob->ops->scheme;
}
