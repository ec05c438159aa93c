#include "maintenance/inventory/daemon_jobs.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "gc/formats/job_name.h"
#include "loop/clock.h"
#include "maintenance/inventory/daemon_recovery.h"
#include "maintenance/inventory/daemon_znodes.h"
#include "maintenance/roots/failsafe_records.h"
#include "maintenance/inventory/other_runs.h"
#include "maintenance/inventory/resources.h"
#include "maintenance/inventory/stock_flink.h"
#include "maintenance/roots/waiting_result.h"
#include "maintenance/migrate/id_counter.h"
#include "maintenance/orphans/archive.h"
#include "maintenance/roots/checkpoint_object.h"
#include "maintenance/sources/ha_roots.h"
#include "maintenance/sources/job_graph.h"
#include "maintenance/verify/stock_flink.h"

#include <stdio.h>

struct cluster {
    struct hf_inventory *inventory;
    const struct hf_daemon_cluster_request *request;
    const struct hf_daemon_api *api;
    const char *path;
    const json_t *about;
    char name[HF_RESOURCE_NAME_SIZE];
    /* The response of GET …/events, once it is needed. */
    json_t *events;
    /* The HA metadata of an observed cluster in the daemon's ZooKeeper tree, or NULL. */
    const struct hf_evidence *tree;
};

/* The job's directory according to the last entry that has a path in it. An entry without the
 * member "job" is the job's. False: there is none, and `out` is unchanged. */
static bool directory_in(const json_t *entries, const char *job, char out[HF_GC_FILES_PATH_MAX])
{
    char own[HF_GC_FILES_PATH_MAX];

    for (size_t i = json_array_size(entries); i-- > 0;) {
        const json_t *entry = json_array_get(entries, i);
        if (strcmp(hf_text_or(hf_json_text(entry, "job"), job), job) == 0 &&
            hf_job_directory_of(hf_json_text(entry, "path"), job, own)) {
            memcpy(out, own, sizeof own);
            return true;
        }
    }
    return false;
}

/* An older daemon has no events. */
static json_t *events_of(const struct hf_daemon_api *api, const char *path)
{
    json_t *answer = NULL;
    struct hf_error ignored;

    return hf_daemon_get(api, &answer, &ignored, "%s/events", path) == HF_OK ? answer
                                                                             : json_object();
}

bool hf_daemon_job_directory(const struct hf_daemon_api *api, const json_t *job,
                             char out[HF_GC_FILES_PATH_MAX])
{
    const char *id = hf_json_text(job, "id");
    char path[HF_DAEMON_PATH_MAX];
    json_auto_t *answer = NULL;
    struct hf_error ignored;

    out[0] = '\0';
    if (!hf_daemon_cluster_path(job, path))
        return false;
    if (strcmp(hf_json_text(job, "ha"), "observed") == 0)
        return hf_daemon_get(api, &answer, &ignored, "%s/jobs/%s/observed", path, id) == HF_OK &&
               directory_in(json_object_get(answer, "checkpoints"), id, out);
    json_auto_t *events = events_of(api, path);
    if (directory_in(json_object_get(events, "events"), id, out))
        return true;
    /* An event that has expired may have shown another directory than the default. */
    if (api->get(api->arg, path, &answer, &ignored) != HF_OK ||
        (json_object_size(events) > 0 && !hf_history_is_complete(events, answer)) ||
        hf_json_text(answer, "checkpoint_dir")[0] == '\0' ||
        hf_gc_path_in(out, NULL, hf_json_text(answer, "checkpoint_dir"), id) != HF_OK)
        out[0] = '\0';
    return false;
}

json_t *hf_daemon_graph_name(const struct hf_daemon_api *api, const char *path)
{
    json_auto_t *info = NULL;
    struct hf_error ignored;
    char name[256];

    if (hf_daemon_get(api, &info, &ignored, "%s/info", path) != HF_OK)
        return NULL;
    /* The response may be an error instead. */
    hf_auto_buf struct hf_buf bytes = HF_BUF((size_t)hf_json_int(info, "size") + UINT16_MAX);
    if (api->get_bytes(api->arg, path, hf_json_text(info, "digest"), &bytes, &ignored) != HF_OK ||
        hf_job_name_read(hf_buf_bytes(&bytes), name, sizeof name) != HF_OK)
        return NULL;
    return name[0] != '\0' ? json_string(name) : json_null();
}

