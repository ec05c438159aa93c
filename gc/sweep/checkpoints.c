#include "gc/sweep/checkpoints.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "gc/newest.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------------------- the set */

enum hf_status hf_gc_checkpoints_add(struct hf_gc_checkpoints *checkpoints,
                                     const struct hf_gc_checkpoint *checkpoint)
{
    if (checkpoints->count == HF_GC_CHECKPOINTS_MAX)
        return HF_TOO_LARGE;
    struct hf_gc_checkpoint *list = hf_grow(checkpoints->list, checkpoints->count, sizeof *list);
    if (list == NULL)
        return HF_NO_MEMORY;
    checkpoints->list = list;
    checkpoints->list[checkpoints->count++] = *checkpoint;
    return HF_OK;
}

struct hf_gc_checkpoint *hf_gc_checkpoints_find(const struct hf_gc_checkpoints *checkpoints,
                                                uint64_t id)
{
    for (size_t i = 0; i < checkpoints->count; i++) {
        if (checkpoints->list[i].id == id)
            return &checkpoints->list[i];
    }
    return NULL;
}

bool hf_gc_checkpoints_newest(const struct hf_gc_checkpoints *checkpoints, const char *job,
                              uint64_t *out_id)
{
    hf_auto_free struct hf_dated_checkpoint *dated =
        hf_calloc(checkpoints->count + 1, sizeof *dated);

    if (dated == NULL)
        return false;
    for (size_t i = 0; i < checkpoints->count; i++)
        dated[i] = (struct hf_dated_checkpoint){.id = checkpoints->list[i].id,
                                                .written_ms = checkpoints->list[i].modified_ms};
    hf_sort_newest_first(job, dated, checkpoints->count);
    *out_id = dated[0].id;
    return true;
}

/* ---------------------------------------------------------------------------- found files */

void hf_gc_found_init(struct hf_gc_found *found)
{
    memset(found, 0, sizeof *found);
    hf_buf_init(&found->inside, HF_GC_FOUND_MAX);
    hf_buf_init(&found->owned, HF_GC_FOUND_MAX);
}

void hf_gc_found_release(struct hf_gc_found *found)
{
    hf_buf_release(&found->inside);
    hf_buf_release(&found->owned);
}

/* A record: size, time, and the path with a NUL. */
static void found_add(struct hf_buf *buf, struct hf_bytes path, uint64_t size, uint64_t modified_ms)
{
    if (!hf_buf_reserve(buf, path.size + 32))
        return;
    hf_buf_append_u64(buf, size);
    hf_buf_append_u64(buf, modified_ms);
    hf_buf_append_u32(buf, (uint32_t)path.size + 1);
    hf_buf_append(buf, path.data, path.size);
    hf_buf_append_u8(buf, 0);
}

/* Whether a path is in the folder of a discarded checkpoint. */
static bool is_discarded(const struct hf_gc_found *found, struct hf_bytes path)
{
    const uint8_t *slash = path.size > 0 ? memchr(path.data, '/', path.size) : NULL;
    uint64_t id;

    return slash != NULL &&
           hf_gc_chk_parse((struct hf_bytes){path.data, (size_t)(slash - path.data)}, &id) &&
           hf_gc_ids_have(found->discards, found->discard_count, id);
}

/* Notes a file that only discarded checkpoints name. Those in their own folders are left out, since
 * the list of the folder has them. */
void hf_gc_found_owned(struct hf_gc_found *found, struct hf_bytes path, uint64_t size)
{
    if (!is_discarded(found, path))
        found_add(&found->owned, path, size, 0);
}

static enum hf_status records_walk(struct hf_bytes records, hf_gc_visit visit, void *arg)
{
    struct hf_reader reader;
    enum hf_status status = HF_OK;

    hf_reader_init(&reader, records);
    while (status == HF_OK && hf_reader_left(&reader) > 0) {
        struct hf_gc_entry entry = {.kind = HF_GC_FILE};
        entry.size = hf_reader_u64(&reader);
        entry.modified_ms = hf_reader_u64(&reader);
        entry.path = (const char *)hf_reader_sized(&reader).data;
        hf_assert(!reader.failed);
        status = visit(arg, &entry);
    }
    return status;
}

enum hf_status hf_gc_found_walk(const struct hf_gc_found *found, hf_gc_visit visit, void *arg)
{
    enum hf_status status = records_walk(hf_buf_bytes(&found->inside), visit, arg);
    return status == HF_OK ? records_walk(hf_buf_bytes(&found->owned), visit, arg) : status;
}

/* ---------------------------------------------------------------------------- listing */

