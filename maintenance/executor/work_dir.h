/* maintenance/executor/work_dir.h: the directory `.holdfast` next to the jobs' directories.
 *
 *   plans/<id>/         a GC plan and its marks (plan_file.h)
 *   trash/<id>/<job>/…  deleted files, under their path below the job's directory
 *   replaced/<id>/…     the old content of files that were rewritten in place (file_list.h)
 *   pins/, running/     pins, and the runs that a new pin must not race with (pins.h)
 *   audit               one JSON line for each file that was deleted or restored
 *   audit.1             the previous audit log
 *   lock                held by the process that changes something
 *
 * Remote storage can neither lock nor append, so its `audit` and `lock` are in a local state
 * directory. */
#ifndef HF_MAINTENANCE_EXECUTOR_WORK_DIR_H
#define HF_MAINTENANCE_EXECUTOR_WORK_DIR_H

#include "base/error.h"
#include "gc/paths.h"
#include "loop/clock.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* The next process that takes the lock renames a larger audit log to audit.1. */
enum { HF_GC_AUDIT_MAX = 64 * 1024 * 1024 };

struct hf_gc_store {
    /* The `.holdfast` with the lock and the audit log, on a mounted file system. "": none. */
    char folder[HF_GC_FILES_PATH_MAX];
    /* The storage that has the trash (borrowed), and the path of its `.holdfast`. */
    struct hf_gc_files *files;
    char home[HF_GC_FILES_PATH_MAX];
    /* For the daemon, which carries out the plans that it finds here: the folder must
     * belong to its user alone, or another user could have anything deleted. A person sees
     * the plan first, so the CLI leaves this off. */
    bool guarded;
    /* hf_gc_store_open created `folder`. */
    bool is_new;
    /* A descriptor; -1: not held. */
    int lock;
    /* If the job's directory is a symbolic link, runs and pins by its real path lock the `.holdfast`
     * beside the link's target, so this store holds that lock too. */
    char job_folder[HF_GC_FILES_PATH_MAX];
    FILE *target_lock;
    FILE *audit;
};

/* Files in one request: S3's DeleteObjects takes 1,000 keys. */
enum { HF_GC_BATCH_MAX = 1000 };

enum { HF_GC_ID_SIZE = 32, HF_GC_TIME_SIZE = 24 };

/* Sets the place of the store: beside the job's folder. Touches nothing. */
void hf_gc_store_init(struct hf_gc_store *store, const char *job_folder);
/* Call after hf_gc_store_init if the job's directory may be on remote storage. */
void hf_gc_store_attach(struct hf_gc_store *store, struct hf_gc_files *files,
                        const char *job_folder);
bool hf_gc_store_is_remote(const struct hf_gc_store *store);
/* Makes the folders and takes the lock. HF_CONFLICT: another process holds it.
 * HF_FORBIDDEN: a guarded store belongs to another user. Call hf_gc_store_close in any
 * case. */
HF_MUST_USE enum hf_status hf_gc_store_open(struct hf_gc_store *store, struct hf_error *err);
/* Releases the lock. Fine for a store that was only initialised. */
void hf_gc_store_close(struct hf_gc_store *store);
/* Closes and removes a `.holdfast` that hf_gc_store_open created, if it has no plan and no audit
 * entry. */
void hf_gc_store_abandon(struct hf_gc_store *store);

/* The lock of another `.holdfast`, for a process that keeps no plan and no audit log there. */
struct hf_gc_lock {
    int fd; /* -1: not held */
    bool is_new;
};
/* `folder` is the path of the `.holdfast`, which is created if necessary. HF_CONFLICT: another
 * process holds the lock. */
HF_MUST_USE enum hf_status hf_gc_lock_take(struct hf_gc_lock *lock, const char *folder,
                                           struct hf_error *err);
/* Also removes a `.holdfast` that hf_gc_lock_take created. */
void hf_gc_lock_release(struct hf_gc_lock *lock, const char *folder);

/* Appends a line to the audit, with time and user. `fields` is taken over. The line has
 * left the process when this returns, so it survives a kill. */
HF_MUST_USE enum hf_status hf_gc_store_audit(struct hf_gc_store *store, json_t *fields,
                                             struct hf_error *err);

/* A new id by the clock, such as "20261121T081700Z-1f2e9c4". */
void hf_gc_store_id(char out[HF_GC_ID_SIZE]);
/* Whether this can be an id: [0-9A-Za-z-] only, so that it is safe as the name of a
 * folder. */
bool hf_gc_store_id_is_valid(const char *id);
/* <folder>/<kind>/<name>/<file>, for example of ("plans", id, "plan"); empty parts are
 * left out. HF_INVALID: too long. */
HF_MUST_USE enum hf_status hf_gc_store_path(const struct hf_gc_store *store, const char *kind,
                                            const char *name, const char *file, char *out,
                                            struct hf_error *err);
/* The place in the trash for the file at `path` below `root`. The trash is beside the
 * root, so that a move stays on the same file system or in the same bucket. inside:
 * within the root, for high-availability.storageDir, whose neighbours belong to others. */
HF_MUST_USE enum hf_status hf_gc_store_trash(const char *root, bool inside, const char *id,
                                             const char *path, char *out, struct hf_error *err);
/* Opens a file by both hf_safe_open and fdopen. */
HF_MUST_USE enum hf_status hf_gc_store_file(const char *path, int flags, const char *mode,
                                            FILE **out, struct hf_error *err);
/* Makes an empty file, durably: the marks of a plan or an archive. */
HF_MUST_USE enum hf_status hf_gc_store_touch(const char *path, struct hf_error *err);
/* Makes a plan durable: its content, and its name in the folder. */
HF_MUST_USE enum hf_status hf_gc_store_sync(FILE *file, const char *path, struct hf_error *err);

/* Calls `line` for each line of a file, without its newline. A status other than HF_OK stops the
 * reading. A missing file is not a failure. */
HF_MUST_USE enum hf_status hf_gc_store_lines(struct hf_gc_files *files, const char *path,
                                             enum hf_status (*line)(void *arg,
                                                                    struct hf_bytes text),
                                             void *arg, bool *out_exists, struct hf_error *err);
/* Reads a small JSON file. *out is NULL if the content is not JSON. HF_NOT_FOUND. */
HF_MUST_USE enum hf_status hf_gc_store_json(struct hf_gc_files *files, const char *path,
                                            json_t **out, struct hf_error *err);

#endif
