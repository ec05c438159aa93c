/* daemon/gc/collector.h: garbage collection by the leading replica. The loop goes through all
 * jobs, a few hundred a second, and notes what is due; the task process carries it out, one
 * job at a time.
 *
 *   discard   the recorded deletion of a checkpoint. Its JobManager is expected to finish it. When
 *             it has not done so after gc.discard-grace, the daemon deletes the files and strikes
 *             the record off. Also with gc.policy: report, since the deletion was ordered.
 *   sweep     of a job's folder, every gc.interval, and gc.min-age after a failover or the job's
 *             end, because files that those leave behind have to reach that age first. With
 *             gc.policy: report the garbage is counted, with clean it is deleted.
 *
 * A failed task is tried again for ever, with pauses that grow from 5 s to 10 min. When the
 * lead is lost the task stops between two files. docs/concepts/gc.md has the rules.
 */
#ifndef HF_DAEMON_GC_COLLECTOR_H
#define HF_DAEMON_GC_COLLECTOR_H

#include "base/config.h"
#include "daemon/gc/root_lister.h"
#include "daemon/tasks/runner.h"
#include "rpc/service.h"

#include <uv.h>

struct hf_collector;

/* The runner frees the collector. NULL: no memory. */
struct hf_collector *hf_collector_new(uv_loop_t *loop, struct hf_runner *runner,
                                      struct hf_service *service, struct hf_root_lister *lister);
/* A retention run pauses this queue, because it needs the same locks. */
struct hf_queue *hf_collector_queue(const struct hf_collector *collector);

/* For the routes under /v1/gc, as in struct hf_service_ops; the answers are new references. */
json_t *hf_collector_status(const struct hf_collector *c, const char *clusters);
/* One page. clusters: patterns as in hf_identity, others are left out. after: "next" of the
 * page before, or "". */
json_t *hf_collector_jobs(const struct hf_collector *c, const char *clusters, const char *after,
                          uint64_t limit);
/* False: the job is not in the table (yet). out_job may be NULL. */
bool hf_collector_job(const struct hf_collector *c, const char *cluster_path, const char *job,
                      json_t **out_job);
/* Serves one page of GET /v1/roots. */
void hf_collector_roots(struct hf_collector *c, struct hf_roots_query *query);
/* Has one job judged (run false) or swept (run true) as soon as the current task has ended, whatever
 * is due. HF_CONFLICT: a sweep was asked for and gc.policy is not clean. HF_NOT_FOUND: the
 * job is not in the table yet; try again in a moment. */
enum hf_status hf_collector_ask(struct hf_collector *c, const char *cluster_path, const char *job,
                                bool run, struct hf_error *err);

/* Raises and clears gc-failing and discards-stuck. Does nothing before all jobs have been looked at
 * since the lead began: until then the absence of a job means nothing. */
void hf_collector_alert(const struct hf_collector *collector, struct hf_alerts *alerts);
/* Appends Prometheus text, holdfast_gc_*. The sums over jobs include only `clusters`. */
void hf_collector_metrics(const struct hf_collector *collector, const char *clusters,
                          struct hf_buf *out);

#endif
