/* Each thread has its own connections, and streams one file at a time. */
#include "maintenance/copy/transfer.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/formats/blank_files.h"
#include "loop/clock.h"
#include "loop/thread.h"
#include "maintenance/copy/source_guard.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/files_folder.h"

#include <stdatomic.h>
#include <string.h>
#include <uv.h>

enum {
    /* The bytes of one read. The smaller size is for a calling thread beyond HF_COPY_BYTES_MAX. */
    PIECE_SIZE = 2 * 1024 * 1024,
    PIECE_SIZE_SMALL = 1024 * 1024,
    /* The default size of the part that an upload collects. */
    PART_SIZE = 8 * 1024 * 1024,
    /* Source buckets that a helper keeps open. */
    STORAGES_MAX = 2,
    /* Bytes of an existing file that are compared with the source. To compare all of it would cost as
     * much as to copy it again. */
    SAMPLE_SIZE = 64 * 1024,
    /* With a limit on the bandwidth, fewer files are in progress, so that each is complete sooner. */
    RATE_PER_THREAD = 4 * 1024 * 1024,
    THREADS_MIN = 4,
    SLEEP_MS_MAX = 100,
};

/* Of all transfers of the process. */
static _Atomic uint64_t transfer_count, helper_count, bytes_in_flight;

struct copier {
    struct run *run;
    struct hf_files_by_uri *sources;
    struct hf_files_by_uri *targets;
    struct hf_gc_files *target;
    /* The file at hand, and its part of bytes_in_flight. */
    const struct hf_copy_file *file;
    uint64_t cost;
    uint8_t *piece;
    size_t piece_size;
    struct hf_gc_files *source;
    struct hf_gc_stream *stream;
    uint64_t bytes_read;
};

struct helper {
    struct copier copier;
    struct hf_thread thread;
    bool is_started; /* and not joined */
    atomic_bool has_ended;
};

struct run {
    struct hf_copy_transfer *transfer;
    const struct hf_confinement *confinement;
    /* Which files are copied now. */
    bool is_shared;
    struct helper helpers[HF_COPY_THREADS_MAX - 1];
    uv_mutex_t mutex; /* for the members below, and the counts of the transfer */
    size_t helper_count;
    size_t next;
    uint64_t bytes;
    /* The first failure. No further file begins. */
    struct hf_error failure;
    /* The files in progress are abandoned too. */
    bool is_stopped;
};

/* ---------------------------------------------------------------------------- the limits */

static bool reserve(_Atomic uint64_t *used, uint64_t amount, uint64_t most)
{
    uint64_t before = atomic_load(used);

    while (before + amount <= most) {
        if (atomic_compare_exchange_weak(used, &before, before + amount))
            return true;
    }
    return false;
}

static size_t piece_size_of(const struct hf_copy_file *file, size_t most)
{
    const size_t least = (size_t)2 * SAMPLE_SIZE;

    return file->size > most ? most : file->size > least ? (size_t)file->size : least;
}

/* A piece is both in the copier's buffer and in the stream's. */
static uint64_t cost_of(const struct hf_copy_file *file, size_t piece_size)
{
    return 2 * (uint64_t)piece_size + (file->size < PART_SIZE ? file->size : PART_SIZE);
}

/* Sets w->file. False: none is left, or a helper has no room for it. Call it with the mutex. */
static bool take_file(struct copier *w, bool is_helper)
{
    struct run *run = w->run;
    const struct hf_copy_transfer *t = run->transfer;

    while (run->next < t->count && t->files[run->next].is_shared != run->is_shared)
        run->next++;
    if (run->next == t->count || run->failure.status != HF_OK)
        return false;
    w->file = &t->files[run->next];
    w->piece_size = piece_size_of(w->file, PIECE_SIZE);
    w->cost = cost_of(w->file, w->piece_size);
    if (!reserve(&bytes_in_flight, w->cost, HF_COPY_BYTES_MAX)) {
        if (is_helper)
            return false;
        w->piece_size = piece_size_of(w->file, PIECE_SIZE_SMALL);
        w->cost = cost_of(w->file, w->piece_size);
        bytes_in_flight += w->cost;
    }
    run->next++;
    return true;
}

static uint64_t rate_of(const struct run *run)
{
    return run->transfer->rate != NULL ? run->transfer->rate->bytes_per_s : 0;
}

