#include "maintenance/roots/ha_paths.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "gc/sweep/storage_dir.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum { KEY_SIZE = 3 * HF_HA_NAME_SIZE };

static bool take_job(struct hf_bytes name, const char *prefix, struct hf_ha_path *out)
{
    const size_t size = strlen(prefix);

    if (name.size != size + HF_GC_JOB_SIZE || memcmp(name.data, prefix, size) != 0 ||
        !hf_gc_job_is_valid((struct hf_bytes){name.data + size, HF_GC_JOB_SIZE}))
        return false;
    memcpy(out->job, name.data + size, HF_GC_JOB_SIZE);
    return true;
}

static struct hf_ha_path parse(const char *path)
{
    struct hf_ha_path ha = {.kind = HF_HA_PATH_OTHER, .written_ms = UINT64_MAX};
    struct hf_bytes at[4] = {{0}}; /* the last segment first */
    const char *end = path + strlen(path);
    size_t cluster = 0;

    for (size_t i = 0; i < HF_COUNT_OF(at); i++) {
        const char *slash = memrchr(path, '/', (size_t)(end - path));
        if (slash == NULL)
            break;
        at[i] = (struct hf_bytes){(const uint8_t *)slash + 1, (size_t)(end - slash - 1)};
        end = slash;
    }
    ha.name = at[0].data != NULL ? (const char *)at[0].data : "";
    for (size_t i = 0; i < 2 && ha.kind == HF_HA_PATH_OTHER; i++) {
        if (hf_bytes_equal(at[i + 1], HF_BYTES_OF_STRING("blob")) && take_job(at[i], "job_", &ha))
            ha.kind = HF_HA_PATH_JARS;
        else if ((i == 0 || hf_storage_dir_is_object(at[1], at[0])) &&
                 take_job(at[i], "checkpoints_", &ha))
            ha.kind = HF_HA_PATH_OBJECTS;
        cluster = i + 1 + (ha.kind == HF_HA_PATH_JARS);
    }
    if (ha.kind == HF_HA_PATH_OTHER && at[0].size > 0 &&
        hf_storage_dir_state_name(at[0]) == at[0].size &&
        strncmp(ha.name, "submittedApplication", 20) != 0) {
        ha.kind = ha.name[0] == 'c' ? HF_HA_PATH_COMPLETED_CHECKPOINT : HF_HA_PATH_JOB_GRAPH;
        cluster = 1;
    }
    if (ha.kind == HF_HA_PATH_OTHER || at[cluster].size == 0)
        return ha;
    const char *name = (const char *)at[cluster].data;
    snprintf(ha.cluster, sizeof ha.cluster, "%.*s", (int)at[cluster].size, name);
    ha.directory =
        (struct hf_bytes){(const uint8_t *)path, (size_t)(name - path) + at[cluster].size};
    const struct hf_bytes above = {(const uint8_t *)path, (size_t)(name - 1 - path)};
    if (hf_is_fallback_records(above))
        ha.fallback = above;
    return ha;
}

static bool is_job_directory(const struct hf_ha_path *ha)
{
    return ha->job[0] != '\0' && strstr(ha->name, ha->job) != NULL &&
           strncmp(ha->name, "blob_", 5) != 0;
}

struct hf_ha_path hf_ha_path_of(const struct hf_stored_roots *stored, const char *path)
{
    struct hf_ha_path ha = parse(path);

    if (ha.kind != HF_HA_PATH_JARS)
        return ha;
    ha.record = hf_submission_record_of(HF_BYTES_OF_STRING(ha.name), &stored->stores);
    ha.is_foreign = ha.record == HF_FOREIGN_RECORD || is_job_directory(&ha);
    if (ha.record != HF_NO_RECORD)
        ha.kind = HF_HA_PATH_JOB_GRAPH;
    return ha;
}

/* ---------------------------------------------------------------------------- the sources */

/* The directory is named after the last segment of a cluster's name. */
static struct hf_bytes key_of(const char *kind, const char *cluster, const char *what,
                              char out[KEY_SIZE])
{
    const char *slash = strrchr(cluster, '/');

    snprintf(out, KEY_SIZE, "%s/%.255s/%.255s", kind, slash != NULL ? slash + 1 : cluster, what);
    return HF_BYTES_OF_STRING(out);
}

