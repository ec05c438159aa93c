#include "gc/formats/outline.h"

#include "base/memory.h"
#include "base/text.h"
#include "gc/formats/java_text.h"

#include <string.h>

enum {
    /* Java's writeUTF has 2 bytes for the length. */
    UTF_MAX = 65535,
    /* A segment has its offset, size and scope before its path. */
    SEGMENT_PREFIX = 8 + 8 + 4,
    TAG_FILE = 2,
    SKIP_SIZE = 4096,
};

/* A part of outline->texts. */
struct text {
    uint32_t at;
    uint32_t size;
};

/* A handle of a file, or a directory of merged files. */
struct hf_outline_entry {
    /* The bytes of the input that have the path, or the whole handle if that was relative. */
    uint64_t at;
    uint64_t end;
    struct text path;
    struct text local_name;
    uint64_t offset;
    uint64_t size;
    uint64_t last_offset;
    uint8_t kind, role, part, format;
    bool is_directory;
    bool was_relative;
    bool is_moved;
};

static struct hf_bytes text_of(const struct hf_outline *outline, struct text text)
{
    return (struct hf_bytes){text.size > 0 ? outline->texts.data + text.at : (const uint8_t *)"",
                             text.size};
}

/* The segments of one file follow each other, and share the text of `previous`. */
static struct text text_add(struct hf_outline *outline, struct hf_bytes bytes, struct text previous)
{
    const struct text text = {(uint32_t)outline->texts.size, (uint32_t)bytes.size};

    if (hf_bytes_equal(bytes, text_of(outline, previous)))
        return previous;
    return hf_buf_append(&outline->texts, bytes.data, bytes.size) ? text : (struct text){0};
}

/* ---------------------------------------------------------------------------- reading */

/* The reader reports the place of a path before its handle or directory. Up to two places wait for
 * that: those of the directories of merged files. */
struct reading {
    struct hf_outline *outline;
    struct {
        uint64_t at, end;
    } waiting[2];
    size_t waiting_count;
};

static enum hf_status on_head(void *arg, const struct hf_metadata_head *head)
{
    ((struct reading *)arg)->outline->head = *head;
    return HF_OK;
}

static enum hf_status on_operator(void *arg, const struct hf_metadata_operator *op)
{
    ((struct reading *)arg)->outline->operator_sum +=
        hf_text_hash(HF_TEXT_HASH, (const char *)op->id, sizeof op->id);
    return HF_OK;
}

static enum hf_status on_properties(void *arg, const struct hf_metadata_properties *properties)
{
    ((struct reading *)arg)->outline->properties = *properties;
    return HF_OK;
}

static enum hf_status on_path(void *arg, uint64_t at, size_t size)
{
    struct reading *r = arg;

    hf_assert(r->waiting_count < HF_COUNT_OF(r->waiting));
    r->waiting[r->waiting_count].at = at;
    r->waiting[r->waiting_count++].end = at + 2 + size;
    return HF_OK;
}

static enum hf_status entry_add(struct reading *r, struct hf_outline_entry entry,
                                struct hf_bytes path)
{
    struct hf_outline *o = r->outline;
    struct hf_outline_entry *entries = hf_grow(o->entries, o->count, sizeof *entries);

    if (entries == NULL)
        return HF_NO_MEMORY;
    o->entries = entries;
    if (!entry.was_relative) {
        hf_assert(r->waiting_count > 0);
        entry.at = r->waiting[0].at;
        entry.end = r->waiting[0].end;
        r->waiting[0] = r->waiting[1];
        r->waiting_count--;
    }
    entry.path = text_add(o, path, o->count > 0 ? entries[o->count - 1].path : (struct text){0});
    entries[o->count++] = entry;
    return o->texts.failed;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct reading *r = arg;

    if (handle->kind == HF_METADATA_INLINE)
        return HF_OK;
    const struct hf_outline_entry entry = {
        .at = handle->relative_at,
        .end = handle->relative_end,
        .local_name = text_add(r->outline, handle->local_name, (struct text){0}),
        .offset = handle->offset,
        .size = handle->size,
        .last_offset = handle->layout.last_offset,
        .format = (uint8_t)handle->layout.format,
        .kind = (uint8_t)handle->kind,
        .role = (uint8_t)handle->role,
        .part = (uint8_t)handle->part,
        .was_relative = handle->kind == HF_METADATA_RELATIVE};
    return entry_add(r, entry, handle->path);
}

static enum hf_status on_folder(void *arg, struct hf_bytes path, bool shared)
{
    (void)shared;
    return entry_add(arg, (struct hf_outline_entry){.is_directory = true}, path);
}

