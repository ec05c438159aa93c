/* Rewrites Java object streams by splicing: the input is copied, except for a list of edits.
 * Each edit replaces some bytes by others, which may be longer. The readers tell where
 * the texts are, so the rest of the format need not be understood here.
 *
 * In Java object streams, objects are numbered in the order in which they appear, and
 * later parts refer to these numbers. Replacing a string by another one changes no
 * number. Where a null or a reference becomes a new string, one number is added, and
 * every reference to a later object has to go up by one (see struct restore). */
#include "gc/formats/rewrite.h"

#include "base/memory.h"
#include "base/text.h"
#include "gc/formats/java_text.h"

#include <stdlib.h>
#include <string.h>

/* Java's writeUTF has 2 bytes for the length. The tags are those of
 * java.io.ObjectStreamConstants. */
enum { UTF_MAX = 65535, TC_NULL = 0x70, TC_REFERENCE = 0x71, TC_STRING = 0x74 };

/* ObjectStreamConstants.baseWireHandle: the number of the first object in a stream. */
static const uint32_t HANDLE_FIRST = 0x7e0000;

/* ---------------------------------------------------------------------------- splicing */

/* `size` bytes of the input at `at` are replaced by `with_size` bytes, which lie at
 * `with_at` in the buffer that all edits share. */
struct edit {
    size_t at;
    size_t size;
    size_t with_at;
    size_t with_size;
};

struct edits {
    struct edit *items;
    size_t count;
    struct hf_buf bytes;
};

static void edits_init(struct edits *e, size_t bytes_max)
{
    *e = (struct edits){0};
    hf_buf_init(&e->bytes, bytes_max);
}

static void edits_release(struct edits *e)
{
    hf_free(e->items);
    hf_buf_release(&e->bytes);
}

/* Replaces `size` bytes at `at` by everything appended to `e->bytes` since `with_at`. */
static enum hf_status edits_add(struct edits *e, size_t at, size_t size, size_t with_at)
{
    if (e->bytes.failed != HF_OK)
        return e->bytes.failed;
    struct edit *items = hf_grow(e->items, e->count, sizeof *items);
    if (items == NULL)
        return HF_NO_MEMORY;
    e->items = items;
    e->items[e->count++] = (struct edit){at, size, with_at, e->bytes.size - with_at};
    return HF_OK;
}

/* A text as Java's writeUTF has it. The caller has checked UTF_MAX. */
static bool append_utf(struct hf_buf *out, struct hf_bytes text)
{
    return hf_buf_append_u8(out, (uint8_t)(text.size >> 8)) &&
           hf_buf_append_u8(out, (uint8_t)text.size) && hf_buf_append(out, text.data, text.size);
}

static int by_place(const void *a, const void *b)
{
    const struct edit *left = a;
    const struct edit *right = b;

    return (left->at > right->at) - (left->at < right->at);
}

/* Copies the input with each edit in the place of what it replaces. */
static void edits_apply(const struct edits *e, struct hf_bytes input, struct hf_buf *out)
{
    size_t at = 0;

    if (e->count > 0)
        qsort(e->items, e->count, sizeof *e->items, by_place);
    for (size_t i = 0; i < e->count; i++) {
        const struct edit *edit = &e->items[i];
        hf_assert(at <= edit->at);
        hf_buf_append(out, input.data + at, edit->at - at);
        hf_buf_append(out, e->bytes.data + edit->with_at, edit->with_size);
        at = edit->at + edit->size;
    }
    hf_buf_append(out, input.data + at, input.size - at);
}

/* Ends a rewrite: applies the edits to `out` if everything went well, and frees them in
 * any case. */
static enum hf_status edits_finish(struct edits *e, struct hf_bytes input, enum hf_status status,
                                   struct hf_buf *out, struct hf_error *err)
{
    hf_buf_clear(out);
    if (status == HF_OK) {
        edits_apply(e, input, out);
        status = out->failed;
    }
    edits_release(e);
    return status == HF_OK ? HF_OK
                           : hf_error_set(err, status, "rewriting: %s", hf_status_text(status));
}

/* -------------------------------------------------------------------------- _metadata */

enum hf_status hf_relocate_metadata(struct hf_bytes input, const struct hf_relocation *relocation,
                                    struct hf_buf *out, struct hf_error *err)
{
    struct hf_bytes left = input;
    const struct hf_metadata_source source = hf_metadata_source_of(&left);
    struct hf_outline outline;

    enum hf_status status = hf_outline_read(&outline, &source, err);
    if (status == HF_OK)
        status = hf_outline_relocate(&outline, relocation, err);
    if (status == HF_OK)
        status = hf_outline_write(&outline, input, out, err);
    hf_outline_release(&outline);
    return status;
}

