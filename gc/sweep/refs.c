/* A hash set with open addressing. The hash of a name is its key, and its lower half is
 * the first slot to look at. The table doubles at 7/8 full, so that a search ends at a
 * free slot. */
#include "gc/sweep/refs.h"

#include "base/hash.h"
#include "base/memory.h"

#include <string.h>

/* Small, because one pass may hold the sets of a thousand jobs. */
enum { CAPACITY_MIN = 64 };

void hf_gc_refs_init(struct hf_gc_refs *refs, size_t count_max)
{
    memset(refs, 0, sizeof *refs);
    refs->count_max = count_max;
}

void hf_gc_refs_release(struct hf_gc_refs *refs)
{
    size_t count_max = refs->count_max;

    hf_free(refs->slots);
    hf_gc_refs_init(refs, count_max);
}

/* All zeros mean a free slot, so that value becomes 1. */
struct hf_gc_ref hf_gc_ref_of(struct hf_bytes name)
{
    struct hf_hash hash = hf_hash_of(name);
    struct hf_gc_ref ref;

    memcpy(&ref, hash.bytes, sizeof ref);
    if (ref.high == 0 && ref.low == 0)
        ref.low = 1;
    return ref;
}

/* The slot that holds ref, or the free one where it belongs. */
static struct hf_gc_ref *slot_find(struct hf_gc_ref *slots, size_t capacity, struct hf_gc_ref ref)
{
    size_t at = (size_t)ref.low & (capacity - 1);

    while ((slots[at].high != 0 || slots[at].low != 0) &&
           (slots[at].high != ref.high || slots[at].low != ref.low))
        at = (at + 1) & (capacity - 1);
    return &slots[at];
}

/* Doubles the table. On failure the old one is still complete. */
static bool refs_grow(struct hf_gc_refs *refs)
{
    size_t capacity = refs->capacity == 0 ? CAPACITY_MIN : refs->capacity * 2;
    struct hf_gc_ref *slots = hf_calloc(capacity, sizeof *slots);

    if (slots == NULL)
        return false;
    for (size_t i = 0; i < refs->capacity; i++) {
        if (refs->slots[i].high != 0 || refs->slots[i].low != 0)
            *slot_find(slots, capacity, refs->slots[i]) = refs->slots[i];
    }
    hf_free(refs->slots);
    refs->slots = slots;
    refs->capacity = capacity;
    return true;
}

static bool refs_has(const struct hf_gc_refs *refs, struct hf_gc_ref ref)
{
    if (refs->count == 0)
        return false;
    const struct hf_gc_ref *slot = slot_find(refs->slots, refs->capacity, ref);
    return slot->high != 0 || slot->low != 0;
}

enum hf_status hf_gc_refs_add_ref(struct hf_gc_refs *refs, struct hf_gc_ref ref)
{
    if (refs_has(refs, ref))
        return HF_OK;
    if (refs->count == refs->count_max)
        return HF_TOO_LARGE;
    if (refs->count + 1 > refs->capacity / 8 * 7 && !refs_grow(refs))
        return HF_NO_MEMORY;
    *slot_find(refs->slots, refs->capacity, ref) = ref;
    refs->count++;
    return HF_OK;
}

enum hf_status hf_gc_refs_add(struct hf_gc_refs *refs, struct hf_bytes name)
{
    return hf_gc_refs_add_ref(refs, hf_gc_ref_of(name));
}

bool hf_gc_refs_has(const struct hf_gc_refs *refs, struct hf_bytes name)
{
    return refs->count > 0 && refs_has(refs, hf_gc_ref_of(name));
}

bool hf_gc_refs_are_in(const struct hf_gc_refs *refs, const struct hf_gc_refs *other)
{
    for (size_t i = 0; i < refs->capacity; i++) {
        if ((refs->slots[i].high != 0 || refs->slots[i].low != 0) &&
            !refs_has(other, refs->slots[i]))
            return false;
    }
    return true;
}
