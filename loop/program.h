/* loop/program.h: runs a program without a shell and collects its output, on the loop. By default, the
 * program inherits the environment and standard error, and standard input if that is a terminal. */
#ifndef HF_LOOP_PROGRAM_H
#define HF_LOOP_PROGRAM_H

#include "base/bytes.h"
#include "base/error.h"

#include <uv.h>

/* Stays in the caller's memory until `done` has been entered, and can then be used again. */
struct hf_program {
    /* Set by the caller. */
    struct hf_buf *output;
    char **environment; /* NULL: that of this process */
    bool has_no_input;
    /* `output` receives standard error, and standard output is discarded. */
    bool collects_errors;
    /* Runs once, never within hf_program_start. error.status is HF_OK after exit code 0. */
    void (*done)(struct hf_program *program);

    struct hf_error error;
    bool has_started;
    int64_t exit_code; /* 0 if it did not exit by itself */
    bool is_running;   /* from hf_program_start until `done` */

    /* private */
    uv_process_t process;
    uv_pipe_t pipe;
    uv_timer_t timer;
    unsigned closing;
    bool has_exited;
    bool is_at_end;
    char piece[1024];
};

/* arguments[0] is searched in PATH. The program is killed after limit_ms. */
void hf_program_start(struct hf_program *program, uv_loop_t *loop, char **arguments,
                      uint64_t limit_ms);
/* Kills a running program; `done` still follows. */
void hf_program_cancel(struct hf_program *program);

#endif
