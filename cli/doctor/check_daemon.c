/* The group "daemon.": the replicas that answer at --endpoint. /v1/status is
 * read from each; the comparisons are made between these answers. */
#include "base/version.h"
#include "cli/common/client.h"
#include "cli/common/output.h"
#include "cli/doctor/doctor.h"

#include <inttypes.h>
#include <string.h>

/* `now_ms` of the answer is compared with our clock before and after the call. */
static void check_clock(struct hf_doctor *d, const char *endpoint, const json_t *answer,
                        uint64_t before_ms)
{
    json_int_t theirs_ms = hf_json_int(answer, "now_ms");

    if (theirs_ms == 0)
        hf_doctor_not_asked(d, "daemon.clock",
                            "%s is an older version that does not report its time", endpoint);
    else
        hf_doctor_clock(d, "daemon.clock", endpoint, theirs_ms, before_ms, hf_clock_wall_ms());
}

/* Reads the status of each endpoint into `answers`, NULL for one that is
 * silent, and returns how many answered. At the default address no daemon has
 * to run, so silence there is no failure. */
static size_t check_reachable(struct hf_doctor *d, json_t **answers)
{
    struct hf_cli *cli = d->cli;
    size_t count = 0;

    for (size_t i = 0; i < cli->endpoint_count; i++) {
        struct hf_error err;
        const char *endpoint = cli->endpoints[i];
        uint64_t before_ms = hf_clock_wall_ms();
        if (hf_cli_get_from(cli, endpoint, "/v1/status", &answers[i], &err) == HF_OK) {
            const json_t *a = answers[i];
            count++;
            check_clock(d, endpoint, a, before_ms);
            hf_doctor_ok(d, "daemon.reachable", "%s is %s: %s, epoch %lld, revision %lld", endpoint,
                         hf_cli_text(a, "name", "?"), hf_cli_text(a, "state", "?"),
                         (long long)hf_json_int(a, "epoch"), (long long)hf_json_int(a, "revision"));
            if (hf_cli_text(a, "store_error", NULL) != NULL)
                hf_doctor_warn(d, "daemon.store", "correct the cause in the message",
                               "the last request from %s to its store failed: %s", endpoint,
                               hf_cli_text(a, "store_error", NULL));
        } else {
            answers[i] = NULL;
            hf_doctor_find(d, "daemon.reachable",
                           cli->endpoints_are_given ? HF_DOCTOR_FAIL : HF_DOCTOR_SKIPPED,
                           "start the daemon or correct --endpoint; with TLS or an access file, "
                           "use --ca-file and --token-file",
                           "%s", err.text);
        }
    }
    return count;
}

/* What all answers say of `field`, or NULL when they differ. Endpoints without
 * an answer are passed over. */
static const char *common_answer(json_t *const *answers, size_t count, const char *field)
{
    const char *first = NULL;

    for (size_t i = 0; i < count; i++) {
        if (answers[i] == NULL)
            continue;
        const char *text = hf_cli_text(answers[i], field, "");
        if (first != NULL && strcmp(first, text) != 0)
            return NULL;
        first = text;
    }
    return first;
}

static bool are_other_commits(const char *a, const char *b)
{
    return strcmp(a, HF_COMMIT_UNKNOWN) != 0 && strcmp(b, HF_COMMIT_UNKNOWN) != 0 &&
           strcmp(a, b) != 0;
}

/* The commit of the replicas that know theirs: HF_COMMIT_UNKNOWN if none does, NULL if they differ. */
static const char *common_commit(json_t *const *answers, size_t count)
{
    const char *common = HF_COMMIT_UNKNOWN;

    for (size_t i = 0; i < count; i++) {
        const char *commit = hf_cli_text(answers[i], "commit", HF_COMMIT_UNKNOWN);
        if (are_other_commits(common, commit))
            return NULL;
        if (strcmp(commit, HF_COMMIT_UNKNOWN) != 0)
            common = commit;
    }
    return common;
}

