#include "maintenance/executor/undo_verdict.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "maintenance/executor/history.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/mounts.h"
#include "maintenance/verify/verifier.h"

#include <string.h>

static bool is_elsewhere(const void *arg, const char *uri)
{
    const struct hf_gc_store *store = arg;
    char path[HF_GC_FILES_PATH_MAX];

    return !hf_gc_store_is_remote(store) || !hf_files_object_path(store->files, uri, path);
}

/* The storage may be mounted at another path than Flink's. A checkpoint is therefore also checked in
 * the job directory that it was restored to, and the better result counts. */
static void verify(const struct hf_gc_store *store, struct hf_files_by_uri *others, const char *uri,
                   struct hf_verification *out)
{
    struct hf_gc_files *opened = store->files;
    struct hf_files_by_uri places = {
        .open = &opened,
        .count = hf_gc_store_is_remote(store),
        .detour = others != NULL && others->config != NULL ? others : NULL,
        .takes_detour = is_elsewhere,
        .detour_arg = store};
    struct hf_verifier *verifier = hf_verifier_new(&places);
    char directory[HF_GC_FILES_PATH_MAX];
    size_t job = strlen(uri);
    struct hf_verification here;

    hf_verify_checkpoint(verifier, uri, out);
    if (out->verdict != HF_RESTORABLE && hf_gc_path_job(HF_BYTES_OF_STRING(uri), &job) &&
        hf_gc_path(directory, NULL, "%.*s", (int)(job + HF_GC_JOB_SIZE), uri) == HF_OK &&
        hf_verifier_set_mount(verifier, directory, NULL) == HF_OK) {
        hf_verify_checkpoint(verifier, uri, &here);
        const bool is_better =
            out->verdict == HF_NOT_CHECKED || here.problem_count < out->problem_count;
        hf_verification_release(is_better ? out : &here);
        if (is_better)
            *out = here;
    }
    hf_verifier_free(verifier);
}

static enum hf_status on_run(void *arg, const struct hf_gc_entry *entry)
{
    return json_array_append_new(arg, json_string_nocheck(entry->path)) == 0 ? HF_OK : HF_NO_MEMORY;
}

/* A run can move a _metadata and leave its files to a later run. HF_NOT_FOUND: no trash has the file. */
static enum hf_status find_in_trash(const struct hf_gc_store *store, const char *uri,
                                    struct hf_error *err)
{
    struct hf_gc_files *files = store->files;
    json_auto_t *runs = json_array();
    char trash[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    size_t job = strlen(uri);

    if (!hf_gc_path_job(HF_BYTES_OF_STRING(uri), &job) || HF_MUTANT(undo_ignores_later_runs) ||
        hf_gc_path_in(trash, NULL, store->home, "trash") != HF_OK)
        return HF_NOT_FOUND;
    enum hf_status status = files->ops->list(files, trash, false, on_run, runs, err);
    if (status != HF_OK)
        return status;
    status = HF_NOT_FOUND;
    for (size_t i = 0; status == HF_NOT_FOUND && i < json_array_size(runs); i++) {
        if (hf_gc_path(path, NULL, "%s/%s/%s", trash, json_string_value(json_array_get(runs, i)),
                       uri + job) == HF_OK)
            status = files->ops->stat(files, path, &entry, err);
    }
    return status;
}

struct plan_search {
    const char *own_run;
    const char *name; /* with its slash */
    struct hf_gc_store *store;
    bool is_found;
};

static enum hf_status search_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct plan_search *s = arg;
    const char *name = strrchr(entry->path, '/');

    s->is_found = s->is_found || (name != NULL && strcmp(name, s->name) == 0);
    return s->is_found ? HF_EXISTS : HF_OK;
}

static enum hf_status search_plan(void *arg, const struct hf_gc_history *run)
{
    struct plan_search *s = arg;
    struct hf_gc_plan_head head;
    struct hf_error ignored;

    if (!s->is_found && !run->marks.undone && strcmp(run->id, s->own_run) != 0)
        (void)!hf_gc_plan_read(s->store, run->id, &head, search_entry, s, &ignored);
    return HF_OK;
}

static void search_store(void *arg, const char *directory, struct hf_gc_store *store)
{
    struct plan_search *s = arg;
    struct hf_error ignored;

    (void)directory;
    s->store = store;
    if (!s->is_found)
        (void)!hf_gc_history_list(store, HF_GC_HEADS, search_plan, s, &ignored);
}

/* The other run may have skipped the trash, or may have covered another directory. The name of an
 * exclusive file is a UUID. */
