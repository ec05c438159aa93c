/* daemon/gc/root_answers.h: answers the questions of root_loader.h. Loop thread only. */
#ifndef HF_DAEMON_GC_ROOT_ANSWERS_H
#define HF_DAEMON_GC_ROOT_ANSWERS_H

#include "daemon/gc/root_lister.h"
#include "daemon/tasks/runner.h"

struct hf_root_answers {
    struct hf_service *service;
    struct hf_runner *runner;
    struct hf_root_lister *lister;
};

/* For hf_runner_set_answerer. `answers` is a struct hf_root_answers. */
void hf_root_answers_give(void *answers, struct hf_question *question);

#endif
