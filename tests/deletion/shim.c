/* Preloaded into holdfast and holdfastd: a clock that the test advances, and one injected fault.
 *
 *   SHIM_CONTROL   the file that holds struct control (clock.py)
 *   SHIM_DAEMON    if set, the main thread's timers almost stop, and fire when the test advances
 *                  the clock
 *   SHIM_IMPATIENT if set, a thread that polls with usleep() reaches its deadline much earlier
 *   SHIM_FAULT     kill (SIGKILL), stop (SIGSTOP) or fail (EIO)
 *   SHIM_FAULT_AT  the number of the call before which the fault occurs, from 1
 *   SHIM_FAULT_ON  count only calls of this kind: open, rename, link, unlink or send
 *   SHIM_POISON    crash or hang: what happens when a file with the name "poison" is opened
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "shim.h"

#define NS_PER_S 1000000000
#define DAEMON_SLOWDOWN 200
#define SLEEP_SPEEDUP 200

struct control {
    int64_t wall_offset_s;
    int64_t monotonic_offset_s;
    /* A modification time before this one is real, and wall_offset_s is added to it. */
    int64_t first_simulated_s;
    int64_t daemon_signal;
    /* If positive, the daemon gets daemon_signal before its n-th next rename or unlink. */
    _Atomic int64_t daemon_countdown;
};

static volatile struct control *control;
static bool is_daemon;
static const char *fault;
static const char *fault_on;
static long fault_at;
static atomic_long calls;
static _Thread_local int64_t skipped_ns;

__attribute__((constructor)) static void read_environment(void)
{
    const char *path = getenv("SHIM_CONTROL");
    int fd = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    void *map = mmap(NULL, sizeof(struct control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (map == MAP_FAILED) {
        perror("shim: SHIM_CONTROL");
        abort();
    }
    close(fd);
    control = map;
    is_daemon = getenv("SHIM_DAEMON") != NULL;
    shim_read_fault();
}

void shim_read_fault(void)
{
    const char *at = getenv("SHIM_FAULT_AT");

    fault = getenv("SHIM_FAULT");
    fault_on = getenv("SHIM_FAULT_ON");
    fault_at = at != NULL ? strtol(at, NULL, 10) : 0;
}

/* Injects the fault if it is due. True: the call must fail. */
static bool fails(const char *kind)
{
    if (fault == NULL || (fault_on != NULL && strcmp(fault_on, kind) != 0) || ++calls != fault_at)
        return false;
    dprintf(STDERR_FILENO, "[fault at %s]\n", kind);
    if (strcmp(fault, "fail") == 0) {
        errno = EIO;
        return true;
    }
    raise(strcmp(fault, "kill") == 0 ? SIGKILL : SIGSTOP);
    return false;
}

/* A task process signals its daemon too, as a fault of the host would. */
static void count_removal(void)
{
    char name[16] = "";

    if (!is_daemon || control->daemon_countdown <= 0 || --control->daemon_countdown != 0)
        return;
    if (prctl(PR_GET_NAME, name) == 0 && strncmp(name, "hf-", 3) == 0)
        kill(getppid(), (int)control->daemon_signal);
    raise((int)control->daemon_signal);
}

int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    static int (*real)(clockid_t, struct timespec *);
    static int64_t start_ns;
    static _Thread_local pid_t thread;
    static pid_t process;
    int64_t now_ns;

    if (real == NULL)
        *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    if (real(clock_id, tp) != 0)
        return -1;
    if (control == NULL)
        return 0;
    if (clock_id == CLOCK_REALTIME || clock_id == CLOCK_REALTIME_COARSE)
        tp->tv_sec += control->wall_offset_s;
    if (clock_id != CLOCK_MONOTONIC && clock_id != CLOCK_MONOTONIC_COARSE &&
        clock_id != CLOCK_BOOTTIME)
        return 0;
    if (thread == 0) {
        thread = gettid();
        process = getpid();
    }
    now_ns = tp->tv_sec * NS_PER_S + tp->tv_nsec + skipped_ns;
    if (is_daemon && thread == process) {
        start_ns = start_ns != 0 ? start_ns : now_ns;
        now_ns = start_ns + (now_ns - start_ns) / DAEMON_SLOWDOWN;
    }
    tp->tv_sec = now_ns / NS_PER_S + control->monotonic_offset_s;
    tp->tv_nsec = now_ns % NS_PER_S;
    return 0;
}

int usleep(useconds_t useconds)
{
    const int64_t ns = (int64_t)useconds * 1000;

    if (getenv("SHIM_IMPATIENT") != NULL)
        skipped_ns += ns * SLEEP_SPEEDUP;
    return nanosleep(&(struct timespec){ns / NS_PER_S, ns % NS_PER_S}, NULL);
}

int fstatat(int fd, const char *file, struct stat *buf, int flag)
{
    static int (*real)(int, const char *, struct stat *, int);

    if (real == NULL)
        *(void **)&real = dlsym(RTLD_NEXT, "fstatat");
    if (real(fd, file, buf, flag) != 0)
        return -1;
    if (control != NULL && buf->st_mtim.tv_sec < control->first_simulated_s)
        buf->st_mtim.tv_sec += control->wall_offset_s;
    return 0;
}

int openat(int fd, const char *file, int oflag, ...)
{
    mode_t mode = 0;
    va_list more;

    va_start(more, oflag);
    if ((oflag & O_CREAT) != 0 || (oflag & O_TMPFILE) == O_TMPFILE)
        mode = va_arg(more, mode_t);
    va_end(more);
    for (const char *poison;
         strcmp(file, "poison") == 0 && (poison = getenv("SHIM_POISON")) != NULL; pause()) {
        if (strcmp(poison, "crash") == 0)
            abort();
    }
    if ((oflag & (O_PATH | O_DIRECTORY)) == 0 && fails("open"))
        return -1;
    return (int)syscall(SYS_openat, fd, file, oflag, mode);
}

int renameat2(int oldfd, const char *old, int newfd, const char *new, unsigned flags)
{
    count_removal();
    return fails("rename") ? -1 : (int)syscall(SYS_renameat2, oldfd, old, newfd, new, flags);
}

int unlinkat(int fd, const char *name, int flag)
{
    count_removal();
    return fails("unlink") ? -1 : (int)syscall(SYS_unlinkat, fd, name, flag);
}

int linkat(int fromfd, const char *from, int tofd, const char *to, int flags)
{
    return fails("link") ? -1 : (int)syscall(SYS_linkat, fromfd, from, tofd, to, flags);
}

ssize_t send(int fd, const void *buf, size_t n, int flags)
{
    return fails("send") ? -1 : syscall(SYS_sendto, fd, buf, n, flags, NULL, 0);
}
