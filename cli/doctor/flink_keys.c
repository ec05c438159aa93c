/* The rules for the names of options. */
#include "cli/doctor/flink_rules.h"

enum { TEXT_MAX = 700 }; /* bytes of a list of names */

const char *hf_flink_overlapping_option(const struct hf_flink_conf *conf)
{
    for (size_t i = 0; i < conf->count; i++) {
        const char *key = conf->settings[i].key;
        size_t size = strlen(key);
        for (size_t j = 0; j < conf->count; j++) {
            if (strncmp(conf->settings[j].key, key, size) == 0 &&
                conf->settings[j].key[size] == '.')
                return key;
        }
    }
    return NULL;
}

/* Names that no supported Flink reads. Names of 1.x that 2.x has replaced are
 * no fault: 2.x reads them too, and config.yaml is also the file of 1.19 and
 * 1.20, which do not know the new ones. */
static const struct {
    const char *old;
    const char *now;
} old_keys[] = {
    {"recovery.mode", HA_TYPE},
    {"recovery.zookeeper.quorum", "high-availability.zookeeper.quorum"},
    {"recovery.zookeeper.storageDir", STORAGE_DIR},
    {"recovery.zookeeper.path.root", "high-availability.zookeeper.path.root"},
    {"high-availability.zookeeper.storageDir", STORAGE_DIR},
    {"high-availability.zookeeper.path.namespace", "high-availability.cluster-id"},
    {"state.backend.fs.checkpointdir", "state.checkpoints.dir"},
};

/* Lists the old names that are set, with what replaces each. */
static void check_old(const struct rules *r)
{
    char change[TEXT_MAX] = "";
    char seen[TEXT_MAX] = "";
    size_t used = 0;
    size_t at = 0;

    for (size_t i = 0; i < HF_COUNT_OF(old_keys); i++) {
        if (setting_get(r, NAMES(old_keys[i].old)) == NULL)
            continue;
        if (at < sizeof seen)
            at += (size_t)snprintf(seen + at, sizeof seen - at, "%s%s", at > 0 ? ", " : "",
                                   old_keys[i].old);
        if (used < sizeof change)
            used += (size_t)snprintf(change + used, sizeof change - used, "%s%s instead of %s",
                                     used > 0 ? "; " : "", old_keys[i].now, old_keys[i].old);
    }
    if (at == 0)
        hf_doctor_ok(r->d, r->id, "none of the %zu obsolete options is used",
                     HF_COUNT_OF(old_keys));
    else
        hf_doctor_warn(r->d, r->id, change, "obsolete options: %.600s", seen);
}

/* Names below high-availability. and holdfast. that Flink or the plugin reads.
 * Flink says nothing about a setting that it does not know, so a misspelt one
 * goes unnoticed. */
static const char *const known_keys[] = {
    HA_TYPE,
    STORAGE_DIR,
    "high-availability",
    "high-availability.cluster-id",
    "high-availability.jobmanager.port",
    "high-availability.use-old-ha-services",
    "high-availability.job.delay",
    "holdfast.endpoints",
    "holdfast.namespace",
    "holdfast.session.timeout",
    "holdfast.lost-node.timeout",
    "holdfast.standby.warm-up",
    "holdfast.request.timeout",
    "holdfast.commit.timeout",
    "holdfast.owner",
    "holdfast.recovery.allow-older-checkpoint",
    "holdfast.security.ca-file",
    "holdfast.security.certificate-file",
    "holdfast.security.key-file",
    "holdfast.security.token-file",
};

/* Names of Flink's own ZooKeeper and Kubernetes HA are many, and not looked at. */
static bool is_unknown(const char *key)
{
    if (strncmp(key, "high-availability.zookeeper.", 28) == 0 ||
        strncmp(key, "high-availability.kubernetes.", 29) == 0 ||
        (strncmp(key, "high-availability.", 18) != 0 && strncmp(key, "holdfast.", 9) != 0))
        return false;
    for (size_t i = 0; i < HF_COUNT_OF(known_keys); i++) {
        if (strcmp(known_keys[i], key) == 0)
            return false;
    }
    return true;
}

static void check_unknown(const struct rules *r)
{
    char seen[TEXT_MAX] = "";
    size_t at = 0;

    for (size_t i = 0; i < r->conf->count; i++) {
        const char *key = r->conf->settings[i].key;
        if (is_unknown(key) && at < sizeof seen)
            at +=
                (size_t)snprintf(seen + at, sizeof seen - at, "%s%.120s", at > 0 ? ", " : "", key);
    }
    if (at == 0)
        hf_doctor_ok(r->d, r->id, "all high-availability.* and holdfast.* options are known");
    else
        hf_doctor_warn(r->d, r->id,
                       "correct the spelling; see the option reference of Flink or of the plugin",
                       "unknown options: %.600s", seen);
}

const struct hf_flink_rule hf_flink_key_rules[] = {
    {"flink.old-keys", ANY_FLINK, check_old},
    {"flink.unknown-keys", ANY_FLINK, check_unknown},
    {NULL, ANY_FLINK, NULL},
};
