#include "maintenance/sweep/discard_identity.h"

#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/sweep/needs.h"

#include <inttypes.h>
#include <string.h>

enum hf_status hf_gc_discard_find_pointers(const struct hf_gc_target *target, uint64_t id,
                                           struct hf_gc_pointers *out, struct hf_error *err)
{
    struct hf_gc_needs *needs = target->needs;
    char uri[HF_GC_FILES_PATH_MAX];

    *out = (struct hf_gc_pointers){NULL, NULL, NULL};
    if (needs->stored == NULL)
        return HF_OK;
    enum hf_status status = hf_gc_path(uri, err, "%s/chk-%" PRIu64, needs->here.spelled, id);
    if (status == HF_OK && !needs->has_searched_pointers) {
        status = hf_stored_roots_search(needs->stored, target->uri, HF_STORED_JOB, err);
        needs->has_searched_pointers = status == HF_OK;
    }
    if (status != HF_OK)
        return status;
    out->cluster = hf_stored_roots_pointer(needs->stored, uri);
    out->rival = hf_stored_roots_rival(needs->stored, uri);
    out->unread =
        hf_text_or(hf_stored_roots_unread(needs->stored),
                   hf_stored_roots_unfollowed(needs->stored, hf_location_name(target->roots[0])));
    return HF_OK;
}

/* A discard without a time is a user's request, which is refused instead of skipped. */
enum hf_status hf_gc_discard_prepare(const struct hf_gc_target *target, struct hf_gc_limit *limit,
                                     struct hf_error *err)
{
    struct hf_gc_files *files = target->sweep.files;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_pointers pointers;
    struct hf_gc_entry metadata;
    struct hf_error why = {0};

    limit->is_anonymous = limit->written_by_ms == 0 && limit->state_id[0] == '\0';
    if (limit->is_anonymous || limit->state_id[0] != '\0')
        return HF_OK;
    enum hf_status status =
        hf_gc_path(path, &why, "%s/chk-%" PRIu64 "/_metadata", target->roots[0], limit->id);
    if (status == HF_OK)
        status = files->ops->stat(files, path, &metadata, &why);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : hf_error_set(err, status, "%s", why.text);
    if (metadata.modified_ms > limit->written_by_ms)
        return HF_OK;
    status = hf_gc_discard_find_pointers(target, limit->id, &pointers, err);
    limit->is_pointed_to = pointers.cluster != NULL;
    limit->is_anonymous = !limit->is_pointed_to;
    return status;
}

enum hf_status hf_gc_discard_check_permanent(const struct hf_gc_target *target,
                                             struct hf_error *err)
{
    struct hf_gc_needs *needs = target->needs;

    for (size_t i = 0; needs != NULL && i < needs->limit_count; i++) {
        const struct hf_gc_limit *limit = &needs->limits[i];
        struct hf_gc_pointers pointers;
        if (!limit->is_anonymous)
            continue;
        const enum hf_status status =
            hf_gc_discard_find_pointers(target, limit->id, &pointers, err);
        if (status != HF_OK)
            return status;
        if (pointers.cluster != NULL)
            return hf_error_set(err, HF_CONFLICT,
                                "cluster %.100s has HA files that point to chk-%" PRIu64
                                ", and that no named HA service explains. Name its service",
                                pointers.cluster, limit->id);
        if (pointers.unread != NULL)
            return hf_error_set(err, HF_UNAVAILABLE, "%s", pointers.unread);
    }
    return HF_OK;
}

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
        if (!limit->is_pointed_to &&
            (limit->written_by_ms == 0 || modified_ms <= limit->written_by_ms) &&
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
