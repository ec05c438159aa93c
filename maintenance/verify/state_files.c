/* Checks that the state files of a checkpoint exist with their recorded sizes.
 *
 * The files are collected and sorted first. In remote storage they are then looked up together,
 * so that one page of a listing replaces up to 1,000 requests. One byte is read from the files
 * that the listing calls archived, and from a sample of the others. */
#include "base/memory.h"
#include "base/uri.h"
#include "backends/common/json_buf.h"
#include "gc/formats/blank_files.h"
#include "loop/clock.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"
#include "maintenance/storage/object_digests.h"
#include "maintenance/verify/blank_objects.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    BATCH_TEXT_BYTES_MAX = 64 * 1024 * 1024,
    /* After this many requests of each kind, their common result is taken for the other files. */
    CONFIRMATIONS_MAX = 4,
    FAILURES_MAX = 2,
    COPY_PROBES_MAX = 4,
    /* Files of a checkpoint that are read to test their encryption key. */
    SAMPLES_MAX = 4,
    SAMPLE_AGE_MS = 60 * 60 * 1000,
};

/* Beyond enum hf_state_flags. */
enum {
    SEGMENT = 8,
    DATABASE_FILE = 16,
    FOUND = 32,
    UNLISTED = 64,
    UNREAD = 128,
    ARCHIVED = 256,
    SAMPLE = 512,
    IN_BUCKET = 1024,
};

struct hf_needed_file {
    char *uri;
    size_t directory_size; /* up to the last slash */
    uint64_t size;         /* at least */
    uint64_t found_size;
    uint64_t modified_ms, md5; /* with IN_BUCKET */
    struct hf_blank_probe head, probe;
    unsigned flags;
};

static size_t directory_size_of(const char *uri)
{
    const char *slash = strrchr(uri, '/');

    return slash != NULL ? (size_t)(slash - uri) : 0;
}

static int by_directory(const struct hf_needed_file *a, const struct hf_needed_file *b)
{
    return hf_bytes_compare((struct hf_bytes){(const uint8_t *)a->uri, a->directory_size},
                            (struct hf_bytes){(const uint8_t *)b->uri, b->directory_size});
}

static int by_uri(const void *first, const void *second)
{
    const struct hf_needed_file *a = first;
    const struct hf_needed_file *b = second;
    int order = by_directory(a, b);

    return order != 0 ? order : strcmp(a->uri + a->directory_size, b->uri + b->directory_size);
}

static void sort_and_merge(struct hf_state_files *s)
{
    size_t kept = 0;

    qsort(s->at, s->count, sizeof *s->at, by_uri);
    for (size_t i = 1; i < s->count; i++) {
        struct hf_needed_file *file = &s->at[kept];
        if (by_uri(file, &s->at[i]) != 0) {
            s->at[++kept] = s->at[i];
            continue;
        }
        hf_blank_head_merge(&file->head, &s->at[i].head);
        hf_blank_probe_merge(&file->probe, &s->at[i].probe);
        /* In a merged file, only the segments that RocksDB reads count. */
        if ((file->flags & UNREAD) == (s->at[i].flags & UNREAD)) {
            file->flags |= s->at[i].flags;
            file->size = s->at[i].size > file->size ? s->at[i].size : file->size;
        } else if ((file->flags & UNREAD) != 0) {
            file->flags = s->at[i].flags;
            file->size = s->at[i].size;
        }
        hf_free(s->at[i].uri);
    }
    s->count = kept + 1;
}

/* ---------------------------------------------------------------------------- listings */

/* A file that the cluster may not read is left to the single lookup, which reports that. */
static bool is_unknown(const struct hf_needed_file *file)
{
    return (file->flags & FOUND) == 0 && hf_uri_is_remote(file->uri) &&
           hf_confinement_check(file->uri, NULL) == HF_OK;
}

