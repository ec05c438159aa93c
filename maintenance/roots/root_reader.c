#include "maintenance/roots/root_reader.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/java_text.h"
#include "gc/formats/misplaced_files.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/storage/files_object.h"
#include "gc/sweep/checkpoints.h"
#include "gc/sweep/linked_files.h"
#include "loop/clock.h"
#include "maintenance/storage/mounts.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum {
    /* A checkpoint that references more directory names than this is not cached. */
    DIRECTORIES_BYTES_MAX = 64 * 1024,
    /* A younger file could be replaced by one with the same size and time. */
    SETTLED_MS = 60 * 1000,
    /* How long a failure of a storage, or the absence of a file, is remembered. */
    RETRY_MS = 30 * 1000,
    /* How long the directories that a borrower references are remembered. Until the next restore
     * they can only become fewer. */
    BORROWER_MS = 3600 * 1000,
};

static struct hf_gc_ref key_of(const char *format, ...) HF_PRINTF(1, 2);
static struct hf_gc_ref key_of(const char *format, ...)
{
    char text[2 * HF_GC_FILES_PATH_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    return hf_gc_ref_of(HF_BYTES_OF_STRING(text));
}

bool hf_root_is_checkpoint_name(const char *name)
{
    uint64_t id;

    return hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id);
}

bool hf_root_directory(const struct hf_root *root, char out[HF_GC_FILES_PATH_MAX])
{
    if (!hf_location_spell(HF_BYTES_OF_STRING(root->uri), out))
        return false;
    if (strcmp(hf_location_name(out), "_metadata") == 0)
        hf_location_parent(out, out);
    return true;
}

void hf_root_home(const char *directory, char out[HF_GC_FILES_PATH_MAX])
{
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s", directory);
    if (hf_root_is_checkpoint_name(hf_location_name(out)))
        hf_location_parent(out, out);
}

/* ---------------------------------------------------------------------------- storages */

/* The remote storage of a URI, unless a directory of the scope is on it. */
static bool other_storage(const struct hf_root_reader *r, const char *uri,
                          char out[HF_GC_FILES_PATH_MAX])
{
    if (!hf_uri_storage(uri, out, HF_GC_FILES_PATH_MAX))
        return false;
    for (size_t i = 0; i < r->scope_count; i++) {
        if (strncmp(r->scope[i].spelled, out, strlen(out)) == 0)
            return false;
    }
    return r->scope_count > 0;
}

/* Finds the storage and the path. Symbolic links are resolved here, because the storage of mounted
 * directories refuses the links of other users; what is read through one can only keep files. */
static enum hf_status locate(struct hf_root_reader *r, const char *directory,
                             struct hf_gc_files **out_files, char out_path[HF_GC_FILES_PATH_MAX])
{
    char storage[HF_GC_FILES_PATH_MAX];
    struct hf_location location;
    struct hf_bytes cause;
    uint64_t failed_ms;

    if (other_storage(r, directory, storage) &&
        hf_reference_cache_get(r->cache, key_of("down %s", storage), &failed_ms, &cause) &&
        hf_clock_now_ms() - failed_ms < RETRY_MS)
        return hf_error_set(&r->why, HF_UNAVAILABLE, "%s", (const char *)cause.data);
    if (!hf_location_init(&location, directory))
        return hf_error_set(&r->why, HF_NO_MEMORY, "out of memory");
    enum hf_status status =
        hf_files_by_uri_find(r->options->storages, location.resolved, out_files, out_path, &r->why);
    hf_location_release(&location);
    /* Otherwise each of a thousand roots would wait for its own timeout. */
    if (status == HF_OK && hf_files_object_is_silent(*out_files))
        return hf_error_set(&r->why, HF_UNAVAILABLE, "%s does not respond",
                            hf_files_object_uri(*out_files));
    return status;
}

static enum hf_status on_any_entry(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    (void)entry;
    return HF_EXISTS;
}

bool hf_root_is_vacant(struct hf_root_reader *r, const char *directory)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;

    return !hf_uri_is_remote(directory) &&
           (locate(r, directory, &files, path) != HF_OK ||
            files->ops->list(files, path, false, on_any_entry, NULL, &ignored) != HF_EXISTS);
}

