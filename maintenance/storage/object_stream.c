/* Reads a remote file in pieces. Many callers need only the first bytes, so reading ahead begins
 * with the second piece. */
#include "base/memory.h"
#include "loop/background.h"
#include "maintenance/storage/activity.h"
#include "maintenance/storage/object_files.h"

#include <string.h>

enum {
    PIECE = 1024 * 1024, /* bytes of one request, unless the caller reads more at a time */
    PIECES_MAX = 16,
    READ_AHEAD_BYTES_MAX = 32 * 1024 * 1024, /* of all streams of the process */
};

static _Atomic uint64_t requested_bytes;

struct piece {
    struct hf_object_request call;
    uint64_t size; /* as requested */
};

struct hf_gc_stream {
    struct hf_object_files *of;
    char name[HF_BLOB_PATH_MAX + 1];
    uint64_t size; /* of the file, or the end of the range */
    bool is_range;
    uint64_t requested; /* where the next request begins */
    /* A ring: the piece that is being consumed, followed by `ahead` requested ones. */
    struct piece pieces[PIECES_MAX];
    size_t first;
    size_t ahead;
    size_t used; /* bytes of the first piece */
    struct hf_error failure;
};

static void piece_request(struct hf_gc_stream *s, uint64_t size)
{
    struct piece *piece = &s->pieces[(s->first + ++s->ahead) % PIECES_MAX];

    piece->size = size;
    requested_bytes += size;
    hf_blob_read(s->of->blob, hf_object_request_begin(s->of, &piece->call), s->name, s->requested,
                 size, size, hf_object_request_cb);
    s->requested += size;
}

static enum hf_status piece_next(struct hf_gc_stream *s, struct hf_error *err)
{
    hf_blob_req_release(&s->pieces[s->first].call.req);
    hf_background_give_way();
    s->first = (s->first + 1) % PIECES_MAX;
    s->ahead--;
    s->used = 0;
    struct piece *piece = &s->pieces[s->first];
    enum hf_status status = hf_object_request_wait(s->of, &piece->call, err);
    requested_bytes -= piece->size;
    hf_activity_add(HF_ACTIVITY_BYTES_READ, piece->call.req.data.size);
    return status;
}

void hf_object_stream_close(struct hf_gc_stream *stream)
{
    while (stream->ahead > 0)
        (void)piece_next(stream, NULL);
    hf_blob_req_release(&stream->pieces[stream->first].call.req);
    hf_free(stream);
}

/* The first piece also shows whether the file exists, and its size. */
enum hf_status hf_object_stream_open_range(struct hf_gc_files *files, const char *path,
                                           uint64_t offset, uint64_t size,
                                           struct hf_gc_stream **out_stream, struct hf_error *err)
{
    struct hf_gc_stream *s = hf_calloc(1, sizeof *s);
    enum hf_status status;

    if (s == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while accessing %s", path);
    s->of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    if (hf_object_files_name(s->of, path, s->name)) {
        s->requested = offset;
        piece_request(s, size > 0 && size < PIECE ? size : PIECE);
        status = piece_next(s, err);
    } else {
        status = hf_object_files_refuse(path, err);
    }
    if (status != HF_OK) {
        hf_object_stream_close(s);
        return status;
    }
    s->is_range = size != UINT64_MAX;
    s->size = s->pieces[s->first].call.req.size;
    if (s->is_range && offset + size < s->size)
        s->size = offset + size;
    s->requested = offset + s->pieces[s->first].call.req.data.size;
    *out_stream = s;
    return HF_OK;
}

enum hf_status hf_object_stream_open(struct hf_gc_files *files, const char *path,
                                     struct hf_gc_stream **out_stream, struct hf_error *err)
{
    return hf_object_stream_open_range(files, path, 0, UINT64_MAX, out_stream, err);
}

static bool may_read_ahead(const struct hf_gc_stream *s, uint64_t size)
{
    return s->ahead < PIECES_MAX - 1 && !s->of->is_busy &&
           requested_bytes + size <= READ_AHEAD_BYTES_MAX;
}

static enum hf_status stream_advance(struct hf_gc_stream *s, uint64_t size, struct hf_error *err)
{
    while (s->requested < s->size && (s->ahead == 0 || may_read_ahead(s, size)))
        piece_request(s, size < s->size - s->requested ? size : s->size - s->requested);
    enum hf_status status = piece_next(s, err);
    const struct piece *piece = &s->pieces[s->first];
    if (status == HF_OK && ((piece->call.req.size != s->size && !s->is_range) ||
                            piece->call.req.data.size != piece->size))
        return hf_error_set(err, HF_UNAVAILABLE, "%s%s changed while it was read", s->of->bucket,
                            s->name);
    return status;
}

enum hf_status hf_object_stream_read(struct hf_gc_stream *stream, void *out, size_t size,
                                     size_t *out_size, struct hf_error *err)
{
    struct hf_gc_stream *s = stream;

    /* A failure is final, since a later read would skip the failed piece. */
    if (s->failure.status == HF_OK && s->used == s->pieces[s->first].call.req.data.size &&
        (s->ahead > 0 || s->requested < s->size))
        s->failure.status = stream_advance(s, size > PIECE ? size : PIECE, &s->failure);
    if (s->failure.status != HF_OK)
        return hf_error_set(err, s->failure.status, "%s", s->failure.text);
    const struct hf_buf *data = &s->pieces[s->first].call.req.data;
    *out_size = size < data->size - s->used ? size : data->size - s->used;
    if (*out_size > 0)
        memcpy(out, data->data + s->used, *out_size);
    s->used += *out_size;
    return HF_OK;
}

enum hf_status hf_object_files_probe(struct hf_gc_files *files, const char *path,
                                     struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    struct hf_object_request call = {0};
    char name[HF_BLOB_PATH_MAX + 1];

    if (!hf_object_files_name(of, path, name))
        return hf_object_files_refuse(path, err);
    hf_blob_read(of->blob, hf_object_request_begin(of, &call), name, 0, 1, 1, hf_object_request_cb);
    enum hf_status status = hf_object_request_wait(of, &call, err);
    hf_blob_req_release(&call.req);
    if (!call.req.archived && (!call.req.forbidden || call.req.key_failed))
        return status;
    return hf_error_set(err, call.req.archived ? HF_GONE : HF_FORBIDDEN, "%s", call.req.error.text);
}

uint64_t hf_object_stream_size(const struct hf_gc_stream *stream)
{
    return stream->size;
}
