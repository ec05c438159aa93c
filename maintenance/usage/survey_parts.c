#include "maintenance/usage/survey_parts.h"

#include "maintenance/roots/locations.h"
#include "maintenance/storage/denial.h"
#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/inventory/tree/walker.h"
#include "maintenance/usage/layout.h"

#include <stdio.h>
#include <string.h>

enum { SURVEY_DEPTH_MAX = 64 };

enum hf_status hf_surveying_no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "out of memory; specify a subdirectory");
}

enum hf_status hf_surveying_go_on(const struct hf_surveying *s, struct hf_error *err)
{
    if (s->options->go_on == NULL || s->options->go_on(s->options->arg))
        return HF_OK;
    return hf_error_set(err, HF_CANCELED, "cancelled on request");
}

const char *hf_surveying_text(struct hf_surveying *s, const char *text)
{
    if (text[0] == '\0')
        return "";
    if (s->text_count > 0 && strcmp(s->texts[s->text_count - 1], text) == 0)
        return s->texts[s->text_count - 1];
    char **texts = hf_grow((void *)s->texts, s->text_count, sizeof *texts);
    if (texts == NULL)
        return NULL;
    s->texts = texts;
    texts[s->text_count] = hf_strdup(text);
    return texts[s->text_count] != NULL ? texts[s->text_count++] : NULL;
}

void hf_surveying_skip(struct hf_surveying *s, const char *why, bool blocks)
{
    if (s->is.skipped++ == 0 || (blocks && s->blocked == NULL))
        hf_text_copy(s->is.skipped_why, sizeof s->is.skipped_why, why);
    if (blocks)
        s->blocked = s->is.skipped_why;
}

bool hf_surveying_leads_outside(const struct hf_surveying *s, const char *path,
                                char out_target[HF_GC_FILES_PATH_MAX])
{
    struct hf_gc_files *files = s->is.files;

    return files->ops->resolve != NULL && files->ops->resolve(files, path, out_target) &&
           hf_surveying_below(s->is.path, out_target) == NULL;
}

/* A directory above the URI may be the whole file system, so it is not searched. */
bool hf_surveying_follow(struct hf_surveying *s, const char *path, const char *target)
{
    struct hf_error why;

    if (HF_MUTANT(survey_skips_linked_directories))
        return true;
    if (hf_surveying_below(target, s->is.path) != NULL) {
        hf_error_set(&why, HF_UNAVAILABLE,
                     "%.200s is a symbolic link to the parent directory %.200s, which is not read",
                     path, target);
        if (s->blocked == NULL)
            hf_surveying_skip(s, why.text, true);
        return true;
    }
    for (size_t i = 0; i < s->is.linked_count; i++) {
        if (hf_surveying_below(s->is.linked[i], target) != NULL)
            return true;
    }
    const char *copy = hf_surveying_text(s, target);
    const char **linked =
        copy != NULL ? hf_grow((void *)s->is.linked, s->is.linked_count, sizeof *linked) : NULL;
    if (linked == NULL)
        return false;
    s->is.linked = linked;
    linked[s->is.linked_count++] = copy;
    return true;
}

struct hf_surveyed *hf_surveying_find(const struct hf_surveying *s, enum hf_survey_kind kind,
                                      struct hf_bytes path)
{
    char key[HF_GC_FILES_PATH_MAX + 1];
    struct hf_surveyed *d = NULL;

    if (path.size >= HF_GC_FILES_PATH_MAX)
        return NULL;
    key[0] = (char)('a' + kind);
    memcpy(key + 1, path.data, path.size);
    HASH_FIND(hh, s->by_key, key, path.size + 1, d);
    return d;
}

const char *hf_surveying_below(const char *top, const char *path)
{
    size_t size = hf_path_size(top, 0);

    if (strncmp(path, top, size) != 0 || (path[size] != '/' && path[size] != '\0'))
        return NULL;
    return path + size + (path[size] == '/');
}

static int by_id(const void *id, const void *checkpoint)
{
    const uint64_t one = *(const uint64_t *)id;
    const uint64_t other = ((const struct hf_survey_checkpoint *)checkpoint)->id;

    return (one > other) - (one < other);
}

