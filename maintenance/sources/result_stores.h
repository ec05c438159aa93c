/* maintenance/sources/result_stores.h: finds where a cluster on Flink's own HA stores the results of its
 * jobs and applications. The HA metadata does not show that. */
#ifndef HF_MAINTENANCE_SOURCES_RESULT_STORES_H
#define HF_MAINTENANCE_SOURCES_RESULT_STORES_H

#include "backends/kubernetes/kubernetes_client.h"
#include "gc/files.h"
#include "gc/orphans/evidence.h"
#include "maintenance/storage/files_by_uri.h"

#define HF_JOB_RESULTS_OPTION "job-result-store.storage-path"
#define HF_APPLICATION_RESULTS_OPTION "application-result-store.storage-path"
#define HF_RESULTS_REMEDY "pass the cluster's configuration with --flink-conf"
/* The format of the message for HF_RESULTS_UNDETERMINED, with the option's name. */
#define HF_RESULTS_UNDETERMINED_TEXT \
    "the cluster sets %s, but its value cannot be determined; " HF_RESULTS_REMEDY
/* The format for hf_result_store_ignores: the option, "cluster" or the like, its ID and storageDir. */
#define HF_RESULTS_IGNORED_TEXT                                                                    \
    "%s in --flink-conf was not applied to %s %.200s. If the file is that cluster's, set its "     \
    "high-availability.cluster-id to that ID and its high-availability.storageDir to %.300s. The " \
    "value in a FlinkDeployment or workload takes precedence"

enum hf_results_location {
    HF_RESULTS_ASSUMED, /* no configuration is known, so the default applies */
    HF_RESULTS_DEFAULT, /* below high-availability.storageDir */
    HF_RESULTS_CONFIGURED,
    HF_RESULTS_UNDETERMINED, /* the option is set, to an unknown value or to several */
};

/* The job result store and the application result store, in this order. */
struct hf_result_stores {
    struct hf_result_store {
        enum hf_results_location location;
        char directory[HF_GC_FILES_PATH_MAX]; /* "" unless it is HF_RESULTS_CONFIGURED */
    } of[2];
};

static inline const char *hf_result_store_option(bool is_application)
{
    return is_application ? HF_APPLICATION_RESULTS_OPTION : HF_JOB_RESULTS_OPTION;
}

/* Uses the FlinkDeployment or workload in the evidence. Without a client, no workload is read. */
void hf_result_stores_find(struct hf_kube_client *client, const struct hf_evidence *evidence,
                           struct hf_result_stores *out);
/* Takes the locations that are still unknown from the configurations that identify the cluster: by its
 * ID unless the storageDir differs, or without an ID by its storageDir. `storage` is "" if unknown.
 * `configurations` is NULL, or an array with an object for each known Flink configuration. That has
 * "cluster", "storage" and the two options, as far as they are set. */
void hf_result_stores_complete(struct hf_result_stores *stores, const json_t *configurations,
                               const char *cluster, const char *storage);
/* New reference: the options that are set, each with its directory, or with "" if that is undetermined. */
json_t *hf_result_stores_json(const struct hf_result_stores *stores);
/* The reverse. `options` may be NULL. The location of a missing option is HF_RESULTS_ASSUMED. */
void hf_result_stores_of_json(const json_t *options, struct hf_result_stores *out);
/* Whether the configurations set the option, but the cluster's `directory` is not their value. */
bool hf_result_store_ignores(const json_t *configurations, const char *cluster, const char *storage,
                             bool is_application, const char *directory);

HF_MUST_USE enum hf_status hf_result_store_default(const char *storage, const char *cluster,
                                                   bool is_application,
                                                   char out[HF_GC_FILES_PATH_MAX],
                                                   struct hf_error *err);
HF_MUST_USE enum hf_status hf_result_file_uri(const char *directory, const char *id, bool is_dirty,
                                              char out[HF_GC_FILES_PATH_MAX], struct hf_error *err);
/* `out` receives the URI of the dirty or clean result that exists. */
HF_MUST_USE enum hf_status hf_result_file_find(struct hf_files_by_uri *places,
                                               const char *directory, const char *id,
                                               char out[HF_GC_FILES_PATH_MAX],
                                               struct hf_error *err);
/* The same for the default location. False also if that cannot be read. */
bool hf_result_is_at_default(struct hf_files_by_uri *places, const char *storage,
                             const char *cluster, bool is_application, const char *id,
                             char out[HF_GC_FILES_PATH_MAX]);

#endif
