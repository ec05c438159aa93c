/* Remembers the folders that `gc run` has cleaned, so that `holdfast undo ID` needs no more than
 * the id:
 *
 *   <state-dir>/gc-folders/<digest>   {"folder": "/checkpoints", "config": FILE, "flink_conf": FILE}
 *
 * Each directory has its own file, which is written once, so concurrent runs do not conflict. */
#include "cli/checkpoints/gc_folders.h"

#include "base/memory.h"
#include "base/uri.h"
#include "cli/common/client.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "gc/paths.h"
#include "maintenance/storage/files_by_uri.h"
#include "maintenance/storage/files_folder.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* The file of one folder; name "": the folder of these files. False: there is no such place. */
static bool note_path(const struct hf_cli *cli, const char *name, char out[HF_GC_FILES_PATH_MAX])
{
    char state[HF_GC_FILES_PATH_MAX];
    struct hf_error err;

    return hf_cli_state_dir(cli, state, &err) == HF_OK &&
           snprintf(out, HF_GC_FILES_PATH_MAX, "%s/gc-folders/%s", state, name) <
               HF_GC_FILES_PATH_MAX;
}

void hf_gc_folder_note(const struct hf_cli *cli, const char *uri, bool is_inside)
{
    char config[PATH_MAX] = "";
    char flink_conf[PATH_MAX] = "";
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];
    struct hf_error ignored;
    size_t size = hf_path_size(uri, 1);

    while (!is_inside && size > 1 && uri[size - 1] != '/')
        size--; /* the store is beside the job's folder */
    while (size > 1 && uri[size - 1] == '/')
        size--;
    if (cli->opt.config != NULL && realpath(cli->opt.config, config) == NULL)
        return;
    /* A pipe has no real path. The undo then needs the option again. */
    bool has_flink_conf =
        cli->opt.flink_conf != NULL && realpath(cli->opt.flink_conf, flink_conf) != NULL;
    json_auto_t *note = json_pack("{s:s%, s:s*, s:s*}", "folder", uri, size, "config",
                                  config[0] != '\0' ? config : NULL, "flink_conf",
                                  has_flink_conf ? flink_conf : NULL);
    hf_auto_free char *text = json_dumps(note, JSON_COMPACT);
    if (text != NULL) {
        const struct hf_bytes bytes = HF_BYTES_OF_STRING(text);
        hf_digest_of(bytes, digest);
        digest[16] = '\0';
        if (note_path(cli, digest, path) &&
            hf_files_folder_create(path, bytes, HF_FILES_PRIVATE, &ignored) != HF_OK)
            path[0] = '\0'; /* it is there already, or cannot be written */
    }
}

void hf_gc_folders_add_noted(const struct hf_cli *cli, json_t *places)
{
    char path[HF_GC_FILES_PATH_MAX];
    const struct dirent *entry;
    DIR *dir = note_path(cli, "", path) ? opendir(path) : NULL;

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        json_auto_t *note =
            note_path(cli, entry->d_name, path) ? json_load_file(path, 0, NULL) : NULL;
        if (hf_cli_text(note, "folder", "")[0] != '\0' &&
            json_object_set_new(note, "noted", json_true()) == 0)
            json_array_append(places, note);
    }
    if (dir != NULL)
        closedir(dir);
}

/* Shortens a URI of *size bytes to its parent. False: it is a root. The root of a mounted file system
 * has no runs. */
static bool go_up(const char *uri, size_t *size)
{
    const char *path = hf_uri_is_remote(uri) ? hf_uri_parse(uri).path : hf_uri_local_path(uri);
    const char *slash = path != NULL && path < uri + *size
                            ? memrchr(path, '/', (size_t)(uri + *size - path))
                            : NULL;

    if (slash == NULL || (slash == path && !hf_uri_is_remote(uri)))
        return false;
    *size = (size_t)(slash - uri);
    return true;
}

void hf_gc_folders_add_above(const char *uri, json_t *places)
{
    const size_t whole = hf_path_size(uri, 1);

    for (size_t size = whole; go_up(uri, &size);)
        json_array_append_new(places, json_pack("{s:s%, s:b, s:s%}", "folder", uri, size, "above",
                                                true, "below", uri + size + 1, whole - size - 1));
}

/* `known` has the places by their URIs. */
static void register_directory(json_t *known, const char *uri, size_t size)
{
    char text[HF_GC_FILES_PATH_MAX];

    if (size == 0 || hf_gc_path(text, NULL, "%.*s", (int)size, uri) != HF_OK)
        return;
    json_object_set_new(known, text, json_pack("{s:s, s:b}", "folder", text, "registered", true));
    while (go_up(text, &size)) {
        text[size] = '\0';
        if (json_object_get(known, text) != NULL)
            return;
        json_object_set_new(known, text, json_pack("{s:s, s:b}", "folder", text, "above", true));
    }
}

static void register_members(json_t *known, const json_t *entries, const char *key)
{
    const json_t *entry;
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        const char *uri = hf_cli_text(entry, key, "");
        register_directory(known, uri, hf_path_size(uri, 0));
    }
}

/* A cluster on the ZooKeeper-compatible endpoint registers no directory, so its checkpoints show it. */
static void register_roots(json_t *known, const json_t *roots)
{
    const json_t *root;
    size_t i;

    json_array_foreach(roots, i, root)
    {
        const char *uri = hf_cli_text(root, "uri", "");
        size_t job = strlen(uri);
        if (strcmp(hf_cli_text(root, "kind", ""), "checkpoint") == 0 &&
            hf_gc_path_job(HF_BYTES_OF_STRING(uri), &job) && job > 1)
            register_directory(known, uri, job - 1);
    }
}

/* A daemon that cannot be reached adds nothing. The list of its trash reports that. */
static void register_daemon(struct hf_cli *cli, json_t *known)
{
    json_auto_t *clusters = NULL;
    json_auto_t *usage = NULL;
    json_auto_t *roots = NULL;
    struct hf_error ignored;

    if (hf_cli_get_all(cli, "/v1/clusters", &clusters, &ignored) != HF_OK)
        return;
    register_members(known, json_object_get(clusters, "clusters"), "checkpoint_dir");
    register_members(known, json_object_get(clusters, "clusters"), "storage_dir");
    if (hf_cli_get(cli, "/v1/usage?limit=1", &usage, &ignored) == HF_OK)
        register_members(known, json_object_get(usage, "directories"), "uri");
    if (hf_cli_get_all(cli, "/v1/roots", &roots, &ignored) == HF_OK)
        register_roots(known, json_object_get(roots, "roots"));
}

void hf_gc_folders_add_registered(struct hf_cli *cli, json_t *places)
{
    const struct hf_cli_values *storage = &hf_installation_options(cli)->storage;
    json_auto_t *known = json_object();
    const char *uri;
    json_t *place;

    for (size_t i = 0; i < storage->count; i++)
        register_directory(known, storage->at[i], hf_path_size(storage->at[i], 0));
    register_daemon(cli, known);
    json_object_foreach(known, uri, place) json_array_append(places, place);
}
