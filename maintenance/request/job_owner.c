#include "maintenance/request/job_owner.h"

#include "backends/common/json_buf.h"
#include "gc/formats/ha_files.h"
#include "maintenance/orphans/archive.h"
#include "maintenance/sources/ha_roots.h"
#include "maintenance/sources/job_graph.h"
#include "maintenance/roots/locations.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *hf_gc_job_in(const char *path)
{
    const char *name = strrchr(path, '/');

    return name != NULL && name - path >= 33 && name[-33] == '/' &&
                   hf_gc_job_is_valid((struct hf_bytes){(const uint8_t *)name - 32, 32})
               ? name - 32
               : NULL;
}

const char *hf_gc_other_owner(const struct hf_roots *roots, const char *cluster, const char *job)
{
    const char *other = NULL;

    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->cluster[0] == '\0' || strcmp(root->job, job) != 0)
            continue;
        if (strcmp(root->cluster, cluster) == 0)
            return NULL;
        other = root->cluster;
    }
    return other;
}

enum hf_status hf_gc_check_owner(const struct hf_roots *roots, const char *cluster, const char *job,
                                 struct hf_error *err)
{
    const char *other = hf_gc_other_owner(roots, cluster, job);

    if (other == NULL)
        return HF_OK;
    return hf_error_set(err, HF_NOT_FOUND, "job %s belongs to the cluster %.200s, not to %.200s",
                        job, other, cluster);
}

void hf_job_owner_release(struct hf_job_owner *owner)
{
    json_decref(owner->discards);
    hf_roots_release(&owner->roots);
}

/* ---------------------------------------------------------------------------- the daemon */

/* Updates `directory` and *is_shared with each entry that shows where the job writes. A restored
 * snapshot, which has no completion time, counts only in a directory with the job's ID. */
static void directory_from_entries(const json_t *entries, const char *job,
                                   char directory[HF_GC_FILES_PATH_MAX], bool *is_shared)
{
    const json_t *entry;
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        const char *pointer = hf_json_text(entry, "pointer");
        const char *name = strrchr(pointer, '/');
        const char *owner = hf_gc_job_in(pointer);
        bool is_own = owner != NULL && memcmp(owner, job, HF_GC_JOB_SIZE) == 0;
        bool is_written = owner == NULL && hf_json_int(entry, "completed_ms") != 0;
        uint64_t id;
        if ((is_own || is_written) && name != NULL &&
            hf_gc_chk_parse(HF_BYTES_OF_STRING(name + 1), &id)) {
            snprintf(directory, HF_GC_FILES_PATH_MAX, "%.*s", (int)(name - pointer), pointer);
            *is_shared = !is_own;
        }
    }
}

/* `about` and `lists` are the daemon's responses for the cluster and for the job's checkpoints. */
static enum hf_status directory_of_job(const json_t *about, const json_t *lists, const char *job,
                                       char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    const char *registered = hf_json_text(about, "checkpoint_dir");
    bool is_shared = false;

    out[0] = '\0';
    directory_from_entries(json_object_get(lists, "discards"), job, out, &is_shared);
    directory_from_entries(json_object_get(lists, "checkpoints"), job, out, &is_shared);
    if (is_shared)
        return hf_error_set(err, HF_INVALID,
                            "the job has no directory of its own: it writes to %.300s with "
                            "execution.checkpointing.create-subdir: false. The owner of a file "
                            "there is unknown, so nothing is deleted",
                            out);
    if (out[0] != '\0')
        return HF_OK;
    if (registered[0] == '\0')
        return hf_error_set(err, HF_NOT_FOUND,
                            "the cluster has not registered a checkpoint directory, and the job "
                            "retains no checkpoint in its own directory; use --job-folder");
    return hf_gc_path_in(out, err, registered, job);
}

/* The state of a job without a graph is unknown. All tasks were restarted after the present
 * JobManager was granted the leadership, so no TaskManager still appends to a file that is older. */
