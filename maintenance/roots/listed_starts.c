#include "maintenance/roots/listed_starts.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/roots/ha_pointers.h"
#include "maintenance/roots/root_reader.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/mounts.h"

#include <stdio.h>
#include <string.h>

struct hf_listed_starts {
    struct hf_references_options options;
    struct hf_roots roots;
    /* The first local directory that is cleaned; "": none. */
    char cleaned[HF_GC_FILES_PATH_MAX];
    /* NULL until they are asked for. The second is {name of a job's directory: {restore path in it: [index of a root]}}. */
    json_t *found, *by_directory;
    /* The roots with `workload`, and the inaccessible job graphs, whose job has no checkpoint. Those without a directory come first. */
    struct unknown_start {
        const struct hf_root *root;
        struct hf_location directory;
        /* The result of listing it. HF_NOT_FOUND: it is empty or missing. */
        enum hf_status listing;
    } * unknown;
    size_t unknown_count;
};

struct hf_listed_starts *hf_listed_starts_new(struct hf_files_by_uri *storages,
                                              struct hf_reference_cache *cache)
{
    struct hf_listed_starts *s = hf_calloc(1, sizeof *s);

    if (s != NULL)
        s->options = (struct hf_references_options){.storages = storages, .cache = cache};
    return s;
}

static void forget_roots(struct hf_listed_starts *s)
{
    hf_roots_release(&s->roots);
    json_decref(s->found);
    json_decref(s->by_directory);
    s->found = s->by_directory = NULL;
    while (s->unknown_count > 0)
        hf_location_release(&s->unknown[--s->unknown_count].directory);
    hf_free(s->unknown);
    s->unknown = NULL;
}

void hf_listed_starts_free(struct hf_listed_starts *s)
{
    if (s == NULL)
        return;
    forget_roots(s);
    hf_free(s);
}

void hf_listed_starts_take(struct hf_listed_starts *s, const struct hf_roots *roots)
{
    forget_roots(s);
    for (const struct hf_root *root = roots->at; root < roots->at + roots->count; root++) {
        if (root->kind != HF_ROOT_BORROWER && root->cluster[0] != '\0')
            hf_roots_add(&s->roots, root);
    }
}

void hf_listed_starts_cover(struct hf_listed_starts *s, const char *uri)
{
    const char *path = hf_uri_local_path(uri);

    if (path != NULL && s->cleaned[0] == '\0')
        hf_text_copy(s->cleaned, sizeof s->cleaned, path);
}

/* False: the root is a handle that cannot be read, which hf_references_read reports. */
static bool snapshot_of(struct hf_root_reader *r, const struct hf_root *root,
                        char out[HF_GC_FILES_PATH_MAX], bool *out_is_linked)
{
    char pointer[HF_GC_FILES_PATH_MAX];
    uint64_t started_ms;

    hf_text_copy(pointer, sizeof pointer, root->uri);
    if (root->kind == HF_ROOT_HANDLE &&
        hf_root_read_handle(r, root, pointer, &started_ms) != HF_ROOT_READ)
        return false;
    *out_is_linked =
        hf_ha_pointer_snapshot(&(struct hf_ha_path){.kind = HF_HA_PATH_OTHER}, pointer, out);
    return true;
}

static bool has_snapshot(const struct hf_root *root)
{
    return (root->kind == HF_ROOT_CHECKPOINT || root->kind == HF_ROOT_HANDLE) &&
           root->workload[0] == '\0';
}

/* The daemon reports no restore path once Flink has listed that snapshot as a checkpoint. */
static bool may_be_start(const struct hf_root *root)
{
    return has_snapshot(root) &&
           (!hf_root_has_checkpoint(root) ||
            (root->kind == HF_ROOT_CHECKPOINT && root->state != HF_ROOT_DECLARED));
}

static bool is_on_root_file_system(const char *path)
{
    char mount[HF_GC_FILES_PATH_MAX];

    return !hf_mount_point_of(path, mount) || strcmp(mount, "/") == 0;
}

