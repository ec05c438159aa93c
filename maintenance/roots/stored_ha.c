/* A file in high-availability.storageDir is explained if a source shows its cluster running with that
 * directory, lists its job in that cluster, or points to the file. Any other file may belong to an HA
 * service that was not named, so it keeps its job, the checkpoint that it points to, and the files
 * of this checkpoint. An old copy of the daemon's store may lack jobs of a running cluster, so that cluster
 * does not explain the files from a gap (gc/store_gaps.h). A recent copy shows no gap, so the cluster does not
 * explain the recent job graphs and checkpoint objects of unlisted jobs either. A stopped cluster can continue with its
 * IDs on another daemon, so it does not explain the JARs and objects from after its last checkpoint. */
#include "maintenance/roots/stored_parts.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "gc/sweep/storage_dir.h"
#include "loop/clock.h"
#include "maintenance/roots/root_reader.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/file_source.h"

#include <stdio.h>
#include <string.h>

enum { NAME_SIZE = 256, KEY_SIZE = 3 * NAME_SIZE };

/* What the path of an HA file, or of the directory of a job's JARs or objects, shows. */
struct ha_path {
    enum { NOT_HA, JARS, OBJECTS, COMPLETED_CHECKPOINT, JOB_GRAPH } kind;
    char cluster[NAME_SIZE];
    char job[HF_GC_JOB_SIZE + 1]; /* "": only the content shows it */
    const char *name;
    /* The URI or path up to the cluster's name. */
    struct hf_bytes directory;
    /* From the content: its checkpoint references files outside its job's directory. */
    bool borrows;
    /* Its time rules out a job that the store lacks. */
    bool is_settled;
    /* Its time is known, and in no gap. */
    bool is_outside_gaps;
    /* UINT64_MAX: unknown, or not looked up. */
    uint64_t written_ms;
    /* It is not newer than the last checkpoint of its listed job, or else of its cluster. */
    bool is_before_stop;
};

static bool take_job(struct hf_bytes name, const char *prefix, struct ha_path *out)
{
    const size_t size = strlen(prefix);

    if (name.size != size + HF_GC_JOB_SIZE || memcmp(name.data, prefix, size) != 0 ||
        !hf_gc_job_is_valid((struct hf_bytes){name.data + size, HF_GC_JOB_SIZE}))
        return false;
    memcpy(out->job, name.data + size, HF_GC_JOB_SIZE);
    return true;
}

