/* maintenance/storage/object_files.h: what the source files behind files_object.h share. */
#ifndef HF_MAINTENANCE_STORAGE_OBJECT_FILES_H
#define HF_MAINTENANCE_STORAGE_OBJECT_FILES_H

#include "backends/common/backend.h"
#include "gc/files.h"

struct hf_object_files {
    struct hf_gc_files files;
    uv_loop_t loop;
    const struct hf_backend *backend;
    struct hf_blob *blob;
    char bucket[320]; /* "s3://bucket/" */
    /* Requests wait here for a connection, because the time in the HTTP client's queue counts
     * towards their timeout. */
    unsigned requests;
    unsigned requests_max;
    bool is_busy;
    size_t removals;
    bool has_many_removals;
    /* Requests in a row that failed after a long wait, and when the last one did (monotonic). */
    unsigned silences;
    uint64_t silent_at;
    bool has_written;
    bool has_removed;
    /* The server has refused a copy from another bucket. */
    bool refuses_copy_across;
    /* The server has refused to change an owner. */
    bool is_no_superuser;
    struct json_t *cache;
};

/* Initially zero, and reusable after hf_object_request_wait. Release `req` after the last use. */
struct hf_object_request {
    struct hf_blob_req req;
    bool is_done;
    uint64_t began_at;
};

/* ---------------------------------------------------------------------------- files_object.c */

/* Waits for a free connection. Pass the result and hf_object_request_cb to one call of the
 * driver. */
struct hf_blob_req *hf_object_request_begin(struct hf_object_files *of,
                                            struct hf_object_request *call);
void hf_object_request_cb(struct hf_blob_req *req, enum hf_status status);
HF_MUST_USE enum hf_status hf_object_request_wait(struct hf_object_files *of,
                                                  struct hf_object_request *call,
                                                  struct hf_error *err);

/* The driver's name for a path. False: the driver does not accept it, so it is never touched. */
bool hf_object_files_name(const struct hf_object_files *of, const char *path,
                          char out[HF_BLOB_PATH_MAX + 1]);
/* The failure for such a path. The file may exist, so it is never reported as missing. */
enum hf_status hf_object_files_refuse(const char *path, struct hf_error *err);

/* ---------------------------------------------------------------------------- object_access.c */

enum hf_status hf_object_access_get(struct hf_gc_files *files, const char *path,
                                    struct hf_file_access *out, struct hf_error *err);
enum hf_status hf_object_access_set(struct hf_gc_files *files, const char *path,
                                    const struct hf_file_access *like, struct hf_error *err);
enum hf_status hf_object_access_revoke(struct hf_gc_files *files, const char *path, unsigned bits,
                                       struct hf_error *err);
enum hf_status hf_object_access_make_directory(struct hf_gc_files *files, const char *path,
                                               const struct hf_file_access *like,
                                               struct hf_error *err);

/* ---------------------------------------------------------------------------- object_listing.c */

/* `prefix` is "" or ends with '/'. Lists the entries of that directory that sort after `after`. */
HF_MUST_USE enum hf_status hf_object_files_list_level(struct hf_object_files *of,
                                                      const char *prefix, const char *after,
                                                      hf_gc_visit visit, void *arg,
                                                      struct hf_error *err);
/* One page of all names with the prefix, in call->req. If call->req still has the previous page,
 * `after` must be its last name, and its cursor is used. Release call->req to list elsewhere. */
HF_MUST_USE enum hf_status hf_object_files_page(struct hf_object_files *of,
                                                struct hf_object_request *call, const char *prefix,
                                                const char *after, struct hf_error *err);
/* The length of the common prefix of two names, in whole UTF-8 characters. */
size_t hf_object_files_common_size(const char *a, const char *b);

enum hf_status hf_object_files_list(struct hf_gc_files *files, const char *folder, bool deep,
                                    hf_gc_visit visit, void *arg, struct hf_error *err);
enum hf_status hf_object_files_list_within(struct hf_gc_files *files, const char *folder,
                                           const char *prefix, const char *name, hf_gc_visit visit,
                                           void *arg, struct hf_error *err);

/* ---------------------------------------------------------------------------- object_tree.c */

/* Lists all files below the directory `prefix`, which is "" or ends with '/'. */
HF_MUST_USE enum hf_status hf_object_files_list_tree(struct hf_object_files *of, const char *prefix,
                                                     hf_gc_visit visit, void *arg,
                                                     struct hf_error *err);

/* ---------------------------------------------------------------------------- object_stat.c */

enum hf_status hf_object_files_stat(struct hf_gc_files *files, const char *path,
                                    struct hf_gc_entry *entry, struct hf_error *err);
enum hf_status hf_object_files_stat_many(struct hf_gc_files *files, struct hf_gc_stat *items,
                                         size_t count, struct hf_error *err);

/* ---------------------------------------------------------------------------- object_stream.c */

enum hf_status hf_object_stream_open(struct hf_gc_files *files, const char *path,
                                     struct hf_gc_stream **out_stream, struct hf_error *err);
enum hf_status hf_object_stream_open_range(struct hf_gc_files *files, const char *path,
                                           uint64_t offset, uint64_t size,
                                           struct hf_gc_stream **out_stream, struct hf_error *err);
enum hf_status hf_object_stream_read(struct hf_gc_stream *stream, void *out, size_t size,
                                     size_t *out_size, struct hf_error *err);
enum hf_status hf_object_files_probe(struct hf_gc_files *files, const char *path,
                                     struct hf_error *err);
uint64_t hf_object_stream_size(const struct hf_gc_stream *stream);
void hf_object_stream_close(struct hf_gc_stream *stream);

#endif
