#include "daemon/common/state_dir.h"

#include "base/log.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>

/* "": it has not been created. */
static char temporary[HF_CONFIG_TEXT_MAX];

static void name_write(const char *suffix, char out[HF_CONFIG_TEXT_MAX])
{
    const char *base = getenv("TMPDIR");

    snprintf(out, HF_CONFIG_TEXT_MAX, "%.900s/holdfastd-state-%s",
             base != NULL && base[0] == '/' ? base : "/tmp", suffix);
}

void hf_state_dir_pattern(char out[HF_CONFIG_TEXT_MAX])
{
    name_write("*", out);
}

const char *hf_state_dir(const char *configured)
{
    if (configured[0] != '\0')
        return configured;
    if (temporary[0] == '\0') {
        name_write("XXXXXX", temporary);
        if (mkdtemp(temporary) == NULL)
            temporary[0] = '\0';
    }
    return temporary;
}

/* Goes on after a failure, to remove as much as possible. */
static int remove_cb(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    if (remove(path) != 0)
        hf_log_debug("state_dir.left", "path=%s", path);
    return 0;
}

/* FTW_PHYS: a symbolic link is removed, what it points to stays. */
void hf_state_dir_remove(void)
{
    if (temporary[0] != '\0')
        nftw(temporary, remove_cb, 8, FTW_DEPTH | FTW_PHYS);
    temporary[0] = '\0';
}
