/* A file is stored as the hash of its name and the number of its directory, in 16 bytes. A query
 * finds the entries with the same name, and compares directories only then. */
#include "maintenance/roots/reference_index.h"

#include "base/hash_table.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/sweep/plan.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/storage/confinement.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct directory {
    struct hf_location location;
    uint32_t number;
    /* The result of the comparison with the queried directory of this generation. */
    uint64_t generation;
    bool matches;
    bool not_added;
    UT_hash_handle hh;
};

#define ANY_DIRECTORY UINT32_MAX

struct file {
    uint64_t name;
    uint32_t directory; /* its number, or ANY_DIRECTORY */
    uint32_t root;
};

struct tree {
    struct hf_location location;
    uint32_t root;
};

struct unknown {
    struct hf_location within; /* zeroed: anywhere */
    bool is_within_job;        /* only in paths that contain the root's job ID */
    uint32_t root;
    char *cause;
};

struct hf_references {
    struct hf_files_by_uri *storages;
    struct hf_location *scope;
    size_t scope_count;
    void (*on_path)(void *arg, const char *path, bool may_contain);
    void *on_path_arg;
    bool (*is_excluded)(const void *arg, const struct hf_root *root);
    const void *is_excluded_arg;
    /* Only the roots that an entry refers to. */
    struct hf_roots roots;
    struct directory *by_uri;
    struct directory **directories;
    size_t directory_count;
    struct file *files; /* sorted by name once the index is finished */
    size_t file_count;
    bool has_misplaced_files;
    struct tree *trees;
    size_t tree_count;
    struct unknown *unknowns;
    size_t unknown_count;
    bool serves_all_jobs;
    char *except_uri;
    struct hf_location except;
    /* Until the index is finished. */
    struct hf_gc_refs added;
    enum hf_status failed;
    /* Consecutive calls are mostly about one directory. */
    char *last_covered;
    bool last_is_covered;
    struct hf_location queried;
    const struct tree *queried_tree;
    uint64_t generation;
};

/* ---------------------------------------------------------------------------- filling */

struct hf_references *hf_reference_index_new(const struct hf_references_options *options)
{
    struct hf_references *index = hf_calloc(1, sizeof *index);

    if (index == NULL)
        return NULL;
    index->storages = options->storages;
    index->on_path = options->on_path;
    index->on_path_arg = options->on_root_arg;
    index->is_excluded = options->is_excluded;
    index->is_excluded_arg = options->is_excluded_arg;
    hf_gc_refs_init(&index->added, HF_GC_REFS_MAX);
    index->scope = hf_calloc(options->scope_count + 1, sizeof *index->scope);
    bool ok = index->scope != NULL;
    for (size_t i = 0; ok && i < options->scope_count; i++)
        ok = hf_location_init(&index->scope[index->scope_count++], options->scope[i]);
    if (ok)
        return index;
    hf_references_free(index);
    return NULL;
}

void hf_references_free(struct hf_references *references)
{
    if (references == NULL)
        return;
    HASH_CLEAR(hh, references->by_uri);
    for (size_t i = 0; i < references->directory_count; i++) {
        hf_location_release(&references->directories[i]->location);
        hf_free(references->directories[i]);
    }
    for (size_t i = 0; i < references->scope_count; i++)
        hf_location_release(&references->scope[i]);
    for (size_t i = 0; i < references->tree_count; i++)
        hf_location_release(&references->trees[i].location);
    for (size_t i = 0; i < references->unknown_count; i++) {
        hf_location_release(&references->unknowns[i].within);
        hf_free(references->unknowns[i].cause);
    }
    hf_location_release(&references->queried);
    hf_location_release(&references->except);
    hf_free(references->except_uri);
    hf_gc_refs_release(&references->added);
    hf_roots_release(&references->roots);
    hf_free(references->last_covered);
    hf_free(references->directories);
    hf_free(references->scope);
    hf_free(references->files);
    hf_free(references->trees);
    hf_free(references->unknowns);
    hf_free(references);
}

bool hf_reference_index_is_empty(const struct hf_references *index)
{
    return index->roots.count == 0 && index->failed == HF_OK;
}

