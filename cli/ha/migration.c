/* HA state of a cluster in Holdfast: reading it for `export`, comparing and
 * writing it for `import`. The JSON of an archive's jobs (maintenance/migrate/export.h) has
 * the fields of the daemon's answers, so most of it is copied.
 *
 * Export: the cluster rests -> jobs with checkpoints and graphs -> applications
 * -> results.
 *
 * Import:
 *   1. lead the cluster (cli/common/synthetic_client.h), so that no JobManager can start
 *   2. compare again: a JobManager may have led since the first look
 *   3. results, then counters and checkpoints, then applications, then graphs
 *   4. read all of it back
 *   5. end the session; the next JobManager finds all of it, also one that was
 *      started meanwhile and waits to lead
 *
 * The order of step 3 makes an interruption harmless. A JobManager recovers the
 * jobs that have a graph: without it, checkpoints wait. A result that is there
 * before its graph keeps an ended job from running again. */
#include "cli/ha/migration.h"

#include "cli/common/client.h"
#include "cli/common/output.h"
#include "cli/common/synthetic_client.h"
#include "cli/ha/ha_migration.h"

#include <string.h>
#include <time.h>

/* The leader's name while an import runs, as `holdfast leaders` shows it. A
 * later import takes a leader of this name for an earlier one that was killed. */
static const char holder[] = "holdfast import";

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "no memory for a migration");
}

static enum hf_status rests_now(struct hf_cli *cli, const char *path, json_t **out_cluster,
                                struct hf_error *err)
{
    json_auto_t *cluster = NULL;
    enum hf_status status = hf_cli_get(cli, path, &cluster, err);

    if (status != HF_OK)
        return status;
    const char *leader = hf_cli_text(cluster, "holder", "");
    if (leader[0] != '\0' && strcmp(leader, holder) != 0)
        status = hf_error_set(err, HF_CONFLICT, "the cluster runs: %s leads it", leader);
    else if (hf_json_int(cluster, "waiting") > 0)
        status = hf_error_set(err, HF_CONFLICT, "the cluster runs: a JobManager waits to lead it");
    if (status == HF_OK && out_cluster != NULL)
        *out_cluster = json_incref(cluster);
    return status;
}

/* With --wait looks until the cluster rests: the session of a killed JobManager
 * ends by itself, after its time-to-live. */
enum hf_status hf_ha_daemon_rests(struct hf_cli *cli, const char *path, json_t **out_cluster,
                                  struct hf_error *err)
{
    uint64_t end = hf_clock_now_ms() + HF_HA_WAIT_MAX_MS;
    enum hf_status status = rests_now(cli, path, out_cluster, err);

    while (status == HF_CONFLICT && cli->opt.wait && hf_clock_now_ms() < end) {
        nanosleep(&(struct timespec){0, HF_HA_WAIT_STEP_MS * 1000000L}, NULL);
        status = rests_now(cli, path, out_cluster, err);
    }
    return status;
}

/* The entry of a list that has the same "id" as this one; NULL: there is none. */
static const json_t *find_same(const json_t *list, const json_t *entry)
{
    const json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        if (json_equal(json_object_get(item, "id"), json_object_get(entry, "id")))
            return item;
    }
    return NULL;
}

/* ------------------------------------------------------------------------------ export */

/* Puts a job graph or an application into the archive; *out_file is its index
 * there. */
static enum hf_status export_payload(struct hf_cli *cli, const char *path, const char *kind,
                                     const json_t *info, struct hf_export *x, json_int_t *out_file,
                                     struct hf_error *err)
{
    char full[HF_CLI_PATH_MAX + 256];
    struct hf_buf bytes;

    snprintf(full, sizeof full, "%s/%s/%s", path, kind, hf_cli_text(info, "id", ""));
    hf_buf_init(&bytes, HF_ARCHIVE_FILE_BYTES_MAX);
    enum hf_status status =
        hf_cli_get_bytes(cli, full, hf_cli_text(info, "digest", ""), &bytes, err);
    if (status == HF_OK)
        status = hf_export_bytes(x, full, hf_buf_bytes(&bytes), out_file, err);
    hf_buf_release(&bytes);
    return status;
}

/* Adds the counter and the checkpoints of a job. Quarantined ones are left out:
 * the daemon would not offer them for recovery either. "copy" and "metadata"
 * are filled in by hf_export_end, or stay null. */
