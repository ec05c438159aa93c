/* gc/sweep/storage_dir.h: decides which files below `high-availability.storageDir` are left
 * over, and why. Pure: what HA metadata names and what the storage holds is reported by
 * the caller, and the time comes with the settings.
 *
 *   <cluster-id>/submittedJobGraph<12 hex>, submittedExecutionPlan…, submittedApplication…,
 *       completedCheckpoint…
 *   <cluster-id>/checkpoints_<job id>/checkpoint-<id>-<12 hex>-<fencing token>-<8 hex>, the plugin's
 *       checkpoint objects
 *   <cluster-id>/blob/job_<job id>/blob_…, blob/application_<id>/blob_…, blob/no_job/blob_…
 *   <cluster-id>/blob/job_<job id>/blob_holdfast-…, the plugin's submission record
 *   job-result-store/<cluster-id>/<job id>[_DIRTY].json, application-result-store/<cluster-id>/…
 *   job-result-store/<cluster-id>/<UUID>/…, with the operator (job_results.h)
 *
 * Nothing in a file shows whether it is needed. Only HA metadata (ConfigMaps, znodes,
 * Holdfast) does, so without that every file stays. Two clusters may have the same id
 * and, in different stores, different metadata, so it also has to be proven that the
 * metadata belongs to this folder: either a file that it names and that Flink wrote is there, or a
 * person confirms that no other metadata names files here. A handle that an import wrote and that
 * no metadata references shows that a second HA service uses the cluster's directory.
 *
 * Use: report what HA metadata holds; call hf_storage_dir_show for every file; then ask
 * about each file with hf_storage_dir_judge.
 *
 * Files are identified by their last segment. Its 12 random hex digits make a mistaken
 * match a chance of 1 in 2^48, and the same folder has several spellings, which a whole
 * path would have to take into account. Jobs are identified by their id in any cluster.
 * Both can only keep a file too many. */
#ifndef HF_GC_SWEEP_STORAGE_DIR_H
#define HF_GC_SWEEP_STORAGE_DIR_H

#include "base/error.h"
#include "gc/formats/submission_record.h"
#include "gc/paths.h"
#include "gc/store_gaps.h"
#include "gc/sweep/plan.h"

/* Limits of the sets below. A call that goes past one answers HF_TOO_LARGE. */
enum {
    HF_STORAGE_DIR_CLUSTERS_MAX = 100 * 1000,
    HF_STORAGE_DIR_NAMES_MAX = 16 * 1024 * 1024,
};

/* Periodic runs with limited credentials need `sole`, so it does not release the files from a gap at once. */
#define HF_STORAGE_DIR_SOLE_GAP_MS (30ull * 24 * 3600 * 1000)

struct hf_storage_dir_settings {
    /* By the storage's clock, and taken before HA metadata was read: a file that is younger
     * may be named by metadata that was not seen. */
    uint64_t now_ms;
    /* Longer than HA metadata takes to name a new file, clocks included. */
    uint64_t min_age_ms;
    /* The age of a file from one of these periods counts from its end. Such a file keeps the snapshots that its
     * job may need, also in other runs and in mirrors, so it is deleted only with `ended` or `sole`. */
    struct hf_store_gaps gaps;
    /* A submission record of any other store keeps the JARs and checkpoint objects of its cluster, also with `sole` or `ended`. */
    struct hf_store_ids stores;
    /* The ID of a store that is out of use, whose records are deleted (`--ended-store`), or NULL; borrowed. */
    const char *ended_store;
    /* The directory is HF_FALLBACK_RECORDS, so no cluster has registered it. */
    bool is_fallback;
    /* HA metadata was read at all. False keeps every file. */
    bool looked;
    /* Some HA metadata could not be read, such as that of another namespace, which may have
     * a cluster of the same id. */
    bool partial;
    /* A person vouches that no other HA metadata names files here (`--sole`). */
    bool sole;
    /* A daemon was read, and it lists the checkpoint objects of its entries, or it is too old for
     * that. Other HA metadata says nothing about these files. */
    bool lists_objects;
    bool omits_objects;
    /* The id of a cluster that has ended for good (`--ended-cluster`), or NULL; borrowed.
     * Only for that one may current results and blobs without a job go. */
    const char *ended;
};

