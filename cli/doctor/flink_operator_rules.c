/* The checks "flink.operator-…": faults of a FlinkDeployment that are not visible in Flink's options
 * alone, because they follow from what the Flink Kubernetes Operator does with the resource. */
#include "cli/doctor/flink_rules.h"

#define ZOOKEEPER "high-availability.zookeeper."
#define REJECTS "the operator rejects the resource: "

enum { NAME_MAX_LENGTH = 45, VERSION_MIN = 115 };

static bool has_ha(const struct rules *r)
{
    const char *type = hf_flink_ha_type(r->conf, 0);

    return type != NULL && strcasecmp(type, "none") != 0;
}

/* ------------------------------------------------------------------------ validation */

static bool is_valid_name(const char *name)
{
    size_t size = strlen(name);

    return size <= NAME_MAX_LENGTH && name[0] >= 'a' && name[0] <= 'z' && name[size - 1] != '-' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == size;
}

/* What the spec requires and the options lack; NULL: nothing. */
static const char *missing_option(const struct rules *r)
{
    const char *rollback = setting_get(r, NAMES("kubernetes.operator.deployment.rollback.enabled"));
    const enum hf_flink_job job = r->deployment->job;

    if ((job == HF_FLINK_JOB_SAVEPOINT || job == HF_FLINK_JOB_LAST_STATE) &&
        setting_get(r, NAMES("execution.checkpointing.dir", "state.checkpoints.dir",
                             "state.backend.fs.checkpointdir")) == NULL)
        return "this upgradeMode requires state.checkpoints.dir";
    if (job == HF_FLINK_JOB_SAVEPOINT && savepoint_dir(r) == NULL)
        return "upgradeMode: savepoint requires state.savepoints.dir";
    if (!has_ha(r) && r->deployment->jobmanagers > 1)
        return "standby JobManagers require high-availability.type";
    if (!has_ha(r) && rollback != NULL && strcasecmp(rollback, "true") == 0)
        return "rollback requires high-availability.type";
    return NULL;
}

static void check_spec(const struct rules *r)
{
    const struct hf_flink_deployment *deployment = r->deployment;
    const char *overlapping =
        deployment->version >= 200 ? hf_flink_overlapping_option(r->conf) : NULL;
    const char *missing = missing_option(r);

    if (deployment->forbidden_option != NULL)
        hf_doctor_fail(r->d, r->id, "remove the option; the operator derives it from the metadata",
                       REJECTS "%s must not be set", deployment->forbidden_option);
    else if (deployment->version < VERSION_MIN)
        hf_doctor_fail(r->d, r->id, "spec.flinkVersion: the version of the image, such as v1_20",
                       REJECTS "flinkVersion is missing, invalid or older than v1_15");
    else if (deployment->name[0] != '\0' && !is_valid_name(deployment->name))
        hf_doctor_fail(r->d, r->id,
                       "use up to 45 lowercase letters, digits and hyphens, starting with a letter",
                       REJECTS "%.260s is not a valid cluster name", deployment->name);
    else if (overlapping != NULL)
        hf_doctor_fail(r->d, r->id, "use the option's current name, which usually ends in .type",
                       "the operator cannot write config.yaml for Flink 2: %.200s is both an "
                       "option and the prefix of another option",
                       overlapping);
    else if (missing != NULL && deployment->has_unknown_defaults)
        hf_doctor_not_asked(r->d, r->id, "not checked: %s, which " HF_DOCTOR_MAY_BE_DEFAULT,
                            missing);
    else if (missing != NULL)
        hf_doctor_fail(r->d, r->id, "set that option in spec.flinkConfiguration", REJECTS "%s",
                       missing);
    else
        hf_doctor_ok(r->d, r->id, "the name, the version and the HA options are valid");
}

/* ------------------------------------------------------------------------ upgrades */

/* The operator compares the type ignoring case, which HF_FLINK_OPERATOR_FACTORY relies on. */
static bool operator_reads(const char *type)
{
    return strcasecmp(type, "zookeeper") == 0 || strcasecmp(type, "kubernetes") == 0 ||
           strcasecmp(type, HF_FLINK_KUBERNETES_FACTORY) == 0;
}

