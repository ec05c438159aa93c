#include "daemon/records/record_task.h"

#include "base/memory.h"
#include "daemon/tasks/cluster_rules.h"
#include "daemon/tasks/slot_storages.h"
#include "maintenance/sources/job_graph.h"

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
    struct hf_record_job job = {.storages = hf_slot_storages(slot)};
    hf_auto_free char *restore_path = NULL;
    struct hf_bytes graph = {0};

    hf_record_order_wire(request, &job, &graph);
    const struct hf_confinement confinement = hf_cluster_rules_read(request);
    if (job.storages == NULL || !hf_wire_is_good(request) ||
        !hf_restore_path_of_graph(graph, &restore_path))
        return;
    job.restore_path = restore_path;
    hf_confinement_set(&confinement);
    result.error.status = hf_record_files_write(&job, &result.is_missing, &result.error);
    hf_confinement_set(NULL);
    hf_slot_storages_trim(slot);
    HF_WIRE(w, result);
}

const struct hf_task_kind hf_record_kind = {.name = "records",
                                            .slots = HF_RECORD_SLOTS,
                                            .slots_per_storage = 2,
                                            .retry_ms = 10 * 1000,
                                            .retry_max_ms = 3600 * 1000,
                                            .run = record_run,
                                            .release = hf_slot_storages_free};
