/* <state-dir>/orphans/listed/<id> has the URI of the root in which an archive is listed, so that an undo
 * without the context can remove the listing. */
#include "cli/ha/undo_archives.h"

#include "base/memory.h"
#include "cli/common/command.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/ha/import_notes.h"
#include "cli/ha/undo.h"
#include "maintenance/executor/listings.h"
#include "maintenance/storage/files_folder.h"

#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LISTED "listed"

/* ---------------------------------------------------------------------------- this user's */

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

void hf_undo_archives_list(const struct hf_cli *cli, const char *kind, json_t *list)
{
    struct hf_gc_store store;
    struct hf_error ignored;

    if (hf_cli_archive_store(cli, &store, &ignored) != HF_OK)
        return; /* a user without a state directory */
    char path[HF_GC_FILES_PATH_MAX];
    char note[HF_GC_FILES_PATH_MAX];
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
        const bool must_be_repeated = undone && hf_import_note_has(path, "unnoted");
        if ((undone && !must_be_repeated) || hf_import_note_of_source(path, manifest, note) ||
            stat(path, &made) != 0)
            continue;
        if (json_object_get(entries, id) == NULL) {
            json_t *entry =
                json_pack("{s:s, s:s, s:n, s:s, s:I}", "id", id, "what", what_of(manifest), "job",
                          "cluster", hf_cli_text(manifest, "cluster", "-"), "at_ms",
                          (json_int_t)made.st_mtim.tv_sec * 1000);
            if (must_be_repeated)
                json_object_set_new(entry, "kept_until", json_string("undo is repeated"));
            json_object_set(entries, id, entry);
            json_array_append_new(list, entry);
        }
        if (id == batch)
            count_member(json_object_get(entries, id));
    }
    if (dir != NULL)
        closedir(dir);
}

/* By their IDs. The caller's. */
static json_t *own_entries(const struct hf_cli *cli)
{
    json_auto_t *list = json_array();
    json_t *entries = json_object();
    json_t *entry;
    size_t i;

    hf_undo_archives_list(cli, HF_UNDO_IMPORTS, list);
    hf_undo_archives_list(cli, HF_UNDO_ARCHIVES, list);
    json_array_foreach(list, i, entry)
        json_object_set(entries, hf_cli_text(entry, "id", ""), entry);
    return entries;
}

/* ---------------------------------------------------------------------------- the listings */

struct access {
    struct hf_config *config;
    struct hf_files_by_uri storages;
};

/* Without settings, the storage's defaults apply. */
static enum hf_status access_open(const struct hf_cli *cli, struct access *access,
                                  struct hf_error *err)
{
    enum hf_status status =
        access->config == NULL ? hf_cli_config(cli, &access->config, err) : HF_OK;

    if (status == HF_OK && access->config == NULL &&
        (access->config = hf_calloc(1, sizeof *access->config)) != NULL)
        hf_config_init(access->config);
    access->storages.config = access->config;
    return status;
}

static void access_close(struct access *access)
{
    hf_files_by_uri_release(&access->storages);
    hf_free(access->config);
}

json_t *hf_undo_archives_elsewhere(const struct hf_cli *cli)
{
    const struct hf_cli_values *roots = &hf_installation_options(cli)->storage;
    json_t *listings = json_object();
    struct access access = {0};
    struct hf_gc_store store;
    struct hf_error err = {0};
    const char *id;
    json_t *listing;
    void *next;

    for (size_t i = 0; i < roots->count; i++) {
        if (access_open(cli, &access, &err) != HF_OK ||
            hf_listings_read(&access.storages, roots->at[i], HF_LISTING_UNDO, listings, &err) !=
                HF_OK)
            hf_cli_warn("the archives of other hosts are not listed: %s", err.text);
    }
    access_close(&access);
    if (hf_cli_archive_store(cli, &store, &err) != HF_OK)
        return listings;
    json_object_foreach_safe(listings, next, id, listing)
    {
        char path[HF_GC_FILES_PATH_MAX];
        struct stat st;
        if (hf_gc_store_path(&store, LISTED, id, "", path, NULL) == HF_OK && stat(path, &st) == 0)
            json_object_del(listings, id);
    }
    return listings;
}