static struct ha_path parse(const char *path)
{
    struct ha_path ha = {.kind = NOT_HA, .written_ms = UINT64_MAX};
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
    for (size_t i = 0; i < 2 && ha.kind == NOT_HA; i++) {
        if (hf_bytes_equal(at[i + 1], HF_BYTES_OF_STRING("blob")) && take_job(at[i], "job_", &ha))
            ha.kind = JARS;
        else if ((i == 0 || hf_storage_dir_is_object(at[1], at[0])) &&
                 take_job(at[i], "checkpoints_", &ha))
            ha.kind = OBJECTS;
        cluster = i + 1 + (ha.kind == JARS);
    }
    if (ha.kind == NOT_HA && at[0].size > 0 && hf_storage_dir_state_name(at[0]) == at[0].size &&
        strncmp(ha.name, "submittedApplication", 20) != 0) {
        ha.kind = ha.name[0] == 'c' ? COMPLETED_CHECKPOINT : JOB_GRAPH;
        cluster = 1;
    }
    if (ha.kind == NOT_HA || at[cluster].size == 0)
        return ha;
    const char *name = (const char *)at[cluster].data;
    snprintf(ha.cluster, sizeof ha.cluster, "%.*s", (int)at[cluster].size, name);
    ha.directory =
        (struct hf_bytes){(const uint8_t *)path, (size_t)(name - path) + at[cluster].size};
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
static bool resolve_directory(const struct ha_path *ha, char out[HF_GC_FILES_PATH_MAX])
{
    struct hf_location location;

    if (!hf_location_spell(ha->directory, out) || !hf_location_init(&location, out))
        return false;
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s", hf_uri_parse(location.resolved).path);
    hf_location_release(&location);
    return true;
}

static void explain_directory(struct hf_stored_roots *stored, const char *ha_file)
{
    const struct ha_path ha = parse(ha_file);
    char resolved[HF_GC_FILES_PATH_MAX];

    if (ha.cluster[0] == '\0' || hf_gc_refs_has(&stored->explained, ha.directory))
        return;
    explain(stored, "located", ha.cluster, "");
    if (hf_gc_refs_add(&stored->explained, ha.directory) == HF_OK &&
        resolve_directory(&ha, resolved))
        (void)!hf_gc_refs_add(&stored->explained, HF_BYTES_OF_STRING(resolved));
}

/* Clusters of different HA services often have the same ID, such as "default". */
static bool is_cluster_explained(const struct hf_stored_roots *stored, const char *kind,
                                 const struct ha_path *ha)
{
    char resolved[HF_GC_FILES_PATH_MAX];

    return is_explained(stored, kind, ha->cluster, "") &&
           (!is_explained(stored, "located", ha->cluster, "") ||
            hf_gc_refs_has(&stored->explained, ha->directory) ||
            HF_MUTANT(stored_trusts_cluster_id) ||
            (resolve_directory(ha, resolved) &&
             hf_gc_refs_has(&stored->explained, HF_BYTES_OF_STRING(resolved))));
}

static const char *writer_of(const char *object, char out[NAME_SIZE])
{
    const struct hf_bytes writer = hf_storage_dir_writer(HF_BYTES_OF_STRING(object));

    snprintf(out, NAME_SIZE, "%.*s", (int)writer.size, (const char *)writer.data);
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

static bool is_listed(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    return ha->job[0] != '\0' && is_explained(stored, "job", ha->cluster, ha->job);
}

static json_t *last_file_of(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    char key[KEY_SIZE];

    key_of("last", ha->cluster, is_listed(stored, ha) ? ha->job : "", key);
    return json_object_get(stored->ends, key);
}

void hf_stored_ha_explain(struct hf_stored_roots *stored, const struct hf_root *root)
{
    if (root->kind == HF_ROOT_BORROWER || root->cluster[0] == '\0' || root->ended_ms != 0)
        return;
    char writer[NAME_SIZE];
    explain(stored, "cluster", root->cluster, "");
    explain(stored, "job", root->cluster, root->job);
    if (root->kind == HF_ROOT_WRITER)
        explain(stored, "running", root->cluster, "");
    if (root->kind == HF_ROOT_WRITER && (root->is_led || strcmp(root->source, "holdfast") != 0))
        explain(stored, "led", root->cluster, "");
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
static const json_t *end_of(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    char key[KEY_SIZE];

    key_of("ended", ha->cluster, ha->job, key);
    return ha->kind == JARS || ha->kind == OBJECTS ? json_object_get(stored->ends, key) : NULL;
}

/* Crashes leave many completedCheckpoint files, and the job graph shows the same job. */
static bool counts_while_recent(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    return stored->options.recent_ms != 0 && (ha->kind == OBJECTS || ha->kind == JOB_GRAPH);
}

static bool may_be_of_lost_job(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    return (stored->services.gaps.count > 0 || counts_while_recent(stored, ha)) && !ha->is_settled;
}

/* An application keeps its job ID when it is redeployed, so the store may know only an earlier run. */
static bool may_be_of_lost_run(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    return stored->services.gaps.count > 0 && counts_while_recent(stored, ha) &&
           !ha->is_outside_gaps;
}

/* Whether the cluster may have written the file after it has moved from a named service to another daemon. The JARs of a
 * listed job without a checkpoint cannot be dated. */
static bool may_be_of_later_run(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    char writer[NAME_SIZE];

    if (ha->is_before_stop || is_cluster_explained(stored, "led", ha) ||
        HF_MUTANT(stored_trusts_stopped_jobs))
        return false;
    if (ha->kind == JARS)
        return !is_listed(stored, ha) || last_file_of(stored, ha) != NULL;
    return ha->kind == OBJECTS && !stored->omits_objects &&
           !is_explained(stored, "objects", ha->cluster, ha->job) &&
           !is_explained(stored, "writer", ha->job, writer_of(ha->name, writer));
}

static bool is_job_explained(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    const json_t *end = end_of(stored, ha);
    const uint64_t ended_ms = (uint64_t)json_integer_value(end);

    return (is_listed(stored, ha) && !may_be_of_later_run(stored, ha)) ||
           (end != NULL && (ended_ms == 0 || ha->written_ms <= ended_ms));
}

static bool is_unexplained(const struct hf_stored_roots *stored, const struct ha_path *ha)
{
    return stored->reads_ha && ha->kind != NOT_HA &&
           (may_be_of_lost_job(stored, ha) || !is_cluster_explained(stored, "running", ha) ||
            may_be_of_later_run(stored, ha)) &&
           !is_explained(stored, "file", "", ha->name) &&
           (may_be_of_lost_run(stored, ha) || !is_job_explained(stored, ha));
}

bool hf_stored_ha_is_unexplained(const struct hf_stored_roots *stored, const char *path)
{
    const struct ha_path ha = parse(path);

    return is_unexplained(stored, &ha);
}

bool hf_stored_ha_is_job_directory(const char *path)
{
    const struct ha_path ha = parse(path);

    return ha.job[0] != '\0' && strstr(ha.name, ha.job) != NULL;
}

/* ---------------------------------------------------------------------------- the files */

static enum hf_status skip_blob(void *arg, const struct hf_blob_key *key, struct hf_error *err)
{
    (void)arg;
    (void)key;
    (void)err;
    return HF_OK;
}

/* The deepest directory that contains all state files of a checkpoint. */
struct common_directory {
    bool has_file;
    char uri[HF_GC_FILES_PATH_MAX];
};

static enum hf_status narrow(void *arg, const struct hf_state_file *file, struct hf_error *err)
{
    struct common_directory *common = arg;
    size_t size = 0;

    (void)err;
    if (!common->has_file)
        snprintf(common->uri, sizeof common->uri, "%s", file->uri);
    common->has_file = true;
    while (common->uri[size] != '\0' && common->uri[size] == file->uri[size])
        size++;
    while (size > 0 && common->uri[size - 1] != '/')
        size--;
    common->uri[size] = '\0';
    return HF_OK;
}

static bool is_outside_home(const struct common_directory *common, const char *pointer)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];

    if (!common->has_file)
        return false;
    if (pointer[0] == '\0' || !hf_location_spell(HF_BYTES_OF_STRING(pointer), spelled))
        return true;
    hf_root_home(spelled, home);
    return !hf_location_spell(HF_BYTES_OF_STRING(common->uri), spelled) ||
           (strcmp(spelled, home) != 0 && !hf_path_is_below(spelled, home));
}

/* Adds the job's ID and `borrows`, and writes the checkpoint or restore path. The cache has all three,
 * because these files have random names and never change. */
static enum hf_status read_pointer(struct hf_stored_roots *stored, const char *uri,
                                   struct ha_path *ha, char out[HF_GC_FILES_PATH_MAX],
                                   struct hf_error *err)
{
    struct common_directory common = {.has_file = false};
    struct hf_completed_file completed = {.file = narrow, .arg = &common};
    struct hf_graph_file graph = {.blob = skip_blob};
    struct hf_gc_ref key = hf_gc_ref_of(HF_BYTES_OF_STRING(uri));
    char texts[sizeof ha->job + HF_GC_FILES_PATH_MAX] = "";
    struct hf_file_source file;
    struct hf_bytes cached;
    uint64_t borrows;

