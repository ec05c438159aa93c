/* daemon/job_metrics.h: Prometheus text about the checkpoints of jobs on Holdfast, made from
 * the durable state (docs/concepts/observed.md, "Metrics and alerts").
 */
#ifndef HF_DAEMON_JOB_METRICS_H
#define HF_DAEMON_JOB_METRICS_H

#include "store/catalog.h"

/* Appends series and sums to `out`. clusters: patterns as in hf_identity; jobs of other
 * clusters count nowhere. jobs_max: how many jobs get series of their own, in the order of
 * their keys (metrics.jobs.limit). 0: only the sums. These are of the first 100,000 jobs, so that
 * a scrape cannot hold up the loop for long. Only the leader's state is new enough for this. */
void hf_job_metrics(struct hf_keyspace ks, const char *clusters, uint64_t jobs_max,
                    struct hf_buf *out);

#endif
