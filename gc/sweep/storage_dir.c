/* Judges the files below high-availability.storageDir; gc/sweep/storage_dir.h has the rules
 * and the layout.
 *
 * Each path is taken apart into a form, a cluster and the id of a job. Then two
 * questions decide. First, does HA metadata name this file or know this job? Then it
 * stays. Second, is it certain that the metadata which was read is all there is for
 * this cluster's folder? `certainty` answers that; if it is not, the file stays with
 * the reason. Age comes last. */
#include "gc/sweep/storage_dir.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "gc/paths.h"
#include "gc/sweep/job_results.h"

#include <stdio.h>
#include <string.h>

/* Flink appends 12 random hex digits to a file's name (FileUtils.getRandomFilename). */
enum { RANDOM_DIGITS = 12 };

struct hf_storage_dir {
    struct hf_storage_dir_settings settings;
    /* The cluster that has ended, without slashes before it; empty: none. */
    struct hf_bytes ended;
    /* Last segments of the files that HA metadata names. */
    struct hf_gc_refs names;
    struct hf_gc_refs jobs;       /* ids */
    struct hf_gc_refs alive;      /* clusters */
    struct hf_gc_refs unreadable; /* clusters */
    /* Clusters whose folder has a file that their metadata names, so that the metadata
     * belongs to this folder. */
    struct hf_gc_refs proven;
    /* The same for checkpoint objects. They prove nothing about Flink's own files, which the
     * cluster's earlier HA service may still reference. */
    struct hf_gc_refs proven_objects;
    /* Clusters whose metadata names an object that an import wrote. It proves nothing at all. */
    struct hf_gc_refs imported_objects;
    struct hf_newest_times results;
    /* The last time at which each cluster is known to have run on a service that was read. */
    struct hf_newest_times activity;
    /* The time of the newest checkpoint object that no metadata references, by cluster and by stray_key. */
    struct hf_newest_times stray_objects;
    /* The series and fencing token of each referenced checkpoint object. */
    struct hf_gc_refs writers;
    /* Clusters whose directory has an imported handle file that no metadata references, or
     * whose metadata references no other handle file. */
    struct hf_gc_refs imported;
    /* Clusters whose directory has a job graph that no metadata references. */
    struct hf_gc_refs with_other_job;
    /* Clusters whose directory has the submission record of a store that was not read. */
    struct hf_gc_refs with_other_store;
    /* By the last segment of the ID: clusters with such a record in a fallback, and those whose fallback was not read. */
    struct hf_gc_refs with_fallback;
    struct hf_gc_refs with_unread_fallback;
    struct hf_other_store other_stores[8];
    /* With settings.ended_store, by stray_key: the time of a job's newest record of that store, and the last time at which
     * a store that was read is known to have had the job. */
    struct hf_newest_times ended_records;
    struct hf_newest_times known_runs;
    /* With settings.ended_store: the times of a job's newest referenced checkpoint object, and of its newest other one. */
    struct hf_newest_times listed_state;
    struct hf_newest_times unlisted_state;
    /* The restore paths that such a store has had for a job; see restore_key. */
    struct hf_gc_refs known_paths;
    /* Metadata of an unknown cluster was not understood: it may name any file. */
    bool all_unreadable;
};

/* What Flink keeps where: a payload of HA metadata (STATE), a file of the BLOB server
 * (BLOB), a file of a result store (RESULT), the folder of a job's blobs (BLOBS), and
 * any other folder (CLUSTER). The plugin adds checkpoint objects (OBJECT) and their folder (OBJECTS). */
enum form {
    FORM_FOREIGN,
    FORM_STATE,
    FORM_BLOB,
    FORM_RESULT,
    FORM_BLOBS,
    FORM_CLUSTER,
    FORM_OBJECT,
    FORM_OBJECTS
};

struct place {
    enum form form;
    struct hf_bytes cluster;
    struct hf_bytes name; /* the last segment */
    struct hf_bytes id;   /* of a job or application; empty: none */
    /* "<cluster-id>/<UUID>" in the result directory of one deployment; otherwise empty. */
    struct hf_bytes deployment;
    struct hf_bytes objects; /* the name of an object's directory */
    bool is_imported;        /* an object with the fencing token 0 */
    bool is_of_application;  /* a JAR */
};

struct hf_storage_dir *hf_storage_dir_new(const struct hf_storage_dir_settings *settings)
{
    struct hf_storage_dir *dir = hf_calloc(1, sizeof *dir);

    if (dir == NULL)
        return NULL;
    dir->settings = *settings;
    if (settings->ended != NULL)
        dir->ended = HF_BYTES_OF_STRING(settings->ended + strspn(settings->ended, "/"));
    hf_gc_refs_init(&dir->names, HF_STORAGE_DIR_NAMES_MAX);
    hf_gc_refs_init(&dir->writers, HF_STORAGE_DIR_NAMES_MAX);
    hf_gc_refs_init(&dir->jobs, HF_STORAGE_DIR_NAMES_MAX);
    hf_gc_refs_init(&dir->alive, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->unreadable, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->proven, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->proven_objects, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->imported_objects, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->imported, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->with_other_job, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->with_other_store, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->with_fallback, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->with_unread_fallback, HF_STORAGE_DIR_CLUSTERS_MAX);
    hf_gc_refs_init(&dir->known_paths, HF_STORAGE_DIR_NAMES_MAX);
    return dir;
}

