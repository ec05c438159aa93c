/* The rules for high-availability.storageDir and the checkpoint directory: every process that needs
 * the files must see them, also after its host, pod or container is replaced. */
#include "cli/doctor/flink_rules.h"

#include "base/uri.h"
#include "cli/common/flink_volumes.h"

#define UNQUOTE "remove the quotation marks"
#define QUOTES_COUNT "Flink reads the quotation marks as part of it"

#define TEMPORARY "a temporary directory, which can be emptied at any time"

struct directory {
    const char *uri;
    bool is_for_taskmanagers; /* and not only for JobManagers */
    const char *change;
};

/* The judgement of one container's volume. The worst one counts. */
struct verdict {
    enum { IS_SAFE, IS_HIDDEN, IS_NOT_CHECKED, IS_RISKY, IS_LOST } rank;
    char text[HF_DOCTOR_TEXT_MAX];
};

static bool is_temporary(const char *path)
{
    static const char *const roots[] = {"/tmp", "/var/tmp", "/dev/shm"};

    for (size_t i = 0; i < HF_COUNT_OF(roots); i++) {
        const size_t size = strlen(roots[i]);
        if (strncmp(path, roots[i], size) == 0 && (path[size] == '/' || path[size] == '\0'))
            return true;
    }
    return false;
}

/* is_shared: several pods or containers need the files. */
static struct verdict volume_judge(const struct hf_volume_location *at, bool is_shared)
{
    struct verdict verdict = {IS_SAFE, ""};
    const char *consequence = "";

    if (at->volume.kind == HF_VOLUME_HIDDEN) {
        verdict.rank = IS_HIDDEN;
    } else if (at->volume.kind == HF_VOLUME_NONE) {
        verdict.rank = IS_LOST;
        consequence = "no volume, so the files are lost with the container";
    } else if (at->volume.kind == HF_VOLUME_TEMPORARY) {
        verdict.rank = IS_LOST;
        consequence = ", which is not shared or does not outlive the pod or container";
    } else if (at->volume.kind == HF_VOLUME_READ_ONLY) {
        verdict.rank = IS_LOST;
        consequence = ", which is read-only";
    } else if (at->volume.kind == HF_VOLUME_UNKNOWN) {
        verdict.rank = IS_NOT_CHECKED;
        consequence = ", and the file does not show whether it is shared and persistent";
    } else if (is_temporary(at->file)) {
        verdict.rank = IS_LOST;
        consequence = ", which on the host is " TEMPORARY;
    } else if (at->volume.kind == HF_VOLUME_OF_NODE) {
        verdict.rank = IS_RISKY;
        consequence = "; a pod on another node does not see the files, unless all nodes mount them";
    } else if (at->volume.kind == HF_VOLUME_EXCLUSIVE && is_shared) {
        verdict.rank = IS_RISKY;
        consequence = ", which is not ReadWriteMany, so pods on other nodes cannot mount it";
    } else if (at->volume.kind == HF_VOLUME_CLAIM && is_shared) {
        verdict.rank = IS_NOT_CHECKED;
        consequence = ", which must be ReadWriteMany; add the claim to the file";
    }
    snprintf(verdict.text, sizeof verdict.text, "of %.200s is on %.300s%s", at->container,
             at->volume.label, consequence);
    return verdict;
}

static struct verdict pair_judge(const struct hf_volume_location *a,
                                 const struct hf_volume_location *b)
{
    struct verdict verdict = {IS_SAFE, ""};

    if (a->volume.kind < HF_VOLUME_OF_NODE || b->volume.kind < HF_VOLUME_OF_NODE ||
        strcmp(a->file, b->file) == 0)
        return verdict;
    /* A relative path on the host depends on the directory of the Compose file. */
    const bool may_be_same = a->volume.may_have_alias || b->volume.may_have_alias ||
                             (a->volume.is_host_path && b->volume.is_host_path &&
                              (a->file[0] == '/') != (b->file[0] == '/'));
    verdict.rank = may_be_same ? IS_NOT_CHECKED : IS_LOST;
    snprintf(
        verdict.text, sizeof verdict.text,
        "of %.100s is on %.150s, but that of %.100s is %s %.150s%s", a->container, a->volume.label,
        b->container,
        strcmp(a->volume.label, b->volume.label) == 0 ? "in another directory of" : "on",
        b->volume.label,
        may_be_same ? ", which may be the same storage" : ", so neither sees the other's files");
    return verdict;
}

