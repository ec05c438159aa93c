/* The steps are those of a takeover (decisions 2 and 9), without the replay:
 *
 *   1. list the snapshots
 *   2. follow the log to its first free slot, and check that this slot is its end (store/log_end.h)
 *   3. create the note there: it races with the leader's next record and with any candidate's seal
 *   4. list the snapshots again: with a newer one, the slot may have been free only because it was
 *      truncated
 *
 * The note stays after a failure in step 4. In a truncated slot it is as harmless as the seal of a
 * stale candidate, and at the end of the log the next attempt finds it. */
#include "backends/tools/store_fence.h"

#include "backends/common/blob_wait.h"
#include "store/log_end.h"
#include "store/moved.h"

#include <stdio.h>

enum { READ_AHEAD = 32 };

typedef bool (*parse_fn)(const char *name, struct hf_position *out_at);

/* The first slot of an epoch can hold the seal of a stale candidate, beyond the end of the log. */
static bool later_slot_parse(const char *name, struct hf_position *out_at)
{
    return hf_log_name_parse(name, out_at) && out_at->index > 1;
}

static enum hf_status newest_find(const struct hf_store_fence *fence, struct hf_blob_waited *call,
                                  const char *prefix, parse_fn parse, struct hf_position *newest,
                                  struct hf_error *err)
{
    char after[HF_BLOB_NAME_MAX + 1] = "";
    const struct hf_blob_req *list = &call->req;
    struct hf_position at;

    *newest = (struct hf_position){0, 0};
    do {
        hf_blob_list(fence->blob, &call->req, prefix, after, hf_blob_waited_cb);
        enum hf_status status = hf_blob_wait(fence->loop, call, err);
        if (status != HF_OK)
            return hf_error_wrap(err, status, "list %s", prefix);
        for (size_t i = 0; i < list->entry_count; i++) {
            const bool is_valid = parse(list->entries[i].name, &at);
            if (!is_valid && fence->store_id != NULL && parse == hf_snapshot_name_parse)
                return hf_error_set(err, HF_CORRUPT, "%.200s: " HF_SNAPSHOT_NAME_INVALID,
                                    list->entries[i].name);
            if (is_valid && hf_position_compare(at, *newest) > 0)
                *newest = at;
            snprintf(after, sizeof after, "%s", list->entries[i].name);
        }
    } while (list->more && list->entry_count > 0);
    return HF_OK;
}

static enum hf_status object_read(const struct hf_store_fence *fence, struct hf_blob_waited *call,
                                  const char *name, struct hf_error *err)
{
    hf_blob_read(fence->blob, &call->req, name, 0, 0, HF_RECORD_SIZE_MAX, hf_blob_waited_cb);
    enum hf_status status = hf_blob_wait(fence->loop, call, err);

    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "%s", name);
}

static enum hf_status note_keep(struct hf_store_fence *fence, const struct hf_buf *note,
                                struct hf_error *err)
{
    hf_buf_release(&fence->note);
    hf_buf_init(&fence->note, HF_RECORD_SIZE_MAX);
    return hf_buf_append(&fence->note, note->data, note->size)
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory while reading the store");
}

static enum hf_status snapshot_recheck(const struct hf_store_fence *fence,
                                       struct hf_blob_waited *call, struct hf_error *err)
{
    struct hf_position snapshot;
    enum hf_status status =
        newest_find(fence, call, "snap/", hf_snapshot_name_parse, &snapshot, err);

    if (status == HF_OK && hf_position_compare(snapshot, fence->snapshot) != 0)
        return hf_error_set(err, HF_CONFLICT, "a daemon has written a snapshot; stop all replicas");
    return status;
}

/* Advances `at` past the record that `read` has found there. A note leaves `at` as it is. */
static enum hf_status slot_take(struct hf_store_fence *fence, struct hf_blob_waited *read,
                                struct hf_position *at, struct hf_error *err)
{
    struct hf_record record;

    hf_log_name(*at, fence->slot);
    enum hf_status status = hf_blob_wait(fence->loop, read, err);
    if (status == HF_OK && hf_moved_is_note(hf_buf_bytes(&read->req.data))) {
        fence->is_set = true;
        return note_keep(fence, &read->req.data, err);
    }
    if (status == HF_OK)
        status = hf_record_decode(hf_buf_bytes(&read->req.data), &record, err);
    fence->next.at = *at;
    if (status == HF_OK && fence->store_id != NULL)
        status = hf_record_check(&record, &fence->next, err);
    if (status == HF_OK && fence->contents != NULL)
        status = hf_store_contents_apply(fence->contents, &record, err);
    if (status != HF_OK)
        return hf_error_wrap(err,
                             status == HF_FOREIGN || status == HF_TOO_LARGE ? HF_CORRUPT : status,
                             "%s", fence->slot);
    fence->next.chain = record.hash;
    if (record.kind == HF_RECORD_SEAL)
        fence->next.owner = record.nonce;
    *at = record.kind == HF_RECORD_SEAL ? (struct hf_position){at->epoch + 1, 1}
                                        : (struct hf_position){at->epoch, at->index + 1};
    return HF_OK;
}