void hf_storage_dir_free(struct hf_storage_dir *dir)
{
    if (dir == NULL)
        return;
    hf_gc_refs_release(&dir->names);
    hf_gc_refs_release(&dir->jobs);
    hf_gc_refs_release(&dir->alive);
    hf_gc_refs_release(&dir->unreadable);
    hf_gc_refs_release(&dir->proven);
    hf_gc_refs_release(&dir->proven_objects);
    hf_gc_refs_release(&dir->imported_objects);
    hf_newest_times_release(&dir->results);
    hf_newest_times_release(&dir->activity);
    hf_newest_times_release(&dir->stray_objects);
    hf_gc_refs_release(&dir->writers);
    hf_gc_refs_release(&dir->imported);
    hf_gc_refs_release(&dir->with_other_job);
    hf_gc_refs_release(&dir->with_other_store);
    hf_gc_refs_release(&dir->with_fallback);
    hf_gc_refs_release(&dir->with_unread_fallback);
    hf_newest_times_release(&dir->ended_records);
    hf_newest_times_release(&dir->known_runs);
    hf_newest_times_release(&dir->listed_state);
    hf_newest_times_release(&dir->unlisted_state);
    hf_gc_refs_release(&dir->known_paths);
    hf_free(dir);
}

/* ---------------------------------------------------------------------------- paths */

static struct hf_bytes slashes_trim(struct hf_bytes text)
{
    while (text.size > 0 && text.data[0] == '/') {
        text.data++;
        text.size--;
    }
    while (text.size > 0 && text.data[text.size - 1] == '/')
        text.size--;
    return text;
}

/* Takes the last segment off *path and returns it; empty when there is none. */
static struct hf_bytes take_last(struct hf_bytes *path)
{
    *path = slashes_trim(*path);
    size_t start = path->size;
    while (start > 0 && path->data[start - 1] != '/')
        start--;
    struct hf_bytes last = {path->data + start, path->size - start};
    path->size = start;
    *path = slashes_trim(*path);
    return last;
}

static bool take_prefix(struct hf_bytes *text, const char *prefix)
{
    size_t size = strlen(prefix);

    if (text->size < size || memcmp(text->data, prefix, size) != 0)
        return false;
    text->data += size;
    text->size -= size;
    return true;
}

static bool take_suffix(struct hf_bytes *text, const char *suffix)
{
    size_t size = strlen(suffix);

    if (text->size < size || memcmp(text->data + text->size - size, suffix, size) != 0)
        return false;
    text->size -= size;
    return true;
}

size_t hf_storage_dir_state_name(struct hf_bytes text)
{
    static const char *const prefixes[] = {"submittedJobGraph", "submittedExecutionPlan",
                                           "submittedApplication", "completedCheckpoint"};

    for (size_t i = 0; i < HF_COUNT_OF(prefixes); i++) {
        struct hf_bytes rest = text;
        if (!take_prefix(&rest, prefixes[i]) || rest.size < RANDOM_DIGITS)
            continue;
        size_t size = text.size - rest.size + RANDOM_DIGITS;
        rest.size = RANDOM_DIGITS;
        return hf_hex_is(rest, RANDOM_DIGITS) ? size : 0;
    }
    return 0;
}

/* Takes the text up to the next dash, and that dash. */
static struct hf_bytes take_field(struct hf_bytes *text)
{
    struct hf_bytes field = {text->data, 0};

    while (field.size < text->size && text->data[field.size] != '-')
        field.size++;
    size_t taken = field.size + (field.size < text->size);
    *text = (struct hf_bytes){text->data + taken, text->size - taken};
    return field;
}

static bool take_decimal(struct hf_bytes *text, uint64_t *out)
{
    const struct hf_bytes field = take_field(text);

    *out = 0;
    for (size_t i = 0; i < field.size; i++) {
        if (field.data[i] < '0' || field.data[i] > '9')
            return false;
        *out = *out < UINT64_MAX / 10 ? *out * 10 + (uint64_t)(field.data[i] - '0') : UINT64_MAX;
    }
    return field.size > 0;
}

static bool hex_copy(struct hf_bytes field, char *out, size_t size)
{
    return hf_hex_is(field, size - 1) && hf_bytes_text(field, out, size);
}

bool hf_object_name_parse(struct hf_bytes name, struct hf_object_name *out)
{
    return take_prefix(&name, "checkpoint-") && take_decimal(&name, &out->id) &&
           hex_copy(take_field(&name), out->series, sizeof out->series) &&
           take_decimal(&name, &out->token) && hex_copy(name, out->suffix, sizeof out->suffix);
}

bool hf_object_name_equal(const struct hf_object_name *a, const struct hf_object_name *b)
{
    return a->id == b->id && a->token == b->token && strcmp(a->series, b->series) == 0 &&
           strcmp(a->suffix, b->suffix) == 0;
}

static bool is_object_name(struct hf_bytes name, bool *out_is_imported)
{
    struct hf_object_name object;
    const bool is_object = hf_object_name_parse(hf_gc_name_intended(name), &object);

    *out_is_imported = is_object && object.token == 0;
    return is_object;
}

struct hf_bytes hf_storage_dir_writer(struct hf_bytes name)
{
    take_field(&name);
    take_field(&name);
    const uint8_t *start = name.data;
    take_field(&name);
    take_field(&name);
    return (struct hf_bytes){start, (size_t)(name.data - start)};
}

