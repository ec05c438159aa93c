/* Observes clusters and judges them.
 *
 * 1. Load the sightings, which tell since when each cluster has been unchanged.
 * 2. Observe: HA objects and their files, then owners, then the JobManagers' REST
 *    addresses. This order keeps a cluster that starts meanwhile from looking
 *    abandoned.
 * 3. Judge each cluster (gc/orphans/verdict.h), then compare the living ones with each other.
 * 4. Save the new sightings in place of the old file. */
#include "maintenance/orphans/orphans_parts.h"

#include "maintenance/storage/files_folder.h"
#include "maintenance/sources/flink_kubernetes.h"
#include "maintenance/sources/workload_kinds.h"
#include "maintenance/sources/flink_operator.h"
#include "maintenance/sources/flink_rest.h"
#include "maintenance/sources/ha_roots.h"
#include "maintenance/sources/flink_zookeeper.h"
#include "maintenance/sources/yarn_use.h"
#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_files.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "base/gaps_znode.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "maintenance/sources/flink_files.h"
#include "maintenance/storage/concurrent.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Sightings of clusters that were not seen for SIGHTING_DAYS_MAX are dropped. */
enum {
    SIGHTINGS_BYTES_MAX = 256 * 1024 * 1024,
    SIGHTING_DAYS_MAX = 30,
    KEY_SIZE = HF_ORPHANS_NAME_SIZE,
};

/* ------------------------------------------------------------------------ open, close */

enum hf_status hf_orphans_place(struct hf_gc_store *store, const char *state_dir,
                                struct hf_error *err)
{
    int n = snprintf(store->folder, sizeof store->folder, "%s/orphans", state_dir);

    store->lock = -1;
    store->job_folder[0] = '\0';
    store->target_lock = NULL;
    store->audit = NULL;
    if (n < 0 || (size_t)n >= sizeof store->folder || state_dir[0] != '/')
        return hf_error_set(err, HF_INVALID, "the state directory '%.200s' is not an absolute path",
                            state_dir);
    return HF_OK;
}

void hf_orphans_forget(struct hf_orphans *o)
{
    for (size_t i = 0; i < o->count; i++)
        hf_verdict_free(&o->verdicts[i]);
    hf_free(o->verdicts);
    hf_free(o->evidences);
    hf_free(o->pairs);
    o->verdicts = NULL;
    o->evidences = NULL;
    o->pairs = NULL;
    o->count = o->pair_count = 0;
    hf_observation_release(&o->found);
}

void hf_orphans_close(struct hf_orphans *o)
{
    hf_orphans_forget(o);
    hf_kube_client_close(o->kube);
    hf_kube_files_close(o->files);
    hf_zk_client_close(o->zk);
    hf_files_by_uri_release(&o->places);
    if (o->store.folder[0] != '\0')
        hf_gc_store_close(&o->store);
    json_decref(o->sightings);
    *o = (struct hf_orphans){0};
}

enum hf_status hf_orphans_open(struct hf_orphans *o, const struct hf_orphans_settings *settings,
                               struct hf_error *err)
{
    struct hf_kube_client_options kube = {.kubeconfig = settings->kubeconfig,
                                          .context = settings->context,
                                          .prefers_pod = settings->prefers_pod,
                                          .call_ms = settings->call_ms};

    *o = (struct hf_orphans){.settings = *settings};
    o->places.config = settings->config;
    enum hf_status status = hf_orphans_place(&o->store, settings->state_dir, err);
    if (status == HF_OK && settings->file_count > 0)
        status = hf_kube_files_open(&o->files, settings->files, settings->file_count,
                                    settings->files_are_complete, err);
    kube.files = o->files;
    if (status == HF_OK && settings->kubernetes)
        status = hf_kube_client_open(&o->kube, &kube, err);
    if (status == HF_OK && settings->zookeeper != NULL)
        status = hf_zk_client_open(&o->zk, settings->zookeeper, settings->call_ms, err);
    if (status != HF_OK)
        hf_orphans_close(o);
    else if (o->kube != NULL && settings->of_context)
        o->settings.namespace_ = hf_kube_client_namespace(o->kube)[0] != '\0'
                                     ? hf_kube_client_namespace(o->kube)
                                     : "default";
    return status;
}

/* --------------------------------------------------------------------------- sightings */

/* "<store> <namespace>/<id>": clusters of one name on two servers are different ones. */
static bool sighting_key(const struct hf_ev_cluster *cluster, char out[KEY_SIZE])
{
    return snprintf(out, KEY_SIZE, "%s %s/%s", cluster->store, cluster->namespace_, cluster->id) <
           KEY_SIZE;
}

static uint64_t number_of(const json_t *object, const char *key)
{
    json_int_t number = hf_json_int(object, key);

    return number > 0 ? (uint64_t)number : 0;
}

static bool hash_of(const json_t *object, const char *key, struct hf_hash *out)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL && hf_hex_decode(text, strlen(text), out->bytes, sizeof out->bytes);
}

/* The sighting of a cluster. False: there is none, or it is damaged, which counts as
 * never seen. */
static bool sighting_read(const json_t *sightings, const struct hf_ev_cluster *cluster,
                          struct hf_sighting *out)
{
    char key[KEY_SIZE];

