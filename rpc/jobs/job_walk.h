/* rpc/jobs/job_walk.h: walks over the jobs of all clusters: first those on the plugin, then those on
 * the ZooKeeper-compatible endpoint, then those that are only observed. Failed jobs without HA
 * metadata follow on request, because clients decide deletions from the other three. */
#ifndef HF_RPC_JOBS_JOB_WALK_H
#define HF_RPC_JOBS_JOB_WALK_H

#include "rpc/jobs/cluster_range.h"
#include "rpc/jobs/job_view.h"

enum { HF_JOB_MARKER_SIZE = HF_PATH_MAX + 96 };

/* Set the first seven fields and zero the others. */
struct hf_job_walk {
    struct hf_service *service;
    struct hf_keyspace ks;
    const char *clusters; /* patterns as in hf_identity */
    const char *ns;       /* only this namespace; NULL or "": all */
    const char *name;     /* only clusters with this ID; NULL or "": all */
    const char *job;      /* only jobs with this ID; NULL or "": all */
    bool includes_failed;
    /* The current job. */
    struct hf_job_cluster cluster;
    char id[HF_JOB_ID_SIZE];
    enum hf_job_source source;
    /* private */
    struct hf_cluster_ref ref;
    bool is_in_cluster;
    bool has_range;
    struct hf_cluster_range range;
};

enum hf_job_step { HF_JOB_FOUND, HF_JOB_NOT_YET, HF_JOBS_ENDED };
/* Advances by at most one job or one cluster. */
enum hf_job_step hf_job_walk_step(struct hf_job_walk *walk);
/* Skips the rest of the current cluster. HF_JOB_FOUND: walk->cluster is the next one. */
enum hf_job_step hf_job_walk_cluster_step(struct hf_job_walk *walk);
/* Writes the position of the current job as text for a query parameter. */
void hf_job_walk_marker(const struct hf_job_walk *walk, char out[HF_JOB_MARKER_SIZE]);
/* Makes a new walk continue after that position. False: the text is not a marker. */
bool hf_job_walk_resume(struct hf_job_walk *walk, const char *marker);

#endif