void hf_reference_index_serve_all_jobs(struct hf_references *index)
{
    index->serves_all_jobs = true;
}

bool hf_reference_index_except(struct hf_references *index, const char *job_uri)
{
    if (job_uri == NULL ? index->except_uri == NULL
                        : index->except_uri != NULL && strcmp(index->except_uri, job_uri) == 0)
        return true;
    hf_location_release(&index->queried);
    hf_location_release(&index->except);
    hf_free(index->except_uri);
    index->except_uri = NULL;
    if (job_uri != NULL && hf_location_init(&index->except, job_uri))
        index->except_uri = hf_strdup(job_uri);
    return job_uri == NULL || index->except_uri != NULL;
}

/* The directory that contains a root's checkpoint, if the index keeps the jobs apart. */
static struct hf_bytes home_of(const struct hf_references *index, const struct hf_root *root)
{
    const char *slash = index->serves_all_jobs ? strrchr(root->uri, '/') : NULL;

    return (struct hf_bytes){(const uint8_t *)root->uri,
                             slash != NULL ? (size_t)(slash - root->uri) : 0};
}

static bool is_excepted(const struct hf_references *index, uint32_t root)
{
    const struct hf_bytes home = home_of(index, &index->roots.at[root]);

    return index->except_uri != NULL &&
           (hf_bytes_equal(home, HF_BYTES_OF_STRING(index->except.spelled)) ||
            hf_bytes_equal(home, HF_BYTES_OF_STRING(index->except.resolved)));
}

const struct hf_location *hf_reference_index_scope(const struct hf_references *index,
                                                   size_t *out_count)
{
    *out_count = index->scope_count;
    return index->scope;
}

static void report(const struct hf_references *index, const char *path, bool may_contain)
{
    if (index->on_path != NULL)
        index->on_path(index->on_path_arg, path, may_contain);
}

bool hf_reference_index_covers(struct hf_references *index, const char *directory)
{
    if (index->last_covered != NULL && strcmp(index->last_covered, directory) == 0)
        return index->last_is_covered;
    report(index, directory, false);
    bool covered = index->scope_count == 0;
    for (size_t i = 0; !covered && i < index->scope_count; i++)
        covered = hf_location_may_be_in(directory, &index->scope[i]);
    hf_free(index->last_covered);
    index->last_covered = hf_strdup(directory);
    index->last_is_covered = covered;
    return covered;
}

bool hf_reference_index_overlaps(struct hf_references *index, const char *directory)
{
    report(index, directory, true);
    for (size_t i = 0; i < index->scope_count; i++) {
        if (hf_location_may_contain(directory, &index->scope[i]))
            return true;
    }
    return hf_reference_index_covers(index, directory);
}

/* The scope's directories themselves, and not only their contents, can be asked about. */
static bool is_in_scope(struct hf_references *index, const char *parent, const char *name)
{
    report(index, name, false);
    for (size_t i = 0; i < index->scope_count; i++) {
        if (strcmp(name, hf_location_name(index->scope[i].spelled)) == 0)
            return true;
    }
    return hf_reference_index_covers(index, parent);
}

static bool is_same_root(const struct hf_root *a, const struct hf_root *b)
{
    return a->kind == b->kind && a->state == b->state && a->checkpoint == b->checkpoint &&
           a->is_checkpoint_zero == b->is_checkpoint_zero && strcmp(a->uri, b->uri) == 0 &&
           strcmp(a->job, b->job) == 0 && strcmp(a->cluster, b->cluster) == 0 &&
           strcmp(a->source, b->source) == 0;
}

static uint32_t root_number(struct hf_references *index, const struct hf_root *root)
{
    struct hf_roots *roots = &index->roots;

    if (roots->count == 0 || !is_same_root(&roots->at[roots->count - 1], root) ||
        roots->at[roots->count - 1].is_related != root->is_related)
        hf_roots_add(roots, root);
    if (roots->incomplete.status != HF_OK)
        index->failed = HF_NO_MEMORY;
    return (uint32_t)roots->count - 1;
}