static void keep_worse(struct verdict *worst, struct verdict other)
{
    if (other.rank > worst->rank || worst->text[0] == '\0')
        *worst = other;
}

static struct verdict containers_judge(const json_t *containers, const char *path,
                                       bool is_for_taskmanagers)
{
    struct hf_volume_location first = {0};
    struct hf_volume_location at;
    struct verdict worst = {IS_SAFE, ""};
    size_t counts[2] = {0, 0}; /* of JobManagers and TaskManagers */

    for (size_t i = 0; i < json_array_size(containers); i++) {
        hf_container_locate(json_array_get(containers, i), path, &at);
        counts[at.is_taskmanager]++;
    }
    for (size_t i = 0; i < json_array_size(containers); i++) {
        hf_container_locate(json_array_get(containers, i), path, &at);
        if (at.is_taskmanager && !is_for_taskmanagers)
            continue;
        keep_worse(&worst, volume_judge(&at, is_for_taskmanagers || counts[0] > 1));
        if (first.container == NULL)
            first = at;
        keep_worse(&worst, pair_judge(&first, &at));
    }
    if (worst.text[0] == '\0')
        worst.rank = IS_HIDDEN;
    else if (worst.rank == IS_SAFE && (counts[0] == 0 || (is_for_taskmanagers && counts[1] == 0)))
        worst = (struct verdict){IS_NOT_CHECKED,
                                 "must be shared with containers that are not in the file"};
    return worst;
}

/* Any scheme but file: is shared storage, and a path without a scheme is on Flink's default file
 * system. Without a manifest, only the name of a local directory can be judged. */
static void check_place(const struct rules *r, struct directory dir)
{
    const char *path = hf_uri_local_path(dir.uri);
    const char *scheme = setting_get(r, NAMES("fs.default-scheme"));
    char change[HF_DOCTOR_TEXT_MAX];

    if (hf_flink_value_is_quoted(dir.uri)) {
        hf_doctor_fail(r->d, r->id, UNQUOTE, "%.300s is not a valid path: " QUOTES_COUNT, dir.uri);
        return;
    }
    if (path == NULL || (dir.uri[0] == '/' && scheme != NULL && !hf_uri_is_file(scheme))) {
        hf_doctor_ok(r->d, r->id, "%.300s", dir.uri);
        return;
    }
    const struct verdict verdict =
        containers_judge(r->deployment->containers, path, dir.is_for_taskmanagers);
    snprintf(change, sizeof change, "%s, or mount the same persistent storage there for every %s",
             dir.change, dir.is_for_taskmanagers ? "JobManager and TaskManager" : "JobManager");
    if (verdict.rank == IS_HIDDEN && is_temporary(path))
        hf_doctor_fail(r->d, r->id, change, "%.300s is in " TEMPORARY, dir.uri);
    else if (verdict.rank == IS_HIDDEN)
        hf_doctor_warn(
            r->d, r->id, change,
            "%.300s is a local directory; this is safe only if it is mounted on every host",
            dir.uri);
    else if (verdict.rank == IS_NOT_CHECKED)
        hf_doctor_not_checked(r->d, r->id, "%.200s %s", dir.uri, verdict.text);
    else
        hf_doctor_find(r->d, r->id,
                       verdict.rank == IS_LOST    ? HF_DOCTOR_FAIL
                       : verdict.rank == IS_RISKY ? HF_DOCTOR_WARN
                                                  : HF_DOCTOR_OK,
                       change, "%.200s %s", dir.uri, verdict.text);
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
        hf_doctor_omit(r->d, r->id, STORAGE_DIR " is not %s",
                       storage_dir(r) == NULL ? "set" : "valid");
    else
        check_place(
            r, (struct directory){storage_dir(r), false, STORAGE_DIR ": s3://BUCKET/flink-ha"});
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
        check_place(r, (struct directory){dir, true, key});
}

const struct hf_flink_rule hf_flink_directory_rules[] = {
    {"flink.storage-dir", ANY_HA, check_storage_dir},
    {"flink.storage-local", ANY_HA, check_storage_local},
    {"flink.checkpoint-dir", ANY_FLINK, check_checkpoint_dir},
    {NULL, ANY_FLINK, NULL},
};