struct listing {
    struct hf_gc_checkpoints *out;
    struct hf_gc_found *found;
};

/* "chk-N/<name>", of a storage that lists what is within folders. */
static enum hf_status on_within(void *arg, const struct hf_gc_entry *entry)
{
    struct listing *listing = arg;
    const char *slash = strchr(entry->path, '/');
    struct hf_gc_checkpoint one = {.size = entry->size, .modified_ms = entry->modified_ms};

    if (entry->kind != HF_GC_FILE || slash == NULL ||
        !hf_gc_chk_parse(
            (struct hf_bytes){(const uint8_t *)entry->path, (size_t)(slash - entry->path)},
            &one.id))
        return HF_OK;
    if (listing->found != NULL && is_discarded(listing->found, HF_BYTES_OF_STRING(entry->path)))
        found_add(&listing->found->inside, HF_BYTES_OF_STRING(entry->path), entry->size,
                  entry->modified_ms);
    return strcmp(slash, "/_metadata") == 0 ? hf_gc_checkpoints_add(listing->out, &one) : HF_OK;
}

/* Collects chk-N directories, and symbolic links of that name. */
static enum hf_status on_chk(void *arg, const struct hf_gc_entry *entry)
{
    struct listing *listing = arg;
    struct hf_gc_checkpoint one = {0};

    if (entry->kind == HF_GC_FILE || !hf_gc_chk_parse(HF_BYTES_OF_STRING(entry->path), &one.id))
        return HF_OK;
    return hf_gc_checkpoints_add(listing->out, &one);
}

/* Whether a checkpoint is complete: Flink writes `_metadata` last. A storage that does
 * not answer is a failure, not a no. */
