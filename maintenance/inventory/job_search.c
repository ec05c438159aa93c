#include "maintenance/inventory/job_search.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/text.h"
#include "gc/newest.h"
#include "gc/store_age.h"
#include "maintenance/inventory/answer.h"
#include "maintenance/inventory/copies.h"
#include "maintenance/inventory/programs.h"
#include "maintenance/inventory/trash.h"
#include "maintenance/roots/checkpoint_object.h"
#include "maintenance/roots/waiting_result.h"
#include "maintenance/roots/locations.h"

#include <strings.h>

enum {
    ID_PREFIX_MIN = HF_INVENTORY_ID_PREFIX_MIN,
    KEY_SIZE = HF_RUN_CLUSTER_SIZE + HF_GC_JOB_SIZE + 2
};

/* ---------------------------------------------------------------------------- the request */

bool hf_may_be_job_id(const char *text)
{
    const size_t size = strlen(text);

    return size >= ID_PREFIX_MIN && size <= HF_GC_JOB_SIZE &&
           strspn(text, "0123456789abcdefABCDEF") == size;
}

static bool is_named_cluster(const char *typed, const char *cluster)
{
    const char *slash = strchr(cluster, '/');

    typed += strspn(typed, "/");
    return cluster[0] != '\0' &&
           (hf_is_same_cluster(typed, cluster) || (slash != NULL && strcmp(slash + 1, typed) == 0));
}

static bool is_named_resource(const char *typed, const json_t *resource)
{
    char name[HF_RUN_CLUSTER_SIZE];

    snprintf(name, sizeof name, "%s/%s", hf_json_text(resource, "namespace"),
             hf_json_text(resource, "name"));
    return resource != NULL && is_named_cluster(typed, name);
}

static bool is_in_named_directory(const char *typed, const char *directory)
{
    char parent[HF_GC_FILES_PATH_MAX];

    if (directory == NULL || directory[0] == '\0' ||
        !hf_location_spell(HF_BYTES_OF_STRING(directory), parent))
        return false;
    hf_location_parent(parent, parent);
    return strcmp(hf_location_name(parent), typed) == 0;
}

static const char *key_of(const char *cluster, const char *job, char out[KEY_SIZE])
{
    snprintf(out, KEY_SIZE, "%s %.32s", cluster, job);
    return out;
}

static bool is_successor(const struct hf_job_search *s, const char *cluster, const char *job)
{
    char qualified[HF_RUN_CLUSTER_SIZE];
    char key[KEY_SIZE];

    snprintf(qualified, sizeof qualified, "default/%s", cluster);
    return json_object_get(s->successors, key_of(cluster, job, key)) != NULL ||
           json_object_get(s->successors, key_of(qualified, job, key)) != NULL;
}

/* A job that is known only from a savepoint has six digits as its ID. */
static bool is_named_job(const char *typed, const char *id, const char *name)
{
    const size_t size = strlen(id) == ID_PREFIX_MIN ? ID_PREFIX_MIN : strlen(typed);

    return strcmp(typed, name) == 0 ||
           (hf_may_be_job_id(typed) && strncasecmp(typed, id, size) == 0 &&
            (strlen(id) != ID_PREFIX_MIN || hf_savepoint_prefix_is_unique(id)));
}

static const char *cluster_of(const struct hf_inventory_job *job)
{
    return hf_text_or(job->cluster, hf_text_or(job->shown_cluster, ""));
}

static const json_t *record_of(const struct hf_job_search *s, const struct hf_inventory_job *job)
{
    return hf_run_record_of(&s->inventory->runs, hf_text_or(cluster_of(job), NULL),
                            job->history.job, NULL);
}

static enum hf_match match_of(const struct hf_job_search *s, const struct hf_inventory_job *job)
{
    const char *cluster = cluster_of(job);
    const char *id = job->history.job;
    const json_t *run = record_of(s, job);
    const json_t *yarn = job->yarn != NULL ? job->yarn : json_object_get(run, "yarn");
    const bool is_in_scope = s->cluster == NULL || is_named_cluster(s->cluster, cluster) ||
                             hf_yarn_is_named(yarn, s->cluster) ||
                             is_named_resource(s->cluster, job->resource);

