#include "maintenance/inventory/tree/walker.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "maintenance/inventory/tree/names.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A directory that waits for its listing. */
struct hf_tree_node {
    size_t depth;
    bool is_deep;
    bool is_named_job;
    bool is_in_named_job;
    /* What its name means, if its parent is named after a job or has a chk-N. */
    enum hf_job_part part;
    char path[];
};

/* The work on one directory. Its subdirectories are entered after its listing has ended. */
struct visit {
    struct hf_tree_walk *w;
    const struct hf_tree_node *node;
    struct hf_tree_directory d;
    bool is_repeated;
    bool is_empty;
    bool has_chk;
    bool has_jobs;
    bool has_metadata;
    bool has_state_file;
    /* In a bucket: the job's state directories were listed, and have no `_metadata`. */
    bool has_only_state;
    struct hf_gc_checkpoint metadata;
    /* The subdirectories and links, each as its kind, its name and a NUL. */
    struct hf_buf below;
    /* In a bucket: the chk-N that have files/, as a copy does, and those with another subdirectory. */
    struct hf_gc_checkpoints with_files;
    struct hf_gc_checkpoints with_others;
    /* Ends the whole walk. */
    enum hf_status stop;
    struct hf_error why;
    /* The directory's path, to which a name is appended. */
    char path[HF_GC_FILES_PATH_MAX];
    size_t size;
};

static const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

static bool is_job(const char *name)
{
    return hf_gc_job_is_valid(HF_BYTES_OF_STRING(name));
}

static bool begins(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

/* Nothing below a job is entered, so its `_metadata` files are all that counts. */
static bool needs_only_checkpoints(const struct visit *v)
{
    return v->w->goal == HF_TREE_REFERENCES && !v->node->is_deep;
}

static enum hf_status stop(struct visit *v, enum hf_status status)
{
    if (v->stop == HF_OK)
        v->stop = status;
    return v->stop;
}

/* The caller has checked that the name fits. */
static const char *path_with(struct visit *v, const char *name)
{
    v->path[v->size] = '/';
    memcpy(v->path + v->size + 1, name, strlen(name) + 1);
    return v->path;
}

static enum hf_status report(struct visit *v, struct hf_gc_entry entry, const char *path)
{
    entry.path = path;
    return v->w->entry != NULL && !v->is_repeated ? stop(v, v->w->entry(v->w->arg, &entry))
                                                  : v->stop;
}

/* ---------------------------------------------------------------------------- the queue */

static enum hf_status push(struct hf_tree_queue *queue, const char *path,
                           const struct hf_tree_node *kind)
{
    const size_t size = hf_path_size(path, 0);
    struct hf_tree_node **all = hf_grow((void *)queue->at, queue->count, sizeof *all);

    if (all == NULL)
        return HF_NO_MEMORY;
    queue->at = all;
    struct hf_tree_node *node = hf_calloc(1, sizeof *node + size + 1);
    if (node == NULL)
        return HF_NO_MEMORY;
    *node = *kind;
    memcpy(node->path, path, size);
    all[queue->count++] = node;
    return HF_OK;
}

/* Only a walk that follows links, or has several starts, can reach a directory twice. */
static enum hf_status enqueue(struct hf_tree_walk *w, const char *path,
                              const struct hf_tree_node *kind)
{
    const struct hf_bytes key = {(const uint8_t *)path, hf_path_size(path, 0)};

    if (w->goal != HF_TREE_REFERENCES)
        return push(&w->waiting, path, kind);
    w->known.count_max = SIZE_MAX;
    if (hf_gc_refs_has(&w->known, key))
        return HF_OK;
    return hf_gc_refs_add(&w->known, key) == HF_OK ? push(&w->waiting, path, kind) : HF_NO_MEMORY;
}

static void queue_release(struct hf_tree_queue *queue)
{
    for (size_t i = 0; i < queue->count; i++)
        hf_free(queue->at[i]);
    hf_free((void *)queue->at);
    *queue = (struct hf_tree_queue){0};
}

/* ---------------------------------------------------------------------------- listings */

static enum hf_status fail(struct visit *v, const struct hf_tree_directory *d,
                           const struct hf_error *why)
{
    const struct hf_tree_walk *w = v->w;
    const bool may_continue =
        w->failed != NULL && why->status != HF_NO_MEMORY && why->status != HF_CANCELED;

    if (stop(v, may_continue ? w->failed(w->arg, d, why) : why->status) != HF_OK)
        v->why = *why;
    return v->stop;
}

static bool is_flat(const struct hf_tree_walk *w)
{
    return w->goal == HF_TREE_FILES && w->files->ops->resolve == NULL;
}

static enum hf_status remember(struct visit *v, enum hf_gc_kind kind, const char *name)
{
    hf_buf_append_u8(&v->below, (uint8_t)kind);
    hf_buf_append(&v->below, name, strlen(name) + 1);
    return stop(v, v->below.failed);
}

/* With HF_TREE_DIRECTORIES, the first state file ends the listing of a job's shared/ or taskowned/. */
static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct visit *v = arg;
    const struct hf_tree_walk *w = v->w;
    const struct hf_bytes name = HF_BYTES_OF_STRING(entry->path);
    struct hf_error why;
    uint64_t id;

    v->is_empty = false;
    if (w->go_on != NULL && !w->go_on(w->arg))
        return stop(v, HF_CANCELED);
    /* The rest of the room is for the storage's part of a URI. */
    if (v->size + name.size >= HF_GC_PATH_MAX) {
        hf_error_set(&why, HF_TOO_LARGE, "a path is too long (limit HF_GC_PATH_MAX)");
        return fail(v, &(struct hf_tree_directory){.path = v->node->path}, &why);
    }
    if (w->goal == HF_TREE_FILES)
        return entry->kind == HF_GC_DIRECTORY && !is_flat(w)
                   ? remember(v, entry->kind, entry->path)
                   : report(v, *entry, path_with(v, entry->path));
    if (entry->kind != HF_GC_FILE) {
        v->has_jobs = v->has_jobs || is_job(entry->path);
        v->has_chk = v->has_chk || hf_gc_chk_parse(name, &id);
        return remember(v, entry->kind, entry->path);
    }
    if (strcmp(entry->path, "_metadata") == 0) {
        v->has_metadata = true;
        v->metadata = (struct hf_gc_checkpoint){0, entry->size, entry->modified_ms};
    }
    v->has_state_file = w->goal == HF_TREE_DIRECTORIES && v->node->part == HF_PART_STATE &&
                        v->node->is_in_named_job && hf_gc_is_uuid(name);
    if (report(v, *entry, path_with(v, entry->path)) != HF_OK)
        return v->stop;
    return v->has_state_file ? HF_EXISTS : HF_OK;
}

