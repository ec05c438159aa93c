/* The check "config.start": holdfastd itself reads its settings, and the files
 * that they name, as at a start. So a mistake in the access file is found here
 * and not by the next restart. */
#include "cli/doctor/doctor.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

/* Runs `holdfastd --config FILE --check` and keeps the last line that it says.
 * Returns the exit code; -1: it could not be run. */
static int check_run(const char *config, char *said, size_t size)
{
    const char *arguments[] = {"holdfastd", "--config", config, "--check", NULL};
    posix_spawn_file_actions_t actions;
    int pipe_fds[2];
    int status = 0;
    pid_t child;

    if (pipe2(pipe_fds, O_CLOEXEC) != 0)
        return -1;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, pipe_fds[1], STDERR_FILENO);
    /* Its type is of a time before const; it changes nothing. */
    int error = posix_spawnp(&child, arguments[0], &actions, NULL,
                             (char *const *)(uintptr_t)arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    close(pipe_fds[1]);
    FILE *errors = fdopen(pipe_fds[0], "r");
    while (errors != NULL && fgets(said, (int)size, errors) != NULL)
        said[strcspn(said, "\n")] = '\0';
    if (errors != NULL)
        fclose(errors);
    if (error != 0 || waitpid(child, &status, 0) != child)
        return -1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

void hf_doctor_start(struct hf_doctor *d)
{
    char said[1024] = "";

    if (!hf_doctor_wants(d, "config.start"))
        return;
    int code = check_run(d->config_path, said, sizeof said);
    if (code == 0)
        hf_doctor_ok(d, "config.start", "holdfastd accepts the settings");
    else if (code < 0)
        hf_doctor_skip(d, "config.start", "holdfastd was not found in PATH or could not be run");
    else if (strstr(said, strerror(EACCES)) != NULL)
        hf_doctor_skip(
            d, "config.start",
            "this user cannot read the daemon's files; run this command as the user of holdfastd");
    else
        hf_doctor_fail(d, "config.start", "correct the cause in the message", "%s", said);
}
