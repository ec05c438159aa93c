/* Reads the roots job by job, because the roots of one job stand in for each other: a running job
 * deletes a checkpoint only after it has completed a later one, and from then on it needs no file
 * that the later one does not reference. */
#include "maintenance/roots/references.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/formats/java.h"
#include "maintenance/storage/file_source.h"
#include "gc/sweep/checkpoints.h"
#include "loop/clock.h"
#include "maintenance/roots/reference_index.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* A checkpoint that references more directory names than this is not cached. */
    DIRECTORIES_BYTES_MAX = 64 * 1024,
    /* A younger file could be replaced by one with the same size and time. */
    SETTLED_MS = 60 * 1000,
    /* How long a storage that did not respond is left alone. */
    RETRY_MS = 30 * 1000,
    LOADS_MAX = 4,
};

enum outcome {
    READ,
    GONE,        /* the storage is there, and the file is not */
    UNREACHABLE, /* the storage is not mounted, not configured, or does not respond */
    UNREADABLE,
};

struct reading {
    const struct hf_references_options *options;
    struct hf_references *index;
    /* The options' cache, or one for this reading alone. */
    struct hf_reference_cache *cache;
    const struct hf_location *scope;
    size_t scope_count;
    /* Identifies the set of roots that were gone without a successor; 0: none. */
    uint64_t vanished;
    /* The cause of the last outcome other than READ. */
    struct hf_error why;
};

/* A root and what became of it. A handle is replaced by the root that it contains. */
struct item {
    struct hf_root root;
    char *owned_uri;
    enum outcome outcome;
    char *cause;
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

static bool is_checkpoint_name(const char *name)
{
    uint64_t id;

    return hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id);
}

/* The directory of a checkpoint root, which may name the _metadata in it. */
static bool directory_of(const struct hf_root *root, char out[HF_GC_FILES_PATH_MAX])
{
    if (!hf_location_spell(HF_BYTES_OF_STRING(root->uri), out))
        return false;
    if (strcmp(hf_location_name(out), "_metadata") == 0)
        hf_location_parent(out, out);
    return true;
}

/* The directory that has a checkpoint's own files: the job's for chk-N, otherwise its own. */
static void home_of(const char *directory, char out[HF_GC_FILES_PATH_MAX])
{
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s", directory);
    if (is_checkpoint_name(hf_location_name(out)))
        hf_location_parent(out, out);
}

/* ---------------------------------------------------------------------------- storages */

/* The remote storage of a URI, unless a directory of the scope is on it. */
static bool other_storage(const struct reading *r, const char *uri, char out[HF_GC_FILES_PATH_MAX])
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
static enum hf_status locate(struct reading *r, const char *directory,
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
    return status;
}

static enum hf_status on_any_entry(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    (void)entry;
    return HF_EXISTS;
}

/* A missing mount looks like deleted files. `home` is the directory that a missing file belongs to.
 * The storage is there if that directory exists, or if its parent is not empty. */
