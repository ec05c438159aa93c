#include "maintenance/retention/retirement.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "gc/sweep/storage_dir.h"
#include "maintenance/executor/original_times.h"
#include "maintenance/roots/failsafe_records.h"
#include "maintenance/inventory/run_records.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/mirror/marks.h"
#include "maintenance/mirror/replaced_jobs.h"
#include "maintenance/retention/run.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/checkpoint_object.h"
#include "maintenance/roots/distant_loans.h"
#include "maintenance/roots/fallbacks.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/mounts.h"

#include <inttypes.h>
#include <string.h>

enum { KEY_SIZE = 2 * HF_GC_FILES_PATH_MAX + 64 };

static bool spell(const char *uri, char out[HF_GC_FILES_PATH_MAX])
{
    return uri[0] != '\0' && hf_location_spell(HF_BYTES_OF_STRING(uri), out);
}

static bool is_job_id(const char *name)
{
    return hf_gc_job_is_valid(HF_BYTES_OF_STRING(name));
}

/* ---------------------------------------------------------------------------- roots */

static bool is_of_cluster(const struct hf_retirement *r, const struct hf_root *root)
{
    return strcmp(root->source, "holdfast") == 0 && strcmp(root->cluster, r->cluster) == 0;
}

static const char *key_of(const struct hf_root *root, char out[KEY_SIZE])
{
    snprintf(out, KEY_SIZE, "%d\n%s\n%s\n%s", (int)root->kind, root->job, root->uri, root->object);
    return out;
}

/* After the deletion, an active root is that of a new JobManager or of an undo. The root of a discard has no
 * job, and is always active. */
static bool is_withdrawn(const struct hf_retirement *r, const struct hf_root *root)
{
    char key[KEY_SIZE];

    return is_of_cluster(r, root) && json_object_get(r->own_roots, key_of(root, key)) != NULL &&
           (!r->is_deleted || root->state > HF_ROOT_QUARANTINED || root->job[0] == '\0');
}

static bool is_own_run(const struct hf_retirement *r, const json_t *run)
{
    const size_t size = strlen(hf_json_text(run, "namespace"));

    return strcmp(hf_json_text(run, "ha"), "holdfast") == 0 &&
           strncmp(r->cluster, hf_json_text(run, "namespace"), size) == 0 &&
           r->cluster[size] == '/' &&
           strcmp(r->cluster + size + 1, hf_json_text(run, "cluster")) == 0;
}

static enum hf_status load_others(const struct hf_retirement *r, bool has_own_borrowers,
                                  struct hf_roots *out, struct hf_error *err)
{
    struct hf_roots all = {0};
    enum hf_status status = r->all_roots.load(r->all_roots.arg, &all, err);
    struct hf_roots none = all;

    none.count = 0;
    hf_roots_append(out, &none);
    for (size_t i = 0; i < all.count; i++) {
        const struct hf_root *root = &all.at[i];
        if (root->kind == HF_ROOT_BORROWER ? has_own_borrowers || !is_of_cluster(r, root)
                                           : !is_withdrawn(r, root))
            hf_roots_add(out, root);
    }
    hf_roots_release(&all);
    return status;
}

static enum hf_status load_for_plan(void *arg, struct hf_roots *out, struct hf_error *err)
{
    return load_others(arg, true, out, err);
}

static enum hf_status load_for_executor(void *arg, struct hf_roots *out, struct hf_error *err)
{
    return load_others(arg, false, out, err);
}

struct hf_roots_loader hf_retirement_roots(struct hf_retirement *r)
{
    return (struct hf_roots_loader){load_for_plan, r};
}

struct hf_roots_loader hf_retirement_executor_roots(struct hf_retirement *r)
{
    return (struct hf_roots_loader){load_for_executor, r};
}

static enum hf_status load_complete(struct hf_roots_loader loader, struct hf_roots *out,
                                    struct hf_error *err)
{
    enum hf_status status = loader.load(loader.arg, out, err);

    return status == HF_OK && out->incomplete.status != HF_OK
               ? hf_error_set(err, out->incomplete.status, "%s", out->incomplete.text)
               : status;
}

/* ---------------------------------------------------------------------------- the cluster's jobs */

static json_t *directory_add(struct hf_retirement *r, const char *uri, const char *job)
{
    if (json_object_get(r->directories, uri) == NULL)
        json_object_set_new(r->directories, uri, json_pack("{s:s, s:[]}", "job", job, "recorded"));
    return json_object_get(r->directories, uri);
}

static void job_add(struct hf_retirement *r, const char *job)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char spelled[HF_GC_FILES_PATH_MAX];

    if (!is_job_id(job) || json_object_get(r->jobs, job) != NULL)
        return;
    json_object_set_new(r->jobs, job, json_string(""));
    if (r->checkpoint_dir[0] != '\0' && hf_gc_path_in(uri, NULL, r->checkpoint_dir, job) == HF_OK &&
        spell(uri, spelled))
        directory_add(r, spelled, job);
}

static bool was_restored_from(const struct hf_retirement *r, const char *checkpoint)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    const json_t *run;
    size_t i;

    json_array_foreach(r->runs, i, run)
    {
        if (is_own_run(r, run) && spell(hf_json_text(run, "restored_from"), spelled) &&
            (strcmp(spelled, checkpoint) == 0 || hf_path_is_below(spelled, checkpoint)))
            return true;
    }
    return false;
}

/* Returns the entry of the checkpoint's directory. NULL: it is a savepoint, or the job was restored from
 * it, perhaps in the directory of another cluster's job with the same ID. */
