/* maintenance/roots/root_index.h: selects the roots that can affect one job's directory, so that
 * sweeps of many directories do not each evaluate all roots. The selection errs towards more roots,
 * and references.h still decides what they need. One thread at a time may use an index. */
#ifndef HF_MAINTENANCE_ROOTS_ROOT_INDEX_H
#define HF_MAINTENANCE_ROOTS_ROOT_INDEX_H

#include "maintenance/roots/references.h"

struct hf_root_index;

/* Takes over the roots, which must be complete. NULL: no memory; the roots are then released. */
struct hf_root_index *hf_root_index_new(struct hf_roots *roots);
void hf_root_index_free(struct hf_root_index *index); /* accepts NULL */

/* Copies the roots with this job ID, in ascending order of checkpoints for each cluster. */
void hf_root_index_add_job(const struct hf_root_index *index, const char *job,
                           struct hf_roots *out);
/* Copies the roots with other job IDs that can affect `directory`. The second call in a row for one
 * storage reads the references of all roots. Of the options, it uses `storages`, `cache`, `go_on`
 * and `arg`. */
void hf_root_index_add_others(struct hf_root_index *index, const char *job, const char *directory,
                              const struct hf_references_options *options, struct hf_roots *out);

#endif
