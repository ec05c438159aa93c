/* `holdfast import` writes the HA state in an archive to Holdfast, ConfigMaps or znodes
 * (docs/operations/migration.md). With --from it first exports the archive, and with --move it finally deletes
 * the source.
 *
 * Order: check the target, confirm, write the note, write the files, write the HA metadata, compare
 * the target with the source. After a kill, the same command continues with the same note and the
 * same archive, provided that the source has not changed. */
#include "base/mutant.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "cli/ha/import_source.h"
#include "cli/ha/import_target.h"
#include "cli/ha/orphans_output.h"
#include "cli/ha/repair_hint.h"
#include "cli/ha/undo.h"
#include "maintenance/migrate/import_record.h"
#include "maintenance/migrate/job_fault.h"
#include "maintenance/orphans/pending_notes.h"
#include "maintenance/storage/files_folder.h"

#include <string.h>
#include <unistd.h>

struct command {
    struct hf_import_target target;
    /* Open with --from. */
    struct hf_import_source source;
    json_t *source_verdicts;
    /* The target after the import; NULL for Holdfast. */
    const struct hf_evidence *seen;
    /* The target has the HA metadata. */
    bool is_written;
    /* A note for a copy is missing, or in a dry run would be, and the user has not accepted that. */
    bool lacks_note;
};

static const struct hf_gc_store *notes_of(const struct command *c)
{
    return &c->target.place.sources->orphans.store;
}

/* ---------------------------------------------------------------------------- the plan */

/* "restore" is set if Flink's own HA is the target and the newest checkpoint has no serialized copy. */
static void show_job(FILE *out, const json_t *job)
{
    const json_t *checkpoints = json_object_get(job, "checkpoints");
    size_t count = json_array_size(checkpoints);
    const json_t *newest = json_array_get(checkpoints, count - 1);
    const char *name = hf_cli_text(job, "name", "");

    hf_cli_print(out, "  job %s%s%s: %s, %zu checkpoint(s)", hf_cli_text(job, "id", "?"),
                 name[0] != '\0' ? " " : "", name,
                 json_is_integer(json_object_get(job, "plan")) ? "job graph" : "no job graph",
                 count);
    if (newest != NULL)
        hf_cli_print(out, ", the newest %" JSON_INTEGER_FORMAT " at %s", hf_json_int(newest, "id"),
                     hf_cli_text(newest, "pointer", "(inline)"));
    hf_cli_print(out, ", next ID %" JSON_INTEGER_FORMAT "\n", hf_json_int(job, "counter"));
    const char *restore = hf_cli_text(job, "restore", "");
    if (restore[0] != '\0')
        hf_cli_print(
            out,
            "    the job restores from that checkpoint %s; %zu older checkpoint(s) are no longer "
            "referenced\n",
            json_is_true(json_object_get(job, "claims")) ? "and claims it" : "without claiming it",
            count - 1);
    if (json_object_get(job, "restore_path") != NULL)
        hf_cli_print(out, "    the job restores from %s\n", hf_cli_text(job, "restore_path", "?"));
}

/* Prints the plan. With -o json it goes to stderr, and only when a question
 * follows. */
static void plan_show(const struct hf_import_target *t)
{
    FILE *out = t->cli->out;
    const json_t *plan = t->import.plan;
    const json_t *item;
    size_t i;

    if (t->cli->output == HF_CLI_JSON) {
        if (t->cli->opt.yes || t->cli->opt.dry_run)
            return;
        out = stderr; /* the plan belongs to the question, not to the answer */
    }
    hf_cli_print(out, "from %s %s to cluster-id %s\n",
                 hf_cli_text(t->import.archive.manifest, "backend", "?"),
                 hf_cli_text(t->import.archive.manifest, "cluster_id", "?"), t->import.cluster_id);
    json_array_foreach(json_object_get(plan, "jobs"), i, item)
    {
        show_job(out, item);
    }
    if (!t->cli->opt.dry_run) /* which shows those of the target later */
        hf_cli_print_verdicts(out, t->import.verdicts);
    json_array_foreach(json_object_get(plan, "files"), i, item)
    {
        if (hf_cli_text(item, "uri", "")[0] != '\0')
            hf_cli_print(out, "  file %s, %" JSON_INTEGER_FORMAT " bytes\n",
                         hf_cli_text(item, "uri", "?"), hf_json_int(item, "size"));
    }
}

