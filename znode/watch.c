/* Two tables: places by their path, and watches by place and client, so that neither a node that
 * thousands of clients watch nor a client with thousands of watches makes a look-up slow. The
 * watches of a place and those of a client also stand in a list each.
 */
#include "znode/watch.h"

#include "base/assert.h"
#include "base/hash_table.h"
#include "base/memory.h"

#include <string.h>

/* A path at which somebody watches. */
struct place {
    uint8_t *path;
    LIST_HEAD(, hf_watch) watches;
    bool not_added;
    UT_hash_handle hh;
};

/* The addresses of a place and a client. */
struct key {
    uint8_t bytes[2 * sizeof(void *)];
};

struct hf_watch {
    struct key key;
    struct place *place;
    struct hf_watcher *watcher;
    unsigned kinds;
    LIST_ENTRY(hf_watch) of_place;
    LIST_ENTRY(hf_watch) of_watcher;
    bool not_added;
    UT_hash_handle hh;
};

struct hf_watches {
    struct place *places;
    struct hf_watch *all;
    uint64_t max;
    uint64_t changes; /* gives each change a number: see hf_watcher */
};

unsigned hf_watch_kinds(int32_t mode)
{
    static const unsigned kinds[] = {
        0, HF_WATCH_CHILDREN, HF_WATCH_DATA, HF_WATCH_ANY, HF_WATCH_PERSISTENT, HF_WATCH_RECURSIVE};

    return mode >= 0 && mode < (int32_t)HF_COUNT_OF(kinds) ? kinds[mode] : 0;
}

struct hf_watches *hf_watches_new(uint64_t watches_max)
{
    struct hf_watches *w = hf_calloc(1, sizeof *w);

    if (w != NULL)
        w->max = watches_max;
    return w;
}

static struct place *place_find(const struct hf_watches *w, struct hf_bytes path)
{
    struct place *place;

    HASH_FIND(hh, w->places, path.data, path.size, place);
    return place;
}

static struct key key_of(const struct place *place, const struct hf_watcher *watcher)
{
    struct key key;

    memcpy(key.bytes, &place, sizeof(void *));
    memcpy(key.bytes + sizeof(void *), &watcher, sizeof(void *));
    return key;
}

static struct hf_watch *watch_find(const struct hf_watches *w, const struct hf_watcher *watcher,
                                   struct hf_bytes path)
{
    struct place *place = place_find(w, path);
    struct key key = key_of(place, watcher);
    struct hf_watch *watch = NULL;

    if (place != NULL)
        HASH_FIND(hh, w->all, key.bytes, sizeof key.bytes, watch);
    return watch;
}

/* A place without a watch goes. */
static void place_leave(struct hf_watches *w, struct place *place)
{
    if (!LIST_EMPTY(&place->watches))
        return;
    hf_assert(w->places != NULL);
    HASH_DEL(w->places, place);
    hf_free(place->path);
    hf_free(place);
}

static struct place *place_make(struct hf_watches *w, struct hf_bytes path)
{
    struct place *place = place_find(w, path);

    if (place != NULL)
        return place;
    place = hf_calloc(1, sizeof *place);
    if (place == NULL)
        return NULL;
    place->path = hf_memdup(path.data, path.size);
    if (place->path != NULL)
        HASH_ADD_KEYPTR(hh, w->places, place->path, path.size, place);
    if (place->path == NULL || place->not_added) {
        hf_free(place->path);
        hf_free(place);
        return NULL;
    }
    return place;
}

/* Leaves the place where it is. */
static void watch_unlink(struct hf_watches *w, struct hf_watch *watch)
{
    if (watch->watcher->share != NULL)
        hf_znode_share_add(watch->watcher->share, -1);
    LIST_REMOVE(watch, of_place);
    LIST_REMOVE(watch, of_watcher);
    hf_assert(w->all != NULL);
    HASH_DEL(w->all, watch);
    hf_free(watch);
}

static void watch_free(struct hf_watches *w, struct hf_watch *watch)
{
    struct place *place = watch->place;

    watch_unlink(w, watch);
    place_leave(w, place);
}

void hf_watches_free(struct hf_watches *w)
{
    struct hf_watch *watch;
    struct hf_watch *next;

    if (w == NULL)
        return;
    HASH_ITER(hh, w->all, watch, next)
    {
        watch_free(w, watch);
    }
    hf_free(w);
}

uint64_t hf_watches_count(const struct hf_watches *w)
{
    return HASH_COUNT(w->all);
}

