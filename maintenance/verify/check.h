/* maintenance/verify/check.h: what the files of the verifier share. Private to this directory. */
#ifndef HF_MAINTENANCE_VERIFY_CHECK_H
#define HF_MAINTENANCE_VERIFY_CHECK_H

#include "gc/formats/ha_files.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/verify/verifier.h"

struct hf_verifier {
    struct hf_files_by_uri *places;
    /* {uri: size} of the state files that were found. */
    json_t *found;
    /* {uri: "size time"} of the blobs whose hash is right. */
    json_t *blobs;
    /* See hf_verifier_set_mount. "": none. */
    char mount[HF_GC_FILES_PATH_MAX];
};

/* One verification in progress. */
struct hf_check {
    struct hf_verifier *verifier;
    struct hf_verification *out;
    /* The part that is being checked. */
    enum hf_verify_part part;
    uint64_t metadata_ms; /* when the storage has written `_metadata`; 0: unknown */
};

static inline bool hf_check_has_id(const struct hf_job_recovery *job)
{
    return job->checkpoint_id != 0 || job->is_checkpoint_zero;
}

/* ------------------------------------------------------------------------ verification.c */

/* False: there is no verifier or no memory, and the verdict is set. */
bool hf_check_begin(struct hf_check *c, struct hf_verifier *verifier, struct hf_verification *out);
/* Records a problem. The text continues a sentence that begins with the path, unless that is "". */
void hf_check_problem(struct hf_check *c, enum hf_restorability verdict, const char *uri,
                      const char *format, ...) HF_PRINTF(4, 5);
/* Makes an entry of v->problems the reason. */
void hf_check_reason(struct hf_verification *v, enum hf_restorability verdict, const char *path,
                     const char *problem);
/* Records the result of hf_check_stat or hf_check_open, unless it is HF_OK. */
void hf_check_failure(struct hf_check *c, const char *uri, enum hf_status status,
                      const struct hf_error *why);
void hf_check_note(struct hf_check *c, const char *format, ...) HF_PRINTF(2, 3);

/* ------------------------------------------------------------------------------ lookup.c */

/* The URI by which this process reaches a path that Flink uses: `uri` itself, or `out`. */
const char *hf_check_translate(const struct hf_verifier *verifier, const char *uri,
                               char out[HF_GC_FILES_PATH_MAX]);

struct hf_located {
    struct hf_gc_files *files;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
};
/* Finds a regular file, and follows a symbolic link as Flink does.
 *
 *   HF_NOT_FOUND   the file is missing
 *   HF_GONE        its directory is absent, and may be deleted or not mounted
 *   HF_INVALID     its storage is not set up, or no part of its path exists here
 *   HF_CORRUPT     it is not a regular file
 *
 * Any other failure: the storage did not respond. */
enum hf_status hf_check_stat(const struct hf_verifier *verifier, const char *uri,
                             struct hf_located *at, struct hf_error *why);
/* Opens a file that was found. Close it with hf_file_source_close. */
enum hf_status hf_check_open(const struct hf_located *at, struct hf_file_source *file,
                             struct hf_error *why);

/* ------------------------------------------------------------------------- state_files.c */

/* The state files of one checkpoint, which are checked in batches. Zero it, and set `check`. */
struct hf_state_files {
    struct hf_check *check;
    struct hf_needed_file *at;
    size_t count;
    size_t text_bytes;
    /* Requests that have confirmed a missing file, that have failed, and that sought a copy. */
    unsigned misses, failures, copy_probes;
    /* Files that were reported as archived, and read as a sample. */
    unsigned archived, samples;
    struct hf_error last_failure;
    bool has_copy;
    /* {name: {size, local_name}} of the files for hf_misplaced_find. NULL: none is sought. */
    json_t *misplaced;
    /* Why the checkpoint's object, which may be intact, was not read. NULL: there is no such doubt. */
    const struct hf_error *object_failure;
    uint64_t elsewhere; /* files outside the job directory that `outside` has no room for */
};
enum hf_state_flags {
    HF_STATE_CHANGELOG = 1, /* may have one byte more than is recorded */
    HF_STATE_MISPLACED = 2, /* see gc/formats/misplaced_files.h */
};
enum hf_status hf_state_files_add(struct hf_state_files *s, const struct hf_state_file *file,
                                  unsigned flags, struct hf_error *err);
/* Checks the files that were added, and releases them. */
void hf_state_files_check(struct hf_state_files *s);
void hf_state_files_release(struct hf_state_files *s);

/* -------------------------------------------------------------------------- checkpoint.c */

/* A restore from a path. */
void hf_check_restore_path(struct hf_check *c, const char *uri);
/* A recovery from job->object or job->checkpoint. */
void hf_check_entry(struct hf_check *c, const struct hf_job_recovery *job);
void hf_check_handle(struct hf_check *c, const struct hf_job_recovery *job);
void hf_check_older_handle(struct hf_check *c, const char *uri);

/* --------------------------------------------------------------------------- misplaced.c */

/* Adds a handle to files->misplaced. */
enum hf_status hf_misplaced_defer(struct hf_state_files *files,
                                  const struct hf_metadata_handle *handle);
/* Adds each deferred file to `files`, at the path where it is. */
void hf_misplaced_find(struct hf_state_files *files, const struct hf_job_recovery *job);

/* ------------------------------------------------------------------------- newer_state.c */

void hf_check_newer_state(struct hf_check *c, const struct hf_job_recovery *job);

/* ------------------------------------------------------------------------------- graph.c */

/* Checks the job graph and its blobs. Returns whether *graph was read. */
bool hf_check_graph(struct hf_check *c, const struct hf_job_recovery *job,
                    struct hf_graph_file *graph);

#endif