static json_t *checkpoint_add(struct hf_retirement *r, const char *job, const char *path,
                              uint64_t *out_id)
{
    char checkpoint[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];

    if (!spell(path, checkpoint) ||
        !hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(checkpoint)), out_id))
        return NULL;
    hf_location_parent(checkpoint, uri);
    const char *name = hf_location_name(uri);
    if (json_object_get(r->directories, uri) == NULL &&
        (was_restored_from(r, checkpoint) || (is_job_id(name) && strcmp(name, job) != 0)))
        return NULL;
    json_t *directory = directory_add(r, uri, job);
    if (!is_job_id(name))
        json_object_set_new(directory, "kept",
                            json_string("the directory is not named after the job, so other jobs "
                                        "may use it (create-subdir: false)"));
    return directory;
}

static void retained_add(struct hf_retirement *r, const char *job, const char *path)
{
    uint64_t id = 0;
    json_t *directory = checkpoint_add(r, job, path, &id);

    if (directory != NULL && (json_int_t)id >= hf_json_int(directory, "retains"))
        json_object_set_new(directory, "retains", json_integer((json_int_t)id));
}

static void take_root(struct hf_retirement *r, const struct hf_root *root)
{
    char text[KEY_SIZE];

    json_object_set_new_nocheck(r->own_roots, key_of(root, text), json_true());
    if (root->object[0] != '\0')
        json_object_set_new_nocheck(r->objects, hf_location_name(root->object), json_true());
    /* The daemon declares the directory of a job's checkpoint objects only in failsafe mode. */
    if (root->kind == HF_ROOT_FILES &&
        strncmp(hf_location_name(root->uri), "checkpoints_", 12) == 0)
        json_object_set_new(r->failsafe_jobs, root->job, json_string_nocheck(root->uri));
    if (root->state == HF_ROOT_DECLARED)
        return;
    json_object_set_new_nocheck(r->held, root->job, json_true());
    if (root->kind == HF_ROOT_FILES && root->uri[0] != '\0')
        json_object_set_new(r->jars, root->uri, json_string(root->job));
    if (root->kind != HF_ROOT_FILES || strstr(root->uri, "/application_") == NULL)
        job_add(r, root->job);
    if (root->kind == HF_ROOT_CHECKPOINT)
        retained_add(r, root->job, root->uri);
}

/* An earlier entry of the trash keeps its files. A declared root does not show its entry. */
static void take_roots(struct hf_retirement *r, const struct hf_roots *roots)
{
    json_auto_t *earlier = json_object();
    char key[KEY_SIZE];

    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (is_of_cluster(r, root) && root->state == HF_ROOT_IN_TRASH) {
            json_object_set_new_nocheck(earlier, key_of(root, key), json_true());
            json_object_set_new_nocheck(earlier, root->job, json_true());
            json_object_set_new_nocheck(r->objects, hf_location_name(root->object), json_true());
        }
    }
    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (is_of_cluster(r, root) && root->kind != HF_ROOT_BORROWER &&
            json_object_get(
                earlier, root->state == HF_ROOT_DECLARED ? root->job : key_of(root, key)) == NULL)
            take_root(r, root);
    }
}

static void take_runs(struct hf_retirement *r)
{
    char uri[HF_GC_FILES_PATH_MAX];
    const json_t *run;
    uint64_t id = 0;
    size_t i;

    json_array_foreach(r->runs, i, run)
    {
        const char *job = hf_json_text(run, "job_id");
        if (!is_own_run(r, run))
            continue;
        job_add(r, job);
        json_t *directory = checkpoint_add(
            r, job, hf_json_text(json_object_get(run, "last_checkpoint"), "path"), &id);
        json_array_append_new(json_object_get(directory, "recorded"), json_integer((json_int_t)id));
    }
    json_array_foreach(r->runs, i, run)
    {
        if (!is_own_run(r, run) && spell(hf_json_text(run, "checkpoint_dir"), uri))
            json_object_set_new(
                json_object_get(r->directories, uri), "kept",
                json_sprintf("a job of the cluster %s/%s (%s) has written to it too",
                             hf_json_text(run, "namespace"), hf_json_text(run, "cluster"),
                             hf_json_text(run, "ha")));
    }
}

/* The job may continue elsewhere, so none of its files is removed. */
static void keep_job(struct hf_retirement *r, const char *job, const char *why)
{
    if (json_object_get(r->jobs, job) != NULL && hf_json_text(r->jobs, job)[0] == '\0')
        json_object_set_new(r->jobs, job, json_string_nocheck(why));
}

/* A quarantine has the jobs of an earlier owner of the cluster's name. A single checkpoint of an active job can have
 * the same state. */
static void keep_quarantined(struct hf_retirement *r, const struct hf_roots *roots)
{
    json_auto_t *active = json_object();

    for (size_t i = 0; i < roots->count; i++) {
        if (is_of_cluster(r, &roots->at[i]) && roots->at[i].state == HF_ROOT_ACTIVE)
            json_object_set_new_nocheck(active, roots->at[i].job, json_true());
    }
    for (size_t i = 0; i < roots->count && !r->is_unclaimed; i++) {
        const struct hf_root *root = &roots->at[i];
        if (is_of_cluster(r, root) && root->state == HF_ROOT_QUARANTINED &&
            (root->kind != HF_ROOT_CHECKPOINT || json_object_get(active, root->job) == NULL))
            keep_job(r, root->job,
                     "the job is in the quarantine of an earlier owner. If that owner does not "
                     "need it, add --unclaimed");
    }
}

/* A checkpoint that the last leader has confirmed in failsafe mode is the cluster's own. */
static void take_records(struct hf_retirement *r, struct hf_file_sets *sets)
{
    const char *job;
    json_t *objects;

    json_object_foreach(r->failsafe_jobs, job, objects)
    {
        const char *uri = json_string_value(objects);
        json_auto_t *lists = NULL;
        struct hf_error why = {0};
        const json_t *entry;
        size_t i;
        if (hf_daemon_get(&r->api, &lists, &why, "%s/jobs/%s/checkpoints", r->path, job) != HF_OK ||
            hf_failsafe_records_add(r->storages, job, lists, &why) != HF_OK) {
            struct hf_file_set *set = hf_file_sets_add(sets, "HA files", job, uri, uri);
            if (set != NULL)
                hf_file_set_keep(set, HF_UNAVAILABLE, "%s", why.text);
            keep_job(r, job,
                     "the job's records of failsafe mode could not be read. Check that "
                     "high-availability.storageDir is mounted or configured here");
            continue;
        }
        json_array_foreach(json_object_get(lists, "checkpoints"), i, entry)
        {
            if (json_object_get(entry, "unreported") == NULL)
                continue;
            retained_add(r, job, hf_json_text(entry, "pointer"));
            json_object_set_new_nocheck(r->objects, hf_location_name(hf_checkpoint_object(entry)),
                                        json_true());
        }
    }
}

