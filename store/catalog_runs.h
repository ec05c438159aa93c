/* store/catalog_runs.h: the runs (store/runs.h) of jobs on the plugin. Pure.
 *
 * Each function adds to the transaction that a function of store/catalog.h has filled. Call it only
 * if that transaction is not empty, because an empty one is a repetition. */
#ifndef HF_STORE_CATALOG_RUNS_H
#define HF_STORE_CATALOG_RUNS_H

#include "store/runs.h"

/* What a request shows about its job. Texts are "" if they are unknown. */
struct hf_run_facts {
    const char *job;
    uint64_t wall_ms;
    const char *name;
    /* The plugin has described the job graph, so "" in `restore_path` means that it has none. */
    bool is_described;
    const char *restore_path;
    const char *savepoint_dir;
    bool is_not_periodic;
    /* Flink does not pass savepoints to its HA service, so the plugin reports the latest one. */
    struct hf_run_snapshot savepoint;
};

/* After hf_catalog_payload_put of a job graph. */
void hf_catalog_runs_graph(struct hf_edit e, const struct hf_run_facts *facts);
/* After hf_catalog_publish of a JobMaster's address. */
void hf_catalog_runs_started(struct hf_edit e, const struct hf_run_facts *facts);
/* After hf_catalog_counter_reserve has returned `count` IDs that begin with `from`. */
void hf_catalog_runs_reserved(struct hf_edit e, const struct hf_run_facts *facts, uint64_t from,
                              uint64_t count);
/* After hf_catalog_commit. The flags say whether Flink keeps the checkpoint at such an end. */
void hf_catalog_runs_committed(struct hf_edit e, const struct hf_run_facts *facts,
                               const struct hf_checkpoint_info *checkpoint,
                               bool survives_cancellation, bool survives_failure);
/* After hf_catalog_result_put of a job's result. */
void hf_catalog_runs_ended(struct hf_edit e, const struct hf_run_facts *facts,
                           enum hf_run_status status, const char *cause);
/* Adds the savepoint of `facts` to the job's open run, if it has one. */
void hf_catalog_runs_savepoint(struct hf_edit e, const struct hf_run_facts *facts);
/* After hf_catalog_job_clean. A failed submission has no result, and may have left no data. */
void hf_catalog_runs_cleaned(struct hf_edit e, const char *job, uint64_t wall_ms);

#endif
