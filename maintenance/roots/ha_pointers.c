#include "maintenance/roots/ha_pointers.h"

#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/inventory/tree/names.h"
#include "maintenance/roots/root_reader.h"
#include "maintenance/storage/mounts.h"

#include <string.h>
#include <sys/stat.h>

static bool is_local_without_job(const char *spelled)
{
    size_t at = strlen(spelled);

    return spelled[0] == '/' && !hf_gc_path_job(HF_BYTES_OF_STRING(spelled), &at);
}

/* It depends on the JobManager's working directory. */
static bool is_relative(const char *spelled)
{
    return spelled[0] != '\0' && spelled[0] != '/' && spelled[0] != '<' &&
           spelled[strcspn(spelled, ":/")] != ':' && !HF_MUTANT(relative_paths_are_identified);
}

/* The names of Flink's savepoints and of restore points have random digits, and a checkpoint has its job's ID above it. */
static bool is_identified(const char *snapshot)
{
    const char *name = hf_location_name(snapshot);
    char parent[HF_GC_FILES_PATH_MAX];

    hf_location_parent(snapshot, parent);
    const struct hf_bytes above = HF_BYTES_OF_STRING(hf_location_name(parent));
    return (snapshot[0] != '/' && !is_relative(snapshot)) ||
           hf_name_is_savepoint(HF_BYTES_OF_STRING(name)) ||
           (strncmp(name, "point-", 6) == 0 && hf_name_is_series(above)) ||
           (hf_root_is_checkpoint_name(name) && hf_gc_job_is_valid(above));
}

/* A restore path can be a symbolic link, whose name shows neither the job nor the checkpoint. */
static bool spell_snapshot(const char *pointer, char out[HF_GC_FILES_PATH_MAX])
{
    char given[HF_GC_FILES_PATH_MAX];
    struct hf_location location;

    if (pointer[0] == '\0' || !hf_location_spell(HF_BYTES_OF_STRING(pointer), out))
        return false;
    if (strcmp(hf_location_name(out), "_metadata") == 0)
        hf_location_parent(out, out);
    hf_text_copy(given, sizeof given, out);
    if (out[0] == '/' && (is_local_without_job(out) || !is_identified(out)) &&
        hf_location_init(&location, out)) {
        hf_text_copy(out, HF_GC_FILES_PATH_MAX, location.resolved);
        hf_location_release(&location);
    }
    if (strcmp(hf_location_name(out), "_metadata") == 0)
        hf_location_parent(out, out);
    return !is_identified(given) &&
           (is_identified(out) || strcmp(hf_location_name(given), hf_location_name(out)) != 0);
}

/* A link or a mount on the job's host can give any snapshot another name. What this host has at that path may be an alias or
 * another snapshot, so it proves nothing. */
bool hf_ha_pointer_is_unknown(const char *snapshot)
{
    return !is_identified(snapshot);
}

bool hf_ha_pointer_is_plain(const char *snapshot)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct stat st;

    if (is_relative(snapshot) || hf_gc_path_in(path, NULL, snapshot, "_metadata") != HF_OK ||
        lstat(path, &st) != 0 || !S_ISREG(st.st_mode) || hf_is_mount_point(snapshot))
        return false;
    hf_location_parent(snapshot, path);
    return !hf_is_mount_point(path);
}

/* A fallback record is inside a job's directory if its daemon sees that directory under another name, as on a mount. */
static void place_beside_fallback(struct hf_bytes fallback, char snapshot[HF_GC_FILES_PATH_MAX])
{
    char job[HF_GC_FILES_PATH_MAX];
    char there[HF_GC_FILES_PATH_MAX];

    if (fallback.size == 0 || !is_local_without_job(snapshot) ||
        !hf_root_is_checkpoint_name(hf_location_name(snapshot)) ||
        !hf_location_spell(fallback, job))
        return;
    hf_location_parent(job, job);
    if (hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(job))) &&
        hf_gc_path_in(there, NULL, job, hf_location_name(snapshot)) == HF_OK)
        memcpy(snapshot, there, sizeof there);
}

bool hf_ha_pointer_snapshot(const struct hf_ha_path *ha, const char *pointer,
                            char out[HF_GC_FILES_PATH_MAX])
{
    out[0] = '\0';
    const bool is_linked = spell_snapshot(pointer, out);
    place_beside_fallback(ha->fallback, out);
    return is_linked;
}
