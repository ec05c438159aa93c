/* Reads Java object streams by recursive descent, over bytes in memory or through a window.
 *
 * Every object gets a number ("handle") that later parts of the stream refer to. The
 * numbers have to be given in the order of the specification, or references lead to the
 * wrong objects: a class after its version id; a string, an array or an enum as soon as
 * it is known; an instance before its fields, so that a field can refer to its own
 * object.
 *
 * All results lie in an arena and are freed together. After the first failure `status`
 * is set, and every function returns false or NULL until the outermost call is left. */
#include "gc/formats/java.h"

#include "base/memory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Tags, as in java.io.ObjectStreamConstants. */
enum {
    TC_NULL = 0x70,
    TC_REFERENCE = 0x71,
    TC_CLASSDESC = 0x72,
    TC_OBJECT = 0x73,
    TC_STRING = 0x74,
    TC_ARRAY = 0x75,
    TC_CLASS = 0x76,
    TC_BLOCKDATA = 0x77,
    TC_ENDBLOCKDATA = 0x78,
    TC_BLOCKDATALONG = 0x7a,
    TC_LONGSTRING = 0x7c,
    TC_PROXYCLASSDESC = 0x7d,
    TC_ENUM = 0x7e,
};

/* Flags of a class. SC_WRITE_METHOD: writeObject of its own, so an annotation follows
 * the fields. SC_EXTERNALIZABLE: no fields, only what writeExternal wrote; readable
 * without the class only with SC_BLOCK_DATA. */
enum { SC_WRITE_METHOD = 1, SC_SERIALIZABLE = 2, SC_EXTERNALIZABLE = 4, SC_BLOCK_DATA = 8 };

enum {
    /* ObjectStreamConstants.baseWireHandle */
    HANDLE_FIRST = 0x7e0000,
    ARENA_CHUNK = 64 * 1024,
    /* Superclasses above one another. */
    CLASSES_MAX = 64,
    WINDOW = 128 * 1024, /* holds the longest text with a 16-bit length */
};

static const uint32_t MAGIC = 0xaced0005;

/* A block of the arena. Its data is aligned for any type. */
struct chunk {
    struct chunk *next;
    size_t used;
    size_t size;
    max_align_t data[];
};

/* A handle names an object or a class. */
struct handle {
    size_t number;
    const struct hf_java *object;
    const struct hf_java_class *type;
};

struct hf_java_stream {
    struct chunk *chunks;
    struct hf_java_list top;
    struct hf_java_places places;
};

/* The state of one reading. `things` and `depth` count against the limits of gc/formats/java.h,
 * so that a small input cannot take all memory or the stack. */
struct parse {
    struct hf_java_stream *stream;
    struct hf_reader in;
    /* Outlines only. `in` then covers `window`, which begins at byte `window_at` of the input. */
    const struct hf_metadata_source *source;
    uint8_t *window;
    uint64_t window_at;
    /* Sorted by number. Omitted objects have a number, but no entry. */
    struct handle *handles;
    size_t handle_count;
    size_t numbers;
    size_t arena_bytes;
    /* The number of arrays and annotations around the current object. */
    int collections;
    /* The current object is omitted. It is parsed into scratch[depth]. */
    bool omits;
    struct hf_java *scratch;
    /* Scans only: the visitor, and the number of wanted instances around the current object. */
    const struct hf_java_visitor *visitor;
    int wanted;
    size_t things;
    int depth;
    enum hf_status status;
    struct hf_error *err;
};

static const struct hf_java the_null = {.kind = HF_JAVA_NULL};
static const struct hf_java the_omitted = {.kind = HF_JAVA_OMITTED};

/* --------------------------------------------------------------------------- memory */

/* Keeps the first failure, with the byte at which it was found. Always NULL, so that callers
 * can return it: as a pointer, or as false. */
static void *parse_fail(struct parse *p, enum hf_status status, const char *what)
{
    if (p->status == HF_OK)
        p->status = hf_error_set(p->err, status, "byte %" PRIu64 " of the Java object stream: %s",
                                 p->window_at + (p->in.failed ? p->in.failed_at : p->in.at), what);
    return NULL;
}

