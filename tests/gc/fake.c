/* The world's file system: each call takes time, in which the job goes on. A listing is no snapshot: a file that comes or goes
 * meanwhile is in it or not. */
#include "world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct fake {
    struct hf_gc_files files;
    struct world *world;
    unsigned
        stalls_left; /* in this sweep, because a world has room for a limited number of checkpoints */
};

struct hf_gc_stream {
    struct world *world;
    size_t at;
    size_t size;
    uint8_t data[];
};

static struct world *world_of(struct hf_gc_files *files)
{
    return ((struct fake *)files)->world;
}

/* Reading is quicker than checkpoints come, mostly. */
static void go_on(struct world *w, unsigned most)
{
    if (world_chance(w, 25))
        world_steps(w, most);
}

/* A step in the search for checkpoints is mostly quick, but can take as long as several checkpoints. */
static void stall(struct hf_gc_files *files)
{
    struct fake *fake = (struct fake *)files;

    if (fake->stalls_left == 0 || !world_chance(fake->world, 3))
        return;
    fake->stalls_left--;
    world_steps(fake->world, 12);
}

static bool told_before(char (*told)[64], size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(told[i], name) == 0)
            return true;
    }
    return false;
}

static enum hf_status fake_list(struct hf_gc_files *files, const char *folder, bool deep,
                                hf_gc_visit visit, void *arg, struct hf_error *err)
{
    struct world *w = world_of(files);
    size_t size = strlen(folder);
    size_t count = w->file_count;
    char(*paths)[128] = malloc((count + 1) * sizeof *paths);
    char(*told)[64] = malloc((count + 1) * sizeof *told);
    size_t told_count = 0;
    bool found = false;
    enum hf_status status = HF_OK;

    for (size_t i = 0; i < count; i++)
        memcpy(paths[i], w->files[i].path, sizeof paths[i]);
    for (size_t i = 0; i < count && status == HF_OK; i++) {
        if (strncmp(paths[i], folder, size) != 0 || paths[i][size] != '/')
            continue;
        found = true;
        if (deep)
            go_on(w, 2);
        else
            stall(files);
        const struct file *file = world_find(w, paths[i]);
        char *below = paths[i] + size + 1;
        char *slash = strchr(below, '/');
        const bool is_directory = !deep && slash != NULL;
        if (file == NULL && !is_directory)
            continue;
        struct hf_gc_entry entry = {below, HF_GC_DIRECTORY, 0, 0, false};
        if (!is_directory) {
            entry = (struct hf_gc_entry){below, HF_GC_FILE, file->size, file->modified_ms, false};
        } else {
            *slash = '\0';
            if (told_before(told, told_count, below))
                continue;
            strncpy(told[told_count++], below, sizeof told[0] - 1);
            told[told_count - 1][63] = '\0';
        }
        status = visit(arg, &entry);
    }
    free(paths);
    free(told);
    return found ? status : hf_error_set(err, HF_NOT_FOUND, "no %s", folder);
}

/* The file with the lowest path that has this prefix and follows `after`. NULL: none. */
static const struct file *next_file(const struct world *w, const char *prefix, const char *after)
{
    const struct file *next = NULL;

    for (size_t i = 0; i < w->file_count; i++) {
        const struct file *file = &w->files[i];
        if (strncmp(file->path, prefix, strlen(prefix)) == 0 && strcmp(file->path, after) > 0 &&
            (next == NULL || strcmp(file->path, next->path) < 0))
            next = file;
    }
    return next;
}

/* A bucket lists its keys in order, and each page shows the keys of that moment. Here a page has one key. */
static enum hf_status fake_list_within(struct hf_gc_files *files, const char *folder,
                                       const char *prefix, const char *name, hf_gc_visit visit,
                                       void *arg, struct hf_error *err)
{
    struct world *w = world_of(files);
    enum hf_status status = HF_OK;
    char start[128];
    char path[128] = "";

    (void)err;
    snprintf(start, sizeof start, "%s/%s", folder, prefix);
    while (status == HF_OK) {
        stall(files);
        const struct file *file = next_file(w, start, path);
        if (file == NULL)
            break;
        memcpy(path, file->path, sizeof path);
        const struct hf_gc_entry entry = {path + strlen(folder) + 1, HF_GC_FILE, file->size,
                                          file->modified_ms, false};
        if (name == NULL || strcmp(strrchr(path, '/') + 1, name) == 0)
            status = visit(arg, &entry);
    }
    return status;
}

static enum hf_status fake_stat(struct hf_gc_files *files, const char *path,
                                struct hf_gc_entry *entry, struct hf_error *err)
{
    struct world *w = world_of(files);

    stall(files);
    const struct file *file = world_find(w, path);
    if (file == NULL)
        return hf_error_set(err, HF_NOT_FOUND, "no %s", path);
    *entry = (struct hf_gc_entry){path, HF_GC_FILE, file->size, file->modified_ms, false};
    return HF_OK;
}

static enum hf_status fake_open(struct hf_gc_files *files, const char *path,
                                struct hf_gc_stream **out_stream, struct hf_error *err)
{
    struct world *w = world_of(files);

    go_on(w, 6);
    const struct file *file = world_find(w, path);
    if (file == NULL)
        return hf_error_set(err, HF_NOT_FOUND, "no %s", path);
    struct hf_gc_stream *stream = malloc(sizeof *stream + file->size);
    stream->world = w;
    stream->at = 0;
    stream->size = file->size;
    memcpy(stream->data, file->data, file->size);
    *out_stream = stream;
    return HF_OK;
}

static enum hf_status fake_read(struct hf_gc_stream *stream, void *out, size_t size,
                                size_t *out_size, struct hf_error *err)
{
    (void)err;
    go_on(stream->world, 2);
    if (size > stream->size - stream->at)
        size = stream->size - stream->at;
    memcpy(out, stream->data + stream->at, size);
    stream->at += size;
    *out_size = size;
    return HF_OK;
}

static void fake_close(struct hf_gc_stream *stream)
{
    free(stream);
}

static const struct hf_gc_files_ops ops = {
    .list = fake_list,
    .stat = fake_stat,
    .open = fake_open,
    .read = fake_read,
    .close = fake_close,
};

static const struct hf_gc_files_ops flat_ops = {
    .flat = true,
    .list = fake_list,
    .list_within = fake_list_within,
    .stat = fake_stat,
    .open = fake_open,
    .read = fake_read,
    .close = fake_close,
};

struct hf_gc_files *world_files(struct world *w, bool flat)
{
    static struct fake fake = {{&ops}, NULL, 0};

    fake.files.ops = flat ? &flat_ops : &ops;
    fake.world = w;
    fake.stalls_left = 8;
    return &fake.files;
}
