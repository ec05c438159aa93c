#include "maintenance/roots/fallback_place.h"

#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/submission_record.h"
#include "maintenance/inventory/tree/names.h"
#include "maintenance/roots/locations.h"

#include <string.h>

bool hf_fallback_home(const char *snapshot, char out[HF_GC_FILES_PATH_MAX], bool *out_is_snapshot)
{
    char parent[HF_GC_FILES_PATH_MAX];

    if (snapshot[0] == '\0' ||
        !hf_location_spell(hf_restore_directory(HF_BYTES_OF_STRING(snapshot)), out) ||
        (out[0] != '/' && !hf_uri_is_remote(out)))
        return false;
    hf_location_parent(out, parent);
    const struct hf_bytes name = HF_BYTES_OF_STRING(hf_location_name(parent));
    *out_is_snapshot = !hf_gc_job_is_valid(name) && !hf_name_is_series(name);
    if (!*out_is_snapshot)
        memcpy(out, parent, sizeof parent);
    return true;
}

void hf_fallback_parent(const char *snapshot, char out[HF_GC_FILES_PATH_MAX])
{
    if (hf_fallback_home(snapshot, out, &(bool){false}))
        hf_location_parent(out, out);
    else
        out[0] = '\0';
}
