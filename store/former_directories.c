#include "store/former_directories.h"

#include "base/text.h"
#include "base/uri.h"
#include "store/runs_parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define CLUSTERS "/clusters/"
#define DIRECTORIES HF_RUNS "directories/"

static const struct hf_field fields[] = {HF_FIELD(U64, struct hf_former_directory, until_ms),
                                         HF_FIELD(BYTES, struct hf_former_directory, storage_dir),
                                         HF_FIELD(REST, struct hf_former_directory, uri),
                                         {0}};

static uint64_t hash_of(struct hf_former_directory entry)
{
    return entry.uri.size > 0
               ? hf_text_hash(hf_runs_name_hash(entry.uri), (const char *)entry.storage_dir.data,
                              entry.storage_dir.size)
               : 0;
}

static struct hf_key key_of(const struct hf_cluster_ref *ref, struct hf_former_directory entry)
{
    return hf_key_of(hf_runs_key(DIRECTORIES, ref->path, "").text, "%016" PRIx64, hash_of(entry));
}

static void put(const struct hf_cluster_ref *ref, struct hf_former_directory entry,
                struct hf_txn *txn)
{
    hf_value_put(txn, key_of(ref, entry).text, fields, &entry, hf_nobody);
}

void hf_former_directories_walk(struct hf_walk *walk, struct hf_keyspace ks,
                                const struct hf_cluster_ref *ref)
{
    hf_walk_init(walk, ks, hf_runs_key(DIRECTORIES, ref->path, "").text, "");
}

bool hf_former_directories_next(struct hf_walk *walk, struct hf_former_directory *out)
{
    while (hf_walk_step(walk)) {
        if (hf_value_read(walk->entry.value, fields, out))
            return true;
    }
    return false;
}

static void make_room(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                      struct hf_former_directory added, struct hf_txn *txn)
{
    struct hf_former_directory oldest = {.until_ms = UINT64_MAX};
    struct hf_former_directory each;
    struct hf_walk walk;
    size_t others = 0;

    for (hf_former_directories_walk(&walk, ks, ref); hf_former_directories_next(&walk, &each);) {
        if (each.uri.size == 0 || hash_of(each) == hash_of(added))
            continue;
        others++;
        oldest = each.until_ms < oldest.until_ms ? each : oldest;
    }
    if (others < HF_FORMER_DIRECTORIES_MAX)
        return;
    hf_txn_delete(txn, key_of(ref, oldest).text);
    put(ref,
        (struct hf_former_directory){.until_ms = oldest.until_ms,
                                     .storage_dir = oldest.storage_dir},
        txn);
}

static struct hf_former_directory entry_of(const struct hf_cluster_info *info, uint64_t wall_ms)
{
    return (struct hf_former_directory){wall_ms, HF_BYTES_OF_STRING(info->storage_dir),
                                        HF_BYTES_OF_STRING(info->checkpoint_dir)};
}

void hf_former_directories_add(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                               const struct hf_cluster_info *next, uint64_t wall_ms,
                               struct hf_txn *txn)
{
    struct hf_cluster_info known;

    if (!hf_cluster_get(ks, ref, &known) || known.checkpoint_dir[0] == '\0' ||
        (next != NULL && strcmp(known.checkpoint_dir, next->checkpoint_dir) == 0 &&
         strcmp(known.storage_dir, next->storage_dir) == 0))
        return;
    const struct hf_former_directory entry = entry_of(&known, wall_ms);
    make_room(ks, ref, entry, txn);
    put(ref, entry, txn);
}

static bool is_same_uri(struct hf_bytes uri, const char *other)
{
    char text[sizeof((struct hf_cluster_info){0}).storage_dir];
    char canonical[2][3 * sizeof text];

    return hf_bytes_text(uri, text, sizeof text) &&
           hf_uri_canonical(text, canonical[0], sizeof canonical[0]) &&
           hf_uri_canonical(other, canonical[1], sizeof canonical[1]) &&
           strcmp(canonical[0], canonical[1]) == 0;
}

static uint64_t until_ms_of(struct hf_former_directory other, const struct hf_cluster_info *own)
{
    return is_same_uri(other.storage_dir, own->storage_dir) &&
                   !is_same_uri(other.uri, own->checkpoint_dir)
               ? other.until_ms
               : 0;
}

static uint64_t namesake_ms(struct hf_keyspace ks, const struct hf_cluster_ref *namesake,
                            const struct hf_cluster_info *own, uint64_t wall_ms)
{
    struct hf_former_directory each;
    struct hf_cluster_info info;
    struct hf_walk walk;
    uint64_t latest_ms = 0;

    if (hf_cluster_get(ks, namesake, &info) && info.checkpoint_dir[0] != '\0')
        latest_ms = until_ms_of(entry_of(&info, wall_ms), own);
    for (hf_former_directories_walk(&walk, ks, namesake);
         hf_former_directories_next(&walk, &each);) {
        const uint64_t ms = until_ms_of(each, own);
        latest_ms = ms > latest_ms ? ms : latest_ms;
    }
    return latest_ms;
}

uint64_t hf_former_directories_hidden_ms(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                         bool (*fits)(const char *patterns,
                                                      const char *cluster_path),
                                         const char *patterns, uint64_t wall_ms)
{
    static const char *const prefixes[] = {CLUSTERS, DIRECTORIES};
    struct hf_cluster_ref namesake;
    struct hf_cluster_info own;
    struct hf_walk walk;
    uint64_t latest_ms = 0;

    if (!hf_cluster_get(ks, ref, &own))
        return 0;
    for (size_t i = 0; i < HF_COUNT_OF(prefixes); i++) {
        for (hf_walk_init(&walk, ks, prefixes[i], ""); hf_walk_step(&walk);) {
            const int size = (int)strcspn(walk.rest, "/");
            snprintf(namesake.path, sizeof namesake.path, CLUSTERS "%.*s%s", size, walk.rest,
                     strrchr(ref->path, '/'));
            const uint64_t ms =
                fits(patterns, namesake.path) ? 0 : namesake_ms(ks, &namesake, &own, wall_ms);
            latest_ms = ms > latest_ms ? ms : latest_ms;
            /* '0' follows '/' in ASCII, so this skips the namespace. */
            const struct hf_key next = hf_key_of(prefixes[i], "%.*s0", size, walk.rest);
            hf_keyspace_seek(&walk.iter, ks, HF_BYTES_OF_STRING(next.text));
        }
    }
    return latest_ms;
}

bool hf_former_directory_has_expired(struct hf_keyspace ks, struct hf_bytes key)
{
    const size_t from = strlen(DIRECTORIES);
    const size_t to = hf_runs_parent(key).size;
    struct hf_cluster_info info;
    struct hf_cluster_ref ref;

    if (!hf_bytes_start_with(key, HF_BYTES_OF_STRING(DIRECTORIES)) || to <= from)
        return false;
    snprintf(ref.path, sizeof ref.path, CLUSTERS "%.*s", (int)(to - from),
             (const char *)key.data + from);
    return !hf_cluster_get(ks, &ref, &info) &&
           !hf_any_below(ks, hf_runs_key(HF_RUNS_OPEN, ref.path, "").text) &&
           !hf_any_below(ks, hf_runs_key(HF_RUNS_ENDED, ref.path, "").text);
}
