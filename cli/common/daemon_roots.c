#include "cli/common/daemon_roots.h"

#include "backends/common/json_buf.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/daemon_api.h"
#include "loop/clock.h"
#include "maintenance/inventory/daemon_roots.h"

#include <string.h>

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

bool hf_cli_deletes_snapshots(const struct hf_cli *cli)
{
    return strcmp(cli->command->name, "clusters delete") == 0 ||
           strcmp(cli->command->name, "checkpoints delete") == 0 ||
           strcmp(cli->command->name, "gc purge") == 0;
}

/* See hf_roots_expire_origins. */
static uint64_t origin_age_ms(const struct hf_cli *cli)
{
    const uint64_t jobs = hf_cli_number_or(cli->opt.older_than, 0);
    const uint64_t savepoints = hf_cli_number_or(cli->opt.savepoints_older_than, 0);

    if (hf_cli_deletes_snapshots(cli) || strcmp(cli->command->name, "checkpoints mirror") == 0)
        return cli->opt.unclaimed ? 0 : UINT64_MAX;
    return jobs > savepoints ? jobs : savepoints;
}

void hf_cli_daemon_roots(struct hf_cli *cli, struct hf_roots *roots)
{
    struct hf_roots listed = {.count = 0};
    struct hf_error err = {0};
    const struct hf_daemon_api api = hf_cli_daemon_api(cli);

    enum hf_status status = hf_daemon_roots_read(&api, &listed, &err);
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
    hf_roots_expire_origins(&listed, origin_age_ms(cli), hf_clock_wall_ms());
    for (size_t i = 0; i < listed.count; i++)
        hf_roots_add(roots, &listed.at[i]);
    if (listed.not_checked[0] != '\0')
        hf_roots_not_checked(roots, "%s", listed.not_checked);
    roots->source_count += status == HF_OK;
    hf_services_append(&roots->services, &listed.services);
    hf_roots_append_retirements(roots, &listed);
    identify(cli, status == HF_OK, &roots->services);
    roots->objects = listed.objects;
    hf_roots_release(&listed);
}