/* ----------------------------------------------------------------------------- writing */

/* Checks that no JobManager runs, and that the target has no other state or files. */
static enum hf_status import_check(struct hf_import_target *t, struct hf_error *err)
{
    const struct hf_evidence *evidence = NULL;
    enum hf_status status;

    if (t->place.kind == HF_HA_HOLDFAST) {
        status = hf_cli_daemon_import_check(t->cli, t->place.path, &t->import, err);
    } else {
        status = hf_ha_place_look(t->cli, &t->place, &evidence, err);
        if (status == HF_OK)
            status = hf_import_verify(&t->import, evidence, false, err);
        if (status == HF_OK)
            status = hf_import_objects(&t->import, false, err);
    }
    return status == HF_OK ? hf_import_check_files(&t->import, err) : status;
}

static bool has_same_plan(const char *path, const json_t *note, const void *arg)
{
    const struct command *c = arg;
    const struct hf_import *m = &c->target.import;
    const json_t *plan = json_object_get(note, "plan");

    (void)path;
    return strcmp(hf_cli_text(note, "archive", ""), m->archive.path) == 0 &&
           (c->source.cli == NULL || json_object_get(note, "source") != NULL) &&
           json_equal(json_object_get(plan, "files"), json_object_get(m->plan, "files")) &&
           json_equal(json_object_get(plan, "jobs"), json_object_get(m->plan, "jobs"));
}

/* Without a note an import can still be undone with its archive, but a move cannot. */
static enum hf_status accept_unlisted(const struct command *c, enum hf_status status,
                                      const struct hf_error *why)
{
    if (status == HF_OK || c->target.cli->opt.move)
        return status;
    hf_cli_print(stderr, "holdfast: `holdfast undo` will not list this import: %s\n", why->text);
    return HF_OK;
}

/* Continues the note of an earlier run, or writes a new one. */
static enum hf_status note_plan(struct command *c, struct hf_error *err)
{
    struct hf_import_target *t = &c->target;
    json_auto_t *earlier = hf_import_note_find(notes_of(c), &t->home, has_same_plan, c, t->note);
    json_auto_t *source = NULL;
    char id[HF_GC_ID_SIZE];

    if (earlier != NULL || (t->import.created == 0 && !t->cli->opt.move))
        return HF_OK;
    hf_gc_store_id(id);
    enum hf_status status = hf_gc_store_path(notes_of(c), "imports", id, "", t->note, err);
    if (status == HF_OK && c->source.cli != NULL)
        status = hf_import_source_describe(&c->source, &t->import, &source, err);
    if (status == HF_OK)
        status =
            hf_import_note(&t->import, t->note,
                           json_pack("{s:s, s:s, s:s, s:s*, s:O*}", "backend", t->home.backend,
                                     "store", t->home.store, "cluster", t->home.cluster, "context",
                                     t->place.sources->settings.context, "source", source),
                           err);
    if (status != HF_OK)
        t->note[0] = '\0';
    return accept_unlisted(c, status, err);
}

/* Predicts for a dry run whether the import can record the files that it writes, and write its note. */
static enum hf_status check_records(const struct command *c, struct hf_error *err)
{
    const struct hf_import *m = &c->target.import;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    if (m->created == 0 && !c->target.cli->opt.move)
        return HF_OK;
    enum hf_status status = hf_gc_store_path(notes_of(c), "imports", "note", "", path, err);
    if (status == HF_OK)
        status = hf_files_folder_check_create(path, err);
    status = accept_unlisted(c, status, err);
    if (status != HF_OK || c->source.cli != NULL || m->missing == 0 ||
        hf_import_record_path(m, path, &why) != HF_OK || access(path, W_OK) == 0 ||
        hf_files_folder_check_create(path, &why) == HF_OK)
        return status;
    return hf_error_set(err, HF_UNAVAILABLE,
                        "the import records its files in the archive, so make the archive "
                        "writable: %s",
                        why.text);
}

