#include "maintenance/inventory/daemon_roots.h"

#include "backends/common/json_buf.h"
#include "base/text.h"

/* The daemon drops a list between two pages if the leader changes or many clients read at once. */
enum { ATTEMPTS_MAX = 4 };

static void gaps_add(struct hf_store_gaps *gaps, const json_t *list)
{
    const json_t *entry;
    size_t i;

    json_array_foreach(list, i, entry)
    {
        hf_store_gaps_add(gaps, (struct hf_store_gap){(uint64_t)hf_json_int(entry, "from_ms"),
                                                      (uint64_t)hf_json_int(entry, "until_ms")});
    }
}

static void retirements_add(struct hf_roots *roots, const json_t *list)
{
    const json_t *run;
    size_t i;

    roots->lacks_retirements = !json_is_array(list);
    json_array_foreach(list, i, run)
    {
        if (json_is_string(run))
            hf_roots_add_retirement(roots, json_string_value(run));
    }
}

static enum hf_status pages_read(const struct hf_daemon_api *api, struct hf_roots *roots,
                                 struct hf_error *err)
{
    char after[HF_DAEMON_PATH_MAX] = "";

    do {
        json_auto_t *page = NULL;
        const json_t *entry;
        size_t i;
        enum hf_status status = hf_daemon_get(api, &page, err, "/v1/roots?limit=5000%s%s",
                                              after[0] != '\0' ? "&after=" : "", after);
        if (status != HF_OK)
            return status;
        const json_t *entries = json_object_get(page, "roots");
        const char *next = hf_json_text(page, "next");
        if (after[0] == '\0')
            retirements_add(roots, json_object_get(page, "retirements"));
        after[0] = '\0';
        if (!json_is_array(entries) || !hf_percent_encode(after, sizeof after, next, HF_UNRESERVED))
            return hf_error_set(err, HF_FOREIGN, "the response is not a list of roots");
        json_array_foreach(entries, i, entry) hf_roots_add_json(roots, entry);
        hf_services_add_id(&roots->services, HF_SERVICE_HOLDFAST, hf_json_text(page, "store_id"));
        gaps_add(&roots->services.gaps, json_object_get(page, "gaps"));
        roots->services.knows_yarn |= json_is_true(json_object_get(page, "yarn"));
        roots->objects =
            json_is_true(json_object_get(page, "objects")) ? HF_OBJECTS_LISTED : HF_OBJECTS_OMITTED;
        if (hf_json_text(page, "incomplete")[0] != '\0')
            hf_roots_fail(roots, HF_CORRUPT, "%s", hf_json_text(page, "incomplete"));
        if (hf_json_text(page, "not_checked")[0] != '\0')
            hf_roots_not_checked(roots, "%s", hf_json_text(page, "not_checked"));
    } while (after[0] != '\0');
    return HF_OK;
}

enum hf_status hf_daemon_roots_read(const struct hf_daemon_api *api, struct hf_roots *out,
                                    struct hf_error *err)
{
    enum hf_status status = HF_CONFLICT;

    for (int i = 0; i < ATTEMPTS_MAX && status == HF_CONFLICT; i++) {
        hf_roots_release(out);
        status = pages_read(api, out, err);
    }
    return status;
}
