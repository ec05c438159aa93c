/* daemon/orphans/scanner.h: scans every orphans.interval for Flink clusters that are not on Holdfast,
 * and for the HA metadata that clusters have left behind. It keeps the last result for the routes, the
 * metrics and the admission webhook. docs/concepts/orphans.md has the rules.
 *
 * Every replica scans, because an API server may send the webhook's requests to any replica. Only the
 * leader cleans up, and only with orphans.policy: clean or quarantine. */
#ifndef HF_DAEMON_ORPHANS_SCANNER_H
#define HF_DAEMON_ORPHANS_SCANNER_H

#include "daemon/tasks/runner.h"

struct hf_scanner;

/* The first scan starts at once. door_port: where this daemon serves ZooKeeper's clients while it
 * leads, or 0. If orphans.zookeeper.quorum is that port, it is scanned while this replica leads, with
 * door_identity (hf_zookeeper_port_identity), which is copied. The runner frees the scanner. NULL: no
 * memory. */
struct hf_scanner *hf_scanner_new(uv_loop_t *loop, struct hf_runner *runner,
                                  struct hf_service *service, int door_port,
                                  const char *door_identity);

/* On the leader, for each cluster with a failover history in turn. If it runs on YARN, the scans include
 * the ResourceManager from now on, and a recent change of its leader brings the next scan forward. */
void hf_scanner_note_cluster(struct hf_scanner *scanner, struct hf_keyspace ks,
                             const char *cluster_path);

/* On the leader, in each round over all clusters: the scans search for the workloads of the clusters that
 * have unfinished jobs and no leader. See workloads.h. */
void hf_scanner_begin_round(struct hf_scanner *scanner);
void hf_scanner_note_leaderless(struct hf_scanner *scanner, const struct hf_job_cluster *cluster);
enum hf_workload hf_scanner_workload(const struct hf_scanner *scanner,
                                     const struct hf_job_cluster *cluster);
json_t *hf_scanner_result_stores(const struct hf_scanner *scanner, const char *cluster_path);

/* New reference: the body of GET /v1/orphans. NULL: no memory. */
json_t *hf_scanner_report(const struct hf_scanner *scanner);
/* The cluster as the last complete scan saw it. Borrowed until the loop turns. NULL: it was
 * not seen. */
const json_t *hf_scanner_find(const struct hf_scanner *scanner, const char *ns,
                              const char *cluster);
/* The orphaned clusters and the pairs of the last complete scan, as arrays. Borrowed until the loop
 * turns. NULL: there is no such look. */
const json_t *hf_scanner_orphans(const struct hf_scanner *scanner);
const json_t *hf_scanner_pairs(const struct hf_scanner *scanner);
/* Whether the last complete scan is fresh: not older than three intervals. When it is not,
 * the absence of a cluster means nothing, and the webhook refuses none. */
bool hf_scanner_knows(const struct hf_scanner *scanner);
/* Appends Prometheus text, holdfast_orphans_*. The counts are of all namespaces. */
void hf_scanner_metrics(const struct hf_scanner *scanner, struct hf_buf *out);

#endif
