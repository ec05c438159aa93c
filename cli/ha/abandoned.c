/* A cluster's deletion plan says what its next JobManager would recover, and its ID changes with the
 * data. As for Flink's own HA services, the metadata is read before the owners. */
#include "cli/ha/abandoned.h"

#include "base/mutant.h"
#include "base/yarn.h"
#include "base/shell_word.h"
#include "cli/common/client.h"
#include "cli/common/job_names.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/yarn_check.h"
#include "loop/clock.h"

#include <string.h>

enum { NAMESPACE_SIZE = 256 };

bool hf_abandoned_is_wanted(const struct hf_cli *cli)
{
    const struct hf_cli_options *opt = &cli->opt;

    return opt->holdfast || (cli->endpoints_are_given && !opt->kubernetes &&
                             opt->zookeeper == NULL && opt->file.count == 0);
}

const char *hf_abandoned_command(const struct hf_cli *cli, const struct hf_orphans *orphans,
                                 size_t index, char out[HF_ABANDONED_COMMAND_SIZE])
{
    const struct hf_ev_cluster *cluster = &orphans->evidences[index]->cluster;
    char word[HF_ABANDONED_COMMAND_SIZE - HF_CLI_ACCESS_SIZE - 32];
    char access[HF_CLI_ACCESS_SIZE];
    char name[HF_CLI_CELL_SIZE];

    if (cluster->backend != HF_EV_HOLDFAST || !orphans->verdicts[index].orphan)
        return NULL;
    snprintf(name, sizeof name, "%s/%s", cluster->namespace_, cluster->id);
    snprintf(out, HF_ABANDONED_COMMAND_SIZE, "holdfast clusters delete %s%s",
             hf_shell_word(name, word, sizeof word) ? word : "CLUSTER",
             hf_cli_access_text(cli, HF_ACCESS_DAEMON, access));
    return out;
}

/* ------------------------------------------------------------------------------ metadata */

/* When the last session ended, by the later of the two clocks. 0: the daemon has not recorded the loss
 * of the last leader, and two scans are required. A checkpoint can be newer than that event if an older
 * daemon, which records no events, has led since. */
static uint64_t idle_since(struct hf_cli *cli, const char *path, const json_t *plan)
{
    json_auto_t *answer = NULL;
    struct hf_error ignored;
    const json_t *job;
    size_t i;

    if (hf_cli_get_at(cli, &answer, &ignored, "%s/events", path) != HF_OK)
        return 0;
    const json_t *events = json_object_get(answer, "events");
    const json_t *last = json_array_get(events, json_array_size(events) - 1);
    json_int_t since = hf_json_int(last, "time_ms");
    if (strcmp(hf_cli_text(last, "type", ""), "leader-lost") != 0)
        return 0;
    json_array_foreach(json_object_get(plan, "jobs"), i, job)
    {
        if (hf_json_int(json_object_get(job, "checkpoint"), "completed_ms") > since)
            return 0;
    }
    if (hf_json_int(plan, "standby_ended_ms") > since)
        since = hf_json_int(plan, "standby_ended_ms");
    if (cli->clock_ahead_s < 0)
        since -= (json_int_t)cli->clock_ahead_s * 1000;
    return since > 0 ? (uint64_t)since : 0;
}

/* Whether a JobManager with this cluster-id could use the job's graph or checkpoints. */
static bool is_usable(const json_t *job)
{
    return json_is_true(json_object_get(job, "recovered")) ||
           (!json_is_object(json_object_get(job, "graph")) &&
            json_is_object(json_object_get(job, "checkpoint")));
}

static bool has_work(const json_t *plan)
{
    const json_t *job;
    size_t i;

    json_array_foreach(json_object_get(plan, "jobs"), i, job)
    {
        if (is_usable(job))
            return true;
    }
    return json_array_size(json_object_get(plan, "applications")) > 0;
}

static void job_add(struct hf_evidence *evidence, const json_t *job, bool is_flink_1)
{
    const json_t *checkpoint = json_object_get(job, "checkpoint");
    struct hf_ev_pointer row = {.kind = is_flink_1 ? HF_EV_JOB_GRAPH : HF_EV_EXECUTION_PLAN,
                                .job = hf_cli_text(job, "id", ""),
                                .name = hf_cli_text(job, "name", ""),
                                .file = HF_EV_INLINE};

    if (json_is_true(json_object_get(job, "recovered")))
        (void)hf_evidence_add_pointer(evidence, &row);
    if (!json_is_object(checkpoint))
        return;
    row.kind = HF_EV_CHECKPOINT;
    row.checkpoint = (uint64_t)hf_json_int(checkpoint, "id");
    row.completed_ms = (uint64_t)hf_json_int(checkpoint, "completed_ms");
    row.external = hf_cli_text(checkpoint, "path", "");
    (void)hf_evidence_add_pointer(evidence, &row);
}

