/* maintenance/inventory/run_records.h: the daemon's records of runs (GET /v1/runs), which outlive the HA
 * metadata of a job. A record is an entry of that response. */
#ifndef HF_MAINTENANCE_INVENTORY_RUN_RECORDS_H
#define HF_MAINTENANCE_INVENTORY_RUN_RECORDS_H

#include "maintenance/inventory/daemon_api.h"

/* Initially zero. All lists are newest first. */
struct hf_run_records {
    json_t *all;
    /* {job ID: [record]}: the runs with that ID, and those that were restored from one. */
    json_t *by_job;
    json_t *by_previous;
};

/* namespace_ NULL: of all namespaces. An older daemon has no records. */
HF_MUST_USE enum hf_status hf_run_records_load(struct hf_run_records *records,
                                               const struct hf_daemon_api *api,
                                               const char *namespace_, struct hf_error *err);
/* GET /v1/runs/hidden. `directory` may be NULL. *out is a new reference, or NULL for an older daemon. */
HF_MUST_USE enum hf_status hf_hidden_runs_get(const struct hf_daemon_api *api, const char *job,
                                              const char *directory, json_t **out,
                                              struct hf_error *err);
void hf_run_records_add(struct hf_run_records *records, json_t *record);
void hf_run_records_release(struct hf_run_records *records);

/* The newest record of a job that is older than `after`, which may be NULL. With cluster NULL, the job
 * must have records in only one cluster. The results of these functions are borrowed, or NULL. */
const json_t *hf_run_record_of(const struct hf_run_records *records, const char *cluster,
                               const char *job, const json_t *after);
/* The newest run with another job ID that continues this one, and has taken a checkpoint or savepoint.
 * One with the same name has precedence. */
const json_t *hf_run_record_successor(const struct hf_run_records *records, const json_t *record);

bool hf_run_record_has_ended(const json_t *record);
/* Writes "namespace/cluster" of a record or of an entry of GET /v1/jobs, and returns `out`. */
enum { HF_RUN_CLUSTER_SIZE = 1024 };
const char *hf_run_record_cluster(const json_t *record, char out[HF_RUN_CLUSTER_SIZE]);
/* The daemon puts the clusters of its ZooKeeper tree into the namespace "default". */
bool hf_is_same_cluster(const char *a, const char *b);
/* The latest time in the record of a run: that of its start, its last checkpoint or its end. 0: it has none. */
uint64_t hf_run_record_last_ms(const json_t *run);

#endif
