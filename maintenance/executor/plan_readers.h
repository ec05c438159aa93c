/* maintenance/executor/plan_readers.h: a plan and the audit log name files, and are readable by all users
 * of the storage. That must not reveal the content of a directory that is closed to them. */
#ifndef HF_MAINTENANCE_EXECUTOR_PLAN_READERS_H
#define HF_MAINTENANCE_EXECUTOR_PLAN_READERS_H

#include "base/file_access.h"
#include "maintenance/executor/plan_file.h"

/* For a plan that is being written. Zero it, and set `files`. */
struct hf_plan_readers {
    struct hf_gc_files *files;
    struct hf_file_access plan;
    json_t *seen;    /* directories */
    unsigned closed; /* the read permissions to remove */
};
/* Call before writing the line for `path` below `root`. Closes the file to the group, or to others, if they
 * cannot list a job's directory that the line names. */
void hf_plan_readers_check(struct hf_plan_readers *readers, FILE *plan, const char *root,
                           const char *path);
void hf_plan_readers_release(struct hf_plan_readers *readers);

/* Closes the plan and the audit log to the group, or to others, if the plan names a job's directory
 * that they cannot list. Does nothing on a storage without owners. */
HF_MUST_USE enum hf_status hf_plan_readers_limit(const struct hf_gc_store *store, const char *id,
                                                 struct hf_error *err);

#endif