/* NULL: no memory. */
static struct directory *directory_of(struct hf_references *index, const char *uri)
{
    struct directory *directory;

    HASH_FIND_STR(index->by_uri, uri, directory);
    if (directory != NULL)
        return directory;
    struct directory **all = hf_grow(index->directories, index->directory_count, sizeof *all);
    if (all == NULL)
        return NULL;
    index->directories = all;
    directory = hf_calloc(1, sizeof *directory);
    if (directory == NULL)
        return NULL;
    directory->number = (uint32_t)index->directory_count;
    all[index->directory_count++] = directory;
    if (!hf_location_init(&directory->location, uri))
        return NULL;
    const char *key = directory->location.spelled;
    HASH_ADD_KEYPTR(hh, index->by_uri, key, strlen(key), directory);
    return directory->not_added ? NULL : directory;
}

static enum hf_status file_add(struct hf_references *index, const struct hf_root *root,
                               uint32_t directory, const char *name)
{
    struct hf_gc_ref ref = hf_gc_ref_of(HF_BYTES_OF_STRING(name));
    size_t before = index->added.count;

    ref.high = (uint64_t)directory + 1;
    if (index->serves_all_jobs)
        ref.high |= hf_gc_ref_of(home_of(index, root)).low << 33;
    enum hf_status status = hf_gc_refs_add_ref(&index->added, ref);
    if (status != HF_OK || index->added.count == before)
        return status;
    struct file *files = hf_grow(index->files, index->file_count, sizeof *files);
    if (files == NULL)
        return HF_NO_MEMORY;
    index->files = files;
    files[index->file_count++] = (struct file){ref.low, directory, root_number(index, root)};
    return index->failed;
}

void hf_reference_index_add_file(struct hf_references *index, const struct hf_root *root,
                                 const char *uri)
{
    char parent[HF_GC_FILES_PATH_MAX];

    hf_location_parent(uri, parent);
    if (index->failed != HF_OK || !is_in_scope(index, parent, hf_location_name(uri)))
        return;
    const struct directory *directory = directory_of(index, parent);
    index->failed = directory != NULL
                        ? file_add(index, root, directory->number, hf_location_name(uri))
                        : HF_NO_MEMORY;
}

void hf_reference_index_add_name(struct hf_references *index, const struct hf_root *root,
                                 const char *name)
{
    report(index, "", true);
    index->has_misplaced_files = true;
    if (index->failed == HF_OK)
        index->failed = file_add(index, root, ANY_DIRECTORY, name);
}

void hf_reference_index_add_tree(struct hf_references *index, const struct hf_root *root,
                                 const char *uri)
{
    hf_reference_index_add_file(index, root, uri);
    if (index->failed != HF_OK || !hf_reference_index_overlaps(index, uri))
        return;
    for (size_t i = 0; i < index->tree_count; i++) {
        if (strcmp(index->trees[i].location.spelled, uri) == 0 &&
            hf_bytes_equal(home_of(index, &index->roots.at[index->trees[i].root]),
                           home_of(index, root)))
            return;
    }
    struct tree *trees = hf_grow(index->trees, index->tree_count, sizeof *trees);
    if (trees != NULL)
        index->trees = trees;
    if (trees == NULL || !hf_location_init(&trees[index->tree_count].location, uri))
        index->failed = HF_NO_MEMORY;
    else
        trees[index->tree_count++].root = root_number(index, root);
}

void hf_reference_index_add_unknown(struct hf_references *index, const struct hf_root *root,
                                    const char *within, const char *cause)
{
    if (index->failed != HF_OK || (within != NULL && !hf_reference_index_overlaps(index, within)))
        return;
    struct unknown *all = hf_grow(index->unknowns, index->unknown_count, sizeof *all);
    if (all == NULL) {
        index->failed = HF_NO_MEMORY;
        return;
    }
    index->unknowns = all;
    struct unknown *one = &all[index->unknown_count++];
    *one = (struct unknown){.root = root_number(index, root), .cause = hf_strdup(cause)};
    if (one->cause == NULL || (within != NULL && !hf_location_init(&one->within, within)))
        index->failed = HF_NO_MEMORY;
}

