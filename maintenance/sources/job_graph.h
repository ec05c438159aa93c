/* maintenance/sources/job_graph.h: reads the restore settings of a serialized job graph or execution
 * plan. */
#ifndef HF_MAINTENANCE_SOURCES_JOB_GRAPH_H
#define HF_MAINTENANCE_SOURCES_JOB_GRAPH_H

#include "maintenance/storage/files_by_uri.h"

struct hf_job_start {
    /* The checkpoint's directory. "": the job starts without state, or the state is not in files. */
    char directory[HF_GC_FILES_PATH_MAX];
    /* Flink deletes the checkpoint when it is subsumed. */
    bool is_claimed;
    /* The job graph has no claim mode, which Flink 1.15 introduced. */
    bool predates_claim_mode;
    /* Why the job graph could not be read. HF_OK: it was read, or there is none. */
    struct hf_error not_checked;
};

/* Reads the restore path of a serialized job graph into `start`, which the caller has zeroed. */
void hf_job_start_of_graph(struct hf_bytes graph, struct hf_job_start *start);
/* Only the restore path, as the job graph spells it. The caller frees *out, which is "" without a path, and NULL if the job
 * graph is not understood. Flink cannot start a job from bytes that are not a Java object stream, so those have no path.
 * False: no memory. */
HF_MUST_USE bool hf_restore_path_of_graph(struct hf_bytes graph, char **out);
/* The savepoint directory in the job's configuration. "": none. */
void hf_savepoint_directory_of_graph(struct hf_bytes graph, char out[HF_GC_FILES_PATH_MAX]);

#endif
