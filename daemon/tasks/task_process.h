/* daemon/tasks/task_process.h: the main function of a task process, which the daemon starts as
 * `holdfastd --task-process KIND FD`. */
#ifndef HF_DAEMON_TASKS_TASK_PROCESS_H
#define HF_DAEMON_TASKS_TASK_PROCESS_H

#include "daemon/tasks/kind.h"

bool hf_task_process_is_meant(int argc, char **argv);
/* `kinds` ends with NULL, and is the list that the daemon gives to its runner. Returns the exit code. */
int hf_task_process_main(const struct hf_task_kind *const *kinds, char **argv);

#endif
