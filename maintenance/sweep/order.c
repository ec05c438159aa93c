#include "maintenance/sweep/order.h"

#include "base/memory.h"
#include "maintenance/executor/original_times.h"
#include "maintenance/sweep/needs.h"
#include "maintenance/verify/lineage.h"

enum hf_status hf_gc_target_newest(struct hf_gc_target *target,
                                   const struct hf_gc_checkpoints *checkpoints, uint64_t *out_id,
                                   struct hf_error *err)
{
    const struct hf_gc_needs *needs = target->needs;
    struct hf_files_by_uri mounted = {0};
    const struct hf_lineage_directory directory = {
        needs != NULL && needs->storages != NULL ? needs->storages : &mounted,
        target->sweep.settings.job, target->uri, checkpoints->count};
    hf_auto_free struct hf_dated_checkpoint *dated =
        hf_calloc(checkpoints->count + 1, sizeof *dated);

    if (dated == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0; i < checkpoints->count; i++)
        dated[i] = (struct hf_dated_checkpoint){checkpoints->list[i].id,
                                                checkpoints->list[i].modified_ms, i};
    hf_lineage_sort(&directory, dated);
    *out_id = dated[0].id;
    target->rival_id = 0;
    for (size_t i = 1; target->checks_order && target->rival_id == 0 && i < checkpoints->count;
         i++) {
        if (hf_lineage_is_undecided(&directory, &dated[0], &dated[i]))
            target->rival_id = dated[i].id;
    }
    return HF_OK;
}

enum hf_status hf_gc_target_order(void *target, struct hf_gc_checkpoints *checkpoints,
                                  uint64_t *out_id, struct hf_error *err)
{
    const struct hf_gc_target *own = target;
    const struct hf_original_times times = {.notes.files = own->sweep.files,
                                            .skips_plans = own->sweep.listed_count > 0};
    const enum hf_status status =
        hf_original_times_apply(times, own->sweep.roots[0], checkpoints, err);

    return status == HF_OK ? hf_gc_target_newest(target, checkpoints, out_id, err) : status;
}