static const json_t *cluster_events(struct cluster *c)
{
    if (c->events == NULL)
        c->events = events_of(c->api, c->path);
    return c->events;
}

static void visit(struct cluster *c, struct hf_inventory_job *job)
{
    job->is_end_unseen = !job->history.runs && hf_history_lacks_end(cluster_events(c));
    job->cluster = c->name;
    job->flink_version = hf_json_text(c->about, "flink_version");
    if (c->request->is_one_of_many)
        job->shown_cluster = c->name;
    c->inventory->visit(c->inventory, job);
}

/* ------------------------------------------------------------------------ stored clusters */

static json_t *stored_candidate(const json_t *checkpoint)
{
    const char *type = hf_json_text(json_object_get(checkpoint, "properties"), "type");
    const char *pointer = hf_json_text(checkpoint, "pointer");
    const char *quarantined = hf_text_or(hf_json_text(checkpoint, "quarantined"), NULL);
    const char *state_id = hf_verify_state_id(json_object_get(checkpoint, "properties"),
                                              (uint64_t)hf_json_int(checkpoint, "completed_ms"));

    return json_pack(
        "{s:s, s:s*, s:I, s:I, s:I, s:b, s:s, s:o*}", "state_id", state_id, "path",
        strchr(pointer, '/') != NULL ? pointer : NULL, "id", hf_json_int(checkpoint, "id"),
        "completed_ms", hf_json_int(checkpoint, "completed_ms"), "size",
        hf_json_int(checkpoint, "size"), "savepoint", strstr(type, "SAVEPOINT") != NULL, "why",
        json_object_get(checkpoint, "unreported") != NULL
            ? "it is the job's newest checkpoint, and was completed in failsafe mode"
            : "it is the job's newest checkpoint in Holdfast",
        "warning",
        quarantined != NULL ? json_sprintf("the checkpoint was quarantined: %s", quarantined)
                            : NULL);
}

static void read_start(const struct cluster *c, const char *job, struct hf_job_start *start)
{
    hf_auto_buf struct hf_buf graph = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    char path[HF_DAEMON_PATH_MAX + 64];
    struct hf_error err = {0};

    snprintf(path, sizeof path, "%s/graphs/%.32s", c->path, job);
    enum hf_status status = c->api->get_bytes(c->api->arg, path, NULL, &graph, &err);
    if (status == HF_OK)
        hf_job_start_of_graph(hf_buf_bytes(&graph), start);
    else if (status != HF_NOT_FOUND)
        c->inventory->warn("the restore path in the job graph of %s was not checked: %s", job,
                           err.text);
}

static enum hf_run run_of(const struct hf_job_history *history, const json_t *found)
{
    struct cluster *c = history->source;

    return hf_run_of(cluster_events(c), c->about, history, found, hf_clock_wall_ms());
}

/* The daemon forgets the checkpoints of a job that has ended, so its last run counts. Once the history
 * has expired, the daemon may also have forgotten another cluster with the same job ID. */
static enum hf_run run_of_ended(const struct hf_job_history *history, const json_t *found)
{
    const json_t *events = json_object_get(cluster_events(history->source), "events");

    (void)found;
    return events != NULL && json_array_size(events) == 0 ? HF_RUN_UNKNOWN : HF_RUN_ASSUMED;
}

static const char *state_of(const struct cluster *c, const json_t *stored)
{
    const char *state = hf_text_or(hf_json_text(stored, "state"), "-");

    return strcmp(state, "running") == 0 && !json_is_string(json_object_get(c->about, "holder"))
               ? "no leader"
               : state;
}

/* A job can override the directory of its cluster, and the daemon forgets the checkpoints of a job
 * that has ended. Returns history->assumption, or NULL. resumed: memory for the history. */
