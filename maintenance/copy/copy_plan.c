/* Reads the source of a copy, gives each of its files a name in the copy, and rewrites _metadata. */
#include "maintenance/copy/copy.h"

#include "base/memory.h"
#include "gc/formats/blank_files.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/formats/metadata.h"
#include "gc/formats/rewrite.h"
#include "maintenance/copy/copy_target.h"
#include "maintenance/copy/moved_source.h"
#include "maintenance/copy/source_guard.h"
#include "maintenance/executor/copy_scratch.h"
#include "maintenance/roots/locations.h"
#include "maintenance/verify/verifier.h"
#include "maintenance/storage/files_object.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The name in the copy of a file or directory with an absolute path. `spelled` is a result of
 * hf_location_spell. */
static bool name_of(const char *spelled, bool is_directory, char out[HF_GC_FILES_PATH_MAX])
{
    const char *name = is_directory ? "" : hf_location_name(spelled);
    char directory[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];

    if (!is_directory)
        hf_location_parent(spelled, directory);
    hf_digest_of(HF_BYTES_OF_STRING(is_directory ? spelled : directory), digest);
    return hf_gc_path(out, NULL, "files/%.16s%s%s", digest, is_directory ? "" : "/", name) == HF_OK;
}

/* ---------------------------------------------------------------------------- the files */

struct reading {
    struct hf_copy *copy;
    /* The reader replaces the text of a visitor's failure. */
    struct hf_error failure;
};

static enum hf_status on_head(void *arg, const struct hf_metadata_head *head)
{
    ((struct reading *)arg)->copy->checkpoint_id = head->checkpoint_id;
    return HF_OK;
}

/* A relative path is kept, so it must lead to a state file in the copy. */
static bool is_relative_name(const char *name)
{
    return hf_gc_path_is_plain(name) && name[0] != '/' && strstr(name, "//") == NULL &&
           strcmp(name, "_metadata") != 0 && strcmp(name, HF_COPY_MARKER) != 0;
}

static void merge(struct hf_copy_file *file, const struct hf_copy_file *same)
{
    file->size = same->size > file->size ? same->size : file->size;
    file->is_merged = file->is_merged || same->is_merged;
    file->is_shared = file->is_shared && same->is_shared;
    file->rejects_zeros = file->rejects_zeros || same->rejects_zeros;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct reading *r = arg;
    struct hf_copy *c = r->copy;
    char source[HF_GC_FILES_PATH_MAX];
    char name[HF_GC_FILES_PATH_MAX];
    /* The reader accepts no offset or size beyond 63 bits. */
    struct hf_copy_file file = {.size = handle->offset + handle->size,
                                .is_merged = handle->kind == HF_METADATA_SEGMENT,
                                .is_shared = handle->role == HF_METADATA_SHARED,
                                .is_relative = handle->kind == HF_METADATA_RELATIVE,
                                .rejects_zeros = handle->offset == 0 && hf_blank_is_fault(handle)};

    if (handle->kind == HF_METADATA_INLINE)
        return HF_OK;
    if (file.is_relative
            ? !hf_bytes_text(handle->path, name, sizeof name) || !is_relative_name(name) ||
                  hf_gc_path_in(source, NULL, c->from, name) != HF_OK
            : !hf_location_spell(handle->path, source) || !name_of(source, false, name))
        return hf_error_set(&r->failure, HF_FOREIGN,
                            "%.200s/_metadata references '%.*s', which is too long or is not the "
                            "path of a state file",
                            c->from, handle->path.size < 200 ? (int)handle->path.size : 200,
                            (const char *)handle->path.data);
    struct hf_copy_file *last = c->count > 0 ? &c->files[c->count - 1] : NULL;
    if (last != NULL && strcmp(last->name, name) == 0 && strcmp(last->source, source) == 0) {
        merge(last, &file); /* segments of one file follow each other */
        return HF_OK;
    }
    struct hf_copy_file *files = hf_grow(c->files, c->count, sizeof *files);
    if (files == NULL)
        return HF_NO_MEMORY;
    file.source = hf_strdup(source);
    file.name = hf_strdup(name);
    c->files = files;
    c->files[c->count++] = file;
    return file.source != NULL && file.name != NULL ? HF_OK : HF_NO_MEMORY;
}

static enum hf_status refuse(const struct hf_verification *result, struct hf_error *err)
{
    return hf_error_set(err, result->reason.status, "%s: %s",
                        hf_restorability_name(result->verdict), result->reason.text);
}

