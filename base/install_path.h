/* base/install_path.h: files that are installed with the running program. They are located relative
 * to the executable, so one binary works in a package, a prefix, the image and the CLI archive. */
#ifndef HF_BASE_INSTALL_PATH_H
#define HF_BASE_INSTALL_PATH_H

#include <limits.h>
#include <stdbool.h>

/* Writes PREFIX/relative, where PREFIX is the parent of the executable's directory. Returns false
 * if that file does not exist. Does not need /proc. Call it before any chdir(2). */
bool hf_install_path(const char *relative, char out[PATH_MAX]);

/* The last paragraph of --help: a format for the result of hf_manual_index. */
#define HF_MANUAL_NOTE \
    "Messages refer to pages of the manual as docs/PAGE.md. The manual's index is\n  %s\n"

/* The location of docs/README.md, for display. `package` is the directory below share/doc. */
const char *hf_manual_index(const char *package, char buffer[PATH_MAX]);

#endif
