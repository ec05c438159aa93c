/* gc/orphans/evidence.h: what was seen of one Flink cluster in one observation: its HA
 * metadata, wherever that is kept, and everything that could own it. Observers
 * (maintenance/sources/) fill it, gc/orphans/verdict.h judges it. Pure: no clock, no I/O.
 *
 * Order of calls: hf_evidence_init, hf_evidence_set_cluster, then the rows, an object
 * before the rows that refer to it, and hf_evidence_looked or hf_evidence_fail for each
 * domain. hf_verdict_of reads the result, hf_evidence_free ends it.
 *
 * Rules for observers:
 *
 * - A thing that was seen becomes a row. A domain that was looked at completely is
 *   reported by hf_evidence_looked, also if nothing was there. What could not be read,
 *   not be read completely, or not be understood is reported by hf_evidence_fail. A
 *   domain that is neither looked at nor failed counts as unknown.
 * - Read leaders and HA objects first, their owners after that. A cluster that is
 *   started meanwhile then shows its owner; in the other order it would show HA objects
 *   without one, which looks like a leftover.
 * - Look for the file of a pointer after the pointer was read. If the file is missing,
 *   read the pointer once more, and report MISSING only if it is still there: a running
 *   JobManager deletes a checkpoint's file and its pointer at nearly the same time.
 * - Add every HA object of the cluster, empty ones too. `flink-config-…`,
 *   `pod-template-…` and `hadoop-config-…` are not HA objects. Since Flink 2.0 only
 *   name and content tell them apart, as the label `configmap-type` is gone.
 *
 * Each struct is generated from a table of its fields, so that codecs and tests can go
 * through the fields with hf_evidence_table. For all of them:
 *
 * - A text is never NULL once it was added. "" means none, or not known.
 * - A time is in milliseconds since 1970, by the clock of the server that wrote it. 0
 *   means not known.
 * - An id of a job or an application has 32 lower-case hex digits. */
#ifndef HF_GC_ORPHANS_EVIDENCE_H
#define HF_GC_ORPHANS_EVIDENCE_H

#include "base/bytes.h"
#include "base/error.h"
#include "base/hash.h"

/* Limits for one cluster. Past one of them the evidence is incomplete, and the cluster
 * cannot be judged to be left over. */
enum {
    /* Bytes of one text, without its NUL. A longer one is refused and not cut, since half
     * a path would name another file. */
    HF_EVIDENCE_TEXT_MAX = 4096,
    /* Memory for texts and rows together. A list doubles when it is full, and counts with
     * all of its room. */
    HF_EVIDENCE_BYTES_MAX = 256 * 1024 * 1024,
    /* Rows of one list. */
    HF_EVIDENCE_ROWS_MAX = 1000 * 1000,
};
/* For a field of type OBJECT: the row belongs to no object. A field that is left at zero
 * means the first object, and the row is refused while there is none. */
#define HF_EVIDENCE_NO_OBJECT UINT64_MAX

/* clang-format off: tables are read by their columns. */

/* ---------------------------------------------------------------------- words */

/* Each list gives an enum with the constants HF_EV_<name>, from 0 on in this order, and
 * the words that `holdfast orphans` shows. Where a thing may be unknown, that word comes
 * first: a field that an observer leaves at zero claims nothing. */

/* Where the cluster keeps its HA metadata. */
#define HF_EVIDENCE_BACKENDS(X)                                                             \
    X(BACKEND_UNKNOWN, "unknown")                                                           \
    X(KUBERNETES, "kubernetes") /* ConfigMaps */                                            \
    X(ZOOKEEPER, "zookeeper")                                                               \
    X(FILES, "files")       /* only what is below high-availability.storageDir was found */ \
    X(HOLDFAST, "holdfast") /* the plugin; its session is an ephemeral leader */

/* Where the cluster's JobManagers run. The absence of an owner means something only if
 * it is known where owners would be: on Kubernetes they can be listed, elsewhere only
 * leader leases and sessions show a running JobManager. Metadata in ZooKeeper does not
 * tell: the observer needs access to Kubernetes as well, or a person's word that the
 * cluster is standalone. */
#define HF_EVIDENCE_PLACES(X)                                               \
    X(PLACE_UNKNOWN, "unknown")                                             \
    X(ON_KUBERNETES, "kubernetes") /* workloads, pods and resources tell */ \
    X(STANDALONE, "standalone")    /* hosts, where only leaders tell, or YARN */

/* Flink's deployment modes. They differ in one way that matters here: an application
 * with HA has a job whose id follows from the cluster-id, so that the next application
 * of this name finds the old job's checkpoints and results. A mode that is not known is
 * taken for an application's, the reading that warns. */
#define HF_EVIDENCE_MODES(X)      \
    X(MODE_UNKNOWN, "unknown")    \
    X(APPLICATION, "application") \
    X(SESSION, "session")

