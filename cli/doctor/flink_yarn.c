/* The rules for Flink on YARN, which has no standby JobManagers: after a failure, the ResourceManager
 * starts another attempt of the application. */
#include "cli/doctor/flink_rules.h"

#include "backends/hdfs/hadoop_conf.h"

#include <inttypes.h>
#include <stdlib.h>

#define ATTEMPTS "yarn.application-attempts"
#define WINDOW "yarn.application-attempt-failures-validity-interval"
#define ATTEMPTS_MAX "yarn.resourcemanager.am.max-attempts"

enum {
    ATTEMPTS_DEFAULT = 2, /* of Flink with HA, and of the ResourceManager's limit */
    ATTEMPTS_AMPLE = 100,
    WINDOW_DEFAULT_MS = 10000,
};

/* Users usually select the target with `flink -t`, so options for YARN count too. */
bool hf_flink_is_on_yarn(const struct hf_flink_conf *conf,
                         const struct hf_flink_deployment *deployment)
{
    const char *target = hf_flink_conf_get(conf, NAMES("execution.target"));

    if (deployment->containers != NULL || deployment->mode != HF_FLINK_MODE_UNKNOWN ||
        (target != NULL && strncasecmp(target, "kubernetes", strlen("kubernetes")) == 0))
        return false;
    for (size_t i = 0; i < conf->count; i++) {
        if (strncmp(conf->settings[i].key, "yarn.", strlen("yarn.")) == 0)
            return true;
    }
    return target != NULL && strncasecmp(target, "yarn", strlen("yarn")) == 0;
}

static uint64_t site_number(const struct hf_hadoop_conf *site, const char *name)
{
    char text[HF_HADOOP_VALUE_SIZE];
    uint64_t number;

    return hf_hadoop_get(site, text, "%s", name) && hf_flink_duration(text, &number) &&
                   number <= INT32_MAX
               ? number
               : 0;
}

struct hf_yarn_limits hf_yarn_limits_read(const struct hf_config *config)
{
    struct hf_hadoop_conf site = {.is_for_yarn = true};
    struct hf_yarn_limits limits = {0};
    struct hf_error err;

    if (hf_hadoop_conf_load(&site, config, &err) == HF_OK) {
        limits.attempts = site_number(&site, "yarn.resourcemanager.am.global.max-attempts");
        if (limits.attempts == 0)
            limits.attempts = site_number(&site, ATTEMPTS_MAX);
        limits.master_expiry_ms = site_number(&site, "yarn.am.liveness-monitor.expiry-interval-ms");
        limits.node_expiry_ms = site_number(&site, "yarn.nm.liveness-monitor.expiry-interval-ms");
    }
    hf_hadoop_conf_release(&site);
    return limits;
}

const char *hf_yarn_single_attempt(const struct hf_flink_conf *conf, struct hf_yarn_limits limits)
{
    const char *text = hf_flink_conf_get(conf, NAMES(ATTEMPTS));

    return text != NULL && strcmp(text, "1") == 0 ? ATTEMPTS " is 1"
           : limits.attempts == 1                 ? "yarn-site.xml limits applications to 1 attempt"
                                                  : NULL;
}

static bool is_integer(const char *text)
{
    text += text[0] == '-';
    return text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
}

static void check_attempts(const struct rules *r)
{
    const char *change =
        ATTEMPTS ": 4 and " WINDOW ": 600000, with at least that many in " ATTEMPTS_MAX
                 " of the ResourceManager";
    const char *text = setting_get(r, NAMES(ATTEMPTS));
    const char *window = setting_get(r, NAMES(WINDOW));

    if (!hf_flink_is_on_yarn(r->conf, r->deployment)) {
        hf_doctor_omit(r->d, r->id, "the options do not show that the cluster runs on YARN");
        return;
    }
    const struct hf_yarn_limits limits = hf_yarn_limits_read(r->d->config);
    const char *single = hf_yarn_single_attempt(r->conf, limits);
    const int64_t limit = limits.attempts > 0 ? (int64_t)limits.attempts : ATTEMPTS_DEFAULT;
    int64_t attempts = text != NULL ? strtoll(text, NULL, 10) : ATTEMPTS_DEFAULT;
    const int64_t window_ms = window != NULL ? strtoll(window, NULL, 10) : WINDOW_DEFAULT_MS;
    const char *limited = attempts > 0 && attempts <= limit ? ""
                          : limits.attempts > 0
                              ? " (the limit in yarn-site.xml)"
                              : " (unless the ResourceManager raises " ATTEMPTS_MAX ")";

    attempts = limited[0] != '\0' ? limit : attempts;
    if ((text != NULL && !is_integer(text)) || (window != NULL && !is_integer(window)))
        hf_doctor_fail(r->d, r->id, change, "%s is not an integer",
                       text != NULL && !is_integer(text) ? ATTEMPTS : WINDOW);
    else if (single != NULL)
        hf_doctor_fail(r->d, r->id, change,
                       "%s, so the first failure of the JobManager ends the application", single);
    else if (window_ms <= 0 && attempts < ATTEMPTS_AMPLE)
        hf_doctor_warn(r->d, r->id, change,
                       "the application ends after %" PRId64
                       " failures of its JobManager%s, however "
                       "far apart they are",
                       attempts, limited);
    else
        hf_doctor_ok(r->d, r->id,
                     "the application ends after %" PRId64 " failures of its JobManager%s%s",
                     attempts, limited, window_ms > 0 ? " within the validity interval" : "");
}

/* The client writes the options of a config.yaml to a nested config.yaml for the containers. */
static void check_options(const struct rules *r)
{
    const bool is_rewritten =
        r->conf->form == HF_FLINK_YAML && hf_flink_is_on_yarn(r->conf, r->deployment);
    const char *option = is_rewritten ? hf_flink_overlapping_option(r->conf) : NULL;

    if (!is_rewritten)
        hf_doctor_omit(r->d, r->id, "Flink writes no config.yaml for YARN");
    else if (option != NULL)
        hf_doctor_warn(r->d, r->id,
                       strcmp(option, "s3.endpoint") == 0
                           ? "rename s3.endpoint.region to fs.s3a.endpoint.region"
                           : "use the option's current name, which usually ends in .type",
                       "%.200s is both an option and the prefix of another option, so the "
                       "deployment can fail with a ClassCastException",
                       option);
    else
        hf_doctor_ok(r->d, r->id, "no option is the prefix of another option");
}

const struct hf_flink_rule hf_flink_yarn_rules[] = {
    {"flink.yarn-attempts", ANY_HA, check_attempts},
    {"flink.yarn-options", ANY_FLINK, check_options},
    {NULL, ANY_FLINK, NULL},
};
