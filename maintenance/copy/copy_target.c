/* A directory belongs to a copy if its marker, or its _metadata, has the digest of that copy's
 * _metadata. Any other directory must be empty. */
#include "maintenance/copy/copy_target.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "maintenance/executor/copy_scratch.h"
#include "maintenance/executor/work_dir.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/mounts.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define USE_EMPTY "; specify an empty or new directory"

/* ---------------------------------------------------------------------------- the place */

/* The scheme and the authority stay as they were typed, because they select Flink's file system.
 * Flink resolves a path without a scheme on its default file system. */
enum hf_status hf_copy_target_spell(const char *to, char out[HF_GC_FILES_PATH_MAX],
                                    struct hf_error *err)
{
    char spelled[HF_GC_FILES_PATH_MAX];

    if (!hf_gc_path_is_plain(to) || strchr(to, '\\') != NULL ||
        !hf_location_spell(HF_BYTES_OF_STRING(to), spelled))
        return hf_error_set(err, HF_INVALID,
                            "'%.300s' is too long, or contains '.', '..', a backslash or a control "
                            "character; specify a normalized path",
                            to);
    if (spelled[0] == '/')
        return hf_gc_path(out, err, "file:%s", spelled);
    return hf_gc_path(out, err, "%.*s%s", (int)(hf_uri_parse(to).path - to), to,
                      hf_uri_parse(spelled).path);
}

/* Resolves the symbolic links in the part of a path that exists. */
static enum hf_status resolve(const struct hf_copy *c, char out[HF_GC_FILES_PATH_MAX],
                              struct hf_error *err)
{
    char existing[HF_GC_FILES_PATH_MAX];
    char real[HF_GC_FILES_PATH_MAX];

    memcpy(existing, c->path, sizeof existing);
    while (c->storage->ops->resolve != NULL && existing[0] != '\0') {
        if (c->storage->ops->resolve(c->storage, existing, real))
            return hf_gc_path(out, err, "%s%s", real, c->path + strlen(existing));
        *strrchr(existing, '/') = '\0';
    }
    return hf_gc_path(out, err, "%s", c->path);
}

static bool has_metadata(const struct hf_copy *c, const char *directory)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    return hf_gc_path_in(path, NULL, directory, "_metadata") == HF_OK &&
           c->storage->ops->stat(c->storage, path, &entry, NULL) == HF_OK;
}

/* The entries of a directory that show who uses it. */
struct signs {
    const char *target; /* the entry on the way to the target */
    bool has_shared;
    bool has_taskowned;
    bool has_checkpoint; /* other than the target */
    bool has_blobs;
};

static bool is_blob_group(const char *name)
{
    const char *id = strchr(name, '_');

    return id != NULL && hf_gc_job_is_valid(HF_BYTES_OF_STRING(id + 1)) &&
           (strncmp(name, "job_", 4) == 0 || strncmp(name, "application_", 12) == 0);
}

static enum hf_status on_sign(void *arg, const struct hf_gc_entry *entry)
{
    struct signs *s = arg;
    uint64_t id;

    s->has_shared |= strcmp(entry->path, "shared") == 0;
    s->has_taskowned |= strcmp(entry->path, "taskowned") == 0;
    s->has_checkpoint |= hf_gc_chk_parse(HF_BYTES_OF_STRING(entry->path), &id) &&
                         strcmp(entry->path, s->target) != 0;
    s->has_blobs |= is_blob_group(entry->path);
    return HF_OK;
}

/* Permission to write to the target does not have to include a listing of its parents. */
static struct signs signs_of(const struct hf_copy *c, const char *parent, const char *name)
{
    struct signs s = {.target = name};

    if (c->storage->ops->list(c->storage, parent, false, on_sign, &s, NULL) != HF_OK)
        return (struct signs){.target = name};
    return s;
}

/* Whether Flink or a sweep may delete what is written to <parent>/<name>. A job that reaches the
 * number of a chk-N directory fails that checkpoint, and deletes the directory. With
 * create-subdir: false, only its entries identify a job's directory. */
