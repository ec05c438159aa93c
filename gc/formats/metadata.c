/* Reads `_metadata` as Flink's MetadataV2V3SerializerBase and its descendants write it:
 * through a window of 64 KiB, in one pass, without going back.
 *
 *   magic, version, checkpoint id
 *   states of master hooks                                   (skipped)
 *   for each operator: id, parallelism, coordinator state,
 *       for each subtask: operator state, keyed state, channel state
 *   CheckpointProperties as a Java object                     (from version 4 on)
 *
 * Most of a file is skipped; what counts are the handles of state, which name files.
 * Each is reported with its role, which follows from where in this structure it stands.
 *
 * After a failure every number reads as zero and every function returns false, so that
 * loops end by themselves and callers need to check only where a wrong value would be
 * used. */
#include "gc/formats/metadata.h"

#include "base/memory.h"
#include "gc/formats/java.h"
#include "gc/formats/state_backends.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* Checkpoints.HEADER_MAGIC_NUMBER, and the mark before each state of a master hook. */
static const uint32_t MAGIC = 0x4960672d;
static const uint32_t MASTER_MAGIC = 0xc96b1696;

enum {
    UTF_MAX = 65535, /* Java's writeUTF */
    WINDOW = 64 * 1024,
    /* Keyed state within keyed state: a changelog handle holds keyed handles. Damaged input
     * could nest them until the stack is full. */
    DEPTH_MAX = 8,
};

/* Tags of MetadataV2V3SerializerBase. */
enum stream_tag {
    STREAM_NULL = 0,
    STREAM_BYTES = 1,
    STREAM_FILE = 2,
    STREAM_KEY_GROUPS = 3,
    STREAM_RELATIVE = 6,
    STREAM_SEGMENT = 15,
    STREAM_SEGMENT_EMPTY = 16,
};

/* 17 is operator state in merged files (Flink 1.20 and later). */
enum operator_tag { OPERATOR_NONE = 0, OPERATOR_PARTITIONED = 4, OPERATOR_MERGED = 17 };

enum keyed_tag {
    KEYED_NONE = 0,
    KEYED_GROUPS = 3,
    KEYED_INCREMENTAL = 5,
    KEYED_SAVEPOINT = 7,
    KEYED_CHANGELOG = 8,
    KEYED_CHANGELOG_BYTES = 9,
    KEYED_CHANGELOG_FILES = 10,
    KEYED_INCREMENTAL_V2 = 11,
    KEYED_GROUPS_V2 = 12,
    KEYED_CHANGELOG_FILES_V2 = 13,
    KEYED_CHANGELOG_V2 = 14,
};

enum channel_tag {
    CHANNEL_INPUT = 1,
    CHANNEL_OUTPUT = 2,
    CHANNEL_INPUT_MERGED = 3,
    CHANNEL_OUTPUT_MERGED = 4,
};

/* A text of the longest size that Java's writeUTF allows, so that no allocation is
 * needed. */
struct utf {
    size_t size;
    uint8_t text[UTF_MAX];
};

/* The whole state of one reading: some 260 KiB, allocated once. */
struct reader {
    const struct hf_metadata_source *source;
    const struct hf_metadata_visitor *visitor;
    enum hf_status (*backend)(void *arg, struct hf_bytes id); /* may be NULL */
    struct hf_error *err;
    enum hf_status status;
    uint64_t at; /* of the next byte */
    size_t next;
    size_t filled;
    bool ended;
    uint32_t version;
    int depth;
    enum hf_metadata_part part;
    int64_t subtask;
    /* Of the stream that is being read. */
    bool has_keyed_header;
    struct hf_stream_layout layout;
    uint64_t relative_at;
    /* The file is damaged, and not merely of a form that this reader does not know. */
    bool damaged;
    struct utf path;
    /* The local name of a file, or an operator's name. */
    struct utf name;
    struct utf other;
    uint8_t window[WINDOW];
};

/* ---------------------------------------------------------------------------- bytes */

/* Keeps the first failure, with the byte at which it was found. Always false, so that
 * callers can return it. */
static bool reader_fail(struct reader *r, enum hf_status status, const char *what)
{
    if (r->status == HF_OK)
        r->status = hf_error_set(r->err, status, "byte %" PRIu64 ": %s", r->at, what);
    return false;
}

static bool reader_is_good(const struct reader *r)
{
    return r->status == HF_OK;
}

