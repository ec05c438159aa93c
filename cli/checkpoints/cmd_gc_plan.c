/* `holdfast gc plan`: lists the files that no checkpoint references (docs/concepts/gc.md). */
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/gc_tree.h"

static int run_gc_plan(struct hf_cli *cli)
{
    struct hf_error err = {0};
    struct hf_gc_scope scope;
    struct hf_gc_cli_plan p;

    if (hf_gc_plan_scope(cli, &scope, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (hf_gc_is_tree(cli, &scope))
        return hf_gc_plan_tree(cli, scope.folder);
    if (scope.job == NULL && scope.job_folder == NULL && scope.ha_folder == NULL &&
        (scope.cluster != NULL ? !hf_ha_sources_given(cli) : scope.folder != NULL)) {
        if (scope.cluster == NULL && cli->opt.older_than.given)
            hf_cli_warn(
                "not checked: which jobs have expired. With --ended, --unlisted or "
                "--changelog-folder, --older-than is an alias of --min-age");
        return hf_gc_plan_jobs(cli, &scope);
    }
    if (cli->opt.no_headers)
        hf_cli_warn("'gc plan' does not use --no-headers for a list of files");
    if (!hf_gc_cli_plan_find(&p, cli, &scope, &err))
        return hf_cli_fail(&err);
    p.show = true;
    enum hf_status status = hf_gc_planning_make(&p.plan, &err);
    if (status == HF_OK)
        hf_gc_cli_plan_summary(&p);
    hf_gc_cli_plan_release(&p);
    return hf_cli_end(status, &err);
}

const struct hf_cli_command hf_command_gc_plan = {
    .name = "gc plan",
    .args = "[CLUSTER|DIR] [JOB]",
    .summary = "List the files that no checkpoint references",
    .description =
        "For one job, lists each file that `gc run` would delete, with the reason; -o wide also "
        "lists the retained files. For a cluster of the daemon, or a directory that contains "
        "jobs at any depth, prints the totals of each job. A cluster on Kubernetes HA or ZooKeeper "
        "HA "
        "requires JOB. DIR is a URI, an absolute path or a path that begins with ./, and needs no "
        "daemon. Any other argument, also a path like /name that does not exist, is read as a "
        "cluster. This command is "
        "read-only.",
    .run = run_gc_plan,
    .options = HF_GC_PLAN_OPTIONS "no-headers",
    .outputs = "wide json name",
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_DIRECTORY,
    .rules = {HF_GC_PLAN_RULES},
    .examples = {{"gc plan flink/orders", "Show the totals of each job of a cluster"},
                 {"gc plan orders 2d387a", "List the unreferenced files of one job"},
                 {"gc plan --folder s3://bucket --older-than 30d --kubernetes -A",
                  "Show what a retention of 30 days would delete in a bucket"},
                 {"gc plan --ha-folder /flink/ha --holdfast",
                  "List the leftovers in high-availability.storageDir"}},
    .exits = {{4, "the cluster, job or directory does not exist"},
              {5,
               "another cluster uses the job's directory, or there is evidence against --ended or "
               "--no-ha"}},
};