struct hf_survey_checkpoint *hf_surveyed_checkpoint(const struct hf_surveyed *d, uint64_t id)
{
    struct hf_survey_checkpoint *all = d->is.checkpoints;
    size_t i = hf_search(&id, all, d->is.checkpoint_count, sizeof *all, by_id);

    return i < d->is.checkpoint_count && all[i].id == id ? &all[i] : NULL;
}

static const char *join(const char *top, const char *path, char out[HF_GC_FILES_PATH_MAX])
{
    /* The listing has checked that the result fits. */
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s%s%s", top, path[0] != '\0' || top[0] == '\0' ? "/" : "",
             path);
    return out;
}

const char *hf_survey_uri(const struct hf_survey *survey,
                          const struct hf_survey_directory *directory,
                          char out[HF_GC_FILES_PATH_MAX])
{
    return join(strcmp(survey->uri, "/") != 0 ? survey->uri : "", directory->path, out);
}

const char *hf_survey_path(const struct hf_survey *survey,
                           const struct hf_survey_directory *directory,
                           char out[HF_GC_FILES_PATH_MAX])
{
    return join(survey->path, directory->path, out);
}

/* ---------------------------------------------------------------------------- the walk */

struct walking {
    struct hf_surveying *s;
    bool reports;
    hf_gc_visit visit;
    void *arg;
};

/* With `skips_state`, a link in the place of one of Flink's directories counts as that directory,
 * because the readers of checkpoints follow it. */
static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    const struct walking *w = arg;

    if (entry->kind != HF_GC_OTHER || !w->s->options->skips_state)
        return w->visit(w->arg, entry);
    const struct hf_layout layout =
        hf_layout_of(HF_BYTES_OF_STRING(entry->path), strlen(w->s->is.path), true);
    struct hf_gc_entry linked = *entry;
    if (layout.is_certain && layout.kind != HF_SURVEY_OTHER)
        linked.kind = HF_GC_DIRECTORY;
    return w->visit(w->arg, &linked);
}

/* Whether --unrelated names a directory that may not be read. */
static bool is_excluded(const struct hf_surveying *s, const char *path, const struct hf_error *why)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_location directory;

    if (s->options->roots == NULL || !hf_storage_is_denial(why) ||
        !hf_stored_uri(s->is.uri, path, uri) || !hf_location_init(&directory, uri))
        return false;
    const bool result =
        hf_services_is_unrelated_directory(&s->options->roots->services, directory.resolved);
    hf_location_release(&directory);
    return result;
}

/* With `skips_state`, a job whose directory cannot be listed is still found, and the reader of its
 * checkpoints reports the failure. */
static enum hf_status on_failure(void *arg, const struct hf_tree_directory *d,
                                 const struct hf_error *why)
{
    const struct walking *w = arg;

    if (d->is_added && !d->is_incomplete)
        return why->status;
    if (d->is_named_job && w->s->options->skips_state)
        return w->visit(w->arg, &(struct hf_gc_entry){.path = d->path, .kind = HF_GC_DIRECTORY});
    if ((w->reports || w->s->blocked == NULL) && !is_excluded(w->s, d->path, why))
        hf_surveying_skip(w->s, why->text, true);
    return HF_OK;
}

static bool goes_on(void *arg)
{
    const struct hf_survey_options *options = ((struct walking *)arg)->s->options;

    return options->go_on == NULL || options->go_on(options->arg);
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
    struct hf_tree_walk walk = {.files = s->is.files,
                                .goal = skips_state ? HF_TREE_DIRECTORIES : HF_TREE_FILES,
                                .depth_max = SURVEY_DEPTH_MAX,
                                .entry = on_entry,
                                .failed = on_failure,
                                .go_on = goes_on,
                                .arg = &(struct walking){s, reports, visit, arg}};

    take_omitted(s, false);
    enum hf_status status = hf_tree_add(&walk, directory, !s->options->is_shallow, err);
    take_omitted(s, reports && !skips_state);
    hf_tree_walk_release(&walk);
    return status;
}
