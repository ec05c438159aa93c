/* daemon/tasks/supervisor.h: starts, watches and ends the task process of one kind. Private to
 * daemon/tasks/. Nothing here blocks, and no function waits for the process. */
#ifndef HF_DAEMON_TASKS_SUPERVISOR_H
#define HF_DAEMON_TASKS_SUPERVISOR_H

#include "daemon/tasks/board.h"

enum {
    /* A process that does not run at all for this long is killed. */
    HF_PROCESS_SILENT_MS = 10 * 1000,
    /* A task that is blocked for this long outside a request with a timeout has hung. */
    HF_TASK_HUNG_MS = 120 * 1000,
    /* A process that was told to end is killed after this time. */
    HF_PROCESS_END_MS = 1000,
};

struct hf_supervisor {
    /* Set these before hf_supervisor_init. */
    const struct hf_task_kind *kind;
    struct hf_board *board;
    int board_fd;
    struct hf_process_board *process;
    /* The callee may take the message. */
    void (*received)(struct hf_supervisor *s, unsigned slot, struct hf_frame frame,
                     struct hf_wire *message);
    /* The process has ended, and no request will have a result. `culprits` has a bit for each slot
     * whose task crashed or hung. HF_CANCELED: hf_supervisor_end was the cause. */
    void (*ended)(struct hf_supervisor *s, const struct hf_error *why, unsigned culprits);

    /* Read-only. */
    enum { HF_PROCESS_ABSENT, HF_PROCESS_RUNNING, HF_PROCESS_ENDING, HF_PROCESS_KILLED } state;
    uint64_t generation; /* counts the processes */
    uint64_t failures;
    uint64_t failed_at; /* monotonic; 0: never */
    char failure[200];  /* completes "The task process ..." */

    /* private */
    int pid;
    bool is_reaped;
    int wait_status;
    bool was_told;
    const char *kill_reason;
    struct hf_channel *channels[HF_TASK_SLOTS_MAX];
    unsigned open_channels;
    uv_timer_t timer;
    uv_signal_t exits;
    uint64_t watched_at;
    uint64_t beats;
    uint64_t quiet_ms;
    uint64_t memory_failures;
    int *unreaped;
    size_t unreaped_count;
};

void hf_supervisor_init(struct hf_supervisor *s, uv_loop_t *loop);
/* Starts the process if it is absent. */
HF_MUST_USE enum hf_status hf_supervisor_start(struct hf_supervisor *s, struct hf_error *err);
/* Takes over the message, a request or a reply. Requires HF_PROCESS_RUNNING. */
void hf_supervisor_send(struct hf_supervisor *s, unsigned slot, struct hf_wire *message);
/* Tells the tasks to stop and the process to exit. Results may still arrive. */
void hf_supervisor_end(struct hf_supervisor *s);
/* Requires HF_PROCESS_ABSENT. The struct must stay in place until the loop has ended. */
void hf_supervisor_close(struct hf_supervisor *s);

#endif
