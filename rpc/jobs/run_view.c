#include "rpc/jobs/run_view.h"

#include "gc/newest.h"
#include "base/text.h"
#include "store/yarn_records.h"
#include "store/former_directories.h"

#include <string.h>

static enum hf_job_source source_of(const struct hf_job_run *run)
{
    return run->source == HF_RUN_OF_PLUGIN      ? HF_SOURCE_PLUGIN
           : run->source == HF_RUN_OF_ZOOKEEPER ? HF_SOURCE_ZOOKEEPER
                                                : HF_SOURCE_OBSERVED;
}

static bool job_exists(const struct hf_job_cluster *cluster, const char *id)
{
    if (!hf_job_cluster_has(cluster, id))
        return false;
    return hf_job_status_get(cluster, id) != HF_STATUS_ENDED;
}

static void cluster_init(struct hf_job_cluster *out, struct hf_service *service,
                         struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                         const struct hf_job_run *run)
{
    hf_job_cluster_init(out, service, ks, source_of(run), ref);
}

bool hf_run_job_exists(struct hf_service *service, struct hf_keyspace ks,
                       const struct hf_cluster_ref *ref, const struct hf_job_run *run)
{
    struct hf_job_cluster cluster;

    cluster_init(&cluster, service, ks, ref, run);
    return job_exists(&cluster, run->job);
}

static const char *open_status(const struct hf_job_cluster *cluster, const char *id)
{
    /* A status such as "failed" promises the time of the end and the run's last snapshots. */
    if (!job_exists(cluster, id) || hf_job_stored_result(cluster, id) != HF_RUN_OPEN)
        return "unknown";
    switch (hf_job_status_get(cluster, id)) {
    case HF_STATUS_RUNNING:
    case HF_STATUS_RESTARTING:
    case HF_STATUS_STARTING:
    case HF_STATUS_ENDING:
        return "running";
    case HF_STATUS_NO_LEADER:
    case HF_STATUS_STOPPED:
    case HF_STATUS_QUARANTINED:
        return "suspended";
    case HF_STATUS_NO_GRAPH:
        return cluster->is_led ? "running" : "suspended";
    default:
        return "unknown";
    }
}

static const char *status_of(struct hf_service *service, struct hf_keyspace ks,
                             const struct hf_cluster_ref *ref, const struct hf_job_run *run)
{
    struct hf_job_cluster cluster;

    if (run->status != HF_RUN_OPEN)
        return hf_job_result_name(run->status);
    cluster_init(&cluster, service, ks, ref, run);
    return open_status(&cluster, run->job);
}

void hf_run_name_get(struct hf_service *service, struct hf_keyspace ks,
                     const struct hf_cluster_ref *ref, const struct hf_job_run *run,
                     char out[HF_JOB_NAME_SIZE])
{
    if (run->name.size == 0 && run->status == HF_RUN_OPEN)
        hf_job_name_get(service, ks, ref->path, run->job, out);
    else if (!hf_bytes_text(run->name, out, HF_JOB_NAME_SIZE))
        out[0] = '\0';
}

static json_t *time_or_null(uint64_t ms)
{
    return ms != 0 ? json_integer((json_int_t)ms) : json_null();
}