/* Ends the reading when the visitor answered a failure. */
static bool reader_visited(struct reader *r, enum hf_status status)
{
    if (status != HF_OK && reader_is_good(r))
        r->status =
            hf_error_set(r->err, status, "byte %" PRIu64 ": %s", r->at, hf_status_text(status));
    return status == HF_OK;
}

/* Reads the next window. An empty one is the end. */
static void window_fill(struct reader *r)
{
    struct hf_error err = {0};

    r->next = 0;
    r->filled = 0;
    if (r->ended)
        return;
    enum hf_status status = r->source->read(r->source->arg, r->window, WINDOW, &r->filled, &err);
    if (status != HF_OK) {
        r->filled = 0;
        r->ended = true;
        r->status = hf_error_set(r->err, status, "byte %" PRIu64 ": %s", r->at, err.text);
    } else if (r->filled == 0) {
        r->ended = true;
    }
}

/* Copies the next bytes to `out`, or skips them if it is NULL. Beyond the end is a
 * failure: the structure says that there should be more. */
static bool bytes_take(struct reader *r, void *out, uint64_t size)
{
    uint8_t *to = out;

    while (size > 0 && reader_is_good(r)) {
        if (r->next == r->filled) {
            window_fill(r);
            if (r->next == r->filled) {
                r->damaged = r->damaged || reader_is_good(r);
                reader_fail(r, HF_INVALID, "unexpected end of file");
            }
            continue;
        }
        size_t n = r->filled - r->next;
        if (n > size)
            n = (size_t)size;
        if (to != NULL) {
            memcpy(to, r->window + r->next, n);
            to += n;
        }
        r->next += n;
        r->at += n;
        size -= n;
    }
    return reader_is_good(r);
}

static bool bytes_skip(struct reader *r, uint64_t size)
{
    return bytes_take(r, NULL, size);
}

static uint64_t read_number(struct reader *r, size_t size)
{
    uint8_t bytes[8] = {0};
    uint64_t value = 0;

    if (!bytes_take(r, bytes, size))
        return 0;
    for (size_t i = 0; i < size; i++)
        value = value << 8 | bytes[i];
    return value;
}

static uint8_t read_u8(struct reader *r)
{
    return (uint8_t)read_number(r, 1);
}

static int32_t read_i32(struct reader *r)
{
    return (int32_t)(uint32_t)read_number(r, 4);
}

/* A count or a size in 4 bytes. Java's int is signed; a negative one is damage. */
static uint32_t read_count(struct reader *r)
{
    int32_t count = read_i32(r);

    if (count < 0)
        reader_fail(r, HF_INVALID, "negative count");
    return reader_is_good(r) ? (uint32_t)count : 0;
}

static uint64_t read_size(struct reader *r)
{
    uint64_t size = read_number(r, 8);

    if (size > INT64_MAX)
        reader_fail(r, HF_INVALID, "negative size");
    return reader_is_good(r) ? size : 0;
}

/* Decodes one unit of Java's modified UTF-8, 1 to 3 bytes long. Returns its length; 0:
 * not valid. */
static size_t utf_unit(const uint8_t *text, size_t left, uint32_t *out)
{
    if (text[0] < 0x80) {
        *out = text[0];
        return 1;
    }
    if ((text[0] & 0xe0) == 0xc0 && left >= 2 && (text[1] & 0xc0) == 0x80) {
        *out = (text[0] & 0x1fu) << 6 | (text[1] & 0x3fu);
        return 2;
    }
    if ((text[0] & 0xf0) == 0xe0 && left >= 3 && (text[1] & 0xc0) == 0x80 &&
        (text[2] & 0xc0) == 0x80) {
        *out = (text[0] & 0xfu) << 12 | (text[1] & 0x3fu) << 6 | (text[2] & 0x3fu);
        return 3;
    }
    return 0;
}

/* Changes modified UTF-8 to UTF-8 in place. Java writes a character beyond the basic
 * plane as two units of three bytes, where UTF-8 has one of four, so the text can only
 * get shorter. False: not valid, or a NUL in it. */
