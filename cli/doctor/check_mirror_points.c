/* The check "mirror.points": the newest restore point of each job, including those that have ended. */
#include "cli/doctor/doctor.h"

#include "base/config_mirror.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/common/output.h"
#include "loop/clock.h"
#include "maintenance/mirror/survey.h"

#include <string.h>

#define ID "mirror.points"

enum { TIME_MS = 30 * 1000, JOBS_SHOWN = 5 };

static bool is_running(const json_t *job, const json_t *answer)
{
    const json_t *each;
    size_t i;

    json_array_foreach(json_object_get(answer, "jobs"), i, each)
    {
        if (strcmp(hf_json_text(each, "id"), hf_json_text(job, "id")) == 0 ||
            strstr(hf_json_text(job, "directory"), hf_json_text(each, "id")) != NULL)
            return true;
    }
    return false;
}

/* A job deletes the files that it has claimed, and mirror.jobs covers a first copy in progress. */
static bool is_damaged(const json_t *job, const json_t *answer)
{
    return strcmp(hf_json_text(job, "verdict"), hf_restorability_name(HF_NOT_RESTORABLE)) == 0 &&
           json_object_get(job, "claimed") == NULL &&
           (hf_json_text(job, "path")[0] != '\0' || !is_running(job, answer));
}

static void report(struct hf_doctor *d, const char *target, const struct hf_mirror_survey *survey,
                   const json_t *answer)
{
    const char *unchecked = survey->unsearched.status != HF_OK ? survey->unsearched.text : NULL;
    char change[HF_DOCTOR_TEXT_MAX];
    size_t restorable = 0;
    size_t damaged = 0;
    const json_t *job;
    size_t i;

    json_array_foreach(survey->jobs, i, job)
    {
        const char *verdict = hf_json_text(job, "verdict");
        restorable += strcmp(verdict, hf_restorability_name(HF_RESTORABLE)) == 0;
        if (unchecked == NULL && strcmp(verdict, hf_restorability_name(HF_NOT_CHECKED)) == 0)
            unchecked = hf_json_text(job, "reason");
        if (!is_damaged(job, answer) || ++damaged > JOBS_SHOWN)
            continue;
        snprintf(change, sizeof change,
                 "if the job's checkpoints still exist, run `holdfast checkpoints mirror` on them "
                 "with --cluster-id '%.100s'. If the job is no longer needed, delete %.200s",
                 hf_json_text(job, "cluster"), hf_json_text(job, "directory"));
        hf_doctor_fail(d, ID, change, "job %s of %s is not restorable: %s",
                       hf_text_or(hf_json_text(job, "id"), "?"),
                       hf_text_or(hf_json_text(job, "cluster"), "an unknown cluster"),
                       hf_json_text(job, "reason"));
    }
    snprintf(change, sizeof change, "run `holdfast checkpoints verify %.300s`", target);
    if (damaged > JOBS_SHOWN)
        hf_doctor_fail(d, ID, change, "%zu of %zu jobs are not restorable", damaged,
                       json_array_size(survey->jobs));
    if (unchecked != NULL)
        hf_doctor_warn(d, ID, change, "%zu job(s) are restorable, and others were not checked: %s",
                       restorable, unchecked);
    else if (damaged == 0)
        hf_doctor_ok(d, ID, "the newest restore points of %zu job(s) are restorable", restorable);
}

void hf_doctor_mirror_points(struct hf_doctor *d, const char *target, const json_t *answer)
{
    hf_auto_free struct hf_config *own = NULL;
    struct hf_mirror_survey survey;
    struct hf_error err = {0};

    if (!hf_doctor_wants(d, ID))
        return;
    if (target[0] == '\0' && hf_json_text(answer, "target")[0] != '\0') {
        hf_doctor_not_asked(d, ID,
                            "to verify the mirror, name the daemon's settings with --config");
        return;
    }
    if (target[0] == '\0') {
        hf_doctor_skip(d, ID, "mirror.target is not set");
        return;
    }
    if (hf_config_mirror_target(d->config, &own, &err) != HF_OK) {
        hf_doctor_not_asked(d, ID, "not checked: %s", err.text);
        return;
    }
    struct hf_files_by_uri places = {.config = own != NULL ? own : d->config};
    struct hf_verifier *verifier = hf_verifier_new(&places);
    hf_mirror_survey(&places, verifier, target, hf_clock_now_ms() + TIME_MS, &survey);
    report(d, target, &survey, answer);
    json_decref(survey.jobs);
    hf_verifier_free(verifier);
    hf_files_by_uri_release(&places);
}
