/* The listing visits keys, not clusters or jobs. A pointer is therefore found even if the entry of
 * its cluster, quarantine or trash item is missing. docs/internals/storage-format.md describes the keys. */
#include "daemon/gc/catalog_roots.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "daemon/gc/borrower_roots.h"
#include "daemon/gc/origin_roots.h"
#include "daemon/gc/stored_gaps.h"
#include "daemon/gc/zookeeper_roots.h"
#include "gc/formats/ha_files.h"
#include "maintenance/roots/checkpoint_object.h"
#include "maintenance/roots/hidden_clusters.h"
#include "rpc/patterns.h"
#include "store/borrowed_files.h"
#include "store/catalog_deletion.h"
#include "store/claimed_discards.h"
#include "store/failsafe.h"
#include "store/observed.h"
#include "store/value.h"
#include "store/events.h"
#include "store/yarn_records.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { ID_LENGTH = HF_JOB_ID_SIZE - 1, URI_SIZE = 4096 };

struct listing {
    struct hf_keyspace ks;
    struct hf_roots *roots;
    struct hf_unstarted_graphs *graphs;
    /* The cluster that the current key belongs to. */
    struct hf_cluster_ref cluster;
    struct hf_cluster_label label;
    struct hf_cluster_info info;
    uint64_t fence; /* 0: it has no leader */
    struct hf_cluster_owner owner;
    struct hf_yarn_election election;
    /* The key prefix of the last job that was listed. */
    char last_job[HF_KEY_SIZE_MAX + 1];
};

/* Where the entries of one job are stored. */
struct job {
    char id[HF_JOB_ID_SIZE];
    enum hf_root_state state;
    char data[HF_KEY_SIZE_MAX + 1]; /* the prefix of "/checkpoints/…" */
    char graph[HF_KEY_SIZE_MAX + 1];
    bool has_ended;
    bool is_self_contained;
};

static void fail_corrupt(struct listing *l, struct hf_bytes key)
{
    if (HF_MUTANT(roots_skip_corrupt_entries))
        return;
    hf_roots_fail(l->roots, HF_CORRUPT,
                  "the entry %.*s of the metadata store is corrupt, so the files that it needs are "
                  "unknown; delete its job or cluster, or restore a backup",
                  (int)(key.size < 300 ? key.size : 300), (const char *)key.data);
}

static void cluster_enter(struct listing *l, const char *path, size_t size)
{
    struct hf_leader_info leader;
    struct hf_entry entry;

    if (size > 0 && strncmp(l->cluster.path, path, size) == 0 && l->cluster.path[size] == '\0')
        return;
    snprintf(l->cluster.path, sizeof l->cluster.path, "%.*s", (int)size, path);
    l->label = hf_cluster_label(l->cluster.path);
    l->fence = hf_leader_get(l->ks, l->cluster.path, &leader) ? leader.fence : 0;
    if (!hf_cluster_owner_get(l->ks, &l->cluster, &l->owner))
        l->owner.id[0] = '\0';
    hf_yarn_election_get(l->ks, l->cluster.path, UINT64_MAX, &l->election);
    if (hf_cluster_get(l->ks, &l->cluster, &l->info))
        return;
    l->info = (struct hf_cluster_info){.registered_ms = 0};
    if (hf_key_get(l->ks, l->cluster.path, &entry))
        fail_corrupt(l, entry.key);
}

static void root_add(struct listing *l, struct hf_root root)
{
    root.source = "holdfast";
    root.cluster = l->label.text;
    root.application = l->election.application;
    hf_roots_add(l->roots, &root);
}

/* `kind` is "job" or "application". The URI is empty if the cluster registered no storageDir. */
static void jars_add(struct listing *l, const char *kind, const char *id, enum hf_root_state state)
{
    const char *storage = l->info.storage_dir;
    const char *cluster_id = strchr(l->label.text, '/');
    char uri[URI_SIZE] = "";

    if (storage[0] != '\0' && cluster_id != NULL)
        hf_ha_jar_directory(storage, cluster_id, kind, id, uri, sizeof uri);
    root_add(l, (struct hf_root){.kind = HF_ROOT_FILES, .state = state, .uri = uri, .job = id});
}

