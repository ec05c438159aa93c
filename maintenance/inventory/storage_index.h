/* maintenance/inventory/storage_index.h: where an installation's storage has job directories, savepoints,
 * mirrors and trash. A directory is searched once, and only when a caller needs the result. All calls
 * block. */
#ifndef HF_MAINTENANCE_INVENTORY_STORAGE_INDEX_H
#define HF_MAINTENANCE_INVENTORY_STORAGE_INDEX_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

struct hf_survey_directory;

/* Initially zero. The members are JSON objects, or NULL while they are empty. */
struct hf_storage_index {
    /* {URI: whether it has been searched}: storage roots, and the targets of mirrors. */
    json_t *roots;
    json_t *mirrors;
    /* {URI of a job's directory: job ID} */
    json_t *jobs;
    /* {the digits of a job ID in the name of a savepoint: {URI of the savepoint's parent: true}} */
    json_t *savepoints;
    /* {canonical URI of a job's directory in a mirror: its URI} */
    json_t *series;
    /* {URI of a directory with a `.holdfast`: true} */
    json_t *work_directories;
    /* Of trash.h. */
    json_t *trash_runs;
    json_t *trashed;
    /* The first failure in a root, and in a mirror. */
    struct hf_error unsearched_root;
    struct hf_error unsearched_mirror;
};

/* Sets a member of one of the objects above. */
void hf_storage_index_set(json_t **object, const char *key, json_t *value);
void hf_storage_index_add_root(struct hf_storage_index *index, const char *uri);
void hf_storage_index_add_mirror(struct hf_storage_index *index, const char *uri);
/* Adds a directory that a survey has found at this URI. */
void hf_storage_index_take(struct hf_storage_index *index, const char *uri,
                           const struct hf_survey_directory *directory);

void hf_storage_index_search_roots(struct hf_storage_index *index, struct hf_files_by_uri *places);
/* If a mirror cannot be listed, the directory of the cluster's namespace is enough. `cluster` may be
 * NULL. */
void hf_storage_index_search_mirrors(struct hf_storage_index *index, struct hf_files_by_uri *places,
                                     const char *cluster);
void hf_storage_index_release(struct hf_storage_index *index);

/* Whether two URIs are spellings of one directory, and whether `uri` is `outer` or lies below it. False
 * for "" and NULL. */
bool hf_is_same_directory(const char *a, const char *b);
bool hf_is_within_directory(const char *uri, const char *outer);

#endif
