#include "cli/common/settings.h"

#include "backends/tools/doctor_checks.h"
#include "base/memory.h"
#include "base/quantity.h"
#include "gc/files.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum hf_status hf_cli_time(const struct hf_cli *cli, const char *option, const char *examples,
                           uint64_t *out_ms, struct hf_error *err)
{
    const char *text = hf_cli_option(cli, option);

    if (text == NULL || hf_time_parse(text, 0, out_ms))
        return HF_OK;
    return hf_error_set(err, HF_INVALID, "--%s '%s' is not a time like %s", option, text, examples);
}

bool hf_cli_count(const char *text, uint64_t *out)
{
    return text[strspn(text, "0123456789")] == '\0' && hf_count_parse(text, out);
}

bool hf_cli_absolute(const char *path, char *out, size_t size)
{
    char here[HF_GC_FILES_PATH_MAX] = "";

    if (path[0] != '/' && getcwd(here, sizeof here) == NULL)
        return false;
    while (path[0] == '.' && path[1] == '/')
        path += 2;
    int n = snprintf(out, size, "%s%s%s", here, path[0] == '/' ? "" : "/", path);
    return n >= 0 && (size_t)n < size;
}

/* "/holdfast" is appended to the folders that programs share, and not to what --state-dir names. */
enum hf_status hf_cli_state_dir(const struct hf_cli *cli, char *out, struct hf_error *err)
{
    const char *folder = hf_cli_option(cli, "state-dir");
    const char *base = getenv("XDG_STATE_HOME");

    if (folder != NULL)
        return hf_cli_absolute(folder, out, HF_GC_FILES_PATH_MAX)
                   ? HF_OK
                   : hf_error_set(err, HF_INVALID, "--state-dir %.200s: the path is too long",
                                  folder);
    if (base != NULL)
        snprintf(out, HF_GC_FILES_PATH_MAX, "%s/holdfast", base);
    else if (getenv("HOME") != NULL)
        snprintf(out, HF_GC_FILES_PATH_MAX, "%s/.local/state/holdfast", getenv("HOME"));
    else
        return hf_error_set(err, HF_INVALID, "$HOME is not set: say --state-dir DIR");
    return HF_OK;
}

/* Only what a verb needs is looked at later (keys of a bucket, say), but the
 * whole file has to be valid: a misspelt name would else leave the default in
 * use. */
enum hf_status hf_cli_config(const struct hf_cli *cli, struct hf_config **out_config,
                             struct hf_error *err)
{
    const char *file = hf_cli_option(cli, "config");

    *out_config = NULL;
    if (file == NULL)
        return HF_OK;
    struct hf_config *config = hf_calloc(1, sizeof *config);
    if (config == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    hf_config_init(config);
    enum hf_status status = hf_config_load(config, file, err);
    if (status == HF_OK)
        *out_config = config;
    else
        hf_free(config);
    return status;
}

enum hf_status hf_cli_store_settings(const struct hf_cli *cli, const char *file_option,
                                     const char *store_option, struct hf_config **out_config,
                                     struct hf_error *err)
{
    const char *file = hf_cli_option(cli, file_option);
    const char *store = hf_cli_option(cli, store_option);
    struct hf_config *config = hf_calloc(1, sizeof *config);
    enum hf_status status = HF_OK;

    *out_config = config;
    if (config == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    hf_config_init(config);
    if (file == NULL && store == NULL)
        return hf_error_set(err, HF_INVALID, "say --%s FILE or --%s URL", file_option,
                            store_option);
    if (file != NULL)
        status = hf_config_load(config, file, err);
    if (status == HF_OK && store != NULL)
        status = hf_config_set(config, "store", store, err);
    return status;
}

void hf_cli_tell_owner(const struct hf_config *to)
{
    const char *folder = hf_trial_folder(to);
    struct stat st;

    if (geteuid() == 0 && folder != NULL && stat(folder, &st) == 0 && st.st_uid == 0)
        hf_cli_print(
            stderr,
            "%s belongs to root. If the daemon has a user of its own: chown -R holdfast: %s\n",
            folder, folder);
}
