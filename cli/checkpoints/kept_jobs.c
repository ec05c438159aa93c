#include "cli/checkpoints/kept_jobs.h"

#include "base/memory.h"
#include "base/text.h"
#include "cli/checkpoints/gc_retention.h"
#include "cli/common/output.h"
#include "maintenance/usage/report.h"

#include <string.h>

static uint64_t kept_bytes(const struct hf_survey_directory *d)
{
    return d->total.bytes - d->sums[HF_SURVEY_RECLAIMABLE].bytes;
}

bool hf_kept_job_is(const struct hf_survey_directory *d)
{
    return d->kind == HF_SURVEY_JOB && (hf_survey_is_unlisted(d) || d->end == HF_SURVEY_OBSERVED) &&
           kept_bytes(d) > 0 && (d->holds != 0 || d->note[0] != '\0');
}

static const char *holds_text(const struct hf_cli *cli, unsigned holds, char out[HF_CLI_CELL_SIZE])
{
    /* In the order of enum hf_survey_hold. */
    const char *const texts[] = {
        hf_gc_names_ha(cli)
            ? "no job expires without --older-than, such as --older-than 30d"
            : "no job expires without --older-than and the names of all HA services",
        "the last write is more recent than --older-than", "--keep exempts the newest jobs",
        cli->opt.min_age.given ? "the last write is more recent than --min-age"
                               : "the last write is more recent than --min-age (default: 1h)"};

    out[0] = '\0';
    for (size_t i = 0; i < HF_COUNT_OF(texts); i++) {
        const size_t used = strlen(out);
        if ((holds & 1U << i) != 0)
            snprintf(out + used, HF_CLI_CELL_SIZE - used, "%s%s", used > 0 ? "; " : "", texts[i]);
    }
    return out;
}

const char *hf_kept_job_note(const struct hf_cli *cli, const struct hf_survey_directory *d,
                             char out[HF_CLI_CELL_SIZE])
{
    return d->note[0] == '\0' && hf_kept_job_is(d) ? holds_text(cli, d->holds, out) : d->note;
}

struct group {
    const struct hf_survey_directory *largest;
    size_t count;
    uint64_t bytes;
};

static void group_print(const struct hf_cli *cli, const struct group *group, FILE *out)
{
    const struct hf_survey_directory *d = group->largest;
    const bool is_one = group->count == 1;
    char reasons[HF_CLI_CELL_SIZE];
    char bytes[32];

    hf_cli_print(out, "%zu %s %s (%s%.100s) %s %s%s: %s.\n", group->count,
                 hf_survey_has_ended(d) ? "ended" : "unlisted", is_one ? "job" : "jobs",
                 is_one ? "" : "largest: ", hf_text_or(d->name, d->job), is_one ? "keeps" : "keep",
                 hf_cli_bytes((json_int_t)group->bytes, bytes),
                 is_one || d->holds != 0 ? "" : ", for example",
                 d->holds != 0 ? holds_text(cli, d->holds, reasons) : d->note);
}

static void savepoints_print(const struct hf_survey *survey, FILE *out)
{
    const struct hf_survey_directory *first = NULL;
    size_t count = 0;

    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (d->kind == HF_SURVEY_SAVEPOINT && d->is_postponed && count++ == 0)
            first = d;
    }
    if (first != NULL)
        hf_cli_print(out, "%zu savepoint(s) beyond --savepoints-older-than are kept%s: %s.\n",
                     count, count > 1 ? ", for example" : "", first->note);
}

void hf_kept_jobs_print(const struct hf_cli *cli, const struct hf_survey *survey, FILE *out)
{
    struct group groups[2 * HF_SURVEY_HOLDS_END] = {{0}};

    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        if (!hf_kept_job_is(d))
            continue;
        struct group *group =
            &groups[d->holds + (hf_survey_has_ended(d) ? 0 : HF_SURVEY_HOLDS_END)];
        if (group->largest == NULL || kept_bytes(d) > kept_bytes(group->largest))
            group->largest = d;
        group->count++;
        group->bytes += kept_bytes(d);
    }
    for (size_t i = 0; i < HF_COUNT_OF(groups); i++) {
        if (groups[i].largest != NULL)
            group_print(cli, &groups[i], out);
    }
    savepoints_print(survey, out);
}
