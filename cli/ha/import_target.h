/* cli/ha/import_target.h: what `holdfast import` and its undo share: the connection to the target,
 * the plan, the confirmation and the result. */
#ifndef HF_CLI_HA_IMPORT_TARGET_H
#define HF_CLI_HA_IMPORT_TARGET_H

#include "cli/ha/import_notes.h"

struct hf_import_target {
    struct hf_cli *cli;
    struct hf_ha_place place;
    struct hf_import import;
    struct hf_import_home home;
    /* The note of this import. "": none, because nothing had to be written. */
    char note[HF_GC_FILES_PATH_MAX];
    bool is_locked;
    size_t printed_warnings;
    struct hf_gc_lock lock;
    char lock_path[HF_GC_FILES_PATH_MAX];
};

/* Connects, and sets the inputs of `import`. Close the target after a failure too. */
HF_MUST_USE enum hf_status hf_import_target_open(struct hf_cli *cli,
                                                 const struct hf_ha_address *address,
                                                 struct hf_import_target *t, struct hf_error *err);
void hf_import_target_close(struct hf_import_target *t);
/* hf_cli_confirm for the objects and files that were counted. `warning` may be NULL. */
HF_MUST_USE bool hf_import_target_confirm(struct hf_import_target *t, const char *action,
                                          const char *warning, int *out_code);
/* Prints nothing if the import has no note in the state directory. */
void hf_import_target_print_undo(const struct hf_import_target *t, FILE *out);
/* Prints the warnings, the counts and the undo command. Returns the exit code. */
int hf_import_target_report(struct hf_import_target *t, const char *result);

#endif