static bool utf_convert(struct utf *utf)
{
    uint8_t *text = utf->text;
    size_t to = 0;

    for (size_t at = 0; at < utf->size;) {
        uint32_t unit = 0;
        uint32_t low = 0;
        size_t n = utf_unit(text + at, utf->size - at, &unit);
        if (n == 0 || unit == 0)
            return false;
        if (unit >= 0xd800 && unit <= 0xdfff) {
            size_t more =
                at + n < utf->size ? utf_unit(text + at + n, utf->size - at - n, &low) : 0;
            if (unit > 0xdbff || more == 0 || low < 0xdc00 || low > 0xdfff)
                return false;
            uint32_t c = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
            at += n + more;
            text[to++] = (uint8_t)(0xf0 | c >> 18);
            text[to++] = (uint8_t)(0x80 | (c >> 12 & 0x3f));
            text[to++] = (uint8_t)(0x80 | (c >> 6 & 0x3f));
            text[to++] = (uint8_t)(0x80 | (c & 0x3f));
            continue;
        }
        memmove(text + to, text + at, n);
        to += n;
        at += n;
    }
    utf->size = to;
    return true;
}

static struct hf_bytes read_utf(struct reader *r, struct utf *utf)
{
    utf->size = (size_t)read_number(r, 2);
    if (!bytes_take(r, utf->text, utf->size)) {
        utf->size = 0;
    } else if (!utf_convert(utf)) {
        reader_fail(r, HF_INVALID, "a string is not valid modified UTF-8");
        utf->size = 0;
    }
    return (struct hf_bytes){utf->text, utf->size};
}

/* An absolute path. Reported to the visitor's `path` as well, with its offset, so that
 * it can be replaced. */
static struct hf_bytes read_path(struct reader *r, struct utf *utf)
{
    uint64_t at = r->at;
    struct hf_bytes text = read_utf(r, utf);

    if (reader_is_good(r) && text.size > 0 && r->visitor->path != NULL)
        reader_visited(r, r->visitor->path(r->visitor->arg, at, (size_t)(r->at - at - 2)));
    return text;
}

static bool skip_utf(struct reader *r)
{
    return bytes_skip(r, read_number(r, 2));
}

/* -------------------------------------------------------------------------- streams */

/* Reports the handle whose path is in r->path. Only inline state needs none. */
static bool handle_tell(struct reader *r, enum hf_metadata_kind kind, enum hf_metadata_role role,
                        struct hf_bytes local_name, uint64_t offset, uint64_t size)
{
    struct hf_metadata_handle handle = {
        .kind = kind,
        .role = role,
        .part = r->part,
        .subtask = r->subtask,
        .path = {r->path.text, r->path.size},
        .local_name = local_name,
        .offset = offset,
        .size = size,
        .layout = r->layout,
        .has_keyed_header = r->has_keyed_header,
        .relative_at = r->relative_at,
        .relative_end = r->at,
    };

    if (kind == HF_METADATA_INLINE && r->has_keyed_header)
        handle.inline_start = (struct hf_bytes){r->other.text, r->other.size};
    if (reader_is_good(r) && r->path.size == 0 && kind != HF_METADATA_INLINE)
        return reader_fail(r, HF_INVALID, "a file handle has no path");
    if (!reader_is_good(r) || r->visitor->handle == NULL)
        return reader_is_good(r);
    return reader_visited(r, r->visitor->handle(r->visitor->arg, &handle));
}

/* A part of a merged file (SegmentFileStateHandle). The file belongs to TaskManagers,
 * not to the checkpoint. */
static bool read_segment(struct reader *r, struct hf_bytes local_name)
{
    uint64_t offset = read_size(r);
    uint64_t size = read_size(r);
    int32_t scope = read_i32(r);

    if (scope != 0 && scope != 1)
        return reader_fail(r, HF_INVALID, "the scope is neither exclusive nor shared");
    read_path(r, &r->path);
    skip_utf(r); /* the logical file */
    return handle_tell(r, HF_METADATA_SEGMENT, HF_METADATA_TASK_OWNED, local_name, offset, size);
}

/* One handle of a stream of bytes, with the role that its place gives it. may_nest: it
 * may be a key groups handle, which holds another handle; more than one level does not
 * occur. */
static bool read_stream_named(struct reader *r, enum hf_metadata_role role,
                              struct hf_bytes local_name, bool may_nest)
{
    uint64_t size;