static bool is_objects(struct hf_bytes name)
{
    return take_prefix(&name, "checkpoints_") && hf_gc_job_is_valid(name);
}

bool hf_storage_dir_is_object(struct hf_bytes directory, struct hf_bytes name)
{
    bool is_imported;

    return is_objects(directory) && is_object_name(name, &is_imported);
}

/* Whether a folder holds blobs: job_<id>, application_<id>, or no_job, which has no id. */
static bool is_blobs(struct hf_bytes name, struct hf_bytes *out_id)
{
    *out_id = name;
    if (take_prefix(out_id, "job_") || take_prefix(out_id, "application_"))
        return hf_gc_job_is_valid(*out_id);
    *out_id = (struct hf_bytes){0};
    return hf_bytes_equal(name, HF_BYTES_OF_STRING("no_job"));
}

/* "<job id>.json", or "<job id>_DIRTY.json" while Flink still cleans up after the job. */
static bool is_result(struct hf_bytes name, struct hf_bytes *out_id)
{
    *out_id = name;
    if (!take_suffix(out_id, ".json"))
        return false;
    take_suffix(out_id, "_DIRTY");
    return hf_gc_job_is_valid(*out_id);
}

/* Folders are only ever deleted when they are empty. Those of the BLOB server are
 * recognised, because a running cluster expects them. */
static void parse_folder(struct hf_bytes path, struct place *place)
{
    struct hf_bytes rest = path;
    struct hf_bytes last = take_last(&rest);

    place->form = FORM_CLUSTER;
    place->cluster = slashes_trim(path);
    if (hf_bytes_equal(last, HF_BYTES_OF_STRING("blob"))) {
        place->cluster = rest;
    } else if (is_objects(last) && rest.size > 0) {
        place->form = FORM_OBJECTS;
        place->cluster = rest;
        place->id = (struct hf_bytes){last.data + last.size - HF_GC_JOB_SIZE, HF_GC_JOB_SIZE};
    } else if (is_blobs(last, &place->id) &&
               hf_bytes_equal(take_last(&rest), HF_BYTES_OF_STRING("blob"))) {
        place->form = FORM_BLOBS;
        place->cluster = rest;
    }
}

/* A cluster-id may contain slashes, so a path is taken apart from its end, and the rest
 * is the cluster. */
static struct place place_parse(const struct hf_gc_file *file)
{
    struct place place = {0};
    struct hf_bytes rest = file->path;
    struct hf_bytes results = slashes_trim(file->path);
    bool is_store = take_prefix(&results, "job-result-store/") ||
                    take_prefix(&results, "application-result-store/");

    if (file->folder) {
        parse_folder(is_store ? results : rest, &place);
        return place;
    }
    if (is_store)
        rest = results;
    place.name = take_last(&rest);
    struct hf_bytes blob = place.name;
    struct hf_bytes above = rest;
    const struct hf_bytes directory = take_last(&above);
    if (is_store) {
        place.form = is_result(place.name, &place.id) ? FORM_RESULT : FORM_FOREIGN;
    } else if (place.name.size > 0 &&
               hf_storage_dir_state_name(place.name) == hf_gc_name_intended(place.name).size) {
        place.form = FORM_STATE;
    } else if (is_object_name(place.name, &place.is_imported)) {
        place.objects = take_last(&rest);
        place.form = is_objects(place.objects) ? FORM_OBJECT : FORM_FOREIGN;
    } else if (take_prefix(&blob, "blob_") && is_blobs(take_last(&rest), &place.id) &&
               hf_bytes_equal(take_last(&rest), HF_BYTES_OF_STRING("blob"))) {
        place.form = FORM_BLOB;
        place.is_of_application =
            hf_bytes_start_with(directory, HF_BYTES_OF_STRING("application_"));
    }
    place.cluster = rest;
    if (rest.size == 0)
        place.form = FORM_FOREIGN; /* in no cluster's folder */
    return place;
}

static bool is_ended(const struct hf_storage_dir *dir, struct hf_bytes cluster)
{
    return dir->ended.size > 0 && hf_bytes_equal(dir->ended, cluster);
}

static bool is_named(const struct hf_storage_dir *dir, const struct place *place)
{
    return (place->form == FORM_STATE || place->form == FORM_OBJECT) &&
           hf_gc_refs_has(&dir->names, place->name);
}

static enum hf_submission_record record_of(const struct hf_storage_dir *dir,
                                           const struct place *place)
{
    return place->form == FORM_BLOB ? hf_submission_record_of(place->name, &dir->settings.stores)
                                    : HF_NO_RECORD;
}

static bool is_of_known_job(const struct hf_storage_dir *dir, const struct place *place)
{
    return place->id.size > 0 && hf_gc_refs_has(&dir->jobs, place->id) &&
           record_of(dir, place) != HF_FOREIGN_RECORD;
}

/* Flink percent-encodes the cluster ID in the path of the JARs, but not in that of the checkpoint objects. */
static struct hf_bytes plain_id(const struct place *place, char out[HF_GC_FILES_PATH_MAX])
{
    struct hf_bytes cluster = place->cluster;
    const struct hf_bytes id = take_last(&cluster);

    snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s", (int)id.size, (const char *)id.data);
    if (place->form == FORM_BLOB)
        hf_percent_decode(out, "/");
    return HF_BYTES_OF_STRING(out);
}

static bool has_id(const struct hf_gc_refs *ids, const struct place *place)
{
    char id[HF_GC_FILES_PATH_MAX];

    return ids->count > 0 && hf_gc_refs_has(ids, plain_id(place, id));
}

