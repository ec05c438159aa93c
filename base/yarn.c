#include "base/yarn.h"

#include <stdio.h>
#include <string.h>

static const char *const state_names[] = {"unknown",  "not checked", "active",
                                          "finished", "failed",      "killed"};

bool hf_yarn_is_cluster(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    int end = 0;

    (void)sscanf(name, "application_%*20[0-9]_%*20[0-9]%n", &end);
    return end > 0 && name[end] == '\0';
}

const char *hf_yarn_state_name(enum hf_yarn_state state)
{
    return state_names[state];
}

enum hf_yarn_state hf_yarn_state_parse(const char *name)
{
    enum hf_yarn_state state = HF_YARN_KILLED;

    while (state > HF_YARN_UNKNOWN && strcmp(state_names[state], name) != 0)
        state--;
    return state;
}

bool hf_yarn_was_reused(const struct hf_yarn_application *ended, uint64_t elected_ms,
                        uint64_t changed_ms)
{
    return elected_ms != 0 ? elected_ms > ended->ended_ms
                           : changed_ms > ended->ended_ms + HF_YARN_LAST_WRITE_MS;
}
