/* cli/common/names.h: resolves the names of clusters and jobs that users type. */
#ifndef HF_CLI_COMMON_NAMES_H
#define HF_CLI_COMMON_NAMES_H

#include "cli/common/cli.h"

/* A cluster, as every command names it: CLUSTER, NAMESPACE/CLUSTER, or /CLUSTER as Flink writes a
 * cluster-id. */
struct hf_cli_cluster {
    char namespace_[256];
    /* By the name, -n, the environment or the context. */
    bool namespace_is_given;
    /* Points into the text. It may contain slashes, as on ZooKeeper. */
    const char *id;
};

/* False: the namespace is too long, or the id is empty. */
bool hf_cli_cluster_parse(const struct hf_cli *cli, const char *text, struct hf_cli_cluster *out);

/* "NAMESPACE/CLUSTER" of a name as typed. Returns `out`. */
const char *hf_cli_cluster_name(const struct hf_cli *cli, const char *text,
                                char out[HF_CLI_CELL_SIZE]);
/* Reports -n as unused (hf_cli_unused) if the name is in another namespace. */
HF_MUST_USE enum hf_status hf_cli_namespace_check(const struct hf_cli *cli, const char *text,
                                                  struct hf_error *err);

/* "/v1/clusters/<ns>/<cluster>" of `cluster` or `ns/cluster`; without a
 * namespace that of -n counts. False: a name is empty, or the path too long. */
bool hf_cli_cluster_path(const struct hf_cli *cli, const char *cluster, char *out, size_t size);
/* The same for a cluster that the daemon may observe. On ZooKeeper its id may contain slashes, so
 * the daemon is first queried for a cluster with the whole name as its id. Otherwise the name
 * is compared with -n. */
HF_MUST_USE enum hf_status hf_cli_observed_path(struct hf_cli *cli, const char *name,
                                                char path[HF_CLI_PATH_MAX], struct hf_error *err);
/* The same of an entry of a list, by its members "namespace" and "cluster". */
bool hf_cli_entry_path(const struct hf_cli *cli, const json_t *entry, char *out, size_t size);
/* Asks the daemon for the cluster that was typed, so that a slip in its name is no empty answer.
 * *out_cluster is the caller's. HF_INVALID: it is no name; HF_NOT_FOUND; as hf_cli_get. */
enum hf_status hf_cli_get_cluster(struct hf_cli *cli, const char *name, json_t **out_cluster,
                                  struct hf_error *err);

enum { HF_CLI_JOB_SIZE = 33 };
/* Resolves a JOB argument: an ID in either case, a prefix of an ID, or the job's exact name. *job
 * then is `out`. Text that is neither an ID nor a known name stays as it is, for the caller to
 * reject. HF_NOT_FOUND: no ID has this prefix. HF_INVALID: several jobs match. */
HF_MUST_USE enum hf_status hf_cli_job_complete(struct hf_cli *cli, const char *cluster,
                                               const char **job, char out[HF_CLI_JOB_SIZE],
                                               struct hf_error *err);

/* For dry runs: HF_EXISTS if the cluster at `path` has a job graph or checkpoints of the job. The
 * daemon does not restore or adopt a job over such data. */
HF_MUST_USE enum hf_status hf_cli_job_expect_absent(struct hf_cli *cli, const char *path,
                                                    const char *job, struct hf_error *err);

/* The JobManager that leads the cluster of this path, as GET /v1/leaders lists it; the caller's.
 * NULL: there is none. */
HF_MUST_USE enum hf_status hf_cli_leader_of(struct hf_cli *cli, const char *cluster,
                                            json_t **out_leader, struct hf_error *err);

/* The array of GET /v1/jobs, which the caller owns. A filter may be NULL. HF_NOT_FOUND: the daemon
 * is older than that route. */
HF_MUST_USE enum hf_status hf_cli_jobs_get(struct hf_cli *cli, const char *namespace_,
                                           const char *cluster, json_t **out_jobs,
                                           struct hf_error *err);
/* For display: also the jobs that have failed recently and have no HA metadata left. */
HF_MUST_USE enum hf_status hf_cli_jobs_get_with_failed(struct hf_cli *cli, const char *namespace_,
                                                       const char *cluster, json_t **out_jobs,
                                                       struct hf_error *err);
/* New reference: the jobs of a cluster that is observed or uses the ZooKeeper-compatible endpoint.
 * NULL: the daemon lists none. */
json_t *hf_cli_unregistered_jobs(struct hf_cli *cli, const char *cluster);

/* The job's state. An older daemon reports a job without a leader as "running", which this function
 * corrects. */
const char *hf_cli_job_state(const json_t *job, bool led);

#endif