    *out = (struct hf_sighting){0};
    const json_t *kept = sighting_key(cluster, key) ? json_object_get(sightings, key) : NULL;
    if (kept == NULL || !hash_of(kept, "still", &out->still) ||
        !hash_of(kept, "broken", &out->broken))
        return false;
    out->still_ms = number_of(kept, "still_ms");
    out->broken_ms = number_of(kept, "broken_ms");
    out->last_ms = number_of(kept, "last_ms");
    return true;
}

/* When a scan has last seen the cluster running; 0: never. */
static uint64_t sighting_alive_ms(const json_t *sightings, const struct hf_ev_cluster *cluster)
{
    char key[KEY_SIZE];

    return sighting_key(cluster, key) ? number_of(json_object_get(sightings, key), "alive_ms") : 0;
}

const json_t *hf_orphans_sighting(const struct hf_orphans *o, const struct hf_ev_cluster *cluster)
{
    char key[KEY_SIZE];

    return sighting_key(cluster, key) ? json_object_get(o->sightings, key) : NULL;
}

static bool sighting_write(json_t *sightings, const struct hf_evidence *evidence,
                           const struct hf_verdict *verdict)
{
    const struct hf_ev_cluster *cluster = &evidence->cluster;
    const struct hf_sighting *sighting = &verdict->sighting;
    uint64_t alive_ms = verdict->living ? cluster->ended_ms : sighting_alive_ms(sightings, cluster);
    char key[KEY_SIZE];
    char still[2 * HF_HASH_SIZE + 1];
    char broken[2 * HF_HASH_SIZE + 1];

    hf_hex_encode(sighting->still.bytes, HF_HASH_SIZE, still);
    hf_hex_encode(sighting->broken.bytes, HF_HASH_SIZE, broken);
    json_auto_t *next =
        json_pack("{s:I, s:s, s:I, s:s, s:I, s:I, s:I}", "still_ms", (json_int_t)sighting->still_ms,
                  "still", still, "broken_ms", (json_int_t)sighting->broken_ms, "broken", broken,
                  "last_ms", (json_int_t)sighting->last_ms, "alive_ms", (json_int_t)alive_ms,
                  "seen_ms", (json_int_t)cluster->ended_ms);
    return next != NULL && sighting_key(cluster, key) &&
           hf_owner_place_note(json_object_get(sightings, key), evidence, verdict, next) &&
           json_object_set(sightings, key, next) == 0;
}

/* Loads the file once. If it cannot be read, all clusters count as seen for the first
 * time: that only delays clean-ups. */
static enum hf_status sightings_load(struct hf_orphans *o, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_files_by_uri places = {0};
    hf_auto_buf struct hf_buf text = HF_BUF(SIGHTINGS_BYTES_MAX);
    enum hf_status status = hf_gc_store_path(&o->store, "sightings.json", "", "", path, err);

    if (status != HF_OK || o->sightings != NULL)
        return status;
    if (hf_files_by_uri_read(&places, path, &text, NULL) == HF_OK)
        o->sightings = json_loadb((const char *)text.data, text.size, 0, NULL);
    if (!json_is_object(o->sightings)) {
        json_decref(o->sightings);
        o->sightings = json_object();
    }
    return o->sightings != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

static void sightings_forget_old(json_t *sightings, uint64_t now_ms)
{
    const char *key;
    json_t *value;
    void *next;
    uint64_t most = (uint64_t)SIGHTING_DAYS_MAX * 24 * 3600 * 1000;

    json_object_foreach_safe(sightings, next, key, value)
    {
        /* After an incomplete scan, last_ms is 0. Earlier versions do not write seen_ms. */
        if (number_of(value, "last_ms") + most < now_ms &&
            number_of(value, "seen_ms") + most < now_ms)
            json_object_del(sightings, key);
    }
}

/* Writes a new file and renames it over the old one, so that a crash leaves one of the
 * two. */
static enum hf_status sightings_save(struct hf_orphans *o, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char fresh[HF_GC_FILES_PATH_MAX];
    char name[64];
    hf_auto_buf struct hf_buf text = HF_BUF(SIGHTINGS_BYTES_MAX);

    snprintf(name, sizeof name, "sightings.%ld.new", (long)getpid());
    enum hf_status status = hf_gc_store_path(&o->store, "sightings.json", "", "", path, err);
    if (status == HF_OK)
        status = hf_gc_store_path(&o->store, name, "", "", fresh, err);
    if (status == HF_OK && !hf_json_append(&text, o->sightings, JSON_INDENT(1)))
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory while saving the scan results");
    if (status == HF_OK && unlink(fresh) != 0 && errno != ENOENT)
        status = hf_error_set(err, HF_UNAVAILABLE, "%s: %s", fresh, strerror(errno));
    if (status == HF_OK)
        status = hf_files_folder_create(fresh, hf_buf_bytes(&text), HF_FILES_PRIVATE, err);
    if (status == HF_OK && rename(fresh, path) != 0)
        status = hf_error_set(err, HF_UNAVAILABLE, "%s: %s", path, strerror(errno));
    return status;
}

/* ------------------------------------------------------------------------------- scanning */

const char *hf_orphans_zookeeper_root(const struct hf_orphans_settings *s)
{
    return s->zookeeper_root != NULL ? s->zookeeper_root : "/flink";
}

/* The name of an ensemble with its root, as manifests and sightings have it. */
static void zookeeper_store(const struct hf_orphans_settings *s, char out[KEY_SIZE])
{
    snprintf(out, KEY_SIZE, "zookeeper:%s%s", s->zookeeper->hosts, hf_orphans_zookeeper_root(s));
}

void hf_orphans_name(const struct hf_ev_cluster *cluster, char out[HF_ORPHANS_NAME_SIZE])
{
    snprintf(out, KEY_SIZE, "%s%s%s", cluster->namespace_,
             cluster->namespace_[0] != '\0' ? "/" : "", cluster->id);
}

const char *hf_orphans_split(bool on_zookeeper, const char *name,
                             char out_namespace[HF_KUBE_NAMESPACE_MAX + 1])
{
    const char *slash = on_zookeeper ? NULL : strchr(name, '/');

    snprintf(out_namespace, HF_KUBE_NAMESPACE_MAX + 1, "%.*s",
             slash != NULL ? (int)(slash - name) : 0, name);
    return slash != NULL ? slash + 1 : name;
}

const char *hf_orphans_first_reason(const struct hf_verdict *verdict)
{
    return verdict->reason_count > 0 ? verdict->reasons[0].text
                                     : hf_verdict_sentence(verdict->kind);
}

bool hf_orphans_is_store(const struct hf_orphans *o, bool on_zookeeper, const char *store)
{
    char here[KEY_SIZE];

    if (!on_zookeeper)
        return o->kube != NULL && strcmp(store, hf_kube_client_server(o->kube)) == 0;
    if (o->zk != NULL)
        zookeeper_store(&o->settings, here);
    return o->zk != NULL && strcmp(store, here) == 0;
}

/* What one reading of the sources covers. */
struct pass {
    const char *cluster;                /* NULL: all clusters */
    const struct hf_flink_files *files; /* NULL: no storage is read */
    const struct hf_znode_copy *znodes; /* may be NULL */
    bool skips_owners;
    bool has_exact_path;    /* see struct hf_flink_zookeeper */
    struct hf_roots *roots; /* if set, receives the roots of the operator's resources */
    struct hf_observation *out;
};

static enum hf_status take_clusters(struct hf_observation *to, struct hf_observation *from,
                                    struct hf_error *err)
{
    return hf_observation_take(to, from) == HF_OK
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY,
                              "out of memory, or more than %d clusters; select a namespace",
                              HF_OBSERVATION_CLUSTERS_MAX);
}

