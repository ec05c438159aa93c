#include "daemon/mirror/mirror_task.h"

#include "base/config_mirror.h"
#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "daemon/gc/root_loader.h"
#include "daemon/tasks/cluster_rules.h"
#include "gc/formats/ha_files.h"
#include "maintenance/mirror/marks.h"
#include "maintenance/mirror/series.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/storage/mounts.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

/* By this much the storage's clock may be ahead. In a shared directory, a successor takes longer to write
 * a checkpoint. In the job's own, only a new job with the same ID can, which is rarer than a wrong clock. */
enum { SHARED_END_SLACK_MS = 2000, END_SLACK_MS = 60 * 1000 };

/* The state of a slot, which keeps its connections between copies. */
struct copier {
    struct hf_slot *slot;
    struct hf_config *target;
    struct hf_roots_loader roots;
    struct hf_mirror *mirror;
    struct hf_mirror_order order;
    struct hf_mirror_checkpoint checkpoint;
};

/* Of all slots. */
static struct hf_copy_rate rate;

static void namespace_of(const char *cluster, char out[HF_PATH_MAX])
{
    const char *encoded = cluster + strlen("/clusters/");

    snprintf(out, HF_PATH_MAX, "%.*s", (int)strcspn(encoded, "/"), encoded);
}

void hf_mirror_mark_name(const char *cluster, size_t index, char out[HF_MIRROR_PREFIX_SIZE])
{
    char ns[HF_PATH_MAX];

    namespace_of(cluster, ns);
    hf_mirror_prefix(ns, out);
    out[strcspn(out, "/")] = '\0';
    if (index == 0)
        snprintf(out, HF_MIRROR_PREFIX_SIZE, HF_MIRROR_TOP);
}

void hf_mirror_progress_wire(struct hf_wire *w, struct hf_mirror_progress *progress)
{
    HF_WIRE(w, progress->state);
    hf_wire_text(w, &progress->directory);
    HF_WIRE(w, progress->is_marked);
    HF_WIRE(w, progress->may_be_unmounted);
    hf_wire_error(w, &progress->outcome);
}

enum hf_status hf_mirror_options_read(const struct hf_config *config, struct hf_config **out_target,
                                      struct hf_mirror_options *out, struct hf_error *err)
{
    enum hf_status status = hf_config_mirror_target(config, out_target, err);

    *out = (struct hf_mirror_options){
        .to = config->mirror_target,
        .is_daemon = true,
        .source_config = config,
        .target_config = *out_target != NULL ? *out_target : config,
        .retention = {config->mirror_keep, config->mirror_keep_every, config->mirror_keep_for}};
    return status;
}

static enum hf_status acquire(void *arg, struct hf_mirror_checkpoint *out, struct hf_error *err)
{
    struct copier *c = arg;

    (void)err;
    c->slot->figures[0] = c->order.held_id;
    *out = c->checkpoint;
    return HF_OK;
}

static void release(void *arg)
{
    ((struct copier *)arg)->slot->figures[0] = 0;
}

static bool go_on(void *slot, uint64_t bytes, uint64_t total)
{
    (void)bytes;
    (void)total;
    return hf_slot_goes_on(slot);
}

/* Only the first call writes, so the other slots can read the rate without the lock. */
static void rate_set(uint64_t bandwidth)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

    pthread_mutex_lock(&lock);
    if (rate.bytes_per_s != bandwidth)
        rate.bytes_per_s = bandwidth;
    pthread_mutex_unlock(&lock);
}

static enum hf_status mirror_open(struct copier *c, struct hf_error *err)
{
    struct hf_mirror_options options;

    hf_free(c->target);
    enum hf_status status = hf_mirror_options_read(c->slot->config, &c->target, &options, err);
    rate_set(c->slot->config->mirror_bandwidth);
    c->roots = hf_root_loader_for_mirror(c->slot);
    options.roots = &c->roots;
    options.reused_at = hf_root_loader_reused_at;
    options.check_starts = hf_root_loader_check_yarn;
    options.registrations = hf_registrations_of(c->slot);
    options.rate = &rate;
    options.go_on = go_on;
    options.arg = c->slot;
    options.hides_names = c->slot->config->access_file[0] != '\0';
    return status == HF_OK ? hf_mirror_open(&options, &c->mirror, err) : status;
}