bool hf_storage_dir_job_file(const char *path, struct hf_job_file *out)
{
    const struct place place =
        place_parse(&(struct hf_gc_file){HF_BYTES_OF_STRING(path), 0, false});
    const struct hf_bytes job = place.form == FORM_OBJECT ? place.objects : place.id;
    struct hf_bytes above = place.cluster;

    if ((place.form != FORM_BLOB && place.form != FORM_OBJECT) ||
        hf_bytes_start_with(place.name, HF_BYTES_OF_STRING(HF_SUBMISSION_RECORD_PREFIX)))
        return false;
    plain_id(&place, out->cluster);
    out->above = (size_t)(take_last(&above).data - (const uint8_t *)path);
    snprintf(out->job, sizeof out->job, "%.*s", (int)HF_GC_JOB_SIZE,
             job.size > 0 && !place.is_of_application
                 ? (const char *)job.data + job.size - HF_GC_JOB_SIZE
                 : "");
    return true;
}

static bool is_of_ended_store(const struct hf_storage_dir *dir, const struct place *place)
{
    char store[HF_STORE_ID_DIGITS + 1];

    if (dir->settings.ended_store == NULL || record_of(dir, place) != HF_FOREIGN_RECORD)
        return false;
    hf_submission_record_store(place->name, store);
    return strcmp(store, dir->settings.ended_store) == 0;
}

/* A cluster-id on ZooKeeper may itself end with a UUID. */
static struct place place_find(const struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    struct place place = place_parse(file);
    struct hf_bytes path = slashes_trim(file->path);
    const struct hf_bytes whole = place.cluster;

    if (take_prefix(&path, "job-result-store/") && !is_ended(dir, whole) &&
        !hf_gc_refs_has(&dir->alive, whole) && !hf_gc_refs_has(&dir->proven, whole) &&
        hf_job_results_is_deployment(whole, &place.cluster))
        place.deployment = whole;
    return place;
}

/* ---------------------------------------------------------------------------- what is told */

enum hf_status hf_storage_dir_cluster(struct hf_storage_dir *dir, struct hf_bytes cluster,
                                      bool alive, bool unreadable)
{
    enum hf_status status = HF_OK;

    cluster = slashes_trim(cluster);
    dir->all_unreadable = dir->all_unreadable || (unreadable && cluster.size == 0);
    /* Leading segments of an ID in ZooKeeper may belong to the root, and not to the directory. */
    for (size_t i = 0; alive && status == HF_OK && i < cluster.size; i++) {
        if (i == 0 || (cluster.data[i - 1] == '/' && !HF_MUTANT(leftovers_compare_whole_ids)))
            status =
                hf_gc_refs_add(&dir->alive, (struct hf_bytes){cluster.data + i, cluster.size - i});
    }
    if (status == HF_OK && unreadable)
        status = hf_gc_refs_add(&dir->unreadable, cluster);
    return status;
}

enum hf_status hf_storage_dir_name(struct hf_storage_dir *dir, struct hf_bytes uri)
{
    struct hf_bytes name = take_last(&uri);

    return hf_gc_refs_add(&dir->names, name);
}

enum hf_status hf_storage_dir_job(struct hf_storage_dir *dir, struct hf_bytes id)
{
    return hf_gc_refs_add(&dir->jobs, id);
}

enum hf_status hf_storage_dir_prove(struct hf_storage_dir *dir, struct hf_bytes cluster)
{
    return hf_gc_refs_add(&dir->proven, slashes_trim(cluster));
}

enum hf_status hf_storage_dir_activity(struct hf_storage_dir *dir, struct hf_bytes cluster,
                                       uint64_t ms)
{
    cluster = slashes_trim(cluster);
    for (size_t i = 0; i < cluster.size; i++) {
        if ((i == 0 || cluster.data[i - 1] == '/') &&
            !hf_newest_times_raise(&dir->activity,
                                   (struct hf_bytes){cluster.data + i, cluster.size - i}, ms))
            return HF_NO_MEMORY;
    }
    return HF_OK;
}

/* Identifies a job of a cluster. */
static struct hf_gc_ref stray_key(struct hf_bytes cluster, struct hf_bytes job)
{
    char text[HF_GC_JOB_SIZE + sizeof(struct hf_gc_ref)];
    const struct hf_gc_ref ref = hf_gc_ref_of(cluster);

    memcpy(text, job.data + job.size - HF_GC_JOB_SIZE, HF_GC_JOB_SIZE);
    memcpy(text + HF_GC_JOB_SIZE, &ref, sizeof ref);
    return hf_gc_ref_of((struct hf_bytes){(const uint8_t *)text, sizeof text});
}

static enum hf_status job_time_raise(struct hf_newest_times *times, struct hf_bytes cluster,
                                     struct hf_bytes job, uint64_t ms)
{
    const struct hf_gc_ref key = stray_key(cluster, job);

    return hf_newest_times_raise(times, (struct hf_bytes){(const uint8_t *)&key, sizeof key}, ms)
               ? HF_OK
               : HF_NO_MEMORY;
}

static uint64_t job_time(const struct hf_newest_times *times, struct hf_bytes cluster,
                         struct hf_bytes job)
{
    const struct hf_gc_ref key = stray_key(cluster, job);

    return hf_newest_times_get(times, (struct hf_bytes){(const uint8_t *)&key, sizeof key});
}