/* The versions of Flink that keep HA metadata in this form. Names, keys and labels tell,
 * so each object has its own. The verdict needs it to know how many jobs an application
 * may have: one up to 2.2, any number since 2.3. */
#define HF_EVIDENCE_LAYOUTS(X)                                                                 \
    X(LAYOUT_UNKNOWN, "unknown")                                                               \
    X(LAYOUT_1_14, "1.14") /* and older: a ConfigMap or a latch for each component */          \
    X(LAYOUT_1_15,                                                                             \
      "1.15") /* to 1.20: <cluster-id>-cluster-config-map, label configmap-type; /jobgraphs */ \
    X(LAYOUT_2_0, "2.0") /* to 2.2: without that label; executionPlan-…, /execution-plans */ \
    X(LAYOUT_2_3, "2.3") /* application-…, /applications */

/* What an object is. RESULT and FILE are files in the storage. All others are the HA
 * metadata itself, in ConfigMaps or znodes; only these show that a cluster needs a job's
 * files. */
#define HF_EVIDENCE_ROLES(X)                                                                         \
    X(ROLE_OTHER, "other")                                                                           \
    X(ROLE_CLUSTER, "cluster") /* …-cluster-config-map; the cluster's znode */                     \
    X(ROLE_LEADER,                                                                                   \
      "leader") /* 1.14: …-{restserver,resourcemanager,dispatcher}-leader; znodes below /leader */ \
    X(ROLE_JOB, "job") /* …-<job id>-config-map, …-<job id>-jobmanager-leader; /jobs/<job id> */ \
    X(ROLE_ENTRY, "entry")   /* a znode that holds a pointer, a counter or the registry's */         \
    X(ROLE_RESULT, "result") /* a file of the job or application result store */                     \
    X(ROLE_FILE, "file")     /* another file below the storage folder */

/* What a pointer leads to. The first three make a JobManager start a job; a checkpoint
 * only says from where the job continues. */
#define HF_EVIDENCE_POINTERS(X)                                                           \
    X(JOB_GRAPH, "job-graph")             /* up to 1.20; later versions do not read it */ \
    X(EXECUTION_PLAN, "execution-plan")   /* since 2.0 */                                 \
    X(POINTER_APPLICATION, "application") /* since 2.3 */                                 \
    X(CHECKPOINT, "checkpoint")

/* What became of looking for a file. Only MISSING, SHORT and CORRUPT make a pointer broken.
 * NOT_LOOKED is no failure: the storage may be set up for Flink and not here. */
#define HF_EVIDENCE_FILES(X)                                                                \
    X(NOT_LOOKED, "not-looked") /* no storage settings, or nothing to look for */           \
    X(THERE, "there")           /* and read, where it is a checkpoint */                    \
    X(INLINE, "inline")         /* in the pointer itself */                                 \
    X(MISSING, "missing")       /* the storage answered, and has none */                    \
    X(DAMAGED, "damaged")       /* there, but not to be understood: Flink may be able to */ \
    X(SHORT, "short")           /* there, with fewer bytes than the pointer says */         \
    X(CORRUPT, "corrupt")       /* there, but not a serialized Java object */

/* Kinds of workloads that can start JobManagers. */
#define HF_EVIDENCE_WORKLOADS(X)                                                                   \
    X(DEPLOYMENT, "Deployment")                                                                    \
    X(STATEFUL_SET, "StatefulSet")                                                                 \
    X(BATCH_JOB, "Job")                                                                            \
    X(WORKLOAD_OTHER, "other")                                                                     \
    X(DEPLOYMENT_CONFIG, "DeploymentConfig") /* of OpenShift */                                    \
    X(YARN_APPLICATION, "YARN application")  /* that has not ended; `unread` says why it counts */ \
    X(CRON_JOB, "CronJob")                                                                         \
    X(DAEMON_SET, "DaemonSet")                                                                     \
    X(REPLICA_SET, "ReplicaSet")                                                                   \
    X(REPLICATION_CONTROLLER, "ReplicationController")

/* The process in a workload or pod. TaskManagers alone do not make a cluster live, but
 * they keep its metadata. */
#define HF_EVIDENCE_COMPONENTS(X)                                \
    X(COMPONENT_UNKNOWN, "unknown") /* counts as a JobManager */ \
    X(JOB_MANAGER, "jobmanager")                                 \
    X(TASK_MANAGER, "taskmanager")

/* Custom resources of the Flink Kubernetes Operator (flink.apache.org). */
#define HF_EVIDENCE_RESOURCES(X)            \
    X(FLINK_DEPLOYMENT, "FlinkDeployment")  \
    X(FLINK_SESSION_JOB, "FlinkSessionJob") \
    X(RESOURCE_OTHER, "other") /* of another operator */

