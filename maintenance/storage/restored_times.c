#include "maintenance/storage/restored_times.h"

#include "gc/paths.h"
#include "maintenance/storage/denial.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void hf_restored_times_release(struct hf_restored_times *times)
{
    json_decref(times->listings);
    times->listings = NULL;
}

/* Writes the directory of the notes, and the name of a note without its last part. The `.holdfast` is
 * beside a job's directory, and beside a savepoint. */
static enum hf_status note_locate(const char *checkpoint, uint64_t restored_ms, char *out_directory,
                                  char *out_name, struct hf_error *err)
{
    const char *name = strrchr(checkpoint, '/');
    uint64_t id;

    hf_assert(name != NULL);
    const char *job = hf_gc_chk_parse(HF_BYTES_OF_STRING(name + 1), &id)
                          ? memrchr(checkpoint, '/', (size_t)(name - checkpoint))
                          : NULL;
    if (job == NULL)
        job = name;
    enum hf_status status = hf_gc_path(out_directory, err, "%.*s" HF_RESTORED_TIMES "%.*s",
                                       (int)(job - checkpoint), checkpoint, (int)(name - job), job);
    return status == HF_OK ? hf_gc_path(out_name, err, "%s.%" PRIu64, name + 1, restored_ms)
                           : status;
}

static enum hf_status on_note(void *notes, const struct hf_gc_entry *entry)
{
    const char *dot = strrchr(entry->path, '.');
    char *end;

    if (entry->kind != HF_GC_FILE || dot == NULL)
        return HF_OK;
    const json_int_t written_ms = strtoll(dot + 1, &end, 10);
    if (*end != '\0' || written_ms <= 0)
        return HF_OK;
    return json_object_setn_new_nocheck(notes, entry->path, (size_t)(dot - entry->path),
                                        json_integer(written_ms)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

static enum hf_status notes_list(struct hf_restored_times *times, const char *directory,
                                 struct hf_error *err)
{
    json_auto_t *notes = json_object();
    struct hf_error why = {HF_NO_MEMORY, "out of memory"};

    enum hf_status status =
        times->files->ops->list(times->files, directory, false, on_note, notes, &why);
    if (status != HF_OK && status != HF_NOT_FOUND && !hf_storage_is_denial(&why))
        return hf_error_set(err, status, "%s", why.text);
    if (times->listings == NULL)
        times->listings = json_object();
    return json_object_set_nocheck(times->listings, directory, notes) == 0
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

enum hf_status hf_restored_times_get(struct hf_restored_times *times, const char *checkpoint,
                                     uint64_t *ms, struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char name[HF_GC_FILES_PATH_MAX];

    if (!times->files->ops->flat || checkpoint[0] != '/')
        return HF_OK;
    enum hf_status status = note_locate(checkpoint, *ms, directory, name, err);
    if (status == HF_OK && json_object_get(times->listings, directory) == NULL)
        status = notes_list(times, directory, err);
    /* A run may have deleted a checkpoint that an earlier undo had restored. */
    while (status == HF_OK) {
        const json_t *note = json_object_get(json_object_get(times->listings, directory), name);
        if (note == NULL || (uint64_t)json_integer_value(note) >= *ms)
            break;
        *ms = (uint64_t)json_integer_value(note);
        status = note_locate(checkpoint, *ms, directory, name, err);
    }
    return status;
}

enum hf_status hf_restored_times_apply(struct hf_gc_files *files, const char *job,
                                       struct hf_gc_checkpoints *checkpoints, struct hf_error *err)
{
    struct hf_restored_times times = {.files = files};
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && checkpoints->count > 1 && i < checkpoints->count; i++) {
        status = hf_gc_path(path, err, "%s/chk-%" PRIu64, job, checkpoints->list[i].id);
        if (status == HF_OK)
            status = hf_restored_times_get(&times, path, &checkpoints->list[i].modified_ms, err);
    }
    hf_restored_times_release(&times);
    return status;
}

enum hf_status hf_restored_times_add(struct hf_gc_files *files, const char *metadata,
                                     uint64_t restored_ms, uint64_t written_ms,
                                     struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char name[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];

    if (restored_ms <= written_ms || strrchr(metadata, '/') == metadata)
        return HF_OK;
    snprintf(path, sizeof path, "%.*s", (int)(strrchr(metadata, '/') - metadata), metadata);
    enum hf_status status = note_locate(path, restored_ms, directory, name, err);
    if (status == HF_OK)
        status = hf_gc_path(path, err, "%s/%s.%" PRIu64, directory, name, written_ms);
    if (status == HF_OK)
        status = files->ops->create(files, path, HF_BYTES_OF_STRING(""), err);
    return status == HF_EXISTS ? HF_OK : status;
}
