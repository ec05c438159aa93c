#include "cli/ha/undo_table.h"

#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/contexts.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/table.h"
#include "cli/ha/import_notes.h"
#include "cli/ha/undo.h"
#include "cli/service/trash.h"

#include <string.h>
#include <sys/stat.h>

void hf_undo_record_release(struct hf_undo_record *record)
{
    json_decref(record->manifest);
    hf_gc_target_free(record->runs.target);
}

/* Rejects the options that do not apply to this kind of operation. */
static enum hf_status check_options(const struct hf_cli *cli, const char *operation,
                                    const char *honoured, struct hf_error *err)
{
    for (const struct hf_cli_option *option = hf_cli_options; option->name != NULL; option++) {
        if (option->class != HF_OPTION_GLOBAL && hf_cli_option_is_set(&cli->opt, option) &&
            strcmp(option->name, "dry-run") != 0 &&
            !hf_cli_has_word(honoured,
                             strcmp(option->name, "flink-conf") == 0 ? "config" : option->name))
            return hf_cli_unused(cli, err, "--%s for %s", option->name, operation);
    }
    return HF_OK;
}

/* ---------------------------------------------------------------------------- archives */

/* Subdirectories of the state directory. The note of an import is an archive without files. */
#define ARCHIVES "archives"
#define IMPORTS "imports"

static const char *what_of(const json_t *manifest)
{
    switch (hf_json_int(manifest, "version")) {
    case HF_ARCHIVE_REPAIR:
        return "repair";
    case HF_ARCHIVE_IMPORT:
        return "import";
    default:
        return "clean-up";
    }
}

/* Adds another member to the entry of its batch. */
static void count_member(json_t *entry)
{
    json_int_t count = hf_json_int(entry, "clusters") + 1;

    json_object_set_new(entry, "clusters", json_integer(count));
    if (count > 1)
        json_object_set_new(entry, "cluster",
                            json_sprintf("%" JSON_INTEGER_FORMAT " clusters", count));
}

/* Those that were undone already are left out. The archives of a batch are one entry. */
static enum hf_status list_in(const struct hf_cli *cli, const char *kind, json_t *list)
{
    struct hf_gc_store store;
    struct hf_error ignored;

    if (hf_cli_archive_store(cli, &store, &ignored) != HF_OK)
        return HF_OK; /* a user without a state directory */
    char path[HF_GC_FILES_PATH_MAX];
    char batch[HF_GC_ID_SIZE];
    json_auto_t *entries = json_object();
    DIR *dir = hf_archives_open(&store, kind);
    json_t *next;
    struct stat made;
    bool undone;

    while (dir != NULL && (next = hf_archives_next(&store, kind, dir, path, &undone)) != NULL) {
        json_auto_t *manifest = next;
        const char *name = strrchr(path, '/') + 1;
        const char *id = hf_archive_member_of(name, batch) != 0 ? batch : name;
        if (undone || stat(path, &made) != 0)
            continue;
        if (json_object_get(entries, id) == NULL) {
            json_t *entry =
                json_pack("{s:s, s:s, s:n, s:s, s:I}", "id", id, "what", what_of(manifest), "job",
                          "cluster", hf_cli_text(manifest, "cluster", "-"), "at_ms",
                          (json_int_t)made.st_mtim.tv_sec * 1000);
            json_object_set(entries, id, entry);
            json_array_append_new(list, entry);
        }
        if (id == batch)
            count_member(json_object_get(entries, id));
    }
    if (dir != NULL)
        closedir(dir);
    return HF_OK;
}

static enum hf_status archives_list(struct hf_cli *cli, json_t *list, struct hf_error *err)
{
    (void)err;
    return list_in(cli, ARCHIVES, list);
}

static enum hf_status imports_list(struct hf_cli *cli, json_t *list, struct hf_error *err)
{
    (void)err;
    return list_in(cli, IMPORTS, list);
}

