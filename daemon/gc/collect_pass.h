/* daemon/gc/collect_pass.h: marks many jobs of one checkpoint directory, in the task process.
 *
 * Each task judges the files of its job afterwards. Jobs may use each other's files, so the first task
 * that finds an unreferenced file searches the storage. All passes that share a load of the roots share
 * that search, so the requests grow linearly with the number of jobs. */
#ifndef HF_DAEMON_GC_COLLECT_PASS_H
#define HF_DAEMON_GC_COLLECT_PASS_H

#include "daemon/gc/collect_task.h"

/* Tasks in one pass, at some 15 KB each. The next pass takes the remaining jobs. */
enum { HF_COLLECT_PASS_MAX = 2000 };

struct hf_collect_pass {
    /* The roots of the previous pass are recent enough. Otherwise the roots are loaded when the first
     * task needs them. */
    bool reuses_roots;
    /* All of one kind, in the order in which they are to run. Afterwards each has a plan, or has
     * ended, or is put off: there was no room for its names, it is in another directory than the
     * first, or the storage does not respond. The job of such a task is due again. */
    struct hf_collect_tasks tasks;
    size_t count;
};

/* The pass must have a task. */
void hf_collect_pass_mark(struct hf_collect_pass *pass);

/* Whether a failure after this time suggests that the storage is silent. Further tasks on that
 * storage then give way to those on other storages. */
static inline bool hf_collect_is_silence(enum hf_status status, uint64_t took_ms)
{
    return status != HF_OK && status != HF_CONFLICT && took_ms > HF_TASK_SLOW_MS;
}

#endif