    switch (read_u8(r)) {
    case STREAM_NULL:
        return reader_is_good(r);
    case STREAM_BYTES:
        read_utf(r, &r->path);
        size = read_count(r);
        r->other.size = !r->has_keyed_header ? 0 : size < UTF_MAX ? (size_t)size : UTF_MAX;
        return bytes_take(r, r->other.text, r->other.size) && bytes_skip(r, size - r->other.size) &&
               handle_tell(r, HF_METADATA_INLINE, role, local_name, 0, size);
    case STREAM_FILE:
        size = read_size(r);
        read_path(r, &r->path);
        return handle_tell(r, HF_METADATA_FILE, role, local_name, 0, size);
    case STREAM_RELATIVE:
        r->relative_at = r->at - 1;
        read_utf(r, &r->path);
        size = read_size(r);
        return handle_tell(r, HF_METADATA_RELATIVE, role, local_name, 0, size);
    case STREAM_KEY_GROUPS:
        if (!may_nest)
            break;
        read_i32(r);
        bytes_skip(r, 8ull * read_count(r));
        return read_stream_named(r, role, local_name, false);
    case STREAM_SEGMENT:
        return read_segment(r, local_name);
    case STREAM_SEGMENT_EMPTY:
        return reader_is_good(r);
    default:
        break;
    }
    return reader_fail(r, HF_INVALID, "unknown stream handle type");
}

static bool read_stream(struct reader *r, enum hf_metadata_role role)
{
    return read_stream_named(r, role, (struct hf_bytes){NULL, 0}, true);
}

/* ---------------------------------------------------------------------- operator state */

static bool folder_tell(struct reader *r, struct hf_bytes path, bool shared)
{
    if (!reader_is_good(r) || path.size == 0 || r->visitor->folder == NULL)
        return reader_is_good(r);
    return reader_visited(r, r->visitor->folder(r->visitor->arg, path, shared));
}

/* Lists and broadcast state of an operator: where each named state begins in the
 * stream, then the stream itself. */
static bool read_operator_state(struct reader *r)
{
    static const char *const modes[] = {"list", "union", "broadcast"};
    uint8_t tag = read_u8(r);

    if (!reader_is_good(r) || tag == OPERATOR_NONE)
        return reader_is_good(r);
    if (tag != OPERATOR_PARTITIONED && tag != OPERATOR_MERGED)
        return reader_fail(r, HF_INVALID, "unknown operator state type");
    for (uint32_t states = read_count(r); states > 0 && reader_is_good(r); states--) {
        r->name.size = (size_t)read_number(r, 2);
        bytes_take(r, r->name.text, r->name.size);
        uint8_t mode = read_u8(r);
        if (mode >= HF_COUNT_OF(modes))
            return reader_fail(r, HF_INVALID, "unknown distribution mode");
        if (reader_is_good(r) && r->visitor->operator_state != NULL)
            reader_visited(r, r->visitor->operator_state(
                                  r->visitor->arg, (struct hf_bytes){r->name.text, r->name.size},
                                  modes[mode]));
        bytes_skip(r, 8ull * read_count(r));
    }
    if (tag == OPERATOR_MERGED) {
        struct hf_bytes task_owned = read_path(r, &r->name);
        struct hf_bytes shared = read_path(r, &r->other);
        /* Whether no state is in the folders. They live as long as the handle all the same. */
        read_u8(r);
        if (!folder_tell(r, task_owned, false) || !folder_tell(r, shared, true))
            return false;
    }
    return read_stream(r, HF_METADATA_EXCLUSIVE);
}

/* ------------------------------------------------------------------------- keyed state */

static bool read_keyed(struct reader *r, bool in_changelog);

/* The stream in which a keyed backend describes its states. Raw keyed state has no backend. */
static void read_backend_stream(struct reader *r, enum hf_metadata_role role)
{
    r->has_keyed_header = r->part == HF_METADATA_KEYED_MANAGED;
    read_stream(r, role);
    r->has_keyed_header = false;
}

/* The canonical format gives an empty key group the offset 0. */
void hf_stream_layout_add_group(struct hf_stream_layout *layout, uint64_t group, uint64_t offset)
{
    if (group > 0 && offset > layout->last_offset)
        *layout = (struct hf_stream_layout){HF_STREAM_KEY_GROUPS, offset};
}

/* Within changelog state, which is shared, a rescaled handle may cover only a part of its stream. */
static void read_key_groups(struct reader *r, uint8_t tag, enum hf_metadata_role role)
{
    const uint64_t first = (uint32_t)read_i32(r);
    const uint32_t count = read_count(r);
    const bool is_canonical = tag == KEYED_SAVEPOINT && role == HF_METADATA_EXCLUSIVE;

    for (uint32_t i = 0; i < count && reader_is_good(r); i++) {
        const uint64_t offset = read_number(r, 8);
        if (r->part != HF_METADATA_KEYED_MANAGED)
            continue;
        if (!is_canonical)
            hf_stream_layout_add_group(&r->layout, first + i, offset);
        else if (offset > r->layout.last_offset) /* group 0 has an end mark too */
            r->layout = (struct hf_stream_layout){HF_STREAM_CANONICAL, offset};
    }
    read_backend_stream(r, role);
    r->layout = (struct hf_stream_layout){0};
}

