/* `holdfast import ARCHIVE`: HA state from an archive into Holdfast, ConfigMaps
 * or znodes (docs/migration.md). With --from instead of ARCHIVE it makes the
 * archive itself first, and with --move it removes the state there at the end.
 *
 *   $ holdfast import orders.export --to holdfast --cluster-id orders
 *   from zookeeper orders to cluster-id orders
 *     job 0a1b… orders: its plan, 2 checkpoint(s), the newest 16 at s3://…, next id 17
 *   Import: 3 objects in cluster default/orders on http://127.0.0.1:7070
 *   Continue? [y/N] y
 *   imported: 3 object(s) and file(s)
 *
 * Order: look at the target and refuse other state -> ask -> files -> the
 * objects that point to them -> read everything back. What is written follows
 * from the archive and the options alone, so after a kill the same command
 * completes the work: what is there stays. --undo goes the other way round.
 *
 * The plan is noted below --state-dir before anything is written, for `holdfast
 * undo ID`. So an undo needs neither the archive nor the options. */
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "cli/ha/ha_migration.h"
#include "cli/ha/import_notes.h"
#include "cli/ha/import_source.h"
#include "cli/ha/migration.h"
#include "cli/ha/undo.h"

#include <inttypes.h>
#include <string.h>

/* One run of the command: where the state goes, and the plan. */
struct command {
    struct hf_cli *cli;
    struct hf_ha_place place;
    struct hf_import import;
    struct hf_import_home home;
    /* The target after the import; NULL for Holdfast. */
    const struct hf_evidence *seen;
    char archive[HF_GC_FILES_PATH_MAX];
    /* Where the plan was noted; "": nowhere, as nothing was to be written. */
    char note[HF_GC_FILES_PATH_MAX];
};

/* --rewrite OLD=NEW, as often as it was given. */
static enum hf_status take_moves(struct hf_cli *cli, struct hf_moves *moves, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < cli->opt.rewrite.count; i++)
        status = hf_moves_add(moves, cli->opt.rewrite.at[i], err);
    return status;
}

/* Opens the note of an import, to undo it. HF_CONFLICT: this is another cluster. Its objects would
 * be missed here, and the files removed that they still need elsewhere. */
static enum hf_status open_note(struct command *c, struct hf_error *err)
{
    enum hf_status status = hf_import_open_note(&c->import, c->archive, err);
    const json_t *note = c->import.archive.manifest;

    if (status != HF_OK || hf_import_note_is_of(note, &c->home))
        return status;
    return hf_error_set(err, HF_CONFLICT, "the import was to %s in %s, and this is %s in %s",
                        hf_cli_text(note, "cluster", "?"), hf_cli_text(note, "store", "?"),
                        c->home.cluster, c->home.store);
}

/* Connects to the target and prepares the plan (maintenance/migrate/import.h); writes nothing.
 * A person who answers the question has seen where each file goes, and so
 * agrees to places that only the archive names. With --yes nobody is asked, and
 * such files are refused. */
static enum hf_status command_open(struct command *c, const struct hf_ha_address *target,
                                   const char *archive, struct hf_error *err)
{
    struct hf_cli *cli = c->cli;
    struct hf_import *m = &c->import;

    enum hf_status status = hf_ha_archive_path(archive, c->archive, err);
    if (status == HF_OK)
        status = hf_ha_place_open(cli, target, &c->place, err);
    if (status == HF_OK)
        status = take_moves(cli, &m->moves, err);
    if (status != HF_OK)
        return status;
    struct hf_orphans *o = &c->place.sources->orphans;
    m->places = &o->places;
    m->target = c->place.kind;
    m->namespace_ = o->settings.namespace_;
    m->cluster_id = c->place.cluster;
    m->storage = target->storage;
    m->agreed = !cli->opt.yes; /* plan_show() lists the files before the question */
    m->root = c->place.sources->settings.zookeeper_root;
    m->kube = c->place.kind == HF_HA_KUBERNETES ? o->kube : NULL;
    m->zookeeper = c->place.kind == HF_HA_ZOOKEEPER ? o->zk : NULL;
    hf_import_home_of(cli, &c->place, m, &c->home);
    m->store = c->home.store;
    return HF_OK;
}

