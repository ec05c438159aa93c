/* Reads the HA state of a cluster from holdfastd into an export. The jobs of a manifest have the
 * fields of the daemon's responses, so most of the JSON is copied. */
#include "maintenance/migrate/daemon_cluster.h"

#include "backends/common/json_buf.h"
#include "base/quarantine_reason.h"
#include "maintenance/migrate/flink_version.h"
#include "maintenance/roots/checkpoint_object.h"

#include <stdio.h>
#include <string.h>

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "out of memory during the export");
}

enum hf_status hf_daemon_checkpoints(const struct hf_daemon_cluster *daemon, const char *job,
                                     json_t **out, struct hf_error *err)
{
    char path[128];

    snprintf(path, sizeof path, "/jobs/%s/checkpoints", job);
    return daemon->get(daemon->arg, path, out, err);
}

/* Puts a job graph or an application into the archive; *out_file is its index
 * there. */
static enum hf_status export_payload(const struct hf_daemon_cluster *daemon, const char *kind,
                                     const json_t *info, struct hf_export *x, json_int_t *out_file,
                                     struct hf_error *err)
{
    char path[128];
    struct hf_buf bytes;

    snprintf(path, sizeof path, "/%s/%s", kind, hf_json_text(info, "id"));
    hf_buf_init(&bytes, HF_ARCHIVE_FILE_BYTES_MAX);
    enum hf_status status =
        daemon->get_bytes(daemon->arg, path, hf_json_text(info, "digest"), &bytes, err);
    if (status == HF_OK)
        status = hf_export_bytes(x, path, hf_buf_bytes(&bytes), out_file, err);
    hf_buf_release(&bytes);
    return status;
}

/* Adds the counter and the checkpoints of a job. Quarantined ones are left out:
 * the daemon would not offer them for recovery either. "copy" and "metadata"
 * are filled in by hf_export_end, or stay null. */