/* Files of an incremental backend, each with its local name. */
static bool read_list(struct reader *r, enum hf_metadata_role role)
{
    for (uint32_t count = read_count(r); count > 0 && reader_is_good(r); count--) {
        struct hf_bytes name = read_utf(r, &r->name);
        read_stream_named(r, role, name, true);
    }
    return reader_is_good(r);
}

/* A checkpoint of RocksDB or ForSt. The file with its meta data and the private files
 * have the role `own`; the shared files may be used by later checkpoints. */
static bool read_incremental(struct reader *r, uint8_t tag, enum hf_metadata_role own)
{
    read_number(r, 8); /* checkpoint */
    if (r->backend == NULL) {
        skip_utf(r);
    } else {
        const struct hf_bytes id = read_utf(r, &r->other);
        if (reader_is_good(r))
            reader_visited(r, r->backend(r->visitor->arg, id));
    }
    /* Key groups; since the second version also the size of this checkpoint alone. */
    bytes_skip(r, tag == KEYED_INCREMENTAL_V2 ? 16 : 8);
    read_backend_stream(r, own);
    read_list(r, HF_METADATA_SHARED);
    read_list(r, own);
    if (tag == KEYED_INCREMENTAL_V2)
        skip_utf(r);
    return reader_is_good(r);
}

/* State with a changelog: handles of the last materialization, and of the changes since
 * then. */
static bool read_changelog(struct reader *r, uint8_t tag)
{
    if (reader_is_good(r) && r->visitor->changelog != NULL &&
        !reader_visited(r, r->visitor->changelog(r->visitor->arg)))
        return false;
    bytes_skip(r, 16); /* key groups, size of this checkpoint alone */
    for (int part = 0; part < 2; part++) {
        for (uint32_t count = read_count(r); count > 0 && reader_is_good(r); count--)
            read_keyed(r, true);
    }
    bytes_skip(r, tag == KEYED_CHANGELOG_V2 ? 16 : 8); /* materialization */
    return skip_utf(r);
}

static bool read_changelog_bytes(struct reader *r)
{
    bytes_skip(r, 24); /* key groups, first and last change */
    for (uint32_t count = read_count(r); count > 0 && reader_is_good(r); count--) {
        read_i32(r);
        bytes_skip(r, read_count(r));
    }
    return skip_utf(r);
}

static bool read_changelog_files(struct reader *r, uint8_t tag)
{
    bytes_skip(r, 8); /* key groups */
    for (uint32_t count = read_count(r); count > 0 && reader_is_good(r); count--) {
        r->layout = (struct hf_stream_layout){HF_STREAM_CHANGELOG, read_number(r, 8)};
        read_stream(r, HF_METADATA_SHARED);
    }
    r->layout = (struct hf_stream_layout){0};
    bytes_skip(r, 16);
    skip_utf(r);
    return tag == KEYED_CHANGELOG_FILES_V2 ? skip_utf(r) : reader_is_good(r);
}

static bool read_keyed_tagged(struct reader *r, uint8_t tag, enum hf_metadata_role own)
{
    switch (tag) {
    case KEYED_NONE:
        return reader_is_good(r);
    case KEYED_GROUPS:
    case KEYED_GROUPS_V2:
    case KEYED_SAVEPOINT:
        read_key_groups(r, tag, own);
        return tag == KEYED_GROUPS_V2 ? skip_utf(r) : reader_is_good(r);
    case KEYED_INCREMENTAL:
    case KEYED_INCREMENTAL_V2:
        return read_incremental(r, tag, own);
    case KEYED_CHANGELOG:
    case KEYED_CHANGELOG_V2:
        return read_changelog(r, tag);
    case KEYED_CHANGELOG_BYTES:
        return read_changelog_bytes(r);
    case KEYED_CHANGELOG_FILES:
    case KEYED_CHANGELOG_FILES_V2:
        return read_changelog_files(r, tag);
    default:
        return reader_fail(r, HF_INVALID, "unknown keyed state type");
    }
}

/* One handle of keyed state. Everything within a changelog handle is shared: a later
 * checkpoint may still need it, even where the same handle alone would be exclusive. */
