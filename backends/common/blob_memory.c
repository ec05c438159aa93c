/* Objects in a sorted array. A call does its work at once, and is answered on the next turn of the
 * loop, as the port demands. */
#include "backends/common/blob_memory.h"

#include "backends/common/backend.h"
#include "backends/common/blob_deferred.h"
#include "backends/common/blob_list_window.h"
#include "base/memory.h"

#include <inttypes.h>
#include <string.h>

struct object {
    char *name;
    uint8_t *data;
    size_t size;
};

struct blob_memory {
    struct hf_blob base;
    struct hf_blob_turn turn;
    struct object *objects; /* sorted by name */
    size_t object_count;
};

/* Collects the whole object, which is added at commit. */
struct writer {
    struct hf_blob_writer base;
    struct hf_buf data;
    char name[HF_BLOB_NAME_MAX + 1];
};

static struct blob_memory *memory_of(struct hf_blob *blob)
{
    return HF_CONTAINER_OF(blob, struct blob_memory, base);
}

/* ------------------------------------------------------------------------ objects */

static int by_name(const void *name, const void *object)
{
    return strcmp(name, ((const struct object *)object)->name);
}

/* The index of the first object whose name is not below `name`. */
static size_t object_find(const struct blob_memory *m, const char *name)
{
    return hf_search(name, m->objects, m->object_count, sizeof *m->objects, by_name);
}

static bool object_is_at(const struct blob_memory *m, size_t at, const char *name)
{
    return at < m->object_count && strcmp(m->objects[at].name, name) == 0;
}

static void object_release(struct object *object)
{
    hf_free(object->name);
    hf_free(object->data);
}

/* Adds an object unless its name is taken. `data` belongs to the store after HF_OK, else to the
 * caller. */