static enum hf_status list_entries(struct visit *v)
{
    struct hf_gc_files *files = v->w->files;

    v->is_empty = true;
    enum hf_status status = files->ops->list(files, v->size > 0 ? v->node->path : "/",
                                             is_flat(v->w), on_entry, v, &v->why);
    return v->has_state_file ? v->stop : status;
}

/* A file at any depth below a subdirectory. */
static enum hf_status on_within(void *arg, const struct hf_gc_entry *entry)
{
    struct visit *v = arg;
    const size_t size = strcspn(entry->path, "/");
    struct hf_gc_checkpoint one = {.size = entry->size, .modified_ms = entry->modified_ms};

    if (entry->path[size] != '/')
        return HF_OK;
    if (!hf_gc_chk_parse((struct hf_bytes){(const uint8_t *)entry->path, size}, &one.id)) {
        v->has_only_state = v->has_only_state && strcmp(name_of(entry->path), "_metadata") != 0;
        return v->w->go_on == NULL || v->w->go_on(v->w->arg) ? HF_OK : stop(v, HF_CANCELED);
    }
    const char *below = entry->path + size + 1;
    if (strchr(below, '/') == NULL)
        return strcmp(below, "_metadata") == 0 ? hf_gc_checkpoints_add(&v->d.checkpoints, &one)
                                               : HF_OK;
    struct hf_gc_checkpoints *set = begins(below, "files/") ? &v->with_files : &v->with_others;
    return hf_gc_checkpoints_find(set, one.id) == NULL ? hf_gc_checkpoints_add(set, &one) : HF_OK;
}

