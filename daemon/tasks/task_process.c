#include "daemon/tasks/task_process.h"

#include "backends/registry.h"
#include "base/log.h"
#include "base/memory_failures.h"
#include "daemon/tasks/board.h"
#include "daemon/tasks/own_files.h"
#include "loop/thread.h"
#include "maintenance/storage/confinement.h"
#include "rpc/json.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The sanitizers report faults themselves, and their shadow memory exceeds any limit. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_SANITIZED true
#elif defined(__has_feature)
#define IS_SANITIZED __has_feature(address_sanitizer)
#else
#define IS_SANITIZED false
#endif

enum {
    BEAT_MS = 1000,
    DESCRIPTORS_MAX = 16384,
    /* A third of the daemon's CPU weight. With much less, a busy host would starve the tasks. */
    NICENESS = 5,
    /* Freed memory of an arena still counts towards the limit, and only that arena can reuse it. */
    ARENAS_MAX = 2,
    MMAP_THRESHOLD = 1024 * 1024,
};

struct worker {
    struct hf_slot slot;
    struct hf_slot_board *board;
    struct hf_thread thread;
};

static struct hf_config config;
static const struct hf_task_kind *kind;
static struct hf_board *board;
static struct hf_process_board *own_board;
static int ended; /* an eventfd that counts the threads that have ended */

/* ---------------------------------------------------------------------------- a slot */

static bool transfer(int socket, bool reads, void *data, size_t size)
{
    for (size_t at = 0; at < size;) {
        const ssize_t n = reads ? read(socket, (char *)data + at, size - at)
                                : write(socket, (char *)data + at, size - at);
        if (n == 0 || (n < 0 && errno != EINTR))
            return false;
        at += n > 0 ? (size_t)n : 0;
    }
    return true;
}

static bool message_send(int socket, struct hf_frame frame, struct hf_wire *w)
{
    frame.size = frame.type != HF_FRAME_FAILURE ? (uint32_t)w->message.size : 0;
    return transfer(socket, false, &frame, sizeof frame) &&
           transfer(socket, false, w->message.data, frame.size);
}

/* False: the daemon has closed the socket. Without memory, the message is skipped and `out` fails. */
static bool message_receive(int socket, struct hf_wire *out)
{
    hf_auto_buf struct hf_buf message = HF_BUF(HF_WIRE_MAX);
    struct hf_frame frame;
    char skipped[4096];

    hf_wire_release(out);
    if (!transfer(socket, true, &frame, sizeof frame))
        return false;
    if (hf_buf_reserve(&message, frame.size))
        message.size = frame.size;
    bool is_open = transfer(socket, true, message.data, message.size);
    for (size_t left = frame.size - message.size, size; is_open && left > 0; left -= size) {
        size = left < sizeof skipped ? left : sizeof skipped;
        is_open = transfer(socket, true, skipped, size);
    }
    *out = hf_wire_reader(&message);
    return is_open;
}

bool hf_slot_goes_on(void *slot)
{
    struct worker *worker = HF_CONTAINER_OF((struct hf_slot *)slot, struct worker, slot);

    worker->board->pulse.beats++;
    return !worker->board->stop;
}

enum hf_status hf_slot_ask(struct hf_slot *slot, struct hf_wire *wire, struct hf_error *err)
{
    if (!hf_wire_is_good(wire))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    hf_pulse_wait_begin();
    const bool is_open =
        message_send(slot->socket, (struct hf_frame){.type = HF_FRAME_QUESTION}, wire) &&
        message_receive(slot->socket, wire);
    hf_pulse_wait_end();
    if (!is_open)
        return hf_error_set(err, HF_CANCELED, "this replica no longer leads, or is stopping");
    return hf_wire_has_more(wire) ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

static void worker_main(void *arg)
{
    struct worker *worker = arg;
    hf_auto_wire struct hf_wire request = hf_wire_writer();
    bool is_open = true;

    if (!kind->is_foreground)
        hf_background_thread_begin();
    hf_pulse_set(&worker->board->pulse);
    while (is_open && message_receive(worker->slot.socket, &request)) {
        hf_auto_wire struct hf_wire result = hf_wire_writer();
        hf_log_set_level((enum hf_log_level)board->log_level);
        hf_json_begin();
        kind->run(&worker->slot, &request, &result);
        hf_confinement_set(NULL);
        own_board->memory_failures = hf_memory_failures();
        const bool is_good = hf_wire_is_good(&result) && result.message.size > 0;
        is_open = message_send(
            worker->slot.socket,
            (struct hf_frame){.type = is_good ? HF_FRAME_RESULT : HF_FRAME_FAILURE}, &result);
        hf_background_yield();
    }
    if (kind->release != NULL)
        kind->release(&worker->slot);
    eventfd_write(ended, 1);
}

/* ---------------------------------------------------------------------------- the process */

/* Tells the daemon which task has crashed, so that the others are not held back with it. */
static void on_fault(int number)
{
    struct hf_pulse *pulse = hf_pulse_get(); /* NOLINT(bugprone-signal-handler,cert-sig30-c) */

    if (pulse != NULL)
        HF_CONTAINER_OF(pulse, struct hf_slot_board, pulse)->has_crashed = true;
    raise(number);
}

/* A terminal and systemd signal all processes of the daemon. The daemon then ends this one. */
static void signals_set(void)
{
    static const int ignored[] = {SIGTERM, SIGINT, SIGHUP, SIGPIPE, SIGUSR1, SIGUSR2};
    static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};
    const struct sigaction action = {.sa_handler = on_fault, .sa_flags = (int)SA_RESETHAND};

