/* daemon/gc/collect_process.h: the collector's task process, which keeps the marked tasks between the
 * two steps (collect_task.h).
 *
 *   a pass   The request is followed by each task and its cluster's rules. The result has each task.
 *   a task   The result is whether the process still has the task, and if so the task. */
#ifndef HF_DAEMON_GC_COLLECT_PROCESS_H
#define HF_DAEMON_GC_COLLECT_PROCESS_H

#include "daemon/tasks/kind.h"

extern const struct hf_task_kind hf_collect_kind;

struct hf_collect_request {
    /* Of the task to run. 0: the request is a pass, and the other members apply. */
    uint64_t ticket;
    bool reuses_roots;
    bool keeps_marks; /* tasks of earlier passes still wait */
    char state_dir[HF_CONFIG_TEXT_MAX];
};

#endif