static enum hf_status export_checkpoints(struct hf_cli *cli, const char *path, const char *id,
                                         json_t *job, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;

    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/jobs/%s/checkpoints", path, id);
    if (status != HF_OK)
        return status;
    json_object_set(job, "counter", json_object_get(answer, "next_id"));
    json_array_foreach(json_object_get(answer, "checkpoints"), i, entry)
    {
        if (!json_is_null(json_object_get(entry, "quarantined")))
            continue;
        json_object_del(entry, "quarantined");
        json_object_set_new(entry, "copy", json_null());
        json_object_set_new(entry, "metadata", json_null());
        if (json_array_append(json_object_get(job, "checkpoints"), entry) != 0)
            status = no_memory(err);
    }
    return status;
}

/* A job with neither graph nor checkpoints (only a counter, say) has nothing to
 * recover and is left out. */
static enum hf_status export_job(struct hf_cli *cli, const char *path, const json_t *listed,
                                 const json_t *graphs, struct hf_export *x, struct hf_error *err)
{
    const char *id = hf_cli_text(listed, "id", "");
    const json_t *graph = find_same(graphs, listed);
    json_auto_t *job = json_pack("{s:s, s:n, s:n, s:i, s:[]}", "id", id, "name", "plan", "counter",
                                 1, "checkpoints");
    json_int_t file;
    enum hf_status status = export_checkpoints(cli, path, id, job, err);

    if (!json_is_null(json_object_get(graph, "quarantined")))
        graph = NULL;
    if (status == HF_OK && graph != NULL) {
        status = export_payload(cli, path, "graphs", graph, x, &file, err);
        if (status == HF_OK)
            json_object_set_new(job, "plan", json_integer(file));
    }
    bool is_empty = graph == NULL && json_array_size(json_object_get(job, "checkpoints")) == 0;
    if (status == HF_OK && !is_empty && json_array_append(x->jobs, job) != 0)
        status = no_memory(err);
    return status;
}

/* All jobs, with the list of graphs read once. */
static enum hf_status export_jobs(struct hf_cli *cli, const char *path, struct hf_export *x,
                                  struct hf_error *err)
{
    json_auto_t *jobs = NULL;
    json_auto_t *graphs = NULL;
    const json_t *job;
    size_t i;
    enum hf_status status = hf_cli_get_at(cli, &jobs, err, "%s/jobs", path);

    if (status == HF_OK)
        status = hf_cli_get_at(cli, &graphs, err, "%s/graphs", path);
    json_array_foreach(json_object_get(jobs, "jobs"), i, job)
    {
        if (status == HF_OK)
            status = export_job(cli, path, job, json_object_get(graphs, "graphs"), x, err);
    }
    return status;
}

static enum hf_status export_applications(struct hf_cli *cli, const char *path, struct hf_export *x,
                                          struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const json_t *info;
    size_t i;
    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/applications", path);

    json_array_foreach(json_object_get(answer, "applications"), i, info)
    {
        json_int_t file;
        if (status != HF_OK || !json_is_null(json_object_get(info, "quarantined")))
            continue;
        status = export_payload(cli, path, "applications", info, x, &file, err);
        if (status == HF_OK)
            json_array_append_new(
                x->applications,
                json_pack("{s:s, s:I}", "id", hf_cli_text(info, "id", ""), "plan", file));
    }
    return status;
}

/* kind: "results" or "application-results". Without them an ended job would run
 * again at the new place. */
static enum hf_status export_results(struct hf_cli *cli, const char *path, const char *kind,
                                     struct hf_export *x, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const json_t *result;
    size_t i;

    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/%s", path, kind);
    json_array_foreach(json_object_get(answer, kind), i, result)
    {
        json_array_append_new(
            x->results, json_pack("{s:O, s:b, s:b, s:O}", "id", json_object_get(result, "id"),
                                  "application", strcmp(kind, "application-results") == 0, "clean",
                                  strcmp(hf_cli_text(result, "state", ""), "clean") == 0, "result",
                                  json_object_get(result, "result")));
    }
    return status;
}

/* "flink" in the manifest decides how graphs are stored at the target: as job
 * graphs (1) or execution plans (2). */
enum hf_status hf_export_daemon(struct hf_cli *cli, const char *path, struct hf_export *x,
                                json_t **out_head, struct hf_error *err)
{
    json_auto_t *cluster = NULL;

    if (hf_ha_daemon_rests(cli, path, &cluster, err) != HF_OK ||
        export_jobs(cli, path, x, err) != HF_OK ||
        export_applications(cli, path, x, err) != HF_OK ||
        export_results(cli, path, "results", x, err) != HF_OK ||
        export_results(cli, path, "application-results", x, err) != HF_OK)
        return err->status;
    const char *version = hf_cli_text(cluster, "flink_version", "");
    *out_head = json_pack("{s:s, s:s, s:O, s:O, s:s, s:s}", "backend", "holdfast", "store",
                          cli->endpoints[0], "namespace", json_object_get(cluster, "namespace"),
                          "cluster_id", json_object_get(cluster, "cluster"), "flink",
                          strncmp(version, "1.", 2) == 0 ? "1" : "2", "storage",
                          hf_cli_text(cluster, "storage_dir", ""));
    return *out_head != NULL ? HF_OK : no_memory(err);
}

