/* gc/formats/metadata.h: reads the `_metadata` of a checkpoint or savepoint, versions 2 to 6
 * (Flink 1.3 to 2.3; MetadataV2V3SerializerBase and the classes below it). Reads it as
 * a stream, so that memory does not grow with the file.
 *
 * The reader is strict: a file that is not understood to its last byte is refused. The
 * caller then deletes nothing, because the part that was not understood may name any
 * file.
 *
 * Use: fill a hf_metadata_source with the bytes and a hf_metadata_visitor with what is
 * of interest, then call hf_metadata_read once. */
#ifndef HF_GC_FORMATS_METADATA_H
#define HF_GC_FORMATS_METADATA_H

#include "base/bytes.h"
#include "base/error.h"

enum {
    HF_METADATA_VERSION_MIN = 2,
    HF_METADATA_VERSION_MAX = 6,
    /* Bytes of the Java object at the end, CheckpointProperties. */
    HF_METADATA_PROPERTIES_MAX = 256 * 1024,
};

/* Who deletes a file, and when (Flink's StateObject.discardState and
 * SharedStateRegistry). The folder of a file does not show that; only its place in
 * `_metadata` does. */
enum hf_metadata_role {
    /* Of this checkpoint alone: deleted with it. */
    HF_METADATA_EXCLUSIVE,
    /* Used by several checkpoints: deleted with the last of them. */
    HF_METADATA_SHARED,
    /* A segment of a merged file: deleted with the folder of that file. */
    HF_METADATA_TASK_OWNED,
};

/* Where the bytes of a piece of state are. */
enum hf_metadata_kind {
    /* In `_metadata` itself. `path` then looks like a file, and there is none. */
    HF_METADATA_INLINE,
    /* In a file; `path` is an absolute URI. */
    HF_METADATA_FILE,
    /* In a file; `path` is relative to the folder of `_metadata`. */
    HF_METADATA_RELATIVE,
    /* In a part of a merged file; `path` is absolute, and offset and size are set. */
    HF_METADATA_SEGMENT,
};

/* The kind of state that a handle belongs to, for people. */
enum hf_metadata_part {
    HF_METADATA_COORDINATOR,
    HF_METADATA_OPERATOR_MANAGED,
    HF_METADATA_OPERATOR_RAW,
    HF_METADATA_KEYED_MANAGED,
    HF_METADATA_KEYED_RAW,
    HF_METADATA_CHANNEL_INPUT,
    HF_METADATA_CHANNEL_OUTPUT,
    HF_METADATA_PART_COUNT,
};
const char *hf_metadata_part_name(enum hf_metadata_part part);

/* What a handle shows about the structure of its bytes, for gc/formats/blank_files.h. */
enum hf_stream_format {
    HF_STREAM_OPAQUE,
    /* Managed keyed state. A key group other than group 0 begins at `last_offset`. */
    HF_STREAM_KEY_GROUPS,
    /* The canonical savepoint format, in which that may be group 0. The handle covers all key groups. */
    HF_STREAM_CANONICAL,
    /* A file of the state changelog. The handle's change set begins at `last_offset`. */
    HF_STREAM_CHANGELOG,
};
struct hf_stream_layout {
    enum hf_stream_format format;
    /* From the start of the handle's bytes. */
    uint64_t last_offset;
};
/* Call it for each key group of managed keyed state, with a layout that was zeroed at first. */
void hf_stream_layout_add_group(struct hf_stream_layout *layout, uint64_t group, uint64_t offset);

/* Texts in these structs are UTF-8, and valid during the call only. */
struct hf_metadata_head {
    uint32_t version;
    uint64_t checkpoint_id;
    uint32_t operators;
};

/* An operator. Its handles follow it, up to the next operator: they do not name it themselves. */
struct hf_metadata_operator {
    /* In the order of its hex text. */
    uint8_t id[16];
    /* Name and uid are empty before version 5, and for operators without one. */
    struct hf_bytes name;
    struct hf_bytes uid;
    uint32_t parallelism;
    uint32_t max_parallelism;
};

