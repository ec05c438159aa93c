/* What to restore the jobs of a cluster from that keeps its HA state in
 * Holdfast: for each the newest checkpoint that is not quarantined. Usually the
 * next JobManager does that by itself. This is for the job that has to start in
 * another place, or with another id. */
#include "cli/checkpoints/restore.h"
#include "cli/common/client.h"
#include "cli/common/names.h"
#include "cli/common/output.h"

#include <string.h>

/* The newest entry with a path: one without was kept in the JobManager's memory,
 * and has none that Flink could be given. */
static const json_t *newest_checkpoint(const json_t *checkpoints)
{
    for (size_t i = json_array_size(checkpoints); i-- > 0;) {
        const json_t *entry = json_array_get(checkpoints, i);
        if (hf_cli_text(entry, "pointer", NULL) != NULL &&
            hf_cli_text(entry, "quarantined", NULL) == NULL)
            return entry;
    }
    return NULL;
}

static json_t *restore_of(const json_t *checkpoints, bool runs)
{
    const json_t *entry = newest_checkpoint(checkpoints);

    if (entry == NULL)
        return json_pack("{s:n, s:b, s:s}", "from", "runs", runs, "why",
                         json_array_size(checkpoints) == 0
                             ? "the job has no completed checkpoint"
                             : "none of its checkpoints has a path to restore from");
    const char *type = hf_cli_text(json_object_get(entry, "properties"), "type", "");
    return json_pack("{s:{s:s, s:I, s:I, s:I, s:b}, s:b, s:s}", "from", "path",
                     hf_cli_text(entry, "pointer", ""), "id", hf_json_int(entry, "id"),
                     "completed_ms", hf_json_int(entry, "completed_ms"), "size",
                     hf_json_int(entry, "size"), "savepoint", strcmp(type, "SAVEPOINT") == 0,
                     "runs", runs, "why", "it is the job's newest checkpoint in Holdfast");
}

static enum hf_status add_job(struct hf_cli *cli, const char *cluster, const json_t *job, bool led,
                              json_t *jobs, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const char *id = hf_cli_text(job, "id", "-");
    const char *state = hf_cli_job_state(job, led);

    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/jobs/%s/checkpoints", cluster, id);
    if (status != HF_OK)
        return status;
    bool runs = strcmp(state, "running") == 0;
    json_array_append_new(jobs,
                          json_pack("{s:s, s:s, s:o}", "id", id, "state", state, "restore",
                                    restore_of(json_object_get(answer, "checkpoints"), runs)));
    return HF_OK;
}

enum hf_status hf_restore_stored(struct hf_cli *cli, const char *cluster, json_t **out_answer,
                                 struct hf_error *err)
{
    json_auto_t *about = NULL;
    json_auto_t *list = NULL;
    json_t *job;
    size_t i;

    enum hf_status status = hf_cli_get(cli, cluster, &about, err);
    if (status != HF_OK)
        return status;
    bool led = hf_cli_text(about, "holder", NULL) != NULL;
    json_auto_t *jobs = json_array();
    status = hf_cli_get_at(cli, &list, err, "%s/jobs", cluster);
    json_array_foreach(json_object_get(list, "jobs"), i, job)
    {
        if (status == HF_OK)
            status = add_job(cli, cluster, job, led, jobs, err);
    }
    if (status == HF_OK)
        *out_answer = json_pack("{s:s, s:O}", "flink_version",
                                hf_cli_text(about, "flink_version", ""), "jobs", jobs);
    return status;
}