/* The transfers get equal shares of the helpers. */
static size_t helpers_allowed(const struct run *run)
{
    const uint64_t by_rate =
        rate_of(run) > 0 ? THREADS_MIN - 1 + rate_of(run) / RATE_PER_THREAD : UINT64_MAX;
    const uint64_t share = HF_COPY_HELPERS_MAX / transfer_count;
    const uint64_t most = by_rate < share ? by_rate : share;

    return most < HF_COUNT_OF(run->helpers) ? (size_t)most : HF_COUNT_OF(run->helpers);
}

/* ---------------------------------------------------------------------------- one file */

/* HF_CANCELED: the caller has asked for it, or another thread has failed. */
static enum hf_status advance(struct run *run, uint64_t bytes, struct hf_error *err)
{
    uv_mutex_lock(&run->mutex);
    run->bytes += bytes;
    bool goes_on = run->transfer->go_on(run->transfer->arg, run->bytes) && !run->is_stopped;
    uv_mutex_unlock(&run->mutex);
    return goes_on ? HF_OK : hf_error_set(err, HF_CANCELED, "canceled");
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

/* The verifier reads the beginning of a file only on a mounted file system. */
static enum hf_status check_head(const struct copier *w, size_t size, struct hf_error *err)
{
    const bool is_enough = size >= HF_BLANK_HEAD_SIZE || size >= w->file->size;

    return w->file->rejects_zeros && is_enough &&
                   hf_blank_is_head((struct hf_bytes){w->piece, size})
               ? hf_error_set(err, HF_CORRUPT, "%.400s is filled with zeros", w->file->source)
               : HF_OK;
}

static enum hf_status next_piece(void *arg, struct hf_bytes *out, struct hf_error *err)
{
    struct copier *w = arg;
    const uint64_t left = w->file->is_range ? w->file->size - w->bytes_read : UINT64_MAX;
    size_t size = 0;
    enum hf_status status =
        left == 0
            ? HF_OK
            : w->source->ops->read(w->stream, w->piece,
                                   left < w->piece_size ? (size_t)left : w->piece_size, &size, err);

    if (status == HF_OK && size == 0 && w->bytes_read < w->file->size)
        status = HF_NOT_FOUND;
    if (status != HF_OK)
        return source_failed(w, status, err);
    if (w->bytes_read == 0 && check_head(w, size, err) != HF_OK)
        return HF_CORRUPT;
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
    status = w->run->transfer->inherits_permissions
                 ? hf_files_create_inheriting(w->target, to, &content, err)
                 : w->target->ops->create_from(w->target, to, &content, err);
    w->source->ops->close(w->stream);
    return status;
}

static enum hf_status read_head(struct copier *w, const char *from, struct hf_error *err)
{
    size_t size = 0;
    enum hf_status status =
        w->source->ops->open_range(w->source, from, 0, HF_BLANK_HEAD_SIZE, &w->stream, err);

    if (status != HF_OK)
        return source_failed(w, status, err);
    status = w->source->ops->read(w->stream, w->piece, HF_BLANK_HEAD_SIZE, &size, err);
    w->source->ops->close(w->stream);
    return status == HF_OK ? check_head(w, size, err) : source_failed(w, status, err);
}

/* HF_FOREIGN: the file has to be streamed. */
static enum hf_status copy_on_server(struct copier *w, const char *from, const char *to,
                                     struct hf_error *err)
{
    const struct hf_copy_transfer *t = w->run->transfer;

    if (!t->owns_names || w->file->is_range || w->target->ops->create_copy == NULL ||
        w->sources->config != w->targets->config)
        return HF_FOREIGN;
    enum hf_status status =
        w->file->rejects_zeros && w->file->size > 0 && hf_uri_is_remote(w->file->source)
            ? read_head(w, from, err)
            : HF_OK;
    if (status != HF_OK)
        return status;
    status = w->target->ops->create_copy(w->target, to, w->source, from, w->file->size, err);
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

