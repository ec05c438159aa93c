/* The order of the steps matters: the roots are older than the listing, and a job's own checkpoints
 * are read before the last search for those of other jobs (maintenance/inventory/tree/storage_search.h). */
#include "maintenance/usage/survey.h"

#include "base/uri.h"
#include "loop/clock.h"
#include "maintenance/roots/locations.h"
#include "maintenance/usage/links.h"
#include "maintenance/usage/problems.h"

#include <string.h>

const char *hf_survey_kind_name(enum hf_survey_kind kind)
{
    static const char *const names[] = {"job",    "changelog", "checkpoints", "savepoint",
                                        "ha",     "results",   "trash",       "store",
                                        "mirror", "other"};

    return names[kind];
}

const char *hf_survey_state_name(enum hf_survey_state state)
{
    static const char *const names[] = {"unknown", "running", "suspended", "ended"};

    return names[state];
}

const char *hf_survey_class_name(enum hf_survey_class class)
{
    static const char *const names[] = {"needed",     "reclaimable", "uncertain",
                                        "savepoints", "trash",       "other"};

    return names[class];
}

/* Finds the storage and the path. The root of a bucket has no path of its own, so a name below the
 * URI is looked up. */
static enum hf_status locate(struct hf_surveying *s, struct hf_error *err)
{
    struct hf_survey *survey = &s->is;
    const char *uri = s->options->uri;
    char below[HF_GC_FILES_PATH_MAX];

    if (strlen(uri) >= HF_GC_PATH_MAX / 2)
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", uri);
    if (!hf_uri_is_remote(uri) && hf_uri_local_path(uri) == NULL)
        return hf_error_set(err, HF_INVALID, "'%.300s' is neither a URI nor an absolute path", uri);
    hf_gc_path_in(below, NULL, uri, "x");
    enum hf_status status =
        hf_files_by_uri_find(s->options->storages, below, &survey->files, survey->path, err);
    if (status != HF_OK)
        return status;
    survey->path[strlen(survey->path) - 2] = '\0';
    if (hf_uri_is_remote(uri))
        return hf_gc_path(survey->uri, err, "%.*s", (int)hf_path_size(uri, 0), uri);
    survey->path[hf_path_size(survey->path, 0)] = '\0';
    return hf_gc_path(survey->uri, err, "%s", survey->path[0] != '\0' ? survey->path : "/");
}

static void sum_add(struct hf_survey_sum *sum, struct hf_survey_sum more)
{
    sum->files += more.files;
    sum->bytes += more.bytes;
}

static enum hf_status count_file(void *arg, const struct hf_gc_entry *entry,
                                 enum hf_gc_reason *reason)
{
    static const enum hf_survey_class classes[] = {[HF_GC_KEEP] = HF_SURVEY_NEEDED,
                                                   [HF_GC_DELETE] = HF_SURVEY_RECLAIMABLE,
                                                   [HF_GC_UNCERTAIN] = HF_SURVEY_UNCERTAIN};
    struct hf_survey_directory *d = arg;
    enum hf_survey_class class = classes[hf_gc_reason_verdict(*reason)];

    if (d->kind == HF_SURVEY_SAVEPOINT && class != HF_SURVEY_RECLAIMABLE)
        class = HF_SURVEY_IN_SAVEPOINTS;
    if (entry->kind != HF_GC_DIRECTORY)
        sum_add(&d->sums[class], (struct hf_survey_sum){1, entry->size});
    return HF_OK;
}

static void count(struct hf_survey *survey, struct hf_surveyed *d)
{
    const struct hf_survey_sum total = d->is.total;

    if (d->is.kind < HF_SURVEY_TRASH) {
        hf_records_each(&d->records, count_file, &d->is);
    } else if (d->is.kind == HF_SURVEY_MIRROR) {
        d->is.sums[HF_SURVEY_NEEDED] = total;
    } else {
        d->is.sums[HF_SURVEY_IN_TRASH] = d->trash;
        d->is.sums[HF_SURVEY_NOT_FLINKS] =
            (struct hf_survey_sum){total.files - d->trash.files, total.bytes - d->trash.bytes};
    }
    for (size_t i = 0; i < HF_SURVEY_CLASS_COUNT; i++)
        sum_add(&survey->sums[i], d->is.sums[i]);
}

static enum hf_status classify(struct hf_surveying *s, struct hf_error *err)
{
    enum hf_status status = hf_survey_identify(s, err);

    if (status == HF_OK)
        status = hf_survey_links_open(s, err);
    if (status == HF_OK && s->options->expire != NULL && s->is.unread_source.status == HF_OK)
        s->options->expire(s->options->expire_arg, &s->is);
    if (status == HF_OK)
        status = hf_survey_sweep_jobs(s, err);
    if (status == HF_OK)
        status = hf_survey_links_complete(s, err);
    if (status == HF_OK)
        status = hf_survey_keep_claimed(s, err);
    if (status == HF_OK)
        status = hf_survey_links_read_blocked(s, err);
    if (status == HF_OK)
        status = hf_survey_judge_others(s, err);
    if (status == HF_OK)
        hf_survey_review_jobs(s);
    hf_gc_refs_release(&s->expiring);
    for (size_t i = 0; status == HF_OK && i < s->is.count; i++)
        count(&s->is, HF_SURVEYED(s->is.directories[i]));
    return status == HF_OK && s->options->finds_problems ? hf_survey_find_problems(s, err) : status;
}

