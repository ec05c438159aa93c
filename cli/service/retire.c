#include "cli/service/retire.h"

#include "base/memory.h"
#include "base/text.h"
#include "cli/checkpoints/copy_access.h"
#include "cli/checkpoints/file_removal.h"
#include "cli/checkpoints/gc_folders.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/daemon_api.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/space.h"
#include "maintenance/executor/retirement_note.h"
#include "maintenance/retention/retirement.h"

#include <inttypes.h>
#include <string.h>

enum part { PART_STORAGE, PART_MIRROR, PART_COUNT };

struct hf_cli_retirement {
    struct hf_cli *cli;
    json_t *cluster;
    char name[HF_CLI_PATH_MAX];
    char path[HF_CLI_PATH_MAX];
    json_t *runs;
    char mirror[HF_GC_FILES_PATH_MAX]; /* "": none */
    struct hf_copy_access access;
    struct hf_retirement rules;
    struct hf_mirror_removal removal;
    struct hf_file_sets planned[PART_COUNT];
    char not_checked[HF_ERROR_TEXT_MAX + 16];
    /* From hf_cli_retirement_begin on. */
    char id[HF_GC_ID_SIZE];
    json_t *note;
    struct hf_roots_loader executor_roots;
};

/* ---------------------------------------------------------------------------- the plan */

static enum hf_status find_mirror(struct hf_cli_retirement *r, struct hf_error *err)
{
    const char *uri = r->cli->opt.mirror;
    json_auto_t *answer = NULL;

    if (uri == NULL && hf_cli_get(r->cli, "/v1/mirror/jobs?limit=1", &answer, err) != HF_OK)
        return err->status;
    if (uri == NULL && (uri = hf_cli_text(answer, "target", ""))[0] == '\0')
        return r->cli->opt.to_config != NULL
                   ? hf_cli_unused(r->cli, err, "--to-config without a mirror; add --mirror")
                   : HF_OK;
    if (hf_copy_take_target(uri, r->mirror, err) != HF_OK)
        return hf_error_set(err, HF_INVALID, "--mirror is empty or too long");
    r->mirror[hf_path_size(r->mirror, 1)] = '\0';
    return HF_OK;
}

static enum hf_status open_storages(struct hf_cli_retirement *r, struct hf_error *err)
{
    struct hf_cli *cli = r->cli;
    struct hf_gc_evidence *evidence = &r->access.evidence;
    const char *checkpoint_dir = hf_json_text(r->cluster, "checkpoint_dir");
    const char *storage_dir = hf_json_text(r->cluster, "storage_dir");

    snprintf(r->name, sizeof r->name, "%s/%s", hf_json_text(r->cluster, "namespace"),
             hf_json_text(r->cluster, "cluster"));
    if (!hf_cli_entry_path(cli, r->cluster, r->path, sizeof r->path))
        return hf_error_set(err, HF_INVALID, "'%.200s' is not a valid cluster name", r->name);
    enum hf_status status = hf_gc_evidence_open(cli, storage_dir, evidence, err);
    if (status == HF_OK)
        status = hf_gc_evidence_open(cli, checkpoint_dir, evidence, err);
    if (status == HF_OK)
        status = hf_copy_access_open(cli, checkpoint_dir, r->mirror, &r->access, err);
    r->rules = (struct hf_retirement){
        .cluster = r->name,
        .path = r->path,
        .checkpoint_dir = checkpoint_dir,
        .former_checkpoint_dirs = json_object_get(r->cluster, "former_checkpoint_dirs"),
        .storage_dir = storage_dir,
        .runs = json_object_get(r->runs, "runs"),
        .all_roots = hf_cli_roots_loader(cli),
        .api = hf_cli_daemon_api(cli),
        .storages = &evidence->storages,
        .cache = evidence->cache,
        .registrations = evidence->registrations,
        .is_unclaimed = cli->opt.unclaimed};
    r->removal = (struct hf_mirror_removal){.source_config = evidence->config,
                                            .target_config = r->access.target,
                                            .registrations = evidence->registrations,
                                            .roots = hf_retirement_roots(&r->rules),
                                            .all_roots = r->rules.all_roots,
                                            .is_unclaimed = cli->opt.unclaimed};
    hf_mirror_removal_open(&r->removal);
    r->executor_roots = hf_retirement_executor_roots(&r->rules);
    return status;
}

static enum hf_status plan_parts(struct hf_cli_retirement *r, struct hf_file_sets sets[PART_COUNT],
                                 struct hf_error *err)
{
    enum hf_status status = hf_retirement_plan(&r->rules, &sets[PART_STORAGE], err);

    return status == HF_OK && r->mirror[0] != '\0'
               ? hf_retirement_plan_mirror(&r->rules, &r->removal, r->mirror, &sets[PART_MIRROR],
                                           err)
               : status;
}

