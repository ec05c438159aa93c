/* The table of checks, and the findings that a run collects. */
#include "cli/doctor/doctor.h"

#include "base/memory.h"
#include "base/text.h"
#include "cli/common/command.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

/* Differences between clocks, in milliseconds. */
enum { SKEW_WARN_MS = 2000, SKEW_FAIL_MS = 30000 };

/* clang-format off: a table is read by its columns. */
const struct hf_doctor_check hf_doctor_checks[] = {
    {"config.file", "the configuration file has valid syntax, names and values",
     "holdfastd does not start with an invalid configuration file"},
    {"config.relations", "settings do not contradict each other",
     "holdfastd does not start with conflicting settings"},
    {"config.start", "holdfastd accepts the settings and the files that they reference",
     "holdfastd does not start with an error in its access file, for example"},
    {"config.election", "the election settings are usable",
     "holdfastd does not start if it cannot open the election"},
    {"config.exposure", "clients of the port must authenticate",
     "anyone who can reach an unprotected port can stop every job"},
    {"config.store", "the store survives a reboot", "acknowledged writes must survive a failure"},
    {"config.webhook", "the admission webhook can be called",
     "the API server calls webhooks only over HTTPS; otherwise deployments are not checked"},
    {"config.sessions", "JobManager sessions survive a failover of the daemon",
     "a session that expires before the next replica leads restarts all jobs of its cluster"},
    {"config.close-grace", "a live JobManager has time to reconnect",
     "a JobManager that does not reconnect in time loses its leadership, and its jobs restart"},
    {"secrets.readable", "key, token and certificate files are readable",
     "holdfastd needs the files at startup or on first use"},
    {"secrets.mode", "other users cannot read or write files with secrets",
     "anyone who can read a key or token has the daemon's permissions"},
    {"tls.expiry", "certificates do not expire soon",
     "an expired certificate cuts off all JobManagers at once"},
    {"tls.key", "the private key matches the certificate",
     "every TLS handshake fails with the wrong key"},
    {"tls.name", "the certificate covers the address that clients use",
     "clients reject a certificate for another name"},
    {"limits.files", "the open file limit is high enough",
     "each connection needs a file descriptor; further connections are rejected"},
    {"store.open", "the store's settings and credentials are usable",
     "no replica can lead without a store"},
    {"store.rights", "objects can be created, read, listed and deleted",
     "the log is written, replayed, listed and truncated, which requires all four permissions"},
    {"store.probe", "the store enforces put-if-absent, also for concurrent writes",
     "fencing depends on it: otherwise two leaders could overwrite each other's records"},
    {"store.versions", "the bucket keeps no old object versions",
     "every deleted record would be retained and billed indefinitely"},
    {"store.lifecycle", "no lifecycle rule deletes or archives the store's objects",
     "a missing object prevents the next start"},
    {"store.soft-delete", "the store's bucket does not retain deleted objects",
     "every deleted record and snapshot is billed until its retention ends"},
    {"store.clock", "the local clock is close to the store's",
     "request signatures and minimum ages for deletion depend on the time"},
    {"store.space", "the store's disk has free space",
     "no checkpoint is acknowledged while the disk is full"},
    {"store.inodes", "the store's disk has free inodes",
     "each record is a file and needs an inode"},
    {"store.mode", "other users cannot read the store's directory",
     "job graphs can contain secrets, such as database passwords"},
    {"store.owner", "all files in the store's directory belong to one user",
     "the daemon does not start if it cannot read a record of its log"},
    {"election.quorum", "the ZooKeeper ensemble has an odd number of servers, at least three",
     "two servers tolerate no failure, and four tolerate no more than three do"},
    {"election.servers", "each ZooKeeper server responds and has a leader",
     "with one server down, the next failure can stop the election"},
    {"election.session", "ZooKeeper grants the configured session timeout",
     "ZooKeeper silently limits it to minSessionTimeout and maxSessionTimeout"},
    {"election.api", "the Kubernetes API server responds", "the API server stores the lease"},
    {"election.version", "the API server is recent enough",
     "coordination.k8s.io/v1 requires 1.14; versions before 1.25 are not tested"},
    {"election.rights", "the daemon has exactly the required RBAC permissions",
     "a missing permission otherwise shows only during a failover"},
    {"election.clock", "the local clock is close to the API server's",
     "the ages of orphans depend on both clocks; leases use only the local clock"},
    {"door.servers", "each ZooKeeper server behind door.listen responds",
     "in proxy mode, no JobManager can lead without a ZooKeeper server"},
    {"daemon.reachable", "each endpoint responds",
     "clients try the endpoints in order, and an unreachable endpoint delays them"},
    {"daemon.version", "all replicas and this program have the same version",
     "mixed versions are intended only during an upgrade"},
    {"daemon.leader", "exactly one replica leads", "no write is acknowledged without a leader"},
    {"daemon.store", "all replicas use the configured store",
     "replicas with different stores are separate installations"},
    {"daemon.clock", "the local clock is close to each daemon's",
     "the ages of trash and orphans depend on the clocks"},
    {"daemon.answers", "a read that the store must confirm succeeds",
     "it proves that the leader still leads and that its store works"},
    {"daemon.probes", "the daemon can probe the RPC port of each JobManager",
     "without the probe, a crash cannot be told from a broken connection: failover waits for a "
     "standby's confirmation or session.close-grace (plugin), or for the session timeout "
     "(ZooKeeper clients)"},
    {"daemon.workloads", "the daemon reads the workloads of the operator's clusters",
     "otherwise a failed upgrade or an eviction looks like a suspension, and raises no critical "
     "alert"},
    {"daemon.records", "each job of the daemon has a submission record",
     "without it, a cleanup that does not name this daemon can delete the job's files"},
    {"mirror.target", "mirror.target exists, and the daemon can write to it",
     "otherwise no checkpoint is copied"},
    {"mirror.readable", "other users can read a mirror in a directory",
     "Flink runs as another user, and cannot restore from files that it cannot read"},
    {"mirror.lifecycle", "no lifecycle rule deletes or archives the mirror's files",
     "the newest restore point can depend on files that were copied long ago"},
    {"mirror.jobs", "the mirror of each job is up to date and has no error",
     "the loss of the checkpoint storage would lose more progress than planned"},
    {"mirror.points", "the newest restore point of each job in the mirror is restorable",
     "the daemon neither verifies nor repairs the restore points of a job that has ended"},
    {"flink.file", "Flink's configuration is readable",
     "Flink does not start, or skips the lines that it cannot parse"},
    {"flink.ha-type", "high availability is enabled",
     "without it, jobs are lost when their JobManager fails"},
    {"flink.storage-dir", "high-availability.storageDir is set",
     "Flink stores job graphs and JARs there"},
    {"flink.storage-local", "high-availability.storageDir is shared and persistent",
     "the next JobManager recovers the jobs from these files"},
    {"flink.cluster-id", "the cluster has a unique ID",
     "clusters with the same ID recover each other's jobs"},
    {"flink.endpoints", "the plugin has the daemon's endpoints",
     "the JobManager does not start without them"},
    {"flink.quorum", "Flink's ZooKeeper quorum has an odd number of servers",
     "two servers tolerate no failure"},
    {"flink.suspended", "a suspended ZooKeeper connection does not revoke the leadership",
     "otherwise each restart of a ZooKeeper server or proxy restarts all jobs"},
    {"flink.credentials", "Flink does not print its ZooKeeper credentials",
     "anyone who can read Flink's logs or web UI could change the cluster's HA metadata"},
    {"flink.door", "the ZooKeeper-compatible endpoints in Flink's quorum respond",
     "Flink uses them to elect its JobManager and to store its jobs"},
    {"flink.door-replicas", "all replicas of holdfastd are in Flink's quorum",
     "Flink can reconnect only to the replicas in its quorum"},
    {"flink.door-access", "the access file admits this cluster",
     "no JobManager can lead without access to the cluster's znodes"},
    {"flink.door-acl", "holdfastd can read the znodes that Flink writes",
     "listing, monitoring and cleanup depend on these znodes"},
    {"flink.plugin-jar", "the plugin's JAR is in Flink's lib/",
     "JobManagers and TaskManagers load the HA factory from there"},
    {"flink.masters", "Flink's start script starts every JobManager in conf/masters",
     "without a standby, the jobs are down until a JobManager is restarted"},
    {"flink.checkpoint-dir", "the checkpoint directory is shared and persistent",
     "a job is restored by other processes than those that wrote its checkpoint"},
    {"flink.lifecycle", "no lifecycle rule deletes or archives checkpoints, savepoints or HA files",
     "job graphs, incremental state and the checkpoints of stopped jobs are old, but still needed"},
    {"flink.versions", "the bucket of the checkpoints does not keep old versions indefinitely",
     "every subsumed checkpoint stays billed, and no cleanup frees its space"},
    {"flink.soft-delete", "the bucket of the checkpoints does not retain deleted objects",
     "subsumed checkpoints stay billed: 1 GB per minute, retained for 7 days, is 10 TB"},
    {"flink.checkpoint-interval", "checkpointing is enabled",
     "a job without checkpoints restarts without its state"},
    {"flink.num-retained", "more than one checkpoint is retained",
     "one corrupt file makes a job with a single checkpoint unrecoverable"},
    {"flink.retention", "the daemon's retention spares the checkpoints of stopped jobs",
     "a stopped job needs its checkpoints when its cluster starts again"},
    {"flink.job-result-store", "results of terminated jobs are retained",
     "otherwise a later JobManager runs a terminated application again"},
    {"flink.restart-strategy", "failed jobs are restarted, or keep their state",
     "every lost TaskManager or outage of a source or sink uses restart attempts"},
    {"flink.session-timeout", "sessions survive a failover of the daemon",
     "a session that expires before the next replica leads restarts all jobs of its cluster"},
    {"flink.lost-node-timeout", "holdfast.lost-node.timeout is valid",
     "the plugin accepts only 0, or a duration of at least 1 s"},
    {"flink.failed-checkpoints", "an outage of Holdfast restarts no job",
     "one failed checkpoint restarts a job, unless Flink is configured to tolerate it"},
    {"flink.checkpoint-timeout", "no checkpoint takes longer than gc.min-age",
     "files of a checkpoint in progress would be treated as unreferenced"},
    {"flink.yarn-attempts", "YARN starts another JobManager after a failure",
     "YARN has no standby JobManagers, and an application without attempts needs a manual restore"},
    {"flink.yarn-options", "Flink can write the configuration of its YARN containers",
     "in nested YAML, a name cannot have both a value and further names"},
    {"flink.old-keys", "no option has been removed from Flink",
     "Flink silently ignores options that it no longer supports"},
    {"flink.unknown-keys", "no option name is misspelled",
     "Flink silently ignores unknown options"},
    {"flink.operator-spec", "the operator accepts the FlinkDeployment",
     "the operator does not deploy an invalid resource"},
    {"flink.operator-upgrades", "the operator sees the cluster's HA metadata",
     "last-state upgrades, rollbacks and stateless redeployments depend on it"},
    {"flink.operator-job-graphs", "the operator deletes job graphs where Flink stores them",
     "a job graph that survives an upgrade runs instead of the new job"},
    {"flink.operator-root", "each Kubernetes namespace has its own ZooKeeper root",
     "clusters with the same name and root recover each other's jobs"},
    {"flink.operator-tls", "the operator and Flink agree on TLS for ZooKeeper",
     "the operator connects to the quorum during every deployment and upgrade"},
    {"flink.downtime", "how long a job is down after the loss of a JobManager or TaskManager",
     "a job processes nothing until the loss is detected and the job is restarted"},
    {NULL, NULL, NULL},
};
/* clang-format on */

