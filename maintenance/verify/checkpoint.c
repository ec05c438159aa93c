/* Checks a checkpoint in the ways that Flink reads one. A restore from a path reads `_metadata`. A
 * recovery reads the serialized CompletedCheckpoint, which has its own copy of all state handles:
 * stock Flink's completedCheckpoint file, or the plugin's checkpoint object. Only the plugin falls
 * back to `_metadata`. */
#include "base/text.h"
#include "gc/formats/misplaced_files.h"
#include "gc/formats/outline.h"
#include "maintenance/verify/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char METADATA[] = "/_metadata";

/* The bytes of a state ID that are compared (docs/reference/http-api.md). */
enum { STATE_ID_SIZE_MAX = 63 };

/* Flink accepts a checkpoint's directory, with or without a final slash, or its `_metadata`. */
static bool set_directory(struct hf_check *c, const char *uri, char metadata[HF_GC_FILES_PATH_MAX])
{
    char translated[HF_GC_FILES_PATH_MAX];
    const size_t name = sizeof METADATA - 1;

    uri = hf_check_translate(c->verifier, uri, translated);
    size_t size = hf_path_size(uri, 0);
    if (size > name && memcmp(uri + size - name, METADATA, name) == 0)
        size -= name;
    if (hf_gc_path(metadata, NULL, "%.*s%s", (int)size, uri, METADATA) != HF_OK) {
        hf_check_problem(c, HF_NOT_CHECKED, uri,
                         "was not checked: its path is too long (limit HF_GC_FILES_PATH_MAX)");
        return false;
    }
    snprintf(c->out->directory, sizeof c->out->directory, "%.*s", (int)size, uri);
    return true;
}

/* --------------------------------------------------------------------------- _metadata */

struct reading {
    struct hf_verification *out;
    struct hf_state_files *files; /* NULL: the state files are only counted */
};

static void set_id(struct hf_verification *out, uint64_t id)
{
    out->checkpoint_id = id;
    out->has_checkpoint_id = true;
}

static enum hf_status on_head(void *arg, const struct hf_metadata_head *head)
{
    set_id(((struct reading *)arg)->out, head->checkpoint_id);
    return HF_OK;
}

static enum hf_status on_changelog(void *arg)
{
    ((struct reading *)arg)->out->has_changelog = true;
    return HF_OK;
}

static enum hf_status on_properties(void *arg, const struct hf_metadata_properties *properties)
{
    struct hf_verification *out = ((struct reading *)arg)->out;

    if (properties->known)
        out->type = properties->savepoint ? "savepoint" : "checkpoint";
    out->stops_job = properties->stops_job;
    return HF_OK;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct reading *r = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    bool is_relative = handle->kind == HF_METADATA_RELATIVE;

    if (handle->kind == HF_METADATA_INLINE) {
        r->out->inline_bytes += handle->size;
        return HF_OK;
    }
    r->out->references++;
    r->out->bytes += handle->size;
    if (r->files == NULL)
        return HF_OK;
    bool may_be_misplaced = hf_handle_may_be_misplaced(handle, r->out->directory);
    if (may_be_misplaced && r->files->misplaced != NULL)
        return hf_misplaced_defer(r->files, handle);
    if (hf_gc_path(uri, NULL, "%s%s%.*s", is_relative ? r->out->directory : "",
                   is_relative ? "/" : "", (int)handle->path.size, handle->path.data) != HF_OK) {
        hf_check_problem(
            r->files->check, HF_NOT_CHECKED, "",
            "a file was not checked: its path is too long (limit HF_GC_FILES_PATH_MAX)");
        return HF_OK;
    }
    const struct hf_state_file file = {
        .uri = uri,
        .offset = handle->offset,
        .size = handle->size,
        .is_segment = handle->kind == HF_METADATA_SEGMENT,
        .local_name = handle->local_name,
        .is_raw = handle->part == HF_METADATA_OPERATOR_RAW || handle->part == HF_METADATA_KEYED_RAW,
        .layout = handle->layout};
    return hf_state_files_add(r->files, &file,

                              (may_be_misplaced ? HF_STATE_MISPLACED : 0u) |
                                  (handle->role == HF_METADATA_SHARED ? HF_STATE_CHANGELOG : 0u),
                              NULL);
}