static enum hf_status take_cluster(struct hf_retirement *r, struct hf_file_sets *sets,
                                   struct hf_error *err)
{
    struct hf_roots roots = {0};
    enum hf_status status = load_complete(r->all_roots, &roots, err);

    r->own_roots = json_object();
    r->jobs = json_object();
    r->held = json_object();
    r->directories = json_object();
    r->jars = json_object();
    r->objects = json_object();
    r->failsafe_jobs = json_object();
    if (status == HF_OK) {
        r->stores = hf_services_stores(&roots.services);
        take_roots(r, &roots);
        keep_quarantined(r, &roots);
        take_records(r, sets);
        take_runs(r);
    }
    hf_roots_release(&roots);
    return status;
}

void hf_retirement_release(struct hf_retirement *r)
{
    json_decref(r->own_roots);
    json_decref(r->jobs);
    json_decref(r->held);
    json_decref(r->directories);
    json_decref(r->jars);
    json_decref(r->objects);
    json_decref(r->failsafe_jobs);
}

/* `runs` lacks the clusters that the user's token may not see. */
static enum hf_status take_hidden_runs(struct hf_retirement *r, struct hf_error *err)
{
    const char *uri;
    json_t *directory;

    json_object_foreach(r->directories, uri, directory)
    {
        const char *job = hf_json_text(directory, "job");
        json_auto_t *hidden = NULL;
        enum hf_status status =
            is_job_id(job) ? hf_hidden_runs_get(&r->api, job, uri, &hidden, err) : HF_OK;
        if (status != HF_OK)
            return status;
        if (json_is_object(json_object_get(hidden, "last_checkpoint")))
            json_object_set_new(directory, "kept",
                                json_string("a job of a cluster that is hidden from your token has "
                                            "written to it too"));
    }
    return HF_OK;
}

/* ---------------------------------------------------------------------------- HA files */

struct ha_listing {
    struct hf_retirement *retirement;
    struct hf_file_sets *sets;
    struct hf_file_set *set;
    /* The times of the newest checkpoint object that the cluster lists, and of the newest other one. */
    uint64_t own_ms;
    uint64_t other_ms;
    /* The time of each JAR, by its name. */
    json_t *jars;
    const char *job;
};

/* The record protects the job's restore path, and the files that a partial undo restores, from the cleanups of other daemons. The
 * daemon removes it when the trash entry expires. */
static bool is_record_of_held_job(const struct ha_listing *l, const char *name)
{
    return hf_submission_record_of(HF_BYTES_OF_STRING(name), &l->retirement->stores) ==
               HF_OWN_RECORD &&
           json_object_get(l->retirement->held, l->job) != NULL &&
           !HF_MUTANT(retirement_moves_the_record);
}

static enum hf_status on_ha_file(void *arg, const struct hf_gc_entry *entry)
{
    struct ha_listing *l = arg;
    const bool is_object = hf_storage_dir_is_object(
        HF_BYTES_OF_STRING(hf_location_name(l->set->uri)), HF_BYTES_OF_STRING(entry->path));
    uint64_t *ms =
        json_object_get(l->retirement->objects, entry->path) != NULL ? &l->own_ms : &l->other_ms;

    if (entry->kind != HF_GC_FILE || !(is_object || strncmp(entry->path, "blob_", 5) == 0))
        return HF_OK;
    if (is_object && entry->modified_ms > *ms)
        *ms = entry->modified_ms;
    if (!is_object && !hf_is_run_file(entry->path) &&
        hf_submission_record_of(HF_BYTES_OF_STRING(entry->path), &l->retirement->stores) ==
            HF_NO_RECORD)
        json_object_set_new_nocheck(l->jars, entry->path,
                                    json_integer((json_int_t)entry->modified_ms));
    if (!is_record_of_held_job(l, entry->path))
        hf_file_set_add(l->sets, l->set, entry);
    return HF_OK;
}

static enum hf_status list_directory(const struct hf_retirement *r, const char *uri,
                                     hf_gc_visit visit, void *arg, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    enum hf_status status = hf_files_by_uri_find(r->storages, uri, &files, path, err);

    return status == HF_OK ? files->ops->list(files, path, false, visit, arg, err) : status;
}

/* The latest time at which the job is known to have run in this cluster. 0: there is none. */
static uint64_t last_run_ms(const struct hf_retirement *r, const char *job, uint64_t object_ms)
{
    /* A submission uploads its JARs just before the run starts, and the storage has its own clock. */
    uint64_t latest_ms = object_ms;
    const json_t *run;
    size_t i;

    json_array_foreach(r->runs, i, run)
    {
        if (!is_own_run(r, run) || strcmp(hf_json_text(run, "job_id"), job) != 0)
            continue;
        const uint64_t started_ms = (uint64_t)hf_json_int(run, "started_at");
        uint64_t ms = hf_run_record_last_ms(run);
        if (started_ms != 0 && ms == started_ms && object_ms == 0)
            ms += HF_CLOCK_SKEW_MS;
        latest_ms = ms > latest_ms ? ms : latest_ms;
    }
    return latest_ms;
}

