#include "maintenance/roots/stored_parts.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/misplaced_files.h"
#include "gc/sweep/linked_files.h"
#include "loop/clock.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/root_reader.h"
#include "maintenance/storage/denial.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A younger file could be replaced by one with the same size and time. */
enum { SETTLED_MS = 60 * 1000 };

struct hf_stored_roots *hf_stored_roots_new(const struct hf_stored_options *options)
{
    struct hf_stored_roots *stored = hf_calloc(1, sizeof *stored);

    if (stored == NULL)
        return NULL;
    stored->options = *options;
    hf_gc_refs_init(&stored->read, SIZE_MAX);
    hf_gc_refs_init(&stored->searched, SIZE_MAX);
    hf_gc_refs_init(&stored->neighbourhoods, SIZE_MAX);
    hf_gc_refs_init(&stored->explained, SIZE_MAX);
    hf_gc_refs_init(&stored->noted, SIZE_MAX);
    stored->sums = json_object();
    stored->unfollowed = json_object();
    stored->unreached = json_object();
    stored->loans = json_object();
    stored->known = json_object();
    stored->unexplained = json_object();
    stored->unexplained_by_flink = json_object();
    stored->submitted = json_object();
    stored->starts = json_object();
    stored->ends = json_object();
    stored->pointed = json_object();
    stored->recorded = json_object();
    stored->rivals = json_object();
    stored->denied = json_object();
    stored->followed = json_object();
    stored->other_stores = json_object();
    stored->with_objects = json_object();
    stored->borrowed = json_object();
    stored->restored = json_object();
    stored->retained = json_object();
    stored->retainers = json_object();
    stored->corrupt = json_object();
    stored->listed = hf_listed_starts_new(options->storages, options->cache);
    if (stored->listed != NULL && stored->unfollowed != NULL && stored->unreached != NULL &&
        stored->loans != NULL && stored->sums != NULL && stored->known != NULL &&
        stored->unexplained != NULL && stored->unexplained_by_flink != NULL &&
        stored->pointed != NULL && stored->recorded != NULL && stored->with_objects != NULL &&
        stored->borrowed != NULL && stored->restored != NULL && stored->retained != NULL &&
        stored->retainers != NULL && stored->corrupt != NULL && stored->submitted != NULL &&
        stored->starts != NULL && stored->ends != NULL && stored->rivals != NULL &&
        stored->denied != NULL && stored->followed != NULL && stored->other_stores != NULL)
        return stored;
    hf_stored_roots_free(stored);
    return NULL;
}

void hf_stored_roots_repeat(struct hf_stored_roots *stored)
{
    hf_gc_refs_release(&stored->searched);
    hf_gc_refs_release(&stored->neighbourhoods);
    hf_gc_refs_release(&stored->noted);
    hf_roots_release(&stored->notes);
    stored->extent.further = 0;
}

void hf_stored_roots_forget(struct hf_stored_roots *stored)
{
    hf_references_free(stored->index);
    stored->index = NULL;
    hf_gc_refs_release(&stored->read);
    hf_stored_roots_repeat(stored);
    json_object_clear(stored->sums);
    json_object_clear(stored->unfollowed);
    json_object_clear(stored->unreached);
    json_object_clear(stored->unexplained);
    json_object_clear(stored->unexplained_by_flink);
    json_object_clear(stored->submitted);
    json_object_clear(stored->starts);
    json_object_clear(stored->pointed);
    json_object_clear(stored->recorded);
    json_object_clear(stored->rivals);
    json_object_clear(stored->denied);
    json_object_clear(stored->followed);
    json_object_clear(stored->with_objects);
    json_object_clear(stored->borrowed);
    json_object_clear(stored->restored);
    json_object_clear(stored->retained);
    json_object_clear(stored->retainers);
    json_object_clear(stored->corrupt);
    stored->extent = (struct hf_stored_extent){.further = 0};
    stored->unread = (struct hf_error){0};
    json_object_clear(stored->other_stores);
}