/* The length of the URI without its last segment. */
static size_t parent_size(const char *uri)
{
    size_t size = hf_path_size(uri, 0);

    while (size > 0 && uri[size - 1] != '/')
        size--;
    return size > 0 ? size - 1 : 0;
}

/* A job writes to "<checkpoint directory>/<job>", unless it has a directory of its own or
 * create-subdir is off. Its newest checkpoint shows that, unless it was claimed from another job. */
static void writers_add(struct listing *l, const struct job *job, const char *newest)
{
    const char *base = l->info.checkpoint_dir;
    int base_size = (int)hf_path_size(base, 0);
    char registered[URI_SIZE] = "";
    char seen[URI_SIZE];
    struct hf_root root = {.kind = HF_ROOT_WRITER,
                           .uri = registered,
                           .job = job->id,
                           .is_led = l->fence != 0,
                           .owner = l->owner.id,
                           .self_contained = job->is_self_contained};

    if (base[0] != '\0') {
        snprintf(registered, sizeof registered, "%.*s/%s", base_size, base, job->id);
        root_add(l, root);
    }
    snprintf(seen, sizeof seen, "%.*s", (int)parent_size(newest), newest);
    const char *name = strrchr(seen, '/');
    bool is_own = name != NULL &&
                  (strcmp(name + 1, job->id) == 0 || (strlen(seen) == (size_t)base_size &&
                                                      strncmp(seen, base, (size_t)base_size) == 0));
    root.uri = seen;
    if (is_own && strcmp(seen, registered) != 0)
        root_add(l, root);
}

/* In failsafe mode, only a record may reference a checkpoint and its object. A leader reports it
 * within moments, but without one that may take any time, so the job's whole directory is kept. */
static void records_add(struct listing *l, const struct job *job, const char *newest)
{
    const char *storage = l->info.storage_dir;
    const char *base = l->info.checkpoint_dir;
    char uri[URI_SIZE];
    struct hf_root root = {
        .kind = HF_ROOT_FILES, .state = HF_ROOT_DECLARED, .uri = uri, .job = job->id};

    if (!hf_failsafe_is_on(l->ks, l->cluster.path) || storage[0] == '\0')
        return;
    snprintf(uri, sizeof uri, "%.*s%s/checkpoints_%s", (int)hf_path_size(storage, 0), storage,
             strchr(l->label.text, '/'), job->id);
    root_add(l, root);
    if (!hf_failsafe_awaits_adoption(l->ks, l->cluster.path))
        return;
    snprintf(uri, sizeof uri, "%.*s", (int)parent_size(newest), newest);
    if (strstr(uri, job->id) == NULL)
        snprintf(uri, sizeof uri, "%.*s/%s", (int)hf_path_size(base, 0), base, job->id);
    if (base[0] != '\0' || strstr(newest, job->id) != NULL)
        root_add(l, root);
}

static void graph_add(struct listing *l, const struct job *job, const struct hf_payload_info *graph)
{
    struct hf_unstarted_graph *at = hf_grow(l->graphs->at, l->graphs->count, sizeof *at);

    if (at == NULL) {
        hf_roots_fail(l->roots, HF_NO_MEMORY, "no memory for the list of job graphs");
        return;
    }
    l->graphs->at = at;
    at += l->graphs->count++;
    *at = (struct hf_unstarted_graph){
        .digest = graph->digest, .revision = graph->revision, .cluster = l->label};
    memcpy(at->blob, graph->blob, sizeof at->blob);
    memcpy(at->job, job->id, sizeof at->job);
}

/* See struct hf_root. A job is restored from another path only by a new leader or after a new
 * submission, which stores a graph or creates a counter. 0: the job has no leader. */
static uint64_t run_of(const struct listing *l, const struct job *job, uint64_t graph_revision)
{
    char key[HF_KEY_SIZE_MAX + 16];
    struct hf_entry counter;
    uint64_t run = l->fence > graph_revision ? l->fence : graph_revision;

    if (job->state != HF_ROOT_ACTIVE || l->fence == 0)
        return 0;
    snprintf(key, sizeof key, "%s/counter", job->data);
    if (hf_key_get(l->ks, key, &counter) && counter.create_revision > run)
        run = counter.create_revision;
    return run;
}

