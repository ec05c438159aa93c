/* The undo of an import, by its note or by the imported archive (docs/operations/migration.md).
 *
 * After all checks it restores the source of a move, deletes the imported HA metadata, and reverts
 * the files. In that order the jobs are always in at least one HA store, and no JobManager starts
 * from files that are about to be deleted. */
#include "base/mutant.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/contexts.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/ha/import_recovery.h"
#include "cli/ha/import_source.h"
#include "cli/ha/import_target.h"
#include "cli/ha/undo.h"
#include "cli/service/trash_check.h"
#include "maintenance/migrate/import_listing.h"
#include "maintenance/migrate/import_submissions.h"
#include "maintenance/migrate/import_record.h"

#include <inttypes.h>
#include <string.h>

struct undo {
    struct hf_import_target target;
    /* Open if the import was a move, or if the source of a copy can be read. */
    struct hf_import_source source;
    bool restores_source;
    bool is_source_unchecked;
    bool is_note;
    struct hf_error unnoted;             /* why the restored source has no borrower note */
    char not_checked[HF_ERROR_TEXT_MAX]; /* of the last load of the roots */
    enum hf_import_step step;
    char path[HF_GC_FILES_PATH_MAX];
};

/* At another cluster the undo would miss the HA metadata, and delete the files that it needs. */
static enum hf_status open_note(struct undo *u, struct hf_error *err)
{
    struct hf_import_target *t = &u->target;
    enum hf_status status = hf_import_open_note(&t->import, u->path, err);
    const json_t *note = t->import.archive.manifest;

    if (status != HF_OK)
        return status;
    /* The import has reported its own warnings. */
    json_array_clear(json_object_get(t->import.plan, "warnings"));
    if (hf_import_note_is_of(note, &t->home))
        return HF_OK;
    return hf_error_set(err, HF_CONFLICT,
                        "the import's target was %s in %s, but the options select %s in %s",
                        hf_cli_text(note, "cluster", "?"), hf_cli_text(note, "store", "?"),
                        t->home.cluster, t->home.store);
}

/* The source's archives are in the --state-dir of the note. Only such a note is trusted to name a
 * server that receives credentials. */
static enum hf_status open_source(struct undo *u, struct hf_error *err)
{
    struct hf_cli *cli = u->target.cli;
    const json_t *source = json_object_get(u->target.import.archive.manifest, "source");
    char own[HF_GC_FILES_PATH_MAX];
    struct hf_ha_address address;

    enum hf_status status = hf_gc_store_path(&u->target.place.sources->orphans.store, "imports",
                                             strrchr(u->path, '/') + 1, "", own, err);
    if (status == HF_OK && strcmp(own, u->path) != 0)
        return hf_error_set(
            err, HF_INVALID,
            "the source is known only in the import's state directory; use the same "
            "--state-dir as for the import");
    if (status == HF_OK)
        status = hf_ha_address_of_import_source(cli, source, &address, err);
    if (status != HF_OK)
        return status;
    if (address.service.kind == HF_HA_HOLDFAST && !cli->endpoints_are_given)
        (void)!hf_cli_endpoints_take(cli, hf_cli_text(source, "store", ""));
    return hf_import_source_open(cli, &address, &u->source, err);
}

/* The user has not named the source of a copy, and it may have been shut down since. So the undo
 * continues with a warning if the source cannot be read. */
static void open_source_of_copy(struct undo *u)
{
    struct hf_import *m = &u->target.import;
    const json_t *source = u->is_note ? json_object_get(m->archive.manifest, "source") : NULL;
    struct hf_error why = {0};
    json_auto_t *clusters = NULL;
    enum hf_status status = source != NULL ? open_source(u, &why)
                                           : hf_error_set(&why, HF_NOT_FOUND, "it is not recorded");

    if (status == HF_OK && !hf_import_note_is_of(source, &u->source.home))
        status = hf_error_set(&why, HF_CONFLICT, "the options select %.300s instead",
                              u->source.home.store);
    if (status == HF_OK)
        status = u->source.place.kind == HF_HA_HOLDFAST
                     ? hf_cli_get(u->target.cli, "/v1/clusters", &clusters, &why)
                     : hf_orphans_observe(&u->source.place.sources->orphans, &why);
    if (status == HF_OK)
        return;
    hf_ha_place_close(&u->source.place);
    hf_cli_warn(
        "not checked: whether the import's source still has the jobs, or needs the imported files: "
        "%s",
        why.text);
}