/* `home` is the directory that a missing file belongs to. */
static bool is_mounted(struct hf_root_reader *r, const char *home)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    return hf_uri_is_remote(home) || (locate(r, home, &files, path) == HF_OK &&
                                      hf_mount_of_directory(path) >= HF_MOUNT_IN_USE);
}

/* Classifies the failure to open or list something in `home`. */
static enum hf_root_outcome outcome_of(struct hf_root_reader *r, enum hf_status status,
                                       const char *home)
{
    char storage[HF_GC_FILES_PATH_MAX];
    const struct hf_error why = r->why;
    struct hf_bytes cause;
    uint64_t failed_ms;

    if (status == HF_NOT_FOUND) {
        if (is_mounted(r, home) || HF_MUTANT(references_unmounted_is_gone)) {
            r->why = why;
            return HF_ROOT_GONE;
        }
        hf_error_set(&r->why, HF_UNAVAILABLE, "%.300s is not mounted here", home);
    } else if ((status == HF_UNAVAILABLE || status == HF_TIMEOUT) &&
               other_storage(r, home, storage)) {
        const struct hf_gc_ref key = key_of("down %s", storage);
        if (!hf_reference_cache_get(r->cache, key, &failed_ms, &cause) ||
            hf_clock_now_ms() - failed_ms >= RETRY_MS)
            hf_reference_cache_put(
                r->cache, key, hf_clock_now_ms(),
                (struct hf_bytes){(const uint8_t *)why.text, strlen(why.text) + 1});
    }
    return HF_ROOT_UNREACHABLE;
}