/* Replicas of two versions are normal during an upgrade, and a warning at other
 * times. */
static void check_version(struct hf_doctor *d, json_t *const *answers)
{
    const char *version = common_answer(answers, d->cli->endpoint_count, "version");
    const char *commit = common_commit(answers, d->cli->endpoint_count);

    if (version == NULL)
        hf_doctor_warn(d, "daemon.version",
                       "install the same version on all hosts (docs/operations/README.md)",
                       "the replicas run different versions");
    else if (strcmp(version, HF_VERSION) != 0)
        hf_doctor_warn(d, "daemon.version", "install the same version of holdfastd and holdfast",
                       "holdfastd is version %s, but this CLI is version %s", version, HF_VERSION);
    else if (commit == NULL)
        hf_doctor_warn(d, "daemon.version", "install the same build on all hosts",
                       "the replicas run version %s, but were built from different commits",
                       version);
    else if (are_other_commits(commit, hf_version_commit()))
        hf_doctor_warn(d, "daemon.version", "install the same build of holdfastd and holdfast",
                       "holdfastd was built from commit %s, and this program from commit %s",
                       commit, hf_version_commit());
    else
        hf_doctor_ok(d, "daemon.version", "%s (commit %s)", version, commit);
}

/* Two replicas may believe that they lead for a moment, when one was cut off.
 * The store takes writes of one only, so that is a warning. No leader is a
 * failure, unless --endpoint leaves the leader out. */
static void check_leader(struct hf_doctor *d, json_t *const *answers)
{
    size_t leading = 0;
    const char *named = "";

    for (size_t i = 0; i < d->cli->endpoint_count; i++) {
        leading += strcmp(hf_cli_text(answers[i], "state", ""), "leading") == 0;
        named = hf_cli_text(answers[i], "leader", named);
    }
    if (leading == 1)
        hf_doctor_ok(d, "daemon.leader", "%s is the leader", named);
    else if (leading > 1)
        hf_doctor_warn(
            d, "daemon.leader", "if this persists, restart the replica with the lower epoch",
            "%zu replicas report that they are the leader; the store accepts writes from only one",
            leading);
    else
        hf_doctor_fail(d, "daemon.leader",
                       "pass all replicas to --endpoint; then see \"No replica leads\" in "
                       "docs/operations/troubleshooting.md",
                       "no reachable replica is the leader%s%s",
                       named[0] != '\0' ? "; the reported leader is " : "", named);
}

/* Replicas of different stores (by the id in the store's mark) are separate
 * installations that would give one cluster two leaders. */
static void check_store(struct hf_doctor *d, json_t *const *answers)
{
    const char *id = common_answer(answers, d->cli->endpoint_count, "store_id");
    const char *store = common_answer(answers, d->cli->endpoint_count, "store");
    json_int_t made_ms = 0;
    char age[32];

    for (size_t i = 0; i < d->cli->endpoint_count && made_ms == 0; i++)
        made_ms = hf_json_int(answers[i], "store_made_ms");
    if (id == NULL)
        hf_doctor_fail(d, "daemon.store",
                       "configure the same store on all replicas, or pass only the replicas of one "
                       "installation to --endpoint",
                       "the replicas have different stores");
    else if (d->config_is_good && store != NULL && strcmp(store, d->config->store) != 0)
        hf_doctor_warn(
            d, "daemon.store", "restart the daemon, or pass its configuration file to --config",
            "the daemon uses %s, but %s specifies %s", store, d->config_path, d->config->store);
    else
        hf_doctor_note(d, "daemon.store", "store ID %s, created %s ago", id,
                       hf_cli_age(made_ms, age));
}

/* A list is answered only after the leader has proven its leadership to the
 * storage, so this one call tests both. Each checkpoint waits at least as long. */
