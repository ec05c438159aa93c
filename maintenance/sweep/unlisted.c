#include "maintenance/sweep/unlisted.h"

#include "base/memory.h"
#include "base/text.h"
#include "maintenance/sweep/needs.h"

#include <inttypes.h>

struct discarding {
    struct hf_gc_target *target;
    bool has_searched;
};

/* Jobs with the same ID share the directory, and one of them may be on an HA service that was not
 * named. */
static enum hf_status check_unexplained(struct discarding *d, const char *uri, struct hf_error *err)
{
    const struct hf_gc_target *target = d->target;
    struct hf_stored_roots *stored = target->needs->stored;

    if (stored == NULL)
        return HF_OK;
    if (!d->has_searched) {
        d->has_searched = true;
        const enum hf_status status =
            hf_stored_roots_search(stored, target->uri, HF_STORED_JOB, err);
        if (status != HF_OK)
            return status;
    }
    const char *cluster = hf_stored_roots_pointer(stored, uri);
    if (cluster != NULL)
        return hf_error_set(
            err, HF_CONFLICT,
            "cluster %.100s has HA files that point to %.250s, and that no named HA "
            "service explains. Name its service, or omit --unlisted",
            cluster, uri);
    const char *unread =
        hf_text_or(hf_stored_roots_unread(stored),
                   hf_stored_roots_unfollowed(stored, hf_location_name(target->roots[0])));
    return unread == NULL ? HF_OK : hf_error_set(err, HF_UNAVAILABLE, "%s", unread);
}

static enum hf_status discard(struct discarding *d, const struct hf_gc_checkpoint *one,
                              struct hf_error *err)
{
    const struct hf_gc_settings *s = &d->target->sweep.settings;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_discard order = {.uri = uri, .written_by_ms = s->begun_ms - s->min_age_ms};

    if (one->id >= d->target->newest_listed || one->modified_ms + s->min_age_ms > s->begun_ms)
        return HF_OK;
    enum hf_status status =
        hf_gc_path(uri, err, "%s/chk-%" PRIu64, d->target->needs->here.spelled, one->id);
    if (status == HF_OK)
        status = hf_gc_target_add_discard(d->target, &order, err);
    return status == HF_OK && order.result == HF_GC_DISCARD_ACCEPTED
               ? check_unexplained(d, uri, err)
               : status;
}

enum hf_status hf_gc_discard_unlisted(struct hf_gc_target *target, struct hf_error *err)
{
    const struct hf_gc_sweep *sweep = &target->sweep;
    struct discarding d = {.target = target};
    struct hf_gc_checkpoints there = {0};

    if (!target->managed || sweep->settings.state != HF_GC_RUNNING || target->newest_listed == 0)
        return hf_error_set(err, HF_INVALID,
                            "--unlisted requires a running job whose checkpoints the daemon lists");
    if (!hf_gc_ids_have(sweep->listed, sweep->listed_count, target->newest_listed))
        return hf_error_set(
            err, HF_CONFLICT,
            "the job's newest checkpoint is not in %.300s, so the checkpoints there "
            "may belong to another job with this ID. Omit --unlisted, and delete "
            "them with `holdfast checkpoints delete`",
            target->uri);
    enum hf_status status =
        hf_gc_checkpoints_list(sweep->files, target->roots[0], NULL, &there, err);
    for (size_t i = 0; status == HF_OK && i < there.count; i++)
        status = discard(&d, &there.list[i], err);
    /* The search for claims is valid only after the job's own checkpoints were read. */
    if (d.has_searched)
        hf_stored_roots_repeat(target->needs->stored);
    hf_free(there.list);
    return status;
}
