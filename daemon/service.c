/* What the rest of the process may ask of the daemon: the functions of struct hf_service_ops, whose
 * contracts are in rpc/service.h. rpc/ may not include daemon/, and the daemon's own parts
 * (collector, observer, alerts, door) use the same functions, so tests can give each of them a
 * small service.
 *
 * Many only forward to a part of the daemon, so that no part needs struct hf_daemon. State is read
 * as it is *pending*, to build a transaction on, or as it is *confirmed*, to be shown. */
#include "daemon/daemon_parts.h"

#include "base/version.h"
#include "daemon/gc/same_id_jobs.h"
#include "loop/clock.h"
#include "store/catalog_deletion.h"

#include <string.h>
#include <sys/resource.h>

static bool service_leads(struct hf_service *service)
{
    return hf_daemon_of(service)->leads;
}

/* While the daemon stops, the candidate may be closed already. */
static const char *service_leader(struct hf_service *service)
{
    struct hf_daemon *d = hf_daemon_of(service);

    if (d->leads)
        return d->address;
    return d->candidate != NULL ? hf_candidate_leader(d->candidate) : NULL;
}

static const char *service_leader_ip(struct hf_service *service)
{
    struct hf_daemon *d = hf_daemon_of(service);
    const char *leader = service_leader(service);

    return leader != NULL && d->candidate != NULL ? hf_candidate_ip_of(d->candidate, leader) : NULL;
}

static enum hf_succession service_succession(struct hf_service *service)
{
    struct hf_daemon *d = hf_daemon_of(service);

    return d->leads || d->stopping ? HF_SUCCESSION_NONE : hf_candidate_succession(d->candidate);
}

static struct hf_keyspace service_pending(struct hf_service *service)
{
    return hf_journal_pending(hf_replica_journal(hf_daemon_of(service)->replica), NULL);
}

static struct hf_keyspace service_confirmed(struct hf_service *service, uint64_t *out_revision)
{
    return hf_journal_confirmed(hf_replica_journal(hf_daemon_of(service)->replica), out_revision);
}

static void service_submit(struct hf_service *service, struct hf_submission *submission)
{
    struct hf_daemon *d = hf_daemon_of(service);
    uint64_t revision;

    if (d->mirrorer != NULL && d->leads && submission->txn != NULL) {
        const struct hf_keyspace ks = hf_journal_pending(hf_replica_journal(d->replica), &revision);
        hf_mirrorer_note(d->mirrorer, submission->txn, ks, revision);
    }
    hf_replica_submit(d->replica, submission);
}

static void service_kick(struct hf_service *service)
{
    hf_daemon_sessions_kick(hf_daemon_of(service));
}

static uint64_t service_now(struct hf_service *service)
{
    (void)service;
    return hf_clock_now_ms();
}

static uint64_t service_wall(struct hf_service *service)
{
    (void)service;
    return hf_clock_wall_ms();
}

/* Sessions are renewed from the last moment at which this replica is known to have led, not
 * from the present one: another replica may have taken over in between and have made promises
 * of its own. */
static uint64_t service_proof(struct hf_service *service)
{
    return hf_candidate_proof_ms(hf_daemon_of(service)->candidate, service_now(service));
}

static void service_random(struct hf_service *service, void *out, size_t size)
{
    (void)service;
    hf_random_bytes(out, size);
}

/* For POST /v1/step-down. Answers at once; the lead ends when the drain is over. On a standby
 * there is nothing to do. */
static enum hf_status service_step_down(struct hf_service *service, struct hf_error *err)
{
    struct hf_daemon *d = hf_daemon_of(service);

    if (strcmp(d->config->election, "standalone") == 0)
        return hf_error_set(err, HF_CONFLICT,
                            "cannot step down: a standalone daemon (election: standalone) has no "
                            "standby to take over; nothing was done");
    if (d->leads && !d->stopping)
        hf_daemon_step_down(d);
    return HF_OK;
}

