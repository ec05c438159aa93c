/* What a request is about is told by the end of its path, as a cluster's own path may have any
 * number of folders. */
#include "znode/fence.h"

#include "base/mutant.h"
#include "znode/storage_format.h"

#include <stdio.h>
#include <string.h>

enum {
    JOB_SIZE = 32,      /* hexadecimal digits of a job's id */
    NUMBER_SIZE = 19,   /* digits of a checkpoint's number */
    LATCH_NODES = 1000, /* in a latch with more of them nobody is taken for the first */
};

/* `*` stands for a job's id, `#` for a checkpoint's number. */
static const char *const checkpoints[] = {
    "/jobs/*/checkpoints/#", /* since 1.14 */
    "/checkpoints/*/#",
};
static const char *const counters[] = {
    "/jobs/*/checkpoint_id_counter", /* since 1.14 */
    "/checkpoint-counter/*",
};
static const char *const latches[] = {
    "/leader/latch", /* since 1.15: one for the process */
    "/jobs/*/leader/latch",
    "/leader/dispatcher/latch", /* 1.14 */
    "/leaderlatch/*/job_manager_lock",
    "/leaderlatch/dispatcher_lock", /* up to 1.13 */
};

struct job {
    struct hf_bytes cluster; /* path */
    struct hf_bytes id;
    struct hf_bytes checkpoint; /* path of the node that the request adds; empty for the counter */
};

static size_t size_of(char form)
{
    return form == '*' ? JOB_SIZE : form == '#' ? NUMBER_SIZE : 1;
}

static bool are_digits(struct hf_bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (memchr("0123456789abcdef", text.data[i], text.size == JOB_SIZE ? 16 : 10) == NULL)
            return false;
    }
    return true;
}

static bool path_ends(struct hf_bytes path, const char *form, struct job *out_job)
{
    size_t size = 0;

    for (const char *at = form; *at != '\0'; at++)
        size += size_of(*at);
    if (path.size < size)
        return false;
    *out_job = (struct job){.cluster = {path.data, path.size - size}};
    const uint8_t *end = path.data + path.size - size;
    for (const char *at = form; *at != '\0'; at++) {
        struct hf_bytes part = {end, size_of(*at)};
        if (part.size == 1 ? *end != (uint8_t)*at : !are_digits(part))
            return false;
        if (part.size == JOB_SIZE)
            out_job->id = part;
        if (part.size == NUMBER_SIZE)
            out_job->checkpoint = path;
        end += part.size;
    }
    return true;
}

bool hf_znode_is_counter(struct hf_bytes path)
{
    struct job job;

    return path_ends(path, counters[0], &job) || path_ends(path, counters[1], &job);
}

/* Whether the request adds a checkpoint or sets the counter, and of which job. */
static bool is_of_leader(const struct hf_znode_request *request, struct job *out_job)
{
    const char *const *forms = request->type == HF_ZNODE_OP_SET_DATA ? counters : checkpoints;

    if (request->type != HF_ZNODE_OP_SET_DATA && request->type != HF_ZNODE_OP_CREATE &&
        request->type != HF_ZNODE_OP_CREATE2)
        return false;
    return path_ends(request->path, forms[0], out_job) ||
           path_ends(request->path, forms[1], out_job);
}

