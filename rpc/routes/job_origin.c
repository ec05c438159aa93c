/* The origin of a job, and the facts that a client needs to compare the job with its storage. */
#include "rpc/routes/handlers.h"

#include "base/text.h"
#include "store/job_origin.h"

#include <string.h>

void hf_handler_origin_put(struct hf_call *call)
{
    const char *store_id = json_string_value(json_object_get(call->body, "store_id"));
    const bool is_imported = json_is_true(json_object_get(call->body, "imported"));
    struct hf_job_origin origin = {""};

    if (is_imported ? store_id != NULL : store_id == NULL || !hf_job_id_is_valid(store_id)) {
        hf_call_refuse(call, HF_INVALID,
                       "the body must have either \"imported\": true, or a store_id of 32 "
                       "lower-case hex digits");
        return;
    }
    hf_text_copy(origin.store_id, sizeof origin.store_id, hf_text_or(store_id, ""));
    hf_call_commit(call, hf_catalog_origin_put(hf_call_edit(call), call->params[2], &origin),
                   json_object());
}

void hf_origin_json_add(struct hf_keyspace ks, const char *data, json_t *job)
{
    struct hf_job_origin origin;

    if (!hf_job_origin_get(ks, data, &origin))
        return;
    json_object_set_new(job, "origin",
                        origin.store_id[0] == '\0'
                            ? json_pack("{s:b}", "imported", 1)
                            : json_pack("{s:s}", "store_id", origin.store_id));
}

json_t *hf_store_json_add(const struct hf_service *service, json_t *answer)
{
    char id[2 * sizeof service->store_id->bytes + 1] = "";

    if (service->store_id != NULL)
        hf_hex_encode(service->store_id->bytes, sizeof service->store_id->bytes, id);
    json_object_set_new(answer, "store_id", json_string(id));
    json_object_set_new(
        answer, "store_made_ms",
        json_integer(service->store_made_ms != NULL ? (json_int_t)*service->store_made_ms : 0));
    return answer;
}