    if (!hf_reference_cache_get(stored->options.cache, key, &borrows, &cached)) {
        enum hf_status status = hf_file_source_open(&file, stored->options.storages, uri, 0, err);
        if (status != HF_OK)
            return status;
        status = ha->kind == JOB_GRAPH ? hf_graph_file_read(&file.source, &graph, err)
                                       : hf_completed_file_read(&file.source, &completed, err);
        hf_file_source_close(&file);
        if (status != HF_OK)
            return file.failed ? status : HF_CORRUPT;
        memcpy(texts, ha->kind == JOB_GRAPH ? graph.job : completed.job, sizeof ha->job);
        const char *pointer = ha->kind == JOB_GRAPH ? graph.restore_path : completed.directory;
        memcpy(texts + sizeof ha->job, pointer, strlen(pointer) + 1);
        cached = (struct hf_bytes){(const uint8_t *)texts, sizeof ha->job + strlen(pointer) + 1};
        borrows = is_outside_home(&common, pointer);
        hf_reference_cache_put(stored->options.cache, key, borrows, cached);
    }
    ha->borrows = borrows != 0;
    if (ha->job[0] == '\0')
        memcpy(ha->job, cached.data, sizeof ha->job);
    memcpy(out, cached.data + sizeof ha->job, cached.size - sizeof ha->job);
    return HF_OK;
}

static enum hf_status keep_job(struct hf_stored_roots *stored, const char *job,
                               const struct ha_path *ha)
{
    char shown[4 * NAME_SIZE];
    json_auto_t *name = json_string(hf_text_show(ha->cluster, shown, sizeof shown));

    return job[0] == '\0' || (json_object_set(stored->unexplained, job, name) == 0 &&
                              (ha->kind == OBJECTS ||
                               json_object_set(stored->unexplained_by_flink, job, name) == 0))
               ? HF_OK
               : HF_NO_MEMORY;
}

/* A survey keeps the whole directory of a job. Any other checkpoint is kept by its path. */
static enum hf_status keep_snapshot(struct hf_stored_roots *stored, const char *directory,
                                    const char *cluster)
{
    const struct hf_root root = {.state = HF_ROOT_DECLARED,
                                 .uri = directory,
                                 .source = HF_SOURCE_STORAGE,
                                 .cluster = cluster,
                                 .job = ""};
    struct hf_references *index = hf_stored_index(stored);

    if (index == NULL)
        return HF_NO_MEMORY;
    hf_reference_index_add_tree(index, &root, directory);
    return HF_OK;
}

struct keeping {
    struct hf_stored_roots *stored;
    struct hf_root root;
    /* The checkpoint's directory, and that of its job. Both are "" if it has none. */
    const char *directory;
    char home[HF_GC_FILES_PATH_MAX];
};

/* The files in the checkpoint's directory are kept with that directory. */
static enum hf_status keep_file(void *arg, const struct hf_state_file *file, struct hf_error *err)
{
    const struct keeping *k = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(HF_BYTES_OF_STRING(file->uri), uri))
        return hf_error_set(err, HF_TOO_LARGE, "a path in it is too long");
    const bool is_own = k->home[0] != '\0' && hf_path_is_below(uri, k->home);
    if (k->root.kind == HF_ROOT_HANDLE ? is_own && !hf_path_is_below(uri, k->directory) : !is_own)
        hf_reference_index_add_file(hf_stored_index(k->stored), &k->root, uri);
    return HF_OK;
}