static bool is_mounted(struct reading *r, const char *home)
{
    char parent[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;

    if (hf_uri_is_remote(home))
        return true;
    if (locate(r, home, &files, path) != HF_OK)
        return false;
    enum hf_status status = files->ops->list(files, path, false, on_any_entry, NULL, &ignored);
    if (status == HF_OK || status == HF_EXISTS)
        return true;
    hf_location_parent(home, parent);
    return strcmp(parent, "/") != 0 && locate(r, parent, &files, path) == HF_OK &&
           files->ops->list(files, path, false, on_any_entry, NULL, &ignored) == HF_EXISTS;
}

/* Classifies the failure to open or list something in `home`. */
static enum outcome outcome_of(struct reading *r, enum hf_status status, const char *home)
{
    char storage[HF_GC_FILES_PATH_MAX];
    const struct hf_error why = r->why;
    struct hf_bytes cause;
    uint64_t failed_ms;

    if (status == HF_NOT_FOUND) {
        if (is_mounted(r, home) || HF_MUTANT(references_unmounted_is_gone)) {
            r->why = why;
            return GONE;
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
    return UNREACHABLE;
}

/* ---------------------------------------------------------------------------- _metadata */

struct streaming {
    struct reading *reading;
    const struct hf_root *root;
    const char *directory;
    char home[HF_GC_FILES_PATH_MAX];
    /* The referenced directories outside `home`, each with a NUL. */
    struct hf_buf *foreign;
    struct hf_gc_refs listed;
};

static void note_directory(struct streaming *s, const char *directory)
{
    struct hf_bytes text = {(const uint8_t *)directory, strlen(directory) + 1};

    if (s->foreign->failed != HF_OK || hf_path_is_below(directory, s->home) ||
        hf_gc_refs_has(&s->listed, text))
        return;
    if (hf_gc_refs_add(&s->listed, text) != HF_OK)
        s->foreign->failed = HF_NO_MEMORY;
    else
        hf_buf_append(s->foreign, text.data, text.size);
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
    if (s->root->kind != HF_ROOT_BORROWER || !hf_path_is_below(uri, s->home))
        hf_reference_index_add_file(s->reading->index, s->root, uri);
    hf_location_parent(uri, uri);
    note_directory(s, uri);
    return HF_OK;
}

static enum hf_status on_merged_directory(void *arg, struct hf_bytes path, bool shared)
{
    struct streaming *s = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    (void)shared;
    if (!hf_location_spell(path, uri))
        return HF_INVALID;
    if (!hf_path_is_below(uri, s->home))
        hf_reference_index_add_tree(s->reading->index, s->root, uri);
    note_directory(s, uri);
    return HF_OK;
}

/* Records the checkpoint's directory and its _metadata. */
static void add_checkpoint(struct reading *r, const struct hf_root *root, const char *directory)
{
    char metadata[HF_GC_FILES_PATH_MAX];

    hf_reference_index_add_file(r->index, root, directory);
    if (hf_gc_path(metadata, NULL, "%s/_metadata", directory) == HF_OK)
        hf_reference_index_add_file(r->index, root, metadata);
}

static enum outcome stream_metadata(struct reading *r, const struct hf_root *root,
                                    const char *directory, struct hf_buf *foreign)
{
    struct streaming s = {.reading = r, .root = root, .directory = directory, .foreign = foreign};
    const struct hf_metadata_visitor visitor = {
        .arg = &s, .handle = on_handle, .folder = on_merged_directory};
    char path[HF_GC_FILES_PATH_MAX];
    char metadata[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_source file;
    struct hf_error why = {0};

    home_of(directory, s.home);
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
    status = hf_metadata_read(&file.source, &visitor, &why);
    hf_gc_refs_release(&s.listed);
    hf_gc_source_close(&file);
    if (status == HF_OK)
        return READ;
    hf_error_set(&r->why, status, "%.200s/_metadata: %.200s", directory,
                 why.text[0] != '\0' ? why.text : "a path in it is too long");
    return status == HF_NOT_FOUND ? GONE : UNREADABLE;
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

static enum outcome read_stand_in(struct reading *r, const struct hf_root *root,
                                  const char *directory)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);
    const struct hf_error why = r->why;
    char home[HF_GC_FILES_PATH_MAX];
    char here[HF_GC_FILES_PATH_MAX];
    char checkpoint[HF_GC_FILES_PATH_MAX];

    home_of(directory, home);
    for (size_t i = 0; i < 2 * r->scope_count; i++) {
        if (stand_in(&r->scope[i / 2], home, (int)(i % 2), here) &&
            hf_gc_path(checkpoint, NULL, "%s%s", here, directory + strlen(home)) == HF_OK &&
            stream_metadata(r, root, checkpoint, &foreign) == READ)
            return READ;
    }
    r->why = why;
    return UNREACHABLE;
}

/* ---------------------------------------------------------------------------- the cache */

/* Identifies one _metadata. A checkpoint that a source describes needs no request for that. */
static bool identity_of(struct reading *r, const struct hf_root *root, const char *directory,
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
    if (root->run == 0 || root->state != HF_ROOT_ACTIVE || root->checkpoint == 0 ||
        !is_checkpoint_name(hf_location_name(directory)))
        return false;
    *out = key_of("run %s %s %s %s %" PRIu64, home, root->source, root->cluster, root->job,
                  HF_MUTANT(references_cache_outlives_restore) ? 0 : root->run);
    return true;
}

/* Whether the cache shows that the checkpoint references nothing in the scope. */
static bool is_cached_outside(struct reading *r, struct hf_gc_ref key, uint64_t checkpoint)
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

static bool is_read_by_caller(const struct reading *r, const char *home)
{
    struct hf_location location;

    if (!r->options->skips_first_scope || !hf_location_init(&location, home))
        return false;
    bool is_same = strcmp(location.resolved, r->scope[0].resolved) == 0;
    hf_location_release(&location);
    return is_same;
}

static enum outcome read_checkpoint(struct reading *r, const struct hf_root *root)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    char storage[HF_GC_FILES_PATH_MAX];
    struct hf_gc_ref lineage;
    struct hf_gc_ref identity;

    if (!directory_of(root, directory)) {
        hf_error_set(&r->why, HF_INVALID, "its path is too long");
        return UNREADABLE;
    }
    home_of(directory, home);
    bool is_near = hf_reference_index_overlaps(r->index, home);
    if (is_near && root->state == HF_ROOT_ACTIVE && strcmp(home, directory) != 0 &&
        is_read_by_caller(r, home)) {
        add_checkpoint(r, root, directory);
        return READ;
    }
    /* No other server is contacted for a job that is known to use only its own directory. */
    if (!is_near && root->self_contained && other_storage(r, directory, storage))
        return READ;
    bool has_lineage = lineage_of(root, directory, home, &lineage);
    if (!is_near && has_lineage && is_cached_outside(r, lineage, root->checkpoint))
        return READ;
    bool has_identity = !is_near && identity_of(r, root, directory, &identity);
    if (has_identity && is_cached_outside(r, identity, root->checkpoint))
        return READ;
    enum outcome outcome = stream_metadata(r, root, directory, &foreign);
    if (outcome == READ && foreign.failed == HF_OK) {
        if (has_lineage)
            hf_reference_cache_put(r->cache, lineage, root->checkpoint, hf_buf_bytes(&foreign));
        if (has_identity)
            hf_reference_cache_put(r->cache, identity, 0, hf_buf_bytes(&foreign));
    }
    return outcome == UNREACHABLE ? read_stand_in(r, root, directory) : outcome;
}

/* Writes the checkpoint pointer or restore path of a serialized object, or "" if it has none. */
static enum outcome parse_handle(struct reading *r, const struct hf_root *root,
                                 const struct hf_java_stream *stream,
                                 char out[HF_GC_FILES_PATH_MAX], uint64_t *out_started_ms)
{
    const struct hf_java *top =
        stream != NULL && hf_java_count(stream) == 1 ? hf_java_at(stream, 0) : NULL;
    const struct hf_java *text =
        root->checkpoint != 0
            ? hf_java_child(top, "externalPointer")
            : hf_java_child(hf_java_child(top, "savepointRestoreSettings"), "restorePath");
    bool is_understood = top != NULL && root->checkpoint == 0;

    out[0] = '\0';
    *out_started_ms = root->checkpoint != 0 ? hf_java_number(top, "timestamp") : 0;
    if (text != NULL)
        is_understood =
            text->kind == HF_JAVA_STRING && hf_bytes_text(text->text, out, HF_GC_FILES_PATH_MAX);
    if (is_understood)
        return READ;
    hf_error_set(&r->why, HF_INVALID, "%.300s is not a serialized %s", root->uri,
                 root->checkpoint != 0 ? "checkpoint" : "job graph");
    return UNREADABLE;
}

/* Flink gives each handle file a random name and never changes it, so the name is its identity. */
static enum outcome read_handle(struct reading *r, const struct hf_root *root,
                                char out[HF_GC_FILES_PATH_MAX], uint64_t *out_started_ms)
{
    struct hf_file_source file;
    const struct hf_gc_ref key =
        key_of("handle %s %s %" PRIu64, root->uri, root->job, root->checkpoint);
    char uri[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_bytes cached;

    if (!hf_location_spell(HF_BYTES_OF_STRING(root->uri), uri)) {
        hf_error_set(&r->why, HF_INVALID, "its path is too long");
        return UNREADABLE;
    }
    hf_reference_index_add_file(r->index, root, uri);
    if (hf_reference_cache_get(r->cache, key, out_started_ms, &cached)) {
        memcpy(out, cached.data, cached.size);
        return READ;
    }
    hf_location_parent(uri, home);
    enum hf_status status = locate(r, home, &files, path);
    if (status == HF_OK && !hf_uri_is_remote(uri))
        status = hf_gc_path(uri, &r->why, "%s/%s", path, hf_location_name(root->uri));
    if (status == HF_OK)
        status = hf_file_source_open(&file, r->options->storages, uri, 0, &r->why);
    if (status != HF_OK)
        return outcome_of(r, status, home);
    struct hf_java_stream *stream = NULL;
    status = hf_java_read_outline(&file.source, &stream, &r->why);
    hf_file_source_close(&file);
    if (file.failed || (status != HF_OK && status != HF_INVALID))
        return outcome_of(r, hf_error_wrap(&r->why, status, "%.300s was not checked", uri), home);
    enum outcome outcome = parse_handle(r, root, stream, out, out_started_ms);
    hf_java_stream_free(stream);
    if (outcome == READ)
        hf_reference_cache_put(r->cache, key, *out_started_ms,
                               (struct hf_bytes){(const uint8_t *)out, strlen(out) + 1});
    return outcome;
}

static enum hf_status read_item(struct reading *r, struct item *item)
{
    struct hf_root *root = &item->root;
    char uri[HF_GC_FILES_PATH_MAX];
    uint64_t started_ms = 0;

    item->outcome = READ;
    if (root->uri[0] == '\0')
        return HF_OK;
    if (root->kind == HF_ROOT_FILES && hf_location_spell(HF_BYTES_OF_STRING(root->uri), uri))
        hf_reference_index_add_tree(r->index, root, uri);
    if (root->kind == HF_ROOT_HANDLE)
        item->outcome = read_handle(r, root, uri, &started_ms);
    if (root->kind == HF_ROOT_HANDLE && item->outcome == READ && uri[0] != '\0') {
        item->owned_uri = hf_strdup(uri);
        if (item->owned_uri == NULL)
            return HF_NO_MEMORY;
        root->kind = HF_ROOT_CHECKPOINT;
        root->uri = item->owned_uri;
        root->started_ms = started_ms;
        if (root->checkpoint == 0)
            root->state = HF_ROOT_DECLARED;
    }
    if (r->options->on_root != NULL)
        r->options->on_root(r->options->on_root_arg, root);
    if (root->kind == HF_ROOT_CHECKPOINT)
        item->outcome = read_checkpoint(r, root);
    if (item->outcome == READ)
        return HF_OK;
    item->cause = hf_strdup(r->why.text);
    return item->cause != NULL ? HF_OK : HF_NO_MEMORY;
}

/* ---------------------------------------------------------------------------- successors */

/* Reads the completed checkpoints in `home` that are later than `after`. One of them is enough, so
 * a job cannot outrun the reader for long. GONE: two listings in a row showed none. */
static enum outcome read_later(struct reading *r, const struct hf_root *of, const char *home,
                               uint64_t after)
{
    hf_auto_buf struct hf_buf foreign = HF_BUF(DIRECTORIES_BYTES_MAX);
    struct hf_gc_checkpoints there = {0};
    char path[HF_GC_FILES_PATH_MAX];
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files = NULL;
    enum outcome outcome = GONE;
    int empty = 0;

    enum hf_status status = locate(r, home, &files, path);
    for (int round = 0; status == HF_OK && outcome == GONE && empty < 2; round++) {
        status =
            round < HF_GC_ROUNDS_MAX
                ? hf_gc_checkpoints_list(files, path, NULL, &there, &r->why)
                : hf_error_set(
                      &r->why, HF_CONFLICT,
                      "the checkpoints in %.300s are replaced faster than they can be read", home);
        empty++;
        for (size_t i = 0; status == HF_OK && outcome <= GONE && i < there.count; i++) {
            struct hf_root later = *of;
            if (there.list[i].id <= after)
                continue;
            empty = 0;
            status = hf_gc_path(directory, &r->why, "%s/chk-%" PRIu64, home, there.list[i].id);
            if (of->kind != HF_ROOT_BORROWER) {
                later.kind = HF_ROOT_CHECKPOINT;
                later.uri = directory;
                later.checkpoint = there.list[i].id;
            }
            enum outcome one =
                status == HF_OK ? stream_metadata(r, &later, directory, &foreign) : GONE;
            if (one != GONE)
                outcome = one;
        }
    }
    hf_free(there.list);
    if (status == HF_OK && outcome == GONE)
        status = HF_NOT_FOUND; /* a directory that is not mounted is listed as empty */
    return status == HF_OK ? outcome : outcome_of(r, status, home);
}

static bool read_later_in_stand_in(struct reading *r, const struct hf_root *of, const char *home,
                                   uint64_t after)
{
    char here[HF_GC_FILES_PATH_MAX];
    const struct hf_error why = r->why;
    bool is_read = false;

    for (size_t i = 0; !is_read && i < 2 * r->scope_count; i++)
        is_read = stand_in(&r->scope[i / 2], home, (int)(i % 2), here) &&
                  read_later(r, of, here, after) == READ;
    r->why = why;
    return is_read;
}

static enum outcome read_writer(struct reading *r, const struct hf_root *of, const char *uri,
                                uint64_t after)
{
    char home[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), home))
        return GONE;
    enum outcome outcome = read_later(r, of, home, after);
    return outcome == UNREACHABLE && read_later_in_stand_in(r, of, home, after) ? READ : outcome;
}

struct job {
    struct item *items;
    size_t count;
    /* The latest checkpoint that was read and that the job goes on from; 0: none. */
    uint64_t latest;
    bool has_writer;
};

static bool is_job_graph(const struct hf_root *root)
{
    return root->kind == HF_ROOT_HANDLE && root->checkpoint == 0;
}

static void add_unknown(struct reading *r, const struct hf_root *root, const char *cause)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    bool has_directory = root->kind != HF_ROOT_HANDLE && directory_of(root, directory);

    if (has_directory)
        home_of(directory, home);
    hf_reference_index_add_unknown(r->index, root,
                                   has_directory && root->self_contained ? home : NULL, cause);
}

