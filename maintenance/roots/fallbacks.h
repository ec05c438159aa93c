/* maintenance/roots/fallbacks.h: a daemon that cannot write to high-availability.storageDir records its jobs beside their
 * snapshots (fallback_place.h). Each command that removes JARs or checkpoint objects looks there for the records of other stores. */
#ifndef HF_MAINTENANCE_ROOTS_FALLBACKS_H
#define HF_MAINTENANCE_ROOTS_FALLBACKS_H

#include "gc/formats/submission_record.h"
#include "maintenance/roots/roots.h"
#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* Set the first two members, and zero the others. Each directory is listed once. */
struct hf_fallbacks {
    struct hf_files_by_uri *storages;
    /* The stores that were read. */
    struct hf_store_ids stores;

    json_t
        *places; /* by cluster ID: a set of {directory, role, namespace, job, until, storage_dir} */
    json_t *starts;       /* {cluster ID: {job: start of its first run, or 0}} */
    json_t *storage_dirs; /* {cluster ID: {namespace: registered storageDir}} */
    json_t *listings;     /* by URI: {records: {job: store}} or {cause, is_missing} */
    json_t *failures;     /* {storage: cause} of those that are not asked again */
    bool is_incomplete;   /* out of memory */
};

/* These report where the named daemon's clusters have snapshots: from an entry of GET /v1/clusters, from one of
 * GET /v1/runs, and from the roots, which alone show a cluster that the token does not cover. */
void hf_fallbacks_add_cluster(struct hf_fallbacks *fallbacks, const json_t *cluster);
void hf_fallbacks_add_run(struct hf_fallbacks *fallbacks, const json_t *run);
void hf_fallbacks_add_roots(struct hf_fallbacks *fallbacks, const struct hf_roots *roots);

struct hf_fallback_finding {
    /* Another store that has the job, and the URI of the HF_FALLBACK_RECORDS with its record. "": none. */
    char store[HF_STORE_ID_DIGITS + 1];
    char uri[HF_GC_FILES_PATH_MAX];
    /* A directory that was not read, with the cause. "": all were. */
    char unread[HF_ERROR_TEXT_MAX];
    /* That directory may have the only record of a job. Otherwise it only warrants a warning. */
    bool keeps;
};
struct hf_fallback_query {
    /* The ID of a cluster with files in that storageDir. */
    const char *storage_dir, *cluster;
    /* "": any job. `oldest_ms` is then the time of the oldest file in question, or 0. */
    const char *job;
    uint64_t oldest_ms;
};
/* Blocks. */
void hf_fallbacks_find(struct hf_fallbacks *fallbacks, const struct hf_fallback_query *query,
                       struct hf_fallback_finding *out);

/* Formats a warning about `unread`. */
#define HF_FALLBACK_UNREAD "whether another daemon has recorded a job in %.360s"

void hf_fallbacks_release(struct hf_fallbacks *fallbacks);

#endif