/* A piece of state, and the file that it is in. */
struct hf_metadata_handle {
    enum hf_metadata_kind kind;
    enum hf_metadata_role role;
    enum hf_metadata_part part;
    /* Index of the subtask; -1: state of the operator's coordinator. */
    int64_t subtask;
    /* See enum hf_metadata_kind. */
    struct hf_bytes path;
    /* The file's name in an incremental backend, such as 000011.sst; or empty. */
    struct hf_bytes local_name;
    /* Where a SEGMENT begins in its file; else 0. */
    uint64_t offset;
    /* Bytes of this piece of state, as Flink wrote them down. The file of a SEGMENT holds
     * others beside it. */
    uint64_t size;
    struct hf_stream_layout layout;
    /* The bytes begin with the names of the keyed states (gc/formats/keyed_header.h). */
    bool has_keyed_header;
    /* Up to 65,535 bytes of such a handle, if it is INLINE. */
    struct hf_bytes inline_start;
    /* Where a RELATIVE handle begins and ends in the file, for gc/formats/outline.h. */
    uint64_t relative_at;
    uint64_t relative_end;
};

/* CheckpointProperties: what kind of checkpoint it is, and at which ends of the job
 * Flink discards it. */
struct hf_metadata_properties {
    /* False: versions 2 and 3 have none, and a later one may have null. */
    bool known;
    bool savepoint;
    /* A savepoint of `flink stop`, with or without --drain. */
    bool stops_job;
    /* Taken at once, whatever pause and number of checkpoints under way are configured. */
    bool forced;
    /* The job was restored from it with the claim mode NO_CLAIM: it stays the user's. */
    bool unclaimed;
    /* When Flink deletes it: once newer ones have taken its place, and then by the way in
     * which the job ends. All false for a savepoint, which only its user deletes. */
    bool discard_subsumed;
    bool discard_finished;
    bool discard_canceled;
    bool discard_failed;
    bool discard_suspended;
};

/* What the reader reports, in the order of the file: the head, then each operator with
 * its handles and folders behind it, then the properties. These come last and only when
 * all of the file was understood, also for a version that has none. Each function may be
 * NULL. An answer other than HF_OK ends the reading with that status. */
struct hf_metadata_visitor {
    void *arg;
    enum hf_status (*head)(void *arg, const struct hf_metadata_head *head);
    enum hf_status (*operator_)(void *arg, const struct hf_metadata_operator *op);
    enum hf_status (*handle)(void *arg, const struct hf_metadata_handle *handle);
    /* A named operator state of one subtask. type: "list", "union" or "broadcast". The name is in
     * Java's modified UTF-8, and is not validated. */
    enum hf_status (*operator_state)(void *arg, struct hf_bytes name, const char *type);
    /* Keyed state of the changelog state backend, before its handles. */
    enum hf_status (*changelog)(void *arg);
    /* A folder of merged files. The checkpoint keeps it alive as a whole, so no file in it
     * may be deleted while a task may still append to it. */
    enum hf_status (*folder)(void *arg, struct hf_bytes path, bool shared);
    enum hf_status (*properties)(void *arg, const struct hf_metadata_properties *properties);
    /* Each absolute path, for gc/formats/outline.h, before the handle or folder that it belongs to.
     * `at` is the offset of its 2 length bytes; behind them the file has `size` bytes of
     * Java's modified UTF-8. */
    enum hf_status (*path)(void *arg, uint64_t at, size_t size);
};

/* Where the bytes come from. `read` delivers up to `size` bytes, and 0 only at the end.
 * It may block. */
struct hf_metadata_source {
    void *arg;
    enum hf_status (*read)(void *arg, void *out, size_t size, size_t *out_size,
                           struct hf_error *err);
};

/* A source for bytes in memory. *left is what has not been read yet, and has to stay where it
 * is. */
struct hf_metadata_source hf_metadata_source_of(struct hf_bytes *left);

/* Reads a whole `_metadata`. HF_INVALID: it is none, was cut short, or has a form that
 * is not known. HF_FOREIGN: its version is not between the two above. Otherwise what
 * the source or the visitor answered. err names the byte.
 *
 * What the visitor was told before a failure is true, but not complete, so it may be
 * used to keep files and not to delete any. */
HF_MUST_USE enum hf_status hf_metadata_read(const struct hf_metadata_source *source,
                                            const struct hf_metadata_visitor *visitor,
                                            struct hf_error *err);

/* Whether a whole `_metadata` is damaged for certain, so that Flink cannot read it either:
 * it does not begin as one, ends in the middle, or has zeros or no Java object at its end.
 * err says where. False also for a form that is not known here, which another Flink may have
 * written. */
bool hf_metadata_is_damaged(const struct hf_metadata_source *source, struct hf_error *err);

#endif