/* Whether the job's directory has been deleted as a whole. */
static bool is_home_gone(struct reading *r, const char *home)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;

    return locate(r, home, &files, path) == HF_OK &&
           files->ops->stat(files, path, &entry, &r->why) == HF_NOT_FOUND;
}

/* A root whose file is gone, and that no later root of its job replaces. */
static void follow_vanished(struct reading *r, struct job *job, const struct item *item)
{
    const struct hf_root *root = &item->root;
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX] = "";
    bool is_active = root->state == HF_ROOT_ACTIVE && !is_job_graph(root);
    enum outcome outcome = GONE;

    if (root->kind == HF_ROOT_CHECKPOINT && directory_of(root, directory) &&
        is_checkpoint_name(hf_location_name(directory)))
        home_of(directory, home);
    for (size_t i = 0; outcome == GONE && i < job->count; i++) {
        const struct hf_root *writer = &job->items[i].root;
        if (writer->kind == HF_ROOT_WRITER && writer->uri[0] != '\0')
            outcome = read_writer(r, root, writer->uri, root->checkpoint);
    }
    if (outcome == GONE && root->checkpoint != 0 && root->state != HF_ROOT_IN_TRASH &&
        home[0] != '\0')
        outcome = read_later(r, root, home, root->checkpoint);
    if (outcome == READ) {
        job->latest = root->checkpoint + 1;
        return;
    }
    r->vanished += key_of("%s", root->uri).low;
    if (outcome != GONE)
        add_unknown(r, root, r->why.text);
    else if (is_active && (job->has_writer || home[0] == '\0' || !is_home_gone(r, home)))
        add_unknown(r, root, item->cause);
}

