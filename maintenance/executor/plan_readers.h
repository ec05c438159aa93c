/* maintenance/executor/plan_readers.h: a plan and the audit log name files, and are readable by all users
 * of the storage. That must not reveal the content of a directory that is closed to them. */
#ifndef HF_MAINTENANCE_EXECUTOR_PLAN_READERS_H
#define HF_MAINTENANCE_EXECUTOR_PLAN_READERS_H

#include "maintenance/executor/plan_file.h"

/* Closes the plan and the audit log to the group, or to others, if the plan names a job's directory
 * that they cannot list. Does nothing on a storage without owners. */
HF_MUST_USE enum hf_status hf_plan_readers_limit(const struct hf_gc_store *store, const char *id,
                                                 struct hf_error *err);

#endif
