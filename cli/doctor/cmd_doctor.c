/* `holdfast doctor`: the table of checks, the findings, and how they are
 * printed. docs/doctor.md has the list for users.
 *
 *   $ holdfast doctor --config /etc/holdfast/holdfastd.yaml --only tls
 *   WARN     tls.expiry                 listen.tls.certificate-file: … holds for 12 more day(s)
 *            why     an expired certificate cuts off all JobManagers at once
 *            change  a new certificate in that file (no restart needed)
 *   OK       tls.name                   it is for hf-0.example.com
 *
 * A new check is a row here and in docs/doctor.md, a call of hf_doctor_find in
 * its group, and a broken piece in tests/doctor that makes it fail. Exit codes:
 * 2 when a check fails, 1 for a warning with --strict, else 0. */
#include "base/memory.h"
#include "base/text.h"
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/doctor/doctor.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Differences between clocks, in milliseconds. */
enum { SKEW_WARN_MS = 2000, SKEW_FAIL_MS = 30000 };

/* The file that the packages install. */
#define DEFAULT_CONFIG "/etc/holdfast/holdfastd.yaml"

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
    {"flink.file", "Flink's configuration is readable",
     "Flink does not start, or skips the lines that it cannot parse"},
    {"flink.ha-type", "high availability is enabled",
     "without it, jobs are lost when their JobManager fails"},
    {"flink.storage-dir", "high-availability.storageDir is set",
     "Flink stores job graphs and JARs there"},
    {"flink.storage-local", "every host can reach high-availability.storageDir",
     "a JobManager on another host cannot recover from a local directory"},
    {"flink.cluster-id", "the cluster has a unique ID",
     "clusters with the same ID recover each other's jobs"},
    {"flink.endpoints", "the plugin has the daemon's endpoints",
     "the JobManager does not start without them"},
    {"flink.quorum", "Flink's ZooKeeper quorum has an odd number of servers",
     "two servers tolerate no failure"},
    {"flink.suspended", "a suspended ZooKeeper connection does not revoke the leadership",
     "otherwise each restart of a ZooKeeper server or proxy restarts all jobs"},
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
    {"flink.checkpoint-dir", "every host can reach the checkpoint directory",
     "checkpoints in a JobManager's memory are lost when it fails"},
    {"flink.checkpoint-interval", "checkpointing is enabled",
     "a job without checkpoints restarts without its state"},
    {"flink.num-retained", "more than one checkpoint is retained",
     "one corrupt file makes a job with a single checkpoint unrecoverable"},
    {"flink.retention", "checkpoints of cancelled jobs are cleaned up",
     "RETAIN_ON_CANCELLATION without garbage collection fills the storage"},
    {"flink.job-result-store", "results of terminated jobs are retained",
     "otherwise a later JobManager runs a terminated application again"},
    {"flink.restart-strategy", "failed jobs are restarted",
     "a lost TaskManager fails each job that ran on it"},
    {"flink.session-timeout", "sessions survive a failover of the daemon",
     "a session that expires before the next replica leads restarts all jobs of its cluster"},
    {"flink.lost-node-timeout", "holdfast.lost-node.timeout is valid",
     "the plugin accepts only 0, or a duration of at least 1 s"},
    {"flink.failed-checkpoints", "an outage of Holdfast restarts no job",
     "one failed checkpoint restarts a job, unless Flink is configured to tolerate it"},
    {"flink.checkpoint-timeout", "no checkpoint takes longer than gc.min-age",
     "files of a checkpoint in progress would be treated as unreferenced"},
    {"flink.old-keys", "no option has been removed from Flink",
     "Flink silently ignores options that it no longer supports"},
    {"flink.unknown-keys", "no option name is misspelled",
     "Flink silently ignores unknown options"},
    {"flink.downtime", "how long a job is down after the loss of a JobManager or TaskManager",
     "a job processes nothing until the loss is detected and the job is restarted"},
    {NULL, NULL, NULL},
};
/* clang-format on */

static const struct {
    const char *prefix;
    void (*run)(struct hf_doctor *doctor);
    /* It says nothing without the daemon's settings. */
    bool needs_config;
} groups[] = {
    {"config.", hf_doctor_config, true}, {"secrets.", hf_doctor_secrets, false},
    {"tls.", hf_doctor_tls, false},      {"limits.", hf_doctor_limits, false},
    {"store.", hf_doctor_store, true},   {"election.", hf_doctor_election, true},
    {"door.", hf_doctor_door, false},    {"daemon.", hf_doctor_daemon, false},
    {"flink.", hf_doctor_flink, false},
};

/* In the order of enum hf_doctor_state. */
static const char *const names[] = {"OK", "WARN", "FAIL", "SKIPPED"};

/* ---------------------------------------------------------------------------- findings */

