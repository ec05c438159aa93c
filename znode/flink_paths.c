#include "znode/flink_paths.h"

#include "base/mutant.h"
#include "znode/storage_format.h"

#include <stdio.h>
#include <string.h>

enum {
    JOB_SIZE = 32,      /* hexadecimal digits of a job's id */
    LATCH_NODES = 1000, /* with more nodes, the leader of a latch is unknown */
};

const char *const hf_flink_checkpoints[] = {
    "/jobs/*/checkpoints/#", /* since 1.14 */
    "/checkpoints/*/#",
};
const char *const hf_flink_checkpoint_stores[] = {
    "/jobs/*/checkpoints", /* since 1.14 */
    "/checkpoints/*",
};
const char *const hf_flink_job_graphs[] = {
    "/execution-plans/*", /* since 2.0 */
    "/jobgraphs/*",
};
const char *const hf_flink_counters[] = {
    "/jobs/*/checkpoint_id_counter", /* since 1.14 */
    "/checkpoint-counter/*",
};
const char *const hf_flink_latches[] = {
    "/leader/latch", /* since 1.15: one for the process */
    "/jobs/*/leader/latch",
    "/leader/dispatcher/latch", /* 1.14 */
    "/leaderlatch/*/job_manager_lock",
    "/leaderlatch/dispatcher_lock", /* up to 1.13 */
};

static size_t size_of(char form)
{
    return form == '*' ? JOB_SIZE : form == '#' ? HF_FLINK_NUMBER_SIZE : 1;
}

static bool are_digits(struct hf_bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (memchr("0123456789abcdef", text.data[i], text.size == JOB_SIZE ? 16 : 10) == NULL)
            return false;
    }
    return true;
}

bool hf_flink_path_match(struct hf_bytes path, const char *form, struct hf_flink_path *out_job)
{
    size_t size = 0;

    for (const char *at = form; *at != '\0'; at++)
        size += size_of(*at);
    if (path.size < size)
        return false;
    *out_job = (struct hf_flink_path){.cluster = {path.data, path.size - size}};
    const uint8_t *end = path.data + path.size - size;
    for (const char *at = form; *at != '\0'; at++) {
        struct hf_bytes part = {end, size_of(*at)};
        if (part.size == 1 ? *end != (uint8_t)*at : !are_digits(part))
            return false;
        if (part.size == JOB_SIZE)
            out_job->id = part;
        if (part.size == HF_FLINK_NUMBER_SIZE)
            out_job->checkpoint = path;
        end += part.size;
    }
    return true;
}

/* As Curator sorts: by what stands behind "latch-", since a random id stands before it. */
static struct hf_bytes number_of(struct hf_bytes name)
{
    static const char word[] = "latch-";
    const size_t size = sizeof word - 1;

    for (size_t at = name.size; at >= size && !HF_MUTANT(first_by_name); at--) {
        if (memcmp(name.data + at - size, word, size) == 0)
            return (struct hf_bytes){name.data + at, name.size - at};
    }
    return name;
}

uint64_t hf_flink_latch_first(struct hf_keyspace ks, struct hf_bytes latch, uint64_t session,
                              bool *out_waits)
{
    struct hf_znode_key key = hf_znode_key_children(latch);
    struct hf_bytes prefix = HF_BYTES_OF_STRING(key.text);
    struct hf_bytes lowest = {0};
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    uint64_t first = 0;
    int count = 0;
    bool is_there = false;

    hf_keyspace_seek(&iter, ks, prefix);
    while (hf_keyspace_next(&iter, &entry) && hf_bytes_start_with(entry.key, prefix)) {
        struct hf_bytes number = number_of(
            (struct hf_bytes){entry.key.data + prefix.size, entry.key.size - prefix.size});
        uint64_t owner = hf_znode_session_of(&entry.owner);
        if (++count > LATCH_NODES)
            return 0;
        if (lowest.data == NULL || hf_bytes_compare(number, lowest) < 0) {
            lowest = number;
            first = owner;
        }
        is_there = is_there || owner == session;
    }
    *out_waits = is_there && first != session;
    return first;
}

struct hf_bytes hf_flink_path_make(const struct hf_flink_path *job, const char *form,
                                   char text[HF_ZNODE_PATH_MAX + 1])
{
    size_t before = strcspn(form, "*");
    bool has_job = form[before] == '*';
    int size = snprintf(text, HF_ZNODE_PATH_MAX + 1, "%.*s%.*s%.*s%s", (int)job->cluster.size,
                        (const char *)job->cluster.data, (int)before, form,
                        has_job ? (int)job->id.size : 0, (const char *)job->id.data,
                        form + before + has_job);
    struct hf_bytes path = {(const uint8_t *)text, (size_t)size};

    return size > 0 && hf_znode_path_is_valid(path) ? path : (struct hf_bytes){0};
}

static bool is_one_of(struct hf_bytes path, const char *const forms[2])
{
    struct hf_flink_path job;

    return hf_flink_path_match(path, forms[0], &job) || hf_flink_path_match(path, forms[1], &job);
}

bool hf_flink_write_is_routine(const struct hf_znode_write *write)
{
    struct hf_znode_event event;
    struct hf_reader events;

    hf_reader_init(&events, hf_buf_bytes(&write->events));
    if (!hf_znode_event_next(&events, &event))
        return false;
    if (event.type == HF_ZNODE_DATA_CHANGED)
        return is_one_of(event.path, hf_flink_counters);
    /* A lock is up to two levels below its checkpoint. */
    for (int up = 0; !is_one_of(event.path, hf_flink_checkpoints); up++) {
        if (event.type != HF_ZNODE_DELETED || up == 2)
            return false;
        while (event.path.size > 0 && event.path.data[--event.path.size] != '/')
            continue;
    }
    return true;
}
