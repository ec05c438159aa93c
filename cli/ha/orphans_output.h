/* cli/ha/orphans_output.h: evidence and verdicts of `holdfast orphans`, for people and
 * for scripts. docs/orphans.md has the words that are used. */
#ifndef HF_CLI_HA_ORPHANS_OUTPUT_H
#define HF_CLI_HA_ORPHANS_OUTPUT_H

#include "cli/common/cli.h"
#include "maintenance/orphans/orphans.h"

/* All that was seen of a cluster, for `orphans explain -o json`: one member for
 * each table of gc/orphans/evidence.h, without fields that are empty or false. The
 * caller's. */
json_t *hf_cli_evidence_json(const struct hf_evidence *evidence);

/* `orphans explain`: the verdict, each reason for it, and what the next
 * JobManager of this cluster-id would do with each job. index: of the cluster
 * in orphans->evidences. */
void hf_cli_explain(FILE *out, const struct hf_orphans *orphans, size_t index);
/* What a clean-up would archive and remove. keeps_files: --keep-files, the
 * objects go and the files that they name stay. */
void hf_cli_plan(FILE *out, const struct hf_evidence *evidence, bool keeps_files);

#endif