/* Whether a word of --only takes the check: "store", "store." and "store.probe"
 * each take store.probe. */
static bool word_takes(const char *word, size_t size, const char *id)
{
    if (size > 0 && word[size - 1] == '.')
        size--;
    return strncmp(word, id, size) == 0 && (id[size] == '\0' || id[size] == '.');
}

bool hf_doctor_wants(const struct hf_doctor *doctor, const char *id)
{
    if (doctor->only == NULL)
        return true;
    for (const char *at = doctor->only; *at != '\0';) {
        size_t size = strcspn(at, ", ");
        if (size > 0 && word_takes(at, size, id))
            return true;
        at += size + (at[size] != '\0');
    }
    return false;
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

    if (!hf_doctor_wants(doctor, id) || doctor->count == HF_DOCTOR_FINDINGS_MAX)
        return;
    struct hf_doctor_finding *finding = &doctor->findings[doctor->count++];
    *finding = (struct hf_doctor_finding){.check = check_of(id), .state = state};
    va_start(args, seen);
    vsnprintf(finding->seen, sizeof finding->seen, seen, args);
    va_end(args);
    hf_text_mend(finding->seen);
    if (change != NULL && (state == HF_DOCTOR_WARN || state == HF_DOCTOR_FAIL))
        hf_text_copy(finding->change, sizeof finding->change, change);
}

/* Whether the check has a finding already. */
static bool is_found(const struct hf_doctor *doctor, const struct hf_doctor_check *check)
{
    for (size_t i = 0; i < doctor->count; i++) {
        if (doctor->findings[i].check == check)
            return true;
    }
    return false;
}

void hf_doctor_skip(struct hf_doctor *doctor, const char *group, const char *because)
{
    for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++) {
        if (strncmp(check->id, group, strlen(group)) == 0 && !is_found(doctor, check))
            hf_doctor_find(doctor, check->id, HF_DOCTOR_SKIPPED, NULL, "%s", because);
    }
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
        hf_doctor_find(doctor, id, state, NULL, "%s's clock is less than %d s from ours", whose,
                       SKEW_WARN_MS / 1000 + 1);
    else
        hf_doctor_find(doctor, id, state, "run chrony or systemd-timesyncd on both machines",
                       "%s's clock is %" PRId64 " s %s ours", whose, skew / 1000,
                       early > late ? "behind" : "ahead of");
}

/* ---------------------------------------------------------------------------- telling */

static size_t count_of(const struct hf_doctor *doctor, enum hf_doctor_state state)
{
    size_t count = 0;

    for (size_t i = 0; i < doctor->count; i++)
        count += doctor->findings[i].state == state;
    return count;
}

static json_t *bound_json(int64_t ms)
{
    return ms == HF_DOCTOR_NO_BOUND ? json_null() : json_integer(ms);
}

static json_t *downtime_json(const struct hf_doctor_downtime *downtime)
{
    if (downtime->loss == NULL)
        return NULL;
    return json_pack("{s:s, s:o, s:o, s:s?, s:s?, s:s?}", "loss", downtime->loss, "min_ms",
                     bound_json(downtime->min_ms), "max_ms", bound_json(downtime->max_ms),
                     "excludes", downtime->excludes, "shorten", downtime->shorten, "price",
                     downtime->price);
}

static int print_json(struct hf_doctor *doctor)
{
    json_t *answer = json_pack("{s:[], s:I, s:I, s:I, s:I}", "checks", "ok",
                               (json_int_t)count_of(doctor, HF_DOCTOR_OK), "warn",
                               (json_int_t)count_of(doctor, HF_DOCTOR_WARN), "fail",
                               (json_int_t)count_of(doctor, HF_DOCTOR_FAIL), "skipped",
                               (json_int_t)count_of(doctor, HF_DOCTOR_SKIPPED));
    hf_assert(answer != NULL);
    for (size_t i = 0; i < doctor->count; i++) {
        const struct hf_doctor_finding *f = &doctor->findings[i];
        json_array_append_new(
            json_object_get(answer, "checks"),
            json_pack("{s:s, s:s, s:s, s:s, s:s, s:o*}", "id", f->check->id, "state",
                      names[f->state], "seen", f->seen, "why", f->check->why, "change", f->change,
                      "downtime", downtime_json(&f->downtime)));
    }
    return hf_cli_end_json(doctor->cli, answer);
}

/* How many findings from `from` on are of one group and were skipped for the
 * same reason. They are printed as one line, "tls.* (3)"; with -o wide each has
 * its own. */
