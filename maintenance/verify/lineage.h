/* maintenance/verify/lineage.h: what the files of two checkpoints in one directory show about their order.
 *
 * gc/newest.h orders checkpoints by a listing alone. If their IDs and times disagree, the job was started
 * again with the same job ID, or a copy has changed the times. `_metadata` contains no time, but Flink
 * writes it after the state files, and a later run writes nothing before the earlier one has ended.
 * All calls block. A `_metadata` that cannot be read provides no evidence. */
#ifndef HF_MAINTENANCE_VERIFY_LINEAGE_H
#define HF_MAINTENANCE_VERIFY_LINEAGE_H

#include "gc/newest.h"
#include "maintenance/storage/files_by_uri.h"

struct hf_listed_checkpoint {
    const char *uri;
    uint64_t id;
    uint64_t written_ms;
};

struct hf_checkpoint_pair {
    const char *job;
    /* By their IDs. */
    struct hf_listed_checkpoint higher, lower;
    /* The number of checkpoints in the directory. */
    size_t count;
};

enum hf_newer { HF_NEWER_IS_HIGHER, HF_NEWER_IS_LOWER, HF_NEWER_IS_UNKNOWN };
enum hf_newer hf_lineage_order(struct hf_files_by_uri *places,
                               const struct hf_checkpoint_pair *pair);

/* Whether two checkpoints have a shared file or a state backend in common. Only incremental checkpoints
 * show that. */
enum hf_kinship { HF_KINSHIP_UNKNOWN, HF_RELATED, HF_UNRELATED };
enum hf_kinship hf_lineage_kinship(struct hf_files_by_uri *places,
                                   const struct hf_checkpoint_pair *pair);

struct hf_lineage_directory {
    struct hf_files_by_uri *places;
    const char *job;
    const char *uri;
    /* The number of its checkpoints. */
    size_t count;
};
/* Sorts by gc/newest.h, and corrects the first places by hf_lineage_order. It reads nothing unless a lower
 * ID has the later time, and their times or IDs are close. */
void hf_lineage_sort(const struct hf_lineage_directory *directory, struct hf_dated_checkpoint *all);
bool hf_lineage_is_undecided(const struct hf_lineage_directory *directory,
                             const struct hf_dated_checkpoint *one,
                             const struct hf_dated_checkpoint *other);

#endif
