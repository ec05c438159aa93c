#include "cli/checkpoints/restore_peers.h"

#include "cli/common/daemon_api.h"
#include "cli/common/ha_sources.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "gc/newest.h"
#include "maintenance/inventory/namesakes.h"

/* The files of -f cannot be read again if they are stdin. */
static bool reads_stdin(const struct hf_cli *cli)
{
    for (size_t i = 0; i < cli->opt.file.count; i++) {
        if (strcmp(cli->opt.file.at[i], "-") == 0)
            return true;
    }
    return false;
}

static void load(struct hf_restore_peers *p)
{
    struct hf_cli *cli = p->visitor->cli;
    const struct hf_roots_loader loader = hf_cli_roots_loader(cli);
    struct hf_roots roots = {0};
    struct hf_error err = {0};
    struct hf_error why = {0};

    if (p->is_loaded)
        return;
    p->is_loaded = true;
    if (reads_stdin(cli))
        hf_error_set(&err, HF_INVALID, "standard input cannot be read twice; use -f FILE");
    else if (loader.load(loader.arg, &roots, &err) == HF_OK)
        err = roots.incomplete;
    if (hf_cli_daemon_is_source(cli) &&
        hf_cli_jobs_get(cli, NULL, NULL, &p->at_daemon, &why) != HF_OK && err.status == HF_OK)
        err = why;
    if (err.status != HF_OK)
        hf_cli_warn("whether another cluster has the same job ID was not checked: %s", err.text);
    p->is_partial = err.status != HF_OK && !reads_stdin(cli);
    hf_roots_append(&p->visitor->is.roots, &roots);
    hf_roots_release(&roots);
}

static const char *other_cluster(void *arg, const char *job, const char *directory)
{
    struct hf_restore_peers *p = arg;

    load(p);
    if (p->is_partial && hf_job_id_is_fixed(job))
        p->visitor->is.is_incomplete = true;
    const char *other = hf_namesake_among_roots(&p->visitor->is.roots, p->job, directory);
    const struct hf_daemon_namesakes at_daemon = {
        .api = hf_cli_daemon_api(p->visitor->cli),
        .jobs = p->at_daemon,
        .is_from_stock_flink = hf_ha_sources_given(p->visitor->cli)};
    return other != NULL ? other : hf_namesake_at_daemon(&at_daemon, p->job, directory, p->name);
}

void hf_restore_peers_attach(struct hf_restore_peers *peers, struct hf_restore_visitor *visitor,
                             struct hf_inventory_job *job)
{
    peers->visitor = visitor;
    peers->job = job;
    job->history.other_cluster = job->cluster != NULL ? other_cluster : NULL;
    job->history.arg = peers;
}
