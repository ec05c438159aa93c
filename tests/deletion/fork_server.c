/* Part of the shim. With SHIM_FORK_SERVER set, a program stops before main() and forks once for
 * each command (fork_server.py). Loading the shared libraries costs more than most commands do.
 *
 * Standard input is a packet socket. A request is the output file, the environment and the
 * arguments, as strings that end with NUL. An empty string follows the environment. The server
 * responds with the process ID, and later with the wait status.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "shim.h"

#define REQUEST_MAX 65536
#define ARGUMENTS_MAX 1024

typedef int main_function(int, char **, char **);

static main_function *program_main;

static void run_command(char *request, const char *end)
{
    static char *arguments[ARGUMENTS_MAX + 1];
    int input = open("/dev/null", O_RDONLY);
    int output = open(request, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    int count = 0;
    int code;
    char *next;

    if (dup2(input, STDIN_FILENO) < 0 || dup2(output, STDOUT_FILENO) < 0 ||
        dup2(output, STDERR_FILENO) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
        abort();
    close(input);
    close(output);
    clearenv();
    for (next = strchr(request, '\0') + 1; *next != '\0'; next += strlen(next) + 1)
        putenv(next);
    for (next++; next < end; next += strlen(next) + 1) {
        if (count == ARGUMENTS_MAX)
            abort();
        arguments[count++] = next;
    }
    shim_read_fault();
    code = program_main(count, arguments, environ);
    fflush(NULL);
    _exit(code); /* only the libraries have exit handlers */
}

/* The libraries keep these results, so the program's own calls return at once. */
static void initialize_libraries(void)
{
    int (*curl_global_init)(long);
    void *(*fetch_digest)(void *, const char *, const char *);

    *(void **)&curl_global_init = dlsym(RTLD_DEFAULT, "curl_global_init");
    *(void **)&fetch_digest = dlsym(RTLD_DEFAULT, "EVP_MD_fetch");
    if (curl_global_init != NULL)
        curl_global_init(3); /* CURL_GLOBAL_DEFAULT */
    if (fetch_digest != NULL)
        fetch_digest(NULL, "SHA256", NULL);
}

static int serve(int argc, char **argv, char **environment)
{
    static char request[REQUEST_MAX];
    ssize_t size;

    if (getenv("SHIM_FORK_SERVER") == NULL)
        return program_main(argc, argv, environment);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    initialize_libraries();
    while ((size = read(STDIN_FILENO, request, sizeof request)) > 0 && size < REQUEST_MAX) {
        pid_t child = fork();
        int status;

        if (child == 0)
            run_command(request, request + size);
        if (child < 0 || write(STDIN_FILENO, &child, sizeof child) < 0 ||
            waitpid(child, &status, 0) < 0 || write(STDIN_FILENO, &status, sizeof status) < 0)
            return 1;
    }
    return size != 0;
}

int start_main(main_function *entry, int argc, char **argv, void *init, void *fini, void *rtld_fini,
               void *stack_end) __asm__("__libc_start_main");

int start_main(main_function *entry, int argc, char **argv, void *init, void *fini, void *rtld_fini,
               void *stack_end)
{
    int (*real)(main_function *, int, char **, void *, void *, void *, void *);

    *(void **)&real = dlsym(RTLD_NEXT, "__libc_start_main");
    program_main = entry;
    return real(serve, argc, argv, init, fini, rtld_fini, stack_end);
}