static void plan_add(struct hf_cli *cli, struct hf_evidence *evidence, const json_t *cluster,
                     const char *path, const json_t *plan)
{
    const char *holder = hf_cli_text(plan, "session", NULL);
    const json_t *jobs = json_object_get(plan, "jobs");
    char application[HF_YARN_ID_SIZE];
    char version[64];
    const uint64_t idle_ms = holder == NULL ? idle_since(cli, path, plan) : 0;
    const struct hf_ev_object object = {
        .role = HF_EV_ROLE_CLUSTER,
        .name = path,
        .uid = hf_yarn_application_of(hf_cli_text(plan, "elected", ""), application),
        .version = version,
        .created_ms = idle_ms != 0 ? (uint64_t)hf_json_int(plan, "elected_ms") : 0,
        .modified_ms = idle_ms};
    const struct hf_ev_leader leader = {
        .session = holder, .holder = "the leadership", .ephemeral = true};
    json_t *each;
    size_t i;

    /* A standby that came and went between two scans is a change. */
    snprintf(version, sizeof version, "%.32s-%lld", hf_cli_text(plan, "plan", ""),
             (long long)hf_json_int(plan, "standby_ended_ms"));
    (void)hf_evidence_add_object(evidence, &object);
    if (holder != NULL)
        (void)hf_evidence_add_leader(evidence, &leader);
    json_array_foreach(jobs, i, each)
    {
        hf_cli_job_name_fill(cli, path, each, false);
        if (is_usable(each))
            job_add(evidence, each,
                    strncmp(hf_cli_text(cluster, "flink_version", ""), "1.", 2) == 0);
    }
    json_array_foreach(json_object_get(plan, "applications"), i, each)
    {
        const struct hf_ev_pointer row = {.kind = HF_EV_POINTER_APPLICATION,
                                          .job = json_string_value(each),
                                          .file = HF_EV_INLINE};
        (void)hf_evidence_add_pointer(evidence, &row);
    }
    hf_evidence_looked(evidence, HF_EV_DOMAIN_OBJECTS);
    hf_evidence_looked(evidence, HF_EV_DOMAIN_LEADERS);
    hf_evidence_looked(evidence, HF_EV_DOMAIN_ENTRIES);
}

/* Copies "failsafe_leader" from the deletion plan to `cluster`. */
static enum hf_status cluster_add(const struct hf_abandoned_scan *scan, json_t *cluster,
                                  struct hf_observation *out, struct hf_error *err)
{
    struct hf_cli *cli = scan->cli;
    const struct hf_ev_cluster row = {.store = cli->endpoints[0],
                                      .namespace_ = hf_cli_text(cluster, "namespace", ""),
                                      .id = hf_cli_text(cluster, "cluster", ""),
                                      .backend = HF_EV_HOLDFAST,
                                      .observed_ms = hf_clock_wall_ms()};
    char path[HF_CLI_PATH_MAX];
    json_auto_t *plan = NULL;
    struct hf_error why;

