/* What ends a job or a cluster, and the trash.
 *
 * Flink deletes a job's data in two cases that look alike: the job has ended, or its submission
 * failed. So the data are only deleted if the job's end is recorded. Otherwise they move to the
 * trash, where a person can restore them until trash.keep has passed.
 *
 *   /trash/<id>              cluster, job and time
 *   /trash/<id>/graph        what was at <c>/graphs/<job>
 *   /trash/<id>/job/…        what was at <c>/jobs/<job>/… */
#include "store/catalog_deletion.h"
#include "store/catalog_parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Before a job's data are deleted for good. Its files are still to be deleted then, so its discards
 * go to the daemon. `data`: where the job's data are. */
static void job_outlives(struct hf_keyspace ks, const char *data, const char *cluster_path,
                         const char *job, struct hf_txn *txn)
{
    struct hf_key below = hf_key_of(data, "%s", "/discards/");
    char handed[HF_KEY_SIZE_MAX];

    if (!hf_any_below(ks, below.text))
        return;
    hf_handed_path(cluster_path, job, handed);
    hf_txn_move_prefix(txn, below.text, handed);
}

/* A tombstone ends only what was written before it. A job that runs again under its id, as
 * applications do, has newer data, whose end is not recorded. */
static bool end_is_recorded(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                            const char *job, const struct hf_payload_info *graph)
{
    struct hf_result_info result;
    struct hf_walk walk;

    if (!hf_result_get(ks, ref, "results", job, &result))
        return false;
    if (result.state != HF_RESULT_TOMBSTONE)
        return true;
    if (graph != NULL && !hf_payload_is_ended(ks, ref, "graphs", job, graph))
        return false;
    hf_walk_init(&walk, ks, hf_key_of(ref->path, "/jobs/%s/checkpoints/", job).text, "");
    while (hf_walk_step(&walk)) {
        if (walk.entry.create_revision > result.mod_revision)
            return false;
    }
    return true;
}

static void job_to_trash(struct hf_edit e, const char *job, const struct hf_payload_info *graph,
                         const char *trash_id, uint64_t wall_ms)
{
    struct hf_key trash_jobs = hf_key_of("/trash/", "%s/job/", trash_id);
    struct hf_key trash_graph = hf_key_of("/trash/", "%s/graph", trash_id);

    hf_trash_put(e.txn, trash_id, e.ref->path, job, wall_ms);
    hf_txn_move_prefix(e.txn, hf_key_of(e.ref->path, "/jobs/%s/", job).text, trash_jobs.text);
    if (graph != NULL) {
        hf_txn_delete(e.txn, hf_kind_key(e.ref, "graphs", job).text);
        hf_value_put(e.txn, trash_graph.text, hf_payload_fields, graph, hf_nobody);
    }
}

enum hf_status hf_catalog_job_clean(struct hf_edit e, const char *job, bool keeps,
                                    const char *trash_id, uint64_t wall_ms, bool *out_removed,
                                    bool *out_trash)
{
    struct hf_payload_info graph;
    struct hf_key below = hf_key_of(e.ref->path, "/jobs/%s/", job);

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    bool has_graph = hf_payload_get(e.ks, e.ref, "graphs", job, &graph);
    *out_trash = false;
    *out_removed = has_graph || hf_any_below(e.ks, below.text);
    if (!*out_removed)
        return HF_OK;
    if (!keeps && end_is_recorded(e.ks, e.ref, job, has_graph ? &graph : NULL)) {
        job_outlives(e.ks, hf_key_of(e.ref->path, "/jobs/%s", job).text, e.ref->path, job, e.txn);
        hf_txn_delete_prefix(e.txn, below.text);
        if (has_graph) {
            hf_txn_delete(e.txn, hf_kind_key(e.ref, "graphs", job).text);
            hf_payload_drop(e.txn, graph.blob);
        }
        return hf_catalog_finish(e);
    }
    *out_trash = true;
    job_to_trash(e, job, has_graph ? &graph : NULL, trash_id, wall_ms);
    return hf_catalog_finish(e);
}

const char *const hf_owned_parts[] = {"/graphs/", "/applications/", "/jobs/", "/results/",
                                      "/application-results/"};

const char *const hf_payload_kinds[] = {"graphs", "applications"};

/* Marks the objects of all payloads below `path` for deletion. `quarantined`: also those of
 * quarantined payloads. */
