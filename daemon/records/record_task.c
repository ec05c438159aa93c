#include "daemon/records/record_task.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "daemon/tasks/cluster_rules.h"
#include "daemon/tasks/slot_storages.h"
#include "gc/formats/ha_files.h"
#include "maintenance/sources/job_graph.h"

void hf_record_order_wire(struct hf_wire *w, struct hf_record_order *order)
{
    HF_WIRE(w, order->action);
    hf_wire_borrowed(w, &order->job.directory);
    hf_wire_borrowed(w, &order->job.store_id);
    HF_WIRE(w, order->job.creation);
    hf_wire_borrowed(w, &order->cluster);
    hf_wire_bytes(w, &order->graph);
    hf_wire_borrowed(w, &order->checkpoint);
    hf_wire_borrowed(w, &order->expected_home);
    HF_WIRE(w, order->has_object);
    hf_wire_borrowed(w, &order->name);
    HF_WIRE(w, order->gaps);
    HF_WIRE(w, order->fallback);
}

static enum hf_status stop_at_blob(void *arg, const struct hf_blob_key *key, struct hf_error *err)
{
    (void)arg;
    (void)key;
    (void)err;
    return HF_EXISTS;
}

/* An application on the class path has no JARs in high-availability.storageDir. An unreadable graph may have some. */
static bool has_ha_files(const struct hf_record_order *order)
{
    struct hf_bytes left = order->graph;
    const struct hf_metadata_source source = hf_metadata_source_of(&left);
    struct hf_graph_file graph = {.blob = stop_at_blob};

    return order->has_object ||
           (left.size > 0 && hf_graph_file_read(&source, &graph, &(struct hf_error){0}) != HF_OK);
}

static enum hf_status records_write(const struct hf_record_order *order,
                                    struct hf_record_result *result)
{
    hf_auto_free char *restore_path = NULL;
    struct hf_record_job job = order->job;
    struct hf_error first = {0};
    struct hf_error second = {0};

    if (!hf_restore_path_of_graph(order->graph, &restore_path))
        return hf_error_set(&result->error, HF_NO_MEMORY, "out of memory");
    job.restore_path = restore_path;
    first.status = hf_record_files_write(&job, &result->outcome, &first);
    result->needs_fallback = (first.status != HF_OK || result->outcome.is_alone) &&
                             job.creation != HF_RECORD_BESIDE_FILES &&
                             !HF_MUTANT(records_have_no_fallback);
    const bool is_exposed = first.status != HF_OK && has_ha_files(order);
    if (result->needs_fallback)
        second.status =
            hf_fallback_write(&job, order->cluster, order->checkpoint, order->expected_home,
                              is_exposed, &result->fallback, &second);
    if (second.status != HF_OK)
        return hf_error_set(&result->error, second.status,
                            "%.240s; the fallback beside the job's snapshot has failed: %.220s",
                            first.status != HF_OK
                                ? first.text
                                : "no file of the job shows that its storageDir is mounted here",
                            second.text);
    if (first.status != HF_OK && (!result->needs_fallback || is_exposed))
        result->error = first;
    return result->error.status;
}

static enum hf_status records_remove(const struct hf_record_order *order, struct hf_error *err)
{
    const enum hf_status status = hf_record_files_remove(&order->job, &order->gaps, err);
    const enum hf_status other =
        hf_fallback_remove(&order->job, order->cluster, &order->fallback, &order->gaps, err);

    return other != HF_OK ? other : status;
}

static enum hf_status carry_out(const struct hf_record_order *order,
                                struct hf_record_result *result)
{
    if (order->action == HF_RECORD_LOOK)
        return hf_record_files_look(&order->job, order->name, &result->error);
    return order->action == HF_RECORD_REMOVE ? records_remove(order, &result->error)
                                             : records_write(order, result);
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