/* Zeroed memory that lives as long as the stream. NULL after a failure, which is noted. */
static void *arena_take(struct parse *p, size_t count, size_t size)
{
    struct chunk *chunk = p->stream->chunks;
    size_t bytes;

    if (__builtin_mul_overflow(count, size, &bytes) || bytes > SIZE_MAX / 2)
        return parse_fail(p, HF_TOO_LARGE, "too large");
    bytes = (bytes + sizeof(max_align_t) - 1) & ~(sizeof(max_align_t) - 1);
    p->arena_bytes += bytes;
    if (p->visitor != NULL && p->arena_bytes > HF_JAVA_SCAN_BYTES_MAX)
        return parse_fail(p, HF_TOO_LARGE, "too large (limit HF_JAVA_SCAN_BYTES_MAX)");
    if (p->source != NULL && p->visitor == NULL && p->arena_bytes > HF_JAVA_OUTLINE_BYTES_MAX)
        return parse_fail(p, HF_TOO_LARGE, "too large (limit HF_JAVA_OUTLINE_BYTES_MAX)");
    if (chunk == NULL || chunk->size - chunk->used < bytes) {
        size_t room = bytes > ARENA_CHUNK ? bytes : ARENA_CHUNK;
        chunk = hf_malloc(sizeof *chunk + room);
        if (chunk == NULL)
            return parse_fail(p, HF_NO_MEMORY, "out of memory");
        chunk->next = p->stream->chunks;
        chunk->used = 0;
        chunk->size = room;
        p->stream->chunks = chunk;
    }
    void *memory = (uint8_t *)chunk->data + chunk->used;
    chunk->used += bytes;
    memset(memory, 0, bytes);
    return memory;
}

static bool list_add(struct parse *p, struct hf_java_list *list, const struct hf_java *item)
{
    const struct hf_java **items = hf_grow(list->items, list->count, sizeof *items);

    if (items == NULL)
        return parse_fail(p, HF_NO_MEMORY, "out of memory");
    list->items = items;
    list->items[list->count++] = item;
    return true;
}

static bool offset_add(struct parse *p, struct hf_java_offsets *offsets, size_t at)
{
    if (p->source != NULL)
        return true;
    size_t *items = hf_grow(offsets->items, offsets->count, sizeof *items);

    if (items == NULL)
        return parse_fail(p, HF_NO_MEMORY, "out of memory");
    offsets->items = items;
    offsets->items[offsets->count++] = at;
    return true;
}

/* Gives the next number to an object or a class, and keeps the offset. */
static bool handle_add(struct parse *p, const struct hf_java *object,
                       const struct hf_java_class *type)
{
    size_t number = p->numbers++;

    if (p->omits && type == NULL)
        return true;
    struct handle *handles = hf_grow(p->handles, p->handle_count, sizeof *handles);

    if (handles == NULL)
        return parse_fail(p, HF_NO_MEMORY, "out of memory");
    p->handles = handles;
    if (!offset_add(p, &p->stream->places.handles, p->in.at))
        return false;
    p->handles[p->handle_count++] = (struct handle){number, object, type};
    return true;
}

/* Counts objects, fields and elements before memory is taken for them: a count in the
 * input may be any number. */
static bool things_add(struct parse *p, size_t count)
{
    if (count > HF_JAVA_THINGS_MAX - p->things)
        return parse_fail(p, HF_TOO_LARGE,
                          "too many objects, fields and elements (limit HF_JAVA_THINGS_MAX)");
    p->things += count;
    return true;
}

static struct hf_java *object_new(struct parse *p, enum hf_java_kind kind)
{
    struct hf_java *object = p->omits           ? &p->scratch[p->depth]
                             : things_add(p, 1) ? arena_take(p, 1, sizeof *object)
                                                : NULL;

    if (object != NULL)
        *object = (struct hf_java){.kind = kind};
    return object;
}

/* Whether everything read so far was really there. The reader of bytes returns zeros
 * behind the end, so check this before a value is used. */
static bool parse_is_good(struct parse *p)
{
    if (p->in.failed)
        parse_fail(p, HF_INVALID, "unexpected end of stream");
    return p->status == HF_OK;
}

/* ---------------------------------------------------------------------------- input */

