#include "gc/formats/blank_files.h"

#include <string.h>

enum {
    HEAD_SIZE_MIN = 8,
    /* The magic number of an SST file. */
    TRAILER_SIZE = 8,
    /* A canonical savepoint ends with the mark 0xffff, or with the Snappy element that produces it. A
     * literal ends with 0xff, and a copy with a tag and an offset byte or with two offset bytes, which
     * are never both 0. Snappy's blocks of 64 KiB need no copy with four offset bytes. */
    END_MARK_SIZE = 2,
    /* State often ends with a few zeros. Only this many justify reading a changelog file. */
    CHANGELOG_TAIL_SIZE = 64,
};

static bool is_options(struct hf_bytes name)
{
    return hf_bytes_start_with(name, HF_BYTES_OF_STRING("OPTIONS-"));
}

bool hf_blank_is_fault(const struct hf_metadata_handle *handle)
{
    return handle->part != HF_METADATA_OPERATOR_RAW && handle->part != HF_METADATA_KEYED_RAW &&
           !is_options(handle->local_name);
}

static bool begins_with_zeros(struct hf_bytes bytes)
{
    static const uint8_t zeros[HF_BLANK_HEAD_SIZE];

    return memcmp(bytes.data, zeros, bytes.size < sizeof zeros ? bytes.size : sizeof zeros) == 0;
}

bool hf_blank_is_head(struct hf_bytes head)
{
    return head.size >= HEAD_SIZE_MIN && begins_with_zeros(head);
}

bool hf_blank_probe_is_zero(const struct hf_blank_probe *probe, struct hf_bytes bytes)
{
    return probe->size > 0 && bytes.size == probe->size && begins_with_zeros(bytes);
}

struct hf_blank_probe hf_blank_head_of(const struct hf_state_file *file)
{
    if (file->is_raw || is_options(file->local_name))
        return (struct hf_blank_probe){0};
    /* The recorded size of a changelog file is not that of its bytes. */
    if (!file->is_segment)
        return (struct hf_blank_probe){.size = HF_BLANK_HEAD_SIZE};
    if (file->size < HEAD_SIZE_MIN)
        return (struct hf_blank_probe){0};
    return (struct hf_blank_probe){
        .at = file->offset,
        .size = file->size < HF_BLANK_HEAD_SIZE ? (uint32_t)file->size : HF_BLANK_HEAD_SIZE};
}

void hf_blank_head_merge(struct hf_blank_probe *head, const struct hf_blank_probe *other)
{
    if (other->size > 0 && (head->size == 0 || other->at < head->at))
        *head = *other;
}

/* ------------------------------------------------------------------------ the end of a file */

static bool is_table(struct hf_bytes name)
{
    return name.size > 4 && memcmp(name.data + name.size - 4, ".sst", 4) == 0;
}

/* The heap backend begins a key group with its number. The canonical format, which full RocksDB
 * checkpoints also use, begins it with a state ID and the length of a key, or with Snappy's header. */
struct hf_blank_probe hf_blank_probe_of(const struct hf_state_file *file)
{
    const struct hf_stream_layout *layout = &file->layout;
    uint64_t end;

    if (__builtin_add_overflow(file->offset, file->size, &end) || end == UINT64_MAX ||
        file->size < HEAD_SIZE_MIN || layout->last_offset > file->size - HEAD_SIZE_MIN)
        return (struct hf_blank_probe){0};
    const uint64_t rest = file->size - layout->last_offset;

    if (is_table(file->local_name))
        return (struct hf_blank_probe){.at = end - TRAILER_SIZE, .size = TRAILER_SIZE};
    if (layout->format == HF_STREAM_CANONICAL)
        return (struct hf_blank_probe){.at = end - END_MARK_SIZE, .size = END_MARK_SIZE};
    if (layout->format == HF_STREAM_KEY_GROUPS)
        return (struct hf_blank_probe){
            .at = end - rest,
            .size = rest < HF_BLANK_HEAD_SIZE ? (uint32_t)rest : HF_BLANK_HEAD_SIZE};
    if (layout->format != HF_STREAM_CHANGELOG || file->is_segment)
        return (struct hf_blank_probe){0};
    /* Flink counts the file's first byte, the compression flag, neither in offsets nor in the size. */
    const uint32_t size = rest < CHANGELOG_TAIL_SIZE ? (uint32_t)rest : CHANGELOG_TAIL_SIZE;
    return (struct hf_blank_probe){end + 1 - size, size, true, layout->last_offset};
}

void hf_blank_probe_merge(struct hf_blank_probe *probe, const struct hf_blank_probe *other)
{
    if (other->size > 0 && (probe->size == 0 || other->at > probe->at ||
                            (other->at == probe->at && other->change_set > probe->change_set)))
        *probe = *other;
}

/* ------------------------------------------------------------------------- changelog files */

struct changes {
    const struct hf_metadata_source *source;
    struct hf_error *err;
    enum hf_status status;
    bool has_ended;
    size_t next, filled;
    uint8_t window[16 * 1024];
};

/* False at the end of the file, and after a failure. */
static bool changes_fill(struct changes *c)
{
    if (c->next == c->filled && !c->has_ended) {
        c->next = 0;
        c->status =
            c->source->read(c->source->arg, c->window, sizeof c->window, &c->filled, c->err);
        c->has_ended = c->status != HF_OK || c->filled == 0;
    }
    return !c->has_ended;
}

static void changes_skip(struct changes *c, uint64_t size)
{
    while (size > 0 && changes_fill(c)) {
        const size_t step = size < c->filled - c->next ? (size_t)size : c->filled - c->next;
        c->next += step;
        size -= step;
    }
}

/* 0 after the end. */
static uint32_t changes_number(struct changes *c, size_t size)
{
    uint32_t value = 0;

    while (size-- > 0 && changes_fill(c))
        value = value << 8 | c->window[c->next++];
    return c->has_ended ? 0 : value;
}

/* A change set has a count of key groups. Each group has a count of changes and its number, and each
 * change has a length and its bytes. Flink writes no empty set, group or change. Returns false at the
 * first count or length that is 0, or at the end of the file. */
static bool changes_skip_set(struct changes *c)
{
    uint32_t groups = changes_number(c, 4);

    if (groups == 0)
        return false;
    for (; groups > 0; groups--) {
        uint32_t count = changes_number(c, 4);
        if (count == 0)
            return false;
        changes_skip(c, 4);
        for (; count > 0; count--) {
            const uint32_t size = changes_number(c, 4);
            if (size == 0)
                return false;
            changes_skip(c, size);
        }
    }
    return true;
}

enum hf_status hf_blank_is_in_change_set(const struct hf_metadata_source *source,
                                         uint64_t change_set, bool *out_is_blank,
                                         struct hf_error *err)
{
    struct changes c = {.source = source, .err = err};
    const bool is_compressed = changes_number(&c, 1) != 0;
    bool is_blank = false;

    if (!is_compressed) {
        changes_skip(&c, change_set);
        is_blank = !changes_skip_set(&c) && !c.has_ended;
    }
    while (is_blank && changes_fill(&c))
        is_blank = c.window[c.next++] == 0;
    if (c.status == HF_OK)
        *out_is_blank = is_blank;
    return c.status;
}