static json_t *assume_directory(struct cluster *c, struct hf_job_history *history,
                                char resumed[HF_GC_FILES_PATH_MAX])
{
    static const char remedy[] =
        "If the job used another execution.checkpointing.dir, specify it with --folder";

    if (json_array_size(history->recorded) > 0)
        return NULL;
    if (directory_in(json_object_get(cluster_events(c), "events"), history->job, resumed)) {
        history->other_directory = history->directory;
        history->directory = resumed;
        return json_sprintf(
            "%s is assumed to be the job's directory, because the job last resumed "
            "from there. %s",
            resumed, remedy);
    }
    if (history->directory[0] == '\0')
        return json_string("the job's directory is unknown; specify it with --folder");
    return json_sprintf(
        "%s is only assumed to be the job's directory, because it is the cluster's "
        "default. %s",
        history->directory, remedy);
}

/* Reading the JARs of all jobs would take long, so the daemon's own verdict selects them. That verdict may be
 * older than the end of a job that does not run. */
static bool read_recovery(const struct cluster *c, const json_t *stored, bool runs,
                          struct hf_job_recovery *out)
{
    const char *verdict = hf_json_text(json_object_get(stored, "recovery"), "verdict");
    const bool checks_jars = !c->request->is_one_of_many ||
                             strcmp(verdict, hf_restorability_name(HF_NOT_RESTORABLE)) == 0;
    struct hf_error ignored;

    if (!json_is_object(json_object_get(stored, "graph")) || (runs && !checks_jars) ||
        hf_daemon_job_recovery(*c->api, c->path, hf_json_text(stored, "id"), out, &ignored) !=
            HF_OK)
        return false;
    if (!checks_jars)
        out->graph = (struct hf_bytes){0};
    return true;
}

static void warn_of_leader(json_t *candidate)
{
    if (candidate != NULL && json_object_get(candidate, "warning") == NULL)
        json_object_set_new(candidate, "warning",
                            json_string("the job may still be running in failsafe mode. Before you "
                                        "start it, make sure that its JobManager has stopped"));
}

static enum hf_status visit_stored(struct cluster *c, json_t *stored, struct hf_error *err)
{
    const char *id = hf_text_or(hf_json_text(stored, "id"), "-");
    const char *state = state_of(c, stored);
    const char *checkpoint_dir = hf_json_text(c->about, "checkpoint_dir");
    char directory[HF_GC_FILES_PATH_MAX] = "";
    char resumed[HF_GC_FILES_PATH_MAX];
    struct hf_job_start start = {0};
    struct hf_job_recovery recovery = {0};
    struct hf_error unread = {0};
    struct hf_error unread_end = {0};
    json_auto_t *answer = NULL;
    json_auto_t *waiting = NULL;
    const json_t *checkpoint;
    size_t i;

