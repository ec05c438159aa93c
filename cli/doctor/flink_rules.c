/* The rules of `holdfast doctor --flink-conf`: which of Flink's settings defeat
 * high availability, and which weaken it. A rule is a row of the table at the
 * end. Its function reads the settings by all names that they have had, and
 * finds exactly one thing.
 *
 * Defaults are those of Flink's documentation. They are named in a message when
 * a setting is missing, since a default is what most clusters run with. */
#include "cli/doctor/doctor.h"
#include "backends/registry.h"
#include "base/config_usage.h"
#include "base/memory.h"
#include "base/uri.h"
#include "cli/common/flink_access.h"
#include "cli/common/flink_conf.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* Bytes of a list of names. */
    TEXT_MAX = 700,
    /* holdfast.session.timeout of the plugin. */
    SESSION_DEFAULT_MS = 30000,
    /* holdfast.lost-node.timeout of the plugin. */
    LOST_NODE_DEFAULT_MS = 5000,
    /* While Holdfast is away the plugin holds a completed checkpoint back for
     * so long, before it fails. */
    HELD_BACK_MS = 40000,
    /* Flink's execution.checkpointing.timeout: 10 min. */
    CHECKPOINT_TIMEOUT_DEFAULT_MS = 600000
};

#define HA_TYPE "high-availability.type"
#define STORAGE_DIR "high-availability.storageDir"
#define SUSPENDED "high-availability.zookeeper.client.tolerate-suspended-connections"
#define AUTHORIZATION "high-availability.zookeeper.client.authorization"
#define UNQUOTE "remove the quotation marks"
#define QUOTES_COUNT "Flink reads the quotation marks as part of it"

/* What a rule looks at. */
struct rules {
    struct hf_doctor *d;
    const struct hf_flink_conf *conf;
    const struct hf_flink_deployment *deployment;
    const char *id; /* of the check */
};

/* All names that a setting has had, the present one first. */
#define NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})

static const char *setting_get(const struct rules *r, const char *const *names)
{
    return hf_flink_conf_get(r->conf, names);
}

static bool is_before(const struct rules *r, int version)
{
    return r->deployment->version > 0 && r->deployment->version < version;
}

/* For the checkpoint options that were renamed in Flink 1.20. */
static const char *renamed_get(const struct rules *r, const char *name, const char *old_name)
{
    return setting_get(r, is_before(r, 120) ? NAMES(old_name) : NAMES(name, old_name));
}

/* Its FlinkSessionJobs bring their own checkpoint options. */
static bool is_operator_session(const struct rules *r)
{
    return r->deployment->name != NULL && r->deployment->job == HF_FLINK_JOB_NONE;
}

/* Reports the check as not made if it would fail for lack of an option that the operator may add. */
static bool may_be_default(const struct rules *r, const char *value, const char *name)
{
    if (value != NULL || !r->deployment->has_unknown_defaults)
        return false;
    hf_doctor_not_asked(
        r->d, r->id, "not checked: %s is not in the resource, and " HF_DOCTOR_MAY_BE_DEFAULT, name);
    return true;
}

/* The end of a warning about an option's default. */
static const char *unless_default(const struct rules *r, const char *value)
{
    return value == NULL && r->deployment->has_unknown_defaults ? HF_DOCTOR_UNLESS_DEFAULT : "";
}

/* ------------------------------------------------------------------------ who elects */

/* "NONE", "zookeeper", "kubernetes", or the name of a class. NULL: not set,
 * which is NONE. */
static const char *ha_type(const struct hf_flink_conf *conf)
{
    return hf_flink_conf_get(conf, NAMES(HA_TYPE, "high-availability", "recovery.mode"));
}

/* Flink reads high-availability.type since 1.17. */
const char *hf_flink_ha_type(const struct hf_flink_conf *conf, int version)
{
    return version > 0 && version < 117
               ? hf_flink_conf_get(conf, NAMES("high-availability", "recovery.mode"))
               : ha_type(conf);
}

static bool is_none(const char *type)
{
    return type == NULL || strcasecmp(type, "NONE") == 0 || strcasecmp(type, "standalone") == 0;
}

/* Any class of the plugin's package counts: a misspelt one is then reported as
 * such, and not as another kind of high availability. */
bool hf_flink_uses_holdfast(const struct hf_flink_conf *conf)
{
    const char *type = ha_type(conf);

    return type != NULL && (strncmp(type, "io.holdfast.flink.", 18) == 0 ||
                            strcmp(type, HF_FLINK_OPERATOR_FACTORY) == 0);
}

bool hf_flink_uses_zookeeper(const struct hf_flink_conf *conf)
{
    const char *type = ha_type(conf);

    return type != NULL && strcasecmp(type, "zookeeper") == 0;
}

