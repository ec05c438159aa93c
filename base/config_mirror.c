#include "base/config_mirror.h"

#include "base/memory.h"
#include "base/uri.h"

#include <string.h>

enum { KEEP_DEFAULT = 3 };

enum hf_status hf_config_mirror_check(const struct hf_config *config, struct hf_error *err)
{
    const char *target = config->mirror_target;

    if (target[0] == '\0')
        return config->mirror_target_config[0] != '\0' ||
                       strcmp(config->mirror_clusters, "*") != 0 || config->mirror_keep_every > 0 ||
                       config->mirror_keep_for > 0 || config->mirror_bandwidth > 0 ||
                       config->mirror_keep != KEEP_DEFAULT
                   ? hf_error_set(err, HF_INVALID, "the mirror.* settings need mirror.target")
                   : HF_OK;
    if ((!hf_uri_is_remote(target) && hf_uri_local_path(target) == NULL) ||
        hf_uri_has_dot_segment(target))
        return hf_error_set(err, HF_INVALID,
                            "mirror.target must be a URI or an absolute path without . or ..");
    if ((config->mirror_keep_every == 0) != (config->mirror_keep_for == 0) ||
        config->mirror_keep_for < config->mirror_keep_every)
        return hf_error_set(err, HF_INVALID,
                            "mirror.keep-every and mirror.keep-for must be set together, and "
                            "mirror.keep-for must not be the shorter one");
    return HF_OK;
}

enum hf_status hf_config_mirror_target(const struct hf_config *config, struct hf_config **out,
                                       struct hf_error *err)
{
    *out = NULL;
    if (config->mirror_target_config[0] == '\0')
        return HF_OK;
    *out = hf_calloc(1, sizeof **out);
    if (*out == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    hf_config_init(*out);
    enum hf_status status = hf_config_load(*out, config->mirror_target_config, err);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "mirror.target-config");
}