    enum hf_status status =
        hf_daemon_get(c->api, &answer, err, "%s/jobs/%s/checkpoints", c->path, id);
    if (status == HF_OK && checkpoint_dir[0] != '\0')
        status = hf_gc_path_in(directory, err, checkpoint_dir, id);
    if (status != HF_OK)
        return status;
    const bool has_records =
        hf_failsafe_records_add(c->inventory->places, id, answer, &unread) == HF_OK;
    const bool is_end_checked = hf_waiting_result_of_job(c->inventory->places, c->about, id, answer,
                                                         &waiting, &unread_end) == HF_OK;
    if (json_object_size(waiting) > 0)
        json_object_set(answer, "unreported", waiting);
    json_t *savepoint = json_object_get(json_object_get(answer, "unreported"), "savepoint");
    const char *result = hf_json_text(json_object_get(answer, "unreported"), "result");
    json_auto_t *declared = savepoint != NULL ? json_pack("[O]", savepoint) : NULL;
    json_auto_t *recorded = json_array();
    json_auto_t *foreign = json_array();
    uint64_t next_id = (uint64_t)hf_json_int(answer, "next_id");
    bool skips_directories = false; /* as every plugin does that writes checkpoint objects */
    json_array_foreach(json_object_get(answer, "checkpoints"), i, checkpoint)
    {
        json_array_insert_new(recorded, 0, stored_candidate(checkpoint));
        skips_directories = hf_checkpoint_object(checkpoint)[0] != '\0';
    }
    if (result[0] != '\0' && strcmp(state, "ended") != 0) {
        state = "ending";
    } else if (json_is_true(json_object_get(json_object_get(answer, "failsafe"), "may_run")) &&
               json_object_get(answer, "awaits_adoption") != NULL) {
        warn_of_leader(json_array_get(recorded, 0));
        warn_of_leader(savepoint);
    }
    json_array_foreach(json_object_get(answer, "of_former_owners"), i, checkpoint)
        json_array_append(foreign, json_object_get(checkpoint, "pointer"));
    if (hf_inventory_wants_start(c->inventory, id, recorded) &&
        json_is_object(json_object_get(stored, "graph")))
        read_start(c, id, &start);
    if (c->request->fill_name != NULL)
        c->request->fill_name(c->request->arg, c->path, stored);
    json_auto_t *resource = hf_resource_of_owner(hf_json_text(c->about, "owner_name"));
    const bool is_led = strcmp(state, "running") == 0;
    const bool runs = is_led && waiting == NULL && hf_daemon_leader_may_be_connected(answer);
    struct hf_inventory_job job = {
        .history = {.job = id,
                    .recorded = recorded,
                    .declared = declared,
                    .start = start.directory,
                    .directory = directory,
                    .foreign = foreign,
                    .source = c,
                    .next_id = skips_directories ? 0 : next_id,
                    .runs = runs},
        .may_run = is_led && !runs,
        .has_failsafe_records = has_records && json_object_get(answer, "failsafe") != NULL,
        .has_unclear_end = waiting != NULL && json_object_size(waiting) == 0,
        .is_cancelled = strcmp(result, "canceled") == 0,
        .state = hf_text_or(result, state),
        .name = json_string_value(json_object_get(stored, "name")),
        .resource = resource,
        .owner = hf_json_text(c->about, "owner_name")};
    job.is_unfinished =
        strcmp(state, "ended") != 0 && strcmp(state, "ending") != 0 &&
        (json_array_size(recorded) > 0 || json_is_object(json_object_get(stored, "graph")));
    job.is_in_session = json_is_string(json_object_get(c->about, "holder")) &&
                        (!job.is_unfinished || hf_json_int(c->about, "graphs") > 1);
    /* The counter is deleted when the job ends. */
    if (strcmp(state, "ended") == 0)
        job.history.next_id = 0;
    if (json_array_size(recorded) > 0 ||
        (json_is_object(json_object_get(stored, "graph")) && strcmp(state, "ended") != 0))
        job.history.run_of = run_of;
    else
        job.history.run_of = run_of_ended;
    char repair[HF_REPAIR_ARGUMENTS_SIZE];
    job.history.repair_arguments = hf_repair_arguments_of_plugin(c->name, repair);
    /* No leader has recovered a job since, so a later election has started no other run. Without the
     * records, a listed checkpoint still shows the directory that has the newer ones. */
    if (json_is_true(json_object_get(answer, "awaits_adoption")) && json_array_size(recorded) > 0)
        job.history.run_of = NULL;
    if (!has_records && job.is_unfinished &&
        !hf_job_directory_of(hf_json_text(json_array_get(recorded, 0), "path"), id, resumed))
        job.history.not_checked = unread.text;
    if (!is_end_checked && job.is_unfinished)
        job.unchecked_end = unread_end.text;
    json_auto_t *assumption = assume_directory(c, &job.history, resumed);
    job.history.assumption = json_string_value(assumption);
    job.recovery = read_recovery(c, stored, runs, &recovery) ? &recovery : NULL;
    visit(c, &job);
    hf_job_recovery_release(&recovery);
    return HF_OK;
}

/* ------------------------------------------------------------------- the ZooKeeper tree */

