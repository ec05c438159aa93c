/* maintenance/mirror/source_metadata.h: the _metadata of the checkpoint that is being copied. It is
 * read once for its outline and digest. A small one stays in memory, because the job soon deletes it.
 * A large one is read a second time while its copy is written. */
#ifndef HF_MAINTENANCE_MIRROR_SOURCE_METADATA_H
#define HF_MAINTENANCE_MIRROR_SOURCE_METADATA_H

#include "gc/formats/outline.h"
#include "maintenance/storage/files_by_uri.h"

enum { HF_MIRROR_METADATA_KEPT_MAX = 4 * 1024 * 1024 };

/* Set the first members, and zero the others. */
struct hf_source_metadata {
    struct hf_files_by_uri *places;
    const char *directory;
    /* Called for each piece. False ends the call with HF_CANCELED. */
    bool (*go_on)(void *arg, uint64_t bytes);
    void *arg;

    struct hf_outline outline;
    char digest[HF_DIGEST_SIZE];
    /* Private. It has failed if the file is too large for it. */
    struct hf_buf kept;
};

/* HF_GONE: it does not exist. HF_CORRUPT: it is unreadable. Release `metadata` in any case. */
HF_MUST_USE enum hf_status hf_source_metadata_read(struct hf_source_metadata *metadata,
                                                   struct hf_error *err);
void hf_source_metadata_release(struct hf_source_metadata *metadata);

/* Creates a file with the paths of `outline`, which derives from metadata->outline. *out_size is its
 * size, also with HF_EXISTS. HF_GONE: the source was deleted or replaced. */
HF_MUST_USE enum hf_status hf_source_metadata_write(struct hf_source_metadata *metadata,
                                                    const struct hf_outline *outline,
                                                    struct hf_gc_files *files, const char *path,
                                                    uint64_t *out_size, struct hf_error *err);

#endif
