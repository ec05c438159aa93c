#include "maintenance/storage/lockouts.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "gc/paths.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/files_by_uri.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/work_dir_owner.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static json_t *entries;
static enum hf_lockout worst;
static const struct hf_lockout_notes *notes;
/* An owner that a new directory on HDFS has received, and that therefore needs no further notes. */
static char settable[HF_FILE_ACCESS_NAME_SIZE];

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
    if (status == HF_OK && notes != NULL && strcmp(now.owner, wanted->owner) == 0)
        memcpy(settable, wanted->owner, sizeof settable);
    if (status != HF_OK || strcmp(now.owner, wanted->owner) == 0)
        return status == HF_NOT_FOUND ? HF_OK : status;
    const enum hf_lockout lockout = judge(is_local, wanted, &now);
    worst = lockout > worst ? lockout : worst;
    if (json_object_set_new_nocheck(
            entries, uri, json_pack("{s:s, s:s}", "owner", wanted->owner, "now", now.owner)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return HF_OK;
}

void hf_lockouts_set_notes(const struct hf_lockout_notes *new_notes)
{
    if (entries == NULL)
        return;
    notes = new_notes;
    settable[0] = '\0';
}

static bool can_set(struct hf_gc_files *files, const char *owner)
{
    if (hf_files_object_uri(files)[0] != '\0')
        return strcmp(owner, settable) == 0;
    return geteuid() == 0 || strtoul(owner, NULL, 10) == geteuid();
}

enum hf_status hf_lockouts_expect(struct hf_gc_files *files, const char *path,
                                  const struct hf_file_access *wanted, struct hf_error *err)
{
    char name[HF_DIGEST_SIZE];

    if (notes == NULL || strstr(path, "/.holdfast/") != NULL || can_set(files, wanted->owner))
        return HF_OK;
    const size_t size = strlen(notes->top);
    if (strncmp(path, notes->top, size) != 0 || path[size] != '/')
        return HF_OK;
    json_auto_t *note = json_pack("{s:s, s:s, s:i}", "path", path + size + 1, "owner",
                                  wanted->owner, "mode", (int)wanted->mode);
    if (note == NULL) /* the name is not UTF-8 */
        return HF_OK;
    hf_auto_free char *text = json_dumps(note, JSON_COMPACT);
    if (text == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    hf_digest_of(HF_BYTES_OF_STRING(path + size + 1), name);
    return notes->store(notes->arg, name, text, err);
}

enum hf_status hf_lockouts_check_note(struct hf_gc_files *files, const char *top,
                                      const json_t *note, struct hf_error *err)
{
    struct hf_file_access wanted = {.mode = (unsigned)hf_json_int(note, "mode")};
    const char *below = hf_json_text(note, "path");
    char path[HF_GC_FILES_PATH_MAX];

    snprintf(wanted.owner, sizeof wanted.owner, "%s", hf_json_text(note, "owner"));
    return below[0] != '\0' && strstr(below, "..") == NULL &&
                   hf_gc_path(path, NULL, "%s/%s", top, below) == HF_OK
               ? hf_lockouts_check(files, path, &wanted, err)
               : HF_OK;
}

enum hf_lockout hf_lockouts_end(json_t **out_entries)
{
    const char *uri;
    json_t *entry;
    void *next;

    json_object_foreach_safe(entries, next, uri, entry)
    {
        if (is_covered(uri, hf_json_text(entry, "owner")))
            json_object_del(entries, uri);
    }
    *out_entries = entries;
    entries = NULL;
    return worst;
}