/* Observes one namespace after the other: a Role grants permissions in one namespace only, and
 * saved files may be complete for one namespace and not for the next. */
static enum hf_status observe_kubernetes(const struct hf_orphans *o, const struct pass *pass,
                                         struct hf_error *err)
{
    const struct hf_orphans_settings *s = &o->settings;
    const char *at = s->namespace_ != NULL ? s->namespace_
                     : o->files != NULL    ? hf_kube_files_namespaces(o->files)
                                           : "";
    bool is_all_files = o->files != NULL && s->namespace_ == NULL;
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    struct hf_observation all = {0};
    enum hf_status status = HF_OK;

    while (status == HF_OK && hf_kube_next_namespace(&at, namespace_)) {
        const struct hf_flink_kubernetes options = {
            .namespace_ = namespace_[0] != '\0' ? namespace_ : NULL,
            .cluster = pass->cluster,
            .files = pass->files,
            .now_ms = o->files != NULL ? hf_kube_files_saved_ms(o->files) : hf_clock_wall_ms(),
            .skips_owners = pass->skips_owners,
            .kinds = s->owner_kinds,
        };
        struct hf_observation seen = {0};
        status = hf_flink_kubernetes_observe(o->kube, &options, &seen, err);
        if (status == HF_OK)
            status = take_clusters(&all, &seen, err);
        hf_observation_release(&seen);
        if (status == HF_OK && pass->roots != NULL && !is_all_files)
            hf_flink_operator_add_roots(o->kube, options.namespace_, NULL, s->workloads,
                                        pass->roots);
    }
    if (status == HF_OK && at != NULL)
        status = hf_error_set(
            err, HF_INVALID, "'%.64s' is not a list of namespaces, or a namespace is too long", at);
    if (status == HF_OK && !pass->skips_owners && s->owner_namespaces != NULL &&
        (s->namespace_ != NULL || o->files != NULL))
        hf_flink_kubernetes_owners_elsewhere(
            o->kube, hf_text_or(s->owner_namespaces, hf_text_or(s->namespace_, "")), &all);
    if (status == HF_OK)
        status = take_clusters(pass->out, &all, err);
    hf_observation_release(&all);
    /* The loop has covered only the namespaces that have a ConfigMap in the files. */
    if (status == HF_OK && pass->roots != NULL && is_all_files)
        hf_flink_operator_add_roots(o->kube, NULL, NULL, s->workloads, pass->roots);
    return status;
}

/* Owners are searched whenever Kubernetes is named. `standalone` applies only to the clusters that
 * have no owner there. */
static enum hf_status observe_zookeeper(const struct hf_orphans *o, const struct pass *pass,
                                        struct hf_error *err)
{
    const struct hf_orphans_settings *s = &o->settings;
    char store[KEY_SIZE];
    const struct hf_flink_zookeeper options = {
        .copy = pass->znodes,
        .store = store,
        .root = hf_orphans_zookeeper_root(s),
        .place = s->standalone                              ? HF_EV_STANDALONE
                 : o->kube != NULL && !s->may_run_elsewhere ? HF_EV_ON_KUBERNETES
                                                            : HF_EV_PLACE_UNKNOWN,
        .cluster = pass->cluster,
        .has_exact_path = pass->has_exact_path,
        .files = pass->files,
        .now_ms = hf_clock_wall_ms(),
    };