static bool moves_apply(const void *arg, struct hf_bytes uri, bool is_directory, struct hf_buf *out)
{
    (void)is_directory;
    return hf_moves_apply(arg, uri, out);
}

enum hf_status hf_rewrite_metadata(struct hf_bytes input, const struct hf_moves *moves,
                                   struct hf_buf *out, struct hf_error *err)
{
    return hf_relocate_metadata(input, &(struct hf_relocation){moves_apply, moves, NULL}, out, err);
}

/* ----------------------------------------------------------------- Java object streams */

/* Puts another text into a string. It is still one object, so no number changes. */
static enum hf_status string_replace(struct edits *e, struct hf_bytes input,
                                     const struct hf_java *string, struct hf_bytes text)
{
    size_t with_at = e->bytes.size;
    size_t end = (size_t)(string->text.data + string->text.size - input.data);

    if (text.size > UTF_MAX)
        return HF_TOO_LARGE;
    if (hf_buf_append_u8(&e->bytes, TC_STRING))
        append_utf(&e->bytes, text);
    return edits_add(e, string->at, end - string->at, with_at);
}

/* The rules in the spelling of an object stream. */
struct java_moves {
    struct hf_moves moves;
    struct hf_buf texts[2 * HF_MOVES_MAX];
};

/* With `quotes`, the path is percent-encoded as Flink's Path passes it to java.net.URI. */
static struct hf_bytes java_text(struct hf_bytes text, bool quotes, struct hf_buf *out)
{
    hf_auto_buf struct hf_buf quoted = HF_BUF(UTF_MAX);

    if (quotes)
        hf_append_quoted_uri(&quoted, text);
    hf_append_modified_utf8(out, quotes ? hf_buf_bytes(&quoted) : text);
    if (quoted.failed != HF_OK)
        out->failed = quoted.failed;
    return hf_buf_bytes(out);
}

/* Release the result in any case. */
static enum hf_status java_moves_init(struct java_moves *j, const struct hf_moves *moves,
                                      bool quotes)
{
    enum hf_status status = HF_OK;

    j->moves = *moves;
    for (size_t i = 0; i < 2 * moves->count; i++) {
        struct hf_bytes *text =
            i % 2 == 0 ? &j->moves.rules[i / 2].from : &j->moves.rules[i / 2].to;
        j->texts[i] = HF_BUF(UTF_MAX);
        *text = java_text(*text, quotes, &j->texts[i]);
        status = status != HF_OK ? status : j->texts[i].failed;
    }
    return status;
}

static void java_moves_release(struct java_moves *j)
{
    for (size_t i = 0; i < 2 * j->moves.count; i++)
        hf_buf_release(&j->texts[i]);
}

enum hf_status hf_rewrite_java(struct hf_bytes input, const struct hf_moves *moves,
                               struct hf_buf *out, struct hf_error *err)
{
    struct hf_java_stream *stream = NULL;
    hf_auto_buf struct hf_buf scratch = HF_BUF(UTF_MAX * 2);
    struct java_moves plain = {0};
    struct java_moves quoted = {0};
    struct edits edits;
    enum hf_status status = hf_java_read(input, &stream, err);

    if (status != HF_OK)
        return status;
    edits_init(&edits, out->limit);
    status = java_moves_init(&plain, moves, false);
    if (status == HF_OK)
        status = java_moves_init(&quoted, moves, true);
    const struct hf_java_list *strings = &hf_java_places(stream)->strings;
    for (size_t i = 0; status == HF_OK && i < strings->count; i++) {
        if (!hf_moves_apply(strings->items[i]->is_uri ? &quoted.moves : &plain.moves,
                            strings->items[i]->text, &scratch))
            continue;
        status = scratch.failed;
        if (status == HF_OK)
            status = string_replace(&edits, input, strings->items[i], hf_buf_bytes(&scratch));
    }
    java_moves_release(&plain);
    java_moves_release(&quoted);
    hf_java_stream_free(stream);
    return edits_finish(&edits, input, status, out, err);
}

/* ---------------------------------------------------------------- where a job begins from */

/* The change that makes a job begin from a checkpoint: its savepointRestoreSettings get
 * another restorePath and claim mode. */
struct restore {
    struct hf_bytes input;
    struct edits edits;
    /* Offset of the value of restorePath: a string, a reference to one, or null. */
    size_t path_at;
    const struct hf_java *path;
    bool claims;
    /* The claim mode's name; NULL: the mode does not change. */
    const struct hf_java *mode;
    /* References to objects from this one on are raised by `added`, which is 1 if
     * restorePath becomes a new string. */
    uint32_t first;
    uint32_t added;
};