/* A recent file has the key and the tier of the `_metadata` that has just been read. */
static bool may_be_sample(uint64_t size, uint64_t modified_ms)
{
    return size > 0 && modified_ms + SAMPLE_AGE_MS < hf_clock_wall_ms();
}

/* The files are in one storage. If the lookup fails, they are requested singly, which also reports
 * the cause. */
static void look_up_files(struct hf_state_files *s, struct hf_needed_file *files, size_t count)
{
    hf_auto_free struct hf_gc_stat *items = hf_calloc(count, sizeof *items);
    hf_auto_free uint64_t *md5s = hf_calloc(count, sizeof *md5s);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *storage;
    struct hf_error why;
    size_t wanted = 0;
    const struct hf_gc_stat *oldest = NULL;
    const struct hf_gc_stat *newest = NULL;

    for (size_t i = 0; items != NULL && md5s != NULL && i < count; i++) {
        if (is_unknown(&files[i]))
            items[wanted++].path = hf_uri_parse(files[i].uri).path;
    }
    if (wanted == 0 || s->failures >= FAILURES_MAX ||
        hf_files_by_uri_find(s->check->verifier->places, files->uri, &storage, path, &why) !=
            HF_OK ||
        (wanted == 1 && !storage->ops->flat))
        return;
    if (hf_object_files_stat_digests(storage, items, wanted, md5s, &why) == HF_UNAVAILABLE) {
        s->failures++;
        s->last_failure = why;
    }
    /* The oldest and the newest file are the most likely to differ in their key or tier. */
    for (const struct hf_gc_stat *item = items; item < items + wanted; item++) {
        if (item->status != HF_OK || item->is_archived ||
            !may_be_sample(item->size, item->modified_ms))
            continue;
        if (oldest == NULL || item->modified_ms < oldest->modified_ms)
            oldest = item;
        if (newest == NULL || item->modified_ms >= newest->modified_ms)
            newest = item;
    }
    for (size_t i = 0, at = 0; i < count; i++) {
        if (!is_unknown(&files[i]))
            continue;
        const struct hf_gc_stat *item = &items[at++];
        files[i].flags |= item->status == HF_OK          ? FOUND
                          : item->status == HF_NOT_FOUND ? UNLISTED
                                                         : 0;
        if (item->is_archived)
            files[i].flags |= ARCHIVED;
        else if (item == oldest || item == newest)
            files[i].flags |= SAMPLE;
        files[i].found_size = item->size;
        files[i].modified_ms = item->modified_ms;
        files[i].md5 = md5s[item - items];
        if (item->status == HF_OK && storage->ops->flat)
            files[i].flags |= IN_BUCKET;
    }
}

static void look_up_storages(struct hf_state_files *s)
{
    for (size_t first = 0, end = 0; first < s->count; first = end) {
        const char *uri = s->at[first].uri;
        size_t storage = (size_t)(hf_uri_parse(uri).path - uri);

        end++;
        if (!hf_uri_is_remote(uri))
            continue;
        while (end < s->count && strncmp(s->at[end].uri, uri, storage + 1) == 0)
            end++;
        look_up_files(s, s->at + first, end - first);
    }
}

/* ------------------------------------------------------------------------ single files */

/* `out` has room for the probe. */
static enum hf_status read_probe(const struct hf_located *at, const struct hf_blank_probe *probe,
                                 uint8_t *out, size_t *out_size, struct hf_error *why)
{
    const struct hf_gc_files_ops *ops = at->files->ops;
    struct hf_gc_stream *stream;

    enum hf_status status =
        ops->open_range(at->files, at->path, probe->at, probe->size, &stream, why);
    if (status != HF_OK)
        return status;
    status = ops->read(stream, out, probe->size, out_size, why);
    ops->close(stream);
    return status;
}

