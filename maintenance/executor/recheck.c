#include "maintenance/executor/recheck.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/sweep/sweep.h"
#include "maintenance/executor/pins.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/roots/locations.h"
#include "maintenance/roots/recorded_sources.h"

#include <inttypes.h>
#include <string.h>

enum { URI_SIZE = HF_GC_FILES_PATH_MAX + 400, RENEW_FACTOR = 20, QUICK_MS = 200 };
_Static_assert((int)HF_RECHECK_DIRECTORIES_MAX == (int)HF_GC_ROOTS_MAX,
               "the directories of a plan");

static void uri_of(const struct hf_recheck *r, const char *path, char out[URI_SIZE])
{
    char storage[320];

    if (hf_gc_store_is_remote(r->store) && hf_uri_storage(r->uri, storage, sizeof storage))
        snprintf(out, URI_SIZE, "%s%s", storage, path + (path[0] == '/'));
    else
        snprintf(out, URI_SIZE, "%s", path[0] != '\0' ? path : "/");
}

struct pinned {
    const struct hf_recheck *recheck;
    struct hf_roots *roots;
};

static void add_pin(void *arg, const char *job_folder, uint64_t id, enum hf_pin_state state)
{
    const struct pinned *pinned = arg;
    char path[HF_GC_FILES_PATH_MAX + 32];
    char uri[URI_SIZE];

    snprintf(path, sizeof path, "%s/chk-%" PRIu64, job_folder, id);
    uri_of(pinned->recheck, path, uri);
    if (state == HF_PIN_HOLDS)
        hf_roots_add(pinned->roots, &(struct hf_root){.kind = HF_ROOT_CHECKPOINT,
                                                      .state = HF_ROOT_PINNED,
                                                      .uri = uri,
                                                      .job = strrchr(job_folder, '/') + 1,
                                                      .checkpoint = id,
                                                      .is_checkpoint_zero = id == 0});
}

/* A run compares the sources before its confirmation. A purge and a mirror compare them here. */
static enum hf_status check_sources(const struct hf_recheck *r, const struct hf_roots *roots,
                                    struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];

    if (!(r->is_for_trash || r->searches_storage) || roots->incomplete.status != HF_OK)
        return HF_OK;
    snprintf(directory, sizeof directory, "%s", r->store->home);
    *strrchr(directory, '/') = '\0';
    return hf_recorded_sources_check(
        r->store->files, r->uri,
        r->is_for_trash || r->directory_count == 0 ? directory : r->directories[0], true,
        &roots->services, err);
}

static enum hf_status load_roots(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct hf_recheck *r = arg;
    const struct hf_roots_loader *loader = r->sources.roots;
    struct pinned pinned = {r, out};
    enum hf_status status = HF_OK;

    if (loader != NULL && !HF_MUTANT(executor_ignores_roots))
        status = loader->load(loader->arg, out, err);
    hf_roots_expire_origins(out, 1, r->trashed_ms);
    r->stores = hf_services_stores(&out->services);
    r->covers_kubernetes =
        out->services.identities[HF_SERVICE_KUBERNETES][0] != '\0' && out->not_checked[0] == '\0';
    if (status == HF_OK)
        status = check_sources(r, out, err);
    if (r->stored != NULL)
        hf_stored_roots_explain(r->stored, out);
    if (status != HF_OK || !r->affects_pins || HF_MUTANT(executor_ignores_pins))
        return status;
    return hf_pins_each(r->store->files, r->store->home, r->job, add_pin, &pinned, err);
}

static enum hf_status stored_open(struct hf_recheck *r, const struct hf_references_options *given,
                                  struct hf_error *err)
{
    bool has_scope = true;

    if (r->stored != NULL || !(r->is_for_trash || r->searches_storage))
        return HF_OK;
    for (size_t i = 0; i < given->scope_count; i++) {
        hf_free(r->scope[i]);
        r->scope[i] = hf_strdup(given->scope[i]);
        has_scope = has_scope && r->scope[i] != NULL;
    }
    if (has_scope)
        r->stored = hf_stored_roots_new(
            &(struct hf_stored_options){.storages = given->storages,
                                        .cache = given->cache,
                                        .has_no_misplaced_files = given->has_no_misplaced_files,
                                        .scope = (const char *const *)r->scope,
                                        .scope_count = given->scope_count,
                                        .registrations = r->sources.registrations});
    return r->stored != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

/* A search is repeated after a load of the roots, but takes at most a twentieth of the time. */
static enum hf_status stored_search(struct hf_recheck *r, struct hf_error *err)
{
    const uint64_t begin = hf_clock_now_ms();

    if (r->has_searched ||
        (r->search_ms > QUICK_MS && begin - r->searched_at < RENEW_FACTOR * r->search_ms))
        return HF_OK;
    hf_stored_roots_forget(r->stored);
    enum hf_status status = hf_stored_roots_search(r->stored, r->scope[0], HF_STORED_JOBS, err);
    r->has_searched = status == HF_OK;
    r->searched_at = hf_clock_now_ms();
    r->search_ms = status == HF_OK ? r->searched_at - begin : 0;
    return status;
}

static enum hf_status reload(struct hf_recheck *r, struct hf_error *err)
{
    const struct hf_roots_loader loader = {load_roots, r};
    char uris[HF_GC_ROOTS_MAX][URI_SIZE];
    const char *scope[HF_GC_ROOTS_MAX];
    bool is_remote = hf_gc_store_is_remote(r->store);
    bool announces = is_remote && r->affects_pins && !r->dry_run;
    uint64_t begin = hf_clock_now_ms();