/* Returns whether Flink can recover from one of them. `newest` receives the pointer of the newest
 * checkpoint that is not a savepoint. */
static bool checkpoints_add(struct listing *l, const struct job *job, uint64_t run,
                            char newest[URI_SIZE])
{
    struct hf_checkpoint_info info;
    struct hf_walk walk;
    bool is_recoverable = false;

    hf_walk_init(&walk, l->ks, job->data, "/checkpoints/");
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info)) {
            fail_corrupt(l, walk.entry.key);
            continue;
        }
        hf_auto_free char *uri = hf_strndup(info.pointer.data, info.pointer.size);
        hf_auto_free char *object = NULL;
        if (uri == NULL || hf_checkpoint_object_stored(info.properties, &object) != HF_OK) {
            hf_roots_fail(l->roots, HF_NO_MEMORY, "no memory for the list of checkpoints");
            break;
        }
        bool is_quarantined = info.quarantined.size > 0;
        is_recoverable = is_recoverable || !is_quarantined;
        if (!info.is_savepoint)
            snprintf(newest, URI_SIZE, "%s", uri);
        root_add(l,
                 (struct hf_root){
                     .kind = HF_ROOT_CHECKPOINT,
                     .state = is_quarantined && job->state == HF_ROOT_ACTIVE ? HF_ROOT_QUARANTINED
                                                                             : job->state,
                     .uri = uri,
                     .job = job->id,
                     .object = object,
                     .checkpoint = info.id,
                     .is_checkpoint_zero = info.id == 0,
                     .started_ms = info.started_ms,
                     .run = run != 0 ? run : walk.entry.mod_revision,
                     .self_contained = job->is_self_contained,
                 });
    }
    return is_recoverable;
}

/* A claimed snapshot is only declared, because Flink deletes it before the plugin reports that. If it
 * cannot be read, the job's later checkpoints still show which other directories are in use.
 *
 * The root of any other discard keeps only the object. It has no job, so that it does not keep the
 * JARs or the directory of a job that has ended. */
static void discard_add(struct listing *l, const char *job, const struct hf_entry *entry)
{
    struct hf_checkpoint_info info;

    if (!hf_checkpoint_decode(entry->value, &info))
        return;
    hf_auto_free char *uri = hf_strndup(info.pointer.data, info.pointer.size);
    hf_auto_free char *object = NULL;
    if (uri == NULL || hf_checkpoint_object_stored(info.properties, &object) != HF_OK)
        hf_roots_fail(l->roots, HF_NO_MEMORY, "no memory for the list of checkpoints");
    else if (hf_discard_is_in_use(l->ks, l->cluster.path, job, &info))
        root_add(l, (struct hf_root){.kind = HF_ROOT_CHECKPOINT,
                                     .state = HF_ROOT_DECLARED,
                                     .uri = uri,
                                     .job = job,
                                     .object = object,
                                     .checkpoint = info.id,
                                     .is_checkpoint_zero = info.id == 0,
                                     .run = entry->mod_revision,
                                     .self_contained = true});
    else if (object[0] != '\0' && !HF_MUTANT(roots_skip_objects_of_discards))
        root_add(l, (struct hf_root){.kind = HF_ROOT_FILES, .object = object});
}

static void discards_add(struct listing *l, const struct job *job)
{
    struct hf_walk walk;

    hf_walk_init(&walk, l->ks, job->data, "/discards/");
    while (hf_walk_step(&walk))
        discard_add(l, job->id, &walk.entry);
}

/* The keys are "<namespace>/<cluster>/<job>/<ID>". */
static void handed_discards_add(struct listing *l)
{
    char path[HF_KEY_SIZE_MAX + 16];
    struct hf_walk walk;

    hf_walk_init(&walk, l->ks, HF_HANDED_PREFIX, "");
    while (hf_walk_step(&walk)) {
        snprintf(path, sizeof path, "/clusters/%s", walk.rest);
        *strrchr(path, '/') = '\0';
        char *job = strrchr(path, '/');
        if (job == NULL || !hf_job_id_is_valid(job + 1))
            continue;
        cluster_enter(l, path, (size_t)(job - path));
        discard_add(l, job + 1, &walk.entry);
    }
}