/* In a bucket, an undo gives a JAR a new time. */
static bool has_later_jar(const struct hf_retirement *r, const char *directory, json_t *jars,
                          uint64_t run_ms)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error why = {0};
    const char *name;
    json_t *time;

    json_object_foreach(jars, name, time)
    {
        uint64_t ms = (uint64_t)json_integer_value(time);
        if (ms > run_ms &&
            (hf_gc_path_in(uri, &why, directory, name) != HF_OK ||
             hf_files_by_uri_find(r->storages, uri, &files, path, &why) != HF_OK ||
             hf_original_time_of_jar(files, path, &ms, &why) != HF_OK || ms > run_ms))
            return true;
    }
    return false;
}

/* Returns the time of the newest checkpoint object that the cluster lists. A JAR that is newer than `run_ms`, unless
 * that is 0, keeps the job. */
static uint64_t plan_ha_directory(struct hf_retirement *r, const char *job, const char *uri,
                                  const char *home, uint64_t run_ms, struct hf_file_sets *sets)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    json_auto_t *jars = json_object();
    struct ha_listing l = {.retirement = r, .sets = sets, .jars = jars, .job = job};
    struct hf_error why = {0};

    if (!spell(uri, spelled) || !hf_path_is_below(spelled, home))
        return 0;
    l.set = hf_file_sets_add(sets, strstr(spelled, "/blob/") != NULL ? "JARs" : "HA files", job,
                             spelled, home);
    enum hf_status status =
        l.set != NULL ? list_directory(r, spelled, on_ha_file, &l, &why) : HF_OK;
    if (status != HF_OK && status != HF_NOT_FOUND)
        hf_file_set_keep(l.set, HF_UNAVAILABLE, "%s", why.text);
    if (l.other_ms != 0 && l.other_ms >= l.own_ms)
        keep_job(r, job,
                 "the job has a newer checkpoint object than the cluster has recorded, so it may "
                 "have moved to another daemon. If it has not, and no other HA service uses the "
                 "storageDir, remove the object with `holdfast gc "
                 "run --ha-folder DIR --holdfast --sole`");
    if (run_ms != 0 && !r->is_unclaimed && has_later_jar(r, spelled, jars, run_ms))
        keep_job(r, job,
                 "the job has a JAR from after its last recorded activity, so it may be waiting to "
                 "start on another daemon. If it is not, add --unclaimed");
    return l.own_ms;
}

static enum hf_status on_cluster_entry(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    return hf_storage_dir_state_name(HF_BYTES_OF_STRING(entry->path)) > 0 ? HF_EXISTS : HF_OK;
}

/* The plugin writes none of Flink's handle files. If the directory cannot be read, they may exist. */
static bool check_cluster_directory(struct hf_retirement *r, const char *uri, const char *home,
                                    struct hf_file_sets *sets)
{
    struct hf_error why = {0};
    enum hf_status status = list_directory(r, uri, on_cluster_entry, NULL, &why);
    const char *local = hf_uri_local_path(uri);
    const char *job;
    json_t *value;

    if (status == HF_NOT_FOUND && local != NULL && json_object_size(r->objects) > 0 &&
        hf_mount_of_directory(local) < HF_MOUNT_IN_USE)
        status = hf_error_set(&why, HF_UNAVAILABLE, "%.300s is not mounted here", home);
    if (status == HF_OK || status == HF_NOT_FOUND)
        return true;
    struct hf_file_set *set = hf_file_sets_add(sets, "HA files", "", uri, home);
    if (set != NULL && status == HF_EXISTS)
        hf_file_set_keep(
            set, HF_CONFLICT,
            "it has files of Kubernetes HA or ZooKeeper HA, where the cluster may "
            "continue. If it does not, remove them with `holdfast gc run --ha-folder`");
    else if (set != NULL)
        hf_file_set_keep(set, HF_UNAVAILABLE, "%s", why.text);
    json_object_foreach(r->jobs, job, value)
        keep_job(r, job, "the cluster's HA files do not show that the job has ended");
    return false;
}

/* high-availability.storageDir, and the cluster's directory in it. */
struct ha_place {
    char home[HF_GC_FILES_PATH_MAX];
    char cluster[HF_GC_FILES_PATH_MAX];
};

static bool locate_ha(const struct hf_retirement *r, struct ha_place *out)
{
    char uri[HF_GC_FILES_PATH_MAX];

    return spell(r->storage_dir, out->home) &&
           hf_gc_path_in(uri, NULL, out->home, strchr(r->cluster, '/') + 1) == HF_OK &&
           spell(uri, out->cluster);
}

/* The same for the JARs, whose path is percent-encoded. */
static bool locate_jars(const struct hf_retirement *r, struct ha_place *out)
{
    char uri[HF_GC_FILES_PATH_MAX];

    if (!spell(r->storage_dir, out->home) ||
        !hf_ha_blob_directory(out->home, strchr(r->cluster, '/'), uri, sizeof uri) ||
        !spell(uri, out->cluster))
        return false;
    hf_location_parent(out->cluster, out->cluster);
    return !hf_ha_encoded_storage(out->home, uri, sizeof uri) || spell(uri, out->home);
}

struct record_listing {
    struct hf_retirement *retirement;
    const char *home;
    /* "": the cluster has no record of another store. */
    char why[HF_ERROR_TEXT_MAX];
};

static void explain_other_store(const struct hf_retirement *r, const char *store,
                                const char *directory, char out[HF_ERROR_TEXT_MAX])
{
    char home[141];
    char id[65];

    snprintf(out, HF_ERROR_TEXT_MAX,
             "the metadata store %.32s has the job too. If that store is lost or out of use, undo "
             "this deletion, run `holdfast gc run --ha-folder %s --holdfast --ended-store %.32s "
             "--ended-cluster %s`, and repeat the deletion with --unclaimed",
             store, hf_shell_word(directory, home, sizeof home) ? home : "DIR", store,
             hf_shell_word(hf_location_name(r->cluster), id, sizeof id) ? id : "ID");
}

