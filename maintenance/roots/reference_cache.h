/* maintenance/roots/reference_cache.h: remembers which directories a checkpoint references outside
 * its own job directory. Most checkpoints reference none, so references.h can skip them without a
 * request when a deletion is about another directory. One thread at a time may use a cache. */
#ifndef HF_MAINTENANCE_ROOTS_REFERENCE_CACHE_H
#define HF_MAINTENANCE_ROOTS_REFERENCE_CACHE_H

#include "gc/sweep/refs.h"

struct hf_reference_cache;

/* NULL: no memory. The other functions treat NULL as a cache that is always empty. */
struct hf_reference_cache *hf_reference_cache_new(void);
void hf_reference_cache_free(struct hf_reference_cache *cache);

/* `texts` is a sequence of NUL-terminated strings. It is copied, and replaces the key's entry. If
 * the cache is full, entries that were not used recently are dropped. */
void hf_reference_cache_put(struct hf_reference_cache *cache, struct hf_gc_ref key,
                            uint64_t checkpoint, struct hf_bytes texts);
/* False: there is no entry. *out_texts is valid until the next call of hf_reference_cache_put. */
bool hf_reference_cache_get(struct hf_reference_cache *cache, struct hf_gc_ref key,
                            uint64_t *out_checkpoint, struct hf_bytes *out_texts);

#endif