    zookeeper_store(s, store);
    enum hf_status status = hf_flink_zookeeper_observe(o->zk, &options, pass->out, err);
    if (status != HF_OK || o->kube == NULL || pass->skips_owners ||
        (s->standalone && HF_MUTANT(orphans_standalone_hides_owners)))
        return status;
    hf_flink_kubernetes_owners(o->kube, NULL, s->owner_kinds, pass->out);
    for (size_t i = 0; i < pass->out->count; i++) {
        struct hf_evidence *e = pass->out->clusters[i];
        if (e->count_workload + e->count_resource + e->count_pod > 0)
            e->cluster.place = HF_EV_ON_KUBERNETES;
    }
    return HF_OK;
}

static enum hf_status observe_sources(const struct hf_orphans *o, const struct pass *pass,
                                      struct hf_error *err)
{
    enum hf_status status = o->zk != NULL ? observe_zookeeper(o, pass, err) : HF_OK;

    return status == HF_OK && o->kube != NULL ? observe_kubernetes(o, pass, err) : status;
}

static bool is_selected(const void *arg, const struct hf_evidence *evidence)
{
    char name[KEY_SIZE];

    hf_orphans_name(&evidence->cluster, name);
    return json_object_get(arg, name) != NULL;
}

/* Reads the files of one cluster, unless it is running. */
static enum hf_status read_if_stopped(void *arg, size_t index, struct hf_error *err)
{
    struct hf_orphans *o = arg;
    const struct hf_verdict_settings settings = {.min_age_ms = o->settings.min_age_ms};
    struct hf_evidence *evidence = o->found.clusters[index];
    struct hf_flink_files_reader files;

    (void)err;
    if (hf_verdict_is_living(evidence, &settings))
        return HF_OK;
    hf_flink_files_init(&files, &o->places, o->settings.storage);
    hf_observation_add_files(evidence, &files.files);
    return HF_OK;
}

static const char *storage_of(const struct hf_orphans *o, const struct hf_evidence *evidence)
{
    return evidence->cluster.storage[0] != '\0' || o->settings.storage == NULL
               ? evidence->cluster.storage
               : o->settings.storage;
}

void hf_orphans_read_results(struct hf_orphans *o, struct hf_evidence *evidence)
{
    const struct hf_orphans_settings *s = &o->settings;
    const struct hf_verdict_settings settings = {.min_age_ms = s->min_age_ms};
    struct hf_flink_files_reader files;
    struct hf_result_stores stores;

    if ((evidence->looked & 1u << HF_EV_DOMAIN_FILES) == 0)
        return;
    const bool reads_workloads = evidence->count_workload > 0 &&
                                 (s->cluster != NULL || !hf_verdict_is_living(evidence, &settings));
    hf_result_stores_find(reads_workloads ? o->kube : NULL, evidence, &stores);
    hf_result_stores_complete(&stores, s->configurations, evidence->cluster.id,
                              storage_of(o, evidence));
    hf_flink_files_init(&files, &o->places, s->storage);
    files.skips_unrelated_results = !s->reads_any_result;
    hf_flink_files_add_results(&files, &stores, evidence);
}

/* Runs after the owners are known, because they locate the result stores. A workload takes two more
 * requests, which a scan of all clusters saves for the running ones. */
static enum hf_status read_results(void *arg, size_t index, struct hf_error *err)
{
    struct hf_orphans *o = arg;

    (void)err;
    hf_orphans_read_results(o, o->found.clusters[index]);
    return HF_OK;
}

static void report_ignored_option(const struct hf_orphans *o, bool is_application)
{
    const struct hf_evidence *first = NULL;

    for (size_t i = 0; o->settings.on_ignored_option != NULL && i < o->found.count; i++) {
        const struct hf_evidence *evidence = o->found.clusters[i];
        for (size_t k = 0; k < evidence->count_result_store; k++) {
            const struct hf_ev_result_store *store = &evidence->rows_result_store[k];
            if (store->application != is_application)
                continue;
            if (!hf_result_store_ignores(o->settings.configurations, evidence->cluster.id,
                                         storage_of(o, evidence), is_application, store->directory))
                return;
            first = first != NULL ? first : evidence;
        }
    }
    if (first != NULL)
        o->settings.on_ignored_option(hf_result_store_option(is_application), first->cluster.id,
                                      storage_of(o, first));
}

static void list_zookeeper(void *arg, struct hf_flink_yarn *yarn)
{
    const struct hf_orphans *o = arg;
    struct hf_bytes names = {0};
    struct hf_error ignored;

    for (size_t i = 0; i < o->found.count; i++)
        hf_flink_yarn_note_cluster(yarn, o->found.clusters[i]->cluster.id);
    if (o->zk == NULL || hf_zk_client_list(o->zk, hf_orphans_zookeeper_root(&o->settings), &names,
                                           &ignored) != HF_OK)
        return;
    for (size_t at = 0; at < names.size; at += strlen((const char *)names.data + at) + 1)
        hf_flink_yarn_note_cluster(yarn, (const char *)names.data + at);
}

