/* POST /admission: the validating webhook for new Flink clusters whose cluster ID still has the HA
 * metadata of an earlier one (docs/concepts/orphans.md). Request and response are an AdmissionReview
 * of admission.k8s.io/v1.
 *
 * It admits whatever is not certain to be harmed: an outage of Holdfast must not stop deployments. */
#include "rpc/routes/handlers.h"

#include "base/memory.h"
#include "base/quantity.h"
#include "base/text.h"
#include "rpc/routes/admission_subject.h"

#include <stdio.h>
#include <string.h>

/* The default and the maximum of a webhook's timeoutSeconds. */
enum { TIMEOUT_DEFAULT_MS = 10 * 1000, TIMEOUT_MAX_MS = 30 * 1000 };

struct review {
    struct hf_admission_query query;
    struct hf_call *call;
};

/* text NULL: admitted without a warning. */
static void respond(struct hf_call *call, bool is_refused, const char *text)
{
    json_t *response = json_pack("{s:O, s:b}", "uid",
                                 json_object_get(json_object_get(call->body, "request"), "uid"),
                                 "allowed", !is_refused);

    if (is_refused)
        json_object_set_new(
            response, "status",
            json_pack("{s:i, s:s, s:s}", "code", 409, "reason", "Conflict", "message", text));
    else if (text != NULL)
        json_object_set_new(response, "warnings", json_pack("[s]", text));
    call->service->ops->admitted(call->service, is_refused, text != NULL && !is_refused);
    hf_call_answer(
        call, json_pack("{s:O, s:s, s:o}", "apiVersion", json_object_get(call->body, "apiVersion"),
                        "kind", "AdmissionReview", "response", response));
}

static void scan_done(struct hf_admission_query *query, const struct hf_admission_result *result)
{
    struct hf_call *call = HF_CONTAINER_OF(query, struct review, query)->call;
    const struct hf_start_finding *finding = &result->finding;
    const char *id = query->subject.clusters[result->cluster];
    bool is_harmed = finding->effect == HF_START_HARMED;
    bool is_certain = result->doubt[0] == '\0';
    char text[sizeof *result + sizeof query->subject];
    char more[48] = "";

    hf_json_begin();
    if (result->error.status == HF_OK && finding->effect == HF_START_UNAFFECTED) {
        const struct hf_start *start = &query->subject.starts[0];
        respond(call, false,
                start->has_other_ha && !start->has_no_ha
                    ? "Holdfast has not checked whether an earlier cluster left HA metadata in "
                      "this workload's HA service, because the webhook reads only Kubernetes HA. "
                      "See: holdfast orphans list"
                    : NULL);
        return;
    }
    if (finding->job_count > 1)
        snprintf(more, sizeof more, " (and %zu more)", finding->job_count - 1);
    if (result->error.status != HF_OK)
        snprintf(
            text, sizeof text,
            "Holdfast has not checked whether an earlier cluster %s left HA metadata: %s. See: "
            "holdfast orphans explain %s/%s",
            id, result->error.text, query->subject.ns, id);
    else
        snprintf(text, sizeof text,
                 "An earlier cluster %s left %sHA metadata: %s%s.%s%s%s See: holdfast orphans "
                 "explain %s/%s",
                 id, is_certain ? "orphaned " : "", finding->text, more,
                 is_harmed && !is_certain ? " It is not confirmed as orphaned: " : "",
                 is_harmed ? result->doubt : "", is_harmed && !is_certain ? "." : "",
                 query->subject.ns, id);
    /* The API server drops a warning that has control characters. */
    hf_evidence_scrub(text);
    hf_text_mend(text);
    respond(
        call,
        is_harmed && is_certain && strcmp(call->service->config->admission_policy, "refuse") == 0,
        text);
}

/* The API server states its timeout in the query. A fifth of it is left for the response. */
static uint64_t wait_ms_of(const struct hf_call *call)
{
    char text[32];
    uint64_t timeout_ms;

    if (!hf_call_query(call, "timeout", text, sizeof text) ||
        !hf_time_parse(text, 1000, &timeout_ms) || timeout_ms == 0)
        timeout_ms = TIMEOUT_DEFAULT_MS;
    return (timeout_ms < TIMEOUT_MAX_MS ? timeout_ms : TIMEOUT_MAX_MS) * 4 / 5;
}

void hf_handler_admission(struct hf_call *call)
{
    const json_t *request = json_object_get(call->body, "request");
    const char *operation = json_string_value(json_object_get(request, "operation"));
    struct hf_admission_subject subject;
    struct hf_error unknown = {0};

    if (!json_is_string(json_object_get(request, "uid")) || operation == NULL ||
        !json_is_string(json_object_get(call->body, "apiVersion"))) {
        hf_call_refuse(call, HF_INVALID,
                       "the body is not an AdmissionReview of admission.k8s.io/v1");
        return;
    }
    /* An object that exists owns the HA metadata of its cluster ID. */
    if (strcmp(call->service->config->admission_policy, "off") == 0 ||
        strcmp(operation, "CREATE") != 0 || !hf_admission_subject_of(request, &subject, &unknown)) {
        if (unknown.status != HF_OK)
            hf_error_wrap(&unknown, unknown.status,
                          "Holdfast has not checked whether an earlier cluster left HA metadata");
        hf_evidence_scrub(unknown.text);
        hf_text_mend(unknown.text);
        respond(call, false, unknown.status != HF_OK ? unknown.text : NULL);
        return;
    }
    for (size_t i = 0; i < subject.count; i++) {
        if (!hf_clusters_fit(call->who.clusters, subject.ns, subject.clusters[i])) {
            hf_call_refuse(call, HF_FORBIDDEN, "%s is not allowed to query cluster %s/%s",
                           call->who.name, subject.ns, subject.clusters[i]);
            return;
        }
    }
    struct review *review = hf_malloc(sizeof *review);
    if (review == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    *review = (struct review){{subject, wait_ms_of(call), scan_done}, call};
    call->arg = review;
    call->arg_free = hf_free;
    call->service->ops->admission_scan(call->service, &review->query);
}