/* What a JobManager's REST address answered. REFUSED shows that no process listens there.
 * SILENT shows nothing, as most JobManagers cannot be reached from outside of their
 * Kubernetes; it keeps a cluster whose processes cannot be listed. */
#define HF_EVIDENCE_RESTS(X)                                                  \
    X(REST_SILENT, "silent")   /* no answer, or none that JobManagers give */ \
    X(REST_REFUSED, "refused") /* connection refused */                       \
    X(REST_ANSWERED, "answered")

/* What an observer can look at, each by itself: hf_evidence_looked and hf_evidence_fail
 * take one of these. A domain that was needed and not looked at makes the verdict
 * UNKNOWN: objects, leaders and entries of every cluster, and on Kubernetes also
 * workloads, pods and resources. */
#define HF_EVIDENCE_DOMAINS(X)                                                     \
    X(DOMAIN_OBJECTS, "objects")     /* all HA objects of the cluster, by name */  \
    X(DOMAIN_LEADERS, "leaders")     /* annotations, latches */                    \
    X(DOMAIN_ENTRIES, "entries")     /* what the objects hold, decoded */          \
    X(DOMAIN_FILES, "files")         /* the files that pointers name */            \
    X(DOMAIN_RESULTS, "results")     /* job result store */                        \
    X(DOMAIN_WORKLOADS, "workloads") /* of HF_EVIDENCE_WORKLOADS */                \
    X(DOMAIN_PODS, "pods")                                                         \
    X(DOMAIN_RESOURCES,                                                            \
      "resources") /* FlinkDeployments, FlinkSessionJobs; not installed: looked */ \
    X(DOMAIN_REST, "rest")

#define HF_EVIDENCE_WORD(name, text) HF_EV_##name,
enum hf_ev_backend { HF_EVIDENCE_BACKENDS(HF_EVIDENCE_WORD) HF_EV_BACKEND_COUNT };
enum hf_ev_place { HF_EVIDENCE_PLACES(HF_EVIDENCE_WORD) HF_EV_PLACE_COUNT };
enum hf_ev_mode { HF_EVIDENCE_MODES(HF_EVIDENCE_WORD) HF_EV_MODE_COUNT };
enum hf_ev_layout { HF_EVIDENCE_LAYOUTS(HF_EVIDENCE_WORD) HF_EV_LAYOUT_COUNT };
enum hf_ev_role { HF_EVIDENCE_ROLES(HF_EVIDENCE_WORD) HF_EV_ROLE_COUNT };
enum hf_ev_pointer_kind { HF_EVIDENCE_POINTERS(HF_EVIDENCE_WORD) HF_EV_POINTER_COUNT };
enum hf_ev_file { HF_EVIDENCE_FILES(HF_EVIDENCE_WORD) HF_EV_FILE_COUNT };
enum hf_ev_workload_kind { HF_EVIDENCE_WORKLOADS(HF_EVIDENCE_WORD) HF_EV_WORKLOAD_COUNT };
enum hf_ev_component { HF_EVIDENCE_COMPONENTS(HF_EVIDENCE_WORD) HF_EV_COMPONENT_COUNT };
enum hf_ev_resource_kind { HF_EVIDENCE_RESOURCES(HF_EVIDENCE_WORD) HF_EV_RESOURCE_COUNT };
enum hf_ev_rest_outcome { HF_EVIDENCE_RESTS(HF_EVIDENCE_WORD) HF_EV_REST_COUNT };
enum hf_ev_domain { HF_EVIDENCE_DOMAINS(HF_EVIDENCE_WORD) HF_EV_DOMAIN_COUNT };
#undef HF_EVIDENCE_WORD

/* ---------------------------------------------------------------------- fields */

/* Each field is X(type, name, text). The text says what type and name do not.
 *
 * Types: TEXT, TIME, NUMBER, FLAG, OBJECT (index of a row of objects), and the words
 * above. A TEXT with the name `job` has to be an id or empty, or its row is refused. */

/* Which cluster was observed, from where, and when. One row, set by
 * hf_evidence_set_cluster. `store`, `namespace_` and `id` together name a cluster:
 * earlier observations are found by them. `observed_ms` is also the time by which the
 * verdict measures leases and ages, so a cluster without it is never left over. */
#define HF_EVIDENCE_CLUSTER(X)                                                                \
    X(TEXT, store,                                                                            \
      "the API server's or the ensemble's address and chroot: evidences of one store can be " \
      "compared")                                                                             \
    X(TEXT, namespace_, "of Kubernetes")                                                      \
    X(TEXT, id, "cluster-id, as its HA objects have it")                                      \
    X(BACKEND, backend, "")                                                                   \
    X(PLACE, place, "")                                                                       \
    X(MODE, mode, "application: one main method, whose job's id comes from the cluster's")    \
    X(TEXT, storage, "high-availability.storageDir where known: two clusters can share it")   \
    X(TIME, observed_ms, "when the observation began, by the observer's clock")               \
    X(TIME, ended_ms, "when it ended")