static size_t count_alike(const struct hf_doctor *doctor, size_t from)
{
    const struct hf_doctor_finding *first = &doctor->findings[from];
    size_t group = strcspn(first->check->id, ".") + 1;
    size_t count = 1;

    if (first->state != HF_DOCTOR_SKIPPED || doctor->cli->output == HF_CLI_WIDE)
        return 1;
    while (from + count < doctor->count) {
        const struct hf_doctor_finding *next = &doctor->findings[from + count];
        if (next->state != HF_DOCTOR_SKIPPED || strcmp(next->seen, first->seen) != 0 ||
            strncmp(next->check->id, first->check->id, group) != 0)
            break;
        count++;
    }
    return count;
}

static void print_finding(FILE *out, const struct hf_doctor_finding *finding, size_t count,
                          bool colored)
{
    char name[64];

    if (count == 1)
        snprintf(name, sizeof name, "%s", finding->check->id);
    else
        snprintf(name, sizeof name, "%.*s.* (%zu)", (int)strcspn(finding->check->id, "."),
                 finding->check->id, count);
    hf_cli_print(out,
                 !colored                           ? "%-7s"
                 : finding->state == HF_DOCTOR_OK   ? "\033[32m%-7s\033[0m"
                 : finding->state == HF_DOCTOR_WARN ? "\033[33m%-7s\033[0m"
                 : finding->state == HF_DOCTOR_FAIL ? "\033[31m%-7s\033[0m"
                                                    : "\033[2m%-7s\033[0m",
                 names[finding->state]);
    hf_cli_print(out, "  %-26s %s\n", name, finding->seen);
}

/* The reason of a check is printed only where there is something to do, or with
 * -o wide. */
static void print_text(struct hf_doctor *doctor)
{
    FILE *out = doctor->cli->out;
    bool colored = hf_cli_has_colors(out);
    bool wide = doctor->cli->output == HF_CLI_WIDE;

    for (size_t i = 0; i < doctor->count;) {
        const struct hf_doctor_finding *f = &doctor->findings[i];
        size_t count = count_alike(doctor, i);
        print_finding(out, f, count, colored);
        if (f->state == HF_DOCTOR_WARN || f->state == HF_DOCTOR_FAIL || wide)
            hf_cli_print(out, "%9swhy     %s\n", "", f->check->why);
        if (f->change[0] != '\0')
            hf_cli_print(out, "%9schange  %s\n", "", f->change);
        if (f->downtime.excludes != NULL)
            hf_cli_print(out, "%9splus    %s\n", "", f->downtime.excludes);
        if (f->downtime.shorten != NULL)
            hf_cli_print(out, "%9sshorten %s\n%9sprice   %s\n", "", f->downtime.shorten, "",
                         f->downtime.price);
        i += count;
    }
    hf_cli_print(out, "%zu ok, %zu to look at, %zu wrong, %zu not looked at\n",
                 count_of(doctor, HF_DOCTOR_OK), count_of(doctor, HF_DOCTOR_WARN),
                 count_of(doctor, HF_DOCTOR_FAIL), count_of(doctor, HF_DOCTOR_SKIPPED));
}

/* --list: the checks, without making them. */
static int print_list(struct hf_cli *cli)
{
    static const struct hf_cli_list checks = {
        .name = {.key = "id"},
        .columns = {{"ID", .key = "id"}, {"LOOKS AT", .key = "what"}, {"WHY", .key = "why"}},
    };
    json_t *list = json_array();

    for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++)
        json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "id", check->id, "what",
                                              check->what, "why", check->why));
    struct hf_cli_table *table = hf_cli_list_table(cli, &checks, list);
    return hf_cli_list_end(cli, table, json_pack("{s:o}", "checks", list));
}

/* ---------------------------------------------------------------------------- the verb */

/* A misspelt --only would make no check, and look as if all were well. */
static enum hf_status only_check(const struct hf_doctor *doctor, struct hf_error *err)
{
    for (const char *at = doctor->only; at != NULL && *at != '\0';) {
        size_t size = strcspn(at, ", ");
        bool known = size == 0;
        for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++)
            known = known || word_takes(at, size, check->id);
        if (!known)
            return hf_error_set(
                err, HF_INVALID,
                "--only '%.*s' is neither a check nor a group; `holdfast doctor --list` "
                "has them",
                (int)(size < 100 ? size : 100), at);
        at += size + (at[size] != '\0');
    }
    return HF_OK;
}

/* Whether --only takes any check of the group: if not, the group is not run at
 * all, since some connect to servers. */
static bool wants_group(const struct hf_doctor *doctor, const char *prefix)
{
    for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++) {
        if (strncmp(check->id, prefix, strlen(prefix)) == 0 && hf_doctor_wants(doctor, check->id))
            return true;
    }
    return false;
}