enum kept_files { BORROWED_FILES, OWN_FILES };

/* The checkpoint's `_metadata` may be missing or outside the search, but the HA file lists the same state
 * files. That is rarely needed, so a second read costs less than holding the paths of the first. */
static void keep_files(struct hf_stored_roots *stored, const char *uri, const char *directory,
                       enum kept_files which)
{
    const struct ha_path ha = parse(uri);
    struct keeping k = {.stored = stored,
                        .root = {.kind = which == OWN_FILES ? HF_ROOT_HANDLE : HF_ROOT_CHECKPOINT,
                                 .uri = which == OWN_FILES ? uri : hf_text_or(directory, uri),
                                 .source = HF_SOURCE_STORAGE,
                                 .cluster = ha.cluster,
                                 .job = ""},
                        .directory = directory};
    struct hf_completed_file completed = {.file = keep_file, .arg = &k};
    struct hf_file_source file;
    struct hf_error why = {0};

    if (directory[0] != '\0')
        hf_root_home(directory, k.home);
    enum hf_status status = hf_file_source_open(&file, stored->options.storages, uri, 0, &why);
    if (status == HF_OK) {
        status = hf_completed_file_read(&file.source, &completed, &why);
        hf_file_source_close(&file);
    }
    why.status = status;
    if (status != HF_OK && status != HF_NOT_FOUND)
        hf_stored_note_failure(stored, uri, &why);
}