enum hf_status hf_outline_read(struct hf_outline *outline, const struct hf_metadata_source *source,
                               struct hf_error *err)
{
    const struct hf_metadata_visitor visitor = {.arg = &(struct reading){.outline = outline},
                                                .head = on_head,
                                                .operator_ = on_operator,
                                                .handle = on_handle,
                                                .folder = on_folder,
                                                .properties = on_properties,
                                                .path = on_path};

    *outline = (struct hf_outline){.texts = HF_BUF(UINT32_MAX)};
    return hf_metadata_read(source, &visitor, err);
}

enum hf_status hf_outline_copy(const struct hf_outline *outline, struct hf_outline *out)
{
    *out = *outline;
    out->texts = HF_BUF(outline->texts.limit);
    out->entries = hf_calloc(outline->count + 1, sizeof *out->entries);
    if (out->entries == NULL)
        return HF_NO_MEMORY;
    if (outline->count > 0)
        memcpy(out->entries, outline->entries, outline->count * sizeof *out->entries);
    hf_buf_append(&out->texts, outline->texts.data, outline->texts.size);
    return out->texts.failed;
}

void hf_outline_release(struct hf_outline *outline)
{
    hf_free(outline->entries);
    hf_buf_release(&outline->texts);
    *outline = (struct hf_outline){0};
}

/* ---------------------------------------------------------------------------- the paths */

static struct hf_metadata_handle handle_of(const struct hf_outline *outline,
                                           const struct hf_outline_entry *entry)
{
    return (struct hf_metadata_handle){
        .kind = (enum hf_metadata_kind)entry->kind,
        .role = (enum hf_metadata_role)entry->role,
        .part = (enum hf_metadata_part)entry->part,
        .path = text_of(outline, entry->path),
        .local_name = text_of(outline, entry->local_name),
        .offset = entry->offset,
        .size = entry->size,
        .layout = {(enum hf_stream_format)entry->format, entry->last_offset}};
}

enum hf_status hf_outline_visit(const struct hf_outline *outline,
                                const struct hf_metadata_visitor *visitor)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < outline->count; i++) {
        const struct hf_metadata_handle handle = handle_of(outline, &outline->entries[i]);
        if (!outline->entries[i].is_directory)
            status = visitor->handle(visitor->arg, &handle);
    }
    return status;
}

/* False: the entry stays. */
static bool entry_relocate(const struct hf_outline *outline, const struct hf_outline_entry *entry,
                           const struct hf_relocation *r, uint64_t *offset, struct hf_buf *uri)
{
    const struct hf_metadata_handle handle = handle_of(outline, entry);

    if (!entry->is_directory && r->apply_handle != NULL)
        return r->apply_handle(r->arg, &handle, offset, uri);
    return handle.kind != HF_METADATA_RELATIVE && r->apply != NULL &&
           r->apply(r->arg, handle.path, entry->is_directory, uri);
}

enum hf_status hf_outline_relocate(struct hf_outline *outline,
                                   const struct hf_relocation *relocation, struct hf_error *err)
{
    hf_auto_buf struct hf_buf uri = HF_BUF(UTF_MAX);
    struct text previous = {0};

    for (size_t i = 0; i < outline->count; i++) {
        struct hf_outline_entry *entry = &outline->entries[i];
        uint64_t offset = entry->offset;
        hf_buf_clear(&uri);
        if (!entry_relocate(outline, entry, relocation, &offset, &uri))
            continue;
        entry->path = previous = text_add(outline, hf_buf_bytes(&uri), previous);
        entry->is_moved = true;
        if (entry->kind == HF_METADATA_SEGMENT)
            entry->offset = offset;
        if (entry->kind == HF_METADATA_RELATIVE)
            entry->kind = HF_METADATA_FILE;
        const enum hf_status status = uri.failed != HF_OK ? uri.failed : outline->texts.failed;
        if (status != HF_OK)
            return hf_error_set(err, status, "rewriting: %s", hf_status_text(status));
    }
    return HF_OK;
}

/* ---------------------------------------------------------------------------- writing */

static void append_long(struct hf_buf *out, uint64_t value)
{
    for (int shift = 56; shift >= 0; shift -= 8)
        hf_buf_append_u8(out, (uint8_t)(value >> shift));
}

static enum hf_status input_read(struct hf_outline_writer *w, void *out, size_t size,
                                 size_t *out_size, struct hf_error *err)
{
    enum hf_status status = w->input->read(w->input->arg, out, size, out_size, err);

    if (status != HF_OK)
        return status;
    w->at += *out_size;
    return *out_size > 0 || w->next == w->outline->count
               ? HF_OK
               : hf_error_set(err, HF_INVALID, "rewriting: the file has become shorter");
}