/* "org.example.Factory". Flink takes any other word for the name of a class too, and does not find
 * it. */
static bool is_class(const char *type)
{
    const char *dot = strrchr(type, '.');

    return dot != NULL && dot > type && dot[1] != '\0' && type[strcspn(type, " \t\"'")] == '\0';
}

static bool is_kubernetes_ha(const char *type)
{
    return type != NULL &&
           (strcasecmp(type, "kubernetes") == 0 || strcmp(type, HF_FLINK_KUBERNETES_FACTORY) == 0);
}

static void check_type(const struct rules *r)
{
    const char *type = ha_type(r->conf);
    const char *plugin = r->deployment->name != NULL ? HA_TYPE ": " HF_FLINK_OPERATOR_FACTORY
                                                     : HA_TYPE ": " HF_FLINK_PLUGIN_FACTORY;

    if (may_be_default(r, type, HA_TYPE))
        return;
    if (is_none(type))
        hf_doctor_fail(r->d, r->id, plugin, "high availability is off: " HA_TYPE " is %s",
                       type != NULL ? type : "not set");
    else if (hf_flink_ha_type(r->conf, r->deployment->version) == NULL)
        hf_doctor_fail(r->d, r->id, "rename " HA_TYPE " to high-availability",
                       "high availability is off: Flink before 1.17 does not read " HA_TYPE);
    else if (strcmp(type, HF_FLINK_OPERATOR_FACTORY) == 0)
        hf_doctor_ok(r->d, r->id, "%s (the plugin, for the operator)", type);
    else if (is_kubernetes_ha(type) && setting_get(r, NAMES("holdfast.endpoints")) != NULL)
        hf_doctor_warn(r->d, r->id, plugin,
                       "%.200s is Flink's own Kubernetes HA, so holdfast.endpoints has no effect",
                       type);
    else if ((strncmp(type, "io.holdfast.flink.", 18) == 0 &&
              strcmp(type, HF_FLINK_PLUGIN_FACTORY) != 0) ||
             (strcasecmp(type, HF_FLINK_OPERATOR_FACTORY) == 0 && !is_kubernetes_ha(type)))
        hf_doctor_fail(r->d, r->id, plugin, "%.200s is not a class of the plugin", type);
    else if (strcasecmp(type, "zookeeper") != 0 && strcasecmp(type, "kubernetes") != 0 &&
             !is_class(type))
        hf_doctor_fail(r->d, r->id,
                       HA_TYPE ": zookeeper, kubernetes or the name of a factory class",
                       "'%.200s' is not a known HA service, so no JobManager can start", type);
    else
        hf_doctor_ok(r->d, r->id, "%.200s", type);
}

/* ------------------------------------------------------------------------ where files are */

/* Where a folder can be seen: on every host, on one, or on one until its next
 * start. */
enum place { PLACE_SHARED, PLACE_LOCAL, PLACE_GOES };

/* Any scheme but file: is taken for shared storage; a path without a scheme is
 * on Flink's default file system. Whether a local folder is mounted on every
 * host cannot be told from its name. */
static enum place place_of(const struct rules *r, const char *uri)
{
    const char *path = hf_uri_local_path(uri);
    const char *scheme = setting_get(r, NAMES("fs.default-scheme"));

    if (path == NULL || (uri[0] == '/' && scheme != NULL && !hf_uri_is_file(scheme)))
        return PLACE_SHARED;
    if (strncmp(path, "/tmp/", 5) == 0 || strncmp(path, "/var/tmp/", 9) == 0 ||
        strncmp(path, "/dev/shm/", 9) == 0)
        return PLACE_GOES;
    return PLACE_LOCAL;
}

/* A standby on another machine does not find files in a folder that only this one has. change: for
 * a folder that goes. change_local, note: for one that may be mounted elsewhere too. */
static void check_place(const struct rules *r, const char *dir, const char *change,
                        const char *change_local, const char *note)
{
    if (hf_flink_value_is_quoted(dir))
        hf_doctor_fail(r->d, r->id, UNQUOTE, "%.300s is not a valid path: " QUOTES_COUNT, dir);
    else if (place_of(r, dir) == PLACE_GOES)
        hf_doctor_fail(r->d, r->id, change,
                       "%.300s is in a temporary directory, which can be emptied at any time", dir);
    else if (place_of(r, dir) == PLACE_LOCAL)
        hf_doctor_warn(r->d, r->id, change_local, "%.300s is a local directory%s", dir, note);
    else
        hf_doctor_ok(r->d, r->id, "%.300s", dir);
}

/* Flink keeps in storageDir what HA metadata points to: job graphs,
 * checkpoints' metadata, jars. */