void hf_stored_roots_free(struct hf_stored_roots *stored)
{
    if (stored == NULL)
        return;
    hf_stored_roots_forget(stored);
    hf_gc_refs_release(&stored->explained);
    json_decref(stored->sums);
    json_decref(stored->unfollowed);
    json_decref(stored->unreached);
    json_decref(stored->loans);
    json_decref(stored->known);
    json_decref(stored->unexplained);
    json_decref(stored->unexplained_by_flink);
    json_decref(stored->submitted);
    json_decref(stored->starts);
    hf_listed_starts_free(stored->listed);
    json_decref(stored->ends);
    json_decref(stored->pointed);
    json_decref(stored->recorded);
    json_decref(stored->rivals);
    json_decref(stored->denied);
    json_decref(stored->followed);
    json_decref(stored->other_stores);
    json_decref(stored->with_objects);
    json_decref(stored->borrowed);
    json_decref(stored->restored);
    json_decref(stored->retained);
    json_decref(stored->retainers);
    json_decref(stored->corrupt);
    hf_free(stored);
}

void hf_stored_roots_explain(struct hf_stored_roots *stored, const struct hf_roots *roots)
{
    char directory[HF_GC_FILES_PATH_MAX];

    hf_listed_starts_take(stored->listed, roots);
    stored->reads_ha = true;
    stored->omits_objects = roots->objects == HF_OBJECTS_OMITTED;
    stored->services = roots->services;
    stored->stores = hf_services_stores(&roots->services);
    stored->has_asked_registrations = false;
    hf_gc_refs_release(&stored->explained);
    json_object_clear(stored->ends);
    json_object_clear(stored->known);
    json_object_clear(stored->loans);
    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        hf_stored_ha_explain(stored, root);
        if ((root->kind != HF_ROOT_WRITER && root->kind != HF_ROOT_BORROWER) ||
            !hf_location_spell(HF_BYTES_OF_STRING(root->uri), directory) || directory[0] == '\0')
            continue;
        if (hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(directory))))
            hf_location_parent(directory, directory);
        json_object_set_new_nocheck(stored->known, directory, json_false());
    }
}

bool hf_stored_uri(const char *storage_uri, const char *path, char out[HF_GC_FILES_PATH_MAX])
{
    char storage[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];

    if (!hf_uri_storage(storage_uri, storage, sizeof storage))
        snprintf(storage, sizeof storage, "/");
    return hf_gc_path(uri, NULL, "%s%s", storage, path + (path[0] == '/')) == HF_OK &&
           hf_location_spell(HF_BYTES_OF_STRING(uri), out);
}

struct hf_references *hf_stored_index(struct hf_stored_roots *stored)
{
    const struct hf_stored_options *given = &stored->options;

    if (stored->index == NULL) {
        stored->index = hf_reference_index_new(&(struct hf_references_options){
            .storages = given->storages, .scope = given->scope, .scope_count = given->scope_count});
        if (stored->index != NULL && given->scope_count == 0)
            hf_reference_index_serve_all_jobs(stored->index);
    }
    stored->is_sorted = false;
    return stored->index;
}

void hf_stored_note_failure(struct hf_stored_roots *stored, const char *uri,
                            const struct hf_error *why)
{
    const struct hf_root root = {.uri = uri, .source = HF_SOURCE_STORAGE, .cluster = "", .job = ""};
    const bool is_denied = hf_storage_is_denial(why) || why->status == HF_GONE;

    if (!is_denied && !HF_MUTANT(stored_ignores_failures))
        hf_reference_index_add_unknown(hf_stored_index(stored), &root, NULL, why->text);
    else if (stored->extent.left_out[0] == '\0')
        hf_text_copy(stored->extent.left_out, sizeof stored->extent.left_out, why->text);
}