static const char *next_below(const struct visit *v, size_t *at, enum hf_gc_kind *out_kind)
{
    if (*at == v->below.size)
        return NULL;
    const char *name = (const char *)v->below.data + *at + 1;
    *out_kind = (enum hf_gc_kind)v->below.data[*at];
    *at += strlen(name) + 2;
    return name;
}

static const char *metadata_path(struct visit *v, uint64_t id)
{
    snprintf(v->path + v->size, sizeof v->path - v->size, "/chk-%" PRIu64 "/_metadata", id);
    return v->path;
}

/* One chk-N that cannot be read does not hide the others. */
static enum hf_status list_checkpoints(struct visit *v)
{
    struct hf_gc_files *files = v->w->files;
    enum hf_status first = HF_OK;
    struct hf_gc_entry entry;
    struct hf_error why = {0};
    enum hf_gc_kind kind;
    const char *name;
    uint64_t id;

    if (files->ops->list_within != NULL) {
        v->has_only_state =
            v->w->goal == HF_TREE_REFERENCES && v->node->is_deep && v->node->is_named_job;
        return files->ops->list_within(files, v->node->path, v->has_only_state ? "" : "chk-",
                                       needs_only_checkpoints(v) ? "_metadata" : NULL, on_within, v,
                                       &v->why);
    }
    for (size_t at = 0; (name = next_below(v, &at, &kind)) != NULL;) {
        if (!hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id))
            continue;
        enum hf_status status = files->ops->stat(files, metadata_path(v, id), &entry, &why);
        if (status == HF_OK)
            status = hf_gc_checkpoints_add(
                &v->d.checkpoints, &(struct hf_gc_checkpoint){id, entry.size, entry.modified_ms});
        if (first == HF_OK && status != HF_OK && status != HF_NOT_FOUND) {
            first = status;
            v->why = why;
        }
    }
    return first;
}

static enum hf_status list(struct visit *v)
{
    const struct hf_tree_walk *w = v->w;

    if (w->depth_max > 0 && v->node->depth > w->depth_max)
        return hf_error_set(&v->why, HF_TOO_LARGE, "%.300s: more than %zu nested directories",
                            v->node->path, w->depth_max);
    if (needs_only_checkpoints(v) && w->files->ops->list_within != NULL && !v->d.is_added &&
        !v->is_repeated)
        return list_checkpoints(v);
    enum hf_status status = list_entries(v);
    if (status != HF_OK || !v->has_chk || v->is_repeated)
        return status;
    status = list_checkpoints(v);
    v->d.is_incomplete = status != HF_OK;
    return status;
}

/* ---------------------------------------------------------------------------- subdirectories */

static bool is_complete(const struct visit *v, uint64_t id)
{
    return hf_gc_checkpoints_find(&v->d.checkpoints, id) != NULL;
}

/* A bucket has shown the subdirectories of each chk-N. Elsewhere it takes a listing to see them. */
static bool may_have_subdirectories(const struct visit *v, uint64_t id)
{
    if (v->w->files->ops->list_within == NULL)
        return !v->d.is_incomplete || is_complete(v, id);
    return hf_gc_checkpoints_find(&v->with_others, id) != NULL ||
           (hf_gc_checkpoints_find(&v->with_files, id) != NULL && !is_complete(v, id));
}

/* The one rule for where a checkpoint can be. ForSt and file merging create op_* and job_* in shared/,
 * and a copy has its state in files/. A checkpoint directory can be configured inside a state
 * directory, so the search before a deletion leaves out only those that a listing has cleared. */
