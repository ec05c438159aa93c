#include "daemon/mirror/mirrorer_parts.h"

#include "base/config_mirror.h"
#include "base/memory.h"
#include "base/text.h"
#include "gc/formats/ha_files.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/file_source.h"
#include "store/observed.h"

#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------------------- the settings */

static enum hf_status clusters_read(const char *list, char **out, struct hf_error *err)
{
    char *to = *out = hf_calloc(strlen(list) + 1, 3); /* "*" grows to a pattern */

    if (to == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t size; *(list += strspn(list, ",; ")) != '\0'; list += size) {
        size = strcspn(list, ",; ");
        if (size == 1 ? list[0] != '*' : memchr(list, '/', size) == NULL)
            return hf_error_set(err, HF_INVALID,
                                "mirror.clusters: '%.*s' is not namespace/cluster, such as "
                                "default/orders or prod/*",
                                size < 100 ? (int)size : 100, list);
        if (to != *out)
            *to++ = ',';
        memcpy(to, size == 1 ? "*/*" : list, size == 1 ? 3 : size);
        to += strlen(to);
    }
    return to != *out ? HF_OK : hf_error_set(err, HF_INVALID, "mirror.clusters has no entry");
}

enum hf_status hf_mirror_settings_read(const struct hf_config *config,
                                       struct hf_mirror_settings *out, struct hf_error *err)
{
    enum hf_status status = clusters_read(config->mirror_clusters, &out->clusters, err);

    if (status == HF_OK)
        status = hf_config_mirror_target(config, &out->target, err);
    out->options = (struct hf_mirror_options){
        .to = config->mirror_target,
        .source_config = config,
        .target_config = out->target != NULL ? out->target : config,
        .retention = {config->mirror_keep, config->mirror_keep_every, config->mirror_keep_for}};
    if (status != HF_OK)
        return status;
    struct hf_mirror *trial = NULL;
    status = hf_mirror_open(&out->options, &trial, err);
    hf_mirror_close(trial);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "the mirror.* settings");
}

void hf_mirror_settings_release(struct hf_mirror_settings *settings)
{
    hf_free(settings->target);
    hf_free(settings->clusters);
}

enum hf_status hf_mirrorer_check(const struct hf_config *config, struct hf_error *err)
{
    struct hf_mirror_settings settings = {0};
    enum hf_status status =
        config->mirror_target[0] != '\0' ? hf_mirror_settings_read(config, &settings, err) : HF_OK;

    hf_mirror_settings_release(&settings);
    return status;
}

/* ---------------------------------------------------------------------------- on the loop */

/* A job's directory is known after its first attempt. */
static bool owns_directory(const struct hf_mirrorer *m, const struct hf_mirrored_job *job)
{
    for (size_t i = 0; i < m->count; i++) {
        if (&m->jobs[i] != job && m->jobs[i].directory == job->directory)
            return false;
    }
    return job->directory != 0;
}

bool hf_mirror_task_fill(struct hf_mirror_task *task, const struct hf_mirrored_job *job)
{
    const struct hf_mirrorer *m = task->mirrorer;
    const struct hf_keyspace ks = m->service->ops->confirmed(m->service, NULL);
    const struct hf_running_job *running = &task->source.job;
    struct hf_observed_cluster observed;
    struct hf_cluster_info info;
    struct hf_cluster_ref ref;

    snprintf(task->cluster, sizeof task->cluster, "%s", job->listed.cluster);
    snprintf(ref.path, sizeof ref.path, "%s", job->listed.cluster);
    memcpy(task->id, job->listed.id, sizeof task->id);
    if (!hf_stored_job_read(ks, m->config, task->cluster, task->id, &task->source))
        return false;
    if (running->count == 0) {
        hf_job_recovery_release(&task->source.job.recovery);
        return false;
    }
    hf_job_name_get(m->service, ks, task->cluster, task->id, task->name);
    snprintf(task->flink_version, sizeof task->flink_version, "%s",
             hf_cluster_get(ks, &ref, &info)                ? info.flink_version
             : hf_observed_cluster_get(ks, &ref, &observed) ? observed.flink_version
                                                            : "");
    if (!hf_cluster_owner_get(ks, &ref, &task->owner))
        task->owner.name[0] = '\0';
    task->state = job->state;
    task->directory = job->directory;
    task->may_list = task->source.kind != HF_SOURCE_PLUGIN && owns_directory(m, job);
    task->is_canceled = false;
    task->held = task->source.kind == HF_SOURCE_PLUGIN ? running->recovery.checkpoint_id : 0;
    return true;
}

/* ---------------------------------------------------------------------------- on the worker */

static const struct hf_retained *newest_of(const struct hf_mirror_task *task)
{
    return &task->source.job.retained[task->source.job.count - 1];
}

static enum hf_status acquire(void *arg, struct hf_mirror_checkpoint *out, struct hf_error *err)
{
    struct hf_mirror_task *task = arg;

    (void)err;
    task->held = task->source.kind == HF_SOURCE_PLUGIN ? newest_of(task)->id : 0;
    *out = task->checkpoint;
    return HF_OK;
}

static void release(void *arg)
{
    ((struct hf_mirror_task *)arg)->held = 0;
}

static bool go_on(void *arg, uint64_t bytes, uint64_t total)
{
    (void)bytes;
    (void)total;
    return !((const struct hf_mirror_task *)arg)->is_canceled;
}