static const char *storage_dir(const struct rules *r)
{
    return setting_get(r, NAMES(STORAGE_DIR, "high-availability.zookeeper.storageDir",
                                "recovery.zookeeper.storageDir"));
}

static void check_storage_dir(const struct rules *r)
{
    if (may_be_default(r, storage_dir(r), STORAGE_DIR))
        return;
    if (storage_dir(r) == NULL)
        hf_doctor_fail(r->d, r->id, STORAGE_DIR ": s3://BUCKET/flink-ha",
                       HA_TYPE " is set but " STORAGE_DIR " is not, so no JobManager can start");
    else if (hf_flink_value_is_quoted(storage_dir(r)))
        hf_doctor_fail(r->d, r->id, UNQUOTE, "%.300s is not a valid path: " QUOTES_COUNT,
                       storage_dir(r));
    else
        hf_doctor_ok(r->d, r->id, "%.300s", storage_dir(r));
}

static void check_storage_local(const struct rules *r)
{
    if (storage_dir(r) == NULL || hf_flink_value_is_quoted(storage_dir(r)))
        hf_doctor_not_asked(r->d, r->id, STORAGE_DIR " is not %s",
                            storage_dir(r) == NULL ? "set" : "valid");
    else
        check_place(
            r, storage_dir(r),
            STORAGE_DIR ": a bucket, HDFS, or a directory that is mounted on every host",
            STORAGE_DIR
            ": a bucket or HDFS; no change is needed if this directory is mounted on every host",
            "");
}

static const char *checkpoint_dir(const struct rules *r)
{
    return renamed_get(r, "execution.checkpointing.dir", "state.checkpoints.dir");
}

/* Without a folder Flink keeps checkpoints in the JobManager's memory
 * (JobManagerCheckpointStorage), where the next JobManager cannot read them. */
static void check_checkpoint_dir(const struct rules *r)
{
    const char *dir = checkpoint_dir(r);
    const char *storage =
        renamed_get(r, "execution.checkpointing.storage", "state.checkpoint-storage");
    const char *key = r->conf->form == HF_FLINK_FLAT || is_before(r, 120)
                          ? "state.checkpoints.dir: s3://BUCKET/checkpoints"
                          : "execution.checkpointing.dir: s3://BUCKET/checkpoints";

    if (storage != NULL && strcasecmp(storage, "jobmanager") == 0)
        hf_doctor_fail(
            r->d, r->id, key,
            "checkpoints are stored in the JobManager's memory (%.100s) and are lost when it fails",
            storage);
    else if (dir == NULL && setting_get(r, NAMES("execution.checkpointing.dir")) != NULL)
        hf_doctor_fail(r->d, r->id, key,
                       "Flink before 1.20 does not read execution.checkpointing.dir");
    else if (dir == NULL && is_operator_session(r))
        hf_doctor_not_asked(r->d, r->id, "not checked: each FlinkSessionJob can set its own");
    else if (may_be_default(r, dir, "a checkpoint directory"))
        return;
    else if (dir == NULL)
        hf_doctor_fail(
            r->d, r->id, key,
            "no checkpoint directory is set: unless the job's code sets one, checkpoints are "
            "stored in the JobManager's memory and are lost when it fails");
    else
        check_place(r, dir, key, key, "; this is safe only if it is mounted on every host");
}

static void check_soft_delete(const struct rules *r)
{
    const char *dir = checkpoint_dir(r);

    if (dir != NULL && dir[0] == '/' && setting_get(r, NAMES("fs.default-scheme")) != NULL)
        dir = setting_get(r, NAMES("fs.default-scheme"));
    if (dir == NULL) {
        hf_doctor_not_asked(r->d, r->id, "no checkpoint directory is set");
        return;
    }
    const struct hf_backend *backend = hf_registry_find(dir);
    hf_auto_free struct hf_config *config = hf_calloc(1, sizeof *config);
    struct hf_error err = {0};
    json_t *access = NULL;

    hf_assert(config != NULL);
    *config = *r->d->config;
    if (backend != NULL && backend->soft_delete_remedy != NULL && hf_doctor_wants(r->d, r->id) &&
        (hf_flink_access_read(r->d->cli->opt.flink_conf, &access, &err) != HF_OK ||
         hf_flink_access_apply(access, config, &err) != HF_OK))
        hf_doctor_not_asked(r->d, r->id, "not checked: %s", err.text);
    else
        hf_doctor_soft_delete(r->d, r->id, dir, config);
    json_decref(access);
}

/* ------------------------------------------------------------------------ identity */

