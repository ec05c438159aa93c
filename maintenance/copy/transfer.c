/* Each thread has its own connections, and streams one file at a time. */
#include "maintenance/copy/transfer.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "loop/clock.h"

#include <stdatomic.h>
#include <string.h>
#include <uv.h>

enum {
    PIECE_SIZE = 4 * 1024 * 1024,
    /* Bytes of an existing file that are compared with the source. To compare all of it would cost as
     * much as to copy it again. */
    SAMPLE_SIZE = 64 * 1024,
    /* With a limit on the bandwidth, fewer files are in progress, so that each is complete sooner. */
    RATE_PER_THREAD = 4 * 1024 * 1024,
    THREADS_MIN = 4,
    SLEEP_MS_MAX = 100,
};

struct run {
    struct hf_copy_transfer *transfer;
    /* Which files are copied now. */
    bool is_shared;
    uv_mutex_t mutex; /* for the members below, and the counts of the transfer */
    size_t next;
    uint64_t bytes;
    /* The first failure. No further file begins. */
    struct hf_error failure;
    /* The files in progress are abandoned too. */
    bool is_stopped;
};

struct copier {
    struct run *run;
    struct hf_files_by_uri *sources;
    struct hf_gc_files *target;
    uv_thread_t thread;
    uint8_t *piece;
    /* The file at hand. */
    const struct hf_copy_file *file;
    struct hf_gc_files *source;
    struct hf_gc_stream *stream;
    uint64_t bytes_read;
};

void hf_copy_pool_init(struct hf_copy_pool *pool, const struct hf_config *source,
                       const struct hf_config *target, const char *target_prefix)
{
    for (size_t i = 0; i < HF_COPY_THREADS_MAX; i++) {
        pool->target[i] = (struct hf_files_by_uri){.config = target, .is_trusted = true};
        pool->source[i] =
            (struct hf_files_by_uri){.config = source,
                                     .detour = target_prefix != NULL ? &pool->target[i] : NULL,
                                     .detour_prefix = target_prefix};
    }
}

void hf_copy_pool_release(struct hf_copy_pool *pool)
{
    for (size_t i = 0; i < HF_COPY_THREADS_MAX; i++) {
        hf_files_by_uri_release(&pool->source[i]);
        hf_files_by_uri_release(&pool->target[i]);
    }
}

static const struct hf_copy_file *next_file(struct run *run)
{
    const struct hf_copy_transfer *t = run->transfer;
    const struct hf_copy_file *file = NULL;

    uv_mutex_lock(&run->mutex);
    for (; file == NULL && run->failure.status == HF_OK && run->next < t->count; run->next++) {
        if (t->files[run->next].is_shared == run->is_shared)
            file = &t->files[run->next];
    }
    uv_mutex_unlock(&run->mutex);
    return file;
}

/* HF_CANCELED: the caller has asked for it, or another thread has failed. */
static enum hf_status advance(struct run *run, uint64_t bytes, struct hf_error *err)
{
    uv_mutex_lock(&run->mutex);
    run->bytes += bytes;
    bool goes_on = run->transfer->go_on(run->transfer->arg, run->bytes) && !run->is_stopped;
    uv_mutex_unlock(&run->mutex);
    return goes_on ? HF_OK : hf_error_set(err, HF_CANCELED, "canceled");
}

static uint64_t rate_of(const struct run *run)
{
    return run->transfer->rate != NULL ? run->transfer->rate->bytes_per_s : 0;
}

/* Reserves the time that the bytes take at the limit, and waits until it has passed. */
static enum hf_status pace(struct run *run, uint64_t bytes, struct hf_error *err)
{
    struct hf_copy_rate *rate = run->transfer->rate;
    enum hf_status status = advance(run, bytes, err);

    if (rate_of(run) == 0)
        return status;
    const uint64_t cost_us = (uint64_t)((double)bytes * 1e6 / (double)rate->bytes_per_s);
    uint64_t now_us = hf_clock_now_ms() * 1000;
    uint64_t free_us = atomic_load(&rate->free_at_us);
    uint64_t end_us;
    do
        end_us = (free_us > now_us ? free_us : now_us) + cost_us;
    while (!atomic_compare_exchange_weak(&rate->free_at_us, &free_us, end_us));
    while (status == HF_OK && (now_us = hf_clock_now_ms() * 1000) + 1000 <= end_us) {
        const uint64_t wait_ms = (end_us - now_us) / 1000;
        uv_sleep(wait_ms < SLEEP_MS_MAX ? (unsigned)wait_ms : SLEEP_MS_MAX);
        status = advance(run, 0, err);
    }
    return status;
}