/* An archive in the state directory can be named by its ID or by its path. */
static bool find_in(const struct hf_cli *cli, const char *kind, struct hf_undo_record *record)
{
    const char *slash = strrchr(record->id, '/');
    const char *name = slash != NULL ? slash + 1 : record->id;
    struct hf_gc_store store;
    struct hf_error ignored;

    if (hf_gc_store_id_is_valid(name) && hf_cli_archive_store(cli, &store, &ignored) == HF_OK &&
        hf_gc_store_path(&store, kind, name, "", record->path, NULL) == HF_OK &&
        (slash == NULL || strcmp(record->path, record->id) == 0))
        record->manifest = hf_archive_manifest(record->path);
    record->is_in_state_dir = record->manifest != NULL;
    return record->is_in_state_dir;
}

static enum hf_status imports_find(struct hf_cli *cli, struct hf_undo_record *record,
                                   struct hf_error *err)
{
    (void)err;
    return find_in(cli, IMPORTS, record) ? HF_OK : HF_FOREIGN;
}

/* "<ID>.part" is an archive or a note that was not completed, even if it has a manifest. */
static bool is_incomplete(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    const char *suffix = strrchr(name, '.');
    char id[HF_GC_ID_SIZE];

    return suffix != NULL && strcmp(suffix, ".part") == 0 &&
           snprintf(id, sizeof id, "%.*s", (int)(suffix - name), name) < (int)sizeof id &&
           hf_gc_store_id_is_valid(id);
}

static enum hf_status archives_find(struct hf_cli *cli, struct hf_undo_record *record,
                                    struct hf_error *err)
{
    const char *id = record->id;

    if (is_incomplete(id))
        return hf_error_set(err, HF_NOT_FOUND,
                            "there is nothing to undo: the command that wrote %.300s was "
                            "interrupted before it changed anything. You can delete that directory",
                            id);
    if (!find_in(cli, ARCHIVES, record) && hf_gc_path(record->path, NULL, "%s", id) == HF_OK)
        record->manifest = hf_archive_manifest(record->path);
    if (record->manifest != NULL || hf_cli_is_batch(cli, id))
        return HF_OK;
    return strchr(id, '/') == NULL
               ? HF_FOREIGN
               : hf_error_set(err, HF_NOT_FOUND,
                              "%.400s is not an archive: it has no manifest.json", id);
}

/* No other user can have written an archive in the state directory. Only then does the server in its
 * manifest receive the token, or the passwords of --config. */
