/* `holdfast drill`: makes a failover happen on a running installation, and says
 * what clients saw of it (docs/operations/README.md, "Failover drills").
 *
 * Without an argument the leading replica of holdfastd hands over:
 *   1. the probe (cli/common/synthetic_client.h) leads a cluster of its own and writes all the time
 *   2. POST /v1/step-down
 *   3. the longest time between two acknowledgements is the gap
 *   4. sessions and leaderships of all JobManagers must be the same as before
 *
 * With a cluster, the session of its leading JobManager is ended. That does
 * interrupt it: its jobs restart from their newest checkpoints. The drill waits
 * until another leadership was granted, the dispatcher has an address, and each
 * job with a checkpoint has a newer one.
 *
 * Exit code 1: the failover went through, and something was not as it should
 * be. */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/synthetic_client.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

enum {
    /* Writes before the failover, so that connections are open. */
    WARM_MS = 500,
    /* Writes by the new leader after its first one, as a gap may follow it. */
    SETTLE_MS = 1000,
    /* For the replicas' failover. */
    LIMIT_MS = 60 * 1000,
    /* For a cluster's: jobs have to restart and complete a checkpoint. */
    JOBS_LIMIT_MS = 180 * 1000,
    /* Between two looks at a cluster. */
    POLL_MS = 20,
};

/* The exit code of a drill that found something. */
enum { EXIT_FOUND = 1 };

/* ------------------------------------------------------------------------- replicas */

/* The status of the leading replica, which is the one that answers a read. Behind a balancer the
 * next connection may come to another one, which names the leader. */
static enum hf_status leading_status(struct hf_cli *cli, json_t **out, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    json_auto_t *other = NULL;
    char leader[sizeof cli->answered];
    enum hf_status status = hf_cli_get(cli, "/v1/clusters?limit=1&paged=true", &answer, err);

    if (status == HF_NOT_LEADER)
        return hf_error_set(err, HF_UNAVAILABLE, "%s: no replica is the leader", cli->endpoints[0]);
    if (status == HF_OK)
        status = hf_cli_get_from(cli, cli->answered, "/v1/status", out, err);
    if (status != HF_OK || strcmp(hf_cli_text(*out, "state", ""), "leading") == 0)
        return status;
    other = *out;
    *out = NULL;
    if (!hf_cli_leader_take(cli, cli->answered, other, leader, sizeof leader))
        return hf_error_set(err, HF_UNAVAILABLE, "%s: no replica is the leader", cli->answered);
    return hf_cli_get_from(cli, leader, "/v1/status", out, err);
}

/* What the probe counted. */
struct tally {
    uint64_t writes;
    /* The longest time from one acknowledgement to the next. */
    uint64_t gap_ms;
};

/* Writes again and again until end_ms. from: stops earlier, when another
 * endpoint than this one acknowledges: the failover is over. */
static enum hf_status write_on(struct hf_probe *probe, struct tally *tally, uint64_t end_ms,
                               const char *from, struct hf_error *err)
{
    uint64_t last = hf_clock_now_ms();

    while (last < end_ms && (from == NULL || strcmp(hf_probe_endpoint(probe), from) == 0)) {
        enum hf_status status = hf_probe_write(probe, LIMIT_MS, err);
        uint64_t now = hf_clock_now_ms();
        if (status != HF_OK)
            return status;
        tally->writes++;
        if (now - last > tally->gap_ms)
            tally->gap_ms = now - last;
        last = now;
        usleep(1000);
    }
    return HF_OK;
}

/* The leadership of the same cluster in an answer of /v1/leaders; NULL: it has no leader. */
static const json_t *leader_find(const json_t *answer, const json_t *wanted)
{
    size_t index;
    const json_t *one;

    json_array_foreach(json_object_get(answer, "leaders"), index, one)
    {
        if (json_equal(json_object_get(one, "namespace"), json_object_get(wanted, "namespace")) &&
            json_equal(json_object_get(one, "cluster"), json_object_get(wanted, "cluster")))
            return one;
    }
    return NULL;
}