static enum hf_status classify_with_roots(struct hf_surveying *s, struct hf_error *err)
{
    struct hf_reference_cache *own = s->options->cache == NULL ? hf_reference_cache_new() : NULL;
    struct hf_location top;
    enum hf_status status = hf_location_init(&top, s->is.uri) ? HF_OK : hf_surveying_no_memory(err);

    s->cache = own != NULL ? own : s->options->cache;
    s->top = &top;
    if (s->options->roots != NULL) {
        memcpy(s->is.not_checked, s->options->roots->not_checked, sizeof s->is.not_checked);
        s->is.services = s->options->roots->services;
    }
    if (status == HF_OK)
        status = classify(s, err);
    hf_survey_links_close(s);
    hf_free(s->owners);
    hf_roots_release(&s->roots);
    hf_location_release(&top);
    hf_reference_cache_free(own);
    s->top = NULL;
    return status;
}

static enum hf_status survey_make(const struct hf_survey_options *options, bool classifies,
                                  struct hf_survey **out, struct hf_error *err)
{
    struct hf_surveying *s = hf_calloc(1, sizeof *s);
    struct hf_error why = {0};

    if (s == NULL)
        return hf_surveying_no_memory(err);
    s->options = options;
    s->is.storages = options->storages;
    s->is.unexplained = "";
    s->is.now_ms = hf_clock_wall_ms();
    hf_gc_refs_init(&s->pins, HF_GC_REFS_MAX);
    enum hf_status status = locate(s, &why);
    if (status == HF_OK)
        status = hf_survey_list(s, classifies, &why);
    if (status == HF_OK && classifies)
        status = classify_with_roots(s, &why);
    if (status != HF_OK) {
        hf_survey_free(&s->is);
        return hf_error_set(err, status, "%s", why.text);
    }
    for (size_t i = 0; i < s->is.count; i++)
        sum_add(&s->is.total, s->is.directories[i]->total);
    s->options = NULL;
    *out = &s->is;
    return HF_OK;
}

enum hf_status hf_survey_run(const struct hf_survey_options *options, struct hf_survey **out,
                             struct hf_error *err)
{
    const struct hf_roots *roots = options->roots;

    if (roots != NULL && roots->incomplete.status != HF_OK)
        return hf_error_set(err, roots->incomplete.status, "%s", roots->incomplete.text);
    return survey_make(options, true, out, err);
}

enum hf_status hf_survey_find(const struct hf_survey_options *options, struct hf_survey **out,
                              struct hf_error *err)
{
    return survey_make(options, false, out, err);
}

const char *hf_survey_awaited_by(const struct hf_survey *survey,
                                 const struct hf_survey_directory *directory)
{
    for (size_t i = 0; directory->unknown_start == NULL && survey->waiting.submitted_ms != 0 &&
                       i < directory->checkpoint_count;
         i++) {
        if (directory->checkpoints[i].written_ms <= survey->waiting.submitted_ms)
            return survey->waiting.text;
    }
    return directory->unknown_start;
}

size_t hf_survey_count_awaited(const struct hf_survey *survey, const char **out_cause)
{
    size_t count = 0;

    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        const char *cause = d->is_postponed ? hf_survey_awaited_by(survey, d) : NULL;
        if (cause != NULL && count++ == 0)
            *out_cause = cause;
    }
    return count;
}

void hf_survey_note_lapse(const struct hf_survey *survey, char not_checked[HF_ERROR_TEXT_MAX])
{
    for (size_t i = 0; i < survey->count; i++) {
        const struct hf_survey_directory *d = survey->directories[i];
        for (size_t k = 0; d->is_expired && k < d->checkpoint_count; k++)
            hf_stored_note_lapse(&survey->waiting, d->checkpoints[k].written_ms, not_checked);
    }
}

void hf_survey_forget_files(struct hf_survey *survey)
{
    for (size_t i = 0; i < survey->count; i++)
        hf_buf_release(&HF_SURVEYED(survey->directories[i])->records.bytes);
}

void hf_survey_free(struct hf_survey *survey)
{
    if (survey == NULL)
        return;
    struct hf_surveying *s = HF_CONTAINER_OF(survey, struct hf_surveying, is);
    HASH_CLEAR(hh, s->by_key);
    hf_survey_forget_files(survey);
    for (size_t i = 0; i < survey->count; i++) {
        struct hf_surveyed *d = HF_SURVEYED(survey->directories[i]);
        hf_free(d->is.checkpoints);
        hf_free(d);
    }
    for (size_t i = 0; i < s->text_count; i++)
        hf_free(s->texts[i]);
    hf_gc_refs_release(&s->pins);
    json_decref(s->runs);
    json_decref(survey->loans);
    hf_free((void *)survey->directories);
    hf_free((void *)s->texts);
    hf_free((void *)s->jobs);
    hf_free((void *)s->is.linked);
    hf_free(s);
}

struct visiting {
    hf_survey_visit visit;
    void *arg;
};

static enum hf_status on_record(void *arg, const struct hf_gc_entry *entry,
                                enum hf_gc_reason *reason)
{
    const struct visiting *v = arg;

    return v->visit(v->arg, entry, *reason);
}

enum hf_status hf_survey_each_file(const struct hf_survey_directory *directory,
                                   hf_survey_visit visit, void *arg)
{
    const struct hf_surveyed *d = HF_SURVEYED((struct hf_survey_directory *)(uintptr_t)directory);

    return hf_records_each(&d->records, on_record, &(struct visiting){visit, arg});
}