/* Decides what a root that was not read means for the files. */
static void settle(struct reading *r, struct job *job, const struct item *item)
{
    const struct hf_root *root = &item->root;
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    bool is_replaced = job->latest > root->checkpoint;

    if (item->outcome == GONE) {
        if (!is_replaced && root->state != HF_ROOT_QUARANTINED && root->state != HF_ROOT_PINNED &&
            !HF_MUTANT(references_vanished_is_free))
            follow_vanished(r, job, item);
        return;
    }
    if (root->kind == HF_ROOT_CHECKPOINT && directory_of(root, directory)) {
        hf_reference_index_add_tree(r->index, root, directory);
        home_of(directory, home);
        /* The storage may be mounted here under another path, and the checkpoint be replaced. */
        if (item->outcome == UNREACHABLE && root->state == HF_ROOT_ACTIVE &&
            strcmp(home, directory) != 0 && read_later_in_stand_in(r, root, home, root->checkpoint))
            return;
    }
    /* A job that has a checkpoint does not go back to its restore path. */
    if (job->latest == 0 || (root->state != HF_ROOT_DECLARED && !is_job_graph(root)))
        add_unknown(r, root, item->cause);
}

/* A savepoint references nothing outside itself, so it says nothing about the job's next
 * checkpoint. */