/* Clusters whose fence has changed, or that have no leader: their JobManagers
 * lost the leadership. A failover of the daemon must not cause that. out_count:
 * all that were compared. */
static json_t *leaders_changed(const json_t *before, const json_t *after, size_t *out_count)
{
    json_t *changed = json_array();
    size_t index;
    const json_t *one;

    *out_count = 0;
    json_array_foreach(json_object_get(before, "leaders"), index, one)
    {
        if (strcmp(hf_cli_text(one, "namespace", ""), HF_PROBE_NAMESPACE) == 0)
            continue; /* of another drill */
        (*out_count)++;
        const json_t *now = leader_find(after, one);
        if (now == NULL || hf_json_int(now, "fence") != hf_json_int(one, "fence"))
            json_array_append_new(
                changed,
                json_pack("{s:s, s:s, s:s, s:s}", "namespace", hf_cli_text(one, "namespace", ""),
                          "cluster", hf_cli_text(one, "cluster", ""), "holder_before",
                          hf_cli_text(one, "holder", ""), "holder_after",
                          now == NULL ? "none" : hf_cli_text(now, "holder", "")));
    }
    return changed;
}

/* Warms up, has the leader step down, and writes until the new one has
 * acknowledged for a second. Only the gap after the warm-up counts. */
static enum hf_status replicas_fail_over(struct hf_cli *cli, struct hf_probe *probe,
                                         struct tally *tally, struct hf_error *err)
{
    char from[512];
    json_auto_t *answer = NULL;
    struct tally calm = {0};

    enum hf_status status = write_on(probe, &calm, hf_clock_now_ms() + WARM_MS, NULL, err);
    if (status != HF_OK)
        return status;
    snprintf(from, sizeof from, "%s", hf_probe_endpoint(probe));
    status = hf_cli_send(cli, &(struct hf_cli_request){.method = "POST", .path = "/v1/step-down"},
                         &answer, err);
    if (status != HF_OK)
        return status;
    status = write_on(probe, tally, hf_clock_now_ms() + LIMIT_MS, from, err);
    if (status == HF_OK)
        status = write_on(probe, tally, hf_clock_now_ms() + SETTLE_MS, NULL, err);
    tally->writes += calm.writes;
    return status;
}

/* Prints the report; returns the exit code. */
static int replicas_report(struct hf_cli *cli, const json_t *report)
{
    const json_t *before = json_object_get(report, "before");
    const json_t *after = json_object_get(report, "after");
    const json_t *changed = json_object_get(report, "changed");
    bool ok = json_is_true(json_object_get(report, "ok"));
    size_t index;
    const json_t *one;

    if (cli->output == HF_CLI_JSON) {
        int code = hf_cli_print_json(cli, report);
        return code != 0 || ok ? code : EXIT_FOUND;
    }
    hf_cli_print(cli->out,
                 "old leader     %s at %s, epoch %" JSON_INTEGER_FORMAT
                 "\n"
                 "new leader     %s at %s, epoch %" JSON_INTEGER_FORMAT
                 "\n"
                 "gap            %" JSON_INTEGER_FORMAT
                 " ms without an acknowledgement, for a client that writes continuously\n"
                 "writes         %" JSON_INTEGER_FORMAT
                 ", all acknowledged\n"
                 "sessions       %" JSON_INTEGER_FORMAT " before, %" JSON_INTEGER_FORMAT
                 " after\n"
                 "leaderships    %" JSON_INTEGER_FORMAT ", of which %zu changed\n",
                 hf_cli_text(before, "name", "-"), hf_cli_text(before, "leader", "-"),
                 hf_json_int(before, "epoch"), hf_cli_text(after, "name", "-"),
                 hf_cli_text(after, "leader", "-"), hf_json_int(after, "epoch"),
                 hf_json_int(report, "gap_ms"), hf_json_int(report, "writes"),
                 hf_json_int(before, "sessions"), hf_json_int(after, "sessions"),
                 hf_json_int(report, "leaderships"), json_array_size(changed));
    json_array_foreach(changed, index, one)
    {
        hf_cli_print(cli->out, "  %s/%s: %s before, %s now\n", hf_cli_text(one, "namespace", ""),
                     hf_cli_text(one, "cluster", ""), hf_cli_text(one, "holder_before", ""),
                     hf_cli_text(one, "holder_after", ""));
    }
    hf_cli_print(cli->out, "%s\n", ok ? "passed" : "FAILED");
    return ok ? 0 : EXIT_FOUND;
}

