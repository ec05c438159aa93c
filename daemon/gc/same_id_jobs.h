/* daemon/gc/same_id_jobs.h: the field `others` of GET …/checkpoints?others=true. Clients from before
 * GET /v1/roots use it to find clusters that share a job's directory. */
#ifndef HF_DAEMON_GC_SAME_ID_JOBS_H
#define HF_DAEMON_GC_SAME_ID_JOBS_H

#include "rpc/service.h"

/* New reference: a list of {"namespace", "cluster", "folder", "id"} for the jobs with this ID in
 * other clusters. It has the directory that such a job writes to (id 0), and each checkpoint that it
 * retains. Clusters that do not match the patterns `clusters` are omitted. NULL: an entry is
 * corrupt, or there is no memory. */
json_t *hf_same_id_jobs(struct hf_service *service, const char *clusters, const char *cluster,
                        const char *job, struct hf_error *err);

#endif
