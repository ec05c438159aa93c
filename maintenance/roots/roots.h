/* maintenance/roots/roots.h: everything that a job could be restored from, according to all sources
 * of HA metadata that are available. See docs/decisions/0026-one-rule-for-deletion.md.
 *
 * Sources only add roots; they do not decide what is deleted. references.h turns roots into the
 * answer to "is this file needed?". This module does no I/O. */
#ifndef HF_MAINTENANCE_ROOTS_ROOTS_H
#define HF_MAINTENANCE_ROOTS_ROOTS_H

#include "base/error.h"
#include "maintenance/roots/services.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum hf_root_kind {
    /* The directory of a checkpoint or savepoint. It is needed, with every file that its _metadata
     * references. Restore paths of job graphs and of FlinkDeployments have this kind too. */
    HF_ROOT_CHECKPOINT,
    /* A file in high-availability.storageDir that holds a serialized completed checkpoint or job
     * graph. It is needed, and so is the checkpoint or restore path in it. */
    HF_ROOT_HANDLE,
    /* A file or directory that is needed as it is, such as a job's directory of jars. */
    HF_ROOT_FILES,
    /* A directory to which a job that may be running writes checkpoints. It protects no file by
     * itself, but the directory does not belong to an ended job, and its completed checkpoints may
     * be newer than the other roots. */
    HF_ROOT_WRITER,
    /* The directory of a job that was restored from the job `job`, and that may have ended since.
     * What its completed checkpoints reference in other directories is needed. The checkpoints
     * themselves are not. "": the directory is unknown. */
    HF_ROOT_BORROWER,
};

/* What holds the root. Every state protects files equally; messages differ. */
enum hf_root_state {
    HF_ROOT_ACTIVE,
    HF_ROOT_QUARANTINED,
    HF_ROOT_IN_TRASH,
    /* A spec, status or job graph names the path. Flink may have subsumed it long ago, so a
     * missing file is no error. */
    HF_ROOT_DECLARED,
    HF_ROOT_PINNED,
};

/* The source of the roots in stored_roots.h. */
#define HF_SOURCE_STORAGE "storage"

/* States the restore path of a workload: snapshots or directories that contain them, separated by commas, or "none". */
#define HF_RESTORE_PATH_ANNOTATION "holdfast.io/restore-path"

/* In a struct hf_roots no text is NULL; "" means unknown or not applicable. */
struct hf_root {
    enum hf_root_kind kind;
    enum hf_root_state state;
    /* As the source spells it. "" with HF_ROOT_CHECKPOINT: the checkpoint has no directory. */
    const char *uri;
    /* "holdfast", "kubernetes" or "zookeeper". */
    const char *source;
    /* "namespace/cluster", or the cluster-id on ZooKeeper. */
    const char *cluster;
    const char *job;
    /* The YARN application of the last leader of a cluster on the plugin. */
    const char *application;
    /* With HF_ROOT_BORROWER: the directory that the job was restored from. "": any directory of the
     * job `job`. With `workload`: the directory that contains the restore path. "": any directory. */
    const char *lender;
    /* Not "": this workload or resource, such as "Deployment flink/orders", has a restore path that Holdfast cannot
     * read. The root has no `uri`, and only hf_listed_starts_unknown uses it. */
    const char *workload;
    /* Not "": the only job whose checkpoints supersede this restore path of a workload, as "SOURCE /CLUSTER JOB". On
     * ZooKeeper, CLUSTER is the path of the cluster's znode. */
    const char *own_job;
    /* With the plugin's HF_ROOT_WRITER: the ID of the cluster's owner. With `own_job`: the ID that the workload would register. */
    const char *owner;
    /* Of a path in a workload's settings: whether the workload runs a JobManager in application mode, whose job is known.
     * Otherwise a checkpoint of its cluster proves nothing, because it may be of another job or an earlier deployment. */
    enum { HF_OF_NO_WORKLOAD, HF_OF_IDLE_WORKLOAD, HF_OF_RUNNING_APPLICATION } activity;
    /* A file with Flink's serialized checkpoint (checkpoint_object.h). It is needed. With
     * HF_ROOT_CHECKPOINT, so is every file that it references. */
    const char *object;
    /* 0: none, unless is_checkpoint_zero is set. See hf_root_has_checkpoint. */
    uint64_t checkpoint;
    bool is_checkpoint_zero;
    /* When the checkpoint was triggered, by the JobManager's clock. */
    uint64_t started_ms;
    /* Not 0: the root is the restore path of a job that ended at this time without a snapshot of its
     * own. See hf_roots_expire_origins. */
    uint64_t ended_ms;
    /* A number that changes whenever the job may have been restored from anything but its latest
     * checkpoint, such as the fencing token of its JobManager. While it stays the same, a later
     * checkpoint references no directory of another job that an earlier one did not, so it does not
     * have to be read. 0: unknown. */
    uint64_t run;
    /* The source has evidence that the job uses no file outside its own checkpoint directory: it has
     * known the job since its submission, and the job neither claimed a restore path nor had a
     * checkpoint elsewhere. If such a root cannot be read, only its own directory is affected. */
    bool self_contained;
    /* Of a path that a resource on Kubernetes declares: when its job starts from the path. */
    enum hf_root_start {
        HF_START_NEVER,
        /* Unless the job has a checkpoint of its own. With `job` "", any job of the cluster counts. */
        HF_START_FIRST,
        /* Whatever checkpoints the cluster has. */
        HF_START_NEXT,
    } start;
    /* Set by hf_root_note_superseded. */
    bool is_superseded;
    /* Teams share the daemon, and the cluster's YARN application has not confirmed the cluster. */
    bool is_unverified;
    /* With the plugin's HF_ROOT_WRITER: the cluster has a leader. Older daemons do not report that. */
    bool is_led;
    /* The user states that the cluster does not use the directories in question (--unrelated). The
     * root is still read, and the statement counts only if that fails. */
    bool is_unrelated;
    /* Set by references.c: the job's ID or restore path contradicts such a statement. */
    bool is_related;
};