/* A null takes 1 byte, a reference 5: a tag and the number. */
static enum hf_status restore_path(struct restore *r, struct hf_bytes pointer)
{
    uint8_t tag = r->input.data[r->path_at];
    size_t with_at = r->edits.bytes.size;

    if (tag == TC_STRING)
        return string_replace(&r->edits, r->input, r->path, pointer);
    if (hf_buf_append_u8(&r->edits.bytes, TC_STRING))
        append_utf(&r->edits.bytes, pointer);
    return edits_add(&r->edits, r->path_at, tag == TC_NULL ? 1 : 5, with_at);
}

/* Raises the number of one reference if the object it refers to stands behind the new
 * string. */
static enum hf_status reference_move(struct restore *r, size_t at)
{
    struct hf_reader reader;
    size_t with_at = r->edits.bytes.size;

    hf_reader_init(&reader, (struct hf_bytes){r->input.data + at, 4});
    uint32_t number = hf_reader_u32(&reader);
    if (number - HANDLE_FIRST < r->first)
        return HF_OK;
    hf_buf_append_u32(&r->edits.bytes, number + r->added);
    return edits_add(&r->edits, at, 4, with_at);
}

static enum hf_status restore_edits(struct restore *r, const struct hf_java_offsets *references,
                                    struct hf_bytes pointer)
{
    const char *name = r->claims ? "CLAIM" : "NO_CLAIM";
    enum hf_status status = restore_path(r, pointer);

    if (status == HF_OK && r->mode != NULL)
        status = string_replace(&r->edits, r->input, r->mode, HF_BYTES_OF_STRING(name));
    for (size_t i = 0; status == HF_OK && r->added > 0 && i < references->count; i++) {
        /* The path may have been a reference itself, and is replaced. */
        if (references->items[i] != r->path_at + 1)
            status = reference_move(r, references->items[i]);
    }
    return status;
}

/* Finds the offsets to change. HF_INVALID: the object has no restore settings in a form
 * that is known here, and guessing could make the job start from nothing. */
static enum hf_status restore_find(struct restore *r, const struct hf_java_stream *stream,
                                   struct hf_error *err)
{
    static const char *const modes[] = {"restoreMode", "recoveryClaimMode"};
    const struct hf_java_places *places = hf_java_places(stream);
    const struct hf_java *top = hf_java_count(stream) == 1 ? hf_java_at(stream, 0) : NULL;
    const struct hf_java *settings = hf_java_child(top, "savepointRestoreSettings");
    const struct hf_java_field *path = hf_java_field(settings, "restorePath");
    const struct hf_java_field *mode = NULL;

    for (size_t i = 0; i < HF_COUNT_OF(modes) && mode == NULL; i++)
        mode = hf_java_field(settings, modes[i]);
    if (path == NULL || path->object == NULL || mode == NULL || mode->object == NULL ||
        mode->object->kind != HF_JAVA_ENUM)
        return hf_error_set(err, HF_INVALID,
                            "not a job graph or execution plan with supported restore settings");
    r->path_at = path->at;
    r->path = path->object;
    uint8_t tag = r->input.data[path->at];
    r->added = tag == TC_NULL || tag == TC_REFERENCE ? 1 : 0;
    if (r->added == 0 && tag != TC_STRING)
        return hf_error_set(err, HF_INVALID, "the restore path has an unsupported format");
    while (r->first < places->handles.count && places->handles.items[r->first] <= path->at)
        r->first++;
    if (hf_bytes_equal(mode->object->text, HF_BYTES_OF_STRING("CLAIM")) == r->claims)
        return HF_OK;
    /* A string that stands before the field may be used elsewhere as well. */
    for (size_t i = 0; i < places->strings.count; i++) {
        const struct hf_java *name = places->strings.items[i];
        if (name->text.data == mode->object->text.data && name->at >= mode->at)
            r->mode = name;
    }
    return r->mode != NULL
               ? HF_OK
               : hf_error_set(err, HF_INVALID, "the claim mode has an unsupported format");
}

enum hf_status hf_rewrite_restore(struct hf_bytes graph, const char *pointer, bool claims,
                                  struct hf_buf *out, struct hf_error *err)
{
    struct restore r = {.input = graph, .claims = claims};
    struct hf_java_stream *stream = NULL;
    struct hf_bytes text = HF_BYTES_OF_STRING(pointer);
    enum hf_status status = hf_java_read(graph, &stream, err);

    if (status != HF_OK)
        return status;
    edits_init(&r.edits, out->limit);
    status = restore_find(&r, stream, err);
    if (status != HF_OK) {
        hf_java_stream_free(stream);
        edits_release(&r.edits);
        return status;
    }
    status = text.size <= UTF_MAX ? restore_edits(&r, &hf_java_places(stream)->references, text)
                                  : HF_TOO_LARGE;
    hf_java_stream_free(stream);
    return edits_finish(&r.edits, graph, status, out, err);
}

