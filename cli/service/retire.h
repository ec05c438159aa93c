/* cli/service/retire.h: the files of `clusters delete --with-files`.
 *
 * The empty plans are created first, then the daemon deletes the HA metadata and stores the note
 * (cli/checkpoints/file_removal.h), and then the files move. An undo therefore finds all directories after
 * a crash at any point. */
#ifndef HF_CLI_SERVICE_RETIRE_H
#define HF_CLI_SERVICE_RETIRE_H

#include "cli/common/confirm.h"

struct hf_cli_retirement;

/* Writes nothing. The cluster is the command's argument. Close *out in any case. */
HF_MUST_USE enum hf_status hf_cli_retirement_plan(struct hf_cli *cli,
                                                  struct hf_cli_retirement **out,
                                                  struct hf_error *err);
/* The planned sets, as a new reference. */
json_t *hf_cli_retirement_json(const struct hf_cli_retirement *retirement);
/* Valid until the retirement is closed. */
struct hf_cli_change hf_cli_retirement_change(struct hf_cli_retirement *retirement);
/* HF_UNAVAILABLE: the plan keeps files because something could not be read. */
HF_MUST_USE enum hf_status hf_cli_retirement_check(const struct hf_cli_retirement *retirement,
                                                   struct hf_error *err);

/* Creates the plans. *out_note is borrowed, and is NULL if there is no file to move. */
HF_MUST_USE enum hf_status hf_cli_retirement_begin(struct hf_cli_retirement *retirement,
                                                   const char *trash_id, json_t **out_note,
                                                   struct hf_error *err);
/* Moves the files after the deletion of the HA metadata. Prints the result, or with -o json adds it to
 * `result`. */
HF_MUST_USE enum hf_status hf_cli_retirement_perform(struct hf_cli_retirement *retirement,
                                                     json_t *result, struct hf_error *err);
/* Marks the plans as undone if the deletion was refused. */
void hf_cli_retirement_abandon(struct hf_cli_retirement *retirement);
void hf_cli_retirement_close(struct hf_cli_retirement *retirement); /* accepts NULL */

#endif