/* One place that holds HA metadata: a ConfigMap, a znode, or a file below the storage
 * folder. `uid` and `version` are what a clean-up later names as preconditions of a
 * delete, so that an object that changed since is not removed.
 *
 * Two observations are compared by the name, by `uid` to `children`, by the times of
 * change and deletion, and by the size. Where an observer leaves out one that the store
 * shows, a living cluster may look still. */
#define HF_EVIDENCE_OBJECT(X)                                                                 \
    X(ROLE, role, "")                                                                         \
    X(LAYOUT, layout, "")                                                                     \
    X(TEXT, name, "of the ConfigMap; absolute path of the znode; URI of the file")            \
    X(TEXT, uid, "metadata.uid; czxid in decimal; plugin: last leader's YARN application")    \
    X(TEXT, version,                                                                          \
      "precondition of a delete: resourceVersion; version of the znode's data in decimal")    \
    X(TEXT, mzxid, "znodes: in decimal; version alone starts anew when a znode is made anew") \
    X(TEXT, pzxid, "znodes: in decimal; changes when children come and go")                   \
    X(NUMBER, children, "znodes")                                                             \
    X(TIME, created_ms, "")                                                                   \
    X(TIME, modified_ms, "mtime; newest of managedFields")                                    \
    X(TIME, deleted_ms, "deletionTimestamp: it is being deleted")                             \
    X(TEXT, job, "that its name tells")                                                       \
    X(TEXT, owner_kind, "first of ownerReferences; native Flink sets none")                   \
    X(TEXT, owner_uid, "")                                                                    \
    X(TEXT, kept_for, "a person's word that it stays: annotation holdfast.io/keep")           \
    X(NUMBER, size, "bytes of data")                                                          \
    X(FLAG, foreign, "holds keys or children that are not known: never deleted")              \
    X(FLAG, hides_file, "such a key or znode contains the name of a file in the storageDir")

/* Who leads the cluster, or led it: the annotation
 * control-plane.alpha.kubernetes.io/leader of a ConfigMap, or an ephemeral znode. On
 * Kubernetes a killed leader leaves its lease behind, so `renewed_ms` and `lease_ms`
 * decide whether it still counts. `ephemeral` needs no times: ZooKeeper removes such a
 * znode with its session. The znode itself is no row of the objects, as it comes and goes
 * with sessions; `object` is its parent. */
#define HF_EVIDENCE_LEADER(X)                                                                     \
    X(OBJECT, object, "")                                                                         \
    X(TEXT, component, "1.14 and older: restserver, …; else empty, as one leads all")             \
    X(TEXT, holder, "holderIdentity: empty after a graceful stop; znode of the latch")            \
    X(TIME, acquired_ms, "")                                                                      \
    X(TIME, renewed_ms, "")                                                                       \
    X(NUMBER, lease_ms, "leaseDuration: a number of seconds up to 1.20, PT15S since 2.0")         \
    X(NUMBER, transitions, "")                                                                    \
    X(FLAG, ephemeral,                                                                            \
      "a latch, a connection_info or a lock of a session: who made it lives, whatever the times") \
    X(TEXT, session, "ephemeralOwner in hex")

/* Where a component said that it listens. An address stays when its leader is killed,
 * so it proves nothing by itself; the address of the restserver is what observers ask
 * for its jobs. The components have the names below whatever the store calls them:
 * ZooKeeper's rest_server becomes restserver. */
#define HF_EVIDENCE_ADDRESS(X)                                         \
    X(OBJECT, object, "")                                              \
    X(TEXT, component, "restserver, resourcemanager, dispatcher, job") \
    X(TEXT, job, "of component job")                                   \
    X(TEXT, session, "UUID of the leadership")                         \
    X(TEXT, address, "")

/* A pointer to a serialized job graph, execution plan, application or checkpoint. Flink
 * keeps only this pointer in the ConfigMap or znode, and the data itself in a file
 * below high-availability.storageDir. One pointer without its file stops a JobManager
 * at its start.
 *
 * Two files belong to a checkpoint: `path` is Flink's serialized CompletedCheckpoint, and
 * `external` the folder with the checkpoint's own _metadata. Observers may read only the
 * newest checkpoint's `path`, since each costs a call to the storage. The fields from
 * `savepoint` on come from that file, and are then empty for the older ones. */