static bool read_keyed(struct reader *r, bool in_changelog)
{
    uint8_t tag = read_u8(r);

    if (!reader_is_good(r))
        return false;
    if (r->depth >= DEPTH_MAX)
        return reader_fail(r, HF_TOO_LARGE, "keyed state is nested too deeply (limit DEPTH_MAX)");
    r->depth++;
    read_keyed_tagged(r, tag, in_changelog ? HF_METADATA_SHARED : HF_METADATA_EXCLUSIVE);
    r->depth--;
    return reader_is_good(r);
}

/* ------------------------------------------------------------------------------ channels */

/* Records that were in flight, of an unaligned checkpoint. Before version 6 there is no
 * tag. */
static bool read_channel(struct reader *r, bool output)
{
    uint8_t tag = output ? CHANNEL_OUTPUT : CHANNEL_INPUT;

    if (r->version >= 6)
        tag = read_u8(r);
    if (!reader_is_good(r))
        return false;
    if (tag == (output ? CHANNEL_OUTPUT : CHANNEL_INPUT)) {
        bytes_skip(r, 12); /* subtask, gate or partition, channel or subpartition */
        bytes_skip(r, 8ull * read_count(r));
        read_number(r, 8);
        return read_stream(r, HF_METADATA_EXCLUSIVE);
    }
    if (tag == (output ? CHANNEL_OUTPUT_MERGED : CHANNEL_INPUT_MERGED)) {
        bytes_skip(r, 12); /* subtask, size */
        read_stream(r, HF_METADATA_EXCLUSIVE);
        return bytes_skip(r, read_count(r));
    }
    return reader_fail(r, HF_INVALID, "unknown channel state type");
}

/* ----------------------------------------------------------------------------- operators */

static bool read_optional_operator_state(struct reader *r)
{
    int32_t has = read_i32(r);

    if (has != 0 && has != 1)
        return reader_fail(r, HF_INVALID, "a flag is neither 0 nor 1");
    return has == 0 ? reader_is_good(r) : read_operator_state(r);
}

static bool read_subtask(struct reader *r)
{
    if (r->version == 2) {
        read_number(r, 8);
        read_i32(r);
    }
    r->part = HF_METADATA_OPERATOR_MANAGED;
    read_optional_operator_state(r);
    r->part = HF_METADATA_OPERATOR_RAW;
    read_optional_operator_state(r);
    r->part = HF_METADATA_KEYED_MANAGED;
    read_keyed(r, false);
    r->part = HF_METADATA_KEYED_RAW;
    read_keyed(r, false);
    if (r->version == 2)
        return reader_is_good(r);
    for (int output = 0; output < 2; output++) {
        r->part = output != 0 ? HF_METADATA_CHANNEL_OUTPUT : HF_METADATA_CHANNEL_INPUT;
        for (uint32_t count = read_count(r); count > 0 && reader_is_good(r); count--)
            read_channel(r, output != 0);
    }
    return reader_is_good(r);
}

/* State of an OperatorCoordinator: none, or bytes within the file. */
static bool read_coordinator(struct reader *r)
{
    r->part = HF_METADATA_COORDINATOR;
    r->subtask = -1;
    return read_stream(r, HF_METADATA_EXCLUSIVE);
}

/* One operator with all its subtasks. The operator is reported first, then its handles. */
static bool read_operator(struct reader *r)
{
    struct hf_metadata_operator op = {0};

    if (r->version >= 5) {
        op.name = read_utf(r, &r->name);
        op.uid = read_utf(r, &r->other);
    }
    bytes_take(r, op.id, sizeof op.id);
    op.parallelism = read_count(r);
    op.max_parallelism = (uint32_t)read_i32(r);
    if (reader_is_good(r) && r->visitor->operator_ != NULL)
        reader_visited(r, r->visitor->operator_(r->visitor->arg, &op));
    if (r->version == 2)
        read_i32(r);
    else
        read_coordinator(r);
    int32_t subtasks = read_i32(r);
    if (subtasks < -1)
        return reader_fail(r, HF_INVALID, "negative subtask count");
    for (; subtasks > 0 && reader_is_good(r); subtasks--) {
        int32_t index = read_i32(r);
        r->subtask = index;
        if (index >= 0) /* a negative index is a subtask that has finished */
            read_subtask(r);
    }
    return reader_is_good(r);
}

