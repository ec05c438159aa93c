/* rpc/routes/run_facts.h: reads what a JobManager's request shows about the run of its job. */
#ifndef HF_RPC_ROUTES_RUN_FACTS_H
#define HF_RPC_ROUTES_RUN_FACTS_H

#include "rpc/call.h"
#include "store/catalog_runs.h"

/* Fills *out from the header Holdfast-Run, which older plugins omit, and from the stored job graph.
 * A malformed header is ignored, because a record must never fail a request. Returns a new
 * reference, or NULL, from which *out borrows. */
json_t *hf_run_facts_read(struct hf_call *call, const char *job, struct hf_run_facts *out);

/* The final status in Flink's JobResult. `out_cause` receives the first line of the root cause. */
enum hf_run_status hf_run_result_read(const json_t *result, char out_cause[HF_RUNS_TEXT_MAX + 1]);

#endif
