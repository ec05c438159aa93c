/* The surveyor's results as GET /v1/usage and as metrics. */
#include "daemon/usage/surveyor_parts.h"

#include "base/metric.h"
#include "base/text.h"
#include "maintenance/usage/report.h"

#include <inttypes.h>
#include <string.h>

static json_t *number_or_null(uint64_t number)
{
    return number != 0 ? json_integer((json_int_t)number) : json_null();
}

static json_t *error_json(const struct hf_error *error)
{
    return error->status != HF_OK
               ? hf_survey_text_json(hf_text_or(error->text, hf_status_text(error->status)))
               : json_null();
}

static json_t *retention_json(const struct hf_config *config, const struct hf_measured *m)
{
    const struct hf_retention_outcome *run = &m->last_run;

    return json_pack(
        "{s:o, s:o, s:I, s:o, s:o, s:o}", "older_than_ms", number_or_null(config->retention_jobs),
        "savepoints_older_than_ms", number_or_null(config->retention_savepoints), "keep",
        (json_int_t)config->retention_keep, "waits_until_ms",
        number_or_null(m->retention.waits_until_ms), "error", error_json(&m->retention.error),
        "last_run",
        run->at_ms == 0
            ? json_null()
            : json_pack("{s:I, s:s, s:I, s:I}", "at_ms", (json_int_t)run->at_ms, "plan", run->plan,
                        "files", (json_int_t)run->files, "bytes", (json_int_t)run->bytes));
}

static struct hf_bytes entry_skip(struct hf_wire *entries)
{
    struct hf_bytes bytes;

    hf_wire_bytes(entries, &bytes);
    return bytes;
}

static json_t *entry_read(struct hf_wire *entries)
{
    struct hf_wire entry = hf_wire_over(entry_skip(entries));
    json_t *json = NULL;

    hf_wire_json(&entry, &json);
    return json;
}

/* The totals precede the entries. */
static json_t *measurement_json(const struct hf_measured *m)
{
    const struct hf_measurement *last = &m->last;
    struct hf_wire entries = m->entries;

    if (last->at_ms == 0)
        return json_null();
    return json_pack("{s:I, s:o, s:I, s:I, s:o, s:o}", "at_ms", (json_int_t)last->at_ms, "totals",
                     entry_read(&entries), "entries", (json_int_t)last->count, "skipped",
                     (json_int_t)last->skipped, "skipped_why",
                     hf_survey_text_json(last->skipped_why), "not_checked",
                     hf_survey_text_json(last->not_checked));
}

static json_t *directory_json(const struct hf_surveyor *s, size_t index)
{
    const struct hf_usage_directory *directory = &s->directories.at[index];
    const struct hf_measured *m = &s->measured[index];
    const uint64_t now = hf_clock_now_ms();

    return json_pack(
        "{s:o, s:b, s:I, s:o, s:o, s:o}", "uri", hf_survey_text_json(directory->uri), "working",
        m->task.run != NULL, "next_in_ms",
        (json_int_t)(m->task.due_at > now ? m->task.due_at - now : 0), "measurement",
        measurement_json(m), "error", error_json(&m->error), "retention",
        directory->has_retention ? retention_json(s->service->config, m) : json_null());
}

json_t *hf_surveyor_report(const struct hf_surveyor *s, uint64_t directory, uint64_t after,
                           uint64_t limit)
{
    const struct hf_measured *m = directory < s->directories.count ? &s->measured[directory] : NULL;
    const uint64_t count = m != NULL && m->last.at_ms != 0 ? m->last.count : 0;
    struct hf_wire reader = count > 0 ? m->entries : hf_wire_over((struct hf_bytes){0});
    json_t *directories = json_array();
    json_t *entries = json_array();
    char next[24];

    for (size_t i = 0; i < s->directories.count; i++)
        json_array_append_new(directories, directory_json(s, i));
    for (uint64_t i = 0; i <= after && after < count; i++)
        entry_skip(&reader);
    for (uint64_t i = after; i < count && i - after < limit; i++)
        json_array_append_new(entries, entry_read(&reader));
    snprintf(next, sizeof next, "%" PRIu64, after + limit);
    return json_pack("{s:o, s:o, s:s*}", "directories", directories, "entries", entries, "next",
                     limit > 0 && after + limit < count ? next : NULL);
}

