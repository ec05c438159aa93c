#include "daemon/gc/collect_folder.h"

#include "base/text.h"
#include "base/uri.h"

#include <string.h>

enum {
    /* One list for its own checkpoints, three for the jobs beside it, and one `_metadata` for each
     * of two checkpoints, which is read again beside others while it is new. */
    REQUESTS = 8,
    PAGE = 1000, /* files in one answer */
};

uint64_t hf_collect_folder(const char *checkpoint_dir)
{
    size_t size = hf_path_size(checkpoint_dir, 0);

    return size > 0 ? hf_text_hash(HF_TEXT_HASH, checkpoint_dir, size) | 1 : 0;
}

uint64_t hf_collect_requests(const char *checkpoint_dir, uint64_t files)
{
    if (!hf_uri_is_remote(checkpoint_dir))
        return 0;
    return REQUESTS + 1 + files / PAGE;
}
