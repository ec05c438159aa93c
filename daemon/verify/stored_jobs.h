/* daemon/verify/stored_jobs.h: finds the unfinished jobs in the daemon's state, and what each would
 * recover from. These functions perform no I/O, and may run on any thread. */
#ifndef HF_DAEMON_VERIFY_STORED_JOBS_H
#define HF_DAEMON_VERIFY_STORED_JOBS_H

#include "maintenance/verify/running_job.h"
#include "rpc/jobs/job_view.h"

/* In server mode, only Flink's job result store shows whether a job without a JobMaster has ended. */
enum hf_job_absence { HF_ABSENCE_NONE, HF_ABSENCE_OF_JOBMASTER, HF_ABSENCE_OF_LEADER };

struct hf_stored_job {
    enum hf_job_source kind;
    enum hf_job_absence absence;
    struct hf_running_job job;
    /* The job graph in the metadata store, whose bytes the caller reads. blob is "": none. */
    struct hf_payload_info graph;
    /* Changes when the job is submitted again. 0: the job graph is unknown. */
    uint64_t graph_revision;
};

/* False: the job has ended or does not exist. Otherwise the caller releases
 * out->job.recovery. `id` is borrowed until then. */
bool hf_stored_job_read(struct hf_keyspace ks, const struct hf_config *config, const char *cluster,
                        const char *id, struct hf_stored_job *out);

/* Lets the check of a plugin job that no JobManager leads search for newer state than the store has. */
void hf_stored_job_seek_newer_state(struct hf_service *service, const char *cluster,
                                    struct hf_stored_job *source);

/* The same as hf_stored_job_read, from the observer's records alone, which remain after the job has ended. */
bool hf_stored_job_read_observed(struct hf_keyspace ks, const char *cluster, const char *id,
                                 struct hf_stored_job *out);

/* Writes the job whose checkpoint a key of the metadata store records. False: it is another key. */
bool hf_stored_job_of_key(struct hf_keyspace ks, const struct hf_config *config,
                          struct hf_bytes key, char cluster[HF_PATH_MAX], char id[HF_JOB_ID_SIZE]);

/* The ID of the newest checkpoint, plus one. 0: the job has no checkpoint. */
uint64_t hf_stored_job_after_newest(const struct hf_stored_job *source);
/* The storage that a check of the job reads, for struct hf_task. */
uint64_t hf_stored_job_storage(const struct hf_stored_job *source);

/* One job of a listing. */
struct hf_listed_job {
    char *cluster; /* path */
    char id[HF_JOB_ID_SIZE];
    enum hf_job_source kind;
    enum hf_job_absence absence;
    uint64_t graph_revision;
    uint64_t after_newest; /* see hf_stored_job_after_newest */
    uint64_t storage;      /* equal for jobs in one bucket or below one mount point */
};
/* As strcmp: by cluster, then by ID. */
int hf_listed_job_order(const struct hf_listed_job *job, const char *cluster, const char *id);
/* New reference: the "next" of a page that ends with this job. */
json_t *hf_listed_job_marker(const struct hf_listed_job *job);
/* Writes the cluster's path and returns the job ID. Both are "" if `marker` is none. */
const char *hf_listed_job_marker_parse(const char *marker, char cluster[HF_PATH_MAX]);
/* The labels of the job's series in the metrics. Returns `out`. */
enum { HF_LISTED_JOB_LABELS_SIZE = 1024 };
const char *hf_listed_job_labels(const struct hf_listed_job *job,
                                 char out[HF_LISTED_JOB_LABELS_SIZE]);

struct hf_job_listing {
    struct hf_listed_job *at; /* sorted */
    size_t count;
    bool is_incomplete; /* out of memory */
};
/* `out` must be zeroed. The cost grows with the number of jobs, so do not call it on the loop.
 * clusters: patterns as in hf_identity. */
void hf_stored_jobs_list(struct hf_keyspace ks, const struct hf_config *config,
                         const char *clusters, struct hf_job_listing *out);
void hf_job_listing_release(struct hf_job_listing *listing);

/* For other listings: add each candidate any number of times, and then finish. */
void hf_job_listing_add(struct hf_job_listing *l, const char *cluster, const char *id);
/* Sets the job's other members. False: the candidate is dropped. */
typedef bool (*hf_job_describe)(struct hf_keyspace ks, const struct hf_config *config,
                                struct hf_listed_job *job);
void hf_job_listing_finish(struct hf_keyspace ks, const struct hf_config *config,
                           const char *clusters, hf_job_describe describe,
                           struct hf_job_listing *l);

#endif
