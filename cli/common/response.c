#include "cli/common/response.h"

#include "base/memory.h"
#include "cli/common/output.h"

#include <fnmatch.h>
#include <string.h>

#define CLUSTER "/v1/clusters/*/*"

/* A field that each successful response to such a request has. The first match counts. A request
 * that is not listed may return any object. tests/rpc/test_foreign_responses.py compares the table
 * with docs/openapi.yaml. */
static const struct {
    const char *request;
    const char *field;
} fields[] = {
    {"GET /readyz", "leads"},
    {"GET /v1/status", "epoch"},
    {"GET /v1/clusters", "clusters"},
    {"GET /v1/jobs", "jobs"},
    {"GET /v1/jobs/summary", "matched"},
    {"GET /v1/runs", "runs"},
    {"GET /v1/runs/hidden", "ended_at"},
    {"GET /v1/recover", "outcome"},
    {"GET /v1/verify/jobs", "jobs"},
    {"GET /v1/mirror/jobs", "jobs"},
    {"POST /v1/verify", "since_ms"},
    {"GET /v1/leaders", "leaders"},
    {"GET /v1/observed", "observed"},
    {"GET /v1/gc", "policy"},
    {"GET /v1/gc/jobs", "jobs"},
    {"GET /v1/roots", "roots"},
    {"GET /v1/usage", "directories"},
    {"GET /v1/trash", "trash"},
    {"GET /v1/trash/*/restore", "quarantined"},
    {"GET /v1/audit", "audit"},
    {"GET /v1/orphans", "looked_ms"},
    {"GET /v1/znodes", "znodes"},
    {"POST /v1/znodes", "revision"},
    {"GET /v1/alerts", "channels"},
    {"GET " CLUSTER, "namespace"},
    {"GET " CLUSTER "/leader", "components"},
    {"GET " CLUSTER "/graphs", "graphs"},
    {"GET " CLUSTER "/applications", "applications"},
    {"GET " CLUSTER "/results", "results"},
    {"GET " CLUSTER "/application-results", "application-results"},
    {"GET " CLUSTER "/quarantines", "quarantines"},
    {"GET " CLUSTER "/events", "events"},
    {"GET " CLUSTER "/deletion", "plan"},
    {"GET " CLUSTER "/*/*/deletion", "plan"},
    {"GET " CLUSTER "/observed", "jobs"},
    {"GET " CLUSTER "/jobs", "jobs"},
    {"GET " CLUSTER "/jobs/*", "next_id"},
    {"GET " CLUSTER "/jobs/*/checkpoints", "next_id"},
    {"GET " CLUSTER "/jobs/*/observed", "checkpoints"},
    {"GET " CLUSTER "/jobs/*/gc", "discards"},
    {"GET " CLUSTER "/*results/*", "state"},
    {"GET " CLUSTER "/*/*/info", "digest"},
    {"POST /v1/step-down", "stepping_down"},
    {"POST /v1/alerts/test", "channels"},
    {"POST /v1/trash/*/restore", "restored"},
    {"POST " CLUSTER "/sessions", "remaining_ms"},
    {"POST " CLUSTER "/sessions/*/renew", "remaining_ms"},
    {"POST " CLUSTER "/quarantines/*/adopt", "adopted"},
    {"POST " CLUSTER "/quarantines/*/discard", "trash"},
    {"POST " CLUSTER "/deletion", "trash"},
    {"POST " CLUSTER "/*/*/deletion", "trash"},
    {"POST " CLUSTER "/jobs/*/checkpoints", "subsumed"},
    {"POST " CLUSTER "/jobs/*/checkpoints/*/*", "revision"},
    {"POST " CLUSTER "/jobs/*/counter/raise", "next_id"},
    {"POST " CLUSTER "/jobs/*/counter/reserve", "from"},
    {"POST " CLUSTER "/jobs/*/discards/done", "struck"},
    {"POST " CLUSTER "/jobs/*/origin", "revision"},
    {"POST " CLUSTER "/jobs/*/gc/*", "accepted"},
    {"POST " CLUSTER "/*/*/clean", "revision"},
    {"POST " CLUSTER "/*/*/quarantine", "revision"},
    {"PUT " CLUSTER "/deployment", "revision"},
    {"PUT " CLUSTER "/failsafe", "revision"},
    {"POST " CLUSTER "/sessions/*/resume", "fence"},
    {"PUT " CLUSTER "/*/*", "revision"},
    {"DELETE " CLUSTER "/sessions/*", "ended"},
    {"DELETE " CLUSTER, "removed"},
    {"DELETE " CLUSTER "/observed", "removed"},
    {"DELETE " CLUSTER "/*/*", "removed"},
    {"DELETE " CLUSTER "/jobs/*/checkpoints", "removed"},
    {"DELETE " CLUSTER "/jobs/*/checkpoints/*", "removed"},
};

bool hf_response_is_success(const char *method, const char *path, const json_t *body)
{
    char request[2 * HF_CLI_PATH_MAX + 16];

    snprintf(request, sizeof request, "%s %.*s", method, (int)strcspn(path, "?"), path);
    for (size_t i = 0; i < HF_COUNT_OF(fields); i++) {
        if (fnmatch(fields[i].request, request, FNM_PATHNAME) == 0)
            return json_object_get(body, fields[i].field) != NULL;
    }
    return json_is_object(body);
}

bool hf_response_is_error(long code, const json_t *body, enum hf_status *out_status)
{
    enum hf_status status;

    if (!hf_status_parse(hf_cli_text(body, "status", ""), &status) || status == HF_OK ||
        !json_is_string(json_object_get(body, "message")) ||
        !json_is_boolean(json_object_get(body, "retry")))
        return false;
    if (code != hf_status_http(status) && (code != 414 || status != HF_HEADERS))
        return false;
    *out_status = status;
    return true;
}

const char *hf_response_excerpt(struct hf_bytes body, char out[HF_RESPONSE_EXCERPT_SIZE])
{
    size_t size = 0;
    bool is_tag = false;

    for (size_t i = 0; i < body.size && size < HF_RESPONSE_EXCERPT_SIZE - 1; i++) {
        uint8_t byte = body.data[i];
        is_tag = is_tag || byte == '<';
        if (!is_tag && byte > ' ' && byte < 0x7f)
            out[size++] = (char)byte;
        else if (size > 0 && out[size - 1] != ' ')
            out[size++] = ' ';
        is_tag = is_tag && byte != '>';
    }
    out[size > 0 && out[size - 1] == ' ' ? size - 1 : size] = '\0';
    return out;
}
