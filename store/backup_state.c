/* Keys are looked at from their end: the same parts stand below a cluster, below what a former
 * owner left, and in the trash (docs/internals/storage-format.md). */
#include "store/backup_state.h"

#include "store/blob.h"
#include "store/catalog_parts.h"
#include "store/failsafe.h"
#include "store/progress_record.h"

#include <stdio.h>
#include <string.h>

/* The last two parts of a key, and what is around them. */
struct parts {
    bool in_trash;
    bool in_cluster;
    bool is_top; /* the entry of a cluster, or of the trash, itself */
    char above[HF_KEY_SIZE_MAX + 1];
    char last[HF_KEY_SIZE_MAX + 1];
};

/* Where the part `count` parts further begins, with its slash; the end if there are fewer. */
static const char *skip_parts(const char *at, int count)
{
    while (count-- > 0 && *at != '\0')
        at += 1 + strcspn(at + 1, "/");
    return at;
}

static struct parts parts_of(const struct hf_entry *entry)
{
    struct parts parts = {0};
    char text[HF_KEY_SIZE_MAX + 1];

    memcpy(text, entry->key.data, entry->key.size);
    text[entry->key.size] = '\0';
    parts.in_trash = strncmp(text, "/trash/", 7) == 0;
    parts.in_cluster = strncmp(text, "/clusters/", 10) == 0;
    if (!parts.in_trash && !parts.in_cluster)
        return parts;
    const char *below = skip_parts(text, parts.in_trash ? 2 : 3);
    parts.is_top = *below == '\0';
    for (const char *next; *below != '\0'; below = next) {
        next = skip_parts(below, 1);
        memcpy(parts.above, parts.last, sizeof parts.above);
        snprintf(parts.last, sizeof parts.last, "%.*s", (int)(next - below - 1), below + 1);
    }
    return parts;
}

static bool is_payload(const struct parts *parts)
{
    return strcmp(parts->above, "graphs") == 0 || strcmp(parts->above, "applications") == 0 ||
           (parts->in_trash && parts->above[0] == '\0' && strcmp(parts->last, "graph") == 0);
}

bool hf_backup_payload(const struct hf_entry *entry, struct hf_payload_info *out)
{
    struct parts parts = parts_of(entry);

    return is_payload(&parts) && hf_payload_decode(entry, out) && hf_blob_name_is_valid(out->blob);
}

void hf_backup_count(struct hf_keyspace ks, struct hf_backup_counts *out)
{
    struct hf_keyspace_iter iter;
    struct hf_entry entry;

    *out = (struct hf_backup_counts){0};
    hf_keyspace_seek(&iter, ks, (struct hf_bytes){0});
    while (hf_keyspace_next(&iter, &entry)) {
        struct parts parts = parts_of(&entry);
        out->clusters += parts.in_cluster && parts.is_top;
        out->trash += parts.in_trash && parts.is_top;
        out->jobs += parts.in_cluster && is_payload(&parts);
        out->checkpoints += parts.in_cluster && strcmp(parts.above, "checkpoints") == 0;
        out->nodes += hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING("/zk/n"));
        out->sessions += hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING("/sessions/"));
    }
}

static bool is_counter(const struct parts *parts)
{
    return strcmp(parts->last, "counter") == 0 &&
           (hf_job_id_is_valid(parts->above) ||
            (parts->in_trash && strcmp(parts->above, "job") == 0));
}

/* Of a clock that is wrong these steps are enough for a while. */
static uint64_t later_number(uint64_t number, uint64_t step, uint64_t by_the_clock)
{
    return number + step > by_the_clock ? number + step : by_the_clock;
}

enum { STEP = 1000000, REVISIONS_STEP = 1000000000 };

struct hf_restored_from hf_restored_from(uint64_t epoch, uint64_t revision, uint64_t wall_ms)
{
    return (struct hf_restored_from){.epoch = later_number(epoch, STEP, wall_ms / 1000),
                                     .revision = later_number(revision, REVISIONS_STEP, wall_ms),
                                     .checkpoint = wall_ms / 1000};
}

uint64_t hf_restored_checkpoint(const struct hf_restored_from *from, uint64_t next)
{
    return later_number(next, STEP, from->checkpoint);
}

/* One restore on its way through the entries. */
struct restored {
    struct hf_keyspace old;
    const struct hf_restored_from *from;
    struct hf_keyspace ks;
};

/* Writes the counter from which the job's next checkpoint gets its id: above `next`, so that it
 * meets no folder of a checkpoint that was made after the backup. `entry` has the key, which may be
 * new. */
static bool counter_put(struct restored *r, const struct hf_entry *entry, uint64_t next)
{
    struct hf_entry raised = *entry;
    hf_auto_buf struct hf_buf value = {0};

    next = hf_restored_checkpoint(r->from, next);
    hf_value_encode(&value, hf_counter_fields, &next);
    raised.value = hf_buf_bytes(&value);
    return value.failed == HF_OK && hf_keyspace_restore(&r->ks, &raised);
}