#define HF_EVIDENCE_POINTER(X)                                                              \
    X(OBJECT, object, "")                                                                   \
    X(POINTER, kind, "")                                                                    \
    X(TEXT, key, "in the ConfigMap: jobGraph-…, checkpointID-…; last segment of the znode") \
    X(TEXT, job, "or the application's id")                                                 \
    X(TEXT, name, "of the job, where its plan could be read")                               \
    X(NUMBER, checkpoint, "id")                                                             \
    X(FLAG, marked, "for deletion; a znode without children: Flink passes over it")         \
    X(TEXT, path, "URI of the serialized thing; empty when inline")                         \
    X(FILE, file, "")                                                                       \
    X(TIME, file_ms, "when it was written")                                                 \
    X(NUMBER, file_size, "")                                                                \
    X(FLAG, savepoint, "the job was started from it: not its own")                          \
    X(TIME, triggered_ms, "CompletedCheckpoint.timestamp")                                  \
    X(TIME, completed_ms, "")                                                               \
    X(TEXT, external, "externalPointer: folder of the checkpoint; empty when it has none")  \
    X(FILE, metadata, "the _metadata in it")

/* The checkpoint id counter of a job, which may be all that is left of the job. The job is
 * listed in the verdict all the same. */
#define HF_EVIDENCE_COUNTER(X) \
    X(OBJECT, object, "")      \
    X(TEXT, job, "")           \
    X(NUMBER, next, "id of the next checkpoint")

/* The running jobs registry of Flink 1.14 and older (runningJobsRegistry-…,
 * /running_job_registry). DONE does what a result does in later versions: the job is
 * not run again. */
#define HF_EVIDENCE_REGISTRY(X) \
    X(OBJECT, object, "")       \
    X(TEXT, job, "")            \
    X(TEXT, state, "PENDING, RUNNING or DONE")

/* A file of the job result store, and since Flink 2.3 of the application result store.
 * It keeps a job that has ended from being run again. The file is a row of the objects
 * too, with the role RESULT. */
#define HF_EVIDENCE_RESULT(X)                                                                   \
    X(OBJECT, object, "")                                                                       \
    X(TEXT, job, "or the application's id")                                                     \
    X(FLAG, application, "")                                                                    \
    X(FLAG, dirty, "the job has ended, its HA data may not be gone yet")                        \
    X(FLAG, damaged, "empty or cut short: a dirty one is fatal for the next JobManager")        \
    X(TEXT, folder,                                                                             \
      "one level deeper, as the operator makes one for each deployment; only that one uses it") \
    X(TEXT, status, "SUCCEEDED, FAILED, CANCELED, UNKNOWN")                                     \
    X(TIME, written_ms, "")

/* The location of the job result store or the application result store. A store that was not
 * read is no failure, because its storage may be configured for Flink and not here. */
#define HF_EVIDENCE_RESULT_STORE(X)                                                   \
    X(FLAG, application, "")                                                          \
    X(FLAG, configured, "the cluster does not use the default location")              \
    X(FLAG, assumed, "its configuration is unknown, so the default location is used") \
    X(TEXT, directory, "the configured one")                                          \
    X(TEXT, unread, "why results may be missing, with the remedy")

/* A workload that may start JobManagers of this cluster-id. It is found by the label
 * `app`, or by kubernetes.cluster-id or high-availability.cluster-id in its arguments,
 * environment or configuration; also in other namespaces, where these share the store.
 * One whose settings cannot be read, as they are in a Secret, may own any cluster of its
 * namespace. While nothing of it is ready, it is a row of each that has no other owner,
 * with the reason in `unread`. */
#define HF_EVIDENCE_WORKLOAD(X)                                          \
    X(WORKLOAD, kind, "")                                                \
    X(COMPONENT, component, "")                                          \
    X(TEXT, namespace_, "")                                              \
    X(TEXT, name, "")                                                    \
    X(TEXT, uid, "")                                                     \
    X(TIME, created_ms, "")                                              \
    X(TIME, deleted_ms, "deletionTimestamp")                             \
    X(NUMBER, wanted, "replicas; 0: scaled to zero, or a suspended Job") \
    X(NUMBER, ready, "")                                                 \
    X(FLAG, ended, "a Job that has completed, or failed for good")       \
    X(TEXT, owner_uid, "of its FlinkDeployment")                         \
    X(TEXT, kept_for, "annotation holdfast.io/keep")                     \
    X(TEXT, unread, "why its cluster-id is not known: it may own this cluster, or another one")

/* A pod of the cluster. `started` counts more than `phase` and `deleted_ms`: a
 * container that runs may write, whatever is about to happen to its pod. Pods are rows
 * beside their workloads because they may outlive them. */
#define HF_EVIDENCE_POD(X)                                                \
    X(COMPONENT, component, "")                                           \
    X(TEXT, namespace_, "")                                               \
    X(TEXT, name, "")                                                     \
    X(TEXT, uid, "")                                                      \
    X(TEXT, phase, "Pending, Running, Succeeded, Failed, Unknown")        \
    X(FLAG, started, "its Flink container runs")                          \
    X(TIME, created_ms, "")                                               \
    X(TIME, deleted_ms, "it is being deleted: its process may still run") \
    X(TEXT, owner_uid, "of the ReplicaSet, StatefulSet or Job")           \
    X(TEXT, workload_uid, "of the workload above that")