static void job_add(struct listing *l, struct job *job)
{
    struct hf_payload_info graph = {.revision = 0};
    struct hf_entry entry;
    char newest[URI_SIZE] = "";
    bool has_graph = hf_key_get(l->ks, job->graph, &entry);

    if (has_graph && !hf_payload_decode(&entry, &graph)) {
        fail_corrupt(l, entry.key);
        has_graph = false;
    }
    job->is_self_contained = !hf_job_may_borrow(l->ks, job->data, job->id);
    bool is_recoverable = checkpoints_add(l, job, run_of(l, job, graph.revision), newest);
    discards_add(l, job);
    if (job->has_ended)
        return;
    if (!HF_MUTANT(roots_skip_jars))
        jars_add(l, "job", job->id, job->state);
    records_add(l, job, newest);
    if (job->state == HF_ROOT_ACTIVE)
        writers_add(l, job, newest);
    if (has_graph && !is_recoverable && !HF_MUTANT(roots_skip_restore_paths))
        graph_add(l, job, &graph);
}

/* The text after `prefix`; NULL if the text does not start with it. */
static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static void application_add(struct listing *l, const struct hf_cluster_ref *set, const char *id,
                            enum hf_root_state state)
{
    struct hf_result_info result;

    if (!hf_result_get(l->ks, set, "application-results", id, &result) ||
        result.state != HF_RESULT_CLEAN)
        jars_add(l, "application", id, state);
}

/* `key` belongs to a cluster or a quarantine, whose prefix ends at `rest`. A job is listed at its
 * graph, or at its first other key if it has no graph. */
static void set_key_add(struct listing *l, const char *key, const char *rest,
                        enum hf_root_state state)
{
    struct hf_cluster_ref set;
    struct hf_entry entry;
    const char *application = after(rest, "/applications/");
    const char *graph = after(rest, "/graphs/");
    const char *id = graph != NULL ? graph : after(rest, "/jobs/");

    if (id == NULL && application == NULL)
        return;
    if (id != NULL && graph == NULL && l->last_job[0] != '\0' && after(key, l->last_job) != NULL)
        return;
    snprintf(set.path, sizeof set.path, "%.*s", (int)(rest - key), key);
    if (application != NULL) {
        application_add(l, &set, application, state);
        return;
    }
    struct job job = {.state = state};
    snprintf(job.id, sizeof job.id, "%.*s", (int)ID_LENGTH, id);
    snprintf(job.data, sizeof job.data, "%s/jobs/%s", set.path, job.id);
    snprintf(job.graph, sizeof job.graph, "%s/graphs/%s", set.path, job.id);
    if (graph == NULL) {
        memcpy(l->last_job, job.data, sizeof l->last_job);
        if (hf_key_get(l->ks, job.graph, &entry))
            return;
    }
    job.has_ended = hf_job_state_get(l->ks, &set, job.id) == HF_JOB_ENDED;
    job_add(l, &job);
}

static void clusters_add(struct listing *l)
{
    char key[HF_KEY_SIZE_MAX + 1];
    struct hf_walk walk;

    hf_walk_init(&walk, l->ks, "/clusters/", "");
    while (hf_walk_step(&walk)) {
        snprintf(key, sizeof key, "/clusters/%s", walk.rest);
        const char *name = strchr(key + strlen("/clusters/"), '/');
        const char *rest = name != NULL ? strchr(name + 1, '/') : NULL;
        if (rest == NULL)
            continue;
        cluster_enter(l, key, (size_t)(rest - key));
        const char *quarantine = after(rest, "/former/");
        if (quarantine == NULL)
            set_key_add(l, key, rest, HF_ROOT_ACTIVE);
        else if (!HF_MUTANT(roots_skip_quarantines))
            set_key_add(l, key, quarantine + strcspn(quarantine, "/"), HF_ROOT_QUARANTINED);
    }
}

static void retirement_add(struct listing *l, const char *id)
{
    struct hf_bytes text;

    if (!hf_deletion_files_get(l->ks, id, &text))
        return;
    json_auto_t *note = json_loadb((const char *)text.data, text.size, 0, NULL);
    if (note == NULL)
        hf_roots_fail(l->roots, HF_CORRUPT, "the files of the deletion %s cannot be read", id);
    hf_roots_add_retirement(l->roots, hf_json_text(note, "run"));
}

