/* The calls of the storage port: each checks the name, prepares the request, tells the listener
 * and hands over to the backend. Backends can therefore rely on a clean request and a valid
 * name, and none of them repeats the checks. */
#include "store/blob.h"

#include "base/memory.h"
#include "base/text.h"

#include <string.h>

static bool name_char(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
}

/* None is empty, "." or "..". */
static bool segments_are_valid(const char *name, size_t size)
{
    size_t segment = 0;

    for (size_t i = 0; i <= size; i++) {
        if (i < size && name[i] != '/') {
            segment++;
            continue;
        }
        const char *start = name + i - segment;
        if (segment == 0 || (segment == 1 && start[0] == '.') ||
            (segment == 2 && start[0] == '.' && start[1] == '.'))
            return false;
        segment = 0;
    }
    return true;
}

bool hf_blob_name_is_valid(const char *name)
{
    size_t size = strlen(name);

    if (size == 0 || size > HF_BLOB_NAME_MAX)
        return false;
    for (size_t i = 0; i < size; i++) {
        if (name[i] != '/' && !name_char(name[i]))
            return false;
    }
    return segments_are_valid(name, size);
}

bool hf_blob_takes_name(const struct hf_blob *blob, const char *name)
{
    size_t size = strlen(name);

    if (!blob->has_foreign_names)
        return hf_blob_name_is_valid(name);
    return size > 0 && size <= HF_BLOB_PATH_MAX && hf_text_is_utf8(name) &&
           segments_are_valid(name, size);
}

void hf_blob_req_release(struct hf_blob_req *req)
{
    hf_buf_release(&req->data);
    for (size_t i = 0; i < req->entry_count; i++)
        hf_free(req->entries[i].name);
    hf_free(req->entries);
    req->entries = NULL;
    req->entry_count = 0;
    if (req->cursor != NULL)
        req->cursor->release(req->cursor);
    req->cursor = NULL;
}

/* Frees the results of the last use and keeps what the caller set. */
void hf_blob_req_begin(struct hf_blob *blob, struct hf_blob_req *req, enum hf_blob_call call,
                       size_t sent_bytes, hf_blob_cb cb)
{
    void *arg = req->arg;
    bool uses_reserve = req->uses_reserve;
    bool may_yield = req->may_yield;

    hf_assert(!blob->is_closing);
    hf_blob_req_release(req);
    *req = (struct hf_blob_req){.arg = arg,
                                .uses_reserve = uses_reserve,
                                .may_yield = may_yield,
                                .cb = cb,
                                .blob = blob,
                                .call = call,
                                .sent_bytes = sent_bytes};
    hf_buf_init(&req->data, SIZE_MAX / 4); /* each backend bounds its own reads by `limit` */
    if (blob->listener != NULL)
        blob->listener->begun(blob->listener, req);
}

const char *hf_blob_call_name(enum hf_blob_call call)
{
    static const char *const names[HF_BLOB_CALLS] = {"create", "read",  "list",   "remove",
                                                     "settle", "write", "commit", "abort"};

    return names[call];
}

void hf_blob_req_finish(struct hf_blob_req *req, enum hf_status status)
{
    if (req->blob->listener != NULL)
        req->blob->listener->ended(req->blob->listener, req, status);
    req->cb(req, status);
}

void hf_blob_close(struct hf_blob *blob, void (*closed)(void *arg), void *arg)
{
    hf_assert(!blob->is_closing);
    blob->is_closing = true;
    blob->closed = (struct hf_closed){closed, arg};
    blob->ops->close(blob);
}

void hf_blob_create(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                    struct hf_bytes body, hf_blob_cb cb)
{
    hf_assert(hf_blob_takes_name(blob, name));
    hf_blob_req_begin(blob, req, HF_BLOB_CREATE, body.size, cb);
    blob->ops->create(blob, req, name, body);
}

void hf_blob_read(struct hf_blob *blob, struct hf_blob_req *req, const char *name, uint64_t offset,
                  uint64_t length, size_t limit, hf_blob_cb cb)
{
    hf_assert(hf_blob_takes_name(blob, name));
    hf_blob_req_begin(blob, req, HF_BLOB_READ, 0, cb);
    blob->ops->read(blob, req, name, offset, length, limit);
}

void hf_blob_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                  const char *after, hf_blob_cb cb)
{
    hf_blob_req_begin(blob, req, HF_BLOB_LIST, 0, cb);
    blob->ops->list(blob, req, prefix, after);
}

void hf_blob_list_next(struct hf_blob *blob, struct hf_blob_req *req, hf_blob_cb cb)
{
    struct hf_blob_cursor *cursor = req->cursor;

    hf_assert(cursor != NULL && req->blob == blob);
    req->cursor = NULL;
    hf_blob_req_begin(blob, req, HF_BLOB_LIST, 0, cb);
    cursor->resume(blob, req, cursor);
}

void hf_blob_remove(struct hf_blob *blob, struct hf_blob_req *req, const char *name, hf_blob_cb cb)
{
    hf_assert(hf_blob_takes_name(blob, name));
    hf_blob_req_begin(blob, req, HF_BLOB_REMOVE, 0, cb);
    blob->ops->remove(blob, req, name);
}

void hf_blob_settle(struct hf_blob *blob, struct hf_blob_req *req, hf_blob_cb cb)
{
    hf_blob_req_begin(blob, req, HF_BLOB_SETTLE, 0, cb);
    blob->ops->settle(blob, req);
}

struct hf_blob_writer *hf_blob_writer_open(struct hf_blob *blob, const char *name)
{
    hf_assert(hf_blob_takes_name(blob, name));
    return blob->ops->writer_open(blob, name);
}

void hf_blob_writer_write(struct hf_blob_writer *writer, struct hf_blob_req *req,
                          struct hf_bytes piece, hf_blob_cb cb)
{
    hf_blob_req_begin(writer->blob, req, HF_BLOB_WRITE, piece.size, cb);
    writer->blob->ops->writer_write(writer, req, piece);
}

void hf_blob_writer_commit(struct hf_blob_writer *writer, struct hf_blob_req *req, hf_blob_cb cb)
{
    hf_blob_req_begin(writer->blob, req, HF_BLOB_COMMIT, 0, cb);
    writer->blob->ops->writer_commit(writer, req);
}

void hf_blob_writer_abort(struct hf_blob_writer *writer, struct hf_blob_req *req, hf_blob_cb cb)
{
    hf_blob_req_begin(writer->blob, req, HF_BLOB_ABORT, 0, cb);
    writer->blob->ops->writer_abort(writer, req);
}
