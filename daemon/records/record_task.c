#include "daemon/records/record_task.h"

#include "base/memory.h"
#include "daemon/tasks/cluster_rules.h"
#include "maintenance/sources/job_graph.h"

enum { OPEN_STORAGES_MAX = 2 }; /* that a slot keeps between tasks */

void hf_record_order_wire(struct hf_wire *w, struct hf_record_job *job, struct hf_bytes *graph)
{
    hf_wire_borrowed(w, &job->directory);
    hf_wire_borrowed(w, &job->store_id);
    HF_WIRE(w, job->role);
    HF_WIRE(w, job->elected_ms);
    hf_wire_borrowed(w, &job->checkpoint);
    hf_wire_bytes(w, graph);
}

static void record_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *w)
{
    struct hf_record_result result = {.is_missing = false};
    struct hf_record_job job = {.storages = slot->state};
    hf_auto_free char *restore_path = NULL;
    struct hf_bytes graph = {0};

    if (job.storages == NULL)
        slot->state = job.storages = hf_calloc(1, sizeof *job.storages);
    hf_record_order_wire(request, &job, &graph);
    const struct hf_confinement confinement = hf_cluster_rules_read(request);
    if (job.storages == NULL || !hf_wire_is_good(request) ||
        !hf_restore_path_of_graph(graph, &restore_path))
        return;
    job.storages->config = slot->config;
    job.restore_path = restore_path;
    hf_confinement_set(&confinement);
    result.error.status = hf_record_files_write(&job, &result.is_missing, &result.error);
    hf_confinement_set(NULL);
    hf_files_by_uri_trim(job.storages, OPEN_STORAGES_MAX);
    HF_WIRE(w, result);
}

static void storages_free(struct hf_slot *slot)
{
    if (slot->state != NULL)
        hf_files_by_uri_release(slot->state);
    hf_free(slot->state);
}

const struct hf_task_kind hf_record_kind = {.name = "records",
                                            .slots = HF_RECORD_SLOTS,
                                            .slots_per_storage = 2,
                                            .retry_ms = 10 * 1000,
                                            .retry_max_ms = 3600 * 1000,
                                            .run = record_run,
                                            .release = storages_free};
