/* maintenance/executor/file_list.h: deletes or replaces files that are given by URI, for callers
 * that have no GC plan, such as `orphans clean` and the undo of an import. All calls block. Each can
 * be repeated with the same run ID after a failure or a crash.
 *
 * The trash and the plan are in the `.holdfast` of each file's directory, so `gc status`, `gc undo`
 * and `gc purge` work with `--folder DIRECTORY`. */
#ifndef HF_MAINTENANCE_EXECUTOR_FILE_LIST_H
#define HF_MAINTENANCE_EXECUTOR_FILE_LIST_H

#include "maintenance/executor/recheck.h"

struct hf_executor_run {
    /* See hf_gc_store_id. After hf_executor_restore, a new deletion needs a new ID. */
    const char *id;
    /* For the plan and the audit log, such as "orphan". At most 23 characters. */
    const char *reason;
    /* `storages` is required. */
    struct hf_executor_sources sources;
    /* An open store for the audit lines about remote files. May be NULL. A mounted directory has its
     * own audit log. */
    struct hf_gc_store *audit;
    /* Only determine the outcomes, and write nothing. */
    bool dry_run;
    /* The caller has a durable copy of every file, so hf_executor_trash deletes without a trash. */
    bool is_archived;
    /* The files are in a mirror, so the storage around them is searched too (mirror_files.h). */
    bool is_mirror;
};

enum hf_executor_outcome {
    HF_EXECUTOR_PENDING, /* the call failed before it was done with this file */
    HF_EXECUTOR_DONE,
    HF_EXECUTOR_ABSENT,
    HF_EXECUTOR_CHANGED,   /* kept: it is not the expected file */
    HF_EXECUTOR_NEEDED,    /* kept: a root or a pin needs it, or may need it */
    HF_EXECUTOR_TOO_LARGE, /* kept: the bucket cannot copy it to the trash */
};

struct hf_executor_file {
    const char *uri;
    /* The URI of a directory above the file, such as high-availability.storageDir. NULL: the parent
     * of the job directory that contains the file, or else the parent of the file's directory. */
    const char *directory;
    /* The expected content: its SHA-256 (hf_digest_of), or if that is NULL, its size and time. */
    const char *digest;
    uint64_t size;
    uint64_t modified_ms;
    enum hf_executor_outcome outcome; /* out */
};

struct hf_executor_result {
    uint64_t files;
    uint64_t bytes;
    /* Files that are changed, needed or too large, and the first of them with its reason. */
    uint64_t kept;
    char kept_why[HF_ERROR_TEXT_MAX];
};

/* Creates an empty plan in a directory, for a run that removes whole jobs below it, as a retention does.
 * The plan gets the mark `name` with `content`, unless that is NULL. */
HF_MUST_USE enum hf_status hf_executor_begin(const struct hf_executor_run *run,
                                             const char *directory, const char *name,
                                             const char *content, struct hf_error *err);
/* Moves the files to the trash, `_metadata` files last. A kept file is not a failure. Fails if the
 * roots are incomplete, and with HF_CONFLICT if another run holds the lock of a directory. */
HF_MUST_USE enum hf_status hf_executor_trash(const struct hf_executor_run *run,
                                             struct hf_executor_file *files, size_t count,
                                             struct hf_executor_result *out, struct hf_error *err);
/* Call after hf_executor_trash: loads the roots again. HF_CONFLICT: a root that has appeared in the
 * meantime needs one of the moved files. Changes nothing. */
HF_MUST_USE enum hf_status hf_executor_recheck(const struct hf_executor_run *run,
                                               struct hf_executor_file *files, size_t count,
                                               struct hf_error *err);
/* Restores all files of the run in the directories of `files`, as hf_gc_history_undo does. Uses only
 * `uri` and `directory`. A directory without that run is skipped. */
HF_MUST_USE enum hf_status hf_executor_restore(const struct hf_executor_run *run,
                                               const struct hf_executor_file *files, size_t count,
                                               uint64_t *out_restored, struct hf_error *err);

/* Replaces the file's content in one step, after it has saved the old content in
 * `.holdfast/replaced`. It does not consult the roots, since the file continues to exist. HF_OK
 * also if the file already has the new content. HF_CONFLICT: it is not the expected file. */
HF_MUST_USE enum hf_status hf_executor_replace(const struct hf_executor_run *run,
                                               const struct hf_executor_file *file,
                                               struct hf_bytes content, struct hf_error *err);
/* Fails if the permissions of a mounted file system would stop hf_executor_replace. Writes nothing. */
HF_MUST_USE enum hf_status hf_executor_check_replace(const struct hf_executor_run *run,
                                                     const struct hf_executor_file *file,
                                                     struct hf_error *err);
/* Reverts hf_executor_replace of the same run. `file` describes the new content. HF_OK also if the
 * file already has the old content. HF_NOT_FOUND: the run did not replace the file, or the file no
 * longer exists. HF_CONFLICT: the file has changed since. */
HF_MUST_USE enum hf_status hf_executor_revert(const struct hf_executor_run *run,
                                              const struct hf_executor_file *file,
                                              struct hf_error *err);

#endif