void hf_stored_note_hidden_ha(struct hf_stored_roots *stored, const char *uri,
                              const struct hf_error *why)
{
    if (!hf_storage_is_denial(why) && why->status != HF_GONE)
        json_object_set_new(stored->unreached, "", json_string_nocheck(why->text));
    hf_stored_note_failure(stored, uri, why);
}

void hf_stored_note_unread(struct hf_stored_roots *stored, const char *uri,
                           const struct hf_error *why)
{
    const struct hf_root root = {.uri = uri, .source = HF_SOURCE_STORAGE, .cluster = "", .job = ""};

    hf_reference_index_add_unknown(hf_stored_index(stored), &root, NULL, why->text);
    json_object_set_new(stored->unreached, "", json_string_nocheck(why->text));
    if (stored->unread.status == HF_OK)
        hf_error_set(&stored->unread, HF_UNAVAILABLE, "%s", why->text);
}

const char *hf_stored_roots_unread(const struct hf_stored_roots *stored)
{
    return stored->unread.status != HF_OK ? stored->unread.text : NULL;
}

/* ---------------------------------------------------------------------------- one checkpoint */

struct parsing {
    struct hf_stored_roots *stored;
    const struct hf_stored_checkpoint *one;
    /* NULL: the references are not recorded. */
    struct hf_references *index;
    struct hf_root root;
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_location home;
    bool counts_own_files;
    bool has_foreign_files;
    /* Consecutive handles are mostly in one directory. This is the last, as the handle spells it. */
    char parent[HF_GC_FILES_PATH_MAX];
    size_t parent_size;
    bool is_parent_own;
};

/* With create-subdir: false, the job's directory may also contain the directories of other jobs. */
static bool is_state_directory_of(const char *directory, const char *home)
{
    static const char *const own[] = {"/shared", "/taskowned", "/dstl", "/chk-"};

    if (strcmp(directory, home) == 0)
        return true;
    for (size_t i = 0; i < HF_COUNT_OF(own) && hf_path_is_below(directory, home); i++) {
        if (strncmp(directory + hf_path_size(home, 0), own[i], strlen(own[i])) == 0)
            return true;
    }
    return false;
}

static bool is_own(const struct parsing *p, const char *directory)
{
    struct hf_location location;

    if (p->counts_own_files)
        return false;
    if (is_state_directory_of(directory, p->home.spelled) ||
        hf_path_is_below(directory, p->directory))
        return true;
    if (directory[0] != '/' || !hf_location_init(&location, directory))
        return false;
    const bool result = is_state_directory_of(location.resolved, p->home.resolved);
    hf_location_release(&location);
    return result;
}

static enum hf_status take_file(struct parsing *p, struct hf_bytes path)
{
    const uint8_t *slash = path.size > 0 ? memrchr(path.data, '/', path.size) : NULL;
    const size_t size = slash != NULL ? (size_t)(slash - path.data) + 1 : 0;
    const bool is_known = size > 0 && size == p->parent_size && !memcmp(path.data, p->parent, size);
    char uri[HF_GC_FILES_PATH_MAX];
    char parent[HF_GC_FILES_PATH_MAX];

    if (is_known && p->is_parent_own)
        return HF_OK;
    if (!hf_location_spell(path, uri))
        return HF_INVALID;
    if (!is_known) {
        hf_location_parent(uri, parent);
        p->is_parent_own = is_own(p, parent);
        if (!p->is_parent_own && p->one->files != NULL &&
            !hf_loan_set_add(p->stored->loans, p->home.spelled, uri))
            return HF_NO_MEMORY;
        p->parent_size = size;
        if (size > 0)
            memcpy(p->parent, path.data, size);
    }
    p->has_foreign_files |= !p->is_parent_own;
    if (!p->is_parent_own && p->index != NULL)
        hf_reference_index_add_file(p->index, &p->root, uri);
    return HF_OK;
}

static enum hf_status take_relative(struct parsing *p, const struct hf_metadata_handle *handle)
{
    const struct hf_bytes name = handle->path;
    char uri[HF_GC_FILES_PATH_MAX];