/* Moves the window until it holds `size` bytes, at most WINDOW. False: fewer are left. */
static bool input_has(struct parse *p, size_t size)
{
    size_t filled = hf_reader_left(&p->in);
    size_t got = 1;

    if (filled >= size || p->source == NULL || p->in.failed || p->status != HF_OK)
        return filled >= size;
    memmove(p->window, p->window + p->in.at, filled);
    p->window_at += p->in.at;
    while (filled < size && got > 0 && p->status == HF_OK) {
        p->status =
            p->source->read(p->source->arg, p->window + filled, WINDOW - filled, &got, p->err);
        filled += p->status == HF_OK ? got : 0;
    }
    hf_reader_init(&p->in, (struct hf_bytes){p->window, filled});
    return filled >= size;
}

static struct hf_reader *input_of(struct parse *p, size_t size)
{
    (void)input_has(p, size); /* the reader notes a shortage itself */
    return &p->in;
}

static uint8_t read_u8(struct parse *p)
{
    return hf_reader_u8(input_of(p, 1));
}

static uint16_t read_u16(struct parse *p)
{
    uint16_t high = read_u8(p);

    return (uint16_t)(high << 8 | read_u8(p));
}

static uint32_t read_u32(struct parse *p)
{
    return hf_reader_u32(input_of(p, 4));
}

static uint64_t read_u64(struct parse *p)
{
    return hf_reader_u64(input_of(p, 8));
}

/* An outline has its own copy of each text, because the window moves. */
static struct hf_bytes read_text(struct parse *p, size_t size)
{
    struct hf_bytes text = hf_reader_take(input_of(p, size), size);

    if (p->source == NULL || text.size == 0)
        return text;
    uint8_t *copy = arena_take(p, text.size, 1);
    if (copy == NULL)
        return (struct hf_bytes){0};
    memcpy(copy, text.data, text.size);
    return (struct hf_bytes){copy, text.size};
}

static struct hf_bytes read_utf(struct parse *p)
{
    return read_text(p, read_u16(p));
}

/* Bytes of any length. An outline skips them, and the result is empty. */
static struct hf_bytes read_raw(struct parse *p, size_t size)
{
    if (p->source == NULL)
        return hf_reader_take(&p->in, size);
    while (size > 0 && !p->in.failed) {
        size_t left = input_has(p, 1) ? hf_reader_left(&p->in) : 1;
        size -= hf_reader_take(&p->in, size < left ? size : left).size;
    }
    return (struct hf_bytes){0};
}

/* -------------------------------------------------------------------------- classes */

static const struct hf_java *read_content(struct parse *p, uint8_t tag);
static const struct hf_java_class *read_class(struct parse *p);

static bool may_be_string(const struct hf_java *object)
{
    return object->kind == HF_JAVA_STRING || object->kind == HF_JAVA_OMITTED;
}

/* An element of an array or an annotation. The result reaches it only through a later reference. */
static bool read_element(struct parse *p, uint8_t tag)
{
    p->collections++;
    bool is_read = read_content(p, tag) != NULL;
    p->collections--;
    return is_read;
}

/* Skips objects and blocks up to TC_ENDBLOCKDATA: what a class wrote in methods of its own
 * (writeObject, writeExternal). */
static bool skip_annotation(struct parse *p)
{
    for (;;) {
        uint8_t tag = read_u8(p);
        if (!parse_is_good(p))
            return false;
        if (tag == TC_ENDBLOCKDATA)
            return true;
        if (!read_element(p, tag))
            return false;
    }
}

/* The fields that a class declares. For objects and arrays a string with the type
 * follows, which gets a number, and so has to be read. */
static bool read_class_fields(struct parse *p, struct hf_java_class *type)
{
    static const char types[] = "BCDFIJSZL[";

    type->field_count = read_u16(p);
    if (!parse_is_good(p) || !things_add(p, type->field_count))
        return false;
    struct hf_java_class_field *fields = arena_take(p, type->field_count, sizeof *fields);
    if (fields == NULL)
        return false;
    type->fields = fields;
    for (uint16_t i = 0; i < type->field_count; i++) {
        fields[i].type = (char)read_u8(p);
        fields[i].name = read_utf(p);
        if (!parse_is_good(p))
            return false;
        if (fields[i].type == '\0' || strchr(types, fields[i].type) == NULL)
            return parse_fail(p, HF_INVALID, "invalid field type");
        if (fields[i].type == 'L' || fields[i].type == '[') {
            const struct hf_java *signature = read_content(p, read_u8(p));
            if (signature == NULL)
                return false;
            if (!may_be_string(signature))
                return parse_fail(p, HF_INVALID, "the type of a field is not a string");
        }
    }
    return true;
}