/* Reads the input up to `end`, and appends it to `kept` unless that is NULL. */
static enum hf_status input_pass(struct hf_outline_writer *w, uint64_t end, struct hf_buf *kept,
                                 struct hf_error *err)
{
    uint8_t bytes[SKIP_SIZE];
    enum hf_status status = HF_OK;

    while (status == HF_OK && w->at < end) {
        size_t got = 0;
        status = input_read(w, bytes, end - w->at < SKIP_SIZE ? (size_t)(end - w->at) : SKIP_SIZE,
                            &got, err);
        if (status == HF_OK && kept != NULL)
            hf_buf_append(kept, bytes, got);
    }
    return status;
}

static uint64_t start_of(const struct hf_outline_entry *entry)
{
    return entry->at - (entry->kind == HF_METADATA_SEGMENT ? SEGMENT_PREFIX : 0);
}

/* Consumes the entry's bytes, and fills w->replacement. A relative handle has the tag 6, the path and
 * the size, and becomes the tag 2, the size and the path. */
static enum hf_status entry_replace(struct hf_outline_writer *w,
                                    const struct hf_outline_entry *entry, struct hf_error *err)
{
    struct hf_buf *out = &w->replacement;
    enum hf_status status = HF_OK;

    out->limit = SEGMENT_PREFIX + 2 + UTF_MAX;
    if (entry->was_relative) {
        hf_buf_append_u8(out, TAG_FILE);
        append_long(out, entry->size);
    } else if (entry->kind == HF_METADATA_SEGMENT) {
        append_long(out, entry->offset);
        status = input_pass(w, w->at + 8, NULL, err);
        if (status == HF_OK)
            status = input_pass(w, entry->at, out, err);
    }
    if (status == HF_OK)
        status = input_pass(w, entry->end, NULL, err);
    if (status != HF_OK)
        return status;
    const size_t length_at = out->size;
    hf_buf_append(out, "\0", 2);
    hf_append_modified_utf8(out, text_of(w->outline, entry->path));
    const size_t length = out->size - length_at - 2;
    status = out->failed == HF_OK && length > UTF_MAX ? HF_TOO_LARGE : out->failed;
    if (status != HF_OK)
        return hf_error_set(err, status, "rewriting: %s", hf_status_text(status));
    out->data[length_at] = (uint8_t)(length >> 8);
    out->data[length_at + 1] = (uint8_t)length;
    w->next++;
    return HF_OK;
}

enum hf_status hf_outline_writer_read(struct hf_outline_writer *w, void *out, size_t size,
                                      size_t *out_size, struct hf_error *err)
{
    const struct hf_outline *o = w->outline;

    if (w->replacement.size == 0) {
        while (w->next < o->count && !o->entries[w->next].is_moved)
            w->next++;
        const uint64_t stop = w->next < o->count ? start_of(&o->entries[w->next]) : UINT64_MAX;
        hf_assert(w->at <= stop);
        if (w->at < stop)
            return input_read(w, out, stop - w->at < size ? (size_t)(stop - w->at) : size, out_size,
                              err);
        enum hf_status status = entry_replace(w, &o->entries[w->next], err);
        if (status != HF_OK)
            return status;
    }
    *out_size = size < w->replacement.size ? size : w->replacement.size;
    memcpy(out, w->replacement.data, *out_size);
    hf_buf_consume(&w->replacement, *out_size);
    return HF_OK;
}

void hf_outline_writer_release(struct hf_outline_writer *writer)
{
    hf_buf_release(&writer->replacement);
}

enum hf_status hf_outline_write(const struct hf_outline *outline, struct hf_bytes input,
                                struct hf_buf *out, struct hf_error *err)
{
    const struct hf_metadata_source source = hf_metadata_source_of(&input);
    struct hf_outline_writer writer = {.outline = outline, .input = &source};
    uint8_t piece[4 * SKIP_SIZE];
    enum hf_status status = HF_OK;

    hf_buf_clear(out);
    for (size_t size = 1; status == HF_OK && size > 0;) {
        status = hf_outline_writer_read(&writer, piece, sizeof piece, &size, err);
        if (status == HF_OK && !hf_buf_append(out, piece, size))
            status = hf_error_set(err, out->failed, "rewriting: %s", hf_status_text(out->failed));
    }
    hf_outline_writer_release(&writer);
    return status;
}
