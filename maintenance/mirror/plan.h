/* maintenance/mirror/plan.h: decides which files of a checkpoint a series has and which are copied,
 * and gives _metadata its new paths. It does no I/O.
 *
 * A merged file can grow after a checkpoint has referenced it, and a bucket cannot append. Each new
 * range of such a file therefore becomes a file of its own, and its segments get new offsets. */
#ifndef HF_MAINTENANCE_MIRROR_PLAN_H
#define HF_MAINTENANCE_MIRROR_PLAN_H

#include "gc/formats/outline.h"
#include "maintenance/copy/transfer.h"
#include "maintenance/mirror/series.h"

/* Buckets and remote file systems that the new files of one checkpoint may be on. */
enum { HF_MIRROR_STORAGES_MAX = 16 };

struct hf_mirror_plan {
    char tag[HF_MIRROR_TAG_SIZE + 1];
    /* With the paths of the restore point. */
    struct hf_outline outline;
    /* {name: size} of all files of the restore point. */
    json_t *files;
    /* {name: true} of the restore points whose files are reused. */
    json_t *lenders;
    /* {name: true} of its files that no complete restore point has. */
    json_t *unproven;
    struct hf_copy_file *copies;
    size_t copy_count;
    uint64_t copy_bytes;
    /* Private: {source: true} of the exclusive and of the shared copies. */
    json_t *sources[2];
};

/* `outline` is that of the checkpoint in the directory `from`. HF_FOREIGN: it has a path
 * that cannot be copied. Release `plan` in any case. */
HF_MUST_USE enum hf_status hf_mirror_plan(struct hf_mirror_plan *plan,
                                          const struct hf_mirror_series *series, const char *from,
                                          const struct hf_outline *outline, struct hf_error *err);
void hf_mirror_plan_release(struct hf_mirror_plan *plan);

/* Whether the file of one of that checkpoint's handles is among the exclusive or the shared copies. */
bool hf_mirror_plan_copies(const struct hf_mirror_plan *plan, const char *from,
                           const struct hf_metadata_handle *handle, bool is_shared);

/* Writes the key by which a series knows a source file. `source` is a result of hf_location_spell. */
bool hf_mirror_source_key(const char *source, char key[HF_GC_FILES_PATH_MAX]);
/* That key in the name of a series' file. NULL: the file is no copy from the source's first byte. */
const char *hf_mirror_whole_copy_key(const char *name);

#endif
