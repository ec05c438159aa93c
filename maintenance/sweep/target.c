/* Collects what a sweep of one job needs to know. A URI may be spelled in several ways,
 * and a storage may be reachable by a mount or as a bucket, so every URI is first
 * translated into a path of the target's storage. Where that fails, the target errs
 * towards keeping files: a checkpoint that cannot be read is a failure, not an absence. */
#include "maintenance/sweep/target.h"

#include "maintenance/executor/local_place.h"
#include "maintenance/executor/pins.h"
#include "maintenance/executor/retirement_note.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/sweep/discard_identity.h"
#include "maintenance/sweep/order.h"
#include "maintenance/sweep/review.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"

#include <inttypes.h>
#include <string.h>

struct hf_gc_target *hf_gc_target_new(void)
{
    struct hf_gc_target *target = hf_calloc(1, sizeof *target);

    if (target == NULL)
        return NULL;
    target->store.lock = -1;
    target->sweep.files = hf_files_folder();
    target->sweep.also = (const char *const *)target->also;
    target->sweep.review = (struct hf_gc_review){.order = hf_gc_target_order,
                                                 .identify = hf_gc_discard_identify,
                                                 .read = hf_gc_review_read,
                                                 .file = hf_gc_review_file,
                                                 .arg = target};
    return target;
}

void hf_gc_target_free(struct hf_gc_target *target)
{
    if (target == NULL)
        return;
    hf_gc_store_close(&target->store);
    if (target->opened != NULL && !target->lent)
        hf_files_object_close(target->opened);
    for (size_t i = 0; i < target->sweep.also_count; i++)
        hf_free(target->also[i]);
    hf_gc_needs_free(target->needs);
    hf_free(target->sweep.listed);
    hf_free(target->discards);
    hf_free(target);
}

void hf_gc_target_lend(struct hf_gc_target *target, struct hf_gc_files *bucket)
{
    target->opened = bucket;
    target->lent = true;
    target->sweep.files = bucket;
}

/* ---------------------------------------------------------------------------- places */

/* Opens the bucket of the first root. Without a configuration, defaults apply, which
 * take credentials from the environment. */