/* The body of GET /v1/status. */
static json_t *service_status(struct hf_service *service)
{
    struct hf_daemon *d = hf_daemon_of(service);
    const struct hf_journal *journal = hf_replica_journal(d->replica);
    struct hf_journal_stats stats;
    struct hf_rpc_stats rpc;
    struct rusage usage;
    uint64_t revision;
    char store_id[33];
    struct hf_keyspace ks = hf_journal_confirmed(journal, &revision);

    hf_journal_stats(journal, &stats);
    hf_rpc_stats(d->rpc, &rpc);
    getrusage(RUSAGE_SELF, &usage);
    hf_hex_encode(d->store.id.bytes, sizeof d->store.id.bytes, store_id);
    json_t *status = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s?, s:I, s:I, s:I, s:s, s:s, s:I, s:s, s:s, s:s?, s:I, s:I, "
        "s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}",
        "name", d->config->replica_name, "version", HF_VERSION, "version_suffix",
        hf_version_suffix(), "commit", hf_version_commit(), "state",
        hf_journal_state_name(hf_journal_state(journal)), "leader", service_leader(service),
        "epoch", (json_int_t)hf_journal_epoch(journal), "revision", (json_int_t)revision,
        "started_ms", (json_int_t)d->started_wall_ms, "store", d->config->store, "store_id",
        store_id, "store_made_ms", (json_int_t)d->store.made_ms, "election", d->config->election,
        "address", d->address, "store_error",
        d->meter.failed.status != HF_OK ? d->meter.failed.text : NULL, "leads_since_ms",
        (json_int_t)(d->leads ? d->leads_since_ms : 0), "now_ms", (json_int_t)hf_clock_wall_ms(),
        "sessions", (json_int_t)hf_sessions_count(d->service.sessions), "streams",
        (json_int_t)rpc.streams, "connections", (json_int_t)rpc.http.connections, "clusters",
        (json_int_t)hf_clusters_count(ks), "entries", (json_int_t)ks.count, "bytes",
        (json_int_t)ks.bytes, "records_written", (json_int_t)stats.records_written, "txns_written",
        (json_int_t)stats.txns_written, "bytes_written", (json_int_t)stats.bytes_written, "proofs",
        (json_int_t)stats.proofs, "snapshots", (json_int_t)stats.snapshots, "records_removed",
        (json_int_t)stats.records_removed, "queue", (json_int_t)stats.queue, "memory_peak_bytes",
        (json_int_t)usage.ru_maxrss * 1024);
    if (service_leader_ip(service) != NULL)
        json_object_set_new(status, "leader_ip", json_string(service_leader_ip(service)));
    struct hf_probe_counts probes = hf_daemon_probes(d);
    if (d->config->session_proof_of_death)
        json_object_set_new(status, "probes",
                            json_pack("{s:I, s:I}", "reachable", (json_int_t)probes.reachable,
                                      "unreachable", (json_int_t)probes.unreachable));
    hf_zookeeper_port_status(d->door, status);
    return status;
}

static json_t *service_orphans(struct hf_service *service)
{
    return hf_scanner_report(hf_daemon_of(service)->scanner);
}

static enum hf_workload service_workload(struct hf_service *service,
                                         const struct hf_job_cluster *cluster)
{
    return hf_scanner_workload(hf_daemon_of(service)->scanner, cluster);
}

static void service_workload_wanted(struct hf_service *service,
                                    const struct hf_job_cluster *cluster)
{
    hf_scanner_note_leaderless(hf_daemon_of(service)->scanner, cluster);
}

static void service_admission_scan(struct hf_service *service, struct hf_admission_query *query)
{
    hf_admission_scans_start(hf_daemon_of(service)->admission_scans, query);
}

static const struct hf_znode_users *service_znode_users(struct hf_service *service)
{
    return hf_zookeeper_port_users(hf_daemon_of(service)->door);
}

static void service_znodes_edit(struct hf_service *service, struct hf_znode_edit *edit)
{
    hf_zookeeper_port_edit(hf_daemon_of(service)->door, edit);
}

static void service_admitted(struct hf_service *service, bool refused, bool warned)
{
    hf_daemon_of(service)->admissions[refused ? 2 : warned ? 1 : 0]++;
}

static json_t *service_alerts(struct hf_service *service)
{
    return hf_alerts_report(hf_daemon_of(service)->alerts);
}

static const char *service_job_alert(struct hf_service *service, const char *ns,
                                     const char *cluster, const char *job, bool or_cluster,
                                     bool *out_is_critical)
{
    const struct hf_alert *alert =
        hf_alerts_worst(hf_daemon_of(service)->alerts, ns, cluster, job, or_cluster);

    if (alert == NULL)
        return NULL;
    *out_is_critical = alert->severity == HF_ALERT_CRITICAL;
    return hf_alert_rules[alert->id.rule].title;
}

static const char *service_graph_name(struct hf_service *service, const struct hf_hash *digest)
{
    return hf_job_names_find(hf_daemon_of(service)->job_names, digest);
}

static void service_alerts_test(struct hf_service *service, struct hf_alert_test *test)
{
    hf_alerts_test(hf_daemon_of(service)->alerts, test);
}

static json_t *service_observed(struct hf_service *service, const char *cluster_path)
{
    return hf_observer_live(hf_daemon_of(service)->observer, cluster_path);
}

static json_t *service_gc_status(struct hf_service *service, const char *clusters)
{
    const struct hf_daemon *d = hf_daemon_of(service);
    json_t *status = hf_collector_status(d->collector, clusters);

    json_object_set_new(status, "records", hf_recorder_status(d->recorder, clusters));
    return status;
}

static json_t *service_gc_jobs(struct hf_service *service, const char *clusters, const char *after,
                               uint64_t limit)
{
    return hf_collector_jobs(hf_daemon_of(service)->collector, clusters, after, limit);
}

