/* cli/common/verbs.h: TEMPORARY: commands that still have one row for the whole verb. */
#ifndef HF_CLI_COMMON_VERBS_H
#define HF_CLI_COMMON_VERBS_H

#include "cli/common/cli.h"

int hf_cmd_orphans(struct hf_cli *cli);

int hf_cmd_export(struct hf_cli *cli);

int hf_cmd_import(struct hf_cli *cli);

int hf_cmd_repair(struct hf_cli *cli);

int hf_cmd_undo(struct hf_cli *cli);

#endif