/* Records the progress for an undo. A read-only archive can be imported if no files are written. */
static enum hf_status record_step(const struct hf_import_target *t, enum hf_import_step step,
                                  struct hf_error *err)
{
    enum hf_status status = hf_import_step_add(&t->import, step, err);

    return t->note[0] != '\0' ? hf_import_note_step(t->note, step, err) : status;
}

static enum hf_status read_back(struct command *c, struct hf_error *err)
{
    struct hf_import_target *t = &c->target;
    struct hf_export x = {0};
    json_auto_t *head = NULL;
    enum hf_status status = hf_ha_place_look(t->cli, &t->place, &c->seen, err);

    if (status == HF_OK)
        status = hf_import_verify(&t->import, c->seen, true, err);
    if (status == HF_OK)
        status = hf_export_begin(&x, NULL, t->import.places, true, err);
    if (status == HF_OK && c->seen != NULL)
        status = hf_export_observed(&x, c->seen, &head, err);
    if (status == HF_OK)
        status = hf_import_read_back(&t->import, &x, head, err);
    hf_export_release(&x);
    return status;
}

/* Once the source is deleted, only the notes protect the jobs' files from a cleanup that names the old HA
 * service. */
static bool requires_notes(const struct hf_cli *cli)
{
    return cli->opt.move && !cli->opt.allow_missing_notes;
}

/* NULL unless the target is Holdfast. */
static json_t *daemon_status(const struct hf_import_target *t)
{
    json_t *status = NULL;

    if (t->place.kind == HF_HA_HOLDFAST)
        (void)!hf_cli_get(t->cli, "/v1/status", &status, &(struct hf_error){0});
    return status;
}

/* Returns false if a required note is missing. */
static bool note_loans(struct command *c, struct hf_error *why)
{
    const struct hf_import_target *t = &c->target;
    json_auto_t *pending = NULL;
    json_auto_t *daemon = daemon_status(t);
    struct hf_error unrecorded = {0};
    const bool has_failed =
        hf_import_note_loans(&t->import, hf_json_text(daemon, "store_id"), &pending, why) != HF_OK;
    if (has_failed && requires_notes(t->cli))
        return false;
    c->lacks_note = has_failed && !t->cli->opt.allow_missing_notes;
    if (has_failed)
        hf_cli_warn(
            "no note was left in a directory that the jobs reference: %s. Name the new HA "
            "service in each cleanup there%s",
            why->text, t->cli->opt.move ? "" : " before you delete the source");
    if (has_failed && t->cli->output == HF_CLI_JSON)
        hf_import_warn(&c->target.import, "a note that protects the jobs' files is missing: %s",
                       why->text);
    if (t->note[0] != '\0' &&
        hf_pending_notes_record(notes_of(c), t->import.archive.manifest, strrchr(t->note, '/') + 1,
                                pending, c->lacks_note ? why->text : NULL, &unrecorded) != HF_OK)
        hf_cli_warn("the record of missing notes was not updated: %s", unrecorded.text);
    /* The source may have been copied to another target too. */
    return !t->cli->opt.move ||
           hf_pending_notes_settle(notes_of(c), t->import.places, c->source.home.backend,
                                   c->source.home.cluster, why) == HF_OK ||
           !requires_notes(t->cli);
}

static void print_unfinished_move(const struct command *c)
{
    if (c->is_written)
        hf_cli_print(stderr,
                     "The jobs are at the target, but the deletion of the source is unfinished.\n");
    else
        hf_cli_print(
            stderr, "No job was moved.%s\n",
            c->target.note[0] != '\0'
                ? " Files that the import has written or replaced remain until you undo it."
                : "");
    hf_import_target_print_undo(&c->target, stderr);
}

