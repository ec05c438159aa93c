#include "gc/formats/misplaced_files.h"

#include "base/mutant.h"
#include "gc/paths.h"

#include <string.h>

/* A checkpoint writes its own shared files to shared/, and records their absolute paths. Only a
 * savepoint has shared files in its own directory. */
bool hf_handle_may_be_misplaced(const struct hf_metadata_handle *handle, const char *directory)
{
    uint64_t id;

    if (handle->kind != HF_METADATA_RELATIVE || handle->role != HF_METADATA_SHARED ||
        !hf_gc_is_uuid(handle->path) || HF_MUTANT(references_trust_relative_paths))
        return false;
    const char *slash = strrchr(directory, '/');
    return hf_gc_chk_parse(HF_BYTES_OF_STRING(slash != NULL ? slash + 1 : directory), &id);
}
