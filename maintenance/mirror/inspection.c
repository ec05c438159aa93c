#include "maintenance/mirror/inspection.h"

#include "backends/common/json_buf.h"
#include "base/uri.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/verify/verifier.h"

#include <string.h>

typedef bool (*handle_filter)(const void *arg, const struct hf_metadata_handle *handle);

static void verify(struct hf_files_by_uri *places, const char *directory, uint64_t written_ms,
                   const struct hf_outline *outline, handle_filter is_wanted, const void *arg,
                   struct hf_verification *out)
{
    struct hf_verifier *verifier = hf_verifier_new(places);

    hf_verify_outline(verifier, directory, written_ms, outline, is_wanted, arg, out);
    hf_verifier_free(verifier);
}

static bool is_rejection(const json_t *problem)
{
    return strcmp(hf_json_text(problem, "verdict"), hf_restorability_name(HF_NOT_RESTORABLE)) == 0;
}

static bool is_absence(const json_t *problem)
{
    return strncmp(hf_json_text(problem, "problem"), "is missing", strlen("is missing")) == 0;
}

/* ---------------------------------------------------------------------------- the source */

struct sources {
    const struct hf_mirror_plan *plan;
    const char *from;
    bool is_shared;
};

static bool is_copied(const void *arg, const struct hf_metadata_handle *handle)
{
    const struct sources *s = arg;

    return hf_mirror_plan_copies(s->plan, s->from, handle, s->is_shared);
}

/* The transfer finds out what the verifier could not about a remote file, such as the size of a file
 * that is still open on HDFS. It does not look at the content of a local file. */
static enum hf_status judge_source(struct hf_files_by_uri *places, const json_t *problem,
                                   struct hf_error *err)
{
    const char *path = hf_json_text(problem, "path");
    enum hf_status status = HF_GONE;
    struct hf_gc_entry entry;

    if (is_rejection(problem) ? is_absence(problem) : hf_uri_is_remote(path))
        return HF_OK;
    if (!is_rejection(problem)) {
        status = path[0] != '\0' ? hf_files_by_uri_look(places, path, &entry, NULL) : HF_OK;
        status = status == HF_NOT_FOUND || status == HF_INVALID ? HF_GONE : HF_UNAVAILABLE;
    }
    return hf_error_set(err, status, "%.240s %s", path, hf_json_text(problem, "problem"));
}

enum hf_status hf_mirror_inspect_sources(struct hf_files_by_uri *places, const char *from,
                                         const struct hf_outline *outline,
                                         const struct hf_mirror_plan *plan, bool is_shared,
                                         struct hf_error *err)
{
    struct hf_verification result;
    enum hf_status status = HF_OK;

    verify(places, from, 0, outline, is_copied, &(struct sources){plan, from, is_shared}, &result);
    for (size_t i = 0; status == HF_OK && i < json_array_size(result.problems); i++)
        status = judge_source(places, json_array_get(result.problems, i), err);
    if (status == HF_OK && result.problem_count > json_array_size(result.problems) &&
        !hf_uri_is_remote(from))
        status = hf_error_set(err, result.verdict == HF_NOT_RESTORABLE ? HF_GONE : HF_UNAVAILABLE,
                              "%s", result.reason.text);
    hf_verification_release(&result);
    return status;
}

/* ---------------------------------------------------------------------------- the series */

/* The name below the series, in `buffer`. NULL: it is not a file of a mirror. */
static const char *name_of(const struct hf_metadata_handle *handle,
                           char buffer[HF_GC_FILES_PATH_MAX])
{
    return hf_bytes_text(handle->path, buffer, HF_GC_FILES_PATH_MAX) && hf_gc_path_is_plain(buffer)
               ? hf_mirror_file_name(buffer)
               : NULL;
}

/* Returns whether a file with this tag, which may be NULL, is there and was rejected. */
static bool add_faults(struct hf_mirror_series *s, const struct hf_verification *result,
                       const char *tag)
{
    bool has_tag = false;
    const json_t *problem;
    size_t i;

    json_array_foreach(result->problems, i, problem)
    {
        const char *name = hf_mirror_file_name(hf_json_text(problem, "path"));
        if (name == NULL || !is_rejection(problem))
            continue;
        json_object_set_new_nocheck(s->faults, name, json_true());
        has_tag = has_tag || (tag != NULL && !is_absence(problem) &&
                              strncmp(name + strlen("files/"), tag, HF_MIRROR_TAG_SIZE) == 0);
    }
    return has_tag;
}

static bool is_unproven(const void *arg, const struct hf_metadata_handle *handle)
{
    char buffer[HF_GC_FILES_PATH_MAX];
    const char *name = name_of(handle, buffer);

    return name != NULL && json_object_get(arg, name) != NULL;
}