/* ------------------------------------------------------------------------------ looking */

static enum hf_status other_state(const char *what, const char *id, struct hf_error *err)
{
    return hf_error_set(err, HF_CONFLICT, "the cluster holds other state: %s of %s", what, id);
}

/* Compares graphs or applications that are there with those to come, by their
 * digests. Another one: HF_CONFLICT. *missing becomes true when one is not
 * there yet. */
static enum hf_status check_payloads(struct hf_cli *cli, const char *path, const char *kind,
                                     const json_t *wanted, const struct hf_import *m, bool *missing,
                                     struct hf_error *err)
{
    char digest[128];
    json_auto_t *answer = NULL;
    const json_t *item;
    size_t i;

    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/%s", path, kind);
    const json_t *there = json_object_get(answer, kind);
    json_array_foreach(there, i, item)
    {
        const json_t *plan = json_object_get(find_same(wanted, item), "plan");
        const json_t *file =
            json_array_get(json_object_get(m->plan, "files"), (size_t)json_integer_value(plan));
        snprintf(digest, sizeof digest, "sha256=%s", hf_cli_text(file, "sha256", ""));
        if (status == HF_OK &&
            (!json_is_integer(plan) || strcmp(digest, hf_cli_text(item, "digest", "")) != 0))
            status = other_state(kind, hf_cli_text(item, "id", ""), err);
    }
    json_array_foreach(wanted, i, item)
    {
        if (json_is_integer(json_object_get(item, "plan")) && find_same(there, item) == NULL)
            *missing = true;
    }
    return status;
}

/* The part of a checkpoint that is sent in a commit, and compared. The
 * caller's. */
static json_t *commit_of(const json_t *checkpoint)
{
    static const char *const keys[] = {"id",   "pointer",    "started_ms", "completed_ms",
                                       "size", "properties", "inline"};
    json_t *commit = json_object();

    for (size_t i = 0; i < HF_COUNT_OF(keys); i++)
        json_object_set(commit, keys[i], json_object_get(checkpoint, keys[i]));
    return commit;
}

/* A quarantined checkpoint is not the same: it would not be recovered. */
static bool same_checkpoint(const json_t *wanted, const json_t *there)
{
    json_auto_t *a = commit_of(wanted);
    json_auto_t *b = commit_of(there);

    return json_equal(a, b) && json_is_null(json_object_get(there, "quarantined"));
}

/* Compares checkpoints and counter of one job. A counter above ours means that
 * the job has gone on there: its ids are taken. One below means that the import
 * is not complete. */
static enum hf_status check_job(struct hf_cli *cli, const char *path, const char *id,
                                const json_t *wanted, bool *missing, struct hf_error *err)
{
    const json_t *ours = json_object_get(wanted, "checkpoints");
    json_auto_t *answer = NULL;
    const json_t *checkpoint;
    size_t i;

    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/jobs/%s/checkpoints", path, id);
    const json_t *there = json_object_get(answer, "checkpoints");
    json_array_foreach(there, i, checkpoint)
    {
        const json_t *own = find_same(ours, checkpoint);
        if (status == HF_OK && (own == NULL || !same_checkpoint(own, checkpoint)))
            status = other_state("checkpoints", id, err);
    }
    if (status == HF_OK && hf_json_int(answer, "next_id") > hf_json_int(wanted, "counter"))
        status = other_state("checkpoint ids", id, err);
    if (json_array_size(there) != json_array_size(ours) ||
        hf_json_int(answer, "next_id") != hf_json_int(wanted, "counter"))
        *missing = true;
    return status;
}

/* A job that is not in the archive, neither running nor ended, is other state. */
static enum hf_status check_jobs(struct hf_cli *cli, const char *path, const struct hf_import *m,
                                 bool *missing, struct hf_error *err)
{
    const json_t *wanted = json_object_get(m->plan, "jobs");
    json_auto_t *answer = NULL;
    const json_t *job;
    size_t i;
    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/jobs", path);

    json_array_foreach(json_object_get(answer, "jobs"), i, job)
    {
        if (status == HF_OK && find_same(wanted, job) == NULL &&
            find_same(json_object_get(m->plan, "results"), job) == NULL)
            status = other_state("a job", hf_cli_text(job, "id", ""), err);
    }
    json_array_foreach(wanted, i, job)
    {
        if (status == HF_OK)
            status = check_job(cli, path, hf_cli_text(job, "id", ""), job, missing, err);
    }
    return status;
}

