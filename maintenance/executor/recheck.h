/* maintenance/executor/recheck.h: the last check before a file is deleted. It loads the roots and
 * the pins when the first file is due, and again at bounded intervals during a long run. */
#ifndef HF_MAINTENANCE_EXECUTOR_RECHECK_H
#define HF_MAINTENANCE_EXECUTOR_RECHECK_H

#include "maintenance/executor/work_dir.h"
#include "maintenance/roots/stored_roots.h"

/* How old the roots and pins may be when a file is checked against them. */
enum { HF_RECHECK_MS = 30 * 1000 };
enum { HF_RECHECK_DIRECTORIES_MAX = 8 };

/* Where the executor gets its evidence. */
struct hf_executor_sources {
    /* NULL: no source was named, so only pins count. */
    const struct hf_roots_loader *roots;
    /* Opens the storages of the roots. NULL: only mounted file systems and the storage of the run
     * can be read. */
    struct hf_files_by_uri *storages;
    /* May be NULL. */
    struct hf_reference_cache *cache;
    /* For the search of the storage before a permanent deletion. */
    struct hf_registrations registrations;
    /* Called for a file that no root needs. Returns why the file must be kept nevertheless, or NULL.
     * May be NULL. */
    const char *(*objection)(void *arg, const char *path);
    void *objection_arg;
    /* See hf_references_options. */
    bool (*is_excluded)(const void *arg, const struct hf_root *root);
    const void *is_excluded_arg;
};

struct hf_recheck {
    struct hf_executor_sources sources;
    const struct hf_gc_store *store;
    const char *id;
    /* Any URI on store->files. */
    const char *uri;
    /* The paths of the directories that the run deletes in. */
    const char *const *directories;
    size_t directory_count;
    /* The name of the job directory whose pins count; NULL: all pins of the store. */
    const char *job;
    /* The run deletes files that a new pin could protect (pins.h). */
    bool affects_pins;
    /* See hf_references_options. */
    bool is_for_trash;
    /* The restore paths of jobs that had ended before this time were released by the run. */
    uint64_t trashed_ms;
    bool covers_many_jobs;
    bool has_no_misplaced_files;
    /* No plan has searched the storage for these files (stored_roots.h). Implied by is_for_trash. */
    bool searches_storage;
    /* Write nothing to the storage. */
    bool dry_run;

    /* Read-only: the last load has read Kubernetes, and left nothing unchecked. */
    bool covers_kubernetes;

    /* Private; initially zero. */
    struct hf_store_ids stores;
    struct hf_references *references;
    struct hf_files_by_uri own_storages;
    struct hf_gc_files *own_files;
    struct hf_stored_roots *stored;
    char *scope[HF_RECHECK_DIRECTORIES_MAX];
    bool has_searched;
    uint64_t searched_at;
    uint64_t search_ms;
    uint64_t loaded_at;
    uint64_t load_ms;
    char announcement[HF_GC_FILES_PATH_MAX];
};

/* Whether the file at `path` is needed now. *out is valid until the next call. After a failure,
 * nothing more may be deleted. */
HF_MUST_USE enum hf_status hf_recheck_file(struct hf_recheck *recheck, const char *path,
                                           struct hf_need *out, struct hf_error *err);
/* hf_stored_roots_advice of the search that hf_recheck_file has made. */
const char *hf_recheck_advice(const struct hf_recheck *recheck, const char *cluster,
                              char out[HF_ERROR_TEXT_MAX]);
/* hf_stored_roots_waiting of the search that hf_recheck_file has made. */
struct hf_stored_waiting hf_recheck_waiting(const struct hf_recheck *recheck, uint64_t until_ms);
/* hf_references_not_checked of the last load, or else what the search of the storage left out. */
const char *hf_recheck_not_checked(const struct hf_recheck *recheck);
/* For a recheck that serves many runs: call before each. The roots are loaded again, unless that would
 * take more than a twentieth of the time since their last load. */
void hf_recheck_renew(struct hf_recheck *recheck);
/* Call after the last deletion. */
void hf_recheck_release(struct hf_recheck *recheck);

#endif
