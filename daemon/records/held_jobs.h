/* daemon/records/held_jobs.h: finds the plugin's jobs that the metadata store can still start, including those in a
 * quarantine or in the trash. These functions perform no I/O, and may run on any thread.
 *
 * The store can hold several copies of a job. The *place* of a copy is the path of its cluster, followed by "/former/<id>"
 * for a quarantine, or by "/trash/<id>" for an entry of the trash. An application counts as a job, and its place ends
 * with "/application", because it can have the ID of its job. */
#ifndef HF_DAEMON_RECORDS_HELD_JOBS_H
#define HF_DAEMON_RECORDS_HELD_JOBS_H

#include "daemon/verify/stored_jobs.h"
#include "gc/files.h"

struct hf_held_job {
    /* blob is "": the job has only checkpoints, or is an application. */
    struct hf_payload_info graph;
    /* Of its JARs. */
    char directory[HF_GC_FILES_PATH_MAX];
    /* The newest one, or "". */
    char checkpoint[HF_GC_FILES_PATH_MAX];
    /* The job's directory in the checkpoint directory that its cluster has registered, or "". */
    char expected_home[HF_GC_FILES_PATH_MAX];
    uint64_t registered_ms; /* of its cluster */
    bool is_application;
    /* The newest checkpoint has a checkpoint object. */
    bool has_object;
};

/* False: the place has no such job, the job has ended, or its cluster has registered no storageDir. */
bool hf_held_job_read(struct hf_keyspace ks, const char *place, const char *id,
                      struct hf_held_job *out);
/* Writes the cluster of a place. Returns whether the place is a quarantine or in the trash. */
bool hf_held_place_cluster(const char *place, struct hf_cluster_ref *out);

/* Writes the place that the copy has when it is neither quarantined nor deleted. */
void hf_held_place_active(const char *place, struct hf_cluster_ref *out);

/* As hf_stored_jobs_list for all clusters, with the place as each job's `cluster`. */
void hf_held_jobs_list(struct hf_keyspace ks, const struct hf_config *config, const char *clusters,
                       struct hf_job_listing *out);

#endif
