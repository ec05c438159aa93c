#include "rpc/routes/trashed_jars.h"

#include "base/mutant.h"
#include "store/trash_payloads.h"

#include <string.h>

static void payload_add(void *arg, const struct hf_trash_payload *payload)
{
    json_t *list = arg;
    json_t *item = json_array_get(list, json_array_size(list) - 1);
    const char *id = json_string_value(json_object_get(item, "id"));

    if (id == NULL || strcmp(id, payload->trash) != 0) {
        item =
            json_pack("{s:s, s:s, s:s, s:s, s:s, s:i, s:[], s:[], s:[], s:b}", "id", payload->trash,
                      "owner", "", "owner_name", "", "next_owner", "", "next_owner_name", "",
                      "since_ms", 0, "graphs", "applications", "jobs", "in_trash", 1);
        if (json_array_append_new(list, item) != 0)
            return;
    }
    json_array_append_new(json_object_get(item, payload->is_graph ? "graphs" : "applications"),
                          json_string(payload->id));
}

json_t *hf_trash_as_quarantines(struct hf_call *call, struct hf_keyspace ks)
{
    json_t *list = json_array();

    if (hf_call_is_of_plugin(call) && !HF_MUTANT(plugin_is_not_shown_the_trash))
        hf_trash_payloads_visit(ks, call->ref.path, NULL, payload_add, list);
    return list;
}
