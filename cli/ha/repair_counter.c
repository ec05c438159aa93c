#include "cli/ha/repair_counter.h"

#include "cli/common/client.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "cli/common/synthetic_client.h"
#include "maintenance/selection/selection.h"

static enum hf_status job_in_holdfast(struct hf_cli *cli, struct hf_ha_place *place,
                                      const char *job, json_t *findings, struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_job_ids ids = {.job = job};
    json_auto_t *answer = NULL;
    const json_t *checkpoint;
    size_t i;

    enum hf_status status =
        hf_cli_get_at(cli, &answer, err, "%s/jobs/%s/checkpoints", place->path, job);
    if (status != HF_OK)
        return status;
    ids.next_id = (uint64_t)hf_json_int(answer, "next_id");
    ids.held = json_object_get(answer, "of_former_owners");
    json_array_foreach(json_object_get(answer, "checkpoints"), i, checkpoint)
    {
        ids.checkpoint = (uint64_t)hf_json_int(checkpoint, "id");
        if (hf_job_directory_of(hf_json_text(checkpoint, "pointer"), job, directory))
            ids.directory = directory;
    }
    return ids.directory != NULL
               ? hf_ids_ahead(&place->sources->orphans.places, &ids, findings, err)
               : HF_OK;
}

enum hf_status hf_cli_ids_ahead(struct hf_cli *cli, struct hf_ha_place *place,
                                const struct hf_evidence *evidence, json_t *findings,
                                struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const json_t *job;
    size_t i;

    if (evidence != NULL)
        return hf_ids_ahead_in_cluster(&place->sources->orphans.places, evidence, findings, err);
    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/jobs", place->path);
    json_array_foreach(json_object_get(answer, "jobs"), i, job)
    {
        if (status == HF_OK)
            status = job_in_holdfast(cli, place, hf_json_text(job, "id"), findings, err);
    }
    return status;
}

void hf_cli_ids_ahead_print(FILE *out, const json_t *findings, const char *arguments)
{
    const json_t *finding;
    size_t i;

    json_array_foreach(findings, i, finding)
    {
        hf_cli_print(out,
                     "job %s: the HA metadata ends at checkpoint %lld, but %s has %lld completed "
                     "checkpoint(s) with higher IDs, up to %lld. `holdfast checkpoints "
                     "restore-advice` shows whether one is newer and restorable\n",
                     hf_json_text(finding, "job"), (long long)hf_json_int(finding, "checkpoint"),
                     hf_json_text(finding, "directory"), (long long)hf_json_int(finding, "count"),
                     (long long)hf_json_int(finding, "highest"));
        if (hf_ids_collide(finding))
            hf_cli_print(out,
                         "  the next checkpoint ID is %lld, so checkpoints with these IDs will "
                         "fail; `holdfast repair%s --raise-counter` prevents that\n",
                         (long long)hf_json_int(finding, "next_id"), arguments);
    }
}

/* Leads the cluster meanwhile, because only its leader can write the counter. */
static enum hf_status raise_in_holdfast(struct hf_cli *cli, const struct hf_ha_place *place,
                                        const json_t *counters, struct hf_error *err)
{
    struct hf_probe *probe;
    const json_t *counter;
    size_t i;
    enum hf_status status = hf_probe_open(
        &probe, cli, place->path, &(struct hf_probe_identity){.holder = "holdfast repair"}, err);

    if (status != HF_OK)
        return status;
    json_array_foreach(counters, i, counter)
    {
        char path[128];
        snprintf(path, sizeof path, "/jobs/%.32s/counter/raise", hf_json_text(counter, "job"));
        if (status == HF_OK)
            status = hf_probe_send(probe, "POST", path,
                                   json_pack("{s:I}", "to", hf_json_int(counter, "to")), err);
    }
    return hf_probe_leave(probe, status, err);
}

static json_t *plan_counters(struct hf_cli *cli, const json_t *findings)
{
    json_t *counters = json_array();
    json_t *finding;
    size_t i;

    json_array_foreach(findings, i, finding)
    {
        if (!hf_ids_collide(finding))
            continue;
        json_int_t to = hf_json_int(finding, "highest") + 1;
        json_object_set_new(finding, "to", json_integer(to));
        json_array_append(counters, finding);
        if (cli->output != HF_CLI_JSON)
            hf_cli_print(cli->out, "job %s: the next checkpoint ID changes from %lld to %lld\n",
                         hf_json_text(finding, "job"), (long long)hf_json_int(finding, "next_id"),
                         (long long)to);
    }
    return counters;
}

int hf_cli_counters_raise(struct hf_cli *cli, struct hf_ha_place *place,
                          const struct hf_cleanup *cleanup, const struct hf_evidence *evidence)
{
    json_auto_t *findings = json_array();
    char scope[HF_HA_SCOPE_SIZE];
    struct hf_error err = {0};
    int code = 0;

    enum hf_status status = hf_cli_ids_ahead(cli, place, evidence, findings, &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    json_auto_t *counters = plan_counters(cli, findings);
    const struct hf_cli_change change = {
        .action = "Raise",
        .count = json_array_size(counters),
        .unit = "checkpoint ID counter",
        .scope = hf_ha_place_scope(cli, place, scope),
        .warnings = {"a counter cannot be lowered again. The job still resumes from the checkpoint "
                     "in its HA metadata"}};
    bool raises = change.count > 0 && hf_cli_confirm(cli, &change, &code);
    if (code != 0)
        return code;
    if (raises && evidence == NULL)
        status = raise_in_holdfast(cli, place, counters, &err);
    for (size_t i = 0; raises && evidence != NULL && status == HF_OK && i < change.count; i++)
        status = hf_counter_raise(cleanup, evidence, json_array_get(counters, i), &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    if (cli->output == HF_CLI_JSON)
        return hf_cli_end_json(cli, json_pack("{s:s, s:O}", "result", raises ? "raised" : "planned",
                                              "counters", counters));
    if (raises)
        hf_cli_print(cli->out, "raised: %zu counter(s)\n", json_array_size(counters));
    else if (change.count == 0)
        hf_cli_print(cli->out, "nothing to raise: no counter issues an ID that is in use\n");
    return 0;
}