/* Without memory, the files stay unexplained and keep their job. */
static void explain(struct hf_stored_roots *stored, const char *kind, const char *cluster,
                    const char *what)
{
    char key[KEY_SIZE];

    (void)!hf_gc_refs_add(&stored->explained, key_of(kind, cluster, what, key));
}

static bool is_explained(const struct hf_stored_roots *stored, const char *kind,
                         const char *cluster, const char *what)
{
    char key[KEY_SIZE];

    return hf_gc_refs_has(&stored->explained, key_of(kind, cluster, what, key));
}

/* Writes the path of the cluster's directory, with symbolic links resolved. */
static bool resolve_directory(struct hf_bytes directory, char out[HF_GC_FILES_PATH_MAX])
{
    struct hf_location location;

    if (!hf_location_spell(directory, out) || !hf_location_init(&location, out))
        return false;
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s", hf_uri_parse(location.resolved).path);
    hf_location_release(&location);
    return true;
}

static void explain_spelling(struct hf_stored_roots *stored, struct hf_bytes directory)
{
    char resolved[HF_GC_FILES_PATH_MAX];

    if (hf_gc_refs_add(&stored->explained, directory) == HF_OK &&
        resolve_directory(directory, resolved))
        (void)!hf_gc_refs_add(&stored->explained, HF_BYTES_OF_STRING(resolved));
}

static void explain_directory(struct hf_stored_roots *stored, const char *ha_file)
{
    const struct hf_ha_path ha = parse(ha_file);
    char plain[HF_GC_FILES_PATH_MAX];
    char encoded[HF_GC_FILES_PATH_MAX];

    if (ha.cluster[0] == '\0' || hf_gc_refs_has(&stored->explained, ha.directory))
        return;
    explain(stored, "located", ha.cluster, "");
    explain_spelling(stored, ha.directory);
    if (hf_location_spell(ha.directory, plain) &&
        hf_ha_encoded_storage(plain, encoded, sizeof encoded))
        explain_spelling(stored, HF_BYTES_OF_STRING(encoded));
}

void hf_stored_roots_locate(struct hf_stored_roots *stored, const char *directory)
{
    char jars[HF_GC_FILES_PATH_MAX];

    snprintf(jars, sizeof jars, "%s/blob/job_%032d", directory, 0);
    explain_directory(stored, jars);
}

/* Identifies the cluster's directory by its JARs. A plugin up to 0.7.0 has no other HA file. */
static bool jars_key(struct hf_bytes directory, char out[HF_GC_FILES_PATH_MAX + 8])
{
    memcpy(out, "jars ", strlen("jars "));
    return directory.size > 0 && hf_location_spell(directory, out + strlen("jars "));
}

/* The store's ID identifies the cluster, wherever the record is. */
static bool is_own_fallback(const struct hf_ha_path *ha)
{
    return ha->record == HF_OWN_RECORD && ha->fallback.size > 0;
}

/* Clusters of different HA services often have the same ID, such as "default". */
static bool is_in_own_directory(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    char resolved[HF_GC_FILES_PATH_MAX];

    return !is_explained(stored, "located", ha->cluster, "") || is_own_fallback(ha) ||
           hf_gc_refs_has(&stored->explained, ha->directory) ||
           HF_MUTANT(stored_trusts_cluster_id) ||
           (resolve_directory(ha->directory, resolved) &&
            hf_gc_refs_has(&stored->explained, HF_BYTES_OF_STRING(resolved)));
}

static bool is_cluster_explained(const struct hf_stored_roots *stored, const char *kind,
                                 const struct hf_ha_path *ha)
{
    return is_explained(stored, kind, ha->cluster, "") && is_in_own_directory(stored, ha);
}

static const char *writer_of(const char *object, char out[HF_HA_NAME_SIZE])
{
    const struct hf_bytes writer = hf_storage_dir_writer(HF_BYTES_OF_STRING(object));

    snprintf(out, HF_HA_NAME_SIZE, "%.*s", (int)writer.size, (const char *)writer.data);
    return out;
}