/* A snapshot on a shared volume is taken to be the one that the job sees at that path. */
static bool is_doubtful(const struct hf_listed_starts *s, const char *snapshot)
{
    return hf_ha_pointer_is_unknown(snapshot) &&
           (!hf_ha_pointer_is_plain(snapshot) ||
            (is_on_root_file_system(snapshot) && !is_on_root_file_system(s->cleaned)));
}

/* Until a workload's JobManager leads its cluster on the plugin, the job there may be of a previous owner, or of another
 * daemon than its own. */
static bool has_registered(const struct hf_listed_starts *s, const struct hf_root *start)
{
    if (strncmp(start->own_job, "holdfast ", strlen("holdfast ")) != 0)
        return true;
    for (const struct hf_root *root = s->roots.at; root < s->roots.at + s->roots.count; root++) {
        if (root->is_led && hf_root_shares_job(start, root) &&
            (root->owner[0] == '\0' || strcmp(root->owner, start->owner) == 0))
            return true;
    }
    return false;
}

/* Flink lists the restored snapshot as a checkpoint too. A declared checkpoint can be of an earlier run, and a
 * resource does not resume from a quarantine or the trash. */
static bool has_later_state(const struct hf_listed_starts *s, struct hf_root_reader *r,
                            const struct hf_root *start, const char *snapshot)
{
    const bool is_resource = hf_root_is_of_resource(start);
    char other[HF_GC_FILES_PATH_MAX];

    if (is_resource && start->start != HF_START_FIRST)
        return start->start == HF_START_NEVER;
    if (!has_registered(s, start))
        return false;
    for (const struct hf_root *root = s->roots.at; root < s->roots.at + s->roots.count; root++) {
        if (has_snapshot(root) && hf_root_has_checkpoint(root) &&
            (is_resource ? root->state == HF_ROOT_ACTIVE : root->state != HF_ROOT_DECLARED) &&
            hf_root_shares_job(start, root) && snapshot_of(r, root, other, &(bool){false}) &&
            strcmp(other, snapshot) != 0)
            return true;
    }
    return false;
}

static bool may_wait(const struct hf_listed_starts *s, struct hf_root_reader *r,
                     const struct hf_root *start, const char *snapshot)
{
    if (start->is_unrelated && hf_root_is_of_resource(start))
        return false;
    return (start->activity == HF_OF_IDLE_WORKLOAD && start->start != HF_START_NEVER &&
            !HF_MUTANT(idle_workloads_trust_checkpoints)) ||
           !has_later_state(s, r, start, snapshot);
}

/* With create-subdir: false, a job's own checkpoints are directly in the registered directory. */
static bool is_own_checkpoint(const struct hf_listed_starts *s, const struct hf_root *start,
                              const char *snapshot)
{
    char home[HF_GC_FILES_PATH_MAX];
    char written[HF_GC_FILES_PATH_MAX];

    if (!hf_root_has_checkpoint(start) || !hf_root_is_checkpoint_name(hf_location_name(snapshot)) ||
        !hf_root_directory(start, home))
        return false;
    hf_location_parent(home, home);
    for (const struct hf_root *root = s->roots.at; root < s->roots.at + s->roots.count; root++) {
        if (root->kind == HF_ROOT_WRITER && hf_root_shares_job(start, root) &&
            hf_location_spell(HF_BYTES_OF_STRING(root->uri), written) &&
            strcmp(hf_location_name(written), start->job) == 0 && hf_path_is_below(written, home))
            return true;
    }
    return false;
}

static enum hf_status raise_time(void *latest_ms, const struct hf_gc_entry *entry)
{
    uint64_t *ms = latest_ms;

    *ms = entry->modified_ms > *ms ? entry->modified_ms : *ms;
    return HF_OK;
}