static const char *text_or_null(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static json_t *snapshot_json(const struct hf_run_snapshot *snapshot)
{
    return json_pack("{s:I, s:o, s:o}", "id", (json_int_t)snapshot->id, "path",
                     hf_json_bytes(snapshot->path), "time", time_or_null(snapshot->time_ms));
}

static json_t *checkpoint_json(const struct hf_job_run *run)
{
    if (!run->flags.has_checkpoint)
        return json_null();
    json_t *checkpoint = snapshot_json(&run->checkpoint);
    json_object_set_new(checkpoint, "discarded", json_boolean(hf_runs_checkpoint_is_deleted(run)));
    return checkpoint;
}

static json_t *unused_json(const struct hf_job_run *run)
{
    if (run->origin != HF_ORIGIN_EMPTY || run->unused_job[0] == '\0')
        return json_null();
    return json_pack("{s:s, s:o}", "job_id", run->unused_job, "path",
                     hf_json_bytes(run->unused_path));
}

static json_t *yarn_json(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                         const struct hf_job_run *run)
{
    json_t *yarn = hf_yarn_json(ks, ref->path);
    struct hf_yarn_election own;

    /* A later application may have the same cluster ID. */
    if (yarn != NULL && run->ended_ms != 0) {
        hf_yarn_election_get(ks, ref->path, run->ended_ms, &own);
        if (own.ms != 0 && strcmp(hf_text_or(own.application, strrchr(ref->path, '/') + 1),
                                  json_string_value(json_object_get(yarn, "id"))) != 0) {
            json_decref(yarn);
            return NULL;
        }
    }
    json_object_set_new(yarn, "per_job",
                        json_boolean(!run->flags.has_graph && run->source != HF_RUN_OF_OBSERVER &&
                                     !hf_job_id_is_fixed(run->job)));
    return yarn;
}

static void former_directory_add(json_t *all, struct hf_former_directory one)
{
    json_array_append_new(
        all, json_pack("{s:o, s:o, s:I}", "uri", hf_json_bytes(one.uri), "storage_dir",
                       hf_json_bytes(one.storage_dir), "until", (json_int_t)one.until_ms));
}

json_t *hf_former_directories_json(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                   uint64_t hidden_ms)
{
    json_auto_t *all = json_array();
    struct hf_former_directory each;
    struct hf_walk walk;

    for (hf_former_directories_walk(&walk, ks, ref); hf_former_directories_next(&walk, &each);)
        former_directory_add(all, each);
    if (hidden_ms != 0)
        former_directory_add(all, (struct hf_former_directory){.until_ms = hidden_ms});
    return json_array_size(all) > 0 ? json_incref(all) : NULL;
}

json_t *hf_run_json(struct hf_service *service, struct hf_keyspace ks,
                    const struct hf_cluster_ref *ref, const struct hf_job_run *run)
{
    char ns[HF_NAME_MAX + 1] = "";
    char cluster[HF_NAME_MAX + 1] = "";
    char name[HF_JOB_NAME_SIZE];
    struct hf_cluster_info info;
    bool is_decided = run->origin == HF_ORIGIN_EMPTY || run->origin == HF_ORIGIN_STATE;

    hf_cluster_ref_names(ref->path, ns, cluster, sizeof ns);
    hf_run_name_get(service, ks, ref, run, name);
    return json_pack(
        "{s:s, s:s, s:s, s:s?, s:s, s:s, s:o, s:o, s:o, s:o, s:s?, s:o, s:o, s:o, s:o, s:o, s:o, "
        "s:o, s:o*, s:o*, s:o*}",
        "namespace", ns, "cluster", cluster, "job_id", run->job, "name", text_or_null(name), "ha",
        hf_job_source_name(source_of(run)), "status", status_of(service, ks, ref, run), "cause",
        hf_json_bytes(run->cause), "started_at",
        time_or_null(run->flags.is_start_known ? run->started_ms : 0), "ended_at",
        time_or_null(run->ended_ms), "restored_from", hf_json_bytes(run->restored_from),
        "previous_job_id", text_or_null(run->previous_job), "started_empty",
        is_decided ? json_boolean(run->origin == HF_ORIGIN_EMPTY) : json_null(), "unused_state",
        unused_json(run), "checkpoint_dir", hf_json_bytes(hf_runs_parent(run->checkpoint.path)),
        "savepoint_dir",
        hf_json_bytes(run->savepoint_dir.size > 0 ? run->savepoint_dir
                                                  : hf_runs_parent(run->savepoint.path)),
        "last_checkpoint", checkpoint_json(run), "last_savepoint",
        run->flags.has_savepoint ? snapshot_json(&run->savepoint) : json_null(), "flink_version",
        hf_json_bytes(run->flink_version), "yarn", yarn_json(ks, ref, run), "has_triggered",
        run->source == HF_RUN_OF_PLUGIN ? json_boolean(run->attempts_from != 0) : NULL,
        "former_checkpoint_dirs",
        hf_cluster_get(ks, ref, &info) ? NULL : hf_former_directories_json(ks, ref, 0));
}