/* Stock Flink stores the checkpoint's directory in its completedCheckpoint file. */
static enum hf_status checkpoint_find(struct copier *c, struct hf_error *err)
{
    const struct hf_mirror_order *order = &c->order;
    struct hf_completed_file completed = {.completed_ms = order->completed_ms};
    struct hf_file_source file;

    if (order->is_handle) {
        enum hf_status status =
            hf_file_source_open(&file, hf_mirror_source(c->mirror), order->uri, 0, err);
        if (status == HF_OK) {
            status = hf_completed_file_read(&file.source, &completed, err);
            hf_file_source_close(&file);
        }
        if (status != HF_OK)
            return hf_error_wrap(err, status == HF_NOT_FOUND ? HF_GONE : status,
                                 "cannot read %.300s", order->uri);
    }
    const char *uri = order->is_handle ? completed.directory : order->uri;
    if (strchr(uri, '/') == NULL)
        return hf_error_set(err, HF_FOREIGN,
                            "the job keeps its checkpoints in the JobManager; set "
                            "execution.checkpointing.dir");
    c->checkpoint.completed_ms = completed.completed_ms;
    return hf_gc_path(c->checkpoint.uri, err, "%.*s", (int)hf_path_size(uri, 0), uri);
}

/* Until its first checkpoint, a restored job retains a savepoint or another job's checkpoint. */
static enum hf_status directory_find(const struct copier *c, struct hf_mirror_progress *progress,
                                     struct hf_error *err)
{
    const char *name = strrchr(c->checkpoint.uri, '/');
    hf_auto_free char *directory =
        hf_strndup(c->checkpoint.uri, name != NULL ? (size_t)(name - c->checkpoint.uri) : 0);

    if (directory == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    const char *parent = hf_location_name(directory);
    if (name == NULL || strncmp(name, "/chk-", strlen("/chk-")) != 0 ||
        (hf_job_id_is_valid(parent) && strcmp(parent, c->order.id) != 0))
        return hf_error_set(err, HF_NOT_FOUND, "the job has not completed a checkpoint of its own");
    if (strcmp(hf_text_or(progress->directory, ""), directory) != 0)
        progress->state = (struct hf_mirror_state){0};
    hf_free(progress->directory);
    progress->directory = directory;
    directory = NULL;
    return HF_OK;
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

static enum hf_status marks_require(const struct copier *c, struct hf_error *err)
{
    char name[HF_MIRROR_PREFIX_SIZE];
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < HF_MIRROR_MARKS; i++) {
        hf_mirror_mark_name(c->order.cluster, i, name);
        if (c->order.expects_mark[i])
            status = hf_mirror_require_mark(hf_mirror_uri(c->mirror), name, err);
    }
    return status;
}

static void marks_write(const struct copier *c, struct hf_mirror_progress *progress)
{
    char name[HF_MIRROR_PREFIX_SIZE];

    for (size_t i = 0; i < HF_MIRROR_MARKS; i++) {
        hf_mirror_mark_name(c->order.cluster, i, name);
        progress->is_marked[i] =
            !c->order.expects_mark[i] && hf_mirror_mark(hf_mirror_uri(c->mirror), name);
    }
}

/* A directory that is not named after its job is the configured one. */
static bool may_be_unmounted(const char *directory, bool is_configured)
{
    const char *local = hf_uri_local_path(directory);
    char path[HF_GC_FILES_PATH_MAX];

    return local != NULL &&
           hf_gc_path(path, NULL, "%s%s", local, is_configured ? "/shared" : "") == HF_OK &&
           hf_mount_of_directory(path) < HF_MOUNT_IN_USE;
}

static enum hf_status copy(struct copier *c, struct hf_mirror_progress *progress,
                           struct hf_error *err)
{
    const struct hf_mirror_order *order = &c->order;
    const struct hf_cluster_label cluster = hf_cluster_label(order->cluster);
    struct hf_mirror_state *state = &progress->state;
    /* The HA metadata of an ended job is gone, and may have had a later checkpoint. */
    const bool ends = order->has_ended && order->may_list;
    const bool only_lists = ends && strcmp(hf_location_name(progress->directory), order->id) == 0;