    if (s->name == NULL ||
        (is_in_scope &&
         is_named_job(s->name, id, hf_text_or(job->name, hf_json_text(run, "name")))))
        return HF_MATCH_JOB;
    if (s->cluster == NULL && job->cluster == NULL &&
        (is_in_named_directory(s->name, job->found_in) ||
         is_in_named_directory(s->name, job->original)))
        return HF_MATCH_JOB;
    if (is_in_scope && strcmp(hf_json_text(job->resource, "kind"), "FlinkSessionJob") == 0 &&
        is_named_resource(s->name, job->resource))
        return HF_MATCH_JOB;
    if (is_successor(s, cluster, id))
        return HF_MATCH_SUCCESSOR;
    return s->cluster == NULL &&
                   (is_named_cluster(s->name, cluster) || hf_yarn_is_named(yarn, s->name) ||
                    is_named_resource(s->name, job->resource))
               ? HF_MATCH_CLUSTER
               : HF_MATCH_NONE;
}

/* For a job that does not match. */
static void note_similar(struct hf_job_search *s, const struct hf_inventory_job *job)
{
    const char *name = hf_text_or(job->name, hf_json_text(record_of(s, job), "name"));
    struct hf_text_near near = {.typed = s->name, .distance = 3};
    const size_t used = strlen(s->similar);
    char quoted[sizeof s->similar];

    if (s->name == NULL || name[0] == '\0' ||
        (s->cluster != NULL && !is_named_cluster(s->cluster, cluster_of(job))) ||
        used + strlen(name) + sizeof " or ''" > sizeof s->similar)
        return;
    hf_text_near(&near, name);
    snprintf(quoted, sizeof quoted, " or '%s'", name);
    const char *alone = quoted + strlen(" or ");
    if ((near.word != NULL || strcasestr(name, s->name) != NULL) &&
        strstr(s->similar, alone) == NULL)
        hf_text_copy(s->similar + used, sizeof s->similar - used, used > 0 ? quoted : alone);
}

/* ---------------------------------------------------------------------------- the runs */

static const char *keep(json_t *memory, const char *text)
{
    if (text == NULL || json_array_append_new(memory, json_string_nocheck(text)) != 0)
        return text != NULL ? "" : NULL;
    return json_string_value(json_array_get(memory, json_array_size(memory) - 1));
}

static json_t *keep_json(json_t *memory, const json_t *value)
{
    json_t *copy = json_deep_copy(value);

    return json_array_append_new(memory, copy) == 0 ? copy : NULL;
}

static void keep_job(struct hf_found_run *run, const struct hf_inventory_job *job)
{
    json_t *memory = run->memory = json_array();

    run->job = (struct hf_inventory_job){
        .history = {.job = keep(memory, job->history.job), .runs = job->history.runs},
        .state = keep(memory, job->state),
        .name = keep(memory, job->name),
        .cluster = keep(memory, job->cluster),
        .shown_cluster = keep(memory, hf_text_or(job->shown_cluster, job->cluster)),
        .found_in = keep(memory, job->found_in),
        .flink_version = keep(memory, job->flink_version),
        .resource = keep_json(memory, job->resource),
        .original = keep(memory, job->original),
        .restore_points = keep_json(memory, job->restore_points),
        .observed = keep_json(memory, job->observed),
        .issued_id = job->issued_id,
        .is_unfinished = job->is_unfinished,
        .may_run = job->may_run,
        .result = keep(memory, job->result),
        .blocked = keep(memory, job->blocked),
        .lacks_graph = job->lacks_graph,
        .is_in_session = job->is_in_session,
        .owner = keep(memory, job->owner),
        .run = job->run,
        .yarn = job->yarn};
}

static void run_free(struct hf_found_run *run)
{
    hf_advice_release(&run->advice);
    json_decref(run->memory);
    hf_free(run);
}

static const char *last_segment(const char *cluster)
{
    const char *slash = strrchr(cluster, '/');

    return slash != NULL ? slash + 1 : cluster;
}