/* The verifier tells a corrupt _metadata from one of a newer Flink. */
static enum hf_status explain_unreadable(const struct hf_copy *c, struct hf_error *err)
{
    struct hf_verifier *verifier = hf_verifier_new(c->places);
    struct hf_verification result;

    hf_verify_metadata(verifier, c->from, &result);
    enum hf_status status = refuse(&result, err);
    hf_verification_release(&result);
    hf_verifier_free(verifier);
    return status;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct hf_copy_file *)a)->name, ((const struct hf_copy_file *)b)->name);
}

static enum hf_status list_files(struct hf_copy *c, struct hf_bytes metadata, struct hf_error *err)
{
    struct reading r = {.copy = c};
    const struct hf_metadata_source source = hf_metadata_source_of(&metadata);
    const struct hf_metadata_visitor visitor = {.arg = &r, .head = on_head, .handle = on_handle};
    size_t count = 0;

    enum hf_status status = hf_metadata_read(&source, &visitor, err);
    if (r.failure.status != HF_OK)
        return hf_error_set(err, status, "%s", r.failure.text);
    if (status != HF_OK)
        return status == HF_NO_MEMORY ? status : explain_unreadable(c, err);
    if (c->count > 0)
        qsort(c->files, c->count, sizeof *c->files, by_name);
    for (size_t i = 0; i < c->count; i++) {
        struct hf_copy_file *file = &c->files[i];
        if (count == 0 || by_name(&c->files[count - 1], file) != 0) {
            c->files[count++] = *file;
            continue;
        }
        if (strcmp(c->files[count - 1].source, file->source) != 0)
            status = hf_error_set(err, HF_FOREIGN, "%.200s and %.200s would get the same name",
                                  c->files[count - 1].source, file->source);
        merge(&c->files[count - 1], file);
        hf_free(file->source);
        hf_free(file->name);
    }
    c->count = count;
    for (size_t i = 0; i < c->count; i++)
        c->bytes += c->files[i].size;
    return status;
}

/* ---------------------------------------------------------------------------- relocations */

static bool name_in_copy(struct hf_bytes uri, bool is_directory, char out[HF_GC_FILES_PATH_MAX])
{
    char spelled[HF_GC_FILES_PATH_MAX];

    return hf_location_spell(uri, spelled) && name_of(spelled, is_directory, out);
}

/* A job that claims the copy deletes its directories of merged files, so they must not remain those
 * of the source. */
static bool to_copy(const void *arg, struct hf_bytes uri, bool is_directory, struct hf_buf *out)
{
    const struct hf_copy *c = arg;
    char name[HF_GC_FILES_PATH_MAX];

    if (name_in_copy(uri, is_directory, name))
        hf_buf_append_format(out, "%s/%s", c->to, name);
    else
        out->failed = HF_TOO_LARGE;
    return !is_directory || !HF_MUTANT(copy_keeps_merged_directories);
}

static bool to_source(const void *arg, struct hf_bytes uri, bool is_directory, struct hf_buf *out)
{
    const struct hf_copy *c = arg;
    char name[HF_GC_FILES_PATH_MAX];
    const struct hf_copy_file key = {.name = name};

    if (is_directory || !name_in_copy(uri, false, name))
        return false;
    const struct hf_copy_file *file = bsearch(&key, c->files, c->count, sizeof key, by_name);
    hf_assert(file != NULL);
    hf_buf_append_string(out, file->source);
    return true;
}

/* ---------------------------------------------------------------------------- the source */

static enum hf_status read_metadata(struct hf_copy *c, const char *from, struct hf_buf *out,
                                    struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    size_t size = hf_path_size(from, 1);

    if (size > 10 && strncmp(from + size - 10, "/_metadata", 10) == 0)
        size -= 10;
    enum hf_status status = hf_gc_path(c->from, err, "%.*s", (int)size, from);
    if (status == HF_OK)
        status = hf_gc_path_in(uri, err, c->from, "_metadata");
    if (status == HF_OK)
        status = hf_files_by_uri_read(c->places, uri, out, err);
    if (status == HF_TOO_LARGE)
        return hf_error_set(err, status,
                            "%.300s is larger than %d MiB (limit HF_COPY_METADATA_MAX)", uri,
                            HF_COPY_METADATA_MAX >> 20);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, status,
                            "%.300s does not exist; specify the directory of a completed "
                            "checkpoint or savepoint",
                            uri);
    return status;
}

/* A source that Flink cannot restore is accepted only if it would be restorable with the files that
 * are beside it. */
