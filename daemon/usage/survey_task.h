/* daemon/usage/survey_task.h: the survey of one directory, and the retention run that may follow it, in
 * the task process. The request is a struct hf_survey_order. The result is a struct hf_survey_result,
 * followed by the JSON of the totals and of each entry, largest first, if there is a measurement. */
#ifndef HF_DAEMON_USAGE_SURVEY_TASK_H
#define HF_DAEMON_USAGE_SURVEY_TASK_H

#include "base/config_usage.h"
#include "daemon/tasks/kind.h"
#include "maintenance/retention/run.h"
#include "store/record.h"

extern const struct hf_task_kind hf_survey_kind;

struct hf_survey_order {
    struct hf_usage_directory directory;
    struct hf_id store_id;
    uint64_t store_made_ms;
    char state_dir[HF_CONFIG_TEXT_MAX]; /* "": it could not be created */
};

struct hf_retention_outcome {
    /* Wall time at which the run began; 0: there was nothing to do, or it was not permitted. */
    uint64_t at_ms;
    char plan[HF_GC_ID_SIZE]; /* "": none was kept */
    /* Moved to the trash. */
    uint64_t files;
    uint64_t bytes;
    uint64_t purged; /* files */
    /* Nothing is deleted before this wall time, because the metadata store may lack jobs; or 0. */
    uint64_t waits_until_ms;
    struct hf_error error;
};

struct hf_measurement {
    uint64_t at_ms; /* 0: there is none */
    struct hf_survey_sum total;
    struct hf_survey_sum sums[HF_SURVEY_CLASS_COUNT];
    size_t count; /* of entries */
    size_t skipped;
    char skipped_why[HF_ERROR_TEXT_MAX];
    char not_checked[HF_ERROR_TEXT_MAX];
};

struct hf_survey_result {
    struct hf_error error; /* why there is no measurement */
    struct hf_retention_outcome retention;
    struct hf_measurement measurement;
};

#endif