static int refuse_without_notes(struct command *c, struct hf_error *why)
{
    hf_error_wrap(why, HF_UNAVAILABLE, "cannot leave the note that protects the jobs' files");
    const int code = hf_cli_fail_with_verdicts(c->target.cli, c->target.import.verdicts, why);

    hf_cli_print(stderr,
                 "Correct the cause, and repeat the import. "
                 "Or name the new HA service in each context, cron job, mirror and daemon that "
                 "cleans up that directory, and add --allow-missing-notes.\n");
    print_unfinished_move(c);
    return code;
}

static enum hf_status write_metadata(struct command *c, struct hf_error *err)
{
    struct hf_import_target *t = &c->target;

    if (t->place.kind == HF_HA_HOLDFAST)
        return hf_cli_daemon_import(t->cli, t->place.path, &t->import, err);
    enum hf_status status = hf_import_objects(&t->import, true, err);
    return status == HF_OK ? read_back(c, err) : status;
}

/* With --from, the verdicts of the source stand in for the files that the import has yet to write.
 * HF_CONFLICT: a checkpoint would stop the import. */
static enum hf_status verify_dry_run(struct command *c, struct hf_error *err)
{
    struct hf_import *m = &c->target.import;

    hf_import_verify_plan(m);
    if (c->source.cli != NULL) {
        json_decref(m->verdicts);
        m->verdicts = json_deep_copy(c->source_verdicts);
    }
    const enum hf_status status = hf_import_predict_target(m, err);
    /* Without a rule, the fault is the source's, and has the exit code that an export gives it. */
    return m->moves.count == 0 && m->fault.status == HF_CORRUPT ? HF_OK : status;
}

/* The target shows no fault of a job whose quarantined job graph the export has left out. A dry run
 * may have no verdicts of the target at all. */
static void add_source_faults(struct command *c)
{
    struct hf_import *m = &c->target.import;
    const struct hf_export *x = &c->source.export;
    const struct hf_error *exported = c->target.cli->opt.dry_run ? &x->fault : &x->omitted;
    const json_t *entry;
    size_t i;

    if (exported->status == HF_CORRUPT && m->fault.status != HF_CORRUPT)
        m->fault = *exported;
    json_array_foreach(c->source_verdicts, i, entry)
    {
        const json_t *job = hf_json_find_id(json_object_get(m->plan, "jobs"), entry);
        if (!hf_export_has_ended(m->plan, entry, false) &&
            (c->target.cli->opt.dry_run || !json_is_integer(json_object_get(job, "plan"))))
            hf_job_fault_add_unrestorable(&m->fault, entry);
    }
}

static void print_remedy(const struct hf_error *fault)
{
    hf_cli_print(stderr, "%s, and repeat the import.\n",
                 fault->status == HF_CORRUPT
                     ? "The job would not start at the target. Put the file in place"
                     : "The job may not start at the target. Mount its storage, or use "
                       "--flink-conf or --storage-dir");
}

/* HA metadata at the target would be other state for the move that follows a repair of the source. */
static int refuse_move(struct command *c)
{
    const struct hf_import *m = &c->target.import;
    const int code = hf_cli_fail_with_verdicts(c->target.cli, m->verdicts, &m->fault);

    print_remedy(&m->fault);
    print_unfinished_move(c);
    return code;
}

/* Without --move, a job that cannot start does not hold back the other jobs, but fails the command. */
static int report(struct command *c, const char *result)
{
    struct hf_cli *cli = c->target.cli;
    const struct hf_error *fault = &c->target.import.fault;
    int code = hf_import_target_report(&c->target, result);

    add_source_faults(c);
    if (code != 0 || fault->status == HF_OK)
        return code;
    fflush(cli->out);
    code = hf_cli_fail(fault);
    print_remedy(fault);
    if (!cli->opt.dry_run)
        hf_repair_hint_repair(cli, &c->target.place, c->target.import.verdicts);
    if (c->source.cli != NULL && !cli->opt.dry_run)
        hf_cli_print(stderr,
                     "The source still has the HA metadata. Do not start the cluster on both.\n");
    return code;
}