/* Initially zero. */
struct tree_scan {
    struct hf_daemon_znodes znodes;
    struct hf_zk_login login;
    struct hf_orphans orphans;
    const struct hf_evidence *evidence;
};

static enum hf_status tree_scan_run(struct tree_scan *scan, const struct hf_inventory *inventory,
                                    const struct hf_daemon_api *api, const char *id,
                                    struct hf_error *err)
{
    const struct hf_orphans_settings settings = {
        .zookeeper = &scan->login,
        .zookeeper_root = scan->znodes.root,
        .cluster = id,
        .config = inventory->places->config,
        .configurations = inventory->configurations,
        .on_ignored_option = inventory->on_ignored_option,
        /* Only the CLI has configurations. */
        .reads_any_result = inventory->configurations != NULL,
        .state_dir = "/nonexistent",
        .skips_rest = true,
        .skips_yarn = true,
        .reads_all = true};
    size_t index;

    scan->login = (struct hf_zk_login){.hosts = scan->znodes.name, .remote = &scan->znodes.remote};
    enum hf_status status = hf_daemon_znodes_open(&scan->znodes, api, err);
    if (status == HF_OK)
        status = hf_orphans_open(&scan->orphans, &settings, err);
    if (status == HF_OK)
        status = hf_orphans_observe(&scan->orphans, err);
    if (status != HF_OK)
        return status;
    if (!hf_observation_index(&scan->orphans.found, "", id, &index))
        return hf_error_set(err, HF_NOT_FOUND, "no HA metadata of a cluster '%.200s' was found",
                            id);
    scan->evidence = scan->orphans.found.clusters[index];
    return HF_OK;
}

static void tree_scan_release(struct tree_scan *scan)
{
    hf_orphans_close(&scan->orphans);
    hf_daemon_znodes_close(&scan->znodes);
}

enum hf_status hf_inventory_of_daemon_tree(struct hf_inventory *inventory,
                                           const struct hf_daemon_api *api, const char *id,
                                           bool is_one_of_many, struct hf_error *err)
{
    json_auto_t *entry = json_pack("{s:s, s:s}", "namespace", "default", "cluster", id);
    char path[HF_DAEMON_PATH_MAX];
    struct tree_scan scan = {0};

    enum hf_status status = tree_scan_run(&scan, inventory, api, id, err);
    if (status == HF_OK) {
        json_auto_t *events = hf_daemon_cluster_path(entry, path) ? events_of(api, path) : NULL;
        hf_observation_add_roots(&scan.orphans.found, &inventory->roots);
        hf_inventory_of_evidence(inventory, scan.evidence, is_one_of_many,
                                 hf_history_lacks_end(events));
    }
    tree_scan_release(&scan);
    return status;
}

/* The HA metadata of an observed cluster, or NULL. */
static const struct hf_evidence *read_tree(const struct cluster *c, struct tree_scan *scan)
{
    const char *id = hf_json_text(c->about, "cluster");
    struct hf_error why = {0};

    if (hf_daemon_znodes_find(c->api, id) == NULL)
        return NULL;
    enum hf_status status = tree_scan_run(scan, c->inventory, c->api, id, &why);
    if (status != HF_OK && status != HF_NOT_FOUND) {
        c->inventory->warn("the HA metadata of cluster %s was not checked: %s", id, why.text);
        c->inventory->is_incomplete = true;
    }
    return scan->evidence;
}

/* ---------------------------------------------------------------------- observed clusters */

/* Most checkpoints in the history were subsumed long ago. The directory shows which ones remain. */
static enum hf_status visit_observed(struct cluster *c, json_t *observed, struct hf_error *err)
{
    const char *id = hf_text_or(hf_json_text(observed, "id"), "-");
    json_t *restore = json_object_get(observed, "restore");
    json_t *from = json_object_get(restore, "from");
    char directory[HF_GC_FILES_PATH_MAX] = "";
    json_auto_t *answer = NULL;
    json_t *checkpoint;
    size_t i;

