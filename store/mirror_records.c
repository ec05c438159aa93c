#include "store/mirror_records.h"

#include "store/value.h"

#include <stdio.h>
#include <string.h>

#define DUTIES "/mirror/jobs/"
#define CLUSTERS "/clusters/"

static const struct hf_field duty_fields[] = {HF_FIELD(BYTES, struct hf_mirror_duty, id),
                                              HF_FIELD(BYTES, struct hf_mirror_duty, name),
                                              HF_FIELD(BYTES, struct hf_mirror_duty, flink_version),
                                              HF_FIELD(BYTES, struct hf_mirror_duty, owner),
                                              HF_FIELD(BYTES, struct hf_mirror_duty, checkpoint),
                                              HF_FIELD(FLAGS, struct hf_mirror_duty, flags),
                                              HF_FIELD(U64, struct hf_mirror_duty, completed_ms),
                                              HF_FIELD(BYTES, struct hf_mirror_duty, directory),
                                              HF_FIELD(U64, struct hf_mirror_duty, ended_ms),
                                              {0}};

static const char *key_of(const char *cluster, const char *job, char out[HF_KEY_SIZE_MAX + 1])
{
    snprintf(out, HF_KEY_SIZE_MAX + 1, DUTIES "%s/%s", cluster + strlen(CLUSTERS), job);
    return out;
}

void hf_mirror_duty_put(struct hf_txn *txn, const char *cluster, const char *job,
                        const struct hf_mirror_duty *duty)
{
    char key[HF_KEY_SIZE_MAX + 1];

    hf_value_put(txn, key_of(cluster, job, key), duty_fields, duty, (struct hf_session_id){0});
}

void hf_mirror_duty_delete(struct hf_txn *txn, const char *cluster, const char *job)
{
    char key[HF_KEY_SIZE_MAX + 1];

    hf_txn_delete(txn, key_of(cluster, job, key));
}

void hf_mirror_duties_each(struct hf_keyspace ks,
                           void (*visit)(void *arg, const char *cluster, const char *job,
                                         const struct hf_mirror_duty *duty),
                           void *arg)
{
    struct hf_mirror_duty duty;
    char cluster[HF_PATH_MAX];
    struct hf_walk walk;

    for (hf_walk_init(&walk, ks, DUTIES, ""); hf_walk_step(&walk);) {
        const char *slash = strrchr(walk.rest, '/');
        if (slash != NULL && hf_job_id_is_valid(slash + 1) &&
            snprintf(cluster, sizeof cluster, CLUSTERS "%.*s", (int)(slash - walk.rest),
                     walk.rest) < (int)sizeof cluster &&
            hf_value_read(walk.entry.value, duty_fields, &duty))
            visit(arg, cluster, slash + 1, &duty);
    }
}
