/* daemon/usage/known_jobs.h: gives a survey on a worker thread what the roots lack: the names and
 * states of the daemon's jobs, and the clusters' registrations. */
#ifndef HF_DAEMON_USAGE_KNOWN_JOBS_H
#define HF_DAEMON_USAGE_KNOWN_JOBS_H

#include "loop/mailbox.h"
#include "maintenance/usage/survey.h"
#include "rpc/jobs/job_walk.h"
#include "rpc/service.h"

struct hf_known_jobs {
    struct hf_survey_known_job *at;
    size_t count;
    struct hf_keyspace state;
    /* private */
    struct hf_service *service;
    struct hf_mailbox *mailbox;
    struct hf_job_walk walk;
    bool is_complete;
    struct hf_mail mail;
    uv_sem_t done;
    enum hf_status status;
};

/* On a worker: has the loop of `mailbox` copy the jobs, and waits for it. HF_CANCELED: this replica
 * does not lead. After HF_OK, call hf_known_jobs_release on the same thread. */
HF_MUST_USE enum hf_status hf_known_jobs_load(struct hf_known_jobs *known,
                                              struct hf_service *service,
                                              struct hf_mailbox *mailbox, struct hf_error *err);
void hf_known_jobs_release(struct hf_known_jobs *known);

#endif
