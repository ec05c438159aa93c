#include "cli/checkpoints/delete_target.h"

#include "cli/common/client.h"
#include "cli/common/daemon_api.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"

bool hf_gc_has_ended_on_daemon(struct hf_cli *cli, struct hf_gc_evidence *evidence,
                               const struct hf_cli_checkpoint *c)
{
    const struct hf_daemon_api api = hf_cli_daemon_api(cli);
    json_auto_t *answer = NULL;
    struct hf_error ignored;

    return hf_cli_daemon_is_source(cli) &&
           hf_cli_get_all(cli, "/v1/clusters", &answer, &ignored) == HF_OK &&
           hf_daemon_has_seen_end(&api, json_object_get(answer, "clusters"), &evidence->storages,
                                  c->job, c->target->uri);
}

struct deleting {
    struct hf_cli *cli;
    struct hf_gc_evidence *evidence;
    const struct hf_cli_checkpoint *checkpoint;
};

static enum hf_status load_evidence(void *arg, const char *directory,
                                    struct hf_gc_evidence *evidence, struct hf_error *err)
{
    const struct deleting *d = arg;

    return hf_gc_evidence_load(d->cli, directory, evidence, err);
}

static bool has_ended(void *arg)
{
    const struct deleting *d = arg;

    return hf_gc_has_ended_on_daemon(d->cli, d->evidence, d->checkpoint);
}

/* These HA files do not block the deletion if the job runs or has ended, but they may belong to another job. */
static void warn_of_ha_files(const struct hf_stored_roots *stored, const char *checkpoint)
{
    const char *cluster = hf_stored_roots_pointer(stored, checkpoint);
    const char *unread = hf_stored_roots_unread(stored);

    if (cluster != NULL)
        hf_cli_warn(
            "not checked: whether cluster %s has ended. Its HA files point to this checkpoint, and "
            "no named HA service explains them",
            cluster);
    if (unread != NULL)
        hf_cli_warn("not checked: whether another job starts from this checkpoint: %s", unread);
}

enum hf_status hf_gc_delete_target(struct hf_cli *cli, struct hf_cli_checkpoint *c,
                                   struct hf_gc_evidence *evidence, bool *out_is_complete,
                                   struct hf_error *err)
{
    char not_checked[HF_ERROR_TEXT_MAX] = "";
    const struct hf_deletion_request request = {
        .target = c->target,
        .job = c->job,
        .id = c->id,
        .uri = c->uri,
        .folder = c->folder,
        .is_ended = cli->opt.ended,
        .is_unclaimed = cli->opt.unclaimed,
        .names_daemon = hf_cli_daemon_is_source(cli),
        .names_stock_ha = hf_ha_sources_given(cli),
        .not_checked = not_checked,
        .load_evidence = load_evidence,
        .has_ended_on_daemon = has_ended,
        .arg = &(struct deleting){cli, evidence, c},
    };

    const enum hf_status status = hf_deletion_prepare(&request, evidence, out_is_complete, err);
    if (status == HF_OK && evidence->stored != NULL)
        warn_of_ha_files(evidence->stored, c->uri);
    if (status == HF_OK && not_checked[0] != '\0')
        hf_cli_warn("not checked: %s", not_checked);
    return status;
}
