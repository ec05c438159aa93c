#include "maintenance/usage/problems.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "maintenance/executor/work_dir.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/usage/layout.h"
#include "maintenance/verify/verifier.h"

#include <inttypes.h>
#include <string.h>

/* What the listing shows of a run. */
enum { HAS_PLAN = 1, HAS_TRASH = 2, HAS_END_MARK = 4 };

static const char HOME[] = "/.holdfast/";

bool hf_survey_note_run(struct hf_surveying *s, const char *path)
{
    const char *home = strstr(path, HOME);
    const char *kind = home + sizeof HOME - 1;
    const bool is_trash = strncmp(kind, "trash/", 6) == 0;
    char key[HF_GC_FILES_PATH_MAX];

    if (!is_trash && strncmp(kind, "plans/", 6) != 0)
        return true;
    const char *id = kind + 6;
    const char *name = strchr(id, '/');
    if (name == NULL)
        return true;
    snprintf(key, sizeof key, "%.*s/%.*s", (int)(home - path), path, (int)(name - id), id);
    const bool is_end = strcmp(name, "/done") == 0 || strcmp(name, "/undone") == 0 ||
                        strncmp(name, "/purg", 5) == 0;
    const json_int_t fact = is_trash ? HAS_TRASH : is_end ? HAS_END_MARK : HAS_PLAN;
    json_t *facts = json_object_get(s->runs, key);
    if (facts != NULL)
        return json_integer_set(facts, json_integer_value(facts) | fact) == 0;
    if (s->runs == NULL)
        s->runs = json_object();
    return !hf_gc_store_id_is_valid(strrchr(key, '/') + 1) ||
           json_object_set_new_nocheck(s->runs, key, json_integer(fact)) == 0;
}

/* False: the URI is on another storage. */
static bool path_of(const struct hf_surveying *s, const char *uri, char out[HF_GC_FILES_PATH_MAX])
{
    return s->is.files == hf_files_folder() ? hf_files_folder_path(uri, out) != NULL
                                            : hf_files_object_path(s->is.files, uri, out);
}

/* ---------------------------------------------------------------------------- the listing */

void hf_survey_wanted_init(struct hf_survey_wanted *w, struct hf_surveying *s, const char *folder)
{
    *w = (struct hf_survey_wanted){.s = s, .folder = folder};
    hf_gc_refs_init(&w->paths, HF_GC_REFS_MAX);
}

/* Only the files of jobs and savepoints are looked for. */
static enum hf_status enter_parent(struct hf_survey_wanted *w,
                                   const struct hf_metadata_handle *handle)
{
    const bool is_relative = handle->kind == HF_METADATA_RELATIVE;
    const size_t top = strlen(w->s->is.path);
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];

    w->is_last_listed = false;
    if (hf_gc_path(is_relative ? path : uri, NULL, "%s%s%.*s", is_relative ? w->folder : "",
                   is_relative ? "/" : "", (int)handle->path.size, handle->path.data) != HF_OK ||
        (!is_relative && !path_of(w->s, uri, path)) ||
        hf_surveying_below(w->s->is.path, path) == NULL || path[top] == '\0')
        return HF_OK;
    const struct hf_layout layout = hf_layout_of(HF_BYTES_OF_STRING(path), top, false);
    if (layout.kind != HF_SURVEY_JOB && layout.kind != HF_SURVEY_SAVEPOINT)
        return HF_OK;
    w->is_last_listed = true;
    w->parent_size = (size_t)(strrchr(path, '/') - path) - top;
    memcpy(w->path, path + top + 1, w->parent_size);
    const size_t skip = top + (layout.size > top);
    struct hf_surveyed *d = hf_surveying_find(
        w->s, layout.kind, (struct hf_bytes){(const uint8_t *)path + skip, layout.size - skip});
    for (size_t i = 0; d != NULL && i < w->directory_count; i++)
        d = w->directories[i] != d ? d : NULL;
    if (d == NULL)
        return HF_OK;
    struct hf_surveyed **all = hf_grow((void *)w->directories, w->directory_count, sizeof *all);
    if (all == NULL)
        return HF_NO_MEMORY;
    w->directories = all;
    all[w->directory_count++] = d;
    return HF_OK;
}

enum hf_status hf_survey_wanted_add(struct hf_survey_wanted *w,
                                    const struct hf_metadata_handle *handle)
{
    if (handle->kind == HF_METADATA_INLINE || handle->path.size == 0)
        return HF_OK;
    const uint8_t *slash = memrchr(handle->path.data, '/', handle->path.size);
    const size_t size = slash != NULL ? (size_t)(slash + 1 - handle->path.data) : 0;
    const size_t name_size = handle->path.size - size;
    const struct hf_gc_ref parent = hf_gc_ref_of((struct hf_bytes){handle->path.data, size});
    enum hf_status status = HF_OK;

    if (parent.high != w->last_parent.high || parent.low != w->last_parent.low)
        status = enter_parent(w, handle);
    w->last_parent = parent;
    if (status != HF_OK || !w->is_last_listed || w->parent_size + name_size > sizeof w->path)
        return status;
    memcpy(w->path + w->parent_size, handle->path.data + size, name_size);
    status = hf_gc_refs_add(&w->paths,
                            (struct hf_bytes){(uint8_t *)w->path, w->parent_size + name_size});
    return status == HF_NO_MEMORY ? status : HF_OK;
}

struct counting {
    struct hf_survey_wanted *w;
    size_t found;
};

