/* maintenance/mirror/inspection.h: what a mirror asks the verifier (maintenance/verify/verifier.h).
 * A file is verified before it is copied, and its copy before a restore point first has it. */
#ifndef HF_MAINTENANCE_MIRROR_INSPECTION_H
#define HF_MAINTENANCE_MIRROR_INSPECTION_H

#include "maintenance/mirror/plan.h"

/* Verifies the exclusive or the shared source files that the plan copies. `outline` is that of the
 * checkpoint in `from`. HF_GONE: the verifier rejects one. A missing file is left to the transfer,
 * which copies others that the next attempt can reuse. */
HF_MUST_USE enum hf_status hf_mirror_inspect_sources(struct hf_files_by_uri *places,
                                                     const char *from,
                                                     const struct hf_outline *outline,
                                                     const struct hf_mirror_plan *plan,
                                                     bool is_shared, struct hf_error *err);

/* Verifies the plan's files in the series that no complete restore point has, and adds the rejected
 * ones to series->faults. HF_CONFLICT: another attempt has copied or deleted such a file, so a new
 * plan can succeed. HF_CORRUPT: this attempt's copy is rejected. */
HF_MUST_USE enum hf_status hf_mirror_inspect_copies(struct hf_mirror_series *series,
                                                    const struct hf_mirror_plan *plan,
                                                    struct hf_error *err);

/* Verifies the newest complete restore point. If the verifier rejects it, it becomes
 * HF_POINT_UNUSABLE, and so does every other with the same fault.
 *
 * `is_skipped` has an element for each of series->files, or is NULL. HF_OK also if there is no such
 * restore point. HF_CORRUPT: it was rejected. HF_CONFLICT: it was deleted. Other failures: the
 * verdict is unknown. */
HF_MUST_USE enum hf_status hf_mirror_inspect_newest(struct hf_mirror_series *series,
                                                    const bool *is_skipped, struct hf_error *err);

#endif