/* The rest of a merged file may belong to other checkpoints, so only a referenced segment is read. */
static enum hf_status read_head(const struct hf_located *at, const struct hf_needed_file *needed,
                                bool *out_is_zero, struct hf_error *why)
{
    uint8_t head[HF_BLANK_HEAD_SIZE];
    struct hf_file_source file;
    enum hf_status status = HF_OK;
    size_t size = 0;

    if ((needed->flags & SEGMENT) == 0) {
        status = hf_check_open(at, &file, why);
        if (status != HF_OK)
            return status;
        status = file.source.read(file.source.arg, head, sizeof head, &size, why);
        hf_file_source_close(&file);
    } else if (at->entry.size >= needed->size) { /* a shorter file is left to compare_size */
        status = read_probe(at, &needed->head, head, &size, why);
    }
    *out_is_zero = status == HF_OK && hf_blank_is_head((struct hf_bytes){head, size});
    return status == HF_OK || status == HF_NOT_FOUND ? status : HF_UNAVAILABLE;
}

/* A file of the wrong size is left to compare_size. */
static bool can_probe(const struct hf_needed_file *file, uint64_t found_size)
{
    return file->probe.size > 0 &&
           ((file->flags & SEGMENT) != 0 ? found_size >= file->size
                                         : found_size == file->size + file->probe.is_changelog);
}

static enum hf_status read_end(const struct hf_located *at, const struct hf_blank_probe *probe,
                               bool *out_is_zero, struct hf_error *why)
{
    uint8_t bytes[HF_BLANK_HEAD_SIZE];
    struct hf_file_source file;
    size_t size = 0;

    enum hf_status status = read_probe(at, probe, bytes, &size, why);
    bool is_zero = status == HF_OK && hf_blank_probe_is_zero(probe, (struct hf_bytes){bytes, size});
    if (is_zero && probe->is_changelog) {
        status = hf_check_open(at, &file, why);
        if (status != HF_OK)
            return status;
        status = hf_blank_is_in_change_set(&file.source, probe->change_set, &is_zero, why);
        hf_file_source_close(&file);
    }
    if (status == HF_OK)
        *out_is_zero = is_zero;
    return status == HF_OK || status == HF_NOT_FOUND ? status : HF_UNAVAILABLE;
}

/* The length of the checkpoint's job directory. A savepoint has only its own directory. */
static size_t home_size(const char *directory)
{
    size_t parent = directory_size_of(directory);
    uint64_t id;

    return directory[parent] == '/' &&
                   hf_gc_chk_parse(HF_BYTES_OF_STRING(directory + parent + 1), &id)
               ? parent
               : strlen(directory);
}

/* Whether the file was copied or moved together with `_metadata`. */
static bool is_beside_metadata(struct hf_state_files *s, const struct hf_needed_file *file)
{
    const char *directory = s->check->out->directory;
    const char *job = hf_path_job_segment(file->uri);
    const char *parent = memrchr(file->uri, '/', file->directory_size);
    const char *tails[] = {job != NULL ? job + HF_GC_JOB_SIZE : parent,
                           file->uri + file->directory_size};
    const size_t heads[] = {directory_size_of(directory), strlen(directory)};
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_located at;
    struct hf_error ignored;

    if (s->has_copy || directory[0] == '\0' || s->copy_probes++ >= COPY_PROBES_MAX)
        return false;
    for (size_t i = 0; i < HF_COUNT_OF(tails) && !s->has_copy; i++) {
        s->has_copy =
            tails[i] != NULL &&
            hf_gc_path(uri, NULL, "%.*s%s", (int)heads[i], directory, tails[i]) == HF_OK &&
            strcmp(uri, file->uri) != 0 &&
            hf_check_stat(s->check->verifier, uri, &at, &ignored) == HF_OK;
    }
    return s->has_copy;
}

static void report_absent(struct hf_state_files *s, const struct hf_needed_file *file,
                          enum hf_status status, const struct hf_error *why)
{
    bool may_be_copied = status == HF_NOT_FOUND || status == HF_GONE || status == HF_INVALID;

