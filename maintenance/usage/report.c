#include "maintenance/usage/report.h"

#include "base/memory.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *hf_survey_application(const struct hf_survey_directory *d,
                                  char out[HF_GC_FILES_PATH_MAX])
{
    const char *slash = strrchr(d->path, '/');

    if (d->cluster[0] != '\0')
        return d->cluster;
    if (d->kind == HF_SURVEY_CHECKPOINTS || d->kind >= HF_SURVEY_STORE)
        return hf_text_or(d->path, ".");
    snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s", slash != NULL ? (int)(slash - d->path) : 0,
             d->path);
    return hf_text_or(out, ".");
}

bool hf_survey_has_ended(const struct hf_survey_directory *d)
{
    return d->state == HF_SURVEY_ENDED || d->end == HF_SURVEY_OBSERVED ||
           (hf_survey_is_unlisted(d) && d->result[0] != '\0');
}

const char *hf_survey_state_of(const struct hf_survey_directory *d)
{
    if (d->end == HF_SURVEY_ENDING || d->end == HF_SURVEY_DELETED)
        return d->end == HF_SURVEY_ENDING ? "ending" : "deleted";
    return d->kind == HF_SURVEY_SAVEPOINT || d->kind >= HF_SURVEY_TRASH
               ? NULL
               : hf_survey_state_name(hf_survey_has_ended(d) ? HF_SURVEY_ENDED : d->state);
}

static int largest_first(const void *a, const void *b)
{
    const struct hf_survey_directory *one = *(struct hf_survey_directory *const *)a;
    const struct hf_survey_directory *other = *(struct hf_survey_directory *const *)b;

    if (one->total.bytes != other->total.bytes)
        return one->total.bytes < other->total.bytes ? 1 : -1;
    int order = strcmp(one->path, other->path);
    return order != 0 ? order : (int)one->kind - (int)other->kind;
}

json_t *hf_survey_text_json(const char *text)
{
    char shown[HF_GC_FILES_PATH_MAX];

    if (text == NULL || text[0] == '\0')
        return json_null();
    return json_string(hf_text_is_utf8(text) ? text : hf_text_show(text, shown, sizeof shown));
}

json_t *hf_survey_sum_json(struct hf_survey_sum sum)
{
    return json_pack("{s:I, s:I}", "files", (json_int_t)sum.files, "bytes", (json_int_t)sum.bytes);
}

static json_t *sums_add(json_t *object, struct hf_survey_sum total,
                        const struct hf_survey_sum *sums, json_t *zero)
{
    json_object_set_new(object, "total", hf_survey_sum_json(total));
    for (int i = 0; i < HF_SURVEY_CLASS_COUNT; i++)
        json_object_set_new(object, hf_survey_class_name((enum hf_survey_class)i),
                            sums[i].files > 0 ? hf_survey_sum_json(sums[i]) : json_incref(zero));
    return object;
}

json_t *hf_survey_job_json(json_t *entry, const struct hf_survey_directory *d)
{
    /* In the order of enum hf_survey_hold. */
    static const char *const holds[] = {"no_retention", "older_than", "keep", "min_age"};
    json_t *kept_by = d->holds != 0 && hf_survey_is_unlisted(d) ? json_array() : NULL;

    for (size_t i = 0; kept_by != NULL && i < HF_COUNT_OF(holds); i++) {
        if ((d->holds & 1U << i) != 0)
            json_array_append_new(kept_by, json_string(holds[i]));
    }
    json_object_update_new(
        entry, json_pack("{s:o, s:o, s:o*}", "name", hf_survey_text_json(d->name), "result",
                         hf_survey_text_json(hf_survey_has_ended(d) ? d->result : NULL), "kept_by",
                         kept_by));
    return entry;
}

json_t *hf_survey_directory_json(const struct hf_survey *survey,
                                 const struct hf_survey_directory *d, json_t *zero)
{
    char application[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];
    json_t *entry = json_pack(
        "{s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:I, s:b, s:o}", "kind",
        hf_survey_kind_name(d->kind), "path", hf_survey_text_json(hf_text_or(d->path, ".")), "uri",
        hf_survey_text_json(hf_survey_uri(survey, d, uri)), "application",
        hf_survey_text_json(hf_survey_application(d, application)), "cluster",
        hf_survey_text_json(d->cluster), "job", hf_survey_text_json(d->job), "state",
        hf_survey_text_json(hf_survey_state_of(d)), "last_write_ms",
        d->last_write_ms != 0 ? json_integer((json_int_t)d->last_write_ms) : json_null(),
        "checkpoints", (json_int_t)(d->kind != HF_SURVEY_OTHER ? d->checkpoint_count : 0),
        "expired", d->is_expired, "note", hf_survey_text_json(d->note));

    return sums_add(hf_survey_job_json(entry, d), d->total, d->sums, zero);
}

json_t *hf_survey_totals_json(const struct hf_survey *survey)
{
    json_auto_t *zero = hf_survey_sum_json((struct hf_survey_sum){0, 0});

    return sums_add(json_object(), survey->total, survey->sums, zero);
}

void hf_survey_rank(struct hf_survey *survey)
{
    hf_survey_forget_files(survey);
    if (survey->count > 0)
        qsort((void *)survey->directories, survey->count, sizeof *survey->directories,
              largest_first);
}