/* Settings for YARN are there, or it is where jobs are sent. */
static bool is_on_yarn(const struct rules *r)
{
    const char *target = setting_get(r, NAMES("execution.target"));

    for (size_t i = 0; i < r->conf->count; i++) {
        if (strncmp(r->conf->settings[i].key, "yarn.", 5) == 0)
            return true;
    }
    return target != NULL && strncmp(target, "yarn", 4) == 0;
}

/* Two clusters of one id and one store of HA metadata take each other's jobs.
 * On YARN all clusters read one file, and Flink takes the application's id
 * unless the file has another one. */
static void check_cluster_id(const struct rules *r)
{
    const char *id = setting_get(r, NAMES("high-availability.cluster-id", "kubernetes.cluster-id",
                                          "high-availability.zookeeper.path.namespace"));

    if (r->deployment->name != NULL)
        hf_doctor_ok(r->d, r->id, "%.260s (the operator uses the resource's name)",
                     r->deployment->name);
    else if (is_on_yarn(r) && id == NULL)
        hf_doctor_ok(r->d, r->id, "on YARN, the application ID is used");
    else if (is_on_yarn(r))
        hf_doctor_warn(
            r->d, r->id,
            "remove high-availability.cluster-id; on YARN it defaults to the application ID",
            "every application that reads this file has the cluster ID %.200s, so they recover "
            "each other's jobs",
            id);
    else if (id == NULL || strcmp(id, "/default") == 0 || strcmp(id, "default") == 0)
        hf_doctor_warn(r->d, r->id, "high-availability.cluster-id: a unique name for each cluster",
                       "the cluster ID is %s; clusters with the same ID recover each other's jobs",
                       id == NULL ? "the default, /default" : id);
    else
        hf_doctor_ok(r->d, r->id, "%.200s", id);
}

/* Whether an endpoint is on this machine, which TaskManagers on other hosts
 * would take for theirs. */
static bool is_loopback(const char *endpoint)
{
    const char *host = strstr(endpoint, "://");

    host = host != NULL ? host + 3 : endpoint;
    return strncmp(host, "127.", 4) == 0 || strncmp(host, "localhost", 9) == 0 ||
           strncmp(host, "[::1]", 5) == 0;
}

/* "http://host:port", with ';' or ',' between. */
static void check_endpoints(const struct rules *r)
{
    const char *set = "holdfast.endpoints: http://HOST1:7070;http://HOST2:7070";
    const char *text = setting_get(r, NAMES("holdfast.endpoints"));
    size_t count = 0;
    bool far = false;

    if (may_be_default(r, text, "holdfast.endpoints"))
        return;
    if (text == NULL) {
        hf_doctor_fail(r->d, r->id, set, "holdfast.endpoints is not set");
        return;
    }
    for (const char *at = text; *at != '\0'; count++) {
        if (strncmp(at, "http://", 7) != 0 && strncmp(at, "https://", 8) != 0) {
            hf_doctor_fail(r->d, r->id, set,
                           "'%.200s' is not a semicolon-separated list of http://host:port", text);
            return;
        }
        far = far || !is_loopback(at);
        at += strcspn(at, ";,");
        at += strspn(at, ";, ");
    }
    if (!far)
        hf_doctor_warn(r->d, r->id, set, "%.200s is reachable only from the local host", text);
    else if (count == 1)
        hf_doctor_ok(r->d, r->id, "%.200s (if the daemon has replicas, list all of them)", text);
    else
        hf_doctor_ok(r->d, r->id, "%.300s", text);
}

/* A single door is enough where one ZooKeeper server stands behind it, or several: what counts is
 * the ensemble, which the group "door." looks at. */
static void check_quorum(const struct rules *r)
{
    const char *text =
        setting_get(r, NAMES("high-availability.zookeeper.quorum", "recovery.zookeeper.quorum"));
    const char *set =
        "high-availability.zookeeper.quorum: three or five servers, host:port,…; fewer are enough "
        "for Holdfast's ZooKeeper-compatible endpoints";
    const char *at = text;
    char server[300];
    size_t count = 0;
    size_t doors = 0;

    if (may_be_default(r, text, "high-availability.zookeeper.quorum"))
        return;
    if (text == NULL) {
        hf_doctor_fail(r->d, r->id, set, "high-availability.zookeeper.quorum is not set");
        return;
    }
    for (; hf_doctor_next_server(&at, server, sizeof server); count++)
        doors += hf_doctor_is_door(r->d, server);
    if (count > 0 && doors == count) {
        hf_doctor_ok(r->d, r->id, "%.300s (Holdfast's ZooKeeper-compatible endpoint)", text);
        return;
    }
    bool is_odd = count % 2 == 1 && count > 1;
    hf_doctor_find(
        r->d, r->id, is_odd ? HF_DOCTOR_OK : HF_DOCTOR_WARN, set, "%zu server(s): %.300s%s", count,
        text,
        count == 1 && !r->d->config_is_good
            ? " (if this is a Holdfast endpoint, pass the daemon's settings with --config FILE)"
            : "");
}

