#include "maintenance/verify/blank_objects.h"

#include "base/md5.h"
#include "gc/formats/blank_files.h"
#include "maintenance/storage/concurrent.h"

#include <stdlib.h>

enum {
    /* The zeros for the largest object are hashed, which takes about 2 ms for each MiB. */
    HASHED_SIZE_MAX = 16 * 1024 * 1024,
    /* The same for an object that is not older than `_metadata`. */
    RECENT_HASHED_SIZE_MAX = 1024 * 1024 * 1024,
    /* If more objects are newer than `_metadata`, as after a copy, their digests replace the reads. */
    ALWAYS_READ_MAX = 64,
};

static const uint8_t ZEROS[HF_BLANK_HEAD_SIZE];

struct search {
    struct hf_check *check;
    struct hf_listed_object *objects; /* by size */
    size_t count;
    bool trusts_digests;
};

static int by_size(const void *a, const void *b)
{
    const struct hf_listed_object *one = a;
    const struct hf_listed_object *other = b;

    return (one->size > other->size) - (one->size < other->size);
}

static bool is_newer(const struct search *s, const struct hf_listed_object *object)
{
    return s->check->metadata_ms != 0 && object->modified_ms > s->check->metadata_ms;
}

static void compare_digests(const struct search *s)
{
    const uint64_t metadata_ms = s->check->metadata_ms;
    struct hf_md5 *md5 = hf_md5_new();
    uint64_t hashed = 0;

    for (size_t i = 0; md5 != NULL && i < s->count; i++) {
        struct hf_listed_object *object = &s->objects[i];
        const bool is_recent = metadata_ms != 0 && object->modified_ms >= metadata_ms;
        if (object->md5 == 0 ||
            object->size > (is_recent ? RECENT_HASHED_SIZE_MAX : HASHED_SIZE_MAX))
            continue;
        while (hashed < object->size) {
            const size_t size = object->size - hashed < sizeof ZEROS
                                    ? (size_t)(object->size - hashed)
                                    : sizeof ZEROS;
            hf_md5_update(md5, (struct hf_bytes){ZEROS, size});
            hashed += size;
        }
        const uint64_t blank = hf_md5_prefix(md5);
        object->is_compared = blank != 0;
        object->is_blank = object->md5 == blank &&
                           hf_blank_is_head((struct hf_bytes){
                               ZEROS, hashed < sizeof ZEROS ? (size_t)hashed : sizeof ZEROS});
    }
    hf_md5_free(md5);
}

/* Reads the head of the object, or all of it into `md5` if that is not NULL. */
static enum hf_status read_object(const struct search *s, struct hf_listed_object *object,
                                  struct hf_md5 *md5, struct hf_error *err)
{
    uint8_t piece[HF_BLANK_HEAD_SIZE];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_stream *stream;
    size_t size = 0;

    enum hf_status status =
        hf_files_by_uri_find(s->check->verifier->places, object->uri, &files, path, err);
    if (status == HF_OK)
        status = files->ops->open_range(files, path, 0, md5 != NULL ? object->size : sizeof piece,
                                        &stream, err);
    if (status != HF_OK)
        return status;
    status = files->ops->read(stream, piece, sizeof piece, &size, err);
    object->is_blank = status == HF_OK && hf_blank_is_head((struct hf_bytes){piece, size});
    while (md5 != NULL && status == HF_OK && size > 0) {
        hf_md5_update(md5, (struct hf_bytes){piece, size});
        status = files->ops->read(stream, piece, sizeof piece, &size, err);
    }
    files->ops->close(stream);
    return status;
}

/* With a KMS key, S3's ETags only look like MD5 digests. The smallest of the objects shows that. */
static bool are_digests_real(const struct search *s)
{
    struct hf_listed_object *smallest = NULL;
    struct hf_error ignored;
    size_t newer = 0;

    for (size_t i = s->count; i-- > 0;) {
        if (is_newer(s, &s->objects[i]) && s->objects[i].is_compared) {
            smallest = &s->objects[i];
            newer++;
        }
    }
    struct hf_md5 *md5 = newer > ALWAYS_READ_MAX ? hf_md5_new() : NULL;
    const bool are_real = md5 != NULL && read_object(s, smallest, md5, &ignored) == HF_OK &&
                          hf_md5_prefix(md5) == smallest->md5;
    hf_md5_free(md5);
    return are_real;
}

/* A failure ends the reading, because the verdict can no longer be "restorable". */
static enum hf_status read_task(void *arg, size_t index, struct hf_error *err)
{
    const struct search *s = arg;
    struct hf_listed_object *object = &s->objects[index];

    if (!is_newer(s, object) || object->is_blank || (s->trusts_digests && object->is_compared))
        return HF_OK;
    const enum hf_status status = read_object(s, object, NULL, err);
    if (status != HF_OK)
        hf_check_failure(s->check, object->uri, status == HF_NOT_FOUND ? status : HF_UNAVAILABLE,
                         err);
    return status;
}

bool hf_check_blank_objects(struct hf_check *c, struct hf_listed_object *objects, size_t count)
{
    struct search s = {c, objects, count, false};
    const uint64_t problems = c->out->problem_count;
    struct hf_error err = {0};

    if (count == 0)
        return true;
    qsort(objects, count, sizeof *objects, by_size);
    compare_digests(&s);
    s.trusts_digests = are_digests_real(&s);
    if (hf_concurrent_each(count, read_task, &s, &err) != HF_OK &&
        c->out->problem_count == problems)
        hf_check_failure(c, objects->uri, HF_UNAVAILABLE, &err);
    for (size_t i = 0; i < count; i++) {
        if (objects[i].is_blank)
            hf_check_problem(c, HF_NOT_RESTORABLE, objects[i].uri, "is filled with zeros");
    }
    return c->out->problem_count == problems;
}
