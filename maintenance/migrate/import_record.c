/* Records of imports (maintenance/migrate/import_record.h). Lines are only ever added, and one that
 * a crash has cut short counts as not written. */
#include "maintenance/migrate/import_record.h"

#include "backends/common/json_buf.h"
#include "backends/common/new_entry.h"
#include "base/memory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static const char *const step_words[] = {
    [HF_IMPORT_BEGUN] = "begun",
    [HF_IMPORT_WHOLE] = "whole",
    [HF_IMPORT_UNDOING] = "undoing",
    [HF_IMPORT_UNDONE] = "undone",
};
/* A line of the record of files is a URI after one of these prefixes, or reset_line. */
static const char *const change_prefixes[] = {
    [HF_IMPORT_MADE] = "",
    [HF_IMPORT_REPLACED] = "replaced ",
    [HF_IMPORT_REPLACED_SHARED] = "shared ",
};
static const char reset_line[] = "undone";

static bool is_of_note(const struct hf_import *m)
{
    return json_object_get(m->archive.manifest, "plan") != NULL;
}

/* The name in the archive follows from the target, so one archive can be imported into several
 * clusters and undone for each. server: "" for what all servers have in common. */
static enum hf_status path_in_archive(const struct hf_import *m, const char *server,
                                      const char *end, char out[HF_GC_FILES_PATH_MAX],
                                      struct hf_error *err)
{
    char key[8192];
    char digest[HF_DIGEST_SIZE];

    snprintf(key, sizeof key, "%d %s/%s %s%s%s", (int)m->target, m->namespace_, m->cluster_id,
             m->storage != NULL ? m->storage : "", server[0] != '\0' ? " " : "", server);
    hf_digest_of(HF_BYTES_OF_STRING(key), digest);
    return hf_gc_path(out, err, "%s/imported/%.16s%s", m->archive.path, digest, end);
}

/* Adds a line to a file, durably. The file and its folder are made if they are missing. */
static enum hf_status line_add(const char *path, const char *line, struct hf_error *err)
{
    char folder[HF_GC_FILES_PATH_MAX];

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    if (mkdir(folder, 0700) == 0)
        hf_new_entry_give(-1, folder);
    else if (errno != EEXIST)
        return hf_error_set(err, HF_UNAVAILABLE, "%s: %s", folder, strerror(errno));
    FILE *file = fopen(path, "ae");
    if (file == NULL)
        return hf_error_set(err, HF_UNAVAILABLE, "%s: %s", path, strerror(errno));
    hf_new_entry_give(fileno(file), path);
    fprintf(file, "%s\n", line);
    enum hf_status status = hf_gc_store_sync(file, path, err);
    fclose(file);
    return status;
}

/* Reads such a file, with a NUL at its end; empty if there is none. `out` was initialised by the
 * caller. */
static enum hf_status lines_read(const char *path, struct hf_buf *out, struct hf_error *err)
{
    struct hf_files_by_uri here = {0};
    enum hf_status status = hf_files_by_uri_read(&here, path, out, err);

    if (status == HF_NOT_FOUND)
        status = HF_OK;
    if (status == HF_OK && !hf_buf_append_u8(out, 0))
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory during the import");
    return status;
}

/* ------------------------------------------------------------------------------- files */

enum hf_import_change hf_import_record_get(const json_t *file)
{
    if (json_is_true(json_object_get(file, "made")))
        return HF_IMPORT_MADE;
    if (json_is_true(json_object_get(file, "shared")))
        return HF_IMPORT_REPLACED_SHARED;
    return json_is_true(json_object_get(file, "replaced")) ? HF_IMPORT_REPLACED : HF_IMPORT_FOUND;
}

void hf_import_record_set(json_t *file, enum hf_import_change change)
{
    json_object_set_new(file, "made", json_boolean(change == HF_IMPORT_MADE));
    json_object_del(file, "replaced");
    json_object_del(file, "shared");
    if (change >= HF_IMPORT_REPLACED)
        json_object_set_new(file, "replaced", json_true());
    if (change == HF_IMPORT_REPLACED_SHARED)
        json_object_set_new(file, "shared", json_true());
}

enum hf_status hf_import_record_path(const struct hf_import *m, char out[HF_GC_FILES_PATH_MAX],
                                     struct hf_error *err)
{
    return is_of_note(m) ? hf_gc_path(out, err, "%s", hf_json_text(m->archive.manifest, "record"))
                         : path_in_archive(m, "", "", out, err);
}

enum hf_status hf_import_record_file(const struct hf_import *m, const json_t *file,
                                     struct hf_error *err)
{
    enum hf_import_change change = hf_import_record_get(file);
    char path[HF_GC_FILES_PATH_MAX];
    char line[HF_GC_FILES_PATH_MAX + 16];

