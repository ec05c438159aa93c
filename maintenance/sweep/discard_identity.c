#include "maintenance/sweep/discard_identity.h"

#include "base/mutant.h"
#include "maintenance/sweep/needs.h"

#include <inttypes.h>
#include <string.h>

static enum hf_status find_state_id(struct hf_gc_files *files, const char *folder,
                                    struct hf_gc_limit *limit, struct hf_error *err)
{
    const size_t id_size = strlen(limit->state_id);
    char path[HF_GC_FILES_PATH_MAX];
    char window[8192];
    struct hf_gc_source file;
    size_t used = 0;
    size_t size = 0;

    limit->has_state_id = false;
    enum hf_status status = hf_gc_path(path, err, "%s/_metadata", folder);
    if (status == HF_OK)
        status = hf_gc_source_open(&file, files, path, err);
    if (status != HF_OK)
        return status;
    while (!limit->has_state_id) {
        status = file.source.read(file.source.arg, window + used, sizeof window - used, &size, err);
        if (status != HF_OK || size == 0)
            break;
        used += size;
        limit->has_state_id = memmem(window, used, limit->state_id, id_size) != NULL;
        if (used > id_size) {
            memmove(window, window + used - id_size, id_size);
            used = id_size;
        }
    }
    hf_gc_source_close(&file);
    return status;
}

/* Every discard deletes `_metadata` last, so files without it are those of a pending checkpoint. */
bool hf_gc_discard_spares(const struct hf_gc_needs *needs, uint64_t id, uint64_t modified_ms)
{
    bool spares = false;

    for (size_t i = 0; needs != NULL && i < needs->limit_count; i++) {
        const struct hf_gc_limit *limit = &needs->limits[i];
        if (limit->id != id)
            continue;
        if ((limit->written_by_ms == 0 || modified_ms <= limit->written_by_ms) &&
            (limit->state_id[0] == '\0' || limit->has_state_id))
            return false;
        spares = true;
    }
    return spares && !HF_MUTANT(gc_discard_ignores_time);
}

enum hf_status hf_gc_discard_identify(void *arg, const char *folder,
                                      const struct hf_gc_checkpoint *checkpoint,
                                      bool *out_is_discarded, struct hf_error *err)
{
    const struct hf_gc_target *target = arg;
    struct hf_gc_needs *needs = target->needs;
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && needs != NULL && i < needs->limit_count; i++) {
        struct hf_gc_limit *limit = &needs->limits[i];
        if (limit->id == checkpoint->id && limit->state_id[0] != '\0')
            status = find_state_id(target->sweep.files, folder, limit, err);
    }
    *out_is_discarded = !hf_gc_discard_spares(needs, checkpoint->id, checkpoint->modified_ms);
    return status;
}

static enum hf_status on_other_file(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    return entry->kind == HF_GC_FILE ? HF_EXISTS : HF_OK;
}

enum hf_status hf_gc_discard_confirm(const struct hf_gc_target *target, struct hf_error *err)
{
    char folder[HF_GC_FILES_PATH_MAX];

    for (size_t i = 0; i < target->needs->limit_count; i++) {
        struct hf_gc_limit now = target->needs->limits[i];
        struct hf_error why = {0};
        if (!now.has_state_id)
            continue;
        enum hf_status status =
            hf_gc_path(folder, &why, "%s/chk-%" PRIu64, target->roots[0], now.id);
        if (status == HF_OK)
            status = find_state_id(target->sweep.files, folder, &now, &why);
        if (status == HF_NOT_FOUND) /* the JobManager has finished the discard */
            status = target->sweep.files->ops->list(target->sweep.files, folder, false,
                                                    on_other_file, NULL, &why);
        else if (status == HF_OK && !now.has_state_id)
            status = HF_EXISTS;
        if (status == HF_EXISTS)
            return hf_error_set(
                err, HF_CONFLICT,
                "nothing is deleted, because %.300s has changed during the plan. Try again",
                folder);
        if (status != HF_OK && status != HF_NOT_FOUND)
            return hf_error_set(err, status, "%s", why.text);
    }
    return HF_OK;
}

bool hf_gc_discard_relies_on_time(const struct hf_gc_needs *needs)
{
    for (size_t i = 0; i < needs->limit_count; i++) {
        if (needs->limits[i].state_id[0] == '\0')
            return true;
    }
    return false;
}