static bool may_have_checkpoints(const struct visit *v, const char *name, enum hf_job_part part,
                                 uint64_t id)
{
    const struct hf_bytes bytes = HF_BYTES_OF_STRING(name);
    const bool is_for_references = v->w->goal == HF_TREE_REFERENCES;
    const char *parent = name_of(v->node->path);

    if (!v->node->is_deep && (v->d.is_added ? !is_job(name) : is_for_references))
        return false;
    if (part == HF_PART_CHECKPOINT)
        return may_have_subdirectories(v, id);
    if (part != HF_PART_NONE && is_for_references)
        return !v->has_only_state;
    if (part == HF_PART_STATE)
        return v->d.checkpoints.count == 0 || !v->node->is_named_job;
    if (part == HF_PART_CHANGELOG)
        return !v->node->is_named_job;
    if (!is_for_references && v->node->part == HF_PART_STATE &&
        (begins(name, "op_") || begins(name, "job_")))
        return false;
    if (v->has_metadata && strcmp(name, "files") == 0 &&
        (begins(parent, "chk-") || begins(parent, "savepoint-")))
        return false;
    if (is_for_references && (strcmp(name, ".holdfast") == 0 || hf_name_is_result_store(bytes)))
        return false;
    return !hf_name_is_series(bytes) &&
           !(strcmp(parent, ".holdfast") == 0 && hf_name_is_in_work_dir(bytes));
}

/* A link to a directory above itself may lead to the whole file system. Other cycles end in `enqueue`,
 * because the target is a path without links. */
static bool follow(struct visit *v, char out[HF_GC_FILES_PATH_MAX])
{
    const struct hf_tree_walk *w = v->w;

    if (w->goal != HF_TREE_REFERENCES || w->files->ops->resolve == NULL ||
        HF_MUTANT(gc_skips_linked_neighbours))
        return false;
    if (w->files->ops->resolve(w->files, v->path, out) && !hf_path_is_below(v->node->path, out))
        return w->followed == NULL || stop(v, w->followed(w->arg, v->path, out)) == HF_OK;
    if (w->unfollowed != NULL && v->node->is_deep && !v->is_repeated)
        stop(v, w->unfollowed(w->arg, v->path));
    return false;
}

static enum hf_status take_below(struct visit *v, enum hf_gc_kind kind, const char *name)
{
    struct hf_tree_walk *w = v->w;
    struct hf_tree_node node = {.depth = v->node->depth + 1,
                                .is_deep = v->node->is_deep,
                                .is_named_job = is_job(name),
                                .is_in_named_job = v->node->is_named_job};
    const char *path = path_with(v, name);
    char target[HF_GC_FILES_PATH_MAX];
    uint64_t id = 0;

    if (w->goal != HF_TREE_FILES && v->d.may_get_checkpoints)
        node.part = hf_job_part_of(HF_BYTES_OF_STRING(name), &id);
    if (v->is_repeated && node.part != HF_PART_NONE)
        return HF_OK;
    if ((w->goal == HF_TREE_FILES || may_have_checkpoints(v, name, node.part, id)) &&
        (kind == HF_GC_DIRECTORY || follow(v, target))) {
        path = kind == HF_GC_DIRECTORY ? path : target;
        node.is_named_job = node.is_named_job || is_job(name_of(path));
        return w->enters == NULL || w->enters(w->arg, path) ? stop(v, enqueue(w, path, &node))
                                                            : HF_OK;
    }
    const struct hf_gc_checkpoint *one =
        node.part == HF_PART_CHECKPOINT ? hf_gc_checkpoints_find(&v->d.checkpoints, id) : NULL;
    if (one == NULL)
        return report(v, (struct hf_gc_entry){.kind = kind}, path);
    return report(v,
                  (struct hf_gc_entry){
                      .kind = HF_GC_FILE, .size = one->size, .modified_ms = one->modified_ms},
                  metadata_path(v, id));
}

/* ---------------------------------------------------------------------------- one directory */

static enum hf_status take_listing(struct visit *v)
{
    struct hf_tree_walk *w = v->w;
    enum hf_gc_kind kind;
    const char *name;

    v->d.may_get_checkpoints = v->node->is_named_job || v->has_chk;
    v->d.metadata = v->has_metadata && v->node->part != HF_PART_CHECKPOINT ? &v->metadata : NULL;
    for (size_t at = 0; v->stop == HF_OK && (name = next_below(v, &at, &kind)) != NULL;)
        take_below(v, kind, name);
    if (v->is_empty && !v->d.is_added)
        report(v, (struct hf_gc_entry){.kind = HF_GC_DIRECTORY}, v->node->path);
    if (v->has_jobs && w->goal == HF_TREE_REFERENCES && !v->is_repeated)
        stop(v, push(&w->with_jobs, v->node->path, v->node));
    if (v->stop != HF_OK || v->is_repeated || w->visit == NULL || w->goal == HF_TREE_FILES)
        return v->stop;
    return w->visit(w->arg, &v->d, &v->why);
}