static void observe_yarn(struct hf_orphans *o, bool is_for_cleanup)
{
    const struct hf_orphans_settings *s = &o->settings;
    struct hf_flink_yarn own = {.config = s->config,
                                .unrelated = s->unrelated,
                                .unrelated_count = s->unrelated_count,
                                .skips_rest = s->skips_rest && s->observe == NULL,
                                .keeps_away = s->keeps_away};
    struct hf_flink_yarn *yarn = s->yarn != NULL ? s->yarn : &own;

    yarn->list_clusters = s->observe != NULL ? s->list_clusters : list_zookeeper;
    yarn->list_arg = s->observe != NULL ? s->observe_arg : o;
    hf_yarn_use_observe(yarn, s->standalone && s->are_named, is_for_cleanup, &o->found);
    o->is_yarn_unchecked = hf_flink_yarn_has_failed(&own);
    hf_flink_yarn_release(&own);
}

/* The files of a running cluster must be read directly after its pointers, because Flink replaces
 * them. Without such clusters, the files can wait until the owners are known. */
static enum hf_status observe(struct hf_orphans *o, bool is_for_cleanup, struct hf_error *err)
{
    const struct hf_orphans_settings *s = &o->settings;
    bool defers_files = s->skips_running_files && s->observe == NULL;
    struct hf_flink_files_reader files;
    const struct pass pass = {.cluster = s->cluster,
                              .files = defers_files ? NULL : &files.files,
                              .znodes = s->znodes,
                              .out = &o->found};

    hf_flink_files_init(&files, &o->places, s->storage);
    files.reads_all = s->reads_all;
    if (s->reads != NULL)
        hf_file_reads_begin(s->reads, &files.files);
    enum hf_status status = s->observe != NULL ? s->observe(s->observe_arg, &o->found, err)
                                               : observe_sources(o, &pass, err);
    if (s->only != NULL)
        hf_observation_retain(&o->found, is_selected, s->only);
    if (status == HF_OK && o->files == NULL && !s->skips_yarn)
        observe_yarn(o, is_for_cleanup);
    if (status == HF_OK && !s->skips_rest)
        status = hf_flink_rest_observe(s->keeps_away, &o->found, err);
    if (status == HF_OK && (defers_files || s->reads != NULL))
        status = hf_concurrent_each(o->found.count, read_if_stopped, o, err);
    if (status == HF_OK)
        status = hf_concurrent_each(o->found.count, read_results, o, err);
    hf_observation_sort(&o->found);
    report_ignored_option(o, false);
    report_ignored_option(o, true);
    return status;
}

enum hf_status hf_orphans_observe_objects(const struct hf_orphans *o, const char *namespace_,
                                          const char *id, struct hf_observation *out,
                                          struct hf_error *err)
{
    bool on_zookeeper = namespace_[0] == '\0';
    struct hf_orphans one = {.settings = o->settings,
                             .kube = on_zookeeper ? NULL : o->kube,
                             .zk = on_zookeeper ? o->zk : NULL};
    const struct pass pass = {
        .cluster = id, .skips_owners = true, .has_exact_path = id != NULL, .out = out};

    one.settings.namespace_ = namespace_;
    return observe_sources(&one, &pass, err);
}

void hf_orphans_read_pointers(struct hf_orphans *o, struct hf_evidence *evidence)
{
    struct hf_flink_files_reader files;

    hf_flink_files_init(&files, &o->places, NULL);
    hf_observation_add_files(evidence, &files.files);
}

/* Reads all namespaces. RBAC grants each kind of resource separately, so each falls back to the
 * namespace of the settings on its own. */
static enum hf_status observe_widely(const struct hf_orphans *o, const struct pass *pass,
                                     struct hf_roots *roots, struct hf_error *err)
{
    struct hf_orphans all = {.settings = o->settings, .kube = o->kube, .zk = o->zk};
    struct pass maps = *pass;

    all.settings.namespace_ = NULL;
    maps.roots = NULL;
    enum hf_status status = observe_sources(&all, &maps, err);
    if (status == HF_FORBIDDEN) {
        hf_roots_not_checked(
            roots, "Kubernetes namespaces other than %s (no permission to list their ConfigMaps)",
            o->settings.namespace_);
        hf_kubernetes_scope_add(&roots->services.kubernetes, "configmaps", o->settings.namespace_);
        hf_observation_release(pass->out);
        status = observe_sources(o, &maps, err);
    }
    if (status == HF_OK && pass->roots != NULL)
        hf_flink_operator_add_roots(o->kube, NULL, o->settings.namespace_, o->settings.workloads,
                                    roots);
    return status;
}

#define ROOT_CA "kube-root-ca.crt"

static enum hf_status take_cluster_id(void *services, json_t *item)
{
    const json_t *metadata = json_object_get(item, "metadata");

    if (strcmp(hf_json_text(metadata, "name"), ROOT_CA) == 0)
        hf_services_add_id(services, HF_SERVICE_KUBERNETES, hf_json_text(metadata, "uid"));
    return HF_OK;
}

/* In a pod, most API servers have the same address. Kubernetes creates this ConfigMap itself, and its
 * UID requires no permission beyond that for the HA ConfigMaps of all namespaces. */