enum hf_status hf_cli_retirement_plan(struct hf_cli *cli, struct hf_cli_retirement **out,
                                      struct hf_error *err)
{
    struct hf_cli_retirement *r = *out = hf_calloc(1, sizeof *r);

    if (r == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    r->cli = cli;
    enum hf_status status = hf_cli_get_cluster(cli, cli->args[0], &r->cluster, err);
    if (status != HF_OK)
        return status;
    status = hf_cli_get_all(cli, "/v1/runs?limit=5000", &r->runs, err);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "the daemon is too old for --with-files; upgrade holdfastd");
    if (status == HF_OK)
        status = find_mirror(r, err);
    if (status == HF_OK)
        status = open_storages(r, err);
    return status == HF_OK ? plan_parts(r, r->planned, err) : status;
}

json_t *hf_cli_retirement_json(const struct hf_cli_retirement *r)
{
    json_t *list = json_array();

    for (enum part part = 0; part < PART_COUNT; part++)
        hf_cli_file_sets_json(&r->planned[part], list);
    return list;
}

struct hf_cli_change hf_cli_retirement_change(struct hf_cli_retirement *r)
{
    const char *gap = hf_text_or(r->rules.not_checked, r->removal.not_checked);
    struct hf_cli_change change = {
        .action = "Move to the trash", .unit = "file", .scope = "the directories above"};

    for (enum part part = 0; part < PART_COUNT; part++) {
        for (size_t i = 0; i < r->planned[part].count; i++) {
            change.count += r->planned[part].at[i]->count;
            change.bytes += r->planned[part].at[i]->bytes;
        }
    }
    snprintf(r->not_checked, sizeof r->not_checked, "not checked: %s", gap);
    change.warnings[0] = gap[0] != '\0' ? r->not_checked : NULL;
    if (change.count > 0 && !hf_cli_stock_ha_is_source(r->cli))
        change.warnings[1] =
            "not checked: jobs on Kubernetes HA or ZooKeeper HA whose files are outside the "
            "searched storage; name their service with --kubernetes or --zookeeper";
    return change;
}

enum hf_status hf_cli_retirement_check(const struct hf_cli_retirement *r, struct hf_error *err)
{
    enum hf_status status = hf_cli_file_sets_check(&r->planned[PART_STORAGE], err);

    return status == HF_OK ? hf_cli_file_sets_check(&r->planned[PART_MIRROR], err) : status;
}

/* ---------------------------------------------------------------------------- the run */

static struct hf_executor_run run_of(struct hf_cli_retirement *r, bool is_mirror)
{
    if (is_mirror)
        return hf_mirror_removal_run(&r->removal, r->id);
    return (struct hf_executor_run){
        .id = r->id,
        .reason = "RETIRED",
        .sources = {
            .roots = &r->executor_roots, .storages = r->rules.storages, .cache = r->rules.cache}};
}

static json_t *directories_of(const struct hf_cli_retirement *r)
{
    json_auto_t *seen = json_object();
    json_t *list = json_array();

    for (enum part part = 0; part < PART_COUNT; part++) {
        for (size_t i = 0; i < r->planned[part].count; i++) {
            const struct hf_file_set *set = r->planned[part].at[i];
            if (set->count == 0 || json_object_get(seen, set->home) != NULL)
                continue;
            json_object_set_new_nocheck(seen, set->home, json_true());
            json_array_append_new(
                list, json_pack("{s:o, s:b}", "uri", json_string_nocheck(set->home), "mirror",
                                part == PART_MIRROR));
        }
    }
    return list;
}

static bool is_mirror(const json_t *directory)
{
    return json_is_true(json_object_get(directory, "mirror"));
}

void hf_cli_retirement_abandon(struct hf_cli_retirement *r)
{
    char inside[HF_GC_FILES_PATH_MAX];
    const json_t *directory;
    struct hf_error ignored;
    size_t i;

    json_array_foreach(json_object_get(r->note, "directories"), i, directory)
    {
        const struct hf_executor_run run = run_of(r, is_mirror(directory));
        const struct hf_executor_file file = {.uri = inside,
                                              .directory = hf_json_text(directory, "uri")};
        if (hf_gc_path_in(inside, NULL, file.directory, "x") == HF_OK)
            (void)!hf_executor_restore(&run, &file, 1, &(uint64_t){0}, &ignored);
    }
}