static void command_close(struct command *c)
{
    hf_import_release(&c->import);
    hf_ha_place_close(&c->place);
}

/* Confirms the change of the objects and files that were counted. */
static bool confirm(struct command *c, const char *action, const char *warning, int *out_code)
{
    char scope[HF_HA_SCOPE_SIZE];
    const struct hf_cli_change change = {.action = action,
                                         .count = c->import.created,
                                         .unit = "object",
                                         .scope = hf_ha_place_scope(c->cli, &c->place, scope),
                                         .warnings = {warning}};

    return hf_cli_confirm(c->cli, &change, out_code);
}

/* ---------------------------------------------------------------------------- the plan */

/* "restore" is set when Flink's own HA is the target and the state comes from
 * Holdfast: there is no serialized checkpoint then, and the job's plan is
 * changed to begin from its newest one. */
static void show_job(FILE *out, const json_t *job)
{
    const json_t *checkpoints = json_object_get(job, "checkpoints");
    size_t count = json_array_size(checkpoints);
    const json_t *newest = json_array_get(checkpoints, count - 1);
    const char *name = hf_cli_text(job, "name", "");

    hf_cli_print(out, "  job %s%s%s: %s, %zu checkpoint(s)", hf_cli_text(job, "id", "?"),
                 name[0] != '\0' ? " " : "", name,
                 json_is_integer(json_object_get(job, "plan")) ? "its plan" : "no plan", count);
    if (newest != NULL)
        hf_cli_print(out, ", the newest %" JSON_INTEGER_FORMAT " at %s", hf_json_int(newest, "id"),
                     hf_cli_text(newest, "pointer", "(inline)"));
    hf_cli_print(out, ", next id %" JSON_INTEGER_FORMAT "\n", hf_json_int(job, "counter"));
    const char *restore = hf_cli_text(job, "restore", "");
    if (restore[0] != '\0')
        hf_cli_print(
            out,
            "    begins from that one and owns it; %zu older one(s) stay on the storage, known "
            "to nobody\n",
            count - 1);
}

/* Prints the plan. With -o json it goes to stderr, and only when a question
 * follows. */
static void plan_show(struct command *c)
{
    FILE *out = c->cli->out;
    const json_t *plan = c->import.plan;
    const json_t *item;
    size_t i;

    if (c->cli->output == HF_CLI_JSON) {
        if (c->cli->opt.yes || c->cli->opt.dry_run)
            return;
        out = stderr; /* the plan belongs to the question, not to the answer */
    }
    hf_cli_print(out, "from %s %s to cluster-id %s\n",
                 hf_cli_text(c->import.archive.manifest, "backend", "?"),
                 hf_cli_text(c->import.archive.manifest, "cluster_id", "?"), c->import.cluster_id);
    json_array_foreach(json_object_get(plan, "jobs"), i, item)
    {
        show_job(out, item);
    }
    json_array_foreach(json_object_get(plan, "files"), i, item)
    {
        if (hf_cli_text(item, "uri", "")[0] != '\0')
            hf_cli_print(out, "  file %s, %" JSON_INTEGER_FORMAT " bytes\n",
                         hf_cli_text(item, "uri", "?"), hf_json_int(item, "size"));
    }
}

/* Prints the outcome. created: what was written; there: what an earlier run had
 * written already. */
static int print_outcome(struct command *c, const char *what)
{
    struct hf_import *m = &c->import;
    char word[2 * HF_GC_FILES_PATH_MAX];
    const json_t *item;
    size_t i;

    if (c->cli->output == HF_CLI_JSON)
        return hf_cli_end_json(
            c->cli, json_pack("{s:s, s:I, s:I, s:O, s:s*}", "result", what, "changed",
                              (json_int_t)m->created, "there", (json_int_t)m->there, "plan",
                              m->plan, "undo", c->note[0] != '\0' ? c->note : NULL));
    json_array_foreach(json_object_get(m->plan, "warnings"), i, item)
    {
        hf_cli_print(c->cli->out, "note: %s\n", json_string_value(item));
    }
    if (c->note[0] != '\0' && hf_cli_shell_word(c->note, word, sizeof word))
        hf_cli_print(c->cli->out, "take it back with: holdfast undo %s\n", word);
    hf_cli_print(c->cli->out, "%s: %" PRIu64 " object(s) and file(s)", what, m->created);
    if (m->there > 0)
        hf_cli_print(c->cli->out, ", %" PRIu64 " more were there", m->there);
    hf_cli_print(c->cli->out, "\n");
    return 0;
}

