/* The group "mirror.": the target according to the settings, and the progress according to the daemon.
 * Only the daemon's errors show what its systemd unit or its own credentials forbid. */
#include "cli/doctor/doctor.h"

#include "backends/tools/doctor_checks.h"
#include "base/config_mirror.h"
#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "cli/common/client.h"
#include "cli/common/output.h"
#include "loop/clock.h"
#include "maintenance/executor/copy_scratch.h"
#include "maintenance/storage/files_by_uri.h"
#include "maintenance/storage/files_folder.h"

#include <errno.h>
#include <ftw.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define WRITABLE                                                                       \
    "let the user of holdfastd write there. Under systemd, also add the directory to " \
    "ReadWritePaths= with `systemctl edit holdfastd`"

enum { GROUPS_MAX = 256, FILES_LOOKED_AT = 100000, DIRECTORIES_OPEN = 16, JOBS_SHOWN = 5 };

/* ---------------------------------------------------------------------------- a directory */

/* Root can write anywhere, so the permissions are judged for the owner of the store, or else for the
 * user of the packages. */
static uid_t daemon_user(const struct hf_doctor *d)
{
    const char *store = hf_trial_folder(d->config);
    struct stat st;

    if (geteuid() != 0)
        return geteuid();
    if (store != NULL && stat(store, &st) == 0)
        return st.st_uid;
    const struct passwd *user = getpwnam("holdfast");
    return user != NULL ? user->pw_uid : 0;
}

static bool is_member(uid_t uid, gid_t gid)
{
    const struct passwd *user = getpwuid(uid);
    gid_t groups[GROUPS_MAX];
    int count = GROUPS_MAX;

    if (user == NULL || getgrouplist(user->pw_name, user->pw_gid, groups, &count) < 0)
        return false;
    while (count > 0 && groups[count - 1] != gid)
        count--;
    return count > 0;
}

static bool has_acl(const char *path, const char *name)
{
    return getxattr(path, name, NULL, 0) > 0;
}

static void check_writable(struct hf_doctor *d, const char *path, const struct stat *st)
{
    const uid_t uid = daemon_user(d);
    const unsigned shift = st->st_uid == uid ? 6 : is_member(uid, st->st_gid) ? 3 : 0;

    if (access(path, W_OK | X_OK) != 0)
        hf_doctor_fail(d, "mirror.target", WRITABLE, "%s: %s", path, strerror(errno));
    else if (uid == geteuid() || (st->st_mode >> shift & 7) == 7)
        hf_doctor_ok(d, "mirror.target", "uid %u can write to %s", (unsigned)uid, path);
    else if (has_acl(path, "system.posix_acl_access"))
        hf_doctor_not_asked(d, "mirror.target", "%s has an ACL; run the check as uid %u", path,
                            (unsigned)uid);
    else
        hf_doctor_fail(d, "mirror.target", WRITABLE,
                       "uid %u cannot write to %s, which has the owner %u and mode %03o",
                       (unsigned)uid, path, (unsigned)st->st_uid, (unsigned)st->st_mode & 0777u);
}

/* nftw has no argument for its callback. */
static struct {
    /* The mirror's directory, and the directory whose readers must be able to read the next file. */
    struct stat top;
    struct stat expected;
    size_t left;
    char path[HF_DOCTOR_TEXT_MAX]; /* the first file that they cannot read */
} walk;

/* An administrator may restrict the directory of a namespace to its team, so the files below each
 * directory are compared with that directory. */
static int on_file(const char *path, const struct stat *st, int type, struct FTW *at)
{
    const bool is_series = strncmp(path + at->base, "mirror-", strlen("mirror-")) == 0;

    if (type == FTW_NS || type == FTW_SL || at->level == 0)
        return FTW_CONTINUE;
    if (at->level == 1) {
        const bool has_own = !is_series && (st->st_mode & (S_IRGRP | S_IROTH)) != 0;
        if (!is_series && (type == FTW_F || strcmp(path + at->base, "lost+found") == 0))
            return FTW_SKIP_SUBTREE;
        walk.expected = has_own ? *st : walk.top;
    }
    const bool is_readable = (st->st_mode & S_IROTH) != 0 ||
                             ((walk.expected.st_mode & S_IROTH) == 0 &&
                              (st->st_mode & S_IRGRP) != 0 && st->st_gid == walk.expected.st_gid);
    if (!is_readable)
        snprintf(walk.path, sizeof walk.path, "%s", path);
    return !is_readable || --walk.left == 0 ? FTW_STOP : FTW_CONTINUE;
}

