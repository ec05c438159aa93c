#include "maintenance/storage/lockouts.h"

#include "backends/common/json_buf.h"
#include "gc/paths.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/work_dir_owner.h"

#include <pwd.h>
#include <stdlib.h>
#include <string.h>

static json_t *entries;
static enum hf_lockout worst;

void hf_lockouts_begin(void)
{
    entries = json_object();
    worst = HF_LOCKOUT_NONE;
}

/* Flink writes to a directory, and reads a file. Only the NameNode knows the groups on HDFS. */
static enum hf_lockout judge(bool is_local, const struct hf_file_access *wanted,
                             const struct hf_file_access *now)
{
    const unsigned needed = (wanted->mode >> 6) & (now->is_directory ? 07 : 04);
    const bool serves_members = ((now->mode >> 3) & needed) == needed;
    const bool serves_others = (now->mode & needed) == needed;
    bool is_member = false;

    if (serves_members != serves_others) {
        const struct passwd *user =
            is_local ? getpwuid((uid_t)strtoul(wanted->owner, NULL, 10)) : NULL;
        if (user == NULL)
            return HF_LOCKOUT_POSSIBLE;
        is_member = hf_user_is_in_group(user, (gid_t)strtoul(now->group, NULL, 10));
    }
    return (is_member ? serves_members : serves_others) ? HF_LOCKOUT_NONE : HF_LOCKOUT_CERTAIN;
}

static bool is_covered(const char *uri, const char *owner)
{
    for (const char *slash = strchr(uri, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        const json_t *above = json_object_getn(entries, uri, (size_t)(slash - uri));
        if (strcmp(hf_json_text(above, "owner"), owner) == 0)
            return true;
    }
    return false;
}

enum hf_status hf_lockouts_check(struct hf_gc_files *files, const char *path,
                                 const struct hf_file_access *wanted, struct hf_error *err)
{
    const char *storage = hf_files_object_uri(files);
    const bool is_local = storage[0] == '\0';
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_file_access now;

    if (entries == NULL || strstr(path, "/.holdfast/") != NULL ||
        (is_local && strcmp(wanted->owner, "0") == 0))
        return HF_OK;
    enum hf_status status = hf_access_get(files, path, &now, err);
    if (status == HF_OK)
        status = hf_gc_path(uri, err, "%s%s", storage, path + !is_local);
    if (status != HF_OK || strcmp(now.owner, wanted->owner) == 0)
        return status == HF_NOT_FOUND ? HF_OK : status;
    const enum hf_lockout lockout = judge(is_local, wanted, &now);
    worst = lockout > worst ? lockout : worst;
    if (!is_covered(uri, wanted->owner) &&
        json_object_set_new_nocheck(
            entries, uri, json_pack("{s:s, s:s}", "owner", wanted->owner, "now", now.owner)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return HF_OK;
}

enum hf_lockout hf_lockouts_end(json_t **out_entries)
{
    *out_entries = entries;
    entries = NULL;
    return worst;
}
