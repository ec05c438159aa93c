#include "maintenance/roots/reference_cache.h"

#include "base/hash_table.h"

#include <string.h>

/* An entry without texts takes about 100 bytes. */
enum { CACHE_BYTES_MAX = 32 * 1024 * 1024 };

struct cached {
    struct hf_gc_ref key;
    uint64_t checkpoint;
    size_t size;
    bool is_used; /* since the last eviction */
    bool not_added;
    UT_hash_handle hh;
    uint8_t texts[];
};

struct hf_reference_cache {
    struct cached *all;
    size_t bytes;
};

struct hf_reference_cache *hf_reference_cache_new(void)
{
    return hf_calloc(1, sizeof(struct hf_reference_cache));
}

static void drop(struct hf_reference_cache *cache, struct cached *item)
{
    HASH_DEL(cache->all, item);
    cache->bytes -= sizeof *item + item->size;
    hf_free(item);
}

static void evict(struct hf_reference_cache *cache, bool everything)
{
    struct cached *item;
    struct cached *next;

    HASH_ITER(hh, cache->all, item, next)
    {
        if (item->is_used && !everything)
            item->is_used = false;
        else
            drop(cache, item);
    }
}

void hf_reference_cache_free(struct hf_reference_cache *cache)
{
    if (cache == NULL)
        return;
    evict(cache, true);
    hf_free(cache);
}

static struct cached *find(const struct hf_reference_cache *cache, struct hf_gc_ref key)
{
    struct cached *item;

    HASH_FIND(hh, cache->all, &key, sizeof key, item);
    return item;
}

void hf_reference_cache_put(struct hf_reference_cache *cache, struct hf_gc_ref key,
                            uint64_t checkpoint, struct hf_bytes texts)
{
    size_t bytes = sizeof(struct cached) + texts.size;

    if (cache == NULL)
        return;
    struct cached *item = find(cache, key);
    if (item != NULL)
        drop(cache, item);
    if (cache->bytes + bytes > CACHE_BYTES_MAX)
        evict(cache, false);
    item = cache->bytes + bytes <= CACHE_BYTES_MAX ? hf_calloc(1, bytes) : NULL;
    if (item == NULL)
        return;
    item->key = key;
    item->checkpoint = checkpoint;
    item->size = texts.size;
    item->is_used = true;
    if (texts.size > 0)
        memcpy(item->texts, texts.data, texts.size);
    HASH_ADD(hh, cache->all, key, sizeof item->key, item);
    if (item->not_added)
        hf_free(item);
    else
        cache->bytes += bytes;
}

bool hf_reference_cache_get(struct hf_reference_cache *cache, struct hf_gc_ref key,
                            uint64_t *out_checkpoint, struct hf_bytes *out_texts)
{
    struct cached *item = cache != NULL ? find(cache, key) : NULL;

    if (item == NULL)
        return false;
    item->is_used = true;
    *out_checkpoint = item->checkpoint;
    *out_texts = (struct hf_bytes){item->texts, item->size};
    return true;
}