static bool is_in_another_plan(const struct hf_gc_store *store, const char *run,
                               const char *metadata, const char *file)
{
    struct plan_search s = {.own_run = run, .name = strrchr(file, '/')};

    hf_gc_history_each_store(store->files, metadata, search_store, &s);
    return s.is_found;
}

/* Compares only the names of the directories, because the paths may be spelled differently. */
static bool is_exclusive(const char *file, const char *directory)
{
    const char *name = strrchr(directory, '/');
    const char *slash = strrchr(file, '/');
    const size_t size = name != NULL ? strlen(name) : 0;

    return size > 0 && slash != NULL && (size_t)(slash - file) >= size &&
           memcmp(slash - size, name, size) == 0;
}

/* *out_file is the missing file that decides the fault, or stays NULL. */
static enum hf_status classify(const struct hf_gc_store *store, const struct hf_verification *v,
                               bool lacks_moved_file, enum hf_undo_fault *out_fault,
                               const char **out_file, struct hf_error *err)
{
    const json_t *problem;
    size_t i;

    *out_fault = v->verdict == HF_NOT_CHECKED ? HF_UNDO_NOT_CHECKED
                 : v->is_metadata_read        ? HF_UNDO_CORRUPT
                                              : HF_UNDO_INCOMPLETE;
    json_array_foreach(*out_fault == HF_UNDO_NOT_CHECKED ? v->problems : NULL, i, problem)
    {
        const char *file = hf_json_text(problem, "path");
        if (file[0] == '/' && hf_mount_of_file(file) == HF_MOUNT_UNKNOWN)
            *out_fault = HF_UNDO_NOT_MOUNTED;
    }
    json_array_foreach(*out_fault == HF_UNDO_CORRUPT ? v->problems : NULL, i, problem)
    {
        const char *file = hf_json_text(problem, "path");
        if (strncmp(hf_json_text(problem, "problem"), HF_VERIFY_MISSING,
                    strlen(HF_VERIFY_MISSING)) != 0)
            continue;
        enum hf_status status = lacks_moved_file || !is_exclusive(file, v->directory)
                                    ? HF_OK
                                    : find_in_trash(store, file, err);
        if (*out_file == NULL || status == HF_NOT_FOUND)
            *out_file = file;
        if (status == HF_NOT_FOUND)
            *out_fault = HF_UNDO_INCOMPLETE;
        if (status != HF_OK)
            return status == HF_NOT_FOUND ? HF_OK : status;
    }
    if (*out_file != NULL)
        *out_fault = HF_UNDO_MISSING;
    return HF_OK;
}

enum hf_status hf_undo_verdict_add(const struct hf_gc_store *store, const char *run,
                                   struct hf_files_by_uri *others, const char *metadata,
                                   bool lacks_moved_file, struct hf_undo_verdicts *verdicts,
                                   struct hf_error *err)
{
    const char *storage = hf_files_object_uri(store->files);
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_verification v;
    struct hf_gc_entry entry;
    enum hf_undo_fault fault = HF_UNDO_FAULT_COUNT;
    const char *file = NULL;

    enum hf_status status = hf_gc_path(uri, err, "%s%s", storage, metadata + (storage[0] != '\0'));
    if (status != HF_OK)
        return status;
    verify(store, others, uri, &v);
    /* Flink may have deleted the checkpoint before the run reached it. */
    if (v.verdict != HF_RESTORABLE && !v.is_metadata_read)
        status = store->files->ops->stat(store->files, metadata, &entry, err);
    if (v.verdict != HF_RESTORABLE && status == HF_OK)
        status = classify(store, &v, lacks_moved_file, &fault, &file, err);
    /* On remote storage, a run that skips the trash leaves no plan, so none can be ruled out. */
    if (fault == HF_UNDO_INCOMPLETE && file != NULL &&
        (hf_gc_store_is_remote(store) || is_in_another_plan(store, run, metadata, file)))
        fault = HF_UNDO_MISSING;
    if (status == HF_OK && fault != HF_UNDO_FAULT_COUNT && verdicts->text[fault][0] == '\0')
        snprintf(verdicts->text[fault], sizeof verdicts->text[fault],
                 "%.150s was restored, but %s%.*s", metadata,
                 file != NULL ? "it references the missing file " : "", file != NULL ? 170 : 260,
                 file != NULL ? file : v.reason.text);
    hf_verification_release(&v);
    return status == HF_NOT_FOUND ? HF_OK : status;
}
