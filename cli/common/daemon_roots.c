#include "cli/common/daemon_roots.h"

#include "backends/common/json_buf.h"
#include "cli/common/client.h"
#include "cli/common/command.h"

#include <string.h>

/* The daemon drops a list between two pages if the leader changes or many clients read at once. */
enum { ATTEMPTS_MAX = 4 };

static enum hf_status pages_read(struct hf_cli *cli, struct hf_roots *roots, struct hf_error *err)
{
    char after[HF_CLI_PATH_MAX] = "";

    do {
        json_auto_t *page = NULL;
        const json_t *entry;
        size_t i;
        enum hf_status status = hf_cli_get_at(cli, &page, err, "/v1/roots?limit=5000%s%s",
                                              after[0] != '\0' ? "&after=" : "", after);
        if (status != HF_OK)
            return status;
        const json_t *entries = json_object_get(page, "roots");
        const char *next = hf_json_text(page, "next");
        after[0] = '\0';
        if (!json_is_array(entries) ||
            (next[0] != '\0' && !hf_cli_segment(next, after, sizeof after)))
            return hf_error_set(err, HF_FOREIGN, "the response is not a list of roots");
        json_array_foreach(entries, i, entry) hf_roots_add_json(roots, entry);
        hf_services_add_id(&roots->services, HF_SERVICE_HOLDFAST, hf_json_text(page, "store_id"));
        roots->objects =
            json_is_true(json_object_get(page, "objects")) ? HF_OBJECTS_LISTED : HF_OBJECTS_OMITTED;
        if (hf_json_text(page, "incomplete")[0] != '\0')
            hf_roots_fail(roots, HF_CORRUPT, "%s", hf_json_text(page, "incomplete"));
        if (hf_json_text(page, "not_checked")[0] != '\0')
            hf_roots_not_checked(roots, "%s", hf_json_text(page, "not_checked"));
    } while (after[0] != '\0');
    return HF_OK;
}

/* An older daemon does not list its store's ID with the roots. */
static void identify(struct hf_cli *cli, bool has_answered, struct hf_services *services)
{
    json_auto_t *about = NULL;
    struct hf_error ignored;

    if (has_answered && cli->command->changes &&
        services->identities[HF_SERVICE_HOLDFAST][0] == '\0' &&
        hf_cli_get(cli, "/v1/status", &about, &ignored) == HF_OK)
        hf_services_add_id(services, HF_SERVICE_HOLDFAST, hf_json_text(about, "store_id"));
    for (size_t i = 0; i < cli->endpoint_count; i++)
        hf_services_add_url(services, HF_SERVICE_HOLDFAST, cli->endpoints[i]);
}

void hf_cli_daemon_roots(struct hf_cli *cli, struct hf_roots *roots)
{
    struct hf_roots listed = {.count = 0};
    struct hf_error err = {0};
    enum hf_status status = HF_CONFLICT;

    for (int i = 0; i < ATTEMPTS_MAX && status == HF_CONFLICT; i++) {
        hf_roots_release(&listed);
        status = pages_read(cli, &listed, &err);
    }
    if (status == HF_NOT_FOUND)
        hf_roots_fail(roots, HF_UNAVAILABLE,
                      "the daemon is too old to list the checkpoints that its jobs need "
                      "(GET /v1/roots); upgrade holdfastd, or use the holdfast of its version");
    else if (status != HF_OK)
        hf_roots_fail(roots, status, "cannot list the checkpoints that the daemon's jobs need: %s",
                      err.text);
    else if (listed.incomplete.status != HF_OK)
        hf_roots_fail(roots, listed.incomplete.status, "%s", listed.incomplete.text);
    /* Up to version 0.5.0, the daemon omits the roots of clusters that the client may not see. */
    if (cli->command->changes &&
        strstr(listed.not_checked, "clusters that you cannot access") != NULL)
        hf_roots_fail(roots, HF_FORBIDDEN,
                      "your access rule does not cover all clusters, and the daemon is too old to "
                      "list the files that the others need; use a token for all clusters, or "
                      "upgrade holdfastd");
    for (size_t i = 0; i < listed.count; i++)
        hf_roots_add(roots, &listed.at[i]);
    if (listed.not_checked[0] != '\0')
        hf_roots_not_checked(roots, "%s", listed.not_checked);
    roots->source_count += status == HF_OK;
    hf_services_append(&roots->services, &listed.services);
    identify(cli, status == HF_OK, &roots->services);
    roots->objects = listed.objects;
    hf_roots_release(&listed);
}
