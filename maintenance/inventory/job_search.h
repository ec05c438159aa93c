/* maintenance/inventory/job_search.h: finds the runs of the job that a user names, in all sources, and
 * gives one answer for them.
 *
 * 1. Set the first members, and zero the others.
 * 2. Have each source of inventory.h visit its jobs, and pass them to hf_job_search_add.
 * 3. Call hf_job_search_storage, or only hf_job_search_directory.
 * 4. Call hf_job_search_answer.
 *
 * The inventory's `visit` must call hf_job_search_add. All calls block. */
#ifndef HF_MAINTENANCE_INVENTORY_JOB_SEARCH_H
#define HF_MAINTENANCE_INVENTORY_JOB_SEARCH_H

#include "maintenance/inventory/succession.h"
#include "maintenance/inventory/yarn_names.h"

struct hf_job_search {
    struct hf_inventory *inventory;
    /* A job's name, its ID or six or more digits of that. Without `cluster`, also the name of a cluster,
     * of a YARN application, of an operator's resource, or of the directory that contains the job's. NULL: any job. */
    const char *name;
    /* "CLUSTER" or "NAMESPACE/CLUSTER", or NULL. */
    const char *cluster;
    /* A job in a mirror must be of this namespace. NULL: of any. hf_daemon_search sets it. */
    const char *namespace_;
    /* For hf_advise. */
    const char *folder;
    /* Why a source that may have runs of the job was not read. */
    struct hf_error unread;
    /* Names that contain `name` or are spelled nearly like it: "'a' or 'b'". */
    char similar[200];

    struct hf_found_run **runs;
    size_t count;
    /* Private: {"namespace/cluster job": true} of the runs that continue a matching one. */
    json_t *successors;
    /* Private: that of hf_job_search_directory. */
    const char *directory;
    /* Private. */
    struct hf_yarn_names yarn;
};

/* Advises the job, and keeps it, if it matches and is new. */
void hf_job_search_add(struct hf_job_search *search, struct hf_inventory_job *job);

/* Selects the matching jobs from the entries of GET /v1/jobs, after inventory->runs is loaded. Returns a new
 * object with, for each cluster, {namespace, cluster, ha, jobs}. `jobs` is for hf_inventory.jobs. */
json_t *hf_job_search_select(struct hf_job_search *search, const json_t *jobs);
/* Visits the matching runs that only inventory->runs has. */
void hf_job_search_records(struct hf_job_search *search, const struct hf_daemon_api *api);

/* Visits the matching jobs in the roots and mirrors of inventory->index that no other source has. */
void hf_job_search_storage(struct hf_job_search *search);
/* Visits the matching jobs below a directory, including those in the trash. A mirrored job whose own
 * directory is elsewhere is advised from the mirror alone. */
HF_MUST_USE enum hf_status hf_job_search_directory(struct hf_job_search *search,
                                                   const char *directory, struct hf_error *err);

/* *out is a new entry of answer.h, with "runs", "outcome" and, if runs[0]->advice.status is HF_OK, "path". That
 * advice is then the job's. HF_NOT_FOUND: no job matches. HF_CONFLICT: unrelated jobs do; *out then has
 * only "runs", "outcome" and "reason". */
HF_MUST_USE enum hf_status hf_job_search_answer(struct hf_job_search *search, json_t **out,
                                                struct hf_error *err);
void hf_job_search_release(struct hf_job_search *search);

/* Whether the text can be a job ID or its beginning, in either case. */
bool hf_may_be_job_id(const char *text);

#endif
