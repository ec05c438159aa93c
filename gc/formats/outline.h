/* gc/formats/outline.h: the paths of a `_metadata`, and their places in the file. An outline has no
 * inline state, so its memory depends only on the number of state files. Its paths can be changed,
 * and a second pass over the file then yields the `_metadata` with the new paths. Pure. */
#ifndef HF_GC_FORMATS_OUTLINE_H
#define HF_GC_FORMATS_OUTLINE_H

#include "gc/formats/metadata.h"

struct hf_outline {
    struct hf_metadata_head head;
    struct hf_metadata_properties properties;
    /* The sum of the hf_text_hash of each operator ID. It is stored in mirrors. */
    uint64_t operator_sum;
    /* Private. */
    struct hf_outline_entry *entries;
    size_t count;
    struct hf_buf texts;
};

/* Fails as hf_metadata_read does. Release `outline` in any case. */
HF_MUST_USE enum hf_status hf_outline_read(struct hf_outline *outline,
                                           const struct hf_metadata_source *source,
                                           struct hf_error *err);
/* HF_NO_MEMORY. Release `out` in any case. */
HF_MUST_USE enum hf_status hf_outline_copy(const struct hf_outline *outline,
                                           struct hf_outline *out);
void hf_outline_release(struct hf_outline *outline); /* accepts a zeroed struct */

/* Calls only `handle` of the visitor, for each handle of a file, with its current path. Returns the
 * first failure of the visitor. */
HF_MUST_USE enum hf_status hf_outline_visit(const struct hf_outline *outline,
                                            const struct hf_metadata_visitor *visitor);

/* Decides where a file, or a directory of merged files, goes. False: it stays. True: `out`, which
 * was empty, has the new URI or has failed. Both URIs are UTF-8. */
struct hf_relocation {
    bool (*apply)(const void *arg, struct hf_bytes uri, bool is_directory, struct hf_buf *out);
    const void *arg;
    /* Optional. Replaces `apply` for handles, and may move a segment within its new file. It also
     * receives the handles with a relative path, which become absolute. */
    bool (*apply_handle)(const void *arg, const struct hf_metadata_handle *handle, uint64_t *offset,
                         struct hf_buf *out);
};
/* Can be repeated. A NULL `apply` moves nothing. HF_TOO_LARGE: a new path is longer than 65,535
 * bytes. */
HF_MUST_USE enum hf_status hf_outline_relocate(struct hf_outline *outline,
                                               const struct hf_relocation *relocation,
                                               struct hf_error *err);

/* Yields the `_metadata` with the outline's current paths. `input` must deliver the bytes that the
 * outline was read from. Set the first two members, and zero the others. */
struct hf_outline_writer {
    const struct hf_outline *outline;
    const struct hf_metadata_source *input;
    /* Private. */
    uint64_t at;
    size_t next;
    struct hf_buf replacement;
};
/* Reads as struct hf_metadata_source does. HF_INVALID: the input is too short. */
HF_MUST_USE enum hf_status hf_outline_writer_read(struct hf_outline_writer *writer, void *out,
                                                  size_t size, size_t *out_size,
                                                  struct hf_error *err);
void hf_outline_writer_release(struct hf_outline_writer *writer);

/* The same in memory. `out` is filled from its start. */
HF_MUST_USE enum hf_status hf_outline_write(const struct hf_outline *outline, struct hf_bytes input,
                                            struct hf_buf *out, struct hf_error *err);

#endif