/* False: no memory. */
static bool note_retainer(struct hf_stored_roots *stored, const char *uri, const char *directory,
                          const char *owner)
{
    if (stored->options.scope_count > 0) {
        if (hf_reference_index_covers(hf_stored_index(stored), directory))
            keep_files(stored, uri, directory, OWN_FILES);
        return true;
    }
    if (strlen(uri) >= HF_GC_FILES_PATH_MAX) /* no storage can open it */
        return true;
    if (json_object_get(stored->retainers, owner) == NULL)
        json_object_set_new_nocheck(stored->retainers, owner, json_object());
    return json_object_set_new_nocheck(json_object_get(stored->retainers, owner), uri,
                                       json_string_nocheck(directory)) == 0;
}

/* The first file whose checkpoint is not among `kept`. NULL: none. */
static void *next_retainer(json_t *files, const struct hf_gc_checkpoints *kept)
{
    void *at = json_object_iter(files);
    uint64_t id;

    for (; at != NULL; at = json_object_iter_next(files, at)) {
        const char *name = hf_location_name(json_string_value(json_object_iter_value(at)));
        if (!hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id) ||
            hf_gc_checkpoints_find(kept, id) == NULL)
            break;
    }
    return at;
}

/* The review of another directory with this job ID may run during a read, so a file stays listed until its
 * references are in the index. */
void hf_stored_roots_read_retainers(struct hf_stored_roots *stored, const char *job,
                                    const struct hf_gc_checkpoints *kept)
{
    json_auto_t *files = json_incref(json_object_get(stored->retainers, job));
    char uri[HF_GC_FILES_PATH_MAX];
    void *at;

    while ((at = next_retainer(files, kept)) != NULL) {
        json_auto_t *directory = json_incref(json_object_iter_value(at));
        snprintf(uri, sizeof uri, "%s", json_object_iter_key(at));
        const struct hf_confinement *confinement = hf_confinement_set(NULL);
        keep_files(stored, uri, json_string_value(directory), OWN_FILES);
        hf_confinement_set(confinement);
        json_object_del(files, uri);
    }
}

static bool note_pointer(struct hf_stored_roots *stored, const struct ha_path *ha,
                         const char *directory, const char *owner)
{
    json_auto_t *cluster = json_string_nocheck(ha->cluster);

    if (json_object_set_nocheck(stored->pointed, directory, cluster) != 0)
        return false;
    if ((ha->kind == JOB_GRAPH || (owner[0] != '\0' && strcmp(ha->job, owner) != 0)) &&
        json_object_set_nocheck(stored->borrowed, directory, cluster) != 0)
        return false;
    if (ha->kind != JOB_GRAPH)
        return json_object_set_nocheck(stored->retained, hf_uri_parse(directory).path, cluster) ==
               0;
    if (owner[0] == '\0')
        return true;
    if (json_object_get(stored->restored, owner) == NULL)
        json_object_set_new_nocheck(stored->restored, owner, json_object());
    return json_object_set_new_nocheck(json_object_get(stored->restored, owner), directory,
                                       json_true()) == 0;
}

