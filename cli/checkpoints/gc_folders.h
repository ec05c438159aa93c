/* cli/checkpoints/gc_folders.h: the directories that can have GC runs. A run's plan and trash are on the
 * storage (maintenance/executor/work_dir.h), and its ID does not show where.
 *
 * A *place* is a JSON object with the URI `folder` of a directory that may contain a `.holdfast`, and:
 *
 *   noted, config, flink_conf   this user has cleaned it, with these options
 *   above                       it is above a known directory, so only its runs for whole trees count
 *   below                       only runs that changed this relative path count
 *   registered                  the daemon or the context names it, so it should be accessible
 *   named                       the command line names it */
#ifndef HF_CLI_CHECKPOINTS_GC_FOLDERS_H
#define HF_CLI_CHECKPOINTS_GC_FOLDERS_H

#include "cli/common/cli.h"

/* Remembers where the store of a run on `uri` is: inside that directory, or beside it if it is a
 * job's. That it cannot be remembered is no failure: `gc run` prints the
 * folder, too. */
void hf_gc_folder_note(const struct hf_cli *cli, const char *uri, bool is_inside);

/* These append to an array of places. */
void hf_gc_folders_add_noted(const struct hf_cli *cli, json_t *places);
/* The context's storage roots, the directories that the daemon knows, and those above them. */
void hf_gc_folders_add_registered(struct hf_cli *cli, json_t *places);
/* The directories above `uri`, for the runs that changed it. */
void hf_gc_folders_add_above(const char *uri, json_t *places);

#endif
