/* Finds the storage of a URI. A mounted folder is preferred, then a bucket that is
 * open, then one that the configuration knows. */
#include "maintenance/storage/files_by_uri.h"

#include "maintenance/storage/confinement.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/files_folder.h"
#include "base/memory.h"
#include "base/uri.h"
#include "gc/paths.h"
#include "maintenance/storage/mounts.h"

#include <stdio.h>
#include <string.h>

enum { PIECE_SIZE = 64 * 1024 };

void hf_files_by_uri_release(struct hf_files_by_uri *places)
{
    while (places->count > 0)
        hf_files_object_close(places->open[--places->count]);
    hf_free((void *)places->open);
    places->open = NULL;
}

void hf_files_by_uri_trim(struct hf_files_by_uri *places, size_t count_max)
{
    if (places->count > count_max)
        hf_files_by_uri_release(places);
}

enum hf_status hf_files_by_uri_find(struct hf_files_by_uri *places, const char *uri,
                                    struct hf_gc_files **out_files, char *out_path,
                                    struct hf_error *err)
{
    if (!places->is_trusted && hf_confinement_check(uri, err) != HF_OK)
        return HF_INVALID;
    if (hf_files_folder_path(uri, out_path) != NULL) {
        *out_files = hf_files_folder();
        return HF_OK;
    }
    if (places->detour != NULL && hf_uri_canonical(uri, out_path, HF_GC_FILES_PATH_MAX) &&
        places->takes_detour(places->detour_arg, out_path))
        return hf_files_by_uri_find(places->detour, uri, out_files, out_path, err);
    for (size_t i = 0; i < places->count; i++) {
        if (hf_files_object_path(places->open[i], uri, out_path)) {
            *out_files = places->open[i];
            return HF_OK;
        }
    }
    if (uri[0] != '/' && uri[strcspn(uri, ":/")] != ':')
        return hf_error_set(err, HF_INVALID,
                            "'%.300s' is a relative path; use an absolute path or a URI", uri);
    if (places->config == NULL)
        return hf_error_set(
            err, HF_INVALID,
            "%.300s: its storage is not configured; use --flink-conf FILE or --config FILE", uri);
    struct hf_gc_files *files;
    enum hf_status status = hf_files_object_open(&files, uri, places->config, out_path, err);
    if (status != HF_OK)
        return status;
    struct hf_gc_files **open = hf_grow((void *)places->open, places->count, sizeof *open);
    if (open == NULL) {
        hf_files_object_close(files);
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while opening %.300s", uri);
    }
    if (places->shows_placeholders)
        hf_files_object_show_placeholders(files);
    places->open = open;
    places->open[places->count++] = files;
    *out_files = files;
    return HF_OK;
}

enum hf_status hf_files_by_uri_find_to_list(struct hf_files_by_uri *places, const char *uri,
                                            struct hf_gc_files **out_files, char *out_path,
                                            struct hf_error *err)
{
    char below[HF_GC_FILES_PATH_MAX];

    if (!hf_uri_is_remote(uri) || hf_path_size(hf_uri_parse(uri).path, 0) > 0)
        return hf_files_by_uri_find(places, uri, out_files, out_path, err);
    enum hf_status status = hf_gc_path(below, err, "%s/x", uri);
    if (status == HF_OK)
        status = hf_files_by_uri_find(places, below, out_files, out_path, err);
    snprintf(out_path, HF_GC_FILES_PATH_MAX, "/");
    return status;
}