void hf_reference_index_add_unknown_loan(struct hf_references *index,
                                         const struct hf_root *borrower, const char *cause)
{
    size_t at = index->unknown_count;

    hf_reference_index_add_unknown(index, borrower,
                                   borrower->lender[0] != '\0' ? borrower->lender : NULL, cause);
    if (index->unknown_count > at)
        index->unknowns[at].is_within_job = !HF_MUTANT(unknown_loan_holds_all_jobs);
}

void hf_reference_index_add_not_checked(struct hf_references *index, const struct hf_root *root,
                                        const char *why)
{
    hf_roots_not_checked(&index->roots, "cluster %s (%s)",
                         root->cluster[0] != '\0' ? root->cluster : "(hidden)", why);
}

static int by_name(const void *a, const void *b)
{
    const struct file *one = a;
    const struct file *other = b;

    return (one->name > other->name) - (one->name < other->name);
}

enum hf_status hf_reference_index_finish(struct hf_references *index)
{
    hf_gc_refs_release(&index->added);
    hf_location_release(&index->queried);
    if (index->file_count > 0)
        qsort(index->files, index->file_count, sizeof *index->files, by_name);
    return index->failed;
}

/* ---------------------------------------------------------------------------- queries */

/* Whether `inner` may be `outer` or lie below it. */
static bool is_within(struct hf_references *index, const struct hf_location *inner,
                      const struct hf_location *outer)
{
    char up[HF_GC_FILES_PATH_MAX];

    if (strcmp(inner->resolved, outer->resolved) == 0 ||
        hf_path_is_below(inner->resolved, outer->resolved))
        return true;
    snprintf(up, sizeof up, "%s", inner->spelled);
    for (; hf_location_name(up)[0] != '\0'; hf_location_parent(up, up)) {
        struct hf_location ancestor;
        if (strcmp(hf_location_name(up), hf_location_name(outer->spelled)) != 0)
            continue;
        bool matches =
            !hf_location_init(&ancestor, up) ||
            hf_location_compare(index->storages, &ancestor, outer, NULL) != HF_LOCATION_DIFFERENT;
        hf_location_release(&ancestor);
        if (matches)
            return true;
    }
    return false;
}

/* Writes a directory's path from its job ID on. 0: it is in no job's directory. */
static size_t tail_of(const char *directory, char out[HF_GC_PATH_MAX])
{
    size_t at = strlen(directory);
    size_t size = 0;

    return hf_gc_path_job(HF_BYTES_OF_STRING(directory), &at) &&
                   hf_gc_path_canonical(HF_BYTES_OF_STRING(directory + at), out, HF_GC_PATH_MAX,
                                        &size)
               ? size
               : 0;
}

static size_t common_directories(const char *one, const char *other)
{
    size_t count = 0;

    for (size_t i = 0; one[i] != '\0' && one[i] == other[i]; i++)
        count += one[i] == '/';
    return count;
}

/* In a tree that was copied or moved, the checkpoints still have the old paths. Such a checkpoint is
 * nearer to the queried directory than to the one that it references. */
static bool has_queried_tail(const struct hf_references *index, const struct hf_location *other,
                             uint32_t root)
{
    const char *checkpoint = index->roots.at[root].uri;
    char one[HF_GC_PATH_MAX];
    char two[HF_GC_PATH_MAX];
    const size_t size = index->serves_all_jobs ? tail_of(index->queried.spelled, one) : 0;

    return size > 0 && tail_of(other->spelled, two) == size && memcmp(one, two, size) == 0 &&
           (!other->is_visible || common_directories(checkpoint, index->queried.resolved) >
                                      common_directories(checkpoint, other->resolved));
}

