/* cli/checkpoints/file_removal.h: what `clusters delete --with-files` and `checkpoints delete` of a job's
 * restore points share. */
#ifndef HF_CLI_CHECKPOINTS_FILE_REMOVAL_H
#define HF_CLI_CHECKPOINTS_FILE_REMOVAL_H

#include "cli/common/cli.h"
#include "maintenance/executor/file_sets.h"

/* Appends {kind, job, directory, files, bytes, kept} for each set that has files or keeps some. */
void hf_cli_file_sets_json(const struct hf_file_sets *sets, json_t *list);
void hf_cli_file_sets_print(struct hf_cli *cli, const json_t *list);
/* HF_UNAVAILABLE: files are kept because something could not be read. */
HF_MUST_USE enum hf_status hf_cli_file_sets_check(const struct hf_file_sets *sets,
                                                  struct hf_error *err);

/* A copy of the command line that opens the mirror's storage, which --to-config describes if it is given. */
struct hf_cli hf_cli_for_mirror(const struct hf_cli *cli);
/* Opens the local audit log of a run in `home`, if that is remote and none is open. `audit` is zeroed at
 * first, and becomes run->audit. Close it with hf_gc_store_close if that is set. */
HF_MUST_USE enum hf_status hf_cli_audit_open(const struct hf_cli *cli, const char *home,
                                             struct hf_gc_store *audit, struct hf_executor_run *run,
                                             struct hf_error *err);

#endif
