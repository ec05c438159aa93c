/* GET /metrics: the figures of the port, the log, the webhook and the quotas, and all that the
 * parts of the daemon have to add. */
#include "daemon/daemon_parts.h"

#include "base/metric.h"
#include "daemon/capacity.h"
#include "rpc/access.h"
#include "store/clusters.h"

#include <inttypes.h>
#include <string.h>

/* Namespaces that get series of their quotas, so that a scrape has a bounded cost. */
enum { NAMESPACES_MAX = 1000 };

static void rpc_metrics(const struct hf_rpc *server, struct hf_buf *out)
{
    struct hf_rpc_stats rpc;

    hf_rpc_stats(server, &rpc);
    hf_metric(out, "holdfast_streams", "Number of open event streams and watches on the HTTP port.",
              rpc.streams);
    hf_metric(out, "holdfast_connections", "Number of open connections on the HTTP port.",
              rpc.http.connections);
    hf_metric(out, "holdfast_requests_total", "Number of HTTP requests received.",
              rpc.http.requests);
    hf_metric(out, "holdfast_requests_http2_total",
              "Number of HTTP/2 requests. Always 0, because the daemon supports only HTTP/1.1.", 0);
    hf_metric(out, "holdfast_requests_bad_total",
              "Number of HTTP requests rejected before routing, such as malformed requests.",
              rpc.http.bad_requests);
    hf_metric(out, "holdfast_connections_refused_total",
              "Number of HTTP connections closed because a connection limit was reached.",
              rpc.http.refused);
    hf_metric(out, "holdfast_requests_throttled_total",
              "Number of times an HTTP connection was delayed because its client address exceeded "
              "limit.requests-per-second.",
              rpc.http.throttled);
    hf_metric(out, "holdfast_handshakes_failed_total",
              "Number of failed TLS handshakes on the HTTP port.", rpc.http.handshakes_failed);
    hf_metric(out, "holdfast_calls_waiting",
              "Number of HTTP requests waiting for the metadata store.", rpc.calls_waiting);
    hf_metric(out, "holdfast_owner_quarantines_total",
              "Number of times a cluster changed its owner and the previous owner's jobs were "
              "quarantined.",
              rpc.owner_quarantines);
    hf_metric(out, "holdfast_owner_adoptions_total",
              "Number of times a cluster's current owner adopted the jobs of a previous owner.",
              rpc.owner_adoptions);
    hf_metric(out, "holdfast_owner_refusals_total",
              "Number of sessions rejected because a JobManager of another owner of the cluster "
              "was still running.",
              rpc.owner_refusals);
    hf_metric_head(out, "holdfast_answers_total", "Number of HTTP API responses, by status.");
    for (int i = 0; i < HF_STATUS_COUNT; i++)
        hf_metric_sample(out, "holdfast_answers_total", "status", hf_status_name((enum hf_status)i),
                         rpc.answers[i]);
}

struct hf_probe_counts hf_daemon_probes(const struct hf_daemon *d)
{
    struct hf_probe_counts counts = hf_zookeeper_port_probes(d->door);
    struct hf_rpc_stats rpc;

    hf_rpc_stats(d->rpc, &rpc);
    counts.reachable += rpc.probes.reachable;
    counts.unreachable += rpc.probes.unreachable;
    return counts;
}

static void probe_metrics(struct hf_probe_counts counts, struct hf_buf *out)
{
    hf_metric_head(
        out, "holdfast_jobmanager_probes",
        "Number of connected JobManagers, by whether this replica can probe their RPC port.");
    hf_metric_sample(out, "holdfast_jobmanager_probes", "state", "reachable", counts.reachable);
    hf_metric_sample(out, "holdfast_jobmanager_probes", "state", "unreachable", counts.unreachable);
}

static void journal_metrics(const struct hf_journal *journal, struct hf_buf *out)
{
    struct hf_journal_stats stats;
    uint64_t revision;
    struct hf_keyspace ks = hf_journal_confirmed(journal, &revision);

    hf_journal_stats(journal, &stats);
    hf_metric(out, "holdfast_epoch",
              "Epoch of the metadata log as known to this replica. The epoch increases whenever a "
              "replica becomes leader.",
              hf_journal_epoch(journal));
    hf_metric(out, "holdfast_revision_total",
              "Number of transactions committed since the metadata store was created.", revision);
    hf_metric(out, "holdfast_entries",
              "Number of keys in the HA metadata that this replica holds in memory.", ks.count);
    hf_metric(out, "holdfast_state_bytes",
              "Size in bytes of the keys and values of the HA metadata that this replica holds in "
              "memory.",
              ks.bytes);
    hf_metric(
        out, "holdfast_records_written_total",
        "Number of records written to the metadata log. A record contains a batch of transactions.",
        stats.records_written);
    hf_metric(out, "holdfast_transactions_written_total",
              "Number of transactions written to the metadata log.", stats.txns_written);
    hf_metric(out, "holdfast_record_bytes_total", "Bytes of records written to the metadata log.",
              stats.bytes_written);
    hf_metric(out, "holdfast_creates_retried_total",
              "Number of retried writes of a record to the metadata log.", stats.creates_retried);
    hf_metric(out, "holdfast_proofs_total",
              "Number of reads from the metadata store made to confirm that this replica is still "
              "the leader.",
              stats.proofs);
    hf_metric(out, "holdfast_snapshots_total", "Number of snapshots written to the metadata store.",
              stats.snapshots);
}

/* Allowed, warned, refused. */
static void admission_metrics(const uint64_t answers[3], struct hf_buf *out)
{
    static const char *const words[] = {"allowed", "warned", "refused"};

    hf_metric_head(out, "holdfast_admissions_total",
                   "Number of admission webhook requests, by decision.");
    for (int i = 0; i < 3; i++)
        hf_metric_sample(out, "holdfast_admissions_total", "answer", words[i], answers[i]);
}

