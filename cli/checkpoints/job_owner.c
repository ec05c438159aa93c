#include "cli/checkpoints/job_owner.h"

#include "cli/common/client.h"
#include "cli/common/daemon_roots.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "maintenance/inventory/run_records.h"

static enum hf_status explain_unknown_job(struct hf_cli *cli, const char *cluster, const char *job,
                                          struct hf_error *err)
{
    char name[HF_CLI_CELL_SIZE];
    struct hf_roots roots = {0};
    json_auto_t *about = NULL;

    enum hf_status status = hf_cli_get_cluster(cli, cluster, &about, err);
    if (status != HF_OK)
        return status;
    hf_cli_daemon_roots(cli, &roots);
    const char *other = hf_gc_other_owner(&roots, hf_cli_cluster_cell(about, name), job);
    if (other != NULL && hf_is_same_cluster(other, name))
        status = hf_error_set(err, HF_NOT_FOUND,
                              "job %s is in the daemon's ZooKeeper tree; repeat the command with "
                              "the cluster %.200s and --zookeeper daemon",
                              job, other);
    else
        status = hf_gc_check_owner(&roots, name, job, err);
    hf_roots_release(&roots);
    if (status != HF_OK)
        return status;
    const char *directory = hf_cli_text(about, "checkpoint_dir", "");
    return hf_error_set(
        err, HF_NOT_FOUND,
        "job %s is unknown in %.200s. If the job has moved to Flink's own HA, add --zookeeper "
        "HOSTS or --kubernetes. If the job has ended, specify its directory "
        "instead of CLUSTER JOB: %.400s/%s",
        job, name, directory[0] != '\0' ? directory : "DIR", job);
}

enum hf_status hf_gc_get_job(struct hf_cli *cli, const char *cluster, const char *job,
                             json_t **out_job, struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];

    if (!hf_cli_cluster_path(cli, cluster, path, sizeof path))
        return hf_error_set(err, HF_INVALID,
                            "'%s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER",
                            cluster);
    enum hf_status status = hf_cli_get_at(cli, out_job, err, "%s/jobs/%s", path, job);
    return status == HF_NOT_FOUND ? explain_unknown_job(cli, cluster, job, err) : status;
}
