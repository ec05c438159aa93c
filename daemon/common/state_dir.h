/* daemon/common/state_dir.h: the daemon's state directories, which hold its locks, audit logs, copies of
 * plans, archives and scan history. A feature whose setting is empty uses the one temporary directory
 * of the process, so sweeps and retention runs take the same locks. For the event loop's thread. */
#ifndef HF_DAEMON_COMMON_STATE_DIR_H
#define HF_DAEMON_COMMON_STATE_DIR_H

#include "base/config.h"

/* `configured` is the value of gc.state-dir or orphans.state-dir. It is not checked here: the code that
 * first writes to the directory creates it. Returns a borrowed path, or "" if the temporary directory
 * cannot be created. */
const char *hf_state_dir(const char *configured);
/* Removes the temporary directory with its content, once all tasks have ended. */
void hf_state_dir_remove(void);

/* Writes a pattern for glob() that matches the temporary directories of all daemons. */
void hf_state_dir_pattern(char out[HF_CONFIG_TEXT_MAX]);

#endif