/* Opens a file in high-availability.storageDir. `uri` is a result of hf_location_spell. */
static enum hf_root_outcome open_ha_file(struct hf_root_reader *r, const char *uri,
                                         struct hf_file_source *file)
{
    char home[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    char resolved[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    hf_location_parent(uri, home);
    enum hf_status status = locate(r, home, &files, path);
    if (status == HF_OK && !hf_uri_is_remote(uri)) {
        status = hf_gc_path(resolved, &r->why, "%s/%s", path, hf_location_name(uri));
        uri = resolved;
    }
    if (status == HF_OK)
        status = hf_file_source_open(file, r->options->storages, uri, 0, &r->why);
    return status == HF_OK ? HF_ROOT_READ : outcome_of(r, status, home);
}

/* ---------------------------------------------------------------------------- references */

struct streaming {
    struct hf_root_reader *reading;
    const struct hf_root *root;
    const char *directory; /* "": the checkpoint has none */
    char home[HF_GC_FILES_PATH_MAX];
    /* The object has shown where the misplaced files of the _metadata are. */
    bool has_object;
    /* The referenced directories outside `home`, each with a NUL. It fails if one is unknown. */
    struct hf_buf *foreign;
    struct hf_gc_refs listed;
};

static void note_directory(struct streaming *s, const char *directory)
{
    struct hf_bytes text = {(const uint8_t *)directory, strlen(directory) + 1};

    if (s->foreign->failed != HF_OK ||
        (s->home[0] != '\0' && hf_path_is_below(directory, s->home)) ||
        hf_gc_refs_has(&s->listed, text))
        return;
    if (hf_gc_refs_add(&s->listed, text) != HF_OK)
        s->foreign->failed = HF_NO_MEMORY;
    else
        hf_buf_append(s->foreign, text.data, text.size);
}

static void note_origin(struct hf_root_reader *r, const char *uri)
{
    if (r->original == NULL)
        return;
    if (hf_path_is_below(uri, r->original))
        r->names_original = true;
    else if (strstr(uri, hf_location_name(r->original)) != NULL)
        r->names_namesake = true;
}

/* Whether the file is where the checkpoint's job writes. With create-subdir: false, the job's
 * directory may also contain the directories of other jobs. */
static bool is_own_file(const struct streaming *s, const char *uri)
{
    static const char *const own[] = {"/shared/", "/taskowned/", "/dstl/", "/chk-"};

    for (size_t i = 0; i < HF_COUNT_OF(own) && hf_path_is_below(uri, s->home); i++) {
        if (strncmp(uri + hf_path_size(s->home, 0), own[i], strlen(own[i])) == 0 ||
            HF_MUTANT(references_own_nested_directories))
            return true;
    }
    return false;
}

/* Records the checkpoint's directory and its _metadata. */
static void add_checkpoint(struct hf_root_reader *r, const struct hf_root *root,
                           const char *directory)
{
    char metadata[HF_GC_FILES_PATH_MAX];

    hf_reference_index_add_file(r->index, root, directory);
    if (hf_gc_path(metadata, NULL, "%s/_metadata", directory) == HF_OK)
        hf_reference_index_add_file(r->index, root, metadata);
}

/* Flink does not discard a checkpoint while a later one uses a file in its directory. */
static void add_state_file(struct streaming *s, const char *uri)
{
    char parent[HF_GC_FILES_PATH_MAX];

    hf_location_parent(uri, parent);
    note_directory(s, parent);
    const bool is_at_home = is_own_file(s, uri);
    if (s->root->kind == HF_ROOT_BORROWER && is_at_home)
        return;
    if (!is_at_home && s->reading->options->on_borrowed != NULL)
        s->reading->options->on_borrowed(s->reading->options->on_borrowed_arg, uri);
    if (!is_at_home && !hf_loan_set_add(s->reading->options->loans, s->home, uri))
        hf_reference_index_add_unknown(s->reading->index, s->root, NULL, "out of memory");
    hf_reference_index_add_file(s->reading->index, s->root, uri);
    if (hf_root_is_checkpoint_name(hf_location_name(parent)) && strcmp(parent, s->directory) != 0)
        add_checkpoint(s->reading, s->root, parent);
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct streaming *s = arg;
    char joined[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_bytes path = handle->path;

    if (handle->kind == HF_METADATA_INLINE)
        return HF_OK;
    if (handle->kind == HF_METADATA_RELATIVE) {
        if (hf_gc_path(joined, NULL, "%s/%.*s", s->directory, (int)path.size,
                       (const char *)path.data) != HF_OK)
            return HF_INVALID;
        path = HF_BYTES_OF_STRING(joined);
    }
    if (!hf_location_spell(path, uri))
        return HF_INVALID;
    if (handle->kind != HF_METADATA_RELATIVE)
        note_origin(s->reading, uri);
    add_state_file(s, uri);
    if (!s->has_object && hf_handle_may_be_misplaced(handle, s->directory)) {
        if (!s->reading->options->has_no_misplaced_files)
            hf_reference_index_add_name(s->reading->index, s->root, hf_location_name(uri));
        s->foreign->failed = HF_UNKNOWN;
    }
    return HF_OK;
}

/* Whether a directory of merged files is in the checkpoint's own job directory, which two jobs can
 * spell differently. A borrower stands for completed checkpoints, which need only the files that they
 * reference, so a possible match is enough. */
static bool is_own(const struct streaming *s, const char *uri)
{
    struct hf_location inner = {0};
    struct hf_location outer = {0};
    bool result = hf_path_is_below(uri, s->home) ||
                  (hf_location_init(&inner, uri) && hf_location_init(&outer, s->home) &&
                   (hf_path_is_below(inner.resolved, outer.resolved) ||
                    (s->root->kind == HF_ROOT_BORROWER && hf_uri_is_remote(uri) &&
                     hf_location_may_be_in(uri, &outer))));

    hf_location_release(&inner);
    hf_location_release(&outer);
    return result;
}

static enum hf_status on_merged_directory(void *arg, struct hf_bytes path, bool shared)
{
    struct streaming *s = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    (void)shared;
    if (!hf_location_spell(path, uri))
        return HF_INVALID;
    if (!is_own(s, uri))
        hf_reference_index_add_tree(s->reading->index, s->root, uri);
    note_directory(s, uri);
    return HF_OK;
}

static enum hf_status on_object_file(void *arg, const struct hf_state_file *file,
                                     struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];

    if (file->local_name.size > 0) /* it was already reported without that name */
        return HF_OK;
    if (!hf_location_spell(HF_BYTES_OF_STRING(file->uri), uri))
        return hf_error_set(err, HF_TOO_LARGE, "a path in it is too long");
    add_state_file(arg, uri);
    return HF_OK;
}

/* The files of an object that belongs to another checkpoint are kept too, but prove nothing. */
static enum hf_root_outcome stream_object(struct hf_root_reader *r, const struct hf_root *root,
                                          const char *directory, struct hf_buf *foreign)
{
    struct streaming s = {.reading = r, .root = root, .directory = directory, .foreign = foreign};
    struct hf_completed_file completed = {.file = on_object_file, .arg = &s};
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_file_source file;

    if (!hf_location_spell(HF_BYTES_OF_STRING(root->object), uri)) {
        hf_error_set(&r->why, HF_INVALID, "the path of its object is too long");
        return HF_ROOT_UNREADABLE;
    }
    enum hf_root_outcome outcome = open_ha_file(r, uri, &file);
    if (outcome != HF_ROOT_READ)
        return outcome;
    hf_root_home(directory, s.home);
    hf_gc_refs_init(&s.listed, DIRECTORIES_BYTES_MAX);
    enum hf_status status = hf_completed_file_read(&file.source, &completed, &r->why);
    hf_gc_refs_release(&s.listed);
    hf_file_source_close(&file);
    if (status == HF_OK && (!completed.has_states || completed.id != root->checkpoint ||
                            (completed.job[0] != '\0' && strcmp(completed.job, root->job) != 0)))
        status = hf_error_set(&r->why, HF_INVALID, "it does not list the state of this checkpoint");
    if (status == HF_OK)
        return HF_ROOT_READ;
    hf_error_wrap(&r->why, status, "%.300s", uri);
    return HF_ROOT_UNREADABLE;
}

/* False: the _metadata has to do. No other server is contacted for a job that is known to use only
 * its own directory. */
static bool read_object(struct hf_root_reader *r, const struct hf_root *root, const char *directory,
                        struct hf_buf *foreign)
{
    char storage[HF_GC_FILES_PATH_MAX];

    return root->object[0] != '\0' && !HF_MUTANT(references_ignore_objects) &&
           !(root->self_contained && other_storage(r, root->object, storage)) &&
           stream_object(r, root, directory, foreign) == HF_ROOT_READ;
}

static enum hf_root_outcome stream_metadata(struct hf_root_reader *r, const struct hf_root *root,
                                            const char *directory, bool has_object,
                                            struct hf_buf *foreign)
{
    struct streaming s = {.reading = r,
                          .root = root,
                          .directory = directory,
                          .has_object = has_object,
                          .foreign = foreign};
    const struct hf_metadata_visitor visitor = {
        .arg = &s, .handle = on_handle, .folder = on_merged_directory};
    char path[HF_GC_FILES_PATH_MAX];
    char metadata[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_source file;
    struct hf_error why = {0};

    hf_root_home(directory, s.home);
    enum hf_status status = locate(r, directory, &files, path);
    if (status == HF_OK)
        status = hf_gc_path(metadata, &r->why, "%s/_metadata", path);
    if (status == HF_OK)
        status = hf_gc_source_open(&file, files, metadata, &r->why);
    if (status != HF_OK)
        return outcome_of(r, status, s.home);
    if (root->kind != HF_ROOT_BORROWER)
        add_checkpoint(r, root, directory);
    hf_gc_refs_init(&s.listed, DIRECTORIES_BYTES_MAX);
    status = hf_gc_metadata_read_linked(files, directory, &file.source, &visitor, &why);
    hf_gc_refs_release(&s.listed);
    hf_gc_source_close(&file);
    if (status == HF_OK)
        return HF_ROOT_READ;
    hf_error_set(&r->why, status, "%.200s/_metadata: %.200s", directory,
                 why.text[0] != '\0' ? why.text : "a path in it is too long");
    return status == HF_NOT_FOUND ? HF_ROOT_GONE : HF_ROOT_UNREADABLE;
}

/* The path that a job's directory would have if its storage were mounted where the scope is. */
static bool stand_in(const struct hf_location *scope, const char *home, int variant,
                     char out[HF_GC_FILES_PATH_MAX])
{
    const char *name = hf_location_name(home);
    char parent[HF_GC_FILES_PATH_MAX];

    if (variant == 0 && strcmp(name, hf_location_name(scope->spelled)) == 0)
        return hf_gc_path(out, NULL, "%s", scope->spelled) == HF_OK;
    if (!hf_gc_job_is_valid(HF_BYTES_OF_STRING(name)))
        return false;
    hf_location_parent(scope->spelled, parent);
    return hf_gc_path(out, NULL, "%s/%s", variant == 0 ? parent : scope->spelled, name) == HF_OK;
}

static void stand_in_begin(struct hf_root_reader *r, const char *home)
{
    r->original = home;
    r->names_original = r->names_namesake = false;
}

/* Jobs with a fixed ID have directories of the same name. The absolute paths in a _metadata show
 * where it was written. `is_plausible` decides if it has none that do. */
static bool stand_in_end(struct hf_root_reader *r, enum hf_root_outcome outcome, bool is_plausible)
{
    r->original = NULL;
    return outcome == HF_ROOT_READ && (r->names_original || (is_plausible && !r->names_namesake) ||
                                       HF_MUTANT(references_trust_namesake));
}

static enum hf_root_outcome read_stand_in(struct hf_root_reader *r, const struct hf_root *root,
                                          const char *directory)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);
    const struct hf_error why = r->why;
    char home[HF_GC_FILES_PATH_MAX];
    char here[HF_GC_FILES_PATH_MAX];
    char checkpoint[HF_GC_FILES_PATH_MAX];

    hf_root_home(directory, home);
    for (size_t i = 0; i < 2 * r->scope_count; i++) {
        if (!stand_in(&r->scope[i / 2], home, (int)(i % 2), here) ||
            hf_gc_path(checkpoint, NULL, "%s%s", here, directory + strlen(home)) != HF_OK)
            continue;
        stand_in_begin(r, home);
        if (stand_in_end(r, stream_metadata(r, root, checkpoint, false, &foreign), true))
            return HF_ROOT_READ;
    }
    r->why = why;
    return HF_ROOT_UNREACHABLE;
}

/* ---------------------------------------------------------------------------- the cache */

/* Identifies one _metadata. A checkpoint that a source describes needs no request for that. */
static bool identity_of(struct hf_root_reader *r, const struct hf_root *root, const char *directory,
                        struct hf_gc_ref *out)
{
    char path[HF_GC_FILES_PATH_MAX];
    char metadata[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry = {0};

    if (root->started_ms == 0 && root->run == 0 &&
        (r->options->cache == NULL || locate(r, directory, &files, path) != HF_OK ||
         hf_gc_path(metadata, NULL, "%s/_metadata", path) != HF_OK ||
         files->ops->stat(files, metadata, &entry, &r->why) != HF_OK || entry.modified_ms == 0 ||
         entry.modified_ms + SETTLED_MS > hf_clock_wall_ms()))
        return false;
    *out = key_of("file %s %s %s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64, directory,
                  root->cluster, root->job, root->started_ms, root->run, entry.size,
                  entry.modified_ms);
    return true;
}

/* Identifies the checkpoints that one run of a job writes to one directory. */
static bool lineage_of(const struct hf_root *root, const char *directory, const char *home,
                       struct hf_gc_ref *out)
{
    if (root->run == 0 || root->state != HF_ROOT_ACTIVE || !hf_root_has_checkpoint(root) ||
        !hf_root_is_checkpoint_name(hf_location_name(directory)))
        return false;
    *out = key_of("run %s %s %s %s %" PRIu64, home, root->source, root->cluster, root->job,
                  HF_MUTANT(references_cache_outlives_restore) ? 0 : root->run);
    return true;
}

static struct hf_gc_ref gone_key(struct hf_gc_ref identity)
{
    return (struct hf_gc_ref){~identity.high, identity.low};
}

/* An undo can bring a deleted checkpoint back, so its absence is remembered only briefly. */
static bool was_gone(struct hf_root_reader *r, struct hf_gc_ref identity)
{
    struct hf_bytes none;
    uint64_t seen_ms;

    return hf_reference_cache_get(r->cache, gone_key(identity), &seen_ms, &none) &&
           hf_clock_now_ms() - seen_ms < RETRY_MS;
}

/* Whether the cache shows that the checkpoint references nothing in the scope. */
static bool is_cached_outside(struct hf_root_reader *r, struct hf_gc_ref key, uint64_t checkpoint)
{
    struct hf_bytes texts;
    uint64_t cached;

    if (!hf_reference_cache_get(r->cache, key, &cached, &texts) || cached > checkpoint)
        return false;
    for (size_t at = 0; at < texts.size; at += strlen((const char *)texts.data + at) + 1) {
        if (hf_reference_index_covers(r->index, (const char *)texts.data + at))
            return false;
    }
    return true;
}

/* ---------------------------------------------------------------------------- one root */

bool hf_root_is_first_scope(const struct hf_root_reader *r, const char *home)
{
    struct hf_location location;

    if (r->scope_count == 0 || !hf_location_init(&location, home))
        return false;
    bool is_same = strcmp(location.resolved, r->scope[0].resolved) == 0;
    hf_location_release(&location);
    return is_same;
}

bool hf_root_is_read_by_caller(const struct hf_root_reader *r, const char *home)
{
    return r->options->skips_first_scope && hf_root_is_first_scope(r, home);
}

/* The caller reads the _metadata, and keeps misplaced files by their names. That does not show which
 * discard has such a file. */
static void read_for_caller(struct hf_root_reader *r, const struct hf_root *root,
                            const char *directory)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);