static bool read_masters(struct reader *r)
{
    for (uint32_t count = read_count(r); count > 0 && reader_is_good(r); count--) {
        if ((uint32_t)read_i32(r) != MASTER_MAGIC)
            return reader_fail(r, HF_INVALID, "invalid master hook state");
        bytes_skip(r, read_count(r));
    }
    return reader_is_good(r);
}

/* ---------------------------------------------------------------------------- properties */

static bool properties_of(struct reader *r, const struct hf_java_stream *stream,
                          struct hf_metadata_properties *out)
{
    const struct hf_java *object = hf_java_count(stream) == 1 ? hf_java_at(stream, 0) : NULL;

    *out = (struct hf_metadata_properties){0};
    if (object != NULL && object->kind == HF_JAVA_NULL)
        return true;
    if (object == NULL ||
        !hf_java_is_a(object, "org.apache.flink.runtime.checkpoint.CheckpointProperties"))
        return reader_fail(r, HF_INVALID,
                           "the object at the end is not the checkpoint's properties");
    const struct hf_java *type = hf_java_child(object, "checkpointType");
    out->known = true;
    out->savepoint =
        type != NULL && hf_java_is_a(type, "org.apache.flink.runtime.checkpoint.SavepointType");
    const struct hf_java *action = hf_java_child(type, "postCheckpointAction");
    out->stops_job = action != NULL && !hf_bytes_equal(action->text, HF_BYTES_OF_STRING("NONE"));
    /* What this version of Flink does not have is false. */
    out->forced = hf_java_number(object, "forced") != 0;
    out->unclaimed = hf_java_number(object, "unclaimed") != 0;
    out->discard_subsumed = hf_java_number(object, "discardSubsumed") != 0;
    out->discard_finished = hf_java_number(object, "discardFinished") != 0;
    out->discard_canceled = hf_java_number(object, "discardCancelled") != 0;
    out->discard_failed = hf_java_number(object, "discardFailed") != 0;
    out->discard_suspended = hf_java_number(object, "discardSuspended") != 0;
    return true;
}

/* Whether all bytes were read. Reads the next window if necessary. */
static bool at_end(struct reader *r)
{
    if (r->next == r->filled)
        window_fill(r);
    return r->next == r->filled;
}

/* The rest of the file is one Java object, CheckpointProperties. */
static bool read_properties(struct reader *r, struct hf_metadata_properties *out)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_METADATA_PROPERTIES_MAX);
    struct hf_java_stream *stream = NULL;
    struct hf_error err = {0};
    uint64_t begin = r->at;

    while (reader_is_good(r) && !at_end(r)) {
        if (!hf_buf_append(&bytes, r->window + r->next, r->filled - r->next))
            reader_fail(
                r, bytes.failed,
                "the properties at the end are too large (limit HF_METADATA_PROPERTIES_MAX)");
        r->at += r->filled - r->next;
        r->next = r->filled;
    }
    if (reader_is_good(r)) {
        enum hf_status status = hf_java_read(hf_buf_bytes(&bytes), &stream, &err);
        /* There is no object that Java could read. */
        r->damaged = status == HF_INVALID || (status == HF_OK && hf_java_count(stream) == 0);
        if (status != HF_OK)
            r->status =
                hf_error_set(r->err, status, "properties at byte %" PRIu64 ": %s", begin, err.text);
    }
    if (reader_is_good(r))
        properties_of(r, stream, out);
    hf_java_stream_free(stream);
    return reader_is_good(r);
}

/* -------------------------------------------------------------------------------- whole */

static bool read_head(struct reader *r)
{
    struct hf_metadata_head head;
    char text[96];

    if ((uint32_t)read_i32(r) != MAGIC || !reader_is_good(r)) {
        if (!reader_is_good(r) && r->status != HF_INVALID)
            return false;
        r->status = HF_OK;
        r->damaged = true;
        return reader_fail(r, HF_INVALID, "this is not a Flink _metadata file");
    }
    r->version = (uint32_t)read_i32(r);
    if (reader_is_good(r) &&
        (r->version < HF_METADATA_VERSION_MIN || r->version > HF_METADATA_VERSION_MAX)) {
        snprintf(text, sizeof text,
                 "unsupported version %" PRIu32 "; versions %d to %d are supported", r->version,
                 HF_METADATA_VERSION_MIN, HF_METADATA_VERSION_MAX);
        return reader_fail(r, HF_FOREIGN, text);
    }
    head.version = r->version;
    head.checkpoint_id = read_size(r);
    if (!read_masters(r))
        return false;
    head.operators = read_count(r);
    if (!reader_is_good(r))
        return false;
    if (r->visitor->head != NULL && !reader_visited(r, r->visitor->head(r->visitor->arg, &head)))
        return false;
    for (uint32_t left = head.operators; left > 0 && reader_is_good(r); left--)
        read_operator(r);
    return reader_is_good(r);
}