static void identify_kubernetes(const struct hf_orphans *o, bool asks, struct hf_services *services)
{
    struct hf_kube_list list = {.path = "/api/v1/namespaces/kube-system/configmaps",
                                .name = ROOT_CA,
                                .metadata_only = true,
                                .arg = services,
                                .visit = take_cluster_id};
    struct hf_error ignored;

    if (asks)
        (void)!hf_kube_list(o->kube, &list, &ignored);
    hf_services_add_url(services, HF_SERVICE_KUBERNETES, hf_kube_client_server(o->kube));
}

static uint64_t last_zxid(const struct hf_observation *seen, uint64_t zxid)
{
    for (size_t i = 0; i < seen->count; i++) {
        const struct hf_evidence *e = seen->clusters[i];
        for (size_t k = 0; e->cluster.backend == HF_EV_ZOOKEEPER && k < e->count_object; k++) {
            const uint64_t written = strtoull(e->rows_object[k].mzxid, NULL, 10);
            zxid = written > zxid ? written : zxid;
        }
    }
    return zxid;
}

/* A forwarded port can lead to any ensemble. The znodes that ZooKeeper creates itself have the zxid 0,
 * and the name of a daemon's tree already has the ID of its store. */
static void identify_zookeeper(const struct hf_orphans *o, bool asks,
                               const struct hf_observation *seen, struct hf_roots *roots)
{
    const char *root = hf_orphans_zookeeper_root(&o->settings);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_zk_node node = {.changed_zxid = 0};
    struct hf_error err = {0};

    snprintf(path, sizeof path, "%.*s", (int)hf_path_size(root, 1), root);
    const enum hf_status status = asks && o->settings.zookeeper->remote == NULL
                                      ? hf_zk_client_read(o->zk, path, &node, &err)
                                      : HF_NOT_FOUND;
    const uint64_t zxid = (uint64_t)node.changed_zxid;
    if (status == HF_OK && zxid != 0)
        hf_services_add_zookeeper_root(
            &roots->services, (struct hf_zookeeper_moment){zxid, (uint64_t)node.modified_ms},
            (struct hf_zookeeper_moment){last_zxid(seen, zxid), hf_clock_wall_ms()});
    else if (status != HF_OK && status != HF_NOT_FOUND && status != HF_FOREIGN)
        hf_roots_fail(roots, status, "%s", err.text);
    hf_services_add_zookeeper(&roots->services, o->settings.zookeeper->hosts, root);
    if (asks && o->settings.zookeeper->remote == NULL && roots->incomplete.status == HF_OK &&
        hf_zk_client_read(o->zk, "/zookeeper/config", &node, &err) == HF_OK)
        hf_services_add_zookeeper_members(&roots->services, node.data);
}

/* The address may be that of a daemon in server mode. With its API, the roots have the gaps. */
static void add_gaps(const struct hf_orphans *o, struct hf_roots *roots)
{
    struct hf_zk_node node;
    struct hf_error err = {0};

    if (o->settings.zookeeper->remote != NULL || roots->incomplete.status != HF_OK)
        return;
    const enum hf_status status = hf_zk_client_read(o->zk, HF_GAPS_ZNODE, &node, &err);
    if (status == HF_OK)
        hf_store_gaps_decode(&roots->services.gaps, node.data, hf_clock_wall_ms());
    else if (status != HF_NOT_FOUND)
        hf_roots_fail(roots, status, "%s", err.text);
}

void hf_orphans_add_roots(struct hf_orphans *o, enum hf_orphans_roots which, struct hf_roots *roots)
{
    struct hf_observation seen = {0};
    struct hf_flink_files_reader files;
    struct hf_error err = {0};
    bool is_all = which == HF_ORPHANS_ALL_ROOTS;
    bool is_narrow = o->kube != NULL && o->settings.namespace_ != NULL;
    bool widens = is_narrow && o->settings.widens_roots && o->files == NULL;
    const struct pass pass = {.files = is_all ? &files.files : NULL,
                              .skips_owners = true,
                              .roots = is_all ? roots : NULL,
                              .out = &seen};

    hf_flink_files_init(&files, &o->places, o->settings.storage);
    if (o->kube != NULL)
        hf_kubernetes_scope_add(&roots->services.kubernetes, "configmaps",
                                widens ? NULL : o->settings.namespace_);
    uint64_t partial_lists = o->zk != NULL ? hf_zk_client_partial_lists(o->zk) : 0;
    enum hf_status status =
        widens ? observe_widely(o, &pass, roots, &err) : observe_sources(o, &pass, &err);
    if (status != HF_OK)
        hf_roots_fail(roots, status, "%s", err.text);
    if (o->zk != NULL && hf_zk_client_partial_lists(o->zk) > partial_lists &&
        !HF_MUTANT(roots_ignore_hidden_znodes))
        hf_roots_fail(
            roots, HF_FORBIDDEN,
            "your access rule does not cover all clusters below the ZooKeeper root %.200s, "
            "and the others may need the same files; use a token for all clusters",
            hf_orphans_zookeeper_root(&o->settings));
    if (seen.lacks_zookeeper_root && o->settings.requires_zookeeper_root)
        hf_roots_fail(roots, HF_NOT_FOUND,
                      "the ZooKeeper root %.200s does not exist; use the value of "
                      "high-availability.zookeeper.path.root",
                      hf_orphans_zookeeper_root(&o->settings));
    else if (seen.lacks_zookeeper_root)
        hf_roots_not_checked(roots, "ZooKeeper (the root %.200s does not exist)",
                             hf_orphans_zookeeper_root(&o->settings));
    hf_observation_add_roots(&seen, roots);
    if (o->zk != NULL) {
        identify_zookeeper(o, status == HF_OK, &seen, roots);
        add_gaps(o, roots);
    }
    hf_observation_release(&seen);
    /* The daemon's mirror can reuse any load that has read workloads. */
    if (status == HF_OK && is_all && is_narrow && !widens && o->files == NULL &&
        o->settings.workloads != HF_WORKLOAD_ROOTS_NONE)
        hf_flink_operator_add_restore_points(o->kube, roots);
    if (is_narrow && !widens)
        hf_roots_not_checked(roots, "Kubernetes namespaces other than %s", o->settings.namespace_);
    if (o->files != NULL && is_all)
        hf_roots_not_checked(roots, "changes in Kubernetes since the files were saved");
    roots->source_count += (size_t)(o->kube != NULL) + (size_t)(o->zk != NULL);
    if (o->kube != NULL)
        identify_kubernetes(o, status == HF_OK && o->files == NULL && (!is_narrow || widens),
                            &roots->services);
    if (!is_all)
        hf_roots_reduce_to_ha_files(roots);
}

