/* daemon/monitor/flink_status.h: reads what a JobManager's REST interface says of its jobs and
 * their checkpoints, for store/observed.h. Pure. The answers are not trusted: lists, texts and
 * numbers are bounded, and an answer of another form is HF_FOREIGN.
 *
 * A JobManager keeps the last few checkpoints only, and forgets all when it ends. What is read here
 * is therefore one look; store/observed.h puts looks together into a history. Times are by the
 * JobManager's clock, which may differ from ours: they are compared with each other alone.
 *
 * The parsers that return bool leave `out` as it was when they return false, except
 * hf_flink_rest_config_parse, which then sets the defaults. */
#ifndef HF_DAEMON_MONITOR_FLINK_STATUS_H
#define HF_DAEMON_MONITOR_FLINK_STATUS_H

#include "store/observed.h"

/* One row of the overview. Longer texts are cut between two characters. */
struct hf_flink_job {
    char id[HF_JOB_ID_SIZE];
    char name[256];
    char state[24];      /* RUNNING, FAILED, … as Flink writes it */
    uint64_t started_ms; /* all times: since 1970, by the JobManager's clock */
    uint64_t ended_ms;   /* 0: it runs */
};

/* GET /jobs/overview. Release it after HF_OK. */
struct hf_flink_jobs {
    struct hf_flink_job *jobs;
    size_t count;
    size_t more; /* jobs left out: above HF_OBSERVED_JOBS_MAX, or without a valid id */
};
HF_MUST_USE enum hf_status hf_flink_jobs_parse(struct hf_bytes body, struct hf_flink_jobs *out,
                                               struct hf_error *err);
void hf_flink_jobs_release(struct hf_flink_jobs *jobs);

/* GET /jobs/<id>/checkpoints. The counts are those of this life of the JobManager. All paths are
 * borrowed from `owner` and valid until the release. */
struct hf_flink_checkpoints {
    uint64_t completed;
    uint64_t failed;
    size_t history; /* entries in the JobManager's history */
    /* of those, how many were understood: the first ones of `entries` */
    size_t shown;
    /* those, newest first, then the latest checkpoint and savepoint, perhaps twice */
    struct hf_observed_checkpoint *entries;
    size_t count;
    uint64_t restored_id; /* checkpoint that the job was restored from; 0 without a path: none */
    bool restored_savepoint;
    struct hf_bytes restored_path;
    /* failed since the last completed one, as far as the history goes */
    uint64_t failures_in_a_row;
    void *owner; /* private: holds the texts of all entries */
};
HF_MUST_USE enum hf_status hf_flink_checkpoints_parse(struct hf_bytes body,
                                                      struct hf_flink_checkpoints *out,
                                                      struct hf_error *err);
void hf_flink_checkpoints_release(struct hf_flink_checkpoints *checkpoints);
/* Mean time between completed checkpoints in milliseconds; 0: the history has fewer than two. */
uint64_t hf_flink_checkpoints_spacing(const struct hf_flink_checkpoints *checkpoints);
/* The newest completed checkpoint, by its id; NULL: none is known. Borrowed until the release. May
 * be a savepoint, and may have been discarded. */
const struct hf_observed_checkpoint *hf_flink_checkpoints_newest(
    const struct hf_flink_checkpoints *checkpoints);

/* GET /jobs/<id>/checkpoints/config: when checkpoints are made, and whether they stay after the end
 * of the job. */
struct hf_flink_checkpoint_config {
    uint64_t interval_ms; /* 0: no periodic checkpoints */
    bool retains;         /* they stay when the job is canceled */
    bool retains_failed;  /* and when it fails */
};
bool hf_flink_checkpoint_config_parse(struct hf_bytes body, struct hf_flink_checkpoint_config *out);

/* GET /jobs/<id>/metrics?get=numRestarts: how often the job was restarted. */
bool hf_flink_restarts_parse(struct hf_bytes body, uint64_t *out);
/* GET /config: Flink's version, e.g. "1.20.1". */
bool hf_flink_version_parse(struct hf_bytes body, char out[64]);
/* GET /jobmanager/config: what limits the answers about checkpoints. A job has to be looked at
 * before so many further checkpoints were made as `history` says, or some are never seen. */
struct hf_flink_rest_config {
    /* web.checkpoints.history: how many are shown, from 1 on; 10 when it is not set */
    uint64_t history;
    /* Greatest age of an answer about checkpoints: the JobManager caches it for this time. */
    uint64_t stale_ms;
    uint64_t owner; /* a hash of the UID of the FlinkDeployment; 0: there is none */
};
bool hf_flink_rest_config_parse(struct hf_bytes body, struct hf_flink_rest_config *out);

#endif