    if (status == HF_NOT_FOUND && (file->flags & HF_STATE_MISPLACED) != 0) {
        hf_check_problem(s->check, HF_NOT_RESTORABLE, file->uri,
                         "is missing: Flink records this wrong path for a file that it reuses from "
                         "an earlier snapshot (FLINK-39964). Restore from a savepoint, or from a "
                         "copy made with `holdfast checkpoints copy`");
        return;
    }
    if (!may_be_copied || !is_beside_metadata(s, file)) {
        hf_check_failure(s->check, file->uri,
                         status == HF_GONE && s->has_copy ? HF_NOT_FOUND : status, why);
        return;
    }
    if (status == HF_INVALID)
        hf_check_failure(s->check, file->uri, status, why);
    else
        hf_check_problem(
            s->check, HF_NOT_RESTORABLE, file->uri,
            "is missing: it exists only beside this copy of _metadata, and Flink opens "
            "the original path");
    hf_check_note(
        s->check,
        "_metadata references its files by absolute paths, so a plain copy depends on the "
        "original. Move the files back, and use `holdfast checkpoints copy`, which "
        "rewrites the paths");
    if (status != HF_NOT_FOUND)
        hf_check_note(s->check,
                      "if this is not a copy but the original, mounted at another path, use "
                      "`holdfast checkpoints verify --job-folder %.*s`",
                      (int)directory_size_of(s->check->out->directory), s->check->out->directory);
}

/* Returns whether the file was found. Otherwise the problem is recorded. */
static bool request_file(struct hf_state_files *s, struct hf_needed_file *file)
{
    bool is_remote = hf_uri_is_remote(file->uri);
    struct hf_error why = s->last_failure;
    struct hf_located at;
    enum hf_status status = HF_UNAVAILABLE;
    bool is_zero = false;
    bool has_zero_end = false;

    /* A listing omits names that the driver does not accept, and may lag behind on a gateway. */
    if ((file->flags & UNLISTED) != 0 && s->misses >= CONFIRMATIONS_MAX)
        status = HF_NOT_FOUND;
    else if (!is_remote || s->failures < FAILURES_MAX)
        status = hf_check_stat(s->check->verifier, file->uri, &at, &why);
    if (status == HF_OK && !is_remote && file->head.size > 0)
        status = read_head(&at, file, &is_zero, &why);
    if (status == HF_OK && !is_remote && !is_zero && can_probe(file, at.entry.size))
        status = read_end(&at, &file->probe, &has_zero_end, &why);
    if (is_zero && file->head.at > 0) {
        hf_check_problem(s->check, HF_NOT_RESTORABLE, file->uri,
                         "is filled with zeros in the segment at offset %" PRIu64, file->head.at);
        return false;
    }
    if (is_zero || has_zero_end) {
        hf_check_problem(s->check, HF_NOT_RESTORABLE, file->uri, "is filled with zeros%s",
                         has_zero_end ? " at its end, where its format requires data" : "");
        return false;
    }
    if (status == HF_OK) {
        file->found_size = at.entry.size;
        file->modified_ms = at.entry.modified_ms;
        if (is_remote && at.files->ops->flat)
            file->flags |= IN_BUCKET;
        if (is_remote && at.entry.is_archived)
            file->flags |= ARCHIVED;
        else if (is_remote && may_be_sample(at.entry.size, at.entry.modified_ms))
            file->flags |= SAMPLE;
        return true;
    }
    if (status == HF_NOT_FOUND) {
        s->misses++;
    } else if (is_remote && status != HF_INVALID && status != HF_CORRUPT) {
        s->failures++;
        s->last_failure = why;
    }
    report_absent(s, file, status, &why);
    return false;
}