static int archive_undo(struct hf_cli *cli, struct hf_undo_record *record)
{
    static const struct kind {
        const char *operation;
        const char *options;
        int (*undo)(struct hf_cli *cli, const struct hf_ha_address *address, const char *path);
    } cleanup = {"a clean-up", HF_UNDO_CLEANUP_OPTIONS "ha-folder", hf_cli_cleanup_undo},
      repair = {"a repair", HF_UNDO_REPAIR_OPTIONS, hf_cli_repair_undo},
      import = {"an import", HF_UNDO_REPAIR_OPTIONS "to rewrite", hf_cli_import_undo};
    const json_t *manifest = record->manifest;
    const bool is_trusted = record->is_in_state_dir;
    json_int_t version = hf_json_int(manifest, "version");
    bool is_import = version == HF_ARCHIVE_IMPORT || version == HF_ARCHIVE_EXPORT;
    const struct kind *kind = is_import                      ? &import
                              : version == HF_ARCHIVE_REPAIR ? &repair
                                                             : &cleanup;
    struct hf_ha_address address;
    struct hf_error err = {0};

    if (check_options(cli, kind->operation, kind->options, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (manifest == NULL)
        return hf_cli_batch_undo(cli, record->id, true);
    if (hf_ha_address_of_archive(cli, manifest, is_trusted, &address, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (kind == &repair && cli->opt.storage_dir != NULL)
        hf_cli_warn("'undo' does not use --storage-dir for a repair");
    if (is_trusted && !cli->endpoints_are_given &&
        strcmp(hf_cli_text(manifest, "backend", ""), "holdfast") == 0)
        (void)!hf_cli_endpoints_take(cli, hf_cli_text(manifest, "store", ""));
    return kind->undo(cli, &address, record->path);
}

/* ---------------------------------------------------------------------------- the daemon's trash */

static enum hf_status trash_list(struct hf_cli *cli, json_t *list, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;

    enum hf_status status = hf_cli_get_all(cli, "/v1/trash", &answer, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "the daemon's trash is not listed");
    json_array_foreach(json_object_get(answer, "trash"), i, entry)
    {
        char cluster[HF_CLI_CELL_SIZE];
        const char *job = hf_cli_text(entry, "job", NULL);
        json_array_append_new(
            list, json_pack("{s:s, s:s, s:s?, s:s, s:I}", "id", hf_cli_text(entry, "id", "-"),
                            "what", hf_cli_trash_kind(entry), "job", job, "cluster",
                            hf_cli_cluster_cell(entry, cluster), "at_ms",
                            hf_json_int(entry, "deleted_ms")));
    }
    return HF_OK;
}

/* The request that restores an entry also finds it. */
static enum hf_status trash_find(struct hf_cli *cli, struct hf_undo_record *record,
                                 struct hf_error *err)
{
    (void)cli;
    (void)err;
    return hf_cli_trash_id_is_valid(record->id) ? HF_OK : HF_FOREIGN;
}

static int trash_undo(struct hf_cli *cli, struct hf_undo_record *record)
{
    struct hf_error err = {0};

    return check_options(cli, "an entry of the daemon's trash", "namespace config", &err) == HF_OK
               ? hf_cli_trash_restore(cli, record->id)
               : hf_cli_fail(&err);
}

/* ---------------------------------------------------------------------------- GC runs */

/* The daemon purges its own runs. */
static enum hf_status runs_list(struct hf_cli *cli, json_t *list, struct hf_error *err)
{
    enum hf_status status = hf_gc_runs_list(cli, list, err);
    json_t *run;
    size_t i;

    json_array_foreach(list, i, run)
    {
        if (strstr(hf_cli_text(run, "id", ""), "-auto") != NULL)
            json_object_set_new(run, "kept_until", json_string("trash.keep"));
    }
    return status;
}

/* The last kind to be asked, so its error explains an unknown ID. */
static enum hf_status runs_find(struct hf_cli *cli, struct hf_undo_record *record,
                                struct hf_error *err)
{
    enum hf_status status =
        check_options(cli, "an ID that is not an archive in --state-dir",
                      "namespace config state-dir job-folder folder ha-folder", err);

    return status == HF_OK ? hf_gc_undo_find(cli, record->id, &record->runs, err) : status;
}

static int run_undo(struct hf_cli *cli, struct hf_undo_record *record)
{
    if (cli->opt.namespace_ != NULL)
        hf_cli_warn("'undo' does not use --namespace for a GC run");
    if (cli->output == HF_CLI_JSON)
        hf_cli_warn("'undo' does not use -o %s for a GC run", cli->opt.output);
    return hf_gc_undo(cli, &record->runs);
}

/* ---------------------------------------------------------------------------- the table */

/* Those that need no request come first. */
const struct hf_undo_kind hf_undo_kinds[] = {
    {.kept_until = "deleted", .list = imports_list, .find = imports_find, .undo = archive_undo},
    {.kept_until = "deleted", .list = archives_list, .find = archives_find, .undo = archive_undo},
    {.kept_until = "trash.keep", .list = trash_list, .find = trash_find, .undo = trash_undo},
    {.kept_until = "gc purge",
     .list = runs_list,
     .find = runs_find,
     .undo = run_undo,
     .is_on_storage = true},
    {.list = NULL},
};
