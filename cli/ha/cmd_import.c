/* `holdfast import ARCHIVE`: HA state from an archive into Holdfast, ConfigMaps
 * or znodes (docs/migration.md). With --from instead of ARCHIVE it makes the
 * archive itself first, and with --move it removes the state there at the end.
 *
 *   $ holdfast import orders.export --to holdfast --cluster-id orders
 *   from zookeeper orders to cluster-id orders
 *     job 0a1b… orders: its plan, 2 checkpoint(s), the newest 16 at s3://…, next id 17
 *   Write this, for the cluster-id orders? [y/N] y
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
#include "cli/common/output.h"
#include "cli/common/verbs.h"
#include "cli/ha/ha_migration.h"
#include "cli/ha/import_notes.h"
#include "cli/ha/import_source.h"
#include "cli/ha/migration.h"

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

/* Connects to the target and makes the plan (maintenance/migrate/import.h); writes nothing.
 * A person who answers the question has seen where each file goes, and so
 * agrees to places that only the archive names. With --yes nobody is asked, and
 * such files are refused. */
static enum hf_status command_open(struct command *c, struct hf_error *err)
{
    struct hf_cli *cli = c->cli;
    struct hf_import *m = &c->import;

    enum hf_status status = hf_ha_archive_path(cli->args[0], c->archive, err);
    if (status == HF_OK)
        status = hf_ha_place_open(cli, "to", &c->place, err);
    if (status == HF_OK)
        status = take_moves(cli, &m->moves, err);
    if (status != HF_OK)
        return status;
    struct hf_orphans *o = &c->place.sources->orphans;
    m->places = &o->places;
    m->target = c->place.kind;
    m->namespace_ = o->settings.namespace_;
    m->cluster_id = c->place.cluster;
    m->storage = cli->opt.storage_dir;
    m->agreed = !cli->opt.yes; /* plan_show() lists the files before the question */
    m->root = c->place.sources->settings.zookeeper_root;
    m->kube = c->place.kind == HF_HA_KUBERNETES ? o->kube : NULL;
    m->zookeeper = c->place.kind == HF_HA_ZOOKEEPER ? o->zk : NULL;
    hf_import_home_of(cli, &c->place, m, &c->home);
    m->store = c->home.store;
    json_auto_t *manifest = hf_archive_manifest(c->archive);
    bool is_note = hf_json_int(manifest, "version") == HF_ARCHIVE_IMPORT;
    return is_note && cli->opt.undo ? open_note(c, err) : hf_import_open(m, c->archive, err);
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
        status = hf_import_daemon_check(c->cli, c->place.path, &c->import, err);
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
        return hf_import_daemon(c->cli, c->place.path, &c->import, err);
    status = hf_import_objects(&c->import, true, err);
    if (status == HF_OK)
        status = hf_ha_place_look(c->cli, &c->place, &c->seen, err);
    return status == HF_OK ? hf_import_verify(&c->import, c->seen, true, err) : status;
}

static int import_run(struct command *c)
{
    struct hf_error err = {0};

    plan_show(c);
    if (import_check(c, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (c->cli->opt.dry_run)
        return print_outcome(c, "planned");
    if (!hf_cli_ask(c->cli, "Write this, for the cluster-id %.200s?", c->import.cluster_id))
        return hf_status_exit(HF_INVALID);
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
        status = hf_import_daemon_look(c->cli, c->place.path, &c->import, err);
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
                     ? hf_import_daemon_undo(c->cli, c->place.path, &c->import, err)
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
static int import_undo(struct command *c)
{
    struct hf_error err = {0};
    bool dry = c->cli->opt.dry_run;
    enum hf_status status = undo_check(c, &err);
    int code = 0;

    hf_import_files_find(&c->place.sources->orphans.store, &c->home, &c->import.files);
    if (status == HF_OK && dry) {
        status = hf_import_remove_files(&c->import, true, &err);
    } else if (status == HF_OK &&
               !hf_cli_ask(c->cli, "Remove what was imported for the cluster-id %.200s?",
                           c->import.cluster_id)) {
        code = hf_status_exit(HF_INVALID);
    } else if (status == HF_OK) {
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
        "--from and --to are the same place, %.300s: say --from zookeeper:HOSTS --to "
        "zookeeper:HOSTS, or kubernetes:CONTEXT",
        c->home.store);
}

/* The state is at the target. Without --move it is at the source as well. */
static int source_leave(struct command *c, const char *archive)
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
    if (hf_import_source_remove(c->cli, archive, c->seen, to, undo, &err) != HF_OK) {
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
                     "holdfast --cluster-id %s\n",
                     word, c->import.cluster_id);
    else
        hf_cli_print(out, "removed where it was; bring it back there with: holdfast undo %s\n",
                     word);
    return 0;
}

int hf_cmd_import(struct hf_cli *cli)
{
    struct command c = {.cli = cli};
    struct hf_error err = {0};
    bool has_source = cli->opt.from != NULL;
    bool undo = cli->opt.undo;
    char archive[HF_GC_FILES_PATH_MAX];

    /* Nothing would be removed at the source, where old settings could start the jobs again. */
    if (cli->opt.move && !has_source)
        return hf_cli_refuse(
            HF_INVALID,
            "--move removes the state at --from: say where that is, in place of an archive");
    if (has_source == (cli->arg_count > 0) || (undo && has_source))
        return hf_cli_refuse(
            HF_INVALID,
            undo ? "say what is to be undone: import ARCHIVE --undo, or `holdfast undo ID`"
                 : "say where the state is: import ARCHIVE, or import --from STORE");
    if (has_source) {
        if (hf_import_source_export(cli, archive, &err) != HF_OK)
            return hf_cli_fail(&err);
        cli->args[0] = archive;
        cli->arg_count = 1;
    }
    const struct hf_cli_options typed = cli->opt;
    bool is_open =
        command_open(&c, &err) == HF_OK && (!has_source || check_source(&c, &err) == HF_OK);
    int code = !is_open ? hf_cli_fail(&err) : undo ? import_undo(&c) : import_run(&c);
    cli->opt = typed; /* --to has added its own */
    if (has_source && code == 0 && !cli->opt.dry_run)
        code = source_leave(&c, archive);
    else if (has_source && c.note[0] == '\0')
        hf_archive_drop(archive); /* nothing was written, else it has the state as it was */
    hf_import_release(&c.import);
    hf_ha_place_close(&c.place);
    return code;
}

const struct hf_cli_command hf_command_import = {
    .name = "import",
    .args = "[ARCHIVE]",
    .summary =
        "brings the HA state of a stopped cluster into Holdfast, Kubernetes HA or ZooKeeper HA, "
        "from an archive, or with --from straight from where it is",
    .run = hf_cmd_import,
    .options = HF_CLI_DAEMON
    "namespace all-namespaces no-headers yes from move with-files flink to cluster-id kubernetes "
    "kubeconfig context zookeeper zookeeper-root config state-dir storage-dir rewrite wait skew "
    "dry-run undo",
    .outputs = "wide json name",
    .examples = {{"import orders.export --to holdfast --cluster-id orders --dry-run",
                  "what an import would write"},
                 {"import --from zookeeper:zk1:2181 --to holdfast --cluster-id orders --move",
                  "straight from ZooKeeper HA"}},
};
