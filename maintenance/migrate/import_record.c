/* Records of imports (maintenance/migrate/import_record.h). Lines are only ever added, and one that
 * a crash has cut short counts as not written. */
#include "maintenance/migrate/import_record.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static const char *const step_words[] = {
    [HF_IMPORT_BEGUN] = "begun",
    [HF_IMPORT_WHOLE] = "whole",
    [HF_IMPORT_UNDOING] = "undoing",
};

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
    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return hf_error_set(err, HF_UNAVAILABLE, "%s: %s", folder, strerror(errno));
    FILE *file = fopen(path, "ae");
    if (file == NULL)
        return hf_error_set(err, HF_UNAVAILABLE, "%s: %s", path, strerror(errno));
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
        status = hf_error_set(err, HF_NO_MEMORY, "no memory for an import");
    return status;
}

/* ------------------------------------------------------------------------------- files */

enum hf_status hf_import_record_file(const struct hf_import *m, const char *uri,
                                     struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = path_in_archive(m, "", "", path, err);

    return status == HF_OK ? line_add(path, uri, err) : status;
}

static bool has_line(const struct hf_buf *lines, const char *uri)
{
    size_t size = strlen(uri);

    for (const char *at = (const char *)lines->data; at[0] != '\0';) {
        const char *end = strchr(at, '\n');
        if (end == NULL)
            return false; /* cut short: that file was not begun */
        if ((size_t)(end - at) == size && memcmp(at, uri, size) == 0)
            return true;
        at = end + 1;
    }
    return false;
}

enum hf_status hf_import_record_mark(struct hf_import *m, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    hf_auto_buf struct hf_buf lines = HF_BUF(HF_ARCHIVE_MANIFEST_BYTES_MAX);
    json_t *file;
    size_t i;

    if (is_of_note(m))
        return HF_OK;
    enum hf_status status = path_in_archive(m, "", "", path, err);
    if (status == HF_OK)
        status = lines_read(path, &lines, err);
    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (status == HF_OK)
            json_object_set_new(file, "made",
                                json_boolean(has_line(&lines, hf_json_text(file, "uri"))));
    }
    return status;
}

/* ------------------------------------------------------------------------------- steps */

/* A note that is undone is the archive itself. */
static enum hf_status steps_path(const struct hf_import *m, char out[HF_GC_FILES_PATH_MAX],
                                 struct hf_error *err)
{
    return is_of_note(m) ? hf_gc_path(out, err, "%s/steps", m->archive.path)
                         : path_in_archive(m, m->store, ".steps", out, err);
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

enum hf_status hf_import_step_last(const struct hf_import *m, enum hf_import_step *out_step,
                                   struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    hf_auto_buf struct hf_buf lines = HF_BUF(64 * 1024);
    enum hf_status status = steps_path(m, path, err);

    *out_step = HF_IMPORT_UNKNOWN;
    if (status == HF_OK)
        status = lines_read(path, &lines, err);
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
