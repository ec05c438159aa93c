/* `holdfast undo ID`: takes back what a command of Holdfast has removed or
 * written, whichever command that was. The id tells:
 *
 *   an archive    of `orphans clean`, `repair` or `import`: its folder, or its
 *                 id below --state-dir
 *   a GC run      `20261223T171500Z-04d2`, as `gc run` prints it. Which folder it
 *                 was in is found out (gc_folders.c)
 *   anything else is a job or a quarantine in the daemon's trash
 *
 * Each is undone by the command that made it (`orphans undo`, `gc undo`, …),
 * with its checks and its question. Without an ID, the archives of --state-dir
 * and the daemon's trash are listed. */
#include "cli/checkpoints/gc_folders.h"
#include "cli/checkpoints/gc_runs.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/contexts.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "cli/ha/import_notes.h"
#include "cli/service/trash.h"

#include <string.h>
#include <sys/stat.h>

/* Folders below --state-dir: those of clean-ups and repairs, and notes of imports. */
static const char *const kinds[] = {"archives", "imports"};

/* Where they are. False: that cannot be told. */
static bool store_of(const struct hf_cli *cli, struct hf_gc_store *out)
{
    char state[HF_GC_FILES_PATH_MAX];
    struct hf_error err;

    return hf_cli_state_dir(cli, state, &err) == HF_OK &&
           hf_orphans_place(out, state, &err) == HF_OK;
}

/* ------------------------------------------------------------------------------ the list */

/* Jobs and quarantines in the daemon's trash. Without a daemon there are still
 * the archives, so that is said and no failure. */
static void list_trash(struct hf_cli *cli, json_t *list)
{
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;

    if (hf_cli_get_all(cli, "/v1/trash", &answer, &err) != HF_OK) {
        hf_cli_print(stderr, "holdfast: the daemon's trash is not listed: %s\n", err.text);
        return;
    }
    json_array_foreach(json_object_get(answer, "trash"), i, entry)
    {
        char cluster[HF_CLI_CELL_SIZE];
        const char *job = hf_cli_text(entry, "job", NULL);
        json_array_append_new(
            list, json_pack("{s:s, s:s, s:s?, s:s, s:I}", "id", hf_cli_text(entry, "id", "-"),
                            "what", job != NULL ? "job" : "quarantine", "job", job, "cluster",
                            hf_cli_cluster_cell(entry, cluster), "at_ms",
                            hf_json_int(entry, "deleted_ms")));
    }
}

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

/* Those that were undone already are left out. */
static void list_archives(const struct hf_gc_store *store, const char *kind, json_t *list)
{
    char path[HF_GC_FILES_PATH_MAX];
    DIR *dir = hf_archives_open(store, kind);
    json_t *manifest;
    struct stat made;
    bool undone;

    while (dir != NULL && (manifest = hf_archives_next(store, kind, dir, path, &undone)) != NULL) {
        if (!undone && stat(path, &made) == 0)
            json_array_append_new(
                list, json_pack("{s:s, s:s, s:n, s:s, s:I}", "id", strrchr(path, '/') + 1, "what",
                                what_of(manifest), "job", "cluster",
                                hf_cli_text(manifest, "cluster", "-"), "at_ms",
                                (json_int_t)made.st_mtim.tv_sec * 1000));
        json_decref(manifest);
    }
    if (dir != NULL)
        closedir(dir);
}

static const char *place_cell(const json_t *found, char *out)
{
    (void)out;
    return hf_cli_text(found, "cluster", hf_cli_text(found, "folder", "-"));
}

static int list_all(struct hf_cli *cli)
{
    static const struct hf_cli_list undo_list = {
        .name = {.key = "id"},
        .columns = {{"ID", .key = "id"},
                    {"WHAT", .key = "what"},
                    {"CLUSTER OR FOLDER", .cell = place_cell},
                    {"JOB", .key = "job", .none = ""},
                    {"SINCE", .key = "at_ms", HF_CLI_WHEN}},
    };
    json_t *list = json_array();
    struct hf_gc_store store;

    for (size_t kind = 0; store_of(cli, &store) && kind < HF_COUNT_OF(kinds); kind++)
        list_archives(&store, kinds[kind], list);
    hf_gc_folders_list(cli, list);
    list_trash(cli, list);
    struct hf_cli_table *table = hf_cli_list_table(cli, &undo_list, list);
    if (cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE)
        hf_cli_print(stderr,
                     "%sWhat the daemon has collected by itself is undone by its id as well: "
                     "`holdfast gc status` lists it.\n",
                     json_array_size(list) == 0 ? "There is no archive and no trash here. " : "");
    return hf_cli_list_end(cli, table, json_pack("{s:o}", "undo", list));
}

/* ------------------------------------------------------------------------------ one of them */

/* Adds an option as if it had been typed, unless it was. */
static void option_give(struct hf_cli *cli, const char *name, const char *value)
{
    const struct hf_cli_option *option = hf_cli_option_named(name);

    if (option != NULL && !hf_cli_option_is_set(&cli->opt, option))
        (void)!hf_cli_option_set(&cli->opt, option, value, NULL);
}

/* Runs another command on `id`: "undo ID" of a command with subcommands, or
 * "ID --undo" of one without. */
static int command_run(struct hf_cli *cli, int (*command)(struct hf_cli *cli), const char *id)
{
    cli->args[0] = "undo";
    cli->args[1] = id;
    cli->arg_count = 2;
    return command(cli);
}

