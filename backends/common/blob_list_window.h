/* backends/common/blob_list_window.h: lists of names. Some stores have a server or disk that lists
 * one folder at a time, in its own order, while the port (store/blob.h) wants a page of all names
 * in the order of memcmp.
 *
 * A folder stands in its window as "name/", which is how it sorts among full names: "a-b" comes
 * before "a/x". So a list goes through the entries in order, and into each folder at its place.
 */
#ifndef HF_BACKENDS_COMMON_BLOB_LIST_WINDOW_H
#define HF_BACKENDS_COMMON_BLOB_LIST_WINDOW_H

#include "store/blob.h"

/* Adds a copy of the name to the entries of a request. False: no memory. */
HF_MUST_USE bool hf_blob_req_add(struct hf_blob_req *req, const char *name, uint64_t size,
                                 uint64_t modified_ms);

/* Sets is_archived in the entry that was added last. */
void hf_blob_req_mark(struct hf_blob_req *req, bool is_archived);

/* hf_blob_entry.md5 of an MD5 in Base64, or in hexadecimal as in an ETag. 0: the text is neither. */
uint64_t hf_blob_md5_parse(const char *text);

/* The smallest names of a folder, one more than a page has: so a folder of any size needs bounded
 * memory. Zeroed before its first use. */
struct hf_blob_list_window {
    struct hf_blob_entry *entries; /* sorted by name */
    size_t count;
    bool is_cut; /* there are names after the last one */
};

/* Whether a list wants this object, or for a folder any object below it. `prefix` and `after` are
 * those of the list. */
bool hf_blob_is_listed(const char *name, const char *prefix, const char *after);

/* Keeps a copy of the name, unless it is too large. False: no memory. */
HF_MUST_USE bool hf_blob_list_window_add(struct hf_blob_list_window *window, const char *name,
                                         uint64_t size, uint64_t modified_ms);
/* Frees the names and leaves the window empty. */
void hf_blob_list_window_release(struct hf_blob_list_window *window);

#endif
