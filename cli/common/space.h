/* cli/common/space.h: how every command that deletes files reports the space. */
#ifndef HF_CLI_COMMON_SPACE_H
#define HF_CLI_COMMON_SPACE_H

#include "cli/common/cli.h"
#include "maintenance/storage/files_by_uri.h"

/* The default of `gc purge --older-than`. */
enum { HF_CLI_PURGE_MS = 7 * 24 * 3600 * 1000 };

struct hf_cli_space {
    /* Deleted permanently. They count as freed only if the storage is known not to retain them. */
    uint64_t deleted_bytes;
    /* The open storage that had them, or for several, the set that has opened them. May be NULL. */
    struct hf_gc_files *files;
    const struct hf_files_by_uri *storages;
    uint64_t trash_bytes;
    /* The arguments of `gc purge` that select this trash (hf_cli_trash_arguments). */
    const char *purge_arguments;
    /* When the last of those entered the trash; 0: now. */
    uint64_t trashed_ms;
    /* Further bytes in the trash, which a purge has kept for another reason than their age. */
    uint64_t held_bytes;
    /* Saved in a local archive for the undo, which stays until the user deletes it. */
    uint64_t archive_bytes;
};

enum { HF_CLI_TRASH_ARGUMENTS_SIZE = 4 * HF_GC_FILES_PATH_MAX };
/* Writes "--OPTION FOLDER" for a suggested `undo` or `gc purge`, with the options by which this
 * command has reached that storage. Returns `out`. */
const char *hf_cli_trash_arguments(const struct hf_cli *cli, const char *option, const char *folder,
                                   char out[HF_CLI_TRASH_ARGUMENTS_SIZE]);

/* Prints that `gc purge` in backticks, with the HA services of this command, whose jobs it checks. */
void hf_cli_purge_command_print(const struct hf_cli *cli, const char *arguments);

/* Prints one line on cli->out. Both functions can send a request for a bucket's settings. */
void hf_cli_space_print(struct hf_cli *cli, const struct hf_cli_space *space);
/* Adds the member "space" to `object`, and returns `object`, which may be NULL. */
json_t *hf_cli_space_json(json_t *object, const struct hf_cli_space *space);

#endif