    add_checkpoint(r, root, directory);
    if (!read_object(r, root, directory, &foreign) && r->options->finds_misplaced_files)
        stream_metadata(r, root, directory, false, &foreign);
}

/* Without a directory there is no _metadata, and the state is in the object. It references files
 * only after a restore, or with the changelog backend. */
static enum hf_root_outcome read_without_directory(struct hf_root_reader *r,
                                                   const struct hf_root *root)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);
    const struct hf_gc_ref key = key_of("object %s", root->object);
    char storage[HF_GC_FILES_PATH_MAX];

    if (root->object[0] == '\0' || is_cached_outside(r, key, 0) ||
        (root->self_contained && other_storage(r, root->object, storage)))
        return HF_ROOT_READ;
    enum hf_root_outcome outcome = stream_object(r, root, "", &foreign);
    if (outcome == HF_ROOT_READ && foreign.failed == HF_OK)
        hf_reference_cache_put(r->cache, key, 0, hf_buf_bytes(&foreign));
    return root->self_contained ? HF_ROOT_READ : outcome;
}

enum hf_root_outcome hf_root_read_checkpoint(struct hf_root_reader *r, const struct hf_root *root)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    char storage[HF_GC_FILES_PATH_MAX];
    struct hf_gc_ref lineage;
    struct hf_gc_ref identity;

    if (root->uri[0] == '\0')
        return read_without_directory(r, root);
    if (!hf_root_directory(root, directory)) {
        hf_error_set(&r->why, HF_INVALID, "its path is too long");
        return HF_ROOT_UNREADABLE;
    }
    hf_root_home(directory, home);
    bool is_near = hf_reference_index_overlaps(r->index, home);
    if (is_near && root->state == HF_ROOT_ACTIVE && strcmp(home, directory) != 0 &&
        hf_root_is_read_by_caller(r, home)) {
        read_for_caller(r, root, directory);
        return HF_ROOT_READ;
    }
    /* No other server is contacted for a job that is known to use only its own directory. */
    if (!is_near && root->self_contained && other_storage(r, directory, storage))
        return HF_ROOT_READ;
    bool has_lineage = lineage_of(root, directory, home, &lineage);
    if (!is_near && has_lineage && is_cached_outside(r, lineage, root->checkpoint))
        return HF_ROOT_READ;
    bool has_identity = !is_near && identity_of(r, root, directory, &identity);
    if (has_identity && is_cached_outside(r, identity, root->checkpoint))
        return HF_ROOT_READ;
    if (has_identity && root->state != HF_ROOT_ACTIVE && was_gone(r, identity))
        return HF_ROOT_GONE;
    bool has_object =
        (is_near || !root->self_contained) && read_object(r, root, directory, &foreign);
    enum hf_root_outcome outcome = stream_metadata(r, root, directory, has_object, &foreign);
    if (!is_near && root->self_contained)
        outcome = HF_ROOT_READ;
    if (has_identity && outcome == HF_ROOT_GONE)
        hf_reference_cache_put(r->cache, gone_key(identity), hf_clock_now_ms(),
                               (struct hf_bytes){0});
    if (outcome == HF_ROOT_READ && foreign.failed == HF_OK) {
        if (has_lineage)
            hf_reference_cache_put(r->cache, lineage, root->checkpoint, hf_buf_bytes(&foreign));
        if (has_identity)
            hf_reference_cache_put(r->cache, identity, 0, hf_buf_bytes(&foreign));
    }
    return outcome == HF_ROOT_UNREACHABLE ? read_stand_in(r, root, directory) : outcome;
}