bool hf_files_by_uri_is_below(struct hf_files_by_uri *places, const char *folder, const char *uri)
{
    char above[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *folders;
    struct hf_gc_files *files;

    if (!hf_gc_path_is_plain(folder) || !hf_gc_path_is_plain(uri) ||
        hf_files_by_uri_find(places, folder, &folders, above, NULL) != HF_OK ||
        hf_files_by_uri_find(places, uri, &files, path, NULL) != HF_OK || folders != files)
        return false;
    size_t size = hf_path_size(above, 0);
    return strncmp(path, above, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

/* Reads the first bytes too: an object may be listed and still not be readable. */
enum hf_status hf_files_by_uri_look(struct hf_files_by_uri *places, const char *uri,
                                    struct hf_gc_entry *out_entry, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_stream *stream;
    struct hf_gc_entry entry;
    char first[16];
    size_t got;

    enum hf_status status = hf_files_by_uri_find(places, uri, &files, path, err);
    if (status == HF_OK)
        status = files->ops->stat(files, path, &entry, err);
    /* A job can have a volume of its own, and callers release what a missing checkpoint references. */
    const enum hf_mount required =
        hf_path_job_segment(uri) != NULL ? HF_MOUNT_PRESENT : HF_MOUNT_EMPTY;
    if (status == HF_NOT_FOUND && files == hf_files_folder() && hf_mount_of_file(path) < required)
        return hf_error_set(err, HF_INVALID, "%s: its directory is not mounted here", path);
    if (status == HF_OK && entry.kind != HF_GC_FILE)
        status = hf_error_set(err, HF_NOT_FOUND, "%s is not a regular file", path);
    if (status == HF_OK)
        status = files->ops->open(files, path, &stream, err);
    if (status != HF_OK)
        return status;
    status = files->ops->read(stream, first, sizeof first, &got, err);
    files->ops->close(stream);
    entry.path = uri;
    *out_entry = entry;
    return status;
}

enum hf_status hf_files_by_uri_read(struct hf_files_by_uri *places, const char *uri,
                                    struct hf_buf *out, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    enum hf_status status = hf_files_by_uri_find(places, uri, &files, path, err);

    return status == HF_OK ? hf_files_read(files, path, out, err) : status;
}

enum hf_status hf_files_read(struct hf_gc_files *files, const char *path, struct hf_buf *out,
                             struct hf_error *err)
{
    struct hf_gc_stream *stream;
    size_t got = 1;

    enum hf_status status = files->ops->open(files, path, &stream, err);
    if (status != HF_OK)
        return status;
    while (status == HF_OK && got > 0) {
        char piece[PIECE_SIZE];
        status = files->ops->read(stream, piece, sizeof piece, &got, err);
        if (status == HF_OK && !hf_buf_append(out, piece, got))
            status = hf_error_set(err, out->failed, "%s: %s", path, hf_status_text(out->failed));
    }
    files->ops->close(stream);
    return status;
}

enum hf_status hf_files_digest(struct hf_gc_files *files, const char *path,
                               char out[HF_DIGEST_SIZE], struct hf_error *err)
{
    struct hf_gc_stream *stream;
    size_t got = 1;

    enum hf_status status = files->ops->open(files, path, &stream, err);
    if (status != HF_OK)
        return status;
    struct hf_hash_state *state = hf_hash_new();
    if (state == NULL)
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory while accessing %s", path);
    while (status == HF_OK && got > 0) {
        uint8_t piece[PIECE_SIZE];
        status = files->ops->read(stream, piece, sizeof piece, &got, err);
        if (status == HF_OK)
            hf_hash_update(state, (struct hf_bytes){piece, got});
    }
    if (status == HF_OK) {
        struct hf_hash hash = hf_hash_finish(state);
        hf_hex_encode(hash.bytes, sizeof hash.bytes, out);
    }
    hf_hash_free(state);
    files->ops->close(stream);
    return status;
}

void hf_digest_of(struct hf_bytes bytes, char out[HF_DIGEST_SIZE])
{
    struct hf_hash hash = hf_hash_of(bytes);

    hf_hex_encode(hash.bytes, sizeof hash.bytes, out);
}

enum hf_status hf_files_by_uri_digest(struct hf_files_by_uri *places, const char *uri, size_t most,
                                      char out[HF_DIGEST_SIZE], struct hf_error *err)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(most);

    enum hf_status status = hf_files_by_uri_read(places, uri, &bytes, err);
    hf_digest_of(hf_buf_bytes(&bytes), out);
    return status;
}
