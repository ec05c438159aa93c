/* The group "store.": whether the store can be used, whether it keeps its
 * promises, and how much room there is. backends/tools/doctor_checks.h writes a few objects
 * of random names for it, and removes them; --no-write leaves that out.
 *
 * The promise that matters is put-if-absent: of several writers of one name
 * exactly one succeeds. All fencing rests on it. */
#include "cli/doctor/doctor.h"

#include "backends/registry.h"
#include "backends/tools/doctor_checks.h"
#include "base/memory.h"
#include "base/text.h"
#include "maintenance/storage/mounts.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    OUR_PATH_MAX = 2048,
    MIB = 1024 * 1024,
    /* Each record of the log is a file; some 10,000 are there with 100,000
     * jobs. */
    INODES_FAIL = 1000,
    INODES_WARN = 100000,
    FILES_LOOKED_AT = 1000000, /* seconds, on a disk that has none of them in memory */
    FOLDERS_OPEN = 16,
};

/* ---------------------------------------------------------------------------- what was tried */

/* Reports each step that was denied, with the permission that the backend names for it. A step that
 * was skipped after an earlier failure is not reported. */
static void tell_rights(struct hf_doctor *d, const struct hf_store_trial *trial)
{
    const struct hf_backend *backend = hf_registry_find(d->config->store);
    char change[HF_DOCTOR_TEXT_MAX];
    size_t fine = 0;

    if (backend == NULL)
        return;
    const struct {
        enum hf_trial_step step;
        const char *what;
        const char *permission;
    } rights[] = {
        {HF_TRIAL_CREATE, "create", backend->permissions.create},
        {HF_TRIAL_READ, "read", backend->permissions.read},
        {HF_TRIAL_LIST, "list", backend->permissions.list},
        {HF_TRIAL_REMOVE, "remove", backend->permissions.remove},
    };
    for (size_t i = 0; i < HF_COUNT_OF(rights); i++) {
        const struct hf_trial_result *result = &trial->steps[rights[i].step];
        fine += result->was_tried && result->status == HF_OK;
        if (!result->was_tried || result->status == HF_OK)
            continue;
        snprintf(change, sizeof change, "grant %s, or correct the cause in the message",
                 hf_text_or(rights[i].permission, "the permission"));
        hf_doctor_fail(d, "store.rights", change, "%s: %s", rights[i].what, result->error.text);
    }
    if (fine == HF_COUNT_OF(rights))
        hf_doctor_ok(d, "store.rights", "create, read, list and remove");
}

/* Compares the time that the store gave to an object with ours before and after
 * the write. */
static void tell_clock(struct hf_doctor *d, const struct hf_store_trial *trial)
{
    const struct hf_trial_result *listed = &trial->steps[HF_TRIAL_LIST];

    if (!listed->was_tried || listed->status != HF_OK)
        return;
    if (trial->modified_ms == 0)
        hf_doctor_not_asked(d, "store.clock", "the store does not report modification times");
    else
        hf_doctor_clock(d, "store.clock", "the store", (int64_t)trial->modified_ms,
                        trial->before_ms, trial->after_ms);
}

/* HF_INVALID and HF_CONFLICT show a store that must not be used. Other errors prove nothing. */
static void tell_promises(struct hf_doctor *d, const struct hf_store_trial *trial)
{
    const struct hf_trial_result *result = &trial->steps[HF_TRIAL_PROMISES];

    if (!result->was_tried)
        return;
    if (result->status == HF_OK)
        hf_doctor_ok(d, "store.probe",
                     "exactly one of 16 concurrent puts succeeds, and a second put is rejected");
    else
        hf_doctor_fail(d, "store.probe",
                       result->status == HF_INVALID || result->status == HF_CONFLICT
                           ? "use a store that enforces put-if-absent (docs/concepts/stores.md)"
                           : "correct the cause in the message, then repeat the check",
                       "%s", result->error.text);
    if (!trial->is_bucket)
        hf_doctor_omit(d, "store.versions", "the store is not a bucket");
    else if (result->status != HF_OK)
        hf_doctor_not_asked(d, "store.versions", "the probe failed");
    else if (trial->has_versions || hf_registry_find(d->config->store)->soft_delete_shows_versions)
        hf_doctor_versions(d, "store.versions", d->config->store, d->config, trial->has_versions);
    else
        hf_doctor_ok(d, "store.versions", "the bucket keeps no versions");
}

static void check_policy(struct hf_doctor *d)
{
    hf_doctor_lifecycle(d, "store.lifecycle", d->config->store, d->config);
    hf_doctor_soft_delete(d, "store.soft-delete", d->config->store, d->config);
}