void hf_job_owner_of_daemon(struct hf_job_owner *owner, const char *job,
                            const struct hf_daemon_job_responses *responses)
{
    const char *state = hf_json_text(responses->job, "state");
    const json_t *entry;
    size_t i;

    owner->source = "holdfast";
    owner->job = job;
    snprintf(owner->cluster, sizeof owner->cluster, "%s/%s",
             hf_json_text(responses->cluster, "namespace"),
             hf_json_text(responses->cluster, "cluster"));
    owner->restarted_ms = (uint64_t)hf_json_int(responses->leader, "granted_ms");
    owner->state = strcmp(state, "ended") == 0      ? HF_GC_ENDED
                   : strcmp(state, "no graph") == 0 ? HF_GC_UNKNOWN
                                                    : HF_GC_RUNNING;
    if (directory_of_job(responses->cluster, responses->checkpoints, job, owner->directory,
                         &owner->no_directory) != HF_OK)
        owner->directory[0] = '\0';
    owner->discards = json_incref(json_object_get(responses->checkpoints, "discards"));
    json_array_foreach(json_object_get(responses->checkpoints, "borrowers"), i, entry)
    {
        const char *uri = hf_json_text(entry, "folder");
        hf_roots_add(&owner->roots,
                     &(struct hf_root){
                         .kind = HF_ROOT_BORROWER, .uri = uri, .source = "holdfast", .job = job});
    }
}

void hf_daemon_job_responses_release(struct hf_daemon_job_responses *responses)
{
    json_decref(responses->cluster);
    json_decref(responses->leader);
    json_decref(responses->job);
    json_decref(responses->checkpoints);
}

static bool has_had_job(const struct hf_daemon_api *api, const json_t *cluster, const char *job)
{
    char path[HF_DAEMON_PATH_MAX];
    json_auto_t *known = NULL;
    struct hf_error ignored;

    return hf_daemon_cluster_path(cluster, path) &&
           hf_daemon_get(api, &known, &ignored, "%s/jobs/%s", path, job) != HF_NOT_FOUND;
}

void hf_daemon_registrations_visit(const struct hf_daemon_api *api, const json_t *clusters,
                                   const char *job, hf_registration_visit visit, void *arg)
{
    const json_t *cluster;
    size_t i;

    json_array_foreach(clusters, i, cluster)
    {
        const char *directory = hf_json_text(cluster, "checkpoint_dir");
        const char *storage = hf_json_text(cluster, "storage_dir");
        char encoded[HF_GC_FILES_PATH_MAX];
        if (directory[0] != '\0')
            visit(arg, directory, job != NULL && has_had_job(api, cluster, job));
        if (job == NULL && storage[0] != '\0')
            visit(arg, storage, false);
        if (job == NULL && hf_ha_encoded_storage(storage, encoded, sizeof encoded))
            visit(arg, encoded, false);
    }
}

static bool is_job_directory(struct hf_files_by_uri *storages, const char *checkpoint_dir,
                             const char *job, const char *job_uri)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_location registered = {0};
    struct hf_location here = {0};

    bool is_same = hf_gc_path_in(uri, NULL, checkpoint_dir, job) == HF_OK &&
                   hf_location_init(&registered, uri) && hf_location_init(&here, job_uri) &&
                   hf_location_compare(storages, &here, &registered, NULL) == HF_LOCATION_SAME;
    hf_location_release(&registered);
    hf_location_release(&here);
    return is_same;
}

bool hf_daemon_has_seen_end(const struct hf_daemon_api *api, const json_t *clusters,
                            struct hf_files_by_uri *storages, const char *job, const char *job_uri)
{
    char path[HF_DAEMON_PATH_MAX];
    struct hf_error ignored;
    const json_t *cluster;
    size_t i;

    json_array_foreach(clusters, i, cluster)
    {
        json_auto_t *answer = NULL;
        if (is_job_directory(storages, hf_json_text(cluster, "checkpoint_dir"), job, job_uri) &&
            hf_daemon_cluster_path(cluster, path) &&
            hf_daemon_get(api, &answer, &ignored, "%s/jobs/%s", path, job) == HF_OK &&
            strcmp(hf_json_text(answer, "state"), "ended") == 0)
            return true;
    }
    return false;
}

/* ---------------------------------------------------------------------------- stock Flink */

/* A savepoint or a checkpoint of another job does not show the job's directory. */
static bool take_parent(struct hf_job_owner *owner, const char *checkpoint)
{
    const char *own = hf_gc_job_in(checkpoint);

    if (own == NULL || memcmp(own, owner->job, HF_GC_JOB_SIZE) != 0)
        return false;
    snprintf(owner->directory, sizeof owner->directory, "%.*s",
             (int)(own + HF_GC_JOB_SIZE - checkpoint), checkpoint);
    return true;
}

