#include "maintenance/storage/lockouts.h"

#include "backends/common/json_buf.h"
#include "gc/paths.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/work_dir_owner.h"

#include <pwd.h>
#include <stdio.h>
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
            entries, uri,
            json_pack("{s:s, s:s, s:o, s:i}", "owner", wanted->owner, "now", now.owner, "path",
                      json_string_nocheck(path), "mode", (int)wanted->mode)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return HF_OK;
}

char *hf_lockouts_save(const char *top)
{
    json_auto_t *saved = json_array();
    const size_t top_size = strlen(top);
    size_t size = 2;
    const char *uri;
    json_t *entry;

    json_object_foreach(entries, uri, entry)
    {
        const char *path = hf_json_text(entry, "path");
        if (strncmp(path, top, top_size) != 0 || path[top_size] != '/')
            continue;
        json_auto_t *one =
            json_pack("{s:s, s:s, s:I}", "path", path + top_size + 1, "owner",
                      hf_json_text(entry, "owner"), "mode", hf_json_int(entry, "mode"));
        size += json_dumpb(one, NULL, 0, JSON_COMPACT) + 1;
        if (size <= HF_LOCKOUTS_TEXT_MAX)
            json_array_append(saved, one);
    }
    return json_array_size(saved) > 0 ? json_dumps(saved, JSON_COMPACT) : NULL;
}

enum hf_status hf_lockouts_check_saved(struct hf_gc_files *files, const char *top,
                                       const json_t *saved, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < json_array_size(saved); i++) {
        const json_t *one = json_array_get(saved, i);
        struct hf_file_access wanted = {.mode = (unsigned)hf_json_int(one, "mode")};
        snprintf(wanted.owner, sizeof wanted.owner, "%s", hf_json_text(one, "owner"));
        if (strstr(hf_json_text(one, "path"), "..") == NULL &&
            hf_gc_path(path, NULL, "%s/%s", top, hf_json_text(one, "path")) == HF_OK)
            status = hf_lockouts_check(files, path, &wanted, err);
    }
    return status;
}

enum hf_lockout hf_lockouts_end(json_t **out_entries)
{
    *out_entries = entries;
    entries = NULL;
    return worst;
}
