/* The groups "config.", "secrets." and "limits.": what can be told of holdfastd
 * from its settings and this machine alone. Nothing is written, and no server
 * is asked but for the election's start. */
#include "cli/doctor/doctor.h"

#include "backends/registry.h"
#include "backends/tools/doctor_checks.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

/* Files that the daemon needs beside its connections: the same number as in
 * daemon/limits.c. */
enum { FILES_BESIDE = 256 };

/* The time allowed for a JobManager to open a new connection. */
enum { RECONNECT_MS = 2000 };

/* ---------------------------------------------------------------------------- settings */

/* Opens the election and never stands for it. */
static void check_election(struct hf_doctor *d)
{
    struct hf_error err;

    if (hf_trial_election(d->config, &err) != HF_OK)
        hf_doctor_fail(d, "config.election", "correct the setting named in the error", "%s",
                       err.text);
    else
        hf_doctor_ok(d, "config.election", "%s", d->config->election);
}

/* An address that other machines reach needs TLS and an access file.
 * security.allow-unprotected lets the daemon start without, and makes this a
 * warning. */
static void check_exposure(struct hf_doctor *d)
{
    const struct hf_config *c = d->config;
    const char *missing = hf_config_unprotected(c);

    if (missing == NULL)
        hf_doctor_ok(d, "config.exposure", "%s", c->listen);
    else
        hf_doctor_find(d, "config.exposure", c->allow_unprotected ? HF_DOCTOR_WARN : HF_DOCTOR_FAIL,
                       "set listen.tls.certificate-file, listen.tls.key-file and "
                       "security.access-file (docs/operations/security.md)",
                       "%s is not a loopback address, and %s", c->listen, missing);
}

/* A store in memory, or in a folder that is emptied at the next start, breaks
 * the promise that an acknowledged checkpoint is durable. */
static void check_store(struct hf_doctor *d)
{
    const char *store = d->config->store;
    const struct hf_backend *backend = hf_registry_find(store);
    const char *path = hf_trial_folder(d->config);
    static const char *const gone[] = {"/tmp/", "/var/tmp/", "/dev/shm/", "/run/"};

    if (backend != NULL && backend->kind == HF_BACKEND_MEMORY) {
        hf_doctor_fail(d, "config.store", "store: file:///var/lib/holdfast",
                       "%s loses all data when the daemon stops", store);
        return;
    }
    for (size_t i = 0; path != NULL && i < HF_COUNT_OF(gone); i++) {
        if (strncmp(path, gone[i], strlen(gone[i])) == 0) {
            hf_doctor_warn(d, "config.store", "store: file:///var/lib/holdfast",
                           "%s is in a temporary directory, which can be emptied at any time",
                           path);
            return;
        }
    }
    hf_doctor_ok(d, "config.store", "%s", store);
}

/* An API server calls webhooks by https only. With failurePolicy: Ignore, as
 * docs/concepts/orphans.md recommends, one that it cannot reach checks nothing, and no
 * message says so. */
static void check_webhook(struct hf_doctor *d)
{
    const struct hf_config *c = d->config;

    if (strcmp(c->admission_policy, "off") != 0 && c->tls_certificate[0] == '\0')
        hf_doctor_fail(d, "config.webhook",
                       "set listen.tls.certificate-file and listen.tls.key-file",
                       "admission.policy is %s, but TLS is not enabled", c->admission_policy);
    else
        hf_doctor_ok(d, "config.webhook", "admission.policy is %s", c->admission_policy);
}

/* When the leading replica falls silent, the next one leads after the
 * election's lease. Sessions of JobManagers must last longer, or all of them
 * end in the meantime and their jobs restart. */
static void check_sessions(struct hf_doctor *d)
{
    const struct hf_config *c = d->config;
    const char *lease_key;
    uint64_t lease = hf_doctor_lease_ms(c, &lease_key);

    if (lease >= c->session_ttl_max)
        hf_doctor_fail(d, "config.sessions", "session.ttl-max: at least twice the election's lease",
                       "sessions are limited to %" PRIu64
                       " ms, but replacing an unresponsive leader takes %" PRIu64 " ms",
                       c->session_ttl_max, lease);
    else if (c->session_heartbeat > c->session_ttl_min)
        hf_doctor_warn(d, "config.sessions", "session.heartbeat: at most session.ttl-min",
                       "the heartbeat interval is %" PRIu64
                       " ms, but a session timeout can be as short as %" PRIu64 " ms",
                       c->session_heartbeat, c->session_ttl_min);
    else
        hf_doctor_ok(d, "config.sessions", "session timeouts from %" PRIu64 " to %" PRIu64 " ms",
                     c->session_ttl_min, c->session_ttl_max);
}