static bool has_files(const struct hf_import *m)
{
    const json_t *file;
    size_t i;

    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (hf_import_is_file(file))
            return true;
    }
    return false;
}

static bool has_source(const struct undo *u)
{
    return u->is_note && json_object_get(u->target.import.archive.manifest, "source") != NULL;
}

static enum hf_status take_source(struct undo *u, struct hf_error *err)
{
    if (HF_MUTANT(migrate_undo_forgets_source))
        return HF_OK;
    if (u->is_note && hf_import_note_has(u->path, "moving")) {
        u->restores_source = !hf_import_note_has(u->path, "returned");
        return open_source(u, err);
    }
    if (has_files(&u->target.import) || has_source(u))
        open_source_of_copy(u);
    return HF_OK;
}

/* If the source remains as it is and the target has no HA metadata, the undo deletes no job. */
static enum hf_status check_source(struct undo *u, struct hf_error *err)
{
    bool is_present = !u->restores_source && u->source.place.sources != NULL;

    if (!has_source(u) || (!u->restores_source && u->target.import.created == 0) ||
        HF_MUTANT(migrate_undo_trusts_source))
        return HF_OK;
    const enum hf_status status = hf_import_check_source(&u->target, is_present ? &u->source : NULL,
                                                         &u->is_source_unchecked, err);
    u->is_source_unchecked = u->is_source_unchecked || (!u->restores_source && !is_present);
    return status;
}

/* The named sources, and the HA stores that the note names. */
static enum hf_status load_roots(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct undo *u = arg;
    const struct hf_roots_loader named = hf_cli_roots_loader(u->target.cli);
    struct hf_ha_place *const places[] = {&u->target.place, &u->source.place};

    for (size_t i = 0; i < HF_COUNT_OF(places); i++) {
        if (places[i]->sources != NULL && places[i]->kind != HF_HA_HOLDFAST)
            hf_orphans_add_roots(&places[i]->sources->orphans, HF_ORPHANS_ALL_ROOTS, out);
    }
    enum hf_status status = named.load(named.arg, out, err);
    memcpy(u->not_checked, out->not_checked, sizeof u->not_checked);
    return status;
}

static enum hf_status remove_objects(struct undo *u, bool look_only, struct hf_error *err)
{
    struct hf_import_target *t = &u->target;
    const struct hf_evidence *evidence = NULL;
    bool is_complete = u->step == HF_IMPORT_WHOLE;

    if (t->place.kind == HF_HA_HOLDFAST)
        return hf_cli_daemon_remove(
            t->cli, t->place.path, &t->import,
            is_complete ? HF_REMOVE_COMPLETE_IMPORT : HF_REMOVE_PARTIAL_IMPORT, look_only, err);
    enum hf_status status = hf_ha_place_look(t->cli, &t->place, &evidence, err);
    if (status == HF_OK && is_complete && evidence != NULL && evidence->count_pointer > 0 &&
        hf_import_lacks_pointer(&t->import, evidence))
        return hf_error_set(
            err, HF_CONFLICT,
            "the cluster has run since, and a job has ended or a checkpoint was subsumed");
    return status == HF_OK ? hf_import_remove_objects(&t->import, look_only, err) : status;
}

/* After an interrupted import or undo, the target may have no HA metadata. Otherwise its absence
 * means that it is on another server or that the jobs have ended, and the files may be needed. */