static void check_readable(struct hf_doctor *d, const char *path, const struct stat *st)
{
    const bool by_all = (st->st_mode & 005) == 005;
    const bool by_group = (st->st_mode & (S_ISGID | 050)) == (S_ISGID | 050);
    char change[HF_DOCTOR_TEXT_MAX];
    char inside[HF_GC_FILES_PATH_MAX];

    if (has_acl(path, "system.posix_acl_default")) {
        hf_doctor_not_asked(d, "mirror.readable", "%s has a default ACL", path);
        return;
    }
    snprintf(change, sizeof change,
             "chmod -R go+rX '%s'; or give the directory to a group of Flink's user, and run "
             "chmod -R g+rX and chmod g+s on its directories",
             path);
    if ((!by_all && !by_group) || (st->st_mode & S_ISVTX) != 0) {
        hf_doctor_warn(
            d, "mirror.readable", change,
            "%s has mode %04o, so its copies are readable only by the daemon's user and group",
            path, (unsigned)st->st_mode & 07777u);
        return;
    }
    walk.top = *st;
    walk.left = FILES_LOOKED_AT;
    walk.path[0] = '\0';
    snprintf(inside, sizeof inside, "%s/", path); /* the target may be a link */
    nftw(inside, on_file, DIRECTORIES_OPEN, FTW_PHYS | FTW_ACTIONRETVAL);
    if (walk.path[0] != '\0')
        hf_doctor_warn(d, "mirror.readable", change,
                       "%s is not readable by the users who can read the mirror's directory",
                       walk.path);
    else if (by_all)
        hf_doctor_ok(d, "mirror.readable", "all users can read %s", path);
    else
        hf_doctor_ok(d, "mirror.readable", "group %u can read %s", (unsigned)st->st_gid, path);
}

static void check_directory(struct hf_doctor *d, const char *path)
{
    struct stat st;

    if (stat(path, &st) != 0) {
        hf_doctor_fail(d, "mirror.target", "mount or create the directory, and " WRITABLE, "%s: %s",
                       path, strerror(errno));
    } else if (!S_ISDIR(st.st_mode)) {
        hf_doctor_fail(d, "mirror.target", "set mirror.target to a directory",
                       "%s is not a directory", path);
    } else {
        check_writable(d, path, &st);
        check_readable(d, path, &st);
    }
}

/* ---------------------------------------------------------------------------- remote storage */

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    (void)entry;
    return HF_EXISTS;
}

static enum hf_status try_write(struct hf_gc_files *files, const char *directory,
                                struct hf_error *err)
{
    struct hf_bytes body = HF_BYTES_OF_STRING("doctor");
    const struct hf_gc_content content = hf_files_content_of(&body);
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];
    char unique[17];
    char name[64];

    hf_random_hex(unique, 8);
    snprintf(name, sizeof name, "doctor.%s.tmp", unique);
    enum hf_status status = hf_gc_path_in(path, err, directory, name);
    if (status == HF_OK)
        status = files->ops->create_from(files, path, &content, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "cannot write");
    status = hf_files_digest(files, path, digest, err);
    const enum hf_status removed = hf_copy_scratch_remove(files, directory, name, err);
    if (removed != HF_OK)
        return hf_error_wrap(err, removed, "cannot delete %s", name);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "cannot read");
}

static void check_remote(struct hf_doctor *d, const char *uri)
{
    hf_auto_free struct hf_config *own = NULL;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error err = {0};

    enum hf_status status = hf_config_mirror_target(d->config, &own, &err);
    struct hf_files_by_uri places = {.config = own != NULL ? own : d->config};
    if (status == HF_OK)
        status = hf_files_by_uri_find(&places, uri, &files, path, &err);
    if (status == HF_OK) {
        status = files->ops->list(files, path, false, on_entry, NULL, &err);
        status = status == HF_EXISTS || status == HF_NOT_FOUND ? HF_OK : status;
    }
    if (status == HF_OK && d->writes)
        status = try_write(files, path, &err);
    if (status != HF_OK)
        hf_doctor_fail(d, "mirror.target",
                       "correct mirror.target or mirror.target-config, or grant the permissions to "
                       "list, read, write and delete there",
                       "%s", err.text);
    else
        hf_doctor_ok(d, "mirror.target", "%s: %s", uri,
                     d->writes ? "list, write, read and delete" : "list only (--no-write)");
    hf_files_by_uri_release(&places);
    hf_doctor_omit_all(d, "mirror.readable", "the mirror is not a directory");
}

static void check_lifecycle(struct hf_doctor *d, const char *uri)
{
    hf_auto_free struct hf_config *own = NULL;
    struct hf_error err = {0};

    if (hf_doctor_may_be_bucket(uri) && hf_config_mirror_target(d->config, &own, &err) != HF_OK)
        hf_doctor_not_checked(d, "mirror.lifecycle", "%s", err.text);
    else
        hf_doctor_lifecycle(d, "mirror.lifecycle", uri, own != NULL ? own : d->config);
}

