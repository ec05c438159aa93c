/* Goes through the notes of imports, which are archives without files
 * (maintenance/migrate/import.h). */
#include "cli/ha/import_notes.h"

#include "backends/common/safe_folder.h"
#include "cli/common/output.h"
#include "maintenance/migrate/import_record.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

void hf_import_home_of(const struct hf_cli *cli, const struct hf_ha_place *place,
                       struct hf_import_home *out)
{
    const struct hf_orphans *o = &place->sources->orphans;
    bool has_space = place->kind != HF_HA_ZOOKEEPER;

    *out = (struct hf_import_home){.backend = hf_ha_kinds[place->kind]};
    if (place->kind == HF_HA_KUBERNETES)
        snprintf(out->store, sizeof out->store, "%s", hf_kube_client_server(o->kube));
    else if (place->kind == HF_HA_ZOOKEEPER)
        snprintf(out->store, sizeof out->store, "zookeeper:%s%s", o->settings.zookeeper->hosts,
                 place->sources->settings.zookeeper_root);
    for (size_t i = 0, used = 0;
         place->kind == HF_HA_HOLDFAST && i < cli->endpoint_count && used < sizeof out->store; i++)
        used += (size_t)snprintf(out->store + used, sizeof out->store - used, "%s%s",
                                 i > 0 ? "," : "", cli->endpoints[i]);
    snprintf(out->cluster, sizeof out->cluster, "%s%s%s", has_space ? o->settings.namespace_ : "",
             has_space ? "/" : "", place->cluster + (place->cluster[0] == '/'));
}

bool hf_import_note_has(const char *note, const char *mark)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct stat seen;

    return hf_gc_path(path, NULL, "%s/%s", note, mark) == HF_OK && stat(path, &seen) == 0;
}

enum hf_status hf_import_note_mark(const char *note, const char *mark, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_gc_path(path, err, "%s/%s", note, mark);

    return status == HF_OK && !hf_import_note_has(note, mark) ? hf_gc_store_touch(path, err)
                                                              : status;
}

enum hf_status hf_import_note_unmark(const char *note, const char *mark, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_gc_path(path, err, "%s/%s", note, mark);

    return status == HF_OK && hf_import_note_has(note, mark) && unlink(path) != 0
               ? hf_safe_errno(err, path)
               : status;
}

const char *hf_import_id_of_source(const json_t *manifest)
{
    const char *reason = json_string_value(json_array_get(json_object_get(manifest, "reasons"), 0));
    const char *space = reason != NULL ? strrchr(reason, ' ') : NULL;

    return space != NULL && hf_gc_store_id_is_valid(space + 1) ? space + 1 : NULL;
}

/* The notes of the first versions have no mark "moving", and their undo does not restore the source. */
bool hf_import_note_of_source(const char *path, const json_t *manifest,
                              char out[HF_GC_FILES_PATH_MAX])
{
    const char *id = hf_import_id_of_source(manifest);

    return id != NULL && hf_gc_path(out, NULL, "%s/../../imports/%s", path, id) == HF_OK &&
           hf_import_note_has(out, "moving") && !hf_import_note_has(out, "undone");
}

/* ------------------------------------------------------------------------------ the walk */

json_t *hf_archives_next(const struct hf_gc_store *store, const char *kind, DIR *dir,
                         char path[HF_GC_FILES_PATH_MAX], bool *out_undone)
{
    char mark[HF_GC_FILES_PATH_MAX];
    struct dirent *entry;
    struct stat seen;

    while ((entry = readdir(dir)) != NULL) {
        if (!hf_gc_store_id_is_valid(entry->d_name) ||
            hf_gc_store_path(store, kind, entry->d_name, "undone", mark, NULL) != HF_OK ||
            hf_gc_store_path(store, kind, entry->d_name, "", path, NULL) != HF_OK)
            continue;
        json_t *manifest = hf_archive_manifest(path);
        *out_undone = stat(mark, &seen) == 0;
        if (manifest != NULL)
            return manifest;
    }
    return NULL;
}

DIR *hf_archives_open(const struct hf_gc_store *store, const char *kind)
{
    char folder[HF_GC_FILES_PATH_MAX];

    return hf_gc_store_path(store, kind, "", "", folder, NULL) == HF_OK ? opendir(folder) : NULL;
}

enum hf_status hf_archives_check(const struct hf_gc_store *store, const char *kind,
                                 struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};
    const struct dirent *entry;
    enum hf_status status = hf_gc_store_path(store, kind, "", "", path, err);

    if (status != HF_OK)
        return status;
    DIR *dir = opendir(path);
    status = dir != NULL ? HF_NOT_FOUND : hf_safe_errno(&why, path);
    while (dir != NULL && status == HF_NOT_FOUND && (entry = readdir(dir)) != NULL) {
        if (!hf_gc_store_id_is_valid(entry->d_name) ||
            hf_gc_store_path(store, kind, entry->d_name, "manifest.json", path, NULL) != HF_OK)
            continue;
        const int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0)
            status = hf_safe_errno(&why, path);
        else
            close(fd);
    }
    if (dir != NULL)
        closedir(dir);
    return status == HF_NOT_FOUND
               ? HF_OK
               : hf_error_set(err, HF_UNAVAILABLE,
                              "not checked: the %s in --state-dir. Make this path readable: %s",
                              kind, why.text);
}