static bool is_managed(const struct hf_copy *c, const char *parent, const char *name, bool is_last)
{
    uint64_t id;

    if (strcmp(name, ".holdfast") == 0)
        return true;
    if (HF_MUTANT(copy_into_swept_directory))
        return false;
    if (strcmp(hf_location_name(parent), "blob") == 0)
        return is_blob_group(name) || signs_of(c, parent, name).has_blobs;
    bool is_checkpoint = hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id);
    bool has_own_name = is_checkpoint && is_last && id == c->checkpoint_id;
    if (!is_checkpoint && strcmp(name, "shared") != 0 && strcmp(name, "taskowned") != 0 &&
        strcmp(name, "dstl") != 0)
        return false;
    if (hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(parent))))
        return !has_own_name;
    const struct signs s = signs_of(c, parent, name);
    return (s.has_shared && s.has_taskowned) || (s.has_checkpoint && !has_own_name);
}

/* Whether something other than a directory, or a link to one, is at this path. */
static bool is_obstacle(const struct hf_copy *c, const char *path, enum hf_gc_kind kind)
{
    char real[HF_GC_FILES_PATH_MAX];

    return kind != HF_GC_DIRECTORY &&
           (c->storage->ops->resolve == NULL || !c->storage->ops->resolve(c->storage, path, real));
}

/* Looking for a _metadata finds the source under any of its names, such as another mount. */
static enum hf_status check_parents(const struct hf_copy *c, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = resolve(c, path, err);
    bool is_last = true;

    for (char *slash; status == HF_OK && (slash = strrchr(path, '/')) != NULL && slash != path;
         is_last = false) {
        struct hf_gc_entry entry;

        *slash = '\0';
        if (!c->storage->ops->flat &&
            c->storage->ops->stat(c->storage, path, &entry, NULL) == HF_OK &&
            is_obstacle(c, path, entry.kind))
            return hf_error_set(err, HF_CONFLICT, "%.300s is not a directory" USE_EMPTY, path);
        if (has_metadata(c, path))
            return hf_error_set(err, HF_INVALID,
                                "%.200s is inside the checkpoint or savepoint %.200s; specify a "
                                "directory outside it",
                                c->to, path);
        if (is_managed(c, path, slash + 1, is_last))
            return hf_error_set(err, HF_INVALID,
                                "Flink or `holdfast gc` may delete files in %.300s/%.50s; specify "
                                "a directory outside it",
                                path, slash + 1);
    }
    return status;
}

/* Two servers can have buckets of the same name. */
static bool has_other_server(const struct hf_copy *c)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *source;

    return c->places->config != c->target_places->config &&
           hf_files_by_uri_find_to_list(c->places, c->from, &source, path, NULL) == HF_OK &&
           strcmp(hf_files_object_server(source), hf_files_object_server(c->storage)) != 0;
}

bool hf_copy_target_is_in_source(const struct hf_copy *c)
{
    char from[HF_GC_FILES_PATH_MAX];
    char real[HF_GC_FILES_PATH_MAX];
    char to[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *source;

    if (hf_files_by_uri_find_to_list(c->places, c->from, &source, from, NULL) != HF_OK ||
        strcmp(hf_files_object_uri(source), hf_files_object_uri(c->storage)) != 0 ||
        has_other_server(c) || resolve(c, to, NULL) != HF_OK)
        return false;
    const char *outer =
        source->ops->resolve != NULL && source->ops->resolve(source, from, real) ? real : from;
    const size_t size = hf_path_size(outer, 0);
    return strncmp(to, outer, size) == 0 && (to[size] == '/' || to[size] == '\0');
}

static bool is_source(const struct hf_copy *c)
{
    struct hf_location from = {0};
    struct hf_location to = {0};
    bool is_same = hf_location_init(&from, c->from) && hf_location_init(&to, c->to) &&
                   hf_location_compare(c->places, &from, &to, NULL) == HF_LOCATION_SAME;

    hf_location_release(&from);
    hf_location_release(&to);
    return is_same && !has_other_server(c);
}

/* Hadoop's configuration resolves each authority, whereas hdfs.namenodes applies to all of them. */
static bool resolves_to_source(const struct hf_copy *c)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *source;

    return c->places->config != NULL && c->places->config->hdfs_namenodes[0] == '\0' &&
           hf_files_by_uri_find(c->places, c->from, &source, path, NULL) == HF_OK &&
           strcmp(hf_files_object_server(source), hf_files_object_server(c->storage)) == 0;
}