/* The time of the job's end, of its job graph's file, or of the newest JAR or submission record. */
static uint64_t submission_ms(const struct hf_listed_starts *s, const struct hf_root *start)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;
    struct hf_error ignored;
    uint64_t ms = 0;

    if (start->ended_ms != 0)
        return start->ended_ms;
    if (start->kind == HF_ROOT_HANDLE)
        return hf_files_by_uri_look(s->options.storages, start->uri, &entry, &ignored) == HF_OK
                   ? entry.modified_ms
                   : 0;
    for (const struct hf_root *root = s->roots.at; root < s->roots.at + s->roots.count; root++) {
        if (root->kind == HF_ROOT_FILES && !hf_root_is_of_resource(start) &&
            hf_root_shares_job(start, root) && strstr(root->uri, "/blob/job_") != NULL &&
            (hf_files_by_uri_find(s->options.storages, root->uri, &files, path, &ignored) !=
                 HF_OK ||
             files->ops->list(files, path, false, raise_time, &ms, &ignored) != HF_OK))
            return 0;
    }
    return ms;
}

static void add_start(struct hf_listed_starts *s, const struct hf_root *root, const char *path,
                      uint64_t ms)
{
    json_array_append_new(
        s->found,
        json_pack("{s:o, s:o, s:o, s:I, s:b}", "cluster", json_string_nocheck(root->cluster), "job",
                  json_string_nocheck(root->job), "path", json_string_nocheck(path), "ms",
                  (json_int_t)ms, "is_of_resource", hf_root_is_of_resource(root)));
}

struct reading {
    struct hf_root_reader reader;
    struct hf_reference_cache *own;
    const struct hf_confinement *confinement;
};

/* Without memory, `reader.index` is NULL. */
static struct reading reading_begin(const struct hf_listed_starts *s)
{
    struct hf_reference_cache *own = s->options.cache == NULL ? hf_reference_cache_new() : NULL;

    return (struct reading){{.options = &s->options,
                             .index = hf_reference_index_new(&s->options),
                             .cache = own != NULL ? own : s->options.cache},
                            own,
                            hf_confinement_set(NULL)};
}

static void reading_end(const struct reading *reading)
{
    hf_confinement_set(reading->confinement);
    hf_references_free(reading->reader.index);
    hf_reference_cache_free(reading->own);
}

const json_t *hf_listed_starts_find(struct hf_listed_starts *s)
{
    char snapshot[HF_GC_FILES_PATH_MAX];

    if (s->found != NULL || s->cleaned[0] == '\0' || HF_MUTANT(listed_starts_are_trusted))
        return s->found;
    s->found = json_array();
    struct reading reading = reading_begin(s);
    struct hf_root_reader *r = &reading.reader;

    if (r->index == NULL || s->roots.incomplete.status != HF_OK)
        add_start(s, &(struct hf_root){.source = "", .cluster = "", .job = ""},
                  "a path that was not read for lack of memory", 0);
    for (size_t i = 0; r->index != NULL && i < s->roots.count; i++) {
        const struct hf_root *root = &s->roots.at[i];
        bool is_linked;
        if (may_be_start(root) && snapshot_of(r, root, snapshot, &is_linked) &&
            (is_linked || is_doubtful(s, snapshot)) && !is_own_checkpoint(s, root, snapshot) &&
            may_wait(s, r, root, snapshot))
            add_start(s, root, is_linked && root->kind != HF_ROOT_HANDLE ? root->uri : snapshot,
                      submission_ms(s, root));
    }
    reading_end(&reading);
    return s->found;
}

/* ---------------------------------------------------------------------------- unknown restore paths */

static enum hf_status stop_at_entry(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    return entry->path[0] != '\0' ? HF_EXISTS : HF_OK;
}

static enum hf_status list_directory(const struct hf_listed_starts *s,
                                     const struct hf_location *directory)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;

    if ((directory->spelled[0] == '/' && !directory->is_visible) ||
        hf_files_by_uri_find(s->options.storages, directory->resolved, &files, path, &ignored) !=
            HF_OK)
        return HF_INVALID;
    const enum hf_status status =
        files->ops->list(files, path, false, stop_at_entry, NULL, &ignored);
    return status == HF_OK ? HF_NOT_FOUND : status;
}