/* A FlinkDeployment of the cluster, or a FlinkSessionJob in it. The texts are copied
 * from its spec and status; `suspended` and `upgrading` are what the observer concludes
 * from them, and what the verdict goes by.
 *
 * A resource keeps the metadata by being there. While it upgrades a job, the operator
 * deletes the Deployment and then starts the job again from this metadata, so for a while
 * nothing else shows an owner. */
#define HF_EVIDENCE_RESOURCE(X)                                                                \
    X(RESOURCE, kind, "")                                                                      \
    X(TEXT, namespace_, "")                                                                    \
    X(TEXT, name, "")                                                                          \
    X(TEXT, uid, "")                                                                           \
    X(TIME, created_ms, "")                                                                    \
    X(TIME, deleted_ms, "")                                                                    \
    X(TEXT, job, "status.jobStatus.jobId")                                                     \
    X(TEXT, desired, "spec.job.state: running, suspended; empty: a session cluster")           \
    X(TEXT, job_state, "status.jobStatus.state")                                               \
    X(TEXT, lifecycle,                                                                         \
      "status.lifecycleState: CREATED, SUSPENDED, UPGRADING, DEPLOYED, STABLE, …")             \
    X(TEXT, reconciliation,                                                                    \
      "status.reconciliationStatus.state: DEPLOYED, UPGRADING, ROLLING_BACK, ROLLED_BACK")     \
    X(TEXT, manager, "status.jobManagerDeploymentStatus: READY, DEPLOYING, MISSING, ERROR, …") \
    X(TEXT, upgrade_mode, "spec.job.upgradeMode: stateless, savepoint, last-state")            \
    X(FLAG, suspended, "desired or reached")                                                   \
    X(FLAG, upgrading, "spec not reconciled, or UPGRADING or ROLLING_BACK")                    \
    X(FLAG, moved, "it is STABLE on another HA service than that of this metadata")            \
    X(TEXT, savepoint, "the last one that it recorded")                                        \
    X(TEXT, job_results, "job-result-store.storage-path in its spec")                          \
    X(TEXT, application_results, "application-result-store.storage-path in its spec")          \
    X(TEXT, kept_for, "annotation holdfast.io/keep")

/* A REST address of the cluster that was asked, and what came back. Only a list of jobs is
 * an answer: another program may listen where a JobManager was. */
#define HF_EVIDENCE_REST(X)      \
    X(REST, outcome, "")         \
    X(TEXT, url, "")             \
    X(TEXT, version, "of Flink") \
    X(TEXT, why, "when it did not answer")

/* A job as a JobManager listed it (GET /jobs/overview), ended ones included. Up to Flink
 * 2.2, two running jobs of one name in one application show that one of them was revived
 * from leftovers. */
#define HF_EVIDENCE_REST_JOB(X)                                        \
    X(TEXT, url, "of the answer")                                      \
    X(TEXT, job, "")                                                   \
    X(TEXT, name, "")                                                  \
    X(TEXT, state, "RUNNING, SUSPENDED, CANCELED, … as Flink says it") \
    X(TIME, started_ms, "")

/* Something that could not be observed. One failure keeps the whole cluster, and makes
 * the next observation count as the first. So a thing that has gone since it was listed
 * is no failure: leave it out. */
#define HF_EVIDENCE_FAILURE(X)               \
    X(DOMAIN, domain, "")                    \
    X(TEXT, what, "the object, path or URL") \
    X(TEXT, why, "")

/* clang-format on */

/* The C type of a field for each type in the tables. */
#define HF_EVIDENCE_TYPE_TEXT const char *
#define HF_EVIDENCE_TYPE_TIME uint64_t
#define HF_EVIDENCE_TYPE_NUMBER uint64_t
#define HF_EVIDENCE_TYPE_FLAG bool
#define HF_EVIDENCE_TYPE_OBJECT uint64_t
#define HF_EVIDENCE_TYPE_BACKEND enum hf_ev_backend
#define HF_EVIDENCE_TYPE_PLACE enum hf_ev_place
#define HF_EVIDENCE_TYPE_MODE enum hf_ev_mode
#define HF_EVIDENCE_TYPE_LAYOUT enum hf_ev_layout
#define HF_EVIDENCE_TYPE_ROLE enum hf_ev_role
#define HF_EVIDENCE_TYPE_POINTER enum hf_ev_pointer_kind
#define HF_EVIDENCE_TYPE_FILE enum hf_ev_file
#define HF_EVIDENCE_TYPE_WORKLOAD enum hf_ev_workload_kind
#define HF_EVIDENCE_TYPE_COMPONENT enum hf_ev_component
#define HF_EVIDENCE_TYPE_RESOURCE enum hf_ev_resource_kind
#define HF_EVIDENCE_TYPE_REST enum hf_ev_rest_outcome
#define HF_EVIDENCE_TYPE_DOMAIN enum hf_ev_domain

