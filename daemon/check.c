/* Validation of the settings and the local files that they name, for --check and for a start. */
#include "daemon/check.h"

#include "backends/registry.h"
#include "backends/tools/doctor_checks.h"
#include "daemon/mirror/mirrorer.h"
#include "daemon/monitor/alerts.h"
#include "daemon/monitor/observer.h"
#include "daemon/security.h"
#include "daemon/store_start.h"
#include "daemon/zookeeper_port.h"
#include "loop/listen.h"
#include "maintenance/storage/mounts.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

/* --check also runs outside the pod, where the service account is missing. */
static bool is_for_a_pod(const struct hf_config *config)
{
    return strcmp(config->election, "kubernetes") == 0 && config->kubernetes_kubeconfig[0] == '\0';
}

static enum hf_status port_file_check(const char *path, struct hf_error *err)
{
    char copy[HF_CONFIG_TEXT_MAX + 1];
    struct stat found;

    if (path[0] == '\0')
        return HF_OK;
    snprintf(copy, sizeof copy, "%s", path);
    bool exists = stat(path, &found) == 0;
    if (exists && S_ISDIR(found.st_mode))
        errno = EISDIR;
    else if (access(exists ? path : dirname(copy), W_OK) == 0)
        return HF_OK;
    return hf_error_set(err, HF_INVALID, "listen.port-file: %.200s cannot be written: %s", path,
                        strerror(errno));
}

/* The parts that a start builds after it has opened the store. */
static enum hf_status late_parts_check(const struct hf_config *config, bool with_election,
                                       struct hf_error *err)
{
    enum hf_status status = hf_registry_check(config, err);

    if (status == HF_OK && with_election)
        status = hf_trial_election(config, err);
    if (status == HF_OK)
        status = hf_alerts_check(config, err);
    if (status == HF_OK)
        status = hf_observer_check(config, err);
    if (status == HF_OK)
        status = port_file_check(config->listen_port_file, err);
    return status == HF_OK ? hf_mirrorer_check(config, err) : status;
}

enum hf_status hf_settings_check(const struct hf_config *config, const char **out_warning,
                                 struct hf_error *err)
{
    struct hf_security *security = NULL;
    uv_loop_t loop;

    *out_warning = NULL;
    enum hf_status status = late_parts_check(config, !is_for_a_pod(config), err);
    if (status == HF_OK)
        status = hf_trial_store_settings(config, err);
    if (status == HF_OK)
        status = hf_zookeeper_port_check(config, err);
    if (status != HF_OK)
        return status;
    uv_loop_init(&loop);
    status = hf_security_new(&security, &loop, config, err);
    if (status == HF_OK && hf_access_lacks_folders(hf_security_access(security)))
        *out_warning = HF_SECURITY_NO_FOLDERS;
    hf_security_close(security);
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    hf_security_free(security);
    return status;
}

static enum hf_status port_check(const char *listen_on, struct hf_error *err)
{
    struct sockaddr_storage address = {0};
    struct hf_error ignored;
    int yes = 1;

    /* The listener itself refuses a text that is no address, and names its forms. */
    if (hf_listen_address("listen", listen_on, &address, &ignored) != HF_OK)
        return HF_OK;
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool taken = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
                 bind(fd, (const struct sockaddr *)&address, sizeof address) != 0 &&
                 errno == EADDRINUSE;
    if (fd >= 0)
        close(fd);
    return taken ? hf_error_set(
                       err, HF_UNAVAILABLE,
                       "listen on %s: another program is using this port: stop it, or set `listen`",
                       listen_on)
                 : HF_OK;
}

/* Opening a directory as a store creates it, with a lock and the ballast file. */
static bool is_missing_or_empty(const char *directory)
{
    DIR *dir = opendir(directory);
    int entries = 0;

    if (dir == NULL)
        return errno == ENOENT;
    while (entries <= 2 && readdir(dir) != NULL)
        entries++;
    closedir(dir);
    return entries <= 2; /* "." and ".." */
}

enum hf_status hf_start_check(const struct hf_config *config, struct hf_error *err)
{
    enum hf_status status = late_parts_check(config, true, err);

    if (status != HF_OK)
        return status;
    const char *directory = hf_trial_folder(config);
    if (!config->store_create && directory != NULL && is_missing_or_empty(directory))
        return hf_error_set(err, HF_NOT_FOUND, HF_STORE_MISSING, config->store);
    /* An empty store in the place of the real one would start all applications without state. */
    if (directory != NULL && (status = hf_mount_require(directory, err)) != HF_OK)
        return hf_error_wrap(err, status, "store");
    return port_check(config->listen, err);
}
