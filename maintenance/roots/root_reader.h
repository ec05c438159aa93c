/* maintenance/roots/root_reader.h: reads one root from its storage into the index of references.
 * Private to references.c, which decides what a root that was not read means. */
#ifndef HF_MAINTENANCE_ROOTS_ROOT_READER_H
#define HF_MAINTENANCE_ROOTS_ROOT_READER_H

#include "maintenance/roots/reference_index.h"

/* Those after HF_ROOT_GONE leave the references unknown. */
enum hf_root_outcome {
    HF_ROOT_READ,
    HF_ROOT_GONE,        /* the storage is there, and the file is not */
    HF_ROOT_UNREACHABLE, /* the storage is not mounted, not configured, or does not respond */
    HF_ROOT_UNREADABLE,
};

struct hf_root_reader {
    const struct hf_references_options *options;
    struct hf_references *index;
    /* Held during on_root, which may call the storage. */
    struct hf_concurrent_lock *reporting;
    /* The options' cache, or one for this reading alone. */
    struct hf_reference_cache *cache;
    const struct hf_location *scope;
    size_t scope_count;
    /* Identifies the set of roots that were gone without a successor; 0: none. */
    uint64_t vanished;
    /* While a stand-in is read: the unreachable directory that it stands for, and whether a _metadata
     * has referenced a file there, or in another directory of the same name. */
    const char *original;
    bool names_original;
    bool names_namesake;
    /* The cause of the last outcome other than HF_ROOT_READ. */
    struct hf_error why;
};

/* "chk-N" */
bool hf_root_is_checkpoint_name(const char *name);
/* The directory of a checkpoint root, which may name the _metadata in it. */
bool hf_root_directory(const struct hf_root *root, char out[HF_GC_FILES_PATH_MAX]);
/* The directory that has a checkpoint's own files: the job's for chk-N, otherwise its own. */
void hf_root_home(const char *directory, char out[HF_GC_FILES_PATH_MAX]);
/* Whether the directory is scope[0], also behind a link. */
bool hf_root_is_first_scope(const struct hf_root_reader *r, const char *home);
/* See hf_references_options.skips_first_scope. */
bool hf_root_is_read_by_caller(const struct hf_root_reader *r, const char *home);
/* Whether the job's directory has been deleted as a whole. */
bool hf_root_home_is_gone(struct hf_root_reader *r, const char *home);
/* Whether a local directory is missing or empty, as a mount point is on another host. */
bool hf_root_is_vacant(struct hf_root_reader *r, const char *directory);
/* Adds the handle file to the index, and writes the checkpoint pointer or restore path in it; "" if
 * it has none. */
enum hf_root_outcome hf_root_read_handle(struct hf_root_reader *r, const struct hf_root *root,
                                         char out[HF_GC_FILES_PATH_MAX], uint64_t *out_started_ms);
/* Adds the references of a checkpoint root to the index, unless the cache shows that none is in the
 * scope. The outcome is that of the _metadata, or of the object if there is no directory. */
enum hf_root_outcome hf_root_read_checkpoint(struct hf_root_reader *r, const struct hf_root *root);
/* Reads the completed checkpoints in `home` that are later than `after`. One of them is enough, so
 * a job cannot outrun the reader for long. HF_ROOT_GONE: two listings in a row showed none. */
enum hf_root_outcome hf_root_read_later(struct hf_root_reader *r, const struct hf_root *of,
                                        const char *home, uint64_t after);
/* The same where `home` would be if its storage were mounted where the scope is. False:
 * nothing was read there that belongs to this job. */
bool hf_root_read_later_in_stand_in(struct hf_root_reader *r, const struct hf_root *of,
                                    const char *home, uint64_t after);
/* Reads a borrower whose recorded lender is not in the scope. The lender may have borrowed files
 * itself, on an HA service that keeps no record. False: it is on another kind of storage, or cannot
 * be read. */
bool hf_root_read_other_borrower(struct hf_root_reader *r, const struct hf_root *root);
/* hf_root_read_later for any spelling of a directory, and for its stand-in if it is unreachable. */
enum hf_root_outcome hf_root_read_writer(struct hf_root_reader *r, const struct hf_root *of,
                                         const char *uri, uint64_t after);

#endif
