#include "maintenance/roots/listed_starts.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/roots/ha_pointers.h"
#include "maintenance/roots/root_reader.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/mounts.h"

#include <string.h>

struct hf_listed_starts {
    struct hf_references_options options;
    struct hf_roots roots;
    /* The first local directory that is cleaned; "": none. */
    char cleaned[HF_GC_FILES_PATH_MAX];
    /* NULL until it is asked for. */
    json_t *found;
};

struct hf_listed_starts *hf_listed_starts_new(struct hf_files_by_uri *storages,
                                              struct hf_reference_cache *cache)
{
    struct hf_listed_starts *s = hf_calloc(1, sizeof *s);

    if (s != NULL)
        s->options = (struct hf_references_options){.storages = storages, .cache = cache};
    return s;
}

void hf_listed_starts_free(struct hf_listed_starts *s)
{
    if (s == NULL)
        return;
    hf_roots_release(&s->roots);
    json_decref(s->found);
    hf_free(s);
}

void hf_listed_starts_take(struct hf_listed_starts *s, const struct hf_roots *roots)
{
    hf_roots_release(&s->roots);
    json_decref(s->found);
    s->found = NULL;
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
    return root->kind == HF_ROOT_CHECKPOINT || root->kind == HF_ROOT_HANDLE;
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

/* A resource on Kubernetes names its first restore path for as long as it exists, and its job ID changes. */
static bool is_declared_by_resource(const struct hf_root *root)
{
    return root->kind == HF_ROOT_CHECKPOINT && strcmp(root->source, "kubernetes") == 0;
}

static bool is_of_same_job(const struct hf_root *start, const struct hf_root *other)
{
    return strcmp(other->cluster, start->cluster) == 0 &&
           (is_declared_by_resource(start) || strcmp(other->job, start->job) == 0);
}

/* Flink lists the restored snapshot as a checkpoint too. A declared checkpoint can be of an earlier run. */
static bool has_later_state(const struct hf_listed_starts *s, struct hf_root_reader *r,
                            const struct hf_root *start, const char *snapshot)
{
    char other[HF_GC_FILES_PATH_MAX];

    if (start->is_next_start)
        return false;
    for (const struct hf_root *root = s->roots.at; root < s->roots.at + s->roots.count; root++) {
        const bool is_retained = hf_root_has_checkpoint(root) && root->state != HF_ROOT_DECLARED;
        if (has_snapshot(root) && is_of_same_job(start, root) &&
            (is_retained || is_declared_by_resource(start)) &&
            snapshot_of(r, root, other, &(bool){false}) &&
            (is_retained ? strcmp(other, snapshot) != 0
                         : other[0] != '\0' && !hf_ha_pointer_is_unknown(other)))
            return true;
    }
    return false;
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
        if (root->kind == HF_ROOT_WRITER && is_of_same_job(start, root) &&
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
        if (root->kind == HF_ROOT_FILES && !is_declared_by_resource(start) &&
            is_of_same_job(start, root) && strstr(root->uri, "/blob/job_") != NULL &&
            (hf_files_by_uri_find(s->options.storages, root->uri, &files, path, &ignored) !=
                 HF_OK ||
             files->ops->list(files, path, false, raise_time, &ms, &ignored) != HF_OK))
            return 0;
    }
    return ms;
}

static void add_start(struct hf_listed_starts *s, const char *cluster, const char *job,
                      const char *path, uint64_t ms)
{
    json_array_append_new(
        s->found, json_pack("{s:o, s:o, s:o, s:I}", "cluster", json_string_nocheck(cluster), "job",
                            json_string_nocheck(job), "path", json_string_nocheck(path), "ms",
                            (json_int_t)ms));
}

const json_t *hf_listed_starts_find(struct hf_listed_starts *s)
{
    char snapshot[HF_GC_FILES_PATH_MAX];

    if (s->found != NULL || s->cleaned[0] == '\0' || HF_MUTANT(listed_starts_are_trusted))
        return s->found;
    s->found = json_array();
    struct hf_reference_cache *own = s->options.cache == NULL ? hf_reference_cache_new() : NULL;
    struct hf_root_reader r = {.options = &s->options,
                               .index = hf_reference_index_new(&s->options),
                               .cache = own != NULL ? own : s->options.cache};
    const struct hf_confinement *confinement = hf_confinement_set(NULL);

    if (r.index == NULL || s->roots.incomplete.status != HF_OK)
        add_start(s, "", "", "a path that was not read for lack of memory", 0);
    for (size_t i = 0; r.index != NULL && i < s->roots.count; i++) {
        const struct hf_root *root = &s->roots.at[i];
        bool is_linked;
        if (may_be_start(root) && snapshot_of(&r, root, snapshot, &is_linked) &&
            (is_linked || is_doubtful(s, snapshot)) && !is_own_checkpoint(s, root, snapshot) &&
            !has_later_state(s, &r, root, snapshot))
            add_start(s, root->cluster, root->job,
                      is_linked && root->kind != HF_ROOT_HANDLE ? root->uri : snapshot,
                      submission_ms(s, root));
    }
    hf_confinement_set(confinement);
    hf_references_free(r.index);
    hf_reference_cache_free(own);
    return s->found;
}
