#include "maintenance/sources/flink_yarn.h"

#include "backends/common/json_buf.h"
#include "backends/hdfs/yarn.h"
#include "base/memory.h"
#include "gc/orphans/cluster_path.h"
#include "gc/orphans/verdict.h"

#include <string.h>

/* For the ApplicationMaster's exit, its session timeout, and the difference between the clocks. */
enum { LAST_WRITE_MS = 5 * 60 * 1000 };

static bool is_idle_application(const struct hf_evidence *e)
{
    const struct hf_verdict_settings defaults = {0};

    return hf_cluster_path_is_yarn(e->cluster.id) &&
           e->count_workload + e->count_resource + e->count_pod == 0 &&
           !hf_verdict_is_living(e, &defaults);
}

static bool has_ended(const char *state)
{
    return strcmp(state, "FINISHED") == 0 || strcmp(state, "FAILED") == 0 ||
           strcmp(state, "KILLED") == 0;
}

/* Users recover a job by giving a new application the cluster ID of the old one. The end of the old
 * application then says nothing about the cluster. */
static bool was_reused(const struct hf_evidence *e, const json_t *application)
{
    return hf_evidence_changed_ms(e) >
           (uint64_t)hf_json_int(application, "finishedTime") + LAST_WRITE_MS;
}

static void take(struct hf_evidence *e, const json_t *application, bool is_declared_ended)
{
    const bool is_active = application != NULL && !has_ended(hf_json_text(application, "state"));
    const bool is_known = is_active || (application != NULL && !was_reused(e, application));
    const struct hf_ev_workload row = {.kind = HF_EV_YARN_APPLICATION,
                                       .component = HF_EV_JOB_MANAGER,
                                       .name = hf_json_text(application, "name"),
                                       .uid = e->cluster.id,
                                       .wanted = 1};

    e->cluster.place = is_known || is_declared_ended ? HF_EV_STANDALONE : HF_EV_PLACE_UNKNOWN;
    if (is_active)
        (void)hf_evidence_add_workload(e, &row);
}

/* A command that may not use the environment's storage access has no settings, but must ask YARN. */
static enum hf_status ask(const struct hf_config *config, const char *id, json_t **out,
                          struct hf_error *err)
{
    if (config != NULL)
        return hf_yarn_applications(config, id, out, err);
    hf_auto_free struct hf_config *defaults = hf_calloc(1, sizeof *defaults);
    if (defaults == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    hf_config_init(defaults);
    return hf_yarn_applications(defaults, id, out, err);
}

void hf_flink_yarn_observe(const struct hf_config *config, bool is_declared_ended,
                           struct hf_observation *o)
{
    json_auto_t *applications = NULL;
    struct hf_error why = {0};
    const char *id = NULL;
    size_t count = 0;

    for (size_t i = 0; i < o->count; i++) {
        if (is_idle_application(o->clusters[i]) && count++ == 0)
            id = hf_cluster_path_name(o->clusters[i]->cluster.id);
    }
    if (count == 0)
        return;
    const enum hf_status status = ask(config, count == 1 ? id : NULL, &applications, &why);
    for (size_t i = 0; i < o->count; i++) {
        struct hf_evidence *e = o->clusters[i];
        if (!is_idle_application(e))
            continue;
        if (status == HF_OK || status == HF_NOT_FOUND) {
            take(e, json_object_get(applications, hf_cluster_path_name(e->cluster.id)),
                 is_declared_ended);
        } else {
            e->cluster.place = HF_EV_STANDALONE;
            hf_evidence_fail(e, HF_EV_DOMAIN_WORKLOADS, "YARN's ResourceManager", "not checked: %s",
                             why.text);
        }
    }
}
