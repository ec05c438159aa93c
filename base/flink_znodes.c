#include "base/flink_znodes.h"

#include <string.h>

enum { JOB_SIZE = 32 }; /* hexadecimal digits of a job ID */

/* Of two forms with the same length, hf_flink_form_of takes the later one. */
static const struct hf_flink_form forms[] = {
    {"/execution-plans", HF_FLINK_JOB_GRAPHS, HF_FLINK_SINCE_2_0},
    {"/execution-plans/*", HF_FLINK_JOB_GRAPH, HF_FLINK_SINCE_2_0},
    {"/jobgraphs", HF_FLINK_JOB_GRAPHS, HF_FLINK_1_X},
    {"/jobgraphs/*", HF_FLINK_JOB_GRAPH, HF_FLINK_1_X},
    {"/applications", HF_FLINK_DIRECTORY, HF_FLINK_SINCE_2_3},
    {"/applications/*", HF_FLINK_APPLICATION, HF_FLINK_SINCE_2_3},

    {"/jobs", HF_FLINK_DIRECTORY, HF_FLINK_ANY_VERSION},
    {"/jobs/?", HF_FLINK_NOT_A_JOB, HF_FLINK_ANY_VERSION},
    {"/jobs/*", HF_FLINK_DIRECTORY, HF_FLINK_ANY_VERSION},
    {"/jobs/*/checkpoints", HF_FLINK_CHECKPOINTS, HF_FLINK_ANY_VERSION},
    {"/jobs/*/checkpoints/#", HF_FLINK_CHECKPOINT, HF_FLINK_ANY_VERSION},
    {"/jobs/*/checkpoint_id_counter", HF_FLINK_COUNTER, HF_FLINK_ANY_VERSION},
    {"/jobs/*/leader", HF_FLINK_CONTENDERS, HF_FLINK_UP_TO_1_14},
    {"/jobs/*/leader/connection_info", HF_FLINK_ADDRESS, HF_FLINK_UP_TO_1_14},

    {"/checkpoints", HF_FLINK_DIRECTORY, HF_FLINK_UP_TO_1_14},
    {"/checkpoints/*", HF_FLINK_CHECKPOINTS, HF_FLINK_UP_TO_1_14},
    {"/checkpoints/*/#", HF_FLINK_CHECKPOINT, HF_FLINK_UP_TO_1_14},
    {"/checkpoint-counter", HF_FLINK_DIRECTORY, HF_FLINK_UP_TO_1_14},
    {"/checkpoint-counter/*", HF_FLINK_COUNTER, HF_FLINK_UP_TO_1_14},
    {"/running_job_registry", HF_FLINK_DIRECTORY, HF_FLINK_UP_TO_1_14},
    {"/running_job_registry/*", HF_FLINK_JOB_STATE, HF_FLINK_UP_TO_1_14},

    {"/leader", HF_FLINK_ELECTION, HF_FLINK_ANY_VERSION},
    {"/leader/?", HF_FLINK_ELECTION, HF_FLINK_ANY_VERSION},
    {"/leader/?/connection_info", HF_FLINK_ADDRESS, HF_FLINK_ANY_VERSION},
    {"/leader/?/latch", HF_FLINK_ELECTION, HF_FLINK_UP_TO_1_14},
    {"/leader/latch", HF_FLINK_CONTENDERS, HF_FLINK_ANY_VERSION},
    {"/leader/latch/?", HF_FLINK_CONTENDERS, HF_FLINK_ANY_VERSION},
    {"/leaderlatch", HF_FLINK_CONTENDERS, HF_FLINK_UP_TO_1_14},

    {"/leader/latch", HF_FLINK_LATCH, HF_FLINK_ANY_VERSION},
    {"/jobs/*/leader/latch", HF_FLINK_LATCH, HF_FLINK_UP_TO_1_14},
    {"/leader/dispatcher/latch", HF_FLINK_LATCH, HF_FLINK_UP_TO_1_14},
    {"/leaderlatch/*/job_manager_lock", HF_FLINK_LATCH, HF_FLINK_UP_TO_1_14},
    {"/leaderlatch/dispatcher_lock", HF_FLINK_LATCH, HF_FLINK_UP_TO_1_14},
    {"/leader/job-*/connection_info", HF_FLINK_JOB_ADDRESS, HF_FLINK_ANY_VERSION},
    {"/leader/*/connection_info", HF_FLINK_JOB_ADDRESS, HF_FLINK_ANY_VERSION},
    {"/jobs/*/leader/connection_info", HF_FLINK_JOB_ADDRESS, HF_FLINK_UP_TO_1_14},
    {"/leader/*/job_manager_lock", HF_FLINK_JOB_ADDRESS, HF_FLINK_UP_TO_1_14},
    {"/leader/rest_server/connection_info", HF_FLINK_REST_ADDRESS, HF_FLINK_ANY_VERSION},
    {"/leader/rest_server_lock", HF_FLINK_REST_ADDRESS, HF_FLINK_UP_TO_1_14},

    {"/checkpoint-counter", HF_FLINK_LANDMARK, HF_FLINK_UP_TO_1_14},
    {"/execution-plans", HF_FLINK_LANDMARK, HF_FLINK_SINCE_2_0},
    {"/jobgraphs", HF_FLINK_LANDMARK, HF_FLINK_1_X},
    {"/jobs", HF_FLINK_LANDMARK, HF_FLINK_ANY_VERSION},
    {"/leader/rest_server", HF_FLINK_LANDMARK, HF_FLINK_ANY_VERSION},
};

