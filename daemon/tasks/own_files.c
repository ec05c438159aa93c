#include "daemon/tasks/own_files.h"

#include "base/config_mirror.h"
#include "base/memory.h"
#include "base/uri.h"
#include "daemon/common/state_dir.h"
#include "gc/files.h"
#include "maintenance/storage/confinement.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const system_paths[] = {
    "/etc", "/proc", "/sys", "/dev/fd", "/run/secrets", "/var/run/secrets", "/run/credentials"};
/* Below the home directory, which may also contain checkpoints. */
static const char *const home_paths[] = {".aws",  ".aliyun", ".alibabacloud", ".azure",
                                         ".kube", ".ssh",    ".config"};
/* Below the store's directory, which may also contain checkpoints (storage-format.md). */
static const char *const store_paths[] = {"meta", "log", "snap", "payload"};

static bool below_protect(const char *directory, const char *name)
{
    char path[HF_GC_FILES_PATH_MAX];

    snprintf(path, sizeof path, "%.*s/%s", (int)hf_path_size(directory, 0), directory, name);
    return hf_confinement_protect(path);
}

bool hf_own_file_protect(const char *path)
{
    char here[HF_GC_FILES_PATH_MAX / 2];

    if (path[0] == '\0' || path[0] == '/')
        return path[0] == '\0' || hf_confinement_protect(path);
    return getcwd(here, sizeof here) == NULL || below_protect(here, path);
}

static bool settings_protect(const struct hf_config *config)
{
    const char *const others[] = {config->mirror_target_config, config->orphans_kubeconfig};
    struct hf_config_file file;
    bool is_good = true;

    for (size_t cursor = 0; hf_config_next_file(config, &cursor, &file);)
        is_good = is_good && hf_own_file_protect(file.path);
    for (size_t i = 0; i < HF_COUNT_OF(others); i++)
        is_good = is_good && hf_own_file_protect(others[i]);
    return is_good;
}

static bool store_protect(const char *store)
{
    const bool is_local = hf_uri_local_path(store) != NULL;
    bool is_good = !is_local || below_protect(store, "tmp");

    for (size_t i = 0; (is_local || hf_uri_is_remote(store)) && i < HF_COUNT_OF(store_paths); i++)
        is_good = is_good && below_protect(store, store_paths[i]);
    return is_good;
}

/* The cloud SDKs, Kubernetes, Kerberos and Hadoop name their credentials in variables. */
static bool environment_protect(void)
{
    bool is_good = true;
    struct stat st;

    for (char **variable = environ; *variable != NULL; variable++) {
        const char *value = strchr(*variable, '=');
        const char *path = value != NULL ? hf_uri_local_path(value + 1) : NULL;
        if (path != NULL && stat(path, &st) == 0 && S_ISREG(st.st_mode))
            is_good = is_good && hf_confinement_protect(path);
    }
    return is_good;
}

static bool state_dirs_protect(const struct hf_config *config)
{
    char pattern[HF_CONFIG_TEXT_MAX];
    bool is_good =
        hf_own_file_protect(config->gc_state_dir) && hf_own_file_protect(config->orphans_state_dir);
    glob_t found;

    hf_state_dir_pattern(pattern);
    if (glob(pattern, GLOB_NOSORT, NULL, &found) != 0)
        return is_good;
    for (size_t i = 0; i < found.gl_pathc; i++)
        is_good = is_good && hf_confinement_protect(found.gl_pathv[i]);
    globfree(&found);
    return is_good;
}

bool hf_own_files_protect(const struct hf_config *config, bool with_state_dirs)
{
    hf_auto_free struct hf_config *target = NULL;
    const char *home = getenv("HOME");
    char tickets[32];

    snprintf(tickets, sizeof tickets, "/tmp/krb5cc_%u", (unsigned)getuid());
    bool is_good = settings_protect(config) && environment_protect() &&
                   hf_confinement_protect(tickets) &&
                   (!with_state_dirs || state_dirs_protect(config));
    for (size_t i = 0; i < HF_COUNT_OF(system_paths); i++)
        is_good = is_good && hf_confinement_protect(system_paths[i]);
    for (size_t i = 0; home != NULL && home[0] == '/' && i < HF_COUNT_OF(home_paths); i++)
        is_good = is_good && below_protect(home, home_paths[i]);
    is_good = is_good && store_protect(config->store);
    if (hf_config_mirror_target(config, &target, NULL) == HF_OK && target != NULL)
        is_good = is_good && settings_protect(target);
    return is_good;
}