static enum hf_status source_failed(const struct copier *w, enum hf_status status,
                                    struct hf_error *err)
{
    if (status != HF_NOT_FOUND)
        return hf_error_wrap(err, status, "cannot read %.200s", w->file->source);
    return hf_error_set(err, HF_GONE, "%.400s was deleted or truncated during the copy",
                        w->file->source);
}

static enum hf_status next_piece(void *arg, struct hf_bytes *out, struct hf_error *err)
{
    struct copier *w = arg;
    const uint64_t left = w->file->is_range ? w->file->size - w->bytes_read : UINT64_MAX;
    size_t size = 0;
    enum hf_status status =
        left == 0 ? HF_OK
                  : w->source->ops->read(w->stream, w->piece,
                                         left < PIECE_SIZE ? (size_t)left : PIECE_SIZE, &size, err);

    if (status == HF_OK && size == 0 && w->bytes_read < w->file->size)
        status = HF_NOT_FOUND;
    if (status != HF_OK)
        return source_failed(w, status, err);
    w->bytes_read += size;
    *out = (struct hf_bytes){w->piece, size};
    return size > 0 ? pace(w->run, size, err) : HF_OK;
}

/* Fills `out` with the first `size` bytes of a file. HF_NOT_FOUND: the file is shorter. */
static enum hf_status read_start(struct hf_gc_files *files, const char *path, uint8_t *out,
                                 size_t size, struct hf_error *err)
{
    struct hf_gc_stream *stream;
    enum hf_status status = files->ops->open(files, path, &stream, err);

    if (status != HF_OK)
        return status;
    for (size_t at = 0, got = 0; status == HF_OK && at < size; at += got) {
        status = files->ops->read(stream, out + at, size - at, &got, err);
        if (status == HF_OK && got == 0)
            status = hf_error_set(err, HF_NOT_FOUND, "%s was truncated", path);
    }
    files->ops->close(stream);
    return status;
}

/* The marker shows that the directory belongs to this copy. This check also finds a file that
 * something else has put there. */
static enum hf_status check_existing(struct copier *w, const char *from, struct hf_gc_files *target,
                                     const char *to, struct hf_error *err)
{
    struct hf_gc_entry source;
    struct hf_gc_entry there;
    enum hf_status status = w->source->ops->stat(w->source, from, &source, err);

    if (status != HF_OK)
        return source_failed(w, status, err);
    there.size = w->file->size_there;
    if (!w->file->is_there && (status = target->ops->stat(target, to, &there, err)) != HF_OK)
        return status;
    size_t size = there.size < SAMPLE_SIZE ? (size_t)there.size : SAMPLE_SIZE;
    if (there.size == source.size ||
        (w->file->is_merged && there.size >= w->file->size && there.size < source.size)) {
        status = read_start(w->source, from, w->piece, size, err);
        if (status != HF_OK)
            return source_failed(w, status, err);
        status = read_start(target, to, w->piece + SAMPLE_SIZE, size, err);
        if (status != HF_OK || memcmp(w->piece, w->piece + SAMPLE_SIZE, size) == 0 ||
            HF_MUTANT(copy_compares_sizes_only))
            return status;
    }
    return hf_error_set(err, HF_CONFLICT,
                        "%.150s/%.100s exists and differs from %.150s; delete that file, or "
                        "specify another directory",
                        w->run->transfer->to, w->file->name, w->file->source);
}

static enum hf_status stream_file(struct copier *w, const char *from, const char *to,
                                  struct hf_error *err)
{
    const struct hf_copy_file *file = w->file;
    const struct hf_gc_content content = {next_piece, w};
    enum hf_status status =
        file->is_range
            ? w->source->ops->open_range(w->source, from, file->offset, file->size, &w->stream, err)
            : w->source->ops->open(w->source, from, &w->stream, err);

    if (status != HF_OK)
        return source_failed(w, status, err);
    w->bytes_read = 0;
    status = w->target->ops->create_from(w->target, to, &content, err);
    w->source->ops->close(w->stream);
    return status;
}

/* HF_FOREIGN: the file has to be streamed. */
static enum hf_status copy_on_server(struct copier *w, const char *from, const char *to,
                                     struct hf_error *err)
{
    const struct hf_copy_transfer *t = w->run->transfer;

    if (!t->owns_names || w->file->is_range || w->target->ops->create_copy == NULL ||
        t->pool->source[0].config != t->pool->target[0].config)
        return HF_FOREIGN;
    enum hf_status status =
        w->target->ops->create_copy(w->target, to, w->source, from, w->file->size, err);
    w->bytes_read = w->file->size;
    if (status == HF_NOT_FOUND)
        return source_failed(w, status, err);
    return status == HF_OK ? pace(w->run, w->file->size, err) : status;
}

