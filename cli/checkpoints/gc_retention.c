#include "cli/checkpoints/gc_retention.h"

#include "base/mutant.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"

#define REMEDY                                                                                \
    "Name the HA services of the jobs with --holdfast, --kubernetes or --zookeeper, or pass " \
    "--no-ha if they have none"

bool hf_gc_names_ha(const struct hf_cli *cli)
{
    return cli->opt.holdfast || hf_ha_sources_given(cli) || cli->opt.no_ha ||
           HF_MUTANT(retention_needs_no_source);
}

enum hf_status hf_gc_retention_take(const struct hf_cli *cli, struct hf_retention *out,
                                    struct hf_error *err)
{
    const struct hf_cli_options *opt = &cli->opt;

    *out = (struct hf_retention){.is_without_ha = opt->no_ha};
    if (!hf_gc_names_ha(cli)) {
        if (cli->command->changes)
            return hf_error_set(
                err, HF_INVALID,
                "a directory does not show which of its jobs can still be restored. " REMEDY
                ". For a single job, specify CLUSTER JOB or --job-folder");
        if (opt->older_than.given || opt->savepoints_older_than.given)
            hf_cli_warn("not checked: which jobs and savepoints have expired. " REMEDY);
        return HF_OK;
    }
    out->jobs = (struct hf_retention_age){opt->older_than.given, opt->older_than.value};
    out->savepoints = (struct hf_retention_age){opt->savepoints_older_than.given,
                                                opt->savepoints_older_than.value};
    out->keep = opt->keep.value;
    return HF_OK;
}
