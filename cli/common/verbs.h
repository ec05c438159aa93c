/* cli/common/verbs.h: TEMPORARY: commands that still have one row for the whole verb. */
#ifndef HF_CLI_COMMON_VERBS_H
#define HF_CLI_COMMON_VERBS_H

#include "cli/common/cli.h"

int hf_cmd_status(struct hf_cli *cli);

int hf_cmd_clusters(struct hf_cli *cli);

int hf_cmd_jobs(struct hf_cli *cli);

int hf_cmd_leaders(struct hf_cli *cli);

int hf_cmd_observed(struct hf_cli *cli);

int hf_cmd_drill(struct hf_cli *cli);

int hf_cmd_orphans(struct hf_cli *cli);

int hf_cmd_store(struct hf_cli *cli);

int hf_cmd_backup(struct hf_cli *cli);

int hf_cmd_restore(struct hf_cli *cli);

int hf_cmd_doctor(struct hf_cli *cli);

int hf_cmd_export(struct hf_cli *cli);

int hf_cmd_import(struct hf_cli *cli);

int hf_cmd_repair(struct hf_cli *cli);

int hf_cmd_undo(struct hf_cli *cli);

int hf_cmd_context(struct hf_cli *cli);

int hf_cmd_alerts(struct hf_cli *cli);

int hf_cmd_audit(struct hf_cli *cli);

int hf_cmd_token(struct hf_cli *cli);

int hf_cmd_version(struct hf_cli *cli);

#endif