/* A missing bucket is HF_UNAVAILABLE. Any other failure usually means that the directory is on another team's storage. */
static bool may_be_mistyped(const struct unknown_start *start, const char *uri)
{
    return start->listing == HF_NOT_FOUND ||
           (start->listing == HF_UNAVAILABLE && hf_uri_is_remote(uri) &&
            hf_uri_is_remote(start->directory.spelled));
}

static bool has_checkpoint(const struct hf_listed_starts *s, const struct hf_root *graph)
{
    for (const struct hf_root *root = s->roots.at; root < s->roots.at + s->roots.count; root++) {
        if (has_snapshot(root) && hf_root_has_checkpoint(root) && root->state != HF_ROOT_DECLARED &&
            hf_root_shares_job(graph, root))
            return true;
    }
    return false;
}

/* A job graph on another team's storage, or on a volume that is not mounted here. Once the job has a checkpoint, the
 * checkpoint's number protects its restore path (reference_index.c). */
static bool is_inaccessible_start(const struct hf_listed_starts *s, struct hf_root_reader *r,
                                  const struct hf_root *root)
{
    char uri[HF_GC_FILES_PATH_MAX];

    if (root->kind != HF_ROOT_HANDLE || hf_root_has_checkpoint(root) || root->is_unrelated ||
        has_checkpoint(s, root) || HF_MUTANT(inaccessible_graphs_keep_nothing))
        return false;
    const enum hf_root_outcome outcome = hf_root_read_handle(r, root, uri, &(uint64_t){0});
    if (outcome != HF_ROOT_GONE || !hf_location_spell(HF_BYTES_OF_STRING(root->uri), uri))
        return outcome == HF_ROOT_UNREACHABLE;
    hf_location_parent(uri, uri);
    return hf_root_is_vacant(r, uri);
}

/* False: no memory. */
static bool find_unknown(struct hf_listed_starts *s)
{
    struct reading reading = reading_begin(s);

    s->unknown = reading.reader.index != NULL && s->roots.incomplete.status == HF_OK
                     ? hf_calloc(s->roots.count + 1, sizeof *s->unknown)
                     : NULL;
    for (size_t i = 0; s->unknown != NULL && i < 2 * s->roots.count; i++) {
        const struct hf_root *root = &s->roots.at[i < s->roots.count ? i : i - s->roots.count];
        if ((root->lender[0] != '\0') != (i >= s->roots.count) ||
            !(root->workload[0] != '\0' ? may_wait(s, &reading.reader, root, "")
                                        : is_inaccessible_start(s, &reading.reader, root)))
            continue;
        struct unknown_start *start = &s->unknown[s->unknown_count++];
        start->root = root;
        /* Without a location, the root covers every directory. */
        if (root->lender[0] != '\0' && hf_location_init(&start->directory, root->lender))
            start->listing = list_directory(s, &start->directory);
    }
    reading_end(&reading);
    return s->unknown != NULL;
}

/* A local directory that this host lacks, or has only on its root file system, can be a mount of any other. */
static bool may_be_renamed(const struct hf_location *directory, const char *path)
{
    return directory->spelled[0] == '/' && path != NULL &&
           (!directory->is_visible ||
            (is_on_root_file_system(directory->resolved) && !is_on_root_file_system(path)));
}

struct hf_unknown_start hf_listed_starts_unknown(struct hf_listed_starts *s, const char *uri)
{
    static const struct hf_root unread = {
        .cluster = "", .lender = "", .workload = "a workload that was not read for lack of memory"};

    if (s->unknown == NULL && !find_unknown(s))
        return (struct hf_unknown_start){.root = &unread};
    for (size_t i = 0; i < s->unknown_count && !HF_MUTANT(unknown_starts_keep_nothing); i++) {
        const struct unknown_start *start = &s->unknown[i];
        if (start->directory.spelled == NULL || hf_location_may_be_below(uri, &start->directory))
            return (struct hf_unknown_start){.root = start->root};
        if (may_be_mistyped(start, uri) ||
            may_be_renamed(&start->directory, hf_uri_local_path(uri)))
            return (struct hf_unknown_start){start->root, .is_doubtful = true};
    }
    return (struct hf_unknown_start){0};
}