static enum hf_status on_blob(void *arg, const struct hf_gc_entry *entry)
{
    struct record_listing *l = arg;
    struct hf_retirement *r = l->retirement;
    const struct hf_bytes name = HF_BYTES_OF_STRING(hf_location_name(entry->path));
    char job[HF_GC_JOB_SIZE + 1];
    char store[HF_STORE_ID_DIGITS + 1];

    if (hf_submission_record_of(name, &r->stores) != HF_FOREIGN_RECORD)
        return HF_OK;
    snprintf(job, sizeof job, "%s", strncmp(entry->path, "job_", 4) == 0 ? entry->path + 4 : "");
    hf_submission_record_store(name, store);
    explain_other_store(r, store, l->home, l->why);
    keep_job(r, job, l->why);
    return HF_OK;
}

/* A job of another store may use the JARs of any application in the cluster's directory. */
static void keep_foreign_jobs(struct record_listing *l, const char *cluster)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error why = {0};
    const char *job;
    json_t *value;

    enum hf_status status = hf_gc_path_in(uri, &why, cluster, "blob");
    if (status == HF_OK)
        status = hf_files_by_uri_find(l->retirement->storages, uri, &files, path, &why);
    if (status == HF_OK)
        status = files->ops->list(files, path, true, on_blob, l, &why);
    if (status == HF_OK || status == HF_NOT_FOUND)
        return;
    snprintf(l->why, sizeof l->why, "not checked: whether another daemon has the job: %.400s",
             why.text);
    json_object_foreach(l->retirement->jobs, job, value) keep_job(l->retirement, job, l->why);
}

static void check_fallback(struct hf_retirement *r, struct hf_fallbacks *fallbacks,
                           struct hf_file_set *set)
{
    const bool is_of_job = json_object_get(r->jobs, set->job) != NULL;
    struct hf_fallback_finding found;
    char why[HF_ERROR_TEXT_MAX];

    hf_fallbacks_find(fallbacks,
                      &(struct hf_fallback_query){r->storage_dir, hf_location_name(r->cluster),
                                                  is_of_job ? set->job : "", 0},
                      &found);
    if (found.store[0] != '\0') {
        explain_other_store(r, found.store, found.uri, why);
    } else if (found.keeps && !r->is_unclaimed) {
        snprintf(why, sizeof why,
                 "not checked: " HF_FALLBACK_UNREAD
                 ". Undo this deletion, and repeat it where that is readable, or with --unclaimed "
                 "if no other daemon has the job",
                 found.unread);
    } else {
        if (found.unread[0] != '\0' && r->not_checked[0] == '\0')
            snprintf(r->not_checked, sizeof r->not_checked, HF_FALLBACK_UNREAD, found.unread);
        return;
    }
    hf_file_set_keep(set, found.store[0] != '\0' ? HF_CONFLICT : HF_UNAVAILABLE, "%s", why);
    keep_job(r, set->job, why);
}

/* For the sets of HA files, which begin at `first`. */
static void check_fallbacks(struct hf_retirement *r, struct hf_file_sets *sets, size_t first)
{
    struct hf_fallbacks fallbacks = {.storages = r->storages, .stores = r->stores};
    json_auto_t *cluster =
        json_pack("{s:s, s:s, s:O*}", "cluster", hf_location_name(r->cluster), "checkpoint_dir",
                  r->checkpoint_dir, "former_checkpoint_dirs", r->former_checkpoint_dirs);
    const json_t *run;
    size_t i;

    hf_fallbacks_add_cluster(&fallbacks, cluster);
    json_array_foreach(r->runs, i, run)
    {
        if (is_own_run(r, run))
            hf_fallbacks_add_run(&fallbacks, run);
    }
    for (i = first; i < sets->count && !HF_MUTANT(retirement_ignores_fallbacks); i++) {
        if (sets->at[i]->count > 0)
            check_fallback(r, &fallbacks, sets->at[i]);
    }
    hf_fallbacks_release(&fallbacks);
}

static void plan_ha(struct hf_retirement *r, struct hf_file_sets *sets)
{
    const char *id = strchr(r->cluster, '/');
    struct ha_place ha;
    struct ha_place jars;
    char uri[HF_GC_FILES_PATH_MAX];
    const char *key;
    json_t *value;

    if (!locate_ha(r, &ha) || !locate_jars(r, &jars) ||
        !check_cluster_directory(r, ha.cluster, ha.home, sets))
        return;
    struct record_listing records = {.retirement = r, .home = jars.home};
    const size_t first_set = sets->count;
    keep_foreign_jobs(&records, jars.cluster);
    json_object_foreach(r->jobs, key, value)
    {
        uint64_t object_ms = 0;
        if (hf_gc_path(uri, NULL, "%s/checkpoints_%s", ha.cluster, key) == HF_OK)
            object_ms = plan_ha_directory(r, key, uri, ha.home, 0, sets);
        hf_ha_jar_directory(ha.home, id, "job", key, uri, sizeof uri);
        plan_ha_directory(r, key, uri, jars.home, last_run_ms(r, key, object_ms), sets);
    }
    json_object_foreach(r->jars, key, value)
    {
        const size_t first = sets->count;
        if (json_object_get(r->jobs, json_string_value(value)) == NULL)
            plan_ha_directory(r, json_string_value(value), key, jars.home, 0, sets);
        if (sets->count > first && records.why[0] != '\0')
            hf_file_set_keep(sets->at[first], HF_CONFLICT, "%s", records.why);
    }
    check_fallbacks(r, sets, first_set);
}

/* ---------------------------------------------------------------------------- checkpoints */

struct surveying {
    struct hf_retirement *retirement;
    const char *uri;
};

static json_t *entry_of(const struct surveying *s, const struct hf_survey_directory *d,
                        char out_uri[HF_GC_FILES_PATH_MAX])
{
    return d->kind == HF_SURVEY_JOB && hf_gc_path_in(out_uri, NULL, s->uri, d->path) == HF_OK
               ? json_object_get(s->retirement->directories, out_uri)
               : NULL;
}

