/* Goes through the notes of imports, which are archives without files
 * (maintenance/migrate/import.h). One that cannot be read is left out: it cannot be undone
 * either. */
#include "cli/ha/import_notes.h"

#include "cli/common/output.h"

#include <dirent.h>
#include <string.h>
#include <sys/stat.h>

void hf_import_home_of(const struct hf_cli *cli, const struct hf_ha_place *place,
                       const struct hf_import *m, struct hf_import_home *out)
{
    const struct hf_orphans *o = &place->sources->orphans;
    bool has_space = place->kind != HF_HA_ZOOKEEPER;

    *out = (struct hf_import_home){.backend = hf_ha_kinds[place->kind]};
    if (place->kind == HF_HA_KUBERNETES)
        snprintf(out->store, sizeof out->store, "%s", hf_kube_client_server(o->kube));
    else if (place->kind == HF_HA_ZOOKEEPER)
        snprintf(out->store, sizeof out->store, "zookeeper:%s%s", o->settings.zookeeper->hosts,
                 m->root);
    for (size_t i = 0, used = 0;
         place->kind == HF_HA_HOLDFAST && i < cli->endpoint_count && used < sizeof out->store; i++)
        used += (size_t)snprintf(out->store + used, sizeof out->store - used, "%s%s",
                                 i > 0 ? "," : "", cli->endpoints[i]);
    snprintf(out->cluster, sizeof out->cluster, "%s%s%s", has_space ? m->namespace_ : "",
             has_space ? "/" : "", m->cluster_id);
}

/* Whether two lists with commas have a part in common. */
static bool have_common_part(const char *a, const char *b)
{
    for (; a[0] != '\0'; a += a[0] == ',') {
        size_t size = strcspn(a, ",");
        for (const char *at = b; at[0] != '\0'; at += at[0] == ',') {
            size_t other = strcspn(at, ",");
            if (other == size && memcmp(a, at, size) == 0)
                return true;
            at += other;
        }
        a += size;
    }
    return false;
}

bool hf_import_note_is_of(const json_t *note, const struct hf_import_home *home)
{
    const char *store = hf_cli_text(note, "store", "?");

    return strcmp(hf_cli_text(note, "backend", ""), home->backend) == 0 &&
           strcmp(hf_cli_text(note, "cluster", "?"), home->cluster) == 0 &&
           (strcmp(home->backend, hf_ha_kinds[HF_HA_HOLDFAST]) == 0
                ? have_common_part(store, home->store)
                : strcmp(store, home->store) == 0);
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

/* Checkpoints share files with others of their job, which are below the folder that the
 * checkpoint's own is in. */
static void need_checkpoints(const json_t *note, json_t *who, json_t *needed_below)
{
    const json_t *job;
    const json_t *checkpoint;
    size_t i;
    size_t j;

    json_array_foreach(json_object_get(json_object_get(note, "plan"), "jobs"), i, job)
    {
        json_array_foreach(json_object_get(job, "checkpoints"), j, checkpoint)
        {
            const char *pointer = hf_cli_text(checkpoint, "pointer", "");
            const char *slash = strrchr(pointer, '/');
            char folder[HF_GC_FILES_PATH_MAX];
            if (slash != NULL && (size_t)(slash - pointer) < sizeof folder) {
                snprintf(folder, sizeof folder, "%.*s", (int)(slash - pointer), pointer);
                json_object_set(needed_below, folder, who);
            }
        }
    }
}

void hf_import_files_find(const struct hf_gc_store *store, const struct hf_import_home *home,
                          struct hf_import_files *out)
{
    char path[HF_GC_FILES_PATH_MAX];
    DIR *dir = hf_archives_open(store, "imports");
    bool undone;
    json_t *note;

    *out = (struct hf_import_files){json_object(), json_object(), json_object()};
    while (dir != NULL && (note = hf_archives_next(store, "imports", dir, path, &undone)) != NULL) {
        const json_t *file;
        size_t i;
        json_t *who =
            json_sprintf("%s, to %s in %s", strrchr(path, '/') + 1,
                         hf_cli_text(note, "cluster", "?"), hf_cli_text(note, "store", "?"));
        bool needs = !undone && !hf_import_note_is_of(note, home);
        json_array_foreach(json_object_get(json_object_get(note, "plan"), "files"), i, file)
        {
            const char *uri = hf_cli_text(file, "uri", "");
            if (needs && uri[0] != '\0')
                json_object_set(out->needed, uri, who);
            if (undone && json_is_true(json_object_get(file, "made")))
                json_object_set(out->inherited, uri, who);
        }
        if (needs)
            need_checkpoints(note, who, out->needed_below);
        json_decref(who);
        json_decref(note);
    }
    if (dir != NULL)
        closedir(dir);
}

void hf_import_files_release(struct hf_import_files *files)
{
    json_decref(files->needed);
    json_decref(files->needed_below);
    json_decref(files->inherited);
}

json_t *hf_import_files_needed(const struct hf_gc_store *store, const json_t *manifest)
{
    struct hf_import_home home = {.backend = hf_cli_text(manifest, "backend", "")};
    struct hf_import_files files;

    snprintf(home.store, sizeof home.store, "%s", hf_cli_text(manifest, "store", ""));
    snprintf(home.cluster, sizeof home.cluster, "%s", hf_cli_text(manifest, "cluster", ""));
    hf_import_files_find(store, &home, &files);
    json_t *needed = json_incref(files.needed);
    hf_import_files_release(&files);
    return needed;
}

enum hf_status hf_import_notes_undone(const struct hf_gc_store *store,
                                      const struct hf_import_home *home, const char *archive,
                                      struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    DIR *dir = hf_archives_open(store, "imports");
    enum hf_status status = HF_OK;
    bool undone;
    json_t *note;

    while (dir != NULL && status == HF_OK &&
           (note = hf_archives_next(store, "imports", dir, path, &undone)) != NULL) {
        bool is_of = !undone && hf_import_note_is_of(note, home);
        if (is_of)
            status = hf_import_note_step(path, HF_IMPORT_UNDOING, err);
        if (is_of && status == HF_OK && strcmp(hf_cli_text(note, "archive", ""), archive) == 0) {
            size_t size = strlen(path);
            snprintf(path + size, sizeof path - size, "/undone");
            status = hf_gc_store_touch(path, err);
        }
        json_decref(note);
    }
    if (dir != NULL)
        closedir(dir);
    return status;
}