static enum hf_status read_byte(const struct hf_check *c, const struct hf_needed_file *file,
                                struct hf_error *why)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *storage;

    if (hf_files_by_uri_find(c->verifier->places, file->uri, &storage, path, why) != HF_OK)
        return HF_UNAVAILABLE;
    return storage->ops->probe != NULL     ? storage->ops->probe(storage, path, why)
           : (file->flags & ARCHIVED) != 0 ? HF_GONE
                                           : HF_OK;
}

/* Returns false after recording a problem. A storage class alone is not proof: OSS can serve Archive
 * objects directly, and so do some S3 servers with GLACIER. */
static bool check_readable(struct hf_state_files *s, const struct hf_needed_file *file)
{
    bool is_archived = (file->flags & ARCHIVED) != 0;
    struct hf_error why = s->last_failure;
    enum hf_status status;

    if (!is_archived && ((file->flags & SAMPLE) == 0 || s->samples++ >= SAMPLES_MAX))
        return true;
    if (is_archived && s->archived >= CONFIRMATIONS_MAX)
        status = HF_GONE;
    else
        status = s->failures < FAILURES_MAX ? read_byte(s->check, file, &why) : HF_UNAVAILABLE;
    if (status == HF_OK)
        return true;
    if (status == HF_GONE || (status == HF_FORBIDDEN && is_archived)) {
        s->archived++;
        s->check->out->is_archived = true;
        hf_check_problem(
            s->check, HF_NOT_RESTORABLE, file->uri,
            "is archived, so Flink cannot read it: restore it from its archive storage "
            "class, and exclude this directory from the lifecycle rule");
        return false;
    }
    /* Flink may have permissions that an auditor lacks, such as for the KMS key. */
    if (status == HF_FORBIDDEN) {
        s->samples = SAMPLES_MAX;
        hf_check_note(s->check, "the state files exist, but these credentials cannot read them: %s",
                      why.text);
        return true;
    }
    if (status != HF_NOT_FOUND) {
        s->failures++;
        s->last_failure = why;
    }
    hf_check_failure(s->check, file->uri, status, &why);
    return false;
}

/* The first byte of a changelog file is 1 if it is compressed. Flink then records the size of the
 * uncompressed data. */
static bool is_compressed_changelog(const struct hf_check *c, const struct hf_needed_file *file)
{
    struct hf_located at;
    struct hf_file_source source;
    struct hf_error ignored;
    uint8_t first = 0;
    size_t size;

    if (strstr(file->uri, "/dstl/") == NULL ||
        hf_check_stat(c->verifier, file->uri, &at, &ignored) != HF_OK ||
        hf_check_open(&at, &source, &ignored) != HF_OK)
        return false;
    enum hf_status status = source.source.read(source.source.arg, &first, 1, &size, &ignored);
    hf_file_source_close(&source);
    return status == HF_OK && first == 1;
}

/* While a file is open for writing, HDFS reports less than the writer has synced. */
static bool may_be_open(const struct hf_check *c, const struct hf_needed_file *file)
{
    struct hf_located at;
    struct hf_error ignored;

    return (file->flags & SEGMENT) != 0 && hf_uri_is_remote(file->uri) &&
           hf_check_stat(c->verifier, file->uri, &at, &ignored) == HF_OK && !at.files->ops->flat;
}

/* Only a merged file grows after its size was recorded. Any other longer file has been replaced. */
static void compare_size(struct hf_check *c, const struct hf_needed_file *file)
{
    bool has_extra_byte =
        (file->flags & (HF_STATE_CHANGELOG | DATABASE_FILE)) == HF_STATE_CHANGELOG;

    if (file->found_size >= file->size &&
        ((file->flags & SEGMENT) != 0 || file->found_size - file->size <= has_extra_byte))
        return;
    if ((file->flags & UNREAD) != 0)
        hf_check_note(c, "%.300s has the wrong size, but RocksDB does not read this OPTIONS file",
                      file->uri);
    else if (may_be_open(c, file))
        hf_check_problem(c, HF_NOT_CHECKED, file->uri,
                         "has %" PRIu64 " of %" PRIu64
                         " bytes according to the NameNode, which does "
                         "not know the size of a merged file that Flink has not closed",
                         file->found_size, file->size);
    else if (!is_compressed_changelog(c, file))
        hf_check_problem(c, HF_NOT_RESTORABLE, file->uri,
                         "is too %s: it has %" PRIu64 " bytes instead of %" PRIu64,
                         file->found_size < file->size ? "short" : "long", file->found_size,
                         file->size);
}