/* Returns false if a required note is certain to fail, and warns of any other that may be missing. */
static bool check_notes(struct command *c, struct hf_error *why)
{
    struct hf_import_target *t = &c->target;
    const struct hf_cli_options *opt = &t->cli->opt;
    json_auto_t *daemon = daemon_status(t);
    const enum hf_status status =
        hf_import_check_lenders(&t->import, hf_json_text(daemon, "store_id"), why);

    if (status == HF_CONFLICT && requires_notes(t->cli))
        return false;
    c->lacks_note = status == HF_CONFLICT && !opt->allow_missing_notes;
    if (status != HF_OK && status != HF_UNKNOWN)
        hf_cli_warn(
            "%s. Without a note there, a cleanup that does not name the new HA service can delete "
            "the jobs' files%s",
            why->text,
            !opt->allow_missing_notes
                ? ". If the note cannot be written, the import requires --allow-missing-notes"
                : "");
    if (status == HF_CONFLICT && opt->dry_run && t->cli->output == HF_CLI_JSON)
        hf_import_warn(&t->import, "a note that protects the jobs' files would be missing: %s",
                       why->text);
    if (status != HF_OK && status != HF_CONFLICT && opt->dry_run && !opt->allow_missing_notes)
        hf_import_warn(&t->import,
                       "not checked: %s%s. Without the note, the import %s with exit code 8",
                       status == HF_UNKNOWN ? "" : "whether a note can be written: ", why->text,
                       opt->move ? "stops" : "ends");
    return !requires_notes(t->cli) ||
           hf_pending_notes_check_recorded(notes_of(c), t->import.places, c->source.home.backend,
                                           c->source.home.cluster, why) == HF_OK;
}

/* A missing note fails a copy last, because the source still protects the jobs' files. */
static int report_copy(struct command *c, const char *result)
{
    const struct hf_cli *cli = c->target.cli;
    const int code = report(c, result);

    if (code != 0 || !c->lacks_note)
        return code;
    fflush(cli->out);
    if (cli->opt.dry_run)
        return hf_cli_refuse(HF_UNAVAILABLE,
                             "the import would complete, but cannot leave a note that protects the "
                             "jobs' files. Correct the cause, or name the new HA service in each "
                             "cleanup and add --allow-missing-notes");
    return hf_cli_refuse(
        HF_UNAVAILABLE,
        "the import is complete, but a note that protects the jobs' files is missing. "
        "Before you start the cluster or delete the source, correct the cause and repeat the "
        "import, or name the new HA service in each cleanup and add --allow-missing-notes");
}

/* For a failure after the first file may have been written. */
static int fail_unfinished(const struct command *c, const struct hf_error *err)
{
    const int code = hf_cli_fail(err);

    if (c->target.import.source_metadata > 0)
        hf_cli_print(stderr,
                     "The source's _metadata may already have the new paths. Repeat the "
                     "import, or undo it.\n");
    else if (c->target.import.created > 0)
        hf_cli_print(stderr, "The import has written files. Repeat it, or undo it.\n");
    if (c->target.import.source_metadata > 0 || c->target.import.created > 0)
        hf_import_target_print_undo(&c->target, stderr);
    return code;
}