/* ---------------------------------------------------------------------------- metrics */

enum figure { BYTES, FILES, MEASURED, SKIPPED, FAILING, RETENTION_FAILING };

/* A directory that has not been measured has no sizes. */
static void samples_print(const struct hf_surveyor *s, const char *name, enum figure figure,
                          struct hf_buf *out)
{
    char uri[3 * HF_CONFIG_TEXT_MAX];
    char labels[sizeof uri + 64];

    for (size_t i = 0; i < s->directories.count; i++) {
        const struct hf_measured *m = &s->measured[i];
        const struct hf_measurement *survey = m->last.at_ms != 0 ? &m->last : NULL;
        hf_metric_label(s->directories.at[i].uri, uri, sizeof uri);
        snprintf(labels, sizeof labels, "directory=\"%s\"", uri);
        if (figure == FAILING)
            hf_metric_value(out, name, labels, m->error.status != HF_OK, false);
        else if (figure == RETENTION_FAILING && s->directories.at[i].has_retention)
            hf_metric_value(out, name, labels,
                            m->error.status != HF_OK || m->retention.error.status != HF_OK, false);
        else if (figure == MEASURED && survey != NULL)
            hf_metric_value(out, name, labels, survey->at_ms, true);
        else if (figure == SKIPPED && survey != NULL)
            hf_metric_value(out, name, labels, survey->skipped, false);
        for (int k = 0; figure <= FILES && survey != NULL && k < HF_SURVEY_CLASS_COUNT; k++) {
            snprintf(labels, sizeof labels, "directory=\"%s\",class=\"%s\"", uri,
                     hf_survey_class_name((enum hf_survey_class)k));
            hf_metric_value(out, name, labels,
                            figure == BYTES ? survey->sums[k].bytes : survey->sums[k].files, false);
        }
    }
}

void hf_surveyor_metrics(const struct hf_surveyor *s, const char *clusters, struct hf_buf *out)
{
    if (s == NULL || !s->leads || strcmp(clusters, "*") != 0)
        return;
    hf_metric_head(out, "holdfast_usage_bytes",
                   "Bytes of the files below a directory at its last measurement, by class.");
    samples_print(s, "holdfast_usage_bytes", BYTES, out);
    hf_metric_head(out, "holdfast_usage_files",
                   "Number of files below a directory at its last measurement, by class.");
    samples_print(s, "holdfast_usage_files", FILES, out);
    hf_metric_head(out, "holdfast_usage_measured_timestamp_seconds",
                   "Unix time at which the last successful measurement of a directory began.");
    samples_print(s, "holdfast_usage_measured_timestamp_seconds", MEASURED, out);
    hf_metric_head(out, "holdfast_usage_skipped",
                   "Number of directories and checkpoints that the last measurement of a "
                   "directory could not check.");
    samples_print(s, "holdfast_usage_skipped", SKIPPED, out);
    hf_metric_head(out, "holdfast_usage_failing",
                   "1 if the last measurement of a directory failed, otherwise 0.");
    samples_print(s, "holdfast_usage_failing", FAILING, out);
    hf_metric_head(out, "holdfast_retention_failing",
                   "1 if the last retention run of a directory failed or could not start, "
                   "otherwise 0.");
    samples_print(s, "holdfast_retention_failing", RETENTION_FAILING, out);
    hf_metric(out, "holdfast_retention_files_total",
              "Number of files that retention runs moved to the trash.", s->files);
    hf_metric(out, "holdfast_retention_bytes_total",
              "Bytes of the files that retention runs moved to the trash.", s->bytes);
}
