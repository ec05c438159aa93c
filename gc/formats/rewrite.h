/* gc/formats/rewrite.h: writes in the formats of Flink's HA stores and checkpoints: new state
 * handles, and copies of Java object streams and `_metadata` with other paths in them.
 * Pure. The readers (gc/formats/java.h, gc/formats/metadata.h) tell where the paths are, so that a
 * text that only looks like a path is not changed, and input that they do not understand to its
 * last byte is refused. */
#ifndef HF_GC_FORMATS_REWRITE_H
#define HF_GC_FORMATS_REWRITE_H

#include "gc/formats/outline.h"
#include "gc/formats/uri_rewrite.h"

/* Appends a RetrievableStreamStateHandle for a file, as a znode holds it. marker: put a
 * StateHandleWithDeleteMarker around it, not marked, as the value of a ConfigMap has it
 * before base64. The bytes are those of Flink 1.19 to 2.3. HF_INVALID: the path is empty
 * or too long, is not UTF-8, or has a control character. */
HF_MUST_USE enum hf_status hf_write_handle(const char *path, uint64_t size, bool marker,
                                           struct hf_buf *out, struct hf_error *err);

/* Changes all strings of a Java object stream that are URIs with a rule in `moves`, for
 * example in a CompletedCheckpoint.
 *
 * For this function and the next: `out` was initialised by the caller, and is filled
 * from its start. HF_INVALID, HF_FOREIGN: the input is not understood. HF_TOO_LARGE: a new
 * path is longer than 65,535 bytes, or `out` has no room. */
HF_MUST_USE enum hf_status hf_rewrite_java(struct hf_bytes input, const struct hf_moves *moves,
                                           struct hf_buf *out, struct hf_error *err);
/* Changes all absolute paths of a `_metadata`. Relative ones move with their folder. */
HF_MUST_USE enum hf_status hf_rewrite_metadata(struct hf_bytes input, const struct hf_moves *moves,
                                               struct hf_buf *out, struct hf_error *err);

/* hf_rewrite_metadata with a function in the place of the rules. */
HF_MUST_USE enum hf_status hf_relocate_metadata(struct hf_bytes input,
                                                const struct hf_relocation *relocation,
                                                struct hf_buf *out, struct hf_error *err);

/* Sets the restore path of a job graph or execution plan. Flink uses that path only if the HA store
 * has no checkpoint of the job. With `claims` the claim mode becomes CLAIM. Without it, CLAIM
 * becomes NO_CLAIM, and the other modes are kept. */
HF_MUST_USE enum hf_status hf_rewrite_restore(struct hf_bytes graph, const char *pointer,
                                              bool claims, struct hf_buf *out,
                                              struct hf_error *err);

#endif