/* Only fsck writes to lost+found, so that directory has no checkpoint. */
static enum hf_status visit_directory(struct visit *v)
{
    enum hf_status status = list(v);

    if (v->stop == HF_OK && (status == HF_OK || v->d.is_incomplete)) {
        const enum hf_status taken = take_listing(v);
        status = taken != HF_OK ? taken : status;
    }
    if (v->stop != HF_OK || status == HF_OK)
        return v->stop;
    if (!v->d.is_added && status != HF_NO_MEMORY && status != HF_CANCELED &&
        (status == HF_NOT_FOUND || strcmp(name_of(v->node->path), "lost+found") == 0))
        return HF_OK;
    if (v->why.text[0] == '\0')
        hf_error_set(&v->why, status, "%.300s: %s", v->node->path, hf_status_text(status));
    v->why.status = status;
    return fail(v, &v->d, &v->why);
}

/* ---------------------------------------------------------------------------- rounds */

struct round {
    struct hf_tree_walk *w;
    struct hf_tree_queue nodes;
    bool is_repeated;
};

static enum hf_status visit_task(void *arg, size_t index, struct hf_error *err)
{
    const struct round *round = arg;
    struct hf_tree_walk *w = round->w;
    const struct hf_tree_node *node = round->nodes.at[index];

    if (w->go_on != NULL && !w->go_on(w->arg))
        return hf_error_set(err, HF_CANCELED, "cancelled on request");
    hf_auto_free struct visit *v = hf_calloc(1, sizeof *v);
    if (v == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    v->w = w;
    v->node = node;
    v->d = (struct hf_tree_directory){
        .path = node->path, .is_added = node->depth == 0, .is_named_job = node->is_named_job};
    v->is_repeated = round->is_repeated;
    v->size = strlen(node->path);
    memcpy(v->path, node->path, v->size);
    hf_buf_init(&v->below, SIZE_MAX / 2);
    enum hf_status status = visit_directory(v);
    hf_buf_release(&v->below);
    hf_free(v->d.checkpoints.list);
    hf_free(v->with_files.list);
    hf_free(v->with_others.list);
    if (status == HF_OK)
        return HF_OK;
    if (status == HF_CANCELED)
        return hf_error_set(err, status, "cancelled on request");
    return hf_error_set(err, status, "%s",
                        v->why.text[0] != '\0' ? v->why.text : hf_status_text(status));
}

/* Takes the nodes out of the queue, to which the round may add more. */
static enum hf_status visit_all(struct hf_tree_walk *w, struct hf_tree_queue *queue,
                                struct hf_error *err)
{
    struct round round = {w, *queue, queue == &w->with_jobs};

    *queue = (struct hf_tree_queue){0};
    enum hf_status status = hf_gc_files_each(w->files, round.nodes.count, visit_task, &round, err);
    queue_release(&round.nodes);
    return status;
}

static enum hf_status visit_waiting(struct hf_tree_walk *w, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    while (status == HF_OK && w->waiting.count > 0)
        status = visit_all(w, &w->waiting, err);
    return status;
}

enum hf_status hf_tree_add(struct hf_tree_walk *walk, const char *directory, bool is_deep,
                           struct hf_error *err)
{
    const struct hf_tree_node top = {.is_deep = is_deep,
                                     .is_named_job = is_job(name_of(directory))};

    if (strlen(directory) >= HF_GC_PATH_MAX)
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", directory);
    if (enqueue(walk, directory, &top) != HF_OK)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return visit_waiting(walk, err);
}

enum hf_status hf_tree_add_new_jobs(struct hf_tree_walk *walk, struct hf_error *err)
{
    enum hf_status status = visit_all(walk, &walk->with_jobs, err);

    return status == HF_OK ? visit_waiting(walk, err) : status;
}

void hf_tree_walk_release(struct hf_tree_walk *walk)
{
    queue_release(&walk->waiting);
    queue_release(&walk->with_jobs);
    hf_gc_refs_release(&walk->known);
}
