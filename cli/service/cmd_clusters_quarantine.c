/* `holdfast clusters show`, `adopt` and `discard`: the jobs that a previous owner of a cluster-id
 * left in quarantine (docs/concepts/orphans.md). */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/follow_up.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "loop/clock.h"

#include <string.h>

/* In place of a quarantine's ID: the jobs of the current owner. */
#define CURRENT "current"

/* A quarantine of this age is not taken for the result of the deployment that has just started. */
enum { RECENT_MS = 15 * 60 * 1000 };

/* Gets the path and the quarantines of the cluster in the first argument. */
static enum hf_status get_quarantines(struct hf_cli *cli, char path[HF_CLI_PATH_MAX],
                                      json_t **out_answer, struct hf_error *err)
{
    const char *name = cli->args[0];

    if (!hf_cli_cluster_path(cli, name, path, HF_CLI_PATH_MAX))
        return hf_error_set(err, HF_INVALID,
                            "'%s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER",
                            name);
    return hf_cli_get_at(cli, out_answer, err, "%s/quarantines", path);
}

/* "name (id)", or the id alone: an owner's id is a uid of Kubernetes, which
 * tells a person nothing. */
static const char *owner_of(const json_t *object, const char *id, const char *name, char *out,
                            size_t size)
{
    const char *text = hf_cli_text(object, name, "");
    const char *uid = hf_cli_text(object, id, "-");

    snprintf(out, size, text[0] != '\0' && uid[0] != '\0' ? "%s (%s)" : "%s%s", text, uid);
    return out;
}

/* One quarantine: whose it was, since when, and its jobs. */
static void show_quarantine(struct hf_cli *cli, const json_t *quarantine)
{
    static const struct hf_cli_list jobs = {
        .columns = {{"JOB", .key = "id"},
                    {"STATE", .key = "state"},
                    {"CHECKPOINTS", .key = "checkpoints", HF_CLI_NUMBER},
                    {"NEWEST", .key = "latest", HF_CLI_NUMBER, "-"}},
    };
    char before[1024];
    char next[1024];
    char age[32];

    owner_of(quarantine, "owner", "owner_name", before, sizeof before);
    owner_of(quarantine, "next_owner", "next_owner_name", next, sizeof next);
    hf_cli_print(cli->out, "quarantine %s, created %s ago: left by %s, replaced by %s\n",
                 hf_cli_text(quarantine, "id", "-"),
                 hf_cli_age(hf_json_int(quarantine, "since_ms"), age), before, next);
    size_t applications = json_array_size(json_object_get(quarantine, "applications"));
    if (applications > 0)
        hf_cli_print(cli->out, "with %zu application(s)\n", applications);
    struct hf_cli_table *table = hf_cli_list_table(cli, &jobs, json_object_get(quarantine, "jobs"));
    hf_cli_table_print(table, cli->out);
    hf_cli_table_free(table);
}

/* The daemon lists clusters on ZooKeeper HA in the namespace "default", by their whole path. */
static int show_unregistered(struct hf_cli *cli, const struct hf_error *not_registered)
{
    char name[HF_CLI_CELL_SIZE];
    char listed[HF_CLI_CELL_SIZE];
    struct hf_error ignored;
    json_auto_t *answer = NULL;
    json_t *cluster;
    size_t i;

    if (not_registered->status != HF_NOT_FOUND ||
        hf_cli_get_all(cli, "/v1/clusters?paged=true", &answer, &ignored) != HF_OK)
        return hf_cli_fail(not_registered);
    hf_cli_cluster_name(cli, cli->args[0], name);
    json_array_foreach(json_object_get(answer, "unmodified"), i, cluster)
    {
        const char *id = hf_cli_text(cluster, "cluster", "");
        if (strcmp(id, name) != 0 && strcmp(hf_cli_cluster_cell(cluster, listed), name) != 0)
            continue;
        if (cli->output == HF_CLI_JSON)
            return hf_cli_print_json(cli, cluster);
        hf_cli_print(cli->out,
                     "cluster      %s\nHA           %s\nleader       %s\njobs         %lld, %lld "
                     "checkpoint(s)\n",
                     id, hf_cli_text(cluster, "ha", "-"), hf_cli_text(cluster, "rest", "none"),
                     (long long)hf_json_int(cluster, "jobs"),
                     (long long)hf_json_int(cluster, "checkpoints"));
        return 0;
    }
    return hf_cli_fail(not_registered);
}