/* Bytes behind the known structure are a failure: they could name files. */
static void read_all(struct reader *r)
{
    struct hf_metadata_properties properties = {0};

    if (!read_head(r))
        return;
    if (r->version >= 4 && !read_properties(r, &properties))
        return;
    if (!at_end(r) && reader_is_good(r))
        reader_fail(r, HF_INVALID, "unexpected data after the end");
    if (reader_is_good(r) && r->visitor->properties != NULL)
        reader_visited(r, r->visitor->properties(r->visitor->arg, &properties));
}

/* Reads the rest of the file. From version 4 on it ends with a Java object, and no such object ends
 * with this many zeros, whatever the handles before it are. */
static bool ends_with_zeros(struct reader *r)
{
    enum { ZEROS_MIN = 8 };
    uint64_t zeros = 0;

    for (; r->filled > 0; window_fill(r))
        for (size_t i = 0; i < r->filled; i++)
            zeros = r->window[i] == 0 ? zeros + 1 : 0;
    return r->status == HF_INVALID && zeros >= ZEROS_MIN;
}

/* *out_damaged: see hf_metadata_is_damaged. May be NULL. */
static enum hf_status read_from(const struct hf_metadata_source *source,
                                const struct hf_metadata_visitor *visitor,
                                enum hf_status (*backend)(void *arg, struct hf_bytes id),
                                bool *out_damaged, struct hf_error *err)
{
    struct reader *r = hf_malloc(sizeof *r);

    if (r == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while reading _metadata");
    memset(r, 0, offsetof(struct reader, path));
    r->source = source;
    r->visitor = visitor;
    r->backend = backend;
    r->err = err;
    r->path.size = 0;
    r->name.size = 0;
    r->other.size = 0;
    read_all(r);
    enum hf_status status = r->status;
    if (out_damaged != NULL)
        *out_damaged =
            r->damaged || (status == HF_INVALID && r->version >= 4 && ends_with_zeros(r));
    hf_free(r);
    return status;
}

enum hf_status hf_metadata_read(const struct hf_metadata_source *source,
                                const struct hf_metadata_visitor *visitor, struct hf_error *err)
{
    return read_from(source, visitor, NULL, NULL, err);
}

enum hf_status hf_metadata_read_backends(const struct hf_metadata_source *source,
                                         const struct hf_metadata_visitor *visitor,
                                         enum hf_status (*backend)(void *arg, struct hf_bytes id),
                                         struct hf_error *err)
{
    return read_from(source, visitor, backend, NULL, err);
}

static enum hf_status read_bytes(void *arg, void *out, size_t size, size_t *out_size,
                                 struct hf_error *err)
{
    struct hf_bytes *left = arg;

    (void)err;
    *out_size = left->size < size ? left->size : size;
    if (*out_size > 0)
        memcpy(out, left->data, *out_size);
    left->data += *out_size;
    left->size -= *out_size;
    return HF_OK;
}

struct hf_metadata_source hf_metadata_source_of(struct hf_bytes *left)
{
    return (struct hf_metadata_source){left, read_bytes};
}

bool hf_metadata_is_damaged(const struct hf_metadata_source *source, struct hf_error *err)
{
    const struct hf_metadata_visitor no_visitor = {0};
    bool damaged = false;

    return read_from(source, &no_visitor, NULL, &damaged, err) != HF_OK && damaged;
}

const char *hf_metadata_part_name(enum hf_metadata_part part)
{
    static const char *const names[HF_METADATA_PART_COUNT] = {
        [HF_METADATA_COORDINATOR] = "coordinator",
        [HF_METADATA_OPERATOR_MANAGED] = "operator state",
        [HF_METADATA_OPERATOR_RAW] = "raw operator state",
        [HF_METADATA_KEYED_MANAGED] = "keyed state",
        [HF_METADATA_KEYED_RAW] = "raw keyed state",
        [HF_METADATA_CHANNEL_INPUT] = "input channels",
        [HF_METADATA_CHANNEL_OUTPUT] = "output channels",
    };

    return names[part];
}
