/* maintenance/sources/application_job.h: the job that a JobManager in application mode submits, according to the settings of
 * its pod. If an HA service has a checkpoint of that job, Flink recovers the checkpoint and ignores the restore path. */
#ifndef HF_MAINTENANCE_SOURCES_APPLICATION_JOB_H
#define HF_MAINTENANCE_SOURCES_APPLICATION_JOB_H

#include "maintenance/sources/flink_kubernetes_settings.h"

enum { HF_APPLICATION_JOB_SIZE = 640 };

/* Writes the text for `own_job` of a root. `argument` is the value of --job-id, or "". False: the HA service, the cluster
 * or the job ID is unknown. */
bool hf_application_job(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                        const char *argument, char out[HF_APPLICATION_JOB_SIZE]);

/* Flink's Kubernetes HA uses the namespace "default" unless an option names another, wherever the pod runs. Writes "" if
 * neither applies, and as hf_flink_settings_value does if it is unknown. False: no memory. */
HF_MUST_USE bool hf_application_namespace(struct hf_flink_settings *settings,
                                          const struct hf_flink_pod *pod, char *out, size_t size);

#endif
