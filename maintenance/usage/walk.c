/* The one walk over a tree. A bucket is listed with one flat listing. A mounted file system is listed
 * directory by directory, so that one without read permission does not end the listing. So is any
 * storage with `skips_state`, which does not enter the directories of state files. */
#include "maintenance/usage/survey_parts.h"

#include "maintenance/usage/layout.h"

#include <stdio.h>
#include <string.h>

enum { SURVEY_DEPTH_MAX = 64 };

struct walk {
    struct hf_surveying *s;
    bool is_flat;
    bool skips_state;
    bool reports;
    hf_gc_visit visit;
    void *arg;
    /* The visitor has failed, and not the storage. */
    struct hf_error stop;
};

/* One directory. Its subdirectories are entered after its listing has ended. */
struct level {
    struct walk *w;
    char path[HF_GC_FILES_PATH_MAX];
    size_t size;
    size_t depth;
    size_t entries;
    /* Their paths are names, and are owned. */
    struct hf_gc_entry *subdirectories;
    size_t count;
    bool has_checkpoint;
    bool has_state_file;
};

static enum hf_status stop(struct walk *w, enum hf_status status)
{
    if (w->stop.status == HF_OK)
        w->stop.status = status;
    return status;
}

/* Appends `name` to the level's path for the call. */
static enum hf_status pass_on(struct level *l, const struct hf_gc_entry *entry, const char *name)
{
    struct walk *w = l->w;
    struct hf_gc_entry absolute = *entry;

    if (name != NULL) {
        l->path[l->size] = '/';
        memcpy(l->path + l->size + 1, name, strlen(name) + 1);
    }
    absolute.path = l->path;
    enum hf_status status = hf_surveying_go_on(w->s, &w->stop);
    if (status == HF_OK)
        status = w->visit(w->arg, &absolute);
    l->path[l->size] = '\0';
    return stop(w, status);
}

static enum hf_status subdirectory_add(struct level *l, const struct hf_gc_entry *entry)
{
    struct hf_gc_entry *all = hf_grow(l->subdirectories, l->count, sizeof *all);
    uint64_t id;

    if (all != NULL)
        l->subdirectories = all;
    const char *name = all != NULL ? hf_strdup(entry->path) : NULL;
    if (name == NULL)
        return hf_surveying_no_memory(&l->w->stop);
    all[l->count] = *entry;
    all[l->count++].path = name;
    l->has_checkpoint = l->has_checkpoint || hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id);
    return HF_OK;
}

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct level *l = arg;
    const struct walk *w = l->w;
    const struct hf_bytes name = HF_BYTES_OF_STRING(entry->path);

    l->entries++;
    /* The rest of the room is for the storage's part of a URI. */
    if (l->size + name.size >= HF_GC_PATH_MAX) {
        hf_surveying_skip(w->s, "a path is too long (limit HF_GC_PATH_MAX)", true);
        return HF_OK;
    }
    if (w->skips_state ? entry->kind != HF_GC_FILE : !w->is_flat && entry->kind == HF_GC_DIRECTORY)
        return subdirectory_add(l, entry);
    if (!w->skips_state || strcmp(entry->path, "_metadata") == 0)
        return pass_on(l, entry, entry->path);
    l->has_state_file =
        hf_layout_is_shared_file((struct hf_bytes){(uint8_t *)l->path, l->size}, name);
    return l->has_state_file ? HF_EXISTS : HF_OK;
}

static enum hf_status descend(void *arg, size_t index, struct hf_error *err);

static enum hf_status level_walk(struct level *l, struct hf_error *err)
{
    struct hf_gc_files *files = l->w->s->is.files;
    char directory[HF_GC_PATH_MAX + 1];

