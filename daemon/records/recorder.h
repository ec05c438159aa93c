/* daemon/records/recorder.h: the leading replica keeps a submission record (gc/formats/submission_record.h) for each job
 * that its store holds (held_jobs.h). It checks the record after a takeover, after a submission and once an hour, writes
 * a missing one, and removes it after the job has left the store. With gc.policy: off, it starts only when a
 * JobManager depends on it: one with an older plugin, or one of a restored or copied cluster. Loop thread only. */
#ifndef HF_DAEMON_GC_RECORDER_H
#define HF_DAEMON_GC_RECORDER_H

#include "daemon/tasks/runner.h"
#include "rpc/service.h"

struct hf_recorder;

/* The runner frees the recorder. NULL: no memory. */
struct hf_recorder *hf_recorder_new(struct hf_runner *runner, struct hf_service *service,
                                    const uint64_t *store_made_ms);

/* Checks the job's record at once. */
void hf_recorder_submitted(struct hf_recorder *recorder, const char *cluster_path, const char *id);
/* A checkpoint of the job is durable. */
void hf_recorder_committed(struct hf_recorder *recorder, const char *cluster_path, const char *id);
/* A JobManager has opened the event stream of its session. */
void hf_recorder_attached(struct hf_recorder *recorder, const struct hf_cluster_ref *cluster,
                          bool writes_records);

/* A new reference: the member "records" of GET /v1/gc. `clusters`: patterns as in hf_identity. */
json_t *hf_recorder_status(const struct hf_recorder *recorder, const char *clusters);
void hf_recorder_metrics(const struct hf_recorder *recorder, const char *clusters,
                         struct hf_buf *out);

#endif