/* Writes the checkpoint pointer or restore path of a serialized object, or "" if it has none. */
static enum hf_root_outcome parse_handle(struct hf_root_reader *r, const struct hf_root *root,
                                         const struct hf_java_stream *stream,
                                         char out[HF_GC_FILES_PATH_MAX], uint64_t *out_started_ms)
{
    const struct hf_java *top =
        stream != NULL && hf_java_count(stream) == 1 ? hf_java_at(stream, 0) : NULL;
    const bool is_checkpoint = hf_root_has_checkpoint(root);
    const struct hf_java *text =
        is_checkpoint
            ? hf_java_child(top, "externalPointer")
            : hf_java_child(hf_java_child(top, "savepointRestoreSettings"), "restorePath");
    bool is_understood = top != NULL && !is_checkpoint;

    out[0] = '\0';
    *out_started_ms = is_checkpoint ? hf_java_number(top, "timestamp") : 0;
    if (text != NULL)
        is_understood = hf_java_string(text, out, HF_GC_FILES_PATH_MAX);
    /* JobManagerCheckpointStorage keeps all state in the handle file. */
    if (is_understood && strcmp(out, "<checkpoint-not-externally-addressable>") == 0)
        out[0] = '\0';
    if (is_understood)
        return HF_ROOT_READ;
    hf_error_set(&r->why, HF_INVALID, "%.300s is not a serialized %s", root->uri,
                 is_checkpoint ? "checkpoint" : "job graph");
    return HF_ROOT_UNREADABLE;
}