/* The operator's resource and the daemon name a cluster by different namespaces. */
static bool is_known(const struct hf_job_search *s, const struct hf_inventory_job *job,
                     const char *directory)
{
    for (size_t i = 0; i < s->count; i++) {
        const struct hf_found_run *run = s->runs[i];
        const char *cluster = hf_found_run_cluster(run);
        const bool has_same_directory = hf_is_same_directory(run->advice.directory, directory);
        if (job->restore_points != NULL && run->job.restore_points == NULL &&
            hf_copies_are_of(job, &run->job, run->advice.directory))
            return true;
        if (job->restore_points != NULL ||
            strncmp(run->job.history.job, job->history.job, HF_GC_JOB_SIZE) != 0)
            continue;
        if (job->cluster == NULL
                ? has_same_directory || (directory[0] == '\0' && run->advice.directory[0] == '\0')
                : hf_is_same_cluster(cluster, job->cluster) ||
                      (has_same_directory && run->job.resource != NULL &&
                       strcmp(last_segment(cluster), last_segment(job->cluster)) == 0))
            return true;
    }
    return false;
}

static void add(struct hf_job_search *s, struct hf_inventory_job *job, enum hf_match match)
{
    if (is_known(s, job, hf_text_or(job->history.directory, "")) ||
        !hf_inventory_enters(s->inventory, hf_text_or(job->cluster, ""), job->found_in))
        return;
    struct hf_found_run **runs = hf_grow((void *)s->runs, s->count, sizeof *runs);
    struct hf_found_run *run = runs != NULL ? hf_calloc(1, sizeof *run) : NULL;

    s->runs = runs != NULL ? runs : s->runs;
    if (run == NULL) {
        hf_error_set(&s->unread, HF_NO_MEMORY, "out of memory");
        return;
    }
    hf_advise(s->inventory, job, hf_text_or(s->folder, ""), &run->advice);
    run->match = match;
    keep_job(run, job);
    if (is_known(s, job, run->advice.directory))
        run_free(run);
    else
        runs[s->count++] = run;
}

/* The job's own directory can have newer state than its mirror. */
static void add_original(struct hf_job_search *s, const struct hf_inventory_job *mirrored,
                         enum hf_match match)
{
    struct hf_inventory_job job = {
        .history = {.job = mirrored->history.job, .directory = mirrored->original},
        .state = "state unknown",
        .name = mirrored->name,
        .cluster = hf_text_or(mirrored->shown_cluster, NULL),
        .flink_version = mirrored->flink_version,
        .resource = mirrored->resource};

    if (!is_known(s, mirrored, ""))
        add(s, &job, match);
}

static bool is_of_other_namespace(const struct hf_job_search *s,
                                  const struct hf_inventory_job *mirrored)
{
    const char *cluster = hf_text_or(mirrored->shown_cluster, "");
    const size_t size = strcspn(cluster, "/");

    return s->namespace_ != NULL && cluster[size] == '/' &&
           (strlen(s->namespace_) != size || strncmp(cluster, s->namespace_, size) != 0);
}

void hf_job_search_add(struct hf_job_search *s, struct hf_inventory_job *job)
{
    job->yarn = hf_yarn_names_of(&s->yarn, s->inventory, job);
    const enum hf_match match = match_of(s, job);

    if (job->restore_points != NULL && is_of_other_namespace(s, job))
        return;
    if (match == HF_MATCH_NONE) {
        note_similar(s, job);
        hf_yarn_names_pass(&s->yarn, s->inventory, job);
        return;
    }
    if (job->restore_points != NULL && !job->is_replaced &&
        (s->directory == NULL || hf_is_within_directory(job->original, s->directory)))
        add_original(s, job, match);
    else
        add(s, job, match);
}

/* ---------------------------------------------------------------------------- the daemon */

static enum hf_match match_of_entry(const struct hf_job_search *s, const json_t *entry,
                                    const char *id_key)
{
    char cluster[HF_RUN_CLUSTER_SIZE];
    const struct hf_inventory_job job = {.history.job = hf_json_text(entry, id_key),
                                         .name = hf_json_text(entry, "name"),
                                         .cluster = hf_run_record_cluster(entry, cluster)};

    return match_of(s, &job);
}

