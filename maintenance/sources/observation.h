/* maintenance/sources/observation.h: the result of looking at Flink's HA metadata on Kubernetes
 * (flink_kubernetes.h) or ZooKeeper (flink_zookeeper.h): the evidence of each cluster, which
 * gc/orphans/verdict.h judges. Also what both need to gather it. */
#ifndef HF_MAINTENANCE_SOURCES_OBSERVATION_H
#define HF_MAINTENANCE_SOURCES_OBSERVATION_H

#include "gc/orphans/evidence.h"

enum { HF_OBSERVATION_CLUSTERS_MAX = 200 * 1000 }; /* a larger observation fails */

struct hf_observation {
    struct hf_evidence **clusters; /* owned; in the order found, until sorted */
    size_t count;
    void *names;               /* private: to find them */
    uint64_t requests;         /* sent to gather it */
    uint64_t items;            /* objects or znodes that were read */
    bool lacks_zookeeper_root; /* the znode does not exist */
    bool lacks_namespaces;     /* owners in other namespaces may not be listed */
    /* The first place that may contain clusters or their owners and was not searched, with the cause; or "". */
    char skipped[HF_ERROR_TEXT_MAX / 2];
};

/* Frees all evidence in it, also what hf_observation_find and hf_observation_get have returned.
 * Leaves it empty and usable; a zeroed one is fine. */
void hf_observation_release(struct hf_observation *observation);
/* Counts one object or znode that was read, also for the progress line. */
void hf_observation_count(struct hf_observation *o);

/* The evidence of a cluster; NULL: it was not found. namespace_ is "" for clusters on ZooKeeper. */
struct hf_evidence *hf_observation_find(const struct hf_observation *observation,
                                        const char *namespace_, const char *id);
/* The same, but adds the cluster when it is missing, with a copy of `cluster`. NULL: no memory,
 * or HF_OBSERVATION_CLUSTERS_MAX is reached. */
struct hf_evidence *hf_observation_get(struct hf_observation *observation,
                                       const struct hf_ev_cluster *cluster);
/* Moves all clusters of `from` into `observation`, and adds its counts. A cluster that is there
 * already is dropped from `from`. HF_NO_MEMORY: no memory, or too many clusters; the rest stays in
 * `from`, which can only be released then, as its table of names is wrong. */
HF_MUST_USE enum hf_status hf_observation_take(struct hf_observation *observation,
                                               struct hf_observation *from);
/* Sorts by namespace and cluster-id, clusters on ZooKeeper last. Positions change, pointers to the
 * evidence stay valid. */
void hf_observation_sort(struct hf_observation *observation);
/* The position of a cluster in a sorted observation. False: it was not found. */
bool hf_observation_index(const struct hf_observation *observation, const char *namespace_,
                          const char *id, size_t *out_index);
/* Frees the clusters for which `is_wanted` returns false. */
void hf_observation_retain(struct hf_observation *observation,
                           bool (*is_wanted)(const void *arg, const struct hf_evidence *evidence),
                           const void *arg);

/* Access to the files behind the HA metadata, given by the caller: on a file system or a bucket
 * (files_folder.h, files_object.h). Calls may block. */
struct hf_flink_files {
    void *arg;
    /* Looks for the file that row->path names, and sets file, file_ms and file_size. whole: also
     * reads it, for the name of the job or the checkpoint's folder. Texts in row live until the
     * next call. HF_OK: the answer is certain, also that the file is missing. Else err says why
     * it is not known. */
    enum hf_status (*look)(void *arg, struct hf_ev_pointer *row, bool whole, struct hf_error *err);
    /* False: this cluster's files are not read. Must not change its answer. NULL: all are read. */
    bool (*wants)(void *arg, const struct hf_ev_cluster *cluster);
    void *wants_arg;
};

/* `files` may be NULL. */
static inline bool hf_flink_files_want(const struct hf_flink_files *files,
                                       const struct hf_ev_cluster *cluster)
{
    return files != NULL && (files->wants == NULL || files->wants(files->wants_arg, cluster));
}

/* ---- what both layouts share */

/* Adds the address of a component. row->component is as Flink calls it, which differs by the store:
 * "restserver" or "rest_server", "dispatcher", "job-<id>" for the JobMaster of a job. */
void hf_observation_add_address(struct hf_evidence *evidence, struct hf_ev_address *row);
/* An id of a job or an application: 32 lower-case hex digits. */
bool hf_observation_is_id(const char *text);
/* Whether data in an unknown format contains the name of a handle file. Java serializes a path
 * unchanged, so this also works for the formats of later Flink versions. */
bool hf_observation_names_file(struct hf_bytes data);
/* A pointer in the HA metadata: the bytes of Flink's serialized state handle. The caller sets
 * object, kind, key, job, checkpoint and marked in `row`. */
struct hf_observation_pointer {
    struct hf_ev_pointer row;
    struct hf_bytes bytes;              /* the serialized handle (Java), borrowed */
    bool whole;                         /* read the file as well, not only look for it */
    const struct hf_flink_files *files; /* NULL: files are not looked for */
    /* Reads the pointer once more when its file is missing. HF_OK: it is as it was, so the file
     * is told as missing. NULL: not possible. */
    enum hf_status (*again)(void *arg, const char *key, struct hf_error *err);
    void *again_arg;
};
/* Reads the handle, looks for its file and adds a row to the evidence. When the handle cannot be
 * read, adds a failure instead. */
void hf_observation_add_pointer(struct hf_evidence *evidence,
                                struct hf_observation_pointer *pointer);
/* Takes high-availability.storageDir out of the path of a file,
 * <storageDir>/<cluster-id>/<file>. False: the path has another form, or `out` is too small. */
bool hf_observation_storage_of(const char *path, const char *id, char *out, size_t size);
/* Ends the look at the HA metadata of a cluster, when all of it has been added: marks it as
 * looked at, and finds out where its storage is. files NULL: none were read. */
void hf_observation_finish(struct hf_evidence *evidence, const struct hf_flink_files *files);
/* Reads the files of a cluster that was observed without them, once. A pointer whose file is
 * missing is not read again, so the cluster should not be running. */
void hf_observation_add_files(struct hf_evidence *evidence, const struct hf_flink_files *files);

#endif