/* The annotation and the superclass. A damaged stream can make a class its own
 * superclass by a reference, which would never end. */
static bool read_super(struct parse *p, struct hf_java_class *type)
{
    int above = 0;

    if (!skip_annotation(p))
        return false;
    type->super = read_class(p);
    for (const struct hf_java_class *super = type->super; super != NULL; super = super->super) {
        if (super == type)
            return parse_fail(p, HF_INVALID, "a class is its own superclass");
        if (++above > CLASSES_MAX)
            return parse_fail(p, HF_TOO_LARGE, "too many superclasses (limit CLASSES_MAX)");
    }
    return p->status == HF_OK;
}

static const struct hf_java_class *read_class_new(struct parse *p)
{
    struct hf_java_class *type = things_add(p, 1) ? arena_take(p, 1, sizeof *type) : NULL;

    if (type == NULL)
        return NULL;
    type->name = read_utf(p);
    read_u64(p); /* serialVersionUID */
    if (!parse_is_good(p) || !handle_add(p, NULL, type))
        return NULL;
    type->flags = read_u8(p);
    if (!read_class_fields(p, type) || !read_super(p, type))
        return NULL;
    return type;
}

/* A class made by java.lang.reflect.Proxy: names of interfaces in place of fields. */
static const struct hf_java_class *read_proxy_new(struct parse *p)
{
    struct hf_java_class *type = things_add(p, 1) ? arena_take(p, 1, sizeof *type) : NULL;

    if (type == NULL || !handle_add(p, NULL, type))
        return NULL;
    type->flags = SC_SERIALIZABLE;
    uint32_t interfaces = read_u32(p);
    if (!parse_is_good(p) || !things_add(p, interfaces))
        return NULL;
    for (uint32_t i = 0; i < interfaces && parse_is_good(p); i++)
        (void)read_utf(p);
    return parse_is_good(p) && read_super(p, type) ? type : NULL;
}

static int handle_compare(const void *key, const void *element)
{
    size_t wanted = *(const size_t *)key;
    size_t number = ((const struct handle *)element)->number;

    return (wanted > number) - (wanted < number);
}

/* The object or class that a number refers to. NULL: failed. */
static const struct handle *read_reference(struct parse *p)
{
    static const struct handle omitted = {.object = &the_omitted};
    size_t at = p->in.at;
    uint32_t number = read_u32(p);

    if (!parse_is_good(p) || !offset_add(p, &p->stream->places.references, at))
        return NULL;
    if (number < HANDLE_FIRST || number - HANDLE_FIRST >= p->numbers)
        return parse_fail(p, HF_INVALID, "reference to an unknown object");
    size_t wanted = number - HANDLE_FIRST;
    if (wanted < p->handle_count && p->handles[wanted].number == wanted)
        return &p->handles[wanted];
    const struct handle *found = p->handle_count > 0 ? bsearch(&wanted, p->handles, p->handle_count,
                                                               sizeof *p->handles, handle_compare)
                                                     : NULL;
    return found != NULL ? found : &omitted;
}

static const struct hf_java_class *read_class_tagged(struct parse *p, uint8_t tag)
{
    const struct hf_java_class *type = NULL;

    if (tag == TC_NULL || !parse_is_good(p))
        return NULL;
    if (++p->depth > HF_JAVA_DEPTH_MAX)
        return parse_fail(p, HF_TOO_LARGE, "too deep (limit HF_JAVA_DEPTH_MAX)");
    if (tag == TC_REFERENCE) {
        const struct handle *handle = read_reference(p);
        type = handle != NULL ? handle->type : NULL;
        if (handle != NULL && type == NULL)
            parse_fail(p, HF_INVALID, "refers to something that is not a class");
    } else if (tag == TC_CLASSDESC) {
        type = read_class_new(p);
    } else if (tag == TC_PROXYCLASSDESC) {
        type = read_proxy_new(p);
    } else {
        parse_fail(p, HF_INVALID, "expected a class");
    }
    p->depth--;
    return type;
}