static bool continues_job(const struct item *item)
{
    char directory[HF_GC_FILES_PATH_MAX];

    return item->outcome == READ && item->root.kind == HF_ROOT_CHECKPOINT &&
           item->root.state == HF_ROOT_ACTIVE && directory_of(&item->root, directory) &&
           is_checkpoint_name(hf_location_name(directory));
}

/* A job may run without any checkpoint among its roots, for example without HA. */
static void read_writers(struct reading *r, const struct job *job)
{
    for (size_t i = 0; i < job->count; i++) {
        const struct hf_root *writer = &job->items[i].root;
        if (writer->kind == HF_ROOT_WRITER && writer->uri[0] != '\0' && !writer->self_contained &&
            !is_read_by_caller(r, writer->uri) && read_writer(r, writer, writer->uri, 0) > GONE)
            add_unknown(r, writer, r->why.text);
    }
}

/* A sweep reads the job directories beside its own by itself. */
static bool is_beside_first_scope(const struct reading *r, const char *uri)
{
    char parent[HF_GC_FILES_PATH_MAX];
    char own[HF_GC_FILES_PATH_MAX];

    if (!r->options->skips_first_scope || !hf_location_spell(HF_BYTES_OF_STRING(uri), parent) ||
        !hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(parent))))
        return false;
    hf_location_parent(parent, parent);
    hf_location_parent(r->scope[0].spelled, own);
    return strcmp(parent, own) == 0;
}

