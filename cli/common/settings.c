#include "cli/common/settings.h"

#include "cli/common/command.h"
#include "cli/common/flink_access.h"
#include "cli/common/installation.h"
#include "backends/tools/doctor_checks.h"
#include "base/memory.h"
#include "base/text.h"
#include "gc/files.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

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

bool hf_cli_is_pipe(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISFIFO(st.st_mode);
}

/* "/holdfast" is appended to the folders that programs share, and not to what --state-dir names. */
enum hf_status hf_cli_state_dir(const struct hf_cli *cli, char *out, struct hf_error *err)
{
    const char *folder = cli->opt.state_dir;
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
    else if (!hf_cli_has_word(cli->command->options, "state-dir"))
        snprintf(out, HF_GC_FILES_PATH_MAX, "/nonexistent"); /* the command keeps no state */
    else
        return hf_error_set(err, HF_INVALID, "$HOME is not set; use --state-dir DIR");
    return HF_OK;
}

/* Whether the user has set up the tools of a cloud or of Hadoop. Otherwise every remote path in HA
 * metadata would cost a request to a metadata service that does not exist. */
static bool environment_has_access(void)
{
    const char *variables =
        "HADOOP_CONF_DIR HADOOP_HOME AWS_PROFILE AWS_ACCESS_KEY_ID AWS_CONFIG_FILE "
        "AWS_SHARED_CREDENTIALS_FILE AWS_WEB_IDENTITY_TOKEN_FILE "
        "AWS_CONTAINER_CREDENTIALS_FULL_URI "
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI GOOGLE_APPLICATION_CREDENTIALS "
        "STORAGE_EMULATOR_HOST "
        "AZURE_STORAGE_CONNECTION_STRING AZURE_STORAGE_KEY AZURE_CLIENT_ID OSS_ENDPOINT";
    const char *files =
        ".aws/config .aws/credentials .config/gcloud/application_default_credentials.json";
    char path[HF_GC_FILES_PATH_MAX];
    char name[64];

    while (hf_cli_next_word(&variables, name, sizeof name)) {
        if (hf_text_or(getenv(name), NULL) != NULL)
            return true;
    }
    while (getenv("HOME") != NULL && hf_cli_next_word(&files, name, sizeof name)) {
        snprintf(path, sizeof path, "%s/%s", getenv("HOME"), name);
        if (access(path, R_OK) == 0)
            return true;
    }
    return false;
}

static bool has_flink_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return hf_cli_has_word("flink-conf.yaml config.yaml", slash != NULL ? slash + 1 : path);
}

/* Only what a verb needs is looked at later (keys of a bucket, say), but the
 * whole file has to be valid: a misspelt name would else leave the default in
 * use. */
enum hf_status hf_cli_config(const struct hf_cli *cli, struct hf_config **out_config,
                             struct hf_error *err)
{
    const char *file = hf_installation_access(cli)->config;
    const json_t *flink_access;

    *out_config = NULL;
    if (hf_installation_flink_access(cli, &flink_access, err) != HF_OK)
        return err->status;
    if (file == NULL && flink_access == NULL &&
        (cli->command->needs_named_access || !environment_has_access()))
        return HF_OK;
    struct hf_config *config = hf_calloc(1, sizeof *config);
    if (config == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    hf_config_init(config);
    enum hf_status status = file != NULL ? hf_config_load(config, file, err) : HF_OK;
    if (status == HF_INVALID && file != NULL && has_flink_name(file))
        hf_error_wrap(err, status,
                      "--config takes Holdfast's settings; for Flink's, use --flink-conf");
    if (status == HF_OK && flink_access != NULL)
        status = hf_flink_access_apply(flink_access, config, err);
    if (status == HF_OK)
        *out_config = config;
    else
        hf_free(config);
    return status;
}

enum hf_status hf_cli_store_settings(const struct hf_cli *cli, const char *file, const char *store,
                                     const char *options, struct hf_config **out_config,
                                     struct hf_error *err)
{
    struct hf_config *config = hf_calloc(1, sizeof *config);
    enum hf_status status = HF_OK;

    *out_config = config;
    if (config == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    hf_config_init(config);
    if (file == NULL && store == NULL)
        return hf_error_set(err, HF_INVALID, "specify the store with %s", options);
    if (file != NULL)
        status = hf_config_load(config, file, err);
    else if (cli->flink_access != NULL)
        status = hf_flink_access_apply(cli->flink_access, config, err);
    if (status == HF_OK && store != NULL)
        status = hf_config_set(config, "store", store, err);
    return status;
}

void hf_cli_tell_owner(const struct hf_config *to)
{
    const char *folder = hf_trial_folder(to);
    struct stat st;

    if (geteuid() == 0 && folder != NULL && stat(folder, &st) == 0 && st.st_uid == 0)
        hf_cli_print(stderr,
                     "%s belongs to root. If the daemon runs as another user, change the owner: "
                     "chown -R holdfast: %s\n",
                     folder, folder);
}
