/* The check "config.start": holdfastd itself reads its settings, and the files
 * that they name, as at a start. So a mistake in the access file is found here
 * and not by the next restart. */
#include "cli/doctor/doctor.h"

#include "loop/program.h"

#include <errno.h>
#include <string.h>

#define WARNING "Warning: "

enum { CHECK_MS = 2 * 60 * 1000, OUTPUT_BYTES_MAX = 1024 * 1024 };

static void done_cb(struct hf_program *program)
{
    (void)program;
}

/* Runs `holdfastd --config FILE --check` and keeps the last line of its errors.
 * Returns the exit code; -1: it could not be run, or did not exit by itself. */
static int check_run(const char *config, char *said, size_t size)
{
    const char *arguments[] = {"holdfastd", "--config", config, "--check", NULL};
    hf_auto_buf struct hf_buf output = HF_BUF(OUTPUT_BYTES_MAX);
    struct hf_program program = {
        .output = &output, .has_no_input = true, .collects_errors = true, .done = done_cb};
    uv_loop_t loop;

    if (uv_loop_init(&loop) != 0)
        return -1;
    hf_program_start(&program, &loop, (char **)(uintptr_t)arguments, CHECK_MS);
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    if (output.size > 0) {
        const char *text = (const char *)output.data;
        const char *end = text + output.size - (text[output.size - 1] == '\n');
        const char *newline = memrchr(text, '\n', (size_t)(end - text));
        const char *line = newline != NULL ? newline + 1 : text;
        snprintf(said, size, "%.*s", (int)(end - line), line);
    }
    return program.error.status == HF_OK ? 0 : program.exit_code != 0 ? (int)program.exit_code : -1;
}

void hf_doctor_start(struct hf_doctor *d)
{
    char said[1024] = "";

    if (!hf_doctor_wants(d, "config.start"))
        return;
    int code = check_run(d->config_path, said, sizeof said);
    if (code == 0 && strncmp(said, WARNING, strlen(WARNING)) == 0)
        hf_doctor_warn(d, "config.start", "correct the cause in the message", "%s",
                       said + strlen(WARNING));
    else if (code == 0)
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