/* JSON has the quarantines as a member of the cluster. */
static int clusters_show(struct hf_cli *cli)
{
    char path[HF_CLI_PATH_MAX];
    char owner[1024];
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_auto_t *cluster = NULL;
    json_t *quarantine;
    size_t i;

    if (get_quarantines(cli, path, &answer, &err) != HF_OK ||
        hf_cli_get_cluster(cli, cli->args[0], &cluster, &err) != HF_OK)
        return show_unregistered(cli, &err);
    json_t *until = json_object_get(answer, "next_owner_until_ms");
    if (cli->output == HF_CLI_JSON) {
        json_object_set(cluster, "quarantined", json_object_get(answer, "quarantines"));
        if (until != NULL)
            json_object_set(cluster, "next_owner_until_ms", until);
        return hf_cli_print_json(cli, cluster);
    }
    bool owned = hf_cli_text(cluster, "owner", NULL) != NULL;
    const char *version = hf_cli_text(cluster, "flink_version", "");
    hf_cli_print(cli->out, "cluster      %s/%s%s%s\nleader       %s\nowner        %s\n",
                 hf_cli_text(cluster, "namespace", "-"), hf_cli_text(cluster, "cluster", "-"),
                 version[0] != '\0' ? ", Flink " : "", version,
                 hf_cli_text(cluster, "holder", "none"),
                 owned ? owner_of(cluster, "owner", "owner_name", owner, sizeof owner)
                       : "none declared: any JobManager recovers the stored jobs");
    if (until != NULL)
        hf_cli_print(cli->out,
                     "next owner   resumes the jobs (`clusters adopt` ran in the last 24 hours)\n");
    hf_cli_print(cli->out, "jobs         %lld, %lld checkpoint(s)\n",
                 (long long)hf_json_int(cluster, "jobs"),
                 (long long)hf_json_int(cluster, "checkpoints"));
    if (hf_cli_text(cluster, "deleted", NULL) != NULL) {
        hf_cli_print(cli->out, "deleted      to restore it, run: holdfast undo %s",
                     hf_cli_text(cluster, "deleted", ""));
        hf_cli_access_print(cli, HF_ACCESS_DAEMON, cli->out);
    }
    json_array_foreach(json_object_get(answer, "quarantines"), i, quarantine)
        show_quarantine(cli, quarantine);
    return 0;
}

/* Selects the quarantine with the given ID, or the only quarantine. It never guesses, because
 * adopting the wrong quarantine would run old jobs. */
static enum hf_status quarantine_pick(struct hf_cli *cli, const json_t *answer, bool adopts,
                                      const json_t **out, struct hf_error *err)
{
    const json_t *list = json_object_get(answer, "quarantines");
    const char *name = cli->args[0];
    const char *id = cli->args[1];
    size_t count = json_array_size(list);
    json_auto_t *cluster = NULL;

    for (size_t i = 0; i < count; i++) {
        *out = json_array_get(list, i);
        if (id != NULL ? strcmp(hf_cli_text(*out, "id", ""), id) == 0 : count == 1)
            return HF_OK;
    }
    if (count == 0 && hf_cli_get_cluster(cli, name, &cluster, err) != HF_OK)
        return err->status;
    if (id != NULL)
        return hf_error_set(err, HF_NOT_FOUND, "%s has no quarantine %s", name, id);
    if (count == 0 && adopts && hf_json_int(cluster, "jobs") > 0)
        return hf_error_set(err, HF_NOT_FOUND,
                            "%s has no quarantine. To let the next Deployment resume the cluster's "
                            "current jobs, repeat the command with the ID " CURRENT,
                            name);
    if (count == 0)
        return hf_error_set(err, HF_NOT_FOUND, "%s has no quarantine", name);
    return hf_error_set(err, HF_INVALID,
                        "%s has %zu quarantines; specify an ID from `holdfast clusters show %s`",
                        name, count, name);
}