/* ------------------------------------------------------------ files in other directories */

static bool canonical(const char *uri, size_t size, char out[HF_GC_FILES_PATH_MAX])
{
    char text[HF_GC_FILES_PATH_MAX];

    snprintf(text, sizeof text, "%.*s", (int)size, uri);
    if (!hf_uri_canonical(text, out, HF_GC_FILES_PATH_MAX))
        return false;
    if (out[0] == '/' && hf_files_folder()->ops->resolve(hf_files_folder(), out, text))
        memcpy(out, text, strlen(text) + 1);
    return true;
}

static void count_outside(struct hf_state_files *s, const char *home, const char *uri, size_t count)
{
    json_t *outside = s->check->out->outside;
    const char *job = hf_path_job_segment(uri);
    char directory[HF_GC_FILES_PATH_MAX];
    json_t *entry;
    size_t i;

    if (!canonical(uri, directory_size_of(uri), directory) || strcmp(directory, home) == 0 ||
        hf_path_is_below(directory, home) ||
        (job != NULL && !canonical(uri, (size_t)(job - uri) + HF_GC_JOB_SIZE, directory)))
        return;
    json_array_foreach(outside, i, entry)
    {
        if (strcmp(hf_json_text(entry, "directory"), directory) == 0) {
            json_integer_set(json_object_get(entry, "files"),
                             hf_json_int(entry, "files") + (json_int_t)count);
            return;
        }
    }
    if (json_array_size(outside) >= HF_VERIFY_OUTSIDE_MAX ||
        json_array_append_new(outside, json_pack("{s:s, s:I}", "directory", directory, "files",
                                                 (json_int_t)count)) != 0)
        s->elsewhere += count;
}

static void count_directories(struct hf_state_files *s)
{
    const char *directory = s->check->out->directory;
    char home[HF_GC_FILES_PATH_MAX];

    if (directory[0] == '\0' || !canonical(directory, home_size(directory), home))
        return;
    for (size_t first = 0, end = 0; first < s->count; first = end) {
        while (end < s->count && by_directory(&s->at[first], &s->at[end]) == 0)
            end++;
        count_outside(s, home, s->at[first].uri, end - first);
    }
}

/* ----------------------------------------------------------------------------- batches */

void hf_state_files_release(struct hf_state_files *s)
{
    for (size_t i = 0; i < s->count; i++)
        hf_free(s->at[i].uri);
    hf_free(s->at);
    s->at = NULL;
    s->count = 0;
    s->text_bytes = 0;
}