static struct hf_bytes restore_key(struct hf_bytes cluster, struct hf_bytes job, const char *path,
                                   struct hf_gc_ref out[2])
{
    out[0] = stray_key(cluster, job);
    out[1] = hf_gc_ref_of(hf_restore_directory(HF_BYTES_OF_STRING(hf_uri_parse(path).path)));
    return (struct hf_bytes){(const uint8_t *)out, 2 * sizeof *out};
}

enum hf_status hf_storage_dir_run(struct hf_storage_dir *dir, struct hf_bytes cluster,
                                  struct hf_bytes job, const char *restore_path, uint64_t ms)
{
    enum hf_status status = hf_storage_dir_activity(dir, cluster, ms);
    struct hf_gc_ref key[2];

    if (status != HF_OK || dir->settings.ended_store == NULL || !hf_gc_job_is_valid(job))
        return status;
    status = hf_gc_refs_add(&dir->known_paths, restore_key(cluster, job, restore_path, key));
    return status == HF_OK ? job_time_raise(&dir->known_runs, cluster, job, ms) : status;
}

enum hf_submission_record hf_storage_dir_compared_record(const struct hf_storage_dir *dir,
                                                         const struct hf_gc_file *file)
{
    const struct place place = place_parse(file);
    const enum hf_submission_record record = record_of(dir, &place);

    return dir->settings.ended_store != NULL && place.id.size > 0 && !place.is_of_application &&
                   (record == HF_OWN_RECORD || is_of_ended_store(dir, &place))
               ? record
               : HF_NO_RECORD;
}

enum hf_status hf_storage_dir_restore_path(struct hf_storage_dir *dir,
                                           const struct hf_gc_file *file, const char *path)
{
    const struct place place = place_parse(file);
    struct hf_gc_ref room[2];

    if (place.id.data == NULL || place.id.size != HF_GC_JOB_SIZE)
        return HF_OK;
    const struct hf_bytes key =
        restore_key(place.cluster, place.id, path != NULL ? path : "", room);

    if (record_of(dir, &place) == HF_OWN_RECORD)
        return hf_gc_refs_add(&dir->known_paths, key);
    return path != NULL && (path[0] == '\0' || hf_gc_refs_has(&dir->known_paths, key))
               ? HF_OK
               : job_time_raise(&dir->ended_records, place.cluster, place.id, UINT64_MAX);
}

static bool note_stray_object(struct hf_storage_dir *dir, const struct place *place, uint64_t ms)
{
    return hf_newest_times_raise(&dir->stray_objects, place->cluster, ms) &&
           job_time_raise(&dir->stray_objects, place->cluster, place->objects, ms) == HF_OK;
}

/* Of the jobs that may use a JAR. That is any job of the cluster for the JAR of an application. */
static uint64_t stray_object_ms(const struct hf_storage_dir *dir, const struct place *jar)
{
    return jar->is_of_application ? hf_newest_times_get(&dir->stray_objects, jar->cluster)
                                  : job_time(&dir->stray_objects, jar->cluster, jar->id);
}

/* A running job writes objects after its HA metadata was read. An import only copies them. */
static enum hf_status note_state(struct hf_storage_dir *dir, const struct place *place, uint64_t ms)
{
    char id[HF_GC_FILES_PATH_MAX];

    if (dir->settings.ended_store == NULL || place->form != FORM_OBJECT)
        return HF_OK;
    if (is_named(dir, place))
        return job_time_raise(&dir->listed_state, plain_id(place, id), place->objects, ms);
    return ms < dir->settings.now_ms && !place->is_imported
               ? job_time_raise(&dir->unlisted_state, plain_id(place, id), place->objects, ms)
               : HF_OK;
}

enum hf_status hf_storage_dir_show_time(struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    const struct place place = place_parse(file);

    if (note_state(dir, &place, file->modified_ms) != HF_OK)
        return HF_NO_MEMORY;
    if (place.is_imported)
        return HF_OK;
    if (!is_named(dir, &place))
        return place.form != FORM_OBJECT || note_stray_object(dir, &place, file->modified_ms)
                   ? HF_OK
                   : HF_NO_MEMORY;
    if (!hf_newest_times_raise(&dir->activity, place.cluster, file->modified_ms))
        return HF_NO_MEMORY;
    return place.form == FORM_OBJECT
               ? hf_gc_refs_add(&dir->writers, hf_storage_dir_writer(place.name))
               : HF_OK;
}

static void list_other_store(struct hf_storage_dir *dir, const char *id, const char *cluster,
                             const char *fallback)
{
    struct hf_other_store store;

    hf_text_copy(store.id, sizeof store.id, id);
    hf_text_copy(store.fallback, sizeof store.fallback, fallback);
    hf_text_show(cluster, store.cluster, sizeof store.cluster);
    for (size_t i = 0; i < HF_COUNT_OF(dir->other_stores); i++) {
        if (dir->other_stores[i].id[0] == '\0')
            dir->other_stores[i] = store;
        if (strcmp(dir->other_stores[i].id, store.id) == 0)
            break;
    }
}

/* The record also keeps the checkpoint objects, whose path has the plain ID. */
static enum hf_status note_other_store(struct hf_storage_dir *dir, const struct place *place)
{
    const struct hf_bytes cluster = place->cluster;
    char store[HF_STORE_ID_DIGITS + 1];
    hf_auto_free char *plain = hf_strndup(cluster.data, cluster.size);

