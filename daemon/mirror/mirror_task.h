/* daemon/mirror/mirror_task.h: one copy of a job's newest checkpoint, in the task process. The request
 * is a struct hf_mirror_order, a struct hf_mirror_progress and the cluster's rules. The result is the
 * new progress. The task's first figure is the ID of the checkpoint that it reads, or 0. */
#ifndef HF_DAEMON_MIRROR_MIRROR_TASK_H
#define HF_DAEMON_MIRROR_MIRROR_TASK_H

#include "daemon/tasks/kind.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/mirror/mirror.h"
#include "rpc/jobs/job_view.h"

enum { HF_MIRROR_SLOTS = 8, HF_MIRROR_SLOTS_PER_STORAGE = 6 };

/* A copy passes the mirror's directory, and then that of the job's namespace. */
enum { HF_MIRROR_MARKS = 2 };
/* Writes the name of one of them. `cluster` is a path. */
void hf_mirror_mark_name(const char *cluster, size_t index, char out[HF_MIRROR_PREFIX_SIZE]);

extern const struct hf_task_kind hf_mirror_kind;

struct hf_mirror_order {
    char cluster[HF_PATH_MAX];
    char id[HF_JOB_ID_SIZE];
    char name[HF_JOB_NAME_SIZE];
    char flink_version[64];
    struct hf_cluster_owner owner;
    /* The newest checkpoint: its directory, or with is_handle Flink's completedCheckpoint file. */
    char uri[HF_GC_FILES_PATH_MAX];
    bool is_handle;
    uint64_t completed_ms;
    uint64_t started_empty_ms; /* as in hf_mirror_job */
    uint64_t held_id;          /* 0: the checkpoint cannot be held */
    /* No other job is known to use the directory, so a listing may find a newer checkpoint. */
    bool may_list;
    /* An observed JobManager can exit, and so never report its last checkpoints. */
    bool may_be_outdated;
    bool has_ended;
    uint64_t ended_ms;
    /* Which directories must have their marks (maintenance/mirror/marks.h). */
    bool expects_mark[HF_MIRROR_MARKS];
};

struct hf_mirror_progress {
    struct hf_mirror_state state;
    char *directory; /* of the job, which `state` is about; NULL: unknown */
    bool is_marked[HF_MIRROR_MARKS];
    /* The directory of an ended job is absent, and may be deleted or not mounted. */
    bool may_be_unmounted;
    /* HF_NOT_FOUND: there is nothing to copy. */
    struct hf_error outcome;
};

void hf_mirror_progress_wire(struct hf_wire *w, struct hf_mirror_progress *progress);

/* Reads mirror.target-config into *out_target, which `out` borrows. Free it also after a failure. */
HF_MUST_USE enum hf_status hf_mirror_options_read(const struct hf_config *config,
                                                  struct hf_config **out_target,
                                                  struct hf_mirror_options *out,
                                                  struct hf_error *err);

#endif