/* After a cluster, an ID also selects a job that was continued under another name, or cloned. */
static void find_successors(struct hf_job_search *s)
{
    const struct hf_run_records *records = &s->inventory->runs;
    char cluster[HF_RUN_CLUSTER_SIZE];
    char key[KEY_SIZE];
    const json_t *last = NULL;

    for (size_t i = 0; last == NULL && i < json_array_size(records->all); i++) {
        const json_t *record = json_array_get(records->all, i);
        last = match_of_entry(s, record, "job_id") == HF_MATCH_JOB ? record : NULL;
    }
    for (size_t i = 0; last == NULL && i < json_array_size(records->all); i++) {
        const json_t *record = json_array_get(records->all, i);
        last = match_of_entry(s, record, "job_id") == HF_MATCH_CLUSTER ? record : NULL;
    }
    while (last != NULL) {
        const json_t *next = hf_run_record_successor(records, last);
        if (next == NULL || (s->cluster != NULL &&
                             (strcmp(hf_json_text(next, "name"), hf_json_text(last, "name")) != 0 ||
                              hf_run_may_be_clone(next, last))))
            return;
        key_of(hf_run_record_cluster(next, cluster), hf_json_text(next, "job_id"), key);
        if (json_object_get(s->successors, key) != NULL)
            return;
        hf_storage_index_set(&s->successors, key, json_true());
        last = next;
    }
}

static void select_entry(json_t *clusters, const json_t *entry)
{
    char name[HF_RUN_CLUSTER_SIZE];
    json_t *cluster = hf_json_member(clusters, hf_run_record_cluster(entry, name));

    json_object_update_missing_new(
        cluster, json_pack("{s:s, s:s, s:s*}", "namespace", hf_json_text(entry, "namespace"),
                           "cluster", hf_json_text(entry, "cluster"), "ha",
                           hf_text_or(hf_json_text(entry, "ha"), NULL)));
    json_object_set_new(hf_json_member(cluster, "jobs"), hf_json_text(entry, "id"), json_true());
}

json_t *hf_job_search_select(struct hf_job_search *s, const json_t *jobs)
{
    json_t *clusters = json_object();
    const json_t *entry;
    size_t i;

    find_successors(s);
    json_array_foreach(jobs, i, entry)
    {
        if (match_of_entry(s, entry, "id") != HF_MATCH_NONE)
            select_entry(clusters, entry);
    }
    return clusters;
}

/* Whether the job began before its metadata store was restored, so that the store may lack its checkpoints. */
static bool precedes_store(const struct hf_job_search *s, const struct hf_daemon_api *api,
                           const struct hf_inventory_job *job)
{
    json_auto_t *daemon = NULL;
    const json_t *run = NULL;
    struct hf_error ignored;

    if (api->get(api->arg, "/v1/status", &daemon, &ignored) != HF_OK)
        return true;
    while ((run = hf_run_record_of(&s->inventory->runs, job->cluster, job->history.job, run)) !=
           NULL) {
        if (hf_json_int(run, "started_at") < hf_json_int(daemon, "store_made_ms"))
            return hf_is_restore_step(0, (uint64_t)hf_json_int(daemon, "revision"));
    }
    return false;
}

/* Writes the job's directory below the default of its cluster, or "". `cluster` may be NULL. */
static void default_directory(const json_t *cluster, const json_t *record,
                              char out[HF_GC_FILES_PATH_MAX])
{
    const json_t *former = json_object_get(record, "former_checkpoint_dirs");
    const char *base = hf_json_text(cluster, "checkpoint_dir");

    for (size_t i = json_array_size(former); base[0] == '\0' && i-- > 0;)
        base = hf_json_text(json_array_get(former, i), "uri");
    if (base[0] == '\0' || hf_gc_path_in(out, NULL, base, hf_json_text(record, "job_id")) != HF_OK)
        out[0] = '\0';
}

