/* daemon/monitor/job_alerts.h: the alerts about jobs, from the job view (rpc/jobs/job_view.h) that
 * `holdfast jobs` shows. They are raised in the rounds of daemon/alert_sources.c, whose end clears
 * the others. Loop thread only. */
#ifndef HF_DAEMON_MONITOR_JOB_ALERTS_H
#define HF_DAEMON_MONITOR_JOB_ALERTS_H

#include "daemon/monitor/observer.h"

struct hf_job_alerts;

/* The arguments must live until the last step. NULL: no memory. */
struct hf_job_alerts *hf_job_alerts_new(struct hf_service *service, struct hf_alerts *alerts,
                                        const struct hf_observer *observer);
void hf_job_alerts_free(struct hf_job_alerts *jobs);
void hf_job_alerts_begin(struct hf_job_alerts *jobs);
/* Checks about one cluster. False: the round is complete. */
bool hf_job_alerts_step(struct hf_job_alerts *jobs);
/* Forgets the checkpoint intervals that were measured. A round in progress must not continue. */
void hf_job_alerts_forget(struct hf_job_alerts *jobs);

#endif