/* A class descriptor: a new one, a proxy's, a reference, or null. NULL with p->status
 * HF_OK is Java's null. */
static const struct hf_java_class *read_class(struct parse *p)
{
    return read_class_tagged(p, read_u8(p));
}

/* -------------------------------------------------------------------------- objects */

static size_t primitive_size(char type)
{
    switch (type) {
    case 'B':
    case 'Z':
        return 1;
    case 'C':
    case 'S':
        return 2;
    case 'F':
    case 'I':
        return 4;
    case 'D':
    case 'J':
        return 8;
    default:
        return 0;
    }
}

/* The value of one field: a primitive in big-endian order, or an object. */
static bool read_value(struct parse *p, struct hf_java_field *field)
{
    size_t size = primitive_size(field->type);

    field->at = p->in.at;
    if (size == 0) {
        field->object = read_content(p, read_u8(p));
        return field->object != NULL;
    }
    for (size_t i = 0; i < size; i++)
        field->number = field->number << 8 | read_u8(p);
    return parse_is_good(p);
}

/* The classes of an instance, the topmost first, as their data stands in the stream. 0:
 * there are too many. read_super cannot find all such cases, since a class may be used
 * before its own superclass was read. */
static size_t classes_of(const struct hf_java_class *type, const struct hf_java_class **out)
{
    size_t count = 0;

    for (const struct hf_java_class *at = type; at != NULL; at = at->super)
        count++;
    if (count > CLASSES_MAX)
        return 0;
    for (size_t i = count; i-- > 0; type = type->super)
        out[i] = type;
    return count;
}

static void report_field(const struct parse *p, struct hf_bytes name, bool is_end)
{
    if (p->visitor != NULL && p->visitor->field != NULL)
        p->visitor->field(p->visitor->arg, name, is_end);
}

/* The part of an instance that one of its classes wrote. `fields` is NULL if it is omitted. */
static bool read_declared_data(struct parse *p, const struct hf_java_class *type,
                               struct hf_java_field *fields)
{
    if ((type->flags & SC_EXTERNALIZABLE) != 0) {
        if ((type->flags & SC_BLOCK_DATA) == 0)
            return parse_fail(
                p, HF_INVALID,
                "externalizable objects of stream protocol version 1 are not supported");
        return skip_annotation(p);
    }
    if ((type->flags & SC_SERIALIZABLE) == 0)
        return type->field_count == 0 ||
               parse_fail(p, HF_INVALID, "a class that is not serializable has fields");
    for (uint16_t i = 0; fields != NULL && i < type->field_count; i++) {
        fields[i].type = type->fields[i].type;
        fields[i].name = type->fields[i].name;
        fields[i].object = &the_null; /* an object in a cycle may be read before it is complete */
    }
    for (uint16_t i = 0; i < type->field_count; i++) {
        struct hf_java_field omitted = {.type = type->fields[i].type};
        report_field(p, type->fields[i].name, false);
        if (!read_value(p, fields != NULL ? &fields[i] : &omitted))
            return false;
        report_field(p, type->fields[i].name, true);
    }
    return (type->flags & SC_WRITE_METHOD) == 0 || skip_annotation(p);
}

/* A writeObject method may omit the declared fields, as Hadoop's input formats in Flink do. Only the
 * class can read such data, so a scan does not report it as damage. */
static bool read_class_data(struct parse *p, const struct hf_java_class *type,
                            struct hf_java_field *fields)
{
    if (read_declared_data(p, type, fields))
        return true;
    if (p->visitor != NULL && p->status == HF_INVALID && p->depth > 1 && !p->in.failed &&
        (type->flags & SC_WRITE_METHOD) != 0 && type->field_count > 0 &&
        !hf_bytes_start_with(type->name, HF_BYTES_OF_STRING("java.")))
        p->status = hf_error_set(p->err, HF_FOREIGN, "class %.*s has its own serialized form",
                                 (int)type->name.size, (const char *)type->name.data);
    return false;
}

/* All parts of an instance. The fields are filled with nulls first: an object below may
 * refer back to this one before it is complete. */