    if (hf_gc_path(uri, NULL, "%s/%.*s", p->directory, (int)name.size, (const char *)name.data) !=
        HF_OK)
        return HF_INVALID;
    if (hf_handle_may_be_misplaced(handle, p->directory)) {
        p->has_foreign_files = true;
        if (p->index != NULL && !p->stored->options.has_no_misplaced_files)
            hf_reference_index_add_name(p->index, &p->root, hf_location_name(uri));
    }
    return p->counts_own_files || strstr(uri, "..") != NULL ? take_file(p, HF_BYTES_OF_STRING(uri))
                                                            : HF_OK;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct parsing *p = arg;
    const struct hf_metadata_visitor *next = p->one->next;
    enum hf_status status = HF_OK;

    if (handle->kind == HF_METADATA_RELATIVE)
        status = take_relative(p, handle);
    else if (handle->kind != HF_METADATA_INLINE)
        status = take_file(p, handle->path);
    return status == HF_OK && next != NULL ? next->handle(next->arg, handle) : status;
}

/* One HDFS can have several names. If these are two file systems, the job appends to no file in the
 * other one, and needs only the files that it references there. */
static bool is_own_on_other_authority(const struct parsing *p, const char *directory)
{
    const struct hf_uri inner = hf_uri_parse(directory);
    const struct hf_uri home = hf_uri_parse(p->home.spelled);

    return !p->counts_own_files && strcmp(inner.scheme, "hdfs") == 0 &&
           strcmp(home.scheme, "hdfs") == 0 && is_state_directory_of(inner.path, home.path);
}

/* In a job's own directory, gc/sweep/plan.h decides which merged files are in use. */
static enum hf_status on_merged_directory(void *arg, struct hf_bytes path, bool shared)
{
    struct parsing *p = arg;
    const struct hf_metadata_visitor *next = p->one->next;
    char uri[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(path, uri))
        return HF_INVALID;
    if (p->stored->options.scope_count == 0 && !is_own(p, uri) &&
        !is_own_on_other_authority(p, uri)) {
        p->has_foreign_files = true;
        if (p->index != NULL)
            hf_reference_index_add_tree(p->index, &p->root, uri);
    }
    return next != NULL ? next->folder(next->arg, path, shared) : HF_OK;
}

static struct hf_gc_ref identity_of(const char *directory, const struct hf_gc_checkpoint *one)
{
    char text[HF_GC_FILES_PATH_MAX + 64];

    snprintf(text, sizeof text, "stored %" PRIu64 " %" PRIu64 " %s", one->size, one->modified_ms,
             directory);
    return hf_gc_ref_of(HF_BYTES_OF_STRING(text));
}

static struct hf_bytes bytes_of(const struct hf_gc_ref *ref)
{
    return (struct hf_bytes){(const uint8_t *)ref, sizeof *ref};
}