/* What HA metadata names, and which clusters it is known to belong to. Every call that reports
 * something may answer HF_TOO_LARGE or HF_NO_MEMORY. Then a file that is needed may be missing
 * here, and none may be judged. */
struct hf_storage_dir;

/* How many bytes at the start of `text` are the name of a file that Flink's HA stores
 * write, such as completedCheckpoint0a1b2c3d4e5f; 0: it starts with no such name. */
size_t hf_storage_dir_state_name(struct hf_bytes text);

/* Whether a file with this name, in a directory with this name, is a checkpoint object. */
bool hf_storage_dir_is_object(struct hf_bytes directory, struct hf_bytes name);

/* checkpoint-ID-SERIES-TOKEN-SUFFIX */
struct hf_object_name {
    uint64_t id;
    char series[13]; /* identifies one run of the job */
    uint64_t token;  /* 0: an import has written the object */
    char suffix[9];
};
bool hf_object_name_parse(struct hf_bytes name, struct hf_object_name *out);
bool hf_object_name_equal(const struct hf_object_name *a, const struct hf_object_name *b);

/* The series and the fencing token in an object's name, which identify one leadership of one run. */
struct hf_bytes hf_storage_dir_writer(struct hf_bytes name);

/* An import names a file by this many digits of its SHA-256, as many as Flink has random digits. */
enum { HF_IMPORTED_NAME_DIGITS = 12 };
/* Whether an import wrote the file with this path and this SHA-256 (in hex). */
bool hf_storage_dir_is_imported(const char *path, const char *sha256);

/* Copies the settings, but not the text `ended`. NULL: no memory. */
struct hf_storage_dir *hf_storage_dir_new(const struct hf_storage_dir_settings *settings);
void hf_storage_dir_free(struct hf_storage_dir *dir); /* NULL is fine */

/* Reports a cluster that HA metadata knows. alive: a JobManager leads it, or may do so. unreadable:
 * its metadata was not read or not understood, so it may name any file; with an empty id
 * that holds for all clusters. Ids may begin with '/'. May be called again for a
 * cluster: what was true once stays true. */
HF_MUST_USE enum hf_status hf_storage_dir_cluster(struct hf_storage_dir *dir,
                                                  struct hf_bytes cluster, bool alive,
                                                  bool unreadable);
/* Reports a file that HA metadata points to, as a URI or a path. Only the last segment
 * counts, so the storage's spelling does not matter. */
HF_MUST_USE enum hf_status hf_storage_dir_name(struct hf_storage_dir *dir, struct hf_bytes uri);
/* Reports a job or application that HA metadata knows in any form: by its plan, a
 * checkpoint, the counter or a leader. 32 hex digits. */
HF_MUST_USE enum hf_status hf_storage_dir_job(struct hf_storage_dir *dir, struct hf_bytes id);

/* Reports that the cluster itself has named this folder as its own, which proves that
 * its metadata belongs here. */
HF_MUST_USE enum hf_status hf_storage_dir_prove(struct hf_storage_dir *dir,
                                                struct hf_bytes cluster);

/* Reports a time at which the cluster ran on a service that was read. JARs and checkpoint objects
 * from after the last such time may be those of another service. */
HF_MUST_USE enum hf_status hf_storage_dir_activity(struct hf_storage_dir *dir,
                                                   struct hf_bytes cluster, uint64_t ms);
/* The same for one job of the cluster. */
HF_MUST_USE enum hf_status hf_storage_dir_run(struct hf_storage_dir *dir, struct hf_bytes cluster,
                                              struct hf_bytes job, const char *restore_path,
                                              uint64_t ms);
/* With `ended_store`, the kind of a record whose restore path must be reported. HF_NO_RECORD: any other file. */
enum hf_submission_record hf_storage_dir_compared_record(const struct hf_storage_dir *dir,
                                                         const struct hf_gc_file *file);
/* Report those of the kind HF_OWN_RECORD first. `path` is NULL if the record cannot be read. */
HF_MUST_USE enum hf_status hf_storage_dir_restore_path(struct hf_storage_dir *dir,
                                                       const struct hf_gc_file *file,
                                                       const char *path);
/* Call for each file below the folder, after the metadata was reported. The time of a referenced file counts as
 * activity of its cluster. */
HF_MUST_USE enum hf_status hf_storage_dir_show_time(struct hf_storage_dir *dir,
                                                    const struct hf_gc_file *file);

