/* maintenance/orphans/orphans.h: observes the Flink clusters of an API server or a ZooKeeper
 * ensemble, judges them by gc/orphans/verdict.h, and cleans up one of them. Calls block: the
 * CLI makes them itself, the daemon on a worker thread.
 *
 * Use: open, scan, then find, clean or print clusters by their index, close. A clean-up
 * needs two scans, some time apart, that show the same (docs/concepts/orphans.md). */
#ifndef HF_MAINTENANCE_ORPHANS_ORPHANS_H
#define HF_MAINTENANCE_ORPHANS_ORPHANS_H

#include "maintenance/roots/roots.h"
#include "maintenance/sources/flink_kubernetes.h"
#include "maintenance/sources/flink_operator.h"
#include "maintenance/sources/observation.h"
#include "maintenance/orphans/cleanup.h"
#include "maintenance/orphans/file_reads.h"
#include "gc/orphans/verdict.h"

struct hf_flink_yarn;
struct hf_znode_copy;

/* NULL, false and 0 mean none, or the default. All pointers are borrowed until
 * hf_orphans_close. */
struct hf_orphans_settings {
    bool kubernetes;
    const char *kubeconfig;
    const char *context;
    bool prefers_pod; /* as in struct hf_kube_lookup */
    /* Files with what kubectl has printed, read in place of an API server
     * (backends/kubernetes/kubernetes_files.h). They can be looked at and not cleaned, and nothing
     * is written, also no sightings. */
    const char *const *files;
    size_t file_count;
    bool files_are_complete;
    /* One namespace, or several as "a,b"; NULL: all of them. */
    const char *namespace_;
    /* Take the namespace of the kubeconfig's context, or of the pod, instead; "default" if
     * it has none. hf_orphans_open puts it into the settings of its orphans. */
    bool of_context;
    /* hf_orphans_add_roots reads all namespaces, and namespace_ only if that is forbidden. */
    bool widens_roots;
    /* The restore paths in workloads that it also adds. */
    enum hf_workload_roots workloads;
    /* NULL: ZooKeeper is not looked at. */
    const struct hf_zk_login *zookeeper;
    /* high-availability.zookeeper.path.root; NULL: "/flink". */
    const char *zookeeper_root;
    /* The user typed zookeeper_root, so the roots are incomplete if it does not exist. */
    bool requires_zookeeper_root;
    /* For ZooKeeper: a cluster that has neither a session nor an owner on Kubernetes counts as
     * stopped. Without this and without Kubernetes, every such cluster is UNKNOWN. */
    bool standalone;
    /* For ZooKeeper: Kubernetes is searched for owners, but the JobManagers may run elsewhere. */
    bool may_run_elsewhere;
    /* The user has named the clusters. Only then does `standalone` apply to a YARN application that no
     * ResourceManager knows. */
    bool are_named;
    /* As in struct hf_flink_yarn. */
    const char *const *unrelated;
    size_t unrelated_count;
    /* The user states that no owner is in a namespace that the credentials do not cover. */
    bool excludes_other_namespaces;
    /* Not NULL: a scan of some namespaces looks for owners in all others too, or if that is forbidden, in the namespaces of this list. "" stands for the scanned ones. */
    const char *owner_namespaces;
    enum hf_owner_kinds owner_kinds;
    bool skips_yarn;
    /* Only this cluster-id; NULL: all of them. */
    const char *cluster;
    /* Only the clusters whose names (hf_orphans_name) are keys of this object; NULL: all. */
    const json_t *only;
    /* Read no files of running clusters. Such a cluster is then never `broken-pointer`. */
    bool skips_running_files;
    /* For repeated scans; each may be NULL. They do not apply to the second scan of a cleanup. */
    struct hf_file_reads *reads;
    const struct hf_znode_copy *znodes;
    struct hf_flink_yarn *yarn;
    /* Servers and credentials of buckets; NULL: only mounted folders are read. */
    const struct hf_config *config;
    /* high-availability.storageDir; NULL: taken from the pointers. */
    const char *storage;
    /* Flink configurations that may locate result stores, as in hf_result_stores_complete. */
    const json_t *configurations;
    /* Called if they set a result store that no observed cluster uses. May be NULL. */
    void (*on_ignored_option)(const char *option, const char *cluster, const char *storage);
    /* The user reads with their own permissions. Otherwise a workload could name the result store of
     * another team, so only the results of the cluster's own jobs are read there. */
    bool reads_any_result;
    /* An absolute path; <state_dir>/orphans has the sightings and archives. */
    const char *state_dir;
    /* Time between two observations; 0: the default of gc/orphans/verdict.h. */
    uint64_t min_age_ms;
    /* Do not ask JobManagers for their jobs. */
    bool skips_rest;
    /* Do not ask at addresses of this machine, see flink_rest.h. For the daemon, since
     * whoever can write HA metadata chooses the address. */
    bool keeps_away;
    /* For hf_orphans_clean: a quarantine. The files that the pointers name are archived and
     * also stay where they are. The manifest records this, so that a clean-up that was cut
     * short is finished in the same way. */
    bool keeps_files;
    /* For hf_orphans_clean: see struct hf_cleanup. NULL: nobody is asked. */
    hf_cleanup_needed needed;
    /* For hf_orphans_clean: further sources whose roots keep files. `load` may be NULL. */
    struct hf_roots_loader more_roots;
    /* For hf_orphans_undo: a person has seen where the files of an archive from elsewhere
     * go. Otherwise they go only below `storage`. */
    bool agreed;
    /* A dry run: hf_orphans_scan saves no sightings, and hf_orphans_undo only counts. */
    bool look_only;
    /* Read the files of all checkpoints, not only of the newest one, so that `external`
     * says where each checkpoint is. */
    bool reads_all;
    /* Replaces Kubernetes and ZooKeeper as the source of a scan. Such clusters cannot be cleaned.
     * If their objects have a time, one scan is enough, as for files. */
    enum hf_status (*observe)(void *arg, struct hf_observation *out, struct hf_error *err);
    void (*list_clusters)(void *arg, struct hf_flink_yarn *yarn); /* as in that struct */
    void *observe_arg;
    /* Timeout of one call to a server. */
    uint64_t call_ms;
};