static void trash_add(struct listing *l)
{
    char key[HF_KEY_SIZE_MAX + 1];
    char id[HF_JOB_ID_SIZE] = "";
    struct hf_trash_info info;
    struct hf_walk walk;

    hf_walk_init(&walk, l->ks, "/trash/", "");
    while (hf_walk_step(&walk) && !HF_MUTANT(roots_skip_trash)) {
        snprintf(key, sizeof key, "/trash/%s", walk.rest);
        if (strncmp(walk.rest, id, ID_LENGTH) != 0) {
            struct job job = {.state = HF_ROOT_IN_TRASH};
            snprintf(id, sizeof id, "%.*s", (int)ID_LENGTH, walk.rest);
            if (!hf_catalog_trash_get(l->ks, id, &info)) {
                fail_corrupt(l, walk.entry.key);
                info = (struct hf_trash_info){.deleted_ms = 0};
            }
            retirement_add(l, id);
            cluster_enter(l, info.cluster, strlen(info.cluster));
            memcpy(job.id, info.job, sizeof job.id);
            snprintf(job.data, sizeof job.data, "/trash/%s/job", id);
            snprintf(job.graph, sizeof job.graph, "/trash/%s/graph", id);
            if (job.id[0] != '\0')
                job_add(l, &job);
        }
        const char *rest = after(key + strlen("/trash/") + strlen(id), "/former");
        if (rest != NULL)
            set_key_add(l, key, rest, HF_ROOT_IN_TRASH);
    }
}

/* The cluster's own HA metadata is more recent than the last poll of its REST API. */
static bool is_discarded(const struct listing *l, const char *job, uint64_t id)
{
    char key[2 * HF_KEY_SIZE_MAX];
    struct hf_entry entry;

    snprintf(key, sizeof key, "%s/jobs/%s/discards/%019" PRIu64, l->cluster.path, job, id);
    if (hf_key_get(l->ks, key, &entry))
        return true;
    hf_handed_path(l->cluster.path, job, key);
    snprintf(key + strlen(key), sizeof key - strlen(key), "%019" PRIu64, id);
    return hf_key_get(l->ks, key, &entry);
}

/* Flink may have subsumed a checkpoint between two polls, so these roots are only declared. */
static void observed_job_add(struct listing *l, const char *id, struct hf_bytes value)
{
    struct hf_observed_checkpoint checkpoint;
    struct hf_observed_job job;
    struct hf_walk walk;
    char uri[HF_OBSERVED_PATH_MAX + 1];
    bool is_known = hf_observed_job_decode(value, &job);

    hf_observed_walk_checkpoints(&walk, l->ks, &l->cluster, id);
    while (hf_walk_step(&walk)) {
        if (!hf_observed_checkpoint_decode(&walk.entry, &checkpoint)) {
            fail_corrupt(l, walk.entry.key);
            continue;
        }
        if (checkpoint.is_discarded || checkpoint.path.size == 0)
            continue;
        snprintf(uri, sizeof uri, "%.*s", (int)checkpoint.path.size,
                 (const char *)checkpoint.path.data);
        /* Flink reports "<checkpoint-not-externally-addressable>" for state in the JobManager. */
        if (uri[0] == '<' || is_discarded(l, id, checkpoint.id))
            continue;
        bool is_of_this_life = is_known && checkpoint.started_ms >= job.started_ms;
        root_add(l, (struct hf_root){
                        .kind = HF_ROOT_CHECKPOINT,
                        .state = HF_ROOT_DECLARED,
                        .uri = uri,
                        .job = id,
                        .checkpoint = checkpoint.id,
                        .is_checkpoint_zero = checkpoint.id == 0,
                        .started_ms = checkpoint.started_ms,
                        .run = is_of_this_life ? job.started_ms : walk.entry.mod_revision,
                    });
    }
}

static void observed_add(struct listing *l)
{
    struct hf_cluster_ref ref = {""};
    struct hf_walk walk;

    while (hf_observed_next(l->ks, &ref)) {
        cluster_enter(l, ref.path, strlen(ref.path));
        hf_observed_walk_jobs(&walk, l->ks, &ref);
        while (hf_walk_step(&walk))
            observed_job_add(l, walk.rest, walk.entry.value);
    }
}