/* The samples of one namespace; "" is the whole installation. A quota without a limit has none
 * among the limits. */
static void quota_print(struct hf_buf *out, const char *name, const char *ns,
                        const struct hf_quota_use *uses, int count, bool is_limit)
{
    char label[2 * HF_NAME_MAX + 1];

    hf_metric_label(ns, label, sizeof label);
    for (int i = 0; i < count; i++) {
        if (!is_limit || uses[i].limit > 0)
            hf_buf_append_format(out, "%s{flink_namespace=\"%s\",quota=\"%s\"} %" PRIu64 "\n", name,
                                 label, uses[i].what, is_limit ? uses[i].limit : uses[i].used);
    }
}

/* One of the two metrics of quotas. All samples of a metric have to stand together, so the
 * namespaces are gone through for each. One is shown only to callers that may see all of its
 * clusters, and the whole installation, with an empty namespace as its label, to those that may see
 * everything. False: all namespaces have been printed. */
static bool quotas_step(const struct hf_daemon *d, struct hf_metrics_cursor *cursor,
                        const char *name, bool is_limit, struct hf_buf *out)
{
    const struct hf_quotas *quotas = &d->service.quotas;
    struct hf_capacity capacity[HF_CAPACITY_COUNT];
    struct hf_quota_use uses[HF_QUOTA_MAX];
    char ns[HF_NAME_MAX + 1];
    char cluster[HF_NAME_MAX + 1];

    if (cursor->ref.path[0] == '\0' && strcmp(cursor->clusters, "*") == 0) {
        hf_quota_uses(cursor->ks, quotas, NULL, uses);
        quota_print(out, name, "", uses, HF_QUOTA_MAX, is_limit);
        hf_capacity_get(&d->service, d->door, capacity);
        for (int i = 0; i < HF_CAPACITY_COUNT; i++)
            quota_print(out, name, "", &capacity[i].use, 1, is_limit);
    }
    if (cursor->namespaces == NAMESPACES_MAX || !hf_namespace_next(cursor->ks, &cursor->ref)) {
        cursor->namespaces = 0;
        cursor->ref.path[0] = '\0';
        return false;
    }
    if (hf_cluster_ref_names(cursor->ref.path, ns, cluster, sizeof ns) &&
        hf_clusters_fit(cursor->clusters, ns, "*")) {
        hf_quota_uses(cursor->ks, quotas, cursor->ref.path, uses);
        quota_print(out, name, ns, uses, HF_QUOTA_MAX, is_limit);
        cursor->namespaces++;
    }
    return true;
}

/* The figures that cost the same in any installation. */
static void counter_metrics(struct hf_daemon *d, struct hf_buf *out)
{
    hf_metric(out, "holdfast_leader", "1 if this replica is the leader, otherwise 0.", d->leads);
    hf_metric(out, "holdfast_sessions", "Number of open JobManager sessions.",
              hf_sessions_count(d->service.sessions));
    rpc_metrics(d->rpc, out);
    probe_metrics(hf_daemon_probes(d), out);
    journal_metrics(hf_replica_journal(d->replica), out);
    hf_blob_meter_print(&d->meter, out);
    hf_cpu_budget_metrics(&d->cpu, out);
    hf_zookeeper_port_metrics(d->door, out);
    admission_metrics(d->admissions, out);
}

bool hf_daemon_metrics(struct hf_service *service, struct hf_metrics_cursor *cursor,
                       struct hf_buf *out)
{
    enum {
        COUNTERS,
        COLLECTOR,
        SURVEYOR,
        CHECKER,
        MIRRORER,
        OBSERVER,
        SCANNER,
        ALERTS,
        USED,
        LIMITS,
        PARTS
    };
    struct hf_daemon *d = hf_daemon_of(service);
    bool begins = cursor->ref.path[0] == '\0';

    switch (cursor->part) {
    case COUNTERS:
        counter_metrics(d, out);
        hf_runner_metrics(d->runner, out);
        break;
    case COLLECTOR:
        hf_collector_metrics(d->collector, cursor->clusters, out);
        hf_recorder_metrics(d->recorder, cursor->clusters, out);
        break;
    case SURVEYOR:
        hf_surveyor_metrics(d->surveyor, cursor->clusters, out);
        break;
    case CHECKER:
        hf_checker_metrics(d->checker, cursor->clusters, out);
        break;
    case MIRRORER:
        hf_mirrorer_metrics(d->mirrorer, cursor->clusters, out);
        break;
    case OBSERVER:
        hf_observer_metrics(d->observer, cursor->clusters, out);
        break;
    case SCANNER:
        hf_scanner_metrics(d->scanner, out);
        break;
    case ALERTS:
        hf_alerts_metrics(d->alerts, cursor->clusters, out);
        break;
    case USED:
        if (begins)
            hf_metric_head(
                out, "holdfast_quota_used",
                "Quota usage of a namespace, or of the installation if flink_namespace is "
                "empty. In bytes for the quotas state and graphs, otherwise a count.");
        if (quotas_step(d, cursor, "holdfast_quota_used", false, out))
            return true;
        break;
    default:
        if (begins)
            hf_metric_head(
                out, "holdfast_quota_limit",
                "Quota limit of a namespace, or of the installation if flink_namespace is empty. "
                "In bytes "
                "for the quotas state and graphs, otherwise a count. Absent if unlimited.");
        if (quotas_step(d, cursor, "holdfast_quota_limit", true, out))
            return true;
    }
    return ++cursor->part < PARTS;
}
