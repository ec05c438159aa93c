#include "cli/ha/import_recovery.h"

#include "backends/common/json_buf.h"
#include "cli/common/output.h"
#include "maintenance/migrate/import_record.h"
#include "maintenance/migrate/job_start.h"
#include "maintenance/orphans/recovery.h"

#include <string.h>

/* A job that runs at the source may replace its checkpoint during the check. */
enum { ATTEMPTS = 3 };

/* The note lists the files of a checkpoint whose _metadata does not show them. */
static enum hf_status add_recorded_checkpoint(const json_t *checkpoint, json_t *needs,
                                              struct hf_error *err)
{
    const char *job = hf_cli_text(checkpoint, "job", "");
    const bool is_moved = json_is_true(json_object_get(checkpoint, "moved"));
    json_t *files = json_object_get(checkpoint, "files");
    const char *uri;
    json_t *size;

    if (files == NULL)
        return hf_recovery_add(
            needs,
            json_pack("{s:s, s:s, s:b}", "job", job, "directory",
                      hf_cli_text(checkpoint, "directory", ""), "required", is_moved),
            err);
    json_object_foreach(files, uri, size)
    {
        json_t *need = json_pack("{s:s, s:s, s:O, s:b}", "job", job, "uri", uri, "size", size,
                                 "required", is_moved);
        if (hf_recovery_add(needs, need, err) != HF_OK)
            return err->status;
    }
    return HF_OK;
}

static enum hf_status add_recorded(const json_t *described, json_t *needs, struct hf_error *err)
{
    const json_t *checkpoint;
    size_t i;

    json_array_foreach(json_object_get(described, "checkpoints"), i, checkpoint)
    {
        if (add_recorded_checkpoint(checkpoint, needs, err) != HF_OK)
            return err->status;
    }
    return HF_OK;
}

static enum hf_status add_payload(json_t *needs, const json_t *item, struct hf_error *err)
{
    return hf_recovery_add(needs,
                           json_pack("{s:s, s:b}", "job", hf_json_text(item, "id"), "graph",
                                     json_is_integer(json_object_get(item, "plan"))),
                           err);
}

/* The plugin recovers from the newest checkpoint's object, and without it from _metadata. */
static enum hf_status add_state(const struct hf_export *x, const json_t *job, json_t *needs,
                                struct hf_error *err)
{
    const json_t *checkpoints = json_object_get(job, "checkpoints");
    const json_t *newest = json_array_get(checkpoints, json_array_size(checkpoints) - 1);
    const char *object = hf_json_text(newest, "object");
    const char *id = hf_json_text(job, "id");
    struct hf_job_start start;
    struct hf_gc_entry entry;
    enum hf_status status = hf_job_start_read(&x->archive, job, &start, err);

    if (status != HF_OK)
        return status;
    if (object[0] == '\0' || (start.directory[0] != '\0' &&
                              hf_files_by_uri_look(x->places, object, &entry, NULL) != HF_OK))
        return hf_recovery_add_directory(needs, id, start.directory, err);
    return hf_recovery_add(needs,
                           json_pack("{s:s, s:s, s:I, s:s}", "job", id, "uri", object, "pointer",
                                     hf_json_int(newest, "id"), "directory", start.directory),
                           err);
}

static enum hf_status add_exported(const struct hf_export *x, json_t *needs, struct hf_error *err)
{
    const json_t *item;
    size_t i;

    json_array_foreach(x->jobs, i, item)
    {
        if (hf_export_has_ended(x->lists, item, false))
            continue;
        if (add_payload(needs, item, err) != HF_OK || add_state(x, item, needs, err) != HF_OK)
            return err->status;
    }
    json_array_foreach(x->applications, i, item)
    {
        if (add_payload(needs, item, err) != HF_OK)
            return err->status;
    }
    return HF_OK;
}

/* The job or application that would load the user JAR, or NULL. */
static const char *owner_of(const json_t *manifest, const char *name)
{
    bool is_application = strncmp(name, "application_", 12) == 0;
    const json_t *item;
    size_t i;

    json_array_foreach(json_object_get(manifest, is_application ? "applications" : "jobs"), i, item)
    {
        if (hf_recovery_is_jar_of(name, hf_json_text(item, "id")) &&
            json_is_integer(json_object_get(item, "plan")) &&
            !hf_export_has_ended(manifest, item, is_application))
            return hf_json_text(item, "id");
    }
    return NULL;
}

static enum hf_status add_exported_jars(const json_t *manifest, json_t *needs, struct hf_error *err)
{
    const json_t *blob;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(manifest, "blobs"), i, blob)
    {
        const char *owner = owner_of(manifest, hf_json_text(blob, "name"));
        const json_t *file =
            json_array_get(json_object_get(manifest, "files"), (size_t)hf_json_int(blob, "file"));
        if (status == HF_OK && owner != NULL)
            status = hf_recovery_add(
                needs,
                json_pack("{s:s, s:s, s:I}", "job", owner, "uri", hf_json_text(file, "uri"), "size",
                          hf_json_int(file, "size")),
                err);
    }
    return status;
}

/* Adds nothing if the source no longer has the cluster. */
static enum hf_status add_present(struct hf_import_source *source, json_t *needs,
                                  struct hf_error *err)
{
    struct hf_orphans *orphans = &source->place.sources->orphans;