/* Notes the HA file of the last checkpoint of the job, or with "", of the cluster. */
static void note_last_file(struct hf_stored_roots *stored, const struct hf_root *root,
                           const char *job, const char *uri)
{
    const uint64_t order = job[0] != '\0' ? root->checkpoint : root->started_ms;
    char key[KEY_SIZE];

    key_of("last", root->cluster, job, key);
    const json_t *last = json_object_get(stored->ends, key);
    if (uri[0] != '\0' && root->checkpoint != 0 &&
        (last == NULL || order > (uint64_t)hf_json_int(last, "order")))
        json_object_set_new_nocheck(
            stored->ends, key,
            json_pack("{s:I, s:o}", "order", (json_int_t)order, "uri", json_string_nocheck(uri)));
}

bool hf_ha_path_is_of_listed_job(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    return ha->job[0] != '\0' && is_explained(stored, "job", ha->cluster, ha->job);
}

static json_t *last_file_of(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    char key[KEY_SIZE];

    key_of("last", ha->cluster, hf_ha_path_is_of_listed_job(stored, ha) ? ha->job : "", key);
    return json_object_get(stored->ends, key);
}

void hf_stored_ha_explain(struct hf_stored_roots *stored, const struct hf_root *root)
{
    if (root->kind == HF_ROOT_BORROWER || root->cluster[0] == '\0' || root->ended_ms != 0 ||
        root->workload[0] != '\0')
        return;
    char writer[HF_HA_NAME_SIZE];
    explain(stored, "cluster", root->cluster, "");
    explain(stored, "job", root->cluster, root->job);
    if (root->kind == HF_ROOT_WRITER)
        explain(stored, "running", root->cluster, "");
    if (root->kind == HF_ROOT_WRITER && (root->is_led || strcmp(root->source, "holdfast") != 0)) {
        explain(stored, "led", root->cluster, "");
        explain(stored, "led", root->cluster, root->job);
        char key[KEY_SIZE];
        key_of("writes", root->cluster, root->job, key);
        json_object_set_new_nocheck(stored->ends, key, json_string_nocheck(root->uri));
    }
    if (root->kind == HF_ROOT_HANDLE)
        explain(stored, "file", "", hf_location_name(root->uri));
    if (root->object[0] != '\0') {
        explain(stored, "file", "", hf_location_name(root->object));
        explain(stored, "writer", root->job, writer_of(hf_location_name(root->object), writer));
    }
    /* In failsafe mode, the daemon references the whole directory of a job's objects. */
    if (root->kind == HF_ROOT_FILES &&
        strncmp(hf_location_name(root->uri), "checkpoints_", 12) == 0)
        explain(stored, "objects", root->cluster, root->job);
    char jars[HF_GC_FILES_PATH_MAX + 8];
    if (root->kind == HF_ROOT_FILES && strstr(root->uri, "/blob/job_") != NULL &&
        jars_key(parse(root->uri).directory, jars))
        (void)!hf_gc_refs_add(&stored->explained, HF_BYTES_OF_STRING(jars));
    const char *file = root->kind == HF_ROOT_HANDLE ? root->uri : root->object;
    explain_directory(stored, file);
    note_last_file(stored, root, root->job, file);
    note_last_file(stored, root, "", file);
}

void hf_stored_roots_explain_end(struct hf_stored_roots *stored, const char *cluster,
                                 const char *job, uint64_t ended_ms)
{
    char key[KEY_SIZE];

    key_of("ended", cluster, job, key);
    json_object_set_new_nocheck(stored->ends, key, json_integer((json_int_t)ended_ms));
}

/* NULL: no source has recorded the end of the file's job. */
static const json_t *end_of(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    char key[KEY_SIZE];

    key_of("ended", ha->cluster, ha->job, key);
    return ha->kind == HF_HA_PATH_JARS || ha->kind == HF_HA_PATH_OBJECTS ||
                   ha->record != HF_NO_RECORD
               ? json_object_get(stored->ends, key)
               : NULL;
}

/* Crashes leave many completedCheckpoint files, and the job graph shows the same job. */
static bool counts_while_recent(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    return stored->options.recent_ms != 0 &&
           (ha->kind == HF_HA_PATH_OBJECTS || ha->kind == HF_HA_PATH_JOB_GRAPH);
}

static bool may_be_of_lost_job(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    return (stored->services.gaps.count > 0 || counts_while_recent(stored, ha)) && !ha->is_settled;
}

