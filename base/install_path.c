#include "base/install_path.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

bool hf_install_path(const char *relative, char out[PATH_MAX])
{
    const char *executable = (const char *)getauxval(AT_EXECFN);
    char prefix[PATH_MAX];

    if (executable == NULL || realpath(executable, prefix) == NULL)
        return false;
    for (int level = 0; level < 2; level++) {
        char *slash = strrchr(prefix, '/');
        if (slash == NULL)
            return false;
        *slash = '\0';
    }
    return snprintf(out, PATH_MAX, "%s/%s", prefix, relative) < PATH_MAX && access(out, F_OK) == 0;
}

const char *hf_manual_index(const char *package, char buffer[PATH_MAX])
{
    char relative[64];

    snprintf(relative, sizeof relative, "share/doc/%s/docs/README.md", package);
    return hf_install_path(relative, buffer)
               ? buffer
               : "docs/README.md in the source tree (no copy is installed with this program)";
}