enum hf_status hf_mirror_inspect_copies(struct hf_mirror_series *s,
                                        const struct hf_mirror_plan *plan, struct hf_error *err)
{
    struct hf_verification result;
    enum hf_status status = HF_OK;

    verify(s->places, s->uri, 0, &plan->outline, is_unproven, plan->unproven, &result);
    if (result.verdict == HF_NOT_RESTORABLE)
        status = add_faults(s, &result, plan->tag) ? HF_CORRUPT : HF_CONFLICT;
    else if (result.verdict == HF_NOT_CHECKED)
        status = HF_UNAVAILABLE;
    if (status != HF_OK)
        hf_error_set(err, status, "the copy is %s: %s", hf_restorability_name(result.verdict),
                     result.reason.text);
    hf_verification_release(&result);
    return status;
}

/* ---------------------------------------------------------------------------- a restore point */

struct inspection {
    const struct hf_mirror_series *series;
    const bool *is_skipped;
};

/* Only the series is accessed, wherever a _metadata leads: the mirror may have been written under
 * another URI, and teams that claim restore points can write to it. */
static bool into_series(const void *arg, const struct hf_metadata_handle *handle, uint64_t *offset,
                        struct hf_buf *out)
{
    const struct hf_mirror_series *s = arg;
    char buffer[HF_GC_FILES_PATH_MAX];
    const char *name = name_of(handle, buffer);

    *offset = handle->offset;
    hf_buf_append_format(out, "%s/%s", s->uri, name != NULL ? name : "files/unknown");
    return true;
}

static bool is_inspected(const void *arg, const struct hf_metadata_handle *handle)
{
    const struct inspection *in = arg;
    char buffer[HF_GC_FILES_PATH_MAX];
    const char *name = name_of(handle, buffer);
    const struct hf_mirror_file *file =
        name != NULL ? hf_mirror_series_file(in->series, name) : NULL;

    return file == NULL || in->is_skipped == NULL || !in->is_skipped[file - in->series->files];
}

static enum hf_status read_outline(const struct hf_mirror_series *s,
                                   const struct hf_mirror_point *point, struct hf_outline *out,
                                   struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_file_source file;

    enum hf_status status = hf_gc_path(path, err, "%s/%s/_metadata", s->path, point->name);
    if (status == HF_OK)
        status = hf_file_source_open_at(&file, s->storage, path, point->metadata_size, err);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_CONFLICT : HF_UNAVAILABLE;
    status = hf_outline_read(out, &file.source, err);
    hf_file_source_close(&file);
    if (status != HF_OK)
        return status == HF_INVALID && !file.failed ? HF_CORRUPT : HF_UNAVAILABLE;
    return hf_outline_relocate(out, &(struct hf_relocation){NULL, s, into_series}, err);
}

static enum hf_status inspect_files(struct hf_mirror_series *s, const struct hf_mirror_point *point,
                                    const struct hf_outline *outline, const bool *is_skipped,
                                    struct hf_error *err)
{
    struct hf_verification result;

    verify(s->places, s->uri, point->published_ms, outline, is_inspected,
           &(struct inspection){s, is_skipped}, &result);
    (void)add_faults(s, &result, NULL);
    /* The verifier has not named all faults, so no file can be reused. */
    if (result.verdict == HF_NOT_RESTORABLE && result.problem_count > HF_VERIFY_PROBLEMS_MAX) {
        for (size_t i = 0; i < s->file_count; i++) {
            if (hf_mirror_point_has(point, i))
                json_object_set_new_nocheck(s->faults, s->files[i].name, json_true());
        }
    }
    const enum hf_status status = result.reason.status;
    if (status != HF_OK)
        hf_error_set(err, status, "%s", result.reason.text);
    hf_verification_release(&result);
    return status;
}

enum hf_status hf_mirror_inspect_newest(struct hf_mirror_series *s, const bool *is_skipped,
                                        struct hf_error *err)
{
    struct hf_mirror_point *point = hf_mirror_series_newest(s);
    struct hf_outline outline = {0};

    if (point == NULL || point->is_verified)
        return HF_OK;
    enum hf_status status = read_outline(s, point, &outline, err);
    if (status == HF_OK)
        status = inspect_files(s, point, &outline, is_skipped, err);
    hf_outline_release(&outline);
    point->is_verified = status == HF_OK && is_skipped == NULL;
    if (status == HF_OK)
        return HF_OK;
    if (status == HF_CORRUPT) {
        json_object_set_new(s->faults, point->name, json_true());
        point->state = HF_POINT_UNUSABLE;
        hf_mirror_series_apply_faults(s);
    }
    return hf_error_wrap(err, status, "the restore point %s is %s", point->name,
                         status == HF_CORRUPT ? "not restorable" : "not checked");
}
