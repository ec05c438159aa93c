#include "maintenance/mirror/grace.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "loop/clock.h"
#include "maintenance/mirror/record.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/storage/files_folder.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The record of an expired restore point may be gone when its files are deleted. */
enum { EARLIER_CHECKPOINTS = 256 };

static void add_key(json_t *keys, const char *directory)
{
    char digest[HF_DIGEST_SIZE];

    hf_digest_of(HF_BYTES_OF_STRING(directory), digest);
    json_object_setn_new_nocheck(keys, digest, HF_MIRROR_KEY_SIZE, json_true());
}

/* The keys of the `chk-N` directories, whose files no later checkpoint references. */
static void find_exclusive_keys(const struct hf_mirror_series *s, json_t *keys)
{
    char source[HF_GC_FILES_PATH_MAX];
    char earlier[HF_GC_FILES_PATH_MAX];
    uint64_t id;

    for (size_t i = 0; i < s->point_count; i++) {
        if (!hf_location_spell(HF_BYTES_OF_STRING(hf_json_text(s->points[i].record, "source")),
                               source) ||
            !hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(source)), &id))
            continue;
        add_key(keys, source);
        hf_location_parent(source, source);
        for (uint64_t k = 1; i + 1 == s->point_count && k <= EARLIER_CHECKPOINTS && k <= id; k++) {
            if (hf_gc_path(earlier, NULL, "%s/chk-%" PRIu64, source, id - k) == HF_OK)
                add_key(keys, earlier);
        }
    }
}

static bool needs_grace(const struct hf_mirror_garbage *file, const json_t *exclusive_keys)
{
    return !file->is_directory && strncmp(file->name, "files/", strlen("files/")) == 0 &&
           hf_gc_path_temporary(file->name) == 0 &&
           json_object_getn(exclusive_keys, file->name + sizeof "files/" + HF_MIRROR_TAG_SIZE,
                            HF_MIRROR_KEY_SIZE) == NULL &&
           !HF_MUTANT(mirror_has_no_grace_period);
}

/* Adds the names in a note to `names`. A truncated line names no file. */
static enum hf_status read_note(const struct hf_mirror_series *s, const char *note, json_t *names,
                                struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char line[HF_GC_FILES_PATH_MAX];
    uint8_t piece[16 * 1024];
    struct hf_file_source file;
    size_t length = 0;
    size_t size = 1;

    enum hf_status status = hf_gc_path_in(path, err, s->path, note);
    if (status == HF_OK)
        status = hf_file_source_open_at(&file, s->storage, path, 0, err);
    if (status != HF_OK) /* another process has deleted the note, or it is archived */
        return status == HF_NOT_FOUND || status == HF_GONE ? HF_OK : status;
    while (status == HF_OK && size > 0) {
        status = file.source.read(file.source.arg, piece, sizeof piece, &size, err);
        for (size_t i = 0; status == HF_OK && i < size; i++) {
            if (piece[i] == '\n')
                json_object_setn_new_nocheck(names, line, length, json_true());
            if (piece[i] == '\n' || length == sizeof line)
                length = 0;
            else
                line[length++] = (char)piece[i];
        }
    }
    hf_file_source_close(&file);
    return status;
}

/* With more names than a note can hold, the others wait for a later note. */
static enum hf_status write_note(const struct hf_mirror_series *s, struct hf_bytes names,
                                 uint64_t now_ms, struct hf_error *err)
{
    const struct hf_gc_content content = hf_files_content_of(&names);
    char path[HF_GC_FILES_PATH_MAX];

    enum hf_status status =
        hf_gc_path(path, err, "%s/" HF_MIRROR_NOTE "%013" PRIu64, s->path, now_ms);
    if (status == HF_OK)
        status = hf_files_create_inheriting(s->storage, path, &content, err);
    return status == HF_EXISTS ? HF_OK : status;
}

enum hf_status hf_mirror_grace_apply(const struct hf_mirror_series *s, bool dry_run,
                                     struct hf_mirror_garbage *garbage, size_t *count,
                                     struct hf_error *err)
{
    const uint64_t now_ms = hf_clock_wall_ms();
    hf_auto_buf struct hf_buf waiting = HF_BUF(HF_MIRROR_RECORD_MAX);
    json_auto_t *exclusive_keys = json_object();
    json_auto_t *released = json_object();
    enum hf_status status = HF_OK;
    bool is_note_due = !dry_run;
    size_t kept = 0;
    uint64_t noted_ms;

    for (size_t i = 0; status == HF_OK && i < *count; i++) {
        if (!hf_mirror_note_time(garbage[i].name, &noted_ms))
            continue;
        if (noted_ms + HF_MIRROR_GRACE_MS <= now_ms)
            status = read_note(s, garbage[i].name, released, err);
        else if (noted_ms < now_ms + HF_MIRROR_NOTE_MS && now_ms < noted_ms + HF_MIRROR_NOTE_MS)
            is_note_due = false;
    }
    find_exclusive_keys(s, exclusive_keys);
    for (size_t i = 0; status == HF_OK && i < *count; i++) {
        struct hf_mirror_garbage file = garbage[i];
        file.has_had_grace = needs_grace(&file, exclusive_keys);
        if (file.has_had_grace && json_object_get(released, file.name) == NULL) {
            if (waiting.size + strlen(file.name) + 2 < HF_MIRROR_RECORD_MAX)
                hf_buf_append_format(&waiting, "%s\n", file.name);
        } else if (!hf_mirror_note_time(file.name, &noted_ms) ||
                   noted_ms + HF_MIRROR_GRACE_MS <= now_ms) {
            garbage[kept++] = file;
        }
    }
    *count = kept;
    return status == HF_OK && is_note_due && waiting.size > 0
               ? write_note(s, hf_buf_bytes(&waiting), now_ms, err)
               : status;
}
