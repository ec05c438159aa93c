/* Collects files for one call to the storage. Each file has its own outcome: a call for
 * a thousand objects may fail for three of them. The callback is called for all of
 * them, and the first failure is what the caller gets. */
#include "maintenance/executor/batch.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "maintenance/storage/activity.h"

#include <string.h>

struct hf_gc_batch {
    struct hf_gc_files *files;
    bool moves;
    bool fresh;
    hf_gc_batch_cb cb;
    void *arg;
    bool many;
    /* How many files make a call; 1 where the storage takes one at a time. */
    size_t most;
    size_t count;
    struct hf_gc_batched items[HF_GC_BATCH_MAX];
    /* The arguments and answers of the call under way. */
    union {
        struct hf_gc_stat checks[HF_GC_BATCH_MAX];
        const char *paths[HF_GC_BATCH_MAX];
        struct hf_gc_move moves[HF_GC_BATCH_MAX];
    } call;
    enum hf_status answers[HF_GC_BATCH_MAX];
    /* The outcome of each item. */
    enum hf_status each[HF_GC_BATCH_MAX];
};

struct hf_gc_batch *hf_gc_batch_new(struct hf_gc_files *files, bool moves, bool fresh,
                                    uint64_t most, hf_gc_batch_cb cb, void *arg)
{
    struct hf_gc_batch *batch = hf_calloc(1, sizeof *batch);
    if (batch == NULL)
        return NULL;
    batch->files = files;
    batch->moves = moves;
    batch->fresh = fresh;
    batch->cb = cb;
    batch->arg = arg;
    batch->many = moves ? files->ops->destructive->move_many != NULL
                        : files->ops->destructive->remove_many != NULL;
    batch->most = !batch->many ? 1 : most > 0 && most < HF_GC_BATCH_MAX ? most : HF_GC_BATCH_MAX;
    return batch;
}

static void forget(struct hf_gc_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        hf_free(batch->items[i].from);
        hf_free(batch->items[i].to);
    }
    batch->count = 0;
}

void hf_gc_batch_free(struct hf_gc_batch *batch)
{
    if (batch == NULL)
        return;
    forget(batch);
    hf_free(batch);
}

bool hf_gc_batch_is_many(const struct hf_gc_batch *batch)
{
    return batch->many;
}

enum hf_status hf_gc_batch_add(struct hf_gc_batch *batch, const struct hf_gc_batched *item,
                               struct hf_error *err)
{
    struct hf_gc_batched *copy = &batch->items[batch->count];

    *copy = *item;
    copy->from = hf_strdup(item->from);
    copy->to = item->to != NULL ? hf_strdup(item->to) : NULL;
    if (copy->from == NULL || (copy->to == NULL && item->to != NULL)) {
        hf_free(copy->from);
        hf_free(copy->to);
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    }
    batch->count++;
    return batch->count == batch->most ? hf_gc_batch_flush(batch, err) : HF_OK;
}

static enum hf_status outcome_of_check(struct hf_gc_batched *item, const struct hf_gc_stat *now)
{
    if (now->status != HF_OK && !now->is_other)
        return now->status;
    item->has_changed =
        item->check == HF_GC_CHECK_UNCHANGED &&
        (now->is_other || now->size != item->size || now->modified_ms != item->modified_ms) &&
        !HF_MUTANT(executor_ignores_changes);
    return item->has_changed ? HF_CONFLICT : HF_OK;
}

/* Sets `each` to HF_OK for the files that may go. */
static enum hf_status check(struct hf_gc_batch *batch, struct hf_error *err)
{
    size_t count = 0;

    for (size_t i = 0; i < batch->count; i++) {
        if (batch->items[i].check != HF_GC_CHECK_NOTHING)
            batch->call.checks[count++].path = batch->items[i].from;
    }
    enum hf_status status = hf_gc_files_stat_many(batch->files, batch->call.checks, count, err);
    for (size_t i = 0, at = 0; status == HF_OK && i < batch->count; i++) {
        struct hf_gc_batched *item = &batch->items[i];
        batch->each[i] = item->check == HF_GC_CHECK_NOTHING
                             ? HF_OK
                             : outcome_of_check(item, &batch->call.checks[at++]);
        if (batch->each[i] == HF_INVALID)
            hf_error_set(err, HF_INVALID, "%.300s: the name is too long or invalid", item->from);
    }
    return status;
}

/* Makes one call for all files that may go. Every outcome is HF_INTERNAL until the storage reports
 * it, for a storage that gives up half way. */
static void call(struct hf_gc_batch *batch, struct hf_error *err)
{
    const struct hf_destructive_ops *ops = batch->files->ops->destructive;
    const struct hf_gc_batched *first = &batch->items[0];
    size_t count = 0;

    for (size_t i = 0; i < batch->count; i++) {
        const struct hf_gc_batched *item = &batch->items[i];
        if (batch->each[i] != HF_OK)
            continue;
        if (batch->moves)
            batch->call.moves[count] =
                (struct hf_gc_move){item->from, item->to, item->size, item->written_ms};
        else
            batch->call.paths[count] = item->from;
        batch->answers[count++] = HF_INTERNAL;
    }
    if (count == 0)
        return;
    if (!batch->many)
        batch->answers[0] = batch->moves ? ops->move(batch->files, first->from, first->to, err)
                                         : ops->remove(batch->files, first->from, err);
    else if (batch->moves)
        ops->move_many(batch->files, batch->call.moves, count, batch->fresh, batch->answers, err);
    else
        ops->remove_many(batch->files, batch->call.paths, count, batch->answers, err);
    for (size_t i = 0, at = 0; i < batch->count; i++) {
        if (batch->each[i] == HF_OK)
            batch->each[i] = batch->answers[at++];
        hf_activity_add(batch->moves ? HF_ACTIVITY_MOVED : HF_ACTIVITY_DELETED,
                        batch->each[i] == HF_OK);
    }
}

enum hf_status hf_gc_batch_flush(struct hf_gc_batch *batch, struct hf_error *err)
{
    enum hf_status worst = HF_OK;
    struct hf_error said = {0};

    if (batch->count == 0)
        return HF_OK;
    enum hf_status checked = check(batch, err);
    if (checked != HF_OK) {
        forget(batch);
        return checked;
    }
    call(batch, err);
    /* The first failure is the one that the caller sees. */
    for (size_t i = 0; i < batch->count; i++) {
        struct hf_error own = *err;
        enum hf_status status = batch->cb(batch->arg, &batch->items[i], batch->each[i], &own);
        if (status != HF_OK && worst == HF_OK) {
            worst = status;
            said = own;
        }
    }
    forget(batch);
    if (worst != HF_OK)
        *err = said;
    return worst;
}

enum hf_status hf_gc_batched_audit(struct hf_gc_store *store, const char *id,
                                   const struct hf_gc_batched *item, struct hf_error *err)
{
    return hf_gc_store_audit(
        store,
        json_pack("{s:s, s:s, s:s, s:I, s:s}", "action", item->to != NULL ? "trash" : "delete",
                  "plan", id, "path", item->from, "size", (json_int_t)item->size, "reason",
                  item->reason),
        err);
}