/* Ends the session of the JobManager that leads. A JobManager recovers jobs
 * only when it is granted the leadership, so what was adopted waits for the
 * next grant. Without a leader there is nothing to end. */
static enum hf_status recover_now(struct hf_cli *cli, const char *path, struct hf_error *err)
{
    char full[HF_CLI_PATH_MAX + 64];
    json_auto_t *leader = NULL;
    json_auto_t *ended = NULL;

    enum hf_status status = hf_cli_leader_of(cli, path, &leader, err);
    if (leader == NULL)
        return status;
    snprintf(full, sizeof full, "%s/sessions/%s", path, hf_cli_text(leader, "session", ""));
    return hf_cli_send(cli, &(struct hf_cli_request){.method = "DELETE", .path = full}, &ended,
                       err);
}

/* HF_EXISTS: the current owner has a job with the ID of a quarantined job. */
static enum hf_status adoption_check(struct hf_cli *cli, const char *path, const json_t *quarantine,
                                     struct hf_error *err)
{
    const json_t *jobs = json_object_get(quarantine, "jobs");
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < json_array_size(jobs); i++)
        status = hf_cli_job_expect_absent(cli, path, hf_cli_text(json_array_get(jobs, i), "id", ""),
                                          err);
    return status;
}

/* The only quarantine may be older than the state that the user means: if an adoption created it,
 * or if the new deployment's JobManager has not yet registered and quarantined the current jobs. */
static enum hf_status replacement_check(struct hf_cli *cli, const char *path,
                                        const json_t *quarantine, struct hf_error *err)
{
    json_auto_t *leader = NULL;

    if (cli->args[1] != NULL)
        return HF_OK;
    if (hf_cli_leader_of(cli, path, &leader, err) != HF_OK)
        return err->status;
    bool is_replaced = strcmp(hf_cli_text(quarantine, "next_owner", ""), "adoption") == 0;
    bool is_old = hf_json_int(quarantine, "since_ms") + RECENT_MS < (json_int_t)hf_clock_wall_ms();
    if (leader != NULL && !is_replaced && !is_old)
        return HF_OK;
    return hf_error_set(err, HF_EXISTS,
                        "%s, so its current jobs may be the ones to resume. To let the next "
                        "Deployment resume them, use the ID " CURRENT
                        " without --recover-now. To replace them with the quarantined jobs, "
                        "specify the ID %s",
                        is_replaced ? "the cluster's only quarantine is from an earlier adoption"
                        : is_old    ? "the cluster's only quarantine is older than 15 minutes"
                                    : "the cluster has no leader",
                        hf_cli_text(quarantine, "id", ""));
}

/* Only the plan of a deletion reports the cluster's mode without changing anything. */
static const char *application_warning(struct hf_cli *cli, const char *path)
{
    json_auto_t *plan = NULL;
    struct hf_error ignored;

    if (hf_cli_get_at(cli, &plan, &ignored, "%s/deletion", path) != HF_OK ||
        !json_is_true(json_object_get(plan, "application")))
        return NULL;
    return "this is an application cluster, which runs only the job IDs that main() submits. A "
           "restart does not recover a job with another ID, and returns it to quarantine. To "
           "resume "
           "such a job, adopt it without --recover-now, and redeploy with "
           "$internal.pipeline.job-id set to its ID";
}

static void print_adopted(struct hf_cli *cli, const json_t *done)
{
    bool is_application = json_is_true(json_object_get(done, "application"));
    const char *replaced = hf_cli_text(done, "replaced", NULL);

    if (json_object_get(done, "next_owner_until_ms") != NULL)
        hf_cli_print(cli->out,
                     "adopted; the next Deployment that starts this cluster within 24 "
                     "hours resumes the jobs\n");
    else if (cli->opt.recover_now)
        hf_cli_print(cli->out, "adopted; the jobs are being recovered\n");
    else
        hf_cli_print(cli->out,
                     "adopted; the next leader recovers the jobs (restart the JobManager)\n");
    if (is_application)
        hf_cli_print(cli->out,
                     "This is an application cluster: a job resumes from its checkpoints when "
                     "main() submits its job ID. If the application has another job ID, redeploy "
                     "it with $internal.pipeline.job-id set to the adopted job's ID. Jobs that are "
                     "not submitted return to quarantine\n");
    if (replaced == NULL)
        return;
    hf_cli_print(cli->out,
                 "the replaced jobs are in quarantine; to undo, run: holdfast clusters adopt %s %s "
                 "--recover-now",
                 hf_cli_cluster_name(cli, cli->args[0], (char[HF_CLI_CELL_SIZE]){0}), replaced);
    hf_cli_access_print(cli, HF_ACCESS_DAEMON, cli->out);
}

