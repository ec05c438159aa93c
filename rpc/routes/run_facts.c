#include "rpc/routes/run_facts.h"

#include "base/text.h"

#include <string.h>

enum { HEADER_BYTES_MAX = 8192 };

static const char *text_of(const json_t *object, const char *key)
{
    return hf_text_or(json_string_value(json_object_get(object, key)), "");
}

static uint64_t number_of(const json_t *object, const char *key)
{
    json_int_t number = json_integer_value(json_object_get(object, key));

    return number > 0 ? (uint64_t)number : 0;
}

static json_t *header_read(const struct hf_call *call)
{
    const char *header = call->req != NULL ? hf_http_header(call->req, "holdfast-run") : NULL;
    hf_auto_buf struct hf_buf text = HF_BUF(HEADER_BYTES_MAX);
    struct hf_error ignored;

    return header != NULL && hf_base64_decode(&text, header)
               ? hf_json_load(hf_buf_bytes(&text), &ignored)
               : NULL;
}

static const char *graph_name(struct hf_call *call, const char *job)
{
    struct hf_service *service = call->service;
    struct hf_keyspace ks = hf_call_pending(call);
    struct hf_payload_info graph;

    if (service->ops->graph_name == NULL || !hf_payload_get(ks, &call->ref, "graphs", job, &graph))
        return "";
    return hf_text_or(service->ops->graph_name(service, &graph.digest), "");
}

json_t *hf_run_facts_read(struct hf_call *call, const char *job, struct hf_run_facts *out)
{
    json_t *header = header_read(call);
    const json_t *graph = json_object_get(header, "graph");
    const json_t *savepoint = json_object_get(header, "savepoint");
    const char *path = text_of(savepoint, "path");

    *out = (struct hf_run_facts){
        .job = job,
        .wall_ms = call->service->ops->wall_ms(call->service),
        .name = graph != NULL ? text_of(graph, "name") : graph_name(call, job),
        .is_described = json_is_object(graph),
        .restore_path = text_of(graph, "restore_path"),
        .savepoint_dir = text_of(graph, "savepoint_dir"),
        .is_not_periodic = json_is_false(json_object_get(graph, "periodic")),
        .savepoint = {number_of(savepoint, "id"), number_of(savepoint, "time"),
                      HF_BYTES_OF_STRING(path)}};
    return header;
}

static void cause_read(const json_t *failure, char out[HF_RUNS_TEXT_MAX + 1])
{
    static const char marker[] = "\nCaused by: ";
    const char *line = hf_text_or(text_of(failure, "stack-trace"), text_of(failure, "class"));

    for (const char *next; (next = strstr(line, marker)) != NULL;)
        line = next + sizeof marker - 1;
    hf_text_copy(out, HF_RUNS_TEXT_MAX + 1, line);
    out[strcspn(out, "\r\n")] = '\0';
}

enum hf_run_status hf_run_result_read(const json_t *result, char out_cause[HF_RUNS_TEXT_MAX + 1])
{
    const char *status = text_of(result, "application-status");

    out_cause[0] = '\0';
    if (strcmp(status, "SUCCEEDED") == 0)
        return HF_RUN_FINISHED;
    if (strcmp(status, "CANCELED") == 0)
        return HF_RUN_CANCELED;
    if (strcmp(status, "FAILED") != 0)
        return HF_RUN_UNKNOWN;
    cause_read(json_object_get(result, "failure-cause"), out_cause);
    return HF_RUN_FAILED;
}
