#include "maintenance/migrate/import_commit.h"

#include "backends/common/json_buf.h"
#include "base/uri.h"
#include "maintenance/copy/copy_target.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/roots/checkpoint_object.h"

#include <string.h>

enum { SERIES_DIGITS = 12, SUFFIX_DIGITS = 8, NAME_SIZE = 64 };

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "out of memory during the import");
}

/* No JobManager has the fencing token 0. */
static void name_object(const json_t *checkpoint, const char *digits, char out[NAME_SIZE])
{
    snprintf(out, NAME_SIZE, "checkpoint-%" JSON_INTEGER_FORMAT "-%.*s-0-%.*s",
             hf_json_int(checkpoint, "id"), SERIES_DIGITS, digits, SUFFIX_DIGITS,
             digits + SERIES_DIGITS);
}

/* The URI is spelled as Flink's Path spells it. The source's object may be from an import too, and
 * may be in the same directory, so its name is not used again. */
static enum hf_status place_object(const struct hf_import *m, const char *job,
                                   const json_t *checkpoint, const char *digest,
                                   char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    const char *source = strrchr(hf_json_text(checkpoint, "object"), '/');
    char uri[HF_GC_FILES_PATH_MAX];
    char name[NAME_SIZE];

    name_object(checkpoint, digest, name);
    if (source != NULL && strcmp(source + 1, name) == 0)
        name_object(checkpoint, digest + SERIES_DIGITS + SUFFIX_DIGITS, name);
    enum hf_status status =
        hf_gc_path(uri, err, "%.*s/%s/checkpoints_%s/%s", (int)hf_path_size(m->storage, 0),
                   m->storage, m->cluster_id, job, name);
    if (status != HF_OK)
        return status;
    return hf_uri_scheme_size(uri) > 0 ? hf_copy_target_spell(uri, out, err)
                                       : hf_gc_path(out, err, "%s", uri);
}

/* Released daemons require a pointer or `inline`, which may be empty. */
static enum hf_status plan_inline(const struct hf_import *m, const char *job, json_t *checkpoint,
                                  bool has_object, struct hf_error *err)
{
    json_t *text = NULL;
    enum hf_status status = HF_OK;

    if (hf_archived_has_copy(checkpoint) && hf_json_text(checkpoint, "inline")[0] == '\0')
        status = hf_archived_inline(&m->archive, checkpoint, &text, err);
    else
        text = json_string(hf_json_text(checkpoint, "inline"));
    if (status != HF_OK)
        return status;
    if (json_object_set_new(checkpoint, "inline", text) != 0 ||
        json_object_set_new(checkpoint, "pointer", json_null()) != 0)
        return no_memory(err);
    if (has_object || json_string_length(text) > 0)
        return HF_OK;
    return hf_error_set(
        err, HF_CONFLICT,
        "checkpoint %" JSON_INTEGER_FORMAT
        " of job %s has its state only in Flink's serialized checkpoint; %s",
        hf_json_int(checkpoint, "id"), job,
        hf_archived_has_copy(checkpoint)
            ? "use --storage-dir"
            : "the archive lacks that file, so repeat the export with this version");
}

/* The archives of released versions have the source's object in the properties. */
enum hf_status hf_import_commit_plan(struct hf_import *m, const char *job, json_t *checkpoint,
                                     json_t *file, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX] = "";
    enum hf_status status = HF_OK;

    if (hf_checkpoint_object(checkpoint)[0] != '\0' &&
        json_object_set_new(checkpoint, "object", json_string(hf_checkpoint_object(checkpoint))) !=
            0)
        return no_memory(err);
    if (m->is_return)
        status = hf_gc_path(uri, err, "%s", hf_json_text(checkpoint, "object"));
    else if (file != NULL)
        status = place_object(m, job, checkpoint, hf_json_text(file, "sha256"), uri, err);
    else if (hf_archived_has_copy(checkpoint) || json_object_get(checkpoint, "object") != NULL)
        hf_import_warn(m,
                       "checkpoint %" JSON_INTEGER_FORMAT
                       " of job %s gets no checkpoint object, so the plugin recovers it from "
                       "_metadata: %s",
                       hf_json_int(checkpoint, "id"), job,
                       hf_archived_has_copy(checkpoint)
                           ? "the target's storage directory is unknown; use --storage-dir"
                           : "the archive does not contain the object");
    if (status != HF_OK)
        return status;
    json_t *properties = json_copy(json_object_get(checkpoint, "properties"));
    json_object_del(properties, "object");
    if (json_object_set_new(checkpoint, "properties", properties) != 0 ||
        (uri[0] != '\0' && json_object_set_new(properties, "object", json_string(uri)) != 0) ||
        (file != NULL && json_object_set_new(file, "uri", json_string(uri)) != 0))
        return no_memory(err);
    return hf_archived_directory(checkpoint)[0] == '\0'
               ? plan_inline(m, job, checkpoint, uri[0] != '\0', err)
               : HF_OK;
}

json_t *hf_import_commit_body(const json_t *checkpoint)
{
    static const char *const keys[] = {"id",   "pointer",    "started_ms", "completed_ms",
                                       "size", "properties", "inline"};
    json_t *body = json_object();

    for (size_t i = 0; i < HF_COUNT_OF(keys); i++)
        json_object_set(body, keys[i], json_object_get(checkpoint, keys[i]));
    return body;
}

/* The daemon returns an empty `inline` as null. */
static json_t *comparable(const json_t *checkpoint)
{
    json_t *body = hf_import_commit_body(checkpoint);
    json_t *properties = json_copy(json_object_get(checkpoint, "properties"));

    json_object_del(properties, "object");
    json_object_set_new(body, "properties", properties);
    if (hf_json_text(body, "inline")[0] == '\0')
        json_object_del(body, "inline");
    return body;
}

/* An entry has no object if a released version has imported it. It has the source's object if the
 * archive was exported from this cluster. */
bool hf_import_commit_matches(const json_t *checkpoint, const json_t *entry)
{
    json_auto_t *wanted = comparable(checkpoint);
    json_auto_t *there = comparable(entry);
    const char *object = hf_checkpoint_object(entry);

    return json_equal(wanted, there) && json_is_null(json_object_get(entry, "quarantined")) &&
           (object[0] == '\0' || strcmp(object, hf_checkpoint_object(checkpoint)) == 0 ||
            strcmp(object, hf_json_text(checkpoint, "object")) == 0);
}