static bool is_in_configured_root(const struct hf_stored_roots *stored, const char *uri)
{
    const char *root;
    json_t *is_configured;

    json_object_foreach(stored->known, root, is_configured)
    {
        if (json_is_true(is_configured) && hf_path_is_below(uri, root))
            return true;
    }
    return false;
}

/* Only the content shows which job such a file belongs to. */
static void note_unattributed(struct hf_stored_roots *stored, const struct ha_path *ha,
                              const char *uri, const struct hf_error *why)
{
    struct hf_error cause = {0};
    struct hf_gc_entry entry;

    if (HF_MUTANT(stored_skips_unread_ha_files))
        return;
    if (why->status == HF_CORRUPT)
        hf_error_set(
            &cause, HF_UNAVAILABLE,
            "the HA file %.250s is corrupt, and may belong to any job. Name the HA service "
            "of cluster %.60s, or delete its files with `holdfast gc run --ha-folder DIR "
            "--ended-cluster %.60s` and an HA source",
            uri, ha->cluster, ha->cluster);
    else
        hf_error_set(&cause, HF_UNAVAILABLE,
                     "%.300s. This HA file may belong to any job. Allow reading it. If its jobs "
                     "never use these checkpoints, use credentials that may not list its directory",
                     why->text);
    if (stored->unread.status == HF_OK)
        stored->unread = cause;
    if (why->status == HF_CORRUPT && stored->options.on_unread != NULL) {
        const bool has_time =
            hf_files_by_uri_look(stored->options.storages, uri, &entry, NULL) == HF_OK;
        stored->options.on_unread(stored->options.arg, has_time ? entry.modified_ms : 0, &cause);
    }
}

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
static uint64_t last_checkpoint_ms(struct hf_stored_roots *stored, const struct ha_path *ha)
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
static bool check_time(struct hf_stored_roots *stored, const char *uri, struct ha_path *ha)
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
    const bool has_gaps = !is_listed(stored, ha) || ha->kind != JARS;
    const uint64_t gap_ms = has_gaps ? time_in_gap(&stored->services.gaps, written_ms) : 0;
    const bool is_recent =
        written_ms == 0 || written_ms > now_ms || now_ms - written_ms < stored->options.recent_ms;
    ha->is_outside_gaps = gap_ms == 0;
    ha->is_settled = gap_ms == 0 && !(is_recent && counts_while_recent(stored, ha));
    stored->has_gap_files |= gap_ms != 0;
    return ha->kind != JARS || note_submission(stored, ha->job, gap_ms);
}

/* False: no memory. */
static bool note_start(struct hf_stored_roots *stored, const struct ha_path *ha, const char *uri,
                       const char *pointer)
{
    const enum hf_stored_start_file kind = ha->kind == JARS        ? HF_STORED_JAR
                                           : ha->kind == JOB_GRAPH ? HF_STORED_GRAPH
                                                                   : HF_STORED_CHECKPOINT;
    char key[HF_GC_JOB_SIZE + HF_GC_FILES_PATH_MAX];

    /* An unreadable checkpoint does not show the restore path. */
    if (kind == HF_STORED_CHECKPOINT && pointer[0] == '\0')
        return true;
    snprintf(key, sizeof key, "%s%.*s", ha->job, (int)ha->directory.size,
             (const char *)ha->directory.data);
    return hf_stored_starts_note(stored, ha->job[0] != '\0' ? key : uri, ha->cluster, kind, uri,
                                 pointer);
}

static enum hf_status read_file(struct hf_stored_roots *stored, const char *uri, bool is_required)
{
    struct ha_path ha = parse(uri);
    char pointer[HF_GC_FILES_PATH_MAX] = "";
    char directory[HF_GC_FILES_PATH_MAX] = "";
    char owner[HF_GC_JOB_SIZE + 1] = "";
    struct hf_error why = {0};

