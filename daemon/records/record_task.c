#include "daemon/records/record_task.h"

#include "base/memory.h"
#include "daemon/tasks/cluster_rules.h"
#include "daemon/tasks/slot_storages.h"
#include "maintenance/sources/job_graph.h"

void hf_record_order_wire(struct hf_wire *w, struct hf_record_order *order)
{
    HF_WIRE(w, order->action);
    hf_wire_borrowed(w, &order->job.directory);
    hf_wire_borrowed(w, &order->job.store_id);
    HF_WIRE(w, order->job.creation);
    hf_wire_borrowed(w, &order->job.checkpoint);
    HF_WIRE(w, order->job.expects_directory);
    hf_wire_bytes(w, &order->graph);
    hf_wire_borrowed(w, &order->name);
    HF_WIRE(w, order->gaps);
}

static enum hf_status carry_out(struct hf_record_order *order, struct hf_record_result *result)
{
    hf_auto_free char *restore_path = NULL;

    if (order->action == HF_RECORD_LOOK)
        return hf_record_files_look(&order->job, order->name, &result->error);
    if (order->action == HF_RECORD_REMOVE)
        return hf_record_files_remove(&order->job, &order->gaps, &result->error);
    if (!hf_restore_path_of_graph(order->graph, &restore_path))
        return hf_error_set(&result->error, HF_NO_MEMORY, "out of memory");
    struct hf_record_job job = order->job;
    job.restore_path = restore_path;
    return hf_record_files_write(&job, &result->outcome, &result->error);
}

static void record_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *w)
{
    struct hf_record_result result = {.outcome.is_missing = false};
    struct hf_record_order order = {.job.storages = hf_slot_storages(slot)};

    hf_record_order_wire(request, &order);
    const struct hf_confinement confinement = hf_cluster_rules_read(request);
    if (order.job.storages == NULL || !hf_wire_is_good(request))
        return;
    hf_confinement_set(&confinement);
    result.error.status = carry_out(&order, &result);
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