/* Reads the next `count` slots at once, and follows them to the end of the epoch at most. */
static enum hf_status slots_follow(struct hf_store_fence *fence, size_t count,
                                   struct hf_position *at, struct hf_error *err)
{
    struct hf_blob_waited reads[READ_AHEAD] = {0};
    const struct hf_position first = *at;
    enum hf_status status = HF_OK;
    char name[HF_LOG_NAME_SIZE];

    for (size_t i = 0; i < count; i++) {
        hf_log_name((struct hf_position){first.epoch, first.index + i}, name);
        hf_blob_read(fence->blob, &reads[i].req, name, 0, 0, HF_RECORD_SIZE_MAX, hf_blob_waited_cb);
    }
    for (size_t i = 0; i < count; i++) {
        if (status == HF_OK && !fence->is_set && at->epoch == first.epoch)
            status = slot_take(fence, &reads[i], at, err);
        else
            (void)!hf_blob_wait(fence->loop, &reads[i], NULL);
        hf_blob_req_release(&reads[i].req);
    }
    return status;
}

/* Advances `at` to a free slot or a note. The log is known to reach `last`. */
static enum hf_status log_follow(struct hf_store_fence *fence, struct hf_position *at,
                                 struct hf_position last, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    while (status == HF_OK && !fence->is_set)
        status = slots_follow(fence, hf_position_compare(*at, last) < 0 ? READ_AHEAD : 1, at, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status end_request(const struct hf_store_fence *fence, struct hf_blob_waited *call,
                                  struct hf_log_end *end, struct hf_error *err)
{
    const struct hf_blob_req *req = &call->req;
    char name[HF_LOG_NAME_SIZE];
    enum hf_status status;
    bool ok;

    if (end->step == HF_LOG_END_LIST) {
        hf_blob_list(fence->blob, &call->req, end->prefix, end->after, hf_blob_waited_cb);
        status = hf_blob_wait(fence->loop, call, err);
        if (status != HF_OK)
            return hf_error_wrap(err, status, "list %s", end->prefix);
        ok = hf_log_end_listed(end, req->entries, req->entry_count, req->more,
                               fence->contents->state);
    } else {
        hf_log_name(end->first, name);
        status = object_read(fence, call, name, err);
        if (status != HF_OK && status != HF_NOT_FOUND && status != HF_TOO_LARGE)
            return status;
        ok =
            hf_log_end_read(end, status == HF_OK ? hf_buf_bytes(&req->data) : (struct hf_bytes){0});
    }
    return ok ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory while reading the store");
}

/* `at` is a free slot, and `contents` has all records before it. */
static enum hf_status end_check(struct hf_store_fence *fence, struct hf_blob_waited *call,
                                struct hf_position at, struct hf_error *err)
{
    const struct hf_log_replayed replayed = {.snapshot = fence->snapshot,
                                             .is_restored = fence->contents->is_restored,
                                             .has_data = fence->contents->has_data,
                                             .free_slot = at};
    enum hf_status status = HF_OK;
    struct hf_log_end end;

    hf_log_end_begin(&end, &replayed);
    while (status == HF_OK && (end.step == HF_LOG_END_LIST || end.step == HF_LOG_END_READ))
        status = end_request(fence, call, &end, err);
    if (status != HF_OK || !hf_log_end_is_loss(&end))
        return status;
    status = object_read(fence, call, fence->slot, err);
    if (status == HF_OK)
        return hf_error_set(err, HF_CONFLICT, "a daemon is writing to the log; stop all replicas");
    if (status != HF_NOT_FOUND)
        return status;
    fence->has_no_log = end.step == HF_LOG_END_NO_LOG;
    status = hf_log_end_error(&end, err);
    return fence->has_no_log ? status : hf_error_wrap(err, status, "%s", fence->slot);
}

/* Call it after the snapshot was loaded. */
static enum hf_status history_begin(struct hf_store_fence *fence, struct hf_error *err)
{
    const struct hf_snapshot_head *head = &fence->contents->head;
    char name[HF_LOG_NAME_SIZE];

    fence->next = (struct hf_log_slot){
        .store_id = *fence->store_id, .chain = head->hash, .owner = head->nonce};
    if (fence->snapshot.index == 0 ||
        hf_snapshot_head_check(head, fence->store_id, fence->snapshot, err) == HF_OK)
        return HF_OK;
    hf_snapshot_name(fence->snapshot, name);
    return hf_error_wrap(err, HF_CORRUPT, "%s", name);
}

static enum hf_status end_find(struct hf_store_fence *fence, struct hf_blob_waited *call,
                               struct hf_error *err)
{
    struct hf_position last;

    enum hf_status status = object_read(fence, call, HF_MOVED_NAME, err);
    if (status == HF_OK)
        status = note_keep(fence, &call->req.data, err);
    if (status == HF_OK || status == HF_NOT_FOUND)
        status = newest_find(fence, call, "snap/", hf_snapshot_name_parse, &fence->snapshot, err);
    if (status == HF_OK)
        status = newest_find(fence, call, "log/", later_slot_parse, &last, err);
    if (status == HF_OK && fence->contents != NULL)
        status =
            hf_store_contents_load(fence->contents, fence->loop, fence->blob, fence->snapshot, err);
    if (status == HF_OK && fence->contents != NULL && fence->store_id != NULL)
        status = history_begin(fence, err);
    if (status != HF_OK)
        return status;
    struct hf_position at = last;
    if (fence->contents != NULL || hf_position_compare(last, fence->snapshot) <= 0)
        at = (struct hf_position){fence->snapshot.epoch, fence->snapshot.index + 1};
    status = log_follow(fence, &at, last, err);
    if (status == HF_OK && fence->contents != NULL && !fence->is_set)
        status = end_check(fence, call, at, err);
    return status;
}

enum hf_status hf_store_fence_find(struct hf_store_fence *fence, struct hf_error *err)
{
    struct hf_blob_waited call = {0};
    enum hf_status status = end_find(fence, &call, err);
    struct hf_error why = {0};

    /* A log that was truncated meanwhile looks corrupt. */
    if (status == HF_CORRUPT && snapshot_recheck(fence, &call, &why) != HF_OK) {
        *err = why;
        status = why.status;
    }
    hf_blob_req_release(&call.req);
    return status;
}

/* HF_EXISTS: the object has other bytes. A full disk is a reason for a move, so the note may use
 * the reserve. */
static enum hf_status note_write(const struct hf_store_fence *fence, struct hf_blob_waited *call,
                                 const char *name, struct hf_bytes note, struct hf_error *err)
{
    call->req.uses_reserve = true;
    hf_blob_create(fence->blob, &call->req, name, note, hf_blob_waited_cb);
    enum hf_status status = hf_blob_wait(fence->loop, call, err);
    if (status != HF_OK && status != HF_EXISTS && status != HF_UNKNOWN)
        return hf_error_wrap(err, status, "%s", name);
    status = object_read(fence, call, name, err);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_UNAVAILABLE, "%s: the write was not confirmed", name);
    if (status == HF_OK && !hf_bytes_equal(hf_buf_bytes(&call->req.data), note))
        return hf_error_set(err, HF_EXISTS, "%s already exists with different content", name);
    return status;
}

static enum hf_status notes_write(const struct hf_store_fence *fence, struct hf_blob_waited *call,
                                  struct hf_bytes note, struct hf_error *err)
{
    enum hf_status status = note_write(fence, call, fence->slot, note, err);

    if (status == HF_OK)
        status = snapshot_recheck(fence, call, err);
    if (status != HF_OK)
        return status;
    status = note_write(fence, call, HF_MOVED_NAME, note, err);
    if (status != HF_OK)
        return status == HF_EXISTS ? (err->status = HF_CONFLICT) : status;
    /* An attempt that was killed may have left a note that is not durable yet. */
    hf_blob_settle(fence->blob, &call->req, hf_blob_waited_cb);
    return hf_blob_wait(fence->loop, call, err);
}

enum hf_status hf_store_fence_set(struct hf_store_fence *fence, struct hf_bytes note,
                                  struct hf_error *err)
{
    struct hf_blob_waited call = {0};
    enum hf_status status = notes_write(fence, &call, note, err);

    hf_blob_req_release(&call.req);
    return status;
}

void hf_store_fence_release(struct hf_store_fence *fence)
{
    hf_buf_release(&fence->note);
}
