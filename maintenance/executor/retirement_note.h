/* maintenance/executor/retirement_note.h: `clusters delete --with-files` moves HA metadata to a daemon's trash, and files to
 * the trash of several directories. The *note* links these parts: it is a mark of the plan in each directory, and the daemon
 * stores it with its trash entry. docs/internals/storage-format.md describes the fields. */
#ifndef HF_MAINTENANCE_EXECUTOR_RETIREMENT_NOTE_H
#define HF_MAINTENANCE_EXECUTOR_RETIREMENT_NOTE_H

#include "maintenance/executor/history.h"

/* The end of the run's ID, and the name of the mark. */
#define HF_RETIREMENT_SUFFIX "-retire"
#define HF_RETIREMENT_MARK "retirement"

/* NULL: the run is no retirement, or its note cannot be read. The caller owns the result. */
json_t *hf_retirement_note_get(const struct hf_gc_store *store, const char *id);

/* One purge. Set `purge`, and zero the others. */
struct hf_retirement_check {
    struct hf_gc_purge *purge;
    struct hf_roots roots;
    bool has_roots;
};

/* HF_EXISTS: the run is part of a deletion that can still be undone, or may be. The purge then counts the run as kept. */
HF_MUST_USE enum hf_status hf_retirement_check_run(struct hf_retirement_check *check,
                                                   const struct hf_gc_store *store,
                                                   const struct hf_gc_history *run,
                                                   struct hf_error *err);
void hf_retirement_check_release(struct hf_retirement_check *check);

#endif