static bool read_instance_data(struct parse *p, struct hf_java *object)
{
    const struct hf_java_class *classes[CLASSES_MAX];
    size_t count = classes_of(object->type, classes);
    size_t at = 0;

    if (count == 0)
        return parse_fail(p, HF_TOO_LARGE, "too many superclasses (limit CLASSES_MAX)");
    if (p->omits) {
        while (at < count && read_class_data(p, classes[at], NULL))
            at++;
        return at == count;
    }
    for (size_t i = 0; i < count; i++)
        object->count += classes[i]->field_count;
    if (!things_add(p, object->count))
        return false;
    struct hf_java_field *fields = arena_take(p, object->count, sizeof *fields);
    if (fields == NULL)
        return false;
    for (size_t i = 0; i < object->count; i++)
        fields[i] = (struct hf_java_field){.type = 'L', .object = &the_null};
    object->fields = fields;
    for (size_t i = 0; i < count; i++) {
        if (!read_class_data(p, classes[i], fields + at))
            return false;
        at += classes[i]->field_count;
    }
    return true;
}

/* An object that begins with its class, and gets its number behind that. */
static struct hf_java *object_of_class(struct parse *p, enum hf_java_kind kind,
                                       const struct hf_java_class *type)
{
    if (type == NULL)
        return parse_fail(p, HF_INVALID, "an object has no class");
    struct hf_java *object = object_new(p, kind);

    if (object == NULL)
        return NULL;
    object->type = type;
    return handle_add(p, object, NULL) ? object : NULL;
}

static bool is_wanted(const struct parse *p, const struct hf_java_class *type)
{
    const struct hf_java instance = {.kind = HF_JAVA_INSTANCE, .type = type};

    for (size_t i = 0; p->visitor != NULL && p->visitor->classes[i] != NULL; i++) {
        if (hf_java_is_a(&instance, p->visitor->classes[i]))
            return true;
    }
    return false;
}

static const struct hf_java *read_instance(struct parse *p)
{
    const struct hf_java_class *type = read_class(p);
    bool wanted = is_wanted(p, type);

    if (wanted)
        p->omits = false; /* read_content restores it */
    p->wanted += wanted;
    struct hf_java *object = object_of_class(p, HF_JAVA_INSTANCE, type);
    bool is_read = object != NULL && read_instance_data(p, object);
    p->wanted -= wanted;
    if (is_read && p->source == NULL && hf_java_is_a(object, "java.net.URI")) {
        const struct hf_java *text = hf_java_child(object, "string");
        if (text != NULL && text->kind == HF_JAVA_STRING)
            ((struct hf_java *)(uintptr_t)text)->is_uri = true;
    }
    if (is_read && wanted && p->status == HF_OK)
        p->status = p->visitor->instance(p->visitor->arg, object, p->err);
    return is_read && p->status == HF_OK ? object : NULL;
}

/* Elements of primitives stay where they are in the input; objects are read one by one. */
static const struct hf_java *read_array(struct parse *p)
{
    struct hf_java *object = object_of_class(p, HF_JAVA_ARRAY, read_class(p));

    if (object == NULL)
        return NULL;
    if (object->type->name.size < 2 || object->type->name.data[0] != '[')
        return parse_fail(p, HF_INVALID, "an array's class is not an array class");
    object->element_type = (char)object->type->name.data[1];
    object->count = read_u32(p);
    size_t size = primitive_size(object->element_type);
    if (size > 0) {
        size *= object->count;
        const bool is_kept = p->wanted > 0 && object->element_type == p->visitor->raw_type &&
                             size <= p->visitor->raw_bytes_max;
        object->raw = is_kept ? read_text(p, size) : read_raw(p, size);
        return parse_is_good(p) ? object : NULL;
    }
    /* Every element takes at least a byte, so a larger count than the bytes left is damage. */
    if (!parse_is_good(p) || (p->source == NULL && object->count > hf_reader_left(&p->in)))
        return parse_fail(p, HF_INVALID, "an array is longer than the stream");
    if (p->source == NULL && !things_add(p, object->count))
        return NULL;
    for (size_t i = 0; i < object->count; i++) {
        if (!read_element(p, read_u8(p)))
            return NULL;
    }
    return object;
}