enum hf_status hf_cli_retirement_begin(struct hf_cli_retirement *r, const char *trash_id,
                                       json_t **out_note, struct hf_error *err)
{
    const struct hf_cli mirror = hf_cli_for_mirror(r->cli);
    json_auto_t *directories = directories_of(r);
    char ha_directory[HF_GC_FILES_PATH_MAX];
    const json_t *directory;
    size_t i;

    *out_note = NULL;
    if (json_array_size(directories) == 0)
        return HF_OK;
    hf_gc_store_id(r->id);
    snprintf(r->id + strlen(r->id), sizeof r->id - strlen(r->id), HF_RETIREMENT_SUFFIX);
    const bool has_ha = r->rules.storage_dir[0] != '\0' &&
                        hf_gc_path_in(ha_directory, NULL, r->rules.storage_dir,
                                      hf_json_text(r->cluster, "cluster")) == HF_OK;
    r->note = json_pack("{s:s, s:s, s:O, s:s, s:s*}", "trash", trash_id, "run", r->id,
                        "directories", directories, "store", r->rules.stores.at[0], "ha_directory",
                        has_ha ? ha_directory : NULL);
    hf_auto_free char *text = json_dumps(r->note, JSON_COMPACT);
    if (text == NULL)
        return hf_error_set(err, HF_INVALID, "a directory's name is not UTF-8, or out of memory");
    json_array_foreach(directories, i, directory)
    {
        const struct hf_executor_run run = run_of(r, is_mirror(directory));
        const char *uri = hf_json_text(directory, "uri");
        enum hf_status status = hf_executor_begin(&run, uri, HF_RETIREMENT_MARK, text, err);
        if (status != HF_OK) {
            hf_cli_retirement_abandon(r);
            return hf_error_wrap(err, status, "nothing was deleted");
        }
        hf_gc_folder_note(is_mirror(directory) ? &mirror : r->cli, uri, true);
    }
    *out_note = r->note;
    return HF_OK;
}

static enum hf_status move_part(struct hf_cli_retirement *r, enum part part,
                                const struct hf_file_sets *sets, struct hf_executor_result *done,
                                struct hf_error *err)
{
    struct hf_executor_run run = run_of(r, part == PART_MIRROR);
    enum hf_status status = HF_OK;
    struct hf_gc_store audit;

    for (size_t i = 0; status == HF_OK && i < sets->count; i++) {
        if (sets->at[i]->count > 0)
            status = hf_cli_audit_open(r->cli, sets->at[i]->home, &audit, &run, err);
    }
    if (status == HF_OK)
        status = hf_file_sets_trash(&run, sets, done, err);
    if (run.audit != NULL)
        hf_gc_store_close(&audit);
    return status;
}

static void report(struct hf_cli_retirement *r, const struct hf_executor_result *done,
                   json_t *result)
{
    struct hf_cli *cli = r->cli;
    const struct hf_cli mirror = hf_cli_for_mirror(cli);
    char folder[HF_CLI_TRASH_ARGUMENTS_SIZE];
    const json_t *directory;
    char bytes[32];
    size_t i;

    json_object_update_new(
        result, json_pack("{s:s, s:I, s:I}", "run", r->id, "files_moved", (json_int_t)done->files,
                          "bytes_moved", (json_int_t)done->bytes));
    if (cli->output == HF_CLI_JSON)
        return;
    hf_cli_print(cli->out,
                 "%" PRIu64
                 " file(s), %s, moved to the storage's trash. To free the space after 7 days, or "
                 "after trash.keep if that is longer, run:\n",
                 done->files, hf_cli_bytes((json_int_t)done->bytes, bytes));
    json_array_foreach(json_object_get(r->note, "directories"), i, directory)
    {
        hf_cli_print(cli->out, "  ");
        hf_cli_purge_command_print(
            cli, hf_cli_trash_arguments(is_mirror(directory) ? &mirror : cli, "folder",
                                        hf_json_text(directory, "uri"), folder));
        hf_cli_print(cli->out, "\n");
    }
}

/* A job may have been restored from these files since the plan was made, so all evidence is read again. */
enum hf_status hf_cli_retirement_perform(struct hf_cli_retirement *r, json_t *result,
                                         struct hf_error *err)
{
    struct hf_file_sets now[PART_COUNT] = {{0}};
    struct hf_executor_result done = {0};

    if (r->note == NULL)
        return HF_OK;
    r->rules.is_deleted = true;
    enum hf_status status = plan_parts(r, now, err);
    for (enum part part = 0; status == HF_OK && part < PART_COUNT; part++)
        status = hf_file_sets_limit(&now[part], &r->planned[part], err);
    for (enum part part = 0; status == HF_OK && part < PART_COUNT; part++)
        status = move_part(r, part, &now[part], &done, err);
    for (enum part part = 0; part < PART_COUNT; part++)
        hf_file_sets_release(&now[part]);
    report(r, &done, result);
    return status == HF_OK
               ? HF_OK
               : hf_error_wrap(err, status,
                               "not all files were moved; undo the deletion, and repeat it");
}

void hf_cli_retirement_close(struct hf_cli_retirement *r)
{
    if (r == NULL)
        return;
    for (enum part part = 0; part < PART_COUNT; part++)
        hf_file_sets_release(&r->planned[part]);
    hf_mirror_removal_close(&r->removal);
    hf_retirement_release(&r->rules);
    hf_copy_access_release(&r->access);
    json_decref(r->note);
    json_decref(r->runs);
    json_decref(r->cluster);
    hf_free(r);
}