static void check_upgrades(const struct rules *r)
{
    const char *type = hf_flink_ha_type(r->conf, 0);
    const char *arguments = setting_get(r, NAMES("kubernetes.jobmanager.entrypoint.args"));
    const char *change = "high-availability.type: " HF_FLINK_OPERATOR_FACTORY;

    if (arguments != NULL && strstr(arguments, HF_FLINK_PLUGIN_FACTORY) != NULL)
        hf_doctor_fail(r->d, r->id, change,
                       "kubernetes.jobmanager.entrypoint.args selects the plugin, so the operator "
                       "looks for HA metadata that the cluster does not write");
    else if (!has_ha(r))
        hf_doctor_omit(r->d, r->id, "the resource does not enable high availability");
    else if (operator_reads(type))
        hf_doctor_ok(r->d, r->id, "the operator can find and delete this cluster's HA metadata");
    else
        hf_doctor_warn(r->d, r->id,
                       hf_flink_uses_holdfast(r->conf)
                           ? change
                           : "high-availability.type: kubernetes or zookeeper",
                       "the operator does not see the HA metadata of %.200s: %s", type,
                       r->deployment->job == HF_FLINK_JOB_NONE
                           ? "a FlinkSessionJob that is deleted during an upgrade comes back"
                           : "a last-state upgrade requires a running job, and rollback and the "
                             "restart of unhealthy jobs do not work");
}

static const char *znode_name(const char *path, const char *fallback)
{
    return path != NULL ? path + strspn(path, "/") : fallback;
}

/* Before it deploys an application, the operator deletes path.jobgraphs. Flink 2 stores job graphs in
 * path.execution-plans, and reads path.jobgraphs as a deprecated name of that option. */
static void check_job_graphs(const struct rules *r)
{
    const char *change =
        ZOOKEEPER "path.jobgraphs: /execution-plans, and remove " ZOOKEEPER "path.execution-plans";
    const char *old = setting_get(r, NAMES(ZOOKEEPER "path.jobgraphs"));
    const char *current = setting_get(r, NAMES(ZOOKEEPER "path.execution-plans"));
    const char *deleted = znode_name(old, "jobgraphs");
    const char *stored = znode_name(current != NULL ? current : old, "execution-plans");

    if (r->deployment->job == HF_FLINK_JOB_NONE)
        hf_doctor_omit(r->d, r->id, "a session cluster keeps its job graphs");
    else if (r->deployment->version < 200 && strcmp(deleted, "jobgraphs") == 0)
        hf_doctor_ok(r->d, r->id, "Flink and the operator both use /jobgraphs");
    else if (r->deployment->version >= 200 && strcmp(deleted, stored) != 0)
        hf_doctor_fail(
            r->d, r->id, change,
            "Flink 2 stores job graphs in /%.100s, but the operator deletes /%.100s: an "
            "upgrade starts the old job again%s",
            stored, deleted,
            old == NULL && r->deployment->has_unknown_defaults ? HF_DOCTOR_UNLESS_DEFAULT : "");
    else if (r->deployment->version >= 200 && current == NULL &&
             strcmp(deleted, "execution-plans") != 0)
        hf_doctor_warn(r->d, r->id, change,
                       "Flink 2 stores job graphs in /%.100s only because it still reads this "
                       "deprecated option; without that, an upgrade starts the old job again",
                       deleted);
    else
        hf_doctor_ok(r->d, r->id, "Flink and the operator both use /%.100s", deleted);
}

/* ------------------------------------------------------------------------ ZooKeeper */