    enum hf_status status = hf_files_by_uri_find(w->targets, t->to, &w->target, to, err);
    if (status == HF_OK)
        status = hf_gc_path_in(to, err, t->path, w->file->name);
    if (status == HF_OK)
        status = hf_files_by_uri_find(w->sources, w->file->source, &w->source, from, err);
    if (status != HF_OK)
        return status;
    if (w->source->ops->read_link != NULL && w->source->ops->read_link(w->source, from, other)) {
        /* The link may have changed since the copy was planned. */
        if (hf_source_guard_check_link(w->file->source, other, t->from, err) != HF_OK)
            return HF_FOREIGN;
        memcpy(from, other, sizeof from);
    }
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

/* ---------------------------------------------------------------------------- the threads */

/* Copies the file that was taken. */
static void copier_work(struct copier *w)
{
    struct run *run = w->run;
    struct hf_error err = {0};

    w->piece = hf_malloc(w->piece_size);
    const enum hf_status status =
        w->piece != NULL ? copy_file(w, &err) : hf_error_set(&err, HF_NO_MEMORY, "out of memory");
    hf_free(w->piece);
    bytes_in_flight -= w->cost;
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

static struct hf_files_by_uri with_settings_of(const struct hf_files_by_uri *places)
{
    return (struct hf_files_by_uri){.config = places->config,
                                    .is_trusted = places->is_trusted,
                                    .takes_detour = places->takes_detour,
                                    .detour_arg = places->detour_arg};
}

/* A helper starts with a file. */
static void helper_run(void *arg)
{
    struct helper *helper = arg;
    struct copier *w = &helper->copier;
    struct run *run = w->run;
    struct hf_files_by_uri sources = with_settings_of(run->transfer->source);
    struct hf_files_by_uri targets = with_settings_of(run->transfer->target);

    hf_confinement_set(run->confinement);
    sources.detour = sources.takes_detour != NULL ? &targets : NULL;
    w->sources = &sources;
    w->targets = &targets;
    for (bool has_file = true; has_file;) {
        copier_work(w);
        hf_files_by_uri_trim(&sources, STORAGES_MAX);
        uv_mutex_lock(&run->mutex);
        has_file = run->helper_count <= helpers_allowed(run) && take_file(w, true);
        run->helper_count -= !has_file;
        uv_mutex_unlock(&run->mutex);
    }
    hf_files_by_uri_release(&sources);
    hf_files_by_uri_release(&targets);
    w->sources = w->targets = NULL;
    helper_count--;
    helper->has_ended = true;
}

static void helper_join(struct helper *helper)
{
    if (helper->is_started)
        hf_thread_join(&helper->thread);
    helper->is_started = false;
}

/* False: there is no file or no room for it, or the system has refused the thread. Call it with the
 * mutex. */
static bool helper_start(struct run *run, struct helper *helper)
{
    helper->copier = (struct copier){.run = run};
    helper->has_ended = false;
    if (!reserve(&helper_count, 1, HF_COPY_HELPERS_MAX))
        return false;
    if (take_file(&helper->copier, true)) {
        helper->is_started = hf_thread_start(&helper->thread, helper_run, helper);
        if (!helper->is_started) {
            bytes_in_flight -= helper->copier.cost;
            run->next--;
        }
    }
    run->helper_count += helper->is_started;
    helper_count -= !helper->is_started;
    return helper->is_started;
}

/* Before each of its own files, the calling thread starts as many helpers as there is room for. */
static enum hf_status copy_files(struct run *run, bool is_shared, struct hf_error *err)
{
    struct copier own = {
        .run = run, .sources = run->transfer->source, .targets = run->transfer->target};
    const enum hf_status admitted = run->transfer->admit != NULL
                                        ? run->transfer->admit(run->transfer->arg, is_shared, err)
                                        : HF_OK;

    if (admitted != HF_OK)
        return admitted;
    run->is_shared = is_shared;
    run->next = 0;
    for (bool has_file = true; has_file;) {
        for (size_t i = 0; i < HF_COUNT_OF(run->helpers); i++) {
            if (run->helpers[i].has_ended)
                helper_join(&run->helpers[i]);
        }
        uv_mutex_lock(&run->mutex);
        has_file = take_file(&own, false);
        for (size_t i = 0; i < HF_COUNT_OF(run->helpers); i++) {
            if (run->helper_count >= helpers_allowed(run) ||
                (!run->helpers[i].is_started && !helper_start(run, &run->helpers[i])))
                break;
        }
        uv_mutex_unlock(&run->mutex);
        if (has_file)
            copier_work(&own);
    }
    for (size_t i = 0; i < HF_COUNT_OF(run->helpers); i++)
        helper_join(&run->helpers[i]);
    return run->failure.status == HF_OK
               ? HF_OK
               : hf_error_set(err, run->failure.status, "%s", run->failure.text);
}

/* Exclusive files get all the bandwidth first: when a running job subsumes the checkpoint, it deletes
 * all of them, but only some of the shared files. */
enum hf_status hf_copy_transfer(struct hf_copy_transfer *transfer, struct hf_error *err)
{
    struct run run = {.transfer = transfer, .confinement = hf_confinement_get()};

    if (uv_mutex_init(&run.mutex) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    transfer_count++;
    enum hf_status status = copy_files(&run, false, err);
    if (status == HF_OK)
        status = copy_files(&run, true, err);
    transfer_count--;
    uv_mutex_destroy(&run.mutex);
    return status;
}
