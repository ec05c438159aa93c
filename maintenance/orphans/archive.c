/* Writes and reads archives; maintenance/orphans/archive.h shows their folder.
 *
 * An archive grows as <id>.part. Objects and files are written, then all of them are
 * flushed, then the manifest is, and the folder gets its final name. A crash before that leaves a
 * .part folder, which is removed at the next opportunity; a crash after it leaves a
 * complete archive. Every file is checked against its SHA-256 digest when it is read. */
#include "maintenance/orphans/archive.h"

#include "backends/common/json_buf.h"
#include "backends/common/new_entry.h"
#include "base/memory.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/files_folder.h"
#include "backends/common/safe_folder.h"
#include "gc/paths.h"
#include "maintenance/storage/files_object.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static const char part[] = ".part";

static enum hf_status within(const struct hf_archive *archive, const char *name, char *out,
                             struct hf_error *err)
{
    return hf_gc_path(out, err, "%s/%s", archive->path, name);
}

/* ------------------------------------------------------------------------------ writing */

/* Writes a file and flushes it, and makes the folders above it for their owner alone. */
static enum hf_status write_file(const struct hf_archive *archive, const char *name,
                                 struct hf_bytes bytes, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = within(archive, name, path, err);

    return status == HF_OK ? hf_files_folder_create(path, bytes, HF_FILES_PRIVATE, err) : status;
}

/* Writes a file of objects/ or files/, which is durable only after flush_all: with a flush for
 * each, those would take most of the time of a clean-up. */
static enum hf_status write_kept(const struct hf_archive *archive, const char *name,
                                 struct hf_bytes bytes, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    int fd;
    enum hf_status status = within(archive, name, path, err);

    if (status != HF_OK)
        return status;
    status = hf_safe_open(path, O_WRONLY | O_CREAT | O_EXCL, HF_FILES_PRIVATE, &fd, err);
    if (status == HF_NOT_FOUND)
        return write_file(archive, name, bytes, err); /* its folder is not there yet */
    if (status != HF_OK)
        return status;
    status = hf_safe_write(fd, path, bytes, err);
    if (close(fd) != 0 && status == HF_OK)
        status = hf_safe_errno(err, path);
    return status;
}

/* Flushes every file of a list, and then the folder that they are in. */
static enum hf_status flush_all(const struct hf_archive *archive, const char *list,
                                struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX] = "";
    const json_t *ref;
    size_t i;

    json_array_foreach(json_object_get(archive->manifest, list), i, ref)
    {
        hf_auto_fd int fd = -1;
        if (!hf_archive_is_kept(ref))
            continue;
        enum hf_status status =
            within(archive, json_string_value(json_object_get(ref, "kept_as")), path, err);
        if (status == HF_OK)
            status = hf_safe_open(path, O_RDONLY, 0, &fd, err);
        if (status == HF_OK && fsync(fd) != 0)
            status = hf_safe_errno(err, path);
        if (status != HF_OK)
            return status;
    }
    return path[0] != '\0' ? hf_files_folder_sync(path, err) : HF_OK;
}

/* -------------------------------------------------------------------------------- removing */

/* Removes a folder and the files in it, not its folders. Failures are ignored, see
 * remove_part. */
static void remove_folder(const char *path)
{
    DIR *folder = opendir(path);
    const struct dirent *entry;
    char name[HF_GC_FILES_PATH_MAX];

    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        int n = snprintf(name, sizeof name, "%s/%s", path, entry->d_name);
        if (entry->d_name[0] != '.' && n > 0 && (size_t)n < sizeof name)
            unlink(name);
    }
    if (folder != NULL)
        closedir(folder);
    rmdir(path);
}

/* Removes an archive that is not complete. The assertion keeps a complete one from ever
 * being passed here. What cannot be removed is tried again the next time. */
static void remove_part(const char *path)
{
    static const char *const folders[] = {"/objects", "/files", ""};
    char name[HF_GC_FILES_PATH_MAX];
    size_t size = strlen(path);

    hf_assert(size > sizeof part && strcmp(path + size + 1 - sizeof part, part) == 0);
    for (size_t i = 0; i < HF_COUNT_OF(folders); i++) {
        int n = snprintf(name, sizeof name, "%s%s", path, folders[i]);
        if (n > 0 && (size_t)n < sizeof name)
            remove_folder(name);
    }
}