const struct hf_flink_form *hf_flink_form_next(enum hf_flink_znode kind,
                                               const struct hf_flink_form *previous)
{
    for (const struct hf_flink_form *form = previous != NULL ? previous + 1 : forms;
         form < forms + HF_COUNT_OF(forms); form++) {
        if (form->kind == kind)
            return form;
    }
    return NULL;
}

static size_t size_of(char form)
{
    return form == '*' ? JOB_SIZE : form == '#' ? HF_FLINK_NUMBER_SIZE : 1;
}

static bool are_digits(struct hf_bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (memchr("0123456789abcdef", text.data[i], text.size == JOB_SIZE ? 16 : 10) == NULL)
            return false;
    }
    return true;
}

bool hf_flink_path_match(struct hf_bytes path, const char *form, struct hf_flink_path *out)
{
    size_t size = 0;

    for (const char *at = form; *at != '\0'; at++)
        size += size_of(*at);
    if (path.size < size)
        return false;
    *out = (struct hf_flink_path){.cluster = {path.data, path.size - size}};
    const uint8_t *end = path.data + path.size - size;
    for (const char *at = form; *at != '\0'; at++) {
        struct hf_bytes part = {end, size_of(*at)};
        if (part.size == 1 ? *end != (uint8_t)*at : !are_digits(part))
            return false;
        if (part.size == JOB_SIZE)
            out->id = part;
        if (part.size == HF_FLINK_NUMBER_SIZE)
            out->checkpoint = path;
        end += part.size;
    }
    return true;
}

bool hf_flink_path_is(struct hf_bytes path, enum hf_flink_znode kind, struct hf_flink_path *out)
{
    for (const struct hf_flink_form *form = NULL;
         (form = hf_flink_form_next(kind, form)) != NULL;) {
        if (hf_flink_path_match(path, form->path, out))
            return true;
    }
    return false;
}

static bool segment_fits(struct hf_bytes segment, struct hf_bytes wanted)
{
    const char first = (char)wanted.data[0];

    if (first == '*' || first == '#')
        return segment.size == size_of(first) && are_digits(segment);
    return first == '?' || hf_bytes_equal(segment, wanted);
}

/* The number of the form's segments. 0: the path does not begin with them. */
static size_t prefix_size(const char *form, const char *const *segments, size_t count)
{
    size_t size = 0;

    for (; *form == '/'; size++) {
        const struct hf_bytes wanted = {(const uint8_t *)form + 1, strcspn(form + 1, "/")};
        if (size == count || !segment_fits(HF_BYTES_OF_STRING(segments[size]), wanted))
            return 0;
        form += 1 + wanted.size;
    }
    return size;
}

const struct hf_flink_form *hf_flink_form_of(const char *const *segments, size_t count,
                                             size_t *out_size)
{
    const struct hf_flink_form *found = NULL;

    *out_size = 0;
    for (size_t i = 0; i < HF_COUNT_OF(forms); i++) {
        const size_t size =
            forms[i].kind < HF_FLINK_LATCH ? prefix_size(forms[i].path, segments, count) : 0;
        if (size > 0 && size >= *out_size) {
            found = &forms[i];
            *out_size = size;
        }
    }
    return found;
}
