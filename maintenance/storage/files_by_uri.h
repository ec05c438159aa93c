/* maintenance/storage/files_by_uri.h: reads files by their URI, wherever they are: in folders that
 * are mounted here, and in buckets, which are opened when they are first needed and stay open.
 *
 * HA metadata names files by whatever URI Flink had. One that cannot be reached from here is
 * not missing: callers keep what refers to it. All calls block, and one set of places serves
 * one thread. */
#ifndef HF_MAINTENANCE_STORAGE_FILES_BY_URI_H
#define HF_MAINTENANCE_STORAGE_FILES_BY_URI_H

#include "base/config.h"
#include "base/hash.h"
#include "gc/paths.h"

struct hf_files_by_uri {
    /* Servers and credentials of buckets; NULL: only mounted folders are read. */
    const struct hf_config *config;
    struct hf_gc_files **open;
    size_t count;
    /* The URIs come from the settings, not from a cluster, so confinement.h does not apply. */
    bool is_trusted;
    /* See hf_files_object_show_placeholders. Applies to the buckets that are opened later. */
    bool shows_placeholders;
    /* The canonical URIs that `takes_detour` accepts are opened through `detour`, because another
     * server may have a bucket of the same name. All are borrowed, or NULL. */
    struct hf_files_by_uri *detour;
    bool (*takes_detour)(const void *arg, const char *uri);
    const void *detour_arg;
    /* The owner keeps no storage between its calls, so a reader of many buckets may close them
     * (maintenance/roots/references.h). */
    bool is_transient;
};

/* Closes the buckets. `places` can be used again. */
void hf_files_by_uri_release(struct hf_files_by_uri *places);
/* The same if more than `count_max` are open. */
void hf_files_by_uri_trim(struct hf_files_by_uri *places, size_t count_max);

/* The storage of a URI, and the file's path there (HF_GC_FILES_PATH_MAX bytes). The
 * storage belongs to `places`. HF_INVALID: the scheme is not known or not set up here, or confinement.h
 * denies the URI, so nothing can be said about the file, least of all that it is gone. */
HF_MUST_USE enum hf_status hf_files_by_uri_find(struct hf_files_by_uri *places, const char *uri,
                                                struct hf_gc_files **out_files, char *out_path,
                                                struct hf_error *err);

/* The same for a directory that is only listed, which may be the root of a bucket. */
HF_MUST_USE enum hf_status hf_files_by_uri_find_to_list(struct hf_files_by_uri *places,
                                                        const char *uri,
                                                        struct hf_gc_files **out_files,
                                                        char *out_path, struct hf_error *err);

/* Whether `uri` is `folder` or below it, in any of their spellings. False also when
 * that cannot be told, since callers ask before they write. */
bool hf_files_by_uri_is_below(struct hf_files_by_uri *places, const char *folder, const char *uri);

/* Whether a file is there and its first bytes can be read. HF_NOT_FOUND: it certainly
 * is not. HF_INVALID: its storage is not set up or not mounted here. Any other failure:
 * not known. */
HF_MUST_USE enum hf_status hf_files_by_uri_look(struct hf_files_by_uri *places, const char *uri,
                                                struct hf_gc_entry *out_entry,
                                                struct hf_error *err);

/* Appends the whole file to `out`. HF_TOO_LARGE: it is longer than the limit of `out`. */
HF_MUST_USE enum hf_status hf_files_by_uri_read(struct hf_files_by_uri *places, const char *uri,
                                                struct hf_buf *out, struct hf_error *err);

/* The SHA-256 of bytes in hex, as manifests have it; and that of a whole file. HF_NOT_FOUND: there
 * is no such file. */
enum { HF_DIGEST_SIZE = 2 * HF_HASH_SIZE + 1 };
void hf_digest_of(struct hf_bytes bytes, char out[HF_DIGEST_SIZE]);
HF_MUST_USE enum hf_status hf_files_by_uri_digest(struct hf_files_by_uri *places, const char *uri,
                                                  size_t most, char out[HF_DIGEST_SIZE],
                                                  struct hf_error *err);

/* Read a file of a storage that is already open. hf_files_digest streams it. */
HF_MUST_USE enum hf_status hf_files_read(struct hf_gc_files *files, const char *path,
                                         struct hf_buf *out, struct hf_error *err);
HF_MUST_USE enum hf_status hf_files_digest(struct hf_gc_files *files, const char *path,
                                           char out[HF_DIGEST_SIZE], struct hf_error *err);

#endif
