/* maintenance/roots/references.h: answers "which root needs this file?". It resolves handle roots,
 * streams the object and the _metadata of each checkpoint root, and records the references that lead
 * into the directories that a deletion is about. See docs/decisions/0026-one-rule-for-deletion.md.
 *
 * Two spellings count as one file unless they are known to be different files (locations.h).
 * A root that cannot be read is not an error: it makes the files that it may reference unknown.
 * All calls block, and one instance serves one thread at a time. */
#ifndef HF_MAINTENANCE_ROOTS_REFERENCES_H
#define HF_MAINTENANCE_ROOTS_REFERENCES_H

#include "maintenance/roots/reference_cache.h"
#include "maintenance/roots/roots.h"
#include "maintenance/storage/files_by_uri.h"

struct hf_references;

struct hf_references_options {
    /* Opens the storages of the roots. It must outlive the references. */
    struct hf_files_by_uri *storages;
    /* URIs or absolute paths of the directories that will be asked about, including their
     * subdirectories. Only references into them use memory. None: every reference is recorded. */
    const char *const *scope;
    size_t scope_count;
    /* The caller reads the completed checkpoints in scope[0] itself, as a sweep does. Their
     * directories are still reported as needed, and so are the files in their objects. */
    bool skips_first_scope;
    /* The caller deletes whole checkpoints, so it must know which of them have a file that a later
     * checkpoint uses. skips_first_scope then skips nothing that can show this. */
    bool finds_misplaced_files;
    /* Every _metadata references the files in the scope by absolute paths, as in a mirror. A file that
     * is known only by its name is then elsewhere, even if the scope has a copy of it. */
    bool has_no_misplaced_files;
    /* The questions are about files in a trash, which may have the very files that a root lacks. A
     * checkpoint that is gone is then still needed, unless its job has a later one, and the shared
     * state in its job's directory is unknown. */
    bool is_for_trash;
    /* scope[0] is not one job's directory, but may contain the directories of any jobs. */
    bool covers_many_jobs;
    /* May be NULL. A long-running process keeps one, so that it does not read every job's
     * _metadata for every deletion. */
    struct hf_reference_cache *cache;
    /* Receives the loans (borrower_notes.h) of the checkpoints that are read. May be NULL. */
    json_t *loans;
    /* Receives each state file that is read for a root and is outside its job's directory. May be NULL. */
    void (*on_borrowed)(void *arg, const char *uri);
    void *on_borrowed_arg;
    /* Called before each root. False ends the reading with HF_CANCELED. May be NULL. */
    bool (*go_on)(void *arg);
    void *arg;
    /* Receives each root that has a URI. For a handle it receives the checkpoint or restore path in
     * the handle, if that could be read. May be NULL. */
    void (*on_root)(void *arg, const struct hf_root *root);
    /* Receives each path or file name that is compared with the scope. `may_contain`: it also counts
     * if it contains the scope. May be NULL. */
    void (*on_path)(void *arg, const char *path, bool may_contain);
    void *on_root_arg; /* for on_root and on_path */
    /* Called in each query, for a root that was not read and that could reference any directory.
     * True: the caller has other evidence that it does not reference the file. May be NULL. */
    bool (*is_excluded)(const void *arg, const struct hf_root *root);
    const void *is_excluded_arg;
};

/* Reads the roots, which may be released afterwards. Fails with the status of roots->incomplete if
 * that is set. Other failures: HF_NO_MEMORY, HF_CANCELED, HF_TOO_LARGE. */
HF_MUST_USE enum hf_status hf_references_read(const struct hf_roots *roots,
                                              const struct hf_references_options *options,
                                              struct hf_references **out, struct hf_error *err);
/* The same with the loader's current roots. It loads them again if a checkpoint was deleted before
 * it could be read and its successor was not found. */
HF_MUST_USE enum hf_status hf_references_load(const struct hf_roots_loader *loader,
                                              const struct hf_references_options *options,
                                              struct hf_references **out, struct hf_error *err);
void hf_references_free(struct hf_references *references); /* accepts NULL */

enum hf_need_kind {
    HF_NOT_NEEDED, /* the only result that permits a deletion */
    HF_NEEDED,
    /* A root that may reference the file could not be read, or the file is outside the scope. */
    HF_NEED_UNKNOWN,
};

/* The pointers are valid as long as the references. */
struct hf_need {
    enum hf_need_kind kind;
    /* NULL with HF_NOT_NEEDED, and for a file outside the scope. */
    const struct hf_root *root;
    /* With HF_NEED_UNKNOWN, the cause; otherwise "". */
    const char *cause;
};

/* `uri` is a file or directory in the scope: a URI, or an absolute path of a mounted file system.
 * Needed are: a checkpoint root's directory, its object, its _metadata and the files that either
 * references; the _metadata of another checkpoint whose directory has such a file; a
 * handle file; everything in an HF_ROOT_FILES directory; and everything in a directory of merged
 * files that a checkpoint of another job directory uses. (Within a job's own directory,
 * gc/sweep/plan.h decides by age which merged files are in use.)
 *
 * It makes no request to a storage, except once for each pair of directories that contain the same
 * name and may be one directory. */
struct hf_need hf_references_find(struct hf_references *references, const char *uri);
/* The same for a path of the storage that `storage_uri` is on, as struct hf_gc_files uses it. */
struct hf_need hf_references_find_path(struct hf_references *references, const char *storage_uri,
                                       const char *path);

/* The first root that could not be read and may reference files in the scope. HF_NOT_NEEDED: there
 * is none. */
struct hf_need hf_references_unknown(const struct hf_references *references);

/* Whether a file is known only by its name, because its root has no readable object. The _metadata
 * beside such a file is not reported as needed. */
bool hf_references_have_misplaced_files(const struct hf_references *references);

/* The clusters with a root that was not read and that does not keep every file that it may need, as
 * a list for a "not checked" warning. "": none. */
const char *hf_references_not_checked(const struct hf_references *references);

/* Writes why a file is kept, with the remedy if the need is unknown: "it is needed by checkpoint 4
 * of job 1f… in cluster default/orders (holdfast)". The text names another cluster, so the daemon
 * must not return it to a client that may not see that cluster. Returns `out`. */
const char *hf_need_text(const struct hf_need *need, char *out, size_t size);

#endif
