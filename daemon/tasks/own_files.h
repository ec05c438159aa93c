/* daemon/tasks/own_files.h: the files that no cluster may reach through the daemon, even without
 * `folder` rules. docs/operations/security.md lists them. */
#ifndef HF_DAEMON_TASKS_OWN_FILES_H
#define HF_DAEMON_TASKS_OWN_FILES_H

#include "base/config.h"

#include <stdbool.h>

/* Both call hf_confinement_protect. False: no memory. */
HF_MUST_USE bool hf_own_files_protect(const struct hf_config *config, bool with_state_dirs);
/* The path may be relative, or "". */
HF_MUST_USE bool hf_own_file_protect(const char *path);

#endif
