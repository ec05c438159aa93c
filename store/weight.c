/* Weights follow from the form of a key alone, so that a node can be weighed without knowing
 * its neighbours. A new kind of key with quotas needs a rule here. */
#include "store/weight.h"

#include <string.h>

/* What follows the first `parts` parts of a path: "/c" after two of "/a/b/c". */
static struct hf_bytes path_after(struct hf_bytes path, int parts)
{
    size_t at = 0;

    while (at < path.size && (path.data[at] != '/' || parts-- > 0))
        at++;
    return (struct hf_bytes){path.data + at, path.size - at};
}

static bool ends_in(struct hf_bytes path, const char *folder)
{
    size_t size = path.size;

    while (size > 0 && path.data[size - 1] != '/')
        size--;
    size_t folder_size = strlen(folder);
    return size >= folder_size && memcmp(path.data + size - folder_size, folder, folder_size) == 0;
}

/* The size in a payload's value: version, name of the object, size. A damaged value counts as
 * 0. */
static uint64_t stored_kib(struct hf_bytes value)
{
    struct hf_reader reader;

    hf_reader_init(&reader, value);
    hf_reader_u8(&reader);
    hf_reader_sized(&reader);
    uint64_t size = hf_reader_u64(&reader);
    return reader.failed ? 0 : size / 1024 + (size % 1024 != 0);
}

struct hf_weight hf_weight_of(struct hf_bytes key, struct hf_bytes value)
{
    struct hf_weight weight = {.bytes = key.size + value.size, .entries = 1};
    struct hf_bytes below;
    bool is_payload = false;

    if (hf_bytes_start_with(key, HF_BYTES_OF_STRING("/clusters/"))) {
        below = path_after(key, 3);
        weight.clusters = below.size == 0;
    } else if (hf_bytes_start_with(key, HF_BYTES_OF_STRING("/trash/"))) {
        below = path_after(key, 2);
        is_payload = hf_bytes_equal(below, HF_BYTES_OF_STRING("/graph"));
    } else {
        return weight;
    }
    /* The last folder decides, so that what a former owner left, below "<c>/former/<id>/",
     * counts as well. */
    if (is_payload || ends_in(below, "/graphs/") || ends_in(below, "/applications/"))
        weight.stored_kib = stored_kib(value);
    weight.jobs = weight.stored_kib > 0;
    weight.results = ends_in(below, "/results/") || ends_in(below, "/application-results/");
    return weight;
}

void hf_weight_add(struct hf_weight *sum, struct hf_weight more)
{
    sum->bytes += more.bytes;
    sum->entries += more.entries;
    sum->jobs += more.jobs;
    sum->stored_kib += more.stored_kib;
    sum->clusters += more.clusters;
    sum->results += more.results;
}

struct hf_weight hf_weight_less(struct hf_weight a, struct hf_weight b)
{
    return (struct hf_weight){.bytes = a.bytes - b.bytes,
                              .entries = a.entries - b.entries,
                              .jobs = a.jobs - b.jobs,
                              .stored_kib = a.stored_kib - b.stored_kib,
                              .clusters = a.clusters - b.clusters,
                              .results = a.results - b.results};
}