    snprintf(directory, sizeof directory, "%.*s", HF_GC_PATH_MAX, l->size > 0 ? l->path : "/");
    enum hf_status status = files->ops->list(files, directory, l->w->is_flat, on_entry, l, err);
    if (l->has_state_file)
        status = HF_OK;
    else if (status == HF_OK && l->count > 0)
        status = hf_gc_files_each(files, l->count, descend, l, err);
    for (size_t i = 0; i < l->count; i++)
        hf_free((void *)(uintptr_t)l->subdirectories[i].path);
    hf_free(l->subdirectories);
    return status;
}

/* Only fsck writes to lost+found, so that directory has no checkpoint. With `skips_state`, a job whose
 * directory cannot be listed is still found, and the reader of its checkpoints reports the failure. */
static enum hf_status descend(void *arg, size_t index, struct hf_error *err)
{
    const struct level *above = arg;
    struct walk *w = above->w;
    struct hf_gc_entry entry = above->subdirectories[index];
    const bool is_job = w->skips_state && hf_gc_job_is_valid(HF_BYTES_OF_STRING(entry.path));
    hf_auto_free struct level *l = hf_calloc(1, sizeof *l);

    if (l == NULL)
        return hf_surveying_no_memory(&w->stop);
    l->w = w;
    l->depth = above->depth + 1;
    l->size = (size_t)snprintf(l->path, sizeof l->path, "%.*s/%s", (int)above->size, above->path,
                               entry.path);
    const bool is_skipped =
        w->skips_state && hf_layout_has_only_state((struct hf_bytes){(uint8_t *)l->path, l->size},
                                                   above->has_checkpoint);
    if (is_skipped || entry.kind == HF_GC_OTHER) {
        entry.kind = is_skipped || is_job ? HF_GC_DIRECTORY : HF_GC_OTHER;
        return pass_on(l, &entry, NULL);
    }
    enum hf_status status =
        l->depth <= SURVEY_DEPTH_MAX
            ? level_walk(l, err)
            : hf_error_set(err, HF_TOO_LARGE, "%.300s: more than %d nested directories", l->path,
                           SURVEY_DEPTH_MAX);
    if (w->stop.status != HF_OK || status == HF_NOT_FOUND)
        return w->stop.status;
    if (status == HF_OK ? l->entries == 0 || l->has_state_file : is_job)
        return pass_on(l, &entry, NULL);
    if (status != HF_OK && strcmp(entry.path, "lost+found") != 0 &&
        (w->reports || w->s->blocked == NULL))
        hf_surveying_skip(w->s, err->text, true);
    return HF_OK;
}

/* A bucket does not list objects whose names are not paths. */
static void take_omitted(struct hf_surveying *s, bool reports)
{
    struct hf_gc_files *files = s->is.files;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_error why;

    if (files->ops->take_omitted == NULL || !files->ops->take_omitted(files, uri, sizeof uri) ||
        !reports)
        return;
    hf_error_set(&why, HF_UNAVAILABLE,
                 "objects whose names are not valid paths are not counted, such as %.400s", uri);
    hf_surveying_skip(s, why.text, false);
}

enum hf_status hf_survey_walk(struct hf_surveying *s, const char *directory, bool reports,
                              hf_gc_visit visit, void *arg, struct hf_error *err)
{
    const bool skips_state = s->options->skips_state;
    struct walk w = {.s = s,
                     .is_flat = s->is.files->ops->resolve == NULL && !skips_state,
                     .skips_state = skips_state,
                     .reports = reports,
                     .visit = visit,
                     .arg = arg};
    struct level top = {.w = &w, .size = strlen(directory)};
    struct hf_error why = {0};

    if (top.size >= HF_GC_PATH_MAX)
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", directory);
    memcpy(top.path, directory, top.size + 1);
    take_omitted(s, false);
    enum hf_status status = level_walk(&top, &why);
    take_omitted(s, reports && !skips_state);
    if (w.stop.status != HF_OK)
        return hf_error_set(err, w.stop.status, "%s",
                            w.stop.text[0] != '\0' ? w.stop.text : hf_status_text(w.stop.status));
    return status == HF_OK ? HF_OK : hf_error_set(err, status, "%s", why.text);
}