/* An application keeps its job ID when it is redeployed, so the store may know only an earlier run. */
static bool may_be_of_lost_run(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    return stored->services.gaps.count > 0 && counts_while_recent(stored, ha) &&
           !ha->is_outside_gaps;
}

/* Whether the cluster may have written the file after it has moved from a named service to another daemon. The JARs of a
 * listed job without a checkpoint cannot be dated. */
static bool may_be_of_later_run(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    char writer[HF_HA_NAME_SIZE];

    if (ha->is_before_stop || is_cluster_explained(stored, "led", ha) ||
        HF_MUTANT(stored_trusts_stopped_jobs))
        return false;
    if (ha->kind == HF_HA_PATH_JARS)
        return !hf_ha_path_is_of_listed_job(stored, ha) || last_file_of(stored, ha) != NULL;
    return ha->kind == HF_HA_PATH_OBJECTS && !stored->omits_objects &&
           !is_explained(stored, "objects", ha->cluster, ha->job) &&
           !is_explained(stored, "writer", ha->job, writer_of(ha->name, writer));
}

static bool is_job_explained(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    const json_t *end = end_of(stored, ha);
    const uint64_t ended_ms = (uint64_t)json_integer_value(end);

    return (hf_ha_path_is_of_listed_job(stored, ha) && !may_be_of_later_run(stored, ha)) ||
           (end != NULL && (ended_ms == 0 || ha->written_ms <= ended_ms) &&
            is_in_own_directory(stored, ha));
}

/* Whether a running job with the record's IDs has its directory beside the fallback. */
static bool is_beside_running_job(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    char key[KEY_SIZE];
    char running[HF_GC_FILES_PATH_MAX];
    char resolved[HF_GC_FILES_PATH_MAX];
    char recorded[HF_GC_FILES_PATH_MAX];

    key_of("writes", ha->cluster, ha->job, key);
    if (!hf_location_spell(HF_BYTES_OF_STRING(hf_json_text(stored->ends, key)), running) ||
        !hf_location_spell(ha->fallback, recorded))
        return false;
    hf_location_parent(running, running);
    hf_location_parent(recorded, recorded);
    return strcmp(running, recorded) == 0 ||
           (running[0] == '/' && recorded[0] == '/' &&
            resolve_directory(HF_BYTES_OF_STRING(running), resolved) &&
            strcmp(resolved, recorded) == 0);
}

bool hf_ha_path_is_of_running_job(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    char jars[HF_GC_FILES_PATH_MAX + 8];

    if (ha->fallback.size > 0)
        return is_beside_running_job(stored, ha);
    return is_explained(stored, "led", ha->cluster, ha->job) &&
           (is_explained(stored, "located", ha->cluster, "")
                ? is_in_own_directory(stored, ha)
                : jars_key(ha->directory, jars) &&
                      hf_gc_refs_has(&stored->explained, HF_BYTES_OF_STRING(jars)));
}

bool hf_ha_path_is_unexplained(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    char writer[HF_HA_NAME_SIZE];

    /* A running job has written more checkpoint objects since its source was read. */
    if (ha->kind == HF_HA_PATH_OBJECTS && ha->is_foreign &&
        hf_ha_path_is_of_running_job(stored, ha) &&
        is_explained(stored, "writer", ha->job, writer_of(ha->name, writer)))
        return false;
    if (stored->reads_ha && ha->is_foreign &&
        !(HF_MUTANT(running_job_dismisses_records) && hf_ha_path_is_of_running_job(stored, ha)))
        return !is_explained(stored, "file", "", ha->name);
    return stored->reads_ha && ha->kind != HF_HA_PATH_OTHER &&
           (may_be_of_lost_job(stored, ha) ||
            !(is_own_fallback(ha) || is_cluster_explained(stored, "running", ha)) ||
            may_be_of_later_run(stored, ha)) &&
           !is_explained(stored, "file", "", ha->name) &&
           (may_be_of_lost_run(stored, ha) || !is_job_explained(stored, ha));
}

bool hf_stored_ha_is_unexplained(const struct hf_stored_roots *stored, const char *path)
{
    const struct hf_ha_path ha = hf_ha_path_of(stored, path);

    return hf_ha_path_is_unexplained(stored, &ha);
}