/* Whether a job can run out of restart attempts. Flink's default strategies have no limit. */
static bool restarts_are_limited(const struct rules *r)
{
    enum { PRACTICALLY_UNLIMITED = 100000 };
    const char *type = setting_get(r, NAMES("restart-strategy.type", "restart-strategy"));
    const char *attempts = setting_get(r, NAMES("restart-strategy.fixed-delay.attempts"));

    if (type == NULL)
        return false;
    if (strncasecmp(type, "fixed", strlen("fixed")) == 0)
        return attempts == NULL || strtoll(attempts, NULL, 10) < PRACTICALLY_UNLIMITED;
    return strncasecmp(type, "exponential", strlen("exponential")) != 0;
}

/* A client whose connection closes is back in a moment with its session, but Flink gives up its
 * leadership unless it tolerates that (since 1.14). A leader that does tolerate it and is cut off
 * keeps acting after its session has expired, and its job fails when the TaskManagers leave. Without
 * a restart attempt left it then records the job as failed in storageDir, which is not fenced. */
static void check_suspended(const struct rules *r)
{
    const char *text = setting_get(r, NAMES(SUSPENDED));
    bool tolerates = text != NULL && strcasecmp(text, "true") == 0;
    int version = r->deployment->version;

    if (version > 0 && version < 114)
        hf_doctor_not_asked(r->d, r->id, "Flink %d.%d does not have this option", version / 100,
                            version % 100);
    else if (tolerates && restarts_are_limited(r))
        hf_doctor_warn(
            r->d, r->id, "use a restart strategy without a limit, or set " SUSPENDED ": false",
            "suspended connections are tolerated and restarts are limited: a leader that is cut "
            "off from ZooKeeper can fail the job permanently, and the job's state is then deleted");
    else if (restarts_are_limited(r))
        hf_doctor_ok(r->d, r->id,
                     "a closed connection restarts the jobs; with limited restarts, that is safer "
                     "than tolerating it");
    else if (tolerates)
        hf_doctor_ok(r->d, r->id,
                     "a closed connection does not restart jobs while the session is valid");
    else
        hf_doctor_warn(r->d, r->id, SUSPENDED ": true",
                       "whenever a ZooKeeper connection closes, for example when a server or proxy "
                       "restarts, the JobManager loses its leadership and all its jobs restart%s",
                       unless_default(r, text));
}

/* Flink masks an option whose name contains "token". Only Holdfast's server mode has that scheme. */
static void check_credentials(const struct rules *r)
{
    const char *scheme = NULL;
    const bool is_holdfast = hf_doctor_quorum_is_holdfast(r->d, r->conf);
    const bool is_proxy = is_holdfast && r->d->config->door_upstream[0] != '\0';

    if (hf_flink_zookeeper_identity(r->conf, &scheme) == NULL)
        hf_doctor_ok(r->d, r->id, "the options contain no ZooKeeper password");
    else if (strcmp(scheme, "token") == 0 && is_proxy)
        hf_doctor_fail(
            r->d, r->id, "rename the option to " AUTHORIZATION ".digest",
            "in proxy mode, ZooKeeper authenticates clients, and it rejects the scheme token");
    else if (strcmp(scheme, "token") == 0 && setting_get(r, NAMES(AUTHORIZATION)) == NULL)
        hf_doctor_ok(r->d, r->id, "Flink masks " AUTHORIZATION ".token");
    else
        hf_doctor_warn(r->d, r->id,
                       is_holdfast && !is_proxy
                           ? AUTHORIZATION ".token: NAME:TOKEN, with a new token"
                           : "if the quorum is Holdfast in server mode, use " AUTHORIZATION
                             ".token; otherwise use Kerberos",
                       "Flink prints the credentials in " AUTHORIZATION
                       "%s in its logs and its REST API",
                       setting_get(r, NAMES(AUTHORIZATION)) == NULL ? ".digest" : "");
}

/* ------------------------------------------------------------------------ what survives */

/* With delete-on-commit, Flink's default, a job's result goes when its clean-up
 * is done. A JobManager that starts later finds no trace of the job, and an
 * application runs again. */
