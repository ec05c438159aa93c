#include "cli/common/yarn_check.h"

#include "base/memory.h"
#include "base/text.h"
#include "cli/common/client.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/settings.h"
#include "gc/orphans/cluster_path.h"
#include "maintenance/sources/yarn_use.h"

#include <string.h>

/* Without the list, more applications count as possible users. */
void hf_cli_yarn_list_clusters(void *cli, struct hf_flink_yarn *yarn)
{
    static const char *const lists[] = {"clusters", "unmodified"};
    json_auto_t *answer = NULL;
    struct hf_error ignored;
    const json_t *cluster;
    size_t i;

    if (hf_cli_get_all(cli, "/v1/clusters", &answer, &ignored) != HF_OK)
        return;
    for (size_t k = 0; k < HF_COUNT_OF(lists); k++) {
        json_array_foreach(json_object_get(answer, lists[k]), i, cluster)
            hf_flink_yarn_note_cluster(yarn, hf_cli_text(cluster, "cluster", ""));
    }
}

/* The daemon's record counts only if the ResourceManager does not know the application. */
static enum hf_status judge(struct hf_cli *cli, struct hf_flink_yarn *yarn,
                            const struct hf_yarn_cluster *cluster, enum hf_yarn_state recorded,
                            bool reads_storage, struct hf_error *err)
{
    struct hf_yarn_user user = {0};
    const enum hf_yarn_use use = hf_yarn_use_of(yarn, cluster, &user);
    const bool is_configured = yarn->error.status != HF_NOT_FOUND;

    if (use == HF_YARN_USE_CERTAIN)
        return hf_error_set(
            err, HF_CONFLICT,
            "%.380s. Nothing was changed. To end it, run `yarn application -kill %s`",
            user.why.text, user.id);
    if (use >= HF_YARN_USE_POSSIBLE)
        return hf_error_set(err, HF_UNAVAILABLE, "not checked: %s%.380s. Nothing was changed",
                            use == HF_YARN_USE_NOT_CHECKED ? "YARN's ResourceManager: " : "",
                            user.why.text);
    if (use == HF_YARN_USE_UNKNOWN && recorded == HF_YARN_ACTIVE)
        return hf_error_set(err, HF_CONFLICT,
                            "the YARN application has not ended, and its next attempt needs this "
                            "HA metadata. Nothing was changed. Run `yarn application -kill %s` "
                            "first, and set HADOOP_CONF_DIR or wait for the daemon's next scan",
                            hf_text_or(cluster->application, cluster->id));
    if (use == HF_YARN_USE_UNKNOWN && !cli->opt.standalone &&
        !(is_configured && hf_yarn_has_ended(recorded)))
        return hf_error_set(err, HF_UNAVAILABLE,
                            "not checked: no ResourceManager has confirmed that every application "
                            "with this cluster ID has ended. Nothing was changed. Set "
                            "HADOOP_CONF_DIR, or if they have, add --standalone");
    if (!is_configured && cli->opt.config != NULL && !reads_storage)
        return hf_cli_unused(
            cli, err,
            "--config, because it reads no files for this cluster and has no ResourceManager");
    return HF_OK;
}

enum hf_status hf_cli_yarn_check(struct hf_cli *cli, const json_t *plan, bool reads_storage,
                                 struct hf_error *err)
{
    const char *holder = hf_cli_text(plan, "elected", "");
    char application[HF_YARN_ID_SIZE];
    const struct hf_yarn_cluster cluster = {
        .id = hf_cluster_path_name(cli->args[0]),
        .application = hf_yarn_application_of(holder, application),
        .elected_ms = (uint64_t)hf_json_int(plan, "elected_ms")};
    const char *last = hf_text_or(application, hf_yarn_is_cluster(cluster.id) ? cluster.id : "");
    hf_auto_free struct hf_config *config = NULL;

    if (!cli->opt.with_files)
        hf_cli_check_unrelated(cli, &(struct hf_roots){0});
    if (last[0] == '\0' && cli->opt.standalone)
        return hf_cli_unused(cli, err, "--standalone for a cluster that is not on YARN");
    if (last[0] == '\0' &&
        (strstr(holder, " pod ") != NULL || hf_cli_text(plan, "session", NULL) != NULL))
        /* `clusters delete` has always accepted the option here. */
        return cli->opt.config != NULL && !reads_storage && cli->args[1] != NULL
                   ? hf_cli_unused(cli, err, "--config, because it reads no files for this job")
                   : HF_OK;
    if (hf_cli_config(cli, &config, err) != HF_OK)
        return err->status;
    struct hf_flink_yarn yarn = {.config = config,
                                 .only = last,
                                 .unrelated = cli->opt.unrelated.at,
                                 .unrelated_count = cli->opt.unrelated.count,
                                 .list_clusters = hf_cli_yarn_list_clusters,
                                 .list_arg = cli};
    enum hf_status status =
        judge(cli, &yarn, &cluster,
              hf_yarn_state_parse(hf_cli_text(json_object_get(plan, "yarn"), "state", "")),
              reads_storage, err);
    hf_flink_yarn_release(&yarn);
    return status;
}
