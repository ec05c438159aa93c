#include "znode/flink_paths.h"

#include "base/mutant.h"
#include "znode/storage_format.h"

#include <stdio.h>
#include <string.h>

enum { LATCH_NODES = 1000 }; /* with more nodes, the leader of a latch is unknown */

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

bool hf_flink_path_init(struct hf_flink_path *out, const char *root, const char *cluster_id,
                        const char *job, char text[HF_ZNODE_PATH_MAX + 1])
{
    const size_t size = (size_t)snprintf(text, HF_ZNODE_PATH_MAX + 1, "%.*s/%s",
                                         (int)hf_path_size(root, 0), root, cluster_id);

    *out = (struct hf_flink_path){.cluster = {(const uint8_t *)text, size},
                                  .id = HF_BYTES_OF_STRING(job)};
    return size <= HF_ZNODE_PATH_MAX && hf_znode_path_is_valid(out->cluster);
}

struct hf_bytes hf_flink_node_find(struct hf_keyspace ks, const struct hf_flink_path *job,
                                   enum hf_flink_znode kind, char text[HF_ZNODE_PATH_MAX + 1],
                                   struct hf_znode_node *out_node)
{
    for (const struct hf_flink_form *form = NULL;
         (form = hf_flink_form_next(kind, form)) != NULL;) {
        if (job->id.size == 0 && strchr(form->path, '*') != NULL)
            continue;
        struct hf_bytes path = hf_flink_path_make(job, form->path, text);
        if (path.size > 0 && hf_znode_node_get(ks, path, out_node))
            return path;
    }
    return (struct hf_bytes){0};
}

bool hf_flink_node_get(struct hf_keyspace ks, const struct hf_flink_path *job,
                       enum hf_flink_znode kind, struct hf_znode_node *out_node)
{
    char text[HF_ZNODE_PATH_MAX + 1];

    return hf_flink_node_find(ks, job, kind, text, out_node).size > 0;
}

bool hf_flink_write_is_routine(const struct hf_znode_write *write)
{
    struct hf_flink_path job;
    struct hf_znode_event event;
    struct hf_reader events;

    hf_reader_init(&events, hf_buf_bytes(&write->events));
    if (!hf_znode_event_next(&events, &event))
        return false;
    if (event.type == HF_ZNODE_DATA_CHANGED)
        return hf_flink_path_is(event.path, HF_FLINK_COUNTER, &job);
    /* A lock is up to two levels below its checkpoint. */
    for (int up = 0; !hf_flink_path_is(event.path, HF_FLINK_CHECKPOINT, &job); up++) {
        if (event.type != HF_ZNODE_DELETED || up == 2)
            return false;
        while (event.path.size > 0 && event.path.data[--event.path.size] != '/')
            continue;
    }
    return true;
}