static int run_with_option(struct hf_cli *cli, int (*command)(struct hf_cli *cli),
                           const char *archive)
{
    option_give(cli, "undo", "");
    cli->args[0] = archive;
    cli->arg_count = 1;
    return command(cli);
}

/* The manifest tells which cluster it is of, so that nobody has to repeat it. option: what the
 * command calls the kind of store. */
static int undo_in_place(struct hf_cli *cli, int (*command)(struct hf_cli *cli), const char *option,
                         const char *archive, const json_t *manifest)
{
    char space[256];
    const char *cluster = hf_cli_text(manifest, "cluster", "");
    const char *backend = hf_cli_text(manifest, "backend", "kubernetes");
    const char *slash = strcmp(backend, "zookeeper") != 0 ? strchr(cluster, '/') : NULL;

    option_give(cli, option, backend);
    option_give(cli, "cluster-id", slash != NULL ? slash + 1 : cluster);
    if (slash != NULL) {
        snprintf(space, sizeof space, "%.*s", (int)(slash - cluster), cluster);
        cli->namespace_ = space;
        cli->namespace_is_given = true;
    }
    return run_with_option(cli, command, archive);
}

/* An archive tells where its ensemble is, "zookeeper:HOSTS/ROOT", and an import to Holdfast its
 * endpoints. Only one below --state-dir is believed, since nobody else can have written it: the
 * server gets the passwords of --config, or the token. */
static void reach_store(struct hf_cli *cli, const json_t *manifest, char hosts[512])
{
    static const char prefix[] = "zookeeper:";
    const char *store = hf_cli_text(manifest, "store", "");

    if (strcmp(hf_cli_text(manifest, "backend", ""), "holdfast") == 0 && !cli->endpoints_are_given)
        (void)!hf_cli_endpoints_take(cli, store);
    if (strncmp(store, prefix, sizeof prefix - 1) != 0 || cli->opt.zookeeper != NULL)
        return;
    snprintf(hosts, 512, "%s", store + sizeof prefix - 1);
    char *root = strchr(hosts, '/');
    if (root == NULL)
        return;
    option_give(cli, "zookeeper-root", store + sizeof prefix - 1 + (root - hosts));
    *root = '\0';
    option_give(cli, "zookeeper", hosts);
}

static int undo_archive(struct hf_cli *cli, const char *archive, const json_t *manifest,
                        bool is_ours)
{
    char hosts[512];

    if (is_ours)
        reach_store(cli, manifest, hosts);
    switch (hf_json_int(manifest, "version")) {
    case HF_ARCHIVE_REPAIR:
        return undo_in_place(cli, hf_cmd_repair, "in", archive, manifest);
    case HF_ARCHIVE_IMPORT:
        return undo_in_place(cli, hf_cmd_import, "to", archive, manifest);
    case HF_ARCHIVE_EXPORT:
        return run_with_option(cli, hf_cmd_import, archive);
    default:
        return command_run(cli, hf_cmd_orphans, archive);
    }
}

/* Finds the archive that `id` names: by its folder, or below --state-dir. A
 * folder below --state-dir is told by its last name too, so that both ways to
 * name it are the same. */
static json_t *find_archive(const struct hf_cli *cli, const char *id,
                            char out[HF_GC_FILES_PATH_MAX], bool *out_is_ours)
{
    const char *slash = strrchr(id, '/');
    const char *name = slash != NULL ? slash + 1 : id;
    json_t *manifest = NULL;
    struct hf_gc_store store;
    bool has_store = hf_gc_store_id_is_valid(name) && store_of(cli, &store);

    for (size_t kind = 0; has_store && manifest == NULL && kind < HF_COUNT_OF(kinds); kind++) {
        if (hf_gc_store_path(&store, kinds[kind], name, "", out, NULL) == HF_OK &&
            (slash == NULL || strcmp(out, id) == 0))
            manifest = hf_archive_manifest(out);
    }
    *out_is_ours = manifest != NULL;
    if (manifest == NULL && snprintf(out, HF_GC_FILES_PATH_MAX, "%s", id) < HF_GC_FILES_PATH_MAX)
        manifest = hf_archive_manifest(out);
    return manifest;
}

int hf_cmd_undo(struct hf_cli *cli)
{
    char archive[HF_GC_FILES_PATH_MAX];
    const char *id = cli->arg_count > 0 ? cli->args[0] : NULL;

    if (id == NULL)
        return list_all(cli);
    bool is_ours;
    json_auto_t *manifest = find_archive(cli, id, archive, &is_ours);
    if (manifest == NULL && strchr(id, '/') != NULL)
        return hf_cli_refuse(HF_NOT_FOUND, "%.1000s is not an archive: it has no manifest.json",
                             id);
    return manifest != NULL      ? undo_archive(cli, archive, manifest, is_ours)
           : hf_gc_is_run_id(id) ? hf_gc_undo(cli, id)
                                 : hf_cli_trash_restore(cli, id);
}

const struct hf_cli_command hf_command_undo = {
    .name = "undo",
    .args = "[ID|ARCHIVE]",
    .summary =
        "takes back what any of these commands has removed or written; without an ID it lists what "
        "can be undone",
    .run = hf_cmd_undo,
    .options = HF_CLI_DAEMON
    "namespace all-namespaces no-headers yes state-dir config job-folder changelog-folder folder "
    "ha-folder kubernetes kubeconfig context zookeeper zookeeper-root standalone storage-dir to in "
    "cluster-id rewrite skew",
    .outputs = "wide json name",
    .examples = {{"undo", "lists what can be taken back"},
                 {"undo 20261223T171500Z-04d2", "takes it back"}},
};