/* An unknown form is not damage, because a newer Flink may have written it. */
static bool is_damaged(const struct hf_located *at)
{
    struct hf_file_source file;
    struct hf_error ignored;

    if (hf_check_open(at, &file, &ignored) != HF_OK)
        return false;
    bool damaged = hf_metadata_is_damaged(&file.source, &ignored);
    hf_file_source_close(&file);
    return damaged && !file.failed;
}

/* A job does not need its `_metadata` if its object is intact. */
static void report_unusable(struct hf_check *c, const struct hf_state_files *files,
                            const char *metadata, const char *problem)
{
    if (files != NULL && files->object_failure != NULL)
        hf_check_problem(c, HF_NOT_CHECKED, metadata, "%.200s, and %s", problem,
                         files->object_failure->text);
    else
        hf_check_problem(c, HF_NOT_RESTORABLE, metadata, "%s", problem);
}

/* Searches the bytes of a source while a parser reads them. */
struct text_search {
    const struct hf_metadata_source *source;
    struct hf_bytes text; /* at most STATE_ID_SIZE_MAX bytes */
    bool is_found;
    /* The end of the earlier bytes, for a text that spans two reads. */
    uint8_t seam[2 * STATE_ID_SIZE_MAX];
    size_t seam_size;
};

static enum hf_status search_read(void *arg, void *out, size_t size, size_t *out_size,
                                  struct hf_error *err)
{
    struct text_search *s = arg;

    enum hf_status status = s->source->read(s->source->arg, out, size, out_size, err);
    if (status != HF_OK || s->is_found)
        return status;
    const size_t edge = *out_size < STATE_ID_SIZE_MAX ? *out_size : STATE_ID_SIZE_MAX;
    memcpy(s->seam + s->seam_size, out, edge);
    s->is_found = memmem(s->seam, s->seam_size + edge, s->text.data, s->text.size) != NULL ||
                  memmem(out, *out_size, s->text.data, s->text.size) != NULL;
    const size_t kept =
        s->seam_size < STATE_ID_SIZE_MAX - edge ? s->seam_size : STATE_ID_SIZE_MAX - edge;
    memmove(s->seam, s->seam + s->seam_size - kept, kept);
    memcpy(s->seam + kept, (const uint8_t *)out + *out_size - edge, edge);
    s->seam_size = kept + edge;
    return HF_OK;
}

static bool read_metadata(struct hf_check *c, const char *uri, struct hf_state_files *files,
                          struct text_search *search)
{
    struct reading r = {c->out, files};
    const struct hf_metadata_visitor visitor = {.arg = &r,
                                                .head = on_head,
                                                .changelog = on_changelog,
                                                .handle = on_handle,
                                                .properties = on_properties};
    char metadata[HF_GC_FILES_PATH_MAX];
    struct hf_file_source file;
    struct hf_located at;
    struct hf_error why = {0};

    if (!set_directory(c, uri, metadata))
        return false;
    enum hf_status status = hf_check_stat(c->verifier, metadata, &at, &why);
    if (status == HF_OK)
        status = hf_check_open(&at, &file, &why);
    if (status != HF_OK) {
        if (status == HF_NOT_FOUND)
            report_unusable(c, files, metadata, "is missing");
        else
            hf_check_failure(c, metadata, status, &why);
        if ((status == HF_NOT_FOUND || status == HF_GONE || status == HF_INVALID) &&
            hf_files_by_uri_find(c->verifier->places, c->out->directory, &at.files, at.path,
                                 &why) == HF_OK)
            c->out->is_absent =
                at.files->ops->stat(at.files, at.path, &at.entry, &why) == HF_NOT_FOUND;
        return false;
    }
    c->metadata_ms = at.entry.modified_ms;
    if (c->out->completed_ms == 0)
        c->out->completed_ms = at.entry.modified_ms;
    search->source = &file.source;
    status = hf_metadata_read(&(struct hf_metadata_source){search, search_read}, &visitor, &why);
    search->source = NULL;
    hf_file_source_close(&file);
    if (status == HF_INVALID && !file.failed && at.entry.size == 0)
        report_unusable(c, files, metadata,
                        "is corrupt: it is empty, so the checkpoint was not written completely");
    else if (status == HF_INVALID && !file.failed && is_damaged(&at)) {
        hf_error_wrap(&why, status, "is corrupt");
        report_unusable(c, files, metadata, why.text);
    } else if (status != HF_OK)
        hf_check_failure(c, metadata, HF_UNAVAILABLE, &why);
    c->out->is_metadata_read = status == HF_OK;
    return status == HF_OK;
}