/* Stock Flink stores the checkpoint's directory in its completedCheckpoint file. */
static enum hf_status checkpoint_find(struct hf_mirror_task *task, struct hf_error *err)
{
    const struct hf_retained *newest = newest_of(task);
    struct hf_completed_file completed = {.completed_ms = newest->completed_ms};
    struct hf_file_source file;

    if (newest->is_handle) {
        enum hf_status status =
            hf_file_source_open(&file, hf_mirror_source(task->mirror), newest->uri, 0, err);
        if (status == HF_OK) {
            status = hf_completed_file_read(&file.source, &completed, err);
            hf_file_source_close(&file);
        }
        if (status != HF_OK)
            return hf_error_wrap(err, status == HF_NOT_FOUND ? HF_GONE : status,
                                 "cannot read %.300s", newest->uri);
    }
    const char *uri = newest->is_handle ? completed.directory : newest->uri;
    if (strchr(uri, '/') == NULL)
        return hf_error_set(err, HF_INVALID,
                            "the job keeps its checkpoints in the JobManager; set "
                            "execution.checkpointing.dir");
    task->checkpoint.completed_ms = completed.completed_ms;
    return hf_gc_path(task->checkpoint.uri, err, "%.*s", (int)hf_path_size(uri, 0), uri);
}

/* Until its first checkpoint, a restored job retains a savepoint or another job's checkpoint. */
static enum hf_status directory_find(const struct hf_mirror_task *task,
                                     char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    memcpy(out, task->checkpoint.uri, HF_GC_FILES_PATH_MAX);
    char *name = strrchr(out, '/');
    if (name != NULL && strncmp(name, "/chk-", strlen("/chk-")) == 0) {
        *name = '\0';
        const char *parent = hf_location_name(out);
        if (!hf_job_id_is_valid(parent) || strcmp(parent, task->id) == 0)
            return HF_OK;
    }
    return hf_error_set(err, HF_NOT_FOUND, "the job has not completed a checkpoint of its own");
}

/* The plugin names an owner as "FlinkDeployment prod/orders". NULL: it is another kind. */
static json_t *resource_of(const char *owner)
{
    static const char kind[] = "FlinkDeployment ";
    const char *slash = strchr(owner, '/');

    if (strncmp(owner, kind, strlen(kind)) != 0 || slash == NULL)
        return NULL;
    const char *ns = owner + strlen(kind);
    return json_pack("{s:s, s:s%, s:s}", "kind", "FlinkDeployment", "namespace", ns,
                     (size_t)(slash - ns), "name", slash + 1);
}

static enum hf_status copy(struct hf_mirror_task *task, struct hf_error *err)
{
    struct hf_mirror_options options = task->mirrorer->settings.options;
    const struct hf_cluster_label cluster = hf_cluster_label(task->cluster);
    char directory[HF_GC_FILES_PATH_MAX];

    options.go_on = go_on;
    options.arg = task;
    enum hf_status status =
        task->mirror == NULL ? hf_mirror_open(&options, &task->mirror, err) : HF_OK;
    if (status == HF_OK)
        status = checkpoint_find(task, err);
    if (status == HF_OK)
        status = directory_find(task, directory, err);
    if (status != HF_OK)
        return status;
    const uint64_t hash = hf_text_hash(HF_TEXT_HASH, directory, strlen(directory));
    if (task->directory != hash)
        task->state = (struct hf_mirror_state){0};
    task->directory = hash;
    json_auto_t *resource = resource_of(task->owner.name);
    /* Without create-subdir, the jobs of a cluster share a directory. */
    const bool may_share = strcmp(hf_location_name(directory), task->id) != 0;
    char owner[sizeof cluster.text + sizeof task->id];
    snprintf(owner, sizeof owner, "%s%s%s", cluster.text, may_share ? " " : "",
             may_share ? task->id : "");
    struct hf_mirror_job job = {.directory = directory,
                                .owner = owner,
                                .id = task->id,
                                .name = task->name,
                                .cluster = cluster.text,
                                .flink_version = task->flink_version,
                                .resource = resource,
                                .acquire = acquire,
                                .release = release,
                                .arg = task};
    status = hf_mirror_run(task->mirror, &job, &task->state, err);
    /* The job has already replaced the reported checkpoint, and only a listing finds the next. */
    if (status == HF_GONE && task->may_list) {
        const uint64_t bytes = task->state.work.bytes_copied;
        job.acquire = NULL;
        status = hf_mirror_run(task->mirror, &job, &task->state, err);
        task->state.work.bytes_copied += bytes;
        if (status == HF_OK && task->state.work.doubt.status == HF_UNAVAILABLE)
            status = hf_error_set(err, HF_CORRUPT, "%s", task->state.work.doubt.text);
    }
    /* The HA metadata has a checkpoint, so an empty directory is a fault or a race. */
    return status == HF_NOT_FOUND ? HF_GONE : status;
}

void hf_mirror_task_run(struct hf_job *work)
{
    struct hf_mirror_task *task = HF_CONTAINER_OF(work, struct hf_mirror_task, work);

    task->state.work = (struct hf_mirror_work){0};
    task->outcome = (struct hf_error){0};
    task->outcome.status = copy(task, &task->outcome);
    task->held = 0;
    hf_job_recovery_release(&task->source.job.recovery);
}
