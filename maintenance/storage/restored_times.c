#include "maintenance/storage/restored_times.h"

#include "gc/paths.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/files_by_uri.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BY_DIGEST "sha256-"

void hf_restored_times_release(struct hf_restored_times *times)
{
    json_decref(times->listings);
    times->listings = NULL;
}

/* Writes the directory of the notes, and the name of the checkpoint in them. The `.holdfast` is
 * beside a job's directory, and beside a savepoint. */
static enum hf_status note_locate(const char *checkpoint, char *out_directory,
                                  const char **out_name, struct hf_error *err)
{
    const char *name = strrchr(checkpoint, '/');
    uint64_t id;

    hf_assert(name != NULL);
    const char *job = hf_gc_chk_parse(HF_BYTES_OF_STRING(name + 1), &id)
                          ? memrchr(checkpoint, '/', (size_t)(name - checkpoint))
                          : NULL;
    if (job == NULL)
        job = name;
    *out_name = name + 1;
    return hf_gc_path(out_directory, err, "%.*s" HF_RESTORED_TIMES "%.*s", (int)(job - checkpoint),
                      checkpoint, (int)(name - job), job);
}

/* Collects for each checkpoint a list of [original time, new time or digest]. */
static enum hf_status on_note(void *notes, const struct hf_gc_entry *entry)
{
    const char *last = strrchr(entry->path, '.');
    const char *middle =
        last != NULL ? memrchr(entry->path, '.', (size_t)(last - entry->path)) : NULL;
    char *end;

    if (entry->kind != HF_GC_FILE || middle == NULL || strtoll(last + 1, &end, 10) <= 0 ||
        *end != '\0')
        return HF_OK;
    const size_t size = (size_t)(middle - entry->path);
    json_t *own = json_object_getn(notes, entry->path, size);
    if (own == NULL &&
        json_object_setn_new_nocheck(notes, entry->path, size, own = json_array()) != 0)
        return HF_NO_MEMORY;
    json_t *note = json_pack("[I, o]", (json_int_t)strtoll(last + 1, NULL, 10),
                             json_stringn_nocheck(middle + 1, (size_t)(last - middle - 1)));
    return json_array_append_new(own, note) == 0 ? HF_OK : HF_NO_MEMORY;
}

static uint64_t written_of(const json_t *note)
{
    return (uint64_t)json_integer_value(json_array_get(note, 0));
}

static const char *key_of(const json_t *note)
{
    return json_string_value(json_array_get(note, 1));
}

static bool has_digest(const json_t *note)
{
    return strncmp(key_of(note), BY_DIGEST, strlen(BY_DIGEST)) == 0;
}

/* Whether an undo has left this note before a copy, and none after it. */
static bool is_unfinished(const json_t *notes, const json_t *note)
{
    for (size_t i = 0; i < json_array_size(notes); i++) {
        const json_t *other = json_array_get(notes, i);
        if (!has_digest(other) && written_of(other) == written_of(note))
            return false;
    }
    return true;
}

/* A run may have deleted a checkpoint that an earlier undo had restored. */
static uint64_t original_time(const json_t *notes, uint64_t ms)
{
    for (size_t i = 0; i < json_array_size(notes);) {
        const json_t *note = json_array_get(notes, i++);
        if (!has_digest(note) && strtoull(key_of(note), NULL, 10) == ms && written_of(note) < ms) {
            ms = written_of(note);
            i = 0;
        }
    }
    return ms;
}

static enum hf_status apply_unfinished(struct hf_gc_files *files, const char *checkpoint,
                                       const json_t *notes, uint64_t *ms, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE] = "";
    enum hf_status status = hf_gc_path_in(path, err, checkpoint, "_metadata");

    for (size_t i = 0; status == HF_OK && i < json_array_size(notes); i++) {
        const json_t *note = json_array_get(notes, i);
        if (written_of(note) >= *ms || !is_unfinished(notes, note))
            continue;
        struct hf_error why = {0};
        status = digest[0] == '\0' ? hf_files_digest(files, path, digest, &why) : HF_OK;
        if (status != HF_OK && status != HF_NOT_FOUND)
            return hf_error_set(err, status, "%s", why.text);
        if (status == HF_OK && strcmp(key_of(note) + strlen(BY_DIGEST), digest) == 0)
            *ms = original_time(notes, written_of(note));
    }
    return status == HF_NOT_FOUND ? HF_OK : status;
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
    if (status != HF_OK && status != HF_NOT_FOUND)
        hf_error_set(&times->denied, HF_UNAVAILABLE,
                     HF_ORDER_IS_UNKNOWN ". Permit listing %.200s: %.150s", directory + 1,
                     why.text);
    /* A concurrent task may be using the result of its own listing. */
    if (json_object_get(times->listings, directory) != NULL)
        return HF_OK;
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
    const char *name;

    enum hf_status status = note_locate(checkpoint, directory, &name, err);
    if (status == HF_OK && json_object_get(times->listings, directory) == NULL)
        status = notes_list(times, directory, err);
    if (status != HF_OK)
        return status;
    const json_t *notes = json_object_get(json_object_get(times->listings, directory), name);
    *ms = original_time(notes, *ms);
    return notes != NULL ? apply_unfinished(times->files, checkpoint, notes, ms, err) : HF_OK;
}

static enum hf_status note_create(struct hf_gc_files *files, const char *metadata, const char *key,
                                  uint64_t written_ms, struct hf_error *err)
{
    char checkpoint[HF_GC_FILES_PATH_MAX];
    char directory[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    const char *name;

    if (strrchr(metadata, '/') == metadata)
        return HF_OK;
    snprintf(checkpoint, sizeof checkpoint, "%.*s", (int)(strrchr(metadata, '/') - metadata),
             metadata);
    enum hf_status status = note_locate(checkpoint, directory, &name, err);
    if (status == HF_OK)
        status = hf_gc_path(path, err, "%s/%s.%s.%" PRIu64, directory, name, key, written_ms);
    if (status == HF_OK)
        status = files->ops->create(files, path, HF_BYTES_OF_STRING(""), err);
    return status == HF_EXISTS ? HF_OK : status;
}

enum hf_status hf_restored_times_announce(struct hf_gc_files *files, const char *from,
                                          const char *metadata, uint64_t written_ms,
                                          struct hf_error *err)
{
    char key[sizeof BY_DIGEST + HF_DIGEST_SIZE] = BY_DIGEST;
    enum hf_status status = hf_files_digest(files, from, key + strlen(BY_DIGEST), err);

    return status == HF_OK ? note_create(files, metadata, key, written_ms, err) : status;
}

enum hf_status hf_restored_times_add(struct hf_gc_files *files, const char *metadata,
                                     uint64_t restored_ms, uint64_t written_ms,
                                     struct hf_error *err)
{
    char key[24];

    snprintf(key, sizeof key, "%" PRIu64, restored_ms);
    return restored_ms > written_ms ? note_create(files, metadata, key, written_ms, err) : HF_OK;
}