/* A job that had no checkpoint by then may have had some later. "<place>/graphs/<job>" becomes
 * "<place>/jobs/<job>/counter". */
static bool first_counter_put(struct restored *r, const struct hf_entry *graph)
{
    struct hf_key key = {""};
    struct hf_entry counter = *graph;
    const char *text = (const char *)graph->key.data;
    size_t place = graph->key.size - (HF_JOB_ID_SIZE - 1) - strlen("/graphs/");

    snprintf(key.text, sizeof key.text, "%.*s/jobs/%.*s/counter", (int)place, text,
             HF_JOB_ID_SIZE - 1, text + place + strlen("/graphs/"));
    counter.key = HF_BYTES_OF_STRING(key.text);
    counter.version = 1;
    return hf_keyspace_get(r->old, counter.key, &counter) || counter_put(r, &counter, 1);
}

/* A session, what it owns, and the addresses of a leader's components, which have no owner. */
static bool is_of_jobmanager(const struct hf_entry *entry, const struct parts *parts)
{
    static const struct hf_session_id nobody;

    return memcmp(&entry->owner, &nobody, sizeof nobody) != 0 ||
           hf_bytes_start_with(entry->key, HF_BYTES_OF_STRING("/sessions/")) ||
           (parts->in_cluster && strcmp(parts->above, "leaders") == 0);
}

/* A plugin that writes checkpoint objects skips the IDs of existing directories. Its counter is not
 * raised, because KafkaSink opens a transaction for each skipped ID. The properties are compact
 * JSON. */
static bool plugin_skips_directories(struct hf_keyspace ks, const struct hf_entry *counter)
{
    static const char member[] = "\"object\":\"";
    struct hf_checkpoint_info newest = {0};
    struct hf_key data = {""};
    struct hf_walk walk;

    snprintf(data.text, sizeof data.text, "%.*s", (int)(counter->key.size - strlen("/counter")),
             (const char *)counter->key.data);
    hf_walk_init(&walk, ks, data.text, "/checkpoints/");
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &newest))
            return false;
    }
    return newest.properties.size > 0 && memmem(newest.properties.data, newest.properties.size,
                                                member, sizeof member - 1) != NULL;
}

/* Later leaders may have written records, and may still be running. */
static bool failsafe_restore(struct restored *r, const struct hf_entry *entry)
{
    struct hf_entry changed = *entry;
    hf_auto_buf struct hf_buf value = {0};
    struct hf_failsafe failsafe;

    if (!hf_value_read(entry->value, hf_failsafe_fields, &failsafe))
        return hf_keyspace_restore(&r->ks, entry);
    failsafe.state = HF_FAILSAFE_ON;
    hf_value_encode(&value, hf_failsafe_fields, &failsafe);
    changed.value = hf_buf_bytes(&value);
    return value.failed == HF_OK && hf_keyspace_restore(&r->ks, &changed);
}

static bool entry_restore(struct restored *r, const struct hf_entry *entry)
{
    struct parts parts = parts_of(entry);
    uint64_t next;

    if (is_of_jobmanager(entry, &parts))
        return true;
    if (parts.in_cluster && parts.above[0] == '\0' && strcmp(parts.last, "failsafe") == 0)
        return failsafe_restore(r, entry);
    if (is_counter(&parts) && hf_value_read(entry->value, hf_counter_fields, &next) &&
        !plugin_skips_directories(r->old, entry))
        return counter_put(r, entry, next);
    if (strcmp(parts.above, "graphs") == 0 && hf_job_id_is_valid(parts.last) &&
        !first_counter_put(r, entry))
        return false;
    return hf_keyspace_restore(&r->ks, entry);
}

/* The first leader then records the time since the backup as a gap. */
static bool progress_restore(struct restored *r)
{
    struct hf_entry entry;
    hf_auto_buf struct hf_buf value = {0};

    if (r->from->taken_ms == 0 || hf_key_get(r->old, HF_PROGRESS_KEY, &entry))
        return true;
    hf_value_encode(&value, hf_progress_fields,
                    &(struct hf_store_progress){.used_ms = r->from->taken_ms});
    entry = (struct hf_entry){.key = HF_BYTES_OF_STRING(HF_PROGRESS_KEY),
                              .value = hf_buf_bytes(&value),
                              .create_revision = r->from->revision,
                              .mod_revision = r->from->revision,
                              .version = 1};
    return value.failed == HF_OK && hf_keyspace_restore(&r->ks, &entry);
}

bool hf_restored_state(struct hf_keyspace old, const struct hf_restored_from *from,
                       struct hf_keyspace *out)
{
    struct restored r = {.old = old, .from = from};
    struct hf_keyspace_iter iter;
    struct hf_entry entry;

    if (!progress_restore(&r))
        return false;
    hf_keyspace_seek(&iter, old, (struct hf_bytes){0});
    while (hf_keyspace_next(&iter, &entry)) {
        if (!entry_restore(&r, &entry)) {
            hf_keyspace_unref(r.ks);
            return false;
        }
    }
    *out = r.ks;
    return true;
}
