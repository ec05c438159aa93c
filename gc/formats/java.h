/* gc/formats/java.h: reads Java object streams, as Flink's HA stores and savepoints hold them
 * ("Java Object Serialization Specification", version 5 of the stream).
 *
 * Any class can be read, because the stream describes its classes itself. No class is
 * instantiated. Names are matched and version ids (serialVersionUID) are not, so that
 * one reader serves all versions of Flink.
 *
 * The result is a tree of struct hf_java in one arena. Texts and bytes in it point into
 * the input, which has to live as long as the stream.
 *
 * The input may refer to one object from several places, and an object may even contain
 * itself. Code that goes down the tree by itself needs a limit for its depth. */
#ifndef HF_GC_FORMATS_JAVA_H
#define HF_GC_FORMATS_JAVA_H

#include "base/bytes.h"
#include "base/error.h"
#include "gc/formats/metadata.h"

/* Limits for damaged or malicious input. A JobGraph of Flink's own benchmarks has some
 * 10,000 things. */
enum {
    HF_JAVA_DEPTH_MAX = 256,
    /* Objects, fields and elements together. */
    HF_JAVA_THINGS_MAX = 4 * 1000 * 1000,
    /* The memory of an outline. Above the first size, it omits the elements of collections. */
    HF_JAVA_OUTLINE_ELEMENT_BYTES = 4 * 1024 * 1024,
    HF_JAVA_OUTLINE_BYTES_MAX = 64 * 1024 * 1024,
    /* The memory of a scan. A state handle takes about 1 KiB. */
    HF_JAVA_SCAN_BYTES_MAX = 256 * 1024 * 1024,
};

/* What an object is. The comments name the members of struct hf_java that are set for
 * it. */
enum hf_java_kind {
    HF_JAVA_NULL,
    HF_JAVA_STRING,   /* text */
    HF_JAVA_INSTANCE, /* of a class: fields */
    HF_JAVA_ARRAY,    /* of objects, which are not kept, or of primitives (raw) */
    HF_JAVA_ENUM,     /* of a class; text is the constant's name */
    HF_JAVA_CLASS,    /* a Class object or a class descriptor */
    HF_JAVA_BLOCK,    /* raw: what a class wrote by itself */
    HF_JAVA_OMITTED,  /* not null, but its value is unknown: see hf_java_read_outline */
};

struct hf_java;

/* A class descriptor. `flags` are the SC_… flags of the specification, section 6.4.2. */
struct hf_java_class {
    /* Such as "org.apache.flink.core.fs.Path"; "[B" for an array of bytes; empty for a
     * proxy. */
    struct hf_bytes name;
    uint8_t flags;
    /* The fields of this class alone, without those of the classes above it. */
    uint16_t field_count;
    const struct hf_java_class_field *fields;
    /* The next serializable class above this one; NULL: none. */
    const struct hf_java_class *super;
};

/* A field as its class declares it. type: B C D F I J S Z for primitives, L for an
 * object, [ for an array. */
struct hf_java_class_field {
    char type;
    struct hf_bytes name;
};

/* A field with its value in one instance. Several of its classes may have one of the same name. */
struct hf_java_field {
    char type;
    struct hf_bytes name;
    /* The bits of a primitive, for float and double too; 0 for an object. */
    uint64_t number;
    /* The value of an object field. Never NULL: Java's null has the kind HF_JAVA_NULL. For
     * a primitive it means nothing. */
    const struct hf_java *object;
    /* Offset of the value in the input, for gc/formats/rewrite.h. */
    size_t at;
};

struct hf_java {
    enum hf_java_kind kind;
    /* INSTANCE, ARRAY, ENUM, CLASS */
    const struct hf_java_class *type;
    /* STRING, ENUM: Java's modified UTF-8, as the stream has it. */
    struct hf_bytes text;
    /* STRING: offset in the input, with tag and length before the text. */
    size_t at;
    /* STRING: it is the text of a java.net.URI, and so percent-encoded. */
    bool is_uri;
    /* BLOCK, and ARRAY of primitives: big-endian. */
    struct hf_bytes raw;
    /* ARRAY: the type of its elements, as in hf_java_class_field. */
    char element_type;
    /* INSTANCE: the number of fields. ARRAY: the number of elements. */
    size_t count;
    /* INSTANCE: the fields of all its classes, those of the highest class first. */
    const struct hf_java_field *fields;
};

