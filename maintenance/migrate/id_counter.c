#include "maintenance/migrate/id_counter.h"

#include "backends/common/json_buf.h"
#include "base/shell_word.h"
#include "maintenance/orphans/change_set.h"
#include "maintenance/selection/selection.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_held(const json_t *held, json_int_t id)
{
    for (size_t i = 0; i < json_array_size(held); i++) {
        if (hf_json_int(json_array_get(held, i), "id") == id)
            return true;
    }
    return false;
}

enum hf_status hf_ids_ahead(struct hf_files_by_uri *places, const struct hf_job_ids *ids,
                            json_t *findings, struct hf_error *err)
{
    json_auto_t *found = json_array();
    json_int_t highest = 0;
    json_int_t count = 0;
    const json_t *checkpoint;
    size_t i;

    enum hf_status status =
        hf_checkpoints_list(places, ids->directory, "chk-", found, &(struct hf_error){0}, err);
    if (status != HF_OK)
        return hf_error_wrap(err, HF_UNAVAILABLE, "the checkpoint IDs in %.300s were not checked",
                             ids->directory);
    json_array_foreach(found, i, checkpoint)
    {
        json_int_t id = hf_json_int(checkpoint, "id");
        if (id == INT64_MAX /* no counter can pass it */ || is_held(ids->held, id))
            continue;
        count += id > (json_int_t)ids->checkpoint;
        highest = id > highest ? id : highest;
    }
    if (count > 0 && json_array_append_new(
                         findings, json_pack("{s:s, s:s, s:I, s:I, s:I, s:I}", "job", ids->job,
                                             "directory", ids->directory, "checkpoint",
                                             (json_int_t)ids->checkpoint, "count", count, "highest",
                                             highest, "next_id", (json_int_t)ids->next_id)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return HF_OK;
}

static const struct hf_ev_counter *counter_of(const struct hf_evidence *e, const char *job)
{
    for (size_t i = 0; i < e->count_counter; i++) {
        if (strcmp(e->rows_counter[i].job, job) == 0)
            return &e->rows_counter[i];
    }
    return NULL;
}

static uint64_t highest_of(const struct hf_evidence *e, const char *job)
{
    uint64_t highest = 0;

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *p = &e->rows_pointer[i];
        if (p->kind == HF_EV_CHECKPOINT && strcmp(p->job, job) == 0 && p->checkpoint > highest)
            highest = p->checkpoint;
    }
    return highest;
}

enum hf_status hf_ids_ahead_in_cluster(struct hf_files_by_uri *places, const struct hf_evidence *e,
                                       json_t *findings, struct hf_error *err)
{
    json_auto_t *seen = json_object();
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < e->count_pointer; i++) {
        const struct hf_ev_pointer *p = &e->rows_pointer[i];
        char directory[HF_GC_FILES_PATH_MAX];
        if (json_object_get(seen, p->job) != NULL ||
            !hf_job_directory_of(p->external, p->job, directory))
            continue;
        json_object_set_new(seen, p->job, json_true());
        const struct hf_ev_counter *counter = counter_of(e, p->job);
        const struct hf_job_ids ids = {p->job, directory, highest_of(e, p->job),
                                       counter != NULL ? counter->next : 0, NULL};
        status = hf_ids_ahead(places, &ids, findings, err);
    }
    return status;
}

bool hf_ids_collide(const json_t *finding)
{
    json_int_t next_id = hf_json_int(finding, "next_id");

    return next_id != 0 && next_id <= hf_json_int(finding, "highest");
}

/* ------------------------------------------------------------------------------- raising */

static enum hf_status next_raised(void *arg, const json_t *ref, json_t *now, json_t **out_next,
                                  struct hf_error *err)
{
    if (now == NULL || !hf_map_is(now, ref))
        return hf_error_set(err, HF_CONFLICT, "ConfigMap %s has changed since the scan",
                            hf_json_text(ref, "name"));
    json_auto_t *data = json_copy(json_object_get(now, "data"));
    *out_next = json_object_set_new(data, "counter", json_sprintf("%lld", *(long long *)arg)) == 0
                    ? json_pack("{s:O}", "data", data)
                    : NULL;
    return *out_next != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

/* The znode holds a signed integer of 4 bytes, big-endian. */
static enum hf_status raise_znode(struct hf_zk_client *client, const struct hf_ev_object *object,
                                  long long to, struct hf_error *err)
{
    const uint8_t bytes[] = {(uint8_t)(to >> 24), (uint8_t)(to >> 16), (uint8_t)(to >> 8),
                             (uint8_t)to};
    struct hf_zk_op op = {.kind = HF_ZK_OP_SET,
                          .version = (int32_t)strtol(object->version, NULL, 10),
                          .path = object->name,
                          .data = {bytes, sizeof bytes}};

    if (to > INT32_MAX)
        return hf_error_set(err, HF_INVALID,
                            "Flink's counter on ZooKeeper cannot hold %lld; move that checkpoint "
                            "out of the job's directory",
                            to);
    return hf_zk_client_multi(client, &op, 1, err);
}

enum hf_status hf_counter_raise(const struct hf_cleanup *cleanup, const struct hf_evidence *e,
                                const json_t *finding, struct hf_error *err)
{
    const struct hf_ev_counter *counter = counter_of(e, hf_json_text(finding, "job"));
    long long to = hf_json_int(finding, "highest") + 1;
    struct hf_change_set set = {0};

    hf_assert(counter != NULL);
    const struct hf_ev_object *object = &e->rows_object[counter->object];
    if (cleanup->zookeeper != NULL)
        return raise_znode(cleanup->zookeeper, object, to, err);
    json_auto_t *maps =
        json_pack("[{s:s, s:s, s:s, s:s}]", "name", object->name, "namespace",
                  e->cluster.namespace_, "uid", object->uid, "resource_version", object->version);
    return maps != NULL ? hf_change_maps(&set, cleanup->kube, maps, false, next_raised, &to, err)
                        : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

static const char *arguments_of(const char *from, const char *cluster,
                                char out[HF_REPAIR_ARGUMENTS_SIZE])
{
    hf_auto_buf struct hf_buf line = HF_BUF(HF_REPAIR_ARGUMENTS_SIZE);

    hf_buf_append_string(&line, " --from");
    hf_shell_word_add(&line, from);
    hf_buf_append_string(&line, " --cluster-id");
    hf_shell_word_add(&line, cluster);
    snprintf(out, HF_REPAIR_ARGUMENTS_SIZE, "%s",
             hf_buf_append_u8(&line, 0) ? (const char *)line.data : " OPTIONS");
    return out;
}

/* The daemon's tree has its store's ID after the word "daemon". */
const char *hf_repair_arguments(const struct hf_evidence *evidence,
                                char out[HF_REPAIR_ARGUMENTS_SIZE])
{
    const struct hf_ev_cluster *c = &evidence->cluster;
    char text[HF_REPAIR_ARGUMENTS_SIZE];

    if (c->backend == HF_EV_KUBERNETES) {
        snprintf(text, sizeof text, "%s/%s", c->namespace_, c->id);
        return arguments_of("kubernetes", text, out);
    }
    snprintf(text, sizeof text, "%.*s%s", (int)strcspn(c->store, "@/"), c->store,
             c->store + strcspn(c->store, "/"));
    return arguments_of(text, c->id, out);
}

const char *hf_repair_arguments_of_plugin(const char *cluster, char out[HF_REPAIR_ARGUMENTS_SIZE])
{
    return arguments_of("holdfast", cluster, out);
}