    if (!hf_cli_entry_path(cli, cluster, path, sizeof path))
        return HF_OK;
    enum hf_status status = hf_cli_get_at(cli, &plan, &why, "%s/deletion", path);
    if (status == HF_UNAVAILABLE)
        return hf_error_set(err, status, "%s", why.text);
    if (status == HF_NOT_FOUND || (status == HF_OK && !scan->includes_all && !has_work(plan)))
        return HF_OK;
    struct hf_evidence *evidence = hf_observation_get(out, &row);
    if (evidence == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (json_is_true(json_object_get(plan, "failsafe_leader")) &&
        json_object_set_new(cluster, "failsafe_leader", json_true()) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (status == HF_OK)
        plan_add(cli, evidence, cluster, path, plan);
    else
        hf_evidence_fail(evidence, HF_EV_DOMAIN_OBJECTS, "its jobs", "%s", why.text);
    return HF_OK;
}

/* -------------------------------------------------------------------------------- owners */

/* The Kubernetes namespace in an owner's name, such as "FlinkDeployment prod/orders". It can differ
 * from the cluster's namespace in Holdfast. "": the plugin has found no owner on Kubernetes. */
static const char *owner_namespace(const json_t *cluster, char out[NAMESPACE_SIZE])
{
    const char *space = strchr(hf_cli_text(cluster, "owner_name", ""), ' ');
    size_t size = space != NULL ? strspn(space + 1, "abcdefghijklmnopqrstuvwxyz0123456789-") : 0;

    out[0] = '\0';
    if (size > 0 && space[1 + size] == '/')
        snprintf(out, NAMESPACE_SIZE, "%.*s", (int)size, space + 1);
    return out;
}

static struct hf_evidence *evidence_of(const struct hf_observation *found, const json_t *cluster)
{
    return hf_observation_find(found, hf_cli_text(cluster, "namespace", ""),
                               hf_cli_text(cluster, "cluster", ""));
}

static void owners_copy(struct hf_evidence *to, const struct hf_evidence *from)
{
    static const enum hf_ev_list lists[] = {HF_EV_LIST_workload, HF_EV_LIST_pod,
                                            HF_EV_LIST_resource, HF_EV_LIST_failure};

    for (size_t i = 0; i < HF_COUNT_OF(lists); i++) {
        size_t count;
        const char *rows = hf_evidence_rows(from, lists[i], &count);
        for (size_t k = 0; k < count; k++)
            (void)hf_evidence_add(to, lists[i], rows + k * hf_evidence_table(lists[i])->row_size);
    }
    to->looked |= from->looked;
    to->cluster.mode = from->cluster.mode;
    if (from->incomplete != HF_OK)
        to->incomplete = from->incomplete;
}

/* Searches one namespace, or with "" all of them, for the owners of these clusters. */
static enum hf_status owners_search(const struct hf_abandoned_scan *scan, const char *namespace_,
                                    const json_t *clusters, struct hf_observation *found)
{
    struct hf_orphans there = {.kube = scan->stock->kube,
                               .settings.owner_kinds = scan->stock->settings.owner_kinds};
    struct hf_observation seen = {0};
    enum hf_status status = HF_OK;
    const json_t *cluster;
    size_t i;

    json_array_foreach(clusters, i, cluster)
    {
        const struct hf_ev_cluster row = {.namespace_ = namespace_,
                                          .id = hf_cli_text(cluster, "cluster", "")};
        if (hf_observation_get(&seen, &row) == NULL)
            status = HF_NO_MEMORY;
    }
    there.settings.namespace_ = namespace_[0] != '\0' ? namespace_ : NULL;
    if (status == HF_OK)
        hf_orphans_find_owners(&there, &seen);
    json_array_foreach(status == HF_OK ? clusters : NULL, i, cluster)
        owners_copy(evidence_of(found, cluster),
                    hf_observation_find(&seen, namespace_, hf_cli_text(cluster, "cluster", "")));
    hf_observation_release(&seen);
    return status;
}

/* --standalone supplies missing knowledge, and never overrides a sign of Kubernetes. */
static void place_decide(const struct hf_abandoned_scan *scan, const json_t *cluster,
                         struct hf_evidence *evidence)
{
    char namespace_[NAMESPACE_SIZE];
    bool has_owner = owner_namespace(cluster, namespace_)[0] != '\0' &&
                     !HF_MUTANT(abandoned_ignores_recorded_owner);
    const bool is_on_yarn = hf_yarn_is_cluster(evidence->cluster.id) ||
                            (evidence->count_object > 0 && evidence->rows_object[0].uid[0] != '\0');

    if (has_owner || evidence->count_workload + evidence->count_pod + evidence->count_resource > 0)
        evidence->cluster.place = HF_EV_ON_KUBERNETES;
    else if (!is_on_yarn && json_object_get(cluster, "failsafe_leader") != NULL)
        hf_evidence_fail(evidence, HF_EV_DOMAIN_WORKLOADS,
                         "its last leader may be running in failsafe mode",
                         "if it has stopped, use `holdfast clusters delete` with --ended");
    else if (scan->cli->opt.standalone && scan->cli->opt.holdfast)
        evidence->cluster.place = HF_EV_STANDALONE;
    else if (!is_on_yarn)
        hf_evidence_fail(evidence, HF_EV_DOMAIN_WORKLOADS, "no owner is known",
                         "if nothing restarts its JobManagers, use --holdfast --standalone");
    if (has_owner && scan->stock->kube == NULL)
        hf_evidence_fail(evidence, HF_EV_DOMAIN_WORKLOADS, hf_cli_text(cluster, "owner_name", ""),
                         "Kubernetes was not scanned; use --holdfast --kubernetes");
}

static enum hf_status owners_add(const struct hf_abandoned_scan *scan, const json_t *clusters,
                                 struct hf_observation *found, struct hf_error *err)
{
    json_auto_t *by_namespace = json_object();
    json_auto_t *idle = json_array();
    char buffer[NAMESPACE_SIZE];
    const char *namespace_;
    json_t *each;
    size_t i;

    json_array_foreach(clusters, i, each)
    {
        const struct hf_evidence *evidence = evidence_of(found, each);
        if (evidence == NULL || evidence->count_leader > 0)
            continue;
        namespace_ = owner_namespace(each, buffer);
        if (json_object_get(by_namespace, namespace_) == NULL)
            json_object_set_new(by_namespace, namespace_, json_array());
        json_array_append(json_object_get(by_namespace, namespace_), each);
        json_array_append(idle, each);
    }
    json_object_foreach(by_namespace, namespace_, each)
    {
        if (scan->stock->kube != NULL && owners_search(scan, namespace_, each, found) != HF_OK)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    }
    json_array_foreach(idle, i, each) place_decide(scan, each, evidence_of(found, each));
    return HF_OK;
}

/* ------------------------------------------------------------------------------ the scan */

static bool is_selected(const struct hf_abandoned_scan *scan, const json_t *cluster)
{
    const struct hf_orphans_settings *s = &scan->orphans.settings;

    return (s->namespace_ == NULL ||
            strcmp(s->namespace_, hf_cli_text(cluster, "namespace", "")) == 0) &&
           (s->cluster == NULL || strcmp(s->cluster, hf_cli_text(cluster, "cluster", "")) == 0) &&
           hf_cli_text(cluster, "deleted", NULL) == NULL &&
           (scan->includes_all || hf_cli_text(cluster, "holder", NULL) == NULL);
}

static enum hf_status observe(void *arg, struct hf_observation *out, struct hf_error *err)
{
    const struct hf_abandoned_scan *scan = arg;
    json_auto_t *answer = NULL;
    json_t *cluster;
    size_t i;

    enum hf_status status = hf_cli_get_all(scan->cli, "/v1/clusters", &answer, err);
    const json_t *clusters = json_object_get(answer, "clusters");
    json_array_foreach(clusters, i, cluster)
    {
        if (status != HF_OK || !is_selected(scan, cluster))
            continue;
        status =
            json_object_get(cluster, "deleted") != NULL
                ? cluster_add(scan, cluster, out, err)
                : hf_error_set(err, HF_UNAVAILABLE, "the daemon is too old; upgrade holdfastd");
    }
    if (status == HF_OK)
        status = owners_add(scan, clusters, out, err);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "the daemon's clusters");
}

static void list_clusters(void *arg, struct hf_flink_yarn *yarn)
{
    hf_cli_yarn_list_clusters(((const struct hf_abandoned_scan *)arg)->cli, yarn);
}

/* Each scan rewrites its file of sightings, so this one has its own directory. */
enum hf_status hf_abandoned_open(struct hf_abandoned_scan *scan, struct hf_cli *cli,
                                 const struct hf_orphans *stock, struct hf_error *err)
{
    const struct hf_orphans_settings settings = {.observe = observe,
                                                 .list_clusters = list_clusters,
                                                 .observe_arg = scan,
                                                 .unrelated = stock->settings.unrelated,
                                                 .unrelated_count = stock->settings.unrelated_count,
                                                 .config = stock->settings.config,
                                                 .standalone = cli->opt.standalone,
                                                 .are_named = stock->settings.are_named,
                                                 .look_only = stock->settings.look_only,
                                                 .namespace_ = stock->settings.namespace_,
                                                 .state_dir = scan->state_dir,
                                                 .min_age_ms = stock->settings.min_age_ms,
                                                 .skips_rest = true};

    scan->cli = cli;
    scan->stock = stock;
    if (snprintf(scan->state_dir, sizeof scan->state_dir, "%s/orphans/daemon",
                 stock->settings.state_dir) >= (int)sizeof scan->state_dir)
        return hf_error_set(err, HF_INVALID, "the path of --state-dir is too long");
    return hf_orphans_open(&scan->orphans, &settings, err);
}
