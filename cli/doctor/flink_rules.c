/* Runs the rules of all subjects that apply to one cluster. */
#include "cli/doctor/flink_rules.h"

static void rule_run(const struct rules *r, const struct hf_flink_rule *rule)
{
    if (rule->subject != ANY_FLINK && ha_type(r->conf) == NULL &&
        r->deployment->has_unknown_defaults)
        hf_doctor_not_asked(r->d, r->id, "not checked: the HA service is not known");
    else if (rule->subject == ANY_HA && is_none(ha_type(r->conf)))
        hf_doctor_omit(r->d, r->id, "high availability is off");
    else if (rule->subject == HOLDFAST_HA && !hf_flink_uses_holdfast(r->conf))
        hf_doctor_omit(r->d, r->id, "the cluster does not use the Holdfast plugin");
    else if (rule->subject == ZOOKEEPER_HA && !hf_flink_uses_zookeeper(r->conf))
        hf_doctor_omit(r->d, r->id, "Flink does not use ZooKeeper HA");
    else
        rule->check(r);
}

void hf_doctor_flink_rules(struct hf_doctor *d, const struct hf_flink_conf *conf,
                           const struct hf_flink_deployment *deployment)
{
    static const struct hf_flink_rule *const tables[] = {
        hf_flink_ha_rules,      hf_flink_directory_rules, hf_flink_checkpoint_rules,
        hf_flink_restart_rules, hf_flink_timeout_rules,   hf_flink_yarn_rules,
        hf_flink_key_rules};

    for (size_t i = 0; i < HF_COUNT_OF(tables); i++) {
        for (const struct hf_flink_rule *rule = tables[i]; rule->id != NULL; rule++)
            rule_run(&(struct rules){d, conf, deployment, rule->id}, rule);
    }
}