static bool query_directory(struct hf_references *index, const char *directory)
{
    if (index->queried.spelled != NULL && strcmp(index->queried.spelled, directory) == 0)
        return true;
    hf_location_release(&index->queried);
    index->generation++;
    index->queried_tree = NULL;
    if (!hf_location_init(&index->queried, directory))
        return false;
    for (size_t i = 0; index->queried_tree == NULL && i < index->tree_count; i++) {
        if (!is_excepted(index, index->trees[i].root) &&
            (has_queried_tail(index, &index->trees[i].location, index->trees[i].root) ||
             is_within(index, &index->queried, &index->trees[i].location)))
            index->queried_tree = &index->trees[i];
    }
    return true;
}

/* Flink names every state file by a UUID. */
static bool is_state_file(const char *name)
{
    return strlen(name) == 36 && strspn(name, "0123456789abcdefABCDEF-") == 36;
}

static const struct file *file_find(struct hf_references *index, const char *name)
{
    const struct file key = {.name = hf_gc_ref_of(HF_BYTES_OF_STRING(name)).low};
    size_t i = hf_search(&key, index->files, index->file_count, sizeof key, by_name);
    char metadata[64];
    uint64_t id;

    /* A directory has no size and time to compare. */
    if (hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id)) {
        snprintf(metadata, sizeof metadata, "%s/_metadata", name);
        name = metadata;
    }
    for (; i < index->file_count && index->files[i].name == key.name; i++) {
        if (is_excepted(index, index->files[i].root))
            continue;
        if (index->files[i].directory == ANY_DIRECTORY)
            return &index->files[i];
        struct directory *directory = index->directories[index->files[i].directory];
        if (has_queried_tail(index, &directory->location, index->files[i].root))
            return &index->files[i];
        if (directory->generation != index->generation || !is_state_file(name)) {
            directory->matches =

                hf_location_compare(index->storages, &index->queried, &directory->location, name) !=
                HF_LOCATION_DIFFERENT;
            directory->generation = is_state_file(name) ? index->generation : 0;
        }
        if (directory->matches)
            return &index->files[i];
    }
    return NULL;
}

bool hf_root_is_named_in(const struct hf_root *root, const char *directory)
{
    return root->job[strspn(root->job, "0")] != '\0' && strstr(directory, root->job) != NULL;
}

/* A handle that could not be read may point to any checkpoint of its number. A job graph may name
 * any checkpoint, but one that is only declared holds just those of its own job. */
static bool may_point_to(const struct hf_root *handle, const char *directory, uint64_t id)
{
    if (hf_root_has_checkpoint(handle))
        return handle->checkpoint == id;
    return handle->state != HF_ROOT_DECLARED || hf_root_is_named_in(handle, directory);
}

/* A checkpoint references the shared state of other checkpoints, but not the contents of their
 * chk-N directories. */
static bool may_reference(const struct hf_root *root, const char *directory, const char *name)
{
    uint64_t id;
    bool is_exclusive = hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(directory)), &id) ||
                        hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id);

    if (is_exclusive)
        return root->kind == HF_ROOT_HANDLE && may_point_to(root, directory, id);
    return is_state_file(name) || (root->kind == HF_ROOT_HANDLE && strcmp(name, "_metadata") == 0);
}

static struct hf_need unknown_need(const struct hf_references *index, const struct unknown *unknown)
{
    return (struct hf_need){HF_NEED_UNKNOWN, &index->roots.at[unknown->root], unknown->cause};
}

static bool is_excluded(const struct hf_references *index, const struct hf_root *root)
{
    return index->is_excluded != NULL && index->is_excluded(index->is_excluded_arg, root);
}