static enum hf_status export_checkpoints(const struct hf_daemon_cluster *daemon, const char *id,
                                         json_t *job, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;

    enum hf_status status = hf_daemon_checkpoints(daemon, id, &answer, err);
    if (status != HF_OK)
        return status;
    if (json_is_true(json_object_get(answer, "awaits_adoption")))
        return hf_error_set(err, HF_UNAVAILABLE, "job %s was not exported: " HF_AWAITS_ADOPTION,
                            id);
    json_object_set(job, "counter", json_object_get(answer, "next_id"));
    json_array_foreach(json_object_get(answer, "checkpoints"), i, entry)
    {
        if (!json_is_null(json_object_get(entry, "quarantined")))
            continue;
        /* In the properties, the import of a released version would pass it on to the target. */
        if (hf_checkpoint_object(entry)[0] != '\0' &&
            json_object_set_new(entry, "object", json_string(hf_checkpoint_object(entry))) != 0)
            status = no_memory(err);
        json_object_del(json_object_get(entry, "properties"), "object");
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
static enum hf_status export_job(const struct hf_daemon_cluster *daemon, const json_t *listed,
                                 const json_t *graphs, struct hf_export *x, struct hf_error *err)
{
    const char *id = hf_json_text(listed, "id");
    const json_t *graph = hf_json_find_id(graphs, listed);
    json_auto_t *job = json_pack("{s:s, s:n, s:n, s:i, s:[]}", "id", id, "name", "plan", "counter",
                                 1, "checkpoints");
    json_int_t file;
    enum hf_status status = export_checkpoints(daemon, id, job, err);

    if (hf_quarantine_is_obstacle(hf_json_text(graph, "quarantined"), false))
        graph = NULL;
    if (status == HF_OK && graph != NULL) {
        status = export_payload(daemon, "graphs", graph, x, &file, err);
        if (status == HF_OK)
            json_object_set_new(job, "plan", json_integer(file));
    }
    bool is_empty = graph == NULL && json_array_size(json_object_get(job, "checkpoints")) == 0;
    if (status == HF_OK && !is_empty && json_array_append(x->jobs, job) != 0)
        status = no_memory(err);
    return status;
}

/* All jobs, with the list of graphs read once. */
static enum hf_status export_jobs(const struct hf_daemon_cluster *daemon, struct hf_export *x,
                                  struct hf_error *err)
{
    json_auto_t *jobs = NULL;
    json_auto_t *graphs = NULL;
    const json_t *job;
    size_t i;
    enum hf_status status = daemon->list(daemon->arg, "jobs", &jobs, err);

    if (status == HF_OK)
        status = daemon->list(daemon->arg, "graphs", &graphs, err);
    json_array_foreach(json_object_get(jobs, "jobs"), i, job)
    {
        if (status == HF_OK)
            status = export_job(daemon, job, json_object_get(graphs, "graphs"), x, err);
    }
    return status;
}

static enum hf_status export_applications(const struct hf_daemon_cluster *daemon,
                                          struct hf_export *x, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const json_t *info;
    size_t i;
    enum hf_status status = daemon->list(daemon->arg, "applications", &answer, err);

    json_array_foreach(json_object_get(answer, "applications"), i, info)
    {
        json_int_t file;
        const bool is_quarantined = !json_is_null(json_object_get(info, "quarantined"));
        if (is_quarantined && !hf_export_has_ended(x->lists, info, true))
            hf_error_set(&x->omitted, HF_CORRUPT, "application %s is quarantined: %.400s",
                         hf_json_text(info, "id"), hf_json_text(info, "quarantined"));
        if (status != HF_OK || is_quarantined)
            continue;
        status = export_payload(daemon, "applications", info, x, &file, err);
        if (status == HF_OK)
            json_array_append_new(
                x->applications,
                json_pack("{s:s, s:I}", "id", hf_json_text(info, "id"), "plan", file));
    }
    return status;
}

/* kind: "results" or "application-results". Without them an ended job would run
 * again at the new place. */
static enum hf_status export_results(const struct hf_daemon_cluster *daemon, const char *kind,
                                     struct hf_export *x, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const json_t *result;
    size_t i;

    enum hf_status status = daemon->list(daemon->arg, kind, &answer, err);
    json_array_foreach(json_object_get(answer, kind), i, result)
    {
        const bool is_quarantined = hf_json_text(result, "quarantined")[0] != '\0';
        json_array_append_new(
            x->results, json_pack("{s:O, s:b, s:b, s:O, s:o*}", "id", json_object_get(result, "id"),
                                  "application", strcmp(kind, "application-results") == 0, "clean",
                                  strcmp(hf_json_text(result, "state"), "clean") == 0, "result",
                                  json_object_get(result, "result"), "quarantined",
                                  is_quarantined ? json_true() : NULL));
    }
    return status;
}

/* "flink" in the manifest decides how graphs are stored at the target: as job
 * graphs (1) or execution plans (2). */
enum hf_status hf_export_daemon(const struct hf_daemon_cluster *daemon, struct hf_export *x,
                                json_t **out_head, struct hf_error *err)
{
    json_auto_t *cluster = NULL;

    if (daemon->get(daemon->arg, "", &cluster, err) != HF_OK ||
        export_jobs(daemon, x, err) != HF_OK ||
        export_results(daemon, "results", x, err) != HF_OK ||
        export_results(daemon, "application-results", x, err) != HF_OK ||
        export_applications(daemon, x, err) != HF_OK)
        return err->status;
    if (hf_json_int(cluster, "quarantines") > 0 &&
        json_array_append_new(
            x->not_checked,
            json_string("the jobs of earlier deployments and owners are not exported; `holdfast "
                        "clusters show` lists their quarantines")) != 0)
        return no_memory(err);
    const char *version = hf_json_text(cluster, "flink_version");
    *out_head = json_pack("{s:s, s:s, s:O, s:O, s:s, s:s, s:s}", "backend", "holdfast", "store",
                          daemon->endpoint, "namespace", json_object_get(cluster, "namespace"),
                          "cluster_id", json_object_get(cluster, "cluster"), "flink",
                          hf_flink_version_major(version), "flink_version", version, "storage",
                          hf_json_text(cluster, "storage_dir"));
    return *out_head != NULL ? HF_OK : no_memory(err);
}
