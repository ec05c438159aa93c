/* daemon/gc/root_loader.h: what a task process asks the daemon about the roots. root_answers.h is the
 * daemon's side. All calls block. */
#ifndef HF_DAEMON_GC_ROOT_LOADER_H
#define HF_DAEMON_GC_ROOT_LOADER_H

#include "daemon/tasks/kind.h"
#include "maintenance/roots/roots.h"

/* The first byte of a question. The surveyor answers the last three itself. */
enum hf_question_kind {
    HF_ASK_ROOTS,
    HF_ASK_REGISTRATIONS,
    HF_ASK_KNOWN_JOBS,
    HF_ASK_PAUSE,
    HF_ASK_PROGRESS
};
/* Returns a question, to which its arguments can be added. */
struct hf_wire hf_question_of(enum hf_question_kind kind);

/* The daemon's current roots, and those of the sources in orphans.*, which may be a few seconds old.
 * A load fails if this replica is not the leader or the roots are incomplete. With an access file,
 * the error does not name any cluster, and the log has the cause. */
struct hf_roots_loader hf_root_loader_of(struct hf_slot *slot);
/* The same without the sources in orphans.*. */
struct hf_roots_loader hf_root_loader_of_daemon(struct hf_slot *slot);
/* The same as hf_root_loader_of, with the roots of origin_roots.h and the restore points that workloads name. */
struct hf_roots_loader hf_root_loader_for_mirror(struct hf_slot *slot);
/* As `reused_at` of struct hf_mirror_options, for the sources in orphans.*. It does not block. */
uint64_t hf_root_loader_reused_at(void *slot, uint64_t rejected_until);
/* Loads the roots as hf_root_loader_of does, but always reads the sources in orphans.*, and also the
 * restore paths in their workloads, and the roots of origin_roots.h that have not expired. */
HF_MUST_USE enum hf_status hf_root_loader_for_retention(struct hf_slot *slot, struct hf_roots *out,
                                                        struct hf_error *err);
/* For a purge: adds the restore paths in the workloads of orphans.kubernetes. A missing permission is only logged. */
HF_MUST_USE enum hf_status hf_root_loader_add_workloads(struct hf_slot *slot, struct hf_roots *out,
                                                        struct hf_error *err);
/* hf_yarn_starts_check with the daemon's settings. Only the log names the application. */
HF_MUST_USE enum hf_status hf_root_loader_check_yarn(void *slot, uint64_t loaded_at,
                                                     struct hf_roots *roots, struct hf_error *err);

struct hf_registrations hf_registrations_of(struct hf_slot *slot);

/* Writes the roots, or reads them into a zeroed struct. */
void hf_roots_wire(struct hf_wire *w, struct hf_roots *roots);

#endif
