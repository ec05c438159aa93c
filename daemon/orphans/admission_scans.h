/* daemon/orphans/admission_scans.h: scans one cluster ID in Kubernetes for each request of the admission
 * webhook, in a task process. Works on every replica. */
#ifndef HF_DAEMON_ORPHANS_ADMISSION_SCANS_H
#define HF_DAEMON_ORPHANS_ADMISSION_SCANS_H

#include "daemon/orphans/scanner.h"

struct hf_admission_query;
struct hf_admission_scans;

/* The runner frees the result. NULL: no memory. */
struct hf_admission_scans *hf_admission_scans_new(uv_loop_t *loop, struct hf_runner *runner,
                                                  const struct hf_config *config,
                                                  const struct hf_scanner *scanner);
/* For hf_service_ops.admission_scan. */
void hf_admission_scans_start(struct hf_admission_scans *scans, struct hf_admission_query *query);
/* Ends all queries, and each later one, as not checked. Call it before the HTTP server closes. NULL is
 * fine. */
void hf_admission_scans_stop(struct hf_admission_scans *scans);

#endif