#define HF_EVIDENCE_MEMBER(type, name, text) HF_EVIDENCE_TYPE_##type name;
struct hf_ev_cluster {
    HF_EVIDENCE_CLUSTER(HF_EVIDENCE_MEMBER)
};

/* The lists of an evidence. Each name here gives a struct hf_ev_<name>, a function
 * hf_evidence_add_<name>, and the members rows_<name> and count_<name>. */
/* clang-format off */
#define HF_EVIDENCE_LISTS(X)                                                                         \
    X(object, HF_EVIDENCE_OBJECT)                                                                    \
    X(leader, HF_EVIDENCE_LEADER)                                                                    \
    X(address, HF_EVIDENCE_ADDRESS)                                                                  \
    X(pointer, HF_EVIDENCE_POINTER)                                                                  \
    X(counter, HF_EVIDENCE_COUNTER)                                                                  \
    X(registry, HF_EVIDENCE_REGISTRY)                                                                \
    X(result, HF_EVIDENCE_RESULT)                                                                    \
    X(workload, HF_EVIDENCE_WORKLOAD)                                                                \
    X(pod, HF_EVIDENCE_POD)                                                                          \
    X(resource, HF_EVIDENCE_RESOURCE)                                                                \
    X(rest, HF_EVIDENCE_REST)                                                                        \
    X(rest_job, HF_EVIDENCE_REST_JOB)                                                                \
    X(failure, HF_EVIDENCE_FAILURE)                                                                  \
    X(result_store, HF_EVIDENCE_RESULT_STORE)
/* clang-format on */

#define HF_EVIDENCE_STRUCT(list, fields) \
    struct hf_ev_##list {                \
        fields(HF_EVIDENCE_MEMBER)       \
    };
HF_EVIDENCE_LISTS(HF_EVIDENCE_STRUCT)
#undef HF_EVIDENCE_STRUCT
#undef HF_EVIDENCE_MEMBER

#define HF_EVIDENCE_LIST_ENUM(list, fields) HF_EV_LIST_##list,
enum hf_ev_list { HF_EVIDENCE_LISTS(HF_EVIDENCE_LIST_ENUM) HF_EV_LIST_COUNT };
#undef HF_EVIDENCE_LIST_ENUM

/* All that was seen of one cluster. Read the members directly, and write them through
 * the functions below, which copy texts and keep the limits. */
struct hf_evidence {
    struct hf_ev_cluster cluster;
#define HF_EVIDENCE_ROWS(list, fields) \
    struct hf_ev_##list *rows_##list;  \
    size_t count_##list;
    HF_EVIDENCE_LISTS(HF_EVIDENCE_ROWS)
#undef HF_EVIDENCE_ROWS
    /* Bits 1u << enum hf_ev_domain: domains that were looked at completely. */
    unsigned looked;
    /* HF_OK, or why a row was not added (HF_NO_MEMORY, HF_TOO_LARGE, HF_INVALID). Stays
     * once it is set, so that an observer need not check each call. */
    enum hf_status incomplete;
    size_t capacity[HF_EV_LIST_COUNT];
    /* Owned: the blocks that all texts of the rows lie in. They do not move, so a text stays
     * where it is until hf_evidence_free, while the rows move when their list grows. */
    struct hf_ev_text *texts;
    /* What texts and rows take, against HF_EVIDENCE_BYTES_MAX. */
    size_t bytes;
};

/* An empty evidence. hf_evidence_free leaves one too, so it can be filled again. */
void hf_evidence_init(struct hf_evidence *evidence);
void hf_evidence_free(struct hf_evidence *evidence);

/* Says which cluster this is about; copies the texts. Call it before the rows, and again
 * when they have shown more of the cluster: the new row replaces the old one. A failure
 * leaves the cluster as it was, and the evidence incomplete. */
enum hf_status hf_evidence_set_cluster(struct hf_evidence *evidence,
                                       const struct hf_ev_cluster *cluster);

/* Adds a row and copies its texts; NULL is taken for "". The index of the new row is
 * count_<list> - 1.
 *
 * HF_NO_MEMORY; HF_TOO_LARGE: a limit; HF_INVALID: the object it refers to does not
 * exist, or `job` is not an id. In all these cases nothing is added, and the evidence
 * stays incomplete, so the status may be ignored: nothing will be judged to be left
 * over. */
#define HF_EVIDENCE_ADD(list, fields)                                   \
    enum hf_status hf_evidence_add_##list(struct hf_evidence *evidence, \
                                          const struct hf_ev_##list *row);
HF_EVIDENCE_LISTS(HF_EVIDENCE_ADD)
#undef HF_EVIDENCE_ADD

