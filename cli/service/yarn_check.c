#include "cli/service/yarn_check.h"

#include "base/memory.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "gc/orphans/cluster_path.h"
#include "maintenance/sources/flink_yarn.h"

/* The ResourceManager's answer is newer than the daemon's record. */
static enum hf_yarn_state state_now(struct hf_flink_yarn *yarn, const json_t *plan,
                                    enum hf_yarn_state recorded)
{
    struct hf_yarn_application application;

    hf_flink_yarn_get(yarn, yarn->only, &application);
    if (hf_yarn_has_ended(application.state) &&
        hf_yarn_was_reused(&application, (uint64_t)hf_json_int(plan, "elected_ms"), 0))
        return HF_YARN_UNKNOWN;
    return application.state == HF_YARN_UNKNOWN && recorded == HF_YARN_ACTIVE ? recorded
                                                                              : application.state;
}

enum hf_status hf_cli_yarn_check(struct hf_cli *cli, const json_t *plan, struct hf_error *err)
{
    const char *id = hf_cluster_path_name(cli->args[0]);
    enum hf_yarn_state state =
        hf_yarn_state_parse(hf_cli_text(json_object_get(plan, "yarn"), "state", ""));
    hf_auto_free struct hf_config *config = NULL;

    if (!hf_yarn_is_cluster(id))
        return cli->opt.standalone
                   ? hf_cli_unused(cli, err, "--standalone for a cluster that is not on YARN")
                   : HF_OK;
    if (hf_yarn_has_ended(state))
        return HF_OK;
    if (hf_cli_config(cli, &config, err) != HF_OK)
        return err->status;
    struct hf_flink_yarn yarn = {.config = config, .only = id};
    state = state_now(&yarn, plan, state);
    enum hf_status status = HF_OK;
    if (state == HF_YARN_ACTIVE)
        status = hf_error_set(err, HF_CONFLICT,
                              "the YARN application has not ended, and its next attempt needs this "
                              "HA metadata. Nothing was changed. Run `yarn application -kill %s` "
                              "first%s",
                              id,
                              yarn.error.status == HF_NOT_FOUND
                                  ? ", and set HADOOP_CONF_DIR or wait for the daemon's next scan"
                                  : "");
    else if (state == HF_YARN_NOT_CHECKED)
        status = hf_error_set(err, HF_UNAVAILABLE,
                              "not checked: whether the YARN application has ended. Nothing was "
                              "changed. %s",
                              yarn.error.text);
    else if (state == HF_YARN_UNKNOWN && !cli->opt.standalone)
        status = hf_error_set(err, HF_UNAVAILABLE,
                              "not checked: no ResourceManager has confirmed the end of the last "
                              "application with this cluster ID. Nothing was changed. Set "
                              "HADOOP_CONF_DIR, or if it has ended, add --standalone");
    hf_flink_yarn_release(&yarn);
    return status;
}