struct hf_java_stream;

/* Reads the whole input as one stream. HF_INVALID: it is not a stream, ends early, or
 * refers to an object that is not there. HF_TOO_LARGE: one of the limits above.
 * HF_NO_MEMORY. err names the byte. Free *out_stream, which is set on HF_OK only. */
HF_MUST_USE enum hf_status hf_java_read(struct hf_bytes input, struct hf_java_stream **out_stream,
                                        struct hf_error *err);
/* As hf_java_read, for input of any size, in bounded memory. The whole input is checked, but the
 * result is an outline: `raw` is always empty, and there are no offsets. A string longer than
 * 65,535 bytes is HF_JAVA_OMITTED. So is a field that refers back to an omitted element of a
 * collection; treat such a field as unknown, not as absent. Also returns the source's failures. */
HF_MUST_USE enum hf_status hf_java_read_outline(const struct hf_metadata_source *source,
                                                struct hf_java_stream **out_stream,
                                                struct hf_error *err);

struct hf_java_visitor {
    /* Ends with NULL. Instances of these classes and their subclasses are never omitted. */
    const char *const *classes;
    /* Within those instances, `raw` is set for arrays of this element type that have at most this many
     * bytes (at most 65,535). */
    char raw_type;
    size_t raw_bytes_max;
    /* Called once for each instance, when it is complete. Another status than HF_OK ends the scan. */
    enum hf_status (*instance)(void *arg, const struct hf_java *object, struct hf_error *err);
    /* Optional. Called before and after the value of each field, also within omitted objects. */
    void (*field)(void *arg, struct hf_bytes name, bool is_end);
    void *arg;
};
/* As hf_java_read_outline, and reports the wanted instances at any depth, also in collections. It
 * reads only the first object, as ObjectInputStream.readObject does, so the count is 1.
 * HF_FOREIGN: a class has written data that only it can read. */
HF_MUST_USE enum hf_status hf_java_scan(const struct hf_metadata_source *source,
                                        const struct hf_java_visitor *visitor,
                                        struct hf_java_stream **out_stream, struct hf_error *err);
void hf_java_stream_free(struct hf_java_stream *stream); /* NULL is fine */

/* Where in the input the numbered things of the stream are, each list in the order of
 * the input. gc/formats/rewrite.c changes strings by these offsets, and corrects the references
 * behind them. */
struct hf_java_offsets {
    size_t *items;
    size_t count;
};
struct hf_java_list {
    const struct hf_java **items;
    size_t count;
};
struct hf_java_places {
    /* From which offset on each handle counts. Handle i has the number 0x7e0000 + i in the
     * stream. */
    struct hf_java_offsets handles;
    struct hf_java_offsets references; /* of the 4 bytes that hold the number */
    struct hf_java_list strings;
};
/* Belongs to the stream. */
const struct hf_java_places *hf_java_places(const struct hf_java_stream *stream);

/* The objects at the top level of the stream, in order. The index must be below the
 * count. */
size_t hf_java_count(const struct hf_java_stream *stream);
const struct hf_java *hf_java_at(const struct hf_java_stream *stream, size_t index);

/* Whether an instance or an enum is of the class `name`, or of a class below it. `object` may
 * not be NULL here. */
bool hf_java_is_a(const struct hf_java *object, const char *name);

/* The field `name` of an instance. Where several classes have one, that of the lowest
 * class counts. NULL: there is none, or `object` is NULL or no instance, so that calls
 * can be nested. */
const struct hf_java_field *hf_java_field(const struct hf_java *object, const char *name);
/* The bits of the primitive in the field `name`; 0: there is none. */
uint64_t hf_java_number(const struct hf_java *object, const char *name);
/* The object in the field `name`. NULL: as for hf_java_field, and for primitives and
 * Java's null. */
const struct hf_java *hf_java_child(const struct hf_java *object, const char *name);

#endif