/* Reports that a domain was looked at completely, and that every thing in it was added. */
void hf_evidence_looked(struct hf_evidence *evidence, enum hf_ev_domain domain);
/* Reports that something of a domain could not be observed. Outweighs
 * hf_evidence_looked. `what` names the object, path or URL; `why` is a format. Texts
 * that are too long are cut, and bytes that are not visible become '?'. The status may be
 * ignored: a failure that finds no room leaves the evidence incomplete. */
enum hf_status hf_evidence_fail(struct hf_evidence *evidence, enum hf_ev_domain domain,
                                const char *what, const char *why, ...) HF_PRINTF(4, 5);
/* Whether a domain was looked at completely, nothing of it failed, and no row was
 * refused. Only then does the absence of a row mean that the thing is not there. */
bool hf_evidence_knows(const struct hf_evidence *evidence, enum hf_ev_domain domain);

/* Why the job result store was not read. NULL: it was, or it is below a storageDir that was not read. */
const char *hf_evidence_unread_results(const struct hf_evidence *evidence);

/* When the cluster's newest HA object was created or changed; 0: not known. */
uint64_t hf_evidence_changed_ms(const struct hf_evidence *evidence);

/* Whether Flink would read this pointer and fail: its file, or the _metadata of its
 * checkpoint, is missing or cut off. Pointers that are marked for deletion are never
 * broken. Once is no proof, since Flink replaces checkpoints all the time: see
 * hf_sighting.broken_ms. */
bool hf_ev_pointer_is_broken(const struct hf_ev_pointer *pointer);

/* ---------------------------------------------------------------------- two observations */

/* What to keep of a cluster between two observations. Nothing is called left over, and
 * no pointer broken, before it was seen so twice, some time apart, with nothing changed
 * in between. */
struct hf_sighting {
    /* End of the first observation since which nothing has changed; 0: the last observation
     * could not be used. */
    uint64_t still_ms;
    /* Digest of the HA objects with their versions, the leaders, the owners and the jobs
     * that run. */
    struct hf_hash still;
    /* End of the first observation since which the same files are missing; 0: none is. */
    uint64_t broken_ms;
    /* Digest of the pointers whose files are missing. */
    struct hf_hash broken;
    /* Start of the last observation that could be used. If the clock goes back behind it,
     * counting starts anew. */
    uint64_t last_ms;
};

/* The sighting after one more observation. previous: NULL, or all zero, for the first
 * one. An evidence that is incomplete or has a failure gives an empty sighting, so that
 * two complete observations are needed again. HF_NO_MEMORY: out_sighting is empty too. */
HF_MUST_USE enum hf_status hf_sighting_next(const struct hf_sighting *previous,
                                            const struct hf_evidence *evidence,
                                            struct hf_sighting *out_sighting);

/* ---------------------------------------------------------------------- for codecs and tests */

/* The type of a field at run time, and with it the C type to copy out of a row:
 *
 *   HF_EV_TEXT                              const char *, never NULL
 *   HF_EV_TIME, HF_EV_NUMBER, HF_EV_OBJECT  uint64_t
 *   HF_EV_FLAG                              bool
 *   HF_EV_WORD                              unsigned: an enum that has a word for each value */
enum hf_ev_type {
    HF_EV_TEXT,
    HF_EV_TIME,
    HF_EV_NUMBER,
    HF_EV_FLAG,
    HF_EV_OBJECT,
    HF_EV_WORD,
};

struct hf_ev_field {
    const char *name;
    enum hf_ev_type type;
    /* In bytes, from the beginning of the row. */
    size_t offset;
    /* The words of a HF_EV_WORD by value; else NULL. */
    const char *const *words;
    size_t word_count;
};

/* A struct as a list of its fields. Code that prints or reads rows goes by it, and needs no
 * change when a field is added. */
struct hf_ev_table {
    const char *name; /* "object" */
    size_t row_size;
    const struct hf_ev_field *fields;
    size_t field_count;
};

/* The fields of the cluster's row, and those of a list. Constant. */
const struct hf_ev_table *hf_evidence_cluster_table(void);
const struct hf_ev_table *hf_evidence_table(enum hf_ev_list list);
/* A field by its name, which has to be there. */
const struct hf_ev_field *hf_evidence_field(enum hf_ev_list list, const char *name);
/* The rows of a list as an array of struct hf_ev_<name>, valid until the next row is
 * added. */
void *hf_evidence_rows(const struct hf_evidence *evidence, enum hf_ev_list list, size_t *out_count);
/* As hf_evidence_add_<list>, for a codec that knows the list only at run time. `row` is
 * a struct hf_ev_<list>. */
enum hf_status hf_evidence_add(struct hf_evidence *evidence, enum hf_ev_list list, const void *row);
/* Makes a text from outside safe for terminals and logs: each byte that does not belong
 * to a visible character (base/text.h) becomes '?'. In place; the length stays. */
void hf_evidence_scrub(char *text);
const char *hf_evidence_domain_name(enum hf_ev_domain domain);

#endif
