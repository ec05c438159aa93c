/* daemon/usage/surveyor_parts.h: what surveyor.c and surveyor_report.c share. */
#ifndef HF_DAEMON_USAGE_SURVEYOR_PARTS_H
#define HF_DAEMON_USAGE_SURVEYOR_PARTS_H

#include "daemon/usage/store_progress.h"
#include "daemon/usage/survey_task.h"
#include "daemon/usage/surveyor.h"

/* What is known about one configured directory. */
struct hf_measured {
    struct hf_task task;
    /* The last successful survey since this replica became the leader, and a reader of its JSON. */
    struct hf_measurement last;
    struct hf_wire entries;
    struct hf_error error; /* of the last survey */
    struct hf_retention_outcome retention;
    /* The last run that moved files. */
    struct hf_retention_outcome last_run;
};

struct hf_surveyor {
    struct hf_service *service;
    struct hf_collector *collector;
    struct hf_usage_directories directories;
    struct hf_measured measured[HF_USAGE_DIRECTORIES_MAX];
    uv_loop_t *loop;
    bool leads;
    struct hf_takeover takeover;
    const struct hf_id *store_id;
    const uint64_t *store_made_ms;
    /* Moved to the trash since the process started. */
    uint64_t files;
    uint64_t bytes;
};

#endif
