/* gc/sweep/refs.h: a set of names that keeps only their hashes, 16 bytes for each, so that
 * the files of folders with millions of them can be remembered.
 *
 * Two names with the same hash count as one. The sets hold names of files that are
 * kept, so that a collision could only keep a file too many; with 128 bits it does not
 * happen in practice. */
#ifndef HF_GC_SWEEP_REFS_H
#define HF_GC_SWEEP_REFS_H

#include "base/bytes.h"

/* The first 16 bytes of a name's hash. */
struct hf_gc_ref {
    uint64_t high;
    uint64_t low;
};
struct hf_gc_ref hf_gc_ref_of(struct hf_bytes name);

/* The set. Made by hf_gc_refs_init, its memory freed by hf_gc_refs_release. Names cannot be taken
 * out one by one, and the set cannot list them: it has only their hashes. */
struct hf_gc_refs {
    /* Open addressing; the capacity is a power of two, and a slot of zeros is free. */
    struct hf_gc_ref *slots;
    size_t capacity;
    size_t count;
    /* Names that may be added; beyond that hf_gc_refs_add answers HF_TOO_LARGE. */
    size_t count_max;
};

/* Takes no memory before the first name is added. */
void hf_gc_refs_init(struct hf_gc_refs *refs, size_t count_max);
/* Frees the memory. The set is empty afterwards and can be used again. */
void hf_gc_refs_release(struct hf_gc_refs *refs);

/* Adds a name; HF_OK also if it was there. HF_TOO_LARGE: the set is full. HF_NO_MEMORY.
 * After a failure the set is as it was. */
HF_MUST_USE enum hf_status hf_gc_refs_add(struct hf_gc_refs *refs, struct hf_bytes name);
/* The same for a name that was hashed before. `ref` has to come from hf_gc_ref_of, which never
 * gives all zeros. */
HF_MUST_USE enum hf_status hf_gc_refs_add_ref(struct hf_gc_refs *refs, struct hf_gc_ref ref);
bool hf_gc_refs_has(const struct hf_gc_refs *refs, struct hf_bytes name);
/* Whether all names of `refs` are in `other` as well. True for an empty set. */
bool hf_gc_refs_are_in(const struct hf_gc_refs *refs, const struct hf_gc_refs *other);

#endif
