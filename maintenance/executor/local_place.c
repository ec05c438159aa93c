#include "maintenance/executor/local_place.h"

#include "backends/registry.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/storage/files_folder.h"

#include <stdio.h>

enum hf_status hf_gc_target_place(const char *uri, const char *state_dir, char *out,
                                  struct hf_error *err)
{
    if (!hf_uri_is_remote(uri)) {
        if (hf_files_folder_path(uri, out) == NULL)
            return hf_error_set(err, HF_INVALID, "'%s' is not a local or mounted directory", uri);
        return HF_OK;
    }
    char storage[HF_GC_FILES_PATH_MAX];
    const struct hf_uri parts =
        hf_uri_parse(hf_uri_storage(uri, storage, sizeof storage) ? storage : uri);
    const struct hf_backend *backend = hf_registry_find(uri);
    const char *directory =
        hf_text_or(backend != NULL ? backend->plan_directory : NULL, parts.scheme);
    int n = snprintf(out, HF_GC_FILES_PATH_MAX, "%s/%s/%.*s%s%s", state_dir, directory,
                     (int)parts.authority_size, parts.authority,
                     parts.authority_size == 0 ? "@default" : "", hf_uri_parse(uri).path);
    if (n < 0 || n >= HF_GC_FILES_PATH_MAX || state_dir[0] != '/')
        return hf_error_set(err, HF_INVALID, "the state directory '%s' is not an absolute path",
                            state_dir);
    while (n > 1 && out[n - 1] == '/')
        out[--n] = '\0';
    return HF_OK;
}