/* The directory in which hf_trial_store tests a directory store. */
static bool is_trial_name(const char *name)
{
    return strncmp(name, "doctor-", 7) == 0 && hf_hex_is(HF_BYTES_OF_STRING(name + 7), 16);
}

/* Versions up to 0.7.0 left such a directory behind on overlayfs. */
static void remove_trials(const char *folder)
{
    DIR *directory = opendir(folder);

    for (const struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;) {
        const int trial = is_trial_name(entry->d_name)
                              ? openat(dirfd(directory), entry->d_name,
                                       O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
                              : -1;
        if (trial < 0)
            continue;
        unlinkat(trial, "lock", 0);
        unlinkat(dirfd(directory), entry->d_name, AT_REMOVEDIR);
        close(trial);
    }
    if (directory != NULL)
        closedir(directory);
}

static const char *open_remedy(enum hf_status status)
{
    if (status == HF_CORRUPT)
        return "restore the objects or a backup; see 'Data corruption' in "
               "docs/operations/README.md";
    if (status == HF_FOREIGN)
        return "check `store`; repeat an interrupted restore or copy, or follow the advice in the "
               "error";
    return "correct the setting named in the error";
}

static void fail_without_store(struct hf_doctor *d)
{
    hf_doctor_fail(
        d, "store.open",
        "check the path and that its disk is mounted, or start once with store.create: true",
        "%s has no store, and store.create is false", d->config->store);
}

/* Writes to the store. A running daemon is not disturbed. */
static void try_store(struct hf_doctor *d)
{
    struct hf_store_trial *trial = hf_calloc(1, sizeof *trial);

    hf_assert(trial != NULL);
    if (hf_trial_folder(d->config) != NULL)
        remove_trials(hf_trial_folder(d->config));
    hf_trial_store(trial, d->config);
    const struct hf_trial_result *opened = &trial->steps[HF_TRIAL_OPEN];
    if (opened->status != HF_OK)
        hf_doctor_fail(d, "store.open", open_remedy(opened->status), "%s", opened->error.text);
    else if (trial->moved.status != HF_OK)
        hf_doctor_fail(d, "store.open", "set `store` to the new store", "%s", trial->moved.text);
    else if (trial->is_empty && !d->config->store_create)
        fail_without_store(d);
    else
        hf_doctor_ok(d, "store.open", "%s", d->config->store);
    tell_rights(d, trial);
    tell_promises(d, trial);
    if (trial->steps[HF_TRIAL_PROMISES].was_tried)
        check_policy(d);
    tell_clock(d, trial);
    hf_free(trial);
}

/* ---------------------------------------------------------------------------- a folder */

/* Below twice the ballast the daemon refuses most writes (docs/operations/README.md,
 * "Disk full"), so that and a snapshot's 64 MiB are the least. Some file
 * systems, btrfs for instance, make inodes when needed and report none. */
static void check_room(struct hf_doctor *d, const char *folder)
{
    struct statvfs fs;

    if (statvfs(folder, &fs) != 0) {
        hf_doctor_skip(d, "store.space", strerror(errno));
        hf_doctor_skip(d, "store.inodes", strerror(errno));
        return;
    }
    uint64_t free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    uint64_t all_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
    uint64_t least = 2 * d->config->store_ballast + 64 * (uint64_t)MIB;
    enum hf_doctor_state state = free_bytes < least ? HF_DOCTOR_FAIL
                                 : free_bytes < 1024ull * MIB || free_bytes < all_bytes / 20
                                     ? HF_DOCTOR_WARN
                                     : HF_DOCTOR_OK;
    hf_doctor_find(d, "store.space", state, "free disk space, or move the store to another disk",
                   "%" PRIu64 " of %" PRIu64 " MiB are free", free_bytes / MIB, all_bytes / MIB);
    uint64_t inodes = fs.f_favail;
    state = fs.f_files == 0        ? HF_DOCTOR_OK /* made as needed */
            : inodes < INODES_FAIL ? HF_DOCTOR_FAIL
            : inodes < INODES_WARN ? HF_DOCTOR_WARN
                                   : HF_DOCTOR_OK;
    hf_doctor_find(d, "store.inodes", state,
                   "delete small files, or use a file system with more inodes (mkfs -N)",
                   fs.f_files == 0 ? "this file system allocates inodes on demand"
                                   : "%" PRIu64 " inodes are free",
                   inodes);
}

/* nftw has no argument for its callback. */
static struct {
    uid_t owner;
    size_t left;
    uid_t other;
    char path[OUR_PATH_MAX]; /* the first file of another owner, or with too few permissions */
} owners;

/* The daemon writes to each directory and to its lock, and only reads the objects. Root needs no permissions. */
static bool suits_owner(const char *name, int level, const struct stat *st)
{
    const mode_t needed = S_ISDIR(st->st_mode)                      ? S_IRWXU
                          : level == 1 && strcmp(name, "lock") == 0 ? S_IRUSR | S_IWUSR
                                                                    : S_IRUSR;

    return st->st_uid == 0 || (st->st_mode & needed) == needed;
}

static int owner_look(const char *path, const struct stat *st, int type, struct FTW *at)
{
    /* The daemon does not use what an interrupted doctor has left. */
    if (at->level == 1 && type != FTW_F &&
        (is_trial_name(path + at->base) || strcmp(path + at->base, "lost+found") == 0))
        return FTW_SKIP_SUBTREE;
    if (type == FTW_NS ||
        (st->st_uid == owners.owner && suits_owner(path + at->base, at->level, st)))
        return --owners.left == 0 ? FTW_STOP : FTW_CONTINUE;
    owners.other = st->st_uid;
    snprintf(owners.path, sizeof owners.path, "%s", path);
    return FTW_STOP;
}

/* Something is of another user when that one ran the daemon, or brought back a backup, by hand. */
static void check_owner(struct hf_doctor *d, const char *folder, uid_t owner)
{
    char change[OUR_PATH_MAX + 32];

    owners.owner = owner;
    owners.left = FILES_LOOKED_AT;
    owners.path[0] = '\0';
    nftw(folder, owner_look, FOLDERS_OPEN, FTW_PHYS | FTW_ACTIONRETVAL);
    snprintf(change, sizeof change, "chown -R --reference='%s' '%s'", folder, folder);
    if (owners.path[0] != '\0' && owners.other == owner) {
        snprintf(change, sizeof change, "chmod -R u+rwX '%s'", folder);
        hf_doctor_fail(d, "store.owner", change, "%s has a mode that locks its owner out",
                       owners.path);
    } else if (owners.path[0] != '\0') {
        hf_doctor_fail(d, "store.owner", change,
                       "%s belongs to uid %u, but the directory belongs to uid %u", owners.path,
                       (unsigned)owners.other, (unsigned)owner);
    } else {
        hf_doctor_ok(d, "store.owner", "all files belong to uid %u", (unsigned)owner);
    }
}

/* False: there is no folder to look at. A folder that is missing is made by the
 * daemon at its first start, if it may write to the one above. */
static bool check_folder(struct hf_doctor *d, const char *folder)
{
    char above[OUR_PATH_MAX];
    struct hf_error err;
    struct stat st;

    if (hf_mount_require(folder, &err) != HF_OK) {
        hf_doctor_fail(d, "store.open", "mount the store's disk", "%s", err.text);
        return false;
    }
    if (stat(folder, &st) != 0) {
        snprintf(above, sizeof above, "%s", folder);
        char *slash = strrchr(above, '/');
        if (slash != NULL && slash != above)
            *slash = '\0';
        if (errno == ENOENT && !d->config->store_create)
            fail_without_store(d);
        else if (errno == ENOENT && access(above, W_OK) == 0)
            hf_doctor_warn(d, "store.open", NULL,
                           "%s does not exist; holdfastd creates it at its first start", folder);
        else
            hf_doctor_fail(d, "store.open",
                           "create the directory with the user of holdfastd as its owner, or "
                           "configure another store",
                           "%s: %s", folder, strerror(errno));
        return false;
    }
    if (!S_ISDIR(st.st_mode)) {
        hf_doctor_fail(d, "store.open", "set store to a directory", "%s is not a directory",
                       folder);
        return false;
    }
    char change[OUR_PATH_MAX + 32];
    snprintf(change, sizeof change, "chmod go-rwx %s", folder);
    hf_doctor_find(d, "store.mode", (st.st_mode & 077) != 0 ? HF_DOCTOR_WARN : HF_DOCTOR_OK, change,
                   "%s has mode %03o", folder, (unsigned)st.st_mode & 0777u);
    check_owner(d, folder, st.st_uid);
    check_room(d, folder);
    return true;
}

/* Without a folder nothing is tried: the daemon makes it at its first start, as
 * its own user. */
void hf_doctor_store(struct hf_doctor *d)
{
    const char *folder = hf_trial_folder(d->config);

    if (folder == NULL) {
        hf_doctor_omit_all(d, "store.space", "the store is not a directory");
        hf_doctor_omit_all(d, "store.inodes", "the store is not a directory");
        hf_doctor_omit_all(d, "store.mode", "the store is not a directory");
        hf_doctor_omit_all(d, "store.owner", "the store is not a directory");
    } else if (!check_folder(d, folder)) {
        hf_doctor_skip(d, "store.", "the store's directory is not available");
        return;
    }
    if (d->writes) {
        try_store(d);
    } else {
        check_policy(d);
        hf_doctor_skip(d, "store.", "--no-write");
    }
}