/* Whether a word of --only takes the check: "store", "store." and "store.probe"
 * each take store.probe. */
static bool word_takes(const char *word, size_t size, const char *id)
{
    if (size > 0 && word[size - 1] == '.')
        size--;
    return strncmp(word, id, size) == 0 && (id[size] == '\0' || id[size] == '.');
}

/* A word that begins with "-" excludes. Without another word, all other checks are wanted. */
bool hf_doctor_wants(const struct hf_doctor *doctor, const char *id)
{
    bool has_selection = false;
    bool is_selected = false;

    for (const char *at = doctor->only; at != NULL && *at != '\0';) {
        size_t size = strcspn(at, ", ");
        if (at[0] == '-' && word_takes(at + 1, size - 1, id))
            return false;
        if (size > 0 && at[0] != '-') {
            has_selection = true;
            is_selected = is_selected || word_takes(at, size, id);
        }
        at += size + (at[size] != '\0');
    }
    return is_selected || !has_selection;
}

bool hf_doctor_names(const struct hf_doctor *doctor, const char *id)
{
    for (const char *at = doctor->only; at != NULL && *at != '\0';) {
        size_t size = strcspn(at, ", ");
        if (size == strlen(id) && strncmp(at, id, size) == 0)
            return true;
        at += size + (at[size] != '\0');
    }
    return false;
}