/* The part of the report about one replica. own: sessions of the drill itself,
 * which are subtracted. */
static json_t *replica_json(const json_t *status, json_int_t own)
{
    return json_pack("{s:s, s:s, s:I, s:I}", "name", hf_cli_text(status, "name", ""), "leader",
                     hf_cli_text(status, "leader", ""), "epoch", hf_json_int(status, "epoch"),
                     "sessions", hf_json_int(status, "sessions") - own);
}

/* Compares with what was there before, while the probe still holds its session:
 * so there have to be more sessions than before the drill, by one. A higher
 * epoch proves that the leadership was taken over. */
static int replicas_judge(struct hf_cli *cli, const json_t *before, const json_t *leaders_before,
                          const struct tally *tally)
{
    struct hf_error err;
    json_auto_t *after = NULL;
    json_auto_t *leaders_after = NULL;
    size_t leaderships;

    if (leading_status(cli, &after, &err) != HF_OK ||
        hf_cli_get_all(cli, "/v1/leaders", &leaders_after, &err) != HF_OK)
        return hf_cli_fail(&err);
    json_t *changed = leaders_changed(leaders_before, leaders_after, &leaderships);
    bool ok = json_array_size(changed) == 0 &&
              hf_json_int(after, "epoch") > hf_json_int(before, "epoch") &&
              hf_json_int(after, "sessions") > hf_json_int(before, "sessions");
    json_auto_t *report =
        json_pack("{s:s, s:o, s:o, s:I, s:I, s:I, s:o, s:b}", "drill", "replicas", "before",
                  replica_json(before, 0), "after", replica_json(after, 1), "gap_ms",
                  (json_int_t)tally->gap_ms, "writes", (json_int_t)tally->writes, "leaderships",
                  (json_int_t)leaderships, "changed", changed, "ok", ok);
    return replicas_report(cli, report);
}

/* The leaderships are listed before the probe has its own. */
static int replicas_run(struct hf_cli *cli, const json_t *before)
{
    struct hf_error err;
    struct hf_error left = {0};
    struct hf_probe *probe;
    struct tally tally = {0};
    json_auto_t *leaders = NULL;
    int code;

    if (hf_cli_get_all(cli, "/v1/leaders", &leaders, &err) != HF_OK ||
        hf_probe_open(&probe, cli, "", &(struct hf_probe_identity){.holder = "holdfast drill"},
                      &err) != HF_OK)
        return hf_cli_fail(&err);
    if (replicas_fail_over(cli, probe, &tally, &err) != HF_OK) {
        hf_cli_print(stderr, "holdfast: the drill's test client could not continue writing\n");
        code = hf_cli_fail(&err);
    } else {
        code = replicas_judge(cli, before, leaders, &tally);
    }
    if (hf_probe_close(probe, false, &left) != HF_OK)
        hf_cli_print(
            stderr, "holdfast: cannot delete the temporary cluster in " HF_PROBE_NAMESPACE ": %s\n",
            left.text);
    return code;
}

/* The exit code of a drill that was not started. A dry run with -o json prints what it would do. */
static int not_started(struct hf_cli *cli, int code, const char *kind, const char *leader)
{
    if (code != 0 || cli->output != HF_CLI_JSON)
        return code;
    return hf_cli_end_json(
        cli, json_pack("{s:b, s:s, s:s}", "dry_run", true, "drill", kind, "leader", leader));
}