/* Otherwise another job has continued in the directory, or has claimed the last checkpoint. */
static bool is_newest_recorded(const json_t *entry, const struct hf_survey_directory *d)
{
    const json_t *recorded = json_object_get(entry, "recorded");

    if (d->newest == NULL)
        return true;
    if (json_object_get(entry, "retains") != NULL)
        return (uint64_t)hf_json_int(entry, "retains") == d->newest->id;
    for (size_t i = 0; i < json_array_size(recorded); i++) {
        if ((uint64_t)json_integer_value(json_array_get(recorded, i)) == d->newest->id)
            return true;
    }
    return false;
}

/* As hf_stored_roots_check_snapshot, for each checkpoint in the directory. */
static enum hf_status check_snapshots(const struct hf_survey *survey,
                                      const struct hf_survey_directory *d, struct hf_error *err)
{
    const uint64_t until_ms = hf_store_gaps_age_start(&survey->services.gaps,
                                                      survey->lost_submission_ms, survey->now_ms) +
                              HF_STORED_LOST_JOB_MS;
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < d->checkpoint_count; i++) {
        const uint64_t written_ms = d->checkpoints[i].written_ms;
        const bool is_kept = survey->lost_submission_ms != 0 &&
                             written_ms <= survey->lost_submission_ms && survey->now_ms < until_ms;
        status =
            hf_stored_check_snapshot(written_ms, is_kept ? until_ms : 0, &survey->waiting, err);
    }
    return status;
}

static void expire(void *arg, struct hf_survey *survey)
{
    const struct surveying *s = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    char why[HF_ERROR_TEXT_MAX];
    struct hf_error lost;

    for (size_t i = 0; i < survey->count; i++) {
        struct hf_survey_directory *d = survey->directories[i];
        const json_t *entry = entry_of(s, d, uri);
        if (entry == NULL)
            continue;
        if (!is_newest_recorded(entry, d)) {
            snprintf(why, sizeof why,
                     "the job's newest checkpoint, chk-%" PRIu64
                     ", is not the last one that the cluster has recorded, so another job may use "
                     "the directory",
                     d->newest->id);
            keep_job(s->retirement, d->job, why);
        } else if (json_object_get(entry, "kept") != NULL) {
            keep_job(s->retirement, d->job, hf_json_text(entry, "kept"));
        } else if (d->state != HF_SURVEY_ENDED) {
            keep_job(s->retirement, d->job,
                     hf_text_or(d->note,
                                "another cluster or an earlier entry of the trash has a "
                                "job with this ID, or a file is dated in the future"));
        } else if (d->unknown_start != NULL) {
            keep_job(s->retirement, d->job, d->unknown_start);
        } else if (!s->retirement->is_unclaimed && check_snapshots(survey, d, &lost) != HF_OK) {
            keep_job(s->retirement, d->job, lost.text);
        }
        if (d->has_copy)
            d->note = "it has a copy, which is never deleted";
        d->has_last_checkpoint = is_newest_recorded(entry, d);
        d->is_expired = !d->has_copy && hf_json_text(s->retirement->jobs, d->job)[0] == '\0';
    }
}

struct taking {
    struct hf_file_sets *sets;
    struct hf_file_set *set;
    const struct hf_survey_directory *directory;
};

static enum hf_status take_file(void *arg, const struct hf_gc_entry *entry,
                                enum hf_gc_reason reason)
{
    const struct taking *t = arg;

    if (entry->kind == HF_GC_DIRECTORY)
        return HF_OK;
    if (hf_gc_reason_verdict(reason) == HF_GC_DELETE && t->directory->is_expired)
        hf_file_set_add(t->sets, t->set, entry);
    else if (t->set->why.status == HF_OK || reason == HF_GC_UNREADABLE)
        hf_error_set(&t->set->why, reason == HF_GC_UNREADABLE ? HF_UNAVAILABLE : HF_CONFLICT, "%s",
                     hf_text_or(t->directory->note, hf_gc_reason_text(reason)));
    return HF_OK;
}

/* For a directory that the survey has not listed as a job's. */
static void check_absent(const json_t *entry, struct hf_file_set *set)
{
    const char *local = hf_uri_local_path(set->uri);

    if (json_object_get(entry, "kept") != NULL)
        hf_file_set_keep(set, HF_CONFLICT, "%s", hf_json_text(entry, "kept"));
    else if (local != NULL && hf_location_link_target(local, (char[HF_GC_FILES_PATH_MAX]){0}))
        hf_file_set_keep(set, HF_CONFLICT, "it is a symbolic link");
    else if (json_object_get(entry, "retains") != NULL &&
             (local == NULL || hf_mount_of_directory(local) != HF_MOUNT_IN_USE))
        hf_file_set_keep(set, HF_UNAVAILABLE,
                         "the job retains checkpoints there, but none was found. Check that its "
                         "storage is mounted or configured here");
}

static enum hf_status take_survey(struct surveying *s, const struct hf_survey *survey,
                                  struct hf_file_sets *sets, json_t *found, struct hf_error *err)
{
    struct hf_retirement *r = s->retirement;
    char uri[HF_GC_FILES_PATH_MAX];
    bool has_files = false;