static void read_borrower(struct reading *r, const struct hf_root *root)
{
    bool concerns_scope = r->scope_count == 0;

    for (size_t i = 0; !concerns_scope && i < r->scope_count; i++)
        concerns_scope = strstr(r->scope[i].spelled, root->job) != NULL ||
                         strstr(r->scope[i].resolved, root->job) != NULL;
    if (!concerns_scope || is_beside_first_scope(r, root->uri))
        return;
    if (root->uri[0] == '\0')
        add_unknown(r, root, "its entry in the metadata store is corrupt");
    else if (read_writer(r, root, root->uri, 0) > GONE)
        add_unknown(r, root, r->why.text);
}

static enum hf_status read_job(struct reading *r, struct job *job)
{
    const struct hf_references_options *options = r->options;

    for (size_t i = 0; i < job->count; i++) {
        struct item *item = &job->items[i];
        if (options->go_on != NULL && !options->go_on(options->arg))
            return HF_CANCELED;
        enum hf_status status = read_item(r, item);
        if (status != HF_OK)
            return status;
        if (item->root.kind == HF_ROOT_BORROWER)
            read_borrower(r, &item->root);
        if (continues_job(item) && item->root.checkpoint > job->latest)
            job->latest = item->root.checkpoint;
        job->has_writer = job->has_writer || item->root.kind == HF_ROOT_WRITER;
    }
    for (size_t i = 0; i < job->count; i++) {
        if (job->items[i].outcome != READ)
            settle(r, job, &job->items[i]);
    }
    if (job->latest == 0)
        read_writers(r, job);
    return HF_OK;
}