/* ---------------------------------------------------------------------------- the daemon */

static enum hf_doctor_state check_job(struct hf_doctor *d, const json_t *job, bool is_shown)
{
    const char *error = hf_json_text(job, "error");
    const uint64_t lag_ms = (uint64_t)hf_json_int(job, "lag_ms");
    const bool is_late = lag_ms >= d->config->alerts_mirror_lag;
    const bool has_copy = json_is_object(json_object_get(job, "copy"));
    const enum hf_doctor_state state = is_late || !has_copy ? HF_DOCTOR_FAIL : HF_DOCTOR_WARN;
    char what[64];

    if (error[0] == '\0' && !is_late)
        return HF_DOCTOR_OK;
    /* A failed copy has a lag, so an error without one is that of the cleanup. */
    if (has_copy && lag_ms == 0 && error[0] != '\0')
        snprintf(what, sizeof what, "is mirrored, but its cleanup is blocked");
    else if (has_copy && lag_ms < 1000 && !is_late)
        snprintf(what, sizeof what, "has an error");
    else
        snprintf(what, sizeof what, "%s %llu s", has_copy ? "is behind by" : "has had no copy for",
                 (unsigned long long)(lag_ms / 1000));
    if (is_shown)
        hf_doctor_find(d, "mirror.jobs", state,
                       strstr(error, strerror(EROFS)) != NULL ? WRITABLE
                       : error[0] != '\0'                     ? "correct the cause in the message"
                                          : "raise mirror.bandwidth or the checkpoint interval",
                       "job %s of %s/%s %s: %s", hf_json_text(job, "id"),
                       hf_json_text(job, "namespace"), hf_json_text(job, "cluster"), what,
                       hf_text_or(error, "copying is slower than checkpointing"));
    return state;
}

static void check_jobs(struct hf_doctor *d, const json_t *answer, bool is_configured)
{
    enum hf_doctor_state worst = HF_DOCTOR_OK;
    size_t problems = 0;
    const json_t *job;
    size_t i;

    if (hf_json_text(answer, "target")[0] == '\0') {
        hf_doctor_find(d, "mirror.jobs", is_configured ? HF_DOCTOR_WARN : HF_DOCTOR_SKIPPED,
                       "restart the replicas with these settings",
                       "the daemon has no mirror.target");
        return;
    }
    const json_t *jobs = json_object_get(answer, "jobs");
    json_array_foreach(jobs, i, job)
    {
        const enum hf_doctor_state state = check_job(d, job, problems < JOBS_SHOWN);
        problems += state != HF_DOCTOR_OK;
        worst = state > worst ? state : worst;
    }
    if (problems > JOBS_SHOWN)
        hf_doctor_find(d, "mirror.jobs", worst, "see the Mirror tab of the status page",
                       "%zu of %zu jobs are behind or have an error", problems,
                       json_array_size(jobs));
    else if (problems == 0)
        hf_doctor_ok(d, "mirror.jobs", "%zu job(s) are mirrored to %s", json_array_size(jobs),
                     hf_json_text(answer, "target"));
}

void hf_doctor_mirror(struct hf_doctor *d)
{
    json_auto_t *answer = NULL;
    struct hf_error err = {0};
    const char *target = d->config_is_good ? d->config->mirror_target : "";
    const char *path = hf_uri_local_path(target);

    if (!d->config_is_good) {
        hf_doctor_skip(d, "mirror.target", "no configuration to check; use --config FILE");
        hf_doctor_skip(d, "mirror.readable", "no configuration to check; use --config FILE");
        hf_doctor_skip(d, "mirror.lifecycle", "no configuration to check; use --config FILE");
    } else if (target[0] == '\0') {
        hf_doctor_omit(d, "mirror.target", "mirror.target is not set");
        hf_doctor_omit(d, "mirror.readable", "mirror.target is not set");
    } else if (path != NULL) {
        check_directory(d, path);
    } else if (hf_doctor_wants(d, "mirror.target")) {
        check_remote(d, target);
    }
    if (d->config_is_good)
        check_lifecycle(d, target);
    if (d->has_no_daemon)
        hf_doctor_skip(d, "mirror.jobs", "no daemon is reachable");
    else if (!hf_doctor_wants(d, "mirror.jobs") && !hf_doctor_wants(d, "mirror.points"))
        return;
    else if (hf_cli_get_all(d->cli, "/v1/mirror/jobs", &answer, &err) != HF_OK)
        hf_doctor_not_asked(d, "mirror.jobs", "not checked: %s", err.text);
    else
        check_jobs(d, answer, target[0] != '\0');
    hf_doctor_mirror_points(d, target, answer);
}
