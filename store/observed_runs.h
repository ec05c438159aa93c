/* store/observed_runs.h: adds what Flink's REST API shows to the runs (store/runs.h) of a job. It is
 * the only source of names, paths and final states in server mode. Pure. */
#ifndef HF_STORE_OBSERVED_RUNS_H
#define HF_STORE_OBSERVED_RUNS_H

#include "store/observed.h"
#include "store/runs.h"

/* Call after hf_observed_merge, with an edit for the same keyspace and transaction. `owner`: see
 * struct hf_job_run. `flink_version` may be "". */
void hf_observed_runs_merge(struct hf_run_edit *edit, const char *job,
                            const struct hf_observed_look *look, uint64_t owner,
                            const char *flink_version);

#endif
