#include "cli/checkpoints/verify_mirror.h"

#include "base/text.h"
#include "cli/common/output.h"
#include "cli/common/space.h"
#include "maintenance/mirror/survey.h"

static void print_text(const struct hf_cli *cli, const struct hf_mirror_survey *s, const char *uri)
{
    const json_t *job;
    size_t i;

    json_array_foreach(s->jobs, i, job)
    {
        const char *reason = hf_json_text(job, "reason");
        hf_cli_print(cli->out, "%s: %s%s%s\n",
                     hf_text_or(hf_json_text(job, "path"), hf_json_text(job, "directory")),
                     hf_json_text(job, "verdict"), reason[0] != '\0' ? ": " : "", reason);
        if (json_object_get(job, "original") != NULL)
            hf_cli_print(cli->out, "note: it was written as %s, and needs the files there\n",
                         hf_json_text(job, "original"));
    }
    if (s->verdict == HF_NOT_RESTORABLE)
        hf_cli_print(
            cli->out, "note: `holdfast checkpoints restore-advice %s` finds older restore points\n",
            hf_cli_trash_arguments(cli, "folder", uri, (char[HF_CLI_TRASH_ARGUMENTS_SIZE]){0}));
    hf_cli_print(cli->out, "the newest restore points of %zu job(s): %s\n",
                 json_array_size(s->jobs), hf_restorability_name(s->verdict));
}

bool hf_cli_verify_mirror(struct hf_cli *cli, struct hf_files_by_uri *places,
                          struct hf_verifier *verifier, const char *uri, int *out_code)
{
    struct hf_mirror_survey s;

    hf_mirror_survey(places, verifier, uri, UINT64_MAX, &s);
    json_auto_t *jobs = s.jobs;
    if (json_array_size(jobs) == 0)
        return false;
    if (s.unsearched.status != HF_OK)
        hf_cli_warn("a part of the mirror was not searched: %s", s.unsearched.text);
    *out_code = 0;
    if (cli->output == HF_CLI_JSON)
        *out_code = hf_cli_end_json(
            cli,
            json_pack("{s:s, s:s, s:O, s:s, s:s}", "folder", uri, "type", "mirror", "jobs", jobs,
                      "verdict", hf_restorability_name(s.verdict), "reason", s.reason.text));
    else
        print_text(cli, &s, uri);
    if (*out_code == 0)
        *out_code = hf_status_exit(s.reason.status);
    return true;
}