/* The job was on the plugin, and its HA metadata was deleted or quarantined before the daemon saw its end. */
static void visit_removed(const struct hf_job_search *s, const struct hf_daemon_api *api,
                          const json_t *record, struct hf_inventory_job job)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char path[HF_DAEMON_PATH_MAX];
    json_auto_t *cluster = NULL;
    json_auto_t *lists = NULL;
    json_auto_t *waiting = NULL;
    struct hf_error why = {0};

    if (hf_daemon_cluster_path(record, path)) {
        (void)!api->get(api->arg, path, &cluster, &why);
        (void)!hf_daemon_get(api, &lists, &why, "%s/jobs/%s/checkpoints", path, job.history.job);
    }
    const json_t *set_aside = json_array_get(json_object_get(lists, "of_former_owners"), 0);
    const bool has_files = hf_checkpoint_object(set_aside)[0] != '\0';
    if (precedes_store(s, api, &job)) {
        default_directory(cluster, record, directory);
        job.history.directory = directory;
        job.is_from_backup = true;
        job.history.assumption =
            "the restored backup does not show the job's directory. If it is not in the "
            "cluster's execution.checkpointing.dir, specify it with --folder";
    }
    if (hf_inventory_enters(s->inventory, job.cluster, NULL) &&
        hf_waiting_result_of_run(s->inventory->places, cluster, record, has_files, &waiting,
                                 &why) != HF_OK)
        job.unchecked_end = why.text;
    json_t *savepoint = json_object_get(waiting, "savepoint");
    json_auto_t *declared = savepoint != NULL ? json_pack("[O]", savepoint) : NULL;
    job.history.declared = declared;
    job.has_unclear_end =
        waiting != NULL && strcmp(hf_json_text(waiting, "result"), "canceled") != 0;
    s->inventory->visit(s->inventory, &job);
}

void hf_job_search_records(struct hf_job_search *s, const struct hf_daemon_api *api)
{
    const json_t *record;
    size_t i;

    json_array_foreach(s->inventory->runs.all, i, record)
    {
        char cluster[HF_RUN_CLUSTER_SIZE];
        const char *status = hf_json_text(record, "status");
        const bool runs = strcmp(status, "running") == 0;
        struct hf_inventory_job job = {
            .history = {.job = hf_json_text(record, "job_id"), .runs = runs},
            .state = hf_run_record_has_ended(record) ? "ended"
                     : runs                          ? status
                                                     : "state unknown",
            .cluster = hf_run_record_cluster(record, cluster)};
        if (hf_run_record_of(&s->inventory->runs, cluster, job.history.job, NULL) != record)
            continue;
        if (!runs && !hf_run_record_has_ended(record) &&
            strcmp(hf_json_text(record, "ha"), "holdfast") == 0 &&
            match_of_entry(s, record, "job_id") != HF_MATCH_NONE && !is_known(s, &job, ""))
            visit_removed(s, api, record, job);
        else
            s->inventory->visit(s->inventory, &job);
    }
}

/* ---------------------------------------------------------------------------- the storage */

static void visit_directory(const struct hf_job_search *s, const char *id, const char *directory)
{
    struct hf_inventory_job job = {.history = {.job = id, .directory = directory},
                                   .state = "state unknown",
                                   .found_in = directory};

    s->inventory->visit(s->inventory, &job);
}

static bool has_prefix(const struct hf_job_search *s, const char *prefix)
{
    for (size_t i = 0; i < s->count; i++) {
        if (strncmp(s->runs[i]->job.history.job, prefix, ID_PREFIX_MIN) == 0)
            return true;
    }
    return false;
}

/* Of a job whose directory is gone. */
static void visit_savepoints(struct hf_job_search *s, const char *prefix, const char *parent)
{
    struct hf_inventory_job job = {.history.job = prefix, .state = "state unknown"};
    const bool is_named = s->name == NULL || is_named_job(s->name, prefix, "") ||
                          (s->cluster == NULL && strcmp(hf_location_name(parent), s->name) == 0);

    if (is_named && s->cluster == NULL && !has_prefix(s, prefix))
        add(s, &job, HF_MATCH_JOB);
}

