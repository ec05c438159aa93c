#include "maintenance/sweep/unlisted.h"

#include "base/memory.h"
#include "base/text.h"
#include "maintenance/sweep/discard_identity.h"
#include "maintenance/sweep/needs.h"

#include <inttypes.h>

struct discarding {
    struct hf_gc_target *target;
    /* Of the newest listed checkpoint. */
    uint64_t operators;
};

static enum hf_status check_unexplained(const struct discarding *d, uint64_t id, const char *uri,
                                        struct hf_error *err)
{
    struct hf_gc_pointers pointers;
    const enum hf_status status = hf_gc_discard_find_pointers(d->target, id, &pointers, err);

    if (status != HF_OK)
        return status;
    const char *cluster = pointers.cluster != NULL ? pointers.cluster : pointers.rival;
    if (cluster != NULL)
        return hf_error_set(
            err, HF_CONFLICT,
            "cluster %.100s has HA files that point to %.250s, and that no named HA "
            "service explains. Name its service, or omit --unlisted",
            cluster, uri);
    return pointers.unread == NULL ? HF_OK
                                   : hf_error_set(err, HF_UNAVAILABLE, "%s", pointers.unread);
}

static enum hf_status add_operator(void *sum, const struct hf_metadata_operator *op)
{
    *(uint64_t *)sum += hf_gc_ref_of((struct hf_bytes){op->id, sizeof op->id}).low;
    return HF_OK;
}

/* Identifies the set of a checkpoint's operators. 0: it is missing or cannot be parsed, which the plan
 * finds too. */
static enum hf_status read_operators(const struct hf_gc_target *target, uint64_t id, uint64_t *out,
                                     struct hf_error *err)
{
    const struct hf_metadata_visitor visitor = {.arg = out, .operator_ = add_operator};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};
    struct hf_gc_source file;

    *out = 1;
    enum hf_status status =
        hf_gc_path(path, &why, "%s/chk-%" PRIu64 "/_metadata", target->roots[0], id);
    if (status == HF_OK)
        status = hf_gc_source_open(&file, target->sweep.files, path, &why);
    if (status == HF_OK) {
        status = hf_metadata_read(&file.source, &visitor, &why);
        hf_gc_source_close(&file);
    }
    if (status == HF_OK)
        return HF_OK;
    *out = 0;
    return status == HF_NOT_FOUND || status == HF_INVALID || status == HF_FOREIGN
               ? HF_OK
               : hf_error_set(err, status, "%s", hf_text_or(why.text, hf_status_text(status)));
}

/* The operators of a job do not change while it runs. */
static enum hf_status check_operators(const struct discarding *d, uint64_t id, const char *uri,
                                      struct hf_error *err)
{
    uint64_t operators;

    const enum hf_status status = read_operators(d->target, id, &operators, err);
    if (status != HF_OK || operators == 0 || d->operators == 0 || operators == d->operators)
        return status;
    return hf_error_set(err, HF_CONFLICT,
                        "%.250s has other operators than the job's newest checkpoint, so it may "
                        "belong to another job with this ID. Omit --unlisted, or first delete it "
                        "with `holdfast checkpoints delete`",
                        uri);
}

static enum hf_status discard(const struct discarding *d, const struct hf_gc_checkpoint *one,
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
    if (status != HF_OK || order.result != HF_GC_DISCARD_ACCEPTED)
        return status;
    status = check_unexplained(d, one->id, uri, err);
    return status == HF_OK ? check_operators(d, one->id, uri, err) : status;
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
    enum hf_status status = read_operators(target, target->newest_listed, &d.operators, err);
    if (status == HF_OK)
        status = hf_gc_checkpoints_list(sweep->files, target->roots[0], NULL, &there, err);
    for (size_t i = 0; status == HF_OK && i < there.count; i++)
        status = discard(&d, &there.list[i], err);
    hf_free(there.list);
    return status;
}