static void check_metadata(struct hf_check *c, const struct hf_job_recovery *job,
                           const struct hf_error *object_failure)
{
    json_auto_t *misplaced = job->snapshots != NULL ? json_object() : NULL;
    struct hf_state_files files = {
        .check = c, .misplaced = misplaced, .object_failure = object_failure};
    const char *state_id = hf_text_or(job->state_id, "");
    struct text_search search = {
        .text = {(const uint8_t *)state_id, strnlen(state_id, STATE_ID_SIZE_MAX)},
        .is_found = state_id[0] == '\0'};
    char problem[128];

    if (!read_metadata(c, job->checkpoint, &files, &search)) {
        hf_state_files_release(&files);
    } else if (hf_check_has_id(job) && job->checkpoint_id != c->out->checkpoint_id) {
        snprintf(problem, sizeof problem,
                 "has the _metadata of checkpoint %" PRIu64 " instead of %" PRIu64,
                 c->out->checkpoint_id, job->checkpoint_id);
        report_unusable(c, &files, c->out->directory, problem);
        hf_state_files_release(&files);
    } else if (!search.is_found) {
        /* Neither Flink nor the plugin notices that, and the job would resume from the wrong state. */
        report_unusable(
            c, &files, c->out->directory,
            "has the _metadata of another job or run: it lacks the state ID that the job "
            "committed. Restore from an older checkpoint or a savepoint");
        hf_state_files_release(&files);
    } else if (json_object_size(misplaced) > 0) {
        hf_misplaced_find(&files, job);
    }
    hf_state_files_check(&files);
    if (hf_check_has_id(job))
        set_id(c->out, job->checkpoint_id);
}

void hf_check_restore_path(struct hf_check *c, const char *uri)
{
    check_metadata(c, &(struct hf_job_recovery){.checkpoint = uri}, NULL);
}

void hf_verify_checkpoint(struct hf_verifier *verifier, const char *uri,
                          struct hf_verification *out)
{
    struct hf_check c;
    uint64_t id;

    if (!hf_check_begin(&c, verifier, out))
        return;
    hf_check_restore_path(&c, uri);
    const char *name = strrchr(out->directory, '/');
    if (name != NULL && hf_gc_chk_parse(HF_BYTES_OF_STRING(name + 1), &id) &&
        out->has_checkpoint_id && id != out->checkpoint_id)
        hf_check_note(&c, "%s contains the _metadata of checkpoint %" PRIu64, name + 1,
                      out->checkpoint_id);
}

void hf_verify_metadata_bytes(struct hf_verifier *verifier, const char *uri,
                              struct hf_bytes metadata, struct hf_verification *out)
{
    struct hf_check c;
    struct hf_state_files files = {.check = &c};
    const struct hf_metadata_source source = hf_metadata_source_of(&metadata);
    const struct hf_metadata_visitor visitor = {.arg = &(struct reading){out, &files},
                                                .head = on_head,
                                                .handle = on_handle,
                                                .properties = on_properties};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    if (!hf_check_begin(&c, verifier, out) || !set_directory(&c, uri, path))
        return;
    if (hf_metadata_read(&source, &visitor, &why) != HF_OK)
        hf_check_failure(&c, path, HF_UNAVAILABLE, &why);
    hf_state_files_check(&files);
}

struct filter {
    struct reading reading;
    bool (*is_wanted)(const void *arg, const struct hf_metadata_handle *handle);
    const void *arg;
};

static enum hf_status on_wanted_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct filter *f = arg;

    return f->is_wanted(f->arg, handle) ? on_handle(&f->reading, handle) : HF_OK;
}

void hf_verify_outline(struct hf_verifier *verifier, const char *uri, uint64_t written_ms,
                       const struct hf_outline *outline,
                       bool (*is_wanted)(const void *arg, const struct hf_metadata_handle *handle),
                       const void *arg, struct hf_verification *out)
{
    struct hf_check c;
    struct hf_state_files files = {.check = &c};
    const struct hf_metadata_visitor visitor = {
        .arg = &(struct filter){{out, &files}, is_wanted, arg}, .handle = on_wanted_handle};
    char path[HF_GC_FILES_PATH_MAX];

    if (!hf_check_begin(&c, verifier, out) || !set_directory(&c, uri, path))
        return;
    set_id(out, outline->head.checkpoint_id);
    c.metadata_ms = written_ms;
    if (hf_outline_visit(outline, &visitor) != HF_OK)
        hf_check_problem(&c, HF_NOT_CHECKED, "", "out of memory");
    hf_state_files_check(&files);
}