static void check_results(const struct rules *r)
{
    const char *text = setting_get(r, NAMES("job-result-store.delete-on-commit"));

    if (hf_flink_uses_holdfast(r->conf))
        hf_doctor_not_asked(r->d, r->id, "the Holdfast plugin retains job results");
    else if (is_operator_session(r))
        hf_doctor_not_asked(r->d, r->id, "a session cluster does not submit jobs when it starts");
    else if (text == NULL || strcasecmp(text, "false") != 0)
        hf_doctor_warn(
            r->d, r->id, "job-result-store.delete-on-commit: false",
            "delete-on-commit is %s: the next JobManager may run a terminated application again",
            text != NULL ? text : "true (the default)");
    else
        hf_doctor_ok(r->d, r->id, "job results are retained (delete-on-commit is %.20s)", text);
}

/* Without a strategy Flink restarts jobs that have checkpoints. Only an
 * explicit "none" ends a job at its first failure. */
static void check_restart(const struct rules *r)
{
    const char *text = setting_get(r, NAMES("restart-strategy.type", "restart-strategy"));

    if (text != NULL && (strcasecmp(text, "none") == 0 || strcasecmp(text, "off") == 0 ||
                         strcasecmp(text, "disable") == 0))
        hf_doctor_fail(r->d, r->id, "restart-strategy.type: exponential-delay",
                       "%.40s: any failure, including a lost TaskManager, terminates the job",
                       text);
    else
        hf_doctor_ok(
            r->d, r->id, "%.100s",
            text != NULL ? text : "not set: jobs with checkpointing are restarted by default");
}

/* A risk only: the job's own code may enable checkpoints. */
static void check_interval(const struct rules *r)
{
    const char *text = setting_get(r, NAMES("execution.checkpointing.interval"));
    uint64_t ms;

    if (text == NULL && is_operator_session(r))
        hf_doctor_not_asked(r->d, r->id, "not checked: each FlinkSessionJob can set its own");
    else if (text == NULL)
        hf_doctor_warn(r->d, r->id, "execution.checkpointing.interval: 1 min",
                       "not set: unless its code enables checkpointing, a job takes no checkpoints "
                       "and restarts without state%s",
                       unless_default(r, text));
    else if (!hf_flink_duration(text, &ms) || ms == 0)
        hf_doctor_fail(r->d, r->id, "execution.checkpointing.interval: 1 min",
                       "'%.100s' is not a positive duration", text);
    else
        hf_doctor_ok(r->d, r->id, "%.100s", text);
}

/* With one retained checkpoint there is no other to go back to when a file of
 * it is damaged. */
static void check_retained(const struct rules *r)
{
    const char *text =
        renamed_get(r, "execution.checkpointing.num-retained", "state.checkpoints.num-retained");
    char *end = NULL;
    long count = text != NULL ? strtol(text, &end, 10) : 1;

    if (text != NULL && (end == text || *end != '\0'))
        hf_doctor_fail(r->d, r->id, "state.checkpoints.num-retained: 3", "'%.40s' is not a number",
                       text);
    else if (count <= 1)
        hf_doctor_warn(
            r->d, r->id,
            r->conf->form == HF_FLINK_FLAT || is_before(r, 120)
                ? "state.checkpoints.num-retained: 3"
                : "execution.checkpointing.num-retained: 3",
            "%s: if the only retained checkpoint is unreadable, the job cannot recover%s",
            text != NULL ? text : "1 (the default)", unless_default(r, text));
    else
        hf_doctor_ok(r->d, r->id, "%ld", count);
}

/* Whether the daemon is certainly not configured to read the cluster's HA metadata. */
static bool is_unseen_by_daemon(const struct rules *r)
{
    const struct hf_config *c = r->d->config;
    const char *type = hf_flink_ha_type(r->conf, r->deployment->version);

    if (is_kubernetes_ha(type))
        return !c->orphans_kubernetes;
    return type != NULL && strcasecmp(type, "zookeeper") == 0 && c->orphans_zookeeper[0] == '\0' &&
           c->door_listen[0] == '\0';
}

/* RETAIN_ON_CANCELLATION leaves the last checkpoints of each cancelled job on
 * the storage, for good. */
static void check_retention(const struct rules *r)
{
    const char *text =
        setting_get(r, NAMES("execution.checkpointing.externalized-checkpoint-retention"));
    const bool is_covered = r->d->config_is_good && checkpoint_dir(r) != NULL &&
                            hf_config_has_retention(r->d->config, checkpoint_dir(r));

    if (is_covered && is_unseen_by_daemon(r))
        hf_doctor_fail(
            r->d, r->id, "add this cluster's HA service to the daemon's retention.ha-services",
            "the daemon's retention covers the checkpoint directory, but the daemon does "
            "not read this cluster's HA metadata: a stopped job counts as ended, and "
            "its checkpoints are deleted");
    else if (text == NULL || strcasecmp(text, "RETAIN_ON_CANCELLATION") != 0)
        hf_doctor_ok(r->d, r->id, "%.60s",
                     text != NULL ? text : "checkpoints of cancelled jobs are deleted by default");
    else if (is_covered)
        hf_doctor_ok(r->d, r->id,
                     "RETAIN_ON_CANCELLATION, and the daemon deletes the checkpoints of ended jobs "
                     "after retention.older-than");
    else
        hf_doctor_warn(
            r->d, r->id,
            "add the checkpoint directory to the daemon's retention.directories, or "
            "regularly run `holdfast prune DIR --older-than 30d`, with "
            "--holdfast, --kubernetes or --zookeeper",
            "RETAIN_ON_CANCELLATION%s, and nothing deletes the checkpoints that cancelled "
            "jobs retain; gc.policy: clean deletes only unreferenced files",
            r->deployment->name != NULL ? " (the operator's default)" : "");
}