/* ------------------------------------------------------------------------------ doing */

/* Whether the import can be made: the cluster rests, the target holds nothing
 * else, and no file of other content is in the way. Changes nothing. */
static enum hf_status import_check(struct command *c, struct hf_error *err)
{
    const struct hf_evidence *evidence = NULL;
    enum hf_status status;

    if (c->place.kind == HF_HA_HOLDFAST) {
        status = hf_cli_daemon_import_check(c->cli, c->place.path, &c->import, err);
    } else {
        status = hf_ha_place_look(c->cli, &c->place, &evidence, err);
        if (status == HF_OK)
            status = hf_import_verify(&c->import, evidence, false, err);
        if (status == HF_OK)
            status = hf_import_objects(&c->import, false, err);
    }
    return status == HF_OK ? hf_import_check_files(&c->import, err) : status;
}

/* Notes the plan for `holdfast undo`. An import that cannot be noted, because --state-dir cannot be
 * written, goes on: it can be undone with its archive. */
static void note_plan(struct command *c)
{
    const struct hf_orphans *o = &c->place.sources->orphans;
    struct hf_error err = {0};
    char id[HF_GC_ID_SIZE];

    hf_gc_store_id(id);
    enum hf_status status = hf_gc_store_path(&o->store, "imports", id, "", c->note, &err);
    if (status == HF_OK)
        status = hf_import_note(&c->import, c->note,
                                json_pack("{s:s, s:s, s:s}", "backend", c->home.backend, "store",
                                          c->home.store, "cluster", c->home.cluster),
                                &err);
    if (status == HF_OK)
        return;
    c->note[0] = '\0';
    hf_cli_print(stderr, "holdfast: `holdfast undo` will not list this import: %s\n", err.text);
}

/* Writes down how far it is, for an undo. An archive that cannot be written to can be imported all
 * the same, where no files have to be made; its undo may ask for the right place then. */
static enum hf_status tell_step(const struct command *c, enum hf_import_step step,
                                struct hf_error *err)
{
    enum hf_status status = hf_import_step_add(&c->import, step, err);

    return c->note[0] != '\0' ? hf_import_note_step(c->note, step, err) : status;
}

/* Files first, then the objects; then the target is read as a JobManager would
 * read it, and compared with the plan. */
static enum hf_status write_all(struct command *c, struct hf_error *err)
{
    enum hf_status status = hf_import_write_files(&c->import, err);

    if (status != HF_OK)
        return status;
    if (c->place.kind == HF_HA_HOLDFAST)
        return hf_cli_daemon_import(c->cli, c->place.path, &c->import, err);
    status = hf_import_objects(&c->import, true, err);
    if (status == HF_OK)
        status = hf_ha_place_look(c->cli, &c->place, &c->seen, err);
    return status == HF_OK ? hf_import_verify(&c->import, c->seen, true, err) : status;
}

