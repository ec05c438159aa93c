/* The check "mirror.points": the newest restore point of each job, including those that have ended. */
#include "cli/doctor/doctor.h"

#include "base/config_mirror.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/common/output.h"
#include "loop/clock.h"
#include "maintenance/mirror/marks.h"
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

/* mirror.jobs covers a first copy in progress. */
static bool is_damaged(const json_t *job, const json_t *answer)
{
    return strcmp(hf_json_text(job, "verdict"), hf_restorability_name(HF_NOT_RESTORABLE)) == 0 &&
           (hf_json_text(job, "path")[0] != '\0' || !is_running(job, answer));
}

/* Flink deletes the files that it has claimed, which looks like any other loss of a _metadata. */
static void report_job(struct hf_doctor *d, const json_t *job)
{
    const bool is_claimed = json_object_get(job, "claimed") != NULL;
    const char *cluster = hf_json_text(job, "cluster");
    const char *source = hf_json_text(job, "source");
    char repair[HF_DOCTOR_TEXT_MAX] = "";
    char change[2 * HF_DOCTOR_TEXT_MAX];

    if (source[0] != '\0' && cluster[0] != '\0')
        snprintf(
            repair, sizeof repair,
            "if its checkpoints still exist, run `holdfast checkpoints mirror '%.150s' '%.100s' "
            "--cluster-id '%.100s'`. ",
            source, d->config->mirror_target, cluster);
    snprintf(change, sizeof change, "%sDelete %.200s only if no job needs it%s", repair,
             hf_json_text(job, "directory"),
             is_claimed ? "; a restored job may have claimed its files" : "");
    hf_doctor_find(d, ID, is_claimed ? HF_DOCTOR_WARN : HF_DOCTOR_FAIL, change,
                   "job %s of %s is not restorable: %s", hf_text_or(hf_json_text(job, "id"), "?"),
                   hf_text_or(cluster, "an unknown cluster"), hf_json_text(job, "reason"));
}

/* False: a part of the mirror is not mounted here. */
static bool check_marks(struct hf_doctor *d, const char *target, const json_t *answer)
{
    const json_t *marks = json_object_get(answer, "marks");
    struct hf_error err = {0};

    for (size_t i = 0; i < json_array_size(marks); i++) {
        if (hf_mirror_require_mark(
                target, hf_text_or(json_string_value(json_array_get(marks, i)), HF_MIRROR_TOP),
                &err) != HF_OK) {
            hf_doctor_fail(d, ID,
                           "run this check on a host of the daemon, and mount the mirror there",
                           "%s", err.text);
            return false;
        }
    }
    return true;
}

static void report(struct hf_doctor *d, const char *target, const struct hf_mirror_survey *survey,
                   const json_t *answer)
{
    const char *unchecked = survey->unsearched.status != HF_OK ? survey->unsearched.text : NULL;
    char change[HF_DOCTOR_TEXT_MAX];
    size_t restorable = 0;
    size_t damaged = 0;
    bool is_lost = false;
    const json_t *job;
    size_t i;

    json_array_foreach(survey->jobs, i, job)
    {
        const char *verdict = hf_json_text(job, "verdict");
        restorable += strcmp(verdict, hf_restorability_name(HF_RESTORABLE)) == 0;
        if (unchecked == NULL && strcmp(verdict, hf_restorability_name(HF_NOT_CHECKED)) == 0)
            unchecked = hf_json_text(job, "reason");
        if (!is_damaged(job, answer))
            continue;
        is_lost = is_lost || json_object_get(job, "claimed") == NULL;
        if (++damaged <= JOBS_SHOWN)
            report_job(d, job);
    }
    snprintf(change, sizeof change, "run `holdfast checkpoints verify %.300s`", target);
    if (damaged > JOBS_SHOWN)
        hf_doctor_find(d, ID, is_lost ? HF_DOCTOR_FAIL : HF_DOCTOR_WARN, change,
                       "%zu of %zu jobs are not restorable", damaged,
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
        hf_doctor_omit_all(d, ID, "mirror.target is not set");
        return;
    }
    if (!check_marks(d, target, answer))
        return;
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