const struct hf_ev_failure *hf_orphans_unlisted_kind(const struct hf_orphans *o)
{
    for (size_t i = 0; i < o->count; i++) {
        const struct hf_evidence *e = o->evidences[i];
        for (size_t k = 0; o->verdicts[i].kind == HF_VERDICT_UNKNOWN && k < e->count_failure; k++) {
            for (size_t kind = 0; kind < HF_WORKLOAD_KIND_COUNT; kind++) {
                if (strcmp(e->rows_failure[k].what, hf_workload_kinds[kind].resource) == 0)
                    return &e->rows_failure[k];
            }
        }
    }
    return NULL;
}

void hf_orphans_find_owners(const struct hf_orphans *o, struct hf_observation *observation)
{
    hf_flink_kubernetes_owners(o->kube, o->settings.namespace_, o->settings.owner_kinds,
                               observation);
}

/* Of files there is one look. What stands in for the first one are the times in the objects:
 * nothing has changed since the newest of them, and a JobManager that leads renews its own all
 * the time. False: they tell none. */
static bool sighting_in(const struct hf_evidence *evidence, struct hf_sighting *out)
{
    uint64_t changed_ms = hf_evidence_changed_ms(evidence);

    for (size_t i = 0; i < evidence->count_leader; i++) {
        uint64_t at = evidence->rows_leader[i].renewed_ms;
        changed_ms = at > changed_ms ? at : changed_ms;
    }
    if (changed_ms == 0 || hf_sighting_next(NULL, evidence, out) != HF_OK || out->still_ms == 0)
        return false;
    out->still_ms = out->last_ms = changed_ms;
    out->broken_ms = out->broken_ms != 0 ? changed_ms : 0;
    return true;
}

/* Judges one cluster and keeps its new sighting. The observation ends here: ended_ms is
 * when the cluster was last known to look like this. */
static enum hf_status judge_one(struct hf_orphans *o, struct hf_evidence *evidence,
                                struct hf_error *err)
{
    const struct hf_verdict_settings settings = {.min_age_ms = o->settings.min_age_ms};
    struct hf_verdict *verdict = &o->verdicts[o->count];
    struct hf_sighting before;
    bool seen =
        ((o->files != NULL || o->settings.observe != NULL) && sighting_in(evidence, &before)) ||
        (o->files == NULL && sighting_read(o->sightings, &evidence->cluster, &before));

    evidence->cluster.ended_ms =
        o->files != NULL ? evidence->cluster.observed_ms : hf_clock_wall_ms();
    o->evidences[o->count++] = evidence;
    hf_background_yield();
    enum hf_status status = hf_verdict_of(evidence, seen ? &before : NULL, &settings, verdict);
    /* A scan that has not read the files does not restart the wait for a missing one. */
    if (seen && (o->settings.skips_running_files || o->settings.reads != NULL) &&
        (evidence->looked & 1u << HF_EV_DOMAIN_FILES) == 0) {
        verdict->sighting.broken = before.broken;
        verdict->sighting.broken_ms = before.broken_ms;
    }
    if (status != HF_OK || !sighting_write(o->sightings, evidence, verdict))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while evaluating the clusters");
    return HF_OK;
}

/* Judges all clusters, then looks for pairs among the living. Too many pairs to list
 * are no failure. */
static enum hf_status judge(struct hf_orphans *o, struct hf_error *err)
{
    const struct hf_verdict_settings settings = {.min_age_ms = o->settings.min_age_ms};
    size_t count = o->found.count;
    enum hf_status status = HF_OK;

    o->evidences = hf_calloc(count + 1, sizeof(void *));
    o->verdicts = hf_calloc(count + 1, sizeof *o->verdicts);
    if (o->evidences == NULL || o->verdicts == NULL)
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory while evaluating the clusters");
    for (size_t i = 0; status == HF_OK && i < count; i++)
        status = judge_one(o, o->found.clusters[i], err);
    if (status == HF_OK)
        status = hf_verdict_pairs(o->evidences, o->count, &settings, &o->pairs, &o->pair_count);
    o->has_more_pairs = status == HF_TOO_LARGE;
    return status == HF_TOO_LARGE ? HF_OK : status;
}

