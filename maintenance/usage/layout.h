/* maintenance/usage/layout.h: recognizes the directory that a file belongs to by its path alone.
 * Pure. */
#ifndef HF_MAINTENANCE_USAGE_LAYOUT_H
#define HF_MAINTENANCE_USAGE_LAYOUT_H

#include "maintenance/usage/survey.h"

struct hf_layout {
    /* Never HF_SURVEY_CHANGELOG, which takes the whole directory to recognize. */
    enum hf_survey_kind kind;
    /* The length of the directory's path, at least `top`. */
    size_t size;
    /* The path proves the kind. Otherwise another file of the directory has to. */
    bool is_certain;
    /* JOB: the file is in dstl/. */
    bool is_changelog;
    /* JOB, SAVEPOINT: only `holdfast checkpoints copy` writes such a file. */
    bool is_of_copy;
    /* The file is a checkpoint's or savepoint's `_metadata`, with N of chk-N or 0. */
    bool is_metadata;
    uint64_t id;
};

/* `path` is absolute. Its first `top` bytes are the surveyed directory. */
struct hf_layout hf_layout_of(struct hf_bytes path, size_t top, bool is_directory);

/* The part of a path after "job-result-store/" or "application-result-store/". NULL: there is none. */
const char *hf_layout_results(const char *path);
/* Whether the name is "<job ID>.json" or "<job ID>_DIRTY.json". */
bool hf_layout_is_result(struct hf_bytes name);
/* Decodes a UUID in lower case, as Flink names state files. */
bool hf_layout_uuid(struct hf_bytes name, uint8_t out[16]);

#endif