/* False for restore paths and job graphs. A savepoint of the State Processor API has the ID 0. */
static inline bool hf_root_has_checkpoint(const struct hf_root *root)
{
    return root->checkpoint != 0 || root->is_checkpoint_zero;
}

/* Whether a resource on Kubernetes declares the path, which it may do long after its job has started. */
bool hf_root_is_of_resource(const struct hf_root *root);
/* The name by which --unrelated selects the root: "namespace/name" of its `workload`, or else its cluster. */
const char *hf_root_unrelated_name(const struct hf_root *root);
/* Whether `other` is of the job that `root` is about. */
bool hf_root_shares_job(const struct hf_root *root, const struct hf_root *other);

/* The ID of the YARN application that the root belongs to, or "". */
const char *hf_root_application(const struct hf_root *root);

/* Zeroed: no roots, and no source was read. */
struct hf_roots {
    struct hf_root *at;
    size_t count;
    /* How many sources were read. Without a source, only the storage itself is evidence. */
    size_t source_count;
    struct hf_services services;
    /* Whether a daemon was read, and listed the objects of its entries. */
    enum hf_root_objects { HF_OBJECTS_NO_DAEMON, HF_OBJECTS_LISTED, HF_OBJECTS_OMITTED } objects;
    /* The run ID of each `clusters delete --with-files` that a daemon can still undo. */
    char **retirements;
    size_t retirement_count;
    /* A daemon was read that is too old to list them. */
    bool lacks_retirements;
    /* Why a source that was named could not be read completely. Nothing may be deleted unless its
     * status is HF_OK. */
    struct hf_error incomplete;
    /* What the sources do not cover, such as other namespaces; "" if nothing is known to be
     * missing. It does not stop a deletion, but every plan shows it as "not checked". */
    char not_checked[HF_ERROR_TEXT_MAX];
};

/* For a root that cannot be read. Notes whether it is a resource's path whose job has a checkpoint among `all`. */
void hf_root_note_superseded(struct hf_root *root, const struct hf_roots *all);

/* Loads the current roots of all sources into a zeroed struct. The executor calls it again just
 * before it deletes. A source that cannot be read makes the roots incomplete, or fails the call. */
struct hf_roots_loader {
    enum hf_status (*load)(void *arg, struct hf_roots *out, struct hf_error *err);
    void *arg;
};

/* Receives a checkpoint directory, and whether it is to be read on any storage. */
typedef void (*hf_registration_visit)(void *arg, const char *directory, bool is_on_any_storage);

/* The checkpoint directories that clusters have registered with the daemon. */
struct hf_registrations {
    /* With a job ID, the directories of the clusters that have had that job are to be read on any
     * storage. With NULL, the configured storage roots are. They are visited too, and so is
     * high-availability.storageDir of each cluster. May be NULL. */
    enum hf_status (*each)(void *arg, const char *job, hf_registration_visit visit, void *visit_arg,
                           struct hf_error *err);
    void *arg;
};

/* Copies the root and its texts, which may be NULL. Without memory the roots become incomplete, so
 * a source does not have to check each call. */
void hf_roots_add(struct hf_roots *roots, const struct hf_root *root);
/* Copies all of `more`, including what it lacks. */
void hf_roots_append(struct hf_roots *roots, const struct hf_roots *more);
/* Without memory the roots become incomplete. */
void hf_roots_add_retirement(struct hf_roots *roots, const char *run);
void hf_roots_append_retirements(struct hf_roots *roots, const struct hf_roots *more);
bool hf_roots_has_retirement(const struct hf_roots *roots, const char *run);
/* Removes the restore paths of jobs that have ended at least `age_ms` ago; with 0, all of them. They keep
 * only whole snapshots from expiring, and must not delay the discards of a running job. */
void hf_roots_expire_origins(struct hf_roots *roots, uint64_t age_ms, uint64_t wall_ms);
/* Records the first reason why the roots are incomplete. */
void hf_roots_fail(struct hf_roots *roots, enum hf_status status, const char *format, ...)
    HF_PRINTF(3, 4);
/* Appends to not_checked. */
void hf_roots_not_checked(struct hf_roots *roots, const char *format, ...) HF_PRINTF(2, 3);
void hf_roots_release(struct hf_roots *roots);

/* Whether the daemon's trash has the cluster's job, and nothing else could recover it in that cluster. */
bool hf_roots_job_is_deleted(const struct hf_roots *roots, const char *cluster, const char *job);

/* Names a root for messages: "checkpoint 4 of job 1f… in cluster default/orders (holdfast)".
 * Returns `out`. */
const char *hf_root_text(const struct hf_root *root, char *out, size_t size);

/* One entry of GET /v1/roots. NULL: no memory, or a text is not UTF-8. */
json_t *hf_root_to_json(const struct hf_root *root);
/* An entry that is not understood makes the roots incomplete. */
void hf_roots_add_json(struct hf_roots *roots, const json_t *entry);

#endif
