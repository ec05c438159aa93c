#include "cli/checkpoints/folder_survey.h"

#include "base/memory.h"
#include "cli/common/client.h"
#include "cli/common/flink_access.h"
#include "cli/common/ha_sources.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "maintenance/verify/lineage.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The texts point into the lists, which get the clusters' full names. NULL: no memory. */
static struct hf_survey_known_job *known_jobs(json_t *jobs, json_t *runs, size_t *out_count)
{
    size_t job_count = json_array_size(jobs);
    size_t count = job_count + json_array_size(runs);
    struct hf_survey_known_job *known = hf_calloc(count + 1, sizeof *known);
    char cluster[HF_CLI_CELL_SIZE];

    *out_count = known != NULL ? count : 0;
    for (size_t i = 0; i < *out_count; i++) {
        bool is_run = i >= job_count;
        json_t *job = is_run ? json_array_get(runs, i - job_count) : json_array_get(jobs, i);
        /* As in the roots, a cluster of the ZooKeeper tree has no namespace. */
        const bool is_in_tree = !is_run && strcmp(hf_cli_text(job, "ha", ""), "zookeeper") == 0;
        json_object_set_new(job, "full_name",
                            json_string(is_in_tree ? hf_cli_text(job, "cluster", "")
                                                   : hf_cli_cluster_cell(job, cluster)));
        known[i] =
            (struct hf_survey_known_job){.job = hf_cli_text(job, is_run ? "job_id" : "id", ""),
                                         .cluster = hf_cli_text(job, "full_name", ""),
                                         .name = hf_cli_text(job, "name", ""),
                                         .is_run = is_run,
                                         .status = hf_cli_text(job, "status", ""),
                                         .directory = hf_cli_text(job, "checkpoint_dir", ""),
                                         .ended_ms = (uint64_t)hf_json_int(job, "ended_at")};
        hf_survey_known_job_set_state(&known[i], hf_cli_text(job, "state", "unknown"),
                                      json_is_string(json_object_get(job, "holder")) ||
                                          strcmp(hf_cli_text(job, "ha", ""), "observed") == 0);
        known[i].is_abandoned = hf_json_int(json_object_get(job, "yarn"), "ended_ms") != 0 &&
                                strcmp(hf_cli_text(job, "ha", ""), "observed") != 0;
    }
    return known;
}

struct stopped_scan {
    struct hf_cli *cli;
    struct hf_ha_sources *sources;
    char namespace_[HF_CLI_CELL_SIZE];
};

/* The roots cover all namespaces that the user may read. The scan needs only those of `clusters`. */
static void select_namespace(struct stopped_scan *scan, json_t *clusters)
{
    struct hf_orphans_settings *settings = &scan->sources->settings;
    const char *name;
    json_t *source;

    json_object_foreach(clusters, name, source)
    {
        const size_t size = strcspn(name, "/");
        if (strcmp(json_string_value(source), "kubernetes") != 0)
            continue;
        if (scan->namespace_[0] == '\0') {
            snprintf(scan->namespace_, sizeof scan->namespace_, "%.*s", (int)size, name);
            settings->namespace_ = scan->namespace_;
        }
        if (strlen(scan->namespace_) != size || strncmp(scan->namespace_, name, size) != 0)
            settings->namespace_ = NULL;
        settings->of_context = false;
    }
}

static enum hf_status observe_stopped(void *arg, json_t *clusters,
                                      const struct hf_observation **out, struct hf_error *err)
{
    struct stopped_scan *scan = arg;
    const struct hf_cli_options own = scan->cli->opt;

    scan->cli->opt = hf_installation_sources(scan->cli);
    enum hf_status status = hf_ha_sources_new(scan->cli, &scan->sources, err);
    scan->cli->opt = own;
    if (status != HF_OK)
        return status;
    struct hf_ha_sources *sources = scan->sources;
    sources->settings.only = clusters;
    sources->settings.skips_running_files = true;
    sources->settings.skips_yarn = true;
    select_namespace(scan, clusters);
    status = hf_orphans_open(&sources->orphans, &sources->settings, err);
    if (status == HF_OK)
        status = hf_orphans_observe(&sources->orphans, err);
    if (status == HF_OK)
        *out = &sources->orphans.found;
    return status;
}

enum hf_status hf_cli_survey(struct hf_cli *cli, struct hf_survey_options options,
                             struct hf_gc_evidence *evidence, struct hf_survey **out,
                             struct hf_error *err)
{
    json_auto_t *answer = NULL;
    json_auto_t *runs = NULL;
    const json_t *access = NULL;
    struct hf_error ignored;
    enum hf_status status =
        evidence->is_loaded ? HF_OK : hf_gc_evidence_load(cli, options.uri, evidence, err);

