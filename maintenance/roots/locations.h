/* maintenance/roots/locations.h: decides whether two spellings lead to the same directory.
 *
 * Canonical URIs (base/uri.h) prove that they do. A symbolic link, another mount, a second name of
 * a host or a mounted bucket can make different URIs lead to one directory, so a difference has to
 * be proven as well. Everything in between is HF_LOCATION_PERHAPS, which may keep a file but never
 * justifies a deletion. */
#ifndef HF_MAINTENANCE_ROOTS_LOCATIONS_H
#define HF_MAINTENANCE_ROOTS_LOCATIONS_H

#include "maintenance/storage/files_by_uri.h"

/* A directory. Both texts are canonical URIs without "." and ".." segments and repeated slashes. */
struct hf_location {
    char *spelled;
    /* With symbolic links resolved. Equal to `spelled` unless the directory is mounted here. */
    char *resolved;
    /* The directory is on a file system that is mounted here, and exists. */
    bool is_visible;
    uint64_t device;
    uint64_t inode;
};

/* False: no memory, or the URI is too long; the location is then zeroed. */
bool hf_location_init(struct hf_location *location, const char *uri);
void hf_location_release(struct hf_location *location); /* accepts a zeroed struct */

/* Writes the form that hf_location.spelled has. False: the URI is too long. */
bool hf_location_spell(struct hf_bytes uri, char out[HF_GC_FILES_PATH_MAX]);
/* The last segment of a result of hf_location_spell. */
const char *hf_location_name(const char *spelled);
/* Writes everything before the last segment. `out` may be `spelled`. */
void hf_location_parent(const char *spelled, char out[HF_GC_FILES_PATH_MAX]);

/* Flink's deepest directory below a job's is shared/op_…/db. */
enum { HF_LOCATION_ANCESTORS_MAX = 4 };
/* Writes the inodes of a local directory and its parents, and returns their number. It follows ".."
 * in the file system, so it finds a parent behind a link or a mount of another name. */
size_t hf_location_ancestors(const char *spelled, uint64_t out[HF_LOCATION_ANCESTORS_MAX]);

/* Whether the last segment of a local path is a symbolic link that leads somewhere. Writes its
 * target, with all links resolved. */
bool hf_location_link_target(const char *path, char out[HF_GC_FILES_PATH_MAX]);

/* root_index.c must have a key for each condition of the next two functions. */
/* Whether a directory may be `outer` or lie below it. It errs towards true, and makes no request to
 * a remote storage. */
bool hf_location_may_be_in(const char *spelled, const struct hf_location *outer);
/* Whether `inner` may be the directory or lie below it, judging by names alone. */
bool hf_location_may_contain(const char *spelled, const struct hf_location *inner);

enum hf_location_match { HF_LOCATION_DIFFERENT, HF_LOCATION_PERHAPS, HF_LOCATION_SAME };

/* Whether a directory may be `outer` or lie below it, by hf_location_compare. It makes no request to a remote storage. */
bool hf_location_may_be_below(const char *uri, const struct hf_location *outer);

/* Compares two directories. `witness` is the name of a file that was seen in `here` and is
 * expected in `other`, or NULL. If nothing else decides, its size and time are compared in both,
 * which tells a copy from a mount. */
enum hf_location_match hf_location_compare(struct hf_files_by_uri *storages,
                                           const struct hf_location *here,
                                           const struct hf_location *other, const char *witness);

#endif