/* Compares everything but results: writing one again with other content is
 * refused by the daemon. *out_missing: something is not there yet. */
static enum hf_status state_compare(struct hf_cli *cli, const char *path, const struct hf_import *m,
                                    bool *out_missing, struct hf_error *err)
{
    *out_missing = false;
    enum hf_status status =
        check_payloads(cli, path, "graphs", json_object_get(m->plan, "jobs"), m, out_missing, err);
    if (status == HF_OK)
        status = check_payloads(cli, path, "applications", json_object_get(m->plan, "applications"),
                                m, out_missing, err);
    return status == HF_OK ? check_jobs(cli, path, m, out_missing, err) : status;
}

/* Checkpoints, and plans of jobs and applications. */
static uint64_t count_objects(const struct hf_import *m)
{
    static const char *const lists[] = {"jobs", "applications"};
    const json_t *item;
    uint64_t count = 0;
    size_t i;

    for (size_t list = 0; list < HF_COUNT_OF(lists); list++) {
        json_array_foreach(json_object_get(m->plan, lists[list]), i, item)
        {
            count += json_is_integer(json_object_get(item, "plan")) +
                     json_array_size(json_object_get(item, "checkpoints"));
        }
    }
    return count;
}

/* A cluster that does not exist yet is fine. */
enum hf_status hf_import_daemon_check(struct hf_cli *cli, const char *path, struct hf_import *m,
                                      struct hf_error *err)
{
    enum hf_status status = hf_ha_daemon_rests(cli, path, NULL, err);
    bool is_new = status == HF_NOT_FOUND;
    bool missing = is_new;

    if (status == HF_OK)
        status = state_compare(cli, path, m, &missing, err);
    if (status != HF_OK && !is_new)
        return status;
    *(missing ? &m->created : &m->there) += count_objects(m);
    return HF_OK;
}

/* ------------------------------------------------------------------------------ import */

/* Writes a graph or an application; without effect for an item that has none. A
 * second time the daemon answers the same bytes with success. */
static enum hf_status put_payload(struct hf_probe *probe, struct hf_import *m, const char *kind,
                                  const json_t *item, struct hf_error *err)
{
    const json_t *plan = json_object_get(item, "plan");
    const json_t *file =
        json_array_get(json_object_get(m->plan, "files"), (size_t)json_integer_value(plan));
    char path[128];
    struct hf_buf bytes;

    if (!json_is_integer(plan))
        return HF_OK;
    snprintf(path, sizeof path, "/%s/%s", kind, hf_cli_text(item, "id", ""));
    hf_buf_init(&bytes, HF_ARCHIVE_FILE_BYTES_MAX);
    enum hf_status status = hf_import_bytes(m, file, &bytes, err);
    if (status == HF_OK)
        status = hf_probe_put(probe, path, hf_buf_bytes(&bytes), err);
    hf_buf_release(&bytes);
    m->created += status == HF_OK;
    return status;
}

/* The counter first: no checkpoint may be committed under an id that the job
 * may still hand out. */
static enum hf_status put_checkpoints(struct hf_probe *probe, struct hf_import *m,
                                      const json_t *job, struct hf_error *err)
{
    const char *id = hf_cli_text(job, "id", "");
    json_int_t counter = hf_json_int(job, "counter");
    const json_t *checkpoint;
    char path[128];
    size_t i;
    enum hf_status status = HF_OK;

    snprintf(path, sizeof path, "/jobs/%s/counter/raise", id);
    if (counter > 0)
        status = hf_probe_send(probe, "POST", path, json_pack("{s:I}", "to", counter), err);
    snprintf(path, sizeof path, "/jobs/%s/checkpoints", id);
    json_array_foreach(json_object_get(job, "checkpoints"), i, checkpoint)
    {
        if (status == HF_OK)
            status = hf_probe_send(probe, "POST", path, commit_of(checkpoint), err);
        m->created += status == HF_OK;
    }
    return status;
}

/* A result is written as dirty, then marked clean if it was. A dirty one tells
 * the next JobManager to finish the job's clean-up. */
static enum hf_status put_result(struct hf_probe *probe, const json_t *result, struct hf_error *err)
{
    const char *kind =
        json_is_true(json_object_get(result, "application")) ? "application-results" : "results";
    char path[128];

