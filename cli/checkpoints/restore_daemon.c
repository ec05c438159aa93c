/* Selects the daemon's clusters that the options name, for maintenance/inventory/daemon_jobs.h. */
#include "cli/checkpoints/restore.h"
#include "cli/common/client.h"
#include "cli/common/daemon_api.h"
#include "cli/common/ha_sources.h"
#include "cli/common/job_names.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "maintenance/inventory/daemon_jobs.h"

/* The options for reading the daemon's ZooKeeper tree. `cli` must not be freed before the copy. */
static struct hf_cli on_tree(const struct hf_cli *cli)
{
    struct hf_cli copy = *cli;

    copy.opt.zookeeper = HF_DAEMON_TREE;
    return copy;
}

enum hf_status hf_restore_from_tree(struct hf_restore_visitor *visitor, const char *cluster,
                                    bool is_one_of_many, struct hf_error *err)
{
    struct hf_cli *cli = visitor->cli;
    struct hf_cli tree = on_tree(cli);

    visitor->cli = &tree;
    enum hf_status status = hf_restore_from_stock_flink(visitor, cluster, is_one_of_many, err);
    visitor->cli = cli;
    return status;
}

struct reading {
    struct hf_restore_visitor *visitor;
    struct hf_cli tree;
    struct hf_ha_sources *sources;
};

static const struct hf_evidence *read_tree(void *arg, const char *id)
{
    struct reading *r = arg;
    const struct hf_evidence *evidence = NULL;
    struct hf_error why = {0};

    if (hf_daemon_tree_find(&r->tree, id) == NULL)
        return NULL;
    enum hf_status status = hf_ha_sources_observe(&r->tree, id, &r->sources, &evidence, &why);
    if (status != HF_OK && status != HF_NOT_FOUND) {
        hf_cli_warn("the HA metadata of cluster %s was not checked: %s", id, why.text);
        r->visitor->is.is_incomplete = true;
    }
    return evidence;
}

static void fill_name(void *arg, const char *path, json_t *job)
{
    const struct reading *r = arg;

    hf_cli_job_name_fill(r->visitor->cli, path, job, false);
}

enum hf_status hf_restore_from_daemon(struct hf_restore_visitor *visitor, const char *path,
                                      bool is_one_of_many, struct hf_error *err)
{
    struct reading r = {.visitor = visitor, .tree = on_tree(visitor->cli)};
    const struct hf_daemon_cluster_request request = {.api = hf_cli_daemon_api(visitor->cli),
                                                      .path = path,
                                                      .is_one_of_many = is_one_of_many,
                                                      .skips_observed = visitor->skips_observed,
                                                      .fill_name = fill_name,
                                                      .read_tree = read_tree,
                                                      .arg = &r};

    enum hf_status status = hf_inventory_of_daemon(&visitor->is, &request, err);
    hf_ha_sources_close(r.sources);
    return status;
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