/* Call for each file below the folder, after the metadata was reported: finds the
 * clusters whose metadata names a file that is there. HF_TOO_LARGE: more clusters than
 * the limit. */
HF_MUST_USE enum hf_status hf_storage_dir_show(struct hf_storage_dir *dir,
                                               const struct hf_gc_file *file);

/* A JAR or a checkpoint object. */
struct hf_job_file {
    /* The last segment of the cluster's ID, and the size of the path before that segment. */
    char cluster[HF_GC_FILES_PATH_MAX];
    size_t above;
    char job[HF_GC_JOB_SIZE + 1]; /* "": any job of the cluster may use it */
};
/* False: the path is that of another kind of file. */
bool hf_storage_dir_job_file(const char *path, struct hf_job_file *out);
/* Whether the file is too old to be of a submission in progress, and the metadata has neither the file nor its job. */
bool hf_storage_dir_is_spare(const struct hf_storage_dir *dir, const struct hf_gc_file *file);
/* Reports a record of another store in the HF_FALLBACK_RECORDS at `uri`. `cluster` is as in hf_job_file. */
HF_MUST_USE enum hf_status hf_storage_dir_fallback(struct hf_storage_dir *dir, const char *cluster,
                                                   const char *store, const char *uri);
/* Reports that a directory which may have the only such record was not read. */
HF_MUST_USE enum hf_status hf_storage_dir_unread_fallback(struct hf_storage_dir *dir,
                                                          const char *cluster);
const struct hf_storage_dir_settings *hf_storage_dir_settings_of(const struct hf_storage_dir *dir);

/* Whether the file is a handle that no metadata references. False with `sole`. */
bool hf_storage_dir_is_stray_handle(const struct hf_storage_dir *dir,
                                    const struct hf_gc_file *file);
/* Whether the file is a referenced handle that would be the first proof for its cluster. Show it only
 * if no import wrote it, because the cluster may have stayed on its earlier HA service. False with
 * `sole`. */
bool hf_storage_dir_is_unproven_handle(const struct hf_storage_dir *dir,
                                       const struct hf_gc_file *file);
/* Whether the metadata appears to be complete for the file's cluster. Call after every file was
 * shown. */
bool hf_storage_dir_is_covered(const struct hf_storage_dir *dir, const struct hf_gc_file *file);
/* Reports a handle file for which hf_storage_dir_is_imported holds, and that is stray, or unproven
 * after all others were shown. */
HF_MUST_USE enum hf_status hf_storage_dir_import(struct hf_storage_dir *dir,
                                                 const struct hf_gc_file *file);

/* Whether the file is named like a job graph, and is too old to be of a submission in progress. */
bool hf_storage_dir_is_old_graph(const struct hf_storage_dir *dir, const struct hf_gc_file *file);
/* Reports such a file that is stray and valid. Flink deletes the graph when a job ends, so the job's HA
 * metadata was either deleted by hand, or is on a service that was not read. */
HF_MUST_USE enum hf_status hf_storage_dir_other_job(struct hf_storage_dir *dir,
                                                    const struct hf_gc_file *file);

/* The first few stores that were not read and have a record, each with one of its clusters. NULL: `index` is past them. */
struct hf_other_store {
    char id[HF_STORE_ID_DIGITS + 1];
    char cluster[64];
    char fallback[320]; /* "": the record is in this folder */
};
const struct hf_other_store *hf_storage_dir_other_store(const struct hf_storage_dir *dir,
                                                        size_t index);
/* Whether hf_storage_dir_other_job was called. */
bool hf_storage_dir_has_other_job(const struct hf_storage_dir *dir);

/* Whether a file may go. Call after every file was shown. Answers one of the HA_…
 * reasons of gc/sweep/plan.h, or FOREIGN, NO_TIME, FOLDER or EMPTY. */
enum hf_gc_reason hf_storage_dir_judge(const struct hf_storage_dir *dir,
                                       const struct hf_gc_file *file);

/* Checks the person's word in `ended` against the metadata. HF_CONFLICT: that cluster
 * has a leader, or whether it has one is not known. */
HF_MUST_USE enum hf_status hf_storage_dir_check(const struct hf_storage_dir *dir,
                                                struct hf_error *err);

#endif
