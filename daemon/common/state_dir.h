/* daemon/common/state_dir.h: a folder in which a part of the daemon keeps plans, archives and what
 * it has seen: the folder that a setting names (gc.state-dir, orphans.state-dir), or else a
 * temporary one that is removed when the daemon stops.
 */
#ifndef HF_DAEMON_COMMON_STATE_DIR_H
#define HF_DAEMON_COMMON_STATE_DIR_H

#include "base/config.h"

/* Zeroed: not made yet. `path` is valid after hf_state_dir_make has returned true. */
struct hf_state_dir {
    char path[HF_CONFIG_TEXT_MAX];
    bool is_temporary;
};

/* configured: path from the setting, taken as it is; "" for a temporary folder,
 * $TMPDIR/holdfastd-<name>-XXXXXX. False: the folder cannot be made. Calling this again is
 * cheap and changes nothing. A configured folder is neither made nor looked at here: whoever
 * writes into it first does that, and reports what is wrong with it. */
HF_MUST_USE bool hf_state_dir_make(struct hf_state_dir *dir, const char *configured,
                                   const char *name);

/* Removes a temporary folder with all files in it. A configured one stays. */
void hf_state_dir_close(struct hf_state_dir *dir);

#endif