static bool has_yarn_history(struct hf_keyspace ks)
{
    struct hf_cluster_ref ref = {""};
    char id[HF_YARN_ID_SIZE];

    while (hf_events_cluster_next(ks, &ref)) {
        if (hf_yarn_last_application(ks, ref.path, id)[0] != '\0')
            return true;
    }
    return false;
}

void hf_catalog_roots(struct hf_keyspace ks, const char *zookeeper_root, struct hf_roots *roots,
                      struct hf_unstarted_graphs *graphs)
{
    struct listing l = {.ks = ks, .roots = roots, .graphs = graphs};

    clusters_add(&l);
    trash_add(&l);
    handed_discards_add(&l);
    observed_add(&l);
    hf_borrower_roots(ks, roots);
    hf_origin_roots(ks, roots);
    hf_zookeeper_tree_roots(ks, zookeeper_root, roots);
    roots->source_count++;
    hf_stored_gaps_read(ks, &roots->services.gaps);
    roots->services.knows_yarn = has_yarn_history(ks);
    roots->objects = HF_OBJECTS_LISTED;
}

/* ---------------------------------------------------------------------------- restricted clients */

/* The clusters in the ZooKeeper tree count as clusters of the namespace "default". */
static bool is_visible(const struct hf_root *root, const char *patterns)
{
    char ns[HF_NAME_MAX + 1];
    size_t size = strcspn(root->cluster, "/");

    if (strcmp(root->source, "zookeeper") == 0)
        return size > 0 && hf_clusters_fit(patterns, "default", root->cluster);
    snprintf(ns, sizeof ns, "%.*s", (int)size, root->cluster);
    return root->cluster[size] == '/' && hf_clusters_fit(patterns, ns, root->cluster + size + 1);
}

void hf_catalog_roots_mark_unverified(struct hf_keyspace ks, struct hf_roots *roots)
{
    struct hf_yarn_record record;
    struct hf_cluster_ref ref;
    char ns[HF_NAME_MAX + 1];

    for (size_t i = 0; i < roots->count; i++) {
        struct hf_root *root = &roots->at[i];
        const char *slash =
            strcmp(root->source, "zookeeper") != 0 ? strchr(root->cluster, '/') : NULL;
        if (hf_root_application(root)[0] == '\0')
            continue;
        snprintf(ns, sizeof ns, "%.*s", slash != NULL ? (int)(slash - root->cluster) : 0,
                 root->cluster);
        root->is_unverified = !hf_observed_ref_find(&ref, ks, hf_text_or(ns, "default"),
                                                    slash != NULL ? slash + 1 : root->cluster) ||
                              !hf_yarn_record_of_cluster(ks, ref.path, &record) ||
                              !record.flags.is_verified;
    }
}

void hf_catalog_roots_restrict(struct hf_roots *roots, const char *patterns)
{
    struct hf_roots shown = {.source_count = roots->source_count,
                             .services = roots->services,
                             .objects = roots->objects};
    char alias[HF_CLUSTER_ALIAS_SIZE];

    if (strcmp(patterns, "*") == 0)
        return;
    for (size_t i = 0; i < roots->count; i++) {
        struct hf_root root = roots->at[i];
        if (root.cluster[0] != '\0' && !is_visible(&root, patterns)) {
            if (HF_MUTANT(roots_drop_hidden_clusters))
                continue;
            root.cluster = hf_cluster_alias(root.cluster, alias);
            root.application = root.owner = "";
        }
        hf_roots_add(&shown, &root);
    }
    /* The original messages name clusters. */
    if (roots->incomplete.status != HF_OK)
        hf_roots_fail(&shown, roots->incomplete.status,
                      "the daemon cannot list all needed checkpoints; a user with access to all "
                      "clusters can get the cause from GET /v1/roots");
    if (roots->not_checked[0] != '\0')
        hf_roots_not_checked(&shown, "restore paths in job graphs that the daemon cannot parse");
    hf_roots_append_retirements(&shown, roots);
    hf_roots_release(roots);
    *roots = shown;
}
