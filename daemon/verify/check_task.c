#include "daemon/verify/check_task.h"

#include "base/memory.h"
#include "daemon/tasks/cluster_rules.h"
#include "daemon/tasks/slot_storages.h"
#include "maintenance/sources/job_result.h"

#include <string.h>

static void history_wire(struct hf_wire *w, struct hf_job_history *history)
{
    HF_WIRE_LIST(w, history->suspects, history->count);
    hf_wire_json(w, &history->blobs);
}

static void recovery_wire(struct hf_wire *w, struct hf_job_recovery *r)
{
    const char **texts[] = {&r->job,        &r->graph_uri, &r->blob_dir, &r->handle_uri, &r->object,
                            &r->checkpoint, &r->state_id,  &r->note,     &r->objects_dir};

    for (size_t i = 0; i < HF_COUNT_OF(texts); i++)
        hf_wire_borrowed(w, texts[i]);
    HF_WIRE(w, r->checkpoint_id);
    HF_WIRE(w, r->is_checkpoint_zero);
    HF_WIRE(w, r->lacks_metadata);
    HF_WIRE(w, r->newer);
    hf_wire_json(w, &r->snapshots);
    hf_wire_json(w, &r->older_handles);
    hf_wire_error(w, &r->obstacle);
}

void hf_check_order_wire(struct hf_wire *w, struct hf_check_order *order)
{
    struct hf_running_job *job = order->job;

    recovery_wire(w, &job->recovery);
    HF_WIRE(w, job->count);
    for (size_t i = 0; i < job->count; i++) {
        HF_WIRE(w, job->retained[i]); /* the next lines replace its pointers */
        hf_wire_borrowed(w, &job->retained[i].uri);
        hf_wire_borrowed(w, &job->retained[i].object);
        hf_wire_borrowed(w, &job->retained[i].state_id);
    }
    history_wire(w, order->history);
    HF_WIRE(w, order->known_at);
    HF_WIRE(w, order->absence);
    hf_wire_json(w, &order->result_stores);
    hf_wire_borrowed(w, &order->graph_uri);
    HF_WIRE_CHARS(w, order->cluster_id);
    HF_WIRE_CHARS(w, order->payload.blob);
    HF_WIRE(w, order->payload.digest);
    hf_wire_bytes(w, &order->graph);
    hf_wire_error(w, &order->graph_error);
}

static void checkpoint_wire(struct hf_wire *w, struct hf_job_checkpoint *checkpoint)
{
    hf_wire_text(w, &checkpoint->path);
    HF_WIRE(w, checkpoint->id);
    HF_WIRE(w, checkpoint->completed_ms);
}

void hf_check_result_wire(struct hf_wire *w, struct hf_job_history *history,
                          struct hf_job_verdict *verdict, enum hf_run_status *end)
{
    HF_WIRE(w, *end);
    history_wire(w, history);
    HF_WIRE(w, verdict->verdict);
    HF_WIRE(w, verdict->is_suspected);
    hf_wire_text(w, &verdict->reason);
    hf_wire_text(w, &verdict->blocks);
    checkpoint_wire(w, &verdict->checkpoint);
    checkpoint_wire(w, &verdict->last_restorable);
}

static void graph_take(const struct hf_check_order *order, struct hf_job_recovery *recovery)
{
    const struct hf_hash digest = hf_hash_of(order->graph);
    const enum hf_status status = order->graph_error.status;

    if (status == HF_OK && hf_hash_equal(&digest, &order->payload.digest))
        recovery->graph = order->graph;
    else if (status == HF_OK || status == HF_NOT_FOUND)
        hf_error_set(&recovery->obstacle, HF_CORRUPT,
                     "the job graph is %s in the metadata store (%s)",
                     status == HF_OK ? "corrupt" : "missing", order->payload.blob);
    else
        hf_error_set(&recovery->obstacle, HF_UNAVAILABLE, "the job graph was not checked: %s",
                     order->graph_error.text);
}

/* An unreadable result store or a corrupt dirty result becomes the job's obstacle. A JobManager that exits
 * on such a result starts no JobMaster, so the check of a running job needs no request for it. */
static enum hf_run_status end_read(struct hf_files_by_uri *places,
                                   const struct hf_check_order *order)
{
    struct hf_job_recovery *r = &order->job->recovery;
    struct hf_result_stores stores;

    hf_result_stores_of_json(order->result_stores, &stores);
    const struct hf_job_pointers job = {.cluster_id = order->cluster_id,
                                        .stores = &stores,
                                        .job = r->job,
                                        .graph = order->graph_uri,
                                        .checkpoint = r->handle_uri,
                                        .is_led = order->absence != HF_ABSENCE_OF_LEADER,
                                        .checks_dirty_results = r->obstacle.status == HF_OK};
    struct hf_error *blockage = r->obstacle.status == HF_OK ? &r->obstacle : NULL;
    const char *word =
        order->absence != HF_ABSENCE_NONE ? hf_job_result_read(places, &job, blockage) : NULL;

    for (enum hf_run_status end = HF_RUN_FINISHED; word != NULL && end <= HF_RUN_UNKNOWN; end++) {
        if (strcmp(word, hf_job_result_name(end)) == 0)
            return end;
    }
    return HF_RUN_OPEN;
}

static void check_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *result)
{
    struct hf_running_job job = {0};
    struct hf_job_history history = {0};
    struct hf_job_verdict verdict = {0};
    struct hf_check_order order = {.job = &job, .history = &history};

    struct hf_files_by_uri *places = hf_slot_storages(slot);
    hf_check_order_wire(request, &order);
    const struct hf_confinement confinement = hf_cluster_rules_read(request);
    if (places != NULL && hf_wire_is_good(request)) {
        if (order.payload.blob[0] != '\0' && job.recovery.obstacle.status == HF_OK)
            graph_take(&order, &job.recovery);
        hf_confinement_set(&confinement);
        enum hf_run_status end = end_read(places, &order);
        if (end == HF_RUN_OPEN)
            hf_running_job_verify(places, &job, order.known_at, &history, &verdict);
        else
            hf_job_verdict_set(&verdict, HF_NOT_CHECKED, "the job has ended");
        hf_confinement_set(NULL);
        hf_check_result_wire(result, &history, &verdict, &end);
        hf_slot_storages_trim(slot);
    }
    json_decref(order.result_stores);
    hf_job_recovery_release(&job.recovery);
    hf_job_history_release(&history);
    hf_job_verdict_release(&verdict);
}

const struct hf_task_kind hf_verify_kind = {.name = "verify",
                                            .slots = HF_VERIFY_SLOTS,
                                            .slots_per_storage = HF_VERIFY_SLOTS_PER_STORAGE,
                                            .retry_ms = 1000,
                                            .retry_max_ms = 60 * 1000,
                                            .run = check_run,
                                            .release = hf_slot_storages_free};