static void check_batch(struct hf_state_files *s)
{
    json_t *found = s->check->verifier->found;
    hf_auto_free struct hf_listed_object *objects = hf_calloc(s->count + 1, sizeof *objects);
    size_t object_count = 0;

    if (s->count == 0)
        return;
    if (objects == NULL) {
        hf_check_problem(s->check, HF_NOT_CHECKED, "", "out of memory");
        hf_state_files_release(s);
        return;
    }
    sort_and_merge(s);
    for (size_t i = 0; i < s->count; i++) {
        const json_t *size = json_object_get(found, s->at[i].uri);
        s->at[i].flags |= size != NULL ? FOUND : 0;
        s->at[i].found_size = (uint64_t)json_integer_value(size);
    }
    look_up_storages(s);
    if (json_object_size(found) + s->count > HF_VERIFY_FILES_MAX)
        json_object_clear(found);
    for (size_t i = 0; i < s->count; i++) {
        struct hf_needed_file *file = &s->at[i];
        if (((file->flags & FOUND) == 0 && !request_file(s, file)) || !check_readable(s, file))
            continue;
        const uint64_t problems = s->check->out->problem_count;
        compare_size(s->check, file);
        /* Flink closes a merged file after it has written `_metadata`, so its time shows nothing. */
        if ((file->flags & IN_BUCKET) != 0 && file->head.size > 0 && file->found_size > 0 &&
            s->check->out->problem_count == problems)
            objects[object_count++] = (struct hf_listed_object){
                .uri = file->uri,
                .size = file->found_size,
                .modified_ms = (file->flags & SEGMENT) == 0 ? file->modified_ms : 0,
                .md5 = file->md5};
        /* A merged file may still grow, and another checkpoint may need a later change set. */
        if ((file->flags & SEGMENT) == 0 &&
            (!file->probe.is_changelog || hf_uri_is_remote(file->uri)))
            json_object_set_new_nocheck(found, file->uri,
                                        json_integer((json_int_t)file->found_size));
    }
    if (!hf_check_blank_objects(s->check, objects, object_count))
        json_object_clear(found);
    count_directories(s);
    hf_state_files_release(s);
}

enum hf_status hf_state_files_add(struct hf_state_files *s, const struct hf_state_file *file,
                                  unsigned flags, struct hf_error *err)
{
    char translated[HF_GC_FILES_PATH_MAX];
    const struct hf_blank_probe head = hf_blank_head_of(file);
    const struct hf_blank_probe probe = hf_blank_probe_of(file);
    uint64_t size;

    if (__builtin_add_overflow(file->offset, file->size, &size))
        size = UINT64_MAX;
    flags |= (file->is_segment ? SEGMENT : 0u) | (file->local_name.size > 0 ? DATABASE_FILE : 0u);
    if (hf_bytes_start_with(file->local_name, HF_BYTES_OF_STRING("OPTIONS-")))
        flags |= UNREAD;
    const char *location = hf_check_translate(s->check->verifier, file->uri, translated);
    /* A completedCheckpoint file has just reported the same handle without its local name or layout. */
    struct hf_needed_file *last = s->count > 0 ? &s->at[s->count - 1] : NULL;
    if (last != NULL && (last->flags & DATABASE_FILE) == 0 && last->size == size &&
        strcmp(last->uri, location) == 0) {
        last->flags |= flags;
        if ((flags & UNREAD) != 0)
            last->head = head;
        hf_blank_probe_merge(&last->probe, &probe);
        return HF_OK;
    }
    if (s->count >= HF_VERIFY_FILES_MAX || s->text_bytes >= BATCH_TEXT_BYTES_MAX)
        check_batch(s);
    char *uri = hf_strdup(location);
    struct hf_needed_file *at = uri != NULL ? hf_grow(s->at, s->count, sizeof *at) : NULL;
    if (at == NULL) {
        hf_free(uri);
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    }
    s->at = at;
    s->at[s->count++] = (struct hf_needed_file){.uri = uri,
                                                .directory_size = directory_size_of(uri),
                                                .size = size,
                                                .head = head,
                                                .probe = probe,
                                                .flags = flags};
    s->text_bytes += strlen(uri);
    return HF_OK;
}

void hf_state_files_check(struct hf_state_files *s)
{
    const json_t *entry;
    size_t i;

    check_batch(s);
    json_array_foreach(s->check->out->outside, i, entry)
        hf_check_note(s->check, "needs %" JSON_INTEGER_FORMAT " file(s) in %s",
                      hf_json_int(entry, "files"), hf_json_text(entry, "directory"));
    if (s->elsewhere > 0)
        hf_check_note(s->check, "needs %" PRIu64 " file(s) in further directories", s->elsewhere);
}