    if (source->place.kind == HF_HA_HOLDFAST) {
        struct hf_export x;
        json_auto_t *head = NULL;
        enum hf_status status = hf_export_begin(&x, NULL, &orphans->places, true, err);
        if (status == HF_OK)
            status = hf_cli_daemon_read(source->cli, source->place.path, &x, &head, err);
        if (status == HF_OK)
            status = add_exported(&x, needs, err);
        hf_export_release(&x);
        return status == HF_NOT_FOUND ? HF_OK : status;
    }
    enum hf_status status = hf_orphans_observe(orphans, err);
    if (status != HF_OK)
        return status;
    const struct hf_evidence *evidence = hf_observation_find(
        &orphans->found, source->place.kind == HF_HA_KUBERNETES ? orphans->settings.namespace_ : "",
        source->place.cluster);
    return evidence != NULL ? hf_recovery_add_observed(&orphans->places, evidence, needs, err)
                            : HF_OK;
}

static bool has_item(const json_t *needs, const json_t *item)
{
    bool has_graph = json_is_integer(json_object_get(item, "plan"));
    const json_t *need;
    size_t i;

    json_array_foreach(needs, i, need)
    {
        if (json_equal(json_object_get(need, "job"), json_object_get(item, "id")) &&
            (!has_graph || json_is_true(json_object_get(need, "graph"))))
            return true;
    }
    return !has_graph && json_array_size(json_object_get(item, "checkpoints")) == 0;
}

static enum hf_status check_listed(const json_t *plan, const json_t *needs, struct hf_error *err)
{
    static const char *const lists[][2] = {{"jobs", "job"}, {"applications", "application"}};
    const json_t *item;
    size_t i;

    for (size_t list = 0; list < HF_COUNT_OF(lists); list++) {
        json_array_foreach(json_object_get(plan, lists[list][0]), i, item)
        {
            if (!has_item(needs, item) && !hf_export_has_ended(plan, item, list == 1))
                return hf_error_set(err, HF_CORRUPT, "it has no HA metadata of %s %s",
                                    lists[list][1], hf_cli_text(item, "id", "?"));
        }
    }
    return HF_OK;
}

/* A deleted directory looks like a storage that is not mounted. So if the undo deletes the copy of
 * a file, the original must be known to exist. */
static void require_originals(const json_t *plan, const json_t *export, json_t *needs)
{
    json_auto_t *copied = json_object();
    char metadata[HF_GC_FILES_PATH_MAX];
    json_t *item;
    size_t i;

    json_array_foreach(json_object_get(plan, "files"), i, item)
    {
        const json_t *original =
            json_array_get(json_object_get(export, "files"), (size_t)hf_json_int(item, "file"));
        if (original != NULL &&
            (!hf_import_is_file(item) || hf_import_record_get(item) != HF_IMPORT_FOUND))
            json_object_set_new(copied, hf_cli_text(original, "uri", "?"), json_true());
    }
    json_array_foreach(needs, i, item)
    {
        snprintf(metadata, sizeof metadata, "%s/_metadata", hf_cli_text(item, "directory", ""));
        if (json_object_get(copied, hf_json_text(item, "uri")) != NULL ||
            json_object_get(copied, metadata) != NULL)
            json_object_set_new(item, "required", json_true());
    }
}

static enum hf_status check_once(const struct hf_import *m, struct hf_import_source *source,
                                 const json_t *export, bool *out_is_unchecked, struct hf_error *err)
{
    json_auto_t *needs = json_array();
    struct hf_error not_checked = {0};
    enum hf_status status =
        source != NULL ? add_present(source, needs, err)
                       : add_recorded(json_object_get(m->archive.manifest, "source"), needs, err);

    if (status == HF_OK && source != NULL)
        status = check_listed(m->plan, needs, err);
    if (status == HF_OK)
        status = add_exported_jars(export, needs, err);
    require_originals(m->plan, export, needs);
    if (status == HF_OK)
        status = hf_recovery_check(m->places, needs, &not_checked, err);
    *out_is_unchecked = status == HF_OK && not_checked.status != HF_OK;
    if (*out_is_unchecked)
        hf_cli_warn("not checked: %s", not_checked.text);
    return status;
}

enum hf_status hf_import_check_source(const struct hf_import_target *target,
                                      struct hf_import_source *source, bool *out_is_unchecked,
                                      struct hf_error *err)
{
    const struct hf_import *m = &target->import;
    const json_t *described = json_object_get(m->archive.manifest, "source");
    json_auto_t *export = hf_archive_manifest(hf_cli_text(m->archive.manifest, "archive", ""));
    struct hf_error why = {0};
    enum hf_status status = HF_CORRUPT;

    if (export == NULL)
        hf_cli_warn(
            "not checked: the user JARs at the source, because the import's export in "
            "--state-dir no longer exists");
    for (int left = source != NULL ? ATTEMPTS : 1; status == HF_CORRUPT && left > 0; left--)
        status = check_once(m, source, export, out_is_unchecked, &why);
    if (status != HF_CORRUPT)
        return status == HF_OK ? HF_OK : hf_error_set(err, status, "%s", why.text);
    return hf_error_set(err, HF_CONFLICT,
                        "the import was not undone, because its source, %.60s in %.80s, cannot be "
                        "restored: %s",
                        hf_cli_text(described, "cluster", "?"),
                        hf_cli_text(described, "store", "?"), why.text);
}

void hf_import_print_remedy(const struct hf_import_target *target)
{
    hf_cli_print(stderr,
                 "The target may have the only copy of the jobs. Undo the deletion at the source "
                 "first, or move the cluster back with `holdfast import --move`.\n"
                 "To delete the HA metadata at the target anyway, run %s.\n",
                 target->place.kind == HF_HA_HOLDFAST
                     ? "`holdfast export ARCHIVE --from holdfast --cluster-id CLUSTER`, and then "
                       "`holdfast import ARCHIVE --undo --to holdfast --cluster-id CLUSTER`"
                     : "`holdfast orphans clean CLUSTER --wait` there");
}