/* ------------------------------------------------------------------------------ handles */

/* Begins an object: TC_OBJECT, TC_CLASSDESC, name, serialVersionUID, flags, number of
 * fields. The uids below are those of Flink's and Java's classes; Java refuses an
 * object with another one. */
static void put_class(struct hf_buf *out, const char *name, uint64_t uid, uint8_t flags,
                      uint16_t fields)
{
    hf_buf_append(out, "\x73\x72", 2);
    append_utf(out, HF_BYTES_OF_STRING(name));
    hf_buf_append_u64(out, uid);
    hf_buf_append_u8(out, flags);
    hf_buf_append_u8(out, (uint8_t)(fields >> 8));
    hf_buf_append_u8(out, (uint8_t)fields);
}

/* A field of the class: its type, its name, and for objects the type's signature. */
static void put_field(struct hf_buf *out, char type, const char *name, const char *signature)
{
    hf_buf_append_u8(out, (uint8_t)type);
    append_utf(out, HF_BYTES_OF_STRING(name));
    if (signature == NULL)
        return;
    hf_buf_append_u8(out, TC_STRING);
    append_utf(out, HF_BYTES_OF_STRING(signature));
}

/* TC_ENDBLOCKDATA for no annotation, TC_NULL for no superclass. */
static void put_class_end(struct hf_buf *out)
{
    hf_buf_append(out, "\x78\x70", 2);
}

/* StateHandleWithDeleteMarker with markedForDeletion false. The inner handle follows. */
static void put_marker(struct hf_buf *out)
{
    put_class(out,
              "org.apache.flink.kubernetes.highavailability.KubernetesStateHandleStore$"
              "StateHandleWithDeleteMarker",
              0x1bad4480ef860d7c, 2, 2);
    put_field(out, 'Z', "markedForDeletion", NULL);
    put_field(out, 'L', "inner", "Lorg/apache/flink/runtime/state/RetrievableStateHandle;");
    put_class_end(out);
    hf_buf_append_u8(out, 0);
}

/* FileStateHandle, its Path, and the URI in that. Primitive fields come before objects,
 * as Java orders them. */
static void put_file(struct hf_buf *out, struct hf_bytes path, uint64_t size)
{
    put_class(out, "org.apache.flink.runtime.state.filesystem.FileStateHandle", 0x04dc75d862bd1bb3,
              2, 2);
    put_field(out, 'J', "stateSize", NULL);
    put_field(out, 'L', "filePath", "Lorg/apache/flink/core/fs/Path;");
    put_class_end(out);
    hf_buf_append_u64(out, size);
    put_class(out, "org.apache.flink.core.fs.Path", 1, 2, 1);
    put_field(out, 'L', "uri", "Ljava/net/URI;");
    put_class_end(out);
    put_class(out, "java.net.URI", 0xac01782e439e49ab, 3, 1);
    put_field(out, 'L', "string", "Ljava/lang/String;");
    put_class_end(out);
    hf_buf_append_u8(out, TC_STRING);
    append_utf(out, path);
    hf_buf_append_u8(out, 0x78);
}

enum hf_status hf_write_handle(const char *path, uint64_t size, bool marker, struct hf_buf *out,
                               struct hf_error *err)
{
    hf_auto_buf struct hf_buf spelled = HF_BUF(UTF_MAX);

    if (!hf_text_is_utf8(path) || !hf_text_is_harmless(path))
        return hf_error_set(err, HF_INVALID,
                            "%.300s: the URI must be UTF-8 without control characters", path);
    const struct hf_bytes text = java_text(HF_BYTES_OF_STRING(path), true, &spelled);
    if (spelled.failed == HF_NO_MEMORY)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while writing a state handle");
    if (text.size == 0 || spelled.failed != HF_OK)
        return hf_error_set(err, HF_INVALID, "the path has an invalid length of %zu bytes",
                            strlen(path));
    hf_buf_append(out, "\xac\xed\x00\x05", 4);
    if (marker)
        put_marker(out);
    put_class(out, "org.apache.flink.runtime.state.RetrievableStreamStateHandle",
              0x00011e18f155972b, 2, 1);
    put_field(out, 'L', "wrappedStreamStateHandle",
              "Lorg/apache/flink/runtime/state/StreamStateHandle;");
    put_class_end(out);
    put_file(out, text, size);
    return out->failed == HF_OK ? HF_OK
                                : hf_error_set(err, out->failed, "cannot write a state handle: %s",
                                               hf_status_text(out->failed));
}