static const struct hf_java *read_string(struct parse *p, uint8_t tag)
{
    struct hf_java *object = object_new(p, HF_JAVA_STRING);

    if (object == NULL || (p->source == NULL && !list_add(p, &p->stream->places.strings, object)))
        return NULL;
    object->at = p->in.at - 1;
    if (tag == TC_STRING) {
        object->text = p->omits ? read_raw(p, read_u16(p)) : read_utf(p);
    } else {
        uint64_t size = read_u64(p);
        object->text = read_raw(p, size < SIZE_MAX / 2 ? (size_t)size : SIZE_MAX / 2);
        if (p->source != NULL)
            object->kind = HF_JAVA_OMITTED;
    }
    return parse_is_good(p) && handle_add(p, object, NULL) ? object : NULL;
}

/* An enum constant: its class and its name. */
static const struct hf_java *read_enum(struct parse *p)
{
    struct hf_java *object = object_of_class(p, HF_JAVA_ENUM, read_class(p));
    const struct hf_java *name = object != NULL ? read_content(p, read_u8(p)) : NULL;

    if (name == NULL)
        return NULL;
    if (!may_be_string(name))
        return parse_fail(p, HF_INVALID, "the name of an enum's constant is not a string");
    object->text = name->text;
    if (name->kind == HF_JAVA_OMITTED)
        object->kind = HF_JAVA_OMITTED;
    return object;
}

static const struct hf_java *read_block(struct parse *p, uint8_t tag)
{
    struct hf_java *object = object_new(p, HF_JAVA_BLOCK);

    if (object == NULL)
        return NULL;
    size_t size = tag == TC_BLOCKDATA ? read_u8(p) : read_u32(p);
    object->raw = read_raw(p, size);
    return parse_is_good(p) ? object : NULL;
}

/* A class as an object: TC_CLASS with a descriptor behind it, or a descriptor itself. */
static const struct hf_java *read_class_object(struct parse *p, uint8_t tag)
{
    struct hf_java *object = object_new(p, HF_JAVA_CLASS);

    if (object == NULL)
        return NULL;
    object->type = tag == TC_CLASS ? read_class(p) : read_class_tagged(p, tag);
    if (p->status != HF_OK || (tag == TC_CLASS && !handle_add(p, object, NULL)))
        return NULL;
    return object;
}

/* A reference in the place of an object. One that leads to a class gives a Class
 * object. */
static const struct hf_java *read_referred(struct parse *p)
{
    const struct handle *handle = read_reference(p);

    if (handle == NULL)
        return NULL;
    if (handle->object != NULL)
        return handle->object;
    struct hf_java *object = object_new(p, HF_JAVA_CLASS);
    if (object != NULL)
        object->type = handle->type;
    return object;
}

static const struct hf_java *read_tagged(struct parse *p, uint8_t tag)
{
    switch (tag) {
    case TC_NULL:
        return &the_null;
    case TC_REFERENCE:
        return read_referred(p);
    case TC_OBJECT:
        return read_instance(p);
    case TC_STRING:
    case TC_LONGSTRING:
        return read_string(p, tag);
    case TC_ARRAY:
        return read_array(p);
    case TC_ENUM:
        return read_enum(p);
    case TC_BLOCKDATA:
    case TC_BLOCKDATALONG:
        return read_block(p, tag);
    case TC_CLASS:
    case TC_CLASSDESC:
    case TC_PROXYCLASSDESC:
        return read_class_object(p, tag);
    default: /* also TC_RESET and TC_EXCEPTION, which Flink does not write */
        return parse_fail(p, HF_INVALID, "unknown object tag");
    }
}

/* NULL: failed. */
static const struct hf_java *read_content(struct parse *p, uint8_t tag)
{
    if (!parse_is_good(p))
        return NULL;
    if (p->depth >= HF_JAVA_DEPTH_MAX)
        return parse_fail(p, HF_TOO_LARGE, "too deep (limit HF_JAVA_DEPTH_MAX)");
    bool omitted_before = p->omits;
    p->omits = omitted_before || (p->source != NULL && p->collections > 0 && p->wanted == 0 &&
                                  p->arena_bytes > HF_JAVA_OUTLINE_ELEMENT_BYTES);
    p->depth++;
    const struct hf_java *object = read_tagged(p, tag);
    if (p->omits && object != NULL && object != &the_null)
        object = &the_omitted;
    p->omits = omitted_before;
    p->depth--;
    return object;
}

/* --------------------------------------------------------------------------- public */