    enum hf_status status = c->mirror == NULL ? mirror_open(c, err) : HF_OK;
    if (status == HF_OK && !only_lists)
        status = checkpoint_find(c, err);
    const bool is_found = status == HF_OK && !only_lists;
    if (is_found)
        status = directory_find(c, progress, err);
    else if (status == HF_GONE && ends)
        status = HF_OK;
    if (status == HF_OK)
        status = marks_require(c, err);
    if (status != HF_OK)
        return status;
    json_auto_t *resource = resource_of(order->owner.name);
    /* Without create-subdir, the jobs of a cluster share a directory. */
    const bool may_share = strcmp(hf_location_name(progress->directory), order->id) != 0;
    char owner[sizeof cluster.text + sizeof order->id];
    snprintf(owner, sizeof owner, "%s%s%s", cluster.text, may_share ? " " : "",
             may_share ? order->id : "");
    char prefix[HF_PATH_MAX];
    namespace_of(order->cluster, prefix);
    struct hf_mirror_job job = {
        .directory = progress->directory,
        .owner = owner,
        .prefix = prefix,
        .id = order->id,
        .name = order->name,
        .cluster = cluster.text,
        .flink_version = order->flink_version,
        .resource = resource,
        .until_ms = order->has_ended
                        ? order->ended_ms + (may_share ? SHARED_END_SLACK_MS : END_SLACK_MS)
                        : 0,
        .started_empty_ms = order->started_empty_ms,
        .has_ended = order->has_ended,
        .acquire = acquire,
        .release = release,
        .arg = c};
    status = is_found ? hf_mirror_run(c->mirror, &job, state, err) : HF_GONE;
    /* Only a listing finds the checkpoints that were completed after the reported one. */
    const bool may_have_newer = ends || (order->may_be_outdated && !may_share);
    if (order->may_list && (status == HF_GONE || (status == HF_OK && may_have_newer))) {
        const uint64_t bytes = state->work.bytes_copied;
        const bool has_published = state->work.has_published;
        job.acquire = NULL;
        status = hf_mirror_run(c->mirror, &job, state, err);
        state->work.bytes_copied += bytes;
        state->work.has_published |= has_published;
        if (status == HF_OK && state->work.doubt.status == HF_UNAVAILABLE)
            status = hf_error_set(err, HF_CORRUPT, "%s", state->work.doubt.text);
    }
    if (status == HF_OK)
        marks_write(c, progress);
    progress->may_be_unmounted =
        status == HF_NOT_FOUND && ends && may_be_unmounted(progress->directory, may_share);
    /* The HA metadata of a running job has a checkpoint, so an empty directory is a fault or a race. */
    return status == HF_NOT_FOUND && !order->has_ended ? HF_GONE : status;
}

static void copy_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *result)
{
    struct hf_mirror_progress progress = {0};

    if (slot->state == NULL)
        slot->state = hf_calloc(1, sizeof(struct copier));
    struct copier *c = slot->state;
    if (c == NULL)
        return;
    c->slot = slot;
    HF_WIRE(request, c->order);
    hf_mirror_progress_wire(request, &progress);
    struct hf_confinement confinement = hf_cluster_rules_read(request);
    confinement.fixed_end = hf_mirror_series_part;
    if (hf_wire_is_good(request)) {
        progress.state.work = (struct hf_mirror_work){0};
        progress.outcome = (struct hf_error){0};
        progress.may_be_unmounted = false;
        memset(progress.is_marked, 0, sizeof progress.is_marked);
        hf_confinement_set(&confinement);
        progress.outcome.status = copy(c, &progress, &progress.outcome);
        hf_confinement_set(NULL);
        hf_mirror_progress_wire(result, &progress);
    }
    hf_free(progress.directory);
}

static void copier_free(struct hf_slot *slot)
{
    struct copier *c = slot->state;

    if (c == NULL)
        return;
    hf_mirror_close(c->mirror);
    hf_free(c->target);
    hf_free(c);
}

const struct hf_task_kind hf_mirror_kind = {.name = "mirror",
                                            .slots = HF_MIRROR_SLOTS,
                                            .slots_per_storage = HF_MIRROR_SLOTS_PER_STORAGE,
                                            .retry_ms = 250,
                                            .retry_max_ms = 32 * 1000,
                                            .run = copy_run,
                                            .release = copier_free};