/* Whether a wanted check was skipped whose ID begins with the first `size` bytes of `prefix`. */
static bool has_skipped(const struct hf_doctor *doctor, const char *prefix, size_t size)
{
    for (size_t i = 0; i < doctor->count; i++) {
        const struct hf_doctor_finding *f = &doctor->findings[i];
        if (f->state == HF_DOCTOR_SKIPPED && !f->is_summarised &&
            strncmp(f->check->id, prefix, size) == 0)
            return true;
    }
    return false;
}

/* A user of the checks "daemon." and "flink." need not be allowed to read the default configuration. */
static bool is_cause(const struct hf_doctor *doctor, const char *id)
{
    if (strcmp(id, "config.file") == 0) {
        for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++) {
            if (hf_doctor_wants(doctor, check->id) && !word_takes("daemon", 6, check->id) &&
                !word_takes("flink", 5, check->id))
                return true;
        }
        return doctor->cli->opt.config != NULL;
    }
    return strcmp(id, "flink.file") == 0 ||
           (hf_cli_has_word("store.open store.rights election.api daemon.reachable", id) &&
            has_skipped(doctor, id, strcspn(id, ".") + 1));
}

void hf_doctor_finish(struct hf_doctor *doctor)
{
    for (size_t i = doctor->count; i-- > 0;) {
        struct hf_doctor_finding *f = &doctor->findings[i];
        if (!hf_doctor_wants(doctor, f->check->id) && !is_cause(doctor, f->check->id))
            memmove(f, f + 1, (--doctor->count - i) * sizeof *f);
    }
}