/* Flink adds one checkpoint with a `multi`, so the first one decides. */
static bool job_find(const struct hf_znode_request *request, struct job *out_job)
{
    struct hf_znode_request part;
    struct hf_reader parts;

    if (request->type != HF_ZNODE_OP_MULTI)
        return is_of_leader(request, out_job);
    hf_reader_init(&parts, request->parts);
    while (hf_znode_decode_part(&parts, &part)) {
        if (is_of_leader(&part, out_job))
            return true;
    }
    return false;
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

/* The session of the first node; 0: there is none. `out_waits`: `session` has another one. */
static uint64_t latch_first(struct hf_keyspace ks, struct hf_bytes latch, uint64_t session,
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

/* The path of a latch, in `text`; empty: too long for a node. */
static struct hf_bytes latch_of(const struct job *job, const char *form,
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

/* Where a session stands in line for the lead of a cluster. */
struct place {
    uint64_t first;        /* session; 0: nobody leads */
    bool waits;            /* behind the first one */
    struct hf_bytes below; /* the rest of the path that was asked about, from the cluster's on */
};

/* For the cluster that a node belongs to: the innermost folder above it that has a latch. The first
 * of one further out leads all in it. */
static struct place place_of(struct hf_keyspace ks, struct hf_bytes path, uint64_t session)
{
    char text[HF_ZNODE_PATH_MAX + 1];
    struct job folder = {.cluster = path};
    struct place place = {0};

    for (; folder.cluster.size > 0; folder.cluster = hf_znode_parent(folder.cluster)) {
        for (size_t i = 0; i < HF_COUNT_OF(latches); i++) {
            bool is_of_job = strchr(latches[i], '*') != NULL;
            struct hf_bytes latch =
                is_of_job ? (struct hf_bytes){0} : latch_of(&folder, latches[i], text);
            bool waits = false;
            uint64_t first = latch.size > 0 ? latch_first(ks, latch, session, &waits) : 0;
            if (first == session)
                return (struct place){.first = session};
            place.waits = place.waits || waits;
            if (first != 0 && place.first == 0) {
                place.first = first;
                place.below = (struct hf_bytes){path.data + folder.cluster.size,
                                                path.size - folder.cluster.size};
            }
        }
    }
    return place;
}

/* Addresses and latches; a JobManager puts its own in the place of another one's. */
static bool is_of_election(struct hf_bytes below)
{
    return hf_bytes_start_with(below, HF_BYTES_OF_STRING("/leader/")) ||
           hf_bytes_start_with(below, HF_BYTES_OF_STRING("/leaderlatch/"));
}

/* For a node that is deleted. */
static uint64_t deletion_fence(struct hf_keyspace pending, struct hf_bytes path,
                               struct hf_znode_asker *asker)
{
    struct hf_znode_node node;

    if (!hf_znode_node_get(pending, path, &node))
        return 0;
    struct place place = place_of(pending, path, asker->session);
    if (place.first == asker->session)
        asker->waits = false;
    else if (place.waits)
        asker->waits = true;
    if (!asker->waits || place.first == 0 || is_of_election(place.below))
        return 0;
    bool is_needed = node.owner == 0 || node.owner == place.first;
    return is_needed && asker->is_connected(asker->arg, place.first) ? place.first : 0;
}

uint64_t hf_znode_fence(struct hf_keyspace pending, const struct hf_znode_request *request,
                        struct hf_znode_asker *asker)
{
    char text[HF_ZNODE_PATH_MAX + 1];
    struct job job;
    uint64_t leader = 0;
    bool waits;

    if (request->type == HF_ZNODE_OP_DELETE)
        return deletion_fence(pending, request->path, asker);
    if (!job_find(request, &job))
        return 0;
    for (size_t i = 0; i < HF_COUNT_OF(latches); i++) {
        struct hf_bytes latch = latch_of(&job, latches[i], text);
        uint64_t first = latch.size > 0 ? latch_first(pending, latch, asker->session, &waits) : 0;
        if (first == asker->session)
            return 0;
        if (first != 0 && asker->is_connected(asker->arg, first))
            leader = first;
    }
    return leader;
}

/* Checkpoint numbers have a fixed width, so the keys of siblings are in numeric order. */
static bool has_newer_checkpoint(struct hf_keyspace ks, struct hf_bytes checkpoint)
{
    struct hf_znode_key own = hf_znode_key_node(checkpoint);
    struct hf_znode_key siblings = hf_znode_key_children(hf_znode_parent(checkpoint));
    struct hf_keyspace_iter iter;
    struct hf_entry entry;

    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(own.text));
    return hf_keyspace_next(&iter, &entry) &&
           hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING(siblings.text));
}

enum hf_znode_error hf_znode_fence_error(struct hf_keyspace pending,
                                         const struct hf_znode_request *request,
                                         const struct hf_znode_write *write)
{
    struct job job;

    /* ZooKeeper checks permissions before NOT_EMPTY too. After NOT_EMPTY, Curator deletes the
     * children, and these include the leader's latch node, which the fence does not protect. */
    if (write->txn.op_count == 0 && write->error != HF_ZNODE_NOT_EMPTY &&
        !HF_MUTANT(fence_hides_errors))
        return HF_ZNODE_OK;
    if (job_find(request, &job) && job.checkpoint.size > 0 &&
        has_newer_checkpoint(pending, job.checkpoint))
        return HF_ZNODE_SYSTEM_ERROR;
    return HF_ZNODE_NO_AUTH;
}