/* Flink gives each handle file a random name and never changes it, so the name is its identity. */
enum hf_root_outcome hf_root_read_handle(struct hf_root_reader *r, const struct hf_root *root,
                                         char out[HF_GC_FILES_PATH_MAX], uint64_t *out_started_ms)
{
    struct hf_file_source file;
    const struct hf_gc_ref key =
        key_of("handle %s %s %" PRIu64, root->uri, root->job, root->checkpoint);
    char uri[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    struct hf_bytes cached;

    if (!hf_location_spell(HF_BYTES_OF_STRING(root->uri), uri)) {
        hf_error_set(&r->why, HF_INVALID, "its path is too long");
        return HF_ROOT_UNREADABLE;
    }
    hf_reference_index_add_file(r->index, root, uri);
    if (hf_reference_cache_get(r->cache, key, out_started_ms, &cached)) {
        memcpy(out, cached.data, cached.size);
        return HF_ROOT_READ;
    }
    enum hf_root_outcome outcome = open_ha_file(r, uri, &file);
    if (outcome != HF_ROOT_READ)
        return outcome;
    hf_location_parent(uri, home);
    struct hf_java_stream *stream = NULL;
    enum hf_status status = hf_java_read_outline(&file.source, &stream, &r->why);
    hf_file_source_close(&file);
    if (file.failed || (status != HF_OK && status != HF_INVALID))
        return outcome_of(r, hf_error_wrap(&r->why, status, "%.300s was not checked", uri), home);
    outcome = parse_handle(r, root, stream, out, out_started_ms);
    hf_java_stream_free(stream);
    if (outcome == HF_ROOT_READ)
        hf_reference_cache_put(r->cache, key, *out_started_ms,
                               (struct hf_bytes){(const uint8_t *)out, strlen(out) + 1});
    return outcome;
}

/* ---------------------------------------------------------------------------- successors */

static enum hf_root_outcome read_later(struct hf_root_reader *r, const struct hf_root *of,
                                       const char *home, uint64_t after, struct hf_buf *foreign)
{
    struct hf_gc_checkpoints there = {0};
    char path[HF_GC_FILES_PATH_MAX];
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files = NULL;
    enum hf_root_outcome outcome = HF_ROOT_GONE;
    int empty = 0;

    enum hf_status status = locate(r, home, &files, path);
    for (int round = 0; status == HF_OK && outcome == HF_ROOT_GONE && empty < 2; round++) {
        status =
            round < HF_GC_ROUNDS_MAX
                ? hf_gc_checkpoints_list(files, path, NULL, &there, &r->why)
                : hf_error_set(
                      &r->why, HF_CONFLICT,
                      "the checkpoints in %.300s are replaced faster than they can be read", home);
        empty++;
        for (size_t i = 0; status == HF_OK && outcome <= HF_ROOT_GONE && i < there.count; i++) {
            struct hf_root later = *of;
            if (there.list[i].id <= after)
                continue;
            empty = 0;
            status = hf_gc_path(directory, &r->why, "%s/chk-%" PRIu64, home, there.list[i].id);
            if (of->kind != HF_ROOT_BORROWER) {
                later.kind = HF_ROOT_CHECKPOINT;
                later.uri = directory;
                later.object = "";
                later.checkpoint = there.list[i].id;
                later.is_checkpoint_zero = false;
            }
            enum hf_root_outcome one = status == HF_OK
                                           ? stream_metadata(r, &later, directory, false, foreign)
                                           : HF_ROOT_GONE;
            if (one != HF_ROOT_GONE)
                outcome = one;
        }
    }
    hf_free(there.list);
    if (status == HF_OK && outcome == HF_ROOT_GONE)
        status = HF_NOT_FOUND; /* a directory that is not mounted is listed as empty */
    return status == HF_OK ? outcome : outcome_of(r, status, home);
}

enum hf_root_outcome hf_root_read_later(struct hf_root_reader *r, const struct hf_root *of,
                                        const char *home, uint64_t after)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);

    return read_later(r, of, home, after, &foreign);
}

