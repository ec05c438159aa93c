#include "daemon/orphans/admission_task.h"

#include "base/memory.h"
#include "loop/clock.h"
#include "maintenance/orphans/orphans.h"
#include "rpc/json.h"

#include <stdio.h>

/* A lease and pods outlive their deleted workload for a while, so they are no owners. */
static bool has_owner(const struct hf_evidence *evidence, const struct hf_verdict *verdict)
{
    return verdict->kind == HF_VERDICT_STARTING || verdict->kind == HF_VERDICT_SUSPENDED ||
           (verdict->living && evidence->count_workload + evidence->count_resource > 0);
}

/* The first reason against "orphaned" that a later scan would not settle. NULL: there is none. */
static const char *doubt_of(const struct hf_verdict *verdict)
{
    if (verdict->living || verdict->again_ms == 0)
        return verdict->reason_count > 0 ? verdict->reasons[0].text
                                         : hf_verdict_sentence(verdict->kind);
    for (size_t i = 0; i < verdict->reason_count; i++) {
        if (verdict->reasons[i].code < HF_VERDICT_FOR_YOUNG)
            return verdict->reasons[i].text;
    }
    return NULL;
}

/* Why the evidence may lack jobs. NULL: it has all of them. */
static const char *gap_of(const struct hf_evidence *evidence)
{
    for (size_t i = 0; i < evidence->count_failure; i++) {
        const struct hf_ev_failure *failure = &evidence->rows_failure[i];
        if (failure->domain == HF_EV_DOMAIN_OBJECTS || failure->domain == HF_EV_DOMAIN_ENTRIES)
            return failure->why;
    }
    return evidence->incomplete != HF_OK ? hf_status_text(evidence->incomplete) : NULL;
}

static void evidence_judge(const struct hf_config *config, struct hf_admission_scan *scan,
                           size_t index, struct hf_evidence *evidence)
{
    const struct hf_verdict_settings settings = {.min_age_ms = config->orphans_min_age};
    struct hf_admission_result *result = &scan->results[index];
    struct hf_verdict verdict;

    evidence->cluster.ended_ms = hf_clock_wall_ms();
    if (hf_verdict_of(evidence, NULL, &settings, &verdict) != HF_OK) {
        hf_error_set(&result->error, HF_NO_MEMORY, "out of memory");
    } else if (!has_owner(evidence, &verdict)) {
        const char *doubt = doubt_of(&verdict);
        const char *gap = gap_of(evidence);
        hf_start_judge(&scan->subject.starts[index], evidence, &verdict, &result->finding);
        snprintf(result->doubt, sizeof result->doubt, "%s", doubt != NULL ? doubt : "");
        if (gap != NULL && result->finding.effect == HF_START_UNAFFECTED)
            hf_error_set(&result->error, HF_UNAVAILABLE, "%s", gap);
    }
    scan->summaries[index] =
        (struct hf_admission_summary){hf_evidence_changed_ms(evidence), verdict.job_count, 0};
    for (size_t i = 0; i < verdict.job_count; i++)
        scan->summaries[index].checkpoints += verdict.jobs[i].checkpoint;
    hf_verdict_free(&verdict);
}

/* JobManagers are not probed: the address of a deleted pod would use up the webhook's timeout. */
static void cluster_scan(const struct hf_config *config, struct hf_admission_scan *scan,
                         size_t index)
{
    const char *id = scan->subject.clusters[index];
    uint64_t now_ms = hf_clock_now_ms();
    const struct hf_orphans_settings settings = {
        .kubernetes = true,
        .kubeconfig = config->orphans_kubeconfig,
        .context = config->orphans_context,
        .prefers_pod = true,
        .namespace_ = scan->subject.ns,
        .cluster = id,
        .config = config,
        .state_dir = "/", /* required, but an observation does not open it */
        .skips_rest = true,
        .call_ms = scan->deadline_ms > now_ms ? scan->deadline_ms - now_ms : 1,
    };
    struct hf_error *err = &scan->results[index].error;
    struct hf_error why = {0};
    hf_auto_free struct hf_orphans *orphans = hf_calloc(1, sizeof *orphans);
    size_t found;

    hf_json_begin();
    enum hf_status status =
        orphans != NULL ? hf_orphans_open(orphans, &settings, &why) : HF_NO_MEMORY;
    if (status == HF_OK)
        status = hf_orphans_observe(orphans, &why);
    if (status == HF_NO_MEMORY || hf_json_out_of_memory())
        hf_error_set(err, HF_NO_MEMORY, "out of memory");
    else if (status != HF_OK)
        hf_error_set(err, status, "%s", why.text);
    else if (hf_observation_index(&orphans->found, scan->subject.ns, id, &found))
        evidence_judge(config, scan, index, orphans->found.clusters[found]);
    if (orphans != NULL)
        hf_orphans_close(orphans);
}

static void scan_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *result)
{
    struct hf_admission_scan scan;

    HF_WIRE(request, scan);
    for (size_t i = 0; i < scan.subject.count && hf_slot_goes_on(slot); i++)
        cluster_scan(slot->config, &scan, i);
    if (hf_wire_is_good(request) && hf_slot_goes_on(slot))
        HF_WIRE(result, scan);
}

const struct hf_task_kind hf_admission_kind = {.name = "admission",
                                               .slots = HF_ADMISSION_SLOTS,
                                               .slots_per_storage = HF_ADMISSION_SLOTS,
                                               .runs_on_standby = true,
                                               .is_foreground = true,
                                               .run = scan_run};