static enum hf_status check_objects(struct undo *u, struct hf_error *err)
{
    const struct hf_import_target *t = &u->target;
    enum hf_status status = remove_objects(u, true, err);
    /* An import of ended jobs alone writes no znode. */
    bool is_empty = t->place.kind == HF_HA_ZOOKEEPER &&
                    json_array_size(json_object_get(t->import.plan, "jobs")) == 0 &&
                    json_array_size(json_object_get(t->import.plan, "applications")) == 0;

    if (status != HF_OK || t->import.created > 0 || is_empty || u->step == HF_IMPORT_BEGUN ||
        u->step == HF_IMPORT_UNDOING || HF_MUTANT(undo_of_nothing_removes))
        return status;
    return hf_error_set(
        err, HF_NOT_FOUND,
        "this import was not found: %.300s has no HA metadata in %.300s. No file was deleted, "
        "because the files may be needed elsewhere. If the import had another target, name it "
        "(--to, --cluster-id, %s); `holdfast undo` lists the imports. If the HA metadata was "
        "deleted by other means, repeat the import and undo that",
        t->home.cluster, t->home.store,
        t->place.kind == HF_HA_HOLDFAST     ? "-n, --endpoint"
        : t->place.kind == HF_HA_KUBERNETES ? "-n, --kubeconfig, --context"
                                            : "--zookeeper, --zookeeper-root");
}

static enum hf_status mark_undone(struct undo *u, struct hf_error *err)
{
    struct hf_import *m = &u->target.import;
    bool is_reverted = m->left == 0;
    enum hf_status status = hf_import_notes_undone(
        &u->target.place.sources->orphans.store, &u->target.home,
        hf_cli_text(m->archive.manifest, "archive", u->path), is_reverted, err);

    if (status == HF_OK && is_reverted)
        hf_import_record_reset(m);
    if (status == HF_OK && u->is_note)
        status = hf_import_note_mark(u->path, "undone", err);
    return status == HF_OK ? hf_import_step_add(m, HF_IMPORT_UNDONE, err) : status;
}

/* An undo has yet to restore the paths that the source's notes follow. */
static bool has_rewritten_source(const struct undo *u)
{
    const json_t *file;
    size_t i;

    json_array_foreach(json_object_get(u->target.import.plan, "files"), i, file)
    {
        if (hf_import_record_get(file) == HF_IMPORT_REPLACED_SHARED)
            return !hf_import_note_has(u->path, "undone");
    }
    return false;
}

static void predict_source_note(struct undo *u, const char *store_id)
{
    struct hf_import *m = &u->target.import;
    struct hf_error why = {0};
    const enum hf_status status =
        has_rewritten_source(u)
            ? hf_error_set(&why, HF_UNKNOWN, "the permission to write the notes for the source")
            : hf_import_note_source(m, store_id, true, &why);

    if (status == HF_CONFLICT)
        hf_error_set(&u->unnoted, HF_UNAVAILABLE,
                     "the undo could not leave a note that leads from the checkpoints to the "
                     "restored source. Correct the cause: %s",
                     why.text);
    else if (status != HF_OK)
        hf_import_warn(m, "not checked: %s%s",
                       status == HF_UNKNOWN ? "" : "whether a note can be written: ", why.text);
}

/* Fails only if it cannot record whether the undo must be repeated. */
static enum hf_status note_source(struct undo *u, struct hf_error *err)
{
    struct hf_error why = {0};
    json_auto_t *daemon = NULL;

    if (!u->is_note || !(u->restores_source || hf_import_note_has(u->path, "returned")))
        return HF_OK;
    if (u->source.place.sources != NULL && u->source.place.kind == HF_HA_HOLDFAST)
        (void)!hf_cli_get(u->target.cli, "/v1/status", &daemon, &why);
    const char *store_id = hf_json_text(daemon, "store_id");
    if (u->target.cli->opt.dry_run) {
        predict_source_note(u, store_id);
        return HF_OK;
    }
    if (hf_import_note_source(&u->target.import, store_id, false, &why) == HF_OK)
        return hf_import_note_unmark(u->path, "unnoted", err);
    hf_error_set(&u->unnoted, HF_UNAVAILABLE,
                 "the import is undone, but no note leads from the checkpoints to the restored "
                 "source. Correct the cause and "
                 "repeat the undo, or name the source's HA service in each cleanup. Cause: %s",
                 why.text);
    return hf_import_note_mark(u->path, "unnoted", err);
}