void hf_java_stream_free(struct hf_java_stream *stream)
{
    struct chunk *next;

    if (stream == NULL)
        return;
    for (struct chunk *chunk = stream->chunks; chunk != NULL; chunk = next) {
        next = chunk->next;
        hf_free(chunk);
    }
    hf_free((void *)stream->top.items);
    hf_free(stream->places.handles.items);
    hf_free(stream->places.references.items);
    hf_free((void *)stream->places.strings.items);
    hf_free(stream);
}

static enum hf_status read_stream(struct parse *p, struct hf_java_stream **out_stream)
{
    p->stream = hf_calloc(1, sizeof *p->stream);
    if (p->stream == NULL)
        return hf_error_set(p->err, HF_NO_MEMORY,
                            "out of memory while reading a Java object stream");
    if (read_u32(p) != MAGIC)
        parse_fail(p, HF_INVALID, "it does not begin with ac ed 00 05");
    /* A scan requires one object, and ignores what follows. */
    while (p->status == HF_OK &&
           (p->visitor != NULL ? p->stream->top.count == 0 : input_has(p, 1))) {
        const struct hf_java *object = read_content(p, read_u8(p));
        if (object != NULL && (p->source == NULL || things_add(p, 1)))
            list_add(p, &p->stream->top, object);
    }
    hf_free(p->handles);
    if (p->status != HF_OK) {
        hf_java_stream_free(p->stream);
        return p->status;
    }
    *out_stream = p->stream;
    return HF_OK;
}

enum hf_status hf_java_read(struct hf_bytes input, struct hf_java_stream **out_stream,
                            struct hf_error *err)
{
    struct parse p = {.err = err};

    hf_reader_init(&p.in, input);
    return read_stream(&p, out_stream);
}

enum hf_status hf_java_read_outline(const struct hf_metadata_source *source,
                                    struct hf_java_stream **out_stream, struct hf_error *err)
{
    return hf_java_scan(source, NULL, out_stream, err);
}

enum hf_status hf_java_scan(const struct hf_metadata_source *source,
                            const struct hf_java_visitor *visitor,
                            struct hf_java_stream **out_stream, struct hf_error *err)
{
    hf_auto_free uint8_t *window = hf_malloc(WINDOW);
    hf_auto_free struct hf_java *scratch = hf_calloc(HF_JAVA_DEPTH_MAX + 1, sizeof *scratch);
    struct parse p = {
        .source = source, .window = window, .scratch = scratch, .visitor = visitor, .err = err};

    if (window == NULL || scratch == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while reading a Java object stream");
    hf_reader_init(&p.in, (struct hf_bytes){window, 0});
    return read_stream(&p, out_stream);
}

const struct hf_java_places *hf_java_places(const struct hf_java_stream *stream)
{
    return &stream->places;
}

size_t hf_java_count(const struct hf_java_stream *stream)
{
    return stream->top.count;
}

const struct hf_java *hf_java_at(const struct hf_java_stream *stream, size_t index)
{
    hf_assert(index < stream->top.count);
    return stream->top.items[index];
}

bool hf_java_is_a(const struct hf_java *object, const char *name)
{
    if (object->kind != HF_JAVA_INSTANCE && object->kind != HF_JAVA_ENUM)
        return false;
    for (const struct hf_java_class *type = object->type; type != NULL; type = type->super) {
        if (hf_bytes_equal(type->name, HF_BYTES_OF_STRING(name)))
            return true;
    }
    return false;
}

const struct hf_java_field *hf_java_field(const struct hf_java *object, const char *name)
{
    if (object == NULL || object->kind != HF_JAVA_INSTANCE)
        return NULL;
    for (size_t i = object->count; i-- > 0;) {
        if (hf_bytes_equal(object->fields[i].name, HF_BYTES_OF_STRING(name)))
            return &object->fields[i];
    }
    return NULL;
}

uint64_t hf_java_number(const struct hf_java *object, const char *name)
{
    const struct hf_java_field *field = hf_java_field(object, name);

    return field != NULL ? field->number : 0;
}

const struct hf_java *hf_java_child(const struct hf_java *object, const char *name)
{
    const struct hf_java_field *field = hf_java_field(object, name);

    if (field == NULL || (field->type != 'L' && field->type != '['))
        return NULL;
    return field->object->kind != HF_JAVA_NULL ? field->object : NULL;
}