static bool is_second_cluster(const struct hf_copy *c)
{
    const struct hf_uri from = hf_uri_parse(c->from);
    const struct hf_uri to = hf_uri_parse(c->to);

    return c->places->config == c->target_places->config && hf_uri_is_remote(c->to) &&
           !c->storage->ops->flat && strcmp(from.scheme, to.scheme) == 0 &&
           (from.authority_size != to.authority_size ||
            strncasecmp(from.authority, to.authority, to.authority_size) != 0) &&
           !resolves_to_source(c);
}

enum hf_status hf_copy_target_choose(struct hf_copy *c, const char *to, struct hf_error *err)
{
    struct hf_gc_entry entry;
    enum hf_status status = hf_copy_target_spell(to, c->to, err);

    if (status == HF_OK)
        status = hf_files_by_uri_find(c->target_places, c->to, &c->storage, c->path, err);
    if (status == HF_OK && hf_uri_local_path(c->to) != NULL)
        status = hf_mount_require(hf_uri_local_path(c->to), err);
    if (status != HF_OK)
        return status;
    if (is_second_cluster(c))
        return hf_error_set(err, HF_INVALID,
                            "the source and %.200s name different clusters, but the settings reach "
                            "only one. For one cluster, use the same name in both URIs; for two, "
                            "give the target its own settings (--to-config, or "
                            "mirror.target-config in the daemon)",
                            c->to);
    if (is_source(c))
        return hf_error_set(err, HF_INVALID, "%.300s is the source itself" USE_EMPTY, c->to);
    status = c->storage->ops->stat(c->storage, c->path, &entry, err);
    if (status == HF_OK && is_obstacle(c, c->path, entry.kind))
        return hf_error_set(err, HF_CONFLICT, "%.300s is %s" USE_EMPTY, c->to,
                            entry.kind == HF_GC_FILE ? "a file" : "not a directory");
    return status == HF_OK || status == HF_NOT_FOUND ? check_parents(c, err) : status;
}

/* ---------------------------------------------------------------------------- the content */

struct scan {
    struct hf_copy *copy;
    /* The first entry that is acceptable only in a directory of this copy. */
    char first[256];
    struct hf_error *err;
};

static int by_name(const void *name, const void *file)
{
    return strcmp(name, ((const struct hf_copy_file *)file)->name);
}

static struct hf_copy_file *file_named(const struct hf_copy *c, const char *name)
{
    size_t at = hf_search(name, c->files, c->count, sizeof *c->files, by_name);

    return at < c->count && by_name(name, &c->files[at]) == 0 ? &c->files[at] : NULL;
}

static enum hf_status not_empty(const struct hf_copy *c, const char *name, struct hf_error *err)
{
    return hf_error_set(err, HF_CONFLICT,
                        "%.200s contains '%.150s', which is not part of this copy" USE_EMPTY, c->to,
                        name);
}

static enum hf_status add_temporary(struct hf_copy *c, const char *name, struct hf_error *err)
{
    char **names = hf_grow((void *)c->temporaries, c->temporary_count, sizeof *names);

    if (names != NULL) {
        c->temporaries = names;
        names[c->temporary_count] = hf_strdup(name);
    }
    if (names == NULL || names[c->temporary_count] == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    c->temporary_count++;
    return HF_OK;
}

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct scan *s = arg;
    struct hf_copy *c = s->copy;
    struct hf_copy_file *file = file_named(c, entry->path);
    size_t temporary = file == NULL ? hf_gc_path_temporary(entry->path) : 0;
    char name[HF_GC_FILES_PATH_MAX];

    if (entry->kind == HF_GC_DIRECTORY) /* an empty one */
        return HF_OK;
    snprintf(name, sizeof name, "%.*s", temporary > 0 ? (int)temporary : (int)strlen(entry->path),
             entry->path);
    bool is_marker = strcmp(name, HF_COPY_MARKER) == 0 || strcmp(name, HF_COPY_LABEL) == 0;
    if (entry->kind != HF_GC_FILE ||
        (!is_marker && strcmp(name, "_metadata") != 0 && file_named(c, name) == NULL))
        return not_empty(c, entry->path, s->err);
    if (!is_marker && s->first[0] == '\0')
        snprintf(s->first, sizeof s->first, "%s", entry->path);
    if (temporary > 0)
        return add_temporary(c, entry->path, s->err);
    if (file != NULL) {
        file->is_there = true;
        file->size_there = entry->size;
        c->count_there++;
        c->bytes_there += file->size;
    }
    return HF_OK;
}

