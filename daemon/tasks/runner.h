/* daemon/tasks/runner.h: schedules all background work on users' files, and runs it in task processes
 * (kind.h). Loop thread only.
 *
 * A feature has a queue, and in it one task for each thing that can become due. The runner decides
 * which due task gets a free slot. The slot is then a run:
 *
 *   ops->start    the feature prepares a request, at once or later, and calls hf_run_send
 *   ops->done     the feature takes the result, sets the task's next time, and calls hf_run_end
 *
 * The storage and the team that have recently used the least time come first. When the replica loses
 * the lead or stops, the runner cancels the tasks and kills their processes a second later. */
#ifndef HF_DAEMON_TASKS_RUNNER_H
#define HF_DAEMON_TASKS_RUNNER_H

#include "daemon/monitor/alerts.h"
#include "daemon/tasks/kind.h"
#include "loop/worker.h"

enum {
    /* Tasks that take longer can occupy only three quarters of a kind's slots. */
    HF_TASK_SLOW_MS = 10 * 1000,
};

struct hf_runner;
struct hf_queue;

/* Embedded in the feature's own struct, zeroed. The feature sets the first five members at any time,
 * and calls hf_queue_kick if the task should not wait for the next tick. */
struct hf_task {
    uint64_t due_at; /* monotonic, or HF_NEVER */
    /* Hashes for the fairness; see hf_task_storage and hf_task_team. */
    uint64_t storage;
    uint64_t team;
    /* It precedes other tasks with an equal claim. */
    bool is_urgent;
    unsigned tag; /* for a feature with several sorts of task */
    /* In a row. hf_task_fail counts them, and the feature resets them. */
    unsigned failures;
    struct hf_run *run; /* read-only; NULL: it is not running */
    /* private */
    struct hf_queue *queue;
    bool is_slow;
    unsigned crashes;
    uint64_t held_until;
    TAILQ_ENTRY(hf_task) link;
};

/* All members are read-only. */
struct hf_run {
    void *owner;          /* of the queue */
    struct hf_task *task; /* NULL: it was removed */
    unsigned slot;
    uint64_t started_at;
    /* For ops->done: this task, and no other, made the process crash or hang. */
    bool is_culprit;
    /* private */
    struct hf_queue *queue;
    enum { HF_RUN_FREE, HF_RUN_HELD, HF_RUN_SENT } state;
    uint64_t term;
    uint64_t storage;
    uint64_t team;
    bool is_slow;
};

/* What a task has asked with hf_slot_ask. */
struct hf_question {
    struct hf_wire asked;
    struct hf_wire reply;
    struct hf_run *run; /* read-only */
    /* private */
    uint64_t generation;
};

/* `owner` is that of hf_queue_new. Only `start`, `done` and `free` are required. */
struct hf_queue_ops {
    /* Calls hf_run_send or hf_run_end, possibly in a later turn. */
    void (*start)(struct hf_run *run);
    /* Follows each hf_run_send, possibly within it, and calls hf_run_end, possibly in a later turn.
     * `result` is NULL, with the cause in `failure`, if the task has not completed. */
    void (*done)(struct hf_run *run, struct hf_wire *result, const struct hf_error *failure);
    /* When the task is due, if that is not simply task->due_at. */
    uint64_t (*due_at)(void *owner, const struct hf_task *task);
    /* Takes a question of the feature's own. False: the question is for the runner's answerer. */
    bool (*answer)(void *owner, struct hf_question *question);
    /* Runs every tick_ms while the queue is active, outside hf_background_hold. */
    void (*tick)(void *owner);
    uint64_t tick_ms;
    void (*lead)(void *owner);
    void (*lost_lead)(void *owner);
    /* Closes the feature's handles, when the daemon stops and no task process is left. */
    void (*close)(void *owner);
    /* After the loop has ended. */
    void (*free)(void *owner);
};

struct hf_runner_options {
    uv_loop_t *loop;
    const struct hf_config *config;
    /* Both end with NULL. `kinds` is the list of hf_task_process_main. */
    const struct hf_task_kind *const *kinds;
    const char *const *settings_files;
    uint64_t memory_limit; /* of each task process */
};

/* Call it before any background thread starts. NULL: no memory, descriptor or thread. */
struct hf_runner *hf_runner_new(const struct hf_runner_options *options);
/* `answer` must call hf_question_reply, possibly in a later turn. */
void hf_runner_set_answerer(struct hf_runner *runner,
                            void (*answer)(void *arg, struct hf_question *question), void *arg);
void hf_runner_lead(struct hf_runner *runner);
/* These four accept NULL. After hf_runner_stop, no task starts on any queue. */
void hf_runner_lost_lead(struct hf_runner *runner);
void hf_runner_stop(struct hf_runner *runner);
/* Call it after hf_runner_stop. The runner keeps the loop running for less than 1.5 s. */
void hf_runner_close(struct hf_runner *runner);
/* Call it after the loop has ended. It frees the owners of the queues too. */
void hf_runner_free(struct hf_runner *runner);
/* Runs work on the daemon's own state in a background thread. False: the daemon is stopping. */
HF_MUST_USE bool hf_runner_offload(struct hf_runner *runner, struct hf_job *job);
/* Raises and clears task-process-failing. */
void hf_runner_alert(const struct hf_runner *runner, struct hf_alerts *alerts);
void hf_runner_metrics(const struct hf_runner *runner, struct hf_buf *out);

/* One for each kind, which must be among the runner's kinds. */
struct hf_queue *hf_queue_new(struct hf_runner *runner, const struct hf_task_kind *kind,
                              const struct hf_queue_ops *ops, void *owner);
/* Looks for due tasks soon. */
void hf_queue_kick(struct hf_queue *queue);
/* No task starts until hf_queue_resume or the loss of the lead. `paused` is called once no task runs,
 * or when the pause ends before that. */
void hf_queue_pause(struct hf_queue *queue, void (*paused)(void *arg), void *arg);
void hf_queue_resume(struct hf_queue *queue);

void hf_task_add(struct hf_queue *queue, struct hf_task *task);
/* A run of the task continues without it. Does nothing if the task is in no queue. */
void hf_task_remove(struct hf_task *task);
/* Counts a failure, and returns the pause before the next attempt. */
uint64_t hf_task_fail(struct hf_task *task);
/* Equal for URIs in one bucket, or probably below one mount point. */
uint64_t hf_task_storage(const char *uri);
/* Equal for the clusters of a namespace. `cluster` is a path. */
uint64_t hf_task_team(const char *cluster);

/* False: the queue has stopped since the run began, so its facts are out of date. */
bool hf_run_is_current(const struct hf_run *run);
/* Takes over the request. `figure` is the first of slot->figures, until the task changes it. */
void hf_run_send(struct hf_run *run, struct hf_wire *request, uint64_t figure);
/* Sets slot->stop for a run that was sent. */
void hf_run_stop(struct hf_run *run);
/* One of slot->figures; 0 unless the run was sent and has no result yet. */
uint64_t hf_run_figure(const struct hf_run *run, unsigned index);
void hf_run_end(struct hf_run *run);

/* Sends question->reply, and frees the question. An empty reply means that memory has run out. */
void hf_question_reply(struct hf_question *question);

#endif