enum hf_status hf_doctor_only_check(const struct hf_doctor *doctor, struct hf_error *err)
{
    for (const char *at = doctor->only; at != NULL && *at != '\0';) {
        size_t size = strcspn(at, ", ");
        const size_t sign = at[0] == '-';
        bool known = size == 0;
        for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++)
            known = known || word_takes(at + sign, size - sign, check->id);
        if (!known)
            return hf_error_set(
                err, HF_INVALID,
                "--only '%.*s' is neither a check nor a group; `holdfast doctor --list` lists them",
                (int)(size < 100 ? size : 100), at);
        at += size + (at[size] != '\0');
    }
    for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++) {
        if (hf_doctor_wants(doctor, check->id))
            return HF_OK;
    }
    return hf_error_set(err, HF_INVALID, "--only excludes every check that it selects");
}

/* A finding of an id that is not in the table is a mistake in this program, and
 * ends it. */
static const struct hf_doctor_check *check_of(const char *id)
{
    const struct hf_doctor_check *check = hf_doctor_checks;

    while (check->id != NULL && strcmp(check->id, id) != 0)
        check++;
    hf_assert(check->id != NULL);
    return check;
}

/* Adds a finding. Its texts may hold names and messages of other programs, so they are made valid
 * UTF-8 for the JSON. */