/* A scan and its results. Evidences and verdicts have the order of `found`: clusters on
 * Kubernetes first, then those on ZooKeeper. */
struct hf_orphans {
    struct hf_orphans_settings settings;
    struct hf_observation found;
    size_t count;
    const struct hf_evidence **evidences;
    struct hf_verdict *verdicts;
    struct hf_verdict_pair *pairs;
    size_t pair_count;
    bool has_more_pairs;         /* than HF_VERDICT_PAIRS_MAX */
    bool is_yarn_unchecked;      /* a cluster needed the ResourceManager, which has failed */
    struct hf_kube_files *files; /* NULL: none */
    /* private */
    struct hf_kube_client *kube;
    struct hf_zk_client *zk;
    struct hf_files_by_uri places;
    struct hf_gc_store store;
    json_t *sightings;
};

/* Connects to the servers that the settings name. After a failure there is nothing to
 * close. */
HF_MUST_USE enum hf_status hf_orphans_open(struct hf_orphans *orphans,
                                           const struct hf_orphans_settings *settings,
                                           struct hf_error *err);
/* Closes everything. Fine for a zeroed struct. */
void hf_orphans_close(struct hf_orphans *orphans);

/* The client for the API server or the files. NULL: the settings do not name Kubernetes. */
static inline struct hf_kube_client *hf_orphans_kubernetes(const struct hf_orphans *orphans)
{
    return orphans->kube;
}

/* Observes everything once, judges it together with what earlier scans saw, and saves
 * what it saw for the next one. Results of an earlier scan are freed. */
HF_MUST_USE enum hf_status hf_orphans_scan(struct hf_orphans *orphans, struct hf_error *err);

/* Observes everything once, without judging or saving. The result is in `found`. */
HF_MUST_USE enum hf_status hf_orphans_observe(struct hf_orphans *orphans, struct hf_error *err);

enum hf_orphans_roots {
    HF_ORPHANS_ALL_ROOTS,
    /* Only what hf_roots_reduce_to_ha_files keeps. No storage is read. */
    HF_ORPHANS_HA_FILES,
};
/* Reads the sources again and adds the roots of all their clusters, regardless of settings.cluster,
 * and of the Flink Kubernetes Operator's resources. A source that cannot be read makes the roots
 * incomplete. The results of the last scan remain valid. */
void hf_orphans_add_roots(struct hf_orphans *orphans, enum hf_orphans_roots which,
                          struct hf_roots *roots);

/* Adds to the clusters of `observation` their workloads, pods and operator resources in the
 * namespaces of the settings. The settings must name Kubernetes, and at most one namespace. */
void hf_orphans_find_owners(const struct hf_orphans *orphans, struct hf_observation *observation);
/* The failure to list a kind of workload, if it has left a cluster of the last scan unknown. Otherwise NULL. */
const struct hf_ev_failure *hf_orphans_unlisted_kind(const struct hf_orphans *orphans);

/* The index of a cluster in the last scan; false: it was not seen. namespace_ NULL: a
 * cluster on ZooKeeper. */
bool hf_orphans_find(const struct hf_orphans *orphans, const char *namespace_, const char *id,
                     size_t *out_index);