static bool service_gc_job(struct hf_service *service, const char *cluster_path, const char *job,
                           json_t **out_job)
{
    return hf_collector_job(hf_daemon_of(service)->collector, cluster_path, job, out_job);
}

static enum hf_status service_gc_ask(struct hf_service *service, const char *cluster_path,
                                     const char *job, bool run, struct hf_error *err)
{
    return hf_collector_ask(hf_daemon_of(service)->collector, cluster_path, job, run, err);
}

static void service_roots(struct hf_service *service, struct hf_roots_query *query)
{
    hf_collector_roots(hf_daemon_of(service)->collector, query);
}

static json_t *service_usage(struct hf_service *service, uint64_t directory, uint64_t after,
                             uint64_t limit)
{
    return hf_surveyor_report(hf_daemon_of(service)->surveyor, directory, after, limit);
}

static json_t *service_recovery(struct hf_service *service, const char *cluster_path,
                                const char *job)
{
    return hf_checker_recovery(hf_daemon_of(service)->checker, cluster_path, job);
}

static enum hf_run_status service_job_end(struct hf_service *service, const char *cluster_path,
                                          const char *job)
{
    return hf_checker_job_end(hf_daemon_of(service)->checker, cluster_path, job);
}

static json_t *service_verify_jobs(struct hf_service *service, const struct hf_verify_query *query)
{
    return hf_checker_jobs(hf_daemon_of(service)->checker, query);
}

static json_t *service_verify(struct hf_service *service, const struct hf_verify_query *query)
{
    return hf_checker_request(hf_daemon_of(service)->checker, query);
}

static void service_recover(struct hf_service *service, struct hf_recover_query *query)
{
    struct hf_daemon *d = hf_daemon_of(service);

    hf_searches_start(d->searches, d->rpc, query);
}

static void service_submitted(struct hf_service *service, const char *cluster_path, const char *job)
{
    const struct hf_daemon *d = hf_daemon_of(service);

    if (d->leads)
        hf_recorder_submitted(d->recorder, cluster_path, job);
}

static void service_committed(struct hf_service *service, const char *cluster_path, const char *job)
{
    const struct hf_daemon *d = hf_daemon_of(service);

    if (d->leads)
        hf_recorder_committed(d->recorder, cluster_path, job);
}

static void service_attached(struct hf_service *service, const struct hf_cluster_ref *cluster,
                             bool writes_records)
{
    const struct hf_daemon *d = hf_daemon_of(service);

    if (d->leads)
        hf_recorder_attached(d->recorder, cluster, writes_records);
}

static void service_commit_refused(struct hf_service *service, const char *cluster_path,
                                   const char *job, const char *uri)
{
    hf_checker_commit_refused(hf_daemon_of(service)->checker, cluster_path, job, uri);
}

static bool service_mirror_hold(struct hf_service *service, const char *cluster_path,
                                const char *job, uint64_t *out_id)
{
    return hf_mirrorer_hold(hf_daemon_of(service)->mirrorer, cluster_path, job, out_id);
}

static json_t *service_mirror_jobs(struct hf_service *service, const char *clusters,
                                   const char *after, uint64_t limit)
{
    return hf_mirrorer_jobs(hf_daemon_of(service)->mirrorer, clusters, after, limit);
}

const struct hf_service_ops hf_daemon_service_ops = {
    .leads = service_leads,
    .leader = service_leader,
    .leader_ip = service_leader_ip,
    .succession = service_succession,
    .pending = service_pending,
    .confirmed = service_confirmed,
    .submit = service_submit,
    .sessions_kick = service_kick,
    .now_ms = service_now,
    .wall_ms = service_wall,
    .proof_ms = service_proof,
    .random = service_random,
    .status = service_status,
    .step_down = service_step_down,
    .review = hf_security_review,
    .orphans = service_orphans,
    .workload = service_workload,
    .workload_wanted = service_workload_wanted,
    .admission_scan = service_admission_scan,
    .znode_users = service_znode_users,
    .znodes_edit = service_znodes_edit,
    .admitted = service_admitted,
    .alerts = service_alerts,
    .job_alert = service_job_alert,
    .graph_name = service_graph_name,
    .alerts_test = service_alerts_test,
    .observed = service_observed,
    .metrics = hf_daemon_metrics,
    .gc_status = service_gc_status,
    .gc_jobs = service_gc_jobs,
    .gc_job = service_gc_job,
    .gc_others = hf_same_id_jobs,
    .roots = service_roots,
    .gc_ask = service_gc_ask,
    .usage = service_usage,
    .recovery = service_recovery,
    .job_end = service_job_end,
    .verify_jobs = service_verify_jobs,
    .verify = service_verify,
    .recover = service_recover,
    .submitted = service_submitted,
    .committed = service_committed,
    .attached = service_attached,
    .commit_refused = service_commit_refused,
    .mirror_hold = service_mirror_hold,
    .mirror_jobs = service_mirror_jobs,
};