struct updating {
    const struct hf_cli *cli;
    struct hf_gc_store store;
    struct access access;
    json_t *entries; /* this user's, after the command */
};

static enum hf_status listing_add(struct updating *u, const char *root, json_t *entry,
                                  struct hf_error *err)
{
    const struct passwd *user = getpwuid(geteuid());
    char state[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    char host[256] = "";

    (void)gethostname(host, sizeof host - 1);
    enum hf_status status = hf_cli_state_dir(u->cli, state, err);
    if (status != HF_OK)
        return status;
    json_object_set_new(entry, "host", json_string(host));
    json_object_set_new(entry, "user",
                        user != NULL ? json_string(user->pw_name) : json_sprintf("%u", geteuid()));
    json_object_set_new(entry, "state_dir", json_string(state));
    status = hf_gc_store_path(&u->store, LISTED, hf_cli_text(entry, "id", ""), "", path, err);
    if (status == HF_OK)
        status = hf_files_folder_create(path, HF_BYTES_OF_STRING(root), HF_FILES_PRIVATE, err);
    if (status == HF_OK)
        status = access_open(u->cli, &u->access, err);
    return status == HF_OK ? hf_listing_add(&u->access.storages, root, HF_LISTING_UNDO, entry, err)
                           : status;
}

/* Removes the listing of an archive that was undone or deleted. */
static enum hf_status on_listed(void *arg, const struct hf_gc_entry *entry)
{
    struct updating *u = arg;
    hf_auto_buf struct hf_buf root = HF_BUF(HF_GC_FILES_PATH_MAX);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error err = {0};

    if (u->entries == NULL)
        u->entries = own_entries(u->cli);
    if (json_object_get(u->entries, entry->path) != NULL || !hf_gc_store_id_is_valid(entry->path) ||
        hf_gc_store_path(&u->store, LISTED, entry->path, "", path, NULL) != HF_OK ||
        hf_files_read(hf_files_folder(), path, &root, &err) != HF_OK || !hf_buf_append_u8(&root, 0))
        return HF_OK;
    if (access_open(u->cli, &u->access, &err) == HF_OK &&
        hf_listing_remove(&u->access.storages, (const char *)root.data, HF_LISTING_UNDO,
                          entry->path, &err) == HF_OK)
        (void)unlink(path);
    else
        hf_cli_warn("`holdfast undo` still lists %s on other hosts: %s", entry->path, err.text);
    return HF_OK;
}

static bool changes_archives(const struct hf_cli *cli)
{
    const char *name = cli->command->name;

    return cli->command->changes && !cli->opt.dry_run &&
           (strncmp(name, "orphans ", 8) == 0 || hf_cli_has_word("import repair undo", name));
}

int hf_undo_archives_run(struct hf_cli *cli, int (*run)(struct hf_cli *cli))
{
    const struct hf_cli_values *roots = &hf_installation_options(cli)->storage;
    struct updating u = {.cli = cli};
    char listed[HF_GC_FILES_PATH_MAX];
    struct hf_error err = {0};
    const char *id;
    json_t *entry;

    if (!changes_archives(cli) || hf_cli_archive_store(cli, &u.store, &err) != HF_OK)
        return run(cli);
    json_auto_t *before = roots->count > 0 ? own_entries(cli) : NULL;
    const int code = run(cli);
    u.entries = before != NULL ? own_entries(cli) : NULL;
    json_object_foreach(u.entries, id, entry)
    {
        if (json_object_get(before, id) == NULL &&
            listing_add(&u, roots->at[0], entry, &err) != HF_OK)
            hf_cli_warn("`holdfast undo` will not list %s on other hosts: %s", id, err.text);
    }
    if (hf_gc_store_path(&u.store, LISTED, "", "", listed, NULL) == HF_OK)
        (void)!hf_files_folder()->ops->list(hf_files_folder(), listed, false, on_listed, &u, &err);
    json_decref(u.entries);
    access_close(&u.access);
    return code;
}