static enum hf_status copy_file(struct copier *w, struct hf_error *err)
{
    struct hf_copy_transfer *t = w->run->transfer;
    char from[HF_GC_FILES_PATH_MAX];
    char to[HF_GC_FILES_PATH_MAX];
    char other[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path_in(to, err, t->path, w->file->name);
    if (status == HF_OK)
        status = hf_files_by_uri_find(w->sources, w->file->source, &w->source, from, err);
    if (status != HF_OK)
        return status;
    if (w->source->ops->read_link != NULL && w->source->ops->read_link(w->source, from, other))
        memcpy(from, other, sizeof from);
    if (w->file->is_there) {
        status = t->owns_names ? HF_OK : check_existing(w, from, w->target, to, err);
        return status == HF_OK ? advance(w->run, w->file->size, err) : status;
    }
    status = copy_on_server(w, from, to, err);
    if (status == HF_FOREIGN)
        status = stream_file(w, from, to, err);
    uv_mutex_lock(&w->run->mutex);
    t->files_copied += status == HF_OK;
    t->bytes_copied += status == HF_OK ? w->bytes_read : 0;
    uv_mutex_unlock(&w->run->mutex);
    if (status != HF_EXISTS)
        return status;
    /* A repeated request, or another process with the same copy, has created the file. */
    return t->owns_names ? HF_OK : check_existing(w, from, w->target, to, err);
}

static void copier_run(void *arg)
{
    struct copier *w = arg;
    struct run *run = w->run;
    struct hf_error err = {0};
    enum hf_status status = HF_OK;

    while (status == HF_OK && (w->file = next_file(run)) != NULL)
        status = copy_file(w, &err);
    if (status == HF_OK)
        return;
    err.status = status;
    bool stops = status != HF_GONE || !run->transfer->owns_names;
    uv_mutex_lock(&run->mutex);
    if (run->failure.status == HF_OK || (stops && !run->is_stopped))
        run->failure = err;
    run->is_stopped = run->is_stopped || stops;
    uv_mutex_unlock(&run->mutex);
}

/* Opening HDFS changes the environment, so the storages are opened before any thread starts. */
static enum hf_status copier_init(struct copier *w, struct run *run, size_t index,
                                  struct hf_error *err)
{
    const struct hf_copy_transfer *t = run->transfer;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    *w = (struct copier){
        .run = run, .sources = &t->pool->source[index], .piece = hf_malloc(PIECE_SIZE)};
    if (w->piece == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status =
        hf_files_by_uri_find(&t->pool->target[index], t->to, &w->target, path, err);
    for (size_t i = 0; status == HF_OK && i < t->count; i++) {
        if (hf_uri_is_remote(t->files[i].source))
            status = hf_files_by_uri_find(w->sources, t->files[i].source, &files, path, err);
    }
    return status;
}

static size_t thread_count(const struct run *run)
{
    const uint64_t most =
        rate_of(run) > 0 ? THREADS_MIN + rate_of(run) / RATE_PER_THREAD : UINT64_MAX;
    size_t count = 0;

    for (size_t i = 0; i < run->transfer->count && count < most && count < HF_COPY_THREADS_MAX; i++)
        count += run->transfer->files[i].is_shared == run->is_shared;
    return count;
}

/* The caller's thread is the first copier. If a thread cannot start, the others do its work. */
static enum hf_status copy_files(struct run *run, bool is_shared, struct hf_error *err)
{
    struct copier copiers[HF_COPY_THREADS_MAX];
    size_t count = 0;
    size_t started = 1;
    enum hf_status status = HF_OK;

    run->is_shared = is_shared;
    run->next = 0;
    for (const size_t wanted = thread_count(run); status == HF_OK && count < wanted; count++)
        status = copier_init(&copiers[count], run, count, err);
    if (status == HF_OK && count > 0) {
        while (started < count &&
               uv_thread_create(&copiers[started].thread, copier_run, &copiers[started]) == 0)
            started++;
        copier_run(&copiers[0]);
        while (started > 1)
            uv_thread_join(&copiers[--started].thread);
        if (run->failure.status != HF_OK)
            status = hf_error_set(err, run->failure.status, "%s", run->failure.text);
    }
    for (size_t i = 0; i < count; i++)
        hf_free(copiers[i].piece);
    return status;
}

/* Exclusive files get all the bandwidth first: when a running job subsumes the checkpoint, it deletes
 * all of them, but only some of the shared files. */
enum hf_status hf_copy_transfer(struct hf_copy_transfer *transfer, struct hf_error *err)
{
    struct run run = {.transfer = transfer};

    if (uv_mutex_init(&run.mutex) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = copy_files(&run, false, err);
    if (status == HF_OK)
        status = copy_files(&run, true, err);
    uv_mutex_destroy(&run.mutex);
    return status;
}