static enum hf_status checkpoint_look(struct hf_gc_files *files, const char *root,
                                      struct hf_gc_checkpoint *one, bool *out_is_complete,
                                      struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    enum hf_status status = hf_gc_path(path, err, "%s/chk-%" PRIu64 "/_metadata", root, one->id);
    if (status == HF_OK)
        status = files->ops->stat(files, path, &entry, err);
    *out_is_complete = status == HF_OK;
    if (status == HF_OK) {
        one->size = entry.size;
        one->modified_ms = entry.modified_ms;
    }
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static int compare_ids(const void *a, const void *b)
{
    const uint64_t one = ((const struct hf_gc_checkpoint *)a)->id;
    const uint64_t other = ((const struct hf_gc_checkpoint *)b)->id;

    return (one > other) - (one < other);
}

/* Flink deletes a checkpoint only after it has completed a higher one. In ascending order, a listing
 * therefore misses a running job's checkpoint only if the job has created a directory since, which the
 * next listing shows. *out_incomplete identifies the directories without `_metadata`, except the direct
 * successor of a checkpoint that was found. */
static enum hf_status list_directories(struct hf_gc_files *files, const char *root,
                                       struct hf_gc_checkpoints *out, uint64_t *out_incomplete,
                                       struct hf_error *err)
{
    struct listing listing = {out, NULL};
    size_t kept = 0;

    enum hf_status status = files->ops->list(files, root, false, on_chk, &listing, err);
    if (status == HF_NOT_FOUND)
        return HF_OK;
    if (out->count > 1)
        qsort(out->list, out->count, sizeof *out->list, compare_ids);
    for (size_t i = 0; status == HF_OK && i < out->count; i++) {
        const uint64_t id = out->list[i].id;
        bool is_complete = false;
        status = checkpoint_look(files, root, &out->list[i], &is_complete, err);
        if (is_complete)
            out->list[kept++] = out->list[i];
        else if (kept == 0 || out->list[kept - 1].id + 1 != id)
            *out_incomplete += hf_gc_ref_of((struct hf_bytes){(const uint8_t *)&id, sizeof id}).low;
    }
    out->count = kept;
    return status;
}

/* A bucket lists its keys in order, so a later page has the checkpoint that replaces an earlier one. Only
 * an ID with one more digit sorts earlier, which does not happen in two consecutive listings. */
static enum hf_status list_checkpoints(struct hf_gc_files *files, const char *root,
                                       struct hf_gc_found *found, struct hf_gc_checkpoints *out,
                                       uint64_t *out_incomplete, struct hf_error *err)
{
    struct listing listing = {out, found};

    out->count = 0;
    *out_incomplete = 0;
    if (files->ops->list_within == NULL)
        return list_directories(files, root, out, out_incomplete, err);
    if (found != NULL)
        hf_buf_clear(&found->inside);
    return files->ops->list_within(files, root, "chk-", found != NULL ? NULL : "_metadata",
                                   on_within, &listing, err);
}

enum hf_status hf_gc_checkpoints_list(struct hf_gc_files *files, const char *root,
                                      struct hf_gc_found *found, struct hf_gc_checkpoints *out,
                                      struct hf_error *err)
{
    uint64_t incomplete;

    return list_checkpoints(files, root, found, out, &incomplete, err);
}

/* ---------------------------------------------------------------------------- reading */

static enum hf_status source_read(void *arg, void *out, size_t size, size_t *out_size,
                                  struct hf_error *err)
{
    struct hf_gc_source *source = arg;

    return source->files->ops->read(source->stream, out, size, out_size, err);
}

enum hf_status hf_gc_source_open(struct hf_gc_source *source, struct hf_gc_files *files,
                                 const char *path, struct hf_error *err)
{
    *source = (struct hf_gc_source){{source, source_read}, files, NULL};
    return files->ops->open(files, path, &source->stream, err);
}

void hf_gc_source_close(struct hf_gc_source *source)
{
    source->files->ops->close(source->stream);
}

bool hf_gc_metadata_is_corrupt(struct hf_gc_files *files, const char *path)
{
    struct hf_gc_source file;
    struct hf_error ignored;

    if (hf_gc_source_open(&file, files, path, &ignored) != HF_OK)
        return false;
    const bool result = hf_metadata_is_damaged(&file.source, &ignored);
    hf_gc_source_close(&file);
    return result;
}

enum hf_status hf_gc_checkpoints_read(const char *root, const struct hf_gc_checkpoints *there,
                                      struct hf_gc_checkpoints *done, hf_gc_read_one read,
                                      void *arg, bool *out_gone, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    *out_gone = false;
    for (size_t i = 0; status == HF_OK && i < there->count; i++) {
        const struct hf_gc_checkpoint *one = &there->list[i];
        char folder[HF_GC_FILES_PATH_MAX];
        if (hf_gc_checkpoints_find(done, one->id) != NULL ||
            (HF_MUTANT(gc_skips_retained) && i == 0 && there->count > 1))
            continue;
        status = hf_gc_path(folder, err, "%s/chk-%" PRIu64, root, one->id);
        if (status == HF_OK)
            status = read(arg, folder, one);
        if (status == HF_OK) {
            status = hf_gc_checkpoints_add(done, one);
        } else if (status == HF_NOT_FOUND) {
            *out_gone = true;
            status = HF_OK;
        }
    }
    return status;
}

static bool all_are_in(const struct hf_gc_checkpoints *there, const struct hf_gc_checkpoints *done)
{
    for (size_t i = 0; i < there->count; i++) {
        if (hf_gc_checkpoints_find(done, there->list[i].id) == NULL)
            return false;
    }
    return true;
}

void hf_gc_reading_release(struct hf_gc_reading *reading)
{
    hf_free(reading->read.list);
    *reading = (struct hf_gc_reading){0};
}

enum hf_status hf_gc_reading_go_on(struct hf_gc_reading *reading, struct hf_gc_files *files,
                                   const char *root, struct hf_gc_found *found, hf_gc_read_one read,
                                   void *arg, struct hf_error *err)
{
    struct hf_gc_checkpoints there = {0};
    uint64_t incomplete;
    bool gone = false;

    enum hf_status status = list_checkpoints(files, root, found, &there, &incomplete, err);
    const bool is_unchanged = reading->is_whole && all_are_in(&there, &reading->read) &&
                              (incomplete == 0 || incomplete == reading->incomplete);
    reading->is_done =
        status == HF_OK && (is_unchanged || (HF_MUTANT(gc_reads_once) && reading->read.count > 0));
    reading->incomplete = incomplete;
    if (status == HF_OK && !reading->is_done)
        status = hf_gc_checkpoints_read(root, &there, &reading->read, read, arg, &gone, err);
    reading->is_whole = !gone;
    hf_free(there.list);
    return status;
}

enum hf_status hf_gc_reading_finish(struct hf_gc_reading *reading, struct hf_gc_files *files,
                                    const char *root, struct hf_gc_found *found,
                                    hf_gc_read_one read, void *arg, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (int round = 0; status == HF_OK && !reading->is_done && round < HF_GC_ROUNDS_MAX; round++)
        status = hf_gc_reading_go_on(reading, files, root, found, read, arg, err);
    if (status != HF_OK || reading->is_done)
        return status;
    return hf_error_set(err, HF_CONFLICT,
                        "%s: checkpoints are replaced faster than they can be read", root);
}