static int report(struct undo *u, const char *result)
{
    if (u->unnoted.status != HF_OK && u->target.cli->output == HF_CLI_JSON)
        hf_import_warn(&u->target.import, "%s", u->unnoted.text);
    const int code = hf_import_target_report(&u->target, result);

    fflush(u->target.cli->out);
    return code == 0 && u->unnoted.status != HF_OK ? hf_cli_fail(&u->unnoted) : code;
}

static enum hf_status undo_all(struct undo *u, struct hf_error *err)
{
    struct hf_import *m = &u->target.import;
    const struct hf_roots_loader roots = {load_roots, u};
    enum hf_status status = hf_import_step_add(m, HF_IMPORT_UNDOING, err);

    if (status == HF_OK && u->restores_source)
        status = hf_import_source_restore(&u->source, &m->archive, false, err);
    if (status == HF_OK)
        status = remove_objects(u, false, err);
    if (status == HF_CONFLICT && u->step == HF_IMPORT_WHOLE)
        (void)!hf_import_step_add(m, HF_IMPORT_WHOLE, NULL); /* the target is unchanged */
    if (status != HF_OK)
        return hf_import_note_has(u->path, "returned")
                   ? hf_error_wrap(err, status,
                                   "the source was restored, but the target was not deleted; start "
                                   "the cluster in only one of them")
                   : status;
    hf_import_listing_remove(m);
    json_auto_t *daemon = NULL;
    if (m->target == HF_HA_HOLDFAST)
        (void)!hf_cli_get(u->target.cli, "/v1/status", &daemon, &(struct hf_error){0});
    status = hf_import_submissions_remove(m, hf_json_text(daemon, "store_id"), err);
    if (status == HF_OK)
        status = hf_import_undo_files(m, &roots, err);
    if (status != HF_OK)
        return hf_error_wrap(
            err, status,
            "the imported HA metadata was deleted, but the undo is incomplete; repeat it later");
    status = note_source(u, err);
    return status == HF_OK ? mark_undone(u, err) : status;
}

static void add_warnings(struct undo *u)
{
    struct hf_import *m = &u->target.import;
    const json_t *file;
    size_t unknown = 0;
    size_t i;

    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        unknown += strcmp(hf_cli_text(file, "how", ""), "metadata") == 0 &&
                   hf_import_record_get(file) == HF_IMPORT_FOUND;
    }
    if (unknown > 0 && u->is_note && hf_json_int(m->archive.manifest, "format") == 0)
        hf_import_warn(
            m,
            "not checked: whether the import replaced %zu _metadata file(s), because an earlier "
            "Holdfast version did not record that. The originals are in the imported archive",
            unknown);
    if (u->not_checked[0] != '\0')
        hf_cli_warn("not checked: %s", u->not_checked);
    if (m->changed > 0)
        hf_import_warn(m, "%" PRIu64 " file(s) are kept because they have changed since the import",
                       m->changed);
    if (m->left_unchecked > 0)
        hf_import_warn(m, "%" PRIu64 " file(s) are kept; not checked: whether a job needs them: %s",
                       m->left_unchecked, m->left_unchecked_why);
    if (m->left > m->left_unchecked)
        hf_import_warn(m, "%" PRIu64 " file(s) are kept because another import needs them: %s",
                       m->left - m->left_unchecked, m->left_to);
}