/* If --recover-now fails, the quarantine has still been adopted or discarded. */
static int quarantine_decide(struct hf_cli *cli, bool adopts)
{
    char path[HF_CLI_PATH_MAX];
    char full[HF_CLI_PATH_MAX + 128];
    char name[HF_CLI_CELL_SIZE];
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_auto_t *done = NULL;
    const json_t *quarantine = NULL;
    bool now = cli->opt.recover_now;
    bool is_text = cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE;
    int code;

    if (get_quarantines(cli, path, &answer, &err) != HF_OK ||
        quarantine_pick(cli, answer, adopts, &quarantine, &err) != HF_OK)
        return hf_cli_fail(&err);
    enum hf_status conflict =
        adopts && (now || cli->opt.dry_run) ? adoption_check(cli, path, quarantine, &err) : HF_OK;
    bool replaces = now && conflict == HF_EXISTS;
    if (conflict == HF_EXISTS && !now)
        hf_error_wrap(&err, HF_EXISTS, "without --recover-now");
    if (replaces ? replacement_check(cli, path, quarantine, &err) != HF_OK : conflict != HF_OK)
        return hf_cli_fail(&err);
    if (is_text)
        show_quarantine(cli, quarantine);
    const struct hf_cli_change change = {
        .action = adopts ? "Adopt from quarantine" : "Move from quarantine to the trash",
        .count = json_array_size(json_object_get(quarantine, "jobs")),
        .unit = "job",
        .scope = hf_cli_cluster_name(cli, cli->args[0], name),
        .warnings = {now ? "the leading JobManager loses its leadership, and all jobs of the "
                           "cluster restart from their latest checkpoints"
                         : NULL,
                     now && adopts ? application_warning(cli, path) : NULL,
                     replaces ? "the cluster has newer data under the same job ID, which moves to "
                                "a new quarantine. The job returns to its older state"
                              : NULL}};
    if (!hf_cli_confirm(cli, &change, &code))
        return code != 0 || is_text ? code
                                    : hf_cli_end_json(cli, json_pack("{s:b, s:O}", "dry_run", true,
                                                                     "quarantine", quarantine));
    const char *id = hf_cli_text(quarantine, "id", "");
    snprintf(full, sizeof full, "%s/quarantines/%s/%s", path, id,
             !adopts ? "discard"
             : now   ? "adopt?replace=true"
                     : "adopt");
    struct hf_cli_request request = {.method = "POST", .path = full};
    if (hf_cli_send(cli, &request, &done, &err) != HF_OK ||
        (now && !json_is_true(json_object_get(done, "revoked")) &&
         recover_now(cli, path, &err) != HF_OK))
        return hf_cli_fail(&err);
    if (!is_text)
        return hf_cli_print_json(cli, done);
    if (adopts) {
        print_adopted(cli, done);
        return 0;
    }
    hf_cli_print(cli->out, "moved to the trash; to undo, run: holdfast clusters undo %s", id);
    hf_cli_access_print(cli, HF_ACCESS_DAEMON, cli->out);
    return 0;
}