    if (change == HF_IMPORT_FOUND)
        return hf_error_set(err, HF_CONFLICT,
                            "%.1000s changed during the import; run the import again",
                            hf_json_text(file, "uri"));
    snprintf(line, sizeof line, "%s%s", change_prefixes[change], hf_json_text(file, "uri"));
    enum hf_status status = hf_import_record_path(m, path, err);
    return status == HF_OK ? line_add(path, line, err) : status;
}

/* Fills {uri: change}. */
static enum hf_status changes_read(char *lines, json_t *changes, struct hf_error *err)
{
    for (char *at = lines, *end; (end = strchr(at, '\n')) != NULL; at = end + 1) {
        size_t change = HF_IMPORT_REPLACED_SHARED;
        *end = '\0';
        while (change > HF_IMPORT_MADE &&
               strncmp(at, change_prefixes[change], strlen(change_prefixes[change])) != 0)
            change--;
        if (strcmp(at, reset_line) == 0)
            json_object_clear(changes);
        else if (json_object_set_new_nocheck(changes, at + strlen(change_prefixes[change]),
                                             json_integer((json_int_t)change)) != 0)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory during the import");
    }
    return HF_OK;
}

enum hf_status hf_import_record_mark(struct hf_import *m, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    hf_auto_buf struct hf_buf lines = HF_BUF(HF_ARCHIVE_MANIFEST_BYTES_MAX);
    json_auto_t *changes = json_object();
    json_t *file;
    size_t i;

    if (is_of_note(m))
        return HF_OK;
    enum hf_status status = hf_import_record_path(m, path, err);
    if (status == HF_OK)
        status = lines_read(path, &lines, err);
    if (status == HF_OK)
        status = changes_read((char *)lines.data, changes, err);
    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (status == HF_OK)
            hf_import_record_set(
                file, (enum hf_import_change)hf_json_int(changes, hf_json_text(file, "uri")));
    }
    return status;
}

/* The archive of a note may be gone or read-only. A note may come from elsewhere, so its path is
 * used only if it has the form that path_in_archive makes. */
void hf_import_record_reset(const struct hf_import *m)
{
    static const char folder[] = "/imported/";
    char path[HF_GC_FILES_PATH_MAX];
    struct stat seen;

    if (hf_import_record_path(m, path, NULL) != HF_OK)
        return;
    size_t size = strlen(path);
    if (size > sizeof folder + 16 &&
        strncmp(path + size - 16 - (sizeof folder - 1), folder, sizeof folder - 1) == 0 &&
        strspn(path + size - 16, "0123456789abcdef") == 16 && stat(path, &seen) == 0)
        (void)line_add(path, reset_line, NULL);
}

/* ------------------------------------------------------------------------------- steps */

/* A note that is undone is the archive itself. */
static enum hf_status steps_path(const struct hf_import *m, char out[HF_GC_FILES_PATH_MAX],
                                 struct hf_error *err)
{
    return is_of_note(m) ? hf_gc_path(out, err, "%s/steps", m->archive.path)
                         : path_in_archive(m, m->home->store, ".steps", out, err);
}

enum hf_status hf_import_note_step(const char *note, enum hf_import_step step, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_gc_path(path, err, "%s/steps", note);

    return status == HF_OK ? line_add(path, step_words[step], err) : status;
}

enum hf_status hf_import_step_add(const struct hf_import *m, enum hf_import_step step,
                                  struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = steps_path(m, path, err);

    return status == HF_OK ? line_add(path, step_words[step], err) : status;
}

static enum hf_status last_step(const char *path, enum hf_import_step *out_step,
                                struct hf_error *err)
{
    hf_auto_buf struct hf_buf lines = HF_BUF(HF_ARCHIVE_MANIFEST_BYTES_MAX);
    enum hf_status status = lines_read(path, &lines, err);

    *out_step = HF_IMPORT_UNKNOWN;
    for (const char *at = status == HF_OK ? (const char *)lines.data : ""; at[0] != '\0';) {
        size_t size = strcspn(at, "\n");
        for (size_t i = HF_IMPORT_BEGUN; at[size] == '\n' && i < HF_COUNT_OF(step_words); i++) {
            if (strlen(step_words[i]) == size && memcmp(at, step_words[i], size) == 0)
                *out_step = (enum hf_import_step)i;
        }
        at += size + (at[size] == '\n');
    }
    return status;
}

enum hf_status hf_import_step_last(const struct hf_import *m, enum hf_import_step *out_step,
                                   struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = steps_path(m, path, err);

    return status == HF_OK ? last_step(path, out_step, err) : status;
}

enum hf_status hf_import_note_last_step(const char *note, enum hf_import_step *out_step,
                                        struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_gc_path(path, err, "%s/steps", note);

    return status == HF_OK ? last_step(path, out_step, err) : status;
}