/* The marker is read first, because it outlasts the creation of _metadata. */
static enum hf_status read_owner(struct hf_copy *c, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];
    json_auto_t *marker = NULL;

    c->has_marker = c->has_metadata = false;
    enum hf_status status = hf_gc_path_in(path, err, c->path, HF_COPY_MARKER);
    if (status == HF_OK)
        status = hf_gc_store_json(c->storage, path, &marker, err);
    if (status == HF_OK && strcmp(hf_json_text(marker, "sha256"), c->digest) != 0 &&
        !HF_MUTANT(copy_trusts_any_marker))
        return hf_error_set(err, HF_CONFLICT,
                            "%.120s holds another unfinished copy, from '%.150s' to '%.120s'; "
                            "resume that copy, or delete the directory",
                            c->to, hf_json_text(marker, "from"), hf_json_text(marker, "to"));
    c->has_marker = status == HF_OK;
    if (status == HF_OK || status == HF_NOT_FOUND)
        status = hf_gc_path_in(path, err, c->path, "_metadata");
    if (status == HF_OK)
        status = hf_files_digest(c->storage, path, digest, err);
    if (status == HF_OK && strcmp(digest, c->digest) != 0)
        return hf_error_set(err, HF_CONFLICT,
                            "%.300s contains another checkpoint or savepoint" USE_EMPTY, c->to);
    c->has_metadata = status == HF_OK;
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_copy_target_scan(struct hf_copy *c, struct hf_error *err)
{
    struct scan s = {.copy = c, .err = err};

    while (c->temporary_count > 0)
        hf_free(c->temporaries[--c->temporary_count]);
    for (size_t i = 0; i < c->count; i++)
        c->files[i].is_there = false;
    c->count_there = 0;
    c->bytes_there = 0;
    enum hf_status status = read_owner(c, err);
    if (status == HF_OK)
        status = c->storage->ops->list(c->storage, c->path, true, on_entry, &s, err);
    if (status == HF_OK && s.first[0] != '\0' && !c->has_marker && !c->has_metadata &&
        !HF_MUTANT(copy_adopts_files))
        return not_empty(c, s.first, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_copy_target_write(const struct hf_copy *c, const char *name,
                                    struct hf_bytes bytes, struct hf_error *err)
{
    const struct hf_gc_content content = hf_files_content_of(&bytes);
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_gc_path_in(path, err, c->path, name);

    if (status == HF_OK)
        status = c->storage->ops->create_from(c->storage, path, &content, err);
    return status == HF_EXISTS ? HF_OK : status;
}

/* A retention recognizes any other copy by its name or by its files/ directory. */
enum hf_status hf_copy_target_label(const struct hf_copy *c, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    uint64_t id;

    enum hf_status status = resolve(c, path, err);
    if (status != HF_OK || HF_MUTANT(copy_has_no_label))
        return status;
    const char *name = hf_location_name(path);
    if (!hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id) && strncmp(name, "savepoint-", 10) != 0)
        return HF_OK;
    for (size_t i = 0; i < c->count; i++) {
        if (strncmp(c->files[i].name, "files/", 6) == 0)
            return HF_OK;
    }
    return hf_copy_target_write(c, HF_COPY_LABEL, HF_BYTES_OF_STRING(""), err);
}

/* Of two copies that start together, one creates the marker. Another copy may also have started and
 * finished since the plan, and the marker must not stay in its directory. */
enum hf_status hf_copy_target_claim(struct hf_copy *c, struct hf_error *err)
{
    char text[3 * HF_GC_FILES_PATH_MAX];

    if (c->has_marker || c->has_metadata)
        return HF_OK;
    json_auto_t *marker =
        json_pack("{s:s, s:s, s:s}", "from", c->from, "to", c->to, "sha256", c->digest);
    size_t size = json_dumpb(marker, text, sizeof text, JSON_COMPACT);
    if (size == 0 || size > sizeof text)
        return hf_error_set(err, HF_INVALID, "%.300s is not valid UTF-8, or is too long", c->from);
    enum hf_status status =
        hf_copy_target_write(c, HF_COPY_MARKER, (struct hf_bytes){(uint8_t *)text, size}, err);
    if (status == HF_OK)
        status = read_owner(c, err);
    if (status == HF_CONFLICT && c->has_marker)
        c->has_marker = hf_copy_scratch_remove(c->storage, c->path, HF_COPY_MARKER, NULL) != HF_OK;
    return status;
}