/* warning: about --move, or NULL. */
static int import_write(struct command *c, const char *warning)
{
    struct hf_error err = {0};
    int code;

    plan_show(c);
    if (import_check(c, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (!confirm(c, "Import", warning, &code))
        return code != 0 ? code : print_outcome(c, "planned");
    if (c->import.created > 0)
        note_plan(c);
    bool is_told = c->import.created > 0 && tell_step(c, HF_IMPORT_BEGUN, &err) == HF_OK;
    c->import.created = 0; /* so far, what would be written */
    c->import.there = 0;
    if (write_all(c, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (tell_step(c, HF_IMPORT_WHOLE, &err) != HF_OK && is_told)
        return hf_cli_fail(&err);
    return print_outcome(c, "imported");
}

/* ------------------------------------------------------------------------------- undo */

/* Whether there is something to undo at this place, which is counted. An undo that was cut short
 * may find no object any more, and so may that of an import that was. Otherwise the objects are
 * elsewhere, or gone by other means, and nothing is removed: they may need the files. */
static enum hf_status undo_check(struct command *c, struct hf_error *err)
{
    const struct hf_evidence *evidence;
    enum hf_import_step step = HF_IMPORT_UNKNOWN;
    enum hf_status status;

    if (c->place.kind == HF_HA_HOLDFAST) {
        status = hf_cli_daemon_remove(c->cli, c->place.path, &c->import, true, err);
    } else {
        status = hf_ha_place_look(c->cli, &c->place, &evidence, err);
        if (status == HF_OK)
            status = hf_import_remove_objects(&c->import, true, err);
    }
    if (status != HF_OK || c->import.created > 0)
        return status;
    status = hf_import_step_last(&c->import, &step, err);
    if (status != HF_OK || step == HF_IMPORT_BEGUN || step == HF_IMPORT_UNDOING)
        return status;
    return hf_error_set(
        err, HF_NOT_FOUND,
        "nothing of this import is there: looked for the HA state of %.300s in %.300s. Nothing was "
        "removed, since its files may be needed elsewhere. If the import was to another place, "
        "name "
        "that (--to, --cluster-id, %s); `holdfast undo` lists imports with their ids. If somebody "
        "else has removed the HA state, import it again and undo that",
        c->home.cluster, c->home.store,
        c->place.kind == HF_HA_HOLDFAST     ? "-n, --endpoint"
        : c->place.kind == HF_HA_KUBERNETES ? "-n, --kubeconfig, --context"
                                            : "--zookeeper, --zookeeper-root");
}

/* Removes the HA objects first, so that no JobManager starts from files that are about to go. */
static enum hf_status undo_all(struct command *c, struct hf_error *err)
{
    const struct hf_gc_store *notes = &c->place.sources->orphans.store;
    const json_t *manifest = c->import.archive.manifest;
    enum hf_status status = hf_import_step_add(&c->import, HF_IMPORT_UNDOING, err);

    if (status == HF_OK)
        status = c->place.kind == HF_HA_HOLDFAST
                     ? hf_cli_daemon_remove(c->cli, c->place.path, &c->import, false, err)
                     : hf_import_remove_objects(&c->import, false, err);
    if (status == HF_OK)
        status = hf_import_remove_files(&c->import, false, err);
    if (status == HF_OK && hf_json_int(manifest, "version") == HF_ARCHIVE_IMPORT)
        status = hf_archive_mark(&c->import.archive, "undone", err);
    if (status == HF_OK)
        status = hf_import_notes_undone(notes, &c->home,
                                        hf_cli_text(manifest, "archive", c->archive), err);
    return status;
}

static void warn_of_files_left(struct command *c)
{
    if (c->import.left > 0)
        json_array_append_new(
            json_object_get(c->import.plan, "warnings"),
            json_sprintf("%" PRIu64 " file(s) stay, as another import needs them: %s",
                         c->import.left, c->import.left_to));
}

/* Removes what this archive's import has made, if it is still as it was made. */
static int import_remove(struct command *c)
{
    struct hf_error err = {0};
    bool dry = c->cli->opt.dry_run;
    enum hf_status status = undo_check(c, &err);
    int code = 0;

    hf_import_files_find(&c->place.sources->orphans.store, &c->home, &c->import.files);
    if (status == HF_OK)
        status = hf_import_remove_files(&c->import, true, &err);
    if (status == HF_OK && confirm(c, "Delete the imported state", NULL, &code)) {
        c->import.created = 0; /* so far, what was found */
        status = undo_all(c, &err);
    }
    warn_of_files_left(c);
    if (code == 0)
        code = status != HF_OK ? hf_cli_fail(&err)
                               : print_outcome(c, dry ? "would remove" : "removed");
    hf_import_files_release(&c->import.files);
    return code;
}

int hf_cli_import_undo(struct hf_cli *cli, const struct hf_ha_address *address, const char *path)
{
    struct command c = {.cli = cli};
    struct hf_error err = {0};
    json_auto_t *manifest = hf_archive_manifest(path);
    bool is_note = hf_json_int(manifest, "version") == HF_ARCHIVE_IMPORT;
    enum hf_status status = HF_OK;

    if (is_note && (cli->opt.storage_dir != NULL || cli->opt.rewrite.count > 0))
        status = hf_cli_unused(cli, &err, "--%s with the ID of an import, which records all paths",
                               cli->opt.storage_dir != NULL ? "storage-dir" : "rewrite");
    if (status == HF_OK)
        status = command_open(&c, address, path, &err);
    if (status == HF_OK)
        status = is_note ? open_note(&c, &err) : hf_import_open(&c.import, c.archive, &err);
    int code = status == HF_OK ? import_remove(&c) : hf_cli_fail(&err);
    command_close(&c);
    return code;
}

/* ------------------------------------------------------------------- with --from */

/* Both --from and --to may have been told by the same options: then the cluster would be imported
 * to where it is. */
static enum hf_status check_source(const struct command *c, struct hf_error *err)
{
    const json_t *from = c->import.archive.manifest;

    if (strcmp(hf_cli_text(from, "backend", ""), c->home.backend) != 0 ||
        (c->place.kind != HF_HA_HOLDFAST &&
         strcmp(hf_cli_text(from, "store", ""), c->home.store) != 0) ||
        strcmp(hf_cli_text(from, "cluster_id", ""), c->import.cluster_id) != 0 ||
        (c->place.kind != HF_HA_ZOOKEEPER &&
         strcmp(hf_cli_text(from, "namespace", ""), c->import.namespace_) != 0))
        return HF_OK;
    return hf_error_set(
        err, HF_INVALID,
        "--from and --to are the same place, %.300s; use --from zookeeper:HOSTS --to "
        "zookeeper:HOSTS, or kubernetes:CONTEXT",
        c->home.store);
}

/* The state is at the target. Without --move it is at the source as well. */
static int source_leave(struct command *c, const struct hf_ha_address *from, const char *archive)
{
    char to[sizeof c->home.cluster + sizeof c->home.store + 8];
    char undo[HF_GC_FILES_PATH_MAX];
    char word[2 * HF_GC_FILES_PATH_MAX];
    struct hf_error err = {0};
    FILE *out = c->cli->output == HF_CLI_JSON ? stderr : c->cli->out;

    if (!c->cli->opt.move) {
        hf_cli_print(out,
                     "the state is still where it was, too: do not start the cluster there any "
                     "more (--move removes it)\n");
        return 0;
    }
    snprintf(to, sizeof to, "%s in %s", c->home.cluster, c->home.store);
    if (hf_import_source_remove(c->cli, from, archive, c->seen, to, undo, &err) != HF_OK) {
        hf_error_wrap(
            &err, err.status,
            "the import is complete, but the state at --from was not removed: do not start "
            "the cluster there");
        return hf_cli_fail(&err);
    }
    if (undo[0] == '\0' || !hf_cli_shell_word(undo, word, sizeof word))
        return 0;
    if (strcmp(undo, archive) == 0)
        hf_cli_print(out,
                     "removed where it was; bring it back there with: holdfast import %s --to "
                     "holdfast --cluster-id %s/%s\n",
                     word, from->namespace_, from->cluster);
    else
        hf_cli_print(out, "removed where it was; bring it back there with: holdfast undo %s\n",
                     word);
    return 0;
}

static int import_from(struct hf_cli *cli, const struct hf_ha_address *from,
                       const struct hf_ha_address *to)
{
    struct command c = {.cli = cli};
    struct hf_import_source source = {0};
    struct hf_error err = {0};
    char scope[HF_HA_SCOPE_SIZE];
    char warning[HF_HA_SCOPE_SIZE + 128] = "";
    bool dry = cli->opt.dry_run;

    if (hf_import_source_export(cli, from, &source, &err) != HF_OK) {
        hf_import_source_close(&source);
        return hf_cli_fail(&err);
    }
    snprintf(warning, sizeof warning, "after the import, --move deletes the HA metadata of %s",
             hf_ha_place_scope(cli, &source.place, scope));
    enum hf_status status = command_open(&c, to, source.archive, &err);
    if (status == HF_OK)
        status = dry ? hf_import_open_dry(&c.import, &source.export.archive, &err)
                     : hf_import_open(&c.import, c.archive, &err);
    if (status == HF_OK)
        status = check_source(&c, &err);
    int code =
        status == HF_OK ? import_write(&c, cli->opt.move ? warning : NULL) : hf_cli_fail(&err);
    if (!dry && code == 0)
        code = source_leave(&c, from, source.archive);
    else if (!dry && c.note[0] == '\0')
        hf_archive_drop(source.archive); /* the target is unchanged */
    command_close(&c);
    hf_import_source_close(&source);
    return code;
}

static int import_archive(struct hf_cli *cli, const struct hf_ha_address *to, const char *path)
{
    struct command c = {.cli = cli};
    struct hf_error err = {0};
    enum hf_status status = command_open(&c, to, path, &err);

    if (status == HF_OK)
        status = hf_import_open(&c.import, c.archive, &err);
    int code = status == HF_OK ? import_write(&c, NULL) : hf_cli_fail(&err);
    command_close(&c);
    return code;
}

/* --context, --zookeeper and --zookeeper-root may belong to --to, so the row cannot use
 * hf_cli_command.has_ha_source. */
static enum hf_status take_source(const struct hf_cli *cli, struct hf_ha_service *out,
                                  struct hf_error *err)
{
    const struct hf_cli_options *opt = &cli->opt;

    if (opt->from != NULL || opt->in != NULL)
        return hf_ha_service_parse(opt->from != NULL ? "from" : "in",
                                   opt->from != NULL ? opt->from : opt->in, out, err);
    if ((opt->holdfast || opt->kubernetes || opt->zookeeper != NULL) &&
        hf_ha_service_of_aliases(cli, out))
        return HF_OK;
    return hf_error_set(err, HF_INVALID,
                        "the source is missing; use `import ARCHIVE` or `import --from STORE`");
}

static int import_run(struct hf_cli *cli)
{
    enum { TO, FROM };
    struct hf_ha_service services[2] = {{.kind = HF_HA_HOLDFAST}, {.kind = HF_HA_HOLDFAST}};
    struct hf_ha_address addresses[2];
    struct hf_error err = {0};
    const char *archive = cli->args[0];
    enum hf_status status = archive == NULL ? take_source(cli, &services[FROM], &err) : HF_OK;

    if (status == HF_OK && cli->opt.to == NULL)
        status = hf_error_set(&err, HF_INVALID,
                              "the target is missing; use --to holdfast, --to kubernetes or --to "
                              "zookeeper:HOSTS");
    if (status == HF_OK)
        status = hf_ha_service_parse("to", cli->opt.to, &services[TO], &err);
    if (status == HF_OK)
        status = hf_ha_addresses_make(cli, services, archive == NULL ? 2 : 1, cli->opt.cluster_id,
                                      addresses, &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    if (archive != NULL)
        return cli->opt.undo ? hf_cli_import_undo(cli, &addresses[TO], archive)
                             : import_archive(cli, &addresses[TO], archive);
    addresses[FROM].storage = NULL; /* --storage-dir is the target's */
    return import_from(cli, &addresses[FROM], &addresses[TO]);
}

const struct hf_cli_command hf_command_import = {
    .name = "import",
    .args = "[ARCHIVE]",
    .summary = "Copy or move the HA state of a stopped cluster to another HA service",
    .description =
        "Reads the HA state from an ARCHIVE of `holdfast export`, or directly from --from, and "
        "writes "
        "it to Holdfast, Kubernetes HA or ZooKeeper HA. If an import is interrupted, run it again. "
        "`holdfast undo ID` undoes an import.",
    .run = import_run,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE
    "holdfast namespace move with-files flink to cluster-id config state-dir storage-dir rewrite "
    "wait skew undo",
    .outputs = "json",
    .changes = true,
    .confirms = true,
    .rules = {{"from", .excludes = "ARCHIVE"},
              {"in", .excludes = "ARCHIVE from"},
              {"move", .excludes = "ARCHIVE"},
              {"with-files", .excludes = "ARCHIVE"},
              {"flink", .excludes = "ARCHIVE"},
              {"undo", .needs = "ARCHIVE"},
              {"storage-dir",
               .help = "high-availability.storageDir at the target (default: that of the source)"}},
    .examples = {{"import orders.export --to holdfast --cluster-id flink/orders --dry-run",
                  "Show what the import would write"},
                 {"import --from zookeeper:zk1:2181 --to holdfast --cluster-id orders --move",
                  "Move a cluster from ZooKeeper HA to Holdfast"}},
    .exits = {{4, "the archive or the source cluster does not exist"},
              {5, "the cluster may be running, or the target has other HA state"},
              {10, "the archive is corrupt"}},
};