    if (plain == NULL)
        return HF_NO_MEMORY;
    hf_percent_decode(plain, "/");
    hf_submission_record_store(place->name, store);
    list_other_store(dir, store, plain, "");
    const enum hf_status status = hf_gc_refs_add(&dir->with_other_store, cluster);
    return status == HF_OK ? hf_gc_refs_add(&dir->with_other_store, HF_BYTES_OF_STRING(plain))
                           : status;
}

/* Also for `ended_store`, whose record remains until a cleanup of the fallback has compared its job. */
enum hf_status hf_storage_dir_fallback(struct hf_storage_dir *dir, const char *cluster,
                                       const char *store, const char *uri)
{
    list_other_store(dir, store, cluster, uri);
    return hf_gc_refs_add(&dir->with_fallback, HF_BYTES_OF_STRING(cluster));
}

enum hf_status hf_storage_dir_unread_fallback(struct hf_storage_dir *dir, const char *cluster)
{
    return hf_gc_refs_add(&dir->with_unread_fallback, HF_BYTES_OF_STRING(cluster));
}

const struct hf_storage_dir_settings *hf_storage_dir_settings_of(const struct hf_storage_dir *dir)
{
    return &dir->settings;
}

enum hf_status hf_storage_dir_show(struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    struct place place = place_find(dir, file);

    if (place.form == FORM_RESULT)
        return hf_job_results_note(&dir->results, place.deployment, file->modified_ms);
    const enum hf_submission_record record = record_of(dir, &place);
    if (record == HF_FOREIGN_RECORD && !is_of_ended_store(dir, &place))
        return note_other_store(dir, &place);
    if (record != HF_NO_RECORD && dir->settings.ended_store != NULL && place.id.size > 0 &&
        !place.is_of_application)
        return job_time_raise(
            record == HF_OWN_RECORD ? &dir->known_runs : &dir->ended_records, place.cluster,
            place.id,
            file->modified_ms != 0 || record == HF_OWN_RECORD ? file->modified_ms : UINT64_MAX);
    if (!is_named(dir, &place))
        return HF_OK;
    if (place.is_imported && !HF_MUTANT(leftovers_trust_imported_objects))
        return hf_gc_refs_add(&dir->imported_objects, place.cluster);
    return hf_gc_refs_add(place.form == FORM_OBJECT ? &dir->proven_objects : &dir->proven,
                          place.cluster);
}

bool hf_storage_dir_is_imported(const char *path, const char *sha256)
{
    size_t size = strlen(path);

    return size > HF_IMPORTED_NAME_DIGITS &&
           strncmp(path + size - HF_IMPORTED_NAME_DIGITS, sha256, HF_IMPORTED_NAME_DIGITS) == 0;
}

enum hf_status hf_storage_dir_import(struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    return hf_gc_refs_add(&dir->imported, place_parse(file).cluster);
}

enum hf_status hf_storage_dir_other_job(struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    return hf_gc_refs_add(&dir->with_other_job, place_parse(file).cluster);
}

bool hf_storage_dir_has_other_job(const struct hf_storage_dir *dir)
{
    return dir->with_other_job.count > 0;
}

const struct hf_other_store *hf_storage_dir_other_store(const struct hf_storage_dir *dir,
                                                        size_t index)
{
    return index < HF_COUNT_OF(dir->other_stores) && dir->other_stores[index].id[0] != '\0'
               ? &dir->other_stores[index]
               : NULL;
}

enum hf_status hf_storage_dir_check(const struct hf_storage_dir *dir, struct hf_error *err)
{
    if (dir->ended.size > 0 && hf_gc_refs_has(&dir->alive, dir->ended))
        return hf_error_set(err, HF_CONFLICT,
                            "cluster '%.*s' has not ended: it has a leader, or may have one",
                            (int)dir->ended.size, (const char *)dir->ended.data);
    return HF_OK;
}

/* ---------------------------------------------------------------------------- judgement */

/* HF_GC_HA_LEFT or HF_GC_HA_ENDED: a file in this cluster's folder that HA metadata
 * does not name is not needed. Any other answer is the reason why that is not certain. */
static enum hf_gc_reason cluster_certainty(const struct hf_storage_dir *dir,
                                           struct hf_bytes cluster)
{
    const struct hf_storage_dir_settings *s = &dir->settings;

    if (!s->looked)
        return HF_GC_HA_NOT_READ;
    if (dir->all_unreadable || hf_gc_refs_has(&dir->unreadable, cluster))
        return HF_GC_HA_UNREADABLE;
    if (s->partial && !s->sole)
        return HF_GC_HA_PARTIAL;
    if (is_ended(dir, cluster))
        return HF_GC_HA_ENDED;
    if (!s->sole && hf_gc_refs_has(&dir->imported, cluster) && !HF_MUTANT(leftovers_ignore_imports))
        return HF_GC_HA_IMPORTED;
    /* The import has also registered the cluster, which may have stayed on another daemon. */
    if (!s->sole && hf_gc_refs_has(&dir->imported_objects, cluster) &&
        !hf_gc_refs_has(&dir->proven_objects, cluster))
        return HF_GC_HA_IMPORTED;
    if (hf_gc_refs_has(&dir->with_other_job, cluster) && !HF_MUTANT(leftovers_ignore_other_jobs))
        return HF_GC_HA_OTHER_JOB;
    return s->sole || hf_gc_refs_has(&dir->proven, cluster) ? HF_GC_HA_LEFT : HF_GC_HA_UNPROVEN;
}

