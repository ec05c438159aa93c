/* One value with up to 64 pairs of a revision and the time when it was the newest, oldest
 * first. Few notes are enough: they are used to tell whether something is older than a grace
 * period, not how old it is. */
#include "store/write_times.h"

#include "store/value.h"

#include <string.h>

#define KEY "/times"

enum { VALUE_VERSION = 1 };

struct note {
    uint64_t revision;
    uint64_t ms;
};

/* The notes, oldest first. A value of a later format counts as no notes: deletions that wait by
 * them go on waiting. */
static size_t notes_read(struct hf_keyspace ks, struct note out[HF_TIMES_MAX])
{
    struct hf_entry entry;
    struct hf_reader reader;
    size_t count = 0;

    if (!hf_key_get(ks, KEY, &entry))
        return 0;
    hf_reader_init(&reader, entry.value);
    if (hf_reader_u8(&reader) != VALUE_VERSION)
        return 0;
    while (hf_reader_left(&reader) > 0 && !reader.failed && count < HF_TIMES_MAX) {
        out[count].revision = hf_reader_u64(&reader);
        out[count].ms = hf_reader_u64(&reader);
        count += !reader.failed;
    }
    return count;
}

/* Whether a note counts, asked for one after the other, from the oldest on. One from the future
 * is of a clock that was ahead, and one that is earlier than a note before it of a clock that was
 * behind: with that one, what was written would look older than it is. *newest_ms begins as 0. */
static bool note_counts(const struct note *note, uint64_t now_ms, uint64_t *newest_ms)
{
    if (note->ms > now_ms || note->ms < *newest_ms)
        return false;
    *newest_ms = note->ms;
    return true;
}

/* Drops all notes before the newest one from before needed_ms, and one more if there is no room
 * for another. Returns how many are left. */
static size_t drop_old(struct note notes[HF_TIMES_MAX], size_t count, uint64_t needed_ms,
                       uint64_t now_ms)
{
    uint64_t newest_ms = 0;
    size_t first = 0;

    for (size_t i = 0; i < count; i++) {
        if (note_counts(&notes[i], now_ms, &newest_ms) && notes[i].ms <= needed_ms)
            first = i;
    }
    if (count - first == HF_TIMES_MAX) {
        /* The oldest, unless it shows that the clock was behind afterwards. */
        if (notes[0].ms > notes[1].ms)
            notes[1] = notes[0];
        first = 1;
    }
    memmove(notes, notes + first, (count - first) * sizeof *notes);
    return count - first;
}

void hf_times_note(struct hf_keyspace ks, uint64_t revision, uint64_t now_ms, uint64_t needed_ms,
                   struct hf_txn *txn)
{
    struct note notes[HF_TIMES_MAX];
    hf_auto_buf struct hf_buf value = HF_BUF(1 + HF_TIMES_MAX * sizeof *notes);
    size_t count = drop_old(notes, notes_read(ks, notes), needed_ms, now_ms);

    hf_buf_append_u8(&value, VALUE_VERSION);
    for (size_t i = 0; i < count; i++) {
        hf_buf_append_u64(&value, notes[i].revision);
        hf_buf_append_u64(&value, notes[i].ms);
    }
    hf_buf_append_u64(&value, revision);
    hf_buf_append_u64(&value, now_ms);
    hf_txn_put_buf(txn, KEY, &value, (struct hf_session_id){0});
}

bool hf_times_last(struct hf_keyspace ks, uint64_t *out_revision, uint64_t *out_ms)
{
    struct note notes[HF_TIMES_MAX];
    size_t count = notes_read(ks, notes);

    if (count == 0)
        return false;
    *out_revision = notes[count - 1].revision;
    *out_ms = notes[count - 1].ms;
    return true;
}

uint64_t hf_times_of(struct hf_keyspace ks, uint64_t revision, uint64_t now_ms)
{
    struct note notes[HF_TIMES_MAX];
    size_t count = notes_read(ks, notes);
    uint64_t newest_ms = 0;

    for (size_t i = 0; i < count; i++) {
        if (note_counts(&notes[i], now_ms, &newest_ms) && notes[i].revision >= revision)
            return notes[i].ms;
    }
    return 0;
}