json_t *hf_import_note_find(const struct hf_gc_store *store, const struct hf_import_home *home,
                            hf_import_note_matches matches, const void *arg,
                            char out[HF_GC_FILES_PATH_MAX])
{
    DIR *dir = hf_archives_open(store, "imports");
    enum hf_import_step step;
    json_t *note = NULL;
    bool undone;

    while (dir != NULL && (note = hf_archives_next(store, "imports", dir, out, &undone)) != NULL) {
        if (!undone && hf_json_int(note, "format") == HF_IMPORT_NOTE_FORMAT &&
            hf_import_note_is_of(note, home) && !hf_import_note_has(out, "moved") &&
            hf_import_note_last_step(out, &step, NULL) == HF_OK && step < HF_IMPORT_UNDOING &&
            matches(out, note, arg))
            break;
        json_decref(note);
    }
    if (dir != NULL)
        closedir(dir);
    if (note == NULL)
        out[0] = '\0';
    return note;
}

struct need {
    json_t *who;
    json_t *directories;
};

/* A checkpoint shares files with the other checkpoints in its parent directory. */
static enum hf_status need_checkpoint(void *arg, const json_t *job, const char *directory,
                                      struct hf_error *err)
{
    const struct need *need = arg;
    const char *slash = strrchr(directory, '/');

    (void)job;
    (void)err;
    if (slash != NULL)
        json_object_setn(need->directories, directory, (size_t)(slash - directory), need->who);
    return HF_OK;
}

enum hf_status hf_import_files_find(const struct hf_gc_store *store,
                                    const struct hf_import_home *home, struct hf_import_files *out,
                                    struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    DIR *dir = hf_archives_open(store, "imports");
    bool undone;
    json_t *note;

    *out = (struct hf_import_files){json_object(), json_object(), json_object()};
    while (dir != NULL && (note = hf_archives_next(store, "imports", dir, path, &undone)) != NULL) {
        json_t *file;
        size_t i;
        bool has_left = undone && !hf_import_note_has(path, "reverted");
        json_t *who =
            json_sprintf("%s, to %s in %s", strrchr(path, '/') + 1,
                         hf_cli_text(note, "cluster", "?"), hf_cli_text(note, "store", "?"));
        bool needs = !undone && !hf_import_note_is_of(note, home);
        json_array_foreach(json_object_get(json_object_get(note, "plan"), "files"), i, file)
        {
            const char *uri = hf_cli_text(file, "uri", "");
            if (needs && uri[0] != '\0')
                json_object_set(out->needed, uri, who);
            if (has_left && hf_import_record_get(file) != HF_IMPORT_FOUND)
                json_object_set(out->inherited, uri, file);
        }
        if (needs)
            (void)!hf_import_each_pointer(json_object_get(note, "plan"), need_checkpoint,
                                          &(struct need){who, out->needed_below}, NULL);
        json_decref(who);
        json_decref(note);
    }
    if (dir != NULL)
        closedir(dir);
    return hf_archives_check(store, "imports", err);
}

void hf_import_files_release(struct hf_import_files *files)
{
    json_decref(files->needed);
    json_decref(files->needed_below);
    json_decref(files->inherited);
}

json_t *hf_import_files_needed(const struct hf_gc_store *store, const json_t *manifest,
                               struct hf_error *err)
{
    struct hf_import_home home = {.backend = hf_cli_text(manifest, "backend", "")};
    struct hf_import_files files;

    snprintf(home.store, sizeof home.store, "%s", hf_cli_text(manifest, "store", ""));
    snprintf(home.cluster, sizeof home.cluster, "%s", hf_cli_text(manifest, "cluster", ""));
    json_t *needed =
        hf_import_files_find(store, &home, &files, err) == HF_OK ? json_incref(files.needed) : NULL;
    hf_import_files_release(&files);
    return needed;
}

enum hf_status hf_import_notes_undone(const struct hf_gc_store *store,
                                      const struct hf_import_home *home, const char *archive,
                                      bool is_reverted, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    DIR *dir = hf_archives_open(store, "imports");
    enum hf_status status = HF_OK;
    bool undone;
    json_t *note;

    while (dir != NULL && status == HF_OK &&
           (note = hf_archives_next(store, "imports", dir, path, &undone)) != NULL) {
        bool is_of = !undone && hf_import_note_is_of(note, home) &&
                     strcmp(hf_cli_text(note, "archive", ""), archive) == 0;
        bool has_source =
            hf_import_note_has(path, "moving") && !hf_import_note_has(path, "returned");
        if (is_of)
            status = hf_import_note_step(path, HF_IMPORT_UNDOING, err);
        if (status == HF_OK && is_of && !has_source && is_reverted)
            status = hf_import_note_mark(path, "reverted", err);
        if (status == HF_OK && is_of && !has_source)
            status = hf_import_note_mark(path, "undone", err);
        json_decref(note);
    }
    if (dir != NULL)
        closedir(dir);
    return status;
}