static enum hf_status count_wanted(void *arg, const struct hf_gc_entry *entry,
                                   enum hf_gc_reason *reason)
{
    struct counting *c = arg;
    struct hf_survey_wanted *w = c->w;
    const size_t size = strlen(entry->path);

    (void)reason;
    memcpy(w->path + w->parent_size, entry->path, size); /* the listing has checked that it fits */
    c->found +=
        hf_gc_refs_has(&w->paths, (struct hf_bytes){(uint8_t *)w->path, w->parent_size + size});
    return HF_OK;
}

bool hf_survey_wanted_end(struct hf_survey_wanted *w)
{
    struct counting c = {w, 0};

    for (size_t i = 0; i < w->directory_count; i++) {
        const char *path = w->directories[i]->is.path;
        w->parent_size =
            (size_t)snprintf(w->path, sizeof w->path, "%s%s", path, path[0] != '\0' ? "/" : "");
        hf_records_each(&w->directories[i]->records, count_wanted, &c);
    }
    const bool has_all = c.found >= w->paths.count;
    hf_gc_refs_release(&w->paths);
    hf_free((void *)w->directories);
    return has_all;
}

/* ---------------------------------------------------------------------------- the problems */

/* `key` is that of s->runs. */
static void name_run(struct hf_surveying *s, struct hf_survey_directory *d, const char *key)
{
    const char *id = strrchr(key, '/') + 1;
    const size_t top = strlen(s->is.path);
    char uri[HF_GC_FILES_PATH_MAX];

    if ((size_t)(id - 1 - key) < top ||
        hf_gc_path(uri, NULL, "%s%.*s", s->is.uri, (int)(id - 1 - key - top), key + top) != HF_OK)
        return;
    d->run = hf_text_or(hf_surveying_text(s, id), "");
    d->run_folder = hf_text_or(hf_surveying_text(s, uri), "");
}

static void find_run(struct hf_surveying *s, struct hf_survey_directory *d, const char *missing)
{
    char trash[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_error ignored;
    const char *key;
    json_t *facts;

    json_object_foreach(s->runs, key, facts)
    {
        const char *id = strrchr(key, '/') + 1;
        const size_t size = (size_t)(id - key);
        if ((json_integer_value(facts) & HAS_TRASH) != 0 && strncmp(missing, key, size) == 0 &&
            hf_gc_path(trash, NULL, "%.*s.holdfast/trash/%s/%s", (int)size, key, id,
                       missing + size) == HF_OK &&
            s->is.files->ops->stat(s->is.files, trash, &entry, &ignored) == HF_OK) {
            name_run(s, d, key);
            return;
        }
    }
}

/* A checkpoint that its job has subsumed meanwhile has no `_metadata`, which Flink deletes first. */
static enum hf_status verify_suspect(void *arg, size_t index, struct hf_error *err)
{
    struct hf_surveying *s = arg;
    struct hf_survey_directory *d = s->is.directories[index];
    char uri[HF_GC_FILES_PATH_MAX + 32];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_verification result;
    struct hf_verification again;

    if (!HF_SURVEYED(d)->may_lack_files)
        return HF_OK;
    const uint64_t id = d->newest->id;
    const size_t size = strlen(hf_survey_uri(&s->is, d, uri));
    if (id != 0 || d->kind == HF_SURVEY_JOB)
        snprintf(uri + size, sizeof uri - size, "/chk-%" PRIu64, id);
    struct hf_verifier *verifier = hf_verifier_new(s->is.storages);
    hf_verify_checkpoint(verifier, uri, &result);
    const bool exists = hf_verify_metadata(verifier, uri, &again);
    hf_verification_release(&again);
    hf_verifier_free(verifier);
    if (exists && result.verdict == HF_NOT_RESTORABLE) {
        struct hf_error text;
        hf_error_set(&text, HF_CORRUPT, "%.200s is not restorable: %.290s", uri,
                     result.reason.text);
        d->problem = hf_text_or(hf_surveying_text(s, text.text), "a checkpoint is not restorable");
        if (path_of(s, hf_json_text(json_array_get(result.problems, 0), "path"), path))
            find_run(s, d, path);
    }
    hf_verification_release(&result);
    return hf_surveying_go_on(s, err);
}

static void note_interrupted(struct hf_surveying *s, const char *key)
{
    const char *id = strrchr(key, '/') + 1;
    const size_t skip = strlen(s->is.path) + 1;
    char path[HF_GC_FILES_PATH_MAX];

    if ((size_t)(id - key) < skip)
        return;
    snprintf(path, sizeof path, "%.*s.holdfast", (int)((size_t)(id - key) - skip), key + skip);
    struct hf_surveyed *d = hf_surveying_find(s, HF_SURVEY_TRASH, HF_BYTES_OF_STRING(path));
    if (d == NULL || strcmp(d->is.run, id) > 0) /* the newest one is named */
        return;
    snprintf(path, sizeof path, "run %s was interrupted, or is still running", id);
    d->is.problem = hf_text_or(hf_surveying_text(s, path), "a run was interrupted");
    name_run(s, &d->is, key);
}

enum hf_status hf_survey_find_problems(struct hf_surveying *s, struct hf_error *err)
{
    const char *key;
    json_t *facts;

    json_object_foreach(s->runs, key, facts)
    {
        if (json_integer_value(facts) == (HAS_PLAN | HAS_TRASH))
            note_interrupted(s, key);
    }
    return hf_concurrent_each(s->is.count, verify_suspect, s, err);
}