/* ---------------------------------------------------------------------------- all roots */

/* Roots without a cluster come last, because a message names the first root that needs a file. */
static int by_job(const struct hf_root *a, const struct hf_root *b)
{
    int order = strcmp(b->cluster, a->cluster);

    if (order == 0)
        order = strcmp(a->job, b->job);
    return order != 0 ? order : strcmp(a->source, b->source);
}

/* The oldest checkpoint first: it is the next to be deleted. */
static int by_job_and_checkpoint(const void *a, const void *b)
{
    const struct hf_root *one = &((const struct item *)a)->root;
    const struct hf_root *other = &((const struct item *)b)->root;
    int order = by_job(one, other);

    return order != 0
               ? order
               : (one->checkpoint > other->checkpoint) - (one->checkpoint < other->checkpoint);
}

static enum hf_status read_jobs(struct reading *r, const struct hf_roots *roots)
{
    hf_auto_free struct item *items = hf_calloc(roots->count + 1, sizeof *items);
    enum hf_status status = HF_OK;

    if (items == NULL)
        return HF_NO_MEMORY;
    for (size_t i = 0; i < roots->count; i++)
        items[i].root = roots->at[i];
    qsort(items, roots->count, sizeof *items, by_job_and_checkpoint);
    for (size_t first = 0; status == HF_OK && first < roots->count;) {
        struct job job = {.items = &items[first], .count = 1};
        while (first + job.count < roots->count &&
               by_job(&items[first].root, &items[first + job.count].root) == 0)
            job.count++;
        status = read_job(r, &job);
        first += job.count;
    }
    for (size_t i = 0; i < roots->count; i++) {
        hf_free(items[i].owned_uri);
        hf_free(items[i].cause);
    }
    return status;
}

static enum hf_status read_roots(const struct hf_roots *roots,
                                 const struct hf_references_options *options,
                                 struct hf_references **out, uint64_t *out_vanished,
                                 struct hf_error *err)
{
    if (roots->incomplete.status != HF_OK && !HF_MUTANT(references_accept_incomplete_roots))
        return hf_error_set(err, roots->incomplete.status, "%s", roots->incomplete.text);
    struct hf_reference_cache *own = options->cache == NULL ? hf_reference_cache_new() : NULL;
    struct reading r = {.options = options,
                        .index = hf_reference_index_new(options),
                        .cache = own != NULL ? own : options->cache};
    enum hf_status status = HF_NO_MEMORY;

    if (r.index != NULL) {
        r.scope = hf_reference_index_scope(r.index, &r.scope_count);
        status = read_jobs(&r, roots);
    }
    if (status == HF_OK)
        status = hf_reference_index_finish(r.index);
    hf_reference_cache_free(own);
    if (status != HF_OK) {
        hf_references_free(r.index);
        return hf_error_set(err, status,
                            "cannot read the references of the retained checkpoints: %s",
                            hf_status_text(status));
    }
    *out = r.index;
    *out_vanished = r.vanished;
    return HF_OK;
}

enum hf_status hf_references_read(const struct hf_roots *roots,
                                  const struct hf_references_options *options,
                                  struct hf_references **out, struct hf_error *err)
{
    uint64_t vanished;

    return read_roots(roots, options, out, &vanished, err);
}

/* If the same roots are gone after a new load, they have no successor. */
enum hf_status hf_references_load(const struct hf_roots_loader *loader,
                                  const struct hf_references_options *options,
                                  struct hf_references **out, struct hf_error *err)
{
    uint64_t before = 0;

    for (int loads = 1;; loads++) {
        struct hf_roots roots = {0};
        struct hf_references *references = NULL;
        uint64_t vanished = 0;
        enum hf_status status = loader->load(loader->arg, &roots, err);
        if (status == HF_OK)
            status = read_roots(&roots, options, &references, &vanished, err);
        hf_roots_release(&roots);
        if (status != HF_OK)
            return status;
        if (vanished == 0 || vanished == before || loads == LOADS_MAX) {
            *out = references;
            return HF_OK;
        }
        hf_references_free(references);
        before = vanished;
    }
}