static int current_adopt(struct hf_cli *cli)
{
    char path[HF_CLI_PATH_MAX];
    char full[HF_CLI_PATH_MAX + 128];
    char name[HF_CLI_CELL_SIZE];
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_auto_t *cluster = NULL;
    json_auto_t *done = NULL;
    bool is_text = cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE;
    int code;

    if (cli->opt.recover_now)
        return hf_cli_refuse(HF_INVALID, "--recover-now does not apply to " CURRENT
                                         ": the next Deployment recovers the jobs");
    if (get_quarantines(cli, path, &answer, &err) != HF_OK ||
        hf_cli_get_cluster(cli, cli->args[0], &cluster, &err) != HF_OK)
        return hf_cli_fail(&err);
    const struct hf_cli_change change = {.action = "Pass to the next owner",
                                         .count = (uint64_t)hf_json_int(cluster, "jobs"),
                                         .unit = "job",
                                         .scope = hf_cli_cluster_name(cli, cli->args[0], name)};
    if (change.count == 0)
        return hf_cli_refuse(
            HF_NOT_FOUND, "%s has no current jobs; `holdfast clusters show` lists its quarantines",
            name);
    if (!hf_cli_confirm(cli, &change, &code))
        return code != 0 || is_text ? code
                                    : hf_cli_end_json(cli, json_pack("{s:b, s:O}", "dry_run", true,
                                                                     "cluster", cluster));
    snprintf(full, sizeof full, "%s/quarantines/" CURRENT "/adopt", path);
    if (hf_cli_send(cli, &(struct hf_cli_request){.method = "POST", .path = full}, &done, &err) !=
        HF_OK)
        return hf_cli_fail(&err);
    if (!is_text)
        return hf_cli_print_json(cli, done);
    print_adopted(cli, done);
    return 0;
}

static int clusters_adopt(struct hf_cli *cli)
{
    return cli->args[1] != NULL && strcmp(cli->args[1], CURRENT) == 0
               ? current_adopt(cli)
               : quarantine_decide(cli, true);
}

static int clusters_discard(struct hf_cli *cli)
{
    return quarantine_decide(cli, false);
}

const struct hf_cli_command hf_command_clusters_show = {
    .name = "clusters show",
    .args = "CLUSTER",
    .summary = "Show a cluster's leader, owner and quarantined jobs",
    .run = clusters_show,
    .options = HF_CLI_DAEMON "namespace",
    .outputs = "json",
    .ignored_args = 1,
    .examples = {{"clusters show flink/orders", "Show the cluster orders in the namespace flink"}},
    .exits = {{4, "the cluster is not registered"}},
};

const struct hf_cli_command hf_command_clusters_adopt = {
    .name = "clusters adopt",
    .args = "CLUSTER [ID]",
    .summary = "Resume a previous owner's jobs, before or after a redeployment",
    .description =
        "When a new Deployment reuses a cluster-id, the jobs of the previous owner are "
        "quarantined. After the adoption, the next leading JobManager recovers them. ID is "
        "required if the cluster has several quarantines. Before a redeployment, use the ID "
        "`current` for the jobs that the cluster has now. In that case, or if no JobManager is "
        "running, the next "
        "Deployment that starts within 24 hours keeps the jobs.",
    .run = clusters_adopt,
    .options = HF_CLI_DAEMON "namespace recover-now",
    .outputs = "json name",
    .changes = true,
    .confirms = true,
    .rules = {{"quiet", .help = "print only warnings, and the result as JSON"},
              {"recover-now",
               .help = "force a new election, so that the JobManager recovers the jobs now. A "
                       "current job with the same ID moves to a new quarantine"}},
    .examples = {{"clusters adopt orders --recover-now",
                  "After a redeployment: resume the old jobs now"},
                 {"clusters adopt orders current",
                  "Before a redeployment: let the next Deployment resume the jobs"}},
    .exits = {{4, "the cluster or the quarantine does not exist"},
              {5, "the quarantined jobs conflict with the cluster's current data"}},
};

const struct hf_cli_command hf_command_clusters_discard = {
    .name = "clusters discard",
    .args = "CLUSTER [ID]",
    .summary = "Move a previous owner's quarantined jobs to the trash",
    .description =
        "The daemon keeps the trash for trash.keep. ID is required if the cluster has several "
        "quarantines.",
    .run = clusters_discard,
    .options = HF_CLI_DAEMON "namespace recover-now",
    .outputs = "json name",
    .changes = true,
    .confirms = true,
    .rules = {{"quiet", .help = "print only warnings, and the result as JSON"},
              {"recover-now",
               .help = "also force a new election, which restarts the cluster's jobs"}},
    .examples = {{"clusters discard orders", "Discard the cluster's only quarantine"}},
    .exits = {{4, "the cluster or the quarantine does not exist"}},
};