bool hf_verify_metadata(struct hf_verifier *verifier, const char *uri, struct hf_verification *out)
{
    struct hf_check c;

    if (!hf_check_begin(&c, verifier, out) ||
        !read_metadata(&c, uri, NULL, &(struct text_search){.is_found = true}))
        return false;
    hf_check_problem(&c, HF_NOT_CHECKED, "", "the state files were not checked");
    return true;
}

/* ----------------------------------------------------------------- completedCheckpoint */

static enum hf_status on_state_file(void *arg, const struct hf_state_file *file,
                                    struct hf_error *err)
{
    struct hf_state_files *files = arg;
    struct hf_verification *out = files->check->out;

    if (file->local_name.size == 0 && file->layout.format == HF_STREAM_OPAQUE) {
        out->references++;
        out->bytes += file->size;
    }
    return hf_state_files_add(files, file, HF_STATE_CHANGELOG, err);
}

static bool read_handle(struct hf_check *c, const char *uri, struct hf_completed_file *completed)
{
    struct hf_file_source file;
    struct hf_located at;
    struct hf_error why = {0};

    enum hf_status status = hf_check_stat(c->verifier, uri, &at, &why);
    if (status == HF_OK)
        status = hf_check_open(&at, &file, &why);
    hf_check_failure(c, uri, status, &why);
    if (status != HF_OK)
        return false;
    status = hf_completed_file_read(&file.source, completed, &why);
    hf_file_source_close(&file);
    if (status == HF_CORRUPT)
        hf_check_problem(c, HF_NOT_RESTORABLE, uri, "is truncated or corrupt: %s", why.text);
    else if (status != HF_OK)
        hf_check_failure(c, uri, HF_UNAVAILABLE, &why);
    return status == HF_OK;
}

/* `reader` recovers the job. */
static void note_metadata(struct hf_check *c, const char *metadata, uint64_t size,
                          const char *reader)
{
    struct hf_located at;
    struct hf_error ignored;

    enum hf_status status = hf_check_stat(c->verifier, metadata, &at, &ignored);
    c->metadata_ms = status == HF_OK ? at.entry.modified_ms : 0;
    if (status == HF_NOT_FOUND || (status == HF_OK && size != 0 && at.entry.size != size))
        hf_check_note(c,
                      "%.300s %s. %s recovers the job without it, but the checkpoint "
                      "cannot be used as a restore path",
                      metadata, status == HF_OK ? "has the wrong size" : "is missing", reader);
}

static void take_completed(struct hf_check *c, const struct hf_completed_file *completed)
{
    c->out->completed_ms = completed->completed_ms;
    c->out->type = completed->is_savepoint ? "savepoint" : "checkpoint";
}

void hf_check_handle(struct hf_check *c, const struct hf_job_recovery *job)
{
    struct hf_state_files files = {.check = c};
    struct hf_completed_file completed = {
        .file = on_state_file, .layout = on_state_file, .arg = &files};
    char metadata[HF_GC_FILES_PATH_MAX];

    if (!read_handle(c, job->handle_uri, &completed)) {
        hf_state_files_release(&files);
        return;
    }
    /* Flink compares neither ID, and would silently resume from the wrong state. */
    if (job->job != NULL && completed.job[0] != '\0' && strcmp(completed.job, job->job) != 0)
        hf_check_problem(c, HF_NOT_RESTORABLE, job->handle_uri, "belongs to another job, %s",
                         completed.job);
    else if (hf_check_has_id(job) && completed.id != job->checkpoint_id)
        hf_check_problem(c, HF_NOT_RESTORABLE, job->handle_uri,
                         "contains checkpoint %" PRIu64 " instead of %" PRIu64, completed.id,
                         job->checkpoint_id);
    if (!hf_check_has_id(job))
        set_id(c->out, completed.id);
    take_completed(c, &completed);
    if (completed.directory[0] != '\0' && !completed.has_states)
        check_metadata(c,
                       &(struct hf_job_recovery){.checkpoint_id = c->out->checkpoint_id,
                                                 .checkpoint = completed.directory},
                       NULL);
    else if (completed.directory[0] != '\0' && set_directory(c, completed.directory, metadata))
        note_metadata(c, metadata, completed.metadata_size, "Flink's own HA");
    if (completed.has_states)
        hf_state_files_check(&files);
    hf_state_files_release(&files);
}