/* An empty manifest with a new id. */
static enum hf_status begin(struct hf_archive *archive, struct hf_error *err)
{
    *archive = (struct hf_archive){0};
    hf_gc_store_id(archive->id);
    archive->manifest = json_pack("{s:[], s:[]}", "objects", "files");
    return archive->manifest != NULL
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory while building the archive");
}

/* Locks the folder of an export. A lock that another process holds is HF_CONFLICT; a file system
 * without locks is none. */
static enum hf_status lock_part(struct hf_archive *archive, struct hf_error *err)
{
    archive->lock = opendir(archive->path);
    if (archive->lock == NULL)
        return hf_safe_errno(err, archive->path);
    if (flock(dirfd(archive->lock), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
        return HF_OK;
    return hf_error_set(
        err, HF_CONFLICT,
        "another export is writing to %s; wait until it finishes or choose another path",
        archive->path);
}

/* Makes the folder of an export. The kernel releases a lock however its process ends, so a folder
 * that is there without one was left by an export that was cut short. */
static enum hf_status make_part(struct hf_archive *archive, struct hf_error *err)
{
    enum hf_status status = lock_part(archive, err);

    if (status == HF_OK) {
        remove_part(archive->path);
        closedir(archive->lock);
        archive->lock = NULL;
    } else if (status != HF_NOT_FOUND) {
        return status;
    }
    status = hf_files_folder_make(archive->path, err);
    if (status == HF_OK && mkdir(archive->path, 0700) == 0)
        hf_new_entry_give(-1, archive->path);
    else if (status == HF_OK && errno != EEXIST)
        status = hf_safe_errno(err, archive->path);
    return status == HF_OK ? lock_part(archive, err) : status;
}

static enum hf_status check_free(const char *path, struct hf_error *err)
{
    struct stat st;

    return stat(path, &st) != 0
               ? HF_OK
               : hf_error_set(err, HF_EXISTS, "%s already exists; choose another path", path);
}

enum hf_status hf_archive_begin_dry(struct hf_archive *archive, const char *path,
                                    struct hf_files_by_uri *source, struct hf_error *err)
{
    enum hf_status status = begin(archive, err);

    archive->source = source;
    archive->payloads = json_object();
    if (path == NULL)
        return status;
    if (status == HF_OK)
        status = hf_gc_path(archive->path, err, "%s", path);
    return status == HF_OK ? check_free(path, err) : status;
}

enum hf_status hf_archive_begin_at(struct hf_archive *archive, const char *path,
                                   struct hf_error *err)
{
    enum hf_status status = begin(archive, err);
    size_t size = hf_path_size(path, 1);

    if (status == HF_OK)
        status = hf_gc_path(archive->path, err, "%.*s%s", (int)size, path, part);
    if (status == HF_OK)
        status = check_free(path, err);
    if (status == HF_OK)
        status = make_part(archive, err);
    if (status != HF_OK)
        archive->path[0] = '\0'; /* what is there is another export's */
    return status;
}

enum hf_status hf_archive_begin(struct hf_archive *archive, const struct hf_gc_store *store,
                                struct hf_error *err)
{
    return hf_archive_begin_as(archive, store, NULL, err);
}

enum hf_status hf_archive_begin_as(struct hf_archive *archive, const struct hf_gc_store *store,
                                   const char *id, struct hf_error *err)
{
    char name[HF_GC_ID_SIZE + sizeof part];
    enum hf_status status = begin(archive, err);

    if (status != HF_OK)
        return status;
    if (id != NULL)
        snprintf(archive->id, sizeof archive->id, "%s", id);
    snprintf(name, sizeof name, "%s%s", archive->id, part);
    return hf_gc_store_path(store, "archives", name, "", archive->path, err);
}

enum hf_status hf_archive_add_object(struct hf_archive *archive, json_t *ref, const json_t *object,
                                     struct hf_error *err)
{
    json_t *objects = json_object_get(archive->manifest, "objects");
    hf_auto_buf struct hf_buf text = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    json_auto_t *entry = ref;
    char name[32];
    char digest[HF_DIGEST_SIZE];

    if (entry == NULL || !hf_json_append(&text, object, JSON_INDENT(2) | JSON_SORT_KEYS))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while building the archive");
    snprintf(name, sizeof name, "objects/%04zu.json", json_array_size(objects) + 1);
    hf_digest_of(hf_buf_bytes(&text), digest);
    enum hf_status status = write_kept(archive, name, hf_buf_bytes(&text), err);
    if (json_object_set_new(entry, "kept_as", json_string(name)) != 0 ||
        json_object_set_new(entry, "sha256", json_string(digest)) != 0 ||
        json_array_append(objects, entry) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while building the archive");
    return status;
}

static enum hf_status add_content(struct hf_archive *archive, const char *uri,
                                  struct hf_bytes bytes, uint64_t modified_ms, struct hf_error *err)
{
    json_t *files = json_object_get(archive->manifest, "files");
    char name[32];
    char digest[HF_DIGEST_SIZE];

    snprintf(name, sizeof name, "files/%04zu", json_array_size(files) + 1);
    enum hf_status status = archive->source == NULL ? write_kept(archive, name, bytes, err) : HF_OK;
    if (status != HF_OK)
        return status;
    hf_digest_of(bytes, digest);
    json_t *ref =
        json_pack("{s:s, s:s, s:I, s:I, s:s}", "uri", uri, "kept_as", name, "size",
                  (json_int_t)bytes.size, "modified_ms", (json_int_t)modified_ms, "sha256", digest);
    return json_array_append_new(files, ref) == 0
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory while building the archive");
}

enum hf_status hf_archive_add_bytes(struct hf_archive *archive, const char *uri,
                                    struct hf_bytes bytes, uint64_t modified_ms,
                                    struct hf_error *err)
{
    const char *data = bytes.size > 0 ? (const char *)bytes.data : "";

    if (archive->source != NULL &&
        json_object_set_new(archive->payloads, uri, json_stringn_nocheck(data, bytes.size)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while building the archive");
    return add_content(archive, uri, bytes, modified_ms, err);
}

/* Records the server of a file, and its owner, group and mode. */
static enum hf_status add_origin(json_t *ref, struct hf_files_by_uri *places, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_file_access access;
    struct hf_gc_files *files;
    enum hf_status status =
        hf_files_by_uri_find(places, hf_json_text(ref, "uri"), &files, path, err);

    if (status == HF_OK)
        status = hf_access_get(files, path, &access, err);
    if (status != HF_OK)
        return status;
    const char *server = hf_files_object_server(files);
    if ((server[0] != '\0' && json_object_set_new(ref, "server", json_string(server)) != 0) ||
        (access.owner[0] != '\0' &&
         json_object_set_new(ref, "access",
                             json_pack("{s:s, s:s, s:i}", "owner", access.owner, "group",
                                       access.group, "mode", (int)(access.mode & 0777))) != 0))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while building the archive");
    return HF_OK;
}

enum hf_status hf_archive_add_file(struct hf_archive *archive, struct hf_files_by_uri *places,
                                   const char *uri, struct hf_error *err)
{
    json_t *files = json_object_get(archive->manifest, "files");
    struct hf_gc_entry entry = {0};
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    json_t *ref;

    enum hf_status status = hf_files_by_uri_look(places, uri, &entry, err);
    if (status == HF_NOT_FOUND || status == HF_INVALID) {
        ref = json_pack("{s:s, s:b}", "uri", uri, status == HF_INVALID ? "left" : "missing", 1);
        return json_array_append_new(files, ref) == 0
                   ? HF_OK
                   : hf_error_set(err, HF_NO_MEMORY, "out of memory while building the archive");
    }
    if (status == HF_OK && entry.size > HF_ARCHIVE_FILE_BYTES_MAX)
        return hf_error_set(err, HF_TOO_LARGE,
                            "%.1000s is larger than 1 GiB, the limit for a file in an archive",
                            uri);
    if (status == HF_OK)
        status = hf_files_by_uri_read(places, uri, &bytes, err);
    if (status == HF_OK && bytes.size != entry.size)
        status = hf_error_set(err, HF_CONFLICT, "%s changed while it was read", uri);
    if (status == HF_OK)
        status = add_content(archive, uri, hf_buf_bytes(&bytes), entry.modified_ms, err);
    return status == HF_OK
               ? add_origin(json_array_get(files, json_array_size(files) - 1), places, err)
               : status;
}

enum hf_status hf_archive_seal(struct hf_archive *archive, json_t *head, struct hf_error *err)
{
    char final[HF_GC_FILES_PATH_MAX];

    if (head == NULL || json_object_update(archive->manifest, head) != 0 ||
        (json_object_get(archive->manifest, "version") == NULL &&
         json_object_set_new(archive->manifest, "version", json_integer(HF_ARCHIVE_CLEAN_UP)) !=
             0) ||
        json_object_set_new(archive->manifest, "id", json_string(archive->id)) != 0) {
        json_decref(head);
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while building the archive");
    }
    json_decref(head);
    if (archive->source != NULL)
        return HF_OK;
    enum hf_status status = flush_all(archive, "objects", err);
    if (status == HF_OK)
        status = flush_all(archive, "files", err);
    if (status != HF_OK)
        return status;
    hf_auto_buf struct hf_buf text = HF_BUF(HF_ARCHIVE_MANIFEST_BYTES_MAX);
    if (!hf_json_append(&text, archive->manifest, JSON_INDENT(2))) {
        /* jansson may have run out of memory, and the buffer not. */
        status = text.failed != HF_OK ? text.failed : HF_NO_MEMORY;
        return hf_error_set(err, status, "the manifest: %s", hf_status_text(status));
    }
    status = write_file(archive, "manifest.json", hf_buf_bytes(&text), err);
    if (status != HF_OK)
        return status;
    snprintf(final, sizeof final, "%.*s", (int)(strlen(archive->path) - strlen(part)),
             archive->path);
    if (rename(archive->path, final) != 0)
        return hf_safe_errno(err, archive->path);
    memcpy(archive->path, final, sizeof final);
    return hf_files_folder_sync(archive->path, err);
}

void hf_archive_release(struct hf_archive *archive)
{
    if (archive->lock != NULL)
        closedir(archive->lock);
    json_decref(archive->manifest);
    json_decref(archive->payloads);
    *archive = (struct hf_archive){0};
}

/* Without ".part" the archive got its final name, so it is complete, and only the last
 * flush to disk has failed. It stays. */
void hf_archive_forget(struct hf_archive *archive)
{
    size_t size = strlen(archive->path);

    if (archive->source == NULL && size > sizeof part &&
        strcmp(archive->path + size + 1 - sizeof part, part) == 0)
        remove_part(archive->path);
    hf_archive_release(archive);
}

void hf_archive_drop(const char *path)
{
    char name[HF_GC_FILES_PATH_MAX];
    int n = snprintf(name, sizeof name, "%s%s", path, part);

    if (n > 0 && (size_t)n < sizeof name && rename(path, name) == 0)
        remove_part(name);
}

/* --------------------------------------------------------------------------------- reading */

/* Whether a name in the manifest is that of a file in objects/ or files/. A changed
 * manifest could otherwise have any file read. */
static bool is_own_name(const char *name)
{
    const char *slash = strchr(name, '/');

    return (strncmp(name, "objects/", 8) == 0 || strncmp(name, "files/", 6) == 0) &&
           strchr(slash + 1, '/') == NULL && hf_gc_path_is_plain(name);
}

static enum hf_status read_source(const struct hf_archive *archive, const char *uri,
                                  struct hf_buf *out, struct hf_error *err)
{
    const json_t *payload = json_object_get(archive->payloads, uri);

    if (payload == NULL)
        return hf_files_by_uri_read(archive->source, uri, out, err);
    hf_buf_append(out, json_string_value(payload), json_string_length(payload));
    return out->failed == HF_OK
               ? HF_OK
               : hf_error_set(err, out->failed, "%s: %s", uri, hf_status_text(out->failed));
}

/* Reads the file of an entry and compares its digest. HF_CORRUPT: it differs, or the
 * entry names no file. */
enum hf_status hf_archive_file(const struct hf_archive *archive, const json_t *ref,
                               struct hf_buf *out, struct hf_error *err)
{
    const char *name = json_string_value(json_object_get(ref, "kept_as"));
    const char *said = json_string_value(json_object_get(ref, "sha256"));
    struct hf_files_by_uri places = {0};
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];

    if (name == NULL || said == NULL || !is_own_name(name))
        return hf_error_set(err, HF_CORRUPT,
                            "%s/manifest.json: an entry has no valid file name or digest",
                            archive->path);
    enum hf_status status = within(archive, name, path, err);
    if (status == HF_OK)
        status = archive->source != NULL ? read_source(archive, hf_json_text(ref, "uri"), out, err)
                                         : hf_files_by_uri_read(&places, path, out, err);
    if (status != HF_OK)
        return status;
    hf_digest_of(hf_buf_bytes(out), digest);
    if (strcmp(digest, said) != 0)
        return hf_error_set(err, HF_CORRUPT, "%s: SHA-256 mismatch: got %s, expected %.64s", path,
                            digest, said);
    return HF_OK;
}

enum hf_status hf_archive_object(const struct hf_archive *archive, const json_t *ref,
                                 json_t **out_object, struct hf_error *err)
{
    hf_auto_buf struct hf_buf text = HF_BUF(HF_ARCHIVE_MANIFEST_BYTES_MAX);
    json_error_t where;

    enum hf_status status = hf_archive_file(archive, ref, &text, err);
    if (status == HF_OK) {
        *out_object = json_loadb((const char *)text.data, text.size, 0, &where);
        if (*out_object == NULL)
            status = hf_error_set(err, HF_CORRUPT, "%s: %s", archive->path, where.text);
    }
    return status;
}

bool hf_archive_is_kept(const json_t *ref)
{
    return json_object_get(ref, "kept_as") != NULL;
}

/* Checks the digest of every file in a list, so that an undo does not find damage half
 * way. */
static enum hf_status check_all(const struct hf_archive *archive, const char *list,
                                struct hf_error *err)
{
    const json_t *ref;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(archive->manifest, list), i, ref)
    {
        hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
        if (status != HF_OK || !hf_archive_is_kept(ref))
            continue;
        status = hf_archive_file(archive, ref, &bytes, err);
    }
    return status;
}

json_t *hf_archive_manifest(const char *path)
{
    char manifest[HF_GC_FILES_PATH_MAX];
    int n = snprintf(manifest, sizeof manifest, "%s/manifest.json", path);

    return n > 0 && n < (int)sizeof manifest ? json_load_file(manifest, 0, NULL) : NULL;
}

enum hf_status hf_archive_open(struct hf_archive *archive, const char *path,
                               enum hf_archive_kind kind, struct hf_error *err)
{
    static const char *const kinds[] = {[HF_ARCHIVE_CLEAN_UP] = "a clean-up",
                                        [HF_ARCHIVE_EXPORT] = "an export",
                                        [HF_ARCHIVE_REPAIR] = "a repair",
                                        [HF_ARCHIVE_IMPORT] = "an import"};
    struct hf_files_by_uri places = {0};
    hf_auto_buf struct hf_buf text = HF_BUF(HF_ARCHIVE_MANIFEST_BYTES_MAX);
    char manifest[HF_GC_FILES_PATH_MAX];
    json_error_t where;

    *archive = (struct hf_archive){0};
    snprintf(archive->path, sizeof archive->path, "%s", path);
    enum hf_status status = within(archive, "manifest.json", manifest, err);
    if (status == HF_OK)
        status = hf_files_by_uri_read(&places, manifest, &text, err);
    if (status == HF_OK) {
        archive->manifest = json_loadb((const char *)text.data, text.size, 0, &where);
        const char *id = json_string_value(json_object_get(archive->manifest, "id"));
        if (id == NULL || !hf_gc_store_id_is_valid(id) ||
            hf_json_int(archive->manifest, "version") != (int)kind)
            status = hf_error_set(err, HF_CORRUPT, "%s is not the manifest of %s", manifest,
                                  kinds[kind]);
        else
            snprintf(archive->id, sizeof archive->id, "%s", id);
    }
    if (status == HF_OK)
        status = hf_manifest_check(archive->manifest, kind, err);
    if (status == HF_OK)
        status = check_all(archive, "objects", err);
    if (status == HF_OK)
        status = check_all(archive, "files", err);
    if (status != HF_OK)
        hf_archive_release(archive);
    return status;
}

bool hf_archive_has(const struct hf_archive *archive, const char *mark)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct stat st;

    return within(archive, mark, path, NULL) == HF_OK && stat(path, &st) == 0;
}

enum hf_status hf_archive_mark(const struct hf_archive *archive, const char *mark,
                               struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = within(archive, mark, path, err);

    return status == HF_OK ? hf_gc_store_touch(path, err) : status;
}

enum hf_status hf_archive_audit(const struct hf_archive *archive, struct hf_gc_store *store,
                                const char *action, const char *what, struct hf_error *err)
{
    if (store == NULL)
        return HF_OK;
    return hf_gc_store_audit(
        store,
        json_pack("{s:s, s:s*, s:s, s:s}", "action", action, "what", what, "cluster",
                  hf_json_text(archive->manifest, "cluster"), "archive", archive->id),
        err);
}

/* ------------------------------------------------------------------- the archives of a store */

static DIR *archives_open(const struct hf_gc_store *store)
{
    char folder[HF_GC_FILES_PATH_MAX];

    return hf_gc_store_path(store, "archives", "", "", folder, NULL) == HF_OK ? opendir(folder)
                                                                              : NULL;
}

/* The random part of an ID has four digits, so no other archive ends like a member. */
unsigned hf_archive_member_of(const char *id, char out_batch[HF_GC_ID_SIZE])
{
    const char *hyphen = strrchr(id, '-');

    if (hyphen == NULL || !hf_gc_store_id_is_valid(id) || strlen(hyphen + 1) != 6 ||
        strspn(hyphen + 1, "0123456789") != 6)
        return 0;
    snprintf(out_batch, HF_GC_ID_SIZE, "%.*s", (int)(hyphen - id), id);
    return (unsigned)strtoul(hyphen + 1, NULL, 10);
}

static int by_id(const void *a, const void *b)
{
    return strcmp(a, b);
}

static json_t *list_ids(const struct hf_gc_store *store, bool only_members, const char *batch)
{
    hf_auto_buf struct hf_buf ids = HF_BUF(HF_ARCHIVE_MANIFEST_BYTES_MAX);
    DIR *archives = archives_open(store);
    const struct dirent *entry;

    while (archives != NULL && (entry = readdir(archives)) != NULL) {
        char id[HF_GC_ID_SIZE] = "";
        bool is_member = hf_archive_member_of(entry->d_name, id) != 0;
        if (is_member ? batch != NULL && strcmp(id, batch) != 0
                      : only_members || strlen(entry->d_name) >= sizeof id ||
                            !hf_gc_store_id_is_valid(entry->d_name))
            continue;
        memcpy(id, entry->d_name, strlen(entry->d_name) + 1);
        hf_buf_append(&ids, id, sizeof id);
    }
    if (archives != NULL)
        closedir(archives);
    json_auto_t *members = ids.failed == HF_OK ? json_array() : NULL;
    if (ids.size > 0)
        qsort(ids.data, ids.size / HF_GC_ID_SIZE, HF_GC_ID_SIZE, by_id);
    for (size_t at = 0; at < ids.size; at += HF_GC_ID_SIZE) {
        if (json_array_append_new(members, json_string((const char *)ids.data + at)) != 0)
            return NULL;
    }
    return json_incref(members);
}

json_t *hf_archive_members(const struct hf_gc_store *store, const char *batch)
{
    return list_ids(store, true, batch);
}

json_t *hf_archive_ids(const struct hf_gc_store *store)
{
    return list_ids(store, false, NULL);
}

bool hf_archive_is_interrupted(const struct hf_archive *archive)
{
    return !hf_archive_has(archive, "cleaned") && !hf_archive_has(archive, "undoing") &&
           !hf_archive_has(archive, "undone");
}

void hf_archive_drop_incomplete(const struct hf_gc_store *store)
{
    char path[HF_GC_FILES_PATH_MAX];
    DIR *archives = archives_open(store);
    const struct dirent *entry;

    while (archives != NULL && (entry = readdir(archives)) != NULL) {
        size_t size = strlen(entry->d_name);
        if (size > sizeof part && strcmp(entry->d_name + size + 1 - sizeof part, part) == 0 &&
            hf_gc_store_path(store, "archives", entry->d_name, "", path, NULL) == HF_OK)
            remove_part(path);
    }
    if (archives != NULL)
        closedir(archives);
}

enum hf_status hf_archive_resume(struct hf_archive *archive, const struct hf_gc_store *store,
                                 const char *cluster, struct hf_error *err)
{
    struct hf_archive candidate = {0};
    char batch[HF_GC_ID_SIZE];
    const struct dirent *entry;
    bool is_found = false;

    hf_archive_drop_incomplete(store);
    DIR *archives = archives_open(store);
    while (archives != NULL && !is_found && (entry = readdir(archives)) != NULL) {
        if (!hf_gc_store_id_is_valid(entry->d_name) ||
            hf_archive_member_of(entry->d_name, batch) != 0 ||
            hf_gc_store_path(store, "archives", entry->d_name, "", candidate.path, NULL) != HF_OK ||
            !hf_archive_is_interrupted(&candidate) ||
            hf_archive_open(archive, candidate.path, HF_ARCHIVE_CLEAN_UP, err) != HF_OK)
            continue;
        is_found = strcmp(hf_json_text(archive->manifest, "cluster"), cluster) == 0;
        if (!is_found)
            hf_archive_release(archive);
    }
    if (archives != NULL)
        closedir(archives);
    return is_found ? HF_OK
                    : hf_error_set(err, HF_NOT_FOUND,
                                   "%s/archives: there is no interrupted clean-up", store->folder);
}