void hf_doctor_find(struct hf_doctor *doctor, const char *id, enum hf_doctor_state state,
                    const char *change, const char *seen, ...)
{
    va_list args;

    if (state != HF_DOCTOR_FAIL && !hf_doctor_wants(doctor, id))
        return;
    doctor->findings = hf_grow(doctor->findings, doctor->count, sizeof *doctor->findings);
    hf_assert(doctor->findings != NULL);
    struct hf_doctor_finding *finding = &doctor->findings[doctor->count++];
    *finding = (struct hf_doctor_finding){
        .check = check_of(id),
        .state = state == HF_DOCTOR_NOTE      ? HF_DOCTOR_OK
                 : state >= HF_DOCTOR_OMITTED ? HF_DOCTOR_SKIPPED
                                              : state,
        .is_not_checked = state == HF_DOCTOR_NOT_CHECKED,
        .is_summarised = state == HF_DOCTOR_OK || state == HF_DOCTOR_OMITTED};
    va_start(args, seen);
    vsnprintf(finding->seen, sizeof finding->seen, seen, args);
    va_end(args);
    hf_text_mend(finding->seen);
    hf_text_copy(finding->object, sizeof finding->object, hf_text_or(doctor->object, ""));
    hf_text_mend(finding->object);
    if (change != NULL &&
        (state == HF_DOCTOR_WARN || state == HF_DOCTOR_FAIL || state == HF_DOCTOR_NOT_CHECKED))
        hf_text_copy(finding->change, sizeof finding->change, change);
    hf_text_mend(finding->change);
}

/* Whether the check has a finding already, for the current object if there is one. */
static bool is_found(const struct hf_doctor *doctor, const struct hf_doctor_check *check)
{
    for (size_t i = 0; i < doctor->count; i++) {
        if (doctor->findings[i].check == check &&
            (doctor->object == NULL || strcmp(doctor->findings[i].object, doctor->object) == 0))
            return true;
    }
    return false;
}

static void rest_find(struct hf_doctor *doctor, const char *group, enum hf_doctor_state state,
                      const char *because)
{
    for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++) {
        if (strncmp(check->id, group, strlen(group)) == 0 && !is_found(doctor, check))
            hf_doctor_find(doctor, check->id, state, NULL, "%s", because);
    }
}

void hf_doctor_skip(struct hf_doctor *doctor, const char *group, const char *because)
{
    rest_find(doctor, group, HF_DOCTOR_SKIPPED, because);
}

void hf_doctor_omit_all(struct hf_doctor *doctor, const char *group, const char *because)
{
    rest_find(doctor, group, HF_DOCTOR_OMITTED, because);
}

void hf_doctor_clock(struct hf_doctor *doctor, const char *id, const char *whose, int64_t theirs_ms,
                     uint64_t before_ms, uint64_t after_ms)
{
    /* A clock that says whole seconds may be up to one behind. A moment between
     * before_ms and after_ms is no difference: the call took that time. */
    int64_t early = (int64_t)before_ms - 1000 - theirs_ms;
    int64_t late = theirs_ms - (int64_t)after_ms;
    int64_t skew = early > late ? early : late;
    enum hf_doctor_state state = skew > SKEW_FAIL_MS   ? HF_DOCTOR_FAIL
                                 : skew > SKEW_WARN_MS ? HF_DOCTOR_WARN
                                                       : HF_DOCTOR_OK;

    if (state == HF_DOCTOR_OK)
        hf_doctor_find(doctor, id, state, NULL, "%s's clock is within %d s of the local clock",
                       whose, SKEW_WARN_MS / 1000 + 1);
    else
        hf_doctor_find(doctor, id, state, "run chrony or systemd-timesyncd on both hosts",
                       "%s's clock is %" PRId64 " s %s the local clock", whose, skew / 1000,
                       early > late ? "behind" : "ahead of");
}