/* The plugin notices a dead event stream after three missed heartbeats, and then needs time to
 * connect again. */
static void check_close_grace(struct hf_doctor *d)
{
    uint64_t grace = d->config->session_close_grace;
    uint64_t needed = 3 * d->config->session_heartbeat + RECONNECT_MS;
    char change[96];

    snprintf(change, sizeof change, "session.close-grace: %" PRIu64 "ms or more", needed);
    if (grace == 0)
        hf_doctor_ok(d, "config.close-grace", "0: closing a connection never ends a session");
    else if (grace < needed)
        hf_doctor_warn(d, "config.close-grace", change,
                       "session.close-grace is %" PRIu64
                       " ms, but a live JobManager may need %" PRIu64
                       " ms to reconnect (3 x session.heartbeat + 2 s)",
                       grace, needed);
    else
        hf_doctor_ok(d, "config.close-grace", "%" PRIu64 " ms", grace);
}

/* Where Flink's clusters are in holdfastd's own tree is said twice: to let them in, and to look
 * after them. False: the two differ, so one of them is ignored without a word. door.path.root
 * counts with door.credentials alone, and nobody sets it for nothing. */
static bool roots_agree(const struct hf_config *c)
{
    const char *door = c->door_path_root;
    const char *orphans = c->orphans_zookeeper_root;
    size_t size = hf_path_size(door, 0);
    char own[HF_CONFIG_TEXT_MAX];

    hf_config_own_door(c, own, sizeof own);
    return c->door_listen[0] == '\0' || c->door_upstream[0] != '\0' ||
           (c->orphans_zookeeper[0] != '\0' && strcmp(c->orphans_zookeeper, own) != 0) ||
           (!c->door_credentials && strcmp(door, "/flink") == 0) ||
           (size == hf_path_size(orphans, 0) && memcmp(door, orphans, size) == 0);
}

void hf_doctor_config(struct hf_doctor *d)
{
    struct hf_error err;

    if (d->config->from_files == 0)
        hf_doctor_warn(d, "config.file", "restore the settings if the file was emptied by mistake",
                       "%s contains no settings, so the defaults apply", d->config_path);
    else
        hf_doctor_ok(d, "config.file", "%s", d->config_path);
    if (hf_config_check(d->config, &err) != HF_OK)
        hf_doctor_fail(d, "config.relations", "correct one of the settings named in the error",
                       "%s", err.text);
    else if (!roots_agree(d->config))
        hf_doctor_warn(d, "config.relations",
                       "set both to high-availability.zookeeper.path.root of the Flink clusters",
                       "door.path.root is %s, but orphans.zookeeper.path.root is %s",
                       d->config->door_path_root, d->config->orphans_zookeeper_root);
    else
        hf_doctor_ok(d, "config.relations", "no conflicting settings");
    hf_doctor_start(d);
    check_election(d);
    check_exposure(d);
    check_store(d);
    check_webhook(d);
    check_sessions(d);
    check_close_grace(d);
}

/* ----------------------------------------------------------------- files with secrets */

/* A file that this user may not read is skipped, not failed: the daemon's user
 * may. The mode is checked in any case: for secrets the group may read, and
 * others nothing. */