/* The cluster ID is the resource's name, which is unique only within its namespace. */
static void check_root(const struct rules *r)
{
    const char *root = znode_name(setting_get(r, NAMES(ZOOKEEPER "path.root")), "flink");
    const char *quorum = setting_get(r, NAMES(ZOOKEEPER "quorum"));
    const char *namespace_ = r->deployment->namespace_;
    const bool is_default = strcmp(root, "flink") == 0 || strcmp(root, "flink/") == 0;
    char change[400];

    snprintf(change, sizeof change,
             ZOOKEEPER
             "path.root: /flink/%.63s (for a new cluster; an existing cluster must "
             "migrate its HA metadata)",
             namespace_[0] != '\0' ? namespace_ : "NAMESPACE");
    if (is_default && (quorum == NULL || strchr(quorum, '/') == NULL))
        hf_doctor_warn(r->d, r->id, change,
                       "the root is /flink%s: a FlinkDeployment with the same name in another "
                       "namespace shares this cluster's HA metadata",
                       setting_get(r, NAMES(ZOOKEEPER "path.root")) == NULL &&
                               r->deployment->has_unknown_defaults
                           ? HF_DOCTOR_UNLESS_DEFAULT
                           : "");
    else
        hf_doctor_ok(r->d, r->id, "/%.200s", root);
}

static bool pods_use_tls(const struct rules *r)
{
    for (size_t i = 0; i < r->conf->count; i++) {
        if (strstr(r->conf->settings[i].value, HF_FLINK_ZOOKEEPER_TLS) != NULL)
            return true;
    }
    return false;
}

/* The operator connects to the cluster's quorum, with the TLS options of its own JVM. The pods can
 * also get theirs from the image or the environment, so their absence is only a warning. */
static void check_tls(const struct rules *r)
{
    const bool pods = pods_use_tls(r);
    const bool is_required = hf_doctor_quorum_is_holdfast(r->d, r->conf) && r->d->config->door_tls;
    const enum hf_flink_tls own = r->deployment->operator_tls;

    if ((pods || is_required) && own == HF_FLINK_TLS_OFF)
        hf_doctor_fail(r->d, r->id,
                       "add the ZooKeeper TLS options to the operator's jvmArgs.operator",
                       "the quorum uses TLS, but the operator does not, so it cannot deploy the "
                       "cluster");
    else if (!pods && is_required)
        hf_doctor_warn(r->d, r->id, "add the ZooKeeper TLS options to env.java.opts.all",
                       "door.tls is true, but no Flink option contains " HF_FLINK_ZOOKEEPER_TLS);
    else if (!pods && own == HF_FLINK_TLS_ON)
        hf_doctor_warn(
            r->d, r->id,
            "manage this resource with an operator that has no ZooKeeper TLS options, or "
            "use a quorum with TLS",
            "the operator uses TLS for every quorum, but no Flink option enables it: on a "
            "quorum without TLS, the cluster stays down after its next upgrade");
    else if (own == HF_FLINK_TLS_UNKNOWN)
        hf_doctor_not_asked(r->d, r->id,
                            "not checked: the operator's JVM options are not known; pass its Helm "
                            "values to --operator-conf");
    else
        hf_doctor_ok(r->d, r->id, "the operator and Flink both connect %s TLS",
                     pods ? "with" : "without");
}

/* ------------------------------------------------------------------------ all of them */

void hf_doctor_flink_operator(struct hf_doctor *d, const struct hf_flink_conf *conf,
                              const struct hf_flink_deployment *deployment)
{
    static const struct {
        const char *id;
        bool needs_zookeeper;
        void (*check)(const struct rules *r);
    } rules[] = {
        {"flink.operator-spec", false, check_spec},
        {"flink.operator-upgrades", false, check_upgrades},
        {"flink.operator-job-graphs", true, check_job_graphs},
        {"flink.operator-root", true, check_root},
        {"flink.operator-tls", true, check_tls},
    };

    for (size_t i = 0; i < HF_COUNT_OF(rules); i++) {
        const struct rules r = {d, conf, deployment, rules[i].id};
        if (deployment->name == NULL)
            hf_doctor_omit(d, r.id, "the settings are not from a FlinkDeployment");
        else if (rules[i].needs_zookeeper && !hf_flink_uses_zookeeper(conf))
            hf_doctor_omit(d, r.id, "the resource does not select ZooKeeper HA");
        else
            rules[i].check(&r);
    }
}
