/* daemon/tasks/kind.h: one kind of background task, and what its code can use in the task process.
 *
 * Each kind has a process of its own, which starts with the first task. The process has one thread
 * for each slot. It sees nothing of the daemon but the settings, the requests, and the replies to its
 * questions. It can be killed at any point. See docs/decisions/0033-task-processes.md. */
#ifndef HF_DAEMON_TASKS_KIND_H
#define HF_DAEMON_TASKS_KIND_H

#include "base/config.h"
#include "daemon/tasks/wire.h"

#include <stdatomic.h>

#define HF_NEVER UINT64_MAX

enum { HF_TASK_SLOTS_MAX = 16, HF_TASK_FIGURES = 2 };

struct hf_slot {
    const struct hf_config *config;
    /* The kind's own, from one task of the slot to the next. Initially NULL. */
    void *state;
    /* Set by the daemon: end the task as soon as possible. */
    atomic_bool *stop;
    /* Numbers that the daemon can read while the task runs (hf_run_figure). */
    _Atomic uint64_t *figures;
    int socket; /* private */
};

struct hf_task_kind {
    /* In the process title, the log and the metrics. */
    const char *name;
    /* Tasks at the same time, and how many of them may use one storage. */
    unsigned slots;
    unsigned slots_per_storage;
    /* The pause after a failure doubles from the first to the second value. */
    uint64_t retry_ms;
    uint64_t retry_max_ms;
    bool runs_on_standby;
    /* A client waits for each task, so the CPU budget does not apply. */
    bool is_foreground;
    /* The tasks write to the daemon's state directories, which are otherwise protected. */
    bool uses_state_dirs;

    /* In the task process. `result` must be failed or empty if the request cannot be read. */
    void (*run)(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *result);
    /* Frees slot->state when the process ends. May be NULL. */
    void (*release)(struct hf_slot *slot);
};

/* A `go_on` callback, for any thread of the task. `slot` is the struct hf_slot. */
bool hf_slot_goes_on(void *slot);
/* Sends a question to the daemon, and replaces it by the reply. Only one thread of a task may ask at a
 * time. HF_CANCELED: the daemon has ended the process. */
HF_MUST_USE enum hf_status hf_slot_ask(struct hf_slot *slot, struct hf_wire *wire,
                                       struct hf_error *err);

#endif
