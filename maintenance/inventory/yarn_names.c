#include "maintenance/inventory/yarn_names.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "gc/newest.h"

static const json_t *record_of(const struct hf_inventory *inventory,
                               const struct hf_inventory_job *job)
{
    return hf_run_record_of(&inventory->runs, job->cluster, job->history.job, NULL);
}

const json_t *hf_yarn_names_of(struct hf_yarn_names *names, const struct hf_inventory *inventory,
                               const struct hf_inventory_job *job)
{
    const json_t *record = record_of(inventory, job);
    struct hf_yarn_application application;

    if (record != NULL || job->cluster == NULL || !hf_yarn_is_cluster(job->cluster))
        return json_object_get(record, "yarn");
    names->resource_manager.config = inventory->places->config;
    hf_flink_yarn_get(&names->resource_manager, job->cluster, &application);
    json_t *yarn = json_pack("{s:s, s:s, s:s}", "name", application.name, "user", application.user,
                             "state", hf_yarn_state_name(application.state));
    if (names->asked == NULL)
        names->asked = json_array();
    return json_array_append_new(names->asked, yarn) == 0 ? yarn : NULL;
}

/* A run has no "yarn" until the daemon's first scan after its start. */
void hf_yarn_names_pass(struct hf_yarn_names *names, const struct hf_inventory *inventory,
                        const struct hf_inventory_job *job)
{
    const bool has_failed =
        hf_yarn_state_parse(hf_json_text(job->yarn, "state")) == HF_YARN_NOT_CHECKED;

    if (job->cluster == NULL || !hf_yarn_is_cluster(job->cluster) ||
        (job->yarn != NULL && (!has_failed || hf_json_text(job->yarn, "name")[0] != '\0')))
        return;
    const json_int_t started_ms = hf_json_int(record_of(inventory, job), "started_at");
    const json_int_t ms = started_ms != 0 ? started_ms : INT64_MAX;
    names->has_failed = names->has_failed || has_failed;
    if (ms > names->unnamed_ms) {
        names->unnamed_ms = ms;
        hf_text_copy(names->unnamed, sizeof names->unnamed, job->cluster);
    }
}

void hf_yarn_names_doubt(const struct hf_yarn_names *names, const char *name,
                         struct hf_found_run *const *runs, size_t count, struct hf_error *why)
{
    bool is_of_application = count == 0 && names->has_failed;

    if (name == NULL || names->unnamed_ms == 0)
        return;
    for (size_t i = 0; i < count; i++) {
        if (runs[i]->job.history.runs ||
            hf_json_int(runs[i]->job.run, "started_at") > names->unnamed_ms)
            return;
        is_of_application = is_of_application || (runs[i]->match != HF_MATCH_SUCCESSOR &&
                                                  hf_yarn_is_named(runs[i]->job.yarn, name));
    }
    if (is_of_application)
        hf_error_set(why, HF_UNAVAILABLE,
                     "%.200s may be a submission of '%.100s', because YARN's ResourceManager has "
                     "not reported its name. Retry later, or name the application ID",
                     names->unnamed, name);
}

void hf_yarn_names_release(struct hf_yarn_names *names)
{
    hf_flink_yarn_release(&names->resource_manager);
    json_decref(names->asked);
    *names = (struct hf_yarn_names){0};
}

bool hf_yarn_is_named(const json_t *yarn, const char *name)
{
    return name[0] != '\0' && strcmp(hf_json_text(yarn, "name"), name) == 0;
}

bool hf_yarn_has_one_job(const struct hf_inventory_job *job)
{
    return json_is_true(json_object_get(job->yarn, "per_job")) ||
           (strlen(job->history.job) == HF_GC_JOB_SIZE && hf_job_id_is_fixed(job->history.job));
}