/* The same for a checkpoint object or its folder. An import into a daemon that was not read leaves
 * objects with the fencing token 0. */
static enum hf_gc_reason object_certainty(const struct hf_storage_dir *dir,
                                          const struct place *place)
{
    const struct hf_storage_dir_settings *s = &dir->settings;
    enum hf_gc_reason sure = cluster_certainty(dir, place->cluster);

    if (sure == HF_GC_HA_UNPROVEN && hf_gc_refs_has(&dir->proven_objects, place->cluster))
        sure = HF_GC_HA_LEFT;
    if (hf_gc_reason_verdict(sure) != HF_GC_DELETE)
        return sure;
    bool is_vouched_for = s->sole || sure == HF_GC_HA_ENDED;
    if ((s->omits_objects || !(s->lists_objects || is_vouched_for)) &&
        !HF_MUTANT(leftovers_assume_listed_objects))
        return HF_GC_HA_NO_OBJECTS;
    return place->is_imported && !is_vouched_for ? HF_GC_HA_IMPORTED : sure;
}

bool hf_storage_dir_is_stray_handle(const struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    struct place place = place_parse(file);

    return !dir->settings.sole && place.form == FORM_STATE &&
           !hf_gc_refs_has(&dir->names, place.name);
}

bool hf_storage_dir_is_unproven_handle(const struct hf_storage_dir *dir,
                                       const struct hf_gc_file *file)
{
    struct place place = place_parse(file);

    return !dir->settings.sole && place.form == FORM_STATE && is_named(dir, &place) &&
           !hf_gc_refs_has(&dir->proven, place.cluster);
}

bool hf_storage_dir_is_covered(const struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    return cluster_certainty(dir, place_parse(file).cluster) == HF_GC_HA_LEFT;
}

static bool is_old(const struct hf_storage_dir_settings *s, uint64_t modified_ms)
{
    return modified_ms <= s->now_ms && s->now_ms - modified_ms >= s->min_age_ms;
}

bool hf_storage_dir_is_spare(const struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    const struct place place = place_parse(file);

    return is_old(&dir->settings, file->modified_ms) && !is_named(dir, &place) &&
           !is_of_known_job(dir, &place);
}

bool hf_storage_dir_is_old_graph(const struct hf_storage_dir *dir, const struct hf_gc_file *file)
{
    struct hf_bytes name = place_parse(file).name;

    return (take_prefix(&name, "submittedJobGraph") ||
            take_prefix(&name, "submittedExecutionPlan")) &&
           is_old(&dir->settings, file->modified_ms);
}

/* Whether an empty folder may go. Folders of a running cluster stay: its BLOB server
 * made them and counts on them. */
static enum hf_gc_reason judge_folder(const struct hf_storage_dir *dir, const struct place *place,
                                      enum hf_gc_reason sure, uint64_t modified_ms)
{
    if (sure == HF_GC_HA_ENDED ||
        (sure == HF_GC_HA_LEFT &&
         hf_job_results_is_superseded(&dir->results, place->deployment, modified_ms)))
        return HF_GC_EMPTY;
    if ((place->form == FORM_BLOBS || place->form == FORM_OBJECTS) && place->id.size > 0 &&
        sure == HF_GC_HA_LEFT && !hf_gc_refs_has(&dir->jobs, place->id) &&
        is_old(&dir->settings, modified_ms))
        return HF_GC_EMPTY;
    return HF_GC_FOLDER;
}

/* A job on the plugin 0.8.0 or older has no submission record if its daemon cannot write one. After a move to such a daemon,
 * only the times of its JARs and checkpoint objects show that. */
static bool may_be_of_later_service(const struct hf_storage_dir *dir, const struct place *place,
                                    uint64_t modified_ms)
{
    const bool is_of_job = place->form == FORM_OBJECT
                               ? !hf_gc_refs_has(&dir->writers, hf_storage_dir_writer(place->name))
                               : place->form == FORM_BLOB && place->id.size > 0;
    /* The job of a later checkpoint object can use earlier JARs. */
    const uint64_t object_ms =
        is_of_job && place->form == FORM_BLOB ? stray_object_ms(dir, place) : 0;

    return is_of_job && !dir->settings.sole && !is_ended(dir, place->cluster) &&
           !hf_gc_refs_has(&dir->alive, place->cluster) &&
           (object_ms > modified_ms ? object_ms : modified_ms) >
               hf_newest_times_get(&dir->activity, place->cluster) &&
           !HF_MUTANT(leftovers_ignore_later_services);
}

static bool is_kept_for_gap(const struct hf_storage_dir *dir, const struct place *place,
                            uint64_t modified_ms)
{
    const struct hf_storage_dir_settings *s = &dir->settings;
    const uint64_t start_ms = hf_store_gaps_age_start(&s->gaps, modified_ms, s->now_ms);

    return start_ms != modified_ms && !is_ended(dir, place->cluster) &&
           !(s->sole && s->now_ms >= start_ms + HF_STORAGE_DIR_SOLE_GAP_MS);
}

/* The plugin needs the other store's record and these objects to refuse the job's older state. */
static bool lacks_newest_state(const struct hf_storage_dir *dir, const struct place *place,
                               struct hf_bytes job)
{
    char id[HF_GC_FILES_PATH_MAX];
    const struct hf_bytes cluster = plain_id(place, id);