/* Warns about options whose checks --only excludes, and about -o name, which is for --list. */
static enum hf_status options_check(const struct hf_doctor *doctor, struct hf_error *err)
{
    const struct hf_cli *cli = doctor->cli;
    const struct {
        bool is_unused;
        const char *text;
    } cases[] = {
        {cli->opt.flink_conf != NULL && !wants_group(doctor, "flink."),
         "--flink-conf without a flink check in --only"},
        {cli->opt.pid != NULL && !wants_group(doctor, "limits."),
         "--pid without a limits check in --only"},
        {cli->opt.no_write && !wants_group(doctor, "store."),
         "--no-write without a store check in --only"},
        {cli->output == HF_CLI_NAME, "--quiet or -o name without --list"},
    };
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < HF_COUNT_OF(cases); i++) {
        if (cases[i].is_unused)
            status = hf_cli_unused(cli, err, "%s", cases[i].text);
    }
    return status;
}

/* Runs the groups, prints the report, and returns the exit code. */
static int groups_run(struct hf_doctor *doctor)
{
    struct hf_cli_progress progress = {.what = "looking"};

    for (size_t i = 0; i < HF_COUNT_OF(groups); i++) {
        if (!wants_group(doctor, groups[i].prefix))
            continue;
        hf_cli_progress(&progress, i, HF_COUNT_OF(groups));
        if (!groups[i].needs_config || doctor->config_is_good)
            groups[i].run(doctor);
        else
            hf_doctor_skip(doctor, groups[i].prefix,
                           doctor->config_path == NULL
                               ? "no configuration to check; use --config FILE"
                               : "the settings cannot be read");
        /* Checks of the group that have found nothing, good or bad, were not made. */
        hf_doctor_skip(doctor, groups[i].prefix, "an earlier check failed or was skipped");
    }
    hf_cli_progress_end(&progress);
    if (doctor->cli->output == HF_CLI_JSON) {
        int code = print_json(doctor);
        if (code != 0)
            return code;
    } else {
        print_text(doctor);
    }
    if (count_of(doctor, HF_DOCTOR_FAIL) > 0)
        return 2;
    bool strict = doctor->cli->opt.strict;
    return strict && count_of(doctor, HF_DOCTOR_WARN) > 0 ? 1 : 0;
}

/* Settings that cannot be read do not end it: that is a finding of config.file,
 * and other groups can still look. */
static int run_doctor(struct hf_cli *cli)
{
    struct hf_doctor doctor = {.cli = cli,
                               .only = cli->opt.only,
                               .writes = !cli->opt.no_write,
                               .config_path = cli->opt.config};
    struct hf_error err = {0};

    if (cli->opt.list)
        return print_list(cli);
    if (only_check(&doctor, &err) != HF_OK || options_check(&doctor, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (doctor.config_path == NULL && access(DEFAULT_CONFIG, F_OK) == 0)
        doctor.config_path = DEFAULT_CONFIG;
    doctor.config = hf_calloc(1, sizeof *doctor.config);
    doctor.findings = hf_calloc(HF_DOCTOR_FINDINGS_MAX, sizeof *doctor.findings);
    hf_assert(doctor.config != NULL && doctor.findings != NULL);
    hf_config_init(doctor.config);
    if (doctor.config_path != NULL) {
        doctor.config_is_good = hf_config_load(doctor.config, doctor.config_path, &err) == HF_OK;
        if (!doctor.config_is_good)
            hf_doctor_fail(&doctor, "config.file", "that line; docs/config.md has all settings",
                           "%s", err.text);
    }
    int code = groups_run(&doctor);
    hf_free(doctor.findings);
    hf_free(doctor.config);
    return code;
}

const struct hf_cli_command hf_command_doctor = {
    .name = "doctor",
    .summary =
        "Check the configuration, storage, election, certificates, daemons and Flink's "
        "configuration",
    .description =
        "Each finding shows what was observed, why it matters and what to change. The store "
        "checks write test objects and delete them again, unless --no-write is given.",
    .run = run_doctor,
    .options = HF_CLI_DAEMON "no-headers config flink-conf only list strict no-write pid",
    .outputs = "wide json name",
    .tolerates_failed_requests = true,
    .rules = {{"config", .excludes = "list",
               .help = "holdfastd configuration file to check (default: " DEFAULT_CONFIG
                       ", if it exists)"},
              {"flink-conf", .excludes = "list"},
              {"only", .excludes = "list"},
              {"strict", .excludes = "list"},
              {"no-write", .excludes = "list"},
              {"pid", .excludes = "list"},
              {"no-headers", .needs = "list"}},
    .examples = {{"doctor --config /etc/holdfast/holdfastd.yaml", "Check an installation"},
                 {"doctor --flink-conf conf/config.yaml --only flink",
                  "Check only Flink's configuration"}},
    .exits = {{0, "no check failed"},
              {1, "with --strict: no check failed, but there are warnings"},
              {2, "a check failed, or invalid usage"}},
};