    enum hf_status status =
        hf_daemon_get(c->api, &answer, err, "%s/jobs/%s/observed?limit=5000", c->path, id);
    if (status != HF_OK)
        return status;
    json_auto_t *recorded = json_array();
    json_auto_t *declared = json_array();
    if (json_is_object(from)) {
        json_object_set(from, "why", json_object_get(restore, "why"));
        /* A checkpoint in the JobManager's memory has a placeholder as its path. */
        if (strchr(hf_json_text(from, "path"), '/') == NULL)
            json_object_del(from, "path");
        json_array_append(recorded, from);
    }
    if (json_is_object(json_object_get(restore, "or_else")))
        json_array_append(declared, json_object_get(restore, "or_else"));
    json_array_foreach(json_object_get(answer, "checkpoints"), i, checkpoint)
    {
        const char *path = hf_json_text(checkpoint, "path");
        char own[HF_GC_FILES_PATH_MAX];
        if (hf_job_directory_of(path, id, own))
            memcpy(directory, own, sizeof own);
        else if (strchr(path, '/') != NULL &&
                 (json_is_true(json_object_get(checkpoint, "savepoint")) ||
                  json_is_true(json_object_get(checkpoint, "restored"))))
            json_array_append(declared, checkpoint);
    }
    /* The last poll may be older than the cluster's last checkpoint and its shutdown. */
    bool is_led;
    const char *result = NULL;
    if (c->tree != NULL && hf_inventory_newer_pointers(c->tree, id, recorded, &is_led) && !is_led) {
        result = hf_inventory_job_result(c->tree, id);
        json_object_set_new(restore, "runs", json_false());
        json_object_set_new(observed, "state",
                            json_string(result != NULL ? "ending" : "no leader"));
    }
    const json_t *run = hf_run_record_of(&c->inventory->runs, c->name, id, NULL);
    if (hf_json_int(json_object_get(run, "yarn"), "ended_ms") != 0 &&
        !hf_run_record_has_ended(run)) {
        json_object_set_new(restore, "runs", json_false());
        json_object_set_new(observed, "state", json_string("stopped"));
    }
    struct hf_inventory_job job = {
        .history = {.job = id,
                    .recorded = recorded,
                    .declared = declared,
                    .directory = directory,
                    .runs = json_is_true(json_object_get(restore, "runs"))},
        .name = hf_json_text(observed, "name"),
        .result = result,
        .observed = observed};
    struct hf_error results = {0};
    if (c->tree != NULL && hf_evidence_check_dirty_results(c->tree, &results) != HF_OK)
        job.blocked = results.text;
    visit(c, &job);
    return HF_OK;
}

enum hf_status hf_inventory_of_daemon(struct hf_inventory *inventory,
                                      const struct hf_daemon_cluster_request *request,
                                      struct hf_error *err)
{
    struct cluster c = {
        .inventory = inventory, .request = request, .api = &request->api, .path = request->path};
    json_auto_t *about = NULL;
    json_auto_t *stored = NULL;
    struct tree_scan scan = {0};
    json_t *job;
    size_t i;

    enum hf_status status = request->skips_observed
                                ? HF_NOT_FOUND
                                : hf_daemon_get(c.api, &about, err, "%s/observed", c.path);
    if (status == HF_NOT_FOUND) {
        status = hf_daemon_get(c.api, &about, err, "%s", c.path);
        if (status == HF_OK)
            status = hf_daemon_get(c.api, &stored, err, "%s/jobs", c.path);
    }
    if (status != HF_OK)
        return status;
    const char *namespace_ = hf_json_text(about, "namespace");
    c.about = about;
    snprintf(c.name, sizeof c.name, "%s/%s", namespace_, hf_json_text(about, "cluster"));
    if (stored == NULL && strcmp(namespace_, "default") == 0)
        c.tree = read_tree(&c, &scan);
    json_array_foreach(json_object_get(stored != NULL ? stored : about, "jobs"), i, job)
    {
        if (status == HF_OK && hf_inventory_wants(inventory, hf_json_text(job, "id")))
            status = stored != NULL ? visit_stored(&c, job, err) : visit_observed(&c, job, err);
    }
    json_decref(c.events);
    tree_scan_release(&scan);
    return status;
}