/* warning: about --move, or NULL. */
static int import_write(struct command *c, const char *warning)
{
    struct hf_import_target *t = &c->target;
    struct hf_error err = {0};
    struct hf_error faulty = {0};
    int code;

    if (hf_import_check_moves(&t->import, &err) != HF_OK)
        return hf_cli_fail(&err);
    plan_show(t);
    if (import_check(t, &err) != HF_OK)
        return hf_cli_fail(&err);
    const bool would_stop = t->cli->opt.dry_run && verify_dry_run(c, &faulty) != HF_OK;
    if (!check_notes(c, &err))
        return refuse_without_notes(c, &err);
    if (t->cli->opt.dry_run &&
        (check_records(c, &err) != HF_OK || hf_import_predict_writes(&t->import, &err) != HF_OK))
        return hf_cli_fail(&err);
    if (would_stop)
        return hf_cli_fail_with_verdicts(t->cli, t->import.verdicts, &faulty);
    if (t->cli->opt.dry_run && t->cli->output != HF_CLI_JSON)
        hf_cli_print_verdicts(t->cli->out, t->import.verdicts);
    if (!hf_import_target_confirm(t, "Import", warning, &code))
        return code != 0 ? code : report_copy(c, "planned");
    if (note_plan(c, &err) != HF_OK)
        return hf_cli_fail(&err);
    bool is_recorded = t->import.created > 0 && record_step(t, HF_IMPORT_BEGUN, &err) == HF_OK;
    t->import.created = 0; /* so far, what would be written */
    t->import.there = 0;
    if (hf_import_write_files(&t->import, &err) != HF_OK)
        return fail_unfinished(c, &err);
    add_source_faults(c);
    if (t->cli->opt.move && t->import.fault.status != HF_OK)
        return refuse_move(c);
    if (!note_loans(c, &err))
        return refuse_without_notes(c, &err);
    if (write_metadata(c, &err) != HF_OK)
        return fail_unfinished(c, &err);
    c->is_written = true;
    if (record_step(t, HF_IMPORT_WHOLE, &err) != HF_OK && is_recorded)
        return hf_cli_fail(&err);
    return report_copy(c, "imported");
}

/* ------------------------------------------------------------------------- with --from */

/* Both --from and --to may have been told by the same options: then the cluster would be imported
 * to where it is. */
static enum hf_status check_source(const struct hf_import_target *t, struct hf_error *err)
{
    const json_t *from = t->import.archive.manifest;

    if (strcmp(hf_cli_text(from, "backend", ""), t->home.backend) != 0 ||
        (t->place.kind != HF_HA_HOLDFAST &&
         strcmp(hf_cli_text(from, "store", ""), t->home.store) != 0) ||
        strcmp(hf_cli_text(from, "cluster_id", ""), t->import.cluster_id) != 0 ||
        (t->place.kind != HF_HA_ZOOKEEPER &&
         strcmp(hf_cli_text(from, "namespace", ""), t->import.namespace_) != 0))
        return HF_OK;
    return hf_error_set(err, HF_INVALID,
                        "--from and --to are the same location, %.300s; use --from zookeeper:HOSTS "
                        "--to zookeeper:HOSTS, or kubernetes:CONTEXT",
                        t->home.store);
}

static int report_source(const struct command *c, enum hf_status status, struct hf_error *err)
{
    const struct hf_cli *cli = c->target.cli;

    if (status != HF_OK) {
        hf_error_wrap(
            err, status,
            "the import is complete, but the state at --from was not removed: do not start "
            "the cluster there");
        return hf_cli_fail(err);
    }
    hf_cli_print(
        cli->output == HF_CLI_JSON ? stderr : cli->out, "%s\n",
        cli->opt.move
            ? "The HA metadata at the source was deleted. The undo of the import restores it."
            : "The source still has the HA metadata. Do not start the cluster there; --move "
              "deletes it.");
    return 0;
}

static int leave_source(struct command *c)
{
    const struct hf_import_target *t = &c->target;
    char to[sizeof t->home.cluster + sizeof t->home.store + 8];
    struct hf_error err = {0};
    enum hf_status status = HF_OK;

    snprintf(to, sizeof to, "%s in %s", t->home.cluster, t->home.store);
    if (t->cli->opt.move)
        status =
            hf_import_source_remove(&c->source, t->note, t->import.archive.path, c->seen, to, &err);
    return report_source(c, status, &err);
}

static bool is_moving(const char *path, const json_t *note, const void *arg)
{
    const struct command *c = arg;

    return hf_import_note_has(path, "moving") &&
           hf_import_note_is_of(json_object_get(note, "source"), &c->source.home);
}

/* Finishes a move that was killed while it deleted the source. Its import is complete, and the
 * cluster may already run at the target. */
