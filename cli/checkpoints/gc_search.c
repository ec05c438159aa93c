#include "cli/checkpoints/gc_search.h"

#include "base/date.h"
#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "cli/common/flink_access.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "maintenance/executor/history.h"
#include "maintenance/executor/local_place.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/files_by_uri.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/sweep/target.h"
#include "maintenance/executor/retirement_note.h"

#include <string.h>

enum { PLACES_AT_ONCE = 16 };

struct search {
    const struct hf_cli *cli;
    const char *id; /* NULL: all runs that can be undone */
    json_t *list;
    json_t *found;  /* the place of `id` */
    json_t *listed; /* by `.holdfast` and ID */
    size_t unread;
    struct hf_error first_unread;
    /* The places that share their storage access. */
    const json_t *round;
    struct hf_files_by_uri storages;
};

struct reading {
    struct search *search;
    json_t *place;
    struct hf_gc_store store;
};

static bool has(const json_t *place, const char *key)
{
    return json_object_get(place, key) != NULL;
}

enum hf_status hf_gc_search_access(const struct hf_cli *cli, const json_t *place,
                                   struct hf_cli *out, json_t **out_access, struct hf_error *err)
{
    const char *flink_conf = hf_cli_text(place, "flink_conf", NULL);

    *out = *cli;
    if (cli->opt.config != NULL || cli->opt.flink_conf != NULL)
        return HF_OK;
    out->opt.config = hf_cli_text(place, "config", NULL);
    if (flink_conf != NULL && hf_flink_access_read(flink_conf, out_access, err) != HF_OK)
        return err->status;
    out->flink_access = *out_access;
    return HF_OK;
}

/* ---------------------------------------------------------------------------- one place */

static enum hf_status stop_below(void *arg, const struct hf_gc_plan_entry *entry)
{
    return hf_path_is_below(entry->path, hf_cli_text(arg, "below", "")) ? HF_EXISTS : HF_OK;
}

static bool counts(struct reading *r, const struct hf_gc_history *run)
{
    const char *below = hf_cli_text(r->place, "below", NULL);
    struct hf_gc_plan_head head;
    struct hf_error ignored;

    if (below == NULL)
        return !has(r->place, "above") || run->head.is_tree;
    if (!run->head.is_tree)
        return hf_gc_history_is_of(run, below);
    return hf_gc_plan_read(&r->store, run->id, &head, stop_below, r->place, &ignored) == HF_EXISTS;
}

static enum hf_status on_run(void *arg, const struct hf_gc_history *run)
{
    struct reading *r = arg;
    struct search *s = r->search;
    const char *job = strrchr(run->head.roots[0], '/');
    const char *folder = hf_cli_text(r->place, "folder", "");
    char text[HF_GC_FILES_PATH_MAX];
    uint64_t at_ms = 0;

    if (!run->head.trash ||
        (strcmp(run->state, "done") != 0 && strcmp(run->state, "interrupted") != 0) ||
        !counts(r, run) ||
        hf_gc_path(text, NULL, "%s%s %s", hf_files_object_uri(r->store.files), r->store.home,
                   run->id) != HF_OK ||
        has(s->listed, text))
        return HF_OK;
    json_object_set_new_nocheck(s->listed, text, json_true());
    hf_date_parse(run->head.created, &at_ms);
    json_t *note = hf_retirement_note_get(&r->store, run->id);
    json_array_append_new(
        s->list, json_pack("{s:s, s:s, s:s?, s:n, s:s, s:I, s:o*}", "id",
                           hf_cli_text(note, "trash", run->id), "what",
                           note != NULL ? "cluster files" : "gc run", "job",
                           job != NULL && !run->head.inside ? job + 1 : NULL, "cluster", "folder",
                           hf_uri_canonical(folder, text, sizeof text) ? text : folder, "at_ms",
                           (json_int_t)at_ms, "files", note));
    return HF_OK;
}

static enum hf_status store_read(struct reading *r, struct hf_error *err)
{
    struct search *s = r->search;
    struct hf_gc_history run;

    if (s->id == NULL)
        return hf_gc_history_list(&r->store, HF_GC_ALL_HEADS, on_run, r, err);
    enum hf_status status = hf_gc_history_read(&r->store, s->id, HF_GC_HEADS, &run, err);
    if (status == HF_OK && counts(r, &run) && s->found == NULL)
        s->found = json_incref(r->place);
    return status;
}

/* Reads only this machine's files, which for remote storage are the copies of this user's plans. A user
 * without a state directory has none. */
static enum hf_status store_init(struct reading *r, const char *uri, struct hf_error *err)
{
    char state[HF_GC_FILES_PATH_MAX];
    char place[HF_GC_FILES_PATH_MAX];

    if (hf_cli_state_dir(r->search->cli, state, err) != HF_OK)
        snprintf(state, sizeof state, "/nonexistent");
    enum hf_status status = hf_gc_target_place(uri, state, place, err);
    if (status == HF_OK)
        hf_gc_store_init(&r->store, place);
    return status;
}

