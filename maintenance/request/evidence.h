/* maintenance/request/evidence.h: the roots of all sources that a command names, and what is needed to
 * read their checkpoints and to search the storage. */
#ifndef HF_MAINTENANCE_REQUEST_EVIDENCE_H
#define HF_MAINTENANCE_REQUEST_EVIDENCE_H

#include "maintenance/roots/stored_roots.h"

/* Zeroed at first. It must outlive the targets that are filled from it. */
struct hf_gc_evidence {
    struct hf_roots roots;
    bool is_loaded;
    /* Owned, and set before hf_gc_evidence_prepare. NULL: there are no settings. */
    struct hf_config *config;
    struct hf_files_by_uri storages;
    struct hf_reference_cache *cache;
    struct hf_registrations registrations;
    struct hf_stored_roots *stored;
    /* Set before the first load if it serves the plans of several jobs. */
    bool is_shared;
};

/* Sets everything but the roots, unless an earlier call has. `directory` is the one that the command
 * is about: if it is mounted here, no remote storage is contacted without settings. */
HF_MUST_USE enum hf_status hf_gc_evidence_prepare(struct hf_gc_evidence *evidence,
                                                  const char *directory,
                                                  struct hf_registrations registrations,
                                                  struct hf_error *err);
/* Loads the current roots, and forgets what was read from the storage. Fails if a source cannot be
 * read completely. */
HF_MUST_USE enum hf_status hf_gc_evidence_refresh(struct hf_gc_evidence *evidence,
                                                  const struct hf_roots_loader *loader,
                                                  struct hf_error *err);
/* Empty if no file was unreferenced, so that the storage was not searched. */
const struct hf_stored_extent *hf_gc_evidence_extent(const struct hf_gc_evidence *evidence);
void hf_gc_evidence_release(struct hf_gc_evidence *evidence);

#endif