    return hf_gc_refs_has(&dir->jobs, job) && job_time(&dir->unlisted_state, cluster, job) >
                                                  job_time(&dir->listed_state, cluster, job);
}

/* Whether the ended store has started the file's job after a store that was read last had it, as after a backup. The job's HA
 * files may then be all that keeps its snapshots. Without a daemon, there are no times, and a source must list the job. */
static bool is_of_lacking_job(const struct hf_storage_dir *dir, const struct place *place)
{
    const struct hf_bytes job = place->form == FORM_OBJECT ? place->objects : place->id;

    if ((place->form != FORM_BLOB && place->form != FORM_OBJECT) || job.size == 0 ||
        place->is_of_application || HF_MUTANT(ended_store_ignores_lacking_jobs))
        return false;
    const struct hf_bytes id = {job.data + job.size - HF_GC_JOB_SIZE, HF_GC_JOB_SIZE};
    if (job_time(&dir->ended_records, place->cluster, id) != 0 &&
        job_time(&dir->known_runs, place->cluster, id) != 0 && lacks_newest_state(dir, place, id))
        return true;
    return job_time(&dir->ended_records, place->cluster, id) >
               job_time(&dir->known_runs, place->cluster, id) &&
           (dir->settings.stores.at[0][0] != '\0' || !hf_gc_refs_has(&dir->jobs, id));
}

static bool is_kept_for_lacking_job(const struct hf_storage_dir *dir, const struct place *place,
                                    uint64_t modified_ms)
{
    return dir->settings.ended_store != NULL && is_of_lacking_job(dir, place) &&
           !is_ended(dir, place->cluster) &&
           (!dir->settings.sole || is_kept_for_gap(dir, place, modified_ms));
}

enum hf_gc_reason hf_storage_dir_judge(const struct hf_storage_dir *dir,
                                       const struct hf_gc_file *file)
{
    const struct hf_storage_dir_settings *s = &dir->settings;
    struct place place = place_find(dir, file);

    if (place.form == FORM_FOREIGN)
        return HF_GC_FOREIGN;
    if (is_of_ended_store(dir, &place))
        return !s->looked                                                ? HF_GC_HA_NOT_READ
               : is_kept_for_lacking_job(dir, &place, file->modified_ms) ? HF_GC_HA_LACKING
                                                                         : HF_GC_HA_ENDED_STORE;
    /* A cluster in failsafe mode references the whole directory. */
    if (is_named(dir, &place) ||
        (place.form == FORM_OBJECT && hf_gc_refs_has(&dir->names, place.objects)))
        return HF_GC_HA_NAMED;
    const bool known = is_of_known_job(dir, &place);
    enum hf_gc_reason sure = place.form == FORM_OBJECT || place.form == FORM_OBJECTS
                                 ? object_certainty(dir, &place)
                                 : cluster_certainty(dir, place.cluster);
    const bool is_own_fallback = s->is_fallback && record_of(dir, &place) == HF_OWN_RECORD;
    if (is_own_fallback && sure == HF_GC_HA_UNPROVEN)
        sure = HF_GC_HA_LEFT;
    /* A result keeps its job from running again, so it goes only with a cluster that has
     * ended for good, or with a deployment that was replaced. */
    bool is_superseded = hf_job_results_is_superseded(&dir->results, place.deployment, 0);
    if (place.form == FORM_RESULT && (known || !(is_superseded || is_ended(dir, place.cluster))))
        return HF_GC_HA_RESULT;
    if (known && !file->folder)
        return HF_GC_HA_JOB;
    if (file->folder)
        return judge_folder(dir, &place, sure, file->modified_ms);
    if (hf_gc_reason_verdict(sure) != HF_GC_DELETE)
        return sure;
    if ((place.form == FORM_BLOB || place.form == FORM_OBJECT || sure == HF_GC_HA_ENDED) &&
        (hf_gc_refs_has(&dir->with_other_store, place.cluster) ||
         has_id(&dir->with_fallback, &place)) &&
        !(s->sole && HF_MUTANT(sole_overrides_records)))
        return HF_GC_HA_OTHER_JOB;
    if (is_kept_for_lacking_job(dir, &place, file->modified_ms))
        return HF_GC_HA_LACKING;
    if (file->modified_ms == 0)
        return HF_GC_NO_TIME;
    if (is_kept_for_gap(dir, &place, file->modified_ms))
        return HF_GC_HA_GAP;
    if (!is_old(s, hf_store_gaps_age_start(&s->gaps, file->modified_ms, s->now_ms)))
        return HF_GC_HA_YOUNG;
    if ((place.form == FORM_OBJECT || (place.form == FORM_BLOB && place.id.size > 0)) && !s->sole &&
        sure != HF_GC_HA_ENDED && has_id(&dir->with_unread_fallback, &place))
        return HF_GC_HA_NO_FALLBACK;
    if (!is_own_fallback && may_be_of_later_service(dir, &place, file->modified_ms))
        return HF_GC_HA_LATER;
    /* Blobs of no job cannot be told apart by job ids: the cluster may still serve them. */
    if (place.form == FORM_BLOB && place.id.size == 0 && sure != HF_GC_HA_ENDED)
        return HF_GC_HA_NO_JOB;
    if (place.form == FORM_BLOB && hf_is_waiting_result(place.name))
        return HF_GC_HA_WAITING;
    return is_superseded && sure == HF_GC_HA_LEFT ? HF_GC_HA_SUPERSEDED : sure;
}