static void check_file(struct hf_doctor *d, const struct hf_config_file *file)
{
    bool is_secret = file->kind == HF_CONFIG_SECRET_FILE;
    char change[HF_DOCTOR_TEXT_MAX];
    struct stat st;

    errno = 0;
    if (stat(file->path, &st) != 0 || !S_ISREG(st.st_mode)) {
        hf_doctor_fail(d, "secrets.readable", file->key, "%s: %s: %s", file->key, file->path,
                       errno != 0 ? strerror(errno) : "not a regular file");
        return;
    }
    if (access(file->path, R_OK) == 0)
        hf_doctor_ok(d, "secrets.readable", "%s: %s", file->key, file->path);
    else
        hf_doctor_not_asked(
            d, "secrets.readable",
            "%s: %s: not readable by this user; run this command as the user of holdfastd",
            file->key, file->path);
    snprintf(change, sizeof change, "chmod %s %s", is_secret ? "o-rwx,g-w" : "go-w", file->path);
    mode_t wrong = st.st_mode & (is_secret ? 027u : 022u);
    hf_doctor_find(d, "secrets.mode", wrong != 0 ? HF_DOCTOR_FAIL : HF_DOCTOR_OK, change,
                   "%s: %s has mode %03o", file->key, file->path, (unsigned)st.st_mode & 0777u);
}

/* The settings file itself is secret only if it contains a secret. */
void hf_doctor_secrets(struct hf_doctor *d)
{
    const struct hf_cli_access *own = &d->cli->access;
    const struct hf_config_file options[] = {
        {"--config", hf_config_has_secret(d->config) ? d->config_path : "", HF_CONFIG_SECRET_FILE},
        {"--token-file", own->token_file, HF_CONFIG_SECRET_FILE},
        {"--key-file", own->key_file, HF_CONFIG_SECRET_FILE},
    };
    struct hf_config_file file;

    for (size_t cursor = 0; hf_config_next_file(d->config, &cursor, &file);)
        check_file(d, &file);
    for (size_t i = 0; i < HF_COUNT_OF(options); i++) {
        if (options[i].path != NULL && options[i].path[0] != '\0')
            check_file(d, &options[i]);
    }
    hf_doctor_omit_all(d, "secrets.", "the settings reference no files");
}

/* ---------------------------------------------------------------------------- limits */

/* Reads the line "Max open files   SOFT   HARD   files" of /proc/PID/limits
 * (proc(5)). The hard limit counts, as the daemon raises its soft one. False:
 * there is no such process. */
static bool limits_of(const char *pid, uint64_t *out_hard)
{
    char path[64];
    char line[256];
    char hard[32] = "";

    if (pid[0] == '\0' || strspn(pid, "0123456789") != strlen(pid))
        return false;
    snprintf(path, sizeof path, "/proc/%.20s/limits", pid);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    while (hard[0] == '\0' && fgets(line, sizeof line, file) != NULL)
        sscanf(line, "Max open files %*s %31s", hard);
    fclose(file);
    *out_hard = strcmp(hard, "unlimited") == 0 ? UINT64_MAX : strtoull(hard, NULL, 10);
    return hard[0] != '\0';
}

/* Without --pid the limit of this shell is looked at. It need not be that of the daemon, whose unit
 * sets one: so a low one proves nothing. */
void hf_doctor_limits(struct hf_doctor *d)
{
    const char *pid = d->cli->opt.pid;
    /* Without a setting, the daemon adapts to its limit. Enough for 1,000 clusters is advised. */
    uint64_t connections = d->config->connections_max > 0 ? d->config->connections_max : 10000;
    uint64_t want = connections + FILES_BESIDE;
    const char *whose = pid != NULL ? "the process" : "this shell (use --pid to check a daemon)";
    struct rlimit limit;
    uint64_t hard = 0;
    char change[128];

    if (pid != NULL ? !limits_of(pid, &hard) : getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        hf_doctor_fail(d, "limits.files", "--pid", "no process with ID %s exists on this host",
                       pid != NULL ? pid : "");
        return;
    }
    if (pid == NULL)
        hard = limit.rlim_max == RLIM_INFINITY ? UINT64_MAX : (uint64_t)limit.rlim_max;
    snprintf(change, sizeof change,
             "set LimitNOFILE=%" PRIu64 " in the systemd unit, or lower limit.connections", want);
    if (hard < want)
        hf_doctor_find(
            d, "limits.files", pid != NULL ? HF_DOCTOR_FAIL : HF_DOCTOR_SKIPPED, change,
            "%s can open %" PRIu64
            " files, but limit.connections and the daemon's other files require %" PRIu64,
            whose, hard, want);
    else
        hf_doctor_find(d, "limits.files", pid != NULL ? HF_DOCTOR_NOTE : HF_DOCTOR_OK, NULL,
                       "%s can open the required number of files (%" PRIu64 ")", whose, want);
}