static void check_answers(struct hf_doctor *d)
{
    struct hf_error err;
    json_auto_t *answer = NULL;
    uint64_t began_ms = hf_clock_now_ms();

    enum hf_status status = hf_cli_get(d->cli, "/v1/clusters?limit=1&paged=true", &answer, &err);
    uint64_t took_ms = hf_clock_now_ms() - began_ms;
    if (status != HF_OK)
        hf_doctor_fail(
            d, "daemon.answers",
            "correct the cause in the message; the daemon's log shows the store's response", "%s",
            err.text);
    else
        hf_doctor_find(d, "daemon.answers", took_ms > 2000 ? HF_DOCTOR_WARN : HF_DOCTOR_OK,
                       "use a store with lower latency, because each checkpoint waits for it",
                       "responded in %" PRIu64 " ms", took_ms);
}

/* Each replica counts only the JobManagers that are connected to it, so a replica without any is
 * normal and gets no finding. */
static void check_probes(struct hf_doctor *d, json_t *const *answers)
{
    const char *id = "daemon.probes";
    const char *change =
        "allow connections from every replica to the JobManagers' RPC port, at the address from "
        "which they connect; a firewall, a network policy (Helm: "
        "networkPolicy.egress.jobManagers), "
        "NAT or a proxy can prevent them. The log event probe.unreachable names each cluster and "
        "address";

    for (size_t i = 0; i < d->cli->endpoint_count; i++) {
        const char *endpoint = d->cli->endpoints[i];
        const json_t *probes = json_object_get(answers[i], "probes");
        uint64_t reachable = (uint64_t)hf_json_int(probes, "reachable");
        uint64_t unreachable = (uint64_t)hf_json_int(probes, "unreachable");

        d->probes.reachable += reachable;
        d->probes.unreachable += unreachable;
        if (answers[i] == NULL)
            hf_doctor_not_asked(d, id, "not checked: %s is unreachable", endpoint);
        else if (!json_is_object(probes))
            hf_doctor_not_asked(d, id,
                                "not checked: %s reports no probes; it is an older version, or "
                                "probing is disabled",
                                endpoint);
        else if (unreachable > 0)
            hf_doctor_warn(d, id, change,
                           "%s cannot probe %" PRIu64 " of %" PRIu64 " connected JobManagers",
                           endpoint, unreachable, reachable + unreachable);
        else if (reachable > 0)
            hf_doctor_ok(d, id, "%s can probe %" PRIu64 " of %" PRIu64 " connected JobManagers",
                         endpoint, reachable, reachable);
    }
    hf_doctor_skip(d, id, "not checked: no JobManager is connected");
}

#define WORKLOADS "daemon.workloads"

struct workloads {
    size_t scanned;
    size_t unscanned;
    const json_t *first_unscanned;
    bool is_daemon_older;
};

static void workloads_count(struct workloads *w, const json_t *clusters)
{
    const json_t *cluster;
    size_t i;

    json_array_foreach(clusters, i, cluster)
    {
        const json_t *scanned = json_object_get(cluster, "workload_scanned");
        if (hf_cli_text(cluster, "deleted", NULL) != NULL)
            continue;
        w->is_daemon_older |= scanned == NULL;
        w->scanned += json_is_true(scanned);
        if (json_is_false(scanned) && w->unscanned++ == 0)
            w->first_unscanned = cluster;
    }
}

/* A scan that fails reads no workload. */
static void check_scans(struct hf_doctor *d, size_t clusters)
{
    struct hf_error err;
    json_auto_t *scan = NULL;

    if (hf_cli_get(d->cli, "/v1/orphans?limit=0", &scan, &err) != HF_OK)
        hf_doctor_not_asked(d, WORKLOADS, "not checked: %s", err.text);
    else if (hf_cli_text(scan, "error", NULL) != NULL)
        hf_doctor_warn(d, WORKLOADS,
                       "correct the cause in the message; the check election.rights finds missing "
                       "permissions",
                       "the daemon's last scan failed: %s", hf_cli_text(scan, "error", NULL));
    else
        hf_doctor_ok(d, WORKLOADS, "the daemon scans Kubernetes for %zu cluster(s) of the operator",
                     clusters);
}