static void payloads_drop(struct hf_keyspace ks, const char *path, bool quarantined,
                          struct hf_txn *txn)
{
    struct hf_payload_info payload;
    struct hf_walk walk;

    for (size_t i = 0; i < HF_COUNT_OF(hf_payload_kinds); i++) {
        hf_walk_init(&walk, ks, hf_key_of(path, "/%s/", hf_payload_kinds[i]).text, "");
        while (hf_walk_step(&walk)) {
            if (hf_payload_decode(&walk.entry, &payload) &&
                (quarantined || payload.quarantined[0] == '\0'))
                hf_payload_drop(txn, payload.blob);
        }
    }
}

/* `set`: the path of a cluster, or of the data that a former owner of the cluster left. */
static void jobs_of_set_outlive(struct hf_keyspace ks, const char *set, const char *cluster_path,
                                struct hf_txn *txn)
{
    struct hf_walk walk;
    char job[HF_JOB_ID_SIZE] = "";

    hf_walk_init(&walk, ks, set, "/jobs/");
    while (hf_walk_next_job(&walk, job))
        job_outlives(ks, hf_key_of(set, "/jobs/%s", job).text, cluster_path, job, txn);
}

/* The deletion of a cluster on its way through several functions. */
struct cluster_end {
    const char *trash_id;
    uint64_t wall_ms;
    uint64_t trashed;
};

/* One more entry. Its id is the given one with a number in its last 8 digits, so that all of a
 * cluster differ. */
static void keep_in_trash(struct hf_edit e, struct cluster_end *end, const char *job,
                          const struct hf_payload_info *graph)
{
    char trash[HF_JOB_ID_SIZE];

    snprintf(trash, sizeof trash, "%.24s%08" PRIx64, end->trash_id, end->trashed++);
    job_to_trash(e, job, graph, trash, end->wall_ms);
}

/* Moves two kinds of jobs to the trash, because people were told that nothing of them is lost:
 * those with a quarantined graph, and those without a graph that still have checkpoints (the
 * JobManager gave them up when it could not read them). */
static void keep_what_was_promised(struct hf_edit e, struct cluster_end *end)
{
    struct hf_payload_info graph;
    struct hf_walk walk;
    char last[HF_JOB_ID_SIZE] = "";

    hf_walk_init(&walk, e.ks, e.ref->path, "/graphs/");
    while (hf_walk_step(&walk)) {
        if (hf_payload_decode(&walk.entry, &graph) && graph.quarantined[0] != '\0')
            keep_in_trash(e, end, walk.rest, &graph);
    }
    hf_walk_init(&walk, e.ks, e.ref->path, "/jobs/");
    while (hf_walk_next_job(&walk, last)) {
        struct hf_key checkpoints = hf_key_of(e.ref->path, "/jobs/%s/checkpoints/", last);
        bool has_graph = hf_payload_get(e.ks, e.ref, "graphs", last, &graph);
        if (!has_graph && hf_any_below(e.ks, checkpoints.text))
            keep_in_trash(e, end, last, NULL);
        else if (!has_graph || graph.quarantined[0] == '\0')
            job_outlives(e.ks, hf_key_of(e.ref->path, "/jobs/%s", last).text, e.ref->path, last,
                         e.txn);
    }
}

enum hf_status hf_catalog_cluster_delete(struct hf_edit e, const char *trash_id, uint64_t wall_ms,
                                         bool *out_removed, uint64_t *out_trashed)
{
    struct cluster_end end = {.trash_id = trash_id, .wall_ms = wall_ms};

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (trash_id != NULL)
        keep_what_was_promised(e, &end);
    else
        jobs_of_set_outlive(e.ks, e.ref->path, e.ref->path, e.txn);
    payloads_drop(e.ks, e.ref->path, trash_id == NULL, e.txn);
    *out_removed = false;
    for (size_t i = 0; i < HF_COUNT_OF(hf_owned_parts); i++) {
        struct hf_key below = hf_key_of(e.ref->path, "%s", hf_owned_parts[i]);
        if (!hf_any_below(e.ks, below.text))
            continue;
        *out_removed = true;
        hf_txn_delete_prefix(e.txn, below.text);
    }
    *out_trashed = end.trashed;
    return hf_catalog_finish(e);
}

static const struct hf_field files_fields[] = {{HF_FIELD_REST, 0, sizeof(struct hf_bytes)}, {0}};