static int finish_move(struct command *c, const char *note, const char *scope)
{
    struct hf_import_target *t = &c->target;
    const struct hf_cli_change change = {.action = "Finish the move and delete the source",
                                         .count = 1,
                                         .unit = "cluster",
                                         .scope = scope};
    struct hf_error err = {0};
    int code;

    if (hf_import_open_note(&t->import, note, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (!hf_cli_confirm(t->cli, &change, &code))
        return code != 0 ? code : hf_import_target_report(t, "planned");
    snprintf(t->note, sizeof t->note, "%s", note);
    c->is_written = true;
    if (!note_loans(c, &err))
        return refuse_without_notes(c, &err);
    code = hf_import_target_report(t, "imported");
    return code != 0 ? code
                     : report_source(c, hf_import_source_finish(&c->source, note, &err), &err);
}

static bool has_same_export(const char *path, const json_t *note, const void *arg)
{
    json_auto_t *earlier = hf_archive_manifest(hf_cli_text(note, "archive", ""));

    (void)path;
    return json_object_get(note, "source") != NULL && earlier != NULL &&
           hf_export_is_same(earlier, arg);
}

/* Prefers the export of an earlier run, which has each _metadata as it was before that run replaced
 * it, and the record of the files that the run has written. */
static enum hf_status open_export(struct command *c, struct hf_error *err)
{
    struct hf_import *m = &c->target.import;
    char note[HF_GC_FILES_PATH_MAX];

    if (c->target.cli->opt.dry_run)
        return hf_import_open_dry(m, &c->source.export.archive, err);
    json_auto_t *fresh = hf_archive_manifest(c->source.archive);
    json_auto_t *earlier =
        hf_import_note_find(notes_of(c), &c->target.home, has_same_export, fresh, note);
    if (earlier == NULL || HF_MUTANT(migrate_no_resume))
        return hf_import_open(m, c->source.archive, err);
    hf_archive_drop(c->source.archive);
    c->source.archive[0] = '\0';
    return hf_import_open(m, hf_cli_text(earlier, "archive", ""), err);
}

static int refuse_unverified(struct command *c, const struct hf_error *err)
{
    if (!c->target.cli->opt.dry_run)
        hf_archive_drop(c->source.archive);
    return hf_cli_fail(err);
}

static int import_from(struct command *c)
{
    const struct hf_cli *cli = c->target.cli;
    struct hf_error err = {0};
    char note[HF_GC_FILES_PATH_MAX];
    char scope[HF_HA_SCOPE_SIZE];
    char warning[HF_HA_SCOPE_SIZE + 128];
    json_auto_t *moving =
        cli->opt.move && !HF_MUTANT(migrate_no_resume)
            ? hf_import_note_find(notes_of(c), &c->target.home, is_moving, c, note)
            : NULL;

    hf_ha_place_scope(cli, &c->source.place, scope);
    if (moving != NULL && hf_import_source_is_partial(&c->source, note))
        return finish_move(c, note, scope);
    enum hf_status status = hf_import_source_export(&c->source, &err);
    if (moving != NULL && status == HF_NOT_FOUND)
        return finish_move(c, note, scope);
    struct hf_error unread = {0};
    if (hf_ha_place_verify(c->target.cli, &c->source.place, &c->source_verdicts, &unread) !=
            HF_OK &&
        status == HF_OK)
        return refuse_unverified(c, &unread);
    c->target.import.verdicts = json_incref(c->source_verdicts);
    if (status != HF_OK)
        return hf_cli_fail_with_verdicts(c->target.cli, c->target.import.verdicts, &err);
    status = open_export(c, &err);
    if (status == HF_OK)
        status = check_source(&c->target, &err);
    snprintf(warning, sizeof warning, "after the import, --move deletes the HA metadata of %s",
             scope);
    int code = status == HF_OK
                   ? import_write(c, cli->opt.move ? warning : NULL)
                   : hf_cli_fail_with_verdicts(c->target.cli, c->target.import.verdicts, &err);
    if (cli->opt.dry_run)
        return code;
    if (code != 0 && !c->is_written && c->target.note[0] == '\0' && c->source.archive[0] != '\0')
        hf_archive_drop(c->source.archive); /* the target is unchanged */
    return code == 0 ? leave_source(c) : code;
}

/* --flink-conf cannot add results to an archive, so the export's advice needs another wording. */
static enum hf_status open_archive(struct hf_import *m, const char *path, struct hf_error *err)
{
    enum hf_status status = hf_import_open(m, path, err);
    json_t *warnings = json_object_get(m->plan, "warnings");

    for (size_t i = 0; status == HF_OK && i < json_array_size(warnings); i++) {
        const char *text = json_string_value(json_array_get(warnings, i));
        const char *at = text != NULL ? strstr(text, HF_RESULTS_REMEDY) : NULL;
        if (at != NULL && json_array_set_new(warnings, i,
                                             json_sprintf("%.*srepeat the export and %s",
                                                          (int)(at - text), text, at)) != 0)
            status = hf_error_set(err, HF_NO_MEMORY, "out of memory during the import");
    }
    return status;
}

/* One of `archive` and `from` is NULL. */
static int import_to(struct hf_cli *cli, const struct hf_ha_address *to, const char *archive,
                     const struct hf_ha_address *from)
{
    struct command c = {0};
    struct hf_error err = {0};
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = from != NULL ? hf_import_source_open(cli, from, &c.source, &err)
                                         : hf_ha_archive_path(archive, path, &err);

    if (status == HF_OK)
        status = hf_import_target_open(cli, to, &c.target, &err);
    if (status == HF_OK && from == NULL)
        status = open_archive(&c.target.import, path, &err);
    int code = status != HF_OK ? hf_cli_fail(&err)
               : from != NULL  ? import_from(&c)
                               : import_write(&c, NULL);
    if (code != 0 && !c.is_written)
        hf_repair_hint_repair(cli, &c.source.place, c.source_verdicts);
    hf_import_target_close(&c.target);
    hf_import_source_close(&c.source);
    json_decref(c.source_verdicts);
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
                             : import_to(cli, &addresses[TO], archive, NULL);
    addresses[FROM].storage = NULL; /* --storage-dir is the target's */
    return import_to(cli, &addresses[TO], NULL, &addresses[FROM]);
}

const struct hf_cli_command hf_command_import = {
    .name = "import",
    .args = "[ARCHIVE]",
    .summary = "Copy or move the HA state of a stopped cluster to another HA service",
    .description =
        "Reads the HA state from an ARCHIVE of `holdfast export`, or directly from --from, and "
        "writes "
        "it to Holdfast, Kubernetes HA or ZooKeeper HA. If an import is interrupted, run it again. "
        "`holdfast undo ID` undoes an import, and restores the source of a --move.",
    .run = import_run,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE
    "holdfast namespace move with-files flink to cluster-id config state-dir storage-dir rewrite "
    "wait skew undo allow-missing-notes",
    .outputs = "json",
    .changes = true,
    .needs_named_access = true,
    .confirms = true,
    .rules = {{"from", .excludes = "ARCHIVE"},
              {"in", .excludes = "ARCHIVE from"},
              {"move", .excludes = "ARCHIVE"},
              {"allow-missing-notes", .excludes = "undo"},
              {"with-files", .excludes = "ARCHIVE"},
              {"undo", .needs = "ARCHIVE"},
              {"storage-dir",
               .help = "high-availability.storageDir at the target (default: that of the source)"}},
    .examples = {{"import orders.export --to holdfast --cluster-id flink/orders --dry-run",
                  "Show what the import would write"},
                 {"import --from zookeeper:zk1:2181 --to holdfast --cluster-id orders --move",
                  "Move a cluster from ZooKeeper HA to Holdfast"}},
    .exits = {{4, "the archive or the source cluster does not exist"},
              {5, "the cluster may be running, or the target has other HA state"},
              {8,
               "a result store, a job's JARs or rewritten paths were not checked; with --undo, a "
               "job at the import's source. Also if the note that protects the checkpoints cannot "
               "be written"},
              {10, "the archive is corrupt, or an imported job is not restorable"}},
};