/* A run of a GC can have removed the job's directory. `top` NULL: anywhere. */
static void visit_trashed(struct hf_job_search *s, const char *top)
{
    struct hf_storage_index *index = &s->inventory->index;
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};
    const char *uri;
    json_t *each;

    json_object_foreach(index->work_directories, uri, each)
    {
        if (hf_trash_read(index, s->inventory->places, uri, &why) != HF_OK)
            s->unread = why;
    }
    /* A visit can add to the index. */
    json_auto_t *trashed = json_copy(index->trashed);
    json_object_foreach(trashed, uri, each)
    {
        const char *path = hf_json_text(each, "path");
        const char *name = hf_location_name(path);
        char prefix[ID_PREFIX_MIN + 1];
        struct hf_gc_entry entry;
        hf_location_parent(path, parent);
        if (top != NULL && !hf_is_within_directory(parent, top))
            continue;
        const char *id = hf_location_name(parent);
        const struct hf_inventory_job job = {.history.job = id, .found_in = parent};
        if (strncmp(name, "savepoint-", strlen("savepoint-")) == 0) {
            snprintf(prefix, sizeof prefix, "%.6s", name + strlen("savepoint-"));
            if (hf_savepoint_prefix_is_unique(prefix))
                visit_savepoints(s, prefix, parent);
        } else if (hf_gc_job_is_valid(HF_BYTES_OF_STRING(id)) &&
                   match_of(s, &job) != HF_MATCH_NONE &&
                   hf_files_by_uri_look(s->inventory->places, uri, &entry, NULL) == HF_OK) {
            visit_directory(s, id, parent);
        }
    }
}

/* The name of a series has only the job's ID. `top` NULL: anywhere. */
static void visit_series(struct hf_job_search *s, const char *top)
{
    json_auto_t *series = json_copy(s->inventory->index.series);
    const bool is_id = s->name != NULL && strlen(s->name) == HF_GC_JOB_SIZE &&
                       hf_may_be_job_id(s->name) && s->successors == NULL;
    const char *spelled;
    json_t *uri;

    s->inventory->searched_name = s->name;
    json_object_foreach(series, spelled, uri)
    {
        const char *rest = hf_location_name(spelled) + strlen("mirror-");
        if ((top != NULL && !hf_is_within_directory(spelled, top)) ||
            (is_id && strlen(rest) > HF_GC_JOB_SIZE &&
             strncasecmp(rest, s->name, HF_GC_JOB_SIZE) != 0))
            continue;
        hf_inventory_of_series(s->inventory, json_string_value(uri), &s->unread);
    }
}

void hf_job_search_storage(struct hf_job_search *s)
{
    struct hf_storage_index *index = &s->inventory->index;
    const bool is_known_to_ha = s->count > 0;
    const char *key;
    const char *uri;
    json_t *each;
    json_t *value;

    for (size_t i = 0; i < s->count; i++) {
        if (s->runs[i]->job.history.runs)
            return;
    }
    hf_storage_index_search_roots(index, s->inventory->places);
    /* The daemon has a record of each job in its own mirror. */
    if (!is_known_to_ha)
        hf_storage_index_search_mirrors(index, s->inventory->places, NULL);
    visit_series(s, NULL);
    json_object_foreach(index->jobs, uri, each) visit_directory(s, json_string_value(each), uri);
    visit_trashed(s, NULL);
    json_object_foreach(index->savepoints, key, each)
    {
        json_object_foreach(each, uri, value) visit_savepoints(s, key, uri);
    }
    if (!is_known_to_ha && s->unread.status == HF_OK)
        s->unread = index->unsearched_root.status != HF_OK ? index->unsearched_root
                                                           : index->unsearched_mirror;
}

enum hf_status hf_job_search_directory(struct hf_job_search *s, const char *directory,
                                       struct hf_error *err)
{
    struct hf_inventory *inventory = s->inventory;
    struct hf_error why = {0};

    s->directory = directory;
    inventory->defers_mirrors = true;
    inventory->searched_name = s->name;
    enum hf_status status = hf_inventory_of_directory(inventory, directory, err);
    if (status != HF_OK && status != HF_NOT_FOUND)
        return status;
    /* Each visit of a job has reported a trash that cannot be read. */
    if (!inventory->has_mirror &&
        hf_trash_read(&inventory->index, inventory->places, directory, &why) != HF_OK &&
        s->count == 0)
        s->unread = why;
    visit_trashed(s, directory);
    visit_series(s, directory);
    return s->count > 0 ? HF_OK : status;
}

/* ---------------------------------------------------------------------------- the answer */