bool hf_watches_add(struct hf_watches *w, struct hf_watcher *watcher, struct hf_bytes path,
                    unsigned kinds)
{
    struct hf_watch *watch = watch_find(w, watcher, path);

    if (watch != NULL) {
        watch->kinds |= kinds;
        return true;
    }
    if (watcher->share != NULL ? !hf_znode_share_has_room(watcher->share, w->max)
                               : HASH_COUNT(w->all) >= w->max)
        return false;
    struct place *place = place_make(w, path);
    if (place == NULL)
        return false;
    watch = hf_calloc(1, sizeof *watch);
    if (watch == NULL) {
        place_leave(w, place);
        return false;
    }
    watch->key = key_of(place, watcher);
    watch->place = place;
    watch->watcher = watcher;
    watch->kinds = kinds;
    HASH_ADD(hh, w->all, key, sizeof watch->key, watch);
    if (watch->not_added) {
        hf_free(watch);
        place_leave(w, place);
        return false;
    }
    LIST_INSERT_HEAD(&place->watches, watch, of_place);
    LIST_INSERT_HEAD(&watcher->watches, watch, of_watcher);
    if (watcher->share != NULL)
        hf_znode_share_add(watcher->share, 1);
    return true;
}

bool hf_watches_has(const struct hf_watches *w, const struct hf_watcher *watcher,
                    struct hf_bytes path, unsigned kinds)
{
    const struct hf_watch *watch = watch_find(w, watcher, path);

    return watch != NULL && (watch->kinds & kinds) != 0;
}

bool hf_watches_remove(struct hf_watches *w, struct hf_watcher *watcher, struct hf_bytes path,
                       unsigned kinds)
{
    struct hf_watch *watch = watch_find(w, watcher, path);

    if (watch == NULL || (watch->kinds & kinds) == 0)
        return false;
    watch->kinds &= ~kinds;
    if (watch->kinds == 0)
        watch_free(w, watch);
    return true;
}

void hf_watches_forget(struct hf_watches *w, struct hf_watcher *watcher)
{
    while (!LIST_EMPTY(&watcher->watches))
        watch_free(w, LIST_FIRST(&watcher->watches));
}

void hf_watches_each(const struct hf_watcher *watcher,
                     void (*found)(void *arg, struct hf_bytes path, unsigned kinds), void *arg)
{
    const struct hf_watch *watch;

    LIST_FOREACH(watch, &watcher->watches, of_watcher)
        found(arg, (struct hf_bytes){watch->place->path, watch->place->hh.keylen}, watch->kinds);
}

/* The watches at one place. */
struct look {
    struct hf_watches *watches;
    unsigned fits; /* kinds that are told */
    unsigned once; /* those of them that are used up */
    void (*tell)(void *arg, struct hf_watcher *watcher);
    void *arg;
};

static void look_at(const struct look *look, struct hf_bytes path)
{
    struct hf_watches *w = look->watches;
    struct place *place = place_find(w, path);
    struct hf_watch *next;

    if (place == NULL)
        return;
    for (struct hf_watch *watch = LIST_FIRST(&place->watches); watch != NULL; watch = next) {
        struct hf_watcher *watcher = watch->watcher;
        next = LIST_NEXT(watch, of_place);
        if ((watch->kinds & look->fits) == 0)
            continue;
        watch->kinds &= ~look->once;
        if (watch->kinds == 0)
            watch_unlink(w, watch);
        if (look->tell == NULL || watcher->told == w->changes)
            continue;
        watcher->told = w->changes;
        look->tell(look->arg, watcher);
    }
    place_leave(w, place);
}

void hf_watches_changed(struct hf_watches *w, enum hf_znode_event_type event, struct hf_bytes path,
                        void (*tell)(void *arg, struct hf_watcher *watcher), void *arg)
{
    static const unsigned once[] = {
        [HF_ZNODE_CREATED] = HF_WATCH_DATA,
        [HF_ZNODE_DELETED] = HF_WATCH_DATA | HF_WATCH_CHILDREN,
        [HF_ZNODE_DATA_CHANGED] = HF_WATCH_DATA,
        [HF_ZNODE_CHILDREN_CHANGED] = HF_WATCH_CHILDREN,
    };
    unsigned recursive = event == HF_ZNODE_CHILDREN_CHANGED ? 0 : HF_WATCH_RECURSIVE;
    struct look look = {.watches = w,
                        .fits = once[event] | HF_WATCH_PERSISTENT | recursive,
                        .once = once[event],
                        .tell = tell,
                        .arg = arg};

    w->changes++;
    look_at(&look, path);
    look.fits = recursive;
    look.once = 0;
    while (recursive != 0 && path.size > 1) {
        while (path.data[path.size - 1] != '/')
            path.size--;
        if (path.size > 1)
            path.size--;
        look_at(&look, path);
    }
}