/* It is outside the entry, where an older version's undo would leave it as a stray key. */
static struct hf_key files_key(const char *id)
{
    return hf_key_of("/trash-files/", "%s", id);
}

bool hf_deletion_files_get(struct hf_keyspace ks, const char *id, struct hf_bytes *out)
{
    return hf_value_get(ks, files_key(id).text, files_fields, out);
}

void hf_deletion_files_put(struct hf_txn *txn, const char *id, struct hf_bytes files)
{
    hf_value_put(txn, files_key(id).text, files_fields, &files, hf_nobody);
}

void hf_deletion_files_delete(struct hf_keyspace ks, const char *id, struct hf_txn *txn)
{
    struct hf_entry entry;

    if (hf_key_get(ks, files_key(id).text, &entry))
        hf_txn_delete(txn, files_key(id).text);
}

enum hf_status hf_catalog_trash_restore(struct hf_edit e, const char *trash_id)
{
    struct hf_trash_info info;
    struct hf_payload_info graph;
    struct hf_entry entry;
    struct hf_key trash = hf_key_of("/trash/", "%s", trash_id);
    struct hf_key trash_graph = hf_key_of("/trash/", "%s/graph", trash_id);

    if (!hf_catalog_trash_get(e.ks, trash_id, &info))
        return hf_error_set(e.err, HF_NOT_FOUND, "there is no '%s' in the trash", trash_id);
    /* A whole set of a former owner: back to where it was set aside. */
    if (info.job[0] == '\0') {
        struct hf_key former = hf_key_of(info.cluster, "/former/%s", trash_id);
        hf_txn_move_prefix(e.txn, hf_key_of("/trash/", "%s/former", trash_id).text, former.text);
        hf_txn_delete(e.txn, hf_key_of(info.cluster, "/trashed/%s", trash_id).text);
        hf_txn_delete(e.txn, trash.text);
        return hf_catalog_finish(e);
    }
    struct hf_cluster_ref ref;
    snprintf(ref.path, sizeof ref.path, "%s", info.cluster);
    e.ref = &ref;
    struct hf_key below = hf_key_of(info.cluster, "/jobs/%s/", info.job);
    struct hf_key graph_key = hf_key_of(info.cluster, "/graphs/%s", info.job);
    if (hf_any_below(e.ks, below.text) || hf_key_get(e.ks, graph_key.text, &entry))
        return hf_error_set(e.err, HF_EXISTS,
                            "job %s of %s has newer data; delete or move that first", info.job,
                            info.cluster);
    hf_txn_move_prefix(e.txn, hf_key_of("/trash/", "%s/job/", trash_id).text, below.text);
    hf_counter_resume(e, hf_key_of("/trash/", "%s/job", trash_id).text, info.job);
    if (hf_key_get(e.ks, trash_graph.text, &entry) && hf_payload_decode(&entry, &graph)) {
        hf_txn_delete(e.txn, trash_graph.text);
        hf_value_put(e.txn, graph_key.text, hf_payload_fields, &graph, hf_nobody);
    }
    hf_txn_delete(e.txn, trash.text);
    return hf_catalog_finish(e);
}

void hf_catalog_trash_purge(struct hf_keyspace ks, const char *trash_id, struct hf_txn *txn)
{
    struct hf_trash_info info;
    struct hf_payload_info graph;
    struct hf_entry entry;
    struct hf_key trash = hf_key_of("/trash/", "%s", trash_id);
    struct hf_key trash_graph = hf_key_of("/trash/", "%s/graph", trash_id);

    if (hf_key_get(ks, trash_graph.text, &entry) && hf_payload_decode(&entry, &graph))
        hf_payload_drop(txn, graph.blob);
    struct hf_key former = hf_key_of("/trash/", "%s/former", trash_id);
    payloads_drop(ks, former.text, true, txn);
    bool is_known = hf_catalog_trash_get(ks, trash_id, &info);
    if (is_known && info.job[0] == '\0') {
        hf_txn_delete(txn, hf_key_of(info.cluster, "/trashed/%s", trash_id).text);
        jobs_of_set_outlive(ks, former.text, info.cluster, txn);
    } else if (is_known) {
        job_outlives(ks, hf_key_of("/trash/", "%s/job", trash_id).text, info.cluster, info.job,
                     txn);
    }
    hf_deletion_files_delete(ks, trash_id, txn);
    hf_txn_delete(txn, trash.text);
    hf_txn_delete_prefix(txn, hf_key_of("/trash/", "%s/", trash_id).text);
}