/* The name of a session cluster may also be that of one of its jobs. */
static void drop_cluster_mates(struct hf_job_search *s)
{
    for (size_t i = s->count; i-- > 0;) {
        bool is_outranked = false;
        for (size_t k = 0; s->runs[i]->match == HF_MATCH_CLUSTER && k < s->count; k++)
            is_outranked = is_outranked || (s->runs[k]->match == HF_MATCH_JOB &&
                                            !hf_job_id_is_fixed(s->runs[i]->job.history.job) &&
                                            s->runs[i]->job.resource == NULL &&
                                            hf_is_same_cluster(hf_found_run_cluster(s->runs[k]),
                                                               hf_found_run_cluster(s->runs[i])));
        if (is_outranked) {
            run_free(s->runs[i]);
            s->runs[i] = s->runs[--s->count];
        }
    }
}

static bool is_known_prefix(const struct hf_job_search *s, const char *prefix)
{
    const char *key;
    json_t *value;

    json_object_foreach(s->inventory->index.jobs, key, value)
    {
        if (strncmp(json_string_value(value), prefix, ID_PREFIX_MIN) == 0)
            return true;
    }
    json_object_foreach(s->inventory->runs.by_job, key, value)
    {
        if (strncmp(key, prefix, ID_PREFIX_MIN) == 0)
            return true;
    }
    return false;
}

static void check_savepoints_in(struct hf_job_search *s, const char *directory,
                                const json_t *chosen)
{
    struct hf_files_by_uri *places = s->inventory->places;
    json_auto_t *found = json_array();
    json_auto_t *compared = json_object();
    char prefix[ID_PREFIX_MIN + 1];
    struct hf_error ignored;
    const json_t *savepoint;
    size_t i;

    /* The advice has reported a failure. */
    (void)!hf_checkpoints_list(places, directory, "savepoint-", found, &ignored, &ignored);
    json_array_foreach(found, i, savepoint)
    {
        const char *path = hf_json_text(savepoint, "path");
        snprintf(prefix, sizeof prefix, "%s", strrchr(path, '/') + strlen("/savepoint-"));
        const bool is_unique = hf_savepoint_prefix_is_unique(prefix);
        if (s->unread.status != HF_OK ||
            hf_candidate_time(savepoint) <= hf_candidate_time(chosen) || has_prefix(s, prefix) ||
            (is_unique &&
             (json_object_get(compared, prefix) != NULL || is_known_prefix(s, prefix))))
            continue;
        json_object_set_new_nocheck(compared, prefix, json_true());
        if (!hf_programs_differ(places, path, hf_json_text(chosen, "path")))
            hf_error_set(
                &s->unread, HF_UNAVAILABLE,
                "%.250s is newer, has the same operators, and may be of a run that left no "
                "other files. Restore from it, or specify the ID of job %.32s to ignore it",
                path, s->runs[0]->job.history.job);
    }
}

/* On most buckets, a stop leaves nothing but its savepoint, so only a record shows that the run existed. */
static void check_unknown_runs(struct hf_job_search *s)
{
    const struct hf_found_run *last = s->runs[0];
    const struct hf_inventory_job *job = &last->job;
    json_auto_t *directories = json_object();
    const char *uri;
    json_t *each;

    if (job->run != NULL || job->is_unfinished || job->history.runs || job->resource != NULL ||
        job->restore_points != NULL || last->advice.selection.chosen == NULL ||
        (s->name != NULL && is_named_job(s->name, job->history.job, "")) ||
        (job->history.job[0] != '\0' && hf_is_same_directory(s->directory, last->advice.directory)))
        return;
    json_object_update(directories, s->inventory->savepoint_directories);
    json_object_foreach(s->inventory->index.savepoints, uri, each)
        json_object_update(directories, each);
    json_object_foreach(directories, uri, each)
        check_savepoints_in(s, uri, last->advice.selection.chosen);
}

static void combine_searched(const struct hf_job_search *s)
{
    struct hf_advice *advice = &s->runs[0]->advice;

    hf_advice_add_searched(advice, s->directory);
    for (size_t i = 1; i < s->count; i++) {
        const json_t *searched = s->runs[i]->advice.searched;
        for (size_t k = 0; k < json_array_size(searched); k++)
            hf_advice_add_searched(advice, json_string_value(json_array_get(searched, k)));
    }
}