    if (status == HF_OK)
        status = hf_installation_flink_access(cli, &access, err);
    if (status == HF_OK && hf_cli_daemon_is_source(cli))
        status = hf_cli_get_all(cli, "/v1/jobs", &answer, err);
    if (status != HF_OK)
        return status;
    /* The runs only describe directories, and an older daemon has none. */
    if (answer != NULL && hf_cli_get_all(cli, "/v1/runs?limit=5000", &runs, &ignored) != HF_OK)
        runs = NULL;
    hf_auto_free struct hf_survey_known_job *known = known_jobs(
        json_object_get(answer, "jobs"), json_object_get(runs, "runs"), &options.known_count);
    if (known == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    options.known = known;
    options.configurations = hf_flink_access_results(access);
    options.storages = &evidence->storages;
    options.roots = &evidence->roots;
    options.loader = hf_cli_roots_loader(cli);
    options.cache = evidence->cache;
    options.is_unclaimed = cli->opt.unclaimed;
    options.registrations = hf_gc_registrations(cli);
    struct stopped_scan scan = {.cli = cli};
    const struct hf_cli_options named = hf_installation_sources(cli);
    options.observe_stopped = hf_ha_names_kubernetes(&named) ? observe_stopped : NULL;
    options.observe_arg = &scan;
    status = hf_survey_run(&options, out, err);
    hf_ha_sources_close(scan.sources);
    return status;
}

void hf_cli_warn_of_order(const char *uri, uint64_t newest_id, uint64_t rival_id)
{
    hf_cli_warn("%.300s: the files do not show whether checkpoint %" PRIu64 " or %" PRIu64
                " is the newest; `holdfast checkpoints restore-advice` explains the choice",
                uri, newest_id, rival_id);
}

void hf_cli_survey_check_order(const struct hf_survey *survey, const struct hf_survey_directory *d)
{
    char uri[HF_GC_FILES_PATH_MAX];
    const struct hf_lineage_directory directory = {
        survey->storages, d->job, hf_survey_uri(survey, d, uri), d->checkpoint_count};

    for (size_t i = d->checkpoint_count; i-- > 0;) {
        const struct hf_dated_checkpoint newest = {d->newest->id, d->newest->written_ms, 0};
        const struct hf_dated_checkpoint other = {d->checkpoints[i].id,
                                                  d->checkpoints[i].written_ms, 0};
        if (other.id != newest.id && hf_lineage_is_undecided(&directory, &newest, &other)) {
            hf_cli_warn_of_order(uri, newest.id, other.id);
            return;
        }
    }
}

static void warn_of_waiting_job(const struct hf_survey *survey)
{
    const char *cause = "";
    const size_t awaited = hf_survey_count_awaited(survey, &cause);

    if (awaited > 0 && cause != survey->waiting.text)
        hf_cli_warn("%zu job(s) or savepoint(s) are kept because %s", awaited, cause);
    else if (awaited > 0)
        hf_cli_warn(
            "%zu job(s) or savepoint(s) are kept because %s. If that job does not use "
            "them, run `holdfast gc run --folder DIR` with your retention and --unclaimed",
            awaited, cause);
    if (awaited > 0 && survey->other_workloads[0] != '\0')
        hf_cli_warn("the restore paths of these workloads or clusters are unknown too: %s",
                    survey->other_workloads);
}

int hf_cli_survey_end(const struct hf_survey *survey)
{
    if (survey->not_checked[0] != '\0')
        hf_cli_warn("not checked: %s", survey->not_checked);
    if (survey->unread_source.status != HF_OK)
        hf_cli_warn("not checked: which jobs have ended, because %s", survey->unread_source.text);
    if (survey->unread_results.status != HF_OK)
        hf_cli_warn("not checked: whether the suspended jobs have ended: %s",
                    survey->unread_results.text);
    if (survey->unexplained[0] != '\0')
        hf_cli_warn("jobs are kept because %s", survey->unexplained);
    warn_of_waiting_job(survey);
    if (survey->has_gap_files)
        hf_cli_warn(
            "HA files show jobs that the daemon's store may lack, as after a restore. Submit "
            "those jobs or copy their snapshots before you remove any HA files. Then run `holdfast "
            "gc run --ha-folder DIR --holdfast --ended-cluster ID` for a cluster that has ended. "
            "If no other HA service uses DIR, `holdfast gc run --ha-folder DIR --holdfast --sole` "
            "covers all clusters, from 30 days after the daemon's start");
    if (survey->skipped == 0)
        return 0;
    if (survey->skipped == 1)
        return hf_cli_refuse(HF_UNAVAILABLE, "not checked: %s", survey->skipped_why);
    return hf_cli_refuse(HF_UNAVAILABLE,
                         "%zu directories or checkpoints were not checked, such as %s",
                         survey->skipped, survey->skipped_why);
}
