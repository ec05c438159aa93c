#include "maintenance/inventory/run_times.h"

#include <string.h>

/* Flink creates the job's directory and its two subdirectories within this time. */
enum { CREATION_MS = 100 };

struct listing {
    struct hf_run_times times;
    bool has_file;
};

static void take_time(struct hf_run_times *times, uint64_t ms)
{
    if (ms != 0 && (times->oldest_ms == 0 || ms < times->oldest_ms))
        times->oldest_ms = ms;
}

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct listing *l = arg;

    take_time(&l->times, entry->modified_ms);
    l->has_file = l->has_file || entry->kind == HF_GC_FILE;
    if (entry->modified_ms != 0 && strcmp(entry->path, "taskowned") == 0)
        l->times.shows_start = true;
    return HF_OK;
}

/* 0: unknown. */
static uint64_t time_of(struct hf_gc_files *files, const char *directory, const char *name)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_error ignored;

    return hf_gc_path(path, NULL, "%s%s", directory, name) == HF_OK &&
                   files->ops->stat(files, path, &entry, &ignored) == HF_OK
               ? entry.modified_ms
               : 0;
}

struct hf_run_times hf_run_times_of(struct hf_files_by_uri *places, const char *directory)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct listing l = {.has_file = false};
    struct hf_gc_files *files;
    struct hf_error ignored;

    if (directory[0] == '\0' ||
        hf_files_by_uri_find(places, directory, &files, path, &ignored) != HF_OK ||
        files->ops->list(files, path, true, on_entry, &l, &ignored) != HF_OK)
        return (struct hf_run_times){0};
    if (files->ops->flat)
        return l.times;
    /* A directory's time is that of the last entry that was created or deleted in it. */
    const uint64_t changed_ms = time_of(files, path, "");
    const uint64_t shared_ms = time_of(files, path, "/shared");
    take_time(&l.times, shared_ms);
    take_time(&l.times, time_of(files, path, "/taskowned"));
    l.times.shows_start = true;
    l.times.is_unused =
        !l.has_file && shared_ms != 0 && changed_ms <= l.times.oldest_ms + CREATION_MS;
    return l.times;
}