enum hf_status hf_orphans_observe(struct hf_orphans *o, struct hf_error *err)
{
    hf_orphans_forget(o);
    return observe(o, false, err);
}

enum hf_status hf_orphans_scan(struct hf_orphans *o, struct hf_error *err)
{
    hf_orphans_forget(o);
    enum hf_status status = HF_OK;
    if (o->files == NULL)
        status = sightings_load(o, err);
    else if (o->sightings == NULL && (o->sightings = json_object()) == NULL)
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (status == HF_OK)
        status = observe(o, true, err);
    if (status == HF_OK)
        status = judge(o, err);
    if (status == HF_OK && o->settings.reads != NULL)
        hf_file_reads_end(o->settings.reads, o->evidences, o->verdicts, o->count);
    if (status != HF_OK || o->files != NULL || o->settings.look_only)
        return status;
    sightings_forget_old(o->sightings, hf_clock_wall_ms());
    return sightings_save(o, err);
}

enum hf_status hf_orphans_rescan(struct hf_orphans *o, struct hf_orphans *again,
                                 struct hf_error *err)
{
    again->settings.reads = NULL;
    again->settings.znodes = NULL;
    again->settings.yarn = NULL;
    again->places = o->places;
    again->store = o->store;
    again->sightings = o->sightings;
    enum hf_status status = hf_orphans_scan(again, err);
    o->places = again->places;
    o->sightings = again->sightings;
    return status;
}

bool hf_orphans_find(const struct hf_orphans *o, const char *namespace_, const char *id,
                     size_t *out_index)
{
    return o->count == o->found.count &&
           hf_observation_index(&o->found, namespace_ != NULL ? namespace_ : "", id, out_index);
}

bool hf_orphans_is_older(const struct hf_orphans *o, size_t index, uint64_t older_than_ms)
{
    const struct hf_evidence *evidence = o->evidences[index];
    uint64_t changed_ms = hf_evidence_changed_ms(evidence);
    uint64_t alive_ms = sighting_alive_ms(o->sightings, &evidence->cluster);

    if (changed_ms != 0 && alive_ms > changed_ms && !HF_MUTANT(orphans_age_ignores_life))
        changed_ms = alive_ms;
    return older_than_ms == 0 ||
           (changed_ms != 0 && changed_ms + older_than_ms <= hf_clock_wall_ms());
}

/* ---------------------------------------------------------------------------------- JSON */

/* Members that say nothing are left out. */
static json_t *job_json(const struct hf_verdict_job *job)
{
    return json_pack("{s:s, s:s, s:s, s:o*, s:o*, s:o*, s:o*}", "id", job->id, "next_start",
                     hf_verdict_next_name(job->next), "text", job->text, "checkpoint",
                     job->has_checkpoint ? json_integer((json_int_t)job->checkpoint) : NULL,
                     "checkpoint_ms",
                     job->checkpoint_ms != 0 ? json_integer((json_int_t)job->checkpoint_ms) : NULL,
                     "broken", job->broken ? json_true() : NULL, "repair",
                     job->can_repair ? json_integer((json_int_t)job->repair) : NULL);
}

json_t *hf_orphans_json(const struct hf_orphans *orphans, size_t index)
{
    const struct hf_evidence *evidence = orphans->evidences[index];
    const struct hf_verdict *verdict = &orphans->verdicts[index];
    json_t *reasons = json_array();
    json_t *jobs = json_array();
    json_t *objects = json_array();
    char rest[KEY_SIZE] = "";

    for (size_t i = 0; i < evidence->count_address && rest[0] == '\0'; i++) {
        const struct hf_ev_address *row = &evidence->rows_address[i];
        if (strcmp(row->component, "restserver") == 0 &&
            !hf_flink_rest_origin(row->address, rest, sizeof rest))
            rest[0] = '\0';
    }
    for (size_t i = 0; i < verdict->reason_count; i++)
        json_array_append_new(
            reasons, json_pack("{s:s, s:s}", "code", hf_verdict_code_name(verdict->reasons[i].code),
                               "text", verdict->reasons[i].text));
    for (size_t i = 0; i < verdict->job_count; i++)
        json_array_append_new(jobs, job_json(&verdict->jobs[i]));
    for (size_t i = 0; i < evidence->count_object; i++)
        json_array_append_new(objects, json_string(evidence->rows_object[i].name));
    return json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:b, s:b, s:I, s:I, s:o, s:o, s:o, s:s?, s:s*}", "namespace",
        evidence->cluster.namespace_, "cluster", evidence->cluster.id, "backend",
        evidence->cluster.backend == HF_EV_ZOOKEEPER  ? "zookeeper"
        : evidence->cluster.backend == HF_EV_HOLDFAST ? "holdfast"
                                                      : "kubernetes",
        "verdict", hf_verdict_name(verdict->kind), "sentence", hf_verdict_sentence(verdict->kind),
        "orphan", (int)verdict->orphan, "living", (int)verdict->living, "changed_ms",
        (json_int_t)hf_evidence_changed_ms(evidence), "look_again_ms",
        (json_int_t)verdict->again_ms, "reasons", reasons, "jobs", jobs, "objects", objects, "rest",
        rest[0] != '\0' ? rest : NULL, "results_not_checked", hf_evidence_unread_results(evidence));
}