static enum hf_status check_source(struct hf_copy *c, struct hf_bytes metadata,
                                   struct hf_error *err)
{
    hf_auto_buf struct hf_buf moved = HF_BUF(HF_COPY_METADATA_MAX);
    struct hf_verifier *verifier = hf_verifier_new(c->places);
    struct hf_verification result;
    enum hf_status status = HF_OK;

    hf_verify_metadata_bytes(verifier, c->from, metadata, &result);
    if (result.verdict != HF_RESTORABLE)
        status = hf_copy_find_moved(c, err);
    if (status == HF_OK && c->count_moved > 0)
        status = hf_relocate_metadata(metadata, &(struct hf_relocation){to_source, c, NULL}, &moved,
                                      err);
    if (status == HF_OK && c->count_moved > 0) {
        hf_verification_release(&result);
        hf_verify_metadata_bytes(verifier, c->from, hf_buf_bytes(&moved), &result);
    }
    if (status == HF_OK && result.verdict != HF_RESTORABLE)
        status = refuse(&result, err);
    hf_verification_release(&result);
    hf_verifier_free(verifier);
    return status;
}

static bool is_deleted(const struct hf_copy *c)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    return hf_gc_path_in(uri, NULL, c->from, "_metadata") == HF_OK &&
           hf_files_by_uri_look(c->places, uri, &entry, NULL) == HF_NOT_FOUND;
}

static enum hf_status check_sizes(const struct hf_copy *c, struct hf_error *err)
{
    const struct hf_gc_files_ops *ops = c->storage->ops;
    const uint64_t most = ops->create_max != NULL ? ops->create_max(c->storage) : UINT64_MAX;

    for (size_t i = 0; i < c->count; i++) {
        if (c->files[i].size > most)
            return hf_error_set(err, HF_TOO_LARGE,
                                "%.250s has %" PRIu64 " bytes, but an upload is limited to %" PRIu64
                                "; raise %s.part-size in the file of --config",
                                c->files[i].source, c->files[i].size, most,
                                hf_files_object_settings(c->storage));
    }
    return HF_OK;
}

enum hf_status hf_copy_read_source(struct hf_copy *c, struct hf_files_by_uri *places,
                                   const char *from, const struct hf_object_sources *objects,
                                   struct hf_error *err)
{
    *c = (struct hf_copy){.places = places, .metadata = HF_BUF(HF_COPY_METADATA_MAX)};
    enum hf_status status = read_metadata(c, from, &c->metadata, err);
    if (status == HF_OK && objects != NULL)
        status =
            hf_wrong_paths_search(places, c->from, objects, &c->metadata, &c->count_corrected, err);
    if (status == HF_OK)
        status = list_files(c, hf_buf_bytes(&c->metadata), err);
    return status == HF_OK ? check_source(c, hf_buf_bytes(&c->metadata), err) : status;
}

enum hf_status hf_copy_plan(struct hf_copy *c, struct hf_files_by_uri *places,
                            struct hf_files_by_uri *target_places, const char *from,
                            const struct hf_object_sources *objects, const char *to,
                            struct hf_error *err)
{
    enum hf_status status = hf_copy_read_source(c, places, from, objects, err);

    if (status == HF_CORRUPT && is_deleted(c))
        return hf_error_set(err, HF_GONE, "%.300s was deleted while it was checked", c->from);
    for (size_t i = 0; status == HF_OK && i < c->count; i++)
        status = hf_source_guard_check(c->files[i].source, c->from, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "cannot copy the source");
    hf_auto_buf struct hf_buf original = c->metadata;
    c->metadata = HF_BUF(HF_COPY_METADATA_MAX);
    c->target_places = target_places;
    status = hf_copy_target_choose(c, to, err);
    if (status == HF_OK)
        status = check_sizes(c, err);
    if (status == HF_OK)
        status = hf_relocate_metadata(hf_buf_bytes(&original),
                                      &(struct hf_relocation){to_copy, c, NULL}, &c->metadata, err);
    if (status != HF_OK)
        return status;
    hf_digest_of(hf_buf_bytes(&c->metadata), c->digest);
    return hf_copy_target_scan(c, err);
}

void hf_copy_release(struct hf_copy *c)
{
    for (size_t i = 0; i < c->count; i++) {
        hf_free(c->files[i].source);
        hf_free(c->files[i].name);
    }
    for (size_t i = 0; i < c->temporary_count; i++)
        hf_free(c->temporaries[i]);
    hf_free(c->files);
    hf_free((void *)c->temporaries);
    hf_buf_release(&c->metadata);
    *c = (struct hf_copy){0};
}
