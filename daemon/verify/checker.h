/* daemon/verify/checker.h: continuous restorability checks by the leading replica.
 *
 * Every unfinished job is verified once in each verify.interval, in a task process. A job that is
 * not restorable raises the alert job-not-restorable, which resolves only when a check succeeds or
 * the job ends. docs/concepts/restorability.md describes the behaviour. Loop thread only. */
#ifndef HF_DAEMON_VERIFY_CHECKER_H
#define HF_DAEMON_VERIFY_CHECKER_H

#include "daemon/monitor/observer.h"
#include "daemon/orphans/scanner.h"
#include "daemon/tasks/runner.h"

struct hf_checker;

/* The runner frees the checker. NULL: no memory. */
struct hf_checker *hf_checker_new(struct hf_runner *runner, struct hf_service *service,
                                  struct hf_alerts *alerts, const struct hf_observer *observer,
                                  const struct hf_scanner *scanner);

/* The functions behind the routes; see hf_service_ops in rpc/service.h. */
json_t *hf_checker_recovery(const struct hf_checker *c, const char *cluster_path, const char *id);
enum hf_run_status hf_checker_job_end(const struct hf_checker *c, const char *cluster_path,
                                      const char *id);
json_t *hf_checker_jobs(const struct hf_checker *c, const struct hf_verify_query *query);
json_t *hf_checker_request(struct hf_checker *c, const struct hf_verify_query *query);
/* The job is not restorable from now on, until it stores a checkpoint or is submitted again. */
void hf_checker_commit_refused(struct hf_checker *c, const char *cluster_path, const char *id,
                               const char *uri);
/* Appends Prometheus text. clusters: patterns as in hf_identity. */
void hf_checker_metrics(const struct hf_checker *c, const char *clusters, struct hf_buf *out);

#endif