void hf_listed_starts_other_workloads(const struct hf_listed_starts *s, char *out, size_t size)
{
    enum { COUNT_SIZE = 32 };
    size_t omitted = 0;

    out[0] = '\0';
    for (size_t i = 1; i < s->unknown_count && s->unknown[i].root->lender[0] == '\0'; i++) {
        const char *name = hf_text_or(s->unknown[i].root->workload, s->unknown[i].root->cluster);
        const size_t used = strlen(out);
        if (used + strlen(name) + COUNT_SIZE < size)
            snprintf(out + used, size - used, "%s%s", used > 0 ? ", " : "", name);
        else
            omitted++;
    }
    if (omitted > 0)
        snprintf(out + strlen(out), size - strlen(out), " and %zu more", omitted);
}

/* ---------------------------------------------------------------------------- missing checkpoints */

/* False: no memory. */
static bool index_by_directory(struct hf_listed_starts *s)
{
    char snapshot[HF_GC_FILES_PATH_MAX];
    char parent[HF_GC_FILES_PATH_MAX];
    struct reading reading = reading_begin(s);
    json_auto_t *all = json_object();
    bool is_complete = reading.reader.index != NULL && all != NULL;

    for (size_t i = 0; is_complete && i < s->roots.count; i++) {
        const struct hf_root *root = &s->roots.at[i];
        if (!has_snapshot(root) || hf_root_has_checkpoint(root) ||
            !snapshot_of(&reading.reader, root, snapshot, &(bool){false}) ||
            !hf_root_is_checkpoint_name(hf_location_name(snapshot)))
            continue;
        hf_location_parent(snapshot, parent);
        json_t *paths = hf_json_member(all, hf_location_name(parent));
        if (json_object_get(paths, snapshot) == NULL)
            json_object_set_new_nocheck(paths, snapshot, json_array());
        is_complete = json_array_append_new(json_object_get(paths, snapshot),
                                            json_integer((json_int_t)i)) == 0;
    }
    reading_end(&reading);
    s->by_directory = is_complete ? json_incref(all) : NULL;
    return is_complete;
}

/* A missing directory cannot be told from one that is not mounted, so each failure counts. */
static bool is_awaited_and_missing(const struct hf_listed_starts *s, const char *snapshot,
                                   const json_t *indexes)
{
    char metadata[HF_GC_FILES_PATH_MAX];
    struct reading reading = reading_begin(s);
    struct hf_gc_entry entry;
    bool is_awaited = reading.reader.index == NULL;

    for (size_t i = 0; !is_awaited && i < json_array_size(indexes); i++)
        is_awaited = !has_later_state(s, &reading.reader,
                                      &s->roots.at[json_integer_value(json_array_get(indexes, i))],
                                      snapshot);
    const bool result = is_awaited &&
                        hf_gc_path_in(metadata, NULL, snapshot, "_metadata") == HF_OK &&
                        hf_files_by_uri_look(s->options.storages, metadata, &entry, NULL) != HF_OK;
    reading_end(&reading);
    return result;
}

const char *hf_listed_starts_missing(struct hf_listed_starts *s, const char *directory_name)
{
    const char *snapshot;
    json_t *indexes;
    void *next;

    if (s->by_directory == NULL && !index_by_directory(s))
        return "a path that was not read for lack of memory";
    json_t *paths = json_object_get(s->by_directory, directory_name);
    json_object_foreach_safe(paths, next, snapshot, indexes)
    {
        /* An empty list marks a result that is known. */
        if (json_array_size(indexes) == 0 || is_awaited_and_missing(s, snapshot, indexes)) {
            json_array_clear(indexes);
            return snapshot;
        }
        json_object_del(paths, snapshot);
    }
    return NULL;
}