void hf_check_older_handle(struct hf_check *c, const char *uri)
{
    struct hf_completed_file completed = {.file = NULL};

    (void)read_handle(c, uri, &completed);
}

/* ------------------------------------------------------------------- the plugin's entries */

static bool has_directory(const struct hf_job_recovery *job)
{
    return job->checkpoint != NULL && strchr(job->checkpoint, '/') != NULL;
}

/* HF_CORRUPT: the plugin cannot use the object. HF_UNAVAILABLE: that is unknown. The text of `why`
 * continues a sentence that begins with the object's path. */
static enum hf_status read_object(const struct hf_check *c, const struct hf_job_recovery *job,
                                  struct hf_completed_file *completed, struct hf_error *why)
{
    struct hf_file_source file;
    struct hf_located at;

    enum hf_status status = hf_check_stat(c->verifier, job->object, &at, why);
    if (status == HF_OK)
        status = hf_check_open(&at, &file, why);
    if (status == HF_NOT_FOUND || status == HF_CORRUPT)
        return hf_error_set(why, HF_CORRUPT,
                            status == HF_NOT_FOUND ? "is missing" : "is not a file");
    if (status != HF_OK)
        return hf_error_wrap(why, HF_UNAVAILABLE, "was not checked");
    status = hf_completed_file_read(&file.source, completed, why);
    hf_file_source_close(&file);
    if (status == HF_CORRUPT)
        return hf_error_wrap(why, HF_CORRUPT, "is truncated or corrupt");
    if (status != HF_OK)
        return hf_error_wrap(why, HF_UNAVAILABLE, "was not checked");
    if ((job->job != NULL && completed->job[0] != '\0' && strcmp(completed->job, job->job) != 0) ||
        completed->id != job->checkpoint_id ||
        strcmp(completed->directory, has_directory(job) ? job->checkpoint : "") != 0)
        return hf_error_set(why, HF_CORRUPT, "contains another checkpoint: %" PRIu64 " of job %s",
                            completed->id, hf_text_or(completed->job, "(unknown)"));
    return completed->has_states ? HF_OK
                                 : hf_error_set(why, HF_UNAVAILABLE,
                                                "was not checked: its state has an unknown form");
}

/* Returns the status of read_object. */
static enum hf_status check_object(struct hf_check *c, const struct hf_job_recovery *job,
                                   struct hf_error *why)
{
    struct hf_state_files files = {.check = c};
    struct hf_completed_file completed = {
        .file = on_state_file, .layout = on_state_file, .arg = &files};
    char metadata[HF_GC_FILES_PATH_MAX];

    enum hf_status status = read_object(c, job, &completed, why);
    if (status != HF_OK) {
        hf_state_files_release(&files);
        c->out->references = c->out->bytes = 0;
        return status;
    }
    take_completed(c, &completed);
    if (has_directory(job) && set_directory(c, job->checkpoint, metadata))
        note_metadata(c, metadata, completed.metadata_size, "The plugin");
    hf_state_files_check(&files);
    return HF_OK;
}

/* An object that cannot be read from here does not prevent a recovery if `_metadata` is enough. */
void hf_check_entry(struct hf_check *c, const struct hf_job_recovery *job)
{
    const bool has_object = job->object != NULL && job->object[0] != '\0';
    struct hf_error why = {0};
    struct hf_error doubt;

    enum hf_status status = has_object ? check_object(c, job, &why) : HF_CORRUPT;
    if (status == HF_OK)
        return;
    if (has_object && !has_directory(job) && job->lacks_metadata) {
        hf_check_problem(c, status == HF_CORRUPT ? HF_NOT_RESTORABLE : HF_NOT_CHECKED, job->object,
                         "%s", why.text);
        return;
    }
    if (has_object)
        hf_check_note(c, "%s from _metadata, because the checkpoint object %.200s %.200s",
                      status == HF_CORRUPT ? "the plugin recovers the job" : "the verdict is",
                      job->object, why.text);
    hf_error_set(&doubt, HF_UNAVAILABLE, "the checkpoint object %.400s", why.text);
    if (!has_object || has_directory(job))
        check_metadata(c, job, status == HF_CORRUPT ? NULL : &doubt);
}
