#include "cli/common/roots.h"

#include "base/mutant.h"
#include "cli/common/daemon_roots.h"
#include "cli/common/ha_sources.h"

bool hf_cli_daemon_is_source(const struct hf_cli *cli)
{
    return cli->opt.holdfast || cli->endpoints_are_given || cli->answered[0] != '\0';
}

static void add_stock_ha(struct hf_cli *cli, struct hf_roots *roots)
{
    struct hf_ha_sources *sources = NULL;
    struct hf_error err = {0};
    enum hf_status status = hf_ha_sources_new(cli, &sources, &err);

    if (status == HF_OK)
        status = hf_orphans_open(&sources->orphans, &sources->settings, &err);
    if (status == HF_OK)
        hf_orphans_add_roots(&sources->orphans, HF_ORPHANS_ALL_ROOTS, roots, NULL);
    else
        hf_roots_fail(roots, status, "%s", err.text);
    hf_ha_sources_close(sources);
}

static enum hf_status load(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct hf_cli *cli = arg;

    (void)err;
    if (hf_ha_sources_given(cli))
        add_stock_ha(cli, out);
    if (hf_cli_daemon_is_source(cli) &&
        !(hf_ha_sources_given(cli) && HF_MUTANT(sources_replace_daemon)))
        hf_cli_daemon_roots(cli, out);
    return HF_OK;
}

struct hf_roots_loader hf_cli_roots_loader(struct hf_cli *cli)
{
    return (struct hf_roots_loader){load, cli};
}