/* Until an imported job has started, its only checkpoint can be the restore path in its job graph. */
static void take_restore_path(struct hf_job_owner *owner, const struct hf_evidence *e,
                              struct hf_files_by_uri *places)
{
    hf_auto_buf struct hf_buf graph = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    struct hf_job_start start = {0};

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *row = &e->rows_pointer[i];
        if (strcmp(row->job, owner->job) != 0 || row->kind == HF_EV_CHECKPOINT ||
            row->kind == HF_EV_POINTER_APPLICATION || row->file != HF_EV_THERE)
            continue;
        if (hf_files_by_uri_read(places, row->path, &graph, NULL) == HF_OK)
            hf_job_start_of_graph(hf_buf_bytes(&graph), &start);
        break;
    }
    if (start.is_claimed)
        take_parent(owner, start.directory);
}

/* The job's directory is the parent of its newest checkpoint "…/<job id>/chk-N". */
static enum hf_status take_directory(struct hf_job_owner *owner, const struct hf_evidence *e,
                                     struct hf_files_by_uri *places, struct hf_error *err)
{
    const char *job = owner->job;
    uint64_t newest = 0;

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *row = &e->rows_pointer[i];
        if (strcmp(row->job, job) != 0 || row->kind != HF_EV_CHECKPOINT)
            continue;
        if (row->external[0] == '\0')
            return hf_error_set(
                err, HF_UNAVAILABLE,
                "checkpoint %" PRIu64
                " is retained, but %s cannot be read, so the files that it references are unknown",
                row->checkpoint, row->path);
        if (row->checkpoint >= newest && take_parent(owner, row->external))
            newest = row->checkpoint;
    }
    if (owner->directory[0] == '\0')
        take_restore_path(owner, e, places);
    if (owner->directory[0] == '\0')
        hf_error_set(&owner->no_directory, HF_NOT_FOUND,
                     "the job retains no checkpoint in its own directory; repeat the command with "
                     "--job-folder DIR/%s, where DIR is the job's execution.checkpointing.dir",
                     job);
    return HF_OK;
}

static void take_cluster(struct hf_job_owner *owner, const struct hf_evidence *e)
{
    struct hf_evidence *only = (struct hf_evidence *)(uintptr_t)e;
    const struct hf_observation observation = {.clusters = &only, .count = 1};
    const char *namespace_ = e->cluster.namespace_;

    owner->source = e->cluster.backend == HF_EV_ZOOKEEPER ? "zookeeper" : "kubernetes";
    snprintf(owner->cluster, sizeof owner->cluster, "%s%s%s", namespace_,
             namespace_[0] != '\0' ? "/" : "", e->cluster.id);
    hf_observation_add_roots(&observation, &owner->roots);
}

static void take_state(struct hf_job_owner *owner, const struct hf_evidence *e, const char *job)
{
    /* With a job graph, a JobManager runs the job or the next one will. */
    for (size_t i = 0; i < e->count_pointer; i++) {
        if (strcmp(e->rows_pointer[i].job, job) == 0 && e->rows_pointer[i].kind != HF_EV_CHECKPOINT)
            owner->state = HF_GC_RUNNING;
    }
    for (size_t i = 0; i < e->count_leader; i++) {
        if (e->rows_leader[i].acquired_ms > owner->restarted_ms)
            owner->restarted_ms = e->rows_leader[i].acquired_ms;
    }
}

/* The cluster's HA metadata must be understood completely: an object that was skipped might be the
 * job's graph. */
enum hf_status hf_job_owner_of_evidence(struct hf_job_owner *owner, const char *job,
                                        const struct hf_evidence *e, const char *cluster_name,
                                        struct hf_files_by_uri *places, struct hf_error *err)
{
    if (e->incomplete != HF_OK || !hf_evidence_knows(e, HF_EV_DOMAIN_OBJECTS) ||
        !hf_evidence_knows(e, HF_EV_DOMAIN_ENTRIES))
        return hf_error_set(err, HF_UNAVAILABLE,
                            "part of the HA metadata of %s cannot be read or parsed%s%s",
                            cluster_name, e->count_failure > 0 ? ": " : "",
                            e->count_failure > 0 ? e->rows_failure[0].why : "");
    owner->job = job;
    take_cluster(owner, e);
    take_state(owner, e, job);
    return take_directory(owner, e, places, err);
}