static enum hf_status open_bucket(struct hf_gc_target *target, const char *uri,
                                  const struct hf_config *config, struct hf_error *err)
{
    struct hf_config *defaults = hf_calloc(1, sizeof *defaults);
    char path[HF_GC_FILES_PATH_MAX];

    if (defaults == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    hf_config_init(defaults);
    enum hf_status status =
        hf_files_object_open(&target->opened, uri, config != NULL ? config : defaults, path, err);
    hf_free(defaults);
    if (status == HF_OK)
        target->sweep.files = target->opened;
    return status;
}

/* The first root decides: once a bucket is open, only URIs of that bucket have a path. */
const char *hf_gc_target_path(const struct hf_gc_target *target, const char *uri, char *out)
{
    if (target->opened != NULL)
        return hf_files_object_path(target->opened, uri, out) ? out : NULL;
    return hf_files_folder_path(uri, out);
}

enum hf_status hf_gc_target_root(struct hf_gc_target *target, const char *uri,
                                 const struct hf_config *config, const char *state_dir,
                                 struct hf_error *err)
{
    size_t count = target->sweep.root_count;

    if (count == HF_GC_ROOTS_MAX)
        return hf_error_set(err, HF_INVALID, "a job can have at most %d directories",
                            HF_GC_ROOTS_MAX);
    if (hf_confinement_check(uri, err) != HF_OK)
        return HF_INVALID;
    if (count == 0 && hf_uri_is_remote(uri) && target->opened == NULL) {
        enum hf_status status = open_bucket(target, uri, config, err);
        if (status != HF_OK)
            return status;
    }
    if (hf_gc_target_path(target, uri, target->roots[count]) == NULL)
        return hf_error_set(
            err, HF_INVALID,
            "'%s' is not in the same storage as the job's other files, or is not mounted here",
            uri);
    if (count == 0) {
        snprintf(target->uri, sizeof target->uri, "%s", uri);
        enum hf_status status = hf_gc_target_place(uri, state_dir, target->store_place, err);
        if (status != HF_OK)
            return status;
    }
    target->sweep.roots[count] = target->roots[count];
    target->sweep.root_count++;
    return HF_OK;
}

enum hf_status hf_gc_target_also(struct hf_gc_target *target, const char *uri, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    size_t count = target->sweep.also_count;

    if (count == HF_GC_ALSO_MAX)
        return hf_error_set(err, HF_INVALID,
                            "at most %d checkpoints or savepoints can be specified to keep",
                            HF_GC_ALSO_MAX);
    if (hf_gc_target_path(target, uri, path) == NULL)
        return hf_error_set(err, HF_INVALID,
                            "'%s' must be kept but cannot be read from here, so the files that it "
                            "references are unknown",
                            uri);
    target->also[count] = hf_strdup(path);
    if (target->also[count] == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    target->sweep.also_count++;
    return HF_OK;
}

static size_t parent_size(const struct hf_gc_target *target)
{
    return (size_t)(strrchr(target->roots[0], '/') - target->roots[0]);
}

/* Notes whether any job's folder can be seen. */
static enum hf_status on_neighbour(void *arg, const struct hf_gc_entry *entry)
{
    bool *found = arg;

    *found = *found || (entry->kind == HF_GC_DIRECTORY &&
                        hf_gc_job_is_valid(HF_BYTES_OF_STRING(entry->path)));
    return HF_OK;
}

static enum hf_status on_plan(void *arg, const struct hf_gc_entry *entry)
{
    bool *found = arg;

    *found = *found || strstr(entry->path, HF_RETIREMENT_SUFFIX) != NULL;
    return HF_OK;
}

enum hf_status hf_gc_target_look(const struct hf_gc_target *target, const char *root,
                                 bool *out_gone, struct hf_error *err)
{
    struct hf_gc_files *files = target->sweep.files;
    char parent[HF_GC_FILES_PATH_MAX];
    char plans[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    bool found = false;

    enum hf_status status = files->ops->stat(files, root, &entry, err);
    *out_gone = false;
    if (status != HF_NOT_FOUND)
        return status;
    snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(root, '/') - root), root);
    status =
        files->ops->list(files, parent[0] != '\0' ? parent : "/", false, on_neighbour, &found, err);
    /* A retirement may have moved the last job's directory to the trash. */
    if (status == HF_OK && !found && !HF_MUTANT(retired_directory_looks_unmounted) &&
        hf_gc_path(plans, NULL, "%s/.holdfast/plans", parent) == HF_OK)
        (void)!files->ops->list(files, plans, false, on_plan, &found, &(struct hf_error){0});
    if (status != HF_OK && status != HF_NOT_FOUND)
        return status;
    *out_gone = found;
    if (found)
        return HF_OK;
    return hf_error_set(err, HF_UNAVAILABLE,
                        "neither %.300s nor another job's directory next to it is visible here; "
                        "the storage may not be mounted, so nothing is deleted",
                        root);
}

/* ---------------------------------------------------------------------------- pins */

struct pins {
    uint64_t *discards;
    size_t count;
};

/* Takes a pinned checkpoint out of the discards. */
static void on_pin(void *arg, const char *job_folder, uint64_t id, enum hf_pin_state state)
{
    struct pins *pins = arg;

    (void)job_folder;
    (void)state;
    size_t kept = 0;
    for (size_t i = 0; i < pins->count; i++) {
        if (pins->discards[i] != id)
            pins->discards[kept++] = pins->discards[i];
    }
    pins->count = kept;
}

static enum hf_status heed_pins(const struct hf_gc_target *target, uint64_t *discards,
                                size_t *count, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct pins pins = {discards, *count};
    enum hf_status status =
        hf_gc_path(path, err, "%.*s/.holdfast", (int)parent_size(target), target->roots[0]);

    if (status != HF_OK || *count == 0)
        return status;
    status = hf_pins_each(target->sweep.files, path, target->roots[0] + parent_size(target) + 1,
                          on_pin, &pins, err);
    *count = pins.count;
    return status;
}

enum hf_status hf_gc_target_ready(struct hf_gc_target *target, struct hf_error *err)
{
    hf_gc_store_init(&target->store, target->store_place);
    hf_gc_store_attach(&target->store, target->sweep.files, target->roots[0]);
    enum hf_status status = heed_pins(target, target->discards, &target->discard_count, err);
    target->sweep.discards = target->discards;
    target->sweep.discard_count = target->discard_count;
    return status;
}