    for (size_t i = 0; i < survey->count; i++) {
        struct taking t = {.sets = sets, .directory = survey->directories[i]};
        if (entry_of(s, t.directory, uri) == NULL ||
            (t.set = hf_file_sets_add(sets, "checkpoints", t.directory->job, uri, s->uri)) == NULL)
            continue;
        json_object_set_new_nocheck(found, uri, json_true());
        if (hf_json_text(r->jobs, t.set->job)[0] != '\0')
            hf_file_set_keep(t.set, HF_CONFLICT, "%s", hf_json_text(r->jobs, t.set->job));
        else
            (void)!hf_survey_each_file(t.directory, take_file, &t);
        has_files |= t.set->count > 0 || t.directory->unknown_start != NULL;
    }
    if (!has_files && survey->extent.yarn.status == HF_OK && survey->waiting.submitted_ms == 0)
        return HF_OK;
    if (r->not_checked[0] == '\0')
        hf_text_copy(r->not_checked, sizeof r->not_checked,
                     hf_text_or(survey->not_checked,
                                hf_text_or(survey->skipped_why, survey->extent.left_out)));
    if (!r->is_unclaimed)
        hf_survey_note_lapse(survey, r->not_checked);
    enum hf_status status = hf_retention_check_sources(survey, err);
    if (status != HF_OK || !r->is_deleted)
        return status;
    hf_distant_loans_note(survey->loans, survey->storages, survey->uri);
    return hf_borrower_notes_write(survey->loans, survey->files, survey->uri, survey->path, err);
}

/* The cluster's HA files may be on another storage than its checkpoints. */
static enum hf_status each_registration(void *arg, const char *job, hf_registration_visit visit,
                                        void *visit_arg, struct hf_error *err)
{
    const struct hf_retirement *r = arg;
    struct hf_gc_entry entry;
    struct ha_place places[2];

    const bool has_ha = job == NULL && locate_ha(r, &places[0]) && locate_jars(r, &places[1]);
    const size_t count = has_ha ? 1 + (strcmp(places[0].cluster, places[1].cluster) != 0) : 0;
    for (size_t i = 0; i < count; i++) {
        if (hf_files_by_uri_look(r->storages, places[i].cluster, &entry, NULL) != HF_INVALID)
            visit(visit_arg, places[i].cluster, true);
    }
    return r->registrations.each != NULL
               ? r->registrations.each(r->registrations.arg, job, visit, visit_arg, err)
               : HF_OK;
}

/* One survey covers all jobs in a checkpoint directory, because a job can use the files of its predecessors. */
static enum hf_status plan_checkpoints(struct hf_retirement *r, const char *home, json_t *uris,
                                       const struct hf_roots *roots, struct hf_file_sets *sets,
                                       struct hf_error *err)
{
    hf_auto_free struct hf_survey_known_job *known =
        hf_calloc(json_object_size(r->jobs) + 1, sizeof *known);
    struct surveying s = {r, home};
    struct ha_place ha;
    const bool has_ha = locate_ha(r, &ha);
    struct hf_survey_options options = {.uri = home,
                                        .storages = r->storages,
                                        .roots = roots,
                                        .loader = hf_retirement_roots(r),
                                        .is_unclaimed = r->is_unclaimed,
                                        .known = known,
                                        .registrations = {each_registration, r},
                                        .cache = r->cache,
                                        .has_min_age = true,
                                        .is_for_deletion = r->is_deleted,
                                        .expire = expire,
                                        .expire_arg = &s};
    json_auto_t *found = json_object();
    struct hf_survey *survey = NULL;
    struct hf_error why = {0};
    const char *key;
    json_t *entry;

    if (known == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    json_object_foreach(r->jobs, key, entry)
    {
        known[options.known_count++] =
            (struct hf_survey_known_job){.job = key,
                                         .cluster = r->cluster,
                                         .name = "",
                                         .ha_directory = has_ha ? ha.cluster : NULL,
                                         .has_ended = true};
    }
    const enum hf_status surveyed = hf_survey_run(&options, &survey, &why);
    enum hf_status status = surveyed == HF_OK ? take_survey(&s, survey, sets, found, err) : HF_OK;
    hf_survey_free(survey);
    json_object_foreach(uris, key, entry)
    {
        struct hf_file_set *set =
            json_object_get(found, key) == NULL
                ? hf_file_sets_add(sets, "checkpoints", hf_json_text(entry, "job"), key, home)
                : NULL;
        if (set != NULL && surveyed != HF_OK && surveyed != HF_NOT_FOUND)
            hf_file_set_keep(set, HF_UNAVAILABLE, "%s", why.text);
        else if (set != NULL)
            check_absent(entry, set);
        if (set != NULL && set->why.status == HF_UNAVAILABLE)
            keep_job(r, set->job, "the job's checkpoint directory could not be read");
    }
    return status;
}

/* Clusters with the same ID in different namespaces share the directories of JARs and objects. */
static void keep_shared(const struct hf_retirement *r, const struct hf_roots *roots,
                        struct hf_file_set *set)
{
    char text[HF_ERROR_TEXT_MAX];

    if (set->count > 0 && hf_json_text(r->jobs, set->job)[0] != '\0')
        hf_file_set_keep(set, HF_CONFLICT, "%s", hf_json_text(r->jobs, set->job));
    for (size_t i = 0; set->count > 0 && strcmp(set->kind, "checkpoints") != 0 && i < roots->count;
         i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->kind != HF_ROOT_BORROWER && strcmp(root->job, set->job) == 0 &&
            strcmp(hf_location_name(root->cluster), hf_location_name(r->cluster)) == 0)
            hf_file_set_keep(set, HF_CONFLICT, "%s may need it",
                             hf_root_text(root, text, sizeof text));
    }
}

enum hf_status hf_retirement_plan(struct hf_retirement *r, struct hf_file_sets *sets,
                                  struct hf_error *err)
{
    json_auto_t *homes = json_object();
    char home[HF_GC_FILES_PATH_MAX];
    struct hf_roots roots = {0};
    const char *uri;
    json_t *value;