enum { HF_ORPHANS_NAME_SIZE = 3 * HF_EVIDENCE_TEXT_MAX + 3 }; /* a store, a namespace and an ID */
/* "namespace/id", or the ID alone on ZooKeeper. */
void hf_orphans_name(const struct hf_ev_cluster *cluster, char out[HF_ORPHANS_NAME_SIZE]);
/* Whether a cluster of the last scan has neither changed nor been seen running for this long. Always
 * true for 0, and otherwise false if the time of the last change is unknown. */
bool hf_orphans_is_older(const struct hf_orphans *orphans, size_t index, uint64_t older_than_ms);
/* HF_CONFLICT: an orphan of the last scan must be kept, because its owner may be in a namespace that was not read. */
HF_MUST_USE enum hf_status hf_orphans_check_namespace(const struct hf_orphans *orphans,
                                                      size_t index, struct hf_error *err);
/* Searches for the owners of clusters without reading their HA metadata. `names` is an array (see
 * hf_orphans_name). Returns {name: reason} for each cluster that has an owner, and with
 * `includes_unknown` also for each that may have one. The caller's. NULL: no memory. */
json_t *hf_orphans_absent_owners(const struct hf_orphans *orphans, bool on_zookeeper,
                                 const json_t *names, bool includes_unknown);

/* Takes the lock of `store`, whose files are made for their owner alone, to change
 * something there. hf_orphans_close releases it. */
HF_MUST_USE enum hf_status hf_orphans_store_open(struct hf_orphans *orphans, struct hf_error *err);

/* What a clean-up or an undo has done. */
struct hf_orphans_done {
    uint64_t objects;
    uint64_t files;
    /* Of the files that a clean-up has archived and deleted. */
    uint64_t bytes;
    /* Files that stay because another cluster may need them, and why; "": none do. */
    uint64_t left;
    char left_why[384];
    /* Why an undo could not check that a job can be recovered. HF_OK: it could. */
    struct hf_error not_checked;
    /* What the check has found in a cluster that had a broken pointer before its clean-up. */
    struct hf_error still_broken;
    /* It finished a clean-up that was cut short. */
    bool resumed;
    /* It has failed after it had deleted HA metadata. */
    bool is_partial;
    /* The archive's folder; "" if nothing was touched. */
    char archive[HF_GC_FILES_PATH_MAX];
};
/* Whether a clean-up removes the object: it is HA metadata itself, no result and no file. */
bool hf_orphans_removes(const struct hf_ev_object *object);

/* Removes the metadata of a cluster that the last scan found to be left over: archives
 * it, observes the cluster once more, then removes it. HF_CONFLICT: it is not left
 * over, or something has changed. */
HF_MUST_USE enum hf_status hf_orphans_clean(struct hf_orphans *orphans, size_t index,
                                            struct hf_orphans_done *done, struct hf_error *err);

/* Removes the metadata of a cluster whose state is somewhere else now, and leaves its files. The
 * caller has seen that it rests. reason: for the archive. HF_CONFLICT: an object has changed
 * since. */
HF_MUST_USE enum hf_status hf_orphans_remove_moved(struct hf_orphans *orphans,
                                                   const struct hf_evidence *evidence,
                                                   const char *reason, struct hf_orphans_done *done,
                                                   struct hf_error *err);

/* Finishes an interrupted hf_orphans_remove_moved, regardless of owners. HF_NOT_FOUND: there is
 * none. */
HF_MUST_USE enum hf_status hf_orphans_resume(struct hf_orphans *orphans, const char *namespace_,
                                             const char *id, struct hf_orphans_done *done,
                                             struct hf_error *err);

/* Brings back what an archive has. name: its folder, or its id below the state folder.
 * HF_CONFLICT: the archive is of another server, a name is in use again, a JobManager
 * is running, or the archive was already undone. HF_CORRUPT also if a restored job needs a file that no longer exists. */
HF_MUST_USE enum hf_status hf_orphans_undo(struct hf_orphans *orphans, const char *name,
                                           struct hf_orphans_done *done, struct hf_error *err);
/* The place of archives and sightings, <state_dir>/orphans, without opening it. */
HF_MUST_USE enum hf_status hf_orphans_place(struct hf_gc_store *store, const char *state_dir,
                                            struct hf_error *err);
/* Opens an archive to see which store it is of, so that the settings for an undo can be
 * made. Release it with hf_archive_release. */
HF_MUST_USE enum hf_status hf_orphans_archive(const char *state_dir, const char *name,
                                              struct hf_archive *out_archive, struct hf_error *err);

/* A cluster and its verdict, as GET /v1/orphans and `holdfast orphans -o json` show
 * them. The caller's. NULL: no memory. */
json_t *hf_orphans_json(const struct hf_orphans *orphans, size_t index);

#endif
