/*   1. list log/ after the free slot; without DATA after the snapshot, from the snapshot's record on
 *   2. if later epochs have only first slots, read the last of them
 *   3. if the store looks new or newly restored, list payload/ */
#include "store/log_end.h"

#include "base/mutant.h"
#include "store/backup_state.h"

#include <stdio.h>
#include <string.h>

#define LOG_PREFIX "log/"
#define ACCEPTED_SUFFIX ".lost"

enum { ACCEPTED_NAME_SIZE = HF_LOG_NAME_SIZE + sizeof ACCEPTED_SUFFIX };

bool hf_log_end_is_restored(const struct hf_snapshot_head *head)
{
    static const struct hf_hash no_record;

    return head->at.index == 1 && hf_hash_equal(&head->hash, &no_record);
}

/* Truncation stops at the second-newest snapshot, so the record of the newest one stays. */
static bool snapshot_has_record(const struct hf_log_replayed *replayed)
{
    return replayed->snapshot.index != 0 && !replayed->is_restored;
}

/* The object with which an operator accepts the loss of the log. Its name depends on the snapshot, so
 * it does not apply after the next one. */
static void accepted_name(const struct hf_log_end *end, char out[ACCEPTED_NAME_SIZE])
{
    const struct hf_position snapshot = end->replayed.snapshot;
    char slot[HF_LOG_NAME_SIZE];

    hf_log_name((struct hf_position){snapshot.epoch, snapshot.index + 1}, slot);
    snprintf(out, ACCEPTED_NAME_SIZE, "%s" ACCEPTED_SUFFIX, slot);
}

void hf_log_end_begin(struct hf_log_end *end, const struct hf_log_replayed *replayed)
{
    struct hf_position after = replayed->free_slot;

    *end = (struct hf_log_end){.step = HF_LOG_END_LIST,
                               .prefix = LOG_PREFIX,
                               .replayed = *replayed,
                               .may_end_here = replayed->has_data};
    if (!replayed->has_data) {
        after = replayed->snapshot;
        after.index = snapshot_has_record(replayed) ? after.index - 1 : after.index + 1;
    }
    hf_log_name(after, end->after);
}

static void loss_found(struct hf_log_end *end, enum hf_log_end_step step, const char *witness)
{
    end->step = step;
    snprintf(end->witness, sizeof end->witness, "%s", witness);
}

/* No record follows the free slot. */
static void log_has_no_hole(struct hf_log_end *end)
{
    if (end->may_end_here) {
        end->step = HF_LOG_END_INTACT;
    } else if (snapshot_has_record(&end->replayed)) {
        end->step = HF_LOG_END_NO_LOG;
        hf_snapshot_name(end->replayed.snapshot, end->witness);
    } else {
        end->step = HF_LOG_END_LIST;
        end->prefix = "payload/";
        end->after[0] = '\0';
    }
}

/* A leader sends a record when the previous one is confirmed, and a candidate seals an epoch when it
 * has read all of it. So a slot proves that all earlier slots were written, except for the first slot
 * of a later epoch: a candidate with an old list of snapshots may have left its seal there. */
static bool shows_a_hole(struct hf_position free_slot, struct hf_position later)
{
    return later.epoch == free_slot.epoch || later.index > 1 || HF_MUTANT(first_slot_shows_a_hole);
}

static void log_listed(struct hf_log_end *end, const struct hf_blob_entry *entries, size_t count,
                       bool is_last)
{
    const struct hf_log_replayed *replayed = &end->replayed;
    char accepted[ACCEPTED_NAME_SIZE];
    struct hf_position at;

    accepted_name(end, accepted);
    for (size_t i = 0; i < count; i++) {
        if (!hf_log_name_parse(entries[i].name, &at)) {
            end->may_end_here |= strcmp(entries[i].name, accepted) == 0;
        } else if (hf_position_compare(at, replayed->free_slot) <= 0) {
            end->may_end_here |= hf_position_compare(at, replayed->snapshot) == 0;
        } else if (shows_a_hole(replayed->free_slot, at)) {
            loss_found(end, HF_LOG_END_HOLE, entries[i].name);
            return;
        } else {
            end->first = at;
        }
    }
    if (is_last && end->first.index != 0)
        end->step = HF_LOG_END_READ;
    else if (is_last)
        log_has_no_hole(end);
}

/* A restore writes the payloads of its snapshot. Only a leader writes others, and only after its
 * first record. */
static bool payloads_listed(struct hf_log_end *end, const struct hf_blob_entry *entries,
                            size_t count, bool is_last, struct hf_keyspace state)
{
    static const struct hf_session_id no_owner;
    struct hf_keyspace restored = {0};
    struct hf_payload_info payload;
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    bool ok = true;

    hf_keyspace_seek(&iter, state, (struct hf_bytes){0});
    while (ok && count > 0 && hf_keyspace_next(&iter, &entry)) {
        if (hf_backup_payload(&entry, &payload))
            ok = hf_keyspace_put(&restored, HF_BYTES_OF_STRING(payload.blob), (struct hf_bytes){0},
                                 no_owner, 1);
    }
    for (size_t i = 0; ok && i < count && end->step == HF_LOG_END_LIST; i++) {
        if (!hf_keyspace_get(restored, HF_BYTES_OF_STRING(entries[i].name), &entry))
            loss_found(end, HF_LOG_END_NO_LOG, entries[i].name);
    }
    hf_keyspace_unref(restored);
    if (ok && is_last && end->step == HF_LOG_END_LIST)
        end->step = HF_LOG_END_INTACT;
    return ok;
}

bool hf_log_end_listed(struct hf_log_end *end, const struct hf_blob_entry *entries, size_t count,
                       bool more, struct hf_keyspace state)
{
    const bool is_last = !more || count == 0;

    if (strcmp(end->prefix, LOG_PREFIX) == 0)
        log_listed(end, entries, count, is_last);
    else if (!payloads_listed(end, entries, count, is_last, state))
        return false;
    if (!is_last) /* also after a foreign name, because slots may follow it */
        snprintf(end->after, sizeof end->after, "%s", entries[count - 1].name);
    return true;
}

/* A stale candidate writes only seals. DATA proves that the previous epoch was sealed at its end. */
bool hf_log_end_read(struct hf_log_end *end, struct hf_bytes bytes)
{
    struct hf_record record;
    const enum hf_status status =
        bytes.size > 0 ? hf_record_decode(bytes, &record, NULL) : HF_NOT_FOUND;

    if (status == HF_NO_MEMORY)
        return false;
    if (status == HF_OK && record.kind == HF_RECORD_DATA) {
        end->step = HF_LOG_END_HOLE;
        hf_log_name(end->first, end->witness);
    } else {
        log_has_no_hole(end);
    }
    return true;
}

bool hf_log_end_is_loss(const struct hf_log_end *end)
{
    return end->step == HF_LOG_END_HOLE || end->step == HF_LOG_END_NO_LOG;
}

enum hf_status hf_log_end_error(const struct hf_log_end *end, struct hf_error *err)
{
    char accepted[ACCEPTED_NAME_SIZE];

    if (end->step == HF_LOG_END_HOLE)
        return hf_error_set(
            err, HF_CORRUPT,
            "missing, although the later object %.60s exists: the store has lost data",
            end->witness);
    accepted_name(end, accepted);
    return hf_error_set(err, HF_CORRUPT,
                        "the log is missing, although %.60s exists: the store has lost data; "
                        "nothing was changed. Restore the lost objects or a backup, or accept the "
                        "loss by creating %s; see 'A missing log' in docs/operations/README.md",
                        end->witness, accepted);
}
