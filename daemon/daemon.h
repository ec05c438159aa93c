/* daemon/daemon.h: one holdfastd: store, election, sessions and RPC put together on one loop.
 */
#ifndef HF_DAEMON_DAEMON_H
#define HF_DAEMON_DAEMON_H

#include "base/config.h"

/* Runs until SIGTERM or SIGINT (exit code 0), or until something makes the daemon stop: a
 * start that fails, a damaged store, a folder that cannot be flushed. Returns the exit code,
 * which is that of the status (hf_status_exit); the error is in the log by then. config is
 * borrowed and must have passed hf_config_check. reload is called at each SIGHUP, on the loop, so
 * it holds up all requests while it runs. settings_files ends with NULL.
 *
 * Takes over the signals of the process, and ignores SIGPIPE, SIGUSR1 and SIGUSR2 from then on. */
int hf_daemon_run(const struct hf_config *config, const char *const *settings_files,
                  void (*reload)(void));

/* For hf_task_process_main. The list ends with NULL. */
extern const struct hf_task_kind *const hf_daemon_task_kinds[];

#endif