/* A daemon without an election is refused: it has no standby. */
static int drill_replicas(struct hf_cli *cli)
{
    struct hf_error err;
    json_auto_t *before = NULL;
    char warning[HF_CLI_CELL_SIZE];
    int code;

    if (leading_status(cli, &before, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (strcmp(hf_cli_text(before, "election", ""), "standalone") == 0)
        return hf_cli_refuse(HF_CONFLICT,
                             "the daemon is standalone (election: standalone), so there is no "
                             "standby to fail over to");
    const char *name = hf_cli_text(before, "name", "-");
    snprintf(warning, sizeof warning,
             "%s (epoch %" JSON_INTEGER_FORMAT ", %" JSON_INTEGER_FORMAT
             " sessions) hands over to a standby. Clients keep their sessions. If no standby takes "
             "over, the replica resumes after 3 s",
             name, hf_json_int(before, "epoch"), hf_json_int(before, "sessions"));
    const char *restarts =
        json_object_get(before, "door") != NULL
            ? "jobs on the ZooKeeper-compatible endpoint can restart, unless they set "
              "high-availability.zookeeper.client.tolerate-suspended-connections"
            : NULL;
    const struct hf_cli_change change = {.action = "Fail over",
                                         .count = 1,
                                         .unit = "replica",
                                         .scope = hf_cli_text(before, "leader", "-"),
                                         .warnings = {warning, restarts}};
    return hf_cli_confirm(cli, &change, &code) ? replicas_run(cli, before)
                                               : not_started(cli, code, "replicas", name);
}

/* -------------------------------------------------------------------- JobManagers */

/* One drill of a cluster. Times count from started_ms; 0: it has not happened. */
struct cluster_drill {
    struct hf_cli *cli;
    char path[HF_CLI_PATH_MAX / 2];
    char name[HF_CLI_CELL_SIZE];
    /* The leadership before, as /v1/leaders showed it. */
    json_t *leader;
    /* The answer about the jobs as they were before. */
    json_t *jobs;
    uint64_t started_ms;
    /* Another leadership was granted, ... */
    uint64_t granted_ms;
    /* ... its dispatcher can be found, so that clients can submit jobs, ... */
    uint64_t address_ms;
    /* ... and every job that had a checkpoint has completed another. */
    uint64_t jobs_ms;
    /* False: no job had a checkpoint, so there is none to wait for. */
    bool jobs_waited_for;
    /* The leader after the drill; "": there is none. */
    char holder[256];
};

static bool job_runs(const json_t *job)
{
    const char *state = hf_cli_text(job, "state", "");

    /* A job that has lost its leader again has not ended. */
    return strcmp(state, "running") == 0 || strcmp(state, "no leader") == 0 ||
           strcmp(state, "stopped") == 0;
}

/* Whether the job runs and has a checkpoint. */
static bool job_checkpoints(const json_t *job)
{
    return job_runs(job) && json_is_integer(json_object_get(job, "latest"));
}

static size_t jobs_count(const json_t *answer, bool (*is_one)(const json_t *job))
{
    size_t count = 0;
    size_t index;
    const json_t *job;

    json_array_foreach(json_object_get(answer, "jobs"), index, job)
    {
        count += is_one(job);
    }
    return count;
}

/* Whether each job that had a checkpoint has a newer one. A job that has ended
 * or gone meanwhile does not hold the drill up. */
static bool jobs_are_back(const json_t *before, const json_t *now)
{
    size_t i;
    size_t j;
    const json_t *job;
    const json_t *other;

    json_array_foreach(json_object_get(before, "jobs"), i, job)
    {
        if (!job_checkpoints(job))
            continue;
        json_array_foreach(json_object_get(now, "jobs"), j, other)
        {
            if (strcmp(hf_cli_text(other, "id", ""), hf_cli_text(job, "id", "")) == 0 &&
                job_runs(other) && hf_json_int(other, "latest") <= hf_json_int(job, "latest"))
                return false;
        }
    }
    return true;
}

/* Looks once and notes what has been reached. *out_done: there is nothing left
 * to wait for. */
static enum hf_status cluster_look(struct cluster_drill *drill, bool *out_done,
                                   struct hf_error *err)
{
    json_auto_t *map = NULL;
    json_auto_t *jobs = NULL;

    *out_done = false;
    enum hf_status status = hf_cli_get_at(drill->cli, &map, err, "%s/leader", drill->path);
    if (status != HF_OK)
        return status;
    uint64_t now = hf_clock_now_ms() - drill->started_ms;
    const char *session = hf_cli_text(map, "leader_session", "");
    bool is_new = session[0] != '\0' &&
                  strcmp(session, hf_cli_text(drill->leader, "leader_session", "")) != 0;
    if (is_new && drill->granted_ms == 0) {
        drill->granted_ms = now;
        snprintf(drill->holder, sizeof drill->holder, "%s", hf_cli_text(map, "holder", ""));
    }
    bool has_address = json_object_get(json_object_get(map, "components"), "dispatcher") != NULL;
    if (!is_new || !has_address)
        return HF_OK;
    if (drill->address_ms == 0)
        drill->address_ms = now;
    if (!drill->jobs_waited_for) {
        *out_done = true;
        return HF_OK;
    }
    status = hf_cli_get_at(drill->cli, &jobs, err, "%s/jobs", drill->path);
    if (status == HF_OK && jobs_are_back(drill->jobs, jobs)) {
        drill->jobs_ms = hf_clock_now_ms() - drill->started_ms;
        *out_done = true;
    }
    return status;
}

/* Ends the leader's session, as its death would, and looks until all is back or
 * the time is over. Errors that pass by themselves are waited out. */
static enum hf_status cluster_fail_over(struct cluster_drill *drill, struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    json_auto_t *answer = NULL;
    bool done = false;
    enum hf_status status;

    snprintf(path, sizeof path, "%s/sessions/%s", drill->path,
             hf_cli_text(drill->leader, "session", ""));
    drill->started_ms = hf_clock_now_ms();
    status = hf_cli_send(drill->cli, &(struct hf_cli_request){.method = "DELETE", .path = path},
                         &answer, err);
    if (status != HF_OK)
        return status;
    while (!done) {
        if (hf_clock_now_ms() - drill->started_ms > JOBS_LIMIT_MS)
            return HF_OK; /* the report tells how far it got */
        status = cluster_look(drill, &done, err);
        if (status != HF_OK && !hf_status_retry(status))
            return status;
        if (!done)
            usleep(POLL_MS * 1000);
    }
    return HF_OK;
}

/* One moment of the report; 0: it was not reached. */
static void cluster_line(struct cluster_drill *drill, const char *what, uint64_t ms)
{
    if (ms == 0)
        hf_cli_print(drill->cli->out, "%-14s not within %d s\n", what, JOBS_LIMIT_MS / 1000);
    else
        hf_cli_print(drill->cli->out, "%-14s after %" PRIu64 " ms\n", what, ms);
}

static int cluster_report(struct cluster_drill *drill)
{
    struct hf_cli *cli = drill->cli;
    size_t jobs = jobs_count(drill->jobs, job_checkpoints);
    bool ok = drill->granted_ms != 0 && drill->address_ms != 0 &&
              (!drill->jobs_waited_for || drill->jobs_ms != 0);

    if (cli->output == HF_CLI_JSON) {
        int code = hf_cli_end_json(
            cli, json_pack("{s:s, s:s, s:s, s:s, s:I, s:I, s:I, s:I, s:b}", "drill", "jobmanagers",
                           "cluster", drill->name, "holder_before",
                           hf_cli_text(drill->leader, "holder", ""), "holder_after", drill->holder,
                           "granted_ms", (json_int_t)drill->granted_ms, "dispatcher_ms",
                           (json_int_t)drill->address_ms, "jobs", (json_int_t)jobs, "jobs_ms",
                           (json_int_t)drill->jobs_ms, "ok", ok));
        return code != 0 || ok ? code : EXIT_FOUND;
    }
    hf_cli_print(cli->out, "%-14s %s\n", "old leader", hf_cli_text(drill->leader, "holder", "-"));
    hf_cli_print(cli->out, "%-14s %s\n", "new leader",
                 drill->holder[0] != '\0' ? drill->holder : "none");
    cluster_line(drill, "leadership", drill->granted_ms);
    cluster_line(drill, "dispatcher", drill->address_ms);
    if (drill->jobs_waited_for)
        cluster_line(drill, "checkpoints", drill->jobs_ms);
    hf_cli_print(cli->out, "%s\n", ok ? "passed" : "FAILED");
    return ok ? 0 : EXIT_FOUND;
}

/* Says what will happen, asks, does it, and reports. */
static int cluster_run(struct cluster_drill *drill)
{
    struct hf_error err;
    size_t running = jobs_count(drill->jobs, job_runs);
    size_t checkpointed = jobs_count(drill->jobs, job_checkpoints);
    json_int_t waiting = hf_json_int(drill->leader, "waiting");
    const char *holder = hf_cli_text(drill->leader, "holder", "-");
    char warning[HF_CLI_CELL_SIZE];
    int code;

    snprintf(warning, sizeof warning,
             "the session of %s ends, and %zu running job(s) restart from their latest checkpoints "
             "(%zu have a checkpoint). Standby JobManagers: %" JSON_INTEGER_FORMAT ".",
             holder, running, checkpointed, waiting);
    const struct hf_cli_change change = {
        .action = "Fail over",
        .count = 1,
        .unit = "JobManager",
        .scope = drill->name,
        .warnings = {warning, waiting == 0 ? "without a standby, the cluster has no leader until "
                                             "this JobManager registers again"
                                           : NULL}};
    if (!hf_cli_confirm(drill->cli, &change, &code))
        return not_started(drill->cli, code, "jobmanagers", holder);
    drill->jobs_waited_for = checkpointed > 0;
    if (cluster_fail_over(drill, &err) != HF_OK)
        return hf_cli_fail(&err);
    return cluster_report(drill);
}

/* Finds the cluster's leader; without one there is nothing to fail over. */
static int drill_cluster(struct hf_cli *cli, const char *cluster)
{
    struct cluster_drill drill = {.cli = cli};
    struct hf_error err;
    json_auto_t *registered = NULL;
    int code;

    hf_cli_cluster_name(cli, cluster, drill.name);
    if (!hf_cli_cluster_path(cli, cluster, drill.path, sizeof drill.path))
        return hf_cli_refuse(HF_INVALID, "'%s' is not a valid cluster name", cluster);
    if (hf_cli_get_cluster(cli, cluster, &registered, &err) != HF_OK ||
        hf_cli_leader_of(cli, drill.path, &drill.leader, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (drill.leader == NULL)
        return hf_cli_refuse(
            HF_NOT_FOUND, "%s has no leading JobManager; `holdfast leaders -A` lists the leaders",
            drill.name);
    if (hf_cli_get_at(cli, &drill.jobs, &err, "%s/jobs", drill.path) == HF_OK)
        code = cluster_run(&drill);
    else
        code = hf_cli_fail(&err);
    json_decref(drill.jobs);
    json_decref(drill.leader);
    return code;
}

static int run_drill(struct hf_cli *cli)
{
    return cli->arg_count == 0 ? drill_replicas(cli) : drill_cluster(cli, cli->args[0]);
}

const struct hf_cli_command hf_command_drill = {
    .name = "drill",
    .args = "[CLUSTER]",
    .summary = "Cause a failover and measure it",
    .description =
        "Without CLUSTER, the leading replica of holdfastd hands over to a standby, and jobs on "
        "the plugin are not interrupted. Jobs on the ZooKeeper-compatible endpoint can restart. "
        "With CLUSTER, the session of its leading JobManager is ended, and its jobs restart from "
        "their latest checkpoints.",
    .run = run_drill,
    .options = HF_CLI_DAEMON "namespace quiet",
    .outputs = "json",
    .changes = true,
    .confirms = true,
    .rules = {{"namespace", .needs = "CLUSTER"},
              {"quiet", .help = "print only warnings and the report"}},
    .examples = {{"drill", "Fail over the replicas of holdfastd"},
                 {"drill orders --dry-run", "Show which jobs a JobManager failover would restart"}},
    .exits = {{1, "the drill failed; see the report"},
              {4, "the cluster is not registered, or has no leading JobManager"},
              {5, "the daemon is standalone and has no standby"}},
};