    const bool needs_time = is_cluster_explained(stored, "running", &ha) ||
                            end_of(stored, &ha) != NULL || is_listed(stored, &ha) ||
                            (stored->services.gaps.count > 0 && ha.kind != COMPLETED_CHECKPOINT);
    if (needs_time && is_unexplained(stored, &ha) && !check_time(stored, uri, &ha))
        return HF_NO_MEMORY;
    if (!is_unexplained(stored, &ha))
        return HF_OK;
    /* No cleanup removes the JARs of a listed job, so they must not keep it for ever. */
    if (ha.kind == JARS && is_listed(stored, &ha))
        return note_start(stored, &ha, uri, "") ? HF_OK : HF_NO_MEMORY;
    why.status = ha.kind != JARS ? read_pointer(stored, uri, &ha, pointer, &why) : HF_OK;
    const bool has_failed =
        why.status != HF_OK && why.status != HF_NOT_FOUND && why.status != HF_CORRUPT;
    if (has_failed && ha.job[0] == '\0' &&
        (is_required || !hf_storage_is_denial(&why) || is_in_configured_root(stored, uri)))
        hf_stored_note_unread(stored, uri, &why);
    else if (has_failed)
        hf_stored_note_hidden_ha(stored, uri, &why);
    /* A source that lists the cluster does not point to this file, so a crash has left it. */
    if (ha.job[0] == '\0' && (has_failed || why.status == HF_CORRUPT) &&
        !is_cluster_explained(stored, "cluster", &ha))
        note_unattributed(stored, &ha, uri, &why);
    if (pointer[0] != '\0' && hf_location_spell(HF_BYTES_OF_STRING(pointer), directory) &&
        strcmp(hf_location_name(directory), "_metadata") == 0)
        hf_location_parent(directory, directory);
    size_t at = strlen(directory);
    if (hf_gc_path_job(HF_BYTES_OF_STRING(directory), &at))
        memcpy(owner, directory + at, HF_GC_JOB_SIZE);
    if (ha.job[0] == '\0' && ha.kind == COMPLETED_CHECKPOINT)
        memcpy(ha.job, owner, sizeof owner);
    if (!is_unexplained(stored, &ha))
        return HF_OK;
    if (ha.borrows)
        keep_files(stored, uri, directory, BORROWED_FILES);
    enum hf_status status =
        note_start(stored, &ha, uri, directory) ? keep_job(stored, ha.job, &ha) : HF_NO_MEMORY;
    if (status != HF_OK || directory[0] == '\0')
        return status;
    if (!note_pointer(stored, &ha, directory, owner) ||
        (ha.kind != JOB_GRAPH && owner[0] != '\0' && !note_retainer(stored, uri, directory, owner)))
        return HF_NO_MEMORY;
    return owner[0] != '\0' && stored->options.scope_count == 0
               ? keep_job(stored, owner, &ha)
               : keep_snapshot(stored, directory, ha.cluster);
}

struct reading {
    struct hf_stored_roots *stored;
    const char **uris;
    bool are_required;
};

static enum hf_status read_task(void *arg, size_t index, struct hf_error *err)
{
    const struct reading *r = arg;

    return read_file(r->stored, r->uris[index], r->are_required) == HF_OK
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

enum hf_status hf_stored_roots_read_ha(struct hf_stored_roots *stored, struct hf_bytes uris,
                                       bool are_required, struct hf_error *err)
{
    size_t count = 0;

    for (size_t at = 0; at < uris.size; at++)
        count += uris.data[at] == '\0';
    hf_auto_free const char **all = hf_calloc(count + 1, sizeof *all);
    if (all == NULL || hf_stored_index(stored) == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0, at = 0; i < count; at += strlen(all[i++]) + 1)
        all[i] = (const char *)uris.data + at;
    return hf_concurrent_each(count, read_task, &(struct reading){stored, all, are_required}, err);
}