static enum hf_status object_add(struct blob_memory *m, const char *name, uint8_t *data,
                                 size_t size, struct hf_error *err)
{
    size_t at = object_find(m, name);

    if (object_is_at(m, at, name))
        return hf_error_set(err, HF_EXISTS, "'%s' exists", name);
    struct object *grown = hf_grow(m->objects, m->object_count, sizeof *grown);
    if (grown == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for '%s'", name);
    m->objects = grown;
    char *copy = hf_strdup(name);
    if (copy == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for '%s'", name);
    memmove(&m->objects[at + 1], &m->objects[at], (m->object_count - at) * sizeof *m->objects);
    m->objects[at] = (struct object){copy, data, size};
    m->object_count++;
    return HF_OK;
}

/* -------------------------------------------------------------------------- calls */

static void memory_create(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                          struct hf_bytes body)
{
    struct blob_memory *m = memory_of(blob);

    uint8_t *data = hf_memdup(body.data, body.size);
    enum hf_status status =
        data == NULL ? hf_error_set(&req->error, HF_NO_MEMORY, "no memory for '%s'", name)
                     : object_add(m, name, data, body.size, &req->error);
    if (status != HF_OK)
        hf_free(data);
    hf_blob_turn_answer(&m->turn, req, status);
}

/* The same bounds and statuses as the real stores, so that tests on memory hold for them. */
static enum hf_status object_read(const struct object *object, struct hf_blob_req *req,
                                  uint64_t offset, uint64_t length, size_t limit)
{
    req->size = object->size;
    if (offset > object->size)
        return hf_error_set(&req->error, HF_INVALID, "'%s' ends before byte %" PRIu64, object->name,
                            offset);
    uint64_t left = object->size - offset;
    uint64_t want = length == 0 || length > left ? left : length;
    if (want > limit)
        return hf_error_set(&req->error, HF_TOO_LARGE,
                            "cannot read %" PRIu64 " bytes of '%s': the limit is %zu", want,
                            object->name, limit);
    if (!hf_buf_append(&req->data, object->data + offset, (size_t)want))
        return hf_error_set(&req->error, HF_NO_MEMORY, "no memory to read '%s'", object->name);
    return HF_OK;
}

static void memory_read(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                        uint64_t offset, uint64_t length, size_t limit)
{
    struct blob_memory *m = memory_of(blob);
    size_t at = object_find(m, name);

    enum hf_status status =
        object_is_at(m, at, name)
            ? object_read(&m->objects[at], req, offset, length, limit)
            : hf_error_set(&req->error, HF_NOT_FOUND, "'%s' does not exist", name);
    hf_blob_turn_answer(&m->turn, req, status);
}

/* Names below a prefix lie side by side in the sorted array. modified_ms stays 0: not known. */
static enum hf_status list_page(const struct blob_memory *m, struct hf_blob_req *req,
                                const char *prefix, const char *after)
{
    size_t prefix_size = strlen(prefix);
    size_t at = object_find(m, strcmp(after, prefix) > 0 ? after : prefix);

    if (after[0] != '\0' && object_is_at(m, at, after))
        at++;
    for (; at < m->object_count; at++) {
        const struct object *object = &m->objects[at];
        if (strncmp(object->name, prefix, prefix_size) != 0)
            break;
        if (req->entry_count == HF_BLOB_LIST_PAGE_MAX) {
            req->more = true;
            break;
        }
        if (!hf_blob_req_add(req, object->name, object->size, 0))
            return hf_error_set(&req->error, HF_NO_MEMORY, "no memory for a list");
    }
    return HF_OK;
}

static void memory_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                        const char *after)
{
    struct blob_memory *m = memory_of(blob);

    hf_blob_turn_answer(&m->turn, req, list_page(m, req, prefix, after));
}

static void memory_remove(struct hf_blob *blob, struct hf_blob_req *req, const char *name)
{
    struct blob_memory *m = memory_of(blob);
    size_t at = object_find(m, name);

    if (object_is_at(m, at, name)) {
        object_release(&m->objects[at]);
        m->object_count--;
        memmove(&m->objects[at], &m->objects[at + 1], (m->object_count - at) * sizeof *m->objects);
    }
    hf_blob_turn_answer(&m->turn, req, HF_OK);
}

static void memory_settle(struct hf_blob *blob, struct hf_blob_req *req)
{
    hf_blob_turn_answer(&memory_of(blob)->turn, req, HF_OK);
}

/* ------------------------------------------------------------------------ writers */

static struct hf_blob_writer *memory_writer_open(struct hf_blob *blob, const char *name)
{
    struct writer *w = hf_calloc(1, sizeof *w);

    if (w == NULL)
        return NULL;
    w->base.blob = blob;
    hf_buf_init(&w->data, SIZE_MAX / 4);
    memcpy(w->name, name, strlen(name) + 1);
    return &w->base;
}

static struct writer *writer_of(struct hf_blob_writer *writer)
{
    return HF_CONTAINER_OF(writer, struct writer, base);
}

static void writer_free(struct writer *w)
{
    hf_buf_release(&w->data);
    hf_free(w);
}

static void memory_writer_write(struct hf_blob_writer *writer, struct hf_blob_req *req,
                                struct hf_bytes piece)
{
    struct blob_memory *m = memory_of(writer->blob);
    struct writer *w = writer_of(writer);

    enum hf_status status = HF_OK;
    if (!hf_buf_append(&w->data, piece.data, piece.size))
        status = hf_error_set(&req->error, w->data.failed, "no memory for '%s'", w->name);
    hf_blob_turn_answer(&m->turn, req, status);
}

/* Frees the writer after any outcome. */
static void memory_writer_commit(struct hf_blob_writer *writer, struct hf_blob_req *req)
{
    struct blob_memory *m = memory_of(writer->blob);
    struct writer *w = writer_of(writer);
    enum hf_status status = w->data.failed;

    if (status != HF_OK) {
        hf_error_set(&req->error, status, "a part of '%s' could not be written", w->name);
    } else {
        size_t size;
        uint8_t *data = hf_buf_steal(&w->data, &size);
        status = object_add(m, w->name, data, size, &req->error);
        if (status != HF_OK)
            hf_free(data);
    }
    hf_blob_turn_answer(&m->turn, req, status);
    writer_free(w);
}

static void memory_writer_abort(struct hf_blob_writer *writer, struct hf_blob_req *req)
{
    hf_blob_turn_answer(&memory_of(writer->blob)->turn, req, HF_OK);
    writer_free(writer_of(writer));
}

/* ----------------------------------------------------------------- open and close */

/* Answers that are still owed have their results already. */
static void memory_close(struct hf_blob *blob)
{
    struct blob_memory *m = memory_of(blob);

    for (size_t i = 0; i < m->object_count; i++)
        object_release(&m->objects[i]);
    hf_free(m->objects);
    hf_blob_turn_close(&m->turn);
}

static const struct hf_blob_ops memory_ops = {
    .scheme = "memory",
    .close = memory_close,
    .create = memory_create,
    .read = memory_read,
    .list = memory_list,
    .remove = memory_remove,
    .settle = memory_settle,
    .writer_open = memory_writer_open,
    .writer_write = memory_writer_write,
    .writer_commit = memory_writer_commit,
    .writer_abort = memory_writer_abort,
};

enum hf_status hf_blob_memory_open(struct hf_blob **out_blob, uv_loop_t *loop, struct hf_error *err)
{
    struct blob_memory *m = hf_calloc(1, sizeof *m);

    if (m == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "store: no memory");
    m->base.ops = &memory_ops;
    hf_blob_turn_init(&m->turn, &m->base, loop);
    *out_blob = &m->base;
    return HF_OK;
}

static enum hf_status open_url(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                               const struct hf_backend_options *options, struct hf_error *err)
{
    (void)url;
    (void)options;
    return hf_blob_memory_open(out_blob, loop, err);
}

const struct hf_backend hf_backend_memory = {
    .scheme = "memory",
    .example = "\"memory:\" (in quotes; not durable)",
    .kind = HF_BACKEND_MEMORY,
    .open = open_url,
};
