/* daemon/usage/known_jobs.h: gives a survey what the roots lack: the names and states of the daemon's
 * jobs. */
#ifndef HF_DAEMON_USAGE_KNOWN_JOBS_H
#define HF_DAEMON_USAGE_KNOWN_JOBS_H

#include "daemon/tasks/runner.h"
#include "maintenance/usage/survey.h"

struct hf_known_jobs {
    struct hf_survey_known_job *at;
    size_t count;
    struct hf_wire reply; /* private; owns the texts */
};

/* In the task process. HF_CANCELED: this replica does not lead. Release `known` in any case. */
HF_MUST_USE enum hf_status hf_known_jobs_load(struct hf_known_jobs *known, struct hf_slot *slot,
                                              struct hf_error *err);
void hf_known_jobs_release(struct hf_known_jobs *known);

/* In the daemon: replies to HF_ASK_KNOWN_JOBS, over several turns of the loop. */
void hf_known_jobs_answer(uv_loop_t *loop, struct hf_service *service,
                          struct hf_question *question);

#endif
