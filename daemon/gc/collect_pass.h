/* daemon/gc/collect_pass.h: the marks for many jobs of one folder, on the worker thread.
 *
 * Jobs that lie in one folder may use each other's files, so each of them has to know what all
 * others name. A pass reads every job once for all tasks, and requests grow with the number of
 * jobs. The files of each job are judged afterwards, by the task alone.
 *
 * Order of calls: hf_collect_pass_init, then the caller adds tasks, which stay its own, and `job`
 * goes to the worker. */
#ifndef HF_DAEMON_GC_COLLECT_PASS_H
#define HF_DAEMON_GC_COLLECT_PASS_H

#include "daemon/gc/collect_task.h"

/* Tasks in one pass, at some 15 KB each. Those of more jobs go with the next one. */
enum { HF_COLLECT_PASS_MAX = 2000 };

struct hf_collect_pass {
    struct hf_job job; /* `run` is set by hf_collect_pass_init, `done` by the caller */
    /* The roots of the previous pass are recent enough. Otherwise the worker loads the roots when the
     * first task needs them. */
    bool reuses_roots;
    /* All of one kind, in the order in which they are to run. Afterwards each has a plan, or
     * has ended, or is put off: there was no room for its names, or it is in another folder than
     * the first. The job of one that is put off is due again in the next pass. */
    struct hf_collect_tasks tasks;
    size_t count;
};

void hf_collect_pass_init(struct hf_collect_pass *pass);

#endif
