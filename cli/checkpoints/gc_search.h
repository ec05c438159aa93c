/* cli/checkpoints/gc_search.h: reads the GC runs of many places (gc_folders.h) from their storage. */
#ifndef HF_CLI_CHECKPOINTS_GC_SEARCH_H
#define HF_CLI_CHECKPOINTS_GC_SEARCH_H

#include "cli/common/cli.h"

/* Appends the runs that can be undone, each once, as `holdfast undo` lists them. If a place cannot be
 * read, the others are still listed, and the call fails with the first cause. */
HF_MUST_USE enum hf_status hf_gc_search_list(const struct hf_cli *cli, const json_t *places,
                                             json_t *list, struct hf_error *err);
/* A new reference to the place that has the run, in any state. NULL: none that can be read has it. */
json_t *hf_gc_search_find(const struct hf_cli *cli, const json_t *places, const char *id);

/* Copies `cli` with the storage access of a noted place, unless the command line has its own. Release
 * *out_access after the last use of the copy. */
HF_MUST_USE enum hf_status hf_gc_search_access(const struct hf_cli *cli, const json_t *place,
                                               struct hf_cli *out, json_t **out_access,
                                               struct hf_error *err);

#endif