    snprintf(path, sizeof path, "/%s/%s", kind, hf_cli_text(result, "id", ""));
    enum hf_status status = hf_probe_send(
        probe, "PUT", path, json_pack("{s:O}", "result", json_object_get(result, "result")), err);
    if (status != HF_OK || !json_is_true(json_object_get(result, "clean")))
        return status;
    snprintf(path, sizeof path, "/%s/%s/clean", kind, hf_cli_text(result, "id", ""));
    return hf_probe_send(probe, "POST", path, json_pack("{s:b}", "keep", 1), err);
}

/* Graphs last, so that a JobManager that comes after an interruption finds no
 * job to start. See the top of this file. */
static enum hf_status put_all(struct hf_probe *probe, struct hf_import *m, struct hf_error *err)
{
    const json_t *item;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->plan, "results"), i, item)
    {
        if (status == HF_OK)
            status = put_result(probe, item, err);
    }
    json_array_foreach(json_object_get(m->plan, "jobs"), i, item)
    {
        if (status == HF_OK)
            status = put_checkpoints(probe, m, item, err);
    }
    json_array_foreach(json_object_get(m->plan, "applications"), i, item)
    {
        if (status == HF_OK)
            status = put_payload(probe, m, "applications", item, err);
    }
    json_array_foreach(json_object_get(m->plan, "jobs"), i, item)
    {
        if (status == HF_OK)
            status = put_payload(probe, m, "graphs", item, err);
    }
    return status;
}

enum hf_status hf_import_daemon(struct hf_cli *cli, const char *path, struct hf_import *m,
                                struct hf_error *err)
{
    struct hf_probe *probe;
    bool missing;
    enum hf_status status = hf_probe_open(&probe, cli, path, holder, err);

    if (status != HF_OK)
        return status;
    /* A JobManager may have led the cluster since it was last compared. From
     * here on none can. One that waits to is no hindrance: waiting for it to go
     * would be waiting for each other. */
    status = state_compare(cli, path, m, &missing, err);
    if (status == HF_OK)
        status = put_all(probe, m, err);
    if (status == HF_OK && !missing) { /* it was written once more, without effect */
        m->there += count_objects(m);
        m->created -= count_objects(m);
    }
    /* Read back before a JobManager leads, which would change it. */
    if (status == HF_OK)
        status = state_compare(cli, path, m, &missing, err);
    if (status == HF_OK && missing)
        status = hf_error_set(err, HF_CORRUPT, "not all of it is there");
    return hf_probe_leave(probe, status, err);
}

/* Counts the jobs of the cluster, running or ended, and its applications. */
static enum hf_status count_there(struct hf_cli *cli, const char *path, uint64_t *count,
                                  struct hf_error *err)
{
    static const char *const lists[] = {"jobs", "applications"};
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < HF_COUNT_OF(lists); i++) {
        json_auto_t *answer = NULL;
        status = hf_cli_get_at(cli, &answer, err, "%s/%s", path, lists[i]);
        *count += json_array_size(json_object_get(answer, lists[i]));
    }
    return status;
}

enum hf_status hf_import_daemon_look(struct hf_cli *cli, const char *path, struct hf_import *m,
                                     struct hf_error *err)
{
    enum hf_status status = hf_ha_daemon_rests(cli, path, NULL, err);
    bool missing;

    if (status == HF_NOT_FOUND)
        return HF_OK;
    if (status == HF_OK)
        status = state_compare(cli, path, m, &missing, err);
    return status == HF_OK ? count_there(cli, path, &m->created, err) : status;
}

/* Leads the cluster while it compares and removes, as the import does. A
 * JobManager that waits by then was started for the state that would go: the
 * undo gives way at once, whatever --wait says. */
enum hf_status hf_import_daemon_undo(struct hf_cli *cli, const char *path, struct hf_import *m,
                                     struct hf_error *err)
{
    struct hf_probe *probe;
    bool missing;
    enum hf_status status = hf_ha_daemon_rests(cli, path, NULL, err);

    if (status == HF_NOT_FOUND)
        return HF_OK; /* it is gone */
    if (status == HF_OK)
        status = hf_probe_open(&probe, cli, path, holder, err);
    if (status != HF_OK)
        return status;
    status = rests_now(cli, path, NULL, err);
    if (status == HF_OK)
        status = state_compare(cli, path, m, &missing, err);
    if (status != HF_OK)
        return hf_probe_leave(probe, status, err);
    m->created++;
    return hf_probe_close(probe, err);
}