static void check_workloads(struct hf_doctor *d)
{
    struct hf_error err;
    struct workloads w = {0};
    json_auto_t *all = NULL;

    if (!hf_doctor_wants(d, WORKLOADS))
        return;
    if (hf_cli_get_all(d->cli, "/v1/clusters", &all, &err) != HF_OK) {
        hf_doctor_not_asked(d, WORKLOADS, "not checked: %s", err.text);
        return;
    }
    workloads_count(&w, json_object_get(all, "clusters"));
    workloads_count(&w, json_object_get(all, "unmodified"));
    if (w.is_daemon_older)
        hf_doctor_not_asked(d, WORKLOADS, "not checked: the daemon is an older version");
    else if (w.unscanned > 0)
        hf_doctor_warn(d, WORKLOADS,
                       "orphans.kubernetes: true (Helm: orphans.enabled), with the workload's "
                       "namespace in orphans.kubernetes.namespace if that is set (Helm: "
                       "orphans.namespaces). On the plugin, `holdfast clusters show` must also "
                       "list the FlinkDeployment as the owner",
                       "the daemon does not read the workload of %zu cluster(s) of the Flink "
                       "Kubernetes Operator, such as %s/%s",
                       w.unscanned, hf_cli_text(w.first_unscanned, "namespace", "?"),
                       hf_cli_text(w.first_unscanned, "cluster", "?"));
    else if (w.scanned > 0)
        check_scans(d, w.scanned);
    else
        hf_doctor_omit(d, WORKLOADS, "no cluster is known to be managed by the operator");
}

#define RECORDS "daemon.records"

static void check_records(struct hf_doctor *d)
{
    struct hf_error err;
    json_auto_t *status = NULL;

    if (!hf_doctor_wants(d, RECORDS))
        return;
    if (hf_cli_get(d->cli, "/v1/gc", &status, &err) != HF_OK) {
        hf_doctor_not_asked(d, RECORDS, "not checked: %s", err.text);
        return;
    }
    const json_t *records = json_object_get(status, "records");
    if (records == NULL)
        hf_doctor_not_asked(d, RECORDS, "not checked: the daemon is an older version");
    else if (strcmp(hf_cli_text(status, "policy", ""), "off") == 0 &&
             !json_is_true(json_object_get(records, "listed")))
        hf_doctor_not_asked(d, RECORDS,
                            "not checked: gc.policy is off, and no JobManager depends on the "
                            "daemon for its records");
    else if (hf_json_int(records, "failing") > 0)
        hf_doctor_warn(d, RECORDS,
                       "give the daemon write access to the directories in the error, or name this "
                       "daemon in every cleanup of that storage",
                       "%lld submission record(s) may be missing; %s",
                       (long long)hf_json_int(records, "failing"),
                       hf_cli_text(records, "error", "-"));
    else if (!json_is_true(json_object_get(records, "listed")) ||
             hf_json_int(records, "pending") > 0)
        hf_doctor_not_asked(d, RECORDS, "not checked: the daemon is still checking its records");
    else
        hf_doctor_ok(d, RECORDS, "the daemon has found or written the record of each job");
}

void hf_doctor_daemon(struct hf_doctor *d)
{
    json_t *answers[HF_CLI_ENDPOINTS_MAX] = {NULL};

    d->has_no_daemon = check_reachable(d, answers) == 0;
    if (d->has_no_daemon) {
        hf_doctor_skip(d, "daemon.", "no daemon is reachable");
        return;
    }
    check_version(d, answers);
    check_leader(d, answers);
    check_store(d, answers);
    check_answers(d);
    check_probes(d, answers);
    check_workloads(d);
    check_records(d);
    for (size_t i = 0; i < HF_CLI_ENDPOINTS_MAX; i++)
        json_decref(answers[i]);
}