static struct hf_need need_of(struct hf_references *references, const char *uri)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    char parent[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), spelled))
        return (struct hf_need){HF_NEED_UNKNOWN, NULL, "its path is too long"};
    const char *name = hf_location_name(spelled);
    hf_location_parent(spelled, parent);
    if (!is_in_scope(references, parent, name))
        return (struct hf_need){HF_NEED_UNKNOWN, NULL,
                                "it is outside the directories that were checked"};
    if (!query_directory(references, parent))
        return (struct hf_need){HF_NEED_UNKNOWN, NULL, "out of memory"};
    const struct file *file = file_find(references, name);
    if (file != NULL || references->queried_tree != NULL) {
        uint32_t root = file != NULL ? file->root : references->queried_tree->root;
        return (struct hf_need){HF_NEEDED, &references->roots.at[root], ""};
    }
    for (size_t i = 0; i < references->unknown_count && !HF_MUTANT(references_unknown_is_free);
         i++) {
        const struct unknown *unknown = &references->unknowns[i];
        const struct hf_root *root = &references->roots.at[unknown->root];
        if (may_reference(root, parent, name) && !is_excepted(references, unknown->root) &&
            (!unknown->is_within_job || strstr(parent, root->job) != NULL ||
             strstr(references->queried.resolved, root->job) != NULL) &&
            (unknown->within.spelled == NULL
                 ? !is_excluded(references, root)
                 : is_within(references, &references->queried, &unknown->within)))
            return unknown_need(references, unknown);
    }
    return (struct hf_need){HF_NOT_NEEDED, NULL, ""};
}

/* A comparison of directories may look at the files of any cluster, as the reading has. */
struct hf_need hf_references_find(struct hf_references *references, const char *uri)
{
    const struct hf_confinement *confinement = hf_confinement_set(NULL);
    const struct hf_need need = need_of(references, uri);

    hf_confinement_set(confinement);
    return need;
}

struct hf_need hf_references_find_path(struct hf_references *references, const char *storage_uri,
                                       const char *path)
{
    char storage[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];

    if (!hf_uri_is_remote(storage_uri))
        return hf_references_find(references, path);
    if (!hf_uri_storage(storage_uri, storage, sizeof storage) ||
        hf_gc_path(uri, NULL, "%s%s", storage, path) != HF_OK)
        return (struct hf_need){HF_NEED_UNKNOWN, NULL, "its path is too long"};
    return hf_references_find(references, uri);
}

struct hf_need hf_references_unknown(const struct hf_references *references)
{
    return references->unknown_count > 0 ? unknown_need(references, &references->unknowns[0])
                                         : (struct hf_need){HF_NOT_NEEDED, NULL, ""};
}

bool hf_references_have_misplaced_files(const struct hf_references *references)
{
    return references->has_misplaced_files;
}

const char *hf_references_not_checked(const struct hf_references *references)
{
    return references->roots.not_checked;
}

const char *hf_need_text(const struct hf_need *need, char *out, size_t size)
{
    char root[HF_ERROR_TEXT_MAX];

    if (need->kind == HF_NOT_NEEDED)
        snprintf(out, size, "it is not needed");
    else if (need->root == NULL)
        snprintf(out, size, "%s", need->cause);
    else if (need->kind == HF_NEEDED)
        snprintf(out, size, "it is needed by %s", hf_root_text(need->root, root, sizeof root));
    else if (strcmp(need->root->source, HF_SOURCE_STORAGE) == 0)
        snprintf(out, size,
                 "it may be needed by a checkpoint that cannot be read: %s. Make it readable, or "
                 "delete it if it is no longer needed",
                 need->cause);
    else if (need->root->source[0] == '\0' ||
             hf_borrower_daemon(need->root->uri, (char[HF_BORROWER_ID_SIZE]){0}) != NULL)
        snprintf(out, size, "it may be needed: %s", need->cause);
    else if (need->root->kind == HF_ROOT_BORROWER)
        snprintf(out, size,
                 "it may be needed by %s, which cannot be read: %s. Mount or configure that "
                 "storage here. If the job's directory was deleted, create it as an empty "
                 "directory",
                 hf_root_text(need->root, root, sizeof root), need->cause);
    else if (need->root->state == HF_ROOT_DECLARED && need->root->cluster[0] != '\0')
        snprintf(out, size,
                 "it may be needed by %s, which cannot be read: %s. Mount or configure that "
                 "storage here. If that job does not use the file, add --unrelated %s to `gc run` "
                 "or `gc purge`",
                 hf_root_text(need->root, root, sizeof root), need->cause, need->root->cluster);
    else
        snprintf(out, size,
                 "it may be needed by %s, which cannot be read: %s. Mount or configure that "
                 "storage here, or remove the job if it is no longer needed",
                 hf_root_text(need->root, root, sizeof root), need->cause);
    return out;
}