/* Records that the index has all references of a checkpoint. */
static enum hf_status note_read(struct hf_stored_roots *stored, const char *directory,
                                const struct hf_gc_checkpoint *one)
{
    const struct hf_gc_ref identity = identity_of(directory, one);
    const size_t known = stored->read.count;
    char home[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_refs_add(&stored->read, bytes_of(&identity));
    if (status != HF_OK || stored->read.count == known)
        return status;
    stored->extent.checkpoints++;
    if (!stored->options.is_shared)
        return HF_OK;
    hf_root_home(directory, home);
    const uint64_t sum = (uint64_t)json_integer_value(json_object_get(stored->sums, home)) +
                         hf_stored_checkpoint_sum(one->id);
    return json_object_set_new_nocheck(stored->sums, home, json_integer((json_int_t)sum)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

/* The cache shows only that a checkpoint references nothing outside its job's directory. */
static bool counts_own_files(struct hf_stored_roots *stored, const char *directory)
{
    return stored->options.scope_count > 0 &&
           hf_reference_index_covers(hf_stored_index(stored), directory) &&
           !HF_MUTANT(stored_skips_own_directory);
}

enum hf_status hf_stored_roots_parse(struct hf_stored_roots *stored,
                                     const struct hf_stored_checkpoint *one, struct hf_error *err)
{
    struct parsing p = {.stored = stored, .one = one};
    const struct hf_metadata_visitor visitor = {
        .arg = &p, .handle = on_handle, .folder = on_merged_directory};
    const struct hf_gc_checkpoint *checkpoint = one->checkpoint;
    char home[HF_GC_FILES_PATH_MAX];
    char metadata[HF_GC_FILES_PATH_MAX];

    if (!hf_stored_uri(one->storage_uri, one->folder, p.directory))
        return HF_INVALID;
    hf_root_home(p.directory, home);
    p.root =
        (struct hf_root){.uri = p.directory, .source = HF_SOURCE_STORAGE, .cluster = "", .job = ""};
    /* With its _metadata as the URI, a query does not take it for one of the job's own checkpoints. */
    if (one->is_late && hf_gc_path(metadata, NULL, "%s/_metadata", p.directory) == HF_OK)
        p.root.uri = metadata;
    p.index = one->is_root ? hf_stored_index(stored) : NULL;
    if ((one->is_root && p.index == NULL) || !hf_location_init(&p.home, home))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    p.counts_own_files = one->is_late || (one->is_root && counts_own_files(stored, p.directory));
    enum hf_status status =
        hf_gc_metadata_read_linked(one->files, one->folder, one->source, &visitor, err);
    hf_location_release(&p.home);
    if (status != HF_OK)
        return status;
    if (!p.has_foreign_files && stored->options.is_shared && checkpoint->modified_ms != 0 &&
        checkpoint->modified_ms + SETTLED_MS <= hf_clock_wall_ms())
        hf_reference_cache_put(stored->options.cache, identity_of(p.directory, checkpoint), 0,
                               (struct hf_bytes){0});
    stored->is_sorted = stored->is_sorted && !one->is_root;
    if (one->is_root && note_read(stored, p.directory, checkpoint) != HF_OK)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return HF_OK;
}

enum hf_status hf_stored_read(struct hf_stored_roots *stored, struct hf_stored_checkpoint one,
                              struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};
    struct hf_gc_source file;
    struct hf_bytes none;
    uint64_t unused;

    if (!hf_stored_uri(one.storage_uri, one.folder, directory) ||
        hf_gc_path(path, NULL, "%s/_metadata", one.folder) != HF_OK)
        return hf_error_set(err, HF_INVALID, "%.300s: the path is too long", one.folder);
    const struct hf_gc_ref identity = identity_of(directory, one.checkpoint);
    if (hf_gc_refs_has(&stored->read, bytes_of(&identity)) ||
        (!counts_own_files(stored, directory) &&
         hf_reference_cache_get(stored->options.cache, identity, &unused, &none)))
        return note_read(stored, directory, one.checkpoint);
    enum hf_status status = hf_gc_source_open(&file, one.files, path, err);
    if (status != HF_OK)
        return status;
    one.source = &file.source;
    one.is_root = true;
    status = hf_stored_roots_parse(stored, &one, &why);
    hf_gc_source_close(&file);
    if (status == HF_INVALID && hf_gc_metadata_is_corrupt(one.files, path))
        status = HF_CORRUPT;
    return status == HF_OK ? HF_OK
                           : hf_error_set(err, status, "%.250s/_metadata: %s", directory,
                                          hf_text_or(why.text, "a path in it is too long"));
}

void hf_stored_roots_expect(struct hf_stored_roots *stored, const char *job_uri, uint64_t sum)
{
    struct hf_location home;

    if (!stored->options.is_shared || HF_MUTANT(stored_outlives_a_claim))
        return;
    if (!hf_location_init(&home, job_uri) ||
        (uint64_t)json_integer_value(json_object_get(stored->sums, home.resolved)) != sum)
        hf_stored_roots_forget(stored);
    hf_location_release(&home);
}

/* ---------------------------------------------------------------------------- results */

struct hf_need hf_stored_roots_find(struct hf_stored_roots *stored, const char *storage_uri,
                                    const char *path, const char *except)
{
    if (stored->index == NULL || hf_reference_index_is_empty(stored->index))
        return (struct hf_need){HF_NOT_NEEDED, NULL, ""};
    if ((!stored->is_sorted && hf_reference_index_finish(stored->index) != HF_OK) ||
        !hf_reference_index_except(stored->index, except))
        return (struct hf_need){HF_NEED_UNKNOWN, NULL,
                                "the checkpoints on the storage reference too many files"};
    stored->is_sorted = true;
    return hf_references_find_path(stored->index, storage_uri, path);
}

const char *hf_stored_roots_user(struct hf_stored_roots *stored, const char *storage_uri,
                                 const char *path)
{
    char metadata[HF_GC_FILES_PATH_MAX];

    if (json_object_size(stored->pointed) == 0 ||
        hf_gc_path_in(metadata, NULL, path, "_metadata") != HF_OK)
        return NULL;
    const struct hf_root *root = hf_stored_roots_find(stored, storage_uri, metadata, NULL).root;
    return root != NULL && root->state == HF_ROOT_DECLARED && root->cluster[0] != '\0'
               ? root->cluster
               : NULL;
}

const char *hf_stored_roots_unexplained(const struct hf_stored_roots *stored, const char *job,
                                        bool counts_objects)
{
    const json_t *jobs = counts_objects ? stored->unexplained : stored->unexplained_by_flink;

    return HF_MUTANT(stored_ignores_ha_files) ? NULL
                                              : json_string_value(json_object_get(jobs, job));
}

bool hf_stored_roots_has_gap_files(const struct hf_stored_roots *stored)
{
    return stored->has_gap_files;
}

const char *hf_stored_roots_unfollowed(const struct hf_stored_roots *stored, const char *job)
{
    return json_string_value(json_object_get(stored->unfollowed, job));
}

json_t *hf_stored_roots_loans(const struct hf_stored_roots *stored)
{
    return stored->loans;
}

/* Whether the parent of `checkpoint` may be `directory`, under any of its names. */
static bool may_be_in(const struct hf_stored_roots *stored, const char *checkpoint,
                      const char *directory)
{
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_location here = {0};
    struct hf_location other = {0};

    hf_location_parent(checkpoint, parent);
    const bool result =
        !hf_location_init(&here, directory) || !hf_location_init(&other, parent) ||
        strcmp(hf_uri_parse(here.spelled).path, hf_uri_parse(other.spelled).path) == 0 ||
        hf_location_compare(stored->options.storages, &here, &other, NULL) != HF_LOCATION_DIFFERENT;
    hf_location_release(&here);
    hf_location_release(&other);
    return result;
}

static const char *cluster_in(const struct hf_stored_roots *stored, json_t *pointers,
                              const char *checkpoint)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    char parent[HF_GC_FILES_PATH_MAX];
    const char *uri;
    json_t *cluster;

    if (!hf_location_spell(HF_BYTES_OF_STRING(checkpoint), spelled))
        return NULL;
    hf_location_parent(spelled, parent);
    json_object_foreach(pointers, uri, cluster)
    {
        if (strcmp(hf_location_name(uri), hf_location_name(spelled)) == 0 &&
            may_be_in(stored, uri, parent))
            return json_string_value(cluster);
    }
    return NULL;
}

static const char *holder_in(const struct hf_stored_roots *stored, const json_t *records,
                             const char *path)
{
    char job[HF_GC_JOB_SIZE + 1] = "";
    size_t at = strlen(path);

    if (hf_gc_path_job(HF_BYTES_OF_STRING(path), &at) && !HF_MUTANT(record_holds_no_checkpoint))
        memcpy(job, path + at, HF_GC_JOB_SIZE);
    return json_object_get(stored->with_objects, job) == NULL
               ? json_string_value(json_object_get(records, job))
               : NULL;
}

const char *hf_stored_roots_holder(const struct hf_stored_roots *stored, const char *path)
{
    return holder_in(stored, stored->recorded, path);
}

const char *hf_stored_roots_rival(const struct hf_stored_roots *stored, const char *path)
{
    return holder_in(stored, stored->rivals, path);
}

const char *hf_stored_roots_pointer(const struct hf_stored_roots *stored, const char *checkpoint)
{
    const char *cluster = cluster_in(stored, stored->pointed, checkpoint);

    return cluster != NULL ? cluster : hf_stored_roots_holder(stored, checkpoint);
}

enum hf_status hf_stored_roots_check_borrowers(struct hf_stored_roots *stored, const char *job_uri,
                                               const char *job, const char *checkpoint,
                                               struct hf_error *err)
{
    stored->skips_denied_neighbours = true;
    const enum hf_status status = hf_stored_roots_search(stored, job_uri, HF_STORED_JOB, err);
    stored->skips_denied_neighbours = false;
    if (status != HF_OK)
        return status;
    if (stored->extent.left_out[0] != '\0')
        hf_stored_roots_repeat(stored);
    const char *cluster = cluster_in(stored, stored->borrowed, checkpoint);
    const char *unreached = hf_text_or(json_string_value(json_object_get(stored->unreached, job)),
                                       hf_stored_roots_failure(stored));
    if (cluster != NULL)
        return hf_error_set(
            err, HF_CONFLICT,
            "a job of cluster %.60s may start from this checkpoint, according to HA files that no "
            "named HA service explains. Name its service, or submit the job again. %s",
            cluster, hf_stored_roots_advice(stored, cluster, (char[HF_ERROR_TEXT_MAX]){0}));
    return unreached == NULL ? HF_OK : hf_error_set(err, HF_UNAVAILABLE, "%s", unreached);
}

const char *hf_stored_roots_failure(const struct hf_stored_roots *stored)
{
    return json_string_value(json_object_get(stored->unreached, ""));
}

const char *hf_stored_roots_unreached(const struct hf_stored_roots *stored, const char *lender)
{
    char id[HF_DIGEST_SIZE];

    return json_string_value(json_object_get(stored->unreached, hf_lender_id(lender, id)));
}

json_t *hf_stored_roots_pointers(const struct hf_stored_roots *stored)
{
    return stored->pointed;
}

json_t *hf_stored_roots_retained(const struct hf_stored_roots *stored)
{
    return stored->unread.status == HF_OK ? stored->retained : stored->pointed;
}

bool hf_stored_roots_has_lost_restore_path(const struct hf_stored_roots *stored, const char *job,
                                           const char *job_uri,
                                           const struct hf_gc_checkpoints *kept)
{
    const char *uri;
    json_t *unused;
    uint64_t id;

    json_object_foreach(json_object_get(stored->restored, job), uri, unused)
    {
        if (hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(uri)), &id) &&
            hf_gc_checkpoints_find(kept, id) == NULL && may_be_in(stored, uri, job_uri))
            return true;
    }
    return false;
}

const char *hf_stored_roots_corrupt_neighbour(const struct hf_stored_roots *stored,
                                              const char *job_uri)
{
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_location own;
    const char *result = NULL;
    const char *home;
    json_t *cause;

    if (json_object_size(stored->corrupt) == 0)
        return NULL;
    if (!hf_location_init(&own, job_uri))
        return "out of memory";
    hf_location_parent(own.resolved, parent);
    json_object_foreach(json_object_get(stored->corrupt, parent), home, cause)
    {
        if (strcmp(home, own.resolved) != 0)
            result = json_string_value(cause);
    }
    hf_location_release(&own);
    return result;
}

const struct hf_stored_extent *hf_stored_roots_extent(const struct hf_stored_roots *stored)
{
    return &stored->extent;
}
