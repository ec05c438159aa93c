/* daemon/records/recorder.h: the leading replica writes the submission records (gc/formats/submission_record.h) that no plugin
 * has written: those of jobs on plugins up to 0.8.0, and those of a restored store. It checks each job after a takeover, a
 * submission, a change of the cluster's leader, and the next checkpoint. With gc.policy: off, it does nothing. Loop thread only. */
#ifndef HF_DAEMON_GC_RECORDER_H
#define HF_DAEMON_GC_RECORDER_H

#include "daemon/tasks/runner.h"
#include "rpc/service.h"

struct hf_recorder;

/* The runner frees the recorder. NULL: no memory. */
struct hf_recorder *hf_recorder_new(struct hf_runner *runner, struct hf_service *service,
                                    const uint64_t *store_made_ms);

/* A new reference: the member "records" of GET /v1/gc. `clusters`: patterns as in hf_identity. */
json_t *hf_recorder_status(const struct hf_recorder *recorder, const char *clusters);
void hf_recorder_metrics(const struct hf_recorder *recorder, const char *clusters,
                         struct hf_buf *out);

#endif
