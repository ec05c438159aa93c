/* maintenance/roots/ha_paths.h: decides whether the HA sources explain an HA file. Private to this directory.
 *
 * A file in high-availability.storageDir is explained if a source shows its cluster running with that
 * directory, lists its job in that cluster, or points to the file. Any other file may belong to an HA
 * service that was not named, so it keeps its job, the checkpoint that it points to, and the files
 * of this checkpoint. An old copy of the daemon's store may lack jobs of a running cluster, so that cluster
 * does not explain the files from a gap (gc/store_gaps.h). A recent copy shows no gap, so the cluster does not
 * explain the recent job graphs and checkpoint objects of unlisted jobs either.
 *
 * The plugin's submission record counts as a job graph. If it names a store that was not read, only a source that runs the
 * job explains it. A job on an old plugin has no record if its daemon cannot write one, so a stopped cluster does not explain the JARs and objects from after
 * its last checkpoint: it may continue with its IDs on another daemon. */
#ifndef HF_MAINTENANCE_ROOTS_HA_PATHS_H
#define HF_MAINTENANCE_ROOTS_HA_PATHS_H

#include "maintenance/roots/stored_parts.h"

enum { HF_HA_NAME_SIZE = 256 };

/* What the path of an HA file, or of the directory of a job's JARs or objects, shows. */
struct hf_ha_path {
    enum {
        HF_HA_PATH_OTHER,
        HF_HA_PATH_JARS,
        HF_HA_PATH_OBJECTS,
        HF_HA_PATH_COMPLETED_CHECKPOINT,
        HF_HA_PATH_JOB_GRAPH
    } kind;
    char cluster[HF_HA_NAME_SIZE];
    char job[HF_GC_JOB_SIZE + 1]; /* "": only the content shows it */
    const char *name;
    /* A submission record has the kind HF_HA_PATH_JOB_GRAPH. */
    enum hf_submission_record record;
    /* The job has the submission record of a store that was not read, or the directory may contain it. */
    bool is_foreign;
    /* The URI or path up to the cluster's name. */
    struct hf_bytes directory;
    /* The directory above that one if it is HF_FALLBACK_RECORDS. Otherwise empty. */
    struct hf_bytes fallback;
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

/* The result points into `path`. */
struct hf_ha_path hf_ha_path_of(const struct hf_stored_roots *stored, const char *path);
/* Looks up the file's time if the answer of hf_ha_path_is_unexplained depends on it. False: no memory. */
bool hf_ha_path_date(struct hf_stored_roots *stored, const char *uri, struct hf_ha_path *ha);
/* An undated file counts as unexplained if it may be. */
bool hf_ha_path_is_unexplained(const struct hf_stored_roots *stored, const struct hf_ha_path *ha);

bool hf_ha_path_is_of_listed_job(const struct hf_stored_roots *stored, const struct hf_ha_path *ha);
/* Whether a source runs the job in this cluster's directory. */
bool hf_ha_path_is_of_running_job(const struct hf_stored_roots *stored,
                                  const struct hf_ha_path *ha);
bool hf_ha_path_is_of_listed_cluster(const struct hf_stored_roots *stored,
                                     const struct hf_ha_path *ha);
/* Whether a source shows the cluster running, lists the job, or has recorded its end. */
bool hf_ha_path_is_of_known_cluster(const struct hf_stored_roots *stored,
                                    const struct hf_ha_path *ha);

#endif