/* ------------------------------------------------------------------------ times */

/* The session has to outlast the daemon's failover: a silent leader is replaced
 * after the election's lease, and no session can be renewed until then. */
static void check_session(const struct rules *r)
{
    const struct hf_config *c = r->d->config;
    const char *lease_key = NULL;
    uint64_t lease_ms = hf_doctor_lease_ms(c, &lease_key);
    const char *text = setting_get(r, NAMES("holdfast.session.timeout"));
    const char *set = "holdfast.session.timeout: 30 s";
    uint64_t ms = SESSION_DEFAULT_MS;

    if (text != NULL && !hf_flink_duration(text, &ms))
        hf_doctor_fail(r->d, r->id, set, "'%.100s' is not a duration", text);
    else if (!r->d->config_is_good)
        hf_doctor_not_asked(r->d, r->id, "requires the daemon's settings; use --config FILE");
    else if (ms < c->session_ttl_min || ms > c->session_ttl_max)
        hf_doctor_fail(r->d, r->id, set,
                       "%" PRIu64 " ms is not between the daemon's session.ttl-min (%" PRIu64
                       " ms) and session.ttl-max (%" PRIu64 " ms)",
                       ms, c->session_ttl_min, c->session_ttl_max);
    else if (lease_ms > 0 && ms <= lease_ms)
        hf_doctor_fail(r->d, r->id, set,
                       "%" PRIu64 " ms does not exceed %s (%" PRIu64
                       " ms): if the leading replica stops responding, sessions expire before the "
                       "next replica leads, and all jobs restart",
                       ms, lease_key, lease_ms);
    else
        hf_doctor_ok(r->d, r->id, "%" PRIu64 " ms", ms);
}

static void check_lost_node(const struct rules *r)
{
    const char *text = setting_get(r, NAMES("holdfast.lost-node.timeout"));
    const char *set = "holdfast.lost-node.timeout: 5 s, or 0 to disable lost-node detection";
    uint64_t ms = LOST_NODE_DEFAULT_MS;

    if (text != NULL && !hf_flink_duration(text, &ms))
        hf_doctor_fail(r->d, r->id, set, "'%.100s' is not a duration", text);
    else if (ms == 0)
        hf_doctor_ok(r->d, r->id, "0: lost-node detection is disabled");
    else if (ms < HF_FLINK_LOST_NODE_MIN_MS)
        hf_doctor_fail(r->d, r->id, set, "%" PRIu64 " ms is below the minimum of 1 s", ms);
    else
        hf_doctor_ok(r->d, r->id, "%" PRIu64 " ms", ms);
}

/* Flink restarts a job when more checkpoints fail than
 * execution.checkpointing.tolerable-failed-checkpoints allows: none, by
 * default. The plugin holds a checkpoint back for 40 s at most while Holdfast
 * is away. An outage that is longer than that and shorter than the session
 * would restart jobs whose leadership is untouched. */
static void check_outage(const struct rules *r)
{
    const char *tolerable =
        setting_get(r, NAMES("execution.checkpointing.tolerable-failed-checkpoints"));
    const char *session = setting_get(r, NAMES("holdfast.session.timeout"));
    const char *change =
        "execution.checkpointing.tolerable-failed-checkpoints: the number of checkpoints that fit "
        "into holdfast.session.timeout";
    uint64_t ms = SESSION_DEFAULT_MS;

    if (tolerable != NULL && strcmp(tolerable, "0") != 0)
        hf_doctor_ok(r->d, r->id, "%.20s failed checkpoint(s) are tolerated", tolerable);
    else if (setting_get(r, NAMES("holdfast.commit.timeout")) != NULL)
        hf_doctor_warn(r->d, r->id, change,
                       "holdfast.commit.timeout is set: a checkpoint that takes longer to commit "
                       "restarts its job");
    else if (session != NULL && hf_flink_duration(session, &ms) && ms > HELD_BACK_MS)
        hf_doctor_warn(r->d, r->id, change,
                       "the leadership survives an outage of %" PRIu64
                       " ms, but a checkpoint that cannot be committed for 40 s restarts its job",
                       ms);
    else
        hf_doctor_ok(r->d, r->id,
                     "no failed checkpoint is tolerated, but an outage fails none before the "
                     "session expires");
}

