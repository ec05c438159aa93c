/* maintenance/storage/files_object.h: gc/files.h on a bucket, or on an HDFS that is not mounted, for programs
 * that may wait. Paths are keys with a '/' in front.
 *
 * A bucket has no folders, and a move there is a copy by the server and then a removal, many at a
 * time. Objects with names that the drivers do not take (hf_blob_takes_name) are not listed, so
 * they are never removed either.
 *
 * Each instance has a loop of its own, which its calls run until their answers are there. So one
 * instance serves one thread at a time, or all tasks of one call of hf_concurrent_each.
 */
#ifndef HF_MAINTENANCE_STORAGE_FILES_OBJECT_H
#define HF_MAINTENANCE_STORAGE_FILES_OBJECT_H

#include "base/config.h"
#include "gc/files.h"

/* `uri` has the scheme or an alias of a remote backend (backends/registry.h). Credentials and
 * servers come from the settings. out_path receives the path in the bucket, and holds
 * HF_GC_FILES_PATH_MAX bytes. HF_INVALID: another scheme, a bucket without a path, or a bad
 * setting. The caller closes the files.
 *
 * A bucket without a path is refused because a collection would begin at its root, where others'
 * objects may be. No request is made: whether the bucket is there shows with the first call. */
HF_MUST_USE enum hf_status hf_files_object_open(struct hf_gc_files **out_files, const char *uri,
                                                const struct hf_config *config, char *out_path,
                                                struct hf_error *err);
/* Closes the connections and frees the files. Streams have to be closed before. */
void hf_files_object_close(struct hf_gc_files *files);

/* From now on, an empty `_metadata` is a file on Azure too. Only for commands that change nothing. */
void hf_files_object_show_placeholders(struct hf_gc_files *files);

/* The path of another URI in the same bucket, so that one instance and its connections serve all
 * folders there. False: the URI is in another bucket, or not valid. */
bool hf_files_object_path(const struct hf_gc_files *files, const char *uri, char *out_path);

/* The address of the server, because the same URI can exist on several servers. Borrowed from
 * `files`. "": `files` is a mounted file system. */
const char *hf_files_object_server(struct hf_gc_files *files);
/* The storage without a path, such as "s3://bucket/". Borrowed; "" as above. */
const char *hf_files_object_uri(struct hf_gc_files *files);

/* What happens to the space of deleted files. */
struct hf_files_retention {
    enum { HF_FILES_FREED, HF_FILES_VERSIONED, HF_FILES_SOFT_DELETED, HF_FILES_NOT_CHECKED } kind;
    uint64_t seconds; /* of a soft delete */
};
/* Versioning shows only in the response to a write, so call this after the deletion. */
struct hf_files_retention hf_files_object_retention(struct hf_gc_files *files);

/* A new reference to a JSON object for what callers have read. A remote storage keeps it until the
 * storage is closed. NULL: no memory. */
struct json_t *hf_files_object_cache(struct hf_gc_files *files);

/* Whether many requests in a row have just timed out. False for a mounted file system. */
bool hf_files_object_is_silent(struct hf_gc_files *files);

/* The first part of the names of the storage's settings: "gcs" for gs://. */
const char *hf_files_object_settings(struct hf_gc_files *files);

/* HF_INVALID: no driver serves the URI's scheme. Makes no request. */
HF_MUST_USE enum hf_status hf_files_object_check(const char *uri, const struct hf_config *config,
                                                 struct hf_error *err);

#endif
