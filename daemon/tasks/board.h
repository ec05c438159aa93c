/* daemon/tasks/board.h: what the daemon and its task processes share. Private to daemon/tasks/.
 *
 * The board is shared memory, followed by the settings as a message (wire.h). Each slot also has a
 * socket, on which the two sides take turns: a request, any questions and replies, and the result. */
#ifndef HF_DAEMON_TASKS_BOARD_H
#define HF_DAEMON_TASKS_BOARD_H

#include "daemon/tasks/kind.h"
#include "loop/background.h"

#define HF_TASK_PROCESS_OPTION "--task-process"

enum { HF_TASK_KINDS_MAX = 8 };

/* Precedes each message on a socket. */
struct hf_frame {
    uint32_t size;
    /* From the task process. A failure has no body: the result could not be built. */
    enum { HF_FRAME_RESULT, HF_FRAME_FAILURE, HF_FRAME_QUESTION } type;
};

struct hf_slot_board {
    struct hf_pulse pulse;
    atomic_bool stop;
    atomic_bool has_crashed;
    _Atomic uint64_t figures[HF_TASK_FIGURES];
    int socket;
};

struct hf_process_board {
    _Atomic uint64_t beats;
    _Atomic uint64_t memory_failures;
    struct hf_slot_board slots[HF_TASK_SLOTS_MAX];
};

struct hf_board {
    char commit[64];
    size_t board_size;
    size_t settings_size;
    int daemon; /* its process ID */
    uint64_t memory_limit;
    _Atomic int log_level;
    bool log_has_priorities;
    struct hf_cpu_share cpu;
    struct hf_process_board processes[HF_TASK_KINDS_MAX];
};

/* In the daemon: creates the board, which is never unmapped, and shares the CPU budget through it.
 * `files` are the settings files, and end with NULL. NULL: no memory or no descriptor. */
struct hf_board *hf_board_create(const struct hf_config *config, const char *const *files,
                                 uint64_t memory_limit, int *out_fd);
/* In a task process. `rest` receives a reader of the settings files' paths, which owns the long texts
 * of `config`. NULL: `fd` is not a board of this executable. */
struct hf_board *hf_board_open(int fd, struct hf_config *config, struct hf_wire *rest);

#endif
