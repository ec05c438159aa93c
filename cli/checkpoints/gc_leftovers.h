/* cli/checkpoints/gc_leftovers.h: `gc plan|run --ha-folder DIR`: files that clusters left
 * in high-availability.storageDir. No file there tells whether it is needed;
 * only HA metadata does, so it is read first. See docs/concepts/gc.md. */
#ifndef HF_CLI_CHECKPOINTS_GC_LEFTOVERS_H
#define HF_CLI_CHECKPOINTS_GC_LEFTOVERS_H

#include "cli/checkpoints/known_fallbacks.h"
#include "cli/common/cli.h"
#include "maintenance/sweep/target.h"
#include "gc/sweep/storage_dir.h"

/* Opens the folder of --ha-folder, and reads what the sources of HA metadata
 * (--holdfast, --kubernetes, --zookeeper) name in it. The target is for
 * hf_gc_target_free, *out_dir for hf_storage_dir_free. NULL: it failed, err
 * says why, and *out_dir is not set. With one source that cannot be read it
 * always fails, as a file that only this source names would look left over. */
struct hf_gc_target *hf_gc_find_leftovers(struct hf_cli *cli, struct hf_storage_dir **out_dir,
                                          struct hf_known_fallbacks **out_known,
                                          struct hf_error *err);

/* HF_INVALID: the value of --ended-store is no store ID. */
HF_MUST_USE enum hf_status hf_gc_check_ended_store(const struct hf_cli *cli, struct hf_error *err);

#endif