/* The daemon takes unnamed files that are older than gc.min-age for left over.
 * A checkpoint that may take longer than that has files of that age which no
 * _metadata names yet. */
static void check_timeout(const struct rules *r)
{
    const char *text = setting_get(r, NAMES("execution.checkpointing.timeout"));
    uint64_t ms = CHECKPOINT_TIMEOUT_DEFAULT_MS;

    if (text != NULL && !hf_flink_duration(text, &ms))
        hf_doctor_fail(r->d, r->id, "execution.checkpointing.timeout: 10 min",
                       "'%.100s' is not a duration", text);
    else if (!r->d->config_is_good)
        hf_doctor_not_asked(r->d, r->id, "requires the daemon's settings; use --config FILE");
    else if (ms >= r->d->config->gc_min_age)
        hf_doctor_fail(
            r->d, r->id, "set gc.min-age of holdfastd higher than execution.checkpointing.timeout",
            "a checkpoint may take %" PRIu64
            " ms, but the daemon treats unreferenced files older than gc.min-age (%" PRIu64
            " ms) as garbage",
            ms, r->d->config->gc_min_age);
    else
        hf_doctor_ok(r->d, r->id, "%" PRIu64 " ms, gc.min-age %" PRIu64 " ms", ms,
                     r->d->config->gc_min_age);
}

/* ------------------------------------------------------------------------ names */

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

/* ------------------------------------------------------------------------ all of them */

/* What has to be in use for a rule to apply. */
enum subject { ANY_FLINK, ANY_HA, HOLDFAST_HA, ZOOKEEPER_HA };

static const struct {
    const char *id;
    enum subject subject;
    void (*check)(const struct rules *r);
} rules[] = {
    {"flink.ha-type", ANY_FLINK, check_type},
    {"flink.storage-dir", ANY_HA, check_storage_dir},
    {"flink.storage-local", ANY_HA, check_storage_local},
    {"flink.cluster-id", ANY_HA, check_cluster_id},
    {"flink.endpoints", HOLDFAST_HA, check_endpoints},
    {"flink.quorum", ZOOKEEPER_HA, check_quorum},
    {"flink.suspended", ZOOKEEPER_HA, check_suspended},
    {"flink.credentials", ZOOKEEPER_HA, check_credentials},
    {"flink.checkpoint-dir", ANY_FLINK, check_checkpoint_dir},
    {"flink.soft-delete", ANY_FLINK, check_soft_delete},
    {"flink.checkpoint-interval", ANY_FLINK, check_interval},
    {"flink.num-retained", ANY_FLINK, check_retained},
    {"flink.retention", ANY_FLINK, check_retention},
    {"flink.job-result-store", ANY_HA, check_results},
    {"flink.restart-strategy", ANY_FLINK, check_restart},
    {"flink.session-timeout", HOLDFAST_HA, check_session},
    {"flink.lost-node-timeout", HOLDFAST_HA, check_lost_node},
    {"flink.failed-checkpoints", HOLDFAST_HA, check_outage},
    {"flink.checkpoint-timeout", ANY_FLINK, check_timeout},
    {"flink.old-keys", ANY_FLINK, check_old},
    {"flink.unknown-keys", ANY_FLINK, check_unknown},
};

void hf_doctor_flink_rules(struct hf_doctor *d, const struct hf_flink_conf *conf,
                           const struct hf_flink_deployment *deployment)
{
    for (size_t i = 0; i < HF_COUNT_OF(rules); i++) {
        const struct rules r = {d, conf, deployment, rules[i].id};
        if (rules[i].subject != ANY_FLINK && ha_type(conf) == NULL &&
            deployment->has_unknown_defaults)
            hf_doctor_not_asked(d, r.id, "not checked: the HA service is not known");
        else if (rules[i].subject == ANY_HA && is_none(ha_type(conf)))
            hf_doctor_not_asked(d, r.id, "high availability is off");
        else if (rules[i].subject == HOLDFAST_HA && !hf_flink_uses_holdfast(conf))
            hf_doctor_not_asked(d, r.id, "the cluster does not use the Holdfast plugin");
        else if (rules[i].subject == ZOOKEEPER_HA && !hf_flink_uses_zookeeper(conf))
            hf_doctor_not_asked(d, r.id, "Flink does not use ZooKeeper HA");
        else
            rules[i].check(&r);
    }
}