static int undo_run(struct undo *u)
{
    struct hf_import_target *t = &u->target;
    struct hf_import *m = &t->import;
    const char *result = t->cli->opt.dry_run ? "would remove" : "removed";
    char warning[HF_HA_SCOPE_SIZE + 64];
    char scope[HF_HA_SCOPE_SIZE];
    struct hf_error err = {0};
    bool lacks_source = false;
    int code = 0;
    enum hf_status status = hf_import_step_last(m, &u->step, &err);

    if (status == HF_OK && !HF_MUTANT(migrate_undo_twice) &&
        (u->is_note ? hf_import_note_has(u->path, "undone") : u->step == HF_IMPORT_UNDONE)) {
        hf_import_warn(m, "the import has already been undone");
        return note_source(u, &err) == HF_OK ? report(u, result) : hf_cli_fail(&err);
    }
    if (status == HF_OK)
        status = hf_import_files_find(&t->place.sources->orphans.store, &t->home, &m->files, &err);
    if (status == HF_OK)
        status = check_objects(u, &err);
    if (status == HF_OK)
        status = take_source(u, &err);
    if (status == HF_OK) {
        status = check_source(u, &err);
        lacks_source = status == HF_CONFLICT;
    }
    if (status == HF_OK && u->restores_source) {
        status = hf_import_source_restore(&u->source, &m->archive, true, &err);
        snprintf(warning, sizeof warning, "the undo first restores the HA metadata of %s",
                 hf_ha_place_scope(t->cli, &u->source.place, scope));
    }
    if (status == HF_OK)
        status = hf_import_undo_files(m, NULL, &err);
    if (status == HF_OK && u->restores_source && m->has_left_shared)
        status = hf_error_set(
            &err, HF_CONFLICT,
            "the source's _metadata cannot be restored, because another import needs the rewritten "
            "file; undo that import first: %s",
            m->left_to);
    if (status == HF_OK && hf_import_target_confirm(t, "Delete the imported state",
                                                    u->restores_source ? warning : NULL, &code)) {
        m->created = 0; /* so far, what was found */
        status = undo_all(u, &err);
    } else if (status == HF_OK && t->cli->opt.dry_run) {
        status = note_source(u, &err);
    }
    add_warnings(u);
    hf_import_files_release(&m->files);
    if (code != 0)
        return code;
    code = status == HF_OK ? report(u, result) : hf_cli_fail(&err);
    if (lacks_source)
        hf_import_print_remedy(t);
    if ((code != 0 && u->unnoted.status == HF_OK) || !u->is_source_unchecked)
        return code;
    if (u->restores_source)
        return hf_cli_undo_not_checked(t->cli);
    fflush(t->cli->out);
    return hf_cli_refuse(HF_UNAVAILABLE,
                         "the import %s undone, but its source was not checked. Before you start "
                         "the cluster there, run `holdfast checkpoints verify` on a host that can "
                         "read the source and the jobs' files",
                         t->cli->opt.dry_run ? "would be" : "was");
}

int hf_cli_import_undo(struct hf_cli *cli, const struct hf_ha_address *address, const char *path)
{
    json_auto_t *manifest = hf_archive_manifest(path);
    struct undo u = {.is_note = hf_json_int(manifest, "version") == HF_ARCHIVE_IMPORT};
    const char *recorded = cli->opt.storage_dir != NULL ? "storage-dir"
                           : cli->opt.rewrite.count > 0 ? "rewrite"
                           : cli->opt.flink != NULL     ? "flink"
                                                        : NULL;
    struct hf_error err = {0};
    enum hf_status status = hf_ha_archive_path(path, u.path, &err);

    if (status == HF_OK && u.is_note && recorded != NULL)
        status = hf_cli_unused(
            cli, &err, "--%s with the ID of an import, which records its options", recorded);
    if (status == HF_OK)
        status = hf_import_target_open(cli, address, &u.target, &err);
    if (status == HF_OK)
        status = u.is_note ? open_note(&u, &err) : hf_import_open(&u.target.import, u.path, &err);
    int code = status == HF_OK ? undo_run(&u) : hf_cli_fail(&err);
    hf_import_source_close(&u.source);
    hf_import_target_close(&u.target);
    return code;
}