bool hf_root_read_other_borrower(struct hf_root_reader *r, const struct hf_root *root)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);
    char home[HF_GC_FILES_PATH_MAX];

    if (root->uri[0] == '\0' || !hf_location_spell(HF_BYTES_OF_STRING(root->uri), home) ||
        hf_uri_is_remote(home) != hf_uri_is_remote(r->scope[0].spelled))
        return false;
    const struct hf_gc_ref key = key_of("borrower %s %s %s %" PRIu64, home, root->job, root->lender,
                                        hf_clock_now_ms() / BORROWER_MS);
    if (is_cached_outside(r, key, 0))
        return true;
    bool is_read = read_later(r, root, home, 0, &foreign) <= HF_ROOT_GONE;
    if (is_read && foreign.failed == HF_OK)
        hf_reference_cache_put(r->cache, key, 0, hf_buf_bytes(&foreign));
    return is_read;
}

bool hf_root_read_later_in_stand_in(struct hf_root_reader *r, const struct hf_root *of,
                                    const char *home, uint64_t after)
{
    char here[HF_GC_FILES_PATH_MAX];
    const struct hf_error why = r->why;
    bool is_read = false;

    for (size_t i = 0; !is_read && i < 2 * r->scope_count; i++) {
        const struct hf_location *scope = &r->scope[i / 2];
        if (!stand_in(scope, home, (int)(i % 2), here))
            continue;
        stand_in_begin(r, home);
        is_read = stand_in_end(r, hf_root_read_later(r, of, here, after),
                               strcmp(here, scope->spelled) != 0);
    }
    r->why = why;
    return is_read;
}

enum hf_root_outcome hf_root_read_writer(struct hf_root_reader *r, const struct hf_root *of,
                                         const char *uri, uint64_t after)
{
    char home[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), home))
        return HF_ROOT_GONE;
    enum hf_root_outcome outcome = hf_root_read_later(r, of, home, after);
    return outcome == HF_ROOT_UNREACHABLE && hf_root_read_later_in_stand_in(r, of, home, after)
               ? HF_ROOT_READ
               : outcome;
}

bool hf_root_home_is_gone(struct hf_root_reader *r, const char *home)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;

    return locate(r, home, &files, path) == HF_OK &&
           files->ops->stat(files, path, &entry, &r->why) == HF_NOT_FOUND;
}