static json_t *run_json(const struct hf_found_run *run)
{
    const struct hf_inventory_job *job = &run->job;
    const json_t *newest = hf_found_run_newest(run);
    const char *state = hf_run_record_has_ended(job->run) && !job->is_unfinished
                            ? hf_json_text(job->run, "status")
                            : hf_text_or(job->state, hf_json_text(job->observed, "state"));

    return json_pack(
        "{s:s, s:s*, s:s*, s:s*, s:s, s:o?}", "id", job->history.job, "name",
        hf_text_or(job->name, NULL), "cluster", hf_text_or(hf_found_run_cluster(run), NULL),
        "directory", hf_text_or(job->found_in, NULL), "state", state, "newest",
        newest == NULL
            ? NULL
            : json_pack("{s:s, s:I, s:I, s:b}", "path", hf_json_text(newest, "path"), "id",
                        hf_json_int(newest, "id"), "completed_ms", hf_candidate_time(newest),
                        "savepoint", json_is_true(json_object_get(newest, "savepoint"))));
}

static const char *outcome_name(enum hf_status status)
{
    return status == HF_OK          ? "found"
           : status == HF_NOT_FOUND ? "no state"
           : status == HF_CONFLICT  ? "ambiguous"
           : status == HF_CORRUPT   ? "not restorable"
                                    : "not checked";
}

enum hf_status hf_job_search_answer(struct hf_job_search *s, json_t **out, struct hf_error *err)
{
    json_auto_t *runs = json_array();

    *out = NULL;
    if (s->unread.status == HF_OK && s->inventory->is_incomplete)
        hf_error_set(&s->unread, HF_UNAVAILABLE, "a part of the search has failed");
    if (s->unread.status == HF_OK)
        hf_yarn_names_doubt(&s->yarn, s->cluster != NULL ? s->cluster : s->name, s->runs, s->count,
                            &s->unread);
    if (s->count == 0)
        return s->unread.status != HF_OK ? hf_error_set(err, HF_UNAVAILABLE, "%s", s->unread.text)
                                         : hf_error_set(err, HF_NOT_FOUND, "no job matches");
    drop_cluster_mates(s);
    enum hf_status status = hf_succession_order(s->inventory->places, s->runs, s->count, err);
    for (size_t i = 0; i < s->count; i++)
        json_array_append_new(runs, run_json(s->runs[i]));
    if (status != HF_OK) {
        *out = json_pack("{s:s, s:s, s:n, s:O}", "outcome", outcome_name(status), "reason",
                         err->text, "path", "runs", runs);
        return status;
    }
    struct hf_found_run *last = s->runs[0];
    struct hf_selection *selection = &last->advice.selection;
    hf_succession_combine(s->inventory->places, s->runs, s->count);
    combine_searched(s);
    check_unknown_runs(s);
    if (s->unread.status != HF_OK && selection->incomplete.status == HF_OK)
        selection->incomplete = s->unread;
    if (s->unread.status != HF_OK && selection->verdict == HF_NOT_RESTORABLE) {
        selection->verdict = HF_NOT_CHECKED;
        selection->reason = s->unread;
    }
    if (last->job.restore_points != NULL && hf_text_or(last->job.original, NULL) != NULL)
        json_array_append_new(selection->warnings,
                              json_sprintf("only the mirror was searched. If %s still exists, it "
                                           "may have newer state",
                                           last->job.original));
    hf_advice_set_status(&last->advice);
    hf_yarn_names_note_only_job(&s->yarn, s->inventory, &last->job);
    *out = hf_answer_of(&last->job, &last->advice);
    json_object_set(*out, "runs", runs);
    const bool is_all_trashed =
        last->advice.status == HF_NOT_FOUND && last->advice.put_back != NULL;
    json_object_set_new(
        *out, "outcome",
        json_string(outcome_name(is_all_trashed ? HF_CORRUPT : last->advice.status)));
    json_object_set_new(*out, "path",
                        last->advice.status == HF_OK
                            ? json_string(hf_json_text(selection->chosen, "path"))
                            : json_null());
    return HF_OK;
}

void hf_job_search_release(struct hf_job_search *s)
{
    while (s->count > 0)
        run_free(s->runs[--s->count]);
    hf_free((void *)s->runs);
    json_decref(s->successors);
    hf_yarn_names_release(&s->yarn);
    s->runs = NULL;
    s->successors = NULL;
}
