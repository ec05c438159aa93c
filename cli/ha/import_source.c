#include "cli/ha/import_source.h"

#include "cli/common/output.h"
#include "cli/ha/ha_migration.h"

#include <string.h>

enum hf_status hf_import_source_export(struct hf_cli *cli, const struct hf_ha_address *address,
                                       struct hf_import_source *source, struct hf_error *err)
{
    char id[HF_GC_ID_SIZE];
    enum hf_status status = hf_ha_place_open(cli, address, &source->place, err);

    hf_gc_store_id(id);
    if (status == HF_OK)
        status = hf_gc_store_path(&source->place.sources->orphans.store, "exports", id, "",
                                  source->archive, err);
    return status == HF_OK
               ? hf_export_make(cli, &source->place, source->archive, &source->export, err)
               : status;
}

void hf_import_source_close(struct hf_import_source *source)
{
    hf_export_release(&source->export);
    hf_ha_place_close(&source->place);
}

/* ------------------------------------------------------------------------------ removing */

/* Whether every pointer that is there now was exported. A JobManager that ran since has added
 * some. */
static enum hf_status check_exported(const struct hf_evidence *evidence, const char *archive,
                                     struct hf_error *err)
{
    json_auto_t *manifest = hf_archive_manifest(archive);
    json_auto_t *known = json_object();
    enum hf_status status = HF_OK;
    const json_t *file;
    size_t i;

    json_array_foreach(json_object_get(manifest, "files"), i, file)
    {
        json_object_set_new(known, hf_cli_text(file, "uri", ""), json_true());
    }
    for (i = 0; status == HF_OK && i < evidence->count_pointer; i++) {
        if (json_object_get(known, evidence->rows_pointer[i].path) == NULL)
            status = hf_error_set(err, HF_CONFLICT, "the cluster has gone on there: %s is new",
                                  evidence->rows_pointer[i].key);
    }
    return status;
}

/* One server may have several names. Then the source is what was just written, or found there. */
static enum hf_status check_other(const struct hf_evidence *source,
                                  const struct hf_evidence *target, struct hf_error *err)
{
    for (size_t i = 0; target != NULL && i < source->count_object; i++) {
        const struct hf_ev_object *one = &source->rows_object[i];
        for (size_t j = 0; j < target->count_object; j++) {
            const struct hf_ev_object *other = &target->rows_object[j];
            if (one->uid[0] != '\0' && strcmp(one->uid, other->uid) == 0 &&
                strcmp(one->name, other->name) == 0 && one->created_ms == other->created_ms)
                return hf_error_set(err, HF_CONFLICT, "--from and --to are the same place: %s",
                                    one->name);
        }
    }
    return HF_OK;
}

static enum hf_status remove_objects(struct hf_cli *cli, struct hf_ha_place *place,
                                     const char *archive, const struct hf_evidence *target,
                                     const char *moved_to, char out_undo[HF_GC_FILES_PATH_MAX],
                                     struct hf_error *err)
{
    const struct hf_evidence *evidence = NULL;
    struct hf_orphans_done done;
    char reason[1024];
    enum hf_status status = hf_ha_place_look(cli, place, &evidence, err);

    if (status == HF_OK && evidence == NULL)
        status = hf_error_set(err, HF_NOT_FOUND, "it is not there any more");
    if (status != HF_OK)
        return status;
    status = check_exported(evidence, archive, err);
    if (status == HF_OK)
        status = check_other(evidence, target, err);
    if (status != HF_OK)
        return status;
    snprintf(reason, sizeof reason, "its state was moved to %.900s", moved_to);
    status = hf_orphans_remove_moved(&place->sources->orphans, evidence, reason, &done, err);
    snprintf(out_undo, HF_GC_FILES_PATH_MAX, "%s", done.archive);
    return status;
}

/* Compared with the archive as an import to Holdfast would be, and removed as by its undo. */
static enum hf_status remove_from_daemon(struct hf_cli *cli, struct hf_ha_place *place,
                                         const char *archive, char out_undo[HF_GC_FILES_PATH_MAX],
                                         struct hf_error *err)
{
    struct hf_import m = {.places = &place->sources->orphans.places,
                          .target = HF_HA_HOLDFAST,
                          .namespace_ = place->sources->settings.namespace_,
                          .cluster_id = place->cluster};
    enum hf_status status = hf_import_open(&m, archive, err);

    if (status == HF_OK)
        status = hf_cli_daemon_remove(cli, place->path, &m, false, err);
    snprintf(out_undo, HF_GC_FILES_PATH_MAX, "%s", archive);
    hf_import_release(&m);
    return status;
}

enum hf_status hf_import_source_remove(struct hf_cli *cli, const struct hf_ha_address *address,
                                       const char *archive, const struct hf_evidence *target,
                                       const char *moved_to, char out_undo[HF_GC_FILES_PATH_MAX],
                                       struct hf_error *err)
{
    struct hf_ha_place place = {0};

    out_undo[0] = '\0';
    enum hf_status status = hf_ha_place_open(cli, address, &place, err);
    if (status == HF_OK)
        status = place.kind == HF_HA_HOLDFAST
                     ? remove_from_daemon(cli, &place, archive, out_undo, err)
                     : remove_objects(cli, &place, archive, target, moved_to, out_undo, err);
    hf_ha_place_close(&place);
    return status;
}