/* A directory without runs may be one that is not mounted here. */
static enum hf_status check_present(struct reading *r, const char *folder, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;

    if (!has(r->place, "registered") || hf_uri_is_remote(folder) ||
        hf_files_by_uri_find(&r->search->storages, folder, &files, path, err) != HF_OK ||
        files->ops->stat(files, path, &entry, err) != HF_NOT_FOUND)
        return HF_OK;
    return hf_error_set(err, HF_NOT_FOUND, "it does not exist or is not mounted here");
}

static enum hf_status place_read(struct reading *r, struct hf_error *err)
{
    struct search *s = r->search;
    const char *folder = hf_cli_text(r->place, "folder", "");
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;

    enum hf_status status = hf_gc_path_in(uri, err, folder, "x");
    if (status == HF_OK)
        status = store_init(r, uri, err);
    if (status != HF_OK)
        return status;
    status = hf_files_by_uri_find(&s->storages, uri, &files, path, err);
    if (status == HF_OK && hf_files_object_is_silent(files))
        status = hf_error_set(err, HF_UNAVAILABLE, "its storage does not respond");
    if (status == HF_OK) {
        hf_gc_store_attach(&r->store, files, path);
        status = store_read(r, err);
    }
    if (status != HF_OK && hf_uri_is_remote(uri) && has(r->place, "noted") &&
        !hf_gc_store_is_remote(&r->store))
        (void)!store_read(r, &ignored);
    return status == HF_OK ? check_present(r, folder, err) : status;
}

/* Directories above the known ones often may not be listed. */
static enum hf_status place_task(void *arg, size_t index, struct hf_error *err)
{
    struct search *s = arg;
    struct reading r = {.search = s, .place = json_array_get(s->round, index)};

    enum hf_status status = s->found == NULL ? place_read(&r, err) : HF_OK;
    if (status != HF_OK && !has(r.place, "above") && s->unread++ == 0)
        hf_error_set(&s->first_unread, status, "%.150s: %.300s", hf_cli_text(r.place, "folder", ""),
                     err->text);
    return HF_OK;
}

/* ---------------------------------------------------------------------------- all places */

/* Without settings, a cloud's default credentials can take long to fail. They are tried only where
 * this user has used them or names the directory, and for a run of the daemon that is asked for by its ID. */
static void round_read(struct search *s, const json_t *round)
{
    const json_t *first = json_array_get(round, 0);
    hf_auto_free struct hf_config *config = NULL;
    json_auto_t *access = NULL;
    struct hf_error err = {0};
    struct hf_cli cli;

    if (first == NULL || s->found != NULL)
        return;
    enum hf_status status = hf_gc_search_access(s->cli, first, &cli, &access, &err);
    if (status == HF_OK)
        status = hf_cli_config(&cli, &config, &err);
    if (status != HF_OK && !has(first, "noted") && s->unread++ == 0)
        s->first_unread = err;
    if (status == HF_OK && config == NULL &&
        (has(first, "noted") || has(first, "named") || has(first, "below") ||
         (s->id != NULL && strstr(s->id, "-auto") != NULL)) &&
        (config = hf_calloc(1, sizeof *config)) != NULL)
        hf_config_init(config);
    s->round = round;
    s->storages = (struct hf_files_by_uri){.config = config};
    (void)!hf_concurrent_each_limited(json_array_size(round), PLACES_AT_ONCE, place_task, s, &err);
    hf_files_by_uri_release(&s->storages);
}

static void search(struct search *s, const json_t *places)
{
    json_auto_t *listed = json_object();
    json_auto_t *rounds = json_object();
    const char *key;
    json_t *each;
    size_t i;

    s->listed = listed;
    json_array_foreach(places, i, each)
    {
        json_auto_t *name =
            json_sprintf("%d\n%s\n%s", has(each, "noted"), hf_cli_text(each, "config", ""),
                         hf_cli_text(each, "flink_conf", ""));
        key = json_string_value(name);
        if (!has(rounds, key))
            json_object_set_new(rounds, key, json_array());
        json_array_append(json_object_get(rounds, key), each);
    }
    json_object_foreach(rounds, key, each) round_read(s, each);
}

enum hf_status hf_gc_search_list(const struct hf_cli *cli, const json_t *places, json_t *list,
                                 struct hf_error *err)
{
    struct search s = {.cli = cli, .list = list};

    search(&s, places);
    if (s.unread == 0)
        return HF_OK;
    return hf_error_set(err, s.first_unread.status, "the GC runs in %zu %s not listed: %s",
                        s.unread, s.unread == 1 ? "directory are" : "directories are",
                        s.first_unread.text);
}

/* This user's own runs are found without a request. */
static json_t *find_local(struct search *s, const json_t *places)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct reading r = {.search = s};
    struct hf_error ignored;

    for (size_t i = 0; s->found == NULL && i < json_array_size(places); i++) {
        r.place = json_array_get(places, i);
        if (has(r.place, "noted") &&
            hf_gc_path_in(uri, &ignored, hf_cli_text(r.place, "folder", ""), "x") == HF_OK &&
            store_init(&r, uri, &ignored) == HF_OK)
            (void)!store_read(&r, &ignored);
    }
    return s->found;
}

json_t *hf_gc_search_find(const struct hf_cli *cli, const json_t *places, const char *id)
{
    struct search s = {.cli = cli, .id = id};

    if (find_local(&s, places) == NULL)
        search(&s, places);
    return s.found;
}
