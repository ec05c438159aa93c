#include "maintenance/mirror/survey.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "base/uri.h"
#include "loop/clock.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/mirror/series.h"
#include "maintenance/storage/concurrent.h"

#include <string.h>

/* A running mirror can expire a restore point while it is verified. */
enum { ROUNDS_MAX = 3 };

struct surveying {
    struct hf_files_by_uri *places;
    struct hf_verifier *verifier;
    const json_t *uris;
    uint64_t until;
    struct hf_mirror_survey *out;
};

static void add_verdict(struct hf_mirror_survey *s, enum hf_restorability verdict,
                        const char *reason)
{
    if (verdict == HF_RESTORABLE || verdict == s->verdict || s->verdict == HF_NOT_RESTORABLE)
        return;
    s->verdict = verdict;
    hf_error_set(&s->reason, verdict == HF_NOT_RESTORABLE ? HF_CORRUPT : HF_UNAVAILABLE, "%s",
                 reason);
}

static void note_original(json_t *job, const char *uri, const json_t *record)
{
    const char *written = hf_text_or(hf_json_text(record, "uri"), uri);
    char here[HF_GC_FILES_PATH_MAX];
    char there[HF_GC_FILES_PATH_MAX];

    if (hf_uri_canonical(uri, here, sizeof here) &&
        hf_uri_canonical(written, there, sizeof there) && strcmp(here, there) != 0)
        json_object_set_new(job, "original", json_string(written));
    else
        json_object_del(job, "original");
}

/* Writes the URI of the newest restore point, or "", and describes it in `job`. */
static enum hf_status find_newest(const struct surveying *s, const char *uri, json_t *job,
                                  char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    struct hf_mirror_series series;

    if (hf_clock_now_ms() > s->until)
        return hf_error_set(err, HF_TIMEOUT, "the time for the check is over");
    enum hf_status status = hf_mirror_series_read(&series, s->places, uri, err);
    out[0] = '\0';
    for (size_t i = 0; status == HF_OK && i < series.point_count; i++) {
        const struct hf_mirror_point *point = &series.points[i];
        const json_t *names = json_object_get(point->record, "job");
        if (names != NULL)
            json_object_update_new(
                job, json_pack("{s:s, s:s, s:s}", "id", hf_json_text(names, "id"), "cluster",
                               hf_json_text(names, "cluster"), "source",
                               hf_json_text(names, "directory")));
        if (point->state == HF_POINT_CLAIMED && !point->is_visible)
            json_object_set_new(job, "claimed", json_true());
        if (point->is_visible) {
            note_original(job, uri, point->record);
            status = hf_gc_path_in(out, err, uri, point->name);
        }
    }
    hf_mirror_series_release(&series);
    return status;
}

static enum hf_status series_task(void *arg, size_t index, struct hf_error *err)
{
    const struct surveying *s = arg;
    const char *uri = json_string_value(json_array_get(s->uris, index));
    json_t *job = json_array_get(s->out->jobs, index);
    struct hf_verification v = {.verdict = HF_NOT_RESTORABLE};
    char point[HF_GC_FILES_PATH_MAX] = "";
    char newest[HF_GC_FILES_PATH_MAX] = "";

    hf_error_set(&v.reason, HF_CORRUPT, "%.300s has no restore point", uri);
    for (int round = 0; round < ROUNDS_MAX && v.verdict == HF_NOT_RESTORABLE; round++) {
        if (find_newest(s, uri, job, newest, err) != HF_OK) {
            v.verdict = HF_NOT_CHECKED;
            hf_error_set(&v.reason, HF_UNAVAILABLE, "%s", err->text);
        } else if (newest[0] != '\0' && strcmp(newest, point) != 0) {
            memcpy(point, newest, sizeof point);
            hf_verification_release(&v);
            hf_verify_checkpoint(s->verifier, point, &v);
        } else {
            break;
        }
    }
    json_object_set_new(job, "directory", json_string(uri));
    json_object_update_new(
        job, json_pack("{s:s?, s:o?}", "path", hf_text_or(point, NULL), "checkpoint",
                       v.has_checkpoint_id ? json_integer((json_int_t)v.checkpoint_id) : NULL));
    hf_verification_to_json(&v, job);
    add_verdict(s->out, v.verdict, v.reason.text);
    hf_verification_release(&v);
    return HF_OK;
}

void hf_mirror_survey(struct hf_files_by_uri *places, struct hf_verifier *verifier, const char *uri,
                      uint64_t until, struct hf_mirror_survey *out)
{
    json_auto_t *uris = json_array();
    struct surveying s = {places, verifier, uris, until, out};

    *out = (struct hf_mirror_survey){.jobs = json_array()};
    out->unsearched.status = hf_mirror_list_series(places, uri, uris, &out->unsearched);
    for (size_t i = 0; i < json_array_size(uris); i++)
        json_array_append_new(out->jobs, json_pack("{s:s, s:s}", "id", "", "cluster", ""));
    (void)!hf_concurrent_each_limited(json_array_size(out->jobs), HF_VERIFY_CONCURRENT_MAX,
                                      series_task, &s, NULL);
    if (out->unsearched.status != HF_OK)
        add_verdict(out, HF_NOT_CHECKED, out->unsearched.text);
}
