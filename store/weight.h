/* store/weight.h: what an entry counts as, for quotas.
 *
 * Each node of a keyspace holds the sum of the entries below it, so the use of a namespace is
 * known without walking its keys. An entry must therefore weigh the same whenever it is asked. */
#ifndef HF_STORE_WEIGHT_H
#define HF_STORE_WEIGHT_H

#include "base/bytes.h"

/* Of one entry, or the sum over many. */
struct hf_weight {
    uint64_t bytes; /* keys and values */
    uint32_t entries;
    uint32_t jobs; /* entries that name a job graph or an application */
    /* Objects that entries name: job graphs and applications, each rounded up. */
    uint64_t stored_kib;
    uint32_t clusters; /* registered ones */
    uint32_t results;  /* of jobs and applications */
};

/* Bytes that an entry takes beside its key and value: the node of the tree, the header of the
 * payload, and the allocator's overhead for both. */
enum { HF_ENTRY_OVERHEAD = 144 };
/* Bytes that a job takes in the leader's tables, such as those of the restorability checks. */
enum { HF_JOB_OVERHEAD = 640 };

static inline uint64_t hf_weight_memory(struct hf_weight weight)
{
    return weight.bytes + (uint64_t)weight.entries * HF_ENTRY_OVERHEAD +
           (uint64_t)weight.jobs * HF_JOB_OVERHEAD;
}

/* What an entry adds to the use of its namespace. Keys are those of docs/internals/storage-format.md;
 * others weigh their bytes only. */
struct hf_weight hf_weight_of(struct hf_bytes key, struct hf_bytes value);
void hf_weight_add(struct hf_weight *sum, struct hf_weight more);
/* a minus b. The caller makes sure that b is a part of a: nothing is clamped at 0. */
struct hf_weight hf_weight_less(struct hf_weight a, struct hf_weight b);

#endif