    hf_assert(r->directory_count <= HF_GC_ROOTS_MAX);
    for (size_t i = 0; i < r->directory_count; i++) {
        uri_of(r, r->directories[i], uris[i]);
        scope[i] = uris[i];
    }
    r->own_files = r->store->files;
    /* It has no configuration, so it opens nothing that would have to be released. */
    r->own_storages = (struct hf_files_by_uri){.open = &r->own_files, .count = is_remote};
    const struct hf_references_options options = {
        .storages = r->sources.storages != NULL ? r->sources.storages : &r->own_storages,
        .scope = scope,
        .scope_count = r->directory_count,
        .is_for_trash = r->is_for_trash,
        .covers_many_jobs = r->covers_many_jobs,
        .has_no_misplaced_files = r->has_no_misplaced_files,
        .cache = r->sources.cache,
        .is_excluded = r->sources.is_excluded,
        .is_excluded_arg = r->sources.is_excluded_arg,
    };
    hf_references_free(r->references);
    r->references = NULL;
    r->has_searched = false;
    enum hf_status status = stored_open(r, &options, err);
    if (status == HF_OK && announces)
        status = hf_pins_announce(r->store, r->job, r->id, r->announcement, err);
    if (status == HF_OK)
        status = hf_references_load(&loader, &options, &r->references, err);
    r->loaded_at = hf_clock_now_ms();
    r->load_ms = r->loaded_at - begin;
    if (status == HF_OK && announces && r->loaded_at - begin > HF_ANNOUNCEMENT_MS / 2)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "reading the retained checkpoints took so long that a new pin could "
                            "have been missed. Run the command again");
    return status;
}

static const struct hf_root unknown_job =
    {.uri = "", .source = HF_SOURCE_STORAGE, .cluster = "", .job = "", .lender = "", .object = ""};
static const struct hf_root unread_daemon =
    {.uri = "", .source = "", .cluster = "", .job = "", .lender = "", .object = ""};

enum hf_status hf_recheck_file(struct hf_recheck *r, const char *path, struct hf_need *out,
                               struct hf_error *err)
{
    bool is_stale =
        hf_clock_now_ms() - r->loaded_at > HF_RECHECK_MS && !HF_MUTANT(executor_checks_once);
    enum hf_status status = r->references == NULL || is_stale ? reload(r, err) : HF_OK;

    if (status != HF_OK)
        return status;
    *out = hf_references_find_path(r->references, r->uri, path);
    /* A job needs the directory of its JARs, but not the submission record of another store in it. */
    if (out->kind == HF_NEEDED && out->root->kind == HF_ROOT_FILES &&
        hf_submission_record_of(HF_BYTES_OF_STRING(hf_location_name(path)), &r->stores) ==
            HF_FOREIGN_RECORD)
        *out = (struct hf_need){.kind = HF_NOT_NEEDED};
    if (out->kind == HF_NOT_NEEDED && r->stored != NULL && !HF_MUTANT(executor_ignores_storage)) {
        status = stored_search(r, err);
        if (status != HF_OK)
            return status;
        *out = hf_stored_roots_find(r->stored, r->uri, path, NULL);
        const char *unread = hf_stored_roots_unread(r->stored);
        const bool is_purged = out->kind == HF_NOT_NEEDED && r->is_for_trash;
        const bool may_be_needed = is_purged && hf_gc_is_metadata(path);
        if (may_be_needed ? hf_stored_roots_holder(r->stored, path) != NULL
                          : is_purged && hf_stored_roots_holds_ha_file(r->stored, path))
            *out = (struct hf_need){
                HF_NEED_UNKNOWN, &unread_daemon,
                "its job has the submission record of a daemon that was not "
                "read. Name that daemon. If its store is out of use, remove the record with "
                "`holdfast gc run --ha-folder DIR --holdfast --ended-store ID`. DIR is its "
                "storageDir, or " HF_FALLBACK_RECORDS " beside its checkpoints"};
        else if (may_be_needed && unread != NULL)
            *out = (struct hf_need){HF_NEED_UNKNOWN, &unknown_job, unread};
    }
    const char *objection = out->kind == HF_NOT_NEEDED && r->sources.objection != NULL
                                ? r->sources.objection(r->sources.objection_arg, path)
                                : NULL;
    if (objection != NULL)
        *out = (struct hf_need){HF_NEED_UNKNOWN, NULL, objection};
    return HF_OK;
}

const char *hf_recheck_advice(const struct hf_recheck *r, const char *cluster,
                              char out[HF_ERROR_TEXT_MAX])
{
    return r->stored != NULL ? hf_stored_roots_advice(r->stored, cluster, out) : "";
}

struct hf_stored_waiting hf_recheck_waiting(const struct hf_recheck *r, uint64_t until_ms)
{
    return r->stored != NULL ? hf_stored_roots_waiting(r->stored, until_ms)
                             : (struct hf_stored_waiting){0};
}

const char *hf_recheck_not_checked(const struct hf_recheck *r)
{
    const char *gap = r->references != NULL ? hf_references_not_checked(r->references) : "";

    return gap[0] == '\0' && r->stored != NULL ? hf_stored_roots_extent(r->stored)->left_out : gap;
}

void hf_recheck_renew(struct hf_recheck *r)
{
    if (hf_clock_now_ms() - r->loaded_at < RENEW_FACTOR * r->load_ms ||
        HF_MUTANT(mirror_keeps_old_roots))
        return;
    hf_references_free(r->references);
    r->references = NULL;
}

void hf_recheck_release(struct hf_recheck *r)
{
    hf_pins_withdraw(r->store, r->announcement);
    hf_stored_roots_free(r->stored);
    r->stored = NULL;
    r->search_ms = 0;
    for (size_t i = 0; i < HF_COUNT_OF(r->scope); i++) {
        hf_free(r->scope[i]);
        r->scope[i] = NULL;
    }
    hf_references_free(r->references);
    r->references = NULL;
}