    enum hf_status status = r->jobs == NULL ? take_cluster(r, sets, err) : HF_OK;
    if (status == HF_OK)
        status = take_hidden_runs(r, err);
    if (status == HF_OK)
        status = load_complete(hf_retirement_roots(r), &roots, err);
    if (status == HF_OK)
        plan_ha(r, sets);
    json_object_foreach(r->directories, uri, value)
    {
        struct hf_file_set *set =
            is_job_id(hf_location_name(uri))
                ? NULL
                : hf_file_sets_add(sets, "checkpoints", hf_json_text(value, "job"), uri, uri);
        hf_location_parent(uri, home);
        if (set != NULL)
            hf_file_set_keep(set, HF_CONFLICT, "%s", hf_json_text(value, "kept"));
        else
            json_object_set(hf_json_member(homes, home), uri, value);
    }
    json_object_foreach(homes, uri, value)
    {
        if (status == HF_OK)
            status = plan_checkpoints(r, uri, value, &roots, sets, err);
    }
    for (size_t i = 0; status == HF_OK && i < sets->count && !sets->is_incomplete; i++)
        keep_shared(r, &roots, sets->at[i]);
    hf_roots_release(&roots);
    return status == HF_OK && sets->is_incomplete ? hf_error_set(err, HF_NO_MEMORY, "out of memory")
                                                  : status;
}

/* ---------------------------------------------------------------------------- the mirror */

/* Two installations can mirror clusters of the same name to one target, so the directory must match too. */
static enum hf_status plan_series(struct hf_retirement *r, struct hf_mirror_removal *removal,
                                  const struct hf_mirror_series *series, struct hf_file_sets *sets,
                                  struct hf_error *err)
{
    const json_t *names = hf_mirror_series_names(series);
    const char *cluster = hf_json_text(names, "cluster");
    const char *job = hf_json_text(names, "id");
    char directory[HF_GC_FILES_PATH_MAX];
    const bool is_known = spell(hf_json_text(names, "directory"), directory) &&
                          json_object_get(r->directories, directory) != NULL &&
                          json_object_get(r->jobs, job) != NULL;

    const bool is_own = cluster[0] != '\0' ? strcmp(cluster, r->cluster) == 0 : is_known;
    bool has_own = is_own;
    bool has_other = !is_own;

    for (size_t i = series->point_count; hf_mirror_previous_job(series, &i);) {
        const char *earlier =
            json_string_value(json_object_get(r->jobs, hf_mirror_point_job(&series->points[i])));
        const char *owner =
            hf_json_text(json_object_get(series->points[i].record, "job"), "cluster");
        const bool is_ours =
            earlier != NULL && strcmp(hf_text_or(owner, r->cluster), r->cluster) == 0;
        has_own |= is_ours;
        has_other |= !is_ours || earlier[0] != '\0';
    }
    if (!has_own)
        return HF_OK;
    if (!has_other && is_known && hf_json_text(r->jobs, job)[0] == '\0')
        return hf_mirror_removal_plan(removal, series, sets, err);
    struct hf_file_set *set = hf_mirror_removal_set(sets, series->uri, job);
    if (set != NULL && has_other)
        hf_file_set_keep(set, HF_CONFLICT,
                         "it also has restore points of other jobs that used the same directory. "
                         "If all have ended, run `holdfast checkpoints delete DIR --ended`");
    else if (set != NULL)
        hf_file_set_keep(set, HF_CONFLICT, "%s",
                         is_known
                             ? hf_json_text(r->jobs, job)
                             : "the daemon has no record of this job, which may run elsewhere. "
                               "If it has ended, run `holdfast checkpoints delete DIR --ended`");
    return HF_OK;
}

/* The name has the job's ID, unless the job's directory is not named after it. */
static bool has_own_job(const struct hf_retirement *r, const char *series)
{
    const char *name = hf_location_name(series) + strlen("mirror-");

    return strlen(name) > HF_GC_JOB_SIZE && json_object_getn(r->jobs, name, HF_GC_JOB_SIZE) != NULL;
}

static void keep_unread(struct hf_file_sets *sets, const char *uri, const struct hf_error *why)
{
    struct hf_file_set *set = hf_mirror_removal_set(sets, uri, "");

    if (set != NULL)
        hf_file_set_keep(set, HF_UNAVAILABLE, "%s", why->text);
}

enum hf_status hf_retirement_plan_mirror(struct hf_retirement *r, struct hf_mirror_removal *removal,
                                         const char *uri, struct hf_file_sets *sets,
                                         struct hf_error *err)
{
    json_auto_t *all = json_array();
    char prefix[HF_MIRROR_PREFIX_SIZE];
    struct hf_error why = {0};
    enum hf_status status = HF_OK;

    hf_mirror_removal_forget(removal);
    removal->claimants.ended_cluster = r->cluster;
    removal->claimants.ended_jobs = r->jobs;
    hf_mirror_prefix_of_cluster(r->cluster, prefix);
    if (hf_mirror_require_content(uri, &why) != HF_OK ||
        hf_mirror_list_series(&removal->target, uri, all, &why) != HF_OK)
        keep_unread(sets, uri, &why);
    for (size_t i = 0; status == HF_OK && i < json_array_size(all); i++) {
        const char *one = json_string_value(json_array_get(all, i));
        const char *below = one + hf_path_size(uri, 0) + 1;
        struct hf_mirror_series series;
        const bool has_no_job =
            strlen(hf_location_name(one)) == strlen("mirror-") + HF_MIRROR_KEY_SIZE;
        /* A command puts the series of a directory without a job ID directly into the target. */
        if (!has_own_job(r, one) && strlen(one) > strlen(uri) &&
            !(has_no_job && strchr(below, '/') == NULL) &&
            strncmp(below, prefix, strlen(prefix)) != 0)
            continue;
        const bool is_read = hf_mirror_series_read(&series, &removal->target, one, &why) == HF_OK;
        if (is_read && hf_mirror_series_names(&series) != NULL)
            status = plan_series(r, removal, &series, sets, err);
        else if (has_own_job(r, one) && (!is_read || series.unread.status != HF_OK))
            keep_unread(sets, one, is_read ? &series.unread : &why);
        hf_mirror_series_release(&series);
    }
    return status == HF_OK && sets->is_incomplete ? hf_error_set(err, HF_NO_MEMORY, "out of memory")
                                                  : status;
}
