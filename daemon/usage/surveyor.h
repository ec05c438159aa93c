/* daemon/usage/surveyor.h: the leading replica measures usage.directories and retention.directories
 * every usage.interval, and applies the retention. Its task process works on one
 * directory at a time. Results are kept in memory, and are dropped with the lead.
 * See docs/concepts/gc.md, "Storage usage and retention in the daemon". */
#ifndef HF_DAEMON_USAGE_SURVEYOR_H
#define HF_DAEMON_USAGE_SURVEYOR_H

#include "daemon/gc/collector.h"
#include "store/record.h"

struct hf_surveyor;

/* The runner frees the surveyor. `store_id` and `store_made_ms` point to the ID of the metadata store,
 * and to the wall time at which it was created or restored. NULL: no memory. */
struct hf_surveyor *hf_surveyor_new(uv_loop_t *loop, struct hf_runner *runner,
                                    struct hf_service *service, struct hf_collector *collector,
                                    const struct hf_id *store_id, const uint64_t *store_made_ms);

/* As `usage` of struct hf_service_ops. */
json_t *hf_surveyor_report(const struct hf_surveyor *s, uint64_t directory, uint64_t after,
                           uint64_t limit);
/* Appends holdfast_usage_* and holdfast_retention_*, unless `clusters` excludes any cluster. Accepts
 * NULL. */
void hf_surveyor_metrics(const struct hf_surveyor *s, const char *clusters, struct hf_buf *out);

#endif