    for (size_t i = 0; i < HF_COUNT_OF(ignored); i++)
        signal(ignored[i], SIG_IGN);
    for (size_t i = 0; !IS_SANITIZED && i < HF_COUNT_OF(faults); i++)
        sigaction(faults[i], &action, NULL);
}

static void limit_lower(unsigned resource, uint64_t value)
{
    struct rlimit limit;

    if (getrlimit(resource, &limit) != 0 || limit.rlim_cur <= value)
        return;
    limit.rlim_cur = value;
    setrlimit(resource, &limit);
}

/* The ZooKeeper client does not close its socket on exec. */
static void descriptors_close(void)
{
    int last = STDERR_FILENO;

    for (unsigned i = 0; i < kind->slots; i++) {
        fcntl(own_board->slots[i].socket, F_SETFD, FD_CLOEXEC);
        last = own_board->slots[i].socket > last ? own_board->slots[i].socket : last;
    }
    for (int fd = STDERR_FILENO + 1; fd < last; fd++) {
        if (fcntl(fd, F_GETFD) == 0)
            close(fd);
    }
    syscall(SYS_close_range, last + 1, ~0U, 0);
}

/* Only a dumpable process owns its oom_score_adj, so that comes before the settings are read. */
static void oom_score_raise(void)
{
    prctl(PR_SET_DUMPABLE, 1);
    const int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    prctl(PR_SET_DUMPABLE, 0);
    if (fd < 0)
        return;
    (void)!write(fd, "1000", 4);
    close(fd);
}

static bool process_prepare(struct hf_wire *files)
{
    char name[16];

    snprintf(name, sizeof name, "hf-%s", kind->name);
    prctl(PR_SET_NAME, name);
    prctl(PR_SET_DUMPABLE, config.core_dumps != 0);
    signals_set();
    descriptors_close();
    (void)!nice(NICENESS);
    limit_lower(RLIMIT_NOFILE, DESCRIPTORS_MAX);
    if (!IS_SANITIZED) {
        limit_lower(RLIMIT_DATA, board->memory_limit);
        mallopt(M_ARENA_MAX, ARENAS_MAX);
        mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD);
    }
    hf_log_set_form(strcmp(config.log_format, "json") == 0, board->log_has_priorities);
    hf_json_set_up();
    hf_registry_prepare(&config);
    ended = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    bool is_good = ended >= 0 && hf_own_files_protect(&config, !kind->uses_state_dirs);
    for (const char *file = NULL; is_good && hf_wire_has_more(files);) {
        hf_wire_borrowed(files, &file);
        is_good = file != NULL && hf_own_file_protect(file);
    }
    return is_good;
}

static int workers_run(void)
{
    static struct worker workers[HF_TASK_SLOTS_MAX];

    for (unsigned i = 0; i < kind->slots; i++) {
        struct hf_slot_board *slot = &own_board->slots[i];
        workers[i] = (struct worker){.board = slot,
                                     .slot = {.config = &config,
                                              .stop = &slot->stop,
                                              .figures = slot->figures,
                                              .socket = slot->socket}};
        if (!hf_thread_start(&workers[i].thread, worker_main, &workers[i]))
            _exit(hf_status_exit(HF_NO_MEMORY));
    }
    for (eventfd_t left = kind->slots, count; left > 0; own_board->beats++) {
        poll(&(struct pollfd){.fd = ended, .events = POLLIN}, 1, BEAT_MS);
        left -= eventfd_read(ended, &count) == 0 ? count : 0;
    }
    for (unsigned i = 0; i < kind->slots; i++)
        hf_thread_join(&workers[i].thread);
    return 0;
}

bool hf_task_process_is_meant(int argc, char **argv)
{
    return argc == 4 && strcmp(argv[1], HF_TASK_PROCESS_OPTION) == 0;
}

int hf_task_process_main(const struct hf_task_kind *const *kinds, char **argv)
{
    hf_auto_wire struct hf_wire settings = hf_wire_writer();
    size_t index = 0;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    oom_score_raise();
    while (kinds[index] != NULL && strcmp(kinds[index]->name, argv[2]) != 0)
        index++;
    kind = kinds[index];
    board = hf_board_open((int)strtol(argv[3], NULL, 10), &config, &settings);
    if (kind == NULL || board == NULL || board->daemon != getppid()) {
        fprintf(stderr, "holdfastd: only a running holdfastd of the same build can use %s\n",
                HF_TASK_PROCESS_OPTION);
        return hf_status_exit(HF_INVALID);
    }
    own_board = &board->processes[index];
    return process_prepare(&settings) ? workers_run() : hf_status_exit(HF_NO_MEMORY);
}
