#include "maintenance/copy/source_guard.h"

#include "base/uri.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/confinement.h"

#include <stdlib.h>
#include <string.h>

/* Flink's deepest file is shared/op_…/db/NAME. A volume that is mounted as /shared has more. */
enum { LEVELS_MAX = 3, KEY_SIZE_MIN = 16 };

static bool is(struct hf_bytes segment, const char *name)
{
    return hf_bytes_equal(segment, HF_BYTES_OF_STRING(name));
}

/* `rest` is the path below the directory. */
static bool is_state_directory(struct hf_bytes name, const char *rest)
{
    const size_t key = strspn(rest, "0123456789abcdef-");
    uint64_t id;

    return is(name, "shared") || is(name, "taskowned") || is(name, "dstl") ||
           hf_gc_chk_parse(name, &id) ||
           hf_bytes_start_with(name, HF_BYTES_OF_STRING("savepoint-")) ||
           (is(name, "files") && key >= KEY_SIZE_MIN && rest[key] == '/');
}

static bool is_state_path(const char *path)
{
    const char *end = strrchr(path, '/');

    if (end == NULL)
        return false;
    if (hf_gc_is_uuid(HF_BYTES_OF_STRING(end + 1)))
        return true;
    for (int level = 0; level < LEVELS_MAX && end > path; level++) {
        const char *slash = memrchr(path, '/', (size_t)(end - path));
        if (slash == NULL)
            return false;
        if (is_state_directory(
                (struct hf_bytes){(const uint8_t *)slash + 1, (size_t)(end - slash - 1)}, end + 1))
            return true;
        end = slash;
    }
    return false;
}

/* `path` has no "." or "..". */
static bool is_admitted(const char *path, const char *checkpoint)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    char real[HF_GC_FILES_PATH_MAX];

    return is_state_path(path) ||
           (hf_location_spell(HF_BYTES_OF_STRING(checkpoint), spelled) && spelled[0] == '/' &&
            (hf_path_is_below(path, spelled) ||
             (realpath(spelled, real) != NULL && hf_path_is_below(path, real))));
}

static enum hf_status refuse(const char *uri, const char *verb, struct hf_error *err)
{
    return hf_error_set(err, HF_FOREIGN,
                        "%.300s %s a path at which Flink writes no state, so it is not copied", uri,
                        verb);
}

enum hf_status hf_source_guard_check_link(const char *uri, const char *real, const char *checkpoint,
                                          struct hf_error *err)
{
    return is_admitted(real, checkpoint) ? HF_OK : refuse(uri, "leads to", err);
}

enum hf_status hf_source_guard_check(const char *uri, const char *checkpoint, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char real[HF_GC_FILES_PATH_MAX];
    struct hf_error why;

    if (hf_confinement_check(uri, &why) != HF_OK)
        return hf_error_set(err, HF_FOREIGN, "%s", why.text);
    if (hf_uri_local_path(uri) == NULL)
        return HF_OK;
    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), path) || !is_admitted(path, checkpoint))
        return refuse(uri, "is", err);
    return realpath(path, real) != NULL ? hf_source_guard_check_link(uri, real, checkpoint, err)
                                        : HF_OK;
}
