/* maintenance/mirror/removal.h: decides whether all restore points of an ended job can move to the
 * trash. It uses the evidence of the mirror's cleanup, and keeps a series completely or not at all. */
#ifndef HF_MAINTENANCE_MIRROR_REMOVAL_H
#define HF_MAINTENANCE_MIRROR_REMOVAL_H

#include "maintenance/executor/file_sets.h"
#include "maintenance/executor/mirror_files.h"
#include "maintenance/mirror/claimants.h"

/* Set the members up to `min_age_ms`, zero the others, and call hf_mirror_removal_open. It must then
 * stay where it is. */
struct hf_mirror_removal {
    /* As in struct hf_mirror_options. */
    const struct hf_config *source_config;
    const struct hf_config *target_config;
    struct hf_registrations registrations;
    /* The roots that keep files, and those that explain HA files. They differ while a cluster is retired. */
    struct hf_roots_loader roots;
    struct hf_roots_loader all_roots;
    /* The user states that no job uses the files of a restore point that Flink has deleted. */
    bool is_unclaimed;
    /* A job with a younger checkpoint may be running. */
    uint64_t min_age_ms;

    /* Opens the mirror's storage. */
    struct hf_files_by_uri target;
    /* The first thing that the evidence does not cover; "": nothing. */
    char not_checked[HF_ERROR_TEXT_MAX];

    /* Private. */
    struct hf_files_by_uri others;
    struct hf_reference_cache *cache;
    struct hf_mirror_claimants claimants;
    struct hf_mirror_deleter deleter;
    struct hf_roots loaded;
    bool is_loaded;
    json_t *homes;
    char home[HF_GC_FILES_PATH_MAX];
    char home_path[HF_GC_FILES_PATH_MAX];
};

void hf_mirror_removal_open(struct hf_mirror_removal *removal);
/* The next plan reads all evidence again. */
void hf_mirror_removal_forget(struct hf_mirror_removal *removal);
void hf_mirror_removal_close(struct hf_mirror_removal *removal); /* accepts a zeroed struct */

/* Adds an empty set for the series with this URI. NULL: no memory. */
struct hf_file_set *hf_mirror_removal_set(struct hf_file_sets *sets, const char *uri,
                                          const char *job);
/* Adds a set with the files of the series, or with the reason why they are kept. Fails if the roots
 * cannot be loaded. */
HF_MUST_USE enum hf_status hf_mirror_removal_plan(struct hf_mirror_removal *removal,
                                                  const struct hf_mirror_series *series,
                                                  struct hf_file_sets *sets, struct hf_error *err);
/* For hf_file_sets_trash. */
struct hf_executor_run hf_mirror_removal_run(struct hf_mirror_removal *removal, const char *id);

#endif
