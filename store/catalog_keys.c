/* Builds the keys of the catalog (docs/internals/storage-format.md) and iterates over them. */
#include "store/catalog_parts.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

bool hf_job_id_is_valid(const char *id)
{
    return strlen(id) == HF_JOB_ID_SIZE - 1 && strspn(id, "0123456789abcdef") == HF_JOB_ID_SIZE - 1;
}

struct hf_key hf_key_of(const char *path, const char *format, ...)
{
    struct hf_key key;
    va_list args;

    size_t used = (size_t)snprintf(key.text, sizeof key.text, "%s", path);
    va_start(args, format);
    vsnprintf(key.text + used, sizeof key.text - used, format, args);
    va_end(args);
    return key;
}

void hf_walk_init(struct hf_walk *walk, struct hf_keyspace ks, const char *path, const char *suffix)
{
    snprintf(walk->prefix, sizeof walk->prefix, "%s%s", path, suffix);
    hf_keyspace_seek(&walk->iter, ks, HF_BYTES_OF_STRING(walk->prefix));
}

bool hf_walk_step(struct hf_walk *walk)
{
    struct hf_entry *entry = &walk->entry;
    size_t n = strlen(walk->prefix);

    if (!hf_keyspace_next(&walk->iter, entry) ||
        !hf_bytes_start_with(entry->key, HF_BYTES_OF_STRING(walk->prefix)))
        return false;
    snprintf(walk->rest, sizeof walk->rest, "%.*s", (int)(entry->key.size - n),
             (const char *)entry->key.data + n);
    return true;
}

bool hf_walk_next_job(struct hf_walk *walk, char id[HF_JOB_ID_SIZE])
{
    while (hf_walk_step(walk)) {
        if (strncmp(walk->rest, id, HF_JOB_ID_SIZE - 1) == 0)
            continue;
        snprintf(id, HF_JOB_ID_SIZE, "%.32s", walk->rest);
        return true;
    }
    return false;
}

bool hf_any_below(struct hf_keyspace ks, const char *prefix)
{
    struct hf_walk walk;

    hf_walk_init(&walk, ks, prefix, "");
    return hf_walk_step(&walk);
}

bool hf_named_next(struct hf_keyspace ks, const char *prefix, char id[33], struct hf_entry *out)
{
    struct hf_keyspace_iter iter;
    size_t size = strlen(prefix);
    /* Behind all that is below the last one: '0' comes after '/'. */
    struct hf_key from = hf_key_of(prefix, id[0] != '\0' ? "%s0" : "%s", id);

    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(from.text));
    if (!hf_keyspace_next(&iter, out) ||
        !hf_bytes_start_with(out->key, HF_BYTES_OF_STRING(prefix)) || out->key.size != size + 32)
        return false;
    snprintf(id, 33, "%.32s", (const char *)out->key.data + size);
    return true;
}

bool hf_former_walk_next(struct hf_keyspace ks, const char *cluster_path,
                         struct hf_former_walk *walk)
{
    struct hf_entry entry;
    struct hf_key prefix = hf_key_of(cluster_path, "/former/");

    if (!walk->in_trash) {
        if (hf_named_next(ks, prefix.text, walk->id, &entry)) {
            snprintf(walk->prefix, sizeof walk->prefix, "%s/former/%s", cluster_path, walk->id);
            return true;
        }
        walk->in_trash = true;
        walk->id[0] = '\0';
    }
    if (hf_named_next(ks, hf_key_of(cluster_path, "/trashed/").text, walk->id, &entry)) {
        snprintf(walk->prefix, sizeof walk->prefix, "/trash/%s/former", walk->id);
        return true;
    }
    return false;
}

void hf_handed_path(const char *cluster_path, const char *job, char *out)
{
    snprintf(out, HF_KEY_SIZE_MAX, HF_HANDED_PREFIX "%s/%s/", cluster_path + strlen("/clusters/"),
             job);
}
