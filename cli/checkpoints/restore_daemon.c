/* Selects the daemon's clusters that the options name, for maintenance/inventory/daemon_jobs.h. */
#include "cli/checkpoints/restore.h"
#include "cli/common/client.h"
#include "cli/common/daemon_api.h"
#include "cli/common/job_names.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "maintenance/inventory/daemon_jobs.h"

enum hf_status hf_restore_from_tree(struct hf_restore_visitor *visitor, const char *cluster,
                                    bool is_one_of_many, struct hf_error *err)
{
    const struct hf_daemon_api api = hf_cli_daemon_api(visitor->cli);

    return hf_inventory_of_daemon_tree(&visitor->is, &api, cluster, is_one_of_many, err);
}

static void fill_name(void *cli, const char *path, json_t *job)
{
    hf_cli_job_name_fill(cli, path, job, false);
}

enum hf_status hf_restore_from_daemon(struct hf_restore_visitor *visitor, const char *path,
                                      bool is_one_of_many, struct hf_error *err)
{
    const struct hf_daemon_cluster_request request = {.api = hf_cli_daemon_api(visitor->cli),
                                                      .path = path,
                                                      .is_one_of_many = is_one_of_many,
                                                      .skips_observed = visitor->skips_observed,
                                                      .fill_name = fill_name,
                                                      .arg = visitor->cli};

    return hf_inventory_of_daemon(&visitor->is, &request, err);
}

static void note_failure(enum hf_status *worst, enum hf_status status)
{
    if (hf_status_exit(status) > hf_status_exit(*worst))
        *worst = status;
}

/* The clusters in the daemon's ZooKeeper tree whose paths are not keys of `known`. */
static void visit_unobserved(struct hf_restore_visitor *visitor, enum hf_status *out_failure,
                             json_t *clusters, const json_t *known)
{
    const json_t *cluster;
    size_t i;

    hf_cli_select_namespace(visitor->cli, clusters);
    json_array_foreach(clusters, i, cluster)
    {
        char path[HF_CLI_PATH_MAX];
        struct hf_error why = {0};
        if (hf_json_int(cluster, "jobs") > 0 &&
            hf_cli_entry_path(visitor->cli, cluster, path, sizeof path) &&
            json_object_get(known, path) == NULL &&
            hf_restore_from_tree(visitor, hf_json_text(cluster, "cluster"), true, &why) != HF_OK) {
            hf_cli_fail(&why);
            note_failure(out_failure, why.status == HF_NOT_FOUND ? HF_NOT_FOUND : HF_UNAVAILABLE);
        }
    }
}

enum hf_status hf_restore_from_all_clusters(struct hf_restore_visitor *visitor,
                                            enum hf_status *out_failure, struct hf_error *err)
{
    static const char *const lists[] = {"/v1/observed", "/v1/clusters"};
    struct hf_cli *cli = visitor->cli;
    json_auto_t *known = json_object();

    for (size_t i = 0; i < HF_COUNT_OF(lists); i++) {
        json_auto_t *answer = NULL;
        json_t *cluster;
        size_t looked_at;
        size_t k;
        enum hf_status status = hf_cli_get_list(cli, lists[i], &answer, &looked_at, err);
        if (status != HF_OK)
            return status;
        json_array_foreach(hf_cli_list_of(answer, lists[i]), k, cluster)
        {
            char path[HF_CLI_PATH_MAX];
            struct hf_error why = {0};
            if (!hf_cli_entry_path(cli, cluster, path, sizeof path) ||
                json_object_get(known, path) != NULL)
                continue;
            json_object_set_new(known, path, json_true());
            if (hf_restore_from_daemon(visitor, path, true, &why) != HF_OK) {
                hf_cli_fail(&why);
                note_failure(out_failure,
                             why.status == HF_NOT_FOUND ? HF_NOT_FOUND : HF_UNAVAILABLE);
            }
        }
        visit_unobserved(visitor, out_failure, json_object_get(answer, "unmodified"), known);
    }
    return HF_OK;
}
