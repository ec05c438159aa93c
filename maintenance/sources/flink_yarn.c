#include "maintenance/sources/flink_yarn.h"

#include "backends/common/json_buf.h"
#include "backends/hdfs/yarn.h"
#include "base/memory.h"
#include "base/text.h"
#include "gc/orphans/cluster_path.h"
#include "gc/orphans/verdict.h"

#include <stdio.h>
#include <string.h>

enum { NAMESAKE_KEY_SIZE = 2 * HF_YARN_NAME_SIZE };

/* An ApplicationMaster that unregisters leaves the state FINISHED, whatever its final status. */
static enum hf_yarn_state state_of(const json_t *application)
{
    const char *state = hf_json_text(application, "state");
    const bool is_finished = strcmp(state, "FINISHED") == 0;
    const char *result = is_finished ? hf_json_text(application, "finalStatus") : state;

    return strcmp(result, "FAILED") == 0   ? HF_YARN_FAILED
           : strcmp(result, "KILLED") == 0 ? HF_YARN_KILLED
           : is_finished                   ? HF_YARN_FINISHED
                                           : HF_YARN_ACTIVE;
}

static bool is_default_name(const char *name)
{
    return strcmp(name, "Flink Application Cluster") == 0 ||
           strcmp(name, "Flink session cluster") == 0 || strcmp(name, "Flink per-job cluster") == 0;
}

static const char *namesake_key(const json_t *application, char out[NAMESAKE_KEY_SIZE])
{
    snprintf(out, NAMESAKE_KEY_SIZE, "%.255s %.255s", hf_json_text(application, "user"),
             hf_json_text(application, "name"));
    return out;
}

static bool waiting_index(struct hf_flink_yarn *yarn)
{
    char key[NAMESAKE_KEY_SIZE];
    const json_t *each;
    const char *id;

    yarn->waiting = json_object();
    json_object_foreach(yarn->applications, id, each)
    {
        if (state_of(each) == HF_YARN_ACTIVE &&
            strcmp(hf_json_text(each, "state"), "RUNNING") != 0 &&
            json_object_set_new_nocheck(yarn->waiting, namesake_key(each, key), json_true()) != 0)
            return false;
    }
    return true;
}

/* A command that may not use the environment's storage access has no settings, but must ask YARN. */
static enum hf_status read_applications(struct hf_flink_yarn *yarn, struct hf_error *err)
{
    hf_auto_free struct hf_config *defaults =
        yarn->config == NULL ? hf_calloc(1, sizeof *defaults) : NULL;

    if (yarn->config == NULL && defaults == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (defaults != NULL)
        hf_config_init(defaults);
    enum hf_status status = hf_yarn_applications(defaults != NULL ? defaults : yarn->config,
                                                 yarn->only, &yarn->applications, err);
    return status != HF_OK || waiting_index(yarn)
               ? status
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

void hf_flink_yarn_get(struct hf_flink_yarn *yarn, const char *cluster,
                       struct hf_yarn_application *out)
{
    char key[NAMESAKE_KEY_SIZE];

    if (!yarn->has_read)
        yarn->error.status = read_applications(yarn, &yarn->error);
    yarn->has_read = true;
    const json_t *found = json_object_get(yarn->applications, hf_cluster_path_name(cluster));
    *out = (struct hf_yarn_application){.state = HF_YARN_UNKNOWN};
    if (yarn->error.status != HF_OK && yarn->error.status != HF_NOT_FOUND)
        out->state = HF_YARN_NOT_CHECKED;
    if (yarn->error.status != HF_OK || found == NULL)
        return;
    out->state = state_of(found);
    if (!is_default_name(hf_json_text(found, "name")))
        hf_text_copy(out->name, sizeof out->name, hf_json_text(found, "name"));
    hf_text_copy(out->user, sizeof out->user, hf_json_text(found, "user"));
    if (out->state == HF_YARN_ACTIVE)
        return;
    out->ended_ms = (uint64_t)hf_json_int(found, "finishedTime");
    out->has_waiting_namesake = json_object_get(yarn->waiting, namesake_key(found, key)) != NULL;
}

void hf_flink_yarn_release(struct hf_flink_yarn *yarn)
{
    json_decref(yarn->applications);
    json_decref(yarn->waiting);
    *yarn = (struct hf_flink_yarn){.config = yarn->config};
}

/* ------------------------------------------------------------------------------- evidence */

static bool is_idle_application(const struct hf_evidence *e)
{
    const struct hf_verdict_settings defaults = {0};

    return hf_yarn_is_cluster(e->cluster.id) &&
           e->count_workload + e->count_resource + e->count_pod == 0 &&
           !hf_verdict_is_living(e, &defaults);
}

/* Only the daemon records elections. */
static uint64_t elected_ms(const struct hf_evidence *e)
{
    return e->cluster.backend == HF_EV_HOLDFAST && e->count_object > 0
               ? e->rows_object[0].created_ms
               : 0;
}

static void take(struct hf_flink_yarn *yarn, struct hf_evidence *e, bool is_declared_ended)
{
    struct hf_yarn_application application;

    hf_flink_yarn_get(yarn, e->cluster.id, &application);
    const bool is_known =
        application.state != HF_YARN_UNKNOWN &&
        !(hf_yarn_has_ended(application.state) &&
          hf_yarn_was_reused(&application, elected_ms(e), hf_evidence_changed_ms(e)));
    const struct hf_ev_workload row = {.kind = HF_EV_YARN_APPLICATION,
                                       .component = HF_EV_JOB_MANAGER,
                                       .name = hf_text_or(application.name, e->cluster.id),
                                       .uid = e->cluster.id,
                                       .wanted = 1,
                                       .ended = application.has_waiting_namesake};

    e->cluster.place = is_known || is_declared_ended ? HF_EV_STANDALONE : HF_EV_PLACE_UNKNOWN;
    if (application.state == HF_YARN_NOT_CHECKED)
        hf_evidence_fail(e, HF_EV_DOMAIN_WORKLOADS, "YARN's ResourceManager", "not checked: %s",
                         yarn->error.text);
    else if (application.state == HF_YARN_ACTIVE || application.has_waiting_namesake)
        (void)hf_evidence_add_workload(e, &row);
}

void hf_flink_yarn_observe(struct hf_flink_yarn *yarn, bool is_declared_ended,
                           struct hf_observation *o)
{
    const char *id = NULL;
    size_t count = 0;

    for (size_t i = 0; i < o->count; i++) {
        if (is_idle_application(o->clusters[i]) && count++ == 0)
            id = hf_cluster_path_name(o->clusters[i]->cluster.id);
    }
    if (count == 1 && !yarn->has_read)
        yarn->only = id;
    for (size_t i = 0; i < o->count; i++) {
        if (is_idle_application(o->clusters[i]))
            take(yarn, o->clusters[i], is_declared_ended);
    }
}