bool hf_stored_ha_is_job_directory(const char *path)
{
    const struct hf_ha_path ha = parse(path);

    return is_job_directory(&ha);
}

/* ---------------------------------------------------------------------------- times */

/* `written_ms` if it is in a gap, or else 0. An unknown time, which is 0, counts as in the latest gap. */
static uint64_t time_in_gap(const struct hf_store_gaps *gaps, uint64_t written_ms)
{
    uint64_t latest_ms = 0;

    for (size_t i = 0; i < gaps->count; i++) {
        const uint64_t ms = written_ms != 0 ? written_ms : gaps->at[i].until_ms - 1;
        if (ms > latest_ms && hf_store_gaps_age_start(gaps, ms, hf_clock_wall_ms()) > ms)
            latest_ms = ms;
    }
    return latest_ms;
}

/* False: no memory. */
static bool note_submission(struct hf_stored_roots *stored, const char *job, uint64_t written_ms)
{
    return (uint64_t)json_integer_value(json_object_get(stored->submitted, job)) >= written_ms ||
           json_object_set_new(stored->submitted, job, json_integer((json_int_t)written_ms)) == 0;
}

/* 0: the time is unknown. */
static uint64_t last_checkpoint_ms(struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    json_auto_t *last = json_incref(last_file_of(stored, ha));
    struct hf_gc_entry entry;

    if (last != NULL && json_object_get(last, "ms") == NULL &&
        hf_files_by_uri_look(stored->options.storages, hf_json_text(last, "uri"), &entry, NULL) ==
            HF_OK)
        json_object_set_new(last, "ms", json_integer((json_int_t)entry.modified_ms));
    return (uint64_t)hf_json_int(last, "ms");
}

/* Sets `is_settled`. False: no memory. */
static bool check_time(struct hf_stored_roots *stored, const char *uri, struct hf_ha_path *ha)
{
    struct hf_gc_entry entry;
    const enum hf_status status = hf_files_by_uri_look(stored->options.storages, uri, &entry, NULL);
    const uint64_t written_ms = status == HF_OK ? entry.modified_ms : 0;
    const uint64_t now_ms = hf_clock_wall_ms();

    ha->is_settled = ha->is_outside_gaps = status == HF_NOT_FOUND;
    if (ha->is_settled || written_ms != 0)
        ha->written_ms = written_ms;
    ha->is_before_stop =
        may_be_of_later_run(stored, ha) && ha->written_ms <= last_checkpoint_ms(stored, ha);
    if (ha->is_settled)
        return true;
    const bool has_gaps = !hf_ha_path_is_of_listed_job(stored, ha) || ha->kind != HF_HA_PATH_JARS;
    const uint64_t gap_ms = has_gaps ? time_in_gap(&stored->services.gaps, written_ms) : 0;
    const bool is_recent =
        written_ms == 0 || written_ms > now_ms || now_ms - written_ms < stored->options.recent_ms;
    ha->is_outside_gaps = gap_ms == 0;
    ha->is_settled = gap_ms == 0 && !(is_recent && counts_while_recent(stored, ha));
    stored->has_gap_files |= gap_ms != 0;
    return ha->kind != HF_HA_PATH_JARS || note_submission(stored, ha->job, gap_ms);
}

bool hf_ha_path_is_of_known_cluster(const struct hf_stored_roots *stored,
                                    const struct hf_ha_path *ha)
{
    return is_own_fallback(ha) || is_cluster_explained(stored, "running", ha) ||
           end_of(stored, ha) != NULL || hf_ha_path_is_of_listed_job(stored, ha);
}

bool hf_ha_path_is_of_listed_cluster(const struct hf_stored_roots *stored,
                                     const struct hf_ha_path *ha)
{
    return is_cluster_explained(stored, "cluster", ha);
}

bool hf_ha_path_date(struct hf_stored_roots *stored, const char *uri, struct hf_ha_path *ha)
{
    const bool needs_time =
        hf_ha_path_is_of_known_cluster(stored, ha) ||
        (stored->services.gaps.count > 0 && ha->kind != HF_HA_PATH_COMPLETED_CHECKPOINT);

    return !needs_time || !hf_ha_path_is_unexplained(stored, ha) || check_time(stored, uri, ha);
}
